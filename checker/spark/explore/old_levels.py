"""All that `precede explore` must know of the folders of older versions: other defaults, lost states, and defects.

The versions before 0.6.0 could store states that no run reaches, count the labels of calls that no run makes, and lose
states without noticing. Their folders answer queries, but an exploration computes their levels again.
"""

import re
from collections.abc import Sequence
from dataclasses import replace

from precede.checker.core.loading.user_files import UserFiles
from precede.checker.core.problem import Problem
from precede.checker.core.properties import FAULT_PROPERTIES, property_name
from precede.checker.core.property_records import CAUSAL_ORDER
from ..storage import StoragePath
from .folder import PROBLEM_FILE, LevelRecord, read_level_tool, read_problem
from .tables import list_parquet_files

OLD_TOOL = re.compile(r"precede 0\.[0-5]\.")
"""Matches the field `tool` of the versions before 0.6.0."""


def lacks_default_settings(problem: Problem, out: StoragePath) -> bool:
    """Return whether the exploration to resume was begun without the problem's default settings, as before 0.8.0."""
    defaults = [default.value for default in problem.calls.loaded.check_defaults if default.flag == "--set"]
    names = [assignment.partition("=")[0] for assignment in defaults]  # each is NAME=VALUE
    if not names or not (out / PROBLEM_FILE).is_file():
        return False
    stored = read_problem(out).get("settings")
    return not isinstance(stored, dict) or stored.keys().isdisjoint(names)


def with_stored_properties(
    problem: Problem, out: StoragePath, user_files: UserFiles | None = None
) -> tuple[Problem, tuple[str, ...]]:
    """Return the problem with the properties of the exploration to resume, and a note if defaults are missing.

    Before version 0.2.0, faults did not add Delivery and Integrity to the default properties. Before 0.8.0,
    CausalOrder was not among those of a built-in model that does not claim it. Before 0.11.0, only faults added
    Integrity.
    """
    if not (out / PROBLEM_FILE).is_file():
        return problem, ()
    earlier = read_problem(out)
    if user_files and "user_code" in earlier and user_files.explain_change(earlier["user_code"]):
        return problem, ()  # an edit may have added to the model's claims
    stored = earlier.get("properties")
    names = [property_name(item) for item in problem.properties]
    if not isinstance(stored, list):
        return problem, ()
    omitted = [name for name in names if name not in stored]
    newer_defaults = {*FAULT_PROPERTIES, *({CAUSAL_ORDER.name} - {*problem.calls.model.claims})}
    # Adapt only if the stored list is ours without some newer defaults; the folder rejects any other difference.
    if not newer_defaults.issuperset(omitted) or [name for name in names if name in stored] != stored:
        return problem, ()
    kept = tuple(item for item, name in zip(problem.properties, names, strict=True) if name in stored)
    note = f"{' and '.join(omitted)}: not checked, since the exploration in this folder was begun with fewer properties"
    return replace(problem, properties=kept), (note,) if omitted else ()


def has_lost_states(part: StoragePath, record: LevelRecord) -> bool:
    """Return whether a level without the count `written` has lost its states. Spark always wrote at least one file."""
    return record.written is None and record.transitions > 0 and not list_parquet_files(part)


def has_old_levels(out: StoragePath, records: Sequence[LevelRecord]) -> bool:
    """Return whether a version before 0.6.0 has begun these levels."""
    return any(record.written is None for record in records) or bool(OLD_TOOL.match(read_level_tool(out, 0)))
