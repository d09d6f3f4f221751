"""`prove` proves the delivery rule of a model whose buffer is an obstacle, and compares the model with that rule."""

import os
import re
import threading
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from precede import prove
from precede.checker.cli import run
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.base.strategy import CausalPastStrategy, translate_indirect
from precede.checker.prover.invariants.network import strategy as network
from precede.checker.prover.invariants.network.sampling import COMPARED_RUNS, RUNS
from precede.checker.prover.invariants.outcome import Outcome
from precede.checker.prover.invariants.rule import driver
from precede.checker.prover.invariants.rule.buffer_search import observe_runs
from precede.checker.prover.invariants.rule.result import Difference, RuleResult
from precede.checker.prover.invariants.rule.wrapping import build_rule, with_model
from precede.checker.prover.trusted.symexec.errors import NOT_COVERED
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.symexec.translation.handlers import Traffic
from precede.checker.prover.trusted.symexec.translation.waiting import IS_KEPT, LEAVES_UNCHANGED
from precede.checker.search.beyond import sampling
from precede.checker.support.portable import use_workers
from tests.common.support.model_proofs import has_late_counterexample, record_unproved_queries

CASES = Path(__file__).parents[1] / "cases" / "prove" / "rules"
SPELLINGS = re.findall(r"^class (\w+)\((?!Model|NamedTuple)", (CASES / "loops.py").read_text(), re.MULTILINE)
CAUSAL, FIFO = ["CausalOrder", "Delivery"], ["FifoOrder", "Delivery"]
IMPLIED = ["Integrity", "SendProgress"]
PARTIAL_PROOFS = {
    "small.py:Drop": (["CausalOrder"], f"^no proof of Delivery: .*small.py, line 10 that {IS_KEPT}"),
    "variants.py:PerPeer": ([], "^no rule could be separated"),
    "variants.py:Resync": ([], "variants.py, line 19"),
    "waits.py:GivesUp": ([], "waits.py, line 20"),
    "waits.py:DropsOld": (FIFO, "^$"),
}
"""By model: what is proved of its rule, and a pattern for the reason why the rest is not."""


@pytest.fixture
def without_delivery_rule():
    """Replace the fixture of conftest.py, so that the rule is proved here."""


def prove_only_rule(name, seconds=None, **options):
    """Return the outcome with the rule of a model, without an attempt to prove the whole model."""
    outcome = Outcome(build_problem(f"{CASES}/{name}", **{"sends": 2} | options), seeds=1)
    driver.prove_rule(outcome, (), 1, seconds, lambda text: None)
    return outcome


@pytest.mark.slow
@pytest.mark.usefixtures("without_counterexample_search")
@pytest.mark.sample(1, always=["n_bss.py"])
@pytest.mark.parametrize("name", [
    "n_bss.py", "to_keep.py", "x_holdback.py", "n_deps.py", "count_good.py", "n_fifo.py", "fifo_seq.py",
])  # fmt: skip
def test_the_rule_of_a_textbook_model_is_proved_and_the_model_is_not(name):
    result = prove(f"{CASES}/{name}", sends=2, seeds=1)
    rule, text = result.rule, str(result)
    assert result.exit_code in (3, 150) and not result.proved and not result.invariant
    assert rule["proved"] == [*(FIFO if "fifo" in name else CAUSAL), *IMPLIED] and rule["invariant"], result
    assert rule["agrees"] and rule["agrees_within"] == {"processes": 3, "sends": 2} and rule["long_runs"]
    assert text.splitlines()[1].startswith("the delivery rule is proved for any number of processes and broadcasts")
    assert "Integrity was not checked" not in text
    assert f"the code for {rule['buffer']} is not proved, and agrees with the rule in all runs of 3 processes" in text
    assert "the invariant of the rule" in text and "direct = True" not in text and text.count("--verbose") == 1
    result.result.verbose = True
    assert str(result.result).count("direct = True") == 1 and "as it is written" not in str(result.result)


@pytest.mark.slow
@pytest.mark.parametrize(("key", "runs"), [
    ('packet.control["id"]', COMPARED_RUNS), ("packet.sender, packet.message.number", RUNS),
])  # fmt: skip
def test_few_runs_are_sampled_only_if_the_keys_of_a_buffer_do_not_give_the_sender(key, runs, tmp_path, monkeypatch):
    (tmp_path / "keys.py").write_text((CASES / "n_deps.py").read_text().replace('packet.control["id"]', key))
    problem = build_problem(str(tmp_path / "keys.py"))
    protocol = translate_indirect(problem.calls.model, "broadcast", Traffic(False), needs_loops=True)
    monkeypatch.setattr(network, "sample_protocol", lambda loaded, protocol, bounds, progress, runs, *_: runs)
    assert network.NetworkStrategy(problem, protocol, print).sample_runs() == runs


