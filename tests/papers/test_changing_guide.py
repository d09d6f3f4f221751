"""The statements of the guide "Change a paper's algorithm" are true of right and of wrong changes."""

import csv
from importlib.resources import files
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from precede.checker.support.errors import UsageError

CASES = Path(__file__).parents[1] / "cases" / "tla" / "mistakes"
RIGHT, WRONG = "k != i or CI[k, t]", "not any(t < v for v in timestamps(CI, k))"

pytestmark = pytest.mark.slow


def change_page(folder, condition):
    """Write a one-page Jang whose copies carry only the tuples that satisfy the condition."""
    text = (files("precede.models") / "one_page" / "jang.py").read_text("utf-8")
    assert "(state.tau, dict(CI), DC[j])" in text
    carried = f"(state.tau, {{(k, t): CI[k, t] for k, t in CI if {condition}}}, DC[j])"
    (folder / "mine.py").write_text(text.replace("(state.tau, dict(CI), DC[j])", carried), "utf-8")
    return folder / "mine.py"


def test_a_page_is_refused_the_lemmas_and_the_advice_works(tmp_path):
    page = change_page(tmp_path, RIGHT)
    with pytest.raises(UsageError, match="use --property Minimality"):
        precede.check(page, property="paper", sends=2)
    assert precede.check(page, property="Minimality", sends=3).holds


def test_a_right_change_may_break_a_lemma():
    assert not precede.check(CASES / "lean_sub.py", property="C-J-I3-msg", sends=2).holds
    assert precede.check(CASES / "lean_sub.py", sends=3).holds


def test_two_sends_miss_wrong_changes(tmp_path):
    page, sa = change_page(tmp_path, WRONG), CASES / "sa_wrong.py"
    assert [precede.check(page, property="Minimality", sends=n).verdict for n in (2, 3)] == ["holds", "violated"]
    assert [precede.check(sa, set="K=2", sends=n).verdict for n in (2, 3)] == ["holds", "violated"]


def test_a_saving_shows_beside_an_unchanged_copy_and_not_beside_the_built_in_model(tmp_path):
    lean = change_page(tmp_path, RIGHT).rename(tmp_path / "lean.py")
    same = change_page(tmp_path, "True")
    load = ["--processes", "4", "--seeds", "2", "--measured", "40"]
    assert run(["study", "compare", str(lean), str(same), "jang", *load, "--out", str(tmp_path)]) == 0
    rows = csv.DictReader((tmp_path / "table.csv").read_text("utf-8").splitlines())
    assert [round(float(row["mean"]), 1) for row in rows if row["figure"] == "estimated bytes"] == [60.9, 63.5, 59.5]
