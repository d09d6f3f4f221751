"""Runs TLC and precede on the same problem, and compares verdicts, counts and, on request, the sets of states."""

from __future__ import annotations

import tempfile
from dataclasses import dataclass, replace
from pathlib import Path

from rich.text import Text

from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.result import Result
from precede.checker.core.trace.text import format_run
from precede.checker.search.dispatch import model_check
from precede.checker.search.explicit import Limits, iter_full_states
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.stop_reason import INTERRUPTED, is_interrupt
from precede.checker.tlc import (
    Simulation,
    StateSetComparison,
    TlcResult,
    align_vacuity,
    compare_orbits,
    compare_results,
    compare_states,
    run_tlc,
)
from precede.checker.tlc.configuration import PROPERTY_OF
from precede.checker.tlc.process import OnProgress
from precede.checker.tlc.report import format_comparison, format_simulation
from precede.checker.tlc.transitions import describe_precede_path, describe_tlc_path
from .result import CrossCheck, explain_violation
from .specification import Specification


@dataclass(frozen=True)
class TlcRun:
    """A problem, its specification and TLC's settings, as in `run_tlc`. Use it while the specification is `active`."""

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

    def execute(self, dump: Path | None = None, graph: Path | None = None, judge: bool = True) -> TlcResult:
        """Run TLC, and return its result."""
        loaded = self.problem.calls.loaded
        return run_tlc(
            loaded.name, loaded.readings, self.problem.bounds, self.problem.properties, settings=loaded.settings,
            workers=self.workers, time_limit=self.time_limit, memory=self.memory_limit, on_progress=self.on_progress,
            temporal=self.temporal, symmetry=self.symmetry, coverage=self.coverage, simulate=self.simulation,
            dump=dump, graph=graph, judge=judge,
        )  # fmt: skip

    def explore_all(self, dump: Path | None = None, graph: Path | None = None) -> TlcResult:
        """Run TLC without invariants, so that it does not stop at a violation."""
        return replace(self, workers=1, temporal=(), symmetry=False, coverage=False).execute(dump, graph, judge=False)


def cross_check_with_tlc(run: TlcRun, compares_states: bool, reports_replay: bool) -> CrossCheck:
    """Let TLC explore the problem, then explore it with precede, and compare. After Ctrl-C precede does not begin."""
    problem = run.problem
    with tempfile.TemporaryDirectory(prefix="precede-") as folder:
        dump = Path(folder, "states.dump")
        tlc = run.execute(dump if compares_states else None)
        if is_interrupt(tlc.stopped):
            found = f"TLC had found {tlc.distinct_states or 0:,} states"
            line = f"{tlc.verdict}: interrupted; {found}, and precede has not explored any"
            return CrossCheck(run.specification, [line], tlc)
        properties = tuple(dict.fromkeys([*problem.properties, *(PROPERTY_OF[name] for name in run.temporal)]))
        limits = Limits(seconds=run.time_limit)
        ours = model_check(replace(problem, properties=properties, search=STATE_SEARCH, limits=limits), run.on_progress)
        ours = replace(ours, notes=(*ours.notes, *problem.notes))
        sets, left_out = _compare_state_sets(run, ours, tlc, dump) if compares_states else (None, None)
    tlc = align_vacuity(ours, tlc)
    lines: list[Text | str] = [*format_comparison(ours, tlc, sets)]
    lines += [f"\nthe sets of states were not compared: {left_out}"] if left_out else []
    return CrossCheck(run.specification, lines, tlc, ours, compare_results(ours, tlc), sets, left_out, reports_replay)


def simulate_with_tlc(run: TlcRun) -> CrossCheck:
    """Let TLC take random walks, and replay its counterexample, if there is one, in the Python model."""
    result = CrossCheck(run.specification, [], tlc := run.execute(), reports_replay=True)
    trace, outcome = result.replay
    result.text += format_simulation(tlc, outcome)
    if trace is not None:
        heading = f"\nthe counterexample, to {tlc.violated_property}: {explain_violation(tlc)}\n"
        result.text += [heading, format_run(trace, differences=True)]
    return result


def _compare_state_sets(
    run: TlcRun, ours: Result, tlc: TlcResult, dump: Path
) -> tuple[StateSetComparison | None, str | None]:
    """Return how all states of the bound compare, whatever the verdicts; or else why they were not compared.

    If the sets differ, add a shortest run to a state that only one side has. `dump` has the states that TLC wrote.
    Raises EnvironmentProblem if TLC wrote fewer states than it counted.
    """
    if ours.stopped is not None and ours.verdict == "incomplete":
        return None, f"precede did not explore all: {ours.stopped}"
    calls, bounds = run.problem.calls, run.problem.bounds
    try:
        if tlc.verdict == "violated":  # TLC stopped there, so its dump is partial
            tlc = run.explore_all(dump)
        if not tlc.complete:
            return None, f"TLC did not explore all: {tlc.stopped}"
        compare_sets = compare_orbits if tlc.symmetry else compare_states
        sets = compare_sets(tlc.model, iter_full_states(calls, bounds), dump, bounds.channel)
        written = sets.kept if tlc.symmetry else sets.common + sets.only_tlc
        if written != tlc.distinct_states:
            raise EnvironmentProblem(f"TLC found {tlc.distinct_states:,} states and wrote {written:,} of them")
        if not sets.equal and sets.strays_ours:
            sets = replace(sets, run_ours=describe_precede_path(calls, bounds, sets.strays_ours))
        if (
            not sets.equal
            and sets.strays_tlc
            and run.explore_all(graph=(graph := dump.with_name("graph.dot"))).complete
        ):
            sets = replace(sets, run_tlc=describe_tlc_path(calls, bounds, sets.strays_tlc, graph))
        return sets, None
    except KeyboardInterrupt:
        return None, INTERRUPTED
