"""A node drops no message with only a warning, and its log and its backups destroy no file."""

import asyncio
import shutil
import subprocess
import sys
from contextlib import AsyncExitStack, asynccontextmanager, suppress

import pytest

from precede.checker.runtime.step_records import locate_steps
from precede.runtime import MessagesLost, NewEpoch, PeerRefused, SetupError, StorageError, UnhandledDelivery
from tests.common.support.nodes import in_event_loop, read
from tests.common.support.platforms import needs_posix


async def fail(node, item):
    with suppress(ZeroDivisionError):
        async with node.transaction(item):
            raise ZeroDivisionError


async def succeed(node, item):
    async with node.transaction(item):
        pass


@asynccontextmanager
async def start_with_deliveries(ports, path, **options):
    async with ports.node(1, path=path, **options) as one:
        async with ports.node(2) as two:
            await asyncio.gather(*map(two.send, [b"a", b"b", b"c"]))
            await two.flush()
        yield one


@pytest.fixture(params=["path", "no path"])
def path(request, tmp_path):
    return tmp_path / "1.db" if request.param == "path" else None


class TestFailedTransactions:
    @pytest.mark.parametrize("way", ["loop", "new loop", "epochs", "receive", "confirm", "transaction"])
    @in_event_loop
    async def test_going_on_raises_and_the_delivery_stays(self, way, ports, path):
        async with start_with_deliveries(ports, path) as one:
            loop = aiter(one)
            first, second = await anext(loop), await one.receive()
            await fail(one, first)
            ways = {
                "loop": lambda: anext(loop),
                "new loop": lambda: anext(aiter(one)),
                "epochs": lambda: anext(one.with_epochs()),
                "receive": one.receive,
                "confirm": lambda: one.confirm(second),
                "transaction": lambda: succeed(one, second),
            }
            with pytest.raises(UnhandledDelivery, match="delivery 1 has failed") as raised:
                await ways[way]()
            assert isinstance(raised.value.__cause__, ZeroDivisionError)
        if path:
            async with ports.node(1, path=path) as one:
                assert await read(one, 3) == [b"a", b"b", b"c"]

    @pytest.mark.parametrize("is_retried", [False, True])
    @in_event_loop
    async def test_a_loop_goes_on_after_a_retry_or_a_confirmation(self, is_retried, ports, path):
        async with start_with_deliveries(ports, path, linger=1) as one:
            async for delivery in one:
                await fail(one, delivery)
                await (succeed(one, delivery) if is_retried else one.confirm(delivery))
                if delivery.payload == b"c":
                    break

    @in_event_loop
    async def test_one_that_is_cancelled_before_it_begins_has_failed_too(self, ports, path):
        async with start_with_deliveries(ports, path, limit=3) as one:
            async with one.transaction(await one.receive()) as transaction:
                for _ in range(30):
                    transaction.send(b"for an absent peer")
            second = await one.receive()
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(succeed(one, second), 0.02)
            with pytest.raises(UnhandledDelivery, match="delivery 2"):
                await one.receive()

    @in_event_loop
    async def test_the_beginning_of_an_epoch_is_not_skipped_either(self, ports, path):
        async with ports.node(1, path=path) as one:
            await one.change_members(ports.peers(2), epoch=2, replace=2)
            with pytest.raises(UnhandledDelivery, match="the beginning of epoch 2"):
                async for item in one.with_epochs():
                    await fail(one, item)
            await succeed(one, item)
            assert item == NewEpoch(2, 0, frozenset({2}))

    @in_event_loop
    async def test_closing_raises_if_no_file_keeps_the_delivery(self, ports):
        with pytest.raises(MessagesLost, match="transaction of a delivery has failed"):
            async with start_with_deliveries(ports, None, linger=1) as one:
                await fail(one, await one.receive())


