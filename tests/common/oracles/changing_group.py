"""Checks what the applications of a group with changing members have seen. It imports nothing of precede."""

from collections import Counter
from itertools import pairwise

from tests.common.oracles.causal_delivery import Faults, find_faults


def find_faults_across_epochs(rosters, histories):
    """Return the `Faults` of a run.

    `rosters` has, for each epoch from 1, the *life* that has each member's number; a replacement is a new life.
    `histories` has the events of each life: ("send", id, destinations), ("deliver", id) or ("undeliverable", id), where
    an id is (epoch, sender, number) and the numbers of a sender rise.

    A message between two lives that outlast its epoch is lost unless it is delivered. If a member has left at the end
    of that epoch, it may be undeliverable instead. A delivery before one of an earlier epoch counts as early.
    """
    faults = Faults()
    for life, events in histories.items():
        outcomes = Counter(id for kind, id, *_ in events if kind != "send")
        faults.doubled += outcomes.total() - len(outcomes)
        faults.invented += sum(life not in rosters[epoch - 1].values() for epoch, *_ in outcomes)
        faults.early += sum(a > b for a, b in pairwise(id[0] for kind, id, *_ in events if kind == "deliver"))
    for epoch, (roster, following) in enumerate(pairwise([*rosters, rosters[-1]]), 1):
        parts = {
            member: [(kind, id[1:], *rest) for kind, id, *rest in histories[life] if id[0] == epoch]
            for member, life in roster.items()
        }
        within = find_faults({p: [event for event in parts[p] if event[0] != "undeliverable"] for p in parts})
        faults.early += within.early
        faults.invented += within.invented
        faults.lost += _count_lost(parts, {member for member in roster if following.get(member) == roster[member]})
    return faults


def _count_lost(parts, survivors):
    allowed = ("deliver",) if survivors == parts.keys() else ("deliver", "undeliverable")
    arrived = {(id, member) for member in survivors for kind, id, *_ in parts[member] if kind in allowed}
    sends = [event for member in survivors for event in parts[member] if event[0] == "send"]
    return sum((id, member) not in arrived for _, id, to in sends for member in survivors.intersection(to))
