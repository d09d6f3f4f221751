"""Checks that a model's control information is minimal, in every state and copy that is reachable within a bound.

This tests Theorem 2 of Kshemkalyani and Singhal (claim KS-33) fact by fact. A *fact* ((k, t), d) says that message t of
k must still reach d; a *holder* is a process state or a copy (a message to one destination).

Each holder's causal past becomes a run of its own, a `Cut`. `precede.proofs.minimality.minimal_facts` finds the
smallest sufficient set of facts for it by optimisation, without knowing the model or the definition of the required
facts. That set is then compared with both. A set is *sufficient* if no continuation (further sends and deliveries)
can violate causal order when the holder has only these facts.
"""

from __future__ import annotations

import random
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import permutations
from typing import Any, NamedTuple

from rich.text import Text

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import Past
from precede.checker.core.job_result import JobResult
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.properties import UserProperty
from precede.checker.core.semantics.event_text import format_message_id
from precede.checker.render.report import describe_bounds, format_table
from precede.checker.search.dispatch import model_check
from precede.checker.support.errors import UsageError
from precede.checker.support.formats.proofs import MINIMAL
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import Stopped, StopReason, is_interrupt
from precede.checker.support.verdicts import Verdict, require_evidence, verdict_exit_code
from precede.models import Fact, Packet, State
from precede.proofs.minimality.minimal_cut import Cut, Move, SentMessage

Permutation = tuple[int, ...]
"""The new numbers of the processes 1 to n."""


def cut_of_state(processes: int, at: int, past: Past) -> Cut:
    """Convert the past of a state of process `at` to a run of its own."""
    sends = (
        (s.id, SentMessage(s.message.dests, frozenset(b.id for b in s.past.sent), s.past.delivered)) for s in past.sent
    )
    return Cut(processes, at, frozenset(sends), past.delivered)


def cut_of_copy(processes: int, packet: Packet, past: Past) -> Cut:
    """Convert the past of a copy, including its send, to a run; `past` is the past before the send."""
    sender = packet.message.sender
    number = 1 + max((s.message.number for s in past.sent if s.message.sender == sender), default=0)
    message = packet.message._replace(number=number)
    return replace(cut_of_state(processes, sender, past.after_send(message)), copy=((sender, number), packet.to))


def is_causally_ordered(cut: Cut) -> bool:
    """Return whether the deliveries of a past can be made in causal order."""
    # If d has delivered a message, it must have delivered each one to d in the past of that message.
    earlier = ((before, d) for message, d in cut.delivered for before in cut.sent[message].known)
    return all((before, d) in cut.delivered for before, d in earlier if d in cut.sent[before].dests)


class PastKey(NamedTuple):
    """A `Cut` as sorted tuples, which can be compared. Each of `sent` has a message's copies, the messages in its
    past, and the deliveries in its past. `copy` has one item for a copy, and none for a state."""

    sent: tuple[tuple[tuple[Fact, ...], ...], ...]
    delivered: tuple[Fact, ...]
    at: int
    copy: tuple[Fact, ...]


def canonicalise(cut: Cut) -> tuple[PastKey, Permutation]:
    """Return a key that is equal for pasts that differ only by a permutation, and the permutation that gives it."""
    return min((_permute_cut(cut, permutation), permutation) for permutation in permutations(cut.process_ids))


def _permute_cut(cut: Cut, permutation: Permutation) -> PastKey:
    """Return the past with its processes renumbered."""

    def permute(some: Iterable[Fact]) -> tuple[Fact, ...]:
        return tuple(sorted(permute_fact(copy, permutation) for copy in some))

    sent = []
    for message, sending in cut.sends:
        sender, _ = message
        copies = permute((message, d) for d in sending.dests)
        # Each earlier message is paired with the sender only to have the form of a fact, which `permute` takes.
        known = permute((earlier, sender) for earlier in sending.known)
        sent.append((copies, known, permute(sending.delivered)))
    own_copy = permute([cut.copy] if cut.copy else [])
    return PastKey(tuple(sorted(sent)), permute(cut.delivered), permutation[cut.at - 1], own_copy)


def permute_fact(fact: Fact, permutation: Permutation) -> Fact:
    """Apply a permutation of the processes to a fact or a copy."""
    (sender, number), d = fact
    return (permutation[sender - 1], number), permutation[d - 1]


