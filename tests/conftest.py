"""Pytest configuration: selection of slow tests, and the shared browser and Spark session.

A long test has one of the marks `slow`, `external` and `fuzz`, and with it the mark `sweep`. A test whose recorded
duration is long gets `slow` by itself (`tests.common.support.tiers`). `@pytest.mark.slow` marks a whole test;
`@pytest.mark.slow("ID")` and `pytest.param(..., marks=pytest.mark.slow)` mark one case. Marked tests run with `pytest
-m sweep`, and whenever they are named: `pytest PATH::TEST`. Shared code is in the package `tests.common`.
"""

import atexit
import compileall
import gc
import os
import re
import shutil
import signal
import sys
import tempfile
from collections.abc import Generator, Iterable, Iterator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import fields
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

pytest.register_assert_rewrite("tests.common")  # before its first import, so that its assertions show their values

from precede.checker.core.bounds import Bounds  # noqa: E402
from precede.checker.core.problem import Problem  # noqa: E402
from precede.checker.search.beyond.sampling import Sampling  # noqa: E402
from tests.common.support import java, module_isolation, platforms, released, sampling, shared_spark, tiers  # noqa: E402
from tests.common.support.browser import console_messages, start_browser, unavailable_reason  # noqa: E402

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

JAVA_OPTIONS = (
    "-XX:TieredStopAtLevel=1",  # compiling their code twice takes a third of their time
    "-XX:ReservedCodeCacheSize=240m",  # the usual size: the option above leaves 48 MB, and a few audits need 37
    "-XX:+UnlockDiagnosticVMOptions",
    "-XX:-BytecodeVerificationRemote",  # each start would verify the same classes of Spark or TLC again
)
"""For the Java processes of tests, which are many and short."""

os.environ.setdefault("JDK_JAVA_OPTIONS", " ".join(JAVA_OPTIONS))
os.environ["PRECEDE_GITHUB_API"] = "none:"  # no test may download from the real host
os.environ["PRECEDE_SECRET_DIR"] = tempfile.mkdtemp(prefix="precede-secret-")  # and no node may write to the real home
atexit.register(shutil.rmtree, os.environ["PRECEDE_SECRET_DIR"], ignore_errors=True)

signal.signal(signal.SIGINT, signal.default_int_handler)
"""Commands that are started in the background ignore Ctrl-C, and so would all that tests start."""

gc.set_threshold(50_000)
"""Most tests call precede in this process. Collect young objects as seldom as its command does, which saves time."""

if os.name == "nt":
    platforms.use_utf_8()
    platforms.refuse_symbolic_links()

DEFAULT_MARK_EXPRESSION = "not sweep"
"""The mark expression that pyproject.toml sets."""
SWEEP_KINDS = ("slow", "external", "fuzz")
CASE_MARKS = (*SWEEP_KINDS, "sweep", "every_change")
"""The marks that can name the ids of cases."""
SIZE_FIELDS = ("processes", "sends")


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    """Add our plugins, --shard and --validate-json."""
    pluginmanager.register(tiers)
    pluginmanager.register(sampling)
    pluginmanager.register(platforms)
    pluginmanager.register(java)
    pluginmanager.register(module_isolation)
    parser.addoption("--validate-json", action="store_true", help="validate every JSON document that a test builds")
    parser.addoption("--shard", metavar="K/N", help="run only the K-th of N parts of the selected tests")


def pytest_configure() -> None:
    """Compile the sources once. With PYTHONDONTWRITEBYTECODE each command that a test starts would do it again."""
    for folder in ("checker", "models", "proofs"):
        compileall.compile_dir(Path(__file__).parent.parent / folder, quiet=2)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Apply marks that name case ids, draw samples, select a shard, and keep long tests that the command line names."""
    tiers.note_stale_ids(config, items)
    _restrict_marks_to_cases(items)
    for item in items:
        if any(map(item.get_closest_marker, SWEEP_KINDS)):
            item.add_marker("sweep")
        elif item.get_closest_marker("sweep"):
            item.add_marker("slow")  # so that the three kinds together are always the whole sweep
    sampling.select_samples(config, items)
    tiers.mark_long_tests(items)
    if shard := config.getoption("--shard"):
        _select_shard(config, items, shard)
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


def _open_no_samples(problem: Problem, **options: Any) -> AbstractContextManager[Sampling]:
    empty = Sampling(problem, **options)
    empty._sizes = []
    return nullcontext(empty)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    """Unless a test has the mark `samples`, let this process take no samples but those that test a finished proof.

    They cost a second or two each time, and would find the planted bugs that test an engine or the prover. This is no
    fixture, so that it also covers those of a wider scope.
    """
    with pytest.MonkeyPatch.context() as patches:
        # What a command prints must not depend on the speed of the machine.
        patches.setattr("precede.checker.support.progress.QUIET_SECONDS", float("inf"))
        patches.setattr("precede.checker.api.beyond_bound.QUIET_SECONDS", float("inf"))
        if not item.get_closest_marker("samples"):
            patches.setattr("precede.checker.search.beyond.sampling.open_sampling", _open_no_samples)
            patches.setattr("precede.checker.prover.invariants.searches.Searches.take_short_samples", lambda _: None)
            patches.setattr("precede.checker.replicas.check.ReplicaOptions.widen_beyond_bound", lambda *_: None)
        return (yield)


@pytest.fixture(autouse=True)
def validate_json(request: pytest.FixtureRequest) -> Iterator[None]:
    """With --validate-json, fail a test in whose process a document was built that breaks its strict schema."""
    if not request.config.getoption("--validate-json"):
        yield
        return
    from tests.common.support.json_validation import record_schema_errors

    with pytest.MonkeyPatch.context() as patches:
        errors = record_schema_errors(patches)
        yield
    assert not errors, "\n".join(sorted(set(errors)))


@pytest.fixture
def own_imports(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Forget the modules that a model has imported from beside it. Another folder may have some of the same names."""
    known_folders = list(sys.path)
    monkeypatch.setattr(sys, "path", list(known_folders))
    yield
    added = {Path(folder) for folder in sys.path if folder not in known_folders}
    for name, module in list(sys.modules.items()):
        file = getattr(module, "__dict__", {}).get("__file__")
        if isinstance(file, str) and Path(file).parent in added:
            del sys.modules[name]


