"""Cross-checks with TLC: precede explores a model, TLC checks its TLA+ specification, and the results are compared.

Two independent descriptions of an algorithm that give the same states are good evidence that both are right. The
comparison covers verdicts, counts and the sets of states. Counts alone are weak evidence, since most algorithms have
one state for each history of sends and deliveries, whatever their variables hold. A caller makes a `Specification`, and
a `TlcRun` for it. `cross_check_with_tlc` then returns a `CrossCheck`.

TLC is by far the slower checker, so its search of the whole bound comes last. By then the states of a small bound are
compared and reported, and precede knows how many states TLC has to find. By default, random walks then look beyond
that bound.
"""

import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from itertools import chain
from pathlib import Path
from typing import TypeVar

from rich.text import Text

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.properties import add_integrity
from precede.checker.core.result import Result, SendEvent
from precede.checker.render.report import fit_lines, warning_lines
from precede.checker.search.dispatch import model_check
from precede.checker.search.explicit.enumeration import collect_packets, iter_full_states
from precede.checker.search.outcome import CheckOutcome
from precede.checker.support.errors import EnvironmentProblem, ModelError, SpecificationError
from precede.checker.support.files import temporary_folder
from precede.checker.support.java import select_jar
from precede.checker.support.progress import counted
from precede.checker.support.stop_reason import (
    INTERRUPTED,
    StopReason,
    is_interrupt,
    raise_if_interrupted,
    reason_of,
    time_is_up,
)
from precede.checker.support.verdicts import Verdict
from ..common.process import OnProgress, Simulation
from ..specs.spec_progress import SpecProgress
from .comparison import (
    StateSetComparison,
    align_vacuity,
    compare_orbits,
    compare_results,
    compare_states,
    iter_permutations,
    list_shared_violations,
    read_dump,
)
from .configuration import PROPERTY_OF, select_invariants
from .custom_specs import COARSER_MARKER, ORDERED_MARKER
from .first_difference import FirstDifference, find_first_difference
from .mapping import get_state_mapping
from .outcome import CrossCheck
from .report import format_comparison, format_simulation, format_walks, summarize_state_sets
from .result import TlcResult
from .runner import run_tlc
from .specification import Specification, prepare_spec_files, write_spec_files
from .supplied_checks import examine_module, explain_module_error
from .transitions import describe_precede_path, describe_tlc_path
from .walks import ReplayedWalks, follow_walk, read_walks

COMPARED_SENDS, COMPARED_STATES = 3, 40_000
"""By default, states are compared in the largest bound with at most so many sends and states."""
SENDS_AFTER_VIOLATION = 2
"""The same if both have found a violation, which should not have to wait for a long comparison."""
QUICK_STATES, PREVIEW_SENDS = 15_000, 2
"""A comparison of more states takes too long for a first result, so one with at most so many sends precedes it."""
BRIEF_SEARCH_STATES = 300_000
"""precede explores so many states in a second or two. Its search of a larger bound waits for the first result."""
SEARCH_ERRORS = (ModelError, SpecificationError)
"""A search that goes on beyond a violation may fail, and some states have no counterpart in TLA+."""
MAX_GRAPH_STATES = 200_000
"""The most states that TLC writes unasked, to locate a disagreement. Each takes a few kilobytes on disk."""

WALKS, WALK_SENDS = Simulation(walks=25, depth=60), 8
"""The random walks that follow the default bound."""
WRITTEN_SENDS = 2
"""The bound whose states are compared before a module is written."""
MIN_SECONDS = 0.01

Item = TypeVar("Item")
Outcome = tuple[StateSetComparison | None, str | None]
"""How the states of a bound compare, or else why they were not compared."""


