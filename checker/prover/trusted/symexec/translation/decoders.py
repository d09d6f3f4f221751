"""Finds the expression by which the `receive` of a model with delta encoding rebuilds the full value from a copy.

    clock = merge(state.last_from[sender], packet.control)  # which it stores as the new last_from[sender]

A `Decoder` has such an expression with its formula. It may read only the copy and the sender's item of one field, which
no other method changes. `delta_encoding` then lets the sender evaluate the same formula.
"""

import ast
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from precede.checker.support.job_caches import per_job
from precede.models import Model, Packet
from ...smt import terms as smt
from ...smt.evaluation import Interpretation, Tables
from ...smt.solver import is_valid
from ...smt.terms import RANK, Term
from .. import values as sym
from ..encoding import shapes
from ..encoding.cells import definitions_of, ignore_obligation, to_cells
from ..encoding.concrete import integers_in
from ..encoding.shape_inference import infer_shape
from ..encoding.shapes import Entries, Fields, Shape, Vector
from ..encoding.tabulation import ValueReader, tabulate
from ..errors import Unsupported
from ..evaluator import Extension, Proceed
from ..values import Value
from .handlers import Handler, SymbolicProtocol
from .methods import Translated, translate_method
from .model_interface import CONTROL, ME, NUMBER, SENDER, STATE
from .protocol import translate_protocol


@dataclass(frozen=True, eq=False)
class Decoder:
    """How `receive` computes the new value that it stores for the sender, from the old one and the copy alone."""

    index: int
    """The position of the state's field that has a value for each sender. Only `receive` changes that field."""
    path: str
    """The prefix of the names of the field's SMT functions, such as "state.last_from"."""
    shape: Vector
    """The shape of the field."""
    control: Shape
    """The shape of the control information on a copy."""
    node: ast.expr
    """The expression in `receive` that computes the new value."""
    value: Value
    """Its symbolic value, over the functions of the field and of the control information."""

    def decode_symbolically(self, before: Value, packet: sym.SymTuple) -> Value:
        """Compute the new value from a symbolic old value and a symbolic copy."""
        sender, to, message, control = packet.items
        names = {SENDER: smt.process_of(sender), ME: smt.process_of(to), NUMBER: sym.field_of(message, "number")}
        # `value` speaks of the field and of the control information. Define their functions by the given values.
        # Only the sender's item of the field is read, so `before` can stand for all its items.
        old = to_cells(self.shape, sym.vector(tuple, lambda _: before), self.path, ignore_obligation)
        definitions = definitions_of([*old, *to_cells(self.control, control, CONTROL, ignore_obligation)])
        return sym.map_terms(sym.substitute(self.value, names), lambda term: smt.expand(term, definitions))


@per_job
@lru_cache(maxsize=4)
def _definitions(decoder: Decoder) -> smt.Definitions:
    """Return the decoded value as definitions of functions whose names begin with "new"."""
    return definitions_of(to_cells(decoder.shape.item, decoder.value, "new", ignore_obligation))


@per_job
@lru_cache(maxsize=1 << 14)
def decode_concretely(decoder: Decoder, before: Any, packet: Packet, processes: int) -> Any:
    """Evaluate the decoder's formulas on concrete Python values: the old value `before`, and a copy."""
    # Enter the concrete values into tables of the SMT functions, evaluate the definitions, and read the result back.
    tables: Tables = {}
    tabulate(decoder.shape.item, before, decoder.path, tables, ((packet.sender, smt.PROCESS),))
    tabulate(decoder.control, packet.control, CONTROL, tables)
    names = {SENDER: packet.sender, ME: packet.to, NUMBER: packet.message.number}
    interpretation = Interpretation(processes, sorted(integers_in((0, before, packet))), tables, names)
    return ValueReader(_definitions(decoder), interpretation).read(decoder.shape.item, "new")


