"""Maps Python states and control information to TLA+ values for the special cases of KS and for Mattern-Fuenfrocken.

The special cases (Kshemkalyani and Singhal, Section 7.1) are serialised broadcast and multicast, and the hierarchy.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from precede.models.ks import KSState
from ..value_mapping import StateMapping, TlaState, map_fields, map_message, map_value
from ..values import Value, function, record


def _map_broadcast_state(state: Any) -> TlaState:
    """Map a state. In TLA+, `turn` is always a number, and `holds` says whether the process has the token."""
    own = frozenset(record(msg=map_message(p.message), t=p.control[0], last=p.control[1]) for p in state.own)
    return {**map_fields(state), "holds": state.turn is not None, "turn": state.turn or 0, "own": own}


def _map_stamp(control: Any, processes: int) -> Value:
    """Map the control information of a broadcast or the token: a number and a pair."""
    t, last = control
    return record(t=t, last=last)


def _map_multicast_state(state: Any) -> TlaState:
    own = frozenset(record(msg=map_message(p.message), last=map_value(p.control)) for p in state.own)
    return {**map_fields(state), "own": own}


def _map_mf_state(state: Any) -> TlaState:
    """Map a state. IN becomes INBOX (IN is a TLA+ keyword), and held becomes unreleased (held is taken)."""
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
    zone, copy, ahead, inner = control
    ids = sorted(zone)
    sender, dests = ids[copy.sender - 1], frozenset(ids[d - 1] for d in copy.dests)
    named = record(sender=sender, number=copy.number, dests=dests)
    return record(zone=zone, copy=named, ahead=ahead, O=_map_zone_log(inner or (), zone))


def _map_zone_log(log: Iterable[Any], zone: Iterable[int]) -> Value:
    """Map a KS log of one zone, translating the zone's member numbers to global process ids."""
    ids = sorted(zone)
    return frozenset(record(s=ids[s - 1], t=t, D=frozenset(ids[d - 1] for d in D)) for (s, t), D in log)


STATE_MAPPINGS: dict[str, StateMapping] = {
    "serialised-broadcast": StateMapping(
        _map_broadcast_state, _map_stamp, _map_stamp, actions={"Internal": "PassToken"}
    ),
    "serialised-multicast": StateMapping(_map_multicast_state, actions={"Internal": "PassToken"}),
    "mattern-fuenfrocken": StateMapping(_map_mf_state, signal=_map_mf_signal, actions={"Internal": "Take"}),
    "hierarchical": StateMapping(_map_hierarchical_state, _map_hierarchical_control),
}
