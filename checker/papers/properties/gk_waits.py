"""Predicates that measure the false causality left by the algorithm of Gambhire and Kshemkalyani (GK).

False causality orders messages that do not depend on each other. GK reduces it: of the causal past EC of a send, only
a prefix MC must be delivered first. But MC may hold more than the send depends on. Example: P1 sends a, b and c to P2,
and c depends only on a. Then c still waits for b, which is a *false wait*.

The paper leaves the measure open, so we have three readings: pairs of events (GK-20a), false waits (GK-20b), and a
comparison with the algorithm of Raynal, Schiper and Toueg (RST), which waits for all of EC (GK-20c). Some claims are
expected to fail; the counterexample then shows how much false causality remains.

The matrix SP of a copy counts, per channel, the messages for which it must wait.
"""

from functools import lru_cache
from typing import Any

from precede.checker.core.causal_past import MessageId, Past, Sent
from precede.models import Message, Packet
from precede.models.gk import GKState
from .gk import attached_controls, last_event_kind, sent_copies
from .gk_events import (
    RST_matrix,
    as_counts,
    count_sent_within,
    known_pasts,
    last_clocks,
    matrix_leq,
    measure_false_causality,
)
from .ks_quantities import find_sent
from .registry import gk_claim, iter_steps


def awaited_messages(SP: tuple[tuple[int, ...], ...], d: int, past: Past) -> frozenset[MessageId]:
    """Return the messages that the matrix `SP` makes `d` wait for: the first SP[k][d] from each k to d in `past`."""
    awaited: set[MessageId] = set()
    for k, row in enumerate(SP, 1):
        from_k = sorted((sender, number) for sender, number in past.to(d) if sender == k)
        awaited.update(from_k[: row[d - 1]])
    return frozenset(awaited)


def false_waits(model: Any, before: GKState, event: Any, past: Past) -> dict[int, frozenset[MessageId]]:
    """Return, by destination, the messages that each copy of a send waits for although the send does not depend on
    them. Empty if the event is no send. `past` is the causal past after the event."""
    sent = past.events[-1].sent if past.events else None
    if not isinstance(event, Message) or sent is None:
        return {}
    needed = sent.must_precede()
    controls = attached_controls(model, before, event, past)
    dests = sorted(event.dests)
    return {d: awaited_messages(as_counts(c.SP), d, sent.past) - needed for d, c in zip(dests, controls, strict=True)}


def held_back_by_RST(process: int, sent: Sent, past: Past) -> frozenset[MessageId]:
    """Return the messages for which RST would still delay a copy at `process`; `past` includes its delivery."""
    return sent.past.to(process) - past.delivered_at(process)


@gk_claim("C-GK-FC-pairs", "the prefix MC of a send has no more falsely ordered pairs of events than its whole past EC")
def MC_has_no_more_false_pairs(process: int, past: Past) -> bool:
    """Section 3.4: counted in pairs of events (GK-20a), GK enforces no more false causality than causal order does."""
    if last_event_kind(past) != "send":
        return True
    pairs = measure_false_causality(process, past)
    return pairs.MC <= pairs.EC


@lru_cache(maxsize=100_000)
def list_local_prefix(past: Past) -> frozenset[Sent]:
    """Return the messages in MC as Figure 3 computes it: E1 knows only how far the process itself has moved MCV."""
    prefix, own_MCV = frozenset[Sent](), 0
    for number, (kind, sent, depends_on) in enumerate(past.events, 1):
        if sent and kind == "delivery":
            prefix |= list_local_prefix(sent.past.after_send(sent.message, sent.depends_on))
        elif sent and depends_on > own_MCV:
            prefix, own_MCV = sent.past.sent, number
    return prefix


@gk_claim(
    "C-GK-FC-local",
    "a copy waits only for messages in the prefix MC, as far as its sender can know it, and older ones on its channel",
)
def only_local_MC_is_awaited(model: Any, process: int, before: GKState, event: Any, past: Past) -> bool:
    """Section 3.4, also if copies carry no vectors (GK-5a): a receiver that has just those messages takes the copy."""
    if not isinstance(event, Message):
        return True
    n, prefix = len(before.DELIV), list_local_prefix(past)
    MC = count_sent_within(known_pasts(process, past), last_clocks(process, past).MCV, n)
    for packet in sent_copies(model, before, event, past):
        d, receiver = packet.to, model.start(packet.to, n)
        senders = [sent.message.sender for sent in prefix if d in sent.message.dests]
        allowed = [max(senders.count(k), MC[k - 1][d - 1]) for k in range(1, n + 1)]
        allowed[process - 1] = past.count_from(process, d) - 1
        if isinstance(receiver.DELIV[0], int):
            is_ready = any(iter_steps(model.receive(receiver._replace(DELIV=tuple(allowed)), packet)))
        else:  # GK-2c has sets of messages in place of counts
            is_ready = all(row[d - 1] <= most for row, most in zip(as_counts(packet.control.SP), allowed, strict=True))
        if not is_ready:
            return False
    return True


@gk_claim("C-GK-FC-pairs-0", "the prefix MC of a send has no falsely ordered pair of events")
def MC_has_no_false_pairs(process: int, past: Past) -> bool:
    """Section 3.4: "much false causality may still exist"."""
    return last_event_kind(past) != "send" or measure_false_causality(process, past).MC == 0


@gk_claim("C-GK-FC-wait-0", "a copy must wait for no message on which its send does not depend")
def no_false_wait(model: Any, before: GKState, event: Any, past: Past) -> bool:
    """Test for any false wait (GK-20b)."""
    return not any(false_waits(model, before, event, past).values())


@gk_claim("C-GK-FC-wait-1", "a copy must wait for at most one message on which its send does not depend")
def at_most_one_false_wait(model: Any, before: GKState, event: Any, past: Past) -> bool:
    """Bound the false waits of a copy by one (GK-20b)."""
    return all(len(waits) <= 1 for waits in false_waits(model, before, event, past).values())


@gk_claim("C-GK-FC-wait-2", "a copy must wait for at most two messages on which its send does not depend")
def at_most_two_false_waits(model: Any, before: GKState, event: Any, past: Past) -> bool:
    """Bound the false waits of a copy by two (GK-20b)."""
    return all(len(waits) <= 2 for waits in false_waits(model, before, event, past).values())


@gk_claim("C-GK-FC-rst-msg", "a copy waits only for messages for which it would also wait in RST")
def waits_no_more_than_RST(packet: Packet, past: Past) -> bool:
    """Compare with RST on the same schedule (GK-20c): a copy that waits in GK also waits in RST."""
    SP = as_counts(packet.control.SP)
    return matrix_leq(SP, RST_matrix(packet.sender, past, len(SP)))


@gk_claim("C-GK-FC-rst", "no copy is delivered for which RST would still wait")
def waits_as_long_as_RST(process: int, event: Any, past: Past) -> bool:
    """The converse: a counterexample is a run in which GK saves a wait."""
    sent = find_sent(event, past)
    return not isinstance(event, Packet) or sent is None or not held_back_by_RST(process, sent, past)
