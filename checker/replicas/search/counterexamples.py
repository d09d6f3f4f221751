"""The confirmed violations of a random search, and the guesses of which are one bug.

Violations are told apart by their *cause*: the general features that their shrunk runs need, such as undo. That alone
splits one bug that shows under two properties, and joins two bugs of one operation. So wrong views are also compared by
their symptom (`name_symptom`), and errors by their text. These are guesses, so each violation keeps its own trace.
"""

import json
import re
from collections.abc import Iterable, Set
from typing import Any, Literal, NamedTuple

from precede.checker.core.external import NO_FAILURE
from precede.checker.core.trace import Trace
from precede.checker.core.trace.replica_errors import is_comparison, is_panic
from precede.checker.support.progress import counted, join_with_and
from ..invariants import CONVERGENCE, STABLE_RELOAD
from ..problem import ReplicaProblem
from .plans import JUMP, RELOAD, VALUES
from .run_monitor import Failure, classify

DIVERGENCE, WRONG_RESULT, EXCEPTION = HARMS = "divergence", "wrong result", "exception"
"""What a violation does to the user of a library, the worst first. A crash or hang counts as an exception."""
WRONG_VIEW = {CONVERGENCE, STABLE_RELOAD}
"""The properties that expose a wrong view: by that of another replica, or by that of the same one after a reload."""


class Counterexample(NamedTuple):
    """A confirmed violation of the property `name`, with the `features` that its run uses.

    `failure` is that run, which `is_rough` as long as its shrinking has not ended. It `is_consequence` if a view was
    wrong before its last step, which may be all that makes that step fail.
    """

    name: str
    trace: Trace
    features: frozenset[str]
    failure: Failure
    is_rough: bool = False
    is_consequence: bool = False

    @property
    def kind(self) -> str:
        """The property, or for NoFailure the class of the error (`classify`)."""
        return classify(self.name, self.trace.replica_error if self.name == NO_FAILURE else None)

    @property
    def harm(self) -> str:
        """One of the `HARMS`. A wrapper raises an exception for a wrong result too."""
        error = self.failure.error
        if error is not None and (is_panic(error) or not is_comparison(error)):
            return EXCEPTION
        return DIVERGENCE if self.name == CONVERGENCE else WRONG_RESULT

    def summarize(self) -> str:
        """Say what goes wrong, and what that takes."""
        return f"{self.harm} in {counted(len(self.trace.steps), 'step')}{describe_features(self.features)}"

    def describe(self) -> str:
        """Return the summary with the explanation, in one line."""
        assert self.trace.violation is not None
        explanation = self.trace.violation.explanation
        if self.harm == WRONG_RESULT:
            explanation = re.sub(r"^replica \d+ fails: (?:\w*Error: )?", "", explanation)
        return f"{self.summarize()}: {explanation}"


class Likeness(NamedTuple):
    """What *alike* violations share. For an error the `kind` suffices."""

    kind: str
    general_features: frozenset[str] = frozenset()
    group: tuple[str, ...] | None = None  # the first that has all the other features


