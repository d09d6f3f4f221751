"""Loads TLA+ specifications from outside tla/, written by a user or generated from a model, and activates them.

The built-in specifications are in tla/, and global tables say which belongs to which model. `use_specification` enters
other modules into those tables for a while, so that the rest of this package treats them like built-in ones.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import Any

from precede.checker.core import tla_specs
from precede.checker.core.claims import find_original
from precede.checker.core.loading import LoadedModel
from precede.checker.core.tla_specs import GENERATED_MARKER, variable_name
from precede.checker.support.errors import SpecificationError, UsageError
from ..common.values import Function, Value, function
from ..specs.workspace import read_tla_file
from . import mapping
from .dict_forms import DictForms
from .mapping import FRAMEWORK_VARIABLES
from .python_values import get_fields, map_model_value, map_value
from .state_mappings import STATE_MAPPINGS, StateMapping, TlaState

COARSER_MARKER = "The order of a dict, and whether two lists are one object, are not represented."
"""Marks a generated module that may have fewer states than the Python model."""
ORDERED_MARKER = "A dict is the sequence of its pairs. Whether two lists are one object is not represented."
"""The same for a module that keeps the order of dicts."""
SHAPE_ERRORS = (AttributeError, TypeError, ValueError)
"""A built-in mapping raises these for a value whose structure a variant has changed."""
MAX_FILE_STEM = 200  # a file system refuses even to look for a much longer name
MODULE_HEADER = re.compile(r"^-{4,}\s*MODULE\s+(\w+)\s*-{4,}", re.MULTILINE | re.ASCII)
IMPORT_CLAUSE = re.compile(r"\b(?:EXTENDS|INSTANCE)\s+(\w+(?:\s*,\s*\w+)*)", re.ASCII)
VARIABLES_CLAUSE = re.compile(r"\bVARIABLES?\s+(\w+(?:\s*,\s*\w+)*)")


def read_modules(path: Path) -> dict[str, str]:
    """Read the module in a file, then the modules beside it that it imports; return their sources by name.

    Raises EnvironmentProblem if a file cannot be read, and SpecificationError if it contains no module.
    """
    sources: dict[str, str] = {}
    files = [path]
    for file in files:  # it grows with the imports
        text = read_tla_file(file)
        header = MODULE_HEADER.search(text)
        if header is None:
            raise SpecificationError(f"{file} is not a TLA+ module: it has no line ---- MODULE Name ----")
        sources.setdefault(header[1], text)
        beside = (path.with_name(f"{name[:MAX_FILE_STEM]}.tla") for name in _find_declared_names(IMPORT_CLAUSE, text))
        files += [other for other in beside if other not in files and other.is_file()]
    return sources


def _find_declared_names(pattern: re.Pattern[str], text: str) -> list[str]:
    return list(dict.fromkeys(re.findall(r"\w+", " ".join(pattern.findall(tla_specs.COMMENT.sub("", text))))))


@contextmanager
def use_specification(
    loaded: LoadedModel, modules: Mapping[str, str], dict_forms: DictForms | None = None
) -> Iterator[None]:
    """Make the first of `modules` (name -> source) the model's specification for this package, within the context.

    A field of the model's state maps to the variable of the same name, if any; a state without named fields maps to the
    variable `state`. Raises SpecificationError if the module lacks a required base module or definition.
    """
    model, root = loaded.name, next(iter(modules))
    keeps_built_in_mapping = model in tla_specs.SPEC_MODULES and GENERATED_MARKER not in modules[root]
    with _restore_tables_afterwards():
        tla_specs.SPEC_MODULES[model], tla_specs.CUSTOM_CLASSES[model] = root, type(loaded.model)
        tla_specs.CUSTOM_SOURCES.update(modules)
        _clear_caches()
        bases = tla_specs.list_extended_modules(root)
        if tla_specs.WORKLOAD_MODULE not in bases or not {"Spec", "TypeOK"} <= tla_specs.collect_definitions(root):
            raise SpecificationError(
                f"the module {root} must extend CausalSystem or CausalTransport, and define Spec and TypeOK: "
                "tla/README.md has an example, and `precede tlc null --write-spec FOLDER` writes a small one to "
                "start from"
            )
        declared = {name for text in modules.values() for name in _find_declared_names(VARIABLES_CLAUSE, text)}
        variables = declared.difference(FRAMEWORK_VARIABLES)
        if tla_specs.VALUES_MODULE in bases:  # the module was translated from the model's source code
            convert = partial(map_model_value, keeps_dict_order=ORDERED_MARKER in modules[root])
            STATE_MAPPINGS[model] = _map_by_name(variables, convert, splits_state=variables != {"state"})
        elif not keeps_built_in_mapping:
            by_name = replace(_map_by_name(variables, map_value, splits_state=True), dict_forms=dict_forms)
            original = None if GENERATED_MARKER in modules[root] else _find_original_mapping(loaded)
            STATE_MAPPINGS[model] = _combine(original, by_name, variables) if original else by_name
        yield


@contextmanager
def _restore_tables_afterwards() -> Iterator[None]:
    tables: list[Any] = [tla_specs.SPEC_MODULES, tla_specs.CUSTOM_SOURCES, tla_specs.CUSTOM_CLASSES, STATE_MAPPINGS]
    copies = [dict(table) for table in tables]
    try:
        yield
    finally:
        for table, copy in zip(tables, copies, strict=True):
            table.clear()
            table.update(copy)
        _clear_caches()


def _map_by_name(variables: set[str], convert: Callable[[Any], Value], *, splits_state: bool) -> StateMapping:
    """Map each field of a state, or else the whole, to one of the TLA+ `variables`; `convert` gives its value."""

    def split(state: Any) -> dict[str, Any]:
        return (get_fields(state) if splits_state else {}) or {"state": state}

    @cache
    def find_variable(field: str) -> str | None:
        return next((name for name in (field, variable_name(field), f"{field}_") if name in variables), None)

    def map_variables(state: Any) -> TlaState:
        mapped: TlaState = {}
        for field, value in split(state).items():
            if variable := find_variable(field):
                mapped[variable] = convert(value)
        return mapped

    def select_unmatched(state: Any) -> dict[str, Any]:
        return {field: value for field, value in split(state).items() if not find_variable(field)}

    def map_control(control: Any, processes: int) -> Value:
        return convert(control)

    return StateMapping(map_variables, control=map_control, signal=map_control, unmatched=select_unmatched)


def _find_original_mapping(loaded: LoadedModel) -> StateMapping | None:
    """Return the mapping of a built-in model, if the user's model and the active module both derive from that model's.

    A copy of a bundled module is known by its constants for the readings, such as KS_2.
    """
    if not tla_specs.readings_to_constants(loaded.name, loaded.readings):
        return None
    try:
        return STATE_MAPPINGS.get(find_original(loaded.model))
    except UsageError:
        return None


def _combine(original: StateMapping, by_name: StateMapping, variables: set[str]) -> StateMapping:
    """Map the fields of a built-in model as its module has them, and the fields that a variant has added by name."""

    def map_variables(state: Any) -> TlaState:
        mapped = by_name.variables(state)
        with suppress(*SHAPE_ERRORS):
            mapped |= {name: value for name, value in original.variables(state).items() if name in variables}
        return mapped

    def map_control(control: Any, processes: int) -> Value:
        plain = by_name.control(control, processes)
        try:
            mapped = original.control(control, processes)
        except SHAPE_ERRORS:
            return plain
        if isinstance(plain, Function) and isinstance(mapped, Function):
            return function((dict(plain.pairs) | dict(mapped.pairs)).items())
        return mapped

    return replace(by_name, variables=map_variables, control=map_control, actions=original.actions)


def _clear_caches() -> None:
    """Empty the caches that are keyed by the name of a model or of a module."""
    for module in (tla_specs, mapping):
        for member in vars(module).values():
            if hasattr(member, "cache_clear"):
                member.cache_clear()
