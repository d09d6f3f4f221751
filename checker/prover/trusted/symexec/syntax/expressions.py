"""Evaluates Python expressions: `evaluate` takes a node of the syntax tree, and returns a symbolic value.

Where Python chooses between two operands, both are evaluated, each under its condition, and the results are merged:

    d[k] if k in d else 0      the term ite(k in d, d(k), 0)

The test is meanwhile part of the path condition, so the obligation of `d[k]`, "the dict has the key", arises only under
`k in d`.
"""

import ast
from collections import deque
from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import partial, reduce
from typing import Any

from precede.checker.core.code.source import Definition
from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import field_names, has_fixed_keys
from ..introspection.names import assigned_names, mentioned_names
from ..introspection.type_expressions import require_plain_type
from ..operations.array_values import Span, to_index
from ..operations.arrays import compare_arrays, invert_mask
from ..operations.collection_methods import APPENDING_METHODS, MUTATING_METHODS
from ..operations.dicts import merge_dicts, to_dict
from ..operations.formatting import format_field
from ..operations.iteration import to_set
from ..operations.mutation import insert_default
from ..operations.sequences import concatenate
from ..operations.special_methods import compare_operands, subscript, truth_of
from ..operations.structs import make_keyed_struct
from ..rewrite_advice import unsupported_expression
from ..values import SymCollection, Value
from ..values.constants import to_symbolic
from ..values.fixed_size import lift_display
from ..values.preconditions import require_eager
from ..values.scopes import BoundMethod, Closure, OneShotIterator
from ..values.sites import find_sites
from .attributes import look_up_name, super_attribute
from .call_expressions import evaluate_call, evaluate_element
from .comprehensions import evaluate_comprehension, evaluate_conditional

_IDENTITY_AND_MEMBERSHIP = ast.Is | ast.IsNot | ast.In | ast.NotIn

MAX_SHORT_DISPLAY = 15
"""Up to this many entries, CPython evaluates all of a set or dict display before it hashes any."""


def evaluate(evaluator: Evaluator, node: ast.expr) -> Value:
    """Evaluate an expression. Raises Unsupported."""
    with evaluator.at_node(node):
        value = _evaluate_reference(evaluator, node)
        if isinstance(value, sym.Unreadable):
            raise value.error
        return value


def evaluate_test(evaluator: Evaluator, node: ast.expr) -> Term:
    """Return the formula "this expression is true"."""
    with evaluator.at_node(node):
        if isinstance(node, ast.BoolOp):
            return _test_junction(evaluator, node)
        first_site = evaluator.heap.next_serial
        value = evaluator.resolve(evaluator.evaluate_node(node))
        _note_read(evaluator, value)
        _require_no_kept_view(evaluator, value, first_site)
        return truth_of(evaluator, value)


def _test_junction(evaluator: Evaluator, node: ast.BoolOp) -> Term:
    """Return the truth of an `and` or `or`. Python evaluates an operand only if the earlier ones have not decided."""
    is_and = isinstance(node.op, ast.And)
    combine, so_far = (smt.and_, smt.TRUE) if is_and else (smt.or_, smt.FALSE)
    for operand in node.values:
        is_undecided = so_far if is_and else smt.not_(so_far)
        if is_undecided is not smt.FALSE:
            with evaluator.assuming(is_undecided):
                so_far = combine(so_far, evaluator.evaluate_test(operand))
    return so_far


def evaluate_target(evaluator: Evaluator, node: ast.expr) -> Value:
    """Evaluate an expression whose object may be changed next, such as `d[k]` in `d[k].append(x)`.

    A defaultdict of mutable values first gets the missing key, so that the change has an object to go to. The result
    may be Unreadable (of unknown contents), because code may still append to such a list.
    """
    with evaluator.at_node(node):
        if not isinstance(node, ast.Subscript) or isinstance(node.slice, ast.Slice):
            return _evaluate_reference(evaluator, node)
        container = evaluator.unwrap(evaluate_target(evaluator, node.value))
        if isinstance(container, type):  # as in `set[int]`
            return evaluator.evaluate(node)
        index = evaluator.evaluate(node.slice)
        insert_default(evaluator, evaluator.resolve(container), index)
        return evaluator.resolve(evaluator.track(subscript(evaluator, evaluator.resolve(container), index)))


