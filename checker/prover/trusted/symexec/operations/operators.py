"""The binary operators and comparisons of Python's built-in types: numbers, sets, dicts and sequences.

    t + 1               an SMT term
    S - T               the items of S, under the further condition that they are not in T
    (a, b) < (c, d)     the formula `b < d if a == c else a < c`

An operator that has no exact formula, such as `/`, is refused.
"""

import ast
from collections.abc import Callable
from typing import Any

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import has_fixed_keys
from ..values import SETS, Branch, EnumWord, SymCollection, SymTuple, Value
from ..values.fixed_size import lift_length
from ..values.preconditions import order_key, require_data, require_hashable, require_one_type
from .array_values import require_no_boolean
from .dicts import is_counter, is_defaultdict, merge_dicts, to_dict
from .iteration import iterate, to_set
from .sequences import add_sequences, repeat_sequence

ARITHMETIC = {ast.Add: "+", ast.Sub: "-", ast.Mult: "*", ast.FloorDiv: "div", ast.Mod: "mod"}
"""The SMT operator for each Python operator on integers."""
COUNTER_OPERATORS = {ast.Add: "+", ast.Sub: "-", ast.BitOr: "max", ast.BitAnd: "min"}
"""What each operator on two Counters does with the two counts of a key."""
MAX_BASE, MAX_EXPONENT = 2**16, 128
"""The largest constant power that is computed. It covers the moduli of all machine words, and stays quick."""


def builtin_binary(evaluator: Evaluator, op: type[ast.operator], a: Value, b: Value) -> Value:
    """Evaluate the binary operation `a op b`. The keys of a dict count as a set."""
    a, b = evaluator.unwrap(a), evaluator.unwrap(b)
    if sym.is_a(a, sym.Keys) or sym.is_a(b, sym.Keys):
        a, b = (to_set(evaluator, x, set) if sym.is_a(x, sym.Keys, *SETS) else x for x in (a, b))
    result: Value  # None if the operator is not supported for these operands
    if isinstance(a, Term) and isinstance(b, Term):
        result = _combine_scalars(op, a, b)
    elif sym.is_a(a, *SETS) and sym.is_a(b, *SETS):
        result = _combine_sets(evaluator, op, a, b)
    elif sym.is_a(a, dict) and sym.is_a(b, dict) and op is not ast.Mult:
        result = _combine_dicts(evaluator, op, a, b)
    elif op is ast.Mult:
        row, times = (b, a) if isinstance(a, Term) else (a, b)
        result = repeat_sequence(row, lift_length(times, evaluator.translation.size))
    else:
        result = add_sequences(evaluator, a, b) if op is ast.Add else None
    if result is None:
        sign = ast.unparse(ast.BinOp(ast.Name(""), op(), ast.Name(""))).strip()
        raise Unsupported(f"{sign} is applied to {sym.describe(a)} and {sym.describe(b)}")
    return result


def _combine_scalars(op: type[ast.operator], a: Term, b: Term) -> Term | None:
    """Evaluate `a op b` for numbers or Booleans; return None if linear arithmetic cannot express it."""
    if op in (ast.BitAnd, ast.BitOr) and a.sort == b.sort == smt.BOOL:
        return smt.and_(a, b) if op is ast.BitAnd else smt.or_(a, b)
    if op is ast.Pow and a.op == b.op == "const" and 0 <= b.data <= MAX_EXPONENT and abs(a.data) <= MAX_BASE:
        return smt.constant(int(a.data**b.data))
    # A neighbour on a ring, as in `(me - 2) % processes`. `as_process` recognises "the number of a process, from 1 to
    # n, plus an offset". With these offsets `a` is from -1 to n, so it wraps around at most once.
    if op is ast.Mod and b is smt.PROCESS_COUNT and (number := smt.as_process(a)) and -2 <= number.offset <= 0:
        return smt.ite(smt.lt(a, smt.ZERO), smt.arithmetic("+", a, b), smt.ite(smt.eq(a, b), smt.ZERO, a))
    # Python's `//` and `%` agree with SMT's `div` and `mod` for a positive divisor, which also cannot raise.
    if op in ARITHMETIC and (op not in (ast.FloorDiv, ast.Mod) or (b.op == "const" and b.data > 0)):
        return smt.arithmetic(ARITHMETIC[op], sym.to_int(a), sym.to_int(b))
    return None


