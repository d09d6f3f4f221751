"""Symbolic execution of changes in place: assignments to items and attributes, and methods such as `append`.

A symbolic value never changes. The current contents of a mutable object are instead kept in a *slot*, a hidden
variable, and each value has `origins` that say which object it is (see `heap`). For `log.add(x)`, `library` computes
the new set, and this layer of the interpreter stores it in the slot of `log`. Any other name of that set sees the
change, because a value is `resolve`d, that is, read again from the slots, before it is used.

A *site* is where objects are created; `track` gives one to each new object. An `Unreadable` is a value whose contents
are not known, such as a list while a loop appends to it. Using it raises Unsupported.
"""

from __future__ import annotations

import ast
from collections import deque
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from ..smt import terms as smt
from ..smt.terms import Term
from . import values as sym
from .classes import field_names, is_dict_record
from .collection_methods import APPENDING_METHODS, MUTATING_METHODS
from .heap import LOST, Sharing, Site, Variables, Write, find_ancestors, find_sites, forget_origins, merge_slot
from .library import Library
from .operators import Slice, default_value, is_counter, is_defaultdict
from .preconditions import require_data, require_eager
from .scopes import OneShotIterator, Scope, StarArgument
from .values import Origin, SymCollection, SymTuple, Unreadable, Unsupported, Value

SET_ITEM, RENEWED = "__setitem__", "renewed"
"""The `how` of a Write by an assignment to an item, and of one by `renew`."""


class ReadsTarget(Unsupported):
    """A method such as `extend` gets an iterator that reads the collection."""


