"""Faults that an operator meets: two lives of a member, sends that wait, growing files, locks, and TLS."""

import asyncio
import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing, nullcontext, suppress
from pathlib import Path

import pytest

import precede
from precede.checker.runtime import connection, event_log, network
from precede.checker.runtime.step_records import locate_steps
from precede.checker.runtime.storage import Storage
from precede.runtime import StateLost, StorageError, load_tls
from tests.common.support.nodes import in_event_loop, is_waiting, read, wait_until

SECRET = "sixteen bytes or more"


class TestTwoLives:
    @pytest.mark.parametrize("is_backup", [True, False])
    @in_event_loop
    async def test_a_copy_beside_its_original_fails_and_the_original_goes_on(self, is_backup, ports, tmp_path, caplog):
        async with ports.node(2, timeout=0.4) as two:
            async with ports.node(1, path=tmp_path / "1.db") as one:
                await one.wait_connected()
                await one.backup(tmp_path / "copy.db")
            if not is_backup:
                shutil.copy(tmp_path / "1.db", tmp_path / "copy.db")
            async with ports.node(1, path=tmp_path / "1.db") as one:
                await one.wait_connected()
                with pytest.raises(StateLost, match="another node that runs as this process"):
                    async with ports.node(1, path=tmp_path / "copy.db", listen=ports.sockets[3].dup()) as copy:
                        await one.send(b"original")
                        await copy.send(b"copy")
                        await copy.flush()
                await one.send(b"later")
                assert await read(two, 2) == [b"original", b"later"]
        assert caplog.text.count("two nodes run as this process") == 1

    @pytest.mark.parametrize("has_copy_sent", [True, False])
    @in_event_loop
    async def test_an_original_that_was_cut_off_fails_if_its_copy_has_sent(self, has_copy_sent, ports, tmp_path):
        async with ports.node(2, via={1: ports.peers(4)[4]}) as two:
            one = await ports.node(1, path=tmp_path / "1.db")
            await one.wait_connected()
            await one.backup(tmp_path / "copy.db")
            link, reconnected = one._driver.network, asyncio.Event()
            link._dial, link.write = (lambda peer: reconnected.wait()), (lambda peer, frame: None)
            await one.send(b"original")
            await asyncio.sleep(0)  # the packet counts as transmitted, but is lost
            link.peers[2].disconnect()
            async with ports.node(1, path=tmp_path / "copy.db", listen=ports.sockets[3].dup()) as copy:
                await copy.wait_connected()
                if has_copy_sent:
                    await copy.send(b"copy")
                    await copy.flush()
            del link._dial, link.write
            reconnected.set()
            (result,) = await asyncio.gather(one.flush(), return_exceptions=True)
            await one.close()
            assert isinstance(result, StateLost) == has_copy_sent
            assert await read(two, 1) == [b"copy" if has_copy_sent else b"original"]

    @in_event_loop
    async def test_a_restarted_node_gets_in_although_its_old_connection_stays_open(self, ports, tmp_path):
        async with ports.node(2, timeout=0.2) as two:
            async with ports.node(1, path=tmp_path / "1.db") as one:
                await one.wait_connected()
                await wait_until(lambda: two.connected)
                remains = [
                    each.writer.get_extra_info("socket").dup() for each in one._driver.network.peers[2].connections
                ]
                one._driver.network.peers[2].disconnect()
                one._driver.network.stop_reading()
            async with ports.node(1, path=tmp_path / "1.db") as one:
                await one.send(b"again")
                await one.flush()
            assert await read(two, 1) == [b"again"]
            for each in remains:
                each.close()

    @pytest.mark.slow
    @in_event_loop
    async def test_late_bytes_of_an_ended_life_do_not_stop_the_restarted_node(self, ports, tmp_path, caplog):
        async with ports.node(2, timeout=0.4, via={1: ports.peers(4)[4]}) as two:
            async with ports.node(1, path=tmp_path / "1.db") as one:
                await one.wait_connected()
                await wait_until(lambda: two.connected)
                link, heartbeat = one._driver.network, one._core.build_greeting(2, wants_answer=True)
                tunnel = link.peers[2].connections[-1].writer.get_extra_info("socket").dup()
                link.peers[2].disconnect()
                link.stop_reading()
            async with ports.node(1, path=tmp_path / "1.db") as one:
                with tunnel, suppress(ConnectionError):
                    for _ in range(50):
                        tunnel.send(len(heartbeat).to_bytes(4) + heartbeat)
                        await asyncio.sleep(0.02)
                await one.send(b"again")
                await one.flush()
            assert await read(two, 1) == [b"again"]
        assert "two nodes run" not in caplog.text


