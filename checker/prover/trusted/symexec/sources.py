"""Finds the syntax tree of a function, and verifies that it compiles to the code that is loaded.

Statements that the interpreter does not support are rewritten into equivalent ones that it does. For example, `match`
becomes `if`, for patterns of values, names, sequences and records.

The check matters because the prover reads the file, while Python runs the loaded code: after an edit, a proof would be
about another program. A rewriting may insert an `assert` or a use of a value only to make the interpreter refuse the
cases in which it would not be exact.
"""

from __future__ import annotations
import __future__

import ast
import builtins
import linecache
import re
import warnings
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from copy import copy
from functools import lru_cache
from types import CodeType, FunctionType, ModuleType
from typing import Any

from precede.checker.core.bytecode import original_code
from precede.checker.core.loading.labels import instrument
from .buffer_idioms import rewrite_buffer_searches
from .raise_rewriting import move_raises_out_of_loops
from .values import Unsupported

Definition = ast.FunctionDef | ast.Lambda


def find_definition(function: FunctionType) -> Definition:
    """Return the syntax tree of a function. Raises Unsupported if its source is missing or has changed."""
    code = original_code.get(function, function.__code__)
    if function.__builtins__ is not vars(builtins):  # type: ignore[attr-defined]
        raise Unsupported(f"{code.co_name} has built-ins of its own", "define it with `def` in a file")
    linecache.checkcache(code.co_filename)
    source = "".join(linecache.getlines(code.co_filename))
    if source and not _compiles_to(source, code, function.__globals__.get("@pytest_ar")):
        error = Unsupported(f"the source of {code.co_name} differs from the loaded code", "load the file again")
        raise error.at((code.co_filename, code.co_firstlineno))
    named = (node for node in _definitions(source) if getattr(node, "name", "<lambda>") == code.co_name)
    found = [x for x in named if min(n.lineno for n in (x, *getattr(x, "decorator_list", ()))) == code.co_firstlineno]
    if len(found) != 1:
        raise Unsupported(f"the source of {code.co_name} is not found", "define it with `def` in a file")
    return found[0]


@lru_cache(maxsize=64)
def _definitions(source: str) -> list[Definition]:
    return [node for node in dict.fromkeys(ast.walk(desugar(ast.parse(source)))) if isinstance(node, Definition)]


@lru_cache(maxsize=1024)
def _compiles_to(source: str, code: CodeType, pytest_rewriter: ModuleType | None) -> bool:
    """Return whether the source yields an equal code object: the same bytecode, constants, names and lines."""
    with suppress(SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):
        return any(_contains(module, code) for module in _compile_variants(source, code, pytest_rewriter))
    return False


def _compile_variants(source: str, code: CodeType, pytest_rewriter: ModuleType | None) -> Iterator[CodeType]:
    """Compile the source as precede's loader, an import (also under pytest) and a notebook do."""
    yield instrument(source, code.co_filename)[0]
    tree, flags = ast.parse(source), code.co_flags & __future__.annotations.compiler_flag
    if pytest_rewriter:
        pytest_rewriter.rewrite_asserts(tree, source.encode())
    for body in (tree.body, *([statement] for statement in tree.body)):
        yield compile(ast.Module(body, []), code.co_filename, "exec", flags, dont_inherit=True)


def _contains(outer: CodeType, code: CodeType) -> bool:
    return outer == code or any(_contains(inner, code) for inner in outer.co_consts if isinstance(inner, CodeType))


_SEQUENCES = (tuple, list, range, deque)
MAX_GUARDS = 6
"""The limit on guarded cases, since each `case ... if` duplicates the cases after it."""


class _UnsupportedPattern(Exception):
    """A pattern that cannot be rewritten, such as one with `**rest`."""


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


def _item(sequence: ast.expr, index: int) -> ast.expr:
    return ast.Subscript(sequence, _constant(index), ast.Load())


def _is_instance(subject: Any, kind: Any, positional: int, keywords: tuple[str, ...]) -> bool:
    """Test a class pattern, as code that is executed symbolically. Python raises TypeError for unfit fields."""
    if not isinstance(subject, (kind,)):
        return False
    assert not positional or (isinstance(kind.__match_args__, tuple) and positional <= len(kind.__match_args__))
    assert not positional or not any(name in kind.__match_args__[:positional] for name in keywords)
    return True


def _is_builtin_instance(subject: Any, named: Any, builtin: Any) -> bool:
    """Test a pattern such as `int(x)`, whose name the model must not have redefined. It is executed symbolically."""
    assert isinstance(builtin(), named)
    return isinstance(subject, builtin)


