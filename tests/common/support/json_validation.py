"""Validates precede's JSON documents against the schemas of their formats, with the package `jsonschema`."""

import json
import sys
from functools import cache
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from precede.checker.support.formats import Format, list_formats

DRAFTING_MODULE = "precede.checker.output.interchange.from_itf"
"""It builds a document from unchecked input, only to pass it to the parser of traces."""


@cache
def _build_validator(format_name: str, strict: bool) -> Draft202012Validator:
    return Draft202012Validator(list_formats()[format_name].json_schema(strict))


def find_schema_errors(document: dict[str, Any], strict: bool = True) -> list[str]:
    """Return a line "format: path: mistake" for each place where the document, written as JSON, breaks its schema."""
    errors = _build_validator(document["format"], strict).iter_errors(json.loads(json.dumps(document)))
    return [f"{document['format']}: {error.json_path}: {error.message:.200}" for error in errors]


def record_schema_errors(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Validate every document that this process builds from now on, and return the list that collects the errors.

    Nothing is raised, because the command line would turn an exception into an exit code.
    """
    errors: list[str] = []
    build_document = Format.document

    def build_and_validate(self: Format, **values: Any) -> dict[str, Any]:
        document = build_document(self, **values)
        caller = sys._getframe(1).f_globals["__name__"]
        if caller != DRAFTING_MODULE and self.name in list_formats():
            errors.extend(find_schema_errors(document))
        return document

    monkeypatch.setattr(Format, "document", build_and_validate)
    return errors
