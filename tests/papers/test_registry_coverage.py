"""Tests that the registry of the papers' claims and readings is complete: it has every entry of `reference.toml`, and
every variant that a model offers.

Ids of claims start with "C-". The registry has one row for each claim and each variant.
"""

import tomllib
from pathlib import Path

from precede.checker.papers.loader import load_registry
from precede.models.catalog import CATALOG

REFERENCE = tomllib.loads((Path(__file__).parent / "reference.toml").read_text())
IDS = [row.id for row in load_registry()]


def is_registered(id: str) -> bool:
    """Return whether the registry has this id, alone or with a suffix for a model or case (X-4a-gk for X-4a)."""
    return any(own == id or (own.startswith(id) and not own[len(id)].isdigit()) for own in IDS)


def test_the_reference_has_the_expected_number_of_rows():
    assert len(REFERENCE["claims"]) == len(set(REFERENCE["claims"])) == 84
    assert len(REFERENCE["readings"]) == 135
    assert sum(len(letters) or 1 for letters in REFERENCE["readings"].values()) == 355


def test_every_claim_of_the_reference_is_in_the_registry():
    assert [id for id in REFERENCE["claims"] if not is_registered(id)] == []


def test_every_variant_of_the_reference_is_in_the_registry():
    variant_ids = [row + letter for row, letters in REFERENCE["readings"].items() for letter in letters or [""]]
    assert [id for id in variant_ids if not is_registered(id)] == []


def test_every_variant_of_a_model_is_in_the_registry():
    """A variant may also be part of a compound row: KS-25ax combines the variants KS-25a and KS-25ownx."""
    offered = {
        (id, letter) for model in CATALOG.values() for id, (_, reading) in model.readings().items()
        for letter in reading.variants
    }  # fmt: skip
    assert (
        sorted(id + letter for id, letter in offered if not is_registered(id + letter) and not in_compound(id, letter))
        == []
    )


def in_compound(id: str, letter: str) -> bool:
    """Return whether the evidence of some row selects this variant."""
    return any(f"{id}{letter}" in evidence.run.split() for row in load_registry() for evidence in row.evidence)


def test_every_row_is_one_of_the_reference_or_of_a_model():
    rows = {"C-GK-KS", "C-KS-ENC", "C-SA-PHASES", "C-SA-MIXED"}  # suggestions of the papers that we worked out
    rows |= {"C-KS-AVG", "C-GK-RARE"}  # expectations of the papers that we measured
    rows |= {*REFERENCE["claims"], *REFERENCE["readings"], *(id for m in CATALOG.values() for id in m.readings())}
    rows |= {"C-HB-", "C-CY-", "C-IB-", "CY-5", "IB-4"}  # the algorithms of 2026 are newer than the reference
    assert [id for id in IDS if not any(id.startswith(row) for row in rows)] == []
