"""An export keeps the violation of its run, or says when it is written that it does not."""

import json
import re
import runpy
import shutil
from dataclasses import replace
from pathlib import Path

import itf_py
import pytest

from precede import check
from precede.checker.cli import run
from precede.checker.core.trace import write_trace
from precede.checker.output.interchange.from_itf import trace_from_precede_itf
from precede.checker.output.interchange.itf import to_itf
from precede.checker.output.interchange.itf_names import rename_fields
from precede.checker.render.figures import draw_figure
from tests.common.fixtures.exported_runs import refutation_trace
from tests.common.fixtures.planted_posts import CASES, find_counterexample
from tests.common.support.java import needs_java

pytestmark = pytest.mark.slow
REFUTATIONS = Path(__file__).parents[3] / "proofs" / "refutations"
RELEASED = Path(__file__).parents[2] / "released" / "0.15-a2890072" / "exported"
LOST = "this export does not check the violated property"


@pytest.fixture
def board(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shutil.copy(CASES / "board.py", "board.py")
    return tmp_path / "board.py"


@pytest.mark.parametrize("file", ["board.py", "rules.py"])
def test_the_python_test_fails_the_users_property_until_the_repair(board, capsys, file):
    Path("rules.py").write_text(board.read_text())
    check("board.py", sends=2, property=f"{file}:same_title", trace="run.json")
    export = ["trace", "export", "run.json", "-o", "test_run.py", "--model", "board.py"]
    if file != "board.py":  # a trace alone must not make the test run another file
        assert run(export) == 2 and "--property FILE.py:FUNCTION" in capsys.readouterr().err
        assert not Path("test_run.py").exists()
        export += ["--property", "rules.py:same_title"]
    assert run(export) == 0 and LOST not in capsys.readouterr().err
    with pytest.raises(AssertionError, match="same_title is violated"):
        runpy.run_path("test_run.py", run_name="__main__")
    board.write_text(re.sub(r'state\["title"\] = (.*)', r'state["title"] = max(state["title"], \1)', board.read_text()))
    runpy.run_path("test_run.py", run_name="__main__")


def test_a_module_without_a_specification_says_that_it_checks_nothing(board, capsys):
    check("board.py", sends=2, property="board.py:same_title", trace="run.json")
    assert run(["trace", "export", "run.json", "-o", "Run.tla"]) == 0 and LOST in capsys.readouterr().err


@pytest.mark.external
@needs_java
@pytest.mark.parametrize(("name", "invariant"), [("C-B-1-RST-1b", "CausalOrder"), ("KS-2a", "RedundantInState")])
def test_tlc_finds_the_violation_without_an_option(tmp_path, capsys, name, invariant):
    assert run(["trace", "export", str(REFUTATIONS / f"{name}.json"), "-o", str(tmp_path / "order.tla")]) == 0
    assert run(["tlc", str(tmp_path / "order.tla")]) == 12
    assert f"violated: invariant {invariant}" in capsys.readouterr().out


@pytest.mark.external
@needs_java
def test_the_end_of_a_run_is_no_deadlock(tmp_path):
    trace = replace(refutation_trace("C-B-1-RST-1b"), violation=None)
    write_trace(trace, tmp_path / "run.json")
    assert run(["trace", "export", str(tmp_path / "run.json"), "-o", str(tmp_path / "Run.tla")]) == 0
    assert run(["tlc", str(tmp_path / "Run.tla")]) == 0


def test_a_module_of_the_user_is_not_overwritten(tmp_path, capsys):
    (tmp_path / "RST.tla").write_text("mine")
    assert run(["trace", "export", str(REFUTATIONS / "C-B-1-RST-1b.json"), "-o", str(tmp_path / "order.tla")]) == 2
    assert [file.read_text() for file in tmp_path.iterdir()] == ["mine"] and "RST.tla" in capsys.readouterr().err


def test_an_itf_export_loads_in_itf_py_and_imports_again(tmp_path):
    trace = find_counterexample("one pass", tmp_path)
    document = json.loads(to_itf(trace))
    assert len(itf_py.trace_from_json(document).states) == len(trace.steps) + 1
    assert "class_: " in document["#meta"]["varTypes"]["states"]
    assert trace_from_precede_itf(document, str(tmp_path / "post.py")).steps == trace.steps


@pytest.mark.parametrize("format", ["itf", "itf-py"])
def test_both_itf_formats_of_0_15_are_imported(format):
    document = json.loads((RELEASED / f"post.{format}.json").read_text())
    trace = trace_from_precede_itf(document, str(RELEASED / "post.py"))
    assert (trace.violation.property, len(trace.steps)) == ("Delivery", 4)


def test_a_tla_run_with_the_field_from_loads_in_itf_py(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    states = [{"#meta": {"index": 0}, "last": {"from": "a", "to": "b"}}]
    Path("theirs.itf.json").write_text(json.dumps({"#meta": {}, "vars": ["last"], "states": states}))
    assert run(["trace", "import", "theirs.itf.json", "-o", "run.json"]) == 0
    assert run(["trace", "export", "run.json", "-o", "ours.itf.json"]) == 0
    [state] = itf_py.trace_from_json(json.loads(Path("ours.itf.json").read_text())).states
    assert state.values["last"]._asdict() == {"from_": "a", "to": "b"}
    assert json.loads(Path("ours.itf.json").read_text())["#meta"]["varTypes"] == {"last": "{from_: Str, to: Str}"}
    assert run(["trace", "import", "ours.itf.json", "-o", "again.json"]) == 0
    assert '[from |-> \\"a' in Path("again.json").read_text()


@pytest.mark.parametrize(
    "fields", [["from", "from_"], ["_seen", "1", "a-b", "a b", ""], ["tag", "value"], ["m²", "größe", "Set"]]
)
def test_itf_py_reads_a_struct_with_any_fields(fields):
    struct = rename_fields({field: number for number, field in enumerate(fields)})
    assert tuple(itf_py.value_from_json(struct)) == tuple(range(len(fields)))
    assert all(re.fullmatch("[A-Za-z][A-Za-z0-9_]*", name) and name != "Set" for name in struct)


def test_tikz_fits_the_line_of_an_article():
    tex = draw_figure(refutation_trace("C-B-1-RST-1b"), "tikz", heading=False).decode()
    assert 300 < float(re.search(r"useasboundingbox \(0,0\) rectangle \(([\d.]+),", tex)[1]) <= 345
