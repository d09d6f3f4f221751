"""Tests of proofs about second copies, about messages that travel inside other packets (batches), and about crashes.

test_network_axioms.py compares these parts of the theory with real runs, and test_theory_mutants.py has mutants.
"""

import json
from pathlib import Path

import pytest

from precede import check, prove
from precede.checker.cli import run
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants import theorem
from precede.checker.prover.invariants.network.sampling import observe_traffic
from precede.checker.prover.invariants.outcome import Outcome
from precede.checker.prover.invariants.strategies import choose_strategies
from precede.checker.prover.long_runs import run_long
from precede.checker.prover.trusted.assumptions import CRASH_LEMMA, CRASH_LIVENESS_LEMMA
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.translation.handlers import Traffic
from precede.checker.support.errors import UsageError
from precede.models.bss import BSS
from tests.common.fixtures import provable_loops, provable_relays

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
    attempt = theorem._ProofAttempt(outcome, (), 1, None, strategy.on_progress)
    outcome.proved, _ = attempt._prove_by_induction(strategy, strategy.sample_runs())
    return outcome


@pytest.mark.parametrize(("model", "traffic"), [
    ("centralised", Traffic()), ("flooding", Traffic(True)), ("no-waiting", Traffic(True, True)),
])  # fmt: skip
def test_random_runs_show_how_messages_travel(model, traffic):
    problem = build_problem(model)
    assert observe_traffic(problem.calls.loaded, problem.bounds) == traffic


@sweep
@pytest.mark.parametrize("case", ["faults/flood.py:Flood", "prove/m02_nowaiting.py:M", "prove/m08_flood.py:M"])
def test_textbook_algorithms_are_proved_as_they_were_written(case):
    found = prove(f"{CASES}/{case}")
    assert found.proved, found


@sweep
@pytest.mark.parametrize(("model", "options"), [
    ("flooding", {"partial_sends": True}), ("no-waiting", {"partial_sends": True}),
    ("eager-relay", {"partial_sends": True}), ("birman-joseph", {}),
    ("majority-echo", {"partial_sends": True, "property": ["Integrity", "FifoOrder"]}),
])  # fmt: skip
def test_built_in_models_are_proved_for_any_number_of_crashes(model, options):
    found = prove(model, crash=True, sends=2, **options)
    assert found.proved and CRASH_LEMMA in found.on_paper, found
    assert (CRASH_LIVENESS_LEMMA in found.on_paper) == ("property" not in options)
    assert [one["crashes"] for one in found.long_runs["runs"][:2]] == [2, 3]


@sweep
@pytest.mark.parametrize("name", [
    "NoEcho", "Watermarks", "PendingDict", "PendingPackets", "WaitsInChannel", "RelayAtDelivery", "Acknowledged",
])  # fmt: skip
def test_relays_in_other_styles_are_proved_with_partial_sends(name):
    model = getattr(provable_relays, name)
    found = induct(model, properties=model.claims, **CUT)
    assert found.verdict == "proved", found.reasons


@sweep
@pytest.mark.parametrize("name", ["CarriesLog", "CarriesTuple", "CarriesDict"])
def test_batches_in_other_styles_are_proved_with_atomic_sends(name):
    found = induct(getattr(provable_relays, name), crashes=1)
    assert found.verdict == "proved", found.reasons


@sweep
@pytest.mark.parametrize("name", [
    "LateSilence", "LateRepeat", "LateStamp", "LateInversion", "LateOmission", "LateReinsertion", "LateKeyError",
])  # fmt: skip
def test_the_induction_fails_for_a_bug_that_no_run_shows(name):
    found = induct(getattr(provable_relays, name))
    assert not found.proved and "CausalOrder" in found.reasons


def test_a_loop_whose_iterations_depend_on_each_other_is_refused():
    with pytest.raises(Unsupported):
        induct(provable_relays.LateDependence)


@sweep
@pytest.mark.parametrize(("model", "options", "unproved"), [
    ("flooding", CUT, "Agreement"),  # the sender and the first receiver crash, which takes two crashes
    (provable_relays.CarriesDict, CUT, "Delivery"), (provable_loops.Walrus, CUT, "Delivery"), ("bss", CUT, "Delivery"),
    ("majority-echo", {"crashes": 1}, "Delivery"), ("centralised", {"crashes": 1}, "Delivery"),
])  # fmt: skip
def test_the_induction_proves_no_liveness_that_crashes_destroy(model, options, unproved):
    found = induct(model, properties=["CausalOrder", unproved], **options)
    assert unproved in found.reasons and unproved not in found.proved


@sweep
def test_agreement_is_not_proved_of_a_model_that_waits_for_signals():
    found = prove("serialised-broadcast", crash=1, property=["CausalOrder", "Agreement"]).as_json()["properties"]
    assert (found["CausalOrder"]["verdict"], found["Agreement"]["verdict"]) == ("proved", "open")


@sweep
def test_cykas_delivers_despite_crashes_because_a_send_waits_before_it_counts():
    assert induct("cykas", properties=["CausalOrder", "Delivery"], crashes=1).verdict == "proved"
    assert check("cykas", property="Delivery", crash=1, sends=4).holds
    assert check("cykas", property="Delivery", crash=1, sends=3, reading="CY-4b").exit_code == 11


@sweep
@pytest.mark.parametrize("model", ["bss", provable_loops.Walrus])
def test_without_relays_messages_are_delivered_if_sends_are_atomic(model):
    found = induct(model, properties=["CausalOrder", "Delivery", "Agreement", "FifoOrder"], crashes=1)
    assert found.verdict == "proved", found.reasons


@pytest.mark.parametrize(("model", "options", "violated"), [
    ("flooding", CUT, "Agreement"), ("majority-echo", {"crashes": 1}, "Delivery"),
    ("eager-relay", {"readings": ["ER-1b"], **CUT}, "Agreement"),
])  # fmt: skip
def test_long_runs_with_crashes_give_a_counterexample_that_replays(model, options, violated):
    problem = build_problem(model, properties=[violated], **options)
    found = run_long(problem.calls, problem.properties, effort=100)
    assert (found.violation.item, found.violating_run.workload) == (violated, "crashes")
    trace = found.record_trace(problem.calls)
    assert (trace.violation.property, trace.bounds.crashes) == (violated, found.violating_run.crashes)


class Numbered(BSS):
    """Keeps the order of each sender, and no other."""

    claims = ("Delivery",)

    def is_next(self, T, V, i):
        return T[i - 1] == V[i - 1] + 1


@sweep
def test_fifo_order_is_proved_without_causal_order():
    assert prove(Numbered, property=["FifoOrder", "Delivery"], sends=2).proved
    assert not induct("null", properties=["FifoOrder"]).proved


def test_long_runs_check_fifo_order():
    problem = build_problem("null", properties=["FifoOrder"])
    assert run_long(problem.calls, problem.properties, effort=100).violation.item == "FifoOrder"


@pytest.mark.parametrize("words", [["--crash"], ["--crash", "1"]])
def test_the_number_after_crash_is_optional(words, capsys):
    code = run(["prove", "bss", "--sends=2", *words, "--partial-sends", "--json=-"])
    found = json.loads(capsys.readouterr().out)
    assert (code, found["bounds"]["crashes"], found["properties"]["Delivery"]["verdict"]) == (11, 1, "violated")


def test_partial_sends_need_crashes():
    with pytest.raises(UsageError, match="add --crash"):
        prove("bss", partial_sends=True)
