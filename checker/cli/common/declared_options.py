"""Builds Click's options from the dataclass in which a job declares its options.

A job has fields such as `seeds: int = option(3, "help", Integer(1, 100), "N")`, which also serve its Python function.
`@declared_options(JobOptions)` turns each into a flag, here `--seeds N`, with the help, the default and the accepted
values (the field's `Rule`). The command then gets the values under the names of the fields, and can pass them to the
dataclass.
"""

import re
from collections.abc import Callable, Collection
from dataclasses import MISSING, fields
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

import click

from precede.checker.support.options import (
    ByteCount,
    Declaration,
    Duration,
    FilePath,
    Integer,
    Number,
    Rule,
    Section,
    declaration_of,
    find_field,
    flag_of,
    keyword_of,
    require_allowed,
)
from . import completion

Command = TypeVar("Command", bound=Callable[..., Any])

COMPLETIONS = {
    **dict.fromkeys(("readings", "readings_a", "readings_b"), completion.readings),
    "properties": completion.properties,
}
"""The function for shell completion, by the name of a field."""
SHORT_FLAGS = {"verbose": ["-v"]}
BYTES_PER_UNIT = {"": 1, "K": 2**10, "M": 2**20, "G": 2**30, "T": 2**40}


class SectionOption(click.Option):
    """An option that knows its heading on a long help page."""

    def __init__(self, *arguments: Any, section: Section, **settings: Any) -> None:
        super().__init__(*arguments, **settings)
        self.section = section


def option_in(section: Section, *flags: str, **settings: Any) -> Callable[[Command], Command]:
    """Like `click.option`, for an option that is no field of a job and belongs under the heading `section`."""
    return click.option(*flags, cls=SectionOption, section=section, **settings)


def apply_options[Command: Callable[..., Any]](*options: Callable[[Command], Command]) -> Callable[[Command], Command]:
    """Combine several decorators into one, in the order in which `--help` lists them."""

    def decorate(command: Command) -> Command:
        for option in reversed(options):
            command = option(command)
        return command

    return decorate


def declared_option(options_type: type, name: str, **changes: Any) -> Callable[[Command], Command]:
    """Add the option for one field of a job's options to a command. `changes` replace arguments of `click.option`."""
    field = find_field(options_type, name)
    declaration = declaration_of(field)
    settings: dict[str, Any] = {"help": declaration.help, "metavar": declaration.metavar}
    flag = changes.pop("flag", flag_of(options_type, name))
    if field.default is False:
        settings["is_flag"] = True
    elif field.default is True or field.type == bool | None:  # for None, the job chooses
        flag, settings["default"] = f"{flag}/--no-{flag.removeprefix('--')}", field.default
    elif field.default == ():
        settings["multiple"] = True
    elif field.default is MISSING:
        settings["required"] = True
    elif field.default is not None:
        settings |= {"default": field.default, "show_default": True}
    if isinstance(declaration.rule, ByteCount) and "default" in settings:
        settings["default"] = f"{settings['default'] / BYTES_PER_UNIT['G']:g}G"
    if declaration.rule is not None:
        settings["type"] = _choose_type(declaration.rule)
    if isinstance(declaration.rule, Integer):
        settings["callback"] = partial(_require_in_range, keyword_of(field), declaration.rule)
    if name in COMPLETIONS:
        settings["shell_complete"] = COMPLETIONS[name]
    flags = [*SHORT_FLAGS.get(name, ()), flag]
    return option_in(declaration.section, *flags, name, **settings | changes)


def declared_options(options_type: type, *names: str, without: Collection[str] = ()) -> Callable[[Command], Command]:
    """Add the options for the fields `names` to a command; by default all that are declared, except `without`."""
    chosen = names or [field.name for field in fields(options_type) if Declaration in field.metadata]
    return apply_options(*(declared_option(options_type, name) for name in chosen if name not in without))


def _choose_type(rule: Rule) -> Any:
    match rule:
        case Integer():
            return IntegerOrWord(rule.words) if rule.words else int
        case Number():
            return float
        case Duration():
            return Seconds()
        case ByteCount():
            return Size()
        case FilePath():
            return click.Path(path_type=Path)
    return click.Choice(rule)


def _require_in_range(keyword: str, rule: Integer, ctx: click.Context, param: click.Parameter, value: Any) -> Any:
    """Check the range while parsing, since some commands borrow an option without building its dataclass."""
    if value is not None and not ctx.resilient_parsing:
        require_allowed(keyword, value, rule)
    return value


class Size(click.ParamType[int]):
    """A number of bytes such as 500M or 2G (binary units K, M, G, T)."""

    name = "size"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        """Return the number of bytes."""
        match = re.fullmatch(r"(?P<number>\d+(\.\d+)?)(?P<unit>[KMGT]?)(i?B)?", str(value), re.IGNORECASE | re.ASCII)
        size = int(float(match["number"]) * BYTES_PER_UNIT[match["unit"].upper()]) if match else 0
        if size <= 0:
            self.fail(f"{value!r} is not a size; write for example 500M or 2G", param, ctx)
        return size


class Seconds(click.ParamType[float]):
    """A positive number of seconds."""

    name = "seconds"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        """Return the number of seconds."""
        if not re.fullmatch(r"\d+(\.\d+)?", str(value), re.ASCII) or float(value) <= 0:
            self.fail(f"{value!r} is not a positive number of seconds", param, ctx)
        return float(value)


class IntegerOrWord(click.ParamType[int | str]):
    """An integer, or one of some words such as auto."""

    name = "integer"

    def __init__(self, words: tuple[str, ...]) -> None:
        self.words = words

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int | str:
        """Return the integer or the word."""
        try:
            return str(value) if value in self.words else int(value)
        except ValueError:
            self.fail(f"{value!r} is not a valid integer, nor {' or '.join(self.words)}", param, ctx)
