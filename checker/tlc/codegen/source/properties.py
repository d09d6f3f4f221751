r"""Translates the user's properties. Each function is translated like a method, and called wherever precede calls it.

`def small(state): ...` becomes `\A i \in Procs : Small(StateOf(i))`. A property of steps becomes an action property. A
function that may get packets and signals is translated once for each, so `isinstance(packet, Signal)` leaves no trace.
"""

from collections.abc import Callable, Container, Iterator, Sequence
from dataclasses import dataclass
from typing import NoReturn

from precede.checker.core.causal_past import Past, Sent
from precede.checker.core.properties import UserProperty
from precede.checker.core.property_functions import unwrap_partial
from precede.checker.prover.trusted.symexec.errors import first_with_others, locate_errors, source_location
from precede.models import Model
from ...cross_check.configuration import IDLE_SUFFIX, name_formulas
from ...cross_check.mapping import DELIVERY_ORDER
from . import operators
from . import syntax as tla
from .attributes import to_static
from .context import NO_VALUE, Context, Frame
from .datatypes import INT, MESSAGE, Type, sequence_type, set_type
from .syntax import Expr, Name, Node, Operator
from .values import Unreachable, Untranslatable, Value, from_python, refuse_on_failure

PROCS, VARIABLES = Node("Procs"), Node("vars")
PAST_DEPTH = 4
"""How often a property may go from a past to that of one of its sends. The inferred types cannot be recursive."""


@dataclass(frozen=True)
class ModelTypes:
    """The types of what a model stores and transmits, and the names of the `methods` that were translated."""

    state: Type
    packet: Type
    signal: Type
    methods: Container[str]


class _PastOfSignal:
    """Stands for the parameter `past` with a signal, which a property may have but not read."""

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_"):
            raise AttributeError(name)
        raise Untranslatable("the past of a signal has no counterpart in TLA+", "return early for a Signal")


def _build_past_type(depth: int) -> Type:
    sent = Type("record", (MESSAGE,), Sent, ("message",))
    if depth:
        sent = Type("record", (MESSAGE, _build_past_type(depth - 1)), Sent, ("message", "past"))
    delivery = Type("tuple", (Type("tuple", (INT, INT), tuple), INT), tuple)
    return Type("record", (set_type(sent, frozenset), set_type(delivery, frozenset)), Past, ("sent", "delivered"))


PAST = _build_past_type(PAST_DEPTH)


def translate_properties(
    context: Context, model: Model, types: ModelTypes, properties: Sequence[UserProperty]
) -> list[Operator]:
    """Return the formulas that check these properties, with the names of `name_formulas`. Raises Unsupported."""
    formulas = []
    for name, item in zip(name_formulas(properties), properties, strict=True):
        for suffix, body in _Property(context, model, types, item).iter_formulas():
            formulas.append(formula := Operator(name + suffix, "" if suffix else f"The property {item.name}"))
            formula.body = body
    return formulas


