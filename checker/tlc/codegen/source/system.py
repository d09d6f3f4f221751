"""Writes the module of a translated model: first the algorithm, then the actions that connect it to the network."""

import re
from collections.abc import Sequence

from precede.checker.core.properties import UserProperty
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
from ...cross_check.mapping import DELIVERY_ORDER
from ...cross_check.python_values import has_twin
from ..fixed_text import MINIMALITY, SYSTEM, select_lines
from . import syntax as tla
from .algorithm import Algorithm, translate_model
from .printing import Printer
from .values import Untranslatable

STANDARD_NAMES = (
    "Nat Int Seq Len Append Head Tail SubSeq SelectSeq IsFiniteSet Cardinality Print PrintT Assert JavaTime TLCGet "
    "TLCSet Permutations SortSeq RandomElement Any ToString TLCEval None past network held"
)
"""The operators of the standard modules, and the variables of those in tla/."""

HISTORY_COMMENTS = {
    "events": "the events of each process, with their dependencies",
    DELIVERY_ORDER: "the messages that each process has delivered; only properties read it",
}

ADDRESS_FIRST = r"""\* TLC compares the fields of records in the order in which it has first read their names, and
\* cannot compare headers of different types. This line lets it tell packets apart before it gets to those.
AddressOf(p) == <<p.from, p.sender, p.to, p.msg, p.message, p.class, p.kind, p.type>>"""

DIRECT_ACTIONS = r"""StepsFor(packet) ==
    OnReceive(StateOf(packet.to), NewPacket(packet.msg.sender, packet.to, packet.msg, packet.control))

Ready(packet) == StepsFor(packet) # {}
semantic|
semantic|Happens(i, event_) == events' = [events EXCEPT ![i] = Append(@, event_)]

Send(i, Dests) ==
    LET msg == NextMessage(i, Dests) IN
    /\ MaySend(i)
    /\ \E step_ \in OnSend(StateOf(i), msg) :
        /\ Transmit(msg, LAMBDA to : Head(PacketsTo(step_, to)).control)
semantic|        /\ Happens(i, SendEvent(msg, step_.depends_on))
        /\ Become(i, step_)

ReceivePacket(packet) ==
    /\ ChannelAllows(packet, Ready)
    /\ \E step_ \in StepsFor(packet) :
        /\ Deliver(packet)
semantic|        /\ Happens(packet.to, DeliveryEvent(packet.msg, step_.depends_on))
        /\ Become(packet.to, step_)
internal|
internal|Internal(i) ==
internal|    \E step_ \in OnInternal(StateOf(i)) :
internal|        Happens(i, InternalEvent(step_.depends_on)) /\ Become(i, step_) /\ UNCHANGED systemVars
"""
FACTS = """StateFacts(i) == FactsOfState(StateOf(i))
PacketFacts(packet) == FactsOfPacket(NewPacket(packet.msg.sender, packet.to, packet.msg, packet.control))"""

TRANSPORT_ACTIONS = r"""StepsFor(packet) ==
signal|    IF IsSignal(packet)
signal|    THEN OnSignal(StateOf(packet.to), NewSignal(packet.from, packet.to, packet.control))
signal|    ELSE
    OnReceive(StateOf(packet.to), NewPacket(packet.from, packet.to, packet.msg, packet.control))

Ready(packet) == StepsFor(packet) # {}

Send(i, Dests) ==
    LET msg == NextMessage(i, Dests) IN
    /\ MaySend(i)
    /\ \E step_ \in OnSend(StateOf(i), msg) : SendEffect(msg, step_) /\ Become(i, step_)

ReceivePacket(packet) ==
    /\ ChannelAllows(packet, Ready)
    /\ \E step_ \in StepsFor(packet) : ReceiveEffect(packet, step_) /\ Become(packet.to, step_)

Receive(i) == \E packet \in AllInTransit : packet.to = i /\ ~IsSignal(packet) /\ ReceivePacket(packet)
signal|ReceiveSignal(i) == \E packet \in AllInTransit : packet.to = i /\ IsSignal(packet) /\ ReceivePacket(packet)
internal|Internal(i) == \E step_ \in OnInternal(StateOf(i)) : InternalEffect(i, step_) /\ Become(i, step_)
optional|Optional(i) == \E step_ \in OnOptional(StateOf(i)) : InternalEffect(i, step_) /\ Become(i, step_)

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
        IsMisordered(packet.to, step_) /\ ReceiveEffect(packet, step_) /\ Become(packet.to, step_)
    \/ \E i \in Procs : MaySend(i) /\ \E Dests \in DestinationSets(i) :
        \E step_ \in OnSend(StateOf(i), NextMessage(i, Dests)) :
            IsMisordered(i, step_) /\ SendEffect(NextMessage(i, Dests), step_) /\ Become(i, step_)
internal|    \/ \E i \in Procs : \E step_ \in OnInternal(StateOf(i)) :
internal|        IsMisordered(i, step_) /\ InternalEffect(i, step_) /\ Become(i, step_)
optional|    \/ \E i \in Procs : \E step_ \in OnOptional(StateOf(i)) :
optional|        IsMisordered(i, step_) /\ InternalEffect(i, step_) /\ Become(i, step_)
OrderWithinSteps == [][~(StepDeliversSeveral /\ MisorderedStep)]_vars"""


