"""Tells the alternatives of a union apart in TLA+, which has no types, for `isinstance`, `match` and unpacking.

For x of the type `int | tuple`, `isinstance(x, int)` becomes `KindOf(x) = "int"`. Alternatives of one kind are told
apart by their lengths, or by their fields.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

from ...cross_check.python_values import has_twin
from . import syntax as tla
from .containers import forget_names
from .datatypes import NONE, Type, join_all
from .syntax import Expr
from .values import Untranslatable, Value, choose_value

FAMILIES = {"tuple": "sequence", "dict": "sequence"}
"""The kinds that the operator KindOf knows by another name."""


def build_type_test(value: Value, accepts: Callable[[Type], bool]) -> Expr:
    """Return the test that a value is of one of the accepted alternatives of its type."""
    chosen = [type_ for type_ in value.type.alternatives if accepts(type_)]
    others = [type_ for type_ in value.type.alternatives if not accepts(type_)]
    if not chosen or not others:
        return tla.TRUE if chosen else tla.FALSE
    if NONE in chosen:
        return tla.negate(build_type_test(value, lambda type_: not accepts(type_)))
    is_present = tla.relate(value.expr, "#", tla.NONE) if NONE in others else tla.TRUE
    if others == [NONE]:
        return is_present
    rivals = [type_ for type_ in others if type_ != NONE]
    return tla.conjoin(is_present, tla.disjoin(*(_tell_apart(value.expr, type_, rivals) for type_ in chosen)))


def _tell_apart(expr: Expr, type_: Type, others: Sequence[Type]) -> Expr:
    """Return a test that holds for the values of one type, and for none of the others."""
    family = FAMILIES.get(type_.kind, type_.kind)
    alike = [other for other in others if FAMILIES.get(other.kind, other.kind) == family]
    test = tla.relate(tla.call("KindOf", expr), "=", tla.string(family)) if len(alike) < len(others) else tla.TRUE
    if not alike:
        return test
    if all(other.kind == "tuple" for other in (type_, *alike)):
        return tla.conjoin(test, tla.relate(tla.call("Len", expr), "=", tla.number(len(type_.parts))))
    if family == "record" and (not type_.names or has_twin(type_.cls)):
        tag = tla.call("Get", expr, tla.string("class"), tla.NONE)
        return tla.conjoin(test, tla.relate(tag, "=", tla.string(type_.describe())))
    if all({*other.names} != {*type_.names} for other in alike):
        return tla.conjoin(
            test, tla.relate(tla.prefix("DOMAIN", expr), "=", tla.set_of([*map(tla.string, type_.names)]))
        )
    what = f"TLC cannot tell a {type_.describe()} from a {alike[0].describe()}"
    raise Untranslatable(what, 'begin each with a text, as in ("ack", t)')


def unify_tuples(value: Value) -> Value:
    """View a value that may be one of several named or plain tuples as a plain tuple."""
    kinds = value.type.without_none.alternatives
    named = next((type_ for type_ in kinds if type_.names and issubclass(type_.cls, tuple)), None)
    if named is None or len(kinds) == 1:
        return value
    rest = unify_tuples(replace(value, type=join_all(type_ for type_ in kinds if type_ != named)))
    test = build_type_test(value, lambda type_: type_ == named)
    return choose_value(test, forget_names(replace(value, type=named)), forget_names(rest))