async def converse(node, receive, count):
    async def ask():
        for _ in range(count):
            await node.send(b"?")

    asking, answers = asyncio.create_task(ask()), 0
    try:
        for _ in range(2 * count):
            if (await receive()).payload == b"?":
                await node.send(b"!")
            else:
                answers += 1
    finally:
        asking.cancel()
    return answers


class TestWaiting:
    @pytest.mark.parametrize("way", ["wait_for", "task", "anext"])
    @in_event_loop
    async def test_replies_go_on_if_another_task_does_the_reading(self, way, ports):
        async def serve(node):
            async def receive():
                if way == "anext":
                    return await asyncio.wait_for(anext(aiter(node)), 60)
                if way == "task":
                    return await asyncio.create_task(node.receive())
                return await asyncio.wait_for(node.receive(), 60)

            return await converse(node, receive, 60)

        async with ports.node(1, limit=5) as one, ports.node(2, limit=5) as two:
            assert await asyncio.gather(serve(one), serve(two)) == [60, 60]

    @in_event_loop
    async def test_replies_after_a_function_that_reads_in_its_own_task_do_not_hang(self, ports):
        async def serve(node):
            return await converse(node, lambda: asyncio.create_task(receive(node)), 60)

        async def receive(node):
            return await node.receive()

        async with ports.node(1, limit=5) as one, ports.node(2, limit=5) as two:
            assert await asyncio.gather(serve(one), serve(two)) == [60, 60]

    @pytest.mark.parametrize(("size", "is_present", "sends"), [(1, True, 20), (5 * 4096, False, 4)])
    @in_event_loop
    async def test_the_status_shows_the_limit_for_which_a_send_waits(self, size, is_present, sends, ports):
        async with ports.node(1, limit=20) as one, ports.node(2, limit=20) if is_present else nullcontext():
            for _ in range(sends):
                await one.send(bytes(size))
            if is_present:
                await one.flush()
            assert one.status().blocked is None
            sending = asyncio.create_task(one.send(b""))
            await wait_until(lambda: one.status().blocked)
            status = one.status()
            assert status.blocked.startswith("process 2 is absent or slow: 20 packets")
            assert ("4 KiB" in status.blocked, status.peers[2].backlog) == (not is_present, 20 if is_present else 24)
            sending.cancel()
            await wait_until(lambda: not one.status().blocked)

    @in_event_loop
    async def test_the_status_shows_a_wait_for_a_change_or_a_backup(self, ports, tmp_path):
        async def explain(node, sending):
            task = asyncio.create_task(sending)
            await wait_until(lambda: node.status().blocked)
            task.cancel()
            return node.status().blocked

        async with ports.node(1, processes=3, path=tmp_path / "1.db") as one:
            await one.backup(tmp_path / "copy.db")
            assert await is_waiting(one.change_members(ports.peers(2), epoch=2))
            async with one.transaction() as transaction:
                transaction.send(b"")
            assert "the change to epoch 2 waits for process 2" in one.status().blocked
        async with ports.node(1, processes=3, path=tmp_path / "copy.db") as one:
            assert "is a backup" in await explain(one, one.send(b""))


