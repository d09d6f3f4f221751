"""The codec copies a model's own values exactly, and rebuilds nothing else, whatever bytes it is given."""

import contextlib
import enum
import os
import random
import threading
import tracemalloc
import zlib
from array import array
from collections import ChainMap, Counter, OrderedDict, UserDict, UserList, defaultdict, deque
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from fractions import Fraction
from functools import partial
from itertools import count
from types import MappingProxyType, SimpleNamespace
from typing import NamedTuple
from uuid import UUID

import msgpack
import numpy
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from precede.checker.core.identity import freeze
from precede.checker.runtime.codec import CONSTANT, Codec, UnsupportedValue, require_shallow
from precede.checker.runtime.frames import decode_frame, encode_frame
from precede.checker.runtime.model_code import ModelCode
from precede.models import Message, Model, Packet
from precede.runtime import AlgorithmError, Core, FrameError, PeerRefused, StateLost
from tests.common.fixtures.runnable_models import Careless, Gossip
from tests.common.support.cores import Group
from tests.common.support.slow_cases import sweep_except

NOBODY = object()


class Stamp(NamedTuple):
    time: int
    owner: object


@dataclass(frozen=True, slots=True)
class Entry:
    key: int
    rest: object = None


@dataclass
class Table:
    rows: dict = field(default_factory=lambda: defaultdict(lambda: Entry(0)))


class Phase(enum.Flag):
    OPEN, SHUT = 1, 2


class Kind(enum.Enum):
    FIRST = object()


class Clock(dict):
    def __init__(self, owner):
        super().__init__({owner: 1})
        self.owner = owner


class Name(str):
    pass


class Stranger:
    """No method of the model names this class."""


def make_rows(width):
    return defaultdict(lambda: [0] * width)


class Rich(Model):
    def start(self, me, processes):
        return Stamp, Table, Phase, Kind, Clock, Name, NOBODY, make_rows


CODEC = Codec(ModelCode(Rich()))


def copy(value):
    return CODEC.decode(CODEC.pack(CODEC.flatten(value)))


KEYS = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text() | st.binary(),
    lambda parts: st.tuples(parts, parts) | st.frozensets(parts) | st.builds(Stamp, st.integers(), parts),
    max_leaves=5,
)
VALUES = st.recursive(
    KEYS,
    lambda parts: st.lists(parts) | st.dictionaries(KEYS, parts) | st.sets(KEYS) | st.builds(Entry, KEYS, parts),
    max_leaves=8,
)


@pytest.mark.fuzz
@settings(max_examples=500, derandomize=True, deadline=None)
@given(VALUES)
def test_a_copy_is_the_same_value_for_the_checker(value):
    assert freeze(copy(value)) == freeze(value)


@pytest.mark.parametrize(
    "value",
    [
        (1, True, 1.0, -(2**70), "\ud800", frozenset({(1, frozenset({2}))})), [[], (), {2: 1, 1: 2}], deque([1], 3),
        OrderedDict(b=1, a=2), Counter("aab"), defaultdict(set, {1: {2}}), SimpleNamespace(a=[1]), bytearray(b"a"),
        (range(1, 9, 2), 1j, Fraction(1, 3), Decimal("0.10")), Stamp(1, Entry(2, [3])), Phase.OPEN | Phase.SHUT,
        Clock(2), Name("a"), numpy.arange(4).reshape(2, 2), numpy.int64(3), NOBODY, Stamp,
        Packet(1, 2, Message(1, 1, frozenset({2})), None),
    ],
    ids=lambda value: type(value).__name__,
)  # fmt: skip
def test_a_copy_has_the_same_types_and_contents(value):
    assert type(copy(value)) is type(value) and freeze(copy(value)) == freeze(value)


def test_a_view_or_wrapper_stays_tied_to_its_data():
    table, by_key, in_order = {}, UserDict(), UserList()
    parts = copy([(table, MappingProxyType(table)), (by_key.data, by_key), (in_order.data, in_order)])
    parts[0][0][1] = parts[1][0][1] = 2
    parts[2][0].append(1)
    assert [list(view) for _, view in parts] == [[1], [1], [1]]


@pytest.mark.parametrize(
    "value",
    [
        UUID(int=5), timedelta(1, 2, 3), date(2026, 1, 2), datetime(2026, 1, 2, 3, 4, 5, 6, UTC), slice(1, None),
        array("q", [1]), ChainMap({1: 2}, {}), UserDict(a=[1]), UserList([1]), MappingProxyType({1: 2}), count(3, 2),
        defaultdict(max), Kind.FIRST,
    ],
    ids=lambda value: type(value).__name__,
)  # fmt: skip
def test_a_copy_of_a_rarer_standard_value_looks_the_same(value):
    assert (type(copy(value)), repr(copy(value))) == (type(value), repr(value))