class Counterexamples(list[Counterexample]):
    """The counterexamples that a search keeps."""

    def __init__(self, problem: ReplicaProblem) -> None:
        self._problem = problem

    def keep(self, found: Counterexample) -> None:
        """Keep a counterexample. Of two that are alike, only the shorter stays, unless their features are unrelated."""
        for old in self.list_alike(self.identify(found)):
            if not self._problem.grouped or old.features <= found.features or found.features <= old.features:
                if len(old.trace.steps) < len(found.trace.steps):
                    return
                self.remove(old)
        self.append(found)

    def has_cause_of(self, new: Counterexample) -> bool:
        """Guess whether a counterexample shows a bug that is here already."""
        return any(self._explains(one, new) for one in self)

    def list_clusters(self, violations: Iterable[Counterexample]) -> list[list[Counterexample]]:
        """Return violations by their probable cause, each list with its simplest first, and the worst list first."""
        clusters: list[list[Counterexample]] = []
        ordered = sorted(violations, key=lambda v: (v.is_consequence, len(self._find_cause(v)), len(v.trace.steps)))
        for one in ordered:
            if one.is_consequence:  # it goes with the wrong view whose run is most like its own
                damaged = [cluster for cluster in clusters if cluster[0].name in WRONG_VIEW]
                home = max(damaged, key=lambda cluster: len(cluster[0].features & one.features), default=None)
            else:
                home = next((cluster for cluster in clusters if self._explains(cluster[0], one)), None)
            if home:
                home.append(one)
            else:
                clusters.append([one])
        return sorted(clusters, key=lambda cluster: _rank_report(cluster[0]))

    def add_variants(self, clusters: list[list[Counterexample]], violations: Iterable[Counterexample]) -> None:
        """Add each violation to a cluster that has its error, unless that error is listed with its cause already.

        A shorter run with another cause may show another bug, so `--known` does not set the longer one aside for it.
        """
        for new in (one for one in violations if one.name == NO_FAILURE):
            homes = {self._find_cause(one): cluster for cluster in clusters for one in cluster if one.kind == new.kind}
            if homes and self._find_cause(new) not in homes:
                next(iter(homes.values())).append(new)

    def _find_cause(self, counterexample: Counterexample) -> frozenset[str]:
        """Return the general features, without pauses and unusual values, which mostly just prepare the data."""
        return counterexample.features - self._problem.grouped - {JUMP, VALUES}

    def _explains(self, simple: Counterexample, other: Counterexample) -> bool:
        """Guess whether two violations are one bug. A bug in undo, say, shows with every kind of data."""
        if self.identify(simple) == self.identify(other):
            return simple.name not in WRONG_VIEW or name_symptom(simple.trace) == name_symptom(other.trace)
        if not self._problem.grouped:  # only a class with groups has enough operations to show one bug in many ways
            return False
        # One operation may check several things. If another run ends with the same complaint, that is the better match.
        complaints = (name_complaint(one) for one in self if one.features != other.features)
        is_same_check = _fail_in_same_operation(simple, other) and name_complaint(other) not in complaints
        return is_same_check or self._share_cause(simple, other)

    def _share_cause(self, simple: Counterexample, other: Counterexample) -> bool:
        """Guess whether the cause of `simple` accounts for `other` too, although the two are not alike."""
        cause, other_cause = self._find_cause(simple), self._find_cause(other)
        operations = set(self._problem.bounds.operations)
        if not cause:
            return False
        if {simple.name, other.name} <= WRONG_VIEW:
            return is_same_wrong_view(simple.trace, cause, other.trace, other_cause, operations)
        if simple.name == other.name == NO_FAILURE and simple.kind != other.kind:
            # The errors differ, so it takes more: the same general operations, and the same comparison.
            return cause == other_cause and cause <= operations and name_complaint(simple) == name_complaint(other)
        return simple.name == other.name and cause <= other_cause

    def identify(self, violation: Counterexample | Failure) -> Likeness:
        """Return what a violation shares with those that are alike."""
        if violation.name == NO_FAILURE:
            return Likeness(violation.kind)
        in_groups = violation.features & self._problem.grouped
        group = next((group for group in self._problem.interface.groups if in_groups.issubset(group)), None)
        return Likeness(violation.name, violation.features - in_groups, group)

    def list_alike(self, key: Likeness) -> list[Counterexample]:
        """Return the counterexamples with this result of `identify`."""
        return [one for one in self if self.identify(one) == key]


def _rank_report(counterexample: Counterexample) -> tuple[int, bool, int]:
    """Return a key that sorts by harm. A wrapper's failed comparisons follow wrong views: most concern one getter."""
    return HARMS.index(counterexample.harm), counterexample.name == NO_FAILURE, len(counterexample.trace.steps)