@pytest.fixture(scope="session")
def exploration(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder of `precede explore ks --sends 2`, as release 0.5 wrote it. Tests must not change it."""
    return released.unpack_folders("0.5-90b4871", tmp_path_factory.mktemp("released")) / "explore"


@pytest.fixture(scope="module")
def spark(tmp_path_factory: pytest.TempPathFactory) -> SparkSession:
    """The shared Spark session, for the test files listed in `shared_spark`."""
    java.require_java_for_spark()
    return shared_spark.session(tmp_path_factory.mktemp("default"), tmp_path_factory.getbasetemp())


def pytest_runtest_setup(item: pytest.Item) -> None:
    """End the shared session before tests that do not share it."""
    if item.path.name not in shared_spark.FILES:
        shared_spark.end()


def pytest_sessionfinish() -> None:
    """End the shared session, and free the tests' garbage before the five seconds that xdist gives a worker to exit."""
    shared_spark.end()
    gc.collect()
    gc.freeze()


@pytest.fixture(scope="session")
def shared_browser() -> Iterator[Any]:
    """One browser for all tests of pages; they are skipped where there is none."""
    reason = unavailable_reason()
    if reason:
        pytest.skip(reason)
    with start_browser() as driver:
        yield driver


@pytest.fixture
def browser(shared_browser: Any) -> Any:
    """The shared browser, without the console messages of earlier tests."""
    console_messages(shared_browser)
    return shared_browser


def _restrict_marks_to_cases(items: Iterable[pytest.Item]) -> None:
    """Remove a mark such as `slow("ID")` from the cases that it does not name. An unknown id is an error."""
    cases: dict[str, set[str]] = {}
    marks: dict[str, set[str]] = {}
    for item in items:
        test, _, case = item.nodeid.partition("[")
        cases.setdefault(test, set()).add(case[:-1])
        for mark in [mark for mark in item.own_markers if mark.name in CASE_MARKS and mark.args]:
            marks.setdefault(test, set()).update(mark.args)
            if case[:-1] not in mark.args:
                item.own_markers.remove(mark)
    unknown_ids = sorted(f"{test}[{case}]" for test, named in marks.items() for case in named - cases[test])
    if unknown_ids and all(len(cases[test]) > 1 for test in marks):
        raise pytest.UsageError(f"marks name cases that are not there: {', '.join(unknown_ids)}")


def _select_shard(config: pytest.Config, items: list[pytest.Item], shard: str) -> None:
    """Keep the tests of shard "K/N". A hash of the id spreads the cases of a long test over all shards."""
    match = re.fullmatch(r"(\d+)/(\d+)", shard)
    if match is None or not 1 <= int(match[1]) <= int(match[2]):
        raise pytest.UsageError(f"--shard {shard}: write K/N, with K from 1 to N")
    is_kept = {item: tiers.find_shard(item.nodeid, int(match[2])) == int(match[1]) for item in items}
    config.hook.pytest_deselected(items=[item for item in items if not is_kept[item]])
    items[:] = [item for item in items if is_kept[item]]


def _is_named(item: pytest.Item, named: Iterable[str], folder: Path) -> bool:
    """Whether an argument of the command such as PATH::TEST names the test."""
    name = item.nodeid.partition("::")[2]
    for argument in named:
        path, _, test = argument.partition("::")
        if (folder / path).resolve() == item.path and (name == test or name.startswith((f"{test}[", f"{test}::"))):
            return True
    return False
