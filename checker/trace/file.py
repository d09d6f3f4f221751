"""Serialises traces to JSON and writes them atomically; reads trace files as untrusted input."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from ..errors import EnvironmentProblem
from ..files import detect_encoding, read_bytes, write_text
from .data import Trace
from .document import trace_to_json
from .fields import TraceFormatError
from .reading import parse_trace

MAX_FILE_BYTES = 64 * 2**20
LINE_WIDTH = 120


def write_trace(trace: Trace, path: Path | str) -> None:
    """Write a trace. Raises EnvironmentProblem (full disk, no permission), with nothing half-written left behind."""
    write_text(Path(path), serialize_trace(trace))


def serialize_trace(trace: Trace) -> str:
    """Return the content of a trace file."""
    return _format_json(trace_to_json(trace), 0) + "\n"


def read_trace(path: Path | str) -> Trace:
    """Read a trace file of this format version or an older one. Raises EnvironmentProblem for anything else."""
    data = read_bytes(Path(path), "trace", MAX_FILE_BYTES)
    try:
        return parse_trace(_parse_json(data))
    except TraceFormatError as error:
        raise EnvironmentProblem(f"{path}: {error}") from None


def _parse_json(data: bytes) -> object:
    try:
        return json.loads(data.decode(detect_encoding(data)), parse_constant=_reject_nan_or_infinity)
    except UnicodeDecodeError:
        raise TraceFormatError("not a trace: the file is binary, not JSON text") from None
    except json.JSONDecodeError as error:
        raise TraceFormatError(
            f"not a trace: JSON ends or breaks in line {error.lineno} ({error.msg}); is it truncated?"
        ) from None
    except RecursionError:
        raise TraceFormatError("not a trace: JSON nested too deeply") from None
    except ValueError:
        raise TraceFormatError("not a trace: it holds a number that is too long, infinite or NaN") from None


def _reject_nan_or_infinity(constant: str) -> None:
    raise ValueError(constant)


def _format_json(value: Any, indent: int) -> str:
    """Format JSON with short values on one line, so that a matrix stays readable."""
    line = json.dumps(value)
    if not isinstance(value, dict | list) or not value or (indent and len(line) + indent <= LINE_WIDTH):
        return line
    inner = " " * (indent + 1)
    if isinstance(value, dict):
        parts = [f"{inner}{json.dumps(key)}: {_format_json(item, indent + 1)}" for key, item in value.items()]
        return "{\n" + ",\n".join(parts) + "\n" + " " * indent + "}"
    return "[\n" + ",\n".join(inner + _format_json(item, indent + 1) for item in value) + "\n" + " " * indent + "]"
