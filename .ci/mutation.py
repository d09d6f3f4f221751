"""Measure how many faults in the code that decides verdicts are caught by the tests that CI always runs.

Each mutant is one change at a random place inside a function of a file that is drawn by its size: a deleted statement,
or a change by Cosmic Ray. One pass finds the tests that reach each statement, or call its kernel; build/mutation keeps
that until a source changes. Each mutant is then put into a fork of this process, where those tests of its folder run,
the quickest first, until one fails, crashes or hangs. A failure counts only if the test passes without the mutant, and
is not about wording or a number of conditions. No file is changed.

Code that runs on import, and commands that a test starts, do not see the mutant. Its tests also have a budget of time.
So the score is a lower bound. Exit code: 0 if at least 90 % are caught, else 1.
"""

import argparse
import ast
import builtins
import faulthandler
import gc
import hashlib
import json
import linecache
import os
import random
import signal
import sys
import tempfile
import time
import tomllib
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, partial
from importlib import import_module
from itertools import accumulate
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any

import psutil
import pytest
from _pytest.runner import runtestprotocol
from cosmic_ray.ast import ast_nodes, get_ast
from cosmic_ray.mutating import mutate_code
from cosmic_ray.operators.provider import OperatorProvider

from precede.checker.core.code import source as definitions
from precede.checker.support.native import kernels
from precede.checker.support.native.runtime import Kernel, KernelDispatch
from precede.checker.support.native.source_digest import referenced_values

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT))

TARGETS = {
    "audit": ["order/*", "handlers/handler_order", "handlers/ordered_pairs", "sequences/check", "sequences/query"],
    "core": ["semantics/*"],
    "prover": ["trusted/**/*"],
    "runtime": ["core", "epoch", "transition", "link", "process"],
    "search": ["**/*"],
    "support": ["verdicts"],
    "tlc": [
        "common/output", "specs/cached_arguments", "specs/checked_formulas", "specs/known_defects",
        "specs/machine_closure", "specs/nondeterminism", "specs/property_parts", "specs/reductions",
        "specs/spec_evidence", "specs/spec_recheck", "specs/spec_result", "specs/spec_runner",
        "specs/defect_triggers", "specs/value_flow", "specs/spec_session", "specs/second_searches",
    ],
}  # fmt: skip
"""The modules to mutate in each folder of checker/. Its tests are in the folder of the same name in tests/."""
HANG_SECONDS = 12
"""A test hangs after this processor time plus three times its usual one. It may have to compile a mutated kernel."""
BLOCKED_SECONDS = 300
MAX_MEMORY_BYTES = 2 << 30
REQUIRED_SCORE = 0.9
DELETED_SHARE = 0.3
"""The default share of the mutants that delete a statement."""


@dataclass(frozen=True)
class Mutant:
    """The changed `source` of a file. `statement` is the first line of the statement around the changed `line`."""

    file: Path
    line: int
    statement: int
    source: str

    @property
    def folder(self) -> str:
        """The key in `TARGETS`."""
        return self.file.relative_to(ROOT / "checker").parts[0]

    def describe(self) -> str:
        """Return the place, and the line before and after the change."""
        old, new = (text.splitlines()[self.line - 1] for text in (self.file.read_text("utf-8"), self.source))
        return f"{self.file.relative_to(ROOT)}:{self.line}\n    - {old.strip()}\n    + {new.strip()}"


def list_files(folder: str) -> list[Path]:
    """Return the files to mutate in a folder."""
    return sorted(file for pattern in TARGETS[folder] for file in (ROOT / "checker" / folder).glob(f"{pattern}.py"))


