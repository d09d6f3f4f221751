"""Tests of trace replay: it finds the first step at which the model differs from the trace, checks the recorded
violation again, and never runs code that only the trace file names.

A replay reports the violation as "there" (it occurs again), "gone" or "not judged" (not checked). In the schedule
`TRIANGLE`, P1 sends to P3 and then to P2, which delivers that message and sends to P3. `NO_ORDER` is the source of a
model that delivers every message on arrival.
"""

from dataclasses import replace
from pathlib import Path

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import Counterexample, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.violations import is_violated_in_state
from precede.checker.core.trace import Violation, read_trace, record_trace, write_trace
from precede.checker.core.trace.replay import replay
from precede.checker.support.errors import ModelError, PrecedeError, UsageError
from tests.common.fixtures.schedules import (
    NO_ORDER,
    TRIANGLE,
    calls_of,
    random_trace,
    start_scenario,
    triangle_trace,
    write_user_model,
)

BOUNDS = Bounds(3, 3)


@pytest.mark.parametrize("model", ["rst", "ks", "jang"])
@pytest.mark.parametrize("channel", ["unordered", "fifo", "fifo-delivery"])
def test_a_trace_from_its_file_replays_the_same(tmp_path, model, channel):
    write_trace(random_trace(model, Bounds(4, 6, channel=channel), 25), tmp_path / "t.json")
    result = replay(read_trace(tmp_path / "t.json"))
    assert (result.same, result.violation, result.exit_code) == (True, "none recorded", 0)


def test_a_scripted_run_replays_the_same():
    scenario, bounds, run = start_scenario("jang-type-5", "jang")
    schedule = []
    while events := run.enabled():
        run.apply(events[-1])
        schedule.append(events[-1])
    assert replay(record_trace(run.calls, bounds, tuple(schedule), scenario=scenario)).exit_code == 0


REFUTATIONS = sorted((Path(__file__).parents[3] / "proofs" / "refutations").glob("*.json"))


@pytest.mark.parametrize("file", REFUTATIONS, ids=lambda file: file.stem)
def test_every_committed_refutation_replays_with_its_violation(file):
    assert replay(read_trace(file)).violation == "there"


def test_a_trace_without_steps_says_that_only_the_start_was_compared():
    result = replay(record_trace(calls_of("rst", BOUNDS), BOUNDS, ()))
    assert result.explanation == "the same initial states; the trace has no steps, so nothing else was compared"


def test_code_named_in_a_trace_is_not_run_unless_the_user_names_it(tmp_path):
    marker = tmp_path / "ran"
    trace = triangle_trace(tmp_path)
    write_user_model(tmp_path, f"open({str(marker)!r}, 'w').close()\n{NO_ORDER}")
    with pytest.raises(UsageError, match="give --model"):
        replay(trace)
    assert not marker.exists()
    result = replay(trace, trace.model)
    assert marker.exists() and result.same and result.violation == "there" and result.exit_code == 0


@pytest.mark.parametrize("name", ["a.py:B", "/etc/passwd", "..", "x:Y", "a/b", "", "\x1b[2J:X", "os.py"])
def test_no_path_in_a_trace_is_ever_loaded(tmp_path, name):
    with pytest.raises(UsageError, match="code is not run because a file names it"):
        replay(replace(triangle_trace(tmp_path), model=name))


def test_an_unknown_built_in_name_or_reading_is_refused():
    trace = random_trace("rst", BOUNDS, 4)
    with pytest.raises(PrecedeError):
        replay(replace(trace, model="rts"))
    with pytest.raises(PrecedeError):
        replay(replace(trace, readings={"RST-1": "z"}))


def test_another_model_is_told_apart_by_its_first_different_state(tmp_path):
    trace = triangle_trace(tmp_path)
    changed = NO_ORDER.replace("state.seen | {packet.message[:2]}", "state.seen | {packet.message[1:2]}")
    result = replay(trace, write_user_model(tmp_path, changed))
    assert (result.same, result.step, result.exit_code) == (False, 3, 12)
    assert "seen: - (1,2)  + (2)" in result.difference
    assert result.violation == "there"


def test_a_model_that_now_waits_stops_the_replay_where_it_waits(tmp_path):
    trace = triangle_trace(tmp_path)
    waits = NO_ORDER.replace(
        "        return Step(Seen(",
        "        if packet.sender == 2:\n            return None\n        return Step(Seen(",
    )
    result = replay(trace, write_user_model(tmp_path, waits))
    assert (result.step, result.violation, result.exit_code) == (4, "not judged", 12)
    assert "the waiting packets are 2.1 at 3, in the trace none" in result.difference


