"""The starting point (`Cut`) and the reference algorithm (`Observer`) for testing which facts causal order needs.

Kshemkalyani and Singhal *require* a fact (m, d) (their Propagation Constraints) where m is known, until its delivery at
d or a later message to d is known too. Example: after P1 sends a and then b to P2, only (b, P2) is required of P1,
since b itself waits for a.

`minimal_facts` takes facts away from one process or one copy, the holder. A `Cut` is the holder's causal past.
`Observer` runs on from there, to show whether causal order survives. It keeps only facts and the ids of known messages,
and delivers a copy at d once d has delivered each m with a fact (m, d) on the copy.
"""

from collections.abc import Container, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

MessageId = tuple[int, int]
"""A message id: (sender, number)."""
Fact = tuple[MessageId, int]
"""The statement that a message must still reach a destination: (message, destination)."""
Copy = tuple[MessageId, int]
"""A message on its way to one destination: (message, destination)."""
Facts = frozenset[Fact]


@dataclass(frozen=True)
class SentMessage:
    """A message: its destinations, and the messages and deliveries in the past of its send."""

    dests: frozenset[int]
    known: frozenset[MessageId]
    delivered: frozenset[Fact]


@dataclass(frozen=True)
class Cut:
    """The causal past of the holder, which is itself a run."""

    processes: int
    at: int  # the process that is the holder, unless `copy` is given
    sends: frozenset[tuple[MessageId, SentMessage]]
    delivered: frozenset[Fact]  # (m, d): d has delivered m
    copy: Copy | None = None  # the holder, if it is a copy; its message is in `sends`

    @cached_property
    def sent(self) -> Mapping[MessageId, SentMessage]:
        """The messages by id."""
        return dict(self.sends)

    @property
    def process_ids(self) -> range:
        """The process numbers, 1 to n."""
        return range(1, self.processes + 1)

    @property
    def in_transit(self) -> list[Copy]:
        """The copies that are not yet delivered."""
        copies = [(message, d) for message, sent in sorted(self.sent.items()) for d in sorted(sent.dests)]
        return [copy for copy in copies if copy not in self.delivered]

    def known_at(self, process: int) -> frozenset[MessageId]:
        """Return the messages in the past of a process."""
        messages = self._sent_or_delivered_at(process)
        return messages.union(*(self.sent[message].known for message in messages))

    def delivered_known_at(self, process: int) -> frozenset[Fact]:
        """Return the deliveries in the past of a process."""
        own = frozenset((message, d) for message, d in self.delivered if d == process)
        return own.union(*(self.sent[message].delivered for message in self._sent_or_delivered_at(process)))

    def _sent_or_delivered_at(self, process: int) -> frozenset[MessageId]:
        own = {(sender, number) for sender, number in self.sent if sender == process}
        return frozenset(own | {message for message, d in self.delivered if d == process})

    @property
    def candidate_facts(self) -> list[Fact]:
        """The facts that the holder could have: all those about the messages that it knows."""
        known = self.known_at(self.at) if self.copy is None else self.sent[self.copy[0]].known
        return [(message, d) for message in sorted(known) for d in sorted(self.sent[message].dests)]

    @property
    def required(self) -> Facts:
        """The facts that the Propagation Constraints require of the holder."""
        return self.required_at(self.at) if self.copy is None else self.required_on(self.copy)

    def required_at(self, process: int) -> Facts:
        """Return the facts required in the state of a process."""
        return self._required(self.known_at(process), self.delivered_known_at(process))

    def required_on(self, copy: Copy) -> Facts:
        """Return the facts required on a copy: the sender's, except those about its other destinations."""
        message, receiver = copy
        sent = self.sent[message]
        return except_about(self._required(sent.known, sent.delivered), sent.dests - {receiver})

    def _required(self, known: frozenset[MessageId], delivered: frozenset[Fact]) -> Facts:
        """Return each (m, d) such that the past has m, but neither its delivery at d nor a later send to d."""
        covered = {(m, d) for later in known for d in self.sent[later].dests for m in self.sent[later].known}
        addressed = {(message, d) for message in known for d in self.sent[message].dests}
        return frozenset(addressed - delivered - covered)


