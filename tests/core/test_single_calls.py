"""Tests that a user's model is called once where its code allows that, and that a late or rare breach of the contract
is still found."""

import gc
import random
import re
import textwrap
import threading
from collections import defaultdict, deque
from dataclasses import dataclass
from itertools import permutations
from pathlib import Path
from typing import Any

import pytest

from precede import check
from precede.checker.core import model_calls
from precede.checker.core.bounds import Bounds
from precede.checker.core.identity import freeze
from precede.checker.core.job_scope import job_scope
from precede.checker.core.loading import load_model
from precede.checker.core.loading.prints import show_all_prints
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.model_calls.code_analysis.layouts import Layouts
from precede.checker.core.model_calls.set_order import REVERSED
from precede.checker.core.model_calls.values import copy_value
from precede.checker.prover.trusted.symexec.introspection.definitions import find_definition
from precede.checker.support.errors import ModelError
from precede.models import Packet
from precede.models.catalog import CATALOG
from tests.common.support.forced_workers import force_workers
from tests.common.support.sampling import choose_seeds
from .test_mutable_states import PROGRAMS, describe_graph, random_graph

MODELS = Path(__file__).parents[2] / "models"
SOURCE = """
import copy, functools, heapq, itertools, random, time, typing
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import dataclass, field
from precede.models import Model, Signal, Step
{before}

def compute(self, S, late):
{body}

class Mine(Model):
    direct = False
    def start(self, me, processes): return 0
    def send(self, state, message): return None
    def receive(self, state, packet): return None
    def internal(self, state): return Step(compute(self, *state))
"""
HEARD = """
from precede.models import Model, Packet, Step

class Heard(Model):
    def start(self, me, processes): return frozenset()
    def send(self, state, m): return Step(state, [Packet(m.sender, d, m, state) for d in sorted(m.dests)])
    def receive(self, state, p):
        first = next(iter(state)) if len(state) == 2 and p.message.number == 2 and p.control else 0
        return Step(state | p.control | {p.sender + first * 10}, delivered=[p.message])
"""
EARLY, LATE = (frozenset({1}), False), (frozenset({1, 2, 3}), True)


def after_early_calls(body: str, folder: Path, before: str = "", early: Any = EARLY) -> ModelCalls:
    """Return the calls of a model with this code, which has passed its fully checked calls with harmless arguments."""
    body = body if "return" in body else f"return {body}"
    (file := folder / "late.py").write_text(SOURCE.format(before=before, body=textwrap.indent(body, "    ")))
    calls = ModelCalls(load_model(f"{file}:Mine"), Bounds())
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(model_calls, "FULLY_CHECKED_CALLS", 2)
        for _ in range(4):
            calls.internal(1, early)
    return calls


def count_repetitions(calls: ModelCalls, state: Any) -> int:
    """Make one call, and return how often it was repeated."""
    evaluate, repetitions = calls._evaluate, []
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(
            calls, "_evaluate", lambda *arguments, **options: repetitions.append(1) or evaluate(*arguments, **options)
        )
        calls.internal(1, state)
    return len(repetitions)


