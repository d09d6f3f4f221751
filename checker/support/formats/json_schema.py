"""Translates the declared types of a format's fields into JSON Schema (draft 2020-12).

Types are written as in Python: `str`, `int`, `float` (any number), `bool`, `Any`, `Literal[...]`, `list[T]`, `dict[str,
T]`, and unions such as `int | None`. The parts of a bare `list` or `dict` have paths of their own. A field is always
present, unless its type is `NotRequired[T]` or `Added[T]`.

So `{"steps": (list, "..."), "steps[].label": (str, "...")}` becomes the schema of an object with an array of objects.
"""

from collections.abc import Mapping
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, NotRequired, TypeVar, Union, get_args, get_origin

T = TypeVar("T")
Added: Any = Annotated[T, "added"]
"""The type of a field that is always written now, but that earlier releases did not write in the same version."""

Schema = dict[str, Any]

DIALECT = "https://json-schema.org/draft/2020-12/schema"
JSON_TYPE_NAMES = {
    str: "string",
    int: "integer",
    float: "number",
    bool: "boolean",
    NoneType: "null",
    list: "array",
    dict: "object",
}


def build_schema(fields: Mapping[str, tuple[Any, str]], strict: bool) -> Schema:
    """Return the schema of an object from the type and the description of each field, by path.

    A `strict` schema describes exactly what this release writes: it forbids unknown fields, and requires `Added` ones.
    """
    return {"type": "object", **_SchemaBuilder(fields, strict).build_object("")}


class _SchemaBuilder:
    """Turns the flat paths of fields into nested schemas."""

    def __init__(self, fields: Mapping[str, tuple[Any, str]], strict: bool) -> None:
        self.types = {path: field_type for path, (field_type, _) in fields.items()}
        self.descriptions = {path: description for path, (_, description) in fields.items()}
        self.strict = strict

    def build_object(self, prefix: str) -> Schema:
        """Return the keywords for the object whose fields have paths that begin with `prefix`, if there are any."""
        if any(path.startswith(f"{prefix}*") for path in self.types):
            return {"additionalProperties": self._build_part(f"{prefix}*")}
        suffixes = [path.removeprefix(prefix) for path in self.types if path.startswith(prefix)]
        names = [suffix for suffix in suffixes if suffix.isidentifier()]
        if not names:
            return {}
        return {
            "properties": {name: self._build_part(prefix + name) for name in names},
            "required": [name for name in names if self._is_required(self.types[prefix + name])],
            "additionalProperties": not self.strict,
        }

    def _build_part(self, path: str) -> Schema:
        """Return the schema of a field, or of the entries of a list or map, which are objects unless declared."""
        schema = {"description": self.descriptions[path]} if path in self.descriptions else {}
        keywords = schema | translate_type(self.types.get(path, dict)) | self.build_object(f"{path}.")
        if any(other.startswith(f"{path}[]") for other in self.types):
            keywords["items"] = self._build_part(f"{path}[]")
        return keywords

    def _is_required(self, declared: Any) -> bool:
        if get_origin(declared) is Annotated:
            return self.strict
        return get_origin(declared) is not NotRequired


def translate_type(declared: Any) -> Schema:
    """Return the schema of a type. Raises TypeError for one that JSON does not have."""
    origin, arguments = get_origin(declared), get_args(declared)
    if declared is Any:
        return {}
    if origin in (Annotated, NotRequired):
        return translate_type(arguments[0])
    if origin is Literal:
        return {"type": JSON_TYPE_NAMES[type(arguments[0])], "enum": list(arguments)}
    if origin is list:
        return {"type": "array", "items": translate_type(arguments[0])}
    if origin is dict:
        return {"type": "object", "additionalProperties": translate_type(arguments[1])}
    if origin in (Union, UnionType):
        return _unite([translate_type(argument) for argument in arguments])
    if declared not in JSON_TYPE_NAMES:
        raise TypeError(f"{declared!r} is no type of JSON")
    return {"type": JSON_TYPE_NAMES[declared]}


def _unite(alternatives: list[Schema]) -> Schema:
    """Return the schema of a union of different JSON types, in which only null can accompany an enumeration.

    One flat schema gives better messages than `anyOf`. It means the same, because `items` and `additionalProperties`
    apply only to values of their own type.
    """
    united = {keyword: value for schema in alternatives for keyword, value in schema.items()}
    united["type"] = [schema["type"] for schema in alternatives]
    if "enum" in united and "null" in united["type"]:
        united["enum"] = [*united["enum"], None]
    return united
