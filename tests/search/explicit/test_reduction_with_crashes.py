"""The reduced search agrees with the reference explorer on models that relay and acknowledge, when processes crash."""

from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.core.trace import record_trace
from precede.checker.core.trace.replay import replay
from precede.checker.search.explicit.explore import explore
from precede.checker.search.explicit.reduction import reduced_search
from precede.models import Message, Model, Packet, Signal, Step
from tests.common.oracles.reference_explorer import ReferenceExplorer, TooManyStates
from tests.common.oracles.reference_verdicts import Verdicts
from tests.common.support.sampling import choose_seeds

PROPERTIES = ("CausalOrder", "FifoOrder", "Integrity", "Delivery", "Agreement")
CUT = {"crashes": 1, "partial_sends": True}


class EchoState(NamedTuple):
    me: int
    seen: frozenset[Message] = frozenset()
    heard: frozenset[tuple[Message, int]] = frozenset()
    delivered: frozenset[Message] = frozenset()


@dataclass(frozen=True)
class Echo(Model):
    """Delivers a message once `quorum` processes are known to have it. Most combinations of the fields are wrong.

    `acks`: which packets are acknowledged: "none", "first", "repeated" or "all". With `forgets`, a send erases what was
    seen, so a receipt that is idle now has an effect later.
    """

    direct, load = False, "broadcast"

    relays: bool = True
    acks: str = "none"
    quorum: int = 2
    counts_packets: bool = True
    forgets: bool = False

    def start(self, me: int, processes: int) -> EchoState:
        return EchoState(me)

    def send(self, state: EchoState, message: Message) -> Step:
        state = EchoState(state.me) if self.forgets else state
        packets = tuple(Packet(state.me, d, message, None) for d in sorted(message.dests))
        return Step(state, packets)

    def receive(self, state: EchoState, packet: Packet) -> Step:
        me, message = state.me, packet.message
        is_new = message not in state.seen
        relays = self.relays and is_new and me != message.sender
        packets: list[Any] = [Packet(me, d, message, None) for d in sorted(message.dests - {me}) if relays]
        if self.acks in ("all", "first" if is_new else "repeated"):
            packets.append(Signal(me, packet.sender, message[:2]))
        state = state._replace(seen=state.seen | {message})
        return self.count(state, message, packet.sender if self.counts_packets else me)._replace(packets=tuple(packets))

    def signal(self, state: EchoState, signal: Signal) -> Step:
        message = next((m for m in state.seen if m[:2] == signal.control), None)
        return Step(state) if message is None else self.count(state, message, signal.sender)

    def count(self, state: EchoState, message: Message, holder: int) -> Step:
        if message in state.delivered:
            return Step(state)
        own = {(message, holder), (message, state.me), *(pair for pair in state.heard if pair[0] == message)}
        if len(own) < self.quorum:
            return Step(state._replace(heard=state.heard | own))
        return Step(state._replace(heard=state.heard - own, delivered=state.delivered | {message}), (), (message,))


def compare(model: Model | LoadedModel, bounds: Bounds, max_states: int = 3000) -> Result:
    """Return the reduced result, after asserting that it has the reference's verdicts and real counterexamples."""
    loaded = model if isinstance(model, LoadedModel) else load_model(model)
    explorer = ReferenceExplorer(loaded.model, bounds, checks_fifo=True)
    found = explorer.explore(max_states)
    verdicts = Verdicts(explorer, found)
    result = explore(ModelCalls(loaded, bounds), bounds, PROPERTIES, keep="reduced")
    assert {p.name: p.verdict for p in result.properties} == {n: verdicts.expect(n).verdict for n in PROPERTIES}
    own = None if loaded.built_in else loaded.model
    for item in (item for item in result.properties if item.witness):
        calls, witness = ModelCalls(loaded, bounds), item.witness
        again = replay(record_trace(calls, bounds, witness.schedule, property=item.name, witness=witness), own)
        assert again.same and again.violation == "there"
    if result.complete:
        settled = {(p, local._replace(last=())) for state in found.states for p, local in enumerate(state.locals)}
        assert result.local_states == len(settled) and result.distinct_states <= len(found.states)
    return result


