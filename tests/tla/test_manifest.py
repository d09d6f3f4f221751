"""Tests of the manifest, the list of TLC runs with their expected results: it matches the files in `tla/`, and precede
and TLC reproduce it.

A run is "small", "large", or "fails" (a violation is expected). By default precede does the small and the failing runs,
except for slow ones, and in the sweep all others. In the sweep TLC does the small run of every specification, in which
the sets of states are compared too, and a sample of the other runs. It takes minutes for the three sends of the four
papers, so it gets two here. `precede tlc --all` does all runs as they are.
"""

from dataclasses import replace
from importlib import resources
from pathlib import Path

import pytest

import precede
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import select_properties
from precede.checker.core.tla_specs import SPEC_MODULES
from precede.checker.papers.loader import load_registry
from precede.checker.search.explicit.enumeration import iter_full_states
from precede.checker.search.explicit.explore import explore
from precede.checker.support.errors import UsageError
from precede.checker.tlc.cross_check.comparison import compare_states
from precede.checker.tlc.cross_check.manifest import list_configurations, read_manifest
from precede.checker.tlc.cross_check.manifest_runs import run_entry
from precede.checker.tlc.cross_check.runner import run_tlc
from precede.models.catalog import CATALOG
from tests.common.support.slow_cases import sweep_except
from tests.common.support.tla_runs import needs_java

FOLDER = Path(str(resources.files("precede.tla")))
RUNS = {run.name: run for run in read_manifest()}
SMALL = [name for name, run in RUNS.items() if run.size == "small"]
LARGE = [name for name, run in RUNS.items() if run.size == "large"]
FAILS = [name for name, run in RUNS.items() if run.size == "fails"]
GENERATED = [name for name, run in RUNS.items() if run.is_generated]
PAPERS = ("KS", "Jang", "GK", "SA")


def test_run_names_are_unique_and_each_specification_has_a_small_and_a_large_run():
    assert len(RUNS) == len(read_manifest())
    for size in ("small", "large"):
        assert {run.model for run in read_manifest() if run.size == size} == set(SPEC_MODULES)
    assert all(run.name == run.module for run in read_manifest() if run.size == "small")


def test_every_variant_of_the_four_papers_has_a_run_unless_its_module_cannot_be_generated():
    variants = {name for name in CATALOG if name.split("-")[0] in ("ks", "jang", "gk", "sa")}
    assert variants - {run.model for run in read_manifest()} == {"ks-dynamic"}
    with pytest.raises(UsageError, match="a generated module has no joint steps"):
        precede.tlc("ks-dynamic", sends=2)


@pytest.mark.parametrize("name", PAPERS)
def test_the_default_configuration_of_a_paper_has_the_triangle_of_unicasts(name):
    bounds = RUNS[name].bounds
    assert precede.check(
        "null", processes=bounds.processes, sends=bounds.sends, dests="unicast", channel="fifo", property="CausalOrder"
    ).verdict == "violated"  # fmt: skip


def test_the_configurations_in_the_folder_are_those_of_the_manifest():
    generated = set(FOLDER.rglob("*.cfg")) - set(FOLDER.glob("one_page/*.cfg"))
    found = {path.relative_to(FOLDER).as_posix(): path.read_text() for path in generated}
    assert found == list_configurations()
    assert all(found[RUNS[name].path].endswith("\nCHECK_DEADLOCK FALSE\n") for name in (*SMALL, *LARGE, *FAILS))


def test_the_folder_has_exactly_the_expected_modules():
    shared = {"CausalHistory", "CausalMulticast", "CausalSystem", "CausalTransport", "CausalWorkload", "KSArrival",
              "KSLog", "ModelTransport", "ModelValues", "Permits", "RSTReadings", "SemanticHistory",
              "SemanticMulticast"}  # fmt: skip
    assert {path.stem for path in FOLDER.glob("*.tla")} == set(SPEC_MODULES.values()) | shared


@pytest.mark.parametrize(
    "name",
    sweep_except([*SMALL, *FAILS], lambda name: name not in ("Synchronous", "SerialisedBroadcast", "KS-8a")),
)
def test_precede_finds_what_the_manifest_says(name):
    check_with_precede(name)


@pytest.mark.slow
@pytest.mark.parametrize("name", [*LARGE, *GENERATED])
def test_precede_finds_what_the_manifest_says_of_a_large_run(name):
    check_with_precede(name)


def check_with_precede(name):
    run = RUNS[name]
    loaded = run.loaded
    properties = select_properties(run.properties, loaded.model, run.model)
    found = explore(ModelCalls(loaded, run.bounds), run.bounds, properties)
    assert found.verdict == run.verdict
    if run.verdict == "holds":
        assert (found.distinct_states, found.transitions, found.depth) == (run.states, run.transitions, run.depth)
    else:
        lengths = {p.name: p.trace_length for p in found.properties if p.trace_length is not None}
        assert lengths[run.violated] == run.length == min(lengths.values())


@pytest.mark.external
@needs_java
@pytest.mark.sample(8, always=PAPERS)
@pytest.mark.parametrize("name", SMALL)
def test_tlc_finds_what_the_manifest_says_and_the_states_of_precede(name, tmp_path):
    run = RUNS[name]
    if name in PAPERS:
        bounds = replace(run.bounds, sends=2, sends_per_process=None)
        ours = explore(ModelCalls(run.loaded, bounds), bounds, select_properties(["CausalOrder"], run.loaded.model))
        run = replace(run, bounds=bounds, states=ours.distinct_states, transitions=ours.transitions, depth=ours.depth)
    loaded, dump = run.loaded, tmp_path / "states.dump"
    found = run_tlc(
        run.model, loaded.readings, run.bounds, run.properties,
        settings=loaded.settings, temporal=run.temporal, dump=dump,
    )  # fmt: skip
    assert (found.verdict, found.distinct_states) == ("holds", run.states)
    assert (found.transitions, found.depth) == (run.transitions, run.depth)
    calls = ModelCalls(loaded, run.bounds)
    sets = compare_states(run.model, iter_full_states(calls, run.bounds), dump, run.bounds.channel)
    assert (sets.common, sets.only_ours, sets.only_tlc) == (run.states, 0, 0)


def list_runs_outside_the_registry(names):
    """Return a case for each run that `precede claims --all` does not do. The model spreads a sample over modules."""
    commands = {evidence.run for row in load_registry() for evidence in row.evidence}
    return [pytest.param(RUNS[name].model, name, id=name) for name in names if f"tlc --all {name}" not in commands]


@needs_java
@pytest.mark.external
@pytest.mark.sample(6)
@pytest.mark.parametrize(("model", "name"), list_runs_outside_the_registry(FAILS))
def test_tlc_and_precede_find_the_violation_that_the_manifest_says(model, name):
    assert run_entry(RUNS[name]).differences == ()


@needs_java
@pytest.mark.external
@pytest.mark.sample(1)
@pytest.mark.parametrize(("model", "name"), list_runs_outside_the_registry(LARGE))
def test_tlc_and_precede_find_what_the_manifest_says_of_a_large_run(model, name):
    assert run_entry(RUNS[name]).differences == ()


@needs_java
@pytest.mark.external
@pytest.mark.parametrize("name", GENERATED)
def test_tlc_and_precede_find_what_the_manifest_says_of_a_generated_module(name):
    assert run_entry(RUNS[name]).differences == ()
