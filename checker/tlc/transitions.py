"""The transitions of TLC and precede in one form: each is (the state before, what happens, the state after).

TLC writes its own as a graph (`-dump dot,actionlabels`); what happens is the name of the action. Ours are those of the
engine, by what happens: Send, SendAndDeliverOwn, Receive, ReceiveSignal, Internal, Joint, or the name that the
specification of the model has for it (`mapping.StateMapping.actions`).
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from ..bounds import Bounds
from ..calls import ModelCalls
from ..engine import iter_transitions
from ..errors import EnvironmentProblem
from .mapping import TlaState, get_state_mapping, map_state
from .values import TlaParseError, format_value, parse_state

NODE = re.compile(r'^(-?\d+) \[label="((?:[^"\\]|\\.)*)"')
EDGE = re.compile(r'^(-?\d+) -> (-?\d+) \[label="(\w+)')
ESCAPED = re.compile(r"\\(.)")

State = frozenset[tuple[str, object]]


class Transition(NamedTuple):
    """One step, by the numbers of its states."""

    before: int
    action: str
    after: int


class StateNumbering:
    """Assigns consecutive numbers to states; both relations share one numbering."""

    def __init__(self) -> None:
        self.numbers: dict[State, int] = {}
        self.states: list[State] = []

    def __call__(self, tla_state: TlaState) -> int:
        """Return the number of a state, assigning the next one if the state is new."""
        state = frozenset(tla_state.items())
        if state not in self.numbers:
            self.numbers[state] = len(self.states)
            self.states.append(state)
        return self.numbers[state]


def iter_precede_transitions(calls: ModelCalls, bounds: Bounds, numbering: StateNumbering) -> Iterator[Transition]:
    """Yield precede's transitions in breadth-first order."""
    model, actions = calls.loaded.name, get_state_mapping(calls.loaded.name).actions
    for before, action, after in iter_transitions(calls, bounds):
        first = numbering(map_state(model, before, bounds.channel))
        yield Transition(first, actions.get(action, action), numbering(map_state(model, after, bounds.channel)))


def iter_tlc_transitions(graph: Path, numbering: StateNumbering) -> Iterator[Transition]:
    """Yield the transitions in TLC's `graph` file, in order. Raises EnvironmentProblem if it is unreadable."""
    nodes: dict[str, int] = {}
    edges: list[tuple[str, str, str]] = []
    try:
        with graph.open(encoding="utf-8") as file:
            for line in file:
                if node := NODE.match(line):
                    nodes[node[1]] = numbering(parse_state(ESCAPED.sub(_unescape, node[2])))
                elif edge := EDGE.match(line):
                    edges.append((edge[1], edge[3], edge[2]))
        for before, action, after in edges:
            yield Transition(nodes[before], action, nodes[after])
    except OSError as error:
        raise EnvironmentProblem(f"{graph} cannot be read: {error.strerror}") from None
    except (TlaParseError, UnicodeDecodeError, KeyError) as error:
        raise EnvironmentProblem(f"{graph} is no graph of TLC that precede can read: {error}") from None


def _unescape(escape: re.Match[str]) -> str:
    return "\n" if escape[1] == "n" else escape[1]


def describe_changes(before: TlaState, after: TlaState) -> str:
    """List the variables that a step changes, with their new values."""
    return "; ".join(
        f"{name} becomes {format_value(after[name])}" for name in sorted(after) if after[name] != before[name]
    )
