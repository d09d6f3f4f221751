"""Runs the manual Z3 proofs of the papers' claims: each is proved, or refuted as printed. Also tests the proof driver.

The quick proofs run here with one solver seed. `precede claims --all --check` runs the proofs with all three seeds,
except for those in `OUTSIDE_REGISTRY`, which have a long test here.

A proof is a list of verification conditions, and may rest on inductions (proofs of invariants) that several claims
share. A refutation is a list of conditions that must all be false. A claim that is neither proved nor refuted is open.
An id names the paper and the place: C-KS-L1 is the claim "Lemma 1 of Kshemkalyani and Singhal", and KS-2a is reading a
of their ambiguous step 2. The id lists below only pin which claims are refuted and which are slow; proofs/catalog.py
leads to the statements.
"""

import json
from dataclasses import replace
from functools import cache

import pytest
import z3

from precede.checker.cli import run
from precede.checker.papers.loader import load_registry
from precede.checker.papers.tasks import DEFAULT_Z3_SEEDS
from precede.proofs.catalog import NOT_MECHANISED, OPEN, THEOREMS
from precede.proofs.framework import prover as proving
from precede.proofs.framework.conditions import SEEDS, Condition, ConditionResult, decide
from precede.proofs.framework.pasts import MESSAGE_AXIOMS, Pasts
from precede.proofs.framework.prover import Prover
from precede.proofs.framework.symbols import arbitrary
from precede.proofs.framework.theorem import Refutation, Theorem

REFUTED = {claim.id for claim in THEOREMS if claim.refutation}
REFUTED_BY_RUN = [claim.id for claim in THEOREMS if claim.refutation and claim.refutation.check]
"""The refuted claims that also name a `precede check` command that finds a counterexample."""
FALSE_AS_PRINTED = """
C-KS-S4 KS-23senda KS-23ownb KS-23three KS-2a KS-6c KS-32b C-KS-IMPL-literal C-KS-V2 C-J-B1 C-J-I4 C-GK-L1
GK-5b C-GK-T1-unordered C-GK-T1-counts
C-GK-L3 C-GK-L4 SA-3a C-B-1-RST-1b C-B-1-RST-1c C-B-1-RST-2b C-B-1-SES-1b C-B-1-BSS-5b C-B-1-BSS-5c C-B-1-BSS-3c PRS-5
C-KS-SC-KS-26a C-KS-SC-MF-1b C-KS-SC-KS-29 KS-8a
"""
"""The claims that are false as printed, or under a plausible reading."""
SLOW = """
C-KS-FP C-KS-S4 C-KS-V1 C-KS-T8 KS-22 KS-23three KS-2a KS-6c C-KS-V2 C-J-R2 C-J-I4 C-GK-P1 C-GK-T1 C-GK-T1-unordered
C-GK-T1-counts C-GK-L2 C-GK-L3 C-GK-RST C-SA-L2 C-B-1-RST-2b C-B-1-SES C-B-1-BSS-3c C-B-1-PRS C-B-1-KimKim
C-KS-SC-SERIAL-BROADCAST C-KS-SC-SERIAL-MULTICAST C-KS-SC-CENTRAL C-KS-SC-HIERARCHICAL C-KS-V4 C-KS-L3 C-KS-T3
C-KS-C2 C-KS-L8 KS-23b KS-23senda KS-23ownb C-KS-IMPL-literal C-J-T2 C-J-B1 J-14 C-GK-L1 C-GK-L4 C-GK-PR2 C-GK-LIVE
C-SA-L3 C-SA-COL C-B-1-RST-1b C-B-1-RST-1c C-B-1-SES-1b C-B-1-BSS-5b C-B-1-BSS-5c C-B-1-BSS-groups C-B-3 PRS-5
C-KK-1 C-B-1-PSYNC C-B-5 C-KS-SC-BROADCAST C-KS-SC-KS-26a C-KS-SC-SYNC C-KS-SC-SYNC-B C-KS-SC-ACKS C-KS-SC-MF-1b
C-KS-SC-KS-29 C-KS-SC-SEQUENCE KS-8a H-COVER H-EXACT C-J-R3 C-B-1-RST C-KS-T4 C-B-1-BSS C-J-B1-nonempty
"""
"""The claims that take Z3 more than half a second."""
OUTSIDE_REGISTRY = ("GK-5b", "C-RST-1", "C-RST-2", "C-BSS-1", "H-COVER", "H-EXACT")
"""The claims whose proofs `precede claims --all --check` does not run."""
QUICK_INDUCTIONS = {"any protocol", "KS", "Jang", "RST", "BSS"}
"""A claim is tested by default only if it rests on no other inductions than these."""


def claim_of(id):
    return next(claim for claim in THEOREMS if claim.id == id)


def is_quick(id):
    return id not in SLOW.split() and {one.name for one in claim_of(id).rests_on} <= QUICK_INDUCTIONS


@cache
def prover(*seeds):
    return Prover(seeds)


def test_ids_are_unique_and_unmechanised_steps_are_explained():
    assert len({claim.id.lower() for claim in THEOREMS}) == len(THEOREMS)
    assert {name for claim in THEOREMS for name in claim.on_paper} <= set(NOT_MECHANISED)
    assert not {id for id, _ in OPEN} & {claim.id for claim in THEOREMS}


def test_the_refuted_claims_are_exactly_the_listed_ones():
    assert FALSE_AS_PRINTED.split() == [claim.id for claim in THEOREMS if claim.refutation]


@pytest.mark.parametrize("id", [claim.id for claim in THEOREMS if is_quick(claim.id)])
def test_a_claim_is_proved_or_refuted(id):
    assert_proved_or_refuted(id, SEEDS[:1])


