"""Represents the variables that a loop changes, for `buffer_loops` and `queue_scans`.

A loop may change `s.clock` and leave `s.me` alone, so a variable is split into *parts*, the leaf fields of its records
and tuples. A `prototype` is an earlier value of the variable, whose structure and types later ones follow.

A loop may also collect results, as in `out.append(p.message)`. To check that each iteration can deliver its own
results, the code after the loop runs on a list of unknown length and unknown items (`ResultLists`). It may map or
filter these one by one, as in `tuple(m for m in out)`, but not reorder or combine them.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cache, partial

from precede.models import Message, Packet, Signal
from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Symbol, Term
from . import shapes
from . import values as sym
from .algorithm import ME, NUMBER, SENDER, STATE
from .heap import as_constant
from .preconditions import are_confusable
from .protocol import FROM
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

PartPath = tuple[str | int, ...]
"""The name of a variable, followed by the indexes that lead to one of its parts: ("s", 1, 0) for `s[1][0]`."""
OPAQUE_ITEM = sym.Opaque("a result of an earlier iteration")
"""An item that no operation accepts."""


def _has_parts(value: Value) -> bool:
    if sym.is_a(value, tuple) and isinstance(value, SymTuple):
        return bool(value.items) and not sym.is_a(value.items[0], Message, Packet, Signal)
    return isinstance(value, SymTuple) and value.kind is not list


def split_parts(value: Value, path: PartPath = (), in_objects: bool = True) -> Iterator[tuple[PartPath, Value]]:
    """Yield the fields of nested records and tuples with their paths. A tuple of messages or packets is one part.
    Without `in_objects`, mutable objects are left out."""
    if not in_objects and sym.origins_of(value):
        return
    if _has_parts(value):
        for i, item in enumerate(value.items):
            yield from split_parts(item, (*path, i), in_objects)
    else:
        yield path, value


def split_like(value: Value, prototype: Value, path: PartPath) -> Iterator[tuple[PartPath, Value]]:
    """Split a value into parts as `prototype` is split. Raises Unsupported if its structure differs."""
    if isinstance(value, Unsupported):
        raise value
    if not _has_parts(prototype):
        yield path, value
    elif isinstance(value, SymTuple) and (value.kind, len(value.items)) == (prototype.kind, len(prototype.items)):
        for i, both in enumerate(zip(value.items, prototype.items, strict=True)):
            yield from split_like(*both, (*path, i))
    else:
        what = f"the loop turns {sym.describe(prototype)} into {sym.describe(value)}"
        raise Unsupported(what, "keep the type of each variable")


def with_parts(value: Value, new: Mapping[PartPath, Value], path: PartPath = ()) -> Value:
    """Return the value with the parts at some paths replaced."""
    if path in new or not _has_parts(value) or not any(at[: len(path)] == path for at in new):
        return new.get(path, value)
    return SymTuple(value.kind, tuple(with_parts(item, new, (*path, i)) for i, item in enumerate(value.items)))


def symbols_in(value: Value) -> frozenset[Symbol]:
    """Return the functions that a value mentions."""
    return frozenset().union(*(term.symbols for term in sym.terms_of(value)))


def recast(value: Value, prototype: Value) -> Value:
    """Convert the value to the classes of `prototype`, such as a tuple of tuples to a list of lists."""
    if sym.is_vector(value) and sym.is_vector(prototype):
        return sym.vector(prototype.kind, lambda p: recast(value.at(p), prototype.at(p)))
    if sym.is_padded(value) and sym.is_padded(prototype):
        return sym.pad(*map(recast, sym.unpad(value), sym.unpad(prototype)))
    if not isinstance(value, SymCollection) or not isinstance(prototype, SymCollection):
        return value
    ordered, distinct = value.ordered and prototype.ordered, value.distinct or value.kind not in sym.SETS
    found = tuple(b if ordered else b._replace(ahead=None) for b in value.branches)
    distinct = distinct and len(found) == 1
    same = SymCollection(prototype.kind, found, distinct=distinct, ordered=ordered, ascending=prototype.ascending)
    same = replace(same, is_heap=prototype.is_heap)
    return sym.with_default(same, prototype.default)


def variable_shape(value: Value) -> shapes.Shape:
    """Return the shape of a loop variable. A sequence counts as a queue, or as a set if its order is unknown."""
    if sym.is_a(value, *sym.SEQUENCES) and isinstance(value, SymCollection) and not (value.vector or value.padded):
        value = replace(value, kind=tuple if value.ordered else set, ascending=False)
    return shapes.infer_shape(value)


def arbitrary_like(prototype: Value, name: str, shape: shapes.Shape | None = None) -> Value:
    """Return an arbitrary value like `prototype`, or of a wider `shape`, without duplicates. Raises Unsupported."""
    return recast(shapes.arbitrary_value(shape or variable_shape(prototype), name), prototype)


def has_type_of(value: Value, prototype: Value) -> bool:
    """Return whether code that was executed for `prototype` is correct for the value too.

    It must have the same class, and be `ordered` or `ascending` if the prototype is: the code may rely on that.
    """
    if sym.is_vector(prototype):
        fits = sym.is_vector(value) and value.kind is prototype.kind
        return fits and has_type_of(value.at(smt.FIRST_PROCESS), prototype.at(smt.FIRST_PROCESS))
    if isinstance(prototype, SymCollection):
        fits = isinstance(value, SymCollection) and value.kind is prototype.kind
        fits = fits and (value.padded, value.default) == (prototype.padded, prototype.default)
        fits = fits and value.is_heap >= prototype.is_heap
        return fits and value.ordered >= prototype.ordered and value.ascending >= prototype.ascending
    return not isinstance(prototype, smt.Term) or (isinstance(value, smt.Term) and value.sort == prototype.sort)


def key_by_messages(shape: shapes.Shape, beside_message: bool = False) -> shapes.Shape:
    """Return the shape in which a Message and processes alone identify a stored entry. An iteration that changes the
    `count` of `(message, count)` then updates that entry, instead of making another one."""
    if isinstance(shape, shapes.Entries) and shape.kind is dict and isinstance(shape.item, shapes.Fields):
        key, _ = shape.item.parts
        if not has_message(key):  # the numbers of the key are all that identifies the entry
            return shape
    if isinstance(shape, shapes.Entries) and shape.item and not beside_message and has_message(shape.item):
        return replace(shape, item=key_by_messages(shape.item, True))
    if isinstance(shape, shapes.Fields) and shape.kind is not Message:
        return replace(shape, parts=tuple(key_by_messages(part, beside_message) for part in shape.parts))
    is_field = beside_message and isinstance(shape, shapes.Scalar) and shape.sort in (smt.INT, smt.BOOL)
    return replace(shape, is_key=False) if is_field and isinstance(shape, shapes.Scalar) else shape


def has_message(shape: shapes.Shape) -> bool:
    """Return whether the shape is a Message, or a record that has one outside its collections."""
    return isinstance(shape, shapes.Fields) and (shape.kind is Message or any(map(has_message, shape.parts)))


def repeat_with_marker(branch: Branch, name: str) -> Branch:
    """Repeat each item of the branch any number of times. A new predicate `name`, the *marker*, says at which positions
    there is a repetition; finding it in a later value shows that its items came from here."""
    bound = (smt.fresh(smt.INT), *branch.bound)
    ahead = Symbol(f"{name}.ahead", tuple(x.sort for x in bound) * 2, smt.BOOL)
    return Branch(bound, smt.and_(Symbol(name, (smt.INT,), smt.BOOL)(bound[0]), branch.test), branch.item, ahead)


def opaque_sequence(kind: type, name: str) -> SymCollection:
    """Return a list or a tuple to which code may append, but whose items it cannot use."""
    return SymCollection(kind, (repeat_with_marker(Branch((), smt.TRUE, OPAQUE_ITEM), name),), ordered=True)


def diff_sequence(before: SymCollection, after: Value) -> tuple[smt.Term, list[Branch]]:
    """Compare a one-branch sequence with its later value; return the test of the kept items, and the appended ones.

    After `xs.append(y)`, for example, the test is that of `before`, and there is one appended branch, for y. Raises
    Unsupported if the sequence has changed in another way.
    """
    (old,) = before.branches
    keep_tests, added = list[smt.Term](), list[Branch]()
    error = Unsupported("the loop reorders or replaces the items of a list", "append to it, or leave items out")
    if not sym.is_a(after, before.kind):
        raise error
    for branch in sym.branches(after):
        if branch.ahead != old.ahead or len(branch.bound) != len(old.bound):
            added.append(branch)
            continue
        # The branch has the order of the old items, so it must consist of those, unchanged and with none before them.
        old_variables = dict(zip(branch.bound, old.bound, strict=True))
        test, item = sym.substitute(sym.tuple_of(branch.test, branch.item), old_variables).items
        is_preceded = smt.or_(*(smt.exists(old.bound, x) for x in keep_tests), *(b.test for b in added))
        is_same = item is old.item or (OPAQUE_ITEM not in (item, old.item) and is_valid(sym.equal(item, old.item)))
        if not is_same or are_confusable(item, old.item) or not is_valid(smt.not_(smt.and_(is_preceded, test))):
            raise error
        keep_tests.append(test)
    return smt.or_(*keep_tests), added


def appended_items(before: SymCollection, after: Value) -> list[Branch]:
    """Return the items that code has appended to an `opaque_sequence`. Raises Unsupported for any other change."""
    if not before.branches:
        return list(sym.branches(after))
    keep_test, added = diff_sequence(before, after)
    if not is_valid(smt.eq(keep_test, before.branches[0].test)):
        raise Unsupported(
            "the loop removes or reorders results of earlier iterations", "only append to the list of results"
        )
    return added


def free_variables(value: Value) -> list[smt.Term]:
    """Return the variables of a value that none of its collections binds."""
    if isinstance(value, SymCollection):
        found = [x for b in value.branches for x in free_variables(sym.tuple_of(b.test, b.item)) if x not in b.bound]
    elif isinstance(value, SymTuple | sym.Maybe):
        parts = value.items if isinstance(value, SymTuple) else vars(value).values()
        found = [x for part in parts for x in free_variables(part)]
    else:
        found = [x for term in sym.terms_of(value) for x in term.free]
    return list(dict.fromkeys(found))


VARIABLE_PREFIX, RESULT_PREFIX = "loop variable ", "loop result "
"""Prefixes of the symbols for a variable after any number of iterations, and for a list of results."""
RESULT_ADVICE = "append each message or packet to one list, and put that list into the Step"
_BEFORE_LOOP, _ORDER_LOST = -1, -2
"""Stand in for the number of a path: for items from before the loop, and for items whose order is no longer known."""


class ResultLists:
    """Hides the items that iterations append, and restores them in the Step that the method returns.

    Say an iteration appends `p.message`. Its value differs between iterations, so `abstract` gives the code after the
    loop the list `item(i) for i if marker(i)`, with new functions `item` and `marker` of a position i. `by_iteration`
    then finds the marker in the Step, checks that the result at i reads `item` at i only, and puts `p.message` back.
    """

    def __init__(self) -> None:
        self._definitions: dict[Symbol, Term] = {}

    def abstract(self, added: Branch, path: int) -> Branch:
        """Return the items that any number of iterations append, if each takes this path through the loop's body."""
        free = free_variables(SymCollection(object, (added,)))
        repeated = repeat_with_marker(added._replace(test=smt.TRUE), f"{RESULT_PREFIX}{path}")

        @cache
        def hide(term: Term) -> Term:
            """Replace a term that may differ between iterations by a new function of the position."""
            varies = any(symbol.name.startswith((STATE, VARIABLE_PREFIX, RESULT_PREFIX)) for symbol in term.symbols)
            if not varies and term.free.keys() & free <= {ME, SENDER, NUMBER, FROM}:
                return term
            if number := smt.as_process(term):  # it must stay recognisable as the number of a process
                return smt.plus(smt.RANK(hide(number.process)), number.offset)
            args = (repeated.bound[0], *(x for x in term.free if x not in free))
            symbol = Symbol(f"{RESULT_PREFIX}item {len(self._definitions)}", tuple(x.sort for x in args), term.sort)
            self._definitions[symbol] = smt.substitute(term, dict(zip(args, symbol.axes, strict=True)))
            return symbol(*args)

        item = sym.map_terms(as_constant(added.item), hide)
        return repeated._replace(test=smt.and_(repeated.test, hide(added.test)), item=item)

    def by_iteration(self, results: Value, paths: int) -> list[SymCollection]:
        """Return the packets or the messages of the Step that each path through the body adds. Raises Unsupported."""
        # Each path was appended twice, so that a reordering shows; the second ones are numbered from `paths` on.
        found, order = [list[Branch]() for _ in range(2 * paths)], []
        for branch in sym.branches(results):
            parts = smt.conjuncts(branch.test)
            # The name of a marker is RESULT_PREFIX and the number of its path.
            markers = (x for x in parts if x.op == "apply" and x.data.name.removeprefix(RESULT_PREFIX).isdigit())
            marker = next(markers, None)
            rest = sym.tuple_of(smt.and_(*(x for x in parts if x is not marker)), branch.item)
            hidden = [symbol for symbol in symbols_in(rest) if symbol.name.startswith((RESULT_PREFIX, VARIABLE_PREFIX))]
            for read in (read for term in sym.terms_of(rest) for read in smt.find_applications(term, hidden)):
                if not marker or read.data not in self._definitions or read.args[:1] != marker.args:
                    what = "what the step transmits or delivers depends on several iterations of the loop"
                    raise Unsupported(what, RESULT_ADVICE)
            # `order` lists the paths in the order of their items. The order of signals is not checked.
            path = int(marker.data.name.removeprefix(RESULT_PREFIX)) if marker else _BEFORE_LOOP
            if not sym.is_a(branch.item, Signal):
                order.append(path if branch.ahead or not marker else _ORDER_LOST)
            if marker:
                test, item = sym.map_terms(rest, partial(smt.expand, definitions=self._definitions)).items
                found[path].append(Branch(tuple(x for x in branch.bound if x not in marker.args), test, item))
        if order != sorted(order) or _ORDER_LOST in order:
            raise Unsupported("the results of the loop are put into another order", RESULT_ADVICE)
        return [SymCollection(tuple, tuple(branches)) for branches in found[:paths]]
