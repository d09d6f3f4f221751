"""Reads the transitions of TLC and of precede in one form, and describes shortest paths to given states.

If the two reach different states, the shortest path to such a state shows where they differ.

A transition is (state before, action, state after). TLC writes its transitions as a graph (`-dump dot,actionlabels`).
precede's actions are Send, SendAndDeliverOwn, Receive, ReceiveSignal, Internal and Joint, unless the model's
specification has another name for one (`StateMapping.actions`).
"""

import re
from collections import deque
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.trace.recorder import record_trace
from precede.checker.search.explicit.enumeration import iter_transitions
from precede.checker.support.errors import EnvironmentProblem
from ..common.values import TlaParseError, format_value
from .comparison import FrozenTlaState
from .mapping import get_state_mapping, map_state, read_state
from .replay import replay_prefix
from .state_mappings import TlaState

NODE = re.compile(r'^(?P<id>-?\d+) \[label="(?P<state>(?:[^"\\]|\\.)*)"')
EDGE = re.compile(r'^(?P<before>-?\d+) -> (?P<after>-?\d+) \[label="(?P<action>\w+)')
INITIAL_STYLE = re.compile(r"style ?= ?filled")
ESCAPED = re.compile(r"\\(.)")


class Transition(NamedTuple):
    """One step, by the numbers of its states."""

    before: int
    action: str
    after: int


class StateNumbering:
    """Assigns consecutive numbers to states; both relations share one numbering."""

    def __init__(self) -> None:
        self.numbers: dict[FrozenTlaState, int] = {}
        self.states: list[FrozenTlaState] = []
        self.initial: list[int] = []
        """The numbers of TLC's initial states, once its first transition is read."""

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
    edges: deque[tuple[str, str, str]] = deque()  # TLC writes an edge before the state to which it leads
    try:
        with graph.open(encoding="utf-8") as file:
            for line in file:
                if node := NODE.match(line):
                    text = ESCAPED.sub(lambda escape: "\n" if escape[1] == "n" else escape[1], node["state"])
                    nodes[node["id"]] = numbering(read_state(text))
                    if INITIAL_STYLE.search(line, node.end()):
                        numbering.initial.append(nodes[node["id"]])
                elif edge := EDGE.match(line):
                    edges.append((edge["before"], edge["action"], edge["after"]))
                while edges and edges[0][0] in nodes and edges[0][2] in nodes:
                    before, action, after = edges.popleft()
                    yield Transition(nodes[before], action, nodes[after])
        if edges:
            raise TlaParseError("a step leads to a state that is missing")
    except OSError as error:
        raise EnvironmentProblem(f"{graph} cannot be read: {error.strerror}") from None
    except (TlaParseError, UnicodeDecodeError) as error:
        raise EnvironmentProblem(f"{graph} is no graph of TLC that precede can read: {error}") from None


def describe_changes(before: TlaState, after: TlaState) -> str:
    """List the variables that a step changes, with their new values."""
    changed = [name for name in sorted(after) if after[name] != before[name]]
    return "; ".join(f"{name} becomes {format_value(after[name])}" for name in changed)


def describe_precede_path(calls: ModelCalls, bounds: Bounds, targets: frozenset[FrozenTlaState]) -> tuple[str, ...]:
    """Describe each step of the Python model to the nearest of `targets`; empty if that is the initial state."""
    numbering = StateNumbering()
    path = _find_shortest_path(iter_precede_transitions(calls, bounds, numbering), numbering, targets)
    return _describe_path(calls, bounds, path, numbering)


def describe_tlc_path(
    calls: ModelCalls, bounds: Bounds, targets: frozenset[FrozenTlaState], graph: Path
) -> tuple[str, ...]:
    """Describe each step of the specification to the nearest of `targets`, using TLC's one-worker `graph`.

    Raises EnvironmentProblem if `graph` is unreadable.
    """
    numbering = StateNumbering()
    path = _find_shortest_path(iter_tlc_transitions(graph, numbering), numbering, targets)
    return _describe_path(calls, bounds, path, numbering)


def _find_shortest_path(
    steps: Iterable[Transition], numbering: StateNumbering, targets: frozenset[FrozenTlaState]
) -> list[Transition]:
    """Return the steps from the initial state (number 0) to the nearest target. `steps` must be breadth-first."""
    first: dict[int, Transition] = {}  # the first step to each state
    for step in steps:
        if step.after == 0 or step.after in first:
            continue
        first[step.after] = step
        if numbering.states[0] in targets:
            return []
        if numbering.states[step.after] in targets:
            path = [step]
            while path[-1].before:
                path.append(first[path[-1].before])
            return path[::-1]
    return []


def _describe_path(
    calls: ModelCalls, bounds: Bounds, path: list[Transition], numbering: StateNumbering
) -> tuple[str, ...]:
    """Describe the steps, as the Python model takes them as far as it can. The last one lists the changed variables;
    `past`, the long history of all sends and deliveries, appears only if nothing else changes."""
    if not path:
        return ()
    states = [dict(numbering.states[0]), *(dict(numbering.states[step.after]) for step in path)]
    events = replay_prefix(calls, bounds, states)
    words = [step.label for step in record_trace(calls, bounds, events).steps]
    words += [f"{step.action}, which the Python model does not do" for step in path[len(words) :]]
    if len(events) < len(path) - 1:  # the model has left the path before its last step
        return tuple(words)
    before, after = states[-2:]
    changes = describe_changes(_omit_past(before), _omit_past(after)) or describe_changes(before, after)
    return (*words[:-1], f"{words[-1]}: {changes}")


def _omit_past(state: TlaState) -> TlaState:
    return {name: value for name, value in state.items() if name != "past"}