HELPERS = """
first = tuple
def each(S):
    for x in S:
        yield x
def note(log, x):
    log.append(x)
    return True
class Bag:
    def __init__(self, items): self.items = items
    def __iter__(self): return iter(self.items)
"""
USES_ORDER = [
    "next(iter(S))", "[*S]", "first(S)", "[x for x in S]", "tuple(x for x in S)", "tuple(each(S))", "list(Bag(S))",
    "next(x for x in S)", "tuple(map(tuple, [S]))", "[*zip(*[S])]", "deque(S)[0]", "f'{S}'",
    "'%s' % (S,)", "','.join(str(x) for x in S)", "min(S, key=lambda x: 0)", "sorted(S, key=lambda x: x % 2)",
    "max(frozenset({x}) for x in S)", "sorted(frozenset({x}) for x in S)", "sum(((x,) for x in S), ())",
    "{0: x for x in S}[0]", "dict((0, x) for x in S)[0]", "next(iter({x: 0 for x in S}))", "dict.fromkeys(S).popitem()",
    "{x: 0 for x in S}.popitem()", "[*{x: 0 for x in S}.values(), *{x: x for x in S}.values()]",
    "Counter(S).most_common(1)", "list(itertools.chain.from_iterable([S]))", "heapq.nsmallest(1, S, key=bool)",
    "functools.reduce(lambda a, b: a, S)", "{a for a, *_ in [S]}", "{a for _, (a, *_) in {0: S}.items()}",
    "a, *_ = S\nreturn a", "_, (a, *_) = 0, S\nreturn a", "for a, *_ in [S]:\n    return a",
    "f = list\nreturn f(S)", "out = []\nout += S\nreturn out",
    "out = []\nout[:] = S\nreturn out", "out = []\nout.extend(S)\nreturn out", "for x in S:\n    return x",
    "for x in S:\n    pass\nreturn x", "for x in S:\n    y = x\nreturn y", "for x in S:\n    break\nreturn x",
    "for x in S:\n    if x == 1:\n        return 1\n    return 2", "n = ()\nfor x in S:\n    n += (x,)\nreturn n",
    "n = 0\nfor x in S:\n    n += n + x\nreturn n", "n = 0\nfor x in S:\n    n = max(n, x)\n    n += x\nreturn n",
    "y = 0\nr = set()\nfor x in S:\n    r.add(x * y)\n    y = x + 1\nreturn r",
    "r = set()\nq = r\nfor x in S:\n    if not q:\n        r.add(x)\nreturn r",
    "r = set()\nfor x in S:\n    r.add(x)\n    r.discard(x + 1)\nreturn r",
    "r, log = set(), []\nfor x in S:\n    log.append(x)\nreturn log",
    "log = []\nr = set()\nfor x in S:\n    r.add(log.append(x))\nreturn log",
    "log = []\nall(note(log, x) for x in S)\nreturn log", "log = []\n{log.append(x) for x in S}\nreturn log",
    "any((y := x) for x in S)\nreturn y", "c = itertools.count()\nreturn {(x, next(c)) for x in S}",
    "d = defaultdict(int)\nany(d[x] == 0 for x in S)\nreturn set(d)", "l = [x for x in S]\nreturn l[0]",
    "l = [x for x in S]\nreturn tuple(l)", "l = [x for x in S]\nreturn [x for x in l]",
    "l = [x for x in S]\nreturn min(l, key=bool)", "d = {}\nd.update((0, x) for x in S)\nreturn d",
    "d = {}\nfor x in S:\n    d[x] = max(x, d.get(x, 0))\nreturn list(d)",
    "try:\n    return any(1 // (x - 3) for x in S)\nexcept ZeroDivisionError:\n    return 0",
    "sum((-1e308, 1e308, 1e308)[x % 3] for x in S)",  # overflows; since Python 3.12, `sum` makes up for rounding
]  # fmt: skip
SKIPS_AN_EXCEPTION = [
    "any(1 // (3 - x) == 0 for x in S)", "all(1 // (3 - x) for x in S)",
    "any(1 // (3 - x) == 0 for T in (S, S) for x in T)", "any(1 // (3 - x) == 0 for x in {x: 0 for x in S})",
    "any(1 // (k - x) == 0 for x in S for k in range(3, 4))",
    "any(1 // (3 - x) == 0 for _, T in enumerate([S]) for x in T)",
    "any(any(1 // (6 - x - y) == 0 for y in S) for x in S)",
    "any(1 // (3 - x) == 0 for x in each(S))", "for x in S:\n    if 1 // (3 - x) == 0:\n        return 1",
    "for x in S:\n    assert x < 3\n    if x == 1:\n        return 1",
    "for T in [S]:\n    for x in T:\n        if 1 // (3 - x) == 0:\n            return 1",
]  # fmt: skip
HIDES_ORDER = [
    "sorted(S)", "min(S), max(x + 1 for x in S)", "sorted(S, key=lambda x: -x)", "frozenset(x + 1 for x in S)",
    "any(x > 1 for x in S), sum(x for x in S), len(S)", "frozenset({x: 2 * x for x in S}.items())",
    "frozenset({*S, 7}).union(x + 1 for x in S)", "frozenset(x for x in each(S))",
    "l = [x for x in S if x]\nreturn tuple(sorted(l))", "for x in S:\n    if x > 3:\n        return True\nreturn False",
    "any(x > y + 3 for x in S for y in S)", "for x in sorted(S):\n    if x > 1:\n        return True",
    "n = 0\nr = set()\nfor x in S:\n    y = x * x\n    n += y\n    r.add(y)\nreturn n, frozenset(r)",
    "d = {}\nfor x in S:\n    d[x % 2] = max(x, d.get(x % 2, 0))\nreturn frozenset(d.items())",
]  # fmt: skip


