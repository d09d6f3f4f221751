"""The Arrow schemas of the audit's tables, and the codes in their columns. Each column carries its description.

The readers convert every log to `EVENTS`, with one row per event. A plain log needs only the first ten columns. Those
from `sequence` to `is_presumed` are for spans:

- Two events of a process may have run at the same time if they belong to different requests, the outermost spans
  around them. `request_start` and `settled` (when the event is over) decide that. They are *ticks*: ranks among all
  times of the log, which stay exact where a float would round nanoseconds away.
- A "receive" span may cover only the wait for a message (a poll), or its handler. `time` takes it for a poll, and
  `earliest_time` for a handler. `latest_end` and `is_presumed` likewise record what the span leaves open.

`--out` stores each finished execution as a row of `PARTS`, and derives `EXECUTIONS`, `PROBLEMS` and `VIOLATIONS` from
those rows. These four are Parquet files. With --sequence, it stores only `SEQUENCE_VIOLATIONS`.
"""

from collections.abc import Sequence

import pyarrow as pa

from precede.checker.core.trace.values import printable
from precede.checker.support.shell import format_command

OTHER, SEND, DELIVER, RECEIVE = range(4)
"""The values of the column `kind`. A message is *received* when it arrives, and *delivered* when the application gets
it. `OTHER` is a local event."""
BROKEN = -1
"""The kind of a line that looks like an event but cannot be parsed; the column `text` says why."""
IGNORED = -2
"""The kind of a line that does not look like an event."""
UNCLEAR = 4
"""The kind of an event that has a message id, but an unknown or missing verb."""
UNMATCHED = "unmatched consumer"
"""The value in the column `word` for a consumer's span whose message comes from outside the log."""
UNHANDLED = "received, not handled"
"""The `word` of a receive span whose message no span of its service handles, although others of its topic are."""
DISPOSITION_END = "\x1e"
"""Ends each `NAME=VALUE` in the column `disposition`."""
UNUSABLE_BITS = {"time": 1, "destinations": 2, "partition": 4, "channel": 8, "group": 16, "status": 32}
"""The bit that is set in the column `unusable` if a line's value for this optional field cannot be used."""
_UNUSABLE_LEGEND = ", ".join(f"{bit} {field}" for field, bit in UNUSABLE_BITS.items())
MAX_DISPLAY_LENGTH = 60
KIND_NAMES = ("other", "send", "deliver", "receive")
MAX_NAME_LENGTH = 1000
"""The most characters in the name of a process, message or execution."""
MAX_TEXT_LENGTH = 2000


def _column(name: str, arrow_type: pa.DataType, text: str) -> pa.Field:
    return pa.field(name, arrow_type, metadata={"description": text})


EVENTS = pa.schema(
    [
        _column("execution", pa.string(), "the name of the execution"),
        _column("process", pa.string(), "the process of the event"),
        _column("kind", pa.int8(), "0 other, 1 send, 2 deliver, 3 receive, 4 unclear, -1 broken, -2 passed over"),
        _column("message", pa.string(), "the id of the message; null if it has none, or where clocks stand for ids"),
        _column("destinations", pa.list_(pa.string()), "of a send; null where the log does not say"),
        _column("time", pa.float64(), "when, in the log's own unit; null where the log does not say"),
        _column("clock", pa.string(), "the vector clock as the log spells it; null for logs with message ids"),
        _column("text", pa.string(), "what the log says of the event, or why a line is broken; or null"),
        _column("file", pa.int32(), "the number of the log among those given, from 0"),
        _column("line", pa.int64(), "the line, or the row of a Parquet file, from 1"),
        _column("sender", pa.string(), "who sent the message; null where the log does not say"),
        _column("channel", pa.string(), "its topic or queue, with the partition; or null"),
        _column("name", pa.string(), "of a send: what to call the message in place of its id; or null"),
        _column("word", pa.string(), "the log's word for an event of kind 0 or 4, or the problem code for -1; or null"),
        _column("unusable", pa.int8(), f"optional fields whose values were unusable, summed: {_UNUSABLE_LEGEND}"),
        _column("has_zone", pa.bool_(), "whether `time` is a number or has a zone; null without a time, and for spans"),
        _column("key", pa.string(), "the key of the message, such as an order id; or null"),
        _column("group", pa.string(), "the consumer group of a delivery; or null"),
        _column("service", pa.string(), "the service of which the process is a replica; or null"),
        _column("instance", pa.string(), "which replica, if `process` names only the service; or null"),
        _column("namespace", pa.string(), "the namespace of the service; or null"),
        _column("end", pa.float64(), "when the handler of a delivery ended; or null"),
        _column("failed", pa.bool_(), "whether that handler failed; or null"),
        _column("trace", pa.string(), "the trace id; or null"),
        _column("call", pa.bool_(), "whether the message is a request or reply, which need not be in order; or null"),
        _column("batch", pa.int64(), "equal for sends, or deliveries, that have no order among them; or null"),
        _column("sequence", pa.int64(), "the order of the events of spans, which replaces that of lines; or null"),
        _column("request", pa.int64(), "of spans: the number of the outermost span around it in its process; or null"),
        _column("tick", pa.int64(), "of spans: the rank of `time`, which is too coarse for nanoseconds; or null"),
        _column("request_start", pa.int64(), "the tick at which the request started; or null"),
        _column("settled", pa.int64(), "`tick`, or for a send the tick at which it or its request ended; or null"),
        _column("earliest_tick", pa.int64(), "of a span that is a poll or a handler: its tick as a handler; or null"),
        _column("earliest_time", pa.float64(), "the same as a time; or null"),
        _column("latest_end", pa.float64(), "until when the handler may have run, if its span does not say; or null"),
        _column("is_presumed", pa.bool_(), "whether `failed` only follows from a redelivery; or null"),
        _column("content", pa.string(), "with --sequence: the id of the message, else its own fields; or null"),
        _column("details", pa.string(), "the fields that may be the message's or the consumer's; or null"),
        _column("disposition", pa.string(), "with --sequence: its statuses that are no known success; or null"),
    ]
)

