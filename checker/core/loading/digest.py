"""A digest of a model's code. Results, traces and folders store it, to detect later changes of the model.

Docstrings, comments, layout and the version of Python do not count. Releases up to 0.11 hashed the text of the files,
and what they stored stays valid in two ways. A built-in file that still has its released code is represented by its
released text, so built-in models keep their digests. For a user's model, `list_digests` also computes the old digest.
"""

from __future__ import annotations

import ast
import hashlib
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
from precede.checker.support.files import normalize_line_ends
from precede.models import Model
from precede.models.released import read_released_text
from precede.models.syntax import describe_syntax
from ..code.reach import is_standard_module
from ..external import ExternalProgram
from . import LoadedModel
from .named_files import find_scope
from .prints import user_code_lock

MODELS_FOLDER = Path(models.__file__ or "").resolve().parent
UNDIGESTED = {
    MODELS_FOLDER / f"{name}.py"
    for name in ("attribute_uses", "introspection", "references", "released", "syntax", "validation")
}
"""Files that no model runs. A user's file reaches them all the same if it imports the package as a whole."""
EQUIVALENT_SOURCES = {
    "gk.py": "83a787d677761b20",
    "jang.py": "ba9ccf8043131954",
    "ks.py": "d0ca636c021d5f32",
    "prs.py": "e87700c944f2a9ad",
    "rst.py": "e8e14d834257c055",
    "sa.py": "aed71d4e04d0d1d1",
}
"""For each built-in file whose code was rewritten, the `hash_code` of the code that behaves like the released one.
tests/models/test_rewritten_models.py compares the two."""
EARLIER_HASHES = {"a9a1784e0af70809": "bf73825a77c8fb26"}
"""The `hash_code` of one_page/jang.py, with that in 0.13. It has gained only its facts, which change no step."""
CODE_PREFIX = "code-"
"""Marks a digest that cannot be compared with one of a release up to 0.11."""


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
    of ambiguous steps of its paper): sixteen hexadecimal digits, after `CODE_PREFIX` unless all its code is released.

    The code is that in the file of the model's class, and in every file beside it (or among the built-in models) that
    it uses.
    """
    if isinstance(model, ExternalProgram):
        return model.digest
    prefix, contents = "", {}
    for file in find_source_files(model):
        if released := _find_released_text(file):
            contents[file] = released
        else:
            code_hash = hash_code(_read_loaded_text(model, file))
            contents[file] = EARLIER_HASHES.get(code_hash, code_hash).encode()
            prefix = CODE_PREFIX
    return prefix + _hash_model(model, contents)


def list_digests(model: Model) -> list[str]:
    """Return `model_digest`, and the digests that releases up to 0.11 gave the model if its files had today's text."""
    if isinstance(model, ExternalProgram):
        return [model.digest]
    files = _collect_files(_model_globals(model))  # they overlooked the file of a class without methods
    texts = {file: _find_released_text(file) or _read_loaded_text(model, file) for file in files}
    normalized = {file: normalize_line_ends(text) for file, text in texts.items()}  # up to 0.10, line ends counted
    return [model_digest(model), _hash_model(model, normalized), _hash_model(model, texts)]


def has_digest(model: Model, digest: str) -> bool:
    """Return whether a stored digest is that of this model, whichever release stored it."""
    return digest in list_digests(model)


def _read_loaded_text(model: Model, file: Path) -> bytes:
    """Return the text that precede has loaded, though the file may have been edited since; else that of the file."""
    scope = find_scope(model)
    source = RECORDS[scope.modules[file]].source if scope and file in scope.modules else None
    return file.read_bytes() if source is None else source


def _hash_model(model: Model, contents: Mapping[Path, bytes]) -> str:
    hasher = hashlib.sha256(_format_configuration(model).encode())
    # Files in two folders may have one name. Their contents then decide the order, since folders can be moved.
    for name, content in sorted((file.name, content) for file, content in contents.items()):
        hasher.update(name.encode() + b"\0" + content + b"\0")
    return hasher.hexdigest()[:16]


def _find_released_text(file: Path) -> bytes | None:
    """Return the released text of a built-in file, unless its code has changed since; None for any other file."""
    released = read_released_text(file.name) if file.parent == MODELS_FOLDER else None
    if released is None:
        return None
    text = make_imports_relative(file.read_bytes())
    # The interface holds no algorithm, so a new hook in it changes no model.
    if text == released or file.name == "interface.py":
        return released
    expected = EQUIVALENT_SOURCES.get(file.name) or hash_code(make_imports_relative(released))
    return released if hash_code(text) == expected else None


def make_imports_relative(text: bytes) -> bytes:
    """Return a built-in file with its imports as in releases. They are absolute now, so that a copy of it works."""
    return text.replace(b"\nfrom precede.models.", b"\nfrom .")


@lru_cache(maxsize=256)
def hash_code(text: bytes) -> str:
    """Return sixteen hexadecimal digits that identify the code of one file, or its text if that cannot be analysed."""
    try:
        code = _describe_code(text).encode()
    except (SyntaxError, ValueError, RecursionError, MemoryError):  # edited since it was loaded, or nested too deeply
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
