"""Tests of `precede check --sizes`, which measures the control information of all packets within a bound.

Sizes are in bytes and in units, the model's own measure: counters for "rst", and facts (dependency records) for "ks".
"""

import json
from collections import Counter
from pathlib import Path

import pytest

from precede.checker.analyses.sizes import SizeStatistics, measure_sizes
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.semantics import Run
from precede.checker.search.explicit.enumeration import iter_full_states
from precede.checker.support import formats
from precede.checker.support.errors import ModelError
from precede.models import Model, Packet, Signal, Step
from precede.models.null import Null
from tests.common.fixtures import toy_models as toys


def sizes_of(model, sends=3, **more):
    bounds = Bounds(3, sends, **more)
    return measure_sizes(ModelCalls(load_model(model), bounds), bounds)


def toy_calls_and_bounds(model, **more):
    bounds = Bounds(**{"processes": 3, "sends": 2, "dests": "unicast"} | more)
    return ModelCalls(LoadedModel("toy", model, {}, False), bounds), bounds


def test_every_copy_of_rst_is_nine_counters():
    found = sizes_of("rst")
    assert found.packets.units == SizeStatistics(876, 9, 9.0, 9) and found.packets.bytes == SizeStatistics(
        876, 36, 36.0, 36
    )
    assert found.largest.size == 36 and len(found.largest.schedule) == 1
    assert found.signals.count == 0 and found.signals.bytes is None


def test_a_copy_of_ks_carries_three_facts_at_most_and_28_bytes_after_three_sends():
    found = sizes_of("ks")
    assert (found.packets.units.smallest, found.packets.units.largest) == (0, 3)
    assert found.packets.units.mean == pytest.approx(774 / 876)
    assert (found.packets.bytes.smallest, found.packets.bytes.largest) == (18, 28)
    assert (found.largest.measure, found.largest.size, len(found.largest.schedule)) == ("bytes", 28, 3)
    assert found.distinct_states == 8757 and found.complete


def test_no_shorter_run_has_a_packet_as_large():
    bounds = Bounds(3, 3)
    calls = ModelCalls(load_model("ks"), bounds)
    found = measure_sizes(calls, bounds).largest
    run = Run(calls, bounds)
    taken = [run.apply(event) for event in found.schedule]
    assert max(calls.model.control_bytes(t.packet) for t in taken[-1].transmitted) == found.size
    sent = next(t.packet for t in taken[-1].transmitted if t.copy == (found.message, found.to))
    assert calls.model.control_bytes(sent) == found.size
    shorter = sizes_of("ks", sends=2)
    assert shorter.packets.bytes.largest < found.size


@pytest.mark.parametrize("channel", ["unordered", "fifo", "fifo-delivery"])
def test_the_measured_packets_are_those_in_transit(channel):
    bounds = Bounds(3, 2, channel=channel)
    calls = ModelCalls(load_model("ks"), bounds)
    contents = {t for state in iter_full_states(calls, bounds) for t in state.transit}
    sizes = Counter(calls.model.control_bytes(t.packet) for t in contents)
    found = measure_sizes(calls, bounds).packets
    assert found.count == len(contents)
    assert found.bytes.mean == pytest.approx(sum(s * n for s, n in sizes.items()) / sizes.total())


def test_rendezvous_packets_are_measured():
    bounds = Bounds(3, 2, channel="rendezvous")
    calls = ModelCalls(load_model("ks"), bounds)
    waiting, contents = [()], set()
    while waiting:
        schedule = waiting.pop()
        state = Run(calls, bounds)
        contents |= {t[:2] for event in schedule for t in state.apply(event).transmitted}
        waiting += [(*schedule, event) for event in state.enabled()]
    assert measure_sizes(calls, bounds).packets.count == len(contents)


def test_signals_are_measured_apart_and_missing_sizes_are_estimated():
    calls, bounds = toy_calls_and_bounds(toys.Ack())
    found = measure_sizes(calls, bounds)
    contents = {t for state in iter_full_states(calls, bounds) for t in state.transit}
    kinds = Counter(type(t.packet) for t in contents)
    assert (found.packets.count, found.signals.count) == (kinds[Packet], kinds[Signal]) and kinds[Signal] > 0
    assert found.packets.units.estimated and found.packets.bytes.estimated


