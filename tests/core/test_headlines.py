"""Tests that the sentence above a counterexample is true of its run, also if one step delivers several messages."""

from pathlib import Path
from typing import Any

import pytest

from precede import check
from precede.models import Model, Packet, Step

NO_WAIT = str(Path(__file__).parents[1] / "cases" / "models" / "no_wait_bug.py")


class Pairs(Model):
    """Delivers the packets of a process two at a time, at the indices `order` of their arrival."""

    load, direct = "unicast", False
    order: tuple[int, ...] = (1, 0)

    def start(self, me, processes):
        return ()

    def send(self, state, message):
        return Step(state, [Packet(message.sender, to, message, None) for to in message.dests])

    def receive(self, state, packet):
        held = (*state, packet.message)
        return Step(held) if len(held) < 2 else Step((), delivered=[held[index] for index in self.order])


class Stutters(Pairs):
    order = (0, 0, 1)


@pytest.mark.slow
@pytest.mark.parametrize("how", [{}, {"search": "dfs"}, {"search": "random"}, {"search": "directed"}], ids=str)
def test_the_first_early_delivery_of_a_step_is_named(how: dict[str, Any]) -> None:
    trace = check(NO_WAIT, property=["CausalOrder"], **how).trace
    violation, delivered = trace.violation, [message for message, _ in trace.steps[-1].delivered]
    assert delivered.index(violation.message) < delivered.index(violation.before)
    early, late = ("{}.{}".format(*message) for message in (violation.message, violation.before))
    assert violation.explanation.startswith(f"process {violation.process} delivers {early} before {late},")
    if not how:
        assert (delivered, early, late) == ([(2, 2), (2, 1), (1, 1)], "2.2", "2.1")


@pytest.mark.parametrize(
    ("model", "name", "text", "message", "before"),
    [
        (Pairs, "CausalOrder", "{0}.2 before {0}.1, sent to it in the causal past of {0}.2", 2, 1),
        (Pairs, "FifoOrder", "{0}.2 before {0}.1, which the same sender sent to it first", 2, 1),
        (Stutters, "Integrity", "{0}.1 a second time", 1, None),
    ],
)
def test_the_order_within_a_step_counts(model, name, text, message, before) -> None:
    violation = check(model, property=[name], processes=2, sends=2, channel="fifo").trace.violation
    sender = 3 - violation.process
    assert violation.explanation == f"process {violation.process} delivers {text.format(sender)}"
    assert (violation.message, violation.before) == ((sender, message), before and (sender, before))


@pytest.mark.parametrize("how", [{}, {"search": "directed", "runs": 300}], ids=str)
def test_the_shorter_of_two_wrong_runs_is_named_first_and_shown(how: dict[str, Any]) -> None:
    report = check(Pairs, property=["CausalOrder", "Delivery"], processes=2, sends=2, **how)
    assert report.startswith("violated: Delivery, CausalOrder;")
    assert report.trace.violation.property == "Delivery"


@pytest.mark.slow
def test_a_wrong_delivery_is_shown_rather_than_a_shorter_waste() -> None:
    report = check("ks-lookahead", sends=4, channel="fifo")
    lengths = {p.name: p.trace_length for p in report.result.properties}
    assert lengths["Minimality"] < lengths["CausalOrder"]
    assert str(report).startswith("violated: CausalOrder, ")
    assert report.trace.violation.property == "CausalOrder"
