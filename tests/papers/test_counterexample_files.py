"""Tests of the stored counterexamples of refuted registry rows. Each replays with its violation, and exploring its
scenario finds the violation again.

A row of the registry (checker/papers/registry) is a claim of a paper, or a reading: one interpretation of an ambiguous
step, such as KS-2a. Its evidence is a list of commands with their expected results. A scenario is a script of the sends
and arrivals of a run.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.properties import select_properties
from precede.checker.core.scenario import parse_scenario, scripted_bounds
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.replay import load_trace_model, replay
from precede.checker.papers.counterexample_files import FOLDER, counterexample_trace, find_stored_trace
from precede.checker.papers.loader import load_registry
from precede.checker.papers.row_markdown import main_evidence
from precede.checker.papers.rules import NEGATIVE_OUTCOMES
from precede.checker.prover.refutations import replays_violation
from precede.checker.search.directed.scenario_export import format_scenario
from precede.checker.search.dispatch import model_check
from tests.common.support.registry_sessions import session_of
from tests.common.support.slow_cases import sweep_except

REFUTED = {row.id: row for row in load_registry() if row.verdict == "refuted"}
IDS = sorted(file.stem for file in FOLDER.glob("*.json"))
TRACES = {id: read_trace(find_stored_trace(id)) for id in IDS}
REPLAYABLE = [id for id, trace in TRACES.items() if trace.violation is not None and ":" not in trace.model]
"""The ids of traces with a violation and a built-in model. Traces of comparisons and sizes violate nothing, and precede
does not run code that only a trace names."""
QUICK = [id for id in REPLAYABLE[:6] if id not in ("BJ-1b", "BJ-1c")]
"""The ids whose scenarios the default test run explores."""


@pytest.mark.slow
def test_every_counterexample_replays_with_its_violation():
    assert [id for id in REPLAYABLE if not replay(TRACES[id]).same] == []
    assert [id for id in REPLAYABLE if not replays_violation(TRACES[id])] == []


def test_every_run_has_the_steps_that_the_registry_expects():
    expected = {
        id: {
            e.steps
            for evidence in REFUTED[id].deciding
            for e in evidence.expect.values()
            if e.verdict in NEGATIVE_OUTCOMES
        }
        for id in IDS
    }
    assert [id for id in IDS if len(TRACES[id].steps) not in expected[id]] == []


def scenario_verdict(id):
    trace = TRACES[id]
    script = parse_scenario(format_scenario(trace), id)
    bounds = scripted_bounds(script, trace.bounds)
    calls = ModelCalls(load_trace_model(trace), bounds)
    properties = select_properties([trace.violation.property], calls.model, trace.model)
    return model_check(Problem(calls, bounds, properties, scenario=script)).verdict


@pytest.mark.sample(30)
@pytest.mark.parametrize("id", sweep_except(REPLAYABLE, QUICK))
def test_exploring_the_scenario_finds_the_violation_again(id):
    assert scenario_verdict(id) == "violated"


def test_every_row_refuted_by_a_run_has_a_stored_counterexample():
    """To write missing files, run `precede claims --witnesses checker/papers/counterexamples`, and the same with
    `precede claims --readings`."""
    runs = {id: run for id, row in REFUTED.items() if (run := main_evidence(row)) is not None}
    by_a_run = [id for id, run in runs.items() if any(e.verdict == "violated" for e in run.expect.values())]
    missing_ids = [id for id in by_a_run if not find_stored_trace(id)]
    assert [id for id in missing_ids if runs[id].engine not in ("tlc", "study", "minimal")] == []


def test_the_command_writes_the_stored_counterexample():
    (found,) = session_of([REFUTED["KS-2a"]], quick=True).decide()
    written, stored = counterexample_trace(found), read_trace(find_stored_trace("KS-2a"))
    assert (written.steps, written.violation, written.bounds) == (stored.steps, stored.violation, stored.bounds)


def test_a_scenario_determines_its_own_bounds():
    assert scripted_bounds(parse_scenario(format_scenario(TRACES["KS-2a"]), "KS-2a"), Bounds()).sends == 3