@dataclass(frozen=True)
class TlcRun:
    """A problem, its specification and TLC's settings. Use it while the specification is `active`.

    `temporal` names the temporal formulas to check. With `symmetry`, TLC merges states that differ only by a renaming
    of processes, and with `coverage` it counts how often each action is taken. `simulation` asks for random walks. The
    limits are in seconds and bytes. The time limit covers all searches, and counts from when the command `started`.
    """

    problem: Problem
    specification: Specification
    workers: int
    temporal: tuple[str, ...]
    symmetry: bool
    coverage: bool
    simulation: Simulation | None
    time_limit: float | None
    memory_limit: int | None
    on_progress: OnProgress | None
    jar: str | Path | None = None
    display: SpecProgress | None = None
    """Gets the phases of a cross-check, and its early results."""
    started: float = field(default_factory=time.monotonic, repr=False)
    is_short: bool = False
    """Whether TLC is expected to end within seconds."""
    ends_at_counterexample: bool = False
    """Whether the states are not compared once the Python model cannot follow a counterexample of TLC."""
    adds_integrity: bool = False
    """Whether precede checks Integrity too, as `precede check` does by default. TLC is not asked for it."""

    @property
    def seconds_left(self) -> float | None:
        """The time limit of the next search."""
        return self.time_limit and max(self.started + self.time_limit - time.monotonic(), MIN_SECONDS)

    def name_limit(self, stopped: str | None) -> str | None:
        """Return why a search has ended, with the user's time limit in place of what was left of it."""
        is_late = reason_of(stopped) is StopReason.TIME_LIMIT
        return time_is_up(self.time_limit) if self.time_limit and is_late else stopped

    def iter_in_time(self, items: Iterable[Item]) -> Iterator[Item]:
        """Yield the items. Raises TimeoutError, with the value for `stopped`, at the time limit."""
        for item in items:
            if self.time_limit and self.seconds_left == MIN_SECONDS:
                raise TimeoutError(time_is_up(self.time_limit))
            yield item

    def begin(self, activity: str, total: int | None = None, advice: str = "") -> None:
        """Show that a phase of this run begins, with its `total` of states if that is known."""
        if self.display:
            self.display.begin(f"{activity}, {counted(self.problem.bounds.sends, 'send')}", total, advice)

    def log(self, text: str) -> None:
        """Print a line of progress that stays."""
        if self.display:
            self.display.log(text)

    def execute(
        self, dump: Path | None = None, graph: Path | None = None, judge: bool = True, walks: Path | None = None
    ) -> TlcResult:
        """Run TLC. It writes all states into the file `dump`, all steps into `graph`, and its walks into the folder
        `walks`, if these are given. Without `judge`, it checks no invariant.
        """
        loaded = self.problem.calls.loaded
        # A module of the user's is examined for anything that would weaken TLC's verdict.
        file = self.specification.file
        examine = partial(examine_module, loaded.name, jar=select_jar(self.jar)) if file else None
        explain = partial(explain_module_error, loaded.name, file, select_jar(self.jar)) if file else None
        result = run_tlc(
            loaded.name, loaded.readings, self.problem.bounds, self.problem.properties, settings=loaded.settings,
            workers=self.workers, time_limit=self.seconds_left, memory=self.memory_limit, on_progress=self.on_progress,
            temporal=self.temporal, symmetry=self.symmetry, coverage=self.coverage, simulate=self.simulation,
            dump=dump, graph=graph, walks=walks, is_short=self.is_short, judge=judge, jar=self.jar, examine=examine,
            explain=explain,
        )  # fmt: skip
        if forms := get_state_mapping(loaded.name).dict_forms:
            states = chain(result.trace, read_dump(dump) if dump and result.complete else ())
            forms.observe(renamed for state in states for renamed in iter_permutations(state))
        return replace(result, stopped=self.name_limit(result.stopped))

    def with_sends(self, sends: int) -> TlcRun:
        """Return the same run with another bound on sends."""
        return self.with_bounds(replace(self.problem.bounds, sends=sends))

    def with_bounds(self, bounds: Bounds) -> TlcRun:
        """Return the same run with other bounds."""
        if bounds == self.problem.bounds:
            return self
        problem = replace(self.problem, calls=ModelCalls(self.problem.calls.loaded, bounds), bounds=bounds)
        return replace(self, problem=problem, specification=self.specification._replace(problem=problem))

    def count_states(self, sends: int, states: int) -> dict[int, int]:
        """Return the number of states for each bound on sends within this run that has at most so many of both."""
        counts = {}
        for count in range(1, min(sends, self.problem.bounds.sends) + 1):
            problem = self.with_sends(count).problem
            found = collect_packets(problem.calls, problem.bounds, Limits(states=states, seconds=self.seconds_left))
            if found.stopped:
                raise_if_interrupted(found.stopped)
                break
            counts[count] = found.states
        return counts

    def search_with_precede(self, states: int | None = None) -> Result:
        """Let precede check the same: the problem's properties, and its counterpart of each temporal formula."""
        problem, limits = self.problem, Limits(states=states, seconds=self.seconds_left)
        properties = tuple(dict.fromkeys([*problem.properties, *(PROPERTY_OF[name] for name in self.temporal)]))
        if self.adds_integrity:
            properties = add_integrity(properties, problem.calls.model)
        self.begin("precede")
        ours = model_check(
            replace(problem, properties=properties, search=STATE_SEARCH, limits=limits), self.on_progress
        )
        return replace(ours, stopped=self.name_limit(ours.stopped), notes=(*ours.notes, *problem.notes))

    def skip(self, reason: str) -> TlcResult:
        """Return the result of a TLC that was not started."""
        loaded = self.problem.calls.loaded
        invariants = select_invariants(loaded.name, self.problem.properties)
        return TlcResult(
            loaded.name, dict(loaded.readings), self.problem.bounds, invariants, self.workers, version=None,
            verdict=Verdict.INCOMPLETE, stopped=reason, violated=None, distinct_states=None, transitions=None,
            depth=None, queue=None, seconds=0.0, temporal=self.temporal, symmetry=self.symmetry,
        )  # fmt: skip

    def explore_all(self, dump: Path | None = None, graph: Path | None = None) -> TlcResult:
        """Run TLC without invariants, so that it does not stop at a violation."""
        return replace(self, workers=1, temporal=(), symmetry=False, coverage=False).execute(dump, graph, judge=False)


