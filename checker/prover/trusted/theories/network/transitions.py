"""The transition relation of a model with buffers, relays or signals, over the global functions of `axioms`.

`Transition.post_state` defines each function after a step, in terms of those before it. After a `receive` by ME that
delivers its copy, for example, ARRIVED also holds of THIS_COPY, and KNOWN(ME, k) is the maximum of its old value and of
what the message knows. tests/prover/test_network_axioms.py checks the transitions in real runs.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from ...smt import terms as smt
from ...smt.terms import DEST, Symbol, Term, and_, eq, exists, forall, implies, ite, not_, or_
from ...symexec import values as sym
from ...symexec.translation.handlers import ITERATION, Handler, Move, SymbolicProtocol
from ...symexec.translation.model_interface import ME, NUMBER, SENDER, SIGNAL
from ...symexec.values.item_order import precedes
from ..base.axioms import COPY_PAST, d, maximum
from . import axioms as network
from .axioms import AHEAD, ARRIVED, KNOWN, LEFT, LEFT_EARLIER, OLDER, SEVERAL_REMAIN, TRANSMITTED, TRANSMITTER


@dataclass(eq=False)
class Transition:
    """A move of ME, restricted to the `case` in which it `delivers` the message of THIS_COPY, or delivers nothing.

    With batches, a `receive` that delivers THIS_COPY may deliver some of its causal past before it.
    """

    handler: Handler
    move: Move
    case: Term  # the move's guard, and that it delivers THIS_COPY or nothing
    delivers: bool

    def post_state(self, protocol: SymbolicProtocol) -> dict[Symbol, Term]:
        """Define the global functions after the step in terms of those before it."""
        updates = self._update_variables()
        for kind in range(len(protocol.signals)):
            updates |= self._update_signals(protocol, kind)
        if self.handler.name == "start":
            history = (LEFT, LEFT_EARLIER, AHEAD) if protocol.traffic.second_copies else (OLDER,)
            return updates | {KNOWN: smt.ZERO} | dict.fromkeys((TRANSMITTED, ARRIVED, *history), smt.FALSE)
        updates |= self._update_past()
        copy = TRANSMITTED.axes
        if self.handler.name == "receive":
            updates[ARRIVED] = or_(ARRIVED(*copy), smt.all_equal(copy, network.THIS_COPY))
        updates |= self._update_links() if protocol.traffic.second_copies else self._update_order()
        return updates | {TRANSMITTED: or_(TRANSMITTED(*copy), self._transmits(copy))}

    def _update_variables(self) -> dict[Symbol, Term]:
        """Define the model's variables after the step. `start` sets those of all processes, any other step ME's."""
        updates = {}
        for cell in self.move.cells:
            variable = network.global_symbol(cell.symbol)
            process, *indices = variable.axes
            renaming = dict(zip(cell.symbol.axes, indices, strict=True))
            if self.handler.name == "start":
                updates[variable] = smt.substitute(cell.value, renaming | {ME: process})
            elif cell.value is not cell.symbol.at_axes():
                updates[variable] = ite(eq(process, ME), smt.substitute(cell.value, renaming), variable.at_axes())
        return updates

    def _update_past(self) -> dict[Symbol, Term]:
        """Define KNOWN after the step, as a vector clock: a send counts itself, and a delivery takes the maximum."""
        process, source = KNOWN.axes
        old = KNOWN(process, source)
        if self.handler.name == "send":
            return {KNOWN: ite(smt.all_equal((process, source), (ME, ME)), NUMBER, old)}
        if self.delivers:
            known_to_message = ite(eq(source, SENDER), NUMBER, COPY_PAST.known(source))
            return {KNOWN: ite(eq(process, ME), maximum(old, known_to_message), old)}
        return {}

    def _update_order(self) -> dict[Symbol, Term]:
        """Define OLDER after the step: a copy that leaves now is younger than all that have left before it."""
        first_sender, first_number, second_sender, second_number, receiver = OLDER.axes
        second_leaves = self._transmits((second_sender, second_number, receiver))
        first_left_earlier = and_(TRANSMITTED(first_sender, first_number, receiver), second_leaves)
        return {OLDER: or_(OLDER.at_axes(), first_left_earlier, transmits_in_order(self.move))}

    def _update_links(self) -> dict[Symbol, Term]:
        """Define LEFT, LEFT_EARLIER and AHEAD after the step.

        AHEAD does not order two packets that first leave in the same step. Knowing less of a FIFO link is sound.
        """
        *copy, transmitter = LEFT.axes
        has_left, is_mine = LEFT.at_axes(), eq(transmitter, ME)
        updates = {LEFT: or_(has_left, and_(is_mine, self._transmits(tuple(copy))))}
        if self.handler.name != ITERATION:  # an iteration of a loop is a step, but continues the same call
            updates[LEFT_EARLIER] = or_(LEFT_EARLIER.at_axes(), and_(is_mine, has_left))
        first_sender, first_number, *second, transmitter = AHEAD.axes
        *_, receiver = second
        second_is_new = and_(eq(transmitter, ME), self._transmits(tuple(second)), not_(LEFT(*second, ME)))
        first_has_left = LEFT(first_sender, first_number, receiver, ME)
        return updates | {AHEAD: or_(AHEAD.at_axes(), and_(second_is_new, first_has_left))}

    def _transmits(self, copy: tuple[Term, ...]) -> Term:
        """Return the formula "the move transmits this copy", given as (sender, number, receiver)."""
        return sym.has_any(find_transmissions(self.move, None, copy))

    def _update_signals(self, protocol: SymbolicProtocol, kind: int) -> dict[Symbol, Term]:
        """Define the two predicates of `signal_symbols` after the step, which may receive and transmit signals."""
        symbols = network.signal_symbols(protocol, kind)
        if self.handler.name == "start":
            return dict.fromkeys(symbols, smt.FALSE)
        # The number of equal signals in transit is abstracted to none, one or several. Taking one of several leaves at
        # least one, and the free variable SEVERAL_REMAIN covers both cases.
        key = symbols.one.axes  # sender, receiver, and the numbers that the signal carries
        one, several = (symbol(*key) for symbol in symbols)
        if (self.handler.name, self.handler.kind) == (SIGNAL, kind):
            is_taken = smt.all_equal(key, network.received_signal_key(protocol, kind))
            one, several = and_(one, implies(is_taken, several)), and_(several, implies(is_taken, SEVERAL_REMAIN))
        transmitted = find_transmissions(self.move, kind, key)
        is_sent = sym.has_any(transmitted)
        return {
            symbols.one: or_(one, is_sent),
            symbols.several: or_(several, and_(one, is_sent), sym.has_several(transmitted)),
        }

    @property
    def copy_constraints(self) -> Iterator[tuple[Symbol, Term]]:
        """Formulas that record the transmitter and the scalars of this step's copies, each with its global function.

        An example is "TRANSMITTER(k, t, d) = ME for each copy (k, t, d) that leaves now". These functions describe the
        whole run and are never updated, so the formulas are true only if no copy is transmitted twice.
        """
        for packet in self.move.copies:
            scalars = ((network.global_symbol(cell.symbol), cell.value) for cell in packet.scalars)
            for symbol, value in [(TRANSMITTER, ME), *scalars]:
                has_value = eq(symbol(packet.origin, packet.number, packet.to), value)
                yield symbol, forall(packet.branch.bound, implies(packet.branch.test, has_value))


def find_transitions(protocol: SymbolicProtocol) -> Iterator[Transition]:
    """Yield up to two transitions for each move: one that delivers nothing, and one that delivers THIS_COPY.

    They cover all steps, provided that a `receive` that delivers anything delivers THIS_COPY, and `send` nothing.
    """
    for handler in protocol.handlers:
        for move in handler.moves:
            for case, delivers in ((not_(delivers_any(move)), False), (delivers_this(move), True)):
                if and_(move.guard, case) is not smt.FALSE and not (delivers and handler.name == "send"):
                    yield Transition(handler, move, and_(move.guard, case), delivers)


def find_transmissions(move: Move, kind: int | None, key: tuple[Term, ...]) -> list[sym.Branch]:
    """Return the ways in which a move transmits a given packet: one branch for each transmission of that `kind`.

    A copy, of `kind` None, has the `key` (sender, number, receiver); a signal has (sender, receiver, *its numbers).
    """
    ways = []
    its_key: tuple[Term, ...]
    for packet in move.transmissions:
        if packet.kind == kind:
            if kind is None:
                its_key = (packet.origin, packet.number, packet.to)
            else:
                its_key = (packet.origin, packet.to, *(cell.value for cell in packet.scalars))
            test = and_(packet.branch.test, smt.all_equal(its_key, key))
            ways.append(packet.branch._replace(test=test, item=None).freshen())
    return ways


def transmits_in_order(move: Move) -> Term:
    """Return the formula "the move transmits both copies named by the axes of OLDER, provably in that order"."""
    *first, q, u, d = OLDER.axes  # the copies are (*first, d) and (q, u, d)
    firsts = find_transmissions(move, None, (*first, d))
    seconds = find_transmissions(move, None, (q, u, d))
    return precedes(firsts, seconds) if sym.is_ordered(move.packets) else smt.FALSE


def delivers_this(move: Move) -> Term:
    """Return the formula "the move delivers the message of THIS_COPY"."""
    return sym.has_any(
        delivery._replace(test=and_(delivery.test, smt.all_equal(delivery.item.items, (SENDER, NUMBER))))
        for delivery in move.deliveries
    )


def delivers_any(move: Move) -> Term:
    """Return the formula "the move delivers a message"."""
    return sym.has_any(move.deliveries)


def moves_message(protocol: SymbolicProtocol, move: Move) -> Term:
    """Return the formula "the move delivers a message, or transmits a copy on a link for the first time".

    A run with finitely many sends has finitely many such moves.
    """
    ways = []
    for copy in move.copies:
        is_repeated = LEFT(copy.origin, copy.number, copy.to, ME) if protocol.traffic.second_copies else smt.FALSE
        ways.append(exists(copy.branch.bound, and_(copy.branch.test, not_(is_repeated))))
    return or_(delivers_any(move), *ways)


def has_destination(move: Move) -> Iterator[Term]:
    """Yield, for each stored number t of a copy that the move may transmit: "if t >= 1, ME.t has a destination".

    That is true of every message. Left out are NUMBER, of which the axioms of a step say it, and a number that varies
    within its transmission.
    """
    for copy in move.copies:
        if copy.number is not NUMBER and copy.number.free.keys().isdisjoint(copy.branch.bound):
            yield implies(smt.le(smt.ONE, copy.number), exists([d], DEST(ME, copy.number, d)))
