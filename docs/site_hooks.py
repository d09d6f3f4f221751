"""MkDocs hooks that add what the folder docs/ lacks: generated references, playable pages, and linked files.

The pages link to other files of the repository, so that they read well as plain Markdown. The site gets a copy of each
such file under repository/.
"""

from __future__ import annotations

import inspect
import posixpath
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

import precede
from precede.checker.cli import cli

ROOT = Path(__file__).parent.parent
LINK = re.compile(r"(?<=\]\()(?![a-z]+:|#)[^)#\s]+")
"""The path of a relative Markdown link."""
PLAYABLE = {"course": ("teach",), "gallery": ("trace", "gallery")}
"""The command that writes each folder of playable pages."""


def on_config(config: MkDocsConfig) -> None:
    """Build the navigation from the sections and tables of index.md."""
    sections: dict[str, list[dict[str, str]]] = {}
    for text in (ROOT / "docs/index.md").read_text("utf-8").split("\n## ")[1:]:
        rows = re.findall(r"^\| \[(.*?)\]\((.*?)\)", text, re.MULTILINE)
        sections[text.partition("\n")[0]] = [{title: _to_site(_resolve("docs/index.md", to))} for title, to in rows]
    sections["Reference"] += [{"All commands": "reference/commands.md"}, {"All functions": "reference/functions.md"}]
    play = [{"The course": "course/index.html"}, {"The papers' counterexamples": "gallery/index.html"}]
    config.nav = [{"Contents": "index.md"}, {"Play": play}, *({title: pages} for title, pages in sections.items())]


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Add the linked files of the repository, the generated references, and the playable pages."""
    pending = [f"docs/{file.src_uri}" for file in files.documentation_pages()]
    while pending:
        page = pending.pop()
        for link in LINK.findall((ROOT / page).read_text("utf-8")):
            target = _resolve(page, link)
            if (ROOT / target).is_file() and _to_site(target) not in files.src_uris:
                files.append(File.generated(config, _to_site(target), abs_src_path=str(ROOT / target)))
                pending += [target] * target.endswith(".md")
    commands = "\n".join(["# All commands", *_describe_commands(cli, click.Context(cli, info_name="precede"))])
    files.append(File.generated(config, "reference/commands.md", content=commands))
    files.append(File.generated(config, "reference/functions.md", content="\n".join(_describe_functions())))
    for name, command in PLAYABLE.items():
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run([sys.executable, "-m", "precede", *command, "-o", folder], check=True, capture_output=True)
            for path in filter(Path.is_file, Path(folder).rglob("*")):
                address = f"{name}/{path.relative_to(folder).as_posix()}"
                files.append(File.generated(config, address, content=path.read_bytes()))


def on_page_markdown(markdown: str, page: Page, **_: Any) -> str:
    """Point the links of a page to the places that their files have in the site."""
    here = page.file.src_uri
    source = here.removeprefix("repository/") if here.startswith("repository/") else f"docs/{here}"
    folder = posixpath.dirname(here) or "."
    return LINK.sub(lambda link: posixpath.relpath(_to_site(_resolve(source, link[0])), folder), markdown)


def _resolve(page: str, link: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), link))


def _to_site(path: str) -> str:
    return path.removeprefix("docs/") if path.startswith("docs/") else f"repository/{path}"


def _describe_commands(command: click.Command, context: click.Context) -> Iterator[str]:
    yield f"\n## {context.command_path}\n\n```text\n{command.get_help(context)}\n```"
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            below = command.get_command(context, name)
            if below is not None and not below.hidden:
                yield from _describe_commands(below, click.Context(below, context, name))


def _describe_functions() -> Iterator[str]:
    yield "# All functions"
    for name in sorted(precede.__all__, key=lambda name: name[0].isupper()):
        if callable(value := getattr(precede, name)):
            parameters = inspect.signature(value).parameters.values() if inspect.isfunction(value) else ()
            lines = [f"    {each}".replace(repr(each.annotation), str(each.annotation)) for each in parameters]
            signature = ",\n".join(lines).join([f"{name}(\n", "\n)\n\n"]) if lines else ""
            yield f"\n## precede.{name}\n\n```text\n{signature}{inspect.getdoc(value)}\n```"