def _pattern_test(pattern: ast.pattern, subject: ast.expr, bindings: list[ast.stmt]) -> ast.expr:
    """Build the test that the subject matches, and add the pattern's assignments to `bindings`."""
    match pattern:
        case ast.MatchValue(value):
            return ast.Compare(subject, [ast.Eq()], [value])
        case ast.MatchSingleton(single):
            same = ast.Compare(subject, [ast.Is() if single is None else ast.Eq()], [_constant(single)])
            return ast.BoolOp(ast.And(), [_call(isinstance, subject, type(single)), same])
        case ast.MatchAs(inner, name):
            bindings += [_assignment(name, subject)] if name else []
            return _pattern_test(inner, subject, bindings) if inner else _constant(True)
        case ast.MatchOr(options) if not any(getattr(n, "name", None) for n in ast.walk(pattern)):
            return ast.BoolOp(ast.Or(), [_pattern_test(one, subject, bindings) for one in options])
        case ast.MatchSequence([*parts, ast.MatchStar(name)]):
            length = ast.Compare(_call(len, subject), [ast.GtE()], [_constant(len(parts))])
            items = [_pattern_test(part, _item(subject, i), bindings) for i, part in enumerate(parts)]
            rest = ast.Subscript(_call(list, subject), ast.Slice(_constant(len(parts)), None, None), ast.Load())
            bindings += [_assignment(name, rest)] if name else []
            return ast.BoolOp(ast.And(), [_call(isinstance, subject, _SEQUENCES), length, *items])
        case ast.MatchMapping(keys, parts, None) if all(isinstance(key, ast.Constant) for key in keys):
            tests = [_call(isinstance, subject, dict), *(ast.Compare(key, [ast.In()], [subject]) for key in keys)]
            values = (ast.Subscript(subject, key, ast.Load()) for key in keys)
            items = [_pattern_test(part, value, bindings) for part, value in zip(parts, values, strict=True)]
            return ast.BoolOp(ast.And(), [*tests, *items])
        case ast.MatchSequence(parts):
            length = ast.Compare(_call(len, subject), [ast.Eq()], [_constant(len(parts))])
            items = [_pattern_test(part, _item(subject, i), bindings) for i, part in enumerate(parts)]
            return ast.BoolOp(ast.And(), [_call(isinstance, subject, _SEQUENCES), length, *items])
        case ast.MatchClass(ast.Name("int" | "tuple" | "list" | "dict") as kind, [whole], [], []):
            is_builtin = _call(_is_builtin_instance, subject, kind, getattr(builtins, kind.id))
            return ast.BoolOp(ast.And(), [is_builtin, _pattern_test(whole, subject, bindings)])
        case ast.MatchClass(kind, parts, names, named):
            fields = [*(_item(_call(getattr, kind, "__match_args__"), i) for i in range(len(parts))), *names]
            pairs = zip(fields, parts + named, strict=True)
            items = [_pattern_test(x, _call(getattr, subject, n), bindings) for n, x in pairs]
            return ast.BoolOp(ast.And(), [_call(_is_instance, subject, kind, len(parts), tuple(names)), *items])
    raise _UnsupportedPattern


def desugar(tree: ast.Module) -> ast.AST:
    """Rewrite `match`, `for ... else`, counting loops, loops that append what a list lacks, and searches of a queue."""
    changed: ast.AST = ast.fix_missing_locations(_Rewriter().visit(move_raises_out_of_loops(tree)))
    for function in [node for node in ast.walk(changed) if isinstance(node, ast.FunctionDef)]:
        rewrite_buffer_searches(function)
    return changed


class _Rewriter(ast.NodeTransformer):
    def visit(self, node: ast.AST) -> Any:
        found = [ast.copy_location(one, node) for one in _rewrite_statement(self.generic_visit(node))]
        return found or node


def _rewrite_statement(node: ast.AST) -> Iterator[ast.stmt]:
    """Yield the statements that replace one of the forms that `desugar` lists; nothing for any other node."""
    # No variable of the model can have this name.
    name = f"a variable for line {getattr(node, 'lineno', 0)}"
    match node:
        case ast.Match():
            yield from _match_to_ifs(node, name)
        # `for ... else`: a flag tells whether the loop has ended without `break`.
        case ast.For(target, items, body, [_, *_] as otherwise):
            yield _assignment(name, ast.Constant(True))
            yield ast.For(
                target, items, insert_before_jumps(body, _assignment(name, ast.Constant(False)), ast.Break), []
            )
            yield ast.If(ast.Name(name, ast.Load()), otherwise, [])
        # `for x in items: if x not in owner: owner.append(x)` becomes one call of `extend`.
        case ast.For(
            ast.Name(x) as target, items,
            [ast.If(ast.Compare(ast.Name(y), [ast.NotIn()], [owner]), [ast.Expr() as added], [])], [],
        ) if x == y and _is_place(owner, x) and ast.unparse(added) == f"{ast.unparse(owner)}.append({x})":  # fmt: skip
            yield _assignment(name, items)  # used twice, which refuses an iterator: it might read the list
            yield ast.For(target, ast.Name(name, ast.Load()), [ast.Pass()], [])
            extend = ast.Attribute(owner, "extend", ast.Load())
            missing = _call(_find_missing, owner, _call(list, ast.Name(name, ast.Load())))
            yield ast.Expr(ast.Call(extend, [missing], []))
        # `while k < stop: ...; k += 1` becomes `for k in range(k, stop): ...`, and likewise with `<=`.
        case ast.While(
            ast.Compare(ast.Name(k) as start, [ast.Lt() | ast.LtE() as op], [stop]),
            [*body, ast.AugAssign(ast.Name(counted) as target, ast.Add(), ast.Constant(int(1)))], [],
        ) if k == counted and _is_counting_loop(k, stop, body):  # fmt: skip
            stop = ast.BinOp(stop, ast.Add(), ast.Constant(int(isinstance(op, ast.LtE))))
            yield ast.Assert(ast.UnaryOp(ast.Not(), _call(isinstance, start, bool)))  # `range` would make it an int
            yield _assignment(name, _call(range, start, stop))
            yield _assignment(limit := f"the limit of {name}", stop)
            is_same = ast.Assert(ast.Compare(stop, [ast.Eq()], [ast.Name(limit, ast.Load())]))  # a call may change it
            yield ast.For(target, ast.Name(name, ast.Load()), [*body, ast.copy_location(is_same, node)], [])


