"""Memoises model calls for the guided random search and the shrinker, whose many short runs repeat the same calls."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..bounds import Bounds
from ..calls import ModelCalls
from ..identity import freeze
from ..loading import LoadedModel

MOST_ANSWERS = 400_000
"""The cache is emptied when it holds this many results."""

Covered = tuple[str, bytes]
"""A method of the model, and which labelled statements ran, changed a variable or waited in one call of it."""


class RememberedCalls(ModelCalls):
    """Calls the model once for each distinct call.

    `covered` collects the label coverage of every call, cached or not, until the caller clears it.
    """

    def __init__(self, loaded: LoadedModel, bounds: Bounds) -> None:
        super().__init__(loaded, bounds)
        self.covered: set[Covered] = set()
        self._answers: dict[Any, tuple[Any, Covered]] = {}

    def _call(self, method: str, checked: Callable[..., Any], *arguments: Any) -> Any:
        if self.program:  # an external program has its own cache
            return super()._call(method, checked, *arguments)
        key = method, *map(freeze, arguments)
        known = self._answers.get(key)
        if known is None:
            answer = super()._call(method, checked, *arguments)
            if len(self._answers) >= MOST_ANSWERS:
                self._answers.clear()
            known = self._answers[key] = answer, (method, bytes(self._marks))
        self.covered.add(known[1])
        return known[0]
