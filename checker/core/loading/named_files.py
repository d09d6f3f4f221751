"""Loads the named file of a model or a property with label coverage, and reports its errors with file and line."""

__lazy_modules__ = ["precede.checker.imports.files", "precede.checker.imports.outdated"]

import dis
import os
import sys
import traceback
import weakref
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from importlib.util import decode_source
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

from precede.checker.imports.dependencies import list_closure
from precede.checker.imports.files import import_file
from precede.checker.imports.namespaces import get_home_name, is_class, read_namespace
from precede.checker.imports.outdated import find_successor, is_superseded, require_current
from precede.checker.imports.places import belongs_to_user
from precede.checker.imports.records import RECORDS, read_source
from precede.checker.imports.scope import (
    OutdatedModule,
    Scope,
    compile_source,
    job_scopes,
    switch_scope,
    user_code_lock,
)
from precede.checker.support.answer_limit import CallStopped
from precede.checker.support.errors import SpecificationError, UsageError
from precede.checker.support.hooks import before_first_file
from precede.checker.support.job_caches import around_each_job
from precede.models.attribute_uses import nested_code
from ..code.bytecode import get_code, original_code, restore_code
from ..code.reach import NamedCode, is_user_module
from .labels import ModuleLabels, instrument
from .model_frames import list_user_frames
from .prints import redirect_stdout_to_stderr
from .slow_files import announce_slow_load
from .user_code import error_line, format_exception, raise_if_stop

_model_scopes: dict[int, Scope] = {}
"""The scope of each living model from a file, by the model's address."""


@dataclass(frozen=True)
class UserFile:
    """A loaded file. `labels` are its statements that measure coverage."""

    source: bytes
    module: ModuleType
    labels: ModuleLabels
    scope: Scope = field(default_factory=Scope)


def attach_scope(model: object, scope: Scope) -> None:
    """Keep a scope for as long as its model lives."""
    if id(model) not in _model_scopes:
        weakref.finalize(model, _model_scopes.pop, id(model), None)
    _model_scopes[id(model)] = scope


def find_scope(model: object) -> Scope | None:
    """Return the scope of a model that was loaded from a file."""
    return _model_scopes.get(id(model))


def run_file(path: Path, companions: Sequence[object] = ()) -> UserFile:
    """Import a file. Raises UsageError (no such file, or an outdated import) or SpecificationError (it fails).

    `companions` exchange values with its code: the model for the file of a property, and the functions that were given
    as properties for the file of a model.
    """
    _require_python(path)
    while before_first_file:  # the command line has left callbacks here, to run once before any user code
        before_first_file.pop()(path)
    file, scopes = path.resolve(), job_scopes.get()
    beside = (scope for scope in scopes or () if _find_folder(scope) == file.parent)
    scope = next(filter(None, (*map(find_scope, companions), *beside)), None) or Scope()
    passed = _list_identities([companion for companion in companions if not find_scope(companion)])
    scope.has_companions |= bool(passed)
    scope.compilers[file] = str(path), _compile_with_marks
    with redirect_stdout_to_stderr():
        _remove_probes()
        try:
            with announce_slow_load(path):
                module = import_file(path, scope)
        except OutdatedModule as refusal:
            raise UsageError(f"{path}: {refusal}") from None
        except BaseException as error:
            raise_if_stop(error)
            raise SpecificationError(_explain_failure(path, error)) from None
        with scope:
            labels = _find_labels(module, scope)
            for cls in filter(is_class, passed):  # even an unchanged class is not the one that the file's code uses
                if sys.modules.get(cls.__module__) in scope.modules.values() and find_successor(cls) is not None:
                    raise _refuse_superseded(cls)
        if scopes is not None:
            scopes.append(scope)
            switch_scope(scope)
    return UserFile(RECORDS[module].source, module, labels, scope)


def _find_folder(scope: Scope) -> Path | None:
    """Return the folder of a scope's first file; None if its path as typed means another since a change of folder."""
    file, (typed, _) = next(iter(scope.compilers.items()))
    return file.parent if Path(typed).resolve() == file else None


def _require_python(path: Path) -> None:
    try:
        instrument(decode_source(read_source(path.resolve()) or path.read_bytes()), str(path))
    except OSError as error:
        advice = f"did you mean {path}.py?" if os.path.isfile(f"{path}.py") else "give path/to/file.py:Name"
        raise UsageError(f"cannot read {str(path)!r}: {error.strerror}; {advice}") from None
    except UnicodeDecodeError as error:
        encoding = error.encoding.upper()
        raise SpecificationError(f"{path} is not a Python file in {encoding}: byte {error.start} is wrong") from None
    except (SyntaxError, LookupError, ValueError, RecursionError, MemoryError) as error:
        if isinstance(error, SyntaxError) and error.lineno:
            raise SpecificationError(f"{path}, line {error.lineno}: {format_exception(error)}") from None
        raise SpecificationError(f"{path} is not a Python file: {format_exception(error)}") from None


