"""Tests that a model never sees two arrivals as one object, and that it keeps the identities which Python keeps."""

import operator
from dataclasses import dataclass
from enum import Enum
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pytest

import precede
from precede import check
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.simulation.simulation import Simulation
from precede.checker.simulation.workload import Workload, generate_schedule
from precede.checker.support.errors import ImpureModel
from precede.models import Model, Packet, Signal, Step
from tests.common.support.cores import Group

TWICE = str(Path(__file__).parents[1] / "cases" / "models" / "twice.py")
SMALL = {"processes": 2, "sends": 1, "property": "Delivery"}


class Named(NamedTuple):
    number: int


@dataclass(frozen=True)
class Frozen:
    number: int


HEADERS = {
    "tuple": lambda n: (n, n),
    "frozenset": lambda n: frozenset({n, n + 1}),
    "named tuple": Named,
    "frozen dataclass": Frozen,
    "string": lambda n: f"m{n}",
    "integer": lambda n: n + 1_000_000,
    "float": lambda n: n / 2,
}


class Repeats(Model):
    """Transmits each message twice, and delivers it when two different objects have come, as in any network."""

    load, direct = "unicast", False

    def header(self, number):
        return (number, number)

    def part(self, packet):
        return packet

    def same(self, a, b):
        return a is b

    def start(self, me, processes):
        return ()

    def send(self, state, message):
        (to,) = message.dests
        return Step(state, [Packet(message.sender, to, message, self.header(message.number))] * 2)

    def receive(self, state, packet):
        earlier = [p for p in state if p.message == packet.message]
        if not earlier:
            return Step((*state, packet))
        is_lost = self.same(self.part(earlier[0]), self.part(packet))
        return Step(tuple(p for p in state if p not in earlier), delivered=[] if is_lost else [packet.message])


def repeats(**members: Any) -> Model:
    return type("Variant", (Repeats,), {name: staticmethod(value) for name, value in members.items()})()


class Signals(Repeats):
    def send(self, state, message):
        return Step(state, [Signal(message.sender, *message.dests, (message,))] * 2)

    def signal(self, state, signal):
        if not state:
            return Step((signal,))
        is_lost = state[0] is signal or state[0].control[0] is signal.control[0]
        return Step((), delivered=[] if is_lost else signal.control)


class Box:
    def __init__(self, item):
        self.item = item

    def __eq__(self, other):
        return self.item is other.item


class Plain(Model):
    """`Repeats` without any `is`, for subclasses that hide theirs."""

    load, direct = "unicast", False
    header, part, start, send, receive = Repeats.header, Repeats.part, Repeats.start, Repeats.send, Repeats.receive


COMPARISONS = {
    "id": lambda a, b: id(a) == id(b),
    "is_": operator.is_,
    "is_not": lambda a, b: not operator.is_not(a, b),
    "partial": partial(operator.is_),
    "__eq__": lambda a, b: Box(a) == Box(b),
}
ARRIVALS = {
    "packet": Repeats(),
    "message": repeats(part=lambda packet: packet.message),
    "signal": Signals(),
    **{name: repeats(header=header, part=lambda packet: packet.control) for name, header in HEADERS.items()},
    "nested": repeats(header=lambda n: {"inner": [(n, n)]}, part=lambda packet: packet.control["inner"][0]),
    **{name: type("Variant", (Plain,), {"same": staticmethod(same)})() for name, same in COMPARISONS.items()},
}


@pytest.mark.parametrize("model", ARRIVALS.values(), ids=ARRIVALS)
def test_two_arrivals_are_two_objects(model: Model) -> None:
    assert check(model, **SMALL).verdict == "holds"


class Remembers(Model):
    """Stores a packet twice, or with an equal copy, and later delivers its message only in the case `delivers_if`."""

    load, direct = "unicast", False
    delivers_if: tuple[bool, ...] = (True,)
    wrap: Any = tuple

    def start(self, me, processes):
        return self.wrap(())

    def send(self, state, message):
        return Step(state, [Packet(message.sender, *message.dests, message, None)])

    def receive(self, state, packet):
        return [Step(self.wrap((packet, other))) for other in self.others(packet)] if not state else None

    def others(self, packet):
        return packet, packet._replace()

    def internal(self, state):
        if state and (state[0] is state[1]) in self.delivers_if:
            return Step(self.wrap(()), delivered=[state[0].message])
        return None


@pytest.mark.parametrize("wrap", [tuple, list])
@pytest.mark.parametrize("how", [{}, {"search": "dfs"}, {"search": "random", "walks": 50}], ids=str)
@pytest.mark.parametrize("delivers_if", [(True,), (False,)])
def test_equal_states_are_kept_apart_if_only_one_holds_an_object_twice(delivers_if, how, wrap) -> None:
    model = type("Variant", (Remembers,), {"delivers_if": delivers_if, "wrap": wrap})
    result = check(model, **SMALL, **how)
    assert (result.verdict, len(result.trace.steps)) == ("violated", 2)
    assert result.trace.schedule[-1].alternative == int(delivers_if[0])


