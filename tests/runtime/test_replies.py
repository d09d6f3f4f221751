"""Replying to deliveries: under back-pressure, and in one commit with the confirmation."""

import asyncio
import contextvars
import shutil
import sqlite3
import time

import pytest

from precede.runtime import Deadlock, SetupError
from tests.common.support.nodes import in_event_loop, is_waiting, read, wait_until


def copy_as_if_killed(path, target):
    for suffix in ("", "-wal"):
        shutil.copy(f"{path}{suffix}", f"{target}{suffix}")
    return target


async def converse(node, questions, answers_each, in_transaction):
    async def ask():
        for _ in range(questions):
            await node.send(b"question")

    asking, seen = asyncio.create_task(ask()), []
    try:
        async for delivery in node:
            seen.append(delivery.payload)
            if delivery.payload == b"question" and in_transaction:
                async with node.transaction(delivery) as transaction:
                    transaction.send(b"answer", delivery.sender)
            elif delivery.payload == b"question":
                for _ in range(answers_each):
                    await node.send(b"answer", delivery.sender)
            if len(seen) == questions * (1 + answers_each):
                return seen.count(b"answer")
    finally:
        asking.cancel()


@pytest.mark.parametrize(("model", "in_transaction"), [("ks", False), ("sa", False), ("ks", True)])
@in_event_loop
async def test_nodes_that_answer_each_other_go_on_at_the_limit(model, in_transaction, ports):
    async with ports.node(1, model, limit=5) as one, ports.node(2, model, limit=5) as two:
        assert await asyncio.gather(*(converse(node, 60, 1, in_transaction) for node in (one, two))) == [60, 60]


@pytest.mark.slow
@in_event_loop
async def test_replies_that_can_never_be_sent_raise_with_the_reason(ports):
    async with ports.node(1, limit=3, timeout=0.3) as one, ports.node(2, limit=3, timeout=0.3) as two:
        with pytest.raises(Deadlock, match="reads nothing while it waits to send a reply"):
            await asyncio.gather(*(converse(node, 60, 100, False) for node in (one, two)))


@in_event_loop
async def test_sends_and_confirmations_survive_a_kill_before_the_next_commit(ports, tmp_path):
    async with ports.node(1) as one:
        async with ports.node(2, path=tmp_path / "2.db") as two:
            await one.send(b"a"), await one.send(b"b")
            await one.flush()
        async with ports.node(2, path=tmp_path / "2.db") as two:
            await two.confirm(await two.receive())
            await two.send(b"c"), await two.send(b"d")
            copy = copy_as_if_killed(tmp_path / "2.db", tmp_path / "killed.db")
            two._driver.network.stop_reading()
        async with ports.node(2, path=copy) as two:
            assert two.statistics.sends == 2
            assert await read(two, 1) == [b"b"] and await read(one, 2) == [b"c", b"d"]


@pytest.mark.parametrize("is_committed", [False, True])
@in_event_loop
async def test_a_kill_keeps_all_of_a_transaction_or_nothing(is_committed, ports, tmp_path):
    async with ports.node(2, path=tmp_path / "2.db") as two:
        async with ports.node(1) as one:
            await one.send(b"request")
            delivery = await two.receive()
        async with two.transaction() as transaction:
            transaction.execute("CREATE TABLE orders (text)")
        async with two.transaction(delivery) as transaction:
            transaction.execute("INSERT INTO orders VALUES (?)", [delivery.payload])
            transaction.send(b"reply")
            await asyncio.sleep(0.02)
            during = copy_as_if_killed(tmp_path / "2.db", tmp_path / "during.db")
        after = copy_as_if_killed(tmp_path / "2.db", tmp_path / "after.db")
    async with ports.node(2, path=after if is_committed else during) as two, two.transaction() as transaction:
        found = transaction.execute("SELECT * FROM orders"), two.statistics.sends, two.status().unconfirmed
        assert found == (([(b"request",)], 1, 0) if is_committed else ([], 0, 1))


@in_event_loop
async def test_a_transaction_that_raises_has_no_effect_and_a_committed_one_cannot_be_repeated(ports, tmp_path):
    async with ports.node(1) as one, ports.node(2, path=tmp_path / "2.db") as two:
        await one.send(b"request")
        delivery = await two.receive()
        with pytest.raises(SetupError, match="inside a transaction, use its own send"):
            async with two.transaction(delivery) as transaction:
                transaction.execute("CREATE TABLE orders (text)")
                transaction.send(b"undone")
                await two.send(b"would wait for itself")
        async with two.transaction(delivery) as transaction:
            with pytest.raises(sqlite3.OperationalError, match="no such table"):
                transaction.execute("SELECT * FROM orders")
            transaction.send(b"done")
        assert await read(one, 1) == [b"done"]
        with pytest.raises(SetupError, match="delivery 1 is confirmed already"):
            await two.transaction(delivery).__aenter__()


@in_event_loop
async def test_a_transaction_waits_while_the_messages_of_the_last_are_beyond_the_limit(ports):
    async def send_three(node):
        async with node.transaction() as transaction:
            for _ in range(3):
                transaction.send(b"")

    async with ports.node(1, limit=2) as one:
        await send_three(one)
        assert await is_waiting(send_three(one)) and one.statistics.sends == 3


@in_event_loop
async def test_a_reply_to_a_removed_member_is_undeliverable(ports):
    async with ports.node(1) as one:
        async with ports.node(2) as two:
            await two.send(b"request")
            await two.flush()
        await one.change_members({member: ports.peers(3)[member] for member in (1, 3)}, epoch=2)
        async with one.transaction(delivery := await one.receive()) as transaction:
            transaction.send(b"reply", delivery.sender)
        assert one.undeliverable() == [(1, 0, {2}, b"reply", 2, "not sent: to=[2]: the processes are 1, 3")]


@in_event_loop
async def test_a_task_that_computes_between_its_sends_lets_others_run(ports):
    async with ports.node(1) as one:
        await one.send(b"")
        other = asyncio.create_task(wait_until(lambda: True))
        time.sleep(0.06)
        await one.send(b"")
        assert other.done()


@in_event_loop
async def test_a_transaction_that_holds_up_the_node_is_reported(ports, tmp_path, caplog):
    async with ports.node(1, path=tmp_path / "1.db", timeout=0.05) as one:
        async with one.transaction() as transaction:
            transaction.execute("SELECT 1")
            sending = asyncio.create_task(one.send(b""), context=contextvars.Context())
            await wait_until(lambda: "a transaction is still open" in caplog.text)
            assert not sending.done()
        assert (await sending).number == 1


@pytest.mark.parametrize("turns", range(4))
@in_event_loop
async def test_a_cancelled_transaction_has_not_committed(turns, ports):
    async def pay(node):
        async with node.transaction() as transaction:
            transaction.send(b"pay")

    async with ports.node(1) as one:
        paying = asyncio.create_task(pay(one))
        for _ in range(turns):
            await asyncio.sleep(0)
        paying.cancel()
        await asyncio.wait([paying])
        assert one.statistics.sends == (0 if paying.cancelled() else 1)


@in_event_loop
async def test_cancelling_a_busy_loop_of_transactions_skips_no_delivery(ports):
    handled = []

    async def serve(node):
        async for delivery in node:
            async with node.transaction(delivery):
                handled.append(delivery.position)

    async with ports.node(1) as one, ports.node(2) as two:
        for _ in range(9):
            await one.send(b"")
        await one.flush()
        serving = asyncio.create_task(serve(two))
        await asyncio.sleep(0), await asyncio.sleep(0)
        serving.cancel()
        assert handled and (await two.receive()).position == handled[-1] + 1
