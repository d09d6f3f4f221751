"""Tests that signal handlers, timers and child processes are each handled in one place."""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
SUPERVISOR = "checker/cli/supervisor.py"
OWNERS = {
    r"signal\.(signal|setitimer|alarm|set_wakeup_fd|pthread_sigmask)": {"checker/support/signals.py", SUPERVISOR},
    r"subprocess(\..*)?|os\.(system|popen|killpg|posix_spawnp?|spawn\w+)": {"checker/support/subprocesses.py"},
    r"os\.fork|multiprocessing(\..*)?|.*\.ProcessPoolExecutor": {"checker/support/process_pool.py", SUPERVISOR},
}
"""For a pattern of qualified names, the files that use them."""
SCRIPTS = re.compile(r"/programs/(examples|injected)/|/replicas/wrappers/|/programs/control\.py|/replica_script\.py")
"""Code that runs on its own, as a user's program or in front of one."""


def find_qualified_names(source):
    """Return the modules and members that some code imports or uses, such as "os" and "os.fork"."""
    nodes = [*ast.walk(ast.parse(source))]
    imports = [alias for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    modules = {alias.asname or alias.name: alias.name for alias in imports}
    names = set(modules.values())
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and not node.level:
            names |= {f"{node.module}.{alias.name}" for alias in node.names}
        elif isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name) and node.value.id in modules:
            names.add(f"{modules[node.value.id]}.{node.attr}")
    return names


@pytest.fixture(scope="module")
def names_by_file():
    paths = [path for folder in ("checker", "proofs", "models") for path in (ROOT / folder).rglob("*.py")]
    sources = {path.relative_to(ROOT).as_posix(): path.read_text(encoding="utf-8") for path in paths}
    # Parsing every file would take seconds.
    relevant = re.compile(r"^\s*(import|from) (os|signal|subprocess|multiprocessing|concurrent)\b", re.MULTILINE)
    return {
        file: find_qualified_names(source)
        for file, source in sources.items()
        if relevant.search(source) and not SCRIPTS.search(file)
    }


@pytest.mark.parametrize("pattern", OWNERS, ids=["signals", "programs", "workers"])
def test_only_the_owner_uses_a_mechanism(pattern, names_by_file):
    users = {file for file, names in names_by_file.items() if any(re.fullmatch(pattern, name) for name in names)}
    assert users == OWNERS[pattern]
