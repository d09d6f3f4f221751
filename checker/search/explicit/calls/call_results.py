"""Stores the results of calls of the Python model as integer arrays, which kernels can read.

Suppose that a model answers "go to state s, transmit the packets x and y, and deliver m". Its row in `answers` then has
the number of s, the slice of `copied` with the numbers of x and y, and the slice of `delivered` with the number of m.

A result takes one of two ways:
- The main process makes the call, and `store` adds the result to the pending ones.
- A worker process makes a request block of calls, into an empty store of its own (`for_block`). It sends that store's
  contents (`export_block`), and the main process renumbers them and adds them to the pending ones (`merge_block`).

`flush` then moves all pending results into the arrays at once, since appending to NumPy arrays one by one is slow.
"""

from array import array
from collections.abc import Callable, Hashable, Iterator, Sequence
from copy import copy as shallow_copy
from dataclasses import dataclass, field
from functools import partial
from itertools import chain, count
from typing import Any, NamedTuple

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.identity import freeze
from precede.checker.core.incarnations import tag_of
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.model_calls.code_analysis.key_layouts import KeyLayouts
from precede.checker.core.protocols import AtomicDelivery, OptionalStep, messages_in
from precede.checker.core.value_keys import KeyCodec
from precede.checker.support.errors import ImpureModel, ModelError, PropertyError
from precede.models import Joint, Message, Packet, Signal, State, Step
from ..states.actions import MAX_ALTERNATIVES
from ..steps.protocol_tables import ATOMIC, OPTIONAL, RAISES
from ..storage.allocation import append, new_table
from ..storage.fact_masks import NO_COPY, FactStore
from ..storage.step_tables import NO_ANSWER, Copies
from ..storage.tables import (
    DELIVERY_COUNT,
    DEPENDS,
    FIRST_COPY,
    FIRST_DELIVERY,
    RESULT_COLUMNS,
    STATE,
    Array,
    CallResults,
    Messages,
    Pool,
)
from ..storage.value_tables import CRASHED_KEY, ValueTable

MAX_RECENT_MESSAGES = 1 << 12
"""The most message objects that are recognised by their address."""

NO_MESSAGE = -1
"""In place of a copy's message: it is a signal."""
HEADER_COLUMNS = 3
SENDER, RECEIVER, MESSAGE = range(HEADER_COLUMNS)
"""The header of a copy: its entry in `ResultStore.copy_table`."""


@dataclass(slots=True)
class PendingResults:
    """Results that are not in the arrays yet. The rows of `answers` and of `headers` lie one after another."""

    answers: array[int] = field(default_factory=partial(array, "i"))
    copied: array[int] = field(default_factory=partial(array, "i"))
    delivered: array[int] = field(default_factory=partial(array, "i"))
    kinds: dict[int, int] = field(default_factory=dict)
    """By row of `answers`, for the few that have any: the bits OPTIONAL (the step need never be taken), ATOMIC (it
    delivers a set of messages at once) and RAISES (the call has raised an exception)."""
    headers: array[int] = field(default_factory=partial(array, "i"))
    """The header of each new copy."""
    named: list[list[int]] = field(default_factory=list)
    """If the model forwards: for each new copy, the messages in its control information."""


class Positions(NamedTuple):
    """A number of entries in each of the arrays `answers`, `copied` and `delivered`."""

    answers: int
    copied: int
    delivered: int


class ResultBlock(NamedTuple):
    """The results of one block of calls, as stored by a worker process. Its numbers and indices are its own."""

    values: Sequence[int]  # what `StateSpace.make_calls` returned
    results: PendingResults
    states: list[Any]  # this and the next two: the keys of the values that the results have added
    copies: list[Any]
    messages: list[Any]
    max_alternatives: int  # of one call
    max_delivered: int  # this and the next: of one step
    max_transmitted: int