def map_statements(source: str) -> dict[tuple[int, int], int]:
    """Return the first line of the statement at each line and column of function bodies, except in annotations."""
    lines, tree, statements = source.splitlines(), ast.parse(source), {}

    def list_positions(node: ast.AST) -> Iterator[tuple[int, int]]:
        for line in range(node.lineno, node.end_lineno + 1):
            end = node.end_col_offset if line == node.end_lineno else len(lines[line - 1])
            yield from ((line, column) for column in range(node.col_offset if line == node.lineno else 0, end))

    for function in (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)):
        for node in (node for top in function.body for node in ast.walk(top) if isinstance(node, ast.stmt)):
            statements |= dict.fromkeys(list_positions(node), node.lineno)
    for node in ast.walk(tree):
        if annotation := getattr(node, "annotation", None) or getattr(node, "returns", None):
            for position in list_positions(annotation):
                statements.pop(position, None)
    return statements


def is_deletable(node: ast.AST) -> bool:
    """Return whether a statement can be lost quietly. Without the assignment of a name, its next use just crashes."""
    if isinstance(node, ast.Assign):
        return all(isinstance(target, ast.Attribute | ast.Subscript) for target in node.targets)
    if isinstance(node, ast.Expr):
        return not isinstance(node.value, ast.Constant)  # a docstring
    return isinstance(node, ast.Raise | ast.AugAssign | ast.Delete | ast.Break | ast.Continue)


def list_deletions(file: Path) -> Iterator[Mutant]:
    """Yield the file with `pass` in place of each deletable statement of a function. All lines keep their numbers."""
    source = file.read_text("utf-8")
    lines, statements = source.splitlines(keepends=True), map_statements(source)
    for node in filter(is_deletable, ast.walk(ast.parse(source))):
        if (node.lineno, node.col_offset) in statements:
            blank = [lines[node.lineno - 1][: node.col_offset], "pass", "\n" * (node.end_lineno - node.lineno + 1)]
            mutated = "".join([*lines[: node.lineno - 1], *blank, *lines[node.end_lineno :]])
            yield Mutant(file, node.lineno, node.lineno, mutated)


def draw_mutant(files: list[Path], generator: random.Random, deleted_share: float) -> Mutant:
    """Draw a file, a place in it, and only then a change. Otherwise the eleven variants of each `+` would dominate."""
    provider = OperatorProvider()
    operators = [provider[name]() for name in sorted(provider) if not provider[name].arguments()]
    deletes = deleted_share > 0 and generator.random() < deleted_share
    while True:
        (file,) = generator.choices(files, [file.stat().st_size for file in files])
        if deletes:
            if deletions := list(list_deletions(file)):
                return generator.choice(deletions)
            continue
        source = file.read_text("utf-8")
        nodes, statements = list(ast_nodes(get_ast(source))), map_statements(source)
        for index in generator.sample(range(len(nodes)), len(nodes)):
            changes = [
                (operator, variant, start)
                for operator in operators
                for variant, (start, _) in enumerate(operator.mutation_positions(nodes[index]))
                if start in statements
            ]
            if not changes:
                continue
            operator, variant, start = generator.choice(changes)
            earlier = sum(1 for node in nodes[:index] for _ in operator.mutation_positions(node))
            mutated = mutate_code(source, operator, earlier + variant)
            with suppress(SyntaxError):  # some operators write, for example, `not x := y`
                ast.parse(mutated)
                return Mutant(file, start[0], statements[start], mutated)


def read_mutants(table: Path) -> Iterator[Mutant]:
    """Yield the mutants of a TOML file that has pairs of old and new text for files in checker/."""
    for name, edits in tomllib.loads(table.read_text("utf-8")).items():
        file = ROOT / "checker" / name
        if not any(file in list_files(folder) for folder in TARGETS):
            sys.exit(f"{table}: {name} is not among the TARGETS")
        source = file.read_text("utf-8")
        statements = map_statements(source)
        for old, new in edits:
            if source.count(old) != 1:
                sys.exit(f"{table}: {name} must have `{old}` exactly once")
            before = source.partition(old)[0].split("\n")
            yield Mutant(file, len(before), statements[len(before), len(before[-1])], source.replace(old, new))


