"""Searches within growing bounds, so that a search which is stopped has completed all that was cheap.

The stages with one number of replicas share one cache of replies. If each operation broadcasts an update, the stages
take turns by their operations: 2 and 3 replicas with one operation, then with two, and so on. The size of a sync
protocol cannot be foreseen: one operation of three replicas may take for ever where five of two take seconds. So there
each stage gets a budget of states, and is tried again when the budgets have grown.
"""

from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from math import inf

from precede.checker.core.bounds import MAX_SENDS
from precede.checker.core.limits import Limits
from precede.checker.programs import ProgramError
from precede.checker.programs.control import CLOCK
from precede.checker.search.deepening import HOPELESS_FACTOR
from precede.checker.support.clock import search_time
from precede.checker.support.progress import counted, format_progress
from precede.checker.support.stop_reason import StopReason
from ..instances import Replicas
from ..problem import ReplicaProblem
from .outcome import Exploration, explore

FIRST_BUDGET, BUDGET_FACTOR = 1000, 8
"""The first budget of states for a sync protocol, and the factor by which an exhausted one grows."""
SHORTEST_BUDGET = 8000
"""After a small stage of a sync protocol has a violation: the states for finding a shortest one in the last."""

Show = Callable[[str], None]
"""Gets a line on the progress."""


@dataclass
class Growth:
    """The stages that were `finished` without a violation, in this order, and the one with a `violation`, if any.

    `stopped` is the stage that a limit has stopped. `is_out_of_reach` says that a stage was left out as too long.
    `only_with_fewer` is a stage with a violation that the full number of replicas does not have.
    """

    finished: list[Exploration] = field(default_factory=list)
    violation: Exploration | None = None
    stopped: Exploration | None = None
    is_out_of_reach: bool = False
    only_with_fewer: Exploration | None = None

    @property
    def largest(self) -> Exploration | None:
        """The finished stage with the most replicas, and of those with the most operations."""
        return max(reversed(self.finished), key=lambda stage: stage.size, default=None)


def grow_bounds(problem: ReplicaProblem, limits: Limits, show: Show) -> Growth:
    """Search up to the bounds of the problem, a violation or a limit. Call it inside a `LimitMonitor`.

    If `limits.seconds` is given, it leaves out the stages that would clearly take longer. Raises ProgramError or
    PropertyError.
    """
    with ExitStack() as cleanup:
        caches = {problem.bounds.processes: problem.replicas}
        for processes in range(2, problem.bounds.processes):
            replicas = cleanup.enter_context(Replicas(problem.replicas.source, processes))
            with suppress(ProgramError):  # it may insist on its number of replicas
                replicas.start()
                caches[processes] = replicas
        cleanup.callback(problem.replicas.close)
        return _Grower(problem, limits, caches, show).grow()


class _Grower:
    """Chooses and runs one stage after another. `caches` has the program's replies for each number of replicas."""

    def __init__(self, problem: ReplicaProblem, limits: Limits, caches: dict[int, Replicas], show: Show) -> None:
        self._problem, self._limits, self._caches, self._show = problem, limits, caches, show
        self._growth = Growth()
        self._end = search_time() + (limits.seconds or inf)  # when the time is up

    def grow(self) -> Growth:
        """Run stages, the cheapest first, until the full bound is done, one has a violation, or a limit is reached."""
        bounds, growth = self._problem.bounds, self._growth
        max_sends = min(bounds.sends, bounds.writers * bounds.per_process)  # only `writers` replicas make operations
        next_sends = dict.fromkeys(sorted(self._caches), 1)  # for each number of replicas: the operations to try next
        budgets = dict.fromkeys(next_sends, FIRST_BUDGET if self._problem.interface.sync else inf)
        while next_sends and (bounds.processes in next_sends or growth.is_out_of_reach):
            # Take the smallest budget, then the fewest operations. The last number of replicas needs no budget.
            processes = min(next_sends, key=lambda n: (budgets[n], next_sends[n], n))
            sends, budget = next_sends[processes], budgets[processes] if len(next_sends) > 1 else inf
            is_last = sends == max_sends and bounds.sends != MAX_SENDS  # MAX_SENDS stands for --sends auto
            stage = self._search(processes, bounds.sends if is_last else sends, budget)
            if stage.findings.best:  # it has a violation
                self._search_full_bound(stage)
                break
            if stage.stopped is None:
                growth.finished.append(stage)
                next_sends[processes] += 1
                if sends == max_sends:
                    del next_sends[processes]
                elif self._is_next_hopeless(processes):
                    growth.is_out_of_reach = True
                    del next_sends[processes]
            elif stage.stopped.reason is StopReason.STATE_LIMIT and budget < (self._limits.states or inf):
                budgets[processes] *= BUDGET_FACTOR  # that was its budget, and not a limit of the user
            else:
                growth.stopped = stage
                # Time, memory and Ctrl-C end all stages. Other stops end only those with this number of replicas.
                ends_all = stage.stopped.reason not in (StopReason.STATE_LIMIT, StopReason.OTHER)
                if ends_all or processes == bounds.processes:
                    break
                del next_sends[processes]
        return growth

    def _is_next_hopeless(self, processes: int) -> bool:
        """Return whether the next stage with so many replicas would outlast the limit, if it grows as the last did."""
        finished = (stage for stage in self._growth.finished if stage.problem.bounds.processes == processes)
        stages = {stage.problem.bounds.sends: stage for stage in finished}
        if len(stages) < 2:
            return False
        *_, before, last = stages.values()
        predicted, remaining = last.seconds * last.answered / before.answered, self._end - search_time()
        return remaining > 0 and predicted > HOPELESS_FACTOR * remaining

    def _search_full_bound(self, small: Exploration) -> None:
        """After a violation, let the search of the full bound decide if it ends soon: it has the shortest runs.

        It may also have no violation, as when a third replica passes on what the channel between two has lost.
        """
        bounds, growth = self._problem.bounds, self._growth
        growth.violation = small
        if small.covers(bounds) or small.stopped is not None or bounds.sends == MAX_SENDS:
            return
        full = self._search(bounds.processes, bounds.sends, SHORTEST_BUDGET if self._problem.interface.sync else inf)
        if full.stopped is None and not full.findings.best:
            growth.finished.append(full)
            growth.violation, growth.only_with_fewer = None, small
        elif full.stopped is None or len(full.findings.best) > len(small.findings.best):
            growth.violation = full

    def _search(self, processes: int, sends: int, budget: float) -> Exploration:
        """Search one stage. If the replica reads the clock, a second search lets that clock jump ahead."""
        replicas, bounds = self._caches[processes], self._problem.bounds
        states = min(budget, self._limits.states or inf)
        limits = replace(self._limits, states=None if states == inf else int(states), seconds=None, is_nested=True)
        own = None if bounds.sends_per_process is None else min(bounds.sends_per_process, sends)
        small = replace(
            bounds, processes=processes, sends=sends, sends_per_process=own, writers=min(bounds.writers, processes)
        )
        title = f"{processes} replicas, {counted(sends, 'operation')}"
        for jumps in dict.fromkeys((0, bounds.jumps)):
            problem = replace(self._problem, replicas=replicas, bounds=replace(small, jumps=jumps))
            stage = explore(problem, limits, lambda progress: self._show(f"{title}: {format_progress(progress)}"))
            if stage.findings.best or stage.stopped is not None or CLOCK not in replicas.remarks:
                break
        return stage
