"""Declares each option of a job, such as a check or an audit, once: as a field of a dataclass.

    seeds: int = option(3, "Runs of each model.", Integer(1, 100), "N")

This gives the command-line flag `--seeds N` with its help, the Python keyword `seeds`, and the values that both accept.
So a command and its Python function report a mistake with the same line. The function builds the dataclass with
`build_options(cls, locals())`, and the class calls `validate` on itself.

An option takes effect or is refused: where a mode of the job would ignore it, the class calls `refuse_options`.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import MISSING, Field, dataclass, field, fields, replace
from enum import StrEnum
from math import inf
from numbers import Integral, Real
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from .errors import UsageError

if TYPE_CHECKING:
    from _typeshed import DataclassInstance


class Integer(NamedTuple):
    """An integer from `least` to `most`, or one of `words`."""

    least: float = -inf
    most: float = inf
    words: tuple[str, ...] = ()


class Number:
    """Any real number."""


class Duration:
    """A positive, finite number of seconds."""


class ByteCount:
    """A positive number of bytes. The command line also takes units, as in 2G."""


class FilePath:
    """The path of a file or folder."""


Rule = Integer | Number | Duration | ByteCount | FilePath | tuple[str, ...]
"""The values that an option accepts; a tuple of strings lists them."""
SEED = Integer(0, 2**63 - 1)
TEXT_TYPES = (str, str | None, str | Path, str | Path | None, Path | None, tuple[str, ...])
"""The annotations of the fields that take only strings or paths."""


class Section(StrEnum):
    """The headings of a long help page, in their order."""

    OWN = "Options"
    MODEL = "Model and properties"
    BOUNDS = "Bounds"
    FAULTS = "Faults"
    PROGRAMS = "External programs"
    REPLICAS = "Replicas"
    SEARCH = "Search"
    MEASUREMENTS = "Measurements"
    READING = "Reading the log"
    SPARK = "Spark"
    LIMITS = "Limits"
    OUTPUT = "Output"


@dataclass(frozen=True)
class Declaration:
    """What is known of an option besides its name and default.

    `metavar` stands for the value in the help. `keyword` is the Python keyword, if the field has another name; the flag
    is the keyword with dashes. `convert` turns the argument of a Python function into the value of the field.
    """

    help: str = ""
    rule: Rule | None = None
    metavar: str | None = None
    section: Section = Section.OWN
    keyword: str | None = None
    convert: Callable[[Any], Any] | None = None


def option(default: Any, help: str, rule: Rule | None = None, metavar: str | None = None, **details: Any) -> Any:
    """Declare a field as an option. `details` are further fields of `Declaration`.

    With the default False the option is a flag, and with () it may be repeated. MISSING makes it required.
    """
    if default == ():
        details.setdefault("convert", several)
    return field(default=default, metadata={Declaration: Declaration(help, rule, metavar, **details)})


def option_like(options_type: type, name: str, default: Any = MISSING, **changes: Any) -> Any:
    """Declare a field as the same option as the field `name` of another dataclass, except for the given changes."""
    original = find_field(options_type, name)
    default = original.default if default is MISSING else default
    return field(default=default, metadata={Declaration: replace(declaration_of(original), **changes)})


def find_field(options: Any, name: str) -> Field[Any]:
    """Return the field of a dataclass, or of an instance, that has this name."""
    return {each.name: each for each in fields(options)}[name]


def declaration_of(declared: Field[Any]) -> Declaration:
    """Return the declaration of a field; an empty one if it is no option, such as the name of the model."""
    declaration: Declaration = declared.metadata.get(Declaration, Declaration())
    return declaration


def keyword_of(declared: Field[Any]) -> str:
    """Return the keyword that Python functions have for a field."""
    return declaration_of(declared).keyword or declared.name


def flag_of(options: Any, name: str) -> str:
    """Return the command-line flag for the field `name` of a dataclass, or of an instance."""
    return "--" + keyword_of(find_field(options, name)).replace("_", "-")


def changed_fields(options: Any) -> list[str]:
    """Return the names of the fields of a dataclass that differ from their defaults."""
    return [each.name for each in fields(options) if getattr(options, each.name) != each.default]


def refuse_options(options: Any, names: Collection[str], reason: str) -> None:
    """Raise UsageError if one of the fields `names`, which would have no effect, differs from its default.

    `reason` continues the message after the flag and says where the option belongs, as in "needs --follow".
    """
    for name in changed_fields(options):
        if name in names:
            raise UsageError(f"{flag_of(options, name)} {reason}")


def refuse_other_options(options: Any, used: Collection[str], reason: str) -> None:
    """Like `refuse_options`, for a mode that uses only the fields `used`. So it also refuses any future option."""
    refuse_options(options, {each.name for each in fields(options)} - set(used), reason)


def validate(options: Any, rules: Mapping[str, Rule] | None = None, without: Collection[str] = ()) -> None:
    """Raise UsageError for the first changed field that breaks its declared rule, or its rule in `rules` if given.

    The fields `without` are not checked.
    """
    for name in changed_fields(options):
        if name in without:
            continue
        declared, value = find_field(options, name), getattr(options, name)
        rule = declaration_of(declared).rule if rules is None else rules.get(name)
        require_allowed(keyword_of(declared), value, rule)
        if declared.type in TEXT_TYPES and not _is_text(value, is_repeatable=declared.default == ()):
            raise UsageError(f"{keyword_of(declared)}={value!r}: give a string, as on the command line")


def _is_text(value: Any, is_repeatable: bool) -> bool:
    """Return whether a value, or each of a repeatable option, is a string or a path. None is left to the job."""
    values = several(value) if is_repeatable or value is None else [value]
    return all(isinstance(each, str | PathLike) for each in values)


def require_allowed(keyword: str, value: Any, rule: Rule | None) -> None:
    """Raise UsageError if the value of the option `keyword` breaks the rule.

    Only Python can pass a value of the wrong type, so that message names the keyword; the others name the flag.
    """
    flag = "--" + keyword.replace("_", "-")
    match rule:
        case ByteCount():
            require_allowed(keyword, value, Integer(1))
        case Integer(least, most, words):
            if isinstance(value, str) and value in words:
                return
            if not isinstance(value, Integral):
                others = "".join(f' or "{word}"' for word in words)
                raise UsageError(f"{keyword}={value!r}: give an integer{others}")
            if not least <= int(value) <= most:
                allowed = f"at least {least}" if most == inf else f"{least} to {most}"
                raise UsageError(f"{flag} {value}: give {allowed}")
        case Number() if not isinstance(value, Real):
            raise UsageError(f"{keyword}={value!r}: give a number")
        case Duration() if not (isinstance(value, Real) and 0 < float(value) < inf):
            raise UsageError(f"{keyword}={value!r}: give a positive number of seconds")
        case FilePath() if not _is_text(value, is_repeatable=isinstance(value, tuple)):
            raise UsageError(f"{keyword}={value!r}: give a path")
        case tuple() if value not in rule:
            raise UsageError(f"{flag} {value}: choose one of {', '.join(map(str, rule))}")


def several(given: Any) -> tuple[Any, ...]:
    """Return one value, or several, as a tuple; None is no value."""
    if given is None:
        return ()
    is_one = isinstance(given, str) or callable(given) or not isinstance(given, Iterable)
    return (given,) if is_one else tuple(given)


def join_with_commas(given: Any) -> str | None:
    """Return one value, or several, as the command line lists them: [5, 10] becomes "5,10". None stays None."""
    return None if given is None else ",".join(map(str, several(given)))


def as_settings(given: Mapping[str, Any] | Iterable[str] | str) -> tuple[str, ...]:
    """Return the parameters of a model as NAME=VALUE strings."""
    return tuple(f"{name}={value}" for name, value in given.items()) if isinstance(given, Mapping) else several(given)


def build_options[Options: "DataclassInstance"](options_type: type[Options], arguments: Mapping[str, Any]) -> Options:
    """Return the options that the `arguments` of a Python function give. A field without one keeps its default."""
    return options_type(**convert_arguments(options_type, arguments))


def convert_arguments[Options: "DataclassInstance"](
    options_type: type[Options], arguments: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the values of those fields that the `arguments` of a Python function give."""
    values = {}
    for declared in fields(options_type):
        if (keyword := keyword_of(declared)) in arguments:
            convert = declaration_of(declared).convert
            values[declared.name] = arguments[keyword] if convert is None else convert(arguments[keyword])
    return values
