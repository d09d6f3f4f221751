"""Validates the model parameters stored in a trace, and applies them before a replay."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from precede.checker.support.errors import ConfigurationError, SpecificationError
from ..loading import LoadedModel
from ..loading.user_code import format_exception, raise_if_stop, redirect_stdout_to_stderr
from .values import Value, printable

MAX_SETS = 10_000
MAX_INTEGER = 2**53


def is_setting(value: Value) -> bool:
    """Return whether an encoded value is a valid parameter: an integer, or a list of sets of integers."""
    if isinstance(value, list):
        return len(value) <= MAX_SETS and all(map(_is_set, value))
    return _is_number(value)


def with_settings(loaded: LoadedModel, settings: Mapping[str, Value]) -> LoadedModel:
    """Return the model with the parameters of a trace applied.

    Raises ConfigurationError for an unknown parameter, and SpecificationError for a value that the model rejects.
    """
    known = type(loaded.model).parameters()
    for name in settings:
        if name not in known:
            having = f"it has {', '.join(known)}" if known else "it has none"
            raise ConfigurationError(f"{loaded.name} has no parameter {printable(name)[:60]!r}; {having}")
    values = {name: _decode_setting(value) for name, value in settings.items()}
    try:
        with redirect_stdout_to_stderr():
            return replace(loaded, model=replace(loaded.model, **values))
    except BaseException as error:
        raise_if_stop(error)
        raise SpecificationError(
            f"{loaded.name} refuses the settings of the trace: {format_exception(error)}"
        ) from None


def _decode_setting(value: Value) -> Any:
    return tuple(frozenset(part["set"]) for part in value) if isinstance(value, list) else value


def _is_set(value: Value) -> bool:
    if not isinstance(value, dict) or set(value) != {"set"} or not isinstance(value["set"], list):
        return False
    return all(map(_is_number, value["set"]))


def _is_number(value: Value) -> bool:
    return type(value) is int and abs(value) <= MAX_INTEGER
