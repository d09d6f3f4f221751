"""Compute running maxima within groups on Spark, in tasks of bounded size, however large one group is.

A plain window gives each group to one task. Here a sample finds the large groups, and cuts each into *group slices* of
consecutive rows. The window runs within each slice, and the maximum of all earlier slices is added afterwards (a prefix
scan). Any cuts give the same result, so the sample decides only how even the tasks are.

Example: the values 3, 7 | 5, 9 | 8 in three slices get the maxima none, 3 | none, 5 | none from the window. The earlier
slices contribute none | 7 | 9, which makes none, 3 | 7, 7 | 9.
"""

from collections.abc import Mapping, Sequence

import pyarrow as pa
import pyarrow.compute as pc
from pyspark.sql import DataFrame, Window
from pyspark.sql import functions as F

from precede.checker.spark.session import collect_as_arrow
from .frames import create_frame, join_on

SLICES_PER_TASK = 32
"""A hash assigns slices to tasks, so the tasks are even only if each gets many."""
SAMPLES_PER_SLICE = 4
TREE_WIDTH = 16
"""The children of a node in the search tree over the cuts of a group."""
MIN_CUTS = 8
"""Slices cost a pass over all rows, so a group is cut only if it would fill a quarter of a task."""


def add_running_maxima(
    rows: DataFrame,
    group: Sequence[str],
    order: Sequence[str],
    maxima: Mapping[str, str],
    size: int,
    rows_per_task: int,
) -> DataFrame:
    """For `maxima={"a": "b"}`, add as `a` the greatest `b` among the earlier rows of each row's group, or null.

    There are at most `size` rows. The columns `order` must tell those of a group apart.
    """
    sliced = _cut_slices(rows, group, order, rows_per_task // SLICES_PER_TASK) if size > rows_per_task else None
    source, part = (rows, [*group]) if sliced is None else (sliced, [*group, "slice"])
    # Spark sorts quickly only where the first 8 bytes of the first column differ, so the hash goes first.
    hashed = source.repartition(size // rows_per_task + 1, F.hash(*part)).withColumn("hash", F.hash(*part))
    earlier = Window.partitionBy("hash", *part).orderBy(*order).rowsBetween(Window.unboundedPreceding, -1)
    scanned = hashed.withColumns({name: F.max(column).over(earlier) for name, column in maxima.items()})
    if sliced is not None:
        slices = sliced.where("is_sliced").groupBy(*part)
        totals = slices.agg(*(F.max(column).alias(name) for name, column in maxima.items()))
        before = Window.partitionBy(*group).orderBy("slice").rowsBetween(Window.unboundedPreceding, -1)
        carried = totals.select(*part, *(F.max(name).over(before).alias(f"carried_{name}") for name in maxima))
        # A broadcast passes through the driver anyway. Collecting it first keeps the plans of later jobs small.
        carried = F.broadcast(create_frame(rows.sparkSession, collect_as_arrow(carried)))
        scanned = join_on(scanned, carried, part, "left")
        scanned = scanned.withColumns({name: F.greatest(name, f"carried_{name}") for name in maxima})
    return scanned.select(*rows.columns, *maxima)


def _cut_slices(rows: DataFrame, group: Sequence[str], order: Sequence[str], rows_per_slice: int) -> DataFrame | None:
    """Add the number of each row's `slice`, and whether its group `is_sliced`. Return None if no group is large."""
    # A hash draws the sample, so that a task which is run again draws the same.
    samples = max(1, min(SAMPLES_PER_SLICE, rows_per_slice))
    place = F.struct(*order)
    sample = rows.where(F.xxhash64(*order) % max(1, rows_per_slice // samples) == 0).select(*group, place.alias("cut"))
    ranked = sample.withColumn("rank", F.row_number().over(Window.partitionBy(*group).orderBy("cut")))
    chosen = ranked.where(F.col("rank") % samples == 0).groupBy(*group)
    lists = chosen.agg(F.sort_array(F.collect_list("cut")).alias("cuts"))
    cuts = collect_as_arrow(lists.where(F.size("cuts") >= MIN_CUTS))
    if not cuts.num_rows:
        return None
    # A row's slice is the number of cuts before it. A search tree finds that number, with one join for each level. A
    # single join would do, but Spark may copy the list of all cuts for each row.
    step, most_cuts = 1, pc.max(pc.list_value_length(cuts["cuts"])).as_py()
    while step * TREE_WIDTH <= most_cuts:
        step *= TREE_WIDTH
    sliced = rows.withColumns({"slice": F.lit(0).cast("bigint"), "place": place})
    while step:
        level = F.broadcast(create_frame(rows.sparkSession, _build_level(cuts, step)))
        passed = F.coalesce(F.array_size(F.filter("cuts", lambda cut: cut < F.col("place"))), F.lit(0))
        columns = {"slice": F.col("slice") + step * passed, "is_sliced": F.col("cuts").isNotNull()}
        sliced = join_on(sliced, level, [*group, "slice"], "left").withColumns(columns).drop("cuts")
        step //= TREE_WIDTH
    return sliced.drop("place")


def _build_level(groups: pa.Table, step: int) -> pa.Table:
    """Return a level of the search trees over the `cuts` of some groups, with a row for each node.

    A node has its group, its first `slice`, and the `cuts` that divide it into parts of `step` slices.
    """
    nodes = [
        group | {"slice": start, "cuts": group["cuts"][start + step - 1 : start + step * TREE_WIDTH - 1 : step]}
        for group in groups.to_pylist()
        for start in range(0, len(group["cuts"]) + 1, step * TREE_WIDTH)
    ]
    return pa.Table.from_pylist(nodes, groups.schema.append(pa.field("slice", pa.int64())))
