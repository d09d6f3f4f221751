"""Computes the closure by causal pasts. Read `Closure.run` first.

Each local state makes all its sends, and receives every compatible packet, which `index` and `pairing` find. That
yields new local states and packets, until nothing is new. Independent steps of P and Q are thus computed once each, not
in both orders. The tables only grow, so what is new in a closure round is a range of numbers in each table.
"""

from collections.abc import Callable, Iterator
from contextlib import closing
from functools import cached_property, partial
from operator import call
from typing import NamedTuple

import numpy as np

from precede.checker.core.limits import LimitMonitor
from precede.checker.support.thread_pool import ThreadPool
from ..explicit.calls.parallel_calls import do_nothing
from ..explicit.checks.property_monitors import PropertyMonitor
from ..explicit.state_space import InternalAnswers, KernelRunner, StateSpace
from ..explicit.states.enabled_actions import FIFO, UNORDERED
from ..explicit.steps.abstraction_levels import FULL
from ..explicit.storage.allocation import reserve, reserve_hashed, reserve_large
from ..explicit.storage.step_tables import NO_ANSWER
from ..explicit.storage.tables import Array
from .applicability import MERGED_NOTE, MergingSpace
from .base import BaseClosure
from .channel_order import offer_in_order
from .index import index_events, index_locals, index_packets, list_senders
from .pairing import any_unjustified_wait, count_unknown_ahead, pair_late, pair_locals, pair_packets
from .past_sizes import newest_known_send
from .pipeline import BATCHES_AHEAD, ReceiptPipeline
from .symmetry import SymmetryBasis
from .symmetry_reduction import MAX_FULL_CHECK_PAIRS, SymmetryReduction
from .tables import CHECK_ONLY, DROPPED, SendScript, Span, iter_pair_batches, new_index, new_pair_buffer
from .violations import (
    record_initial,
    record_internals,
    record_receives,
    record_sends,
)

BATCH_SIZE = 1 << 14
"""The number of (local state, packet) pairs in one batch."""
SENDS_PER_PART = 10_000
"""About so many sends are called between two reports of progress."""
INDEX_CHUNK = 4096
"""The number of local states that are indexed between two looks at the time limit and Ctrl-C."""
FRONTIER_CHUNK = 1 << 16
"""The number of frontiers for which capacity is reserved at a time."""

LIGHT_PASTS_NOTE = (
    "light pasts were used: every run is covered, but some of the counted local states and packets may be in no run"
)
INEXACT_NOTE = (
    "a past may have several states, or a message several copies to one process: every run is covered; some local "
    "states and packets may be in no run, so that counts may be too large"
)


class PendingRanges(NamedTuple):
    """The ranges of local states, packets and send events that are not processed yet."""

    locals: Span
    packets: Span
    events: Span


