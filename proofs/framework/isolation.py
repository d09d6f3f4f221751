"""Copy formulas into a Z3 context that does not depend on anything the process did before.

Z3's search depends on the numbers of terms, on the names of the constants that it invents, and on the order in which
sorts were declared. A new context numbers terms anew, but `translate` carries the other two over from the old context.
So each formula is rebuilt, node by node, in a *staging* context where no solver ever runs, and translated from there.

A wrong copy could make a false formula provable. Therefore a node's constructor is used only after it has given back
that very node in the original context; Z3 shares equal terms, so this is a comparison of pointers. Formulas that fail
this test, or use other theories than integers and uninterpreted functions, are left to Z3's own `translate`.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

import z3

Handle = Any
"""A pointer of Z3's C interface: a context, term, sort or function. Python's wrappers are many times slower."""
Constructor = Callable[[Handle, Sequence[Handle]], Handle]
"""Builds a node in a context from its parts, which are in the same context."""

MAX_CACHED_NODES = 500_000
"""Beyond this number, the cache is dropped to free memory. That changes no result."""


def isolate(formulas: Sequence[z3.BoolRef]) -> list[z3.BoolRef]:
    """Return one or more formulas in a new context. Equal formulas give Z3 the same problem in every process."""
    source = formulas[0].ctx
    if len(_copier_for(source).nodes) > MAX_CACHED_NODES:
        _copier_for.cache_clear()
    try:
        copies = _copier_for(source).stage(formulas)
    except _NotRebuilt:
        copies = formulas
    context = z3.Context()
    return [copy.translate(context) for copy in copies]


class _NotRebuilt(Exception):
    """No constructor gives back this node."""


@dataclass(eq=False, slots=True)
class _Node:
    """A term, sort or function of the original context, with the names of the uninterpreted sorts that it uses."""

    construct: Constructor
    parts: list[_Node]  # what `construct` takes: arguments, sorts, or the body of a quantifier
    sorts: frozenset[str]


@dataclass
class _Stage:
    """A staging context, with the nodes that are already rebuilt in it."""

    keep_alive: z3.AstVector  # belongs to the context, and refers to each copy so that Z3 does not free it
    copies: dict[_Node, Handle] = field(default_factory=dict)

    def build(self, node: _Node) -> Handle:
        """Return the node's copy in this context."""
        if node not in self.copies:
            context = self.keep_alive.ctx.ref()
            self.copies[node] = node.construct(context, [self.build(part) for part in node.parts])
            z3.Z3_ast_vector_push(context, self.keep_alive.vector, self.copies[node])
        return self.copies[node]


class _Copier:
    """Rebuilds the formulas of one context. Most conditions share their hypotheses, so nodes are cached."""

    def __init__(self, source: z3.Context) -> None:
        self.nodes: dict[int, _Node] = {}  # by address, which `_keep_alive` prevents Z3 from using again
        self._keep_alive = z3.AstVector(ctx=source)
        self._stages: dict[frozenset[str], _Stage] = {}  # by the names of the uninterpreted sorts that they declare

    def stage(self, formulas: Sequence[z3.BoolRef]) -> Sequence[z3.BoolRef]:
        """Return copies in the staging context that has just their sorts, declared in alphabetical order."""
        if any(formula.ctx is not self._keep_alive.ctx for formula in formulas):
            raise _NotRebuilt
        try:
            nodes = [self._read(formula.as_ast()) for formula in formulas]
            stage = self._stage_for(frozenset().union(*(node.sorts for node in nodes)))
            handles = [stage.build(node) for node in nodes]
        except RecursionError:
            raise _NotRebuilt from None
        return [z3.BoolRef(handle, stage.keep_alive.ctx) for handle in handles]

    def _stage_for(self, sorts: frozenset[str]) -> _Stage:
        if sorts not in self._stages:
            self._stages[sorts] = stage = _Stage(z3.AstVector(ctx=z3.Context()))
            for name in sorted(sorts):
                stage.keep_alive.push(z3.DeclareSort(name, stage.keep_alive.ctx))
        return self._stages[sorts]

    def _read(self, handle: Handle) -> _Node:
        """Return the node at this address. Raises _NotRebuilt unless its constructor gives it back."""
        if handle.value not in self.nodes:
            context = self._keep_alive.ctx.ref()
            construct, parts, sorts = _take_apart(context, handle)
            nodes = [self._read(part) for part in parts]
            if construct(context, parts).value != handle.value:
                raise _NotRebuilt
            z3.Z3_ast_vector_push(context, self._keep_alive.vector, handle)
            self.nodes[handle.value] = _Node(construct, nodes, _unite(sorts, *(node.sorts for node in nodes)))
        return self.nodes[handle.value]


