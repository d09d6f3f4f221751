"""Computes the closure: all local states and packets that sends and compatible receipts reach from the initial states.

A local state and a packet are *compatible* if their causal pasts can occur in one run. A *frontier* is a process with
the newest send that it knows of each process; the index (`tables`) groups local states by frontier.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple

import numpy as np

from ..engine.arrays import Array, reserve, reserve_hashed
from ..engine.enabled_actions import FIFO, UNORDERED
from ..engine.limits import Watch
from ..engine.past_detail import FULL
from ..engine.property_bits import UserJudge
from ..engine.second_process import nothing
from ..engine.space import StateSpace
from .channels import drop_blocked
from .index import file_events, file_locals, file_packets
from .pairing import pair_late, pair_locals, pair_packets
from .symmetry import code_events, new_symmetry, number_stood_for, with_room
from .symmetry_check import ALL_COMPARED, EVERY, compare_receipts, compare_sends, drop_compared, new_compared
from .tables import COMPARED, Buffer, new_index
from .violations import holds_back_first, new_noted, note_initial, note_internals, note_receives, note_sends

PAIRS = 1 << 14
"""The number of (local state, packet) pairs in one batch."""

FRONTIERS = 1 << 16
"""The number of frontiers for which capacity is reserved at a time."""


class New(NamedTuple):
    """The ranges of local states, packets and send events that are not processed yet."""

    locals: tuple[int, int]
    packets: tuple[int, int]
    events: tuple[int, int]


class Closure:
    """Computes the closure in rounds: index the new objects, let new local states send, and try all new pairs."""

    def __init__(
        self,
        space: StateSpace,
        judge: UserJudge,
        watch: Watch,
        weight: int,
        by_symmetry: bool = False,
        assume_symmetry: bool = False,
    ) -> None:
        """Start on an empty `space`, with pasts at the abstraction level `level`.

        With `by_symmetry`, local states that know as many sends as the bound allows are reduced to one frontier for
        each orbit. The symmetry check makes the calls of all other members, or with `assume_symmetry` a sample.
        """
        self.space = space
        self.judge = judge
        self.assume_symmetry = assume_symmetry
        self.watch = watch
        self.noted = new_noted()
        self.index = new_index(space.processes)
        self.symmetry = new_symmetry(space.processes, space.bounds.sends, EVERY if by_symmetry else 0)
        self.compared = new_compared(self.symmetry, space.processes)
        self.pairs = 0
        self.only_compared = 0
        self.rounds = 0
        self.complete = False
        self.has_blocked = False
        """Whether the order of a channel has prevented a receipt."""
        self.holds_back_first = False
        """Whether a packet has waited although its receiver had delivered all its causal predecessors."""
        self.buffer = Buffer(np.zeros((ALL_COMPARED if by_symmetry else PAIRS, 2), np.int32), np.zeros(1, np.int64))
        self._filed_locals = 0
        self._filed_packets = 1
        self._filed_events = 1
        self._late = 0
        """The number of late packets among those indexed last; see `index_packets`."""
        self._enter_answers: Callable[[], None] = nothing
        space.sends.weight[0] = weight
        space.initial_row()
        if judge.active:
            judge.judge_objects()
        note_initial(self.noted, space.locals, space.processes)

    def run(self) -> None:
        """Run rounds until nothing new appears or a limit is reached."""
        while not self._must_stop():
            new = self._take_new()
            if new.locals[0] == new.locals[1] and new.packets[0] == new.packets[1]:
                self.complete = True
                return
            self.rounds += 1
            if not (self._send(new) and self._pair(new)):
                return

    def _must_stop(self) -> bool:
        space = self.space
        sizes = int(space.locals.size[0]), self.pairs, int(space.packets.size[0]) - 1
        return self.watch.must_stop(*sizes, self.rounds, "histories")

    def _take_new(self) -> New:
        space = self.space
        locals_ = self._filed_locals, int(space.locals.size[0])
        packets = self._filed_packets, int(space.packets.size[0])
        events = self._filed_events, int(space.sends.size[0])
        self._filed_locals, self._filed_packets, self._filed_events = locals_[1], packets[1], events[1]
        return New(locals_, packets, events)

    def _file(self, new: New) -> None:
        """Add the new events, local states and packets to the index."""
        space = self.space
        locals_, packets, events = new
        self._make_places()
        file_events(self.index, *events, space.pasts, space.sends)
        self.symmetry = with_room(self.symmetry, events[1])
        code_events(
            space.pasts, space.sends, space.rules.dest_bits, space.per_process, self.symmetry, *events,
        )  # fmt: skip
        begin = locals_[0]
        while True:
            index = self.index
            reserve(index.cells, max(len(index.cells.item) // 2, 4 * len(index.frontiers.owner)))
            extra = min(locals_[1] - begin, FRONTIERS)
            index = self.index = index._replace(frontiers=reserve_hashed(index.frontiers, extra))
            begin = file_locals(
                index, begin, locals_[1], int(index.frontiers.size[0]) + extra, space.pasts, space.sends, space.locals,
                self.symmetry,
            )  # fmt: skip
            if begin == locals_[1]:
                break
        self._late = int(file_packets(self.index, *packets, events[0], space.pasts, space.sends, space.packets))

    def _make_places(self) -> None:
        """Give the index one entry for each local state, packet and event."""
        for places, objects in (
            (self.index.locals, self.space.locals),
            (self.index.packets, self.space.packets),
            (self.index.events, self.space.sends),
        ):
            size = int(objects.size[0])
            reserve(places, size - int(places.size[0]))
            places.size[0] = size

    def _send(self, new: New) -> bool:
        """Call the model for the sends and internal steps of new local states, and index them; False if stopped."""
        space = self.space
        begin, end = new.locals
        own = np.arange(begin, end, dtype=np.int32)
        known = space.sends.number[space.pasts.newest[space.locals.past[begin:end]]].sum(axis=1)
        senders = own[(known < space.bounds.sends) & (space.locals.sent[begin:end] < space.per_process)]
        first, *rest = np.array_split(senders, 1 + len(senders) * space.system.width // 10_000)  # to report progress
        if not space.ask_sends(first, self.watch.interrupted, partial(self._file, new)):
            return False
        if any(self._must_stop() or not space.ask_sends(part, self.watch.interrupted) for part in rest):
            return False
        others = own[self.index.locals.frontier[begin:end] != 0] if space.system.has_internal else own[:0]
        internal = space.ask_internals(others, self.watch.interrupted)
        if internal is None:
            return False
        self._enter_answers = partial(self._enter_sends, senders, others, internal)
        return True

    def _enter_sends(self, senders: Array, others: Array, internal: Array) -> None:
        """Build and check the sends of the local states `senders`, and the internal steps of `others`."""
        space = self.space
        first_new = int(space.locals.size[0])
        space.enter_sends(senders)
        others, internal = others[internal >= 0], internal[internal >= 0]
        space.enter_others(others, internal)
        self._make_places()
        if self.judge.active:
            self.judge.judge_own(senders, others)
        if self.symmetry.one_in:
            compare_sends(
                self.compared, self.symmetry, senders, space.choices, space.send_steps, space.rules.dest_bits,
                space.pasts, space.locals, space.steps, space.per_process,
            )  # fmt: skip
        note_sends(
            senders, space.choices.shape[1], space.send_steps, first_new, self.index.locals, self.noted, space.steps,
            space.pasts, space.sends, space.packets, space.local_packets, space.locals,
        )  # fmt: skip
        note_internals(
            others, first_new, self.index.locals, self.noted, space.steps, space.pasts, space.sends, space.packets,
            space.locals,
        )  # fmt: skip

    def _pair(self, new: New) -> bool:
        """Compute the receipts of all compatible pairs with a new member; return False if stopped.

        While the worker process calls the model for one batch, this one stores the previous batch and finds the next.
        """
        batches = self._batches(new)
        pairs = next(batches, None)
        is_done = True
        while pairs is not None and is_done:
            following: list[Array | None] = []

            def meanwhile(following: list[Array | None] = following) -> None:
                self._enter_asked()
                following.append(next(batches, None))

            is_done = self.space.ask_receipts(pairs, self.watch.interrupted, meanwhile)
            if is_done:
                self._enter_answers = partial(self._enter_receipts, pairs)
                is_done = not self._must_stop()
            (pairs,) = following
        self._enter_asked()
        return is_done and not self._must_stop()

    def _enter_asked(self) -> None:
        """Build the local steps for the latest batch of model calls."""
        enter, self._enter_answers = self._enter_answers, nothing
        enter()

    def _enter_receipts(self, pairs: Array) -> None:
        space = self.space
        first_new, first_step = int(space.locals.size[0]), int(space.steps.size[0])
        pairs = self._unblocked(pairs)
        results = space.enter_receipts(pairs)
        self._make_places()
        if self.judge.active:
            self.judge.judge_receipts(pairs, results)
        self.pairs += len(pairs)
        if self.symmetry.one_in:
            only_compared = compare_receipts(
                self.compared, self.symmetry, pairs, results, self.index.locals, space.pasts, space.sends,
                space.packets, space.locals, space.steps, space.per_process,
            )  # fmt: skip
            self.only_compared += only_compared
            self.pairs -= only_compared
            if (
                self.assume_symmetry
                and self.symmetry.one_in == EVERY
                and self.pairs + self.only_compared > ALL_COMPARED
            ):
                self._compare_some()
        note_receives(
            pairs, results, first_new, self.index.locals, self.noted, space.steps, space.pasts, space.sends,
            space.packets, space.locals,
        )  # fmt: skip
        self.holds_back_first |= holds_back_first(pairs, results, space.pasts, space.sends, space.packets, space.locals)
        space.steps.size[0] = first_step  # no pair is met twice, so the next batch may overwrite these steps

    def _unblocked(self, pairs: Array) -> Array:
        """Return the pairs that the channels allow. FIFO needs full pasts to know the packets ahead."""
        space, channel = self.space, self.space.system.channel
        if channel == UNORDERED or (channel == FIFO and space.sends.weight[0] != FULL):
            return pairs
        kept = drop_blocked(
            self.index, pairs, channel, space.receive_answers, space.pasts, space.sends, space.locals, space.packets,
            space.rules,
        )  # fmt: skip
        self.has_blocked |= kept < len(pairs)
        return pairs[:kept]

    def _compare_some(self) -> None:
        """From now on, check symmetry on a sample of the orbits only."""
        space = self.space
        self.symmetry = self.symmetry._replace(one_in=self.compared.one_in)
        drop_compared(self.index.locals, self.symmetry, space.pasts, space.locals)
        self.buffer = Buffer(np.zeros((PAIRS, 2), np.int32), np.zeros(1, np.int64))

    def _batches(self, new: New) -> Iterator[Array]:
        """Yield all compatible pairs with a new member, in batches that fit the buffer."""
        locals_, packets = new.locals, new.packets
        space, dest_bits = self.space, self.space.rules.dest_bits
        room = np.zeros(space.processes, np.int32)

        def new_locals(begin: int) -> int:
            return int(pair_locals(
                self.index, self.buffer, begin, locals_[1], space.pasts, space.sends, space.locals, space.packets,
                dest_bits, space.per_process, self.symmetry, room,
            ))  # fmt: skip

        def new_packets(begin: int) -> int:
            return int(pair_packets(
                self.index, self.buffer, begin, packets[1], locals_[0], space.pasts, space.sends, space.packets,
                self.symmetry, room,
            ))  # fmt: skip

        def late_packets(begin: int) -> int:
            return int(pair_late(
                self.index, self.buffer, begin, locals_[0], packets[0], space.pasts, space.sends, space.locals,
                space.packets,
            ))  # fmt: skip

        yield from self._take(new_locals, *locals_)
        yield from self._take(new_packets, *packets)
        if self._late:
            yield from self._take(late_packets, 0, locals_[0])

    def _take(self, add_pairs: Callable[[int], int], begin: int, end: int) -> Iterator[Array]:
        """Yield the pairs of the objects `begin` to `end - 1`, in batches.

        `add_pairs(i)` fills the buffer starting with object i, and returns the first object that it has not finished.
        """
        while begin < end:
            stopped_at = add_pairs(begin)
            if self.buffer.size[0] == 0 and stopped_at == begin:
                self.buffer = Buffer(np.zeros((2 * len(self.buffer.pairs), 2), np.int32), self.buffer.size)
                continue
            begin = stopped_at
            if self.buffer.size[0]:
                yield self.buffer.pairs[: self.buffer.size[0]].copy()
            self.buffer.size[0] = 0

    @property
    def kept(self) -> Array:
        """A mask of the local states that symmetry reduction retains. Those not yet indexed count as retained."""
        kept = np.ones(int(self.space.locals.size[0]), bool)
        filed = self.index.locals.frontier[: self._filed_locals]
        kept[: self._filed_locals] = (filed != 0) & (filed != COMPARED)
        return kept

    @property
    def local_states(self) -> int:
        """The number of retained local states."""
        return int(np.count_nonzero(self.kept))

    def stood_for(self) -> int | None:
        """Return the number of local states without symmetry reduction; None if the symmetry check failed."""
        compared = self.compared.every if self.symmetry.one_in == EVERY else self.compared.sampled
        if len(np.unique(compared)) > 1:
            return None
        counts = np.zeros(len(self.symmetry.names), np.uint64)
        total = number_stood_for(
            self.symmetry, self.index.frontiers, self.index.locals, self.space.pasts, self.space.locals,
            self._filed_locals, counts,
        )  # fmt: skip
        return int(total) if len(np.unique(counts)) == 1 else None
