"""Find the log files that the user named, detect the format of each, and read all their events into one table.

An unreadable file that the user named is an error. One that was only found in a folder is left out, and makes the audit
incomplete. A file that is plainly no log only gets a note.

Each file is normally an execution, and so are the part files of a table together. But a span may refer to one in
another file, so `read_spans` converts all files of spans together, ahead of the other logs.
"""

import re
import shutil
import sys
from collections import Counter, defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import dataclass, field, replace
from functools import reduce
from itertools import chain, groupby, islice
from pathlib import Path

import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.spark.remote_files import LogPath, RemoteFolder, locate, to_pure_path
from precede.checker.support.decoding import UTF8
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.files import temporary_folder
from precede.checker.support.garbage_collection import collect_garbage_rarely
from ..distributed.datasets import concatenate
from ..tables import EVENTS, IGNORED
from . import csv_tables, detection, encodings, json_documents, ndjson, parquet_logs, part_files, precede_traces, shiviz
from .detection import JSON, NDJSON, PARQUET, SAMPLE_LINES, SPANS, TRACE, LogFormat, NoRecordsError, ReadOptions
from .fields import FIELD_NAMES, FieldLayout, FolderFields, Record, normalise_name, unknown_field_error
from .folders import PART_NAME, FoundFile, TablePart, find_table, list_files
from .nested_lists import infer_nested_layout, list_known_fields
from .process_names import ProcessNames
from .records import Entry, build_events_table
from .rotated_copies import join_cut_lines
from .span_files import NoSpansError, SpanFile, read_span_file
from .span_interpretation import build_events
from .span_survey import SpanSurvey
from .span_tables import has_repeated_ids
from .transaction_logs import advise_dataframe, name_spark_format

__all__ = ["Log", "ReadOptions", "read_all", "read_log", "read_log_or_skip"]

MAX_LOGS = 100_000
NON_LOG_SUFFIXES = {
    *(".md", ".rst", ".html", ".pdf", ".svg", ".png", ".jpg", ".jpeg", ".gif", ".planted"),
    *(".py", ".pyc", ".ipynb", ".go", ".java", ".js", ".sh", ".yml", ".yaml", ".toml", ".ini", ".conf", ".cfg"),
    *(".properties", ".pid", ".lock", ".md5", ".sha256", ".db", ".db-wal", ".db-shm"),
}
"""Files in a folder with these suffixes are skipped: a manual or program may have lines that look like events."""
NON_LOG_NAMES = ("README", "README.txt", "LICENSE", "LICENSE.txt", "Makefile", "Dockerfile")
DATE_UNITS = ("year", "month", "week", "day", "hour", "minute")
DATE_IN_PATH = re.compile(r"(?<![0-9a-f])20\d\d[-_/]?[01]\d[-_/]?[0-3]\d(?:[-_T]?\d+)*")


@dataclass(frozen=True)
class Log:
    """A log file."""

    path: LogPath
    number: int  # its index among the logs
    form: LogFormat  # its format, with the meaning of each field
    default: str  # the name of the execution for events that name none
    inside: bool = False  # whether it was found in a folder, and not named by the user
    original: LogPath | None = None  # if `path` is a copy
    events: pa.Table | None = field(default=None, compare=False)
    """Its `EVENTS` rows if they are read already, as those of spans are, together with the other logs of spans."""
    current_file: str | None = None
    """If it is a part of a rotated log: the path of the part that is still being written."""
    is_unordered: bool = False
    """Whether it is a part of a rotated log whose order is unknown."""
    table: str | None = None
    """If it is a part file: the folder of its table."""
    shares_layout: bool = False
    """Whether it is a part file of plain rows, whose field layout comes from a sample of the whole table."""
    is_placed: bool = False
    """Whether the user has named it, and not in the alphabetical order of a shell's pattern."""
    path_names: tuple[str, ...] = ()
    """If its process is a guess from its path: the names that might do so (see `process_names`)."""
    encoding: str = UTF8  # unless it has a byte-order mark

    @property
    def place(self) -> LogPath:
        """The log's original location; `path` may be a temporary copy."""
        return self.original or self.path

    @property
    def format(self) -> str:
        """The name of the log's format."""
        return self.form.format


