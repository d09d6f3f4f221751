"""Runs `precede minimal`: checks that a model stores and sends no more and no less than causal order needs.

Kshemkalyani and Singhal give a rule for which metadata a process must keep. Their Theorem 2 (claim KS-33) says that
this is necessary and sufficient. `check_minimality` tests that, and the model, within a bound. It has three stages:

1. The model checker explores all runs, and a `Recorder` collects each holder with its facts and its causal past.
2. Holders whose pasts differ only in the numbers of the processes are grouped, so that Z3 is asked once for them all.
3. For each past, Z3 finds the smallest sufficient set of facts (`precede.proofs.minimality.minimal_facts`), without
   knowing the model or the paper's rule. That set is compared with the model's facts, and with the required ones.

A *fact* says that a certain message must still reach a certain destination. A holder of facts is the state of a
process, or a copy, and its `Cut` is its causal past as a run of its own. A set of facts is sufficient if no
continuation of that run, by further sends and deliveries, can violate causal order when the holder has only these.
"""

import random
import time
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import Past
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.properties import UserProperty
from precede.checker.search.dispatch import model_check
from precede.checker.support.errors import UsageError
from precede.checker.support.process_pool import run_jobs
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import Stopped, StopReason, is_interrupt
from precede.models import Fact, Packet, State
from precede.proofs.framework.solver import DeadlineExceeded, Undecided, defer_signals
from precede.proofs.minimality.minimal_cut import Cut
from precede.proofs.minimality.minimal_facts import FactMinimiser, Optimum
from .minimality_result import (
    INTERRUPT,
    MISSING,
    REDUNDANT,
    Facts,
    Group,
    HolderFacts,
    MinimalityResult,
    WrongFact,
)
from .past_cuts import PastKey, canonicalise, cut_of_copy, cut_of_state, is_causally_ordered, permute_fact


class Recorder:
    """Collects every state and copy with its past. The model checker calls it as two properties that always hold."""

    def __init__(self, calls: ModelCalls) -> None:
        self.calls = calls
        self.found: dict[HolderFacts, None] = {}
        """The recorded states and copies, in the order in which they are reached."""
        self.disordered = 0
        """How many holders were skipped because their past already violates causal order."""
        # A property has a name, what it is called for, the names of the arguments that it wants, and its function.
        state = frozenset({"process", "state", "past"})
        packet = frozenset({"packet", "past"})
        self.properties = (
            UserProperty("every state", "state", state, self._record_state),
            UserProperty("every copy", "packet", packet, self._record_copy),
        )

    def _record_state(self, process: int, state: State, past: Past) -> bool:
        return self._record(cut_of_state(self.calls.bounds.processes, process, past), self.calls.facts_of_state(state))

    def _record_copy(self, packet: Packet, past: Past) -> bool:
        cut = cut_of_copy(self.calls.bounds.processes, packet, past)
        return self._record(cut, self.calls.facts_of_packet(packet))

    def _record(self, cut: Cut, facts: Facts | None) -> bool:
        if not is_causally_ordered(cut):
            self.disordered += 1
        else:
            self.found[HolderFacts(cut, facts or frozenset())] = None
        return True


def check_minimality(
    calls: ModelCalls,
    bounds: Bounds,
    *,
    more: int = 1,
    sample: int | None = None,
    seed: int = 0,
    time_limit: float | None = None,
    on_progress: Callable[[Progress], None] = lambda progress: None,
    on_text: Callable[[str], None] = lambda text: None,
) -> MinimalityResult:
    """Check every state and copy of all runs within the bounds, or those of `sample` pasts selected by `seed`.

    `calls` is the loaded model, and `more` the most sends in a continuation.
    Raises UsageError if the model does not declare its facts, is not direct, or has a semantic order.
    """
    require_facts(calls)
    started = time.monotonic()
    deadline = None if time_limit is None else started + time_limit
    recorder = Recorder(calls)
    problem = Problem(calls, bounds, recorder.properties, search=STATE_SEARCH, limits=Limits(seconds=time_limit))
    explored = model_check(problem, on_progress)
    result = MinimalityResult(calls, bounds, more, disordered=recorder.disordered)
    # If the search has met no state or no copy at all, a note says so, and the result is incomplete.
    vacuous = next((p.note for p in explored.properties if p.empty), None)
    result.stopped = vacuous if explored.complete else explored.stopped
    result.held = Counter(held.kind for held in recorder.found)
    groups = group_by_past(recorder.found)
    result.pasts = len(groups)
    if is_interrupt(result.stopped):
        result.stopped = INTERRUPT
        result.seconds = time.monotonic() - started
        return result
    chosen = list(groups)
    if sample is not None and sample < len(groups):
        indexes = random.Random(seed).sample(range(len(groups)), sample)
        chosen = [chosen[index] for index in sorted(indexes)]
        result.stopped = result.stopped or f"only {sample:,} of {len(groups):,} pasts were looked at"
    _check_pasts(result, [groups[past] for past in chosen], deadline, on_text)
    result.seconds = time.monotonic() - started
    return result


