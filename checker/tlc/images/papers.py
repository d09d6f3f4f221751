"""Maps Python states and control information to TLA+ values for the main algorithms: RST, KS, Jang and GK.

Variables have the papers' names. SA uses the default mapping.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ..shape import Image, Shape, as_it_is, fields_of
from ..values import Value, record


def entries(log: Iterable[Any], processes: int = 0) -> Value:
    """Map a KS log with the entries ((s, t), D) to a set of records [s, t, D]."""
    return frozenset(record(s=s, t=t, D=D) for (s, t), D in log)


def ks_variables(state: Any) -> Image:
    """Map a KS state: clock and SR unchanged, LOG as a set of records."""
    return {"clock": state.clock, "SR": state.SR, "LOG": entries(state.LOG)}


def _components(CI: Iterable[Any], processes: int) -> Value:
    """Map the tuples (k, t, D) of CI to a sequence in which CI[k] is a set of records [t, D]."""
    tuples = list(CI)
    return tuple(frozenset(record(t=t, D=D) for k, t, D in tuples if k == sender) for sender in range(1, processes + 1))


def _jang_variables(state: Any) -> Image:
    return {"tau": state.tau, "CI": _components(state.CI, len(state.DLV)), "DLV": state.DLV}


def _jang_control(control: Any, processes: int) -> Value:
    return record(CI=_components(control.CI, processes), DC=control.DC)


def _gk_control(control: Any, processes: int) -> Value:
    """Map GK's control information; an omitted vector becomes all zeros."""
    zero = (0,) * processes
    return record(SP=control.SP, SC=control.SC, MCV=control.MCV or zero, ECV=control.ECV or zero)


def _two_logs(owner: Any) -> Image:
    return {"PREV": entries(owner.PREV), "LOG": entries(owner.LOG)}


SHAPES = {
    "rst": Shape(lambda state: {"SENT": state.SENT, "DELIV": state.DELIV}, as_it_is),
    "ks": Shape(ks_variables, entries),
    "jang": Shape(_jang_variables, _jang_control),
    "gk": Shape(control=_gk_control),
    "gk-ks": Shape(lambda state: fields_of(state) | _two_logs(state), lambda logs, n: record(**_two_logs(logs))),
}
