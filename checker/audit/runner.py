"""Run `precede audit` on whole logs: read them, audit each execution in this process or on Spark, and add up.

Either engine yields one row of `tables.PARTS` for each execution. With --out, the rows are stored batch by batch, so
that an interrupted audit can resume.
"""

import json
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain
from operator import methodcaller
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.core.loading.digest import model_digest
from precede.checker.core.loading.user_files import UserFiles, record_user_files
from precede.checker.runtime.step_records import locate_steps
from precede.checker.spark.remote_files import LogPath, RemoteFolder
from precede.checker.spark.storage import StoragePath
from precede.checker.support.decoding import UTF8
from precede.checker.support.verdicts import Verdict
from precede.checker.support.version import TOOL
from .arrangement import Arrangement
from .distributed.datasets import Block, Streams, merge_blocks
from .execution import dictionary_encode
from .execution_audit import LOCAL_ENGINE, LONG_LOG_EVENTS, AuditOptions, AuditOutcome, audit
from .file_readings import FileReadings
from .file_relations import Query, compare_outlines, outline_events
from .handlers.handler_order import DEFAULT_SKEW, OrderRules
from .matching.message_ids import replace_column
from .on_spark.cluster import Cluster
from .order.evidence import Evidence
from .output.report import build_json_report
from .output.store import AuditStore, note_unstored_violations
from .process_readings import join_stated_processes
from .readers.detection import CLOCKS, SHIVIZ
from .readers.exclusions import list_unread_options, offer_without_stray_files
from .readers.read_stats import STATS_COLUMNS, LogSurvey, mixes_zones
from .readers.row_order import arrange_logs, choose_row_order
from .readers.sources import Log, ReadOptions, count_logs, detect_logs, read_all, read_spans
from .readings import ONE_CLOCK, Choice, Restate
from .reasons import choose_reasons
from .replay.conformance import ModelChoice, load_replayable_model, require_replayable
from .replay.step_files import read_dependencies
from .tables import IGNORED
from .totals import Totals
from .trials import Events, RowBatches

if TYPE_CHECKING:
    from pyspark.sql import DataFrame, SparkSession

MAX_BATCH_EVENTS = 2_000_000
MAX_BATCH_EXECUTIONS = 1000
MAX_TRACES = 101
"""The most trace excerpts on an HTML page: the 100 violations that a document lists, and one that shows why the
execution is not synchronous."""


@dataclass(frozen=True)
class AuditRequest:
    """The arguments of an audit: log files or folders, the output folder, and a Spark master (None: decide by size)."""

    paths: Sequence[LogPath | RemoteFolder]
    read_options: ReadOptions
    out: StoragePath | None = None
    master: str | None = None
    memory: int = 2 * 2**30  # of each Spark executor, in bytes
    diagrams: int = 5  # the most to store for each execution
    rules: OrderRules = field(default_factory=OrderRules)
    algorithm: ModelChoice | None = None  # the model that the logs should follow (--model)
    traces: int = 0  # how many trace excerpts around violations the result should include, for an HTML page
    spark: SparkSession | None = None  # a session of the caller, which is used in place of `master`
    command: str = AuditOutcome.command  # the command line that repeats this audit, for hints
    frame: DataFrame | None = None
    """The Spark DataFrame to audit. The only path is then a sample of its rows."""
    needs_costs: bool = True
    """Whether to compute the bytes that ordering algorithms would add. That can take longer than all the rest."""
    restate: Restate = field(default=lambda **changes: AuditOutcome.command)


def run_audit(request: AuditRequest, progress: Callable[[str], None]) -> AuditOutcome:
    """Run the audit. Raises EnvironmentProblem if a file cannot be read or written, or UsageError."""
    with record_user_files([request.algorithm.model] if request.algorithm and request.out else []) as user_files:
        return _run_audit(request, user_files, progress)


