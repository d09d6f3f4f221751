"""`prove` answers for the properties that were claimed or asked for. CausalOrder as a lemma gets no verdict."""

from pathlib import Path

import pytest

from precede import prove
from precede.checker.prover.invariants import theorem
from precede.models import Model, Packet, Step
from tests.common.support.model_proofs import has_late_counterexample, record_unproved_queries
from tests.common.support.small_scopes import has_small_model

SEQUENCER = Path(__file__).parents[1] / "cases" / "prove" / "total_order.py"
FAR = 1_000_000
"""No run that tests a proof has this many messages, so only the induction can notice what happens then."""
pytestmark = pytest.mark.usefixtures("without_counterexample_search")


class Counting(Model):
    """Delivers at once, and counts. It keeps no order."""

    claims = ("Delivery",)
    load = "broadcast"

    def start(self, me, processes):
        return 0

    def send(self, count, message):
        return Step(count, [Packet(message.sender, d, message, count) for d in message.dests])

    def receive(self, count, packet):
        return Step(count + 1, delivered=[packet.message])


class IndirectCounting(Counting):
    direct = False


class Clocks(Model):
    """Keeps causal order without claiming it."""

    claims = ("Delivery",)
    load = "broadcast"

    def start(self, me, processes):
        return {k: 0 for k in range(1, processes + 1)}

    def send(self, seen, message):
        before = dict(seen)
        seen[message.sender] += 1
        return Step(seen, [Packet(message.sender, d, message, before) for d in message.dests])

    def receive(self, seen, packet):
        if all(packet.control[k] <= seen[k] for k in seen):
            seen[packet.sender] += 1
            return Step(seen, delivered=[packet.message])


class IndirectClocks(Clocks):
    direct = False


class LateDisorder(IndirectClocks):
    """Keeps causal order, and so FIFO order, only in the runs that are tested."""

    def receive(self, seen, packet):
        if packet.control[packet.sender] > FAR or all(packet.control[k] <= seen[k] for k in seen):
            seen[packet.sender] += 1
            return Step(seen, delivered=[packet.message])


def is_natural(state):
    return state >= 0


def carries_natural(packet):
    return packet.control >= 0


def is_small(state):
    return state < FAR


def carries_small(packet):
    return packet.control < FAR


def is_below_two(state):
    return state < 2


def has_short_past(past):
    return all(sent.message.number < FAR for sent in past.sent)


def prove_verdicts(model, *properties):
    """Return the exit code and the verdicts."""
    document = prove(model, property=properties, sends=3, seeds=1).json
    return document["exit_code"], {name: found["verdict"] for name, found in document["properties"].items()}


def require_open_for_a_late_bug(model, item, name):
    """Assert that the property `item`, called `name`, stays open, and that a false condition is the reason."""
    with record_unproved_queries() as queries:
        assert prove_verdicts(model, item) == (3, {name: "open"})
    assert any(map(has_late_counterexample, queries))


@pytest.mark.slow
def test_a_property_of_a_sequencer_is_proved_without_causal_order():
    name = f"{SEQUENCER}:counts_are_natural"
    assert prove_verdicts(f"{SEQUENCER}:M", name) == (0, {name: "proved"})


def test_a_claim_that_needs_a_false_lemma_is_open():
    found = prove(IndirectCounting, property="Delivery")
    assert (found.exit_code, found.result.trace, list(found.json["properties"])) == (3, None, ["Delivery"])
    assert found.json["properties"]["Delivery"]["reason"] == theorem.LEMMA_IS_FALSE


@pytest.mark.slow
@pytest.mark.parametrize("model", [Counting, Clocks, IndirectClocks])
def test_a_model_that_claims_only_delivery_gets_only_that_verdict(model):
    """Integrity and SendProgress need no claim."""
    assert prove_verdicts(model) == (0, dict.fromkeys(["Delivery", "Integrity", "SendProgress"], "proved"))


@pytest.mark.slow
def test_the_report_names_a_lemma_that_was_proved():
    report = str(prove(IndirectClocks, property="FifoOrder", seeds=1, verbose=True))
    assert "FifoOrder   proved" in report and "CausalOrder, which the proof uses as a lemma" in report


@pytest.mark.slow
@pytest.mark.parametrize("name", ["FifoOrder", "Integrity"])
def test_nothing_is_proved_from_a_lemma_that_is_not(name):
    require_open_for_a_late_bug(LateDisorder, name, name)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("function", "exit_code", "verdict"),
    [
        (is_natural, 0, "proved"),
        (carries_natural, 0, "proved"),
        (is_below_two, 12, "violated"),
    ],
)
def test_a_property_of_a_model_without_order_gets_its_own_verdict(function, exit_code, verdict):
    assert prove_verdicts(IndirectCounting, function) == (exit_code, {function.__name__: verdict})


@pytest.mark.slow
@pytest.mark.parametrize("function", [is_small, carries_small])
def test_a_property_that_fails_late_stays_open_in_a_model_without_order(function):
    require_open_for_a_late_bug(IndirectCounting, function, function.__name__)


@pytest.mark.slow
def test_a_property_of_the_past_is_refused_in_a_model_without_order():
    """The theory of such a model has no causal pasts, and so gives the property a condition that is plainly false."""
    with record_unproved_queries() as queries:
        found = prove(IndirectCounting, property=has_short_past, sends=3, seeds=1)
    assert found.verdict == "open" and "has_short_past, which reads the past" in found
    assert any(map(has_small_model, queries))


@pytest.mark.slow
def test_a_built_in_property_is_not_proved_along_with_one_that_needs_no_order():
    found = prove(IndirectCounting, property=["Integrity", is_natural], sends=3, seeds=1)
    assert (found.exit_code, found.result.verdicts) == (3, {"Integrity": "open", "is_natural": "proved"})
    assert found.result.reasons["Integrity"] == theorem.LEMMA_IS_FALSE


@pytest.mark.slow
def test_causal_order_is_answered_if_it_is_claimed_or_named():
    class Claiming(Counting):
        claims = ("CausalOrder",)

    for found in (prove_verdicts(Claiming, is_natural), prove_verdicts(Counting, "CausalOrder", is_natural)):
        assert found == (12, {"CausalOrder": "violated", "is_natural": "open"})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new"),
    [
        ('state["got"] += 1', f'state["got"] += 1 if state["got"] < {FAR} else -{2 * FAR}'),
        ('state["sent"][d] += 1', f'state["sent"][d] += 1\n            assert state["sent"][d] < {FAR}'),
    ],
)
def test_a_sequencer_that_fails_late_is_not_proved(old, new, tmp_path):
    path = tmp_path / "late.py"
    path.write_text(SEQUENCER.read_text().replace(old, new))
    name = f"{path}:counts_are_natural"
    require_open_for_a_late_bug(f"{path}:M", name, name)
