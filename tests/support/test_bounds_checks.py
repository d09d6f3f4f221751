"""Tests that no kernel (a compiled function) indexes an array out of range, and that Numba agrees with our compiler.

With PRECEDE_BOUNDS_CHECKS=1, Numba compiles the kernels with bounds checks, and no cached code is loaded.
Every command must give the same result both ways.
"""

import json
import os
import subprocess
import sys

import pytest

from precede.checker.cli.kernel_workloads import COMMANDS, NORMAL_EXIT_CODES, SAMPLE_SCENARIO, format_sample_log

pytestmark = pytest.mark.sweep

SMALL = (
    "audit log",
    "study simulate ks --processes 6 --measured 200 --engine kernel",
    "check ks --sends 3 --engine histories",
    "check null --sends 3 --engine histories",
    "check ks --sends 3 --engine states",
    "check null --sends 3 --engine states",
)
"""The commands that CI runs. They are large enough to make the tables grow, and the model `null` has
counterexamples."""

PROGRAM = """
import gc, json, sys
from precede.checker import cli
from precede.checker.support.native.runtime import Kernel
codes = [cli.run([*line.split(), "--json", f"{number}.json"]) for number, line in enumerate(sys.argv[1:])]
loaded = sum(len(each.entries) for each in gc.get_objects() if issubclass(type(each), Kernel))
print(json.dumps({"codes": codes, "loaded": loaded}))
"""


def run_jobs(lines, folder, **environment):
    """Return the number of kernels that the native loader has loaded, and the JSON result of each command."""
    folder.mkdir()
    (folder / "script").write_text(SAMPLE_SCENARIO)
    (folder / "log").write_text("".join(format_sample_log()))
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, *lines],
        cwd=folder,
        env=os.environ | environment,
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, done.stderr
    summary = json.loads(done.stdout.splitlines()[-1])
    assert set(summary["codes"]) <= set(NORMAL_EXIT_CODES), done.stderr
    results = {
        line: (code, json.loads((folder / f"{number}.json").read_text(), object_hook=without_measurements))
        for number, (line, code) in enumerate(zip(lines, summary["codes"], strict=True))
    }
    return summary["loaded"], results


def without_measurements(fields):
    return {name: value for name, value in fields.items() if "seconds" not in name and name != "peak_memory_bytes"}


@pytest.mark.parametrize("lines", [SMALL, SMALL + COMMANDS], ids=["small", "all"])
def test_bounds_checks_change_no_answer(lines, tmp_path):
    loaded, expected = run_jobs(lines, tmp_path / "native", PRECEDE_BOUNDS_CHECKS="0")
    assert loaded > 30
    assert run_jobs(lines, tmp_path / "checked", PRECEDE_BOUNDS_CHECKS="1", NUMBA_OPT="0") == (0, expected)


def test_the_kernels_of_spark_workers_stay_in_bounds(tmp_path):
    program = "from precede.checker.cli.kernel_workloads import exercise_spark_tasks; exercise_spark_tasks()"
    environment = os.environ | {"PRECEDE_BOUNDS_CHECKS": "1", "NUMBA_OPT": "0"}
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, env=environment, check=True)
