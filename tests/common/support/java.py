"""Gives the tests the Java that precede chooses, and is a pytest plugin that skips those for which there is none."""

import os
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest

from precede.checker.spark.installation import choose_java_variables, find_java_need
from precede.checker.support import java_choice
from precede.checker.support.hooks import java_installers
from precede.checker.support.java import select_jar
from precede.checker.support.java_choice import INSTALL_COMMAND, has_suitable_java
from .platforms import write_shell_script

NO_JAVA = f"no suitable Java here: `{INSTALL_COMMAND}` installs one"
CAN_RUN_TLC = has_suitable_java(select_jar().java_need)
CAN_RUN_SPARK = has_suitable_java(find_java_need())

needs_java = pytest.mark.skipif(not CAN_RUN_TLC, reason=NO_JAVA)

_unmet_needs: list[str] = []
"""What precede has said in this process, during the running test, when it found no Java."""


def pytest_configure() -> None:
    """Put the chosen Java on the path, for the tests that start it themselves or that use another cache."""
    if CAN_RUN_SPARK:
        os.environ.update(choose_java_variables())


def require_java_for_spark() -> None:
    """Skip the test if Spark cannot start."""
    if not CAN_RUN_SPARK:
        pytest.skip(NO_JAVA)


def write_fake_java(file: Path, commands: str = "", version: str = "17.0.2") -> None:
    """Write a script that tells this version when asked, and else runs the shell commands."""
    file.parent.mkdir(parents=True, exist_ok=True)
    answer = f"echo 'openjdk full version \"{version}\"' >&2; exit"
    write_shell_script(file, f'if [ "$1" = -fullversion ]; then {answer}; fi\n{commands}')


@pytest.fixture
def without_java(monkeypatch: pytest.MonkeyPatch) -> None:
    """Hide every Java from this process."""
    monkeypatch.setenv("PATH", "")
    monkeypatch.delenv("JAVA_HOME", raising=False)
    monkeypatch.setattr(java_choice, "find_install_folder", lambda: None)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol() -> Iterator[None]:
    """Note where a test needs a Java that is missing, since its own assertion may see only an exit code."""
    _unmet_needs.clear()
    java_installers[:] = [_unmet_needs.append]
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """On a machine without a suitable Java, skip a test that has failed after precede asked for one."""
    report = yield
    if report.failed and not (CAN_RUN_TLC and CAN_RUN_SPARK):
        text = report.longreprtext + report.capstdout + report.capstderr
        if _unmet_needs or "Java was found" in text:
            report.outcome = "skipped"
            report.longrepr = str(item.path), (item.location[1] or 0) + 1, f"Skipped: {NO_JAVA}"
    return report
