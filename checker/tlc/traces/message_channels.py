"""Decides which containers of a TLA+ run are its channels, and finds the sender and the receiver of their members.

A specification does not declare which containers carry messages, and which are logs or tables. So each is tried as a
channel: its members get addresses, and are followed through the run. The plausible candidates are ranked by their
names, the fields of their members and the actors of the steps, and the best are kept.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from ..common.values import Value, is_record, list_pairs
from .action_names import Effect, list_effects
from .channel_ends import ChannelEnds, Ends
from .message_addresses import Addressed, Indexing, address_hop, address_message, name_of
from .message_containers import INBOX_NAME, MESSAGE_NAME, Container, find_containers
from .message_labels import split_kind
from .message_transit import ANYONE, Channel, Copy, Fate, Transit
from .step_actors import OTHERS, Actors
from .tla_trace import TlaTrace

MAX_COPIES = 20_000


class Signs(NamedTuple):
    """What suggests that a container is a channel, the strongest sign first."""

    is_named: bool
    """Its name is that of a channel, such as msgs or inbox."""
    is_taken: bool
    """Some message is read or removed."""
    has_fields: bool
    """Its messages name both ends themselves."""


class Candidate(NamedTuple):
    """A container as a channel. Its `copies`, one for each message and receiver, are those if it is the only channel.

    `is_supported` says that the run shows a transfer: one step adds a message, and a later one that is not the sender's
    removes or reads it.
    """

    channel: Channel
    copies: list[Copy]
    is_supported: bool

    @property
    def signs(self) -> Signs:
        """What suggests that this is a channel."""
        container = self.channel.container
        is_taken = any(copy.ended for copy in self.copies)
        return Signs(container.is_named and not container.is_store, is_taken, self.channel.has_fields)

    @property
    def connects(self) -> bool:
        """Whether it has a message from one process to another."""
        return any(copy.receiver not in (ANYONE, copy.sender) for copy in self.copies)


class _Access(NamedTuple):
    """A step adds a member to the container at some indices, or else removes or reads one."""

    step: int
    indices: tuple[Value, ...]
    is_added: bool


class ChannelSearch:
    """The `containers` of a run that its hints allow, and those of them that are plausible `candidates`."""

    def __init__(self, trace: TlaTrace) -> None:
        self.trace = trace
        wanted = [name.strip() for name in trace.hints.variable.split(",")] if trace.hints.variable else []
        everything = find_containers(trace)
        self.containers = [one for one in everything if not wanted or one.variable in wanted or one.name in wanted]
        self.too_large = [one for one in self.containers if _count_additions(one) > MAX_COPIES]
        self.is_named_by_user = bool(wanted)
        usable = [one for one in self.containers if one not in self.too_large]
        self._addresses = {one.path: self._list_addresses(one) for one in usable}
        """For the state path of each container, the processes that the fields of its members name."""
        self._evident = [one for one in usable if wanted or (one.is_named and not one.is_store)]
        """The containers that the user or their own names declare to be channels."""
        self._actors: dict[frozenset[tuple[str, ...]], Actors] = {}
        """The cache of `_find_actors`."""
        layout = ChannelEnds(trace, usable, self._find_actors)
        self._ends = layout.ends  # by state path, the sender or receiver that all messages of a container share
        usable = [one for one in usable if one.path not in layout.buffers]
        followed = (self._follow(container) for container in usable if self._may_be_channel(container))
        plausible = [one for one in followed if one and (wanted or self._is_plausible(one))]
        self.candidates = [one for one in plausible if not self._lacks_support(one)]
        self.unsupported = [one.channel.container for one in plausible if self._lacks_support(one)]
        """The containers whose members look like messages, but may as well be entries of a log."""

    def follow_likely_channels(self) -> Transit | None:
        """Follow the messages of the likeliest channel, and of the others that carry different messages, as with
        requests and replies. None if no channel has a message from one process to another."""
        # The best candidate that connects two processes is chosen first. A further one must be likely too, and new:
        # `seen` has the messages of the chosen channels, and `carried` the parts of their contents.
        chosen: list[Channel] = []
        seen: set[tuple[Value, ...]] = set()
        carried: set[Value] = set()
        for candidate in sorted(self.candidates, key=_rank, reverse=True):
            name = candidate.channel.container.name
            # A variable with the same messages as a chosen channel is a history of them.
            contents = {(one.sender, one.receiver, one.content, _time_of(one, candidate)) for one in candidate.copies}
            overlaps = any(_are_nested(one.container.name, name) for one in chosen)
            is_unread = candidate.signs.is_named and all(copy.receiver == ANYONE for copy in candidate.copies)
            # A channel that nobody has read yet counts, unless it only holds parts of known messages, such as payloads.
            is_unread &= not all(copy.content in carried for copy in candidate.copies)
            is_likely = (candidate.connects and candidate.signs.count(True) >= 2) or is_unread
            is_likely |= candidate.channel.container.path in self._ends
            is_further = self.is_named_by_user or (is_likely and not contents & seen)
            if (is_further and not overlaps) if chosen else candidate.connects:
                chosen.append(candidate.channel)
                seen |= contents
                carried |= {part for copy in candidate.copies for part in _iter_parts(copy.content)}
        return Transit(self.trace, chosen, self._find_actors([one.container for one in chosen])) if chosen else None

    def _lacks_support(self, candidate: Candidate) -> bool:
        """Return whether a container would get arrows although neither the run nor the user says that it is a channel.

        If TLC has not repeated the steps, as for an imported run, reading is invisible, and the name has to suffice.
        """
        if candidate.is_supported or not candidate.connects or self.is_named_by_user:
            return False
        is_declared = bool(self.trace.hints.sender or self.trace.hints.receiver) and candidate.signs.has_fields
        return not is_declared and (bool(self.trace.details) or not candidate.signs.is_named)

    def _list_addresses(self, container: Container) -> set[str]:
        """Return the processes that the fields of a container's members name."""
        names: set[str | None] = set()
        for value in {difference.member.value for difference in container.differences}:
            addressed = address_message(value, (), Indexing.UNRELATED, self.trace.hints)
            for sender, receiver, _ in addressed.envelopes if addressed else ():
                names |= {sender, receiver}
        return {name for name in names if name}

    def _find_actors(self, containers: Sequence[Container]) -> Actors:
        """Return who takes each step. Changes in these containers, and in the evident channels, are no evidence."""
        channels = [*self._evident, *containers]
        paths = frozenset(one.path for one in channels)
        if paths not in self._actors:
            addresses = {name for path in paths for name in self._addresses[path]}
            addresses |= {name_of(index) for one in channels for index in one.indices if not self._addresses[one.path]}
            self._actors[paths] = Actors(self.trace, paths, addresses)
        return self._actors[paths]

    def _may_be_channel(self, container: Container) -> bool:
        is_inbox = container.is_indexed and container.is_consumed
        is_known = self.is_named_by_user or container.path in self._ends
        return is_known or container.is_named or container.has_compound_members or is_inbox

    def _follow(self, container: Container) -> Candidate | None:
        """Address the members of a container, and follow them through the run. Return None if it is no channel."""
        actors = self._find_actors([container])
        indexing, channel = self._find_indexing(container, actors), Channel(container)
        has_hops = self._has_hops(container, indexing, actors)
        ends = self._ends.get(container.path, Ends())
        channel.has_parties = all(ends)
        addressed: Addressed | None
        for step, member, indices, change in container.differences:
            if has_hops:
                addressed = address_hop(member.value, indices, indexing)
            else:
                addressed = address_message(member.value, indices, indexing, self.trace.hints)
            if addressed is None:
                channel.unaddressed += max(change, 0)
                continue
            channel.has_fields &= addressed.names_sender and addressed.names_receiver
            channel.envelopes[member] = tuple(dict.fromkeys(map(ends.apply, addressed.envelopes)))
            for envelope in channel.envelopes[member]:
                channel.changes.setdefault(step, Counter())[envelope] += change
                if passed := container.passed.get((step, member)):
                    channel.passed[step, envelope] = passed
        if sum((+counts).total() for counts in channel.changes.values()) > MAX_COPIES:
            self.too_large.append(container)
            return None
        transit = Transit(self.trace, [channel], actors)
        copies = transit.copies
        if copies and any(ends):
            return Candidate(channel, copies, is_supported=True)
        # If receivers add the messages themselves, the container is a history of their receipts.
        adders = [(copy, actors.by_state(copy.sent)) for copy in copies if copy.sender != copy.receiver]
        by_receiver = [copy for copy, adder in adders if adder and adder == copy.receiver]
        lists_receipts = container.is_store or not container.is_named
        if by_receiver and len(by_receiver) == len(adders) and lists_receipts and not self.is_named_by_user:
            return None
        is_supported = _shows_transfer(transit, container) and not self._is_private(container, actors)
        return Candidate(channel, copies, is_supported) if copies else None

    def _is_private(self, container: Container, actors: Actors) -> bool:
        """Return whether each process uses only its own entry of a container, such as `past[p]`.

        Then nothing is transferred through it, even if equal members appear in the entries of several processes.
        """
        accesses = [access for access in self._list_accesses(container) if access.step]
        is_filled = any(access.is_added for access in accesses)  # or else its messages were sent before the run
        by_owner = (indices and name_of(indices[0]) == actors.by_state(step) for step, indices, _ in accesses)
        return is_filled and all(by_owner)

    def _find_indexing(self, container: Container, actors: Actors) -> Indexing:
        """Decide what a container's indices mean, by the processes that add and take its members."""
        if not container.indices:
            return Indexing.UNRELATED
        votes = Counter[Indexing]()
        adders: set[str] = set()
        for step, indices, is_added in self._list_accesses(container):
            actor = actors.by_state(step) or actors.by_argument(step)
            names = [name_of(index) for index in indices]
            adders |= {actor} if is_added and actor else set()
            if actor and len(set(names)) == len(names):
                votes[_vote(names, actor, is_added)] += 1
        # With two indices the majority decides. With one, an outbox must be uncontested, and an inbox must be indexed
        # by processes that mostly take from their own.
        if any(len(one.indices) == 2 for one in container.differences[:1]):
            return max((Indexing.RECEIVER_LAST, Indexing.SENDER_LAST, Indexing.UNRELATED), key=votes.__getitem__)
        if votes[Indexing.SENDER_LAST] and votes.total() == votes[Indexing.SENDER_LAST] + votes[Indexing.UNRELATED]:
            return Indexing.SENDER_LAST
        is_inbox = self._may_be_processes(container, adders) and self._count_foreign_takers(container, actors) <= 0
        return Indexing.RECEIVER_LAST if is_inbox else Indexing.UNRELATED

    def _has_hops(self, container: Container, indexing: Indexing, actors: Actors) -> bool:
        """Return whether processes get messages whose receiver field names another, as on a route of several hops."""
        hints = self.trace.hints
        if indexing is Indexing.UNRELATED or hints.sender or hints.receiver:
            return False
        # Look for a member that one process has `posted` to another's queue, although its fields name a third.
        posted = set()
        for step, member, indices, change in container.differences:
            named = address_message(member.value, (), Indexing.UNRELATED, hints)
            (hop,) = address_hop(member.value, indices, indexing).envelopes
            if not named or not hop.receiver or {one.receiver for one in named.envelopes} <= {None, hop.receiver}:
                continue
            actor = actors.by_state(step)
            if change > 0 and hop.receiver not in (actor, hop.sender):  # or else it is an outbox
                posted.add(member)
            if member in posted and (INBOX_NAME.search(container.name) or (change < 0 and actor == hop.receiver)):
                return True
        return False

    def _may_be_processes(self, container: Container, adders: set[str]) -> bool:
        """Return whether the indices of a container may be processes. Numbers may as well be rounds, and strings the
        fields of a record, so these must resemble the known processes, such as the `adders` of its members."""
        parties = adders | self._addresses[container.path]
        if all(isinstance(index, int) for index in container.indices):
            return not parties or any(party.lstrip("-").isdigit() for party in parties)
        if not all(isinstance(index, str) for index in container.indices):
            return True
        others = (value for name, value in self.trace.states[0].items() if name != container.variable)
        parties |= {name_of(key) for value in others for key, _ in list_pairs(value)}
        steps = range(1, len(self.trace.states))
        parties |= {name_of(value) for step in steps for _, value in self.trace.list_arguments(step)}
        return bool(parties & container.indices)

    def _list_accesses(self, container: Container) -> list[_Access]:
        """Return the accesses to a container, without those of steps that are named like faults."""
        accesses = [_Access(one.step, one.indices, one.change > 0) for one in container.differences if one.step]
        indices_of = {one.member: one.indices for one in container.differences}
        for step, details in self.trace.details.items():
            needed = (member for member in details.needed or () if member in indices_of)
            accesses += [_Access(step, indices_of[member], is_added=False) for member in needed]
        faults = {Effect.LOSS, Effect.FAULT, Effect.DUPLICATION}
        return [access for access in accesses if not list_effects(self.trace, access.step) & faults]

    def _count_foreign_takers(self, container: Container, actors: Actors) -> int:
        """Count the steps that take from another process's container, minus those that take from their own."""
        balance = 0
        for step, indices, is_added in self._list_accesses(container):
            if not is_added and (actor := actors.by_state(step)):
                balance += -1 if actor in map(name_of, indices) else 1
        return balance

    def _has_data_as_ends(self, candidate: Candidate) -> bool:
        """Return whether the supposed processes are only the keys of a table, which the messages are about."""
        actors = self._find_actors([candidate.channel.container])
        ends = [set(filter(actors.has_variables, (copy.sender, copy.receiver))) for copy in candidate.copies]
        if any(self.trace.hints) or not any(ends) or any(len(keys) > 1 for keys in ends):
            return False
        members = {difference.member.value for one in self.containers for difference in one.differences}
        fields = {(str(name), name_of(part)) for one in filter(is_record, members) for name, part in list_pairs(one)}
        keys = set[str]().union(*ends)
        for key in keys:
            fields_with_key = [name for name, part in fields if part == key]
            if not actors.is_data(key, fields_with_key):
                return False
        return True

    def _is_plausible(self, candidate: Candidate) -> bool:
        """Return whether a container is a channel rather than, say, a log, a table or the queue of a lock."""
        container = candidate.channel.container
        is_named, is_taken, has_fields = candidate.signs
        if self._has_data_as_ends(candidate):
            return False
        if container.path in self._ends:
            return True
        # The less the members say about their ends, the more other evidence is needed: first both ends are fields, then
        # only the receiver is known, then not even that.
        if has_fields:
            return container.is_named or is_taken or not container.is_indexed
        if container.is_store:
            return False
        if all(one.receiver for envelopes in candidate.channel.envelopes.values() for one in envelopes):
            return is_named or (is_taken and (container.is_queue or container.has_compound_members))
        contents = [copy.content for copy in candidate.copies]
        if is_named:  # processes put their own names into the queue of a lock
            is_lock = all(name_of(copy.content) == copy.sender for copy in candidate.copies)
            return bool(MESSAGE_NAME.search(container.name)) or not is_lock
        has_kinds = all(is_record(content) and split_kind(content)[0] for content in contents)
        return not container.is_indexed and (has_kinds or bool(self._addresses[container.path]))


