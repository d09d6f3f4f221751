"""Parse the time formats of logs and spreadsheets. A number keeps its unit; dates and times of day become seconds."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import UTC, datetime
from functools import lru_cache

import pyarrow as pa
import pyarrow.compute as pc

MAX_LENGTH = 64
SECONDS_PER_UNIT = {"s": 1.0, "ms": 1e-3, "us": 1e-6, "ns": 1e-9}
_TIME_OF_DAY = re.compile(
    r"T?(\d{1,2}):(\d\d)(?::(\d\d(?:[.,]\d+)?))?\s?(?:([AP])\.?M\.?)?\s?(?:Z|UTC|GMT)?(?:([+-])(\d\d):?(\d\d)?)?", re.I
)
_GROUPED_NUMBER = re.compile(r"[+-]?\d{1,3}([.,])\d{3}(?>[.,]\d++)++")
_DATE_FORMATS = ("%Y %m %d", "%d %b %Y", "%d %B %Y", "%b %d %Y", "%B %d %Y", "%a %d %b %Y", "%a %b %d %Y", "%d %b %y")


def parse_times(column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Convert a column of numbers, timestamps or strings to finite float64 values; unparsable values become null."""
    if pa.types.is_string(column.type):
        column = _parse_strings(column)
    if pa.types.is_timestamp(column.type):
        micros = column.cast(pa.timestamp("us"), safe=False).cast(pa.int64())
        return pc.divide(micros.cast(pa.float64(), safe=False), 1e6)
    numbers = column.cast(pa.float64(), safe=False)
    return pc.if_else(pc.less(pc.abs(numbers), 1e200), numbers, None)


def is_time_of_day(text: str) -> bool:
    """Return whether a time has no date, so that it begins again at midnight."""
    return bool(_TIME_OF_DAY.fullmatch(text.strip()[:MAX_LENGTH]))


def units_per_second(time: float) -> float:
    """Return 1, or for a time since 1970 in milliseconds, microseconds or nanoseconds, how many make a second."""
    return next((unit for unit in (1e9, 1e6, 1e3) if time > 1e8 * unit), 1.0)


def _parse_strings(column: pa.ChunkedArray) -> pa.ChunkedArray:
    for arrow_type in (pa.float64(), pa.timestamp("ns", "UTC"), pa.timestamp("ns")):
        with suppress(pa.ArrowInvalid):
            column.slice(0, 20).cast(arrow_type)  # a cast that fails is slow, so a few values go first
            return column.cast(arrow_type)
    texts = pc.fill_null(column, "").to_pylist()
    thousands = _detect_thousands_separator(texts)
    candidates = []
    for order in ("%d %m", "%m %d"):  # if both fit equally well, `min` takes the day to come first
        candidates.append([_parse_time(text, order, thousands) if text else None for text in texts])
    return pa.chunked_array([pa.array(min(candidates, key=_date_order_key), pa.float64())])


def _date_order_key(times: list[float | None]) -> tuple[int, float]:
    """Rank the two interpretations of 01/02/2024: more parsed values win, then the shorter time span."""
    known = [time for time in times if time is not None]
    return -len(known), max(known, default=0) - min(known, default=0)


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
