"""Formats the verdicts on the papers for the terminal and as JSON.

A `DecidedRow` is a claim or a reading with the evidence that was run for it (`carried`). Its `deciding` evidence leaves
out what only shows a repair or another reading, and it is `whole` if none of that was skipped.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from rich.text import Text

from precede.checker.core.properties import add_claim_statement
from precede.checker.render.report import Cell
from precede.checker.support.formats.verdicts import VERDICTS
from precede.checker.support.shell import format_command
from .counterexample_files import find_stored_trace
from .session import DecidedRow, EvidenceResult
from .sources import assumed_by_paper, describe_sources

Difference = tuple[str, str, str, str]
"""A mismatch with the registry: (row id, field, expected, found)."""

STYLES = {"refuted": "bold red", "open": "bold yellow", "no effect": "cyan"}
DEFAULT_STYLE = "bold green"
EXPLAINED_OUTCOMES = ("violated", "refuted", "differs", "open")
"""The outcomes whose explanation is printed."""


def spell_out_verdict(verdict: str) -> str:
    """Return a verdict as a complete phrase: "holds up to" becomes "holds up to a bound"."""
    return "holds up to a bound" if verdict == "holds up to" else verdict


def style_verdict(verdict: str) -> Cell:
    """Return a verdict as coloured text."""
    return Text(spell_out_verdict(verdict), style=STYLES.get(verdict, DEFAULT_STYLE))


def summary_table(rows: Sequence[DecidedRow]) -> list[list[Cell]]:
    """Return the cells of the summary table: a header, and one line for each row."""
    lines: list[list[Cell]] = [["row", "about", "verdict", "steps", "engine", "time"]]
    for decided in rows:
        refutation = decided.refuting
        steps = "" if refutation is None or refutation.outcome.steps is None else f"{refutation.outcome.steps}"
        verdict = style_verdict(decided.verdict) if decided.deciding else "not asked"
        engines = ", ".join(decided.engines)
        if decided.deciding and not decided.whole:
            engines += " (a part)"
        lines.append([decided.row.id, decided.row.about, verdict, steps, engines, _format_time(decided.carried)])
    return lines


def _format_time(evidence: Sequence[EvidenceResult]) -> str:
    """Return the engines' time for this evidence, and say if results come from the cache."""
    computed = [executed.result for executed in evidence if not executed.result.is_cached]
    seconds = f"{sum(result.seconds for result in computed):.2f} s"
    if len(computed) == len(evidence):
        return seconds
    return f"partly cached, {seconds}" if computed else "cached"


def detail_lines(decided: DecidedRow) -> Iterator[str]:
    """Yield the full report on a row: its statement, verdict, assumptions, evidence and explanation."""
    row = decided.row
    if row.question:
        yield f"{row.id}: {row.question}"
        yield f"  {row.statement}"
    else:
        yield f"{row.id}: {row.statement}"
    sense = f" ({row.sense})" if row.sense else ""
    yield f"  {spell_out_verdict(decided.verdict)}{sense}" + "".join(f"; {bound}" for bound in decided.bounds)
    aspects = [f"{aspect}: {spell_out_verdict(verdict)}" for aspect, verdict in decided.aspects.items() if verdict]
    if aspects:
        yield f"  {', '.join(aspects)}"
    if row.reading:
        yield f"  our reading: {row.reading}"
    if decided.assumptions:
        yield f"  assumed: {'; '.join(decided.assumptions)}"
    if row.is_claim:
        yield f"  the source assumes: {assumed_by_paper(row)}"
        yield f"  what was read: {describe_sources(row)}"
    for executed in decided.carried:
        yield from _evidence_lines(executed)
    for head, text in (("", row.why), ("repair: ", row.restores), ("tried: ", row.tried)):
        if text:
            yield f"  {head}{text}"
    if row.verdict == "refuted" and (file := find_stored_trace(row.id)):
        yield f"  the run: {format_command('precede', 'trace', 'show', file)}"
    if row.derivation:
        yield f"  derived a second time, from the paper's pseudo-code alone: {row.derivation}"