@pytest.mark.slow
@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_a_worker_makes_the_same_long_comparisons_although_z3_has_run(monkeypatch):
    with use_workers(1):
        expected = prove_only_rule("n_bss.py").as_json()["rule"]
    # Earlier tests may have left idle threads, so only the one that listens during Z3's queries counts.
    started, start = [], sampling.ForkedWorker
    monkeypatch.setattr(sampling, "can_fork", lambda: "precede-signals" not in str(threading.enumerate()))
    monkeypatch.setattr(sampling, "ForkedWorker", lambda generate: started.append(generate) or start(generate))
    assert not sampling.can_fork()
    with use_workers(2):
        assert prove_only_rule("n_bss.py").as_json()["rule"] == expected
    assert expected["agrees"] and started


@pytest.mark.slow
@pytest.mark.sample(4)
@pytest.mark.parametrize("name", SPELLINGS)
def test_the_rule_is_translated_however_the_loop_is_spelled(name):
    problem = build_problem(f"{CASES}/loops.py:{name}")
    rule = build_rule(problem.calls.model, observe_runs(problem).find_buffer(), problem.calls.start(1))
    strategy = CausalPastStrategy(with_model(problem, rule, problem.bounds), translate_direct(rule), lambda text: None)
    samples = strategy.sample_runs()  # which compares the formulas with Python
    assert samples.calls > 100 and not samples.violations


@pytest.mark.slow
@pytest.mark.sample(1)
@pytest.mark.parametrize(("name", "channel", "skipped"), [
    ("Heap", "unordered", ["s.arrivals"]), ("QueuePerSender", "fifo-delivery", ["s.arrivals"]),
    ("Immutable", "unordered", []),
])  # fmt: skip
def test_the_result_names_the_channel_of_the_rule_and_the_fields_that_are_not_compared(name, channel, skipped):
    rule = prove_only_rule(f"loops.py:{name}").as_json()["rule"]
    assert (rule["proved"], rule["agrees"], rule["channel"], rule["skipped_fields"]) == (CAUSAL, True, channel, skipped)


@pytest.mark.slow
@pytest.mark.sample(2)
@pytest.mark.parametrize("name", ["SkipsTest", "WrapsAround", "Spins", "FlushesAfterMany"])
def test_a_mutant_of_the_rule_makes_a_condition_false(name):
    with record_unproved_queries() as queries:
        outcome = prove_only_rule(f"mutants.py:{name}")
    assert outcome.as_json()["rule"]["proved"] == [] and "the delivery rule is not proved" in str(outcome)
    assert any(has_late_counterexample(query, 3) for query in queries)


@pytest.mark.every_change
def test_a_rule_that_may_deliver_twice_is_refused():
    rule = prove_only_rule("mutants.py:DeliversTwice").rule
    assert rule.proof is None and "a tuple of varying length" in rule.reason


@pytest.mark.slow
def test_a_loop_that_is_not_idle_for_other_senders_is_not_skipped():
    assert prove_only_rule("mutants.py:ResetsOthers").as_json()["rule"]["proved"] == []


@pytest.mark.slow
@pytest.mark.parametrize(("name", "text", "is_short"), [
    ("mutants.py:OnePass", "stays held at process", True),
    ("mutants.py:CountsOnce", "state.clock is", True),
    ("mutants.py:FlushesWhenFull", "is delivered, although the rule does not allow it", False),
    ("w_passes.py", "stays held at process", False),
])  # fmt: skip
def test_a_buffer_that_departs_from_its_right_rule_is_reported_with_a_run(name, text, is_short, monkeypatch):
    # The comparison does not depend on the proof of the rule, which takes most of the time.
    monkeypatch.setattr(driver, "prove_model", lambda problem, *_, seeds, **__: Outcome(problem, seeds, CAUSAL))
    outcome = prove_only_rule(name)
    rule = outcome.as_json()["rule"]
    assert (rule["agrees"], rule["agrees_within"] is None) == (False, is_short)
    events = rule["difference"]["events"]
    assert text in rule["difference"]["text"] and (len(events) == 4) == is_short
    assert "is not proved, and differs from the rule" in str(outcome) and f"    {events[-1]}\n" in str(outcome)


@pytest.mark.slow
def test_a_right_rule_does_not_prove_a_buffer_that_drops_its_thousandth_entry():
    outcome = prove_only_rule("w_trim.py")
    assert outcome.as_json()["rule"]["proved"] == CAUSAL and (outcome.verdict, outcome.exit_code) == ("open", 3)


