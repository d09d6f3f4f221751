"""Tests that model values are compared by type and structure, not by `==`, and that the checker detects dependence on
set order, hidden state, and false symmetry.

`freeze` converts a value to a hashable canonical form, and `thaw` converts it back. `REVERSED.apply` copies a value so
that its sets iterate in reverse order. The faulty models are in tests/cases/check.
"""

from collections import Counter, defaultdict, deque, namedtuple
from decimal import Decimal
from enum import IntEnum
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from precede import check
from precede.checker.core.identity import freeze, is_identical, thaw
from precede.checker.core.model_calls.set_order import REVERSED
from precede.checker.search.explicit.symmetry import process_symmetry
from precede.checker.support.errors import ModelError, UsageError
from precede.models import Message, Model, Packet, Step

CASES = Path(__file__).parents[1] / "cases" / "check"


class Level(IntEnum):
    ONE = 1


def test_freeze_separates_distinguishable_values_and_thaw_inverts_it() -> None:
    values = [
        1, True, 1.0, Level.ONE, Decimal("1"), Decimal("1.0"), 0.0, -0.0, float("nan"), "a", type("S", (str,), {})("a"),
        (1,), (True,), *(namedtuple("Ack", "n")._make([1]) for _ in range(2)), [1], deque([1]), deque([1], 2), {1},
        frozenset({1}), frozenset({True}), {1: 1, 2: 1}, {2: 1, 1: 1}, Counter([1, 2]), defaultdict(int, {1: 1, 2: 1}),
        SimpleNamespace(a=[1]), SimpleNamespace(a=[2]),
    ]  # fmt: skip
    forms = [freeze(value) for value in values]
    assert len(set(forms)) == len(values)
    assert [repr(thaw(form)) for form in forms] == [repr(value) for value in values]
    assert [freeze(thaw(form)) for form in forms] == forms
    assert freeze(frozenset([0, 8])) == freeze(frozenset([8, 0]))


def test_copies_with_reversed_sets_are_identical_only_to_their_originals() -> None:
    sets = [frozenset({1, 2}), frozenset({True, 2}), frozenset({(1, frozenset({1, 2})), (1, frozenset({1.0, 3}))})]
    steps = [Step((1, items)) for items in sets] + [Step(((1, sets[0]),)), Step((1, sets[0], 1)), (Step(1),), ((1,),)]
    for step in steps:
        copy = REVERSED.apply(step)
        assert [is_identical(copy, other) for other in steps] == [other is step for other in steps]
        assert {freeze(copy), freeze(thaw(freeze(copy)))} == {freeze(step)}


def test_named_tuples_of_different_types_are_different_values() -> None:
    assert check(f"{CASES}/equal_values.py:AckNack", sends=3).properties["Integrity"].trace_length == 5


@pytest.mark.parametrize("how", [{}, {"engine": "states"}, {"fingerprints": True}, {"search": "directed"}])
@pytest.mark.parametrize("name", ["NoCompare", "OneTrue", "OneFloat"])
def test_equal_states_are_not_merged(name: str, how: dict[str, Any]) -> None:
    """These models have states that are equal under `==` but behave differently, such as 1 and True. Merging them would
    hide the violation."""
    assert check(f"{CASES}/equal_values.py:{name}", sends=2, **how).properties["Delivery"].verdict == "violated"


@pytest.mark.parametrize(
    ("model", "says"),
    [
        ("equal_values.py:SetOrder", "iteration order of a set"),
        ("hidden_state.py:OnSelf", "outside its state, in OnSelf.store"),
        ("hidden_state.py:InGlobal", "outside its state, in the global SEEN"),
    ],
)
def test_impure_models_are_errors(model: str, says: str) -> None:
    with pytest.raises(ModelError, match=says):
        check(f"{CASES}/{model}", sends=2, processes=2)


@pytest.mark.parametrize(
    "name", ["LateImport", "Singleton", "ThreadLocal", "Context", "InQueue", "InArray", "Underscores"]
)
def test_state_in_any_variable_is_an_error(name: str) -> None:
    with pytest.raises(ModelError, match="keeps state outside its state"):
        check(f"{CASES}/hidden_places.py:{name}", sends=2, processes=2)


def test_cached_lists_and_classes_are_no_state() -> None:
    assert check(f"{CASES}/hidden_places.py:PureCaches", sends=2, property="Delivery").holds


def test_an_attribute_of_a_tuple_is_part_of_the_state() -> None:
    result = check(f"{CASES}/hidden_places.py:OnTuple", sends=2, processes=2)
    assert result.holds, result


@pytest.mark.parametrize(
    "first_of",
    [lambda items: set(items).pop(), lambda items: type(items) is frozenset and next(iter(items))],
    ids=["mutable copy", "exact type"],
)
def test_set_order_is_detected_where_iter_is_bypassed(first_of: Any) -> None:
    one, other = frozenset([7, 15]), frozenset([15, 7])

    class Picking(Model):
        def start(self, me: int, processes: int) -> Any:
            return one

        def send(self, state: Any, m: Message) -> Step:
            return Step(state, tuple(Packet(m.sender, d, m, None) for d in m.dests))

        def receive(self, state: Any, packet: Packet) -> Step | None:
            return None if first_of(state) == first_of(other) else Step(other, (), (packet.message,))

    with pytest.raises(ModelError, match="iteration order of a set"):
        check(Picking, sends=2, property="Delivery")


def test_a_cache_in_a_closure_is_an_error_only_if_its_key_is_incomplete() -> None:
    def caching(key: Any) -> type[Model]:
        cache: dict[Any, int] = {}

        class Caching(Model):
            def start(self, me: int, processes: int) -> Any:
                return frozenset(range(1, processes + 1))

            def send(self, state: Any, m: Message) -> Step:
                double = cache.setdefault(key(m), 2 * m.number)
                return Step(state, tuple(Packet(m.sender, d, m, double) for d in state & m.dests))

            def receive(self, state: Any, packet: Packet) -> Step:
                return Step(state, (), (packet.message,))

        return Caching

    assert check(caching(lambda m: m.number), sends=2, property="Delivery").holds
    with pytest.raises(ModelError, match="the closure variable cache"):
        check(caching(lambda m: m.sender), sends=2, property="Delivery")


@pytest.mark.slow
def test_a_bug_of_one_process_is_not_lost_to_symmetry(monkeypatch: pytest.MonkeyPatch) -> None:
    model = f"{CASES}/asymmetric.py:OneSlip"
    with pytest.raises(UsageError, match="renamed"):
        check(model, symmetry=True)
    with pytest.raises(UsageError, match="a renamed run takes another course"):
        check(model, assume_symmetry=True, engine="states")
    for walks in (process_symmetry.SAMPLE_WALKS, 0):  # whether or not the random runs notice the asymmetry
        monkeypatch.setattr(process_symmetry, "SAMPLE_WALKS", walks)
        result = check(model, symmetry=True, engine="states", property="CausalOrder")
        assert (result.exit_code, result.properties["CausalOrder"].trace_length) == (12, 8)


@pytest.mark.parametrize("engine", ["histories", "states"])
def test_the_verdict_says_when_symmetry_is_assumed(engine: str) -> None:
    verified = check("rst", sends=2, engine=engine, symmetry=True)
    assumed = check("rst", sends=2, engine=engine, assume_symmetry=True)
    assert (verified.symmetry, assumed.symmetry) == ("verified", "assumed")
    assert "assuming" not in verified
    assert "assuming process symmetry" in assumed.splitlines()[1]
