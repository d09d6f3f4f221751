"""Shrinks the choices inside operations, so that an exported script has few calls of the library.

One operation of a wrapper may make dozens of calls. A plan holds only its first choices, and the others come from a
seed, so `shrinking` cannot remove a call from the middle. Here all choices are written out, as the replica reports them
in its picks, and stretches of them are deleted, as Hypothesis does (MacIver and Donaldson, ECOOP 2020). The replica
checks each shorter run itself. Deleting calls from the script instead could leave one that fails in any release.
"""

from collections.abc import Callable, Iterator

from precede.checker.core.trace import Trace
from ..problem import ReplicaProblem
from ..protocol import parse_reply
from .findings import replace_item
from .plans import CHOICES_PER_OPERATION, END_OF_CHOICES, Plan
from .players import BatchPlayer, choose_player
from .run_monitor import Failure, find_failure
from .shrinking import complete_plan

FIRST = 1
"""The choice of the first alternative, which is usually the simplest. The choice 0 would leave that to the seed."""
STRETCHES = (8, 7, 6, 5, 4, 3, 2, 1)
"""The numbers of adjacent choices that are deleted together. One call takes about 3 to 8."""
SEED_CHOICES = 2
"""An operation of many calls makes its seed from its first choices. They are never deleted."""
MAX_TRIALS = 4000


def has_hidden_choices(trace: Trace) -> bool:
    """Return whether an operation of a trace has made more picks than a plan holds choices for."""
    exchanges = trace.program.exchanges if trace.program else ()
    return any(len(parse_reply(one.answer.encode()).picks) > CHOICES_PER_OPERATION for one in exchanges if one.step)


class CallShrinker:
    """Shrinks `best`, until nothing helps, `MAX_TRIALS` runs are `tried`, or `is_interrupted()`."""

    def __init__(self, problem: ReplicaProblem, failure: Failure, is_interrupted: Callable[[], bool]) -> None:
        self._problem, self._player, self._is_interrupted = problem, choose_player(problem), is_interrupted
        if isinstance(self._player, BatchPlayer):
            self._player.wants_picks = True
        self.best = failure
        self.tried: set[Plan] = set()
        self._plan = Plan(0, ())  # that of `best` once it is tried, with just the choices that were used, written out

    def shrink(self) -> Failure:
        """Return the smallest failure found; the given one, unless an operation makes more picks than a plan holds."""
        given = self.best
        if not isinstance(self._player, BatchPlayer):  # only the shipped runner knows `END_OF_CHOICES`
            return given
        try:
            self._try(given.plan)  # this writes out its choices
            if all(len(step.choices[:-1]) <= CHOICES_PER_OPERATION for step in self._plan.steps):
                return given
            self.best = given
            before = None
            while before is not self._plan:
                before = self._plan
                for plan in self._propose():
                    if len(self.tried) >= MAX_TRIALS or self._is_interrupted():
                        return self.best
                    self._try(plan)
            return self.best
        finally:
            self._player.close()

    def _try(self, plan: Plan) -> None:
        if plan in self.tried:
            return
        self.tried.add(plan)
        run = self._player.play(complete_plan(self._problem, plan, self.best))
        failure = find_failure(self._problem, run)
        if failure is None or failure.kind != self.best.kind:
            return
        steps = []
        for step, played in zip(failure.plan.steps, run.steps, strict=False):
            choices = (*(FIRST + index for index in played.picks), END_OF_CHOICES)
            steps.append(step._replace(choices=choices) if played.picks else step)
        explicit = Plan(plan.processes, tuple(steps))
        if not self._plan.steps or _measure(explicit) < _measure(self._plan):
            self.best, self._plan = failure, explicit

    def _propose(self) -> Iterator[Plan]:
        yield from (self._plan.without([step]) for step in self._plan.list_operations())
        yield from self._replace_operations()
        yield from self._remove_stretches()
        yield from self._lower_choices()

    def _replace_operations(self) -> Iterator[Plan]:
        """Propose the usual form of each operation that is listed earlier in a group, and so edits the same data."""
        for index, step in enumerate(self._plan.steps):
            groups = (group for group in self._problem.interface.groups if step.name in group)
            earlier = {name for group in groups for name in group[: group.index(step.name)]}
            for name in filter(earlier.__contains__, self._problem.bounds.operations):
                if step in self._plan.steps[index : index + 1]:  # unless a proposal has succeeded
                    yield self._plan.with_step(index, step._replace(name=name, choices=()))

    def _remove_stretches(self) -> Iterator[Plan]:
        # Each stretch is tried at every place, since the calls may begin anywhere. Long ones halve the work early.
        longest = max(len(step.choices) for step in self._plan.steps)
        fractions = (longest // divisor for divisor in (2, 4, 8, 16))
        for size in (*(size for size in fractions if size > max(STRETCHES)), *STRETCHES):
            for index, place, choices in self._list_places():
                if SEED_CHOICES <= place <= len(choices) - size:
                    yield self._with_choices(index, (*choices[:place], *choices[place + size :]))

    def _lower_choices(self) -> Iterator[Plan]:
        for index, place, choices in self._list_places():
            for smaller in sorted({FIRST, FIRST + 1, choices[place] // 2, choices[place] - 1}):
                if FIRST <= smaller < choices[place]:
                    yield self._with_choices(index, replace_item(choices, place, smaller))

    def _list_places(self) -> Iterator[tuple[int, int, tuple[int, ...]]]:
        """Yield the index of each step, each place in its choices, and those choices, which may change in between."""
        for index in range(len(self._plan.steps)):
            place = 0
            while index < len(steps := self._plan.steps) and place < len(steps[index].choices) - 1:
                yield index, place, steps[index].choices[:-1]
                if steps is self._plan.steps:  # after a success, the same place has something else
                    place += 1

    def _with_choices(self, index: int, choices: tuple[int, ...]) -> Plan:
        if index >= len(self._plan.steps):  # a proposal has succeeded, and has fewer steps
            return self._plan
        return self._plan.with_step(index, self._plan.steps[index]._replace(choices=(*choices, END_OF_CHOICES)))


def _measure(plan: Plan) -> tuple[int, int]:
    return sum(1 + len(step.choices) for step in plan.steps), sum(sum(step.choices) for step in plan.steps)
