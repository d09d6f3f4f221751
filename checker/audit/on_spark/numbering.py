"""Replace the strings of a large execution by numbers, for the tasks that must see all its events.

The check of order only compares ids and keys for equality, and only displays names, texts and trace ids. So Spark
replaces each of them by a 64-bit hash, its *number*, and the memory of a task does not depend on their lengths.

The task gives each number a short *stand-in* such as `~17~`, so that it can run the code of a local audit. Its result
then shows some stand-ins. Spark looks up those few strings, and the task runs again with them. So the result is that of
a local audit, down to the layout of its diagrams.

An *execution* is one recorded run. Its events have the columns of `tables.EVENTS`, as do *drafts*, the provisional
events of OpenTelemetry's spans. A column keeps its strings if the audit looks inside them, or if two hashes collide.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, reduce
from typing import TYPE_CHECKING

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import dictionary_encode
from ..execution_audit import AuditOptions
from ..readers.fields import is_partition
from ..tables import EVENTS, OTHER, UNCLEAR
from .frames import collect_rows, create_frame

if TYPE_CHECKING:
    from pyspark.sql import Column, DataFrame

MIN_EVENTS = 250_000
"""Smaller executions go to their task as they are: they fit into it anyway, and it takes a second or two."""
COLUMNS = ("message", "key", "name", "text", "trace")
"""The columns that may be replaced."""
COUNTER = r"(^|#)\p{N}+$"
"""Matches the ids that are bare numbers, such as 17 or a#17. The audit treats these specially, since they may recur."""
WHITESPACE = r"(?U)[\s\x1c-\x1f]+"
SURROGATES = range(0xD800, 0xE000)
STAND_IN = re.compile(r"~([0-9]{1,9})~")
"""It is short enough that `tables.shorten` never cuts it, at either end of a longer name."""


@dataclass(frozen=True)
class Numbering:
    """The columns that are replaced by numbers, and the rows with their strings. By default, no column is."""

    columns: tuple[str, ...] = ()
    strings: DataFrame | None = None

    def apply(self, frame: DataFrame) -> DataFrame:
        """Return `EVENTS` or drafts with numbers in place of the strings."""
        return frame.withColumns({name: _to_number(name) for name in self.columns}) if self.columns else frame

    def change_schema(self, schema: pa.Schema) -> pa.Schema:
        """Return the schema of the result of `apply`."""
        return pa.schema(field.with_type(pa.int64()) if field.name in self.columns else field for field in schema)

    def look_up(self, numbers: Collection[int]) -> dict[int, str]:
        """Return the string of each of a few numbers."""
        from pyspark.sql import functions as F

        assert self.strings is not None
        wanted = create_frame(self.strings.sparkSession, pa.table({"number": pa.array(list(numbers), pa.int64())}))
        pairs = (F.struct(_to_number(name).alias("number"), F.col(name).alias("string")) for name in self.columns)
        found = self.strings.select(F.inline(F.array(*pairs))).join(wanted.hint("broadcast"), "number", "left_semi")
        return {row["number"]: row["string"] for row in collect_rows(found.distinct())}


def is_large(events: int) -> bool:
    """Return whether an execution has so many events that Spark should relieve its task."""
    return events >= MIN_EVENTS


def choose_numbering(frames: Sequence[DataFrame], options: AuditOptions) -> Numbering:
    """Return which columns of some cached `EVENTS` or drafts can be numbers without a change of the result."""
    from pyspark.sql import functions as F

    if options.algorithm:  # a model gets the messages themselves
        return Numbering()
    used = ("execution", "kind", "word", "clock", *COLUMNS)
    rows = reduce(lambda first, second: first.unionByName(second), (frame.select(*used) for frame in frames))
    executions = rows.groupBy("execution").agg(
        F.count("*").alias("events"),
        F.bool_or(F.col("clock").isNotNull()).alias("has_clocks"),
        F.bool_or(F.col("message").rlike(COUNTER)).alias("has_counters"),
    )
    [facts] = collect_rows(executions.agg(*(F.max(name).alias(name) for name in executions.columns[1:])))
    if not is_large(facts["events"] or 0):
        return Numbering()
    kept = _find_conflicts(rows)
    if facts["has_clocks"] or "message" in kept:  # ids may be read from texts; a draft's name may become a text
        kept |= {"message", "text", "name"}
    if facts["has_counters"]:
        kept.add("message")
    if is_partition(options.rules.key or ""):  # such a key has parts, "topic/number"
        kept.add("key")
    return Numbering(tuple(name for name in COLUMNS if name not in kept), rows)


