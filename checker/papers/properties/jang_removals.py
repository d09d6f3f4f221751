"""Checks which step of the algorithm of Jang et al. removes which type of redundant information (their Section 4.3).

A process stores a set CI of tuples (k, t, D), and a packet carries such a set, CI_m. For each d in D, a tuple states
the fact that message t of sender k must still reach d.

A fact is required (type 1), delivered here (2) or elsewhere (3), or replaced by a later message to d from this process
(4) or from another (5). The paper's step S2 removes the destinations of a new message from the older tuples;
`removed_by_receive` explains the steps R4 to R9 of a receipt.

The paper assigns each type to a step: for example, S2 is to remove only type 4. The model runs a whole send or receipt
at once, so `find_removals` repeats it in stages and compares the facts before and after each. Fields of the model
select interpretations of ambiguous steps by letter, and some switch a step off: `strike_older="b"` omits R8, and
`comparison="b"` R6.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from precede.checker.core.causal_past import Past
from precede.models import Fact, Message, Packet
from precede.models.deletion import in_place, marked
from precede.models.jang import Jang, JangState, Tuples
from .jang import ALREADY_DELIVERED, ALREADY_REPLACED, JUST_DELIVERED, JUST_REPLACED, redundancy_type
from .registry import iter_steps, jang_claim


class Removal(NamedTuple):
    """The step `step` (S2, R4, R5, R6 or R8) removes `fact`, whose `redundancy_type` after the event is `type`."""

    step: str
    fact: Fact
    type: int | None


def find_removals(model: Jang, process: int, before: JangState, event: Any, past: Past) -> Iterator[Removal]:
    """Yield the facts that each step of an event removes, in each alternative. `past` is the past after the event."""
    by_step: Iterator[tuple[str, frozenset[Fact]]] = iter(())
    if isinstance(event, Message):
        by_step = removed_by_send(model, before, event)
    elif isinstance(event, Packet):
        by_step = removed_by_receive(model, before, event)
    for step, facts in by_step:
        yield from (Removal(step, fact, redundancy_type(fact, process, past)) for fact in sorted(facts))


def removed_by_send(model: Jang, before: JangState, message: Message) -> Iterator[tuple[str, frozenset[Fact]]]:
    """Yield the facts that S2 removes. S3 deletes only tuples without facts."""
    for step in iter_steps(model.send(before, message)):
        after: Any = step.state
        yield "S2", model.state_facts(before) - model.state_facts(after)


def removed_by_receive(model: Jang, before: JangState, packet: Packet) -> Iterator[tuple[str, frozenset[Fact]]]:
    """Yield the facts that each step of a receipt removes.

    R4 inserts the message's tuple without the receiver. R5 deletes obsolete tuples, R6 intersects two tuples of one
    message, and R8 removes a destination from the older of two tuples. The model runs these three at once, so they
    are told apart by merging with the later ones switched off. R9 deletes only empty tuples.
    """
    receiver, _, CI, _ = before
    k, t, Dests = packet.message
    # The tuple that R4 inserts; only reading J-10c leaves the receiver in it.
    own = frozenset({(k, t, Dests if model.inserted == "c" else Dests - {receiver})})
    keeps_both = model.own_tuple == "c"  # under J-2b and J-2d, R4 replaces the tuple that the copy carries of itself
    carried = (
        (sender, number, D) for sender, number, D in packet.control.CI if keeps_both or (sender, number) != (k, t)
    )
    CI_m: Tuples = frozenset(carried) | own
    yield "R4", facts_of_tuples(frozenset({(k, t, Dests)})) - facts_of_tuples(own)
    without_R8, without_R6 = replace(model, strike_older="b"), replace(model, strike_older="b", comparison="b")
    # If R5 deletes while it iterates (J-3a), the order matters, and there are several possible sets `deleted`.
    # `model.redundant` yields the candidates of R5, and `model.united` is the merged CI once `deleted` are gone.
    delete = in_place if model.deletion == "a" else marked
    for deleted in delete(model.redundant(CI, CI_m)):
        after_R5 = facts_of_tuples(without_R6.united(CI, CI_m, deleted))
        after_R6 = facts_of_tuples(without_R8.united(CI, CI_m, deleted))
        yield "R5", facts_of_tuples(CI | CI_m) - after_R5
        yield "R6", after_R5 - after_R6
        yield "R8", after_R6 - facts_of_tuples(model.united(CI, CI_m, deleted))


def facts_of_tuples(CI: Tuples) -> frozenset[Fact]:
    """Return the facts (message, destination) that the tuples state."""
    return frozenset(((k, t), d) for k, t, D in CI for d in D)


def removes_only(step: str, types: set[int], removals: Iterator[Removal]) -> bool:
    """Return whether every fact that `step` removes has one of these redundancy types."""
    return all(removal.type in types for removal in removals if removal.step == step)


@jang_claim("C-J-R2-S2", "S2 removes only what is just replaced (type 4)")
def S2_removes_type_4(model: Any, process: int, before: Any, event: Any, past: Past) -> bool:
    """Check that a send removes only the facts that a message of this process replaces."""
    return removes_only("S2", {JUST_REPLACED}, find_removals(model, process, before, event, past))


@jang_claim("C-J-R2-R4", "R4 removes only what is just delivered (type 2)")
def R4_removes_type_2(model: Any, process: int, before: Any, event: Any, past: Past) -> bool:
    """Check that step R4 removes only facts about deliveries at this process."""
    return removes_only("R4", {JUST_DELIVERED}, find_removals(model, process, before, event, past))


@jang_claim("C-J-R2-R5", "R5 removes only what is already delivered or already replaced (types 3, 5)")
def R5_removes_types_3_and_5(model: Any, process: int, before: Any, event: Any, past: Past) -> bool:
    """Check that step R5 removes only facts that another process has delivered or replaced."""
    return removes_only("R5", {ALREADY_DELIVERED, ALREADY_REPLACED}, find_removals(model, process, before, event, past))


@jang_claim("C-J-R2-R6", "R6 removes only what is already delivered or already replaced (types 3, 5)")
def R6_removes_types_3_and_5(model: Any, process: int, before: Any, event: Any, past: Past) -> bool:
    """Check that step R6 removes only facts that another process has delivered or replaced."""
    return removes_only("R6", {ALREADY_DELIVERED, ALREADY_REPLACED}, find_removals(model, process, before, event, past))


@jang_claim("C-J-R2-R5-R6", "R5 and R6 remove nothing that is of type 1")
def R5_and_R6_remove_nothing_required(model: Any, process: int, before: Any, event: Any, past: Past) -> bool:
    """Check that steps R5 and R6 never remove a required fact (type 1)."""
    types = {JUST_DELIVERED, ALREADY_DELIVERED, JUST_REPLACED, ALREADY_REPLACED}
    return all(removes_only(step, types, find_removals(model, process, before, event, past)) for step in ("R5", "R6"))


@jang_claim("C-J-R2-R8", "R8 removes nothing")
def R8_removes_nothing(model: Any, process: int, before: Any, event: Any, past: Past) -> bool:
    """Check whether step R8 is superfluous, which the paper leaves open (question J-4)."""
    return removes_only("R8", set(), find_removals(model, process, before, event, past))
