"""Tests of the site (docs/build_site.py), without its playable pages and served on loopback. CI builds all of it."""

import re
import runpy
import subprocess
import sys
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import quote_plus, urldefrag

import pytest

from tests.common.support.accessibility import find_barriers
from tests.common.support.browser import console_messages, find, overflows, phone_screen, requested_urls, texts

ROOT = Path(__file__).parents[1]
SCRIPT = ROOT / "docs/build_site.py"
SEARCH_DIALOG = "[...document.body.children].find((element) => element.shadowRoot)?.shadowRoot"
pytestmark = pytest.mark.external


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    """The folder of the site's HTML."""
    pytest.importorskip("zensical", reason="needs the extra docs")
    folder = tmp_path_factory.mktemp("site")
    subprocess.run([sys.executable, SCRIPT, "--text-only", folder], check=True)
    return folder / "html"


@pytest.fixture(scope="module")
def site(built):
    """The address of the site."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=built)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


def test_the_home_page_is_the_readme_and_its_links_to_sources_open_as_pages(browser, site):
    browser.get(site)
    assert any(heading.startswith("The four papers") for heading in texts(browser, "h2"))
    assert texts(browser, 'article a[href="playground/index.html"]') == ["a playground"]
    browser.get(find(browser, 'a[href$="ks_safety.py.html"]')[0].get_attribute("href"))
    assert "safety" in texts(browser, ".highlight .nf")


def test_in_a_wide_window_a_tab_leads_to_each_kind_of_playable_page(browser, site, built):
    browser.get(site)
    tabs = {tab.text: tab.get_attribute("href") for tab in find(browser, ".md-tabs__link")}
    folders = {"Playground": "playground", "Course": "course", "Example runs": "examples", "Gallery": "gallery"}
    for title, folder in folders.items():
        assert tabs[title] == f"{site}{folder}/index.html"
        assert "--text-only" in (built / folder / "index.html").read_text("utf-8")
    assert tabs["Contents"] == f"{site}contents.html"  # the playground links to it


def search(browser, site, words):
    """Return the pages that the search finds, best first."""
    return [link.removeprefix(site).partition("?")[0] for link in search_links(browser, site, words)]


def search_links(browser, site, words):
    """Return the addresses of the sections that the search finds, best first."""
    from selenium.webdriver.support.wait import WebDriverWait

    browser.get(site)
    wait = WebDriverWait(browser, 120).until
    field = wait(lambda _: browser.execute_script(f"return {SEARCH_DIALOG}?.querySelector('input')"))
    find(browser, ".md-search__button")[0].click()
    wait(lambda _: field.is_displayed())
    field.click()
    # Paste the words: each key would start a search, and the results for a prefix can appear under the whole query.
    browser.execute_cdp_cmd("Input.insertText", {"text": words})
    links = f"return [...{SEARCH_DIALOG}.querySelectorAll('a[href]')].map((link) => link.href)"
    query = f"?h={quote_plus(words)}"
    return wait(lambda _: [link for link in browser.execute_script(links) if urldefrag(link).url.endswith(query)])


def test_the_search_finds_a_flag_and_nothing_is_loaded_from_another_host(browser, site):
    requested_urls(browser)
    assert "reference/model-interface.html" in search(browser, site, "--partial-sends")
    assert [url for url in requested_urls(browser) if not url.startswith((site, "data:"))] == []
    assert console_messages(browser) == []


def test_the_search_leads_to_the_concept_of_a_vector_clock_first(browser, site):
    assert search(browser, site, "vector clock")[0] == "concepts.html"


@pytest.mark.parametrize(
    ("words", "page"), [("install", "index"), ("happened before", "concepts"), ("false causality", "concepts")]
)
def test_the_search_leads_a_newcomer_to_the_right_page(browser, site, words, page):
    assert f"{page}.html" in search(browser, site, words)[:3]


@pytest.mark.parametrize("word", ["reachable", "ever"])
def test_the_search_leads_to_the_question_whether_something_can_happen(browser, site, word):
    sections = [urldefrag(link).fragment for link in search_links(browser, site, word)[:3]]
    assert any(section.startswith("can-it-happen") for section in sections), sections


def test_no_page_or_style_names_a_resource_on_another_host(built):
    resource = re.compile(r"""(?:src=|<link [^>]*href=|url\(|@import )["']?(?:https?:)?//""")
    files = [*built.rglob("*.html"), *built.rglob("*.css")]
    assert len(files) > 100 and [file.name for file in files if resource.search(file.read_text("utf-8"))] == []


def test_a_tab_shows_a_file_of_the_repository_in_colour_and_fits_a_phone(browser, site):
    browser.get(f"{site}one-page.html")
    find(browser, ".tabbed-labels label")[1].click()
    python, tla = find(browser, ".tabbed-block")[:2]
    assert tla.is_displayed() and not python.is_displayed()
    assert texts(browser, ".tabbed-block code")[1] == (ROOT / "tla/one_page/KS.tla").read_text("utf-8")
    assert "EXTENDS" in texts(browser, ".tabbed-block .k")
    with phone_screen(browser):
        assert not overflows(browser, "html")


def test_a_short_flag_in_a_sentence_is_not_broken_across_lines(browser, site):
    browser.get(site)
    flags = [code for code in find(browser, "p > code") if re.fullmatch(r"--[a-z-]{2,20}", code.text)]
    assert {flag.value_of_css_property("white-space") for flag in flags} == {"nowrap"}


def test_axe_finds_no_barrier_on_a_dark_page_with_tabs_of_code(browser, site):
    dark = [{"name": "prefers-color-scheme", "value": "dark"}]
    browser.get(f"{site}missing.html")  # the theme remembers its palette, and an open page would store it again
    browser.execute_script("localStorage.clear()")
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": dark})
    try:
        browser.get(f"{site}one-page.html")
        assert find(browser, "body[data-md-color-scheme=slate]") and find_barriers(browser) == []
    finally:
        browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": []})


def test_the_reference_of_functions_has_the_interface_of_a_model(browser, site):
    browser.get(f"{site}reference/functions.html")
    assert len(find(browser, 'h2[id="precedemodelsstep"], h2[id="precedemodelsmodel"]')) == 2


def test_without_npm_the_playground_is_a_page_that_says_what_is_missing(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", "")
    runpy.run_path(str(SCRIPT))["write_playground"](tmp_path / "playground")
    (page,) = (tmp_path / "playground").iterdir()
    assert page.name == "index.html" and "Node.js and npm are not installed" in page.read_text("utf-8")


def test_a_link_to_a_missing_playable_page_is_found(tmp_path):
    (tmp_path / "index.html").write_text('<a href="index.html#top">[](A)</a> <a href="gallery/KS-1.html">play</a>')
    (message,) = runpy.run_path(str(SCRIPT))["find_broken_links"](tmp_path)
    assert message.endswith("index.html: the link gallery/KS-1.html leads to no file")


def test_a_folder_with_other_files_is_refused_and_left_as_it_is(tmp_path):
    (tmp_path / "markdown").mkdir()
    ended = subprocess.run([sys.executable, SCRIPT, "--text-only", tmp_path], capture_output=True, text=True)
    assert ended.returncode == 2 and "name an empty folder" in ended.stderr
    assert list(tmp_path.rglob("*")) == [tmp_path / "markdown"]
