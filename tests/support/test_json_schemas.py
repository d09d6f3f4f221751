"""Tests of the JSON Schemas: real outputs and stored documents meet them, and wrong documents do not.

`test_formats.py` validates one ordinary output of each command; `pytest --validate-json` validates all that tests make.
"""

import json
import shlex
from pathlib import Path
from typing import Any, Literal, NotRequired

import pytest
from jsonschema import Draft202012Validator

from precede.checker.cli import run
from precede.checker.simulation.study.study_folder import load_settings, open_study
from precede.checker.support.formats import RESULT, TRACE, Format, list_formats
from precede.checker.support.formats.json_schema import Added, translate_type
from tests.common.support.json_validation import find_schema_errors, record_schema_errors
from tests.common.support.released import ARCHIVE, copy_samples, unpack_folders

ROOT = Path(__file__).parents[2]
RELEASED = ROOT / "tests" / "released"
SAMPLES = RELEASED / "0.5-f77ba0f7"


def read_documents(folder: Path) -> dict[Path, dict[str, Any]]:
    """Return the documents in precede's formats below a folder, by file."""
    contents = {file: json.loads(file.read_text(encoding="utf-8")) for file in sorted(folder.rglob("*.json"))}
    return {file: content for file, content in contents.items() if "format" in content}


def run_for_json(command: str, folder: Path) -> tuple[int, dict[str, Any]]:
    """Run a command, in which OUT stands for a folder and SAMPLES for the released samples."""
    samples = copy_samples(SAMPLES.name, folder / "samples") if "SAMPLES" in command else SAMPLES
    arguments = [word.replace("OUT", str(folder)).replace("SAMPLES", str(samples)) for word in shlex.split(command)]
    exit_code = run([*arguments, "--json", str(folder / "answer.json")])
    return exit_code, json.loads((folder / "answer.json").read_text(encoding="utf-8"))


def test_declarations_become_this_schema() -> None:
    fields = {
        "verdict": (Literal["yes", "no"] | None, "a"),
        "rows": (Added[list], "b"),
        "rows[].sizes": (NotRequired[dict[str, float]], "c"),
    }
    schema = Format("example", 3, fields).json_schema()
    assert schema["required"] == ["format", "version", "verdict"] and schema["properties"]["version"]["enum"] == [3]
    assert schema["properties"]["verdict"] == {
        "description": "a",
        "type": ["string", "null"],
        "enum": ["yes", "no", None],
    }
    assert schema["properties"]["rows"]["items"] == {
        "type": "object",
        "properties": {"sizes": {"description": "c", "type": "object", "additionalProperties": {"type": "number"}}},
        "required": [],
        "additionalProperties": True,
    }
    assert Format("example", 3, fields).json_schema(strict=True)["required"][2:] == ["tool", "verdict", "rows"]


def test_a_type_that_json_lacks_is_refused() -> None:
    with pytest.raises(TypeError, match="bytes"):
        translate_type(list[bytes])


def test_a_format_with_descriptions_only_takes_any_values() -> None:
    declared = Format("example", 1, {"size": "how large"})
    assert declared.fields["size"] == "how large"
    Draft202012Validator(declared.json_schema(strict=True)).validate(declared.document(size=[None]))


@pytest.mark.slow
def test_every_schema_meets_the_metaschema() -> None:
    for declared in list_formats().values():
        Draft202012Validator.check_schema(declared.json_schema())


def test_only_the_states_of_models_have_no_type() -> None:
    untyped = set()
    for declared in list_formats().values():
        for path, field_type in declared.types.items():
            schema = translate_type(field_type)
            names = schema.get("type", [])
            has_entries = "items" in schema or any(other.startswith(f"{path}[]") for other in declared.types)
            has_fields = "additionalProperties" in schema or any(
                other.startswith(f"{path}.") for other in declared.types
            )
            if not names or ("array" in names and not has_entries) or ("object" in names and not has_fields):
                untyped.add(path)
    assert untyped == {"initial[].state", "steps[].states[].state", "steps[].packets[].control"}


def test_every_verdict_is_an_enumeration() -> None:
    types = [kind for each in list_formats().values() for path, kind in each.types.items() if path.endswith("verdict")]
    assert len(types) > 30 and all("enum" in translate_type(kind) for kind in types)


