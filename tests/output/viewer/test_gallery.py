"""Tests of the gallery, an HTML index of many traces, and of showing traces and results in Jupyter notebooks.

An exhibit is one trace in the gallery. Stored traces are named after rows of the registry (checker/papers/registry): a
claim of a paper such as C-GK-L1, or a reading (one interpretation of an ambiguous step) such as RST-1b.
"""

import re
from html import unescape

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.properties import select_properties
from precede.checker.core.trace import read_trace, write_trace
from precede.checker.output.viewer.descriptions import non_default_readings
from precede.checker.output.viewer.gallery import (
    Exhibit,
    bundled_exhibits,
    bundled_trace_files,
    find_registry_row,
    render_gallery,
)
from precede.checker.search.explicit.explore import explore
from tests.common.fixtures.schedules import calls_of, hostile_trace, random_trace
from tests.common.support.browser import click, console_messages, find, text

EVIL = '</script><script>window.top.hit=1</script><img src=x onerror="window.top.hit=2">'


def test_every_committed_trace_has_an_exhibit_with_a_picture_and_a_page(tmp_path, capsys):
    assert run(["trace", "gallery", *map(str, bundled_trace_files()[:4]), "-o", str(tmp_path / "g")]) == 0
    index = (tmp_path / "g" / "index.html").read_text()
    links = set(re.findall(r'href="([\w.-]+\.html)"', index))
    assert links == {f"{file.stem}.html" for file in bundled_trace_files()[:4]}
    assert all((tmp_path / "g" / link).is_file() for link in links)
    assert index.count("<svg") == 4


def test_the_committed_traces_are_those_of_proofs_and_of_verdicts():
    names = {file.stem for file in bundled_trace_files()}
    assert {"C-B-1-RST-1b", "KS-8a", "KS-2a"} <= names and len(names) == len(bundled_trace_files()) >= 30


def test_a_trace_is_matched_with_its_registry_row():
    assert find_registry_row("C-GK-L1").id == "C-GK-L1" and find_registry_row("nothing-of-ours") is None


def test_a_non_default_reading_is_listed_with_its_question():
    trace = read_trace(next(file for file in bundled_trace_files() if file.stem == "C-B-1-RST-1b"))
    assert [(one.id, one.question) for one in non_default_readings(trace)] == [
        ("RST-1b", "which copies of a multicast does the receiver record (d4)?")
    ]
    assert non_default_readings(random_trace("rst", Bounds(3, 2), 4)) == []


def test_a_hostile_trace_is_text_in_the_gallery(tmp_path):
    text = render_gallery([Exhibit(EVIL, hostile_trace(tmp_path, EVIL, EVIL), EVIL, EVIL, "x.html")], EVIL)
    assert text.count("<script") == 1 and "<img src=x" not in text


@pytest.mark.parametrize("name", ["two/x.json", "x.json"])
def test_two_traces_of_one_name_are_refused(tmp_path, capsys, name):
    (tmp_path / "two").mkdir()
    for file in (tmp_path / "x.json", tmp_path / "two" / "x.json"):
        write_trace(random_trace("rst", Bounds(3, 2), 4), file)
    assert run(["trace", "gallery", str(tmp_path / "x.json"), str(tmp_path / name), "-o", str(tmp_path / "g")]) == 2
    assert "same name" in capsys.readouterr().err and not (tmp_path / "g").exists()


def check_rst(readings):
    bounds = Bounds(3, 3)
    calls = calls_of("rst", bounds, readings)
    return explore(calls, bounds, select_properties((), calls.model))


def test_a_result_shows_its_verdicts_and_its_counterexample():
    text = check_rst(("RST-1b",))._repr_html_()
    assert "violated" in text and text.count("<iframe") == 1
    assert "<iframe" not in check_rst(())._repr_html_()


def test_a_trace_in_a_notebook_is_shown_in_a_sandboxed_frame(browser, tmp_path):
    trace = hostile_trace(tmp_path, EVIL, {"set": [EVIL]})
    frame = trace._repr_html_()
    (source,) = re.findall(r'srcdoc="([^"]*)"', frame)
    assert unescape(source).startswith("<!DOCTYPE html>") and "allow-same-origin" not in frame
    (tmp_path / "notebook.html").write_text(f"<!DOCTYPE html><title>n</title>{frame}")
    browser.get((tmp_path / "notebook.html").as_uri())
    browser.switch_to.frame(0)
    assert browser.find_element("css selector", "h1").text == EVIL
    browser.find_element("css selector", "[aria-label^='step back']").click()
    assert browser.find_element("css selector", "input[type=range]").get_property("value") == str(len(trace.steps) - 1)
    browser.switch_to.default_content()
    assert browser.execute_script("return window.hit") is None
    assert console_messages(browser) == []


@pytest.mark.slow
def test_the_gallery_has_ten_runs_first_then_chapters_and_a_search(browser, tmp_path):
    exhibits = bundled_exhibits()
    assert next(one.shows for one in exhibits if one.name == "C-GK-T1-unordered").startswith("Fails only under")
    (tmp_path / "index.html").write_text(render_gallery(exhibits, "all"), encoding="utf-8")
    browser.get((tmp_path / "index.html").as_uri())
    assert len(find(browser, ".chosen article")) == 10 and len(find(browser, ".chapters article")) == len(exhibits)
    assert browser.execute_script("return document.documentElement.scrollHeight") < 2500
    assert text(browser, ".chapters summary").startswith("Kshemkalyani and Singhal")
    click(browser, "[data-by=failure]")
    assert text(browser, ".chapters summary").startswith("A message is delivered too early")
    find(browser, "input")[0].send_keys("toueg NEVER x-6b")
    assert [card.get_attribute("id") for card in find(browser, "article") if card.is_displayed()] == ["X-6b-rst"]
    find(browser, "input")[0].send_keys("?")
    assert text(browser, "[role=status]") == "No run has all of these words." and console_messages(browser) == []
