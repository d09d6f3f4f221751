"""The steps of one check by histories: compute a closure, confirm its violations, and give verdicts and notes."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np

from ..bounds import Bounds
from ..calls import ModelCalls
from ..engine.decoding import Decoder
from ..engine.limits import BrokenOff, Limits, Watch
from ..engine.local_verdicts import NEEDLESS_DELAY
from ..engine.past_detail import FULL
from ..engine.property_bits import MINIMALITY_PARTS, UserJudge, bits_of
from ..engine.space import StateSpace
from ..errors import ModelError, PropertyError, UsageError
from ..properties import UserProperty, name_of
from ..result import LabelCount, PropertyResult, Witness
from ..scenario import Scenario
from ..stop_reason import OUT_OF_MEMORY
from .applicability import needs_transmissions
from .closure import Closure
from .confirmation import AnyClosure, Confirmation, confirm, shorten
from .delivery import delivery
from .dependencies import MERGED, MergingSpace, may_merge
from .exactness import distinct_pasts, is_exact, may_miss_runs
from .label_coverage import confirmed_labels
from .protocol import ProtocolClosure
from .symmetry_check import EVERY

LIGHT_COVERS = (
    "light pasts were used: every run is covered, but some of the counted local states and packets may be in no run"
)
NOT_EXACT = (
    "a past may have several states, or a message several copies to one process: every run is covered; some local "
    "states and packets may be in no run, so that counts may be too large"
)
DUPLICATES_ANYWHERE = (
    "a duplicate was allowed to arrive at any time after its original: every run is covered, but counts, also those of "
    "labelled steps, may include what no run has"
)
TRUSTED = (
    "symmetry is tested, not proved: among states that know all sends, one orbit in {:,} was compared under renaming"
)
CONFIRMING = 10.0
"""Seconds allowed for confirming violations after the closure was stopped early."""
LABELS_OF_NO_RUN = (
    "each labelled step that was executed is taken in a real run, but its count may include calls that no run makes"
)
LABELS_NOT_HELD = (
    "the counts of labelled steps may include calls that no run makes; the search stopped before it could check that"
)
IN_NO_RUN = "not counted, because no real run was found that confirms them: {}"


class FailedCall(ModelError):
    """A model or a property failed in a call that may not occur in any real run."""

    def __init__(self, failure: ModelError | PropertyError) -> None:
        super().__init__(f"{failure} - this call may not occur in any real run; use --engine states to find out")
        self.exit_code = failure.exit_code


class Check:
    """The state of one check: its latest closure, and the violations confirmed from it."""

    def __init__(
        self,
        calls: ModelCalls,
        bounds: Bounds,
        properties: tuple[str | UserProperty, ...],
        watch: Watch,
        by_symmetry: bool,
        scenario: Scenario | None,
        assume_symmetry: bool = False,
    ) -> None:
        self.assume_symmetry = assume_symmetry
        self.scenario = scenario
        self.calls = calls
        self.bounds = bounds
        self.properties = properties
        self.watch = watch
        self.by_symmetry = by_symmetry
        self.stood_for: int | None = None
        self.bits = bits_of(properties)
        self.weight = FULL
        self.is_exact = False
        self.closure: AnyClosure
        self.confirmed: dict[int, Confirmation] = {}
        self.failure: ModelError | PropertyError | None = None

    def close(self, weight: int) -> bool:
        """Compute the closure at one abstraction level and confirm its violations; False if it is too coarse."""
        self.weight = weight
        self._close(needs_transmissions(self.calls, self.bounds, self.scenario))
        if isinstance(self.closure, Closure) and self.closure.complete and may_miss_runs(self.closure):
            if self.by_symmetry:
                raise UsageError("--symmetry does not apply: on FIFO channels a causal past must fix what is sent")
            self._close(by_transmissions=True)
        self.is_exact = is_exact(self.closure)
        if self.failure is not None:
            return False
        if self.by_symmetry and self.closure.complete:
            self.stood_for = self.closure.stood_for()
            if self.stood_for is None:
                raise UsageError(
                    "--symmetry does not apply: the model behaves differently when its processes are renamed"
                )
        self._confirm()
        real = all(found.witness is not None for found in self.confirmed.values())
        return weight == FULL or (real and not self._only_apparent_delays()) or not self.closure.complete

    def _confirm(self) -> None:
        """Look for real runs with the violations found; only for a few seconds if the closure was stopped."""
        watch = self.watch if self.watch.reason is None else Watch(Limits(seconds=CONFIRMING), None)
        self.confirmed = {bit: Confirmation(None, 0) for bit in self._items()}
        try:
            with self.calls.marks_apart():
                for bit, item in self._items().items():
                    self.confirmed[bit] = confirm(self.closure, bit, item, watch, self.scenario)
        except (BrokenOff, MemoryError):  # what was found so far stays
            self.watch.reason = self.watch.reason or OUT_OF_MEMORY

    def raise_failure(self) -> None:
        """Re-raise an error of the model or a property; as `UnconfirmedCallError` if the call may be spurious."""
        if self.failure is not None and not self.is_exact:
            raise FailedCall(self.failure)
        if self.failure is not None:
            raise self.failure

    def _close(self, by_transmissions: bool) -> None:
        self.failure = None
        judge_facts = "Minimality" in self.properties and self.weight == FULL
        # where causal pasts suffice, a loss or a crash only removes steps
        bounds = self.bounds if by_transmissions else replace(self.bounds, losses=0, crashes=0, restarts=0)
        merges = not by_transmissions and may_merge(self.calls, self.properties)
        try:
            space = (MergingSpace if merges else StateSpace)(self.calls, bounds, self.scenario, judge_facts)
        except BrokenOff:
            raise ModelError(f"{self.calls.loaded.name}: start does not return") from None
        judge = UserJudge(Decoder(space), self.properties)
        if not by_transmissions:
            self.closure = Closure(space, judge, self.watch, self.weight, self.by_symmetry, self.assume_symmetry)
        else:
            self.closure = ProtocolClosure(space, judge, self.watch)
        self.calls.forget_marks()
        try:
            self.closure.run()
        except MemoryError:
            self.watch.reason = OUT_OF_MEMORY
        except BrokenOff as broken:
            self.watch.record(broken)
        except (ModelError, PropertyError) as error:
            self.failure = error

    def _items(self) -> dict[int, str | UserProperty]:
        """Map each bit that the closure violates to its property."""
        return {bit: item for item in self.properties for bit in self._met(self.bits[name_of(item)])}

    def shorten(self, most_states: int) -> bool:
        """Replace counterexamples by shorter ones; return whether all are now known to be shortest."""
        found = {bit: c.witness for bit, c in self.confirmed.items() if c.witness is not None}
        at_send = self.bounds.self_addressed == "at-send"  # a send is then a delivery too, and counted twice
        exact = isinstance(self.closure, Closure) and self.closure.complete and self.is_exact
        if not found or (exact and not at_send and not np.any(self.closure.space.locals.internal > 0)):
            return True
        try:
            with self.calls.marks_apart():
                is_shortest = shorten(self.calls, self._items(), found, self.watch, most_states, self.scenario)
        except (MemoryError, BrokenOff):
            is_shortest = False
        self.confirmed |= {bit: replace(self.confirmed[bit], witness=witness) for bit, witness in found.items()}
        return is_shortest

    def labels(self) -> tuple[tuple[LabelCount, ...] | None, tuple[str, ...]]:
        """Return the label counts of the latest closure, with notes if real runs do not confirm all of them."""
        labels = self.calls.labels()
        if not labels or not isinstance(self.closure, Closure) or not self.closure.complete or self.is_exact:
            return labels, ()
        try:
            labels, unreal = confirmed_labels(self.closure, self.watch)
        except (BrokenOff, MemoryError):
            return labels, (LABELS_NOT_HELD,)
        in_no_run = (IN_NO_RUN.format(", ".join(unreal)),) if unreal else ()
        return labels, (LABELS_OF_NO_RUN, *in_no_run)

    def local_states(self) -> int:
        """Count the local states. A closure that omits crashes represents one crashed state for each past."""
        left_out = self.bounds.crashes and isinstance(self.closure, Closure)
        return self.closure.local_states + (distinct_pasts(self.closure.space) if left_out else 0)

    def _met(self, bits: int) -> list[int]:
        return [1 << i for i, count in enumerate(self.closure.noted.met.tolist()) if count and bits >> i & 1]

    def _only_apparent_delays(self) -> bool:
        """Return whether unconfirmed needless delays prevent a verdict on Delivery."""
        return "Delivery" in self.bits and bool(self._met(NEEDLESS_DELAY)) and NEEDLESS_DELAY not in self.confirmed

    def result_of(self, item: str | UserProperty) -> PropertyResult:
        """Return the verdict on one property."""
        name = name_of(item)
        if name == "Delivery":
            return delivery(self.closure)
        counts = self._minimality_counts() if name == "Minimality" else {}
        found = {bit: self.confirmed[bit] for bit in self._met(self.bits[name]) if bit in self.confirmed}
        real: dict[int, Witness] = {bit: c.witness for bit, c in found.items() if c.witness is not None}
        if real:
            notes = [f"{part}: {real[bit].explanation} ({len(real[bit].schedule)} steps)"
                     for part, bit in MINIMALITY_PARTS.items() if bit in real]  # fmt: skip
            shortest = min(real.values(), key=lambda witness: len(witness.schedule))
            return PropertyResult(name, "violated", shortest, counts, "; ".join(notes))
        if found:
            met = sum(int(self.closure.noted.met[bit.bit_length() - 1]) for bit in found)
            searched = sum(c.searched for c in found.values())
            note = (
                f"{met:,} apparent violations, but no run was found that shows one ({searched} sets of sends were "
                "explored)"
            )
            if not searched:
                note = f"{met:,} apparent violations; the search stopped before it could look for a run that shows one"
            return PropertyResult(name, "incomplete", counts=counts, note=note)
        return PropertyResult(name, "holds" if self.closure.complete else "incomplete", counts=counts)

    def _minimality_counts(self) -> dict[str, int | None]:
        space = self.closure.space
        counts: dict[str, int | None] = {}
        is_counted = self.closure.complete and not self.by_symmetry
        for part, bit in MINIMALITY_PARTS.items():
            objects: Any = space.locals if part.endswith("states") else space.packets
            size = int(objects.size[0])
            flags = objects.flags[:size][objects.reached[:size] != 0]
            counts[part] = int(np.count_nonzero(flags & bit)) if is_counted else None
        return counts

    def notes(self) -> tuple[str, ...]:
        """Return notes that say how the counts of the closure relate to real runs."""
        if not self.closure.complete:
            return ()
        if isinstance(self.closure, ProtocolClosure):
            return (self.closure.note,) if self.is_exact else (self.closure.note, DUPLICATES_ANYWHERE)
        found: tuple[str, ...] = (MERGED,) if isinstance(self.closure.space, MergingSpace) else ()
        if self.stood_for is not None:
            found += (f"by symmetry: the reduced search stands for {self.stood_for:,} process states",)
            one_in = self.closure.symmetry.one_in
            found += (TRUSTED.format(one_in),) if one_in > EVERY else ()
        if self.weight != FULL:
            return (*found, LIGHT_COVERS)
        return found if self.is_exact else (*found, NOT_EXACT)
