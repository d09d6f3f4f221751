"""Code that Python runs implicitly: a class's own `[]`, `in`, comparisons, iteration, length, truth and formatting.

    class Clock:
        def __le__(self, other):
            return all(a <= b for a, b in zip(self.v, other.v))

For two such objects, `x <= y` executes that method, and gives the formula `forall p: x.v(p) <= y.v(p)`. A value without
such a method gets the built-in operator.

Whether Python makes such a call, and how often, depends on details of its library, and on the log level. The
translation does not follow these details. Except for `__setitem__`, it executes once each method that Python *may*
call, by `call_implicitly`. That refuses any change of an existing object, and makes any possible error a proof
obligation. So it no longer matters how often Python calls the method.

Implicit code that the evaluator cannot execute is refused: special methods that `classes` does not list, the model's
own log handlers (`log_handlers`), and code in annotations (`type_expressions`). Python's own conversions of numbers
raise an error only for huge ones, which `magnitudes` rules out.
"""

import ast
from types import FunctionType
from typing import Any

from precede.checker.core.code.classes import user_method
from precede.checker.core.code.declared_fields import declares_fields, has_generated_order
from ...assumptions import SMALL_LENGTHS
from ...smt import terms as smt
from ...smt.terms import Term
from .. import magnitudes
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import field_names, own_method
from ..introspection.declared_classes import COMPARISONS
from ..introspection.definitions import find_definition
from ..values import MISSING, SymTuple, Value
from ..values.scopes import OneShotIterator
from .array_values import to_index
from .dicts import is_counter

_IN_IMPLICIT_CALL = "in {}, which Python calls implicitly"
_REFLECTED: dict[Any, Any] = {ast.Lt: ast.Gt, ast.LtE: ast.GtE, ast.Gt: ast.Lt, ast.GtE: ast.LtE}
"""For each ordering operator, the one that asks the same with the operands swapped."""


def call_implicitly(evaluator: Evaluator, function: Value, args: list[Value], what: str) -> Value:
    """Return the result of a function that Python may call any number of times. `what` names it in errors.

    Raises Unsupported if it changes an object. An enclosing `try` gets none of its errors: they are proof obligations.
    """
    with evaluator.read_only(_IN_IMPLICIT_CALL.format(what)):
        return evaluator.call(function, args, {})


def call_operator(evaluator: Evaluator, method: FunctionType, args: list[Value]) -> Value:
    """Like `call_implicitly`, for `a[b]` or `a + b`. Python always makes that call, so `try` sees its errors."""
    catch = evaluator.catch  # stands for the enclosing `try`, which `read_only` would hide
    with evaluator.read_only(_IN_IMPLICIT_CALL.format(method.__name__)), evaluator.catching(catch):
        return evaluator.call(method, args, {})


def _returns_plain_bool(method: FunctionType) -> bool:
    """Return whether each result of the method is written as a constant, with `not`, or as `bool(...)`."""
    code, definition = method.__code__, find_definition(method)
    is_builtin = "bool" not in (*method.__globals__, *code.co_varnames, *code.co_cellvars, *code.co_freevars)

    def is_plain(result: ast.expr | None) -> bool:
        match result:
            case ast.Constant() | ast.UnaryOp(ast.Not()):
                return True
            case ast.Call(ast.Name("bool")):
                return is_builtin
        return False

    if isinstance(definition, ast.Lambda):
        return is_plain(definition.body)
    return all(is_plain(node.value) for node in ast.walk(definition) if isinstance(node, ast.Return))


def require_within(evaluator: Evaluator, number: Value, limit: magnitudes.Limit) -> None:
    """Raise Unsupported, now or at the end of the translation, if the number may be too large for an operation.

    How large it can get is known only once all methods have been executed, so the use is recorded for that check. The
    numbers that the formulas leave out (`Untracked`) share one bound.
    """
    if isinstance(number, sym.Untracked):
        use = magnitudes.Use(magnitudes.stored_at(magnitudes.UNTRACKED), limit, evaluator.location, number.fields)
    else:
        use = magnitudes.Use(number, limit, evaluator.location)
    if not evaluator.translation.magnitudes.note_use(use):
        raise too_large_error(use)


def too_large_error(use: magnitudes.Use) -> Unsupported:
    """Return the error for a number that may exceed its limit."""
    return Unsupported(f"a number may grow too large {use.limit.what}").at(use.location)


def subscript(evaluator: Evaluator, container: Value, index: Value) -> Value:
    """Evaluate `container[index]`, also by a struct's own method."""
    if method := own_method(container, "__getitem__"):
        return call_operator(evaluator, method, [container, index])
    return evaluator.item(container, index)


def set_subscript(evaluator: Evaluator, owner: Value, key: Value, value: Value) -> None:
    """Execute `owner[key] = value`, also by a struct's own method."""
    if method := own_method(owner, "__setitem__"):
        evaluator.call(method, [owner, key, value], {})
    else:
        evaluator.set_item(owner, key, value)


