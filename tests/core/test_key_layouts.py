"""Tests that generated code gives a value the key of the general functions, and builds the same value from that key."""

import random
from collections import Counter, OrderedDict, defaultdict, deque
from decimal import Decimal
from typing import Any, NamedTuple

import pytest

from precede.checker.core.identity import freeze
from precede.checker.core.model_calls.code_analysis.key_layouts import KeyLayouts
from precede.checker.core.model_calls.values import copy_value
from precede.checker.core.value_keys import KeyCodec
from precede.models import Packet
from .test_mutable_states import PROGRAMS, random_graph
from .test_single_calls import Box, Sealed, random_tree
from .test_value_keys import VALUES


def assert_is_built_again(layouts: KeyLayouts, value: Any) -> bool:
    """Assert that a mutable value has one key, which gives an identical new value. Return whether it has a layout."""
    key = layouts.codec.encode(value)
    has_layout = layouts.snapshot(value, is_unreachable=True) is value
    assert not has_layout or layouts.recent[id(value)][0] == key
    first, second = layouts.build(key), layouts.build(key)
    assert freeze(first) == freeze(second) == freeze(layouts.codec.decode(key)) == freeze(value)
    addresses = []
    for copy in value, first, second:
        freeze(copy, mutables := [])
        addresses.append({id(part): part for part in mutables if part is not ...})
    assert sum(map(len, addresses)) == len(addresses[0] | addresses[1] | addresses[2])
    return has_layout


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_values_whose_classes_vary_have_a_layout(seed: int) -> None:
    rng, layouts = random.Random(seed), KeyLayouts(KeyCodec(), ())
    values = [[random_tree(rng, 2)] for _ in range(12)]
    assert all(assert_is_built_again(layouts, value) for value in values * 2)


@pytest.mark.slow
def test_a_value_with_aliases_is_built_with_them_by_a_layout_for_others() -> None:
    rng, layouts = random.Random(2), KeyLayouts(KeyCodec(), ())
    has_layout = Counter(assert_is_built_again(layouts, Box(content=random_graph(rng))) for _ in range(150))
    assert min(has_layout[True], has_layout[False]) > 10


@pytest.mark.parametrize("name", PROGRAMS)
def test_the_states_of_each_style_are_built_again(name: str) -> None:
    (start, change, _), layouts = PROGRAMS[name], KeyLayouts(KeyCodec(), ())
    value = copy_value(start())
    for _ in range(3):
        assert_is_built_again(layouts, Packet(1, 2, None, [value]))
        change(value)


@pytest.mark.slow
@pytest.mark.parametrize("wrap", [lambda v: [v], lambda v: {0: [0, v]}, lambda v: Box(a=v), lambda v: Sealed([(v,)])])
def test_any_value_may_take_the_place_of_a_counter(wrap: Any) -> None:
    """Also where the key is from a worker, so that the layout has not met the value."""
    codec = KeyCodec()
    for value in map(wrap, VALUES):
        layouts = KeyLayouts(codec, ())
        assert assert_is_built_again(layouts, wrap(0))
        assert freeze(layouts.build(codec.encode(value))) == freeze(value)
        assert_is_built_again(layouts, value)


def test_values_that_python_calls_equal_have_different_keys() -> None:
    class Row(list[int]):
        pass

    layouts, ones = KeyLayouts(KeyCodec(), ()), (1, True, 1.0, Decimal(1))
    parts = [*ones, 0.0, -0.0, [1], Row([1]), deque([1]), {1: 2, 3: 4}, {3: 4, 1: 2}, Box(a=1, b=1), Box(b=1, a=1)]
    parts += [build(one) for one in ones for build in (lambda x: {x}, lambda x: {x: 2}, lambda x: {(x,)})]
    parts += [OrderedDict({1: 2}), Counter({1: 2}), defaultdict(int, {1: 2}), defaultdict(list, {1: 2})]
    values = [[part] for part in parts]
    assert all(assert_is_built_again(layouts, value) for value in values * 2)
    assert len({*map(layouts.codec.encode, values)}) == len(values)


class Ticket(NamedTuple):
    number: int
    __eq__, __hash__ = object.__eq__, object.__hash__


@pytest.mark.parametrize("make", [lambda: float("nan"), lambda: (Decimal("NaN"),), lambda: Ticket(1)])
@pytest.mark.parametrize("collect", [list, set, dict.fromkeys])
def test_objects_that_differ_from_their_copies_stay_apart(make: Any, collect: Any) -> None:
    layouts, value = KeyLayouts(KeyCodec(), ()), collect([make(), make()])
    assert not assert_is_built_again(layouts, value)
    assert layouts.snapshot(collect([make()]), is_unreachable=True) is None
    assert len({*layouts.build(layouts.codec.encode(value))}) == 2


def test_a_value_gets_the_leaves_that_the_model_has_made() -> None:
    layouts, leaf = KeyLayouts(KeyCodec(), ()), Sealed(1.5)
    assert layouts.snapshot([leaf], is_unreachable=False)[0] is leaf


def test_a_value_with_a_variable_of_the_model_has_no_layout() -> None:
    table = [1]
    layouts = KeyLayouts(KeyCodec(), [id(table)])
    assert assert_is_built_again(layouts, [[1]])
    assert layouts.snapshot([table], is_unreachable=True) is None


def test_a_worker_that_forgets_leaves_builds_them_again() -> None:
    codec = KeyCodec()
    layouts = KeyLayouts(codec, ())
    assert assert_is_built_again(layouts, [(0, 0)])
    codec.close(2)
    assert all(assert_is_built_again(layouts, [(number % 7, 0)]) for number in range(20))
    assert len(codec.leaves) <= 3
