"""The readers of bytecode and source conclude the same on every Python, for the manual's and the benchmarks' models.

conclusions.txt has what they conclude. A model without a row there is not compared.
"""

from pathlib import Path

import pytest

from precede import check
from precede.checker.benchmarks.suite import USER_FILES
from precede.checker.core.code.reach import NamedCode
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls.code_analysis.reachable import NotAnalysable
from precede.checker.core.model_calls.code_analysis.single_calls import SingleCaller
from precede.checker.core.model_calls.portability import depends_on_interpreter
from precede.checker.core.model_calls.snapshots import PureModel
from precede.checker.prover.invariants.comparison.branches import read_jumps
from precede.checker.runtime.model_code import ModelCode
from precede.checker.search.scalarsets.analysis import explain_not_established
from tests.models.test_editor_types import model_files

ROWS = dict(line.split(" ", 1) for line in Path(__file__).with_name("conclusions.txt").read_text().splitlines())
QUICK = ("clocks.py:Clocks", "buffers.py:Matrix", "ordinary.py:Vector")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("models")
    for name, text in (model_files() | {name: file.read_text("utf-8") for name, file in USER_FILES.items()}).items():
        (folder / name).write_text(text, "utf-8")
    return folder


def is_called_once(model):
    try:
        SingleCaller(PureModel(model))
    except NotAnalysable:
        return False
    return True


def describe_conclusions(spec):
    loaded = load_model(spec)
    with loaded.scope:
        model = loaded.model
        conclusions = {
            "single-calls": is_called_once(model),
            "identity": PureModel(model).identity,
            "identity-at-runtime": ModelCode(model).compares_identities,
            "spawnable": not depends_on_interpreter(model),
            "symmetric": explain_not_established(model) is None,
        }
    engine = check(spec, sends=1).engine
    return " ".join([engine, *(name for name, holds in conclusions.items() if holds)])


@pytest.mark.parametrize("spec", [pytest.param(spec, marks=() if spec in QUICK else pytest.mark.slow) for spec in ROWS])
def test_the_conclusions_are_the_recorded_ones(spec, folder):
    assert describe_conclusions(str(folder / spec)) == ROWS[spec]


@pytest.mark.parametrize("name", ["all", "any", "tuple", "list", "set", "frozenset", "sum"])
def test_a_built_in_with_a_generator_adds_no_branch_and_hides_none(name):
    for items, count in (("a", 0), ("(a if a is b else b)", 1)):
        function = eval(f"lambda a, b: {name}(x for x in {items})")
        assert len({jump.falls for jump in read_jumps(function.__code__, set()).values()}) == count


def test_all_integers_of_a_function_are_found():
    def compute(x):
        return x * -1 + x * 7 + x * 5000 + all(y for y in x)

    assert {value for value in NamedCode([compute]).values if type(value) is int} == {-1, 7, 5000}
