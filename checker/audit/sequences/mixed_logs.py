"""Notice when the logs of an audit with --sequence have different fields, so that their records cannot be compared.

If a.log names the partition and b.log does not, their records fall into different ordering groups, and a step back
between the files would pass unseen. The functions here make such an audit incomplete instead.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from ..readers.detection import SPANS
from ..readers.read_stats import ReadStats
from ..readers.sequence_fields import is_offset
from ..readers.sources import Log
from ..tables import shorten
from .rules import SequenceRules

GROUPING_FIELDS = {
    "key": ("key",),
    "stream": ("epoch", "channel", "sender"),
    "consumer": ("execution", "namespace", "group", "process"),
}
"""The meanings of the fields that make up each column of an ordering group, apart from the partition."""


def list_stream_fields(rules: SequenceRules) -> tuple[str, ...]:
    """Return the meanings that each record must have if one has them, since its position means nothing without."""
    return ("partition", "channel") if is_offset(rules.field) else ("partition",)


def share_stream_fields(logs: Sequence[Log], rules: SequenceRules) -> list[Log]:
    """Have each log expect the stream fields that another has, so that its records count as lacking them."""
    layouts = [log.form.layout for log in logs if log.form.layout.has_sequence]
    expected: dict[str, Sequence[str]] = {}
    for meaning in list_stream_fields(rules):
        for layout in layouts:
            if names := layout.fields.get(meaning):
                expected[meaning] = names

    def complete(log: Log) -> Log:
        layout = log.form.layout
        lacking = {meaning: names for meaning, names in expected.items() if not layout.fields.get(meaning)}
        if not (lacking and layout.has_sequence):
            return log
        return replace(log, form=replace(log.form, layout=replace(layout, fields={**layout.fields, **lacking})))

    return list(map(complete, logs))


def list_field_reasons(all_stats: Sequence[ReadStats], rules: SequenceRules) -> Iterator[str]:
    """Yield a reason for incomplete for each of the `GROUPING_FIELDS` that only some logs have, if it is needed."""
    logs = [stats.log for stats in all_stats if stats.messages > stats.sends and stats.log.format != SPANS]
    # A column is needed unless the check also compares across its values, in one of its wider groupings.
    comparisons = rules.list_comparisons(has_files=True, has_replicas=True, has_streams=True, has_consumers=True)
    needed = {
        "key": bool(rules.key),
        "stream": all("stream" in one.columns for one in comparisons),
        "consumer": not rules.guesses_consumers,
    }
    has_groups = all(log.form.layout.sampled_fields("group") for log in logs)  # then they name the consumers
    for meaning in (meaning for column in GROUPING_FIELDS if needed[column] for meaning in GROUPING_FIELDS[column]):
        having = [log for log in logs if log.form.layout.sampled_fields(meaning)]
        lacking = [log for log in logs if not log.form.layout.sampled_fields(meaning)]
        # For the fields of a stream, `share_stream_fields` has already seen to it.
        is_settled = meaning in list_stream_fields(rules) or (meaning == "process" and has_groups)
        if having and lacking and not is_settled:
            name = shorten(having[0].form.layout.sampled_fields(meaning)[0])
            remedy = "" if meaning in ("key", "epoch") else f", or give --field {meaning}= if it makes no difference"
            yield (
                f"{lacking[0].path.name} lacks the field `{name}` that {having[0].path.name} has, so their records "
                f"cannot be compared; add the field, or audit each file alone{remedy}"
            )
