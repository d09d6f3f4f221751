"""Tests that a search stores a mutable state only as its key, and that this changes no answer and hides no breach."""

from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

from precede import check
from precede.checker.core import model_calls
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.loading.named_files import run_file
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.model_calls.code_analysis.key_layouts import KeyLayouts
from precede.checker.core.model_calls.full_checks import FULL_CHECKS_VARIABLE
from precede.checker.core.value_keys import NOT_DECODED, KeyCodec
from precede.checker.search.explicit.storage.value_tables import ValueTable
from precede.checker.support.errors import ModelError
from precede.models import Message, Packet
from tests.common.fixtures import random_models
from tests.common.oracles.reference_explorer import ReferenceExplorer, TooManyStates, UnknownMessage
from tests.common.support.forced_workers import force_workers
from tests.common.support.sampling import choose_seeds
from tests.core.test_full_checks import ANALYSABLE_DRAW, LATE_MISTAKES
from tests.core.test_single_calls import after_early_calls

MODELS = '''
from collections import defaultdict
from dataclasses import dataclass
from precede.models import Model, Packet, Step

NOTHING = []
IDLE = "idle"

@dataclass
class Site:
    clock: list
    held: list
    extra: object = 0

class Plain(Model):
    """Broadcast with vector clocks and a buffer. The subclasses keep something more, from the second packet on."""
    direct, load = False, "broadcast"

    def start(self, me, processes):
        return Site([0] * processes, [])

    def send(self, site, message):
        stamp = list(site.clock)
        site.clock[message.sender - 1] += 1
        return Step(site, [Packet(message.sender, d, message, stamp) for d in message.dests])

    def receive(self, site, packet):
        site.held.append(packet)
        delivered = []
        while due := [p for p in site.held if all(a <= b for a, b in zip(p.control, site.clock))]:  # R1
            site.held.remove(due[0])
            site.clock[due[0].sender - 1] += 1  # R2
            delivered.append(due[0].message)
        if sum(site.clock) + len(site.held) > 1:
            site.extra = self.update(site, packet)
        return Step(site, delivered=delivered)

    def update(self, site, packet):
        return 0

class Aliases(Plain):
    def update(self, site, packet):
        if site.extra:
            before = site.clock[0]
            site.extra[1][0] += 1
            assert (site.clock[0] != before) == site.extra[0]
            site.extra[1][0] -= 1
        return (True, site.clock) if packet.sender == 1 else (False, list(site.clock))

class Numbers(Plain):
    def update(self, site, packet):
        return [repr(site.extra and site.extra[1]), (1, True, 1.0)[packet.sender - 1]]

class DictOrder(Plain):
    def update(self, site, packet):
        return (site.extra or {}) | {packet.sender: {packet.message}}

class NotANumber(Plain):
    def update(self, site, packet):
        assert not site.extra or len(site.extra) == 2
        return {float("nan"): 0, float("nan"): 0}

class Callbacks(Plain):
    def update(self, site, packet):
        assert not site.extra or len(site.extra) == 2
        return {(lambda: 0): number for number in range(2)}

class Phases(Plain):
    def update(self, site, packet):
        return [IDLE, *(site.extra or ())]

def is_idle(phase):
    return phase is IDLE

def stays_idle(state):
    return all(map(is_idle, state.extra or ()))

def count_from_zero():
    return defaultdict(lambda: 0)

class Global(Plain):
    def update(self, site, packet):
        assert not site.extra or site.extra[0] is NOTHING
        return [NOTHING]

class Choices(Plain):
    def receive(self, site, packet):
        step = super().receive(site, packet)
        for site.extra in 1, 2, 1:
            yield step
'''


