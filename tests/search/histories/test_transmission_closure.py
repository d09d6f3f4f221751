"""Tests the histories engine against explicit-state search on models with buffers, relays or control messages
(signals).

That engine builds no global states. Its fixed point (the closure) must contain exactly the reachable process states and
packets, or stay undecided. A name such as `rst@any` selects a version of the model with a receive buffer. A joint step
changes all processes at once.
"""

from typing import Any

import numpy as np
import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.semantics import Run
from precede.checker.search.dispatch import model_check
from precede.checker.search.explicit.checks.property_monitors import PropertyMonitor
from precede.checker.search.explicit.decoding import Decoder
from precede.checker.search.explicit.explore import explore
from precede.checker.search.explicit.searches.breadth_first import BreadthFirstSearch
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.histories import explain_unsupported, explore_histories
from precede.checker.search.histories.transmission_closure import ENDLESS_REASON, TransmissionClosure
from precede.checker.support.errors import USAGE
from precede.models import Message, Model, Packet, Signal, Step
from precede.models.catalog import CATALOG
from tests.common.support.slow_cases import sweep_except

pytestmark = pytest.mark.every_change

LOCAL_PROPERTIES = ("CausalOrder", "NoNeedlessDelay", "Integrity")


def calls_of(model: str, bounds: Bounds, *options: str) -> ModelCalls:
    settings = [option for option in options if "=" in option]
    return ModelCalls(load_model(model, [option for option in options if "=" not in option], settings), bounds)


CASES = [
    (("sa", "K=1"), Bounds(3, 3, dests="unicast")),
    (("sa", "K=2"), Bounds(3, 2)),
    (("ks-lookahead",), Bounds(3, 3, dests="unicast")),
    (("ks-lookahead", "KS-3a"), Bounds(3, 2)),
    (("rst@any",), Bounds(3, 2)),
    (("ks@interleaved",), Bounds(3, 2)),
]
"""Model with its readings and settings, and bounds."""
SLOW = (("ks-lookahead", "KS-3a"), ("ks@interleaved",))


@pytest.mark.parametrize(
    ("model", "bounds"), sweep_except(CASES, lambda case: case[1].dests != "unicast" and case[0] not in SLOW)
)
def test_local_states_packets_and_verdicts_are_those_of_the_state_engine(
    model: tuple[str, ...], bounds: Bounds
) -> None:
    calls = calls_of(model[0], bounds, *model[1:])
    properties = (*LOCAL_PROPERTIES, "Minimality") if calls.has_facts() else LOCAL_PROPERTIES
    states, histories = explore(calls, bounds, ()), explore_histories(calls, bounds, properties)
    assert histories.complete
    assert (histories.local_states, histories.packets) == (states.local_states, states.packets)
    expected = {p.name: (p.verdict, p.counts) for p in explore(calls, bounds, properties).properties}
    for item in histories.properties:
        assert item.verdict == expected[item.name][0]
        assert item.verdict == "violated" or item.counts == expected[item.name][1]


LOCAL_MODELS = [name for name, model in CATALOG.items() if not model.direct and model.joint is Model.joint]


@pytest.mark.slow(
    "ks-differences",
    "mostefaoui-raynal",
    "centralised",
    "hierarchical",
    "bss-changed",
    "birman-joseph-stable",
    "psync-requests",
    "sa-mixed",
    "sa-phases",
    "separators",
    "abcast",
    "lamport",
)
@pytest.mark.parametrize("name", LOCAL_MODELS)
def test_every_built_in_model_is_explored_exactly_or_left_undecided(name: str) -> None:
    """Only models that can transmit for ever stay undecided: by a circulating token, or by acknowledging every
    retry."""
    for bounds in (Bounds(3, 2, dests=CATALOG[name].load), Bounds(2, 3, dests=CATALOG[name].load)):
        calls = calls_of(name, bounds)
        if explain_unsupported(calls, bounds) is not None:
            continue
        histories = explore_histories(calls, bounds, LOCAL_PROPERTIES)
        if name.startswith("serialised") or name == "birman-joseph-stable":
            assert histories.stopped == ENDLESS_REASON
            continue
        states = explore(calls, bounds, ())
        assert (histories.local_states, histories.packets) == (states.local_states, states.packets)
        judged = {p.name: p.verdict for p in explore(calls, bounds, LOCAL_PROPERTIES).properties}
        assert {p.name: p.verdict for p in histories.properties} == judged


def closure_pairs(calls: ModelCalls, bounds: Bounds) -> set[Any]:
    """Return the closure's pairs of a process state and a packet in transit to it, as Python values."""
    space = StateSpace(calls, bounds, None, judge_facts=False)
    decoder = Decoder(space)
    with LimitMonitor(Limits(), None) as watch:
        closure = TransmissionClosure(space, PropertyMonitor(decoder, ()), watch)
        closure.run()
    assert closure.complete
    keys = space.known_steps.keys[space.known_steps.keys != 0]
    return {
        (decoder.decode_local(o), decoder.decode_held(o), decoder.decode_transit(q))
        for o, q in ((int(key >> np.uint64(32)) - 1, int(key & np.uint64(0xFFFFFFFF))) for key in keys)
    }


def reachable_pairs(calls: ModelCalls, bounds: Bounds) -> set[Any]:
    """Return the same pairs for all reachable global states."""
    space = StateSpace(calls, bounds, None, judge_facts=False)
    decoder = Decoder(space)
    pairs = set()
    with LimitMonitor(Limits(), None) as watch:
        search = BreadthFirstSearch(space, decoder, PropertyMonitor(decoder, ()), watch, [])
        for level in search.levels():
            for rows in level:
                for row in rows:
                    pairs |= {(int(row[space.packets.to[q]]), q) for q in decoder.packet_numbers(row)}
    return {(decoder.decode_local(o), decoder.decode_held(o), decoder.decode_transit(q)) for o, q in pairs}