def walk_code(code: CodeType) -> Iterator[CodeType]:
    """Yield a code object and all that are nested in it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from walk_code(constant)


@cache
def find_objects(kind: type) -> list[Any]:
    """Return all objects of a class that exist at the first call."""
    return [each for each in gc.get_objects() if type(each) is kind]


def replace_code(file: Path, source: str | ast.Module) -> None:
    """Give the loaded functions of a file the code of this source, whoever has imported them."""
    module = compile(source, str(file), "exec")
    new = {(code.co_qualname, code.co_firstlineno): code for code in walk_code(module)}
    for function in find_objects(FunctionType):
        old = function.__code__
        # The code around a nested function makes it anew.
        if old.co_filename == module.co_filename and "<" not in old.co_qualname:
            function.__code__ = new[old.co_qualname, old.co_firstlineno]


def list_lines(code: CodeType) -> set[tuple[str, int]]:
    """Return the lines of a function, each with its file."""
    return {(code.co_filename, line) for part in walk_code(code) for *_, line in part.co_lines() if line}


@cache
def list_kernel_lines(kernel: Kernel) -> set[tuple[str, int]]:
    """Return the files and lines of a kernel, and of all that it may call."""
    lines = list_lines(kernel.function.__code__)
    for _, value in referenced_values(kernel):
        for callee in value.functions.values() if isinstance(value, KernelDispatch) else [value]:
            if isinstance(callee, Kernel):
                lines |= list_kernel_lines(callee)
    return lines


def install_mutant(mutant: Mutant) -> None:
    """Change the functions and kernels of this process, which must not have called a kernel yet."""
    kernels.CACHE.save = lambda compiled: None
    for kernel in find_objects(Kernel):
        if (str(mutant.file), mutant.line) in list_lines(kernel.function.__code__):
            kernel.source = mutant.source
    replace_code(mutant.file, mutant.source)
    # The prover executes some of its own functions symbolically, from their source.
    linecache.cache[str(mutant.file)] = len(mutant.source), None, mutant.source.splitlines(True), str(mutant.file)


def run_in_fork(job: Callable[[], Iterable[object]]) -> list[Any]:
    """Return the JSON values that a job yields in a process group of its own, until it ends, swells or is blocked."""
    with tempfile.TemporaryFile("w+") as file:
        if not (child := os.fork()):
            try:
                os.setpgid(0, 0)
                faulthandler.disable()  # a mutated kernel may well crash
                for value in job():
                    print(json.dumps(value), file=file, flush=True)
            finally:
                os._exit(0)
        try:
            process = psutil.Process(child)
            while psutil.wait_procs([process], timeout=1)[1]:
                is_blocked = time.time() - os.fstat(file.fileno()).st_mtime > BLOCKED_SECONDS
                if is_blocked or process.memory_info().rss > MAX_MEMORY_BYTES:
                    break
        finally:
            with suppress(ProcessLookupError):
                os.killpg(child, signal.SIGKILL)
        file.seek(0)
        return list(map(json.loads, file))


def run_tests(items: list[pytest.Item], seconds: dict[str, float]) -> Iterator[str]:
    """Yield the message of each test's failure, or "". A test that hangs kills the process, even inside a kernel."""
    for item, following in zip(items, [*items[1:], None], strict=False):
        signal.setitimer(signal.ITIMER_PROF, HANG_SECONDS + 3 * seconds.get(item.nodeid, BLOCKED_SECONDS))
        failures = [one.longrepr for one in runtestprotocol(item, log=False, nextitem=following) if one.failed]
        yield "".join(one.reprcrash.message if hasattr(one, "reprcrash") else str(one) for one in failures)


@dataclass
class LineRecorder(ast.NodeTransformer):
    """Puts `REACHED[offset + line] = 1` before each statement. Unlike a tracer, that hardly slows the tests down."""

    offset: int

    def visit(self, node: ast.AST) -> ast.AST | list[ast.AST]:
        """Return the node, after its recording statement if it needs one."""
        if isinstance(node, ast.expr | ast.ImportFrom):
            return node
        self.generic_visit(node)
        if not isinstance(node, ast.stmt) or node.col_offset == 0:
            return node
        (record,) = ast.parse(f"REACHED[{self.offset + node.lineno}] = 1").body
        return [ast.increment_lineno(record, node.lineno - 1), node]


