"""The entries by which a node makes a send or a confirmation durable at once, without committing its store records.

A restart gives the entries to the restored core again. The core had no other input between the last commit and the
sends, and none of their packets has left, so each message gets the number and the dependencies that it had before.
"""

from collections.abc import Iterable
from io import BytesIO

import msgpack

from .core import PREVIOUS, Core, Dependency, Outgoing
from .events import Sent
from .node_record import report_damage


class RedoEncoder:
    """Makes entries: `[payload, destinations, event or nil]` for a send, and the inbox position for a confirmation.

    Entries that wait together may be joined, and appended as one.
    """

    def __init__(self) -> None:
        self._pack = msgpack.Packer(buf_size=1024).pack

    def encode_send(self, sent: Sent, depends_on: Dependency) -> bytes:
        """Return the entry of a message that the core has sent."""
        event = None  # as in `Outgoing`: the message depends on the previous event
        if depends_on is not PREVIOUS:
            event = depends_on.event if depends_on else 0  # 0: on nothing
        entry: bytes = self._pack((sent.payload, tuple(sent.to), event))
        return entry

    def encode_confirmation(self, position: int) -> bytes:
        """Return the entry that confirms the deliveries up to this inbox position."""
        entry: bytes = self._pack(position)
        return entry


def redo(core: Core, entries: Iterable[bytes]) -> None:
    """Repeat the sends and confirmations at a core that has just been restored. Raises StorageError."""
    confirmed = 0
    with report_damage():
        for entry in msgpack.Unpacker(BytesIO(b"".join(entries)), use_list=False):
            if type(entry) is int:
                confirmed = max(confirmed, entry)
            else:
                payload, to, event = entry
                core.enqueue(Outgoing(payload, frozenset(to), event))
        core.skip(confirmed)
