"""Formats the decided rows of the registry (claims and readings of the papers) for the terminal and as JSON."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ..formats.verdicts import VERDICTS
from ..properties import with_statement
from ..report import Cell
from .deciding import Carried, Decided
from .showing import committed
from .sources import assumed_by_paper, read_for

Difference = tuple[str, str, str, str]
"""A mismatch with the registry: (row id, field, expected, found)."""

STYLES = {"refuted": "bold red", "open": "bold yellow", "no effect": "cyan"}
GREEN = "bold green"
TOLD = ("violated", "refuted", "differs", "open")
"""The outcomes whose explanation is printed."""


def in_words(verdict: str) -> str:
    """Return a verdict as a complete phrase: "holds up to" becomes "holds up to a bound"."""
    return "holds up to a bound" if verdict == "holds up to" else verdict


def styled(verdict: str) -> Cell:
    """Return a verdict as coloured text."""
    from rich.text import Text

    return Text(in_words(verdict), style=STYLES.get(verdict, GREEN))


def table(rows: Sequence[Decided]) -> list[list[Cell]]:
    """Return the cells of the summary table: a header, and one line for each row."""
    lines: list[list[Cell]] = [["row", "about", "verdict", "steps", "engine", "time"]]
    for found in rows:
        shown = found.refuting
        steps = "" if shown is None or shown[2].steps is None else f"{shown[2].steps}"
        verdict = styled(found.verdict) if found.deciding else "not asked"
        engines = ", ".join(found.engines) + ("" if found.whole else " (a part)" if found.deciding else "")
        lines.append([found.row.id, found.row.about, verdict, steps, engines, f"{found.seconds:.2f} s"])
    return lines


def details(found: Decided) -> Iterator[str]:
    """Yield the full report on a row: its statement, verdict, assumptions, evidence and explanation."""
    row = found.row
    if row.question:
        yield f"{row.id}: {row.question}"
        yield f"  {row.statement}"
    else:
        yield f"{row.id}: {row.statement}"
    sense = f" ({row.sense})" if row.sense else ""
    yield f"  {in_words(found.verdict)}{sense}" + "".join(f"; {bound}" for bound in found.bounds)
    aspects = [f"{aspect}: {in_words(verdict)}" for aspect, verdict in found.aspects.items() if verdict]
    if aspects:
        yield f"  {', '.join(aspects)}"
    if row.reading:
        yield f"  our reading: {row.reading}"
    if found.assumptions:
        yield f"  assumed: {'; '.join(found.assumptions)}"
    if row.is_claim:
        yield f"  the source assumes: {assumed_by_paper(row)}"
        yield f"  what was read: {read_for(row)}"
    for carried in found.carried:
        yield f"  {carried.evidence.command or carried.evidence.run}"
        yield f"    {_answers(carried)}"
        for name, outcome in carried.outcomes.items():
            if outcome.verdict in TOLD and outcome.explanation:
                yield f"      {name}: {with_statement(name, outcome.explanation)}"
        if carried.ran.stopped:
            yield f"    it ended early: {carried.ran.stopped}"
    for head, text in (("", row.why), ("repair: ", row.restores), ("tried: ", row.tried)):
        if text:
            yield f"  {head}{text}"
    if row.verdict == "refuted" and (file := committed(row.id)):
        yield f"  the run: precede trace show {file}"
    if row.derivation:
        yield f"  derived a second time, from the paper's pseudo-code alone: {row.derivation}"


def _answers(carried: Carried) -> str:
    answers = ", ".join(f"{name} {outcome.text}" for name, outcome in carried.outcomes.items())
    evidence = carried.evidence
    remark = " (with the repair)" if evidence.repair else " (in another reading)" if evidence.other_reading else ""
    return f"{carried.ran.engine}, {carried.ran.seconds:.2f} s: {answers}{remark}"


def as_json(
    kind: str, rows: Sequence[Decided], differences: Sequence[Difference] | None, *, quick: bool, complete: bool,
    code: int, witnesses: Mapping[str, str],
) -> dict[str, Any]:  # fmt: skip
    """Build the command's JSON object. `trace_paths` maps row ids to the counterexample files that were written."""
    fields = ("id", "field", "expected", "found")
    return VERDICTS.document(
        kind=kind,
        quick=quick,
        complete=complete,
        exit_code=code,
        differences=None if differences is None else [dict(zip(fields, d, strict=True)) for d in differences],
        rows=[row_json(found, witnesses.get(found.row.id)) for found in rows],
    )


def row_json(found: Decided, written: str | None) -> dict[str, Any]:
    """Convert a decided row to a JSON object. `written` is the path of its newly written trace, if any."""
    row, shown = found.row, found.refuting
    kept = committed(row.id) if found.verdict == "refuted" else None
    return {
        "id": row.id,
        "about": row.about,
        "question": row.question,
        "statement": row.statement,
        "verdict": found.verdict if found.deciding else None,
        "whole": found.whole,
        "expected": row.verdict,
        "sense": row.sense or None,
        "reading": row.reading or None,
        "read": read_for(row) if row.is_claim else None,
        "source_assumes": assumed_by_paper(row),
        "derivation": row.derivation or None,
        "engine": list(found.engines),
        "bound": list(found.bounds) or None,
        "assumptions": list(found.assumptions),
        "properties": {aspect.replace(" ", "_"): verdict for aspect, verdict in found.aspects.items()},
        "witness": written or (str(kept) if kept else None),
        "steps": shown[2].steps if shown else None,
        "smallest": shown[2].shortest if shown else None,
        "why": row.why or None,
        "restores": row.restores or None,
        "tried": row.tried or None,
        "seconds": round(found.seconds, 3),
        "evidence": [evidence_json(carried) for carried in found.carried],
    }


def evidence_json(carried: Carried) -> dict[str, Any]:
    """Convert an executed piece of evidence to a JSON object."""
    evidence, ran = carried.evidence, carried.ran
    return {
        "run": evidence.run,
        "command": evidence.command,
        "engine": ran.engine,
        "bound": ran.bound,
        "repair": evidence.repair,
        "other_reading": evidence.other_reading,
        "stopped": ran.stopped,
        "found": {name: outcome.text for name, outcome in carried.outcomes.items()},
        "expected": {name: expected.text for name, expected in evidence.expect.items()},
        "explanations": {name: outcome.explanation for name, outcome in carried.outcomes.items()},
        "seconds": round(ran.seconds, 3),
    }
