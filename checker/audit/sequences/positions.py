"""Parse the positions of --sequence: whole numbers of any length, and the notations of common logs and streams.

A *position* is the number by which the records of a consumer must be in order, such as a Kafka offset or a database's
log sequence number (LSN). `parse_position` turns its text into a tuple of integers that compares in the same order:
"17" gives (17,), and Redis' "1700000000000-3" gives (1700000000000, 3).
"""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import UTC, datetime, timedelta

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array, dictionary_encode

Position = tuple[int, ...]
MAX_LENGTH = 200
_WHOLE_NUMBER = re.compile(r"([+-]?\d+)(?:[.,]0)?", re.ASCII)  # a spreadsheet may add ".0", but "1.000" is unclear
_HEXADECIMAL = re.compile(r"0x[0-9A-F]+", re.IGNORECASE | re.ASCII)
_POSTGRES_LSN = re.compile(r"([0-9A-F]{1,8})/([0-9A-F]{1,8})", re.IGNORECASE)
_SQL_SERVER_LSN = re.compile(r"[0-9A-F]{8}:[0-9A-F]{8}:[0-9A-F]{4}", re.IGNORECASE)
_BSON_TIMESTAMP = re.compile(r'\{"\$timestamp": \{"t": (\d+), "i": (\d+)\}\}', re.ASCII)
_TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:.*", re.ASCII)
_NUMBERED = re.compile(r"(?:[A-Za-z][A-Za-z_-]*+\.?)?(\d++(?>[-:/]\d++)*+)", re.ASCII)
"""Matches `v7`, Redis' `1700000000000-3`, Pulsar's `12:5:0`, and MySQL's `mysql-bin.000003/154`."""
_BINLOG_NAME = re.compile(r"^[\w.-]+\.(?=\d{6,}+/)", re.ASCII)
"""Matches the name of MySQL's log before its number. It may have digits, as that of a host does: `db1-bin.`."""
_NO_PARTITION = re.compile(r":-1(?=:|$)")
"""Matches what Pulsar has in the id of a message if its topic has no partitions: `12:5:-1`."""
_DAY_OR_MONTH_FIRST = re.compile(r"\d\d?([-/])\d\d?\1(?:19|20)\d\d|\d\d-\d\d-\d\d|\d\d?/\d\d?/\d\d", re.ASCII)
_BELOW_MICROSECONDS = re.compile(r"[.,]\d{6}(\d{1,3})", re.ASCII)
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def parse_position(text: str) -> Position | None:
    """Return a position as numbers that compare in its order; None if it has no known notation."""
    if len(text) > MAX_LENGTH:
        return None
    if found := _WHOLE_NUMBER.fullmatch(text):
        return (int(found[1]),)
    if _HEXADECIMAL.fullmatch(text):
        return (int(text, 16),)
    if found := _POSTGRES_LSN.fullmatch(text):  # two decimal numbers have the same order when read as hexadecimal
        return (int(found[1], 16) << 32 | int(found[2], 16),)
    if _SQL_SERVER_LSN.fullmatch(text):
        return tuple(int(part, 16) for part in text.split(":"))
    if found := _BSON_TIMESTAMP.fullmatch(text):
        return (int(found[1]), int(found[2]))
    if _TIMESTAMP.fullmatch(text):
        with suppress(ValueError, OverflowError):
            time = datetime.fromisoformat(text)
            microseconds = (time.replace(tzinfo=time.tzinfo or UTC) - _EPOCH) // timedelta(microseconds=1)
            rest = _BELOW_MICROSECONDS.search(text)
            return (0, microseconds, int(rest[1].ljust(3, "0")) if rest else 0)
        return None
    if _DAY_OR_MONTH_FIRST.fullmatch(text):  # its parts are not in the order of their weight
        return None
    found = _NUMBERED.fullmatch(_NO_PARTITION.sub("", _BINLOG_NAME.sub("", text)))
    return tuple(map(int, re.split("[-:/]", found[1]))) if found else None


def rank_positions(values: pa.ChunkedArray) -> tuple[Array, Array | None]:
    """Return the rank of each value among the distinct positions (-1: unusable), and the whole number of each rank.

    The second result is None unless all positions are whole numbers.
    """
    if pc.all(pc.match_substring_regex(values, r"^-?\d{1,18}$")).as_py():
        numbers, ranks = np.unique(values.cast(pa.int64()).to_numpy(), return_inverse=True)
        return ranks, numbers
    texts, indices = dictionary_encode(values)
    parsed = [parse_position(text) for text in texts.to_pylist()]
    distinct = sorted({position for position in parsed if position})
    rank_of: dict[Position | None, int] = {position: rank for rank, position in enumerate(distinct)}
    ranks = np.array([rank_of.get(position, -1) for position in parsed], np.int64)[indices]
    is_whole = all(len(position) == 1 for position in distinct)
    return ranks, np.array([position[0] for position in distinct], object) if is_whole else None
