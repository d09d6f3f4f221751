"""Tests of the frozen JSON schemas: removing a field requires a new version of its format."""

from __future__ import annotations

from copy import deepcopy

import pytest

from precede.checker.support.errors import ConfigurationError
from precede.checker.support.formats import schemas


def test_the_frozen_schemas_match_the_code():
    """After adding a field, update the snapshot with `python -m precede.checker.support.formats.schemas`."""
    assert schemas.load_snapshot() == schemas.current_schemas()
    assert schemas.FILE.read_text() == schemas.format_snapshot(schemas.current_schemas())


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
