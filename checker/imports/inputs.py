"""Tells whether the caller's import is older than the environment, a data file, or a value that it has copied.

Once a job has taken an import as current, any later change of an input counts. Until then, the time of the import is
not known, and a change since the start of Python counts unless something shows that the import came after it.
"""

import os
import sys
from collections.abc import Iterator
from itertools import dropwhile
from pathlib import Path
from types import FunctionType, ModuleType

from .data_files import list_matches, list_patterns, list_required_files
from .dependencies import list_closure
from .expressions import is_plain
from .namespaces import ATOMS, get_home_name, is_module, look_up
from .places import belongs_to_user
from .process import Moment, read_change_time, take_moment
from .reach import Reach
from .records import find_record
from .settings import LAZY_IMPORT, compare, list_statements
from .syntax import Function, Statement


class Inputs:
    """What the statements of one module have read."""

    def __init__(self, module: ModuleType) -> None:
        self._module, self._record = module, find_record(module)
        self._is_known = self._record.checked is not None
        """Whether the import is known to be older than `_then`. Otherwise it is younger."""
        self._then = self._record.checked or self._record.since
        self._statements = [(one, Reach(module, one), compare(module, one)) for one in list_statements(module)]
        self._has_query = any(reach.has_query for _, reach, _ in self._statements)

    def find_change(self) -> str | None:
        """Return a change that the module seems to have missed, as in "older than a change of params.json"."""
        self._record.has_failed |= self._record.is_reloaded and not self._is_known and self._lacks_file()
        if self._record.has_failed:
            return "a reload that has failed"
        for statement, reach, agrees in self._statements:
            if not agrees:
                variables, files = self._list_variables(statement, reach), self._list_file_changes(statement, reach)
                for change in (*variables, *files, *self._list_old_copies(statement, reach, agrees)):
                    return change
        gone = (file for file in self._then.inputs if isinstance(file, Path) and not file.exists())
        return next((f"the removal of {file.name}" for file in gone if self._is_known and file.suffix != ".py"), None)

    def take_snapshot(self) -> Moment:
        """Return the present moment, with the state of the module's inputs."""
        self._record.data = {file for _, reach, _ in self._statements for file in self._list_files(reach)}
        inputs: dict[object, object] = {file: read_change_time(file) for file in self._record.data}
        for statement, reach, agrees in self._statements:
            inputs.update(_take_fingerprint(*copy, agrees) for copy in self._list_copies(statement, reach))
        return take_moment()._replace(inputs=inputs)

    def list_origins(self) -> list[ModuleType]:
        """Return the modules from which this one has copied values."""
        return [origin for one, reach, _ in self._statements for origin, _ in self._list_copies(one, reach)]

    def _list_variables(self, statement: Statement, reach: Reach) -> Iterator[str]:
        if not reach.reads_environment and not (reach.calls_library and self._is_known):
            return
        for name in sorted({name for name, _ in self._then.environment.items() ^ dict(os.environ).items()}):
            if reach.may_read(name) and not name.startswith("PYTEST_") and not self._may_have_seen(statement, name):
                yield f"a change of the environment variable {name}"

    def _may_have_seen(self, statement: Statement, name: str) -> bool:
        """Return whether the import seems to have set an environment variable itself, or a reload has followed it."""
        if self._is_known or (compare(self._module, statement, self._then.environment) and self._record.is_reloaded):
            return False
        is_own = any(reach.assigns_environment and reach.mentions(name) for _, reach, _ in self._statements)
        return is_own or "dotenv" in self._record.imports or self._record.is_reloaded

    def _reads_data(self, reach: Reach) -> bool:
        # An open database changes all the time, which matters only if the import has copied something from it.
        return reach.reads_files and not reach.writes_files and (self._has_query or "connect" not in reach.names)

    def _list_files(self, reach: Reach) -> list[Path]:
        bases = ["", *self._list_near_folders()]
        patterns = list_patterns(reach, bases) if self._reads_data(reach) else set()
        patterns |= {".env"} if reach.calls_library else set()  # libraries for settings read it without being told
        named = [pattern for pattern in patterns if not pattern.startswith("*")]
        return list_matches(patterns, bases[:2]) + list_matches(named, bases[2:])  # the outer folder may be huge

    def _lacks_file(self) -> bool:
        """Return whether the module cannot be imported without a file that is missing."""
        if any(reach.writes_files for _, reach, _ in self._statements):
            return False
        names = (name for one, _, _ in self._statements for name in list_required_files(self._module, one.node))
        bases = ["", self._then.folder, *self._list_near_folders()]
        return any(not any(os.path.exists(os.path.join(base, name)) for base in bases) for name in names)

    def _list_near_folders(self) -> list[str]:
        return [str(folder) for folder in self._record.file.parents[:2]]

    def _list_file_changes(self, statement: Statement, reach: Reach) -> Iterator[str]:
        if self._reads_data(reach) and self._has_moved(statement, reach):
            yield "a change of the working folder"
        writes_files = any(other.writes_files for _, other, _ in self._statements)
        for file in filter(self._then.has_changed, self._list_files(reach)):
            may_have_written = writes_files and self._record.is_reloaded  # else no reload could clear the refusal
            if self._is_known or not (may_have_written or self._record.seems_to_have_read(file)):
                yield f"a change of {file.name}"

    def _has_moved(self, statement: Statement, reach: Reach) -> bool:
        """Return whether a relative path in a statement has meant another file than it does now."""
        here = take_moment().folder
        if self._then.folder == here or "__file__" in reach.names or (self._record.is_reloaded and not self._is_known):
            return False
        paths = list_patterns(reach, [here, self._then.folder])
        names = [name for name in paths if not any(os.path.isabs(path) and path.endswith(name) for path in paths)]
        if self._is_known:
            return bool(list_matches(names, [self._then.folder, here]))
        # The folder of the import is only a guess, so the import must have been possible in another one.
        names = [name for name in names if list_matches([name], [here])]
        is_optional = not any(list_required_files(self._module, statement.node))
        if names and is_optional and not self._record.file.is_relative_to(here):
            return True
        return bool(list_matches(names, {self._then.folder, *self._list_near_folders()} - {here}))

    def _list_copies(self, statement: Statement, reach: Reach) -> list[tuple[ModuleType, str]]:
        """Return the variables of other modules that a statement has used, as `from config import SLACK` does."""
        variables = () if isinstance(statement.node, Function) else reach.variables
        foreign = ((origin, name) for origin, name in variables if origin is not self._module)
        copies = ((origin, name) for origin, name in foreign if not is_module(look_up(origin, name)))
        return sorted((copy for copy in copies if copy[1] not in reach.assigned), key=lambda copy: copy[1])

    def _list_old_copies(self, statement: Statement, reach: Reach, agrees: bool | None) -> Iterator[str]:
        if statement.origin and _is_unloaded(statement.origin, look_up(self._module, statement.variable)):
            yield f"the removal of {statement.origin.partition('.')[0]} from sys.modules"
        for origin, name in self._list_copies(statement, reach):
            key, fingerprint = _take_fingerprint(origin, name, agrees)
            if self._then.inputs.get(key) == fingerprint:
                continue
            is_seen = self._is_known and key in self._then.inputs
            is_later = (agrees is False or find_record(origin).is_reloaded) and _is_imported_later(origin, self._module)
            may_differ = agrees is False or not (self._is_known or self._record.is_reloaded)
            is_patched = agrees is False and self._may_be_patched(origin)
            if is_seen or is_later or is_patched or (may_differ and _is_set(origin, name)):
                yield f"a change of {get_home_name(origin)}.{name}"

    def _may_be_patched(self, origin: ModuleType) -> bool:
        """Return whether another module may have got an edit from `%autoreload`."""
        file = find_record(origin).file
        return self._then.has_changed(file) and not self._record.seems_to_have_read(file)