@pytest.mark.parametrize("body", USES_ORDER + SKIPS_AN_EXCEPTION)
def test_a_use_of_set_order_is_found_in_the_first_call_that_shows_it(body: str, tmp_path: Path) -> None:
    calls = after_early_calls(body, tmp_path, HELPERS)
    assert calls._single
    with pytest.raises(ModelError, match="iteration order of a set"):
        calls.internal(1, LATE)


@pytest.mark.parametrize("body", ["set(S).pop()", "f = set(S).pop\nreturn f()"])
def test_a_copy_of_a_set_shows_its_order_where_hashes_collide(body: str, tmp_path: Path) -> None:
    with pytest.raises(ModelError, match="iteration order of a set"):
        after_early_calls(body, tmp_path).internal(1, (frozenset({1, 9}), True))


def test_the_string_of_a_mutable_set_shows_its_order(tmp_path: Path) -> None:
    with pytest.raises(ModelError, match="iteration order of a set"):
        after_early_calls("str(S)", tmp_path, early=({1}, False)).internal(1, ({1, 2, 3}, True))


PAIR = "class Pair(typing.NamedTuple):\n    a: int\n    b: int\n"
CONCURRENT = PAIR + "    def __lt__(self, other): return self.a < other.a or self.b < other.b"
USES_ORDER_WITH = {
    "sorting concurrent clocks": (CONCURRENT, "sorted(Pair(x, -x) for x in S)"),
    "the least of concurrent clocks": (CONCURRENT, "min(Pair(x, -x) for x in S)"),
    "an own equality": (PAIR + "    def __eq__(self, other): return self.a == other.a\n"
                        "    def __hash__(self): return self.a", "frozenset(Pair(0, x) for x in S)"),
    "an uncompared field": ("@dataclass(frozen=True)\nclass C: n: int = field(compare=False)", "{C(x) for x in S}"),
    "floats in a table": ("W = 0, 1e308, 1e308, -1e308", "sum(W[x] for x in S)"),
    "floats in a loop": ("W = 0, 1e16, -1e16, 1.0", "n = 0\nfor x in S:\n    n += W[x]\nreturn n"),
    "the rest of a generator": (HELPERS, "g = each(S)\n2 in g\nreturn frozenset(g)"),
    "a shared iterator": ("", "i = iter(range(9))\nreturn {(x, y) for x in S for y in itertools.islice(i, 1)}"),
    "own items": (PAIR + "    def items(self): return self.a",
                  "{k: v for k, v in Pair(((0, x) for x in S), 0).items()}[0]"),
    "the type of a field": ("from dataclasses import fields\n@dataclass\nclass C: a: tuple", "fields(C)[0].type(S)"),
    "a field named like a method": ("@dataclass\nclass C: get: object", "C(tuple).get(S)"),
    "an attribute named like a method": ("class C:\n    def __init__(self): self.add = tuple", "C().add(S)"),
    "a class variable named like a method": ("class C: copy = tuple", "C().copy(S)"),
    "a set as a pair": ("", "dict([S - {3}] * late)"),
}  # fmt: skip


