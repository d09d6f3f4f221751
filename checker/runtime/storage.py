"""Keeps the store records of a durable node in an SQLite file, with a redo log and the application's own tables.

`tables` has the layout, `wal` notices a lost write-ahead log, and `application_sql` restricts the application's SQL.
"""

import ctypes
import os
import sqlite3
import threading
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any
from zlib import crc32

from .application_sql import ApplicationSql, Parameters
from .codec import unpack
from .errors import StorageError, log
from .files import SQLITE_SUFFIXES, create_temporary, remove_temporaries
from .frames import INSTANCE_BYTES
from .journal import Changes
from .node_record import report_damage
from .roster import Roster
from .tables import PAGE_BYTES, DamagedTables, Tables, read_records
from .wal import (
    APPLICATION_ID,
    NEEDS_WAL,
    UNSYNCED,
    Checkpointer,
    has_foreign_wal,
    is_damaged,
    locate_wal,
    read_application_id,
)

LEGACY_APPLICATION_ID = int.from_bytes(b"prcd")
"""Marks a file of earlier releases, with the one table `records`. Those releases refuse a file with any other ID."""
_FILE_ERRORS = (sqlite3.SQLITE_FULL, sqlite3.SQLITE_IOERR, sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_CANTOPEN)
"""The result codes for which the disk is to blame, and not the statement."""
_STRUCTURAL_FINDINGS = ("*** in database", "wrong # of entries in index")
"""How the findings of `PRAGMA quick_check` about pages begin."""


