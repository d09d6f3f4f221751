"""Tests of PRECEDE_KERNELS=python: kernels that run as plain Python answer exactly as their native code does."""

import sys
from itertools import product
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from precede.checker import cli
from precede.checker.cli.kernel_workloads import COMMANDS
from precede.checker.spark import configuration
from precede.checker.support.errors import UsageError
from precede.checker.support.native import kernels, llvm_backend
from precede.checker.support.native.disk_cache import KernelCache
from tests.common.support.kernel_jobs import FUNCTIONS, JobResults, run_jobs

VIOLATION = "check null --processes 2 --sends 2 --property CausalOrder"

TINY_JOBS = (
    "check ks --sends 2",
    "check ks --sends 2 --dests unicast --symmetry",
    VIOLATION,
    "check birman-joseph --sends 1 --engine histories",
    "check mattern-fuenfrocken --sends 1 --engine histories",
    "check rst --processes 2 --sends 1 --engine histories --channel fifo --duplicate 1 --crash 1 --restart 1",
    "check ks --sends 2 --dests unicast --engine states",
    f"{VIOLATION} --engine states",
    "check ks --processes 2 --sends 1 --engine states --duplicate 1 --lose 1 --crash 1 --restart 1",
    "check ks --processes 2 --sends 2 --engine states --channel fifo",
    "check ks --processes 2 --sends 2 --engine states --symmetry",
    "check ks --sends 1 --engine states --fingerprints",
    "check ks --sends 1 --engine states --search dfs",
    "check ks --sends 1 --engine states --search random --walks 3",
    "check ks --scenario script",
    "audit log",
    *(line for line in COMMANDS if line.startswith("study")),
    *FUNCTIONS,
)


def compare_modes(jobs: tuple[str, ...], folder: Path) -> JobResults:
    """Assert that the jobs answer alike in both modes, and return the answers."""
    native = run_jobs(jobs, folder / "native", PRECEDE_KERNELS="native")
    python = run_jobs(jobs, folder / "python", PRECEDE_KERNELS="python", PRECEDE_CACHE_DIR=str(folder / "cache"))
    for job in jobs:
        assert python.answers[job] == native.answers[job], job
    assert python.errors == native.errors
    assert python.native_kernels == 0 < native.native_kernels and not (folder / "cache").exists()
    return python


@pytest.mark.slow
def test_every_kind_of_job_gives_the_same_answer(tmp_path: Path) -> None:
    answers = compare_modes(TINY_JOBS, tmp_path).answers
    assert [answers[job][0] for job in ("check ks --sends 2", VIOLATION, "audit log")] == [0, 12, 12]
    assert all(answers["the tasks of Spark's workers"].values())


@pytest.mark.slow
def test_larger_jobs_give_the_same_answer(tmp_path: Path) -> None:
    jobs = (*COMMANDS, "check ks --sends 3 --dests unicast", "check rst --sends 3 --engine states --workers 2")
    compare_modes(tuple(job for job in jobs if job not in TINY_JOBS), tmp_path)


def test_without_llvm_a_check_runs_as_python_and_says_so_once(tmp_path: Path) -> None:
    (tmp_path / "llvmlite.py").write_text("raise OSError('libllvmlite.so: wrong ELF class\\nmore details')")
    broken = run_jobs([VIOLATION], tmp_path / "broken", PYTHONPATH=str(tmp_path))
    assert (broken.answers[VIOLATION][0], broken.native_kernels) == (12, 0)
    assert broken.errors == (
        "precede: LLVM does not work (libllvmlite.so: wrong ELF class), so kernels run as plain Python: "
        "the same results, but slower\n"
    )


def double(number):
    return 2 * number


def test_a_failure_inside_llvm_falls_back_too(tmp_path: Path, monkeypatch: Any, caplog: Any, capsys: Any) -> None:
    def fail(text: str) -> None:
        raise RuntimeError("unknown intrinsic")

    llvm_backend.start_llvm()
    monkeypatch.setattr("llvmlite.binding.parse_assembly", fail)
    monkeypatch.setattr(kernels, "CACHE", KernelCache([tmp_path]))
    monkeypatch.setattr(kernels, "notice_handlers", [])
    monkeypatch.setattr(kernels, "_llvm_failure", None)
    assert (kernels.kernel(double)(2), kernels.kernel(double)(1.5)) == (4, 3.0)
    assert len(caplog.messages) == 1 and "LLVM does not work (unknown intrinsic)" in caplog.messages[0]
    assert cli.run(["warm-cache"]) == 153 and "unknown intrinsic" in capsys.readouterr().err


def test_an_unknown_mode_is_a_usage_error(monkeypatch: Any) -> None:
    monkeypatch.setattr(kernels, "MODE", "numba")
    with pytest.raises(UsageError, match="PRECEDE_KERNELS=numba: write native or python"):
        kernels.kernel(double)(2)


def test_the_workers_of_a_cluster_get_the_mode(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setenv("PRECEDE_KERNELS", "python")
    settings = configuration.choose_settings("explore", "yarn", 2**30, tmp_path, {})
    assert settings["spark.executorEnv.PRECEDE_KERNELS"] == "python"


def test_a_tracer_sees_the_lines_of_a_kernel(monkeypatch: Any) -> None:
    """Debuggers and coverage rely on this."""
    seen = []

    def trace(frame: Any, event: str, argument: Any) -> Any:
        if frame.f_code is double.__code__ and event == "line":
            seen.append((frame.f_lineno, frame.f_locals["number"]))
        return trace

    monkeypatch.setattr(kernels, "MODE", "python")
    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        kernels.kernel(double)(21)
    finally:
        sys.settrace(previous)
    assert seen == [(double.__code__.co_firstlineno + 1, 21)]


def mixed_arithmetic(lefts, rights, i, j, stored):
    a, b = lefts[i], rights[j]
    stored[0], stored[1] = a * b, ~a
    if b == 0:
        return a + b, a - b, a * b, a ^ b, a >> (b & 63), a & b, -a, a < b
    return a + b, a - b, a // b, a % b, a << (b & 63), a | b, ~a, a >= b


def extremes(dtype: str) -> np.ndarray:
    limits = np.iinfo(dtype)
    return np.array([0, 1, 7, limits.max, limits.min + 1, limits.min + 3, limits.max // 2 + 1], dtype)


@pytest.mark.parametrize(
    ("left", "right"),
    [("uint64", "uint64"), ("uint64", "int32"), ("int64", "uint64"), ("uint8", "uint32"), ("int8", "int32")],
)
def test_numbers_follow_the_rules_of_compiled_code(left: str, right: str, monkeypatch: Any) -> None:
    lefts, rights = extremes(left), extremes(right)
    answers: dict[str, list[Any]] = {"native": [], "python": []}
    for mode, found in answers.items():
        monkeypatch.setattr(kernels, "MODE", mode)
        function, stored = kernels.kernel(mixed_arithmetic), np.zeros(2, np.int16)
        for i, j in product(range(len(lefts)), range(len(rights))):
            found.append((repr(function(lefts, rights, i, j, stored)), stored.tolist()))
    assert answers["python"] == answers["native"]
