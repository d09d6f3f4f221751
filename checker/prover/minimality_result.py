"""The result of `precede minimal`, as text and as JSON. minimality.py fills it in.

That command compares the metadata that a model stores with the smallest set that suffices for causal order. A
*missing fact* is in the smallest set, and the model lacks it. A fact is *redundant* if the model stores it without
need.

A fact says that a message must still reach a destination. Its holder is a state or a copy, and a continuation
extends the holder's causal past by further steps. The *theorem* is that of Kshemkalyani and Singhal: the smallest set
is unique, and consists of the facts that their rule requires. Z3 *decides* a past if it finds a smallest set.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from rich.text import Text

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import format_message_id
from precede.checker.core.job_result import JobResult
from precede.checker.core.model_calls import ModelCalls
from precede.checker.render.report import describe_bounds, format_table
from precede.checker.support.formats.proofs import MINIMAL
from precede.checker.support.stop_reason import Stopped, StopReason
from precede.checker.support.verdicts import Verdict, require_evidence
from precede.models import Fact
from precede.proofs.minimality.minimal_cut import Cut, Move
from .past_cuts import Permutation, describe_continuation, describe_holder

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
    what: str  # MISSING or REDUNDANT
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


@dataclass(repr=False)
class MinimalityResult(JobResult):
    """The result of `precede minimal`. `held`, `decided`, `needed` and `indistinguishable` count by KINDS."""

    calls: ModelCalls  # the loaded model
    bounds: Bounds  # the numbers of processes and sends of the explored runs
    more: int
    """The maximum number of sends in a continuation of a past."""
    held: Counter[str] = field(default_factory=Counter)
    """The number of distinct states and copies found, each taken together with its past."""
    disordered: int = 0
    """The number of states and copies that were skipped because their past already violates causal order."""
    decided: Counter[str] = field(default_factory=Counter)
    """The number of states and copies whose past Z3 has decided."""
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
    stopped: str | None = None  # why not all pasts were decided
    seconds: float = 0.0
    evaluated: int = 0
    """The number of examined states and copies with a message in their past. The others can lack no fact."""
    verbose: bool = False
    """Whether the text has the statistics of the search."""
    trace = None  # other results have a counterexample to replay; this one has `wrong`

    @property
    def verdict(self) -> Verdict:
        """`violated` if the model's facts differ from the smallest set or the theorem is false; else `holds` or
        `incomplete`."""
        if any(self.wrong_holders.values()) or self.not_unique or self.not_required:
            return Verdict.VIOLATED
        return Verdict.INCOMPLETE if self.why_incomplete else Verdict.HOLDS

    @property
    def holds(self) -> bool:
        """Whether the verdict is `holds`. This is also the value of `bool(result)`."""
        return self.verdict == Verdict.HOLDS

    @property
    def why_incomplete(self) -> str | None:
        """Why the result is incomplete: the work was stopped, or no examined past had a message. None if neither."""
        evidence = require_evidence(
            Verdict.HOLDS, self.evaluated, reason="no examined state or packet has a message in its past",
            remedy="look at why `send` returns no step",
        )  # fmt: skip
        return self.stopped or evidence.note or None

    def lines(self) -> Iterator[str | Text]:
        """Yield the model, the verdict, the table of facts and further statistics."""
        loaded = self.calls.loaded
        readings = " ".join(f"{id}{letter}" for id, letter in loaded.readings.items())
        yield f"{loaded.name}: {self.calls.model.title}{', readings ' + readings if readings else ''}"
        yield self._describe_verdict() + "\n"
        counts = self.held, self.decided, self.needed, self.indistinguishable
        rows = [[kind.replace("copies", "packets"), *(f"{count[kind]:,}" for count in counts)] for kind in KINDS]
        heading = ["", "distinct", "looked at", "facts needed", "of these by any algorithm"]
        yield from format_table([heading, *rows], right=(1, 2, 3, 4))
        statistics = self._describe_statistics() if self.verbose else ()
        if remarks := [*statistics, *self._describe_findings()]:
            yield from ("", *(f"  {line}" for line in remarks))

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
        yield f"{self.seconds:.1f} s"

    def _describe_findings(self) -> Iterator[str]:
        if self.verbose or self.not_unique or self.not_required:
            others = f"not the only one: {self.not_unique:,}; not the required set: {self.not_required:,}"
            yield f"smallest sets that are {others}"
        if self.disordered:
            yield f"{self.disordered:,} states and packets after a violation of causal order were left out"
        for what, wrong in self.wrong.items():
            yield f"{what}, in {self.wrong_holders[what]:,} states and packets: {wrong.explanation}"

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object that `--json` prints."""
        by_kind = {kind: self._kind_json(kind) for kind in KINDS}
        by_mistake = {what: self._wrong_json(what) for what in (MISSING, REDUNDANT)}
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
            **by_kind,
            sizes=histogram_json(self.sizes),
            continuations=histogram_json(self.lengths),
            not_unique=self.not_unique,
            not_required=self.not_required,
            **by_mistake,
            questions=self.questions,
            seconds=round(self.seconds, 3),
        )

    def _kind_json(self, kind: str) -> dict[str, int]:
        return {
            "count": self.held[kind],
            "decided": self.decided[kind],
            "facts": self.needed[kind],
            "indistinguishable": self.indistinguishable[kind],
        }

    def _wrong_json(self, what: str) -> dict[str, Any]:
        example = self.wrong.get(what)
        return {"count": self.wrong_holders[what], "explanation": example.explanation if example else None}


def histogram_json(counts: Counter[int]) -> dict[str, int]:
    """Convert a histogram to a JSON object with sorted keys."""
    return {str(number): counts[number] for number in sorted(counts)}
