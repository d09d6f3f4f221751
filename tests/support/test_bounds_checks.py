"""Tests that no kernel (a compiled function) indexes an array out of range, and that Numba agrees with our compiler.

With PRECEDE_BOUNDS_CHECKS=1, Numba compiles the kernels with bounds checks, and no cached code is loaded. That takes
minutes for each engine, so only the main ones run here. `test_python_mode.py` runs every kind of job with NumPy's
bounds checks.

Numba lags behind NumPy, so it is no dependency of the tests. It is installed apart, with the NumPy that it needs.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.common.support.kernel_jobs import run_jobs

pytestmark = [pytest.mark.slow, pytest.mark.release_only]

JOBS = (
    "audit log",
    "study simulate ks --processes 6 --measured 200 --engine kernel",
    "check ks --sends 3 --engine histories",
    "check null --sends 3 --engine histories",
    "check ks --sends 3 --engine states",
    "check null --sends 3 --engine states",
)
"""These are large enough to make the tables grow, and the model `null` has counterexamples."""


@pytest.fixture(scope="module")
def numba_folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("numba")
    subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--target", folder, "numba"], check=True)
    return str(folder)


def test_bounds_checks_change_no_answer(numba_folder, tmp_path):
    native = run_jobs(JOBS, tmp_path / "native", PRECEDE_BOUNDS_CHECKS="0")
    checked = run_jobs(JOBS, tmp_path / "checked", PRECEDE_BOUNDS_CHECKS="1", NUMBA_OPT="0", PYTHONPATH=numba_folder)
    assert checked.answers == native.answers
    assert checked.native_kernels == 0 and native.native_kernels > 20


def test_numbers_follow_the_rules_of_numba(numba_folder):
    command = [sys.executable, "-m", "tests.common.oracles.numba_arithmetic"]
    variables = os.environ | {"PYTHONPATH": numba_folder}
    output = subprocess.check_output(command, cwd=Path(__file__).parents[2], env=variables, text=True)
    assert output == "25 pairs of types agree\n"
