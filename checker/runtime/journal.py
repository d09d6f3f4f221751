"""Collects the changes to a node's durable state, a set of store records that any key-value store can keep.

| key | record |
|---|---|
| `node` | the format's version, the group and its members, all counters, and the checksum of all records |
| `state` | the state of the model |
| `out:P:N` | packet N to process P, until P acknowledges it |
| `held:P:N` | packet N from process P, until the model takes it |
| `content:S:N` | message N of process S, while a model with buffers or relays may still deliver or transmit it |
| `delivery:N` | delivery N, until the application confirms it |
| `copy:P:N` | this node's message N, which such a model has not transmitted straight to P, until P has delivered it |
| `kept:N` | delivered messages of one sender, until all their destinations have them |
| `stable:S` | how far each process has the messages of process S |
| `order:N` | the order of some of the latest deliveries, if the model keeps a total order |
| `handed:N` | what a survivor has handed over, until the epoch ends |
| `outbox:N` | a message that the node has accepted, until the model can send it |
| `undeliverable:N` | a message that will never be delivered, until the application dismisses it |

From `held` to `handed`, except in `delivery`, processes and messages have the model's numbers.
"""

from collections import OrderedDict
from collections.abc import Callable, Mapping
from zlib import crc32

import msgpack

from .codec import unpack

STORED_VERSION = 4
EPOCH_KINDS = ("out:", "held:", "content:", "copy:", "kept:", "stable:", "order:", "handed:")
"""The records that end with their epoch."""
_NUMBERED_KINDS = (*EPOCH_KINDS, "delivery:", "outbox:", "undeliverable:")

Changes = dict[str, bytes | None]
"""New records by key; None deletes one."""


class Journal:
    """The changes since the last `take`."""

    def __init__(self) -> None:
        self._changes: Changes = {}
        self._written: dict[str, bytes] = {}
        """The last value of each key that `replace` has set."""
        self._deleted: set[str] = set()
        """The keys of the stored records that have been removed, even if they were added again."""
        self._checksums: dict[str, int] = {}
        """The CRC-32 of each stored record with its key."""
        self.checksum = 0
        """The sum of these, modulo 2 ** 32. It follows the changes at each `take`, without reading all records."""

    def restore(self, stored: Mapping[str, bytes]) -> None:
        """Begin with these records. Keys that are not the core's do not count."""
        self._changes = {key: stored[key] for key in stored if key == "state" or str(key).startswith(_NUMBERED_KINDS)}
        self.take()

    def forget_changes(self) -> None:
        """Drop the changes since the last `take`, since their records are stored already."""
        self._changes = {}

    def add(self, key: str, record: bytes) -> None:
        """Add a record under a key that is not in use. Just before `take`, it may also replace one."""
        self._changes[key] = record

    def remove(self, key: str) -> None:
        """Delete a record. One that was added since the last `take` never reaches the store."""
        if self._changes.pop(key, None) is None or key in self._deleted:
            self._changes[key] = None
            self._deleted.add(key)

    def remove_kinds(self, kinds: tuple[str, ...]) -> None:
        """Delete all records whose keys start with one of these strings."""
        for key in [key for key in self._checksums | self._changes if key.startswith(kinds)]:
            self.remove(key)

    def replace(self, key: str, record: bytes) -> None:
        """Set a record that is never deleted, unless it has this value already."""
        if self._written.get(key) != record:
            self._changes[key] = self._written[key] = record

    def take(self) -> Changes:
        """Return the changes, and forget them."""
        changes, self._changes = self._changes, {}
        self._deleted.clear()
        checksums, total = self._checksums, self.checksum
        for key, record in changes.items():
            total -= checksums.pop(key, 0)
            if record is not None:
                checksums[key] = checksum = crc32(record, crc32(key.encode()))
                total += checksum
        self.checksum = total % 2**32
        return changes


def list_records(stored: Mapping[str, bytes], kind: str) -> list[tuple[tuple[int, ...], bytes]]:
    """Return the records of one kind, such as "out", each with the numbers in its key, sorted by those."""
    keys = (key for key in stored if key.startswith(f"{kind}:"))
    return sorted((tuple(map(int, key.split(":")[1:])), stored[key]) for key in keys)


class RecordList[Item]:
    """`items` by their index, oldest first, that survive a restart. The `journal` has each under `kind:index`.

    An item is a named tuple of scalars and of frozensets of numbers, which `build` makes from its fields.
    """

    def __init__(self, kind: str, build: Callable[..., Item], journal: Journal | None) -> None:
        self._kind, self._build, self._journal = kind, build, journal
        self.items: OrderedDict[int, Item] = OrderedDict()

    def append(self, item: Item) -> int:
        """Add an item at the end, and return its index."""
        index = next(reversed(self.items), 0) + 1
        self.items[index] = item
        if self._journal:
            self._journal.add(f"{self._kind}:{index}", msgpack.packb(item, default=sorted, buf_size=1024))
        return index

    def remove(self, index: int) -> None:
        """Remove the item with this index."""
        del self.items[index]
        if self._journal:
            self._journal.remove(f"{self._kind}:{index}")

    def restore(self, stored: Mapping[str, bytes]) -> None:
        """Go on from the stored records."""
        for (index,), data in list_records(stored, self._kind):
            fields = (frozenset(field) if type(field) is tuple else field for field in unpack(data))
            self.items[index] = self._build(*fields)
