"""Runs the quick evidence of every registry row and compares the results with the expected ones.

A row is a claim of a paper (its id starts with "C-") or a reading, one interpretation of an ambiguous step. Its
evidence is a list of commands with expected results. A family is the set of rows with one id prefix, usually the
authors' initials. The families are in separate classes, so that they can run in parallel. `precede claims --check` and
`precede readings --check` run all evidence. The prefixes are KS (Kshemkalyani and Singhal), J (Jang et al.), GK
(Gambhire and Kshemkalyani), SA (Sanchez and Alvarez), B (the baseline algorithms) and X (readings that concern several
papers).
"""

from __future__ import annotations

import pytest

from precede.checker.papers import load_registry
from precede.checker.papers.tasks import TaskContext
from tests.common.support.registry_sessions import session_of

FAMILIES = ("C-KS", "C-J", "C-GK", "C-SA", "C-B", "KS", "J", "GK", "SA", "X")


def find_differences(family: str) -> list[tuple[str, str, str, str]]:
    """Run the quick evidence of a family, and return (row id, command and property, expected, found) for each mismatch.
    The family "" has the rows outside `FAMILIES`."""
    rows = [row for row in load_registry() if row.id.startswith(f"{family}-")]
    if not family:
        rows = [row for row in load_registry() if not row.id.startswith(tuple(f"{f}-" for f in FAMILIES))]
    decided = list(session_of(rows, TaskContext(seeds=1), quick=True).decide())
    assert decided
    return [(found.row.id, *difference) for found in decided for difference in found.differences()]


class TestClaims:
    @pytest.mark.slow
    def test_of_kshemkalyani_and_singhal(self):
        assert find_differences("C-KS") == []

    def test_of_jang_and_others(self):
        assert find_differences("C-J") == []

    @pytest.mark.slow
    def test_of_gambhire_and_kshemkalyani(self):
        assert find_differences("C-GK") == []

    def test_of_sanchez_and_alvarez(self):
        assert find_differences("C-SA") == []

    def test_of_the_baselines(self):
        assert find_differences("C-B") == []


class TestReadingsOfKshemkalyaniAndSinghal:
    @pytest.mark.slow
    def test_quick(self):
        assert find_differences("KS") == []


class TestReadingsOfJang:
    @pytest.mark.slow
    def test_quick(self):
        assert find_differences("J") == []


class TestReadingsOfGambhireAndKshemkalyani:
    @pytest.mark.slow
    def test_quick(self):
        assert find_differences("GK") == []


class TestReadingsOfSanchezAndAlvarez:
    @pytest.mark.slow
    def test_quick(self):
        assert find_differences("SA") == []


class TestReadingsOfSeveral:
    @pytest.mark.slow
    def test_quick(self):
        assert find_differences("X") == []


class TestReadingsOfTheBaselines:
    @pytest.mark.slow
    def test_quick(self):
        assert find_differences("") == []
