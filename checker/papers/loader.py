"""Loads and validates the registry of verdicts from registry/*.toml, and selects its rows by id.

In outline:

    [[row]]
    id = "KS-6c"
    about = "ks"  # the model
    statement = "one copy shared by all destinations, in ascending order"
    verdict = "refuted"

    [[row.evidence]]
    run = "check ks --reading KS-6c --sends 3"
    expect = { CausalOrder = "violated 3" }  # by a counterexample of 3 steps

The other keys are optional, and become the fields of the same name in `RegistryRow` and `Evidence`.
"""

import re
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields
from fnmatch import fnmatch
from functools import cache
from importlib import resources
from typing import Any

from precede.checker.support.errors import SpecificationError, UsageError
from precede.models.catalog import CATALOG
from .rows import ASPECTS, EVIDENCE_COMMANDS, VERDICT_QUALIFIERS, Evidence, ExpectedOutcome, RegistryRow, parse_expected
from .rules import VERDICTS

ROW_KEYS = {field.name for field in fields(RegistryRow)} - {"question"}
EVIDENCE_KEYS = {field.name for field in fields(Evidence)}
AMBIGUITY_ID = re.compile(r"[A-Z]+-\d+")
"""The start of a reading's id, which names the ambiguous passage: KS-3 in KS-3a."""


@cache
def load_registry(pattern: str = "*.toml") -> tuple[RegistryRow, ...]:
    """Return the rows of the files whose names match `pattern`, in file order, claims first.

    Raises SpecificationError for a malformed or duplicate row.
    """
    folder = resources.files("precede.checker.papers") / "registry"
    files = sorted((file for file in folder.iterdir() if fnmatch(file.name, pattern)), key=lambda file: file.name)
    rows = [row for file in files for row in parse_rows(file.read_text(encoding="utf-8"), file.name)]
    seen: set[str] = set()
    for row in rows:
        if row.id.lower() in seen:
            raise SpecificationError(f"the registry has {row.id} twice")
        seen.add(row.id.lower())
    return tuple(sorted(rows, key=lambda row: not row.is_claim))


def select_rows(rows: Iterable[RegistryRow], words: Sequence[str]) -> tuple[RegistryRow, ...]:
    """Return the rows whose ids start with one of `words`; all rows if there are no words.

    KS-3 selects KS-3a but not KS-30a. Raises UsageError for a word that selects nothing.
    """
    rows = tuple(rows)
    for word in words:
        if not any(_matches_prefix(word, row.id) for row in rows):
            kind = "claim" if word.upper().startswith("C-") else "reading"
            raise UsageError(f"{word}: the registry has no such row; `precede {kind}s --list` names them")
    if not words:
        return rows

    def is_selected(row: RegistryRow) -> bool:
        return any(_matches_prefix(word, row.id) for word in words)

    return tuple(filter(is_selected, rows))


def _matches_prefix(prefix: str, id: str) -> bool:
    if not prefix or not id.lower().startswith(prefix.lower()):
        return False
    splits_number = prefix[-1].isdigit() and id[len(prefix) :][:1].isdigit()
    return not splits_number


def parse_rows(text: str, file: str) -> list[RegistryRow]:
    """Parse the `[[row]]` tables of one file. Its table `[questions]` describes each ambiguity, by id."""
    try:
        document = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise SpecificationError(f"{file}: {error}") from None
    questions = document.get("questions", {})
    return [_parse_row(entry, questions, file) for entry in document.get("row", [])]


def _parse_row(entry: Mapping[str, Any], questions: Mapping[str, str], file: str) -> RegistryRow:
    """Validate one `[[row]]` table and build its row. A reading's ambiguity must be described in `questions`."""
    where = f"{file}, row {entry.get('id')}"
    _require_known_keys(entry, ROW_KEYS, where)
    for key in ("id", "about", "statement", "verdict"):
        if not isinstance(entry.get(key), str):
            raise SpecificationError(f"{where}: {key} is missing")
    if entry["verdict"] not in VERDICTS:
        raise SpecificationError(f"{where}: the verdict is one of {', '.join(VERDICTS)}")
    for model in (entry["about"], *entry.get("compares", ())):
        if model.partition("@")[0] not in CATALOG:
            raise SpecificationError(f"{where}: no model is called {model}")
    if entry.get("sense", "") not in ("", *VERDICT_QUALIFIERS):
        raise SpecificationError(f"{where}: the sense is one of {', '.join(VERDICT_QUALIFIERS)}")
    question = None
    if not entry["id"].startswith("C-"):  # a reading
        found = AMBIGUITY_ID.match(entry["id"])
        if found is None or found[0] not in questions:
            raise SpecificationError(f"{where}: [questions] has no {found[0] if found else entry['id']}")
        question = questions[found[0]]
    values: dict[str, Any] = {key: tuple(value) if isinstance(value, list) else value for key, value in entry.items()}
    numbered = enumerate(values.pop("evidence", ()), 1)
    evidence = tuple(_parse_evidence(table, f"{where}, evidence {number}") for number, table in numbered)
    return RegistryRow(**values, evidence=evidence, question=question)


def _parse_evidence(entry: Mapping[str, Any], where: str) -> Evidence:
    _require_known_keys(entry, EVIDENCE_KEYS, where)
    run, expect = entry.get("run"), entry.get("expect")
    if not isinstance(run, str) or next(iter(run.split()), "") not in EVIDENCE_COMMANDS:
        raise SpecificationError(f"{where}: run is a command that starts with one of {', '.join(EVIDENCE_COMMANDS)}")
    if not isinstance(expect, dict) or not expect:
        raise SpecificationError(f'{where}: expect says what must be found, such as {{ CausalOrder = "violated 6" }}')
    if unknown := sorted(set(entry.get("asks", {}).values()) - set(ASPECTS)):
        raise SpecificationError(f"{where}: {unknown[0]!r} is none of {', '.join(ASPECTS)}")
    expected = {name: _parse_expectation(value, f"{where}, {name}") for name, value in expect.items()}
    return Evidence(**{**entry, "expect": expected})


def _parse_expectation(value: object, where: str) -> ExpectedOutcome:
    found = parse_expected(str(value))
    if found is None:
        raise SpecificationError(f'{where}: {value!r} is not an expectation such as "violated 6", "holds" or 9')
    return found


def _require_known_keys(entry: Mapping[str, Any], keys: set[str], where: str) -> None:
    if unknown := sorted(set(entry) - keys):
        raise SpecificationError(f"{where}: {', '.join(unknown)} is not known; the keys are {', '.join(sorted(keys))}")
