"""Markdown tables and lists for the pages on the papers: claims, readings, and the steps of a counterexample.

A *reading* such as KS-2a is one interpretation of an ambiguous step; the ambiguity KS-2 is called its *question*.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby

from precede.checker.core.result import ReceiveEvent
from precede.checker.core.trace import Trace, TraceStep
from .counterexample_files import find_stored_trace
from .findings import (
    describe_assumptions,
    describe_method,
    escape_markdown,
    format_reading,
    format_row_verdict,
    markdown_table,
)
from .loader import AMBIGUITY_ID
from .rows import RegistryRow
from .tasks import TaskParser

COUNTEREXAMPLE_FOLDER = "checker/papers/counterexamples"
RECONSTRUCTED_PREFIXES = ("HB-", "CY-", "IB-")
"""Id prefixes of readings of unread papers, where "refuted" could be mistaken for a verdict on the paper."""


def anchor_id(row: RegistryRow) -> str:
    """Return the id under which a page lists the row: a claim's own id, or a reading's question (KS-2 for KS-2a)."""
    question = AMBIGUITY_ID.match(row.id)
    return question[0] if question else row.id


def claims_table(rows: Iterable[RegistryRow], parse_task: TaskParser) -> Iterator[str]:
    """Yield a table of the claims, each with an anchor: theorems first, then lemmas, corollaries and propositions."""
    cells = []
    for row in sorted((row for row in rows if row.is_claim), key=_claim_sort_key):
        statement = _statement_cell(row, escape_markdown(row.statement))
        cells.append([f'<a id="{row.id.lower()}"></a>{statement}', _verdict_cell(row, parse_task)])
    yield from markdown_table(["claim and assumptions", "verdict and evidence"], cells)


def readings_tables(rows: Iterable[RegistryRow], parse_task: TaskParser) -> Iterator[str]:
    """Yield a heading and a table of readings for each question among `rows`, in numerical order."""
    readings = sorted((row for row in rows if not row.is_claim), key=_reading_sort_key)
    for id, group in groupby(readings, anchor_id):
        variants = list(group)
        yield f"### {id}\n"
        yield f"{escape_markdown(variants[0].question or '')} `precede claims {id}`\n"
        cells = ([_statement_cell(row, format_reading(row)), _verdict_cell(row, parse_task)] for row in variants)
        yield from markdown_table(["reading", "verdict and evidence"], cells)


def commented_steps(trace: Trace, comments: Sequence[str]) -> Iterator[str]:
    """Yield a run of sends and receipts as a numbered list, with one comment for each step."""
    for number, (step, comment) in enumerate(zip(trace.steps, comments, strict=True), 1):
        yield f"{number}. *{_describe_step(step, trace)}* {comment}".rstrip()
    yield ""


def _describe_step(step: TraceStep, trace: Trace) -> str:
    if isinstance(step.event, ReceiveEvent) and step.message is None:
        return f"Process {step.process} receives a signal from {step.event.sender}."
    assert step.message is not None and step.id is not None
    name = trace.names.message(step.id)
    if step.is_send:
        return f"Process {step.process} sends {name} to {' and '.join(map(str, sorted(step.message.dests)))}."
    if step.delivered:
        return f"Process {step.process} delivers {name}."
    return f"Message {name} arrives at process {step.process}."


def _verdict_cell(row: RegistryRow, parse_task: TaskParser) -> str:
    verdict = format_row_verdict(row).replace("holds up to", "holds up to a bound")
    if not row.is_claim and row.id.startswith(RECONSTRUCTED_PREFIXES):
        verdict = verdict.replace("refuted", "fails in our reconstruction")
    method = (
        describe_method(row, parse_task).removeprefix("simulation: ").replace("any number", "any number of processes")
    )
    parts = [f"**{verdict}**", method]
    if row.verdict == "refuted" and (trace := find_stored_trace(row.id)):
        files = {"picture": trace.with_suffix(".svg"), "scenario": trace.with_suffix(".txt"), "trace": trace}
        links = [f"[{form}](TOP/{COUNTEREXAMPLE_FOLDER}/{file.name})" for form, file in files.items() if file.is_file()]
        parts.append(", ".join(links))
    if row.is_claim:
        parts.append(f"`precede claims {row.id}`")
    return "<br>".join(parts)


def _statement_cell(row: RegistryRow, text: str) -> str:
    """Format a cell with the id, the statement and its assumptions, and a collapsible explanation."""
    assumed = re.sub(r"^(assumed|the source|our reading)", lambda word: word[0].capitalize(), describe_assumptions(row))
    cell = f"**{row.id}**<br>{text}"
    if assumed:
        cell += f"<br>{escape_markdown(assumed)}."
    notes = {"": row.why, "Repair: ": row.restores, "Evidence: ": row.tried}
    if folded := " ".join(
        f"{label}{escape_markdown(note).removesuffix('.')}." for label, note in notes.items() if note
    ):
        cell += f"<details><summary>Explanation</summary>{folded}</details>"
    return cell


def _claim_sort_key(row: RegistryRow) -> tuple[int, int]:
    kinds = ("Theorem", "Lemma", "Corollary", "Proposition")
    found = re.match(rf"({'|'.join(kinds)}) (\d+)", row.statement)
    return (kinds.index(found[1]), int(found[2])) if found else (len(kinds), 0)


def _reading_sort_key(row: RegistryRow) -> tuple[str, int]:
    prefix, number = anchor_id(row).split("-")
    return prefix, int(number)
