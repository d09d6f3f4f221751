"""Tests of the session that runs the evidence for registry rows (claims and readings): shared explorations, differences
from the expected results, and interruption.

The model "ks" violates Minimality under the reading KS-2a. Evidence is a command with its expected results, such as
"violated 5" (a counterexample of 5 steps). `decide()` runs the evidence, and `carried` lists the evidence that was run,
with its outcomes.
"""

import json

import pytest

from precede.checker.cli import run
from precede.checker.papers import engine_tasks
from precede.checker.papers.loader import parse_rows
from precede.checker.support.errors import ConfigurationError
from tests.common.support.registry_sessions import session_of


def make_rows(*evidence, verdict="refuted", id="KS-2a"):
    text = f'[questions]\nKS-2 = "?"\n[[row]]\nid = "{id}"\nabout = "ks"\nstatement = "."\nverdict = "{verdict}"\n'
    return parse_rows(text + "".join(f"[[row.evidence]]\n{lines}\n" for lines in evidence), "x.toml")


MINIMALITY_EVIDENCE = 'run = "check ks --reading KS-2a --sends 3"\nexpect = { Minimality = "violated 5" }'


def test_differences_from_the_expected_results_are_listed():
    wrong = make_rows(MINIMALITY_EVIDENCE.replace("5", "4"), verdict="holds up to")
    (found,) = session_of(wrong).decide()
    assert found.differences() == [
        ("`check ks --reading KS-2a --sends 3`, Minimality", "violated 4", "violated 5"),
        ("verdict", "holds up to", "refuted"),
    ]


def test_the_verdict_is_always_compared_and_the_length_only_if_given():
    (found,) = session_of(make_rows(MINIMALITY_EVIDENCE.replace(" 5", ""))).decide()
    assert found.differences() == []
    (found,) = session_of(make_rows(MINIMALITY_EVIDENCE.replace("violated 5", "holds"), verdict="refuted")).decide()
    assert found.differences() == [("`check ks --reading KS-2a --sends 3`, Minimality", "holds", "violated 5")]


def test_rows_with_the_same_model_and_bounds_share_one_exploration(monkeypatch):
    explorations = []
    original = engine_tasks.model_check

    def counting(problem, on_progress):
        explorations.append(problem.properties)
        return original(problem, on_progress)

    monkeypatch.setattr(engine_tasks, "model_check", counting)
    other = 'run = "check ks --sends 3 --processes 3 --reading KS-2a"\nexpect = { CausalOrder = "holds" }'
    rows = [*make_rows(MINIMALITY_EVIDENCE), *make_rows(other, id="KS-2b")]
    first, second = session_of(rows).decide()
    assert explorations == [("Minimality", "CausalOrder")]
    assert (first.verdict, second.verdict) == ("refuted", "holds up to")
    assert list(first.carried[0].outcomes) == ["Minimality"]


def test_evidence_of_a_repair_does_not_affect_the_verdict():
    repair = 'run = "check ks --sends 2"\nexpect = { Minimality = "holds" }\nrepair = true'
    (found,) = session_of(make_rows(MINIMALITY_EVIDENCE, repair)).decide()
    assert (found.verdict, len(found.carried), found.aspects["exactness"]) == ("refuted", 2, "refuted")


def test_a_reading_has_no_effect_if_its_behaviour_equals_the_default():
    same = 'run = "behaviour ks --reading KS-14b --sends 2"\nexpect = { behaviour = "same" }'
    other = 'run = "behaviour ks --reading KS-6c --sends 2"\nexpect = { behaviour = "differs" }'
    (first,) = session_of(make_rows(same)).decide()
    (second,) = session_of(make_rows(other)).decide()
    assert (first.verdict, second.verdict) == ("no effect", "open")
    assert [d[0] for d in second.differences()] == ["verdict"]


@pytest.mark.parametrize(
    ("run", "wrong"),
    [
        ("check kss", "no model is called 'kss'"),
        ("check ks --sends x", "Invalid value for '--sends'"),
        ("check ks --reading SA-1a", "SA-1 is a reading of sa and sa-mixed, not of ks"),
        ("tlc --all KS-99", "no such run in tla/manifest.toml"),
        ("study jung", "no study is called jung"),
    ],
)
def test_an_invalid_command_is_reported_with_its_row(run, wrong):
    with pytest.raises(ConfigurationError, match=f"KS-2a, `{run}`: .*{wrong}"):
        list(session_of(make_rows(f'run = "{run}"\nexpect = {{ CausalOrder = "holds" }}')).decide())


def test_an_interrupt_keeps_the_rows_decided_so_far(monkeypatch, capsys):
    calls = []
    original = engine_tasks.model_check

    def interrupted(*arguments, **options):
        calls.append(1)
        if len(calls) > 1:
            raise KeyboardInterrupt
        return original(*arguments, **options)

    monkeypatch.setattr(engine_tasks, "model_check", interrupted)
    assert run(["claims", "KS-2a", "X-4a-gk", "--quick", "--json", "-"]) == 12  # the first row is refuted
    document = json.loads(capsys.readouterr().out)
    assert [row["id"] for row in document["rows"]] == ["KS-2a"]
    assert document["complete"] is False


def test_the_commands_compare_with_the_registry(capsys, monkeypatch):
    assert run(["claims", "KS-2a", "--quick", "--check"]) == 0
    assert "1 row, 0 differences" in capsys.readouterr().out
    monkeypatch.setattr(
        "precede.checker.papers.claim_check.load_registry", lambda: make_rows(MINIMALITY_EVIDENCE.replace("5", "4"))
    )
    assert run(["claims", "KS-2a", "--check"]) == 12
    assert "Minimality: expected violated 4, found violated 5" in capsys.readouterr().out


def test_a_row_with_skipped_evidence_has_no_verdict(capsys, monkeypatch):
    monkeypatch.setattr(
        "precede.checker.papers.claim_check.load_registry", lambda: make_rows(MINIMALITY_EVIDENCE, verdict="proved")
    )
    run(["claims", "KS-2a", "--quick", "--json", "-"])
    (row,) = json.loads(capsys.readouterr().out)["rows"]
    assert (row["verdict"], row["whole"], row["expected"]) == (None, False, "proved")


def test_the_refuting_run_is_written_with_its_scenario_and_picture(tmp_path, capsys):
    assert run(["claims", "KS-2a", "--quick", "--witnesses", str(tmp_path)]) == 12
    assert {file.name for file in tmp_path.iterdir()} == {"KS-2a.json", "KS-2a.txt", "KS-2a.svg"}
    assert run(["trace", "replay", str(tmp_path / "KS-2a.json")]) == 0
    capsys.readouterr()
    assert run(["claims", "KS-2a", "--witnesses", str(tmp_path / "none")]) == 153
