"""A node's connections with one peer. A silent peer is dialled anew, and an absent one is reported."""

from __future__ import annotations

import asyncio
import time

from .connection import Connection
from .endpoints import Address
from .errors import PeerRefused
from .events import PeerStatus

CHECKS_PER_TIMEOUT = 4
"""Silence is counted in checks, not in seconds, so that a node whose own event loop was blocked blames no peer."""


class Peer:
    """Member `number`, which is dialled at `address`."""

    def __init__(self, number: int, address: Address) -> None:
        self.number, self.address = number, address
        self.connections: list[Connection] = []
        """The established connections, the newest last."""
        self.lost = asyncio.Event()
        """Set when the last connection ends."""
        self.refusal: PeerRefused | None = None
        """Why the last attempt to connect was refused, until one succeeds."""
        self.problem = "it does not answer"
        """Why the last attempt to connect has failed."""
        self.is_reported = False
        """Whether the present lack of a connection has been logged."""
        self._last_contact: float | None = None
        self._silent_checks = self._unconnected_checks = 0

    @property
    def is_met(self) -> bool:
        """Whether a handshake has succeeded since the node started."""
        return self._last_contact is not None

    def note_contact(self) -> None:
        """Note that bytes of the peer have arrived."""
        self._last_contact, self._silent_checks = time.time(), 0

    def add(self, connection: Connection) -> None:
        """Add a connection whose handshake has succeeded."""
        self.connections.append(connection)
        self.refusal, self.problem, self.is_reported, self._unconnected_checks = None, "it does not answer", False, 0
        self.lost.clear()
        self.note_contact()

    def remove(self, connection: Connection) -> None:
        """Close and forget a connection."""
        connection.writer.transport.abort()
        if connection in self.connections:
            self.connections.remove(connection)
        if not self.connections:
            self.lost.set()

    def disconnect(self) -> None:
        """Close all connections."""
        for connection in list(self.connections):
            self.remove(connection)

    def check(self, timeout: float) -> str | None:
        """Count a part of `timeout`, close connections that were silent for all of it, and return what to warn of."""
        if self.connections:
            self._silent_checks += 1
            if self._silent_checks <= CHECKS_PER_TIMEOUT:
                return None
            self.disconnect()
            return f"process {self.number} has been silent for {timeout:g} s; its connection is closed and opened anew"
        self._unconnected_checks += 1
        if self.is_reported or not self._is_unreachable:
            return None
        self.is_reported = True
        return (
            f"process {self.number} at {self.address} is unreachable ({self.problem}), and its messages wait. "
            "Start it, or check its address; if it is gone for good, remove it with change_members"
        )

    @property
    def _is_unreachable(self) -> bool:
        return self._unconnected_checks >= CHECKS_PER_TIMEOUT // 2

    def read_status(self, backlog: int) -> PeerStatus:
        """Return the peer's status, with this number of unacknowledged packets."""
        if self.connections:
            return PeerStatus("connected", backlog, self._last_contact, None)
        state = "refused" if self.refusal else "unreachable" if self._is_unreachable else "connecting"
        return PeerStatus(state, backlog, self._last_contact, str(self.refusal or self.problem))