def widen_bounds(bounds: Bounds, found: Result) -> Bounds:
    """Return the least bounds that include these, and the counterexamples that another search has `found`."""
    runs = [each.witness.schedule for each in found.properties if each.witness]
    sends = [sum(isinstance(event, SendEvent) for event in run) for run in runs]
    return replace(bounds, processes=max(bounds.processes, found.bounds.processes), sends=max([bounds.sends, *sends]))


class _SmallBounds:
    """Compares the states of the small bounds of a run, each at most once, and reports each result at once."""

    def __init__(self, run: TlcRun) -> None:
        self.run = run
        self.outcomes: dict[int, Outcome] = {}
        """By the bound on sends."""
        self.stopped: str | None = None
        """The interrupt or the limit that has ended a comparison. A larger bound is not begun after that."""

    @cached_property
    def sizes(self) -> dict[int, int]:
        """The number of states of each small bound. Raises ModelError."""
        return self.run.count_states(COMPARED_SENDS, COMPARED_STATES)

    def select(self, sends: int) -> int:
        """Return the largest small bound with at most so many sends; 0 if there is none."""
        return max((count for count in self.sizes if count <= sends), default=0)

    def compare_first(self, sends: int, compares_whole: bool) -> None:
        """Compare the bounds below that of the run: the largest with at most `sends`, unless the whole is compared.

        If that comparison is not quick, a still smaller one precedes it.
        """
        whole = self.run.problem.bounds.sends
        try:
            regular = whole if compares_whole else self.select(sends)
            is_quick = self.sizes.get(regular, COMPARED_STATES) <= QUICK_STATES
            for count in (regular if is_quick else self.select(min(PREVIEW_SENDS, regular - 1)), regular):
                if 0 < count < whole and not self.stopped:
                    self.compare(count)
        except ModelError:  # the search reports it, unless a violation comes first
            pass
        except KeyboardInterrupt:
            self.stopped = INTERRUPTED

    def compare(self, sends: int) -> Outcome:
        """Return how the states of one of the `sizes` compare."""
        if sends not in self.outcomes:
            self.outcomes[sends] = sets, _ = self._explore_and_compare(self.run.with_sends(sends), self.sizes[sends])
            if sets:
                advice = f"; --sends {sends} shows the first step that differs" if sets.differ else ""
                self.run.log(f"with {counted(sends, 'send')}, {summarize_state_sets(sets)}{advice}")
        return self.outcomes[sends]

    def _explore_and_compare(self, run: TlcRun, total: int) -> Outcome:
        run.begin("comparing states", total, _advise_fewer_sends(run, total))
        try:
            with temporary_folder() as folder:
                tlc = run.explore_all(dump := Path(folder, "states.dump"))
                outcome = _compare_state_sets(run, tlc, dump)
        except SEARCH_ERRORS as error:
            return None, str(error)
        if is_interrupt(outcome[1]) or reason_of(tlc.stopped) in (StopReason.INTERRUPT, StopReason.TIME_LIMIT):
            self.stopped = tlc.stopped or INTERRUPTED
        return outcome

    @property
    def largest(self) -> StateSetComparison | None:
        """The comparison of the largest bound that has one."""
        return next((sets for _, (sets, _) in sorted(self.outcomes.items(), reverse=True) if sets), None)


