"""Tells whether the file of a module of the caller was edited after its import, which precede has not seen.

The evidence is the times of the file, the bytecode that Python has cached, and the module's functions and constants.
"""

from __future__ import annotations

import dis
import marshal
import os
import sys
import warnings
from collections.abc import Iterator
from contextlib import suppress
from importlib.machinery import SourceFileLoader
from importlib.util import MAGIC_NUMBER
from inspect import CO_OPTIMIZED
from itertools import pairwise
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

from . import syntax
from .findings import Doubt, Finding
from .namespaces import get_home_name, is_class, look_up, read_namespace
from .places import belongs_to_user, get_place
from .process import read_change_time
from .records import RECORDS, Record, find_record, read_source, seems_imported_as_created
from .settings import compare, has_unverified_values, list_differences, list_statements

BYTECODE_HEADER_BYTES = 16


def examine_source(module: ModuleType) -> Finding | None:
    """Return the doubt whether a module was made from the present text of its file, if there is any."""
    record, name = find_record(module), get_home_name(module)
    source, older = read_source(record.file), f"older than {record.file.name}"
    if record.is_edited or (record.is_source_known and source != record.source):
        setting = None if record.is_edited else _find_setting(module)
        warning = f"{name} was edited, so your setting of {name}.{setting} does not count: {_advise_reload(name)}"
        return Finding(Doubt.EDITED, f"is {older}", setting and warning)
    if not record.is_source_known:
        if source != record.source:
            RECORDS[module] = record = Record(module, record.since, is_source_known=False)
        if finding := _examine_new_import(module, record):
            return finding
        record.is_source_known = True
    return Finding(record.source_doubt, f"may be {older}") if record.source_doubt else None


def _advise_reload(name: str) -> str:
    return f"call importlib.reload({name}) and set it again"


def _examine_new_import(module: ModuleType, record: Record) -> Finding | None:
    name, cached = get_home_name(module), _read_cached_code(module)
    is_recent = record.file.is_file() and read_change_time(record.file) > record.since.time
    if is_recent:
        code = _compile(record.source)
        is_cached = cached is not None and cached[0] == code
        seems_current = is_cached or seems_imported_as_created(record.file)
        if name == "__main__" or (cached and not is_cached) or not _has_functions_of(module, code, with_lines=True):
            record.is_edited, record.earlier_code = True, cached[0] if cached else None
            return Finding(Doubt.EDITED, f"is older than {record.file.name}")
        difference = min(list_differences(module), default=None)
        if difference and seems_current:  # another process may have read the file, or written its bytecode
            return Finding(Doubt.UNKNOWN, f"may be older than {record.file.name}, or has a setting of {difference}")
        if difference:
            warning = f"precede cannot tell whether {name}.{difference} was set or edited: {_advise_reload(name)}"
            return Finding(Doubt.EDITED_OR_SET, f"may be older than {record.file.name}", warning)
        if not seems_current:
            record.source_doubt = Doubt.INPUT_CHANGED
        elif has_unverified_values(module):
            record.source_doubt = Doubt.UNKNOWN
    if cached and cached[1] > record.since.time:  # the import wrote it, and then read its data
        record.since = record.since._replace(time=cached[1])
    return None


def accept_patched(module: ModuleType, is_lenient: bool) -> bool:
    """Take an edited module as current if it has got the new functions and constants in place, as by `%autoreload`.

    If `is_lenient`, line numbers may differ, and the earlier source may be unknown.
    """
    old = find_record(module)
    RECORDS[module] = new = Record(module, old.since, is_source_known=True)
    if old.is_source_known:
        has_values = _has_new_values(module, old, new) and _has_new_functions(module, old, new)
        is_same = [one.describe() for one in old.statements] == [one.describe() for one in new.statements]
        new.patched = old.patched if is_same else new.finished.time
    else:
        has_values = is_lenient and not list_differences(module)
    new.source_doubt = old.source_doubt if old.is_source_known else Doubt.INPUT_CHANGED
    if not has_values or not _has_functions_of(module, _compile(new.source), with_lines=not is_lenient):
        RECORDS[module] = old
    return RECORDS[module] is new


def _has_new_values(module: ModuleType, old: Record, new: Record) -> bool:
    """Return whether only simple assignments and imports were edited or added, and the module has their values."""
    common = {one.describe() for one in old.statements} & {one.describe() for one in new.statements}
    before, after = ([one.describe() for one in each.statements if one.describe() in common] for each in (old, new))
    variables = {one.variable for one in new.statements if one.name}
    is_kept = all(one.describe() in common or one.variable in variables for one in old.statements)
    is_set = all(one.describe() in common or compare(module, one) for one in new.statements)
    return before == after and is_kept and is_set


def _has_new_functions(module: ModuleType, old: Record, new: Record) -> bool:
    """Return whether the code of each edited function is found in the module."""
    known = [(code.co_qualname, _describe(code)) for code in _list_nested(_compile(old.source))]
    for function in _list_functions(module):
        known += [(code.co_qualname, _describe(code)) for code in (function.__code__, *_list_nested(function.__code__))]
    functions = (code for code in _list_nested(_compile(new.source)) if code.co_flags & CO_OPTIMIZED)
    return all((code.co_qualname, _describe(code)) in known for code in functions)


