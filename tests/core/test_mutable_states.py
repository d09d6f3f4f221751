"""Tests that models in ordinary Python, which change their states in place, keep Python's meaning in every command.

The models are in tests/cases/check/mutable.py.
"""

import copy
import itertools
import random
import re
import sys
import threading
from collections import Counter, OrderedDict, UserList, defaultdict, deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.identity import freeze, thaw
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.model_calls.snapshots import PureModel
from precede.checker.core.model_calls.values import copy_value
from precede.checker.core.trace import values
from precede.checker.core.trace.recorder import find_ambiguous_classes
from precede.checker.core.trace.value_changes import diff_values
from precede.checker.core.trace.values import encode, format_record
from precede.checker.output.viewer.blockers import Blocker, find_blockers
from precede.checker.support.errors import ModelError
from precede.models import Message, Model, Packet, Signal, Step

MODELS = Path(__file__).parents[1] / "cases" / "check" / "mutable.py"
MESSAGE = Message(1, 1, frozenset({2}))


class Box:
    def __init__(self, **attributes: Any) -> None:
        vars(self).update(attributes)


@dataclass(slots=True)
class Slotted:
    b: Any
    a: Any = None


@dataclass(frozen=True)
class Frozen:
    items: Any

    @cached_property
    def size(self) -> int:
        return len(self.items)


@dataclass(unsafe_hash=True)
class Careless:
    """All instances are equal."""

    count: int = field(compare=False)


def calls_of(start: Callable[[], Any], internal: Callable[[Any], Any], **methods: Any) -> ModelCalls:
    """Return the calls of a model whose only steps are internal."""
    members = {"direct": False, "start": lambda *_: start(), "internal": lambda _, state: internal(state), **methods}
    return ModelCalls(LoadedModel("mine", type("Mine", (Model,), members)(), {}, False), Bounds())


def state_after(steps: int, start: Callable[[], Any], change: Callable[[Any], Any]) -> Any:
    """Return the state after `change` was applied in so many steps of a model."""

    def internal(state: Any) -> Step:
        change(state)
        return Step(state)

    calls = calls_of(start, internal)
    state = calls.start(1)
    for _ in range(steps):
        state = calls.internal(1, state)[0].state
    return state


def counter_closure() -> Any:
    count = 0

    def increment() -> int:
        nonlocal count
        count += 1
        return count

    return Box(increment=increment, read=lambda: count, log=[])


PROGRAMS: dict[str, tuple[Callable[[], Any], Callable[[Any], Any], Callable[[Any], Any]]] = {
    "shared rows": (lambda: [[]] * 2, lambda s: s[0].append(1), repr),
    "shared in a tuple": (lambda: (row := [0], Frozen(row)), lambda s: s[0].append(1), repr),
    "shared in a set": (
        lambda: (box := Box(n=[]), {box, Box(n=[9])}),
        lambda s: s[0].n.append(1),
        lambda s: sorted(box.n for box in s[1]),
    ),
    "an object as a key": (lambda: (box := Box(), {box: []}), lambda s: s[1][s[0]].append(1), lambda s: s[1][s[0]]),
    "dict order": (lambda: {3: 0, 1: 0, 2: 0}, lambda s: s.update({(k := next(iter(s))): s.pop(k) + 1}), repr),
    "OrderedDict": (lambda: OrderedDict(a=1, b=2), lambda s: s.move_to_end(next(iter(s))), repr),
    "attribute order": (lambda: Box(z=[], a=[]), lambda s: next(iter(vars(s).values())).append(1), vars),
    "defaultdict": (lambda: defaultdict(lambda: defaultdict(int)), lambda s: s[len(s)][7], lambda s: [*s.items()]),
    "Counter": (lambda: Counter(a=0), lambda s: s.update("b"), repr),
    "maxlen": (lambda: deque([0], maxlen=2), lambda s: s.append(s[-1] + 1), repr),
    "slots": (lambda: Slotted([]), lambda s: s.b.append(1), repr),
    "custom equality": (lambda: [Careless(0)] * 2, lambda s: setattr(s[0], "count", s[1].count + 1), repr),
    "an outdated cached property": (lambda: Frozen([]), lambda s: s.items.append(s.size), repr),
    "library classes": (lambda: SimpleNamespace(x=UserList(), y=bytearray()), lambda s: s.y.extend(b"a"), repr),
    "NumPy": (lambda: [np.zeros(2, int)] * 2, lambda s: s[0].__iadd__(1), repr),
    "a seeded generator": (lambda: (random.Random(1), []), lambda s: s[1].append(s[0].random()), lambda s: s[1]),
    "closures": (counter_closure, lambda s: s.log.append((s.increment(), s.read())), lambda s: s.log),
}
"""Initial states, changes in place, and what to compare."""


