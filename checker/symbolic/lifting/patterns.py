"""`match` statements as `if` statements, for patterns of values, names, sequences and records."""

from __future__ import annotations

import ast
from typing import Any

MAX_GUARDS = 6
"""The limit on guarded cases, since each `case ... if` duplicates the cases after it."""


class _UnsupportedPattern(Exception):
    """A pattern that cannot be rewritten, such as one with `*rest`."""


def _match_to_ifs(node: ast.Match, name: str) -> list[ast.stmt]:
    """Rewrite `match` as `if` statements, with the subject in `name`; empty if a pattern is unsupported."""
    rest: list[ast.stmt] = []
    if sum(case.guard is not None for case in node.cases) > MAX_GUARDS:
        return []
    for case in reversed(node.cases):
        body: list[ast.stmt] = []
        try:
            test = _pattern_test(case.pattern, ast.Name(name, ast.Load()), body)
        except _UnsupportedPattern:
            return []
        body += [ast.If(case.guard, case.body, rest)] if case.guard else case.body
        rest = [ast.copy_location(ast.If(test, body, rest), case.pattern)]
    return [_assignment(name, node.subject), *rest]


def _assignment(name: str, value: ast.expr) -> ast.stmt:
    """Build the statement `name = value`."""
    return ast.Assign([ast.Name(name, ast.Store())], value)


def _constant(value: Any) -> ast.expr:
    return value if isinstance(value, ast.expr) else ast.Constant(value)


def _call(function: Any, *args: Any) -> ast.expr:
    """Build a call of the function object itself, whatever its name means in the model."""
    return ast.Call(_constant(function), list(map(_constant, args)), [])


def _item(whole: ast.expr, index: int) -> ast.expr:
    return ast.Subscript(whole, _constant(index), ast.Load())


def _is_instance(subject: Any, kind: Any, positional: int, keywords: tuple[str, ...]) -> bool:
    """Test a class pattern, as code that is executed symbolically. Python raises TypeError for unfit fields."""
    if not isinstance(subject, (kind,)):
        return False
    assert not positional or (isinstance(kind.__match_args__, tuple) and positional <= len(kind.__match_args__))
    assert not positional or not any(name in kind.__match_args__[:positional] for name in keywords)
    return True


def _pattern_test(pattern: ast.pattern, subject: ast.expr, bindings: list[ast.stmt]) -> ast.expr:
    """Build the test that the subject matches, and add the pattern's assignments to `bindings`."""
    match pattern:
        case ast.MatchValue(value):
            return ast.Compare(subject, [ast.Eq()], [value])
        case ast.MatchSingleton(single):
            same = ast.Compare(subject, [ast.Eq()], [_constant(single)])
            return ast.BoolOp(ast.And(), [_call(isinstance, subject, type(single)), same])
        case ast.MatchAs(inner, name):
            bindings += [_assignment(name, subject)] if name else []
            return _pattern_test(inner, subject, bindings) if inner else _constant(True)
        case ast.MatchOr(options) if not any(getattr(n, "name", None) for n in ast.walk(pattern)):
            return ast.BoolOp(ast.Or(), [_pattern_test(one, subject, bindings) for one in options])
        case ast.MatchSequence(parts):
            length = ast.Compare(_call(len, subject), [ast.Eq()], [_constant(len(parts))])
            items = [_pattern_test(part, _item(subject, i), bindings) for i, part in enumerate(parts)]
            return ast.BoolOp(ast.And(), [_call(isinstance, subject, (tuple, list, range)), length, *items])
        case ast.MatchClass(kind, parts, names, named):
            fields = [*(_item(_call(getattr, kind, "__match_args__"), i) for i in range(len(parts))), *names]
            items = [
                _pattern_test(x, _call(getattr, subject, n), bindings)
                for n, x in zip(fields, parts + named, strict=True)
            ]
            return ast.BoolOp(ast.And(), [_call(_is_instance, subject, kind, len(parts), tuple(names)), *items])
    raise _UnsupportedPattern
