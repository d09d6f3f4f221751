"""precede: does an algorithm deliver messages in causal order, in every run up to a bound?

    from precede import check

    result = check("ks", sends=3)
    assert result.holds, result

`prove("ks")` asks the same for any number of processes. `run`, `audit`, `tlc` and the other commands are functions too.
Each result has `verdict`, `exit_code` and `json`, and each error is a `PrecedeError`. `precede.models` has what a model
of your own is made of.
"""

from collections.abc import Sequence
from importlib import import_module
from typing import TYPE_CHECKING, Any

from precede.checker.support.hooks import (
    error_renderers,
    evidence_parsers,
    html_renderers,
    page_renderers,
    problem_parsers,
    program_checkers,
)
from precede.checker.support.version import VERSION

if TYPE_CHECKING:
    from precede.checker.analyses.ablation_report import AblationReport as AblationReport
    from precede.checker.analyses.comparison_report import ComparisonReport as ComparisonReport
    from precede.checker.api.ablation import ablate as ablate
    from precede.checker.api.assumption_table import AssumptionsReport as AssumptionsReport
    from precede.checker.api.assumption_table import assumptions as assumptions
    from precede.checker.api.benchmarks import bench as bench
    from precede.checker.api.claim_proofs import prove_claims as prove_claims
    from precede.checker.api.comparison import compare as compare
    from precede.checker.api.cost_comparison import study_compare as study_compare
    from precede.checker.api.exploration import explore as explore
    from precede.checker.api.live_run import LiveRunResult as LiveRunResult
    from precede.checker.api.live_run import run as run
    from precede.checker.api.log_audit import audit as audit
    from precede.checker.api.minimality_check import minimal as minimal
    from precede.checker.api.model_check import check as check
    from precede.checker.api.paper_study import study as study
    from precede.checker.api.paper_study import study_claims as study_claims
    from precede.checker.api.proof import Theorem as Theorem
    from precede.checker.api.proof import prove as prove
    from precede.checker.api.results import Checked as Checked
    from precede.checker.api.shrinking import shrink as shrink
    from precede.checker.api.simulation import simulate as simulate
    from precede.checker.api.sql_query import query as query
    from precede.checker.api.throughput import ThroughputReport as ThroughputReport
    from precede.checker.api.throughput import study_throughput as study_throughput
    from precede.checker.api.tlc_check import tlc as tlc
    from precede.checker.api.tlc_manifest import ManifestReport as ManifestReport
    from precede.checker.api.tlc_manifest import tlc_all as tlc_all
    from precede.checker.api.trace_replay import replay as replay
    from precede.checker.api.trace_replay import validate as validate
    from precede.checker.audit.output.report import AuditResult as AuditResult
    from precede.checker.benchmarks.reports import BenchReport as BenchReport
    from precede.checker.core.bounds import Bounds as Bounds
    from precede.checker.core.job_result import JobResult as JobResult
    from precede.checker.core.trace import read_trace as read_trace
    from precede.checker.core.trace.replay import ReplayResult as ReplayResult
    from precede.checker.headers.result import HeaderResult as HeaderResult
    from precede.checker.output.demo import DemoResult as DemoResult
    from precede.checker.output.demo import demo as demo
    from precede.checker.papers.claim_check import ClaimsReport as ClaimsReport
    from precede.checker.papers.claim_check import claims as claims
    from precede.checker.prover.claim_proofs import ClaimProofs as ClaimProofs
    from precede.checker.prover.minimality_result import MinimalityResult as MinimalityResult
    from precede.checker.prover.smtlib import export_claims as export_claims
    from precede.checker.replicas.assumptions import ReplicaAssumptions as ReplicaAssumptions
    from precede.checker.search.directed.minimization import ShrinkResult as ShrinkResult
    from precede.checker.simulation.compare.report import LoadComparison as LoadComparison
    from precede.checker.simulation.local_runs import SimulationResult as SimulationResult
    from precede.checker.simulation.study.report import StudyReport as StudyReport
    from precede.checker.spark.explore.queries import QueryResult as QueryResult
    from precede.checker.support.errors import ConfigurationError as ConfigurationError
    from precede.checker.support.errors import EnvironmentProblem as EnvironmentProblem
    from precede.checker.support.errors import ModelError as ModelError
    from precede.checker.support.errors import PropertyError as PropertyError
    from precede.checker.support.errors import SpecificationError as SpecificationError
    from precede.checker.support.errors import UsageError as UsageError
    from precede.checker.support.stop_reason import StopReason as StopReason
    from precede.checker.tlc.cross_check.outcome import CrossCheck as CrossCheck
    from precede.checker.tlc.cross_check.trace_validation import ValidationResult as ValidationResult
    from precede.checker.tlc.specs.spec_result import SpecResult as SpecResult
    from precede.checker.tlc.traces.tla_trace import TlaTrace as TlaTrace
    from precede.checker.tlc.traces.tla_trace import read_tla_trace as read_tla_trace
    from precede.models.errors import PrecedeError as PrecedeError


__version__ = VERSION

