"""Tests that TLA+ modules generated from Python models, or written by users, have the model's states under TLC.

Capitalised model names are classes in the `provable` fixture modules; the others are built in. Generation supports only
a subset of Python. Signals are control messages.
"""

import json
import re

import pytest

from precede.checker.cli import run
from precede.checker.core.tla_specs import SPEC_MODULES, read_module
from tests.common.fixtures import provable, provable_counters, provable_groups, provable_habits, provable_protocols
from tests.common.support.java import needs_java

FILE = provable.__file__


def compare_with_tlc(capsys, *words):
    """Run `precede tlc`. Return the exit code, the number of common states, and the number that only one side has."""
    capsys.readouterr()
    code = run(["tlc", *words, "--sends=2", "--json=-"])
    out, err = capsys.readouterr()
    assert out, err
    sets = json.loads(out)["state_sets"]
    return code, sets["common"], sets["only_precede"] + sets["only_tlc"]


@needs_java
@pytest.mark.external
def test_the_module_reads_like_the_model_and_an_edited_one_is_kept(tmp_path, capsys):
    assert run(["tlc", "rst", "--write-spec", str(tmp_path)]) == 0 and SPEC_MODULES["rst"] == "RST"
    text = (tmp_path / "RSTModel.tla").read_text()
    assert r"\A k \in 1..Len(ST) : ST[k][state.j] <= state.DELIV[k]" in text
    algorithm = text[text.index("The algorithm") : text.index("VARIABLES j, SENT, DELIV")]
    assert not re.search(r'"[a-z]"|RST-\d', algorithm), "a reading that was not chosen shows"
    (tmp_path / "RSTModel.tla").write_text("mine")
    assert run(["tlc", "rst", "--write-spec", str(tmp_path)]) == 2
    assert (tmp_path / "RSTModel.tla").read_text() == "mine"


@pytest.mark.parametrize("text", ["", "---- MODULE A ----\nEXTENDS A\n===="])
def test_an_invalid_specification_is_a_one_line_error(tmp_path, capsys, text):
    (tmp_path / "A.tla").write_text(text)
    assert run(["tlc", "rst", "--spec", str(tmp_path / "A.tla")]) == 150
    assert len(capsys.readouterr().err.splitlines()) == 1


def test_a_model_outside_the_subset_is_refused_with_its_line(capsys):
    assert run(["tlc", f"{FILE}:Hashing"]) == 150 and "hash is called" in capsys.readouterr().err


@needs_java
@pytest.mark.external
def test_a_module_of_the_user_is_compared_state_by_state(tmp_path, capsys):
    run(["tlc", f"{FILE}:Slices", "--write-spec", str(tmp_path)])
    file = tmp_path / "SlicesModel.tla"
    file.write_text(file.read_text().replace("Max(", "Min("))
    code, common, different = compare_with_tlc(capsys, f"{FILE}:Slices", f"--spec={file}")
    assert code == 1 and common and different
    file.write_text(read_module("BSS").replace("MODULE BSS", "MODULE Own"))
    (tmp_path / "own.py").write_text("from precede.models.bss import BSS\nclass Own(BSS): pass")
    assert compare_with_tlc(capsys, f"{tmp_path / 'own.py'}:Own", f"--spec={file}") == (0, 124, 0)


@pytest.mark.sample(1, always=("ks-484", "Sets-484", "Dicts-484"))
@needs_java
@pytest.mark.external
@pytest.mark.parametrize(("model", "states"), {
    "ses": 484, "prs": 484, "jang": 484, "psync": 124, "oracle": 484, "null": 553, "Sets": 484, "Dicts": 484,
    "rst": 484, "kimkim": 124, "bss": 124, "ks-broadcast": 124, "chains-two": 484, "ks-hardware": 484, "ks": 484,
    "Minimum": 484,
}.items())  # fmt: skip
def test_the_generated_module_has_the_states_of_the_model(capsys, model, states):
    code = 12 if model == "null" else 0  # it orders nothing
    assert compare_with_tlc(capsys, f"{FILE}:{model}" if model.istitle() else model, "--generate") == (code, states, 0)


@pytest.mark.sample(4)
@needs_java
@pytest.mark.external
@pytest.mark.parametrize("words", [
    "Acknowledged", "Optional --channel=fifo", "Echo", "Outbox", "Inbox", "Permits", "cykas", "mattern-fuenfrocken",
    "differential-clocks", "Sequencer", "BSSSortedPairs", "ks-differences", "GroupsAll", "GroupsPairs", "Sliced",
    "Summed", "NonZero", "Modes", "Enumerated",
])  # fmt: skip
def test_modules_with_signals_buffers_or_queues_have_the_states_of_the_model(capsys, words):
    model, *options = words.split()
    modules = provable_protocols, provable_counters, provable_groups, provable_habits
    files = [f"{module.__file__}:" for module in modules if hasattr(module, model)]
    code, common, different = compare_with_tlc(capsys, "".join([*files, model]), "--generate", *options)
    assert (code, different) == (0, 0) and common > 100
