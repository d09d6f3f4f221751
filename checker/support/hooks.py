"""Callbacks from lower layers to the interfaces. It imports nothing of precede, since every command loads it."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

before_first_file: list[Callable[[Path], None]] = []
"""Callbacks to run once, with the file's path, before the first user file is executed."""

notice_handlers: list[Callable[[str], None]] = []
"""Functions that show a notice to the user. Only the command line adds one, so the library stays silent."""

html_renderers: list[Callable[[object], str]] = []
"""Functions that render a result or a trace for a notebook; the last one is used. The package `precede` adds one."""

page_renderers: list[Callable[[Any], str]] = []
"""Likewise, for the page that the option `html` writes for a result."""

problem_parsers: list[Callable[[Sequence[str]], Any]] = []
"""Likewise, for the `Problem` that arguments of `precede check` describe. A refuted claim names its run that way."""

evidence_parsers: list[Callable[[Any, Any], Any]] = []
"""Likewise, for the task that executes a command line in a row of the claims registry."""


def notify(notice: str) -> None:
    """Pass a notice about the running work, such as a long compilation, to the command line."""
    for handler in notice_handlers:
        handler(notice)
