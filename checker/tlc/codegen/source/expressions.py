"""Translates Python expressions: `evaluate` takes a node of Python's syntax tree, and returns a `Value`.

This module only takes the syntax apart, in Python's order of evaluation. `operators` has the meaning of each operation.
"""

import ast
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial, reduce
from itertools import chain, groupby
from logging import Logger
from types import GeneratorType

from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.rewriting.trees import build_call
from precede.models import Step
from precede.models.introspection import MAPPINGS
from . import operators
from . import syntax as tla
from .attributes import Method, Super, define_function, get_attribute, look_up, select_case, to_static
from .comprehensions import translate_comprehension
from .containers import DictOrderMatters, get_all_fields
from .context import NO_VALUE, Context
from .datatypes import BOOL, INT, STATIC
from .iterators import makes_iterator
from .library import build_dict, flatten, transpose
from .syntax import Expr
from .values import (
    Unreachable,
    Untranslatable,
    Value,
    build_collection,
    build_record,
    from_python,
    narrow_to,
    refuse_on_failure,
    to_number,
)

ORDERINGS = {ast.Lt: "lt", ast.LtE: "le", ast.Gt: "gt", ast.GtE: "ge"}
CLASSES = {
    ast.Tuple: tuple, ast.List: list, ast.Set: set, ast.ListComp: list, ast.GeneratorExp: list, ast.SetComp: set,
    ast.DictComp: dict,
}  # fmt: skip
CONSUMERS = (all, any, set, frozenset)
"""The functions that are translated together with a comprehension that is their argument."""


def evaluate(context: Context, node: ast.expr) -> Value:
    """Translate an expression. Its effects change the context."""
    value = _evaluate_node(context, node)
    if isinstance(node, ast.Name):
        return value
    # `list(items)` and the like may return their argument's value, which then is an iterator no more.
    is_iterator = makes_iterator(node)
    return value if value.is_iterator == is_iterator else replace(value, is_iterator=is_iterator)


def _evaluate_node(context: Context, node: ast.expr) -> Value:
    match node:
        case ast.Constant(constant):
            return from_python(constant)
        case ast.Name(name):
            return look_up(context, name)
        case ast.Attribute(owner, name):
            return get_attribute(context, evaluate(context, owner), name)
        case ast.Subscript():
            return _evaluate_subscript(context, node)
        case ast.Call():
            return _evaluate_call(context, node)
        case ast.BinOp(left, op, right):
            return operators.combine(context, operators.OPERATOR_NAMES[type(op)], *evaluate_all(context, [left, right]))
        case ast.UnaryOp(ast.Not(), _) | ast.Compare():
            test = evaluate_test(context, node)
            return from_python(test == tla.TRUE) if test in (tla.TRUE, tla.FALSE) else Value(test, BOOL)
        case ast.UnaryOp(ast.USub() | ast.Invert() as op, operand):
            offset = 1 if isinstance(op, ast.Invert) else 0  # ~x is -(x + 1)
            expr = tla.shift(to_number(evaluate(context, operand)), offset)
            if (known := tla.evaluate_number(expr)) is None:
                return Value(tla.prefix("-", expr), INT)
            is_literal = tla.get_number(expr) is not None
            return from_python(-known) if is_literal else Value(tla.prefix("-", expr), INT, -known)
        case ast.BoolOp(op, operands):
            return _evaluate_boolean(context, op, operands)
        case ast.IfExp(condition, then, otherwise):
            sides = (partial(evaluate, context, side) for side in (then, otherwise))
            return context.choose(evaluate_test(context, condition), *sides)
        case ast.NamedExpr(ast.Name(name), source):
            context.bind(context.local(name), evaluate(context, source))
            return look_up(context, name)
        case ast.Lambda():
            return define_function(context, node)
    return _evaluate_display(context, node)


def _evaluate_display(context: Context, node: ast.expr) -> Value:
    match node:
        case ast.Tuple(items) | ast.List(items) | ast.Set(items):
            return _evaluate_collection(context, CLASSES[type(node)], items)
        case ast.Dict():
            return _evaluate_dict(context, node)
        case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
            return translate_comprehension(context, node, CLASSES[type(node)])
        case ast.JoinedStr([_, *_] as parts):
            return reduce(partial(operators.combine, context, "add"), evaluate_all(context, parts))
        case ast.FormattedValue(part, conversion=-1, format_spec=None):
            return operators.to_text(evaluate(context, part))
    raise Untranslatable(f"the expression `{ast.unparse(node)}` is not translated")