def _evidence_lines(executed: EvidenceResult) -> Iterator[str]:
    yield f"  {executed.evidence.command or executed.evidence.run}"
    yield f"    {_format_outcomes(executed)}"
    for name, outcome in executed.outcomes.items():
        if outcome.verdict in EXPLAINED_OUTCOMES and outcome.explanation:
            yield f"      {name}: {add_claim_statement(name, outcome.explanation)}"
    if executed.result.stopped:
        yield f"    stopped early: {executed.result.stopped}"


def _format_outcomes(executed: EvidenceResult) -> str:
    outcomes = ", ".join(f"{name} {outcome.text}" for name, outcome in executed.outcomes.items())
    evidence = executed.evidence
    if evidence.repair:
        outcomes += " (with the repair)"
    elif evidence.other_reading:
        outcomes += " (in another reading)"
    return f"{executed.result.engine}, {_format_time([executed])}: {outcomes}"


def verdicts_to_json(
    kind: str, rows: Sequence[DecidedRow], differences: Sequence[Difference] | None, *, quick: bool, complete: bool,
    code: int, trace_paths: Mapping[str, str],
) -> dict[str, Any]:  # fmt: skip
    """Build the command's JSON object. `trace_paths` maps row ids to the counterexample files that were written."""
    fields = ("id", "field", "expected", "found")
    encoded_differences = None
    if differences is not None:
        encoded_differences = [dict(zip(fields, difference, strict=True)) for difference in differences]
    return VERDICTS.document(
        kind=kind,
        quick=quick,
        complete=complete,
        exit_code=code,
        differences=encoded_differences,
        rows=[row_to_json(decided, trace_paths.get(decided.row.id)) for decided in rows],
    )


def row_to_json(decided: DecidedRow, trace_path: str | None) -> dict[str, Any]:
    """Convert a decided row to a JSON object. `trace_path` is the path of its newly written trace, if any."""
    row = decided.row
    refutation = decided.refuting
    stored = find_stored_trace(row.id) if decided.verdict == "refuted" else None
    return {
        "id": row.id,
        "about": row.about,
        "question": row.question,
        "statement": row.statement,
        "verdict": decided.verdict if decided.deciding else None,
        "whole": decided.whole,
        "expected": row.verdict,
        "sense": row.sense or None,
        "reading": row.reading or None,
        "read": describe_sources(row) if row.is_claim else None,
        "source_assumes": assumed_by_paper(row),
        "derivation": row.derivation or None,
        "engine": list(decided.engines),
        "bound": list(decided.bounds) or None,
        "assumptions": list(decided.assumptions),
        "properties": {aspect.replace(" ", "_"): verdict for aspect, verdict in decided.aspects.items()},
        "witness": trace_path or (str(stored) if stored else None),
        "steps": refutation.outcome.steps if refutation else None,
        "smallest": refutation.outcome.shortest if refutation else None,
        "why": row.why or None,
        "restores": row.restores or None,
        "tried": row.tried or None,
        "seconds": round(decided.seconds, 3),
        "evidence": [evidence_to_json(executed) for executed in decided.carried],
    }


def evidence_to_json(executed: EvidenceResult) -> dict[str, Any]:
    """Convert an executed piece of evidence to a JSON object."""
    evidence, result = executed.evidence, executed.result
    return {
        "run": evidence.run,
        "command": evidence.command,
        "engine": result.engine,
        "bound": result.bound,
        "repair": evidence.repair,
        "other_reading": evidence.other_reading,
        "stopped": result.stopped,
        "found": {name: outcome.text for name, outcome in executed.outcomes.items()},
        "expected": {name: expected.text for name, expected in evidence.expect.items()},
        "explanations": {name: outcome.explanation for name, outcome in executed.outcomes.items()},
        "seconds": round(result.seconds, 3),
        "cached": result.is_cached,
    }
