"""The HTML report of a log audit: verdict, violations with playable runs, costs and inputs. Log text is escaped.

It reads the audit's JSON document. In a violation, the message `early` was delivered before `late`, which precedes it.
"""

import base64
import json
import re
from collections.abc import Iterable, Iterator, Sequence

from precede.checker.audit.execution_audit import AuditOutcome
from precede.checker.audit.output import report
from precede.checker.audit.output.document_types import ExecutionDocument
from precede.checker.audit.readings import format_readings
from precede.checker.audit.tables import shorten
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.parser import parse_trace
from precede.checker.render.renderer import draw_diagram
from precede.checker.support.progress import counted
from precede.models.catalog import CATALOG
from .document import build_document
from .html_builder import STYLES, build_policy, bundle_script, embed_json, escape_html, read_asset, render_html

MAX_LISTED = 100
"""The maximum number of executions, logs and problems listed on a page."""


def render_audit_page(audited: AuditOutcome) -> str:
    """Return the report as one self-contained HTML file."""
    runs: list[Trace] = []  # those that the page can play; a link names one by its position, from 1
    executions = report.sort_worst_first(audited)[:MAX_LISTED]
    details: list[str] = []
    for execution in executions:
        traces = [parse_trace(json.loads(text)) for text in audited.traces.get(execution["execution"], ())]
        details += _render_execution(execution, traces, runs, is_spans=report.has_only_spans(audited))
    documents = [build_document(run, run.violation.explanation if run.violation else "", ahead=0) for run in runs]
    rows = [list(map(escape_html, report.format_summary_row(execution))) for execution in executions]
    truncation_note = (
        [f"The first {MAX_LISTED} of {audited.executions:,} executions."] if audited.executions > MAX_LISTED else []
    )
    verdict = audited.verdict
    script = bundle_script("audit.js") if runs else ""
    style = "".join(map(read_asset, (*STYLES, "audit.css")))
    policy, headline = build_policy(script, style, "img-src data: blob:"), escape_html(report.format_headline(audited))
    landmark = "section" if runs else "main"  # the viewer brings a `main` of its own, and a page has only one
    return render_html(f"precede audit: {verdict}", policy, style, [
        f'<{landmark} class="audit" aria-label="Report"><section class="card audit-{verdict}"><h1>{headline}</h1>',
        _render_paragraphs(f"incomplete: {reason}" for reason in report.list_further_reasons(audited)[:MAX_LISTED]),
        _render_paragraphs(format_readings(audited.readings)),
        _render_picture(audited),
        _render_table(report.COLUMNS, rows),
        _render_paragraphs(truncation_note),
        '</section><section class="card"><h2>What was read</h2>',
        _render_paragraphs(report.format_read_stats(audited, MAX_LISTED)),
        "</section>",
        *details,
        f'</{landmark}><div id="run" tabindex="-1"></div>',
        "<noscript>Stepping through a violation needs JavaScript.</noscript>" if runs else "",
        f'<script type="application/json" id="data">{embed_json(documents)}</script><script>{script}</script>',
    ])  # fmt: skip


def _render_picture(audited: AuditOutcome) -> str:
    """Return the diagram of the violation that the headline names, as an image; "" if there is none."""
    if (trace := report.headline_trace(audited)) is None:
        return ""
    source = base64.b64encode(draw_diagram(trace, heading=False).encode()).decode()
    image = f'<img alt="The violation as a diagram" src="data:image/svg+xml;base64,{source}">'
    return f'<div class="audit-picture">{image}</div>'


def _render_execution(
    execution: ExecutionDocument, traces: Sequence[Trace], runs: list[Trace], is_spans: bool
) -> Iterator[str]:
    """Yield the HTML card of one execution, and append its linked traces to `runs`. `is_spans`: the log is of spans."""
    yield f'<section class="card"><h2>Execution {escape_html(execution["execution"])}</h2>'
    findings = report.format_findings(execution, is_spans=is_spans)
    yield _render_paragraphs([*findings, *report.format_remarks(execution, MAX_LISTED)])
    yield from _render_violations(execution, traces, runs, is_spans)
    yield from _render_costs(execution)
    yield "</section>"


def _render_violations(
    execution: ExecutionDocument, traces: Sequence[Trace], runs: list[Trace], is_spans: bool
) -> Iterator[str]:
    # A violation and its trace are matched by the names of the early message and of the process that delivers it.
    by_delivery: dict[tuple[str, str], Trace] = {}
    for recorded in traces:
        violation = recorded.violation
        if violation and violation.process:
            by_delivery[recorded.names.message(violation.message), recorded.names.place(violation.process)] = recorded
    rows = []
    for one in execution["violations"]:
        link = ""
        if trace := by_delivery.get((shorten(one["early"]), shorten(one["process"]))):
            runs.append(trace)
            link = f'<a href="#trace={len(runs)}&amp;step={trace.violated_after}">step through</a>'
        delay = "for ever" if one["held_events"] is None else counted(one["held_events"], "event")
        if one["held_time"] is not None:
            delay += f", {report.format_log_duration(one['held_time'], is_spans)}"
        late = one["late"] or "a message that is never delivered"
        where = f"{one['early_file']}:{one['early_line']}"
        rows.append([*map(escape_html, (one["early"], one["process"], late, where, delay)), link])
    if rows:
        total = execution["early_deliveries"]
        remark = f": the first {len(rows)} of {total:,}; --out keeps more" if total > len(rows) else ""
        yield f"<h3>Violations{remark}</h3>"
        yield _render_table(("message", "delivered at", "before", "in the log", "should have waited", "run"), rows)


def _render_costs(execution: ExecutionDocument) -> Iterator[str]:
    costs = []
    for name, cost in execution["control_information"].items():
        if cost:
            counts = (f"{cost[field]:,}" for field in ("bytes_most", "bytes_total", "held"))
            costs.append([escape_html(f"{name}: {CATALOG[name].title}"), f"{cost['bytes_mean']:.1f}", *counts])
    if costs:
        yield "<h3>What each algorithm would have cost on this traffic</h3>"
        columns = "algorithm", "bytes a copy", "largest copy", "bytes in all", "deliveries held back"
        yield _render_table(columns, costs)


def _render_table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Return an HTML table. The cells must already be escaped markup."""
    names = "".join(f'<th scope="col">{name}</th>' for name in head)
    body = "".join(f"<tr>{''.join(f'<td>{cell}</td>' for cell in row)}</tr>" for row in rows)
    return f'<div class="audit-table" tabindex="0"><table><thead><tr>{names}</tr></thead>{body}</table></div>'


def _render_paragraphs(lines: Iterable[str]) -> str:
    """Return a paragraph for each line. An indented line is a detail of the one before."""
    paragraphs = []
    for line in lines:
        attribute = " class=audit-detail" if line.startswith(" ") else ""
        text = re.sub("`([^`]+)`", r"<code>\1</code>", escape_html(line))
        paragraphs.append(f"<p{attribute}>{text}</p>")
    return "".join(paragraphs)
