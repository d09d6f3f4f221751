"""Every kernel of the project has type annotations, and takes its tables as named tuples instead of one by one."""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

from precede.checker import support

CHECKER = Path(support.__file__).resolve().parents[1]
DECORATORS = {"kernel", "inlined", "kernel_helper"}
MAX_PARAMETERS = 9


def find_kernels(source: str) -> Iterator[ast.FunctionDef]:
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.FunctionDef) and DECORATORS & set(map(ast.unparse, node.decorator_list)):
            yield node


def list_faults(kernel: ast.FunctionDef) -> list[str]:
    """Return the rules that a kernel breaks. `Any` would let mypy check nothing, so it counts as no annotation."""
    annotations = {parameter.arg: parameter.annotation for parameter in kernel.args.args} | {"result": kernel.returns}
    faults = [f"{name} has no type" for name, kind in annotations.items() if not kind or ast.unparse(kind) == "Any"]
    if len(kernel.args.args) > MAX_PARAMETERS:
        faults.append(f"{len(kernel.args.args)} parameters")
    return faults


def list_project_kernels() -> list[tuple[str, ast.FunctionDef]]:
    sources = {path.relative_to(CHECKER).as_posix(): path.read_text("utf-8") for path in CHECKER.rglob("*.py")}
    with_kernels = {name: text for name, text in sources.items() if any(f"@{word}\n" in text for word in DECORATORS)}
    return [(name, kernel) for name, text in with_kernels.items() for kernel in find_kernels(text)]


def test_every_kernel_has_types_and_few_parameters() -> None:
    kernels = list_project_kernels()
    assert {name.partition("/")[0] for name, _ in kernels} >= {"audit", "search", "simulation", "spark"}
    assert [f"{name}: {kernel.name}: {fault}" for name, kernel in kernels for fault in list_faults(kernel)] == []


@pytest.mark.parametrize(
    ("signature", "faults"),
    [
        ("(a: int) -> None", []),
        ("(a, b: Any)", ["a has no type", "b has no type", "result has no type"]),
        (f"({', '.join(f'{name}: int' for name in 'abcdefghij')}) -> None", ["10 parameters"]),
    ],
)
def test_a_kernel_that_breaks_a_rule_is_found(signature: str, faults: list[str]) -> None:
    (kernel,) = find_kernels(f"@inlined\ndef f{signature}: pass")
    assert list_faults(kernel) == faults
