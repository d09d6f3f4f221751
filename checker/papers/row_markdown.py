"""Words the rows of the registry for the generated pages: verdicts, methods and assumptions, and the tables of them.

Nothing is run here: `parse_task` turns a command into a task only to learn its bound. Links that start with TOP/ lead
into the repository; `paper_pages` resolves them.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby

from precede.checker.support.progress import counted
from precede.models.catalog import CATALOG
from .counterexample_files import find_stored_trace
from .loader import AMBIGUITY_ID
from .rows import Evidence, RegistryRow, find_model
from .rules import is_relevant, make_observation
from .sources import assumed_by_paper, describe_second_hand_sources
from .tasks import TaskParser

MODEL_BY_PAPER = {"C-KS-": "ks", "C-J-": "jang", "C-GK-": "gk", "C-SA-": "sa"}
"""The model of each paper, by id prefix. Its assumptions apply to the paper's claims unless a row says otherwise."""

METHODS = {
    "check": "exploration", "prove": "Z3, any number", "bounded": "Z3, bounded runs", "compare": "side by side",
    "behaviour": "comparison of behaviours", "minimal": "Z3, optimisation", "sizes": "measurement of all packets",
    "seek": "directed search", "tlc": "TLC", "study": "simulation", "silence": "exploration of silences",
}  # fmt: skip
"""The description of each kind of evidence, by its command."""

SUPPORTING_OUTCOMES = {
    "refuted": ("violated", "refuted"), "proved": ("proved",), "no effect": ("same",),
    "holds up to": ("holds", "measured"), "open": ("open", "incomplete", "violated"),
}  # fmt: skip
"""For each verdict on a row, the outcomes of evidence that lead to it."""
COUNTEREXAMPLE_FOLDER = "checker/papers/counterexamples"
RECONSTRUCTED_PREFIXES = ("HB-", "CY-", "IB-")
"""Id prefixes of readings of unread papers, where "refuted" could be mistaken for a verdict on the paper."""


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


def anchor_id(row: RegistryRow) -> str:
    """Return the id under which a page lists the row: a claim's own id, or a reading's question (KS-2 for KS-2a)."""
    question = AMBIGUITY_ID.match(row.id)
    return question[0] if question else row.id


def _statement_cell(row: RegistryRow, text: str) -> str:
    """Format a cell with the id, the statement and its assumptions, and a collapsible explanation."""
    assumed = re.sub(r"^(assumed|the source|our reading)", lambda word: word[0].capitalize(), describe_assumptions(row))
    cell = f"**{row.id}**<br>{text}"
    if assumed:
        cell += f"<br>{escape_markdown(assumed)}."
    notes = {"": row.why, "Repair: ": row.restores, "Evidence: ": row.tried}
    folded = " ".join(f"{label}{escape_markdown(note).removesuffix('.')}." for label, note in notes.items() if note)
    if folded:
        cell += f"<details><summary>Explanation</summary>{folded}</details>"
    return cell


def _verdict_cell(row: RegistryRow, parse_task: TaskParser) -> str:
    wordings = {"holds up to": "holds up to a bound"}
    if not row.is_claim and row.id.startswith(RECONSTRUCTED_PREFIXES):
        wordings["refuted"] = "fails in our reconstruction"
    verdict = format_row_verdict(row, wordings.get(row.verdict))
    method = describe_method(row, parse_task).removeprefix("simulation: ")
    parts = [f"**{verdict}**", method.replace("any number", "any number of processes")]
    if row.verdict == "refuted" and (trace := find_stored_trace(row.id)):
        files = {"picture": trace.with_suffix(".svg"), "scenario": trace.with_suffix(".txt"), "trace": trace}
        links = [f"[{form}](TOP/{COUNTEREXAMPLE_FOLDER}/{file.name})" for form, file in files.items() if file.is_file()]
        parts.append(", ".join(links))
    if row.is_claim:
        parts.append(f"`precede claims {row.id}`")
    return "<br>".join(parts)


