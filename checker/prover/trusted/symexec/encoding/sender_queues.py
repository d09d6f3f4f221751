"""Lets a queue for each sender be encoded as one buffer, whose entries have the keys (sender, number).

    pending = [deque() for k in processes]     state.pending(k, t): the queue of k has an entry for a message number t
    pending = {k: {} for k in processes}       state.pending.entry.1(k, t): the dict of k has the key t

The symbolic value stays a list or dict of queues, so each operation keeps its meaning. Only the shape of a queue
changes: the number of its message alone identifies an entry, and all else in it, also the message's sender, is a
function of (k, t). The theory takes k for that sender only once Z3 has proved that they are always equal.

Two conditions make the encoding exact, and are proof obligations of each step (see `cells`): no two entries of a queue
have the same number, and a queue whose order is tracked is in the order of the numbers. Its head is then the entry with
the least number. Packets that overtake each other would break the second one, so on such channels the order is dropped.

Reading a defaultdict adds an empty queue. So it is encoded with a queue for every process, and `operations.dicts` lets
the key of an empty one be there or not.
"""

from collections.abc import Iterator
from dataclasses import replace

from precede.models import Message
from ...smt.terms import BOOL, INT, PROCESS
from .shapes import ENTRY, QUEUE, SORTED, AnyOrder, Entries, Fields, Padded, Scalar, Shape, Vector, has_message


def key_by_sender(shape: Shape, keeps_order: bool = True, key_offset: int = 0) -> Shape:
    """Return the shape in which each queue of messages in a list or dict by process `is_sender_queue`.

    The entry of a dict for the number t has the key t + `key_offset`.
    """
    match shape:
        case Vector(item=Entries() as queue):
            return replace(shape, item=_key_by_number(queue, keeps_order, key_offset))
        case Entries(item=Fields(parts=(Scalar() as key, Entries() as queue))) if shape.kind is dict:
            item = Fields(tuple, (key, _key_by_number(queue, keeps_order, key_offset)))
            return replace(shape, item=item) if key.sort == PROCESS else shape
        case Fields():
            return replace(shape, parts=tuple(key_by_sender(part, keeps_order, key_offset) for part in shape.parts))
    return shape


def _key_by_number(queue: Entries, keeps_order: bool, key_offset: int) -> Entries:
    """Return the shape of one sender's queue, or else the given one. A dict must have a number as its key."""
    if not isinstance(queue.item, Fields) or not has_message(queue.item):
        return queue
    if queue.kind is dict and queue.item.parts[0] == Scalar(INT) and not queue.is_ordered:
        entry = _leave_key(queue.item.parts[1], needs_number=False)
        return replace(queue, item=Fields(tuple, (Scalar(INT, key_offset), entry)))
    if not queue.is_sequence or queue.kind is SORTED:
        return queue
    kind = QUEUE if queue.kind is QUEUE and keeps_order else AnyOrder
    return replace(queue, kind=kind, item=_leave_key(queue.item, needs_number=True))


def _leave_key(entry: Shape, needs_number: bool) -> Shape:
    """Return the shape of an entry whose key is only the number of its first Message, or is empty."""
    if isinstance(entry, Scalar) and entry.sort in (BOOL, INT, PROCESS):
        return replace(entry, is_key=needs_number)
    if not isinstance(entry, Fields) or entry.kind is Padded:
        return entry
    holders = (i for i, part in enumerate(entry.parts) if has_message(part))
    place = Message._fields.index("number") if entry.kind is Message else next(holders, None)
    return replace(entry, parts=tuple(_leave_key(x, needs_number and i == place) for i, x in enumerate(entry.parts)))


def find_flat_buffers(shape: Shape, path: str) -> Iterator[tuple[str, Entries]]:
    """Yield each list or dict of sender queues as a dict from (sender, number): its path, and that shape."""
    if isinstance(shape, Fields):
        for name, part in shape.with_paths(path):
            yield from find_flat_buffers(part, name)
    elif isinstance(shape, Vector) and isinstance(shape.item, Entries) and shape.item.is_sender_queue:
        yield path, _flatten(shape.item)
    elif isinstance(shape, Entries) and shape.sender_queue:
        yield f"{path}{ENTRY}.1", _flatten(shape.sender_queue)


def _flatten(queue: Entries) -> Entries:
    assert isinstance(queue.item, Fields)
    key = Fields(tuple, (Scalar(PROCESS), Scalar(INT)))
    return Entries(dict, Fields(tuple, (key, queue.item.parts[1] if queue.kind is dict else queue.item)))
