"""The lowest layer of the symmetry analysis's abstract interpreter: Python's operators, subscripts and iteration.

It compares two executions, of which the second has all processes renamed (see `sorts`). So `p == q` on two processes
gives a NUMBER (Booleans count as such), while `p < q` raises NotEstablished.

`self.loops` is told of each access to a mutable object and of each possible exception, to check that loops commute.
The `mode` of an access is READ, the name of an update that commutes with its like (such as "add"), or else None.
"""

import ast
from collections import deque
from collections.abc import Hashable
from dataclasses import replace

from precede.models import Packet
from .heap import Heap, without_none
from .loops import ITEMS, MAY_RAISE_OR_END, READ, Loops
from .sorts import (
    INDEX,
    NONE,
    NOTHING,
    NUMBER,
    STRING,
    Collection,
    Constant,
    ModelObject,
    NotEstablished,
    Nullable,
    Process,
    ProcessCount,
    Reference,
    Sort,
    Stream,
    Struct,
    Trait,
    Unreachable,
    content_of,
    describe,
    kind_of,
    require_equality,
    require_numbers,
    require_storable,
    widen,
)

SETS = (set, frozenset)


class Operators:
    """The lowest layer of the interpreter. `path` has the syntax nodes being evaluated, the outermost first."""

    def __init__(self) -> None:
        self.heap = Heap()
        self.loops = Loops()
        self.path: list[ast.expr | ast.stmt] = []

    def create(self, content: Struct | Collection) -> Sort:
        """Return a new value: a reference to `content` if its class is mutable."""
        if isinstance(content, Struct):
            require_storable(*content.parts)
        if issubclass(content.kind, tuple | frozenset | range):
            return content
        site = tuple(self.path), id(content.kind)
        return self.heap.allocate(site, content, birth=self.loops.entered)

    def exclude_none(self, sort: Sort) -> Sort:
        """Return an operand without None, for an operation that raises on None."""
        present = without_none(sort)
        if present is not sort:
            self.loops.record_possible_error()
        if present is NOTHING:
            raise Unreachable
        return present

    def read(self, sort: Sort) -> Sort:
        """Return the content of a value, and record that all of it is read."""
        content = content_of(sort)
        if isinstance(sort, Reference):
            for name in content.names if isinstance(content, Struct) else (ITEMS,):
                self.loops.record_access(sort, name, READ)
        return content

    def iterate(self, sort: Sort) -> Stream:
        """Return an iterator over a value. The caller records its consumption."""
        sort = self.exclude_none(sort)
        if isinstance(sort, Stream):
            if sort.is_consumed or sort.origin is not self.loops.innermost:
                raise NotEstablished("an iterator may be used twice")
            sort.is_consumed = True
            return sort
        content = content_of(sort)
        if isinstance(sort, Struct):
            content = self.heap.forget_positions(sort)
        if not isinstance(content, Collection):
            raise NotEstablished(f"a loop over {describe(sort)} is not analysed")
        reads = [(sort, ITEMS)] if isinstance(sort, Reference) and not has_fixed_keys(content) else []
        return Stream(content.item, content.traits, self.loops.innermost, reads)

    def consume(self, sort: Sort) -> Stream:
        """Take all items of a value."""
        stream = self.iterate(sort)
        self.loops.record_consumption(stream)
        return stream

    def search(self, sort: Sort) -> Sort:
        """Take the items of a value until one decides the result, and return their sort."""
        stream = self.consume(sort)
        if stream.may_raise and Trait.ORDERED not in stream.traits:
            raise NotEstablished(MAY_RAISE_OR_END)
        return stream.item

    def decide(self, sort: Sort) -> bool | None:
        """Return whether a value is true; None if that is unknown, but the same in both executions."""
        if isinstance(sort, Constant):
            return bool(sort.value)
        present = without_none(sort)
        if not isinstance(self.read(present), Struct | Collection) and widen(present) is not STRING:
            require_numbers("a condition", present)
        return None

    def require_comparable(self, one: Sort, other: Sort) -> None:
        """Require that a renaming preserves whether two immutable values are equal."""
        require_equality(self.heap.join(one, other))

    def require_comparable_contents(self, one: Sort, other: Sort) -> None:
        """Like `require_comparable`, for values that may hold mutable objects. Records that these are read."""
        require_equality(self._read_deeply(self.heap.join(self.read(one), self.read(other))))

    def _read_deeply(self, sort: Sort) -> Sort:
        """Return a value with each mutable object inside it replaced by its content, and each struct by a tuple."""
        self.heap.count_work()
        match self.read(sort):
            case Nullable(inner):
                return Nullable(self._read_deeply(inner))
            case Struct(_, parts):
                return Struct(tuple, tuple(map(self._read_deeply, parts)))
            case Collection() as content:
                return replace(content, item=self._read_deeply(content.item), value=self._read_deeply(content.value))
        return sort

    def compare(self, operator: ast.cmpop, left: Sort, right: Sort) -> Sort:
        """Return the result of one comparison."""
        is_negated = isinstance(operator, ast.NotEq | ast.IsNot | ast.NotIn)
        if isinstance(operator, ast.In | ast.NotIn):
            is_hashed = kind_of(right) not in (list, tuple, deque)
            require = self.require_comparable if is_hashed else self.require_comparable_contents
            require(left, self.search(right))
            if isinstance(right, Struct) and all(isinstance(part, Constant) for part in (left, *right.parts)):
                return Constant((left in right.parts) != is_negated)
        elif isinstance(operator, ast.Is | ast.IsNot) and right != NONE:
            if not all(isinstance(sort, Reference) or kind_of(sort) is Packet for sort in (left, right)):
                raise NotEstablished("`is` is analysed only with None, packets and mutable objects")
        elif kind_of(left) in SETS and kind_of(right) in SETS:
            self.require_comparable(self.search(left), self.search(right))
        elif not isinstance(operator, ast.Eq | ast.NotEq | ast.Is | ast.IsNot):
            require_no_class(left, right)
            require_numbers("a comparison by size", self.exclude_none(left), self.exclude_none(right))
        elif isinstance(left, Constant) and isinstance(right, Constant):
            return Constant((left == right) != is_negated)
        elif isinstance(operator, ast.Eq | ast.NotEq):
            self.require_comparable_contents(left, right)
        return NUMBER

    def combine(self, operator: ast.operator, left: Sort, right: Sort) -> Sort:
        """Return the result of a binary operator."""
        if isinstance(operator, ast.Mod):  # a string would format None, and not raise
            require_numbers("arithmetic", without_none(left))
        require_no_class(left, right)
        left, right = self.exclude_none(left), self.exclude_none(right)
        kind = kind_of(left)
        match operator, left, right:
            case ast.Add() | ast.Sub(), Process() | ProcessCount(), Constant(int(amount)):
                return type(left)(left.offset + (amount if isinstance(operator, ast.Add) else -amount))
            case ast.Sub() | ast.BitOr() | ast.BitAnd() | ast.BitXor(), _, _ if kind in SETS and kind_of(right) in SETS:
                return self.create(Collection(kind, self.heap.join(self.search(left), self.search(right))))
            case ast.Add(), _, _ if kind in (tuple, list) and kind_of(right) is kind:
                # In a loop that may be reordered, this may be an update that is taken to commute.
                return self.concatenate([left, right], Trait.NONE if self.loops.reorderable else Trait.ORDERED)
        require_numbers("arithmetic", left, right)
        if isinstance(operator, ast.FloorDiv | ast.Mod):
            self.loops.record_possible_error()
        elif not isinstance(operator, ast.Add | ast.Sub | ast.Mult | ast.BitOr | ast.BitAnd | ast.BitXor):
            raise NotEstablished("this operator is not analysed")
        return NUMBER

    def concatenate(self, sequences: list[Sort], order: Trait) -> Sort:
        """Return a new sequence with items of these. It is ORDERED if they all are, and `order` says so."""
        kind, streams = kind_of(sequences[0]), [*map(self.consume, sequences)]
        assert kind is not None
        for stream in streams:
            order &= stream.traits
        return self.create(Collection(kind, self.heap.join_all(stream.item for stream in streams), order))

    def combine_in_place(self, operator: ast.operator, left: Sort, right: Sort) -> Sort:
        """Return the result of an operator such as `+=`, which changes a list or a set in place."""
        target = without_none(left)
        if not isinstance(target, Reference):
            return self.combine(operator, left, right)
        self.exclude_none(left)
        is_extension = kind_of(target) is list and isinstance(operator, ast.Add)
        has_sets = kind_of(target) is set and kind_of(right) in SETS
        if is_extension or (has_sets and isinstance(operator, ast.BitOr)):
            self.change_items(target, "add", right)
        elif has_sets and isinstance(operator, ast.Sub | ast.BitAnd):
            self.change_items(target, "discard", right)
        else:
            raise NotEstablished(f"this change of {describe(target)} is not analysed")
        return target

    def change_items(self, target: Reference, mode: Hashable, items: Sort) -> None:
        """Add `items` to a collection or remove them, one by one. It loses its traits, except perhaps ORDERED."""
        stream = self.iterate(items)
        order = stream.traits & self.loops.find_order_trait(target)
        with self.loops.enter():
            self.loops.record_consumption(stream)
            self.loops.record_access(target, ITEMS, mode)
        self.heap.extend(target, Collection(target.cell.content.kind, stream.item, order))

    def remove_item(self, owner: Reference) -> None:
        """Record that an item is removed from a dict, a set or an ORDERED sequence, which raises if it is missing."""
        content = owner.cell.content
        if not isinstance(content, Collection) or not (content.kind in (dict, set) or is_ordered(owner)):
            raise NotEstablished(f"an item is removed from {describe(owner)} whose order may depend on process numbers")
        self.loops.record_possible_error()
        self.loops.record_access(owner, ITEMS, mode=None)
        self.heap.extend(owner, Collection(content.kind, NOTHING))  # it no longer has an item for each process

    def get_item(self, owner: Sort, key: Sort) -> Sort:
        """Return `owner[key]`. The caller records the access."""
        content = content_of(owner)
        match content, key:
            case Struct(parts=parts), Constant(int(index)) if owner is content and -len(parts) <= index < len(parts):
                return parts[index]
            case Struct(kind, parts, names), Constant(str(name)) if kind is dict and name in names:
                return parts[names.index(name)]
            case Collection(kind, item, value=value) as table, _ if kind is dict:
                self.require_comparable(item, key)
                if not has_fixed_keys(table) or key != item:
                    self.loops.record_possible_error()
                return value
            case Collection(item=item, traits=traits), _ if Trait.BY_PROCESS in traits:
                if self.exclude_none(key) != INDEX:
                    raise NotEstablished(f"a sequence with an item for each process is indexed by {describe(key)}")
                return item
            case Collection(kind, item, traits), _ if Trait.ORDERED in traits and kind not in SETS:
                require_numbers("an index", self.exclude_none(key))
                self.loops.record_possible_error()
                return item
        raise NotEstablished(f"a position in {describe(owner)} is used, which may depend on process numbers")

    def set_item(self, owner: Reference, key: Sort, value: Sort) -> None:
        """Carry out `owner[key] = value`. The caller records the access."""
        content = owner.cell.content
        if isinstance(content, Collection) and content.kind is dict:
            kept = Trait.COMPLETE | Trait.ASCENDING | self.loops.find_order_trait(owner)
            self.heap.extend(owner, Collection(dict, key, kept, value))
            return
        self.get_item(owner, key)
        if isinstance(key, Constant):
            self.set_field(owner, key.value, value)
        else:
            self.heap.extend(owner, Collection(list, value, Trait.BY_PROCESS))

    def set_field(self, owner: Reference, name: str, value: Sort) -> None:
        """Assign to a named part of a mutable struct. The caller records the access."""
        self.heap.extend(owner, replace_fields(owner.cell.content, {name: value}))


