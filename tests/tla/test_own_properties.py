"""TLC and precede agree on the user's own properties, which are translated together with the model."""

import re
from functools import partial
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from precede.checker.core.problem_options import build_problem
from precede.checker.support.errors import SpecificationError
from precede.checker.tlc.cross_check.specification import generate_modules
from tests.common.support.java import needs_java

CASES = Path(__file__).parents[1] / "cases" / "tla" / "lemmas"
WINDOW, LEMMAS = f"{CASES}/window.py:Windowed", CASES / "lemmas.py"
TRUE = (
    "one_head_per_sender", "heads_are_earlier", "applied_counts_the_past", "applied_grows", "a_send_leaves_one_head",
    "acknowledged_is_applied", "all_agree_in_the_end",
)  # fmt: skip
FALSE = {
    "wrongly_one_head": 3, "wrongly_no_second_acknowledgement": 4, "wrongly_only_messages_change_a_state": 3,
    "wrongly_in_step": 2, "wrongly_one_order": 4, "wrongly_nothing_is_required": 3, "wrongly_one_head_in_the_end": 10,
}  # fmt: skip
"""The steps of a shortest counterexample."""
IN_CI = ("wrongly_no_second_acknowledgement", "wrongly_only_messages_change_a_state", "wrongly_one_order")


def name(*lemmas: str) -> list[str]:
    return [f"{LEMMAS}:{lemma}" for lemma in lemmas]


def translate(model: str, *properties) -> str:
    (text,) = generate_modules(build_problem(model, 3, 2, properties=properties)).values()
    return text


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(
    ("lemmas", "states"),
    [(TRUE, 670), pytest.param(["deliveries_are_in_the_past"], 778, marks=pytest.mark.release_only)],
    ids=["all kinds", "deliveries"],
)
def test_both_confirm_the_true_lemmas(lemmas, states):
    result = precede.tlc(WINDOW, sends=2, property=name(*lemmas))
    assert result.holds and (result.precede.distinct_states, result.tlc.distinct_states) == (states, states)
    assert {f"Property_{lemma}" for lemma in lemmas} <= {*result.tlc.invariants, *result.tlc.steps}


@needs_java
@pytest.mark.external
@pytest.mark.parametrize(
    "lemma", [one if one in IN_CI else pytest.param(one, marks=pytest.mark.release_only) for one in FALSE]
)
def test_both_refute_a_false_lemma_in_as_many_steps(lemma):
    result = precede.tlc(WINDOW, sends=2, property=name(lemma))
    assert (result.exit_code, result.agree, result.replay.outcome) == (12, True, "there")
    assert ([result.tlc.violated_property], result.tlc.trace_length) == (name(lemma), FALSE[lemma])


@needs_java
@pytest.mark.external
def test_a_step_that_changes_nothing_counts_for_tlc_too():
    result = precede.tlc(f"{LEMMAS}:Polling", processes=2, sends=1, property=name("wrongly_every_step_counts"))
    assert (result.exit_code, result.agree, result.tlc.trace_length) == (12, True, 3)


@needs_java
@pytest.mark.external
@pytest.mark.release_only
def test_a_built_in_model_takes_a_partial_and_a_lambda():
    def at_most(limit, model, packet):
        return model.control_units(packet) <= limit

    result = precede.tlc("ks", sends=2, property=[lambda state: state.clock <= 2, partial(at_most, 1)])
    assert (result.exit_code, result.agree, result.tlc.violated) == (12, True, "Property_at_most")


@needs_java
@pytest.mark.external
def test_a_written_module_has_the_constants_and_the_properties_of_check(tmp_path):
    assert run(["tlc", WINDOW, "--sends=1", f"--write-spec={tmp_path}"]) == 0
    text, config = ((tmp_path / f"WindowedModel.{suffix}").read_text() for suffix in ("tla", "cfg"))
    assert "\nWINDOW == 4\n" in text and re.search(r">=\s+WINDOW\b", text)
    assert re.search(r"INVARIANTS\s+TypeOK\s+CausalOrder\s+NotStuck\s+Integrity\s", config)


@needs_java
@pytest.mark.external
@pytest.mark.release_only
def test_a_written_module_checks_the_lemmas_by_itself_and_as_the_users_module(tmp_path):
    lemmas, file = name("applied_grows", "wrongly_one_head"), tmp_path / "WindowedModel.tla"
    assert precede.tlc(WINDOW, sends=2, property=lemmas, write_spec=tmp_path).exit_code == 0
    alone = precede.tlc(file, messages="none")
    assert (alone.failure.name, alone.properties) == ("Property_wrongly_one_head", ("Property_applied_grows",))
    assert precede.tlc(WINDOW, sends=2, property=lemmas[:1], spec=file).holds


def test_a_users_module_without_the_formula_is_refused(tmp_path, capsys):
    (file := tmp_path / "WindowedModel.tla").write_text(translate(WINDOW))
    assert run(["tlc", WINDOW, "--sends=1", f"--spec={file}", "--property", *name("applied_grows")]) == 2
    assert "define Property_applied_grows in WindowedModel.tla" in capsys.readouterr().err


def test_the_past_of_a_signal_is_refused_with_its_line():
    with pytest.raises(SpecificationError, match=r"lemmas.py, line \d+: the past of a signal has no counterpart"):
        translate(WINDOW, *name("reads_the_past_of_a_signal"))


def test_a_named_index_counts_from_the_end_if_it_is_negative(tmp_path):
    text = "LAST, TWO = -1, 2\ndef ends(states):\n    return states[LAST] != states[-TWO] != states[TWO - 5]\n"
    (file := tmp_path / "ends.py").write_text(text)
    assert re.findall(r"states\[(.*?)\]", translate(f"{LEMMAS}:Polling", f"{file}:ends")) == [
        "Len(states)", "Len(states) - 1", "Len(states) - 1", "Len(states) - 2",
    ]  # fmt: skip
