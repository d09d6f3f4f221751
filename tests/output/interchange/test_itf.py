"""Tests of export to and import from ITF, the Informal Trace Format of Apalache and Quint.

The package `itf_py` must read every export, a round trip must give the same trace, and imports are validated.
`refutation_trace(id)` loads a stored counterexample from proofs/refutations. `SAMPLE_RUNS` has a model and bounds for
each kind of run, such as one with multicasts or with control messages.
"""

import json
from copy import deepcopy
from dataclasses import replace
from pathlib import Path

import itf_py
import pytest
from hypothesis import HealthCheck, given, seed, settings
from hypothesis import strategies as st

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.trace import read_trace, record_trace
from precede.checker.output.interchange import trace_import
from precede.checker.output.interchange.from_itf import (
    is_precede_itf,
    parse_spec_states,
    read_itf,
    trace_from_precede_itf,
)
from precede.checker.output.interchange.itf import CUMULATIVE, MAX_STEPS_CUMULATIVE, VARIABLES, to_itf
from precede.checker.output.interchange.trace_import import trace_from_states
from precede.checker.support.errors import EnvironmentProblem, PrecedeError, UsageError
from tests.common.fixtures.exported_runs import REFUTATIONS, SAMPLE_RUNS, refutation_trace, sample_trace, tla_states
from tests.common.fixtures.exported_runs import to_itf as in_itf
from tests.common.fixtures.schedules import calls_of, random_schedule, triangle_trace, write_user_model
from tests.common.support.sampling import SEED, scale_budget


def round_trip(trace, folder, model=None):
    file = folder / "x.itf.json"
    file.write_text(to_itf(trace))
    found = read_itf(file)
    assert is_precede_itf(found)
    return trace_from_precede_itf(found, model)


@pytest.mark.parametrize("kind", SAMPLE_RUNS)
def test_the_package_itf_py_reads_every_kind_of_run(kind):
    trace = sample_trace(kind)
    found = itf_py.trace_from_json(json.loads(to_itf(trace)))
    assert found.vars == [*VARIABLES, *CUMULATIVE] and len(found.states) == len(trace.steps) + 1
    assert [state.values["action"] for state in found.states[1:]] == [step.label for step in trace.steps]
    delivered = {(f"{m[0]}.{m[1]}", at) for step in trace.steps for m, at in step.delivered}
    assert found.states[-1].values["delivered"] == delivered


@pytest.mark.parametrize("kind", SAMPLE_RUNS)
def test_a_round_trip_gives_the_same_trace(kind, tmp_path):
    trace = sample_trace(kind)
    assert round_trip(trace, tmp_path) == trace


def test_every_committed_trace_round_trips(tmp_path):
    """A round trip preserves everything except the name of the writing tool and the model's digest."""
    for file in REFUTATIONS:
        trace = read_trace(file)
        assert replace(round_trip(trace, tmp_path), tool=trace.tool, digest=trace.digest) == trace, file.stem