# One copier per source context; in practice there is only Z3's main context.
_copier_for = lru_cache(maxsize=1)(_Copier)


@lru_cache(maxsize=1024)
def _unite(*sets: frozenset[str]) -> frozenset[str]:
    """Return the union. The cache lets nodes share it."""
    return frozenset().union(*sets)


def _take_apart(context: Handle, node: Handle) -> tuple[Constructor, list[Handle], frozenset[str]]:
    """Return a node's constructor, its parts, and its name if it is an uninterpreted sort."""
    kind = z3.Z3_get_ast_kind(context, node)
    if kind == z3.Z3_SORT_AST:
        return _take_sort_apart(context, node)
    if kind not in _TERM_READERS:
        raise _NotRebuilt
    return *_TERM_READERS[kind](context, node), frozenset()


def _take_sort_apart(context: Handle, sort: Handle) -> tuple[Constructor, list[Handle], frozenset[str]]:
    kind = z3.Z3_get_sort_kind(context, sort)
    if kind == z3.Z3_BOOL_SORT:
        return lambda c, _: z3.Z3_mk_bool_sort(c), [], frozenset()
    if kind == z3.Z3_INT_SORT:
        return lambda c, _: z3.Z3_mk_int_sort(c), [], frozenset()
    if kind != z3.Z3_UNINTERPRETED_SORT:
        raise _NotRebuilt
    name = _read_name(context, z3.Z3_get_sort_name(context, sort))
    return lambda c, _: z3.Z3_mk_uninterpreted_sort(c, z3.Z3_mk_string_symbol(c, name)), [], frozenset({name})


def _read_name(context: Handle, symbol: Handle) -> str:
    """Return a declared name. Numbers and names with "!" are refused: Z3 could invent the same in the new context."""
    if z3.Z3_get_symbol_kind(context, symbol) != z3.Z3_STRING_SYMBOL:
        raise _NotRebuilt
    name: str = z3.Z3_get_symbol_string(context, symbol)
    if "!" in name:
        raise _NotRebuilt
    return name


def _array(kind: Any, handles: Sequence[Handle]) -> tuple[int, Any]:
    """Return the length and the C array, as Z3's functions take them."""
    return len(handles), (kind * len(handles))(*(handle.value for handle in handles))


# Each `_read_` function below takes one kind of node apart, into its constructor and its parts. `c` is the context in
# which the constructor builds.
def _read_function(context: Handle, function: Handle) -> tuple[Constructor, list[Handle]]:
    name = _read_name(context, z3.Z3_get_decl_name(context, function))
    domain = [z3.Z3_get_domain(context, function, k) for k in range(z3.Z3_get_arity(context, function))]

    def construct(c: Handle, parts: Sequence[Handle]) -> Handle:
        result, *arguments = parts
        return z3.Z3_mk_func_decl(c, z3.Z3_mk_string_symbol(c, name), *_array(z3.Sort, arguments), result)

    return construct, [z3.Z3_get_range(context, function), *domain]


def _read_application(context: Handle, term: Handle) -> tuple[Constructor, list[Handle]]:
    function = z3.Z3_get_app_decl(context, term)
    arguments = [z3.Z3_get_app_arg(context, term, k) for k in range(z3.Z3_get_app_num_args(context, term))]
    operator = z3.Z3_get_decl_kind(context, function)
    if operator == z3.Z3_OP_UNINTERPRETED:
        return _apply, [function, *arguments]
    if operator not in _OPERATORS:
        raise _NotRebuilt
    return _OPERATORS[operator], arguments


def _apply(context: Handle, parts: Sequence[Handle]) -> Handle:
    function, *arguments = parts
    return z3.Z3_mk_app(context, function, *_array(z3.Ast, arguments))


def _read_numeral(context: Handle, term: Handle) -> tuple[Constructor, list[Handle]]:
    sort = z3.Z3_get_sort(context, term)
    if z3.Z3_get_sort_kind(context, sort) != z3.Z3_INT_SORT:
        raise _NotRebuilt
    digits = z3.Z3_get_numeral_string(context, term)
    return lambda c, parts: z3.Z3_mk_numeral(c, digits, parts[0]), [sort]


