"""A state that grows without limit, or a file that never finishes loading, gets a line that says so."""

import marshal
import subprocess
import sys
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from precede.checker.core import value_keys
from precede.checker.core.loading import slow_files
from precede.checker.support.hooks import notice_handlers

CASES = Path(__file__).parents[1] / "cases" / "verdict"

pytestmark = pytest.mark.slow


def test_a_state_that_exhausts_memory_is_named_with_its_method(monkeypatch):
    """`marshal` reports a failed allocation as a ValueError."""
    dumps = marshal.dumps

    def dump_within_memory(value, *version):
        if isinstance(value, str) and len(value) > 2**22:
            raise ValueError("unmarshallable object")
        return dumps(value, *version)

    monkeypatch.setattr(value_keys.marshal, "dumps", dump_within_memory)
    result = precede.check(f"{CASES / 'growing.py'}:FastText", processes=2, sends=1, workers=1)
    assert result.exit_code == 3
    assert "memory is exhausted, and one state keeps growing: `internal`" in result


def test_a_file_that_loops_is_named():
    command = [sys.executable, "-m", "precede", "check", "toploop.py"]
    with subprocess.Popen(command, cwd=CASES, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert process.stderr.readline().startswith("toploop.py is still loading")
        finally:
            process.terminate()


def test_a_file_that_sleeps_is_named_once(tmp_path, monkeypatch):
    monkeypatch.setattr(slow_files, "WAITING_SECONDS", 0.05)
    (path := tmp_path / "slow.py").write_text(f"import time\ntime.sleep(0.2)\n{(CASES / 'clocks.py').read_text()}")
    notices = []
    notice_handlers.append(notices.append)
    try:
        assert precede.check(f"{path}:Clocks", processes=2, sends=2)
    finally:
        notice_handlers.remove(notices.append)
    assert sum("slow.py is still loading" in notice for notice in notices) == 1


@pytest.mark.parametrize(
    ("line", "code"),
    [("prove null --property CausalOrder", 12), ("ablate rst --sends 1", 0), ("check null --search directed", 12)],
)
def test_workers_is_a_limit_that_every_search_accepts(line, code):
    assert run([*line.split(), "--workers", "1"]) == code
