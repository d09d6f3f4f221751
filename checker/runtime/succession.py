"""The succession of a node's epochs: which one it is in, when the next begins, and what a frame of another one means.

`Transition` decides when an epoch ends. Frames of the first epoch travel bare, and later ones in an `Envelope` that
names their epoch. A node answers a frame of an earlier epoch with the change that has begun its own. That leads a slow
member on, and stops a removed one.
"""

from collections.abc import Container, Mapping
from typing import Any
from zlib import crc32

from .epoch import Epoch, Setup
from .errors import ChangeConflict, FrameError, PeerRefused, Removed, SetupError, StateLost
from .events import NewEpoch
from .frames import Envelope, Progress, decode_envelope, decode_frame, encode_envelope, read_change
from .journal import EPOCH_KINDS
from .roster import Change, Roster, join_numbers
from .transition import Transition


class Succession:
    """A node's `epoch`, and the `transition` that ends it. `addresses` is the transport's text about the members."""

    def __init__(self, setup: Setup, roster: Roster, addresses: str, instance: int | None) -> None:
        self._setup, self._me, self.addresses = setup, setup.me, addresses
        self.epoch = Epoch(setup, roster, instance)
        self.transition = Transition(setup.me, self.epoch)
        self.beginning: Change | None = None
        """The change that has led this node into the epoch; None in its first."""
        self.former_members: set[int] = set()
        self.joined: dict[int, int] = {}
        """The epoch in which each member has joined or replaced another, if this node was there before."""
        self.ignored_addresses: str | None = None
        """The given addresses, if the stored ones have replaced them."""
        self._former_addresses: list[int] = []
        """The checksums of `addresses` in earlier epochs."""
        self._behind: set[int] = set()
        """The processes that are to be told of `beginning`."""

    def request(self, change: Change) -> None:
        """Ask for a change, unless it has been made. Raises SetupError, ChangeConflict or AlgorithmError."""
        roster = self.epoch.roster
        is_newcomer = self.beginning is None and roster.epoch > 1
        has_joined_by_it = is_newcomer and change.epoch == roster.epoch and change.members == roster.members
        if change == self.beginning or has_joined_by_it:
            return
        if change.epoch != roster.epoch + 1:
            raise ChangeConflict(
                f"process {self._me} is in epoch {roster.epoch}, with {self.beginning or f'the members {roster}'}: the "
                f"next change needs epoch={roster.epoch + 1}, not {change.epoch}"
            )
        if strangers := set(change.replaced) - (set(change.members) & set(roster.members)):
            raise SetupError(f"replace: {join_numbers(sorted(strangers))} must be a member before and after the change")
        if not change.keeps(self._me):
            raise SetupError(
                f"process {self._me} cannot remove or replace itself: flush and close it, and then call change_members "
                "at the others"
            )
        Epoch(self._setup, Roster(change.epoch, change.members))  # it fails now if the model cannot run with them
        self.transition.request(change)

    def advance(self) -> Epoch | None:
        """Go on with a change. If that begins the next epoch, return the one that has ended."""
        if (change := self.transition.advance()) is None:
            return None
        ended, roster = self.epoch, self.epoch.roster
        ended.finish(change)
        if self._setup.journal:
            self._setup.journal.remove_kinds(EPOCH_KINDS)
        sends, events = roster.earlier_sends + ended.scheduler.sends, roster.earlier_events + ended.scheduler.events
        self.epoch = Epoch(self._setup, Roster(change.epoch, change.members, sends, events))
        self.epoch.membership.inherit(ended.membership, filter(change.keeps, roster.members))
        self.transition = Transition(self._me, self.epoch)
        self.former_members = (self.former_members | set(roster.members)) - set(change.members)
        joined = frozenset(change.members).difference(roster.members).union(change.replaced)
        self.joined = {member: epoch for member, epoch in self.joined.items() if change.keeps(member)}
        self.joined |= dict.fromkeys(sorted(joined), change.epoch)
        self._setup.inbox.new_epochs.append(NewEpoch(change.epoch, self._setup.inbox.count, joined))
        self.ignored_addresses = None
        self._former_addresses.append(crc32(self.addresses.encode()))
        self.beginning, self.addresses, self._behind = change, change.addresses, set(ended.peers)
        return ended

    def has_left(self, member: int, epoch: int) -> bool:
        """Return whether a member of an earlier epoch has been removed or replaced since."""
        return member not in self.epoch.roster.ranks or self.joined.get(member, 0) > epoch

    def receive(self, data: bytes, sender: int | None) -> None:
        """Take a frame of any epoch. Raises what `Core.receive` does."""
        envelope, present = decode_envelope(data), self.epoch.roster.epoch
        if envelope is None and present == 1:
            return self._receive_frame(data, sender)
        if envelope is None:
            frame = decode_frame(data)
            self._require_route(frame.sender, frame.to, sender)
            return self._answer_earlier(frame.sender)
        if envelope.group != self._setup.identity.checksum:
            raise self.epoch.membership.refuse_stranger(envelope.sender)
        self._require_route(envelope.sender, envelope.to, sender)
        if envelope.epoch < present:
            return self._answer_earlier(envelope.sender)
        if envelope.epoch > present:
            return self._learn_of_later(envelope)
        if not envelope.frame:
            raise self.epoch.membership.refuse_stranger(envelope.sender)
        self._receive_frame(envelope.frame, envelope.sender)
        if envelope.progress:
            self.transition.hear(envelope.sender, envelope.progress)
        return None

    def _receive_frame(self, data: bytes, sender: int | None) -> None:
        frame = decode_frame(data)
        peer = self.epoch.membership.require_member(frame)
        self._require_route(peer, self._me, sender)
        self.epoch.receive(frame, takes_packets=not self.transition.excludes(peer))

    def _require_route(self, origin: int, to: int, sender: int | None) -> None:
        if to != self._me or origin == self._me:
            raise FrameError(f"process {self._me} has got a frame from {origin} to {to}")
        if sender is not None and origin != sender:
            raise FrameError(f"process {sender} passes on a frame of process {origin}")

    def _answer_earlier(self, sender: int) -> None:
        if self.beginning is None:  # a new member, which may have been started before the others have made the change
            return
        if sender in self.former_members or sender in self.epoch.roster.ranks:
            self._behind.add(sender)
        if not self.beginning.keeps(sender):
            raise PeerRefused(f"process {sender} has been removed or replaced, and is refused")

    def _learn_of_later(self, envelope: Envelope) -> None:
        """Follow a member into the next epoch, or else raise StateLost: the group has gone on without this node."""
        change, sender, epoch = envelope.beginning, envelope.sender, self.epoch
        if change is None or self.transition.excludes(sender) or not epoch.membership.may_be(sender, envelope.instance):
            return
        if self.transition.follow(change):
            return
        news = f"process {sender} has begun epoch {change.epoch} with {change}"
        remedy = f"A new member needs a new state, and epoch={change.epoch} or that of the change which adds it"
        if not change.keeps(self._me):
            raise Removed(f"this process {self._me} has been removed: {news}. {remedy}")
        raise StateLost(
            f"{news}, but this node is in epoch {epoch.roster.epoch}: it has been replaced, or lacks its latest state. "
            + remedy
        )

    def resend(self, peer: int) -> None:
        """Transmit again all that a peer may have missed."""
        if peer in self.epoch.roster.ranks:
            self.epoch.find_link(peer).resend()
            self.transition.reconnect(peer)

    def take_frames(self, reachable: Container[int] | None) -> list[tuple[int, bytes]]:
        """Return the frames that are due for the `reachable` processes, each with its receiver."""
        epoch, own = self.epoch, self.transition.own
        frames = epoch.take_frames(reachable)
        if epoch.roster.epoch > 1:
            frames = [(peer, self._enclose(peer, frame)) for peer, frame in frames]
        if own:
            for peer in sorted(self.transition.untold):
                if reachable is None or peer in reachable:
                    self.transition.untold.remove(peer)
                    progress = own._replace(packets=epoch.find_link(peer).enqueued)
                    frames.append((peer, self._enclose(peer, epoch.build_greeting(peer), progress=progress)))
        if self._behind:
            behind, self._behind = sorted(self._behind), set()
            frames[:0] = [
                (peer, self.build_greeting(peer)) for peer in behind if reachable is None or peer in reachable
            ]
        return frames

    def build_greeting(self, peer: int, wants_answer: bool = False) -> bytes:
        """Return a frame without packets. For a process that is no peer, it is empty in the first epoch."""
        is_peer = peer != self._me and peer in self.epoch.roster.ranks
        frame = self.epoch.build_greeting(peer, wants_answer) if is_peer else b""
        return frame if self.epoch.roster.epoch == 1 else self._enclose(peer, frame, self.beginning)

    def _enclose(
        self, to: int, frame: bytes, beginning: Change | None = None, progress: Progress | None = None
    ) -> bytes:
        number = self.epoch.roster.epoch
        group = self._setup.identity.checksum
        instance = self.epoch.membership.find_instance(self._me)
        return encode_envelope(Envelope(group, number, self._me, to, instance, frame, beginning, progress))

    def read_record(self) -> dict[str, Any]:
        """Return the fields of the record `node` that `restore` needs, besides those of the epoch."""
        roster, new_epochs = self.epoch.roster, self._setup.inbox.new_epochs
        unconfirmed = [(new.epoch, new.position, sorted(new.joined)) for new in new_epochs]
        changes = {"joined": self.joined, "new_epochs": unconfirmed}
        return (changes if self.beginning else {}) | {
            "roster": (roster.epoch, roster.members, roster.earlier_sends, roster.earlier_events),
            "addresses": self.addresses,
            "beginning": self.beginning,
            "former": (sorted(self.former_members), self._former_addresses),
            "transition": self.transition.read_record(),
        }

    def restore(self, record: Mapping[str, Any], given: Roster) -> None:
        """Go on from the decoded record `node`. `given` has the members and the epoch of the node's arguments."""
        self.beginning = record["beginning"] and read_change(record["beginning"])
        former_members, former_addresses = record["former"]
        self.former_members, self._former_addresses = set(former_members), list(former_addresses)
        if record["transition"]:
            self.transition.restore(*record["transition"])
        if self.addresses != record["addresses"] and not self._is_move(given):
            self.ignored_addresses, self.addresses = self.addresses, record["addresses"]
        self._restore_epochs(record)

    def _is_move(self, given: Roster) -> bool:
        """Return whether the given `addresses`, which differ from the stored ones, replace those.

        An application cannot know whether a change was finished before a crash, so it may give outdated ones. They
        count only if they are for the same members, and are either new or given together with the present epoch.
        """
        roster = self.epoch.roster
        if given.members != roster.members or self.transition.own:
            return False
        if self.beginning and (self.addresses == self.beginning.addresses or given.epoch == roster.epoch):
            return True
        return crc32(self.addresses.encode()) not in self._former_addresses

    def _restore_epochs(self, record: Mapping[str, Any]) -> None:
        inbox, beginning = self._setup.inbox, self.beginning
        self.joined, stored = dict(record.get("joined", ())), record.get("new_epochs", ())
        # Release 0.8 stored only the last change, and not which members it added.
        if beginning and "joined" not in record:
            self.joined = dict.fromkeys(beginning.replaced, beginning.epoch)
            position = inbox.find_position(self.epoch.roster.earlier_events)
            stored = [(beginning.epoch, position, beginning.replaced)] if position else []
        new_epochs = [NewEpoch(epoch, position, frozenset(joined)) for epoch, position, joined in stored]
        inbox.restore_epochs(self.epoch.roster.epoch, new_epochs)
