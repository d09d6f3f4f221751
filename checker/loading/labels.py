"""Instruments a model for label coverage: which labelled statements ran, waited, or changed their variable.

A *label* is the paper's step number in a trailing comment (`SENT = incremented(SENT, i, Dests) # s2`). `instrument`
compiles a module so that each labelled statement sets a *mark*, a byte in an array, when it runs. Line numbers stay.
"""

from __future__ import annotations

import ast
import io
import re
import tokenize
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import cache
from types import CodeType
from typing import Any

from ..result import LabelCount

LABEL = re.compile(r"[A-Za-z]{1,12}\(?\d+[a-z]?\)?( [\w ]{1,40})?")
"""Matches S1, d4, RCV(4) or RCV(4) loop 1: letters, a number, and optional words for a part of the step."""


MUTABLE = frozenset({dict, set, list, bytearray})

BEFORE = "{old} = {name}.copy() if __type__({name}) in __mutable__ else {name}"
AFTER = """
try:
    if {name} is not {old} and {old} != {name}: __marks__[{mark}] = 1
except __error__:
    __marks__[{mark}] = 1
"""
"""The code around a statement that updates `name`. It calls no helper function, since it runs millions of times."""


@dataclass
class Statement:
    """A labelled statement in the class `owner`. `fired`, `changed` and `waited` are indices into the marks."""

    label: str
    line: int
    owner: str | None
    fired: int
    changed: int | None = None
    waited: int | None = None


@dataclass
class Labels:
    """The labelled statements of one module, and the array of marks that they set."""

    statements: list[Statement] = field(default_factory=list)
    marks: bytearray = field(default_factory=bytearray)

    def namespace(self) -> dict[str, Any]:
        """Return the globals that the instrumented module needs."""
        return {"__marks__": self.marks, "__type__": type, "__mutable__": MUTABLE, "__error__": Exception}

    def counts(self, calls: dict[bytes, int], owners: set[str]) -> tuple[LabelCount, ...]:
        """Return the coverage of the labels in the classes `owners` and in the module's functions, in source order.

        `calls` gives the number of calls for each combination of marks. Statements with the same label (the branches of
        a reading) count as one: a call that ran any of them is one call.
        """
        places: dict[str, tuple[list[int], list[int], list[int]]] = {}
        for s in sorted(self.statements, key=lambda s: s.line):
            if s.owner is None or s.owner in owners:
                kinds = places.setdefault(s.label, ([], [], []))
                for kind, place in zip(kinds, (s.fired, s.changed, s.waited), strict=True):
                    kind.extend([] if place is None else [place])

        def total(marks: list[int]) -> int:
            return sum(n for left, n in calls.items() if any(left[mark] for mark in marks))

        return tuple(
            LabelCount(label, total(fired), total(changed) if changed else None, total(waited) if waited else None)
            for label, (fired, changed, waited) in places.items()
        )


def instrument(source: str, filename: str) -> tuple[CodeType, Labels]:
    """Compile the module `source` with marks for its labelled statements. Raises SyntaxError as `compile` does."""
    code, labels = _instrumented(source, filename)
    return code, replace(labels, marks=bytearray(labels.marks))


@cache
def _instrumented(source: str, filename: str) -> tuple[CodeType, Labels]:
    """The cached part of `instrument`. Callers must copy the marks before using them."""
    tree = ast.parse(source, filename)
    labels = Labels()
    _Marker(_label_comments(source), labels).mark_body(tree.body, owner=None, inside=False)
    ast.fix_missing_locations(tree)
    return compile(tree, filename, "exec", dont_inherit=True), labels


def _label_comments(source: str) -> dict[int, str]:
    """Return the labels in trailing comments, by line number."""
    found = {}
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        text = token.string.lstrip("#").strip()
        behind_code = token.line[: token.start[1]].strip()
        if token.type == tokenize.COMMENT and behind_code and LABEL.fullmatch(text):
            found[token.start[0]] = text
    return found


