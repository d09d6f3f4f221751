"""Browser test of the HTML report of an audit: each violation links to its run, and names from the log are escaped."""

import json

import pytest

from precede.checker.cli import run
from tests.common.fixtures.audit_logs import TRIANGLE, write_log
from tests.common.support.accessibility import find_barriers
from tests.common.support.browser import console_messages, find, overflows, phone_screen, text


def test_each_violation_has_its_run_and_markup_stays_text(browser, tmp_path):
    from selenium.webdriver.support.wait import WebDriverWait

    second = TRIANGLE.replace('"m1', '"order').replace('"m2', '"charge').replace('"m3', '"invoice')
    log = write_log(tmp_path, (TRIANGLE + second).replace('"c"', json.dumps("</script><img src=x>")))
    assert run(["audit", str(log), "--html", str(tmp_path / "page.html")]) == 12
    browser.get((tmp_path / "page.html").as_uri())
    assert text(browser, ".audit h1").startswith("violated: m3 was delivered at </script><img src=x> before m1")
    assert "`" not in text(browser, ".audit")
    _, link = find(browser, ".audit a")
    link.click()
    WebDriverWait(browser, 60).until(lambda _: browser.title.startswith("invoice was delivered"))
    assert "invoice" in text(browser, ".narration") and "process 1" not in text(browser, "body").lower()
    (picture,) = find(browser, "img")
    assert picture.get_attribute("naturalWidth") != "0" and picture.rect["y"] < 200  # on the first screen
    assert picture.get_attribute("src").startswith("data:image/svg+xml") and console_messages(browser) == []
    with phone_screen(browser):
        assert picture.rect["width"] < 400 and not overflows(browser, "html")
    for theme in ("light", "dark"):
        browser.execute_script("document.documentElement.dataset.theme = arguments[0]", theme)
        assert ("invert" in picture.value_of_css_property("filter")) == (theme == "dark")


@pytest.mark.external
@pytest.mark.parametrize("lines", [1, None], ids=["without a run", "with a run"])
def test_the_report_has_one_main_landmark(browser, tmp_path, lines):
    log = write_log(tmp_path, "".join(TRIANGLE.splitlines(keepends=True)[:lines]))
    run(["audit", str(log), "--html", str(tmp_path / "page.html")])
    browser.get((tmp_path / "page.html").as_uri())
    assert len(find(browser, "main")) == 1 and find_barriers(browser) == []
