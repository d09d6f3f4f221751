"""Refuse a table whose own log says which of its files count: Delta, Iceberg, Hudi, or the sink of a Spark stream.

Such a folder also has files that were replaced, or never committed. precede interprets none of these logs. It only
recognises the plain case in which a log has added exactly the files that are there, and has done nothing else.
"""

import os
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from precede.checker.spark.remote_files import LogPath, RemoteFolder, locate
from precede.checker.support.decoding import UTF8
from precede.checker.support.errors import EnvironmentProblem
from . import encodings
from .detection import ReadOptions

DELTA, SINK, HUDI, ICEBERG = "_delta_log", "_spark_metadata", ".hoodie", "metadata"
SPARK_FORMATS = {DELTA: "delta", SINK: None, HUDI: "hudi", ICEBERG: "iceberg"}
"""The name in Spark of each format, by the folder of its log. A sink has the format of its files."""
SPARK_PACKAGES = {
    "delta": "io.delta:delta-spark",
    "hudi": "org.apache.hudi:hudi-spark-bundle",
    "iceberg": "org.apache.iceberg:iceberg-spark-runtime",
    "avro": "org.apache.spark:spark-avro",
}
"""The formats that Spark does not come with. The full name of each package has the versions of Spark and Scala."""
_LOG_FILE = re.compile(rf"(?:^|/)({DELTA}|{SINK}|\{HUDI}|{ICEBERG}(?=/[^/]*\.metadata\.json))(?:/|$)")
_FIELD_FOLDERS = re.compile(r"(/[^/]*=[^/]*)*$")
_COMMIT_NAME = re.compile(r"\d+(\.json|\.compact)?")
_ADDED_PATH = re.compile(r'"path"\s*:\s*"([^"]*)"')
_OTHER_CHANGE = re.compile(
    r'"(remove|deletionVector)"\s*:\s*\{|"action"\s*:\s*"delete"|columnMapping\.mode"\s*:\s*"(name|id)"'
)


def require_live_files(
    listed: Iterable[LogPath], files: Sequence[LogPath], folders: Mapping[LogPath, str], reading: ReadOptions
) -> None:
    """Raise EnvironmentProblem if one of the `files` to read is in such a table, and is not plainly a live part of it.

    `listed` is all that the user's folders contain. `folders` has, for each part file, the folder above `name=value`.
    """
    for table, log_folder in _find_tables(files):
        raise _explain_refusal(table, log_folder, reading)
    for table, log_folder in _find_tables(listed):  # these tables were given whole, so no file may be missing either
        prefix = "" if table == "." else f"{table}/"
        present = Counter(file.name for file in files if _spell(file).startswith(prefix))
        if _count_added_files(table, log_folder) != present:
            raise _explain_refusal(table, log_folder, reading)
    names: dict[str, Counter[str]] = defaultdict(Counter)
    for file, folder in folders.items():
        names[folder][file.name] += 1
    for folder, present in names.items():
        own = folder if "://" in folder else _FIELD_FOLDERS.sub("", Path(os.path.abspath(folder)).as_posix())
        for table, log_folder in _find_tables(_list_log_files(own)):
            if not present <= (_count_added_files(table, log_folder) or Counter()):
                raise _explain_refusal(table, log_folder, reading)
        # Iceberg keeps its files in `data`, and Delta may use folders whose fields only its log has.
        parent = own.rpartition("/")[0]
        for table, log_folder in () if parent.endswith(":/") else _find_tables(_list_log_files(parent)):
            raise _explain_refusal(table, log_folder, reading)


def _list_log_files(table: str, log_folders: Iterable[str] = SPARK_FORMATS) -> Iterator[LogPath]:
    for log_folder in log_folders:
        with suppress(EnvironmentProblem, OSError):  # there is no such folder
            found = locate(f"{table}/{log_folder}")
            if isinstance(found, RemoteFolder):
                yield from found.files
            elif isinstance(found, Path):
                yield from found.iterdir()


def _find_tables(paths: Iterable[LogPath | RemoteFolder]) -> list[tuple[str, str]]:
    """Return the table and the folder of each log in which one of the paths lies."""
    matches = (_LOG_FILE.search(_spell(path)) for path in paths)
    return sorted({(match.string[: match.start()] or ".", match[1]) for match in matches if match})


def _count_added_files(table: str, log_folder: str) -> Counter[str] | None:
    """Count the files of each name that a log has added; None if it has done more, or cannot be read."""
    if log_folder not in (DELTA, SINK):
        return None
    added: set[str] = set()
    commits = (file for file in _list_log_files(table, [log_folder]) if _COMMIT_NAME.fullmatch(file.name))
    try:
        for _, text in (block for commit in commits for block in encodings.read_blocks(commit, UTF8)):
            if _OTHER_CHANGE.search(text):
                return None
            added.update(_ADDED_PATH.findall(text))
    except OSError, EnvironmentProblem:
        return None
    return Counter(path.rpartition("/")[2] for path in added)


def _explain_refusal(table: str, log_folder: str, reading: ReadOptions) -> EnvironmentProblem:
    format = SPARK_FORMATS[log_folder] or name_spark_format(_count_added_files(table, log_folder) or ())
    cause = f"the table may have dead files, and only its `{log_folder}` tells which rows count"
    return EnvironmentProblem(f"{table}: {cause}; {advise_dataframe(table, format, reading)}")


def name_spark_format(file_names: Iterable[str]) -> str:
    """Return the format in which Spark reads files with these names."""
    suffixes = {suffix for name in file_names for suffix in name.split(".")[1:]}
    return next((format for format in ("json", "csv", "orc", "avro") if format in suffixes), "parquet")


def advise_dataframe(table: str, format: str, reading: ReadOptions) -> str:
    """Return the advice to have Spark read a table, with a line of Python that has the user's fields."""
    fields = dict(reading.fields)
    options = {"sequence": fields.pop("sequence", None), "key": fields.pop("key", None), "field": fields}
    arguments = "".join(f", {name}={value!r}" for name, value in options.items() if value)
    header = ", header=True" if format == "csv" else ""
    url = table if "://" in table else f"file://{os.path.abspath(table)}"  # a cluster may have another default
    frame = f"spark.read.load({url!r}, format={format!r}{header})"
    package = SPARK_PACKAGES.get(format)
    setup = f"install the build of {package} for your Spark (spark.jars.packages), and " if package else ""
    return f"{setup}audit it as a DataFrame: precede.audit({frame}{arguments})"


def _spell(path: LogPath | RemoteFolder) -> str:
    return path.as_posix() if isinstance(path, Path) else str(path)