PROBLEM_COLUMNS = [
    _column("file", pa.string(), "the log"),
    _column("line", pa.int64(), "the line, or the row of a Parquet file, from 1"),
    _column("code", pa.string(), "what kind of problem: see `precede audit --help`"),
    _column("text", pa.string(), "what is wrong, in words"),
]
MAX_VIOLATIONS = 100_000
"""The most stored violations of each kind, for one execution."""
VIOLATION_COLUMNS = [
    _column("early", pa.string(), "the message that was delivered too early, or whose handler began too early"),
    _column("process", pa.string(), "where"),
    _column("early_file", pa.string(), "the log with that delivery"),
    _column("early_line", pa.int64(), "its line"),
    _column(
        "late", pa.string(), "the last one there that should have come before; null where the one is not delivered"
    ),
    _column("late_line", pa.int64(), "the line of its delivery, or null"),
    _column("fifo", pa.bool_(), "whether an earlier message of the same sender to the process came later or never"),
    _column("held_events", pa.int64(), "events of the process for which the early one should have been held; or null"),
    _column("held_time", pa.float64(), "the same in the time of the log, or null"),
    _column("kind", pa.string(), "early; or race, if the handlers of the two messages overlap"),
    _column("key", pa.string(), "the key of the early message, or null"),
    _column("late_file", pa.string(), "the log with the delivery of the late one, or null"),
]
EXECUTION_COLUMN = _column("execution", pa.string(), "the name of the execution")
PROBLEMS = pa.schema([EXECUTION_COLUMN, *PROBLEM_COLUMNS])
VIOLATIONS = pa.schema([EXECUTION_COLUMN, *VIOLATION_COLUMNS])
SEQUENCE_VIOLATIONS = pa.schema(
    [
        _column("kind", pa.string(), "regression, repeat or gap"),
        _column("consumer", pa.string(), "the consumer group, or else the service or process"),
        _column("stream", pa.string(), "the topic, partition and sender within which positions count; or null"),
        _column("key", pa.string(), "the value of --key; null without it, and for a gap between offsets"),
        _column("value", pa.string(), "the position of the record, as the log spells it"),
        _column("file", pa.string(), "the log"),
        _column("line", pa.int64(), "the line, the row or the span, from 1"),
        _column("other_value", pa.string(), "the higher or equal position before it, or the last one before the gap"),
        _column("other_file", pa.string(), "the log with that position"),
        _column("other_line", pa.int64(), "its line"),
    ]
)
PARTS = pa.schema(
    [
        EXECUTION_COLUMN,
        _column("document", pa.string(), "what was found, as the JSON of one of the `executions` of precede-audit"),
        _column("problems", pa.list_(pa.struct(PROBLEM_COLUMNS)), "what is not well-formed"),
        _column("violations", pa.list_(pa.struct(VIOLATION_COLUMNS)), "deliveries too early, and then races"),
        _column("diagrams", pa.list_(pa.string()), "space-time diagrams around violations, SVG"),
        _column("traces", pa.list_(pa.string()), "the same as the texts of trace files"),
        _column("shiviz", pa.string(), "the execution as a log for ShiViz, or null where it is too long"),
    ]
)
EXECUTIONS = pa.schema(
    [
        EXECUTION_COLUMN,
        _column("verdict", pa.string(), "synchronous, causal, race, fifo, none, or incomplete if nothing is violated"),
        _column("processes", pa.int64(), "processes"),
        _column("events", pa.int64(), "events of the log"),
        _column("messages", pa.int64(), "messages with a send"),
        _column("copies", pa.int64(), "of them to their destinations"),
        _column("undelivered", pa.int64(), "copies that the log does not deliver"),
        _column("problems", pa.int64(), "what is not well-formed"),
        _column("early_deliveries", pa.int64(), "deliveries that violate causal order"),
        _column("held_events", pa.int64(), "events that holding back would have cost in all"),
    ]
)


def shorten(text: str) -> str:
    """Return a name from a log in printable form: on one line and of bounded length."""
    return printable(text if len(text) <= MAX_DISPLAY_LENGTH else f"{text[: MAX_DISPLAY_LENGTH - 15]}...{text[-12:]}")


def format_option(flag: str, value: str) -> str:
    """Return an option to paste into a shell. Its value comes from a log, and is cut only if it is absurdly long."""
    return printable(format_command(flag, value[:MAX_NAME_LENGTH]))


def list_some(names: Sequence[str], limit: int, more: str = "...") -> str:
    """Join the first `limit` names with commas, and end in `more` if there are others."""
    return ", ".join([*names[:limit], more] if len(names) > limit else names)


def events_from_columns(columns: dict[str, pa.Array], rows: int) -> pa.Table:
    """Build an `EVENTS` table from some of its columns, filling the others with nulls."""
    # The missing columns of one type share one array of nulls, which saves memory.
    missing_types = {field.type for field in EVENTS if field.name not in columns}
    nulls = {kind: pa.nulls(rows, kind) for kind in missing_types}
    return pa.table([columns.get(field.name, nulls.get(field.type)) for field in EVENTS], schema=EVENTS)
