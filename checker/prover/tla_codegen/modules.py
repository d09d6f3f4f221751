"""Generates a TLA+ module for a model, from the same formulas that Z3 gets.

A direct model (no buffers, relays or signals) extends CausalSystem; any other extends CausalTransport. Under semantic
order, each step is also an event that names the earlier event on which it depends.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.tlc.custom_specs import GENERATED_MARKER
from precede.models import Model
from ..symexec import values as v
from ..symexec.algorithm import (
    CONTROL,
    DEPENDS_ON,
    ME,
    NUMBER,
    SENDER,
    STATE,
    TO,
    Action,
    symbolic_packet,
    translate_direct,
)
from ..symexec.interpreter import Interpreter
from ..symexec.shapes import AnyOrder, arbitrary_value, get_part, walk_shapes
from ..symexec.values import Unsupported, Value
from . import tla_semantic as semantic
from .expressions import SEPARATOR, DefinitionWriter, is_unchanged, state_variables
from .transport import TransportModule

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
SEND = r"""Send(i, Dests) ==
    LET msg == NextMessage(i, Dests) IN
    /\ MaySend(i) /\ CanSend(i, msg)
    /\ Transmit(msg, LAMBDA to : Control(i, msg, to))"""
RECEIVE = r"""ReceivePacket(packet) ==
    /\ Ready(packet) /\ ChannelAllows(packet, Ready)
    /\ Deliver(packet)"""
SYSTEM = r"""Receive(i) == \E packet \in network : packet.to = i /\ ReceivePacket(packet)

Next ==
    \/ \E i \in Procs : \E Dests \in DestinationSets(i) : Send(i, Dests)
    \/ \E i \in Procs : Receive(i)

Fairness ==
    \A i \in Procs, to \in Procs, number \in 1..MaxSendsPerProcess :
        WF_vars(\E packet \in Copies(i, number, to) : ReceivePacket(packet))

Spec == Init /\ [][Next]_vars /\ Fairness

