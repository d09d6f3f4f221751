"""The oracle for verdicts: evaluates the built-in properties, including liveness, on a reference explorer's graph.

Progress steps are those to which weak fairness applies: receipts, internal and joint steps, and a scenario's sends. A
liveness property fails if something stays pending in a state without progress steps, or throughout a fair cycle.
"""

from collections.abc import Callable, Iterator
from itertools import combinations
from typing import Any, NamedTuple

import networkx as nx

from tests.common.oracles.reference_explorer import ReferenceExplorer, ReferenceState, StateGraph, all_sent


class Expected(NamedTuple):
    """A verdict, the steps of a shortest finite counterexample, and those of a shortest run to a violating cycle."""

    verdict: str
    length: int | None
    stem: int | None


class Cycle(NamedTuple):
    """A strongly connected component of progress steps. `is_closed` says that no enabled progress step leaves it."""

    states: set[ReferenceState]
    is_fair: bool
    is_closed: bool


class Verdicts:
    """Evaluates properties on a complete exploration."""

    def __init__(self, explorer: ReferenceExplorer, found: StateGraph) -> None:
        self.explorer, self.found = explorer, found
        self.enabled = {state: explorer.moves(state) for state in found.states}
        self.cycles = list(self.find_cycles(with_optional=True))
        self.closed_cycles = [cycle for cycle in self.find_cycles(with_optional=False) if cycle.is_closed]

    def expect(self, name: str) -> Expected:
        """Return the correct result for a built-in property. It is "incomplete" if no run exercises the property."""
        length, violating_cycle_states = self.found.violated.get(name), set()
        pending = {
            "Delivery": self.explorer.undelivered,
            "Agreement": self.partly_delivered,
            "SendProgress": self.refused,
        }
        if name in pending:
            length = self.distance(lambda state: not self.enabled[state] and pending[name](state))
            for cycle in self.closed_cycles if name == "SendProgress" else (c for c in self.cycles if c.is_fair):
                if set.intersection(*map(pending[name], cycle.states)):
                    violating_cycle_states |= cycle.states
        elif name == "TotalOrder":
            length = self.distance(orders_conflict)
        if length is not None or violating_cycle_states:
            return Expected("violated", length, self.distance(violating_cycle_states.__contains__))
        exercise_tests = dict.fromkeys(("CausalOrder", "FifoOrder", "Integrity", "Agreement"), all_delivered) | {
            "TotalOrder": shares_two
        }
        is_exercised = any(map(exercise_tests.get(name, all_sent), self.found.states))
        return Expected("holds" if is_exercised and self.can_finish() else "incomplete", None, None)

    def distance(self, test: Callable[[ReferenceState], Any]) -> int | None:
        """Return the steps of a shortest run to a state that passes the test."""
        return next((depth for depth, level in enumerate(self.found.levels) if any(map(test, level))), None)

    def can_finish(self) -> bool:
        """Return whether some run delivers all messages of the scenario; True without a scenario."""
        script = self.explorer.script
        copies = {(message[:2], p) for message in script.messages for p in message.dests} if script else set()
        return any(copies <= all_delivered(state) for state in self.found.states)

    def partly_delivered(self, state: ReferenceState) -> set[Any]:
        """Return the messages that are delivered at some of their destinations but not at all live ones."""
        return self.explorer.lacking(state) & {message for message, _ in all_delivered(state)}

    def refused(self, state: ReferenceState) -> set[Any]:
        """Return the sends that the bounds allow but the model does not take."""
        taken = {action[1:3] for action, _ in self.found.edges[state] if action[0] == "send"}
        return set(self.explorer.allowed_sends(state)) - taken

    def progress(self, state: ReferenceState, with_optional: bool) -> list[tuple[Any, ReferenceState]]:
        """Return the progress steps of a state, labelled as in `enabled`, and perhaps its optional steps."""
        labelled = ((action[: 1 if action[0] == "joint" else 2], after) for action, after in self.found.edges[state])
        return [
            (a, after) for a, after in labelled if a in self.enabled[state] or (with_optional and a[0] == "optional")
        ]

    def find_cycles(self, with_optional: bool) -> Iterator[Cycle]:
        """Yield the strongly connected components. One has a weakly fair run if a tour of all its steps is fair."""
        steps = {state: self.progress(state, with_optional) for state in self.found.states}
        graph = nx.DiGraph()
        graph.add_edges_from((state, after) for state in steps for _, after in steps[state])
        for states in nx.strongly_connected_components(graph):
            if taken_labels := {label for state in states for label, after in steps[state] if after in states}:
                always_enabled = set.intersection(*(self.enabled[state] for state in states))
                stays = all(after in states for state in states for _, after in steps[state])
                held_back = any(self.enabled[state] - {label for label, _ in steps[state]} for state in states)
                yield Cycle(states, always_enabled <= taken_labels, stays and not held_back)


def all_delivered(state: ReferenceState) -> frozenset[Any]:
    """Return the pairs (message, process) of all deliveries so far."""
    return frozenset().union(*(local.past.delivered for local in state.locals))


def shares_two(state: ReferenceState) -> bool:
    """Return whether two processes have delivered two messages in common."""
    return any(len(set().union(*a) & set().union(*b)) > 1 for a, b in combinations(state.orders, 2))


def orders_conflict(state: ReferenceState) -> bool:
    """Return whether two processes made their first deliveries of two messages in opposite orders."""
    times = [{m: time for time, group in reversed(list(enumerate(order))) for m in group} for order in state.orders]
    pairs = {(a, b) for time in times for a in time for b in time if time[a] < time[b]}
    return any((b, a) in pairs for a, b in pairs)
