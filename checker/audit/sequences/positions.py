"""Parse the positions of --sequence: whole numbers of any length, and the notations of common logs and streams.

Each becomes a tuple of integers that compares in the same order: "17" gives (17,), and Redis' "1700000000000-3" gives
(1700000000000, 3). A *compound* position is a list or an object of such values.
"""

import json
import re
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array, dictionary_encode
from ..tables import format_option

Position = tuple[int, ...]
MAX_LENGTH = 200
_WHOLE_NUMBER = re.compile(r"([+-]?\d+)(?:[.,]00?|\.0{4,}|(?<=^0)E-\d+)?", re.ASCII)
"""A spreadsheet may add ".0", and a decimal type more zeros, with "0E-18" for zero. But "1.000" is unclear."""
_HEXADECIMAL = re.compile(r"0x[0-9A-F]+", re.IGNORECASE | re.ASCII)
POSTGRES_LSN = re.compile(r"([0-9A-F]{1,8})/([0-9A-F]{1,8})", re.IGNORECASE)
_SQL_SERVER_LSN = re.compile(r"[0-9A-F]{8}:[0-9A-F]{8}:[0-9A-F]{4}", re.IGNORECASE)
_BSON_TIMESTAMP = re.compile(r"Timestamp\((?:\{ ?t: ?)?(\d+), ?(?:i: ?)?(\d+)(?: ?\})?\)", re.ASCII)
"""Matches MongoDB's timestamp as its shells and its driver for Python print it."""
_WRAPPERS = {"$timestamp", "$numberlong", "$numberint", "$date", "long", "int", "string", "n"}
"""The keys that only give the type of a value, in the JSON of MongoDB, Avro and DynamoDB."""
_PART_NAMES = (
    ("t", "i"),
    ("time", "inc"),
    ("seconds", "nanos"),
    ("seconds", "nanoseconds"),
    ("term", "index"),
    ("epoch", "counter"),
    ("epoch", "offset"),
    ("epoch", "seq"),
    ("epoch", "sequence"),
    ("physical", "logical"),
    ("walltime", "logical"),
    ("ledgerid", "entryid", "batchindex"),
    ("file", "pos", "row"),
)
"""The keys of objects that are positions, the most significant first. JSON itself gives keys no order."""
_TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\d[T ]\d\d:.*", re.ASCII)
_NUMBERED = re.compile(r"([A-Za-z][A-Za-z_-]*+\.?)?(\d++(?>[-:/]\d++)*+)", re.ASCII)
"""Matches `v7`, Redis' `1700000000000-3`, Pulsar's `12:5:0`, and MySQL's `mysql-bin.000003/154`."""
_BINLOG_NAME = re.compile(r"^[\w.-]+\.(?=\d{6,}+/)", re.ASCII)
"""Matches the name of MySQL's log before its number. It may have digits, as that of a host does: `db1-bin.`."""
_NO_PARTITION = re.compile(r":-1(?=:|$)")
"""Matches what Pulsar has in the id of a message if its topic has no partitions: `12:5:-1`."""
_PULSAR_ID = re.compile(r"\(\d+,\d+,-?\d+,-?\d+\)", re.ASCII)  # as its clients for C++ and Python print it
_DAY_OR_MONTH_FIRST = re.compile(r"\d\d?([-/])\d\d?\1(?:19|20)\d\d|\d\d-\d\d-\d\d|\d\d?/\d\d?/\d\d", re.ASCII)
_BELOW_MICROSECONDS = re.compile(r"[.,]\d{6}(\d{1,3})", re.ASCII)
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def parse_position(text: str) -> Position | None:
    """Return a position as numbers that compare in its order; None if it has no known notation."""
    if len(text) > MAX_LENGTH:
        return None
    if match := _WHOLE_NUMBER.fullmatch(text):
        return (int(match[1]),)
    if _PULSAR_ID.fullmatch(text):
        return parse_position(text[1:-1].replace(",", ":"))
    if text.startswith("(") and text.endswith(")"):
        return _parse_compound(re.split(r", (?![^{\[(]*[}\])])", text[1:-1]))  # not at the commas inside a part
    if text.startswith(("[", "{")):
        return _parse_compound(_load_json(text))
    if _HEXADECIMAL.fullmatch(text):
        return (int(text, 16),)
    if match := POSTGRES_LSN.fullmatch(text):  # two decimal numbers have the same order when read as hexadecimal
        return (int(match[1], 16) << 32 | int(match[2], 16),)
    if _SQL_SERVER_LSN.fullmatch(text):
        return tuple(int(part, 16) for part in text.split(":"))
    if match := _BSON_TIMESTAMP.fullmatch(text):
        return (int(match[1]), int(match[2]))
    if _TIMESTAMP.fullmatch(text):
        return _parse_timestamp(text)
    if _DAY_OR_MONTH_FIRST.fullmatch(text):  # its parts are not in the order of their weight
        return None
    match = _NUMBERED.fullmatch(_NO_PARTITION.sub("", _BINLOG_NAME.sub("", text)))
    return tuple(map(int, re.split("[-:/]", match[2]))) if match else None


