"""Tests of the prebuilt native kernels in the package: they match the sources, and a first check compiles nothing.

A kernel is a compiled function. Its symbol name contains a digest of its source and of everything that it
uses, so a stale kernel has a different name.
"""

from __future__ import annotations

import ast
import inspect
import os
import pkgutil
import re
import runpy
import shutil
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from precede import checker
from precede.checker.cli.build_kernels.__main__ import STALE_MESSAGE, collect_used_kernels, is_current, main
from precede.checker.simulation.random_streams import hash_triple
from precede.checker.support.native import compiler, ir_builder, prebuilt, runtime, source_digest, translator
from precede.checker.support.native import kernels as compiled
from precede.checker.support.native.parallel_compiler import build_example_arguments

FILES = sorted(Path(checker.__file__).parent.rglob(prebuilt.KERNELS_FILE))

ONLY_ON_X86_64_LINUX = pytest.mark.skipif(not prebuilt.is_supported_platform(), reason="they are for x86-64 and Linux")


@pytest.mark.parametrize("file", FILES, ids=lambda file: str(file.parent.name))
def test_the_prebuilt_kernels_match_their_sources(file: Path) -> None:
    kernels = prebuilt.read_prebuilt(file.parent)
    assert kernels
    for name, kernel in kernels.items():
        module, _, function = kernel.kernel.rpartition(".")
        kinds = runtime.marshal_arguments(build_example_arguments(kernel.argument_types))[0]
        assert source_digest.build_symbol_name(getattr(import_module(module), function), kinds) == name, STALE_MESSAGE


def called_from_python(module: Any) -> set[str]:
    """Return the kernels that a module refers to outside of other kernels."""
    plain = [
        part
        for part in ast.parse(inspect.getsource(module)).body
        if not {getattr(d, "id", "") for d in getattr(part, "decorator_list", ())} & {"kernel", "inlined"}
    ]
    names = {node.id for part in plain for node in ast.walk(part) if isinstance(node, ast.Name)}
    return {value.name for name, value in vars(module).items() if name in names and isinstance(value, runtime.Kernel)}


def test_every_kernel_that_python_calls_is_in_the_package() -> None:
    called: set[str] = set()
    for name in ("search.explicit", "search.histories", "spark.explore", "audit"):
        package = import_module(f"precede.checker.{name}")
        for found in pkgutil.iter_modules(package.__path__, f"{package.__name__}."):
            called |= called_from_python(import_module(found.name))
    assert len(called) > 80
    assert called - {each.kernel for file in FILES for each in prebuilt.read_prebuilt(file.parent).values()} == set()


CHECK = """
import sys
import precede.checker.cli as cli
cli.run(["check", "ks", "--sends", "2", *sys.argv[1:]])
slow = "numba", "scipy", "precede.checker.support.native.compiler"
print(*(name for name in slow if name in sys.modules), "loaded")
"""


@ONLY_ON_X86_64_LINUX
@pytest.mark.parametrize("engine", [pytest.param("histories", marks=pytest.mark.sweep), "states"])
def test_a_first_check_compiles_nothing_and_loads_no_compiler(engine: str, tmp_path: Path) -> None:
    command = [sys.executable, "-c", CHECK, "--engine", engine]
    surroundings = os.environ | {"NUMBA_CACHE_DIR": str(tmp_path)}
    done = subprocess.run(command, capture_output=True, text=True, env=surroundings)
    assert (done.stderr, done.stdout.splitlines()[-1]) == ("", "loaded")
    assert not list(tmp_path.rglob(f"*{compiled.SUFFIX}"))


OFFSET = 1


@compiled.kernel
def shifted(values: Any) -> Any:
    return values[0] + OFFSET


@compiled.kernel
def other(values: Any) -> Any:
    return values[0]


@compiled.kernel
def calls_shifted(values: Any) -> Any:
    return shifted(values)


def source_digests() -> list[str]:
    kinds = runtime.marshal_arguments((1,))[0]
    for known in (source_digest.referenced_values, source_digest._digest_input):
        known.cache_clear()
    return [source_digest.build_symbol_name(kernel, kinds) for kernel in (shifted, calls_shifted, other)]


def test_an_edit_changes_only_the_digests_of_a_kernel_and_its_callers(monkeypatch: pytest.MonkeyPatch) -> None:
    before = source_digests()
    monkeypatch.setitem(globals(), "OFFSET", 2)
    assert [new != old for new, old in zip(source_digests(), before, strict=True)] == [True, True, False]
    monkeypatch.undo()
    assert source_digests() == before
    monkeypatch.setattr(other, "source", [line.replace("values[0]", "values[1]") for line in other.source])
    assert [new != old for new, old in zip(source_digests(), before, strict=True)] == [False, False, True]