def _run_audit(request: AuditRequest, user_files: UserFiles, progress: Callable[[str], None]) -> AuditOutcome:
    if request.algorithm:
        load_replayable_model.cache_clear()  # its file may have changed since an earlier audit in this process
        load_replayable_model(request.algorithm)
    logs = arrange_logs(detect_logs(request.paths, request.read_options), request.read_options, request.rules.order)
    if request.algorithm:
        require_replayable(request.algorithm, _find_logs_with_steps(request, logs))
    cluster = Cluster(request.master, request.memory, request.spark, request.frame)
    cluster.require_order(logs, request.rules.order)
    order, has_row_order, merges = choose_row_order(logs, request.read_options, request.rules.order)
    has_row_order &= cluster.has_row_order(logs, order)
    rules = request.rules._replace(order=order, has_row_order=has_row_order, merges=merges)
    audit_logs = partial(_audit_logs, request, rules, logs, user_files, progress)
    result, store = cluster.run(logs, request.read_options, audit_logs)
    if store:
        result.notes[:0] = store.notes
        counts = (max(document["early_deliveries"], document["races"]) for document in result.documents)
        result.notes += note_unstored_violations(counts)
        store.finish(build_json_report(result), request.diagrams)
    return result


def _audit_logs(
    request: AuditRequest, rules: OrderRules, logs: list[Log], user_files: UserFiles, progress: Callable[[str], None],
    cluster: Cluster | None,
) -> tuple[AuditOutcome, AuditStore | None]:  # fmt: skip
    """Audit the logs on a cluster, or else in this process. Return the result, and the folder of --out."""
    # Spark reads spans (OpenTelemetry's traces) itself. Here, all their files are read together, before the others.
    if cluster is None:
        logs = read_spans(list(logs), request.read_options)
    # A stored audit records the order that its folders imply, unless the user has given one.
    is_implied = not request.rules.order and any(log.table and log.inside for log in logs)
    store = _open_store(replace(request, rules=rules) if is_implied else request, logs, user_files)
    done = store.finished_executions() if store else set()
    survey = LogSurvey(logs, request.read_options)
    options = AuditOptions(
        files=[request.read_options.name(log.path) for log in logs],
        diagrams=max(request.diagrams if request.out else 0, request.traces),
        is_stored=bool(request.out),
        words=request.read_options.words,
        rules=rules,
        algorithm=request.algorithm,
        needs_costs=request.needs_costs,
        logs_with_steps=_find_logs_with_steps(request, logs),
        dependencies=_read_dependencies(request, logs),
    )
    opened: AbstractContextManager[tuple[Events, AuditOptions]]
    if cluster:
        from .on_spark.job import open_events

        engine, opened = f"Spark on {cluster.address}", open_events(survey, options, cluster, progress)
    else:
        engine, opened = LOCAL_ENGINE, nullcontext(_read_locally(survey, options, progress))

    def add_up(arrangement: Arrangement, batches: RowBatches, store: AuditStore | None = None) -> AuditOutcome:
        result = AuditOutcome(
            engine=engine,
            uses_spark=cluster is not None,
            resumed=len(done),
            rules=rules,
            is_semantic=bool(options.dependencies),
            command=request.command,
            evidence=Evidence(request.rules.key, count_logs(logs)),
            notes=arrangement.survey.options.notes,
            unread=request.read_options.unread,
        )
        _add_up(result, batches, request, arrangement.survey, store)
        return result

    def evaluate(arrangement: Arrangement) -> AuditOutcome:
        return add_up(arrangement, arrangement.main.audit_briefly())

    with opened as (events, options):
        options = options._replace(rules=rules._replace(mixes_zones=mixes_zones(survey.stats)))
        readings = FileReadings(join_stated_processes(events, survey), survey, options, request.rules.order)
        likeliest = readings.likeliest
        is_stored_later = store is not None and readings.has_rivals  # a folder has the results of only one reading
        result = evaluate(likeliest) if is_stored_later else add_up(likeliest, likeliest.main.audit(done), store)
        chosen, _, choice = readings.decide(result, evaluate)
        if is_stored_later or chosen is not likeliest:
            result = add_up(chosen, chosen.main.audit(done), store)
    if undecoded := survey.list_decoding_reasons():
        result.is_contested, result.doubts, result.traces, result.deviation = True, undecoded, {}, None
        return result, store
    if choice:
        result.doubts.insert(len(result.doubts) if result.verdict == Verdict.INCOMPLETE else 0, choice.reason)
        result.is_contested, result.readings = True, choice.list_readings(request.restate)
        result.traces, result.deviation = {}, None
    if result.verdict == Verdict.INCOMPLETE:
        if "within-skew" in result.codes and rules.skew:
            result.readings += Choice("", ONE_CLOCK).list_readings(request.restate)
        unread = Choice("", list_unread_options(survey, request.paths)).list_readings(request.restate)
        result.readings += unread
        result.doubts[:0] = offer_without_stray_files(survey, unread)
    return result, store


