"""Stores the results of model calls as integer arrays, and interns the model's states, packets and messages.

A call returns a list of alternative steps. `answers` has one entry for each; it points into `copied` for the *copies*
(packets and control signals) that the step transmits, and into `delivered` for the messages that it delivers. A worker
process stores each block of calls in a `ResultStore` of its own, which is renumbered and merged here.
"""

from __future__ import annotations

from array import array
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from copy import copy as shallow_copy
from enum import StrEnum
from itertools import count, repeat
from typing import Any, NamedTuple, TypeVar, overload

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.identity import freeze
from precede.checker.core.incarnations import tag_of
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.protocols import AtomicDelivery, OptionalStep, messages_in
from precede.checker.core.value_keys import KeyCodec
from precede.checker.support.errors import ImpureModel, ModelError, PropertyError
from precede.models import Fact, Joint, Message, Packet, Signal, State, Step
from .local_checks import FACTS_FAILED
from .local_steps import Copies
from .protocol_tables import ATOMIC, OPTIONAL, RAISES
from .successors import MAX_ALTERNATIVES
from .tables import (
    FIRST_COPY,
    FIRST_DELIVERY,
    RESULT_COLUMNS,
    STATE,
    Array,
    CallResults,
    FactMasks,
    Messages,
    Pool,
    append,
)

Value = TypeVar("Value")

MAX_RECENT_MESSAGES = 1 << 12
_ENCODED: Any = object()
"""Stands for a value of which only the key is stored."""


class _Crashed(StrEnum):
    crashed = "crashed"


CRASHED = _Crashed.crashed
"""The model state of a crashed process, number `CRASHED_ID`. Test with `is`: a model may use the same string."""


class ValueTable(Sequence[Value]):
    """Interned values by number. One that was added as a key is decoded when it is first read."""

    def __init__(self, encode: Callable[[Any], Hashable], codec: KeyCodec, keys: Sequence[Any], keeps: bool) -> None:
        """The table starts with the values of `keys`. Unless it `keeps` the values, `intern` stores only their keys."""
        self._encode, self._decode, self._keeps = encode, codec.decode, keeps
        self.keys = list(keys)
        self._values: list[Any] = [_ENCODED] * len(keys)
        self._numbers = dict(zip(keys, range(len(keys)), strict=True))

    def __len__(self) -> int:
        return len(self.keys)

    @overload
    def __getitem__(self, number: int) -> Value: ...
    @overload
    def __getitem__(self, number: slice) -> list[Value]: ...
    def __getitem__(self, number: Any) -> Any:
        value = self._values[number]
        if value is _ENCODED:
            value = self._values[number] = self._decode(self.keys[number]) if self.keys[number] else CRASHED
        elif type(number) is slice:
            return [self[index] for index in range(len(self))[number]]
        return value

    def intern(self, value: Value) -> int:
        """Return the number of a value, adding it if it is new."""
        key, keys = self._encode(value), self.keys
        number = self._numbers.setdefault(key, len(keys))
        if number == len(keys):
            keys.append(key)
            self._values.append(value if self._keeps else _ENCODED)
        return number

    def intern_keys(self, keys: list[Any]) -> Array:
        """Like `intern`, for the distinct keys of several values."""
        numbers = np.fromiter(map(self._numbers.get, keys, repeat(-1)), np.int32, len(keys))
        places = np.flatnonzero(numbers < 0)
        new, first = [keys[place] for place in places.tolist()], len(self.keys)
        numbers[places] = np.arange(first, first + len(new))
        self._numbers.update(zip(new, count(first)))
        self.keys += new
        self._values += [_ENCODED] * len(new)
        return numbers

    def values_of(self, numbers: list[int]) -> Iterator[Value]:
        """Return the values with these numbers; faster than reading them one by one."""
        deque(map(self.__getitem__, set(numbers)), maxlen=0)
        return map(self._values.__getitem__, numbers)

    def keys_of(self, numbers: Array) -> list[Any]:
        """Return the keys of the values with these numbers."""
        return list(map(self.keys.__getitem__, numbers.tolist()))


class ResultBlock(NamedTuple):
    """The results of one block of calls, as stored by a worker process. Its numbers and indices are its own.

    `values` is what `StateSpace.make_calls` returned. `states`, `copies` and `messages` are the keys of the values that
    the results added; `headers` and `named` describe those copies. `most`: the most alternatives, deliveries and
    packets in one result.
    """

    values: Sequence[int]
    answers: array[int]
    copied: array[int]
    delivered: array[int]
    kinds: dict[int, int]
    headers: array[int]
    named: list[list[int]]
    states: list[Any]
    copies: list[Any]
    messages: list[Any]
    most: tuple[int, int, int]


