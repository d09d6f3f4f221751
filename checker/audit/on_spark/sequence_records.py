"""Select the records that --sequence compares, on Spark, from events that precede's readers have parsed.

The executors run the selection of a local audit on each batch of events. That serves every format, but is slower than
`sequence_columns`, which needs no Python.
"""

from collections import Counter
from collections.abc import Iterator

import pyarrow as pa
from pyspark.sql import DataFrame
from pyspark.sql import functions as F

from ..execution import dictionary_encode
from ..sequences.positions import Position, parse_position
from ..sequences.query import RecordSummary
from ..sequences.records import select_records
from ..sequences.rules import RECORDS, SequenceRules, UnusableValue
from ..tables import DELIVER, EVENTS
from .frames import collect_rows, is_empty, map_events
from .reading import Context
from .sequence_windows import Records

MAX_DIGITS = 36
"""The longest whole numbers in which gaps are sought. Spark's decimals have 38 digits."""
ROWS = pa.schema(
    [*RECORDS, ("position", pa.string()), ("number", pa.string()), ("left_out", pa.string()), ("count", pa.int64())]
)
"""A row is either a record, with its `position` in a form that sorts and its `number` if it is a whole one, or else the
`count` of some events that are `left_out` for one cause."""


def encode_position(position: Position) -> str:
    """Return a string that sorts as a tuple of integers does: for each number 500 + its length, and then its digits.

    So (9,) gives "5019", and (10,) gives "50210". A negative number has 500 - its length, and its digits complemented.
    """
    parts = []
    for number in position:
        length = len(str(abs(number)))
        parts.append(f"{500 + length}{number}" if number >= 0 else f"{500 - length}{10**length + number:0{length}}")
    return "".join(parts)


def select_parsed_records(context: Context, events: DataFrame, rules: SequenceRules) -> Records:
    """Return the records among all `EVENTS`."""
    # A process that logs deliveries may also log mere receipts, which do not count.
    deliverers = events.where(F.col("kind") == DELIVER).select("process").distinct()
    delivering = [row["process"] for row in collect_rows(deliverers)]

    def select(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
        for batch in batches:
            records, left_out = select_records(pa.Table.from_batches([batch]), rules, delivering)
            yield _add_positions(records)
            yield pa.Table.from_pylist([{"left_out": cause, "count": n} for cause, n in left_out.items()], ROWS)

    # Select the records. `serial` tells apart those that share a line.
    rows = map_events(events.select(*EVENTS.names), select, ROWS)
    rows = context.caches.keep(rows.withColumn("serial", F.monotonically_increasing_id()))
    # Count what is left out, by cause. The rows without a cause are compared.
    cause = F.when(F.col("position").isNull(), "unusable").when(F.col("key").isNull() & bool(rules.key), "keyless")
    rows = rows.withColumn("left_out", F.coalesce("left_out", cause))
    totals = collect_rows(rows.groupBy("left_out").agg(F.sum(F.coalesce("count", F.lit(1))).alias("count")))
    left_out = Counter({row["left_out"]: row["count"] for row in totals})
    compared = left_out.pop(None, 0)
    # Find out which columns vary.
    groups = rows.where("left_out IS NULL").agg(
        (F.min("file") < F.max("file")).alias("has_files"),
        (F.count_distinct("consumer", "replica") > F.count_distinct("consumer")).alias("has_replicas"),
        (F.count_distinct("consumer", "replica") > F.count_distinct("replica")).alias("shares_replicas"),
        (F.count_distinct(F.coalesce("stream", F.lit(""))) > 1).alias("has_streams"),
        (F.count_distinct("consumer") > 1).alias("has_consumers"),
        (F.count_distinct("clock") > 1).alias("has_clocks"),
        (F.count_if(~F.col("stream").eqNullSafe(F.col("source"))) > 0).alias("has_prefixes"),
    )
    usable = rows.where("position IS NOT NULL").withColumn("number", F.col("number").cast("decimal(38, 0)"))
    has_numbers = not rules.gaps or is_empty(usable.where("number IS NULL"))
    frame, place = usable.drop("left_out", "count"), ("file", "line", "serial")
    summary = RecordSummary(**collect_rows(groups)[0], has_numbers=has_numbers)
    records = Records(frame, compared, left_out, summary, place=place)
    if not left_out["unusable"]:
        return records
    [first] = collect_rows(rows.where("left_out = 'unusable'").orderBy(*place).select(*UnusableValue._fields).limit(1))
    return records._replace(first_unusable=UnusableValue(**first))


def _add_positions(records: pa.Table) -> pa.Table:
    """Return `RECORDS` as `ROWS`."""
    texts, indices = dictionary_encode(records["value"])
    positions = [parse_position(text) for text in texts.to_pylist()]
    encoded = [position and encode_position(position) for position in positions]
    numbers = [str(one[0]) if one and len(one) == 1 and abs(one[0]) < 10**MAX_DIGITS else None for one in positions]
    for name, values in (("position", encoded), ("number", numbers)):
        records = records.append_column(name, pa.array(values, pa.string()).take(indices))
    for name in ("left_out", "count"):
        records = records.append_column(name, pa.nulls(records.num_rows, ROWS.field(name).type))
    return records
