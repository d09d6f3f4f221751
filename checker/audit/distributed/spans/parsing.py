"""The executors' first step on spans: parse the parts of logs into blocks.

The stream "spans" has tables of `readers.span_tables`. In them, `line` is the first line of the part, and `index`
counts within the part. "sample" has the `ORDER` of some spans, and "broken" the unreadable lines. Each block has rows
of one file, and comes with a task report, from which `summarise_files` learns what the driver must know.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import pyarrow as pa

from ...readers import parquet_logs, span_files
from ...readers.encodings import Line
from ...readers.sources import Log
from ...readers.span_files import BrokenLine, SpanFile
from ...readers.span_outlines import hash_rows, is_fragment, read_columns
from ...readers.span_rows import find_span_columns
from ...readers.span_survey import SpanSurvey
from ...readers.spans import draft_broken_lines
from ..datasets import Block, Dataset, build_report, drop_empty_columns, set_columns
from ..partitioning import choose_sample
from .ranges import choose_range_size

ORDER = ("start", "file", "line", "index")


@dataclass(frozen=True)
class SpanParser:
    """Has the methods of `on_spark.reading.Parser`. `overrides` has the attribute that --field gives each meaning."""

    overrides: Mapping[str, str]
    range_size: int = field(default_factory=choose_range_size)

    def has_lines(self, log: Log) -> bool:
        """Return whether each line of a log is a whole JSON value, so that its parts can be parsed apart."""
        return span_files.has_span_lines(log.path, log.encoding)

    def list_columns(self, log: Log, stored: list[str]) -> list[str]:
        """Return the columns of a table that hold the parts of a span."""
        return list(find_span_columns(stored).values())

    def parse_text(self, log: Log, blocks: Iterable[Line]) -> Iterator[Block]:
        """Parse blocks of whole lines, each with the number of its first line."""
        for line, text in blocks:
            parts = span_files.parse_json(log.path, (line, text.rstrip("\n")), log.number, self.overrides)
            yield from self._build_blocks(log.number, line, parts)

    def parse_rows(self, log: Log, rows: pa.Table, lines: Any) -> Iterator[Block]:
        """Parse consecutive rows of a table, which the array `lines` numbers."""
        batches = rows.to_batches(parquet_logs.SPAN_BATCH_ROWS)
        records = (record for batch in batches for record in parquet_logs.convert_span_batch(batch))
        parts = span_files.parse_values(zip(lines.tolist(), records, strict=True), log.number, self.overrides)
        return self._build_blocks(log.number, int(lines[0]) if len(lines) else 0, parts)

    def parse_whole(self, log: Log) -> Iterator[Block]:
        """Read and parse a whole log."""
        parts = span_files.parse_file(log.path, log.encoding, log.number, self.overrides)
        return self._build_blocks(log.number, 1, parts)

    def _build_blocks(self, file: int, line: int, parts: Iterable[SpanFile]) -> Iterator[Block]:
        index = 0
        for spans, broken, survey in parts:
            if count := spans.num_rows:
                place = {"file": np.full(count, file, np.int32), "line": np.full(count, line)}
                spans = set_columns(spans, **place, index=index + np.arange(count))
                sample = choose_sample(hash_rows(*read_columns(spans, *ORDER)), self.range_size)
                yield Block("spans", file, spans)
                yield Block("sample", file, spans.select(ORDER).take(sample))
            if broken:
                rows = drop_empty_columns(draft_broken_lines(broken))
                yield Block("broken", file, set_columns(rows, index=index + np.arange(len(broken))))
            report = {
                "place": [file, line, index],
                "spans": count,
                "broken": len(broken),
                "first_broken": broken[:1],
                "has_fragments": bool(is_fragment(spans).any()),
                "survey": [list(survey.names), list(survey.messaging_names), sorted(survey.origins)],
            }
            yield build_report(file, report)
            index += count + len(broken)


@dataclass
class FileSummary:
    """The survey of a file, and its numbers of spans and of unreadable lines."""

    survey: SpanSurvey
    spans: int = 0
    broken: int = 0
    first_broken: list[BrokenLine] = field(default_factory=list)
    has_fragments: bool = False


def summarise_files(parsed: Dataset, overrides: Mapping[str, str]) -> dict[int, FileSummary]:
    """Return the summary of each file that has spans or unreadable lines, in order."""
    summaries: dict[int, FileSummary] = {}
    for file, report in sorted(parsed.collect_reports(), key=lambda pair: pair[1]["place"]):
        summary = summaries.setdefault(file, FileSummary(SpanSurvey(overrides)))
        names, messaging_names, origins = report["survey"]
        origin_pairs = {tuple((name, value) for name, value in origin) for origin in origins}
        summary.survey.merge(SpanSurvey(overrides, dict.fromkeys(names), dict.fromkeys(messaging_names), origin_pairs))
        summary.spans += report["spans"]
        summary.broken += report["broken"]
        summary.first_broken = summary.first_broken or [BrokenLine(*line) for line in report["first_broken"]]
        summary.has_fragments |= report["has_fragments"]
    return summaries