@contextmanager
def locate_logs(logs: Sequence[str], reading: ReadOptions) -> Iterator[list[LogPath | RemoteFolder]]:
    """Provide the files and folders that paths and URLs name. A log is read twice, so - and pipes are copied."""
    paths = [locate(log) for log in logs]
    with temporary_folder() as folder:
        reading.scratch = Path(folder)
        for index, (log, path) in enumerate(zip(logs, paths, strict=True)):
            if isinstance(path, Path) and (log == "-" or path.is_fifo()):
                paths[index] = target = Path(folder, "stdin" if log == "-" else f"pipe-{index + 1}")
                reading.piped.add(target)
                opened = nullcontext(sys.stdin.buffer) if log == "-" else path.open("rb")
                with opened as source, target.open("ab") as copy:
                    shutil.copyfileobj(source, copy)
            elif isinstance(path, Path) and path.name == parquet_logs.FRAME_NAME:
                reading.piped.add(path)
        try:
            yield paths
        except EnvironmentProblem as problem:
            message = str(problem)
            for piped in reading.piped:
                message = message.replace(str(piped), reading.name(piped))
            raise EnvironmentProblem(message) from None


@collect_garbage_rarely()
def detect_logs(paths: Sequence[LogPath | RemoteFolder], reading: ReadOptions) -> list[Log]:
    """Return the logs that `paths` name, directly or as folders, with their formats. Only samples of them are read.

    Raises EnvironmentProblem or UsageError.
    """
    files = list_files(paths, reading)
    if len(files) > MAX_LOGS:
        raise EnvironmentProblem(f"{len(files):,} logs, of which at most {MAX_LOGS:,} are read")
    names = Counter(file.path.name for file in files)
    tables: dict[str, dict[LogPath, part_files.Fields]] = defaultdict(dict)
    for path, _, part in files:
        if part:
            tables[part.table][path] = part.fields
    named = {file.path for file in files if not file.is_inside}
    shared: dict[LogPath, LogFormat | None] = {}
    for name, parts in tables.items():
        shared |= _detect_table(name, parts, named, reading)
    written = {file.part.table for file in files if file.part and PART_NAME.match(file.path.name)}
    common = _find_common_folders(files, reading)
    processes = ProcessNames([file.path for file in files], reading.naming, reading.processes)
    copies = _copy_cut_files([file.path for file in files], reading)
    logs: list[Log] = []
    for file in (file for file in files if not file.part or file.path in shared):
        path, table = file.path, file.part.table if file.part else None
        is_stray = len(files) > 1 and _is_plainly_no_log(path) and path.is_file()  # as of the pattern `logs/*`
        with skip_if_unreadable(path, file.is_inside or is_stray, reading):
            source = copies.get(path, path)
            form = shared.get(path) or _detect_file(file._replace(path=source), common, reading)
            if len(files) == 1 and not file.is_inside:
                table = None
            elif file.part and table not in written:
                table = _name_table(file.part, form.layout)
            # If no field names the process, each file or table is taken as the log of one process.
            has_no_host = form.parser and not ("process" in form.layout.fields or form.layout.process)
            has_several = len(files) > len(tables.get(table or "", [path]))
            path_names: tuple[str, ...] = ()
            is_stated = processes.is_stated(path)
            if has_no_host or ((has_several or is_stated or reading.naming) and form.layout.missing == ["process"]):
                process = detection.escape_name(processes.name(path, table))
                path_names = () if table else processes.list_candidates(path)
                form = replace(form, layout=replace(form.layout, process=process))
            is_hidden = file.is_inside and path.name.startswith((".", "_"))
            if is_hidden and form.format != SPANS and len(form.layout.missing) > 1:
                raise EnvironmentProblem(f"{path}: a hidden file without the fields of events")
            default = detection.escape_name(
                reading.together or table or (path.name if names[path.name] == 1 else str(path))
            )
            log = Log(source, len(logs), form, default, inside=file.is_inside, original=reading.originals.get(source))
            log = replace(log, table=table, shares_layout=bool(shared.get(path)))
            logs.append(replace(log, path_names=path_names, encoding=reading.encoding))
    if not logs:
        raise no_logs_error(reading)
    _require_fields(logs, reading)
    if reading.naming and not any(log.form.layout.process or log.form.layout.missing for log in logs):
        option = f"--field 'process=({reading.naming})'"
        raise UsageError(f"{option} is for sends and deliveries without a field for their process")
    return logs


