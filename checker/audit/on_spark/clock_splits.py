"""Tell each split (part) of a text log with vector clocks what it must know about the others.

In such a log, an event's clock and its text are on neighbouring lines, which a cut may separate. So a first job
outlines each split, and the driver derives the *surroundings* of each from all outlines: whether texts are above or
below their clocks, the hosts, and the run of each event.
"""

import json
from collections import Counter
from collections.abc import Iterable, Sequence
from copy import deepcopy
from dataclasses import replace
from typing import NamedTuple

import numpy as np
import pyarrow as pa
from pyspark.sql import SparkSession

from ..readers import clock_lines
from ..readers.clock_columns import parse_clocks
from ..readers.clock_lines import TEXT_ABOVE, TEXT_BELOW, TEXT_IN_LINE, ClockLayout, RunSplitter, Surroundings
from ..readers.encodings import Line, split_block, split_container_prefix
from .frames import compute_each
from .splits import LINES, Split, can_cut_at_lines, read_blocks, take_whole

MARGIN_BYTES = 2**20
"""The nearest lines of a split are sought within this distance."""
NEAREST_LINES = 2
"""Whether a line is an event or a text depends on so many lines on each side."""
MAX_MARKS = 20_000


def connect_clock_splits(spark: SparkSession, groups: list[list[Split]]) -> list[Split]:
    """Return all splits, given the numbered ones of each log. A job outlines those of large texts with clocks."""
    parts = [split for group in filter(_needs_outlines, groups) for split in group]
    texts = iter(compute_each(spark, outline_split, parts, tasks=len(parts)))
    connected = []
    for group in groups:
        connected += add_surroundings(group, [next(texts) for _ in group]) if _needs_outlines(group) else group
    return connected


def _needs_outlines(group: list[Split]) -> bool:
    return len(group) > 1 and not can_cut_at_lines(group[0].log)


def outline_split(split: Split) -> str | None:
    """Return the `Outline` as JSON, or None if the log must be read whole. Raises EnvironmentProblem or OSError."""
    split.digest.require_same()
    form, extent, size = split.log.form, split.extent, split.digest.size
    assert form.clock_layout is not None and extent is not None

    def read_lines(start: int, stop: int, first_line: int) -> list[Line]:
        blocks = read_blocks(split._replace(extent=range(start, stop), size=stop - start, first_line=first_line))
        return [line for block in blocks for line in split_block(*block) if line[0] > form.skip]  # below the header

    # The outermost line of a margin may be incomplete.
    start, stop = max(0, extent.start - MARGIN_BYTES), min(size, extent.stop + MARGIN_BYTES)
    before, part = read_lines(start, extent.start, 1), read_lines(extent.start, extent.stop, split.first_line)
    after = read_lines(extent.stop, stop, form.skip + 1) if part and extent.stop < stop else []
    lacks_lines_before = start > 0 and len(before) <= NEAREST_LINES
    lacks_lines_after = part and stop < size and len(after) <= NEAREST_LINES
    if lacks_lines_before or lacks_lines_after:
        return None
    outline = outline_part(form.clock_layout, before[-NEAREST_LINES:], part, after[:NEAREST_LINES])
    return json.dumps(outline) if outline else None


def add_surroundings(group: list[Split], texts: list[str | None]) -> list[Split]:
    """Return the splits of a log with their surroundings, given the results of `outline_split`; or the whole log."""
    log, layout = group[0].log, group[0].log.form.clock_layout
    assert layout is not None
    outlines = [Outline(*json.loads(text)) for text in texts if text]
    surroundings = find_surroundings(layout, outlines) if all(texts) else None
    if surroundings is None:
        return [take_whole(log, LINES)]
    forms = (replace(log.form, clock_layout=layout._replace(surroundings=around)) for around in surroundings)
    return [split._replace(log=replace(log, form=form)) for split, form in zip(group, forms, strict=True)]