@pytest.mark.parametrize(
    ("command", "exit_code"),
    [
        ("check ks --sends 3 --max-states 50", 3),
        ("check ks --sends 2 --engine states --symmetry", 0),
        ("check ks --sends 2 --engine states --fingerprints", 0),
        ("check ks --sends 2 --search random --walks 5", 3),
        ("check rst --sends 2 --lose 1", 11),
        ("check rst --sends 2 --crash 1 --restart 1 --partial-sends", 12),
        ("check --replica SAMPLES/register.py:Register", 12),
        ("check rst --processes 2 --silence 0", 0),
        ("assumptions --replica SAMPLES/register.py:Register", 12),
        ("assumptions rst --sends 1", 0),
        ("check rst --search directed --runs 2", 3),
        ("check rst --sizes --sends 1", 0),
        ("check null --sizes --sends 2 --max-states 3", 3),
        ("ablate rst --sends 1", 0),
        ("compare ks rst --sends 1", 0),
        ("compare ks jang --sends 2 --max-states 5", 3),
        ("audit SAMPLES/log.ndjson --model rst", 12),
        ("study simulate rst --engine model --processes 2 --warmup 0 --measured 1", 0),
        pytest.param("study compare rst --processes 2 --seeds 1 --warmup 0 --measured 2", 0, marks=pytest.mark.slow),
        ("study claims SAMPLES/study", 0),
        pytest.param("study throughput --algorithms rst --processes 3 --deliveries 100", 0, marks=pytest.mark.slow),
        pytest.param("check rst --engine z3 --steps 2 --property CausalOrder", 3, marks=pytest.mark.slow),
        pytest.param("prove bss --seeds 1", 0, marks=pytest.mark.slow),
        pytest.param("prove rst --reading RST-1b", 12, marks=pytest.mark.slow),
        pytest.param("prove rst --time-limit 0.01", 3, marks=pytest.mark.slow),
        pytest.param("query SAMPLES/explore 'select * from states limit 0'", 0, marks=pytest.mark.external),
        pytest.param("tlc SAMPLES/Chat.tla --invariant InOrder --trace OUT/t.json", 12, marks=pytest.mark.external),
        pytest.param("tlc rst --sends 2 --reading RST-1b --coverage", 12, marks=pytest.mark.external),
    ],
)
def test_violated_stopped_and_empty_results_meet_their_schemas(
    command: str, exit_code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)  # a comparison writes its folder here
    errors_of_other_files = record_schema_errors(monkeypatch)
    found_code, document = run_for_json(command, tmp_path)
    assert (found_code, find_schema_errors(document), errors_of_other_files) == (exit_code, [], [])


def test_the_files_of_an_exploration_meet_their_schemas(tmp_path: Path) -> None:
    assert run_for_json("explore rst --sends 2 --reading RST-1b --out OUT/states", tmp_path)[0] == 12
    documents = read_documents(tmp_path).values()
    assert any(document.get("violations") for document in documents)
    assert [error for document in documents for error in find_schema_errors(document)] == []


def test_the_settings_of_a_resumed_study_meet_their_schema(tmp_path) -> None:
    folder = unpack_folders(SAMPLES.name, tmp_path) / "study"
    open_study(folder, load_settings(folder))
    assert find_schema_errors(json.loads((folder / "study.json").read_text())) == []


@pytest.mark.parametrize(
    ("folder", "at_least"),
    [
        ("tests/released", 50),
        ("proofs/refutations", 30),
        pytest.param("checker/papers/counterexamples", 200, marks=pytest.mark.slow),
    ],
)
def test_documents_of_earlier_releases_meet_the_published_schemas(folder: str, at_least: int, tmp_path: Path) -> None:
    for archive in (ROOT / folder).glob(f"*/{ARCHIVE}"):
        unpack_folders(archive.parent.name, tmp_path / archive.parent.name)
    documents = read_documents(ROOT / folder) | read_documents(tmp_path)
    errors = {file: find_schema_errors(document, strict=False) for file, document in documents.items()}
    assert len(documents) >= at_least and {name: found for name, found in errors.items() if found} == {}


@pytest.mark.parametrize(
    ("sample", "place", "value", "message"),
    [
        ("result.json", ["exit_code"], "12", "'12' is not of type 'integer'"),
        ("result.json", ["complete"], None, "None is not of type 'boolean'"),
        ("result.json", ["version"], 2, "2 is not one of [1]"),
        ("result.json", ["bounds", "sends"], 2.5, "2.5 is not of type 'integer'"),
        ("result.json", ["properties", "CausalOrder", "verdict"], "fine", "'fine' is not one of ['holds', 'violated'"),
        ("result.json", ["notes"], [1], "1 is not of type 'string'"),
        ("trace.json", ["steps", 0, "packets", 0, "to"], True, "True is not of type 'integer'"),
        ("trace.json", ["scenario"], {"name": "x"}, "'text' is a required property"),
    ],
)
def test_a_wrong_value_breaks_the_schema(sample: str, place: list[Any], value: Any, message: str) -> None:
    document = parent = json.loads((SAMPLES / sample).read_text())
    for key in place[:-1]:
        parent = parent[key]
    parent[place[-1]] = value
    (error,) = find_schema_errors(document, strict=False)
    assert message in error


def test_only_the_strict_schema_refuses_an_unknown_field_or_the_lack_of_an_added_one(tmp_path: Path) -> None:
    _, document = run_for_json("check rst --sends 2", tmp_path)
    document["bounds"]["future"] = 1
    del document["reduced"]
    assert find_schema_errors(document, strict=False) == []
    unknown, missing = find_schema_errors(document)
    assert "'future' was unexpected" in unknown and "'reduced' is a required property" in missing


def test_recording_notices_a_wrong_document(monkeypatch: pytest.MonkeyPatch) -> None:
    with monkeypatch.context() as patches:
        patches.setattr(Format, "document", lambda self, **values: {"format": self.name, **values})
        errors = record_schema_errors(patches)
        RESULT.document(depth="deep")
    assert "precede-result: $.depth: 'deep' is not of type 'integer', 'null'" in errors


def test_the_command_lists_the_formats_and_prints_a_schema(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["schema"]) == 0 and capsys.readouterr().out.split() == list(list_formats())
    for name in ("precede-trace", "trace"):
        assert run(["schema", name]) == 0
        schema = json.loads(capsys.readouterr().out)
        assert schema == TRACE.json_schema()
    Draft202012Validator.check_schema(schema)


@pytest.mark.parametrize(("name", "hint"), [("reslt", "did you mean precede-result?"), ("x.json", "lists them")])
def test_an_unknown_format_is_a_usage_error(name: str, hint: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["schema", name]) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert line.endswith(hint)
