"""Tests of lassos, the runs whose last steps repeat for ever: when one violates liveness, and how it is explained."""

import pytest

from precede.checker.core.result import Counterexample, InternalEvent, JointEvent
from precede.checker.core.semantics.explanations import (
    explain_lasso,
)
from precede.checker.core.semantics.violations import (
    LoopMonitor,
)
from precede.models import Joint, Step
from tests.common.fixtures.toy_models import Anywhere, Deaf, send
from tests.common.fixtures.toy_runs import Mute, as_read, lose, receive, receive_signal, run_of


class Idling(Anywhere):
    """Process 1 can take an internal step for ever."""

    def internal(self, state):
        return Step(state, name="idle") if state == 1 else None


class IdlingMute(Idling, Mute):
    pass


class AllIdling(Anywhere):
    def internal(self, state):
        return Step(state, name="idle")


class MayIdle(Idling):
    def optional(self, state):
        return Step(state, name="doze")


class Gathering(Idling):
    def joint(self, states):
        yield Joint("gather", states)


class Blinking(Anywhere):
    """Each internal step of process 1 switches between accepting and refusing packets and sends."""

    def internal(self, state):
        return Step(-state, name="blink") if abs(state) == 1 else None

    def send(self, state, message):
        return super().send(state, message) if state > 0 else None

    def receive(self, state, packet):
        return super().receive(state, packet) if state > 0 else None


class Bouncing(Anywhere):
    """Passes every packet on to its receiver again."""

    def receive(self, state, packet):
        return Step(state, (packet._replace(sender=packet.to),))


LOST, HALF_LOST = (send(2, 3), lose(3, 2)), (send(1, 2, 3), receive(2, 1), lose(3, 1))
IDLE, DOZE = InternalEvent(1), InternalEvent(1, 1)
ROUND = tuple(event for p in (1, 2, 3) for event in (InternalEvent(p), receive_signal(p % 3 + 1, p)))
BOUNCED = send(1, 2), receive(2, 1), receive(2, 1)
LASSOS = {
    "a lost message": (Idling(), LOST, (IDLE,), {"Delivery"}),
    "a lost copy": (Idling(), HALF_LOST, (IDLE,), {"Delivery", "Agreement"}),
    "nothing is owed": (Idling(), (), (IDLE,), set()),
    "a receipt is put off": (Idling(), (send(2, 3),), (IDLE,), set()),
    "a receipt is enabled at times": (Blinking(), (send(2, 1),), (IDLE, IDLE), {"Delivery"}),
    "a send is refused at times": (Blinking(), (IDLE,), (IDLE, IDLE), set()),
    "the loop is not closed": (Blinking(), LOST, (IDLE,), set()),
    "a receipt recurs": (Bouncing(), BOUNCED, (receive(2, 1),), {"Delivery"}),
    "a process is put off": (AllIdling(), LOST, (IDLE, InternalEvent(2)), set()),
    "every process steps": (AllIdling(), LOST, tuple(map(InternalEvent, (1, 2, 3))), {"Delivery"}),
    "an optional step replaces a forced one": (MayIdle(), LOST, (DOZE,), set()),
    "optional steps are put off": (MayIdle(), LOST, (DOZE, IDLE), {"Delivery"}),
    "a joint step is put off": (Gathering(), LOST, (IDLE,), set()),
    "a joint step recurs": (Gathering(), LOST, (JointEvent(), IDLE), {"Delivery"}),
    "a send is always refused": (IdlingMute(), (), (IDLE,), {"SendProgress"}),
    "a token circulates": (Deaf(), (send(1, 3),), ROUND, {"Delivery"}),
}


def is_fair_violation(run, loop, *name):
    monitor = LoopMonitor(*name)
    monitor.observe(run, None)
    for event in loop:
        monitor.observe(run, run.take(event))
    assert not monitor.refused or name == ("SendProgress",)
    return monitor.is_fair_violation(run)


@pytest.mark.parametrize(("model", "stem", "loop", "violated"), LASSOS.values(), ids=LASSOS)
def test_a_loop_violates_liveness_only_if_it_is_closed_and_weakly_fair(model, stem, loop, violated):
    run, names = run_of(model, *stem), map(as_read, ("Delivery", "Agreement", "SendProgress"))
    assert {name for name in names if is_fair_violation(run.branch(), loop, name)} == violated


def test_a_loop_that_puts_off_a_scripted_send_or_a_timer_is_unfair():
    script = "processes 3\na: 2 -> 3\nb: 3 -> 1"
    assert not is_fair_violation(run_of(Idling(), *LOST, script=script), (IDLE,))
    run = run_of(Idling(), *LOST, send(3, 1), receive(1, 3), script=script)
    assert is_fair_violation(run, (IDLE,))
    run.stopped_timers = lambda: [2]
    assert not is_fair_violation(run, (IDLE,))


FOR_EVER = "can go on for ever, fairly, and"


@pytest.mark.parametrize(
    ("name", "steps", "expected"),
    [
        ("Delivery", 1, (f"the last step {FOR_EVER} these are never delivered: 1.1 to 3", 3, (1, 1))),
        ("Delivery", 4, (f"the last 4 steps {FOR_EVER} these are never delivered: 1.1 to 3", 3, (1, 1))),
        (
            "Agreement",
            2,
            (f"the last 2 steps {FOR_EVER} process 3 never delivers 1.1, which process 2 has delivered", 3, (1, 1)),
        ),
        ("SendProgress", 1, ("the algorithm takes steps for ever, but process 2 cannot send to 1", 2)),
    ],
)
def test_a_lasso_is_explained_with_the_length_of_its_loop(name, steps, expected):
    events = (*HALF_LOST, *[IDLE] * steps)
    assert explain_lasso(run_of(IdlingMute()), as_read(name), events, 3) == Counterexample(events, *expected, loop=3)


def test_a_lasso_blames_a_send_that_is_refused_throughout_its_loop():
    class BlinkingMute(Blinking, Mute):
        pass

    assert explain_lasso(run_of(BlinkingMute()), "SendProgress", (IDLE,) * 3, 1).process == 2
