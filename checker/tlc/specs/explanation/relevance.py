"""Guesses which actions and false guards matter for the *liveness goal*: the formula for which a property waits.

The guesses only order the lines of an explanation, and choose among them. They follow the goal to the assignments to
its variables, those to the false guards that block them, those to the assignments to their variables, and so on.
"""

import math
import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence

from ..syntax_tree import Node
from .actions import UNKNOWN_VARIABLE, Action, Assignment, Failure, Guard, list_assignments
from .guards import is_label_test
from .marks import Marks

MAX_TRAIL = 3
NEAR, FAR = 1, 3
"""The distance from a formula to an assignment that has one of its strings, as in `pc' = "done"`, and to any other."""
FAULT = re.compile(r"(?:crash|fail|die|lose|loss|drop|duplicate|corrupt)", re.IGNORECASE)
WORD = re.compile(r"[A-Z]?[a-z]+|[A-Z]+")


class Relevance:
    """Ranks for a `goal`, given the `failures` on the loop. `witness` has the values for which the property fails."""

    def __init__(self, marks: Marks, goal: Node | None, witness: Collection[str], failures: Iterable[Failure]) -> None:
        self._marks, self._goal, self._witness = marks, goal, witness
        self._assignments = {one: self._collect_strings([one.conjunct.node]) for one in list_assignments(marks)}
        self._distances = self._measure_distances({failure.guard for failure in failures})

    def distance(self, action: Action) -> float:
        """Return how far an action is from changing the goal; infinite if it cannot influence it."""
        return self._distances.get(action.definition, math.inf) if self._distances else 0

    def ignores_witness(self, action: Action) -> bool:
        """Return whether the property fails for certain values, none of which is an argument of the action."""
        text = f"{action.text} {action.bindings}"
        patterns = [rf"(?<![\w-]){re.escape(value)}(?!\w)" for value in self._witness]
        return bool(patterns) and not any(re.search(pattern, text) for pattern in patterns)

    def sort_failures(self, failures: Sequence[Failure]) -> list[Failure]:
        """Return the guards of the trail, and then the nearest to the goal; among equals, the one that got furthest."""
        trail = self._follow_trail(failures)

        def rank(failure: Failure) -> tuple[float, ...]:
            position = trail.index(failure.guard) if failure.guard in trail else len(trail)
            return position, self.distance(failure.action), self.ignores_witness(failure.action), -failure.guard.rank

        return sorted(failures, key=rank)

    def _follow_trail(self, failures: Sequence[Failure]) -> list[Guard]:
        """Return the *trail*: the false guard likeliest to block the goal, the one likeliest to block that, etc."""
        candidates = [one for one in failures if not is_fault(one.action) and not is_label_test(self._marks, one.guard)]
        trail: list[Guard] = []
        formulas = [] if self._goal is None else [self._goal]
        while len(trail) < MAX_TRAIL:
            ranks = {
                (-shared_strings, self.ignores_witness(failure.action), -failure.guard.rank): failure.guard
                for assignment, shared_strings in self._find_assignments(formulas).items()
                for failure in reversed(candidates)
                if failure.guard not in trail and failure.guard.shares_branch(assignment.conjunct)
            }
            if not ranks:
                break
            trail.append(ranks[min(ranks)])
            formulas = trail[-1].list_inputs()
        return trail

    def _measure_distances(self, false_guards: Iterable[Guard]) -> dict[Node, int]:
        """Return the distance from the goal to the definition of each action, by Dijkstra's algorithm."""
        awaited: dict[Node, set[Node]] = defaultdict(set)
        for guard in false_guards:
            awaited[guard.label.definition].update(guard.list_inputs())
        distances: dict[Node, int] = {}
        reached, pending = set[Node](), {} if self._goal is None else {self._goal: 0}
        while pending:
            reached.add(formula := min(pending, key=pending.__getitem__))
            so_far = pending.pop(formula)
            for assignment, shared_strings in self._find_assignments([formula]).items():
                definition, distance = assignment.conjunct.label.definition, so_far + (NEAR if shared_strings else FAR)
                distances[definition] = min(distance, distances.get(definition, distance))
                for node in {*awaited[definition], *assignment.conjunct.list_inputs()} - reached:
                    pending[node] = min(distance, pending.get(node, distance))
        return distances

    def _find_assignments(self, formulas: Sequence[Node]) -> dict[Assignment, int]:
        """Return the assignments that may change some formulas, each with the number of strings that it shares."""
        variables = {*self._marks.formulas.list_variables(*formulas), UNKNOWN_VARIABLE} if formulas else set()
        wanted = self._collect_strings(formulas)
        return {one: len(wanted & own) for one, own in self._assignments.items() if variables & set(one.variables)}

    def _collect_strings(self, formulas: Sequence[Node]) -> set[str | None]:
        return {part.findtext("StringValue") for part in self._marks.formulas.walk(formulas)} - {None}


def is_fault(action: Action) -> bool:
    """Return whether an action is named like a failure, which nobody wants to force. Nothing else tells it apart."""
    return any(map(FAULT.fullmatch, WORD.findall(action.definition.name)))
