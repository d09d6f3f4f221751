"""Extends the base theory with message counters per group. A message's group is its sender plus its destinations."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache

from precede.models import Message
from ...smt import terms as f
from ...smt.evaluation import Tables
from ...smt.groups import message_group, to_bitmask
from ...smt.terms import GROUP, INT, PROCESS, ZERO, Symbol, Term, and_, eq, forall, implies, le, or_
from ...symexec.algorithm import ME, NUMBER, SENDER
from .axioms import COPY_PAST, STATE_PAST, k, t, u, within

LATEST_IN = Symbol("latest in group", (PROCESS, INT, GROUP), INT)
"""latest(k, t, g): the number of the latest of the first t messages of k in the group g; 0 if there is none."""
COUNT_IN = Symbol("amount in group", (PROCESS, INT, GROUP), INT)
"""count_in(k, t, g): how many of the first t messages of k are in the group g."""
g = f.variable("g", GROUP)


@cache
def group_axioms(step: str) -> list[Term]:
    """Return the axioms of the group counters. They mirror those of the counters per destination."""
    latest, amount, own = LATEST_IN(k, t, g), COUNT_IN(k, t, g), message_group(k, u)
    found = [
        forall([k, t, g], implies(le(ZERO, t), or_(
            eq(latest, ZERO), and_(within(latest, t), eq(message_group(k, latest), g))))),
        forall([k, t, u], implies(within(u, t), le(u, LATEST_IN(k, t, own)))),
        forall([k, t, g], implies(le(ZERO, t), and_(le(ZERO, amount), eq(eq(amount, ZERO), eq(latest, ZERO))))),
        forall([k, t, u, g], implies(and_(le(ZERO, u), le(ZERO, t)), eq(
            le(amount, COUNT_IN(k, u, g)), le(latest, u)))),
    ]  # fmt: skip
    if step in ("send", "receive"):
        sender, past = (ME, STATE_PAST) if step == "send" else (SENDER, COPY_PAST)
        before = COUNT_IN(sender, past.known(sender), g)
        after = f.ite(eq(g, message_group(sender, NUMBER)), f.plus(before, 1), before)
        found.append(forall([g], eq(COUNT_IN(sender, NUMBER, g), after)))
    return found


def tabulate_counters(messages: Iterable[Message]) -> Tables:
    """Compute the group counters for these messages, which are a prefix of each sender's messages."""
    found: Tables = {LATEST_IN: {}, COUNT_IN: {}}
    numbers: dict[int, dict[int, list[int]]] = {}
    for sender, number, dests in sorted(messages):
        numbers.setdefault(sender, {}).setdefault(to_bitmask({sender, *dests}), []).append(number)
        for group, some in numbers[sender].items():
            found[LATEST_IN][sender, number, group], found[COUNT_IN][sender, number, group] = some[-1], len(some)
    return found
