"""Tests of the committed counterexamples to refuted claims: each replays on the Python model and is a shortest one."""

from __future__ import annotations

import json
from dataclasses import replace
from functools import cache

import pytest

from precede.checker.cli import run
from precede.checker.cli.check import parse_check
from precede.checker.symbolic.refutations import FROM_Z3, committed, is_violated, trace_of
from precede.checker.trace import read_trace
from precede.checker.trace.file import as_text
from precede.checker.trace.replay import replay
from precede.proofs.catalog import CLAIMS
from slow_cases import quick

REFUTED = {claim.id: claim for claim in CLAIMS if claim.refutation and claim.refutation.check}
EXPLORED = "C-KS-V2 KS-23senda KS-23ownb KS-23three GK-5b SA-3a C-KS-SC-KS-26a C-KS-SC-MF-1b"
"""Claims whose trace is not Z3's model, because that is a single state or has steps that are not events."""
SLOW = (
    "C-KS-V2", "KS-8a", "C-KS-S4", "KS-2a", "KS-6c", "KS-23three", "C-KS-SC-KS-26a", "C-J-I4", "C-GK-T1-counts",
    "C-GK-T1-unordered", "C-B-1-RST-2b", "C-J-B1", "C-B-1-BSS-3c", "PRS-5",
    "KS-23senda", "C-KS-IMPL-literal", "C-GK-L4", "C-B-1-RST-1b", "C-B-1-RST-1c", "C-B-1-SES-1b", "C-KS-SC-MF-1b",
)  # fmt: skip
"""Claims whose counterexample takes seconds to find."""


@cache
def of(id):
    return read_trace(committed(id))


def run_alone(trace):
    """Return the text of a trace without the tool's name and the model's digest."""
    return as_text(replace(trace, tool="", digest=None))


def shorter(trace):
    return replace(trace, steps=trace.steps[:-1])


def test_every_claim_that_is_refuted_by_a_run_has_its_trace_and_no_other_one_has():
    files = {file.stem for file in committed("KS-2a").parent.iterdir()}
    assert files == set(REFUTED)


@pytest.mark.parametrize("id", REFUTED)
def test_the_trace_is_taken_again_and_is_still_wrong(id):
    assert replay(of(id)).same
    assert is_violated(of(id))


@pytest.mark.parametrize("id", REFUTED)
def test_the_trace_is_a_shortest_one_and_not_wrong_before_its_last_step(id):
    assert len(of(id).steps) == REFUTED[id].refutation.steps
    assert not is_violated(shorter(of(id)))


@pytest.mark.sweep
@pytest.mark.parametrize("id", quick(REFUTED, lambda id: id not in SLOW))
def test_the_trace_is_what_the_command_writes(id):
    written = trace_of(REFUTED[id], parse_check(REFUTED[id].refutation.check).build_problem())
    assert run_alone(written) == run_alone(of(id))


def test_wherever_z3_finds_a_run_the_trace_is_that_run():
    assert {id for id in REFUTED if of(id).source != FROM_Z3} == set(EXPLORED.split())


@pytest.mark.parametrize("id, reading, letter", [("KS-2a", "KS-2", "b"), ("KS-6c", "KS-6", "a"),
                                                 ("C-B-1-RST-1b", "RST-1", "a")])  # fmt: skip
def test_the_repaired_algorithm_does_not_take_the_run_or_it_is_right(id, reading, letter):
    assert not is_violated(replace(of(id), readings=of(id).readings | {reading: letter}))


def test_the_command_writes_a_trace_and_says_where(tmp_path, capsys):
    assert run(["prove", "KS-32b", "--seeds", "1", "--traces", str(tmp_path), "--json", "-"]) == 0
    (claim,) = json.loads(capsys.readouterr().out)["claims"]
    assert claim["witness"] == str(tmp_path / "KS-32b.json")
    assert run_alone(read_trace(claim["witness"])) == run_alone(of("KS-32b"))
    assert run(["trace", "replay", claim["witness"]]) == 0


def test_without_a_folder_the_command_names_the_trace_that_comes_with_the_proofs(capsys):
    assert run(["prove", "KS-32b", "C-KS-L1", "--seeds", "1", "--json", "-"]) == 0
    refuted, proved = json.loads(capsys.readouterr().out)["claims"]
    assert refuted["witness"] == str(committed("KS-32b")) and proved["witness"] is None


def test_a_folder_that_is_not_there_is_refused_before_anything_is_decided(tmp_path, capsys):
    assert run(["prove", "--traces", str(tmp_path / "none")]) == 153
    assert "there is no such folder" in capsys.readouterr().err
