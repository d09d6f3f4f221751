"""Select the records of a consumer's log that --sequence compares, and count the others by cause.

A log also has sends, failed attempts and unrelated lines, which must not count. The readers only guess from a name such
as `status` or `service` what a field means. `note_guesses` marks these guesses in the rules, so that the audit can
later test whether its verdict depends on them.
"""

from collections import Counter
from collections.abc import Collection, Sequence

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array, dictionary_encode, list_distinct
from ..handlers.consumers import strip_replica
from ..readers.detection import SPANS, LogFormat, ReadOptions
from ..readers.fields import to_string
from ..readers.records import join_with_slash
from ..readers.sequence_fields import is_consumer_group, is_record_timestamp
from ..readers.times import is_time_of_day
from ..tables import BROKEN, DELIVER, OTHER, RECEIVE, SEND, UNUSABLE_BITS
from .numbering import choose_numbering
from .positions import find_prefix
from .rules import RECORDS, SequenceRules

LEFT_OUT = {
    "broken": "lines that could not be read",
    "sends": "sends",
    "receipts": "receipts at a process that also logs its deliveries",
    "failed": "failed attempts",
    "failure_lines": "lines that report a failure",
    "unnumbered": "records without the field",
    "unusable": "records whose field holds no position",
    "no_partition": "records without their partition",
    "no_topic": "records without their topic",
    "no_group": "records without their consumer group",
    "untimed": "records without a time",
    "keyless": "records without the key",
}
"""Why an event is not compared. It is counted under the first cause that applies."""
STREAM_CAUSES = {"no_partition": "partition", "no_topic": "channel", "no_group": "group"}
"""The meaning of the field that a record lacks, for these causes."""
HOUR = "hour "
"""Begins further keys of the same counter, which are no causes: the hours that occur in times without a date."""


def note_guesses(rules: SequenceRules, forms: Sequence[LogFormat], reading: ReadOptions) -> SequenceRules:
    """Return the rules with what was only guessed from the names of fields, given the format of each log.

    Nothing is guessed for OpenTelemetry's spans and for --parser, which name their fields. Times are watched only if
    they may be the consumer's: Kafka's own timestamp is the producer's or the broker's. Raises UsageError if gaps
    cannot be sought.
    """
    times = [(name, form.layout.examples) for form in forms for name in form.layout.sampled_fields("time")]
    has_own_times = any("time" in reading.fields or not is_record_timestamp(name, names) for name, names in times)
    lacks_dates = any(is_time_of_day(to_string(examples[name])) for name, examples in times)
    rules = rules._replace(watches_times=has_own_times and not rules.order, lacks_dates=lacks_dates)
    rules = rules._replace(numbering=choose_numbering(rules, [form.layout for form in forms]))
    meanings = {meaning for form in forms for meaning in form.layout.fields if form.layout.sampled_fields(meaning)}
    texts = [form.text for form in forms if form.text and form.layout.fields.get("text")]
    rules = rules._replace(
        has_statements=bool(texts),
        templates=tuple(text.templates for text in texts),
        has_bare_partitions=meanings & {"partition", "channel", "sender"} == {"partition"},
    )
    rules = rules._replace(names_consumers=any(map(reading.fields.get, ("process", "service", "group", "execution"))))
    if reading.parser or all(form.format == SPANS for form in forms):
        return rules
    groups = [name for form in forms for name in form.layout.sampled_fields("group")]
    is_stated = rules.names_consumers or rules.replicas == "each"
    causes = [] if "status" in reading.fields else ["failed"]
    if "kind" not in reading.fields and not reading.words.custom:
        causes += ["sends", "receipts", "failure_lines"]
    return rules._replace(
        guesses_fields=True,
        guesses_consumers=not (is_stated or any(map(is_consumer_group, groups))),
        guessed_causes=tuple(causes),
    )


def list_delivering_processes(events: pa.Table) -> list[str]:
    """Return the processes that log deliveries. Their receipts may be in any order."""
    return list(list_distinct(events["process"].filter(pc.equal(events["kind"], DELIVER))).to_pylist())


