"""Generates a TLA+ module for a model.

`translate_source` follows the model's code; see the package `source`. `generate_module`, which is described here,
starts from the formulas that Z3 gets. It serves models with semantic order, NumPy arrays or exceptions.

CausalSystem and CausalTransport, in tla/, have the network and the properties. The generated module extends one of
them. It adds a TLA+ variable for each field of the model's state, operators for what its methods compute (written by
`prover.tla_notation`), and the text of fixed_text.py, which connects the two.

- A direct model extends CausalSystem. A field V gives the operators V_at_start(i), V_after_send(i, msg) and
  V_after_receive(packet), and the guards are CanSend and Ready.
- Any other model extends CausalTransport, and each of its methods becomes an operator that returns a set of steps.

The formulas call the running process ME, the message of the step NUMBER of SENDER, and the receiver of a packet TO.
CONTROL is the control information of a packet. A shape is the type of a stored value, a move is one step that a
method may return, and *next-state cells* are the formulas for the next state.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import fields

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.tla_specs import GENERATED_MARKER
from precede.checker.prover.tla_notation.expressions import DefinitionWriter, RecordType, Verbatim
from precede.checker.prover.tla_notation.layout import SEPARATOR, quote, selectors
from precede.checker.prover.tla_notation.stored_values import Root, is_unchanged, state_variables
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.solver import is_valid
from precede.checker.prover.trusted.symexec import values as sym
from precede.checker.prover.trusted.symexec.encoding.shapes import (
    AnyOrder,
    Entries,
    Fields,
    Fixed,
    Shape,
    arbitrary_value,
    get_part,
    walk_shapes,
)
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.interpreter import Interpreter
from precede.checker.prover.trusted.symexec.introspection.classes import is_dict_struct
from precede.checker.prover.trusted.symexec.obstacles import add_other_obstacles
from precede.checker.prover.trusted.symexec.operations.iteration import to_set
from precede.checker.prover.trusted.symexec.translation import algorithm as direct
from precede.checker.prover.trusted.symexec.translation.algorithm import Action
from precede.checker.prover.trusted.symexec.translation.handlers import Handler, Move
from precede.checker.prover.trusted.symexec.translation.model_interface import (
    CONTROL,
    DEPENDS_ON,
    FROM,
    ME,
    NUMBER,
    SENDER,
    SIGNAL,
    STATE,
    TO,
    symbolic_packet,
)
from precede.checker.prover.trusted.symexec.translation.prompt_protocol import simplify_without_self_sends
from precede.checker.prover.trusted.symexec.translation.protocol import translate_protocol
from precede.checker.prover.trusted.symexec.values import Branch, SymCollection, Value
from precede.checker.prover.trusted.symexec.values.sites import Sharing
from precede.models import Model
from ..cross_check.custom_specs import COARSER_MARKER
from . import fixed_text
from .source.system import write_definitions


def translate_source(
    loaded: LoadedModel, name: str, *, checks_fairness: bool = False, has_constants: bool = False
) -> str:
    """Return the text of the module `name`, translated from the model's source code. Raises Unsupported.

    With `checks_fairness` the module means the same and is harder to read, but TLC checks its liveness far sooner.
    With `has_constants`, the parameters that are numbers become constants, unless the translation needs their values.
    """
    constants = _list_numeric_parameters(loaded) if has_constants else []
    try:
        bases, body = write_definitions(loaded.model, checks_fairness=checks_fairness, constants=constants)
    except Unsupported:
        if not constants:
            raise
        bases, body = write_definitions(loaded.model, checks_fairness=checks_fairness)
    return f"{_format_head(loaded, name, bases)}\n\n{body}\n{'=' * 79}\n"


def _list_numeric_parameters(loaded: LoadedModel) -> list[str]:
    """Return the parameters that a configuration can set; none if the model derives other values from them."""
    model = loaded.model
    values = {name: loaded.settings.get(name, field.default) for name, (field, _) in model.parameters().items()}
    numbers = [name for name, value in values.items() if type(value) is int and 0 <= value == getattr(model, name)]
    is_derived = any(name not in model.__dataclass_fields__ for name in vars(model))
    return [] if is_derived or not all(field.init for field in fields(model)) else numbers


def _format_head(loaded: LoadedModel, name: str, bases: str) -> str:
    """Name the model with its options, such as its interpretation (reading) of an ambiguous step."""
    options = [step + letter for step, letter in loaded.readings.items()]
    options += [f"{setting}={value}" for setting, value in loaded.settings.items()]
    model_text = re.sub(r"[^\w =,-]", "", " ".join([type(loaded.model).__name__, *options]), flags=re.ASCII)
    return (
        f"---- MODULE {name} ----".center(79, "-") + f"\n\\* {GENERATED_MARKER} {model_text}.\n"
        f"\\* {bases.partition(',')[0]} has the network, the causal pasts and the properties.\nEXTENDS {bases}\n\n"
        'ASSUME /\\ Procs = 1..Cardinality(Procs)\n       /\\ Self \\in {"forbidden", "network"}'
    )


def generate_module(loaded: LoadedModel, name: str, bounds: Bounds) -> str:
    """Return the text of the module `name` for a model with its options, under `bounds`. Raises Unsupported."""
    try:
        module = _DirectModule(loaded.model) if loaded.model.direct else TransportModule(loaded.model, bounds)
    except Unsupported as error:
        raise add_other_obstacles(error, loaded.model) from None
    body = "\n\n".join(module.definitions())
    # The body decides which standard modules are extended, and which helper operators are defined. CausalTransport
    # has Sequences and Range already.
    standard = "Integers"
    if loaded.model.direct and any(word in body for word in ("Listed(", "Tail(", "\\o")):
        standard, body = "Integers, Sequences", "Range(s_) == {s_[n_] : n_ \\in DOMAIN s_}\n\n" + body
    helpers = fixed_text.HELPERS
    if loaded.model.semantic:
        standard = f"SemanticHistory, {standard}"
        helpers = fixed_text.HELPERS | {"Numbers": fixed_text.SEMANTIC_NUMBERS}
    head = [_format_head(loaded, name, f"{module.base}, {standard}")]
    if bounds.dests == "unicast" and not loaded.model.direct:  # the formulas are valid only for this load
        head[0] += '\n       /\\ Load = "unicast"'
    variables = [module.base_variables]
    if module.is_coarser:  # the marker tells the cross-check with TLC that the counts of states may differ
        head.append(f"\\* {COARSER_MARKER}")
    if module.variables:
        head.append(f"VARIABLES {', '.join(module.variables)} \\* each has one value for each process")
    if loaded.model.semantic:
        head.append(fixed_text.EVENTS_VARIABLE)
        variables.append("events")
    head.append(f"vars == <<{', '.join([*variables, *module.variables])}>>")
    return "\n\n".join([*head, *(text for word, text in helpers.items() if word in body), body]) + f"\n{'=' * 79}\n"


def _is_coarser(sharing: Sharing, *shapes: Shape) -> bool:
    """Return whether two states that differ in Python may be equal in TLA+, so that TLC counts fewer.

    TLA+ keeps neither the order of a dict, nor whether two places hold one and the same mutable object (`sharing`).
    """
    kinds = [shape.kind for shape in walk_shapes(*shapes) if isinstance(shape, Fields | Entries)]
    return bool(sharing.shared) or any(kind is dict or is_dict_struct(kind) for kind in kinds)


def _require_known_order(location: tuple[str, int], *shapes: Shape) -> None:
    """Raise Unsupported for a stored sequence whose order the formulas do not give, such as `list(some_set)`."""
    if any(getattr(x, "kind", None) is AnyOrder for x in walk_shapes(*shapes)):
        what = "a list or tuple of varying length is stored, and its order is not known"
        raise Unsupported(what, "store a set, or sorted(...)").at(location)


class _DirectModule:
    """Generates the definitions of the module for a direct model."""

    base, base_variables = "CausalSystem", "systemVars"  # the module to extend, and its tuple of variables

    def __init__(self, model: Model) -> None:
        self.model, self.algorithm = model, direct.translate_direct(model)
        self.variables = state_variables(self.algorithm.state)
        """By the name of each TLA+ variable: the indexes of its part of the state, and that part's path and shape."""
        self.is_coarser = _is_coarser(self.algorithm.sharing, self.algorithm.state, self.algorithm.control)
        _require_known_order(self.algorithm.send.location, self.algorithm.state, self.algorithm.control)

    def _define(self, name: str, parameters: str, value: Value) -> str:
        """Format `name(parameters) == value`, for the receiver if the parameter is a packet, else for process i."""
        me, to, msg = ("packet.to", "packet.to", "packet.msg") if "packet" in parameters else ("i", "to", "msg")
        # Tell the writer the TLA+ text for each stored value (`roots`), and for each free variable of the formulas.
        roots = {path: Root(f"{variable}[{me}]", shape) for variable, (_, path, shape) in self.variables.items()}
        roots[CONTROL] = Root("packet.control", self.algorithm.control)
        free_names = {ME: me, TO: to, SENDER: f"{msg}.sender", NUMBER: f"{msg}.number", DEPENDS_ON: "dependsOn"}
        writer = DefinitionWriter(roots, free_names, f"{msg}.dests", self.variables)
        return writer.format_definition(f"{name}({parameters})", value)

    def _define_action(self, action: Action) -> Iterator[str]:
        """Yield the guard, an operator such as V_after_send for each variable that changes, and the TLA+ action."""
        texts = fixed_text.SEMANTIC_ACTIONS if self.model.semantic else fixed_text.CAUSAL_ACTIONS
        comment, guard, parameters, me, text = texts[action.name]
        yield f"{SEPARATOR}\n(* {action.name}: {comment} *)"
        yield self._define(guard, parameters, action.guard)
        if action.name == "send":
            yield self._define("Control", f"{parameters}, to", action.control)
        for variable, (indexes, path, shape) in self.variables.items():
            if is_unchanged(shape, path, action.cells):
                text += f"\n    /\\ UNCHANGED {variable}"
            else:
                name = f"{variable}_after_{action.name}"
                yield self._define(name, parameters, get_part(action.state, indexes))
                text += f"\n    /\\ {variable}' = [{variable} EXCEPT ![{me}] = {name}({parameters})]"
        yield text

    def definitions(self) -> Iterator[str]:
        """Yield the definitions: the initial state, the actions, and the operators for Minimality."""
        algorithm, init = self.algorithm, "Init ==\n    /\\ SystemInit"
        if self.model.semantic:
            init += fixed_text.EVENTS_INIT
        for variable, (indexes, _, _) in self.variables.items():
            yield self._define(f"{variable}_at_start", "i", get_part(algorithm.start.state, indexes))
            init += f"\n    /\\ {variable} = [i \\in Procs |-> {variable}_at_start(i)]"
        yield init
        if self.model.semantic:
            yield fixed_text.EVENT_OPERATORS
        _start, *later_actions = algorithm.actions
        for action in later_actions if self.model.semantic else (algorithm.send, algorithm.receive):
            yield from self._define_action(action)
        system = fixed_text.SYSTEM
        if self.model.semantic:
            system = fixed_text.adapt_to_semantic_order(system, bool(algorithm.internal))
        yield f"{SEPARATOR}\n{system}"
        # If the model states no facts, or none that can be translated, TLC leaves Minimality out.
        with suppress(Unsupported):
            of_state = self._evaluate_facts("state_facts", arbitrary_value(algorithm.state, STATE))
            state_facts = self._define("StateFacts", "i", of_state)
            of_packet = self._evaluate_facts("packet_facts", symbolic_packet(algorithm.control, TO))
            yield from [state_facts, self._define("PacketFacts", "packet", of_packet), fixed_text.MINIMALITY]

    def _evaluate_facts(self, method: str, argument: Value) -> sym.SymCollection:
        """Execute the model's `state_facts` or `packet_facts` symbolically, and return its set of facts."""
        evaluator = Interpreter(self.algorithm.translation)
        return to_set(evaluator, evaluator.call(evaluator.attribute(self.model, method), [argument], {}))


