"""What a real deployment adds: other event loops, certificates that expire, slow links, and names of hosts."""

import asyncio
import json
import re
import shutil
import socket
import ssl
import subprocess
import sys

import pytest

from precede.checker.runtime import dialling
from precede.checker.runtime.connection import Connection
from precede.checker.runtime.endpoints import Address
from precede.runtime import load_tls
from tests.common.support.nodes import in_event_loop, read, wait_until


@pytest.fixture
def issue(tmp_path):
    """A function that returns the arguments of `load_tls` for a new certificate, which is valid for so many days."""

    def run_openssl(words):
        subprocess.run(["openssl", *words.split()], check=True, capture_output=True, cwd=tmp_path)

    def issue_certificate(days=9):
        run_openssl("req -newkey ed25519 -nodes -subj /CN=member -keyout member.key -out member.csr")
        run_openssl(f"x509 -req -in member.csr -CA group.pem -CAkey group.key -days {days} -out member.pem")
        return tmp_path / "member.pem", tmp_path / "member.key", tmp_path / "group.pem"

    if not shutil.which("openssl"):
        pytest.skip("no openssl here")
    run_openssl(
        "req -x509 -newkey ed25519 -nodes -subj /CN=group -addext keyUsage=keyCertSign -keyout group.key -out group.pem"
    )
    return issue_certificate


@pytest.mark.external
class TestTls:
    def test_under_uvloop_a_greeting_that_has_arrived_before_the_accept_is_answered(self, ports, issue):
        uvloop, tls = pytest.importorskip("uvloop", reason="uvloop has no wheel for Windows"), load_tls(*issue())

        async def meet():
            with tls.client.wrap_socket(
                socket.create_connection(ports.peers(1)[1]), do_handshake_on_connect=False
            ) as early:
                early.setblocking(False)
                with pytest.raises(ssl.SSLWantReadError):
                    early.do_handshake()
                early.settimeout(30)
                async with ports.node(1, ssl=tls) as one:
                    await asyncio.to_thread(early.do_handshake)
                    for payload in (b"small", bytes(range(256)) * 10_000):
                        await one.send(payload)
                    async with ports.node(2, ssl=tls) as two:
                        assert await read(two, 2) == [b"small", payload]

        uvloop.run(asyncio.wait_for(meet(), 60))

    @pytest.mark.parametrize("dialler", [1, 2])
    @in_event_loop
    async def test_a_node_points_to_its_own_expired_certificate_and_goes_on_with_a_new_one(
        self, dialler, ports, issue, tmp_path, caplog
    ):
        def start(me, tls):
            via = {} if me == dialler else {dialler: ports.peers(3)[3]}
            return ports.node(me, ssl=tls, path=tmp_path / f"{me}.db", via=via)

        problem = "it refuses the certificate of this node (certificate expired)"
        async with start(1, load_tls(*issue())) as one:
            async with start(2, load_tls(*issue())) as two:
                await two.wait_connected()
                await wait_until(lambda: one.connected)
            async with start(2, expired := load_tls(*issue(days=-1))) as two:
                await two.send(b"waits")
                await wait_until(lambda: any(m.startswith("process 2") and problem in m for m in caplog.messages))
                if dialler == 2:
                    assert two.status().peers[1].problem == problem
                for context in expired:
                    context.load_cert_chain(*issue()[:2])
                assert await read(one, 1) == [b"waits"]
        assert not [text for text in caplog.messages if text.startswith("process 1") and problem in text]

    @in_event_loop
    async def test_it_works_with_the_tls_of_asyncio(self, issue):
        tls, data = load_tls(*issue()), bytes(range(256)) * 1000
        for is_server in (True, False):
            near, far = socket.socketpair()
            own, reader = Connection(*await asyncio.open_connection(sock=near)), asyncio.StreamReader()
            loop, protocol = asyncio.get_running_loop(), asyncio.StreamReaderProtocol(reader)
            (transport, _), _ = await asyncio.gather(
                loop.create_connection(lambda p=protocol: p, sock=far, ssl=tls.client, server_hostname="host")
                if is_server
                else loop.connect_accepted_socket(lambda p=protocol: p, far, ssl=tls.server),
                own.start_tls(tls.server) if is_server else own.start_tls(tls.client, "host"),
            )
            own.write(data)
            transport.write(await reader.readexactly(4 + len(data)))
            assert await own.read() == data
            transport.close()
            with pytest.raises(EOFError):
                await own.read()
            own.close()


@pytest.mark.parametrize("has_tls", [False, pytest.param(True, marks=pytest.mark.external)])
@in_event_loop
async def test_every_byte_counts_as_contact(has_tls, request):
    near, far = [Connection(*await asyncio.open_connection(sock=each)) for each in socket.socketpair()]
    if has_tls:
        tls = load_tls(*request.getfixturevalue("issue")())
        await asyncio.gather(near.start_tls(tls.server), far.start_tls(tls.client, "host"))
    wire, transmit, contact = bytearray(), far.writer.write, asyncio.Event()
    far.writer.write, near.on_data = wire.extend, contact.set
    far.write(b"slowly")
    reading = asyncio.create_task(near.read())
    for byte in wire:
        contact.clear()
        transmit(bytes([byte]))
        await contact.wait()
    assert await reading == b"slowly"
    near.close(), far.close()


