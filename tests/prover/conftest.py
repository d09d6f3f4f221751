"""Fixtures of the prover's tests."""

import pytest

from precede.checker.prover.invariants import theorem


@pytest.fixture
def without_counterexample_search(monkeypatch):
    """Let `prove` stop where the induction fails, so that a test sees whether Z3 alone refuses a wrong model."""
    monkeypatch.setattr(theorem._ProofAttempt, "_search_counterexample", lambda self: None)
