"""Tests of the registry of the papers' claims and readings: parsing and selecting rows, and consistency rules, such as
that each verdict follows from the expected results of its evidence.

A row is a claim or a reading, one interpretation of an ambiguous step: KS-3a is variant a of the question KS-3. `about`
names its model. Its evidence is a list of commands with expected results, such as "violated 6" (a counterexample of 6
steps). Evidence marked `repair` tests a fix; `deciding` is the evidence that counts towards the verdict.
"""

import pytest

from precede.checker.papers.loader import load_registry, parse_rows, select_rows
from precede.checker.papers.rows import ExpectedOutcome, RegistryRow, parse_expected
from precede.checker.papers.session import derive_verdict, make_observation
from precede.checker.support.errors import SpecificationError, UsageError
from precede.models.catalog import CATALOG

ROWS = {row.id: row for row in load_registry()}

QUESTIONS = '[questions]\nKS-3 = "which?"\n'
ROW = '[[row]]\nid = "KS-3a"\nabout = "ks"\nstatement = "so"\nverdict = "open"\n'
EVIDENCE = '[[row.evidence]]\nrun = "check ks"\nexpect = { CausalOrder = "violated 6" }\n'


def selected_ids(*words):
    return [row.id for row in select_rows([*parse_rows(SAMPLE_REGISTRY, "x.toml")], words)]


SAMPLE_REGISTRY = "[questions]\nKS-3 = 'a'\nKS-30 = 'b'\nKS-4 = 'c'\n" + "".join(
    ROW.replace("KS-3a", id) for id in ("KS-3a", "KS-3ax", "KS-30a", "KS-4a")
)


def test_rows_are_selected_by_id_prefix():
    assert selected_ids("KS-3") == ["KS-3a", "KS-3ax"]
    assert selected_ids("ks-3a") == ["KS-3a", "KS-3ax"]
    assert selected_ids("KS-30", "KS-4a") == ["KS-30a", "KS-4a"]
    assert selected_ids("KS") == selected_ids() == ["KS-3a", "KS-3ax", "KS-30a", "KS-4a"]
    with pytest.raises(UsageError, match="KS-5: the registry has no such row"):
        selected_ids("KS-3", "KS-5")


def test_a_row_is_read():
    (row,) = parse_rows(QUESTIONS + ROW + EVIDENCE, "x.toml")
    assert (row.question, row.statement, row.is_claim) == ("which?", "so", False)
    (evidence,) = row.evidence
    assert evidence.expect == {"CausalOrder": ExpectedOutcome("violated", 6)}
    assert evidence.command == "precede check ks --property CausalOrder"


@pytest.mark.parametrize(
    ("text", "wrong"),
    [
        ("row = ", "x.toml: Invalid value"),
        (ROW, "row KS-3a: \\[questions\\] has no KS-3"),
        (QUESTIONS + ROW.replace('about = "ks"\n', ""), "about is missing"),
        (QUESTIONS + ROW.replace('"ks"', '"kss"'), "no model is called kss"),
        (QUESTIONS + ROW.replace("open", "true"), "the verdict is one of proved, holds up to"),
        (QUESTIONS + ROW + 'bound = "3"\n', "bound is not known"),
        (
            QUESTIONS + ROW + EVIDENCE.replace("check", "chek"),
            "evidence 1: run is a command that starts with one of check",
        ),
        (
            QUESTIONS + ROW + EVIDENCE.replace("violated 6", "violated: 6"),
            "evidence 1, CausalOrder: 'violated: 6' is no",
        ),
        (QUESTIONS + ROW + EVIDENCE.replace('{ CausalOrder = "violated 6" }', "{}"), "expect says what must be found"),
        (QUESTIONS + ROW + EVIDENCE + 'asks = { CausalOrder = "order" }\n', "'order' is none of causal order"),
    ],
)
def test_an_invalid_row_is_refused_with_its_location(text, wrong):
    with pytest.raises(SpecificationError, match=wrong):
        parse_rows(text, "x.toml")


@pytest.mark.parametrize("text", ["holds", "violated 6", "9", "not applicable", "?"])
def test_an_expectation_round_trips(text):
    expected = parse_expected(text)
    assert expected is not None and expected.text == text


def test_unknown_and_malformed_expectations_are_recognised():
    assert parse_expected("violated ?") == ExpectedOutcome("?")
    assert [parse_expected(text) for text in ("", "hold", "violated:", "violated 6 steps")] == [None] * 4


def test_the_registry_expects_something_of_every_run():
    unknown = [id for id, row in ROWS.items() if any(ExpectedOutcome("?") in e.expect.values() for e in row.evidence)]
    assert unknown == []


def test_a_verdict_other_than_open_has_a_run_that_decides_it():
    assert [id for id, row in ROWS.items() if not row.deciding and row.verdict != "open"] == []


def expected_verdict(row):
    """The verdict that follows from the row's expected outcomes. It must equal the registered verdict."""
    answers = [
        make_observation(evidence, name, expected.verdict)
        for evidence in row.deciding
        for name, expected in evidence.expect.items()
    ]
    return derive_verdict(row, answers)


def test_every_verdict_follows_from_what_the_evidence_is_expected_to_say():
    derived = {id: expected_verdict(row) for id, row in ROWS.items()}
    assert derived == {id: row.verdict for id, row in ROWS.items()}


def test_every_refuted_row_says_why_and_what_restores_it():
    """A refuted row must also have evidence for its repair, unless it says that nothing restores it."""
    refuted = {id: row for id, row in ROWS.items() if row.verdict == "refuted"}
    assert [id for id, row in refuted.items() if not (row.why and row.restores)] == []
    restored = {id: row for id, row in refuted.items() if not row.restores.startswith("nothing")}
    assert [id for id, row in restored.items() if not any(evidence.repair for evidence in row.evidence)] == []


def test_every_open_or_no_effect_row_says_what_was_tried():
    assert [id for id, row in ROWS.items() if row.verdict in ("open", "no effect") and not row.tried] == []


def test_every_non_default_variant_has_evidence_that_selects_it():
    """The row of a non-default variant must have deciding evidence whose command selects that variant."""
    variants = {id: row for id, row in ROWS.items() if not row.is_claim and not is_default(row)}
    assert [id for id, row in variants.items() if not any(id in e.run.split() for e in row.deciding)] == []


def is_default(row: RegistryRow) -> bool:
    """Return whether the row is the default variant of its model, or is not a variant of that model at all."""
    for name, (field, reading) in CATALOG[row.about.partition("@")[0]].readings().items():
        letter = row.id.removeprefix(name)
        if letter != row.id and letter in reading.variants:
            return field.default == letter
    return True