class ResultStore:
    """The results of all model calls so far. The arrays are up to date after `flush`."""

    def __init__(
        self, calls: ModelCalls, bounds: Bounds, sets: Sequence[frozenset[int]], words: int, judge_facts: bool
    ) -> None:
        """`sets` are the destination sets by number."""
        self.calls = calls
        self.bounds = bounds
        self.check_facts = judge_facts
        self.codec = KeyCodec()
        self._words = words
        self._start_tables([b""], [], keeps_values=True)
        self.no_dependency = -1
        """The entry in the column DEPENDS for a step without `depends_on`; see `track_delivery_order`."""
        self._set_numbers = {dests: number for number, dests in enumerate(sets)}
        self.answers = CallResults(np.zeros((0, RESULT_COLUMNS), np.int32), _counter())
        self.copied = Pool(_empty(), _counter())
        self.delivered = Pool(_empty(), _counter())
        self.copy_table = Copies(_empty(), _empty(), _empty(), _counter())
        self.message_table = Messages(_empty(), _empty(), _empty(), _empty(), _counter())
        masks = (0, bounds.processes, words)
        self.state_facts = FactMasks(np.zeros(masks, np.uint64), np.zeros(0, np.uint8), _counter())
        self.copy_facts = FactMasks(np.zeros(masks, np.uint64), np.zeros(0, np.uint8), _counter())
        self.store_facts([0], 1)
        self.forwards = calls.forwards
        self.kinds = np.zeros(0, np.int32)
        self.first_named = Pool(np.zeros(1, np.int32), np.ones(1, np.int64))
        self.named = Pool(_empty(), _counter())
        """These three are described in `ProtocolTables`."""
        self.max_named = 0
        self.defers_failures = False
        """Whether an exception of the model or of a property is stored with its step, instead of being raised."""
        self.failure: ModelError | PropertyError | None = None
        """The latest exception that was deferred."""

    def _start_tables(self, states: Sequence[Any], copies: Sequence[Any], keeps_values: bool) -> None:
        """Begin with no results, and the values that have these keys. The empty key stands for CRASHED."""
        encode = _key_in_this_process if self.calls.program else self.codec.encode
        self.states: ValueTable[State] = ValueTable(encode, self.codec, states, keeps_values)
        self.copies: ValueTable[Packet | Signal] = ValueTable(encode, self.codec, copies, keeps_values)
        self.messages: ValueTable[Message] = ValueTable(encode, self.codec, (), keeps_values)
        self._recent_messages: dict[int, tuple[int, Message]] = {}
        self.max_alternatives = self.max_delivered = self.max_transmitted = 1
        self._flushed: tuple[int, ...] = (0, 0, 0)
        self._clear_pending()

    def store(self, alternatives: Sequence[Step]) -> int:
        """Store the result of one call; return the index of its first alternative in `answers`, or -1 if none."""
        if not alternatives:
            return -1
        if len(alternatives) > self.max_alternatives:
            self._update_max_alternatives(len(alternatives))
        new, new_copied, new_delivered = self._new, self._new_copied, self._new_delivered
        first, copied, delivered = self._flushed
        first += len(new) // RESULT_COLUMNS
        last = alternatives[-1]
        for step in alternatives:
            state, packets, messages, depends, _ = step
            depends = self.no_dependency if depends is None else depends
            if type(step) is OptionalStep or type(messages) is AtomicDelivery:
                self._mark_next_answer(step)
            new.fromlist([
                self.states.intern(state), step is not last, depends, copied + len(new_copied), len(packets),
                delivered + len(new_delivered), len(messages),
            ])  # fmt: skip
            if packets:
                if len(packets) > self.max_transmitted:
                    self.max_transmitted = len(packets)
                    self.calls.require_few_packets(packets)
                new_copied.extend(map(self.intern_copy, packets))
            if messages:
                if len(messages) > self.max_delivered:
                    self.max_delivered = len(messages)
                for message in messages:
                    recent = self._recent_messages.get(id(message))
                    new_delivered.append(recent[0] if recent else self._intern_message(message))
        return first

    def defer(self, error: ModelError | PropertyError) -> None:
        """Keep an exception until a search takes its step, or raise it now if this store defers none.

        An impure model is always reported at once: it invalidates other results, and a repetition may not show it.
        """
        if not self.defers_failures or isinstance(error, ImpureModel):
            raise error
        self.failure = error

    def store_failure(self, error: ModelError) -> int:
        """Like `store`, for a call that has raised `error`; see `defer`."""
        self.defer(error)
        answer = self._flushed[0] + len(self._new) // RESULT_COLUMNS
        self._new.fromlist([0] * RESULT_COLUMNS)
        self._new_kinds[answer] = RAISES
        return answer

    def intern_copy(self, copy: Packet | Signal) -> int:
        """Return the number of a copy. A new one gets its header now, so that no other process need decode it."""
        known = len(self.copies.keys)
        if (number := self.copies.intern(copy)) == known:
            payload = self._intern_message(copy.message) if isinstance(copy, Packet) else -1
            self._new_headers.fromlist([copy.sender - 1, copy.to - 1, payload])
            if self.forwards:
                self._new_named.append([*map(self._intern_message, messages_in(copy.control))])
        return number

    def _mark_next_answer(self, step: Step) -> None:
        """Record that the alternative which is stored next is optional, or delivers atomically."""
        answer = self._flushed[0] + len(self._new) // RESULT_COLUMNS
        is_optional, is_atomic = type(step) is OptionalStep, type(step.delivered) is AtomicDelivery
        self._new_kinds[answer] = OPTIONAL * is_optional | ATOMIC * is_atomic

    def store_joint(self, alternatives: Sequence[Joint]) -> list[list[int]]:
        """Intern the model states of each alternative of a joint step, and return their numbers."""
        self._update_max_alternatives(len(alternatives))
        return [[*map(self.states.intern, joint.states)] for joint in alternatives]

    def _update_max_alternatives(self, count: int) -> None:
        if count > MAX_ALTERNATIVES:
            raise ModelError(f"{self.calls.loaded.name}: more than {MAX_ALTERNATIVES} alternatives in one step")
        self.max_alternatives = max(self.max_alternatives, count)

    def flush(self) -> None:
        """Bring the arrays up to date, except for the facts."""
        if not self._new and not self._new_headers:
            return
        append(self.answers, np.array(self._new, np.int32).reshape(-1, RESULT_COLUMNS))
        append(self.copied, np.array(self._new_copied, np.int32))
        append(self.delivered, np.array(self._new_delivered, np.int32))
        if self._new_kinds:
            if (last := max(self._new_kinds)) >= len(self.kinds):
                self.kinds = np.pad(self.kinds, (0, last + 1))
            self.kinds[list(self._new_kinds)] = list(self._new_kinds.values())
            self.calls.delivers_atomically |= any(kind & ATOMIC for kind in self._new_kinds.values())
        append(self.copy_table, *np.array(self._new_headers, np.int32).reshape(-1, 3).T)
        if named := self._new_named:
            self.max_named = max([self.max_named, *map(len, named)])
            append(self.first_named, self.named.size[0] + np.cumsum([*map(len, named)]))
            append(self.named, _ints([message for messages in named for message in messages]))
        self._clear_pending()
        self._flushed = tuple(int(table.size[0]) for table in (self.answers, self.copied, self.delivered))
        new_messages = self.messages[int(self.message_table.size[0]) :]
        dests = _ints([self._set_numbers.get(m.dests, -1) for m in new_messages])
        senders, numbers = _ints([m.sender - 1 for m in new_messages]), _ints([m.number for m in new_messages])
        append(self.message_table, senders, numbers, dests, _ints([tag_of(m) for m in new_messages]))

    def _clear_pending(self) -> None:
        self._new, self._new_copied, self._new_delivered = array("i"), array("i"), array("i")
        self._new_kinds: dict[int, int] = {}
        self._new_headers = array("i")
        """For each new copy, its entry in `copy_table`."""
        self._new_named: list[list[int]] = []
        """If the model forwards: for each new copy, the messages in its control information."""

    def _intern_message(self, message: Message) -> int:
        """Return the number of a message. Most are the very object that an earlier call was given."""
        if (entry := self._recent_messages.get(id(message))) is None:
            if len(self._recent_messages) >= MAX_RECENT_MESSAGES:
                self._recent_messages.clear()
            entry = self._recent_messages[id(message)] = self.messages.intern(message), message
        return entry[0]

    def for_block(self, states: Sequence[Any], copies: Sequence[Any]) -> ResultStore:
        """Return an empty store for one block of calls on the values with these keys. Never flush it."""
        store = shallow_copy(self)
        store._start_tables(states, copies, keeps_values=False)
        store.defers_failures = False  # the main process repeats a block in which a call raises
        return store

    def export_block(self, values: list[int], states: int, copies: int) -> ResultBlock:
        """Return the contents of a store that `for_block` made with so many states and copies."""
        new = self.states.keys[states:], self.copies.keys[copies:], self.messages.keys
        most = self.max_alternatives, self.max_delivered, self.max_transmitted
        steps = self._new, self._new_copied, self._new_delivered, self._new_kinds
        return ResultBlock(values, *steps, self._new_headers, self._new_named, *new, most)

    def merge_block(self, block: ResultBlock, states: Array, copies: Array) -> list[int]:
        """Store the results of a block as if `store` were called for each, and return what it would.

        `states` and `copies` are our numbers for the values with which the block's store began.
        """
        first = self._flushed[0] + len(self._new) // RESULT_COLUMNS
        answers = np.array(block.answers, np.int32).reshape(-1, RESULT_COLUMNS)
        answers[:, STATE] = np.concatenate([states, self.states.intern_keys(block.states)])[answers[:, STATE]]
        answers[:, FIRST_COPY] += self._flushed[1] + len(self._new_copied)
        answers[:, FIRST_DELIVERY] += self._flushed[2] + len(self._new_delivered)
        messages = self.messages.intern_keys(block.messages)
        copied = np.concatenate([copies, self._merge_copies(block, messages)])[np.asarray(block.copied)]
        self._new.frombytes(answers.tobytes())
        self._new_copied.frombytes(copied.astype(np.int32).tobytes())
        self._new_delivered.frombytes(messages[np.asarray(block.delivered)].tobytes())
        self._new_kinds |= {first + answer: kind for answer, kind in block.kinds.items()}
        most = self.max_alternatives, self.max_delivered, self.max_transmitted
        self.max_alternatives, self.max_delivered, self.max_transmitted = map(max, most, block.most)
        values = np.array(block.values, np.int64)
        return np.where(values >= 0, values + first, values).tolist()  # type: ignore[no-any-return]

    def _merge_copies(self, block: ResultBlock, messages: Array) -> Array:
        """Intern the copies that a block has added, and return their numbers. `messages` are those of its messages."""
        known = len(self.copies)
        numbers = self.copies.intern_keys(block.copies)
        if len(self.copies) > known:
            new = np.flatnonzero(numbers >= known)
            headers = np.array(block.headers, np.int32).reshape(-1, 3)[new]
            headers[:, 2] = np.append(messages, -1)[headers[:, 2]]  # a signal keeps its -1
            self._new_headers.frombytes(headers.tobytes())
            if self.forwards:
                self._new_named += [messages[block.named[place]].tolist() for place in new]
        return numbers

    def list_missing_facts(self) -> Array:
        """Return a request for each value whose facts are not stored: (state, -1), and then (0, copy)."""
        states = np.arange(self.state_facts.size[0], len(self.states), dtype=np.int32)
        copies = np.arange(self.copy_facts.size[0], len(self.copies), dtype=np.int32)
        requests = np.zeros((len(states) + len(copies), 2), np.int32)
        requests[: len(states), 0], requests[: len(states), 1], requests[len(states) :, 1] = states, -1, copies
        return requests

    def compute_facts(self, state: int, copy: int) -> int:
        """Return the facts "this message must still reach this destination" of a state or (`copy` >= 0) a copy.

        The result has one mask of messages for each destination, and then one bit for a fact outside the bounds.
        """
        processes, per_process, width, bits = self.bounds.processes, self.bounds.per_process, 64 * self._words, 0
        asserted: Iterable[Fact] | None = ()
        try:
            if copy < 0:
                asserted = self.calls.facts_of_state(self.states[state])
            elif isinstance(packet := self.copies[copy], Packet):
                asserted = self.calls.facts_of_packet(packet)
        except ModelError as error:
            self.defer(error)
            return FACTS_FAILED << processes * width
        for (sender, number), destination in asserted or ():
            if 1 <= sender <= processes and 1 <= number <= per_process and 1 <= destination <= processes:
                bits |= 1 << int((destination - 1) * width + (sender - 1) * per_process + number - 1)
            else:
                bits |= 1 << processes * width
        return bits

    def store_facts(self, results: Sequence[int], states: int) -> None:
        """Append results of `compute_facts`; the first `states` belong to states, and the others to copies."""
        processes = self.bounds.processes
        length = processes * self._words + 1
        words = np.frombuffer(b"".join([bits.to_bytes(8 * length, "little") for bits in results]), "<u8")
        for facts, own in zip(
            (self.state_facts, self.copy_facts), np.split(words.reshape(-1, length), [states]), strict=True
        ):
            append(facts, own[:, :-1].reshape(-1, processes, self._words), own[:, -1])


def _key_in_this_process(value: Any) -> Hashable:
    """Return a key that cannot be decoded, for the values of a program. It differs from that of CRASHED."""
    return (freeze(value),)


def _empty() -> Array:
    return np.zeros(0, np.int32)


def _ints(values: list[int]) -> Array:
    return np.array(values, np.int32)


def _counter() -> Array:
    return np.zeros(1, np.int64)
