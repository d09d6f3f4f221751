"""`precede.PrecedeError` catches every error of ours."""

import ast
import builtins
import re
from pathlib import Path

import pytest

import precede
import precede.runtime
from precede.checker.support import errors

ROOT = Path(__file__).parents[2]
STANDALONE = ("examples", "injected")
"""Folders with programs that run in a process of their own, without precede."""


@pytest.fixture(scope="module")
def source():
    files = [path for folder in ("checker", "models", "proofs") for path in (ROOT / folder).rglob("*.py")]
    return "\n".join(path.read_text("utf-8") for path in files if path.parent.name not in STANDALONE)


def find_foreign_roots(source):
    """Return the names of our classes that derive from an exception of Python, and from no class of ours."""
    names = set()
    for header in re.findall(r"^ *(class \w+\([\w, .]+\):)", source, re.MULTILINE):
        (node,) = ast.parse(f"{header} ...").body
        bases = [getattr(builtins, ast.unparse(base), None) for base in node.bases]
        if all(isinstance(base, type) and issubclass(base, BaseException) for base in bases):
            names.add(node.name)
    return names


def test_an_exception_is_a_precede_error_or_precede_catches_it_by_name(source):
    """The second kind is control flow. `Stop` is a request to stop, which `except PrecedeError` must let pass."""
    handlers = " ".join(re.findall(r"(?:except|suppress|isinstance\(error,|CUT_OFF =)[ (][\w., |()]+", source))
    roots = find_foreign_roots(source) - {"_OutOfWork"}  # it is caught with whatever the model raises
    assert {"PrecedeError", "Stop"} < roots
    assert sorted(name for name in roots if not re.search(rf"\b{name}\b", handlers)) == []


def test_every_exception_that_is_offered_is_a_precede_error():
    offered = [getattr(precede.runtime, name) for name in precede.runtime.__all__] + list(vars(errors).values())
    classes = {each for each in offered if isinstance(each, type) and issubclass(each, Exception)}
    assert {precede.runtime.NodeError, errors.UsageError} < classes
    assert [each for each in classes if not issubclass(each, precede.PrecedeError)] == []


def test_one_handler_serves_the_checker_and_the_runtime():
    from precede.models.rst import RST

    for mistake in (lambda: precede.check("unheard-of"), lambda: precede.runtime.Core(RST(), me=9, processes=2)):
        with pytest.raises(precede.PrecedeError) as caught:
            mistake()
        assert (caught.value.exit_code, caught.value.trace) == (errors.USAGE, None)