@pytest.mark.parametrize("name", PROGRAMS)
def test_steps_on_copies_give_what_python_gives(name: str) -> None:
    start, change, observe = PROGRAMS[name]
    expected = start()
    for _ in range(3):
        change(expected)
    assert observe(state_after(3, start, change)) == observe(expected)


def random_graph(rng: random.Random) -> Any:
    """Return nested containers, in which a later one may hold any earlier one."""
    builders: list[Callable[[Any], Any]] = [list, tuple, deque, lambda x: dict(enumerate(x)), lambda x: Box(x=tuple(x))]
    made: list[Any] = [0]
    for _ in range(4):
        made.append(rng.choice(builders[: rng.choice([1, 5])])(rng.choices(made, k=rng.randrange(3))))
    return made[-1]


def describe_graph(value: Any, numbers: dict[int, int]) -> Any:
    """Describe a value with a number for each mutable object, independently of `freeze`."""
    if value == 0:
        return 0
    number = None if type(value) is tuple else numbers.setdefault(id(value), len(numbers))
    parts = value.x if isinstance(value, Box) else value.values() if isinstance(value, dict) else value
    return type(value), number, tuple(describe_graph(part, numbers) for part in parts)


def test_a_copy_of_a_set_shares_its_tuples_only_if_they_hold_nothing_mutable() -> None:
    class Box:
        pass

    ids, boxes = {(1, (2, 3))}, {(1, Box())}
    copied_ids, copied_boxes = copy_value([ids, boxes])
    assert copied_ids is not ids and next(iter(copied_ids)) is next(iter(ids))
    assert next(iter(copied_boxes))[1] is not next(iter(boxes))[1]


def test_forms_and_copies_keep_exactly_the_sharing_of_random_values() -> None:
    rng = random.Random(1)
    pairs = set()
    for value in (random_graph(rng) for _ in range(1500)):
        description, form = describe_graph(value, original := {}), freeze(value)
        assert freeze(copy.deepcopy(value)) == form
        for other in (copy_value(value), thaw(form)):
            assert describe_graph(other, copied := {}) == description
            assert original.keys().isdisjoint(copied)
        pairs.add((description, form))
    assert len(pairs) == len({description for description, _ in pairs}) == len({form for _, form in pairs}) > 200


def test_a_packet_is_a_snapshot_that_shares_nothing() -> None:
    def internal(state: list[int]) -> Step:
        packets = [Signal(1, 2, state), Signal(1, 3, state)]
        state.append(1)
        return Step(state, packets)

    before: list[int] = []
    (step,) = calls_of(list, internal).internal(1, before)
    values = [step.state, *(packet.control for packet in step.packets)]
    assert (before, values, len(set(map(id, values)))) == ([], [[1]] * 3, 3)


def test_a_yielded_step_is_copied_before_the_generator_goes_on() -> None:
    def internal(state: list[int]) -> Iterator[Step]:
        for choice in (1, 2):
            state.append(choice)
            yield Step(state, [Signal(1, 2, state)])
            state.pop()

    calls = calls_of(list, internal)
    pure = PureModel(calls.model)
    for steps in (calls.internal(1, calls.start(1)), pure.call("internal", pure.call("start", 1, 3))):
        assert [(step.state, step.packets[0].control) for step in steps] == [([1], [1]), ([2], [2])]


def cyclic() -> Any:
    node = Box(peers=[])
    node.peers.append(Box(owner=node))
    return node


