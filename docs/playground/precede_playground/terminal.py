"""Runs precede's command line as a terminal would, in a folder with the editor's files."""

import io
import json
import os
import re
import shutil
import tempfile
import webbrowser
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

import click

from precede.checker import cli
from precede.checker.cli.help.pages import ARGUMENTS
from precede.checker.support.progress import CLEAR, ProgressLine
from precede.checker.support.shell import format_command

OPENED = re.compile(r"\n((an example run: )?opened file:\S+|no counterexample, so no page)\n")
"""The line that --open adds to a report. The playground shows the page itself."""
DIAGRAM_ROW = re.compile(r"^ +\d+ +[┃●○]", re.MULTILINE)
"""The number of a step, and the line of the first process."""
NOTICE_END = re.compile(r"\n|[;,] (?:or after )?Ctrl-C")
"""The progress line has no room for a diagram, and the page has no Ctrl-C."""
FINDING = "found so far: "
"""The beginning of a notice with a counterexample, from a check that goes on."""
MAX_PART = 100_000
"""The characters that a report keeps of its beginning, and of its end. A model can print without end."""
LEFT_OUT = "\n[the middle is left out]\n"


class Report(io.StringIO):
    """Standard output. The verdict can come last, so a long text is cut in the middle."""

    def __init__(self, has_width: bool) -> None:
        super().__init__()
        self._has_width = has_width

    def isatty(self) -> bool:
        """Ask for lines that fit into $COLUMNS."""
        return self._has_width

    def write(self, text: str) -> int:
        """Keep the text."""
        super().write(text)
        if self.tell() > 3 * MAX_PART:
            whole = self.getvalue()
            self.seek(MAX_PART)
            self.truncate()
            super().write(LEFT_OUT + whole[-MAX_PART:])
        return len(text)


class ErrorStream(io.StringIO):
    """Standard error. The progress line goes to `show_progress`, and all other text into the report."""

    def __init__(self, report: Report, show_progress: Callable[[str], object]) -> None:
        super().__init__()
        self._report, self._show_progress = report, show_progress

    def isatty(self) -> bool:
        """Ask for a progress line."""
        return True

    def write(self, text: str) -> int:
        """Pass the text on."""
        if text.startswith(CLEAR) and not text.endswith("\n"):
            self._show_progress(text.removeprefix(CLEAR))
        else:
            self._report.write(text.removeprefix(CLEAR))
        return len(text)


@dataclass(frozen=True)
class Output:
    """A command with its exit code and text, the page that it opened, and the JSON of its result, if it has them."""

    command: str
    code: int
    text: str
    page: str = ""
    result: dict[str, Any] = field(default_factory=dict)


def remove_diagram(output: Output) -> str:
    """Return the text of a command, without its diagram if the command's page draws that."""
    if not output.page:
        return output.text
    paragraphs = output.text.split("\n\n")
    return "\n\n".join(paragraph for paragraph in paragraphs if not DIAGRAM_ROW.search(paragraph))


@contextmanager
def replace_attribute(owner: object, name: str, value: object) -> Iterator[None]:
    """Give an attribute another value within the `with` block."""
    original = getattr(owner, name)
    setattr(owner, name, value)
    try:
        yield
    finally:
        setattr(owner, name, original)


@contextmanager
def show_as_typed(arguments: Sequence[str]) -> Iterator[None]:
    """Let advice that repeats the command show these arguments, and not those that the playground has added."""
    parse = cli.cli.parse_args

    def parse_and_rename(context: click.Context, words: list[str]) -> list[str]:
        rest = parse(context, words)
        context.meta[ARGUMENTS] = list(arguments)
        return rest

    with replace_attribute(cli.cli, "parse_args", parse_and_rename):
        yield


class Terminal:
    """A working folder with these files. Without `columns`, the text is as wide as in a pipe."""

    def __init__(self, files: dict[str, str]) -> None:
        self.files = files
        self.columns: int | None = None
        self.show_progress: Callable[[str], object] = lambda text: None
        self.keep_finding: Callable[[str], object] = lambda text: None
        self._page = ""
        self._previous_folder = os.getcwd()
        # Each version of the files needs a new folder, because precede caches what it has loaded by its path.
        self._folder = os.path.realpath(tempfile.mkdtemp())
        os.chdir(self._folder)
        self.write_files(files)

    def write_files(self, files: dict[str, str]) -> None:
        """Write these texts into the folder, by file name."""
        for name, text in files.items():
            Path(self._folder, name).write_text(text, "utf-8", errors="replace")

    def run(self, arguments: Sequence[str]) -> Output:
        """Run `precede` with these arguments."""
        result_file = Path(self._folder, ".result.json")
        result_file.unlink(missing_ok=True)
        has_result = any(verb in arguments[:1] for verb in ("check", "prove"))
        # The user's own --json comes later, and so wins.
        words = [arguments[0], f"--json={result_file}", *arguments[1:]] if has_result else arguments
        if self.columns is not None:
            os.environ.update(COLUMNS=str(self.columns), NO_COLOR="1")
        self._page, report = "", Report(has_width=self.columns is not None)
        with (
            redirect_stdout(report),
            redirect_stderr(ErrorStream(report, self.show_progress)),
            replace_attribute(webbrowser, "open", self._take_page),
            # Estimates and early findings are out of date once the report appears.
            replace_attribute(ProgressLine, "log", lambda _, text: self._take_notice(text)),
            replace_attribute(ProgressLine, "log_finding", lambda _, summary, report: self._take_notice(report())),
            replace_attribute(cli, "wrap_for_terminal", lambda line, _: line),  # the page wraps an error itself
            show_as_typed(arguments),
        ):
            code = cli.run(words)
        result = json.loads(result_file.read_text("utf-8")) if result_file.is_file() else {}
        text = OPENED.sub("", report.getvalue())
        return Output(format_command("precede", *arguments), code, text, self._page, result)

    def _take_notice(self, text: str) -> None:
        if text.startswith(FINDING):  # Stop ends Python at once, so the page must already have it
            self.keep_finding(text)
        self.show_progress(NOTICE_END.split(text)[0])

    def _take_page(self, address: str, *_: object) -> bool:
        self._page = Path(unquote(urlsplit(address).path)).read_text("utf-8")
        return True

    def close(self) -> None:
        """Delete the folder."""
        os.chdir(self._previous_folder)
        shutil.rmtree(self._folder)
