"""Finds variables that the proof can eliminate, because they always equal something that it already describes.

If a process buffers a packet with its timestamp, the buffered timestamp equals the one that was sent. The proof can
replace the first by the second, and one statement of the invariant then covers packets both in transit and in buffers.
The same goes for a buffered message's destinations, and for a counter that stays 0. Such a replacement is the field's
*definition*, and `smt.expand` applies it.

`find_redundant_fields` lists the possible definitions of each field, and assumes the first of each list. While Z3
cannot prove that every step preserves them all, it drops one that fails, and takes the next for that field.

With second copies, "the timestamp that was sent" makes sense only if all packets of the message to a process have the
same. The same induction proves that, of a field of the control information that is *shared*. Any other field is
*varying*: it belongs to one packet. `global_symbol(f)(k, t, d)` is the field f on the packet that takes k.t to d.
"""

from collections.abc import Iterator

from precede.models import Message
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import BOOL, DEST, INT, PROCESS, Definitions, Symbol, Term
from ...symexec.encoding.cells import Cell
from ...symexec.encoding.sender_queues import find_flat_buffers
from ...symexec.encoding.shapes import ENTRY, Entries, Fields, Scalar, Shape, has_message
from ...symexec.translation.handlers import Move, SymbolicProtocol
from ...symexec.translation.model_interface import CONTROL, ME, NUMBER, STATE
from ..components import find_components
from .axioms import global_symbol, to_global

VARYING = "one packet"
"""The prefix in the name of a varying field. It keeps `to_global` from taking the field for one of the whole message.
"""


def find_redundant_fields(protocol: SymbolicProtocol) -> dict[Symbol, Term]:
    """Return a definition for each redundant field. Z3 has shown that every step preserves it in all entries.

    With second copies, the result also has each shared field of the metadata, which is marked by being its own
    definition.
    """
    candidates = dict(_candidate_definitions(protocol))
    for symbol in _control_symbols(protocol):  # the last guess for a field of the metadata is that it is shared
        candidates[symbol] = [*candidates.get(symbol, ()), symbol.at_axes()]
    while True:
        definitions = {symbol: terms[0] for symbol, terms in candidates.items() if terms}
        unpreserved = next(_find_unpreserved(protocol, definitions), None)
        if unpreserved is None:
            return definitions
        del candidates[unpreserved][0]


def find_varying_fields(protocol: SymbolicProtocol, redundant: Definitions) -> dict[Symbol, Term]:
    """Return definitions that rename each varying field, so that it means the value on the packet at hand."""
    varying = (symbol for symbol in _control_symbols(protocol) if symbol not in redundant)
    return {symbol: symbol._replace(name=f"{VARYING}.{symbol.name}")(*symbol.axes) for symbol in varying}


def _control_symbols(protocol: SymbolicProtocol) -> list[Symbol]:
    """Return the functions of the packets' metadata if there are second copies; else none."""
    if not protocol.traffic.second_copies:
        return []
    copies = (copy for handler in protocol.handlers for move in handler.moves for copy in move.copies)
    return list(dict.fromkeys(cell.symbol for copy in copies for cell in copy.cells))


def find_collections(shape: Shape, path: str = STATE) -> Iterator[tuple[str, Entries]]:
    """Yield the outermost sets and queues of a state, with their paths. The queues of all senders count as one."""
    if isinstance(shape, Fields):
        for name, part in shape.with_paths(path):
            yield from find_collections(part, name)
    elif isinstance(shape, Entries) and shape.item is not None and not shape.sender_queue:
        yield path, shape
    else:
        yield from find_flat_buffers(shape, path)


def find_message_axis(shape: Entries) -> int | None:
    """Return where the key of an entry has its first Message, or None.

    An entry (priority, message) has the key (priority, sender, number), so the result is 1: the place of the sender.
    """
    for axis, place in enumerate(shape.keys()):  # `place` has the indexes that lead from the entry to this scalar
        part = shape.item  # descend to the struct that directly contains the scalar
        for i in place[:-1]:
            assert isinstance(part, Fields)
            part = part.parts[i]
        if isinstance(part, Fields) and part.kind is Message and part.parts[:2] == (Scalar(PROCESS), Scalar(INT)):
            return axis
    return None


def find_id_axis(shape: Entries) -> int | None:
    """Like `find_message_axis`, but a process that is followed by a number counts too, as in (sender, number)."""
    sorts = [scalar.sort for scalar in shape.keys().values()]
    pairs = (axis for axis in range(len(sorts)) if sorts[axis : axis + 2] == [PROCESS, INT])
    return next(pairs, None) if (axis := find_message_axis(shape)) is None else axis


def find_buffer_axis(protocol: SymbolicProtocol, shape: Entries) -> int | None:
    """Like `find_message_axis`, but also for a dict from (sender, number) to an entry with a Message.

    Such a dict counts only if the iterations of loops are steps of their own (`is_stepwise`), without second copies.
    """
    axis = find_message_axis(shape)
    is_buffer = shape.kind is dict and shape.item is not None and has_message(shape.item)
    if axis is None and is_buffer and protocol.is_stepwise and not protocol.traffic.second_copies:
        return 0 if [scalar.sort for scalar in shape.keys().values()] == [PROCESS, INT] else None
    return axis


