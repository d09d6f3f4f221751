"""Runs one check with the histories engine: computes a closure, confirms its violations, and builds the result.

The engine builds no global states. Its *closure* holds all local states and packets that are reached when each local
state receives every packet with a compatible causal past. It covers every run, and is *exact* if everything in it also
occurs in a run. *Light* pasts, which keep fewer details, are cheaper than *full* ones and are tried first.

So a closure without a violation shows that the property holds within the bound, but a violation in it is only reported
once a real run shows it (`confirmation`). If none does, the check starts again with full pasts. `explore_histories` is
the entry point. It uses a `Closure`, or a `TransmissionClosure` if causal pasts do not tell which packets can arrive,
as with control messages. That one tracks every step that sends packets.

A *local state* is one process's state with its causal past. A *label* is a comment that names a statement of the model;
the result counts how often each ran, except in calls under `marks_apart`. The property Minimality says that states and
packets hold exactly the *facts* ("message M must still reach process d") that causal order needs.

`closure.space` has the tables of local states (`locals`), `packets`, `pasts` and `sends`, in which `size[0]` is the
number of entries. Each property has one or more bits, and `closure.violations.met[i]` counts the steps that violate bit
i. A *witness* is a real run with the violation. A *scenario* restricts the runs to a script.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Aborted, LimitMonitor, Limits
from precede.checker.core.loading.digest import model_result_fields
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty, property_name, require_local
from precede.checker.core.result import Counterexample, Detail, EventCounts, LabelCount, PropertyResult, Result
from precede.checker.core.scenario import Scenario
from precede.checker.support.errors import CallDoesNotReturn, ModelError, PropertyError, SymmetryRefused, UsageError
from precede.checker.support.native.kernels import compilation_notes
from precede.checker.support.portable import peak_memory
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import OUT_OF_MEMORY
from precede.checker.support.verdicts import Verdict
from ..explicit.checks.local_checks import NEEDLESS_DELAY
from ..explicit.checks.property_monitors import MINIMALITY_PARTS, Properties, PropertyMonitor, assign_bits
from ..explicit.decoding import Decoder
from ..explicit.event_counts import may_have_refused_send, weigh_evidence
from ..explicit.explore import NO_FACTS_RESULT
from ..explicit.searches.search import record_early_stop
from ..explicit.state_space import ForwardingNeeded, StateSpace
from ..explicit.states.enabled_actions import FIFO
from ..explicit.steps.abstraction_levels import FULL
from ..explicit.storage.tables import Array
from . import applicability, confirmation
from .applicability import MergingSpace, explain_no_symmetry, explain_unsupported, needs_transmissions
from .closure import Closure
from .confirmation import MAX_SHORTENING_STATES, AnyClosure, Confirmation, confirm_violation, shorten_counterexamples
from .delivery import check_delivery
from .symmetry import EVERY_ORBIT, SymmetryBasis
from .transmission_closure import TransmissionClosure
from .unreduced_counts import weigh_unreduced_evidence

LIGHT_PASTS_NOTE = (
    "light pasts were used: every run is covered, but some of the counted local states and packets may be in no run"
)
INEXACT_NOTE = (
    "a past may have several states, or a message several copies to one process: every run is covered; some local "
    "states and packets may be in no run, so that counts may be too large"
)
DUPLICATES_NOTE = (
    "a duplicate was allowed to arrive at any time after its original: every run is covered, but counts may include "
    "what no run has"
)
SAMPLED_SYMMETRY_NOTE = (
    "symmetry is tested, not proved: among states that know all sends, one orbit in {:,} was compared under renaming"
)
ESTABLISHED_SYMMETRY_NOTE = (
    "symmetry is established from the source; it was also tested with fewer sends, and on one orbit in {:,} beyond"
)
UNREDUCED_COUNTS_NOTE = (
    "by symmetry: {:,} process states were kept; all counts are those of a search without symmetry, except that "
    "labelled steps count the calls that were made"
)
CONFIRMATION_SECONDS = 10.0
"""Seconds allowed for confirming violations after the closure was stopped early."""
LABEL_COUNTS_NOTE = (
    "each labelled step that was executed is taken in a real run, but its count may include calls that no run makes"
)
LABELS_UNCHECKED_NOTE = (
    "the counts of labelled steps may include calls that no run makes; the search stopped before it could check that"
)
UNCONFIRMED_LABELS_NOTE = "not counted, because no real run was found that confirms them: {}"
LEVEL_NAMES = ("full", "light")


class UnconfirmedCallError(ModelError):
    """A model or a property failed in a call that may not occur in any real run."""

    def __init__(self, failure: ModelError | PropertyError) -> None:
        super().__init__(f"{failure} - this call may not occur in any real run; use --engine states to find out")
        self.exit_code = failure.exit_code


def is_exact_closure(closure: AnyClosure) -> bool:
    """Return whether everything in the closure occurs in some run.

    A `Closure` needs full pasts, one state for each past, and one copy of a message for each destination. A
    `TransmissionClosure` is exact except with duplicates on ordered channels.
    """
    space = closure.space
    if isinstance(closure, TransmissionClosure):
        return not (space.system.queued and space.system.duplicates)
    is_full = space.sends.level[0] == FULL
    return bool(is_full and count_distinct_pasts(space) == space.locals.size[0] and _has_single_copies(space))


def may_miss_runs(closure: Closure) -> bool:
    """Return whether the closure may lack runs, because a FIFO channel has held a packet back behind an earlier one.

    If one send has several possible packets to a destination, the earlier one may belong to another run.
    """
    return closure.has_blocked and closure.space.system.channel == FIFO and not _has_single_copies(closure.space)


def count_distinct_pasts(space: StateSpace) -> int:
    """Return the number of causal pasts that belong to local states."""
    seen = np.zeros(int(space.pasts.size[0]), bool)
    seen[space.locals.past[: int(space.locals.size[0])]] = True
    return int(np.count_nonzero(seen))


def _has_single_copies(space: StateSpace) -> bool:
    """Return whether no send event has two different packets to one destination. Packet 0, "none", is not counted."""
    size = int(space.packets.size[0])
    seen = np.zeros((int(space.sends.size[0]), space.processes), bool)
    seen[space.packets.event[1:size], space.packets.to[1:size]] = True
    return int(np.count_nonzero(seen)) == size - 1


@dataclass
class HistoriesCheck:
    """The state of one check: its latest closure, and the violations confirmed from it.

    `bits` maps each property's name to the bits that mark its violations. A violation in the closure is *confirmed*
    once a real run shows it. `watch` enforces the limits, and `failure` is the error of the model or of a property, if
    any.
    """

    calls: ModelCalls
    bounds: Bounds
    properties: Properties
    watch: LimitMonitor
    basis: SymmetryBasis | None
    scenario: Scenario | None
    counts_unreduced: bool = False
    """Whether to report the counts of a search without symmetry reduction."""

    def __post_init__(self) -> None:
        self.weights: Array | None = None
        """Under symmetry reduction: for how many local states each one of the latest closure stands."""
        self.bits = assign_bits(self.properties)
        self.level = FULL  # the abstraction level of the latest closure's pasts
        self.is_exact = False
        self.closure: AnyClosure
        self.confirmed: dict[int, Confirmation] = {}  # for each bit that the closure violates
        self.failure: ModelError | PropertyError | None = None

    def try_level(self, level: int) -> bool:
        """Compute the closure at one abstraction level and confirm its violations; False if it is too coarse."""
        self.level = level
        self._compute_closure(needs_transmissions(self.calls, self.bounds, self.scenario))
        if isinstance(self.closure, Closure) and self.closure.complete and may_miss_runs(self.closure):
            if self.basis:
                raise SymmetryRefused("does not apply: on FIFO channels a causal past must fix what is sent")
            self._compute_closure(by_transmissions=True)
        self.is_exact = is_exact_closure(self.closure)
        if self.failure is not None:
            return False
        if self.basis and isinstance(self.closure, Closure):
            self.weights = self.closure.weigh_locals()
            if self.closure.complete and not self.closure.passes_symmetry_test():
                reason = "the model behaves differently when its processes are renamed"
                raise SymmetryRefused(f"does not apply: {reason}")
        self._confirm()
        all_real = all(found.witness is not None for found in self.confirmed.values())
        # Needless delays prevent a verdict on Delivery, and full pasts may show that they are in no run.
        has_unconfirmed_delays = self._violated_bits(NEEDLESS_DELAY) and NEEDLESS_DELAY not in self.confirmed
        is_conclusive = all_real and not (has_unconfirmed_delays and "Delivery" in self.bits)
        return level == FULL or is_conclusive or not self.closure.complete

    @property
    def makes_only_real_calls(self) -> bool:
        """Whether some run makes each call. Steps are also computed that a scenario or a bound on crashes rules out."""
        has_crashes = self.closure.space.bounds.crashes > 0
        return self.is_exact and self.scenario is None and not has_crashes

    def _confirm(self) -> None:
        """Look for real runs with the violations found; only for a few seconds if the closure was stopped."""
        watch = self.watch if self.watch.reason is None else LimitMonitor(Limits(seconds=CONFIRMATION_SECONDS), None)
        self.confirmed = {bit: Confirmation(None, 0) for bit in self._violated_properties()}
        try:
            with self.calls.marks_apart():
                for bit, item in self._violated_properties().items():
                    self.confirmed[bit] = confirm_violation(self.closure, bit, item, watch)
        except (Aborted, MemoryError):  # what was found so far stays
            self.watch.reason = self.watch.reason or OUT_OF_MEMORY

    def _compute_closure(self, by_transmissions: bool) -> None:
        """Compute `closure` from scratch. An error of the model or of a property is kept in `failure`."""
        self.failure = None
        judge_facts = "Minimality" in self.properties and self.level == FULL
        # Where causal pasts suffice, a loss or a crash only removes steps, so the closure can leave them out.
        bounds = self.bounds if by_transmissions else replace(self.bounds, losses=0, crashes=0, restarts=0)
        # A model may offer one step several times, with different dependencies. `MergingSpace` makes one of those.
        merges = not by_transmissions and applicability.may_merge(self.calls, self.properties)
        try:
            space = (MergingSpace if merges else StateSpace)(self.calls, bounds, self.scenario, judge_facts)
        except Aborted:
            raise CallDoesNotReturn(f"{self.calls.loaded.name}: start does not return") from None
        monitor = PropertyMonitor(Decoder(space), self.properties)
        if not by_transmissions:
            self.closure = Closure(space, monitor, self.watch, self.level, self.basis)
        else:
            self.closure = TransmissionClosure(space, monitor, self.watch)
        self.calls.forget_marks()
        try:
            with record_early_stop(self.watch):
                self.closure.run()
        except ForwardingNeeded:
            raise
        except (ModelError, PropertyError) as error:
            self.failure = error

    def _violated_properties(self) -> dict[int, str | UserProperty]:
        """Map each bit that the closure violates to its property."""
        return {bit: item for item in self.properties for bit in self._violated_bits(self.bits[property_name(item)])}

    def shorten(self, max_states: int) -> bool:
        """Replace counterexamples by shorter ones; return whether all are now known to be shortest."""
        found = {bit: c.witness for bit, c in self.confirmed.items() if c.witness is not None}
        at_send = self.bounds.self_addressed == "at-send"  # a send is then a delivery too, and counted twice
        exact = isinstance(self.closure, Closure) and self.closure.complete and self.is_exact
        # In an exact closure without internal steps, the causal past of a violating step gives the length of its run.
        # The shortest were confirmed first, so nothing can be shorter.
        if not found or (exact and not at_send and not np.any(self.closure.space.locals.internal > 0)):
            return True
        items, is_shortest = self._violated_properties(), False
        with suppress(MemoryError, Aborted), self.calls.marks_apart():
            is_shortest = shorten_counterexamples(self.closure, items, found, max_states)
        self.confirmed |= {bit: replace(self.confirmed[bit], witness=witness) for bit, witness in found.items()}
        return is_shortest

    def label_counts(self) -> tuple[tuple[LabelCount, ...] | None, tuple[str, ...]]:
        """Return the label counts of the latest closure, with notes if real runs do not confirm all of them."""
        labels = self.calls.labels()
        if not labels or not self.closure.complete or self.is_exact:
            return labels, ()
        try:
            labels, unconfirmed = confirmation.confirm_labels(self.closure, self.watch)
        except (Aborted, MemoryError):
            return labels, (LABELS_UNCHECKED_NOTE,)
        in_no_run = (UNCONFIRMED_LABELS_NOTE.format(", ".join(unconfirmed)),) if unconfirmed else ()
        return labels, (LABEL_COUNTS_NOTE, *in_no_run)

    def count_local_states(self) -> int:
        """Count the local states. A closure that omits crashes represents one crashed state for each past."""
        if self.counts_unreduced and self.weights is not None:
            return int(self.weights.sum())
        left_out = self.bounds.crashes and isinstance(self.closure, Closure)
        return self.closure.local_states + (count_distinct_pasts(self.closure.space) if left_out else 0)

    def count_pairs(self) -> int:
        """Count the pairs of a local state and a packet."""
        closure = self.closure
        return closure.unreduced_pairs if self.counts_unreduced and isinstance(closure, Closure) else closure.pairs

    def weigh_evidence(
        self, results: tuple[PropertyResult, ...], properties: Properties
    ) -> tuple[tuple[PropertyResult, ...], EventCounts]:
        """Return the verdicts, with "incomplete" for those that nothing has put to the test, and the events."""
        closure = self.closure
        if self.counts_unreduced and self.weights is not None and isinstance(closure, Closure):
            return weigh_unreduced_evidence(results, properties, closure, self.weights)
        return weigh_evidence(results, properties, closure.monitor, closure.retained)

    def _violated_bits(self, bits: int) -> list[int]:
        """Return those bits of the mask `bits`, each as a mask, for which the closure has a violating step."""
        return [1 << i for i, count in enumerate(self.closure.violations.met.tolist()) if count and bits >> i & 1]

    def build_result(self, item: str | UserProperty) -> PropertyResult:
        """Return the verdict on one property."""
        name = property_name(item)
        if name == "Delivery":
            return check_delivery(self.closure)
        counts = self._count_minimality_violations() if name == "Minimality" else {}
        found = {bit: self.confirmed[bit] for bit in self._violated_bits(self.bits[name]) if bit in self.confirmed}
        witnesses: dict[int, Counterexample] = {bit: c.witness for bit, c in found.items() if c.witness is not None}
        if witnesses:
            notes = {part: f"{part}: {witnesses[bit].explanation} ({len(witnesses[bit].schedule)} steps)"
                     for part, bit in MINIMALITY_PARTS.items() if bit in witnesses}  # fmt: skip
            shortest = min(witnesses.values(), key=lambda witness: len(witness.schedule))
            note = "; ".join(notes.values())
            return PropertyResult(name, Verdict.VIOLATED, shortest, counts, note, violated_parts=tuple(notes))
        if found:
            total = sum(int(self.closure.violations.met[bit.bit_length() - 1]) for bit in found)
            searched = sum(c.searched for c in found.values())
            tried = f", but no run was found that shows one ({searched} sets of sends were explored)"
            untried = "; the search stopped before it could look for a run that shows one"
            note = f"{total:,} apparent violations{tried if searched else untried}"
            return PropertyResult(name, Verdict.INCOMPLETE, counts=counts, note=note)
        return PropertyResult(name, Verdict.HOLDS if self.closure.complete else Verdict.INCOMPLETE, counts=counts)

    def _count_minimality_violations(self) -> dict[str, int | None]:
        """Count the local states and packets with missing or redundant facts; None where the count would be partial."""
        space = self.closure.space
        counts: dict[str, int | None] = {}
        is_counted = self.closure.complete and (self.counts_unreduced or not self.basis)
        for part, bit in MINIMALITY_PARTS.items():
            objects: Any = space.locals if part.endswith("states") else space.packets
            size = int(objects.size[0])
            is_violating = (objects.flags[:size] & bit != 0) & (objects.reached[:size] != 0)
            weights = self.weights if self.weights is not None and objects is space.locals else is_violating
            counts[part] = int(weights[is_violating].sum()) if is_counted else None
        return counts

    def notes(self) -> tuple[str, ...]:
        """Return notes that say how the counts of the closure relate to real runs."""
        if not self.closure.complete:
            return ()
        if isinstance(self.closure, TransmissionClosure):
            return (self.closure.note,) if self.is_exact else (self.closure.note, DUPLICATES_NOTE)
        lines: tuple[str, ...] = (applicability.MERGED_NOTE,) if isinstance(self.closure.space, MergingSpace) else ()
        if self.counts_unreduced:
            lines += (UNREDUCED_COUNTS_NOTE.format(self.closure.local_states),)
        elif self.weights is not None:
            lines += (f"by symmetry: the reduced search stands for {self.weights.sum():,} process states",)
        if (one_in := self.closure.symmetry.one_in) > EVERY_ORBIT:
            note = SAMPLED_SYMMETRY_NOTE if self.basis is SymmetryBasis.ASSUMED else ESTABLISHED_SYMMETRY_NOTE
            lines += (note.format(one_in),)
        if self.level != FULL:
            return (*lines, LIGHT_PASTS_NOTE)
        return lines if self.is_exact else (*lines, INEXACT_NOTE)


def explore_histories(
    calls: ModelCalls,
    bounds: Bounds,
    properties: Properties,
    *,
    limits: Limits | None = None,
    on_progress: Callable[[Progress], None] | None = None,
    weight: int | None = None,
    by_symmetry: bool = False,
    assume_symmetry: bool = False,
    shorter_within: int = MAX_SHORTENING_STATES,
    scenario: Scenario | None = None,
    is_symmetric: bool = False,
) -> Result:
    """Check the properties on the closure of local states and packets.

    `weight` fixes the abstraction level of pasts; by default the cheapest level that gives a verdict is used.
    `by_symmetry` switches on symmetry reduction. A counterexample that is not known to be shortest is compared with the
    runs in the first `shorter_within` global states. With `assume_symmetry`, symmetry is tested on a sample only.
    `is_symmetric` says that the source establishes it. It is then used even without `by_symmetry`, and in that case the
    counts are those of a search without it.

    Raises UsageError if the engine or symmetry does not apply, and ModelError or PropertyError if the model or a
    property fails. If the failing call may not occur in any real run, the error is `UnconfirmedCallError`.
    """
    require_local(properties, "--engine histories")
    if reason := explain_unsupported(calls, bounds, scenario):
        raise UsageError(f"--engine histories does not apply: {reason}; --engine states does")
    basis = SymmetryBasis.ESTABLISHED if is_symmetric else None
    if by_symmetry:
        basis = SymmetryBasis.ASSUMED if assume_symmetry else SymmetryBasis.VERIFIED
    if basis and (reason := explain_no_symmetry(calls, bounds)):
        raise SymmetryRefused(f"does not apply: {reason}")
    checked = tuple(p for p in properties if p != "Minimality" or calls.has_facts())
    by_transmissions = needs_transmissions(calls, bounds, scenario)
    levels = (FULL,) if by_transmissions else applicability.select_abstraction_levels(calls, checked)
    if weight is not None and weight != FULL and levels == (FULL,):
        raise UsageError(f"{LEVEL_NAMES[weight]} pasts do not decide these properties; they need full pasts")
    with LimitMonitor(limits or Limits(), on_progress) as watch:
        check = HistoriesCheck(calls, bounds, checked, watch, basis, scenario, is_symmetric and not by_symmetry)
        for level in (weight,) if weight is not None else levels:
            if check.try_level(level):
                break
        if check.failure is not None:
            raise check.failure if check.makes_only_real_calls else UnconfirmedCallError(check.failure)
        is_shortest = check.shorten(shorter_within)
        labels, label_notes = check.label_counts()
        results = tuple(check.build_result(item) if item in checked else NO_FACTS_RESULT for item in properties)
        watch.finished = True
        space = check.closure.space
        results, event_counts = check.weigh_evidence(results, properties)
        complete = check.closure.complete and all(
            result.verdict != Verdict.INCOMPLETE or result.empty for result in results
        )
        return Result(
            engine="histories",
            search="closure",
            **model_result_fields(calls.loaded),
            bounds=bounds,
            complete=complete,
            stopped=None if complete else watch.reason,
            properties=results,
            distinct_states=None,
            transitions=None,
            depth=None,
            local_states=check.count_local_states(),
            packets=int(np.count_nonzero(space.packets.reached[: int(space.packets.size[0])])),
            seconds=watch.seconds,
            peak_memory_bytes=peak_memory(),
            labels=labels,
            scenario=scenario.name if scenario else None,
            pairs=check.count_pairs(),
            pasts=LEVEL_NAMES[check.level],
            symmetry=basis.value if basis and (check.closure.complete or basis is not SymmetryBasis.VERIFIED) else None,
            shortest=is_shortest,
            notes=(*compilation_notes(), *map(Detail, (*check.notes(), *label_notes))),
            judged=event_counts,
            exhaustive=check.closure.complete,
            refuses_sends=may_have_refused_send(space),
            effort=check.closure.effort if isinstance(check.closure, TransmissionClosure) else 0,
        )
