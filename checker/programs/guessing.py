"""Guesses which states of a program behave alike, so that a search need not try every order of their inputs.

Receiving a and then b is another state than b and then a, although most programs do not care. A guess sorts the states
into *classes*, for example by the set of their inputs, and `GuessedProgram` replaces each state by the first one of its
class. That is only a hypothesis, which `conformance` then tests.
"""

from collections import Counter
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from functools import cached_property
from itertools import islice
from typing import Any

from precede.checker.core.causal_past import MessageId, id_of
from precede.checker.core.external import Body
from precede.checker.support.errors import ModelError
from precede.models import Message, Packet, Signal, Step
from .model import Program
from .nodes import Input, Node
from .reply_cache import ReplyCache, node_of

GUESSES = ("state", "set", "multiset")
"""What the states of one class must share, the coarsest guess first. (`ForgetfulProgram` is coarser still.)

- "state": the state that the program reports.
- "set": also the set of their inputs, each with its reply.
- "multiset": also how often each of those occurred.
"""
FORGETFUL_GUESSES = ("senders", "inputs")
"""What a `ForgetfulProgram` remembers of an undelivered message.

- "senders": which other processes have sent it anything about that message.
- "inputs": all its inputs about that message, with the replies.
"""
MAX_KNOWN_STEPS = 20_000
"""A `ForgetfulProgram` is first compared with this many cached replies. A wrong one mostly fails early."""


@dataclass(frozen=True, eq=False, kw_only=True)
class GuessedProgram(Program):
    """The `original` program with one state for each class of the `guess`."""

    original: Program
    guess: str
    _representatives: dict[Hashable, Node] = field(default_factory=dict)
    """The first state of each class."""

    @cached_property
    def answers(self) -> ReplyCache:
        """The replies of the original program."""
        return self.original.answers

    def _take(self, state: Node, event: Input) -> tuple[Step, ...]:
        return tuple(step._replace(state=self._represent(node_of(step))) for step in super()._take(state, event))

    def _represent(self, node: Node) -> Node:
        """Return the first state of the class of `node`. A state stays itself if the program has failed in it, or an
        earlier guess was wrong about it (`answers.exact`)."""
        if node in self.answers.exact or node.reply.error is not None:
            return node
        return self._representatives.setdefault(self._classify(node), node)

    def _classify(self, node: Node) -> Hashable:
        """Return the class of a state. Beyond the guess, it has what precede needs to interpret later replies."""
        _, *path = node.path()
        # Each delivered message, with whether a packet was the input that delivered it.
        delivered = frozenset((id, isinstance(each.event, Packet)) for each in path for id in each.reply.delivered)
        inputs = Counter((each.event, each.reply.packets, each.reply.delivered) for each in path)
        history = {"state": (), "set": inputs.keys(), "multiset": inputs.items()}[self.guess]
        bookkeeping = node.me, node.timer, node.fired, node.multicasts, _collect_messages(path), delivered
        return bookkeeping, node.reply.state, frozenset(history)

    def keep_exact(self, start: Node, events: Iterable[Input]) -> None:
        """Let later guesses keep apart the states on this sequence of inputs. Raises ProgramError."""
        for event in events:
            start = node_of(self.answers.step(start, event))
            self.answers.exact.add(start)


