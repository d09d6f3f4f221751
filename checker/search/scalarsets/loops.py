"""Decides for the symmetry analysis whether the iterations of a loop commute.

Renaming the processes may reorder a loop such as `for k in message.dests`, so its outcome must not depend on its order.
Only an *ordered* loop is free of this duty: a `while` loop, or one over ORDERED items. The interpreter reports here
each access to a mutable object. A `Reference` names such an object, and its `Cell` stands for all that it may be.

Each access to a mutable object has *modes*: the reasons for which it may commute with others. The accesses of a loop to
one object, or to one attribute, commute if they have a mode in common:

- all of them only read;
- all apply the same commutative update, such as `+=` or `add`;
- all use the same subscript, which differs from one iteration to the next.

An object that an iteration has created itself is exempt. A loop that may end early must change nothing, and must not be
able to raise: otherwise the order would decide whether it raises or ends first.
"""

import ast
import math
from collections.abc import Hashable, Iterator
from contextlib import contextmanager

from .patterns import is_injective
from .sorts import Cell, NotEstablished, Reference, Sort, Stream, Trait, describe

READ = "read"
ITEMS = ""
"""Stands for the items of a collection where an access names an attribute."""
BREAK = Sort()
MAY_RAISE_OR_END = "a loop may raise an exception or end early, depending on its order"


class Loop:
    """The effects of one loop or generator. `number` counts the loops entered so far, like an object's `birth`."""

    def __init__(self, number: float, is_ordered: bool) -> None:
        self.number, self.is_ordered = number, is_ordered
        self.frame: object = None  # for a `for` statement: the call to which it belongs
        self.keys: frozenset[str] = frozenset()  # variables of that call whose values, together, differ each iteration
        self.modes: dict[tuple[Cell, str], set[Hashable]] = {}  # those that all accesses to an attribute so far share
        self.reads: list[tuple[Reference, str]] = []
        self.writes = self.may_raise = False
        self.results: set[Sort] = set()  # what its `return` statements return, and BREAK if it has a `break`

    def exempts(self, target: Reference) -> bool:
        """Return whether an iteration of this loop has created the object itself."""
        return target.birth >= self.number

    def exempt_no_object(self) -> None:
        """Call this for a generator whose own objects live on while its consumer runs."""
        self.number = math.inf


class Loops:
    """The loops that enclose the code being analysed, across calls."""

    def __init__(self) -> None:
        self.open: list[Loop] = []
        self.entered = 0

    @property
    def innermost(self) -> Loop | None:
        """The loop that was entered last, if any is open."""
        return self.open[-1] if self.open else None

    @property
    def reorderable(self) -> list[Loop]:
        """The open loops whose iterations must commute."""
        return [loop for loop in self.open if not loop.is_ordered]

    def find_order_trait(self, target: Reference) -> Trait:
        """Return ORDERED if both executions add items to `target` in the same order here; else no trait."""
        is_reordered = any(not loop.exempts(target) for loop in self.reorderable)
        return Trait.NONE if is_reordered else Trait.ORDERED

    @contextmanager
    def enter(self, *, is_ordered: bool = False) -> Iterator[Loop]:
        """Analyse the body of a loop. Raises NotEstablished if it returns early in a way that shows its order."""
        self.entered += 1
        self.open.append(loop := Loop(self.entered, is_ordered))
        try:
            yield loop
        finally:
            self.open.pop()
        if is_ordered:
            return
        if len(loop.results) > 1 or (loop.results and loop.writes):
            raise NotEstablished("a loop ends early, with an outcome that may depend on its order")
        if loop.results and loop.may_raise:
            raise NotEstablished(MAY_RAISE_OR_END)

    def record_access(
        self, target: Reference, name: str, mode: Hashable, subscript: ast.expr | None = None, frame: object = None
    ) -> None:
        """Record an access to the attribute `name` of an object, or to its ITEMS.

        `mode` is READ, the name of a commutative update, or None for another change. `subscript` is an expression of
        the call `frame`. Raises NotEstablished if the access may not commute with those of other iterations.
        """
        for loop in self.reorderable:
            if loop.exempts(target):
                continue
            modes: set[Hashable] = set() if mode is None else {mode}
            if subscript is not None and loop.frame is frame and is_injective(subscript, loop.keys):
                modes.add(ast.dump(subscript))
            common = loop.modes.setdefault((target.cell, name), modes)
            common &= modes
            if not common:
                raise NotEstablished(f"a loop changes {describe(target)} in a way that may depend on its order")
            if mode == READ:
                loop.reads.append((target, name))
            else:
                loop.writes = True

    def record_possible_error(self) -> None:
        """Record that the current operation raises an exception for some values."""
        for loop in self.open:
            loop.may_raise = True

    def record_consumption(self, stream: Stream) -> None:
        """Record the effects of taking the items of an iterator."""
        for target, name in stream.reads:
            self.record_access(target, name, READ)
        if stream.may_raise:
            self.record_possible_error()

    def defer(self, loop: Loop, item: Sort, traits: Trait) -> Stream:
        """Return the generator whose body had the effects `loop`. Raises NotEstablished if it changes anything."""
        if loop.writes:
            raise NotEstablished("a generator changes an object")
        return Stream(item, traits, self.innermost, loop.reads, loop.may_raise)