class TestFiles:
    @in_event_loop
    async def test_the_steps_end_at_their_limit_for_good_and_go_with_a_rotated_log(self, ports, tmp_path, caplog):
        log, sizes = tmp_path / "1.ndjson", []
        for log_steps in (1000, 10_000):
            async with ports.node(1, path=tmp_path / "1.db", log=log, log_steps=log_steps) as one:
                for _ in range(30):
                    await one.send(b"")
                    await asyncio.sleep(0)
            sizes.append(locate_steps(log).stat().st_size)
        assert 1000 <= sizes[0] == sizes[1] < 1200 and len(log.read_text().splitlines()) == 60
        assert caplog.text.count("reached log_steps=1000") == 1
        log.unlink()
        for _ in range(2):
            async with ports.node(1, path=tmp_path / "1.db", log=log) as one:
                await one.send(b"")
        assert not locate_steps(log).exists() and len(log.read_text().splitlines()) == 2

    @pytest.mark.slow
    @in_event_loop
    async def test_steps_that_have_ended_are_not_judged(self, ports, tmp_path):
        nodes = [ports.node(me, log=tmp_path / f"{me}.ndjson", log_steps=500) for me in (1, 2)]
        async with nodes[0] as one, nodes[1] as two:
            for _ in range(20):
                await one.send(b"")
                await two.receive()
        assert precede.audit(tmp_path).holds and precede.audit(tmp_path, model="ks").exit_code == 3

    @pytest.mark.parametrize("fsync", [False, True])
    @in_event_loop
    async def test_fsync_covers_the_log_and_the_cache_of_the_drive(self, fsync, ports, tmp_path, monkeypatch):
        synced = []
        monkeypatch.setattr(event_log, "sync_file", lambda descriptor: synced.append(os.fstat(descriptor).st_ino))
        async with ports.node(1, path=tmp_path / "1.db", log=tmp_path / "1.ndjson", fsync=fsync) as one:
            await one.send(b"")
            assert ((tmp_path / "1.ndjson").stat().st_ino in synced) == fsync
            assert one._driver.storage._database.execute("PRAGMA fullfsync").fetchone() == (fsync,)
            assert one._driver.storage._database.execute("PRAGMA checkpoint_fullfsync").fetchone() == (1,)

    def test_a_backup_removes_the_remains_of_killed_ones_and_nothing_else(self, tmp_path, monkeypatch):
        def leave_remains(store, name):
            with monkeypatch.context() as patch:
                patch.setattr(Path, "replace", lambda path, target: remains.append(path))
                store.backup(folder / name, {})

        (folder := tmp_path / "backups").mkdir()
        remains = []
        with closing(Storage(tmp_path / "1.db", False)) as one, closing(Storage(tmp_path / "2.db", False)) as two:
            leave_remains(one, "monday.db"), leave_remains(two, "other.db")
            kept = {remains[1].name, ".tuesday.db.notes.tmp"}
            for name in (*kept, remains[0].name, f"{remains[0].name}-journal", ".tuesday.db.ab_d1234.tmp"):
                (folder / name).touch()
            one.backup(folder / "tuesday.db", {})
        assert set(os.listdir(folder)) == kept | {"tuesday.db"}

    @pytest.mark.skipif(sys.platform != "linux", reason="only Linux has locks of an open file")
    def test_the_lock_outlasts_other_descriptors_of_the_file(self, tmp_path):
        def open_elsewhere():
            program = (
                "import sqlite3, sys; sqlite3.connect(sys.argv[1], timeout=0).execute('SELECT * FROM sqlite_master')"
            )
            return subprocess.run([sys.executable, "-S", "-c", program, path], capture_output=True, text=True).stderr

        with closing(Storage(path := tmp_path / "1.db", False)) as store:
            store.commit({"node": b"first"})
            path.read_bytes()
            assert "database is locked" in open_elsewhere()
            store.commit({"node": b"second"})
        assert open_elsewhere() == ""

    @in_event_loop
    async def test_a_full_disk_inside_execute_is_a_storage_error_and_stops_the_node(self, ports, tmp_path):
        one = await ports.node(1, path=tmp_path / "1.db")
        one._driver.storage._database.execute("PRAGMA max_page_count = 20")
        with pytest.raises(StorageError, match="full"):
            async with one.transaction() as transaction:
                with pytest.raises(sqlite3.OperationalError):
                    transaction.execute("SELECT * FROM missing")
                transaction.execute("CREATE TABLE t AS SELECT zeroblob(100000)")
        assert "full" in one.status().failure
        await one.close()


