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


OUT_OF_RANGE = """
from typing import NamedTuple
import numpy as np
from precede.checker.support.native.kernels import KernelDispatch, flat, inlined, kernel, prefetch

class Bundle(NamedTuple):
    rows: np.ndarray

@inlined
def element(values, index):
    prefetch(values, 1000)
    return flat(values)[index]

@kernel
def row_sum(bundle, start):
    return element(bundle.rows, start) + element(bundle.rows, start + 1)

size = KernelDispatch("size", ("start",))
size.functions[Bundle] = row_sum

@kernel
def last_row(bundle):
    return size(bundle, 10)

rows = np.arange(12, dtype=np.int32).reshape(6, 2)
last_row.prepare((Bundle(rows),))
print(last_row(Bundle(rows)))
last_row(Bundle(rows[:5]))
"""


def test_an_index_out_of_range_raises(numba_folder, tmp_path):
    (tmp_path / "rows.py").write_text(OUT_OF_RANGE)
    cache = tmp_path / "cache"
    variables = os.environ | {"PYTHONPATH": numba_folder, "PRECEDE_BOUNDS_CHECKS": "1", "PRECEDE_CACHE_DIR": str(cache)}
    done = subprocess.run([sys.executable, tmp_path / "rows.py"], env=variables, capture_output=True, text=True)
    assert (done.stdout, done.stderr.splitlines()[-1]) == ("21\n", "IndexError: index is out of bounds")
    assert not any(path.is_file() for path in cache.rglob("*"))


def test_numbers_follow_the_rules_of_numba(numba_folder):
    command = [sys.executable, "-m", "tests.common.oracles.numba_arithmetic"]
    variables = os.environ | {"PYTHONPATH": numba_folder}
    output = subprocess.check_output(command, cwd=Path(__file__).parents[2], env=variables, text=True)
    assert output == "25 pairs of types agree\n"
