"""Expresses Python's variables and mutable objects in TLA+, which has only values.

Each mutable object belongs to one variable, and any other variable that refers to it, or to a part of it, is an
alias: it is bound to a `Place`. After `queue = state.queues[j]`, `queue.pop()` defines a new value of `state`. An alias
is *detached*, and gets a value of its own, when its object leaves that place.

A value is *borrowed* if its object may also be stored at an unknown place, like `p` in `for p in state.buffer`. The
lists and dicts that may hold it are its *home containers*. A change of the object must be repeated in each of them.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import reduce

from . import syntax as tla
from .containers import Containers
from .datatypes import NEVER, join
from .syntax import Definition, Expr, Name
from .values import Place, Untranslatable, Value, Variable

Bindings = dict[Variable, Value | Place]
ANY_KEY = Value(Name("any"), NEVER)
"""In a path, a key that is not known."""
NEW_ITEM = Value(Name("new"), NEVER)
"""In a path, the position of an item that is appended."""
REMOVALS = ("Tail", "RemoveAt", "RemoveFirst", "RemoveKey", "RemovePair", "HeapPop")
"""The TLA+ operators that take an item out of a collection."""


class BorrowedChange(Untranslatable):
    """An object is changed whose place is not known."""


def may_contain(outer: Place, inner: Place) -> bool:
    """Return whether `inner` may be `outer` or a part of it."""
    pairs = zip(outer.path, inner.path, strict=False)
    is_apart = any(isinstance(a, str) and isinstance(b, str) and a != b for a, b in pairs)
    is_apart |= NEW_ITEM in outer.path
    return outer.variable == inner.variable and len(outer.path) <= len(inner.path) and not is_apart


def _is_removal(new: Value) -> bool:
    return bool(tla.match(new.expr, "\\")) or tla.get_callee(new.expr) in REMOVALS


class Memory:
    """The value of each variable. An assignment or a change names the new value in the current LET."""

    def __init__(self, containers: Containers) -> None:
        self.containers = containers
        self.bindings: Bindings = {}
        """Never changed in place, so that an `Exit` can keep it."""
        self.definitions: list[Definition] = []
        """Those of the LET that is being built."""
        self.vacated: list[Place] = []
        """The places whose objects the current function may have replaced or moved."""
        self.embedded: tuple[Place, ...] = ()
        """The objects that the current function has put into packets or other objects, and so may not change."""

    def define(self, hint: str, expr: Expr) -> Expr:
        """Give an expression a name in the current LET, unless it is short."""
        if tla.is_simple(expr):
            return expr
        base, offset = tla.split_offset(expr)
        # `message.sender - 1` is typically a list index. TLA+ counts from 1, and a name would keep the two offsets from
        # cancelling out in `clock[message.sender]`.
        if offset == -1 and tla.match(base, "select"):
            return expr
        self.definitions.append((name := Name(hint), expr))
        return name

    def name_value(self, hint: str, value: Value) -> Value:
        """Return the value as a variable stores it: named, and without a place."""
        stream = None if value.type.item.is_mutable else value.stream  # the places of its items may become outdated
        return replace(value, expr=self.define(hint, value.expr), place=None, components=(), stream=stream)

    def read(self, place: Place, bindings: Bindings | None = None) -> Value:
        """Return the value at a place."""
        bound = (self.bindings if bindings is None else bindings)[place.variable]
        if isinstance(bound, Place):
            return self.read(bound.extend(*place.path), bindings)
        return reduce(self.containers.get, place.path, replace(bound, place=Place(place.variable)))

    def bind(self, variable: Variable, value: Value) -> None:
        """Assign to a variable."""
        if value.place == Place(variable):
            return
        self.vacate(Place(variable))
        if value.type.kind in ("tuple", "record") and not value.place:
            self.embedded += tuple(part for part in value.contains if part.variable != variable)
        place = value.place if value.type.is_mutable else None
        if place and place.variable != variable and place.variable in self.bindings:
            self.bindings = self.bindings | {variable: place}
        else:
            self.bindings = self.bindings | {variable: self.name_value(variable.name, value)}

    def unbind(self, variable: Variable) -> None:
        """Forget a variable."""
        self.vacate(Place(variable))
        self.bindings = {other: bound for other, bound in self.bindings.items() if other != variable}

    def vacate(self, place: Place) -> None:
        """Detach the aliases of an object that is about to leave its place."""
        self.vacated.append(place)
        self.embedded = tuple(part for part in self.embedded if not may_contain(place, part))
        for variable, bound in self.bindings.items():
            if isinstance(bound, Place) and may_contain(place, bound):
                self.detach(variable, is_borrowed=bound.path[: len(place.path)] != place.path)

    def detach(self, variable: Variable, *, is_borrowed: bool) -> None:
        """Give an alias a value of its own. `is_borrowed` says that the object may still be at its place."""
        value = self.name_value(variable.name, self.read(Place(variable)))
        self.bindings = self.bindings | {variable: replace(value, is_borrowed=is_borrowed or value.is_borrowed)}

    def change(self, target: Value, new: Value) -> None:
        """Change the object `target` in place, so that it equals `new`."""
        place = target.place
        homes = self._find_homes(place, new) if target.is_borrowed and place else []
        if target.is_borrowed and not homes:
            name = f"`{place.variable.name}`" if place else "an object"
            what = f"{name} is changed in place, and it is not known where else that object is stored"
            raise BorrowedChange(what, "change it through its container, as in `state.buffer[k].append(x)`")
        if place is None:
            if target.is_constant:
                raise Untranslatable("an object outside the state is changed", "keep it in the state")
            return
        if any(may_contain(part, place) for part in self.embedded):
            raise Untranslatable(
                "an object is changed after it was put into a packet or another object", "put a copy there"
            )
        for depth in reversed(range(len(place.path))):  # put the new value into its owner, that into its own, ...
            self._follow_default(Place(place.variable, place.path[: depth + 1]), new)
            owner = self.read(Place(place.variable, place.path[:depth]))
            new = self.containers.put(owner, place.path[depth], new, exists=True)
        is_literal = tla.match(new.expr, "record")  # an object under construction gets no name for each stage
        expr = new.expr if is_literal else self.define(place.variable.name, new.expr)
        old = self.read(Place(place.variable))
        self.bindings = self.bindings | {place.variable: Value(expr, new.type, is_borrowed=bool(homes))}
        self._replace_in_homes(homes, old.expr, Value(expr, new.type))

    def _replace_in_homes(self, homes: list[Place], old: Expr, new: Value) -> None:
        """Put `new` wherever these lists and dicts hold the value `old`."""
        for home in map(self.read, homes):
            operator = "ReplaceInPairs" if self.containers.is_pairs(home.type) else "Replace"
            parts = (*home.type.parts[:-1], join(home.type.parts[-1], new.type.without_none))
            self.change(home, Value(tla.call(operator, home.expr, old, new.expr), replace(home.type, parts=parts)))

    def _find_homes(self, place: Place, new: Value) -> list[Place]:
        """Return the homes of a borrowed object that is to become `new`; none unless its value identifies it there.

        Only a message in the value identifies it. A queue may be empty, so it qualifies only if an item is removed.
        """
        type_ = self.read(Place(place.variable)).type.without_none
        if not type_.has_message or not (type_.kind in ("record", "tuple") or _is_removal(new)):
            return []
        homes = []
        owners = {variable: bound for variable, bound in self.bindings.items() if isinstance(bound, Value)}
        pending = [(Place(variable), value.type) for variable, value in owners.items() if not value.is_borrowed]
        for home, holder in pending:  # it grows while the loop descends into the fields of all variables
            pending += [(home.extend(name), part) for name, part in zip(holder.names, holder.parts, strict=False)]
            if holder.kind in ("sequence", "dict") and holder.parts[-1].cls is type_.cls and holder.has_message:
                homes.append(home)
        return homes

    def _follow_default(self, place: Place, new: Value) -> None:
        """After `queue = queues.get(j, [])` without a key j, `queue.append(x)` changes the default: store it as new."""
        key = place.path[-1]
        if isinstance(key, str) or not key.fallback or not key.fallback.type.is_mutable:
            return
        if not _is_removal(new):
            moved = Place(place.variable, (*place.path[:-1], replace(key, fallback=new)))
            self.bindings = {variable: moved if bound == place else bound for variable, bound in self.bindings.items()}

    def compute_in_order(self, steps: Sequence[Callable[[], Value]]) -> list[Value]:
        """Compute values in order. A later step may change an earlier object, as in `Step(state, drain(state))`."""
        results: list[Value | Variable] = []
        for step in steps:
            value = step()
            if value.place and value.type.is_mutable and value.place.variable in self.bindings:
                results.append(variable := Variable.temporary("old"))
                self.bind(variable, value)
            else:
                results.append(value)
        return [result if isinstance(result, Value) else self.release(result) for result in results]

    def release(self, variable: Variable) -> Value:
        """Return the value of a temporary variable, and forget the variable."""
        bound = self.bindings[variable]
        self.unbind(variable)
        return self.read(bound) if isinstance(bound, Place) else bound
