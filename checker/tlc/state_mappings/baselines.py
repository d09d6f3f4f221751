"""Maps Python states and control information to TLA+ values for SES, BSS with groups, Kim-Kim, Psync and the oracle."""

from __future__ import annotations

from typing import Any

from ..value_mapping import StateMapping, TlaState, map_value
from ..values import Value, function, record


def _map_ses_vectors(pairs: Any, processes: int = 0) -> Value:
    """Map the pairs of SES's V to a function from destinations to vectors."""
    return function(pairs)


def _map_ses_state(state: Any) -> TlaState:
    return {"T": state.T, "V": _map_ses_vectors(state.V)}


def _map_ses_control(control: Any, processes: int) -> Value:
    return record(tm=control.tm, V=_map_ses_vectors(control.V))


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


STATE_MAPPINGS: dict[str, StateMapping] = {
    "ses": StateMapping(_map_ses_state, _map_ses_control),
    "bss-groups": StateMapping(lambda state: {"V": _map_group_clocks(state.V)}, _map_group_clocks),
    "kimkim": StateMapping(_map_kimkim_state),
    "psync": StateMapping(_map_psync_state),
    "oracle": StateMapping(lambda state: {"History": _map_oracle_past(state.past)}, _map_oracle_past),
}