def evaluate_all(context: Context, nodes: Sequence[ast.expr]) -> list[Value]:
    """Translate expressions from left to right."""
    return context.compute_in_order([partial(evaluate, context, node) for node in nodes])


def try_out(context: Context, node: ast.expr) -> tuple[Value | None, bool]:
    """Translate an expression on trial. Return its value (None on failure), and whether it changes a variable."""
    before, value = context.bindings, None
    with context.using(
        bindings=before, definitions=[], errors=[], vacated=[], embedded=(), summaries={}, defaults={**context.defaults}
    ):
        with suppress(Unsupported, Unreachable, DictOrderMatters), refuse_on_failure():
            value = evaluate(context, node)
        return value, context.has_changed(before)


def leave_out(context: Context, nodes: Iterable[ast.AST]) -> None:
    """Skip what is only asserted or printed. Raises Untranslatable if a part of it is found to change a variable."""
    for node in nodes:
        value = None
        if isinstance(node, ast.Call | ast.NamedExpr | ast.ListComp):
            value, has_effect = try_out(context, node)
            if has_effect:
                what = f"`{ast.unparse(node)}` changes a variable, but assertions and output are left out"
                raise Untranslatable(what, "make it a statement of its own")
        if value is None:
            leave_out(context, ast.iter_child_nodes(node))


def evaluate_test(context: Context, node: ast.expr) -> Expr:
    """Translate an expression of which only the truth matters."""
    match node:
        case ast.UnaryOp(ast.Not(), operand):
            return tla.negate(evaluate_test(context, operand))
        case ast.BoolOp(op, operands):
            tests = [build_call(bool, operand) for operand in operands]
            return _evaluate_boolean(context, op, tests).expr
        case ast.Compare(left, ops, rights):
            values = evaluate_all(context, [left, *rights])
            return tla.conjoin(*map(partial(_compare, context), ops, values, values[1:]))
    return operators.to_boolean(context, evaluate(context, node))


def _compare(context: Context, op: ast.cmpop, left: Value, right: Value) -> Expr:
    if type(op) in ORDERINGS:
        return operators.compare(context, ORDERINGS[type(op)], left, right)
    if isinstance(op, ast.NotEq) and (special := operators.call_special(context, "ne", left, right)):
        return operators.to_boolean(context, special)
    if isinstance(op, ast.In | ast.NotIn):
        test = operators.contains(context, right, left)
    else:
        test = operators.are_equal(context, left, right)
    return tla.negate(test) if isinstance(op, ast.NotIn | ast.NotEq | ast.IsNot) else test


def _evaluate_boolean(context: Context, op: ast.boolop, operands: Sequence[ast.expr]) -> Value:
    first = evaluate(context, operands[0])
    if len(operands) == 1:
        return first
    test, rest = operators.to_boolean(context, first), partial(_evaluate_boolean, context, op, operands[1:])
    if isinstance(op, ast.Or):
        if_true = from_python(True) if first.type == BOOL else replace(first, type=first.type.without_none)
        return context.choose(test, lambda: if_true, rest)
    return context.choose(test, rest, lambda: from_python(False) if first.type == BOOL else first)


def _evaluate_subscript(context: Context, node: ast.Subscript) -> Value:
    if not isinstance(node.slice, ast.Slice):
        owner, key = evaluate_all(context, [node.value, node.slice])
        if owner.type == STATIC and isinstance(owner.constant, MAPPINGS) and owner.constant and not key.is_constant:
            if hasattr(owner.constant, "__missing__"):
                raise Untranslatable("a constant table has a default for missing keys", "use a plain dict")
            return select_case(key, [*owner.constant.items()])
        return operators.get_item(context, owner, key)
    owner = evaluate(context, node.value)
    if ast.unparse(node.slice) == "::-1":
        return context.call(from_python(reversed), [owner])
    return operators.slice_sequence(context, owner, *evaluate_bounds(context, node.slice))


def evaluate_bounds(context: Context, node: ast.Slice) -> list[Value | None]:
    """Translate the two ends of a slice."""
    if node.step:
        raise Untranslatable("a slice has a step", "use a comprehension")
    return [evaluate(context, bound) if bound else None for bound in (node.lower, node.upper)]


def _evaluate_collection(context: Context, cls: type, items: Sequence[ast.expr]) -> Value:
    values = evaluate_all(context, [item.value if isinstance(item, ast.Starred) else item for item in items])
    if not any(isinstance(item, ast.Starred) for item in items):
        if cls is tuple and all(value.is_constant for value in values):
            return from_python(tuple(value.constant for value in values))
        return build_collection(cls, values)
    convert = operators.to_set if cls is set else operators.to_sequence
    parts: list[Value] = []
    for is_starred, pairs in groupby(zip(items, values, strict=True), lambda pair: isinstance(pair[0], ast.Starred)):
        group = [value for _, value in pairs]
        parts += [convert(context, value, cls) for value in group] if is_starred else [build_collection(cls, group)]
    return reduce(partial(operators.combine, context, "or" if cls is set else "add"), parts)


