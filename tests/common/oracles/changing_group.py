"""Checks what the applications of a group with changing members have seen. It imports nothing of precede."""

from collections import Counter
from itertools import pairwise

from tests.common.oracles.causal_delivery import Faults, find_faults


def find_faults_across_epochs(rosters, histories, logs=None):
    """Return the `Faults` of a run.

    `rosters` has, for each epoch from 1, the *life* that has each member's number; a replacement is a new life.
    `histories` has the events of each life: ("send", id, destinations), ("deliver", id) or ("undeliverable", id), where
    an id is (epoch, sender, number) and the numbers of a sender rise.

    The *survivors* of an epoch outlast it. A message that one of them has sent or delivered is lost unless all among
    its destinations deliver it. It is excused only if a message in its past was neither sent nor delivered by a
    survivor; if its sender survives, it must then be undeliverable.

    The past of a message is what its sender's node had delivered, even if the application had not read it yet. `logs`
    has the events of each life as its node saw them. Without it, the applications are taken to read at once.

    A delivery before one of an earlier epoch counts as early.
    """
    faults = Faults()
    for life, events in histories.items():
        outcomes = Counter(id for kind, id, *_ in events if kind != "send")
        faults.doubled += outcomes.total() - len(outcomes)
        faults.invented += sum(life not in rosters[epoch - 1].values() for epoch, *_ in outcomes)
        faults.early += sum(a > b for a, b in pairwise(id[0] for kind, id, *_ in events if kind == "deliver"))
    for epoch, (roster, following) in enumerate(pairwise([*rosters, rosters[-1]]), 1):
        parts = _select_epoch(histories, epoch, roster)
        within = find_faults({p: [event for event in parts[p] if event[0] != "undeliverable"] for p in parts})
        faults.early += within.early
        faults.invented += within.invented
        survivors = {member for member in roster if following.get(member) == roster[member]}
        faults.lost += _count_lost(parts, _select_epoch(logs or histories, epoch, roster), survivors)
    return faults


def _select_epoch(histories, epoch, roster):
    return {
        member: [(kind, id[1:], *rest) for kind, id, *rest in histories[life] if id[0] == epoch]
        for member, life in roster.items()
    }


def _count_lost(parts, logged_parts, survivors):
    known = {id for member in survivors for kind, id, *_ in parts[member] if kind != "undeliverable"}
    excused = _find_orphans(logged_parts, known)
    outcomes = {(id, member): kind for member in survivors for kind, id, *_ in parts[member] if kind != "send"}
    sends = [event for events in parts.values() for event in events if event[0] == "send" and event[1] in known]
    lost = 0
    for _, id, to in sends:
        allowed = {"deliver"} | ({"undeliverable", None} if id in excused else set())
        allowed -= {None} if id[0] in survivors else set()
        lost += sum(outcomes.get((id, member)) not in allowed for member in survivors.intersection(to))
    return lost


def _find_orphans(parts, known):
    """Return the messages that are not `known`, and those that have such a one in their past."""
    orphans, count = set(), None
    while count != (count := len(orphans)):
        for events in parts.values():
            is_after_orphan = False
            for kind, id, *_ in events:
                is_after_orphan |= kind != "undeliverable" and (id in orphans or id not in known)
                if is_after_orphan and kind == "send":
                    orphans.add(id)
    return orphans
