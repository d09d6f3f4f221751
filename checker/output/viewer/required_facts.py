"""Explain, for the viewer, why each fact in a state or packet is required, redundant or missing.

The Propagation Constraints of Kshemkalyani and Singhal (Section 3) require the fact "m must still reach d" from the
send of m until the causal past contains the delivery of m at d, or a later message to d that covers m, that is, has m
in its own past. An algorithm *asserts* the facts that its state or packet contains.
"""

from collections.abc import Iterable
from typing import NamedTuple

from precede.checker.core.causal_past import MessageId, Past, Sent, format_message_id
from precede.checker.core.semantics.local_steps import is_deliverable
from precede.checker.core.trace.data import Trace
from precede.models import Fact


class ExplainedFact(NamedTuple):
    """The fact "`message` must still reach `at`" in a packet or state, with a sentence `why`.

    `status` is required, redundant (asserted but not required), missing (required but not asserted), or needed
    (required, in a model that does not report its facts).
    """

    message: MessageId
    at: int
    status: str
    why: str


class FactExplainer:
    """The sends, deliveries and covering messages of one run, indexed to explain facts."""

    def __init__(self, trace: Trace, sent: Iterable[Sent]) -> None:
        """Index the run. `sent` holds each of its messages with its causal past."""
        self._sent_in = {step.id: i for i, step in enumerate(trace.steps, 1) if step.is_send}
        """The step, from 1, that sends each message."""
        self._delivered_in: dict[Fact, int] = {}
        """For each fact (m, d), the step that delivers m at d."""
        for i, step in enumerate(trace.steps, 1):
            for message, at in step.delivered:
                self._delivered_in.setdefault((message, at), i)
        self._covers: dict[Fact, list[MessageId]] = {}
        """For each fact, the messages that cover it, in the order of sending."""
        for send in sorted(sent, key=lambda send: self._sent_in.get(send.id, 0)):
            for d in send.message.dests:
                for m in send.past.to(d):
                    self._covers.setdefault((m, d), []).append(send.id)

    def required(self, past: Past) -> frozenset[Fact]:
        """Return the facts that this past requires, as `Past.required` does."""
        known = {send.id for send in past.sent}
        undelivered = {(send.id, d) for send in past.sent for d in send.message.dests} - past.delivered
        return frozenset(fact for fact in undelivered if known.isdisjoint(self._covers.get(fact, ())))

    def explain(
        self, asserted: frozenset[Fact] | None, past: Past, copy_of: Sent | None = None, to: int = 0
    ) -> tuple[ExplainedFact, ...]:
        """Return the sorted facts of a state with this past, or of the packet that takes `copy_of` to process `to`.

        `asserted` are the facts that it contains; None if the model does not report them.
        """
        other_dests = copy_of.message.dests - {to} if copy_of else frozenset()
        # The message covers all earlier ones to its other destinations, so this copy need not mention those.
        required = frozenset((message, at) for message, at in self.required(past) if at not in other_dests)
        return tuple(
            self._explain_fact((message, at), asserted, required, past, copy_of if at in other_dests else None)
            for message, at in sorted(required | (asserted or frozenset()))
        )

    def explain_dropping(self, fact: Fact, past: Past) -> str:
        """Return a clause that says why a process with this past may forget a fact, or that it must not."""
        message, at = fact
        if fact in self.required(past):
            return f"although {format_message_id(message)} must still reach {at}"
        if fact in past.delivered:
            return f"because its delivery at {at} is known"
        known = {send.id for send in past.sent}
        cover = next((other for other in self._covers.get(fact, ()) if other in known), None)
        return f"because {format_message_id(cover)} stands for it at {at}" if cover else f"and was never needed at {at}"

    def _explain_fact(
        self, fact: Fact, asserted: frozenset[Fact] | None, required: frozenset[Fact], past: Past, own: Sent | None
    ) -> ExplainedFact:
        """Explain one fact. `own` is the packet's own message if that covers the fact, and else None."""
        if fact not in required:
            return ExplainedFact(*fact, "redundant", self._why_redundant(fact, past, own))
        why = f"{self._describe_send(*fact)}, and nothing in the past here shows it delivered there"
        why += f"; {self._describe_end(fact)}"
        if asserted is None:
            return ExplainedFact(*fact, "needed", why)
        return ExplainedFact(*fact, "required" if fact in asserted else "missing", why)

    def _describe_end(self, fact: Fact) -> str:
        """Describe the delivery and the covering send that end the need for a fact, the earlier first."""
        _, at = fact
        ends = []  # (step, description)
        if fact in self._covers:
            cover = self._covers[fact][0]
            text = f"{format_message_id(cover)}, {self._describe_send(cover, at)}, stands for it"
            ends.append((self._sent_in.get(cover, 0), text))
        if fact in self._delivered_in:
            step = self._delivered_in[fact]
            ends.append((step, f"step {step} delivers it at {at}"))
        if not ends:
            return "nothing in this run ends the need for it"
        return "needed until that is known: " + ", or ".join(text for _, text in sorted(ends))

    def _describe_send(self, message: MessageId, at: int) -> str:
        return f"sent to {at} in step {self._sent_in.get(message, '?')}"

    def _why_redundant(self, fact: Fact, past: Past, own: Sent | None) -> str:
        message, at = fact
        known = {send.id for send in past.sent}
        if message not in known:
            return "about a message that is not in the past here"
        if not any(send.id == message and at in send.message.dests for send in past.sent):
            return f"{at} is no destination of it"
        if fact in past.delivered:
            return f"its delivery at {at}, in step {self._delivered_in.get(fact, '?')}, lies in the past here"
        cover = next((other for other in self._covers.get(fact, ()) if other in known), None)
        if cover is not None:
            covering = f"{format_message_id(cover)}, {self._describe_send(cover, at)}"
            return f"{covering} with {format_message_id(message)} in its past, stands for it"
        assert own is not None  # the history requires the fact, but not on this copy
        name = format_message_id(own.id)
        return f"{name} itself goes to {at} and stands for it; only the copy to {at} has to say it"


def causal_order_by_step(trace: Trace) -> list[bool]:
    """Return, for the initial state and after each step, whether all deliveries so far were in causal order. This uses
    only the trace, for runs that no model can replay."""
    pasts = {p: Past() for p in range(1, trace.bounds.processes + 1)}
    sent: dict[MessageId, Sent] = {}
    in_order = [True]
    for step in trace.steps:
        if step.is_send and step.message is not None:
            sender = step.message.sender
            sent[sender, step.message.number] = Sent(step.message, pasts[sender])
            pasts[sender] = pasts[sender].after_send(step.message)
        is_ordered = True
        for message, at in step.delivered:
            is_ordered &= is_deliverable(sent[message], pasts[at], at)
            pasts[at] = pasts[at].after_delivery(sent[message], at)
        in_order.append(in_order[-1] and is_ordered)
    return in_order
