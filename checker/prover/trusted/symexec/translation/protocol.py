"""Translates a model that buffers or relays messages, or sends signals, into the transition relation for the theories.

`translate_protocol` executes each method on an arbitrary state and an arbitrary message, packet or signal. These need
shapes, which depend on what the methods store and transmit:

    round 1    `start` stores buffer = set()             a set, whose entries are unknown
               `receive` stores buffer | {packet}        a set of packets
    round 2    the same shapes again                     done

So it repeats the methods, and widens the shapes to cover their results, until nothing changes. Then it encodes the
state, the packets and the deliveries of each step as symbol cells. The rules that a Step must obey, such as "a packet
has this process as its sender", become proof obligations.
"""

from collections.abc import Iterator
from functools import partial

from precede.models import Model
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import DEST, RANK
from .. import values as sym
from ..context import Translation
from ..encoding import shapes
from ..encoding.cells import to_cells
from ..errors import Unsupported, first_with_others, locate_errors, source_location
from ..evaluator import Evaluator
from ..operations.dicts import assume_keys_read
from ..operations.sequences import process_with_number
from ..values import Branch, Value
from .bookkeeping import run_translation
from .handlers import SINGLE_COPIES, Handler, SymbolicProtocol, Traffic, Transmission
from .methods import MethodTranslator, message_id, messages_in, translate_method, widen_shapes, with_original_messages
from .model_interface import CONTROL, MAX_WIDENINGS, ME, SIGNAL, STATE, require_supported_model, symbolic_message

# The descriptions of two obligations.
OWN_COPIES = "a step transmits its own messages to their destinations, or passes on the message that it receives"
ONE_DELIVERY = "a step delivers at most one message"


def translate_protocol(
    model: Model, load: str, translate: MethodTranslator = translate_method, traffic: Traffic = SINGLE_COPIES,
    size: int | None = None,
) -> SymbolicProtocol:  # fmt: skip
    """Translate a model into formulas, for `size` processes or any number. Raises Unsupported, with a line.

    `load` is "unicast", "multicast" or "broadcast". `translate` translates one method, and so decides on its loops.
    """
    return run_translation(partial(_translate, model, load, translate, traffic), size)


def _translate(
    model: Model, load: str, translate: MethodTranslator, traffic: Traffic, translation: Translation
) -> SymbolicProtocol:
    """Execute the methods until the shapes are stable, and then encode their results as symbol cells."""
    require_supported_model(model)
    protocol = SymbolicProtocol(relays=traffic.second_copies, traffic=traffic, load=load, translation=translation)
    # An empty queue shows its shape only after some steps, and cannot be read until then. So only the errors of the
    # last round count.
    for _ in range(MAX_WIDENINGS):
        before, translated, errors = protocol.summary(), [], []
        for name, kind in _methods_to_translate(protocol):
            handler = Handler(name, kind, source_location(getattr(model, name)))
            try:
                with locate_errors(handler.location):
                    for part, evaluator in translate(model, handler, protocol):
                        translated.append((part, evaluator))
                        widen_shapes(protocol, part.moves)
            except Unsupported as error:
                if name == "start":
                    raise
                errors.append(error)
        if before == protocol.summary():
            break
    else:
        raise Unsupported("the state grows deeper with each step").at(handler.location)
    if errors:
        raise first_with_others(errors)
    if protocol.control is None:
        raise Unsupported("no step transmits a Packet").at(source_location(model.send))
    for handler, evaluator in translated:
        _encode_handler(evaluator, protocol, handler)
        protocol.handlers.append(handler)
    return protocol


def _encode_handler(evaluator: Evaluator, protocol: SymbolicProtocol, handler: Handler) -> None:
    """Encode the moves of a handler by the final shapes, and give it the obligations of its evaluator."""
    for move in handler.moves:
        with locate_errors(handler.location), evaluator.assuming(move.guard):
            # Reading a defaultdict adds keys, for which unknown predicates stand. No guard may depend on them.
            if (guard := assume_keys_read(move.guard)) is not move.guard and not is_valid(smt.eq(guard, move.guard)):
                raise Unsupported("a test goes through the keys of a defaultdict, to which reading adds")
            move.guard = guard
            move.cells = list(to_cells(protocol.state, move.state, STATE, evaluator.require))
            move.transmissions = [_build_transmission(evaluator, protocol, b) for b in sym.branches(move.packets)]
            move.deliveries = [_build_delivery(evaluator, branch) for branch in sym.branches(move.delivered)]
            if not (protocol.traffic.batches and handler.name == "receive"):
                evaluator.require(smt.not_(sym.has_several(move.deliveries)), ONE_DELIVERY)
    handler.obligations = evaluator.obligations
    # The variables that stand for the first items of queues, with the formulas that define them.
    handler.choices = list(evaluator.head_choices.made.values() if evaluator.head_choices else ())