def _evaluate_reference(evaluator: Evaluator, node: ast.expr) -> Value:
    """Evaluate an expression to its current value, which may be Unreadable (of unknown contents).

    An iterator's items are computed at once, but Python computes them later. So the iterator remembers in `reads` the
    objects that were read for it, and `xs.extend(iterator)` can be refused if xs is among them.
    """
    first_read, first_site = len(evaluator.heap.reads), evaluator.heap.next_serial
    value = evaluator.evaluate_node(node)
    require_eager(value)
    value = evaluator.resolve(evaluator.track(value))
    inner = sym.without_none(value)
    if isinstance(inner, OneShotIterator):
        inner.reads = inner.reads.union(evaluator.heap.reads[first_read:])
    _require_no_kept_view(evaluator, inner, first_site)
    _note_read(evaluator, inner)
    return value


def _require_no_kept_view(evaluator: Evaluator, value: Value, first_site: int) -> None:
    """Refuse a value with a defaultdict's view, such as `d.keys()`, made before the site number `first_site`.

    A view has arbitrary further keys, which covers one use at any time. Between two uses, any read might add a key.
    """
    older = {site for site in evaluator.heap.defaultdict_views if site.serial < first_site}
    if older and any(not older.isdisjoint(site.ancestors) for site in find_sites(value)):
        raise Unsupported("a view of a defaultdict is kept, and used later")


def _note_read(evaluator: Evaluator, value: Value) -> None:
    """Log in `heap.reads` the sites of the objects that using the value may read, with their possible aliases.

    A field of a struct counts only when it is selected, or when Python uses the whole struct: comparisons, formatting
    and the calls of a library log that themselves.
    """
    if isinstance(value, OneShotIterator):
        evaluator.heap.reads += value.reads
    elif isinstance(value, BoundMethod):
        _note_read(evaluator, value.receiver)
    elif sym.is_sequence(value) or isinstance(value, SymCollection | sym.TruthOnly):
        evaluator.note_read(value)


def evaluate_node(evaluator: Evaluator, node: ast.expr) -> Value:
    """Evaluate an expression by the function for its kind of node.

    Wherever a case tests `assigned_names`, it refuses a `:=` that might run in another order than in Python, or not at
    all.
    """
    node = lift_display(node, evaluator.translation.size)
    match node:
        case ast.Constant(constant):
            return to_symbolic(constant)
        case ast.Name(name):
            return look_up_name(evaluator, name)
        case ast.Attribute():
            return _evaluate_attribute(evaluator, node)
        case ast.Subscript():
            return _evaluate_subscript(evaluator, node)
        case ast.Tuple(parts) | ast.List(parts):
            elements = list(map(partial(evaluate_element, evaluator), parts))
            return concatenate(evaluator, list if isinstance(node, ast.List) else tuple, elements)
        case ast.Set(parts):
            with _hashing_early(evaluator, parts):
                elements = list(map(partial(evaluate_element, evaluator), parts))
            return to_set(evaluator, concatenate(evaluator, tuple, elements), set)
        case ast.Dict(keys, values) if not assigned_names([node]):
            with _hashing_early(evaluator, keys):
                return _evaluate_dict(evaluator, keys, values)
        case ast.BinOp() | ast.UnaryOp() | ast.BoolOp() | ast.Compare() | ast.IfExp():
            return _evaluate_operator(evaluator, node)
        case ast.GeneratorExp() | ast.ListComp() | ast.SetComp() | ast.DictComp():
            return evaluate_comprehension(evaluator, node)
        case ast.JoinedStr(parts):
            return evaluator.format_values(list(map(evaluator.evaluate, parts)))
        case ast.FormattedValue():
            return _evaluate_field(evaluator, node)
        # `:=` is accepted only in the part of a test that always runs. Elsewhere the assignment would be conditional.
        # `test_path` is the path condition under which that test began.
        case ast.NamedExpr(target, source) if evaluator.scope.test_path is evaluator.path:
            evaluator.assign(target, value := evaluator.evaluate(source))
            return value
        case ast.Slice(lower, upper, None):  # a part of a NumPy index, as in `M[:, k]`
            return Span(_evaluate_end(evaluator, lower), _evaluate_end(evaluator, upper))
        case ast.Lambda():
            return make_closure(evaluator, node)
        case ast.Call(keywords=keywords) if all(keyword.arg for keyword in keywords):  # no `**options`
            return evaluate_call(evaluator, node)
    raise unsupported_expression(node)


def _evaluate_all(evaluator: Evaluator, *nodes: ast.expr) -> list[Value]:
    """Evaluate operands from left to right. A later one may change the object of an earlier one."""
    values = list(map(evaluator.evaluate, nodes))
    return [*map(evaluator.resolve, values[:-1]), values[-1]]


