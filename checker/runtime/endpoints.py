"""Validates the network settings of a node: the addresses of its group, and how members authenticate each other.

Unless all addresses are on this machine, TLS must keep strangers from reading the messages. Every mistake raises
SetupError.
"""

import ipaddress
import os
import socket
import ssl
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from numbers import Integral
from typing import NamedTuple

import msgpack

from .codec import unpack
from .errors import SetupError
from .node_record import report_damage
from .roster import MAX_NUMBER, join_numbers

MIN_SECRET_BYTES = 16
_NUMBER_THE_PEERS = "peers must map the numbers 1, 2, ... of all processes, this one included, to their addresses"

AnyAddress = str | tuple[str, int]
""""host:port", "[::1]:port", or (host, port)."""
DETOURS_KEY = "via"


class Address(NamedTuple):
    """A host and a TCP port."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def is_loopback(self) -> bool:
        """Whether only this machine can reach it. No name is looked up."""
        try:
            return ipaddress.ip_address(self.host).is_loopback
        except ValueError:
            return self.host == "localhost"


class TlsContexts(NamedTuple):
    """Every node both accepts and opens connections, and `ssl` needs a context for each role."""

    server: ssl.SSLContext
    client: ssl.SSLContext


AnyTls = ssl.SSLContext | tuple[ssl.SSLContext, ssl.SSLContext]


def load_tls(
    certificate: str | os.PathLike[str], key: str | os.PathLike[str] | None, authority: str | os.PathLike[str]
) -> TlsContexts:
    """Return contexts for mutual TLS from PEM files. A member is whoever has a certificate of `authority`.

    That must therefore be the group's own authority, or one self-signed certificate that all members share. Host names
    are not checked.
    """
    contexts = TlsContexts(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
    try:
        for context in contexts:
            context.check_hostname = False
            context.verify_mode = ssl.CERT_REQUIRED
            context.minimum_version = ssl.TLSVersion.TLSv1_3
            context.load_cert_chain(certificate, key)
            context.load_verify_locations(authority)
    except OSError as error:
        raise SetupError(f"cannot load the certificate {certificate}, its key or its authority: {error}") from error
    return contexts


@dataclass(frozen=True)
class Endpoints:
    """Where process `me` listens, where it finds its peers, and how connections are protected."""

    me: int
    members: dict[int, Address]
    listen: Address | socket.socket
    via: dict[Address, Address]
    """The addresses to dial in place of those of some members."""
    secret: bytes | None
    tls: TlsContexts | None
    insecure: bool

    @cached_property
    def routes(self) -> dict[int, Address]:
        """The address to connect to, for each peer."""
        return {peer: self.via.get(address, address) for peer, address in self.members.items() if peer != self.me}

    def with_members(self, peers: Mapping[int, AnyAddress], via: Mapping[int, AnyAddress] | None = None) -> Endpoints:
        """Return the same settings for other members, and with further entries of `via`."""
        members = _parse_members(peers)
        return _require_protection(replace(self, members=members, via=self.via | _parse_via(via, members)))

    def adopt(self, text: str) -> Endpoints:
        """Return the same settings for the members in a result of `describe_members`."""
        return self.with_members(read_members(text))

    def describe_members(self) -> str:
        """Return the list of members as text, which must be the same at all nodes."""
        return ", ".join(f"{process}={address}" for process, address in sorted(self.members.items()))


def read_members(text: str) -> dict[int, Address]:
    """Undo `Endpoints.describe_members`."""
    entries = (entry.partition("=") for entry in text.split(", "))
    return _parse_members({int(process): address for process, _, address in entries})


def build_endpoints(
    me: int,
    peers: Mapping[int, AnyAddress],
    listen: AnyAddress | socket.socket | None,
    via: Mapping[int, AnyAddress] | None,
    secret: bytes | str | None,
    tls: AnyTls | None,
    insecure: bool,
    is_first_epoch: bool,
) -> Endpoints:
    """Validate the arguments of `connect`.

    `peers` has the address of every member, `me` included. `listen` replaces the own address, and `via` that of a peer,
    as behind a proxy. `insecure` allows other machines without TLS. Only after the first epoch may the numbers of the
    members have gaps.
    """
    members = _parse_members(peers)
    has_gaps = max(members) > len(members)
    if has_gaps and is_first_epoch:
        raise SetupError(f"{_NUMBER_THE_PEERS}; a member that joins later needs epoch=")
    if me not in members:
        numbers = join_numbers(sorted(members)) if has_gaps else f"1 to {len(members)}"
        raise SetupError(f"me={me!r}: give one of the processes {numbers}")
    own = listen if isinstance(listen, socket.socket) else _parse_address(listen or members[me])
    endpoints = Endpoints(
        me, members, own, secret=_parse_secret(secret), tls=_parse_tls(tls), via=_parse_via(via, members),
        insecure=insecure,
    )  # fmt: skip
    return _require_protection(endpoints)


def _parse_members(peers: Mapping[int, AnyAddress]) -> dict[int, Address]:
    is_numbered = isinstance(peers, Mapping) and all(isinstance(p, Integral) and 0 < p <= MAX_NUMBER for p in peers)
    if not is_numbered or len(peers) < 2:
        raise SetupError(f"{_NUMBER_THE_PEERS}; a group has at least two")
    members = {int(process): _parse_address(address) for process, address in peers.items()}
    if len(set(members.values())) < len(members):
        raise SetupError("two of the peers have the same address")
    return members


def _parse_via(via: Mapping[int, AnyAddress] | None, members: dict[int, Address]) -> dict[Address, Address]:
    if not set(via or ()) <= set(members):
        raise SetupError("via names a process that is not one of the peers; for a later one, give it to change_members")
    return {members[process]: _parse_address(address) for process, address in (via or {}).items()}


def _require_protection(endpoints: Endpoints) -> Endpoints:
    """Return the endpoints, unless a stranger could read the messages or pass for a member through them."""
    if endpoints.insecure:
        return endpoints
    if endpoints.tls:
        if not endpoints.secret and any(context.verify_mode != ssl.CERT_REQUIRED for context in endpoints.tls):
            raise SetupError(
                "ssl: both sides must require a certificate (verify_mode = CERT_REQUIRED), or anybody could connect; "
                "use load_tls, or add secret="
            )
        return endpoints
    own = endpoints.listen
    own = Address(*own.getsockname()[:2]) if isinstance(own, socket.socket) else own
    for address in (own, *endpoints.routes.values()):
        if not address.is_loopback:
            risk = "read the messages, which a secret does not hide" if endpoints.secret else "send and read messages"
            raise SetupError(
                f"{address} is not on loopback, so strangers could {risk}: give connect ssl=load_tls(...), or "
                "insecure=True on a network that you trust"
            )
    return endpoints


def _parse_address(address: AnyAddress) -> Address:
    host, port = "", ""
    if isinstance(address, str):
        host, _, port = address.strip().rpartition(":")
    elif isinstance(address, tuple | list) and len(address) == 2:
        host, port = str(address[0]), str(address[1])
    host = host.removeprefix("[").removesuffix("]").lower()
    is_port = port.isascii() and port.isdigit() and len(port) <= 5 and 0 < int(port) < 65536
    if not host or "/" in host or " " in host or not is_port:
        raise SetupError(f'{address!r} is not an address: write "host:port", such as "127.0.0.1:7001"')
    return Address(host, int(port))


def _parse_secret(secret: bytes | str | None) -> bytes | None:
    if secret is None:
        return None
    secret = secret.encode() if isinstance(secret, str) else secret
    if not isinstance(secret, bytes) or len(secret) < MIN_SECRET_BYTES:
        raise SetupError(
            f"a secret needs at least {MIN_SECRET_BYTES} bytes, since an eavesdropper can test guesses at leisure: "
            "make one with secrets.token_hex()"
        )
    return secret


def _parse_tls(tls: AnyTls | None) -> TlsContexts | None:
    if tls is None:
        return None
    contexts = (tls, tls) if isinstance(tls, ssl.SSLContext) else tls
    is_pair = isinstance(contexts, tuple) and len(contexts) == 2
    if is_pair and all(isinstance(context, ssl.SSLContext) for context in contexts):
        server, client = contexts
        if server.protocol != ssl.PROTOCOL_TLS_CLIENT and client.protocol != ssl.PROTOCOL_TLS_SERVER:
            return TlsContexts(server, client)
    raise SetupError(
        "ssl: a node both accepts and opens connections, so give (server context, client context), or load_tls"
    )


class Detours:
    """The addresses to dial in place of the members' own: the `via` of `connect` (`given`) and of `change_members`.

    The latter are stored, so that a node that is restarted with its first arguments still has them. If it is restarted
    with another `via` for some member, that is the later choice, and replaces the stored one. Raises StorageError.
    """

    def __init__(self, given: Mapping[Address, Address], stored: Mapping[str, bytes]) -> None:
        self._given = dict(given)
        self._from_changes: dict[Address, Address] = {}
        self._record = stored.get(DETOURS_KEY)
        with report_damage():
            entries = unpack(self._record) if self._record else ()
            for member, detour, given_then in entries:
                if self._given.get(Address(*member)) == given_then:
                    self._from_changes[Address(*member)] = Address(*detour)

    @property
    def via(self) -> dict[Address, Address]:
        """The address to dial, by that of the member."""
        return self._given | self._from_changes

    def update(self, via: Mapping[Address, Address], members: Collection[Address]) -> dict[str, bytes | None]:
        """Take the entries of `via`, forget those that are not for these members, and return what to store."""
        self._from_changes = {
            member: detour for member, detour in via.items() if member in members and detour != self._given.get(member)
        }
        entries = [(member, detour, self._given.get(member)) for member, detour in self._from_changes.items()]
        before, self._record = self._record, msgpack.packb(entries) if entries else None
        return {} if self._record == before else {DETOURS_KEY: self._record}