class Mark(NamedTuple):
    """A line that may begin a run: a heading, or an event, whose host restarts if its clock is the host's first again.

    To keep outlines short, the consecutive events of a host whose clocks have clearly grown are *merged* into one mark.
    """

    host: str | None  # None for a heading
    text: str  # the heading, or the last clock
    total: int = 0  # the least sum of the entries of a clock
    is_merged: bool = False


class Outline(NamedTuple):
    """A summary of a part, which JSON can express."""

    before: list[Line]
    after: list[Line]
    hosts: list[str]
    text_counts: list[tuple[int, int]]  # the items of `count_texts`
    marks: list[tuple[int, list[Mark]]]  # for each side on which the texts may be


def outline_part(layout: ClockLayout, before: list[Line], part: list[Line], after: list[Line]) -> Outline | None:
    """Summarise a part. Return None if containers interleave the two lines of events, or beyond `MAX_MARKS`."""
    lines, own = [*before, *part, *after], range(len(before), len(before) + len(part))
    marks: dict[int, Mark] = {}
    for i in own:
        container, content = split_container_prefix(lines[i][1])
        if container and layout.lines == 2:
            return None
        if heading := clock_lines.RUN_HEADING.match(content):
            marks[i] = Mark(None, heading[1].strip())
    records, good = clock_lines.parse_clock_lines(layout, lines)
    entries = parse_clocks(pa.chunked_array([[record["clock"] for record in records.values()]], pa.string())).entries
    sums = np.append([0], np.cumsum(entries.value))
    for (i, record), total in zip(records.items(), (sums[entries.end] - sums[entries.start]).tolist(), strict=True):
        marks.setdefault(i, Mark(record["process"], record["clock"], total))
    by_side = {}
    for side in (TEXT_BELOW, TEXT_ABOVE) if layout.lines == 2 else (TEXT_IN_LINE,):
        texts = clock_lines.find_texts(records, good, side)
        by_side[side] = _merge_marks(marks[i] for i in own if i in marks and (marks[i].host is None or i not in texts))
        if len(by_side[side]) > MAX_MARKS:
            return None
    hosts = sorted({records[i]["process"] for i in good})
    return Outline(before, after, hosts, list(clock_lines.count_texts(lines, good, own).items()), list(by_side.items()))


def _merge_marks(marks: Iterable[Mark]) -> list[Mark]:
    """Merge the events that are unlikely to be restarts: their host has had a smaller clock since the last heading."""
    kept: list[Mark] = []
    least_total: dict[str | None, int] = {}
    last_index: dict[str | None, int] = {}  # of each host's last mark in `kept`
    for mark in marks:
        if mark.host is None:
            least_total, last_index = {}, {}
        least_total[mark.host] = min(mark.total, least_total.get(mark.host, mark.total))
        previous = kept[last_index[mark.host]] if mark.host in last_index else None
        if previous and least_total[mark.host] < previous.total <= mark.total:
            kept[last_index[mark.host]] = Mark(mark.host, mark.text, previous.total, is_merged=True)
        elif mark != previous:
            last_index[mark.host] = len(kept)
            kept.append(mark)
    return kept


def find_surroundings(layout: ClockLayout, outlines: Sequence[Outline]) -> list[Surroundings] | None:
    """Return the surroundings of each part of a log; None if a host may restart among merged events."""
    text_counts = sum((Counter(dict(outline.text_counts)) for outline in outlines), Counter[int]())
    side = clock_lines.choose_text_side(layout, text_counts)
    hosts = {host for outline in outlines for host in outline.hosts}
    surroundings, runs = [], RunSplitter()
    first_totals: dict[str, int] = {}
    for outline in outlines:
        surroundings.append(Surroundings(outline.before, outline.after, side, hosts, deepcopy(runs)))
        for host, text, total, is_merged in dict(outline.marks)[side]:
            if host is None:
                runs.begin(text)
                first_totals.clear()
            elif total <= first_totals.setdefault(host, total) and is_merged:
                return None
            else:
                runs.run_name({"process": host, "clock": text})
    return surroundings
