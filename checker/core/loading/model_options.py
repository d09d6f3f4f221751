"""Parses the options that configure a model: `--reading J-3a`, `--set K=5` and `--set "groups=1,2;2,3"`.

A model class declares both kinds as dataclass fields. Its `readings()` and `parameters()` map each id or name to
(field, description). `name` is the model's name, for error messages.
"""

import re
from collections.abc import Sequence
from difflib import get_close_matches
from typing import Any

from precede.checker.support.errors import SpecificationError, UnknownReading, UsageError
from precede.checker.support.progress import join_with_and
from precede.checker.support.shell import format_command
from precede.models import Model, Sets
from precede.models.catalog import CATALOG

READING_PATTERN = re.compile(r"([A-Za-z]+-\d+)([A-Za-z]*)")
NUMBER_PATTERN = re.compile(r"-?\d{1,15}", re.ASCII)
SETS_PATTERN = re.compile(r"\d{1,4}(,\d{1,4})*(;\d{1,4}(,\d{1,4})*)*", re.ASCII)


def select_readings(name: str, model: type[Model], chosen: Sequence[str]) -> dict[str, str]:
    """Return the letter of every reading of `model`, by id: the defaults, overridden by `chosen` such as "J-3a"."""
    letters: dict[str, str] = {}
    for reading_id, (field, reading) in model.readings().items():
        if field.default not in reading.variants:
            raise SpecificationError(
                f"{model.__name__}: the default {field.default!r} of reading {reading_id} is not one of its variants "
                f"({', '.join(reading.variants)})"
            )
        letters[reading_id] = field.default
    overrides: dict[str, str] = {}
    for text in chosen:
        reading_id, letter = _parse_reading(name, model, text)
        if overrides.setdefault(reading_id, letter) != letter:
            raise UsageError(f"--reading {text}: {reading_id} is already {overrides[reading_id]}; choose one variant")
    return letters | overrides


def _parse_reading(name: str, model: type[Model], text: str) -> tuple[str, str]:
    """Split text such as "J-3a" into the reading id and the variant letter. Raises UsageError with a hint."""
    for reading_id, (_, reading) in model.readings().items():
        prefix, letter = text[: len(reading_id)], text[len(reading_id) :]
        variant = next((v for v in reading.variants if v.lower() == letter.lower()), None)
        if prefix.upper() == reading_id.upper() and variant is not None:
            return reading_id, variant
    raise _explain_bad_reading(name, model, text)


def _explain_bad_reading(name: str, model: type[Model], text: str) -> UsageError:
    """Return the most helpful error: for a wrong form, an unknown variant, another model's id, or a typo."""
    readings = {reading_id: reading for reading_id, (_, reading) in model.readings().items()}
    form = READING_PATTERN.fullmatch(text)
    if not form:
        example = next((f"{r.id}{letter}" for r in readings.values() for letter in r.variants), "J-3a")
        return UsageError(f"--reading {text}: write the id and the letter, such as {example}")
    given_id = form[1].upper()
    matching = [reading for reading in readings.values() if reading.id.upper() in (given_id, text.upper())]
    if matching:
        longest = max(matching, key=lambda reading: len(reading.id))
        variants = "; ".join(f"{letter}: {meaning}" for letter, meaning in longest.variants.items())
        letter = text[len(longest.id) :]
        which = f"{longest.id} has no variant {letter!r}" if letter else f"which variant of {longest.id}?"
        return UsageError(f"--reading {text}: {which} ({variants})")
    others = [other for other, cls in CATALOG.items() if given_id in cls.readings()]
    if others:
        return UsageError(f"--reading {text}: {given_id} is a reading of {join_with_and(others)}, not of {name}")
    similar = get_close_matches(given_id, readings, 1, 0.6)
    hint = f"did you mean {similar[0]}?" if similar else f"{name} has {', '.join(readings) or 'no readings'}"
    return UnknownReading(f"--reading {text}: there is no reading {given_id}: {hint}", given_id)


def select_settings(name: str, model: type[Model], chosen: Sequence[str]) -> dict[str, Any]:
    """Parse parameter settings such as "K=5" into values by field name. Raises UsageError."""
    parameters = model.parameters()
    values: dict[str, Any] = {}
    for text in chosen:
        key, _, value = (part.strip() for part in text.partition("="))
        if key not in parameters:
            raise UsageError(f"--set {text}: {_explain_unknown_parameter(name, model, key)}")
        field, _ = parameters[key]
        if isinstance(field.default, int):
            if not NUMBER_PATTERN.fullmatch(value):
                raise UsageError(f"--set {text}: {key} is a whole number, such as {key}={field.default}")
            values[key] = int(value)
        else:
            values[key] = parse_process_sets(value, f"--set {text}")
    return values


def _explain_unknown_parameter(name: str, model: type[Model], key: str) -> str:
    if parameters := model.parameters():
        similar = get_close_matches(key, parameters, 1, 0.5)
        return f"did you mean {similar[0]}?" if similar else f"{name} has {', '.join(parameters)}"
    if model.__module__.startswith("precede."):
        return f"{name} has no parameters"
    return (
        f"{name} has no parameters; declare one in a @dataclass(frozen=True) class as "
        f'`{key}: int = parameter(1, "its meaning")`, with `parameter` from precede.models'
    )


def parse_process_sets(text: str, option: str) -> Sets:
    """Parse sets of processes written as "1,2;2,3". Raises UsageError."""
    if not SETS_PATTERN.fullmatch(text):
        raise UsageError(f"{option}: write sets of processes such as {format_command('1,2;2,3')}")
    return tuple(frozenset(map(int, part.split(","))) for part in text.split(";"))