TLS_PROGRAM = """
import asyncio, socket, sys
from precede.runtime import connect, load_tls

async def main():
    asyncio.get_running_loop().set_exception_handler(lambda _, context: print(context))
    sockets = {me: socket.create_server(("127.0.0.1", 0)) for me in (1, 2, 3)}
    peers, tls = {me: each.getsockname() for me, each in sockets.items()}, load_tls(*sys.argv[1:])
    nodes = [await connect("ks", me=me, peers=peers, listen=sockets[me], ssl=tls) for me in peers]
    await asyncio.gather(*(node.wait_connected() for node in nodes))
    await asyncio.gather(*(node.change_members({1: peers[1], 2: peers[2]}, epoch=2) for node in nodes[:2]))
    await asyncio.sleep(1.1)
    await nodes[0].send(b"private")
    print((await nodes[1].receive()).payload)
    for node in nodes:
        await node.close()

asyncio.run(main())
"""


@pytest.fixture
def pem_files(tmp_path):
    if not shutil.which("openssl"):
        pytest.skip("no openssl here")
    command = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=group -keyout group.key -out group.pem"
    subprocess.run(command.split(), check=True, capture_output=True, cwd=tmp_path)
    return tmp_path / "group.pem", tmp_path / "group.key", tmp_path / "group.pem"


class TestPort:
    @pytest.mark.external
    @in_event_loop
    async def test_connections_count_as_handshakes_before_tls_has_begun(self, ports, pem_files, monkeypatch):
        monkeypatch.setattr(network, "MAX_HANDSHAKES", 3)
        monkeypatch.setattr(network, "HANDSHAKE_SECONDS", 600)
        async with ports.node(1, ssl=load_tls(*pem_files), via={2: ports.peers(3)[3]}) as one:
            strangers = [await asyncio.open_connection(*ports.peers(1)[1]) for _ in range(6)]
            assert [await reader.read() for reader, _ in strangers[:3]] == [b""] * 3
            assert await is_waiting(strangers[3][0].read())
            async with ports.node(2, ssl=load_tls(*pem_files)) as two:
                await one.send(b"in")
                assert await read(two, 1) == [b"in"]
            for _, writer in strangers:
                writer.close()

    @pytest.mark.external
    def test_tls_connections_close_without_an_error(self, pem_files, tmp_path):
        ended = subprocess.run(
            [sys.executable, "-c", TLS_PROGRAM, *pem_files], capture_output=True, text=True, cwd=tmp_path
        )
        assert (ended.returncode, ended.stdout) == (0, "b'private'\n"), ended.stderr

    @pytest.mark.parametrize("is_dialled", [True, False])
    @in_event_loop
    async def test_strangers_do_not_silence_the_warning_of_a_wrong_secret(self, is_dialled, ports, caplog, monkeypatch):
        monkeypatch.setattr(network, "MAX_REPORTED", 3)
        detour = {"via": {1 if is_dialled else 3: ports.peers(4)[4]}}
        async with ports.node(1, processes=3, secret=SECRET, **({} if is_dialled else detour)) as one:
            async with ports.node(2, processes=3, secret=SECRET):
                await wait_until(lambda: one.connected)
            for length in range(5):
                reader, writer = await asyncio.open_connection(*ports.peers(1)[1])
                writer.write(connection.MAGIC + b"\x01\x01\xf1\x1f\xe5" + bytes(13) + (2**30 + length).to_bytes(4))
                await reader.read()
                writer.close()
            assert caplog.text.count("a record has") == 3
            three = await ports.node(3, processes=3, secret=SECRET.upper(), **(detour if is_dialled else {}))
            await wait_until(lambda: any(m.startswith("process 1") and "another secret" in m for m in caplog.messages))
            await three.close()