def _advise_fewer_sends(run: TlcRun, total: int | None) -> str:
    sends = run.problem.bounds.sends
    return f"--sends {sends - 1} ends sooner" if sends > 1 and (total is None or total > QUICK_STATES) else ""


def _search_with_both(run: TlcRun, small: _SmallBounds, compares_states: bool, dump: Path) -> tuple[Result, TlcResult]:
    """Run precede, the small comparisons and TLC. Ctrl-C, or a comparison that runs out of time, skips TLC."""
    ours = run.search_with_precede(BRIEF_SEARCH_STATES)
    is_quick = compares_states and ours.complete and (ours.distinct_states or 0) <= QUICK_STATES
    if not is_quick and not is_interrupt(ours.stopped):
        sends = SENDS_AFTER_VIOLATION if ours.verdict == Verdict.VIOLATED else COMPARED_SENDS
        small.compare_first(sends, compares_states)
    if reason_of(ours.stopped) is StopReason.STATE_LIMIT:
        ours = replace(ours, stopped=small.stopped) if is_interrupt(small.stopped) else run.search_with_precede()
    if stopped := INTERRUPTED if is_interrupt(ours.stopped) else small.stopped:
        return ours, run.skip(stopped)
    if _violates_only_integrity(ours):
        return ours, run.skip("precede alone checks Integrity")
    try:
        return ours, _check_whole_bound(run, small, ours, compares_states, dump)
    except KeyboardInterrupt:  # while Java was not running
        return ours, run.skip(INTERRUPTED)


def _violates_only_integrity(ours: Result) -> bool:
    return ours.verdict == Verdict.VIOLATED and not list_shared_violations(ours)


def _check_whole_bound(run: TlcRun, small: _SmallBounds, ours: Result, compares_states: bool, dump: Path) -> TlcResult:
    """Run TLC with its invariants. It writes its states into `dump` if they are to be compared."""
    # TLC ends at a violation, and with symmetry it keeps fewer states.
    has_total = ours.complete and ours.verdict != Verdict.VIOLATED and not run.symmetry
    total = ours.distinct_states if has_total else None
    run.begin("TLC", total, advice := _advise_fewer_sends(run, total))
    if small.largest and total and advice:
        run.log(f"TLC now checks the {total:,} states of {counted(run.problem.bounds.sends, 'send')}; {advice}")
    is_small = False
    with suppress(ModelError):  # beyond a violation
        is_small = not compares_states and run.problem.bounds.sends in small.sizes
    # A state of a generated or supplied module may take far longer than one of those in tla/.
    if total and total <= QUICK_STATES and not run.temporal and not run.specification.modules:
        run = replace(run, is_short=True)
    return run.execute(dump if compares_states or is_small else None)


