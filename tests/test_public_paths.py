"""Tests that the manual shows users only public import paths, and that these work."""

import pkgutil
import re
import subprocess
import sys
from pathlib import Path

import pytest

import precede
from precede.checker.support import errors

ROOT = Path(__file__).parents[1]
USER_PAGES = [
    page
    for pattern in ("README.md", "docs/**/*.md", "models/**/*.md", "tla/README.md")
    for page in ROOT.glob(pattern)
    if page.parent.name != "internals" and page.name != "contributing.md"
]


def find_in_pages(pattern):
    return {
        (str(page.relative_to(ROOT)), found) for page in USER_PAGES for found in re.findall(pattern, page.read_text())
    }


def test_no_page_for_users_shows_an_internal_import_path():
    assert len(USER_PAGES) > 40
    assert find_in_pages(r"precede(?:\.| import )(?:checker|proofs)\b[\w.]*") == set()


@pytest.mark.slow
@pytest.mark.every_change
def test_every_import_path_that_the_pages_show_exists():
    paths = {path for _, path in find_in_pages(r"(?:`|from |-m )(precede(?:\.\w+)+)")}
    assert {"precede.export_claims", "precede.log_generator", "precede.scripting"} <= paths
    for path in paths:
        pkgutil.resolve_name(path)


def test_every_error_of_a_job_derives_from_a_public_class_with_its_exit_code():
    public = [getattr(precede, name) for name in precede.__all__ if hasattr(errors, name)]
    for error in vars(errors).values():
        if isinstance(error, type) and issubclass(error, precede.PrecedeError):
            assert any(issubclass(error, base) and error.exit_code == base.exit_code for base in public), error


@pytest.mark.slow
def test_the_log_generator_plants_the_violations_that_an_audit_finds(tmp_path):
    log = tmp_path / "log.ndjson"
    options = ["--events", "2000", "--violations", "3"]
    subprocess.run([sys.executable, "-m", "precede.log_generator", log, *options], check=True)
    planted = Path(f"{log}.planted").read_text().splitlines()
    (execution,) = precede.audit(log).json["executions"]
    assert len(planted) == execution["early_deliveries"] == 3