def _add_up(
    result: AuditOutcome, batches: RowBatches, request: AuditRequest, survey: LogSurvey, store: AuditStore | None
) -> None:
    """Complete `result` with the audited executions, and with those that the `store` already has."""
    if store:
        for rows in batches:
            store.add(rows)
    totals = Totals(result, request.traces)
    for row in store.read_rows(["document", "traces"]) if store else chain.from_iterable(batches):
        totals.add(json.loads(row["document"]), row["traces"])
    reasons = totals.finish()
    result.logs = [stats.as_json(survey.options.name(stats.log.path)) for stats in survey.stats]
    if not request.rules.key and any(stats.keys for stats in survey.stats):  # the readers have guessed a key
        result.key_field = next((name for log in survey.logs for name in log.form.layout.fields.get("key", ())), None)
    result.doubts, result.codes = choose_reasons(result, survey, reasons), frozenset(reasons)


def _open_store(request: AuditRequest, logs: Sequence[Log], user_files: UserFiles) -> AuditStore | None:
    """Open the folder of --out, if there is one."""
    if not request.out:
        return None
    return AuditStore(request.out, describe_inputs(request, logs), user_files)


def _find_logs_with_steps(request: AuditRequest, logs: Sequence[Log]) -> dict[int, Path]:
    """Return, by index, the logs beside which the runtime has recorded its steps. Only --model needs them."""
    local = {log.number: log.path.absolute() for log in logs if request.algorithm and isinstance(log.path, Path)}
    return {index: path for index, path in local.items() if os.path.isfile(locate_steps(path))}


def _read_dependencies(request: AuditRequest, logs: Sequence[Log]) -> dict[str, dict[int, int]]:
    """Return, by the name of each log of a semantic model, on what its sends depend."""
    local = (log.path for log in logs if isinstance(log.path, Path) and os.path.isfile(locate_steps(log.path)))
    by_name = {request.read_options.name(path): read_dependencies(path) for path in local}
    return {name: dependencies for name, dependencies in by_name.items() if dependencies}


def describe_inputs(request: AuditRequest, logs: Sequence[Log]) -> dict[str, Any]:
    """Describe the logs and options of an audit, so that --out is only resumed with the same ones."""
    steps = [locate_steps(path).stat() for path in _find_logs_with_steps(request, logs).values()]
    options = {
        "fields": dict(request.read_options.fields),
        "words": dict(request.read_options.words.custom),
        "encoding": request.read_options.encoding != UTF8 and request.read_options.encoding,
        "order": request.rules.order,
        "attempt": request.rules.attempt != "successful" and request.rules.attempt,
        "separate": request.read_options.separate,
        "naming": request.read_options.naming,
        "processes": dict(request.read_options.processes),
        "skew": request.rules.skew != DEFAULT_SKEW and (request.rules.skew or "0"),
        "model": request.algorithm and model_digest(load_replayable_model(request.algorithm).model),
        "steps": [[stat.st_size, stat.st_mtime_ns] for stat in steps],
    }
    return {
        **{name: value for name, value in options.items() if value},
        "logs": [_describe_log(log) for log in logs],
        "parser": request.read_options.parser and list(request.read_options.parser),
        "together": request.read_options.together,
        "diagrams": request.diagrams,
        "origin": _describe_origin(request, logs),
    }


