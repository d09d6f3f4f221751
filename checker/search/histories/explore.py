"""Runs one check with the histories engine: computes a closure, confirms its violations, and builds the result.

A closure covers every run, so one without a violation shows that the property holds within the bound. But a violation
in it is only reported once a real run shows it (`confirmation`). Light pasts are cheaper, and are tried first. If they
leave a violation unconfirmed, the check starts again with full pasts. `explore_histories` is the entry point.
"""

__lazy_modules__ = ["precede.checker.core.scenario", "precede.checker.search.histories.transmission_closure"]

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Aborted, LimitMonitor, Limits, record_early_stop
from precede.checker.core.loading.digest import model_result_fields
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty, property_name, require_local
from precede.checker.core.property_records import DELIVERY, MINIMALITY
from precede.checker.core.result import NO_FACTS_RESULT, Counterexample, Detail, LabelCount, PropertyResult, Result
from precede.checker.core.scenario import Scenario
from precede.checker.support.errors import CallDoesNotReturn, ModelError, PropertyError, SymmetryRefused, UsageError
from precede.checker.support.native.kernels import compilation_notes
from precede.checker.support.portable import peak_memory
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import OUT_OF_MEMORY
from precede.checker.support.verdicts import Verdict
from ..explicit.checks.local_checks import NEEDLESS_DELAY
from ..explicit.checks.property_monitors import (
    MINIMALITY_PARTS,
    Properties,
    PropertyMonitor,
    assign_bits,
)
from ..explicit.decoding import Decoder
from ..explicit.event_counts import may_have_refused_send
from ..explicit.state_space import StateSpace
from ..explicit.steps.abstraction_levels import FULL
from ..explicit.steps.step_errors import ForwardingNeeded
from ..explicit.storage.tables import Array, LocalStates, Packets
from . import applicability, confirmation
from .applicability import MergingSpace, explain_no_symmetry, explain_unsupported, needs_transmissions
from .base import BaseClosure
from .buffers import BufferClosure, MoreThanBuffers
from .closure import Closure, count_distinct_pasts
from .confirmation import MAX_SHORTENING_STATES, confirm_violation, shorten_counterexamples
from .counts import ClosureCounts
from .delivery import check_delivery
from .symmetry import SymmetryBasis
from .transmission_closure import TransmissionClosure

CONFIRMATION_SECONDS = 10.0
"""Seconds allowed for confirming violations after the closure was stopped early."""
MAX_DOUBTED_PAIRS = 10_000
"""After a closure with at most so many pairs, one with full pasts costs less than exploring all scripts in vain."""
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


@dataclass
class Attempt:
    """A closure at one abstraction level, and what real runs have confirmed of it."""

    closure: BaseClosure
    level: int
    failure: ModelError | PropertyError | None = None
    """The error of the model or of a property that has ended the closure."""
    searched: dict[int, int] = field(default_factory=dict)
    """For each property bit that the closure violates: the number of send scripts explored to confirm that."""
    counterexamples: dict[int, Counterexample] = field(default_factory=dict)
    """The real runs found, by property bit."""


