"""Operating a group over TCP: changes of its members, its identity, silent links, status and backups."""

import asyncio
import logging
import shutil

import pytest

from precede.runtime import (
    ChangeConflict,
    PeerRefused,
    Removed,
    SetupError,
    StateLost,
    StorageError,
    connect,
)
from tests.common.support.nodes import in_event_loop, is_waiting, read, wait_until


def choose(ports, *members):
    return {member: ports.peers(4)[member] for member in members}


async def change(nodes, peers, **options):
    return await asyncio.gather(*(node.change_members(peers, **options) for node in nodes))


def list_warnings(caplog, text):
    return [each.message for each in caplog.records if each.levelno >= logging.WARNING and text in each.message]


class TestMembers:
    @in_event_loop
    async def test_removing_a_dead_member_lets_a_blocked_broadcast_go_on(self, ports):
        async with ports.node(2, processes=3, limit=3) as two, ports.node(3, processes=3) as three:
            for _ in range(3):
                await two.send(b"before")
            blocked, unicast = asyncio.create_task(two.send(b"after")), asyncio.create_task(two.send(b"", 1))
            assert await change([two, three], choose(ports, 2, 3), epoch=2) == [[], []]
            assert await blocked == (2, 4, {3}, b"after", 4)
            with pytest.raises(SetupError, match="the processes are 2, 3"):
                await unicast
            assert await read(three, 3) == [b"before"] * 3
            assert await three.receive() == (2, 4, {3}, b"after", 4, 4, False)

    @in_event_loop
    async def test_an_answer_whose_cause_has_died_is_undeliverable_until_it_is_dismissed(self, ports, tmp_path):
        def start(me):
            return ports.node(me, processes=3, path=tmp_path / f"{me}.db")

        async with start(1) as one:
            async with start(3) as three:
                await three.send(b"for 2 alone", to=2)
                await three.send(b"question", to=1)
                await one.receive()
            await one.send(b"answer")
            async with start(2) as two:
                none, (lost,) = await change([one, two], choose(ports, 1, 2), epoch=2)
                assert none == [] and lost[:5] == (1, 1, {2, 3}, b"answer", 1)
            with pytest.raises(Removed, match="this process 3 has been removed: process 1 has begun epoch 2"):
                async with start(3) as three:
                    await read(three, 2)
            async with start(2) as two:
                assert await two.change_members(choose(ports, 1, 2), epoch=2) == [lost]
                await two.dismiss([lost])
            async with start(2) as two:
                await one.send(b"later")
                assert await read(two, 1) == [b"later"] and two.undeliverable() == [] and list(two.members) == [1, 2]

    @in_event_loop
    async def test_a_node_does_not_advise_to_start_a_member_that_it_is_removing(self, ports, caplog):
        async with ports.node(1, processes=3, timeout=0.2) as one:
            asking = asyncio.create_task(one.change_members(choose(ports, 1, 2), epoch=2))
            await wait_until(lambda: list_warnings(caplog, "is unreachable"))
            asking.cancel()
        assert [text.split(" at ")[0] for text in list_warnings(caplog, "is unreachable")] == ["process 1: process 2"]

    @in_event_loop
    async def test_members_are_replaced_and_added_whenever_they_start(self, ports):
        peers = choose(ports, 1, 2, 4)
        async with ports.node(1) as one, ports.node(4, peers=peers, epoch=2) as four:
            async with ports.node(2) as two:
                await two.wait_connected()
            await four.send(b"early")
            await one.change_members(peers, epoch=2, replace=2)
            assert await read(one, 1) == [b"early"]
            await one.send(b"welcome")
            with pytest.raises(Removed, match="needs a new state, and epoch=2"):
                async with ports.node(2) as two:
                    await two.receive()
            async with ports.node(2, peers=peers, epoch=2) as two:
                assert await read(two, 2) == [b"early", b"welcome"]

    @in_event_loop
    async def test_different_requests_are_an_error_and_can_be_corrected(self, ports):
        async with ports.node(1, processes=3, timeout=0.4) as one, ports.node(2, processes=3, timeout=0.4) as two:
            calls = one.change_members(ports.peers(2), epoch=2), two.change_members(ports.peers(3), epoch=2, replace=3)
            errors = await asyncio.gather(*calls, return_exceptions=True)
            assert [type(error) for error in errors] == [ChangeConflict] * 2
            assert "with a new 3: call change_members again" in str(errors[0]) == one.status().change
            await two.change_members(ports.peers(2), epoch=2)
            await one.send(b"agreed")
            assert await read(two, 1) == [b"agreed"]
            with pytest.raises(ChangeConflict, match="the next change needs epoch=3, not 2"):
                await one.change_members(ports.peers(3), epoch=2)

    @in_event_loop
    async def test_a_request_survives_a_restart_with_the_new_list_of_peers(self, ports, tmp_path):
        peers = choose(ports, 1, 3)
        async with ports.node(1, processes=3, path=tmp_path / "1.db") as one:
            assert await is_waiting(one.change_members(peers, epoch=2))
        async with ports.node(1, peers=peers, path=tmp_path / "1.db") as one, ports.node(3, processes=3) as three:
            await wait_until(lambda: three.status().change)
            assert "call change_members here too" in three.status().change
            await three.change_members(peers, epoch=2)
            assert (await one.send(b"")).to == {3}

    @in_event_loop
    async def test_a_member_may_be_restarted_with_the_address_of_a_replacement_before_the_change(self, ports):
        peers = ports.peers(2) | {3: ports.peers(4)[4]}
        async with ports.node(1, peers=peers) as one:
            assert await is_waiting(one.change_members(peers, epoch=2, replace=3))
            async with ports.node(2, processes=3) as two:
                assert await two.change_members(peers, epoch=2, replace=3) == []

    @in_event_loop
    async def test_a_mistyped_address_can_be_corrected_after_a_change(self, ports, tmp_path):
        async with ports.node(1, path=tmp_path / "1.db") as one:
            await one.change_members(ports.peers(2), epoch=2, replace=2)
        for address in (ports.peers(3)[3], ports.peers(2)[2]):
            async with ports.node(1, peers=ports.peers(2) | {2: address}, path=tmp_path / "1.db") as one:
                assert one.members[2] == "{}:{}".format(*address)