def find_decoders(model: Model, load: str, size: int | None) -> Iterator[Decoder]:
    """Yield a Decoder for each expression of `receive` that is provably stored as the sender's item of a field."""
    computed: dict[ast.expr, sym.SymCollection] = {}

    def translate_and_record(model: Model, handler: Handler, protocol: SymbolicProtocol) -> Translated:
        recorder = _RecordValues()
        translated = translate_method(model, handler, protocol, recorder)
        if handler.name == "receive":
            computed.update(recorder.seen)
        return translated

    protocol = translate_protocol(model, load, translate_and_record, size=size)
    for index, path, shape in per_sender_fields(protocol):
        old, p = shapes.arbitrary_value(shape, path), smt.fresh(smt.PROCESS)
        for node, value in computed.items():
            if _is_decoded(value, path, shape):
                # The value must become the sender's item, and the item of every other process p must stay.
                new = sym.merge(smt.eq(p, SENDER), value, old.at(p))
                if _always_stores(protocol, index, p, new):
                    yield Decoder(index, path, shape, protocol.control, node, value)


def per_sender_fields(protocol: SymbolicProtocol) -> Iterator[tuple[int, str, Vector]]:
    """Yield (index, path, shape) for each field that has a collection per process, and that only `receive` changes."""
    handlers = [handler for handler in protocol.handlers if handler.name not in ("start", "receive")]
    others = [move for handler in handlers for move in handler.moves]
    is_tuple = isinstance(protocol.state, Fields) and sym.is_sequence(shapes.arbitrary_value(protocol.state, STATE))
    for index, (path, shape) in enumerate(protocol.state.with_paths(STATE) if is_tuple else ()):
        if isinstance(shape, Vector) and isinstance(shape.item, Vector | Entries):
            cells = [cell for move in others for cell in move.cells if _is_under(cell.symbol, path)]
            # In those steps, each function must be defined as itself, for all its arguments (`axes`).
            if all(is_valid(smt.implies(cell.present, smt.eq(cell.value, cell.symbol.at_axes()))) for cell in cells):
                yield index, path, shape


def _is_under(symbol: smt.Symbol, path: str) -> bool:
    """Return whether the function encodes the value at this path, or a part of it."""
    return f"{symbol.name}.".startswith(f"{path}.")


class _RecordValues(Extension):
    """Collects in `seen` the tuple or frozenset that each expression evaluates to."""

    def __init__(self) -> None:
        self.seen: dict[ast.expr, sym.SymCollection] = {}

    def on_evaluate(self, proceed: Proceed[Value], node: ast.expr) -> Value:
        """Evaluate an expression, and record its value."""
        value = proceed(node)
        is_storable = isinstance(value, sym.SymCollection) and value.kind in (tuple, frozenset)
        if is_storable and not isinstance(node, ast.Name):
            self.seen.setdefault(node, value)
        return value


def _always_stores(protocol: SymbolicProtocol, index: int, p: Term, new: Value) -> bool:
    """Return whether each `receive` from another process leaves `new` as the item for p in field number `index`."""
    moves, from_self = protocol.handler("receive").moves, smt.eq(SENDER, ME)
    stores = ((move.guard, sym.equal(move.state.items[index].at(p), new)) for move in moves)
    return all(is_valid(smt.implies(guard, smt.or_(from_self, is_stored))) for guard, is_stored in stores)


def _is_decoded(value: Value, path: str, shape: Vector) -> bool:
    """Return whether the value fits the field, and depends only on the sender's old value and the copy."""
    try:
        if infer_shape(value) != shape.item:
            return False
        cells = list(to_cells(shape.item, value, "new", ignore_obligation))
    except Unsupported:
        return False
    symbols = frozenset().union(*(term.symbols for term in sym.terms_of(value)))
    from_state = {symbol for symbol in symbols if _is_under(symbol, path)}
    from_copy = {symbol for symbol in symbols if _is_under(symbol, CONTROL)}
    return (
        # It reads both the field and the copy,
        bool(from_state and from_copy)
        # no other function, except those that number the processes,
        and symbols <= from_state | from_copy | {RANK, smt.PROCESS_OF, smt.PROCESS_COUNT.data, smt.FIRST_PROCESS.data}
        # no variable, except those that identify the copy and its own items,
        and all(cell.value.free.keys() <= {ME, SENDER, NUMBER, *cell.symbol.axes} for cell in cells)
        # and of the field only the sender's item.
        and all(read.args[0] is SENDER for cell in cells for read in smt.find_applications(cell.value, from_state))
    )
