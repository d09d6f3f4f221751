"""Tests of the tutorial: write the files that it shows, run its commands, and compare output and exit codes."""

import re
from pathlib import Path

import pytest

from tests.common.support.manuals import find_sessions, run_and_compare

pytestmark = pytest.mark.samples
TEXT = (Path(__file__).parent.parent / "docs" / "tutorial.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"^```(\w+)\n(.*?)^```$", TEXT, re.DOTALL | re.MULTILINE)
FILE_HEADER = re.compile(r"# (\w+\.py)(, continued)?(?:, from (\w+ \w+) on)?\n")
PLACES = [place for place, (kind, _) in enumerate(BLOCKS) if kind == "console"]
CONSOLE = dict(zip(PLACES, find_sessions(TEXT), strict=True))


def files_before(place: int) -> dict[str, str]:
    """Return the reader's files at block `place`. A block starts a file, continues it, or replaces its end."""
    files: dict[str, str] = {}
    for kind, content in BLOCKS[:place]:
        if kind == "python":
            name, continued, old = FILE_HEADER.match(content).groups()
            before = re.split(rf"\n{old}\b", files[name])[0] if old else files[name] if continued else ""
            assert not old or before != files[name], f"{name} has no {old}"
            files[name] = f"{before}\n{content}"
    return files


def test_every_block_is_a_file_or_commands_with_their_output() -> None:
    assert {kind for kind, _ in BLOCKS} == {"python", "console"} and CONSOLE
    for commands in CONSOLE.values():
        assert commands and all(set(command.lines) - {"..."} for command in commands)


@pytest.mark.parametrize(
    "place",
    [pytest.param(x, marks=[pytest.mark.slow] * any(command.long for command in CONSOLE[x])) for x in CONSOLE],
    ids=lambda place: CONSOLE[place][0].text.removeprefix("precede "),
)
def test_the_commands_do_what_the_tutorial_says(place, tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    for name, content in files_before(place).items():
        (tmp_path / name).write_text(content, encoding="utf-8")
    for command in CONSOLE[place]:
        run_and_compare(command, capsys)


def test_the_tutorial_stays_short() -> None:
    code = [line for kind, content in BLOCKS if kind == "python" for line in content.splitlines() if line.strip()]
    assert 70 <= len(code) <= 125 and len(re.sub(r"<!--.*-->\n", "", TEXT).splitlines()) < 270