def test_a_copy_keeps_sharing_sentinels_and_factories():
    shared = [1]
    first, (second,), sentinel, rows, table = copy([shared, (shared,), NOBODY, make_rows(2), Table()])
    assert first is second and first is not shared and sentinel is NOBODY
    assert (rows[7], table.rows[7]) == ([0, 0], Entry(0))


def test_a_copy_keeps_a_partial_function_as_a_factory():
    assert copy(defaultdict(partial(defaultdict, int)))[1][2] == 0


def test_a_tree_does_not_change_with_its_value():
    value = ([1], {1: 1})
    tree = CODEC.flatten(value)
    value[0].append(2), value[1].clear()
    assert CODEC.decode(CODEC.pack(tree)) == ([1], {1: 1})


def build_cycle():
    cycle = []
    cycle.append(cycle)
    return cycle


@pytest.mark.parametrize(
    ("value", "text"),
    [(Stranger(), "Stranger"), (threading.Lock(), "lock"), (os.system, "builtin"), (build_cycle(), "a cycle")],
    ids=["stranger", "lock", "function", "cycle"],
)
def test_other_values_are_refused(value, text):
    with pytest.raises(UnsupportedValue, match=text):
        CODEC.flatten([value])


@pytest.mark.parametrize(
    "tree",
    [{CONSTANT: ["Stranger"]}, {CONSTANT: ["os"]}, {99: []}, {1: 5}, {0: [], 1: []}, {-4: [0]},
     {1: {10: [0, 10**9, 1]}}, msgpack.ExtType(1, b""), msgpack.Timestamp(1),
     {-1: ["O", [1], b"12345678"]}, {9: [10**10]}],
    ids=str,
)  # fmt: skip
def test_nothing_else_is_rebuilt(tree):
    with pytest.raises(FrameError):
        CODEC.decode(msgpack.packb(tree))


def test_deep_nesting_is_refused():
    require_shallow(b"\x91" * 199 + b"\xdc\x00\x09" + bytes(9))
    with pytest.raises(FrameError, match="deeper than 200"):
        require_shallow(b"\x91" * 201 + b"\x00")


def test_headers_that_promise_much_allocate_nothing():
    data = (b"\xdd" + (1 << 20).to_bytes(4)) * 100 + bytes(1 << 20)
    tracemalloc.start()
    with pytest.raises(FrameError):
        require_shallow(data)
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert peak < 4 * len(data)


def test_a_frame_of_another_version_is_refused():
    frame = Core("ks", me=2, processes=2).build_greeting(1)
    with pytest.raises(PeerRefused, match="version 3 of the wire format"):
        Core("ks", me=1, processes=2).receive(b"\x03" + frame[1:])


def mutate(data, draw):
    data = bytearray(data)
    for _ in range(draw.choice([1, 1, 2, 5])):
        at = draw.randrange(len(data) + 1)
        data[at : at + draw.choice([0, 1, 1, 1, 4])] = draw.randbytes(draw.choice([0, 1, 1, 1, 3]))
    return bytes(data)


class QuickCareless(Careless):
    version = 1  # spares reading the source for each new core


class QuickGossip(Gossip):
    version = 1


@pytest.mark.parametrize("model", ["ks", "sa", QuickCareless, QuickGossip])
@pytest.mark.parametrize("rounds", sweep_except([60, 3000], {60}, pytest.mark.fuzz))
def test_a_malformed_frame_raises_only_our_errors(model, rounds):
    """Damage is found by the checksum. Behind a right checksum, a member lies, and may break the node's model."""
    group, draw = Group(model, durable=True, instance=7), random.Random(rounds)
    group.send(1), group.send(1), group.tick()
    frames = [frame for _, to, frame in group.frames if to == 2]
    intact = Core(model, me=2, processes=3, instance=7)
    for _ in range(rounds):
        frame = draw.choice(frames)
        if (damaged := mutate(frame, draw)) != frame:
            with pytest.raises(FrameError):
                intact.receive(damaged)
        body, fields = mutate(frame[5:], draw), decode_frame(frame)
        packets = tuple(mutate(packet, draw) for packet in fields.packets)
        for lie in (frame[:1] + zlib.crc32(body).to_bytes(4) + body, encode_frame(fields._replace(packets=packets))):
            core = Core(model, me=2, processes=3, stored={}, instance=7)
            with contextlib.suppress(FrameError, StateLost, AlgorithmError):
                core.receive(lie)
                core.tick(1.0)
                core.waiting()
                core.take_output()
    for frame in frames:
        intact.receive(frame)
    assert [each.payload for each in intact.take_output().deliveries] == [b"text of 1.1", b"text of 1.2"]