@pytest.mark.parametrize(
    ("start", "says"),
    [
        (lambda: Box(peers={2: Box(lock=threading.Lock())}), "state.peers[2].lock is a lock, which cannot be copied"),
        (lambda: {"log": [sys.__stderr__]}, "state['log'][0] is a TextIOWrapper, which cannot be copied"),
        (lambda: Slotted(threading.Event()), "state.b is a threading.Event, and state.b._cond._lock"),
        (lambda: [itertools.count(0.5)], "state[0] is a count, which cannot be copied"),
        (cyclic, "state.peers[0].owner is state again, which makes a cycle"),
    ],
)
def test_what_cannot_be_copied_is_refused_with_its_path(start: Any, says: str) -> None:
    with pytest.raises(ModelError, match=re.escape(f"Mine.start returns a state in which {says}")):
        calls_of(start, Step).start(1)


@pytest.mark.parametrize(("start", "step"), [(0, 1), (5, -2), (2**70, 1)])
def test_a_counter_in_a_state_goes_on_where_it_was(start: int, step: int) -> None:
    state = state_after(3, lambda: [itertools.count(start, step)], lambda s: s.append(next(s[0])))
    assert state[1:] == [start, start + step, start + 2 * step]
    assert freeze(itertools.count(start, step)) == freeze(itertools.count(start, step)) != freeze(state[0])


def test_a_global_in_a_state_stays_that_object_and_must_not_change() -> None:
    nothing, table = Box(), {1: [2]}
    state = state_after(2, lambda: [nothing, table], lambda s: s.append(s[0] is nothing and s[1] is table))
    assert state[2:] == [True, True]
    with pytest.raises(ModelError, match="internal changes the closure variable table, which a state or packet holds"):
        state_after(1, lambda: [table], lambda s: s[0][1].append(3))


def test_deepcopy_changes_no_variable_of_the_model() -> None:
    class Node:
        pass

    calls = calls_of(Node, lambda state: Step(copy.deepcopy(state)))
    calls.internal(1, calls.start(1))
    assert calls._hidden_state and not calls._hidden_state.initial.changed_paths()


def test_a_class_attribute_is_hidden_state() -> None:
    class Node:
        log: list[int] = []  # noqa: RUF012

    with pytest.raises(ModelError, match=r"outside its state, in Node\.log"):
        state_after(2, lambda: [Node()], lambda s: s.append(s[0].log.append(1) or len(s[0].log)))


@pytest.mark.parametrize("pick", [set.pop, lambda s: s.pop(), lambda s: next(iter(s | {5})), list])
def test_the_order_of_a_mutable_set_must_not_matter(pick: Any) -> None:
    with pytest.raises(ModelError, match="iteration order of a set"):
        state_after(1, lambda: [{1, 9, 2}], lambda s: s.append(pick(s[0])))


def test_a_set_may_decide_the_order_of_a_dict_as_long_as_that_order_does_not_matter() -> None:
    def count(state: Any) -> None:
        for process in state.peers:
            state.counts[process] += 1

    def start() -> Any:
        return Box(peers={1, 2}, counts=Counter(), first=None)

    assert state_after(2, start, count).counts == {1: 2, 2: 2}
    with pytest.raises(ModelError, match="depends on the order of a dict, and internal fills a dict"):
        state_after(2, start, lambda s: setattr(s, "first", next(iter(s.counts))) if s.counts else count(s))


def test_a_mutating_matrix_algorithm_has_the_states_of_rst() -> None:
    mine, theirs = (check(model, sends=3, engine="states") for model in (f"{MODELS}:Matrix", "rst"))
    assert mine.holds
    assert (mine.distinct_states, mine.transitions) == (theirs.distinct_states, theirs.transitions)


@pytest.mark.slow
@pytest.mark.parametrize("how", [{}, {"engine": "states"}, {"search": "directed", "runs": 200}])
@pytest.mark.parametrize(
    ("name", "violated"), [("SharedRows", "Delivery"), ("Forgetful", "CausalOrder"), ("Hasty", "CausalOrder")]
)
def test_mistakes_are_found(name: str, violated: str, how: dict[str, Any]) -> None:
    result = check(f"{MODELS}:{name}", sends=2, property=violated, **how)
    assert result.properties[violated].verdict == "violated"


def test_a_property_cannot_change_the_state() -> None:
    reads = f"{MODELS}:reads_a_missing_key"
    assert check(f"{MODELS}:Buffered", sends=2, processes=2, property=[reads, "CausalOrder", "Delivery"]).holds


