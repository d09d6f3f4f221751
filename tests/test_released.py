"""Tests of the released samples that are not in the folder of every release: the first trace, and exported scripts."""

import subprocess
import sys

import pytest

from precede import replay
from tests.common.support.released import RELEASED


def test_a_trace_of_the_first_release_replays():
    assert replay(RELEASED / "trace.json").same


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