TypeOK == SystemTypeOK
NoNeedlessDelay == NeverHeldNeedlessly(Ready)
NotStuck == NeverStuck(Ready)"""
MINIMALITY = """MissingInState == NothingMissingInState(StateFacts)
RedundantInState == NothingRedundantInState(StateFacts)
MissingInPacket == NothingMissingInPacket(PacketFacts)
RedundantInPacket == NothingRedundantInPacket(PacketFacts)"""


def generate_module(loaded: LoadedModel, name: str, bounds: Bounds) -> str:
    """Return the text of the module `name` for a model with its readings and parameters. Raises Unsupported."""
    module = _DirectModule(loaded.model) if loaded.model.direct else TransportModule(loaded.model, bounds)
    body = "\n\n".join(module.definitions())
    standard = "Integers"
    if loaded.model.direct and "Listed(" in body:  # CausalTransport has both
        standard, body = "Integers, Sequences", "Range(s_) == {s_[n_] : n_ \\in DOMAIN s_}\n\n" + body
    helpers = HELPERS
    if loaded.model.semantic:
        standard, helpers = f"SemanticHistory, {standard}", HELPERS | {"Numbers": semantic.SEMANTIC_NUMBERS}
    chosen = [
        *(id + letter for id, letter in loaded.readings.items()),
        *(f"{n}={x}" for n, x in loaded.settings.items()),
    ]
    about = re.sub(r"[^\w =,-]", "", " ".join([type(loaded.model).__name__, *chosen]), flags=re.ASCII)
    head = [
        f"---- MODULE {name} ----".center(79, "-") + f"\n\\* {GENERATED_MARKER} {about}.\n"
        f"\\* {module.base} has the network, the causal pasts and the properties.\nEXTENDS {module.base}, {standard}",
        'ASSUME /\\ Procs = 1..Cardinality(Procs)\n       /\\ Self \\in {"forbidden", "network"}'
        + '\n       /\\ Load = "unicast"' * (bounds.dests == "unicast" and not loaded.model.direct),
        *(
            [f"VARIABLES {', '.join(module.variables)} \\* each has one value for each process"]
            * bool(module.variables)
        ),
        *[semantic.EVENTS_VARIABLE] * loaded.model.semantic,
        f"vars == <<{', '.join([module.base_variables, *['events'] * loaded.model.semantic, *module.variables])}>>",
    ]
    return "\n\n".join([*head, *(text for word, text in helpers.items() if word in body), body]) + f"\n{'=' * 79}\n"


class _DirectModule:
    """Generates the definitions of the module for a direct model."""

    base, base_variables = "CausalSystem", "systemVars"

    def __init__(self, model: Model) -> None:
        self.model, self.algorithm = model, translate_direct(model)
        self.variables = state_variables(self.algorithm.state)
        if any(getattr(x, "kind", None) is AnyOrder for x in walk_shapes(self.algorithm.state, self.algorithm.control)):
            what = "a tuple of varying length is stored, and its order is not known"
            raise Unsupported(what, "store a frozenset, or tuple(sorted(...))").at(self.algorithm.send.location)

    def _define(self, name: str, parameters: str, value: Value) -> str:
        me, to, msg = ("packet.to", "packet.to", "packet.msg") if "packet" in parameters else ("i", "to", "msg")
        roots = {path: (f"{variable}[{me}]", shape) for variable, (_, path, shape) in self.variables.items()}
        roots[CONTROL] = "packet.control", self.algorithm.control
        given = {ME: me, TO: to, SENDER: f"{msg}.sender", NUMBER: f"{msg}.number", DEPENDS_ON: "dependsOn"}
        return DefinitionWriter(roots, given, f"{msg}.dests", self.variables).format_definition(
            f"{name}({parameters})", value
        )

    def _define_action(self, action: Action, parameters: str, me: str, text: str) -> Iterator[str]:
        """Yield the new value of each variable that the step changes, and then the action, which begins with `text`."""
        for variable, (indexes, path, shape) in self.variables.items():
            if is_unchanged(shape, path, action.cells):
                text += f"\n    /\\ UNCHANGED {variable}"
            else:
                name = f"{variable}_after_{action.name}"
                yield self._define(name, parameters, get_part(action.state, indexes))
                text += f"\n    /\\ {variable}' = [{variable} EXCEPT ![{me}] = {name}({parameters})]"
        yield text

    def definitions(self) -> Iterator[str]:
        algorithm, init = self.algorithm, "Init ==\n    /\\ SystemInit" + semantic.EVENTS_INIT * self.model.semantic
        for variable, (indexes, _, _) in self.variables.items():
            yield self._define(f"{variable}_at_start", "i", get_part(algorithm.start.state, indexes))
            init += f"\n    /\\ {variable} = [i \\in Procs |-> {variable}_at_start(i)]"
        yield init
        yield from self._semantic_actions() if self.model.semantic else self._causal_actions()
        with suppress(
            Unsupported
        ):  # the model states no facts, or none that can be translated: TLC leaves Minimality out
            yield from [
                self._define(
                    "StateFacts", "i", self._evaluate_facts("state_facts", arbitrary_value(algorithm.state, STATE))
                ),
                self._define(
                    "PacketFacts",
                    "packet",
                    self._evaluate_facts("packet_facts", symbolic_packet(algorithm.control, TO)),
                ),
                MINIMALITY,
            ]

    def _semantic_actions(self) -> Iterator[str]:
        yield semantic.EVENT_OPERATORS
        for action in self.algorithm.actions[1:]:
            comment, guard, parameters, me, text = semantic.SEMANTIC_ACTIONS[action.name]
            yield f"{SEPARATOR}\n(* {action.name}: {comment} *)"
            yield self._define(guard, parameters, action.guard)
            if action.name == "send":
                yield self._define("Control", f"{parameters}, to", action.control)
            yield from self._define_action(action, parameters, me, text)
        yield f"{SEPARATOR}\n{semantic._semantic_specification(SYSTEM, bool(self.algorithm.internal))}"

    def _causal_actions(self) -> Iterator[str]:
        algorithm = self.algorithm
        yield f"{SEPARATOR}\n(* send: process i sends msg, and the copy to `to' carries Control. *)"
        yield self._define("CanSend", "i, msg", algorithm.send.guard)
        yield self._define("Control", "i, msg, to", algorithm.send.control)
        yield from self._define_action(algorithm.send, "i, msg", "i", SEND)
        yield f"{SEPARATOR}\n(* receive: a packet waits until it is Ready, and is delivered then. *)"
        yield self._define("Ready", "packet", algorithm.receive.guard)
        yield from self._define_action(algorithm.receive, "packet", "packet.to", RECEIVE)
        yield f"{SEPARATOR}\n{SYSTEM}"

    def _evaluate_facts(self, method: str, argument: Value) -> v.SymCollection:
        run = Interpreter()
        return run.to_set(run.call(run.attribute(self.model, method), [argument], {}))