def cross_check_with_tlc(run: TlcRun, compares_states: bool, reports_replay: bool) -> CrossCheck:
    """Explore the problem with precede and with TLC, and compare. After Ctrl-C, return what was compared.

    With `compares_states`, the states of the whole bound are compared, and otherwise those of a small one.
    """
    problem, small = run.problem, _SmallBounds(run)
    with temporary_folder() as folder:
        dump = Path(folder, "states.dump")
        ours, tlc = _search_with_both(run, small, compares_states, dump)
        if _violates_only_integrity(ours):
            refutation = CheckOutcome(problem, ours, verbose=False)
            lines: list[Text | str] = [*refutation.lines(), f"\nTLC was not run: {tlc.stopped}"]
            return CrossCheck(run.specification, lines, refutation=refutation)
        is_doubtful = run.ends_at_counterexample and tlc.trace and ours.verdict != Verdict.VIOLATED
        difference = follow_walk(problem.calls, problem.bounds, tlc.trace) if is_doubtful else None
        sets, left_out = (None, None) if difference else _compare_last(run, small, ours, tlc, dump, compares_states)
    sets = sets or small.largest
    # A generated module says in a comment if it may merge states that Python tells apart. Then the counts may differ.
    texts = (run.specification.modules or {}).values()
    is_coarser = any(COARSER_MARKER in text or ORDERED_MARKER in text for text in texts)
    is_coarser |= problem.calls.identity is not None  # TLA+ cannot tell which equal values are one object
    # `align_vacuity` turns TLC's "holds" into "incomplete" if precede saw that the runs had nothing to check.
    tlc = replace(align_vacuity(ours, tlc), is_coarser=is_coarser)
    rows = compare_results(ours, tlc)
    disagree = bool(sets and sets.differ) or any(row.equal is False for row in rows)
    if sets and disagree and not difference:
        # The disagreement is established, and only its explanation is lost.
        with suppress(KeyboardInterrupt, *(() if compares_states else SEARCH_ERRORS)):
            sets, difference = _locate_difference(run, sets)
    # Whole states and the runs to them add nothing to the first difference.
    shown = sets
    if sets and difference:
        shown = replace(sets, examples_ours=(), examples_tlc=(), run_ours=None, run_tlc=None)
    lines = [*format_comparison(ours, tlc, shown), *fit_lines(warning_lines(ours.warnings))]
    if is_coarser and ours.complete and tlc.complete and (ours.distinct_states or 0) > (tlc.distinct_states or 0):
        lines.append("\nprecede counts more states: the order of a dict, and shared objects, do not exist in TLA+")
    if left_out:
        lines.append(f"\nthe {'states of a larger bound' if sets else 'sets of states'} were not compared: {left_out}")
    if disagree and not difference and sets and sets.bounds != problem.bounds:
        lines.append("no differing step was found; --states searches the whole bound for one")
    return CrossCheck(
        run.specification, lines, tlc, precede=ours, comparison=rows, state_sets=sets, states_left_out=left_out,
        reports_replay=reports_replay, first_difference=difference,
    )  # fmt: skip


def simulate_with_tlc(run: TlcRun) -> CrossCheck:
    """Let TLC take random walks, and replay its counterexample, if there is one, in the Python model."""
    return _report_simulation(run, run.execute())


def _report_simulation(run: TlcRun, tlc: TlcResult) -> CrossCheck:
    difference = follow_walk(run.problem.calls, run.problem.bounds, tlc.trace) if tlc.trace else None
    result = CrossCheck(run.specification, [], tlc, reports_replay=True, first_difference=difference)
    result.text += format_simulation(tlc, "differs" if difference else result.replay.outcome)
    return result