def select_records(
    events: pa.Table, rules: SequenceRules, delivering: Collection[str]
) -> tuple[pa.Table, Counter[str]]:
    """Return the `RECORDS` among some events, and the others' number by cause. Each row is decided on its own.

    `delivering` is the result of `list_delivering_processes` for the whole log. Records without the key remain, since
    they show that a position is not missing. Positions are not parsed yet.
    """
    kind, has_key = events["kind"].to_numpy(), _to_mask(pc.is_valid(events["key"]))
    # The readers give a line such as "nack 17" the kind OTHER, but keep its position.
    is_failure_line = (kind == OTHER) & _to_mask(pc.is_valid(events["message"]))
    is_record = np.isin(kind, (DELIVER, RECEIVE, SEND)) | is_failure_line
    is_unnumbered = (kind == OTHER) & _to_mask(pc.is_null(events["word"]))
    left_out = Counter(
        broken=int((kind == BROKEN).sum()),
        unnumbered=int((is_unnumbered & has_key if rules.key else is_unnumbered).sum()),
    )
    unusable = pc.fill_null(events["unusable"], 0).to_numpy()
    causes = {
        "sends": kind == SEND,
        "receipts": (kind == RECEIVE) & _to_mask(pc.is_in(events["process"], pa.array(delivering, pa.string()))),
        "failure_lines": is_failure_line,
        "failed": _to_mask(events["failed"]) & ~is_failure_line,
        "no_partition": unusable & UNUSABLE_BITS["partition"] > 0,
        "no_topic": unusable & UNUSABLE_BITS["channel"] > 0,
        "no_group": unusable & UNUSABLE_BITS["group"] > 0,
    }
    if rules.order == "time":
        causes["untimed"] = _to_mask(pc.is_null(events["time"]))
    for cause, applies in causes.items():
        if cause not in rules.ignored_causes:
            left_out[cause] = int((is_record & applies).sum())
            is_record &= ~applies
    if rules.order == "time" and rules.lacks_dates:
        hours = np.nan_to_num(events["time"].to_numpy()[is_record]) // 3600
        left_out.update(f"{HOUR}{hour:.0f}" for hour in np.unique(hours))
    return _build_records(events if is_record.all() else events.filter(is_record), rules), +left_out


def _to_mask(column: pa.ChunkedArray) -> Array:
    return np.array(pc.fill_null(column, False))


def _add_prefixes(streams: pa.ChunkedArray, positions: pa.ChunkedArray) -> pa.ChunkedArray:
    """Add the prefix of each position to its stream: only a fault within one prefix is certain."""
    if pc.all(pc.ascii_is_decimal(positions)).as_py() is not False:
        return streams
    texts, indices = dictionary_encode(positions)
    prefixes = pa.array([*map(find_prefix, texts.to_pylist()), None], pa.string())
    return join_with_slash(streams, pa.chunked_array([prefixes.take(indices % len(prefixes))]))


def _name_sources(events: pa.Table, dropped: frozenset[str]) -> pa.ChunkedArray:
    """Return "topic/partition/sender" for each event, without the `dropped` parts."""
    channel = events["channel"]
    if {"channel", "partition"} <= dropped:
        channel = pa.chunked_array([pa.nulls(events.num_rows, pa.string())])
    elif dropped & {"channel", "partition"}:
        channel = pc.replace_substring_regex(channel, "^.*/" if "channel" in dropped else "/[^/]*$", "")
    return channel if "sender" in dropped else join_with_slash(channel, events["sender"])


def _build_records(events: pa.Table, rules: SequenceRules) -> pa.Table:
    """Convert the selected `EVENTS` to `RECORDS`. "worker-1" and "worker-2" are replicas of the consumer "worker"."""
    processes, numbers = dictionary_encode(events["process"])
    stems = pa.array([strip_replica(name) for name in processes.to_pylist()], pa.string())
    stems = events["process"] if stems.equals(processes) else stems.take(numbers)
    consumer = pc.coalesce(events["group"], events["service"], stems)
    clock = join_with_slash(events["process"], events["instance"])
    replica = consumer if rules.replicas == "service" else pc.coalesce(events["group"], clock)
    consumer = replica if rules.replicas == "each" else consumer
    if rules.writers:
        clock = join_with_slash(clock, pa.chunked_array([rules.writers]).take(events["file"]))
    stage = step = pa.nulls(events.num_rows, pa.string())
    if rules.has_statements:
        text = pc.binary_join_element_wise(pc.fill_null(events["text"], ""), "\t\t", "")  # --field may name any text
        template, names, step = (pc.list_element(pc.split_pattern(text, "\t"), part) for part in range(3))
        stage = pc.binary_join_element_wise(template, names, pc.fill_null(replica, ""), "\t")
        step = step if rules.guesses_consumers else join_with_slash(replica, step)
        replica = join_with_slash(replica, events["text"])
    run = pc.if_else(pc.equal(events["execution"], ""), None, events["execution"])
    scope = join_with_slash(run, events["namespace"])
    identity = ("content", "details") if rules.compares_details else ("content",)
    source = _name_sources(events, rules.dropped)
    columns = {
        "consumer": join_with_slash(scope, consumer),
        "replica": join_with_slash(scope, replica),
        "clock": clock,
        "stage": stage,
        "step": step,
        "source": source,
        "stream": _add_prefixes(source, events["message"]),
        "key": events["key"] if rules.key else pa.nulls(events.num_rows, pa.string()),
        "value": events["message"],
        "identity": pc.binary_join_element_wise(*(pc.fill_null(events[name], "") for name in identity), ""),
        **{name: events[name] for name in ("disposition", "time", "file", "line")},
    }
    return pa.table(columns, schema=RECORDS)
