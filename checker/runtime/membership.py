"""Decides whether a frame comes from a member of this group that still has its state.

A node that comes back without its state would use its message numbers again, so it must be refused.

Each node therefore draws a random *instance number* when its state is created. Every frame lists the instances that its
sender knows, of all members. So a node with a new number is refused even by a peer that knew it only through others.
"""

import secrets
from collections.abc import Iterable
from zlib import crc32

from .algorithms import Identity
from .errors import FrameError, PeerRefused, StateLost
from .frames import INSTANCE_BYTES, Frame, Header
from .roster import Roster

_UNKNOWN = bytes(INSTANCE_BYTES)


class Membership:
    """What member `me` knows of the members in `roster`. `instance` is its own number; None draws a new one.

    Frames name the members by their ranks, and carry the checksum of `description` as their `configuration`.
    """

    def __init__(self, identity: Identity, roster: Roster, me: int, instance: int | None) -> None:
        self._roster, self._me = roster, me
        self._rank, self._processes = roster.ranks[me], len(roster.members)
        self.description = identity.describe(roster)
        self._configuration = crc32(self.description.encode())
        own = (instance or 1 + secrets.randbelow(256**INSTANCE_BYTES - 1)).to_bytes(INSTANCE_BYTES)
        self.instances = _UNKNOWN * (self._rank - 1) + own + _UNKNOWN * (self._processes - self._rank)
        """The instance numbers of all members in a row, by rank; zeros for one that is not known yet."""

    @property
    def knows_a_peer(self) -> bool:
        """Whether the instance of any other process is known."""
        return count_known(self.instances) > 1

    def find_instance(self, member: int) -> bytes:
        """Return the instance of a member; zeros if it is not known."""
        end = self._roster.ranks[member] * INSTANCE_BYTES
        return self.instances[end - INSTANCE_BYTES : end]

    def knows(self, member: int) -> bool:
        """Return whether this is a member whose instance is known."""
        return member in self._roster.ranks and self.find_instance(member) != _UNKNOWN

    def may_be(self, member: int, instance: bytes) -> bool:
        """Return whether this is a member, and no other instance of it is known."""
        return member in self._roster.ranks and self.find_instance(member) in (instance, _UNKNOWN)

    def inherit(self, earlier: Membership, survivors: Iterable[int]) -> None:
        """Take over the instances of the members that come from the epoch before."""
        known = {member: earlier.find_instance(member) for member in survivors}
        self.instances = b"".join(known.get(member, _UNKNOWN) for member in self._roster.members)

    def build_header(self, rank: int) -> Header:
        """Return the header of a frame to the peer of this rank."""
        return self._configuration, self._rank, rank, self.instances

    def refuse_stranger(self, sender: int) -> PeerRefused:
        """Return the error for a frame of another group."""
        return PeerRefused(f"process {sender} does not run {self.description}, as this node does")

    def require_member(self, frame: Frame) -> int:
        """Return the member that has sent a frame. Raises FrameError unless it is from a peer, to this node."""
        if frame.configuration != self._configuration:
            raise self.refuse_stranger(frame.sender)
        is_from_peer = 1 <= frame.sender <= self._processes and frame.sender != self._rank
        if not is_from_peer or frame.to != self._rank:
            raise FrameError(f"process {self._me} has got a frame from {frame.sender} to {frame.to}")
        if len(frame.instances) != len(self.instances) or _split(frame.instances)[frame.sender - 1] == _UNKNOWN:
            raise FrameError("a frame has the wrong fields")
        if frame.report and not len(frame.report.stable) == len(frame.report.last) == self._processes + 1:
            raise FrameError("a frame has the wrong fields")
        return self._roster.find_member(frame.sender)

    def merge(self, frame: Frame) -> None:
        """Learn the instances in a member's frame. Raises StateLost or PeerRefused if they contradict those known."""
        if frame.instances == self.instances:
            return
        pairs = list(zip(_split(self.instances), _split(frame.instances), strict=True))
        members, sender = self._roster.members, self._roster.find_member(frame.sender)
        changed = [
            member
            for member, (ours, theirs) in zip(members, pairs, strict=True)
            if ours != theirs and _UNKNOWN not in (ours, theirs)
        ]
        if sender in changed:
            raise PeerRefused(
                f"process {sender} has come back without its state, and is refused: replace it with change_members"
            )
        if self._me in changed:
            raise StateLost(
                f"process {sender} knew an earlier process {self._me}, whose state this node does not have. Start it "
                "with that state (path=), or let the others replace it with change_members"
            )
        if changed:
            raise PeerRefused(
                f"process {changed[0]} has come back without its state, and process {sender} knows another life "
                "of it than this node does: start all members anew"
            )
        # No known numbers differ, so the larger of a pair is the known one.
        self.instances = b"".join(max(pair) for pair in pairs)


def count_known(instances: bytes) -> int:
    """Return how many members have a number in `Membership.instances`. A node always knows its own."""
    return sum(instance != _UNKNOWN for instance in _split(instances))


def _split(instances: bytes) -> list[bytes]:
    return [instances[start : start + INSTANCE_BYTES] for start in range(0, len(instances), INSTANCE_BYTES)]
