"""Generates and loads mutants of the transition systems of the manual proofs.

A mutant changes one expression in the functions that define the transitions: it drops or negates a conjunct, flips a
comparison, fixes a branch of `If`, swaps an argument or field for another, omits an update, or adds 1 to a number.
"""

import ast
import re
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache
from importlib import import_module
from itertools import takewhile
from pathlib import Path
from types import ModuleType

import precede.proofs

PACKAGE = "precede.proofs"
PROOFS_FOLDER = Path(precede.proofs.__file__).parent
FILES = {
    path.stem: path
    for path in PROOFS_FOLDER.rglob("*.py")
    if path.stem != "__init__" and path.parent != PROOFS_FOLDER / "bounded"
}
"""The source of each module of the hand-written proofs, by its name without the package."""
THEOREMS_START = "S = arbitrary("
"""The start of the statement that ends the transition system of a module. The theorems after it are not mutated."""
NON_TRANSITION_FUNCTIONS = ("initial", "facts", "invariant", "lemmas", "some_registers")
"""Functions that define states or invariants rather than transitions. They are not mutated."""
FIXED_ARGUMENTS = frozenset(
    {"s", "steps", "variant", "pasts", "recorded", "order", "groups", "sends", "reset", "count", "in_PREV"}
)
"""Arguments that are neither processes nor messages nor relations."""
OPERATOR_MUTATIONS = {
    ast.Eq: (ast.NotEq,), ast.NotEq: (ast.Eq,), ast.GtE: (ast.Gt, ast.LtE), ast.Gt: (ast.GtE, ast.Lt),
    ast.LtE: (ast.Lt, ast.GtE), ast.Lt: (ast.LtE, ast.Gt), ast.Add: (ast.Sub,), ast.Sub: (ast.Add,),
}  # fmt: skip
DUAL_CONNECTIVES = {"And": "Or", "Or": "And", "ForAll": "Exists", "Exists": "ForAll"}
SYMMETRIC = ("And", "Or", "larger", "Distinct")


@dataclass(frozen=True)
class Mutant:
    """A module with one change: its name, such as "bss.snd: i -> a (2)", and the changed source."""

    module: str
    name: str
    source: str = field(repr=False)

    def __str__(self) -> str:
        return self.name


def mutants(module: str) -> Iterator[Mutant]:
    """Yield all mutants of a module. Equal changes at several places of a function are numbered from the second on."""
    source = FILES[module].read_text()
    tree, counts = ast.parse(source), Counter[str]()
    fields = {
        item.target.id
        for one in tree.body if isinstance(one, ast.ClassDef)
        for item in one.body if isinstance(item, ast.AnnAssign) and isinstance(item.target, ast.Name)
    }  # fmt: skip
    for one in takewhile(lambda node: not ast.unparse(node).startswith(THEOREMS_START), tree.body):
        parts = one.body if isinstance(one, ast.ClassDef) else [one]
        for part in parts:
            if isinstance(part, ast.FunctionDef) and part.name not in NON_TRANSITION_FUNCTIONS:
                for node, new in _changes(part, fields):
                    name = f"{module}.{part.name}: {ast.unparse(node)} -> {new}"
                    counts[name] += 1
                    number = f" ({counts[name]})" if counts[name] > 1 else ""
                    yield Mutant(module, name + number, _replace_node(source, node, new))


def _changes(function: ast.FunctionDef, fields: set[str]) -> Iterator[tuple[ast.expr, str]]:
    """Yield each expression of the function with each distinct text that may replace it."""
    for node, names in _expressions(function):
        texts = dict.fromkeys(map(ast.unparse, _mutate_expression(node, names, fields)))
        texts.pop(ast.unparse(node), None)
        yield from ((node, text) for text in texts)


def _expressions(function: ast.FunctionDef) -> Iterator[tuple[ast.expr, frozenset[str]]]:
    """Yield the body's expressions with the variables in scope, skipping types, defaults and labels."""

    def visit(node: ast.AST, names: frozenset[str]) -> Iterator[tuple[ast.expr, frozenset[str]]]:
        if isinstance(node, ast.FunctionDef | ast.Lambda):
            names = names | {arg.arg for arg in node.args.args}
            for part in node.body if isinstance(node, ast.FunctionDef) else [node.body]:
                yield from visit(part, names)
            return
        if isinstance(node, ast.expr):
            yield node, names
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "steps":
            children: list[ast.AST] = [node.args[1]]
        elif isinstance(node, ast.Call):
            children = [*([node.func] if isinstance(node.func, ast.Attribute) else []), *node.args]
            children += node.keywords
        elif isinstance(node, ast.AnnAssign):
            children = [node.value] if node.value else []
        elif isinstance(node, ast.If):
            children = [*node.body, *node.orelse]
        else:
            children = list(ast.iter_child_nodes(node))
        for child in children:
            yield from visit(child, names)

    return visit(function, frozenset())


