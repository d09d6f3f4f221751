"""The counts that a result reports for a closure, which depend on whether and why symmetry reduction was used.

A reduction that precede has chosen by itself must not change them. They are then computed back from the orbits.
"""

import numpy as np

from precede.checker.core.property_records import MINIMALITY
from precede.checker.core.result import EventCounts, PropertyResult
from precede.checker.core.vacuity import Evidence, downgrade_vacuous
from ..explicit.checks.property_monitors import Properties
from ..explicit.event_counts import mark_events, weigh_evidence
from ..explicit.storage.tables import Array
from .base import BaseClosure
from .closure import Closure
from .symmetry import SymmetryBasis, hash_event_orbits

UNREDUCED_COUNTS_NOTE = (
    "by symmetry: {:,} process states were kept; all counts are those of a search without symmetry, except that "
    "labelled steps count the calls that were made"
)

Results = tuple[PropertyResult, ...]


class ClosureCounts:
    """The counts to report for a closure, with the `notes` that the result must give about them."""

    def __init__(self, closure: BaseClosure) -> None:
        self.closure = closure
        self.pairs = closure.pairs
        self.notes: tuple[str, ...] = ()
        self._weights: Array | None = None
        """If the counts are computed back: for how many local states each one stands."""
        self._packet_weights: Array | None = None
        if isinstance(closure, Closure) and closure.symmetry.basis is SymmetryBasis.ESTABLISHED:
            self._packet_weights = closure.symmetry.weigh_packets()
            self._weights, self.pairs = closure.weigh_locals(), closure.symmetry.unreduced_pairs
            self.notes = (UNREDUCED_COUNTS_NOTE.format(closure.local_states),)
        elif isinstance(closure, Closure) and closure.symmetry.basis:
            self.notes = (
                f"by symmetry: the reduced search stands for {closure.weigh_locals().sum():,} process states",
            )

    @property
    def local_states(self) -> int:
        """The number of local states."""
        return self.closure.local_states if self._weights is None else int(self._weights.sum())

    def count_locals_in(self, mask: Array) -> int:
        """Count the local states that a mask selects."""
        return int(np.count_nonzero(mask) if self._weights is None else self._weights[mask].sum())

    @property
    def packets(self) -> int:
        """The number of packets."""
        packets = self.closure.space.packets
        return self.count_packets_in(packets.reached[: int(packets.size[0])] != 0)

    def count_packets_in(self, mask: Array) -> int:
        """Count the packets that a mask selects."""
        return int(np.count_nonzero(mask) if self._packet_weights is None else self._packet_weights[mask].sum())

    def weigh_evidence(self, results: Results, properties: Properties) -> tuple[Results, EventCounts]:
        """Return the verdicts, with "incomplete" for those that nothing has put to the test, and the events."""
        closure, space = self.closure, self.closure.space
        if self._weights is None:
            return weigh_evidence(results, properties, closure.monitor, closure.retained)
        # Weigh the evidence of all renamings.
        assert isinstance(closure, Closure)
        sends, deliveries = _count_sends_and_deliveries(closure)
        events = EventCounts(sends=sends, deliveries=deliveries, steps=max(0, self.local_states - space.processes))
        evidence = {MINIMALITY.name: Evidence(self.local_states + self.packets)}
        return tuple(downgrade_vacuous(results, properties, events, space.calls.model, evidence)), events


def _count_sends_and_deliveries(closure: Closure) -> tuple[int, int]:
    """Count the sends, and the pairs of a send and a process that delivers it, with all their renamings."""
    space, count = closure.space, int(closure.space.sends.size[0])
    sent, delivered = np.zeros(count, np.uint8), np.zeros((count, space.processes), np.uint8)
    pasts = space.locals.past[: int(space.locals.size[0])]
    mark_events(pasts, space.pasts, space.sends, space.per_process, sent, delivered)
    hashed = closure.symmetry.hashed_events  # all of them, unless the closure was stopped
    events = np.flatnonzero(sent[1:hashed]) + 1
    sends = events * space.processes + space.sends.sender[events]
    return _count_renamings(closure, sends), _count_renamings(closure, np.flatnonzero(delivered[:hashed]))


def _count_renamings(closure: Closure, pairs: Array) -> int:
    """Return the total size of the orbits of these pairs, each of which is `event * processes + process`."""
    hashes, sizes = np.zeros(len(pairs), np.uint64), np.zeros(len(pairs), np.int64)
    hash_event_orbits(closure.symmetry.tables, pairs, hashes, sizes)
    _, one_of_each_orbit = np.unique(hashes, return_index=True)
    return int(sizes[one_of_each_orbit].sum())
