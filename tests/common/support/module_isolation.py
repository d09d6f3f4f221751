"""A pytest plugin that keeps a test file, and what it writes, out of `sys.modules` except while its own tests run.

For precede, each test file is a module of the user, which every job on a named file examines for edits. With all of
them imported, that would take longer than most tests.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

TEST_MODULE = re.compile(r"tests\.(?!cases\.|common\.)(\w+\.)*test_\w+")
IMPORT_OF_TEST_MODULE = re.compile(rb"^ *from [\w.]*\.(test_\w+) import", re.MULTILINE)


def pytest_collection_finish() -> None:
    """Remove the test files from `sys.modules`, except those from which another one imports."""
    files = {name: Path(sys.modules[name].__file__) for name in sys.modules if TEST_MODULE.fullmatch(name)}
    imported = {stem.decode() for file in files.values() for stem in IMPORT_OF_TEST_MODULE.findall(file.read_bytes())}
    for name, file in files.items():
        if file.stem not in imported:
            del sys.modules[name]


@pytest.fixture(autouse=True, scope="module")
def imported_test_module(request: pytest.FixtureRequest) -> Iterator[None]:
    """Put the running file back, since pickle, `inspect` and precede find a class's module by its name."""
    with pytest.MonkeyPatch.context() as patches:
        patches.setitem(sys.modules, request.module.__name__, request.module)
        yield


@pytest.fixture(autouse=True, scope="module")
def temporary_modules(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Forget the modules that a file's tests wrote and imported. A node keeps its own, and later tests reuse names."""
    known = set(sys.modules)
    yield
    for name in sys.modules.keys() - known:
        file = getattr(sys.modules[name], "__dict__", {}).get("__file__")
        if isinstance(file, str) and Path(file).is_relative_to(tmp_path_factory.getbasetemp()):
            del sys.modules[name]
