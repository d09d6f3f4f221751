"""Kernels that find which send the model means when it delivers or relays a message, as `core.semantics` does.

Sender and number usually tell. But a restarted process counts from 1 again, so "message 1 of P" may be its send before
the crash or the one after. A send's incarnation (`earlier`) is the number of sends before its sender's last restart.
A message's `tag` is its incarnation, or negative if it has none; NAME_ONLY means that it has no destinations either.

`find_event` is the entry point. The *candidate sends* are the sends that the process can know of: the message of the
current step, the messages that it holds, and the sends in its causal past or in that message's.
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.core.incarnations import NAME_ONLY
from precede.checker.support.native.kernels import inlined, kernel
from ..storage.tables import Messages, Sends, SpaceTables
from .causal_pasts import is_addressed, is_delivered

DUE, CURRENT, ARRIVED, UNDELIVERED_IN_PAST, IN_PAST = range(5)
"""The ranks of candidates; the lowest wins. CURRENT is the message of the step, and ARRIVED a held one. The other two
ranks are for deliveries only: DUE is a current or held message that is undelivered."""

WRONG_DESTINATIONS = -1
"""Returned in place of an event when only the destinations fail to match."""


@inlined
def matches_id(sends: Sends, event: int, messages: Messages, message: int) -> bool:
    """Return whether a send has the message's sender and number, and its incarnation if the message has one."""
    return (
        sends.sender[event] == messages.sender[message]
        and sends.number[event] - sends.earlier[event] == messages.number[message]
        and (messages.tag[message] < 0 or messages.tag[message] == sends.earlier[event])
    )


@inlined
def matches_destinations(space: SpaceTables, event: int, messages: Messages, message: int, owner: int) -> bool:
    """Return whether a send has the message's destinations, or if it names none, is addressed to `owner`."""
    if messages.tag[message] == NAME_ONLY:
        return is_addressed(space.rules, space.sends, event, owner)
    return messages.dests[message] == space.sends.dests[event]


@inlined
def order_candidate(space: SpaceTables, past: int, event: int, rank: int, delivers: bool) -> int:
    """Return the key of a send that was found with this rank, in the order of `find_best_event`; the least wins."""
    # The key compares like the pair (rank, number) or (rank, -number): the rank is in the high 32 bits.
    number = space.sends.number[event]
    if delivers and not is_delivered(space.pasts, space.sends, space.rules.per_process, past, event):
        rank = UNDELIVERED_IN_PAST if rank == IN_PAST else DUE
        return (rank << 32) + number  # the oldest first
    if delivers and rank == ARRIVED:
        rank = IN_PAST
    return (rank << 32) - number  # the newest first


@kernel
def find_best_event(
    space: SpaceTables, messages: Messages, message: int, past: int, items: int, in_step: int, delivers: bool
) -> int:
    """Choose among the sends that match `message`; the arguments and the result are those of `find_event`.

    Prefer the message of this step, then a held one, then one in the past of the process (`mine`) or of this step's
    message (`carried`); among equals, the newest. If `delivers`, the order is instead: the oldest undelivered one that
    is held or this step's; this step's; the oldest undelivered one in a past; the newest of the rest.
    """
    pasts, sends, held = space.pasts, space.sends, space.held
    sender = messages.sender[message]
    if not 0 <= sender < pasts.newest.shape[1]:
        return 0
    best, best_key = 0, 0
    current, item = in_step, items
    mine = pasts.newest[past, sender]
    carried = pasts.newest[sends.past[in_step], sender] if in_step > 0 else 0
    # Go through the four sources of candidates in turn. Each variable moves along its list, and is used up at 0.
    while current > 0 or item > 0 or mine > 0 or carried > 0:
        if current > 0:
            event, rank, current = current, CURRENT, 0
        elif item > 0:
            event, rank, item = held.event[item], ARRIVED, held.rest[item]
        elif mine > 0:
            event, rank, mine = mine, IN_PAST, pasts.newest[sends.past[mine], sender]
        else:
            event, rank, carried = carried, IN_PAST, pasts.newest[sends.past[carried], sender]
        if not matches_id(sends, event, messages, message):
            continue
        if not matches_destinations(space, event, messages, message, pasts.owner[past]):
            best = best if best > 0 else WRONG_DESTINATIONS
            continue
        key = order_candidate(space, past, event, rank, delivers)
        if best <= 0 or key < best_key:
            best, best_key = event, key
    return best


@inlined
def find_event(
    space: SpaceTables, messages: Messages, message: int, past: int, items: int, in_step: int, delivers: bool
) -> int:
    """Return the send event that `message` refers to, 0 if there is none, or WRONG_DESTINATIONS.

    `past` is that of the acting process, and `items` the linked list of its held messages (0: empty). `in_step` is the
    event that the step sends or receives, or 0. `delivers` says that the message is delivered, by a step other than a
    send.
    """
    is_current = (
        in_step > 0
        and matches_id(space.sends, in_step, messages, message)
        and messages.dests[message] == space.sends.dests[in_step]
    )
    if is_current and (items == 0 or not delivers):  # by far the most frequent case
        return in_step
    return find_best_event(space, messages, message, past, items, in_step, delivers)
