"""Explores replicas whose operations broadcast updates, without enumerating interleavings.

A receipt sends nothing, so it matters to other replicas only if an operation follows it. Every reachable state is thus
an *operation cut*, in which each replica has just made its last operation, followed by an extension of each replica:
receipts, reloads and faults. The extensions of different replicas are independent, so their numbers add and do not
multiply.

For example, after P's operation a and Q's operation b, P may receive b or not, and R may receive a and b in any order.
The search lists these extensions for each replica alone. Convergence then compares the views of any two that have the
same, causally complete updates (`Knowledge`). The next cuts come from one extension of one replica, followed by an
operation. Sets of updates and of packets are bit masks, with one bit for each operation (`_find_bit`).
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial, reduce
from itertools import combinations, product
from typing import NamedTuple

from precede.checker.core.external import NO_FAILURE
from precede.checker.core.limits import LimitMonitor
from precede.checker.programs.protocol import receive_line
from ..execution import Move, insert_duplicates, require_valid_packets
from ..histories import History
from ..invariants import CONVERGENCE, STABLE_RELOAD, Invariant, ReplicaStep, list_own_operations
from ..knowledge import Effect, Knowledge
from ..problem import ReplicaProblem
from ..protocol import RELOAD_LINE, operation_line
from .extensions import Extension, Packet, list_extensions
from .findings import ONE_JUMP, UNBOUNDED, Faults, Findings, list_jumps, replace_item

BATCH_HISTORIES = 12_000
"""Cuts are explored in batches of about this many histories, so that the program gets many inputs at once."""


class Cut(NamedTuple):
    """A state in which each replica has just made its last operation, if any; `moves` lead to it in `steps` steps.

    By replica, `pasts` has the moves, and `operations` the number of operations. `spare` are the faults still allowed.
    """

    moves: tuple[Move, ...]
    steps: int
    pasts: tuple[tuple[Move, ...], ...]
    histories: tuple[History, ...]
    knowledge: tuple[Knowledge, ...]
    operations: tuple[int, ...]
    packets: tuple[tuple[Packet, bytes], ...]  # all that were broadcast, each with the input line that delivers it
    spare: Faults


_Groups = dict[int, dict[int, list[tuple[Extension, History]]]]
"""Extensions with their histories: by their causally complete set of updates, and then by replica."""


class _Branch(NamedTuple):
    """The `extensions` of one replica, with their `histories`. `operations` has each operation that can follow an
    extension, as (that extension, its move, the history after it)."""

    extensions: Sequence[Extension]
    histories: list[History]
    operations: list[tuple[Extension, Move, History]]

    def outcomes(self) -> Iterator[tuple[Extension, History]]:
        """Yield each extension with the history to which it leads."""
        return zip(self.extensions, self.histories, strict=True)


def _linearise(cut: Cut, *extensions: Extension) -> list[Move]:
    """Return the run of a cut and extensions, with a step that duplicates each packet that is taken repeatedly."""
    return insert_duplicates([*cut.moves, *(move for extension in extensions for move in extension.moves)])


class UpdateSearch:
    """One search. `states` counts the cuts."""

    def __init__(self, problem: ReplicaProblem, findings: Findings, monitor: LimitMonitor) -> None:
        self._problem, self._findings, self._monitor = problem, findings, monitor
        self._bounds, self._replicas = problem.bounds, problem.replicas
        self.states = 0

    def run(self) -> None:
        """Explore the cuts by their number of operations, until the end or until the monitor stops the search."""
        bounds, n = self._bounds, self._bounds.processes
        spare = Faults(bounds.reloads, bounds.duplicates, bounds.losses, bounds.jumps)
        start = Cut(
            moves=(), steps=0, pasts=((),) * n, histories=self._replicas.roots, knowledge=(Knowledge(),) * n,
            operations=(0,) * n, packets=(), spare=spare,
        )  # fmt: skip
        level = [start]
        for depth in range(bounds.sends + 1):
            following: dict[object, Cut] = {}
            level.sort(key=lambda cut: cut.steps, reverse=True)
            while level:
                if self._monitor.must_stop(self.states, self._replicas.answered, len(level) + len(following), depth):
                    return
                batch = self._answer_batch(level)
                if self._monitor.is_interrupted():
                    return
                for cut, branches in batch:
                    self.states += 1
                    self._check(cut, branches)
                    for successor in self._list_successors(cut, branches):
                        # Cuts in which each replica has made the same moves differ only in their interleaving.
                        following.setdefault(successor.pasts, successor)
            level = list(following.values())

    def _answer_batch(self, level: list[Cut]) -> list[tuple[Cut, list[_Branch]]]:
        """Take cuts from the level and get the replies in all their branches. After a new crash, put them back."""
        batch: list[tuple[Cut, list[_Branch]]] = []
        wanted: list[History] = []
        while level and len(wanted) < BATCH_HISTORIES:
            cut = level.pop()
            if cut.steps < self._findings.limit:
                branches = [self._build_branch(cut, me) for me in range(1, self._bounds.processes + 1)]
                batch.append((cut, branches))
                for branch in branches:
                    wanted += branch.histories
                    wanted += [history for _, _, history in branch.operations]
        if not self._report_crashes(batch):
            self._replicas.answer(wanted, self._monitor.is_interrupted)
            if not self._report_crashes(batch):
                return batch
        level += [cut for cut, _ in reversed(batch)]
        return []

    def _build_branch(self, cut: Cut, me: int) -> _Branch:
        """Return what the replica `me` can do after a cut. The new histories are not answered yet."""
        bounds, limit = self._bounds, self._findings.limit  # only runs of fewer steps can improve on the findings
        max_steps = UNBOUNDED if limit == UNBOUNDED else limit - 1 - cut.steps
        foreign = [(packet, line) for packet, line in cut.packets if packet.sender != me]
        packets, lines = tuple([packet for packet, _ in foreign]), [*[line for _, line in foreign], RELOAD_LINE]
        extensions = list_extensions(me, cut.knowledge[me - 1], packets, cut.spare, bounds.channel == "fifo", max_steps)
        histories = [cut.histories[me - 1]]
        # The first extension is empty. Each other adds one step to its `parent`: an `input` from `lines`, or a loss.
        for extension in extensions[1:]:
            before = histories[extension.parent]
            histories.append(before if extension.input is None else before.after(lines[extension.input]))
        operations = []
        count = cut.operations[me - 1]
        if me <= bounds.writers and count < bounds.per_process and sum(cut.operations) < bounds.sends:
            for name, jump in product(bounds.operations, list_jumps(cut.spare)):
                move = Move("operation", me, name, jump=jump)
                line = operation_line(name, me, count, bounds.processes)
                pairs = zip(extensions, histories, strict=True)
                operations += [(one, move, start.after(line, jump)) for one, start in pairs if one.steps < max_steps]
        return _Branch(extensions, histories, operations)

    def _report_crashes(self, batch: list[tuple[Cut, list[_Branch]]]) -> bool:
        """Report the failed histories in a batch, and return whether there are any."""
        if not self._replicas.has_failed:
            return False
        runs = [run for cut, branches in batch for branch in branches for run in _list_failed_runs(cut, branch)]
        if runs:
            run = min(runs, key=len)
            self._findings.add(NO_FAILURE, len(run), (run[-1].replica,), lambda: run)
        return bool(runs)

    def _check(self, cut: Cut, branches: list[_Branch]) -> None:
        """Check all properties on the states that consist of this cut and extensions from its `branches`."""
        if self._problem.convergence or any(one.sees_operations for one in self._problem.invariants):
            groups = self._group_by_updates(cut, branches)
            if self._problem.convergence:
                self._check_convergence(cut, groups)
        if self._problem.checks_reloads:
            self._check_reloads(cut, branches)
        if cut.moves:  # they end with an operation
            history = cut.histories[cut.moves[-1].replica - 1]
            self._findings.check_effect(self._problem, history, cut.steps, lambda: _linearise(cut))
        for invariant in self._problem.invariants:
            if invariant.sees_operations:
                self._check_operations(invariant, cut, branches)
            elif invariant.is_global:
                self._check_global(invariant, cut, branches)
            else:
                self._check_local(invariant, cut, branches)

    def _check_global(self, invariant: Invariant, cut: Cut, branches: list[_Branch]) -> None:
        for choice in product(*(_find_shortest(branch.outcomes()) for branch in branches)):
            extensions = [extension for extension, _ in choice]
            if _are_compatible(cut, extensions) and not invariant.holds_for(tuple(view for _, view in choice)):
                self._report(invariant.name, cut, extensions, ())

    def _check_local(self, invariant: Invariant, cut: Cut, branches: list[_Branch]) -> None:
        for me, branch in enumerate(branches, 1):
            for extension, history in branch.outcomes():
                if not invariant.holds_after(history):
                    self._report(invariant.name, cut, [extension], (me,))

    def _check_reloads(self, cut: Cut, branches: list[_Branch]) -> None:
        for me, branch in enumerate(branches, 1):
            for extension, history in branch.outcomes():
                is_reload = extension.moves and extension.moves[-1].kind == "reload"
                if is_reload and history.parent and extension.knowledge.is_complete and not history.has_refused:
                    self._findings.reloads += 1
                    if history.reply.view != history.parent.reply.view:
                        self._report(STABLE_RELOAD, cut, [extension], (me,))

    def _list_operations(self, cut: Cut) -> dict[int, ReplicaStep]:
        """Return the operations of a cut by their bits, in the order of the run."""
        own = [enumerate(list_own_operations(history)) for history in cut.histories]
        steps: dict[int, ReplicaStep] = {}
        for move in cut.moves:
            if move.kind == "operation":
                number, step = next(own[move.replica - 1])
                steps[self._find_bit(move.replica, number)] = step
        return steps

    def _check_operations(self, invariant: Invariant, cut: Cut, branches: list[_Branch]) -> None:
        """Evaluate an invariant over operations wherever a replica has a causally complete set of updates."""
        steps = self._list_operations(cut)
        for me, branch in enumerate(branches, 1):
            for extension, history in branch.outcomes():
                if extension.knowledge.is_complete and not history.has_refused:
                    operations = tuple([step for bit, step in steps.items() if bit & extension.knowledge.has])
                    if not invariant.holds_with(history.reply.view, operations):
                        run = partial(_linearise, cut, extension)
                        self._findings.add(invariant.name, cut.steps + extension.steps, (me,), run, operations)

    def _find_bit(self, me: int, number: int) -> int:
        """Return the bit of an operation. Each replica has `bounds.sends` bits, one for each of its operations."""
        return 1 << ((me - 1) * self._bounds.sends + number)

    def _group_by_updates(self, cut: Cut, branches: list[_Branch]) -> _Groups:
        """Return the outcomes whose views can be compared, and note which comparisons a refusal has prevented."""
        groups: _Groups = {}
        refused = set()
        for me, branch in enumerate(branches, 1):
            for extension, history in branch.outcomes():
                known = extension.knowledge
                if history.reply.unsent and not known.follows_one_writer(cut.knowledge):
                    continue
                if known.is_complete and not history.has_refused:
                    groups.setdefault(known.has, {}).setdefault(me, []).append((extension, history))
                elif known.is_complete:
                    refused.add(known.has)
        compared = {updates for updates, group in groups.items() if len(group) > 1}
        steps = self._list_operations(cut).items()
        for updates in compared | refused:
            names = tuple(sorted([str(step.name) for bit, step in steps if bit & updates]))
            (self._findings.compared if updates in compared else self._findings.refused).add(names)
        return groups

    def _check_convergence(self, cut: Cut, groups: _Groups) -> None:
        """Compare the views of all replicas that can have the same causally complete set of updates."""
        for updates, group in groups.items():
            if len(group) < 2:
                continue
            if updates:
                self._findings.comparisons += 1
            if len({history.reply.view for outcomes in group.values() for _, history in outcomes}) == 1:
                continue
            options = {me: _find_shortest(outcomes) for me, outcomes in group.items()}
            for a, b in combinations(options, 2):
                for (one, view), (other, other_view) in product(options[a], options[b]):
                    if view != other_view and _are_compatible(cut, [one, other]):
                        self._report(CONVERGENCE, cut, [one, other], (a, b))

    def _report(self, name: str, cut: Cut, extensions: list[Extension], replicas: tuple[int, ...]) -> None:
        steps = cut.steps + sum(extension.steps for extension in extensions)
        self._findings.add(name, steps, replicas, partial(_linearise, cut, *extensions))

    def _list_successors(self, cut: Cut, branches: list[_Branch]) -> Iterator[Cut]:
        """Yield the next cuts: one replica takes one of its extensions, and then makes an operation."""
        for index, branch in enumerate(branches):
            me, number = index + 1, cut.operations[index]
            for extension, move, history in branch.operations:
                if history.reply.skip:
                    continue
                require_valid_packets(history, self._bounds.processes, is_sync=False)
                knowledge, packet = self._describe_operation(extension.knowledge, str(move.what), number, history)
                packets = cut.packets
                if history.reply.update is not None:
                    packets = tuple(sorted((*packets, (packet, receive_line(me, history.reply.update)))))
                moves = (*extension.moves, move)
                yield Cut(
                    moves=cut.moves + moves,
                    steps=cut.steps + extension.steps + 1,
                    pasts=replace_item(cut.pasts, index, cut.pasts[index] + moves),
                    histories=replace_item(cut.histories, index, history),
                    knowledge=replace_item(cut.knowledge, index, knowledge),
                    operations=replace_item(cut.operations, index, number + 1),
                    packets=packets,
                    spare=cut.spare.minus(extension.faults.plus(ONE_JUMP) if move.jump else extension.faults),
                )

    def _describe_operation(
        self, known: Knowledge, name: str, number: int, history: History
    ) -> tuple[Knowledge, Packet]:
        """Return what a replica knows after an operation, and the packet that the operation sends, if it sends any."""
        bounds, interface, me = self._bounds, self._problem.interface, history.me
        assert history.parent is not None
        changes_view, sends = history.reply.view != history.parent.reply.view, history.reply.update is not None
        self._findings.operations.add(name)
        self._findings.has_changed_view |= changes_view
        bit = self._find_bit(me, number)
        own_packets = self._find_bit(me + 1, 0) - self._find_bit(me, 0)  # all bits of this replica
        comes_after = {"causal": known.taken, "fifo": known.taken & own_packets}.get(bounds.channel, 0)
        effect = Effect(sends, changes_view, history.has_refused, had_unsent=history.parent.reply.unsent)
        known, content = known.operate(interface, name, bit, effect)
        if known.own & bit and not sends and interface.transfers.isdisjoint(bounds.operations):
            self._findings.silent_operations.add(name)
        return known, Packet(me, number, bit, content.carries, content.past, comes_after)


def _list_failed_runs(cut: Cut, branch: _Branch) -> Iterator[list[Move]]:
    for extension, history in branch.outcomes():
        if history.reply.error is not None:
            yield _linearise(cut, extension)
    for extension, move, history in branch.operations:
        if history.reply.error is not None:
            yield [*_linearise(cut, extension), move]


def _find_shortest(pairs: Iterable[tuple[Extension, History]]) -> list[tuple[Extension, str]]:
    """Return (extension, view) with the shortest extension for each view and number of faults."""
    best: dict[tuple[str, Faults], Extension] = {}
    for extension, history in sorted(pairs, key=lambda pair: pair[0].steps):
        best.setdefault((history.reply.view, extension.faults), extension)
    return [(extension, view) for (view, _), extension in best.items()]


def _are_compatible(cut: Cut, extensions: list[Extension]) -> bool:
    """Return whether extensions of different replicas stay within the bound on faults together."""
    return reduce(Faults.plus, [extension.faults for extension in extensions]).fits(cut.spare)
