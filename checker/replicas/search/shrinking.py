"""Shrinks the plan of a failing random run, so that a user can see the bug in a few steps.

Each *shrink pass* is a generator that proposes changed plans: with fewer operations, steps or replicas, or simpler
values, choices and clock jumps. One that fails in the same way and is smaller (`_measure`) replaces `best` at once, so
a pass reads `best` anew after each `yield`. The passes repeat until none succeeds, so the result is minimal only with
respect to these changes.

That takes thousands of runs, and most failures repeat a bug that is known already. `isolate_features` and
`find_earlier_damage` show that with a few.
"""

from collections.abc import Callable, Iterable, Iterator, Set
from itertools import combinations, permutations
from typing import NamedTuple

from precede.checker.core.external import NO_FAILURE
from precede.checker.programs.protocol import JUMP_NAMES
from ..invariants import CONVERGENCE, LOCAL_EFFECT, STABLE_RELOAD
from ..problem import ReplicaProblem
from .plans import END_OF_CHOICES, SUFFIXES, Plan, Step, deliver_rest, plain_value, remove_feature, restrict_to_channel
from .players import Player
from .run_monitor import Failure, find_failure

MAX_OPERATIONS_FOR_PAIRS = 12
"""Up to this many operations, each pair of them is tried for removal."""
MAX_TRIED_CHOICE = 4
"""A choice is replaced by each smaller number up to this one."""


def shrink_within_groups(
    problem: ReplicaProblem, player: Player, failure: Failure, is_interrupted: Callable[[], bool]
) -> Failure:
    """Shrink a failure. It gets no further general operation, with which it might turn into another bug."""
    if problem.grouped:
        problem = problem.restrict_operations(problem.grouped | failure.features)
    return Shrinker(problem, player, failure, is_interrupted).shrink()


def isolate_features(problem: ReplicaProblem, player: Player, failure: Failure, suspects: Set[str]) -> Failure:
    """Return a failure of the same kind without the features that it does not need. The `suspects` go first."""
    for feature in sorted(failure.features, key=lambda feature: (feature not in suspects, feature)):
        if (plan := remove_feature(failure.plan, feature)) != failure.plan:
            other = find_failure(problem, player.play(complete_plan(problem, plan, failure)))
            if other and other.kind == failure.kind:
                failure = other
    return failure


def find_earlier_damage(problem: ReplicaProblem, player: Player, failure: Failure) -> Failure | None:
    """Return a run which shows that a view was wrong already before the last step of a failure, if there is one.

    A wrong view makes many different operations fail afterwards, and each would look like another bug.
    """
    if failure.name == CONVERGENCE or not failure.plan.steps:
        return None
    *steps, last = failure.plan.steps
    may_reload = sum(step.kind == "reload" for step in steps) < problem.bounds.reloads and last.kind != "reload"
    for ending in ([], [Step("reload", last.replica)]) if may_reload else ([],):
        plan = complete_plan(problem, Plan(failure.plan.processes, (*steps, *ending)))
        other = find_failure(problem, player.play(plan))
        if other and other.name in (CONVERGENCE, STABLE_RELOAD):
            return other
    return None


def complete_plan(problem: ReplicaProblem, plan: Plan, wanted: Failure | None = None) -> Plan:
    """Return a plan that the channels allow, and that delivers all packets at its end.

    Those receipts are most of the steps. They are left out if the `wanted` failure is one of an operation or a reload.
    """
    if problem.interface.sync:
        return Plan(plan.processes, (*plan.steps, Step("drain", 1)))
    plan = restrict_to_channel(plan, problem.bounds.channel)
    if wanted and wanted.name in (NO_FAILURE, LOCAL_EFFECT, STABLE_RELOAD) and wanted.plan.steps[-1].kind != "receive":
        return plan
    return deliver_rest(plan)


class _Size(NamedTuple):
    """The size of a failure, in the order of importance. Operations count most, since receipts follow from them."""

    operations: int
    reloads: int
    steps: int
    replicas: int
    jump_milliseconds: int
    rank_of_operations: int  # by the order in which they are declared
    value_bytes: int
    choices: int  # their number and their sum
    values: list[str]


