"""Tests of `precede prove --smt2`: a second solver, cvc5, confirms the exported verification conditions.

Ids such as C-KS-T4 name the hand-written proofs of papers' claims, listed in `precede.proofs.catalog`.
"""

import json

import pytest
import z3

from precede import export_claims, prove
from precede.checker.cli import run
from precede.checker.prover.smtlib import Query, claim_queries, write_queries
from precede.proofs.framework.conditions import Condition
from tests.common.oracles.cvc5_check import check, solve
from tests.common.support.platforms import needs_posix


def cvc5_results(folder):
    return [check(path, seconds=120) for path in sorted(folder.glob("*.smt2"))]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["bss", "rst", "ks"])
def test_cvc5_confirms_every_condition_of_a_model(name, tmp_path):
    found = prove(name, sends=2, seeds=1, smt2=tmp_path / "new")
    assert found.proved and cvc5_results(tmp_path / "new") == ["confirmed"] * found.conditions
    hypotheses, goal = min((tmp_path / "new").iterdir()).read_text().split("; negated goal")
    assert "(assert" in goal and solve(hypotheses + "(check-sat)", rlimit=20_000) != "unsat"


@pytest.mark.slow
@pytest.mark.parametrize("claim", ["C-B-1-BSS", "C-B-1-RST", "C-KS-T4"])
def test_cvc5_confirms_every_condition_of_a_theorem(claim, tmp_path, capsys):
    assert run(["prove", claim, "--seeds=1", f"--smt2={tmp_path}", "--json=-"]) == 0
    assert cvc5_results(tmp_path) == ["confirmed"] * json.loads(capsys.readouterr().out)["claims"][0]["conditions"]


@pytest.mark.slow
def test_claims_are_exported_from_python(tmp_path):
    files = export_claims("C-KS-SC-SYNC", tmp_path)
    assert files and files == sorted(tmp_path.iterdir())


def test_cvc5_contradicts_a_wrong_verdict_whatever_the_names(tmp_path):
    x, y = z3.Ints("tuple M'")
    false = Condition("two\nlines/(exit)", (x <= y,), x < y)
    write_queries(claim_queries((false, verdict) for verdict in ("proved", "refuted", "open")), tmp_path)
    assert cvc5_results(tmp_path) == ["contradicted", "confirmed", "unknown"]


def test_an_export_replaces_the_last_one_and_keeps_other_files(tmp_path):
    (tmp_path / "0001-mine.smt2").write_text("(check-sat)")
    for names in ("ab", "c"):
        write_queries([Query(name, "proved", lambda: "(assert false)") for name in names], tmp_path)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["0001-c.smt2", "0001-mine.smt2"]


@pytest.mark.parametrize("subject", ["bss", "C-KS-T4"])
@pytest.mark.parametrize(("folder", "code"), [("file", 2), pytest.param("file/below", 153, marks=needs_posix)])
def test_an_unusable_folder_is_refused_before_the_proof(subject, folder, code, tmp_path, capsys):
    (tmp_path / "file").touch()
    assert run(["prove", subject, f"--smt2={tmp_path / folder}"]) == code
    out, error = capsys.readouterr()
    assert not out and "--smt2" in error and error.count("\n") == 1
