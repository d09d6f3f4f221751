"""Translates blocks of statements. Assertions and paths that raise are left out: precede's own search reports those.

The effect of a statement is on the variables of the `Context`. Its `Outcome` says under which tests the block is left
by `return`, `break` or `continue`, or goes on ("next"); it is None if Python always raises.
"""

import ast
import sys
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.rewriting.trees import build_call
from . import operators
from . import syntax as tla
from .attributes import define_function, look_up, to_static
from .context import NO_VALUE, Context, Outcome, build_exit_test, fork, list_exits, map_exits
from .datatypes import IMMUTABLE, widen
from .expressions import evaluate, evaluate_all, evaluate_bounds, evaluate_test, leave_out, try_out
from .iterators import makes_iterator, require_prompt_use, require_single_use
from .liveness import find_live_names
from .loops import Loop
from .methods import call_method
from .targets import assign, assign_all, match_pattern
from .values import (
    YIELDED,
    Place,
    Unreachable,
    Untranslatable,
    Value,
    build_collection,
    from_python,
    refuse_on_failure,
    require_no_effects,
)


def execute(context: Context, block: Sequence[ast.stmt]) -> Outcome:
    """Translate statements. An obstacle is added to `context.errors`, and ends its path."""
    for position, node in enumerate(block):
        rest, frame, live = block[position + 1 :], context.frame, context.frame.live
        frame.live = live | find_live_names(rest)
        try:
            with refuse_on_failure():
                outcome = _execute_statement(context, node)
                onward = map_exits(outcome, lambda exit_: exit_ if exit_.kind == "next" else None)
                if not rest or not onward:
                    return outcome
                context.merge(onward)
                _require_plain_iterators(context, node, rest)
        except Unreachable:
            return None
        except Unsupported as error:
            context.errors.append(error.at((frame.function.__code__.co_filename, node.lineno)))
            return None
        finally:
            frame.live = live
        jumps = map_exits(outcome, lambda exit_: None if exit_.kind == "next" else exit_)
        if jumps:
            return _continue(context, outcome, jumps, rest)
    return context.exit()


def _require_plain_iterators(context: Context, node: ast.stmt, rest: Sequence[ast.stmt]) -> None:
    """Refuse an iterator that this statement stores in a variable, if a list cannot stand for it."""
    match node:
        case ast.Assign([ast.Name(name)], source) | ast.AnnAssign(ast.Name(name), _, ast.expr() as source):
            value = look_up(context, name)
            require_single_use(name, replace(value, is_iterator=value.is_iterator or makes_iterator(source)), rest)
            require_prompt_use(name, source, rest)


def _continue(context: Context, outcome: Outcome, jumps: Outcome, rest: Sequence[ast.stmt]) -> Outcome:
    """Translate the rest of a block once, however many paths lead to it."""
    if sum(exit_.kind == "next" for exit_ in list_exits(outcome)) > 1:
        return fork(build_exit_test(outcome, "break", "continue", "return"), jumps, execute(context, rest))
    return map_exits(outcome, lambda exit_: execute(context, rest) if exit_.kind == "next" else exit_)


def _execute_statement(context: Context, node: ast.stmt) -> Outcome:
    match node:
        case ast.Return(value):
            return context.exit("return", evaluate(context, value) if value else NO_VALUE)
        case ast.Break() | ast.Continue():
            return context.exit(type(node).__name__.lower())
        case ast.Raise():
            return None
        case ast.If(test, then, otherwise):
            condition = evaluate_test(context, test)
            return context.branch(condition, partial(execute, context, then), partial(execute, context, otherwise))
        case ast.For() | ast.While():
            return Loop(context, node).translate()
        case ast.Match(subject, cases):
            return _execute_cases(context, evaluate(context, subject), cases)
        case ast.Try():
            return _execute_try(context, node)
    _execute_simple(context, node)
    return context.exit()


def _execute_simple(context: Context, node: ast.stmt) -> None:
    match node:
        case ast.Pass() | ast.Expr(ast.Constant()) | ast.AnnAssign(value=None):
            pass
        case ast.Assert(test):
            leave_out(context, [test])
        case ast.Expr(ast.Yield(ast.expr() as source) | ast.YieldFrom(source) as kind):
            value, method = evaluate(context, source), "append" if isinstance(kind, ast.Yield) else "extend"
            call_method(context, context.read(Place(context.local(YIELDED))), method, [value], {})
        case ast.Expr(source):
            require_no_effects(evaluate(context, source))
        case ast.Assign([ast.Tuple(targets)], ast.Tuple(sources)) if ast.Starred not in map(type, targets + sources):
            assign_all(context, targets, evaluate_all(context, sources))
        case ast.Assign([target], source) | ast.AnnAssign(target, _, ast.expr() as source):
            assign(context, target, evaluate(context, source))
        case ast.Assign(targets, source):
            first, *others = sorted(targets, key=lambda target: not isinstance(target, ast.Name))
            assign(context, first, evaluate(context, source))
            for target in others:
                assign(context, target, evaluate(context, first))
        case ast.AugAssign():
            _execute_augmented(context, node)
        case ast.Delete(targets):
            for target in targets:
                _delete(context, target)
        case ast.FunctionDef(name, decorator_list=[]):
            context.bind(context.local(name), define_function(context, node))
        case ast.Nonlocal(names):
            context.frame.nonlocals.update(names)
        case ast.Import([ast.alias(name, alias)]) if "." not in name and (module := sys.modules.get(name)):
            context.bind(context.local(alias or name), to_static(module))
        case ast.ImportFrom(str(name), aliases, 0) if module := sys.modules.get(name):
            for one in aliases:
                context.bind(context.local(one.asname or one.name), from_python(getattr(module, one.name)))
        case _:
            raise Untranslatable(f"the statement `{ast.unparse(node).splitlines()[0]}` is not translated")