class _Marker:
    """Inserts the code that sets marks into a syntax tree."""

    def __init__(self, comments: dict[int, str], labels: Labels) -> None:
        self.comments = comments
        self.labels = labels

    def mark_body(self, body: list[ast.stmt], owner: str | None, inside: bool) -> None:
        """Instrument the statements of `body` recursively. Labels count only if `in_function`."""
        marked: list[ast.stmt] = []
        for statement in body:
            label = self._take_label(statement) if inside else None
            for inner, is_function in _bodies(statement):
                name = statement.name if isinstance(statement, ast.ClassDef) and owner is None else owner
                self.mark_body(inner, name, inside or is_function)
            marked.extend([statement] if label is None else self._marked(statement, label, owner))
        body[:] = marked

    def _take_label(self, statement: ast.stmt) -> str | None:
        lines = list(_own_lines(statement))
        wait = _wait_of(statement)
        if wait is not None:
            lines.append(wait.lineno)
        return next((self.comments.pop(line) for line in lines if line in self.comments), None)

    def _place(self) -> int:
        self.labels.marks.append(0)
        return len(self.labels.marks) - 1

    def _marked(self, statement: ast.stmt, label: str, owner: str | None) -> list[ast.stmt]:
        entry = Statement(label, statement.lineno, owner, self._place())
        self.labels.statements.append(entry)
        result = [*_code(f"__marks__[{entry.fired}] = 1", statement), statement]
        if isinstance(statement, ast.If) and _wait_of(statement):
            entry.waited = self._place()
            statement.body[:0] = _code(f"__marks__[{entry.waited}] = 1", statement)
        rewritten = _rewritten(statement)
        if rewritten:
            entry.changed = self._place()
            for number, name in enumerate(rewritten):
                old = f"__old{number}__"
                result[1:1] = _code(BEFORE.format(old=old, name=name), statement)
                result.extend(_code(AFTER.format(old=old, name=name, mark=entry.changed), statement))
        return result


def _bodies(statement: ast.stmt) -> Iterator[tuple[list[ast.stmt], bool]]:
    """Yield each block directly inside a statement, and whether it is a function body."""
    is_function = isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef)
    for name in ("body", "orelse", "finalbody"):
        if getattr(statement, name, None):
            yield getattr(statement, name), is_function
    for part in (*getattr(statement, "handlers", ()), *getattr(statement, "cases", ())):
        yield part.body, False


def _own_lines(statement: ast.stmt) -> range:
    """Return the line numbers of a statement, without those of its nested blocks."""
    last = statement.end_lineno or statement.lineno
    inner = [body[0].lineno for body, _ in _bodies(statement)]
    if inner:
        last = max(statement.lineno, min(inner) - 1)
    return range(statement.lineno, last + 1)


def _wait_of(statement: ast.stmt) -> ast.Return | None:
    """Return the `return None` (or empty tuple or list) of an `if` that does nothing else; otherwise None."""
    if not isinstance(statement, ast.If) or statement.orelse or len(statement.body) != 1:
        return None
    only = statement.body[0]
    if not isinstance(only, ast.Return):
        return None
    value = only.value
    nothing = value is None or (isinstance(value, ast.Constant) and value.value is None)
    return only if nothing or (isinstance(value, ast.Tuple | ast.List) and not value.elts) else None


def _rewritten(statement: ast.stmt) -> list[str]:
    """Return the names that a statement both reads and assigns."""
    if isinstance(statement, ast.AugAssign):
        return [statement.target.id] if isinstance(statement.target, ast.Name) else []
    if not isinstance(statement, ast.Assign | ast.AnnAssign) or statement.value is None:
        return []
    targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
    assigned = [n.id for t in targets for n in ast.walk(t) if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store)]
    read = _read(statement.value)
    return [name for name in dict.fromkeys(assigned) if name in read]


def _read(expression: ast.expr) -> set[str]:
    """Return the variables of the enclosing function that an expression reads, ignoring its inner scopes."""
    nodes = list(ast.walk(expression))
    bound = {n.id for n in nodes if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store)}
    lambdas = {n.id for f in nodes if isinstance(f, ast.Lambda) for n in ast.walk(f) if isinstance(n, ast.Name)}
    return {n.id for n in nodes if isinstance(n, ast.Name)} - bound - lambdas


def _code(text: str, where: ast.stmt) -> list[ast.stmt]:
    """Parse `text` into statements that have the source location of `where`."""
    statements = ast.parse(text).body
    for statement in statements:
        for node in ast.walk(statement):
            ast.copy_location(node, where)
    return statements
