"""Maps Python states and control information to TLA+ values for the variants of the Kshemkalyani-Singhal algorithm."""

from __future__ import annotations

from typing import Any

from ..value_mapping import StateMapping, TlaState, map_message, map_value
from ..values import Value, record
from .papers import map_ks_state, map_log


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


DELIVER_ACTION = {"Internal": "DeliverWaiting"}

STATE_MAPPINGS = {
    "ks-hardware": StateMapping(map_ks_state, map_log),
    "ks-lookahead": StateMapping(_map_buffered_state, map_log, actions=DELIVER_ACTION),
    "ks-sequence": StateMapping(_map_sequence_state, _map_sequence_control, actions=DELIVER_ACTION),
    "ks-differences": StateMapping(_map_differences_state, _map_differences_control, actions=DELIVER_ACTION),
}
