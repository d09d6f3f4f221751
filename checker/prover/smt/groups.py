"""Groups: sets of processes as single SMT values, so that an algorithm can use them as keys of its counters.

In a finite interpretation a group is an integer whose bit p - 1 says whether process p is a member.
"""

from __future__ import annotations

from collections.abc import Iterable

from . import terms as t
from .terms import BOOL, GROUP, INT, PROCESS, Symbol, Term

DEST = Symbol("dest", (PROCESS, INT, PROCESS), BOOL)
"""dest(k, t, d): message t of process k goes to d."""
MEMBER = Symbol("member", (GROUP, PROCESS), BOOL)
_K, _T, _P = t.fresh(PROCESS), t.fresh(INT), t.fresh(PROCESS)
_MESSAGE_GROUP = t.make_binder("group", GROUP, [_P], t.or_(DEST(_K, _T, _P), t.eq(_P, _K)))


def message_group(sender: Term, number: Term) -> Term:
    """Return the group of a message: its sender and its destinations."""
    return t.substitute(_MESSAGE_GROUP, {_K: sender, _T: number})


def group(p: Term, test: Term) -> Term:
    """Return the group of all p that satisfy the test."""
    if test.data == MEMBER and test.args[1] is p and p not in test.args[0].free:
        return test.args[0]
    for goes, is_sender in (test.args, test.args[::-1]) if test.op == "or" and len(test.args) == 2 else ():
        if goes.data == DEST and goes.args[2] is p and is_sender in (t.eq(p, goes.args[0]), t.eq(goes.args[0], p)):
            found = message_group(*goes.args[:2])  # one term, however the model writes it
            if p not in found.free:
                return found
    return t.make_binder("group", GROUP, [p], test)


def to_bitmask(processes: Iterable[int]) -> int:
    """Encode a set of processes as a concrete group."""
    return sum(1 << (p - 1) for p in set(processes))


def from_bitmask(group_bits: int) -> frozenset[int]:
    """Return the processes of a concrete group."""
    return frozenset(p + 1 for p in range(group_bits.bit_length()) if group_bits >> p & 1)
