"""Tests of the Python simulator: each built-in model delivers every message of a random workload, in causal order if it
claims so. The oracle counts violations directly from the definition.

A wait is needless, or false, if the required order would have allowed the delivery. Semantic order keeps only the
dependencies that the application declares.
"""

import numpy as np
import pytest

from precede.checker.simulation.outcome import Outcome, compute_run_metrics
from precede.checker.simulation.simulation import Simulation
from precede.checker.simulation.workload import Schedule, Workload, generate_schedule
from precede.checker.support.errors import ModelError, UsageError
from precede.models import Message, Model, Packet, Step
from precede.models.catalog import CATALOG

NOT_SIMULATED = {"synchronous", "ks-dynamic"}


def simulate_model(name: str, **changes: object) -> tuple[Schedule, Outcome]:
    """A run of a built-in model under a load that it is made for."""
    model = CATALOG[name]()
    channel = "fifo" if model.channel.startswith("fifo") else "unordered"
    load = {"processes": 4, "load": model.load, "warmup": 5, "measured": 20, "channel": channel, "delay": 0.3}
    schedule = generate_schedule(Workload(**{**load, **changes}))  # type: ignore[arg-type]
    return schedule, Simulation(model, schedule, "causal", channel).run()


def count_violations(schedule: Schedule, outcome: Outcome) -> int:
    """Count the deliveries that overtake a causally earlier message to the same process."""
    events = [(schedule.sent[m], 0, m) for m in range(len(schedule.sent))]
    events += [(outcome.delivered[c], 1 + k, c) for k, c in enumerate(outcome.order)]
    process_past: list[set[int]] = [set() for _ in range(schedule.processes)]
    message_past: dict[int, set[int]] = {}
    delivered_at: list[set[int]] = [set() for _ in range(schedule.processes)]
    addressed_to = [set(schedule.message[schedule.dest == d].tolist()) for d in range(schedule.processes)]
    found = 0
    for _, kind, index in sorted(events):
        if kind == 0:
            i = schedule.sender[index]
            message_past[index] = set(process_past[i])
            process_past[i].add(index)
        else:
            j, m = int(schedule.dest[index]), int(schedule.message[index])
            found += bool(message_past[m] & addressed_to[j] - delivered_at[j])
            delivered_at[j].add(m)
            process_past[j] |= message_past[m] | {m}
    return found


@pytest.mark.parametrize("name", sorted(CATALOG.keys() - NOT_SIMULATED - {"gk", "gk-ks"}))
def test_every_model_delivers_every_message(name: str) -> None:
    schedule, outcome = simulate_model(name)
    assert (outcome.delivered >= schedule.sent[schedule.message]).all()
    assert sorted(outcome.order.tolist()) == list(range(len(schedule.dest)))
    late_sends = name.startswith("serialised") or name == "mattern-fuenfrocken"
    if (
        "CausalOrder" in CATALOG[name].claims and not late_sends
    ):  # these models transmit later than the scheduled send time
        assert count_violations(schedule, outcome) == 0


def test_null_violates_causal_order_as_often_as_the_simulation_counts() -> None:
    schedule, outcome = simulate_model("null", delay=1.0)
    assert count_violations(schedule, outcome) > 0
    assert Simulation(CATALOG["null"](), schedule, "causal").run_with_violations()[1] == (
        count_violations(schedule, outcome),
        0,
        0,
    )


def test_waits_that_are_needless_are_found_where_there_are_any() -> None:
    for name, has_false_waits in (("ks", False), ("oracle", False), ("sa", True)):
        schedule, outcome = simulate_model(name, load="unicast", measured=60)
        assert (compute_run_metrics(schedule, outcome)["falsely_buffered"] > 0) == has_false_waits, name


def test_semantic_order_waits_for_less() -> None:
    schedule = generate_schedule(Workload(5, warmup=5, measured=60, delay=0.5, channel="fifo", dependence=0.2))
    gk = Simulation(CATALOG["gk"](), schedule, "semantic", "fifo").run()
    rst = Simulation(CATALOG["rst"](), schedule, "semantic", "fifo").run()
    assert gk.buffered.sum() < rst.buffered.sum()
    assert compute_run_metrics(schedule, gk)["false_wait"] < compute_run_metrics(schedule, rst)["false_wait"]


def test_a_model_that_never_delivers_is_found() -> None:
    class Never(Model):
        title = "never"

        def start(self, me: int, processes: int) -> int:
            return me

        def send(self, state: int, message: Message) -> Step:
            return Step(state, tuple(Packet(state, d, message, 0) for d in sorted(message.dests)))

        def receive(self, state: int, packet: Packet) -> None:
            return None

    with pytest.raises(ModelError, match="was never delivered"):
        Simulation(Never(), generate_schedule(Workload(2, "unicast", measured=5))).run()


def test_a_model_that_needs_rendezvous_or_fifo_is_refused_without_it() -> None:
    schedule = generate_schedule(Workload(3, "unicast", measured=5))
    with pytest.raises(UsageError, match="rendezvous"):
        Simulation(CATALOG["synchronous"](), schedule)
    with pytest.raises(UsageError, match="fifo"):
        Simulation(CATALOG["gk"](), schedule)


def test_metrics_cover_only_the_measured_copies() -> None:
    schedule, outcome = simulate_model("rst", measured=30)
    found = compute_run_metrics(schedule, outcome)
    assert found["copies"] == 4 * 30
    assert found["units"] == found["units_most"] == 16
    assert found["bytes"] == 64
    chosen = schedule.measured
    assert found["wait"] == pytest.approx(float(np.mean((outcome.delivered - schedule.arrived)[chosen])))