def require_no_class(*operands: Sort) -> None:
    """Raise NotEstablished for an operand with which an operator may accept None, as in `int | None`."""
    if any(isinstance(widen(without_none(operand)), Constant | ModelObject) for operand in operands):
        raise NotEstablished("an operator on a class or a model is not analysed")


def is_ordered(sort: Sort) -> bool:
    """Return whether this is a collection whose items are ORDERED, or a tuple of fixed length."""
    content = content_of(sort)
    return isinstance(sort, Struct) or (isinstance(content, Collection) and Trait.ORDERED in content.traits)


def has_fixed_keys(content: Collection) -> bool:
    """Return whether this is a dict that always has every key of its sort."""
    return has_process_keys(content) or (content.kind is dict and Trait.ASCENDING in content.traits)


def has_process_keys(content: Collection) -> bool:
    """Return whether this is a dict whose keys are always exactly the processes."""
    return content.kind is dict and Trait.COMPLETE in content.traits and isinstance(content.item, Process)


def replace_fields(struct: Sort, changes: dict[str, Sort]) -> Struct:
    """Return a struct with other sorts for some of its named parts."""
    if not isinstance(struct, Struct) or not changes.keys() <= set(struct.names):
        raise NotEstablished("an attribute is set that the constructor does not always set")
    require_storable(*changes.values())
    return replace(struct, parts=tuple(map(changes.get, struct.names, struct.parts)))
