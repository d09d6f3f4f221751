"""Power failures, simulated by cutting a node's WAL: what `fsync` promises, and what holds without it."""

import asyncio
import os
import random
import shutil
import sqlite3
import subprocess
import sys
import threading
from contextlib import closing, suppress
from itertools import pairwise
from pathlib import Path
from types import SimpleNamespace

import pytest

from precede.checker.runtime import driver, wal
from precede.checker.runtime.storage import Storage
from precede.runtime import StateLost, StorageError
from tests.common.support.nodes import in_event_loop, is_waiting, read, wait_until
from tests.common.support.platforms import needs_posix


def read_files(path):
    return path.read_bytes(), Path(f"{path}-wal").read_bytes()


def write_files(path, main, log):
    path.write_bytes(main)
    Path(f"{path}-wal").write_bytes(log)
    return path


def list_commit_ends(log):
    """Return the lengths at which a WAL that has not been reused ends with a commit."""
    frame = 24 + int.from_bytes(log[8:12])
    return [start + frame for start in range(32, len(log), frame) if any(log[start + 4 : start + 8])]


class Disk:
    """Takes the place of the sync of a WAL. While it is not `ready`, a sync waits."""

    def __init__(self, monkeypatch):
        self.ready, self.syncs, self.error = threading.Event(), 0, None
        self.synced_bytes = {}
        self.ready.set()
        monkeypatch.setattr(wal, "sync_file", self.sync)

    def sync(self, descriptor):
        status = os.fstat(descriptor)
        self.syncs += 1
        assert self.ready.wait(30)
        if self.error:
            raise self.error
        self.synced_bytes[status.st_ino] = status.st_size

    def copy_synced(self, path, target):
        main, log = read_files(path)
        return write_files(target, main, log[: self.synced_bytes[os.stat(f"{path}-wal").st_ino]])


@pytest.fixture
def disk(monkeypatch):
    disk = Disk(monkeypatch)
    yield disk
    disk.ready.set()


async def insert(node, delivery=None):
    async with node.transaction(delivery) as transaction:
        transaction.execute("CREATE TABLE IF NOT EXISTS t (x)")
        transaction.execute("INSERT INTO t VALUES (1)")


async def count_rows(node):
    async with node.transaction(read_only=True) as transaction:
        return transaction.execute("SELECT count(*) FROM t")[0][0]


