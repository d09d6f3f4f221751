"""A node's SQLite file: crashes, copies, damage, migration, backups, and the application's own tables."""

import os
import random
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from precede.checker.runtime import storage, tables, wal
from precede.checker.runtime.storage import Storage
from precede.runtime import StorageError

RELEASED = Path(__file__).parents[1] / "released" / "0.7-39dc329b" / "nodes" / "1.db"
RECORDS = {"node": b"counters", "log": b"position", "out:2:1": b"packet"}
ENTRIES = [b"first", b"large" * 300, b"", b"last"]


@pytest.fixture
def path(tmp_path):
    return tmp_path / "node.db"


@pytest.fixture
def store(path):
    with closing(Storage(path, False)) as opened:
        opened.commit(RECORDS)
        for entry in ENTRIES:
            opened.append(entry)
        yield opened


def read(path):
    with closing(Storage(path, False)) as opened:
        return opened.read(), opened.read_appended()


def query(path, sql):
    """Run a statement as another program would, such as the sqlite3 shell."""
    with closing(sqlite3.connect(path, isolation_level=None)) as database:
        return database.execute(sql).fetchall()


def snapshot(path):
    """Return the main file and the WAL, as a kill at this moment would leave them."""
    return path.read_bytes(), wal.locate_wal(path).read_bytes()


def write_copy(path, main, log=None):
    copy = path.with_name("copy.db")
    copy.write_bytes(main)
    wal.locate_wal(copy).unlink(missing_ok=True)
    if log is not None:
        wal.locate_wal(copy).write_bytes(log)
    return copy


def flip(data, offset):
    return data[:offset] + bytes([data[offset] ^ 0x11]) + data[offset + 1 :]


@pytest.mark.slow
def test_a_store_behaves_like_a_dict_and_a_list_and_its_wal_stays_small(path, monkeypatch):
    monkeypatch.setattr(wal, "CHECKPOINT_BYTES", 300_000)
    draw, records, entries = random.Random(1), {}, []
    for _ in range(8):
        with closing(Storage(path, False)) as store:
            assert (store.read(), store.read_appended()) == (records, entries)
            for _ in range(300):
                value = draw.randbytes(draw.choice([0, 6, 30, 30, tables.TAIL_BYTES - 4, 5000]))
                if draw.random() < 0.8:
                    store.append(value)
                    entries.append(value)
                else:
                    changes = {key: draw.choice([value, None]) for key in draw.sample(["log", *"abcdef"], 3)}
                    store.commit(changes)
                    records, entries = {k: v for k, v in (records | changes).items() if v is not None}, []
            assert wal.locate_wal(path).stat().st_size < 600_000
    assert [(file.name, file.stat().st_mode & 0o777) for file in path.parent.iterdir()] == [("node.db", 0o600)]


def test_a_copy_without_its_wal_is_refused_until_the_wal_is_added(store, path):
    main, log = snapshot(path)
    copy = write_copy(path, main)
    for _ in range(2):
        with pytest.raises(StorageError, match=r"copy\.db-wal, which is missing"):
            read(copy)
        query(copy, "SELECT * FROM sqlite_master")
    wal.locate_wal(copy).write_bytes(log)
    assert read(copy) == (RECORDS, ENTRIES)


@pytest.mark.slow
def test_a_kill_before_any_statement_of_a_migration_commit_or_checkpoint_loses_nothing(path, monkeypatch):
    monkeypatch.setattr(wal, "CHECKPOINT_BYTES", 1)
    shutil.copy(RELEASED, path)
    kills = {}
    with closing(Storage(path, False)) as store:
        old = store.read()
        store._database.set_trace_callback(lambda _: kills.update({snapshot(path): expected}))
        expected = old, []
        store.commit(RECORDS)
        for count, entry in enumerate(ENTRIES):
            expected = old | RECORDS, ENTRIES[:count]
            store.append(entry)
        expected = old | RECORDS, ENTRIES
    assert len(kills) >= 10
    for (main, log), expected in kills.items():
        assert read(write_copy(path, main, log)) == expected
        query(copy := write_copy(path, main, log), "SELECT * FROM sqlite_master")
        assert read(copy) == expected
        if b"prcw" not in main[:100]:  # else it is refused
            assert read(write_copy(path, main)) == expected


WRITER = """
import itertools, os, sys
from precede.checker.runtime import storage, wal
wal.CHECKPOINT_BYTES = 200_000
store = storage.Storage(sys.argv[1], False)
for number in itertools.count(int(sys.argv[2]) + 1):
    store.append(b"%50d" % number) if number % 30 else store.commit({"node": b"%20000d" % number})
    os.write(1, b"%d\\n" % number)
"""


