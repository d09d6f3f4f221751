"""Tests of comparing precede with TLC: results, the mapping of states to TLA+ values, and TLC's state dumps.

A dump is the file in which TLC lists its reachable states; "our" states are precede's. A schedule is a sequence of
events. A check is vacuous if its runs exercise no property. `rst`, `ks` and `jang` are built-in algorithms.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Counterexample, PropertyResult, ReceiveEvent, Result, Schedule, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.search.explicit.decoding import FullState
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.tlc.common.values import format_value, record
from precede.checker.tlc.cross_check.comparison import (
    ComparisonRow,
    align_vacuity,
    compare_results,
    compare_states,
    read_dump,
)
from precede.checker.tlc.cross_check.mapping import map_state
from precede.checker.tlc.cross_check.replay import get_full_state, trace_to_schedule
from precede.checker.tlc.cross_check.result import TlcResult

BOUNDS = Bounds(processes=2, sends=2)
SEND: Schedule = (SendEvent(1, frozenset({2})),)
SEND_AND_RECEIVE: Schedule = (*SEND, ReceiveEvent(2, (1, 1)))


def precede_result(steps: int | None = None, **changes) -> Result:
    """Return a made-up result of precede. With `steps`, it has a violation of CausalOrder of that length."""
    witness = None if steps is None else Counterexample(SEND * steps, "")
    properties = (
        PropertyResult("CausalOrder", "violated" if witness else "holds", witness),
        PropertyResult("Delivery", "holds"),
    )
    values = dict(
        engine="states", search="bfs", model="rst", readings={}, bounds=BOUNDS, complete=True, stopped=None,
        properties=properties, distinct_states=7, transitions=8, depth=2, local_states=None, packets=None,
        seconds=0.0, peak_memory_bytes=0,
    )  # fmt: skip
    return Result(**(values | changes))


def tlc_result(steps: int | None = None, **changes) -> TlcResult:
    """Return the matching made-up result of TLC. `changes` overrides its fields."""
    values = dict(
        model="rst", readings={}, bounds=BOUNDS, invariants=("TypeOK", "CausalOrder"), workers=1, version="2.15",
        verdict="holds" if steps is None else "violated", stopped=None,
        violated=None if steps is None else "CausalOrder", distinct_states=7, transitions=8, depth=2, queue=0,
        seconds=0.0, trace=() if steps is None else ({},) * (steps + 1),
    )  # fmt: skip
    return TlcResult(**(values | changes))


def state_after(schedule: Schedule, model: str = "ks", bounds: Bounds = BOUNDS) -> FullState:
    run = Run(ModelCalls(load_model(model), bounds), bounds)
    for event in schedule:
        run.apply(event)
    return get_full_state(run)


def format_as_tlc(state: FullState, model: str = "ks") -> str:
    return "".join(f"/\\ {name} = {format_value(value)}\n" for name, value in map_state(model, state).items())


def test_two_results_that_hold_are_compared_in_every_count():
    assert compare_results(precede_result(), tlc_result(transitions=9)) == (
        ComparisonRow("verdict", "holds", "holds", True),
        ComparisonRow("distinct states", 7, 7, True),
        ComparisonRow("transitions", 8, 9, False),
        ComparisonRow("depth", 2, 2, True),
    )


def test_of_two_violations_the_lengths_are_compared_and_not_the_counts():
    rows = {
        row.what: row.equal
        for row in compare_results(precede_result(4, complete=False), tlc_result(5, distinct_states=3))
    }
    assert rows == {
        "verdict": True,
        "violated first": True,
        "trace length": False,
        "distinct states": None,
        "transitions": None,
        "depth": None,
    }


def test_a_vacuous_check_makes_the_tlc_verdict_incomplete_too():
    nothing = PropertyResult(
        "CausalOrder", "incomplete", note="nothing was checked: no message was ever sent", empty=True
    )
    aligned = align_vacuity(precede_result(properties=(nothing,)), tlc_result())
    assert (aligned.verdict, aligned.exit_code, aligned.stopped) == ("incomplete", 3, nothing.note)
    assert aligned.as_json()["complete"] and align_vacuity(precede_result(), tlc_result()) == tlc_result()
    rows = {row.what: row.equal for row in compare_results(precede_result(properties=(nothing,)), aligned)}
    assert rows == {"verdict": None, "distinct states": True, "transitions": True, "depth": True}


def test_a_violation_whose_run_was_cut_short_has_no_length_to_compare():
    rows = {row.what: row.equal for row in compare_results(precede_result(4), tlc_result(4, trace=()))}
    assert rows["verdict"] and rows["trace length"] is None


def test_trace_lengths_are_not_compared_with_several_workers():
    rows = {row.what: row.equal for row in compare_results(precede_result(4), tlc_result(5, workers=2))}
    assert rows["verdict"] and rows["trace length"] is None


def test_a_violation_against_none_is_a_different_verdict():
    assert compare_results(precede_result(4), tlc_result())[0] == ComparisonRow("verdict", "violated", "holds", False)


def test_an_incomplete_run_is_compared_with_nothing():
    rows = compare_results(precede_result(), tlc_result(verdict="incomplete", stopped="interrupted"))
    assert {row.equal for row in rows} == {None}


def test_a_state_has_the_variables_of_the_specification():
    """The state of KS after P1's first send. A LOG entry has a sender s, a message number t and the remaining
    destinations D. SR has the last delivered number of each sender."""
    message = record(sender=1, number=1, dests=frozenset({2}))
    nothing = record(sent=frozenset(), delivered=frozenset())
    own = record(sent=frozenset({record(msg=message, past=nothing)}), delivered=frozenset())
    initial = frozenset({record(s=1, t=0, D=frozenset()), record(s=2, t=0, D=frozenset())})
    after_send = frozenset({record(s=1, t=1, D=frozenset({2})), record(s=2, t=0, D=frozenset())})
    assert map_state("ks", state_after(SEND)) == {
        "clock": (1, 0),
        "SR": ((0, 0), (0, 0)),
        "LOG": (after_send, initial),
        "past": (own, nothing),
        "network": frozenset({record(to=2, msg=message, control=initial, past=nothing)}),
    }


def test_a_delivery_is_in_the_past_of_its_process():
    past = map_state("rst", state_after(SEND_AND_RECEIVE, "rst"))["past"]
    assert past[1]["delivered"] == frozenset({((1, 1), 2)}) and past[0]["delivered"] == frozenset()


def test_jang_keeps_its_tuples_by_sender():
    """In CI, Jang's control information, each process has one set of (message number t, destinations D) for each
    sender."""
    tla_state = map_state("jang", state_after(SEND_AND_RECEIVE, "jang"))
    assert tla_state["CI"] == (
        (frozenset({record(t=1, D=frozenset({2}))}), frozenset()),
        (frozenset({record(t=1, D=frozenset())}), frozenset()),
    )


@pytest.mark.parametrize("model", ["rst", "ks", "jang"])
def test_a_trace_of_states_becomes_the_schedule_that_made_it(model):
    schedule = (*SEND_AND_RECEIVE, SendEvent(2, frozenset({1})))
    trace = [map_state(model, state_after(schedule[:n], model)) for n in range(len(schedule) + 1)]
    assert trace_to_schedule(ModelCalls(load_model(model), BOUNDS), BOUNDS, trace) == schedule


def test_a_self_delivery_at_the_send_is_one_event():
    bounds = Bounds(processes=2, sends=1, self_addressed="at-send")
    schedule = (SendEvent(1, frozenset({1})),)
    trace = [map_state("ks", state_after(schedule[:n], "ks", bounds)) for n in range(2)]
    assert trace_to_schedule(ModelCalls(load_model("ks"), bounds), bounds, trace) == schedule


def test_a_dump_is_compared_with_our_states(tmp_path):
    states = [state_after(SEND_AND_RECEIVE[:n]) for n in range(3)]
    dump = tmp_path / "states.dump"
    dump.write_text("".join(f"State {n}:\n{format_as_tlc(state)}\n" for n, state in enumerate(states[:2], 1)))
    assert compare_states("ks", states[:2], dump).equal
    sets = compare_states("ks", states[1:], dump)
    assert (sets.common, sets.only_ours, sets.only_tlc) == (1, 1, 1)
    assert sets.examples_ours == (map_state("ks", states[2]),) and sets.examples_tlc == (map_state("ks", states[0]),)


@pytest.mark.parametrize("content", [b"State 1:\n/\\ x = ?\n", b"no dump at all", b"State 1:\n\xff\xfe"])
def test_a_file_that_is_no_dump_is_named(tmp_path, content):
    (tmp_path / "states.dump").write_bytes(content)
    with pytest.raises(EnvironmentProblem, match=r"states\.dump is no dump of TLC"):
        list(read_dump(tmp_path / "states.dump"))


def test_a_missing_dump_is_named(tmp_path):
    with pytest.raises(EnvironmentProblem, match="cannot be read"):
        list(read_dump(tmp_path / "none.dump"))
