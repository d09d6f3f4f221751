"""Tries single calls for the search of search.py: runs each in CPython, compares it, and counts branches and work.

Running a call is much cheaper than evaluating its formulas. So a large call is compared only if it takes a branch that
has seldom been compared, and then gets more work than others. Its size is counted in *value cells*: single numbers and
flags.
"""

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import TypeVar

from precede.checker.core.loading.user_code import format_exception
from precede.models import Model, Packet, Signal
from ...trusted.symexec.encoding.concrete import integers_in, to_immutable
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from .agreement import FAULT_ADVICE, MAX_COPIES, WRONG_TYPE, Comparison, DirectComparison, describe_input
from .branches import Branch
from .calls import Allowance, Call, Encoding, OutOfWork, Tally
from .execution import CallResult, TracedModel
from .protocol_agreement import ProtocolComparison
from .variation import Variation, argument_shape, estimate_size

Item = TypeVar("Item")
Path = frozenset[Branch]
"""A way through the code, as the set of its branches."""

MAX_WORK = 8_000_000
"""The work of the whole search. Only a model with thresholds or with branches that no call takes needs all of it."""
CALL_WORK = 100_000
"""The work of one call with its comparison, unless it takes a new branch."""
CELL_WORK = 10
"""The work of copying or varying one value cell of a call."""
ATTEMPTS = 6
"""From so many different calls Z3 tries to reach an outcome, and a branch beyond the short runs is explored."""


@dataclass
class Coverage:
    """The branches and paths of the model's code that calls have taken so far."""

    usual: set[Branch] = field(default_factory=set)  # taken in the short runs
    reached: set[Branch] = field(default_factory=set)  # taken by some call, even one that was not compared
    paths: set[Path] = field(default_factory=set)  # those on which the formulas have agreed
    path_counts: Counter[Branch] = field(default_factory=Counter)  # on how many of these paths a branch lies
    call_counts: Counter[Branch] = field(default_factory=Counter)  # how many agreeing calls of the search took it

    def has_new_branch(self, path: Path) -> bool:
        """Return whether the path has a branch that was never compared."""
        return any(branch not in self.path_counts for branch in path)

    def has_rare_branch(self, path: Path) -> bool:
        """Return whether the path has a branch beyond the short runs that was compared in few calls."""
        return any(self.call_counts[branch] < 2 * ATTEMPTS for branch in path - self.usual)

    def is_worth_exploring(self, path: Path) -> bool:
        """Return whether the path is new, and has a branch beyond the short runs that lies on few others."""
        return path not in self.paths and any(self.path_counts[branch] < ATTEMPTS for branch in path - self.usual)

    def add_path(self, path: Path) -> None:
        """Note a path on which the formulas have agreed."""
        if path not in self.paths:
            self.paths.add(path)
            self.path_counts.update(path)


@dataclass(frozen=True)
class BranchReport:
    """How many further `calls` and `values` were compared, the branches that they have `taken`, and `missing` ones."""

    calls: int = 0
    values: int = 0
    taken: set[Branch] = field(default_factory=set)
    missing: set[Branch] = field(default_factory=set)

    def __add__(self, other: BranchReport) -> BranchReport:
        taken = self.taken | other.taken
        missing = (self.missing | other.missing) - taken
        return BranchReport(self.calls + other.calls, self.values + other.values, taken, missing)

    @property
    def uncompared(self) -> list[tuple[str, int]]:
        """The file and the line of each test with a branch that never was compared."""
        return sorted({(one.file, one.line) for one in self.missing})


