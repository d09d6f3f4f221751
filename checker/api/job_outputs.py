"""Finds the output files and the inputs among the arguments of a job, for its command and its Python function alike."""

import os
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from precede.checker.support import output_kinds as kinds
from precede.checker.support.earlier_files import list_further_traces, report_earlier_files
from precede.checker.support.outputs import Output, require_outputs

OUTPUT_FILES = {
    "json": kinds.RESULT,
    "trace": kinds.TRACE,
    "html": kinds.PAGE,
    "csv": kinds.CSV,
    "parquet": kinds.PARQUET,
    "write": kinds.ASSUMPTIONS,
    "keep": kinds.KEPT_RUNS,
}
"""The kind of file that each keyword names, in every job that has it."""
OTHER_OUTPUTS = ("output", "out", "into", "smt2", "traces", "trace_dir", "witnesses", "write_spec", "pages")
"""The keywords whose files only the job itself knows."""
WATCHED_OUTPUTS = ("json", "trace", "html", "csv", "parquet", "traces", "trace_dir", "witnesses")
"""The keywords whose earlier files could pass for the answer of a job that does not write them."""
INPUT_FILES = ("file", "files", "logs", "known", "scenario", "baseline", "config", "spec")


def require_job_outputs(arguments: Mapping[str, Any], *further: Output) -> None:
    """Apply `require_outputs` to the files that the arguments name, and to `further` ones. Raises as it does."""
    named = {name: Path(path) for name in OUTPUT_FILES if isinstance(path := arguments.get(name), str | os.PathLike)}
    outputs = [Output(f"--{name}", path, OUTPUT_FILES[name]) for name, path in named.items()]
    may_check_replicas = arguments.get("replica") is not None or arguments.get("program") is not None
    if "trace" in named and may_check_replicas:
        outputs += [Output("--trace", path, kinds.TRACE) for path in list_further_traces(named["trace"])]
    require_outputs([*outputs, *further], _list_inputs(arguments))


@contextmanager
def guard_outputs(arguments: Mapping[str, Any], *further: Output) -> Iterator[None]:
    """Enclose the job of a Python function: do `require_job_outputs`, and later log the earlier files that it kept."""
    require_job_outputs(arguments, *further)
    with report_earlier_files(*map(arguments.get, WATCHED_OUTPUTS)):
        yield


def _list_inputs(arguments: Mapping[str, Any]) -> Iterator[str | Path]:
    """Yield the paths that the job may read. They need not exist."""
    for name, given in arguments.items():
        if name in OUTPUT_FILES or name in OTHER_OUTPUTS:
            continue
        for value in given if isinstance(given, list | tuple) else [given]:
            if not isinstance(value, str | os.PathLike):
                continue
            if name == "known" and os.path.isdir(value):
                yield from Path(value).glob("*.json")
            elif name == "folder":  # an exploration
                yield from Path(value).glob("*/level=*/*")
            elif name in INPUT_FILES:
                yield Path(value)
            else:  # as in "mine.py:Mine", the command of a program, or SQL; a bare word, such as ks, is no file
                text = os.fspath(value)
                words = (text, text.rpartition(":")[0], *re.split(r"""[\s=,'"`]""", text))
                yield from (word for word in words if "." in word)
