"""The names under which formulas show their functions, and the definitions that a reader needs.

A function is a variable of the model (variables.py), or belongs to a theory: it then describes the run, as "the number
of messages of k in the causal past of i" does. In all formulas, i is a process and m is a packet.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import count
from typing import NamedTuple

from ..trusted.smt.terms import Symbol
from ..trusted.symexec.translation.algorithm import SymbolicAlgorithm
from ..trusted.symexec.translation.handlers import SymbolicProtocol, format_shape
from ..trusted.symexec.translation.model_interface import CONTROL, SIGNAL, STATE
from ..trusted.theories.network.axioms import count_symbol, global_symbol, signal_symbols
from ..trusted.theories.theory import timestamp_symbol
from .variables import Variable, find_variables

OWNERS = {STATE: "i", CONTROL: "m", SIGNAL: "m"}  # who holds a variable or a past; x below stands for either


class Definition(NamedTuple):
    """A function of a theory: its printed name, the names of its parameters, and its meaning."""

    name: str
    parameters: str
    meaning: str

    @property
    def head(self) -> str:
        """The function applied to its parameters."""
        return f"{self.name}({self.parameters})" if self.parameters else self.name


OF_A_PAST = {
    "known": ("known", "x, k", "the number of messages of k in the causal past of x"),
    "seen": ("seen", "x, k, d", "the number of messages of k that d knew at its last event in the causal past of x"),
    "covered": ("covered", "x, k, d", "the number of messages of k that precede a message to d in the past of x"),
    "followed": ("followed", "x, k", "the number of messages of k that precede some message in the past of x"),
    "required": (
        "required", "x, k, t, d",
        "k.t goes to d and is in the past of x, but neither its delivery at d nor a causally later message to d is"),
    "last seen": ("lastSeen", "x, k, d", "the latest message of k that d has sent or delivered in the past of x"),
    "waited for": ("waitedFor", "x, k, d", "the latest message of k for which a message to d in the past of x waits"),
    "awaited and known": ("awaited", "x, k", "the latest message of k that is awaited in the past of x"),
    "awaited and last seen": (
        "awaitedSeen", "x, k, d", "the latest message of k that d has sent or delivered in the awaited past of x"),
    "awaited and waited for": (
        "awaitedFor", "x, k, d", "the latest message of k for which a message to d in the awaited past of x waits"),
    "events": ("events", "x, k", "the number of events of k in the causal past of x"),
    "delivered": ("deliveredIn", "x, k, t, d", "the delivery of k.t at d is in the causal past of x"),
}  # fmt: skip
"""The functions of a causal past, whose symbols are named "known of state", "known of control" and so on."""
COUNTERS = {
    "packets": ("packets", "q, d", "the number of packets and signals that q has transmitted to d"),
    "known": OF_A_PAST["known"],
    "messages": ("messages", "", "the number of messages that all processes have sent"),
    "addressed": ("addressed", "d", "the number of messages that have been sent to d"),
}
"""The ghost counters, whose symbols end in one of the TIMES."""
TIMES = {"now": ("", ""), "then": ("Then", ", just before m left"), "later": ("Later", ", after another's step")}
"""For each time, the suffix of the counter's printed name, and that of its meaning."""
OF_THE_RUN = {
    "processes": ("n", "", "the number of processes"),
    "dest": ("dest", "k, t, d", "k.t is addressed to d"),
    "clock": ("before", "k, t, q", "the number of messages of q that causally precede k.t"),
    "latest": ("latest", "k, t, d", "the greatest u up to t for which k.u is addressed to d, or 0"),
    "amount": ("count", "k, t, d", "how many of the first t messages of k are addressed to d"),
    "latest in group": (
        "latestIn", "k, t, g", "the greatest u up to t for which k and the destinations of k.u form the set g, or 0"),
    "amount in group": (
        "countIn", "k, t, g", "for how many of the first t messages of k the sender and destinations form the set g"),
    "known": OF_A_PAST["known"],
    "sent": ("sent", "k, t, d", "k has sent k.t, and it is addressed to d"),
    "delivered": ("delivered", "k, t, d", "k.t is addressed to d and is in its causal past, so d has delivered it"),
    "transmitted": ("transmitted", "k, t, d", "a packet of k.t has left for d"),
    "arrived": ("arrived", "k, t, d", "d has received a packet of k.t"),
    "transmitter": ("transmitter", "k, t, d", "the process that transmits k.t to d"),
    "older": ("older", "k, t, q, u, d", "both k.t and q.u have left for d, in this order"),
    "left": ("left", "k, t, d, r", "r has transmitted k.t to d"),
    "left in an earlier call": ("leftEarlier", "k, t, d, r", "r transmitted k.t to d before its latest call began"),
    "ahead on link": ("ahead", "k, t, q, u, d, r", "r has transmitted both k.t and q.u to d, first in this order"),
    "down": ("down", "k", "k crashes at some time"),
    "depends": ("depends", "q, u, k, t", "event u of q is the send of k.t, or depends on it"),
    "highest": ("highest", "q, u, k", "the latest message of k that event u of q sends or depends on, or 0"),
    "highest to": (
        "highestTo", "q, u, k, d", "the latest message of k to d that event u of q sends or depends on, or 0"),
    "seen before": ("seenBefore", "q, u, k, d", "the latest message of k that d sent or delivered in the past of q.u"),
    "delivered before": ("deliveredBefore", "q, u, k, t, d", "the delivery of k.t at d is in the causal past of q.u"),
    "the copy depends on": ("m.dependsOn", "", "the sender's event on which the send of m depends, or 0"),
    "the copy is a barrier": ("m.isBarrier", "", "the send of m is a barrier"),
    "behind packet": (
        "packetPast", "q, d, u, k", "the number of messages of k in the past of packet u from q to d, with its own"),
    "taken": ("taken", "q, u", "i has accepted packet u of those from q"),
    "between calls": ("idle", "", "i is not between two iterations of a loop"),
    "at most one token": ("oneToken", "", "the processes and the signals in transit hold at most one token in all"),
    "place among all": ("position", "k, t", "the position of k.t in the order of all sends"),
    "sender among all": ("senderAt", "u", "the sender of message u in the order of all sends"),
    "number among all": ("numberAt", "u", "the number, at its sender, of message u in the order of all sends"),
    "place among addressed": ("positionTo", "k, t, d", "the position of k.t in the order of all sends to d"),
    "sender among addressed": ("senderTo", "u, d", "the sender of message u in the order of all sends to d"),
    "number among addressed": ("numberTo", "u, d", "the number, at its sender, of message u among all sends to d"),
}  # fmt: skip
"""All other functions of the theories, by the names of their symbols."""
COPY = Definition("copy", "k, t, d", "the packet that carries k.t to d")