def _evaluate_dict(context: Context, node: ast.Dict) -> Value:
    keys = [evaluate(context, key) if key else None for key in node.keys]
    values = evaluate_all(context, node.values)
    names = [key.constant for key in keys if key and type(key.constant) is str]
    if names and len(names) == len(keys):
        return build_record(dict, dict(zip(names, values, strict=True)))
    result = build_dict(context)
    for key, value in zip(keys, values, strict=True):
        if key:
            result = context.containers.put(result, key, value, exists=False)
        elif result.expr == tla.EMPTY:  # an item without a key is `**value`
            result = build_dict(context, value)
        else:
            result = operators.merge_dicts(context, result, value)
    return result


def _is_output(callee: Value) -> bool:
    """Return whether a call only prints or logs."""
    function = callee.constant
    if isinstance(function, Method):
        return function.owner.type.cls is Logger
    return function is print or (getattr(function, "__module__", "") == "logging" and function.__name__ != "getLogger")


def _evaluate_call(context: Context, node: ast.Call) -> Value:
    callee = evaluate(context, node.func)
    function = callee.constant
    if _is_output(callee):
        leave_out(context, [*node.args, *node.keywords])
        return NO_VALUE
    match node.args:  # the calls that need the syntax of their arguments
        case [] if function is super:
            owner = look_up(context, context.frame.function.__code__.co_varnames[0])
            return to_static(Super(owner, look_up(context, "__class__").constant))
        case [ast.Starred(rows)] if function is zip:
            return transpose(context, evaluate(context, rows))
        case [test] if function is bool:
            return Value(evaluate_test(context, test), BOOL)
        case [ast.GeneratorExp() | ast.ListComp() as items] if function in CONSUMERS:
            return translate_comprehension(context, items, function)
        case [ast.GeneratorExp() as items, *default] if function is next:
            candidates = translate_comprehension(context, items, next)
            return context.call(callee, [candidates, *evaluate_all(context, default)])
    return _call_with_arguments(context, callee, node)


def _call_with_arguments(context: Context, callee: Value, node: ast.Call) -> Value:
    """Evaluate the arguments from left to right, spread `*` and `**`, and translate the call."""
    function = callee.constant
    named = [word for word in node.keywords if not (function is Step and word.arg == "name")]  # only traces show it
    leave_out(context, (word for word in node.keywords if word not in named))
    nodes = [arg.value if isinstance(arg, ast.Starred) else arg for arg in node.args]
    nodes += [word.value for word in named]
    receiver = function.owner if isinstance(function, Method) else NO_VALUE
    receiver, *values = context.compute_in_order(
        [lambda: receiver, *(partial(evaluate, context, part) for part in nodes)]
    )
    if isinstance(function, Method):
        callee = to_static(function._replace(owner=receiver))
    args: list[Value] = []
    for arg, value in zip(node.args, values, strict=False):
        args += _spread(context, function, value) if isinstance(arg, ast.Starred) else [value]
    keywords: dict[str, Value] = {}
    for word, value in zip(named, values[len(node.args) :], strict=True):
        keywords |= {word.arg: value} if word.arg else get_all_fields(narrow_to(value, ("record",), "`**`"))
    before = context.bindings
    result = context.call(callee, args, keywords)
    if result.type.cls is not GeneratorType:
        return result
    return replace(result, effects=tuple(x for x, bound in before.items() if context.bindings.get(x) != bound))


def _spread(context: Context, function: object, value: Value) -> list[Value]:
    """Return the arguments for `*value`."""
    if isinstance(function, Method) and function.function == "intersection":
        sets = operators.to_set(context, value).expr
        return [Value(tla.call("CommonPart", function.owner.expr, sets), function.owner.type)]
    if function is chain or (isinstance(function, Method) and function.function in ("union", "update", "difference")):
        return [flatten(context, value)]
    if value.expr == tla.EMPTY:
        return []
    if value.type.kind in ("sequence", "set"):
        raise Untranslatable("`*` passes a varying number of arguments", "pass the collection, or write a loop")
    value = narrow_to(value, ("tuple", "record"), "`*` in a call")
    return operators.unpack(context, value, len(value.type.parts))
