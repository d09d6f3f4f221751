"""Copies a call's arguments so that their sets iterate in another order, to test that a model does not depend on it.

Equal sets may iterate differently, depending on how they were built. The checker takes them for one state, so a model
that picks `next(iter(pending))` would be checked for only one of its choices. Such a call gives another result when
it is repeated on `REVERSED.apply(state)`, and is reported.

Python offers no way to choose the order of a set. So the copies are instances of subclasses with their own `__iter__`
(`_make_set_order`). Their operators return the subclass again, so that `pending - done` is reordered too.
"""

import inspect
from collections import Counter, OrderedDict
from collections.abc import Callable, Hashable, Iterator
from itertools import product
from operator import is_
from types import FrameType
from typing import Any

from precede.checker.support.job_caches import around_all_jobs
from precede.models import Message, Step
from ..code.reach import is_checker_module, is_standard_module
from ..identity import ATOMIC_TYPES, freeze, identified_as_frozenset, identified_as_set, pinned, shape_of
from ..shapes import Shape

MAX_CACHED = 1 << 15
"""The cache of copies is emptied when it has this many entries."""

ROTATED_CALLS, ROTATED_SAMPLE = 500, 64
"""Every call with sets is repeated with them reversed. The other orders are tried in the first `ROTATED_CALLS` such
calls, and then in one of `ROTATED_SAMPLE`."""

DEPENDS_ON_ORDER = (
    "depends on the iteration order of a set, which may differ between equal sets: use sorted(...) or min(...)"
)

_OPERATIONS = (
    "__and__", "__or__", "__sub__", "__xor__", "__rand__", "__ror__", "__rsub__", "__rxor__", "copy", "difference",
    "intersection", "symmetric_difference", "union",
)  # fmt: skip


class SetOrder:
    """Replaces each frozenset of two or more items in a value by `rebuild(items)`, and each set by a `mutable` one.

    The destinations of a message stay as they are: the checker makes them, always in the same way.
    """

    def __init__(
        self,
        rebuild: Callable[[list[Any]], frozenset[Any]],
        mutable: type[set[Any]] = set,
        order_keys: Callable[[list[Any]], list[Any]] | None = None,
    ) -> None:
        """`mutable` is the class for copies of a `set`. With `order_keys`, the keys of each dict are reordered too."""
        self._rebuild, self._mutable, self._order_keys = rebuild, mutable, order_keys
        self._shares_equal_sets = True
        self._copies: dict[Hashable, Any] = {}
        """Recent results, by the address of the original or, for a set of atoms, by its items."""
        self._originals: list[Any] = []
        """Keeps the originals alive, so that their addresses stay taken."""

    def keeping_sets_apart(self) -> SetOrder:
        """Return the same order for a model that compares identities: equal sets do not get one copy."""
        order = SetOrder(self._rebuild, self._mutable, self._order_keys)
        order._shares_equal_sets = False
        return order

    def apply(self, value: Any) -> Any:
        """Return a copy of a state or packet with its sets reordered, or the value itself if it has no such set."""
        if len(self._copies) >= MAX_CACHED:  # not in the middle of a value, whose parts may share an object
            self.clear()
        return self._apply(value)

    def clear(self) -> None:
        """Forget the recent results."""
        self._copies.clear()
        self._originals.clear()

    def _apply(self, value: Any) -> Any:
        """Do the work of `apply`. An object that occurs twice gets one copy."""
        key: Hashable = id(value)
        if key in self._copies:
            return self._copies[key]
        value_type = type(value)
        if (value_type is tuple or value_type is frozenset) and ATOMIC_TYPES.issuperset(map(type, value)):
            if value_type is tuple or len(value) < 2:
                return value
            if self._shares_equal_sets:  # sets of atoms are few, so those with the same order share their copy
                key = tuple(value)
            if key in self._copies:
                return self._copies[key]
        # Numbers, strings and the like stay, as do messages and the model's globals (`pinned`).
        if value_type in ATOMIC_TYPES or isinstance(value, Message) or id(value) in pinned:
            return value
        # A `Shape` splits an object of any class into its parts, and builds one from parts.
        shape = None if value_type is tuple or value_type is frozenset else shape_of(value_type)
        parts = value if shape is None or value_type is set else shape.split(value)
        copies = [part if type(part) in ATOMIC_TYPES else self._apply(part) for part in parts]
        copy = self._copies[key] = self._assemble(value, shape, parts, copies)
        self._originals.append(value)
        return copy

    def _assemble(self, value: Any, shape: Shape | None, parts: Any, copies: list[Any]) -> Any:
        """Return the reordered copy of `value`, given its parts and their copies; `value` itself if nothing differs."""
        value_type = type(value)
        if value_type is frozenset and len(copies) > 1:
            return self._rebuild(copies)
        if value_type is set:
            # A plain set takes its order from the rebuilt frozenset; a subclass reorders its items when it iterates.
            return self._mutable(self._rebuild(copies) if self._mutable is set else copies)
        if self._order_keys and shape and isinstance(value, dict) and not isinstance(value, OrderedDict):
            copy = shape.build(copies)
            for name in self._order_keys([*dict.keys(copy)]):  # inserting a key again moves it to the end
                dict.__setitem__(copy, name, dict.pop(copy, name))
            return copy
        if all(map(is_, copies, parts)):
            return value
        return value_type(copies) if shape is None else shape.build(copies)