class TransportModule:
    """Generates the definitions for a model that is not direct, for the channels and the kind of sends of `bounds`."""

    base, base_variables = "CausalTransport", "transportVars"

    def __init__(self, model: Model, bounds: Bounds) -> None:
        self.protocol = translate_protocol(model, bounds.dests)
        self.is_fifo = bounds.channel.startswith("fifo")
        if bounds.self_addressed == "forbidden":
            self.protocol = simplify_without_self_sends(model, bounds.dests, self.protocol)
        self.variables = state_variables(self.protocol.state)
        """By the name of each TLA+ variable: the indexes of its part of the state, and that part's path and shape."""
        protocol = self.protocol
        self.is_coarser = _is_coarser(protocol.sharing, protocol.state, protocol.control, *protocol.signals)
        _require_known_order(protocol.handler("send").location, protocol.state)

    def definitions(self) -> Iterator[str]:
        """Yield the definitions. Raises Unsupported."""
        start, *handlers = self.protocol.handlers
        init = "Init ==\n    /\\ TransportInit"
        step_text = fixed_text.TAKE_STEP
        for variable, (indexes, _, _) in self.variables.items():
            initial = get_part(start.moves[0].state, indexes)
            yield self._create_writer(start).format_definition(f"{variable}_at_start(i)", initial)
            init += f"\n    /\\ {variable} = [i \\in Procs |-> {variable}_at_start(i)]"
            step_text += f"\n        /\\ {variable}' = [{variable} EXCEPT ![i] = step_.state.{variable}]"
        yield init
        yield f"{SEPARATOR}\n(* Each method of the model, as the set of the steps that it gives. *)"
        kinds = []  # for each kind of signal, an arm of the CASE that dispatches to its handler
        for handler in handlers:
            number = "" if handler.kind is None else handler.kind + 1
            head = f"{handler.name.title()}Steps{number}({fixed_text.PARAMETERS[handler.name]})"
            writer = self._create_writer(handler)
            # Each move becomes a set comprehension: {step record : for all `bound` that satisfy the guard}.
            steps = (Branch(move.bound, move.guard, self._step_record(handler, move, writer)) for move in handler.moves)
            yield writer.format_definition(head, SymCollection(set, tuple(steps)), handler.choices)
            if handler.kind is not None:
                kinds.append(f"{self._format_kind_test(handler.kind, handler)} -> {head}")
        yield "SignalSteps(packet) ==" + ("\n    CASE " + "\n      [] ".join(kinds) if kinds else " {}")
        yield f"{SEPARATOR}\n{step_text}\n\n{fixed_text.TRANSPORT_SYSTEM}"

    def _create_writer(self, handler: Handler) -> DefinitionWriter:
        """Return a writer that knows the TLA+ text for each stored value and each variable of this method."""
        me, msg = ("packet.to", "packet.msg") if fixed_text.PARAMETERS[handler.name] == "packet" else ("i", "msg")
        roots = {path: Root(f"{variable}[{me}]", shape) for variable, (_, path, shape) in self.variables.items()}
        roots[CONTROL] = Root("packet.control", self.protocol.control)
        if handler.kind is not None:
            roots[SIGNAL] = Root("packet.control", self.protocol.signals[handler.kind])
        free_names = {ME: me, FROM: "packet.from", SENDER: f"{msg}.sender", NUMBER: f"{msg}.number"}
        return DefinitionWriter(roots, free_names, f"{msg}.dests", self.variables)

    def _step_record(self, handler: Handler, move: Move, writer: DefinitionWriter) -> sym.SymTuple:
        """Return one possible outcome of a method as the TLA+ record [state, packets, delivered]."""
        # A FIFO channel needs the order of the packets, unless a step provably transmits at most one to each process.
        to_one = [
            packet.branch._replace(test=smt.and_(packet.branch.test, smt.eq(packet.to, TO)))
            for packet in move.transmissions
        ]
        if self.is_fifo and not sym.is_ordered(move.packets) and not is_valid(smt.not_(sym.has_several(to_one))):
            what = "a step may transmit several packets to one process, and their order is not known"
            raise Unsupported(what, "use --channel unordered").at(handler.location)
        values = (
            Verbatim(writer.roots[path].text)
            if is_unchanged(shape, path, move.cells)
            else get_part(move.state, indexes)
            for indexes, path, shape in self.variables.values()
        )
        state = sym.SymTuple(RecordType(tuple(self.variables)), tuple(values))
        delivered = SymCollection(set, tuple(sym.branches(move.delivered)))
        return sym.SymTuple(RecordType(("state", "packets", "delivered")), (state, move.packets, delivered))

    def _format_kind_test(self, kind: int, handler: Handler) -> str:
        """Format the test that a packet is a signal of this kind, by the constant strings that it contains."""
        # Only the places at which every kind has a constant can be read of any signal. They must single out this kind.
        tags = [dict(_constant_fields(shape, "packet.control")) for shape in self.protocol.signals]
        shared = []
        for expression in tags[kind]:
            if all(expression in other for other in tags):
                shared.append(expression)
        if sum(all(other[expression] == tags[kind][expression] for expression in shared) for other in tags) > 1:
            what = "TLC cannot tell the kinds of signals apart"
            raise Unsupported(what, 'begin each with a text, as in ("ack", t)').at(handler.location)
        return " /\\ ".join(f"{expression} = {tags[kind][expression]}" for expression in shared) or "TRUE"


def _constant_fields(shape: Shape, expression: str) -> Iterator[tuple[str, str]]:
    """Yield (TLA+ access, quoted value) for each constant part of a signal, such as the "ack" of ("ack", t)."""
    if isinstance(shape, Fixed):
        yield expression, quote(shape.value)
    if isinstance(shape, Fields):
        for part, selector in zip(shape.parts, selectors(shape), strict=True):
            yield from _constant_fields(part, expression + selector)
