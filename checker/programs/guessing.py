"""Guesses which states of a program behave alike, so that a search need not try every order of their inputs.

A state (`Node`) is a sequence of inputs. `GuessedProgram` replaces each by the first one of its class. That is only a
hypothesis: `conformance` compares it with the program on every sequence of inputs that a process can get.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from functools import cached_property

from precede.models import Message, Packet, Step
from .model import Program
from .nodes import Input, Node
from .reply_cache import ReplyCache, node_of

GUESSES = ("state", "set", "multiset")
"""What the states of one class share, from the boldest guess on: the reported "state"; also the set of their inputs
with the replies; also how often each of those occurred."""


@dataclass(frozen=True, eq=False, kw_only=True)
class GuessedProgram(Program):
    """The `original` program with one state for each class of the `guess`."""

    original: Program
    guess: str
    _representatives: dict[Hashable, Node] = field(default_factory=dict)

    @cached_property
    def answers(self) -> ReplyCache:
        """The replies of the original program."""
        return self.original.answers

    def _take(self, state: Node, event: Input) -> tuple[Step, ...]:
        return tuple(step._replace(state=self._represent(node_of(step))) for step in super()._take(state, event))

    def _represent(self, node: Node) -> Node:
        """Return the first state of the class of `node`. It agrees in all that precede itself reads from the inputs."""
        if node in self.answers.exact or node.reply.error is not None:
            return node
        path = node.path()[1:]
        events = (each.event.message if isinstance(each.event, Packet) else each.event for each in path)
        messages = frozenset(event for event in events if isinstance(event, Message))
        delivered = frozenset((id, isinstance(each.event, Packet)) for each in path for id in each.reply.delivered)
        inputs = Counter((each.event, each.reply.packets, each.reply.delivered) for each in path)
        history = None if self.guess == "state" else frozenset(inputs if self.guess == "set" else inputs.items())
        key = node.me, node.timer, node.fired, node.multicasts, messages, delivered, node.reply.state, history
        return self._representatives.setdefault(key, node)

    def keep_exact(self, start: Node, events: Iterable[Input]) -> None:
        """Let later guesses keep apart the states on this sequence of inputs. Raises ProgramError."""
        for event in events:
            start = node_of(self.answers.step(start, event))
            self.answers.exact.add(start)