def _combine_sets(evaluator: Evaluator, op: type[ast.operator], a: SymCollection, b: SymCollection) -> Value:
    """Evaluate `a op b` for two sets; return None for an operator that sets lack.

    A union has the branches of both sets. An intersection or a difference has those of a, with `item in b` or its
    negation added to their tests.
    """
    if op is ast.BitOr:
        return SymCollection(a.kind, (*sym.branches(a), *sym.branches(b)))
    if op is ast.BitXor:
        return evaluator.binary(ast.BitOr, evaluator.binary(ast.Sub, a, b), evaluator.binary(ast.Sub, b, a))
    if op is ast.BitAnd:
        # Python may keep the item of either set, which matters if equal items differ in type, as 1 and True.
        require_one_type(a, b)
        return SymCollection(a.kind, sym.filter_branches(a, lambda item: sym.contains(b, item)))
    if op is ast.Sub:
        return SymCollection(a.kind, sym.drop_branches(a, lambda item: sym.contains(b, item)))
    return None


def _combine_dicts(evaluator: Evaluator, op: type[ast.operator], a: SymCollection, b: SymCollection) -> Value:
    """Evaluate `a op b` for two dicts; return None for an operator that they lack."""
    if op in COUNTER_OPERATORS and is_counter(a) and is_counter(b):
        return _combine_counters(evaluator, COUNTER_OPERATORS[op], a, b)
    if op is ast.BitOr:
        # The result is a defaultdict if either operand is one, unless the left one is an OrderedDict or a frozendict.
        if evaluator.translation.uses_ordered_dicts and is_defaultdict(b) and not is_defaultdict(a):
            raise Unsupported("| joins a defaultdict to what may be an OrderedDict")
        defaults = (x.default for x in (a, b) if is_defaultdict(x))
        default = sym.FROZEN if sym.is_frozen_dict(a) else next(defaults, None)
        return sym.with_default(merge_dicts(evaluator, to_dict(evaluator, a), to_dict(evaluator, b)), default)
    return None


def _combine_counters(evaluator: Evaluator, op: str, a: SymCollection, b: SymCollection) -> SymCollection:
    """Apply the arithmetic operation to the two counts of each key, and keep the positive results."""
    require_one_type(to_set(evaluator, a), to_set(evaluator, b))
    for entry in (*sym.direct_parts(a), *sym.direct_parts(b)):
        require_no_boolean(evaluator, sym.value_of(entry), "a count")
    keys = iterate(evaluator, evaluator.binary(ast.BitOr, to_set(evaluator, a), to_set(evaluator, b)))
    entries = []
    for bound, test, key, _ in sym.branches(keys):
        count = smt.arithmetic(op, *(sym.to_int(evaluator.item(x, key)) for x in (a, b)))
        entries.append(Branch(bound, smt.and_(test, smt.lt(smt.ZERO, count)), sym.tuple_of(key, count)))
    return sym.with_default(SymCollection(dict, tuple(entries), distinct=True), a.default)