class Mutation(Library):
    """The layer of the interpreter that reads and changes mutable objects."""

    scope: Scope
    _statement_path = smt.TRUE
    target_name = ""
    """The target of the current assignment, after which new objects are named in errors."""

    @property
    def memory(self) -> Variables:
        """The variables that hold the slots; none outside a call."""
        return self.scope.memory if hasattr(self, "scope") else {}

    @contextmanager
    def in_statement(self) -> Iterator[None]:
        """Execute a statement. Its changes are unconditional, unless a part of an expression makes them."""
        before = self._statement_path, self.target_name
        self._statement_path, self.target_name = self.path, ""
        try:
            yield
        finally:
            self._statement_path, self.target_name = before

    @property
    def _guard(self) -> Term:
        """The condition of a change that no merge of branches will add, as in `ready and queue.pop(0)`."""
        return smt.TRUE if self.path is self._statement_path else self.path

    def track(self, value: Value, sharing: Sharing | None = None, name: str = "") -> Value:
        """Return the value with an identity for each new object in it."""
        _, line = self.location
        name = name or self.target_name or f"the object from line {line}"
        return self.heap.track(value, self.memory, name, self.loop_variables, sharing)

    def resolve(self, value: Value) -> Value:
        """Return the value with the current contents of its objects."""
        if isinstance(value, Slice):
            return replace(value, vector=self.resolve(value.vector), then=tuple(map(self.resolve, value.then)))
        if isinstance(value, StarArgument):
            return StarArgument(self.resolve(value.items))
        return self.heap.resolve(value, self.memory)

    def adopt_slots(self, slots: Variables, written: Collection[str]) -> None:
        """Take over the slots with which a call ends. It has changed the older ones that are in `written`."""
        memory = self.memory
        for slot, value in slots.items():
            # A new object needs no condition, nor one whose constructor is running: it exists only on this path.
            if slot not in memory or (slot in written and self.heap.sites[slot].constructor_path is self.path):
                memory[slot] = value
            elif slot in written:
                memory[slot] = merge_slot(self._guard, value, memory[slot])

    def read(self, name: str) -> Value:
        """Return the current value of a variable or a slot of this scope. Raises Unsupported if it has none."""
        found = self.scope.variables.get(name, Unsupported(f"{name} may have no value here", "give it one before"))
        if isinstance(found, Unsupported):
            raise found
        return self.resolve(found)

    def bind(self, name: str, value: Value) -> None:
        """Give a variable a value. Iterators that may still read its old value can no longer be used."""
        if name in self.scope.variables:
            for iterator in self.iterators[self.scope.iterators_before :]:
                iterator.spent = True
        self.scope.variables[name] = value

    def renew(self, name: str, value: Value, sharing: Sharing) -> None:
        """Give a variable or a slot the value that it has during or after a loop. `sharing` describes its objects."""
        if (site := self.heap.sites.get(name)) is None:
            self.bind(name, self.track(value, sharing, name))
            return
        # The slot of a record holds a field, which may be an object. That of a collection holds its own contents.
        indexes = tuple(dict.fromkeys((*self.loop_variables, *site.indexes)))
        if site.record:
            value = self.heap.track(value, self.memory, name, indexes, sharing)
        else:
            value = self.heap.track_parts(value, self.memory, name, indexes, sharing)
        self.memory[name] = value
        self.heap.writes.append(Write(name, self.path, LOST if isinstance(value, Unsupported) else RENEWED))
        self._spend_iterators(site)

    def _spend_iterators(self, site: Site) -> None:
        """Forbid further use of the iterators that are younger than the changed object, and so may read it."""
        for iterator in self.iterators:  # it would read the new contents
            iterator.spent |= any(x.serial < iterator.sites_before for x in site.ancestors)

    def _write(self, target: Value, part: int, value: Value, how: str) -> None:
        """Store a value in slot number `part` of the object `target`; `how` names the method for the log of writes."""
        require_eager(sym.tuple_of(value))
        if isinstance(value, sym.Transient):
            raise Unsupported(f"{value.noun} is kept in an object", "keep numbers, lists, dicts and sets there")
        self.heap.write(target, part, value, how, self._guard, self.path, self.memory)
        for origin in target.origins:
            self._spend_iterators(origin.site)

    def set_contents(self, target: Value, contents: Value, how: str = "") -> None:
        """Replace the contents of a collection. It keeps its class."""
        contents = sym.with_origins(contents, (), getattr(target, "default", None))
        self._write(target, 0, self.heap.track_parts(contents, self.memory, "an item", self.loop_variables), how)

    def set_attribute(self, owner: Value, name: str, value: Value) -> None:
        """Execute `owner.name = value`."""
        is_object = isinstance(owner, SymTuple) and sym.is_mutable(owner) and not is_dict_record(owner.kind)
        if not is_object or name not in field_names(owner.kind):
            what = f"the attribute {name} of {sym.describe(owner)} is assigned"
            raise Unsupported(what, "keep it in the state, in a class that is not frozen, and set it in __init__")
        self._write(owner, field_names(owner.kind).index(name), value, "")

    def hide_field(self, owner: Value, name: str, is_hidden: bool) -> None:
        """Forbid or allow the use of a record's field.

        A loop that `while_rewriting` has changed gives the field other values than Python does, so its body must not
        see it.
        """
        origins = sym.origins_of(owner)
        if len(origins) != 1 or name not in field_names(owner.kind) or not origins[0].site.record:
            raise Unsupported("the loop makes its buffer anew", "remove each entry from the buffer where you handle it")
        slot = [*origins[0].site.initial][field_names(owner.kind).index(name)]
        self.heap.write_only = self.heap.write_only | {slot} if is_hidden else self.heap.write_only - {slot}

    def set_item(self, owner: Value, key: Value, value: Value) -> None:
        """Execute `owner[key] = value`."""
        if not (isinstance(owner, SymTuple) and is_dict_record(owner.kind)):
            self.set_contents(owner, self.with_item(owner, key, value), SET_ITEM)
        elif type(key) is str and key in field_names(owner.kind):
            self._write(owner, field_names(owner.kind).index(key), value, "")
        else:
            raise Unsupported("a dict whose keys are strings gets another key", "give it all its keys where it is made")

    def delete_item(self, owner: Value, key: Value) -> None:
        """Execute `del owner[key]`."""
        self.call_method(owner, "pop", [key, None] if is_counter(owner) else [key], {})

    def change_by_operator(self, target: Value, op: type[ast.operator], operand: Value) -> None:
        """Execute `target op= operand` for a list, a deque, a set or a dict."""
        _require_independent(target, operand := self.unwrap(operand))
        if isinstance(target, Unreadable):
            target = self._write_only_contents(target)
            if (op, target.kind) not in ((ast.Add, list), (ast.Add, deque), (ast.BitOr, set)):
                raise Unsupported("the loop removes what other iterations add", "use a comprehension")
        if op is ast.Add and target.kind in (list, deque):
            self.set_contents(target, self.mutate(target, "extend", [operand]), "extend")
        elif is_counter(target) and is_counter(operand):
            self.set_contents(target, self.binary(op, target, operand))
        elif op is ast.BitOr and target.kind is dict:
            if is_counter(target):
                raise Unsupported("|= is applied to a Counter and a dict", "put Counter(...) around the dict")
            self.set_contents(target, self.mutate(target, "update", [operand]))
        elif target.kind is set and sym.is_a(operand, *sym.SETS):
            self.set_contents(target, self.binary(op, target, operand), "update" if op is ast.BitOr else "")
        else:
            what = f"{sym.describe(target)} is changed in place by an operator, with {sym.describe(operand)}"
            raise Unsupported(what, "assign a new value")

    def _write_only_contents(self, target: Unreadable) -> Value:
        """Return what the current iteration has appended to a collection. Raises the error of any other Unreadable."""
        slots = [slot for one in target.origins if one.site for slot in one.site.initial]
        if len(target.origins) != 1 or len(slots) != 1 or slots[0] not in self.heap.write_only:
            raise target.error
        if isinstance(contents := self.memory[slots[0]], Unsupported):
            raise contents
        return sym.with_origins(contents, target.origins)

    def call_method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)`."""
        if isinstance(value, Unreadable) and name in APPENDING_METHODS:
            value = self._write_only_contents(value)
        if isinstance(value, Unreadable):
            raise value.error
        if name in MUTATING_METHODS:
            _require_independent(value, *args)
        if name == "sort" and sym.is_a(value, list) and not args and keywords.keys() <= {"key", "reverse"}:
            self.set_contents(value, self.call(sorted, [value], keywords))
            return None
        if name in ("update", "subtract") and is_counter(value) and len(args) == 1 and not keywords:
            return self._update_counter(value, args[0], adds=name == "update")
        if name not in MUTATING_METHODS or keywords:
            return super().call_method(value, name, args, keywords)
        return self._call_mutating_method(value, name, args)

    def _update_counter(self, counter: SymCollection, other: Value, adds: bool) -> Value:
        """Execute `counter.update(other)` or `counter.subtract(other)`, for a dict of counts or for single keys."""
        other = self.with_all_keys(self.unwrap(other))
        if sym.is_a(other, dict):
            pairs = self.iterate(self.call_method(other, "items", [], {}))
        else:
            pairs = self.map_items(self.iterate(other), lambda key: sym.tuple_of(key, smt.ONE))
        return self.call(_add_counts, [counter, pairs, smt.constant(adds)], {})

    def _call_mutating_method(self, value: Value, name: str, args: list[Value]) -> Value:
        """Change a collection in place, and return the result of the method."""
        match name, args:
            case "update", [other] if is_dict_record(value.kind) and is_dict_record(getattr(other, "kind", None)):
                for key, item in zip(field_names(other.kind), other.items, strict=True):
                    self.set_item(value, key, item)
                return None
        is_keyed = name in ("pop", "setdefault") and sym.is_a(value, dict)
        before = self.with_all_keys(value, is_kept=True) if is_keyed else value
        self.set_contents(value, after := self.mutate(before, name, args), name)
        if name == "setdefault":
            return self.item(replace(after), args[0])
        if is_keyed and len(args) == 2:
            key, default = args
            try:
                return self._get(before, key, default)
            except Unsupported as error:  # as for `pop(key, None)`, whose result is seldom used
                return Unreadable(error)
        return self.item(replace(before), args[0] if args else smt.ZERO) if name.startswith("pop") else None

    def insert_default(self, mapping: Value, key: Value) -> None:
        """Add the key to a defaultdict of mutable values, unless it is there: the caller may change its value."""
        if is_defaultdict(mapping) and sym.is_mutable(value := default_value(mapping.default)):
            self.set_contents(mapping, self.mutate(mapping, "setdefault", [key, self.track(value)]), "setdefault")

    def missing_item(self, mapping: SymCollection) -> Value:
        """Return the value of a missing key. If mutable, it is not stored, and so can be read only for now."""
        assert mapping.default
        value = default_value(mapping.default)
        return self.view_of(mapping, value) if sym.is_mutable(value) else value

    def view_of(self, owner: Value, value: Value) -> Value:
        """Return the value as an object that cannot be changed, and that becomes unreadable when `owner` changes."""
        sites = [one.site for one in sym.origins_of(owner) if one.site]
        name = f"a view of {sites[0].name}" if sites else "a view"
        sharing = Sharing({name: find_ancestors(owner)}, frozenset({name}))
        site = self.heap.create_site(value, self.memory, name, self.loop_variables, sharing)
        site.is_view = True
        return sym.with_origins(value, (Origin(smt.TRUE, site, self.loop_variables),))

    def deep_copy(self, value: Value, /) -> Value:
        """Evaluate `copy.deepcopy(value)`. Parts that share an object do so in the copy too."""
        require_data(value, "copied")
        if any(site.is_view and not sym.is_mutable(*site.initial.values()) for site in find_sites(value)):
            raise Unsupported("the keys, values or items of a dict are copied", "copy the dict")
        _, line = self.location
        name = f"the copy from line {line}"
        return self.track(forget_origins(value), Sharing().widen({name: value}, self.path, overlaps=False), name)


def _require_independent(target: Value, *operands: Value) -> None:
    """Raise Unsupported if an operand is an iterator that reads the target: Python changes that after each item."""
    for operand in (x.value if isinstance(x, sym.Maybe) else x for x in operands):
        if isinstance(operand, OneShotIterator) and not operand.reads.isdisjoint(find_ancestors(target)):
            raise ReadsTarget("an iterator reads the collection that it changes", "write a `for` loop, or use a list")


def _add_counts(counter: Any, pairs: Any, is_update: bool) -> None:
    """Reimplement `Counter.update` and `Counter.subtract`, as code that the interpreter can execute."""
    for key, count in pairs:
        assert not isinstance(count, bool)  # an empty Counter would keep it as it is
        counter[key] += count if is_update else -count