class Shrinker:
    """Shrinks `best`, until nothing helps or `is_interrupted()`."""

    def __init__(
        self, problem: ReplicaProblem, player: Player, failure: Failure, is_interrupted: Callable[[], bool]
    ) -> None:
        self._problem, self._player, self._is_interrupted = problem, player, is_interrupted
        self.best = failure
        self.tried: set[Plan] = set()

    def shrink(self) -> Failure:
        """Return the smallest failure found."""
        # The passes that remove much come first, since the others try many plans on a long run.
        self._repeat(self._remove_features, self._remove_operations, self._remove_steps)
        self._repeat(
            self._remove_operations, self._reorder_receipts, self._remove_steps, self._remove_replicas,
            self._simplify_steps, self._remove_pairs, self._change_writers, self._replace_operations,
        )  # fmt: skip
        self._try(self._rename_values())
        return self.best

    def _repeat(self, *passes: Callable[[], Iterable[Plan]]) -> None:
        """Try all proposals of these passes, again and again until none is an improvement."""
        before = None
        while before is not self.best:
            before = self.best
            for propose in passes:
                for plan in propose():
                    if self._is_interrupted():
                        return
                    self._try(plan)

    def _try(self, plan: Plan) -> None:
        """Complete and play a plan, and keep it if it fails alike and is smaller."""
        problem = self._problem
        plan = complete_plan(problem, plan, self.best)
        if plan in self.tried or not self._is_within_bounds(plan):
            return
        self.tried.add(plan)
        failure = find_failure(problem, self._player.play(plan))
        if failure and failure.kind == self.best.kind and self._measure(failure) < self._measure(self.best):
            self.best = failure

    def _is_within_bounds(self, plan: Plan) -> bool:
        writers, bounds = [step.replica for step in plan.list_operations()], self._problem.bounds
        return all(me <= bounds.writers and writers.count(me) <= bounds.per_process for me in set(writers))

    def _measure(self, failure: Failure) -> _Size:
        plan, operations, order = failure.plan, failure.plan.list_operations(), self._problem.interface.operations
        return _Size(
            operations=len(operations),
            reloads=sum(step.kind == "reload" for step in plan.steps),
            steps=len(failure.finding.moves),
            replicas=plan.processes,
            jump_milliseconds=sum(step.jump for step in plan.steps),
            rank_of_operations=sum(order.index(step.name) for step in operations),
            value_bytes=sum(len(step.value.encode()) or len(SUFFIXES) for step in operations),  # empty is unusual too
            choices=sum(len(step.choices) + sum(step.choices) for step in operations),
            values=[step.value.swapcase() for step in operations],  # small letters come first
        )

    def _change(self, change: Callable[[Step], Step]) -> Plan:
        return Plan(self.best.plan.processes, tuple(map(change, self.best.plan.steps)))

    def _remove_features(self) -> Iterator[Plan]:
        """Propose plans without all clock jumps, all choices, all unusual values, or all operations of one name."""
        yield self._change(lambda step: step._replace(jump=0))
        yield self._change(lambda step: step._replace(choices=()))
        yield self._change(Step.with_plain_value)
        for name in dict.fromkeys(step.name for step in self.best.plan.list_operations()):
            yield self.best.plan.without(step for step in self.best.plan.steps if step.name == name)

    def _remove_operations(self) -> Iterator[Plan]:
        """Propose plans without half of the operations, then a quarter, and so on down to single ones."""
        for start, end in _list_chunks(len(self.best.plan.list_operations())):
            yield self.best.plan.without(self.best.plan.list_operations()[start:end])

    def _remove_pairs(self) -> Iterator[Plan]:
        """Propose plans without two operations, which may be removable only together."""
        operations = self.best.plan.list_operations()
        if len(operations) <= MAX_OPERATIONS_FOR_PAIRS:
            yield from (self.best.plan.without(pair) for pair in combinations(operations, 2))

    def _remove_steps(self) -> Iterator[Plan]:
        """Propose plans without some steps that are no operations."""
        for start, end in _list_chunks(len(self.best.plan.steps)):
            plan = self.best.plan
            kept = (step for i, step in enumerate(plan.steps) if step.kind == "operation" or not start <= i < end)
            yield Plan(plan.processes, tuple(kept))

    def _reorder_receipts(self) -> Iterator[Plan]:
        """Propose plans in which all replicas receive the updates of the first `count` operations at once."""
        for count in range(len(self.best.plan.list_operations()), 0, -1):
            plan, steps = self.best.plan, list[Step]()
            early = {step.label for step in self.best.plan.list_operations()[:count]}
            for step in plan.steps if not self._problem.interface.sync else ():
                if step.kind in ("operation", "reload") or step.label not in early:
                    steps.append(step)
                if step.kind == "operation" and step.label in early:
                    steps += (Step("receive", me, step.label) for me in range(1, plan.processes + 1))
            yield Plan(plan.processes, tuple(steps))

    def _remove_replicas(self) -> Iterator[Plan]:
        """Propose plans without one replica, whose operations are dropped or go to another."""
        count = self.best.plan.processes
        dropping = [(me, None) for me in range(count, 0, -1)]
        for gone, heir in [*dropping, *permutations(range(1, count + 1), 2)]:
            if self.best.plan.processes == count > 2:
                yield _remove_replica(self.best.plan, gone, heir)

    def _change_writers(self) -> Iterator[Plan]:
        """Propose plans in which another replica makes one operation."""
        for index, step in enumerate(self.best.plan.steps):
            for me in range(1, self.best.plan.processes + 1):
                is_still_there = step in self.best.plan.steps[index : index + 1]  # `best` may have changed
                if step.kind == "operation" and me != step.replica and is_still_there:
                    yield self.best.plan.with_step(index, step._replace(replica=me))

    def _simplify_steps(self) -> Iterator[Plan]:
        """Propose simpler versions of each step, and start again with that step after each success."""
        for index in range(len(self.best.plan.steps)):
            before = None
            while before is not self.best and index < len(self.best.plan.steps):
                before = self.best
                for step in _list_simpler_steps(before.plan.steps[index]):
                    yield self.best.plan.with_step(index, step)
                    if before is not self.best:
                        break

    def _replace_operations(self) -> Iterator[Plan]:
        """Propose operations that are declared earlier, so that one bug tends to give one counterexample."""
        order = self._problem.bounds.operations
        for step in self.best.plan.list_operations():
            for name in order[: order.index(step.name)]:
                if step in self.best.plan.steps:
                    yield self.best.plan.with_step(self.best.plan.steps.index(step), step._replace(name=name))

    def _rename_values(self) -> Plan:
        """Return the best plan with the values a, b, c, ... in this order. They keep their suffixes."""
        names = {step.label: plain_value(number) for number, step in enumerate(self.best.plan.list_operations())}

        def rename(step: Step) -> Step:
            suffix = step.value.removeprefix(plain_value(step.label))
            return step._replace(value=names[step.label] + suffix) if step.value else step

        return self._change(rename)