class Storage:
    """The file at `path`, which is created if need be, and locked while it is open. Methods raise StorageError.

    A commit or an appended entry survives the end of the process, and after `sync` also a power failure. `fsync` says
    that the owner calls that before it acts on a commit. A file of an earlier release is migrated at the first write.
    """

    def __init__(self, path: str | os.PathLike[str], fsync: bool) -> None:
        self._name = Path(path)  # as the user gave it, for messages
        self._path = Path(os.path.realpath(path))
        self._thread, self._fsync = threading.get_ident(), fsync
        self.in_transaction = False
        """Whether `execute` was called since the last `commit` or `rollback`."""
        self._are_tables_current = False
        """Whether the last write has succeeded, so that the file is migrated and `_tables` agrees with it."""
        with _translate_errors(self._name), ExitStack() as on_failure:
            if _is_placeholder(self._path):
                log.warning("%s is empty, so it starts a new node; if it has had a state, that is lost", self._name)
                self._path.unlink()
            if not self._path.exists():
                _create_store(self._path)
            self._check_files()
            wal = locate_wal(self._path)  # SQLite would remove the evidence
            wal_status, is_wal_damaged = wal.stat() if wal.exists() else None, is_damaged(wal)
            self._database = on_failure.enter_context(closing(_connect(self._path, fsync)))
            self._tables = Tables(self._database)
            self._check_database()
            self._database.execute("PRAGMA journal_mode = WAL")
            self._database.execute("PRAGMA secure_delete = FAST")  # some builds would write each freed page again
            self._database.executescript("BEGIN EXCLUSIVE; COMMIT")
            self._application = ApplicationSql(self._database)
            self._checkpointer = Checkpointer(self._database, self._path, fsync)
            on_failure.callback(self._checkpointer.close)
            self.may_lack_commits = is_wal_damaged or self._checkpointer.may_lack_writes(self.writes, wal_status)
            """Whether the file may be behind what its node has done. Each start finds so, until the next write."""
            if not self.may_lack_commits:
                self._checkpointer.record_complete()
            elif self._is_legacy():  # its application ID has no room for the doubt
                raise StorageError(f"{wal} is damaged: some of its transactions cannot be read")
            else:
                self._checkpointer.record_doubt()
            on_failure.pop_all()

    def _check_files(self) -> None:
        """Find the damage of which SQLite would remove the evidence."""
        if self._path.stat().st_size == 0:
            raise StorageError(f"{self._name} is damaged, or no regular file: it is empty")
        if has_foreign_wal(self._path):
            wal = locate_wal(self._path)
            raise StorageError(f"{self._name} is a backup, but {wal} is of the file that it has replaced: remove that")

    def _check_database(self) -> None:
        application_id = read_application_id(self._database)
        if application_id == NEEDS_WAL:
            raise StorageError(
                f"{self._name} is incomplete: its latest changes are in {locate_wal(self._path)}, which is missing or "
                "damaged; copy both files of a killed node, and use `backup` for a running one"
            )
        if application_id not in (APPLICATION_ID, UNSYNCED, LEGACY_APPLICATION_ID):
            raise StorageError(f"{self._name} is a database of another program")
        self._check_structure()
        self.read_appended()  # raises if the redo log is damaged

    def _check_structure(self) -> None:
        (page_size,) = self._database.execute("PRAGMA page_size").fetchone()
        wal = locate_wal(self._path)
        # A checkpoint on a full disk may end within a page too, but then the WAL has that page.
        if self._path.stat().st_size % page_size and not (wal.exists() and wal.stat().st_size):
            raise DamagedTables("it ends within a page")
        # SQLite checks all pages first, and then the rows. The node's rows have checksums. Those of the application may
        # break a constraint without any damage, as when it depends on the date.
        finding = self._run_quick_check()
        if finding.startswith(_STRUCTURAL_FINDINGS):
            raise DamagedTables(finding.splitlines()[-1])
        if finding != "ok":
            log.warning("%s: SQLite's check of the tables says: %s", self._name, finding)

    def _run_quick_check(self) -> str:
        self._database.execute("PRAGMA ignore_check_constraints = ON")
        try:
            return str(self._database.execute("PRAGMA quick_check(1)").fetchone()[0])
        except sqlite3.Error as error:
            if _is_file_error(error):
                raise
            return str(error)  # such as that of a generated column's expression
        finally:
            self._database.execute("PRAGMA ignore_check_constraints = OFF")

    def _is_legacy(self) -> bool:
        return read_application_id(self._database) == LEGACY_APPLICATION_ID

    @property
    def writes(self) -> int:
        """The number of commits and appended entries in the life of the file."""
        return self._tables.writes

    def read(self) -> dict[str, bytes]:
        """Return all records."""
        with _translate_errors(self._name):
            return read_records(self._database, "records" if self._is_legacy() else "precede_records")

    def read_appended(self) -> list[bytes]:
        """Return the entries that were appended since the last commit, oldest first."""
        with _translate_errors(self._name):
            return [] if self._is_legacy() else self._tables.load()

    def append(self, entry: bytes) -> None:
        """Add an entry to the redo log. No transaction may be open."""
        try:  # a context manager would take a good part of this method's time
            if self._are_tables_current:
                self._stamp_unsynced(is_writing=True)
                if self._tables.append_to_tail(entry):
                    return self._stamp_unsynced()
            with self._write():
                self._tables.append_chunk(entry)
        except (OSError, sqlite3.Error) as error:
            raise _explain(self._name, error) from error

    def commit(self, changes: Changes) -> None:
        """Apply the changes, clear the redo log and commit the application's SQL: all of these, or none."""
        with _translate_errors(self._name):
            self.require_intact()
            with self._write():
                self._tables.write(changes)

    def sync(self) -> None:
        """Wait until all that has been written is on the disk. Any thread may call this."""
        try:
            self._checkpointer.sync()
        except OSError as error:
            raise _explain(self._name, error) from error

    def note_synced(self, writes: int) -> None:
        """Record that so many `writes` are on the disk, so that a file with fewer `may_lack_commits`."""
        with _translate_errors(self._name):
            self._checkpointer.stamp(writes)

    def _stamp_unsynced(self, is_writing: bool = False) -> None:
        if not self._fsync:
            self._checkpointer.stamp(self.writes, is_writing)

    @contextmanager
    def _write(self) -> Iterator[None]:
        """Commit the block's changes to the tables, together with the application's if there are any."""
        if not self.in_transaction:
            self._begin()
        self._are_tables_current = self.in_transaction = False  # so it stays if the block or its commit fails
        with self._database:
            yield
        self._are_tables_current = True
        self._stamp_unsynced()

    def _begin(self) -> None:
        must_reload, self._are_tables_current = not self._are_tables_current, False
        if must_reload:
            if self._is_legacy():
                _migrate(self._database)
            self._tables.load()
        self._checkpointer.prepare_write(self.writes)
        self._stamp_unsynced(is_writing=True)
        self._database.execute("BEGIN")
        self._are_tables_current = True

    def execute(self, sql: str, parameters: Parameters = ()) -> list[tuple[Any, ...]]:
        """Run one statement of the application as part of the next commit, and return its rows.

        Raises sqlite3.Error if the statement is wrong or not allowed, and StorageError if the disk is full or fails.
        """
        if threading.get_ident() != self._thread:  # sqlite3 would refuse too, but only after this object has changed
            raise sqlite3.ProgrammingError("call execute in the thread of the node's event loop")
        self.require_intact()
        if not self.in_transaction:
            with _translate_errors(self._name):
                self._begin()
            self.in_transaction = True
        return self._run(sql, parameters)

    def query(self, sql: str, parameters: Parameters = ()) -> list[tuple[Any, ...]]:
        """Do as `execute`, but outside any commit, for a statement that only reads. No transaction may be open."""
        self._database.execute("PRAGMA query_only = ON")
        try:
            self._database.execute("BEGIN")  # or else a SAVEPOINT would leave a transaction open
            return self._run(sql, parameters)
        finally:
            self._database.rollback()
            self._database.execute("PRAGMA query_only = OFF")

    def _run(self, sql: str, parameters: Parameters) -> list[tuple[Any, ...]]:
        try:
            return self._application.execute(sql, parameters)
        except sqlite3.Error as error:
            if _is_file_error(error):
                raise _explain(self._name, error) from error
            raise

    def require_intact(self) -> None:
        """Raise sqlite3.OperationalError if SQLite has rolled back the application's transaction by itself."""
        if self.in_transaction and not self._database.in_transaction:
            raise sqlite3.OperationalError("an earlier error has rolled back the transaction")

    def rollback(self) -> None:
        """Undo the application's SQL since the last commit, if there is any."""
        if self.in_transaction:
            self.in_transaction = False
            with _translate_errors(self._name):
                self._database.rollback()
                self._stamp_unsynced()

    def backup(self, target: str | os.PathLike[str], extra: Changes) -> None:
        """Replace `target` atomically by a copy in one file, with the redo log and with the changes `extra`.

        A `target` that is not empty must be such a copy of the same node. No transaction may be open. A failure leaves
        both this store and `target` as they were.
        """
        path = Path(os.path.realpath(target))
        with _translate_errors(Path(target)):
            if refusal := self._explain_refused_target(path, extra):
                raise StorageError(f"cannot back up to {target}: {refusal}")
            owner = crc32(b"%d %s" % (self._path.stat().st_ino, bytes(self._path)))
            remove_temporaries(path, owner)
            with create_temporary(path, owner) as temporary:
                with closing(_connect(temporary)) as copy:
                    self._database.backup(copy)
                    if self._is_legacy():
                        _migrate(copy)
                    _amend_copy(copy, extra)
                temporary.replace(path)

    def _explain_refused_target(self, path: Path, extra: Changes) -> str | None:
        if self.in_transaction:
            return "a transaction is open"
        if path.exists() and not path.is_file():
            return "it is not a regular file"
        if path.exists() and path.samefile(self._path):
            return "it is the node's own file"
        if path.name.endswith(SQLITE_SUFFIXES):
            return "SQLite uses such names for its own files"
        for companion in (locate_wal(path), Path(f"{path}-journal")):
            if companion.exists():
                return f"{companion.name} exists, so a node or another program is using it, or was killed while it did"
        if path.exists() and path.stat().st_size and not self._is_own_backup(path, extra):
            return "it exists, and is no backup of this node. Choose another name, or delete it"
        return None

    def _is_own_backup(self, path: Path, extra: Changes) -> bool:
        """Return whether a file has the marks `extra`, which a node removes when it goes on from a backup."""
        try:
            with closing(sqlite3.connect(f"{path.as_uri()}?immutable=1", uri=True)) as database:
                records = read_records(database, "precede_records")
        except sqlite3.Error, UnicodeDecodeError:
            return False
        return extra.keys() <= records.keys() and _find_owner(records) == _find_owner(self.read())

    def close(self) -> None:
        """Release the file. SQL that was not committed is undone."""
        self.in_transaction = False
        self._checkpointer.close()

    def abandon(self) -> None:
        """In a forked child: leave the file and its lock to the parent. Call no other method afterwards."""
        # Closing the connection would delete the parent's WAL. Python closes it when it is freed, at the latest at the
        # exit, and only a reference that is never returned prevents that.
        ctypes.pythonapi.Py_IncRef(ctypes.py_object(self._database))
        self.in_transaction = False
        self._checkpointer.abandon()


