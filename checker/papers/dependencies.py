"""What the result of a task depends on, apart from its options: source files, models, and the versions of tools.

The cache of `--keep` stores each result with a hash of these dependencies, so that an edit repeats only the tasks that
it can affect. Whole files are hashed; `collect_files` follows their imports, by parsing them and without importing. A
test traces tasks of each kind, and fails if one runs a file that is not listed here.
"""

import ast
import hashlib
import platform
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cache
from importlib.util import resolve_name
from pathlib import Path
from typing import NamedTuple

from precede import checker, models, proofs, tla
from precede.checker.core.claims import CLAIMS_PACKAGE, load_claims
from precede.checker.core.loading import LoadedModel
from precede.checker.core.loading.digest import MODELS_FOLDER, find_source_files, model_digest
from precede.checker.core.model_calls.full_checks import checks_every_call
from precede.checker.support.dependencies import find_version
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.java import select_jar
from precede.checker.support.native import kernels
from precede.checker.support.version import IMPORT_TIME, VERSION
from .comparison_tasks import BehaviourTask, CompareTask
from .engine_tasks import BmcTask, CheckTask, DirectedSearchTask, SizesTask, StarvationTask
from .java_tasks import StudyTask, TlcTask
from .proof_tasks import MinimalityTask, ModelProofTask, ProveTask
from .tasks import Task

TASK_FILES = frozenset([*Path(__file__).parent.glob("*tasks.py"), Path(__file__).with_name("session.py")])
"""The code that runs every task. It imports all engines, so its imports are not followed."""
SEARCH_MODULES = ("search.dispatch", "render.check_report")
SEARCH_LIBRARIES = ("numpy", "llvmlite")
PACKAGE_FOLDERS = {package.__name__: Path(package.__path__[0]) for package in (checker, models, proofs, tla)}
TEXT_FOR_PEOPLE = (".md", ".svg", ".png")
"""No result depends on files with these suffixes."""


class Dependencies(NamedTuple):
    """The files of precede that a task can run or read, the models that it checks, and the tools with versions."""

    files: frozenset[Path]
    models: tuple[LoadedModel, ...]
    tools: tuple[str, ...]


def hash_dependencies(task: Task, names: Sequence[str]) -> str | None:
    """Return a hash that changes with anything that the task's outcomes for these property names depend on.

    Return None if one of the files has changed while this process runs, since it may have loaded either text.
    """
    files, models, tools = find_dependencies(task, names)
    if any(map(_has_changed_since_import, files)):
        return None
    digests = [model_digest(loaded.model) for loaded in models]
    modes = checks_every_call(), kernels.MODE, kernels.BOUNDS_CHECKS  # whoever sets one wants a result confirmed
    text = repr((VERSION, platform.python_version(), tools, modes, digests, _hash_files(files)))
    return hashlib.sha256(text.encode()).hexdigest()


def find_dependencies(task: Task, names: Sequence[str]) -> Dependencies:
    """Return what the task's outcomes for these property names depend on."""
    found = _find_by_kind(task)
    # If a property is a paper's lemma, such as C-KS-L1, the outcome also depends on the package that defines those.
    lemmas = _collect_lemma_files() if found.models and load_claims().keys() & names else frozenset()
    return found._replace(files=found.files | lemmas | TASK_FILES)


@cache
def _collect_lemma_files() -> frozenset[Path]:
    """Return the files that the lemmas need. They lie below this package, but read none of the registry's data."""
    registry = Path(__file__).parent
    files = collect_files((CLAIMS_PACKAGE,))
    return frozenset(file for file in files if file.suffix == ".py" or registry not in file.parents)


def _find_by_kind(task: Task) -> Dependencies:
    """Return the dependencies that follow from the kind of task. `problem.calls.loaded` is the model that it checks."""
    match task:
        case CheckTask():
            return _for_search([task.problem.calls.loaded])
        case BehaviourTask():
            return _for_search([task.problem.calls.loaded, task.against.calls.loaded])
        case DirectedSearchTask():
            return _for_search([task.problem.calls.loaded], "search.directed.driver")
        case StarvationTask():
            return _for_search([task.problem.calls.loaded], "analyses.starvation")
        case SizesTask():
            return _for_search([task.problem.calls.loaded], "analyses.sizes")
        case CompareTask():
            return _for_search(task.models, "analyses.comparison")
        case BmcTask():
            return _for_search([task.calls.loaded], "prover.bmc", tools=[_describe_library("z3-solver")])
        case MinimalityTask():
            return _for_search([task.calls.loaded], "prover.minimality", tools=[_describe_library("z3-solver")])
        case ProveTask():
            return _for_written_proofs(task.ids)
        case ModelProofTask():
            return _for_any_model("api.proof", tools=[_describe_library("z3-solver")])
        case TlcTask():
            found = _for_any_model("tlc.cross_check.manifest_runs", tools=[_describe_tlc()])
            return found._replace(files=found.files | collect_files(("precede.tla",)))
        case StudyTask():
            modules = ("simulation.study.claims", "simulation.study.job", "simulation.study.study_folder")
            return _for_any_model(*modules, tools=[_describe_library(name) for name in ("pyspark", "scipy")])
    raise TypeError(f"the dependencies of a {type(task).__name__} are not declared")


