"""Tests of proofs about second copies, about messages that travel inside other packets (batches), and about crashes.

test_network_axioms.py compares these parts of the theory with real runs, and test_theory_mutants.py has mutants.
"""

import json
from pathlib import Path

import pytest

from precede import check, prove
from precede.checker.cli import run
from precede.checker.core.problem_options import build_problem
from precede.checker.core.trace.replay import replay
from precede.checker.prover.invariants import theorem
from precede.checker.prover.invariants.comparison.calls import Call, Tally
from precede.checker.prover.invariants.comparison.protocol_agreement import ProtocolComparison
from precede.checker.prover.invariants.network.sampling import observe_traffic
from precede.checker.prover.invariants.outcome import Outcome
from precede.checker.prover.invariants.searches import Searches
from precede.checker.prover.invariants.strategies import choose_strategies
from precede.checker.prover.invariants.trial import StrategyTrial
from precede.checker.prover.trusted.assumptions import CRASH_LEMMA, CRASH_LIVENESS_LEMMA
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.translation.handlers import Traffic
from precede.checker.support.errors import UsageError
from precede.models import Message, Packet
from precede.models.bss import BSS
from tests.common.fixtures import provable_loops, provable_relays
from tests.common.support.mutant_verdicts import KILLED, PROVED, Proof
from tests.common.support.samples import sample_model

CASES = Path(__file__).parent.parent / "cases"
CUT = {"crashes": 1, "partial_sends": True}
sweep = pytest.mark.slow


def induct(model, **options):
    """Return the outcome of the induction alone: no search for a counterexample comes before it or after it."""
    outcome = Outcome(build_problem(model, sends=2, **options), seeds=1)
    problem = theorem._without_faults(outcome.question)
    *_, strategy = choose_strategies(problem, (), lambda text: None, lambda: not problem.calls.model.direct)
    if isinstance(strategy, Unsupported):
        raise strategy
    attempt = StrategyTrial(Searches(outcome, 1, None, strategy.on_progress), ())
    outcome.proved, _ = attempt._prove_by_induction(strategy, strategy.sample_runs())
    return outcome


@pytest.mark.parametrize(("model", "traffic"), [
    ("centralised", Traffic(in_order=True)), ("flooding", Traffic(True)), ("no-waiting", Traffic(True, True)),
])  # fmt: skip
def test_random_runs_show_how_messages_travel(model, traffic):
    problem = build_problem(model)
    assert observe_traffic(problem.calls.loaded, problem.bounds) == traffic


@sweep
@pytest.mark.sample(1)
@pytest.mark.parametrize("case", ["faults/flood.py:Flood", "prove/plain_nowaiting.py:M", "prove/plain_flood.py:M"])
def test_textbook_algorithms_are_proved_as_they_were_written(case):
    found = prove(f"{CASES}/{case}", sends=2, seeds=1)
    assert found.proved, found


@sweep
@pytest.mark.parametrize(("model", "options"), [
    ("birman-joseph", {}), ("majority-echo", {"partial_sends": True, "property": ["Integrity", "FifoOrder"]}),
])  # fmt: skip
def test_built_in_models_are_proved_for_any_number_of_crashes(model, options):
    """The registry of claims has the proofs of `flooding`, `no-waiting` and `eager-relay`."""
    found = prove(model, crash=True, sends=2, seeds=1, **options)
    assert found.proved and CRASH_LEMMA in found.on_paper, found
    assert (CRASH_LIVENESS_LEMMA in found.on_paper) == ("property" not in options)
    assert max(one["crashes"] for one in found.long_runs["runs"]) >= 3


@sweep
@pytest.mark.sample(1)
@pytest.mark.parametrize("name", ["Watermarks", "PendingDict", "PendingPackets", "WaitsInChannel", "Acknowledged"])
def test_relays_in_other_styles_are_proved_with_partial_sends(name):
    model = getattr(provable_relays, name)
    found = induct(model, properties=model.claims, **CUT)
    assert found.verdict == "proved", found.reasons