@pytest.mark.parametrize("name", USES_ORDER_WITH)
def test_set_order_is_found_where_values_or_iterators_let_it_show(name: str, tmp_path: Path) -> None:
    calls = after_early_calls(USES_ORDER_WITH[name][1], tmp_path, USES_ORDER_WITH[name][0])
    with pytest.raises(ModelError, match="iteration order of a set"):
        calls.internal(1, LATE)


def test_a_call_is_repeated_if_it_returns_from_a_loop_over_a_set(tmp_path: Path) -> None:
    calls = after_early_calls("for x in S:\n    if x > 2:\n        return True\nreturn False", tmp_path)
    assert count_repetitions(calls, LATE) == 5  # once for each other order


@pytest.mark.parametrize("items", ["sorted(S)", "itertools.count(1)", "range(1, 10**18)"])
def test_an_early_exit_from_a_fixed_order_evaluates_nothing_more(items: str, tmp_path: Path) -> None:
    calls = after_early_calls(f"any(1 // (3 - x) == 0 for x in {items})", tmp_path)
    assert count_repetitions(calls, LATE) == 0


def test_an_early_exit_calls_no_function_of_the_model_more_often(tmp_path: Path) -> None:
    before = "def reach(n): return n == 0 or any(reach(k) for k in {n - 1})"  # twice at each level would never end
    assert count_repetitions(after_early_calls("reach(80)", tmp_path, before), LATE) == 0


def test_the_iterable_of_any_is_not_evaluated_again_if_that_has_an_effect(tmp_path: Path) -> None:
    calls = after_early_calls("todo = [S, S]\nreturn any(x for x in todo.pop()), len(todo)", tmp_path)
    assert calls.internal(1, LATE)[0].state == (True, 1)


def test_pairs_with_one_key_make_a_dict_depend_on_their_order(tmp_path: Path) -> None:
    calls = after_early_calls("dict(S)[0]", tmp_path, early=(frozenset({(0, 1), (1, 1)}), False))
    with pytest.raises(ModelError, match="iteration order of a set"):
        calls.internal(1, (frozenset({(0, 1), (0, 2)}), True))


def test_a_late_dict_from_a_set_makes_the_order_of_dicts_count(tmp_path: Path) -> None:
    calls = after_early_calls("{x: 0 for x in S} if type(S) is not dict else next(iter(S))", tmp_path)
    calls.internal(1, LATE)
    with pytest.raises(ModelError, match="depends on the order of a dict"):
        calls.internal(1, ({1: 0, 2: 0}, True))


@pytest.mark.parametrize("body", HIDES_ORDER)
def test_code_that_hides_the_order_is_called_once(body: str, tmp_path: Path) -> None:
    assert count_repetitions(after_early_calls(body, tmp_path, HELPERS), LATE) == 0


@pytest.mark.parametrize("before", [PAIR, "@dataclass(frozen=True)\nclass Pair:\n    a: int\n    b: int"])
def test_a_model_with_annotated_classes_is_called_once(before: str, tmp_path: Path) -> None:
    assert count_repetitions(after_early_calls("Pair(min(S), max(S))", tmp_path, before), LATE) == 0


