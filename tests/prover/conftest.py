"""Fixtures of the prover's tests."""

import pytest

from precede.checker.prover.invariants import searches, theorem
from precede.checker.prover.invariants.rule import driver


@pytest.fixture
def without_counterexample_search(monkeypatch):
    """Let `prove` stop where the induction fails, so that a test sees whether Z3 alone refuses a wrong model."""
    monkeypatch.setattr(theorem._ProofAttempt, "_search_counterexample", lambda self: None)
    monkeypatch.setattr(searches.Searches, "finish_long_runs", lambda self: None)


@pytest.fixture(autouse=True)
def without_search_after_refusal(monkeypatch):
    """Let `prove` stop at a refusal. These tests are about the refusal itself, and often of a model that is wrong.

    tests/api/test_default_bounds.py has the search that follows.
    """
    monkeypatch.setattr(searches.Searches, "test_refused_model", lambda self: None)


@pytest.fixture(autouse=True)
def without_delivery_rule(monkeypatch):
    """Let `prove` leave the rule of a model with a buffer alone, which would take a whole proof. See test_rules.py."""
    monkeypatch.setattr(driver, "prove_rule", lambda *arguments: None)