class TestAddresses:
    @pytest.fixture
    def attempts(self, monkeypatch):
        """The tasks that dial, by host. A name stands for the hosts in it, of which only "open" answers."""
        tasks, open_connection = {}, asyncio.open_connection

        async def resolve(address):
            return address.host.split()

        async def dial(host, port):
            tasks[host] = asyncio.current_task()
            if host == "closed":
                raise ConnectionRefusedError
            return await (open_connection("127.0.0.1", port) if host == "open" else asyncio.Event().wait())

        monkeypatch.setattr(dialling, "_resolve", resolve)
        monkeypatch.setattr(dialling, "NEXT_ADDRESS_SECONDS", 0.01)
        monkeypatch.setattr(asyncio, "open_connection", dial)
        return tasks

    @pytest.mark.parametrize("name", ["silent open", "closed silent open", "silent closed open"])
    @in_event_loop
    async def test_a_later_one_is_tried_and_the_other_attempts_end(self, name, attempts, ports):
        _, writer = await dialling.open_stream(Address(name, ports.peers(1)[1][1]))
        assert writer.get_extra_info("peername") == ports.peers(1)[1] and not writer.is_closing()
        await wait_until(attempts["silent"].cancelled)
        writer.close()

    @in_event_loop
    async def test_dialling_fails_when_all_have_failed(self, attempts):
        with pytest.raises(ConnectionRefusedError):
            await dialling.open_stream(Address("closed closed", 1))


WIRING = """
mount -t tmpfs hosts /run
ip netns add 1
ip netns add 2
ip link add name wire netns 1 type veth peer name wire netns 2
for me in 1 2; do
    nsenter --net=/run/netns/$me sh -ec "
        ip link set dev lo up
        ip link set dev wire up
        ip address add 10.9.0.$me/24 dev wire
        ip address add 2001:db8::$me/64 dev wire nodad
        ip neighbour add 2001:db8::$((3 - me)) lladdr 02:00:00:00:00:09 dev wire
        tc qdisc add dev wire root tbf rate 160kbit burst 4k latency 200ms"
done
"""
"""Two hosts on a link of 160 kbit/s, on which packets of IPv6 vanish."""
START = """
start() {
    nsenter --net=/run/netns/$1 unshare --mount sh -ec 'mount --bind hosts-$0 /etc/hosts; exec "$@" $0' "$@"
}
start 1 "$@" &
start 2 "$@"
wait $!
"""
MEMBER = """
import asyncio, json, sys
from precede.runtime import connect

async def main(count, options, me):
    peers, payloads = {1: "1.test:7000", 2: "2.test:7000"}, [b"%100d" % number for number in range(count)]
    options |= {"secret": "sixteen bytes or more", "insecure": True}
    async with connect("ks", me=me, peers=peers, linger=90, **options) as node:
        if me == 1:
            for payload in payloads:
                await node.send(payload)
        else:
            print([(await node.receive()).payload for _ in payloads] == payloads, node.statistics.deliveries)

asyncio.run(main(*map(json.loads, sys.argv[1:])))
"""


@pytest.mark.external
class TestBetweenNamespaces:
    @pytest.fixture
    def exchange(self, tmp_path):
        """A function that lets host 1 send so many messages to host 2, and returns the output and the warnings."""

        def run_isolated(script, *arguments):
            isolation = ["unshare", "--user", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child"]
            command = [*isolation, "sh", "-ec", script, "sh", *arguments]
            return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=90)

        def run_members(hosts, count, **options):
            for me in (1, 2):
                (tmp_path / f"hosts-{me}").write_text(hosts.format(me=me, peer=3 - me))
            ended = run_isolated(WIRING + START, sys.executable, "-c", MEMBER, str(count), json.dumps(options))
            assert ended.returncode == 0, ended.stderr
            return ended.stdout, ended.stderr

        if not shutil.which("unshare"):
            pytest.skip("no network namespaces can be made here: unshare is missing")
        if (probe := run_isolated(WIRING + "mount --bind /dev/null /etc/hosts")).returncode:
            pytest.skip(f"no network namespaces can be made here: {probe.stderr.strip()}")
        return run_members

    def test_frames_arrive_that_take_longer_than_the_timeout(self, exchange):
        hosts = "10.9.0.1 1.test\n10.9.0.2 2.test\n"
        assert exchange(hosts, 1000, timeout=2)[0] == "True 1000\n"  # a full frame takes 3 s

    def test_the_second_address_of_a_name_is_used(self, exchange):
        hosts = "2001:db8::1 1.test\n10.9.0.1 1.test\n2001:db8::2 2.test\n10.9.0.2 2.test\n"
        assert exchange(hosts, 1)[0] == "True 1\n"

    def test_an_own_name_on_loopback_gets_a_warning_whose_advice_works(self, exchange):
        hosts = "127.0.1.1 {me}.test\n10.9.0.{peer} {peer}.test\n"
        _, warnings = exchange(hosts, 0)
        (listen,) = re.findall(r'process 1: 1.test is 127.0.1.1 on this machine.* listen="(.*?)"', warnings)
        output, warnings = exchange(hosts, 1, listen=listen)
        assert output == "True 1\n" and "listen=" not in warnings
