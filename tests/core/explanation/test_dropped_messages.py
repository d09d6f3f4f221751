"""Tests that a message which leaves a buffer undelivered is blamed on the line that dropped it."""

from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.core.explanation.reason_text import explain_messages
from tests.common.support.samples import sample_model

CASES = Path(__file__).parents[2] / "cases/strict"
STYLES = "Evicts Seen Newest Full WorkingCopy OnSend Head Frozen Sliced Replaced"
pytestmark = pytest.mark.slow


def seek(model, **options):
    return check(f"{CASES}/{model}", search="directed", sends=12, runs=200, property="Delivery", **options)


@pytest.mark.parametrize("style", STYLES.split())
def test_the_first_explanation_quotes_the_line_that_is_marked_in_the_source(style):
    (line,) = explain_messages(seek(f"drops.py:{style}").trace)[0].chain[0].lines
    assert line.text.endswith(f"# lost by {style}")


@pytest.mark.parametrize(
    ("model", "place"),
    [("mailroom.py:SmallTray", ("mailroom.py", 68)), ("slips.py:Capped", ("right.py", 124)),
     ("slips.py:OneSlot", ("slips.py", 29))],
)  # fmt: skip
def test_a_stored_trace_blames_no_other_line(model, place, tmp_path):
    seek(model, trace=tmp_path / "run.json")
    first = explain_messages(read_trace(tmp_path / "run.json"))[0]
    assert [(line.file, line.line) for line in first.chain[0].lines] == [place]
    assert first.tested == first.chain[0].lines[0].step  # a test of another step is not what has lost it


def test_a_message_that_stays_in_its_buffer_is_not_lost():
    assert [reason.drop for reason in seek("mailroom.py:OnePass").trace.reasons] == [()]


@pytest.mark.slow
@pytest.mark.parametrize(("model", "line"), [("Capped64", 57), ("Capped", 124)])
def test_a_long_run_names_the_line(model, line):
    trace = sample_model(f"{CASES}/slips.py:{model}", properties=["Delivery"]).violation
    assert line in [place.line for reason in trace.reasons for place in reason.drop]


@pytest.mark.parametrize(("model", "lines"), [("Acknowledges", [13]), ("Retries", []), ("TakesBack", [])])
def test_a_message_that_leaves_in_a_signal_is_lost_only_if_it_ends_there(model, lines):
    trace = check(f"{CASES.parent}/recorded/bounce.py:{model}", processes=2, sends=1).trace
    assert [line.line for line in trace.reasons[0].drop] == lines