def _copy_cut_files(paths: Sequence[LogPath], reading: ReadOptions) -> dict[LogPath, LogPath]:
    """Return a mended copy of each file that begins or ends in the middle of a container's line."""
    copies: dict[LogPath, LogPath] = {}
    for path, text in join_cut_lines(paths, reading.encoding) if reading.scratch else ():
        # A copy keeps the last names of the path, which may tell its process.
        copies[path] = copy = Path(
            str(reading.scratch), str(len(copies)), *to_pure_path(path.absolute()).parts[1:][-3:]
        )
        copy.parent.mkdir(parents=True)
        copy.write_text(text, encoding="utf-8-sig", errors="replace")  # the mark overrules --encoding
        reading.piped.add(copy)
        reading.originals[copy] = path
    return copies


def _name_table(part: TablePart, layout: FieldLayout) -> str | None:
    """Return the table of a file that only its folders `name=value` suggest to be a part; None if they prove nothing.

    A date, or a field with a meaning such as `topic`, is a column. Any other, such as `seed`, may name a run.
    """
    columns = {name for meaning in (*FIELD_NAMES, "subkey") for name in layout.fields.get(meaning, ())}
    columns.intersection_update(*layout.folders.values)
    columns |= {name for name, value in part.fields.items() if DATE_IN_PATH.match(value or "")}
    if layout.sampled_fields("time"):
        columns |= {name for name in part.fields if name.lower() in DATE_UNITS}
    runs = [f"{name}={value}" for name, value in part.fields.items() if name not in columns]
    return "/".join([part.table, *reversed(runs)]) if len(runs) < len(part.fields) else None


def _find_common_folders(files: Sequence[FoundFile], reading: ReadOptions) -> set[str]:
    """Return the names of the folders `name=value` that would merge logs which are no parts of a table.

    `host=web/shop.log` and `host=web/mail.log` are two processes, and `a/run=1/x.log` and `b/run=1/x.log` two runs.
    """
    logs = [file.path for file in files if not (file.part or _is_plainly_no_log(file.path))]
    sizes = Counter(folder for path in logs for folder in find_table(path).fields.items())
    common = set()
    for (name, _), size in sizes.items():
        is_only_process = normalise_name(name) in FIELD_NAMES["process"] and size == len(logs)
        if size > 1 and (is_only_process or normalise_name(name) in FIELD_NAMES["execution"]):
            common.add(name)
    return common.difference(reading.fields.values())


def _detect_file(file: FoundFile, common: set[str], reading: ReadOptions) -> LogFormat:
    """Detect the format of a file by itself, without its `common` folders. Raises EnvironmentProblem or OSError."""
    path = file.path
    if isinstance(path, Path) and not path.is_file():
        raise EnvironmentProblem(f"{path}: {'not a regular file' if path.exists() else 'no such log'}")
    if file.is_inside and to_pure_path(path).suffix in NON_LOG_SUFFIXES:
        raise EnvironmentProblem(f"{path}: no log, by the ending of its name")
    if file.part and (format := name_spark_format([path.name])) in ("orc", "avro"):
        advice = advise_dataframe(file.part.table, format, reading)
        raise EnvironmentProblem(f"{path}: precede does not read this format; {advice}")
    form = detection.detect_format(path, reading)
    table, fields = find_table(path)
    place = file.part or TablePart(table, _drop_fields(fields, common))
    has_fields = place.fields and (file.part or form.format != SPANS)
    return part_files.add_folder_fields(path, form, place, reading) if has_fields else form