def cross_check_by_default(run: TlcRun, compares_states: bool, reports_replay: bool, may_narrow: bool) -> CrossCheck:
    """Compare all states of the run's bound, and if they agree and hold, replay random walks with more sends.

    With `may_narrow`, only the unicasts of that bound are compared if it has too many states, after a smaller bound.
    """
    whole = run = replace(run, ends_at_counterexample=not compares_states and not run.symmetry)
    with suppress(ModelError):  # the search reports it, unless a violation comes first
        if may_narrow and run.problem.bounds.sends not in run.count_states(COMPARED_SENDS, QUICK_STATES):
            whole = run.with_bounds(replace(run.problem.bounds, dests="unicast"))
    if whole is not run:
        preview = replace(run.with_sends(PREVIEW_SENDS), is_short=True)
        result = cross_check_with_tlc(preview, compares_states, reports_replay)
        if not result.holds or not result.state_sets:
            return result
        run.log(f"with {counted(PREVIEW_SENDS, 'multicast')}, {summarize_state_sets(result.state_sets)}")
    result = cross_check_with_tlc(whole, compares_states, reports_replay)
    if not result.holds:
        return result
    try:
        longer = replace(run.with_sends(WALK_SENDS), workers=1, temporal=(), symmetry=False, coverage=False)
        return _add_walks(replace(longer, simulation=WALKS, is_short=True), result)
    except TimeoutError as late:
        return replace(result, walks_stopped=late.args[0])
    except KeyboardInterrupt:
        return replace(result, walks_stopped=INTERRUPTED)


def _add_walks(run: TlcRun, compared: CrossCheck) -> CrossCheck:
    """Return the result with the run's walks replayed; or else the violation that one of them finds."""
    calls, bounds = run.problem.calls, run.problem.bounds
    run.begin("random walks")
    with temporary_folder() as folder:
        tlc = run.execute(walks=(written := Path(folder, "walks")))
        if tlc.verdict == Verdict.VIOLATED:
            return _report_simulation(run, tlc)
        if not written.exists():
            return replace(compared, walks_stopped=tlc.stopped)
        walks = read_walks(written)
    if forms := get_state_mapping(tlc.model).dict_forms:
        forms.observe(chain.from_iterable(walks))
    for walk in run.iter_in_time(walks):
        if difference := follow_walk(calls, bounds, walk):
            return replace(compared, first_difference=difference)
    replayed = ReplayedWalks(bounds.sends, len(walks), sum(len(walk) - 1 for walk in walks))
    return replace(compared, text=[*compared.text, *format_walks(replayed, bounds)], replayed_walks=replayed)


def compare_and_write(run: TlcRun, folder: Path) -> CrossCheck:
    """Write the run's modules if their states in a small bound are those of the model; else return the comparison."""
    properties = run.problem.properties
    if run.adds_integrity:
        properties = add_integrity(properties, run.problem.calls.model)
    outputs = prepare_spec_files(run.problem, properties, folder)
    small = run.with_sends(min(WRITTEN_SENDS, run.problem.bounds.sends))
    compared = cross_check_with_tlc(small, compares_states=True, reports_replay=False)
    if not compared.agree or compared.state_sets is None:
        return replace(compared, text=[*compared.text, f"\nnothing was written to {folder}"])
    written = write_spec_files(outputs)
    summary = f"with {counted(small.problem.bounds.sends, 'send')}, {summarize_state_sets(compared.state_sets)}"
    return CrossCheck(run.specification, [*written.lines(), *fit_lines([summary])], written=written)


