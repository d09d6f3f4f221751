"""Collects the changes to a node's durable state, which is a set of records that any key-value store can keep.

| key | record |
|---|---|
| `node` | the format's version, the algorithm, and all counters |
| `state` | the state of the model |
| `out:P:N` | packet N to process P, until P acknowledges it |
| `held:P:N` | packet N from process P, until the model takes it |
| `content:S:N` | message N of process S, while a model with buffers or relays may still deliver or transmit it |
| `delivery:N` | delivery N, until the application confirms it |
"""

from __future__ import annotations

from collections.abc import Mapping

STORED_VERSION = 1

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

    def add(self, key: str, record: bytes) -> None:
        """Add a record under a key that is not in use."""
        self._changes[key] = record

    def remove(self, key: str) -> None:
        """Delete a record. One that was added since the last `take` never reaches the store."""
        if self._changes.pop(key, None) is None or key in self._deleted:
            self._changes[key] = None
            self._deleted.add(key)

    def replace(self, key: str, record: bytes) -> None:
        """Set a record that is never deleted, unless it has this value already."""
        if self._written.get(key) != record:
            self._changes[key] = self._written[key] = record

    def take(self) -> Changes:
        """Return the changes, and forget them."""
        changes, self._changes = self._changes, {}
        self._deleted.clear()
        return changes


def list_records(stored: Mapping[str, bytes], kind: str) -> list[tuple[tuple[int, ...], bytes]]:
    """Return the records of one kind, such as "out", each with the numbers in its key, sorted by those."""
    keys = (key for key in stored if key.startswith(f"{kind}:"))
    return sorted((tuple(map(int, key.split(":")[1:])), stored[key]) for key in keys)
