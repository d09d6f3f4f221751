"""Formats the values that a model's code handles, which may be anything that a local variable can hold."""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable
from itertools import chain
from types import AsyncGeneratorType, CoroutineType, FunctionType, GeneratorType, MethodType, ModuleType
from typing import Any

from precede.checker.support.job_caches import around_all_jobs
from precede.checker.support.text import find_common_prefix
from precede.models import Model
from ..model_calls.values import is_plain
from ..trace.values import EVERY_STRUCT, MAX_EXACT_INT, encode, format_named, shorten
from .buffer_entries import COLLECTIONS, CONTROL_PACKAGES

MAX_VALUE_LENGTH = 120
MAX_LISTED_LENGTH = 300
"""The length of a value in a sentence of the report, and in the listing of a step."""
MAX_ITEMS = 1000
"""A loop that fills a larger collection would spend its time formatting it."""
NAMED_CLASSES = frozenset({"list", "deque", EVERY_STRUCT})
MAX_CACHED_TEXTS = 2000
_texts: dict[Hashable, tuple[object, str]] = {}
"""The texts of collections, by `_identify`. A loop over a large one would format it in each iteration.

Each entry keeps the parts of its collection alive, so that no other object gets one of their addresses.
"""
around_all_jobs.append(_texts.clear)


def show_value(value: Any) -> str:
    """Format a value of a model on one short line."""
    return shorten(format_object(value), MAX_VALUE_LENGTH)


def shorten_middle(text: str) -> str:
    """Cut the text of a value for a listing. Its end stays, because that is where a list grows."""
    half = MAX_LISTED_LENGTH // 2
    return text if len(text) <= MAX_LISTED_LENGTH else f"{text[:half]} ... {text[5 - half :]}"


def shorten_pair(old: str, new: str, max_length: int) -> tuple[str, str]:
    """Cut two different texts to `max_length` characters each, so that their first difference stays."""
    if shorten(old, max_length) == shorten(new, max_length):
        common = find_common_prefix([old, new])
        context = common[-max_length // 2 :].split(" ", 1)[-1]  # it begins with a whole word
        start = len(common) - len(context)
        old, new = f"...{old[start:]}", f"...{new[start:]}"
    return shorten(old, max_length), shorten(new, max_length)


def format_object(value: Any) -> str:
    """Format a value of a model on one line."""
    if type(value) in (bool, int) and abs(value) <= MAX_EXACT_INT:  # the most frequent values need no encoding
        return str(value)
    if not (isinstance(value, tuple | frozenset) or (type(value) in COLLECTIONS and len(value) <= MAX_ITEMS)):
        return _format_anew(value)
    parts: list[object] = []
    key = _identify(value, parts)
    if key not in _texts:
        if not is_plain(tuple(parts)):  # a part may change while it keeps its address
            return _format_anew(value)
        if len(_texts) >= MAX_CACHED_TEXTS:
            _texts.clear()
        _texts[key] = parts, _format_anew(value)
    return _texts[key][1]


def _identify(value: Any, parts: list[object], levels: int = 2) -> Hashable:
    """Return the layout of the outer `levels` of mutable collections, with the addresses of what these hold.

    The objects at those addresses are appended to `parts`. Two levels cover a state and the buffers in it.
    """
    if levels and type(value) in (list, deque, set, dict):
        items = chain.from_iterable(value.items()) if type(value) is dict else value
        return type(value), *[_identify(item, parts, levels - 1) for item in items]
    parts.append(value)
    return id(value)


def _format_anew(value: Any) -> str:
    if isinstance(value, Model) or type(value) in (GeneratorType, zip, enumerate):
        return type(value).__name__
    if isinstance(value, FunctionType | MethodType):
        return f"the function {value.__name__}"
    if isinstance(value, CoroutineType | AsyncGeneratorType):
        return f"the coroutine {value.__name__}"
    if type(value).__module__.partition(".")[0] in CONTROL_PACKAGES:
        return f"a {type(value).__name__}"
    if type(value) in COLLECTIONS and len(value) > MAX_ITEMS:
        return f"a {type(value).__name__} of {len(value):,} items"
    if isinstance(value, ModuleType):
        return value.__name__
    try:
        if hasattr(type(value), "__array_interface__"):  # of NumPy, whose own text takes several lines
            value = value.tolist()
        is_literal = value is None or type(value) is str
        return repr(value) if is_literal else format_named(encode(value, depth=1, classes=NAMED_CLASSES))
    except Exception:  # a local variable may hold anything, such as a value that contains itself
        return f"a {type(value).__name__}"