class Vocabulary:
    """The notation for the functions in the formulas about one model, whose translation is `encoding`."""

    def __init__(self, encoding: SymbolicAlgorithm | SymbolicProtocol) -> None:
        signals = encoding.signals if isinstance(encoding, SymbolicProtocol) else []
        stored = [(encoding.state, STATE), (encoding.control, CONTROL), *((shape, SIGNAL) for shape in signals)]
        self.variables = {var.symbol: var for shape, holder in stored for var in find_variables(shape, holder)}
        # A function of the global state takes the owner of the variable as its first arguments.
        self._global_variables = {global_symbol(symbol): var for symbol, var in self.variables.items()}
        self._definitions = {name: Definition(*row) for name, row in OF_THE_RUN.items()}
        for counter, (name, parameters, meaning) in COUNTERS.items():
            for time, (suffix, when) in TIMES.items():
                self._definitions[f"{counter} {time}"] = Definition(name + suffix, parameters, meaning + when)
        for name, row in OF_A_PAST.items():
            self._definitions |= {f"{name} of {holder}": Definition(*row) for holder in OWNERS}
        self._definitions.update(_define_timestamps(self.variables.values()))
        if isinstance(encoding, SymbolicProtocol):
            self._definitions.update(_define_signals(encoding))

    def find_variable(self, symbol: Symbol) -> Variable | None:
        """Return the variable of the model that a function stands for, of one owner or of all."""
        return self.variables.get(symbol) or self._global_variables.get(symbol)

    def find_definition(self, symbol: Symbol) -> Definition | None:
        """Return the definition of a function of a theory."""
        return self._definitions.get(symbol.name)

    def apply(self, symbol: Symbol, arguments: Sequence[str]) -> str:
        """Return the text of a function at these arguments."""
        if variable := self.find_variable(symbol):
            return _apply_variable(variable, symbol, arguments)
        if owner := _find_owner_of_past(symbol):
            arguments = [owner, *arguments]
        definition = self.find_definition(symbol)
        name = definition.name if definition else re.sub(r"\W+", "_", symbol.name)
        return f"{name}({', '.join(arguments)})" if arguments else name

    def name(self, symbol: Symbol) -> str:
        """Return a name for the function by itself, such as "state.clock". Two functions may get the same."""
        if variable := self.find_variable(symbol):
            role, name = variable.symbol.role, variable.name
            name = name if name.startswith(role) else f"{role}.{name}"
            return f"{name}.has" if "∈" in variable.pattern else name  # the function tests for membership
        definition, owner = self.find_definition(symbol), _find_owner_of_past(symbol)
        name = definition.name if definition else symbol.name
        return f"{name}_{owner}" if owner else name

    def list_definitions(self, symbols: Iterable[Symbol]) -> list[Definition]:
        """Return the definitions that formulas with these functions need, in alphabetical order."""
        definitions = {COPY if symbol.role == f"all {CONTROL}" else self.find_definition(symbol) for symbol in symbols}
        return sorted(filter(None, definitions))