def _explain_failure(path: Path, error: BaseException) -> str:
    if isinstance(error, SyntaxError) and os.path.isfile(error.filename or ""):
        return f"{error.filename}, line {error.lineno}: {format_exception(error)}"
    if isinstance(error, CallStopped):
        frame, number = list_user_frames(error)[-1]
        return f"{frame.f_code.co_filename}, line {number}: the file does not finish loading, and was {error}"
    files = {record.file for record in RECORDS.values()}
    own = [frame for frame in traceback.extract_tb(error.__traceback__) if Path(frame.filename).resolve() in files]
    advice = "the file must run without errors"
    if own and own[-1].filename != str(path):
        advice = f"it was raised in {own[-1].filename}, line {own[-1].lineno}"
    line = error_line(error, str(path))
    return f"{path}{f', line {line}' if line else ''}: {format_exception(error)}; {advice}"


class _UserCode(NamedCode):
    def enters(self, module: str) -> bool:
        return is_user_module(module, None) and module != "builtins"


def _list_identities(objects: Sequence[object]) -> list[Any]:
    """Return the modules, classes and sentinels that the objects use. No copy can stand for these."""
    values = _UserCode(objects).values
    values += [*map(type, values)]
    return [value for value in values if type(value) is object or _is_of_user(value)]


def _is_of_user(value: object) -> bool:
    module = sys.modules.get(value.__module__) if is_class(value) else value
    return belongs_to_user(module)


def list_used_modules(model: object) -> list[ModuleType]:
    """Return the imported modules whose classes, functions or variables the code of a model uses."""
    code = _UserCode([model])
    instructions = (instruction for part in code.list_code() for instruction in dis.get_instructions(part))
    names = {instruction.argval for instruction in instructions if instruction.opname == "IMPORT_NAME"}
    names.update(map(get_home_name, (*code.values, *(model if is_class(model) else type(model)).__mro__)))
    return [sys.modules[name] for name in sorted(names) if name in sys.modules]


def require_current_code(passed: object) -> None:
    """Raise UsageError if a model or a function that the caller has passed is from an outdated import."""
    modules = filter(belongs_to_user, list_used_modules(passed))
    # A script or a test imports more than the model needs.
    used = [one for one in modules if get_home_name(one) != "__main__" and "@pytest_ar" not in read_namespace(one)]
    with user_code_lock:
        try:
            require_current(list_closure(used))
        except OutdatedModule as refusal:
            raise UsageError(str(refusal)) from None
        for value in (*(passed if is_class(passed) else type(passed)).__mro__, passed, *_UserCode([passed]).values):
            if (is_class(value) or type(value) is FunctionType) and is_superseded(value):
                raise _refuse_superseded(value)


def _refuse_superseded(value: Any) -> UsageError:
    name, home = value.__qualname__, get_home_name(value)
    return UsageError(f"what you passed uses {name} from before a reload of {home}: import it from {home} again")


def _compile_with_marks(source: bytes, module: ModuleType) -> CodeType:
    code, labels = instrument(decode_source(source), module.__file__ or "")
    vars(module).update(labels.namespace())
    return code


def _find_labels(module: ModuleType, scope: Scope) -> ModuleLabels:
    """Return the labels of a module. If it was imported without them, its functions get them within the scope."""
    source, namespace = RECORDS[module].source, vars(module)
    marked, labels = instrument(decode_source(source), module.__file__ or "")
    if "__marks__" in namespace or not labels.statements:
        return replace(labels, marks=namespace.get("__marks__", labels.marks))
    versions = dict(zip(nested_code(compile_source(source, module)), nested_code(marked), strict=True))
    names = {name for code in versions for name in code.co_names}
    plain = {
        function: get_code(function)
        for function in NamedCode([module], names).functions
        if function.__globals__ is namespace
    }
    if not versions.keys() >= {code for code in plain.values() if code.co_filename == module.__file__}:
        return ModuleLabels()  # pytest or a notebook has compiled it, so the steps are traced, as those of a class are

    def exchange_code() -> None:
        _remove_probes()
        for function, code in plain.items():
            pair = code, versions.get(code, code)
            restore_code(function, *(pair if Scope.current is scope else pair[::-1]))

    for name, value in labels.namespace().items():
        scope.own_entry(namespace, name)
        namespace[name] = value
    scope.on_switch.append(exchange_code)
    exchange_code()
    return labels


def _remove_probes() -> None:
    for clean_up in around_each_job if original_code else ():
        clean_up()
