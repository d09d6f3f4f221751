"""Kernels that find which send the model means when it delivers or relays a message, as `core.semantics` does.

Sender and number usually tell. But a restarted process counts from 1 again, so "message 1 of P" may be its send before
the crash or the one after. A send's *incarnation* (`earlier`) is the number of sends before its sender's last restart.
A message's `tag` is its incarnation, or negative if it has none; NAME_ONLY means that it has no destinations either.
"""

# mypy: disable-error-code="no-untyped-def, assignment"

from __future__ import annotations

import numpy as np

from precede.checker.core.incarnations import NAME_ONLY
from precede.checker.support.native.kernels import inlined, kernel
from .causal_pasts import is_delivered

CURRENT, ARRIVED, IN_PAST = 1, 2, 4
"""Where a candidate was found. The lower rank wins."""

WRONG_DESTINATIONS = -1
"""Returned in place of an event when only the destinations fail to match."""


@inlined
def matches_id(sends, event, messages, message):
    """Return whether a send has the message's sender and number, and its incarnation if the message has one."""
    return (
        sends.sender[event] == messages.sender[message]
        and sends.number[event] - sends.earlier[event] == messages.number[message]
        and (messages.tag[message] < 0 or messages.tag[message] == sends.earlier[event])
    )


@kernel
def find_best_event(pasts, sends, held, items, past, in_step, messages, message, rules, delivers):
    """Choose among the sends that match `message`; the arguments and the result are those of `find_event`.

    Prefer the message of this step, then a held one, then one in the past of the process (`mine`) or of this step's
    message (`carried`); among equals, the newest. If `delivers`, the order is instead: the oldest undelivered one that
    is held or this step's; this step's; the oldest undelivered one in a past; the newest of the rest.
    """
    sender = messages.sender[message]
    if not 0 <= sender < pasts.newest.shape[1]:
        return 0
    best, best_key = 0, 0
    current, item = np.int64(in_step), np.int64(items)
    mine = np.int64(pasts.newest[past, sender])
    carried = np.int64(pasts.newest[sends.past[in_step], sender] if in_step > 0 else 0)
    while current > 0 or item > 0 or mine > 0 or carried > 0:
        if current > 0:
            event, rank, current = current, CURRENT, 0
        elif item > 0:
            event, rank, item = np.int64(held.event[item]), ARRIVED, np.int64(held.rest[item])
        elif mine > 0:
            event, rank, mine = mine, IN_PAST, np.int64(pasts.newest[sends.past[mine], sender])
        else:
            event, rank, carried = carried, IN_PAST, np.int64(pasts.newest[sends.past[carried], sender])
        if not matches_id(sends, event, messages, message):
            continue
        if messages.tag[message] == NAME_ONLY:
            fits = (rules.dest_bits[sends.dests[event]] >> np.uint64(pasts.owner[past])) & np.uint64(1) != np.uint64(0)
        else:
            fits = messages.dests[message] == sends.dests[event]
        if not fits:
            best = best if best > 0 else WRONG_DESTINATIONS
            continue
        age = -np.int64(sends.number[event])
        if delivers and not is_delivered(pasts, sends, rules.per_process, past, event):
            rank, age = IN_PAST - 1 if rank == IN_PAST else 0, -age
        elif delivers and rank == ARRIVED:
            rank = IN_PAST
        key = (rank << 32) + age
        if best <= 0 or key < best_key:
            best, best_key = event, key
    return best


@inlined
def find_event(pasts, sends, held, items, past, in_step, messages, message, rules, delivers):
    """Return the send event that `message` refers to, 0 if there is none, or WRONG_DESTINATIONS.

    `in_step` is the event that the step sends or receives, or 0; `items` lists the arrivals. `delivers`: the message is
    delivered by a step other than a send.
    """
    is_current = (
        in_step > 0
        and matches_id(sends, in_step, messages, message)
        and messages.dests[message] == sends.dests[in_step]
    )
    if is_current and (items == 0 or not delivers):
        return np.int64(in_step)
    return find_best_event(pasts, sends, held, items, past, in_step, messages, message, rules, delivers)
