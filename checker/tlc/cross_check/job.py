"""Cross-checks with TLC: precede explores a model, TLC checks its TLA+ specification, and the results are compared.

Two independent descriptions of an algorithm that give the same states are good evidence that both are right. The
comparison covers verdicts, counts and the sets of states. Counts alone are weak evidence, since most algorithms have
one state for each history of sends and deliveries, whatever their variables hold. A caller makes a `Specification`, and
a `TlcRun` for it. `cross_check_with_tlc` then returns a `CrossCheck`.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from pathlib import Path

from rich.text import Text

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.result import Result, SendEvent
from precede.checker.render.report import fit_lines, warning_lines
from precede.checker.search.dispatch import model_check
from precede.checker.search.explicit import Limits, iter_full_states
from precede.checker.search.explicit.enumeration import collect_packets
from precede.checker.support.errors import EnvironmentProblem, ModelError, SpecificationError
from precede.checker.support.files import temporary_folder
from precede.checker.support.java import select_jar
from precede.checker.support.stop_reason import INTERRUPTED, is_interrupt, raise_if_interrupted
from precede.checker.support.verdicts import Verdict
from .. import StateSetComparison, TlcResult, align_vacuity, compare_orbits, compare_results, compare_states, run_tlc
from ..common.process import OnProgress, Simulation
from .comparison import iter_permutations, read_dump
from .configuration import PROPERTY_OF
from .custom_specs import COARSER_MARKER, ORDERED_MARKER
from .first_difference import FirstDifference, find_first_difference
from .mapping import get_state_mapping
from .outcome import CrossCheck
from .report import format_comparison, format_simulation
from .specification import Specification
from .supplied_checks import examine_module
from .transitions import describe_precede_path, describe_tlc_path

COMPARED_SENDS, COMPARED_STATES = 3, 40_000
"""By default, states are compared in the largest bound with at most so many sends and states."""
SENDS_AFTER_VIOLATION = 2
"""The same if both have found a violation, which should not have to wait for a long comparison."""
SEARCH_ERRORS = (ModelError, SpecificationError)
"""A search that goes on beyond a violation may fail, and some states have no counterpart in TLA+."""
MAX_GRAPH_STATES = 200_000
"""The most states that TLC writes unasked, to locate a disagreement. Each takes a few kilobytes on disk."""


@dataclass(frozen=True)
class TlcRun:
    """A problem, its specification and TLC's settings. Use it while the specification is `active`.

    `temporal` names the temporal formulas to check. With `symmetry`, TLC merges states that differ only by a renaming
    of processes, and with `coverage` it counts how often each action is taken. `simulation` asks for random walks. The
    limits are in seconds and bytes.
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

    def execute(self, dump: Path | None = None, graph: Path | None = None, judge: bool = True) -> TlcResult:
        """Run TLC. It writes all states into the file `dump` and all steps into `graph`, if these are given. Without
        `judge`, it checks no invariant.
        """
        loaded = self.problem.calls.loaded
        # A module of the user's is examined for anything that would weaken TLC's verdict.
        is_users = self.specification.is_users
        examine = partial(examine_module, loaded.name, jar=select_jar(self.jar)) if is_users else None
        result = run_tlc(
            loaded.name, loaded.readings, self.problem.bounds, self.problem.properties, settings=loaded.settings,
            workers=self.workers, time_limit=self.time_limit, memory=self.memory_limit, on_progress=self.on_progress,
            temporal=self.temporal, symmetry=self.symmetry, coverage=self.coverage, simulate=self.simulation,
            dump=dump, graph=graph, judge=judge, jar=self.jar, examine=examine,
        )  # fmt: skip
        if forms := get_state_mapping(loaded.name).dict_forms:
            states = chain(result.trace, read_dump(dump) if dump and result.complete else ())
            forms.observe(renamed for state in states for renamed in iter_permutations(state))
        return result

    def with_sends(self, sends: int) -> TlcRun:
        """Return the same run with another bound on sends."""
        if sends == self.problem.bounds.sends:
            return self
        bounds = replace(self.problem.bounds, sends=sends)
        calls = ModelCalls(self.problem.calls.loaded, bounds)
        return replace(self, problem=replace(self.problem, calls=calls, bounds=bounds))

    def shrink(self, sends: int, states: int) -> TlcRun | None:
        """Return the run for the largest bound within this one that has at most so many sends and states, if any."""
        largest, limits = None, Limits(states=states, seconds=self.time_limit)
        for count in range(1, min(sends, self.problem.bounds.sends) + 1):
            run = self.with_sends(count)
            if stopped := collect_packets(run.problem.calls, run.problem.bounds, limits).stopped:
                raise_if_interrupted(stopped)
                break
            largest = run
        return largest

    def explore_all(self, dump: Path | None = None, graph: Path | None = None) -> TlcResult:
        """Run TLC without invariants, so that it does not stop at a violation."""
        return replace(self, workers=1, temporal=(), symmetry=False, coverage=False).execute(dump, graph, judge=False)


