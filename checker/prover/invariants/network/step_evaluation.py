"""Computes the steps that the formulas of a translated method allow in one concrete call.

comparison.py compares these with the steps that the Python model returns. A move such as "deliver some buffered message
that is ready" has `bound` variables, here the key of that message. Each solution of its guard is one step, whose new
state, packets and deliveries are found by evaluating the move's terms.

If the method reads `queue[0]`, the handler's `choices` define variables for that first entry, which get their values
first.

Terms:

- A `Handler` is a method of the model as formulas. Each of its *moves* is a guarded command: a guard, new values
  (`cells`), transmissions and deliveries.
- An *interpretation* is a sampled state as tables of values, on which formulas can be evaluated.
- A *copy* is a message on its way to one destination.
- A *signal* is a control message, such as an acknowledgement.
- A *cell* is an SMT function with its value after a step.
- The *protocol* is the translated model, with the types of a state, of a copy's metadata (`control`) and of each kind
  of signal. ME is the process that is called, and DEST(k, t, d) says that message t of process k goes to d.
- A move's transmissions and deliveries are comprehensions: one item for each value of `bound` that passes `test`. A
  transmission whose `kind` is None is a copy of message `number` of `origin`; any other is a signal.
- OLDER(k, t, q, u, d) says that message t of k leaves for d before message u of q.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from itertools import combinations
from typing import Any, NamedTuple

from precede.models import Message, Packet, Signal
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, compile_enumerator, compile_term
from ...trusted.smt.terms import DEST, PROCESS, Term
from ...trusted.symexec.encoding.cells import Cell
from ...trusted.symexec.encoding.concrete import ValueReader
from ...trusted.symexec.translation.handlers import Handler, SymbolicProtocol
from ...trusted.symexec.translation.model_interface import CONTROL, ME, SIGNAL, STATE
from ...trusted.theories.network.axioms import OLDER, transmits_in_order
from ..base.sampling import Samples


class StepEffect(NamedTuple):
    """A step without the order of its packets: the new state, each packet with its count, and the deliveries."""

    state: Any
    packets: frozenset[tuple[Packet | Signal, int]]
    delivered: tuple[Message, ...]

    @property
    def packet_counts(self) -> Counter[Packet | Signal]:
        """The packets as a multiset."""
        return Counter(dict(self.packets))


def bind_solutions(sample: Interpretation, bound: Sequence[Term], test: Term) -> Iterator[None]:
    """Assign each solution of `test` to the `bound` variables of the interpretation, yielding after each.

    So inside `for _ in bind_solutions(...)`, `sample.evaluate` sees the current solution.
    """
    for values in compile_enumerator(tuple(bound), test, compile_term)(sample, sample.variables):
        sample.variables.update(zip(bound, values, strict=True))
        if sample.evaluate(test):
            yield


def bind_queue_heads(handler: Handler, sample: Interpretation) -> None:
    """Assign to the variables of each choice (`names`) the key of the first entry of its queue (`branch`)."""
    for choice in handler.choices:
        sample.variables |= dict.fromkeys(choice.names, 1)  # any values will do if the queue is empty
        is_in_queue = smt.substitute(choice.branch.test, dict(zip(choice.branch.bound, choice.names, strict=True)))
        # `choice.formula` says that the entry is ahead of all others. Stopping at a solution leaves it assigned.
        next(bind_solutions(sample, choice.names, smt.and_(is_in_queue, choice.formula)), None)


def allows_packet_order(
    handler: Handler, interpret_call: Callable[[], Interpretation], packets: Sequence[Packet | Signal]
) -> bool:
    """Return whether some enabled move agrees with the order of these copies on each channel.

    `packets` are those of the Python model, in its order, and `interpret_call` builds the interpretation of its call. A
    move disagrees if its formulas say, of two copies to one destination, that the later one leaves first.
    """
    copies = (packet for packet in packets if isinstance(packet, Packet))
    inversions = [  # as arguments of OLDER
        (later.message.sender, later.message.number, earlier.message.sender, earlier.message.number, earlier.to)
        for earlier, later in combinations(copies, 2)
        if earlier.to == later.to
    ]
    if not inversions:
        return True
    sample = interpret_call()
    bind_queue_heads(handler, sample)
    # `transmits_in_order(move)` defines OLDER for the copies of the move, in terms of OLDER's parameters (`axes`).
    return any(
        not any(sample.evaluate(transmits_in_order(move), dict(zip(OLDER.axes, at, strict=True))) for at in inversions)
        for move in handler.moves
        for _ in bind_solutions(sample, move.bound, move.guard)
    )


def evaluate_steps(
    protocol: SymbolicProtocol, handler: Handler, sample: Interpretation, samples: Samples
) -> set[StepEffect]:
    """Evaluate a handler's formulas in the interpretation of one call, and return the steps they allow.

    `samples.values` counts the values that are computed, for the report.
    """
    me, found = sample.variables[ME], set()
    bind_queue_heads(handler, sample)

    def read(cells: list[Cell], shape: Any, path: str) -> Any:
        """Return the Python value of the type `shape` that the cells define. Their names begin with `path`."""
        reader = ValueReader({cell.symbol: cell.value for cell in cells}, sample)
        value = reader.read(shape, path)
        samples.values += reader.count + 1
        return value

    def message(sender: Term, number: Term) -> Message:
        k, t = sample.evaluate(sender), sample.evaluate(number)
        return Message(k, t, frozenset(d for d in sample.domains[PROCESS] if sample.tables[DEST].get((k, t, d))))

    for move in handler.moves:
        for _ in bind_solutions(sample, move.bound, move.guard):
            packets = Counter(
                Packet(
                    me,
                    sample.evaluate(packet.to),
                    message(packet.origin, packet.number),
                    read(packet.cells, protocol.control, CONTROL),
                )
                if packet.kind is None
                else Signal(me, sample.evaluate(packet.to), read(packet.cells, protocol.signals[packet.kind], SIGNAL))
                for packet in move.transmissions
                for _ in bind_solutions(sample, packet.branch.bound, packet.branch.test)
            )
            delivered = tuple(
                message(*delivery.item.items)
                for delivery in move.deliveries
                for _ in bind_solutions(sample, delivery.bound, delivery.test)
            )
            found.add(StepEffect(read(move.cells, protocol.state, STATE), frozenset(packets.items()), delivered))
    return found
