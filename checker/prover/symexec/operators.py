"""Symbolic execution of Python's operators: arithmetic, comparison, indexing, slicing and iteration.

Where an operation may raise an error, it records an obligation: a side condition that the proof must establish.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from ..smt import terms as t
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import values as v
from .item_order import begins_with_variables, last_item, leaves
from .preconditions import require_data, require_eager, require_hashable, require_one_type
from .queues import HeadChoices
from .scopes import OneShotIterator
from .shapes import deduplicate
from .strings import EnumWord
from .values import SETS, Branch, SymCollection, SymTuple, Transient, Unsupported, Value

ARITHMETIC = {ast.Add: "+", ast.Sub: "-", ast.Mult: "*", ast.FloorDiv: "div", ast.Mod: "mod"}
ONLY_ONE = "only one item can come first"
SLICE_ADVICE = "replace the item of process k with (*V[: k - 1], item, *V[k:]), or use a comprehension"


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
        p = t.fresh(t.PROCESS)
        start, stop = (
            t.ite(t.lt(end, t.ZERO), t.arithmetic("+", t.PROCESS_COUNT, end), end)
            for end in (self.start or t.ZERO, self.stop or t.PROCESS_COUNT)
        )
        inside = Branch((p,), t.and_(t.lt(start, t.RANK(p)), t.le(t.RANK(p), stop)), self.vector.at(p))
        return SymCollection(self.vector.kind, (inside, *v.branches(v.tuple_of(*self.then))))


class Operators:
    """The lowest layer of the interpreter. `path` is the path condition of the current code."""

    def __init__(self) -> None:
        self.path = t.TRUE
        self.location = ("", 0)
        self.obligations: list[Obligation] = []
        self.iterators: list[OneShotIterator] = []
        self.depth = 0
        self.choices: HeadChoices | None = None
        """The queue heads taken so far. It is set only for a model that is not direct, as no other may have queues."""

    @contextmanager
    def assuming(self, test: Term, loops: int = 0) -> Iterator[None]:
        """Execute the block with `test` added to the path condition, and nested in `loops` more loops."""
        before = self.path, self.depth
        self.path, self.depth = t.and_(self.path, test), self.depth + loops
        try:
            yield
        finally:
            self.path, self.depth = before

    def require(self, condition: Term, text: str) -> None:
        """Record the condition as a proof obligation, unless it is valid under the path condition."""
        formula = t.implies(self.path, condition)
        if not is_valid(formula):
            self.obligations.append(Obligation(formula, text, self.location))

    def unwrap(self, value: Value) -> Value:
        """Return the value without its None case, and require that it is not None here."""
        if isinstance(value, v.Maybe):
            self.require(value.test, "the value is not None")
            return value.value
        return value

    def make_iterator(self, items: Value) -> OneShotIterator:
        """Create an iterator over these items."""
        require_eager(items)
        self.iterators.append(OneShotIterator(items, self.depth))
        return self.iterators[-1]

    def members(self, value: Value) -> Value:
        """Return the result of iterating, as a SymTuple or a SymCollection. An item of a set may occur twice."""
        value = self.unwrap(value)
        if isinstance(value, Slice):
            return value.items()
        if isinstance(value, OneShotIterator):
            if value.spent or value.depth != self.depth:
                raise Unsupported("an iterator is used twice, or after a variable changed", "put tuple(...) around it")
            value.spent = True
            return value.items
        if v.is_a(value, dict):
            return SymCollection(object, tuple(b._replace(item=b.item.items[0]) for b in v.branches(value)))
        if not (v.is_sequence(value) or isinstance(value, SymCollection)):
            raise Unsupported(f"{v.describe(value)} is iterated", "iterate over a whole tuple or set, with an `if`")
        return value

    def iterate(self, value: Value, kind: Any = tuple) -> Value:
        """Return the result of iterating as a collection of type `kind`, each item as often as Python yields it."""
        found = self.members(value)
        if found.kind is v.Mixed:
            raise Unsupported("a collection of varying type is iterated", "give it the same type in all cases")
        return replace(deduplicate(found, self.require) if found.kind in SETS else found, kind=kind)

    def to_set(self, value: Value, kind: Any = frozenset) -> SymCollection:
        """Evaluate `frozenset(value)` or `set(value)`."""
        found = v.unordered_branches(self.members(value))
        for branch in found:
            require_hashable(branch.item)
        return SymCollection(kind, found)

    def to_dict(self, value: Value) -> SymCollection:
        """Evaluate `dict(value)`."""
        if isinstance(value, SymCollection) and value.kind is dict:
            return value
        if isinstance(value, v.Maybe):
            return self.to_dict(self.unwrap(value))
        found = self.members(value)
        if hasattr(found.kind, "keys"):
            raise Unsupported(
                f"{v.describe(found)} has the attribute keys, and is made into a dict", "pass a plain tuple"
            )
        pairs = tuple(self._key_and_value(branch) for branch in v.unordered_branches(found))
        if isinstance(found, SymCollection):
            if len(pairs) == 1 and pairs[0].bound == pairs[0].item.items[:1] and pairs[0].bound[0].sort == t.BOOL:
                return SymCollection(
                    dict, pairs, distinct=True
                )  # a value for False and one for True, which may be steps
            keys = [b._replace(bound=b.bound[:-1], item=b.item.items[0]) for b in pairs]
            numeric = all(isinstance(x, Term) for b in keys for x in leaves(b.item))
            last_wins = numeric and found.by_variables and begins_with_variables(keys)  # as in `without_repeats`
            return deduplicate(SymCollection(dict, pairs), (lambda *_: None) if last_wins else self.require)
        result = SymCollection(dict, ())
        for one in pairs:
            result = self.merge_dicts(result, SymCollection(dict, (one,)))
        return result

    def _key_and_value(self, branch: Branch) -> Branch:
        with self.assuming(branch.test):
            key, value = self.unpack(branch.item, 2)
        require_hashable(key)
        return branch._replace(item=v.tuple_of(key, value))

    def merge_dicts(self, old: SymCollection, new: SymCollection) -> SymCollection:
        """Evaluate `{**old, **new}`."""
        require_one_type(self.to_set(old), self.to_set(new))
        both = SymCollection(
            dict, (*v.branches(new), *v.filter_branches(old, lambda item: t.not_(v.contains(new, item.items[0]))))
        )
        return deduplicate(both, self.require) if any(b.bound for b in both.branches) else both

    def unpack(self, value: Value, count: int, star: int | None = None) -> tuple[Value, ...]:
        """Return the values that `a, b = value` assigns; `star` is the index of a target such as `*rest`."""
        row = self.members(value)
        if star is not None and isinstance(row, SymTuple) and (end := star + len(row.items) - count + 1) >= star:
            return (*row.items[:star], SymTuple(list, row.items[star:end]), *row.items[end:])
        if count == 1 and star is None and isinstance(row, SymCollection):
            return (self.head(self.iterate(row), alone=True),)
        if not isinstance(row, SymTuple) or len(row.items) != count:
            raise Unsupported(f"{v.describe(row)} is unpacked into {count} values")
        return row.items

    def head(self, items: Value, alone: bool = False) -> Value:
        """Return the first item of a sequence. It must be the only one if `alone` is set or the order is unknown."""
        found = list(v.branches(items))
        if not found:
            raise Unsupported(f"the first item of {v.describe(items)} is taken", "use a loop or a comprehension")
        self.require(v.to_bool(items), "there is a first item")
        if alone or not v.is_ordered(items):
            self.require(t.not_(v.has_several(found)), ONLY_ONE)
        if self.choices:
            with suppress(Unsupported):
                return self.choices.head(found)
        if any(b.ahead for b in found):
            raise Unsupported("a loop takes the first item of a queue that varies", "take it before the loop")
        return v.merge_cases([(t.exists(b.bound, b.test), last_item(b)) for b in found])

    def process_at(self, index: Value) -> Term:
        """Return the process that owns this index of a vector."""
        index = v.to_int(self.unwrap(index))
        if index.op == "const" and index.data < 0:
            index = t.plus(t.PROCESS_COUNT, index.data)
        return self.process(t.plus(index, 1), "the index is a process less one")

    def process(self, number: Term, text: str) -> Term:
        """Return the process with this number, and require that it exists; `text` describes that obligation."""
        if number.data != t.RANK and number is not t.ONE:
            self.require(t.and_(t.le(t.ONE, number), t.le(number, t.PROCESS_COUNT)), text)
        return t.process_of(number)

    def lookup(self, mapping: SymCollection, key: Value) -> list[tuple[Term, Value]]:
        """Return the cases in which a dict has the key, each with the value."""
        require_hashable(key)
        return [
            (test, item.items[1]) for test, item in v.find_by_key(mapping, lambda item: v.equal(item.items[0], key))
        ]

    def item(self, value: Value, index: Value) -> Value:
        """Evaluate `value[index]`."""
        if v.is_vector(value) and value.kind is not object:
            return value.at(self.process_at(index))
        if v.is_a(value, dict):
            cases = self.lookup(value, index)
            self.require(t.or_(*(test for test, _ in cases)), "the dict has the key")
            if not cases:
                raise Unsupported("a key is looked up in a dict that is empty", "use .get(key, default)")
            return v.merge_cases(cases)
        if isinstance(value, SymCollection) and value.kind in (tuple, list) and index is t.ZERO:
            return self.head(value)
        return (
            value.items[self._constant_index(value, index)]
            if v.is_sequence(value)
            else self._constant_index(value, index)
        )

    def _constant_index(self, row: Value, index: Value) -> int:
        known = v.is_sequence(row) and isinstance(index, Term) and index.op == "const"
        if not known or not -len(row.items) <= index.data < len(row.items):
            raise Unsupported(
                f"{v.describe(row)} is indexed", "index tuples that have one item for each process, or dicts"
            )
        return int(index.data % len(row.items))

    def with_item(self, value: Value, index: Value, item: Value) -> Value:
        """Return the list or dict after `value[index] = item`."""
        if v.is_a(value, dict):
            return self.merge_dicts(value, SymCollection(dict, (Branch((), t.TRUE, v.tuple_of(index, item)),)))
        if not v.is_a(value, list):
            raise Unsupported(f"an item of {v.describe(value)} is assigned", "make a list of it first")
        if v.is_vector(value):
            k = self.process_at(index)
            return v.vector(list, lambda p: v.merge(t.eq(p, k), item, value.at(p)))
        i = self._constant_index(value, index)
        return SymTuple(list, (*value.items[:i], item, *value.items[i + 1 :]))

    def sliced(self, value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`."""
        if v.is_vector(value) and value.kind in (tuple, list):
            return Slice(value, start, stop) if start or stop else value
        if v.is_sequence(value) and all(end is None or end.op == "const" for end in (start, stop)):
            ends = [end.data if end else None for end in (start, stop)]
            return SymTuple(list if value.kind is list else tuple, value.items[ends[0] : ends[1]])
        if v.is_ordered(value) and isinstance(value, SymCollection) and self.choices:
            return self.choices.sliced(value, start or t.ZERO, stop)
        raise Unsupported(f"a slice is taken of {v.describe(value)}", SLICE_ADVICE)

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
            else:
                ordered = v.is_ordered(result) and v.is_ordered(part)
                result = SymCollection(kind, (*v.branches(result), *v.branches(part)), ordered=ordered)
        if isinstance(result, Slice):
            return replace(result, vector=replace(result.vector, kind=kind))
        return replace(result, kind=kind)

    def _splice(self, head: Value, tail: Value) -> SymCollection:
        if isinstance(head, Slice) and isinstance(tail, Slice) and not head.then:
            return SymCollection(tuple, head.items().branches + tail.items().branches)
        fits = isinstance(head, Slice) and isinstance(tail, Slice) and len(head.then) == 1 and head.stop is not None
        fits = fits and head.start in (None, t.ZERO) and not (tail.stop or tail.then)
        if not fits or tail.start is not t.plus(head.stop, 1) or tail.start is t.ZERO:
            raise Unsupported("these slices do not replace exactly one item", SLICE_ADVICE)
        k, left, right = self.process_at(head.stop), head.vector, tail.vector
        return v.vector(
            tuple,
            lambda p: v.merge(
                t.eq(p, k), head.then[0],
                left.at(p) if left.branches == right.branches
                else v.merge(t.lt(t.RANK(p), t.RANK(k)), left.at(p), right.at(p)),
            ),
        )  # fmt: skip

    def binary(self, op: type[ast.operator], a: Value, b: Value) -> Value:
        """Evaluate the binary operation `a op b`."""
        a, b = self.unwrap(a), self.unwrap(b)
        if v.is_a(a, v.Keys) or v.is_a(b, v.Keys):
            a, b = (self.to_set(x, set) if v.is_a(x, v.Keys, *SETS) else x for x in (a, b))
        if isinstance(a, Term) and isinstance(b, Term):
            if op in (ast.BitAnd, ast.BitOr) and a.sort == b.sort == t.BOOL:
                return t.and_(a, b) if op is ast.BitAnd else t.or_(a, b)
            if op is ast.Pow and a.op == b.op == "const" and 0 <= b.data <= 128 and abs(a.data) <= 2**16:
                return t.constant(int(a.data**b.data))
            if (
                op is ast.Mod and b is t.PROCESS_COUNT and (p := t.as_process(a)) and -2 <= p[1] <= 0
            ):  # a neighbour on a ring
                return t.ite(t.lt(a, t.ZERO), t.arithmetic("+", a, b), t.ite(t.eq(a, b), t.ZERO, a))
            if op in ARITHMETIC and (op not in (ast.FloorDiv, ast.Mod) or (b.op == "const" and b.data > 0)):
                return t.arithmetic(ARITHMETIC[op], v.to_int(a), v.to_int(b))
        elif v.is_a(a, *SETS) and v.is_a(b, *SETS):
            if op is ast.BitOr:
                return SymCollection(a.kind, (*v.branches(a), *v.branches(b)))
            if op is ast.BitXor:
                return self.binary(ast.BitOr, self.binary(ast.Sub, a, b), self.binary(ast.Sub, b, a))
            if op is ast.BitAnd:
                require_one_type(a, b)
                return SymCollection(a.kind, v.filter_branches(a, lambda item: v.contains(b, item)))
            if op is ast.Sub:
                return SymCollection(a.kind, v.filter_branches(a, lambda item: t.not_(v.contains(b, item))))
        elif op is ast.BitOr and v.is_a(a, dict) and v.is_a(b, dict):
            return self.merge_dicts(a, b)
        elif op is ast.Mult:
            row, times = (b, a) if isinstance(a, Term) else (a, b)
            if (
                isinstance(row, SymTuple)
                and row.kind in (tuple, list)
                and len(row.items) == 1
                and times is t.PROCESS_COUNT
            ):
                return v.vector(row.kind, lambda p: row.items[0])
            raise Unsupported(
                "this repetition has not one item for each process", "write (0,) * processes, and V[k - 1]"
            )
        elif op is ast.Add:
            left, right = (x.vector if isinstance(x, Slice) else x for x in (a, b))
            if v.is_a(left, tuple, list) and v.is_a(right, left.kind):
                return self.concatenate(left.kind, (a, b))
        sign = ast.unparse(ast.BinOp(ast.Name(""), op(), ast.Name(""))).strip()
        raise Unsupported(f"{sign} is applied to {v.describe(a)} and {v.describe(b)}")

    def compare(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate the comparison `a op b`."""
        opposite: dict[Any, Any] = {ast.NotEq: ast.Eq, ast.NotIn: ast.In, ast.IsNot: ast.Is}
        if op in opposite:
            return t.not_(self.compare(opposite[op], a, b))
        if op in (ast.Gt, ast.GtE):
            return self.compare(ast.Lt if op is ast.Gt else ast.LtE, b, a)
        if op is not ast.Is:
            require_data(v.tuple_of(a, None if op is ast.In else b), "compared")
        if op is ast.In:
            if v.is_a(b := self.unwrap(b), dict, v.Keys, v.Mixed, *SETS):
                require_hashable(self.to_set(a) if v.is_a(a, set) and b.kind in SETS else a)
            elif v.is_a(b, object) and v.is_sequence(a) and len(a.items) == 2:  # dict.items() looks the key up
                require_hashable(a.items[0])
            return t.constant(a in b) if type(a) is type(b) is str else v.contains(self.members(b), a)
        if op is ast.Is and not any(x is None or isinstance(x, EnumWord) for x in (a, b)):
            raise Unsupported("`is` compares with something other than None or a member of an Enum", "write ==")
        if op in (ast.Is, ast.Eq):
            return v.equal(a, b)
        a, b = self.unwrap(a), self.unwrap(b)
        if v.is_a(a, *SETS) and v.is_a(b, *SETS):
            return t.and_(v.subset(a, b), t.not_(v.subset(b, a)) if op is ast.Lt else t.TRUE)
        if v.is_sequence(a) and v.is_sequence(b) and (a.kind is list) == (b.kind is list):
            if not a.items or not b.items:
                return self.compare(op, t.constant(len(a.items)), t.constant(len(b.items)))
            rest = self.compare(op, v.tuple_of(*a.items[1:]), v.tuple_of(*b.items[1:]))
            return t.ite(v.equal(a.items[0], b.items[0]), rest, self.compare(op, a.items[0], b.items[0]))
        return (t.lt if op is ast.Lt else t.le)(v.to_int(a), v.to_int(b))