class TestIdentity:
    @in_event_loop
    async def test_a_file_or_peer_of_another_group_is_refused_and_the_failure_is_logged(self, ports, tmp_path, caplog):
        async with ports.node(1, processes=3, group="march", path=tmp_path / "1.db"):
            pass
        with pytest.raises(StorageError, match=r'in the group "march", but this is .* "april"'):
            await connect("ks", me=1, peers=ports.peers(3), group="april", path=tmp_path / "1.db")
        async with ports.node(1, processes=3, group="april") as one, ports.node(2, processes=3, group="april"):
            await wait_until(lambda: one.connected)
            with pytest.raises(PeerRefused, match="march"):
                async with ports.node(3, processes=3, group="march") as three:
                    await wait_until(lambda: three.status().failure)
        assert len(list_warnings(caplog, "process 3 has stopped")) == 1

    @in_event_loop
    async def test_positions_go_on_after_those_of_the_application(self, ports, tmp_path):
        async with ports.node(1) as one, ports.node(2, last_position=3, path=tmp_path / "2.db") as two:
            await one.send(b"")
            assert (await two.receive()).position == 4
        async with ports.node(2, last_position=4, path=tmp_path / "2.db") as two:
            assert (await two.receive()).position == 4 and two.statistics.deliveries == 1
        with pytest.raises(StateLost, match="has handled delivery 5, but the stored state of the node ends at 4"):
            await connect("ks", me=2, peers=ports.peers(2), last_position=5, path=tmp_path / "2.db")


