"""Tells whether the file of a module of the caller was edited after its import, which precede has not seen.

The evidence is the times of the file, the bytecode that Python has cached, and the module's functions and constants.
"""

import marshal
import os
import sys
import warnings
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import lru_cache
from importlib.machinery import SourceFileLoader
from importlib.util import MAGIC_NUMBER
from inspect import CO_OPTIMIZED
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

from .namespaces import get_home_name, is_class, look_up, read_namespace
from .process import is_generated
from .records import Record, find_record, read_source
from .settings import compare, has_differences
from .syntax import Source

BYTECODE_HEADER_BYTES = 16


def is_edited(module: ModuleType) -> bool:
    """Return whether a module seems to be made from another text than its file has now."""
    record = find_record(module)
    if not record.file.is_file():
        return False
    if record.is_source_known is None:
        record.is_source_known = _seems_made_from_source(module, record)
    text = read_source(record.file)
    if record.is_source_known and text == record.source:
        return False
    source = Source(text, record.package)
    if not _is_up_to_date(module, record.syntax if record.is_source_known else Source(b"", None), source):
        return True
    record.syntax, record.is_source_known = source, True
    return False


def _seems_made_from_source(module: ModuleType, record: Record) -> bool:
    is_recent = record.since.has_changed(record.file)
    if (is_recent or record.is_reloaded) and not is_defined_in(record.source, module, list_code(module)):
        return False  # also after a reload that has failed
    variables = {one.name for one in record.syntax.statements if one.name and not one.owner} - {"*"}
    if record.is_reloaded and not variables <= read_namespace(module).keys():
        return False
    if not is_recent:
        return True
    # Another process may have read the file or written its bytecode, so neither makes a changed constant a setting.
    if not record.is_reloaded and not is_generated(record.file) and has_differences(module):
        return False
    cached = _read_cached_code(module)
    return record.seems_to_have_read(record.file) if cached is None else cached == _compile(record.source)


def _is_up_to_date(module: ModuleType, old: Source, new: Source) -> bool:
    """Return whether a module has all that an edit has changed, as after `%autoreload` or the edit of a comment."""
    common = {one.describe() for one in old.statements} & {one.describe() for one in new.statements}
    before, after = ([one.describe() for one in each.statements if one.describe() in common] for each in (old, new))
    variables = {one.variable for one in new.statements if one.name}
    is_kept = all(one.describe() in common or one.variable in variables for one in old.statements)
    is_set = all(one.describe() in common or compare(module, one) for one in new.statements)
    known = [*_describe_functions([_compile(old.text)]), *_describe_functions(list_code(module))]
    has_functions = all(function in known for function in _describe_functions([_compile(new.text)]))
    has_no_others = is_defined_in(new.text, module, list_code(module))
    return before == after and is_kept and is_set and has_functions and has_no_others


def is_defined_in(source: bytes, module: ModuleType, functions: Iterable[CodeType]) -> bool:
    """Return whether a module's source compiles, and has no other code for the names of these functions."""
    if not read_namespace(module).keys().isdisjoint({"@pytest_ar", "__marks__"}):  # pytest or precede has rewritten it
        return True
    code = _compile(source)
    defined = list(_describe_functions([code]))
    names = {name for name, *_ in defined}  # a reload leaves the functions that the edit has removed
    present = [function for function in _describe_functions(functions) if function[0] in names]
    return code is not None and all(function in defined for function in present)


@lru_cache(maxsize=8)
def _compile(source: bytes) -> CodeType | None:
    with suppress(SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):
        return compile(source, "", "exec", dont_inherit=True)
    return None


def _read_cached_code(module: ModuleType) -> CodeType | None:
    """Return the bytecode that an import of the module would have written."""
    spec = look_up(module, "__spec__")
    if not sys.dont_write_bytecode and spec is not None and type(spec.loader) is SourceFileLoader:
        with suppress(OSError, ValueError, EOFError, TypeError):
            data = Path(spec.cached).read_bytes()
            if data.startswith(MAGIC_NUMBER):  # Python's own import trusts this file in the same way
                code: CodeType = marshal.loads(data[BYTECODE_HEADER_BYTES:])
                return code
    return None


def remove_bytecode(module: ModuleType) -> None:
    """Remove the cached bytecode of an edited module. A reload would miss an edit of equal size within a second."""
    with suppress(OSError):
        os.remove(getattr(look_up(module, "__spec__"), "cached", None) or "")


def list_code(owner: object) -> Iterator[CodeType]:
    """Yield the code of the own functions of a module, a class or a function, also of those behind decorators."""
    values, seen, home = [owner], set(), get_home_name(owner)
    for value in values:  # the list grows
        if id(value) in seen:
            continue
        seen.add(id(value))
        if value is owner or (is_class(value) and get_home_name(value) == home):
            values += read_namespace(value).values()
        if type(value) in (staticmethod, classmethod):
            values.append(value.__func__)  # type: ignore[attr-defined]
        elif type(value) is property:
            values.append(value.fget)
        elif type(value) is FunctionType and get_home_name(value) == home:
            code = value.__code__  # `%autoreload` compiles a method in a class of another name
            yield code.replace(co_qualname=value.__qualname__) if code.co_name == value.__name__ else code
        values.append(look_up(value, "__wrapped__"))


def _describe_functions(constants: Iterable[object]) -> Iterator[tuple[Any, ...]]:
    """Describe each function in some code without its line numbers, which `%autoreload` does not always keep."""
    for code in constants:
        if isinstance(code, CodeType):
            inner = list(_describe_functions(code.co_consts))
            if code.co_flags & CO_OPTIMIZED:
                values = [each for each in code.co_consts if not isinstance(each, CodeType)]
                yield (
                    code.co_qualname,
                    code.co_code,
                    code.co_names,
                    code.co_varnames,
                    values,
                    [each[1:] for each in inner],
                )
            else:
                yield from inner