def write_definitions(
    model: Model, *, checks_fairness: bool, constants: Sequence[str] = (), properties: Sequence[UserProperty] = ()
) -> tuple[str, str]:
    """Return the modules to extend, and the text that follows. `constants` are parameters. Raises Unsupported."""
    algorithm = translate_model(model, constants, properties)
    if checks_fairness:
        tla.evaluate_arguments_once(algorithm.operators.values())
    bases = ["CausalSystem", VALUES_MODULE] if model.direct else ["ModelTransport"]
    bases += ["SemanticHistory"] if model.semantic else []
    state = algorithm.state
    reserved = list_reserved_names(bases)
    fields = () if state.cls and has_twin(state.cls) else state.names  # a state that needs its class stays whole
    variables = {_name_variable(field, reserved): field for field in fields}
    histories = ["events"] if model.semantic else []
    histories += [DELIVERY_ORDER] if any("deliveries" in item.needs for item in properties) else []
    system = "\n\n".join([_write_variables(variables, histories, model), _write_actions(algorithm, model)])
    taken = {*reserved, *re.findall(r"\w+", system + ADDRESS_FIRST)}
    for constant in constants:
        if constant in taken or not tla.is_identifier(constant):
            raise Untranslatable(f"a constant cannot be called {constant}")
    later = [*DEFINITION.findall(system), *(variables or ["state"]), *histories, "Dests", "AddressOf"]
    printer = Printer({*reserved, *constants}, later)
    opening = [f"CONSTANTS {', '.join(constants)}"] if constants else []
    opening += [ADDRESS_FIRST] if algorithm.has_mixed_headers else []
    opening.append('\\* The algorithm. Each On... operator gives the set of the possible steps; {} means "wait".')
    operators = printer.print([*algorithm.operators.values()])
    if DELIVERY_ORDER in histories and any("AtomicStep(" in text for text in operators):
        what = "a property reads `deliveries`, and the model delivers a set, which has no order in TLA+"
        raise Untranslatable(what, "deliver a list, or read `pasts`")
    closing = f"{SEPARATOR}\n\\* The system: each process runs the algorithm."
    if algorithm.keeps_dict_order or algorithm.is_coarser:
        closing += f"\n\\* {ORDERED_MARKER if algorithm.keeps_dict_order else COARSER_MARKER}"
    printer.pass_later_names()
    formulas = printer.print(algorithm.properties)
    heading = [f"{SEPARATOR}\n\\* Your own properties."] if formulas else []
    return ", ".join(bases), "\n\n".join([*opening, *operators, closing, system, *heading, *formulas])


def list_reserved_names(bases: list[str]) -> set[str]:
    """Return the names that are defined in a module that extends these."""
    return {*STANDARD_NAMES.split(), *parse_constants(WORKLOAD_MODULE)}.union(*map(collect_definitions, bases))


def _name_variable(field: str, reserved: set[str]) -> str:
    name = variable_name(field)
    return f"{name}_" if name in reserved or name == "state" or tla.KEYWORDS.fullmatch(name) else name


def _write_variables(fields: dict[str, str], histories: list[str], model: Model) -> str:
    """Declare a variable for each field of the state, or only `state` if it has no fixed fields.

    The `histories` are further variables, which record a sequence for each process.
    """
    printer, base = Printer(), "system" if model.direct else "transport"
    selectors = {name: printer.format(tla.selector(field)) for name, field in fields.items()} or {"state": ""}
    state = tla.record({field: tla.Node(f"{name}[i]") for name, field in fields.items()})
    changes = {name: f"step_.state{part}" for name, part in selectors.items()}
    changes |= {DELIVERY_ORDER: "@ \\o step_.delivered"} if DELIVERY_ORDER in histories else {}
    return "\n".join([
        f"VARIABLES {', '.join(selectors)} \\* each has one value for each process",
        *(f"VARIABLE {name} \\* {HISTORY_COMMENTS[name]}" for name in histories),
        f"\nvars == <<{', '.join([f'{base}Vars', *histories, *selectors])}>>\n",
        f"StateOf(i) ==\n    {printer.format(state) if fields else 'state[i]'}\n",
        "Become(i, step_) ==",
        *(f"    /\\ {name}' = [{name} EXCEPT ![i] = {value}]" for name, value in changes.items()),
        f"\nInit ==\n    /\\ {base.title()}Init",
        *(f"    /\\ {name} = [i \\in Procs |-> <<>>]" for name in histories),
        *(f"    /\\ {name} = [i \\in Procs |-> InitialState(i){part}]" for name, part in selectors.items()),
    ])  # fmt: skip


def _write_actions(algorithm: Algorithm, model: Model) -> str:
    if model.direct:
        tags = {"semantic", *algorithm.operators} if model.semantic else {"causal"}
        minimality = [FACTS, MINIMALITY] if "state_facts" in algorithm.operators else []
        return "\n\n".join([select_lines(DIRECT_ACTIONS, tags), select_lines(SYSTEM, tags), *minimality])
    internal = "OnInternal(StateOf(i))" if "internal" in algorithm.operators else "{}"
    return select_lines(TRANSPORT_ACTIONS, algorithm.operators).replace("InternalSteps", f"LAMBDA i : {internal}")
