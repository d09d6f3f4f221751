"""Tests of `--reading`, which selects an interpretation of an ambiguous step by id (such as KS-2a), and its errors."""

import re

import pytest

from precede.checker.cli import run
from precede.checker.core.loading import load_model
from precede.checker.support.errors import UsageError


def test_a_reading_selects_the_field() -> None:
    loaded = load_model("jang", ["J-3a", "J-7d"])
    assert (loaded.readings["J-1"], loaded.readings["J-3"], loaded.readings["J-7"]) == ("a", "a", "d")
    assert (loaded.model.deletion, loaded.model.empty_tuples) == ("a", "d")  # type: ignore[attr-defined]


def test_ids_are_case_insensitive_and_may_be_repeated() -> None:
    assert load_model("ks", ["ks-2a", "KS-2A"]).readings["KS-2"] == "a"


@pytest.mark.parametrize(
    ("model", "reading", "says"),
    [
        ("jang", "J-3z", "J-3 has no variant 'z' (a: during the loop, with the pairs in any order; b: after the loop)"),
        ("jang", "J-3", "which variant of J-3? (a: during the loop"),
        ("sa", "SA-11own", "which variant of SA-11own? (a: no; b: yes)"),
        ("sa", "SA-11other", "SA-11 has no variant 'other' (a: the one of the lowest process id"),
        ("ks", "J-3a", "J-3 is a reading of jang, not of ks"),
        ("ks", "KS-222a", "there is no reading KS-222: did you mean KS-2?"),
        ("ks", "Q-7a", "there is no reading Q-7: ks has KS-2, KS-10, KS-16"),
        ("ks", "nonsense", "write the id and the letter, such as KS-2a"),
        ("ks", "KS-3b", "KS-3 is a reading of ks-lookahead, not of ks"),
        ("rst", "GK-1a", "GK-1 is a reading of gk, not of rst"),
        ("ks", "GK-19a", "GK-19 is a reading of rst and gk, not of ks"),
        ("ks", "X-5b", "X-5 is a reading of rst and prs, not of ks"),
        ("rst", "KS-2a", "KS-2 is a reading of ks, ks-hardware, ks-lookahead, "),
        ("ses", "PRS-3b", "PRS-3 is a reading of prs, not of ses"),
        ("null", "Q-7a", "there is no reading Q-7: null has no readings"),
    ],
)
def test_an_invalid_reading_is_refused_with_a_hint(model: str, reading: str, says: str) -> None:
    with pytest.raises(UsageError, match=re.escape(says)) as caught:
        load_model(model, [reading])
    assert str(caught.value).startswith(f"--reading {reading}: ")


@pytest.mark.parametrize(("reading", "id"), [("X-4a", "X-4"), ("x-2b", "X-2"), ("KS-33b", "KS-33")])
def test_an_id_that_is_not_a_reading_points_to_the_claims_command(
    reading: str, id: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["check", "ks", "--reading", reading]) == 2
    pointed = f"{id} is not a reading of a model: `precede claims {id}` decides it"
    assert pointed in capsys.readouterr().err


def test_two_variants_of_one_reading_exclude_each_other() -> None:
    with pytest.raises(UsageError, match="KS-2 is already a; choose one variant"):
        load_model("ks", ["KS-2a", "KS-2b"])
