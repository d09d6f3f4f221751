"""Decides whether a frame comes from a member of this group that still has its state.

A *node* is one running process of the group, and a *frame* what it sends to another over the network. A node that comes
back without its state would use its message numbers again, so it must be refused.

Each node therefore draws a random *instance* number when its state is created. Every frame lists the instances that its
sender knows, of all members. So a node with a new number is refused even by a peer that knew it only through others.
"""

from __future__ import annotations

import secrets
from zlib import crc32

from .errors import FrameError, PeerRefused, StateLost
from .frames import INSTANCE_BYTES, Frame

_UNKNOWN = bytes(INSTANCE_BYTES)


class Membership:
    """What process `me` knows of the members. `instance` is its own number; None draws a new one.

    `description` names the algorithm and the number of processes. Frames carry its checksum as their `configuration`.
    """

    def __init__(self, description: str, me: int, processes: int, instance: int | None) -> None:
        self._description, self._me, self._processes = description, me, processes
        self._configuration = crc32(description.encode())
        own = (instance or 1 + secrets.randbelow(256**INSTANCE_BYTES - 1)).to_bytes(INSTANCE_BYTES)
        self.instances = _UNKNOWN * (me - 1) + own + _UNKNOWN * (processes - me)
        """The instance numbers of all members in a row, process 1 first; zeros for one that is not known yet."""

    @property
    def knows_a_peer(self) -> bool:
        """Whether the instance of any other process is known."""
        return _split(self.instances).count(_UNKNOWN) < self._processes - 1

    def build_header(self, to: int) -> tuple[int, int, int, bytes]:
        """Return the first four fields of a frame to a peer."""
        return self._configuration, self._me, to, self.instances

    def require_member(self, frame: Frame) -> None:
        """Raise FrameError unless a frame is from another process with the same configuration, to this one."""
        if frame.configuration != self._configuration:
            raise PeerRefused(f"process {frame.sender} does not run {self._description}, as this node does")
        is_from_peer = 1 <= frame.sender <= self._processes and frame.sender != self._me
        if not is_from_peer or frame.to != self._me:
            raise FrameError(f"process {self._me} has got a frame from {frame.sender} to {frame.to}")
        if len(frame.instances) != len(self.instances) or _split(frame.instances)[frame.sender - 1] == _UNKNOWN:
            raise FrameError("a frame has the wrong fields")

    def merge(self, frame: Frame) -> None:
        """Learn the instances in a member's frame. Raises StateLost or PeerRefused if they contradict those known."""
        if frame.instances == self.instances:
            return
        pairs = list(zip(_split(self.instances), _split(frame.instances), strict=True))
        changed = [p for p, (ours, theirs) in enumerate(pairs, 1) if ours != theirs and _UNKNOWN not in (ours, theirs)]
        if frame.sender in changed:
            raise PeerRefused(f"process {frame.sender} has come back without its state, and is refused")
        if self._me in changed:
            raise StateLost(
                f"process {frame.sender} knew an earlier process {self._me}, whose state this node does not have. "
                "Start it with that state (path=), or start all members anew"
            )
        if changed:
            raise PeerRefused(
                f"process {changed[0]} has come back without its state, and process {frame.sender} knows another life "
                "of it than this node does: start all members anew"
            )
        # No known numbers differ, so the larger of a pair is the known one.
        self.instances = b"".join(max(pair) for pair in pairs)


def _split(instances: bytes) -> list[bytes]:
    return [instances[start : start + INSTANCE_BYTES] for start in range(0, len(instances), INSTANCE_BYTES)]