def find_prefix(text: str) -> str | None:
    """Return the name before the numbers of a position, such as the `a` of `a-7`. A `v` is only a notation."""
    match = _NUMBERED.fullmatch(text) if text[:1].isalpha() else None
    if not match or POSTGRES_LSN.fullmatch(text) or _SQL_SERVER_LSN.fullmatch(text) or _BINLOG_NAME.match(text):
        return None
    return None if match[1] in ("v", "V") else match[1].rstrip("-_.")


def _parse_timestamp(text: str) -> Position | None:
    """Return a zero, the microseconds since 1970, and the remaining nanoseconds."""
    try:
        time = datetime.fromisoformat(text)
        microseconds = (time.replace(tzinfo=time.tzinfo or UTC) - _EPOCH) // timedelta(microseconds=1)
    except ValueError, OverflowError:
        return None
    rest = _BELOW_MICROSECONDS.search(text)
    return (0, microseconds, int(rest[1].ljust(3, "0")) if rest else 0)


def _load_json(text: str) -> Any:
    with suppress(ValueError, RecursionError):
        return json.loads(text)
    return None


def _parse_compound(value: Any) -> Position | None:
    """Return the position in a JSON value; None unless all its parts are positions, and their order is known."""
    if isinstance(value, dict):
        return _parse_object({name.lower().replace("_", ""): part for name, part in value.items()})
    if isinstance(value, list):
        parts = list(map(_parse_compound, value))
        if not parts or not all(parts):
            return None
        return tuple(number for part in parts for number in part or ())
    return parse_position(str(value)) if type(value) in (int, float, str) else None


def _parse_object(parts: dict[str, Any]) -> Position | None:
    if len(parts) == 1 and parts.keys() <= _WRAPPERS:
        position = _parse_compound(*parts.values())
        is_packed = position and len(position) == 1 and "$timestamp" in parts  # Node's driver writes one number
        return divmod(position[0], 2**32) if position and is_packed else position
    if parts.keys() - {"unsigned"} == {"high", "low"} and type(parts["high"]) is type(parts["low"]) is int:
        return (parts["high"] << 32 | parts["low"] % 2**32,)  # JavaScript's Long, whose halves have signs
    for names in _PART_NAMES:
        if names[0] in parts and parts.keys() <= set(names):
            return _parse_compound([parts.get(name, 0) for name in names])  # Protocol Buffers leave out a zero
    return None


def explain_unusable(text: str, field: str) -> str:
    """Say why a value of a field is no position, and what helps. The result continues a sentence about the value."""
    if match := re.search(r"(?:^|[( ])-?[1-9]\d{0,2}([.,])\d{3}(?:$|[,)])", text):
        return f"may be a fraction; give --thousands {match[1]} if `{match[1]}` separates thousands"
    if re.fullmatch(r"\d([.,]\d+)?E\+?\d+", text, re.IGNORECASE):
        return "has been rounded, as spreadsheets do with long numbers; export the column as text"
    if re.fullmatch(r"v?\d+(?:[^\w.,]+| to )v?\d+", text):
        return "has two numbers; give a --parser that takes the one that counts"
    if text.startswith("(") and "?" in text:
        return "lacks a part; mend or remove such records"
    if isinstance(parts := _load_json(text[:MAX_LENGTH]), dict) and any(map(_parse_compound, parts.values())):
        option = format_option("--sequence", ",".join(f"{field}.{name}" for name in list(parts)[:3]))
        return f"has parts of unknown order; name those that count, the most significant first: {option}"
    return "is not a whole number, an ISO time, an LSN, or numbers such as 17-3; give another --sequence"


def rank_positions(values: pa.ChunkedArray) -> tuple[Array, Array | None]:
    """Return the rank of each value among the distinct positions (-1: unusable), and the whole number of each rank.

    The second result is None unless all positions are whole numbers.
    """
    if pc.all(pc.ascii_is_decimal(values)).as_py() and pc.max(pc.binary_length(values)).as_py() <= 18:
        numbers, ranks = np.unique(values.cast(pa.int64()).to_numpy(), return_inverse=True)
        return ranks, numbers
    texts, indices = dictionary_encode(values)
    parsed = [parse_position(text) for text in texts.to_pylist()]
    distinct = sorted({position for position in parsed if position})
    rank_of: dict[Position | None, int] = {position: rank for rank, position in enumerate(distinct)}
    ranks = np.array([rank_of.get(position, -1) for position in parsed], np.int64)[indices]
    is_whole = all(len(position) == 1 for position in distinct)
    return ranks, np.array([position[0] for position in distinct], object) if is_whole else None