IMPURE = {
    "a global": ("N = 0", "global N\nN += late\nreturn N"),
    "a list": ("LOG = []", "LOG.extend([1] * late)\nreturn len(LOG)"),
    "an alias": ("LOG = {1: []}", "log = LOG[1]\nlog += [1] * late\nreturn len(log)"),
    "a toggle": ("ON = [False]", "ON[0] ^= late\nreturn ON[0]"),
    "a rotation": ("D = {1: 0, 2: 0}", "k = next(iter(D))\nif late:\n    D[k] = D.pop(k)\nreturn k"),
    "a default dict": ("D = defaultdict(int)", "D[len(D)] + len(D) if late else 0"),
    "an attribute": ("", "if late:\n    self.n = getattr(self, 'n', 0) + 1\nreturn getattr(self, 'n', 0)"),
    "a class": ("class C: n = 0", "C.n += late\nreturn C.n"),
    "a library's class": ("", "Counter.calls = getattr(Counter, 'calls', 0) + late\nn = Counter.calls\n"
                          "if n > 1:\n    del Counter.calls\nreturn n"),
    "a default argument": ("def f(x, log=[]):\n    log += x\n    return len(log)", "f([1] * late)"),
    "a closure": ("def g(n):\n    def f(x):\n        nonlocal n\n        n += x\n        return n\n    return f\n"
                  "f = g(0)", "f(late)"),
    "an iterator": ("C = itertools.count()", "next(C) if late else 0"),
    "a cache": ("@functools.cache\ndef f(x): return [] if x else ()", "late and (f(1).append(1) or len(f(1)))"),
    "a bound method": ("LOG = [0] * 200\nadd = LOG.append", "late and (add(1) or len(LOG))"),
    "a method in a table": ("LOG = [0] * 200\nDO = {1: LOG.append}", "late and (DO[1](1) or len(LOG))"),
    "an unbound method": ("LOG = [0] * 200\nDO = {1: list.append}", "late and (DO[1](LOG, 1) or len(LOG))"),
    "a count on a cache": ("@functools.cache\ndef f(): pass\nf.n = 0", "f.n += late\nreturn f.n"),
    "a cache's statistics": ("@functools.cache\ndef f(): pass", "late and (f() or f.cache_info().hits)"),
    "a method named like a generated one": (
        "def __create_fn__():\n    def __init__(self): self.a = random.random()\n    return __init__\n"
        "@dataclass\nclass C: a: int\nC.__init__ = __create_fn__()", "late and C().a"),
    "a new class": ("", "late and typing.NamedTuple('C', [])()"),
    "a count of instances": ("class C:\n    n = 0\n    def __new__(cls):\n        cls.n += 1\n        return cls.n",
                             "late and C()"),
    "a bounded cache": ("@functools.lru_cache\ndef f(): return []", "f().extend([1] * late)\nreturn len(f())"),
    "a default factory": ("@dataclass(frozen=True)\nclass C:\n    t: int = field(default_factory=time.perf_counter_ns)",
                          "C() if late else 0"),
    "the clock": ("", "time.perf_counter_ns() if late else 0"),
    "a late import": ("", "if late:\n    import os\n    return os.urandom(8)\nreturn 0"),
    "a coin": ("", "late and random.random() < 0.03"),
    "a coin of its own": ("flip = random.Random().random", "late and flip() < 0.03"),
}  # fmt: skip


@pytest.mark.parametrize("name", IMPURE)
def test_hidden_state_and_randomness_are_found_in_the_first_call_that_shows_them(name: str, tmp_path: Path) -> None:
    calls = after_early_calls(IMPURE[name][1], tmp_path, IMPURE[name][0])
    with pytest.raises(ModelError, match="gave two answers"):
        calls.internal(1, (frozenset(), True))


@pytest.mark.parametrize(
    ("before", "change"),
    [
        ("@dataclass(frozen=True)\nclass C: n: int = 0", "object.__setattr__(S, 'n', 1)"),
        ("@dataclass(frozen=True)\nclass C: n: int = 0", "vars(S)['n'] = 1"),
        ("class C(tuple): pass", "S.n = 1"),
    ],
)
def test_a_late_change_of_a_frozen_value_is_found(before: str, change: str, tmp_path: Path) -> None:
    calls = after_early_calls(f"if late:\n    {change}\nreturn C()", tmp_path, before)
    with pytest.raises(ModelError, match="changes the state or packet that it is given"):
        calls.internal(1, (calls.internal(1, EARLY)[0].state, True))


