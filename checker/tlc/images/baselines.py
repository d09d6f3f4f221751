"""Maps Python states and control information to TLA+ values for SES, BSS with groups, Kim-Kim, Psync and the oracle."""

from __future__ import annotations

from typing import Any

from ..shape import Image, Shape, value_of
from ..values import Value, function, record


def _vectors(pairs: Any, processes: int = 0) -> Value:
    """Map the pairs of SES's V to a function from destinations to vectors."""
    return function(pairs)


def _ses_variables(state: Any) -> Image:
    return {"T": state.T, "V": _vectors(state.V)}


def _ses_control(control: Any, processes: int) -> Value:
    return record(tm=control.tm, V=_vectors(control.V))


def _clocks(V: Any, processes: int = 0) -> Value:
    """Map to V[g][x] for each group g and each member x of g; the model's vectors cover all processes."""
    return function((g, function((x, V_g[x - 1]) for x in g)) for g, V_g in V)


def _kimkim_variables(state: Any) -> Image:
    graph = frozenset(record(id=id, DP=DP) for id, DP in state.graph)
    return {"V": state.V, "DP": state.DP, "graph": graph}


def _psync_variables(state: Any) -> Image:
    """Map Psync's graph G to its messages, each with those that it names; omit the participant count."""
    return {"G": frozenset(record(msg=value_of(message), named=value_of(named)) for message, named in state.G)}


def _history(past: Any, processes: int = 0) -> Value:
    sent = frozenset(record(msg=value_of(message), before=before) for message, before in past.sent)
    return record(sent=sent, delivered=past.delivered)


SHAPES: dict[str, Shape] = {
    "ses": Shape(_ses_variables, _ses_control),
    "bss-groups": Shape(lambda state: {"V": _clocks(state.V)}, _clocks),
    "kimkim": Shape(_kimkim_variables),
    "psync": Shape(_psync_variables),
    "oracle": Shape(lambda state: {"History": _history(state.past)}, _history),
}
