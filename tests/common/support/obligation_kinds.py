"""Finds the kinds of proof obligation: the calls in the theories that build a verification condition."""

import ast
import sys
from functools import cache
from linecache import getline
from pathlib import Path
from traceback import walk_stack
from typing import NamedTuple

from precede.checker.prover.trusted import theories
from precede.checker.prover.trusted.theories.ghost_counters.conditions import GhostCondition
from precede.checker.prover.trusted.theories.theory import Condition

FOLDER = Path(theories.__file__).parent
BUILDERS = ("at_call", "at_step", "_call_condition", "_step_condition", "_build_condition")
"""The functions that only complete a condition which their caller states."""


class Kind(NamedTuple):
    """One such call. `code` has the name of its function and the call itself, and `line_above` the source before it."""

    file: Path
    line: int
    code: str
    line_above: str


def _builds_condition(node):
    if not isinstance(node, ast.Call) or not (node.args or any(keyword.arg for keyword in node.keywords)):
        return False  # `Class(**vars(condition))` only converts one
    name = ast.unparse(node.func).rpartition(".")[2]
    return name in BUILDERS or name.endswith("Condition")


@cache
def list_kinds() -> list[Kind]:
    """Return all kinds, as the sources have them now."""
    return [
        Kind(file, call.lineno, f"{function.name}: {ast.unparse(call)}", getline(str(file), call.lineno - 1))
        for file in sorted(FOLDER.rglob("*.py"))
        for function in ast.walk(ast.parse(file.read_text("utf-8")))
        if isinstance(function, ast.FunctionDef) and function.name not in BUILDERS
        for call in filter(_builds_condition, ast.walk(function))
    ]


def find_kind(module: str, fragment: str) -> Kind:
    """Return the only kind in a module of the theories whose code, or else line above, has this fragment."""
    kinds = [kind for kind in list_kinds() if kind.file == FOLDER / f"{module}.py"]
    (kind,) = [one for one in kinds if fragment in one.code] or [one for one in kinds if fragment in one.line_above]
    return kind


class _Text(str):
    """The text of a condition with its `kind`, which so survives every copy of the condition."""


def record_kinds(monkeypatch) -> None:
    """Give each new condition the attribute `text.kind`."""
    kinds = {(str(kind.file), kind.line): kind for kind in list_kinds()}
    for cls in (Condition, GhostCondition):

        def initialise(self, step, place, assumed, goal, text, *others, original=cls.__init__, **keywords):
            if not isinstance(text, _Text):
                callers = ((frame.f_code.co_filename, line) for frame, line in walk_stack(sys._getframe()))
                text = _Text(text)
                text.kind = next(kinds[caller] for caller in callers if caller in kinds)
            original(self, step, place, assumed, goal, text, *others, **keywords)

        monkeypatch.setattr(cls, "__init__", initialise)