def _for_search(models: Sequence[LoadedModel], *modules: str, tools: Sequence[str] = ()) -> Dependencies:
    """Return the dependencies of a task that searches these models, and uses further modules of the checker."""
    files = collect_files(tuple(f"precede.checker.{module}" for module in (*SEARCH_MODULES, *modules)))
    # A model's digest leaves out the modules from which it imports only types and constants.
    sources = (file for loaded in models for file in find_source_files(loaded.model) if file.parent == MODELS_FOLDER)
    files |= collect_files(tuple(sorted(f"precede.models.{file.stem}" for file in sources)))
    return Dependencies(files, tuple(models), (*map(_describe_library, SEARCH_LIBRARIES), *tools))


def _for_any_model(*modules: str, tools: Sequence[str]) -> Dependencies:
    """Return the dependencies of a task that loads its models by name, and so may use any of them."""
    found = _for_search((), *modules, tools=tools)
    models = PACKAGE_FOLDERS["precede.models"].glob("*.py")
    return found._replace(files=found.files.union(models, collect_files((CLAIMS_PACKAGE,))))


def _for_written_proofs(ids: tuple[str, ...]) -> Dependencies:
    """Return the dependencies of these theorems. A theorem imports those that it uses."""
    from precede.proofs import catalog

    wanted = {theorem.id for theorem in catalog.by_id(ids)}
    modules = []
    for module in catalog.MODULES:
        if any(theorem.id in wanted for theorem in module.THEOREMS):
            modules.append(module.__name__)
    files = collect_files((*modules, "precede.proofs.framework.prover"))
    return Dependencies(files | {Path(catalog.__file__)}, (), (_describe_library("z3-solver"),))


def _has_changed_since_import(file: Path) -> bool:
    """A time in the future comes from another machine's clock, and is no sign of an edit."""
    try:
        status = file.stat()
    except OSError:
        return True
    return any(IMPORT_TIME < changed <= time.time() for changed in (status.st_mtime, status.st_ctime))


@cache
def _hash_files(files: frozenset[Path]) -> str:
    """Hash the contents of the files, and their paths below the installed package."""
    total, top = hashlib.sha256(), PACKAGE_FOLDERS["precede.checker"].parent
    for file in sorted(files):
        content = file.read_bytes()
        total.update(f"{file.relative_to(top)}\0{len(content)}\0".encode() + content)
    return total.hexdigest()


@cache
def _describe_library(name: str) -> str:
    return f"{name} {find_version(name)}"


def _describe_tlc() -> str:
    with suppress(EnvironmentProblem, OSError):
        return f"TLC {hashlib.sha256(select_jar().path.read_bytes()).hexdigest()}"
    return "no TLC"


def find_source(module: str) -> Path | None:
    """Return the source file of a module or package of precede; None for any other name."""
    parts = module.split(".")
    top = PACKAGE_FOLDERS.get(".".join(parts[:2]))
    if top is None:
        return None
    path = top.joinpath(*parts[2:])
    return next((file for file in (path / "__init__.py", path.with_name(f"{path.name}.py")) if file.is_file()), None)


@cache
def collect_files(modules: tuple[str, ...]) -> frozenset[Path]:
    """Return the sources of these modules and of all that they import, with the data files of their packages.

    Imports inside functions count, and those for type checkers do not. A module that is imported by a computed name
    is not found, and must be among `modules`. Raises ModuleNotFoundError if one of those does not exist.
    """
    unvisited = list(modules)
    visited: set[str] = set()
    files: set[Path] = set()
    missing = [module for module in unvisited if find_source(module) is None]
    if missing:
        raise ModuleNotFoundError(f"no source of {', '.join(missing)}")
    while unvisited:
        module = unvisited.pop()
        if module in visited:
            continue
        visited.add(module)
        if source := find_source(module):
            files.add(source)
            package = module.rpartition(".")[0]  # importing a module runs its package too
            unvisited += [package, *_read_imports(module, source)]
            if source.name == "__init__.py":
                files.update(_list_data_files(source.parent))
    return frozenset(files)


@cache
def _read_imports(module: str, source: Path) -> tuple[str, ...]:
    package = module if source.name == "__init__.py" else module.rpartition(".")[0]
    return tuple(_list_imports(ast.parse(source.read_bytes()), package))


def _list_imports(node: ast.AST, package: str) -> Iterator[str]:
    """Yield the full names that the statements below `node` import. Some are not modules, but members of one."""
    if isinstance(node, ast.Import):
        yield from (alias.name for alias in node.names)
    elif isinstance(node, ast.ImportFrom):
        origin = resolve_name("." * node.level + (node.module or ""), package)
        yield origin
        yield from (f"{origin}.{alias.name}" for alias in node.names)
    else:
        match node:
            case ast.If(test=ast.Name("TYPE_CHECKING")):
                children: Iterable[ast.AST] = node.orelse
            case _:
                children = ast.iter_child_nodes(node)
        for child in children:
            if not isinstance(child, ast.expr):
                yield from _list_imports(child, package)


@cache
def _list_data_files(package_folder: Path) -> tuple[Path, ...]:
    """Return the files of a package that are not its modules, with those in subfolders that are not packages."""
    files = []
    for entry in package_folder.iterdir():
        if entry.is_file() and entry.suffix != ".py":
            files.append(entry)
        elif entry.is_dir() and entry.name != "__pycache__" and not (entry / "__init__.py").exists():
            files += [path for path in entry.rglob("*") if path.is_file() and "__pycache__" not in path.parts]
    return tuple(file for file in files if file.suffix not in TEXT_FOR_PEOPLE)