class TestClosing:
    @in_event_loop
    async def test_unread_deliveries_are_a_loss(self, ports):
        with pytest.raises(MessagesLost, match="2 of the messages to it were never read"):
            async with start_with_deliveries(ports, None, linger=5) as one:
                await one.receive()

    @in_event_loop
    async def test_they_may_be_dropped_on_purpose_or_by_an_exception_or_stay_in_a_file(self, ports, path):
        async with start_with_deliveries(ports, path, linger=5 if path else 0):
            pass
        with pytest.raises(ZeroDivisionError):
            async with start_with_deliveries(ports, None, linger=5):
                raise ZeroDivisionError

    @pytest.mark.parametrize("is_block", [False, True])
    @in_event_loop
    async def test_it_raises_once_if_a_peer_lacks_packets(self, is_block, ports):
        one = await ports.node(1, linger=0.01)
        await one.send(b"question")
        with pytest.raises(MessagesLost, match="process 2 may never get"):
            await (one.__aexit__(None, None, None) if is_block else one.close())
        await one.close()

    @pytest.mark.parametrize("model", ["ks", "lamport"])
    @in_event_loop
    async def test_it_raises_for_a_message_to_a_peer_that_has_left(self, model, ports):
        with pytest.raises(MessagesLost, match="process 2 may never get"):
            async with ports.node(1, model, linger=0.01) as one:
                async with ports.node(2, model):
                    await one.wait_connected()
                await one.send(b"too late")

    @in_event_loop
    async def test_it_does_not_with_a_file_or_with_no_lingering(self, ports, tmp_path):
        for options in ({"linger": 0}, {"linger": 0.01, "path": tmp_path / "1.db"}):
            async with ports.node(1, **options) as one:
                await one.send(b"question")

    @pytest.mark.parametrize("way", ["block", "finally", "callback"])
    @in_event_loop
    async def test_an_exception_on_its_way_stays(self, way, ports, caplog):
        one = await ports.node(1, linger=0.01)
        await one.send(b"question")
        with pytest.raises(ZeroDivisionError):
            try:
                async with AsyncExitStack() as stack:
                    if way == "block":
                        stack.push_async_exit(one)
                    elif way == "callback":
                        stack.push_async_callback(one.close)
                    raise ZeroDivisionError
            finally:
                await one.close()
        assert "process 2 may never get" in caplog.text

    @in_event_loop
    async def test_it_raises_for_undeliverable_messages_that_nobody_has_read(self, ports):
        for is_read in (False, True):
            one = await ports.node(1, linger=1)
            await one.change_members({member: ports.peers(3)[member] for member in (1, 3)}, epoch=2)
            async with one.transaction() as transaction:
                transaction.send(b"too late", to=2)
            assert not is_read or len(one.undeliverable()) == 1
            (result,) = await asyncio.gather(one.close(), return_exceptions=True)
            assert isinstance(result, MessagesLost) != is_read

    @pytest.mark.slow
    @pytest.mark.parametrize("model", ["lamport", "abcast", "serialised-broadcast", "serialised-multicast"])
    @pytest.mark.parametrize("order", [(1, 2, 3), (2, 3, 1)])
    @in_event_loop
    async def test_members_that_have_all_messages_leave_in_any_order(self, model, order, ports):
        nodes = {me: await ports.node(me, model, processes=3, linger=0.3) for me in order}
        await nodes[2].send(b"hello", to={1, 3})
        await asyncio.gather(nodes[1].receive(), nodes[3].receive())
        for node in nodes.values():
            await node.close()


@in_event_loop
async def test_a_node_goes_on_when_one_of_another_group_dials_it_with_the_same_number(ports):
    addresses = ports.peers(3)
    async with ports.node(1) as one:
        with pytest.raises(PeerRefused, match="its list of peers"):
            async with ports.node(1, peers={1: addresses[3], 2: addresses[1]}, listen=ports.copy_socket(3)) as other:
                await asyncio.wait_for(other.wait_connected(), 5)
        assert one.status().failure is None


def read_folder(folder):
    return {file.name: file.read_bytes() for file in folder.iterdir() if file.is_file()}


async def send_one(ports, me=1, **options):
    async with ports.node(me, **options) as node:
        await node.send(b"")