@pytest.fixture
def built(monkeypatch: pytest.MonkeyPatch) -> list[bytes]:
    """Start the single calls early, and list the keys from which this process builds values."""
    monkeypatch.setattr(model_calls, "FULLY_CHECKED_CALLS", 3)
    build, keys = KeyLayouts.build, []
    monkeypatch.setattr(KeyLayouts, "build", lambda self, key: keys.append(key) or build(self, key))
    return keys


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["Plain", "Aliases", "Numbers", "DictOrder", "NotANumber", "Callbacks", "Global", "Choices"]
)
def test_stored_states_give_the_answer_of_full_checks(name: str, built: list[bytes], tmp_path: Path, monkeypatch):
    (file := tmp_path / "stored.py").write_text(MODELS)

    def search(workers: int) -> Any:
        result = check(f"{file}:{name}", sends=3, engine="states", workers=workers)
        return result.verdict, result.distinct_states, result.json["transitions"], result.labels

    with monkeypatch.context() as patch:
        patch.setenv(FULL_CHECKS_VARIABLE, "1")
        expected = search(1)
    assert expected[0] == "holds" and not built
    assert search(1) == expected and built
    log = force_workers(monkeypatch)
    assert search(2) == expected and log.merged


@pytest.mark.slow
@pytest.mark.parametrize(("engine", "workers"), [("states", 1), ("states", 2), ("histories", 1)])
def test_a_property_that_uses_is_gets_the_models_own_objects(engine: str, workers: int, built, tmp_path, monkeypatch):
    (file := tmp_path / "stored.py").write_text(MODELS)
    module = run_file(file).module
    force_workers(monkeypatch)
    result = check(module.Phases(), sends=2, property=module.stays_idle, engine=engine, workers=workers, strict=False)
    assert result.verdict == "holds"


def test_a_lambda_is_shared_only_as_the_factory_of_a_dict(tmp_path: Path) -> None:
    (file := tmp_path / "stored.py").write_text(MODELS)
    counts, layouts = run_file(file).module.count_from_zero(), KeyLayouts(KeyCodec(), ())
    assert layouts.snapshot([lambda: 0], is_unreachable=False) is None
    assert layouts.snapshot([counts], is_unreachable=False)[0].default_factory is counts.default_factory


def call_with_stored_state(calls: ModelCalls, state: Any) -> tuple[ValueTable[Any], int]:
    """Take an internal step in a state that is known only by its key. Return the table, and the new state's number."""
    codec = KeyCodec()
    table = ValueTable(codec.encode, KeyLayouts(codec, calls.variables), [codec.encode(state)])
    [step] = calls.internal(1, table.get_stored(0) if calls.takes_stored_states else table[0])
    return table, table.intern(step.state)


def test_a_mutable_state_is_kept_only_if_it_has_no_layout(tmp_path: Path) -> None:
    calls = after_early_calls("[S, S] if late else [S, 0]", tmp_path, early=[[], False])
    table, number = call_with_stored_state(calls, [[1], False])
    assert table.get_stored(number).snapshot is NOT_DECODED and table[number] == [[1], 0]
    table, number = call_with_stored_state(calls, [[1], True])
    assert table.get_stored(number).snapshot == [[1], [1]]


@pytest.mark.slow
@pytest.mark.parametrize("name", LATE_MISTAKES)
def test_a_late_mistake_is_reported_for_a_stored_state(name: str, tmp_path: Path) -> None:
    before, body, state = LATE_MISTAKES[name]
    calls = after_early_calls(body, tmp_path, before, early=[frozenset({1}), False])
    with pytest.raises(ModelError):
        call_with_stored_state(calls, [*state])


def test_an_object_that_cannot_be_built_again_is_the_models_error(tmp_path: Path) -> None:
    before = "class Late(Exception):\n    def __init__(self, a, b): super().__init__(a)"
    calls = after_early_calls("[Late(1, 2), False] if late else [0, False]", tmp_path, before, early=[0, False])
    table, number = call_with_stored_state(calls, [0, True])
    with pytest.raises(ModelError, match="internal raised TypeError"):
        calls.internal(1, table.get_stored(number))


IN_LISTS = """

def to_lists(node):
    buffer = [[message, set(known)] for message, known in node.buffer]
    return {"node": [*node._replace(known=None, buffer=None)], "known": set(node.known), "buffer": buffer}

def to_node(state):
    buffer = tuple([(message, frozenset(known)) for message, known in state["buffer"]])
    return Node(*state["node"])._replace(known=frozenset(state["known"]), buffer=buffer)

def convert(steps):
    return [Step(to_lists(s.state), s.packets, s.delivered, s.depends_on, s.name) for s in steps or ()]

@dataclass(frozen=True)
class InLists(Model):
    direct = False
    inner: Any = None
    def start(self, me, processes): return to_lists(self.inner.start(me, processes))
    def send(self, state, message): return convert(self.inner.send(to_node(state), message))
    def receive(self, state, packet): return convert(self.inner.receive(to_node(state), packet))
    def signal(self, state, signal): return convert(self.inner.signal(to_node(state), signal))
    def internal(self, state): return convert(self.inner.internal(to_node(state)))
"""
"""Keeps the states of a random `Protocol` in lists, dicts and sets, so that they are stored as keys."""