def _find_owner(records: dict[str, bytes]) -> tuple[int, bytes] | None:
    """Return the process number and the instance number of the node that has written the records, if one has."""
    with suppress(StorageError), report_damage():
        record = dict(unpack(records["node"]))
        rank = Roster(*record["roster"]).ranks[record["me"]] if record["version"] > 1 else record["me"]
        return record["me"], record["instances"][(rank - 1) * INSTANCE_BYTES : rank * INSTANCE_BYTES]
    return None


def _is_file_error(error: sqlite3.Error) -> bool:
    """Return whether the file is to blame. It is not if the application has let a full-text index become outdated."""
    code = getattr(error, "sqlite_errorcode", 0)
    return code & 0xFF in _FILE_ERRORS and code != sqlite3.SQLITE_CORRUPT_VTAB  # the higher bits give details


def _connect(path: Path, fsync: bool = True) -> sqlite3.Connection:
    database = sqlite3.connect(path, timeout=0, isolation_level=None)
    database.execute("PRAGMA locking_mode = EXCLUSIVE")
    database.execute(f"PRAGMA fullfsync = {int(fsync)}")  # on macOS, only this empties the drive's cache
    database.execute("PRAGMA checkpoint_fullfsync = ON")  # even without `fsync`, or a power failure could corrupt it
    return database


