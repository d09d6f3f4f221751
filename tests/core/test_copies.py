"""A copy of a state behaves like the original, or the value is refused."""

import array
import collections
import dataclasses
import datetime
import decimal
import fractions
import functools
import heapq
import io
import ipaddress
import itertools
import pathlib
import random
import re
import time
import types
import uuid
import weakref
from builtins import frozendict
from graphlib import TopologicalSorter
from operator import attrgetter

import numpy as np
import pytest
from hypothesis import strategies as st

from precede import check
from precede.checker.core.identity import freeze, thaw
from precede.checker.core.model_calls.values import CannotCopy, copy_value
from precede.checker.support.errors import ModelError
from tests.common.support.cores import Group
from tests.common.support.fuzzing import check_examples

CASES = pathlib.Path(__file__).parents[1] / "cases" / "copies"


class AttrDict(dict):
    def __init__(self):
        self.__dict__ = self


class Log(collections.OrderedDict):
    def __setitem__(self, key, value):
        super().__setitem__(key, (*self.get(key, ()), value))


class LRU(collections.OrderedDict):
    def __init__(self):
        self.size = 2

    def __getitem__(self, key):
        self.move_to_end(key)
        return super().__getitem__(key)

    def __setitem__(self, key, value):
        super().__setitem__(key, value)
        if len(self) > self.size:
            self.popitem(last=False)


class Doubling(list):
    def append(self, item):
        self.extend([item, item])

    def extend(self, items):
        super().extend([*items, 0])


class Ring(collections.deque):
    def append(self, item):
        super().appendleft(item)


class Missing(collections.defaultdict):
    def __setitem__(self, key, value):
        super().__setitem__(key + 1, value)


class Frozen(frozendict):
    __slots__ = ()


class Dice(random.Random):
    pass


class Day(datetime.date):
    __hash__ = None


class Plain:
    pass


@dataclasses.dataclass(slots=True)
class Slots:
    a: object = None


Pair = collections.namedtuple("Pair", "a b")

MAKERS = [
    *(list, dict, set, bytearray, collections.OrderedDict, collections.Counter, collections.ChainMap),
    *(collections.UserDict, collections.UserList, types.SimpleNamespace, io.StringIO, io.BytesIO, TopologicalSorter),
    *(AttrDict, Log, LRU, Doubling, Ring, Missing, Plain, Slots, object, itertools.count, weakref.WeakSet),
    lambda: collections.deque(maxlen=2),
    lambda: collections.defaultdict(list),
    lambda: array.array("b", [1, 2]),
    lambda: np.arange(3),
    lambda: Dice(1),
    lambda: Day(2020, 1, 1),
    lambda: decimal.Decimal("1.10"),
    lambda: fractions.Fraction(1, 3),
    lambda: datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC, fold=1),
    lambda: pathlib.PurePosixPath("a/b"),
    lambda: uuid.UUID(int=1),
    lambda: ipaddress.ip_address(1),
    lambda: re.compile("a"),
    lambda: time.gmtime(0),
    lambda: slice(1, 2),
    lambda: ValueError([1]),
]
WRAPPERS = [
    *(iter, reversed, enumerate, vars, memoryview, weakref.ref, weakref.proxy),
    lambda x: types.MappingProxyType(x if isinstance(x, dict) else None),
    lambda x: collections.ChainMap(x) if isinstance(x, dict) else None,
    *map(attrgetter, ("append", "get", "data", "T")),
    lambda x: (x,),
    lambda x: [x, x],
    lambda x: Pair(x, 1),
    lambda x: frozendict({1: x}),
    lambda x: Frozen({1: x}),
    lambda x: x[1],
    lambda x: x[1:],
    lambda x: x.keys(),
    lambda x: iter(x.items()),
    lambda x: map(abs, x),
    lambda x: zip(x, x, strict=False),
    lambda x: np.frombuffer(x, np.int8),
    lambda x: functools.partial(x.append, 5),
    lambda x: lambda *_: len(x),
]
ACTIONS = [
    lambda x, n: x.append(n),
    lambda x, n: x.add(n),
    lambda x, n: x.__setitem__(n, n + 1),
    lambda x, n: x.__setitem__("a", n),
    lambda x, n: setattr(x, "a", n),
    lambda x, n: x[n],
    lambda x, n: x.pop(),
    lambda x, n: x.pop(n),
    lambda x, n: x(n),
    lambda x, n: next(x),
    lambda x, n: heapq.heappush(x, n),
    lambda x, n: x.write(b"x" if isinstance(x, io.BytesIO) else "x"),
    lambda x, n: x.random(),
]