class TestByDefault:
    @pytest.mark.parametrize("count", [1, 30])
    @in_event_loop
    async def test_all_that_has_returned_is_on_the_disk_and_the_node_goes_on_alone(self, count, ports, tmp_path, disk):
        async with ports.node(1, path=tmp_path / "1.db") as one:
            async with ports.node(2) as two:
                await asyncio.gather(*(two.send(b"") for _ in range(count + 1)))
                await two.flush()
            await insert(one)
            for _ in range(count):
                await one.confirm(await one.receive())
                await one.send(b"accepted")
            disk.copy_synced(tmp_path / "1.db", tmp_path / "after.db")
        async with ports.node(1, path=tmp_path / "after.db") as one:
            assert (await one.send(b"")).number == (await one.receive()).position == count + 1
            assert await count_rows(one) == 1

    @in_event_loop
    async def test_during_a_sync_the_loop_runs_and_nothing_of_the_commit_shows(self, ports, tmp_path, disk):
        async with ports.node(1, path=tmp_path / "1.db", timeout=0.2) as one, ports.node(2, limit=1) as two:
            await one.send(b"first"), await two.receive(), await asyncio.sleep(0.1)
            disk.ready.clear()
            await two.send(b"in")
            await asyncio.sleep(0.01)
            calls = one.send(b"out"), one.receive(), insert(one), count_rows(one), two.receive(), two.flush()
            tasks = list(map(asyncio.create_task, calls))
            done, _ = await asyncio.wait(tasks, timeout=0.1)  # that is time for a heartbeat too
            disk.ready.set()
            await asyncio.gather(*tasks)
            assert not done

    @in_event_loop
    async def test_a_send_that_has_waited_for_room_waits_for_the_disk_too(self, ports, tmp_path, disk):
        async with ports.node(1, path=tmp_path / "1.db", limit=1) as one, ports.node(2) as two:
            await one.wait_connected(), await asyncio.sleep(0.1)
            await one.send(b"first")
            disk.ready.clear()
            is_held = await is_waiting(one.send(b"second"))
            disk.ready.set()
            assert is_held and await read(two, 2) == [b"first", b"second"]

    @in_event_loop
    async def test_calls_that_wait_together_share_a_sync(self, ports, tmp_path, disk, monkeypatch):
        monkeypatch.setattr(driver, "time", SimpleNamespace(monotonic=lambda: 0))  # no step is put off to a tick
        async with ports.node(1, path=tmp_path / "1.db") as one:
            async with ports.node(2) as two:
                await asyncio.gather(*(two.send(b"") for _ in range(200)))
                await two.flush()
            await wait_until(lambda: one.status().peers[2].state == "connecting")
            await one.send(b"")  # it waits for a sync of the peer's last frames, which must not be counted
            deliveries, before = [await one.receive() for _ in range(200)], disk.syncs
            await asyncio.gather(*map(one.confirm, deliveries), *(one.send(b"") for _ in range(200)))
            assert disk.syncs - before == 1 and one.status().unconfirmed == 0

    @in_event_loop
    async def test_an_endless_loop_of_sends_lets_its_frames_leave(self, ports, tmp_path):
        async with ports.node(1, path=tmp_path / "1.db", limit=10**9) as one, ports.node(2) as two:
            reading = asyncio.create_task(read(two, 50))
            while not reading.done():
                await one.send(b"")

    @in_event_loop
    async def test_on_a_slow_disk_such_a_loop_holds_its_frames_for_few_syncs(self, ports, tmp_path, disk, monkeypatch):
        monkeypatch.setattr(driver, "time", SimpleNamespace(monotonic=lambda: 0.03 * disk.syncs))
        async with ports.node(1, path=tmp_path / "1.db") as one, ports.node(2):
            await one.wait_connected()
            syncs_at_frames = []
            monkeypatch.setattr(one._driver.network, "write", lambda *_: syncs_at_frames.append(disk.syncs))
            for _ in range(20):
                await one.send(b"")
            assert max(later - earlier for earlier, later in pairwise(syncs_at_frames)) <= 3

    @in_event_loop
    async def test_a_loop_that_ends_with_nothing_to_store_lets_its_frames_leave(self, ports, tmp_path, monkeypatch):
        monkeypatch.setattr(driver, "time", SimpleNamespace(monotonic=lambda: 0))
        async with ports.node(1, path=tmp_path / "1.db") as one, ports.node(2) as two:
            await one.wait_connected()
            for _ in range(10):
                await one.send(bytes(driver.MAX_REDO_BYTES + 1))
            await one.dismiss([])
            await asyncio.wait_for(read(two, 10), 5)

    @in_event_loop
    async def test_a_failed_sync_stops_the_node_before_it_transmits(self, ports, tmp_path, disk):
        async with ports.node(2) as two:
            one = await ports.node(1, path=tmp_path / "1.db")
            await one.wait_connected(), await asyncio.sleep(0.1)
            disk.error = OSError(5, "Input/output error")
            with pytest.raises(StorageError, match="Input/output error"):
                await one.send(b"")
            await one.close()
            assert await is_waiting(two.receive())

    @in_event_loop
    async def test_a_cancellation_during_the_sync_does_not_hide_a_commit(self, ports, tmp_path, disk):
        async def commit_slowly():
            disk.ready.clear()
            threading.Timer(0.05, disk.ready.set).start()
            await insert(one)
            commits.append(True)

        async def commit_and_wait():
            await commit_slowly()
            await asyncio.Event().wait()

        async with ports.node(1, path=tmp_path / "1.db") as one:
            commits = []
            async with asyncio.timeout(0.01):
                await commit_slowly()
            task = asyncio.create_task(commit_and_wait())
            await asyncio.sleep(0.01)
            task.cancel()
            await asyncio.wait([task])
            assert task.cancelled() and len(commits) == await count_rows(one) == 2


KILLED = """
import os, sys
from precede.checker.runtime import storage, wal
wal.CHECKPOINT_BYTES = int(sys.argv[2])
store = storage.Storage(sys.argv[1], False)
for number in range(int(sys.argv[3])):
    store.append(b"entry") if number % 5 else store.commit({"key": b"%d" % number})
    os.write(1, b".")
os._exit(0)
"""


KILLED_IN_COMPLETION = """
import os, sys, time
from precede.checker.runtime import storage, wal
def begin_frame(self, application_id):
    time.sleep(0.02)  # a tick of the file system's clock
    with open(f"{sys.argv[1]}-wal", "ab") as file:
        file.write(bytes(24))
    os._exit(9)
store = storage.Storage(sys.argv[1], False)
store.commit({"key": b"1"})
wal.CHECKPOINT_BYTES, wal.Checkpointer._set_application_id = 0, begin_frame
store.close() if sys.argv[2] == "close" else store.commit({"key": b"2"})
"""


