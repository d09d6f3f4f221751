"""Formats the values that a model's code handles, which may be anything that a local variable can hold."""

from collections import defaultdict, deque
from enum import Enum
from functools import lru_cache
from gc import get_referents
from itertools import chain
from operator import is_
from types import AsyncGeneratorType, CoroutineType, FunctionType, GeneratorType, MethodType, ModuleType
from typing import Any, Generic, NamedTuple

from precede.checker.support.environment import hide_environment
from precede.checker.support.job_caches import around_all_jobs, per_job
from precede.checker.support.text import find_common_prefix
from precede.models import Model
from ..model_calls.values import MAX_DEPTH
from ..trace.values import EVERY_STRUCT, MAX_EXACT_INT, encode, format_named, shorten
from .buffer_entries import COLLECTIONS, CONTROL_PACKAGES, SCALARS

MAX_VALUE_LENGTH = 120
MAX_LISTED_LENGTH = 300
"""The length of a value in a sentence of the report, and in the listing of a step."""
MAX_ITEMS = 1000
"""A loop that fills a larger collection would spend its time formatting it."""
NAMED_CLASSES = frozenset({"list", "deque", "str", EVERY_STRUCT})
MAX_CACHED_TEXTS, MAX_CACHED_PARTS = 500, 20_000
LEAVES = (*SCALARS, bytes, Enum, type, FunctionType)
MUTABLE_COLLECTIONS = (list, deque, set, dict)
IMMUTABLE_TYPE_FLAG = 1 << 8
"""Python sets it for the classes that are written in C."""


class _Contents(NamedTuple):
    """A value with all objects in it, and the sizes of its mutable collections. Together they determine its text."""

    parts: list[object]
    sizes: list[int]

    def is_same(self, other: _Contents) -> bool:
        """Return whether both have the very same objects, in the same places."""
        is_alike = self.sizes == other.sizes and len(self.parts) == len(other.parts)
        return is_alike and all(map(is_, self.parts, other.parts))


_texts: dict[int, tuple[_Contents, str]] = {}
"""The latest text of a value, by its address. A loop over a buffer would format the whole state in each iteration."""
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
        return hide_environment(str(value))
    contents = None if type(value) in COLLECTIONS and len(value) > MAX_ITEMS else _list_contents(value)
    if contents is None:
        return _format_anew(value)
    known, text = _texts.get(id(value), (None, ""))
    if known is None or not known.is_same(contents):
        if len(_texts) >= MAX_CACHED_TEXTS:
            _texts.clear()
        text = _format_anew(value)
        _texts[id(value)] = contents, text
    return text


def _list_contents(value: Any) -> _Contents | None:
    """Return None for a value that is huge or cyclic, or has a part that can change unseen, as an array can.

    This is many times as fast as formatting, because `get_referents` takes a whole level apart in one call.
    """
    parts: list[object] = []
    sizes: list[int] = []
    level = [value]
    for _ in range(MAX_DEPTH):
        parts += level
        kinds = set(map(type, level))
        if len(parts) > MAX_CACHED_PARTS or not all(map(_is_transparent, kinds)):
            return None
        containers = {kind for kind in kinds if not issubclass(kind, LEAVES)}
        if not containers:
            return _Contents(parts, sizes)
        level = [part for part in level if type(part) in containers]
        mutable = [part for part in level if isinstance(part, MUTABLE_COLLECTIONS)]
        sizes += map(len, mutable)
        level = get_referents(*level)
        # It leaves out the keys of a dict if they are strings.
        dicts = [part for part in mutable if isinstance(part, dict)]
        parts += chain.from_iterable(map(dict.keys, dicts))
    return None


@per_job
@lru_cache(maxsize=1024)
def _is_transparent(kind: type) -> bool:
    """Return whether an instance of a class cannot change, or only by referring to other objects."""
    bases_in_c = (base for base in kind.__mro__ if base.__flags__ & IMMUTABLE_TYPE_FLAG)
    return issubclass(kind, LEAVES) or all(base in (*COLLECTIONS, defaultdict, object, Generic) for base in bases_in_c)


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
        if value is None or type(value) is str:
            return repr(value and hide_environment(value))
        return format_named(encode(value, depth=1, classes=NAMED_CLASSES))
    except Exception:  # a local variable may hold anything, such as a value that contains itself
        return f"a {type(value).__name__}"