@dataclass(frozen=True, eq=False, kw_only=True)
class ForgetfulProgram(GuessedProgram):
    """The guess that a process forgets the inputs about a message once it has delivered that message.

    That is true of most algorithms that relay messages or count echoes. A late echo or acknowledgement then leads back
    to the same class, and adds no state to the search.

    The guess applies only to a program that piggybacks no messages. So its packets need not carry `Body.multicasts`,
    the list by which precede recognises piggybacked messages, which would tell equal packets apart.
    """

    _subjects: dict[Signal, MessageId | None] = field(default_factory=dict)
    """For each signal, the message that the input which first caused it was about. An entry never changes."""
    _first_nodes: dict[Node, Node] = field(default_factory=dict)
    """With --merge-states, different nodes are equal. Only the first is used, so all searches see the same guess."""

    def fits_known_replies(self) -> bool:
        """Return whether the guess applies, and the states of a class have so far answered each input alike."""
        # A program with a timer probably retransmits, and then needs the acknowledgements of delivered messages.
        if self.answers.batches != "none" or self.answers.sets_timers:
            return False
        # The effect of each (class, input) so far, and the class of each node by its `id`.
        effects: dict[Hashable, Hashable] = {}
        classes: dict[int, Hashable] = {}
        for step in islice(self.answers.steps.values(), MAX_KNOWN_STEPS):
            self._note_subjects(step)
            node = node_of(step)
            assert node.parent is not None
            if id(node.parent) not in classes:
                classes[id(node.parent)] = self._classify(node.parent)
            effect = node.reply.packets, node.reply.delivered, node.timer
            situation = classes[id(node.parent)], _without_multicasts(node.event)
            if _uses_piggybacked(node) or effects.setdefault(situation, effect) != effect:
                return False
        return True

    def _take(self, state: Node, event: Input) -> tuple[Step, ...]:
        """Return the steps of the guess. Raises ModelError if it turns out not to apply."""
        steps = []
        self._first_nodes.setdefault(state, state)
        for step in Program._take(self, state, event):  # the steps of the program itself
            if _uses_piggybacked(node_of(step)):
                raise ModelError("the program uses a message that none of its inputs names")
            self._note_subjects(step)
            after = self._represent(node_of(step))
            packets: tuple[Any, ...] = tuple(map(_without_multicasts, step.packets))
            steps.append(step._replace(state=self._first_nodes.setdefault(after, after), packets=packets))
        return tuple(steps)

    def _note_subjects(self, step: Step) -> None:
        """Record that the new signals of a step are about the same message as its input."""
        for packet in step.packets:
            if isinstance(packet, Signal):
                self._subjects.setdefault(packet, self._find_subject(node_of(step).event))

    def _find_subject(self, event: Input) -> MessageId | None:
        """Return the message that an input is about. An acknowledgement is about the message that it answers."""
        if isinstance(event, Signal):
            return self._subjects.setdefault(event, None)
        return None if event is None else id_of(event.message if isinstance(event, Packet) else event)

    def _classify(self, node: Node) -> Hashable:
        """Return the class of a state: its messages, its deliveries, and its inputs about undelivered messages."""
        _, *path = node.path()
        delivered = frozenset(id for each in path for id in each.reply.delivered)
        remembered: set[Hashable] = set()
        for each in path:
            event, subject = each.event, self._find_subject(each.event)
            if subject in delivered:
                continue
            if self.guess == "inputs" or subject is None or not isinstance(event, Packet | Signal):
                remembered.add((_without_multicasts(event), each.reply.packets, each.reply.delivered))
            elif event.sender != node.me:  # the guess "senders"
                remembered.add((subject, event.sender))
                if isinstance(event, Packet) and event.message.sender != node.me:
                    remembered.add(event.control.text)  # it says what the message waits for
        return node.me, node.timer, node.fired, _collect_messages(path), delivered, frozenset(remembered)


def _collect_messages(path: Iterable[Node]) -> frozenset[Message]:
    """Return the messages that a process has sent or received on a path."""
    events = (each.event.message if isinstance(each.event, Packet) else each.event for each in path)
    return frozenset(event for event in events if isinstance(event, Message))


def _uses_piggybacked(node: Node) -> bool:
    """Return whether the last reply delivers or passes on a message that the process has neither sent nor received."""
    used = {*node.reply.delivered, *(packet.message for packet in node.reply.packets if packet.message is not None)}
    return bool(used) and not used <= set(map(id_of, _collect_messages(node.ancestors())))


def _without_multicasts(event: Input) -> Input:
    """Return an input without precede's own note of which other messages its sender knew."""
    return event._replace(control=Body(event.control.text)) if isinstance(event, Packet) else event
