"""Stores the results of model calls as integer arrays, and interns the model's states, packets and messages.

A call returns a list of alternative steps. `answers` has one entry for each; it points into `copied` for the *copies*
(packets and control signals) that the step transmits, and into `delivered` for the messages that it delivers. Results
that a worker process computed are renumbered and merged here.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Hashable, Iterable, Sequence
from enum import StrEnum
from typing import NamedTuple, TypeVar

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.identity import freeze
from precede.checker.core.incarnations import tag_of
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.protocols import AtomicDelivery, OptionalStep, messages_in
from precede.checker.support.errors import ModelError
from precede.models import Fact, Joint, Message, Packet, Signal, State, Step
from .local_steps import Copies
from .protocol_tables import ATOMIC, OPTIONAL
from .successors import MAX_ALTERNATIVES
from .tables import Array, CallResults, FactMasks, Messages, Pool, append, reserve

Value = TypeVar("Value", bound=Hashable)

COLUMNS = len(CallResults._fields) - 1
"""The number of integers that one alternative occupies in `CallResults`."""

BITS = [np.uint64(1 << bit) for bit in range(64)]


class _Crashed(StrEnum):
    crashed = "crashed"


CRASHED = _Crashed.crashed
"""The model state of a crashed process, number `CRASHED_ID`. Test with `is`: a model may use the same string."""


class TableSizes(NamedTuple):
    """A snapshot of the lengths of the tables in `ResultStore`."""

    states: int
    copies: int
    messages: int
    answers: int
    copied: int
    delivered: int


class InternedValues(NamedTuple):
    """The model states, copies and messages interned since a snapshot, in the order of their numbers."""

    states: list[State]
    copies: list[Packet | Signal]
    messages: list[Message]


class ResultBlock(NamedTuple):
    """The worker process's results for one block of calls.

    `values` has the first alternative of each call, and `marks` the label coverage. Indices start at 0 in every block.
    """

    answers: Array  # (COLUMNS): the columns of `CallResults`
    copied: Array
    delivered: Array
    values: Array
    marks: dict[bytes, int]


class WorkerReply(NamedTuple):
    """Everything that the worker process returns for one batch.

    `new`: the values that it interned. `most`: the most alternatives, deliveries and packets in one result.
    """

    new: InternedValues
    most: tuple[int, int, int]
    blocks: list[ResultBlock]


class ResultStore:
    """The results of all model calls so far. The arrays are up to date after `flush`."""

    def __init__(
        self, calls: ModelCalls, bounds: Bounds, sets: Sequence[frozenset[int]], words: int, judge_facts: bool
    ) -> None:
        """`sets` are the destination sets by number."""
        self.calls = calls
        self.bounds = bounds
        self.check_facts = judge_facts
        self.states: list[State] = [CRASHED]
        self.copies: list[Packet | Signal] = []
        self.messages: list[Message] = []
        self.no_dependency = -1
        """The entry of `CallResults.depends` for a step without `depends_on`; see `track_delivery_order`."""
        self.max_alternatives = 1
        self.max_delivered = 1
        self.max_transmitted = 1
        self._state_numbers: dict[Hashable, int] = {}
        self._copy_numbers: dict[Hashable, int] = {}
        self._message_numbers: dict[Hashable, int] = {}
        self._set_numbers = {dests: number for number, dests in enumerate(sets)}
        self.answers = CallResults(_empty(), _empty(), _empty(), _empty(), _empty(), _empty(), _empty(), _counter())
        self.copied = Pool(_empty(), _counter())
        self.delivered = Pool(_empty(), _counter())
        self.copy_table = Copies(_empty(), _empty(), _empty(), _counter())
        self.message_table = Messages(_empty(), _empty(), _empty(), _empty(), _counter())
        masks = (0, bounds.processes, words)
        self.state_facts = FactMasks(np.zeros(masks, np.uint64), np.zeros(0, np.uint8), _counter())
        self.copy_facts = FactMasks(np.zeros(masks, np.uint64), np.zeros(0, np.uint8), _counter())
        self._store_facts(self.state_facts, ())
        self.forwards = calls.forwards
        self.kinds = np.zeros(0, np.int32)
        self.first_named = Pool(np.zeros(1, np.int32), np.ones(1, np.int64))
        self.named = Pool(_empty(), _counter())
        """These three are described in `ProtocolTables`."""
        self.max_named = 0
        self._flushed: tuple[int, ...] = (0, 0, 0)
        self._new = array("i")
        self._new_copied: list[int] = []
        self._new_delivered: list[int] = []

    def store(self, alternatives: Sequence[Step]) -> int:
        """Store the result of one call; return the index of its first alternative in `answers`, or -1 if none."""
        if not alternatives:
            return -1
        if len(alternatives) > self.max_alternatives:
            self._update_max_alternatives(len(alternatives))
        first, copied, delivered = self._flushed
        first += len(self._new) // COLUMNS
        last = alternatives[-1]
        for step in alternatives:
            state, packets, messages, depends, _ = step
            depends = self.no_dependency if depends is None else depends
            if type(step) is OptionalStep or type(messages) is AtomicDelivery:
                self._mark_next_answer(step)
            slices = copied + len(self._new_copied), len(packets), delivered + len(self._new_delivered), len(messages)
            self._new.fromlist([self.intern_state(state), 0 if step is last else 1, depends, *slices])
            if packets:
                if len(packets) > self.max_transmitted:
                    self.max_transmitted = len(packets)
                    self.calls.require_few_packets(packets)
                self._new_copied += map(self.intern_copy, packets)
            if messages:
                if len(messages) > self.max_delivered:
                    self.max_delivered = len(messages)
                self._new_delivered += map(self._intern_message, messages)
        return first

    def _mark_next_answer(self, step: Step) -> None:
        """Record that the alternative which is stored next is optional, or delivers atomically."""
        answer = self._flushed[0] + len(self._new) // COLUMNS
        self.calls.delivers_atomically |= type(step.delivered) is AtomicDelivery
        if answer >= len(self.kinds):
            self.kinds = np.pad(self.kinds, (0, answer + 1))
        self.kinds[answer] = OPTIONAL * (type(step) is OptionalStep) | ATOMIC * (type(step.delivered) is AtomicDelivery)

    def store_joint(self, alternatives: Sequence[Joint]) -> list[list[int]]:
        """Intern the model states of each alternative of a joint step, and return their numbers."""
        self._update_max_alternatives(len(alternatives))
        return [[self.intern_state(state) for state in joint.states] for joint in alternatives]

    def _update_max_alternatives(self, count: int) -> None:
        if count > MAX_ALTERNATIVES:
            raise ModelError(f"{self.calls.loaded.name}: more than {MAX_ALTERNATIVES} alternatives in one step")
        self.max_alternatives = max(self.max_alternatives, count)

    def flush(self) -> None:
        """Bring the arrays up to date."""
        listed = self.answers.size[0], self.copy_table.size[0], self.message_table.size[0]
        if not self._new and listed == (self._flushed[0], len(self.copies), len(self.messages)):
            return
        append(self.answers, *np.array(self._new, np.int32).reshape(-1, COLUMNS).T)
        append(self.copied, np.array(self._new_copied, np.int32))
        append(self.delivered, np.array(self._new_delivered, np.int32))
        self._clear_pending()
        self._flushed = tuple(int(table.size[0]) for table in (self.answers, self.copied, self.delivered))
        new = self.copies[int(self.copy_table.size[0]) :]
        payloads = [self._intern_message(c.message) if isinstance(c, Packet) else -1 for c in new]
        append(self.copy_table, _ints([c.sender - 1 for c in new]), _ints([c.to - 1 for c in new]), _ints(payloads))
        if self.forwards:
            named = [[*map(self._intern_message, messages_in(copy.control))] for copy in new]
            self.max_named = max([self.max_named, *map(len, named)])
            append(self.first_named, self.named.size[0] + np.cumsum([*map(len, named)]))
            append(self.named, _ints([message for messages in named for message in messages]))
        new_messages = self.messages[int(self.message_table.size[0]) :]
        dests = _ints([self._set_numbers.get(m.dests, -1) for m in new_messages])
        senders, numbers = _ints([m.sender - 1 for m in new_messages]), _ints([m.number for m in new_messages])
        append(self.message_table, senders, numbers, dests, _ints([tag_of(m) for m in new_messages]))

    @property
    def sizes(self) -> TableSizes:
        """The current lengths of the tables. Call `flush` first."""
        stored = (int(table.size[0]) for table in (self.answers, self.copied, self.delivered))
        return TableSizes(len(self.states), len(self.copies), len(self.messages), *stored)

    def interned_since(self, base: TableSizes) -> InternedValues:
        """Return the values interned since the snapshot `base`."""
        return InternedValues(self.states[base.states :], self.copies[base.copies :], self.messages[base.messages :])

    def replace_since(self, base: TableSizes, known: InternedValues) -> None:
        """Drop the values interned since the snapshot `base`, and intern `known` instead."""
        _truncate(self.states, self._state_numbers, base.states)
        _truncate(self.copies, self._copy_numbers, base.copies)
        _truncate(self.messages, self._message_numbers, base.messages)
        for state in known.states:
            self.intern_state(state)
        for copy in known.copies:
            self.intern_copy(copy)
        for message in known.messages:
            self._intern_message(message)

    def take_block(self, values: list[int]) -> ResultBlock:
        """Move the results stored since the last block into a new block.

        `values` has the first alternative of each call. Interned values keep their numbers until `replace_since`.
        """
        first, copied, delivered = self._flushed
        answers = np.array(self._new, np.int32).reshape(-1, COLUMNS)
        answers[:, 3] -= copied
        answers[:, 5] -= delivered
        entries = _ints([value - first if value >= 0 else value for value in values])
        block = ResultBlock(answers, _ints(self._new_copied), _ints(self._new_delivered), entries, self.calls.marks)
        self._clear_pending()
        self.calls.forget_marks()
        return block

    def _clear_pending(self) -> None:
        self._new = array("i")
        self._new_copied.clear()
        self._new_delivered.clear()

    def build_reply(self, base: TableSizes, blocks: list[ResultBlock]) -> WorkerReply:
        """Pack `blocks` together with the values interned since the snapshot `base`."""
        most = (self.max_alternatives, self.max_delivered, self.max_transmitted)
        return WorkerReply(self.interned_since(base), most, blocks)

    def merge_reply(self, reply: WorkerReply, base: TableSizes) -> list[int]:
        """Merge the results that the worker process computed since the snapshot `base`.

        Returns the local index of each call's first alternative. New values are numbered in the order of first use.
        """
        self.flush()
        now = self.sizes
        answers, copied, delivered, values = _concatenate_blocks(reply.blocks)
        answers[:, 0] = _renumber(answers[:, 0], base.states, reply.new.states, self.intern_state)
        answers[:, 3] += now.copied
        answers[:, 5] += now.delivered
        append(self.answers, *answers.T)
        append(self.copied, _renumber(copied, base.copies, reply.new.copies, self.intern_copy))
        append(self.delivered, _renumber(delivered, base.messages, reply.new.messages, self._intern_message))
        self.flush()
        most = (self.max_alternatives, self.max_delivered, self.max_transmitted)
        self.max_alternatives, self.max_delivered, self.max_transmitted = map(max, most, reply.most)
        for block in reply.blocks:
            self.calls.add_marks(block.marks)
        return [value + now.answers if value >= 0 else value for value in values.tolist()]

    def intern_state(self, state: State) -> int:
        """Return the number of a model state, adding it if it is new."""
        number = self._state_numbers.setdefault(freeze(state), len(self.states))
        if number == len(self.states):
            self.states.append(state)
            if self.check_facts:
                self._store_facts(self.state_facts, self.calls.facts_of_state(state))
        return number

    def intern_copy(self, packet: Packet | Signal) -> int:
        """Return the number of a packet or signal, adding it if it is new."""
        number = self._copy_numbers.setdefault(freeze(packet), len(self.copies))
        if number == len(self.copies):
            self.copies.append(packet)
            if self.check_facts:
                facts = self.calls.facts_of_packet(packet) if isinstance(packet, Packet) else ()
                self._store_facts(self.copy_facts, facts)
        return number

    def _intern_message(self, message: Message) -> int:
        number = self._message_numbers.setdefault(freeze(message), len(self.messages))
        if number == len(self.messages):
            self.messages.append(message)
        return number

    def _store_facts(self, facts: FactMasks, asserted: Iterable[Fact] | None) -> None:
        """Append the asserted facts "this message must still reach this destination" as one bit mask per destination.

        `strange` flags an entry with a fact outside the bounds.
        """
        number = int(facts.size[0])
        processes, per_process = self.bounds.processes, self.bounds.per_process
        if number == len(facts.strange):
            reserve(facts, 1)
        facts.asserted[number] = 0
        facts.strange[number] = 0
        for (sender, count), destination in asserted or ():
            if 1 <= sender <= processes and 1 <= count <= per_process and 1 <= destination <= processes:
                slot = (sender - 1) * per_process + count - 1
                facts.asserted[number, destination - 1, slot >> 6] |= BITS[slot & 63]
            else:
                facts.strange[number] = 1
        facts.size[0] += 1


def _truncate(values: list[Value], numbers: dict[Hashable, int], begin: int) -> None:
    """Drop the interned values with numbers from `begin` on."""
    for value in values[begin:]:
        del numbers[freeze(value)]
    del values[begin:]


def _concatenate_blocks(blocks: list[ResultBlock]) -> tuple[Array, Array, Array, Array]:
    """Concatenate the alternatives, copies, messages and first indices of all blocks."""
    none = ResultBlock(np.zeros((0, COLUMNS), np.int32), _empty(), _empty(), _empty(), {})
    answers, copied, delivered, values = [none.answers], [none.copied], [none.delivered], [none.values]
    entries = first_copied = first_delivered = 0
    for block in blocks:
        answers.append(block.answers + _ints([0, 0, 0, first_copied, 0, first_delivered, 0]))
        copied.append(block.copied)
        delivered.append(block.delivered)
        values.append(np.where(block.values >= 0, block.values + entries, block.values))
        entries += len(block.answers)
        first_copied += len(block.copied)
        first_delivered += len(block.delivered)
    return np.concatenate(answers), np.concatenate(copied), np.concatenate(delivered), np.concatenate(values)


def _renumber(numbers: Array, known: int, new: Sequence[Value], number_of: Callable[[Value], int]) -> Array:
    """Translate the worker process's numbers into ours. Its number `known + i` means `new[i]`."""
    distinct, places = np.unique(numbers, return_index=True)
    by_first_use = distinct[np.argsort(places)]
    mapping = np.arange(known + len(new), dtype=np.int32)
    for number in by_first_use[by_first_use >= known].tolist():
        mapping[number] = number_of(new[number - known])
    return mapping[numbers]


def _empty() -> Array:
    return np.zeros(0, np.int32)


def _ints(values: list[int]) -> Array:
    return np.array(values, np.int32)


def _counter() -> Array:
    return np.zeros(1, np.int64)
