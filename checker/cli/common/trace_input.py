"""Reads the trace file that a subcommand of `precede trace` names.

A file holds a `Trace`, the run of a model, a program or replicas; or a `TlaTrace`, the run of any TLA+ specification.
The latter has only variables, so the hints --messages, --sender and --receiver can say which of them hold messages.
"""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from precede.checker.api.tlc_check import SpecOptions
from precede.checker.core.trace import Trace, read_trace
from precede.checker.support.errors import UsageError
from .declared_options import declared_options

if TYPE_CHECKING:
    from precede.checker.tlc.traces.tla_trace import TlaTrace


message_options = declared_options(SpecOptions, "messages", "sender", "receiver")


def apply_hints(trace: Trace | TlaTrace, hints: Mapping[str, str | None]) -> Trace | TlaTrace:
    """Return the trace with the values of `message_options`. Raises UsageError if they do not fit it."""
    from precede.checker.tlc.traces.messages import require_usable_hints
    from precede.checker.tlc.traces.tla_trace import MessageHints, TlaTrace

    given = MessageHints(hints["messages"], hints["sender"], hints["receiver"])
    if not any(given):
        return trace
    if not isinstance(trace, TlaTrace):
        raise UsageError("--messages, --sender and --receiver are for the run of a TLA+ specification, not of a model")
    require_usable_hints(hinted := trace.with_hints(given))
    return hinted


def read_with_hints(file: Path, hints: Mapping[str, str | None]) -> Trace | TlaTrace:
    """Read a trace of either kind, and apply the hints."""
    if all(hint is None for hint in hints.values()):
        with suppress(UsageError):  # a model's trace is read without the modules for TLC, which are slow to import
            return read_trace(file)
    from precede.checker.tlc.traces.tla_trace import read_any_trace

    return apply_hints(read_any_trace(file), hints)