def _execute_augmented(context: Context, node: ast.AugAssign) -> None:
    name = operators.OPERATOR_NAMES[type(node.op)]
    old, operand = evaluate_all(context, [node.target, node.value])
    if special := operators.call_special(context, f"i{name}", old, operand):
        assign(context, node.target, special)
    elif old.type.kind not in ("sequence", "set", "dict") or old.type.cls in IMMUTABLE:
        assign(context, node.target, operators.combine(context, name, old, operand))
    elif old.type.kind == "sequence" and name == "add":
        call_method(context, old, "extend", [operand], {})
    else:
        context.change(old, operators.combine(context, name, old, operand))


def _delete(context: Context, target: ast.expr) -> None:
    match target:
        case ast.Name(name):
            context.unbind(context.local(name))
        case ast.Subscript(source, ast.Slice() as bounds):
            owner, (low, high) = evaluate(context, source), evaluate_bounds(context, bounds)
            before = operators.slice_sequence(context, owner, None, low) if low else build_collection(list, [])
            after = operators.slice_sequence(context, owner, high, None) if high else build_collection(list, [])
            operators.rearrange(context, owner, operators.combine(context, "add", before, after))
        case ast.Subscript(source, index):
            owner, key = evaluate_all(context, [source, index])
            if not operators.call_special(context, "delitem", owner, key):
                call_method(context, owner, "pop", [key], {})
        case _:
            raise Untranslatable(f"`del {ast.unparse(target)}` is not translated", "assign None")


def _execute_cases(context: Context, subject: Value, cases: Sequence[ast.match_case]) -> Outcome:
    if not cases:
        return context.exit()
    case, *others = cases
    test = match_pattern(context, case.pattern, subject)
    if case.guard and test != tla.FALSE:
        test = tla.conjoin(test, evaluate_test(context, case.guard))
    return context.branch(test, partial(execute, context, case.body), partial(_execute_cases, context, subject, others))


def _execute_try(context: Context, node: ast.Try) -> Outcome:
    """Translate a `try` around one look-up that may fail, as a test before that look-up."""
    match node:
        case ast.Try(
            [ast.Assign(value=attempt) | ast.Return(ast.expr() as attempt) | ast.Expr(attempt)],
            [ast.ExceptHandler(ast.Name(error), None, handler)], otherwise, [],
        ) if test := _build_success_test(attempt, error):  # fmt: skip
            _require_plain_attempt(context, attempt, error)
            return _execute_statement(context, ast.If(test, node.body + otherwise, handler))
    raise Untranslatable(
        "`try` is translated only around a single look-up, `pop`, `remove` or `next`", "test with `if`"
    )


def _require_plain_attempt(context: Context, attempt: ast.expr, error: str) -> None:
    """Refuse a look-up in an object that does not raise the `error` just when the item is missing."""
    match attempt:
        case ast.Subscript(source) | ast.Call(ast.Attribute(source)):
            owner, _ = try_out(context, source)
            kinds = ("dict", "set") if error == "KeyError" else ("sequence",)
            types = owner.type.without_none.alternatives if owner else ()
            has_default = isinstance(attempt, ast.Subscript) and any(type_.default for type_ in types)
            if not owner or has_default or any(widen(type_).kind not in kinds for type_ in types):
                what = f"it is not known when `{ast.unparse(attempt)}` raises {error}"
                raise Untranslatable(what, "test with `if`")


def _build_success_test(attempt: ast.expr, error: str) -> ast.expr | None:
    """Return the test that `attempt` does not raise the `error`, such as `k in d` for `d[k]`; None if unknown."""
    match error, attempt:
        case ("KeyError", ast.Subscript(owner, key) | ast.Call(ast.Attribute(owner, "pop" | "remove"), [key])):
            return ast.Compare(key, [ast.In()], [owner])
        case ("ValueError", ast.Call(ast.Attribute(owner, "index" | "remove"), [key])):
            return ast.Compare(key, [ast.In()], [owner])
        case (
            "IndexError",
            ast.Subscript(owner, ast.Constant(0))
            | ast.Call(ast.Attribute(owner, "pop" | "popleft"), [] | [ast.Constant(0)]),
        ):
            return owner
        case ("StopIteration", ast.Call(ast.Name("next"), [ast.GeneratorExp(_, loops)])):
            return build_call(any, ast.GeneratorExp(ast.Constant(True), loops))
    return None