class TestLog:
    @in_event_loop
    async def test_the_files_of_each_earlier_run_are_set_aside(self, ports, tmp_path):
        log, runs = tmp_path / "1.ndjson", []
        for log_steps in (1000, 1000, 0):
            await send_one(ports, log=log, log_steps=log_steps)
            runs.append(read_folder(tmp_path))
        assert [read_folder(tmp_path / name) for name in (".earlier/1", ".earlier/2", ".")] == runs
        assert list(map(len, runs)) == [2, 2, 1]

    @pytest.mark.slow
    @in_event_loop
    async def test_each_run_can_be_audited_by_itself(self, ports, tmp_path):
        for count in (3, 1):
            async with ports.node(1, log=tmp_path / "1.ndjson") as one, ports.node(2, log=tmp_path / "2.ndjson") as two:
                await asyncio.gather(*(one.send(b"") for _ in range(count)))
                await read(two, count)
        for folder, steps in ((tmp_path, 2), (tmp_path / ".earlier" / "1", 6)):
            command = [sys.executable, "-m", "precede", "audit", folder, "--model", "ks"]
            done = subprocess.run(command, capture_output=True, text=True)
            assert done.returncode == 0 and f"the same {steps} steps" in done.stdout, done.stdout

    @pytest.mark.parametrize("name", ["app.log", "2.ndjson", "2.db", "link", "beside"])
    @pytest.mark.parametrize("state", ["none", "new", "old"])
    @in_event_loop
    async def test_a_file_of_someone_else_is_refused(self, name, state, ports, tmp_path):
        await send_one(ports, 2, path=tmp_path / "2.db", log=tmp_path / "2.ndjson")
        (tmp_path / "app.log").write_text("the application's own log\n")
        (tmp_path / "link").symlink_to("app.log")
        locate_steps(tmp_path / "beside").write_text("mine")
        before, path = read_folder(tmp_path), None if state == "none" else tmp_path / "1.db"
        if state == "old":
            await send_one(ports, path=path)
        with pytest.raises(SetupError, match="is no log of this process"):
            await send_one(ports, path=path, log=tmp_path / name)
        assert before.items() <= read_folder(tmp_path).items()

    @in_event_loop
    async def test_lines_beyond_a_restored_backup_are_set_aside_and_those_of_others_stay(self, ports, tmp_path):
        log = tmp_path / "1.ndjson"
        async with ports.node(1, path=tmp_path / "1.db", log=log) as one:
            await one.send(b"kept")
            await one.backup(tmp_path / "copy.db")
            await one.send(b"forgotten")
        kept, forgotten = log.read_text().splitlines(keepends=True)
        async with ports.node(2):
            await send_one(ports, path=tmp_path / "copy.db", log=log)
        assert (tmp_path / ".earlier/1/1.ndjson").read_text() == forgotten not in log.read_text()
        log.write_text(before := log.read_text() + "a note\n")
        await send_one(ports, path=tmp_path / "copy.db", log=log)
        assert log.read_text().startswith(before) and before.startswith(kept)

    @pytest.mark.slow
    @needs_posix
    def test_redirected_output_is_appended_to(self, tmp_path):
        program = """
import asyncio, socket
from precede.runtime import connect
async def main():
    own, silent = (socket.create_server(("127.0.0.1", 0)) for _ in "12")
    peers = {1: own.getsockname(), 2: silent.getsockname()}
    async with connect("ks", me=1, peers=peers, listen=own, log="/dev/stdout", linger=0) as node:
        await node.send(b"")
asyncio.run(main())"""
        (output := tmp_path / "output").write_text("earlier\n")
        with output.open("a") as file:
            subprocess.run([sys.executable, "-c", program], stdout=file, check=True)
        assert output.read_text().startswith('earlier\n{"process": "1"')


@in_event_loop
async def test_a_backup_replaces_only_a_backup_of_the_same_node(ports, tmp_path):
    for me, name in ((2, "other"), (1, "former"), (1, "1")):
        async with ports.node(me, path=tmp_path / f"{name}.db") as node:
            await node.backup(tmp_path / f"{name}.backup")
    shutil.copy(tmp_path / "1.db", tmp_path / "copy.db")
    (tmp_path / "notes.txt").write_text("mine")
    (tmp_path / "empty").touch()
    async with ports.node(1, path=tmp_path / "1.db") as one:
        await one.change_members({member: ports.peers(3)[member] for member in (1, 3)}, epoch=2)
        for name in ("other.db", "other.backup", "former.backup", "copy.db", "notes.txt"):
            before = (tmp_path / name).read_bytes()
            with pytest.raises(StorageError, match="is no backup of this node"):
                await one.backup(tmp_path / name)
            assert (tmp_path / name).read_bytes() == before
        for name in ("1.backup", "empty", "empty"):
            await one.backup(tmp_path / name)
