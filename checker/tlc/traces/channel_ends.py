"""Finds the sender and the receiver of whole channels, where the messages of a TLA+ run do not name them.

It tries the containers in pairs, and recognises three layouts by what each step adds and takes:

- A *local buffer*. A process moves its own messages from `outbox[p]` to `net`, or from `net` to `inbox[p]`. They travel
  only in `net`, so the buffer is not drawn.
- A relay. A third party moves them, from `toHub` to `fromHub`. It receives all of the one, and sends all of the
  other, whatever the fields of the messages say.
- *Two parties*. One adds to `data` and takes from `acks`, and the other does the reverse. They need no addresses.

A party that is no process and has no role is named after its first action, in parentheses.
"""

from collections.abc import Callable, Hashable, Iterable, Sequence
from itertools import permutations
from typing import NamedTuple

from .action_names import RECEIPT_NAME, Effect, find_role, list_effects, name_action
from .message_addresses import Envelope, Indexing, address_message, name_of
from .message_containers import EACH, Container
from .step_actors import OTHERS, Actors
from .tla_trace import TlaTrace, changed_variables

MAX_CONTAINERS = 12
"""Only so many containers are tried in pairs."""


class Ends(NamedTuple):
    """The sender and the receiver of all messages in a container; None where the messages themselves tell."""

    sender: str | None = None
    receiver: str | None = None

    def apply(self, envelope: Envelope) -> Envelope:
        """Return the envelope with these ends."""
        return Envelope(self.sender or envelope.sender, self.receiver or envelope.receiver, envelope.content)


class _Traffic:
    """The messages that each step has `added` to a container and `taken` from it, apart from losses and duplicates."""

    def __init__(self, trace: TlaTrace, container: Container) -> None:
        self.container = container
        self.added: dict[int, list[Envelope]] = {}
        self.taken: dict[int, list[Envelope]] = {}
        for step, member, _, change in container.differences:
            if not step or list_effects(trace, step) & {Effect.LOSS, Effect.DUPLICATION}:
                continue
            if addressed := address_message(member.value, (), Indexing.UNRELATED, trace.hints):
                (self.added if change > 0 else self.taken).setdefault(step, []).extend(addressed.envelopes)

    @property
    def has_addresses(self) -> bool:
        """Whether an index or a field of a message names a sender or a receiver."""
        envelopes = (one for group in (*self.added.values(), *self.taken.values()) for one in group)
        return self.container.is_indexed or any(one.sender or one.receiver for one in envelopes)


class _Move(NamedTuple):
    """In a `step`, the process `mover` puts a `message` into the second container; "" if the process is unknown."""

    step: int
    mover: str
    message: Envelope


