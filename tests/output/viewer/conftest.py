"""Fixtures for tests of the HTML trace viewer: a sample counterexample, and a function that opens a page in the
browser."""

from pathlib import Path

import pytest

from precede.checker.core.trace import read_trace
from precede.checker.output.viewer import build_document, render_page
from tests.common.support.browser import console_messages, text


@pytest.fixture(scope="session")
def rst_1b():
    """A stored counterexample to causal order, for the model "rst" under the reading (interpretation) RST-1b."""
    return read_trace(Path(__file__).parents[3] / "proofs" / "refutations" / "C-B-1-RST-1b.json")


@pytest.fixture
def opened(browser, tmp_path):
    """Open a page of traces or documents, at a fragment of its address. The page must not write to the console."""

    def open_(*runs, fragment=""):
        file = tmp_path / "page.html"
        documents = [run if isinstance(run, dict) else build_document(run, ahead=50) for run in runs]
        file.write_text(render_page(documents), encoding="utf-8")
        browser.get("about:blank")
        browser.get(f"{file.as_uri()}{fragment}")
        assert text(browser, ".narration"), "the page shows no run"
        return browser

    yield open_
    assert console_messages(browser) == []