def _claim_sort_key(row: RegistryRow) -> tuple[int, int]:
    kinds = ("Theorem", "Lemma", "Corollary", "Proposition")
    found = re.match(rf"({'|'.join(kinds)}) (\d+)", row.statement)
    return (kinds.index(found[1]), int(found[2])) if found else (len(kinds), 0)


def _reading_sort_key(row: RegistryRow) -> tuple[str, int]:
    prefix, number = anchor_id(row).split("-")
    return prefix, int(number)


def describe_assumptions(row: RegistryRow) -> str:
    """Describe the reading and the assumptions behind a verdict, and our source if we did not read the paper."""
    parts = [f"our reading: {row.reading}"] if row.reading else []
    if row.is_claim:
        paper_model = next((name for prefix, name in MODEL_BY_PAPER.items() if row.id.startswith(prefix)), None)
        if paper_model is None or assumed_by_paper(row) != CATALOG[paper_model].assumes:  # else the heading says it
            parts.append(f"the source assumes {assumed_by_paper(row)}")
        parts.append(describe_second_hand_sources(row))
    parts += [f"assumed: {assumption}" for assumption in row.assumptions]
    return "; ".join(part for part in parts if part)


def format_reading(row: RegistryRow) -> str:
    """Return the statement of a reading, marked if it is the model's default."""
    readings = find_model(row.about).readings()  # the id of a row is that of an ambiguous step, and a letter
    is_default = any(row.id == f"{id}{field.default}" for id, (field, _) in readings.items())
    return escape_markdown(row.statement) + (" (default)" if is_default else "")


def format_row_verdict(row: RegistryRow, wording: str | None = None) -> str:
    """Format the verdict, or `wording` in its place, with the length of its counterexample and any qualifier."""
    evidence, text = main_evidence(row), wording or row.verdict
    if row.verdict == "refuted" and evidence is not None:
        violations = (e for e in evidence.expect.values() if e.verdict == "violated")
        steps = next((e.steps for e in violations if e.steps is not None), None)
        if steps is not None:
            fewest = " (perhaps not the fewest)" if evidence.is_search else ""
            text += f", {counted(steps, 'step')}{fewest}"
    return f"{text} ({row.sense})" if row.sense else text


def describe_method(row: RegistryRow, parse_task: TaskParser) -> str:
    """Describe the method and the bound of the main evidence for a verdict."""
    evidence = main_evidence(row)
    if evidence is None:
        return "no engine decides it"
    bound = parse_task(row, evidence).bound
    return METHODS[evidence.engine] if bound is None else f"{METHODS[evidence.engine]}: {bound}"


def main_evidence(row: RegistryRow) -> Evidence | None:
    """Return the first evidence that supports the verdict; for "holds up to" the last, which has the largest bound."""
    found = [evidence for evidence in row.deciding if expects_verdict(row, evidence, SUPPORTING_OUTCOMES[row.verdict])]
    if not found:
        return row.deciding[0] if row.deciding else None
    return found[-1] if row.verdict == "holds up to" else found[0]


def expects_verdict(row: RegistryRow, evidence: Evidence, verdicts: Sequence[str]) -> bool:
    """Return whether the evidence expects one of `verdicts` for an outcome that is relevant to the row."""
    return any(
        expected.verdict in verdicts and is_relevant(row, make_observation(evidence, name, expected.verdict))
        for name, expected in evidence.expect.items()
    )


def escape_markdown(text: str) -> str:
    """Escape text for Markdown, except between backticks."""
    parts = text.split("`")
    # Every second part lies between backticks.
    parts[::2] = [part.replace("*", "\\*").replace("<", "&lt;") for part in parts[::2]]
    return "`".join(parts)


def markdown_table(titles: Sequence[str], rows: Iterable[Sequence[str]]) -> Iterator[str]:
    """Yield the lines of a Markdown table, followed by an empty line."""
    yield f"| {' | '.join(titles)} |"
    yield f"|{'---|' * len(titles)}"
    for row in rows:
        yield f"| {' | '.join(cell.replace('|', '&#124;') for cell in row)} |"
    yield ""
