"""The claims of Gambhire and Kshemkalyani (GK, HiPC 2000): the model against the paper's definitions (`gk_events`).

GK orders only messages that depend on each other. Of the causal past EC of a send, only a prefix MC, which contains all
its dependencies, must be delivered first. The vectors ECV and MCV count the events of each process in EC and MC. If
process 1 sends twice, ECV is {1: 2}; MCV is {1: 2} if the second send depends on the first, and {} if not.

The matrices PREV and CONC count the messages sent inside and outside MC. The paper calls them SENT_PREV and SENT_CONC;
on a copy they are SP and SC. A claim is about the state after an event. `len(state.DELIV)` is the number of processes.
"""

from typing import Any

from precede.checker.core.causal_past import Past
from precede.models import Message, Packet
from precede.models.gk import GKControl, GKState
from .gk_events import (
    RST_matrix,
    Vector,
    as_counts,
    count_sent_within,
    event_clocks,
    has_sends_of_its_deliveries,
    is_in_prefix,
    known_events,
    known_pasts,
    known_pasts_before_last,
    last_clocks,
    matrix_difference,
    matrix_leq,
    matrix_sum,
    semantic_past,
    vector_leq,
    vector_max,
)
from .registry import gk_claim, iter_steps


@gk_claim("C-GK-P1", "if a send e depends on a send of process j, that is among the first MCV(e)[j] events of j")
def sends_are_in_MC(process: int, past: Past) -> bool:
    """Proposition 1, for the MCV of Definition 5: semantic order only needs to wait for the messages of MC(e)."""
    if last_event_kind(past) != "send":
        return True
    events, MCV = known_events(process, past), last_clocks(process, past).MCV
    depends_on = semantic_past(process, past, len(past.events))
    return all(is_in_prefix(event, MCV) for event in depends_on if events[event].event.kind == "send")


@gk_claim("C-GK-L1", "MCV(e) <= ECV(e), and every event on which e depends is within MCV(e), for all e")
def definition_5_meets_definition_3(process: int, past: Past) -> bool:
    """Lemma 1, read as a statement about all events (GK-6a)."""
    ECV, MCV = last_clocks(process, past)
    depends_on = semantic_past(process, past, len(past.events))
    return vector_leq(MCV, ECV) and all(is_in_prefix(event, MCV) for event in depends_on)


@gk_claim(
    "C-GK-L1-sends",
    "at sends and internal events e, MCV(e) <= ECV(e), and MCV(e) includes every event on which e depends",
)
def definition_5_meets_definition_3_at_sends(process: int, past: Past) -> bool:
    """Lemma 1, read as a statement about all events except deliveries (GK-6b)."""
    return last_event_kind(past) == "delivery" or definition_5_meets_definition_3(process, past)


@gk_claim("C-GK-D45", "Definitions 4 and 5 define the same MCV")
def definitions_agree(process: int, past: Past) -> bool:
    """Section 3.1, which presents both definitions as equivalent (GK-17)."""
    return last_clocks(process, past, definition=4) == last_clocks(process, past)


@gk_claim("C-GK-DS", "MCV is a maximum of ECVs of past events; MC holds the sends of its deliveries")
def MC_is_a_prefix(process: int, past: Past) -> bool:
    """Check that MC is closed under happens-before (Section 3.1, between Definitions 4 and 5)."""
    events, MCV = known_events(process, past), last_clocks(process, past).MCV
    # The maximum of all ECVs that fit within MCV must be MCV itself.
    highest: Vector = {}
    for known in events.values():
        if vector_leq(known.clocks.ECV, MCV):
            highest = vector_max(highest, known.clocks.ECV)
    return highest == MCV and has_sends_of_its_deliveries(MCV, events)


