"""Keeps the modules that the last job has imported, so that the next need not run them again."""

from __future__ import annotations

import os
import sys
from functools import cache
from types import ModuleType
from typing import Any, NamedTuple

from .edits import list_closure
from .fingerprints import Fingerprints, take_fingerprints
from .records import RECORDS, list_user_modules
from .scope import (
    Scope,
    get_origin,
)


class _Cached(NamedTuple):
    """A module that a job has imported, with all that must be unchanged if the next job is to use it again."""

    module: ModuleType
    values: dict[ModuleType, Fingerprints]  # its own, and those of its direct and indirect dependencies
    places: dict[str, str | None]  # where the top-level names that they import were found
    environment: tuple[Any, ...]


_cache: dict[str, _Cached] = {}
"""These stay out of `sys.modules`, where an `import` of the caller would get them even after an edit."""


def _read_environment() -> tuple[Any, ...]:
    return os.getcwd(), list(sys.argv), {**os.environ, "PYTEST_CURRENT_TEST": ""}


def fill_cache(scope: Scope, callers: dict[str, ModuleType]) -> None:
    """Cache the modules of the current scope, except the `callers` and the copies of those."""
    modules, fingerprint, locate = list_user_modules(), cache(take_fingerprints), cache(scope.locate)
    shadowed = scope.shadowed or {}
    own = {name: module for name, module in modules.items() if name not in callers and name not in shadowed}
    _cache.clear()
    for name, module in own.items():
        closure = list_closure(module, modules)
        records = {other: RECORDS[other] for other in closure if other in RECORDS}
        tops = {used.partition(".")[0] for record in records.values() for used in record.imports}
        if "__main__" in tops or not {*own.values(), *callers.values()}.issuperset(closure):  # it would keep a copy
            continue
        values = {
            other: records[other].values if other in own.values() and other in records else fingerprint(other)
            for other in closure
        }
        specs = {top: locate(top) for top in (*tops, name.partition(".")[0])}
        places = {top: get_origin(spec) if spec else None for top, spec in specs.items()}
        _cache[name] = _Cached(module, values, places, _read_environment())


def take_from_cache(scope: Scope) -> None:
    """Give the current scope the cached modules whose inputs and values are all unchanged."""
    fingerprint, locate = cache(take_fingerprints), cache(scope.locate)
    free = {name: entry for name, entry in _cache.items() if name not in sys.modules}

    def is_unchanged(module: ModuleType, values: Fingerprints) -> bool:
        name, record = module.__name__, RECORDS.get(module)
        if module is not (free[name].module if name in free else sys.modules.get(name)):
            return False
        if record and (record.file in scope.outdated or scope.modules.get(record.file, module) is not module):
            return False
        if record and record.file in scope.compilers and scope.compilers[record.file][0] != module.__file__:
            return name not in free and fingerprint(module) == values  # messages name a file as it was typed
        return not (record and record.find_edit()) and fingerprint(module) == values

    for name, (module, values, places, environment) in sorted(free.items()):
        specs = {top: locate(top) for top in places}
        is_found = places == {top: get_origin(spec) if spec else None for top, spec in specs.items()}
        if is_found and environment == _read_environment() and all(map(is_unchanged, values, values.values())):
            scope.bind(name, module)
            if module in RECORDS:
                scope.modules[RECORDS[module].file] = module
