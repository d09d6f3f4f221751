"""Refuses a job if a module of the caller is outdated, and says which modules to reload."""

import sys
from collections.abc import Iterable, Mapping
from types import FunctionType, ModuleType

from .edits import is_defined_in, is_edited, list_code, remove_bytecode
from .expressions import is_plain
from .inputs import Inputs
from .namespaces import get_home_name, is_class, look_up, read_namespace
from .places import belongs_to_user, get_place
from .process import find_start
from .records import find_record
from .scope import OutdatedModule


def find_change(module: ModuleType) -> str | None:
    """Return what a module is older than, such as "an edit of config.py"; None if nothing shows a change."""
    return _find_edit(module) or Inputs(module).find_change()


def _find_edit(module: ModuleType) -> str | None:
    return f"an edit of {find_record(module).file.name}" if is_edited(module) else None


def require_current(modules: Iterable[ModuleType]) -> None:
    """Raise OutdatedModule if one of these modules is outdated. The running program cannot be, and is left out."""
    edits = {module: _find_edit(module) for module in modules if get_home_name(module) != "__main__"}
    inputs = {module: Inputs(module) for module in edits}
    changes = {module: edit or inputs[module].find_change() for module, edit in edits.items()}
    for module, change in changes.items():
        record, now = find_record(module), inputs[module].take_snapshot()
        record.mark_seen(now)
        if change is None:
            record.checked = now
        elif edits[module]:
            remove_bytecode(module)
    if outdated := [module for module, change in changes.items() if change]:
        reloads = _list_reloads(outdated, {module: each.list_origins() for module, each in inputs.items()})
        first = next(module for module in reloads if module in outdated)
        calls = ", then ".join(f"importlib.reload({get_home_name(module)})" for module in reloads)
        raise OutdatedModule(
            f"your import of {get_home_name(first)} may be older than {changes[first]}: "
            f"call {calls}, and repeat your imports and settings"
        )


def _list_reloads(outdated: list[ModuleType], origins: Mapping[ModuleType, list[ModuleType]]) -> list[ModuleType]:
    """Return the outdated modules and those that have copied values from them, each after its origins."""
    reloads: list[ModuleType] = []
    visited = set()

    def visit(module: ModuleType) -> bool:
        if module not in visited:
            visited.add(module)
            if list(filter(visit, origins.get(module, ()))) or module in outdated:
                reloads.append(module)
        return module in reloads

    for module in reversed(list(origins)):  # importers come last, in case an edit has added a copy
        visit(module)
    return reloads


def find_successor(cls: type) -> type | None:
    """Return the class that a reload has put in the place of this one, if any."""
    module = _find_renewed_home(cls)
    successor = look_up(module, cls.__qualname__)
    return successor if is_class(successor) and successor is not cls else None


def is_superseded(value: type | FunctionType) -> bool:
    """Return whether a class or a function is from before a reload, and differs from what its module has now."""
    module = _find_renewed_home(value)
    if module is None or look_up(module, value.__qualname__) is value:
        return False
    old, new = read_namespace(value), read_namespace(find_successor(value) if is_class(value) else None)
    values = [(old[name], new[name]) for name in old.keys() & new.keys() if not name.startswith("__")]
    functions = [code for code in list_code(value) if code.co_filename == get_place(module)]
    has_other_values = any(is_plain(pair) and pair[0] != pair[1] for pair in values)
    return has_other_values or not is_defined_in(find_record(module).source, module, functions)


def _find_renewed_home(value: object) -> ModuleType | None:
    """Return the module of a class or a function, if it was reloaded, or may have been imported after an edit."""
    module = sys.modules.get(name := get_home_name(value))
    if name == "__main__" or not belongs_to_user(module):
        return None
    record = find_record(module)
    return module if record.is_reloaded or find_start().has_changed(record.file) else None
