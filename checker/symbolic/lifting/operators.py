"""Symbolic execution of Python's operators: arithmetic, comparison, indexing, slicing and iteration.

Where an operation may raise an error, it records an obligation: a side condition that the proof must establish.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from . import terms as t
from . import values as v
from .preconditions import require_data, require_eager, require_hashable, require_one_type
from .queues import Choices
from .scopes import Once
from .sequences import begins_with_variables, last_item, leaves
from .shapes import without_repeats
from .solver import valid
from .terms import Term
from .texts import Member
from .values import SETS, Branch, Many, Outside, Row, Transient, Value

ARITHMETIC = {ast.Add: "+", ast.Sub: "-", ast.Mult: "*", ast.FloorDiv: "div", ast.Mod: "mod"}
ONLY_ONE = "only one item can come first"
REPLACING = "replace the item of process k with (*V[: k - 1], item, *V[k:]), or use a comprehension"


class Obligation(NamedTuple):
    """A side condition without which the code at `location` raises an error, or differs from its formulas."""

    formula: Term
    text: str
    place: tuple[str, int]


@dataclass(eq=False)
class Slice(Transient):
    """The value `vector[start:stop]`, followed by the items `then`."""

    vector: Many
    start: Term | None
    stop: Term | None
    then: tuple[Value, ...] = ()
    noun = "a slice of a tuple over the processes"

    def items(self) -> Many:
        """Return the items, without their order."""
        p = t.fresh(t.PROCESS)
        start, stop = (
            t.ite(t.lt(end, t.ZERO), t.arithmetic("+", t.COUNT, end), end)
            for end in (self.start or t.ZERO, self.stop or t.COUNT)
        )
        inside = Branch((p,), t.and_(t.lt(start, t.RANK(p)), t.le(t.RANK(p), stop)), self.vector.at(p))
        return Many(self.vector.kind, (inside, *v.branches(v.pair(*self.then))))


class Operators:
    """The lowest layer of the interpreter. `path` is the path condition of the current code."""

    def __init__(self) -> None:
        self.path = t.TRUE
        self.place = ("", 0)
        self.obligations: list[Obligation] = []
        self.iterators: list[Once] = []
        self.depth = 0
        self.choices: Choices | None = None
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

    def need(self, condition: Term, text: str) -> None:
        """Record the condition as a proof obligation, unless it is valid under the path condition."""
        formula = t.implies(self.path, condition)
        if not valid(formula):
            self.obligations.append(Obligation(formula, text, self.place))

    def present(self, value: Value) -> Value:
        """Return the value without its None case, and require that it is not None here."""
        if isinstance(value, v.Maybe):
            self.need(value.test, "the value is not None")
            return value.value
        return value

    def once(self, items: Value) -> Once:
        """Create an iterator over these items."""
        require_eager(items)
        self.iterators.append(Once(items, self.depth))
        return self.iterators[-1]

    def members(self, value: Value) -> Value:
        """Return the result of iterating, as a SymTuple or a SymCollection. An item of a set may occur twice."""
        value = self.present(value)
        if isinstance(value, Slice):
            return value.items()
        if isinstance(value, Once):
            if value.spent or value.depth != self.depth:
                raise Outside("an iterator is used twice, or after a variable changed", "put tuple(...) around it")
            value.spent = True
            return value.items
        if v.is_a(value, dict):
            return Many(object, tuple(b._replace(item=b.item.items[0]) for b in v.branches(value)))
        if not (v.is_sequence(value) or isinstance(value, Many)):
            raise Outside(f"{v.noun(value)} is iterated", "iterate over a whole tuple or set, with an `if`")
        return value

    def items(self, value: Value, kind: Any = tuple) -> Value:
        """Return the result of iterating as a collection of type `kind`, each item as often as Python yields it."""
        found = self.members(value)
        if found.kind is v.Mixed:
            raise Outside("a collection of varying type is iterated", "give it the same type in all cases")
        return replace(without_repeats(found, self.need) if found.kind in SETS else found, kind=kind)

    def set_of(self, value: Value, kind: Any = frozenset) -> Many:
        """Evaluate `frozenset(value)` or `set(value)`."""
        found = v.unordered_branches(self.members(value))
        for branch in found:
            require_hashable(branch.item)
        return Many(kind, found)

    def dict_of(self, value: Value) -> Many:
        """Evaluate `dict(value)`."""
        if isinstance(value, Many) and value.kind is dict:
            return value
        if isinstance(value, v.Maybe):
            return self.dict_of(self.present(value))
        found = self.members(value)
        if hasattr(found.kind, "keys"):
            raise Outside(f"{v.noun(found)} has the attribute keys, and is made into a dict", "pass a plain tuple")
        pairs = tuple(self._key_and_value(branch) for branch in v.unordered_branches(found))
        if isinstance(found, Many):
            if len(pairs) == 1 and pairs[0].bound == pairs[0].item.items[:1] and pairs[0].bound[0].sort == t.BOOL:
                return Many(dict, pairs, distinct=True)  # a value for False and one for True, which may be steps
            keys = [b._replace(bound=b.bound[:-1], item=b.item.items[0]) for b in pairs]
            numeric = all(isinstance(x, Term) for b in keys for x in leaves(b.item))
            last_wins = numeric and found.by_variables and begins_with_variables(keys)  # as in `without_repeats`
            return without_repeats(Many(dict, pairs), (lambda *_: None) if last_wins else self.need)
        result = Many(dict, ())
        for one in pairs:
            result = self.updated(result, Many(dict, (one,)))
        return result

    def _key_and_value(self, branch: Branch) -> Branch:
        with self.assuming(branch.test):
            key, value = self.unpacked(branch.item, 2)
        require_hashable(key)
        return branch._replace(item=v.pair(key, value))

    def updated(self, old: Many, new: Many) -> Many:
        """Evaluate `{**old, **new}`."""
        require_one_type(self.set_of(old), self.set_of(new))
        both = Many(dict, (*v.branches(new), *v.where(old, lambda item: t.not_(v.contains(new, item.items[0])))))
        return without_repeats(both, self.need) if any(b.bound for b in both.branches) else both

    def unpacked(self, value: Value, count: int, star: int | None = None) -> tuple[Value, ...]:
        """Return the values that `a, b = value` assigns; `star` is the index of a target such as `*rest`."""
        row = self.members(value)
        if star is not None and isinstance(row, Row) and (end := star + len(row.items) - count + 1) >= star:
            return (*row.items[:star], Row(list, row.items[star:end]), *row.items[end:])
        if count == 1 and star is None and isinstance(row, Many):
            return (self.head(self.items(row), alone=True),)
        if not isinstance(row, Row) or len(row.items) != count:
            raise Outside(f"{v.noun(row)} is unpacked into {count} values")
        return row.items

    def head(self, items: Value, alone: bool = False) -> Value:
        """Return the first item of a sequence. It must be the only one if `alone` is set or the order is unknown."""
        found = list(v.branches(items))
        if not found:
            raise Outside(f"the first item of {v.noun(items)} is taken", "use a loop or a comprehension")
        self.need(v.truth(items), "there is a first item")
        if alone or not v.is_ordered(items):
            self.need(t.not_(v.several(found)), ONLY_ONE)
        if self.choices:
            with suppress(Outside):
                return self.choices.head(found)
        if any(b.ahead for b in found):
            raise Outside("a loop takes the first item of a queue that varies", "take it before the loop")
        return v.first_of([(t.exists(b.bound, b.test), last_item(b)) for b in found])

    def process_at(self, index: Value) -> Term:
        """Return the process that owns this index of a vector."""
        index = v.number(self.present(index))
        if index.op == "const" and index.data < 0:
            index = t.shifted(t.COUNT, index.data)
        return self.process(t.shifted(index, 1), "the index is a process less one")

    def process(self, number: Term, text: str) -> Term:
        """Return the process with this number, and require that it exists; `text` describes that obligation."""
        if number.data != t.RANK and number is not t.ONE:
            self.need(t.and_(t.le(t.ONE, number), t.le(number, t.COUNT)), text)
        return t.numbered(number)

    def lookup(self, mapping: Many, key: Value) -> list[tuple[Term, Value]]:
        """Return the cases in which a dict has the key, each with the value."""
        require_hashable(key)
        return [(test, item.items[1]) for test, item in v.matching(mapping, lambda item: v.equal(item.items[0], key))]

    def item(self, value: Value, index: Value) -> Value:
        """Evaluate `value[index]`."""
        if v.is_vector(value) and value.kind is not object:
            return value.at(self.process_at(index))
        if v.is_a(value, dict):
            cases = self.lookup(value, index)
            self.need(t.or_(*(test for test, _ in cases)), "the dict has the key")
            if not cases:
                raise Outside("a key is looked up in a dict that is empty", "use .get(key, default)")
            return v.first_of(cases)
        if isinstance(value, Many) and value.kind in (tuple, list) and index is t.ZERO:
            return self.head(value)
        return value.items[self._position(value, index)] if v.is_sequence(value) else self._position(value, index)

    def _position(self, row: Value, index: Value) -> int:
        known = v.is_sequence(row) and isinstance(index, Term) and index.op == "const"
        if not known or not -len(row.items) <= index.data < len(row.items):
            raise Outside(f"{v.noun(row)} is indexed", "index tuples that have one item for each process, or dicts")
        return int(index.data % len(row.items))

    def with_item(self, value: Value, index: Value, item: Value) -> Value:
        """Return the list or dict after `value[index] = item`."""
        if v.is_a(value, dict):
            return self.updated(value, Many(dict, (Branch((), t.TRUE, v.pair(index, item)),)))
        if not v.is_a(value, list):
            raise Outside(f"an item of {v.noun(value)} is assigned", "make a list of it first")
        if v.is_vector(value):
            k = self.process_at(index)
            return v.vector(list, lambda p: v.merge(t.eq(p, k), item, value.at(p)))
        i = self._position(value, index)
        return Row(list, (*value.items[:i], item, *value.items[i + 1 :]))

    def sliced(self, value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`."""
        if v.is_vector(value) and value.kind in (tuple, list):
            return Slice(value, start, stop) if start or stop else value
        if v.is_sequence(value) and all(end is None or end.op == "const" for end in (start, stop)):
            ends = [end.data if end else None for end in (start, stop)]
            return Row(list if value.kind is list else tuple, value.items[ends[0] : ends[1]])
        if v.is_ordered(value) and isinstance(value, Many) and self.choices:
            return self.choices.sliced(value, start or t.ZERO, stop)
        raise Outside(f"a slice is taken of {v.noun(value)}", REPLACING)

    def concatenated(self, kind: Any, parts: Sequence[Value]) -> Value:
        """Concatenate sequences and slices."""
        result: Value = Row(kind, ())
        for part in parts:
            if isinstance(result, Row) and not result.items:
                result = part
            elif isinstance(result, Row) and isinstance(part, Row):
                result = Row(kind, result.items + part.items)
            elif isinstance(result, Slice) and isinstance(part, Row):
                result = replace(result, then=result.then + part.items)
            elif isinstance(result, Slice) or isinstance(part, Slice):
                result = self._spliced(result, part)
            else:
                ordered = v.is_ordered(result) and v.is_ordered(part)
                result = Many(kind, (*v.branches(result), *v.branches(part)), ordered=ordered)
        if isinstance(result, Slice):
            return replace(result, vector=replace(result.vector, kind=kind))
        return replace(result, kind=kind)

    def _spliced(self, head: Value, tail: Value) -> Many:
        if isinstance(head, Slice) and isinstance(tail, Slice) and not head.then:
            return Many(tuple, head.items().branches + tail.items().branches)
        fits = isinstance(head, Slice) and isinstance(tail, Slice) and len(head.then) == 1 and head.stop is not None
        fits = fits and head.start in (None, t.ZERO) and not (tail.stop or tail.then)
        if not fits or tail.start is not t.shifted(head.stop, 1) or tail.start is t.ZERO:
            raise Outside("these slices do not replace exactly one item", REPLACING)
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
        a, b = self.present(a), self.present(b)
        if v.is_a(a, v.Keys) or v.is_a(b, v.Keys):
            a, b = (self.set_of(x, set) if v.is_a(x, v.Keys, *SETS) else x for x in (a, b))
        if isinstance(a, Term) and isinstance(b, Term):
            if op in (ast.BitAnd, ast.BitOr) and a.sort == b.sort == t.BOOL:
                return t.and_(a, b) if op is ast.BitAnd else t.or_(a, b)
            if op is ast.Pow and a.op == b.op == "const" and 0 <= b.data <= 128 and abs(a.data) <= 2**16:
                return t.constant(int(a.data**b.data))
            if op is ast.Mod and b is t.COUNT and (p := t.as_process(a)) and -2 <= p[1] <= 0:  # a neighbour on a ring
                return t.ite(t.lt(a, t.ZERO), t.arithmetic("+", a, b), t.ite(t.eq(a, b), t.ZERO, a))
            if op in ARITHMETIC and (op not in (ast.FloorDiv, ast.Mod) or (b.op == "const" and b.data > 0)):
                return t.arithmetic(ARITHMETIC[op], v.number(a), v.number(b))
        elif v.is_a(a, *SETS) and v.is_a(b, *SETS):
            if op is ast.BitOr:
                return Many(a.kind, (*v.branches(a), *v.branches(b)))
            if op is ast.BitXor:
                return self.binary(ast.BitOr, self.binary(ast.Sub, a, b), self.binary(ast.Sub, b, a))
            if op is ast.BitAnd:
                require_one_type(a, b)
                return Many(a.kind, v.where(a, lambda item: v.contains(b, item)))
            if op is ast.Sub:
                return Many(a.kind, v.where(a, lambda item: t.not_(v.contains(b, item))))
        elif op is ast.BitOr and v.is_a(a, dict) and v.is_a(b, dict):
            return self.updated(a, b)
        elif op is ast.Mult:
            row, times = (b, a) if isinstance(a, Term) else (a, b)
            if isinstance(row, Row) and row.kind in (tuple, list) and len(row.items) == 1 and times is t.COUNT:
                return v.vector(row.kind, lambda p: row.items[0])
            raise Outside("this repetition has not one item for each process", "write (0,) * processes, and V[k - 1]")
        elif op is ast.Add:
            left, right = (x.vector if isinstance(x, Slice) else x for x in (a, b))
            if v.is_a(left, tuple, list) and v.is_a(right, left.kind):
                return self.concatenated(left.kind, (a, b))
        sign = ast.unparse(ast.BinOp(ast.Name(""), op(), ast.Name(""))).strip()
        raise Outside(f"{sign} is applied to {v.noun(a)} and {v.noun(b)}")

    def compared(self, op: type[ast.cmpop], a: Value, b: Value) -> Term:
        """Evaluate the comparison `a op b`."""
        opposite: dict[Any, Any] = {ast.NotEq: ast.Eq, ast.NotIn: ast.In, ast.IsNot: ast.Is}
        if op in opposite:
            return t.not_(self.compared(opposite[op], a, b))
        if op in (ast.Gt, ast.GtE):
            return self.compared(ast.Lt if op is ast.Gt else ast.LtE, b, a)
        if op is not ast.Is:
            require_data(v.pair(a, None if op is ast.In else b), "compared")
        if op is ast.In:
            if v.is_a(b := self.present(b), dict, v.Keys, v.Mixed, *SETS):
                require_hashable(self.set_of(a) if v.is_a(a, set) and b.kind in SETS else a)
            elif v.is_a(b, object) and v.is_sequence(a) and len(a.items) == 2:  # dict.items() looks the key up
                require_hashable(a.items[0])
            return t.constant(a in b) if type(a) is type(b) is str else v.contains(self.members(b), a)
        if op is ast.Is and not any(x is None or isinstance(x, Member) for x in (a, b)):
            raise Outside("`is` compares with something other than None or a member of an Enum", "write ==")
        if op in (ast.Is, ast.Eq):
            return v.equal(a, b)
        a, b = self.present(a), self.present(b)
        if v.is_a(a, *SETS) and v.is_a(b, *SETS):
            return t.and_(v.subset(a, b), t.not_(v.subset(b, a)) if op is ast.Lt else t.TRUE)
        if v.is_sequence(a) and v.is_sequence(b) and (a.kind is list) == (b.kind is list):
            if not a.items or not b.items:
                return self.compared(op, t.constant(len(a.items)), t.constant(len(b.items)))
            rest = self.compared(op, v.pair(*a.items[1:]), v.pair(*b.items[1:]))
            return t.ite(v.equal(a.items[0], b.items[0]), rest, self.compared(op, a.items[0], b.items[0]))
        return (t.lt if op is ast.Lt else t.le)(v.number(a), v.number(b))