class Phase(Enum):
    OPEN = 1


NOTHING, ACK, NOBODY, LAST = object(), "an ack", Named(0), Frozen(0)


class Sentinels(Remembers):
    def send(self, state, message):
        control = None, Phase.OPEN, NOTHING, LAST
        return Step(state, [Packet(message.sender, *message.dests, message, control)])

    def receive(self, state, packet):
        none, phase, nothing, last = packet.control
        kept = [none is None, phase is Phase.OPEN, nothing is NOTHING, operator.is_(last, LAST)]
        return Step(state, delivered=[packet.message] * all(kept))


def test_constants_stay_themselves_in_a_packet() -> None:
    assert check(Sentinels, **SMALL).verdict == "holds"


def test_a_constant_string_or_tuple_arrives_as_a_copy() -> None:
    class Copies(Remembers):
        KIND = ("kind", 1)

        def send(self, state, message):
            return Step(state, [Packet(message.sender, *message.dests, message, (ACK, NOBODY, self.KIND))])

        def receive(self, state, packet):
            ack, nobody, kind = packet.control
            is_same = ack is ACK or NOBODY is nobody or kind is self.KIND
            is_equal = packet.control == (ACK, NOBODY, self.KIND)
            return Step(state, delivered=[packet.message] * (is_equal and not is_same))

    assert check(Copies, **SMALL).verdict == "holds"


def test_a_model_that_stores_the_address_of_an_arrival_is_refused() -> None:
    class Addresses(Remembers):
        def receive(self, state, packet):
            return Step((id(packet.message),) * 2, delivered=[packet.message])

        internal = Model.internal

    with pytest.raises(ImpureModel, match=r"id\(\)"):
        check(Addresses, **SMALL)


def test_only_a_model_that_compares_identities_pays_for_them() -> None:
    class Usual(Plain):
        def same(self, a, b):
            return a is None or a is Phase.OPEN or b is NOTHING or type(a) is Named

    models = {Usual: False, Repeats: True, "rst": False}
    assert {model: bool(ModelCalls(load_model(model), Bounds()).identity) for model in models} == models


@pytest.mark.slow
@pytest.mark.parametrize("how", [{}, {"engine": "states"}, {"engine": "histories"}, {"workers": 2}], ids=str)
@pytest.mark.parametrize("name", ["Twice", "TwiceWithList"])
def test_a_duplicate_is_not_removed_with_its_original(name: str, how: dict[str, Any]) -> None:
    result = check(f"{TWICE}:{name}", duplicate=1, sends=3, **how).result
    found = {p.name: p.trace_length or p.verdict for p in result.properties}
    delivery = "incomplete" if how.get("engine") == "histories" else 11  # that engine leaves Delivery to the other
    assert found == {"CausalOrder": "holds", "Integrity": 6, "Delivery": delivery}


@pytest.mark.slow
@pytest.mark.parametrize("search", ["random", "directed"])
def test_a_sampling_search_finds_the_duplicate_and_its_trace_replays(search: str, tmp_path: Path) -> None:
    trace = tmp_path / "trace.json"
    result = check(f"{TWICE}:Twice", duplicate=1, sends=3, property="Integrity", search=search, trace=trace)
    assert result.verdict == "violated"
    assert run(["trace", "replay", str(trace), "--model", f"{TWICE}:Twice"]) == 0


@pytest.mark.slow
def test_an_exploration_on_disk_finds_the_duplicate(tmp_path: Path) -> None:
    found = precede.explore(f"{TWICE}:Twice", out=tmp_path / "states", duplicate=1, sends=2, property="Integrity")
    assert found.result.properties[0].trace_length == 6


def test_no_specification_is_written_that_takes_a_duplicate_for_its_original(tmp_path: Path, capsys) -> None:
    assert run(["tlc", f"{TWICE}:Twice", "--duplicate", "1", "--sends", "1", "--write-spec", str(tmp_path)]) == 150
    assert "duplicate from its original" in capsys.readouterr().err


def test_arrivals_are_new_objects_in_a_simulation() -> None:
    schedule = generate_schedule(Workload(processes=2, load="unicast", warmup=1, measured=3))
    _, violations = Simulation(ARRIVALS["tuple"], schedule).run_with_violations()
    assert not violations.never_delivered


class KeepsOne(Remembers):
    def others(self, packet):
        return (packet,)


class KeepsOneInList(KeepsOne):
    wrap = list


@pytest.mark.parametrize("model", [Repeats(), KeepsOne(), KeepsOneInList()], ids=lambda model: type(model).__name__)
def test_the_runtime_has_the_same_identities(model: Model) -> None:
    group = Group(model, processes=2, durable=True)
    group.send(1, [2])
    group.run_until_quiet()
    assert [delivery[:2] for delivery in group.deliveries[2]] == [(1, 1)]


def test_a_packet_whose_kind_is_compared_with_is_is_never_delivered() -> None:
    result = check(f"{Path(__file__).parents[1]}/cases/check/string_sentinel.py", sends=3)
    assert (result.exit_code, result.trace.violation.property) == (11, "Delivery")
