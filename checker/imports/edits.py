"""Tells which modules an edit has outdated, and whether a copy of one would drop a setting."""

from __future__ import annotations

import sys
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cache
from types import FunctionType, ModuleType

from . import syntax
from .fingerprints import LAZY_IMPORT, take_fingerprints
from .records import LATEST, RECORDS, Record, look_up, read_file, store_record

CLOCK_TICK = 0.02
"""The precision of the times of files and processes, in seconds."""


def list_dependencies(module: ModuleType, modules: Mapping[str, ModuleType]) -> Iterator[ModuleType]:
    """Yield those of the `modules` that a module imports, or from which it has a value."""
    if record := RECORDS.get(module):
        if any(call in (record.source or b"") for call in (b"import_module(", b"__import__(")):
            yield from (other for other in modules.values() if other.__name__ != "__main__")
        names = [name if name in modules else name.rpartition(".")[0] for name in record.imports]
        for value in list(vars(module).values()):
            is_definition = issubclass(type(value), type | FunctionType)
            names.append(value.__module__ if is_definition else type(value).__module__)
        yield from (modules[name] for name in names if name in modules)


def list_closure(module: ModuleType, modules: dict[str, ModuleType]) -> list[ModuleType]:
    """Return a module with all its packages and dependencies, direct or not."""
    found = [module]
    for known in found:  # the list grows
        package = modules.get(known.__name__.rpartition(".")[0], known)
        found += {package, *list_dependencies(known, modules)}.difference(found)
    return found


def find_outdated(modules: Mapping[str, ModuleType], replaced: Iterable[ModuleType]) -> dict[ModuleType, ModuleType]:
    """Return the outdated `modules`, each with the one that is the cause. Other files stand for the `replaced` ones."""
    records = {module: RECORDS[module] for module in modules.values() if module in RECORDS}
    records.pop(sys.modules["__main__"], None)  # it is still running
    causes = {module: module for module, record in records.items() if record.find_edit() or is_doubtful(record)}
    causes |= {module: module for module in replaced}
    for name in [name for name in LATEST.keys() - modules.keys() if LATEST[name].find_edit()]:
        for module, record in records.items():  # the caller has unloaded that module, but not its importers
            may_use = record.finished > LATEST[name].finished and name.split(".")[-1].encode() in (record.source or b"")
            if may_use and any(f"{used}.".startswith(f"{name}.") for used in record.imports):
                causes[module] = module
    if not causes and not any(record.reloaded for record in records.values()):
        return {}
    edges = [(module, other) for module in records for other in list_dependencies(module, modules)]
    for module, other in edges:
        if other in records and records[other].reloaded > records[module].finished:
            causes[module] = module
    while more := {module: causes[other] for module, other in edges if other in causes and module not in causes}:
        causes |= more
    return causes


def is_doubtful(record: Record) -> bool:
    """Return whether a file may have been edited between the import of a module and the making of its record."""
    if record.is_source_certain:
        return False
    files = record.data if record.has_fresh_bytecode else (record.file, *record.data)  # its import wrote that
    stats = (file.stat() for file in files if file.exists())
    is_recent = any(max(stat.st_ctime, stat.st_mtime) > _find_start_time() + CLOCK_TICK for stat in stats)
    return is_recent and not record.find_edit()


@cache
def _find_start_time() -> float:
    with suppress(Exception):  # a browser has no psutil
        import psutil

        started = psutil.Process().create_time()
        if sys.platform == "linux":  # there psutil counts from a boot time in whole seconds
            started += time.time() - time.clock_gettime(time.CLOCK_BOOTTIME) - psutil.boot_time()
        return float(started)
    return 0


def find_changed_import(record: Record) -> str | None:
    """Return another module of the user that a module assigns to while it is imported, as by `config.SLACK = 1`."""
    tree = syntax.parse(record.source)
    changes = set(syntax.list_changed_variables(tree))
    modules = {known: module for module, known in RECORDS.items()}
    for variable, name in syntax.list_imports(tree, record.package):
        other = LATEST.get(name) or LATEST.get(name.rpartition(".")[0])
        if other is None or other not in modules:
            continue
        if (variable, True) in changes or ((variable, False) in changes and list_settings(modules[other])):
            return name
    return None


def list_settings(module: ModuleType) -> list[str]:
    """Return the names, such as "SLACK" or "Mine.load", whose values have changed since the module's record."""
    first = RECORDS[module].values if module in RECORDS else {}
    return [name for name, now in take_fingerprints(module).items() if first.get(name, now).data != now.data]


def _run_again(module: ModuleType, source: bytes | None) -> Record | None:
    """Return the record of a source that runs with a module's name and imports, but leaves it alone; None on errors."""
    scratch = ModuleType(module.__name__)
    for name in vars(module).keys() & {"__file__", "__package__", "__path__", "__spec__"}:
        vars(scratch)[name] = vars(module)[name]
    record = Record(scratch, is_observed=True)
    if find_changed_import(record) or find_changed_import(RECORDS[module]):
        return None
    with suppress(Exception, SystemExit):
        record.execute(compile(source or b"", str(record.file), "exec", dont_inherit=True), scratch)
        return record
    return None


def confirm_current(module: ModuleType) -> bool:
    """Return whether a module agrees with its present files apart from settings, as after `%autoreload`; record it."""
    old = RECORDS[module]
    new = _run_again(module, read_file(old.file))
    if new is None:
        return False
    present = take_fingerprints(module)
    for name in old.values.keys() | new.values.keys():
        if new.values.get(name) not in (present.get(name), old.values.get(name)):
            return False
    store_record(module, new)
    return True


def find_dropped_setting(module: ModuleType, copy: ModuleType) -> str | None:
    """Return a name whose value in the caller's module is neither that of its import nor that of the copy."""
    old: Record | None = RECORDS[module]
    present, new = take_fingerprints(module), RECORDS[copy].values
    differing = [name for name in present if name not in new or present[name].data != new[name].data]
    if differing and old and not old.is_observed:
        old = _run_again(module, old.source)
    first = old.values if old else {}
    changed = [name for name in differing if name not in first or present[name].data != first[name].data]
    deleted = first.keys() & new.keys() - present.keys()
    resolved = {name for name in first if first[name].data is LAZY_IMPORT and _has_imported_value(module, name)}
    return min({*changed, *deleted} - resolved, default=None)


def _has_imported_value(module: ModuleType, variable: str) -> bool:
    """Return whether a global has the value that an import statement gives it."""
    record, value = RECORDS[module], vars(module).get(variable)
    imports = syntax.list_imports(syntax.parse(record.source), record.package)
    for name in (name for target, name in imports if target == variable):
        home, _, member = name.rpartition(".")
        homes = filter(None, (sys.modules.get(home), *(other for other in RECORDS if other.__name__ == home)))
        if look_up(value, "__name__") == name or any(look_up(other, member) is value for other in homes):
            return True
    return False
