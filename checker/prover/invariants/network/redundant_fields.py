"""Finds variables that the proof can eliminate, because they always equal something that it already describes.

If a process buffers a packet with its timestamp, the buffered timestamp equals the one that was sent. Replacing the
first by the second lets one conjunct cover packets both in transit and in buffers. The same goes for a buffered
message's destinations, and for a counter that stays 0. A shape is the inferred type of a stored value; a slot is one
SMT function of it, and that function's arguments are its axes.
"""

from __future__ import annotations

from collections.abc import Iterator

from precede.models import Message
from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import BOOL, INT, PROCESS, Symbol, Term
from ...symexec.algorithm import CONTROL, DEST, ME, STATE
from ...symexec.protocol import SymbolicProtocol
from ...symexec.shapes import Entries, Fields, Scalar, Shape
from ..base.templates import find_slots
from .axioms import global_symbol, to_global


def find_collections(shape: Shape, path: str = STATE) -> Iterator[tuple[str, Entries]]:
    """Yield the outermost sets and queues of a state, with their paths."""
    if isinstance(shape, Entries) and shape.item is not None:
        yield path, shape
    for name, part in shape.with_paths(path) if isinstance(shape, Fields) else ():
        yield from find_collections(part, name)


def find_message_axis(shape: Entries) -> int | None:
    """Return the key position of the sender of an entry's first Message (its number follows), or None."""
    for axis, place in enumerate(shape.keys()):
        part = shape.item
        for i in place[:-1]:
            assert isinstance(part, Fields)
            part = part.parts[i]
        if isinstance(part, Fields) and part.kind is Message and part.parts[:2] == (Scalar(PROCESS), Scalar(INT)):
            return axis
    return None


def find_redundant_fields(protocol: SymbolicProtocol) -> dict[Symbol, Term]:
    """Return a definition for each redundant field. Z3 has shown that every step preserves it in all entries."""
    candidates = dict(_candidate_definitions(protocol))
    while True:
        definitions = {symbol: terms[0] for symbol, terms in candidates.items() if terms}
        unpreserved = next(_find_unpreserved(protocol, definitions), None)
        if unpreserved is None:
            return definitions
        del candidates[unpreserved][0]


def _candidate_definitions(protocol: SymbolicProtocol) -> Iterator[tuple[Symbol, list[Term]]]:
    """Yield each field with the terms that it may always equal: 0, its message's destinations, or copy metadata."""
    for slot in (*find_slots(protocol.state, STATE, STATE), *find_slots(protocol.control, CONTROL, CONTROL)):
        max_indices = 1 if slot.holder == STATE else 0  # a number, or in the state also a vector
        if slot.symbol.sort == INT and slot.present is smt.TRUE and len(slot.symbol.takes) <= max_indices:
            yield slot.symbol, [smt.ZERO]
    metadata = [global_symbol(slot.symbol) for slot in find_slots(protocol.control, CONTROL, CONTROL)]
    for path, shape in find_collections(protocol.state):
        if (axis := find_message_axis(shape)) is not None:
            for symbol in [slot.symbol for slot in find_slots(shape, path, path)][1:]:
                message, indices = symbol.axes[axis : axis + 2], symbol.axes[len(shape.keys()) :]
                signature = tuple(x.sort for x in indices), symbol.sort
                found = [one(*message, ME, *indices) for one in metadata if (one.takes[3:], one.sort) == signature]
                if signature == ((), INT):
                    found.append(smt.ZERO)
                yield symbol, [DEST(*message, *indices), *found] if signature == ((PROCESS,), BOOL) else found


def _find_unpreserved(protocol: SymbolicProtocol, definitions: dict[Symbol, Term]) -> Iterator[Symbol]:
    """Yield the fields to which some step may assign a value that differs from their definition."""
    for handler in protocol.handlers:
        for move in handler.moves:
            sent_cells = (cell for one in move.transmissions for cell in one.cells)
            for cell in (cell for cell in (*move.cells, *sent_cells) if cell.symbol in definitions):
                given = smt.and_(move.guard, cell.present, *(choice.formula for choice in handler.choices))
                is_preserved = smt.implies(given, smt.eq(cell.value, definitions[cell.symbol]))
                if not is_valid(to_global(smt.expand(is_preserved, definitions))):
                    yield cell.symbol