def _make_set_order(permute: Callable[[list[Any]], list[Any]], is_lazy: bool = False) -> SetOrder:
    """Return a `SetOrder` whose sets, and all sets computed from them, iterate in the order given by `permute`.

    With `is_lazy`, `permute` is called at each iteration, and not when a set is copied.
    """

    def iterate(self: Any) -> Iterator[Any]:
        return iter(self.order or permute([*frozenset.__iter__(self)]))

    def iterate_mutable(self: Any) -> Iterator[Any]:
        return iter(permute([*set.__iter__(self)]))

    def pop(self: Any) -> Any:
        for item in self:
            self.remove(item)
            return item
        return set.pop(self)

    # The inherited method would bypass `__iter__` in Python 3.14, and put the name of the class before a mutable set.
    def show(self: Any) -> str:
        if not self:
            return f"{type(self).__name__}()"
        items = "{" + ", ".join(map(repr, self)) + "}"
        return items if isinstance(self, set) else f"frozenset({items})"

    # Make the result of a set operation an instance of the subclasses below, so that it is reordered too.
    def preserve_order(operation: Callable[..., Any]) -> Callable[..., Any]:
        def method(*operands: Any) -> Any:
            result = operation(*operands)
            if type(result) is set:
                return mutable_class(result)
            return set_class(result) if type(result) is frozenset and len(result) > 1 else result

        return method

    def rebuild(items: list[Any]) -> frozenset[Any]:
        order = items if is_lazy else permute(items)
        copy = set_class(order)  # `set(copy)` bypasses `__iter__`, but sees the order of insertion where hashes collide
        copy.order = () if is_lazy else order
        return copy  # type: ignore[no-any-return]

    # The subclasses have the names of their bases, which a model's error messages may show.
    members = {name: preserve_order(getattr(frozenset, name)) for name in _OPERATIONS}
    attributes = members | {"__iter__": iterate, "__repr__": show, "order": ()}
    # `identified_as_*` makes the checker take these sets for equal to plain ones when it compares states.
    set_class: Any = identified_as_frozenset(type("frozenset", (frozenset,), attributes))
    members = {name: preserve_order(getattr(set, name)) for name in _OPERATIONS}
    attributes = members | {"__iter__": iterate_mutable, "__repr__": show, "pop": pop, "__slots__": ()}
    mutable_class: Any = identified_as_set(type("set", (set,), attributes))
    return SetOrder(rebuild, mutable_class)


