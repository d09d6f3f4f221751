"""Maps precede's global states to values of the specification's variables, so that the two can be compared.

`map_state` turns a state of the Python model into the state that TLC must find for the specification. Below, <<a, b>>
is a tuple, [a, b] a TLA+ record, and a past has all sends and deliveries that precede a process or a message. The
variables are:

    past       <<past of process 1, ...>>; a past is [sent |-> {[msg, past]}, delivered |-> {<<<<sender, number>>, d>>}]
               where d is the process that delivered the message
    events     for a semantic model: <<events of process 1, ...>>, each a sequence of [kind, msg, dependsOn],
               or [kind, dependsOn] for an internal event; a past's events are a prefix of its process's events
    network    for a direct model {[to, msg, control, past]}; else network[i][j], the packets in transit from i to j:
               a sequence if channels are queues, else a set; packets are [from, to, msg, control, past], and
               signals [from, to, control]
    held       for a model that is not direct: <<{[msg, past]}, ...>>, the messages received and not delivered

There is also one variable for each field of the model state, a tuple over the processes. A named tuple becomes a TLA+
record, and a message [sender, number, dests], unless the model's `StateMapping` says otherwise. The specifications omit
the process's own id (the first field of a model state) and, for a direct model, the sender of a packet, which is that
of its message.
"""

from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Any

from precede.checker.core.causal_past import LocalEvent, Past, Sent
from precede.checker.core.tla_specs import get_model_class
from precede.checker.search.explicit.decoding import FullState, PacketInTransit
from precede.checker.support.errors import SpecificationError
from precede.checker.support.job_caches import per_job
from ..common.values import Function, Value, parse_state, record
from .state_mappings import STATE_MAPPINGS, StateMapping, TlaState, map_message

DELIVERY_ORDER = "deliveredInOrder"
"""The variable of a generated module for a property that reads `deliveries`. States are compared without it."""
FRAMEWORK_VARIABLES = ("network", "held", "events", "past", DELIVERY_ORDER)
"""The variables that stand for no field of the model's state."""
ORDERED_CHANNELS = ("fifo", "fifo-delivery", "fifo-arrival")
"""The channel types that keep packets in order, for models that are not direct."""


def map_state(model: str, state: FullState, channel: str = "unordered") -> TlaState:
    """Return the values of all variables of the specification of `model` in this global state."""
    mapping = get_state_mapping(model)
    count = len(state.locals)
    mapped = [mapping.variables(process.state) for process in state.locals]
    # In TLA+, each variable is a sequence with an entry for each process.
    variables: TlaState = {}
    for name in mapped[0]:
        variables[name] = tuple(local_variables[name] for local_variables in mapped)
    variables["past"] = tuple(map_past(process.past) for process in state.locals)
    if get_model_class(model).semantic:
        variables["events"] = tuple(tuple(map(_map_event, process.past.events)) for process in state.locals)
    if get_model_class(model).direct:
        variables["network"] = frozenset(_map_packet(model, packet, count) for packet in state.transit)
    else:
        variables["held"] = tuple(frozenset(map(map_sent, process.held)) for process in state.locals)
        variables["network"] = _map_channels(model, state.transit, count, channel in ORDERED_CHANNELS)
    return mapping.dict_forms.adapt(variables) if mapping.dict_forms else variables


def omit_delivery_order(state: TlaState) -> TlaState:
    """Return a state of TLC with only the variables that `map_state` gives."""
    return {name: value for name, value in state.items() if name != DELIVERY_ORDER}


def read_state(text: str) -> TlaState:
    """Parse a state of TLC, to be compared with those of `map_state`. Raises TlaParseError."""
    return omit_delivery_order(parse_state(text))


def get_state_mapping(model: str) -> StateMapping:
    """Return the state mapping of `model`, or the default one."""
    return STATE_MAPPINGS.get(model, StateMapping())


@lru_cache(maxsize=100_000)
def map_past(past: Past) -> Function:
    """Map a causal past to its TLA+ record."""
    return record(sent=frozenset(map_sent(sent) for sent in past.sent), delivered=past.delivered)


@lru_cache(maxsize=100_000)
def map_sent(sent: Sent) -> Function:
    """Map a sent message, with the past before its send, to its TLA+ record."""
    return record(msg=map_message(sent.message), past=map_past(sent.past))


def _map_event(event: LocalEvent) -> Function:
    what = {} if event.sent is None else {"msg": map_message(event.sent.message)}
    return record(kind=event.kind, **what, dependsOn=event.depends_on)


def _cache_if_hashable(function: Callable[..., Function]) -> Callable[..., Function]:
    """Cache a function of packets, except for those whose control information is a list, a dict or a set."""
    cached = per_job(lru_cache(maxsize=100_000)(function))

    def call(*arguments: Any) -> Function:
        try:
            return cached(*arguments)
        except TypeError:
            return function(*arguments)

    vars(call)["cache_clear"] = cached.cache_clear
    return call


@_cache_if_hashable
def _map_packet(model: str, transit: PacketInTransit, processes: int) -> Function:
    packet, sent = transit
    ends = {"to": packet.to} if get_model_class(model).direct else {"from": packet.sender, "to": packet.to}
    if sent is None:
        return record(**ends, control=get_state_mapping(model).signal(packet.control, processes))
    control = get_state_mapping(model).control(packet.control, processes)
    return record(**ends, control=control, msg=map_message(sent.message), past=map_past(sent.past))


def _map_channels(model: str, transits: Sequence[PacketInTransit], processes: int, queues: bool) -> Value:
    """Return the variable `network` as a matrix of channels: sequences if they are `queues`, and else sets."""
    between: dict[tuple[int, int], list[Value]] = {}
    for transit in transits:
        ends = transit.packet.sender, transit.packet.to
        between.setdefault(ends, []).append(_map_packet(model, transit, processes))
    if not queues and any(len(set(packets)) < len(packets) for packets in between.values()):
        raise SpecificationError(
            f"two equal packets of {model} are in transit, which its specification takes for one: compare the states "
            "with --channel fifo"
        )
    form = tuple if queues else frozenset
    ids = range(1, processes + 1)
    return tuple(tuple(form(between.get((i, j), ())) for j in ids) for i in ids)
