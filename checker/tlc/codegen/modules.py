"""Generates a TLA+ module for a model.

`translate_source` follows the model's code; see the package `source`. `generate_module`, which is described here,
starts from the formulas that Z3 gets. It serves direct models of causal order with NumPy arrays or exceptions.

That module extends CausalSystem, in tla/, which has the network and the properties. It adds a TLA+ variable for each
field of the model's state, and operators for what its methods compute (written by `prover.tla_notation`). A field V
gives the operators V_at_start(i), V_after_send(i, msg) and V_after_receive(packet), and the guards are CanSend and
Ready.

The formulas call the running process ME, the message of the step NUMBER of SENDER, and the receiver of a packet TO.
CONTROL is the control information of a packet. A shape is the type of a stored value, and *next-state cells* are the
formulas for the next state.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import fields
from functools import partial
from typing import NamedTuple

from precede.checker.core.loading import LoadedModel
from precede.checker.core.properties import UserProperty
from precede.checker.core.tla_specs import GENERATED_MARKER
from precede.checker.prover.tla_notation.expressions import DefinitionWriter
from precede.checker.prover.tla_notation.layout import SEPARATOR
from precede.checker.prover.tla_notation.stored_values import Root, is_unchanged, state_variables
from precede.checker.prover.trusted.symexec.encoding.shapes import (
    AnyOrder,
    Entries,
    Fields,
    arbitrary_value,
    get_part,
    walk_shapes,
)
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.interpreter import Interpreter
from precede.checker.prover.trusted.symexec.introspection.classes import is_dict_struct
from precede.checker.prover.trusted.symexec.operations.iteration import to_set
from precede.checker.prover.trusted.symexec.translation.algorithm import Action, translate_direct
from precede.checker.prover.trusted.symexec.translation.model_interface import (
    CONTROL,
    ME,
    NUMBER,
    SENDER,
    STATE,
    TO,
    symbolic_packet,
)
from precede.checker.prover.trusted.symexec.values import SymCollection, Value
from precede.models import Model
from ..cross_check.custom_specs import COARSER_MARKER
from .fixed_text import MINIMALITY, SYSTEM, select_lines
from .source.system import write_definitions

# Operators that generated expressions may call. A module gets a definition if its key occurs in the module's text.
# Numbered(x) is the process with the number x. Each(s, F) maps F over a sequence. GoesTo(k, t, d) says that message t
# of process k is addressed to d.
HELPERS = {
    "Numbers": "(* The numbers that an entry of a set can have. *)\nNumbers == 0..MaxSends",
    "Max(": "Max(x_, y_) == IF x_ >= y_ THEN x_ ELSE y_",
    "Min(": "Min(x_, y_) == IF x_ <= y_ THEN x_ ELSE y_",
    "Greatest(": r"Greatest(S_) == IF S_ = {} THEN 0 ELSE CHOOSE x_ \in S_ : \A y_ \in S_ : y_ <= x_",
    "Numbered(": r"Numbered(x_) == IF x_ \in Procs THEN x_ ELSE 1",
    "Sum(": "(* The sum of the first parts of a set of tuples. *)\nRECURSIVE Sum(_)\n"
    r"Sum(S_) == IF S_ = {} THEN 0 ELSE LET x_ == CHOOSE y_ \in S_ : TRUE IN x_[1] + Sum(S_ \ {x_})",
    "Each(": r"Each(s_, F_(_)) == [n_ \in 1..Len(s_) |-> F_(s_[n_])] \o <<>>",
    "Listed(": "(* The items of a set, in some order. *)\nRECURSIVE Listed(_)\n"
    r"Listed(S_) == IF S_ = {} THEN <<>> ELSE LET x_ == CHOOSE y_ \in S_ : TRUE IN <<x_>> \o Listed(S_ \ {x_})",
    "GoesTo(": r"GoesTo(k_, t_, d_) == \E s_ \in SentBy(k_) : s_.msg.number = t_ /\ d_ \in s_.msg.dests",
}


class ActionText(NamedTuple):
    """The fixed parts of the TLA+ action for one method."""

    comment: str  # printed above the action
    guard: str  # the name of the generated operator that says when the method returns a step
    parameters: str  # those of that operator
    me: str  # the expression for the process that acts
    text: str  # the beginning of the action; a conjunct follows for each variable of the model


ACTIONS = {
    "send": ActionText(
        "process i sends msg, and the copy to `to' carries Control.", "CanSend", "i, msg", "i",
        r"""Send(i, Dests) ==
    LET msg == NextMessage(i, Dests) IN
    /\ MaySend(i) /\ CanSend(i, msg)
    /\ Transmit(msg, LAMBDA to : Control(i, msg, to))""",
    ),
    "receive": ActionText(
        "a packet waits until it is Ready, and is delivered then.", "Ready", "packet", "packet.to",
        r"""ReceivePacket(packet) ==
    /\ Ready(packet) /\ ChannelAllows(packet, Ready)
    /\ Deliver(packet)""",
    ),
}  # fmt: skip


def translate_source(
    loaded: LoadedModel,
    name: str,
    properties: Sequence[UserProperty] = (),
    *,
    checks_fairness: bool = False,
    has_constants: bool = False,
) -> str:
    """Return the text of the module `name`, translated from the code of model and properties. Raises Unsupported.

    With `checks_fairness` the module means the same and is harder to read, but TLC checks its liveness far sooner.
    With `has_constants`, the parameters that are numbers become constants, unless the translation needs their values.
    """
    constants = _list_numeric_parameters(loaded) if has_constants else []
    write = partial(write_definitions, loaded.model, checks_fairness=checks_fairness, properties=properties)
    try:
        bases, body = write(constants=constants)
    except Unsupported:
        if not constants:
            raise
        bases, body = write()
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


def generate_module(loaded: LoadedModel, name: str) -> str:
    """Return the text of the module `name` for a direct model of causal order. Raises Unsupported."""
    module = _DirectModule(loaded.model)
    body = "\n\n".join(module.definitions())
    # The body decides which standard modules are extended, and which helper operators are defined.
    standard = "Integers"
    if any(word in body for word in ("Listed(", "Tail(", "\\o")):
        standard, body = "Integers, Sequences", "Range(s_) == {s_[n_] : n_ \\in DOMAIN s_}\n\n" + body
    head = [_format_head(loaded, name, f"CausalSystem, {standard}")]
    if module.is_coarser:  # the marker tells the cross-check with TLC that the counts of states may differ
        head.append(f"\\* {COARSER_MARKER}")
    if module.variables:
        head.append(f"VARIABLES {', '.join(module.variables)} \\* each has one value for each process")
    head.append(f"vars == <<{', '.join(['systemVars', *module.variables])}>>")
    return "\n\n".join([*head, *(text for word, text in HELPERS.items() if word in body), body]) + f"\n{'=' * 79}\n"


class _DirectModule:
    """Generates the definitions of the module for a direct model."""

    def __init__(self, model: Model) -> None:
        self.model, self.algorithm = model, translate_direct(model)
        self.variables = state_variables(self.algorithm.state)
        """By the name of each TLA+ variable: the indexes of its part of the state, and that part's path and shape."""
        shapes = walk_shapes(self.algorithm.state, self.algorithm.control)
        kinds = [shape.kind for shape in shapes if isinstance(shape, Fields | Entries)]
        if any(kind is AnyOrder for kind in kinds):  # such as `list(some_set)`
            raise Unsupported("a list or tuple of varying length is stored, and its order is not known")
        has_dict = any(kind is dict or is_dict_struct(kind) for kind in kinds)
        self.is_coarser = has_dict or bool(self.algorithm.sharing.shared)
        """Whether TLC may count fewer states: TLA+ has no order of a dict, and no object that two places share."""

    def _define(self, name: str, parameters: str, value: Value) -> str:
        """Format `name(parameters) == value`, for the receiver if the parameter is a packet, else for process i."""
        me, to, msg = ("packet.to", "packet.to", "packet.msg") if "packet" in parameters else ("i", "to", "msg")
        # Tell the writer the TLA+ text for each stored value (`roots`), and for each free variable of the formulas.
        roots = {path: Root(f"{variable}[{me}]", shape) for variable, (_, path, shape) in self.variables.items()}
        roots[CONTROL] = Root("packet.control", self.algorithm.control)
        free_names = {ME: me, TO: to, SENDER: f"{msg}.sender", NUMBER: f"{msg}.number"}
        writer = DefinitionWriter(roots, free_names, f"{msg}.dests", self.variables)
        return writer.format_definition(f"{name}({parameters})", value)

    def _define_action(self, action: Action) -> Iterator[str]:
        """Yield the guard, an operator such as V_after_send for each variable that changes, and the TLA+ action."""
        comment, guard, parameters, me, text = ACTIONS[action.name]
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
        for variable, (indexes, _, _) in self.variables.items():
            yield self._define(f"{variable}_at_start", "i", get_part(algorithm.start.state, indexes))
            init += f"\n    /\\ {variable} = [i \\in Procs |-> {variable}_at_start(i)]"
        yield init
        for action in (algorithm.send, algorithm.receive):
            yield from self._define_action(action)
        yield f"{SEPARATOR}\n{select_lines(SYSTEM, ['causal'])}"
        # If the model states no facts, or none that can be translated, TLC leaves Minimality out.
        with suppress(Unsupported):
            of_state = self._evaluate_facts("state_facts", arbitrary_value(algorithm.state, STATE))
            state_facts = self._define("StateFacts", "i", of_state)
            of_packet = self._evaluate_facts("packet_facts", symbolic_packet(algorithm.control, TO))
            yield from [state_facts, self._define("PacketFacts", "packet", of_packet), MINIMALITY]

    def _evaluate_facts(self, method: str, argument: Value) -> SymCollection:
        """Execute the model's `state_facts` or `packet_facts` symbolically, and return its set of facts."""
        evaluator = Interpreter(self.algorithm.translation)
        return to_set(evaluator, evaluator.call(evaluator.attribute(self.model, method), [argument], {}))
