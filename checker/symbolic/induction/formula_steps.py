"""The steps that the formulas of a handler give in one concrete situation, as Python values."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from itertools import combinations
from typing import Any

from precede.models import Message, Packet, Signal

from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, DEST, ME, STATE
from ..lifting.concrete import Reader
from ..lifting.evaluation import World, compiled
from ..lifting.protocol import SIGNAL, Handler, Protocol
from ..lifting.shapes import Cell
from ..lifting.terms import PROCESS, Term
from ..lifting.witnesses import witnesses
from .network import OLDER, in_order
from .samples import Samples

Result = tuple[Any, frozenset[tuple[Packet | Signal, int]], tuple[Message, ...]]
"""A step without the order of its packets: the new state, each packet with its count, and the deliveries."""


def bindings(world: World, bound: Sequence[Term], test: Term) -> Iterator[None]:
    """Assign each solution of `test` to the `bound` variables of the interpretation, yielding after each."""
    for values in witnesses(tuple(bound), test, compiled)(world, world.variables):
        world.variables.update(zip(bound, values, strict=True))
        if world.value(test):
            yield


def choose_heads(handler: Handler, world: World) -> None:
    """Assign values to the interpretation's variables that stand for the heads of queues."""
    for choice in handler.choices:
        world.variables |= dict.fromkeys(choice.names, 1)
        is_there = f.substitute(choice.branch.test, dict(zip(choice.branch.bound, choice.names, strict=True)))
        next(bindings(world, choice.names, f.and_(is_there, choice.formula)), None)


def may_transmit(handler: Handler, world_of_call: Callable[[], World], packets: Sequence[Packet | Signal]) -> bool:
    """Return whether some enabled move agrees with the order of these copies on each channel."""
    copies = (one for one in packets if isinstance(one, Packet))
    wrong = [(*b.message[:2], *a.message[:2], a.to) for a, b in combinations(copies, 2) if a.to == b.to]
    if not wrong:
        return True
    choose_heads(handler, world := world_of_call())
    return any(
        not any(world.value(in_order(move), dict(zip(OLDER.axes, at, strict=True))) for at in wrong)
        for move in handler.moves
        for _ in bindings(world, move.bound, move.guard)
    )


def steps_of(protocol: Protocol, handler: Handler, world: World, samples: Samples) -> set[Result]:
    """Evaluate a handler's formulas in the interpretation of one call, and return the steps they allow."""
    p, found = world.variables[ME], set()
    choose_heads(handler, world)

    def read(cells: list[Cell], shape: Any, path: str) -> Any:
        reader = Reader({cell.symbol: cell.value for cell in cells}, world)
        value = reader.read(shape, path)
        samples.values += reader.count + 1
        return value

    def message(sender: Term, number: Term) -> Message:
        k, t = world.value(sender), world.value(number)
        return Message(k, t, frozenset(d for d in world.domains[PROCESS] if world.tables[DEST].get((k, t, d))))

    for move in handler.moves:
        for _ in bindings(world, move.bound, move.guard):
            packets = Counter(
                Packet(p, world.value(x.to), message(x.origin, x.number), read(x.cells, protocol.control, CONTROL))
                if x.kind is None
                else Signal(p, world.value(x.to), read(x.cells, protocol.signals[x.kind], SIGNAL))
                for x in move.transmissions
                for _ in bindings(world, *x.branch[:2])
            )
            delivered = tuple(message(*x.item.items) for x in move.deliveries for _ in bindings(world, *x[:2]))
            found.add((read(move.cells, protocol.state, STATE), frozenset(packets.items()), delivered))
    return found
