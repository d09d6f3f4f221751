"""Tests of the layering: a package imports only earlier packages, and there are no import cycles."""

import ast
import re
from functools import cache
from pathlib import Path

import networkx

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


def package_of(module):
    return module.split(".")[2]


@cache
def package_order():
    """Return the packages in the order of the manual's table."""
    section = (ROOT / "checker/README.md").read_text().split("## Rooms\n")[1].split("\n## ")[0]
    cells = [line.split("|")[1] for line in section.splitlines() if line.startswith("| `")]
    return re.findall(r"`(\w+)(?:\.py|/)`", " ".join(cells))


def test_the_manual_lists_every_package_once():
    assert sorted(package_order()) == sorted({package_of(name) for name in MODULES if name.startswith(CHECKER)})


def test_a_package_imports_only_earlier_packages():
    inside = [(name, other) for name, other in import_edges() if name.startswith(CHECKER) and other.startswith(CHECKER)]
    assert len(inside) > 1000
    assert [
        (a, b) for a, b in inside if package_order().index(package_of(b)) > package_order().index(package_of(a))
    ] == []


def test_there_are_no_import_cycles():
    groups = networkx.strongly_connected_components(networkx.DiGraph(import_edges()))
    assert [group for group in groups if len(group) > 1] == []


def test_no_source_imports_a_module_by_its_old_name():
    assert [(name, other) for name, other in import_edges() if other not in MODULES] == []


def test_models_and_proofs_never_import_the_checker():
    used = {(name.split(".")[1], other.split(".")[1]) for name, other in import_edges()}
    assert {(a, b) for a, b in used if a != b} - {("proofs", "models")} == {
        ("checker", "models"),
        ("checker", "proofs"),
    }


def test_the_checker_reaches_the_proofs_in_few_places():
    users = {name for name, other in import_edges() if name.startswith(CHECKER) and other.startswith("precede.proofs")}
    allowed = ("symbolic.", "verdicts.solving", "verdicts.keeping")
    assert [name for name in users if not name.removeprefix(CHECKER).startswith(allowed)] == []


LOADER = {
    f"{CHECKER}engine.{name}"
    for name in ("compiled", "compiler", "native", "origins", "packaged", "ahead", "prefetching", "bounds_checks")
}


def test_only_the_kernel_builder_goes_past_the_interface_of_the_native_loader():
    used = {other for name, other in import_edges() if name not in LOADER and not name.startswith(f"{CHECKER}building")}
    assert used & LOADER == {f"{CHECKER}engine.compiled"}


def test_the_native_loader_imports_only_the_foundation():
    used = {other for name, other in import_edges() if name in LOADER} - LOADER
    assert used <= {CHECKER + name for name in ("errors", "files", "portable", "clock", "hooks")}


def test_only_the_native_loader_imports_numba_and_llvmlite():
    users = {
        name
        for name, path in MODULES.items()
        if re.search(r"^\s*(from|import) (numba|llvmlite)\b", path.read_text(), re.MULTILINE)
    }
    assert users and users <= LOADER