class ChannelEnds:
    """The `ends` that were found, by the state path of the container, and the paths of the `buffers`.

    `find_actors` says who takes each step, supposing that the given containers are channels.
    """

    def __init__(
        self, trace: TlaTrace, containers: Sequence[Container], find_actors: Callable[[Sequence[Container]], Actors]
    ) -> None:
        self.trace, self._find_actors = trace, find_actors
        self.ends: dict[tuple[str, ...], Ends] = {}
        self.buffers: set[tuple[str, ...]] = set()
        likeliest = sorted(containers, key=lambda one: (not one.is_consumed, len(one.path)))[:MAX_CONTAINERS]
        for first, second in permutations([_Traffic(trace, one) for one in likeliest], 2):
            if not first.taken or not second.added or _are_same_part(first.container, second.container):
                continue
            if moves := self._list_moves(first, second):
                if buffer := self._find_buffer(first, second, moves):
                    self.buffers.add(buffer.path)
                else:
                    self._record_relay(first, second, moves)
            self._record_two_parties(first, second)

    def _list_moves(self, source: _Traffic, target: _Traffic) -> list[_Move]:
        """Return how messages move from `source` to `target`; nothing unless all that `target` gets comes that way."""
        additions = [(step, new) for step, envelopes in target.added.items() for new in envelopes]
        if not all(any(_is_passed_on(old, new) for old in source.taken.get(step, ())) for step, new in additions):
            return []
        actors = self._find_actors([source.container, target.container])
        return [_Move(step, actors.by_state(step) or actors.by_argument(step), new) for step, new in additions]

    def _find_buffer(self, first: _Traffic, second: _Traffic, moves: Sequence[_Move]) -> Container | None:
        """Return the one of the two in which a process only keeps a message, before or after its transit."""
        source, target = first.container, second.container
        changes_mover = all(map(self._find_actors([source, target]).by_state, second.added))
        is_by_sender = all(mover == message.sender for _, mover, message in moves)
        is_by_receiver = all(mover == (message.receiver or _find_owner(target, step)) for step, mover, message in moves)
        # Only a name that begins like a receipt counts, since HubReceive is the action of a relay.
        is_receipt = all(RECEIPT_NAME.match(name_action(self.trace, step)) for step in second.added)
        # Deliver(m) has no process as its argument, but files the message under its receiver.
        is_filed = all(message.receiver and _find_owner(target, step) == message.receiver for step, _, message in moves)
        is_by_receiver |= is_receipt and is_filed
        if target.is_store or (is_by_receiver and (changes_mover or target.is_indexed)):
            return target  # the receiver's inbox
        if is_by_sender and source.is_indexed and (changes_mover or not target.is_indexed):
            return source  # the sender's outbox
        if (is_by_receiver or is_receipt) and not self._is_read(target):
            return target  # a history of receipts
        return None

    def _record_relay(self, source: _Traffic, target: _Traffic, moves: Sequence[_Move]) -> None:
        """Make the party that moves the messages the receiver of `source` and the sender of `target`, if it is one."""
        moving_actions = {name_action(self.trace, step) for step in target.added}
        has_other_takers = any(name_action(self.trace, step) not in moving_actions for step in source.taken)
        # A relay may keep a table with an entry for each client, so an end of the message is not the relay.
        relays = {"" if mover in (message.sender, message.receiver) else mover for _, mover, message in moves}
        if has_other_takers or len(relays) > 1 or _has_inboxes(source):
            return
        relay = relays.pop() or self._name_party(target.added)
        before, after = source.container.path, target.container.path
        self.ends[before] = self.ends.get(before, Ends())._replace(receiver=relay)
        self.ends[after] = self.ends.get(after, Ends())._replace(sender=relay)
        if not self._is_read(target.container) and not self.trace.hints.variable:
            self.buffers |= {before, after}  # the run does not tell a hop from a receipt, so draw neither

    def _is_read(self, container: Container) -> bool:
        """Return whether a step takes a member out of a container, or needs one."""
        needed = (member for details in self.trace.details.values() for member in details.needed or ())
        return container.is_consumed or any(member.variable == container.variable for member in needed)

    def _record_two_parties(self, requests: _Traffic, replies: _Traffic) -> None:
        """Record the ends of both, if a client adds requests and takes replies, and a server does the reverse."""
        there, back = requests.container, replies.container
        if requests.has_addresses or replies.has_addresses or not requests.added or _is_pool(there, back):
            return
        if there.path in self.ends and back.path in self.ends:
            return
        client_steps = {*requests.added, *replies.taken}
        server_steps = {*requests.taken, *replies.added}
        actors = self._find_actors([there, back])
        owners = {step: actors.by_state(step) or find_role(self.trace, step) for step in client_steps | server_steps}
        if all(owners.values()):
            client_names = {owners[step] for step in client_steps}
            server_names = {owners[step] for step in server_steps}
            names = [*client_names, *server_names]
        elif any(map(actors.by_argument, owners)):  # many processes use the channels
            return
        elif replies.taken and self._are_separate(requests, replies):
            names = [self._name_party(client_steps), self._name_party(server_steps)]
        else:
            return
        if len(names) == len(set(names)) == 2:
            client, server = names
            self.ends.setdefault(there.path, Ends(client, server))
            if replies.taken:  # or else it may be the server's own log
                self.ends.setdefault(back.path, Ends(server, client))

    def _are_separate(self, requests: _Traffic, replies: _Traffic) -> bool:
        """Return whether variables link the steps of the client, and those of the server, but not one with the other.

        A step is linked with each variable that it uses, except the two channels, and with the steps of its kind.
        """
        channels = {requests.container.variable, replies.container.variable}
        links: list[set[Hashable]]
        links = [{step, *self._list_variables(step) - channels} for step in range(1, len(self.trace.states))]
        links += map(set, (requests.added, requests.taken, replies.added, replies.taken))
        client, server = _find_linked(requests.added, links), _find_linked(requests.taken, links)
        return client.issuperset(replies.taken) and server.issuperset(replies.added) and client.isdisjoint(server)

    def _list_variables(self, step: int) -> set[str]:
        """Return the variables that a step is known to read or change."""
        changed = changed_variables(*self.trace.states[step - 1 : step + 1])
        return {*changed, *self.trace.action_variables.get(name_action(self.trace, step), ())}

    def _name_party(self, steps: Iterable[int]) -> str:
        step = min(steps)
        is_named = Effect.UNKNOWN not in list_effects(self.trace, step)
        return find_role(self.trace, step) or (f"({name_action(self.trace, step)})" if is_named else OTHERS)


def _are_same_part(first: Container, second: Container) -> bool:
    """Return whether two containers view one variable at different depths, as `box` and `box[p]` do."""
    return first.variable == second.variable and first.path.count(EACH) != second.path.count(EACH)


def _is_passed_on(old: Envelope, new: Envelope) -> bool:
    """Return whether `new` keeps the ends of `old`; without a sender, it must keep the content too."""
    if old.sender is None:
        return old.receiver is not None and old == new
    return old.sender == new.sender and old.receiver in (None, new.receiver)


def _find_owner(container: Container, step: int) -> str | None:
    """Return the index at which a step changes a container such as `inbox[p]`, if there is just one."""
    indices = {index for one in container.differences if one.step == step for index in one.indices}
    return name_of(indices.pop()) if len(indices) == 1 else None


def _has_inboxes(source: _Traffic) -> bool:
    """Return whether messages are taken at indices other than their senders. Then each has its own forwarder."""
    owners = ((one.sender, _find_owner(source.container, step)) for step in source.taken for one in source.taken[step])
    return source.container.is_indexed and any(sender not in (None, owner) for sender, owner in owners)


def _is_pool(first: Container, second: Container) -> bool:
    """Return whether members only move between two containers, as between the free and the used resources."""
    changes = {(one.step, one.member.value, one.change) for one in first.differences if one.step}
    return changes == {(one.step, one.member.value, -one.change) for one in second.differences if one.step}


def _find_linked(steps: Iterable[int], links: Sequence[set[Hashable]]) -> set[Hashable]:
    """Return the steps with all that is linked to them, directly or not. Each link is a set of steps and variables."""
    linked = set[Hashable](steps)
    while True:
        partly_inside = [link for link in links if not link.isdisjoint(linked) and not link <= linked]
        if not partly_inside:
            return linked
        linked.update(*partly_inside)
