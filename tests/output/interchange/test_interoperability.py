"""Tests of files exchanged with other tools: TLC output in several encodings, ITF types, CSV for spreadsheets, and
terminal escaping.

`tlc/` has real outputs for KS under the reading KS-2a: one printed by TLC 2.15, one written by a newer TLC with
-dumpTrace json. `SAMPLE_RUNS` has a model and bounds for each kind of run, such as one with multicasts or with control
messages.
"""

import json
from pathlib import Path
from types import SimpleNamespace

import pytest

from precede import QueryResult
from precede.checker.cli import run
from precede.checker.output.interchange.itf import to_itf
from precede.checker.output.interchange.itf_types import infer_type
from tests.common.fixtures.exported_runs import SAMPLE_RUNS, sample_trace


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-32"])
@pytest.mark.parametrize("name", ["tlc-crlf.out", "dump.json"])
def test_outputs_of_tlc_are_imported_in_every_encoding(capsys, tmp_path, name, encoding):
    (tmp_path / name).write_bytes((Path(__file__).parent / "tlc" / name).read_bytes().decode().encode(encoding))
    question = ["--model", "ks", "--reading", "KS-2a", "--sends", "3"]
    assert run(["trace", "import", str(tmp_path / name), "-o", str(tmp_path / "x.json"), *question]) == 0
    assert capsys.readouterr().out.startswith("5 steps of ks")


@pytest.mark.slow
@pytest.mark.parametrize("kind", SAMPLE_RUNS)
def test_itf_has_a_type_for_each_variable_and_no_bare_number(kind):
    found, numbers = json.loads(to_itf(sample_trace(kind))), []
    assert list(found["#meta"]["varTypes"]) == found["vars"]
    assert all(isinstance(value, str) for field, value in found["#meta"].items() if field != "varTypes")  # for itf-rs
    assert found["#meta"]["varTypes"]["event"].startswith("{kind: Str, ")  # for Apalache
    assert found["#meta"]["varTypes"]["held"] == "Set(<<Str, Int>>)"
    json.loads(
        json.dumps([state[name] for state in found["states"] for name in found["vars"]]), parse_int=numbers.append
    )
    assert numbers == []


def test_values_of_different_shapes_get_one_type():
    one = {"#bigint": "1"}
    assert infer_type([{"#tup": []}, {"#tup": [1]}]) == ("Seq(Int)", [[], [one]])
    assert infer_type(["none", {"a": True}]) == ("Seq({a: Bool})", [[], [{"a": True}]])
    assert infer_type([1, "x"])[0] == "{case1: Seq(Int), case2: Seq(Str)}"
    assert infer_type([{"#map": []}, {"#map": [[1, {"#set": ["x"]}]]}])[0] == "(Int -> Set(Str))"


def test_csv_escapes_strings_that_a_spreadsheet_would_take_for_formulas():
    answer = SimpleNamespace(columns=["=a", "b"], rows=[["+1", -1], ["@x", "-y"]])
    assert QueryResult.as_csv(answer) == "'=a,b\n'+1,-1\n'@x,'-y\n"


@pytest.mark.parametrize("command", ["list", "check --sends 2", "compare --sends 1 rst"])
def test_a_title_sends_no_escape_codes(capsys, tmp_path, command):
    source = 'from precede.models.catalog import CATALOG\nclass Loud(CATALOG["null"]):\n    title = "x\\x1b[2Jy\\x9b"\n'
    (tmp_path / "loud.py").write_text(source)
    run([*command.split(), f"{tmp_path}/loud.py:Loud"])
    printed = capsys.readouterr().out
    assert "[2Jy" in printed and "\x1b" not in printed and "\x9b" not in printed
