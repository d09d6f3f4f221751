"""The violations that `--known` sets aside, and the rules for when a run shows one of them.

Each earlier trace is played again first, and only one that still fails in the same way can excuse another run. Nobody
can tell for certain that two runs show one bug, and one bug shows after many different operations. So runs are matched
by what fails: the check of a wrapper, the part of the view, or the exception.

A random search passes over a failure that looks like an earlier one, or shrinks it into that one by replacing an
operation. If the earlier one is known and so left out of the report, a new bug would go unnoticed. So `Unmasker` first
shrinks such a failure with only its own operations. Nothing here changes which runs the search draws.

A *wrong view* violates Convergence or StableReload; its *symptom* is that content is repeated, reordered or changed.
The features JUMP and VALUES mostly just prepare the data, so the rules tend to ignore them.
"""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Literal

from precede.checker.core.external import NO_FAILURE
from precede.checker.core.limits import LimitMonitor
from precede.checker.core.trace import Trace, read_trace
from precede.checker.core.trace.replica_errors import is_comparison
from precede.checker.support.errors import UsageError
from ..invariants import LOCAL_EFFECT
from ..problem import ReplicaProblem
from .confirmation import Confirmer
from .counterexamples import WRONG_VIEW, Counterexample, list_wrong_parts, name_symptom
from .plans import JUMP, REORDERING, VALUES, find_missing_operation, plan_trace
from .players import Player
from .run_monitor import Failure, classify, find_failure
from .shrinking import Shrinker, shrink_within_groups

Status = Literal["still fails", "no longer fails", "fails differently", "not checked"]
ATTEMPTS = 20
"""How often a trace is played before it counts as repaired. Some bugs depend on the order of a native hash table."""
MAX_UNMASKED = 3
"""So many violations of one kind are reported that the search would have taken for a known one."""


def read_known(paths: Iterable[str | Path]) -> dict[str, Trace]:
    """Read traces, and the files *.json of folders, by file. Raises a PrecedeError unless each is a counterexample."""
    files: list[Path] = []
    for path in map(Path, paths):
        files += sorted(path.glob("*.json")) if path.is_dir() else [path]
    known = {str(file): read_trace(file) for file in dict.fromkeys(files)}
    for file, trace in known.items():
        if not trace.is_of_replicas or trace.violation is None:
            raise UsageError(f"--known {file}: this is no counterexample of replicas")
    return known


class KnownBugs:
    """The known traces, as they behave now."""

    def __init__(self, problem: ReplicaProblem) -> None:
        self._problem = problem
        self.statuses: dict[str, Status] = {}  # by file
        self._failing: list[Counterexample] = []

    def replay(self, file: str, trace: Trace, player: Player) -> Failure | None:
        """Play a trace and note its status. Return its failure if that is not the recorded one."""
        assert trace.violation is not None
        problem, name = self._problem, trace.violation.property
        if name not in (*problem.properties, NO_FAILURE) or find_missing_operation(problem, trace):
            self.statuses[file] = "not checked"
            return None
        plan = plan_trace(problem, trace)
        attempts = (find_failure(problem, player.play(plan)) for _ in range(ATTEMPTS))
        failure = next(filter(None, attempts), None)
        if failure is None:
            self.statuses[file] = "no longer fails"
            return None
        recorded = _remove_lines(classify(name, trace.replica_error if name == NO_FAILURE else None))
        if failure.plan != plan or _remove_lines(failure.kind) != recorded:
            self.statuses[file] = "fails differently"
            return failure
        self.statuses[file] = "still fails"
        self._failing.append(Counterexample(name, trace, failure.features, failure))
        return None

    def covers(self, found: Counterexample) -> bool:
        """Return whether a shrunk violation is a known one.

        An exception tells much about its cause, so the data may differ. A wrong view that names no part tells least, so
        it must have just the features of the known one, and the same symptom.
        """
        if self._fails_known_check(found.failure) or self._has_known_parts(found):
            return True
        if self.covers_reordering(found, found.failure.features):
            return True
        alike = self._list_alike(found.failure)
        if found.failure.error is not None:
            return bool(alike)
        same = [known for known in alike if known.features - {JUMP} == found.features - {JUMP}]
        return any(found.name not in WRONG_VIEW or name_symptom(one.trace) == name_symptom(found.trace) for one in same)

    def _fails_known_check(self, failure: Failure) -> bool:
        """Return whether a wrapper's comparison fails with a known complaint, or an operation's stated effect does."""
        if failure.name == LOCAL_EFFECT and self._problem.grouped:
            operations = (known.failure.plan.steps[-1].name for known in self._list_of_kind(failure))
            return failure.plan.steps[-1].name in operations
        complaints = (_name_check(known.failure) for known in self._failing)
        return is_comparison(failure.error or "") and _name_check(failure) in complaints

    def _has_known_parts(self, found: Counterexample) -> bool:
        """Return whether a view is wrong in the same parts and the same way as a known one, after the same faults.

        Only a class with groups has so many operations that their combination says little.
        """
        if not (self._problem.grouped and found.name in WRONG_VIEW and (parts := list_wrong_parts(found.trace))):
            return False
        incidental = {*self._problem.bounds.operations, JUMP, VALUES}
        return any(
            list_wrong_parts(known.trace) == parts and known.features - incidental == found.features - incidental
            for known in self._list_of_kind(found.failure)
            if name_symptom(known.trace) == name_symptom(found.trace)
        )

    def covers_reordering(self, found: Counterexample, features: frozenset[str]) -> bool:
        """Return whether a wrong view that needs reordering and these `features` is a known one.

        It is if the known ones that need reordering have all these features among them, and one has its symptom.
        A library that mishandles an early update does so with almost any operations, so their combination says little.
        """
        known = [one for one in self._list_of_kind(found.failure) if REORDERING in one.features]
        known_features = {JUMP, VALUES}.union(*(one.features for one in known))
        is_alike = found.name in WRONG_VIEW and REORDERING in features and features <= known_features
        return is_alike and name_symptom(found.trace) in (name_symptom(one.trace) for one in known)

    def may_mask(self, failure: Failure) -> bool:
        """Return whether the search could take a failure for a known one, although it needs something else.

        That is another general feature, or for a wrong view any feature on top of those of a known one. With groups,
        it is any other set of features, since shrinking replaces operations and may so reach another part of the view.
        """
        if not self._list_of_kind(failure) or self._fails_known_check(failure):
            return False
        features = failure.features - {JUMP}
        alike = [known.features - {JUMP} for known in self._list_alike(failure)]
        differs = bool(self._problem.grouped) or any(one < features for one in alike)
        needs_more = failure.error is None and features not in alike and differs
        return needs_more or not alike

    def may_explain(self, failure: Failure) -> bool:
        """Return whether a failure has the kind of a known violation, and at least its general features.

        That must suffice for a failure that does not recur: it can neither be shrunk, nor be kept as a known trace.
        """
        features = failure.features.union(self._problem.grouped, {JUMP, VALUES})
        has_features = any(known.features <= features for known in self._list_of_kind(failure))
        return has_features or self._fails_known_check(failure)

    def _list_of_kind(self, failure: Failure) -> list[Counterexample]:
        return [known for known in self._failing if known.failure.kind == failure.kind]

    def _list_alike(self, failure: Failure) -> list[Counterexample]:
        """Return the known violations with the kind and the general features of a failure."""
        incidental = {*self._problem.grouped, JUMP, VALUES}
        cause = failure.features - incidental
        return [known for known in self._list_of_kind(failure) if known.features - incidental == cause]


