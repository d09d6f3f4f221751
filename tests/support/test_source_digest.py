"""Tests of the digest under which a kernel is cached: it changes with everything that the native code depends on."""

import runpy
import shutil
from pathlib import Path
from typing import Any

import pytest

from precede.checker.support.native import compiler, ir_builder, llvm_backend, source_digest, translator
from precede.checker.support.native.kernels import kernel
from precede.checker.support.native.runtime import marshal_arguments

CALLEE = "def shifted(number):\n    return number + OFFSET\n"
CALLER = "def calls_shifted(number):\n    return shifted(number)\n\ndef other(number):\n    return number\n"


def list_names(folder: Path, callee: str = CALLEE, caller: str = CALLER, offset: int = 1) -> list[str]:
    """Define three kernels in two new files, and return their symbol names: the callee, its caller, and another."""
    folder.mkdir()
    (folder / "callee.py").write_text(callee)
    (folder / "caller.py").write_text(caller)
    shifted = kernel(runpy.run_path(str(folder / "callee.py"), {"OFFSET": offset})["shifted"])
    functions = runpy.run_path(str(folder / "caller.py"), {"shifted": shifted})
    defined: list[Any] = [shifted, kernel(functions["calls_shifted"]), kernel(functions["other"])]
    return [source_digest.build_symbol_name(each, marshal_arguments((1,))[0]) for each in defined]


@pytest.mark.parametrize(
    ("edit", "changed"),
    [
        ({}, [False, False, False]),
        ({"offset": 2}, [True, True, False]),
        ({"callee": CALLEE.replace("+", "-")}, [True, True, False]),
        ({"caller": CALLER.replace("return number", "return -number")}, [False, True, True]),
    ],
    ids=["another folder", "a constant", "the callee", "the caller's file"],
)
def test_an_edit_renames_the_kernels_of_its_file_and_their_callers(edit: Any, changed: Any, tmp_path: Path) -> None:
    before, after = list_names(tmp_path / "before"), list_names(tmp_path / "after", **edit)
    assert [new != old for new, old in zip(after, before, strict=True)] == changed


@pytest.mark.parametrize("module", [compiler, translator, ir_builder, llvm_backend])
def test_the_compiler_is_in_a_digest(module: Any, tmp_path: Path, monkeypatch: Any) -> None:
    file, original = Path(module.__file__), source_digest._digest_compiler()
    shutil.copytree(file.parent, tmp_path, ignore=shutil.ignore_patterns("__pycache__"), dirs_exist_ok=True)
    monkeypatch.setattr(source_digest, "__file__", str(tmp_path / "source_digest.py"))
    assert source_digest._digest_compiler.__wrapped__() == original
    (tmp_path / file.name).write_text(file.read_text().replace("return", "yield"))
    assert source_digest._digest_compiler.__wrapped__() != original


def test_the_kind_of_system_is_in_a_digest(monkeypatch: Any) -> None:
    original = source_digest._digest_compiler()
    monkeypatch.setattr("llvmlite.binding.get_default_triple", lambda: "riscv64-unknown-freebsd")
    assert source_digest._digest_compiler.__wrapped__() != original