@sweep
@pytest.mark.parametrize(("name", "options", "late_bugs"), [
    ("NoEcho", CUT, ["LateSilence", "LateRepeat"]),
    ("RelayAtDelivery", CUT, ["LateStamp"]),
    ("CarriesLog", {"crashes": 1}, ["LateKeyError"]),
    ("CarriesTuple", {"crashes": 1}, []),
    ("CarriesDict", {"crashes": 1}, ["LateInversion", "LateReinsertion"]),
])  # fmt: skip
def test_a_style_is_proved_with_crashes_and_its_bugs_that_no_run_shows_are_refuted(name, options, late_bugs):
    model = getattr(provable_relays, name)
    proof = Proof(model, properties=model.claims, **options)
    assert proof.verdict_on(model) == PROVED
    verdicts = {bug: proof.verdict_on(getattr(provable_relays, bug), ["CausalOrder"]) for bug in late_bugs}
    assert verdicts == dict.fromkeys(late_bugs, KILLED)


@sweep
def test_a_late_omission_from_a_batch_is_refuted(monkeypatch):
    """Its packets differ from those of its base class. So the original is the same model, omitting no message."""
    with monkeypatch.context() as patches:
        patches.setattr(provable_relays, "LATE", 0)
        proof = Proof(provable_relays.LateOmission, properties=["CausalOrder"])
    assert proof.verdict_on(provable_relays.LateOmission) == KILLED


@sweep
@pytest.mark.parametrize(("name", "is_order_open"), [("LateReinsertion", True), ("CarriesDict", False)])
def test_the_order_of_deliveries_is_compared_only_where_the_formulas_give_one(name, is_order_open):
    """After `pop`, the translation does not track the order of a dict. That is no mistranslation."""
    problem = build_problem(getattr(provable_relays, name))
    *_, strategy = choose_strategies(problem, (), lambda text: None, lambda: True)
    carried = {(k, 1): Message(k, 1, frozenset({1, 2, 3}) - {k}) for k in (2, 1)}
    call = Call.receiving(Packet(1, 3, carried[1, 1], carried), 3, {})
    (step,) = problem.calls.receive(call.state, call.argument)
    answers = step.delivered, step.delivered[::-1], step.delivered[:1], step.delivered * 2
    comparisons = [ProtocolComparison(strategy.encoding, call, [step._replace(delivered=x)], Tally()) for x in answers]
    assert [one.agrees() for one in comparisons] == [True, is_order_open, False, False]


@sweep
def test_a_model_with_batches_is_proved_once_its_send_delivers_nothing(tmp_path):
    source = (CASES / "prove" / "textbook.py").read_text().replace("(Model):\n", "(Model):\n    direct = False\n")
    (tmp_path / "first.py").write_text(source)
    with pytest.raises(Unsupported, match="take the message out of `delivered`"):
        induct(f"{tmp_path}/first.py:NoWait", self_addressed="network")
    (tmp_path / "mended.py").write_text(source.replace(", delivered=[message]", ""))
    assert induct(f"{tmp_path}/mended.py:NoWait").proved == ["CausalOrder", "Delivery"]


def test_a_loop_whose_iterations_depend_on_each_other_is_refused():
    with pytest.raises(Unsupported):
        induct(provable_relays.LateDependence)


@sweep
@pytest.mark.parametrize(("model", "kept", "options", "destroyed", "faults"), [
    # The sender and the first receiver crash, which takes two crashes.
    ("flooding", ["Delivery"], CUT, "Agreement", CUT),
    (provable_relays.CarriesDict, ["Delivery"], {"crashes": 1}, "Delivery", CUT),
    (provable_loops.Walrus, ["Delivery", "Agreement", "FifoOrder"], {"crashes": 1}, "Delivery", CUT),
    ("centralised", ["Delivery"], {}, "Delivery", {"crashes": 1}),
    ("majority-echo", [], {}, "Delivery", {"crashes": 1}),
])  # fmt: skip
def test_liveness_that_crashes_destroy_is_refuted(model, kept, options, destroyed, faults):
    """The invariant is the one that proves the `kept` properties under the milder `options`."""
    proof = Proof(model, properties=["CausalOrder", *kept], **options)
    assert proof.verdict_on(model, [destroyed], **faults) == KILLED