def start_writer(path, checkpoint_bytes, writes):
    command = [sys.executable, "-c", KILLED, path, str(checkpoint_bytes), str(writes)]
    return subprocess.Popen(command, stdout=subprocess.PIPE)


def may_lack_commits(path, fsync=False):
    with closing(Storage(path, fsync)) as store:
        return store.may_lack_commits


@needs_posix
class TestWithoutFsync:
    @pytest.mark.parametrize("cause", ["checkpoint", "close"])
    def test_a_kill_within_the_last_frame_of_a_wal_leaves_no_doubt(self, cause, tmp_path):
        path = tmp_path / "1.db"
        assert subprocess.run([sys.executable, "-c", KILLED_IN_COMPLETION, path, cause]).returncode == 9
        assert not may_lack_commits(path)

    @pytest.mark.slow
    def test_a_kill_at_any_moment_leaves_no_doubt(self, tmp_path):
        draw, path = random.Random(1), tmp_path / "1.db"
        for _ in range(12):
            with start_writer(path, 30_000, 10**9) as writer:
                writer.stdout.read(draw.randint(1, 100))
                writer.kill()
            assert not may_lack_commits(path) and not may_lack_commits(path)

    @pytest.mark.slow
    @pytest.mark.parametrize("fault", ["reboot", "copy", "cut", "hole", "put back", "cut and inspected"])
    def test_a_file_that_may_have_lost_commits_is_doubted_until_it_is_written(self, fault, tmp_path, monkeypatch):
        with start_writer(path := tmp_path / "1.db", 10**9, 20) as writer:
            writer.communicate()
        main, log = read_files(path)
        if fault == "reboot":
            monkeypatch.setattr(wal, "identify_boot", lambda: b"another")
        elif fault == "copy":
            path = write_files(tmp_path / "copy.db", main, log)
        elif fault == "hole":
            write_files(path, main, log[:-9000] + bytes(4096) + log[-4904:])
        elif fault == "put back":
            write_files(path, main, log)
        else:
            os.truncate(f"{path}-wal", list_commit_ends(log)[-2])
        if fault == "cut and inspected":
            with closing(sqlite3.connect(path)) as database:
                database.execute("PRAGMA integrity_check").fetchall()
        assert may_lack_commits(path) and may_lack_commits(path, fsync=True)
        with closing(Storage(path, False)) as store:
            store.commit({})
        assert not may_lack_commits(path)

    @in_event_loop
    async def test_a_closed_file_goes_on_after_a_reboot_or_as_a_copy(self, ports, tmp_path, monkeypatch):
        async with ports.node(1, path=tmp_path / "1.db", fsync=False) as one:
            await one.send(b"")
        monkeypatch.setattr(wal, "identify_boot", lambda: b"another")
        async with ports.node(1, path=shutil.copy(tmp_path / "1.db", tmp_path / "copy.db"), fsync=False) as one:
            assert (await one.send(b"")).number == 2

    @in_event_loop
    async def test_a_peer_that_has_not_stored_the_forgotten_packet_yet_still_refuses_the_node(self, ports, tmp_path):
        async with ports.node(2, path=tmp_path / "2.db") as two:
            one = await ports.node(1, path=tmp_path / "1.db", fsync=False)
            await one.wait_connected(), await asyncio.sleep(0.1)
            write_files(tmp_path / "after.db", *read_files(tmp_path / "1.db"))
            async with two.transaction() as transaction:
                transaction.execute("SELECT 1")
                await one.send(b"forgotten")
                await wait_until(lambda: two.statistics.deliveries)
                await one.close()
                one = await ports.node(1, path=tmp_path / "after.db", fsync=False)
                sending = asyncio.create_task(one.send(b"with the same number"))
                await asyncio.wait([sending], timeout=0.3)
            with pytest.raises(StateLost):
                await sending
            await one.close()


@pytest.mark.parametrize("fsync", [False, True])
@pytest.mark.parametrize("has_hole", [False, True])
@in_event_loop
async def test_a_node_that_has_forgotten_its_question_uses_no_number_again(fsync, has_hole, ports, tmp_path):
    def start(me, name):
        return ports.node(me, processes=3, path=tmp_path / name, fsync=fsync)

    async with start(1, "1.db") as one, start(2, "2.db") as two:
        await one.send(b"first")
        size = len(read_files(tmp_path / "1.db")[1])
        await one.send(b"question")
        assert await read(two, 2) == [b"first", b"question"]
        await two.send(b"answer", to=3)
        main, log = read_files(tmp_path / "1.db")
        write_files(tmp_path / "after.db", main, log[:size] + (bytes(512) + log[size + 512 :] if has_hole else b""))
    async with start(3, "3.db") as three:
        one = await start(1, "after.db")
        sending = asyncio.create_task(one.send(b"something else"))
        await wait_until(lambda: one.connected)
        assert "may have lost its last commits" in one.status().blocked
        async with start(2, "2.db") as two:
            with pytest.raises(StateLost):
                await sending
            await one.close()
            rest = {member: ports.peers(3)[member] for member in (2, 3)}
            await asyncio.gather(two.change_members(rest, epoch=2), three.change_members(rest, epoch=2))
            assert await read(three, 3) == [b"first", b"question", b"answer"]


