"""Turn the spans of a whole log into events on Spark, without any task that holds more than a part of the spans.

A *span* is a timed operation in a trace of OpenTelemetry. A consumer's span refers to its message's send, which is
often in another trace, and one task must see both to match them. So `interpret_spans` takes these steps:

1. Parse the spans into rows (`span_parsing`), and merge the *surveys* of their attributes into facts about the log.
2. Join on span ids and message ids, to find the traces that refer to each other. The connected components of that graph
   are the *groups*.
3. Interpret each group with the rules of a local audit. That gives *drafts* (`DRAFTS`), provisional rows of the audit's
   table of events (`EVENTS`).

`InterpretedSpans.assemble` later sorts and finishes the drafts of each *unit*: the files that form one *execution*, or
recorded run. All files are one unit, unless they repeat each other's ids.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import reduce
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
import pyarrow as pa

from precede.checker.support.errors import EnvironmentProblem
from ..readers.detection import SPANS, LogFormat
from ..readers.sources import Log, name_span_execution, skip_if_unreadable
from ..readers.span_assembly import DRAFTS, assemble_events
from ..readers.span_files import NoSpansError
from ..readers.span_graph import SpanGraph
from ..readers.span_positions import build_position_events
from ..readers.span_survey import SpanFacts, SpanSurvey
from ..readers.spans import SpanEvents
from ..tables import BROKEN, EVENTS
from .frames import Caches, collect_rows, create_frame, format_type, is_empty, map_events, map_tables, split_by
from .numbering import Numbering
from .reading import Context, parse_logs
from .span_parsing import SpanParser, decode_span, decode_survey

if TYPE_CHECKING:
    from pyspark.sql import Column, DataFrame

TASK_SPANS = 40_000
"""About how many spans a task interprets. Each takes some kilobytes as a Python object."""
SLICE_BITS = 30
"""Spans are ranked within slices of 2**30 nanoseconds, about a second."""
TRACE_GROUPS = pa.schema([("trace", pa.int64()), ("group", pa.int64())])
ALL_FILES = -1
"""The number of the unit if there is only one. Otherwise a unit has the number of its file."""


class _Unit(NamedTuple):
    """The name of a unit's execution, and what is known about all its spans."""

    execution: str
    facts: SpanFacts