def except_about(facts: Iterable[Fact], processes: Container[int]) -> Facts:
    """Return the facts (m, d) whose destination d is none of these processes."""
    return frozenset((message, d) for message, d in facts if d not in processes)


@dataclass(frozen=True)
class Move:
    """A step after the cut: `process` receives the message `taken` or, if that is None, sends one to `dests`."""

    process: int
    dests: frozenset[int] = frozenset()
    taken: MessageId | None = None


@dataclass(frozen=True)
class Knowledge:
    """The known messages and the facts of a process or a copy."""

    known: frozenset[MessageId] = frozenset()
    facts: Facts = frozenset()


@dataclass
class Observer:
    """The reference algorithm, started at a cut. The holder has `facts`; all others have the required ones."""

    cut: Cut
    facts: Facts
    states: dict[int, Knowledge] = field(init=False)
    copies: dict[Copy, Knowledge] = field(init=False)
    dests: dict[MessageId, frozenset[int]] = field(init=False)
    delivered: set[Fact] = field(init=False)

    def __post_init__(self) -> None:
        cut = self.cut
        self.states = {p: Knowledge(cut.known_at(p), cut.required_at(p)) for p in cut.process_ids}
        self.copies = {(m, d): Knowledge(cut.sent[m].known, cut.required_on((m, d))) for m, d in cut.in_transit}
        self.dests = {message: sent.dests for message, sent in cut.sent.items()}
        self.delivered = set(cut.delivered)
        if cut.copy is None:
            self.states[cut.at] = replace(self.states[cut.at], facts=self.facts)
        else:
            self.copies[cut.copy] = replace(self.copies[cut.copy], facts=self.facts)

    def send(self, process: int, dests: frozenset[int]) -> MessageId:
        """Send the next message of a process and return its id."""
        message = (process, 1 + sum(sender == process for sender, _ in self.dests))
        known, facts = self.states[process].known, self.states[process].facts
        # Each copy waits for the older messages to its own destination. So the other copies, and the sender, need only
        # the fact about the new message there.
        for d in dests:
            self.copies[message, d] = Knowledge(known, except_about(facts, dests - {d}))
        kept = except_about(facts, dests) | {(message, d) for d in dests}
        self.states[process] = Knowledge(known | {message}, kept)
        self.dests[message] = dests
        return message

    def is_ready(self, copy: Copy) -> bool:
        """Return whether the destination d has delivered every m for which the copy carries the fact (m, d)."""
        _, receiver = copy
        return all((m, d) in self.delivered for m, d in self.copies[copy].facts if d == receiver)

    def is_in_order(self, copy: Copy) -> bool:
        """Return whether all causal predecessors of the copy are delivered at its destination."""
        _, d = copy
        return all((m, d) in self.delivered for m in self.copies[copy].known if d in self.dests[m])

    def receive(self, copy: Copy) -> None:
        """Deliver a copy that is ready. A fact about a message that both sides know survives only if both have it."""
        message, at = copy
        carried, receiver = self.copies.pop(copy), self.states[at]
        known, about_message = carried.known | {message}, {(message, d) for d in self.dests[message]}
        incoming = except_about(carried.facts | about_message, {at})
        # A side that knows a message but lacks a fact about it has learnt that the fact is obsolete. So add facts only
        # about new messages, and then drop those that the copy has dropped.
        kept = receiver.facts | {(m, d) for m, d in incoming if m not in receiver.known}
        kept = frozenset((m, d) for m, d in kept if (m, d) in incoming or m not in known)
        self.states[at] = Knowledge(receiver.known | known, kept)
        self.delivered.add(copy)

    def violates(self, moves: Iterable[Move]) -> bool | None:
        """Execute the moves and return whether the last one violates causal order, or None if a copy is not
        ready. Raises ValueError if an earlier step violates it."""
        violated = False
        for move in moves:
            if violated:
                raise ValueError("a continuation ends with its violation")
            if move.taken is None:
                self.send(move.process, move.dests)
                continue
            copy = move.taken, move.process
            if not self.is_ready(copy):
                return None
            violated = not self.is_in_order(copy)
            self.receive(copy)
        return violated
