"""Loads the prose of the pages on the papers from texts/*.toml, and checks it against the registry of verdicts.

`precede claims --pages` combines this prose with tables.

The prose cites rows in brackets, by an id or its prefix. A sign says which verdict the sentence relies on: `[+KS-2b]`
is proved, holds or has no effect; `[-KS-2a]` is refuted; `[?C-KS-S5]` is open. `[KS-2]` cites an ambiguity whose
readings have different verdicts. If a verdict changes, the pages cannot be written until the sentence is revised. A
link that starts with `TOP/` leads into the repository.
"""

import re
import tomllib
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from precede.checker.support.errors import SpecificationError, UsageError
from .loader import select_rows
from .rows import RegistryRow

FOLDER = Path(__file__).with_name("texts")
CITATION = re.compile(r"\[([-+?]?)((?:C-[A-Z]+-|[A-Z]+-\d)[\w-]*)\]")
"""Its groups are the sign, and the id of a claim (C-KS-...) or of a reading (KS-2...)."""
SIGNS = {"proved": "+", "holds up to": "+", "no effect": "+", "refuted": "-", "open": "?"}


@dataclass(frozen=True)
class Refutation:
    """Claims that one counterexample refutes. `says` restates them; `steps` has a comment, or "", for each step."""

    claims: Sequence[str]  # their ids; the stored run is that of the first
    title: str
    section: str  # of the paper
    says: str
    steps: Sequence[str]
    repair: str  # what is true instead


@dataclass(frozen=True)
class Inquiry:
    """A question to the authors of a paper that we did not read, raised by a failure of our reconstruction.

    `steps` has a comment, or "", for each step of the stored run of `row`; without `steps`, `text` describes the run.
    """

    row: str
    title: str
    text: str
    steps: Sequence[str] = ()


@dataclass(frozen=True)
class PaperText:
    """The prose on one paper, in Markdown.

    The ids of its readings start with `prefix`, and those of its claims with "C-" and `prefix`. `summary` is its three
    lines on the first page. `results`, `readings` and `questions` are the sections of its own page, `file`.
    `reconstructed_from` names our sources if we did not read the paper. `proof` is a path in proofs/papers/.
    """

    file: str
    authors: str
    year: int
    prefix: str
    model: str  # the name of the built-in model
    specification: str  # a file in tla/
    proof: str
    assumes: str  # what the paper assumes of the system
    summary: Sequence[str]
    results: str
    readings: str
    questions: str
    refutations: Sequence[Refutation]
    inquiries: Sequence[Inquiry] = ()
    reconstructed_from: str = ""

    def includes(self, row: RegistryRow) -> bool:
        """Return whether the row is a claim or a reading of this paper."""
        return row.id.removeprefix("C-").startswith(self.prefix)


@dataclass(frozen=True)
class Overview:
    """The prose that is not about one paper, in Markdown, and the papers in their order."""

    papers: Sequence[PaperText]
    introduction: str
    method: str  # what we read, and how we checked it
    doubts: str  # what to do if one doubts a verdict
    others: str  # the sections that open the page on other algorithms


def load_texts(rows: Sequence[RegistryRow]) -> Overview:
    """Load all prose. Raises SpecificationError unless it explains exactly the claims that `rows` call refuted."""
    fields = _read_toml("overview")
    overview = Overview([_load_paper(name) for name in fields.pop("papers")], **fields)
    explained = {id for paper in overview.papers for refutation in paper.refutations for id in refutation.claims}
    refuted = {row.id for row in rows if row.is_claim and row.verdict == "refuted"}
    if differing := explained ^ refuted:
        raise SpecificationError(f"texts/*.toml and the registry disagree on whether {min(differing)} is refuted")
    return overview


def resolve_citation(rows: Sequence[RegistryRow], sign: str, id: str) -> Sequence[RegistryRow]:
    """Return the cited rows. Raises SpecificationError if there is none, or if a verdict does not fit the sign."""
    try:
        exact = [row for row in rows if row.id == id]
        found = exact if sign and exact else select_rows(rows, [id])
    except UsageError:
        raise SpecificationError(f"texts/*.toml cites {id}, which is not in the registry") from None
    for row in found:
        if sign and SIGNS[row.verdict] != sign:
            raise SpecificationError(f"texts/*.toml cites [{sign}{id}], but the verdict on {row.id} is {row.verdict}")
    return found


def _load_paper(name: str) -> PaperText:
    fields = _read_toml(name)
    refutations = [Refutation(**entry) for entry in fields.pop("refutation", ())]
    inquiries = [Inquiry(**entry) for entry in fields.pop("inquiry", ())]
    return PaperText(file=f"{name}.md", refutations=refutations, inquiries=inquiries, **fields)


def _read_toml(name: str) -> dict[str, Any]:
    return tomllib.loads((FOLDER / f"{name}.toml").read_text(encoding="utf-8"))
