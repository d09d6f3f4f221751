"""Whom a node admits with and without `secret=` and `insecure=True`, and the file of the account secret."""

import asyncio
import os
import socket
import stat
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Barrier

import pytest

from precede.checker.runtime import secret
from precede.checker.runtime.endpoints import build_endpoints
from precede.runtime import PeerRefused, SetupError, connect
from tests.common.support.nodes import in_event_loop, read
from tests.common.support.platforms import needs_posix

SECRET = "sixteen bytes or more"
PEERS = {1: "127.0.0.1:7001", 2: "127.0.0.1:7002"}
REMOTE = "peer.invalid:7002"
MARK = b"\xf1\x1f\xe5"
"""The start of a nonce since release 0.9."""


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    """An empty home, beside an empty folder for temporary files."""
    for name in ("home", "tmp"):
        (tmp_path / name).mkdir()
    monkeypatch.delenv("PRECEDE_SECRET_DIR")
    monkeypatch.setenv("USERPROFILE" if os.name == "nt" else "HOME", str(tmp_path / "home"))
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "tmp"))
    return tmp_path / "home"


def load_default():
    return secret.choose_secret(build_endpoints(1, PEERS, None, None, None, None, False, True))


async def assert_connected(one, two):
    await one.send(b"question")
    assert await read(two, 1) == [b"question"]


class TestAdmission:
    @in_event_loop
    async def test_nodes_of_one_account_need_no_setting(self, ports, home):
        async with ports.node(1) as one, ports.node(2) as two:
            await assert_connected(one, two)
        assert os.listdir(home / ".precede") == ["secret"]

    @pytest.mark.parametrize("options", [{}, {"insecure": True}])
    @in_event_loop
    async def test_a_node_of_another_account_neither_reads_nor_sends(self, options, ports, tmp_path, monkeypatch):
        async with ports.node(1, processes=3) as one, ports.node(3, processes=3) as three:
            await assert_connected(one, three)
            monkeypatch.setenv("PRECEDE_SECRET_DIR", str(tmp_path / "other"))
            with pytest.raises(PeerRefused, match=r"another secret than that in .*other.secret, as a node of another"):
                async with ports.node(2, processes=3, **options) as stranger:
                    await stranger.send(b"from a stranger")
                    await stranger.receive()
            assert (one.connected, one.statistics.deliveries, stranger.statistics.deliveries) == ({3}, 0, 0)

    @pytest.mark.parametrize(
        ("nonce", "text"),
        [
            (MARK + bytes(13), r"it has no secret\. If it runs a release before precede 0\.16, stop all members"),
            (bytes(16), r"it runs a release before precede 0\.15: stop all members"),
        ],
        ids=["0.15", "0.8"],
    )
    @in_event_loop
    async def test_a_node_without_a_secret_is_refused_and_learns_nothing(self, nonce, text, ports):
        received = asyncio.Queue()

        async def answer(reader, writer):
            writer.write(b"precede\x01\x00" + nonce)
            writer.write_eof()
            received.put_nowait(await reader.read())
            writer.close()

        async with await asyncio.start_server(answer, sock=ports.copy_socket(2)):
            with pytest.raises(PeerRefused, match=text):
                async with ports.node(1) as node:
                    await node.receive()
            assert len(await received.get()) == len(b"precede\x01\x00" + nonce)

    @in_event_loop
    async def test_insecure_nodes_need_no_file(self, ports, home):
        (home / ".precede").write_text("no folder")
        async with ports.node(1, insecure=True) as one, ports.node(2, insecure=True) as two:
            await assert_connected(one, two)

    @pytest.mark.parametrize("dialler", [1, 2])
    @in_event_loop
    async def test_members_give_up_insecure_one_at_a_time(self, dialler, ports, caplog):
        via = {me: {} if me == dialler else {dialler: ports.peers(3)[3]} for me in (1, 2)}
        async with ports.node(1, insecure=True, via=via[1]) as one, ports.node(2, via=via[2]) as two:
            await assert_connected(one, two)
        assert not caplog.messages

    @in_event_loop
    async def test_insecure_does_not_waive_a_given_secret(self, ports):
        with pytest.raises(PeerRefused, match=r"only .* was given a secret"):
            async with ports.node(1, secret=SECRET, insecure=True) as one, ports.node(2, insecure=True) as two:
                await asyncio.gather(one.receive(), two.receive())

    @in_event_loop
    async def test_a_given_secret_needs_no_file(self, ports, home):
        async with ports.node(1, secret=SECRET) as one, ports.node(2, secret=SECRET) as two:
            await assert_connected(one, two)
        assert not os.listdir(home)


