"""Claims that deliveries also respect wider happens-before relations than the usual one, as predicates for the checker.

Usually a message enters its receiver's causal past when it is delivered. It could enter already when it *arrives* and
has to wait (C-X-1a). Or the control messages of Sanchez and Alvarez, called extra messages, could count like any
other (C-SA-12b). The checker's causal pasts record neither, so instrumented models keep the additional history, and set
`overtaken` in their state when a delivery violates the wider order. "MODEL@arrivals" is any model in such a wrapper.

An extra message may itself wait for another one. The claims C-SA-18 ask how long a chain of them can delay a copy. They
are bounds to be refuted: a counterexample shows a longer chain.
"""

from typing import Any

from precede.models import Packet
from precede.models.sa_witness import carried_column, longest_chain
from .registry import claim, claims_about

SA_INSTRUMENTED_MODEL = "models/sa_witness.py"
extras_claim = claims_about(SA_INSTRUMENTED_MODEL)


@claim(
    "C-X-1a",
    "MODEL@arrivals",
    statement="deliveries are in causal order even if a message joins the past when it arrives",
)
def no_message_overtakes_by_arrivals(state: Any) -> bool:
    """Check causal order if arrivals count as deliveries do: Jang et al., Definition 1; Gambhire and Kshemkalyani,
    Section 1. The wrapper models/arrivals.py tracks this relation for any model."""
    return not state.overtaken


@extras_claim("C-SA-12b", "deliveries are in causal order even if extra messages count for happens-before")
def no_message_overtakes_by_extras(state: Any) -> bool:
    """Check causal order under the wider relation, which Sanchez and Alvarez exclude in their Section 3."""
    return not state.overtaken


def awaited_chain_length(packet: Packet) -> int:
    """Return the length of the longest chain of extra messages, each waiting for the next, that delays a copy."""
    # The instrumented packet holds the algorithm's matrix, and a record of the messages that its counts stand for. The
    # matrix's column for the receiver is what the copy waits for.
    control, counted, _ = packet.control
    return longest_chain(carried_column(control, packet.to), packet.to, counted)


@extras_claim("C-SA-18-0", "a copy must wait for no extra message")
def waits_for_no_extra(packet: Packet) -> bool:
    """Check that no extra message delays a copy; a counterexample shows that one can."""
    return awaited_chain_length(packet) == 0


@extras_claim("C-SA-18-1", "a copy never waits for an extra message that waits for another")
def chain_is_at_most_one(packet: Packet) -> bool:
    """Check that no chain of more than one extra message delays a copy."""
    return awaited_chain_length(packet) <= 1


@extras_claim("C-SA-18-2", "a copy must wait for no chain of three extra messages")
def chain_is_at_most_two(packet: Packet) -> bool:
    """Check that no chain of more than two extra messages delays a copy."""
    return awaited_chain_length(packet) <= 2


@extras_claim("C-SA-18-3", "a copy must wait for no chain of four extra messages")
def chain_is_at_most_three(packet: Packet) -> bool:
    """Check that no chain of more than three extra messages delays a copy."""
    return awaited_chain_length(packet) <= 3
