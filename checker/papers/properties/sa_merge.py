"""Checks whether a delivery restores counts that a send had cleared, in the algorithm of Sanchez and Alvarez.

Cell M[k][d] of a process's matrix counts messages from k to d that d must deliver first. A send to d clears the other
senders' cells in column d, to keep the matrix sparse. But a delivery takes the maximum of M and the packet's matrix, so
an old count may come back. Example: P1 clears the cell (P2, P3) by sending to P3, and then delivers a message of P2
that still carries that cell.
"""

from typing import Any

from precede.checker.core.causal_past import Past
from precede.models import Packet
from precede.models.sa import SA, SAState
from .ks_quantities import known_before_event
from .registry import sa_claim
from .sa import extras_possible, user_messages


@sa_claim("C-SA-back", "a zero cell becomes non-zero only for a message that was not known before")
def zeroed_cells_stay_zero(model: SA, process: int, before: SAState, event: Any, after: SAState, past: Past) -> bool:
    """Check that a delivery fills no zero cell with the count of a message that the process already knew.

    It is checked only while no extra (control) message can have been sent, since causal pasts omit them.
    """
    if not isinstance(event, Packet) or extras_possible(model, past, len(before.M)):
        return True
    known = known_before_event(process, event, past)
    # A count stands for the message with that position in its channel.
    for k, (old, new) in enumerate(zip(before.M, after.M, strict=True), 1):
        for d, (old_count, count) in enumerate(zip(old, new, strict=True), 1):
            if count and not old_count and user_messages(past, k, d)[count - 1] in known:
                return False
    return True
