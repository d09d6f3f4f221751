"""Rewrites a `match` statement into `if` statements, from syntax tree to syntax tree.

    match signal.control:          subject = signal.control
        case ("ack", t):           if isinstance(subject, SEQUENCES) and len(subject) == 2 and subject[0] == "ack":
            acknowledge(t)             t = subject[1]
                                       acknowledge(t)

The prover's symbolic evaluator then needs no rules for `match`. The helper functions that the new code calls are
executed symbolically too, and an `assert` in them becomes a side condition that the proof must establish.

Patterns of values, names, sequences, mappings and classes are supported. A `match` with any other pattern stays as it
is, and the evaluator then refuses it.
"""

import ast
import builtins
from collections import deque
from typing import Any

from precede.models.introspection import MAPPINGS
from .trees import NoMatch, build_assignment, build_call, build_constant, build_read

_SEQUENCES = (tuple, list, range, deque)
"""The classes of the evaluator's values that a sequence pattern matches."""
MAX_GUARDS = 6
"""The limit on guarded cases, since each `case ... if` duplicates the cases after it."""


def match_to_ifs(node: ast.Match, name: str) -> list[ast.stmt]:
    """Rewrite `match` as `if` statements, with the subject in `name`; empty if a pattern is unsupported."""
    rest: list[ast.stmt] = []
    if sum(case.guard is not None for case in node.cases) > MAX_GUARDS:
        return []
    # Build the chain from its end. `rest` has the later cases, which run if the pattern or its guard fails.
    for case in reversed(node.cases):
        body: list[ast.stmt] = []
        try:
            test = _pattern_test(case.pattern, build_read(name), body)
        except NoMatch:
            return []
        body += [ast.If(case.guard, case.body, rest)] if case.guard else case.body
        rest = [ast.copy_location(ast.If(test, body, rest), case.pattern)]
    return [build_assignment(name, node.subject), *rest]


def _pattern_test(pattern: ast.pattern, subject: ast.expr, bindings: list[ast.stmt]) -> ast.expr:
    """Build the test that the subject matches, and add the pattern's assignments to `bindings`.

    For the pattern `[0, t]` and the subject s, the test says that s is a sequence with `len(s) == 2 and s[0] == 0`, and
    the assignment is `t = s[1]`. Raises NoMatch.
    """
    match pattern:
        case ast.MatchValue(value):
            return ast.Compare(subject, [ast.Eq()], [value])
        case ast.MatchSingleton(single):
            same = ast.Compare(subject, [ast.Is() if single is None else ast.Eq()], [build_constant(single)])
            return _all_of(build_call(isinstance, subject, type(single)), same)
        case ast.MatchAs(inner, name):
            bindings += [build_assignment(name, subject)] if name else []
            return _pattern_test(inner, subject, bindings) if inner else build_constant(True)
        # Alternatives are supported only if they bind no names.
        case ast.MatchOr(options) if not any(getattr(n, "name", None) for n in ast.walk(pattern)):
            return ast.BoolOp(ast.Or(), [_pattern_test(option, subject, bindings) for option in options])
        case ast.MatchSequence([*parts, ast.MatchStar(name)]):
            test = _sequence_test(parts, ast.GtE(), subject, bindings)
            after_parts = ast.Slice(build_constant(len(parts)), None, None)
            rest = ast.Subscript(build_call(list, subject), after_parts, ast.Load())
            bindings += [build_assignment(name, rest)] if name else []
            return test
        case ast.MatchSequence(parts):
            return _sequence_test(parts, ast.Eq(), subject, bindings)
        case ast.MatchMapping(keys, parts, None) if all(isinstance(key, ast.Constant) for key in keys):
            has_keys = [ast.Compare(key, [ast.In()], [subject]) for key in keys]
            items = _part_tests(parts, [_item(subject, key) for key in keys], bindings)
            return _all_of(build_call(isinstance, subject, MAPPINGS), *has_keys, *items)
        # For these built-in classes, the one positional pattern matches the whole subject.
        case ast.MatchClass(ast.Name("int" | "tuple" | "list" | "dict") as kind, [whole], [], []):
            is_builtin = build_call(_is_builtin_instance, subject, kind, getattr(builtins, kind.id))
            return _all_of(is_builtin, _pattern_test(whole, subject, bindings))
        case ast.MatchClass():
            return _class_test(pattern, subject, bindings)
    raise NoMatch


def _part_tests(patterns: list[ast.pattern], parts: list[ast.expr], bindings: list[ast.stmt]) -> list[ast.expr]:
    return [_pattern_test(pattern, part, bindings) for pattern, part in zip(patterns, parts, strict=True)]


def _sequence_test(patterns: list[ast.pattern], op: ast.cmpop, subject: ast.expr, bindings: list[ast.stmt]) -> ast.expr:
    """Build the test that the subject is a sequence with `len(subject) op len(patterns)`, whose first items match."""
    has_length = ast.Compare(build_call(len, subject), [op], [build_constant(len(patterns))])
    items = _part_tests(patterns, [_item(subject, i) for i in range(len(patterns))], bindings)
    return _all_of(build_call(isinstance, subject, _SEQUENCES), has_length, *items)


def _class_test(pattern: ast.MatchClass, subject: ast.expr, bindings: list[ast.stmt]) -> ast.expr:
    """Build the test for a pattern such as `Ack(t, sender=k)`. `__match_args__` names the positional fields."""
    kind, positional, keywords = pattern.cls, len(pattern.patterns), tuple(pattern.kwd_attrs)
    fields = [*(_item(build_call(getattr, kind, "__match_args__"), i) for i in range(positional)), *keywords]
    attributes = [build_call(getattr, subject, field) for field in fields]
    return _all_of(
        build_call(_is_instance, subject, kind, positional, keywords),
        # Python fetches all attributes before it tests any, also for `_`. A missing one is refused.
        build_call(_are_fetched, *attributes),
        *_part_tests(pattern.patterns + pattern.kwd_patterns, attributes, bindings),
    )


def _is_instance(subject: Any, kind: Any, positional: int, keywords: tuple[str, ...]) -> bool:
    """Test a class pattern with this number of positional patterns and these keywords. It is executed symbolically.

    The assertions exclude Python's TypeErrors: more positional patterns than fields, and two patterns for one field.
    """
    if not isinstance(subject, (kind,)):
        return False
    assert not positional or (isinstance(kind.__match_args__, tuple) and positional <= len(kind.__match_args__))
    names = (*kind.__match_args__[:positional], *keywords) if positional else keywords
    assert all(names.count(name) == 1 for name in names)
    return len(names) == positional + len(keywords)  # false only after a failed assertion; nothing is fetched then


def _are_fetched(*attributes: Any) -> bool:
    """Return True. The call serves to evaluate its arguments. It is executed symbolically."""
    return True


def _is_builtin_instance(subject: Any, named: Any, builtin: Any) -> bool:
    """Test a pattern such as `int(x)`, whose name the model must not have redefined. It is executed symbolically."""
    assert isinstance(builtin(), named)  # `named` is what the name means in the model
    return isinstance(subject, builtin)


def _all_of(*tests: ast.expr) -> ast.expr:
    return ast.BoolOp(ast.And(), list(tests))


def _item(owner: ast.expr, index: int | ast.expr) -> ast.expr:
    return ast.Subscript(owner, build_constant(index), ast.Load())