@pytest.mark.parametrize(("model", "bounds"), CASES, ids=str)
def test_the_closure_has_exactly_the_pairs_of_reachable_global_states(model: tuple[str, ...], bounds: Bounds) -> None:
    calls = calls_of(model[0], bounds, *model[1:])
    assert closure_pairs(calls, bounds) == reachable_pairs(calls, bounds)


@pytest.mark.parametrize(
    ("model", "properties"),
    [
        (("sa", "K=1", "SA-6b"), LOCAL_PROPERTIES),
        (("ks-lookahead", "KS-3a"), LOCAL_PROPERTIES),
        (("rst@oldest",), LOCAL_PROPERTIES),
        pytest.param(("rst@oldest", "RST-1b"), LOCAL_PROPERTIES, marks=pytest.mark.slow),
        (("mattern-fuenfrocken",), LOCAL_PROPERTIES),
    ],
    ids=str,
)
def test_violations_are_confirmed_by_runs(model: tuple[str, ...], properties: tuple[str, ...]) -> None:
    bounds = Bounds(3, 3, dests="unicast")
    calls = calls_of(model[0], bounds, *model[1:])
    states = {p.name: p for p in explore(calls, bounds, properties).properties}
    for item in explore_histories(calls, bounds, properties).properties:
        assert item.verdict == states[item.name].verdict
        if item.witness is not None:
            assert len(item.witness.schedule) >= (states[item.name].trace_length or 0)
            confirmed = Run(calls, bounds)
            for event in item.witness.schedule:
                confirmed.apply(event)


def test_delivery_follows_where_each_send_goes_to_every_destination() -> None:
    bounds = Bounds(3, 2)
    direct = explore_histories(calls_of("rst@any", bounds), bounds, ("Delivery",)).properties[0]
    assert (direct.verdict, direct.note) == ("holds", "holds because no message is held back needlessly")
    passed_on = explore_histories(calls_of("rst@interleaved", bounds), bounds, ("Delivery",)).properties[0]
    assert passed_on.note == "holds because every run ends, and none ends with a message undelivered"


class Twins(Model):
    """Each delivery is acknowledged by two equal signals, and the sender counts both."""

    direct = False

    def start(self, me: int, processes: int) -> int:
        return 0

    def send(self, state: int, message: Message) -> Step:
        return Step(state, tuple(Packet(message.sender, d, message, 0) for d in sorted(message.dests)))

    def receive(self, state: int, packet: Packet) -> Step:
        back = Signal(packet.to, packet.sender, "ack")
        return Step(state, (back, back), (packet.message,))

    def signal(self, state: int, signal: Signal) -> Step:
        return Step(state + 1)


def test_each_of_two_equal_signals_is_received_once() -> None:
    bounds = Bounds(2, 2)
    calls = ModelCalls(LoadedModel("twins", Twins(), {}, True), bounds)
    assert closure_pairs(calls, bounds) == reachable_pairs(calls, bounds)
    histories, states = explore_histories(calls, bounds, ()), explore(calls, bounds, ())
    assert (histories.local_states, histories.packets) == (states.local_states, states.packets)


class Restless(Twins):
    """A signal goes to and fro for ever."""

    def receive(self, state: int, packet: Packet) -> Step:
        return Step(state, (Signal(packet.to, packet.sender, "ball"),), (packet.message,))

    def signal(self, state: int, signal: Signal) -> Step:
        return Step(state, (Signal(signal.to, signal.sender, "ball"),))


def test_an_endless_exchange_of_signals_is_left_undecided() -> None:
    bounds = Bounds(2, 1)
    result = explore_histories(
        ModelCalls(LoadedModel("restless", Restless(), {}, True), bounds), bounds, LOCAL_PROPERTIES
    )
    assert {p.verdict for p in result.properties} == {"incomplete"}
    assert result.stopped is not None and "again and again" in result.stopped


class Thinks(Model):
    """A process with a buffered message may deliver it, or take idle "think" steps for ever."""

    direct = False

    def start(self, me: int, processes: int) -> Any:
        return (0, ())

    def send(self, state: Any, message: Message) -> Step:
        return Step(state, tuple(Packet(message.sender, d, message, 0) for d in sorted(message.dests)))

    def receive(self, state: Any, packet: Packet) -> Step:
        return Step((state[0], (*state[1], packet.message)))

    def internal(self, state: Any) -> Any:
        thoughts, held = state
        if held:
            yield Step((1 - thoughts, held), name="think")
            yield Step((thoughts, held[1:]), delivered=held[:1], name="deliver")


def test_a_process_that_may_go_on_without_delivering_is_left_to_the_state_engine() -> None:
    bounds = Bounds(2, 1, dests="unicast")
    calls = ModelCalls(LoadedModel("thinks", Thinks(), {}, True), bounds)
    result = explore_histories(calls, bounds, ("Delivery", "NoNeedlessDelay"))
    assert [p.verdict for p in result.properties] == ["incomplete", "holds"]
    (delivery,) = explore(calls, bounds, ("Delivery",)).properties
    assert delivery.verdict == "violated" and delivery.witness is not None and delivery.witness.loop is not None


def test_auto_takes_the_state_engine_and_joint_steps_are_refused(capsys: pytest.CaptureFixture[str]) -> None:
    bounds = Bounds(3, 2)
    assert model_check(Problem(calls_of("ks-lookahead", bounds), bounds, ("CausalOrder",))).engine == "states"
    assert run(["check", "ks-dynamic", "--sends", "2", "--engine", "histories"]) == USAGE
    assert "joint steps" in capsys.readouterr().err
