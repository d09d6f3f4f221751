"""Generate one Markdown page with all verdicts on the papers (`precede claims --findings`); see also `paper_pages`.

The page shows the verdicts of the *registry* (registry/*.toml) without recomputing them; `precede claims --check` does
that. findings.toml lists the main findings, and refers to registry rows by their ids.
"""

import tomllib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from precede.checker.support.errors import SpecificationError
from precede.models.catalog import CATALOG
from .counterexample_files import find_stored_trace
from .loader import load_registry, select_rows
from .row_markdown import (
    MODEL_BY_PAPER,
    describe_assumptions,
    describe_method,
    escape_markdown,
    format_reading,
    format_row_verdict,
    main_evidence,
    markdown_table,
)
from .rows import VERDICT_QUALIFIERS, RegistryRow
from .sources import PAPERS
from .tasks import TaskParser

FILE = Path(__file__).with_name("findings.toml")
REPOSITORY_ROOT = "../.."
"""The path to the top of the repository, for a page that is saved in models/papers/."""
PICTURES = f"{REPOSITORY_ROOT}/checker/papers/counterexamples"

VERDICT_GLOSSARY = (
    ("proved", "by Z3, for any number of processes and messages, from the algorithm as formulas that are held against "
     "the model step by step"),
    ("holds up to", "every run within the bound was explored; nothing is said of larger ones"),
    ("refuted", "some run violates it; its steps are those of a shortest one within the bound, unless told otherwise. "
     "A claim is refuted only if it is false in the words of the paper and under its own assumptions. A reading that "
     "is refuted is a way to read the paper that does not work, so that its authors will not have meant it"),
    ("no effect", "within the bound the algorithm makes the same deliveries, with the same facts, as with its default"),
    ("open", "neither; what was tried is told"),
)  # fmt: skip


@dataclass(frozen=True)
class Finding:
    """A notable result, and the ids of the rows that show it."""

    title: str
    text: str
    rows: tuple[str, ...]


def load_findings(text: str | None = None) -> tuple[Finding, ...]:
    """Load the findings, most important first. Raises SpecificationError if the file is malformed."""
    document = tomllib.loads(FILE.read_text(encoding="utf-8") if text is None else text)
    found = []
    for entry in document.get("finding", []):
        if set(entry) != {"title", "text", "rows"}:
            raise SpecificationError(f"findings.toml: {entry.get('title')!r} must have exactly title, text and rows")
        found.append(Finding(entry["title"], entry["text"].strip(), tuple(entry["rows"])))
    return tuple(found)


def render_findings_page(parse_task: TaskParser) -> str:
    """Return the whole page, in Markdown."""
    rows = load_registry()
    parts = [
        *introduction_lines(rows),
        *claims_section(rows, parse_task),
        *findings_section(rows, load_findings(), parse_task),
        *readings_section(rows, parse_task),
    ]
    return "\n".join(parts) + "\n"


def introduction_lines(rows: Sequence[RegistryRow]) -> Iterator[str]:
    """Yield the title, the introduction and the glossary of verdicts."""
    claimed = sum(row.is_claim for row in rows)
    yield "# Findings\n"
    counts = f"{claimed} claims of the papers and {len(rows) - claimed} ways to read what they leave open"
    yield f"{counts}, decided. Every verdict is decided anew by\n"
    yield "    precede claims --check               # the claims, against what this page says"
    yield "    precede claims --readings --check    # the readings"
    yield "    precede claims KS-3                  # one row, with its evidence\n"
    yield "This page is written by `precede claims --findings -o FILE` and is not edited by hand. Its words:\n"
    for word, meaning in VERDICT_GLOSSARY:
        yield f"- **{word}**: {meaning}."
    yield ""
    yield "Some verdicts say in which sense they are meant:\n"
    for sense, meaning in VERDICT_QUALIFIERS.items():
        yield f"- **{sense}**: {meaning}."
    yield ""


def claims_section(rows: Iterable[RegistryRow], parse_task: TaskParser) -> Iterator[str]:
    """Yield the section with a table of claims for each paper."""
    yield "## Lemmas, theorems and other claims\n"
    rows = list(rows)
    columns = ["claim", "statement", "verdict", "method and bound", "read and assumed", "command"]
    for prefix, paper in PAPERS.items():
        own = [row for row in rows if row.id.startswith(prefix)]
        if own:
            yield f"### {paper.title}\n"
            yield f"Read was {paper.read}. The algorithm assumes {CATALOG[MODEL_BY_PAPER[prefix]].assumes}.\n"
            yield from markdown_table(columns, [claim_cells(row, parse_task) for row in own])
    others = [row for row in rows if row.is_claim and not row.id.startswith(tuple(PAPERS))]
    if others:
        yield "### Algorithms of papers that were not read\n"
        yield "What is decided is the form of the algorithm in `models/`. Nothing that fails is held against a paper.\n"
        yield from markdown_table(columns, [claim_cells(row, parse_task) for row in others])


def claim_cells(row: RegistryRow, parse_task: TaskParser) -> list[str]:
    """Return the table cells for one claim."""
    evidence = main_evidence(row)
    command = f"`{evidence.command}`" if evidence is not None and evidence.command else f"`precede claims {row.id}`"
    method, assumed = describe_method(row, parse_task), escape_markdown(describe_assumptions(row))
    return [row.id, escape_markdown(row.statement), format_row_verdict(row), method, assumed, command]


def findings_section(rows: Sequence[RegistryRow], chosen: Iterable[Finding], parse_task: TaskParser) -> Iterator[str]:
    """Yield the main findings, each with its rows. Raises UsageError for a row that is not in the registry."""
    yield from ("## What is worth knowing", "")
    for number, finding in enumerate(chosen, 1):
        yield from (f"### {number}. {finding.title}", "", finding.text, "")
        for row in select_rows(rows, finding.rows):
            yield from row_bullet(row, parse_task)
        yield ""


def row_bullet(row: RegistryRow, parse_task: TaskParser) -> Iterator[str]:
    """Yield the list item for one row that supports a finding."""
    kind = "claims" if row.is_claim else "readings"
    verdict = f"{format_row_verdict(row)}, {describe_method(row, parse_task)}"
    yield f"- **{row.id}** ({escape_markdown(row.statement)}): {verdict}. `precede {kind} {row.id}`"
    assumed = describe_assumptions(row)
    if assumed:
        yield f"  {escape_markdown(assumed[0].upper() + assumed[1:])}."
    for text in (row.why, f"Restored by {row.restores}." if row.restores else "", row.tried):
        if text:
            yield f"  {escape_markdown(text)}"
    if row.verdict == "refuted" and find_stored_trace(row.id):
        name = f"{PICTURES}/{row.id}"
        yield f"  [Picture]({name}.svg), [scenario]({name}.txt), [trace]({name}.json)."
    if row.derivation:
        derivation = f"[{row.derivation}]({REPOSITORY_ROOT}/{row.derivation})"
        yield f"  Derived a second time, from the paper's pseudo-code alone: {derivation}."


def readings_section(rows: Iterable[RegistryRow], parse_task: TaskParser) -> Iterator[str]:
    """Yield the section with the table of all readings."""
    yield "## Every reading\n"
    yield "Each is the model with this one reading changed from its defaults; `precede claims ID` says more.\n"
    cells = []
    for row in rows:
        if not row.is_claim:
            method, assumed = describe_method(row, parse_task), escape_markdown(describe_assumptions(row))
            cells.append([row.id, row.about, format_reading(row), format_row_verdict(row), method, assumed])
    yield from markdown_table(["reading", "model", "what is read", "verdict", "method and bound", "assumed"], cells)