def call_special(evaluator: Evaluator, struct: Value, name: str, *args: Value) -> Value:
    """Return the result of a struct's own special method, which must change nothing; MISSING if it has none."""
    if (method := own_method(struct, name)) is None:
        return MISSING
    return call_implicitly(evaluator, method, [struct, *args], name)


def truth_of(evaluator: Evaluator, value: Value) -> Term:
    """Evaluate `bool(value)`, also by a struct's own method, for which Python accepts no result but a `bool`."""
    if method := own_method(value, "__bool__"):
        may_be_numpy = evaluator.translation.uses_arrays
        answer = call_implicitly(evaluator, method, [value], "__bool__")
        if not sym.is_boolean(answer):
            raise Unsupported(f"__bool__ returns {sym.describe(answer)}")
        if may_be_numpy and not _returns_plain_bool(method):
            raise Unsupported("__bool__ returns a Boolean that may be NumPy's")
        return answer
    has_length = own_method(value, "__len__")
    return evaluator.compare(ast.Lt, smt.ZERO, evaluator.length(value)) if has_length else sym.to_bool(value)


def compare_operands(evaluator: Evaluator, op: type[ast.cmpop], a: Value, b: Value) -> Term:
    """Evaluate `a op b`, also by the comparison methods of a struct."""
    if op in (ast.In, ast.NotIn):
        contains = call_special(evaluator, evaluator.unwrap(b), "__contains__", a)
        if contains is not MISSING:
            return sym.to_bool(contains) if op is ast.In else smt.not_(sym.to_bool(contains))
    if op in _REFLECTED:
        a, b = evaluator.unwrap(a), evaluator.unwrap(b)
    if op in (ast.LtE, ast.GtE) and is_counter(a) and is_counter(b):
        return sym.to_bool(evaluator.call(_counts_at_most, [a, b] if op is ast.LtE else [b, a], {}))
    if isinstance(a, SymTuple) and sym.is_a(b, a.kind):
        return _compare_structs(evaluator, op, a, b)
    return evaluator.compare(op, a, b)


def _compare_structs(evaluator: Evaluator, op: type[ast.cmpop], a: SymTuple, b: Value) -> Term:
    """Evaluate `a op b` for two structs of one class.

    Python derives `!=` from `__eq__`. For `a < b`, it tries `a.__lt__(b)` and then the reflected `b.__gt__(a)`. If
    neither is written by the user, the built-in comparison applies.
    """
    if op is ast.NotEq and user_method(a.kind, "__eq__"):
        return smt.not_(compare_operands(evaluator, ast.Eq, a, b))
    for tried, operands in ((op, [a, b]), (_REFLECTED.get(op), [b, a])):
        if method := user_method(a.kind, COMPARISONS.get(tried, "")):
            result = call_implicitly(evaluator, method, operands, method.__name__)
            if not sym.is_boolean(result):
                raise Unsupported(f"{method.__name__} returns {sym.describe(result)}")
            return result
        # Python goes on to the reflected method only if this one is that of `object`. A method that `dataclass` or
        # attrs has generated gives an answer, even if it was generated for a base class with fewer fields.
        if tried in _REFLECTED and getattr(a.kind, COMPARISONS[tried]) is not getattr(object, COMPARISONS[tried]):
            if declares_fields(a.kind) and not has_generated_order(a.kind):
                what = f"{a.kind.__name__} has a generated {COMPARISONS[tried]}, but no order=True of its own"
                raise Unsupported(what)
            break
    return evaluator.compare(op, a, b)


def _counts_at_most(a: Any, b: Any) -> bool:
    """Reimplement `a <= b` for Counters, as code that the evaluator can execute."""
    return all(a[key] <= b[key] for key in a) and all(a[key] <= b[key] for key in b)


def iterator_of_struct(evaluator: Evaluator, value: Value) -> Value:
    """Return the result of a struct's own `__iter__`; any other value as it is."""
    iterator = call_special(evaluator, value, "__iter__")
    if iterator is MISSING:
        return value
    # `dict(value)` and `update` would take an object with `keys` for a mapping, and not call `__iter__`.
    has_keys = hasattr(value.kind, "keys") or "keys" in field_names(value.kind)
    if has_keys or not isinstance(iterator, OneShotIterator):
        raise Unsupported(f"{sym.describe(value)} has keys, or its __iter__ gives no iterator")
    if user_method(value.kind, "__len__"):  # `list` and others call it too
        evaluator.length(value)
    return iterator


def length_of_struct(evaluator: Evaluator, value: Value) -> Value:
    """Return the result of a struct's own `__len__`, which Python checks; MISSING if the value has no such method."""
    size = call_special(evaluator, value, "__len__")
    if size is not MISSING:
        size = to_index(evaluator, size, "a length")
        evaluator.require(smt.le(smt.ZERO, size), "the length is not negative")
        # Python raises OverflowError above sys.maxsize. Numbers that grow quickly are refused, and for the others the
        # proof reports the assumption that they stay below it.
        require_within(evaluator, size, magnitudes.LENGTH)
        evaluator.translation.hypotheses.add(SMALL_LENGTHS)
    return size