def _hashing_early(evaluator: Evaluator, keys: Sequence[ast.expr | None]) -> AbstractContextManager[None]:
    """Return the context for the elements of a set or dict display. A key None stands for `**other`.

    If the display is long or unpacks something, CPython hashes some keys before it evaluates the rest. They are hashed
    afterwards here, so no `try` may catch an error in between, which would skip that check.
    """
    unpacks = any(key is None or isinstance(key, ast.Starred) for key in keys)
    return evaluator.catching(None) if len(keys) > MAX_SHORT_DISPLAY or (unpacks and len(keys) > 1) else nullcontext()


def _evaluate_field(evaluator: Evaluator, node: ast.FormattedValue) -> Value:
    """Evaluate a field of an f-string, such as `{count:>3}`."""
    value = evaluator.evaluate(node.value)
    has_conversion = node.conversion >= 0  # such as `!r`
    value = evaluator.format_values([value]) if has_conversion else value
    match node.format_spec:
        case None:
            return evaluator.format_values([value])
        case ast.JoinedStr([ast.Constant(str(specification))]):
            return format_field(evaluator, value, specification)
    raise Unsupported("the format of a field is computed")


def _evaluate_attribute(evaluator: Evaluator, node: ast.Attribute) -> Value:
    """Evaluate `owner.name`. For a method that changes its object, the owner is evaluated as a target."""
    name = node.attr
    match node.value:
        case ast.Call(ast.Name("super"), [], []) if look_up_name(evaluator, "super") is super:
            return super_attribute(evaluator, name)
    if name not in MUTATING_METHODS:
        return evaluator.attribute(evaluator.unwrap(evaluator.evaluate(node.value)), name)
    target = evaluator.unwrap(evaluate_target(evaluator, node.value))
    # A list to which a loop appends cannot be read in that loop, but `append` needs no contents.
    is_write_only = isinstance(target, sym.Unreadable) and name in APPENDING_METHODS
    return BoundMethod(name, target) if is_write_only else evaluator.attribute(target, name)


def _evaluate_subscript(evaluator: Evaluator, node: ast.Subscript) -> Value:
    container = evaluator.unwrap(evaluator.evaluate(node.value))
    match node.slice:
        case ast.Slice(lower, upper, None):
            start, stop = _evaluate_end(evaluator, lower), _evaluate_end(evaluator, upper)
            return evaluator.get_slice(evaluator.resolve(container), start, stop)
    if any(container is kind for kind in (frozenset, set, tuple, list, dict, deque)):  # a type, as in set[int]()
        _check_annotation(evaluator, node.slice)
        return container[Any]
    key = evaluator.evaluate(node.slice)
    return subscript(evaluator, evaluator.resolve(container), key)


def _evaluate_end(evaluator: Evaluator, node: ast.expr | None) -> Term | None:
    """Evaluate the start or the stop of a slice; None if it is omitted."""
    return to_index(evaluator, evaluator.evaluate(node), "an index") if node else None


def _evaluate_operator(evaluator: Evaluator, node: ast.expr) -> Value:
    """Evaluate a unary, binary or Boolean operator, a comparison, or a conditional expression."""
    match node:
        # CPython may compile `"%s %s" % (a, f())` like an f-string, and then formats `a` before it calls `f`.
        # Here `a` is formatted afterwards, so `f` may neither change it nor raise an error that a `try` catches.
        case ast.BinOp(left, ast.Mod(), ast.Tuple([_, _, *_]) as right):
            with evaluator.read_only("among the operands of %"):
                operands = _evaluate_all(evaluator, left, right)
            return evaluator.binary(ast.Mod, *operands)
        case ast.BinOp(left, op, right):
            return evaluator.binary(type(op), *_evaluate_all(evaluator, left, right))
        case ast.UnaryOp(ast.Not(), operand):
            return smt.not_(evaluator.evaluate_test(operand))
        case ast.UnaryOp(ast.USub(), operand):
            return evaluator.binary(ast.Sub, smt.ZERO, evaluator.evaluate(operand))
        case ast.UnaryOp(ast.Invert(), operand):
            return invert_mask(evaluator.evaluate(operand))
        case ast.BoolOp(junction, parts):
            return _short_circuit(evaluator, junction, parts)
        case ast.Compare(left, ops, [right, *further]) if not assigned_names(further):
            return _evaluate_comparison(evaluator, ops, left, right, further)
        case ast.IfExp(test, yes, no):
            holds = evaluator.evaluate_test(test)
            if_true, if_false = partial(evaluator.evaluate, yes), partial(evaluator.evaluate, no)
            return evaluate_conditional(evaluator, holds, if_true, if_false)
    raise unsupported_expression(node)