class Closure(BaseClosure):
    """Computes the closure in rounds: index the new objects, let new local states send, and try all new pairs."""

    def __init__(
        self,
        space: StateSpace,
        monitor: PropertyMonitor,
        watch: LimitMonitor,
        level: int,
        basis: SymmetryBasis | None = None,
    ) -> None:
        """Start on an empty `space`. `level` says whether pasts are full or light.

        A `basis` switches on symmetry reduction. That affects only the local states that know as many sends as the
        bound allows. If their frontiers differ only by a renaming of processes, one frontier's states are retained.
        """
        super().__init__(space, monitor, watch)
        self.index = new_index(space.processes)
        self.symmetry = SymmetryReduction(space, basis)
        self.has_blocked = False
        """Whether the order of a channel has prevented a receipt."""
        self.has_unjustified_wait = False
        """Whether a packet has waited although its receiver had delivered all its causal predecessors."""
        self.buffer = new_pair_buffer(MAX_FULL_CHECK_PAIRS if basis else BATCH_SIZE)  # for one batch of pairs
        self._threads = ThreadPool(2)
        # The ranges of the latest round. Packet 0 and event 0 mean "none".
        self._latest = PendingRanges(locals=Span(0, 0), packets=Span(1, 1), events=Span(1, 1))
        self._late_packets = 0
        """How many of the packets indexed last are late: older local states may already know of their messages."""
        space.sends.level[0] = level
        space.initial_state()
        if monitor.active:
            monitor.check_new_objects()
        record_initial(self.violations, space.locals, space.processes)
        if basis is SymmetryBasis.ESTABLISHED:
            self._switch_to_sampling()

    def run(self) -> None:
        """Run rounds until nothing new appears or a limit is reached."""
        self.space.caller.before_fork = self._threads.close  # a process with threads cannot be forked safely
        with closing(self._threads):
            # When a round begins, every local state of an earlier round has sent, and has met every compatible packet
            # of an earlier round. So if nothing is new, the closure is complete.
            while not self._must_stop():
                new = self._take_pending()
                if new.locals.is_empty and new.packets.is_empty:
                    self.complete = True
                    return
                self.rounds += 1
                build_sends = self._call_sends(new)
                if build_sends is None or not self._process_pairs(new, build_sends):
                    return

    def _must_stop(self) -> bool:
        space = self.space
        sizes = int(space.locals.size[0]), self.pairs, int(space.packets.size[0]) - 1
        return self.watch.must_stop(*sizes, self.rounds, "histories")

    def _take_pending(self) -> PendingRanges:
        """Return what was added since the last call, which from now on counts as indexed."""
        space, before = self.space, self._latest
        self._latest = PendingRanges(
            locals=Span(before.locals.end, int(space.locals.size[0])),
            packets=Span(before.packets.end, int(space.packets.size[0])),
            events=Span(before.events.end, int(space.sends.size[0])),
        )
        return self._latest

    def _add_to_index(self, new: PendingRanges) -> None:
        """Add the new events, local states and packets to the index. A stop leaves it unfinished."""
        space = self.space
        self._grow_index()
        index_events(self.index, space.pasts, space.sends, *new.events)
        if self._index_locals(new.locals):
            self._late_packets = index_packets(self.index, space.kernel_tables, *new.packets, new.events.begin)

    def _index_locals(self, locals_: Span) -> bool:
        """Index local states by frontier; return False if interrupted.

        Kernels cannot enlarge arrays. So `index_locals` returns early when it may lack room, and is then given more.
        """
        begin = locals_.begin
        max_frontiers = self._reserve_frontiers(locals_.end - begin)
        while begin < locals_.end:
            if self.watch.is_interrupted():
                return False
            end = min(begin + INDEX_CHUNK, locals_.end)
            begin = index_locals(self.index, self.space.kernel_tables, self.symmetry.tables, begin, end, max_frontiers)
            if begin < end:
                max_frontiers = self._reserve_frontiers(locals_.end - begin)
        return True

    def _reserve_frontiers(self, wanted: int) -> int:
        """Make room for up to `wanted` further frontiers and their lists. Return how many there may then be in all."""
        index = self.index
        extra = min(wanted, FRONTIER_CHUNK)  # most local states share their frontier with others
        reserve(index.cells, max(len(index.cells.item) // 2, 4 * len(index.frontiers.owner)))
        self.index = index._replace(frontiers=reserve_hashed(index.frontiers, extra))
        return int(self.index.frontiers.size[0]) + extra

    def _grow_index(self) -> None:
        """Give the index one entry for each local state, packet and event."""
        index, space = self.index, self.space
        grown = {}
        for name, objects in ("locals", space.locals), ("packets", space.packets), ("events", space.sends):
            entries, size = getattr(index, name), int(objects.size[0])
            grown[name] = reserve_large(entries, size - int(entries.size[0]))
            entries.size[0] = size
        self.index = index._replace(**grown)

    def _call_sends(self, new: PendingRanges) -> Callable[[KernelRunner], None] | None:
        """Index the new local states, and call the model for their sends and internal steps.

        Returns the function that builds those steps; None if stopped.
        """
        space = self.space
        begin, end = new.locals
        senders = np.empty(end - begin, np.int32)
        senders = senders[: list_senders(space.kernel_tables, begin, end, senders)]  # it fills them in and counts them
        self.symmetry.hash_new_events()
        skipped = np.zeros((len(senders), space.system.width), np.uint8)
        part_size = max(1, SENDS_PER_PART // space.system.width)
        for first in range(0, max(1, len(senders)), part_size):
            part = slice(first, first + part_size)
            # The index is filled while the workers make the first part of the calls.
            meanwhile = do_nothing if first else partial(self._add_to_index, new)
            if first and self._must_stop():
                return None
            self.symmetry.mark_needless_sends(senders[part], skipped[part])
            if not space.call_sends(senders[part], self.watch.is_interrupted, meanwhile, skipped[part]):
                return None
        if self.watch.reason:
            return None
        others = senders[:0]  # the local states that are asked for internal steps
        if space.system.has_internal:
            others = np.arange(begin, end, dtype=np.int32)[self.index.locals.frontier[begin:end] != DROPPED]
        internal = space.call_internals(others, self.watch.is_interrupted)
        return None if internal is None else partial(self._build_sends, senders, skipped, others, internal)

    def _build_sends(
        self, senders: Array, skipped: Array, others: Array, internal: InternalAnswers, run_kernel: KernelRunner
    ) -> None:
        """Build and check the sends of the local states `senders`, and the internal steps of `others`."""
        space = self.space
        first_new = int(space.locals.size[0])
        space.build_sends(senders, run_kernel, skipped)
        has_steps = internal.every != NO_ANSWER
        others = others[has_steps]
        internal = internal.select(has_steps)
        space.build_internals_and_faults(others, internal)
        self._grow_index()
        if self.monitor.active:
            self.monitor.check_sends_and_internals(senders, others)
        self.symmetry.add_sends(senders)
        record_sends(space.kernel_tables, self.index.locals, self.violations, first_new, senders)
        record_internals(space.kernel_tables, self.index.locals, self.violations, first_new, others)

    def _process_pairs(self, new: PendingRanges, build_sends: Callable[[KernelRunner], None]) -> bool:
        """Run `build_sends`, and compute the receipts of all compatible pairs with a new member; False if stopped."""
        if self._follows_channel_order():
            # Which pairs a channel offers depends on the model's answers for the packets ahead, so no calls can be
            # begun in advance.
            build_sends(call)  # `operator.call` runs the kernel in this thread
            return all(map(self._receive_in_order, self._iter_batches(new)))
        # Once symmetry is tested on a sample only, fewer pairs are needed. So until then, list just one batch ahead.
        ahead = 1 if self.symmetry.may_switch_to_sampling else BATCHES_AHEAD
        pipeline = ReceiptPipeline(self.space, self.watch, self._threads, self._iter_batches(new), ahead)
        build_sends(pipeline.run_kernel)
        while pipeline.has_batch:
            if (pairs := pipeline.finish_batch()) is None:
                return False
            self._build_receipts(pairs, pipeline.run_kernel)
            if self._must_stop():
                return False
        return not self._must_stop()

    def _build_receipts(self, pairs: Array, run_kernel: KernelRunner) -> None:
        """Build the receive steps of these (local state, packet) pairs, and record their violations."""
        space = self.space
        first_new, first_step = int(space.locals.size[0]), int(space.steps.size[0])
        results = space.build_receipts(pairs, run_kernel)
        self._grow_index()
        if self.monitor.active:
            self.monitor.check_receipts(pairs, results)
        self.pairs += len(pairs) - self.symmetry.add_receipts(pairs, results)
        if self.symmetry.must_switch_to_sampling:
            self._switch_to_sampling()
        record_receives(space.kernel_tables, self.index.locals, self.violations, first_new, pairs, results)
        self._inspect_receipts(pairs, results)
        space.steps.size[0] = first_step  # no pair is met twice, so the next batch may overwrite these steps

    def _inspect_receipts(self, pairs: Array, results: Array) -> None:
        """Set `has_unjustified_wait` if a packet waits although its causal predecessors are delivered.

        The verdict on Delivery needs this. `results` has the first step of each pair, or is negative for a wait.
        """
        self.has_unjustified_wait |= bool(any_unjustified_wait(self.space.kernel_tables, pairs, results))

    def _follows_channel_order(self) -> bool:
        """Return whether channels restrict the pairs. FIFO needs full pasts to know the packets ahead."""
        channel = self.space.system.channel
        if channel == FIFO:  # ignoring the order only allows more receipts, so every run is still covered
            return bool(self.space.sends.level[0] == FULL)
        return bool(channel != UNORDERED)

    def _receive_in_order(self, pairs: Array) -> bool:
        """Compute the receipts of those pairs that the ordered channels offer; return False if stopped."""
        space = self.space
        is_offered = offer_in_order(
            pairs, self._count_unknown_ahead, lambda offered: space.call_receives(offered, self.watch.is_interrupted)
        )
        if is_offered is None:
            return False
        blocked = pairs[~is_offered]
        self.has_blocked |= len(blocked) > 0
        if space.system.checks_queued:  # NoNeedlessDelay also covers the packets that their channel holds back
            waits = space.speculative.find_needless_delays(blocked)
            record_receives(space.kernel_tables, self.index.locals, self.violations, 0, blocked, waits)
        self._build_receipts(pairs[is_offered], call)
        return not self._must_stop()

    def _count_unknown_ahead(self, pairs: Array) -> Array:
        """Count for each pair the packets ahead in its channel that the model has not been offered in this state.

        The count is BLOCKED if a packet ahead must be received first.
        """
        space, counts = self.space, np.zeros(len(pairs), np.int64)
        count_unknown_ahead(self.index, space.kernel_tables, space.receive_cache, pairs, counts)
        return counts

    def _switch_to_sampling(self) -> None:
        """From now on, test symmetry on a sample of the orbits only, and use batches of the usual size."""
        self.symmetry.switch_to_sampling(self.index)
        self.buffer = new_pair_buffer(BATCH_SIZE)

    def _iter_batches(self, new: PendingRanges) -> Iterator[Array]:
        """Yield all compatible pairs with a new member, in batches that fit the buffer.

        They come in three groups: new local states with all packets; new packets with the older local states that do
        not know of their messages; and late packets with the older local states that do (see `pairing`).
        """
        locals_, packets = new.locals, new.packets
        space = self.space
        older = locals_.begin  # the number of local states from earlier rounds
        scratch = np.zeros(space.processes, np.int32)

        def new_locals(begin: int) -> int:
            return pair_locals(
                self.index, space.kernel_tables, self.symmetry.tables, self.buffer, begin, locals_.end, scratch
            )

        def new_packets(begin: int) -> int:
            return pair_packets(
                self.index, space.kernel_tables, self.symmetry.tables, self.buffer, begin, packets.end, older, scratch
            )

        def late_packets(begin: int) -> int:
            return pair_late(self.index, space.kernel_tables, self.buffer, begin, older, packets.begin)

        yield from iter_pair_batches(self, new_locals, *locals_)
        yield from iter_pair_batches(self, new_packets, *packets)
        if self._late_packets:
            yield from iter_pair_batches(self, late_packets, 0, older)

    @property
    def retained(self) -> Array:
        """A mask of the local states that symmetry reduction retains. Those not yet indexed count as retained."""
        mask = np.ones(int(self.space.locals.size[0]), bool)
        frontiers = self.index.locals.frontier[: self._latest.locals.end]
        mask[: self._latest.locals.end] = (frontiers != DROPPED) & (frontiers != CHECK_ONLY)
        return mask

    @cached_property
    def is_exact(self) -> bool:
        """Whether every local state and packet of the closure is known to occur in a real run.

        That requires full pasts, one local state for each past, and one packet for each send and destination.
        """
        space = self.space
        is_full = space.sends.level[0] == FULL
        return bool(is_full and count_distinct_pasts(space) == space.locals.size[0] and has_single_copies(space))

    @property
    def may_miss_runs(self) -> bool:
        """Whether a FIFO channel has held a packet back behind one that may belong to another run.

        That can happen if one send has several possible packets to a destination.
        """
        has_blocked_fifo = self.has_blocked and self.space.system.channel == FIFO
        return self.complete and has_blocked_fifo and not has_single_copies(self.space)

    @property
    def has_exact_costs(self) -> bool:
        """Whether a violation's cost, its number of sends and deliveries, is the length of its run."""
        # A cost misses internal steps, and counts a delivery within a send twice.
        if not self.complete or not self.is_exact or self.space.rules.takes_own:
            return False
        return not np.any(self.space.locals.internal > 0)

    @property
    def notes(self) -> tuple[str, ...]:
        """What the result must say about merged steps, a sampled test of symmetry, and exactness."""
        notes = [MERGED_NOTE] if isinstance(self.space, MergingSpace) else []
        notes += self.symmetry.notes
        if not self.is_exact:
            notes.append(INEXACT_NOTE if self.space.sends.level[0] == FULL else LIGHT_PASTS_NOTE)
        return tuple(notes)

    def extract_script(self, local: int, packet: int, after: int) -> SendScript:
        """Return the sends that lead to a step from `local` to `after`. A negative `packet` means no receipt."""
        return self.extract_pair_script(after if packet < 0 else local, packet)

    def extract_pair_script(self, local: int, packet: int) -> SendScript:
        """Return the sends that a local state and a packet (0 or less for none) know together."""
        space = self.space
        past = int(space.locals.past[local])
        processes = range(space.processes)
        newest = (newest_known_send(space.pasts, space.sends, space.packets, past, packet, p) for p in processes)
        return tuple(self._list_destinations(int(event)) for event in newest)

    def weigh_locals(self) -> Array:
        """Return for how many local states each one stands under symmetry; 1 for those not yet indexed."""
        return self.symmetry.weigh_locals(self.index, min(self._latest.locals.end, int(self.index.locals.size[0])))

    def passes_symmetry_test(self) -> bool:
        """Return whether the model has treated all processes alike; True if unfinished, with nothing to compare."""
        return not self.complete or self.symmetry.passes_test(self.index)


def count_distinct_pasts(space: StateSpace) -> int:
    """Return the number of causal pasts that belong to local states."""
    seen = np.zeros(int(space.pasts.size[0]), bool)
    seen[space.locals.past[: int(space.locals.size[0])]] = True
    return int(np.count_nonzero(seen))


def has_single_copies(space: StateSpace) -> bool:
    """Return whether no send event has two different packets to one destination. Packet 0, "none", is not counted."""
    size = int(space.packets.size[0])
    seen = np.zeros((int(space.sends.size[0]), space.processes), bool)
    # Two packets with one event and destination set the same entry, so that fewer entries are set than there are
    # packets.
    seen[space.packets.event[1:size], space.packets.to[1:size]] = True
    return int(np.count_nonzero(seen)) == size - 1
