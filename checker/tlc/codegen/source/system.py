"""Writes the module of a translated model: first the algorithm, then the actions that connect it to the network."""

from __future__ import annotations

import re
from collections.abc import Sequence

from precede.checker.core.tla_specs import (
    DEFINITION,
    VALUES_MODULE,
    WORKLOAD_MODULE,
    collect_definitions,
    parse_constants,
    variable_name,
)
from precede.checker.prover.tla_notation.layout import SEPARATOR
from precede.models import Model
from ...cross_check.custom_specs import COARSER_MARKER, ORDERED_MARKER
from ...cross_check.python_values import has_twin
from ..fixed_text import MINIMALITY, SYSTEM
from . import syntax as tla
from .algorithm import Algorithm, translate_model
from .printing import Printer
from .values import Untranslatable

STANDARD_NAMES = (
    "Nat Int Seq Len Append Head Tail SubSeq SelectSeq IsFiniteSet Cardinality Print PrintT Assert JavaTime TLCGet "
    "TLCSet Permutations SortSeq RandomElement Any ToString TLCEval None past network held"
)
"""The operators of the standard modules, and the variables of those in tla/."""

ADDRESS_FIRST = r"""\* TLC compares the fields of records in the order in which it has first read their names, and
\* cannot compare headers of different types. This line lets it tell packets apart before it gets to those.
AddressOf(p) == <<p.from, p.sender, p.to, p.msg, p.message, p.class, p.kind, p.type>>"""

DIRECT_ACTIONS = r"""StepsFor(packet) ==
    OnReceive(StateOf(packet.to), NewPacket(packet.msg.sender, packet.to, packet.msg, packet.control))

Ready(packet) == StepsFor(packet) # {}

Send(i, Dests) ==
    LET msg == NextMessage(i, Dests) IN
    /\ MaySend(i)
    /\ \E step_ \in OnSend(StateOf(i), msg) :
        /\ Transmit(msg, LAMBDA to : Head(PacketsTo(step_, to)).control)
        /\ Become(i, step_.state)

ReceivePacket(packet) ==
    /\ ChannelAllows(packet, Ready)
    /\ \E step_ \in StepsFor(packet) : Deliver(packet) /\ Become(packet.to, step_.state)"""
FACTS = """StateFacts(i) == FactsOfState(StateOf(i))
PacketFacts(packet) == FactsOfPacket(NewPacket(packet.msg.sender, packet.to, packet.msg, packet.control))"""

TAGGED_LINE = re.compile(r"(?m)^(?P<method>\w+)\|(?P<text>.*\n)")  # it is only for models that have this method
TRANSPORT_ACTIONS = r"""StepsFor(packet) ==
signal|    IF IsSignal(packet)
signal|    THEN OnSignal(StateOf(packet.to), NewSignal(packet.from, packet.to, packet.control))
signal|    ELSE
    OnReceive(StateOf(packet.to), NewPacket(packet.from, packet.to, packet.msg, packet.control))

Ready(packet) == StepsFor(packet) # {}

Send(i, Dests) ==
    LET msg == NextMessage(i, Dests) IN
    /\ MaySend(i)
    /\ \E step_ \in OnSend(StateOf(i), msg) : SendEffect(msg, step_) /\ Become(i, step_.state)

ReceivePacket(packet) ==
    /\ ChannelAllows(packet, Ready)
    /\ \E step_ \in StepsFor(packet) : ReceiveEffect(packet, step_) /\ Become(packet.to, step_.state)

Receive(i) == \E packet \in AllInTransit : packet.to = i /\ ~IsSignal(packet) /\ ReceivePacket(packet)
signal|ReceiveSignal(i) == \E packet \in AllInTransit : packet.to = i /\ IsSignal(packet) /\ ReceivePacket(packet)
internal|Internal(i) == \E step_ \in OnInternal(StateOf(i)) : InternalEffect(i, step_) /\ Become(i, step_.state)
optional|Optional(i) == \E step_ \in OnOptional(StateOf(i)) : InternalEffect(i, step_) /\ Become(i, step_.state)

Next ==
    \/ \E i \in Procs : \E Dests \in DestinationSets(i) : Send(i, Dests)
    \/ \E i \in Procs : Receive(i)
signal|    \/ \E i \in Procs : ReceiveSignal(i)
internal|    \/ \E i \in Procs : Internal(i)
optional|    \/ \E i \in Procs : Optional(i)

Fairness ==
    /\ \A i \in Procs, to \in Procs, number \in 1..MaxSendsPerProcess :
        WF_vars(\E packet \in Copies(i, number, to) : ReceivePacket(packet))
signal|    /\ \A i \in Procs, to \in Procs : WF_vars(\E packet \in Signals(i, to) : ReceivePacket(packet))
internal|    /\ \A i \in Procs : WF_vars(Internal(i))

Spec == Init /\ [][Next]_vars /\ Fairness

TypeOK == TransportTypeOK
NotStuck == SomeStepRemains(StepsFor, InternalSteps)
NoNeedlessDelay == NothingDueWaits(StepsFor, InternalSteps)
Integrity ==
    /\ NoStepDeliversTwice(StepsFor, InternalSteps)
    /\ \A i \in Procs : MaySend(i) =>
        \A Dests \in DestinationSets(i) : \A step_ \in OnSend(StateOf(i), NextMessage(i, Dests)) :
            DeliversOnlyNew(i, step_)
optional|    /\ \A i \in Procs : \A step_ \in OnOptional(StateOf(i)) : DeliversOnlyNew(i, step_)

MisorderedStep ==
    \/ \E packet \in Receivable(StepsFor) : \E step_ \in StepsFor(packet) :
        IsMisordered(packet.to, step_) /\ ReceiveEffect(packet, step_) /\ Become(packet.to, step_.state)
    \/ \E i \in Procs : MaySend(i) /\ \E Dests \in DestinationSets(i) :
        \E step_ \in OnSend(StateOf(i), NextMessage(i, Dests)) :
            IsMisordered(i, step_) /\ SendEffect(NextMessage(i, Dests), step_) /\ Become(i, step_.state)
internal|    \/ \E i \in Procs : \E step_ \in OnInternal(StateOf(i)) :
internal|        IsMisordered(i, step_) /\ InternalEffect(i, step_) /\ Become(i, step_.state)
optional|    \/ \E i \in Procs : \E step_ \in OnOptional(StateOf(i)) :
optional|        IsMisordered(i, step_) /\ InternalEffect(i, step_) /\ Become(i, step_.state)
OrderWithinSteps == [][~(StepDeliversSeveral /\ MisorderedStep)]_vars"""


