"""Tests of the rules that derive the verdict on a claim or reading from the results of its checks and proofs.

The verdict "holds up to" means that it holds within the checked bounds, and "no effect" that a reading behaves like the
default. An aspect is a group of properties, such as "delivery". The model "ks" claims Minimality and "rst" does not, so
a violation of it refutes only the former.
"""

import pytest

from precede.checker.papers.rows import RegistryRow
from precede.checker.papers.rules import Observation, derive_aspect_verdicts, derive_verdict

CLAIM = RegistryRow("C-KS-T4", "ks", "", "proved", ())
READING = RegistryRow("KS-2a", "ks", "", "refuted", ())
OF_RST = RegistryRow("RST-2c", "rst", "", "holds up to", ())


def check_result(name, verdict):
    return Observation(name, "check", verdict)


def proof_result(name, verdict):
    return Observation(name, "prove", verdict)


def search_result(name, verdict):
    return Observation(name, "seek", verdict, is_search=True)


def comparison_result(name, verdict):
    return Observation(name, "compare", verdict)


@pytest.mark.parametrize(
    ("row", "answers", "verdict"),
    [
        (CLAIM, [proof_result("C-KS-T4", "proved"), check_result("CausalOrder", "holds")], "proved"),
        (CLAIM, [proof_result("C-KS-T4", "open"), check_result("CausalOrder", "holds")], "holds up to"),
        (CLAIM, [proof_result("C-KS-T4", "open")], "open"),
        (CLAIM, [proof_result("C-KS-T4", "refuted"), check_result("CausalOrder", "holds")], "refuted"),
        (CLAIM, [proof_result("C-KS-T4", "proved"), check_result("CausalOrder", "violated")], "refuted"),
        (CLAIM, [check_result("CausalOrder", "incomplete")], "open"),
        (CLAIM, [check_result("CausalOrder", "holds"), check_result("Delivery", "incomplete")], "open"),
        (CLAIM, [], "open"),
        (READING, [check_result("Minimality", "violated"), check_result("CausalOrder", "holds")], "refuted"),
        (OF_RST, [check_result("Minimality", "violated"), check_result("CausalOrder", "holds")], "holds up to"),
        (OF_RST, [check_result("CausalOrder", "not applicable")], "open"),
        (
            READING,
            [
                comparison_result("deliveries", "same"),
                comparison_result("facts", "same"),
                check_result("CausalOrder", "holds"),
            ],
            "no effect",
        ),
        (
            READING,
            [
                comparison_result("deliveries", "same"),
                comparison_result("facts", "differs"),
                check_result("CausalOrder", "holds"),
            ],
            "holds up to",
        ),
        (
            READING,
            [
                comparison_result("deliveries", "same"),
                comparison_result("facts", "same"),
                check_result("CausalOrder", "violated"),
            ],
            "refuted",
        ),
        (READING, [comparison_result("facts", "same")], "open"),
        (READING, [Observation("behaviour", "behaviour", "same")], "no effect"),
        (READING, [Observation("behaviour", "behaviour", "differs")], "open"),
        (READING, [comparison_result("deliveries", "same"), proof_result("J-14", "proved")], "proved"),
        (READING, [comparison_result("facts", "holds"), comparison_result("bytes", "violated")], "refuted"),
        (READING, [Observation("units", "sizes", "measured")], "holds up to"),
        (READING, [search_result("CausalOrder", "incomplete"), check_result("CausalOrder", "holds")], "holds up to"),
        (READING, [search_result("CausalOrder", "incomplete")], "open"),
        (READING, [search_result("CausalOrder", "violated"), check_result("CausalOrder", "holds")], "refuted"),
    ],
)
def test_the_verdict_follows_from_the_observed_results(row, answers, verdict):
    """Each case has a registry row, the results that its evidence gave (`answers`), and the verdict that must follow.
    `search_result` stands for a guided random search, which can find a violation but never exclude one."""
    assert derive_verdict(row, answers) == verdict


def test_a_row_can_name_the_properties_that_decide_it():
    answers = [check_result("CausalOrder", "violated"), check_result("Delivery", "holds")]
    assert derive_verdict(READING, answers) == "refuted"
    assert derive_verdict(RegistryRow("KS-2a", "ks", "", "", (), claimed=("Delivery",)), answers) == "holds up to"


def test_every_aspect_has_its_own_verdict():
    answers = [
        check_result("CausalOrder", "holds"), proof_result("C-KS-T4", "proved"), check_result("Delivery", "incomplete"),
        check_result("Minimality", "violated"), Observation("C-KS-S4", "check", "holds"),
        comparison_result("bytes", "differs"),
    ]  # fmt: skip
    assert derive_aspect_verdicts(answers) == {
        "causal order": "proved", "delivery": "open", "exactness": "refuted", "false waits": None,
        "size bound": "holds up to",
    }  # fmt: skip
    assert derive_aspect_verdicts([search_result("CausalOrder", "incomplete")])["causal order"] == "open"
    assert (
        derive_aspect_verdicts([search_result("Delivery", "incomplete"), check_result("Delivery", "holds")])["delivery"]
        == "holds up to"
    )
    assert derive_aspect_verdicts([Observation("C-KS-SC-SYNC", "prove", "proved")])["size bound"] is None
    assert derive_aspect_verdicts([Observation("C-X", "check", "violated", "false waits")])["false waits"] == "refuted"
