"""Instruments a model for label coverage: which labelled statements ran, waited, or changed their variable.

A *label* is a trailing comment with the number of a step in the algorithm's paper. A *coverage mark* is a byte in
`__marks__`. Line numbers stay. The statement `SENT = incremented(SENT, i, Dests)  # s2` becomes, in outline:

    __marks__[0] = 1                       # it has run
    __old0__ = SENT
    SENT = incremented(SENT, i, Dests)
    if __old0__ != SENT: __marks__[1] = 1  # it has changed its variable

`ModelCalls` clears the marks before each call of the model, and reads them afterwards.
"""

import ast
import io
import re
import tokenize
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from functools import cache
from types import CodeType
from typing import Any

from ..result import LabelCount
from .waits import Function, is_no_step, list_blocks

LABEL = re.compile(r"[A-Za-z]{1,12}\(?\d+[a-z]?\)?( [\w ]{1,40})?")
"""Matches S1, d4, RCV(4) or RCV(4) loop 1: letters, a number, and optional words for a part of the step."""

MUTABLE = frozenset({dict, set, list, bytearray, Counter, OrderedDict, defaultdict, deque})

BEFORE_TEMPLATE = "{old} = {name}.copy() if __type__({name}) in __mutable__ else {name}"
AFTER_TEMPLATE = """
try:
    if {name} is not {old} and {old} != {name}: __marks__[{mark}] = 1
except __error__:
    __marks__[{mark}] = 1
"""
"""The code around a statement that updates `name`. It calls no helper function, since it runs millions of times."""


@dataclass
class LabelledStatement:
    """A labelled statement in the class `owner`, with the indices of its marks: `fired` is set when it runs, `changed`
    when it changes its variable, and `waited` when it is an `if` that returns no step."""

    label: str
    line: int
    owner: str | None
    fired: int
    changed: int | None = None
    waited: int | None = None
    header: range = range(0)
    """Its lines, without those of its nested blocks."""


@dataclass
class ModuleLabels:
    """The labelled statements of one module, and the array of marks that they set."""

    statements: list[LabelledStatement] = field(default_factory=list)
    marks: bytearray = field(default_factory=bytearray)

    def namespace(self) -> dict[str, Any]:
        """Return the globals that the instrumented module needs."""
        return {"__marks__": self.marks, "__type__": type, "__mutable__": MUTABLE, "__error__": Exception}

    def group_by_label(self, owners: set[str]) -> dict[str, list[LabelledStatement]]:
        """Return the statements in the classes `owners` and in the module's functions, by label and in source order."""
        by_label: dict[str, list[LabelledStatement]] = {}
        for statement in sorted(self.statements, key=lambda statement: statement.line):
            if statement.owner is None or statement.owner in owners:
                by_label.setdefault(statement.label, []).append(statement)
        return by_label

    def counts(self, calls: dict[bytes, int], owners: set[str]) -> tuple[LabelCount, ...]:
        """Return the coverage of the labels that `group_by_label` finds.

        `calls` gives the number of calls for each combination of marks. Statements with the same label (alternative
        interpretations of one step) count as one: a call that ran any of them is one call.
        """

        def count_calls(marks: Iterable[int | None]) -> int | None:
            """Count the calls that set any of these marks; None if the statements have no such mark."""
            indices = [mark for mark in marks if mark is not None]
            if not indices:
                return None
            total = 0
            for flags, count in calls.items():
                if any(flags[index] for index in indices):
                    total += count
            return total

        counts = []
        for label, statements in self.group_by_label(owners).items():
            fired = count_calls(each.fired for each in statements) or 0
            changed = count_calls(each.changed for each in statements)
            waited = count_calls(each.waited for each in statements)
            counts.append(LabelCount(label, fired=fired, changed=changed, waited=waited))
        return tuple(counts)


def instrument(source: str, filename: str) -> tuple[CodeType, ModuleLabels]:
    """Compile the module `source` with marks for its labelled statements. Raises SyntaxError as `compile` does."""
    code, labels = _instrument_cached(source, filename)
    return code, replace(labels, marks=bytearray(labels.marks))


@cache
def _instrument_cached(source: str, filename: str) -> tuple[CodeType, ModuleLabels]:
    """The cached part of `instrument`. Callers must copy the marks before using them."""
    tree, labels = parse_with_marks(source, filename)
    return compile(tree, filename, "exec", dont_inherit=True), labels


def parse_with_marks(source: str, filename: str) -> tuple[ast.Module, ModuleLabels]:
    """Return the syntax tree that `instrument` compiles. Inserted statements have the attribute `measures_coverage`."""
    tree = ast.parse(source, filename)
    labels = ModuleLabels()
    _Instrumenter(_find_labels(source), labels).instrument_body(tree.body, owner=None, in_function=False)
    return tree, labels


@cache
def _find_labels(source: str) -> dict[int, str]:
    labels = {}
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        text = token.string.lstrip("#").strip()
        code_before = token.line[: token.start[1]].strip()
        if token.type == tokenize.COMMENT and code_before and LABEL.fullmatch(text):
            labels[token.start[0]] = text
    return labels