def test_a_late_mutable_value_is_copied_even_if_another_process_has_made_it(tmp_path: Path) -> None:
    calls = after_early_calls("if late:\n    S.append(1)\nreturn S", tmp_path)
    state = [0], True
    assert [calls.internal(1, state)[0].state for _ in range(2)] == [[0, 1]] * 2
    assert (state[0], count_repetitions(calls, state)) == ([0], 0)


@pytest.mark.parametrize(
    ("body", "says"),
    [
        ("(x for x in S) if late else 0", "state.0. is a generator"),
        ("1 // (not late)", r"raised ZeroDivisionError.*line 9\)"),
        ("[(x for x in S)] if late else 0", "cannot be copied"),
    ],
)
def test_a_late_error_has_its_usual_message(body: str, says: str, tmp_path: Path) -> None:
    calls = after_early_calls(body, tmp_path)
    with pytest.raises(ModelError, match=says):
        calls.internal(1, (calls.internal(1, LATE)[0].state, False))


@pytest.mark.parametrize("sentinel", ["object()", "Box()", "[]"])
def test_a_global_that_enters_a_state_late_stays_that_object(sentinel: str, tmp_path: Path) -> None:
    calls = after_early_calls("NOTHING if late else S is NOTHING", tmp_path, f"class Box: pass\nNOTHING = {sentinel}")
    assert calls.internal(1, (calls.internal(1, LATE)[0].state, False))[0].state is True


def test_a_cache_of_immutable_results_needs_no_repetitions(tmp_path: Path) -> None:
    body = "out = [[]]\nout[0].append(double(late))\nreturn out"
    calls = after_early_calls(body, tmp_path, "@functools.cache\ndef double(x): return 2 * x, 0")
    assert count_repetitions(calls, LATE) == 0


@pytest.mark.parametrize("start", ["fork", pytest.param("spawn", marks=pytest.mark.slow)])
def test_workers_make_single_calls_and_find_a_late_use_of_order(start: str, tmp_path: Path, monkeypatch) -> None:
    (file := tmp_path / "heard.py").write_text(HEARD)
    monkeypatch.setattr(model_calls, "FULLY_CHECKED_CALLS", 5)
    log = force_workers(monkeypatch, start, block_size=64)
    with pytest.raises(ModelError, match="iteration order of a set"):
        check(f"{file}:Heard", sends=3, property="Delivery")
    assert log.merged


