"""Display traces and results in a Jupyter notebook. The viewer runs in a sandboxed iframe."""

import html

from precede.checker.api.results import Checked
from precede.checker.core.job_result import JobResult
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.core.trace import record_trace
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.values import printable
from precede.checker.render.report import explain_incomplete, format_completed, format_verdict, shortest_violation
from precede.checker.support.errors import PrecedeError
from precede.checker.support.verdicts import Verdict
from precede.checker.tlc.traces.tla_trace import TlaTrace
from precede.models.catalog import CATALOG
from .comparison import build_view
from .html_builder import escape_html, render_page

HEIGHT = 900
"""The height of the iframe in pixels. The viewer scrolls inside it."""
MAX_BRANCH_STATES = 300
"""The number of nearby states in each page of a gallery, kept small because there are many."""
_CELL = 'style="text-align:left;padding:2px 12px 2px 0"'
_TEXT = 'style="white-space:pre;overflow-x:auto;line-height:1.25"'


def render_in_notebook(value: Checked | JobResult | Result | Trace | TlaTrace) -> str:
    """Return the HTML of a cell's value."""
    if isinstance(value, Trace | TlaTrace):
        return trace_html(value)
    if isinstance(value, Result):
        return result_html(value)
    if isinstance(value, JobResult) or (value.json.get("beyond") or {}).get("failure"):
        return report_html(value)
    if "possible" in value.json:
        return report_html(value)
    if isinstance(value.result, Result):
        return result_html(value.result, value.trace)
    if value.trace is None:
        return report_html(value)
    # A `Checked` is also the text of its command, whose first paragraph is the verdict.
    verdict, _, _ = value.partition("\n\n")
    return f"<p>{escape_html(' '.join(verdict.split()))}</p>{trace_html(value.trace)}"


def report_html(report: Checked | JobResult) -> str:
    """Return the verdict of a job, if it has one, the text of its command, and the viewer for its run."""
    head = "" if report.verdict == Verdict.NOT_APPLICABLE else f"<p><b>{escape_html(report.verdict)}</b></p>"
    text = "\n".join(escape_html(line) for line in str(report).split("\n"))
    trace = getattr(report, "trace", None)
    return f"{head}<pre {_TEXT}>{text}</pre>{'' if trace is None else trace_html(trace)}"


def trace_html(trace: Trace | TlaTrace) -> str:
    """Return an iframe that shows the viewer for a trace."""
    document = build_view(trace)
    page = render_page([document], printable(document["called"]))
    return (
        f'<iframe srcdoc="{html.escape(page)}" sandbox="allow-scripts allow-downloads allow-modals" width="100%" '
        f'height="{HEIGHT}" style="border:0" title="a recorded run"></iframe>'
    )


def result_html(result: Result, trace: Trace | None = None) -> str:
    """Return the verdict with its bound, a table of the properties, and the viewer for the counterexample.

    Without `trace`, the viewer is shown only if the result suffices to replay the run.
    """
    rows = "".join(
        f"<tr><th {_CELL}>{escape_html(p.name)}</th><td {_CELL}>{escape_html(p.verdict)}</td>"
        f"<td {_CELL}>{escape_html(p.witness.explanation if p.witness else p.note)}</td></tr>"
        for p in result.properties
    )
    head = f"<b>{escape_html(result.model)}</b>: {escape_html(format_verdict(result))}"
    if not result.complete and result.verdict == Verdict.VIOLATED:
        head += f"<br>{escape_html(explain_incomplete(result))}"
    head += "".join(f"<br>warning: {escape_html(warning)}" for warning in result.warnings)
    if result.completed is not None:
        head += f"<br>{escape_html(format_completed(result.completed))}"
    trace = trace or _counterexample(result)
    return f"<p>{head}</p><table>{rows}</table>{'' if trace is None else trace_html(trace)}"


def _counterexample(result: Result) -> Trace | None:
    """Return the trace of the shortest violation, or None. A result has neither the model's code nor the scenario's
    script, so the run is replayed only for a built-in model without parameters and without a scenario."""
    worst = shortest_violation(result)
    own = CATALOG.get(result.model)
    if worst is None or worst.witness is None or own is None or own.parameters() or result.scenario is not None:
        return None
    try:
        loaded = load_model(result.model, [f"{id}{letter}" for id, letter in result.readings.items()])
        calls = ModelCalls(loaded, result.bounds)
        return record_trace(calls, result.bounds, worst.witness.schedule, property=worst.name, witness=worst.witness)
    except PrecedeError:
        return None