def _evaluate_comparison(
    evaluator: Evaluator, ops: Sequence[ast.cmpop], left: ast.expr, right: ast.expr, further: Sequence[ast.expr]
) -> Value:
    """Evaluate `left op right`, or a chain such as `a < b <= c`, whose operands after the second are `further`."""
    sides = _evaluate_all(evaluator, left, right)
    if isinstance(ops[0], ast.Lt | ast.LtE | ast.Gt | ast.GtE):  # None has no order
        sides = list(map(evaluator.unwrap, sides))
    # NumPy compares item by item, and gives an array.
    if any(map(sym.is_array, sides)) and not further and not isinstance(ops[0], _IDENTITY_AND_MEMBERSHIP):
        return compare_arrays(evaluator, type(ops[0]), *sides)
    with evaluator.read_only("in a chain of comparisons"):  # Python may not get to these operands
        sides += map(evaluator.evaluate, further)
    # A chain is the conjunction of the comparisons between neighbours, and so uses its inner operands twice.
    _require_no_kept_view(evaluator, sym.tuple_of(*sides[1:-1]), evaluator.heap.next_serial)
    return smt.and_(*map(partial(compare_operands, evaluator), map(type, ops), sides, sides[1:]))


def _short_circuit(evaluator: Evaluator, op: ast.boolop, parts: Sequence[ast.expr]) -> Value:
    """Evaluate `and` or `or`. If the operands have different types, only the truth of the result is known."""
    first = evaluator.evaluate(parts[0])
    if len(parts) == 1:
        return first
    needs_rest = sym.to_bool(first) if isinstance(op, ast.And) else smt.not_(sym.to_bool(first))
    if needs_rest is smt.FALSE:
        return first
    with evaluator.assuming(needs_rest):
        rest = _short_circuit(evaluator, op, parts[1:])
    # `first` is the result only if it is true for `or`, or false for `and`, which simplifies it.
    if sym.is_boolean(first):
        first = smt.constant(isinstance(op, ast.Or))
    elif isinstance(first, sym.Maybe) and isinstance(op, ast.Or):
        first = first.value
    try:
        return sym.merge(needs_rest, rest, first)
    except Unsupported:
        test = smt.ite(needs_rest, sym.to_bool(rest), smt.constant(isinstance(op, ast.Or)))
        sites = tuple(find_sites(first, rest))
        heap_vars = tuple((name, evaluator.memory.get(name, x)) for site in sites for name, x in site.initial.items())
        return sym.TruthOnly(test, sites, heap_vars)


def _evaluate_dict(evaluator: Evaluator, keys: Sequence[ast.expr | None], values: Sequence[ast.expr]) -> Value:
    """Evaluate `{key: value, **other}`. If all keys are fixed strings, the result is a struct."""
    # `pairs` has the keys and values for a struct, with the key None for `**other` of unknown keys. `parts` has the
    # same entries as one small dict for each element, to be merged otherwise.
    pairs, parts = list[tuple[Value, Value]](), list[Value]()
    for key_node, value_node in zip(keys, values, strict=True):
        if key_node:
            pairs.append((evaluator.evaluate(key_node), evaluator.evaluate(value_node)))
            parts.append(sym.tuple_of(sym.tuple_of(*pairs[-1])))
        elif sym.is_a(other := evaluator.unwrap(evaluator.evaluate(value_node)), dict):
            pairs.append((None, other))
            parts.append(other)
        elif has_fixed_keys(other):
            pairs += zip(field_names(other.kind), other.items, strict=True)
            parts.append(other)
        else:
            raise Unsupported(f"** is applied to {sym.describe(other)}")
    if pairs and all(type(key) is str for key, _ in pairs):
        return make_keyed_struct(dict(pairs))
    return reduce(partial(merge_dicts, evaluator), map(partial(to_dict, evaluator), parts), SymCollection(dict, ()))


def make_closure(evaluator: Evaluator, node: Definition) -> Closure:
    """Create the value of a lambda or a local function, with its defaults."""
    spec = node.args
    # Pair each parameter with its default. The positional defaults belong to the last parameters.
    positional = [*spec.posonlyargs, *spec.args]
    defaults = list(zip(positional[len(positional) - len(spec.defaults) :], spec.defaults, strict=True))
    defaults += [(arg, default) for arg, default in zip(spec.kwonlyargs, spec.kw_defaults, strict=True) if default]
    return Closure(node, evaluator.scope, {arg.arg: evaluator.evaluate(default) for arg, default in defaults})


def _check_annotation(evaluator: Evaluator, node: ast.expr) -> None:
    """Raise Unsupported unless a type expression that Python evaluates here is a plain type."""
    local = [name for name in mentioned_names(node) if not evaluator.scope.is_global(name)]
    require_plain_type(node, evaluator.scope.function.__globals__, local)