def _is_set(module: ModuleType, name: str) -> bool:
    """Return whether a variable has a setting."""
    statements = (one for one in find_record(module).syntax.statements if one.variable.partition(".")[0] == name)
    return any(compare(module, statement) is False for statement in statements)


def _take_fingerprint(origin: ModuleType, name: str, agrees: bool | None) -> tuple[object, object]:
    """Return a key for a copied variable, and something that changes with its value but does not keep it alive.

    Items count only for a statement that can be evaluated: one that cannot may have used a registry or a cache.
    """
    value, has_items = look_up(origin, name), agrees is not None
    key = get_home_name(origin), name, has_items
    if type(value) in ATOMS or (has_items and is_plain(value)):
        return key, repr(value)
    return key, hash(value.__code__) if type(value) is FunctionType and not has_items else id(value)


def _is_unloaded(name: str, value: object) -> bool:
    """Return whether the import of a name has given a value from a module that Python has since forgotten."""
    if belongs_to_user(value):
        return sys.modules.get(get_home_name(value)) is not value
    is_needed = type(value) is not LAZY_IMPORT and name.partition(".")[0] not in sys.stdlib_module_names
    return is_needed and (name.rpartition(".")[0] or name) not in sys.modules


def _is_imported_later(origin: ModuleType, module: ModuleType) -> bool:
    """Return whether a module that another one has used was imported again afterwards, and not as part of a cycle."""
    # Python moves a module to the end of `sys.modules` when its import or its reload ends.
    is_later = get_home_name(origin) in dropwhile(get_home_name(module).__ne__, list(sys.modules))
    return is_later and module not in list_closure([origin])
