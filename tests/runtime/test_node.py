"""Nodes over TCP on loopback: starting, stopping, restarts, the handshake, and strangers."""

import asyncio
import json
import logging
import shutil
import socket
import sqlite3
import ssl
import subprocess
from contextlib import closing

import pytest

from precede import audit
from precede.checker.runtime import connection, network
from precede.checker.runtime.secret import Secret, SecretKind
from precede.runtime import NodeClosed, PeerRefused, SetupError, StateLost, StorageError, connect, load_tls
from tests.common.support.nodes import in_event_loop, is_waiting, read

SECRET = "sixteen bytes or more"
PREAMBLE = b"precede\x01\x01\xf1\x1f\xe5" + bytes(13)
"""That of a node which was given a secret."""


@in_event_loop
async def test_a_peer_may_start_late_and_the_sender_lingers_for_it():
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        peers = {1: f"127.0.0.1:{first.getsockname()[1]}", 2: f"127.0.0.1:{second.getsockname()[1]}"}

    async def send_and_leave():
        async with connect("ks", me=1, peers=peers, linger=50) as node:
            await node.send(b"early", to={2})

    sending = asyncio.create_task(send_and_leave())
    await asyncio.sleep(0.05)
    async with connect("ks", me=2, peers=peers) as node:
        async for delivery in node:
            assert (delivery.sender, delivery.payload) == (1, b"early")
            break
    await sending


@pytest.mark.parametrize("model", ["sa", "serialised-broadcast", "mattern-fuenfrocken"])
@in_event_loop
async def test_both_sides_send_through_signals_tokens_and_buffers(model, ports):
    payloads = [bytes([number]) for number in range(100)]

    async def exchange(node):
        for payload in payloads:
            await node.send(payload)
        return await read(node, len(payloads))

    async with ports.node(1, model) as one, ports.node(2, model) as two:
        assert await asyncio.gather(exchange(one), exchange(two)) == [payloads, payloads]


@in_event_loop
async def test_a_slow_reader_makes_the_sender_wait(ports):
    async with ports.node(1, limit=5) as one, ports.node(2, limit=5) as two:
        for _ in range(5):
            await one.send(b"x")
        await one.flush()
        assert await is_waiting(one.send(b"cancelled"))
        later = asyncio.create_task(one.send(b"later"))
        assert await read(two, 6) == [b"x"] * 5 + [b"later"] and (await later).number == 6


@in_event_loop
async def test_large_payloads_pass(ports):
    async with ports.node(1, secret=SECRET) as one, ports.node(2, secret=SECRET) as two:
        for byte in b"abc":
            await one.send(bytes([byte]) * (3 << 20))
        assert [set(payload) for payload in await read(two, 3)] == [{97}, {98}, {99}]


@in_event_loop
async def test_closing_ends_the_loop_over_deliveries_and_waiting_sends(ports):
    async def listen(node):
        return [delivery async for delivery in node]

    async with ports.node(1, limit=1) as node:
        await node.send(b"")
        listening, sending = asyncio.create_task(listen(node)), asyncio.create_task(node.send(b""))
        await asyncio.sleep(0)
    assert await listening == []
    with pytest.raises(NodeClosed):
        await sending


@in_event_loop
async def test_a_start_that_is_cancelled_frees_the_port(ports):
    listener = ports.sockets[1].dup()
    starting = asyncio.create_task(connect("ks", me=1, peers=ports.peers(2), listen=listener).start())
    await asyncio.sleep(0)
    starting.cancel()
    await asyncio.wait([starting])
    assert starting.cancelled() and listener.fileno() == -1


@in_event_loop
async def test_a_restart_repeats_what_was_not_confirmed_and_the_log_has_it_once(ports, tmp_path):
    files = {p: {"path": tmp_path / f"{p}.db", "log": tmp_path / f"logs/{p}.ndjson"} for p in (1, 2)}
    async with ports.node(1, **files[1]) as one:
        for payload in (b"a", b"b", b"c"):
            await one.send(payload)
    with files[1]["log"].open("a") as log:
        log.write('{"process": "1", "kind": "send", "message": "1.4"')  # as if killed before the commit
    async with ports.node(1, **files[1]) as one:
        assert one.statistics.sends == 3
        async with ports.node(2, **files[2]) as two:
            async for delivery in two:
                if delivery.payload == b"b":
                    break
        async with ports.node(2, **files[2]) as two:
            assert await read(two, 2) == [b"b", b"c"]
    assert [json.loads(line)["message"] for line in files[1]["log"].read_text().splitlines()] == ["1.1", "1.2", "1.3"]
    assert audit([each["log"] for each in files.values()], model="ks").holds


