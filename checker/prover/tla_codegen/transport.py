"""Generates the body of a TLA+ module for a model with buffers, relays or signals.

The module extends CausalTransport, and each method of the model becomes an operator that returns a set of steps.
"""

from __future__ import annotations

from collections.abc import Iterator

from precede.checker.core.bounds import Bounds
from precede.models import Model
from ..smt import terms as f
from ..smt.solver import is_valid
from ..symexec import values as v
from ..symexec.algorithm import CONTROL, ME, NUMBER, SENDER, TO
from ..symexec.prompt_protocol import simplify_without_self_sends
from ..symexec.protocol import FROM, SIGNAL, Handler, Move, translate_protocol
from ..symexec.shapes import Fields, Fixed, Shape, get_part
from ..symexec.values import Branch, SymCollection, Unsupported
from .expressions import (
    SEPARATOR,
    DefinitionWriter,
    RecordType,
    Verbatim,
    is_unchanged,
    quote,
    selectors,
    state_variables,
)

TAKE_STEP = r"""(* Process i takes a step; before_ is its past, athand_ has arrived there, net_ stays in transit. *)
TakeStep(i, step_, before_, athand_, net_) ==
    LET Wire_(p_) ==
            IF "message" \in DOMAIN p_
            THEN Packet(i, p_.to, CHOOSE s_ \in before_.sent \cup AllSent : s_.msg = p_.message, p_.control)
            ELSE Signal(i, p_.to, p_.control)
        Out_(to) == Each(SelectSeq(step_.packets, LAMBDA p_ : p_.to = to), Wire_)
    IN  /\ network' = With(net_, i, Out_)
        /\ DeliverFrom(i, before_, athand_, step_.delivered)"""
SYSTEM = r"""StepsFor(packet) == IF IsSignal(packet) THEN SignalSteps(packet) ELSE ReceiveSteps(packet)
Ready(packet) == StepsFor(packet) # {}

Send(i, Dests) ==
    LET msg == NextMessage(i, Dests) IN
    /\ MaySend(i)
    /\ \E step_ \in SendSteps(i, msg) : TakeStep(i, step_, AfterSend(past[i], msg), held[i], network)

ReceivePacket(packet) ==
    LET i == packet.to IN
    /\ ChannelAllows(packet, Ready)
    /\ \E step_ \in StepsFor(packet) : TakeStep(i, step_, past[i], HeldWith(i, packet), Without(packet))

Receive(i) == \E packet \in AllInTransit : packet.to = i /\ ~IsSignal(packet) /\ ReceivePacket(packet)
ReceiveSignal(i) == \E packet \in AllInTransit : packet.to = i /\ IsSignal(packet) /\ ReceivePacket(packet)
Internal(i) == \E step_ \in InternalSteps(i) : TakeStep(i, step_, past[i], held[i], network)

Move == \E i \in Procs : Receive(i) \/ ReceiveSignal(i) \/ Internal(i)
Next == Move \/ \E i \in Procs : \E Dests \in DestinationSets(i) : Send(i, Dests)

Fairness ==
    /\ \A i \in Procs : WF_vars(Internal(i))
    /\ \A i \in Procs, to \in Procs :
        /\ \A number \in 1..MaxSendsPerProcess : WF_vars(\E packet \in Copies(i, number, to) : ReceivePacket(packet))
        /\ WF_vars(\E packet \in Signals(i, to) : ReceivePacket(packet))

Spec == Init /\ [][Next]_vars /\ Fairness

TypeOK == TransportTypeOK
NoNeedlessDelay ==
    NeverHeldNeedlessly(Ready, LAMBDA i, s_ : \E step_ \in InternalSteps(i) : s_.msg \in step_.delivered)
NotStuck == AllDelivered \/ ENABLED Move
Integrity == NothingTwice"""
PARAMETERS = {"start": "i", "send": "i, msg", "receive": "packet", SIGNAL: "packet", "internal": "i"}


