"""Summarise by which fields the logs of an audit with --sequence show failed attempts, and tell messages apart."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ..readers.detection import SPANS, ReadOptions
from ..readers.failure_fields import says_success
from ..readers.fields import to_string
from ..readers.read_stats import ReadStats
from ..readers.sequence_fields import find_finer_position


class FieldSummary(NamedTuple):
    """Names of fields in the first records. `readers.message_fields` defines content and details."""

    failure: Sequence[str] = ()
    """The fields that can mark a failed attempt."""
    has_outcomes: bool = True
    """Whether a failure is marked in the record of its attempt, as by a status, and not on a further line."""
    unclear_attempts: int = 0
    """The number of lines that may or may not report a failed attempt, unless the user has said how to read them."""
    identity: Sequence[str] = ()
    """The id and the content of a message."""
    details: Sequence[str] = ()
    names_message: bool = False
    """Whether the user has said with --field message= what identifies a message."""
    finer_position: str | None = None
    """A field that may order the messages with one position."""


def describe_fields(all_stats: Sequence[ReadStats], reading: ReadOptions) -> FieldSummary:
    """Return the summary of the logs that were read."""
    layouts = [stats.log.form.layout for stats in all_stats]

    def list_fields(*meanings: str) -> list[str]:
        names = (name for meaning in meanings for layout in layouts for name in layout.sampled_fields(meaning))
        return list(dict.fromkeys(names))

    names_status = "status" in reading.fields
    statuses = ((name, layout.examples[name]) for layout in layouts for name in layout.sampled_fields("status"))
    has_status = any(says_success(name, to_string(example).strip()) for name, example in statuses)
    unclear = sum(stats.unusable["status"].count for stats in all_stats if "status" in stats.unusable)
    finer = (
        find_finer_position(name, layout.examples)
        for layout in layouts
        for name in layout.sampled_fields("sequence")
        if not layout.sampled_fields("subposition")
    )
    return FieldSummary(
        failure=list_fields("status", "possible_status"),
        has_outcomes=names_status or has_status or all(stats.log.format == SPANS for stats in all_stats),
        unclear_attempts=0 if names_status else unclear,
        identity=list_fields("message", "content"),
        details=list_fields("details"),
        names_message="message" in reading.fields,
        finer_position=next(filter(None, finer), None),
    )