@in_event_loop
async def test_a_node_without_its_state_fails_and_its_peer_goes_on(ports, tmp_path):
    async with ports.node(1) as one:
        async with ports.node(2, path=tmp_path / "2.db") as two:
            await two.send(b"first life")
            await two.flush()
        with pytest.raises(StateLost, match="process 1 knew an earlier process 2"):
            async with ports.node(2) as two:
                await two.send(b"no memory")
                await two.receive()
        async with ports.node(2, path=tmp_path / "2.db") as two:
            await two.send(b"restored")
            assert await read(one, 2) == [b"first life", b"restored"]


@in_event_loop
async def test_a_restarted_node_outlives_a_wrongly_started_peer(ports, tmp_path):
    async with ports.node(1, path=tmp_path / "1.db") as one, ports.node(2):
        await one.wait_connected()

    def answer(reader, writer):
        writer.write(connection.MAGIC + b"\x02")
        writer.close()

    wrong_peer = await asyncio.start_server(answer, sock=ports.copy_socket(2))
    async with wrong_peer, ports.node(1, path=tmp_path / "1.db") as one:
        with pytest.raises(PeerRefused):
            await one.wait_connected()
        await one.send(b"for later")


@in_event_loop
async def test_a_node_that_has_failed_does_not_finish_a_handshake(ports, tmp_path):
    async with ports.node(1, path=tmp_path / "1.db", secret=SECRET) as one:
        peer = connection.Connection(*await asyncio.open_connection(*ports.peers(2)[1]))
        await peer.open(Secret(SecretKind.GIVEN, SECRET.encode()), is_client=True, life=b"life")
        one._driver.network.stop_reading()  # as after a failed commit, when its greeting would acknowledge too much
        peer.write_hello(connection.Hello(2, "", "", b""))
        with pytest.raises(EOFError):
            await peer.read_hello()
        peer.writer.close()


@in_event_loop
async def test_a_file_that_is_in_use_or_foreign_is_refused(ports, tmp_path):
    (tmp_path / "text").write_text("not a database, but somebody's notes")
    with closing(sqlite3.connect(tmp_path / "other.db")) as other:
        other.execute("CREATE TABLE orders (id)")
    causes = {
        "1.db": "another node is using it",
        "text": "not a database",
        "other.db": "of another program",
    }
    async with ports.node(1, path=tmp_path / "1.db"):
        for name, cause in (causes | {"missing/1.db": "No such file"}).items():
            with pytest.raises(StorageError, match=cause):
                await connect("ks", me=1, peers=ports.peers(2), path=tmp_path / name)
    assert (tmp_path / "text").read_text() == "not a database, but somebody's notes"


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"model": "rst"}, r"it runs 'KS\(\) for 3 processes', and this node 'RST\(\) for 3 processes'"),
        ({"peers": {3: ("127.0.0.1", 1)}}, "its list of peers is"),
        ({"secret": SECRET.upper()}, "it has another secret"),
        ({"secret": None}, "only that process was given a secret"),
    ],
)
@in_event_loop
async def test_a_wrongly_started_member_fails_and_the_others_go_on(options, text, ports):
    right = {"processes": 3, "secret": SECRET}
    options = options | {"peers": ports.peers(3) | options.get("peers", {})}
    async with ports.node(1, **right) as one, ports.node(2, **right) as two:
        await one.send(b"before", 2)
        await one.flush()
        with pytest.raises(PeerRefused, match=text):
            async with ports.node(3, **right | options) as three:
                await three.wait_connected()
        await one.send(b"after", 2)
        assert await read(two, 2) == [b"before", b"after"]


@in_event_loop
async def test_another_version_is_refused(ports):
    def answer(reader, writer):
        writer.write(connection.MAGIC + b"\x02")
        writer.close()

    async with await asyncio.start_server(answer, sock=ports.copy_socket(2)):
        with pytest.raises(PeerRefused, match="it uses version 2 of the wire format, and this node version 1"):
            async with ports.node(1) as node:
                await node.receive()


@pytest.mark.parametrize(
    "data",
    [b"GET / HTTP/1.1\r\n\r\n", PREAMBLE + b"\xff" * 4, PREAMBLE + bytes(4)],
    ids=["other protocol", "huge record", "no signature"],
)
@in_event_loop
async def test_a_stranger_loses_only_its_connection_and_learns_nothing(data, ports, caplog):
    async with ports.node(1, secret=SECRET) as one, ports.node(2, secret=SECRET) as two:
        reader, writer = await asyncio.open_connection(*ports.peers(2)[2])
        writer.write(data)
        assert b"KS" not in await reader.read()
        writer.close()
        await one.send(b"still here")
        assert await read(two, 1) == [b"still here"]
    assert [record.levelno for record in caplog.records] == [logging.WARNING]