def _drop_fields(fields: part_files.Fields, names: Container[str]) -> part_files.Fields:
    return {name: value for name, value in fields.items() if name not in names}


def _detect_table(
    table: str, fields: dict[LogPath, part_files.Fields], named: set[LogPath], reading: ReadOptions
) -> dict[LogPath, LogFormat | None]:
    """Return the format of each part that has rows, given the `fields` of its folders; None: detect it by itself."""
    shapes: dict[LogPath, part_files.Shape] = {}
    forms: dict[part_files.Shape, LogFormat | None] = {}
    for path in fields:
        with skip_if_unreadable(path, path not in named, reading):
            if shape := part_files.read_shape(path, reading.encoding):
                forms[shape] = forms[shape] if shape in forms else part_files.detect_row_format(path, shape, reading)
                shapes[path] = shape
    if not shapes and reading.left_out.isdisjoint(fields):
        reading.doubts.append(f"left out: {table}: the table has no rows")
    if shapes and not any(PART_NAME.match(path.name) for path in shapes):
        first = next(iter(shapes))
        if form := forms[shapes[first]]:
            own = part_files.find_contradicted_fields(first, form, fields[first])
            fields = {path: _drop_fields(one, own) for path, one in fields.items()}
    records: list[Record] = []
    count = SAMPLE_LINES // min(len(shapes) or 1, part_files.MIN_SAMPLED_PARTS)
    for index, path in enumerate(part_files.order_for_sampling(shapes, fields)):
        if len(records) >= SAMPLE_LINES and index >= part_files.MIN_SAMPLED_PARTS:
            break
        if form := forms[shapes[path]]:
            with suppress(EnvironmentProblem, OSError):  # the audit reports it when it reads the file
                records += part_files.read_first_records(path, form, fields[path], count)
    layout = infer_nested_layout(records, reading.fields, reading.words)
    layout = detection.add_shape(layout, enumerate(records), reading)
    detected: dict[LogPath, LogFormat | None] = dict.fromkeys(shapes)
    for path, shape in shapes.items():
        form = forms[shape]
        # A position that is no field may be in the text of one.
        if form and not (form.format == NDJSON and layout.missing == ["sequence"]):
            detected[path] = replace(form, layout=replace(layout, folders=FolderFields([fields[path]])))
    return detected


def _require_fields(logs: Sequence[Log], reading: ReadOptions) -> None:
    """Raise UsageError if --field names a field that the first records of no log have."""
    if any(log.format == SPANS for log in logs):  # `choose_attributes` checks those
        return
    layouts = [log.form.layout for log in logs]
    for meaning, name in reading.fields.items():
        if name and meaning != "key" and not any(layout.sampled_fields(meaning) for layout in layouts):
            require_rows(logs, reading.name(logs[0].path))
            raise unknown_field_error(meaning, name, (name for layout in layouts for name in list_known_fields(layout)))


def require_rows(logs: Sequence[Log], name: str) -> None:
    """Raise UsageError if the logs, which are called `name`, are empty tables. These seem to lack every field."""
    if all(log.format == PARQUET and not parquet_logs.count_rows(log.path) for log in logs):
        raise UsageError(f"{name} has no rows, so there is nothing to audit")