def _is_placeholder(path: Path) -> bool:
    """Return whether this is an empty file, as `tempfile` makes one, with no sign of an earlier node."""
    return path.is_file() and not path.stat().st_size and not locate_wal(path).exists()


def _create_store(path: Path) -> None:
    """Create a store atomically, so that a file without the tables is always a damaged one."""
    locate_wal(path).unlink(missing_ok=True)  # SQLite would apply the WAL of a deleted store to the new one
    with create_temporary(path) as temporary:
        with closing(_connect(temporary)) as database:
            database.execute(f"PRAGMA page_size = {PAGE_BYTES}")
            database.execute("PRAGMA journal_mode = OFF")
            database.execute("BEGIN")
            database.execute(f"PRAGMA application_id = {APPLICATION_ID}")
            Tables(database).create()
            database.commit()
            database.execute("PRAGMA journal_mode = WAL")
        try:
            path.hardlink_to(temporary)  # unlike renaming, this never replaces the file of a node that was faster
        except OSError:
            if not path.exists():  # the file system has no hard links
                temporary.rename(path)


def _migrate(database: sqlite3.Connection) -> None:
    with database:
        database.execute("BEGIN")
        records: Changes = {**read_records(database, "records")}
        database.execute("DROP TABLE records")
        database.execute(f"PRAGMA application_id = {APPLICATION_ID}")
        tables = Tables(database)
        tables.create()
        tables.write(records)


def _amend_copy(copy: sqlite3.Connection, changes: Changes) -> None:
    """Change the records of a backup, keep its redo log, and take it out of WAL mode."""
    tables = Tables(copy)
    entries = tables.load()
    with copy:
        copy.execute("BEGIN")
        copy.execute(f"PRAGMA application_id = {APPLICATION_ID}")
        tables.write(changes)
        for entry in entries:
            tables.append_chunk(entry)
    copy.execute("PRAGMA journal_mode = DELETE").fetchall()


@contextmanager
def _translate_errors(path: Path) -> Iterator[None]:
    try:
        yield
    except (OSError, sqlite3.Error, UnicodeDecodeError) as error:  # the last: SQLite quotes a damaged schema
        raise _explain(path, error) from error


def _explain(path: Path, error: Exception) -> StorageError:
    code = getattr(error, "sqlite_errorcode", None)
    if code == sqlite3.SQLITE_BUSY or isinstance(error, BlockingIOError):
        return StorageError(f"{path}: another node is using it")
    if isinstance(error, OSError):
        return StorageError(f"{path}: {error.strerror}")
    # The node's own SQL is valid, so SQLITE_ERROR means that a table or a column is missing.
    if isinstance(error, DamagedTables | UnicodeDecodeError) or code in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_ERROR):
        return StorageError(f"{path} is damaged: {error}")
    return StorageError(f"{path}: {error}")
