"""Generates the references of all commands and all functions from the code, for the build of the site."""

import inspect
import re
from annotationlib import Format, get_annotations
from collections.abc import Callable, Iterator
from enum import Enum
from functools import cached_property
from types import ModuleType
from typing import Any

import click

import precede
import precede.models
import precede.runtime
import precede.scripting
from precede.checker.cli import cli

WIDTH = 100


def build_pages() -> dict[str, str]:
    """Return the text of each page by its path below docs/."""
    root = click.Context(cli, info_name="precede", terminal_width=WIDTH, **cli.context_settings)
    modules = precede, precede.models, precede.runtime, precede.scripting
    pages = {
        "commands.md": ["# All commands", *_describe_commands(cli, root)],
        "functions.md": ["# All functions", *(part for module in modules for part in _describe_module(module))],
    }
    return {f"reference/{name}": "\n".join(lines) + "\n" for name, lines in pages.items()}


def _describe_commands(command: click.Command, context: click.Context) -> Iterator[str]:
    yield f"\n## {context.command_path}\n\n```text\n{command.get_help(context)}\n```"
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            below = command.get_command(context, name)
            if below is not None:
                yield from _describe_commands(below, click.Context(below, context, name))


def _describe_module(module: ModuleType) -> Iterator[str]:
    for name in sorted(module.__all__, key=lambda name: name[0].isupper()):
        value = getattr(module, name)
        if inspect.isfunction(value) or inspect.isclass(value):
            yield f"\n## {module.__name__}.{name}\n\n{_format_docstring(value)}\n"
            if inspect.isfunction(value):
                yield f"```python\n{name}{_format_signature(value, one_line=False)}\n```"
            else:
                yield from _describe_members(value)


def _format_docstring(value: Any) -> str:
    """Return a docstring as Markdown, in which the entries of sections such as "Args:" are list items."""
    return re.sub(
        r"^    (\w+): ", r"- `\1`: ", (inspect.getdoc(value) or "").replace(":\n    ", ":\n\n    "), flags=re.M
    )


def _describe_members(cls: type) -> Iterator[str]:
    """Yield a list item for each public field, property, method or enum member that precede defines in a class."""
    members: dict[str, str] = {}
    for base in reversed([base for base in cls.__mro__ if base.__module__.startswith("precede")]):
        for name, annotation in get_annotations(base, format=Format.STRING).items():
            members[name] = f"`{name}: {annotation}`"
        for name, member in vars(base).items():
            if isinstance(member, Enum):
                members[name] = f"`{name}`: {member.value}"
            elif inspect.isfunction(member) or isinstance(member, property | cached_property):
                member = getattr(cls, name)
                signature = _format_signature(member, one_line=True) if callable(member) else ""
                members[name] = f"`{name}{signature}`: {' '.join((inspect.getdoc(member) or '').split())}"
    yield from (f"- {text}" for name, text in members.items() if not name.startswith("_"))


def _format_signature(function: Callable[..., Any], one_line: bool) -> str:
    """Return the parameters and the return type, without quotes around the annotations."""
    signature, parts = inspect.signature(function, annotation_format=Format.STRING), []
    for each in signature.parameters.values():
        if each.kind is each.KEYWORD_ONLY and not any(part.startswith("*") for part in parts):
            parts.append("*")
        if str(each) != "self":
            parts.append(str(each).replace(repr(each.annotation), str(each.annotation)))
    inside = ", ".join(parts) if one_line else "".join(f"\n    {part}," for part in parts) + "\n"
    returns = "" if signature.return_annotation is signature.empty else f" -> {signature.return_annotation}"
    return f"({inside}){returns}"