class Trials:
    """The calls that have been tried so far. Trying one raises Unsupported if it shows a fault of the translation."""

    def __init__(self, model: Model, encoding: Encoding, on_progress: Callable[[str], None]) -> None:
        self.model, self.encoding, self.on_progress = TracedModel(model, encoding), encoding, on_progress
        self.tally, self.coverage = Tally(), Coverage()
        self.work = 0
        self.unexplored = deque[Call]()
        """The calls on a new path through a rare branch, until the search has looked around them."""
        self.beyond: list[Call] = []
        """The calls that have crossed some threshold."""

    def find_missing(self) -> list[Branch]:
        """Return the branches that no compared call has taken so far."""
        return self.model.tracer.find_missing(self.coverage.reached, self.coverage.path_counts)

    def report(self, suffix: str = "") -> BranchReport:
        """Return what was compared so far, without the `suffix` of the names of files."""
        found = self.coverage.path_counts, self.find_missing()
        taken, missing = ({one._replace(file=one.file.removesuffix(suffix)) for one in part} for part in found)
        return BranchReport(self.tally.calls, self.tally.values, taken, missing)

    @contextmanager
    def attempt(self, limit: int = CALL_WORK) -> Iterator[Allowance]:
        """Give the block an allowance, and end it silently if that is spent."""
        allowance = Allowance(min(limit, MAX_WORK - self.work))
        with suppress(OutOfWork):
            yield allowance
        self.work += allowance.spent

    def within(self, work: int, items: Iterable[Item]) -> Iterator[Item]:
        """Yield items until so much work has been done on them."""
        end = min(self.work + work, MAX_WORK - CALL_WORK // 10)
        for item in items:
            if self.work >= end:
                return
            self.work += 20  # so that items which cost nothing come to an end too
            yield item

    def size_of(self, call: Call) -> int:
        """Estimate the value cells in the arguments of a call."""
        size = 1 if call.method == "start" else estimate_size(self.encoding.state, call.state)
        if isinstance(call.argument, Packet | Signal):
            size += estimate_size(argument_shape(self.encoding, call)[1], call.argument.control)
        return size

    def add_compared(self, calls: Sequence[Call], work: int) -> dict[tuple[str, Path], list[Call]]:
        """Note the branches of the calls of the short runs. Return those traced within the work, by method and path."""
        by_path = defaultdict[tuple[str, Path], list[Call]](list)
        for call in self.within(work, calls):
            with self.attempt() as allowance:
                path = frozenset(self.model.run(call, allowance).branches)
                by_path[call.method, path].append(call)
        for _, path in by_path:
            self.coverage.add_path(path)
            self.coverage.usual |= path
            self.coverage.reached |= path
        return by_path

    def unexplored_calls(self) -> Iterator[Call]:
        """Take out the unexplored calls, also those that are added meanwhile."""
        while self.unexplored:
            yield self.unexplored.popleft()

    def locate(self, call: Call) -> tuple[str, int]:
        """Return the file and the line of the method that a call runs."""
        return self._create_comparison(CallResult(call)).location

    def _size_of_results(self, result: CallResult) -> int:
        """Estimate the value cells that a comparison reads back, besides as many as the call has."""
        with suppress(*WRONG_TYPE):
            if result.call.method == "start":
                return sum(estimate_size(self.encoding.state, step.state) for step in result.steps)
            packets = [one for step in result.steps for one in step.packets if isinstance(one, Packet)]
            count = len(packets) if isinstance(self.encoding, SymbolicProtocol) else min(len(packets), MAX_COPIES)
            return count * estimate_size(self.encoding.control, packets[0].control) if packets else 0
        return 0

    def vary(self, call: Call, variation: Variation) -> CallResult | None:
        """Try a variation of a call."""
        try:
            changed = variation.apply(self.encoding, call)
        except (*WRONG_TYPE, OverflowError):  # an earlier step has broken an obligation, or a number is too large
            return None
        return self._try(changed)

    def _try(self, candidate: Call) -> CallResult | None:
        """Run a call, and compare it if it is cheap or takes a new branch.

        Return None if the call is not admitted or takes too long. Raises Unsupported.
        """
        self.on_progress(f"comparing the formulas with Python on every branch: {self.tally.calls:,} calls")
        result, copy_work = None, 0
        with self.attempt(MAX_WORK // 8) as allowance:
            if call := self.model.admit(candidate):
                copy_work = CELL_WORK * self.size_of(call)
                allowance.spend(copy_work)
                allowance.limit = min(allowance.limit, CALL_WORK // 4 + 20 * copy_work + 1000 * call.processes)
                result = self.model.run(call, allowance)
        if result:
            self.coverage.reached.update(result.branches)
            self._compare_if_worthwhile(result, copy_work + CELL_WORK * self._size_of_results(result))
        return result

    def _compare_if_worthwhile(self, result: CallResult, copy_work: int) -> None:
        """Compare a call with more work the less its branches have been compared. `copy_work` grows with its size."""
        path = frozenset(result.branches)
        if is_new := self.coverage.has_new_branch(path):
            limit = MAX_WORK // 3
        else:
            limit = MAX_WORK // 10 if self.coverage.has_rare_branch(path) else CALL_WORK
        is_likely_to_finish = limit > 8 * copy_work
        if is_likely_to_finish or is_new:
            with self.attempt(limit) as allowance:
                allowance.spend(copy_work)
                self._compare(result, allowance)

    def _create_comparison(self, result: CallResult) -> Comparison:
        form = ProtocolComparison if isinstance(self.encoding, SymbolicProtocol) else DirectComparison
        return form(self.encoding, result.call, result.steps, self.tally)

    def _compare(self, result: CallResult, allowance: Allowance) -> None:
        """Compare a call, and note its path. Raises Unsupported for a difference, and OutOfWork."""
        numbers = {x for one in result.ranges for x in one}
        comparison = replace(self._create_comparison(result), allowance=allowance, numbers=numbers)
        if result.error or not comparison.agrees():
            allowance.limit += MAX_WORK // 10  # a difference must not be dropped for lack of a little work
            # A `while` loop may have counted through numbers that occur nowhere. It took some instructions for each.
            wider = replace(comparison, numbers=numbers | self._fill_gaps(result, result.work // 5))
            if comparison.find_false_obligation() or wider.find_false_obligation():
                result.steps = ()  # no run may go on from them
                return
            if result.error or not wider.agrees():
                raise self._explain(result, comparison)
        path = frozenset(result.branches)
        if self.coverage.is_worth_exploring(path):
            self.unexplored.append(result.call)
            self.beyond.append(result.call)
        self.coverage.call_counts.update(path)
        self.coverage.add_path(path)

    def _fill_gaps(self, result: CallResult, width: int) -> set[int]:
        """Return the numbers in the gaps of at most this width between the numbers of a call."""
        call = result.call
        known = integers_in((0, to_immutable(call.state, self.encoding.state), to_immutable(call.argument)))
        return {x for low, high in pairwise(sorted(known)) if high - low <= width for x in range(low, high)}

    def _explain(self, result: CallResult, comparison: Comparison) -> Unsupported:
        """Return the error for a difference. It names the line that raised, or the least compared branch."""
        if result.error:
            what = (
                f"{result.call.method} raises {format_exception(result.error)} for {describe_input(result.call)}, "
                "and the formulas made of it do not"
            )
            return Unsupported(what, FAULT_ADVICE).at(self.model.locate(result.error) or comparison.location)
        usual, counts = self.coverage.usual, self.coverage.path_counts
        suspect = min(result.branches, key=lambda branch: (branch in usual, counts[branch]), default=None)
        return comparison.mismatch_error().at((suspect.file, suspect.line) if suspect else comparison.location)
