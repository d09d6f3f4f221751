"""Symbolic execution of Python's operators: arithmetic, comparison, indexing, slicing and iteration.

Where an operation may raise an error, it records an obligation: a side condition that the proof must establish. A
`SymTuple` has a known length. A `SymCollection` is a union of *branches*, each a comprehension `item for bound if
test`. A *vector* has one item per process, and `RANK(p)` is the number of process p, from 1.

For example, `V[k - 1]` for a vector is the item of process k, with the obligation that k is from 1 to n. A *padded*
sequence has n + 1 items, so that `V[k]` is that item. An operation that has no exact formula raises Unsupported.
"""

from __future__ import annotations

import ast
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from itertools import count
from typing import Any, NamedTuple

from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import values as sym
from .classes import field_names, is_dict_record
from .heap import CHANGE_ADVICE, Heap, Site, as_constant, find_ancestors
from .item_order import HeadChoices, begins_with_variables, last_item, leaves
from .preconditions import order_key, require_data, require_eager, require_hashable, require_one_type
from .rewrite_advice import operator_advice
from .scopes import OneShotIterator
from .shapes import Entries, arbitrary_value, deduplicate, infer_shape
from .values import SETS, Branch, EnumWord, SymCollection, SymTuple, Transient, Unsupported, Value

ARITHMETIC = {ast.Add: "+", ast.Sub: "-", ast.Mult: "*", ast.FloorDiv: "div", ast.Mod: "mod"}
COUNTER_OPERATORS = {ast.Add: "+", ast.Sub: "-", ast.BitOr: "max", ast.BitAnd: "min"}
MAX_BASE, MAX_EXPONENT = 2**16, 128
"""The largest constant power that is computed. It covers the moduli of all machine words, and stays quick."""
ONLY_ONE = "only one item can come first"
UNKNOWN_KEYS = "keys that were read"
"""The prefix of the predicates that stand for the keys which reading has added to a defaultdict."""
_serial = count()
SLICE_ADVICE = "replace the item of process k with (*V[: k - 1], item, *V[k:]), or use a comprehension"


Catcher = Callable[[type[Exception], Term], None]
"""Tells a `try` statement that an exception is raised under a condition."""


class Obligation(NamedTuple):
    """A side condition without which the code at `location` raises an error, or differs from its formulas."""

    formula: Term
    text: str
    location: tuple[str, int]


@dataclass(eq=False)
class Slice(Transient):
    """The value `vector[start:stop]`, followed by the items `then`."""

    vector: SymCollection
    start: Term | None
    stop: Term | None
    then: tuple[Value, ...] = ()
    noun = "a slice of a tuple over the processes"

    def items(self) -> SymCollection:
        """Return the items, without their order."""
        p = smt.fresh(smt.PROCESS)
        start, stop = (
            smt.ite(smt.lt(end, smt.ZERO), smt.arithmetic("+", smt.PROCESS_COUNT, end), end)
            for end in (self.start or smt.ZERO, self.stop or smt.PROCESS_COUNT)
        )
        inside = Branch((p,), smt.and_(smt.lt(start, smt.RANK(p)), smt.le(smt.RANK(p), stop)), self.vector.at(p))
        return SymCollection(self.vector.kind, (inside, *sym.branches(sym.tuple_of(*self.then))))


