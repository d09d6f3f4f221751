"""Tests that answers are short, that `--verbose` has the rest, and that a model's prints do not bury them."""

import json
from pathlib import Path
from types import SimpleNamespace

import pytest

from precede import check, minimal, prove
from precede.checker.cli import run
from precede.checker.prover.invariants.report import HAS_EVERY_KEY, _format_conjuncts
from precede.checker.prover.trusted.theories.theory import SYSTEM
from tests.common.support.java import CAN_RUN_TLC, NO_JAVA
from tests.common.support.manuals import extract_files

ROOT = Path(__file__).parents[2]
WRONG_ROW = f"{ROOT / 'tests/cases/check/wrong_row.py'}:WrongRow"
CLOCKS = extract_files((ROOT / "README.md").read_text("utf-8"))["clocks.py"]
RECEIVE = "    def receive(self, state, packet):\n"


def write_clocks(folder: Path, *receive_begins: str) -> str:
    """Write the model of the README, with further lines at the start of `receive`, and return its name."""
    added = "".join(f"        {line}\n" for line in receive_begins)
    (folder / "clocks.py").write_text(CLOCKS.replace(RECEIVE, RECEIVE + added), "utf-8")
    return f"{folder / 'clocks.py'}:Clocks"


def list_prints(text: str) -> list[str]:
    return [line.strip() for line in text.partition("The model prints:\n")[2].partition("\n\n")[0].splitlines()]


def test_holds_takes_three_lines_whatever_the_model_prints(tmp_path, capsys):
    model = write_clocks(tmp_path, "print('offered')")
    result = check(model, sends=2)
    assert len(result.lines()) == 3 and result.lines()[2].startswith("CausalOrder, Delivery and Integrity hold; ")
    assert "offered" not in "".join(capsys.readouterr())
    assert check(model, sends=2, verbose=True).holds and "offered" in capsys.readouterr().err


NOTICES = {
    "logging": ("__import__('logging').warning('offered %s', packet.sender)", "offered 1"),
    "logger": ("__import__('logging').getLogger('mine').error('offered %s', packet.sender)", "offered 1"),
    "warnings": ("__import__('warnings').warn(f'offered {packet.sender}')", "UserWarning: offered 1"),
}


@pytest.mark.parametrize("kind", NOTICES)
def test_log_records_and_warnings_are_shown_only_for_the_steps_of_a_counterexample(kind, tmp_path, caplog, recwarn):
    statement, text = NOTICES[kind]
    assert check(write_clocks(tmp_path, statement), sends=2).holds
    result = check(write_clocks(tmp_path, statement, "return Step(state, delivered=[packet.message])"), sends=2)
    assert (caplog.messages, [str(warning.message) for warning in recwarn]) == ([], [])
    (line,) = list_prints(result)
    assert line.startswith("step 3: ") and line.endswith(text)
    assert check(write_clocks(tmp_path, statement), sends=1, verbose=True).holds
    assert "offered 1" in caplog.messages + [str(warning.message) for warning in recwarn]


def test_the_summary_does_not_tell_a_violation_again():
    result = check("null", sends=2, property=["CausalOrder", "Delivery"])
    assert result.lines()[-2:] == ["null: no control information", "shortest counterexample: 3 steps; Delivery holds"]


@pytest.mark.slow
@pytest.mark.parametrize("command", ["check", "prove", pytest.param("tlc", marks=pytest.mark.external)])
def test_a_model_prints_once_for_each_delivery_of_the_counterexample(command, tmp_path, capsys):
    if command == "tlc" and not CAN_RUN_TLC:
        pytest.skip(NO_JAVA)
    assert run([command, WRONG_ROW, "--sends", "2", "--trace", str(tmp_path / "run.json")]) in (11, 12)
    out, err = capsys.readouterr()
    steps = json.loads((tmp_path / "run.json").read_text("utf-8"))["steps"]
    expected = [f"step {number}" for number, step in enumerate(steps, 1) for _ in step.get("delivered", ())]
    assert [line.partition(":")[0] for line in list_prints(out)] == expected != []
    assert (out + err).count(" takes Message") == len(expected)
    if command == "tlc":  # the counts at which each search has stopped are not set beside those of all states
        assert "181 in both" in out and "distinct states" not in out and "Day Month" not in out


def test_the_step_that_raises_shows_what_it_has_printed(tmp_path, capsys):
    model = write_clocks(tmp_path, "print('about to fail')", "raise KeyError")
    assert run(["check", model, "--sends", "1"]) == 75
    out, err = capsys.readouterr()
    assert list_prints(out) == ["step 2: about to fail"] and "about to fail" not in err


def test_a_debugger_in_a_model_is_not_silenced(tmp_path, capsys):
    assert check(write_clocks(tmp_path, "import pdb; pdb.Pdb(readrc=False).message('stopped here')"), sends=1).holds
    assert "stopped here" in capsys.readouterr().err


@pytest.mark.slow
def test_a_proof_takes_fourteen_lines(tmp_path):
    theorem = prove(write_clocks(tmp_path), sends=2, seeds=1)
    assert theorem.proved and len(theorem.lines()) == 14
    assert "a packet that stays ready" in theorem and "copy" not in str(theorem).partition("\n")[2]
    left_out = [one["text"] for one in theorem.invariant if one["text"] not in theorem]
    assert left_out == ["state always has k", "control always has k"]
    assert "a packet that stays ready" in theorem.hypotheses[0]
    theorem.result.verbose = True
    assert all(text in str(theorem.result) for text in (*left_out, *theorem.on_paper))


@pytest.mark.parametrize(("sentence", "is_left_out"), [
    ("where k is d: M never has (k, d)", False),
    ("ready is always true", False),
    ("M always has (k, d)", True),
    ("if k is not d, then vc of k has k", True),
    ("if k is not d, then B of d has k.t", False),
    ("unless k is this process: M[k] always has d", True),
])  # fmt: skip
def test_only_a_conjunct_about_the_keys_of_a_dict_is_left_out(sentence, is_left_out):
    assert bool(HAS_EVERY_KEY.fullmatch(sentence)) == is_left_out


@pytest.mark.parametrize(("text", "legends"), [
    ("vc[k] of d is 0", ["(k and d are any processes, vc[k] is the item of k)", "(k and d differ"]),
    ("B of q has (_, k.t)", ["processes, k.t is message t of k)", "(q, e and r are processes, _ is some value, k and"]),
])  # fmt: skip
def test_the_legend_of_an_invariant_has_only_what_is_printed(text, legends):
    title, heading, _ = _format_conjuncts("the invariant", [SimpleNamespace(text=text, holder=SYSTEM)], {})
    assert legends[0] in title and legends[1] in heading


@pytest.mark.slow
def test_minimal_opens_with_what_can_go(tmp_path):
    result = minimal(write_clocks(tmp_path), sends=2)
    lines = str(result).splitlines()
    assert lines[0] == "control[receiver] can go; assuming no duplicates or losses"
    assert (len(lines), result.exit_code) == (11, 12)
    assert "violated" not in str(result) and all(text in str(result) for text in result.hypotheses)
    result.verbose = True
    assert str(result).count("CausalOrder is violated after") == 2