@pytest.mark.parametrize("given", [None, SECRET])
class TestBeyondLoopback:
    @pytest.mark.parametrize(
        "options", [{"peers": PEERS | {2: REMOTE}}, {"listen": "0.0.0.0:7001"}, {"via": {2: REMOTE}}], ids=str
    )
    def test_an_address_needs_tls_or_insecure(self, options, given):
        options = {"me": 1, "peers": PEERS, "secret": given} | options
        with pytest.raises(SetupError, match=r"is not on loopback, .* ssl=load_tls\(...\), or insecure=True"):
            connect("ks", **options)
        connect("ks", **options, insecure=True)

    def test_so_does_a_socket_for_all_addresses(self, given):
        with socket.socket() as unbound, pytest.raises(SetupError, match=r"0\.0\.0\.0:0 is not on loopback"):
            connect("ks", me=1, peers=PEERS, secret=given, listen=unbound)

    @in_event_loop
    async def test_a_change_of_the_members_is_refused_before_it_begins(self, given, ports):
        async with ports.node(1, secret=given) as one, ports.node(2, secret=given) as two:
            for peers, via in ((ports.peers(2) | {3: REMOTE}, None), (ports.peers(3), {3: REMOTE})):
                with pytest.raises(SetupError, match="is not on loopback"):
                    await one.change_members(peers, epoch=2, via=via)
            await assert_connected(one, two)


class TestFile:
    def test_nodes_that_start_at_once_get_the_same_secret(self, home, monkeypatch):
        all_have_drawn, sync = Barrier(4), secret.sync_file
        monkeypatch.setattr(secret, "sync_file", lambda descriptor: (all_have_drawn.wait(30), sync(descriptor)))
        with ThreadPoolExecutor(4) as pool:
            keys = set(pool.map(lambda _: load_default().key, range(4)))
        assert keys == {(home / ".precede" / "secret").read_bytes()} and os.listdir(home / ".precede") == ["secret"]

    @needs_posix
    def test_only_the_account_has_access_whatever_the_umask(self):
        before = os.umask(0)
        try:
            file = load_default().file
        finally:
            os.umask(before)
        assert [stat.S_IMODE(each.stat().st_mode) for each in (file.parent, file)] == [0o700, 0o600]

    @needs_posix
    @pytest.mark.parametrize(
        ("spoil", "text", "follow_advice"),
        [
            (lambda file: file.chmod(0o640), "other accounts have access to .*Delete it", Path.unlink),
            (lambda file: file.write_text(""), "is damaged. Delete it", Path.unlink),
            (lambda file: file.parent.chmod(0o770), "can write to .*chmod 700", lambda file: file.parent.chmod(0o700)),
        ],
        ids=["readable", "empty", "writable folder"],
    )
    @in_event_loop
    async def test_a_spoilt_file_stops_the_start(self, spoil, text, follow_advice, ports):
        spoil(file := load_default().file)
        with pytest.raises(SetupError, match=text):
            await connect("ks", me=1, peers=ports.peers(2))
        follow_advice(file)
        async with ports.node(1) as one, ports.node(2) as two:
            await assert_connected(one, two)

    @needs_posix
    def test_a_folder_of_another_account_is_not_used(self, home, tmp_path, monkeypatch):
        """To that account, the home and the new folder for temporary files are both foreign."""
        other = os.geteuid() + 1
        monkeypatch.setattr(os, "geteuid", lambda: other)
        with pytest.raises(SetupError, match=f"tmp/precede-{other} belongs to another account"):
            load_default()
        assert not os.listdir(home) and not os.listdir(tmp_path / "tmp" / f"precede-{other}")

    @in_event_loop
    async def test_without_a_home_it_is_among_the_temporary_files(self, ports, home, tmp_path):
        home.rmdir()
        async with ports.node(1) as one, ports.node(2) as two:
            await assert_connected(one, two)
        assert not home.exists() and len(list(tmp_path.glob("tmp/precede*/secret"))) == 1