@sweep
def test_a_direct_model_delivers_only_if_sends_are_atomic():
    """With partial sends there is nothing to refute: the theory has no conditions for Delivery."""
    properties = ["CausalOrder", "Delivery", "Agreement", "FifoOrder"]
    assert induct("bss", properties=properties, crashes=1).proved == properties
    found = induct("bss", properties=["CausalOrder", "Delivery"], **CUT)
    assert found.proved == ["CausalOrder"] and found.reasons["Delivery"].endswith(
        "only of a model that relays messages"
    )


@sweep
def test_agreement_is_not_proved_of_a_model_that_waits_for_signals():
    """There is nothing to refute: the theory has no conditions for Agreement."""
    properties = ["CausalOrder", "Agreement"]
    found = prove("serialised-broadcast", crash=1, partial_sends=False, property=properties, sends=2, seeds=1).result
    assert found.verdicts == {"CausalOrder": "proved", "Agreement": "open"}
    assert found.reasons["Agreement"].endswith("does not wait for signals")


@sweep
def test_cykas_delivers_despite_crashes_because_a_send_waits_before_it_counts():
    assert induct("cykas", properties=["CausalOrder", "Delivery"], crashes=1).verdict == "proved"
    assert check("cykas", property="Delivery", crash=1, sends=4).holds
    assert check("cykas", property="Delivery", crash=1, sends=3, reading="CY-4b").exit_code == 11


@pytest.mark.parametrize(("model", "options", "violated"), [
    ("flooding", CUT, "Agreement"), ("majority-echo", {"crashes": 1}, "Delivery"),
    ("eager-relay", {"readings": ["ER-1b"], **CUT}, "Agreement"),
])  # fmt: skip
def test_long_runs_with_crashes_give_a_counterexample_that_replays(model, options, violated):
    trace = sample_model(model, properties=[violated], **options | {"crashes": 3}).violation
    assert (trace.violation.property, replay(trace).violation) == (violated, "there")


class Numbered(BSS):
    """Keeps the order of each sender, and no other."""

    claims = ("Delivery",)

    def is_next(self, T, V, i):
        return T[i - 1] == V[i - 1] + 1


@sweep
def test_fifo_order_is_proved_without_causal_order():
    """For `null` there is nothing to refute: no plan with FIFO order fits its runs, so FifoOrder has no conditions."""
    assert prove(Numbered, property=["FifoOrder", "Delivery"], sends=2, seeds=1).proved
    found = induct("null", properties=["FifoOrder"])
    assert not found.proved and found.reasons["FifoOrder"].startswith("neither the channel nor a test in `receive`")


class Skipping(Numbered):
    def is_next(self, T, V, i):
        return T[i - 1] > V[i - 1]


@sweep
def test_fifo_order_is_refuted_for_a_model_that_skips_numbers():
    assert Proof(Numbered, properties=["FifoOrder"]).verdict_on(Skipping) == KILLED


def test_long_runs_check_fifo_order():
    assert sample_model("null", properties=["FifoOrder"]).violated == "FifoOrder"


@pytest.mark.parametrize("words", [["--crash"], ["--crash", "1"]])
def test_the_number_after_crash_is_optional(words, capsys):
    code = run(["prove", "bss", "--sends=2", *words, "--partial-sends", "--json=-"])
    found = json.loads(capsys.readouterr().out)
    assert (code, found["bounds"]["crashes"], found["properties"]["Delivery"]["verdict"]) == (11, 1, "violated")


def test_partial_sends_need_crashes():
    with pytest.raises(UsageError, match="add --crash"):
        prove("bss", partial_sends=True)