@pytest.mark.slow
def test_all_that_has_returned_survives_kill_9(path):
    draw, last = random.Random(1), 0
    for trial in range(12):
        with subprocess.Popen([sys.executable, "-c", WRITER, path, str(last)], stdout=subprocess.PIPE) as writer:
            lines = [writer.stdout.readline() for _ in range(draw.randint(1, 200))]
            writer.kill()
            returned = int([*lines, *writer.stdout][-1])
        if trial % 2:
            query(path, "SELECT * FROM sqlite_master")
        records, entries = read(write_copy(path, *snapshot(path)) if trial % 2 == 0 else path)
        numbers = list(map(int, [records.get("node", 0), *entries]))
        last = numbers[-1]
        assert last in (returned, returned + 1)
        assert numbers == list(range(numbers[0], last + 1))


@pytest.mark.parametrize(
    "sql",
    [
        *(
            f"{action} precede_{name}"
            for action in ("DROP TABLE", "DELETE FROM")
            for name in ("records", "redo", "tail")
        ),
        "DELETE FROM precede_records WHERE key = 'out:2:1'",
        "INSERT INTO precede_records (key, value) VALUES ('node', x'00')",
        "UPDATE precede_records SET value = x'00' WHERE key = 'log'",
        "UPDATE precede_records SET value = 'text' WHERE key = 'node'",
        "UPDATE precede_redo SET value = substr(value, 10)",
        "UPDATE precede_tail SET value = zeroblob(length(value))",
    ],
)
def test_edited_tables_are_refused(store, path, sql):
    store.close()
    query(path, sql)
    with pytest.raises(StorageError, match="is damaged"):
        read(path)


def test_an_empty_file_starts_a_new_node_with_a_warning_unless_it_has_a_wal(tmp_path, caplog):
    for name in ("new.db", "old.db", "old.db-wal"):
        (tmp_path / name).touch()
    with closing(Storage(tmp_path / "new.db", fsync=False)) as new:
        assert new.read() == {} and "new.db is empty, so it starts a new node" in caplog.text
    with pytest.raises(StorageError, match="it is empty"):
        Storage(tmp_path / "old.db", fsync=False)


