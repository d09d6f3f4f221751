"""Tests of the frozen JSON schemas: removing a field requires a new version of its format."""

from copy import deepcopy
from types import SimpleNamespace
from typing import NotRequired

import pytest

from precede.checker.support.errors import ConfigurationError
from precede.checker.support.formats import Format, schemas
from precede.checker.support.formats.json_schema import Added


def test_the_frozen_schemas_match_the_code():
    """After adding a field, update the snapshot with `python -m precede.checker.support.formats.schemas`."""
    assert schemas.load_snapshot() == schemas.current_schemas()
    assert schemas.FILE.read_text() == schemas.format_snapshot(schemas.current_schemas())


def test_the_generated_attributes_match_the_code():
    """The same command generates them."""
    assert schemas.ATTRIBUTES_FILE.read_text() == schemas.format_attributes()


def test_one_declaration_gives_a_field_its_value_and_its_attribute(monkeypatch):
    fields = {
        "hops": (Added[list[int]], "new"),
        "bounds": (dict, "converted"),
        "bounds.sends": (int, "nested"),
        "rare": (NotRequired[int], "absent"),
    }
    declared = Format("precede-test", 1, fields)
    document = declared.document_from(SimpleNamespace(hops=(1, 2), bounds=None, rare=3), bounds={"sends": 2})
    assert document == declared.document(hops=[1, 2], bounds={"sends": 2})
    monkeypatch.setattr(schemas, "RESULT_FORMATS", [declared])
    namespace = {}
    exec(schemas.format_attributes(), namespace)
    assert list(namespace["ResultAttributes"].__annotations__) == ["bounds", "hops", "rare", "tool", "version"]


def modified_schemas(version=0, fields=()):
    """Return the current schemas, with precede-result's version raised and `fields` removed."""
    found = deepcopy(schemas.current_schemas())
    found["formats"]["precede-result"]["version"] += version
    for field in fields:
        del found["formats"]["precede-result"]["fields"][field]
    return found


@pytest.mark.parametrize(
    ("after", "wrong"),
    [
        (modified_schemas(fields=["verdict"]), ["precede-result: verdict is gone"]),
        (modified_schemas(version=1, fields=["verdict"]), []),
        (modified_schemas(version=-1), ["precede-result: version 0 after 1"]),
        ({"formats": {}}, [f"{name} is gone" for name in schemas.current_schemas()["formats"]]),
    ],
)
def test_removing_a_field_needs_a_new_version(after, wrong):
    assert list(schemas.find_breaking_changes(schemas.current_schemas(), after)) == wrong


def test_adding_a_field_needs_no_new_version():
    assert list(schemas.find_breaking_changes(modified_schemas(fields=["verdict"]), schemas.current_schemas())) == []


def test_regenerating_the_schemas_refuses_to_drop_a_field(monkeypatch, tmp_path):
    file = tmp_path / "schemas.json"
    file.write_text(schemas.format_snapshot(schemas.current_schemas()))
    less = modified_schemas(fields=["verdict"])
    monkeypatch.setattr(schemas, "FILE", file)
    monkeypatch.setattr(schemas, "current_schemas", lambda: less)
    with pytest.raises(ConfigurationError, match="verdict is gone"):
        schemas.update_snapshot()
