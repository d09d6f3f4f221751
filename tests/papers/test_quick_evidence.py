"""Runs the quick evidence of some rows of the registry and compares the results with the expected ones.

A row is a claim of a paper or a reading, one interpretation of an ambiguous step. Its evidence is a list of commands
with expected results. The rows here are the claims of Jang et al. (C-J), of Sanchez and Alvarez (C-SA), and about the
baseline algorithms (C-B). `precede claims --all --check` runs all evidence of all rows.
"""

import pytest

from precede.checker.papers.loader import load_registry
from precede.checker.papers.tasks import TaskContext
from tests.common.support.registry_sessions import session_of


@pytest.mark.parametrize("family", ["C-J", "C-SA", "C-B"])
def test_the_quick_evidence_gives_the_expected_results(family):
    rows = [row for row in load_registry() if row.id.startswith(f"{family}-")]
    decided = list(session_of(rows, TaskContext(seeds=1), quick=True).decide())
    assert decided
    assert [(found.row.id, *difference) for found in decided for difference in found.differences()] == []