class _Property:
    """One property. In the formulas, `i` is a process and `packet` an element of the network."""

    def __init__(self, context: Context, model: Model, types: ModelTypes, item: UserProperty) -> None:
        self.context, self.model, self.types, self.item = context, model, types, item
        self.i, self.packet = Name("i"), Name("packet")
        self.in_transit = Node("network" if model.direct else "AllInTransit")
        self.own_steps = [method.title() for method in ("internal", "optional") if method in types.methods]
        """The actions of a process by itself."""

    def iter_formulas(self) -> Iterator[tuple[str, Expr]]:
        """Yield each formula, after the suffix of its name."""
        i, kind = self.i, self.item.kind
        if kind == "state":
            holds = self._call(process=Value(i, INT), state=self._get_state(i), past=_get_past(_index("past", i)))
            yield "", tla.quantify("\\A", i, PROCS, holds)
        elif kind == "packet":
            yield "", tla.quantify("\\A", self.packet, self.in_transit, self._split_packet(self._test_packet))
        elif kind == "step":
            yield "", Node("[][$0]_$1", (self._test_steps(), VARIABLES))
            if not self.model.direct:
                yield IDLE_SUFFIX, self._test_idle_steps()
        elif kind == "global":
            yield "", self._test_all_processes()
        else:
            yield "", _imply(self._has_ended(), self._test_all_processes())

    def _call(self, **available: Value) -> Expr:
        """Return the test that the function is true of those of these arguments that it takes."""
        context, item = self.context, self.item
        function, args, bound = unwrap_partial(item.function)
        available["model"] = to_static(self.model)
        keywords = {name: from_python(value) for name, value in bound.items()}
        keywords |= {name: available[name] for name in item.needs}

        def evaluate() -> Value:
            result = context.call(to_static(function), [*map(from_python, args)], keywords)
            return Value(operators.to_boolean(context, result), result.type)

        with locate_errors(source_location(function)), refuse_on_failure():
            try:
                with context.using(frame=Frame(function, "Property"), bindings={}, vacated=[], embedded=()):
                    test = context.enclose(evaluate).expr
            except Unreachable:
                if not context.errors:
                    raise Untranslatable(f"the translation finds no way to return from {item.name}") from None
            if context.errors:
                raise first_with_others(context.errors)
        return test

    def _get_state(self, process: Expr) -> Value:
        return Value(tla.call("StateOf", process), self.types.state)

    def _split_packet(self, test: Callable[[Value], Expr]) -> Expr:
        """Return the test of `packet` as the model sees it: as a Packet, or else as a Signal."""
        sender, to, message, control = (tla.select(self.packet, name) for name in ("from", "to", "msg", "control"))
        if self.model.direct:
            sender = tla.select(message, "sender")
        of_packet = test(Value(tla.call("NewPacket", sender, to, message, control), self.types.packet))
        if "signal" not in self.types.methods:
            return of_packet
        of_signal = test(Value(tla.call("NewSignal", sender, to, control), self.types.signal))
        return tla.choose(tla.call("IsSignal", self.packet), of_signal, of_packet)

    def _test_packet(self, packet: Value) -> Expr:
        if packet.type == self.types.packet:
            return self._call(packet=packet, past=_get_past(tla.select(self.packet, "past")))
        return self._call(packet=packet, past=to_static(_PastOfSignal())) if self.item.covers_signals else tla.TRUE

    def _test_step(self, process: Expr, event: Value, is_idle: bool = False) -> Expr:
        before, past = self._get_state(process), _index("past", process)
        after = before if is_idle else Value(_prime(before.expr), before.type)
        past_after = _get_past(past if is_idle else _prime(past))
        return self._call(process=Value(process, INT), before=before, event=event, after=after, past=past_after)

    def _test_steps(self) -> Expr:
        """Return the action that says: whichever action of the module makes this step, the function is true of it."""
        i, packet, dests = self.i, self.packet, Name("Dests")
        of_send = self._test_step(i, Value(tla.call("NextMessage", i, dests), MESSAGE))
        send = _imply(tla.call("Send", i, dests), of_send)
        own = [_imply(tla.call(action, i), self._test_step(i, NO_VALUE)) for action in self.own_steps]
        of_receipt = self._split_packet(lambda event: self._test_step(tla.select(packet, "to"), event))
        by_process = tla.conjoin(tla.quantify("\\A", dests, tla.call("DestinationSets", i), send), *own)
        return tla.conjoin(
            tla.quantify("\\A", i, PROCS, by_process),
            tla.quantify("\\A", packet, self.in_transit, _imply(tla.call("ReceivePacket", packet), of_receipt)),
        )

    def _test_idle_steps(self) -> Expr:
        """Return an invariant about the steps that change nothing, which every action property allows."""
        i, packet, step = self.i, self.packet, Name("step")
        is_idle = tla.call("IsIdle", self._get_state(i).expr, step)
        can_idle = [tla.quantify("\\E", step, self._list_steps(action), is_idle) for action in self.own_steps]
        own = _imply(tla.disjoin(*can_idle), self._test_step(i, NO_VALUE, is_idle=True))
        of_receipt = self._split_packet(lambda event: self._test_step(tla.select(packet, "to"), event, is_idle=True))
        is_returned = tla.quantify("\\E", step, tla.call("StepsFor", packet), self._is_idle_receipt(step))
        return tla.conjoin(
            tla.quantify("\\A", i, PROCS, own),
            tla.quantify("\\A", packet, tla.call("Receivable", Node("StepsFor")), _imply(is_returned, of_receipt)),
        )

    def _list_steps(self, action: str) -> Expr:
        return tla.call(f"On{action}", self._get_state(self.i).expr)

    def _is_idle_receipt(self, step: Name) -> Expr:
        return tla.call("IsIdleReceipt", self._get_state(tla.select(self.packet, "to")).expr, self.packet, step)

    def _test_all_processes(self) -> Expr:
        def list_all(value: Value) -> Value:
            items = tla.function(self.i, tla.interval(tla.number(1), tla.PROCESSES), value.expr)
            return Value(items, sequence_type(value.type, tuple))

        states, pasts = list_all(self._get_state(self.i)), list_all(_get_past(_index("past", self.i)))
        deliveries = list_all(Value(_index(DELIVERY_ORDER, self.i), sequence_type(MESSAGE, tuple)))
        return self._call(states=states, final_states=states, pasts=pasts, deliveries=deliveries)

    def _has_ended(self) -> Expr:
        """Return the test that nothing can happen but a send, an optional step, or a step that changes nothing."""
        i, packet, step = self.i, self.packet, Name("step")
        if self.model.direct:
            may_arrive = tla.conjoin(tla.call("Ready", packet), tla.call("ChannelAllows", packet, Node("Ready")))
            receipts = tla.quantify("\\A", packet, self.in_transit, tla.negate(may_arrive))
            is_idle: Expr = tla.FALSE  # an internal step of semantic order is an event
        else:
            are_idle = tla.quantify("\\A", step, tla.call("StepsFor", packet), self._is_idle_receipt(step))
            receipts = tla.quantify("\\A", packet, tla.call("Receivable", Node("StepsFor")), are_idle)
            is_idle = tla.call("IsIdle", self._get_state(i).expr, step)
        if "Internal" not in self.own_steps:
            return receipts
        own = tla.quantify("\\A", i, PROCS, tla.quantify("\\A", step, self._list_steps("Internal"), is_idle))
        return tla.conjoin(receipts, own)


def _index(variable: str, process: Expr) -> Expr:
    return tla.select(Node(variable), process)


def _get_past(past: Expr) -> Value:
    return Value(tla.call("PastOf", past), PAST)


def _prime(expr: Expr) -> Expr:
    return Node("&0'", (expr,))


def _imply(condition: Expr, consequence: Expr) -> Expr:
    return tla.TRUE if consequence == tla.TRUE else tla.infix(condition, "=>", consequence, tla.LOGIC)
