"""Checks the properties along one random run that a player has executed, and returns the first violation.

Views are compared only if their updates are causally complete. In a sync protocol the contents of packets are unknown,
so there they are compared only when nothing is in transit.
A replica's `Knowledge` has the updates that it surely `has`, as a bit mask of the labels of their operations.
"""

import re
from typing import NamedTuple

from precede.checker.core.external import NO_FAILURE, excerpt
from ..execution import insert_duplicates
from ..invariants import CONVERGENCE, LOCAL_EFFECT, STABLE_RELOAD, ReplicaStep
from ..knowledge import Content, Effect, Knowledge
from ..problem import ReplicaProblem
from .findings import Finding, Findings
from .plans import Plan, list_features
from .players import Played, Run

_IDS = r"\b(?:cid:|_root/)\S+|\b\d+@\w+|\b[0-9a-f]{16,}\b"
"""The ids of containers, operations and changes, as Loro and Automerge print them."""
_DATA = re.compile(_IDS + r"""|[{\[].*[}\]]|[{\[].*|"[^"]*"|'[^']*'|(?<![:\d])(?<!line )\d+""")
"""What varies between occurrences of one error: ids, text in brackets or quotes, and numbers other than of lines."""


def classify(name: str, error: str | None) -> str:
    """Return what two failures share if they are of the same kind: the property, or the error without its data.

    Numbers after a colon or after "line" are usually lines of the source, and stay.
    """
    return name if error is None else _DATA.sub("?", error)


class Failure(NamedTuple):
    """A run that violates the property `name` in its last step. `plan` has just the steps of that run."""

    name: str
    plan: Plan
    finding: Finding  # the run, and the replicas at which the violation shows
    error: str | None  # what the replica raised, if anything
    is_sync: bool

    @property
    def kind(self) -> str:
        """See `classify`."""
        return classify(self.name, self.error)

    @property
    def features(self) -> frozenset[str]:
        """The features that its plan uses."""
        return list_features(self.plan, self.is_sync)


class _Violation(NamedTuple):
    name: str
    replicas: tuple[int, ...]
    operations: tuple[ReplicaStep, ...] = ()


def find_failure(problem: ReplicaProblem, run: Run, counts: Findings | None = None) -> Failure | None:
    """Return the first violation in a run, and add to the `counts` of what was checked. Raises PropertyError."""
    monitor = _Monitor(problem, run, counts or Findings(()))
    for length, played in enumerate(run.steps, 1):
        if violation := monitor.observe(played):
            moves = [one.move for one in run.steps[:length]]
            moves = moves if problem.interface.sync else insert_duplicates(moves)
            plan = Plan(len(run.views), tuple(one.step for one in run.steps[:length]))
            finding = Finding(moves, violation.replicas, violation.operations)
            return Failure(violation.name, plan, finding, played.error, problem.interface.sync)
    return None


class _Monitor:
    """Follows the views of the replicas, and which updates they have."""

    def __init__(self, problem: ReplicaProblem, run: Run, counts: Findings) -> None:
        self._problem, self._counts, self._is_sync = problem, counts, problem.interface.sync
        self._views = dict(enumerate(run.views, 1))  # by replica, like `_knowledge`
        self._knowledge = dict.fromkeys(self._views, Knowledge())
        self._contents: dict[int, Content] = {}
        self._operations: dict[int, ReplicaStep] = {}
        """By the label of an operation: the updates that its packet carries, and the operation as invariants see it."""
        self._refusing: set[int] = set()  # the replicas that have refused an input
        self._has_unsent = dict.fromkeys(self._views, False)

    def observe(self, played: Played) -> _Violation | None:
        """Take the next step into account, and return what it violates."""
        me = played.step.replica
        if played.error is not None:
            return _Violation(NO_FAILURE, (me,))
        # A loss or a duplication changes no view, but a loss may leave nothing in transit.
        if played.view is None:
            return self._compare(me, played) if self._is_sync else None
        changes_view, self._views[me] = played.view != self._views[me], played.view
        if played.refused is not None:
            self._refusing.add(me)
            self._problem.replicas.refusals.add(excerpt(played.refused, 200))
        self._learn(played, changes_view)
        self._has_unsent[me] = played.has_unsent
        if self._problem.local_effect and played.step.name in self._problem.interface.local_effects:
            self._counts.effects += 1
            if played.has_wrong_effect:
                return _Violation(LOCAL_EFFECT, (me,))
        is_settled = self._knowledge[me].is_complete and me not in self._refusing
        if played.step.kind == "reload" and self._problem.checks_reloads and is_settled:
            self._counts.reloads += 1
            if changes_view:
                return _Violation(STABLE_RELOAD, (me,))
        return self._check_invariants(played) or self._compare(me, played)

    def _learn(self, played: Played, changes_view: bool) -> None:
        """Update the knowledge of the replica that has taken this step, and count what the step shows."""
        step, me = played.step, played.step.replica
        if step.kind == "operation":
            self._counts.operations.add(step.name)
            self._counts.has_changed_view |= changes_view
            self._operations[step.label] = ReplicaStep(me, step.kind, step.name, step.value, picks=played.picks)
        if self._is_sync:
            return
        if step.kind == "receive":
            self._knowledge[me] = self._knowledge[me].learn(*self._contents[step.label], bit=0)
        elif step.kind == "operation":
            effect = Effect(played.sent, changes_view, me in self._refusing, had_unsent=self._has_unsent[me])
            self._knowledge[me], self._contents[step.label] = self._knowledge[me].operate(
                self._problem.interface, step.name, 1 << step.label, effect
            )

    def _check_invariants(self, played: Played) -> _Violation | None:
        for invariant in self._problem.invariants:
            if invariant.is_global and not invariant.holds_for(tuple(map(str, self._views.values()))):
                return _Violation(invariant.name, ())
            if invariant.is_local and played.history and not invariant.holds_after(played.history):
                return _Violation(invariant.name, (played.step.replica,))
        return None

    def _is_comparable(self, me: int) -> bool:
        """Return whether the updates that a replica is known to have must decide its view."""
        known = self._knowledge[me]
        if self._has_unsent[me] and not known.follows_one_writer(self._knowledge.values()):
            return False
        return known.is_complete and me not in self._refusing

    def _compare(self, me: int, played: Played) -> _Violation | None:
        """Check the replicas that have the same causally complete set of updates as `me`."""
        known = self._knowledge[me]
        if self._is_sync:
            peers = list(self._views) if played.is_quiescent and not self._refusing else []
        elif self._is_comparable(me):
            with_same_updates = (peer for peer in self._views if self._knowledge[peer].has == known.has)
            peers = list(filter(self._is_comparable, with_same_updates))
        else:
            return None
        if self._problem.convergence and len(peers) > 1:
            if known.has or (self._is_sync and self._operations):
                self._counts.comparisons += 1
            for peer in peers:
                if self._views[peer] != self._views[me]:
                    return _Violation(CONVERGENCE, (min(me, peer), max(me, peer)))
        for invariant in self._problem.invariants:
            if invariant.sees_operations:
                operations = tuple(
                    one for label, one in self._operations.items() if self._is_sync or known.has >> label & 1
                )
                for peer in peers:
                    if not invariant.holds_with(str(self._views[peer]), operations):
                        return _Violation(invariant.name, (peer,), operations)
        return None
