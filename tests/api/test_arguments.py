"""Wrong arguments of the Python functions, and the JSON of the two modes that have a short one."""

import inspect
import json
import os

import pytest
from jsonschema import validate

import precede
from precede.checker.cli import run
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.formats import FOLLOWED_AUDIT, WRITTEN_SPEC
from tests.common.support.java import needs_java


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda: precede.read_trace(3.5), "path=3.5: give a path or a string"),
        (lambda: precede.replay("t.json", program=3.5), "program=3.5: give a string or a path or a list"),
        (lambda: precede.audit(3.5), "logs=3.5: give a string or a path or a list or a DataFrame"),
        (lambda: precede.simulate("ks", procs=3), "simulate() has no keyword 'procs': did you mean processes?"),
        (lambda: precede.audit(__file__, model=["ks"]), "model=['ks']: give a model, or its name"),
        (lambda: precede.compare("ks"), "compare(): missing a required argument: 'b'"),
    ],
)
def test_a_wrong_argument_is_named(call, message):
    with pytest.raises(precede.PrecedeError) as raised:
        call()
    assert str(raised.value) == message and isinstance(raised.value, TypeError)


def test_every_public_function_explains_its_arguments():
    functions = filter(inspect.isfunction, (getattr(precede, name) for name in precede.__all__))
    assert [each.__name__ for each in functions if not hasattr(each, "__wrapped__")] == []


def test_an_error_that_no_argument_explains_is_passed_on():
    @explain_arguments
    def measure(size: "int | None"):  # noqa: UP037 (the annotations of the public functions are text)
        return len(size)

    with pytest.raises(TypeError, match="has no len"):
        measure(3)


def test_a_followed_audit_has_json(capsys):
    reader, writer = os.pipe()
    os.write(writer, b"ann sends m1 to bob\nann sends m2 to bob\nbob delivers m2\nbob delivers m1\n")
    os.close(writer)
    assert run(["audit", f"/dev/fd/{reader}", "--follow", "--json", "-"]) == 12
    os.close(reader)
    document = json.loads(capsys.readouterr().out)
    validate(document, FOLLOWED_AUDIT.json_schema(strict=True))
    assert (document["verdict"], document["answer"]) == ("violated", "violated: 1 of 2 deliveries came too early")


def test_the_json_may_not_replace_a_followed_log(tmp_path):
    (log := tmp_path / "log").write_text("ann sends m1 to bob\n")
    assert run(["audit", str(log), "--follow", "--json", str(log)]) == 2


@needs_java
@pytest.mark.external
def test_the_json_of_a_written_specification_names_its_files(tmp_path, capsys):
    assert run(["tlc", "null", "--write-spec", str(tmp_path), "--json", "-"]) == 0
    document = json.loads(capsys.readouterr().out)
    validate(document, WRITTEN_SPEC.json_schema(strict=True))
    assert {document["spec"], document["config"]} < set(document["files"]) == set(map(str, tmp_path.iterdir()))