def _remove_replica(plan: Plan, gone: int, heir: int | None) -> Plan:
    """Return a plan without the replica `gone`. Its operations go to the `heir`, if there is one."""
    steps = []
    for step in plan.steps:
        me = heir if step.replica == gone and step.kind == "operation" else step.replica
        if me is not None and me != gone:
            steps.append(step._replace(replica=me if me < gone else me - 1))
    return Plan(plan.processes - 1, tuple(steps))


def _list_chunks(length: int) -> Iterator[tuple[int, int]]:
    """Yield (start, end) of the halves, quarters, ... and single items of a sequence, each from its end."""
    size = length
    while size > 1:
        size = (size + 1) // 2
        for end in range(length, 0, -size):
            yield max(end - size, 0), end
    if length == 1:
        yield 0, 1


def _list_simpler_steps(step: Step) -> Iterator[Step]:
    """Yield a step with a shorter jump, a plainer value, fewer choices, or one smaller choice."""
    yield from (step._replace(jump=jump) for jump in (0, *JUMP_NAMES) if jump < step.jump)
    if step.kind != "operation":
        return
    for suffix in ("", *SUFFIXES):
        if (value := plain_value(step.label) + suffix) == step.value:
            break
        yield step._replace(value=value)
    if END_OF_CHOICES in step.choices:  # fewer would mean more calls
        return
    for length in range(len(step.choices)):
        yield step._replace(choices=step.choices[:length])
    for index, choice in enumerate(step.choices):
        for smaller in range(min(choice, MAX_TRIED_CHOICE + 1)):
            yield step._replace(choices=(*step.choices[:index], smaller, *step.choices[index + 1 :]))