@collect_garbage_rarely()
def read_spans(logs: list[Log], reading: ReadOptions) -> list[Log]:
    """Return the logs with the events of those that hold spans. Raises EnvironmentProblem or UsageError.

    Spans have unique ids and absolute times, so their files form one execution, unless they repeat each other's ids.
    """
    files: dict[int, SpanFile] = {}
    for log in (log for log in logs if log.format == SPANS):
        with skip_if_unreadable(log.path, log.inside, reading):
            files[log.number] = read_span_file(log.path, log.number, reading.fields, log.encoding)
    if not files:
        return logs
    attributes = _merge_surveys(files, reading).choose_attributes()
    is_one_log = reading.together or count_logs(logs[number] for number in files) == 1
    if is_one_log or not (reading.separate or has_repeated_ids(concatenate(one.table for one in files.values()))):
        executions = [files]
    else:
        executions = [{number: file} for number, file in files.items()]
    for parts in executions:
        facts = _merge_surveys(parts, reading).conclude(attributes)
        spans = concatenate(file.table for file in parts.values())
        broken = (line for file in parts.values() for line in file.broken)
        table = build_events(spans, broken, facts, name_span_execution(logs, list(parts), reading))
        table = table.sort_by("file") if len(parts) > 1 else table
        form = LogFormat(SPANS, facts.build_layout())
        counts, start = Counter(table["file"].to_numpy().tolist()), 0
        for number in parts:  # each log gets its share of the events
            logs[number] = replace(logs[number], form=form, events=table.slice(start, counts[number]))
            start += counts[number]
    return logs


def count_logs(logs: Iterable[Log]) -> int:
    """Return the number of logs, where the part files of a table are one."""
    return len({log.table or log.number for log in logs})


def name_span_execution(logs: Sequence[Log], files: Sequence[int], reading: ReadOptions) -> str:
    """Return the name of the execution that the span logs with these indices form."""
    return reading.together or (f"spans of {len(files):,} files" if len(files) > 1 else logs[files[0]].default)


def _merge_surveys(files: dict[int, SpanFile], reading: ReadOptions) -> SpanSurvey:
    return reduce(SpanSurvey.merge, (file.survey for file in files.values()), SpanSurvey(reading.fields))


def no_logs_error(options: ReadOptions) -> EnvironmentProblem:
    """Return the error for a folder in which every file was skipped."""
    return EnvironmentProblem(f"none of the files of the folder is a log; {[*options.doubts, *options.notes][0]}")


@contextmanager
def skip_if_unreadable(path: LogPath, is_inside: bool, options: ReadOptions) -> Iterator[None]:
    """Skip an unreadable file that was found in a folder. If it may be a log, the audit becomes incomplete."""
    try:
        try:
            yield
        except OSError as error:
            raise EnvironmentProblem(f"{path}: cannot be read: {error.strerror}") from None
        except RecursionError:
            raise EnvironmentProblem(f"{path}: a value is nested too deeply") from None
    except EnvironmentProblem as problem:
        if not is_inside:
            raise
        options.left_out.add(path)
        message = str(problem).replace(str(path), options.name(path))
        is_lost = not (_is_plainly_no_log(path) or isinstance(problem, NoSpansError))
        (options.doubts if is_lost else options.notes).append(f"left out: {message}")
        if isinstance(problem, NoRecordsError):
            options.without_records.add(path)
        if is_lost:
            options.unreadable.append(path)
        else:
            options.unread.append(message)


def _is_plainly_no_log(file: LogPath) -> bool:
    path = to_pure_path(file)
    is_marker = path.name.startswith((".", "_")) and not path.suffix  # such as .gitignore
    return is_marker or path.suffix.lower() in NON_LOG_SUFFIXES or path.name in NON_LOG_NAMES