def list_violated(result: Result) -> list[str]:
    return [p.name for p in result.properties if p.verdict == "violated"]


@pytest.mark.parametrize(
    ("name", "reading", "options", "violated"),
    [
        ("majority-echo", "ME-1a", {"self_addressed": "at-send"}, []),
        ("majority-echo", "ME-1b", {"self_addressed": "at-send"}, ["Agreement"]),
        ("majority-echo", "ME-1c", {}, ["Delivery", "Agreement"]),
        ("eager-relay", "ER-1a", {"crashes": 2}, []),
        ("eager-relay", "ER-1b", {}, ["Delivery", "Agreement"]),
        ("flooding", "FL-1a", {"crashes": 2, "channel": "fifo-delivery"}, ["Agreement"]),
        ("no-waiting", "NW-1a", {"losses": 1}, ["Delivery", "Agreement"]),
    ],
)
@pytest.mark.every_change
def test_the_built_in_broadcasts_and_their_mistakes(name, reading, options, violated):
    bounds = Bounds(3, 1, dests="broadcast", **CUT | options)
    assert list_violated(compare(load_model(name, [reading]), bounds)) == violated


@pytest.mark.every_change
def test_an_idle_reply_that_matters_is_not_assumed_to_be_sent():
    """Only a repeated packet is acknowledged. That changes nothing at its receiver, but a crash can prevent it."""
    model = Echo(acks="repeated", counts_packets=False)
    bounds = Bounds(3, 1, dests="broadcast", crashes=1)
    assert list_violated(compare(model, bounds)) == ["Delivery", "Agreement"]


@pytest.mark.slow
@pytest.mark.every_change
def test_a_repeated_packet_is_delivered_again_once_it_is_forgotten():
    """Random problems with these violations are rare among the small ones."""
    bounds = Bounds(2, 2, dests="broadcast", duplicates=1, crashes=1)
    assert {"CausalOrder", "FifoOrder", "Integrity"} <= set(list_violated(compare(Echo(forgets=True), bounds, 20_000)))


@pytest.mark.every_change
def test_a_search_that_cuts_no_step_short_is_noticed(monkeypatch):
    expand = reduced_search.expand_reduced

    def expand_without_cuts(space: Any, *others: Any) -> None:
        expand(space._replace(system=space.system._replace(partial_sends=False)), *others)

    monkeypatch.setattr(reduced_search, "expand_reduced", expand_without_cuts)
    with pytest.raises(AssertionError, match="Agreement"):
        compare(Echo(relays=False), Bounds(3, 1, dests="broadcast", **CUT))


def draw_problem(seed: int) -> tuple[Echo, Bounds]:
    choose = Random(seed).choice
    processes, sends = choose([(3, 1), (3, 1), (2, 2)])
    acks, quorum = choose(["none", "first", "repeated", "all"]), choose([1, 2, 2, processes])
    model = Echo(choose([True, True, False]), acks, quorum, choose([True, True, False]), choose([False, False, True]))
    faults = {"crashes": choose([1, 1, 2]), "partial_sends": choose([True, True, False])}
    faults |= choose([{}, {}, {}, {"losses": 1}, {"duplicates": 1}, {"restarts": 1}])
    channel = choose(["unordered", "unordered", "fifo", "fifo-delivery"])
    own_copy = choose(["forbidden", "network", "at-send"])
    return model, Bounds(processes, sends, dests="broadcast", channel=channel, self_addressed=own_copy, **faults)


@pytest.mark.fuzz
def test_random_echo_protocols(capsys):
    tally: Counter[str] = Counter()
    for seed in (seeds := choose_seeds(60)):
        model, bounds = draw_problem(seed)
        if bounds.restarts and bounds.sends > 1:  # the model takes a reused message number for the same message
            continue
        with suppress(TooManyStates):
            tally.update(
                ["compared", *(list_violated(compare(model, bounds, max_states=1200)) or ["nothing violated"])]
            )
    with capsys.disabled():
        print(dict(tally))
    assert tally["compared"] >= len(seeds) / 4
    assert all(tally[name] for name in ("Delivery", "Agreement", "nothing violated"))
