"""A plain `precede tlc MODEL` compares states, and so finds mutations that change no verdict and no count."""

import inspect
from pathlib import Path

import pytest

import precede
from precede.checker.core.loading.digest import MODELS_FOLDER
from precede.checker.core.tla_specs import read_module
from precede.checker.tlc.common.values import parse_state
from precede.checker.tlc.cross_check import job
from precede.checker.tlc.cross_check.dict_forms import DictForms
from precede.checker.tlc.cross_check.python_values import map_value
from tests.common.support.tla_runs import needs_java
from tests.tla.test_spec_mutants import mutate_specification

CASES = Path(__file__).parents[1] / "cases" / "papers"
MUTATIONS = {
    "P1": ("ks", None, "O_M = self.purged(O_M)  # SND(2) purge", "pass", 3),
    "P2": ("ks", None, "D & O_M.get(st, D)", "D | O_M.get(st, D)", 4),
    "P3": ("jang", None, "CI = self.pruned(CI, before)  # R9", "pass", 3),
    "P4": ("sa", None, "return None  # x3", "pass", 5),
    "T1": ("ks", "KSLog", "LogAfterSend(L, M) == Purge(", "LogAfterSend(L, M) == (", 1),
    "T2": ("jang", "Jang", "ELSE t <= last", "ELSE t <= last + 1", 3),
    "T3": ("gk", "GK", "PREV |-> Cellwise(Larger, PREV[j], SP)", "PREV |-> PREV[j]", 3),
    "T4": ("jang", "Jang", 'D == IF J_10 = "c" THEN M.dests ELSE M.dests \\ {i}', "D == M.dests", 2),
}
"""The model, the TLA+ module (None for the Python file), the old and the new text, and the first step that differs."""
OPTIONS = {"P1": {"sends": 3, "property": "CausalOrder"}, "P4": {"sends": 3, "dests": "unicast", "set": "K=1"}}


def cross_check_mutant(name, monkeypatch):
    model, module, old, new, step = MUTATIONS[name]
    if module:
        mutate_specification(monkeypatch, module, old, new)
    else:  # the loader compiles a built-in model from this text
        read = inspect.getsource
        monkeypatch.setattr(inspect, "getsource", lambda item: read(item).replace(old, new, 1))
    result = precede.tlc(model, **OPTIONS.get(name, {"sends": 2}))
    assert result.exit_code == 1 and str(result).startswith(f"disagree at step {step},"), result
    return result


@needs_java
@pytest.mark.external
@pytest.mark.sample(1, always=["P3"])
@pytest.mark.parametrize("name", MUTATIONS)
def test_a_mutation_is_found_with_its_first_differing_step(name, monkeypatch):
    cross_check_mutant(name, monkeypatch)


@needs_java
@pytest.mark.external
@pytest.mark.sample(1)
@pytest.mark.parametrize(("name", "differs_with_one_send"), [("T1", True), ("T2", False)])
def test_a_large_bound_has_its_states_compared_in_a_smaller_one(name, differs_with_one_send, monkeypatch):
    monkeypatch.setattr(job, "COMPARED_STATES", 100)
    result = cross_check_mutant(name, monkeypatch)
    assert (result.as_json()["state_sets"]["sends"], result.state_sets.differ) == (1, differs_with_one_send)
    assert "states compared for 3 processes with at most 1 multicast" in str(result)


@needs_java
@pytest.mark.external
@pytest.mark.sample(1)
@pytest.mark.parametrize(("increment", "expected"), [(1, "484 in both, 0 only"), (2, "got[2][1] is 1 in Python and 2")])
def test_a_users_module_may_have_functions_for_dicts(increment, expected, tmp_path):
    spec = tmp_path / "Tally.tla"
    spec.write_text((CASES / "Tally.tla").read_text().replace("@ + 1", f"@ + {increment}"))
    result = precede.tlc(CASES / "tally.py", spec=spec, sends=2)
    assert result.agree == (increment == 1) and expected in " ".join(str(result).split())


@needs_java
@pytest.mark.external
@pytest.mark.sample(1)
@pytest.mark.parametrize(
    ("name", "old", "new", "expected"),
    [
        ("KS", "", "", "484 in both, 0 only"),
        ("Jang", "", "", "484 in both, 0 only"),
        ("GK", "", "", " in both, 0 only"),
        ("Jang", "CI = self.pruned(CI, before)  # R9", "pass", "disagree at step 3,"),
    ],
    ids=["ks", "jang", "gk", "changed"],
)
def test_a_copy_of_a_model_is_compared_with_a_copy_of_its_module(name, old, new, expected, tmp_path):
    model, spec = tmp_path / "mine.py", tmp_path / "Mine.tla"
    model.write_text((MODELS_FOLDER / f"{name.lower()}.py").read_text("utf-8").replace(old, new, 1), "utf-8")
    spec.write_text(read_module(name).replace(f"MODULE {name}", "MODULE Mine"), "utf-8")
    result = precede.tlc(f"{model}:{name}", spec=spec, sends=2)
    assert result.agree == (old == new) and expected in " ".join(str(result).split()), result


@pytest.mark.parametrize(
    ("value", "text", "is_equal"),
    [
        ({1: 5, 2: 6}, "<<5, 6>>", True),
        ({1: 5, 2: 6}, "{<<1, 5>>, <<2, 6>>}", True),
        ({}, "<<>>", True),
        ({}, "{}", True),
        (({0: 5}, {0: 5}), "<<(0 :> 5), {<<0, 5>>}>>", True),
        ({2: {3: 4}}, "(2 :> (3 :> 4))", True),
        ({2: {3: 4}}, "{<<2, (3 :> 4)>>}", True),
        ({0: 5, 1: 6}, "<<5, 6>>", False),
        ({(1, 5)}, "<<5>>", False),
    ],
)
def test_each_dict_takes_the_form_that_the_module_has_for_it(value, text, is_equal):
    forms, state = DictForms(), parse_state(f"x = {text}")
    forms.observe([state])
    assert (forms.adapt({"x": map_value(value)}) == state) == is_equal
