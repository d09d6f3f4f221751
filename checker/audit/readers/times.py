"""Parse the time formats of logs and spreadsheets. A number keeps its unit; dates and times of day become seconds."""

import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from functools import lru_cache
from typing import NamedTuple

import pyarrow as pa
import pyarrow.compute as pc

MAX_LENGTH = 64
SECONDS_PER_UNIT = {"s": 1.0, "ms": 1e-3, "us": 1e-6, "ns": 1e-9}
EPOCH_UNITS, MIN_EPOCH_SECONDS = (1e9, 1e6, 1e3), 1e8
"""A time since 1970 counts in the first of these parts of a second in which it is later than 1973."""
_TIME_OF_DAY = re.compile(
    r"T?(\d{1,2}):(\d\d)(?::(\d\d(?:[.,]\d+)?))?\s?(?:([AP])\.?M\.?)?\s?(?:Z|UTC|GMT)?(?:([+-])(\d\d):?(\d\d)?)?", re.I
)
ZONE = r"(?i):\d\d(?:[.,]\d+)?\s?(?:[AP]\.?M\.?)?\s?(?:Z|UTC|GMT|[+-]\d\d)"
"""Matches the end of a time of day with its zone."""
_GROUPED_NUMBER = re.compile(r"[+-]?\d{1,3}([.,])\d{3}(?>[.,]\d++)++")
DATE_ORDERS = ("%d %m", "%m %d")
_DATE_FORMATS = ("%Y %m %d", "%d %b %Y", "%d %B %Y", "%b %d %Y", "%B %d %Y", "%a %d %b %Y", "%a %b %d %Y", "%d %b %y")


def parse_times(column: pa.ChunkedArray, date_order: str | None = None) -> pa.ChunkedArray:
    """Convert a column of numbers, timestamps or strings to finite float64 values; unparsable values become null.

    `date_order`, one of `DATE_ORDERS`, applies to a date such as 01/02/2024, unless the column refutes it.
    """
    if pa.types.is_string(column.type):
        column = _parse_strings(column, date_order)
    if pa.types.is_timestamp(column.type):
        micros = column.cast(pa.timestamp("us"), safe=False).cast(pa.int64())
        return pc.divide(micros.cast(pa.float64(), safe=False), 1e6)
    numbers = column.cast(pa.float64(), safe=False)
    return pc.if_else(pc.less(pc.abs(numbers), 1e200), numbers, None)


def mark_zones(column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Return whether each time is a number or has a zone, and so means the same on every machine."""
    if not pa.types.is_string(column.type):
        is_local = pa.types.is_timestamp(column.type) and column.type.tz is None
        return pc.if_else(pc.is_valid(column), not is_local, None)
    is_utc = pc.ends_with(column, "Z")
    if pc.all(is_utc).as_py():  # much quicker than the expression
        return is_utc
    return pc.or_(pc.invert(pc.match_substring(column, ":")), pc.match_substring_regex(column, ZONE))


def is_time_of_day(text: str) -> bool:
    """Return whether a time has no date, so that it begins again at midnight."""
    return bool(_TIME_OF_DAY.fullmatch(text.strip()[:MAX_LENGTH]))


def units_per_second(time: float) -> float:
    """Return 1, or for a time since 1970 in milliseconds, microseconds or nanoseconds, how many make a second."""
    return next((unit for unit in EPOCH_UNITS if time > MIN_EPOCH_SECONDS * unit), 1.0)


def _parse_strings(column: pa.ChunkedArray, date_order: str | None) -> pa.ChunkedArray:
    for arrow_type in (pa.float64(), pa.timestamp("ns", "UTC"), pa.timestamp("ns")):
        with suppress(pa.ArrowInvalid):
            column.slice(0, 20).cast(arrow_type)  # a cast that fails is slow, so a few values go first
            return column.cast(arrow_type)
    texts = pc.fill_null(column, "").to_pylist()
    candidates = {}
    for order in sorted(DATE_ORDERS, key=lambda order: order != date_order):
        candidates[order] = parse_texts(texts, order)
        if order == date_order and candidates[order].count(None) == texts.count(""):
            break
    best = min(candidates.values(), key=lambda times: times.count(None) if date_order else measure_misfit([times]))
    return pa.chunked_array([pa.array(best, pa.float64())])


def parse_texts(texts: list[str], date_order: str) -> list[float | None]:
    """Return the time in each text under one of the `DATE_ORDERS`, or None."""
    thousands = _detect_thousands_separator(texts)
    return [_parse_time(text, date_order, thousands) if text else None for text in texts]


class Misfit(NamedTuple):
    """What speaks against an order of day and month, with the strongest evidence first."""

    unparsed: int  # values
    unsorted: int  # files whose times both rise and fall
    falling: int  # files whose times fall anywhere
    span: float  # from the earliest time to the latest


def measure_misfit(files: Sequence[list[float | None]]) -> Misfit:
    """Rate an order of day and month by the times that it gives to the lines of each file."""
    known = list(map(_drop_unparsed, files))
    falling = [times for times in known if times != sorted(times)]
    unsorted = [times for times in falling if times != sorted(times, reverse=True)]
    every = [time for times in known for time in times]
    span = max(every, default=0) - min(every, default=0)
    return Misfit(sum(map(len, files)) - len(every), len(unsorted), len(falling), span)


def _drop_unparsed(times: list[float | None]) -> list[float]:
    return [time for time in times if time is not None]


def _parse_time(text: str, date_order: str, thousands: str) -> float | None:
    if len(text) > MAX_LENGTH:
        return None
    match = _TIME_OF_DAY.search(text)
    if match is None:
        number = _parse_number(text, thousands)
        return _parse_date(text, date_order) if number is None else number
    hour, minute, second, am_pm, sign, zone_hours, zone_minutes = match.groups()
    date = f"{text[: match.start()]} {text[match.end() :]}".strip()
    day = _parse_date(date, date_order) if date else 0.0
    hours = int(hour)
    if am_pm:
        hours = hours % 12 + (12 if am_pm.upper() == "P" else 0)
    zone = int(f"{sign}1") * (60 * int(zone_hours) + int(zone_minutes or 0)) if sign else 0
    seconds = 3600 * hours + 60 * (int(minute) - zone) + float((second or "0").replace(",", "."))
    return None if day is None else day + seconds


def _parse_number(text: str, thousands: str) -> float | None:
    try:
        return float(re.sub(r"[\s'’]", "", text).replace("−", "-").replace(thousands, "").replace(",", "."))
    except ValueError:
        return None


def _detect_thousands_separator(texts: list[str]) -> str:
    """Infer the separator from a value such as 1,234.5 or 1.234.567. Without one, a comma is a decimal comma."""
    for text in texts:
        if match := _GROUPED_NUMBER.fullmatch(text[:MAX_LENGTH]):
            return match[1]
    return ""


@lru_cache(1024)
def _parse_date(date: str, date_order: str) -> float | None:
    parts = re.findall(r"\d+|[A-Za-z]+", date)
    if len(parts) == 2:  # syslog leaves the year out
        parts.append("2000")
    if not 3 <= len(parts) <= 4:  # day, month and year, perhaps with the day of the week
        return None
    for form in (*_DATE_FORMATS, f"{date_order} %Y", f"{date_order} %y"):
        with suppress(ValueError):
            return datetime.strptime(" ".join(parts), form).replace(tzinfo=UTC).timestamp()
    return None
