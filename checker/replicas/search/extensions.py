"""Lists what one replica can do without making an operation: receipts, duplicates, losses and reloads, in any order.

Such a sequence of steps is an *extension*. It depends only on which packets exist, and not on their contents, so the
search in `updates` can share the lists among its states.
"""

from functools import lru_cache
from typing import NamedTuple

from ..execution import Move
from ..knowledge import Knowledge
from .findings import FAULT_OF_MOVE, NO_FAULT, Faults


class Packet(NamedTuple):
    """What operation `number` of `sender` broadcast. It surely `carries` some updates, and contains or depends on at
    most those in `past`. `after` has the packets that the channel delivers before it."""

    sender: int
    number: int
    bit: int  # the bit of its operation
    carries: int
    past: int
    after: int


class Extension(NamedTuple):
    """Steps of one replica after an operation cut: those of the extension with index `parent`, and one more.

    That step gives the replica the input with index `input`: a packet, or after all packets the reload; None is a loss.
    A duplicate appears in `moves` as a second receipt, and counts as two `steps`.
    """

    parent: int
    input: int | None
    moves: tuple[Move, ...]
    steps: int
    knowledge: Knowledge  # after these steps
    faults: Faults  # those that they use


@lru_cache(maxsize=4096)
def list_extensions(
    me: int, knowledge: Knowledge, packets: tuple[Packet, ...], spare: Faults, may_skip: bool, max_steps: int
) -> list[Extension]:
    """Return all extensions of a replica, the empty one first. A loss is a step if later packets `may_skip` it."""
    extensions = [Extension(parent=-1, input=None, moves=(), steps=0, knowledge=knowledge, faults=NO_FAULT)]

    def extend(parent: int, input: int | None, move: Move, known: Knowledge, fault: Faults) -> None:
        before = extensions[parent]
        steps, faults = before.steps + 1 + fault.duplicates, before.faults.plus(fault)
        if steps <= max_steps and faults.fits(spare):
            extensions.append(Extension(parent, input, (*before.moves, move), steps, known, faults))

    for parent, extension in enumerate(extensions):  # the list grows
        known = extension.knowledge
        extend(parent, len(packets), Move("reload", me), known, FAULT_OF_MOVE["reload"])
        for index, packet in enumerate(packets):
            receipt = Move("receive", me, packet.number, packet.sender)
            informed = known.learn(packet.carries, packet.past, packet.bit)
            # A packet that was taken before can only come as a duplicate. A new one must wait for those in its `after`.
            if known.taken & packet.bit:
                extend(parent, index, receipt, informed, FAULT_OF_MOVE["duplicate"])
            elif not packet.after & ~known.taken:
                extend(parent, index, receipt, informed, NO_FAULT)
                if may_skip:
                    skipped = known._replace(taken=informed.taken)
                    extend(parent, None, receipt._replace(kind="lose"), skipped, FAULT_OF_MOVE["lose"])
    return extensions
