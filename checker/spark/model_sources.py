"""Carry a user's model to Spark's workers, which do not have its files.

The files travel as source, because the replay of recorded steps compares the text of the code with what the nodes ran.
A model in a file takes along all that it reads while it is loaded and tried. On a worker these files lie below a folder
that stands for the root, so their paths relative to each other and to the working folder stay valid.
"""

import json
import os
import pickle
import sys
import uuid
from collections.abc import Iterator, Sequence
from contextlib import chdir, contextmanager, nullcontext, suppress
from pathlib import Path
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.job_scope import job_scope
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.loading.named_files import list_used_modules
from precede.checker.core.loading.user_files import record_user_files
from precede.checker.core.property_records import INTEGRITY
from precede.checker.imports.dependencies import list_closure
from precede.checker.imports.namespaces import get_home_name
from precede.checker.imports.places import belongs_to_user, get_place
from precede.checker.imports.records import find_record
from precede.checker.imports.scope import enter_scope
from precede.checker.support.errors import EnvironmentProblem, PrecedeError
from precede.checker.support.files import temporary_folder
from precede.checker.support.subprocesses import run_process
from . import internals, worker_setup

MODEL_FOLDER = "precede-model"
MAX_TRIED_STATES = 500
_PACK = """
import json, pathlib, sys
sys.path[:], archive, *model = json.load(sys.stdin)
from precede.checker.spark import model_sources, worker_setup
pathlib.Path(archive).write_bytes(worker_setup.pack(model_sources._list_read_files(*model)))
"""


class PackedFile(NamedTuple):
    """A model that the user has given as "file.py:Class". `archive` is None if the workers see the driver's files."""

    name: str  # for reports
    reference: str  # relative to the `working_folder`
    working_folder: str
    search_path: tuple[str, ...]
    archive: bytes | None
    job: uuid.UUID  # a worker serves many jobs, and must not take the model of an earlier one from a cache

    @contextmanager
    def unpack(self) -> Iterator[Any]:
        """Provide the argument for `load_model` on a worker. Load and call the model within the block."""
        folders = [Path(folder) for folder in (self.working_folder, *self.search_path)]
        if archive := self.archive:
            root = worker_setup.extract(f"{worker_setup.name_archive(archive)}-{MODEL_FOLDER}", lambda: archive)
            folders = [root / _drop_root(folder) for folder in folders]
            folders[0].mkdir(parents=True, exist_ok=True)
        original = list(sys.path)
        sys.path[:0] = [str(folder) for folder in folders[1:] if folder.is_dir()]
        try:
            with chdir(folders[0]):
                yield self.reference
        finally:
            sys.path[:] = original


class PackedObject(NamedTuple):
    """A model that the user has given as a class or an instance, with the user's modules that it may import."""

    name: str  # for reports
    archive: bytes
    modules: tuple[str, ...]  # the top-level names in the archive
    pickled: bytes

    @contextmanager
    def unpack(self) -> Iterator[Any]:
        """Provide the argument for `load_model` on a worker."""
        name = f"{worker_setup.name_archive(self.archive)}-{MODEL_FOLDER}"
        # A worker serves many jobs, and may have the files of another version of the model.
        sys.path[:] = [entry for entry in sys.path if entry.endswith(name) or not entry.endswith(MODEL_FOLDER)]
        worker_setup.install(name, lambda: self.archive, self.modules)
        yield pickle.loads(self.pickled)


PackedModel = PackedFile | PackedObject


def pack_model(
    name: str, given: Any, loaded: LoadedModel, choices: tuple[Sequence[str], Sequence[str]], *, is_remote: bool
) -> PackedModel:
    """Pack the model that the user has `given`, whose `choices` are its readings and its settings.

    `is_remote` says that the workers have other files than the driver. Raises EnvironmentProblem.
    """
    try:
        if isinstance(given, str | Path):
            archive = _pack_in_child(loaded.name, *choices) if is_remote else None
            reference = os.path.relpath(os.path.realpath(loaded.name)) if is_remote else loaded.name
            search_path = tuple(os.path.abspath(entry) for entry in sys.path if entry)
            return PackedFile(name, reference, os.getcwd(), search_path, archive, uuid.uuid4())
        files = _list_user_modules(loaded)
        modules = tuple({path.partition("/")[0].removesuffix(".py") for path in files})
        return PackedObject(name, worker_setup.pack(files), modules, internals.pickle_function(given))
    except (OSError, TypeError, pickle.PicklingError) as error:
        raise EnvironmentProblem(f"the model {name} cannot be sent to the workers: {error}") from None


@contextmanager
def unpack_model(model: Any) -> Iterator[Any]:
    """Provide the argument for `load_model`, for a model that may be packed. Load and call it within the block."""
    with model.unpack() if isinstance(model, PackedModel) else nullcontext(model) as given:
        yield given


def _drop_root(path: Path) -> str:
    return path.relative_to(path.anchor).as_posix()


def _pack_in_child(reference: str, readings: Sequence[str], settings: Sequence[str]) -> bytes:
    """Return the archive of the files that a model reads. Raises OSError.

    A new process imports them all, as a worker will. And if this one closed a data file, it would lose its locks on it.
    """
    with temporary_folder() as folder:
        archive = Path(folder, "archive")
        request = json.dumps([sys.path, str(archive), reference, list(readings), list(settings)])
        child = run_process([sys.executable, "-c", _PACK], None, request, text=True, errors="replace")
        if child.returncode:
            raise OSError(child.stderr.strip().rpartition("\n")[2] or "the process that packs its files has ended")
        return archive.read_bytes()


def _list_read_files(reference: str, readings: Sequence[str], settings: Sequence[str]) -> dict[str, Path]:
    """Return the files that a model reads while it is loaded and called, by their paths in the archive."""
    from precede.checker.core.limits import Limits
    from precede.checker.core.model_calls import ModelCalls
    from precede.checker.search.explicit.explore import explore

    with job_scope(), record_user_files([reference]) as record:
        loaded = load_model(reference, readings, settings)
        with suppress(PrecedeError):  # the job itself reports what is wrong with the model
            bounds = Bounds(processes=3, sends=2, dests=loaded.model.load)
            explore(ModelCalls(loaded, bounds), bounds, (INTEGRITY.name,), limits=Limits(states=MAX_TRIED_STATES))
    files = (Path(os.path.abspath(path)) for path, digest in record.hashes.items() if digest)
    return {_drop_root(file): file for file in files}


def _list_user_modules(loaded: LoadedModel) -> dict[str, Path]:
    """Return the source files of the user's modules that a model imports, by their paths relative to `sys.path`."""
    with enter_scope(loaded.scope):
        used = list_used_modules(loaded.model)
        modules = list_closure(filter(belongs_to_user, used))
        computes_names = any("*" in find_record(module).imports for module in modules)
        if computes_names or "__main__" in map(get_home_name, used):  # then it may need any
            modules = list(filter(belongs_to_user, sys.modules.copy().values()))
    files = {}
    for module in modules:
        name, file = get_home_name(module), Path(get_place(module))
        if name != "__main__" and file.suffix == ".py" and file.is_file():
            files[name.replace(".", "/") + ("/__init__.py" if file.stem == "__init__" else ".py")] = file
    return files
