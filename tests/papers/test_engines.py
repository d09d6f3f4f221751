"""Tests of every kind of evidence that a registry row can name (check, seek, compare, prove, TLC and others): the
results of each, and the bound that it reports.

A row is a claim of a paper or a reading (one interpretation of an ambiguous step). Its evidence is a list of commands
with expected results; "violated 4" means a counterexample of 4 steps. `decide()` runs the evidence, and `carried` lists
the evidence that was run, with its outcomes.
"""

import pytest

from precede.checker.cli.evidence import build_task
from precede.checker.papers.loader import load_registry, parse_rows
from precede.checker.papers.rows import EVIDENCE_COMMANDS
from precede.checker.support.errors import ConfigurationError
from tests.common.support.java import needs_java
from tests.common.support.registry_sessions import session_of

BOUND_TEXT = "3 processes with at most {} multicasts, unordered channels, no self-addressed messages"
RUNS = {
    "check": ("check rst --reading RST-1b --sends 2", {"CausalOrder": "violated 4", "Delivery": "holds"}, 2),
    "walks": (
        "check rst --search random --walks 20 --sends 2", {"CausalOrder": "incomplete"}, "20 random walks, seed 0, of ",
    ),
    "seek": (
        "check rst --search directed --reading RST-1b --sends 3 --runs 200",
        {"CausalOrder": "violated 4"}, "200 directed runs, ",
    ),
    "compare": ("compare rst rst --reading-b RST-2c --sends 2", {"deliveries": "same", "bytes": "same"}, 2),
    "two": ("compare ks jang --sends 2", {"facts": "holds", "bytes": "violated 1"}, 2),
    "behaviour": ("behaviour rst --reading RST-1b --sends 2", {"behaviour": "differs"}, 2),
    "sizes": ("check rst --sizes --sends 2", {"units": "9", "bytes": "36", "signal units": "not applicable"}, 2),
    "prove": ("prove", {"C-SA-P1": "proved"}, None),
    "bounded": (
        "check rst --engine z3 --reading RST-1b --steps 4",
        {"CausalOrder": "violated 4"}, "runs of at most 4 steps of ",
    ),
    "minimal": ("minimal ks --sends 1", {"minimal": "holds"}, None),
}  # fmt: skip
"""For each case: the command, its expected results, and its bound (a number of sends, the start of the text, or
None)."""


def make_row(run, expect, more=""):
    expected_toml = ", ".join(f'"{name}" = "{text}"' for name, text in expect.items())
    text = '[[row]]\nid = "C-X"\nabout = "ks"\nstatement = "."\nverdict = "open"\n'
    (row,) = parse_rows(f'{text}[[row.evidence]]\nrun = "{run}"\nexpect = {{ {expected_toml} }}\n{more}', "x.toml")
    return row


@pytest.mark.slow
@pytest.mark.parametrize("name", RUNS)
def test_an_engine_gives_the_expected_results_at_the_announced_bound(name):
    run, expect, bound = RUNS[name]
    row = make_row(run, expect)
    known = build_task(row, row.evidence[0]).bound
    if isinstance(bound, int):
        assert known == BOUND_TEXT.format(bound)
    elif isinstance(bound, str):
        assert known.startswith(bound)
    (found,) = session_of([row]).decide()
    assert {name: outcome.text for name, outcome in found.carried[0].outcomes.items()} == expect
    assert found.carried[0].result.bound == known


def test_every_engine_is_tried():
    """A study needs Spark for minutes, so it is left to `precede claims --all --check`."""
    assert any(evidence.engine == "study" for row in load_registry() for evidence in row.evidence)
    assert {run.split()[0] for run, _, _ in RUNS.values()} | {"tlc", "study"} == set(EVIDENCE_COMMANDS)


def test_a_proof_of_an_unknown_claim_is_refused():
    with pytest.raises(ConfigurationError, match="C-X, `prove`: c-ks-l99 is not among the claims"):
        list(session_of([make_row("prove", {"C-KS-L99": "proved"})]).decide())


def test_a_failing_run_is_reported_and_the_others_continue():
    rows = [make_row("compare gk rst", {"deliveries": "holds"}), make_row("check rst --sends 1", {"Delivery": "holds"})]
    failed, decided = session_of(rows).decide()
    assert failed.differences() == [("`compare gk rst`, deliveries", "holds", "failed")]
    assert "semantic dependencies" in failed.carried[0].outcomes["deliveries"].explanation
    assert (failed.verdict, decided.verdict) == ("open", "holds up to")


def test_against_names_the_model_for_a_behaviour_comparison():
    same = make_row("behaviour rst --reading RST-1b --sends 2", {"behaviour": "same"},
                  'against = "rst --reading RST-1c --sends 2"')  # fmt: skip
    (found,) = session_of([same]).decide()
    assert found.carried[0].outcomes["behaviour"].text == "same"
    two = make_row("behaviour rst --sends 2", {"behaviour": "holds"}, 'against = "oracle --sends 2"')
    (found,) = session_of([two]).decide()
    assert (found.carried[0].outcomes["behaviour"].text, found.verdict) == ("holds", "holds up to")
    with pytest.raises(ConfigurationError, match="the two sides are the same"):
        list(session_of([make_row("behaviour rst --sends 2", {"behaviour": "same"})]).decide())
    with pytest.raises(ConfigurationError, match="the two sides have different bounds"):
        list(
            session_of(
                [make_row("behaviour rst --sends 2", {"behaviour": "same"}, 'against = "rst --sends 1"')]
            ).decide()
        )


def test_a_scenario_is_found_from_wherever_precede_is_called(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run = "check chains-two --scenario proofs/scripts/chain_of_three.txt"
    (found,) = session_of([make_row(run, {"CausalOrder": "violated 6"})]).decide()
    assert found.carried[0].outcomes["CausalOrder"].text == "violated 6"
    assert found.carried[0].result.bound.startswith("scenario chain_of_three: ")


@pytest.mark.external
@needs_java
def test_tlc_evidence_runs_an_entry_of_the_manifest():
    """The manifest, tla/manifest.toml, lists named TLC runs."""
    (found,) = session_of([make_row("tlc --all SES-3c", {"Delivery": "violated 1"})]).decide()
    assert found.carried[0].outcomes["Delivery"].text == "violated 1"


def test_without_java_tlc_decides_nothing(without_java):
    (found,) = session_of([make_row("tlc --all SES-3c", {"Delivery": "violated 1"})]).decide()
    assert (found.verdict, found.carried[0].outcomes["Delivery"].text) == ("open", "incomplete")
    assert "Java" in found.carried[0].result.stopped
