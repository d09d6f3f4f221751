"""Check on Spark that the positions in a consumer's log rise (--sequence), with window functions and no Python.

A *record* is one message that a consumer took, and its *position* is its offset or version. Positions must rise within
each *ordering group*, such as the records of one consumer, *stream* (partition) and key. In 0, 2, 1, 2, 5, the 1 is a
*regression*, the second 2 is a *repeat*, and 3 to 4 is a *gap*. Different messages with one position are a *tie*. A log
may not say which records share a group, so several groupings (*comparisons*) are tried, from the narrowest to the
widest. A finding in a grouping that is only a guess is *undecided*. The counts equal those of `sequences.check`.

One window over all records finds the *suspects*: those not above the highest earlier position of their group. They are
usually few. Only for these does a join look up the first records of their own position and of that highest one, which
tell a repeat from a regression. Spark sorts a group on disk if need be, so a very frequent key costs time but no
memory.

The columns that form groups are `consumer`, `replica` (one instance of a consumer), `stream`, `key` and `file`. `value`
is the position as the log spells it, and `identity` is equal for the records of one message. A comparison has its
`columns`, says whether it `finds_repeats` besides regressions, and has a `guess` if it is one. The *main* grouping,
`rules.group_columns`, is by consumer, stream and key.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import reduce
from operator import or_
from typing import TYPE_CHECKING, NamedTuple

from ..sequences.check import gaps_error
from ..sequences.rules import (
    GAP,
    MAX_EXAMPLES,
    MAX_KEYS,
    REGRESSION,
    REPEAT,
    UNDECIDED,
    Comparison,
    Relation,
    SequenceCounts,
    SequenceFinding,
    SequenceRules,
    UnusableValue,
    relate,
)
from .frames import Caches, collect_rows, is_empty, join_on

if TYPE_CHECKING:
    from pyspark.sql import Column, DataFrame

RECORDS_PER_SORT = 500_000
"""Spark's own choice is millions, which sort a quarter slower. Still smaller sorts gain nothing, and need more
partitions, beyond 200 of which Spark takes a slower way to write a shuffle."""
MAX_PARTITIONS = 10_000
SMALL_SHARE = 0.25
"""Up to this share of all groups, it pays to keep the groups with suspects apart instead of reading the logs again."""


class Records(NamedTuple):
    """The records with a usable position, and what is known about them.

    `frame` has the columns of `RECORDS`, a `position` that sorts in the order of positions, and its whole `number`.
    """

    frame: DataFrame
    compared: int
    """How many are compared: with --key, those that have one."""
    left_out: Counter[str]  # how many lines are no records, by cause
    has_files: bool  # whether there are several files
    has_replicas: bool  # whether some consumer has several replicas
    has_streams: bool  # whether there are several streams
    has_consumers: bool  # whether there are several consumers
    shares_replicas: bool
    """Whether a replica belongs to several consumers, so that its ordering groups are not within theirs."""
    has_numbers: bool
    """Whether every position is a whole number."""
    labels: Sequence[str | None] = ()
    """If consumers, replicas and streams are integers in `frame`, which are quicker to sort: the name of each."""
    place: Sequence[str] = ("file", "line")
    """The columns that identify a record, in the order of the logs. One line may hold a whole batch."""
    first_unusable: UnusableValue | None = None


def check_records(records: Records, rules: SequenceRules, caches: Caches) -> SequenceCounts:
    """Check all records. Raises UsageError if gaps cannot be sought."""
    from pyspark.sql import functions as F

    counts = SequenceCounts(records.compared, left_out=records.left_out, first_unusable=records.first_unusable)
    if not records.compared:
        return counts
    if rules.gaps and not records.has_numbers:
        raise gaps_error(rules)
    compared = records.frame.where(F.col("key").isNotNull()) if rules.key else records.frame
    # Without an order of the rows, equal times are taken in the most favourable order, and reported.
    by_time = ["time"] if rules.has_row_order else ["time", "position"]
    order = [*by_time, *records.place] if rules.order == "time" else [*records.place]
    checker = _Checker(order, records.place, records.shares_replicas, rules, caches)
    comparisons = rules.list_comparisons(
        records.has_files, records.has_replicas, records.has_streams, records.has_consumers
    )
    if not (records.has_replicas or records.shares_replicas):
        # Replicas and consumers then form the same groups, so their comparisons can share a window.
        comparisons = [one._replace(columns=_name_consumers(one.columns)) for one in comparisons]
    findings = checker.compare(counts, compared, comparisons, rules)
    if rules.gaps:
        findings.append(checker.find_gaps(counts, compared if "key" in rules.gap_columns else records.frame, rules))
    if findings:
        _add_findings(counts, caches.keep(_unite(findings)), records.labels, records.place)
    return counts


def _name_consumers(columns: tuple[str, ...]) -> tuple[str, ...]:
    """Return the columns of a grouping with "consumer" in place of "replica"."""
    return tuple("consumer" if name == "replica" else name for name in columns)


def _unite(frames: Sequence[DataFrame]) -> DataFrame:
    return reduce(lambda first, second: first.unionByName(second), frames)


class _Suspects(NamedTuple):
    """The suspects of some ordering groups, each with the `highest` position before it, and how many there are."""

    frame: DataFrame
    suspects: int
    groups: int  # all groups, with or without suspects
    has_falling_times: bool  # whether the times contradict the order of the lines in some group
    has_equal_times: bool  # whether two positions of a group have one time, and nothing else orders them


class _Checker(NamedTuple):
    """The steps of the check. `order` has the columns by which a group's records are sorted. `place` and
    `shares_replicas` are as in `Records`."""

    order: list[str]
    place: Sequence[str]
    shares_replicas: bool
    rules: SequenceRules
    caches: Caches

    def compare(
        self, counts: SequenceCounts, records: DataFrame, comparisons: list[Comparison], rules: SequenceRules
    ) -> list[DataFrame]:
        """Count the groups and pairs. Return a DataFrame with each record's first finding, if there may be one."""
        from pyspark.sql import Window
        from pyspark.sql import functions as F

        # The totals come from the main grouping.
        main = self.find_suspects(records, rules.group_columns, counts.records)
        counts.add_relation(Relation.FIRST, main.groups)
        counts.add_relation(Relation.HIGHEST, counts.records - main.groups - main.suspects)
        counts.has_contrary_times, counts.has_equal_times = main.has_falling_times, main.has_equal_times
        found = []
        if main.suspects:
            # Narrower ordering groups can have suspects only within the main groups that have some.
            affected, size = records, counts.records
            if len(comparisons) > 1 and main.suspects <= SMALL_SHARE * main.groups:
                size = size * main.suspects // main.groups
                groups = main.frame.select(*rules.group_columns)
                affected = self.caches.keep(join_on(records, groups, rules.group_columns, "left_semi"))
            explained = self.caches.keep(self.explain(affected, main.frame, rules.group_columns))
            for row in collect_rows(explained.groupBy("relation").count()):
                counts.add_relation(Relation(row["relation"]), row["count"])
                counts.has_late_repeats |= row["relation"] == Relation.LATE_SAME
        # Find the suspects of each comparison, and reuse those of the main grouping where possible.
        for priority, comparison in enumerate(comparisons):
            columns = comparison.columns
            is_within_consumer = "consumer" in columns or ("replica" in columns and not self.shares_replicas)
            if not ("stream" in columns and is_within_consumer):  # its ordering groups are wider
                wider = self.find_suspects(records, columns, counts.records)
                counts.has_contrary_times |= wider.has_falling_times
                if not wider.suspects:
                    continue
                own = self.caches.keep(self.explain(records, wider.frame, columns))
                late_repeats = own.where(F.col("relation") == Relation.LATE_SAME.value)
                counts.has_late_repeats = counts.has_late_repeats or not is_empty(late_repeats)
            elif not main.suspects:
                continue
            elif columns == rules.group_columns:
                own = explained
            else:
                own = self.explain(affected, self.find_suspects(affected, columns, size).frame, columns)
            found.append(_name_findings(own, comparison, rules).withColumn("priority", F.lit(priority)))
        if len(found) > 1:  # each record keeps the finding of its first comparison
            rank = F.row_number().over(Window.partitionBy(*self.place).orderBy("priority"))
            found = [_unite(found).withColumn("rank", rank).where("rank = 1").drop("rank")]
        return [frame.drop("priority") for frame in found]

    def find_suspects(self, records: DataFrame, group: Sequence[str], size: int) -> _Suspects:
        """Run the window over about `size` records. Count the groups by their first records, in the same pass."""
        from pyspark.sql import Window
        from pyspark.sql import functions as F

        partitions = min(size // RECORDS_PER_SORT + 1, MAX_PARTITIONS)
        # Spark sorts quickly only where the first 8 bytes of the first column differ, so the group's hash goes first.
        hashed = records.repartition(partitions, F.hash(*group)).withColumn("hash", F.hash(*group))
        earlier = Window.partitionBy("hash", *group).orderBy(*self.order).rowsBetween(Window.unboundedPreceding, -1)
        # Mark each record with the highest earlier position, whether its time is below an earlier one (`falls`), and
        # whether only a guess orders it, since the record before has the same time (`is_tied`).
        falls = F.col("time") < F.max("time").over(earlier) if self.rules.watches_times else F.lit(False)
        is_tied = F.lit(False)
        if not self.rules.has_row_order:
            previous = F.max(F.struct("time", "position")).over(earlier)
            is_tied = (previous["time"] == F.col("time")) & (previous["position"] != F.col("position"))
        marked = hashed.withColumns({"highest": F.max("position").over(earlier), "falls": falls, "is_tied": is_tied})
        is_first, is_suspect = F.col("highest").isNull(), F.col("position") <= F.col("highest")
        # One aggregate both lists the suspects and counts the rest: each suspect gets a row of its own, and all other
        # records share the row null.
        description = F.struct(*dict.fromkeys([*group, *self.place]), "position", "highest")
        suspect = F.when(is_suspect, description).alias("suspect")
        marked_groups = marked.where(is_first | is_suspect | F.col("falls") | F.col("is_tied")).groupBy(suspect)
        flags = [F.bool_or(name).alias(name) for name in ("falls", "is_tied")]
        kept = self.caches.keep(marked_groups.agg(F.count_if(is_first).alias("groups"), *flags))
        totals = kept.agg(F.count("suspect"), F.sum("groups"), *flags)
        [row] = collect_rows(totals.toDF("suspects", "groups", "falls", "is_tied"))
        suspects = kept.where("suspect IS NOT NULL").select("suspect.*")
        return _Suspects(suspects, row["suspects"], row["groups"] or 0, bool(row["falls"]), bool(row["is_tied"]))

    def explain(self, records: DataFrame, suspects: DataFrame, group: Sequence[str]) -> DataFrame:
        """Return the suspects, each with its `relation`, and in `other_*` the earlier record that shows its finding.

        That is the first of the same message for a repeat, and else the first with the highest position.
        """
        from pyspark.sql import Window
        from pyspark.sql import functions as F

        wanted = suspects.select(*group, F.explode(F.array("position", "highest")).alias("position"))
        columns = dict.fromkeys([*group, "consumer", "stream", *self.order, "position", "value", "identity"])
        # A join by the position alone is much quicker, and leaves few records for the one by the ordering group.
        relevant = records.select(*columns).join(wanted.select("position"), "position", "left_semi")
        relevant = join_on(relevant, wanted, [*group, "position"], "left_semi")
        # These records include the highest before each suspect, so the same window gives the same suspects.
        firsts = {}
        for name, equal in (("first", ["position"]), ("same", ["position", "identity"])):
            window = Window.partitionBy(*group, *equal).orderBy(*self.order).rowsBetween(Window.unboundedPreceding, 0)
            firsts[name] = F.first(F.struct("position", "value", *self.place)).over(window)
        earlier = Window.partitionBy(*group).orderBy(*self.order).rowsBetween(Window.unboundedPreceding, -1)
        marked = relevant.withColumns(firsts).withColumn("highest", F.max("first").over(earlier))
        # A position is known, or a message repeated, if its first record is in another place than this one.
        is_known, is_repeat = (
            reduce(or_, (F.col(f"{first}.{name}") != F.col(name) for name in self.place)) for first in firsts
        )
        is_lower = F.col("position") < F.col("highest.position")
        relation = relate(is_lower.cast("int"), is_known.cast("int"), is_repeat.cast("int")).alias("relation")
        other = F.when(is_repeat, F.col("same")).otherwise(F.col("highest"))
        found = marked.where(F.col("position") <= F.col("highest.position"))
        return found.select(*_OWN, *self.place, relation, *_describe_other(other))

    def find_gaps(self, counts: SequenceCounts, records: DataFrame, rules: SequenceRules) -> DataFrame:
        """Count the missing positions, and return the findings."""
        from pyspark.sql import Window
        from pyspark.sql import functions as F

        group = Window.partitionBy(*rules.gap_columns).orderBy("number", *self.order)
        missing = F.col("number").cast("decimal(38, 0)") - F.lag("number").over(group) - 1
        gaps = self.caches.keep(records.withColumn("missing", missing).where("missing > 0"))
        counts.missing = int(collect_rows(gaps.agg(F.sum("missing").alias("sum")))[0]["sum"] or 0)
        # The record that shows a gap is the first, not the last, of the position before it.
        columns = [*rules.gap_columns, "before"]
        gaps = gaps.withColumn(
            "before", (F.col("number") - F.col("missing") - 1).cast(records.schema["number"].dataType)
        )
        candidates = join_on(records.withColumnRenamed("number", "before"), gaps.select(*columns), columns, "left_semi")
        firsts = candidates.groupBy(*columns).agg(F.min(F.struct(*self.order, "value")).alias("other"))
        found = join_on(gaps, firsts, columns)
        if "key" not in rules.gap_columns:  # the key of the missing record is unknown
            found = found.withColumn("key", F.lit(None).cast(records.schema["key"].dataType))
        guess = F.lit(None).cast("string").alias("guess")
        return found.select(F.lit(GAP).alias("kind"), guess, *_OWN, *self.place, *_describe_other(F.col("other")))


_OWN = ("consumer", "stream", "key", "value")
"""The columns of a finding that come from its own record, besides its place."""


def _describe_other(other: Column) -> list[Column]:
    return [other[name].alias(f"other_{name}") for name in ("value", "file", "line")]


def _name_findings(explained: DataFrame, comparison: Comparison, rules: SequenceRules) -> DataFrame:
    """Return those of the explained suspects that are findings of a comparison, with their `kind` and `guess`."""
    from pyspark.sql import functions as F

    kinds = F.array(*(F.lit(rules.classify(comparison, relation)).cast("string") for relation in Relation))
    named = explained.withColumns({"kind": F.get(kinds, "relation"), "guess": F.lit(comparison.guess).cast("string")})
    return named.where("kind IS NOT NULL").drop("relation")


def _add_findings(
    counts: SequenceCounts, findings: DataFrame, labels: Sequence[str | None], place: Sequence[str]
) -> None:
    """Collect the number of findings of each kind, and the first examples and keys."""
    from pyspark.sql import functions as F

    for row in collect_rows(findings.groupBy("kind", "guess").count()):
        counts.findings[row["kind"]] += row["count"]
        counts.undecided_by.update({row["guess"]} - {None})
    findings = findings.withColumn("key", F.col("key").cast("string"))
    for kind in (kind for kind in (REGRESSION, REPEAT, UNDECIDED, GAP) if counts.findings[kind]):
        own = findings.where(F.col("kind") == kind)
        keys = own.select("key").dropna().distinct().orderBy("key").limit(MAX_KEYS)
        counts.keys[kind] = [row["key"] for row in collect_rows(keys)]
        for row in collect_rows(own.orderBy(*place).limit(MAX_EXAMPLES)):
            names = {name: labels[row[name]] for name in ("consumer", "stream")} if labels else {}
            counts.examples.append(SequenceFinding._make((row | names)[name] for name in SequenceFinding._fields))
