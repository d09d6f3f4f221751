"""Rules on imports beyond the layers, which import-linter checks (pyproject.toml): cycles and dynamic imports."""

import ast
import re
import subprocess
import sys
import tomllib
from functools import cache
from pathlib import Path

import networkx
import pytest

ROOT = Path(__file__).parent.parent
CHECKER = "precede.checker."
MODULES = {
    ".".join(("precede", *path.relative_to(ROOT).with_suffix("").parts)).removesuffix(".__init__"): path
    for folder in ("models", "checker", "proofs")
    for path in (ROOT / folder).rglob("*.py")
}


def find_imports(path):
    """Yield the modules that a file imports: at its top, inside functions, and for types only."""
    package = ["precede", *path.parent.relative_to(ROOT).parts]
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            above = package[: len(package) - node.level + 1] if node.level else []
            base = ".".join(filter(None, [*above, node.module]))
            yield from (f"{base}.{alias.name}" if f"{base}.{alias.name}" in MODULES else base for alias in node.names)


@cache
def import_edges():
    pairs = {(name, other) for name, path in MODULES.items() for other in find_imports(path)}
    return sorted((name, other) for name, other in pairs if other.startswith("precede.") and other != name)


def test_every_package_has_a_layer_in_the_contract():
    contract = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"]["contracts"][0]
    layers = [name for row in reversed(contract["layers"]) for name in row.split(" | ")]
    assert {path.parent.name for path in ROOT.glob("checker/*/__init__.py")} == {*layers, "entrance"}
    assert [path.name for path in ROOT.glob("checker/*.py")] == ["__init__.py"]


def test_no_dynamic_import_goes_around_the_layers():
    """Only the listed modules import dynamically. Each imports from its own package, from a lower layer, or a module
    named by a user. `core.claims` looks up the papers' claims by name."""
    dynamic = re.compile(r"\b(import_module|__import__)\(")
    assert {name.removeprefix(CHECKER) for name, path in MODULES.items() if dynamic.search(path.read_text())} == {
        "precede.models.catalog", "entrance",
        "programs.injected.precede_host", "programs.injected.sitecustomize", "replicas.wrappers.runner", "core.claims",
        "replicas.wrappers.report_recorder", "benchmarks.plain_checker", "spark.shipping", "spark.worker_setup",
        "imports.files", "cli",
    }  # fmt: skip


@pytest.mark.slow
@pytest.mark.every_change
def test_there_are_no_import_cycles():
    groups = networkx.strongly_connected_components(networkx.DiGraph(import_edges()))
    assert [group for group in groups if len(group) > 1] == []


def test_the_checker_reaches_the_proofs_in_few_places():
    users = {name for name, other in import_edges() if name.startswith(CHECKER) and other.startswith("precede.proofs")}
    allowed = ("prover.", "papers.proof_tasks", "papers.dependencies", "entrance")  # the last passes in callbacks
    assert [name for name in users if not name.removeprefix(CHECKER).startswith(allowed)] == []


NOT_FOR_A_CHECK_THAT_HOLDS = (
    "core.trace.file", "core.trace.recorder", "core.explanation",
    "search.directed.shrinking", "search.explicit.reduction.reduced_search",
    "search.explicit.searches.hash_compaction", "search.explicit.symmetry.process_symmetry", "precede.models.wrapped",
    "analyses", "audit", "output", "papers", "programs", "prover", "replicas", "runtime", "simulation", "spark", "tlc",
)  # fmt: skip


@pytest.mark.external
def test_a_small_check_imports_neither_other_jobs_nor_what_only_a_violation_or_a_large_search_needs():
    code = "import sys, precede.checker.cli as c; assert c.run(['check', 'bss']) == 0; print(*sys.modules)"
    words = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    loaded = {word.removeprefix(CHECKER) for word in words if word.startswith("precede.")}
    assert set(NOT_FOR_A_CHECK_THAT_HOLDS) <= {name.removeprefix(CHECKER) for name in MODULES}
    assert "search.beyond" in loaded and loaded.isdisjoint(NOT_FOR_A_CHECK_THAT_HOLDS)


LOADER = {name for name in MODULES if name.startswith(f"{CHECKER}support.native.")}
"""The modules of the native loader, which compiles and loads kernels (compiled functions)."""


def test_no_module_goes_past_the_interface_of_the_native_loader():
    used = {other for name, other in import_edges() if name not in LOADER}
    assert used & LOADER <= {f"{CHECKER}support.native.kernels", f"{CHECKER}support.native.arrays"}


def test_the_native_loader_imports_only_the_foundation():
    used = {other for name, other in import_edges() if name in LOADER} - LOADER
    assert used <= {f"{CHECKER}support.{name}" for name in ("errors", "files", "portable", "clock", "hooks")}


def test_only_the_native_loader_imports_numba_and_llvmlite():
    users = {
        name
        for name, path in MODULES.items()
        if re.search(r"^\s*(from|import) (numba|llvmlite)\b", path.read_text(), re.MULTILINE)
    }
    assert users and users <= LOADER