class InterpretedSpans(NamedTuple):
    """The cached `rows` of all spans: `DRAFTS` with their `unit`, or `EVENTS` if there are no `units` to assemble."""

    rows: DataFrame
    units: dict[int, _Unit]

    def assemble(self, caches: Caches, numbering: Numbering) -> DataFrame:
        """Return the numbered `EVENTS`. The rules that need all drafts of a unit run in one task for each."""
        rows, units, schema = numbering.apply(self.rows), self.units, numbering.change_schema(EVENTS)
        if not units:
            return rows

        def assemble(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
            for table in split_by(batches, "unit"):
                unit = units[table["unit"][0].as_py()]
                yield assemble_events(table.select(DRAFTS.names), unit.execution, bool(unit.facts.names["execution"]))

        rows = rows.repartition(len(units), "unit")
        return caches.keep(map_events(rows.sortWithinPartitions("unit") if len(units) > 1 else rows, assemble, schema))


def interpret_spans(context: Context, logs: Sequence[Log]) -> tuple[InterpretedSpans, list[Log]]:
    """Return the rows of those logs that hold spans, and all logs, those with the fields that were found.

    Raises EnvironmentProblem or UsageError.
    """
    from pyspark.sql import functions as F

    options = context.options
    rows = parse_logs(context, [log for log in logs if log.format == SPANS], SpanParser(options.fields))
    counts = _count_spans(context, logs, rows)
    if not counts:
        return InterpretedSpans(create_frame(context.spark, EVENTS.empty_table()), {}), list(logs)
    rows = rows.where(F.col("file").isin(list(counts)))
    spans = rows.where(F.col("span").isNotNull())
    is_one = bool(options.together) or len(counts) == 1 or not _has_repeated_ids(spans)
    units = _survey_units(context, logs, rows, [list(counts)] if is_one else [[file] for file in counts])
    unit = (F.lit(ALL_FILES) if is_one else F.col("file")).alias("unit")
    context.progress(f"Spark matches the sends and deliveries of {sum(counts.values()):,} spans")
    grouped = _group_spans(spans.withColumn("unit", unit), tasks=2 + sum(counts.values()) // TASK_SPANS)
    has_positions = bool(options.fields.get("sequence"))  # --sequence needs no drafts: each span gives its final rows
    schema = EVENTS if has_positions else DRAFTS
    drafts = _interpret(grouped, units, schema).unionByName(_list_broken_lines(rows, schema))
    drafts = context.caches.keep(drafts if has_positions else drafts.withColumn("unit", unit))
    forms = {file: LogFormat(SPANS, units[ALL_FILES if is_one else file].facts.build_layout()) for file in counts}
    interpreted = InterpretedSpans(drafts, {} if has_positions else units)
    return interpreted, [replace(log, form=forms.get(log.number, log.form)) for log in logs]


def _count_spans(context: Context, logs: Sequence[Log], rows: DataFrame) -> dict[int, int]:
    """Return the number of spans in each file that has some. Raises EnvironmentProblem, or leaves the others out."""
    from pyspark.sql import functions as F

    first_broken = F.min(F.when(F.col("broken").isNotNull(), F.struct("line", "index", "broken"))).alias("first")
    found = {row["file"]: row for row in collect_rows(rows.groupBy("file").agg(F.count("start"), first_broken))}
    counts = {file: row["count(start)"] for file, row in sorted(found.items()) if row["count(start)"]}
    for log in logs:
        if log.format == SPANS and log.number not in counts and log.path not in context.options.left_out:
            first = found.get(log.number, {}).get("first")
            with skip_if_unreadable(log.path, log.inside, context.options):
                if first:
                    raise EnvironmentProblem(f"{log.path}:{first['line']}: {first['broken']}")
                raise NoSpansError.for_file(log.path)
    return counts


def _has_repeated_ids(spans: DataFrame) -> bool:
    from pyspark.sql import functions as F

    files = spans.groupBy("identity").agg(F.min("file").alias("first"), F.max("file").alias("last"))
    return not is_empty(files.where("first < last"))


def _survey_units(context: Context, logs: Sequence[Log], rows: DataFrame, units: list[list[int]]) -> dict[int, _Unit]:
    """Return the name and the facts of each unit, given its files. Raises UsageError for an unusable --field."""
    overrides = context.options.fields
    surveys: dict[int, SpanSurvey] = defaultdict(lambda: SpanSurvey(overrides))
    parts = rows.where("survey IS NOT NULL").select("file", "line", "index", "survey")
    for row in sorted(collect_rows(parts), key=lambda row: (row["file"], row["line"], row["index"])):
        surveys[row["file"]].merge(decode_survey(row["survey"], overrides))

    def merge(files: Sequence[int]) -> SpanSurvey:
        return reduce(SpanSurvey.merge, (surveys[file] for file in files), SpanSurvey(overrides))

    attributes = merge(sorted(surveys)).choose_attributes()
    return {
        ALL_FILES if len(units) == 1 else files[0]: _Unit(
            name_span_execution(logs, files, context.options), merge(files).conclude(attributes)
        )
        for files in units
    }


def _group_spans(spans: DataFrame, tasks: int) -> DataFrame:
    """Return `unit`, `rank` and `span` in partitions of whole groups, sorted by unit."""
    from pyspark.sql import functions as F

    spans = spans.withColumn("trace", F.xxhash64("unit", "trace"))  # a collision only joins two groups
    groups = map_tables(_link_traces(spans).repartition(1), _find_components, TRACE_GROUPS)
    grouped = _rank_by_start(spans).join(groups, "trace", "left").repartition(tasks, F.coalesce("group", "trace"))
    return grouped.select("unit", "rank", "span").sortWithinPartitions("unit")


def _link_traces(spans: DataFrame) -> DataFrame:
    """Return pairs of a `trace` and an `other` that share an id, enough to connect all that do."""
    from pyspark.sql import functions as F

    # A message id that is a bare number counts within its topic, and is stored as "ID TOPIC". If one has no topic, all
    # are compared without theirs.
    counters: Column = F.col("counters")
    if not is_empty(spans.where(F.exists(counters, lambda counter: counter.endswith(" ")))):
        counters = F.transform(counters, lambda counter: F.substring_index(counter, " ", 1))
    references = spans.select("unit", "trace", F.explode(F.concat("references", counters)).alias("id"))
    # Link each trace that uses an id to the lowest trace that does.
    uses = references.select("trace", F.xxhash64("unit", "id").alias("id"))
    shared = uses.groupBy("id").agg(F.min("trace").alias("other"), F.max("trace").alias("last")).where("other < last")
    return uses.join(shared, "id").where("trace != other").select("trace", "other").distinct()


def _find_components(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
    """Name a group for each linked trace. This single task gets only two integers for each link."""
    from scipy.sparse import coo_array
    from scipy.sparse.csgraph import connected_components

    if not (parts := list(batches)):
        return
    links = pa.Table.from_batches(parts)
    traces, ends = np.unique([links["trace"].to_numpy(), links["other"].to_numpy()], return_inverse=True)
    graph = coo_array((np.ones(links.num_rows, bool), tuple(ends.reshape(2, -1))), (len(traces), len(traces)))
    _, component = connected_components(graph, directed=False)
    lowest = np.unique(component, return_index=True)[1]  # unlike the number of a component, it is the same each time
    yield pa.table({"trace": traces, "group": traces[lowest[component]]})


def _rank_by_start(spans: DataFrame) -> DataFrame:
    """Give each span its `rank` by start in its file, which reports show in place of a line."""
    from pyspark.sql import Window
    from pyspark.sql import functions as F

    # One window over a whole file would run in one task. So rank within slices of time, and add the earlier slices.
    sliced = spans.withColumn("slice", F.shiftright("start", SLICE_BITS))
    earlier = Window.partitionBy("file").orderBy("slice").rowsBetween(Window.unboundedPreceding, -1)
    offsets = sliced.groupBy("file", "slice").count().withColumn("offset", F.sum("count").over(earlier))
    within = F.row_number().over(Window.partitionBy("file", "slice").orderBy("start", "line", "index"))
    ranked = sliced.withColumn("within", within).join(offsets, ["file", "slice"])
    return ranked.select("unit", "trace", "span", (F.coalesce("offset", F.lit(0)) + F.col("within")).alias("rank"))


def _interpret(grouped: DataFrame, units: dict[int, _Unit], schema: pa.Schema) -> DataFrame:
    """Return the `DRAFTS` of all spans, or for --sequence their `EVENTS`."""

    def interpret(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
        for table in split_by(batches, "unit"):
            spans = map(decode_span, table["span"].to_pylist(), table["rank"].to_pylist())
            facts = units[table["unit"][0].as_py()].facts
            if facts.names.get("sequence"):
                yield build_position_events(SpanGraph(spans, facts), ())
            else:
                yield SpanEvents(spans, facts).build_drafts()

    return map_tables(grouped, interpret, schema)


def _list_broken_lines(rows: DataFrame, schema: pa.Schema) -> DataFrame:
    from pyspark.sql import functions as F

    known = {"kind": F.lit(BROKEN), "file": F.col("file"), "line": F.col("line"), "text": F.col("broken")}
    columns = (known.get(field.name, F.lit(None)).cast(format_type(field.type)).alias(field.name) for field in schema)
    return rows.where("broken IS NOT NULL").select(*columns)
