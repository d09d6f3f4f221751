"""Runs precede's command line inside Pyodide, as a terminal would in a folder with the editor's files."""

from __future__ import annotations

import gc
import io
import json
import linecache
import os
import re
import shlex
import shutil
import sys
import tempfile
import warnings
import webbrowser
from collections.abc import Callable
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path

from precede.checker import cli
from precede.checker.support.errors import USAGE
from precede.checker.support.hooks import notice_handlers
from precede.checker.support.progress import CLEAR

OPENED = re.compile(r"\n(opened file:\S+|no counterexample, so no page)\n")
"""The line that --open adds to a report. The playground shows the page itself."""
MAX_PART = 100_000
"""The characters that a report keeps of its beginning, and of its end. A model can print without end."""
LEFT_OUT = "\n[the middle is left out]\n"


class Report(io.StringIO):
    """Standard output. The verdict comes last, so a long text is cut in the middle."""

    def write(self, text: str) -> int:
        """Keep the text."""
        super().write(text)
        if self.tell() > 3 * MAX_PART:
            whole = self.getvalue()
            self.seek(MAX_PART)
            self.truncate()
            super().write(LEFT_OUT + whole[-MAX_PART:])
        return len(text)


class Terminal(io.StringIO):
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


class Session:
    """A working folder with these files, and the browser that --open calls."""

    def __init__(self, files: dict[str, str]) -> None:
        self.files, self.page = files, ""
        # Each version of the files gets a new folder, because precede caches what it has loaded by its path.
        self.folder = tempfile.mkdtemp()
        os.chdir(self.folder)
        for name, text in files.items():
            Path(name).write_text(text, "utf-8", errors="replace")

    def open(self, address: str, *_: object) -> bool:
        """Take the page at this file address."""
        self.page = Path.from_uri(address).read_text("utf-8")
        return True

    def close(self) -> None:
        """Delete the folder, and forget the modules that were imported from it."""
        for name, module in list(sys.modules.items()):
            if str(getattr(module, "__file__", None)).startswith(f"{self.folder}/"):
                del sys.modules[name]
        sys.path[:] = [folder for folder in sys.path if folder != self.folder]
        linecache.clearcache()
        os.chdir("/")
        shutil.rmtree(self.folder)


def run_command(files_json: str, line: str, show_progress: Callable[[str], object]) -> str:
    """Run a line that begins with `precede`. Return, as JSON, its exit `code`, its `text` and the `page` it opened."""
    global session
    try:
        _, *arguments = shlex.split(line)
    except ValueError as error:
        return json.dumps({"code": USAGE, "text": f"precede: the command cannot be read: {error}\n", "page": ""})
    files = json.loads(files_json)
    if files != session.files:
        session.close()
        session = Session(files)
    session.page, report = "", Report()
    webbrowser.open = session.open
    with redirect_stdout(report), redirect_stderr(Terminal(report, show_progress)):
        code = cli.run(arguments)
    return json.dumps({"code": code, "text": OPENED.sub("", report.getvalue()), "page": session.page})


session = Session({})
sys.path.remove("")  # as for the installed command, a file such as random.py hides no module
sys.dont_write_bytecode = True
gc.set_threshold(*cli.GC_THRESHOLDS)
notice_handlers.append(lambda notice: print(notice, file=sys.stderr))
warnings.showwarning = lambda message, *_, **__: print(f"precede: {message}", file=sys.stderr)