@in_event_loop
async def test_silent_strangers_do_not_keep_a_member_out(ports, monkeypatch):
    monkeypatch.setattr(network, "MAX_HANDSHAKES", 3)
    async with ports.node(1, via={2: ports.peers(3)[3]}) as one:  # only 2 can reach 1
        strangers = [await asyncio.open_connection(*ports.peers(2)[1]) for _ in range(6)]
        async with ports.node(2) as two:
            await one.send(b"in")
            assert await read(two, 1) == [b"in"]
        for _, writer in strangers:
            writer.close()


@pytest.mark.parametrize("options", [{"secret": SECRET}, {}, {"insecure": True}], ids=["given", "account", "none"])
@in_event_loop
async def test_a_frame_that_is_changed_on_its_way_costs_a_connection_and_is_sent_again(options, ports):
    changes = [b"pay 900"]

    async def tamper(reader, writer):
        async def copy(source, sink):
            while data := await source.read(1 << 16):
                sink.write(data.replace(b"pay 100", changes.pop()) if changes and b"pay 100" in data else data)
            sink.close()

        inner_reader, inner_writer = await asyncio.open_connection(*ports.peers(2)[2])
        await asyncio.gather(copy(reader, inner_writer), copy(inner_reader, writer), return_exceptions=True)

    with socket.create_server(("127.0.0.1", 0)) as nobody:
        async with (
            await asyncio.start_server(tamper, sock=ports.sockets[3].dup()),
            ports.node(1, via={2: ports.peers(3)[3]}, **options) as one,
            ports.node(2, via={1: nobody.getsockname()}, **options) as two,
        ):
            await one.send(b"pay 100")
            assert await read(two, 1) == [b"pay 100"] and not changes


@in_event_loop
async def test_tls_at_one_node_only_is_refused(ports):
    contexts = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    async with ports.node(1, secret=SECRET):
        with pytest.raises(PeerRefused, match="only this node was given ssl"):
            async with ports.node(2, secret=SECRET, ssl=contexts) as two:
                await two.wait_connected()


@pytest.mark.external
@pytest.mark.skipif(not shutil.which("openssl"), reason="no openssl here")
@in_event_loop
async def test_tls_admits_only_the_holders_of_the_certificate(ports, tmp_path):
    def make_contexts(name):
        key, certificate = tmp_path / f"{name}.key", tmp_path / f"{name}.pem"
        command = f"openssl req -x509 -newkey ed25519 -nodes -subj /CN={name} -keyout {key} -out {certificate}"
        subprocess.run(command.split(), check=True, capture_output=True)
        return load_tls(certificate, key, certificate)

    ours, theirs = make_contexts("ours"), make_contexts("theirs")
    theirs.client.load_verify_locations(tmp_path / "ours.pem")
    async with ports.node(1, processes=3, ssl=ours) as one, ports.node(2, processes=3, ssl=ours) as two:
        await one.send(b"private", 2)
        assert await read(two, 1) == [b"private"]
        async with ports.node(3, processes=3, ssl=theirs) as three:
            await three.send(b"intrusion", 1)
            await asyncio.sleep(0.3)
            assert one.connected == {2} and await is_waiting(one.receive())


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"listen": "0.0.0.0:7001"}, "0.0.0.0:7001 is not on loopback"),
        ({"peers": {1: "localhost:7001", 2: "peer.invalid:7002"}}, "peer.invalid:7002 is not on loopback"),
        ({"secret": "short"}, "at least 16 bytes"),
        ({"ssl": ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)}, "give .server context, client context."),
        ({"ssl": (ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))}, "require a cert"),
        ({"peers": {0: "localhost:7001", 1: "localhost:7002"}}, "peers must map the numbers 1, 2"),
        ({"peers": {1: "localhost", 2: "localhost:7002"}}, "'localhost' is not an address"),
        ({"peers": {1: "[::1]:7001", 2: ("::1", 7001)}}, "the same address"),
        ({"me": 3}, "give one of the processes 1 to 2"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_wrong_arguments_are_refused_before_any_socket_is_opened(options, text):
    with pytest.raises(SetupError, match=text):
        connect("ks", **{"me": 1, "peers": {1: "127.0.0.1:7001", 2: "127.0.0.1:7002"}} | options)


@in_event_loop
async def test_an_address_in_use_is_named(ports):
    with pytest.raises(SetupError, match=r"process 1 cannot listen on 127\.0\.0\.1:\d+"):
        await connect("ks", me=1, peers=ports.peers(2))
