"""Imports a file that the user has named: finds its package, and decides which modules it can take as they are."""

import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType

from . import syntax
from .adoption import adopt, node_modules
from .places import PRECEDE_FOLDERS, list_modules_of
from .records import RECORDS, read_source
from .reuse import remember_modules, take_earlier_import
from .scope import OutdatedModule, Scope, ScopeLoader, find_free_name, is_library, user_code_lock
from .side_effects import confine_changes


def import_file(path: Path, scope: Scope) -> ModuleType:
    """Return the module of a file in this scope. Raises OutdatedModule, and whatever the user's code raises."""
    scope.adopt = adopt
    file = path.resolve()
    depth, fixed, retried = _count_packages(file), dict(scope.modules), set()
    while True:
        try:
            return _import_once(file, depth, scope)
        except OutdatedModule:
            raise
        except Exception as error:
            failed = scope.failure[1] if scope.failure and scope.failure[0] is error else file
            if failed not in retried:
                retried.add(failed)
                if take_earlier_import(scope, failed, fixed):
                    continue
            has_package = file.with_name("__init__.py") in scope.modules
            if not depth or _find_import_level(file) or (has_package and not isinstance(error, ImportError)):
                raise
            depth = 0  # it is a script that merely lies in a package
        finally:
            scope.failure = None


def import_for_good(path: Path) -> ModuleType:
    """Import a file for code that runs outside any job. Its modules stay imported where their names are free.

    The caller's modules keep what the file assigns in them.
    """
    scope = Scope()
    scope.is_for_job = False
    with user_code_lock:
        module = import_file(path, scope)
        with scope:
            own = scope.list_own_modules()
            packages = {name: sys.modules.get(name.rpartition(".")[0]) for name in own}
            names = {name for other in scope.modules.values() for name in RECORDS[other].imports}
            is_unfinished = any(name.partition(".")[0] not in sys.modules for name in names - {"*"})
        with Scope():
            node_modules.update(own.values())
            for name, other in sorted(own.items()):
                package, _, child = name.rpartition(".")
                if sys.modules.get(name, other) in node_modules and sys.modules.get(package) is packages[name]:
                    sys.modules[name] = other
                    if package:
                        vars(sys.modules[package]).setdefault(child, other)
            for name in own:  # as after an import, each module stands behind those that it uses
                if sys.modules.get(name) is own[name]:
                    sys.modules[name] = sys.modules.pop(name)
            sys.path += [folder for folder in scope.folders if is_unfinished and folder not in sys.path]
    return module


def _find_import_level(file: Path) -> int:
    """Return the most dots in the relative imports at the top of a file."""
    return max(map(len, re.findall(rb"^from (\.+)", read_source(file), re.MULTILINE)), default=0)


def _count_packages(file: Path) -> int:
    """Return how many of the folders around a file are its packages. A file that imports as a script has none."""
    if not file.stem.isidentifier() or file.suffix != ".py" or any(map(file.is_relative_to, PRECEDE_FOLDERS)):
        return 0
    level, depth = _find_import_level(file), 0
    for folder in file.parents:
        if not folder.name or "." in folder.name or (depth >= level and not (folder / "__init__.py").is_file()):
            break
        depth += 1
    package = file.parents[depth - 1].name
    if not depth or package in sys.stdlib_module_names:
        return 0
    tree = syntax.Source(read_source(file), package).tree
    imports = [name.split(".") for _, name in syntax.list_imports(tree, package)]
    members = {entry.stem for entry in file.parent.iterdir()}
    # If a neighbour has the name of the package, only the import of a submodule shows which of them is meant.
    uses_package = any(top == package and (top not in members or members & set(rest)) for top, *rest in imports)
    uses_neighbour = any(
        top != file.stem and file.with_name(f"{top}.py").is_file() and not is_library(top) for top, *_ in imports
    )
    return 0 if uses_neighbour and not level and not uses_package else depth


def _import_once(file: Path, depth: int, scope: Scope) -> ModuleType:
    root = file.parents[depth]
    name = ".".join(file.relative_to(root).with_suffix("").parts).removesuffix(".__init__")
    with _searching(scope, [str(root), str(file.parent)]), scope, confine_changes(scope):
        if not scope.modules and not scope.has_companions and not list_modules_of(file):
            scope.preferred_folder = str(root)
        adopt(scope, syntax.list_prefixes(name) if depth or scope.preferred_folder else (), file)
        if file not in scope.modules and depth:
            scope.shadow([name.partition(".")[0]], root)
            import_module(name.rpartition(".")[0] or name)
        if file not in scope.modules:
            _run_file(file, name if depth else find_free_name(name.replace(".", "_")), scope)
        if scope.refusal:
            raise scope.refusal
        for module in scope.modules.values():
            RECORDS[module].announce_use()
        remember_modules(scope)
    return scope.modules[file]


def _run_file(file: Path, name: str, scope: Scope) -> None:
    # The stubs still demand `load_module`, which Python 3.15 has removed.
    spec = spec_from_file_location(name, file, loader=ScopeLoader(name, str(file)))  # type: ignore[arg-type]
    assert spec is not None
    scope.bind(name, module := module_from_spec(spec))
    try:
        scope.execute(module)
    except BaseException:
        scope.bind(name, None)
        raise


@contextmanager
def _searching(scope: Scope, folders: list[str]) -> Iterator[None]:
    """Search these folders first within the block. Afterwards, those of the scope's first file lead again."""
    earlier, scope.folders = scope.folders, [*folders, *scope.folders]
    try:
        yield
    except BaseException:
        scope.folders = []
        raise
    finally:
        scope.folders = list(dict.fromkeys((*earlier, *scope.folders)))
