"""Pytest configuration: selection of slow tests, and the shared browser and Spark session.

Slow tests have the mark `sweep`. `@pytest.mark.sweep` marks a whole test; `@pytest.mark.sweep("ID")` and
`pytest.param(..., marks=pytest.mark.sweep)` mark one case. Marked tests run with `pytest -m sweep`, and whenever they
are named: `pytest PATH::TEST`. Shared helpers are in the folder `common`.
"""

from __future__ import annotations

import compileall
import os
import signal
from collections.abc import Iterable, Iterator
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from precede.checker.core.bounds import Bounds
from tests.common.support import shared_spark
from tests.common.support.browser import start_browser, unavailable_reason

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

os.environ.setdefault("JDK_JAVA_OPTIONS", "-XX:TieredStopAtLevel=1")
"""Java processes of tests are short: compiling their code twice takes a third of their time."""

signal.signal(signal.SIGINT, signal.default_int_handler)
"""Commands that are started in the background ignore Ctrl-C, and so would all that tests start."""

DEFAULT_MARK_EXPRESSION = "not sweep"
"""The mark expression that pyproject.toml sets."""
SIZE_FIELDS = ("processes", "sends")


def pytest_configure() -> None:
    """Compile the sources once. With PYTHONDONTWRITEBYTECODE each command that a test starts would do it again."""
    compileall.compile_dir(Path(__file__).parent.parent / "checker", quiet=2)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Apply `sweep` marks that name case ids, and keep slow tests that the command line names."""
    _restrict_marks_to_cases(items)
    named = [argument for argument in config.args if "::" in argument]
    if named and config.option.markexpr == DEFAULT_MARK_EXPRESSION:
        folder = config.invocation_params.dir
        deselected = [item for item in items if item.get_closest_marker("sweep") and not _is_named(item, named, folder)]
        config.option.markexpr = ""
        config.hook.pytest_deselected(items=deselected)
        items[:] = [item for item in items if item not in deselected]


def pytest_make_parametrize_id(val: object) -> str | None:
    """Return a readable test id for `Bounds`, such as "processes=3, sends=2, channel=fifo"."""
    if not isinstance(val, Bounds):
        return None
    values = {field.name: (getattr(val, field.name), field.default) for field in fields(val)}
    id_fields = {name: value for name, (value, default) in values.items() if value != default or name in SIZE_FIELDS}
    return ", ".join(f"{name}={value}" for name, value in id_fields.items())


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> shared_spark.Scheduling:
    """Return the scheduler that puts all tests of the shared Spark session on one worker."""
    return shared_spark.Scheduling(config, log)


@pytest.fixture(scope="module")
def spark(tmp_path_factory: pytest.TempPathFactory) -> SparkSession:
    """The shared Spark session, for the test files listed in `shared_spark`."""
    return shared_spark.session(tmp_path_factory.mktemp("default"), tmp_path_factory.getbasetemp())


def pytest_runtest_setup(item: pytest.Item) -> None:
    """End the shared session before tests that do not share it."""
    if item.path.name not in shared_spark.FILES:
        shared_spark.end()


def pytest_sessionfinish() -> None:
    """End the shared session."""
    shared_spark.end()


@pytest.fixture(scope="session")
def browser() -> Iterator[Any]:
    """One browser for all tests of pages; they are skipped where there is none."""
    reason = unavailable_reason()
    if reason:
        pytest.skip(reason)
    with start_browser() as driver:
        yield driver


def _restrict_marks_to_cases(items: Iterable[pytest.Item]) -> None:
    """Remove `sweep("ID")` from the cases that it does not name. An unknown id is an error."""
    cases: dict[str, set[str]] = {}
    marks: dict[str, set[str]] = {}
    for item in items:
        test, _, case = item.nodeid.partition("[")
        cases.setdefault(test, set()).add(case[:-1])
        for mark in [mark for mark in item.own_markers if mark.name == "sweep" and mark.args]:
            marks.setdefault(test, set()).update(mark.args)
            if case[:-1] not in mark.args:
                item.own_markers.remove(mark)
    unknown_ids = sorted(f"{test}[{case}]" for test, named in marks.items() for case in named - cases[test])
    if unknown_ids and all(len(cases[test]) > 1 for test in marks):
        raise pytest.UsageError(f"marks name cases that are not there: {', '.join(unknown_ids)}")


def _is_named(item: pytest.Item, named: Iterable[str], folder: Path) -> bool:
    """Whether an argument of the command such as PATH::TEST names the test."""
    name = item.nodeid.partition("::")[2]
    for argument in named:
        path, _, test = argument.partition("::")
        if (folder / path).resolve() == item.path and (name == test or name.startswith((f"{test}[", f"{test}::"))):
            return True
    return False
