"""Tests of the first run, which compiles its kernels, and of the cache that later runs read."""

import ast
import inspect
import json
import os
import pkgutil
import signal
import subprocess
import sys
import time
from contextlib import ExitStack
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from precede.checker import cli
from precede.checker.support.clock import paused_seconds
from precede.checker.support.native import compiler, disk_cache, kernels, python_mode
from precede.checker.support.native.disk_cache import KernelCache, list_cache_folders
from precede.checker.support.native.runtime import Kernel
from tests.common.support.platforms import needs_posix


def double(number):
    return 2 * number


@pytest.fixture
def use_folders(monkeypatch: Any) -> Any:
    """Return a function that acts as a new process would, with these cache folders."""

    def use(*folders: Path) -> None:
        monkeypatch.setattr(kernels, "CACHE", KernelCache(folders))
        monkeypatch.setattr(kernels, "notice_handlers", [])
        monkeypatch.setattr(kernels, "_compiled_here", [])

    return use


@pytest.fixture
def unwritable(tmp_path: Path) -> Path:
    """Return a folder that not even root can create."""
    (tmp_path / "file").touch()
    return tmp_path / "file" / "kernels"


def test_the_variables_choose_the_folder_in_their_order(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("PRECEDE_CACHE_DIR", raising=False)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    beside_sources = Path(kernels.__file__).parent / "__pycache__/kernels"
    assert list_cache_folders() == [tmp_path / "precede/kernels", beside_sources]
    monkeypatch.setenv("PRECEDE_CACHE_DIR", "new")
    assert list_cache_folders() == [tmp_path / "new/kernels"]


def test_the_next_folder_stands_in_for_a_read_only_home(use_folders: Any, unwritable, tmp_path, caplog) -> None:
    use_folders(unwritable, tmp_path / "second")
    assert kernels.kernel(double)(2) == 4
    assert [file.suffix for file in (tmp_path / "second").iterdir()] == [".kernel"]
    assert (caplog.messages, kernels.compilation_notes()) == ([], ())


def test_a_read_only_cache_is_read(use_folders: Any, tmp_path: Path, monkeypatch: Any, caplog: Any) -> None:
    use_folders(tmp_path)
    kernels.kernel(double)(2)
    use_folders(tmp_path)
    monkeypatch.setattr(disk_cache, "_can_write_to", lambda folder: False)
    monkeypatch.delattr(compiler, "compiled")
    assert kernels.kernel(double)(3) == 6
    assert (caplog.messages, kernels.compilation_notes()) == ([], ())


def test_without_a_writable_folder_callers_are_told_once(use_folders: Any, unwritable: Path, caplog: Any) -> None:
    use_folders(unwritable)
    assert (kernels.kernel(double)(2), kernels.kernel(double)(1.5)) == (4, 3.0)
    assert caplog.messages == [f"precede: {kernels.NOT_CACHED_NOTE}"]
    assert kernels.compilation_notes() == (kernels.NOT_CACHED_NOTE,)


def test_a_failed_write_is_noted_and_leaves_nothing(use_folders: Any, tmp_path: Path, monkeypatch: Any) -> None:
    def fail(*arguments: Any) -> None:
        raise OSError("No space left on device")

    use_folders(tmp_path)
    monkeypatch.setattr(Path, "replace", fail)
    assert kernels.kernel(double)(2) == 4
    assert (kernels.compilation_notes(), list(tmp_path.iterdir())) == ((kernels.NOT_CACHED_NOTE,), [])


@pytest.mark.parametrize("is_terminal", [True, False])
def test_compilation_is_announced_once_on_a_terminal(is_terminal, use_folders, tmp_path, monkeypatch) -> None:
    shown: list[str] = []
    use_folders(tmp_path)
    monkeypatch.setattr(kernels, "notify", shown.append)
    monkeypatch.setattr(sys.stderr, "isatty", lambda: is_terminal)
    assert (kernels.kernel(double)(2), kernels.kernel(double)(1.5)) == (4, 3.0)
    assert shown == ([f"precede: {kernels.COMPILING_MESSAGE}"] if is_terminal else [])


def test_warming_a_cache_that_cannot_be_written_is_an_error(use_folders: Any, unwritable: Path, capsys: Any) -> None:
    use_folders(unwritable)
    assert cli.run(["warm-cache"]) == 153
    advice = "set PRECEDE_CACHE_DIR to a writable folder"
    assert capsys.readouterr().err == f"precede: cannot write to {unwritable.parent}: {advice}\n"


def start(line: str, cache: Path | None) -> subprocess.Popen[str]:
    """Start a check, with the usual cache if there is no `cache`."""
    switch = {"PRECEDE_CACHE_DIR": str(cache)} if cache else {}
    command = [sys.executable, "-m", "precede", "check", *line.split(), "--json", "-"]
    pipe = subprocess.PIPE
    return subprocess.Popen(command, env=os.environ | switch, stdout=pipe, stderr=pipe, text=True, process_group=0)


def finish(process: subprocess.Popen[str]) -> Any:
    """Return the result without measurements. No notice may be printed, and nothing left running."""
    output, errors = process.communicate(timeout=300)
    early_findings = ("precede: found so far: ", "precede: the check goes on")  # if the machine is slow
    assert [line for line in errors.splitlines() if not line.startswith(early_findings)] == []
    with pytest.raises(ProcessLookupError):
        os.killpg(process.pid, 0)

    def keep(fields: dict[str, Any]) -> dict[str, Any]:
        return {name: value for name, value in fields.items() if "seconds" not in name and "memory" not in name}

    return json.loads(output, object_hook=keep)


def list_files(cache: Path) -> dict[str, int]:
    """Return the time of the last change of each file in a cache."""
    return {file.name: file.stat().st_mtime_ns for file in cache.glob("kernels/*")}


@pytest.mark.slow
@pytest.mark.parametrize("line", ["ks --sends 4 --workers 4", "null --sends 4 --engine states --workers 1"])
def test_two_first_runs_at_once_give_the_usual_result_and_a_third_compiles_nothing(line: str, tmp_path: Path) -> None:
    expected = finish(start(line, None))
    assert [finish(each) for each in [start(line, tmp_path), start(line, tmp_path)]] == [expected] * 2
    compiled = list_files(tmp_path)
    assert compiled and all(name.endswith(".kernel") for name in compiled)
    assert finish(start(line, tmp_path)) == expected
    # A thread calls `touch_pages` only while it would otherwise wait, so any run can be the first to do so.
    changed = list_files(tmp_path).items() ^ compiled.items()
    assert [name for name, _ in changed if ".touch_pages-" not in name] == []


@pytest.mark.slow
@pytest.mark.parametrize("line", ["ks --sends 1", "null --sends 1 --engine states"])
def test_a_small_first_check_compiles_nothing(line: str, tmp_path: Path) -> None:
    assert finish(start(f"{line} --no-strict", tmp_path)) == finish(start(f"{line} --no-strict", None))
    assert list_files(tmp_path) == {}


def test_a_small_job_compiles_its_kernels_once_it_has_taken_too_long(use_folders, tmp_path, monkeypatch) -> None:
    use_folders(tmp_path)
    monkeypatch.setattr(kernels._Interpretation, "seconds_left", 100)
    kernel = kernels.kernel(double)
    with kernels.avoid_compiling(is_small=True):
        assert (kernel(2), kernels.list_cached_kernels()) == (4, frozenset())
        kernels._Interpretation.seconds_left = 0
        assert (kernel(3), len(kernels.list_cached_kernels())) == (6, 1)


def test_kernels_are_compiled_after_small_jobs_that_overlapped_as_in_two_threads(use_folders, tmp_path, monkeypatch):
    use_folders(tmp_path)
    monkeypatch.setattr(kernels._Interpretation, "seconds_left", 100)
    with ExitStack() as later_job, kernels.avoid_compiling(is_small=True):
        later_job.enter_context(kernels.avoid_compiling(is_small=True))
    assert (kernels.kernel(double)(2), len(kernels.list_cached_kernels())) == (4, 1)


def test_kernels_that_run_as_python_use_none_of_the_time_limit(use_folders, tmp_path, monkeypatch) -> None:
    use_folders(tmp_path)
    monkeypatch.setattr(kernels._Interpretation, "seconds_left", 100)
    monkeypatch.setattr(python_mode, "make_python_entry", lambda kernel: lambda *arguments: time.sleep(0.05))
    kernel = kernels.kernel(double)
    with kernels.avoid_compiling(is_small=True):
        kernel(2)  # the start of LLVM is a pause too
        before = paused_seconds()
        kernel(2)
    assert paused_seconds() - before > 0.04


@pytest.mark.slow
@needs_posix
@pytest.mark.parametrize("send", ["kill", "killpg"], ids=["process", "terminal"])
def test_ctrl_c_during_compilation_leaves_a_usable_cache(send: str, tmp_path: Path) -> None:
    process = start("ks --workers 2", tmp_path)
    while len(list(tmp_path.rglob("*.kernel"))) < 3 and process.poll() is None:
        time.sleep(0.01)
    getattr(os, send)(process.pid, signal.SIGINT)
    assert finish(process)["verdict"] == "incomplete" and process.returncode == 3
    assert finish(start("ks --sends 2", tmp_path)) == finish(start("ks --sends 2", None))


def called_from_python(module: Any) -> set[str]:
    """Return the kernels that a module refers to outside of other kernels."""
    plain = [
        part
        for part in ast.parse(inspect.getsource(module)).body
        if not {getattr(d, "id", "") for d in getattr(part, "decorator_list", ())} & {"kernel", "inlined"}
    ]
    names = {node.id for part in plain for node in ast.walk(part) if isinstance(node, ast.Name)}
    return {value.name for name, value in vars(module).items() if name in names and isinstance(value, Kernel)}


CHECK = """
import sys
from precede.checker import cli
for engine in ("histories", "states"):
    cli.run(["check", "ks", "--sends", "3", "--engine", engine])
slow = "numba", "scipy", "precede.checker.support.native.compiler"
print(*(name for name in slow if name in sys.modules), "loaded")
"""


@pytest.mark.external
def test_a_warmed_cache_has_every_kernel_and_no_compiler_is_loaded(tmp_path: Path) -> None:
    def run(*arguments: str) -> str:
        environment = os.environ | {"PRECEDE_CACHE_DIR": str(tmp_path), "PRECEDE_PREBUILT": "1"}
        return subprocess.check_output([sys.executable, *arguments], env=environment, text=True)

    output = run("-m", "precede", "warm-cache")
    compiled = list_files(tmp_path)
    assert output.endswith(f"kernels compiled now: {len(compiled)}\n")
    called: set[str] = set()
    for name in ("search.explicit", "search.histories", "spark.explore", "audit"):
        package = import_module(f"precede.checker.{name}")
        for found in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
            called |= called_from_python(import_module(found.name))
    assert len(called) > 80
    assert called - {name.rpartition("-")[0] for name in compiled} == set()
    assert run("-c", CHECK).splitlines()[-1] == "loaded"
    assert run("-m", "precede", "warm-cache").endswith("kernels compiled now: 0\n")
