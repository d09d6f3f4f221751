"""Building and validating options, so that a command and its Python function give the same one-line errors."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields
from math import inf
from numbers import Integral, Real
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

from precede.checker.support.errors import UsageError

if TYPE_CHECKING:
    from _typeshed import DataclassInstance

Options = TypeVar("Options", bound="DataclassInstance")
KEYWORDS = {
    "self_addressed": "self", "duplicates": "duplicate", "losses": "lose", "crashes": "crash", "restarts": "restart",
    "settings": "set", "readings": "reading", "properties": "property", "hints": "hint", "fields": "field",
    "reloads": "reload",
}  # fmt: skip
"""The keyword and flag of each field that is spelled differently from them."""


class Integer(NamedTuple):
    """An integer from `least` to `most`, or one of `words`."""

    least: float = -inf
    most: float = inf
    words: tuple[str, ...] = ()


class Number:
    """Any real number."""


class Duration:
    """A positive, finite number of seconds."""


Rule = Integer | Number | Duration | tuple[str, ...]
"""The values that a field accepts; a tuple of strings lists them."""
SEED = Integer(0, 2**63 - 1)


def flag_of(field: str) -> str:
    """Return the command-line flag of a field."""
    return "--" + KEYWORDS.get(field, field).replace("_", "-")


def changed_fields(options: Any) -> list[str]:
    """Return the names of the fields of a dataclass that differ from their defaults."""
    return [field.name for field in fields(options) if getattr(options, field.name) != field.default]


def validate(options: Any, rules: Mapping[str, Rule]) -> None:
    """Raise UsageError for the first changed field of `options` that breaks its rule."""
    for name in changed_fields(options):
        value, rule = getattr(options, name), rules.get(name)
        if isinstance(rule, Integer):
            if isinstance(value, str) and value in rule.words:
                continue
            if not isinstance(value, Integral):
                others = "".join(f' or "{word}"' for word in rule.words)
                raise UsageError(f"{KEYWORDS.get(name, name)}={value!r}: give an integer{others}")
            if not rule.least <= int(value) <= rule.most:
                allowed = f"at least {rule.least}" if rule.most == inf else f"{rule.least} to {rule.most}"
                raise UsageError(f"{flag_of(name)} {value}: give {allowed}")
        elif isinstance(rule, Number):
            if not isinstance(value, Real):
                raise UsageError(f"{name}={value!r}: give a number")
        elif isinstance(rule, Duration):
            if not (isinstance(value, Real) and 0 < float(value) < inf):
                raise UsageError(f"{name}={value!r}: give a positive number of seconds")
        elif rule is not None and value not in rule:
            raise UsageError(f"{flag_of(name)} {value}: choose one of {', '.join(map(str, rule))}")


def several(given: Any) -> tuple[Any, ...]:
    """Return one value, or several, as a tuple."""
    return (given,) if isinstance(given, str) or callable(given) else tuple(given)


def as_settings(given: Mapping[str, Any] | Iterable[str] | str) -> tuple[str, ...]:
    """Return the parameters of a model as NAME=VALUE strings."""
    return tuple(f"{name}={value}" for name, value in given.items()) if isinstance(given, Mapping) else several(given)


_CONVERTERS: dict[str, Callable[[Any], Any]] = {
    **dict.fromkeys(("readings", "properties", "operations", "hints", "send", "receive", "deliver", "other"), several),
    **dict.fromkeys(("settings", "fields"), as_settings),
    "scenario": lambda path: None if path is None else Path(path),
}


def build_options(options_type: type[Options], arguments: Mapping[str, Any]) -> Options:
    """Return the options that the `arguments` of a Python function give. A field without one keeps its default."""
    return options_type(**convert_arguments(options_type, arguments))


def convert_arguments(options_type: type[Options], arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values of those fields that the `arguments` of a Python function give."""
    keywords = {field.name: KEYWORDS.get(field.name, field.name) for field in fields(options_type)}
    values = {name: arguments[keyword] for name, keyword in keywords.items() if keyword in arguments}
    return values | {name: _CONVERTERS[name](values[name]) for name in values if name in _CONVERTERS}