def read_log(log: Log, reading: ReadOptions, progress: Callable[[str], None] = lambda text: None) -> pa.Table:
    """Read one log as an `EVENTS` table. Raises EnvironmentProblem, or UsageError if --parser times out."""
    form, origin = log.form, (log.number, log.default)

    def blocks() -> Iterator[encodings.Line]:
        for first, block in encodings.read_blocks(log.path, log.encoding):
            progress(f"reading {log.path.name}, line {first:,}")
            yield first, block

    entries: Iterable[Entry]
    if log.events is not None:
        return log.events
    if log.format == NDJSON:
        return pa.concat_tables(ndjson.parse_block(block, first, form.layout, *origin) for first, block in blocks())
    if form.header:
        tables = csv_tables.parse_blocks(form.header, blocks(), form.layout, *origin)
        return pa.concat_tables([EVENTS.empty_table(), *tables])
    if log.format == PARQUET:
        return parquet_logs.read_events(log.path, form.layout, *origin)
    if log.format == TRACE:
        return precede_traces.read_events(log.path, *origin)
    if log.format == SPANS:
        return EVENTS.empty_table()
    if log.format == JSON:
        entries = json_documents.read_entries(log.path, log.form.layout)
    elif form.parser:
        entries = shiviz.read_entries(log.path, form.parser, reading.seconds, form.skip, reading.words, log.default)
        head = list(islice(entries, SAMPLE_LINES))
        form, entries = replace(form, layout=detection.add_shape(form.layout, head, reading)), chain(head, entries)
    else:
        entries = form.read_entries((line for block in blocks() for line in encodings.split_block(*block)), log.default)
    table = build_events_table(entries, form.layout, *origin)
    if form.parser and not pc.any(pc.not_equal(table["kind"], IGNORED)).as_py():
        raise EnvironmentProblem(f"{log.path}: no event of the log matches the expression of --parser")
    return table


def iterate_entries(log: Log, is_wanted: Callable[[pa.Table], bool]) -> Iterator[Entry]:
    """Parse a JSON document, or a log with one record in each line, without converting it to a table.

    After the first lines, a block is passed over if Arrow can read all its fields, and `is_wanted` rejects them.
    """
    form, blocks = log.form, encodings.read_blocks(log.path, log.encoding)
    if log.format == JSON:
        yield from json_documents.read_entries(log.path, form.layout)
        return
    parts: Iterable[tuple[pa.Table | None, int, Iterable[encodings.Line]]]
    if form.header:
        parts = csv_tables.read_cells(form.header, blocks)
    else:
        parts = ((ndjson.read_all_fields(text, form.layout), n, encodings.split_block(n, text)) for n, text in blocks)

    sampled = 0 if log.shares_layout else SAMPLE_LINES  # all lines of many small parts would be first lines

    def select_lines() -> Iterator[encodings.Line]:
        for fields, first, lines in parts:
            yield from lines if fields is None or is_wanted(fields) else islice(lines, max(0, sampled - first))

    yield from form.read_entries(select_lines(), log.default)


@collect_garbage_rarely()
def read_all(logs: Sequence[Log], reading: ReadOptions, progress: Callable[[str], None]) -> pa.Table:
    """Read all logs, in order, into one `EVENTS` table."""
    tables: list[pa.Table] = []
    for shared, group in groupby(logs, _identify_small_part):
        run = list(group)
        if shared:
            tables += part_files.parse_pieces(_read_pieces(run, reading, progress), run[0].default)
        else:
            tables += [table for log in run for table in read_log_or_skip(log, reading, progress)]
    if not tables:
        raise no_logs_error(reading)
    return pa.concat_tables(tables)


def _identify_small_part(log: Log) -> object:
    """Return what the small parts share that can be joined; None for another log."""
    with suppress(OSError):  # its reader reports that
        if log.shares_layout and log.events is None and log.path.stat().st_size <= part_files.SMALL_PART_BYTES:
            return log.table, log.default, log.form.layout.process, log.form.layout.fields
    return None


def _read_pieces(logs: list[Log], reading: ReadOptions, progress: Callable[[str], None]) -> Iterator[part_files.Piece]:
    for log in logs:
        progress(f"reading {log.path.name}")
        with skip_if_unreadable(log.path, log.inside, reading):
            yield part_files.read_piece(log.path, log.number, log.form)


def read_log_or_skip(
    log: Log, reading: ReadOptions, progress: Callable[[str], None] = lambda text: None
) -> list[pa.Table]:
    """Return a list with the log's `EVENTS` table. For an unreadable file in a folder, add a note and return []."""
    tables = []
    with skip_if_unreadable(log.path, log.inside, reading):
        progress(f"reading {log.path.name}")
        tables.append(read_log(log, reading, progress))
    return tables
