"""Validates the network settings of a node: the addresses of its group, and how members authenticate each other.

A *node* is one running process of a group whose members exchange messages over TCP. The user starts it with `connect`,
which calls `build_endpoints`. Unless all addresses are on this machine, a shared secret or mutual TLS must keep
strangers out. Every mistake raises SetupError.
"""

from __future__ import annotations

import ipaddress
import os
import socket
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple

from .errors import SetupError

MIN_SECRET_BYTES = 16

AnyAddress = str | tuple[str, int]
""""host:port", "[::1]:port", or (host, port)."""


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
    routes: dict[int, Address]
    """The address to connect to, for each peer."""
    secret: bytes | None
    tls: TlsContexts | None

    def describe_members(self) -> str:
        """Return the list of members as text, which must be the same at all nodes."""
        return ", ".join(f"{process}={address}" for process, address in sorted(self.members.items()))


def build_endpoints(
    me: int,
    peers: Mapping[int, AnyAddress],
    listen: AnyAddress | socket.socket | None,
    via: Mapping[int, AnyAddress] | None,
    secret: bytes | str | None,
    tls: AnyTls | None,
    insecure: bool,
) -> Endpoints:
    """Validate the arguments of `connect`.

    `peers` has the address of every member, `me` included. `listen` replaces the own address, and `via` that of a peer,
    as behind a proxy. `insecure` allows other machines without a secret or TLS.
    """
    if not isinstance(peers, Mapping) or set(peers) != set(range(1, len(peers) + 1)) or len(peers) < 2:
        raise SetupError("peers must map the numbers 1, 2, ... of all processes, this one included, to their addresses")
    if me not in peers:
        raise SetupError(f"me={me!r}: give one of the processes 1 to {len(peers)}")
    if not set(via or ()) <= set(peers):
        raise SetupError("via names a process that is not one of the peers")
    members = {process: _parse_address(address) for process, address in peers.items()}
    if len(set(members.values())) < len(members):
        raise SetupError("two of the peers have the same address")
    routes = {p: _parse_address((via or {}).get(p, address)) for p, address in members.items() if p != me}
    own = listen if isinstance(listen, socket.socket) else _parse_address(listen or members[me])
    endpoints = Endpoints(me, members, own, routes, _parse_secret(secret), _parse_tls(tls))
    if not (insecure or endpoints.secret):
        _require_protection(endpoints)
    return endpoints


def _require_protection(endpoints: Endpoints) -> None:
    """Refuse endpoints without a secret through which a stranger on another machine could pass for a member."""
    if endpoints.tls:
        if any(context.verify_mode != ssl.CERT_REQUIRED for context in endpoints.tls):
            raise SetupError(
                "ssl: both sides must require a certificate (verify_mode = CERT_REQUIRED), or anybody could connect; "
                "use load_tls, or add secret="
            )
        return
    own = endpoints.listen
    own = Address(*own.getsockname()[:2]) if isinstance(own, socket.socket) else own
    for address in (own, *endpoints.routes.values()):
        if not address.is_loopback:
            raise SetupError(
                f"{address} is not on loopback, so strangers could send and read messages: give secret= or ssl=, or "
                "insecure=True on a network that you trust"
            )


def _parse_address(address: AnyAddress) -> Address:
    host, port = "", ""
    if isinstance(address, str):
        host, _, port = address.strip().rpartition(":")
    elif isinstance(address, tuple | list) and len(address) == 2:
        host, port = str(address[0]), str(address[1])
    host = host.removeprefix("[").removesuffix("]").lower()
    is_port = port.isascii() and port.isdigit() and len(port) <= 5 and 0 < int(port) < 65536
    if not host or "/" in host or not is_port:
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
