"""Regression tests on shortest runs after which a reading of KS or Jang stores a redundant fact, one that Kshemkalyani
and Singhal's propagation constraints do not require. The default readings store none on the same runs.

KS (Kshemkalyani and Singhal) and Jang (Jang et al.) keep logs of messages that may still be undelivered. A later
message to d covers an earlier one: it waits for it, so the fact about the earlier one becomes redundant.
"""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Event, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run


def redundant_at_the_end(model: str, readings: tuple[str, ...], schedule: tuple[Event, ...]) -> list[set[object]]:
    """Run `schedule`. For each outcome of its last event, return the redundant facts that its process then stores."""
    *first, last = schedule
    bounds = Bounds(processes=3, sends=5)
    found = []
    for alternative in (0, 1):
        run = Run(ModelCalls(load_model(model, readings), bounds), bounds)
        for event in first:
            run.apply(event)
        if last._replace(alternative=alternative) in run.enabled():
            run.apply(last._replace(alternative=alternative))
            facts = run.calls.facts_of_state(run.states[last.process]) or frozenset()
            found.append(set(facts - run.pasts[last.process].required()))
    return found


def send(process: int, *dests: int) -> SendEvent:
    return SendEvent(process, frozenset(dests))


KS_2A = (send(1, 2, 3), send(1, 2, 3), ReceiveEvent(3, (1, 1)), send(3, 1), ReceiveEvent(1, (3, 1)))
"""P1 knows that 1.2 covers 1.1 at P2. But 3.1 still lists 1.1, and the deletion test as printed (KS-2a) lets that entry
back into P1's log."""

KS_16B = (send(3, 2), send(3, 1), ReceiveEvent(1, (3, 2)), send(1, 2, 3), send(3, 1), ReceiveEvent(3, (1, 1)))
"""Message 1.1 covers 3.1 at P2. The entry for 3.2 on the packet of 1.1 shows that 3.1 is obsolete, unless deletion
during the loop (KS-16b) removes that entry first."""

J_3A = (send(3, 1), send(3, 2), ReceiveEvent(2, (3, 2)), send(3, 2), send(3, 2), send(2, 1, 3), ReceiveEvent(3, (2, 1)))
"""The same for Jang (J-3a): 2.1 covers 3.1 at P1, but the tuple of 3.2 that shows it may be deleted first."""


@pytest.mark.parametrize(
    ("model", "reading", "schedule", "fact"),
    [
        ("ks", "KS-2a", KS_2A, ((1, 1), 2)),
        ("ks", "KS-16b", KS_16B, ((3, 1), 2)),
        ("jang", "J-3a", J_3A, ((3, 1), 1)),
    ],
)
def test_the_reading_stores_a_redundant_fact_and_the_default_does_not(
    model: str, reading: str, schedule: tuple[Event, ...], fact: object
) -> None:
    assert {fact} in redundant_at_the_end(model, (reading,), schedule)
    assert redundant_at_the_end(model, (), schedule) == [set()]


def test_only_some_deletion_orders_leave_the_redundant_fact() -> None:
    assert redundant_at_the_end("ks", ("KS-16b",), KS_16B) == [set(), {((3, 1), 2)}]
    assert redundant_at_the_end("jang", ("J-3a",), J_3A) == [set(), {((3, 1), 1)}]