def test_late_output_goes_to_standard_error(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    calls = after_early_calls("late and print('said')", tmp_path)
    calls.internal(1, LATE)
    with show_all_prints():
        calls.internal(1, LATE)
    assert capsys.readouterr() == ("", "said\n")


def test_a_function_in_a_state_has_one_identity(tmp_path: Path) -> None:
    calls = after_early_calls("defaultdict(lambda: [*S]) if late else 0", tmp_path)
    first = calls.internal(1, (frozenset(), True))
    assert freeze(first) == freeze(ModelCalls(calls.loaded, Bounds()).internal(1, (frozenset(), True)))


@job_scope()
def test_the_prover_and_the_user_see_the_own_code_of_a_model(tmp_path: Path) -> None:
    calls = after_early_calls("sorted(S)", tmp_path)
    function = type(calls.model).internal.__globals__["compute"]
    assert find_definition(function)
    assert "sorted" not in function.__code__.co_names
    del calls
    gc.collect()
    assert "sorted" in function.__code__.co_names


def test_layouts_agree_with_the_general_functions() -> None:
    rng, layouts, matched = random.Random(2), Layouts(()), 0
    for value in (random_graph(rng) for _ in range(400)):
        if match := layouts.match(value):
            matched += 1
            assert match[1] == freeze(value)
            assert describe_graph(match[0].copy(value), copied := {}) == describe_graph(value, original := {})
            assert original.keys().isdisjoint(copied)
    assert matched > 100
    for start, change, _ in PROGRAMS.values():
        value = copy_value(start())
        for _ in range(3):
            if match := layouts.match(packet := Packet(1, 2, None, value)):
                change(match[0].copy(packet).control)
                assert match[1] == freeze(packet) == freeze(match[0].copy(packet))
            change(value)


@pytest.mark.parametrize("kind", [list, tuple, deque, lambda items: dict(enumerate(items))])
def test_one_layout_covers_a_buffer_of_any_length(kind: Any) -> None:
    def build_state(length: int) -> dict[str, Any]:
        return {"clock": [0, 1], "held": kind([Packet(1, 2, None, [[n], [n]]) for n in range(length)])}

    layouts = Layouts(())
    _, _, general, *others = (layouts.match(build_state(length))[0] for length in (0, 1, 2, 5, 1, 0))
    assert others == [general] * 3
    for state in map(build_state, range(4)):
        assert_agrees_with_general_functions(layouts, state)
    packet = Packet(1, 2, None, [[0], [0]])
    assert layouts.match({"clock": [0, 1], "held": kind([packet, packet])}) is None  # one object twice
    assert layouts.match({"clock": packet.control[0], "held": kind([packet])}) is None
    assert_agrees_with_general_functions(layouts, {"clock": [0, 1], "held": kind([packet, 7])})


def assert_agrees_with_general_functions(layouts: Layouts, value: Any) -> None:
    layout, form = layouts.match(value)
    copy = layout.copy(value)
    assert form == freeze(value, original := []) == freeze(copy, copied := [])
    assert {*map(id, copied)}.isdisjoint(map(id, original))


class Box:
    def __init__(self, **attributes: Any) -> None:
        vars(self).update(attributes)


@dataclass(frozen=True)
class Sealed:
    content: Any


def random_tree(rng: random.Random, levels: int) -> Any:
    """Return a value without aliases, in which any class can be at any position."""
    if not levels:
        return rng.choice([0, 1, True, 1.0, None, "a", (), (1, 2), frozenset({1}), Sealed(1), {1}, {(1, True)}, []])
    items = [random_tree(rng, rng.randrange(levels)) for _ in range(rng.randrange(1, 4))]
    by_key = dict(zip(rng.sample(["a", "b", "c"], 3), items, strict=False))
    return rng.choice([
        items, tuple(items), deque(items), by_key, defaultdict(int, by_key), {(1, 2): items}, Box(**by_key),
        Sealed(items[0]), Packet(1, 2, None, items[0]),
    ])  # fmt: skip


@pytest.mark.parametrize("seed", range(4))
def test_layouts_cover_values_whose_classes_vary(seed: int) -> None:
    rng, layouts = random.Random(seed), Layouts(())
    values = [[random_tree(rng, 2)] for _ in range(12)]
    for value in values * 3:
        assert_agrees_with_general_functions(layouts, value)
    assert len({layouts.match(value)[0] for value in values}) == 1


def test_a_copy_keeps_an_immutable_part_where_other_values_have_a_mutable_one() -> None:
    layouts = Layouts(())
    for build in list, lambda: [1], int:
        value = [(build(),), Packet(1, 2, None, build()), Sealed(build())]
        layout, _ = layouts.match(value)
        assert [new is old for new, old in zip(layout.copy(value), value, strict=True)] == [build is int] * 3


def test_a_value_that_needs_the_general_functions_has_no_layout() -> None:
    table, cycle = [1], []
    cycle.append(cycle)
    layouts = Layouts([id(table)])
    assert layouts.match([[1]])
    for part in table, cycle, {Box()}, {Box(): 1}, frozenset({Box()}), threading.Lock():
        assert layouts.match([part]) is None


def copy_of(name: str, folder: Path) -> str:
    """Copy a built-in model into a user's file, and return its spec."""
    source = (MODELS / f"{CATALOG[name].__module__.rpartition('.')[2]}.py").read_text()
    (file := folder / "mine.py").write_text(re.sub(r"^from \.", "from precede.models.", source, flags=re.MULTILINE))
    return f"{file}:{CATALOG[name].__name__}"


def test_no_call_of_a_copy_of_ks_needs_a_repetition(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(model_calls, "FULLY_CHECKED_CALLS", 10)
    test, tested = ModelCalls._test_set_orders, []
    monkeypatch.setattr(ModelCalls, "_test_set_orders", lambda self, call: tested.append(1) or test(self, call))
    mine, theirs = (check(model, sends=3) for model in (copy_of("ks", tmp_path), "ks"))
    assert (mine.holds, mine.labels) == (True, theirs.labels)
    assert 0 < len(tested) < 20


@pytest.mark.slow
@pytest.mark.parametrize("name", CATALOG)
def test_a_copy_has_the_results_of_the_built_in_model(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(model_calls, "FULLY_CHECKED_CALLS", 3)
    sends = 1 if name in ("abcast", "birman-joseph-stable", "lamport") else 2
    options = {"sends": sends, "engine": "states", "property": CATALOG[name].claims}
    theirs = check(name, **options)
    readings = [id + letter for id, letter in theirs.json["readings"].items()]
    mine = check(copy_of(name, tmp_path), set=theirs.json["settings"], reading=readings, **options)
    assert (mine.verdict, mine.distinct_states, mine.labels) == (theirs.verdict, theirs.distinct_states, theirs.labels)


def random_loop(rng: random.Random) -> str:
    """Return a function body whose loop over S is near the border of those that are accepted as free of order."""

    def value() -> str:
        return rng.choice(["x"] * 6 + ["x % 2", "x % 2", "y", "y", "n", "len(r)", "len(d)", "q(x)"])

    def statement(depth: int) -> str:
        simple = [
            f"y = {value()}", f"n += {value()}", f"n = max(n, {value()})", f"n = min({value()}, n)", f"n = {value()}",
            f"r.add({value()})", f"r.discard({value()})", f"r |= {{{value()}}}", f"r -= {{{value()}}}", "f = True",
            "f = False", "continue", "break", "return 1", "return 2", f"d[{value()}] = {value()}",
            f"d[x % 2] = max({value()}, d.get(x % 2, 0))",
        ]  # fmt: skip
        if depth and rng.random() < 0.4:
            return rng.choice([f"if {value()} > 1:\n", "for y in S:\n"]) + block(depth - 1)
        return rng.choice(simple)

    def block(depth: int) -> str:
        return textwrap.indent("\n".join(statement(depth) for _ in range(rng.choice([1, 1, 2]))), "    ")

    helper = rng.choice(["q = abs", "def q(x): return x", "def q(x): return len(r)"])
    result = rng.choice(["n, f, frozenset(r), frozenset(d.items())"] * 3 + ["y", "x", "tuple(d)"])
    return f"y = 0\nn = 0\nf = 0\nr = {{2}}\nd = {{}}\n{helper}\nfor x in S:\n{block(2)}\nreturn {result}"


@pytest.mark.every_change
@pytest.mark.parametrize("seeds", [range(15), pytest.param(choose_seeds(400), marks=pytest.mark.fuzz)])
def test_a_random_loop_that_is_called_once_gives_one_result_in_all_orders(seeds: range, tmp_path: Path) -> None:
    accepted = 0
    for seed in seeds:
        (folder := tmp_path / str(seed)).mkdir()
        calls = after_early_calls(body := random_loop(random.Random(seed)), folder)
        assert calls._single
        result = calls._single.evaluate("internal", (LATE,)).state
        if not calls._single.may_depend_on_sets():
            accepted += 1
            states = [*((order, True) for order in permutations(LATE[0])), REVERSED.apply(LATE)]
            assert {calls.model.internal(state).state for state in states} == {result}, body
    assert accepted > len(seeds) / 10