UNCHANGED = _make_set_order(list)
"""The control experiment: a model whose result changes here reacts to the copying, and not to the order."""
REVERSED = _make_set_order(lambda items: items[::-1])
ROTATED = (_make_set_order(lambda items: items[1:] + items[:1]), _make_set_order(lambda items: items[2:] + items[:2]))
"""With REVERSED, these put each of up to four items first."""
CANONICAL = SetOrder(lambda items: frozenset(sorted(items, key=hash)))
"""Plain frozensets whose order does not depend on how they were built."""
REBUILT = (SetOrder(frozenset), SetOrder(lambda items: frozenset(items[::-1])))
"""Plain frozensets with the items inserted in either order. They iterate differently only where hashes collide."""
REVERSED_DICTS = SetOrder(frozenset, order_keys=lambda keys: keys[::-1])
"""Reverses the keys of each dict, to test whether a model depends on their order."""
SORTED_DICTS = SetOrder(frozenset, order_keys=lambda keys: sorted(keys, key=lambda key: hash(freeze(key))))
"""Sorts the keys of each dict, to compare results apart from that order."""
around_all_jobs.extend(
    order.clear for order in (UNCHANGED, REVERSED, *ROTATED, CANONICAL, *REBUILT, REVERSED_DICTS, SORTED_DICTS)
)


class _LineProbe:
    """Reorders a set only where one line of code iterates over it, and records all lines that iterate over sets.

    `target` is that line, as (file, number). There a set is rotated by `shift` items, or reversed if that is 0.
    """

    def __init__(self) -> None:
        self.lines: dict[tuple[str, int], None] = {}
        self.target: tuple[str, int] | None = None
        self.shift = 0

    def permute(self, items: list[Any]) -> list[Any]:
        """Return the items of a set in the order for the line of the model that is iterating over it."""
        frame = inspect.currentframe()
        while frame and (frame.f_code.co_filename == __file__ or _is_library(frame)):
            frame = frame.f_back
        if frame is None or is_checker_module(str(frame.f_globals.get("__name__"))):
            return items
        self.lines[line := (frame.f_code.co_filename, frame.f_lineno)] = None
        if line != self.target:
            return items
        return items[self.shift :] + items[: self.shift] if self.shift else items[::-1]


def _is_library(frame: FrameType) -> bool:
    return is_standard_module(str(frame.f_globals.get("__name__")))


def find_order_dependent_line(behaviour: Callable[[SetOrder], Hashable]) -> tuple[str, int] | None:
    """Return the file and the line at which the order of a set changes a call; None if no single line does.

    `behaviour` repeats the call with its sets in an order, and returns a key of its result.
    """
    probe = _LineProbe()
    order = _make_set_order(probe.permute, is_lazy=True)
    usual = behaviour(order)
    for line, shift in product(list(probe.lines), range(len(ROTATED) + 1)):
        probe.target, probe.shift = line, shift
        if behaviour(order) != usual:
            return line
    return None


def orders_to_try(number: int) -> tuple[SetOrder, ...]:
    """Return the orders with which to repeat a call that has sets in its arguments; `number` counts such calls."""
    return (REVERSED, *ROTATED, *REBUILT) if number <= ROTATED_CALLS or number % ROTATED_SAMPLE == 0 else (REVERSED,)


def behaviour_key(steps: Any, channel: str) -> Hashable:
    """Return a key for comparing sets of alternative steps. It ignores their order, and any order of packets that the
    `channel` semantics does not preserve."""

    def packets_key(step: Step) -> Hashable:
        if channel == "unordered":
            return frozenset(Counter(map(freeze, step.packets)).items())
        return freeze(tuple(sorted(step.packets, key=lambda packet: packet.to)))

    return frozenset(
        (freeze(step._replace(packets=(), name="")), packets_key(step)) if isinstance(step, Step) else freeze(step)
        for step in steps
    )
