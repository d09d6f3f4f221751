"""Tests that replay checks a trace's recorded violation again, for lassos (with their fairness), buffered messages,
faults and double deliveries.

A lasso is a run whose steps after step `loop` repeat for ever. A replay reports the violation as "there" (it occurs
again), "gone" or "not judged" (not checked). Message 1.1 is the first message of process P1, and `send(1, 2)` is a send
from P1 to P2.
"""

from dataclasses import replace

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Counterexample, FaultEvent, InternalEvent, JointEvent, ReceiveEvent
from precede.checker.core.trace import Trace, Violation, read_trace, record_trace, write_trace
from precede.checker.core.trace.replay import replay
from tests.common.fixtures import toy_models as toys
from tests.common.fixtures.toy_models import send, trace_of


def with_violation(trace: Trace, *violation: str, loop: int | None = None) -> Trace:
    """Return the trace with this violation recorded at its end."""
    return replace(trace, violation=Violation(*violation, loop=loop))


IDLE_MODELS = """
from precede.models import Joint, Model, Packet, Step


class Staying(Model):
    direct = False

    def start(self, me, processes):
        return me

    def send(self, state, message):
        return Step(state, tuple(Packet(state, d, message, None) for d in sorted(message.dests)))

    def receive(self, state, packet):
        return None

    def internal(self, state):
        return Step(state, name="stay")


class Both(Staying):
    def joint(self, states):
        yield Joint("meet", states)


class Meeting(Both):
    def internal(self, state):
        return None
"""


def make_lasso(model, loop=3, more=()):
    """Return a trace in which P1 sends a message to P2 and passes it the token, which then goes once round the ring.
    The message stays in transit, so the token is second in the channel from P1 to P2."""
    turn = [(InternalEvent(p), ReceiveEvent(p % 3 + 1, None, 0, p, int(p == 1))) for p in (1, 2, 3, 1)]
    schedule = (send(1, 2), *[event for pair in turn for event in pair], *more)
    witness = Counterexample(schedule, "1.1 is never delivered", 2, (1, 1), None, loop)
    return trace_of(model, *schedule, property="Delivery", witness=witness)


def test_a_lasso_round_trips_and_its_violation_is_confirmed(tmp_path):
    trace = make_lasso(toys.Deaf())
    write_trace(trace, tmp_path / "t.json")
    again = read_trace(tmp_path / "t.json")
    assert again == trace and again.loop == 3
    result = replay(again, again.model)
    assert (result.same, result.violation, result.exit_code) == (True, "there", 0)


@pytest.mark.parametrize(
    ("trace", "why"),
    [
        (make_lasso(toys.Deaf(), loop=2), "the run does not return to the state after step 2"),
        (make_lasso(toys.TokenRing()), "the packet can be received all the time, so the loop is not fair"),
        (with_violation(trace_of(toys.TokenRing()), "Delivery", "", loop=0), "nothing is undelivered"),
    ],
)
def test_an_invalid_lasso_is_not_confirmed(trace, why):
    assert replay(trace, trace.model).violation == "gone", why


def test_a_loop_that_neglects_a_step_that_is_enabled_all_the_time_is_not_fair(tmp_path):
    (tmp_path / "idle.py").write_text(IDLE_MODELS)
    for model, events, violation in [
        ("Staying", [InternalEvent(1)], "gone"),
        ("Staying", [InternalEvent(1), InternalEvent(2), InternalEvent(3)], "there"),
        ("Meeting", [JointEvent()], "there"),
        ("Both", [JointEvent()], "gone"),
        ("Both", [InternalEvent(1), InternalEvent(2), InternalEvent(3)], "gone"),
        ("Both", [JointEvent(), InternalEvent(1), InternalEvent(2), InternalEvent(3)], "there"),
    ]:
        name = f"{tmp_path / 'idle.py'}:{model}"
        bounds = Bounds()
        schedule = (send(1, 2), *events)
        witness = Counterexample(schedule, "", 2, (1, 1), None, 1)
        calls = ModelCalls(load_model(name), bounds)
        trace = record_trace(calls, bounds, schedule, property="Delivery", witness=witness)
        assert replay(trace, name).violation == violation, (model, events)


def test_a_lasso_of_another_property_is_not_checked():
    trace = make_lasso(toys.Deaf())
    other = replace(trace, violation=replace(trace.violation, property="Minimality"))
    assert replay(other, other.model).violation == "not judged"


def test_needless_buffering_is_rechecked():
    held = (send(1, 2), ReceiveEvent(2, (1, 1), 0, 1, 0))
    trace = with_violation(trace_of(toys.Buffer(), *held), "NoNeedlessDelay", "")
    assert replay(trace, trace.model).violation == "there"
    both = (send(1, 2), *held, ReceiveEvent(2, (1, 2), 0, 1, 0))
    trace = with_violation(trace_of(toys.Buffer(eager=0), *both), "NoNeedlessDelay", "")
    assert replay(trace, trace.model).violation == "gone", "a step that delivers 1.1 is possible"


@pytest.mark.every_change
def test_double_delivery_and_deadlock_after_a_loss_are_rechecked():
    twice = (send(1, 2), FaultEvent("duplicate", 2, 1, 0), *[ReceiveEvent(2, (1, 1), 0, 1, 0)] * 2)
    trace = with_violation(trace_of(toys.Relay(), *twice, duplicates=1), "Integrity", "")
    assert replay(trace, trace.model).violation == "there"
    lost = (send(1, 2), FaultEvent("lose", 2, 1, 0))
    trace = with_violation(trace_of(toys.Ack(), *lost, losses=1), "Delivery", "")
    assert replay(trace, trace.model).violation == "there"
    trace = with_violation(trace_of(toys.TokenRing(), *lost, losses=1), "Delivery", "")
    assert replay(trace, trace.model).violation == "gone", "the token still moves"