@pytest.mark.fuzz
def test_random_models_have_the_counts_of_the_reference(built: list[bytes], tmp_path: Path, monkeypatch) -> None:
    (file := tmp_path / "in_lists.py").write_text(Path(random_models.__file__).read_text() + ANALYSABLE_DRAW + IN_LISTS)
    module, bounds, log, compared = run_file(file).module, Bounds(2, 2), force_workers(monkeypatch), 0
    for seed in choose_seeds(12):
        try:
            expected = ReferenceExplorer(module.Protocol(seed), bounds).explore(max_states=1000)
        except TooManyStates, UnknownMessage:
            continue
        for workers in 1, 2:
            model = module.InLists(module.Protocol(seed))
            result = check(model, processes=2, sends=2, engine="states", property=lambda state: True, workers=workers)
            counts = result.distinct_states, result.json["transitions"]
            assert counts == (len(expected.states), expected.transitions), seed
            compared += bool(built)
            built.clear()
    assert compared > 6 and log.merged


LATE_RECEIPTS = {
    "keeps the contract": ("pass", None),
    "raises": ("raise KeyError(7)", "raised KeyError"),
    "toggles a global": ("NOTHING[:] = [] if NOTHING else [1]; site.extra = len(NOTHING)", "two answers"),
    "uses the order of a set": ("site.extra = next(iter(site.seen))", "order"),
    "delivers a number": ("return Step(site, delivered=[1])", "not a message addressed to"),
    "names a dependency": ("return Step(site, depends_on=0)", "semantic = True"),
    "transmits for another": ("return Step(site, [packet])", "the sender is"),
}
LATE_MODEL = """
class Late(Plain):
    def start(self, me, processes):
        site = super().start(me, processes)
        site.seen = {seen}
        return site

    def receive(self, site, packet):
        step = super().receive(site, packet)
        if len(site.held) == 2:
            {statement}
        return step
"""


@pytest.mark.slow
@pytest.mark.every_change
@pytest.mark.parametrize("name", LATE_RECEIPTS)
def test_plain_receipts_in_a_row_hide_no_breach(name: str, built, tmp_path: Path, monkeypatch) -> None:
    statement, error = LATE_RECEIPTS[name]
    seen = {0, 8} if "site.seen" in statement else None
    (file := tmp_path / "late.py").write_text(MODELS + LATE_MODEL.format(statement=statement, seen=seen))
    receive_plainly, plain = ModelCalls.receive_plainly, []

    def count_receipts(*arguments):
        plain.extend(receipts := receive_plainly(*arguments))
        return receipts

    monkeypatch.setattr(ModelCalls, "receive_plainly", count_receipts)
    with pytest.raises(ModelError, match=error) if error else nullcontext():
        assert check(f"{file}:Late", sends=3, engine="states", workers=1).holds
    assert len(plain) > 20


def test_no_plain_receipt_stores_a_function_with_order_probes(built, tmp_path: Path) -> None:
    """That state would differ from the same one after a full check."""
    statement = "site.seen = defaultdict(lambda: [item for item in NOTHING])"
    (file := tmp_path / "late.py").write_text(MODELS + LATE_MODEL.format(statement=statement, seen=None))
    calls = ModelCalls(load_model(f"{file}:Late"), Bounds())
    first, second = (Packet(2, 1, Message(2, number, frozenset({1})), [0, number - 1, 0]) for number in (2, 3))
    start, layouts = calls.start(1), KeyLayouts(KeyCodec(), calls.variables)
    for _ in range(20):
        (step,) = calls.receive(start, first)
        keys = [layouts.encode(state) for state in (start, step.state)]
    receipts = calls.receive_plainly(layouts, [*zip(keys, (first, second), strict=True)], bool)
    assert receipts == [(keys[1], ())] and calls.repeats_all_calls