_MODULES = {
    "AblationReport": "analyses.ablation_report",
    "AssumptionsReport": "api.assumption_table",
    "AuditResult": "audit.output.report",
    "BenchReport": "benchmarks.reports",
    "Bounds": "core.bounds",
    "Checked": "api.results",
    "ClaimProofs": "prover.claim_proofs",
    "ClaimsReport": "papers.claim_check",
    "ComparisonReport": "analyses.comparison_report",
    "ConfigurationError": "support.errors",
    "CrossCheck": "tlc.cross_check.outcome",
    "DemoResult": "output.demo",
    "EnvironmentProblem": "support.errors",
    "HeaderResult": "headers.result",
    "JobResult": "core.job_result",
    "LiveRunResult": "api.live_run",
    "LoadComparison": "simulation.compare.report",
    "ManifestReport": "api.tlc_manifest",
    "MinimalityResult": "prover.minimality_result",
    "ModelError": "support.errors",
    "PrecedeError": "support.errors",
    "PropertyError": "support.errors",
    "QueryResult": "spark.explore.queries",
    "ReplayResult": "core.trace.replay",
    "ReplicaAssumptions": "replicas.assumptions",
    "ShrinkResult": "search.directed.minimization",
    "SimulationResult": "simulation.local_runs",
    "SpecResult": "tlc.specs.spec_result",
    "SpecificationError": "support.errors",
    "StopReason": "support.stop_reason",
    "StudyReport": "simulation.study.report",
    "Theorem": "api.proof",
    "ThroughputReport": "api.throughput",
    "TlaTrace": "tlc.traces.tla_trace",
    "UsageError": "support.errors",
    "ValidationResult": "tlc.cross_check.trace_validation",
    "ablate": "api.ablation",
    "assumptions": "api.assumption_table",
    "audit": "api.log_audit",
    "bench": "api.benchmarks",
    "check": "api.model_check",
    "claims": "papers.claim_check",
    "compare": "api.comparison",
    "demo": "output.demo",
    "explore": "api.exploration",
    "export_claims": "prover.smtlib",
    "minimal": "api.minimality_check",
    "prove": "api.proof",
    "prove_claims": "api.claim_proofs",
    "query": "api.sql_query",
    "read_tla_trace": "tlc.traces.tla_trace",
    "read_trace": "core.trace",
    "replay": "api.trace_replay",
    "run": "api.live_run",
    "shrink": "api.shrinking",
    "simulate": "api.simulation",
    "study": "api.paper_study",
    "study_claims": "api.paper_study",
    "study_compare": "api.cost_comparison",
    "study_throughput": "api.throughput",
    "tlc": "api.tlc_check",
    "tlc_all": "api.tlc_manifest",
    "validate": "api.trace_replay",
}
"""For each public name, the module below `precede.checker` that defines it. The imports above are for type checkers
only, to which `as` marks a name as public; at run time `_load` imports a module when one of its names is first used.
"""


def _load(name: str) -> Any:
    """Import a public name when it is first used, so that the command line starts quickly."""
    if name not in _MODULES:
        raise AttributeError(f"module 'precede' has no attribute {name!r}")
    value = globals()[name] = getattr(import_module(f"precede.checker.{_MODULES[name]}"), name)
    return value


if not TYPE_CHECKING:  # a type checker would accept any name, and cannot compute the list
    __getattr__ = _load
    __all__ = sorted([*_MODULES, "__version__"])

    def __dir__() -> list[str]:
        return __all__


def _render_html(value: Any) -> str:
    """Return what a notebook shows for a result or a trace."""
    from precede.checker.core.job_scope import job_scope
    from precede.checker.output.viewer.notebook import render_in_notebook

    with job_scope():
        return render_in_notebook(value)


def _render_error(error: Any) -> list[str]:
    """Return the lines that a notebook shows for an error."""
    from precede.checker.output.error_report import format_error

    return format_error(error)


def _render_page(result: Any) -> str:
    """Return the HTML page that the option `html` writes for a result."""
    from precede.checker.output.viewer.result_pages import render_result_page

    return render_result_page(result)


def _check_program(problem: Any, engines: Any) -> Any:
    """Return the result of model-checking an external program."""
    from precede.checker.programs.search.driver import check_program

    return check_program(problem, engines)


def _parse_problem(arguments: Sequence[str]) -> Any:
    """Return the verification problem that these arguments of `precede check` describe."""
    from precede.checker.cli.commands.check import parse_check

    return parse_check(arguments).build_problem()


def _parse_evidence(row: Any, evidence: Any) -> Any:
    """Return the task that runs `evidence`, a command line that supports a paper's claim, the `row` of the registry."""
    from precede.checker.cli.evidence import build_task

    return build_task(row, evidence)


def _let_signals_cancel_proofs() -> None:
    """Connect the solver of the proofs, which cannot import the checker, to the checker's handling of signals."""
    from precede.checker.support.signals import cancel_on_signal, defer_interrupts, deliver_interrupts
    from precede.proofs.framework.cancellation import Cancellation, installed

    installed.append(Cancellation(defer_interrupts, deliver_interrupts, cancel_on_signal))


# Lower layers may not import the viewer, programs or the command line, so they call them through these lists.
html_renderers.append(_render_html)
error_renderers.append(_render_error)
page_renderers.append(_render_page)
program_checkers.append(_check_program)
problem_parsers.append(_parse_problem)
evidence_parsers.append(_parse_evidence)
_let_signals_cancel_proofs()
