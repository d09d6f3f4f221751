"""Tests of KS with a clock that also ticks at deliveries, or at all events (reading KS-15). The reference explorer
shows that the properties still hold.

KS is Kshemkalyani and Singhal's algorithm. Its LOG identifies each message by (sender, clock), and SR holds the last
clock delivered from each sender. The paper's clock ticks only at sends; it also ticks at deliveries under KS-15b, and
at internal events too under KS-15c.
"""

from typing import Any

import pytest

from precede.checker.core.causal_past import Past, Sent
from precede.models import Message, Packet, Step
from precede.models.ks_clock import KSClock, Stamped
from tests.common.oracles.reference_explorer import explored


def test_messages_are_named_by_the_clock() -> None:
    model = KSClock()
    copy = Packet(2, 1, Message(2, 1, frozenset({1, 3})), Stamped(4, frozenset()))
    (step,) = list(model.receive(model.start(1, 3), copy) or ())  # type: ignore[call-overload]
    after: Any = step.state
    assert step.delivered == (copy.message,)
    assert (after.ks.clock, after.ks.SR) == (1, (0, 4, 0))
    assert ((2, 4), frozenset({3})) in after.ks.LOG
    sent = model.send(after, Message(1, 1, frozenset({2})))
    assert isinstance(sent, Step)
    assert sent.packets[0].control.t == 2
    assert model.internal(after) is None


def test_internal_events_tick_with_c() -> None:
    model = KSClock(ticks="c", events=2)
    state = model.start(1, 3)
    for clock in (1, 2):
        step = model.internal(state)
        assert isinstance(step, Step)
        state = step.state
        assert state.ks.clock == clock
    assert model.internal(state) is None


def clock_of(sent: Sent) -> int:
    """The clock of a send under KS-15b: the sends and deliveries of its process up to it."""
    p = sent.message.sender
    return 1 + sum(s.message.sender == p for s in sent.past.sent) + len(sent.past.delivered_at(p))


def facts(state: Any, past: Past) -> set[Any]:
    """Return the facts in LOG, with clock values translated to message numbers."""
    number = {(s.message.sender, clock_of(s)): s.id for s in past.sent}
    return {(number[st], d) for st, D in state.ks.LOG for d in D}


@pytest.mark.slow
def test_ticks_at_deliveries_change_names_only() -> None:
    """With three multicasts, KS-15b has as many states as plain KS, and LOG holds exactly the required facts."""
    found = explored(KSClock())
    assert (len(found.states), found.transitions, found.violated) == (8757, 17634, {})
    locals_ = {local for state in found.states for local in state.locals}
    assert all(facts(local.state, local.past) == local.past.required() for local in locals_)
    assert any(clock_of(sent) != sent.message.number for local in locals_ for sent in local.past.sent)


@pytest.mark.slow
def test_ticks_at_every_event_change_nothing_either() -> None:
    """KS-15c violates no property with two multicasts and one internal event at each process."""
    found = explored(KSClock(ticks="c"), sends=2)
    assert (len(found.states), found.transitions, found.violated) == (8216, 22446, {})
