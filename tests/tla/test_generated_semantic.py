"""Tests that TLA+ modules generated from models of semantic order have the model's states under TLC.

Under semantic order, a message waits only for the messages on which its send is declared to depend. Capitalised model
names are classes in `provable_semantic.py`. `--reading` selects an interpretation of an ambiguous step of the paper.
"""

import json

import pytest

from precede.checker.cli import run
from tests.common.fixtures import provable_semantic
from tests.common.support.java import needs_java


@needs_java
@pytest.mark.external
def test_the_folder_has_the_modules_of_semantic_order(tmp_path):
    assert run(["tlc", "gk", "--write-spec", str(tmp_path)]) == 0
    assert {"SemanticHistory", "SemanticMulticast"} <= {file.stem for file in tmp_path.iterdir()}
    assert "SemanticOrder" in (tmp_path / "GKModel.cfg").read_text()
    assert "ShouldSemanticallyPrecede(state, p) ==" in (tmp_path / "GKModel.tla").read_text()


@pytest.mark.sample(1, always=("gk-814",))
@needs_java
@pytest.mark.external
@pytest.mark.parametrize(("words", "states"), {
    "gk": 814, "gk-ks": 814, "gk --set=internal_events=1 --reading=GK-7b --reading=GK-9b --processes=2": 2779,
    "gk --reading=GK-2c": 814, "Transposed": 814, "Sets": 814, "Triples": 814, "Matrices": 814, "Dependencies": 922,
}.items())  # fmt: skip
def test_the_generated_module_has_the_states_of_the_model(capsys, words, states):
    model = [f"{provable_semantic.__file__}:{words}"] if words.istitle() else words.split()
    assert run(["tlc", *model, "--generate", "--sends=2", "--json=-"]) == 0
    sets = json.loads(capsys.readouterr().out)["state_sets"]
    assert (sets["common"], sets["only_precede"], sets["only_tlc"]) == (states, 0, 0)
