"""Install shipped code in the Python process of a worker, which may have no precede, or another one.

The functions of this module travel with each task, so they may use only Python's standard library.
"""

import hashlib
import importlib
import marshal
import os
import pickle
import shutil
import sys
import tempfile
import zlib
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any


def pack(files: Mapping[str, Path]) -> bytes:
    """Return an archive of files, given by their relative paths in it. Raises OSError.

    It keeps the times of the files, without which Python would reject their cached bytecode.
    """
    entries = [(name, file.stat().st_mtime_ns, file.read_bytes()) for name, file in sorted(files.items())]
    return zlib.compress(marshal.dumps(entries, 2), 1)  # later versions of marshal give varying bytes


def name_archive(archive: bytes) -> str:
    """Return a file name that depends on the content."""
    return f"precede-{hashlib.sha256(archive).hexdigest()[:16]}"


def extract(name: str, read_archive: Callable[[], bytes]) -> Path:
    """Unpack an archive once for each executor, and return its folder."""
    scratch = os.environ.get("SPARK_LOCAL_DIRS", ".").split(",")[0]  # Spark deletes it when the application ends
    folder = Path(scratch, name).absolute()
    if not folder.exists():
        _unpack(read_archive(), folder)
    return folder


def install(name: str, read_archive: Callable[[], bytes], modules: Iterable[str]) -> Path:
    """Like `extract`, and import these top-level `modules` from there."""
    folder = extract(name, read_archive)
    if str(folder) not in sys.path:
        _forget(set(modules))
        sys.path.insert(0, str(folder))
        importlib.invalidate_caches()
    return folder


def _unpack(archive: bytes, folder: Path) -> None:
    """Create the folder atomically, since other processes of the executor do the same."""
    unfinished = Path(tempfile.mkdtemp(dir=folder.parent))
    try:
        for name, changed, content in marshal.loads(zlib.decompress(archive)):
            file = unfinished / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
            os.utime(file, ns=(changed, changed))
        unfinished.rename(folder)
    except OSError:
        shutil.rmtree(unfinished, ignore_errors=True)
        if not folder.exists():
            raise


def _forget(packages: set[str]) -> None:
    """Drop the modules and import hooks of these packages, which earlier tasks may have imported from elsewhere."""
    for name in [name for name in sys.modules if name.partition(".")[0] in packages]:
        del sys.modules[name]
    sys.meta_path[:] = [hook for hook in sys.meta_path if type(hook).__module__.partition(".")[0] not in packages]


def load_function(name: str, broadcast: Any, packages: list[str], pickled: bytes) -> Any:
    """Install the archive in a broadcast, or else in Spark's file `name`. Then unpickle the driver's function."""

    def read_archive() -> bytes:
        if broadcast is not None:
            return bytes(broadcast.value)
        return Path(importlib.import_module("pyspark").SparkFiles.get(name)).read_bytes()

    install(name, read_archive, packages)
    return pickle.loads(pickled)