class _Instrumenter:
    """Inserts the code that sets marks into a syntax tree. `comments` has the labels not yet used, by line number."""

    def __init__(self, comments: dict[int, str], labels: ModuleLabels) -> None:
        self.comments = dict(comments)
        self.labels = labels

    def instrument_body(self, body: list[ast.stmt], owner: str | None, in_function: bool) -> None:
        """Instrument the statements of `body` recursively. `owner` is the outermost class around them, if any."""
        new_body: list[ast.stmt] = []
        for statement in body:
            label = self._take_label(statement) if in_function else None  # other statements are no steps
            for inner in list_blocks(statement):
                inner_owner = statement.name if isinstance(statement, ast.ClassDef) and owner is None else owner
                self.instrument_body(inner, inner_owner, in_function or isinstance(statement, Function))
            new_body.extend([statement] if label is None else self._instrument_statement(statement, label, owner))
        body[:] = new_body

    def _take_label(self, statement: ast.stmt) -> str | None:
        """Return the label on a statement's own lines or on its waiting `return`, and remove it, so it counts once."""
        lines = list(_header_lines(statement))
        if wait := _find_wait_return(statement):
            lines.append(wait.lineno)
        return next((self.comments.pop(line) for line in lines if line in self.comments), None)

    def _allocate_mark(self) -> int:
        self.labels.marks.append(0)
        return len(self.labels.marks) - 1

    def _instrument_statement(self, statement: ast.stmt, label: str, owner: str | None) -> list[ast.stmt]:
        """Return a labelled statement with the code for its marks around it, and record it in `labels`."""
        header = _header_lines(statement)
        entry = LabelledStatement(label, statement.lineno, owner, self._allocate_mark(), header=header)
        self.labels.statements.append(entry)
        block = [statement]
        if isinstance(statement, ast.If) and _find_wait_return(statement):
            entry.waited = self._allocate_mark()
            statement.body[:0] = _parse_at(f"__marks__[{entry.waited}] = 1", statement)
        if updated := _updated_names(statement):
            entry.changed = self._allocate_mark()
            for number, name in enumerate(updated):
                old = f"__old{number}__"
                before = BEFORE_TEMPLATE if _may_change_in_place(statement) else "{old} = {name}"
                block[:0] = _parse_at(before.format(old=old, name=name), statement)
                block.extend(_parse_at(AFTER_TEMPLATE.format(old=old, name=name, mark=entry.changed), statement))
        return [*_parse_at(f"__marks__[{entry.fired}] = 1", statement), *block]


def _header_lines(statement: ast.stmt) -> range:
    """Return the line numbers of a statement, without those of its nested blocks."""
    last = statement.end_lineno or statement.lineno
    if inner := [block[0].lineno for block in list_blocks(statement)]:
        last = max(statement.lineno, min(inner) - 1)
    return range(statement.lineno, last + 1)


def _find_wait_return(statement: ast.stmt) -> ast.Return | None:
    """Return the `return None` (or empty tuple or list) of an `if` that does nothing else; otherwise None."""
    if not isinstance(statement, ast.If) or statement.orelse or len(statement.body) != 1:
        return None
    only = statement.body[0]
    return only if isinstance(only, ast.Return) and is_no_step(only.value) else None


def _updated_names(statement: ast.stmt) -> list[str]:
    """Return the names that a statement both reads and assigns."""
    if isinstance(statement, ast.AugAssign):
        return [statement.target.id] if isinstance(statement.target, ast.Name) else []
    if not isinstance(statement, ast.Assign | ast.AnnAssign) or statement.value is None:
        return []
    targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
    assigned = [n.id for t in targets for n in ast.walk(t) if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store)]
    read = _names_read(statement.value)
    return [name for name in dict.fromkeys(assigned) if name in read]


def _may_change_in_place(statement: ast.stmt) -> bool:
    """Return whether an assignment may change the old value of its variable, which must then be copied to compare."""
    for node in ast.walk(statement):
        if isinstance(node, ast.Call) and getattr(node.func, "attr", None) not in ("get", "items", "keys", "values"):
            return True
        if isinstance(node, ast.AugAssign | ast.Subscript):  # reading a defaultdict adds the key
            return True
    return False


def _names_read(expression: ast.expr) -> set[str]:
    """Return the variables of the enclosing function that an expression reads, ignoring its inner scopes."""
    nodes = list(ast.walk(expression))
    bound = {n.id for n in nodes if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store)}
    in_lambdas = [inner for node in nodes if isinstance(node, ast.Lambda) for inner in ast.walk(node)]
    lambdas = {n.id for n in in_lambdas if isinstance(n, ast.Name)}
    return {n.id for n in nodes if isinstance(n, ast.Name)} - bound - lambdas


def _parse_at(text: str, where: ast.stmt) -> list[ast.stmt]:
    """Parse `text` into statements that have the source location of `where`."""
    statements = ast.parse(text).body
    for statement in statements:
        vars(statement)["measures_coverage"] = True
        for node in ast.walk(statement):
            ast.copy_location(node, where)
    return statements
