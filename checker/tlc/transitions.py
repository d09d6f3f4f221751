"""The transitions of TLC and precede in one form: each is (the state before, what happens, the state after).

TLC writes its own as a graph (`-dump dot,actionlabels`); what happens is the name of the action. Ours are those of the
engine, by what happens: Send, SendAndDeliverOwn, Receive, ReceiveSignal, Internal, Joint, or the name that the
specification of the model has for it (`mapping.Shape.actions`).
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from ..bounds import Bounds
from ..calls import ModelCalls
from ..engine import labelled_transitions
from ..errors import EnvironmentProblem
from .mapping import Image, image_of, shape_of
from .values import NotAValue, parse_state, show

NODE = re.compile(r'^(-?\d+) \[label="((?:[^"\\]|\\.)*)"')
EDGE = re.compile(r'^(-?\d+) -> (-?\d+) \[label="(\w+)')
ESCAPED = re.compile(r"\\(.)")

State = frozenset[tuple[str, object]]


class Transition(NamedTuple):
    """One step, by the numbers of its states."""

    before: int
    action: str
    after: int


class Numbers:
    """Assigns consecutive numbers to states; both relations share one numbering."""

    def __init__(self) -> None:
        self.numbers: dict[State, int] = {}
        self.states: list[State] = []

    def __call__(self, image: Image) -> int:
        """Return the number of a state, assigning the next one if the state is new."""
        state = frozenset(image.items())
        if state not in self.numbers:
            self.numbers[state] = len(self.states)
            self.states.append(state)
        return self.numbers[state]


def steps_of_precede(calls: ModelCalls, bounds: Bounds, number: Numbers) -> Iterator[Transition]:
    """Yield precede's transitions in breadth-first order."""
    model, actions = calls.loaded.name, shape_of(calls.loaded.name).actions
    for before, happens, after in labelled_transitions(calls, bounds):
        first = number(image_of(model, before, bounds.channel))
        yield Transition(first, actions.get(happens, happens), number(image_of(model, after, bounds.channel)))


def steps_of_tlc(graph: Path, number: Numbers) -> Iterator[Transition]:
    """Yield the transitions in TLC's `graph` file, in order. Raises EnvironmentProblem if it is unreadable."""
    nodes: dict[str, int] = {}
    edges: list[tuple[str, str, str]] = []
    try:
        with graph.open(encoding="utf-8") as file:
            for line in file:
                if node := NODE.match(line):
                    nodes[node[1]] = number(parse_state(ESCAPED.sub(_unescaped, node[2])))
                elif edge := EDGE.match(line):
                    edges.append((edge[1], edge[3], edge[2]))
        for before, action, after in edges:
            yield Transition(nodes[before], action, nodes[after])
    except OSError as error:
        raise EnvironmentProblem(f"{graph} cannot be read: {error.strerror}") from None
    except (NotAValue, UnicodeDecodeError, KeyError) as error:
        raise EnvironmentProblem(f"{graph} is no graph of TLC that precede can read: {error}") from None


def _unescaped(escape: re.Match[str]) -> str:
    return "\n" if escape[1] == "n" else escape[1]


def changes(before: Image, after: Image) -> str:
    """List the variables that a step changes, with their new values."""
    return "; ".join(f"{name} becomes {show(after[name])}" for name in sorted(after) if after[name] != before[name])
