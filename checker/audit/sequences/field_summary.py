"""Summarise which fields of the logs mark a failed attempt, and which tell messages apart, for --sequence.

If a position occurs twice, the second record may be a duplicate, the retry of a failed attempt, or another message. The
readers guess from fields such as `error` and `event_id` which it is. `outcome` needs the names of those fields,
to explain its verdict and to decide whether a guess leaves it open.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ..readers.detection import SPANS, LogFormat, ReadOptions
from ..readers.failure_fields import says_success
from ..readers.fields import to_string
from ..readers.read_stats import ReadStats
from ..readers.sequence_fields import find_finer_position
from ..readers.vocabulary import says_failure


class FieldSummary(NamedTuple):
    """The names of the relevant fields in the first records of the logs, and what follows from them."""

    failure: Sequence[str] = ()
    """The fields that can mark a failed attempt."""
    has_outcomes: bool = True
    """Whether a failure is marked in the record of its attempt, as by a status, and not on a further line."""
    unclear_attempts: int = 0
    """The number of lines that may or may not report a failed attempt, unless the user has said how to read them."""
    disposition: Sequence[str] = ()
    """Other fields that may say what became of a message."""
    identity: Sequence[str] = ()
    """The fields that surely belong to the message: its id and its payload."""
    details: Sequence[str] = ()
    """The fields that may belong to the message or to the consumer, such as `amount`."""
    differing: Sequence[str] = ()
    """See `FieldLayout.differing`."""
    names_message: bool = False
    """Whether the user has said with --field message= what identifies a message."""
    has_parser: bool = False
    """Whether the fields are the groups of --parser."""
    finer_position: str | None = None
    """A field that may order the messages with one position."""
    names_status: bool = False
    """Whether the user has said which field is the status."""
    other_verbs: Sequence[str] = ()
    """The verbs, such as `ack`, whose records are left out since they mean neither send, receipt nor delivery."""
    divider: tuple[str, str] | None = None
    """See `FieldLayout.divider`."""
    texts: Mapping[int, LogFormat] = {}
    """The formats of the logs that are read as text, by their numbers."""


def describe_fields(all_stats: Sequence[ReadStats], reading: ReadOptions) -> FieldSummary:
    """Return the summary of the logs that were read."""
    layouts = [stats.log.form.layout for stats in all_stats]

    def list_fields(*meanings: str) -> list[str]:
        names = (name for meaning in meanings for layout in layouts for name in layout.sampled_fields(meaning))
        return list(dict.fromkeys(names))

    has_status_group = bool(reading.parser) and "status" in list_fields("status")
    names_status = "status" in reading.fields or has_status_group
    statuses = ((name, layout.examples[name]) for layout in layouts for name in layout.sampled_fields("status"))
    has_status = any(says_success(name, to_string(example).strip()) for name, example in statuses)
    # The readers count a line under `unusable["status"]` if they cannot tell whether it reports a failed attempt.
    unclear = sum(stats.unusable["status"].count for stats in all_stats if "status" in stats.unusable)
    finer = (
        find_finer_position(name, layout.examples)
        for layout in layouts
        for name in layout.sampled_fields("sequence")
        if not layout.sampled_fields("subposition")
    )
    differing = (name for layout in layouts for name in layout.differing)
    dividers = (layout.divider for layout in layouts if layout.divider)
    text_formats = {stats.log.number: stats.log.form for stats in all_stats if stats.log.form.statements}
    other_verbs = {verb for stats in all_stats for verb in stats.other if not says_failure(verb)}
    has_only_spans = all(stats.log.format == SPANS for stats in all_stats)
    return FieldSummary(
        failure=list_fields("status", "possible_status"),
        has_outcomes=names_status or has_status or has_only_spans,
        unclear_attempts=0 if "status" in reading.fields else unclear,
        disposition=list_fields("disposition"),
        identity=list_fields("message", "content"),
        details=list_fields("details"),
        differing=list(dict.fromkeys(differing)),
        names_message="message" in reading.fields,
        has_parser=bool(reading.parser),
        finer_position=next(filter(None, finer), None),
        names_status=names_status,
        divider=next(dividers, None),
        texts=text_formats,
        other_verbs=sorted(other_verbs),
    )
