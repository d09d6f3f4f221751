"""What the application around a node may do: its own tables, threads, forks, and options of Python."""

import asyncio
import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from precede.checker.runtime.storage import Storage
from precede.checker.runtime.tables import PAGE_BYTES
from precede.checker.runtime.value_text import normalise_repr
from precede.models.rst import RST
from precede.runtime import Core, PeerRefused, StorageError
from tests.common.support.nodes import in_event_loop
from tests.common.support.platforms import needs_posix

CASES = Path(__file__).parents[1] / "cases" / "runtime"
SCHEMAS = {
    "expired": "CREATE TABLE t (a CHECK (total_changes() > 0)); INSERT INTO t VALUES (1)",  # false after a restart
    "key last": "CREATE TABLE t (v TEXT NOT NULL, k TEXT PRIMARY KEY) WITHOUT ROWID; INSERT INTO t VALUES ('v', 'k')",
    "new column": "CREATE TABLE t (a); INSERT INTO t VALUES (1); ALTER TABLE t ADD b REAL NOT NULL DEFAULT 0.5",
    "broken view": "CREATE TABLE t (a); INSERT INTO t VALUES (1); CREATE VIEW v AS SELECT * FROM missing",
}


@pytest.mark.parametrize("name", SCHEMAS)
def test_the_tables_of_the_application_open_unless_a_page_is_damaged(tmp_path, name):
    path = tmp_path / "node.db"
    with closing(Storage(path, False)) as store:
        store.commit({})
        for sql in SCHEMAS[name].split(";"):
            store.execute(sql)
        store.commit({})
    with closing(Storage(path, False)) as store:
        assert store.query("SELECT count(*) FROM t") == [(1,)]
        [(page,)] = store.query("SELECT rootpage FROM sqlite_master WHERE name = 't'")
        store.execute("CREATE TABLE u (a CHECK (a > 0))")
        with pytest.raises(sqlite3.IntegrityError):
            store.execute("INSERT INTO u VALUES (0)")
    with path.open("r+b") as file:
        file.seek((page - 1) * PAGE_BYTES)
        file.write(b"\xff" * 8)
    with pytest.raises(StorageError, match="damaged"):
        Storage(path, False)


@in_event_loop
async def test_a_mistake_in_execute_fails_only_that_call(ports, tmp_path):
    async with ports.node(1, path=tmp_path / "1.db") as node, node.transaction() as transaction:
        with pytest.raises(sqlite3.ProgrammingError, match="thread"):
            await asyncio.to_thread(transaction.execute, "SELECT 1")
        transaction.execute("CREATE TABLE t (a)")
        transaction.execute("CREATE VIRTUAL TABLE words USING fts5(a, content=t)")
        transaction.execute("INSERT INTO words (rowid, a) VALUES (1, 'x')")  # but not into its table
        with pytest.raises(sqlite3.DatabaseError):
            transaction.execute("SELECT a FROM words('x')")
        assert transaction.execute("SELECT count(*) FROM t") == [(0,)]


@pytest.mark.slow
@needs_posix
@pytest.mark.parametrize("how", ["exit", "return", "transaction", "stay"])
def test_a_forked_child_leaves_the_store_and_the_connections_alone(tmp_path, how):
    command = [sys.executable, CASES / "forking.py", how]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=100)
    assert done.stdout == "after\nbefore after\n5000000\n", done.stderr


@needs_posix
@pytest.mark.parametrize("is_replaced", [False, True])
def test_nothing_is_committed_to_a_file_that_was_moved_away(tmp_path, is_replaced):
    with closing(Storage(path := tmp_path / "node.db", False)) as store:
        store.commit({})
        moved = path.rename(tmp_path / "moved.db")
        if is_replaced:
            shutil.copy(moved, path)
        with pytest.raises(StorageError, match="replaced" if is_replaced else "No such file"):
            store.commit({"key": b"value"})


@pytest.mark.parametrize("members", [{}, {"version": 1}])
@in_event_loop
async def test_a_model_without_source_or_version_gives_a_warning(ports, tmp_path, caplog, members):
    async with ports.node(1, type("Typed", (RST,), {"__module__": "notebook", **members}), path=tmp_path / "1.db"):
        assert ("its code is not compared" in caplog.text) == (not members)


def start_unchanged_models(stores, seed, *flags):
    command = [sys.executable, *flags, CASES / "unchanged_models.py", stores]
    return subprocess.check_output(command, env=os.environ | {"PYTHONHASHSEED": str(seed)}, text=True)


@pytest.mark.slow
def test_an_unchanged_model_restarts_under_any_hash_seed_and_optimisation(tmp_path):
    settings = [(1,), (2, "-O"), (3, "-OO")]
    assert len({start_unchanged_models(tmp_path / "stores.json", *setting) for setting in settings}) == 1


@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("-O",)])
def test_released_stores_open_that_were_written_with_another_seed_and_without_assertions(tmp_path, flags):
    stores = shutil.copy(CASES / "unchanged_models_0.12.json", tmp_path)
    assert start_unchanged_models(stores, 2, *flags) == start_unchanged_models(stores, 3)


@pytest.mark.parametrize("value", [{8, 1, 10}, {(2, 1), (10, 0)}, {"a": 2, "b": 1}, ["b", "a"], "{b, a}", set()])
def test_a_value_that_printed_alike_in_all_processes_keeps_its_text(value):
    assert normalise_repr(repr(value)) == repr(value)


def write_model(file, body):
    file.write_text(f"from precede.models.rst import RST\nclass Mine(RST):\n    {body}\n")
    return f"{file}:Mine"


def test_a_class_as_a_parameter_is_described_alike_at_each_load(tmp_path):
    file = tmp_path / "mine.py"
    file.write_text(
        "from dataclasses import dataclass, field\nfrom precede.models.rst import RST\nclass Kind: pass\n"
        "@dataclass(frozen=True)\nclass Mine(RST):\n    kinds: list = field(default_factory=lambda: [Kind])\n"
    )
    assert len({Core(f"{file}:Mine", me=me, processes=2).description for me in (1, 2)}) == 1


def test_the_refusal_of_an_edit_names_version_which_allows_it(tmp_path):
    def restart_after_edit(more):
        before, after = (write_model(tmp_path / f"m{n}{len(more)}.py", f"SLACK = {n}{more}") for n in (0, 1))
        stored = Core(before, me=1, processes=2, stored={}).take_output().changes
        return Core(after, me=1, processes=2, stored=stored)

    with pytest.raises(StorageError, match="`version = 1`"):
        restart_after_edit("")
    assert restart_after_edit("; version = 1").description == "Mine() version 1 for 2 processes"


@in_event_loop
async def test_the_refusal_of_a_peer_with_other_code_names_version(ports, tmp_path):
    first, second = (write_model(tmp_path / f"m{n}.py", f"SLACK = {n}") for n in (0, 1))
    with pytest.raises(PeerRefused, match="`version = 1`"):
        async with ports.node(1, first) as one, ports.node(2, second) as two:
            await asyncio.gather(one.receive(), two.receive())
