"""Checks whether a delivery restores counts that a send had cleared, in the algorithm of Sanchez and Alvarez.

Cell M[k][d] of a process's matrix counts messages from k to d. A delivery merges the packet's matrix into M.
"""

from __future__ import annotations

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
    for k, (old, new) in enumerate(zip(before.M, after.M, strict=True), 1):
        for d, (old_count, count) in enumerate(zip(old, new, strict=True), 1):
            if count and not old_count and user_messages(past, k, d)[count - 1] in known:
                return False
    return True