def test_signals_are_measured_if_the_model_gives_their_size():
    class Sized(toys.Ack):
        def signal_bytes(self, signal):
            return 7

        def control_units(self, packet):
            return packet.message.number

    found = measure_sizes(*toy_calls_and_bounds(Sized()))
    assert found.signals.bytes.mean == 7 and found.signals.units.estimated
    assert (found.packets.units.largest, found.largest.measure, found.largest.size) == (2, "units", 2)
    assert found.packets.bytes.estimated and len(found.largest.schedule) == 4  # the next send waits for the ack


@pytest.mark.parametrize("size", [-1, 1.5, None, True])
def test_an_invalid_size_is_a_model_error(size):
    class Wrong(toys.Ack):
        def control_bytes(self, packet):
            return size

    with pytest.raises(ModelError, match=r"Wrong\.control_bytes returned"):
        measure_sizes(*toy_calls_and_bounds(Wrong()))


def test_a_stopped_search_is_incomplete_and_shows_no_largest():
    bounds = Bounds(3, 4)
    found = measure_sizes(ModelCalls(load_model("ks"), bounds), bounds, limits=Limits(states=100))
    assert not found.complete and found.largest is None and found.packets.count > 0


def test_the_command_prints_writes_and_traces_the_largest(capsys, tmp_path):
    trace = tmp_path / "x.json"
    assert run(["check", "--sizes", "ks", "--sends", "2", "--trace", str(trace), "--json", "-"]) == 0
    document = json.loads(capsys.readouterr().out)
    assert set(document) == {path for path in formats.SIZES.fields if "." not in path} | {"format", "version"}
    for part in ("packets", "packets.bytes", "largest", "signals"):
        value = document
        for name in part.split("."):
            value = value[name]
        below = {field.removeprefix(f"{part}.") for field in formats.SIZES.fields if field.startswith(f"{part}.")}
        assert set(value) == {name for name in below if "." not in name}
    assert [step["label"] for step in json.loads(trace.read_text())["steps"]] == document["largest"]["steps"]
    assert run(["trace", "replay", str(trace)]) == 0
    capsys.readouterr()
    assert run(["check", "--sizes", "ks", "--sends", "2"]) == 0
    assert "a shortest run to a packet of" in capsys.readouterr().out
    assert run(["check", "--sizes", "ks", "--max-states", "50"]) == 3
    assert run(["check", "--sizes", "ks", "--property", "CausalOrder"]) == 2


@pytest.mark.parametrize("command", ["check", "compare"])
def test_the_result_is_incomplete_if_nothing_is_sent(tmp_path, capsys, command):
    (tmp_path / "mute.py").write_text(
        "from precede.models.rst import RST\nclass Mute(RST):\n    def send(self, state, message): return None\n"
    )
    models = [f"{tmp_path / 'mute.py'}:Mute", "rst" if command == "compare" else "--sizes"]
    assert run([command, *models, "--sends", "1", "--json", "-"]) == 3
    document = json.loads(capsys.readouterr().out)
    assert document["exit_code"] == 3 and "so nothing was" in document["notes"][0]


@pytest.mark.slow
def test_a_header_without_size_methods_is_measured_by_its_contents(capsys):
    model = f"{Path(__file__).parents[1] / 'cases' / 'prove' / 'full_matrix.py'}:M"
    assert run(["check", model, "--sizes", "--sends", "2", "--json", "-"]) == 0
    packets = json.loads(capsys.readouterr().out)["packets"]
    # There are nine counters, each under a pair of numbers.
    assert [(packets[m]["largest"], packets[m]["estimated"]) for m in ("units", "bytes")] == [(9, True), (108, True)]


def test_estimates_fill_only_the_gaps_and_find_the_run_to_a_growing_header():
    class Growing(Null):
        control_units, control_bytes = Model.control_units, Model.control_bytes

        def send(self, state, message):
            control = {"tag": "abc", "nothing": None, "earlier": list(range(1, message.number))}
            return Step(state, [Packet(message.sender, to, message, control) for to in message.dests])

    class InUnits(Growing):
        def control_units(self, packet):
            return 5

    found = measure_sizes(*toy_calls_and_bounds(Growing()))
    assert (found.packets.units.smallest, found.packets.units.largest) == (1, 2)
    assert (found.largest.size, len(found.largest.schedule)) == (len("tagabcnothingearlier") + 4, 2)
    found = measure_sizes(*toy_calls_and_bounds(InUnits()))
    assert (found.largest.measure, found.largest.size, found.packets.units.estimated) == ("units", 5, False)