def describe_holder(cut: Cut) -> str:
    """Describe the state or copy, with its past."""
    sent = []
    for message, sending in sorted(cut.sent.items()):
        receivers = [str(d) for d in sorted(sending.dests) if (message, d) in cut.delivered]
        deliveries = f" (delivered at {', '.join(receivers)})" if receivers else ""
        sent.append(f"{format_message_id(message)} to {','.join(map(str, sorted(sending.dests)))}{deliveries}")
    past = "; ".join(sent) or "nothing"
    if cut.copy is None:
        return f"process {cut.at}, in whose past are {past},"
    message, destination = cut.copy
    return f"the copy of {format_message_id(message)} to {destination}, with {past},"


def describe_continuation(cut: Cut, moves: Iterable[Move]) -> str:
    """Describe in words the steps that extend a past to a violation of causal order."""
    sends_by = Counter(sender for sender, _ in cut.sent)
    steps = []
    for move in moves:
        if move.taken is None:
            sends_by[move.process] += 1
            message = format_message_id((move.process, sends_by[move.process]))
            steps.append(f"{move.process} sends {message} to {','.join(map(str, sorted(move.dests)))}")
        else:
            steps.append(f"{move.process} delivers {format_message_id(move.taken)}")
    return ", ".join(steps) + ", against causal order"


Facts = frozenset[Fact]
MISSING, REDUNDANT = "missing", "redundant"
KINDS = ("states", "copies")
INTERRUPT = Stopped("an interrupt", StopReason.INTERRUPT)
"""The value of `MinimalityResult.stopped` after Ctrl-C."""


@dataclass(frozen=True)
class HolderFacts:
    """The facts that the model stores in one state or copy, with its causal past as a run of its own."""

    cut: Cut
    facts: Facts

    @property
    def kind(self) -> str:
        """Either "states" or "copies"."""
        return "states" if self.cut.copy is None else "copies"


Group = list[tuple[HolderFacts, Permutation]]
"""Holders whose pasts are equal up to a permutation of the processes, each with its permutation."""


@dataclass(frozen=True)
class WrongFact:
    """A fact that is redundant or missing. For a missing fact, `continuation` is a run that violates causal order
    without it; for a redundant one it is empty."""

    held: HolderFacts
    what: str
    """Either "missing" or "redundant"."""
    fact: Fact
    continuation: tuple[Move, ...] = ()

    @property
    def explanation(self) -> str:
        """A description in one sentence."""
        message, d = self.fact
        fact = f"that {format_message_id(message)} must still reach {d}"
        if self.what == REDUNDANT:
            return f"{describe_holder(self.held.cut)} holds the fact {fact}; without it nothing goes wrong"
        continuation = describe_continuation(self.held.cut, self.continuation)
        return f"{describe_holder(self.held.cut)} lacks the fact {fact}; then {continuation}"


