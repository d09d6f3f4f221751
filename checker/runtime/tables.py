"""The tables in which a node's SQLite file has its records and its redo log.

| table | rows |
|---|---|
| `precede_records` | one for each record. The keys have no index; their row IDs are kept in memory |
| `precede_redo` | the older part of the redo log, in chunks |
| `precede_tail` | exactly one, of a fixed size: a checksum, and the newest part of the redo log |

So appending an entry usually rewrites one page, and even the loss of the last entry is noticed. The checksum (CRC-32)
covers the number of records, the record `log`, and the redo log. The core has a checksum of its own for its records.
"""

from __future__ import annotations

import sqlite3
import struct
from zlib import crc32

from .journal import Changes

PAGE_BYTES = 4096
TAIL_BYTES = 960
"""The tail fits into one page."""
_LOG_KEY = "log"
_TAIL = struct.Struct(f">IH{TAIL_BYTES}s")
"""The checksum, the number of bytes in use, and these bytes."""
_LENGTH_BYTES = 4
"""Each entry of the redo log starts with its length."""
_WRITE_TAIL = "UPDATE main.precede_tail SET value = ? WHERE id = 1"


class DamagedTables(sqlite3.DatabaseError):
    """The tables are not as a node has left them."""


class Tables:
    """The node's tables in `database`. The caller manages transactions, and calls `load` first and after a rollback."""

    def __init__(self, database: sqlite3.Connection) -> None:
        self._cursor = database.cursor()
        self._row_ids: dict[str, int] = {}
        self._last_row_id = 0
        self._log_record = b""
        self._checksum = 0
        self._tail = b""
        self._has_chunks = False

    def create(self) -> None:
        """Create the tables, without any records."""
        execute = self._cursor.execute
        execute("CREATE TABLE precede_records (id INTEGER PRIMARY KEY, key TEXT NOT NULL, value BLOB NOT NULL)")
        execute("CREATE TABLE precede_redo (id INTEGER PRIMARY KEY, value BLOB NOT NULL)")
        execute("CREATE TABLE precede_tail (id INTEGER PRIMARY KEY, value BLOB NOT NULL)")
        execute("INSERT INTO precede_tail VALUES (1, ?)", (_TAIL.pack(self._sum_records(), 0, b""),))

    def load(self) -> list[bytes]:
        """Check the tables, and return the entries of the redo log. Raises DamagedTables."""
        execute = self._cursor.execute
        rows = execute("SELECT key, id FROM main.precede_records").fetchall()
        self._row_ids = dict(rows)
        if len(self._row_ids) < len(rows) or any(type(row_id) is not int for _, row_id in rows):
            raise DamagedTables("a record is there twice, or has no row ID")
        self._last_row_id = max(self._row_ids.values(), default=0)
        self._log_record = self._read_values("precede_records WHERE id = ?", self._row_ids.get(_LOG_KEY))
        chunks = self._read_values("precede_redo ORDER BY id")
        tail_row = self._read_values("precede_tail WHERE id = 1")
        if len(tail_row) != _TAIL.size:
            raise DamagedTables("its checksum is missing")
        self._checksum, length, tail = _TAIL.unpack(tail_row)
        self._tail, self._has_chunks = tail[:length], bool(chunks)
        redo_log = chunks + self._tail
        if crc32(redo_log, self._sum_records()) != self._checksum:
            raise DamagedTables("its contents do not match their checksum")
        return _split_entries(redo_log)

    def _read_values(self, source: str, *parameters: object) -> bytes:
        values = [value for (value,) in self._cursor.execute(f"SELECT value FROM main.{source}", parameters)]
        if any(type(value) is not bytes for value in values):
            raise DamagedTables("a value has the wrong type")
        return b"".join(values)

    def _sum_records(self) -> int:
        return crc32(len(self._row_ids).to_bytes(8) + self._log_record)

    def write(self, changes: Changes) -> None:
        """Change the records, and clear the redo log."""
        row_ids, last_row_id = self._row_ids, self._last_row_id
        deleted, written = [], []
        for key, value in changes.items():
            if value is None:
                if key in row_ids:
                    deleted.append((row_ids.pop(key),))
            elif key in row_ids:
                written.append((row_ids[key], key, value))
            else:
                row_ids[key] = last_row_id = last_row_id + 1
                written.append((last_row_id, key, value))
        self._last_row_id = last_row_id
        self._cursor.executemany("DELETE FROM main.precede_records WHERE id = ?", deleted)
        self._cursor.executemany("INSERT OR REPLACE INTO main.precede_records VALUES (?, ?, ?)", written)
        if self._has_chunks:
            self._cursor.execute("DELETE FROM main.precede_redo")
        self._log_record = changes.get(_LOG_KEY, self._log_record) or b""
        self._checksum, self._tail, self._has_chunks = self._sum_records(), b"", False
        self._cursor.execute(_WRITE_TAIL, (_TAIL.pack(self._checksum, 0, b""),))

    def append_to_tail(self, entry: bytes) -> bool:
        """Append an entry if the tail has room, and return whether it had. This needs no explicit transaction."""
        if len(self._tail) + _LENGTH_BYTES + len(entry) > TAIL_BYTES:
            return False
        data = len(entry).to_bytes(_LENGTH_BYTES) + entry
        checksum, tail = crc32(data, self._checksum), self._tail + data
        self._cursor.execute(_WRITE_TAIL, (_TAIL.pack(checksum, len(tail), tail),))
        self._checksum, self._tail = checksum, tail
        return True

    def append_chunk(self, entry: bytes) -> None:
        """Append an entry of any size, and make room in the tail."""
        data = len(entry).to_bytes(_LENGTH_BYTES) + entry
        self._cursor.execute("INSERT INTO main.precede_redo (value) VALUES (?)", (self._tail + data,))
        self._checksum, self._tail, self._has_chunks = crc32(data, self._checksum), b"", True
        self._cursor.execute(_WRITE_TAIL, (_TAIL.pack(self._checksum, 0, b""),))


def read_records(database: sqlite3.Connection, table: str) -> dict[str, bytes]:
    """Return the records in a table with the columns `key` and `value`. Raises DamagedTables."""
    records = dict(database.execute(f"SELECT key, value FROM main.{table}"))
    if any(type(key) is not str or type(value) is not bytes for key, value in records.items()):
        raise DamagedTables("a record has the wrong type")
    return records


def _split_entries(redo_log: bytes) -> list[bytes]:
    entries, end = [], 0
    while end < len(redo_log):
        start = end + _LENGTH_BYTES
        end = start + int.from_bytes(redo_log[end:start])
        entries.append(redo_log[start:end])
    return entries
