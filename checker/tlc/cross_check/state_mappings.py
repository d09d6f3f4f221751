"""Converts the states and control information of Python models to the values of their TLA+ specifications.

precede and TLC must reach the same states, which can be compared only in one representation. `map_value` has the
default rules. `STATE_MAPPINGS`, at the end, lists the models whose specification names or structures values differently
from the Python code. The private functions before it are its entries: each renames or regroups the fields of one model,
and `record(a=1)` is the TLA+ record [a |-> 1].

A function that maps control information or a signal also gets the number of `processes`, which most do not need.
Variables such as LOG, CI and DLV keep the names from the papers, and each model in `precede.models` explains its own.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Any

from precede.models import Message
from precede.models.ks import KSState
from ..common.values import Function, Value, function, record
from .dict_forms import DictForms
from .python_values import map_value

TlaState = dict[str, Value]
"""A TLA+ state: the value of each variable, by name."""


def map_fields(state: Any) -> TlaState:
    """Convert the fields of a model state, except the first, which is the process's own id."""
    return {name: map_value(part) for name, part in zip(state._fields[1:], state[1:], strict=True)}


def map_control(control: Any, processes: int) -> Value:
    """Convert control information with the default rules of `map_value`."""
    return map_value(control)


@dataclass(frozen=True)
class StateMapping:
    """The correspondence between a Python model and its TLA+ specification.

    `variables` maps a model state to the variables of one process. `control` and `signal` map the control information
    of a packet and of a signal, given the number of processes. `actions` has the specification's names for actions that
    it does not call Send, Receive, ReceiveSignal, Internal and Joint. `unmatched` is for a mapping by name: it returns
    the fields of a model state for which the specification has no variable. `dict_forms` is for a module that may
    represent a dict in either way.
    """

    variables: Callable[[Any], TlaState] = map_fields
    control: Callable[[Any, int], Value] = map_control
    signal: Callable[[Any, int], Value] = map_control
    actions: dict[str, str] = field(default_factory=dict)
    unmatched: Callable[[Any], dict[str, Any]] | None = None
    dict_forms: DictForms | None = None


def map_message(message: Message) -> Function:
    """Convert a message to its TLA+ record."""
    return record(sender=message.sender, number=message.number, dests=message.dests)


def map_log(log: Iterable[Any], processes: int = 0) -> Value:
    """Map a KS log with the entries ((s, t), D) to a set of records [s, t, D]."""
    return frozenset(record(s=s, t=t, D=D) for (s, t), D in log)


def map_ks_state(state: Any) -> TlaState:
    """Map a KS state: clock and SR unchanged, LOG as a set of records."""
    return {"clock": state.clock, "SR": state.SR, "LOG": map_log(state.LOG)}


def _map_jang_ci(CI: Iterable[Any], processes: int) -> Value:
    """Map the tuples (k, t, D) of CI to a sequence in which CI[k] is a set of records [t, D]."""
    tuples = list(CI)
    by_sender = []
    for sender in range(1, processes + 1):
        by_sender.append(frozenset(record(t=t, D=D) for k, t, D in tuples if k == sender))
    return tuple(by_sender)


def _map_jang_state(state: Any) -> TlaState:
    return {"tau": state.tau, "CI": _map_jang_ci(state.CI, len(state.DLV)), "DLV": state.DLV}


def _map_jang_control(control: Any, processes: int) -> Value:
    return record(CI=_map_jang_ci(control.CI, processes), DC=control.DC)


def _map_gk_control(control: Any, processes: int) -> Value:
    """Map the two matrices and two vector clocks on a packet of gk; an omitted clock becomes all zeros."""
    zero = (0,) * processes
    return record(SP=control.SP, SC=control.SC, MCV=control.MCV or zero, ECV=control.ECV or zero)


def _map_both_logs(owner: Any) -> TlaState:
    """Map the two KS logs that a state or a packet of gk-ks has."""
    return {"PREV": map_log(owner.PREV), "LOG": map_log(owner.LOG)}


def _map_buffered_state(state: Any) -> TlaState:
    """Map the KS variables, and the arrival buffer as a set of records [msg, O]."""
    waiting = (record(msg=map_message(copy.packet.message), O=map_log(copy.packet.control)) for copy in state.buffer)
    return {**map_ks_state(state.ks), "buffer": frozenset(waiting)}


def _map_sequence_state(state: Any) -> TlaState:
    return {**_map_buffered_state(state), "sent": state.sent, "last": state.last}


def _map_sequence_control(control: Any, processes: int) -> Value:
    return record(seq=control.seq, O=map_log(control.O_M))


def _map_differences_state(state: Any) -> TlaState:
    """Map a state of ks-differences, in which `told` and `heard` hold one log for each process."""
    told, heard = (tuple(map(map_log, logs)) for logs in (state.told, state.heard))
    return {**_map_buffered_state(state), "told": told, "heard": heard}


def _map_differences_control(control: Any, processes: int) -> Value:
    return record(entries=map_log(control.entries), removed=map_value(control.removed))


def _map_broadcast_state(state: Any) -> TlaState:
    """Map a state of serialised broadcast. In TLA+, `turn` is always a number; `holds` says who has the token."""
    stamps = ((packet.message, packet.control) for packet in state.own)
    own = frozenset(record(msg=map_message(message), t=t, last=last) for message, (t, last) in stamps)
    return {**map_fields(state), "holds": state.turn is not None, "turn": state.turn or 0, "own": own}


def _map_stamp(control: Any, processes: int) -> Value:
    """Map the control information of a broadcast or the token: a number and a pair."""
    t, last = control
    return record(t=t, last=last)