def observe(value, depth=3):
    """Describe a value by what a program can read of it without changing it."""
    if not depth:
        return None
    if isinstance(value, collections.abc.Iterator) and not isinstance(value, io.IOBase):
        return "an iterator"
    attribute = observe(getattr(value, "a", None), depth - 1)
    if isinstance(value, collections.abc.Mapping) and not isinstance(value, LRU):
        return type(value), attribute, [(key, observe(item, depth - 1)) for key, item in value.items()]
    if isinstance(value, list | tuple | collections.deque | collections.UserList):
        return type(value), attribute, [observe(item, depth - 1) for item in value]
    return type(value), attribute, re.sub("0x[0-9a-f]+", "", repr(value))


def execute(program, copy):
    """Return all that the program sees, with `copy` applied to its whole state after each step. Raises CannotCopy."""
    state, seen = [], []
    for kind, choice, place, number in program:
        try:
            if kind == 0 or not state:
                state.append(MAKERS[choice % len(MAKERS)]())
            elif kind == 1:
                state.append(WRAPPERS[choice % len(WRAPPERS)](state[place % len(state)]))
            else:
                seen.append(observe(ACTIONS[choice % len(ACTIONS)](state[place % len(state)], number)))
        except (TypeError, AttributeError, LookupError, ValueError, RuntimeError, StopIteration, BufferError) as error:
            seen.append(type(error))
        state = copy(state)
        seen.append([observe(value) for value in state])
    return seen


def assert_same_with_copies(program):
    expected = execute(program, lambda state: state)
    for copy in (copy_value, lambda state: thaw(freeze(copy_value(state)))):
        try:
            assert execute(program, copy) == expected
        except CannotCopy:
            return False
    return True


@pytest.mark.fuzz
def test_a_program_sees_the_same_with_and_without_copies():
    steps = st.tuples(*(st.integers(0, most) for most in (3, 200, 3, 2)))
    check_examples(st.lists(steps, min_size=4, max_size=12), assert_same_with_copies, 1000)


@pytest.mark.slow
@pytest.mark.parametrize("maker", range(len(MAKERS)))
def test_each_value_stays_connected_with_each_view_of_it(maker):
    actions = [(2, action, place, 1) for action in range(len(ACTIONS)) for place in (0, 1)]
    for wrapper in range(len(WRAPPERS)):
        if len(execute(start := [(0, maker, 0, 0), (2, 2, 0, 0), (1, wrapper, 0, 0)], list)[-1]) > 1:
            assert_same_with_copies([*start, *actions])


@pytest.mark.parametrize("maker", [AttrDict, Log, LRU, Doubling, Ring, Missing, Plain, Slots, collections.Counter])
def test_ordinary_classes_are_not_refused(maker):
    actions = [(2, action, 0, number) for action in range(6) for number in range(3)]
    assert assert_same_with_copies([(0, MAKERS.index(maker), 0, 0), *actions])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "code"),
    [("is_frozendict", 12), ("is_imported_late", 12), ("attrdict", 12), ("ordered_sub", 0), ("lru", 0)],
)
def test_a_model_gets_the_verdict_of_its_plain_runs(name, code):
    assert check(f"{CASES}/{name}.py:M", sends=3).exit_code == code


def test_a_state_may_hold_a_logger(tmp_path):
    (tmp_path / "logs.py").write_text(
        "import logging\n"
        "from precede.models import Model, Packet, Step\n"
        "class M(Model):\n"
        "    def start(self, me, processes):\n"
        "        return {'log': logging.getLogger(f'P{me}')}\n"
        "    def send(self, state, message):\n"
        "        return Step(state, [Packet(message.sender, d, message, None) for d in message.dests])\n"
        "    def receive(self, state, packet):\n"
        "        return Step(state, delivered=[packet.message])\n"
    )
    assert check(f"{tmp_path}/logs.py:M", sends=2).exit_code == 12


@pytest.mark.parametrize(("name", "part"), [("is_singleton", "state['seen'] is a Nothing"), ("cached_keys", "a Peer")])
def test_an_object_that_the_model_makes_once_and_compares_by_identity_is_refused(name, part):
    with pytest.raises(ModelError, match=re.escape(f"{part} that an earlier call has returned too")):
        check(f"{CASES}/{name}.py:M", sends=2)


@pytest.mark.parametrize(("name", "is_safe"), [("attrdict", False), ("ordered_sub", True), ("lru", True)])
def test_the_runtime_copies_these_states_faithfully_too(name, is_safe):
    group = Group(f"{CASES}/{name}.py:M", durable=True)
    group.send(3)
    group.start(3)
    group.send(1)
    group.pass_frames(1, 2)
    group.send(2)
    group.pass_frames(2, 3)
    assert (group.deliveries[3] == []) == is_safe
    group.run_until_quiet()
    assert len(group.deliveries[3]) == 2
