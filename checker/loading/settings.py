"""Parameters of a model by name: `--set K=5` or `--set "groups=1,2;2,3"` becomes the value of a field."""

from __future__ import annotations

import re
from collections.abc import Sequence
from difflib import get_close_matches
from typing import Any

from precede.models import Model, Sets

from ..errors import UsageError

NUMBER_PATTERN = re.compile(r"-?\d{1,15}", re.ASCII)
SETS_PATTERN = re.compile(r"\d{1,4}(,\d{1,4})*(;\d{1,4}(,\d{1,4})*)*", re.ASCII)


def select_settings(name: str, model: type[Model], chosen: Sequence[str]) -> dict[str, Any]:
    """Parse parameter settings such as "K=5" into values by field name. Raises UsageError."""
    parameters = model.parameters()
    values: dict[str, Any] = {}
    for text in chosen:
        key, _, value = (part.strip() for part in text.partition("="))
        if key not in parameters:
            near = get_close_matches(key, parameters, 1, 0.5)
            having = f"{name} has {', '.join(parameters)}" if parameters else f"{name} has no parameters"
            if not parameters and not model.__module__.startswith("precede."):
                having += (
                    f'; declare one in a @dataclass(frozen=True) class as `{key}: int = parameter(1, "its meaning")`, '
                    "with `parameter` from precede.models"
                )
            raise UsageError(f"--set {text}: {f'did you mean {near[0]}?' if near else having}")
        field, _ = parameters[key]
        if isinstance(field.default, int):
            if not NUMBER_PATTERN.fullmatch(value):
                raise UsageError(f"--set {text}: {key} is a whole number, such as {key}={field.default}")
            values[key] = int(value)
        else:
            values[key] = parse_process_sets(value, f"--set {text}")
    return values


def parse_process_sets(text: str, option: str) -> Sets:
    """Parse sets of processes written as "1,2;2,3". Raises UsageError."""
    if not SETS_PATTERN.fullmatch(text):
        raise UsageError(f"{option}: write sets of processes such as 1,2;2,3")
    return tuple(frozenset(map(int, part.split(","))) for part in text.split(";"))
