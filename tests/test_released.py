"""Tests of the released samples that are not in the folder of every release: the first trace, and exported scripts."""

import json
import os
import shutil
import subprocess
import sys

import pytest
from pyarrow import parquet

from precede import audit, read_trace, replay
from tests.common.support.released import RELEASED


def test_a_trace_of_the_first_release_replays():
    assert replay(RELEASED / "trace.json").same


def test_the_reasons_that_were_found_by_experiment_open():
    blocked, undecided, operand = (
        read_trace(RELEASED / f"{name}-trace.json").reasons[0] for name in ("blocked", "undecided", "operand")
    )
    assert blocked.kind == "blocked" and (41, "is skipped once") in [(one.line, one.value) for one in blocked.cures]
    assert (undecided.is_undecided, blocked.is_undecided) == (True, False)
    assert (operand.chain[0].role, operand.chain[0].line) == ("operand", 16)


@pytest.mark.parametrize(
    ("folder", "options"), [("pairs", {"diagrams": 0}), ("sequence", {"sequence": "offset", "key": "key"})]
)
def test_an_audit_writes_its_stored_table_of_violations_again(tmp_path, monkeypatch, folder, options):
    monkeypatch.chdir(tmp_path)
    out = shutil.copytree(RELEASED / "audit-tables" / folder, tmp_path / "out")
    inputs, stored = json.loads((out / "audit.json").read_text()), parquet.read_table(out / "violations.parquet")
    [log] = inputs["logs"]  # an audit recognises its log by absolute path and modification time
    name, log["path"] = log["path"], str(shutil.copyfile(RELEASED / "inputs" / log["path"], tmp_path / log["path"]))
    os.utime(name, ns=(log["changed"], log["changed"]))
    (out / "audit.json").write_text(json.dumps(inputs))
    assert audit(name, out=out, **options).exit_code == 12
    assert parquet.read_table(out / "violations.parquet", columns=stored.column_names).equals(stored)


@pytest.mark.slow
@pytest.mark.every_change
@pytest.mark.parametrize(
    ("script", "step", "errors"),
    [
        ("scenario.py", "4 receive 2.1 at 3", []),
        ("property.py", "send 2.1", ["AssertionError: quiet.py:quiet is violated"]),
    ],
)
def test_a_script_that_the_last_release_exported_still_shows_its_violation(script, step, errors):
    folder = RELEASED / "0.15-a2890072" / "exported"
    done = subprocess.run([sys.executable, "-B", script], cwd=folder, capture_output=True, text=True)
    assert step in done.stdout and done.stderr.splitlines()[-1:] == errors
