"""Tests of the digest under which a kernel is cached: it changes with the code, and with nothing else."""

from __future__ import annotations

import re
import runpy
import shutil
from pathlib import Path
from typing import Any

import pytest

from precede.checker.support.native import compiler, ir_builder, runtime, source_digest, translator
from precede.checker.support.native import kernels as compiled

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
