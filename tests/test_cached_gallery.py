"""Tests of the cache of the site's gallery (docs/cached_gallery.py), in a copy of the sources that has two runs."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
PACKAGES = ("checker", "models", "proofs", "tla")
RUNS = ("BSS-5b", "RST-1b")
pytestmark = pytest.mark.slow


@pytest.fixture
def copy(tmp_path):
    """A copy of the sources, which is the package precede on the path `tree`."""
    for name in PACKAGES:
        shutil.copytree(ROOT / name, tmp_path / name)
    (tmp_path / "docs").mkdir()
    shutil.copy(ROOT / "docs/cached_gallery.py", tmp_path / "docs")
    for folder in ("checker/papers/counterexamples", "proofs/refutations"):
        for trace in (tmp_path / folder).glob("*.json"):
            if trace.stem not in RUNS:
                trace.unlink()
    (tmp_path / "tree/precede").mkdir(parents=True)
    for path in (*(tmp_path / name for name in PACKAGES), *(tmp_path / "checker/entrance").glob("*.py")):
        (tmp_path / "tree/precede" / path.name).symlink_to(path)
    return tmp_path


def run_python(copy, *arguments):
    # With bytecode, a later run opens no module's source.
    environment = os.environ | {"PYTHONPATH": str(copy / "tree"), "PYTHONDONTWRITEBYTECODE": ""}
    return subprocess.check_output([sys.executable, *arguments], cwd=copy, env=environment, text=True)


def count_drawn_runs(copy):
    printed = run_python(copy, "docs/cached_gallery.py", "cached")
    return int(re.fullmatch(r"drawing (\d) of the gallery's 2 runs\n", printed)[1])


def read_pages(folder):
    return {page.name: page.read_text("utf-8") for page in folder.iterdir()}


def append(file, text):
    file.write_text(file.read_text("utf-8") + text, "utf-8")


def test_a_run_is_drawn_again_only_if_a_file_that_it_has_read_changes(copy):
    run_python(copy, "-m", "precede", "trace", "gallery", "-o", "plain")
    assert count_drawn_runs(copy) == 2
    assert read_pages(copy / "cached") == read_pages(copy / "plain")

    append(copy / "checker/audit/__init__.py", "# not imported\n")
    append(copy / "checker/output/viewer/app/page.css", "/* a new style */\n")
    assert count_drawn_runs(copy) == 0
    assert "a new style" in read_pages(copy / "cached")["RST-1b.html"]

    append(copy / "checker/papers/counterexamples/BSS-5b.json", "\n")
    assert count_drawn_runs(copy) == 1

    (copy / "build/gallery/RST-1b.json").write_text('{"environ')
    assert count_drawn_runs(copy) == 1

    append(copy / "checker/output/viewer/notebook.py", "MAX_BRANCH_STATES = 5\n")
    assert count_drawn_runs(copy) == 2
    assert len(read_pages(copy / "cached")["RST-1b.html"]) < len(read_pages(copy / "plain")["RST-1b.html"])

    append(copy / "models/pseudocode.md", "\n")
    assert count_drawn_runs(copy) == 2

    installed = copy / "tree/other-1.0.dist-info"
    installed.mkdir()
    (installed / "METADATA").write_text("Name: other\nVersion: 1.0\n")
    assert count_drawn_runs(copy) == 2