@dataclass
class MinimalityResult(JobResult):
    """The result of `precede minimal`. It counts distinct states or copies with their pasts, in Counters by kind."""

    calls: ModelCalls
    bounds: Bounds
    more: int
    """The maximum number of sends in a continuation of a past."""
    held: Counter[str] = field(default_factory=Counter)
    """The number of distinct states and copies found; `decided` counts those that Z3 examined."""
    disordered: int = 0
    """The number of states and copies that were skipped because their past already violates causal order."""
    decided: Counter[str] = field(default_factory=Counter)
    pasts: int = 0
    """The number of distinct pasts, up to permutations of the processes."""
    pasts_decided: int = 0
    needed: Counter[str] = field(default_factory=Counter)
    """The number of facts in the smallest sets. Without any one of them, some continuation violates causal order."""
    indistinguishable: Counter[str] = field(default_factory=Counter)
    """The number of needed facts without which no algorithm at all can be correct."""
    lengths: Counter[int] = field(default_factory=Counter)
    """A histogram of the lengths of the shortest violating continuations."""
    sizes: Counter[int] = field(default_factory=Counter)
    """A histogram of the sizes of the smallest sets, over all states and copies."""
    not_unique: int = 0
    """The number of states and copies that have more than one smallest set."""
    not_required: int = 0
    """The number of smallest sets that differ from the facts that the paper requires (`Cut.required`)."""
    wrong: dict[str, WrongFact] = field(default_factory=dict)
    """For "missing" and for "redundant", the example with the smallest past."""
    wrong_holders: Counter[str] = field(default_factory=Counter)
    """The number of states and copies with a "missing" fact, and with a "redundant" one."""
    questions: int = 0
    """The number of queries to Z3."""
    stopped: str | None = None
    seconds: float = 0.0
    evaluated: int = 0
    """The number of examined states and copies with a message in their past. The others can lack no fact."""
    trace = None

    @property
    def verdict(self) -> Verdict:
        """`violated` if the model's facts differ from the smallest set or the theorem is false; else `holds` or
        `incomplete`."""
        if any(self.wrong_holders.values()) or self.not_unique or self.not_required:
            return Verdict.VIOLATED
        return Verdict.INCOMPLETE if self.why_incomplete else Verdict.HOLDS

    @property
    def why_incomplete(self) -> str | None:
        """What stopped the work, or else why it has no evidence; None if it has examined all, and something."""
        evidence = require_evidence(
            Verdict.HOLDS, self.evaluated, reason="no examined state or copy has a message in its past",
            remedy="look at why `send` returns no step",
        )  # fmt: skip
        return self.stopped or evidence.note or None

    @property
    def exit_code(self) -> int:
        """The exit code, with the same meaning as for `precede check`."""
        return verdict_exit_code(self.verdict)

    def lines(self) -> Iterator[str | Text]:
        """Yield the model, the verdict, the table of facts and further statistics."""
        loaded = self.calls.loaded
        readings = " ".join(f"{id}{letter}" for id, letter in loaded.readings.items())
        yield f"{loaded.name}: {self.calls.model.title}{', readings ' + readings if readings else ''}"
        yield self._describe_verdict() + "\n"
        counts = self.held, self.decided, self.needed, self.indistinguishable
        rows = [[kind, *(f"{count[kind]:,}" for count in counts)] for kind in KINDS]
        heading = ["", "distinct", "looked at", "facts needed", "of these by any algorithm"]
        yield from format_table([heading, *rows], right=(1, 2, 3, 4))
        yield ""
        yield from (f"  {line}" for line in self._describe_statistics())

    def _describe_verdict(self) -> str:
        runs = f"runs of {describe_bounds(self.bounds)}, continued with at most {self.more} more"
        if self.verdict == Verdict.VIOLATED:
            ways = [what for what in (MISSING, REDUNDANT) if self.wrong_holders[what]]
            what = f"facts are {' and '.join(ways)}" if ways else "the smallest sets are not those that are required"
            return f"violated: {what}; in {runs}"
        if self.verdict == Verdict.INCOMPLETE:
            return f"incomplete: {self.why_incomplete}; nothing missing or redundant so far, in {runs}"
        holds = "the facts are the smallest set that is enough, and the only one"
        return f"holds within the bound: {holds}; for all {runs}"

    def _describe_statistics(self) -> Iterator[str]:
        yield f"{self.pasts_decided:,} pasts up to the names of processes, {self.questions:,} queries to Z3"
        if self.lengths:
            total, longest = sum(self.lengths.values()), max(self.lengths)
            yield f"{total:,} continuations, one for each fact that is needed; the longest has {longest} steps"
        if self.sizes:
            sizes = ", ".join(f"{size} ({self.sizes[size]:,})" for size in sorted(self.sizes))
            yield f"sizes of the smallest sets (and how often each occurs): {sizes}"
        others = f"not the only one: {self.not_unique:,}; not the required set: {self.not_required:,}"
        yield f"smallest sets that are {others}"
        if self.disordered:
            yield f"{self.disordered:,} states and copies after a violation of causal order were left out"
        for what, wrong in self.wrong.items():
            yield f"{what}, in {self.wrong_holders[what]:,} states and copies: {wrong.explanation}"
        yield f"{self.seconds:.1f} s"

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object that `--json` prints."""
        return MINIMAL.document(
            model=self.calls.loaded.name,
            readings=self.calls.loaded.readings,
            settings={key: str(value) for key, value in self.calls.loaded.settings.items()},
            bounds=self.bounds.as_json(),
            more_sends=self.more,
            complete=self.why_incomplete is None,
            stopped=self.why_incomplete,
            evaluated=self.evaluated,
            verdict=self.verdict,
            exit_code=self.exit_code,
            pasts=self.pasts,
            pasts_decided=self.pasts_decided,
            disordered=self.disordered,
            **{kind: {"count": self.held[kind], "decided": self.decided[kind], "facts": self.needed[kind],
                      "indistinguishable": self.indistinguishable[kind]} for kind in KINDS},
            sizes=histogram_json(self.sizes),
            continuations=histogram_json(self.lengths),
            not_unique=self.not_unique,
            not_required=self.not_required,
            **{what: {"count": self.wrong_holders[what],
                      "explanation": self.wrong[what].explanation if what in self.wrong else None}
               for what in (MISSING, REDUNDANT)},
            questions=self.questions,
            seconds=round(self.seconds, 3),
        )  # fmt: skip


def histogram_json(counts: Counter[int]) -> dict[str, int]:
    """Convert a histogram to a JSON object with sorted keys."""
    return {str(number): counts[number] for number in sorted(counts)}


__all__ = [
    "KINDS",
    "MISSING",
    "REDUNDANT",
    "HolderFacts",
    "MinimalityResult",
    "Recorder",
    "WrongFact",
    "check_minimality",
    "group_by_past",
    "histogram_json",
]


class Recorder:
    """Properties that always hold, and record every state and copy with its past."""

    def __init__(self, calls: ModelCalls) -> None:
        self.calls = calls
        self.found: dict[HolderFacts, None] = {}
        """The recorded states and copies, in the order in which they are reached."""
        self.disordered = 0
        state, packet = frozenset({"process", "state", "past"}), frozenset({"packet", "past"})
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

    Raises UsageError if the model does not declare its facts, is not direct, or has a semantic order.
    """
    require_facts(calls)
    started = time.monotonic()
    deadline = None if time_limit is None else started + time_limit
    recorder = Recorder(calls)
    problem = Problem(calls, bounds, recorder.properties, search=STATE_SEARCH, limits=Limits(None, time_limit, None))
    explored = model_check(problem, on_progress)
    result = MinimalityResult(calls, bounds, more, disordered=recorder.disordered)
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
    """Check the pasts one after the other, and record in the result why any stayed undecided."""
    from precede.proofs.framework.solver import DeadlineExceeded, Undecided, defer_signals

    undecided: list[str] = []
    try:
        with defer_signals():
            for group in groups:
                on_text(f"{result.pasts_decided:,} of {len(groups):,} pasts, {result.questions:,} queries")
                try:
                    _check_past(result, group, deadline)
                except DeadlineExceeded:
                    raise
                except Undecided as reason:
                    undecided.append(str(reason))
    except DeadlineExceeded:
        result.stopped = Stopped("the time limit", StopReason.TIME_LIMIT)
    except KeyboardInterrupt:
        result.stopped = INTERRUPT
    if undecided and result.stopped is None:
        result.stopped = f"Z3 gave no answer for {len(undecided):,} of {len(groups):,} pasts: {undecided[0]}"


