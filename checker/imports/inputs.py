"""Tells whether the caller's import is older than the environment, a data file, or a value that it has copied."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from itertools import dropwhile
from pathlib import Path
from types import ModuleType

from .dependencies import list_closure
from .findings import Doubt, Finding
from .namespaces import get_home_name, look_up
from .places import belongs_to_user
from .process import Moment, list_open_files, read_change_time
from .reach import Reach
from .records import find_record, seems_imported_as_created
from .settings import compare, list_statements
from .syntax import Function, Statement

MAY_HAVE_READ_ENVIRONMENT = Finding(Doubt.UNKNOWN, "may be older than the environment")


class Inputs:
    """The findings on the inputs of one module."""

    def __init__(self, module: ModuleType) -> None:
        self._module, self._record = module, find_record(module)
        self.findings: list[Finding] = []
        self.has_settings = False
        """Whether a variable differs from its source, and no change of an input explains that."""
        self._unverified: list[Reach] = []
        self._needs_old_environment = False
        for statement in list_statements(module):
            if not (agrees := compare(module, statement)):
                self._unverified.append(reach := Reach(module, statement))
                found = list(self._examine(statement, reach, differs=agrees is False))
                self.findings += found
                self.has_settings |= agrees is False and all(each.doubt is Doubt.UNKNOWN for each in found)
        if gone := sorted(file for file in self._record.data if not file.exists()):
            self.findings.append(self._report_change(f"is older than the removal of {gone[0].name}"))
        if not self._needs_old_environment and not self._record.is_own:
            # The module agrees with today's environment, so under that, a later difference is a setting.
            self._record.since = self._record.since._replace(environment=dict(os.environ))
            self._record.finished = self._record.finished._replace(environment=dict(os.environ))

    def is_safe_to_repeat(self) -> bool:
        """Return whether a second import seems harmless.

        It must overwrite no file. It must not start an application again, as `Celery()` would. And it must open no file
        that the caller has open, which would lose its lock when the copy closes that file.
        """
        for reach in self._unverified:
            if reach.writes_files or (reach.libraries - sys.stdlib_module_names and not reach.reads_files):
                return False
        return {file for reach in self._unverified for file in reach.list_files()}.isdisjoint(list_open_files())

    def _report_change(self, reason: str) -> Finding:
        warning = f"precede takes your import of {get_home_name(self._module)}, which {reason}"
        return Finding(Doubt.INPUT_CHANGED, reason, warning)

    def _examine(self, statement: Statement, reach: Reach, differs: bool) -> Iterator[Finding]:
        if reach.reads_environment:
            yield self._examine_environment(statement, reach)
        elif reach.libraries - sys.stdlib_module_names:
            self._needs_old_environment = True
            if any(not name.startswith("PYTEST_") for name in _list_changed_variables(self._record.since)):
                yield MAY_HAVE_READ_ENVIRONMENT
        if reach.reads_files or (reach.libraries and not reach.writes_files):
            yield from self._examine_files(reach)
        if statement.origin and not self._is_still_imported(statement.origin):
            yield self._report_change(f"uses an unloaded import of {statement.origin.partition('.')[0]}")
        if not isinstance(statement.node, Function):
            yield from self._examine_copies(statement, reach, differs)

    def _examine_environment(self, statement: Statement, reach: Reach) -> Finding:
        self._needs_old_environment = True
        record = self._record
        since_start, since_seen = (
            reach.strings & _list_changed_variables(at) for at in (record.since, record.finished)
        )
        if not since_start and not since_seen:
            return MAY_HAVE_READ_ENVIRONMENT
        reason = f"may be older than the environment variable {min(since_seen or since_start)}"
        # The program may have set the variable before this import, or the module itself may have.
        is_old_value = "dotenv" not in record.imports and compare(self._module, statement, record.since.environment)
        if is_old_value or (since_seen and compare(self._module, statement, record.finished.environment) is not False):
            return self._report_change(reason)
        return Finding(Doubt.UNKNOWN, reason)

    def _examine_files(self, reach: Reach) -> Iterator[Finding]:
        files = reach.list_files()
        self._record.data |= files if reach.reads_files else set()
        changed = {file for file in files if read_change_time(file) >= self._record.since.time}
        copied = {file for file in changed if not self._seems_read_as_it_is(file)}
        if copied and reach.reads_files and not reach.writes_files and (closed := copied - list_open_files()):
            yield self._report_change(f"may be older than {min(closed).name}")
        elif changed:  # an open database changes all the time, and the module may have copied nothing from it
            yield Finding(Doubt.UNKNOWN, f"may be older than {min(changed).name}")
        elif reach.reads_files and not (reach.names_its_file and any(file.name != ".env" for file in files)):
            yield Finding(Doubt.UNKNOWN, "may be older than the files that it has read")

    def _seems_read_as_it_is(self, file: Path) -> bool:
        return read_change_time(file) < self._record.finished.time and seems_imported_as_created(file)

    def _is_still_imported(self, name: str) -> bool:
        return name.partition(".")[0] in sys.stdlib_module_names or (name.rpartition(".")[0] or name) in sys.modules

    def _examine_copies(self, statement: Statement, reach: Reach, differs: bool) -> Iterator[Finding]:
        """Examine the values that a statement has taken from the user's modules, as `from config import SLACK` does."""
        home = get_home_name(self._module)
        variables = sorted(reach.variables, key=lambda variable: (get_home_name(variable[0]), variable[1]))
        origins = [origin for origin, _ in variables]
        if differs and belongs_to_user(imported := sys.modules.get(statement.origin or "")):
            origins.append(imported)
        for origin in dict.fromkeys(origins):
            if _is_imported_later(origin, self._module):
                yield self._report_change(f"is older than your reload of {get_home_name(origin)}")
        for origin, name in variables:
            if any(_sets(origin, other, name) for other in find_record(origin).statements):
                source = f"{get_home_name(origin)}.{name}"
                advice = f"{source} was set after {home} copied it, and does not reach that module: "
                advice += f"set {home}.{statement.variable} too"
                yield Finding(Doubt.UNKNOWN, f"may be older than your setting of {source}", advice if differs else None)
                return
        sources = [(origin, name) for origin, name in variables if not belongs_to_user(look_up(origin, name))]
        if differs and sources and not reach.reads_environment:
            source = f"{get_home_name(sources[0][0])}.{sources[0][1]}"
            yield Finding(Doubt.UNKNOWN, f"has a value of {statement.variable} that does not follow from {source}")


def _list_changed_variables(moment: Moment) -> set[str]:
    """Return the environment variables that have changed since a moment."""
    return {name for name, _ in moment.environment.items() ^ dict(os.environ).items()}


def _sets(module: ModuleType, statement: Statement, name: str) -> bool:
    """Return whether the statement is that of the global `name`, or of a member of it, and its value has been set."""
    return statement.variable.partition(".")[0] == name and compare(module, statement) is False


def _is_imported_later(origin: ModuleType, module: ModuleType) -> bool:
    """Return whether a module that another one has used was imported again afterwards, and not as part of a cycle."""
    if origin is module:
        return False
    record, name = find_record(module), get_home_name(origin)
    if name not in record.is_before:  # decided once, since a job that hides a module changes the order
        # Python moves a module to the end of `sys.modules` when its import or its reload ends.
        record.is_before[name] = name in dropwhile(get_home_name(module).__ne__, list(sys.modules))
    renewed = max(find_record(origin).since.time, find_record(origin).patched)
    is_later = record.is_before[name] or renewed >= record.finished.time
    return is_later and module not in list_closure([origin])