def builtin_compare(evaluator: Evaluator, op: type[ast.cmpop], a: Value, b: Value) -> Term:
    """Return the formula for the comparison `a op b`."""
    # Reduce the ten operators to five: is, in, ==, < and <=.
    opposite: dict[Any, Any] = {ast.NotEq: ast.Eq, ast.NotIn: ast.In, ast.IsNot: ast.Is}
    if op in opposite:
        return smt.not_(evaluator.compare(opposite[op], a, b))
    if op in (ast.Gt, ast.GtE):
        return evaluator.compare(ast.Lt if op is ast.Gt else ast.LtE, b, a)
    if op is ast.Is:
        return _compare_identity(a, b)
    require_data(sym.tuple_of(a, None if op is ast.In else b), "compared")  # refuses functions, iterators and the like
    if op is ast.In:
        return _test_membership(evaluator, a, b)
    if op is ast.Eq:
        if any(isinstance(x, sym.Maybe) and sym.is_array(x.value) for x in (a, b)):
            raise Unsupported("== is applied to an array or None")
        return sym.equal(a, b)
    return _compare_order(evaluator, op, evaluator.unwrap(a), evaluator.unwrap(b))


def _compare_identity(a: Value, b: Value) -> Term:
    """Return the formula `a is b`. One side must be None or a member of an Enum (an EnumWord), which are singletons."""
    if a is None or b is None:
        is_not_none, _ = sym.split_optional(b if a is None else a)
        return smt.not_(is_not_none)
    if not any(isinstance(x, EnumWord) for x in (a, b)):
        raise Unsupported("`is` compares with something other than None or a member of an Enum")
    return sym.equal(a, b)


def _test_membership(evaluator: Evaluator, item: Value, container: Value) -> Term:
    if sym.is_array(container):
        raise Unsupported("`in` searches an array")
    container = evaluator.unwrap(container)
    # A search in a set or a dict hashes the item, which raises an error for a list. Such code is refused.
    if sym.is_a(container, dict, sym.Keys, sym.Mixed, *SETS):  # `Mixed`: its class varies, so it may be a set
        is_set_in_set = sym.is_a(item, set) and container.kind in SETS  # Python looks for the equal frozenset
        require_hashable(to_set(evaluator, item) if is_set_in_set else item)
    elif has_fixed_keys(container):
        require_hashable(item)
    elif sym.is_a(container, sym.ITERABLE_ONLY) and sym.is_sequence(item) and len(item.items) == 2:
        require_hashable(item.items[0])  # it may be `d.items()`, which looks the key up
    if type(item) is type(container) is str:
        return smt.constant(item in container)
    return sym.contains(evaluator.members(container), item)


def _compare_order(evaluator: Evaluator, op: type[ast.cmpop], a: Value, b: Value) -> Term:
    """Return the formula `a < b` or `a <= b`, for sets, sequences of known length, ordered dataclasses or numbers."""
    if sym.is_a(a, *SETS) and sym.is_a(b, *SETS):
        return smt.and_(sym.subset(a, b), smt.not_(sym.subset(b, a)) if op is ast.Lt else smt.TRUE)
    if isinstance(a, SymTuple) and sym.is_a(b, a.kind):  # a dataclass compares the tuple of its fields
        a, b = order_key(a), order_key(b)
    # Lexicographic order: the first unequal items decide; if one side runs out, the lengths do.
    if sym.is_sequence(a) and sym.is_sequence(b) and (a.kind is list) == (b.kind is list):
        if not a.items or not b.items:
            return evaluator.compare(op, smt.constant(len(a.items)), smt.constant(len(b.items)))
        rest = evaluator.compare(op, sym.tuple_of(*a.items[1:]), sym.tuple_of(*b.items[1:]))
        return smt.ite(sym.equal(a.items[0], b.items[0]), rest, evaluator.compare(op, a.items[0], b.items[0]))
    return (smt.lt if op is ast.Lt else smt.le)(sym.to_int(a), sym.to_int(b))


def operator_handler(op: Any) -> Callable[[Evaluator, Value, Value], Value]:
    """Return a binary operator or a comparison as a function, for `operator.add`, `numpy.less` and the like."""
    if issubclass(op, ast.cmpop):
        return lambda evaluator, a, b: evaluator.compare(op, a, b)
    return lambda evaluator, a, b: evaluator.binary(op, a, b)