def test_a_wrong_packet_size_delivery_or_initial_state_in_the_trace_is_found():
    trace = random_trace("rst", BOUNDS, 6)
    send = next(i for i, step in enumerate(trace.steps) if step.is_send)
    receive = next(i for i, step in enumerate(trace.steps) if not step.is_send)

    def with_step(i, **changes):
        return replace(trace, steps=(*trace.steps[:i], replace(trace.steps[i], **changes), *trace.steps[i + 1 :]))

    packets = trace.steps[send].packets
    for corrupted_trace, step, reason in [
        (with_step(send, packets=(replace(packets[0], bytes=1), *packets[1:])), send + 1, "has 9 units and 36 bytes"),
        (with_step(send, packets=(replace(packets[0], control=[]), *packets[1:])), send + 1, "carries"),
        (with_step(send, packets=packets[1:]), send + 1, "the packets go to"),
        (with_step(receive, delivered=()), receive + 1, "it delivers"),
        (replace(trace, initial=([], *trace.initial[1:])), 0, "the initial state of process 1"),
    ]:
        result = replay(corrupted_trace)
        assert (result.same, result.step, result.exit_code) == (False, step, 12)
        assert reason in result.difference and "\n" not in result.explanation


def test_a_recorded_violation_that_does_not_occur_is_reported():
    trace = random_trace("rst", BOUNDS, 12)
    for property in ("CausalOrder", "Delivery", "NoNeedlessDelay"):
        result = replay(replace(trace, violation=Violation(property, "")))
        assert (result.same, result.violation, result.exit_code) == (True, "gone", 12), property
    result = replay(replace(trace, violation=Violation("my own", "")))
    assert (result.violation, result.exit_code) == ("not judged", 0)


def run_schedule(model: str, schedule, readings=(), bounds=BOUNDS) -> Run:
    run = Run(calls_of(model, bounds, readings), bounds)
    for event in schedule:
        run.apply(event)
    return run


REFUSES_SECOND_MESSAGE = NO_ORDER.replace(
    "        return Step(Seen(",
    "        if packet.message.number == 2:\n            return None\n        return Step(Seen(",
)


def test_state_properties_are_evaluated_at_the_end_of_a_run(tmp_path):
    stuck = run_schedule(
        write_user_model(tmp_path, REFUSES_SECOND_MESSAGE),
        (SendEvent(1, frozenset({2})), SendEvent(1, frozenset({3})), ReceiveEvent(2, (1, 1))),
    )
    assert is_violated_in_state(stuck, "Delivery") and is_violated_in_state(stuck, "NoNeedlessDelay")
    waiting = run_schedule("rst", TRIANGLE)
    assert waiting.waiting() and not is_violated_in_state(waiting, "Delivery")
    assert not is_violated_in_state(waiting, "NoNeedlessDelay"), "2.1 waits for 1.1, as it must"
    assert is_violated_in_state(waiting, "CausalOrder") is None


@pytest.mark.parametrize("model", ["ks", "jang"])
def test_minimality_is_checked_on_states_and_packets(model):
    run = run_schedule(model, TRIANGLE)
    assert is_violated_in_state(run, "Minimality") is False
    in_transit = {transit.copy: transit for transit in run.in_transit.values()}
    late, early = in_transit[((2, 1), 3)], in_transit[((1, 1), 3)]
    run.in_transit[late.number] = late._replace(packet=late.packet._replace(control=early.packet.control))
    assert is_violated_in_state(run, "Minimality"), "the copy of 2.1 no longer says that 3 must get 1.1 first"
    run.in_transit[late.number] = late
    run.locals[2] = run.locals[2]._replace(state=run.calls.start(2))
    assert is_violated_in_state(run, "Minimality"), "process 2 no longer knows that 1.1 is outstanding"


def test_a_false_minimality_violation_is_not_confirmed(tmp_path):
    witness = Counterexample(TRIANGLE, "x")
    trace = record_trace(calls_of("ks", BOUNDS), BOUNDS, TRIANGLE, property="Minimality", witness=witness)
    assert replay(trace).violation == "gone"


def test_an_exception_during_replay_is_a_model_error(tmp_path):
    trace = triangle_trace(tmp_path)
    broken = NO_ORDER.replace("        return Step(Seen(", "        return 1 / 0\n        return Step(Seen(")
    with pytest.raises(ModelError, match="ZeroDivisionError"):
        replay(trace, write_user_model(tmp_path, broken))


def test_a_replay_that_differs_says_whether_the_model_was_changed(tmp_path):
    trace = triangle_trace(tmp_path)
    same = replay(trace, write_user_model(tmp_path, NO_ORDER))
    assert same.same and "changed" not in same.explanation
    other = replay(replace(trace, initial=("0",) * 3), write_user_model(tmp_path, REFUSES_SECOND_MESSAGE))
    assert not other.same and other.explanation.count("the model was changed since the run was recorded") == 1
