"""Writes the pages of `precede trace gallery`, but draws only the runs whose inputs have changed.

To *draw* a run is to compute the viewer's data for it, which takes seconds. The data is cached in build/gallery/ with
the digest of each file and folder of the sources that Python opened meanwhile: the trace, the imported modules and
their data. The captions, the index and the viewer's scripts are quick to add, and are never cached.

Each worker imports this module before it starts to record. So it runs as a script of its own, and imports precede only
inside functions.
"""

import hashlib
import json
import os
import sys
from concurrent.futures import ProcessPoolExecutor
from functools import cache
from importlib.metadata import distributions
from importlib.util import source_from_cache
from multiprocessing import get_context
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
SOURCES = [ROOT / name for name in ("checker", "models", "proofs", "tla")]
CACHE = ROOT / "build/gallery"

_opened: set[str] = set()
"""The paths that this worker has opened or listed. They add up, since a module is read only for the first run."""


def write_gallery(folder: Path) -> None:
    """Write the index and a page for each run that comes with precede."""
    from precede.checker.cli.commands.trace_pages import GALLERY_TITLE
    from precede.checker.output.viewer import gallery, render_page

    if not Path(gallery.__file__).resolve().is_relative_to(ROOT):
        sys.exit(f"precede is not imported from {ROOT}: install it with `pip install -e .`")
    update_cache(gallery.bundled_trace_files())
    exhibits = gallery.bundled_exhibits()
    folder.mkdir(parents=True, exist_ok=True)
    for exhibit in exhibits:
        document = _read_entry(exhibit.name)["document"] | {"exhibit": exhibit.shows}
        (folder / exhibit.page).write_text(render_page([document], document["called"]), "utf-8")
    (folder / "index.html").write_text(gallery.render_gallery(exhibits, GALLERY_TITLE), "utf-8")


def update_cache(traces: list[Path]) -> None:
    """Draw the runs that are missing or outdated, on all cores. If this is stopped, the finished runs stay."""
    # The digests are taken first, so that an edit during the drawing outdates the result.
    digests = _digest_sources()
    environment = _digest_environment()

    def is_current(trace: Path) -> bool:
        entry = _read_entry(trace.stem)
        if entry.get("environment") != environment or _name_source(str(trace)) not in entry["inputs"]:
            return False
        return all(digests.get(name) == digest for name, digest in entry["inputs"].items())

    outdated = [trace for trace in traces if not is_current(trace)]
    print(f"drawing {len(outdated)} of the gallery's {len(traces)} runs", flush=True)
    CACHE.mkdir(parents=True, exist_ok=True)
    # A forked worker would inherit modules, and never open their files.
    with ProcessPoolExecutor(mp_context=get_context("spawn"), initializer=_record_opened_paths) as pool:
        for trace, (document, names) in zip(outdated, pool.map(_draw, outdated), strict=True):
            inputs = {name: digests.get(name) for name in names}
            entry = {"environment": environment, "inputs": inputs, "document": document}
            (CACHE / f"{trace.stem}.json").write_text(json.dumps(entry), "utf-8")


def _read_entry(name: str) -> dict[str, Any]:
    try:
        return json.loads((CACHE / f"{name}.json").read_text("utf-8"))
    except FileNotFoundError, ValueError:  # not drawn yet, or half written
        return {}


def _digest_sources() -> dict[str, str]:
    """Return the digest of each file's content and of each folder's names, by the path in the repository."""
    contents = {}
    for source in SOURCES:
        for folder, subfolders, files in os.walk(source):
            subfolders[:] = set(subfolders) - {"__pycache__"}
            contents[Path(folder)] = repr(sorted(subfolders + files)).encode()
            for file in files:
                contents[Path(folder, file)] = Path(folder, file).read_bytes()
    return {path.relative_to(ROOT).as_posix(): hashlib.sha256(data).hexdigest() for path, data in contents.items()}


def _digest_environment() -> str:
    """Return a digest of the code outside the sources: Python, the installed packages and this script."""
    packages = sorted({f"{package.name} {package.version}" for package in distributions()})
    return hashlib.sha256(repr((sys.version, packages, Path(__file__).read_bytes())).encode()).hexdigest()


def _record_opened_paths() -> None:
    def record(event: str, arguments: tuple[Any, ...]) -> None:
        if event in ("open", "os.listdir", "os.scandir") and isinstance(arguments[0], str | bytes | os.PathLike):
            _opened.add(os.fsdecode(arguments[0]))

    sys.addaudithook(record)


def _draw(trace: Path) -> tuple[dict[str, Any], list[str]]:
    """Return the viewer's data for a trace, and the sources on which it may depend."""
    from precede.checker.core.trace import read_trace
    from precede.checker.output.viewer.comparison import build_view
    from precede.checker.output.viewer.notebook import MAX_BRANCH_STATES

    document = build_view(read_trace(trace), ahead=MAX_BRANCH_STATES)
    names = {name for path in tuple(_opened) if (name := _name_source(path))}
    _opened.discard(str(trace))  # the next run does not depend on this one
    return document, sorted(names)


@cache
def _name_source(opened: str) -> str | None:
    """Return the path in the repository of a file or folder of the sources, or None. Bytecode stands for its module."""
    path = Path(source_from_cache(opened) if opened.endswith(".pyc") else opened).resolve()
    if "__pycache__" in path.parts or not any(path.is_relative_to(source) for source in SOURCES):
        return None
    return path.relative_to(ROOT).as_posix()


if __name__ == "__main__":
    write_gallery(Path(sys.argv[1]))