class Reach:
    """The processor `seconds` of the passing tests of a folder, and the lines of that folder that each reaches."""

    def __init__(self, folder: str, items: list[pytest.Item]) -> None:
        """Run the tests that are not yet measured with these sources."""
        self.sources = {str(file): file.read_text("utf-8") for file in list_files(folder)}
        *offsets, self.size = accumulate((source.count("\n") + 1 for source in self.sources.values()), initial=0)
        self.offsets = dict(zip(self.sources, offsets, strict=True))
        digest = hashlib.sha256("".join(self.sources.values()).encode()).hexdigest()[:16]
        file = ROOT / "build" / "mutation" / f"{folder}-{digest}.json"
        file.parent.mkdir(parents=True, exist_ok=True)
        records = json.loads(file.read_text()) if file.exists() else {}
        while new := [item for item in items if item.nodeid not in records]:
            measured = run_in_fork(partial(self._measure, new)) or [None]
            records |= zip((item.nodeid for item in new), measured, strict=False)
            file.write_text(json.dumps(records))
        passing = {item.nodeid: records[item.nodeid] for item in items if records[item.nodeid]}
        self.seconds = {test: seconds for test, (seconds, _) in passing.items()}
        self._lines = {test: zlib.decompress(bytes.fromhex(lines)) for test, (_, lines) in passing.items()}
        print(f"\n{folder}: {len(passing):,} of {len(items):,} tests pass without a mutant", flush=True)

    def _measure(self, items: list[pytest.Item]) -> Iterator[tuple[float, str] | None]:
        reached = builtins.REACHED = bytearray(self.size)
        original = {function: function.__code__ for function in find_objects(FunctionType)}
        for file, source in self.sources.items():
            replace_code(Path(file), LineRecorder(self.offsets[file]).visit(ast.parse(source)))
        called, call = set(), Kernel.__call__
        translated, find_definition = set(), definitions.find_definition

        def record_call(kernel: Kernel, *arguments: object) -> object:
            called.add(kernel)
            return call(kernel, *arguments)

        def record_translation(function: FunctionType, *arguments: Any) -> object:
            if function in original and function.__code__.co_filename in self.sources:
                function.__code__ = original[function]  # the prover refuses code that differs from its source
                translated.update(list_lines(function.__code__))
            return find_definition(function, *arguments)

        Kernel.__call__, definitions.find_definition = record_call, record_translation
        started = sum(os.times()[:4])
        for failure in run_tests(items, {}):
            for file, line in translated.union(*map(list_kernel_lines, called)):
                if file in self.offsets:
                    reached[self.offsets[file] + line] = 1
            yield None if failure else (sum(os.times()[:4]) - started, zlib.compress(reached).hex())
            called.clear()
            translated.clear()
            reached[:] = bytes(self.size)
            started = sum(os.times()[:4])

    def find_tests(self, mutant: Mutant) -> dict[str, float]:
        """Return the seconds of each test that reaches the changed statement."""
        offset = self.offsets[str(mutant.file)]
        reaching = (
            t for t, lines in self._lines.items() if lines[offset + mutant.statement] or lines[offset + mutant.line]
        )
        return {test: self.seconds[test] for test in reaching}


def run_until_caught(mutant: Mutant, items: list[pytest.Item], seconds: dict[str, float]) -> Iterator[str]:
    """Yield "" once the mutant is installed, and for each test that misses it; then the message of the first catch."""
    from tests.common.support.pinned_failures import is_pinned

    install_mutant(mutant)
    yield ""
    for failure in run_tests(items, seconds):
        if failure and not is_pinned(failure):
            yield failure
            return
        yield ""


def find_catch(mutant: Mutant, items: list[pytest.Item], seconds: dict[str, float]) -> str | None:
    """Return the first test that fails with the mutant and passes without it, with its message."""
    while items:
        _, *failures = run_in_fork(partial(run_until_caught, mutant, items, seconds))
        items = items[failures.count("") :]
        if items and run_in_fork(partial(run_tests, items[:1], seconds)) == [""]:
            message = "".join(failures) or "crashes or hangs"
            return f"{items[0].nodeid} ({message.splitlines()[0][:120]})"
        items = items[1:]
    return None


