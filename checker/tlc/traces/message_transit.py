"""Follows each message of a TLA+ run from the step that adds it to a channel to the steps that read or remove it.

The result is the arrows of a space-time diagram: a `Copy` for each message and receiver. Many specifications never
remove a message; then a step reads one if TLC has found that the step is impossible without it.

A wrong arrow is worse than none. So a receipt that the states do not show is marked as inferred, and a removed message
is "gone" unless the action's name or the receiver's reaction says what became of it.

Throughout, "" stands for an unknown process.
"""

import re
from collections import Counter, defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from typing import NamedTuple

from ..common.values import Value, format_value, is_record, natural_order
from .action_names import Effect, is_response, list_effects, name_action
from .message_addresses import Envelope, iter_mentions, name_of
from .message_containers import Container
from .step_actors import Actors
from .tla_trace import Member, TlaTrace

ANYONE = ""
"""The receiver of a message that names none."""
MAX_SEARCHED = 200
"""The most candidates that a search among the messages tries, so that none grows quadratically."""
FORWARDING_NAME = re.compile(r"(?i:forward|fwd|relay|gossip|flood|propagat|rebroadcast|spread|route|pass_?on)")


class Fate(Enum):
    """What a step does to a message."""

    RECEIVED = auto()
    INFERRED = auto()
    """It is received, although the states do not show that: it stays in the channel, or the action has no name."""
    DROPPED = auto()
    GONE = auto()
    """It is removed, and either received or dropped."""


@dataclass(eq=False)
class Copy:
    """A message on its way to one process, or to `ANYONE`. It is `sent` in a step (0: it is in the initial state), and
    meets its `fate` in the step `ended`. The copies of a multicast share the number `message`. A duplicate has its
    `original`, and `may_be_resent` if its step can also be a second send.

    A message can be read in one step and removed in a later one. If the later step receives it, the earlier one is
    `peeked`. Otherwise the earlier one counts as its receipt, and the later one is `removed`.
    """

    sender: str
    receiver: str
    content: Value
    sent: int
    channel: str = ""
    ended: int | None = None
    fate: Fate | None = None
    peeked: int | None = None
    removed: int | None = None
    original: Copy | None = None
    may_be_resent: bool = False
    message: int = 0
    label: str = ""

    @property
    def lost(self) -> bool:
        """Whether it left the channel without a known receipt."""
        return self.fate in (Fate.DROPPED, Fate.GONE)

    @property
    def inferred(self) -> bool:
        """Whether the states leave its fate open."""
        return self.fate in (Fate.INFERRED, Fate.GONE)


@dataclass(eq=False)
class Channel:
    """A container whose members have addresses. `changes` says by how much each step changes the number of each
    envelope. `has_fields` says that the messages name both ends themselves, and `unaddressed` counts those without.
    `passed` counts the equal messages in front of one that a step takes from the middle of a queue. `has_parties`
    says that all messages go from the one party that adds them to the one that takes them."""

    container: Container
    envelopes: dict[Member, tuple[Envelope, ...]] = field(default_factory=dict)
    changes: dict[int, Counter[Envelope]] = field(default_factory=dict)
    has_fields: bool = True
    has_parties: bool = False
    unaddressed: int = 0
    passed: dict[tuple[int, Envelope], int] = field(default_factory=dict)


class _Posted(NamedTuple):
    """A message in a particular channel."""

    channel: Channel
    envelope: Envelope


