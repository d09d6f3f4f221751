"""Tests of the committed counterexamples to refuted claims: each replays on the Python model and is a shortest one.

The ids are listed in `precede.proofs.catalog`. One that starts with C- names a statement of a paper. One like KS-2a
names a reading: variant a of the paper's ambiguous step KS-2.
"""

import json
from dataclasses import replace
from functools import cache

import pytest

from precede.checker.cli import run
from precede.checker.cli.commands.check import parse_check
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.file import serialize_trace
from precede.checker.core.trace.replay import replay
from precede.checker.prover.refutations import (
    Z3_TRACE_SOURCE,
    build_refutation_trace,
    find_stored_trace,
    replays_violation,
)
from precede.proofs.catalog import THEOREMS

REFUTED = {claim.id: claim for claim in THEOREMS if claim.refutation and claim.refutation.check}
FOUND_BY_SEARCH = "C-KS-V2 KS-23senda KS-23ownb KS-23three GK-5b SA-3a C-KS-SC-KS-26a C-KS-SC-MF-1b"
"""Claims whose trace is not Z3's model, because that is a single state or has steps that are not events."""


@cache
def committed_trace(id):
    return read_trace(find_stored_trace(id))


def without_provenance(trace):
    """Return the text of a trace without the tool's name and the model's digest."""
    return serialize_trace(replace(trace, tool="", digest=None))


def without_last_step(trace):
    return replace(trace, steps=trace.steps[:-1])


def test_exactly_the_claims_refuted_by_a_run_have_a_trace():
    files = {file.stem for file in find_stored_trace("KS-2a").parent.iterdir()}
    assert files == set(REFUTED)


@pytest.mark.parametrize("id", REFUTED)
def test_the_trace_replays_to_its_violation(id):
    assert replay(committed_trace(id)).same
    assert replays_violation(committed_trace(id))


@pytest.mark.parametrize("id", REFUTED)
def test_the_trace_is_a_shortest_one_and_not_wrong_before_its_last_step(id):
    assert len(committed_trace(id).steps) == REFUTED[id].refutation.steps
    assert not replays_violation(without_last_step(committed_trace(id)))


@pytest.mark.slow
@pytest.mark.sample(8, always=("GK-5b",))
@pytest.mark.parametrize("id", REFUTED)
def test_the_trace_is_what_the_command_writes(id):
    written = build_refutation_trace(REFUTED[id], parse_check(REFUTED[id].refutation.check).build_problem())
    assert without_provenance(written) == without_provenance(committed_trace(id))


def test_wherever_z3_finds_a_run_the_trace_is_that_run():
    assert {id for id in REFUTED if committed_trace(id).source != Z3_TRACE_SOURCE} == set(FOUND_BY_SEARCH.split())


@pytest.mark.parametrize("id, reading, letter", [("KS-2a", "KS-2", "b"), ("KS-6c", "KS-6", "a"),
                                                 ("C-B-1-RST-1b", "RST-1", "a")])  # fmt: skip
def test_the_trace_is_no_counterexample_to_the_repaired_algorithm(id, reading, letter):
    assert not replays_violation(
        replace(committed_trace(id), readings=committed_trace(id).readings | {reading: letter})
    )


@pytest.mark.slow
def test_the_command_writes_a_trace_and_says_where(tmp_path, capsys):
    assert run(["prove", "KS-32b", "--seeds", "1", "--traces", str(tmp_path), "--json", "-"]) == 12
    (claim,) = json.loads(capsys.readouterr().out)["claims"]
    assert claim["witness"] == str(tmp_path / "KS-32b.json")
    assert without_provenance(read_trace(claim["witness"])) == without_provenance(committed_trace("KS-32b"))
    assert run(["trace", "replay", claim["witness"]]) == 0


@pytest.mark.slow
def test_without_a_folder_the_command_names_the_trace_that_comes_with_the_proofs(capsys):
    assert run(["prove", "KS-32b", "C-KS-L1", "--seeds", "1", "--json", "-"]) == 12
    refuted, proved = json.loads(capsys.readouterr().out)["claims"]
    assert refuted["witness"] == str(find_stored_trace("KS-32b")) and proved["witness"] is None


def test_a_folder_that_is_not_there_is_refused_before_anything_is_decided(tmp_path, capsys):
    assert run(["prove", "--traces", str(tmp_path / "none")]) == 153
    assert "there is no such folder" in capsys.readouterr().err