def _compare_last(
    run: TlcRun, small: _SmallBounds, ours: Result, tlc: TlcResult, dump: Path, compares_states: bool
) -> Outcome:
    """Return the comparison of states that the result reports: of the whole bound, or of the largest small one."""
    gap: str | None = None
    if is_interrupt(ours.stopped) or is_interrupt(tlc.stopped):
        gap = INTERRUPTED
    elif not (tlc.complete or tlc.verdict == Verdict.VIOLATED):
        gap = f"TLC did not explore all: {tlc.stopped}"
    elif ours.stopped is not None and ours.verdict == Verdict.INCOMPLETE:
        gap = f"precede did not explore all: {ours.stopped}"
    if compares_states:
        return (None, gap) if gap else _compare_state_sets(run, tlc, dump)
    if gap and not small.outcomes:
        return None, gap
    is_violated = ours.verdict == Verdict.VIOLATED and tlc.verdict != Verdict.HOLDS
    try:
        sends = small.select(SENDS_AFTER_VIOLATION if is_violated else COMPARED_SENDS)
        if not sends:
            return None, f"no bound has a send and at most {COMPARED_STATES:,} states"
        if gap and sends not in small.outcomes:
            return None, gap
        return _compare_state_sets(run, tlc, dump) if sends == run.problem.bounds.sends else small.compare(sends)
    except SEARCH_ERRORS as error:
        return None, str(error)
    except KeyboardInterrupt:
        return None, INTERRUPTED


def _compare_state_sets(run: TlcRun, tlc: TlcResult, dump: Path) -> Outcome:
    """Return how all states of the bound compare, whatever the verdicts; or else why they were not compared.

    `dump` has the states that TLC wrote. Raises EnvironmentProblem if TLC wrote fewer states than it counted.
    """
    calls, bounds = run.problem.calls, run.problem.bounds
    try:
        if tlc.verdict == Verdict.VIOLATED:  # TLC stopped there, so its dump is partial
            run.begin("comparing states")
            tlc = run.explore_all(dump)
        if not tlc.complete:
            return None, INTERRUPTED if is_interrupt(tlc.stopped) else f"TLC did not explore all: {tlc.stopped}"
        run.begin(f"comparing {tlc.distinct_states:,} states one by one")
        # With symmetry TLC keeps one state of each orbit, which is the set of all its renamings.
        compare_sets = compare_orbits if tlc.symmetry else compare_states
        sets = compare_sets(tlc.model, run.iter_in_time(iter_full_states(calls, bounds)), dump, bounds.channel)
        written = sets.kept if tlc.symmetry else sets.common + sets.only_tlc
        if written != tlc.distinct_states and not run.specification.has_delivery_order:
            raise EnvironmentProblem(f"TLC found {tlc.distinct_states:,} states and wrote {written:,} of them")
        return replace(sets, bounds=bounds), None
    except TimeoutError as late:
        return None, late.args[0]
    except KeyboardInterrupt:
        return None, INTERRUPTED


def _locate_difference(run: TlcRun, sets: StateSetComparison) -> tuple[StateSetComparison, FirstDifference | None]:
    """Return `sets` with a shortest run to a state that only one side has, and the first step that differs."""
    if sets.bounds is not None and sets.bounds != run.problem.bounds:
        # If the states of the small bound are equal, the difference probably needs more sends.
        larger = {} if sets.differ else run.count_states(run.problem.bounds.sends, MAX_GRAPH_STATES)
        run = run.with_sends(max(larger, default=sets.bounds.sends))
    run.begin("looking for the first difference")
    calls, bounds = run.problem.calls, run.problem.bounds
    if sets.unmatched and not sets.common:  # all states differ in a field that only one side has
        return replace(sets, run_ours=(), run_tlc=()), None
    if sets.strays_ours:  # strays are states that only one side has
        sets = replace(sets, run_ours=describe_precede_path(calls, bounds, sets.strays_ours))
    with temporary_folder() as folder:
        graph = Path(folder, "graph.dot")
        if not run.explore_all(graph=graph).complete:
            return sets, None
        if sets.strays_tlc:
            sets = replace(sets, run_tlc=describe_tlc_path(calls, bounds, sets.strays_tlc, graph))
        return sets, find_first_difference(calls, bounds, graph)
