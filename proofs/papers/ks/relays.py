"""A conditional update of causal pasts, for relays that forward a message and may also be among its destinations."""

from __future__ import annotations

import z3
from z3 import If

from precede.proofs.framework.pasts import Pasts


def ite_pasts(condition: z3.BoolRef, one: Pasts, other: Pasts) -> Pasts:
    """Return the pasts `one` if the condition holds, and `other` otherwise."""
    return Pasts(
        sent=lambda m: If(condition, one.sent(m), other.sent(m)),
        past=lambda p, m: If(condition, one.past(p, m), other.past(p, m)),
        delivered=lambda p, m, d: If(condition, one.delivered(p, m, d), other.delivered(p, m, d)),
        covered=lambda p, m, d: If(condition, one.covered(p, m, d), other.covered(p, m, d)),
        newest=lambda p, q: If(condition, one.newest(p, q), other.newest(p, q)),
        latest=lambda p, m, d: If(condition, one.latest(p, m, d), other.latest(p, m, d)),
    )
