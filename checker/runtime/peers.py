"""A node's connections with one peer. A silent peer is dialled anew, and an absent one is reported.

Two lives of one member, such as a restored copy and its original, would give the same numbers to different packets. So
only one is admitted at a time:

1. While a life is connected, its place `is_taken`, and a newcomer is turned away. That proves nothing yet: the
   connection may be the remains of a crash, whose bytes arrive long after.
2. The connected life is asked a question that names the newcomer. If it answers (`note_answer`), both run at once, and
   the newcomer `must_stop`.
3. If the connection ends instead, the newcomer is admitted. The former life may return, unless the newcomer has sent
   packets meanwhile.
"""

import asyncio
import time
from typing import Any

from .connection import Connection
from .endpoints import Address
from .errors import PeerRefused
from .events import PeerStatus

CHECKS_PER_TIMEOUT = 4
"""Silence is counted in checks, not in seconds, so that a node whose own event loop was blocked blames no peer."""
MAX_LIVES = 16

Received = tuple[int, int]
"""The epoch, and the number of the peer's packets that have arrived in it."""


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
        self.reported: set[str] = set()
        """The problems with this peer that have been logged."""
        self._life: bytes | None = None
        """The life that was admitted last."""
        self._former_lives: dict[bytes, Received | None] = {}
        """What had arrived when each other life lost its place; None for one that must stop in any case."""
        self._rivals: dict[bytes, None] = {}
        """The newcomers about which the present life has answered, as an ordered set."""
        self._last_contact: float | None = None
        self._silent_checks = self._unconnected_checks = 0

    @property
    def is_met(self) -> bool:
        """Whether a handshake has succeeded since the node started."""
        return self._last_contact is not None

    def note_contact(self) -> None:
        """Note that bytes of the peer have arrived."""
        self._last_contact, self._silent_checks = time.time(), 0

    def must_stop(self, life: bytes, received: Received) -> bool:
        """Return whether a life has lost its place for good, since another one runs or has sent packets meanwhile."""
        return life in self._former_lives and self._former_lives[life] != received

    def is_taken(self, life: bytes) -> bool:
        """Return whether another life is connected."""
        return bool(self.connections) and life != self._life

    def note_answer(self, connection: Connection, newcomer: bytes) -> None:
        """Note that the other side of a connection still ran after `newcomer` had been turned away."""
        if connection in self.connections:
            self._rivals[newcomer] = None
            _drop_oldest(self._rivals)

    def retire_if_rival(self, life: bytes) -> bool:
        """Return whether a life whose place `is_taken` has run beside the present one. If so, it `must_stop`."""
        if life not in self._rivals or self.connections[-1].writer.is_closing():
            return False
        self._retire(life, received=None)
        return True

    def _retire(self, life: bytes | None, received: Received | None) -> None:
        if life is not None:
            self._former_lives[life] = received
            _drop_oldest(self._former_lives)

    def add(self, connection: Connection, received: Received) -> None:
        """Add a connection whose handshake has succeeded."""
        if connection.life != self._life:
            self._retire(self._life, received)
            self._former_lives.pop(connection.life, None)
            self._life = connection.life
            self._rivals.clear()
        self.reported.discard(self.problem)
        self.connections.append(connection)
        self.refusal, self.problem, self.is_reported, self._unconnected_checks = None, "it does not answer", False, 0
        self.lost.clear()
        self.note_contact()

    def remove(self, connection: Connection) -> None:
        """Close and forget a connection."""
        connection.abort()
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
        """Return the peer's status, with this `backlog`."""
        if self.connections:
            return PeerStatus("connected", backlog, self._last_contact, None)
        if self.refusal:
            return PeerStatus("refused", backlog, self._last_contact, str(self.refusal))
        state = "unreachable" if self._is_unreachable else "connecting"
        return PeerStatus(state, backlog, self._last_contact, self.problem)


def _drop_oldest(lives: dict[Any, Any]) -> None:
    if len(lives) > MAX_LIVES:
        del lives[next(iter(lives))]
