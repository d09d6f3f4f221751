"""Markdown tables and lists for the pages on the papers: claims, readings, and the steps of a counterexample.

A *reading* such as KS-2a is one interpretation of an ambiguous step; the ambiguity KS-2 is called its *question*.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby

from ..result import ReceiveEvent
from ..trace import Trace, TraceStep
from .findings import basis, escaped, rests_on, table, variant_text, verdict_text
from .loading import QUESTION
from .rows import Row
from .showing import committed
from .tools import TaskOf

WITNESSES = "checker/verdicts/witnesses"
OF_2026 = ("HB-", "CY-", "IB-")
"""Id prefixes of readings of unread papers, where "refuted" could be mistaken for a verdict on the paper."""


def entry_of(row: Row) -> str:
    """Return the id under which a page lists the row: a claim's own id, or a reading's question (KS-2 for KS-2a)."""
    question = QUESTION.match(row.id)
    return question[0] if question else row.id


def claims_table(rows: Iterable[Row], task_of: TaskOf) -> Iterator[str]:
    """Yield a table of the claims, each with an anchor: theorems first, then lemmas, corollaries and propositions."""
    cells = (
        [f'<a id="{row.id.lower()}"></a>{_statement(row, escaped(row.statement))}', _verdict(row, task_of)]
        for row in sorted(rows, key=_rank) if row.is_claim
    )  # fmt: skip
    yield from table(["claim and assumptions", "verdict and evidence"], cells)


def readings_tables(rows: Iterable[Row], task_of: TaskOf) -> Iterator[str]:
    """Yield a heading and a table of readings for each question among `rows`, in numerical order."""
    readings = sorted((row for row in rows if not row.is_claim), key=_question_number)
    for id, group in groupby(readings, entry_of):
        answers = list(group)
        yield f"### {id}\n"
        yield f"{escaped(answers[0].question or '')} `precede claims {id}`\n"
        cells = ([_statement(row, variant_text(row)), _verdict(row, task_of)] for row in answers)
        yield from table(["reading", "verdict and evidence"], cells)


def run_lines(trace: Trace, comments: Sequence[str]) -> Iterator[str]:
    """Yield a run of sends and receipts as a numbered list, with one comment for each step."""
    for number, (step, comment) in enumerate(zip(trace.steps, comments, strict=True), 1):
        yield f"{number}. *{_event(step, trace)}* {comment}".rstrip()
    yield ""


def _event(step: TraceStep, trace: Trace) -> str:
    if isinstance(step.event, ReceiveEvent) and step.message is None:
        return f"Process {step.process} receives a signal from {step.event.sender}."
    assert step.message is not None and step.id is not None
    name = trace.names.message(step.id)
    if step.is_send:
        return f"Process {step.process} sends {name} to {' and '.join(map(str, sorted(step.message.dests)))}."
    if step.delivered:
        return f"Process {step.process} delivers {name}."
    return f"Message {name} arrives at process {step.process}."


def _verdict(row: Row, task_of: TaskOf) -> str:
    verdict = verdict_text(row).replace("holds up to", "holds up to a bound")
    if not row.is_claim and row.id.startswith(OF_2026):
        verdict = verdict.replace("refuted", "fails in our reconstruction")
    method = basis(row, task_of).removeprefix("simulation: ").replace("any number", "any number of processes")
    parts = [f"**{verdict}**", method]
    if row.verdict == "refuted" and (trace := committed(row.id)):
        files = {"picture": trace.with_suffix(".svg"), "scenario": trace.with_suffix(".txt"), "trace": trace}
        links = [f"[{form}](TOP/{WITNESSES}/{file.name})" for form, file in files.items() if file.is_file()]
        parts.append(", ".join(links))
    if row.is_claim:
        parts.append(f"`precede claims {row.id}`")
    return "<br>".join(parts)


def _statement(row: Row, text: str) -> str:
    """Format a cell with the id, the statement and its assumptions, and a collapsible explanation."""
    assumed = re.sub(r"^(assumed|the source|our reading)", lambda word: word[0].capitalize(), rests_on(row))
    cell = f"**{row.id}**<br>{text}"
    if assumed:
        cell += f"<br>{escaped(assumed)}."
    notes = {"": row.why, "Repair: ": row.restores, "Evidence: ": row.tried}
    if folded := " ".join(f"{label}{escaped(note).removesuffix('.')}." for label, note in notes.items() if note):
        cell += f"<details><summary>Explanation</summary>{folded}</details>"
    return cell


def _rank(row: Row) -> tuple[int, int]:
    kinds = ("Theorem", "Lemma", "Corollary", "Proposition")
    found = re.match(rf"({'|'.join(kinds)}) (\d+)", row.statement)
    return (kinds.index(found[1]), int(found[2])) if found else (len(kinds), 0)


def _question_number(row: Row) -> tuple[str, int]:
    prefix, number = entry_of(row).split("-")
    return prefix, int(number)