def _describe_origin(request: AuditRequest, logs: Sequence[Log]) -> dict[str, Any]:
    """Describe what else the results depend on. If only this differs, they are computed again in the same folder."""
    names = [[request.read_options.name(log.path), log.default] for log in logs]
    return {
        "tool": TOOL,
        "names": {"logs": names, "model": request.algorithm and request.algorithm.name},
        # Unlike the modification time, `cp -p` cannot preserve this one.
        "touched": [log.place.stat().st_ctime_ns for log in logs if isinstance(log.place, Path)],
    }


def _describe_log(log: Log) -> dict[str, Any]:
    stat, format = log.place.stat(), SHIVIZ if log.format == CLOCKS else log.format
    return {"path": str(log.place.absolute()), "bytes": stat.st_size, "changed": stat.st_mtime_ns, "read_as": format}


def _read_locally(
    survey: LogSurvey, options: AuditOptions, progress: Callable[[str], None]
) -> tuple[Events, AuditOptions]:
    """Read all logs in this process, and fill in `survey`. Also return the options with what that has shown."""
    table = read_all(survey.logs, survey.options, progress)
    options = options._replace(partly_read=survey.count(table.select(STATS_COLUMNS).to_batches()))
    if any(stats.skipped.count or stats.suspects for stats in survey.stats):
        table = table.filter(pc.not_equal(table["kind"], IGNORED))
    return wrap_events(table, progress), options


def wrap_events(table: pa.Table, progress: Callable[[str], None] = lambda text: None) -> Events:
    """Return the `Events` of a table in this process."""
    return _LocalEvents(table, progress)


class _LocalEvents(NamedTuple):
    """Implements `file_readings.Events`, which describes the methods."""

    table: pa.Table
    progress: Callable[[str], None]

    def relate(self, query: Query) -> Streams:
        outlines = merge_blocks(outline_events(query, 1, Block("rows", 0, self.table)))
        return merge_blocks(compare_outlines(0, outlines))

    def rewrite(self, change: Callable[[pa.Table], pa.Table]) -> Events:
        table = change(self.table)
        is_sorted = (np.diff(table["file"].to_numpy()) >= 0).all()
        return self._replace(table=table if is_sorted else table.sort_by("file"))

    def inspect(self, question: Callable[[pa.Table], pa.Table]) -> list[pa.Table]:
        return [question(self.table)]

    def audit(self, joined: Mapping[str, str], options: AuditOptions, done: set[str]) -> RowBatches:
        table = self.table
        if joined:
            indices = pc.index_in(table["execution"], pa.array(list(joined)))
            names = pc.coalesce(pc.take(list(joined.values()), indices), table["execution"])
            table = replace_column(table, "execution", names)
        return _audit_locally(table, options, done, self.progress)


def _audit_locally(
    table: pa.Table, options: AuditOptions, done: set[str], progress: Callable[[str], None]
) -> RowBatches:
    """Audit the executions not in `done`, and yield their results in batches."""
    rows: list[dict[str, Any]] = []
    events = 0
    groups = list(group_by_execution(table))
    options = options._replace(is_long=table.num_rows > LONG_LOG_EVENTS)
    for count, (name, select_rows) in enumerate(groups, 1):
        if name in done:
            continue
        progress(f"execution {count:,} of {len(groups):,}, {table.num_rows:,} events in all")
        part = select_rows(table)
        rows.append(audit(name, part, options))
        events += part.num_rows
        if events >= MAX_BATCH_EVENTS or len(rows) >= MAX_BATCH_EXECUTIONS:
            yield rows
            rows, events = [], 0
    yield rows


def group_by_execution(table: pa.Table) -> Iterator[tuple[str, Callable[[pa.Table], pa.Table]]]:
    """Yield each execution's name, in order of first occurrence, with a function that selects its rows."""
    if not table.num_rows:
        return
    distinct, codes = dictionary_encode(table["execution"])
    names = distinct.to_pylist()
    if len(names) == 1:
        yield names[0], lambda whole: whole
        return
    sorted_rows = np.argsort(codes, kind="stable")
    ends = np.cumsum(np.bincount(codes, minlength=len(names)))
    for name, rows in zip(names, np.split(sorted_rows, ends[:-1]), strict=True):
        yield name, methodcaller("take", rows)
