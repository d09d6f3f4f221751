"""The schema of a study's Parquet result table, and the reading and writing of its files.

`DIR/points/*.parquet` is one table, `RESULTS`. Each file has one row: a finished point. A metric that the point did not
measure is null.

The texts in `COLUMNS` are stored with the schema, for users who query the table.
"""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

from precede.checker.spark.storage import StoragePath, write_table
from precede.checker.support.errors import EnvironmentProblem
from ..outcome import null_unmeasured

COLUMNS: dict[str, tuple[pa.DataType, str]] = {
    "key": (pa.string(), "identifies the point; the name of its file"),
    "study": (pa.string(), "jang, prs, sa, gk or ks"),
    "group": (pa.string(), "the part of the study: base, or what is varied"),
    "algorithm": (pa.string(), "the model that is simulated"),
    "processes": (pa.int32(), "n"),
    "load": (pa.string(), "unicast, multicast or broadcast"),
    "seed": (pa.int64(), "of the workload"),
    "warmup": (pa.int64(), "copies that each process receives before it is measured"),
    "measured": (pa.int64(), "copies that each process receives while it is measured"),
    "interval": (pa.float64(), "mean time between two sends of a process, in seconds"),
    "interval_shape": (pa.string(), "its distribution"),
    "delay": (pa.float64(), "mean delay of a packet, in seconds"),
    "delay_shape": (pa.string(), "its distribution"),
    "destinations": (pa.string(), "how many destinations a multicast has: uniform (1..n-1), half, binomial, with-none"),
    "channel": (pa.string(), "unordered or fifo"),
    "dependence": (
        pa.float64(),
        "share of sends that depend on the latest event of their process; null: no such order",
    ),
    "truth": (pa.string(), "the order against which waits count as false: none, causal or semantic"),
    "thresholds": (pa.list_(pa.int64()), "of SA, K of all processes or of each"),
    "readings": (pa.list_(pa.string()), "readings of the model that are not its default"),
    "copies": (pa.int64(), "copies measured"),
    "sends": (pa.int64(), "sends in the time in which every process is measured"),
    "deliveries": (pa.int64(), "copies delivered in the whole run"),
    "copies_per_send": (pa.float64(), "mean number of destinations of those sends; null, as all per send, without any"),
    "units": (pa.float64(), "mean control information of a copy in the unit of its paper (Jang: dependents)"),
    "units_most": (pa.int64(), "the largest"),
    "bytes": (pa.float64(), "mean control information of a copy in bytes (byte model of Jang et al., core)"),
    "bytes_most": (pa.int64(), "the largest"),
    "bytes_per_send": (pa.float64(), "mean of the sums over the copies of a send, in bytes"),
    "filled": (pa.float64(), "KS, Jang: mean number of entries of a copy that are not empty"),
    "ids": (pa.float64(), "KS, Jang: mean number of destinations in the entries of a copy"),
    "constraints": (pa.float64(), "Jang: mean number of pairs in DC of a copy"),
    "senders": (pa.float64(), "KS, Jang: mean number of senders with an entry on a copy"),
    "buffered": (pa.float64(), "share of copies that had to wait"),
    "wait": (pa.float64(), "mean wait of a copy, in seconds, over all copies"),
    "wait_most": (pa.float64(), "the longest"),
    "falsely_buffered": (
        pa.float64(),
        "share of copies that waited when nothing that had to precede was outstanding; null where truth is none",
    ),
    "false_wait": (pa.float64(), "mean time of that in seconds, over all copies"),
    "signals_per_send": (pa.float64(), "SA: extra messages for each send"),
    "signal_units_per_send": (pa.float64(), "SA: entries that they carry for each send"),
    "signal_bytes_per_send": (pa.float64(), "SA: bytes that they carry for each send"),
    "kernel_seconds": (pa.float64(), "CPU time of the simulation"),
    "drawing_seconds": (pa.float64(), "CPU time of drawing the workload"),
}

RESULTS = pa.schema([pa.field(name, kind, metadata={"comment": text}) for name, (kind, text) in COLUMNS.items()])


def points_folder(out: StoragePath) -> StoragePath:
    """Return the folder that holds the finished points of a study."""
    return out / "points"


def write_point(out: StoragePath, row: dict[str, Any]) -> None:
    """Save the row of a finished point atomically. Raises EnvironmentProblem."""
    table = pa.Table.from_pylist([row], schema=RESULTS)
    target = points_folder(out) / f"{row['key']}.parquet"
    try:
        write_table(table, target)
    except OSError as error:
        raise EnvironmentProblem(f"{target}: cannot be written: {error.strerror}") from None


def finished_keys(out: StoragePath) -> set[str]:
    """Return the keys of the finished points."""
    return {path.stem for path in points_folder(out).glob("[!.]*.parquet")}


def read_points(out: StoragePath, keys: Iterable[str]) -> list[dict[str, Any]]:
    """Return the rows of the finished points among `keys`. Raises EnvironmentProblem for an invalid file."""
    paths = ((points_folder(out) / f"{key}.parquet", key) for key in keys)
    return [_read_row(path, key) for path, key in paths if path.exists()]


def _read_row(path: StoragePath, key: str) -> dict[str, Any]:
    try:
        table = pq.read_table(path if isinstance(path, Path) else pa.BufferReader(path.reader().read()), schema=RESULTS)
        rows: list[dict[str, Any]] = table.to_pylist()
    except (pa.ArrowException, OSError, ValueError) as error:
        raise EnvironmentProblem(f"{path}: not a finished point of a study: {str(error).splitlines()[0]}") from None
    if len(rows) != 1 or rows[0]["key"] != key:
        raise EnvironmentProblem(f"{path}: not the finished point that its name says")
    return null_unmeasured(rows[0], rows[0]["algorithm"], rows[0]["truth"])  # older files have 0 for null
