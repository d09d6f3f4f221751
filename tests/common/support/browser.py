"""Selenium helpers for tests of HTML pages, which run in Debian's headless Chromium."""

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

SIZE = (1400, 1000)
ARGUMENTS = (
    "--headless=new",
    "--no-sandbox",
    "--disable-dev-shm-usage",
    "--disable-gpu",
    "--disable-background-networking",
)


def unavailable_reason() -> str | None:
    """Return why no browser can be started here, or None if one can."""
    try:
        import selenium  # noqa: F401
    except ImportError:
        return "no selenium: pip install -e '.[test]' brings it"
    if not shutil.which("chromium") or not shutil.which("chromedriver"):
        return "no browser: apt-get install chromium chromium-driver brings one"
    return None


@contextmanager
def start_browser(size: tuple[int, int] = SIZE) -> Iterator[Any]:
    """Start a browser that logs console output and network requests."""
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service

    options = webdriver.ChromeOptions()
    options.binary_location = shutil.which("chromium") or ""
    for argument in (*ARGUMENTS, f"--window-size={size[0]},{size[1]}"):
        options.add_argument(argument)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
    driver = webdriver.Chrome(options=options, service=Service(shutil.which("chromedriver")))
    try:
        driver.set_page_load_timeout(60)
        _assert_answers(driver)
        yield driver
    finally:
        driver.quit()


def _assert_answers(driver: Any) -> None:
    """Assert that the browser runs scripts and keeps both logs, since tests take an empty log for a good sign."""
    address = "data:text/html,<script>console.error('probe')</script>"
    driver.get(address)
    assert any("probe" in message for message in console_messages(driver)), "the browser logs no console output"
    assert address in requested_urls(driver), "the browser logs no requests"


def console_messages(driver: Any) -> list[str]:
    """Return the console messages since the last call."""
    return [entry["message"] for entry in driver.get_log("browser")]


def requested_urls(driver: Any) -> list[str]:
    """Return the URLs requested since the last call."""
    messages = [json.loads(entry["message"])["message"] for entry in driver.get_log("performance")]
    return [m["params"]["request"]["url"] for m in messages if m["method"] == "Network.requestWillBeSent"]


def find(browser, selector):
    """Return the elements that match a CSS selector."""
    return browser.find_elements("css selector", selector)


def text(browser, selector):
    """Return the visible text of the first element that matches a CSS selector."""
    return browser.execute_script("return document.querySelector(arguments[0]).innerText", selector)


def press(browser, *keys):
    """Press keys, one after the other."""
    from selenium.webdriver.common.action_chains import ActionChains

    ActionChains(browser).send_keys(*keys).perform()


def drag_slider(browser, steps, then=""):
    """Move the slider to each of the steps, and then run the script `then` before any timer can fire."""
    drag = """
    const slider = document.querySelector("input[type=range]");
    document.body.style.display = "none";  // without the layout, the steps come as quickly as on a fast machine
    for (const step of arguments[0]) {
      slider.value = step;
      slider.dispatchEvent(new Event("input"));
    }
    document.body.style.display = "";
    """
    browser.execute_script(drag + then, steps)


def current_step(browser):
    """Return the number of the trace step that the page's slider selects."""
    return int(browser.execute_script("return document.querySelector('input[type=range]').value"))


def click(browser, selector):
    """Click the first element that matches a CSS selector. This also works inside an SVG."""
    browser.execute_script(
        "document.querySelector(arguments[0]).dispatchEvent(new MouseEvent('click', {bubbles: true}))", selector
    )


def fragment(browser):
    """Return the fragment of the page's URL, including the leading #."""
    return browser.execute_script("return location.hash")


def texts(browser, selector):
    """Return the text of every element that matches a CSS selector."""
    return browser.execute_script(
        "return [...document.querySelectorAll(arguments[0])].map((e) => e.textContent)", selector
    )


def click_button(browser, words):
    """Click the first button whose text starts with these words."""
    browser.find_element("xpath", f'//button[starts-with(normalize-space(.), "{words}")]').click()


def phone_screen(browser):
    """Emulate a screen that is 390 pixels wide, within the `with` block."""
    return emulate_screen(browser, 390, 844)


@contextmanager
def emulate_screen(browser, width, height):
    """Emulate a screen of this size in pixels, within the `with` block."""
    metrics = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
    browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
    try:
        yield
    finally:
        browser.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})


def overflows(browser, selector):
    """Return whether an element's content is wider than the element."""
    return browser.execute_script(
        "const e = document.querySelector(arguments[0]); return e.scrollWidth > e.clientWidth", selector
    )


def list_out_of_sight(browser, *selectors):
    """Return the selectors that match nothing, or an element of which the top or the bottom cannot be seen."""
    script = """const isSeen = (element) => {
        const { left, width, top, bottom } = element.getBoundingClientRect();
        return [top + 2, bottom - 2].every((y) => element.contains(document.elementFromPoint(left + width / 2, y))); };
    return arguments[0].filter((one) => !document.querySelector(one)
        || ![...document.querySelectorAll(one)].every(isSeen));"""
    return browser.execute_script(script, selectors)
