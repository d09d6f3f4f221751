"""Tells the user about output files that an earlier job wrote, and that could pass for those of the present one."""

import logging
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from .output_kinds import TRACE
from .outputs import has_signature, is_stream

MAX_NAMES = 3


class EarlierFiles:
    """The files that are at a job's output paths before it starts."""

    def __init__(self, *targets: str | Path | None) -> None:
        """A target is a file, a folder for traces, or None if that output is not wanted."""
        self._stamps: dict[Path, tuple[int, int] | None] = {}
        self.result: Path | None = None
        """The target of --json."""
        self.add(*targets)

    def add(self, *targets: str | Path | None) -> None:
        """Take note of the files at further targets."""
        for target in filter(None, targets):
            with suppress(OSError, ValueError, TypeError):  # the job itself reports a wrong path
                self._stamps |= {file: _read_stamp(file) for file in _list_outputs(Path(target))}

    def delete_result(self) -> None:
        """Delete the earlier result, which would pass for the answer of a job that has failed."""
        if (file := self.result) and self._is_kept(file):
            with suppress(OSError):  # then `describe_kept` names it
                file.resolve().unlink()  # a link stays

    def _is_kept(self, file: Path) -> bool:
        return (stamp := self._stamps.get(file)) is not None and stamp == _read_stamp(file)

    def describe_kept(self) -> str | None:
        """Return one line that names those which are still unchanged; None if there are none."""
        names = [str(file) for file in self._stamps if self._is_kept(file)]
        if not names:
            return None
        listed = ", ".join(name if name.isprintable() else ascii(name) for name in names[:MAX_NAMES])
        more = f" and {len(names) - MAX_NAMES} more" if len(names) > MAX_NAMES else ""
        return f"precede: kept from an earlier run, not written by this one: {listed}{more}"


@contextmanager
def report_earlier_files(*targets: str | Path | None) -> Iterator[None]:
    """Run a job that may write these targets, and then log the earlier files that it has not replaced."""
    earlier = EarlierFiles(*targets)
    try:
        yield
    finally:
        if notice := earlier.describe_kept():
            # Under `-W error`, `warnings.warn` would replace the job's result or its exception.
            logging.getLogger("precede").warning(notice)


def list_further_traces(first: Path) -> list[Path]:
    """Return the existing files that are named like the further traces beside t.json: t-2.json, t-1.2.json, ..."""
    numbered = re.compile(rf"{re.escape(first.stem)}-\d+(\.\d+)?{re.escape(first.suffix)}")
    with suppress(OSError, ValueError):
        return [first.with_name(name) for name in sorted(os.listdir(first.parent)) if numbered.fullmatch(name)]
    return []


def _list_outputs(target: Path) -> list[Path]:
    """Return the traces in a folder; or a file with its further traces."""
    if target.is_dir():
        return [file for file in sorted(target.glob("*.json")) if has_signature(file, TRACE)]
    if not target.is_file() or is_stream(target):
        return []
    return [target, *(file for file in list_further_traces(target) if has_signature(file, TRACE))]


def _read_stamp(file: Path) -> tuple[int, int] | None:
    """Return what changes when precede replaces a file. None if it is missing, or empty as after `mktemp`."""
    with suppress(OSError):
        status = file.stat()
        return (status.st_ino, status.st_mtime_ns) if status.st_size else None
    return None