def _to_number(name: str) -> Column:
    """Return the numbers of a column. Keys that differ only in case get the same, so that `_find_conflicts` sees it."""
    from pyspark.sql import functions as F

    number = F.xxhash64(F.translate(name, *_list_cases()), F.lit(name)) if name == "key" else F.xxhash64(name)
    return F.when(F.col(name).isNotNull(), number)


@cache
def _list_cases() -> tuple[str, str]:
    """Return the letters that the analysis turns into lower case, and what each becomes.

    Spark's own `lower` differs from Arrow's: it has rules for some letters, and may know another version of Unicode.
    """
    codes = np.setdiff1d(np.arange(sys.maxunicode + 1), SURROGATES, assume_unique=True)
    letters = codes.astype("<u4").tobytes().decode("utf-32-le")
    lower = pc.utf8_lower(pa.scalar(letters)).as_py()
    changed = np.flatnonzero(np.frombuffer(lower.encode("utf-32-le"), "<u4") != codes)
    return "".join(letters[index] for index in changed), "".join(lower[index] for index in changed)


def _find_conflicts(rows: DataFrame) -> set[str]:
    """Return "key" and "message" if two values of that column have one number, which a second hash reveals.

    An id also conflicts with the same word in a line without a kind, since the analysis reports such lines.
    """
    from pyspark.sql import functions as F

    def describe(column: str, number: Column, check: Column) -> Column:
        return F.struct(F.lit(column).alias("column"), number.alias("number"), check.alias("check"))

    values = (describe(name, _to_number(name), F.xxhash64(F.lit(1), name)) for name in ("message", "key"))
    has_no_kind = F.col("kind").isin(OTHER, UNCLEAR) & F.col("word").isNull()
    words = F.when(has_no_kind, F.split(F.coalesce("message", "text", F.lit("")), WHITESPACE)).otherwise(F.array())
    mentions = F.transform(words, lambda word: describe("message", F.xxhash64(word), F.lit(0).cast("bigint")))
    uses = rows.select(F.inline(F.concat(F.array(*values), mentions))).where("number IS NOT NULL")
    checks = uses.groupBy("column", "number").agg(F.min("check").alias("least"), F.max("check").alias("greatest"))
    return {row["column"] for row in collect_rows(checks.where("least < greatest").select("column").distinct())}


class StandIns:
    """The stand-ins of one execution. `known` has the strings of some numbers, which need none."""

    def __init__(self, known: Mapping[int, str]) -> None:
        self.known_numbers = pa.array(list(known), pa.int64())
        self.known_strings = pa.array(list(known.values()), pa.string())
        # The stand-ins start above any real string that looks like one.
        lookalikes = (int(found[1]) for string in known.values() if (found := STAND_IN.fullmatch(string)))
        self.first = 1 + max(lookalikes, default=-1)
        self.numbers = np.zeros(0, np.int64)  # of the stand-ins, from `first` on

    def insert(self, table: pa.Table) -> pa.Table:
        """Return the `EVENTS` of a table in which some columns may be numbers. Further columns are kept."""
        for name in (name for name in COLUMNS if table[name].type == pa.int64()):
            numbers, indices = dictionary_encode(table[name])
            serials = pa.array(self.first + len(self.numbers) + np.arange(len(numbers))).cast(pa.string())
            known = self.known_strings.take(pc.index_in(numbers, self.known_numbers))
            strings = pc.coalesce(known, pc.binary_join_element_wise("~", serials, "~", ""))
            column = strings.take(pa.array(indices, mask=indices < 0))
            table = table.set_column(table.column_names.index(name), name, column)
            self.numbers = np.concatenate([self.numbers, numbers.to_numpy()])
        return table.cast(
            pa.schema(EVENTS.field(one.name) if one.name in EVENTS.names else one for one in table.schema)
        )

    def find_shown(self, row: Mapping[str, object]) -> list[int]:
        """Return the numbers whose strings a row of `PARTS` needs."""
        if not len(self.numbers):
            return []
        if row["shiviz"]:  # it shows every event of a small execution, and may cut a stand-in off a long line
            return list(self.numbers.tolist())
        texts = map(str, row.values())
        # The matches may overlap, since a name from the log may end in a tilde and digits.
        serials = {int(digits) for text in texts for digits in re.findall(f"(?={STAND_IN.pattern})", text)}
        indices = (serial - self.first for serial in serials)
        return [int(self.numbers[index]) for index in indices if 0 <= index < len(self.numbers)]
