"""The tables in which a node's SQLite file has its key-value records, and its redo log.

| table | rows |
|---|---|
| `precede_records` | one for each record. The keys have no index; their row IDs are kept in memory |
| `precede_redo` | the older part of the redo log, in chunks |
| `precede_tail` | exactly one, of a fixed size: a checksum, the newest part of the redo log, and a count of writes |

So appending an entry usually rewrites one page, and even the loss of the last entry is noticed. The checksum (CRC-32)
covers the number of records, the record `log`, and the redo log. The core has a checksum of its own for its records.
"""

import sqlite3
import struct
from zlib import crc32

from .journal import Changes

PAGE_BYTES = 2048
"""A compromise: each appended entry writes a whole page, and a large payload takes system calls for each page."""
TAIL_BYTES = 960
"""The tail fits into one page. Its size is part of the format."""
_LOG_KEY = "log"
_TAIL_HEADER = struct.Struct(">IH")
"""The checksum, and how many of the following bytes are in use."""
_TAIL_START = _TAIL_HEADER.size
_WRITES = struct.Struct(">Q")
"""The end of the tail. Releases up to 0.15 have left zeros there, or the end of a full redo log."""
_TAIL_ROOM = TAIL_BYTES - _WRITES.size
_BATCH_ROWS = (64, 8, 1)
"""The numbers of rows in one statement. There are few, so that all statements stay compiled."""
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
        self._tail = bytearray()
        """The value in `precede_tail`. `_checksum` and `_length` are its header."""
        self._checksum = self._length = 0
        self._has_chunks = False
        self.writes = 0
        """How often the tables have been changed."""

    def create(self) -> None:
        """Create the tables, without any records."""
        execute = self._cursor.execute
        execute("CREATE TABLE precede_records (id INTEGER PRIMARY KEY, key TEXT NOT NULL, value BLOB NOT NULL)")
        execute("CREATE TABLE precede_redo (id INTEGER PRIMARY KEY, value BLOB NOT NULL)")
        execute("CREATE TABLE precede_tail (id INTEGER PRIMARY KEY, value BLOB NOT NULL)")
        execute("INSERT INTO precede_tail VALUES (1, x'')")
        self._clear_tail(self._checksum_records())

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
        self._tail = bytearray(self._read_values("precede_tail WHERE id = 1"))
        if len(self._tail) != _TAIL_START + TAIL_BYTES:
            raise DamagedTables("its checksum is missing")
        self._checksum, self._length = _TAIL_HEADER.unpack_from(self._tail)
        self._has_chunks = bool(chunks)
        (self.writes,) = _WRITES.unpack_from(self._tail, -_WRITES.size) if self._length <= _TAIL_ROOM else (0,)
        redo_log = chunks + self._read_tail()
        if crc32(redo_log, self._checksum_records()) != self._checksum:
            raise DamagedTables("its contents do not match their checksum")
        return _split_entries(redo_log)

    def _read_values(self, source: str, *parameters: object) -> bytes:
        values = [value for (value,) in self._cursor.execute(f"SELECT value FROM main.{source}", parameters)]
        if any(type(value) is not bytes for value in values):
            raise DamagedTables("a value has the wrong type")
        return b"".join(values)

    def _checksum_records(self) -> int:
        return crc32(len(self._row_ids).to_bytes(8) + self._log_record)

    def write(self, changes: Changes) -> None:
        """Change the records, and clear the redo log."""
        row_ids, last_row_id = self._row_ids, self._last_row_id
        deleted: list[object] = []
        written: list[object] = []
        for key, value in changes.items():
            if key in row_ids:
                deleted.append(row_ids.pop(key))
            if value is not None:
                row_ids[key] = last_row_id = last_row_id + 1
                written += last_row_id, key, bytearray(value)  # sqlite3 would search for an adapter for `bytes`
        self._last_row_id = last_row_id
        self._execute_in_batches("DELETE FROM main.precede_records WHERE id IN ({})", "?", deleted)
        # With OR FAIL, SQLite keeps no journal for undoing the single statement.
        self._execute_in_batches("INSERT OR FAIL INTO main.precede_records VALUES {}", "(?, ?, ?)", written)
        if self._has_chunks:
            self._cursor.execute("DELETE FROM main.precede_redo")
        self._log_record = changes.get(_LOG_KEY, self._log_record) or b""
        self._has_chunks = False
        self._clear_tail(self._checksum_records())

    def _execute_in_batches(self, statement: str, row: str, values: list[object]) -> None:
        """Run a statement whose `{}` stands for a list of rows. This is faster than `executemany`."""
        start, width = 0, row.count("?")
        for rows in _BATCH_ROWS:
            while (end := start + rows * width) <= len(values):
                self._cursor.execute(statement.format(",".join([row] * rows)), values[start:end])
                start = end

    def append_to_tail(self, entry: bytes) -> bool:
        """Append an entry if the tail has room, and return whether it had. This needs no explicit transaction."""
        length = self._length + _LENGTH_BYTES + len(entry)
        if length > _TAIL_ROOM:
            return False
        data = len(entry).to_bytes(_LENGTH_BYTES) + entry
        checksum, tail = crc32(data, self._checksum), self._tail
        tail[_TAIL_START + self._length : _TAIL_START + length] = data
        _TAIL_HEADER.pack_into(tail, 0, checksum, length)
        self._write_tail()
        self._checksum, self._length = checksum, length
        return True

    def append_chunk(self, entry: bytes) -> None:
        """Append an entry of any size, and make room in the tail."""
        data = len(entry).to_bytes(_LENGTH_BYTES) + entry
        self._cursor.execute("INSERT INTO main.precede_redo (value) VALUES (?)", (self._read_tail() + data,))
        self._has_chunks = True
        self._clear_tail(crc32(data, self._checksum))

    def _read_tail(self) -> bytearray:
        return self._tail[_TAIL_START : _TAIL_START + self._length]

    def _clear_tail(self, checksum: int) -> None:
        self._checksum, self._length = checksum, 0
        self._tail = bytearray(_TAIL_HEADER.pack(checksum, 0) + bytes(TAIL_BYTES))
        self._write_tail()

    def _write_tail(self) -> None:
        _WRITES.pack_into(self._tail, -_WRITES.size, self.writes + 1)
        self._cursor.execute(_WRITE_TAIL, (self._tail,))
        self.writes += 1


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