def widen_bounds(bounds: Bounds, found: Result) -> Bounds:
    """Return the least bounds that include these, and the counterexamples that another search has `found`."""
    runs = [each.witness.schedule for each in found.properties if each.witness]
    sends = [sum(isinstance(event, SendEvent) for event in run) for run in runs]
    return replace(bounds, processes=max(bounds.processes, found.bounds.processes), sends=max([bounds.sends, *sends]))


def cross_check_with_tlc(run: TlcRun, compares_states: bool, reports_replay: bool) -> CrossCheck:
    """Let TLC explore the problem, then explore it with precede, and compare. After Ctrl-C precede does not begin.

    With `compares_states`, the states of the whole bound are compared, and otherwise those of a small one.
    """
    problem = run.problem
    is_small = False
    if not compares_states and problem.bounds.sends <= COMPARED_SENDS:
        with suppress(ModelError):  # the search reports it, unless a violation comes first
            is_small = run.shrink(COMPARED_SENDS, COMPARED_STATES) is run
    with temporary_folder() as folder:
        dump = Path(folder, "states.dump")
        tlc = run.execute(dump if compares_states or is_small else None)
        if is_interrupt(tlc.stopped):
            found = f"TLC had found {tlc.distinct_states or 0:,} states"
            line = f"{tlc.verdict}: interrupted; {found}, and precede has not explored any"
            return CrossCheck(run.specification, [line], tlc)
        # precede checks the same: the problem's properties, and its counterpart of each temporal formula.
        properties = tuple(dict.fromkeys([*problem.properties, *(PROPERTY_OF[name] for name in run.temporal)]))
        limits = Limits(seconds=run.time_limit)
        ours = model_check(replace(problem, properties=properties, search=STATE_SEARCH, limits=limits), run.on_progress)
        ours = replace(ours, notes=(*ours.notes, *problem.notes))
        compare = _compare_state_sets if compares_states else _compare_small_state_sets
        sets, left_out = compare(run, ours, tlc, dump)
    # A generated module says in a comment if it may merge states that Python tells apart. Then the counts may differ.
    texts = (run.specification.modules or {}).values()
    is_coarser = any(COARSER_MARKER in text or ORDERED_MARKER in text for text in texts)
    is_coarser |= problem.calls.identity is not None  # TLA+ cannot tell which equal values are one object
    # `align_vacuity` turns TLC's "holds" into "incomplete" if precede saw that the runs had nothing to check.
    tlc = replace(align_vacuity(ours, tlc), is_coarser=is_coarser)
    rows, difference = compare_results(ours, tlc), None
    disagree = bool(sets and sets.differ) or any(row.equal is False for row in rows)
    if sets and disagree:
        # The disagreement is established, and only its explanation is lost.
        with suppress(KeyboardInterrupt, *(() if compares_states else SEARCH_ERRORS)):
            sets, difference = _locate_difference(run, sets)
    # Whole states and the runs to them add nothing to the first difference.
    shown = sets
    if sets and difference:
        shown = replace(sets, examples_ours=(), examples_tlc=(), run_ours=None, run_tlc=None)
    lines: list[Text | str] = [*format_comparison(ours, tlc, shown), *fit_lines(warning_lines(ours.warnings))]
    if is_coarser and ours.complete and tlc.complete and (ours.distinct_states or 0) > (tlc.distinct_states or 0):
        lines.append("\nprecede counts more states: the order of a dict, and shared objects, do not exist in TLA+")
    lines += [f"\nthe sets of states were not compared: {left_out}"] if left_out else []
    if disagree and not difference and sets and sets.bounds != problem.bounds:
        lines.append("no differing step was found; --states searches the whole bound for one")
    return CrossCheck(
        run.specification, lines, tlc, precede=ours, comparison=rows, state_sets=sets, states_left_out=left_out,
        reports_replay=reports_replay, first_difference=difference,
    )  # fmt: skip


