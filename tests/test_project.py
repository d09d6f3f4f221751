"""Tests of the repository as a whole: the package list, machine-specific paths, and the selection of slow tests."""

import re
import subprocess
import sys
import tomllib
from collections import defaultdict
from pathlib import Path

import pytest

from tests.common.support.cores import Group

ROOT = Path(__file__).parent.parent
TOP_FOLDERS = ("models", "checker", "proofs", "tla")
SOURCES = sorted(path for room in TOP_FOLDERS for path in (ROOT / room).rglob("*.py"))
TEXT_SUFFIXES = ("", ".py", ".tla", ".txt", ".md", ".json", ".toml")
TEXT_FILES = [
    path for path in ROOT.glob("*") if path.is_file() and path.suffix in TEXT_SUFFIXES and path.name != ".git"
]
for folder in (*TOP_FOLDERS, "docs", "tests", ".ci"):
    TEXT_FILES += [p for p in sorted((ROOT / folder).rglob("*")) if p.is_file() and p.suffix in TEXT_SUFFIXES]


def test_every_package_folder_is_installed():
    """Subpackages are installed as the data of these; tests/test_packages.py compares the files of a real wheel."""
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["setuptools"]
    names = {f"precede.{path.relative_to(ROOT).parts[0]}" for path in SOURCES if path.name == "__init__.py"}
    assert names | {"precede"} == set(settings["packages"]) and settings["package-data"] == {"*": ["**/*"]}


def test_no_text_names_the_machine_it_was_written_on():
    machine = re.compile(
        r"/(home|Users)/\w+|/work/|/root/|https?://(?!www\.w3\.org|localhost|www\.apache\.org)[\w.-]*(pypi|mirror|artifact)"
    )
    assert [
        path.name for path in TEXT_FILES if path.name != "test_project.py" and machine.search(path.read_text())
    ] == []


def test_every_rule_of_gitattributes_names_a_file():
    rules = [line.split()[0] for line in (ROOT / ".gitattributes").read_text().splitlines() if line.startswith("/")]
    assert rules and [rule for rule in rules if not any(ROOT.glob(rule[1:]))] == []


def test_the_readme_of_the_models_has_each_file_in_one_row():
    folder = ROOT / "models"
    rows = [line for line in (folder / "README.md").read_text().splitlines() if line.startswith("|")]
    listed = [path for pattern in re.findall(r"`(\S+\.py)`", "".join(rows)) for path in folder.glob(pattern)]
    assert sorted(listed) == sorted(folder.glob("*.py"))


def defined_terms(text):
    """Yield the words that a source sets in italics, in lower case and in the singular."""
    for term in re.findall(r"(?<![\w*`)\]])\*([A-Za-z][\w'+-]*(?:\s+[\w'-]+){0,4})\*(?![\w*])", text):
        words = re.sub(r"[\s-]+", " ", term.lower())
        yield re.sub(r"(?<=ss|ch|sh)es$|(?<=x)es$|(?<!s)s$", "", re.sub(r"ies$", "y", words))


def test_no_term_is_defined_in_two_files():
    """Left out are the sources that are copied or digested as text, and the one that writes the papers' pages."""
    left_out = {"wrappers", "injected", "native", "paper_pages.py"}
    files = defaultdict(set)
    for path in SOURCES:
        name = path.relative_to(ROOT)
        if name.parts[0] in ("checker", "proofs") and left_out.isdisjoint(name.parts):
            for term in defined_terms(path.read_text("utf-8")):
                files[term].add(name.as_posix())
    assert files["order probe"] == {"checker/core/model_calls/code_analysis/__init__.py"}
    assert {term: sorted(names) for term, names in files.items() if len(names) > 1} == {}


def test_a_failed_assertion_in_shared_code_shows_its_values():
    group = Group("null")
    group.cores[1].send(b"other text", [2])
    group.collect(1)
    with pytest.raises(AssertionError, match="other text"):
        group.pass_frames(1, 2)


def test_a_slow_test_runs_when_it_is_named():
    named = "tests/spark/test_session.py::test_nothing_is_said_and_nothing_is_left_behind"
    command = [sys.executable, "-m", "pytest", "-n", "0", "-p", "no:cacheprovider", "--collect-only", "-q"]
    done = subprocess.run(
        [*command, named, "tests/models/test_bss_groups.py"], cwd=ROOT, capture_output=True, text=True
    )
    found = [line for line in done.stdout.splitlines() if "::" in line]
    assert found[:2] == [f"{named}[stays]", f"{named}[dies]"]
    assert len(found) > 2 and "deselected" in done.stdout
