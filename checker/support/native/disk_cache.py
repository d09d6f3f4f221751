"""The on-disk cache of compiled kernels, which any number of processes and installations may share.

Each kernel is stored as one file, named after the digest of everything that its code depends on (`source_digest`). So
an entry never goes out of date, and two processes that compile the same kernel write the same file.

A file has a line with a checksum, a line of JSON with the kernel's name and result types, and then the object code. It
appears by an atomic rename. A damaged one counts as missing, and is replaced.
"""

import hashlib
import json
import os
from collections.abc import Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path

from ..portable import user_cache
from .runtime import CompiledKernel

SUFFIX = ".kernel"


def list_cache_folders() -> list[Path]:
    """Return the folders for compiled kernels, in order of preference.

    The package's own `__pycache__` serves users whose home is missing or read-only.
    """
    chosen = os.environ.get("PRECEDE_CACHE_DIR")
    if chosen:
        return [Path(os.path.abspath(os.path.expanduser(chosen))) / "kernels"]
    places = [user_cache(), Path(__file__).parent / "__pycache__"]
    return [place.absolute() / "kernels" for place in places if place is not None]


class KernelCache:
    """Reads kernels from all of its folders, read-only ones included, and writes to the first that allows it."""

    def __init__(self, folders: Sequence[Path]) -> None:
        self.folders = folders
        self._has_failed_to_save = False

    @cached_property
    def writable_folder(self) -> Path | None:
        """The folder that receives new kernels; None if there is none. Asking for it creates it."""
        return next(filter(_can_write_to, self.folders), None)

    @property
    def is_writable(self) -> bool:
        """Whether new kernels are kept. This turns False when the disk fills up."""
        return self.writable_folder is not None and not self._has_failed_to_save

    def load(self, name: str) -> CompiledKernel | None:
        """Return the kernel with this symbol name; None if no folder has an intact copy."""
        for folder in self.folders:
            if found := load_kernel(folder / f"{name}{SUFFIX}"):
                return found
        return None

    def save(self, compiled: CompiledKernel) -> None:
        """Store a kernel if that is possible."""
        folder = self.writable_folder
        if folder is not None and not save_kernel(folder / f"{compiled.name}{SUFFIX}", compiled):
            self._has_failed_to_save = True

    def list_files(self) -> frozenset[str]:
        """Return the file names of all stored kernels."""
        names: set[str] = set()
        for folder in self.folders:
            with suppress(OSError):
                names.update(name for name in os.listdir(folder) if name.endswith(SUFFIX))
        return frozenset(names)


def save_kernel(file: Path, compiled: CompiledKernel) -> bool:
    """Write a compiled kernel to a file atomically, and return whether that worked."""
    content = json.dumps([compiled.name, compiled.results]).encode() + b"\n" + compiled.code
    temporary = _name_temporary_file(file.parent)
    try:
        file.parent.mkdir(parents=True, exist_ok=True)  # the cache may be deleted at any time
        temporary.write_bytes(_checksum(content) + b"\n" + content)
        temporary.replace(file)
    except OSError:
        return False
    finally:
        with suppress(OSError):
            temporary.unlink()
    return True


def load_kernel(file: Path) -> CompiledKernel | None:
    """Read a compiled kernel; None if the file is missing, damaged, or not named after its kernel."""
    try:
        checksum, _, content = file.read_bytes().partition(b"\n")
    except OSError:
        return None
    if _checksum(content) != checksum:
        return None
    head, _, code = content.partition(b"\n")
    name, results = json.loads(head)
    return CompiledKernel(name, results, code) if name == file.stem else None


def _checksum(content: bytes) -> bytes:
    return hashlib.sha256(content).hexdigest().encode()


def _name_temporary_file(folder: Path) -> Path:
    """Return an unused name. A process id would not do: containers that share the folder repeat them."""
    return folder / f".{os.urandom(8).hex()}.tmp"


def _can_write_to(folder: Path) -> bool:
    probe = _name_temporary_file(folder)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        probe.touch()
        probe.unlink()
    except OSError:
        return False
    return True