@gk_claim(
    "C-GK-PR1", "a process can compute MCV from its previous event, the latest local dependency and the received copy"
)
def model_computes_MCV(process: int, state: GKState, past: Past) -> bool:
    """Property 1: the MCV that the model computes is that of Definition 5 (GK-5, GK-11c)."""
    MCV = last_clocks(process, past).MCV
    return tuple(MCV.get(j, 0) for j in range(1, len(state.MCV) + 1)) == state.MCV


@gk_claim("C-GK-PR2", "MCV and SENT_PREV do not decrease")
def MCV_does_not_decrease(process: int, before: GKState, after: GKState, past: Past) -> bool:
    """Property 2, for the MCV of Definition 5 and for the MCV and PREV that the model stores."""
    *_, old, new = event_clocks(process, past)
    is_monotonic = all(a <= b for a, b in zip(before.MCV, after.MCV, strict=True))
    return vector_leq(old.MCV, new.MCV) and is_monotonic and matrix_leq(as_counts(before.PREV), as_counts(after.PREV))


@gk_claim("C-GK-L2", "SENT_PREV + SENT_CONC = SENT_ECV")
def matrices_count_the_past(process: int, state: GKState, past: Past) -> bool:
    """Lemma 2: PREV and CONC together count all messages sent in the causal past."""
    known, ECV = known_pasts(process, past), last_clocks(process, past).ECV
    return matrix_sum(state.PREV, state.CONC) == count_sent_within(known, ECV, len(state.DELIV))


@gk_claim("C-GK-L2-msg", "on a copy, SENT_PREV + SENT_CONC = SENT_ECV before the send")
def copy_counts_the_past(packet: Packet, past: Past) -> bool:
    """Lemma 2, for the matrices on a packet."""
    SP, SC, *_ = packet.control
    known = known_pasts(packet.sender, past)
    return matrix_sum(SP, SC) == count_sent_within(known, last_clocks(packet.sender, past).ECV, len(SP))


@gk_claim("C-GK-L3", "SENT_PREV[j] counts exactly the messages that j sent up to event MCV[j]")
def PREV_counts_MC(process: int, state: GKState, past: Past) -> bool:
    """Lemma 3: PREV counts the messages sent inside the prefix MC."""
    MCV = last_clocks(process, past).MCV
    return as_counts(state.PREV) == count_sent_within(known_pasts(process, past), MCV, len(state.DELIV))


@gk_claim("C-GK-L3-msg", "SENT_PREV on a copy counts exactly the other messages sent up to MCV")
def PREV_of_a_copy_counts_MC(model: Any, process: int, before: GKState, event: Any, past: Past) -> bool:
    """Lemma 3, for the matrices that a send attaches."""
    known, MCV = known_pasts_before_last(process, past), last_clocks(process, past).MCV
    expected = count_sent_within(known, MCV, len(before.DELIV))
    return all(as_counts(control.SP) == expected for control in attached_controls(model, before, event, past))


@gk_claim("C-GK-L4", "SENT_CONC[j] counts exactly the messages that j sent after MCV[j], up to ECV[j]")
def CONC_counts_the_rest(process: int, state: GKState, past: Past) -> bool:
    """Lemma 4: CONC counts the messages sent in the causal past but outside the prefix MC."""
    known, (ECV, MCV), n = known_pasts(process, past), last_clocks(process, past), len(state.DELIV)
    expected = matrix_difference(count_sent_within(known, ECV, n), count_sent_within(known, MCV, n))
    return as_counts(state.CONC) == expected


@gk_claim("C-GK-L4-msg", "SENT_CONC on a copy counts exactly the other messages sent after MCV (GK-15b)")
def CONC_of_a_copy_counts_the_rest(model: Any, process: int, before: GKState, event: Any, past: Past) -> bool:
    """Lemma 4, for the matrices that a send attaches, not counting the new message."""
    known, (ECV, MCV), n = known_pasts_before_last(process, past), last_clocks(process, past), len(before.DELIV)
    expected = matrix_difference(count_sent_within(known, ECV, n), count_sent_within(known, MCV, n))
    return all(as_counts(control.SC) == expected for control in attached_controls(model, before, event, past))


