"""Tests of the site's search (docs/site.js), on a page that is opened from disk. CI builds the site itself."""

import json
import shutil
from pathlib import Path

import pytest

from tests.common.support.browser import console_messages, find, text, texts

SECTIONS = [
    {"location": "a.html#faults", "title": "Faults", "text": "With --crash 1, a process of mine.py:Mine may <b>stop"},
    {"location": "b.html#crashes", "title": "Crashes", "text": "A process may restart"},
]
PAGE = '<input id="mkdocs-search-query"><div id="mkdocs-search-results"></div><script src="site.js"></script>'


@pytest.mark.external
def test_the_search_finds_sections_with_all_words_and_takes_signs_literally(browser, tmp_path):
    shutil.copy(Path(__file__).parents[1] / "docs/site.js", tmp_path)
    (tmp_path / "search").mkdir()
    (tmp_path / "search/sections.js").write_text(f"startSearch({json.dumps(SECTIONS)})", "utf-8")
    (tmp_path / "search.html").write_text(f'<meta charset="utf-8">{PAGE}', "utf-8")
    for query, titles in {"CRASH": ["Crashes", "Faults"], "": [], "--crash+mine.py:Mine": ["Faults"]}.items():
        browser.get(f"{(tmp_path / 'search.html').as_uri()}?q={query}")
        assert texts(browser, "h3") == titles
    assert (text(browser, "mark"), text(browser, "p")) == ("--crash", SECTIONS[0]["text"])
    find(browser, "input")[0].send_keys(" restart ")
    assert text(browser, "div") == "No section has all of these words." and console_messages(browser) == []
