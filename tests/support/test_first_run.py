"""Tests of the first run on a computer for which the package has no kernels (compiled functions)."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from precede.checker.support.native import kernels, parallel_compiler
from precede.checker.support.native.prebuilt import PrebuiltKernel
from precede.checker.support.native.runtime import CompiledKernel

NOTICE = f"precede: {kernels.COMPILING_MESSAGE}\n"


def test_a_kernel_is_expected_if_every_matching_workload_runs_it() -> None:
    workloads = {"common": 0b0111, "histories": 0b0011, "symmetry": 0b0010, "states": 0b0100, "audit": 0b1000}
    listed = [PrebuiltKernel(CompiledKernel(name, [], name.encode()), [], bits) for name, bits in workloads.items()]

    def expected(*requested: str) -> list[str]:
        found = parallel_compiler.find_related(listed, [workloads[name] for name in requested])
        return [each.compiled.name for each in found]

    assert expected("common") == ["common"]
    assert expected("histories", "common") == expected("audit", "histories") == ["histories", "common"]
    assert expected("symmetry", "histories") == ["histories", "symmetry", "common"]


@pytest.mark.parametrize("is_cached", [True, False])
def test_python_callers_are_told_once(is_cached: bool, tmp_path: Path, monkeypatch: Any, caplog: Any) -> None:
    def double(number):
        return 2 * number

    monkeypatch.setattr(kernels, "CACHE", tmp_path if is_cached else None)
    monkeypatch.setattr(kernels, "notice_handlers", [])
    monkeypatch.setattr(kernels, "_compiled_here", [])
    assert (kernels.kernel(double)(2), kernels.kernel(double)(1.5)) == (4, 3.0)
    assert caplog.messages == [f"precede: {kernels.COMPILING_MESSAGE if is_cached else kernels.NOT_CACHED_NOTE}"]


def start(line: str, cache: Path | None) -> subprocess.Popen[str]:
    """Start a check, with the package's kernels if there is no `cache`."""
    switch = {"PRECEDE_PREBUILT": "0", "NUMBA_CACHE_DIR": str(cache)} if cache else {}
    command = [sys.executable, "-m", "precede.checker.cli", "check", *line.split(), "--json", "-"]
    pipe = subprocess.PIPE
    return subprocess.Popen(command, env=os.environ | switch, stdout=pipe, stderr=pipe, text=True, process_group=0)


def finish(process: subprocess.Popen[str]) -> tuple[Any, str]:
    """Return the result without measurements, and the standard error. Nothing may be left running."""
    output, errors = process.communicate(timeout=300)
    assert "Traceback" not in errors
    with pytest.raises(ProcessLookupError):
        os.killpg(process.pid, 0)

    def keep(fields: dict[str, Any]) -> dict[str, Any]:
        return {name: value for name, value in fields.items() if "seconds" not in name and "memory" not in name}

    return json.loads(output, object_hook=keep), errors


@pytest.mark.sweep
@pytest.mark.parametrize("line", ["ks --sends 3 --workers 4", "null --sends 3 --engine states --workers 1"])
def test_two_first_runs_at_once_give_the_usual_result_and_a_third_compiles_nothing(line: str, tmp_path: Path) -> None:
    expected = finish(start(line, None))[0]
    assert [finish(each) for each in [start(line, tmp_path), start(line, tmp_path)]] == [(expected, NOTICE)] * 2
    compiled = sorted(tmp_path.rglob("*.kernel"))
    assert finish(start(line, tmp_path)) == (expected, "")
    assert sorted(tmp_path.rglob("*.kernel")) == compiled
    assert not [file for file in compiled if "walk_at_random" in file.name or ".audit." in file.name]


@pytest.mark.sweep
@pytest.mark.parametrize("send", [os.kill, os.killpg], ids=["process", "terminal"])
def test_ctrl_c_during_compilation_leaves_a_usable_cache(send: Any, tmp_path: Path) -> None:
    process = start("ks --workers 2", tmp_path)
    assert process.stderr is not None and process.stderr.readline() == NOTICE
    send(process.pid, signal.SIGINT)
    assert finish(process)[0]["verdict"] == "incomplete" and process.returncode == 3
    assert finish(start("ks --sends 2", tmp_path))[0] == finish(start("ks --sends 2", None))[0]