def _map_multicast_state(state: Any) -> TlaState:
    own = frozenset(record(msg=map_message(p.message), last=map_value(p.control)) for p in state.own)
    return {**map_fields(state), "own": own}


def _map_mf_state(state: Any) -> TlaState:
    """Map a Mattern-Fuenfrocken state. IN (a TLA+ keyword) becomes INBOX, and held (in use) becomes unreleased."""
    OUT = tuple(record(msg=map_message(message), to=part) for message, part in state.OUT)
    return {"OUT": OUT, "waiting": state.waiting, "INBOX": map_value(state.IN), "unreleased": state.held}


def _map_mf_signal(control: Any, processes: int) -> Value:
    kind, number = control
    return record(kind=kind, number=number)


def _map_hierarchical_state(state: Any) -> TlaState:
    """Map each part of the state to a function on the process's zones, with global process ids."""
    ordered = {zone: member.process for zone, member in state.zones if isinstance(member.process, KSState)}
    return {
        "sent": function((zone, member.sent) for zone, member in state.zones),
        "SR": function((z, function(zip(sorted(z), ks.SR, strict=True))) for z, ks in ordered.items()),
        "LOG": function((z, _map_zone_log(ks.LOG, z)) for z, ks in ordered.items()),
        "buffer": frozenset(
            record(msg=map_message(p.message), control=_map_hierarchical_control(p.control)) for p in state.buffer
        ),
    }


def _map_hierarchical_control(control: Any, processes: int = 0) -> Value:
    """Map a packet's control information. It numbers the members of its zone (a group of processes) from 1, whereas the
    specification uses their global ids."""
    zone, copy, ahead, inner = control
    ids = sorted(zone)
    sender, dests = ids[copy.sender - 1], frozenset(ids[d - 1] for d in copy.dests)
    named = record(sender=sender, number=copy.number, dests=dests)
    return record(zone=zone, copy=named, ahead=ahead, O=_map_zone_log(inner or (), zone))


def _map_zone_log(log: Iterable[Any], zone: Iterable[int]) -> Value:
    """Map a KS log of one zone, translating the zone's member numbers to global process ids."""
    ids = sorted(zone)
    return frozenset(record(s=ids[s - 1], t=t, D=frozenset(ids[d - 1] for d in D)) for (s, t), D in log)


def _map_ses_state(state: Any) -> TlaState:
    """V has pairs (destination, vector clock), which become a function."""
    return {"T": state.T, "V": function(state.V)}


def _map_ses_control(control: Any, processes: int) -> Value:
    return record(tm=control.tm, V=function(control.V))


def _map_group_clocks(V: Any, processes: int = 0) -> Value:
    """Map to V[g][x] for each group g and each member x of g; the model's vectors cover all processes."""
    return function((g, function((x, V_g[x - 1]) for x in g)) for g, V_g in V)


def _map_kimkim_state(state: Any) -> TlaState:
    graph = frozenset(record(id=id, DP=DP) for id, DP in state.graph)
    return {"V": state.V, "DP": state.DP, "graph": graph}


def _map_psync_state(state: Any) -> TlaState:
    """Map Psync's graph G to its messages, each with those that it names; omit the participant count."""
    return {"G": frozenset(record(msg=map_value(message), named=map_value(named)) for message, named in state.G)}


def _map_oracle_past(past: Any, processes: int = 0) -> Value:
    sent = frozenset(record(msg=map_value(message), before=before) for message, before in past.sent)
    return record(sent=sent, delivered=past.delivered)


def _map_gk_ks_control(logs: Any, processes: int) -> Value:
    return record(**_map_both_logs(logs))


DELIVER_ACTION = {"Internal": "DeliverWaiting"}
TOKEN_ACTION = {"Internal": "PassToken"}

STATE_MAPPINGS: dict[str, StateMapping] = {
    "rst": StateMapping(lambda state: {"SENT": state.SENT, "DELIV": state.DELIV}, map_control),
    "ks": StateMapping(map_ks_state, map_log),
    "jang": StateMapping(_map_jang_state, _map_jang_control),
    "gk": StateMapping(control=_map_gk_control),
    "gk-ks": StateMapping(lambda state: map_fields(state) | _map_both_logs(state), _map_gk_ks_control),
    "ks-hardware": StateMapping(map_ks_state, map_log),
    "ks-lookahead": StateMapping(_map_buffered_state, map_log, actions=DELIVER_ACTION),
    "ks-sequence": StateMapping(_map_sequence_state, _map_sequence_control, actions=DELIVER_ACTION),
    "ks-differences": StateMapping(_map_differences_state, _map_differences_control, actions=DELIVER_ACTION),
    # The special cases of KS, from Section 7.1 of its paper
    "serialised-broadcast": StateMapping(_map_broadcast_state, _map_stamp, _map_stamp, actions=TOKEN_ACTION),
    "serialised-multicast": StateMapping(_map_multicast_state, actions=TOKEN_ACTION),
    "hierarchical": StateMapping(_map_hierarchical_state, _map_hierarchical_control),
    # Other algorithms
    "mattern-fuenfrocken": StateMapping(_map_mf_state, signal=_map_mf_signal, actions={"Internal": "Take"}),
    "ses": StateMapping(_map_ses_state, _map_ses_control),
    "bss-groups": StateMapping(lambda state: {"V": _map_group_clocks(state.V)}, _map_group_clocks),
    "kimkim": StateMapping(_map_kimkim_state),
    "psync": StateMapping(_map_psync_state),
    "oracle": StateMapping(lambda state: {"History": _map_oracle_past(state.past)}, _map_oracle_past),
}
"""The state mapping of each model; a model that is not listed uses the default mapping."""