def test_a_truncated_file_is_refused(store, path):
    store.close()
    main = path.read_bytes()
    for length in (1, 50, 100, 4096, len(main) // 2, len(main) - 4096, len(main) - 1):
        with pytest.raises(StorageError):
            read(write_copy(path, main[:length]))


@pytest.mark.slow
def test_a_flipped_byte_is_refused_or_harmless(store, path):
    store.commit({"node": None, "out:2:1": None})  # the core checks these
    entries = [bytes(1000) + b"in a chunk", b"in the tail"]
    for entry in entries:
        store.append(entry)
    store.close()
    main = path.read_bytes()
    for offset in (offset for offset, byte in enumerate(main) if byte or offset % 4096 < 120):
        try:
            found = read(write_copy(path, flip(main, offset)))
        except StorageError:
            continue
        assert found == ({"log": b"position"}, entries)


@pytest.mark.slow
def test_damage_in_the_wal_is_refused_or_doubted_but_a_torn_last_write_is_not(path):
    with closing(Storage(path, True)) as store:
        store.commit(RECORDS)
        for entry in ENTRIES:
            store.append(entry)
        main, log = snapshot(path)
    first_commit = 56 + tables.PAGE_BYTES  # it hides the mark of the main file
    for offset in (*range(56), *range(56, len(log) - 2 * tables.PAGE_BYTES, 997)):
        copy = write_copy(path, main, flip(log, offset))
        for _ in range(2):
            if offset < first_commit:
                with pytest.raises(StorageError, match=r"copy\.db-wal"):
                    read(copy)
            else:
                with closing(Storage(copy, True)) as store:
                    assert store.may_lack_commits
    for torn in (log[:-100], flip(log, len(log) - 100)):
        with closing(Storage(write_copy(path, main, torn), True)) as store:
            assert (store.read(), store.read_appended(), store.may_lack_commits) == (RECORDS, ENTRIES[:-1], False)


def test_the_wal_of_a_deleted_store_does_not_enter_a_new_one(store, path):
    copy = write_copy(path, *snapshot(path))
    copy.unlink()
    assert read(copy) == ({}, [])


def test_a_released_file_is_untouched_until_the_first_write(path):
    shutil.copy(RELEASED, path)
    records = dict(query(path, "SELECT * FROM records"))
    with closing(Storage(path, False)) as store:
        assert store.read() == records
        store.backup(path.with_name("backup.db"), {})
    assert path.read_bytes() == RELEASED.read_bytes()
    assert read(path.with_name("backup.db")) == (records, [])


def test_a_killed_released_node_migrates_with_its_wal(path):
    shutil.copy(RELEASED, path)
    with closing(sqlite3.connect(path, isolation_level=None)) as released:
        released.execute("INSERT INTO records VALUES ('late', x'01')")
        records = dict(released.execute("SELECT * FROM records"))
        copy = write_copy(path, *snapshot(path))
    with closing(Storage(copy, False)) as store:
        store.execute("CREATE TABLE records (mine)")
        store.commit({})
    assert read(copy) == (records, [])
    assert query(copy, "PRAGMA application_id") != [(storage.LEGACY_APPLICATION_ID,)]  # so that release refuses it


def test_a_commit_on_a_full_disk_changes_nothing(store):
    store._database.execute("PRAGMA max_page_count = 10")
    with pytest.raises(StorageError, match="full"):
        store.commit({"node": None, "large": bytes(100_000)})
    store.append(b"more")
    assert (store.read(), store.read_appended()) == (RECORDS, [*ENTRIES, b"more"])


def test_the_sql_of_the_application_commits_with_the_records_or_not_at_all(store, path):
    store.execute("CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT)")
    store.execute("INSERT INTO orders VALUES (?)", [1])
    assert store.in_transaction
    assert query(write_copy(path, *snapshot(path)), "PRAGMA table_info(orders)") == []
    with pytest.raises(sqlite3.IntegrityError):
        store.execute("INSERT INTO orders VALUES (1)")
    store.commit({"node": b"new"})
    assert not store.in_transaction
    assert store.execute("INSERT INTO orders VALUES (:id) RETURNING id", {"id": 2}) == [(2,)]
    store.rollback()
    store.append(b"after")
    copy = write_copy(path, *snapshot(path))
    assert read(copy) == (RECORDS | {"node": b"new"}, [b"after"])
    assert query(copy, "SELECT * FROM orders") == [(1,)]


def test_the_application_can_manage_its_schema_but_not_the_file(store):
    for sql in (
        "CREATE TABLE a (x)",
        "CREATE INDEX by_x ON a (x)",
        "ALTER TABLE a RENAME TO b",
        "SAVEPOINT mine",
        "PRAGMA table_info(b)",
        "RELEASE mine",
        "CREATE TRIGGER clear AFTER INSERT ON b BEGIN DELETE FROM precede_records; END",
    ):
        store.execute(sql)
    for sql in (
        "BEGIN",
        "COMMIT",
        "ROLLBACK",
        "ATTACH ':memory:' AS other",
        "PRAGMA synchronous = NORMAL",
        "DELETE FROM main.precede_redo",
        "UPDATE Precede_Tail SET value = 1",
        "DROP TABLE precede_records",
        "ALTER TABLE precede_records RENAME TO mine",
        "CREATE UNIQUE INDEX mine ON precede_records (value)",
        "CREATE TEMP TRIGGER mine AFTER UPDATE ON precede_tail BEGIN SELECT 1; END",
        "INSERT INTO b VALUES (1)",
    ):
        with pytest.raises(sqlite3.ProgrammingError, match="the node"):
            store.execute(sql)
    store.commit({})
    assert store.read() == RECORDS


def test_a_statement_is_refused_even_if_the_node_has_just_compiled_it(store):
    store.commit({})
    with pytest.raises(sqlite3.ProgrammingError, match="belong to the node"):
        store.execute("DELETE FROM main.precede_redo")


def test_a_transaction_that_sqlite_has_rolled_back_cannot_go_on(store):
    store.execute("CREATE TABLE a (x NOT NULL)")
    with pytest.raises(sqlite3.IntegrityError):
        store.execute("INSERT OR ROLLBACK INTO a VALUES (NULL)")
    for call in (store.require_intact, lambda: store.execute("SELECT 1")):
        with pytest.raises(sqlite3.OperationalError, match="rolled back"):
            call()
    with pytest.raises(StorageError, match="rolled back"):
        store.commit({"node": None})
    store.rollback()
    assert store.execute("SELECT count(*) FROM precede_records") == [(3,)]


def test_a_backup_is_one_private_file_with_everything(store, path):
    store.execute("CREATE TABLE orders AS SELECT 7")
    store.commit({})
    store.append(b"entry")
    target = path.parent / "backups" / "1.db"
    target.parent.mkdir()
    for mark in (b"older", b"newer"):
        store.backup(target, {"backup": mark})
    assert list(target.parent.iterdir()) == [target]
    assert target.stat().st_mode & 0o777 == 0o600 or os.name == "nt"  # there the folder's permissions apply
    assert read(target) == (RECORDS | {"backup": b"newer"}, [b"entry"])
    assert query(target, "SELECT * FROM orders") == [(7,)]
    assert (store.read(), store.read_appended()) == (RECORDS, [b"entry"])


def test_a_backup_does_not_overwrite_files_in_use(store, path):
    write_copy(path, *snapshot(path))
    path.with_name("link").symlink_to(path)
    causes = {
        "node.db": "own file",
        "link": "own file",
        "node.db-wal": "SQLite uses",
        "other.db": "other.db-wal exists",
        "copy.db": "copy.db-wal exists",
        ".": "not a regular file",
        "missing/1.db": "No such file",
    }
    with closing(Storage(path.with_name("other.db"), False)):
        for name, cause in causes.items():
            with pytest.raises(StorageError, match=cause):
                store.backup(path.parent / name, {})