def test_the_registry_has_every_other_proof_decided_with_three_seeds():
    evidence = [one for row in load_registry() for one in row.evidence if one.run == "prove"]
    expected = {(id, outcome.verdict) for one in evidence for id, outcome in one.expect.items()}
    others = [claim.id for claim in THEOREMS if claim.id not in OUTSIDE_REGISTRY]
    assert expected == {(id, "refuted" if id in REFUTED else "proved") for id in others}
    assert DEFAULT_Z3_SEEDS == len(SEEDS) == 3


@pytest.mark.slow
@pytest.mark.parametrize("id", OUTSIDE_REGISTRY)
def test_a_claim_outside_the_registry_is_proved_or_refuted_with_three_seeds(id):
    assert_proved_or_refuted(id, SEEDS)


def assert_proved_or_refuted(id, seeds):
    found = prover(*seeds).prove(claim_of(id))
    assert (found.verdict, found.unproved) == ("refuted" if id in REFUTED else "proved", ())


@pytest.mark.slow
@pytest.mark.parametrize("id", REFUTED_BY_RUN)
def test_a_refutation_is_a_run_of_the_python_model(id, capsys, tmp_path):
    """The model checker reports a violation (exit code 11 or 12) of the stated length, and its trace replays."""
    refutation, trace = claim_of(id).refutation, tmp_path / "x.json"
    assert run(["check", *refutation.check, "--json", "-", "--trace", str(trace)]) in (11, 12)
    found = json.loads(capsys.readouterr().out)
    assert min(p["trace_length"] for p in found["properties"].values() if p["trace_length"]) == refutation.steps
    assert run(["trace", "replay", str(trace)]) == 0


def test_a_condition_that_does_not_hold_is_refuted_or_open_and_never_proved():
    """The invariants of causal pasts do not follow from the axioms about messages alone."""
    pasts = arbitrary(Pasts)
    given = tuple(formula for _, formula in MESSAGE_AXIOMS)
    verdicts = {decide(Condition(name, given, formula), seconds=1).verdict for name, formula in pasts.facts()}
    assert "proved" not in verdicts and "refuted" in verdicts


def refuted_by(*goals):
    """Return a claim whose refutation requires all these goals to be false."""
    given = tuple(formula for _, formula in MESSAGE_AXIOMS)
    conditions = tuple(Condition(f"goal {number}", given, goal) for number, goal in enumerate(goals, 1))
    return Theorem("none", "nowhere", "nothing", refutation=Refutation(lambda: conditions))


def test_a_claim_is_refuted_only_if_every_condition_of_its_refutation_is():
    false, true = z3.BoolVal(False), z3.BoolVal(True)
    both, one, none = (Prover().prove(refuted_by(*goals)) for goals in ((false, false), (false, true), ()))
    assert (both.verdict, both.unproved, both.conditions) == ("refuted", (), 2)
    assert (one.verdict, one.unproved) == ("open", ("goal 2",))
    assert none.verdict == "open"


@pytest.mark.parametrize("late", ["proved", "open"])
def test_a_refutation_must_succeed_with_every_seed(monkeypatch, late):
    def unsure(condition, seed, seconds):
        return ConditionResult(condition.name, "refuted" if seed < 2 else late, seed, 0.0)

    monkeypatch.setattr(proving, "decide", unsure)
    found = Prover((0, 1, 2)).prove(refuted_by(z3.BoolVal(False)))
    assert (found.verdict, found.unproved) == ("open", ("goal 1",))
    assert Prover((0, 1)).prove(refuted_by(z3.BoolVal(False))).verdict == "refuted"


def test_a_refuted_claim_stays_open_if_its_repair_is_not_proved():
    broken = Condition("the repaired statement", (), z3.BoolVal(False))
    claim = replace(refuted_by(z3.BoolVal(False)), conditions=lambda steps: [broken])
    found = Prover().prove(claim)
    assert (found.verdict, found.unproved) == ("open", ("the repaired statement",))


@pytest.mark.slow
def test_the_refutation_of_lookahead_has_a_condition_for_each_of_its_four_forms():
    """KS-3a to KS-3d are four ways to merge a waiting packet's log entries before its delivery."""
    names = [condition.name for condition in claim_of("C-KS-V2").refutation.conditions()]
    assert [name[-5:] for name in names] == ["KS-3a", "KS-3b", "KS-3c", "KS-3d"]


def test_the_theory_of_pasts_is_inductive_for_sends():
    pasts = arbitrary(Pasts)
    from precede.proofs.framework.symbols import Message, Process

    i, M = z3.Const("i", Process), z3.Const("M", Message)
    given = tuple(formula for _, formula in MESSAGE_AXIOMS)
    known = tuple(formula for _, formula in pasts.facts())
    for name, formula in pasts.facts():
        assert decide(Condition(name, (*given, pasts.initially()), formula)).verdict == "proved"
    for name, formula in pasts.after_send(i, M).facts():
        assert decide(Condition(name, (*given, *known, pasts.may_send(i, M)), formula)).verdict == "proved"


@pytest.mark.slow
def test_the_command_prints_a_table_and_refuses_an_unknown_id(capsys):
    assert run(["prove", "c-ks-l1", "--seeds", "1"]) == 0
    assert "C-KS-L1   Kshemkalyani, Singhal 1998, Lemma 1   proved" in capsys.readouterr().out
    assert run(["prove", "C-KS-L99"]) == 2
    assert "C-KS-L99 is not among the claims" in capsys.readouterr().err