def _methods_to_translate(protocol: SymbolicProtocol) -> Iterator[tuple[str, int | None]]:
    """Yield (method, kind of signal) for each method whose arguments have a known shape by now."""
    yield from (("start", None), ("send", None))
    if protocol.control is not None:
        yield "receive", None
    yield from ((SIGNAL, kind) for kind in range(len(protocol.signals)))
    yield "internal", None


def _build_transmission(evaluator: Evaluator, protocol: SymbolicProtocol, branch: Branch) -> Transmission:
    """Convert one branch of a step's packets to a Transmission, and require that its packets are well formed."""
    with evaluator.assuming(branch.test):
        # A Packet has the fields (sender, to, message, control), and a Signal (sender, to, control).
        *header, control = branch.item.items
        sender, to, *message = map(evaluator.unwrap, header)
        to = process_with_number(evaluator, sym.to_int(to), "the receiver of a packet is a process")
        evaluator.require(sym.equal(sender, RANK(ME)), "a packet has this process as its sender")
        if not message:
            return _build_signal(evaluator, protocol, branch, to, control)
        return _build_copy(evaluator, protocol, branch, to, message[0], control)


def _build_copy(
    evaluator: Evaluator, protocol: SymbolicProtocol, branch: Branch, to: smt.Term, message: Value, control: Value
) -> Transmission:
    """Convert a branch of copies of a message to the process `to`, with this control information, to a Transmission."""
    # It must be an unchanged message. Unless the model relays, it must be ME's own, and go to a destination.
    author, number = message_id(message)
    origin = author if protocol.relays else ME
    is_dest = smt.TRUE if protocol.relays else DEST(ME, number, to)
    evaluator.require(smt.and_(sym.equal(message, symbolic_message(origin, number)), is_dest), OWN_COPIES)
    if author in branch.bound:  # the obligation implies the equation, which spares Z3 a quantifier
        branch = branch._replace(test=smt.and_(branch.test, smt.eq(author, origin)))
    cells = list(to_cells(protocol.control, control, CONTROL, evaluator.require))
    return Transmission(branch, to, cells, number, origin)


def _build_signal(
    evaluator: Evaluator, protocol: SymbolicProtocol, branch: Branch, to: smt.Term, control: Value
) -> Transmission:
    """Convert a branch of signals to the process `to`, with the contents `control`, to a Transmission."""
    for message in messages_in(control):
        evaluator.require(sym.equal(message, with_original_messages(message)), "a message in a signal is unchanged")
    kind = protocol.register_signal(control)  # signals of one layout have one kind, an index into `protocol.signals`
    cells = list(to_cells(protocol.signals[kind], control, SIGNAL, evaluator.require))
    # The proof tells signals apart by their numbers, such as the 3 in ("ack", 3). These are the `keys` that the signal
    # would have as an entry of a set. Each must be one SMT function without arguments, and there may be no other such
    # function. A set in the signal whose entries have no numbers would add one.
    if sum(not cell.symbol.takes for cell in cells) != len(shapes.Entries(set, protocol.signals[kind]).keys()):
        raise Unsupported("a signal has a set whose entries have no numbers")
    return Transmission(branch, to, cells, kind=kind)


def _build_delivery(evaluator: Evaluator, branch: Branch) -> Branch:
    """Replace each delivered message by its pair (sender, number), and require that the model has not altered it."""
    with evaluator.assuming(branch.test):
        identity = message_id(item := evaluator.unwrap(branch.item))
        evaluator.require(sym.equal(item, symbolic_message(*identity)), "a delivered message is unchanged")
    return branch._replace(item=sym.tuple_of(*identity))