@dataclass(frozen=True)
class HistoriesCheck:
    """A verification problem, with the steps that solve it. `basis` is None without symmetry reduction."""

    calls: ModelCalls
    bounds: Bounds
    properties: Properties
    scenario: Scenario | None
    basis: SymmetryBasis | None
    watch: LimitMonitor
    only_buffers: bool = False

    def run(self, levels: tuple[int, ...]) -> Attempt:
        """Try the abstraction levels in turn, until one is conclusive. Raises the failure of the last one tried."""
        attempt = self._try_levels(levels)
        if attempt.failure is None:
            return attempt
        # Even an exact closure calls the model for steps that a scenario or a bound on crashes rules out.
        closure = attempt.closure
        makes_only_real_calls = closure.is_exact and self.scenario is None and not closure.space.bounds.crashes
        raise attempt.failure if makes_only_real_calls else UnconfirmedCallError(attempt.failure)

    def _try_levels(self, levels: tuple[int, ...]) -> Attempt:
        for level in levels[:-1]:
            attempt = self._try_level(level, is_last=False)
            if self._is_conclusive(attempt):
                return attempt
            del attempt  # frees its tables for the next one
        return self._try_level(levels[-1], is_last=True)

    def _try_level(self, level: int, *, is_last: bool) -> Attempt:
        """Compute the closure at one abstraction level, and confirm its violations."""
        attempt = self._compute(self._new_closure(level), level)
        # Such a closure shows nothing, so the one over transmissions takes its place, unless the caller rules it out.
        if attempt.closure.may_miss_runs:
            if self.basis and self.calls.model.direct:
                raise SymmetryRefused("does not apply: on FIFO channels a causal past must fix what is sent")
            if self.only_buffers and isinstance(attempt.closure, BufferClosure):
                raise MoreThanBuffers
            del attempt  # frees its tables
            attempt = self._compute(self._new_transmission_closure(), FULL)
        if attempt.failure is None:
            if not attempt.closure.passes_symmetry_test():
                raise SymmetryRefused("does not apply: the model behaves differently when its processes are renamed")
            is_small = attempt.closure.complete and attempt.closure.pairs <= MAX_DOUBTED_PAIRS
            may_refute = is_small and not is_last and self.watch.limits.states is None  # a limit would count both
            self._confirm(attempt, self._is_refuted_by_full_pasts if may_refute else None)
        return attempt

    def _is_refuted_by_full_pasts(self, bit: int) -> bool:
        """Return whether a closure with full pasts covers all runs, and has no violation of a property bit."""
        closure = self._compute(self._new_closure(FULL), FULL).closure
        covers_all_runs = closure.complete and not closure.may_miss_runs and closure.passes_symmetry_test()
        return covers_all_runs and not closure.get_violated_bits(bit)

    def _is_conclusive(self, attempt: Attempt) -> bool:
        """Return whether more detailed pasts could not give a better answer."""
        if attempt.failure is not None:  # the failing call may be in no run
            return False
        if not attempt.closure.complete:  # a limit has stopped it, and would stop a larger one too
            return True
        # Needless delays prevent a verdict on Delivery, and full pasts may show that they are in no run.
        has_delays = attempt.closure.get_violated_bits(NEEDLESS_DELAY) and NEEDLESS_DELAY not in attempt.searched
        if has_delays and DELIVERY.name in assign_bits(self.properties):
            return False
        return attempt.counterexamples.keys() == attempt.searched.keys()  # every violation has a real run

    def _new_closure(self, level: int) -> BaseClosure:
        # `BufferClosure` is faster for a model that only buffers messages. A short search does without it, since the
        # counts of `TransmissionClosure` are those of the state engine. `auto` asks for it with `only_buffers`.
        is_worthwhile = self.only_buffers or self.basis is not None or applicability.is_long_search(self.bounds)
        if is_worthwhile and applicability.may_only_buffer(self.calls, self.bounds, self.properties, self.scenario):
            space, monitor = self._new_space(StateSpace, self.bounds, level)
            checks_delivery = DELIVERY.name in self.properties
            return BufferClosure(space, monitor, self.watch, self.basis, must_decide_delivery=checks_delivery)
        if needs_transmissions(self.calls, self.bounds, self.scenario):
            return self._new_transmission_closure()
        # Where causal pasts suffice, a loss or a crash only removes steps, so the closure can leave them out.
        bounds = replace(self.bounds, losses=0, crashes=0, restarts=0)
        kind = MergingSpace if applicability.may_merge(self.calls, self.properties) else StateSpace
        return Closure(*self._new_space(kind, bounds, level), self.watch, level, self.basis)

    def _new_transmission_closure(self) -> TransmissionClosure:
        return TransmissionClosure(*self._new_space(StateSpace, self.bounds, FULL), self.watch)

    def _new_space(self, kind: type[StateSpace], bounds: Bounds, level: int) -> tuple[StateSpace, PropertyMonitor]:
        try:
            space = kind(self.calls, bounds, self.scenario, MINIMALITY.name in self.properties and level == FULL)
        except Aborted:
            raise CallDoesNotReturn(f"{self.calls.loaded.name}: start does not return") from None
        return space, PropertyMonitor(Decoder(space), self.properties)

    def _compute(self, closure: BaseClosure, level: int) -> Attempt:
        self.calls.forget_marks()  # those of an earlier attempt
        try:
            with record_early_stop(self.watch):
                closure.run()
        except ForwardingNeeded:  # a ModelError too, but it asks for a new search and is no failure
            raise
        except (ModelError, PropertyError) as error:
            return Attempt(closure, level, failure=error)
        return Attempt(closure, level)

    def _confirm(self, attempt: Attempt, is_refuted: Callable[[int], bool] | None) -> None:
        """Look for real runs with the violations found; only for a few seconds if the closure was stopped."""
        watch = self._select_confirmation_watch()
        violated = self._find_violated(attempt.closure)
        # All bits are entered first. If this is stopped, `decide` must not take the others for properties that hold.
        attempt.searched = dict.fromkeys(violated, 0)
        try:
            with self.calls.marks_apart():
                for bit, item in violated.items():
                    run, attempt.searched[bit] = confirm_violation(attempt.closure, bit, item, watch, is_refuted)
                    if run is not None:
                        attempt.counterexamples[bit] = run
        except Aborted, MemoryError:  # what was found so far stays
            self.watch.reason = self.watch.reason or OUT_OF_MEMORY

    def _select_confirmation_watch(self) -> LimitMonitor:
        """Return the monitor that limits the search for real runs. After a stop, a new one allows a few seconds."""
        # A monitor that has stopped would end the confirmation at once, and the violations found would be lost.
        return self.watch if self.watch.reason is None else LimitMonitor(Limits(seconds=CONFIRMATION_SECONDS), None)

    def _find_violated(self, closure: BaseClosure) -> dict[int, str | UserProperty]:
        """Map each bit that the closure violates to its property."""
        masks = assign_bits(self.properties)
        return {bit: item for item in self.properties for bit in closure.get_violated_bits(masks[property_name(item)])}

    def shorten(self, attempt: Attempt, max_states: int) -> bool:
        """Replace counterexamples by shorter ones; return whether all are now known to be shortest."""
        found = attempt.counterexamples
        if not found or attempt.closure.has_exact_costs:  # the cheapest violations were confirmed first
            return True
        with suppress(MemoryError, Aborted), self.calls.marks_apart():
            return shorten_counterexamples(attempt.closure, self._find_violated(attempt.closure), found, max_states)
        return False

    def count_labels(self, closure: BaseClosure) -> tuple[tuple[LabelCount, ...] | None, tuple[str, ...]]:
        """Return the label counts of a closure, with notes if real runs do not confirm all of them."""
        labels = self.calls.labels()
        if not labels or not closure.complete or closure.is_exact:
            return labels, ()
        try:
            labels, unconfirmed = confirmation.confirm_labels(closure, self.watch)
        except Aborted, MemoryError:
            return labels, (LABELS_UNCHECKED_NOTE,)
        in_no_run = (UNCONFIRMED_LABELS_NOTE.format(", ".join(unconfirmed)),) if unconfirmed else ()
        return labels, (LABEL_COUNTS_NOTE, *in_no_run)

    def decide(self, item: str | UserProperty, attempt: Attempt, counts: ClosureCounts) -> PropertyResult:
        """Return the verdict on one property."""
        name, closure = property_name(item), attempt.closure
        if name == DELIVERY.name:
            return check_delivery(closure)
        by_part = self._count_minimality_violations(counts) if name == MINIMALITY.name else {}
        mask = assign_bits(self.properties)[name]
        runs = {bit: run for bit, run in attempt.counterexamples.items() if bit & mask}
        if runs:
            parts = {part: runs[bit] for part, bit in MINIMALITY_PARTS.items() if bit in runs}
            note = "; ".join(f"{part}: {run.explanation} ({len(run.schedule)} steps)" for part, run in parts.items())
            shortest = min(runs.values(), key=lambda run: len(run.schedule))
            return PropertyResult(name, Verdict.VIOLATED, shortest, by_part, note, violated_parts=tuple(parts))
        # A violation in the closure rules out "holds", even if no real run was found for it.
        apparent = [bit for bit in attempt.searched if bit & mask]
        if apparent:
            total = sum(int(closure.violations.met[bit.bit_length() - 1]) for bit in apparent)
            searched = sum(attempt.searched[bit] for bit in apparent)
            tried = f", but no run was found that shows one ({searched} sets of sends were explored)"
            untried = "; the search stopped before it could look for a run that shows one"
            note = f"{total:,} apparent violations{tried if searched else untried}"
            return PropertyResult(name, Verdict.INCOMPLETE, counts=by_part, note=note)
        return PropertyResult(name, Verdict.HOLDS if closure.complete else Verdict.INCOMPLETE, counts=by_part)

    def _count_minimality_violations(self, counts: ClosureCounts) -> dict[str, int | None]:
        """Count the local states and packets with missing or redundant facts; None where the count would be partial."""
        if not counts.closure.complete or self.basis in (SymmetryBasis.VERIFIED, SymmetryBasis.ASSUMED):
            return dict.fromkeys(MINIMALITY_PARTS)
        space = counts.closure.space
        by_part: dict[str, int | None] = {}
        for part, bit in MINIMALITY_PARTS.items():
            if part.endswith("states"):
                by_part[part] = counts.count_locals_in(_find_violating(space.locals, bit))
            else:
                by_part[part] = counts.count_packets_in(_find_violating(space.packets, bit))
        return by_part