def _read_variable(context: Handle, term: Handle) -> tuple[Constructor, list[Handle]]:
    index = z3.Z3_get_index_value(context, term)
    return lambda c, parts: z3.Z3_mk_bound(c, index, parts[0]), [z3.Z3_get_sort(context, term)]


def _read_quantifier(context: Handle, term: Handle) -> tuple[Constructor, list[Handle]]:
    """Bound variables are de Bruijn indexes, so none can be captured. Their names are only labels."""
    is_forall, weight = z3.Z3_is_quantifier_forall(context, term), z3.Z3_get_quantifier_weight(context, term)
    if z3.Z3_is_lambda(context, term):
        raise _NotRebuilt
    places = range(z3.Z3_get_quantifier_num_bound(context, term))
    names = [_read_name(context, z3.Z3_get_quantifier_bound_name(context, term, k)) for k in places]

    def construct(c: Handle, parts: Sequence[Handle]) -> Handle:
        body, *sorts = parts
        _, labels = _array(z3.Symbol, [z3.Z3_mk_string_symbol(c, name) for name in names])
        unnamed, no_patterns = z3.Z3_mk_string_symbol(c, ""), (0, None, 0, None)
        return z3.Z3_mk_quantifier_ex(
            c, is_forall, weight, unnamed, unnamed, *no_patterns, *_array(z3.Sort, sorts), labels, body
        )

    sorts = [z3.Z3_get_quantifier_bound_sort(context, term, k) for k in places]
    return construct, [z3.Z3_get_quantifier_body(context, term), *sorts]


def _fixed_arity(make: Callable[..., Handle], arity: int) -> Constructor:
    def construct(context: Handle, parts: Sequence[Handle]) -> Handle:
        if len(parts) != arity:
            raise _NotRebuilt
        return make(context, *parts)

    return construct


def _any_arity(make: Callable[..., Handle]) -> Constructor:
    return lambda context, parts: make(context, *_array(z3.Ast, parts))


_TERM_READERS = {
    z3.Z3_FUNC_DECL_AST: _read_function,
    z3.Z3_APP_AST: _read_application,
    z3.Z3_NUMERAL_AST: _read_numeral,
    z3.Z3_VAR_AST: _read_variable,
    z3.Z3_QUANTIFIER_AST: _read_quantifier,
}
_OPERATORS = {
    z3.Z3_OP_TRUE: _fixed_arity(z3.Z3_mk_true, 0),
    z3.Z3_OP_FALSE: _fixed_arity(z3.Z3_mk_false, 0),
    z3.Z3_OP_NOT: _fixed_arity(z3.Z3_mk_not, 1),
    z3.Z3_OP_AND: _any_arity(z3.Z3_mk_and),
    z3.Z3_OP_OR: _any_arity(z3.Z3_mk_or),
    z3.Z3_OP_XOR: _fixed_arity(z3.Z3_mk_xor, 2),
    z3.Z3_OP_IMPLIES: _fixed_arity(z3.Z3_mk_implies, 2),
    z3.Z3_OP_ITE: _fixed_arity(z3.Z3_mk_ite, 3),
    z3.Z3_OP_EQ: _fixed_arity(z3.Z3_mk_eq, 2),
    z3.Z3_OP_DISTINCT: _any_arity(z3.Z3_mk_distinct),
    z3.Z3_OP_LE: _fixed_arity(z3.Z3_mk_le, 2),
    z3.Z3_OP_LT: _fixed_arity(z3.Z3_mk_lt, 2),
    z3.Z3_OP_GE: _fixed_arity(z3.Z3_mk_ge, 2),
    z3.Z3_OP_GT: _fixed_arity(z3.Z3_mk_gt, 2),
    z3.Z3_OP_ADD: _any_arity(z3.Z3_mk_add),
    z3.Z3_OP_SUB: _any_arity(z3.Z3_mk_sub),
    z3.Z3_OP_MUL: _any_arity(z3.Z3_mk_mul),
    z3.Z3_OP_UMINUS: _fixed_arity(z3.Z3_mk_unary_minus, 1),
    z3.Z3_OP_IDIV: _fixed_arity(z3.Z3_mk_div, 2),
    z3.Z3_OP_MOD: _fixed_arity(z3.Z3_mk_mod, 2),
}