class TestSilence:
    @pytest.mark.slow
    @in_event_loop
    async def test_a_connection_that_forwards_nothing_is_opened_anew(self, ports, caplog):
        opened, stalled = [], set()

        async def forward(reader, writer):
            async def copy(source, sink):
                while data := await source.read(1 << 16):
                    if sink not in stalled:
                        sink.write(data)
                sink.close()

            inner_reader, inner_writer = await asyncio.open_connection(*ports.peers(2)[2])
            opened.extend((writer, inner_writer))
            await asyncio.gather(copy(reader, inner_writer), copy(inner_reader, writer), return_exceptions=True)

        async with (
            await asyncio.start_server(forward, sock=ports.sockets[3].dup()),
            ports.node(1, via={2: ports.peers(3)[3]}, timeout=0.4) as one,
            ports.node(2, via={1: ports.peers(4)[4]}) as two,
        ):
            await one.wait_connected()
            await asyncio.sleep(0.8)
            assert not list_warnings(caplog, "silent")
            stalled.update(opened)
            await one.send(b"through")
            assert await read(two, 1) == [b"through"]
            assert len(list_warnings(caplog, "process 2 has been silent for 0.4 s")) == 1

    @pytest.mark.slow
    @in_event_loop
    async def test_an_absent_peer_is_reported_once_and_shown_in_the_status(self, ports, caplog):
        async with ports.node(1, timeout=0.2) as one:
            await one.send(b"")
            assert one.status() == (1, {2: ("connecting", 1, None, "it does not answer")}, 0, 0, 0, None, None)
            await wait_until(lambda: one.status().peers[2].state == "unreachable")
            await asyncio.sleep(0.3)
            assert len(list_warnings(caplog, "remove it with change_members")) == 1
            async with ports.node(2) as two:
                await one.flush()
                state, backlog, last_contact, problem = one.status().peers[2]
                assert (state, backlog, problem) == ("connected", 0, None) and last_contact > 0
                assert two.status().unconfirmed == 1


class TestBackup:
    @in_event_loop
    async def test_a_backup_has_every_accepted_message(self, ports, tmp_path):
        async with ports.node(1, path=tmp_path / "1.db") as one:
            await one.send(b"a"), await one.send(b"b")
            await one.backup(tmp_path / "copy.db")
        async with ports.node(1, path=tmp_path / "copy.db"), ports.node(2) as two:
            assert await read(two, 2) == [b"a", b"b"]

    @in_event_loop
    async def test_an_old_backup_does_nothing_before_the_peer_that_knows_better_refuses_it(self, ports, tmp_path):
        def start(me, name):
            return ports.node(me, processes=3, path=tmp_path / name)

        async with start(1, "1.db") as one, start(3, "3.db"):
            await one.backup(tmp_path / "copy.db")
            await one.send(b"forgotten", 3)
            await one.flush()
        with pytest.raises(StateLost, match="that state is an older copy"):
            async with start(1, "copy.db") as one, start(2, "2.db") as two:
                await two.send(b"for the latest state", 1)
                await wait_until(lambda: two.connected)
                assert await is_waiting(one.send(b"with a used number", 2)) and await is_waiting(one.receive())
                async with start(3, "3.db"):
                    await one.receive()
        async with start(1, "1.db") as one, start(2, "2.db"):
            assert await read(one, 1) == [b"for the latest state"]

    @in_event_loop
    async def test_a_backup_beside_the_wal_of_the_replaced_file_is_refused(self, ports, tmp_path):
        async with ports.node(1, path=tmp_path / "1.db") as one:
            await one.backup(tmp_path / "copy.db")
            shutil.copy(tmp_path / "1.db-wal", tmp_path / "copy.db-wal")
        with pytest.raises(StorageError, match="is of the file that it has replaced"):
            await connect("ks", me=1, peers=ports.peers(2), path=tmp_path / "copy.db")
