"""The steps that the formulas of a handler give in one concrete situation, as Python values."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from itertools import combinations
from typing import Any

from precede.models import Message, Packet, Signal

from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, DEST, ME, STATE
from ..lifting.concrete import ValueReader
from ..lifting.evaluation import Interpretation, compile_term
from ..lifting.protocol import SIGNAL, Handler, SymbolicProtocol
from ..lifting.shapes import Cell
from ..lifting.terms import PROCESS, Term
from ..lifting.witnesses import compile_enumerator
from .network import OLDER, in_order
from .samples import Samples

StepEffect = tuple[Any, frozenset[tuple[Packet | Signal, int]], tuple[Message, ...]]
"""A step without the order of its packets: the new state, each packet with its count, and the deliveries."""


def bind_solutions(interpretation: Interpretation, bound: Sequence[Term], test: Term) -> Iterator[None]:
    """Assign each solution of `test` to the `bound` variables of the interpretation, yielding after each."""
    for values in compile_enumerator(tuple(bound), test, compile_term)(interpretation, interpretation.variables):
        interpretation.variables.update(zip(bound, values, strict=True))
        if interpretation.evaluate(test):
            yield


def bind_queue_heads(handler: Handler, interpretation: Interpretation) -> None:
    """Assign values to the interpretation's variables that stand for the heads of queues."""
    for choice in handler.choices:
        interpretation.variables |= dict.fromkeys(choice.names, 1)
        is_there = f.substitute(choice.branch.test, dict(zip(choice.branch.bound, choice.names, strict=True)))
        next(bind_solutions(interpretation, choice.names, f.and_(is_there, choice.formula)), None)


def allows_packet_order(
    handler: Handler, interpret_call: Callable[[], Interpretation], packets: Sequence[Packet | Signal]
) -> bool:
    """Return whether some enabled move agrees with the order of these copies on each channel."""
    copies = (one for one in packets if isinstance(one, Packet))
    wrong = [(*b.message[:2], *a.message[:2], a.to) for a, b in combinations(copies, 2) if a.to == b.to]
    if not wrong:
        return True
    bind_queue_heads(handler, interpretation := interpret_call())
    return any(
        not any(interpretation.evaluate(in_order(move), dict(zip(OLDER.axes, at, strict=True))) for at in wrong)
        for move in handler.moves
        for _ in bind_solutions(interpretation, move.bound, move.guard)
    )


def evaluate_steps(
    protocol: SymbolicProtocol, handler: Handler, interpretation: Interpretation, samples: Samples
) -> set[StepEffect]:
    """Evaluate a handler's formulas in the interpretation of one call, and return the steps they allow."""
    p, found = interpretation.variables[ME], set()
    bind_queue_heads(handler, interpretation)

    def read(cells: list[Cell], shape: Any, path: str) -> Any:
        reader = ValueReader({cell.symbol: cell.value for cell in cells}, interpretation)
        value = reader.read(shape, path)
        samples.values += reader.count + 1
        return value

    def message(sender: Term, number: Term) -> Message:
        k, t = interpretation.evaluate(sender), interpretation.evaluate(number)
        return Message(
            k, t, frozenset(d for d in interpretation.domains[PROCESS] if interpretation.tables[DEST].get((k, t, d)))
        )

    for move in handler.moves:
        for _ in bind_solutions(interpretation, move.bound, move.guard):
            packets = Counter(
                Packet(
                    p,
                    interpretation.evaluate(x.to),
                    message(x.origin, x.number),
                    read(x.cells, protocol.control, CONTROL),
                )
                if x.kind is None
                else Signal(p, interpretation.evaluate(x.to), read(x.cells, protocol.signals[x.kind], SIGNAL))
                for x in move.transmissions
                for _ in bind_solutions(interpretation, *x.branch[:2])
            )
            delivered = tuple(
                message(*x.item.items) for x in move.deliveries for _ in bind_solutions(interpretation, *x[:2])
            )
            found.add((read(move.cells, protocol.state, STATE), frozenset(packets.items()), delivered))
    return found
