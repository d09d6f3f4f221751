"""A digest of a model's code. Results, traces and folders store it, to detect later changes of the model.

Docstrings, comments, layout and the version of Python do not count.
"""

import ast
import hashlib
import json
import warnings
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import fields
from functools import lru_cache
from pathlib import Path
from types import FunctionType, MethodType
from typing import Any

from precede import models
from precede.checker.imports.namespaces import is_class, is_module, read_namespace
from precede.checker.imports.records import RECORDS, find_home
from precede.checker.imports.scope import user_code_lock
from precede.checker.support.files import normalize_line_ends
from precede.models import Model
from precede.models.syntax import describe_syntax
from ..code.reach import is_standard_module
from ..external import ExternalProgram
from . import LoadedModel
from .named_files import find_scope

MODELS_FOLDER = Path(models.__file__ or "").resolve().parent
UNDIGESTED = {
    MODELS_FOLDER / f"{name}.py" for name in ("attribute_uses", "introspection", "references", "syntax", "validation")
}
"""Files that no model runs. A user's file reaches them all the same if it imports the package as a whole."""
INTERFACE_FILE = MODELS_FOLDER / "interface.py"
"""It holds no algorithm, so a new hook in it changes no model's digest."""
DIGEST_PREFIX = "code-2-"
"""Marks the way in which a digest was computed. Those of releases up to 0.15 lack it, and cannot be compared."""


def model_result_fields(loaded: LoadedModel) -> dict[str, Any]:
    """Return the fields of a `Result` that identify the model."""
    return {
        "model": loaded.name,
        "program": loaded.model.command if isinstance(loaded.model, ExternalProgram) else None,
        "readings": loaded.readings,
        "settings": tuple(f"{name}={_format_setting(value)}" for name, value in loaded.settings.items()),
        "check_defaults": tuple(default.option for default in loaded.check_defaults),
        "digest": model_digest(loaded.model),
        "order": "semantic" if loaded.model.semantic else "causal",
    }


def _format_setting(value: Any) -> str:
    """Format a parameter value as `--set` takes it: 5, or sets of processes such as 1,2;2,3."""
    if isinstance(value, tuple):
        return ";".join(",".join(map(str, sorted(part))) for part in value)
    return str(value)


def model_digest(model: Model) -> str:
    """Return a text that changes with the model's code, its parameters and its readings (the selected interpretations
    of ambiguous steps of its paper): sixteen hexadecimal digits, after `DIGEST_PREFIX`.

    The code is that in the file of the model's class, and in every file beside it (or among the built-in models) that
    it uses.
    """
    if isinstance(model, ExternalProgram):
        return model.digest
    files = find_source_files(model) - {INTERFACE_FILE}
    # Files in two folders may have one name. Their code then decides the order, since folders can be moved.
    hashes = sorted((file.name, hash_code(_read_loaded_text(model, file))) for file in files)
    described = json.dumps([_format_configuration(model), hashes])
    return DIGEST_PREFIX + hashlib.sha256(described.encode()).hexdigest()[:16]


def is_old_digest(stored: object) -> bool:
    """Return whether a stored value is a model's digest that a release up to 0.15 computed."""
    return isinstance(stored, str) and not stored.startswith(DIGEST_PREFIX)


def is_known_to_differ(model: Model, stored: str | None) -> bool:
    """Return whether a stored digest shows that the model has changed since. A missing or an old one shows nothing."""
    if stored is None or (is_old_digest(stored) and not isinstance(model, ExternalProgram)):
        return False
    return stored != model_digest(model)


def _read_loaded_text(model: Model, file: Path) -> bytes:
    """Return the text that precede has loaded, though the file may have been edited since; else that of the file."""
    scope = find_scope(model)
    source = RECORDS[scope.modules[file]].source if scope and file in scope.modules else None
    return file.read_bytes() if source is None else source


@lru_cache(maxsize=256)
def hash_code(text: bytes) -> str:
    """Return sixteen hexadecimal digits that identify the code of one file, or its text if that cannot be analysed."""
    try:
        code = _describe_code(text).encode()
    except SyntaxError, ValueError, RecursionError, MemoryError:  # edited since it was loaded, or nested too deeply
        code = normalize_line_ends(text)
    return hashlib.sha256(code).hexdigest()[:16]


def _describe_code(text: bytes) -> str:
    # Loading the file has shown its warnings already. All threads share the filters, hence the lock.
    with user_code_lock, warnings.catch_warnings(action="ignore"):
        tree = ast.parse(text)
    # `describe_syntax` does not tell `case None` from `case False`, and the runtime's stores forbid changing it.
    singletons = [node.value for node in ast.walk(tree) if isinstance(node, ast.MatchSingleton)]
    return describe_syntax(tree) + repr(singletons)


def _format_configuration(model: Model) -> str:
    parts = [type(model).__name__]
    for field in fields(model):
        value = getattr(model, field.name, None)
        if isinstance(value, Model):
            value = _format_configuration(value)
        elif isinstance(value, tuple):
            value = [sorted(part) if isinstance(part, frozenset) else part for part in value]
        parts.append(f"{field.name}={value}")
    return ";".join(parts)


def find_source_files(model: Model) -> set[Path]:
    """Return the source files of a model, of the models that it wraps, and of the sibling modules that they use."""
    return _collect_files([*_class_namespaces(model), *_model_globals(model)])


def _collect_files(namespaces: Iterable[Mapping[str, Any]]) -> set[Path]:
    files: set[Path] = set()
    visited: set[int] = set()
    # Each entry has the globals of a module, and the file that uses it; None for the modules of the model's own
    # classes.
    stack: list[tuple[Mapping[str, Any], Path | None]] = [(namespace, None) for namespace in namespaces]
    while stack:
        namespace, importer = stack.pop()
        if id(namespace) in visited:
            continue
        visited.add(id(namespace))
        path = _source_path(namespace)
        if path is not None and (importer is None or path.parent in (importer.parent, MODELS_FOLDER)):
            files.add(path)
            stack += [(used, path) for used in _referenced_namespaces(namespace) if id(used) not in visited]
    return files - UNDIGESTED


def _model_classes(model: Model) -> Iterator[type]:
    yield type(model)
    for field in fields(model):
        if isinstance(inner := getattr(model, field.name, None), Model):
            yield from _model_classes(inner)


def _model_globals(model: Model) -> Iterator[Mapping[str, Any]]:
    for cls in _model_classes(model):
        yield from _method_globals(cls)


def _class_namespaces(model: Model) -> Iterator[Mapping[str, Any]]:
    for cls in _model_classes(model):
        for base in cls.__mro__:
            if not is_standard_module(base.__module__) and (module := find_home(base)):
                yield vars(module)


def _method_globals(cls: type) -> Iterator[Mapping[str, Any]]:
    for base in cls.__mro__:
        yield from (value.__globals__ for value in vars(base).values() if _is_function(value))


def _is_function(value: object) -> bool:
    return type(value.__func__ if type(value) is MethodType else value) is FunctionType


def _referenced_namespaces(namespace: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    for value in list(namespace.values()):
        if is_module(value):
            yield read_namespace(value)
        elif is_class(value):
            yield from _method_globals(value)
        elif _is_function(value):
            yield value.__globals__


def _source_path(namespace: Mapping[str, Any]) -> Path | None:
    file = namespace.get("__file__")
    path = Path(file).resolve() if isinstance(file, str) else None
    return path if path is not None and path.suffix == ".py" and path.is_file() else None
