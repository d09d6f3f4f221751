"""A copy of each one-page model, and a subclass of each full one, work with every command that takes a model.

The classes keep the names of the built-in ones, on which nothing may depend.
"""

import csv
import json
import re
import runpy
import shutil
import sys
from pathlib import Path

import pytest

import precede
from precede.checker.cli import cli, run
from precede.checker.core.loading import load_model
from precede.checker.core.loading.digest import MODELS_FOLDER
from precede.models.catalog import CATALOG
from precede.models.null import Null
from tests.common.support.tla_runs import needs_java

FEATURES = Path(__file__).parents[1] / "docs" / "reference" / "features.md"
LOAD = "--processes 3 --warmup 5 --measured 20 {dependence}"
QUICK = (
    "list {model}",
    "check {model} --sends 2",
    "check {model} --sends 2 --property paper",
    "check {model} --sends 2 --sizes",
    "check {model} --sends 3 --search directed --runs 3",
    "check {model} --processes 2 --sends 1 --silence 1",
    "check {model} --engine z3 --steps 2",
    "compare {model} {name} --sends 2 --dests unicast",
    "ablate {model} --processes 2 --sends 2",
    "assumptions {model} --sends 1",
    "step {model}",
    "bench {model} --sends 1",
    "explore {model} --processes 2 --sends 2 --out states",
    "check {model} --processes 2 --sends 1 --dests unicast --lose 1 --trace run.json",
    "trace show run.json --step 1 --model {model}",
    "trace replay run.json --model {model}",
    "trace shrink run.json --model {model} -o small.json",
    "trace scenario run.json --model {model}",
    "trace html run.json --model {model} -o run.html",
    "study simulate {model} " + LOAD,
    "study compare {model} {name} --seeds 1 " + LOAD,
)
GROUPS = {
    "quick": QUICK,
    "prove": ("prove {model} --seeds 1 --sends 2",),
    "minimal": ("minimal {model} --processes 2 --sends 2 --time-limit 3",),
    "tlc": ("tlc {model} --processes 2 --sends 2",),
    "run": ("run {model} --questions 2 --out logs", "audit logs --model {model}"),
}
MODELS = [f"{name}_{kind}" for name in ("ks", "jang", "gk", "sa") for kind in ("page", "subclass")]
REFUSALS = (
    ("--engine z3", "_", "is not written as formulas", "does not read a model's Python code"),
    ("--property paper", "page", "the lemmas read", "does not take [a one-page model]"),
    ("^compare", "gk|sa", "compared step by step", "does not take models with signals, buffers or semantic order"),
    ("^ablate", "subclass", "labels no statement", "does not take a subclass that has none"),
    ("^bench", "_", "", "`bench` takes only built-in models"),
)
"""Patterns for the command and the model, the words of the refusal, and those of features.md."""
OTHER_EXIT_CODES = {"--search directed": {3}, "--lose": {11}, "minimal": {0, 3, 12}}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_model(stem):
    name, kind = stem.split("_")
    cls = CATALOG[name].__name__
    if kind == "page":
        shutil.copy(MODELS_FOLDER / "one_page" / f"{name}.py", f"{stem}.py")
    else:
        Path(f"{stem}.py").write_text(f"from precede.models import {name}\nclass {cls}({name}.{cls}): pass\n")
    return f"{stem}.py:{cls}"


@needs_java
@pytest.mark.external
@pytest.mark.sample(2, always=[f"{stem}-quick" for stem in MODELS])
@pytest.mark.parametrize("case", [f"{stem}-{group}" for stem in MODELS for group in GROUPS])
def test_each_command_answers_or_refuses_as_the_manual_says(case, capsys, monkeypatch):
    monkeypatch.setattr("precede.checker.output.stepper.serve", lambda stepper, port, announce: None)  # it never ends
    monkeypatch.setattr("precede.checker.simulation.compare.figure.render_figure", lambda points, caption: {})
    stem, group = case.split("-")
    model, name = write_model(stem), stem.partition("_")[0]
    for command in GROUPS[group]:
        code = run(command.format(model=model, name=name, dependence="--dependence 0.5" * (name == "gk")).split())
        output = "".join(capsys.readouterr())
        expected = next((codes for word, codes in OTHER_EXIT_CODES.items() if word in command), {0})
        for commands, models, refusal, listed in REFUSALS:
            if re.search(commands, command) and re.search(models, stem):
                assert refusal in output and listed in FEATURES.read_text("utf-8"), output
                expected = {2}
        assert code in expected, (command, output)


def test_no_command_that_takes_a_model_is_left_out():
    shown = {name: command for name, command in cli.commands.items() if not command.hidden}
    taking = {name for name, command in shown.items() if any("model" in each.name for each in command.params)}
    assert taking <= {command.split()[0] for group in GROUPS.values() for command in group}


@pytest.mark.slow
def test_a_copy_of_the_file_of_any_built_in_model_loads_also_in_plain_python():
    for cls in CATALOG.values():
        copy = shutil.copy(sys.modules[cls.__module__].__file__, ".")
        assert load_model(f"{copy}:{cls.__name__}").model.title == runpy.run_path(copy)[cls.__name__].title == cls.title


@pytest.mark.slow
def test_a_class_with_the_name_of_a_built_in_model_is_not_taken_for_it():
    class rst(Null):
        pass

    assert not precede.check(rst, sends=2).trace.is_of_built_in


@pytest.mark.slow
def test_a_page_costs_as_much_as_its_full_model_but_for_the_timestamp_in_its_header(capsys):
    page = write_model("ks_page")
    assert run(f"study compare {page} ks --processes 6 --seeds 1 --warmup 20 --measured 40 --out .".split()) == 0
    assert re.search(r"estimated bytes.*\n.*KS +116 .*\n.* ks +112 ", capsys.readouterr().out)
    rows = csv.DictReader(Path("table.csv").read_text().splitlines())
    table = {(row["model"], row["figure"]): (float(row["mean"]), row["measure"]) for row in rows}
    assert table[page, "estimated bytes"] == table[page, "bytes"] == (115.75, "estimated")
    assert table["ks", "estimated bytes"] == (111.75, "estimated")
    assert table["ks", "bytes"] == (pytest.approx(77.8, abs=0.05), "declared")
    assert "estimated bytes on the wire" in Path("figure.svg").read_text("utf-8")
    assert [row["model"] for row in json.loads(Path("runs.json").read_text())["runs"]] == [page, "ks"]
