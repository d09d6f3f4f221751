"""Lists of callbacks, through which lower layers reach the higher ones, which they may not import.

An upper layer appends a function at start-up, and a lower one calls it: `html_renderers[-1](result)`. This module
imports nothing of precede, since every command loads it.
"""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

before_first_file: list[Callable[[Path], None]] = []
"""Callbacks to run once, with the file's path, before the first user file is executed."""

notice_handlers: list[Callable[[str], None]] = []
"""Functions that show a notice to the user. Only the command line adds one, so the library stays silent."""

java_installers: list[Callable[[str], bool]] = []
"""Functions that are told why no Java suits, and return whether they have installed one. The last one is used."""

html_renderers: list[Callable[[object], str]] = []
"""Functions that render a result or a trace for a notebook; the last one is used. The package `precede` adds one."""

error_renderers: list[Callable[[Any], list[str]]] = []
"""Functions that return the lines which a notebook shows for an error. The last one is used."""

page_renderers: list[Callable[[Any], str]] = []
"""Functions that return the HTML page which the option `html` writes for a result. The last one is used."""

program_checkers: list[Callable[[Any, Any], Any]] = []
"""Functions that return the `Result` for the `Problem` of a program, given the `Engines`. The last one is used."""

problem_parsers: list[Callable[[Sequence[str]], Any]] = []
"""Functions that turn arguments of `precede check` into a `Problem`. The last one is used.

The refutation of a paper's claim describes its counterexample by such arguments.
"""

evidence_parsers: list[Callable[[Any, Any], Any]] = []
"""Functions that return the task for a command line that serves as evidence for a paper's claim. The last one is used.

They get the claim's row in the registry of claims, and the piece of evidence.
"""


def notify(notice: str) -> None:
    """Pass a notice about the running work, such as a long compilation, to the command line."""
    for handler in notice_handlers:
        handler(notice)
