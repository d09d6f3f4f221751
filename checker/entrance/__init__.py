"""precede: does an algorithm deliver messages in causal order, in every run up to a bound?

    from precede import check

    result = check("ks", sends=3)
    assert result.holds, result

`prove("ks")` asks the same for any number of processes. `tlc`, `audit`, `simulate`, `explore` and `query` are the
other commands as functions. `precede.models` has what a model of your own is made of.
"""

from __future__ import annotations

import sys
from importlib import import_module
from typing import TYPE_CHECKING, Any

from precede.checker.support.compat import AliasFinder
from precede.checker.support.hooks import html_renderers
from precede.checker.support.version import VERSION as __version__

if TYPE_CHECKING:
    from precede.checker.analyses.cross_check import CrossCheck
    from precede.checker.api.exploration import explore
    from precede.checker.api.log_audit import audit
    from precede.checker.api.model_check import check
    from precede.checker.api.proof import Theorem, prove
    from precede.checker.api.results import Checked
    from precede.checker.api.simulation import simulate
    from precede.checker.api.sql_query import query
    from precede.checker.api.tlc_check import tlc
    from precede.checker.audit.output.report import AuditResult
    from precede.checker.core.bounds import Bounds
    from precede.checker.core.trace import read_trace
    from precede.checker.simulation.local_runs import SimulationResult
    from precede.checker.spark.explore.queries import QueryResult
    from precede.checker.support.stop_reason import StopReason
    from precede.checker.tlc.specs.spec_result import SpecResult
    from precede.checker.tlc.traces.tla_trace import TlaTrace, read_tla_trace
    from precede.models.errors import PrecedeError

__all__ = [
    "AuditResult",
    "Bounds",
    "Checked",
    "CrossCheck",
    "PrecedeError",
    "QueryResult",
    "SimulationResult",
    "SpecResult",
    "StopReason",
    "Theorem",
    "TlaTrace",
    "__version__",
    "audit",
    "check",
    "explore",
    "prove",
    "query",
    "read_tla_trace",
    "read_trace",
    "simulate",
    "tlc",
]

_MODULES = {
    "AuditResult": "audit.output.report",
    "Bounds": "core.bounds",
    "Checked": "api.results",
    "CrossCheck": "analyses.cross_check",
    "PrecedeError": "support.errors",
    "QueryResult": "spark.explore.queries",
    "SimulationResult": "simulation.local_runs",
    "SpecResult": "tlc.spec_result",
    "StopReason": "support.stop_reason",
    "Theorem": "api.proof",
    "TlaTrace": "tlc.tla_trace",
    "audit": "api.log_audit",
    "check": "api.model_check",
    "explore": "api.exploration",
    "prove": "api.proof",
    "query": "api.sql_query",
    "read_tla_trace": "tlc.tla_trace",
    "read_trace": "core.trace",
    "simulate": "api.simulation",
    "tlc": "api.tlc_check",
}


def _load(name: str) -> Any:
    """Import a public name when it is first used, so that the command line starts quickly."""
    if name not in _MODULES:
        raise AttributeError(f"module 'precede' has no attribute {name!r}")
    value = globals()[name] = getattr(import_module(f"precede.checker.{_MODULES[name]}"), name)
    return value


if not TYPE_CHECKING:  # a type checker would accept any name
    __getattr__ = _load


def __dir__() -> list[str]:
    return sorted(__all__)


def _render_html(value: Any) -> str:
    from precede.checker.output.viewer.notebook import render_in_notebook

    return render_in_notebook(value)


def _let_signals_cancel_proofs() -> None:
    """Connect the solver of the proofs, which cannot import the checker, to the checker's handling of signals."""
    from precede.checker.support.signals import cancel_on_signal, defer_interrupts, deliver_interrupts
    from precede.proofs.framework.cancellation import Cancellation, installed

    installed.append(Cancellation(defer_interrupts, deliver_interrupts, cancel_on_signal))


sys.meta_path.insert(0, AliasFinder())
html_renderers.append(_render_html)
_let_signals_cancel_proofs()  # after the finder, which must see all further imports