def _find_setting(module: ModuleType) -> str | None:
    """Return a variable of an edited module whose value is neither that of the old source nor that of the new one."""
    old = find_record(module)
    settings = set(list_differences(module))
    RECORDS[module] = Record(module, old.since, is_source_known=True)
    try:
        return min(settings - {one.variable for one in list_statements(module) if compare(module, one)}, default=None)
    finally:
        RECORDS[module] = old


def _compile(source: bytes) -> CodeType:
    with suppress(SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):
        return compile(source, "", "exec", dont_inherit=True)
    return compile("raise SyntaxError", "", "exec")


def _read_cached_code(module: ModuleType) -> tuple[CodeType, float] | None:
    """Return the bytecode that an import of the module would have written, and the time of its file."""
    spec = look_up(module, "__spec__")
    if not sys.dont_write_bytecode and spec is not None and type(spec.loader) is SourceFileLoader:
        with suppress(OSError, ValueError, EOFError, TypeError):
            data = Path(spec.cached).read_bytes()
            if data.startswith(MAGIC_NUMBER):  # Python's own import trusts this file in the same way
                return marshal.loads(data[BYTECODE_HEADER_BYTES:]), os.path.getmtime(spec.cached)
    return None


def _has_functions_of(module: ModuleType, code: CodeType, with_lines: bool) -> bool:
    """Return whether each function that a module has from its own file is one that this code defines."""
    if "@pytest_ar" in read_namespace(module):  # pytest has rewritten its assertions
        return True
    defined = [nested if with_lines else _describe(nested) for nested in _list_nested(code)]
    files = {get_place(module), str(find_record(module).file)}
    names = {nested.co_qualname for nested in _list_nested(code)}
    for function in _list_functions(module):
        present = function.__code__
        is_own = present.co_filename in files or (not with_lines and function.__qualname__ in names)
        if is_own and (present if with_lines else _describe(present)) not in defined:
            return False
    return True


def _list_functions(module: ModuleType) -> Iterator[FunctionType]:
    """Yield the functions among the globals of a module, in its classes, and behind decorators."""
    values, seen = list(read_namespace(module).values()), set()
    for value in values:  # the list grows
        if id(value) in seen:
            continue
        seen.add(id(value))
        if is_class(value) and get_home_name(value) == get_home_name(module):
            values += read_namespace(value).values()
        elif type(value) in (staticmethod, classmethod):
            values.append(value.__func__)
        elif type(value) is property:
            values.append(value.fget)
        elif type(value) is FunctionType and value.__globals__ is read_namespace(module):
            yield value
        values.append(look_up(value, "__wrapped__"))


def _list_nested(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _list_nested(constant)


def _describe(code: CodeType) -> tuple[Any, ...]:
    """Describe code without its line numbers, which `%autoreload` does not always keep."""
    constants = [_describe(each) if isinstance(each, CodeType) else each for each in code.co_consts]
    return code.co_code, code.co_names, code.co_varnames, constants


def find_lasting_change(module: ModuleType) -> str | None:
    """Return another module that the import before an edit has changed, as by `config.SLACK = 1`, unlike a new one."""
    record = find_record(module)
    is_certain = record.is_source_known and record.source_doubt is not Doubt.INPUT_CHANGED
    source = record.source if is_certain else record.earlier_source
    earlier = record.earlier_code or _compile(source or b"")
    origins = dict(syntax.list_imports(record.tree, record.package))
    dropped = set(_list_changes(earlier)) - set(_list_changes(_compile(read_source(record.file))))
    for is_assignment, variable, *_ in sorted(dropped):
        value = look_up(module, variable)
        origin = value if belongs_to_user(value) else sys.modules.get(origins.get(variable, "").rpartition(".")[0])
        if belongs_to_user(origin) and (is_assignment or list_differences(origin)):
            return get_home_name(origin)
    return None


def _list_changes(code: CodeType) -> Iterator[tuple[Any, ...]]:
    """Yield (True, "a", "b") for `a.b = 1` and (False, "a", "f") for `a.f()`, outside functions and a script's part.

    The source of an earlier import may be gone, so this reads bytecode.
    """
    instructions = list(dis.get_instructions(code))
    for instruction, following in pairwise(instructions):
        if instruction.argval == "__main__":
            return
        is_assignment = instruction.opname in ("STORE_ATTR", "STORE_SUBSCR")
        if is_assignment or (instruction.opname.startswith("CALL") and following.opname == "POP_TOP"):
            start, end = _get_span(instruction)
            parts = [each for each in instructions if start <= _get_span(each)[0] and _get_span(each)[1] <= end]
            if names := [str(each.argval) for each in parts if each.opcode in dis.hasname]:
                yield is_assignment, *names


def _get_span(instruction: dis.Instruction) -> tuple[tuple[int, int], tuple[int, int]]:
    """Return the line and column at which the source of an instruction starts, and those at which it ends."""
    line, end_line, column, end_column = (number or 0 for number in instruction.positions or (0, 0, 0, 0))
    return (line, column), (end_line, end_column)