class Oracle:
    """Follows broadcasts by their payloads alone. A member has *seen* what it has sent or read."""

    def __init__(self):
        self.seen = {1: [], 2: [], 3: []}
        self.causes = {}

    def prepare(self, member):
        payload = b"%d:%d" % (member, len(self.causes))
        self.causes[payload] = set(self.seen[member])
        return payload

    def note(self, member, payload):
        assert payload not in self.seen[member], "twice"
        assert self.causes[payload] <= set(self.seen[member]), "early"
        self.seen[member].append(payload)

    def list_missing(self, member, members):
        return {payload for each in members for payload in self.seen[each]} - set(self.seen[member])


class Group:
    """Three members without `fsync`. Member 1 is the one whose power fails."""

    def __init__(self, ports, folder, seed):
        self.ports, self.draw, self.oracle = ports, random.Random(seed), Oracle()
        self.paths = {member: folder / f"{member}.db" for member in (1, 2, 3)}
        self.nodes = {}
        self.wal_sizes = []
        """For each payload that member 1 has seen, the size of its WAL just afterwards."""

    async def start(self, *members):
        for me in sorted(set(members) - set(self.nodes)):
            self.nodes[me] = await self.ports.node(me, processes=3, path=self.paths[me], fsync=False)

    def note(self, member, payload):
        self.oracle.note(member, payload)
        if member == 1:
            self.wal_sizes.append(os.path.getsize(f"{self.paths[1]}-wal"))

    async def send(self, member):
        self.note(member, (await self.nodes[member].send(self.oracle.prepare(member))).payload)

    async def read(self, member):
        delivery = await self.nodes[member].receive()
        await self.nodes[member].confirm(delivery)
        self.note(member, delivery.payload)

    async def act(self, members, steps):
        for member in self.draw.choices(members, k=steps):
            choice = self.draw.random()
            if member not in self.nodes:
                await self.start(*[member] * (choice < 0.4))
            elif choice < 0.3 and member != 1:
                await self.nodes.pop(member).close()
            elif choice < 0.7:
                await self.send(member)
            elif self.nodes[member].status().unconfirmed:
                await self.read(member)
            await asyncio.sleep(0.004)

    async def cut_power(self):
        main, log = read_files(self.paths[1])
        await self.nodes.pop(1).close()
        ends = list_commit_ends(log)
        size = self.draw.choice(ends[-self.draw.choice([2, 5, len(ends) - 1]) :])
        self.paths[1] = write_files(self.paths[1].with_name(self.draw.choice(["1.db", "copy.db"])), main, log[:size])
        del self.oracle.seen[1][sum(each <= size for each in self.wal_sizes) :]


@pytest.mark.fuzz
@pytest.mark.parametrize("seed", range(24))
@in_event_loop
async def test_no_member_that_goes_on_is_harmed_by_a_wal_that_is_cut_at_random(seed, ports, tmp_path):
    group = Group(ports, tmp_path, seed)
    await group.start(1, 2, 3)
    await asyncio.gather(*(node.wait_connected() for node in group.nodes.values()))
    await group.act([1, 1, 2, 3], 30)
    for member in list(group.nodes.keys() - {1}):  # they must get nothing of what member 1 does while it closes
        await group.nodes.pop(member).close()
    await group.cut_power()
    await group.start(1)
    sending = asyncio.create_task(group.send(1))
    await group.act([2, 3], 15)
    await group.start(2, 3)
    with suppress(StateLost):
        await sending
        await group.nodes[1].flush()
    if group.nodes[1].status().failure:
        await group.nodes.pop(1).close()
        rest = {member: ports.peers(3)[member] for member in (2, 3)}
        assert not any(await asyncio.gather(*(node.change_members(rest, epoch=2) for node in group.nodes.values())))
    for member in group.nodes:
        await group.send(member)
    await asyncio.gather(*(node.flush() for node in group.nodes.values()))
    for member, node in group.nodes.items():
        while node.status().unconfirmed:
            await group.read(member)
    missing = [group.oracle.list_missing(member, group.nodes) for member in group.nodes]
    await asyncio.gather(*(node.close() for node in group.nodes.values()))
    assert not any(missing)