def rewrite_as_loop(node: ast.expr) -> ast.FunctionDef | None:
    """Return a function that does `A.update(x for ...)` or `A.extend(x for ...)` item by item; None for other code."""
    match node:
        case ast.Call(ast.Attribute(owner, "update" | "extend") as method, [ast.GeneratorExp(item, [loop])], []):
            if all(_is_place(owner, x.id) for x in ast.walk(loop.target) if isinstance(x, ast.Name)):
                body: ast.stmt = ast.Expr(ast.Call(method, [ast.List([item], ast.Load())], []))
                for test in reversed(loop.ifs):
                    body = ast.If(test, [body], [])
                empty = ast.arguments([], [], None, [], [], None, [])
                found = ast.FunctionDef("", empty, [ast.For(loop.target, loop.iter, [body], [])], [], None, None)
                return ast.fix_missing_locations(ast.copy_location(found, node))
    return None


def _is_place(node: ast.expr, without: str) -> bool:
    """Return whether the expression only selects a part of a variable, and does not mention the name `without`."""
    parts = list(ast.walk(node))
    is_plain = all(isinstance(n, ast.Name | ast.Attribute | ast.Subscript | ast.Constant | ast.Load) for n in parts)
    return is_plain and without not in (n.id for n in parts if isinstance(n, ast.Name))


def _find_missing(known: Any, items: Any) -> Any:
    """Return what `for x in items: if x not in known: known.append(x)` appends. It is executed symbolically."""
    assert isinstance(known, list)
    missing = [x for x in items if x not in known]
    assert all(missing.count(x) == 1 for x in missing)
    return missing


def insert_before_jumps(body: list[ast.stmt], added: ast.stmt, jumps: Any = ast.Break | ast.Continue) -> list[ast.stmt]:
    """Return a block in which the statement `added` precedes each of the `jumps` that leave the block."""
    found: list[ast.stmt] = []
    for node in body:
        found += [copy(added)] if isinstance(node, jumps) else []
        node = copy(node)
        if isinstance(node, ast.Try):
            node.handlers = [copy(handler) for handler in node.handlers]
        for owner, name_of_block in inner_blocks(node):
            setattr(owner, name_of_block, insert_before_jumps(getattr(owner, name_of_block), added, jumps))
        found.append(node)
    return found


def inner_blocks(node: ast.stmt) -> list[tuple[ast.AST, str]]:
    """Return the blocks of a statement in which `break` leaves the enclosing loop, each as a node and its field."""
    if isinstance(node, ast.Try):
        return [
            (node, "body"),
            *((handler, "body") for handler in node.handlers),
            (node, "orelse"),
            (node, "finalbody"),
        ]
    if isinstance(node, ast.For | ast.While):
        return [(node, "orelse")]
    return [(node, name) for name in ("body", "orelse") if isinstance(node, ast.If | ast.With) and hasattr(node, name)]


def _is_counting_loop(counter: str, stop: ast.expr, body: list[ast.stmt]) -> bool:
    """Return whether each iteration reaches the increment or exits, and changes neither counter nor limit."""
    inside = [node for statement in body for node in ast.walk(statement)]
    written = [n for n in inside if isinstance(getattr(n, "ctx", None), ast.Store | ast.Del)]
    written += [n.func for n in inside if isinstance(n, ast.Call) and isinstance(n.func, ast.Attribute)]
    # The variables at the root of what is assigned, or of what a method is called on: `s` for `s.log.add(x)`.
    changed = {re.split(r"\W", ast.unparse(n))[0] for n in written}
    limit = {n.id for n in ast.walk(stop) if isinstance(n, ast.Name)}
    is_pure = all(ast.unparse(n.func) == "len" for n in ast.walk(stop) if isinstance(n, ast.Call))
    is_pure = is_pure and not any(isinstance(n, ast.NamedExpr) for n in ast.walk(stop))
    changed |= {n.name for n in inside if isinstance(n, ast.FunctionDef)}
    has_continue = any(isinstance(n, ast.Continue) for n in inside)
    return is_pure and not has_continue and counter not in limit and changed.isdisjoint({counter, *limit})
