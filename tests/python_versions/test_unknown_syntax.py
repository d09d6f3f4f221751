"""Syntax of a later Python costs speed or detail, and never the check.

To imitate that Python, the tests let precede forget a part of today's grammar.
"""

import ast
from pathlib import Path

import pytest

from precede import check
from precede.checker.core import model_calls
from precede.checker.core.code import grammar
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls.code_analysis import probe_insertion
from precede.checker.core.model_calls.code_analysis.reachable import NotAnalysable
from precede.checker.core.model_calls.code_analysis.single_calls import SingleCaller
from precede.checker.core.model_calls.snapshots import PureModel
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.search.scalarsets.analysis import explain_not_established
from precede.checker.tlc.codegen.source.algorithm import translate_model

ROOT = Path(__file__).parents[2]
SOURCE = (ROOT / "tests/cases/python/frozen.py").read_text().replace("frozendict", "dict")


@pytest.fixture(autouse=True)
def write_model(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(model_calls, "FULLY_CHECKED_CALLS", 2)
    Path("later.py").write_text(f"{SOURCE}# {tmp_path.name}\n")  # analyses are cached by the text


@pytest.mark.parametrize(("table", "entry"), [("NODES", "If"), ("NODES", "LtE"), ("FIELDS", "comparators")])
def test_each_analysis_names_what_it_does_not_know(table, entry, monkeypatch):
    monkeypatch.setattr(grammar, table, getattr(grammar, table) - {entry})
    assert check("later.py:Right", sends=2).holds
    wrong = check("later.py:Wrong", sends=2)
    assert wrong.exit_code == 12 and "is not recorded: receive (later.py:19)" in " ".join(str(wrong).split())
    model = load_model("later.py:Right").model
    assert explain_not_established(model).startswith("the syntax of")
    with pytest.raises(NotAnalysable, match=r"the syntax of .* \(later.py:14\)"):
        SingleCaller(PureModel(model))
    for translate in (translate_direct, translate_model):
        with pytest.raises(Unsupported, match=r"later\.py, line 14: the syntax of"):
            translate(model)


def test_code_whose_probes_do_not_compile_runs_as_it_is(monkeypatch):
    monkeypatch.setattr(probe_insertion, "_constant", lambda value: None)
    assert check("later.py:Right", sends=2).holds


@pytest.mark.parametrize("value", [None, ast.Starred(ast.Constant(()), ast.Load())], ids=["missing", "starred"])
def test_a_known_node_in_a_new_form_is_unknown(value):
    (statement,) = ast.parse("x = {k: 0 for k in y}").body
    statement.value.value = value
    assert list(grammar.find_unknown_syntax(statement, statement)) == [statement.value]


@pytest.mark.slow
def test_all_syntax_of_our_own_sources_is_known():
    for file in (ROOT / "checker").rglob("*.py"):
        for statement in ast.parse(file.read_bytes()).body:
            # No analysis reads a module's own `type` statements.
            expected = [statement] if isinstance(statement, ast.TypeAlias) else []
            assert list(grammar.find_unknown_syntax(statement, statement)) == expected, file