@dataclass
class MutationRun:
    """The pytest plugin that replaces the run of the collected tests."""

    mutants: dict[int, Mutant]
    budget_seconds: float
    caught: int = 0

    @property
    def folders(self) -> list[str]:
        """The folders that have a mutant."""
        return sorted({mutant.folder for mutant in self.mutants.values()})

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        """Try every mutant, and print the result of each."""
        for file in (file for folder in self.folders for file in list_files(folder)):
            parts = file.relative_to(ROOT).with_suffix("").parts
            import_module(".".join(("precede", *parts)).removesuffix(".__init__"))
        gc.unfreeze()
        for kind in (FunctionType, Kernel):
            find_objects(kind)
        gc.freeze()
        for folder in self.folders:
            self.try_mutants(folder, [item for item in session.items if item.nodeid.startswith(f"tests/{folder}/")])
        return True

    def try_mutants(self, folder: str, items: list[pytest.Item]) -> None:
        """Try the mutants of one folder with its tests."""
        from tests.common.support.sampling import fill_budget

        reach, by_id = Reach(folder, items), {item.nodeid: item for item in items}
        for number, mutant in self.mutants.items():
            if mutant.folder == folder:
                seconds = reach.find_tests(mutant)
                chosen = [by_id[test] for test in fill_budget(seconds, self.budget_seconds)]
                catch = find_catch(mutant, chosen, seconds)
                self.caught += bool(catch)
                outcome = f"caught by {catch}" if catch else f"SURVIVED {len(chosen)} of {len(seconds)} tests"
                print(f"{number}: {outcome}: {mutant.describe()}", flush=True)


def main() -> int:
    """Draw and try the mutants, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folders", nargs="*", default=list(TARGETS), help=f"default: {' '.join(TARGETS)}")
    parser.add_argument("--count", type=int, default=300, help="default: 300")
    parser.add_argument("--seed", type=int, default=0, help="default: 0")
    parser.add_argument("--seconds", type=float, default=20, help="the budget of each mutant, or inf; default: 20")
    parser.add_argument(
        "--deletions", metavar="SHARE", type=float, default=DELETED_SHARE,
        help=f"the share of mutants that delete a statement, from 0 to 1; default: {DELETED_SHARE}",
    )  # fmt: skip
    parser.add_argument("--only", metavar="N,N", help="try only the mutants with these numbers")
    parser.add_argument("--edits", metavar="FILE", type=Path, help="try the edits in this file instead of random ones")
    parser.add_argument("-k", default="", help="select tests by name, as pytest does")
    options = parser.parse_args()
    if not TARGETS.keys() >= set(options.folders):
        parser.error(f"choose folders among {', '.join(TARGETS)}")
    files = [file for folder in sorted(set(options.folders)) for file in list_files(folder)]
    edits = list(read_mutants(options.edits)) if options.edits else []
    numbers = range(1, (len(edits) or options.count) + 1)
    mutants = {
        number: edits[number - 1]
        if edits
        else draw_mutant(files, random.Random(f"{options.seed} {number}"), options.deletions)
        for number in numbers
        if not options.only or str(number) in options.only.split(",")
    }
    if not mutants:
        parser.error("no mutant is selected")
    run = MutationRun(mutants, options.seconds)
    selection = ["-m", "", "--ci=0", "-k", options.k, *(str(ROOT / "tests" / folder) for folder in run.folders)]
    if pytest.main(["-q", "-n", "0", "--tb=line", "-p", "no:cacheprovider", *selection], plugins=[run]):
        sys.exit("the tests could not be run")
    print(f"{run.caught} of {len(mutants)} mutants caught ({run.caught / len(mutants):.1%})")
    return int(run.caught < REQUIRED_SCORE * len(mutants))


if __name__ == "__main__":
    sys.exit(main())
