"""A folder from before version 0.6.0 is resumed only as far as that version's results were right."""

import json
from pathlib import Path

import pytest

from precede import explore
from precede.checker.cli import run
from precede.checker.support.errors import EnvironmentProblem

CASES = Path(__file__).parents[1] / "cases" / "check"
BATCHES, LABELLED = f"{CASES / 'signal_property.py'}:Batches", f"{CASES / 'fifo_assert.py'}:Labelled"
SMALL = {"processes": 2, "sends": 2}


def mark_as_old(folder):
    for file in (folder / "levels").glob("*.json"):
        file.write_text(json.dumps(json.loads(file.read_text()) | {"tool": "precede 0.5.0"}))


@pytest.mark.parametrize(
    ("model", "options", "fault"),
    [
        (LABELLED, {"duplicate": 1, "crash": 1, "partial_sends": True}, "duplicated packets that a crash had cut off"),
        (BATCHES, {"property": lambda packet: len(packet.control) < 3}, "did not apply <lambda> to signals"),
    ],
    ids=["duplicates", "signals"],
)
def test_levels_that_may_be_wrong_are_not_resumed_but_answer_queries(model, options, fault, tmp_path):
    explore(model, out=tmp_path, max_states=5, **SMALL, **options)
    mark_as_old(tmp_path)
    with pytest.raises(EnvironmentProblem, match=f"{fault}; explore into a new folder"):
        explore(model, out=tmp_path, **SMALL, **options)
    assert run(["query", str(tmp_path), "select count(*) from states"]) == 0


def test_old_levels_on_fifo_channels_are_resumed_without_label_counts(tmp_path):
    options = SMALL | {"property": lambda packet: packet.control is None, "out": tmp_path}
    assert explore(LABELLED, max_states=5, **options).labels
    mark_as_old(tmp_path)
    result = explore(LABELLED, **options)
    assert (result.verdict, result.distinct_states, result.labels) == ("holds", 19, None)
    assert any(note.startswith("labels are not counted") for note in result.notes)