@gk_claim(
    "C-GK-L4-msg-own",
    "SENT_CONC on a copy counts exactly the messages sent after MCV, possibly including its own (GK-15a)",
)
def CONC_of_a_copy_counts_its_own(model: Any, process: int, before: GKState, event: Any, past: Past) -> bool:
    """Lemma 4, for the matrices that a send attaches, counting the new message."""
    known, (ECV, MCV), n = known_pasts(process, past), last_clocks(process, past), len(before.DELIV)
    expected = matrix_difference(count_sent_within(known, ECV, n), count_sent_within(known, MCV, n))
    return all(as_counts(control.SC) == expected for control in attached_controls(model, before, event, past))


@gk_claim("C-GK-RST", "SENT_PREV + SENT_CONC is the SENT of Raynal, Schiper and Toueg")
def matrices_sum_to_RST_matrix(process: int, state: GKState, past: Past) -> bool:
    """Section 2: the two matrices split the single matrix of Raynal, Schiper and Toueg (RST)."""
    return matrix_sum(state.PREV, state.CONC) == RST_matrix(process, past, len(state.DELIV))


@gk_claim("C-GK-RST-msg", "a copy of a send with MCV = ECV carries RST's matrix as SENT_PREV, no more")
def copy_carries_RST_matrix(model: Any, process: int, before: GKState, event: Any, past: Past) -> bool:
    """Section 2: if MC is the whole causal past, GK is the algorithm of Raynal, Schiper and Toueg (RST). That is so
    when MCV = ECV, and at every send if `model.precedence` is "b"."""
    ECV, MCV = last_clocks(process, past)
    if MCV != ECV and model.precedence == "a":
        return True
    SENT, controls = matrix_sum(before.PREV, before.CONC), attached_controls(model, before, event, past)
    return all(as_counts(SP) == SENT == matrix_sum(SP, SC) for SP, SC, *_ in controls)


@gk_claim("C-GK-FC", "a copy waits only for messages in the prefix MC of its send, and for older ones on its channel")
def only_MC_is_enforced(model: Any, process: int, before: GKState, event: Any, past: Past) -> bool:
    """Section 3.4: false causality is enforced inside MC x MC only. A copy to d waits for the messages in column d of
    SP; a FIFO channel delivers the sender's own older messages to d first in any case."""
    if not isinstance(event, Message):
        return True
    MCV, n = last_clocks(process, past).MCV, len(before.DELIV)
    MC = count_sent_within(known_pasts(process, past), MCV, n)
    copies = zip(sorted(event.dests), attached_controls(model, before, event, past), strict=True)
    other_rows = [row for row in range(n) if row + 1 != process]
    return all(as_counts(control.SP)[row][d - 1] <= MC[row][d - 1] for d, control in copies for row in other_rows)


@gk_claim("C-GK-SZ", "a copy carries 2n^2 counters")
def copy_has_two_matrices(model: Any, packet: Packet) -> bool:
    """Section 3.4: the control information of a packet is two n-by-n matrices."""
    return bool(model.control_units(packet) == 2 * len(packet.control.SP) ** 2)


def last_event_kind(past: Past) -> str:
    """Return "send", "delivery" or "internal" for the last local event; "" for the initial event."""
    return past.events[-1].kind if past.events else ""


def attached_controls(model: Any, before: GKState, event: Any, past: Past) -> list[GKControl]:
    """Return the control information on each copy that the last event of `past` sent; empty if it is no send."""
    if not isinstance(event, Message):
        return []
    return [packet.control for packet in sent_copies(model, before, event, past)]


def sent_copies(model: Any, before: GKState, message: Message, past: Past) -> list[Packet]:
    """Return the copies of the send that ends `past`. They come from `send`, since a variant may have changed it."""
    steps = iter_steps(model.send(before, message))
    step = next(step for step in steps if step.depends_on == past.events[-1].depends_on)
    return [packet for packet in step.packets if isinstance(packet, Packet)]
