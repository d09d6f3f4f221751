"""What the tests of the one-page models and specifications share."""

import re
import shlex
from pathlib import Path

ROOT = Path(__file__).parents[3]
CLASS_NAMES = {"ks": "KS", "jang": "Jang", "gk": "GK", "sa": "SA"}
"""The class of each Python page, which is also the name of its TLA+ module."""


def first_command(page: Path) -> list[str]:
    """Return the arguments of the command in a page's first comment."""
    comment = re.search(r"(?:#|\\\*) (.*)", page.read_text("utf-8"))[1]
    program, *arguments = shlex.split(comment)
    assert program == "precede"
    return arguments


def plant(page: Path, right: str, wrong: str) -> None:
    """Replace the only occurrence of `right` in the copy of a page."""
    text = page.read_text("utf-8")
    assert text.count(right) == 1
    page.write_text(text.replace(right, wrong), "utf-8")