def _find_violating(table: LocalStates | Packets, bit: int) -> Array:
    """Return a mask of the entries that were reached and violate a property bit."""
    size = int(table.size[0])
    is_violating: Array = (table.flags[:size] & bit != 0) & (table.reached[:size] != 0)
    return is_violating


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
    only_buffers: bool = False,
) -> Result:
    """Check the properties on the closure of local states and packets.

    `weight` fixes the abstraction level of pasts; by default the cheapest level that gives a verdict is used.
    `by_symmetry` switches on symmetry reduction. A counterexample that is not known to be shortest is compared with the
    runs in the first `shorter_within` global states. With `assume_symmetry`, symmetry is tested on a sample only.
    `is_symmetric` says that the source establishes it. It is then used even without `by_symmetry`, and in that case the
    counts are those of a search without it. With `only_buffers`, a `BufferClosure` that is given up raises
    `MoreThanBuffers`, and does not start again with transmissions.

    Raises UsageError if the engine or symmetry does not apply, and ModelError or PropertyError if the model or a
    property fails. If the failing call may not occur in any real run, the error is `UnconfirmedCallError`.
    """
    require_local(properties, "--engine histories")
    if reason := explain_unsupported(calls, bounds, scenario):
        raise UsageError(f"--engine histories does not apply: {reason}; --engine states does")
    basis = SymmetryBasis.ESTABLISHED if is_symmetric else None
    if by_symmetry:
        basis = SymmetryBasis.ASSUMED if assume_symmetry else SymmetryBasis.VERIFIED
    if basis and (reason := explain_no_symmetry(calls, bounds, properties)):
        raise SymmetryRefused(f"does not apply: {reason}")
    checked = tuple(p for p in properties if p != MINIMALITY.name or calls.has_facts())
    levels = applicability.select_abstraction_levels(calls, bounds, checked, scenario)
    if weight is not None and weight != FULL and levels == (FULL,):
        raise UsageError(f"{LEVEL_NAMES[weight]} pasts do not decide these properties; they need full pasts")
    with LimitMonitor(limits or Limits(), on_progress) as watch:
        check = HistoriesCheck(calls, bounds, checked, scenario, basis, watch, only_buffers)
        attempt = check.run(levels if weight is None else (weight,))
        closure, space = attempt.closure, attempt.closure.space
        counts = ClosureCounts(closure)
        basis = basis if isinstance(closure, Closure) else None  # no other closure uses symmetry
        is_shortest = check.shorten(attempt, shorter_within)
        labels, label_notes = check.count_labels(closure)
        results = tuple(check.decide(p, attempt, counts) if p in checked else NO_FACTS_RESULT for p in properties)
        watch.finished = True
        results, event_counts = counts.weigh_evidence(results, properties)
        complete = closure.complete and all(result.verdict != Verdict.INCOMPLETE or result.empty for result in results)
        # A closure that leaves crashes out represents one crashed state for each past.
        crashed_states = count_distinct_pasts(space) if bounds.crashes and not space.bounds.crashes else 0
        closure_notes = (*counts.notes, *closure.notes) if closure.complete else ()
        if basis is SymmetryBasis.VERIFIED and not closure.complete:
            basis = None  # only a finished closure has all the calls that the verification compares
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
            local_states=counts.local_states + crashed_states,
            packets=counts.packets,
            seconds=watch.seconds,
            peak_memory_bytes=peak_memory(),
            labels=labels,
            scenario=scenario.name if scenario else None,
            pairs=counts.pairs,
            pasts=LEVEL_NAMES[attempt.level],
            symmetry=basis.value if basis else None,
            shortest=is_shortest,
            notes=(*compilation_notes(), *map(Detail, (*closure_notes, *label_notes))),
            judged=event_counts,
            exhaustive=closure.complete,
            refuses_sends=may_have_refused_send(space),
        )