class Operators:
    """The lowest layer of the interpreter. `path` is the path condition of the current code."""

    def __init__(self) -> None:
        self.path = smt.TRUE  # the condition under which the current code runs
        self.location = ("", 0)
        self.obligations: list[Obligation] = []
        self.iterators: list[OneShotIterator] = []
        self.depth = 0  # the number of enclosing loops that are executed for an arbitrary item
        self.loop_variables: tuple[Term, ...] = ()  # their variables
        self.heap = Heap()
        self._all_keys: dict[Site, SymCollection] = {}  # the last result of `with_all_keys` for each defaultdict
        self._iterated: dict[Site, SymCollection] = {}  # those of them that an enclosing loop goes through
        self._catch: Catcher | None = None
        self.choices: HeadChoices | None = None
        """The queue heads taken so far. None if the model has no buffers, relays or signals, and so no queues."""

    @contextmanager
    def assuming(self, test: Term, loop: tuple[Term, ...] | None = None) -> Iterator[None]:
        """Execute the block with `test` added to the path condition; in one more loop, if its variables are given."""
        before = self.path, self.depth, self.loop_variables
        self.path = smt.and_(self.path, test)
        if loop is not None:
            self.depth += 1
            self.loop_variables += loop
        try:
            with self.catching(self._catch if loop is None else None):
                yield
        finally:
            self.path, self.depth, self.loop_variables = before

    @contextmanager
    def read_only(self, reason: str, advice: str = CHANGE_ADVICE) -> Iterator[None]:
        """Refuse changes of the existing objects in the block, which Python may run at another time, or not once."""
        heap, before = self.heap, (self.heap.barrier, self.heap.barrier_reason, self.heap.barrier_advice)
        heap.barrier, heap.barrier_reason, heap.barrier_advice = heap.count, reason, advice
        try:
            with self.catching(None):
                yield
        finally:
            heap.barrier, heap.barrier_reason, heap.barrier_advice = before

    @contextmanager
    def catching(self, catch: Catcher | None) -> Iterator[None]:
        """Offer the exceptions of the block to `catch`. With None, the proof must show that there are none."""
        before, self._catch = self._catch, catch
        try:
            yield
        finally:
            self._catch = before

    def raise_unless(self, condition: Term, error: type[Exception], *args: Value) -> None:
        """Note that Python raises `error(*args)` exactly if the condition is false. The caller also `require`s it."""
        if self._catch:
            self.heap.error_arguments += args
            self._catch(error, smt.and_(self.path, smt.not_(condition)))

    @contextmanager
    def iterating(self, iterable: Value) -> Iterator[None]:
        """Execute the body of a loop. If it goes through a defaultdict or a view of one, reading must add no key."""
        before, is_lazy = self._iterated, isinstance(iterable, OneShotIterator)
        sites = iterable.reads if is_lazy else find_ancestors(iterable)
        self._iterated = before | {x: self._all_keys[x] for x in sites & self._all_keys.keys()}
        try:
            yield
        finally:
            self._iterated = before

    def track(self, value: Value) -> Value:
        """Return the value with an identity for each new object in it."""
        raise NotImplementedError

    def resolve(self, value: Value) -> Value:
        """Return the value with the current contents of its objects."""
        raise NotImplementedError

    def require(self, condition: Term, text: str) -> None:
        """Record the condition as a proof obligation, unless it is valid under the path condition."""
        formula = smt.implies(self.path, condition)
        if not is_valid(formula):
            self.obligations.append(Obligation(formula, text, self.location))

    def unwrap(self, value: Value) -> Value:
        """Return the value without its None case, and require that it is not None here."""
        if isinstance(value, sym.Maybe):
            self.require(value.test, "the value is not None")
            return value.value
        return value

    def make_iterator(self, items: Value) -> OneShotIterator:
        """Create an iterator over these items."""
        require_eager(items)
        self.iterators.append(OneShotIterator(items, self.depth, self.heap.count))
        return self.iterators[-1]

    def with_all_keys(self, value: Value, is_kept: bool = False) -> Value:
        """Return a dict as a collection with all its keys; any other value as it is.

        Reading a defaultdict adds a key, and is not modelled as a change. So any key may be there with the default.
        `is_kept` says that the result replaces the defaultdict's contents.
        """
        if isinstance(value, SymTuple) and is_dict_record(value.kind):
            pairs = map(sym.tuple_of, field_names(value.kind), value.items)
            return SymCollection(dict, tuple(Branch((), smt.TRUE, pair) for pair in pairs))
        if not is_defaultdict(value) or not value.branches:
            return value
        keys = tuple(b._replace(item=sym.key_of(b.item)) for b in value.branches)
        shape = infer_shape(self.to_set(SymCollection(object, keys)))
        assert isinstance(shape, Entries)
        # An unknown set stands for the keys that reading has added. Those that are not stored have the default.
        (extra,) = arbitrary_value(shape, f"{UNKNOWN_KEYS} {next(_serial)}", self.loop_variables).branches
        test = smt.and_(extra.test, smt.not_(sym.contains(value, extra.item)))
        default = as_constant(default_value(value.default)) if is_kept else self.missing_item(value)
        entries = SymCollection(dict, (*value.branches, Branch(extra.bound, test, sym.tuple_of(extra.item, default))))
        found = sym.with_default(deduplicate(entries, self.require), value.default)
        self._all_keys |= dict.fromkeys(find_ancestors(value), found)
        return found

    def members(self, value: Value) -> Value:
        """Return the result of iterating, as a SymTuple or a SymCollection. An item of a set may occur twice."""
        value = self.with_all_keys(self.unwrap(value))
        if isinstance(value, Slice):
            return value.items()
        if isinstance(value, OneShotIterator):
            if value.spent or value.depth != self.depth:
                raise Unsupported("an iterator is used twice, or after a variable changed", "put tuple(...) around it")
            value.spent = True
            return value.items
        if sym.is_a(value, dict):
            return SymCollection(object, tuple(b._replace(item=sym.key_of(b.item)) for b in sym.branches(value)))
        if not (sym.is_sequence(value) or isinstance(value, SymCollection)):
            raise Unsupported(f"{sym.describe(value)} is iterated", "iterate over a whole tuple or set, with an `if`")
        return value

    def iterate(self, value: Value, kind: Any = tuple) -> Value:
        """Return the result of iterating as a collection of type `kind`, each item as often as Python yields it."""
        found = self.members(value)
        if found.kind is sym.Mixed and found.iterates_as_set:
            found = SymCollection(frozenset, found.branches)
        if found.kind is sym.Mixed:
            raise Unsupported("a collection of varying type is iterated", "give it the same type in all cases")
        return replace(deduplicate(found, self.require) if found.kind in SETS else found, kind=kind)

    def to_set(self, value: Value, kind: Any = frozenset) -> SymCollection:
        """Evaluate `frozenset(value)` or `set(value)`."""
        found = sym.unordered_branches(self.members(value))
        for branch in found:
            require_hashable(branch.item)
        return SymCollection(kind, found)

    def to_dict(self, value: Value) -> SymCollection:
        """Evaluate `dict(value)`."""
        value = self.with_all_keys(value)
        if isinstance(value, SymCollection) and value.kind is dict:
            return replace(value)
        if isinstance(value, sym.Maybe):
            return self.to_dict(self.unwrap(value))
        found = self.members(value)
        if hasattr(found.kind, "keys"):
            what = f"{sym.describe(found)} has the attribute keys, and is made into a dict"
            raise Unsupported(what, "pass a plain tuple")
        pairs = tuple(self._key_and_value(branch) for branch in sym.unordered_branches(found))
        if isinstance(found, SymCollection):
            if len(pairs) == 1 and pairs[0].bound == pairs[0].item.items[:1] and pairs[0].bound[0].sort == smt.BOOL:
                # There is a value for False and one for True, and these may be steps.
                return SymCollection(dict, pairs, distinct=True)
            # Two pairs with one key must usually be equal. Not so if they are sorted by the key and then by the last
            # variable: Python keeps the last pair, and `deduplicate` the one with the greatest number.
            keys = [b._replace(bound=b.bound[:-1], item=sym.key_of(b.item)) for b in pairs]
            numeric = all(isinstance(x, Term) for b in keys for x in leaves(b.item))
            last_wins = numeric and found.by_variables and begins_with_variables(keys)  # as in `deduplicate`
            return deduplicate(SymCollection(dict, pairs), (lambda *_: None) if last_wins else self.require)
        result = SymCollection(dict, ())
        for one in pairs:
            result = self.merge_dicts(result, SymCollection(dict, (one,)))
        return result

    def _key_and_value(self, branch: Branch) -> Branch:
        with self.assuming(branch.test):
            key, value = self.unpack(branch.item, 2)
        require_hashable(key)
        return branch._replace(item=sym.tuple_of(key, value))

    def merge_dicts(self, old: SymCollection, new: SymCollection) -> SymCollection:
        """Evaluate `{**old, **new}`."""
        old, new = replace(old), replace(new)  # as plain dicts
        require_one_type(self.to_set(old), self.to_set(new))
        added = tuple(sym.branches(new))
        union = SymCollection(dict, added + sym.drop_branches(old, lambda item: sym.contains(new, sym.key_of(item))))
        return deduplicate(union, self.require) if any(b.bound for b in union.branches) else union

    def unpack(self, value: Value, count: int, star: int | None = None) -> tuple[Value, ...]:
        """Return the values that `a, b = value` assigns; `star` is the index of a target such as `*rest`."""
        row = self.members(value)
        # The starred target takes the items from `star` to `end`: all that the other `count - 1` targets leave.
        if star is not None and isinstance(row, SymTuple) and (end := star + len(row.items) - count + 1) >= star:
            return (*row.items[:star], SymTuple(list, row.items[star:end]), *row.items[end:])
        if count == 1 and star is None and isinstance(row, SymCollection):
            return (self.head(self.iterate(row), alone=True),)
        if not isinstance(row, SymTuple) or len(row.items) != count:
            raise Unsupported(f"{sym.describe(row)} is unpacked into {count} values")
        return row.items

    def head(self, items: Value, alone: bool = False) -> Value:
        """Return the first item of a sequence. It must be the only one if `alone` is set or the order is unknown."""
        found = list(sym.branches(items))
        if not found:
            raise sym.MissingShape(f"the first item of {sym.describe(items)} is taken", "use a loop or a comprehension")
        self.require(sym.to_bool(items), "there is a first item")
        if alone or not sym.is_ordered(items):
            self.require(smt.not_(sym.has_several(found)), ONLY_ONE)
        if self.choices:
            with suppress(Unsupported):
                return self.choices.head(found)
        # Without a queue, each branch has at most one item here, so its last item is its first.
        if any(b.ahead for b in found):
            raise Unsupported("a loop takes the first item of a queue that varies", "take it before the loop")
        return sym.merge_cases([(smt.exists(b.bound, b.test), last_item(b)) for b in found])

    def process_at(self, index: Value) -> Term:
        """Return the process that owns this index of a vector."""
        index = sym.to_int(self.unwrap(index))
        if index.op == "const" and index.data < 0:
            index = smt.plus(smt.PROCESS_COUNT, index.data)
        return self.process(smt.plus(index, 1), "the index is a process less one")

    def process(self, number: Term, text: str) -> Term:
        """Return the process with this number, and require that it exists; `text` describes that obligation."""
        if number.data != smt.RANK and number is not smt.ONE:
            self.require(smt.and_(smt.le(smt.ONE, number), smt.le(number, smt.PROCESS_COUNT)), text)
        return smt.process_of(number)

    def lookup(self, mapping: SymCollection, key: Value) -> list[tuple[Term, Value]]:
        """Return the cases in which a dict has the key, each with the value."""
        require_hashable(key)
        entries = sym.find_by_key(mapping, lambda item: sym.equal(sym.key_of(item), key))
        return [(test, sym.value_of(item)) for test, item in entries]

    def item(self, value: Value, index: Value) -> Value:
        """Evaluate `value[index]`."""
        if sym.is_vector(value) and value.kind is not object:
            return value.at(self.process_at(index))
        if sym.is_padded(value) and value.kind is not object:
            return self._at_padded(value, index)
        if isinstance(value, SymTuple) and is_dict_record(value.kind):
            if type(index) is str and index in field_names(value.kind):
                return value.items[field_names(value.kind).index(index)]
            value = self.with_all_keys(value)
        if sym.is_a(value, dict) and value.default:
            return self._item_or_default(value, index)
        if sym.is_a(value, dict):
            cases = self.lookup(value, index)
            self.raise_unless(has_key := smt.or_(*(test for test, _ in cases)), KeyError, index)
            self.require(has_key, "the dict has the key")
            if not cases:
                raise sym.MissingShape("a key is looked up in a dict that is empty", "use .get(key, default)")
            return sym.merge_cases(cases)
        if isinstance(value, SymCollection) and value.kind in sym.SEQUENCES and index is smt.ZERO:
            self.raise_unless(sym.to_bool(value), IndexError)
            return self.head(value)
        position = self._constant_index(value, index)  # raises unless the value is a sequence
        return value.items[position]

    def _padded_index(self, index: Value) -> tuple[Term, Term]:
        """Return the formula "the index is 0", and the process that the index is otherwise."""
        index = sym.to_int(self.unwrap(index))
        if index is smt.ZERO or index.data == smt.RANK:
            return smt.constant(index is smt.ZERO), smt.FIRST_PROCESS if index is smt.ZERO else smt.process_of(index)
        with self.assuming(smt.not_(is_first := smt.eq(index, smt.ZERO))):
            return is_first, self.process(index, "the index is 0 or a process")

    def _at_padded(self, value: SymCollection, index: Value) -> Value:
        is_first, p = self._padded_index(index)
        return sym.merge(is_first, sym.unpad(value).first, value.at(p))

    def _item_or_default(self, mapping: SymCollection, key: Value) -> Value:
        """Evaluate `mapping[key]` for a Counter or a defaultdict, without adding the key."""
        assert mapping.default
        if is_defaultdict(mapping):  # `with_all_keys` takes the type of the keys that were read from the other keys
            keys = SymCollection(set, tuple(b._replace(item=sym.key_of(b.item)) for b in mapping.branches))
            wider = replace(keys, branches=(*keys.branches, Branch((), smt.TRUE, key)))
            if infer_shape(keys) != infer_shape(wider):
                self.require(smt.FALSE, "a defaultdict is read only with the type of keys that are assigned in it")
            for site in find_ancestors(mapping) & self._iterated.keys():
                self.require(sym.contains(self._iterated[site], key), "reading adds no key to the dict of the loop")
            is_mutable = sym.is_mutable(default_value(mapping.default))
            if is_mutable and mapping.branches and is_valid(smt.implies(self.path, sym.contains(mapping, key))):
                return sym.merge_cases(self.lookup(mapping, key))
        return sym.merge_cases([*self.lookup(mapping, key), (smt.TRUE, self.missing_item(mapping))])

    def missing_item(self, mapping: SymCollection) -> Value:
        """Return the value of a key that a Counter or a defaultdict does not have yet."""
        raise NotImplementedError

    def _constant_index(self, row: Value, index: Value) -> int:
        known = sym.is_sequence(row) and isinstance(index, Term) and index.op == "const"
        if not known or not -len(row.items) <= index.data < len(row.items):
            what = f"{sym.describe(row)} is indexed"
            raise Unsupported(what, "index tuples that have one item for each process, or dicts")
        return int(index.data % len(row.items))

    def with_item(self, value: Value, index: Value, item: Value) -> Value:
        """Return the list or dict after `value[index] = item`."""
        if sym.is_a(value, dict):
            entry = SymCollection(dict, (Branch((), smt.TRUE, sym.tuple_of(index, item)),))
            return sym.with_default(self.merge_dicts(value, entry), value.default)
        if not sym.is_a(value, list):
            raise Unsupported(f"an item of {sym.describe(value)} is assigned", "make a list of it first")
        if sym.is_vector(value):
            k = self.process_at(index)
            return sym.vector(list, lambda p: sym.merge(smt.eq(p, k), item, value.at(p)))
        if sym.is_padded(value):
            (is_first, k), first = self._padded_index(index), sym.unpad(value).first
            rest = sym.vector(list, lambda p: sym.merge(smt.and_(smt.not_(is_first), smt.eq(p, k)), item, value.at(p)))
            return sym.pad(sym.merge(is_first, item, first), rest)
        i = self._constant_index(value, index)
        return SymTuple(list, (*value.items[:i], item, *value.items[i + 1 :]))

    def get_slice(self, value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`."""
        if start is stop is None and sym.is_a(value, list):
            return replace(value)
        if sym.is_padded(value) and value.kind in (tuple, list) and start in (None, smt.ONE) and stop is None:
            return sym.unpad(value).rest if start else value
        if sym.is_vector(value) and value.kind in (tuple, list):
            return Slice(replace(value), start, stop) if start or stop else value
        if sym.is_sequence(value) and all(end is None or end.op == "const" for end in (start, stop)):
            first, end = (limit.data if limit else None for limit in (start, stop))
            return SymTuple(list if value.kind is list else tuple, value.items[first:end])
        if sym.is_ordered(value) and isinstance(value, SymCollection) and self.choices:
            return replace(self.choices.get_slice(value, start or smt.ZERO, stop))
        raise Unsupported(f"a slice is taken of {sym.describe(value)}", SLICE_ADVICE)

    def concatenate(self, kind: Any, parts: Sequence[Value]) -> Value:
        """Concatenate sequences and slices."""
        result: Value = SymTuple(kind, ())
        for part in parts:
            if isinstance(result, SymTuple) and not result.items:
                result = part
            elif isinstance(result, SymTuple) and isinstance(part, SymTuple):
                result = SymTuple(kind, result.items + part.items)
            elif isinstance(result, Slice) and isinstance(part, SymTuple):
                result = replace(result, then=result.then + part.items)
            elif isinstance(result, Slice) or isinstance(part, Slice):
                result = self._splice(result, part)
            elif isinstance(result, SymTuple) and len(result.items) == 1 and sym.is_vector(part):
                result = sym.pad(result.items[0], part)
            else:
                ordered = sym.is_ordered(result) and sym.is_ordered(part)
                result = SymCollection(kind, (*sym.branches(result), *sym.branches(part)), ordered=ordered)
        if isinstance(result, Slice):
            return replace(result, vector=replace(result.vector, kind=kind))
        return replace(result, kind=kind)

    def _splice(self, head: Value, tail: Value) -> SymCollection:
        """Concatenate two slices. `V[:k] + (item,) + V[k + 1:]` stays a vector, with one item replaced."""
        if isinstance(head, Slice) and isinstance(tail, Slice) and not head.then:
            return SymCollection(tuple, head.items().branches + tail.items().branches)
        is_update = (
            isinstance(head, Slice) and isinstance(tail, Slice) and len(head.then) == 1 and head.stop is not None
        )
        is_update = is_update and head.start in (None, smt.ZERO) and not (tail.stop or tail.then)
        # In `V[:-1] + (item,) + V[0:]` the second slice is the whole vector, so the start 0 is refused.
        if not is_update or tail.start is not smt.plus(head.stop, 1) or tail.start is smt.ZERO:
            raise Unsupported("these slices do not replace exactly one item", SLICE_ADVICE)
        # Process k gets the new item. Those before it keep the items of `left`, and those after it of `right`.
        k, left, right = self.process_at(head.stop), head.vector, tail.vector
        return sym.vector(
            tuple,
            lambda p: sym.merge(
                smt.eq(p, k), head.then[0],
                left.at(p) if left.branches == right.branches
                else sym.merge(smt.lt(smt.RANK(p), smt.RANK(k)), left.at(p), right.at(p)),
            ),
        )  # fmt: skip

    def binary(self, op: type[ast.operator], a: Value, b: Value) -> Value:
        """Evaluate the binary operation `a op b`."""
        a, b = self.unwrap(a), self.unwrap(b)
        if sym.is_a(a, sym.Keys) or sym.is_a(b, sym.Keys):
            a, b = (self.to_set(x, set) if sym.is_a(x, sym.Keys, *SETS) else x for x in (a, b))
        result: Value  # None if the operator is not supported for these operands
        if isinstance(a, Term) and isinstance(b, Term):
            result = _combine_scalars(op, a, b)
        elif sym.is_a(a, *SETS) and sym.is_a(b, *SETS):
            result = self._combine_sets(op, a, b)
        elif sym.is_a(a, dict) and sym.is_a(b, dict) and op is not ast.Mult:
            result = self._combine_dicts(op, a, b)
        elif op is ast.Mult:
            result = _repeat(b, a) if isinstance(a, Term) else _repeat(a, b)
        else:
            result = self._add_sequences(a, b) if op is ast.Add else None
        if result is None:
            sign = ast.unparse(ast.BinOp(ast.Name(""), op(), ast.Name(""))).strip()
            raise Unsupported(f"{sign} is applied to {sym.describe(a)} and {sym.describe(b)}", operator_advice(op))
        return result

    def _combine_sets(self, op: type[ast.operator], a: SymCollection, b: SymCollection) -> Value:
        """Evaluate `a op b` for two sets; return None for an operator that sets lack."""
        if op is ast.BitOr:
            return SymCollection(a.kind, (*sym.branches(a), *sym.branches(b)))
        if op is ast.BitXor:
            return self.binary(ast.BitOr, self.binary(ast.Sub, a, b), self.binary(ast.Sub, b, a))
        if op is ast.BitAnd:
            require_one_type(a, b)
            return SymCollection(a.kind, sym.filter_branches(a, lambda item: sym.contains(b, item)))
        if op is ast.Sub:
            return SymCollection(a.kind, sym.drop_branches(a, lambda item: sym.contains(b, item)))
        return None

    def _combine_dicts(self, op: type[ast.operator], a: SymCollection, b: SymCollection) -> Value:
        """Evaluate `a op b` for two dicts; return None for an operator that they lack."""
        if op in COUNTER_OPERATORS and is_counter(a) and is_counter(b):
            return self._combine_counters(COUNTER_OPERATORS[op], a, b)
        if op is ast.BitOr:
            default = next((x.default for x in (a, b) if is_defaultdict(x)), None)
            return sym.with_default(self.merge_dicts(self.to_dict(a), self.to_dict(b)), default)
        return None

    def _add_sequences(self, a: Value, b: Value) -> Value:
        """Evaluate `a + b` for two tuples or two lists, or slices of them; return None for other values."""
        left, right = (x.vector if isinstance(x, Slice) else x for x in (a, b))
        if sym.is_a(left, tuple, list) and sym.is_a(right, left.kind):
            return self.concatenate(left.kind, (a, b))
        return None

    def _combine_counters(self, op: str, a: SymCollection, b: SymCollection) -> SymCollection:
        """Apply the arithmetic operation to the two counts of each key, and keep the positive results."""
        require_one_type(self.to_set(a), self.to_set(b))
        keys, found = self.iterate(self.binary(ast.BitOr, self.to_set(a), self.to_set(b))), []
        for bound, test, key, _ in sym.branches(keys):
            count = smt.arithmetic(op, *(sym.to_int(self.item(x, key)) for x in (a, b)))
            found.append(Branch(bound, smt.and_(test, smt.lt(smt.ZERO, count)), sym.tuple_of(key, count)))
        return sym.with_default(SymCollection(dict, tuple(found), distinct=True), a.default)

    def compare(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate the comparison `a op b`."""
        opposite: dict[Any, Any] = {ast.NotEq: ast.Eq, ast.NotIn: ast.In, ast.IsNot: ast.Is}
        if op in opposite:
            return smt.not_(self.compare(opposite[op], a, b))
        if op in (ast.Gt, ast.GtE):
            return self.compare(ast.Lt if op is ast.Gt else ast.LtE, b, a)
        if op is not ast.Is:
            require_data(sym.tuple_of(a, None if op is ast.In else b), "compared")
        if op is ast.In:
            if sym.is_array(b):
                raise Unsupported("`in` searches an array", "write (array == value).any()")
            if sym.is_a(b := self.unwrap(b), dict, sym.Keys, sym.Mixed, *SETS):
                require_hashable(self.to_set(a) if sym.is_a(a, set) and b.kind in SETS else a)
            elif isinstance(b, SymTuple) and is_dict_record(b.kind):
                require_hashable(a)
            elif sym.is_a(b, object) and sym.is_sequence(a) and len(a.items) == 2:  # dict.items() looks the key up
                require_hashable(a.items[0])
            return smt.constant(a in b) if type(a) is type(b) is str else sym.contains(self.members(b), a)
        if op is ast.Eq and any(isinstance(x, sym.Maybe) and sym.is_array(x.value) for x in (a, b)):
            raise Unsupported("== is applied to an array or None", "test `is None` first, and then use np.array_equal")
        if op is ast.Is and not any(x is None or isinstance(x, EnumWord) for x in (a, b)):
            raise Unsupported("`is` compares with something other than None or a member of an Enum", "write ==")
        if op is ast.Is and (a is None or b is None):
            return smt.not_(sym.split_optional(b if a is None else a)[0])
        if op in (ast.Is, ast.Eq):
            return sym.equal(a, b)
        a, b = self.unwrap(a), self.unwrap(b)
        if sym.is_a(a, *SETS) and sym.is_a(b, *SETS):
            return smt.and_(sym.subset(a, b), smt.not_(sym.subset(b, a)) if op is ast.Lt else smt.TRUE)
        if isinstance(a, SymTuple) and sym.is_a(b, a.kind):
            a, b = order_key(a), order_key(b)
        if sym.is_sequence(a) and sym.is_sequence(b) and (a.kind is list) == (b.kind is list):
            if not a.items or not b.items:
                return self.compare(op, smt.constant(len(a.items)), smt.constant(len(b.items)))
            rest = self.compare(op, sym.tuple_of(*a.items[1:]), sym.tuple_of(*b.items[1:]))
            return smt.ite(sym.equal(a.items[0], b.items[0]), rest, self.compare(op, a.items[0], b.items[0]))
        return (smt.lt if op is ast.Lt else smt.le)(sym.to_int(a), sym.to_int(b))


def _combine_scalars(op: type[ast.operator], a: Term, b: Term) -> Term | None:
    """Evaluate `a op b` for numbers or Booleans; return None if linear arithmetic cannot express it."""
    if op in (ast.BitAnd, ast.BitOr) and a.sort == b.sort == smt.BOOL:
        return smt.and_(a, b) if op is ast.BitAnd else smt.or_(a, b)
    if op is ast.Pow and a.op == b.op == "const" and 0 <= b.data <= MAX_EXPONENT and abs(a.data) <= MAX_BASE:
        return smt.constant(int(a.data**b.data))
    # A neighbour on a ring, as in `(me - 2) % processes`. The number is from -1 to n, so it wraps around at most once.
    if op is ast.Mod and b is smt.PROCESS_COUNT and (number := smt.as_process(a)) and -2 <= number.offset <= 0:
        return smt.ite(smt.lt(a, smt.ZERO), smt.arithmetic("+", a, b), smt.ite(smt.eq(a, b), smt.ZERO, a))
    if op in ARITHMETIC and (op not in (ast.FloorDiv, ast.Mod) or (b.op == "const" and b.data > 0)):
        return smt.arithmetic(ARITHMETIC[op], sym.to_int(a), sym.to_int(b))
    return None


def _repeat(row: Value, times: Value) -> SymCollection:
    """Evaluate `[item] * processes` or `[item] * (processes + 1)`. Raises Unsupported for another repetition."""
    is_single = isinstance(row, SymTuple) and row.kind in (tuple, list) and len(row.items) == 1
    if not is_single or (times is not smt.PROCESS_COUNT and times is not smt.plus(smt.PROCESS_COUNT, 1)):
        raise Unsupported("this repetition has not one item for each process", "write [0] * processes, or use a dict")
    (item,) = row.items
    vector = sym.vector(row.kind, lambda p: item)
    return vector if times is smt.PROCESS_COUNT else sym.pad(item, vector)


def is_counter(value: Value) -> bool:
    """Return whether the value is a Counter."""
    return isinstance(value, SymCollection) and value.default is not None and value.default.kind is Counter


def is_defaultdict(value: Value) -> bool:
    """Return whether the value is a defaultdict."""
    return isinstance(value, SymCollection) and value.default is not None and value.default.kind is defaultdict


def empty(kind: Any) -> Value:
    """Return a new empty collection of this class, or a Counter or a defaultdict with this `Default`."""
    if isinstance(kind, sym.Default):
        return sym.with_default(SymCollection(dict, ()), kind)
    return SymTuple(kind, ()) if kind in (tuple, list) else SymCollection(kind, (), ordered=kind is deque)


def default_value(default: sym.Default) -> Value:
    """Return a new value for a missing key."""
    if isinstance(default.value, sym.PerProcess):
        zeros = sym.vector(default.value.kind, lambda p: smt.ZERO)
        return sym.pad(smt.ZERO, zeros) if default.value.is_padded else zeros
    return default.value if isinstance(default.value, Term) else empty(default.value)
