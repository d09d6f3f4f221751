"""Tests of `.ci/sweep_slice.py`, which runs a shuffled sample of the slow (`sweep`) tests within a time budget."""

import runpy
import subprocess
import sys
from pathlib import Path

import pytest

SCRIPT = Path(__file__).parent.parent / ".ci" / "sweep_slice.py"


def run_slice(folder, bodies, *options):
    tests = [f"@pytest.mark.sweep\ndef test_{number}(): {body}\n" for number, body in enumerate(bodies)]
    (folder / "test_some.py").write_text("import pytest, time\ndef test_unmarked(): assert False\n" + "".join(tests))
    (folder / "pytest.ini").write_text("[pytest]\nmarkers = sweep\n")
    done = subprocess.run([sys.executable, SCRIPT, *options], cwd=folder, capture_output=True, text=True)
    return done.returncode, done.stdout.splitlines()[-1]


def test_the_order_depends_only_on_the_seed_and_every_test_comes_first_for_some_seed():
    shuffle = runpy.run_path(str(SCRIPT))["shuffle"]
    tests = [*(f"a.py::many[{case}]" for case in range(9)), "a.py::single"]
    orders = [shuffle(tests, str(seed)) for seed in range(200)]
    assert orders[0] == shuffle(tests[::-1], "0")
    assert {order[0] for order in orders} == set(tests)
    assert all(sorted(order) == tests and "a.py::single" in order[:2] for order in orders)


@pytest.mark.sweep
def test_a_failure_fails_the_slice_and_a_skip_is_no_pass(tmp_path):
    found = run_slice(tmp_path, ["pass", "assert False", "pytest.skip()"])
    assert found == (1, "1 passed, 1 failed, 1 skipped; not run: 0 cut off, 0 not started")


@pytest.mark.parametrize(
    ("option", "counts"), [("--test-seconds=0.2", "1 cut off, 0"), ("--seconds=0.001", "0 cut off, 1")]
)
def test_a_test_beyond_the_time_budget_counts_as_not_run(option, counts, tmp_path):
    found = run_slice(tmp_path, ["time.sleep(600)"], option)
    assert found == (0, f"0 passed, 0 failed, 0 skipped; not run: {counts} not started")
