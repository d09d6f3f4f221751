"""Extends the base theory with message counters per group. A message's group is its sender plus its destinations."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache

from precede.models import Message

from ..lifting import terms as f
from ..lifting.algorithm import ME, NUMBER, SENDER
from ..lifting.evaluation import Tables
from ..lifting.groups import bits, group_of
from ..lifting.terms import GROUP, INT, PROCESS, ZERO, Symbol, Term, and_, eq, forall, implies, le, or_
from .clocks import OF_COPY, OF_STATE, k, t, u, within

LATEST_IN = Symbol("latest in group", (PROCESS, INT, GROUP), INT)
"""latest(k, t, g): the number of the latest of the first t messages of k in the group g; 0 if there is none."""
AMOUNT_IN = Symbol("amount in group", (PROCESS, INT, GROUP), INT)
"""count_in(k, t, g): how many of the first t messages of k are in the group g."""
g = f.variable("g", GROUP)


@cache
def axioms(step: str) -> list[Term]:
    """Return the axioms of the group counters. They mirror those of the counters per destination."""
    latest, amount, own = LATEST_IN(k, t, g), AMOUNT_IN(k, t, g), group_of(k, u)
    found = [
        forall([k, t, g], implies(le(ZERO, t), or_(
            eq(latest, ZERO), and_(within(latest, t), eq(group_of(k, latest), g))))),
        forall([k, t, u], implies(within(u, t), le(u, LATEST_IN(k, t, own)))),
        forall([k, t, g], implies(le(ZERO, t), and_(le(ZERO, amount), eq(eq(amount, ZERO), eq(latest, ZERO))))),
        forall([k, t, u, g], implies(and_(le(ZERO, u), le(ZERO, t)), eq(
            le(amount, AMOUNT_IN(k, u, g)), le(latest, u)))),
    ]  # fmt: skip
    if step in ("send", "receive"):
        sender, past = (ME, OF_STATE) if step == "send" else (SENDER, OF_COPY)
        before = AMOUNT_IN(sender, past.known(sender), g)
        after = f.ite(eq(g, group_of(sender, NUMBER)), f.shifted(before, 1), before)
        found.append(forall([g], eq(AMOUNT_IN(sender, NUMBER, g), after)))
    return found


def tables_of(messages: Iterable[Message]) -> Tables:
    """Compute the group counters for these messages, which are a prefix of each sender's messages."""
    found: Tables = {LATEST_IN: {}, AMOUNT_IN: {}}
    numbers: dict[int, dict[int, list[int]]] = {}
    for sender, number, dests in sorted(messages):
        numbers.setdefault(sender, {}).setdefault(bits({sender, *dests}), []).append(number)
        for group, some in numbers[sender].items():
            found[LATEST_IN][sender, number, group], found[AMOUNT_IN][sender, number, group] = some[-1], len(some)
    return found