def _shows_transfer(transit: Transit, container: Container) -> bool:
    """Return whether a message to another process leaves a container, or is read, in a step that is not its sender's.

    A log can be cut short too, so a member that is merely gone counts only in a container that is named like a channel.
    """
    return any(
        copy.ended
        and copy.sender not in (copy.receiver, transit.step_actors[copy.ended])
        and (copy.fate is not Fate.GONE or (container.is_named and not container.is_store))
        for copy in transit.copies
    )


def _vote(indices: Sequence[str], actor: str, is_added: bool) -> Indexing:
    """Return the meaning of the indices that one addition, or one removal, by `actor` suggests."""
    if len(indices) == 1:  # another process may add to an inbox, and take from an outbox
        return Indexing.SENDER_LAST if (actor == indices[0]) == is_added else Indexing.RECEIVER_LAST
    if actor not in indices:
        return Indexing.UNRELATED
    return Indexing.SENDER_LAST if (actor == indices[-1]) == is_added else Indexing.RECEIVER_LAST


def _rank(candidate: Candidate) -> tuple[bool, int, Signs, int]:
    """Return a sort key under which the likeliest channel is the greatest."""
    arrows = sum(copy.receiver not in (ANYONE, OTHERS) for copy in candidate.copies)
    return candidate.connects, candidate.signs.count(True), candidate.signs, arrows


def _time_of(copy: Copy, candidate: Candidate) -> int:
    """Return the step that sends a broadcast, and 0 for other messages, as a part of the identity of a message.

    Broadcasts of different phases often look alike, so they are the same message only if one step sends them.
    """
    return copy.sent if any(one.receiver == ANYONE for one in candidate.copies[:1]) else 0


def _iter_parts(value: Value) -> Iterator[Value]:
    for _, part in list_pairs(value):
        yield part
        yield from _iter_parts(part)


def _count_additions(container: Container) -> int:
    return sum(difference.change for difference in container.differences if difference.change > 0)


def _are_nested(first: str, second: str) -> bool:
    return f"{first}.".startswith(f"{second}.") or f"{second}.".startswith(f"{first}.")
