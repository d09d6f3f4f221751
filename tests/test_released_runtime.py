"""Tests that nodes which an earlier version stopped with messages in flight go on today.

In `runtime-cores.json` and `nodes`, process 1 has asked 2 and 3, and 2 has answered. 3 has received only the answer.
"""

import asyncio
import json
import shutil
import socket
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from precede import audit
from precede.runtime import Core, NewEpoch, connect
from tests.common.support.cores import Group

RELEASED = Path(__file__).parent / "released"
VERSION_2 = RELEASED / "runtime-2"
WITH_NODES = [
    "0.7-39dc329b",
    "0.9-adc1aefa",
    "0.10-af6c6dc9",
    "0.11-865e979f",
    "0.12-2b086250",
    "0.13-5302a803",
    "0.14-2bb22f6c",
    "0.15-a2890072",
]
CORES = {release: json.loads((RELEASED / release / "runtime-cores.json").read_text()) for release in WITH_NODES}
PEERS = {1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003"}
"""The addresses that the stored nodes know each other by. The tests listen on free ports instead."""


@pytest.mark.every_change
@pytest.mark.parametrize(("release", "model"), [(release, model) for release in CORES for model in CORES[release]])
def test_stored_records_and_frames_in_flight_deliver_every_message_once(release, model, monkeypatch):
    monkeypatch.chdir(RELEASED / "inputs")
    sample, group = CORES[release][model], Group(model, durable=True)
    if release == WITH_NODES[-1]:  # only the frames of the last release are still taken
        group.frames = [(sender, receiver, bytes.fromhex(frame)) for sender, receiver, frame in sample["frames"]]
    for process in group.members:
        group.disks[process] = {key: bytes.fromhex(text) for key, text in sample["records"][str(process)].items()}
        group.start(process)
    group.run_until_quiet()
    delivered = {
        process: [tuple(each) for each in sample["delivered"][str(process)]] + [each[:2] for each in deliveries]
        for process, deliveries in group.deliveries.items()
    }
    at_3 = [(2, 1), (1, 1)] if model == "null" else [(1, 1), (2, 1)]
    assert delivered == {1: [(2, 1)], 2: [(1, 1)], 3: at_3}


async def start_nodes(stack, folder, members):
    """Start these members from their files in `folder`, on free ports, and return them by number."""
    sockets = {me: stack.enter_context(socket.create_server(("127.0.0.1", 0))) for me in PEERS}
    addresses = {me: f"127.0.0.1:{each.getsockname()[1]}" for me, each in sockets.items()}
    nodes = {}
    for me in members:
        via = {peer: address for peer, address in addresses.items() if peer != me}
        files = {"path": folder / f"{me}.db", "log": folder / f"{me}.ndjson"}
        node = connect("ks", me=me, peers=PEERS, listen=sockets[me], via=via, linger=0.2, **files)
        nodes[me] = await stack.enter_async_context(node)
    return nodes


@pytest.mark.parametrize("release", WITH_NODES)
def test_stored_nodes_deliver_the_question_before_the_answer(release, tmp_path):
    folder = shutil.copytree(RELEASED / release / "nodes", tmp_path / "nodes")

    async def receive_at_3():
        async with asyncio.timeout(60), AsyncExitStack() as stack:
            nodes = await start_nodes(stack, folder, PEERS)
            return [(await nodes[3].receive()).payload for _ in range(2)]

    assert asyncio.run(receive_at_3()) == [b"question", b"answer"]
    assert (folder / "1.ndjson").read_text().startswith((RELEASED / release / "nodes" / "1.ndjson").read_text())


@pytest.mark.parametrize("file", ["runtime-2/cores.json", "0.9-adc1aefa/changing-cores.json"])
def test_records_of_version_2_finish_a_change_of_the_members(file):
    sample, group = json.loads((RELEASED / file).read_text()), Group("ks", durable=True)
    for process in (2, 3):
        group.disks[process] = {key: bytes.fromhex(text) for key, text in sample["records"][str(process)].items()}
        group.start(process)
    group.run_until_quiet(without=[(2, 1), (3, 1)], rounds=10)
    assert group.cores[3].epoch == 2 and [each.payload for each in group.cores[3].undeliverable] == [b"text of 2.1"]


def test_records_of_version_3_finish_a_handover():
    sample, group = json.loads((RELEASED / "runtime-3.json").read_text()), Group("ks", durable=True)
    for process in (2, 3):
        group.disks[process] = {key: bytes.fromhex(text) for key, text in sample[str(process)].items()}
        group.start(process)
    group.run_until_quiet(without=[(2, 1), (3, 1)], rounds=10)
    assert [each[:2] for each in group.deliveries[3]] == [(1, 2), (1, 3), (2, 1)]


def test_stored_reports_give_the_survivors_one_order():
    sample = json.loads((RELEASED / "runtime-order.json").read_text())
    group = Group("centralised", durable=True, self_addressed=True)
    for process in (2, 3):
        group.disks[process] = {key: bytes.fromhex(text) for key, text in sample[str(process)].items()}
        group.start(process)
    group.run_until_quiet(without=[(2, 1), (3, 1)], rounds=10)
    assert [each[:2] for each in group.deliveries[3]] == [(3, 1), (2, 1)]


def test_a_backup_of_version_2_sends_its_question(tmp_path):
    shutil.copy(VERSION_2 / "1.db", tmp_path)

    async def receive_at_3():
        async with asyncio.timeout(60), AsyncExitStack() as stack:
            return await (await start_nodes(stack, tmp_path, PEERS))[3].receive()

    assert asyncio.run(receive_at_3()).payload == b"question"


def test_a_killed_node_sends_the_messages_that_share_entries_of_its_redo_log(tmp_path):
    folder = shutil.copytree(RELEASED / "runtime-killed", tmp_path / "nodes")

    async def receive_at_3():
        async with asyncio.timeout(60), AsyncExitStack() as stack:
            nodes = await start_nodes(stack, folder, PEERS)
            return b"".join([(await nodes[3].receive()).payload for _ in range(12)])

    assert asyncio.run(receive_at_3()) == b"ba" * 6


@pytest.mark.parametrize("release", ["0.8-5e63e0bb", *WITH_NODES[1:]])
def test_stored_nodes_finish_the_change_of_members_that_one_of_them_had_begun(release, tmp_path):
    folder = shutil.copytree(RELEASED / release / "changing", tmp_path / "nodes")

    async def finish_change():
        async with asyncio.timeout(60), AsyncExitStack() as stack:
            nodes = await start_nodes(stack, folder, (1, 2))
            await nodes[2].change_members({1: PEERS[1], 2: PEERS[2], 4: "127.0.0.1:7004"}, epoch=2)
            answer = await nodes[1].receive()
            return nodes[2].epoch, answer.payload, sorted(nodes[2].members)

    assert asyncio.run(finish_change()) == (2, b"answer", [1, 2, 4])


def test_deliveries_that_were_stored_without_an_epoch_get_theirs():
    records = json.loads((RELEASED / "0.8-5e63e0bb" / "replaced.json").read_text())
    core = Core("ks", me=1, processes=2, stored={key: bytes.fromhex(text) for key, text in records.items()})
    found = [(each.payload, each.epoch, core.has_left(each)) for each in core.take_output().deliveries]
    assert found == [(b"of the first 2", 1, True), (b"of the second 2", 2, False)]
    assert list(core.new_epochs) == [NewEpoch(2, 1, {2})]


@pytest.mark.slow
def test_the_first_version_of_the_steps_is_replayed():
    assert audit(VERSION_2 / "logs", model="sa").holds