def _apply_variable(variable: Variable, symbol: Symbol, arguments: Sequence[str]) -> str:
    """Return the text of a variable of the model. A global function names the owner in its first arguments."""
    owner_count = len(arguments) - len(variable.symbol.takes)  # 1 for a process, 3 for a copy, and else 0
    owner = ", ".join(arguments[:owner_count]) or OWNERS[symbol.role]
    if owner_count > 1:
        owner = f"{COPY.name}({owner})"
    elif not owner.isidentifier():
        owner = f"({owner})"
    return variable.pattern.format(*arguments[owner_count:], owner=owner)


def _find_owner_of_past(symbol: Symbol) -> str:
    """Return "i" for a symbol such as "known of state", "m" for "known of control", and "" if it describes no past."""
    name, _, holder = symbol.name.rpartition(" of ")
    return OWNERS.get(holder, "") if name in OF_A_PAST else ""


def _define_timestamps(variables: Iterable[Variable]) -> Iterator[tuple[str, Definition]]:
    """Yield the definitions of the history variables for the numbers on a copy, with the names of their symbols."""
    for variable in variables:
        if variable.symbol.role == CONTROL and len(variable.symbol.takes) <= 1:
            name = "_".join(["stamp", *re.findall(r"\w+", variable.name)[1:]])
            field = variable.pattern.format("k", owner="").lstrip(".")
            yield timestamp_symbol(variable.symbol).name, Definition(name, "k, t", f"{field} as k sends it with k.t")


def _define_signals(protocol: SymbolicProtocol) -> Iterator[tuple[str, Definition]]:
    """Yield the definitions that depend on the model's kinds of signals, with the names of their symbols."""
    layouts = [format_shape(shape, (f"x{i}" for i in count(1))) for shape in protocol.signals]
    kinds = ", ".join(f"{kind} for a signal {layout}" for kind, layout in enumerate(layouts))
    yield "kind of signal", Definition("m.kind", "", kinds)
    labels = ["".join(re.findall(r"'([A-Za-z]\w*)'", layout)) for layout in layouts]
    for kind, (layout, label) in enumerate(zip(layouts, labels, strict=True)):
        name = label if label and labels.count(label) == 1 else f"signal{kind}"
        one, several = signal_symbols(protocol, kind)
        parameters = ", ".join(["q", "d", *(f"x{i}" for i in range(1, len(one.takes) - 1))])
        yield one.name, Definition(f"{name}InTransit", parameters, f"a signal {layout} is in transit from q to d")
        meaning = f"two or more signals {layout} are in transit from q to d"
        yield several.name, Definition(f"{name}TwiceInTransit", parameters, meaning)
        meaning = f"the number of signals {layout} in transit from q to d"
        yield count_symbol(kind).name, Definition(f"{name}Count", "q, d", meaning)