class Transit:
    """The `copies` of all messages in some channels, and the actor of each step, which may be "".

    A message for `ANYONE` also gets a copy for each process that reads it. Of equal messages, the oldest leaves first.
    `skipped` counts the messages of each channel whose sender or receiver is unknown.
    """

    def __init__(self, trace: TlaTrace, channels: Sequence[Channel], actors: Actors) -> None:
        self.trace, self.channels, self.actors = trace, channels, actors
        self.copies: list[Copy] = []
        self.step_actors: list[str] = []
        self.skipped = Counter({channel.container.name: channel.unaddressed for channel in channels})
        self._waiting: dict[_Posted, deque[Copy]] = defaultdict(deque)
        """The copies that are in the channels at the current step, the oldest first among equal ones."""
        self._reader_copies: dict[tuple[Copy, str], Copy] = {}
        """For a message to `ANYONE` and a process that has read it, the copy that is drawn to that process."""
        self._taken: dict[tuple[str, str | None], set[Value]] = {}
        """For a process and a sender field, the contents of the messages that the process has taken."""
        self._growing = [channel for channel in channels if not channel.container.is_consumed]
        """The channels from which no message is ever removed."""
        self._misaddressed: set[Copy] = set()
        """The copies whose receiver field has turned out to mean something else."""
        for step in range(len(trace.states)):
            self._take_step(step)
        self.copies = [copy for copy in self.copies if self._misaddressed.isdisjoint(_iter_originals(copy))]

    def _take_step(self, step: int) -> None:
        """Find the actor of a step, end the copies that it reads or removes, and start those that it adds."""
        changes = [(channel, channel.changes[step]) for channel in self.channels if step in channel.changes]
        removed = _sort(_Posted(channel, one) for channel, counts in changes for one in (-counts).elements())
        added = _sort(_Posted(channel, one) for channel, counts in changes for one in (+counts).elements())
        needed = self._list_needed(step)
        read = [posted for posted in needed or () if posted not in removed and posted not in added]
        read += self._follow_rewriting(step, removed, added)
        actor = self._find_actor(step, removed, read, added) if step else ""
        self.step_actors.append(actor)
        if needed is None and step and not removed:
            read += self._guess_read(step, actor)
        for posted in read:
            if self._waiting[posted] and posted.envelope.receiver in (None, actor):
                self._record_fate(self._waiting[posted][0], step, actor, Fate.INFERRED)
        for posted in removed:
            fate = self._find_fate(step, posted.envelope.receiver or actor, actor, is_single=len(removed) == 1)
            if fate is not Fate.DROPPED and self._may_be_cleared(posted, step, len(removed), needed):
                fate = Fate.GONE
            elif fate is Fate.GONE and self._contradicts_receiver(posted, step):
                self._misaddressed.add(self._waiting[posted].popleft())
                self.skipped[posted.channel.container.name] += 1
                continue
            self._remove(posted, step, actor, fate)
        # Remember what the actor has taken, to recognise it if a later step forwards it.
        for _, envelope in removed + read:
            if envelope.receiver in (None, actor):
                self._taken.setdefault((actor, envelope.sender), set()).add(envelope.content)
        for posted in added:
            self._add(posted, step, actor, is_reaction=bool(removed or read))

    def _adds_message(self, step: int) -> bool:
        return any(change > 0 for channel in self.channels for change in channel.changes.get(step, {}).values())

    def _may_be_cleared(self, posted: _Posted, step: int, removals: int, needed: list[_Posted] | None) -> bool:
        """Return whether a step may remove this message unread, as a crash does. It makes `removals` in all."""
        container, effects = posted.channel.container, list_effects(self.trace, step)
        details = self.trace.details.get(step)
        if details and any(posted.envelope in posted.channel.envelopes.get(one, ()) for one in details.cleared):
            return effects != {Effect.RECEIPT}
        if needed is not None and (not container.is_queue or step in container.batches):
            was_tried = container.is_named or (container.has_compound_members and not container.is_store)
            # `needed` can have it only if TLC tried the step without it. A step that handles one may clear others away.
            return posted not in needed and (removals > 1 or (was_tried and effects != {Effect.RECEIPT}))
        # TLC was not asked. A receipt usually takes one message from a queue, and a crash sends none.
        is_silent = not self._adds_message(step)
        return (is_silent and Effect.FAULT in effects) or (step in container.batches and effects != {Effect.RECEIPT})

    def _contradicts_receiver(self, posted: _Posted, step: int) -> bool:
        """Return whether a third process takes a message, whose field `target`, say, is then not its receiver."""
        oldest = next(iter(self._waiting[posted]), None)
        is_guess = posted.envelope.receiver in self.actors.addresses and not self.trace.hints.receiver
        if oldest is None or oldest.ended or not is_guess:
            return False
        return self.actors.by_state(step) not in ("", oldest.sender, oldest.receiver)

    def _list_needed(self, step: int) -> list[_Posted] | None:
        """Return the messages without which TLC could not take a step; None if it was not asked."""
        details = self.trace.details.get(step)
        if details is None:
            return None
        if details.needed is None:  # a message that is an argument of the action is read too
            values = [value for _, value in details.arguments if is_record(value)]
            members = [Member(one.container.variable, (), value) for one in self.channels for value in values]
        else:
            members = list(details.needed)
        needed = [
            _Posted(channel, envelope)
            for member in members
            for channel in self.channels
            for envelope in channel.envelopes.get(member, ())
        ]
        return None if details.needed is None and not needed else _sort(dict.fromkeys(needed))

    def _guess_read(self, step: int, actor: str) -> list[_Posted]:
        """Without TLC's help, a step named like a receipt reads its actor's unread message, if there is just one."""
        if not self._growing or not actor or len(self._waiting) > MAX_SEARCHED or not is_response(self.trace, step):
            return []
        unread = []
        for posted, copies in self._waiting.items():
            # A channel that loses members shows its receipts by itself. A message without a receiver is for anyone.
            if posted.channel not in self._growing or posted.envelope.receiver not in (None, actor):
                continue
            for copy in copies:
                if copy.ended is None and copy.sender != actor and (copy, actor) not in self._reader_copies:
                    unread.append(posted)
        return unread if len(unread) == 1 else []

    def _follow_rewriting(self, step: int, removed: list[_Posted], added: list[_Posted]) -> list[_Posted]:
        """Take the messages that only change in transit out of both lists. Return those whose change is a receipt."""
        read = []
        for old in removed[:MAX_SEARCHED]:
            if old.envelope.receiver and old.envelope.sender == self.actors.by_state(step):
                continue  # its sender replaces it by another message
            candidates = (new for new in added[:MAX_SEARCHED] if new.channel is old.channel)
            new = next((new for new in candidates if _is_rewritten(old.envelope, new.envelope)), None)
            if new and self._waiting[old]:
                removed.remove(old)
                added.remove(new)
                self._waiting[new].append(self._waiting[old].popleft())
                read += [new] if new.envelope.receiver is None else []
        return read

    def _find_actor(self, step: int, removed: list[_Posted], read: list[_Posted], added: list[_Posted]) -> str:
        """Return the process that takes a step, by the strongest evidence that there is; or ""."""
        actors = self.actors
        receiver = _find_sole_name(posted.envelope.receiver for posted in removed)
        sender = _find_sole_name(posted.envelope.sender for posted in added)
        if receiver and (actors.changes_process(step, receiver) or sender == receiver):
            return receiver
        if sender and actors.changes_process(step, sender):
            return sender
        by_state = actors.by_state(step)
        if receiver and self._notes_sender(step, receiver, removed):
            return receiver
        addressees = {posted.envelope.receiver for posted in added}
        if sender and by_state in addressees and not removed:  # the sender counts what it sends to that process
            return sender
        if actor := by_state or self._find_forwarder(step, sender, added) or sender or receiver:
            return actor
        return self._guess_actor(step, removed, read, added)

    def _notes_sender(self, step: int, receiver: str, removed: list[_Posted]) -> bool:
        """Return whether a step is the receiver's although it changes the sender's entry, as in `heardFrom[src]`."""
        is_channel = self.trace.hints.receiver or all(one.channel.container.is_named for one in removed)
        return (
            bool(is_channel)
            and not any(one.channel.container.indices for one in removed)  # a sender may clear its own outbox
            and {one.envelope.sender for one in removed} == {self.actors.by_state(step)}
            and receiver in self.actors.iter_process_arguments(step)
            and list_effects(self.trace, step) == {Effect.RECEIPT}
        )

    def _find_forwarder(self, step: int, sender: str, added: list[_Posted]) -> str:
        """Return the argument of the action that forwards a message which still names its first `sender`; or "".

        An argument can also be what the message is about. So two of three signs are needed: the action's name says so,
        `sender` is no argument, and the argument has taken the same content, which does not mention it.
        """
        values = self.trace.list_argument_values(step)
        parts = [part for value in values if type(value) is tuple for part in value]  # a link, as in Gossip(<<b, c>>)
        arguments = set(map(name_of, (*values, *parts)))
        is_named = bool(FORWARDING_NAME.search(name_action(self.trace, step)))
        forwarders = set()
        for argument in arguments - {sender, *(one.receiver for _, one in added)}:
            if taken := self._taken.get((argument, sender)):
                is_copy = any(one.content in taken and argument not in iter_mentions(one.content) for _, one in added)
                if [is_named, sender not in arguments, is_copy].count(True) >= 2:
                    forwarders.add(argument)
        first = self.actors.by_argument(step)
        return first if first in forwarders else _find_sole_name(forwarders)

    def _guess_actor(self, step: int, removed: list[_Posted], read: list[_Posted], added: list[_Posted]) -> str:
        """Return the actor of a step in which neither the variables nor the addresses name one.

        The last resort is an *outsider*: a party that is none of the processes, such as a coordinator.
        """
        actors, taken = self.actors, removed + read
        origins = {self._waiting[posted][0].sender for posted in taken if self._waiting[posted]}
        argument = actors.by_argument(step)
        if actors.is_coordinator_step(step) and not any(posted.envelope.receiver for posted in taken):
            return actors.name_outsider(step) if taken or added else ""
        names_receiver = any(posted.envelope.receiver for posted in taken + added)
        if len(set(actors.iter_process_arguments(step)) - origins) > 1 and not names_receiver:
            return ""  # nothing says whether Send(p, q) is a step of p or of q
        # An action that notes a message from its argument, or writes to it, is another party's.
        is_object = origins == {argument} and actors.changes_state(step)
        is_object |= bool(added) and all(posted.envelope.receiver == argument for posted in added)
        if argument and not is_object:
            return argument
        if receiver := _find_sole_name(posted.envelope.receiver for posted in taken):
            return receiver
        mentioned = {name for posted in taken or added for name in iter_mentions(posted.envelope.content)}
        mentioned = (mentioned & actors.processes) - origins - {argument}
        changed = {name for name in mentioned if actors.changes_process(step, name)}
        if len(changed) == 1:
            return changed.pop()
        # Who removes a message is usually the process that it mentions. A new one may mention either of its ends, and
        # one that stays may be about that process, as a vote on a participant is.
        if mentioned and not read and not actors.changes_state(step) and not self.trace.list_arguments(step):
            return _find_sole_name(mentioned) if removed else ""
        return actors.name_outsider(step, excluded=argument) if taken or added else ""

    def _find_fate(self, step: int, receiver: str, actor: str, is_single: bool) -> Fate:
        """Decide what the removal of a message means. If several actions explain the step, they must agree."""
        is_reaction = self.actors.changes_process(step, receiver) or (actor == receiver and self._adds_message(step))
        fates = set()
        for effect in list_effects(self.trace, step):
            if effect is Effect.LOSS or (effect is Effect.FAULT and not is_reaction):
                fates.add(Fate.DROPPED)
            elif effect is Effect.UNKNOWN:  # a crash also changes the receiver, but tends to remove all its messages
                fates.add(Fate.INFERRED if is_reaction and is_single else Fate.GONE)
            elif is_reaction or (effect is Effect.RECEIPT and actor in ("", receiver)):
                fates.add(Fate.RECEIVED)
            else:
                # Any other variable may be a history, unless the receiver has no variables of its own.
                is_likely = self.actors.changes_state(step) and not self.actors.has_variables(receiver)
                is_likely |= self.actors.by_argument(step) == receiver
                fates.add(Fate.INFERRED if is_likely and actor == receiver else Fate.GONE)
        return fates.pop() if len(fates) == 1 else Fate.GONE

    def _remove(self, posted: _Posted, step: int, actor: str, fate: Fate) -> None:
        """Take a message out of its channel, and record its `fate`."""
        waiting = self._waiting[posted]
        if not waiting:
            return
        # A bag does not tell equal messages from different senders apart.
        is_ambiguous = not posted.channel.container.is_queue and waiting[0].sender != waiting[-1].sender
        position = min(posted.channel.passed.get((step, posted.envelope), 0), len(waiting) - 1)
        copy = waiting[position]
        del waiting[position]
        if copy.receiver == ANYONE and (not actor or fate in (Fate.DROPPED, Fate.GONE)):
            copy.ended, copy.fate = step, fate if fate is Fate.DROPPED else Fate.GONE
            return
        ended = self._record_fate(copy, step, actor, Fate.INFERRED if is_ambiguous and fate is Fate.RECEIVED else fate)
        if ended and ended.ended != step and fate is Fate.RECEIVED:
            ended.peeked, ended.ended, ended.fate = ended.ended, step, fate
        elif ended and ended.ended != step:
            ended.removed = step

    def _record_fate(self, copy: Copy, step: int, actor: str, fate: Fate) -> Copy | None:
        """Record the fate of a message, unless it was read before. Return the copy that has the arrow, if any."""
        if copy.receiver == ANYONE:
            if actor in ("", copy.sender):  # a process often looks up what it has sent
                return None
            if (copy, actor) not in self._reader_copies:
                self._reader_copies[copy, actor] = replace(copy, receiver=actor, original=None)
                self.copies.append(self._reader_copies[copy, actor])
            copy = self._reader_copies[copy, actor]
        if copy.ended is None:
            copy.ended, copy.fate = step, fate
        return copy

    def _add(self, posted: _Posted, step: int, actor: str, is_reaction: bool) -> None:
        """Put a new copy into its channel. `is_reaction` says that the step takes one too, and may forward it."""
        channel, envelope = posted
        waiting = self._waiting[posted]
        original = self._find_original(posted, step)
        sender = envelope.sender or actor
        may_forward = is_reaction or (actor, sender) in self._taken
        if original:
            sender = original.sender
        elif may_forward and actor and actor != envelope.receiver and actor in self.actors.processes:
            sender = actor  # a forwarded message still names its first sender
        elif self._contradicts_step(sender, step, actor):
            sender = ""
        if not sender:
            self.skipped[channel.container.name] += 1
            return
        receiver, name = envelope.receiver or ANYONE, channel.container.name
        waiting.append(Copy(sender, receiver, envelope.content, step, name, original=original))
        waiting[-1].may_be_resent = bool(original) and list_effects(self.trace, step) != {Effect.DUPLICATION}
        self.copies.append(waiting[-1])

    def _contradicts_step(self, sender: str, step: int, actor: str) -> bool:
        """Return whether a message names a sender, although another process evidently takes the step that adds it."""
        is_other = actor != sender and actor == self.actors.by_state(step) and actor in self.actors.addresses
        return is_other and self.actors.has_variables(sender) and not self.trace.hints.sender

    def _find_original(self, posted: _Posted, step: int) -> Copy | None:
        """Return the message that a step duplicates. Two equal messages can also be two sends, so the step must be
        named as a duplication, or have no name and change no process."""
        if not step:
            return None
        effects, equal = list_effects(self.trace, step), self._waiting[posted]
        if effects == {Effect.DUPLICATION} and not equal:  # in a set, the duplicate differs in a counter
            others = list(self._waiting.items())[-MAX_SEARCHED:]
            similar = (copies for other, copies in others if _is_rewritten(other.envelope, posted.envelope) and copies)
            equal = next(similar, equal)
        is_anonymous = Effect.UNKNOWN in effects and not self.actors.by_state(step)
        return equal[0] if equal and (Effect.DUPLICATION in effects or is_anonymous) else None