def _check_past(result: MinimalityResult, group: Group, deadline: float | None) -> None:
    """Find the smallest set of facts for one past, and compare the model's sets with it. Raises Undecided."""
    from precede.proofs.framework.solver import Undecided
    from precede.proofs.minimality.minimal_facts import FactMinimiser

    first, permutation = group[0]
    optimum = FactMinimiser(first.cut, result.more, deadline).find_optimum()
    result.questions += optimum.questions
    result.pasts_decided += 1
    holders = len(group)
    result.decided[first.kind] += holders
    result.sizes[len(optimum.facts)] += holders
    result.needed[first.kind] += holders * len(optimum.facts)
    if first.cut.sends:
        result.evaluated += holders
    if not optimum.is_unique:
        result.not_unique += holders
    for dropped in optimum.dropped:  # one for each needed fact: what goes wrong if it is dropped
        result.lengths[len(dropped.continuation)] += holders
        if dropped.indistinguishable:
            result.indistinguishable[first.kind] += holders
    # The set was found for the first holder. The canonical numbering of the processes carries it to the others.
    smallest = {permute_fact(fact, permutation) for fact in optimum.facts}
    for holder, permutation in group:
        expected = frozenset(fact for fact in holder.cut.candidate_facts if permute_fact(fact, permutation) in smallest)
        if expected != holder.cut.required:
            result.not_required += 1
        for what, facts in ((MISSING, expected - holder.facts), (REDUNDANT, holder.facts - expected)):
            result.wrong_holders[what] += 1 if facts else 0
            if facts and what not in result.wrong:
                with suppress(Undecided):  # still counted; another example may be shown
                    result.wrong[what] = _confirm_wrong_fact(result, holder, what, min(facts), deadline)


def _confirm_wrong_fact(
    result: MinimalityResult, held: HolderFacts, what: str, fact: Fact, deadline: float | None
) -> WrongFact:
    """Confirm with Z3, on the model's own facts, that causal order fails without the missing fact, or still holds
    without the redundant one."""
    from precede.proofs.minimality.minimal_facts import FactMinimiser

    minimiser, stored = FactMinimiser(held.cut, result.more, deadline), held.facts & frozenset(held.cut.candidate_facts)
    if what == REDUNDANT:
        if minimiser.find_violation((stored | held.cut.required) - {fact}) is not None:
            raise AssertionError(f"{fact} is not redundant in {held}")
        return WrongFact(held, what, fact)
    continuation = minimiser.find_violation((stored | held.cut.required) - {fact}, shortest=True)
    if continuation is None:
        raise AssertionError(f"{fact} is not missed in {held}")
    return WrongFact(held, what, fact, continuation)