def _mutate_expression(node: ast.expr, names: frozenset[str], fields: set[str]) -> Iterator[ast.expr]:
    """Yield every variant of the node with one mutation."""
    if isinstance(node, ast.Call):
        yield from _mutate_call(node)
    elif isinstance(node, ast.Compare) and len(node.ops) == 1 and type(node.ops[0]) in OPERATOR_MUTATIONS:
        if not isinstance(node.comparators[0], ast.Constant) or not isinstance(node.comparators[0].value, str):
            for new_operator in OPERATOR_MUTATIONS[type(node.ops[0])]:
                yield ast.Compare(node.left, [new_operator()], node.comparators)
    elif isinstance(node, ast.BinOp) and type(node.op) in OPERATOR_MUTATIONS:
        yield from (
            ast.BinOp(node.left, new_operator(), node.right) for new_operator in OPERATOR_MUTATIONS[type(node.op)]
        )
        yield node.left
    elif isinstance(node, ast.Constant) and type(node.value) is int:
        yield ast.Constant(node.value + 1)
    elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load) and node.id in names:
        if node.id not in FIXED_ARGUMENTS:
            yield from (ast.Name(other, ast.Load()) for other in sorted(names - FIXED_ARGUMENTS - {node.id}))
    elif isinstance(node, ast.Attribute) and node.attr in fields:
        yield from (ast.Attribute(node.value, other, ast.Load()) for other in sorted(fields - {node.attr}))


def _mutate_call(node: ast.Call) -> Iterator[ast.expr]:
    """Yield every variant of a call with one mutation: another connective, or a dropped, negated or swapped
    argument."""
    name = node.func.id if isinstance(node.func, ast.Name) else ""
    args = node.args
    if any(isinstance(arg, ast.Starred) for arg in args):
        return
    if name in DUAL_CONNECTIVES:
        yield ast.Call(ast.Name(DUAL_CONNECTIVES[name], ast.Load()), args, [])
    if name in ("And", "Or"):
        for place, arg in enumerate(args):
            yield ast.Call(node.func, [*args[:place], *args[place + 1 :]], [])
            yield ast.Call(node.func, [*args[:place], _not(arg), *args[place + 1 :]], [])
    if name in ("If", "larger"):
        yield from args[-2:]
    if name == "If":
        yield ast.Call(node.func, [args[0], args[2], args[1]], [])
    if name in ("Not", "Implies"):
        yield args[-1]
    if name == "steps":
        yield args[2]
    elif name not in (*SYMMETRIC, "If", "replace", "Action", "ForAll", "Exists"):
        for place in range(len(args) - 1):
            yield ast.Call(node.func, [*args[:place], args[place + 1], args[place], *args[place + 2 :]], node.keywords)
    if name == "replace":
        for place in range(len(node.keywords)):
            yield ast.Call(node.func, args, [*node.keywords[:place], *node.keywords[place + 1 :]])


def _not(node: ast.expr) -> ast.expr:
    return ast.Call(ast.Name("Not", ast.Load()), [node], [])


def _replace_node(source: str, node: ast.expr, new: str) -> str:
    """Return the source with `new` in the place of `node`. The columns of a node count bytes."""
    lines = source.encode().splitlines(keepends=True)
    before = b"".join(lines[: node.lineno - 1]) + lines[node.lineno - 1][: node.col_offset]
    after = lines[node.end_lineno - 1][node.end_col_offset :] + b"".join(lines[node.end_lineno :])
    return f"{before.decode()}({new}){after.decode()}"


def mutant_from_edit(module: str, old: str, new: str) -> Mutant:
    """Return the mutant in which `new` replaces `old`, which must occur exactly once."""
    source = FILES[module].read_text()
    assert source.count(old) == 1, f"{module}: {source.count(old)} times {old!r}"
    return Mutant(module, f"{module}: {old} -> {new}", source.replace(old, new))


@contextmanager
def install_mutant(mutant: Mutant) -> Iterator[None]:
    """Temporarily replace the module by its mutant; its dependants are imported afresh."""
    saved_modules = {name: module for name, module in sys.modules.items() if name.startswith(f"{PACKAGE}.")}
    for name in dependants(mutant.module):
        if sys.modules.pop(full_name(name), None):
            vars(sys.modules[full_name(name).rpartition(".")[0]]).pop(name, None)
    full = full_name(mutant.module)
    module = ModuleType(full)
    module.__package__, module.__file__ = full.rpartition(".")[0], str(FILES[mutant.module])
    sys.modules[full] = module
    setattr(import_module(module.__package__), mutant.module, module)
    try:
        source = mutant.source.replace("from z3 import ", "from z3 import Exists, ForAll, Not, Or, And, ", 1)
        exec(compile(source, full, "exec"), module.__dict__)
        yield
    finally:
        for name in list(sys.modules):
            if name.startswith(f"{PACKAGE}."):
                del sys.modules[name]
        sys.modules.update(saved_modules)
        for name, module in saved_modules.items():
            package, _, stem = name.rpartition(".")
            if isinstance(vars(sys.modules[package]).get(stem, module), ModuleType):  # not a function of that name
                setattr(sys.modules[package], stem, module)


def full_name(module: str) -> str:
    """Return the import path of a module of the proofs."""
    return ".".join((PACKAGE, *FILES[module].relative_to(PROOFS_FOLDER).with_suffix("").parts))


@cache
def dependants(module: str) -> tuple[str, ...]:
    """The module and all that import it, directly or not."""
    found = {module}
    while more := {name for name, others in imports().items() if name not in found and others & found}:
        found |= more
    return tuple(sorted(found))


@cache
def imports() -> dict[str, set[str]]:
    """The modules that each module imports from."""
    statement = re.compile(r"^from ((?:\.|precede\.proofs)[\w.]*) import (\([^)]*\)|.*)$", re.MULTILINE)
    return {
        stem: {
            name
            for source, names in statement.findall(path.read_text())
            for name in (source.rpartition(".")[2], *re.findall(r"\w+", names))
            if name in FILES
        }
        for stem, path in FILES.items()
    }