def _candidate_definitions(protocol: SymbolicProtocol) -> Iterator[tuple[Symbol, list[Term]]]:
    """Yield each field with the terms that it may always equal: 0, a part of its message, or copy metadata."""
    for holder, shape, max_indices in ((STATE, protocol.state, 1), (CONTROL, protocol.control, 0)):
        for field in find_components(shape, holder, holder):  # a number, or in the state also a vector
            if field.symbol.sort == INT and field.present is smt.TRUE and len(field.symbol.takes) <= max_indices:
                yield field.symbol, [smt.ZERO]
    collections = list(find_collections(protocol.state))
    if protocol.traffic.second_copies:  # packets may carry collections of messages too
        collections += find_collections(protocol.control, CONTROL)
    components = [*find_components(protocol.state, STATE, STATE), *find_components(protocol.control, CONTROL, CONTROL)]
    for path, shape in collections:
        axis = find_id_axis(shape) if protocol.traffic.second_copies else find_buffer_axis(protocol, shape)
        if axis is not None:
            for symbol in (one.symbol for one in components if one.symbol.name.startswith(path + ENTRY)):
                yield symbol, _entry_field_definitions(protocol, symbol, shape, axis)


def _entry_field_definitions(protocol: SymbolicProtocol, field: Symbol, collection: Entries, axis: int) -> list[Term]:
    """Return the terms that a field of a buffered entry may equal. The key has the entry's message at `axis`."""
    message = field.axes[axis : axis + 2]  # (sender, number)
    indices = field.axes[len(collection.keys()) :]  # those of the field itself, if it is a vector or a set
    signature = tuple(index.sort for index in indices), field.sort
    terms = []
    if signature == ((PROCESS,), BOOL):  # a set of processes may be the message's destinations
        terms.append(DEST(*message, *indices))
    if field.role == STATE:  # the metadata that the message's copy to ME has carried
        for component in find_components(protocol.control, CONTROL, CONTROL):
            if (component.symbol.takes, component.symbol.sort) == signature:
                terms.append(global_symbol(component.symbol)(*message, ME, *indices))
    if signature == ((), INT):
        terms.append(smt.ZERO)
    if protocol.traffic.second_copies or find_message_axis(collection) is None:
        # A Message or a Packet as a dict's value repeats the key, and a Packet also names its receiver.
        terms += [term for term in (*message, ME) if signature == ((), term.sort)]
    return terms


def _find_unpreserved(protocol: SymbolicProtocol, definitions: dict[Symbol, Term]) -> Iterator[Symbol]:
    """Yield the fields to which some step may assign a value that differs from their definition."""
    varying = find_varying_fields(protocol, definitions)
    for handler in protocol.handlers:
        for move in handler.moves:
            given = [move.guard, *handler.head_constraints]
            if protocol.traffic.second_copies and handler.name == "send":
                given += _define_shared_fields(move)
            for cell, is_as_defined in _compare_with_definitions(move, definitions):
                # Wherever the field exists after the step, it is as defined, if all fields were so before the step.
                is_preserved = smt.implies(smt.and_(*given, cell.present), is_as_defined)
                if not is_valid(to_global(smt.expand(smt.expand(is_preserved, definitions), varying))):
                    yield cell.symbol


def _compare_with_definitions(move: Move, definitions: dict[Symbol, Term]) -> Iterator[tuple[Cell, Term]]:
    """Yield each symbol cell of the move that has a definition, with the formula that says that it agrees with it."""
    for cell in move.cells:
        if cell.symbol in definitions:
            yield cell, smt.eq(cell.value, definitions[cell.symbol])
    for packet in move.transmissions:
        for cell in packet.cells:
            if cell.symbol in definitions:
                expected, axes = definitions[cell.symbol], cell.symbol.axes
                # A field that is defined as itself must equal that of the other packets of the transmitted message.
                if expected is cell.symbol(*axes):
                    expected = global_symbol(cell.symbol)(packet.origin, packet.number, ME, *axes)
                yield cell, smt.implies(packet.branch.test, smt.eq(cell.value, expected))


def _define_shared_fields(send: Move) -> Iterator[Term]:
    """Yield the base case for the shared fields: the metadata of a new message is that on its first packets.

    For a timestamp T, this is "global_symbol(T)(ME, NUMBER, ME) is the value that `send` attaches". ME stands for any
    receiver here. A field whose value depends on the packet, as on its destination, gets no formula.
    """
    of_new_message = [copy for copy in send.copies if (copy.origin, copy.number) == (ME, NUMBER)]
    for first in of_new_message[:1]:
        for cell in first.cells:
            if cell.value.free.keys().isdisjoint(first.branch.bound):
                axes = cell.symbol.axes
                yield smt.forall(axes, smt.eq(global_symbol(cell.symbol)(ME, NUMBER, ME, *axes), cell.value))
