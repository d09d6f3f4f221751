"""Translates the target of an assignment or a loop, such as `a, state.b` in `a, state.b = pair`, and patterns.

The functions get the syntax of the target and the translated `Value`, and update the variables in the `Context`.
"""

import ast
from collections.abc import Iterable
from functools import partial

from . import operators
from . import syntax as tla
from .containers import forget_names, get_field
from .context import Context
from .datatypes import Type
from .syntax import Expr, Name
from .unions import build_type_test
from .values import Untranslatable, Value, Variable, from_python, narrow


def assign(context: Context, target: ast.expr, value: Value) -> None:
    """Translate `target = value`."""
    match target:
        case ast.Name(name):
            outer = context.find(name) if name in context.frame.nonlocals else None
            context.bind(outer or context.local(name), value)
        case ast.Attribute(source, name):  # as in Python, the value is computed before the target
            value, owner = context.compute_in_order([lambda: value, partial(context.evaluate, source)])
            if isinstance(attribute := getattr(owner.type.cls, name, None), property):
                context.call(from_python(attribute.fset), [owner, value])
            else:
                operators.set_part(context, owner, name, value)
        case ast.Subscript(source, ast.Slice(lower=None, upper=None, step=None)):  # items[:] = value
            operators.rearrange(context, context.evaluate(source), operators.to_sequence(context, value))
        case ast.Subscript(source, index):
            evaluate_owner, evaluate_key = partial(context.evaluate, source), partial(context.evaluate, index)
            value, owner, key = context.compute_in_order([lambda: value, evaluate_owner, evaluate_key])
            operators.set_part(context, owner, key, value)
        case ast.Tuple(targets) | ast.List(targets):
            assign_all(context, targets, _unpack(context, value, targets))
        case ast.Starred(inner):
            assign(context, inner, value)
        case _:
            raise Untranslatable(f"the assignment to `{ast.unparse(target)}` is not translated")


def assign_all(context: Context, targets: list[ast.expr], values: list[Value]) -> None:
    """Assign simultaneously, as in `batch, state.queue = state.queue, []`."""
    # A stored mutable object waits in a temporary variable, since an earlier target may overwrite its place.
    waiting = {n: Variable.temporary("old") for n, value in enumerate(values) if value.place and value.type.is_mutable}
    for position, variable in waiting.items():
        context.bind(variable, values[position])
    for position, (target, value) in enumerate(zip(targets, values, strict=True)):
        assign(context, target, context.release(waiting[position]) if position in waiting else value)


def _unpack(context: Context, value: Value, targets: list[ast.expr]) -> list[Value]:
    """Return the part of a value for each of the targets, of which one may be `*rest`."""
    star = next((position for position, target in enumerate(targets) if isinstance(target, ast.Starred)), None)
    if star is None:
        return operators.unpack(context, value, len(targets))
    after_star, value = len(targets) - star - 1, forget_names(value)
    if value.type.kind == "set":
        value = operators.to_sequence(context, value)
    first = [context.containers.get(value, from_python(index)) for index in range(star)]
    last = [context.containers.get(value, from_python(index)) for index in range(-after_star, 0)]
    rest = operators.slice_sequence(context, value, from_python(star), from_python(-after_star) if after_star else None)
    return [*first, rest, *last]


def match_pattern(context: Context, pattern: ast.pattern, value: Value) -> Expr:
    """Bind the names of a pattern, and return the test that the value matches it."""
    match pattern:
        case ast.MatchValue(expected):
            return operators.are_equal(context, value, context.evaluate(expected))
        case ast.MatchSingleton(constant):
            return operators.are_equal(context, value, from_python(constant))
        case ast.MatchAs(inner, name):
            if name:
                context.bind(context.local(name), value)
            return match_pattern(context, inner, value) if inner else tla.TRUE
        case ast.MatchOr(options) if not any(getattr(node, "name", None) for node in ast.walk(pattern)):  # binds none
            return tla.disjoin(*(match_pattern(context, option, value) for option in options))
        case ast.MatchSequence(patterns) if ast.MatchStar not in map(type, patterns):
            return _match_sequence(context, patterns, forget_names(value))
        case ast.MatchMapping(keys, patterns, rest=None) if all(one.kind != "dict" for one in value.type.alternatives):
            names = [context.evaluate(key).constant for key in keys]  # a dict with fixed keys is a record
            if (test := build_type_test(value, lambda type_: {*names} <= {*type_.names})) == tla.FALSE:
                return test
            return _match_all(context, test, patterns, (get_field(value, name) for name in names))
        case ast.MatchClass(class_name, positional, keywords, keyword_patterns):
            cls = context.evaluate(class_name).constant
            if (test := build_type_test(value, lambda type_: issubclass(type_.cls, cls))) == tla.FALSE:
                return test
            value = narrow(value, lambda type_: issubclass(type_.cls, cls), "matching")
            names = [*getattr(cls, "__match_args__", ())[: len(positional)], *keywords]
            fields = [get_field(value, name) for name in names] or [value]  # `int(n)` matches the whole value
            return _match_all(context, test, [*positional, *keyword_patterns], fields)
    raise Untranslatable(f"the pattern `{ast.unparse(pattern)}` is not translated", "use `if`")


def _match_sequence(context: Context, patterns: list[ast.pattern], value: Value) -> Expr:
    def fits(type_: Type) -> bool:
        return type_.kind == "sequence" or (type_.kind == "tuple" and len(type_.parts) == len(patterns))

    if any(type_.names and issubclass(type_.cls, tuple) for type_ in value.type.alternatives):
        raise Untranslatable(f"a sequence pattern gets a value whose type varies: {value.type.describe()}", "use `if`")
    if (test := build_type_test(value, fits)) == tla.FALSE:
        return test
    if narrow(value, fits, "matching").type.kind != "tuple":
        test = tla.conjoin(test, tla.relate(tla.call("Len", value.expr), "=", tla.number(len(patterns))))
    return _match_all(context, test, patterns, operators.unpack(context, value, len(patterns)))


def _match_all(context: Context, type_test: Expr, patterns: list[ast.pattern], values: Iterable[Value]) -> Expr:
    return tla.conjoin(type_test, *map(partial(match_pattern, context), patterns, values))


def name_target(target: ast.expr, items: ast.expr) -> Name:
    """Return the TLA+ bound variable for `for target in items`. It ranges over the items, their keys or positions."""
    match items, target:
        case (ast.Call(ast.Attribute(_, "items") | ast.Name("enumerate")), ast.Tuple([key, _])):
            return Name(key.id if isinstance(key, ast.Name) else "key")
        case (ast.Call(ast.Attribute(_, "values") | ast.Name("zip")), _):
            return Name("k")
        case (ast.Call(ast.Name("list" | "tuple"), [inner]), _):
            return name_target(target, inner)
    return Name(target.id if isinstance(target, ast.Name) else "item")