def require_facts(calls: ModelCalls) -> None:
    """Raise UsageError unless the model declares its facts, is direct, and uses causal order."""
    loaded = calls.loaded
    if not calls.has_facts():
        raise UsageError(f"{loaded.name} does not say what its control information asserts (state_facts, packet_facts)")
    if not loaded.model.direct or loaded.model.semantic:
        raise UsageError(f"{loaded.name}: only algorithms that carry each message straight to its destinations, in "
                         "causal order, are looked at")  # fmt: skip


def group_by_past(found: Iterable[HolderFacts]) -> dict[PastKey, Group]:
    """Group the holders by their canonical pasts, smallest past first."""
    groups: dict[PastKey, Group] = {}
    for holder in found:
        past, permutation = canonicalise(holder.cut)
        groups.setdefault(past, []).append((holder, permutation))
    smallest_first = sorted(groups, key=lambda past: (len(past.sent), len(past.delivered), past))
    return {past: groups[past] for past in smallest_first}


def _check_pasts(
    result: MinimalityResult, groups: Sequence[Group], deadline: float | None, on_text: Callable[[str], None]
) -> None:
    """Check the pasts, on all processors, and record in the result why any stayed undecided."""
    undecided: list[str] = []
    jobs = [partial(_find_optimum, group[0][0].cut, result.more, deadline) for group in groups]
    try:
        with run_jobs(jobs) as optima:
            for group, optimum in zip(groups, optima, strict=True):
                if isinstance(optimum, DeadlineExceeded):
                    raise optimum
                if isinstance(optimum, Undecided):
                    undecided.append(str(optimum))
                else:
                    with defer_signals():
                        _check_past(result, group, optimum, deadline)
                on_text(f"{result.pasts_decided:,} of {len(groups):,} pasts, {result.questions:,} queries")
    except DeadlineExceeded:
        result.stopped = Stopped("the time limit", StopReason.TIME_LIMIT)
    except KeyboardInterrupt:
        result.stopped = INTERRUPT
    if undecided and result.stopped is None:
        result.stopped = f"Z3 gave no answer for {len(undecided):,} of {len(groups):,} pasts: {undecided[0]}"


def _find_optimum(cut: Cut, more: int, deadline: float | None) -> Optimum | Undecided:
    """Return the smallest set of facts for a past, or else Z3's reason, which a worker can only return."""
    try:
        with defer_signals():
            return FactMinimiser(cut, more, deadline).find_optimum()
    except Undecided as reason:
        return reason


def _check_past(result: MinimalityResult, group: Group, optimum: Optimum, deadline: float | None) -> None:
    """Compare the model's sets of facts for one past with the smallest set."""
    first, permutation = group[0]  # each holder comes with the permutation that gives its past the canonical numbering
    _add_statistics(result, first, len(group), optimum)
    # The set was found for the first holder. The canonical numbering of the processes carries it to the others.
    smallest = {permute_fact(fact, permutation) for fact in optimum.facts}
    for holder, permutation in group:
        # `candidate_facts` are all facts about the messages in the past; `required` those that the paper's rule keeps.
        expected = frozenset(fact for fact in holder.cut.candidate_facts if permute_fact(fact, permutation) in smallest)
        if expected != holder.cut.required:
            result.not_required += 1
        for what, facts in ((MISSING, expected - holder.facts), (REDUNDANT, holder.facts - expected)):
            result.wrong_holders[what] += 1 if facts else 0
            if facts and what not in result.wrong:
                with suppress(Undecided):  # still counted; another example may be shown
                    result.wrong[what] = _confirm_wrong_fact(result, holder, what, min(facts), deadline)


def _add_statistics(result: MinimalityResult, first: HolderFacts, holders: int, optimum: Optimum) -> None:
    """Count a decided past for the report. What is true of its `first` holder is true of all its `holders`."""
    result.questions += optimum.questions
    result.pasts_decided += 1
    result.decided[first.kind] += holders
    result.sizes[len(optimum.facts)] += holders
    result.needed[first.kind] += holders * len(optimum.facts)
    if first.cut.sends:  # a holder with an empty past can lack no fact, and so is no evidence
        result.evaluated += holders
    if not optimum.is_unique:
        result.not_unique += holders
    for dropped in optimum.dropped:  # one for each needed fact: what goes wrong if it is dropped
        result.lengths[len(dropped.continuation)] += holders
        if dropped.indistinguishable:  # without this fact no algorithm at all could be correct
            result.indistinguishable[first.kind] += holders


def _confirm_wrong_fact(
    result: MinimalityResult, holder: HolderFacts, what: str, fact: Fact, deadline: float | None
) -> WrongFact:
    """Confirm with Z3, on the model's own facts, that causal order fails without the missing fact, or still holds
    without the redundant one."""
    minimiser = FactMinimiser(holder.cut, result.more, deadline)
    stored = holder.facts & frozenset(holder.cut.candidate_facts)
    if what == REDUNDANT:
        if minimiser.find_violation((stored | holder.cut.required) - {fact}) is not None:
            raise AssertionError(f"{fact} is not redundant in {holder}")
        return WrongFact(holder, what, fact)
    continuation = minimiser.find_violation((stored | holder.cut.required) - {fact}, shortest=True)
    if continuation is None:
        raise AssertionError(f"{fact} is not missed in {holder}")
    return WrongFact(holder, what, fact, continuation)
