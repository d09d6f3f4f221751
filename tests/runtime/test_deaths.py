"""What an application is told, and gets back, when a member dies; and what `flush` waits for."""

import asyncio
import socket
from itertools import permutations

import pytest

from precede.runtime import Core, PeerRefused, StorageError
from tests.common.support.cores import Group
from tests.common.support.nodes import in_event_loop, is_waiting, read, wait_until
from tests.runtime.test_handover import list_undeliverable, remove


@pytest.mark.parametrize(("first", "second", "reader"), list(permutations([1, 2, 3])))
def test_undeliverable_messages_come_in_causal_order(first, second, reader):
    group = Group("ks", processes=4, durable=True)
    group.send(4, reader), group.send(4)
    group.pass_frames(4, first), group.pass_frames(4, second)
    group.send(first)
    group.pass_frames(first, second)
    group.send(second)
    assert remove(group, 4)[reader] == []
    group.start(reader)
    assert list_undeliverable(group.cores[reader]) == [(4, 2), (first, 1), (second, 1)]


class TestFlush:
    @in_event_loop
    async def test_it_does_not_wait_for_a_later_send(self, ports):
        async with ports.node(1, processes=3) as one:
            await one.send(b"mine", to=2)
            flushing = asyncio.create_task(one.flush())
            assert await is_waiting(asyncio.shield(flushing))
            await one.send(b"for a member that never starts", to=3)
            async with ports.node(2, processes=3):
                await asyncio.wait_for(flushing, 20)
                assert await is_waiting(one.flush())

    def test_it_waits_for_a_message_that_the_model_holds_back(self):
        group = Group("mattern-fuenfrocken")
        group.send(1, 2), group.send(1, 3)  # the second waits for the acknowledgement of the first
        is_flushed = group.cores[1].watch_flush()
        group.run_until_quiet(without=[(1, 3)], rounds=3)
        assert not is_flushed()
        group.run_until_quiet()
        assert is_flushed()

    def test_it_waits_for_the_final_timestamp_of_abcast(self):
        group = Group("abcast")
        group.send(3)
        is_flushed = group.cores[3].watch_flush()
        for _ in range(20):
            if is_flushed():
                break
            for link in ((3, 1), (3, 2), (1, 3), (2, 3)):
                group.pass_frames(*link)
            group.tick()
        assert is_flushed() and [len(group.deliveries[member]) for member in (1, 2)] == [1, 1]

    def test_it_follows_a_message_from_the_outbox_into_the_next_epoch(self):
        group = Group("ks")
        one = group.cores[1]
        group.send(1, 3)
        one.change_members([1, 2], epoch=2)
        is_old_flushed = one.watch_flush()
        one.enqueue(one.prepare(b"text of 1.2"))
        is_flushed = one.watch_flush()
        group.cores[2].change_members([1, 2], epoch=2)
        while one.epoch == 1:
            assert not is_flushed() and not is_old_flushed()
            group.pass_frames(1, 2), group.pass_frames(2, 1), group.tick()
        assert is_old_flushed() and not is_flushed()
        group.run_until_quiet(without=[(1, 3), (2, 3), (3, 1), (3, 2)], rounds=5)
        assert is_flushed() and [delivery.payload for delivery in group.deliveries[2]] == [b"text of 1.2"]


@in_event_loop
async def test_a_joiner_whose_change_was_revised_is_told_what_to_do(ports, tmp_path):
    remedy = "start it with the revised list and a new file .* so send them again"
    planned = ports.peers(4)
    revised = {member: planned[member] for member in (1, 2, 4)}
    async with ports.node(1, processes=3) as one, ports.node(2, processes=3) as two:
        async with ports.node(4, peers=planned, epoch=2, path=tmp_path / "4.db") as four:
            await four.send(b"hello")
        await asyncio.gather(one.change_members(revised, epoch=2), two.change_members(revised, epoch=2))
        with pytest.raises(PeerRefused, match=remedy):
            async with ports.node(4, peers=planned, epoch=2, path=tmp_path / "4.db") as four:
                await four.receive()
        with pytest.raises(StorageError, match=remedy), ports.sockets[4].dup() as listener:
            await ports.node(4, peers=revised, epoch=2, path=tmp_path / "4.db", listen=listener)
        async with ports.node(4, peers=revised, epoch=2, path=tmp_path / "new.db") as four:
            await four.send(b"hello again")
            assert await read(one, 1) == [b"hello again"]


def test_a_joiner_that_has_met_a_peer_is_not_told_to_give_up_its_file():
    one, two = (Core("ks", me=me, processes=3, epoch=2, stored={}) for me in (1, 2))
    one.receive(two.build_greeting(1))
    with pytest.raises(StorageError, match=r"for the processes 1, 2, 4 of epoch 2$"):
        Core("ks", me=1, processes=[1, 2, 4], epoch=2, stored=one.take_output().changes)


@in_event_loop
async def test_a_connection_to_the_applications_own_socket_does_not_delay_small_packets(ports):
    nowhere = ports.sockets[3].getsockname()
    async with ports.node(1), ports.node(2, via={1: nowhere}) as two:
        await wait_until(lambda: two.connected)
        accepted = two._driver.network.peers[1].connections[-1].writer.get_extra_info("socket")
        assert accepted.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)
