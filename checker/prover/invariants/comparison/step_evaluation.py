"""Computes the steps that the formulas of a translated method allow in one concrete call.

A move such as "deliver some buffered message that is ready" has `bound` variables, here the key of that message. Each
solution of its guard is one step, whose new state, packets and deliveries are found by evaluating the move's terms.

`sample` is the interpretation of the call. A `Branch` describes the items of a collection: an `item` for each value of
the `bound` variables that passes a `test`, in the order `ahead` if the formulas track one.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cmp_to_key
from itertools import combinations, groupby
from operator import attrgetter
from typing import Any, NamedTuple

from precede.models import Message, Packet, Signal
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, compile_enumerator
from ...trusted.smt.terms import DEST, PROCESS, Term
from ...trusted.symexec.encoding.cells import Cell
from ...trusted.symexec.encoding.tabulation import ValueReader
from ...trusted.symexec.translation.handlers import Handler, SymbolicProtocol, Transmission
from ...trusted.symexec.translation.model_interface import CONTROL, ME, SIGNAL, STATE
from ...trusted.symexec.values import Branch
from ...trusted.theories.network.axioms import OLDER
from ...trusted.theories.network.transitions import transmits_in_order
from .calls import Tally


class StepEffect(NamedTuple):
    """A step without the order of its packets: the new state, each packet with its count, and the deliveries."""

    state: Any
    packets: frozenset[tuple[Packet | Signal, int]] = frozenset()
    delivered: tuple[Message, ...] = ()

    @property
    def packet_counts(self) -> Counter[Packet | Signal]:
        """The packets as a multiset."""
        return Counter(dict(self.packets))

    def without(self, first: StepEffect) -> StepEffect | None:
        """Return what is left to do of this step after its `first` part; None if it cannot begin with that part."""
        done = len(first.delivered)
        if self.delivered[:done] != first.delivered or not first.packet_counts <= self.packet_counts:
            return None
        packets_left = self.packet_counts - first.packet_counts
        return StepEffect(self.state, frozenset(packets_left.items()), self.delivered[done:])


def bind_solutions(sample: Interpretation, bound: Sequence[Term], test: Term) -> Iterator[None]:
    """Assign each solution of `test` to the `bound` variables of the interpretation, yielding after each.

    So inside `for _ in bind_solutions(...)`, `sample.evaluate` sees the current solution.
    """
    for values in compile_enumerator(tuple(bound), test)(sample, sample.variables):
        sample.variables.update(zip(bound, values, strict=True))
        if sample.evaluate(test):
            yield


def _bind_in_order(sample: Interpretation, branch: Branch) -> Iterator[None]:
    """Do `bind_solutions` for the items of a branch, in the order that the formulas give them, if they give one."""
    items = [[sample.variables[x] for x in branch.bound] for _ in bind_solutions(sample, branch.bound, branch.test)]
    if branch.ahead and len(items) > 1:
        other = branch.freshen()
        names, is_ahead = (*branch.bound, *other.bound), branch.is_ahead_of(other)

        def compare(first: list[int], second: list[int]) -> int:
            return -1 if sample.evaluate(is_ahead, dict(zip(names, first + second, strict=True))) else 1

        items.sort(key=cmp_to_key(compare))
    for values in items:
        sample.variables.update(zip(branch.bound, values, strict=True))
        yield


def bind_queue_heads(handler: Handler, sample: Interpretation) -> None:
    """Assign to the variables of each choice (`names`) the key of the first entry of its queue (`branch`)."""
    for choice in handler.choices:
        sample.variables |= dict.fromkeys(choice.names, 1)  # any values will do if the queue is empty
        is_in_queue = smt.substitute(choice.branch.test, dict(zip(choice.branch.bound, choice.names, strict=True)))
        # `choice.formula` says that the entry is ahead of all others. Stopping at a solution leaves it assigned.
        next(bind_solutions(sample, choice.names, smt.and_(is_in_queue, choice.formula)), None)


def allows_packet_order(handler: Handler, sample: Interpretation, packets: Sequence[Packet | Signal]) -> bool:
    """Return whether some enabled move agrees with the order of these copies on each channel.

    `packets` are those of the Python model, in its order, and `sample` is the interpretation of its call. A
    move disagrees if its formulas say, of two copies to one destination, that the later one leaves first.
    """
    if not (inversions := _list_inversions(packets)):
        return True
    bind_queue_heads(handler, sample)
    # `transmits_in_order(move)` defines OLDER for the copies of the move, in terms of OLDER's parameters (`axes`).
    for move in handler.moves:
        for _ in bind_solutions(sample, move.bound, move.guard):
            inverted_pairs = (dict(zip(OLDER.axes, at, strict=True)) for at in inversions)
            if not any(sample.evaluate(transmits_in_order(move), pair) for pair in inverted_pairs):
                return True
    return False


def _list_inversions(packets: Sequence[Packet | Signal]) -> list[tuple[int, ...]]:
    """Return the arguments at which OLDER must be false: the ids of a later and an earlier copy, and their receiver."""
    copies = sorted((packet for packet in packets if isinstance(packet, Packet)), key=attrgetter("to"))
    id_of = attrgetter("message.sender", "message.number")
    pairs = {
        (id_of(earlier), id_of(later), to)
        for to, channel in groupby(copies, attrgetter("to"))
        for earlier, later in combinations(channel, 2)
    }
    # A message that is transmitted twice may leave both before and after another.
    return [(*later, *earlier, to) for earlier, later, to in sorted(pairs) if (later, earlier, to) not in pairs]


def evaluate_steps(
    protocol: SymbolicProtocol, handler: Handler, sample: Interpretation, tally: Tally, order: Sequence[Message] = ()
) -> set[StepEffect]:
    """Evaluate a handler's formulas in the interpretation of one call, and return the steps they allow.

    `tally.values` counts the values that are computed, for the report. Where the formulas allow any order of
    deliveries, as for a dict whose order they do not track, the steps have this `order`.
    """
    me = sample.variables[ME]
    steps = set()
    bind_queue_heads(handler, sample)

    def read(cells: list[Cell], shape: Any, path: str) -> Any:
        """Return the Python value of the type `shape` that the symbol cells define. Their names begin with `path`."""
        reader = ValueReader({cell.symbol: cell.value for cell in cells}, sample)
        value = reader.read(shape, path)
        tally.values += reader.count + 1
        return value

    def message(sender: Term, number: Term) -> Message:
        k, t = sample.evaluate(sender), sample.evaluate(number)
        return Message(k, t, frozenset(d for d in sample.domains[PROCESS] if sample.tables[DEST].get((k, t, d))))

    def build_packet(sent: Transmission) -> Packet | Signal:
        to = sample.evaluate(sent.to)
        if sent.kind is None:  # only a signal has a kind
            return Packet(me, to, message(sent.origin, sent.number), read(sent.cells, protocol.control, CONTROL))
        return Signal(me, to, read(sent.cells, protocol.signals[sent.kind], SIGNAL))

    def list_delivered(branch: Branch) -> list[Message]:
        messages = [message(*branch.item.items) for _ in _bind_in_order(sample, branch)]
        if branch.ahead:  # the formulas fix the order
            return messages
        return sorted(messages, key=lambda m: order.index(m) if m in order else 0)

    for move in handler.moves:
        for _ in bind_solutions(sample, move.bound, move.guard):
            packets = Counter(
                build_packet(transmission)
                for transmission in move.transmissions
                for _ in bind_solutions(sample, transmission.branch.bound, transmission.branch.test)
            )
            delivered = tuple(m for delivery in move.deliveries for m in list_delivered(delivery))
            steps.add(StepEffect(read(move.cells, protocol.state, STATE), frozenset(packets.items()), delivered))
    return steps