def test_traces_show_the_names_of_classes_and_fields() -> None:
    before, after = ({"me": 1, "clock": Counter({2: n, 1: 1}), "last": Slotted([n], (0,))} for n in (0, 1))
    classes = find_ambiguous_classes([before, after])
    old, new = encode(before, classes=classes), encode(after, classes=classes)
    assert format_record(old) == "me = 1, clock = {2: 0, 1: 1}, last.b = [0], last.a = (0)"
    assert diff_values(old, new) == [("clock[2]", "0 -> 1"), ("last.b[1]", "0 -> 1")]


def test_the_viewer_finds_the_number_that_makes_a_packet_wait() -> None:
    model = load_model(f"{MODELS}:Matrix").model
    node: Any = model.start(2, 2)
    packet = Packet(1, 2, MESSAGE, [[0, 2], [0, 0]])
    assert find_blockers(model, node, packet) == [Blocker((0, 1), ("delivered", 0))]
    assert (node.delivered, packet.control) == ({1: 0, 2: 0}, [[0, 2], [0, 0]])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "says"),
    [
        ("ablate {}:Matrix --sends 2", r"n1 +safety"),
        ("compare {}:Matrix rst --sends 2", r"units +\d+ +\d+"),
        ("check {}:Matrix --sends 2 --sizes", r"units +9 +9.00 +9"),
        ("study simulate {}:Matrix --measured 50 --warmup 5", r"violations +0\n.*\n +never_delivered +0"),
    ],
)
def test_other_commands_take_a_mutating_model(command: str, says: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run([word.format(MODELS) for word in command.split()]) == 0
    assert re.search(says, capsys.readouterr().out)


@pytest.mark.parametrize("name", ["Forgetful", pytest.param("Hasty", marks=pytest.mark.slow)])
def test_a_counterexample_replays_and_becomes_a_page(name: str, tmp_path: Path) -> None:
    model, trace = f"{MODELS}:{name}", str(tmp_path / "run.json")
    assert run(["check", model, "--sends", "2", "--property", "CausalOrder", "--trace", trace]) == 12
    assert run(["trace", "replay", trace, "--model", model]) == 0
    assert run(["trace", "html", trace, "--model", model, "-o", str(tmp_path / "run.html")]) == 0


CELLS = """
from precede.models import Model, Packet, Step

class Cell:
    def __init__(self, n): self.n = n
    def __eq__(self, other): return self.n == other.n
    def __hash__(self): return self.n

class Cells(Model):
    def start(self, me, processes): return (Cell(0),) * 2
    def send(self, state, m): return Step(state, [Packet(m.sender, d, m, None) for d in m.dests])
    def receive(self, state, packet):
        %s
        return [Step(new, delivered=[packet.message]) for new in (state, (Cell(state[0].n), Cell(state[1].n)))]
"""


@pytest.mark.parametrize(("change", "states"), [("pass", 5), ("state[0].n += 1", 7)])
def test_sharing_a_hashable_object_counts_only_if_it_can_change(change: str, states: int, tmp_path: Path) -> None:
    (tmp_path / "cells.py").write_text(CELLS % change)
    assert check(f"{tmp_path / 'cells.py'}:Cells", processes=2, sends=1, engine="states").distinct_states == states


def test_overlapping_arrays_are_refused() -> None:
    class Views(Model):
        def start(self, me: int, processes: int) -> Any:
            matrix = np.zeros((2, 2))
            return [matrix[0], matrix[1] if me == 1 else matrix]

    assert len(PureModel(Views()).call("start", 1, 2)) == 2
    with pytest.raises(ModelError, match="one NumPy array is a view of another"):
        PureModel(Views()).call("start", 2, 2)


def test_traces_tell_lists_from_tuples() -> None:
    states = [{"clock": [[0, n], [0, 0]], "queue": deque([(1, 2)] * n)} for n in (0, 1)]
    before, after = (values.encode(state, classes=find_ambiguous_classes(states)) for state in states)
    assert values.format_record(after) == "clock = [[0,1], [0,0]], queue = deque[(1,2)]"
    assert diff_values(before, after) == [("clock[1][2]", "0 -> 1"), ("queue", "+ (1,2)")]
