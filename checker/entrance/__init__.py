"""precede: does an algorithm deliver messages in causal order, in every run up to a bound?

    from precede import check

    result = check("ks", sends=3)
    assert result.holds, result

`prove("ks")` asks the same for any number of processes. `tlc`, `audit`, `simulate`, `explore` and `query` are the
other commands as functions. `precede.models` has what a model of your own is made of.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from precede.checker.analyses.cross_check.result import CrossCheck
    from precede.checker.api.exploration import explore
    from precede.checker.api.log_audit import audit
    from precede.checker.api.model_check import check
    from precede.checker.api.proof import Theorem, prove
    from precede.checker.api.results import Checked
    from precede.checker.api.simulation import simulate
    from precede.checker.api.sql_query import query
    from precede.checker.api.tlc_check import tlc
    from precede.checker.audit.result import AuditResult
    from precede.checker.core.bounds import Bounds
    from precede.checker.core.trace import read_trace
    from precede.checker.simulation.local_runs import SimulationResult
    from precede.checker.spark.explore.query_result import QueryResult
    from precede.checker.support.stop_reason import StopReason
    from precede.checker.support.version import VERSION as __version__

__all__ = [
    "AuditResult",
    "Bounds",
    "Checked",
    "CrossCheck",
    "QueryResult",
    "SimulationResult",
    "StopReason",
    "Theorem",
    "__version__",
    "audit",
    "check",
    "explore",
    "prove",
    "query",
    "read_trace",
    "simulate",
    "tlc",
]

_PLACES = {
    "AuditResult": ("pipeline.audit.result", "AuditResult"),
    "Bounds": ("bounds", "Bounds"),
    "Checked": ("api.results", "Checked"),
    "CrossCheck": ("analyses.cross_check.result", "CrossCheck"),
    "QueryResult": ("pipeline.explore.query_result", "QueryResult"),
    "SimulationResult": ("pipeline.study.single", "SimulationResult"),
    "StopReason": ("stop_reason", "StopReason"),
    "Theorem": ("api.proof", "Theorem"),
    "__version__": ("version", "VERSION"),
    "audit": ("api.log_audit", "audit"),
    "check": ("api.model_check", "check"),
    "explore": ("api.exploration", "explore"),
    "prove": ("api.proof", "prove"),
    "query": ("api.sql_query", "query"),
    "read_trace": ("trace", "read_trace"),
    "simulate": ("api.simulation", "simulate"),
    "tlc": ("api.tlc_check", "tlc"),
}


def _load(name: str) -> Any:
    """A public name, loaded when it is first used: the command line does not wait for it."""
    if name not in _PLACES:
        raise AttributeError(f"module 'precede' has no attribute {name!r}")
    module, there = _PLACES[name]
    value = globals()[name] = getattr(import_module(f"precede.checker.{module}"), there)
    return value


if not TYPE_CHECKING:  # a type checker would accept any name
    __getattr__ = _load


def __dir__() -> list[str]:
    return sorted(__all__)
