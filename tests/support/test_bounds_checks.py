"""Tests that no kernel (a compiled function) indexes an array out of range, and that Numba agrees with our compiler.

With PRECEDE_BOUNDS_CHECKS=1, Numba compiles the kernels with bounds checks, and no cached code is loaded.
Every command must give the same result both ways.
"""

import pytest

from precede.checker.cli.kernel_workloads import COMMANDS
from tests.common.support.kernel_jobs import FUNCTIONS, run_jobs

pytestmark = pytest.mark.slow

LARGER_COMMANDS = (
    "study simulate ks --processes 6 --measured 200 --engine kernel",
    "check ks --sends 3 --engine histories",
    "check null --sends 3 --engine histories",
    "check ks --sends 3 --engine states",
    "check null --sends 3 --engine states",
)
"""These are large enough to make the tables grow, and the model `null` has counterexamples."""


def test_bounds_checks_change_no_answer(tmp_path):
    """Most of the time goes into compiling, so all jobs share one process."""
    jobs = (*LARGER_COMMANDS, *COMMANDS, *FUNCTIONS)
    native = run_jobs(jobs, tmp_path / "native", PRECEDE_BOUNDS_CHECKS="0")
    checked = run_jobs(jobs, tmp_path / "checked", PRECEDE_BOUNDS_CHECKS="1", NUMBA_OPT="0")
    assert checked.answers == native.answers
    assert checked.native_kernels == 0 and native.native_kernels > 20