def write_definitions(model: Model, *, checks_fairness: bool, constants: Sequence[str] = ()) -> tuple[str, str]:
    """Return the modules to extend, and the text that follows. `constants` are parameters. Raises Unsupported."""
    algorithm = translate_model(model, constants)
    if checks_fairness:
        tla.evaluate_arguments_once(algorithm.operators.values())
    bases = ["CausalSystem", VALUES_MODULE] if model.direct else ["ModelTransport"]
    state = algorithm.state
    reserved = list_reserved_names(bases)
    fields = () if state.cls and has_twin(state.cls) else state.names  # a state that needs its class stays whole
    variables = {_name_variable(field, reserved): field for field in fields}
    system = "\n\n".join([_write_variables(variables, model), _write_actions(algorithm, model)])
    taken = {*reserved, *re.findall(r"\w+", system + ADDRESS_FIRST)}
    for constant in constants:
        if constant in taken or not tla.is_identifier(constant):
            raise Untranslatable(f"a constant cannot be called {constant}")
    printer = Printer({*reserved, *constants}, later=[*DEFINITION.findall(system), *variables, "Dests", "AddressOf"])
    opening = [f"CONSTANTS {', '.join(constants)}"] if constants else []
    opening += [ADDRESS_FIRST] if algorithm.has_mixed_headers else []
    opening.append('\\* The algorithm. Each On... operator gives the set of the possible steps; {} means "wait".')
    closing = f"{SEPARATOR}\n\\* The system: each process runs the algorithm."
    if algorithm.keeps_dict_order or algorithm.is_coarser:
        closing += f"\n\\* {ORDERED_MARKER if algorithm.keeps_dict_order else COARSER_MARKER}"
    return ", ".join(bases), "\n\n".join([*opening, *printer.print([*algorithm.operators.values()]), closing, system])


def list_reserved_names(bases: list[str]) -> set[str]:
    """Return the names that are defined in a module that extends these."""
    return {*STANDARD_NAMES.split(), *parse_constants(WORKLOAD_MODULE)}.union(*map(collect_definitions, bases))


def _name_variable(field: str, reserved: set[str]) -> str:
    name = variable_name(field)
    return f"{name}_" if name in reserved or name == "state" or tla.KEYWORDS.fullmatch(name) else name


def _write_variables(fields: dict[str, str], model: Model) -> str:
    """Declare a variable for each field of the state, or only `state` if it has no fixed fields."""
    printer, base = Printer(), "system" if model.direct else "transport"
    selectors = {name: printer.format(tla.selector(field)) for name, field in fields.items()} or {"state": ""}
    state = tla.record({field: tla.Node(f"{name}[i]") for name, field in fields.items()})
    return "\n".join([
        f"VARIABLES {', '.join(selectors)} \\* each has one value for each process\n",
        f"vars == <<{base}Vars, {', '.join(selectors)}>>\n",
        f"StateOf(i) ==\n    {printer.format(state) if fields else 'state[i]'}\n",
        "Become(i, state_) ==",
        *(f"    /\\ {name}' = [{name} EXCEPT ![i] = state_{part}]" for name, part in selectors.items()),
        f"\nInit ==\n    /\\ {base.title()}Init",
        *(f"    /\\ {name} = [i \\in Procs |-> InitialState(i){part}]" for name, part in selectors.items()),
    ])  # fmt: skip


def _write_actions(algorithm: Algorithm, model: Model) -> str:
    if model.direct:
        minimality = [FACTS, MINIMALITY] if "state_facts" in algorithm.operators else []
        return "\n\n".join([DIRECT_ACTIONS, SYSTEM, *minimality])
    text = TAGGED_LINE.sub(
        lambda line: line["text"] if line["method"] in algorithm.operators else "", TRANSPORT_ACTIONS
    )
    internal = "OnInternal(StateOf(i))" if "internal" in algorithm.operators else "{}"
    return text.replace("InternalSteps", f"LAMBDA i : {internal}")
