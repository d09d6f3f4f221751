"""Lemma 8 of Kshemkalyani and Singhal: causal order over chains of messages of bounded length.

In a *causal chain*, each message is delivered to the sender of the next one before that one is sent. Example of a chain
of two: P1 sends a to P2 and P3; P2 delivers a and sends b to P3, which must deliver a first. The lemma says that an
algorithm with small messages (the model `chains-two`) respects such chains, though not longer ones.
"""

from collections.abc import Iterator

from precede.checker.core.causal_past import Past, Sent
from .registry import claim


def chain_predecessors(sent: Sent, length: int) -> Iterator[Sent]:
    """Yield the messages from which a causal chain of at most `length` messages, counting `sent`, leads to `sent`."""
    past, sender = sent.past, sent.message.sender
    # The sender's own earlier messages precede `sent` directly. Those that it has delivered extend the chain by one.
    yield from (m for m in past.sent if m.message.sender == sender)
    if length > 1:
        for link in past.sent:
            if (link.id, sender) in past.delivered:
                yield link
                yield from chain_predecessors(link, length - 1)


def respects_chains(process: int, past: Past, length: int) -> bool:
    """Return whether the deliveries at `process` respect all causal chains of at most `length` messages."""
    delivered_here = past.delivered_at(process)
    return all(
        m.id in delivered_here
        for sent in past.sent
        if sent.id in delivered_here
        for m in chain_predecessors(sent, length)
        if process in m.message.dests
    )


@claim("C-KS-L8", "chains-two", statement="deliveries respect chains of one and of two messages")
def respects_chains_of_two(process: int, past: Past) -> bool:
    """Check Lemma 8: no message overtakes one that precedes it through a chain of at most two messages."""
    return respects_chains(process, past, 2)