class ResultStore:
    """The results of all model calls so far, with the interned `states`, `copies` and `messages`.

    The kernels' arrays are up to date after `flush`.
    """

    def __init__(
        self, calls: ModelCalls, bounds: Bounds, sets: Sequence[frozenset[int]], words: int, judge_facts: bool
    ) -> None:
        """`sets` are the destination sets by number, and `words` the 64-bit words in a mask of messages.

        With `judge_facts`, the store also keeps the facts that each state and copy asserts, for Minimality.
        """
        self.calls = calls
        self.codec = KeyCodec()
        self._layouts = KeyLayouts(self.codec, calls.variables)
        self.keeps_objects = False
        """Whether even mutable states are stored as the model has returned them, and not only as keys."""
        self.check_facts = judge_facts
        self.forwards = calls.forwards
        """Whether the model passes on or delivers messages that it finds in a packet's control information."""
        self.no_dependency = -1
        """The entry in the column DEPENDS for a step without `depends_on`; see `track_delivery_order`."""
        self.defers_failures = False
        """Whether an exception of the model or of a property is stored with its step, instead of being raised."""
        self.failure: ModelError | PropertyError | None = None
        """The latest exception that was deferred."""
        self._set_numbers = {dests: number for number, dests in enumerate(sets)}
        self._start_tables([CRASHED_KEY], [])

        self.answers = new_table(CallResults, rows=(RESULT_COLUMNS,))
        self.copied = new_table(Pool)  # the copies that the steps transmit
        self.delivered = new_table(Pool)  # the messages that they deliver
        self.copy_table = new_table(Copies)  # the header of each copy
        self.message_table = new_table(Messages)
        self.kinds = _ints([])  # for each row of `answers`: see `PendingResults.kinds`
        # The control information of copy c has the messages `named[first_named[c] : first_named[c + 1]]`.
        self.first_named = new_table(Pool, has_null=True)
        self.named = new_table(Pool)
        self.max_named = 0  # the most messages in one copy
        self.facts = FactStore(bounds, words)

    def _start_tables(self, states: Sequence[Any], copies: Sequence[Any]) -> None:
        """Begin with no results, and with the states and copies that have these keys."""
        encode = _key_of_program_value if self.calls.program else self.codec.encode
        identity = self.calls.identity  # its keys cannot be decoded either, so such a model has no workers
        state_key, copy_key = (identity.freeze_state, identity.freeze_packet) if identity else (encode, encode)
        self.states: ValueTable[State] = ValueTable(state_key, self._layouts, states)
        self.copies: ValueTable[Packet | Signal] = ValueTable(copy_key, self._layouts, copies)
        self.messages: ValueTable[Message] = ValueTable(encode, self._layouts, ())
        self.max_alternatives = self.max_delivered = self.max_transmitted = 1
        self._pending = PendingResults()
        self._flushed = Positions(0, 0, 0)  # how much is in the arrays already
        self._number_at_address: dict[int, int] = {}  # by `id` of a message
        self._recent_messages: list[Message] = []
        """The messages of `_number_at_address`. They are kept alive, so that Python does not reuse their addresses."""

    @property
    def passes_keys(self) -> bool:
        """Whether the calls get mutable states as keys."""
        return self.calls.takes_stored_states and not self.keeps_objects

    def get_argument(self, state: int) -> State:
        """Return a model state in the form in which a call takes it fastest. Only `ModelCalls` can use that."""
        return self.states.get_stored(state) if self.passes_keys else self.states[state]

    def get_arguments(self, states: list[int]) -> Iterator[State]:
        """Like `get_argument`, for many states."""
        return map(self.states.get_stored, states) if self.passes_keys else self.states.values_of(states)

    # Storing the result of one call

    def store(self, alternatives: Sequence[Step]) -> int:
        """Store the result of one call; return the index of its first alternative in `answers`, or NO_ANSWER."""
        if not alternatives:
            return NO_ANSWER
        if len(alternatives) > self.max_alternatives:
            self._update_max_alternatives(len(alternatives))
        pending, flushed, last = self._pending, self._flushed, alternatives[-1]
        first = flushed.answers + len(pending.answers) // RESULT_COLUMNS
        for step in alternatives:
            state, packets, messages, depends_on, _ = step
            if type(step) is OptionalStep or type(messages) is AtomicDelivery:
                pending.kinds[self._next_positions().answers] = _kind_of(step)
            pending.answers.fromlist(
                [
                    self.states.intern(state),  # STATE
                    step is not last,  # MORE
                    self.no_dependency if depends_on is None else depends_on,  # DEPENDS
                    flushed.copied + len(pending.copied),  # FIRST_COPY
                    len(packets),  # COPY_COUNT
                    flushed.delivered + len(pending.delivered),  # FIRST_DELIVERY
                    len(messages),  # DELIVERY_COUNT
                ]
            )
            if packets:
                if len(packets) > self.max_transmitted:
                    self.max_transmitted = len(packets)
                    self.calls.require_few_packets(packets)
                pending.copied.extend(map(self.intern_copy, packets))
            if len(messages) > self.max_delivered:
                self.max_delivered = len(messages)
            for message in messages:
                pending.delivered.append(self._intern_message(message))
        return first

    def receive_plainly(self, states: list[int], packets: list[Any], interrupted: Callable[[], bool]) -> list[int]:
        """Make and store the first of these calls of `receive`, as far as they are plain; return as `store` does."""
        calls = [*zip(self.states.list_buildable_keys(states), packets, strict=True)]
        receipts = self.calls.receive_plainly(self._layouts, calls, interrupted)
        pending, first = self._pending, self._next_positions()
        if taken := [*filter(None, receipts)]:
            keys, deliveries = zip(*taken, strict=True)
            counts = np.fromiter(map(len, deliveries), np.int32, len(taken))
            rows = np.zeros((len(taken), RESULT_COLUMNS), np.int32)
            rows[:, STATE] = self.states.intern_keys(keys)
            rows[:, DEPENDS], rows[:, FIRST_COPY] = self.no_dependency, first.copied
            rows[:, FIRST_DELIVERY], rows[:, DELIVERY_COUNT] = first.delivered + np.cumsum(counts) - counts, counts
            pending.answers.frombytes(rows.tobytes())
            pending.delivered.extend(map(self._intern_message, chain.from_iterable(deliveries)))
            self.max_delivered = max(self.max_delivered, int(counts.max()))
        indices = count(first.answers)
        return [next(indices) if receipt else NO_ANSWER for receipt in receipts]

    def store_failure(self, error: ModelError) -> int:
        """Like `store`, for a call that has raised `error`; see `defer`."""
        self.defer(error)
        answer = self._next_positions().answers
        self._pending.answers.fromlist([0] * RESULT_COLUMNS)
        self._pending.kinds[answer] = RAISES
        return answer

    def defer(self, error: ModelError | PropertyError) -> None:
        """Keep an exception until a search takes its step, or raise it now if this store defers none.

        An impure model is always reported at once: it invalidates other results, and a repetition may not show it.
        """
        if not self.defers_failures or isinstance(error, ImpureModel):
            raise error
        self.failure = error

    def store_joint(self, alternatives: Sequence[Joint]) -> list[list[int]]:
        """Intern the model states of each alternative of a joint step, and return their numbers."""
        self._update_max_alternatives(len(alternatives))
        return [[self.states.intern(state) for state in joint.states] for joint in alternatives]

    def intern_copy(self, copy: Packet | Signal) -> int:
        """Return the number of a copy. A new one gets its header now, so that no other process need decode it."""
        known = len(self.copies.keys)
        number = self.copies.intern(copy)
        if number == known:
            message = self._intern_message(copy.message) if isinstance(copy, Packet) else NO_MESSAGE
            self._pending.headers.fromlist([copy.sender - 1, copy.to - 1, message])
            if self.forwards:
                self._pending.named.append([self._intern_message(named) for named in messages_in(copy.control)])
        return number

    def compute_facts(self, state: int, copy: int) -> int:
        """Ask the model for the facts of a request of `FactStore.list_missing`, and return them packed."""
        try:
            if copy == NO_COPY:
                facts = self.calls.facts_of_state(self.get_argument(state))
            else:
                packet = self.copies[copy]
                facts = self.calls.facts_of_packet(packet) if isinstance(packet, Packet) else None
        except ModelError as error:
            self.defer(error)
            return self.facts.pack_failure()
        return self.facts.pack(facts or ())

    def _intern_message(self, message: Message) -> int:
        """Return the number of a message. Most are the very object that an earlier call had, which saves encoding."""
        number = self._number_at_address.get(id(message))
        if number is None:
            if len(self._recent_messages) >= MAX_RECENT_MESSAGES:
                self._number_at_address, self._recent_messages = {}, []
            number = self._number_at_address[id(message)] = self.messages.intern(message)
            self._recent_messages.append(message)
        return number

    def _next_positions(self) -> Positions:
        """Return the indices that the next result will have in the arrays."""
        pending, flushed = self._pending, self._flushed
        return Positions(
            flushed.answers + len(pending.answers) // RESULT_COLUMNS,
            flushed.copied + len(pending.copied),
            flushed.delivered + len(pending.delivered),
        )

    def _update_max_alternatives(self, number: int) -> None:
        if number > MAX_ALTERNATIVES:
            raise ModelError(f"{self.calls.loaded.name}: more than {MAX_ALTERNATIVES} alternatives in one step")
        self.max_alternatives = max(self.max_alternatives, number)

    # Moving the pending results into the arrays

    def flush(self) -> None:
        """Bring the arrays up to date, except for the facts."""
        pending = self._pending
        if not pending.answers and not pending.headers:
            return
        self._flushed, self._pending = self._next_positions(), PendingResults()
        append(self.answers, _ints(pending.answers).reshape(-1, RESULT_COLUMNS))
        append(self.copied, _ints(pending.copied))
        append(self.delivered, _ints(pending.delivered))
        append(self.copy_table, *_ints(pending.headers).reshape(-1, HEADER_COLUMNS).T)
        if pending.kinds:
            self._flush_kinds(pending.kinds)
        if pending.named:
            self._flush_named(pending.named)
        self._flush_messages()

    def _flush_kinds(self, kinds: dict[int, int]) -> None:
        last = max(kinds)
        if last >= len(self.kinds):
            self.kinds = np.pad(self.kinds, (0, last + 1))  # about doubles its length, so that it is seldom copied
        self.kinds[list(kinds)] = list(kinds.values())
        if any(kind & ATOMIC for kind in kinds.values()):
            self.calls.delivers_atomically = True

    def _flush_named(self, named: list[list[int]]) -> None:
        lengths = [len(messages) for messages in named]
        self.max_named = max(self.max_named, *lengths)
        append(self.first_named, self.named.size[0] + np.cumsum(lengths))
        append(self.named, _ints(list(chain.from_iterable(named))))

    def _flush_messages(self) -> None:
        new = self.messages[int(self.message_table.size[0]) :]
        append(
            self.message_table,
            _ints([message.sender - 1 for message in new]),
            _ints([message.number for message in new]),
            _ints([self._set_numbers.get(message.dests, -1) for message in new]),
            _ints([tag_of(message) for message in new]),
        )

    # The request blocks of worker processes

    def for_block(self, states: Sequence[Any], copies: Sequence[Any]) -> ResultStore:
        """Return an empty store for one request block of calls on the values with these keys. Never flush it."""
        store = shallow_copy(self)
        store._start_tables(states, copies)
        store.defers_failures = False  # the main process repeats a request block in which a call raises
        return store

    def export_block(self, values: list[int], states: int, copies: int) -> ResultBlock:
        """Return the contents of a store that `for_block` made with so many states and copies."""
        most = self.max_alternatives, self.max_delivered, self.max_transmitted
        new_states, new_copies = self.states.keys[states:], self.copies.keys[copies:]
        return ResultBlock(values, self._pending, new_states, new_copies, self.messages.keys, *most)

    def merge_block(self, block: ResultBlock, states: Array, copies: Array) -> list[int]:
        """Store the results of a request block as if `store` were called for each, and return what it would.

        `states` and `copies` are our numbers for the values with which the block's store began.
        """
        pending, results, first = self._pending, block.results, self._next_positions()
        # Each of these arrays maps the request block's numbers to ours.
        our_states = np.concatenate([states, self.states.intern_keys(block.states)])
        our_messages = self.messages.intern_keys(block.messages)
        our_copies = np.concatenate([copies, self._merge_copies(block, our_messages)])

        answers = _ints(results.answers).reshape(-1, RESULT_COLUMNS)
        answers[:, STATE] = our_states[answers[:, STATE]]
        answers[:, FIRST_COPY] += first.copied
        answers[:, FIRST_DELIVERY] += first.delivered
        pending.answers.frombytes(answers.tobytes())
        pending.copied.frombytes(our_copies[np.asarray(results.copied)].astype(np.int32).tobytes())
        pending.delivered.frombytes(our_messages[np.asarray(results.delivered)].tobytes())
        pending.kinds |= {first.answers + answer: kind for answer, kind in results.kinds.items()}

        self.max_alternatives = max(self.max_alternatives, block.max_alternatives)
        self.max_delivered = max(self.max_delivered, block.max_delivered)
        self.max_transmitted = max(self.max_transmitted, block.max_transmitted)
        values = np.array(block.values, np.int64)
        indices: list[int] = np.where(values == NO_ANSWER, NO_ANSWER, values + first.answers).tolist()
        return indices

    def _merge_copies(self, block: ResultBlock, our_messages: Array) -> Array:
        """Intern the copies that a block has added, and return their numbers. Those new to us get their headers."""
        known = len(self.copies)
        numbers = self.copies.intern_keys(block.copies)
        if len(self.copies) > known:
            new = np.flatnonzero(numbers >= known)
            headers = _ints(block.results.headers).reshape(-1, HEADER_COLUMNS)[new]
            has_message = headers[:, MESSAGE] != NO_MESSAGE
            headers[has_message, MESSAGE] = our_messages[headers[has_message, MESSAGE]]
            self._pending.headers.frombytes(headers.tobytes())
            if self.forwards:
                self._pending.named += [our_messages[block.results.named[place]].tolist() for place in new]
        return numbers


def _kind_of(step: Step) -> int:
    """Return the bits of `ProtocolTables.kinds` for a step."""
    optional = OPTIONAL if type(step) is OptionalStep else 0
    atomic = ATOMIC if type(step.delivered) is AtomicDelivery else 0
    return optional | atomic


def _key_of_program_value(value: Any) -> Hashable:
    """Return a key that cannot be decoded: a program's values stay in this process. A tuple is never CRASHED_KEY."""
    return (freeze(value),)


def _ints(values: Sequence[int]) -> Array:
    return np.array(values, np.int32)