def simulate_with_tlc(run: TlcRun) -> CrossCheck:
    """Let TLC take random walks, and replay its counterexample, if there is one, in the Python model."""
    result = CrossCheck(run.specification, [], tlc := run.execute(), reports_replay=True)
    result.text += format_simulation(tlc, result.replay.outcome)
    return result


def _compare_small_state_sets(
    run: TlcRun, ours: Result, tlc: TlcResult, dump: Path
) -> tuple[StateSetComparison | None, str | None]:
    """Like `_compare_state_sets`, for a bound in which that is quick. `dump` is written if `run` has such a bound."""
    if not (tlc.complete or tlc.verdict == Verdict.VIOLATED):
        return None, f"TLC did not explore all: {tlc.stopped}"
    if is_interrupt(ours.stopped):
        return None, INTERRUPTED
    sends = SENDS_AFTER_VIOLATION if ours.verdict == tlc.verdict == Verdict.VIOLATED else COMPARED_SENDS
    try:
        small = run.shrink(sends, COMPARED_STATES)
        if small is None:
            return None, f"no bound has a send and at most {COMPARED_STATES:,} states"
        return _compare_state_sets(
            small, ours, tlc if small is run and dump.exists() else small.explore_all(dump), dump
        )
    except SEARCH_ERRORS as error:
        return None, str(error)
    except KeyboardInterrupt:
        return None, INTERRUPTED


def _compare_state_sets(
    run: TlcRun, ours: Result, tlc: TlcResult, dump: Path
) -> tuple[StateSetComparison | None, str | None]:
    """Return how all states of the bound compare, whatever the verdicts; or else why they were not compared.

    `dump` has the states that TLC wrote. Raises EnvironmentProblem if TLC wrote fewer states than it counted.
    """
    if ours.stopped is not None and ours.verdict == Verdict.INCOMPLETE:
        return None, f"precede did not explore all: {ours.stopped}"
    calls, bounds = run.problem.calls, run.problem.bounds
    try:
        if tlc.verdict == Verdict.VIOLATED:  # TLC stopped there, so its dump is partial
            tlc = run.explore_all(dump)
        if not tlc.complete:
            return None, f"TLC did not explore all: {tlc.stopped}"
        # With symmetry TLC keeps one state of each orbit, which is the set of all its renamings.
        compare_sets = compare_orbits if tlc.symmetry else compare_states
        sets = compare_sets(tlc.model, iter_full_states(calls, bounds), dump, bounds.channel)
        written = sets.kept if tlc.symmetry else sets.common + sets.only_tlc
        if written != tlc.distinct_states:
            raise EnvironmentProblem(f"TLC found {tlc.distinct_states:,} states and wrote {written:,} of them")
        return replace(sets, bounds=bounds), None
    except KeyboardInterrupt:
        return None, INTERRUPTED


def _locate_difference(run: TlcRun, sets: StateSetComparison) -> tuple[StateSetComparison, FirstDifference | None]:
    """Return `sets` with a shortest run to a state that only one side has, and the first step that differs."""
    if sets.bounds is not None and sets.bounds != run.problem.bounds:
        # If the states of the small bound are equal, the difference probably needs more sends.
        larger = None if sets.differ else run.shrink(run.problem.bounds.sends, MAX_GRAPH_STATES)
        run = larger or run.with_sends(sets.bounds.sends)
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
