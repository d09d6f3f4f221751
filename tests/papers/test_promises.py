"""`--property paper`, and what the verdicts on a paper's algorithm say that they are about."""

import re
import shlex
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from precede.checker.core.claims import list_promises
from precede.checker.core.loading.digest import MODELS_FOLDER
from precede.checker.papers.loader import load_registry
from precede.models.gk import GK, GKAlgorithm
from precede.models.jang import JangAlgorithm
from precede.models.ks import KSAlgorithm
from precede.models.sa import SAAlgorithm

CASES = Path(__file__).parents[1] / "cases" / "papers"
VARIANTS = CASES / "variants.py"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "bound", "claim", "statement"),
    [
        ("NeverPurges", {"sends": 2}, "C-KS-L7", "Lemma 7: an empty entry of i"),
        ("NoExtras", {"sends": 3, "set": "K=2"}, "C-SA-SZ", "messages have a size of O(K)"),
        ("AlwaysWaits", {"sends": 2}, "C-GK-FC-local", "Section 3.4: the algorithm orders independent messages only"),
        ("FoldsInSend", {"sends": 2}, "C-GK-FC-local", "Section 3.4"),
        ("NoExtras", {"sends": 2, "set": "K=2"}, "C-SA-SZ-state", "Section 3: a process allows at most K"),
        ("WaitsForBoth", {"sends": 2}, "C-GK-FC-local", "Section 3.4"),
    ],
)
def test_a_safe_variant_that_misses_the_point_of_its_paper_fails_with_its_statement(variant, bound, claim, statement):
    assert precede.check(f"{VARIANTS}:{variant}", **bound).holds
    result = precede.check(f"{VARIANTS}:{variant}", property="paper", **bound)
    text = " ".join(str(result).split())
    assert result.exit_code == 12 and claim in text.partition(";")[0] and f"the paper says: {statement}" in text


@pytest.mark.slow
@pytest.mark.parametrize("algorithm", [KSAlgorithm, JangAlgorithm, GKAlgorithm, SAAlgorithm])
def test_an_unchanged_algorithm_keeps_its_promises_in_long_runs_too(algorithm):
    mine = type("Mine", (algorithm,), {"title": "mine", "source": "my thesis"})
    result = precede.check(mine, property="paper", search="directed", processes=4, sends=10, runs=40)
    assert result.exit_code == 3, result


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "options", "claim"),
    [
        ("sa", {"set": "K=1", "sends": 2}, "C-SA-SZ"),
        ("jang", {"self": "network", "processes": 2, "sends": 3}, "C-J-B1-msg"),
    ],
)
def test_a_promise_outside_its_assumptions_is_checked_only_if_it_is_named(model, options, claim):
    result = precede.check(model, property="paper", **options)
    assert result.holds and f"{claim} was not checked, since it assumes" in str(result)
    assert precede.check(model, property=["paper", claim], **options).exit_code == 12


@pytest.mark.slow
@pytest.mark.samples
def test_no_run_is_sampled_with_more_processes_than_the_threshold_allows():
    result = precede.check(f"{VARIANTS}:Highest", property="paper", set="K=2", sends=2, strict=True)
    assert result.holds and result.json["beyond"]["failure"] is None


@pytest.mark.slow
def test_a_check_says_if_the_registry_has_no_promise_for_the_model():
    assert "adds no lemma and no bound" in str(precede.check("sa-mixed", property="paper", sends=2))


@pytest.mark.slow
def test_a_promise_that_needs_a_reading_is_checked_only_under_it():
    with_vectors, printed = list_promises(GK(vectors="c")).keys(), list_promises(GK()).keys()
    assert (with_vectors - printed, printed - with_vectors) == (
        {
            "C-GK-FC",
            "C-GK-PR1",
        },
        {"C-GK-SZ"},
    )
    assert not {"C-GK-L1", "C-GK-L3", "C-GK-L4"} & printed  # refuted


