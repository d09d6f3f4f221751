"""A trace means the same if its sentences are reworded, and so does an older trace that has only the sentences."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import precede
from precede.checker.cli import run
from precede.checker.core.trace import Trace, Violation, read_trace, write_trace
from precede.checker.core.trace.fields import TraceFormatError
from precede.checker.core.trace.file import trace_to_json
from precede.checker.core.trace.parser import parse_trace
from precede.checker.output.viewer.comparison import build_view
from precede.checker.support.errors import ModelError, UsageError

FIFO = Path(__file__).parents[2] / "cases" / "check" / "fifo_assert.py"
REPLICAS = read_trace(Path(__file__).parents[2] / "released" / "replica-trace.json")


@pytest.fixture(scope="module")
def failing() -> Trace:
    """Two sends of process 2; the model then raises an exception when the second message arrives first."""
    with pytest.raises(ModelError) as raised:
        precede.check(f"{FIFO}:InOrder", processes=2, sends=2, channel="unordered", engine="states")
    return raised.value.trace


def reread(trace: Trace, without: str = "", **violation: Any) -> Trace:
    """Store and read a trace, with one field of its violation left out and others replaced."""
    document = trace_to_json(trace)
    document["violation"].pop(without, None)
    document["violation"] |= violation
    return parse_trace(document)


def test_the_failing_step_is_known_from_its_field_or_from_an_older_explanation(failing: Trace) -> None:
    for trace in (reread(failing, explanation="reworded"), reread(failing, without="failing_step")):
        assert trace.failing_next_step == "step 3: receive 2.2 at 1"
        assert trace.failing_place == ((2, 2), 1)


def test_a_failing_step_at_an_unknown_process_is_refused(failing: Trace) -> None:
    with pytest.raises(TraceFormatError, match=r"violation\.failing_step\.process"):
        reread(failing, failing_step={"label": "x", "message": None, "process": 3})


def test_the_error_of_a_replica_is_known_from_its_field_or_from_an_older_explanation() -> None:
    explanation = "replica 1 fails: KeyError: 1; before step 2 the clock of replica 1 jumps back"
    trace = replace(REPLICAS, violation=Violation("NoFailure", explanation, replica_error="KeyError: 1"))
    assert reread(trace, explanation="reworded").replica_error == "KeyError: 1"
    assert reread(trace, without="replica_error").replica_error == "KeyError: 1"


def test_a_property_of_a_step_is_known_from_its_field_or_from_an_older_explanation() -> None:
    violation = Violation("grows", "grows is false for the last step of replica 1: x", about_last_step=True)
    trace = replace(REPLICAS, violation=violation)
    assert reread(trace, explanation="reworded").is_about_last_step
    assert reread(trace, without="about_last_step").is_about_last_step
    assert not reread(trace, without="about_last_step", explanation="grows is false for the view").is_about_last_step


def test_the_sides_and_the_removed_step_are_known_from_an_older_source(failing: Trace) -> None:
    assert reread(replace(failing, source="precede ablate, without d4")).removed_step == "d4"
    assert reread(replace(failing, source="precede compare", model="ks and rst")).sides == ("ks", "rst")
    assert (reread(failing).removed_step, reread(failing).sides) == (None, None)


def test_the_failing_step_survives_an_export_and_an_import(failing: Trace, tmp_path: Path) -> None:
    stored, exported, imported = (str(tmp_path / name) for name in ("t.json", "t.itf.json", "again.json"))
    write_trace(failing, stored)
    assert run(["trace", "export", stored, "--to", "itf", "-o", exported]) == 0
    assert run(["trace", "import", exported, "--model", f"{FIFO}:InOrder", "-o", imported]) == 0
    assert read_trace(imported).failing_step == failing.failing_step


def test_the_json_of_a_stuck_run_has_the_sentence_that_is_printed() -> None:
    result = precede.check("rst", sends=1, lose=1)
    explanation = result.json["properties"]["Delivery"]["explanation"]
    assert explanation.startswith("without a new send, nothing more can happen") and explanation in " ".join(
        result.split()
    )
    assert result.trace.violation.explanation == explanation


def test_the_sides_of_a_comparison_may_have_any_names(tmp_path: Path) -> None:
    file = tmp_path / "this and that.py"
    file.write_text("from precede.models.catalog import CATALOG\nclass Mine(CATALOG['ks']): pass\n")
    first = f"{file}:Mine"
    run(["compare", first, "rst", "--processes", "2", "--sends", "2", "--trace", str(tmp_path / "t.json")])
    names = build_view(read_trace(tmp_path / "t.json"), ahead=0)["beside"]["names"]
    assert set(names) == {f"{first} (A)", "rst (B)"}


@pytest.mark.parametrize("options", [{"property": "SendProgress"}, {"lose": 1}, {"processes": 9}])
def test_a_refusal_of_symmetry_names_the_option_that_was_given(options: dict[str, Any]) -> None:
    with pytest.raises(UsageError, match=r"^--assume-symmetry"):
        precede.check("rst", sends=1, assume_symmetry=True, **options)