@pytest.mark.slow
def test_the_file_size_is_linear_in_the_number_of_steps(tmp_path):
    """Only the files of short runs have the cumulative variables, which grow with every step. Import does not need
    them."""

    def build_trace(sends):
        bounds = Bounds(3, sends, dests="unicast")
        events = [event for n in range(sends) for event in (SendEvent(1, frozenset({2})), ReceiveEvent(2, (1, n + 1)))]
        return record_trace(calls_of("null", bounds), bounds, tuple(events))

    short, long = build_trace(MAX_STEPS_CUMULATIVE // 2 + 5), build_trace(MAX_STEPS_CUMULATIVE + 10)
    assert len(to_itf(long)) < 2.1 * len(to_itf(short))
    assert set(json.loads(to_itf(short))["states"][-1]).isdisjoint(CUMULATIVE)
    assert round_trip(short, tmp_path) == short


def test_an_itf_file_of_precede_0_1_is_read_back():
    """Files of version 0.1 have the cumulative variables `transit` and `delivered`, but no record of what each step
    transmits and delivers."""
    found = read_itf(Path(__file__).parent / "precede-0.1.itf.json")
    assert "delivers" not in found["vars"]
    trace = refutation_trace("C-B-1-RST-1b")
    assert replace(trace_from_precede_itf(found), tool=trace.tool, digest=trace.digest) == trace


def test_a_model_of_the_users_own_is_read_back_only_when_the_user_names_it(tmp_path):
    trace = triangle_trace(tmp_path)
    with pytest.raises(UsageError, match="code is not run"):
        round_trip(trace, tmp_path)
    assert round_trip(trace, tmp_path, write_user_model(tmp_path)).steps == trace.steps


def test_states_that_the_model_does_not_reach_are_refused(tmp_path):
    found = json.loads(to_itf(refutation_trace("C-B-1-RST-1b")))
    found["states"][2]["states"]["#map"][0][1]["SENT"]["#tup"][0]["#tup"][0] = 7
    with pytest.raises(EnvironmentProblem, match="state 2 of the ITF trace is not that"):
        trace_from_precede_itf(found)


@pytest.mark.slow
@seed(SEED)
@settings(max_examples=scale_budget(60), deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(data=st.data())
def test_a_corrupted_file_gives_at_most_a_one_line_error(data, tmp_path):
    found = json.loads(to_itf(refutation_trace("KS-6c")))
    place, key = found, None
    for _ in range(data.draw(st.integers(1, 6))):
        keys = sorted(place) if isinstance(place, dict) else range(len(place))
        if not keys:
            break
        key, before = data.draw(st.sampled_from(list(keys))), place
        if not isinstance(before[key], dict | list):
            break
        place = before[key]
    junk = data.draw(st.sampled_from([None, -1, 10**30, "x", [], {}, {"#set": 3}, [[]], 1.5, True]))
    parent = found
    if key is not None and isinstance(before, dict | list):
        before[key] = deepcopy(junk)
    (tmp_path / "bad.json").write_text(json.dumps(parent))
    try:
        read = read_itf(tmp_path / "bad.json")
        if is_precede_itf(read):
            trace_from_precede_itf(read)
        parse_spec_states(read)
    except PrecedeError as error:
        assert "\n" not in str(error)


@pytest.mark.parametrize(("model", "bounds"), [("ks", Bounds(3, 3)), ("sa", Bounds(3, 3)), ("gk", Bounds(3, 3))])
def test_states_of_a_specification_from_another_tool_are_a_run(model, bounds):
    calls = calls_of(model, bounds)
    schedule = random_schedule(Run(calls, bounds), 9, 4)
    states = [{name: in_itf(v) for name, v in image.items()} for image in tla_states(calls, bounds, schedule)]
    found, loop = parse_spec_states({"vars": list(states[0]), "states": states})
    trace = trace_from_states(calls, bounds, found, loop=loop, source="Apalache")
    assert tla_states(calls, bounds, trace.schedule) == tla_states(calls, bounds, schedule)


def test_the_import_command_replays_a_file_once(tmp_path, monkeypatch):
    replays = []
    monkeypatch.setattr(trace_import, "import_trace", lambda *_: replays.append(1) or read_trace(REFUTATIONS[0]))
    assert run(["trace", "import", str(REFUTATIONS[0]), "-o", str(tmp_path / "back.json")]) == 0
    assert len(replays) == 1


def test_the_export_and_import_commands_preserve_the_steps(tmp_path, capsys):
    original = tmp_path / "kept.json"
    original.write_text(REFUTATIONS[0].read_text())
    assert run(["trace", "export", str(original), "--to", "itf", "-o", str(tmp_path / "x.itf.json")]) == 0
    assert run(["trace", "import", str(tmp_path / "x.itf.json"), "-o", str(tmp_path / "back.json")]) == 0
    assert json.loads((tmp_path / "back.json").read_text())["steps"] == json.loads(original.read_text())["steps"]


@pytest.mark.parametrize(
    ("text", "code", "said"),
    [
        ("{}", 153, "no list of states"),
        ('{"states": [{}]}', 153, "no variable"),
        ("hello", 153, "nor TLC output"),
        ("[" * 100_000, 153, "not an ITF trace"),
    ],
)
def test_a_file_that_is_not_a_trace_is_refused_in_one_line(text, code, said, tmp_path, capsys):
    file = tmp_path / "x"
    file.write_text(text)
    assert run(["trace", "import", str(file), "-o", str(tmp_path / "out.json")]) == code
    error = capsys.readouterr().err
    assert said in error and error.count("\n") == 1 and not (tmp_path / "out.json").exists()


@pytest.mark.parametrize("kind", SAMPLE_RUNS)
def test_a_file_that_another_tool_has_written_again_is_read(kind):
    trace = sample_trace(kind)
    again = itf_py.trace_to_json(itf_py.trace_from_json(json.loads(to_itf(trace))))
    assert trace_from_precede_itf(json.loads(json.dumps(again))) == trace

    def reverse_set(value):  # the tool writes a set in the order of its hashes, which may happen to be ours
        return {"#set": value["#set"][::-1]} if "#set" in value else value

    assert trace_from_precede_itf(json.loads(json.dumps(again), object_hook=reverse_set)) == trace


def test_a_violation_that_the_run_does_not_have_is_refused():
    found = json.loads(to_itf(refutation_trace("C-B-1-RST-1b")))
    found["states"].pop()
    with pytest.raises(EnvironmentProblem, match="does not violate CausalOrder"):
        trace_from_precede_itf(found)