def _iter_originals(copy: Copy | None) -> Iterator[Copy]:
    """Yield a copy, the one that it duplicates, and so on."""
    while copy:
        yield copy
        copy = copy.original


def _find_sole_name(names: Iterable[str | None]) -> str:
    """Return the name if all that are given are the same; else ""."""
    distinct = {name for name in names if name}
    return distinct.pop() if len(distinct) == 1 else ""


def _sort(messages: Iterable[_Posted]) -> list[_Posted]:
    def order(posted: _Posted) -> str:
        sender, receiver, content = posted.envelope
        return natural_order(f"{sender} {receiver} {format_value(content)}")

    return sorted(messages, key=order)


def _is_rewritten(old: Envelope, new: Envelope) -> bool:
    """Return whether `new` is `old` with another value in one field, rather than another message.

    The field may be its age. In a broadcast it must be a set, such as that of the processes that have seen it.
    """
    has_same_ends = (old.sender, old.receiver) == (new.sender, new.receiver)
    if not has_same_ends or not is_record(old.content) or not is_record(new.content):
        return False
    different = old.content.pairs ^ new.content.pairs
    if len(different) != 2:  # the old pair and the new one
        return False
    if old.receiver is None:
        return all(isinstance(part, frozenset) for _, part in different)
    return old.sender not in (None, old.receiver)
