"""Summarise one range of events in a few values, from which the driver plans the later steps.

An *identity* is a combination of the columns that name a process.
"""

from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array
from ..matching.span_readings import count_uncertain_spans
from ..order.analysis import MAX_LISTED
from ..tables import SEND
from .datasets import drop_empty_columns, set_columns
from .partitioning import hash_strings

IDENTITY = ("process", "namespace", "instance", "service")
MAX_IDENTITIES = 20_000


class Times(NamedTuple):
    """The times of those events of a range that have one."""

    first: float
    last: float
    median: float
    latest: float
    never_rise: bool


class RangeSurvey(NamedTuple):
    """What the driver knows about the events of one range."""

    events: int
    filled: dict[str, int]  # by column: how many events have a value
    examples: dict[str, Any]  # by column: the first value
    identities: list[dict[str, Any]]  # see `_list_identities`
    destinations: list[str]
    files: list[int]  # the lowest and the highest number
    starts_with_time: bool
    untimed: int  # the events with a message but no time
    first_untimed: list[dict[str, int]]  # the `file` and `line` of some of them
    uncertain_spans: int
    sampled_times: list[float]
    sampled_ids: list[int]  # hashes of message ids
    times: Times | None

    @classmethod
    def from_json(cls, values: list[Any]) -> RangeSurvey:
        """Restore a survey from a task's report, in which named tuples are lists."""
        survey = cls(*values)
        return survey._replace(times=survey.times and Times(*survey.times))


def survey_range(table: pa.Table, identity: Array, sample: Array) -> RangeSurvey:
    """Survey some `EVENTS`. `identity` numbers the identity of each, and `sample` has the indices of a few."""
    filled = drop_empty_columns(table)
    untimed = table.select(["file", "line"]).filter(pc.and_(table["time"].is_null(), table["message"].is_valid()))
    return RangeSurvey(
        events=table.num_rows,
        filled={name: table.num_rows - filled[name].null_count for name in filled.column_names},
        examples={name: _first_value(filled[name]) for name in filled.column_names},
        identities=_list_identities(table, identity),
        destinations=pc.unique(pc.list_flatten(table["destinations"]))[: MAX_IDENTITIES + 1].to_pylist(),
        files=list(pc.min_max(table["file"]).as_py().values()),
        starts_with_time=table["time"][0].is_valid,
        untimed=untimed.num_rows,
        first_untimed=untimed[:MAX_LISTED].to_pylist(),
        uncertain_spans=count_uncertain_spans(table),
        sampled_times=table["time"].take(sample).drop_null().to_pylist(),
        sampled_ids=hash_strings(table["message"].take(sample).drop_null()).tolist(),
        times=_survey_times(table["time"].drop_null().to_numpy()),
    )


def _first_value(column: pa.ChunkedArray) -> Any:
    return column[pc.index(column.is_valid(), True).as_py()].as_py()


def _list_identities(table: pa.Table, identity: Array) -> list[dict[str, Any]]:
    """Describe each identity: its names, its first line, its `first` and `last` row, and its `events` and `sends`."""
    events, row = np.bincount(identity), np.arange(len(identity))
    first, last = np.zeros_like(events), np.zeros_like(events)
    first[identity[::-1]], last[identity] = row[::-1], row  # of several assignments to one item, the last one stays
    sends = np.bincount(identity[table["kind"].to_numpy() == SEND], minlength=len(events))
    names = table.select([*IDENTITY, "file", "line"]).take(first)
    rows = set_columns(names, first=first, last=last, events=events, sends=sends)
    return list(rows[: MAX_IDENTITIES + 1].to_pylist())


def _survey_times(times: Array) -> Times | None:
    if not len(times):
        return None
    never_rise = bool((np.diff(times) <= 0).all())
    return Times(times[0], times[-1], float(np.median(times)), np.fmax.reduce(times), never_rise)