def name_complaint(counterexample: Counterexample | Failure) -> str:
    """Return the *complaint* of a wrapper's check: "a copy differs" for the error "a copy differs, in map: ..."."""
    return counterexample.kind.partition(", in ")[0]


def _fail_in_same_operation(simple: Counterexample, other: Counterexample) -> bool:
    """Return whether two runs of the same features end with a wrong result of the same operation."""
    if simple.features != other.features or not all(is_comparison(one.failure.error or "") for one in (simple, other)):
        return False
    return simple.failure.plan.steps[-1].name == other.failure.plan.steps[-1].name


def describe_features(features: frozenset[str]) -> str:
    """Return a clause such as ", with undo and a duplicate"; "" if there are no features."""
    names = sorted(features, key=lambda feature: (" " in feature, feature))  # the operations first
    return f", with {join_with_and(names)}" if names else ""


def is_same_wrong_view(
    simple: Trace, cause: Set[str], other: Trace, other_cause: Set[str], operations: Set[str]
) -> bool:
    """Guess whether two violations of `WRONG_VIEW`, with these causes, are one bug.

    `operations` has the features that are no faults.
    """
    symptom, shares_operation = name_symptom(simple), bool(cause & other_cause & operations)
    if symptom != name_symptom(other):
        return False
    # Repeated content is so rare a symptom that it does not matter what has prepared it: a reload, say, or a fork.
    if symptom == "repeated" and shares_operation:
        return True
    if bool(simple.compared) == bool(other.compared):  # the same property: only Convergence compares two replicas
        return cause <= other_cause
    # One run has its reload merely to expose the view. A common fault says too little, since many bugs need it.
    return shares_operation and cause - {RELOAD} <= other_cause


def _read_last_views(trace: Trace) -> tuple[Any, Any]:
    """Return the two views of a violation of `WRONG_VIEW`."""
    views: dict[int, list[Any]] = {}
    for exchange in trace.program.exchanges if trace.program else ():
        views.setdefault(exchange.process, []).append(json.loads(exchange.answer).get("view"))
    if trace.compared:
        one, other = (views[me][-1] for me in trace.compared)
    else:  # the views around the reload
        *_, one, other = views[trace.steps[-1].processes[0]]
    return one, other


def list_wrong_parts(trace: Trace) -> set[str]:
    """Return the keys in which the two views of a violation of `WRONG_VIEW` differ; none unless both are objects.

    An object that is the only part of both views is taken for the view.
    """
    one, other = _read_last_views(trace)
    while isinstance(one, dict) and isinstance(other, dict) and len(one | other) == 1:
        [key] = one | other
        if not (isinstance(one.get(key), dict) and isinstance(other.get(key), dict)):
            break
        one, other = one[key], other[key]
    if not (isinstance(one, dict) and isinstance(other, dict)):
        return set()
    return {key for key in one | other if one.get(key) != other.get(key)}


def name_symptom(trace: Trace) -> Literal["repeated", "reordered", "changed"]:
    """Say how the content differs between the two views of a violation of `WRONG_VIEW`."""
    one, other = _read_last_views(trace)
    if sorted(json.dumps(one)) == sorted(json.dumps(other)):
        return "reordered"
    return "repeated" if _differs_by_repetition(one, other) else "changed"


def _differs_by_repetition(one: Any, other: Any) -> bool:
    """Return whether two parts of views differ only in how often they have their items, as "ab" and "aab" do."""
    if isinstance(one, dict) and isinstance(other, dict) and one.keys() == other.keys():
        one, other = list(one.values()), [other[key] for key in one]
    if not isinstance(one, str | list) or type(one) is not type(other):
        return False
    if len(one) != len(other):
        return all(item in other for item in one) and all(item in one for item in other)
    return isinstance(one, list) and all(
        a == b or _differs_by_repetition(a, b) for a, b in zip(one, other, strict=True)
    )