DOCUMENTED = '''"""A module."""
# A comment's "quote" (
def scaled(values):  # another
    r"""A docstring with a ' and a (.

class is a word at the start of this line.
"""  # and a comment

    # On a line of its own.
    return values[0] * 2

SIZE = 3
"""Documents SIZE."""
'''


def digest_of(source: str, folder: Path) -> str:
    file = folder / f"{len(list(folder.iterdir()))}.py"
    file.write_text(source)
    return source_digest.build_symbol_name(compiled.kernel(runpy.run_path(str(file))["scaled"]), ())


def test_docstrings_and_comments_do_not_change_a_digest(tmp_path: Path) -> None:
    documented = digest_of(DOCUMENTED, tmp_path)
    assert documented == digest_of("def scaled(values):\n    return values[0] * 2\nSIZE = 3\n", tmp_path)
    assert documented != digest_of(DOCUMENTED.replace("* 2", "* 3"), tmp_path)


@pytest.mark.parametrize("module", [compiler, translator, ir_builder])
def test_only_the_code_of_the_compiler_is_in_a_digest(module: Any, tmp_path: Path, monkeypatch: Any) -> None:
    file, original = Path(module.__file__), source_digest._compiler_source()
    shutil.copytree(file.parent, tmp_path, ignore=shutil.ignore_patterns("__pycache__"), dirs_exist_ok=True)
    monkeypatch.setattr(source_digest, "__file__", str(tmp_path / "source_digest.py"))
    source = file.read_text()
    reworded = re.sub(r'\n( *)"""(?=\w)', r'\n\1# New.\n\1"""New. ', source)
    for text, is_equal in ((reworded, True), (source.replace("FLOAT", "INT"), False)):
        assert text != source
        (tmp_path / file.name).write_text(text)
        assert (source_digest._compiler_source.__wrapped__() == original) == is_equal


@pytest.mark.parametrize(
    "source",
    [
        'x = "# a"',
        "x = '\\'# a'",
        'x = (\n    """a"""\n)',
        'x = \\\n    """a"""',
        'x = """\n\n# a\n"""',
        'x = 1\n"""a""".join(y)',
        'x = 1\nf"{a()}"',
    ],
)
def test_strings_that_are_code_stay_in_a_digest(source: str) -> None:
    assert "a" in "".join(source_digest.strip_documentation(tuple(source.split("\n"))))


def test_a_kernel_that_was_loaded_but_never_run_is_not_shipped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hash_triple, "entries", {})
    collect_used_kernels(0)
    hash_triple.prepare((1, 2, 3))
    assert collect_used_kernels(0) == {}
    hash_triple(1, 2, 3)
    assert [(each.kernel, each.workloads) for _, each in collect_used_kernels(2).values()] == [(hash_triple.name, 4)]


def test_the_check_refuses_any_code_but_that_which_ran(tmp_path: Path) -> None:
    first, second, *_ = prebuilt.read_prebuilt(FILES[0].parent).values()
    altered = first._replace(compiled=first.compiled._replace(code=second.compiled.code))

    def accepts(name: str, shipped: list[prebuilt.PrebuiltKernel], file: str = "other.txt") -> bool:
        folder = tmp_path / name
        folder.mkdir()
        prebuilt.write_prebuilt(folder, shipped)
        (folder / file).touch()
        return is_current(folder, {folder: {first.compiled.name: first}})

    assert accepts("same", [first])
    assert not accepts("unused", [first, second])
    assert not accepts("altered", [altered])
    assert not accepts("foreign", [first], "arm64-darwin.kernels")


def test_kernels_are_built_only_where_they_run(monkeypatch: pytest.MonkeyPatch, capsys: Any) -> None:
    monkeypatch.setattr("precede.checker.cli.build_kernels.__main__.is_supported_platform", lambda: False)
    assert main([]) == 2 and "x86-64 Linux" in capsys.readouterr().err


def test_damaged_prebuilt_kernels_are_ignored(tmp_path: Path) -> None:
    whole = FILES[0].read_bytes()
    kernels = prebuilt.read_prebuilt(FILES[0].parent)
    (tmp_path / prebuilt.KERNELS_FILE).write_bytes(whole[:-1] + bytes([whole[-1] ^ 1]))
    assert len(prebuilt.read_prebuilt(tmp_path)) == len(kernels) - 1
    for name, content in (("cut", whole[:1000]), ("empty", b""), ("strange", b"[1]\n")):
        folder = tmp_path / name
        folder.mkdir()
        (folder / prebuilt.KERNELS_FILE).write_bytes(content)
        assert prebuilt.read_prebuilt(folder) == {}
