"""Parses the code blocks of a manual, runs its commands as a reader would, and compares their output."""

import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

import pytest

from precede.checker.cli import run

BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.DOTALL | re.MULTILINE)
SESSION = re.compile(r"^((?:<!-- command [^\n]*\n)*)```console\n(.*?)^```$", re.DOTALL | re.MULTILINE)
"""A console block, after its marks: comments such as `<!-- command 2: long, exit code 12 -->`, which are not shown."""
FILE_HEADER = re.compile(r"(?:#|//|\\\*) ([\w.-]+\.[a-z]\w*)\n")
r"""The first line of a block that is a file: `# a.py`, `// a.js` or `\* A.tla`. Readers copy it with the rest."""
EXAMPLE_LINK = re.compile(r"\]\((examples/[\w.-]+)\)")
"""A link from a guide to a file that is too long to show."""
VOLATILE = re.compile(r"(?:\d[\d,]*(\.\d+)?|\.\.\.) (?:s|x|MiB|GiB)\b| +")
OUTPUT_OPTIONS = ("--write-spec", "--trace", "--out", "-o")
"""Options whose value is a file or folder that a command writes."""


@dataclass(frozen=True)
class Command:
    """A console command with its expected output (`lines`, empty if not shown). `long` marks a slow one."""

    text: str
    """Its first line, without a comment."""
    words: tuple[str, ...]
    lines: tuple[str, ...]
    code: int
    long: bool

    @property
    def outputs(self) -> set[str]:
        """The files and folders that it writes."""
        return {value for option, value in pairwise(self.words) if option in OUTPUT_OPTIONS}


def find_sessions(text: str) -> list[list[Command]]:
    """Return the commands of each console block of a page."""
    return [list(_parse_commands(block, marks)) for marks, block in SESSION.findall(text)]


def _parse_commands(block: str, marks: str) -> Iterator[Command]:
    """Yield the commands of a console block. Each begins with `$`."""
    marks_by_number = dict(re.findall(r"<!-- command (\d+): (.*) -->", marks))
    for number, part in enumerate(re.split(r"^\$ ", block, flags=re.MULTILINE)[1:], 1):
        command, *lines = part.rstrip("\n").split("\n")
        while command.count('"') % 2:
            command += "\n" + lines.pop(0)
        own = re.fullmatch(r"(long)?(?:, )?(?:exit code (\d+))?", marks_by_number.pop(str(number), ""))
        assert own, f"unknown marks for {command}"
        text = command.splitlines()[0].partition(" # ")[0].rstrip()
        yield Command(text, tuple(shlex.split(command, comments=True)), tuple(lines), int(own[2] or 0), bool(own[1]))
    assert not marks_by_number, f"marks without a command: {marks}"


def extract_files(text: str) -> dict[str, str]:
    """The files that a manual shows: blocks whose first line is a comment with a name."""
    blocks = (content for kind, content in BLOCK.findall(text) if kind != "console")
    return {named[1]: content for content in blocks if (named := FILE_HEADER.match(content))}


def read_files(page: Path) -> dict[str, str]:
    """The files that a reader of a page has: those that it shows, and the examples to which it links."""
    text = page.read_text("utf-8")
    linked = (page.parent / link for link in EXAMPLE_LINK.findall(text))
    return extract_files(text) | {file.name: file.read_text("utf-8") for file in linked}


def output_matches(printed: str, expected: tuple[str, ...] | list[str]) -> bool:
    """Whether the printed lines are the expected ones. Times, memory and columns vary.

    A line `...` stands for any lines, and `...` within a line for itself or a count.
    """
    parts = [re.escape(VOLATILE.sub("#", line)).replace(r"\.\.\.", r"(?:\.\.\.|[\d,]+)") + "\n" for line in expected]
    pattern = "".join("(?:.*\n)*" if line == "..." else part for line, part in zip(expected, parts, strict=True))
    return re.fullmatch(pattern, VOLATILE.sub("#", printed)) is not None


def run_and_compare(command: Command, capsys: pytest.CaptureFixture[str]) -> None:
    """Run a command in the current folder. It must exit as the manual says, and print what the manual shows."""
    program, *arguments = command.words
    if program == "precede":
        code, printed = run(arguments), capsys.readouterr().out
    else:
        program = sys.executable if program == "python" else program
        completed = subprocess.run([program, *arguments], capture_output=True, text=True, check=False)
        code, printed = completed.returncode, completed.stdout
    printed = "".join(line.rstrip() + "\n" for line in printed.splitlines())
    assert code == command.code, f"{shlex.join(command.words)} exited with {code} and printed:\n{printed}"
    assert not command.lines or output_matches(printed, command.lines), (
        f"{shlex.join(command.words)} printed:\n{printed}"
    )


def create_inputs(command: Command, before: list[Command], capsys: pytest.CaptureFixture[str]) -> None:
    """Create the missing input files of `command` by running the earlier commands that write them."""
    for word in " ".join(command.words).split():  # the command of --program has several words
        writers = [other for other in before if word.partition("/")[0] in other.outputs or word in other.outputs]
        if writers and word not in command.outputs and not Path(word).exists():
            create_inputs(writers[-1], before[: before.index(writers[-1])], capsys)
            run_and_compare(writers[-1], capsys)