def _name_check(failure: Failure) -> str:
    """Return a wrapper's complaint with its field: "a copy differs, in map" for "a copy differs, in map: ..."."""
    complaint, separator, rest = failure.kind.partition(", in ")
    return complaint + separator + rest.partition(":")[0]


def _remove_lines(kind: str) -> str:
    """Remove the numbers of source lines from a kind of error, since they change between releases."""
    return re.sub(r"\d+", "", kind)


class Unmasker:
    """Collects `found`: known runs that now fail differently, and violations that a known one would have masked."""

    def __init__(self, problem: ReplicaProblem, known: KnownBugs, player: Player, confirmer: Confirmer) -> None:
        self._problem, self._known, self._player, self._confirmer = problem, known, player, confirmer
        self.found: list[Counterexample] = []
        self._examined: set[tuple[str, frozenset[str]]] = set()  # the kind and the features of each failure so far
        self._covered: set[tuple[str, frozenset[str]]] = set()  # the same of shrunk ones that have proved to be known

    def replay(self, file: str, trace: Trace, monitor: LimitMonitor) -> None:
        """Play a known trace, and keep its failure if that is not the recorded one."""
        if failure := self._known.replay(file, trace, self._player):
            found = self._confirmer.confirm(failure, monitor)
            if isinstance(found, Counterexample):
                self.found.append(found)

    def examine(self, failure: Failure, monitor: LimitMonitor) -> None:
        """Keep a failure if it needs more than a known one of its kind, or something else."""
        may_mask, signature = self._known.may_mask, (failure.kind, failure.features)
        reported = [one.features for one in self.found if one.kind == failure.kind]
        if signature in self._examined or len(reported) >= MAX_UNMASKED or not may_mask(failure):
            return
        self._examined.add(signature)
        work = self._player.work
        shrinker = Shrinker(
            self._problem.restrict_operations(failure.features), self._player, failure,
            is_interrupted=lambda: monitor.is_interrupted() or not may_mask(shrinker.best),
        )  # fmt: skip
        small = shrinker.shrink()
        is_new = may_mask(small) and small.features not in reported
        is_new = is_new and (small.kind, small.features) not in self._covered
        self._player.work = work  # so that the search goes on as it would without known violations
        if is_new and not monitor.is_interrupted():  # a half-shrunk run always seems to need more
            found = self._confirmer.confirm(small, monitor)
            if isinstance(found, Counterexample) and self._known.covers(found):  # it must not use up MAX_UNMASKED
                self._covered.add((small.kind, small.features))
            elif isinstance(found, Counterexample) and not self.is_known_reordering(found, monitor):
                self.found.append(found)

    def is_known_reordering(self, found: Counterexample, monitor: LimitMonitor) -> bool:
        """Return whether a wrong view becomes a known one that needs reordering, if plain edits replace its operations.

        A library that mishandles an early update does so whether an edit has made that update or, say, an undo.
        """
        failure, work = found.failure, self._player.work
        if not self._problem.grouped or found.name not in WRONG_VIEW or REORDERING not in failure.features:
            return False
        plain = shrink_within_groups(self._problem, self._player, failure, monitor.is_interrupted)
        self._player.work = work
        return plain.features != failure.features and self._known.covers_reordering(found, plain.features)
