"""Translates comprehensions, also as the argument of `all`, `any` or `next`, to quantifiers, sets and functions.

The *consuming function* is the built-in function that gets the items: `all(p(x) for x in s)` becomes
`\\A x \\in s : P(x)`, and a list comprehension has the consuming function `list`.
"""

import ast
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from precede.checker.core.code.grammar import build_pair
from precede.checker.prover.trusted.symexec.rewriting.trees import build_call
from . import syntax as tla
from .containers import map_sequence
from .context import Context, Frame
from .datatypes import BOOL, Type, sequence_type, set_type
from .operators import iterate
from .syntax import Expr, Name
from .targets import assign, name_target
from .values import (
    Stream,
    Unreachable,
    Untranslatable,
    Value,
    build_collection,
    from_python,
    require_data,
    require_no_effects,
)

Comprehension = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp
RESULT = "found "
"""The variable in which a comprehension with effects gathers its items. No variable of Python has a space."""


class _HasEffect(Exception):
    """The comprehension changes an object, as reading from a defaultdict does."""


def translate_comprehension(context: Context, node: Comprehension, consumer: Any) -> Value:
    """Translate `consumer(node)` for all, any, list, set, frozenset or dict. For `next`, only the first item counts."""
    item = build_pair(node) if isinstance(node, ast.DictComp) else node.elt
    if consumer in (all, any):
        item = build_call(bool, item)
    for part in ast.walk(node):
        if isinstance(part, ast.NamedExpr) and context.local(part.target.id) in context.bindings:
            raise Untranslatable(f"`:=` in a comprehension assigns the outer `{part.target.id}`", "write a `for` loop")
    frame = Frame(context.frame.function, context.frame.title, context.frame, live=frozenset([RESULT]))
    with context.using(frame=frame):
        before = context.bindings
        try:
            result = _translate_loops(context, node.generators, item, consumer)
        except _HasEffect:
            context.bindings = before
            result = _translate_as_statements(context, node.generators, item, consumer)
    if consumer is next:
        context.require_order(result.type.order)
    return context.containers.build_dict(result) if consumer is dict and result.type.kind != "dict" else result


def _translate_loops(context: Context, loops: Sequence[ast.comprehension], item: ast.expr, consumer: Any) -> Value:
    """Translate the outermost `for` as a quantifier, a function, a set or a sequence. Raises _HasEffect."""
    loop, *inner = loops
    source = context.evaluate(loop.iter)
    if consumer in (all, any, next):
        require_no_effects(source)
    stream, name = iterate(context, source), name_target(loop.target, loop.iter)
    before = {variable: bound for variable, bound in context.bindings.items() if variable.frame is not context.frame}
    with context.using(bindings=context.bindings, definitions=[]):
        definitions = context.definitions
        try:
            assign(context, loop.target, stream.item(name))
            test = tla.conjoin(*(context.evaluate(build_call(bool, test)).expr for test in loop.ifs))
            if inner:
                body = _translate_loops(context, inner, item, list if consumer is dict else consumer)
            else:
                body = require_data(context.evaluate(item))
        except Unreachable:
            return _build_empty(consumer)
        if context.has_changed(before):
            raise _HasEffect
    if consumer is all:
        claim = body.expr if test == tla.TRUE else tla.infix(test, "=>", body.expr, tla.LOGIC)
        return Value(tla.quantify("\\A", name, stream.members, tla.let(definitions, claim)), BOOL)
    if consumer is any:
        claim = tla.conjoin(test, body.expr)
        return Value(tla.quantify("\\E", name, stream.members, tla.let(definitions, claim)), BOOL)
    stream = filter_stream(stream, name, tla.let(definitions, test))
    if consumer is dict and not inner:
        type_ = Type("dict", body.type.parts, dict, order=stream.order or ("" if _is_ascending(stream) else "dict"))
        key, value = (tla.let(definitions, part) for part in tla.match(body.expr, "sequence"))
        if key is name and not context.containers.is_pairs(type_):
            return Value(tla.function(name, stream.members, value), type_)
    expr = tla.let(definitions, body.expr)
    if consumer in (set, frozenset):
        members = tla.image(name, stream.members, expr)
        return (
            Value(tla.prefix("UNION", members), body.type) if inner else Value(members, set_type(body.type, consumer))
        )
    items = map_sequence(stream.ordered, name, expr)
    if inner:
        return Value(tla.call("Flatten", items), replace(body.type, order=max(stream.order, body.type.order)))
    return Value(items, sequence_type(body.type, order=stream.order))


def _build_empty(consumer: Any) -> Value:
    if consumer in (all, any):
        return from_python(consumer(()))
    return build_collection(consumer if consumer in (set, frozenset) else list, [])


def _is_ascending(stream: Stream) -> bool:
    return tla.get_callee(stream.ordered) == "Ascending"


def filter_stream(stream: Stream, name: Name, test: Expr) -> Stream:
    """Keep the members `name` that pass a test."""
    if test == tla.TRUE:
        return stream
    members = tla.subset(name, stream.members, test)
    if _is_ascending(stream):
        return stream._replace(members=members, ordered=tla.call("Ascending", members))
    return stream._replace(members=members, ordered=tla.call("SelectSeq", stream.ordered, tla.abstract([name], test)))


def _translate_as_statements(
    context: Context, loops: Sequence[ast.comprehension], item: ast.expr, consumer: Any
) -> Value:
    """Translate the equivalent `for` statements, which stop as early as Python does."""
    result = ast.Name(RESULT, ast.Load())
    body: ast.stmt = ast.Expr(ast.Call(ast.Attribute(result, "append", ast.Load()), [item], []))
    last = build_call(consumer, result) if consumer in (set, frozenset) else result
    if consumer in (all, any):
        decides = item if consumer is any else ast.UnaryOp(ast.Not(), item)
        body = ast.If(decides, [ast.Return(ast.Constant(consumer is any))], [])
        last = ast.Constant(consumer is all)
    elif consumer is next:
        body = ast.Return(ast.List([item], ast.Load()))
    for loop in reversed(loops):
        for test in reversed(loop.ifs):
            body = ast.If(test, [body], [])
        body = ast.For(loop.target, loop.iter, [body], [])
    context.bind(context.local(RESULT), build_collection(list, []))
    block = [ast.fix_missing_locations(ast.copy_location(node, loops[0].iter)) for node in (body, ast.Return(last))]
    return context.leave_frame(context.execute(block))
