"""Maps Python states and control information to TLA+ values for the main algorithms: RST, KS, Jang and GK.

Variables have the papers' names. SA uses the default mapping.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ..value_mapping import StateMapping, TlaState, map_control, map_fields
from ..values import Value, record


def map_log(log: Iterable[Any], processes: int = 0) -> Value:
    """Map a KS log with the entries ((s, t), D) to a set of records [s, t, D]."""
    return frozenset(record(s=s, t=t, D=D) for (s, t), D in log)


def map_ks_state(state: Any) -> TlaState:
    """Map a KS state: clock and SR unchanged, LOG as a set of records."""
    return {"clock": state.clock, "SR": state.SR, "LOG": map_log(state.LOG)}


def _map_jang_ci(CI: Iterable[Any], processes: int) -> Value:
    """Map the tuples (k, t, D) of CI to a sequence in which CI[k] is a set of records [t, D]."""
    tuples = list(CI)
    return tuple(frozenset(record(t=t, D=D) for k, t, D in tuples if k == sender) for sender in range(1, processes + 1))


def _map_jang_state(state: Any) -> TlaState:
    return {"tau": state.tau, "CI": _map_jang_ci(state.CI, len(state.DLV)), "DLV": state.DLV}


def _map_jang_control(control: Any, processes: int) -> Value:
    return record(CI=_map_jang_ci(control.CI, processes), DC=control.DC)


def _map_gk_control(control: Any, processes: int) -> Value:
    """Map GK's control information; an omitted vector becomes all zeros."""
    zero = (0,) * processes
    return record(SP=control.SP, SC=control.SC, MCV=control.MCV or zero, ECV=control.ECV or zero)


def _map_both_logs(owner: Any) -> TlaState:
    return {"PREV": map_log(owner.PREV), "LOG": map_log(owner.LOG)}


STATE_MAPPINGS = {
    "rst": StateMapping(lambda state: {"SENT": state.SENT, "DELIV": state.DELIV}, map_control),
    "ks": StateMapping(map_ks_state, map_log),
    "jang": StateMapping(_map_jang_state, _map_jang_control),
    "gk": StateMapping(control=_map_gk_control),
    "gk-ks": StateMapping(
        lambda state: map_fields(state) | _map_both_logs(state), lambda logs, n: record(**_map_both_logs(logs))
    ),
}