@pytest.mark.slow
def test_a_renamed_copy_has_the_promises_and_the_threshold_of_its_original(tmp_path):
    text = (
        (MODELS_FOLDER / "sa.py").read_text("utf-8").replace("SAAlgorithm", "Mine").replace('title = "', 'title = "A')
    )
    (tmp_path / "mine.py").write_text(text, "utf-8")
    result = precede.check(f"{tmp_path / 'mine.py'}:Mine", property="paper", sends=2)
    assert result.holds and "C-SA-SZ" in result and result.json["settings"] == ["K=3"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "dests"),
    [
        ("sa", "unicast"),
        ("sa", "broadcast"),
        ("sa-mixed", "unicast"),
        (MODELS_FOLDER / "one_page/sa.py", "unicast"),
    ],
    ids=lambda value: Path(value).name,
)
def test_a_check_without_extra_messages_prints_a_command_that_has_some(model, dests, capsys):
    command = re.search("reach the threshold: precede (.*)", str(precede.check(model, dests=dests, sends=1)))[1]
    assert run(shlex.split(command)) == 0
    assert not re.search("never executed: .*x2|no extra message was sent", capsys.readouterr().out)


@pytest.mark.slow
def test_minimality_without_facts_says_in_its_verdict_that_it_is_not_optimality():
    result = precede.check(f"{CASES / 'matrix.py'}:Matrix", sends=3, property="Minimality")
    restriction, unchecked = result.json["restrictions"]
    assert unchecked == "Integrity was not checked"
    assert result.holds and "is not the optimality" in restriction and restriction in str(result).splitlines()[1]


@pytest.mark.slow
@pytest.mark.parametrize(("step", "verdict"), [("CI[k, t] & CI_m[k, t]", "holds"), ("CI[k, t]", "violated")])
def test_the_page_of_jang_is_optimal_only_with_r6(step, verdict, tmp_path):
    page = (MODELS_FOLDER / "one_page" / "jang.py").read_text("utf-8")
    (tmp_path / "page.py").write_text(page.replace("CI[k, t] & CI_m[k, t]", step), "utf-8")
    result = precede.check(tmp_path / "page.py", sends=3, property="Minimality")
    assert result.verdict == verdict and "no facts" not in result


@pytest.mark.slow
def test_the_proof_of_a_claim_names_that_of_the_python_code():
    proofs = precede.prove_claims("C-SA-P1", seeds=1)
    assert "a separate encoding of the paper" in str(proofs) and "`precede prove sa`" in str(proofs)
    assert proofs.as_json()["claims"][0]["model_command"] == "precede prove sa"


@pytest.mark.slow
def test_an_attempt_at_a_proof_names_repaired_readings_and_parameters():
    text = str(precede.prove("gk", sends=1, time_limit=0.01))
    assert "reading: GK-3b counts all copies" in text and "parameter: only for internal_events=0" in text


@pytest.mark.parametrize("id", ["C-KS-T4", "C-KS-T5", "C-KS-T7", "C-J-T1", "C-J-T2", "C-GK-T1", "C-SA-T4", "C-SA-T6"])
def test_a_main_theorem_rests_on_the_proof_of_the_python_code_too(id):
    (row,) = (row for row in load_registry() if row.id == id)
    assert any(evidence.run.startswith(f"prove {row.about} ") for evidence in row.deciding)


@pytest.mark.parametrize("command", ["list ks", "claims ks --list"])
def test_a_list_says_recorded_and_has_the_theorems_before_lemmas_and_readings(command, capsys):
    assert run(command.split()) == 0
    text = capsys.readouterr().out
    assert text.index("recorded") < text.index("Theorem 4") < text.index("C-KS-L1") < text.index("KS-2a")


def test_the_files_from_which_promises_are_read_hold_exactly_the_claims():
    assert list(load_registry("claims_*.toml")) == [row for row in load_registry() if row.is_claim]
