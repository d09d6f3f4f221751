"""Tests of the rules for calling a paper's claim refuted: the paper itself was read, the claim is wrong as stated, and
a test that uses no code of precede reproduces the refutation.

Each claim is a row of the registry. `about` names its model, `sense` says in what sense it fails, and `derivation` is
the file of its independent test. A claim is second-hand if it rests on a paper known only through other papers.
"""

import re
from pathlib import Path

import pytest

from precede.checker.papers.loader import load_registry, parse_rows
from precede.checker.papers.row_markdown import describe_assumptions
from precede.checker.papers.rules import Observation, derive_verdict
from precede.checker.papers.sources import describe_sources, is_second_hand

ROOT = Path(__file__).parents[2]
CLAIMS = {row.id: row for row in load_registry() if row.is_claim}
REFUTED = {id: row for id, row in CLAIMS.items() if row.verdict == "refuted"}


def make_claim(id: str, about: str, more: str = ""):
    (row,) = parse_rows(f'[[row]]\nid = "{id}"\nabout = "{about}"\nstatement = "."\nverdict = "open"\n{more}', "x.toml")
    return row


@pytest.mark.parametrize(
    ("row", "verdict"),
    [
        (make_claim("C-KS-X", "ks"), "refuted"),
        (make_claim("C-J-X", "jang", 'compares = ["rst"]'), "refuted"),
        (make_claim("C-J-X", "jang", 'compares = ["prs"]'), "open"),
        (make_claim("C-KS-X", "mattern-fuenfrocken"), "open"),
        (make_claim("C-B-X", "rst"), "open"),
        (make_claim("C-B-X", "prs"), "open"),
    ],
)
def test_a_claim_known_only_second_hand_is_never_refuted(row, verdict):
    """Each case has a claim, and its verdict after a violation is found. The verdict stays "open" if the claim is about
    a second-hand model, or `compares` with one."""
    for engine, found in (("check", "violated"), ("prove", "refuted"), ("study", "violated")):
        assert derive_verdict(row, [Observation("CausalOrder", engine, found)]) == verdict


def test_no_refuted_claim_in_the_registry_is_second_hand():
    assert [id for id, row in REFUTED.items() if is_second_hand(row)] == []


def test_every_claim_says_what_was_read():
    assert [id for id, row in CLAIMS.items() if not describe_sources(row)] == []


def test_a_verdict_that_depends_on_the_reading_says_which_one_it_is():
    depending = {id: row for id, row in CLAIMS.items() if row.sense == "depends on the reading"}
    explained_ids = [
        id
        for id, row in depending.items()
        if row.reading and f"our reading: {row.reading}" in describe_assumptions(row)
    ]
    assert explained_ids == list(depending) != []


def test_a_claim_is_refuted_only_where_it_is_wrong_as_stated():
    assert {row.sense for row in REFUTED.values()} == {"wrong as stated"}


@pytest.mark.parametrize("id", REFUTED)
def test_every_refutation_is_reproduced_without_code_of_precede(id):
    text = (ROOT / REFUTED[id].derivation).read_text()
    imported = set(re.findall(r"^(?:from|import) (\w+)", text, re.MULTILINE))
    assert imported <= {"__future__", "dataclasses", "typing", "pytest"}
    name = id.replace("-", "_")
    assert re.search(rf"^def test_{name}_|^def test_{name[:-2]}\w*_and_{name[-2:]}_", text, re.MULTILINE)
