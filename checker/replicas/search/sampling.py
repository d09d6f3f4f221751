"""The random search: plays long random runs, and shrinks each failure to a confirmed counterexample.

Shrinking to the end takes far longer than finding a failure. So the *triage* first sorts out those that repeat an
earlier one. The others are shrunk *roughly*, and the rest of the shrinking waits until the search is nearly over.
*Replica work* is counted in inputs to the replicas, and "with groups" means that the class declares groups of
operations.

A library often has several bugs, and the easiest would hide the others. So the search goes on after a violation, until
nothing new has come for a while. It then prefers runs that lack one of the violation's features.

*Known* violations, those of `--known`, do not change which runs are drawn: the search avoids one once it has met it,
like any other, and leaves it out of the report. So the same seed and number of runs meet the same variants of that bug.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from math import inf
from typing import NamedTuple

from precede.checker.core.external import NO_FAILURE
from precede.checker.core.limits import LimitMonitor
from precede.checker.core.trace import Trace
from precede.checker.core.trace.replica_errors import is_comparison, is_panic
from precede.checker.programs import ProgramError
from precede.checker.support.clock import search_time
from precede.checker.support.progress import counted
from precede.checker.support.stop_reason import Stopped, StopReason, reason_of
from ..problem import ReplicaProblem
from .call_shrinking import CallShrinker, has_hidden_choices
from .confirmation import Confirmer
from .counterexamples import Counterexample, Counterexamples
from .findings import Findings
from .known import KnownBugs, Unmasker
from .plans import JUMP, VALUES
from .players import BatchPlayer, choose_player
from .run_monitor import Failure, find_failure
from .shrinking import find_earlier_damage, isolate_features, shrink_within_groups
from .swarm import Swarm

BATCH_RUNS = 32
"""How many plans a `BatchPlayer` gets at once. It does not depend on the number of workers, so neither do the runs."""
PATIENCE = 100
"""After a violation, the search ends when this many runs for each pair of operations have shown nothing new."""
MAX_COUNTEREXAMPLES = 60
MAX_ALIKE = 3
"""With groups, so many violations of one kind are kept if none has all the features of another. They may be different
bugs, since one comparison exposes many."""
SURVEY_RUNS = 256
"""With groups, so many runs come before the first shrinking. Looking at one failure takes as long as a hundred runs,
and goes faster if it is the shortest of several."""
SURVEY_SHARE = 0.15
"""Those runs get at most this share of the time limit."""
SEARCH_SHARE = 0.75
"""After this share of the time limit, the violations so far are shrunk to the end."""
ROUGH_WORK = 600
"""The inputs that the first shrinking of a failure may take. They usually remove most of the needless operations."""
CONFIRMATION_WORK = 1500
"""Starting a new process takes about as long as this many inputs."""
TRIAGE_SHARE = 0.3
"""Failures of a kind that was met before wait while the work on failures exceeds this share of all work."""
PROMPT_REPORTS, EARLY_RUNS = 3, 1024
"""After so many reports, failures of new kinds wait too: for so many runs, or a third of the time. An old release fails
in dozens of ways at once, and shrinking them all would hold up the search for worse ones."""
MAX_WAITING = 100
OVERDUE_FACTOR = 5
"""A run may hang if it takes so many times as long as any before. A replica that is merely slow stays below that."""


class _Signature(NamedTuple):
    """The `kind` of a failure, and the `features` of its run."""

    kind: str
    features: frozenset[str]

    @classmethod
    def of(cls, failure: Failure) -> _Signature:
        return cls(failure.kind, failure.features)


@dataclass(frozen=True)
class SamplingOptions:
    """`runs` limits the number of runs; None leaves that to the other limits. `log` gets a line for each violation.

    The search gives up after `seconds` if it has found nothing by then. `on_failure` gets each failing run as it was
    drawn. If `known` has earlier traces by their files, or even none, only new violations are asked for.
    """

    seed: int = 0
    runs: int | None = None
    log: Callable[[str], None] = lambda text: None
    seconds: float = inf
    on_failure: Callable[[Failure], object] = lambda failure: None
    known: Mapping[str, Trace] | None = None


class Sampler:
    """One random search. `runs` and `counts` say what it has played, without the shrinking."""

    def __init__(self, problem: ReplicaProblem, options: SamplingOptions) -> None:
        self.problem, self._options = problem, options
        self._swarm, self._player = Swarm(problem, options.seed), choose_player(problem)
        self.counts = Findings(problem.properties)
        self.runs = 0
        # The results.
        self._found = Counterexamples(problem)
        self._confirmed: list[Counterexample] = []  # as they were found, also those that a shorter one has replaced
        self._consequences: dict[str, Counterexample] = {}
        """By their kind, the failures that were put down to a view that had been wrong before."""
        self.known, self.confirmer = KnownBugs(problem), Confirmer(problem, self._found)
        self._unmasker = Unmasker(problem, self.known, self._player, self.confirmer)
        self._varying_replies: ProgramError | None = None  # the first error of a confirmation with different replies
        # The triage.
        self._first_failure: Failure | None = None
        self._waiting: dict[_Signature, Failure] = {}  # the failures that have not been looked at
        self._failing_features: dict[str, set[frozenset[str]]] = {}  # the features of the others, by kind
        self._triage_work = 0  # the inputs spent on looking at failures
        # The progress.
        self._last_news = 0  # the number of runs at the last new kind of violation
        self._run_started, self._longest_run = search_time(), 0.0  # in seconds

    @property
    def is_overdue(self) -> bool:
        """Whether the current run has taken far longer than all that have ended."""
        return search_time() - self._run_started > OVERDUE_FACTOR * self._longest_run

    @property
    def clusters(self) -> list[list[Counterexample]]:
        """The new violations by their probable cause, each list with its simplest first, and the worst cause first."""
        kinds, signatures = {one.kind for one in self._found}, {(one.kind, one.features) for one in self._found}
        found = [*self._found, *(one for kind, one in self._consequences.items() if kind not in kinds)]
        found += [one for one in self._unmasker.found if (one.kind, one.features) not in signatures]
        clusters = self._found.list_clusters(one for one in found if not self.known.covers(one))
        if self.problem.grouped and not self._options.known:  # else the unmasker looks for such variants
            self._found.add_variants(clusters, self._confirmed)
        return clusters

    @property
    def is_in_doubt(self) -> bool:
        """Whether a run has failed that could not be confirmed, and that no known violation explains."""
        failures = [*self.confirmer.unconfirmed, *self.confirmer.nondeterministic.values()]
        return not all(map(self.known.may_explain, failures))

    @property
    def counterexamples(self) -> list[Counterexample]:
        """One violation for each probable cause."""
        return [cluster[0] for cluster in self.clusters]

    def run(self, monitor: LimitMonitor) -> None:
        """Play runs until the `monitor` or the options stop the search. Raises ProgramError or PropertyError."""
        limit, seconds = self._options.runs or inf, monitor.limits.seconds or inf
        batch = BATCH_RUNS if isinstance(self._player, BatchPlayer) else 1
        try:
            ending = None
            for file, trace in (self._options.known or {}).items():
                self._unmasker.replay(file, trace, monitor)
            while not monitor.must_stop(self.counts.steps, self.counts.steps, frontier=0, depth=0):
                if ending := self._reason_to_end(monitor):
                    break
                self._play_batch(int(min(batch, limit - self.runs)))
                if not self.problem.grouped or self.runs >= SURVEY_RUNS or monitor.seconds > SURVEY_SHARE * seconds:
                    self._triage(monitor, TRIAGE_SHARE)
                if monitor.seconds > SEARCH_SHARE * seconds:
                    self._finish_shrinking(monitor)
            if reason_of(monitor.reason) is StopReason.STATE_LIMIT:  # that limit does not count the shrinking
                ending, monitor.reason = monitor.reason, None
            self._triage(monitor, share=1)
            self._finish_shrinking(monitor)
            self._drop_known_reorderings(monitor)
            monitor.reason = monitor.reason or ending
        finally:
            monitor.finished = True  # so that the time limit does not break off the closing
            self._player.close()

    def confirm_first_failure(self, monitor: LimitMonitor) -> None:
        """Keep the first failing run as it was drawn, if a limit has ended the search before it confirmed any.

        Raises ProgramError if varying replies have prevented every confirmation.
        """
        if self._first_failure and not self._found and (found := self._confirm(self._first_failure, monitor)):
            self._found.keep(found)
        if self._varying_replies and not self._found:
            raise self._varying_replies

    def _reason_to_end(self, monitor: LimitMonitor) -> Stopped | None:
        """Return why the search is over, apart from the limits of the monitor; None if it goes on."""
        limit, patience = self._options.runs, PATIENCE * len(self.problem.bounds.operations) ** 2
        if limit is not None and self.runs >= limit:
            return Stopped(f"only {describe_tried(limit)} (--walks)")
        if (self._found or self._varying_replies) and self.runs - self._last_news >= patience:
            return Stopped(f"{counted(patience, 'further run')} showed no other violation")
        if not self._found and monitor.seconds >= self._options.seconds:
            return Stopped("the time for random runs ran out")
        if len(self._found.list_clusters(self._found)) >= MAX_COUNTEREXAMPLES:
            return Stopped(f"{MAX_COUNTEREXAMPLES} different violations were found")
        return None

    def _play_batch(self, size: int) -> None:
        # Each run is checked at once: if the replica hangs in several, the time limit comes before the last.
        plans = [self._swarm.draw(self.runs + number) for number in range(size)]
        for plan, run in zip(plans, self._player.play_all(plans), strict=True):
            self.runs += 1
            started, self._run_started = self._run_started, search_time()
            self._longest_run = max(self._longest_run, self._run_started - started)
            self.counts.steps += len(run.steps)
            failure = find_failure(self.problem, run, self.counts)
            self._swarm.note(
                failure.plan if failure else plan, has_failed=bool(failure) or not run.views
            )  # none: a crash
            if failure:
                self._options.on_failure(failure)
                self._first_failure = self._first_failure or failure
                self._waiting.setdefault(_Signature.of(failure), failure)
                if self.problem.grouped and _is_crash(failure):
                    self._locate_crashes(is_wanted=False)  # see `_postpone_crash`

    def _triage(self, monitor: LimitMonitor, share: float) -> None:
        """Look at each failure of a new kind, and at as many others as this share of the work allows."""
        is_early = self.runs < EARLY_RUNS and monitor.seconds < (monitor.limits.seconds or inf) / 3
        while self._waiting and not monitor.is_interrupted():
            first, *others = sorted(self._waiting, key=self._rank)
            for signature in others[MAX_WAITING:]:
                if signature.kind in self._failing_features:
                    del self._waiting[signature]
            # A run with all the features of an earlier violation seldom shows another one.
            allowed = TRIAGE_SHARE / 3 if self._repeats_earlier(first) else share
            may_wait = first.kind in self._failing_features or (is_early and len(self._found) >= PROMPT_REPORTS)
            if may_wait and self._triage_work > allowed * (self._triage_work + self.counts.steps):
                return
            before = self._player.work
            self._investigate(self._waiting.pop(first), monitor)
            self._triage_work += self._player.work - before

    def _rank(self, signature: _Signature) -> tuple[int, ...]:
        """Return a key that sorts first the failures which most likely show a new bug, and of those the shortest."""
        failure, earlier = self._waiting[signature], self._failing_features.get(signature.kind, ())
        causes = (features - self.problem.grouped - {JUMP, VALUES} for features in earlier)
        is_similar = failure.name == NO_FAILURE or any(cause and cause <= signature.features for cause in causes)
        # Crashes and divergence matter most, and one cause often fails many comparisons of a wrapper.
        is_minor = failure.error is not None and not is_panic(failure.error)
        return bool(earlier), self._repeats_earlier(signature), is_minor, is_similar, len(failure.plan.steps)

    def _repeats_earlier(self, signature: _Signature) -> bool:
        """Return whether a run with some of these features has failed in the same way in this search."""
        return any(earlier <= signature.features for earlier in self._failing_features.get(signature.kind, ()))

    def _avoid(self, failure: Failure) -> None:
        kind, features = _Signature.of(failure)
        self._failing_features.setdefault(kind, set()).add(features)
        self._swarm.avoid(features)

    def _is_repetition(self, failure: Failure) -> bool:
        """Return whether a failure is like one that was reported. If so, later runs avoid it."""
        if self._repeats_earlier(_Signature.of(failure)):
            return True
        is_wrong_result = failure.error is None or is_comparison(failure.error)
        wanted = MAX_ALIKE if self.problem.grouped and is_wrong_result else 1
        if len(self._found.list_alike(self._found.identify(failure))) < wanted:
            return False
        self._avoid(failure)
        return True

    def _investigate(self, failure: Failure, monitor: LimitMonitor) -> None:
        """Shrink a failure roughly, and keep it if it is new and a new process repeats it."""
        if self.problem.grouped and _is_crash(failure):
            self._postpone_crash(failure, monitor)
            return
        suspects = set[str]().union(*self._failing_features.get(failure.kind, ()))
        failure = isolate_features(self.problem, self._player, failure, suspects)
        self._unmasker.examine(failure, monitor)
        if self._is_repetition(failure):
            return
        end = self._player.work + ROUGH_WORK
        failure = shrink_within_groups(
            self.problem, self._player, failure, lambda: self._player.work > end or monitor.is_interrupted()
        )
        is_rough = self._player.work > end
        failure = isolate_features(self.problem, self._player, failure, suspects)
        if self._is_repetition(failure):
            return
        # Only a class with groups has enough operations to show one bug in many ways.
        may_be_consequence = self.problem.grouped and not is_panic(failure.error or "")
        if may_be_consequence and (damage := find_earlier_damage(self.problem, self._player, failure)):
            self._avoid(failure)
            if failure.kind not in self._consequences and (found := self._confirm(failure, monitor)):
                self._consequences[failure.kind] = found._replace(is_consequence=True)
            self._investigate(damage, monitor)
        elif found := self._confirm(failure, monitor):
            if suspects and monitor.is_interrupted():
                return  # half shrunk, it may look like another bug
            self._last_news = self.runs
            if not self._found.has_cause_of(found):
                self._announce(found)
            self._confirmed.append(found)
            self._found.keep(found._replace(is_rough=is_rough or has_hidden_choices(found.trace)))

    def _announce(self, found: Counterexample) -> None:
        if not (self.known.may_explain(found.failure) or self.known.covers(found)):
            self._options.log(f"found: {found.describe()}")

    def _drop_known_reorderings(self, monitor: LimitMonitor) -> None:
        """Forget the violations that only seem new, since their shrinking has not come to its end."""
        for found in [one for one in self._found if self.known.may_mask(one.failure)]:
            if self._unmasker.is_known_reordering(found, monitor):
                self._found.remove(found)

    def _postpone_crash(self, failure: Failure, monitor: LimitMonitor) -> None:
        """Keep the first crash as it was drawn, and pass over later ones.

        Each attempt to shrink it starts several processes. With many operations, that would leave no time to search.
        """
        if any(_is_crash(one.failure) for one in self._found):
            return
        if found := self._confirm(failure, monitor):
            self._last_news = self.runs
            self._announce(found)
            self._found.keep(found._replace(is_rough=True))

    def _locate_crashes(self, is_wanted: bool) -> None:
        if isinstance(self._player, BatchPlayer):
            self._player.locates_crashes = is_wanted

    def _finish_shrinking(self, monitor: LimitMonitor) -> None:
        """Shrink the violations that will be reported. Each gets an equal part of the time that is left."""
        while not monitor.is_interrupted():
            rough = [first for first, *_ in self._found.list_clusters(self._found) if first.is_rough]
            if not rough:
                return
            end = monitor.seconds + ((monitor.limits.seconds or inf) - monitor.seconds) / len(rough)
            first = min(rough, key=lambda one: _is_crash(one.failure))  # a crash gets the time that the others leave
            if _is_crash(first.failure):
                self._locate_crashes(is_wanted=True)
            self._replace_rough(first, end, monitor)

    def _replace_rough(self, old: Counterexample, end: float, monitor: LimitMonitor) -> None:
        def is_over() -> bool:
            return monitor.seconds > end or monitor.is_interrupted()

        failure = shrink_within_groups(self.problem, self._player, old.failure, is_over)
        if has_hidden_choices(old.trace):  # an operation has made more picks than the plan has choices for
            failure = CallShrinker(self.problem, failure, is_over).shrink()
        new = self._confirm(failure, monitor) if failure is not old.failure else None
        self._found.remove(old)
        self._found.keep(new or old._replace(is_rough=False))

    def _confirm(self, failure: Failure, monitor: LimitMonitor) -> Counterexample | None:
        """Repeat a failure in a new process; return None if it does not recur, or if the replies vary."""
        self._triage_work += CONFIRMATION_WORK
        outcome = self.confirmer.confirm(failure, monitor)
        if outcome is None:  # the process is damaged, so its other failures mean nothing either
            self._player.close()
            self._waiting.clear()
            self._first_failure = None
            self._locate_crashes(is_wanted=True)
            return None
        self._avoid(failure)
        if isinstance(outcome, ProgramError):
            self._varying_replies = self._varying_replies or outcome
            return None
        return outcome


def describe_tried(runs: int) -> str:
    """Return a clause such as "2 random runs were tried"."""
    return f"{counted(runs, 'random run')} {'was' if runs == 1 else 'were'} tried"


def _is_crash(failure: Failure) -> bool:
    """Return whether the replica's process has ended or hung, as opposed to raising an exception."""
    return (failure.error or "").startswith(("the program ended", "the program gave no answer"))
