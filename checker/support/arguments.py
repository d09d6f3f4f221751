"""Turns a wrong argument of a public Python function into a `UsageError` with one clear line.

The command line passes only text, but Python can pass anything. Without `explain_arguments`, `read_trace(3.5)` would
end in a TypeError from deep inside pathlib. With it, the error is "path=3.5: give a string or a path".

The annotations of the function say what each parameter takes. They are read as text, since many name a type that is
imported only for type checkers.
"""

import inspect
import re
import reprlib
from annotationlib import Format, get_annotations
from collections.abc import Callable, Iterable, Mapping
from difflib import get_close_matches
from functools import wraps
from numbers import Integral, Real
from os import PathLike
from typing import Any, cast

from precede.models import Model
from .errors import UsageError

KNOWN_TYPES: dict[str, tuple[Any, str]] = {
    "str": (str, "a string"),
    "Path": (PathLike, "a path"),
    "int": (Integral, "an integer"),
    "float": (Real, "a number"),
    "bool": (bool, "True or False"),
    "range": (range, "a range"),
    "type": (type, "a class"),
    "AnyModel": ((str, PathLike, type, Model), "a model, or its name"),
    "Callable": (Callable, "a function"),
    "Mapping": (Mapping, "a mapping"),
    "Iterable": (Iterable, "a list"),
    "Sequence": (Iterable, "a list"),
    "PandasFrame": (Iterable, "a DataFrame"),
    "SparkFrame": ((), "a DataFrame"),
    "None": (type(None), ""),
}
"""For a name in an annotation: the classes that it stands for, and how a message calls them."""


class ArgumentError(UsageError, TypeError):
    """An argument has the wrong type, is missing, or is unknown. As everywhere in Python, that is a TypeError too."""


def explain_arguments[Function: Callable[..., Any]](function: Function) -> Function:
    """Decorate a public function, so that it raises `ArgumentError` where a wrong argument makes it fail.

    The arguments are examined only after a failure. So whatever works although the annotation lacks it, such as
    `verbose=1`, keeps working, and an error that no argument explains is passed on unchanged.
    """
    # As text, `inspect.signature` and notebooks can read them too, although some names are not imported.
    function.__annotations__ = get_annotations(function, format=Format.STRING)

    @wraps(function)
    def call(*args: Any, **keywords: Any) -> Any:
        try:
            return function(*args, **keywords)
        except (TypeError, AttributeError, ValueError) as error:
            if not isinstance(error, UsageError) and (mistake := _find_mistake(function, args, keywords)):
                raise ArgumentError(mistake) from error
            raise

    return cast(Function, call)


def _find_mistake(function: Callable[..., Any], args: tuple[Any, ...], keywords: Mapping[str, Any]) -> str | None:
    """Return a message on the first argument that does not fit the function's signature; None if all do."""
    signature = inspect.signature(function)
    for keyword in keywords:
        if keyword not in signature.parameters:
            advice = "".join(f": did you mean {near}?" for near in get_close_matches(keyword, signature.parameters, 1))
            return f"{function.__name__}() has no keyword {keyword!r}{advice}"
    try:
        given = signature.bind(*args, **keywords).arguments
    except TypeError as error:
        return f"{function.__name__}(): {error}"
    for name, value in given.items():
        if wanted := _describe_wanted(value, signature.parameters[name].annotation):
            return f"{name}={' '.join(reprlib.repr(value).split())}: give {wanted}"
    return None


def _describe_wanted(value: Any, annotation: str) -> str | None:
    """Return what the annotation asks for; None if the value fits, or if a name in it is not in `KNOWN_TYPES`."""
    names = re.sub(r"\[.*?\]+", "", annotation).split(" | ")  # "str | Sequence[str | Path]" gives str and Sequence
    if not all(name in KNOWN_TYPES for name in names):
        return None
    classes, words = zip(*(KNOWN_TYPES[name] for name in names), strict=True)
    is_spark_frame = "SparkFrame" in names and hasattr(type(value), "sparkSession")  # PySpark is slow to import
    if not (isinstance(value, classes) or is_spark_frame):
        return " or ".join(dict.fromkeys(filter(None, words)))
    items = re.search(r"(?:Iterable|Sequence)\[(.*?)\]", annotation)
    if items and isinstance(value, list | tuple | set):
        for item in value:
            if wanted := _describe_wanted(item, items[1]):
                return f"{wanted} as each item"
    return None