def test_the_time_limit_leaves_the_rule_unproved():
    outcome = prove_only_rule("n_bss.py", seconds=0)
    assert outcome.stopped == outcome.rule.reason == "the time limit was reached" and outcome.rule.proof is None


def test_a_buffer_that_no_wrapper_can_reach_leaves_the_verdict():
    outcome = prove_only_rule("enum_keys.py")
    assert (outcome.exit_code, outcome.rule.proof) == (3, None) and "is not proved either" in str(outcome)


def test_a_model_that_relays_has_no_rule():
    assert prove_only_rule("relay_queue.py").rule is None


def test_agreement_is_not_claimed_for_the_faults_that_the_rule_is_proved_with():
    problem = build_problem(f"{CASES}/n_fifo.py", sends=2, crashes=1)
    result = RuleResult("state.held", proof=Outcome(problem, seeds=1), agrees_within=problem.bounds.without_faults())
    assert next(result.describe_comparison()).endswith("with at most 2 broadcasts, without faults")


@pytest.mark.slow
@pytest.mark.parametrize(("name", "expected"), [
    ("SkipsGap", {(f"{LEAVES_UNCHANGED} state.clock", 11)}), ("GivesUp", {(f"{LEAVES_UNCHANGED} state.arrivals", 20)}),
    ("Window", {(IS_KEPT, 25)}), ("KeepsOnlyKey", {(IS_KEPT, 31)}), ("CountsWaits", set()),
])  # fmt: skip
@pytest.mark.every_change
def test_a_packet_that_may_not_just_wait_gives_an_obligation_at_its_line(name, expected):
    problem = build_problem(f"{CASES}/waits.py:{name}")
    rule = build_rule(problem.calls.model, observe_runs(problem).find_buffer(), problem.calls.start(1))
    assert {(one.text, one.location[1]) for one in translate_direct(rule).receive.obligations} == expected


@pytest.fixture
def without_comparison(monkeypatch):
    """Leave out the comparison of the model with its rule, for tests of the proof alone."""
    monkeypatch.setattr(driver, "RuleComparison", lambda *_: SimpleNamespace(finish=lambda result: None))


@pytest.mark.slow
@pytest.mark.usefixtures("without_comparison")
@pytest.mark.sample(1, always=["small.py:Drop", "variants.py:PerPeer"])
@pytest.mark.parametrize("name", PARTIAL_PROOFS)
def test_a_rule_gets_only_what_its_waiting_allows_and_the_reason_is_about_the_users_code(name):
    proved, reason = PARTIAL_PROOFS[name]
    rule = prove_only_rule(name).as_json()["rule"]
    assert rule["proved"] == proved and re.search(reason, rule["reason"] or ""), rule["reason"]


@pytest.mark.slow
def test_deliveries_that_are_cut_from_a_history_get_the_advice_that_outbox_follows():
    result = prove(f"{CASES}/history_slice.py", sends=2, seeds=1)
    assert "let state.history have only the deliveries of one call" in str(result) and NOT_COVERED not in str(result)


@pytest.mark.slow
@pytest.mark.usefixtures("without_counterexample_search")
@pytest.mark.sample(1)
@pytest.mark.parametrize("name", ["sorted_queue.py", "early_dicts.py", "outbox.py:Outbox"])
def test_a_proved_rule_with_which_the_buffer_agrees_passes_the_gate(name, capsys):
    assert run(["prove", f"{CASES}/{name}", "--sends=2", "--seeds=1", "--rule"]) == 0
    text = capsys.readouterr().out
    assert ("the delivery rule is proved" in text) != ("Outbox" in name)  # whose whole model is proved
    assert NOT_COVERED not in text and "direct = True" not in text


def test_nothing_less_passes_the_gate():
    problem = build_problem(f"{CASES}/n_bss.py", sends=2)
    outcome = Outcome(problem, seeds=1)
    outcome.rule = complete = RuleResult("held", proof=Outcome(problem, 1, CAUSAL), agrees_within=problem.bounds)
    assert outcome.exit_code == 3
    outcome.accepts_rule = True
    assert (outcome.exit_code, outcome.verdict) == (0, "open")
    for rule in (
        None,
        replace(complete, proof=None),
        replace(complete, proof=Outcome(problem, 1, ["CausalOrder"])),
        replace(complete, agrees_within=None),
        replace(complete, uncompared="interrupted"),
        replace(complete, difference=Difference("1.1 stays held", 2, [])),
    ):
        outcome.rule = rule
        assert outcome.exit_code == 3