class TransportModule:
    """The `variables` and the definitions of the module for a model, under the load and the channels of `bounds`."""

    base, base_variables = "CausalTransport", "transportVars"

    def __init__(self, model: Model, bounds: Bounds) -> None:
        self.protocol, self.is_fifo = translate_protocol(model, bounds.dests), bounds.channel.startswith("fifo")
        if bounds.self_addressed == "forbidden":
            self.protocol = simplify_without_self_sends(model, bounds.dests, self.protocol)
        self.variables = state_variables(self.protocol.state)

    def definitions(self) -> Iterator[str]:
        """Yield the definitions. Raises Unsupported."""
        (start, *handlers), init, take = self.protocol.handlers, "Init ==\n    /\\ TransportInit", TAKE_STEP
        for variable, (indexes, _, _) in self.variables.items():
            yield self._create_writer(start).format_definition(
                f"{variable}_at_start(i)", get_part(start.moves[0].state, indexes)
            )
            init += f"\n    /\\ {variable} = [i \\in Procs |-> {variable}_at_start(i)]"
            take += f"\n        /\\ {variable}' = [{variable} EXCEPT ![i] = step_.state.{variable}]"
        yield init
        yield f"{SEPARATOR}\n(* Each method of the model, as the set of the steps that it gives. *)"
        kinds = []
        for handler in handlers:
            number = "" if handler.kind is None else handler.kind + 1
            head = f"{handler.name.title()}Steps{number}({PARAMETERS[handler.name]})"
            writer = self._create_writer(handler)
            steps = (Branch(move.bound, move.guard, self._step_record(handler, move, writer)) for move in handler.moves)
            yield writer.format_definition(head, SymCollection(set, tuple(steps)), handler.choices)
            if handler.kind is not None:
                kinds.append(f"{self._format_kind_test(handler.kind, handler)} -> {head}")
        yield "SignalSteps(packet) ==" + ("\n    CASE " + "\n      [] ".join(kinds) if kinds else " {}")
        yield f"{SEPARATOR}\n{take}\n\n{SYSTEM}"

    def _create_writer(self, handler: Handler) -> DefinitionWriter:
        me, msg = ("packet.to", "packet.msg") if PARAMETERS[handler.name] == "packet" else ("i", "msg")
        roots = {path: (f"{variable}[{me}]", shape) for variable, (_, path, shape) in self.variables.items()}
        roots[CONTROL] = "packet.control", self.protocol.control
        if handler.kind is not None:
            roots[SIGNAL] = "packet.control", self.protocol.signals[handler.kind]
        given = {ME: me, FROM: "packet.from", SENDER: f"{msg}.sender", NUMBER: f"{msg}.number"}
        return DefinitionWriter(roots, given, f"{msg}.dests", self.variables)

    def _step_record(self, handler: Handler, move: Move, writer: DefinitionWriter) -> v.SymTuple:
        to_one = [x.branch._replace(test=f.and_(x.branch.test, f.eq(x.to, TO))) for x in move.transmissions]
        if self.is_fifo and not v.is_ordered(move.packets) and not is_valid(f.not_(v.has_several(to_one))):
            what = "a step may transmit several packets to one process, and their order is not known"
            raise Unsupported(what, "use --channel unordered").at(handler.location)
        values = (
            Verbatim(writer.roots[path][0]) if is_unchanged(shape, path, move.cells) else get_part(move.state, indexes)
            for indexes, path, shape in self.variables.values()
        )
        state, delivered = (
            v.SymTuple(RecordType(tuple(self.variables)), tuple(values)),
            SymCollection(set, tuple(v.branches(move.delivered))),
        )
        return v.SymTuple(RecordType(("state", "packets", "delivered")), (state, move.packets, delivered))

    def _format_kind_test(self, kind: int, handler: Handler) -> str:
        texts = [dict(_constant_fields(shape, "packet.control")) for shape in self.protocol.signals]
        shared = [expression for expression in texts[kind] if all(expression in other for other in texts)]
        if sum(all(other[expression] == texts[kind][expression] for expression in shared) for other in texts) > 1:
            what = "TLC cannot tell the kinds of signals apart"
            raise Unsupported(what, 'begin each with a text, as in ("ack", t)').at(handler.location)
        return " /\\ ".join(f"{expression} = {texts[kind][expression]}" for expression in shared) or "TRUE"


def _constant_fields(shape: Shape, expression: str) -> Iterator[tuple[str, str]]:
    if isinstance(shape, Fixed):
        yield expression, quote(shape.value)
    for part, selector in zip(shape.parts, selectors(shape), strict=True) if isinstance(shape, Fields) else ():
        yield from _constant_fields(part, expression + selector)
