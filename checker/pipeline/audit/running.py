"""Audit all executions in a set of logs, locally or on Spark. Both ways call `execution_audit.audit` for each one."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ...loading.digest import digest_of
from ..places import Place
from ..session import check_options, resolve_master
from .accounts import COLUMNS, ONE_PROCESS, Survey
from .auditing import LONG, Audited, Wanted, audit
from .conformance import FOLLOWS, UNDECIDED, Algorithm, loaded
from .identities import with_column
from .judging import PROBLEM_CODES
from .readers.detection import CLOCKS, SHIVIZ
from .report import at, document_of
from .sources import Log, Reading, find_logs, read_all
from .store import Store
from .tables import PASSED, short

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

SPARK_FROM = 2**30
"""The total log size in bytes above which the audit uses Spark even without --master."""
BATCH_EVENTS = 2_000_000
BATCH = 1000
MOST_RUNS = 101
"""The most trace excerpts on an HTML page: the violations that a document lists, plus one crown."""
NO_MESSAGE = (
    "no message has both a send and a delivery, so nothing was judged; add the other processes' logs with "
    "--together NAME, or say how to read the log with --field, --send and --deliver, or --parser"
)
SHOWN = 1000
"""The number of execution documents that a large result is cut down to. --out has all of them."""


@dataclass(frozen=True)
class Request:
    """The arguments of an audit: log files or folders, the output folder, and a Spark master (None: decide by size)."""

    paths: Sequence[Path]
    reading: Reading
    out: Place | None = None
    master: str | None = None
    memory: int = 2 * 2**30
    diagrams: int = 5
    order: str | None = None
    algorithm: Algorithm | None = None
    runs: int = 0
    """How many trace excerpts around violations the result should include, for an HTML page."""
    spark: SparkSession | None = None
    """A session of the caller, which is used in place of `master`."""


VERDICTS = ("synchronous", "causal", "fifo", "none", "incomplete")
Rows = Iterator[list[dict[str, Any]]]
"""Batches of `PARTS` rows."""


def run(request: Request, progress: Callable[[str], None]) -> Audited:
    """Run the audit. Raises EnvironmentProblem if a file cannot be read or written, or UsageError."""
    if request.algorithm:
        loaded.cache_clear()  # its file may have changed since an earlier audit in this process
        loaded(request.algorithm)
    logs = find_logs(request.paths, request.reading)
    size = sum(log.path.stat().st_size for log in logs)
    uses_spark = bool(request.master or request.spark) or size > SPARK_FROM
    if uses_spark:
        check_options(request.master, request.memory)
    store = Store(request.out, identity(request, logs)) if request.out else None
    done = store.done() if store else set()
    diagrams = max(request.diagrams if store else 0, request.runs)
    wanted = Wanted(
        [request.reading.name(log.path) for log in logs],
        diagrams,
        store is not None,
        False,
        request.reading.words,
        request.order,
        algorithm=request.algorithm,
    )
    survey = Survey(logs, request.reading)
    if uses_spark:
        from .on_spark import audited_by_spark

        batches = audited_by_spark(
            survey, wanted, done, request.master, request.memory, request.out, progress, request.spark
        )
    else:
        batches = _audited_here(survey, wanted, done, progress)
    engine = f"Spark on {resolve_master(request.master)}" if uses_spark else "one process"
    answer = Audited([], dict.fromkeys(VERDICTS, 0), 0, 0, 0, len(done), engine, request.reading.notes)
    if store:
        for rows in batches:
            store.add(rows)
    doubts: dict[str, str] = {}
    runs = request.runs
    for row in store.rows(["document", "traces"]) if store else (row for rows in batches for row in rows):
        document = json.loads(row["document"])
        own = _doubts(document)
        if own.keys() - {"model"} and not document["early_deliveries"]:
            document["verdict"] = "incomplete"  # an earlier version may have stored another one
        doubts = own | doubts
        _count(answer, document)
        if runs > 0 and document["early_deliveries"]:
            answer.traces[document["execution"]] = row["traces"][:runs]
            runs -= len(row["traces"])
    answer.documents.sort(key=lambda document: document["execution"])
    answer.logs = [account.document(wanted.files[account.log.number]) for account in survey.accounts]
    found = [doubts[code] for code in ("one-process", *PROBLEM_CODES, "no-message", "model") if code in doubts]
    answer.doubts = survey.doubts() or found[:1] or ([] if answer.executions else [NO_MESSAGE])
    if store:
        store.finish(document_of(answer), request.diagrams)
    return answer


def _doubts(document: dict[str, Any]) -> dict[str, str]:
    """Return the reasons why an execution was not checked completely, keyed by problem code."""
    doubts = {one["code"]: f"{at(one)}: {PROBLEM_CODES[one['code']]}" for one in reversed(document["problems"])}
    if document["copies"] == document["undelivered"]:
        doubts["no-message"] = f"{short(document['execution'])}: {NO_MESSAGE}"
    elif document["processes"] < 2:
        doubts["one-process"] = f"{short(document['execution'])}: {ONE_PROCESS}"
    if (model := document.get("model")) and model["verdict"] == UNDECIDED:
        doubts["model"] = f"--model {model['name']}: {model['explanation']}"
    return doubts


def _count(answer: Audited, document: dict[str, Any]) -> None:
    answer.executions += 1
    answer.events += document["events"]
    answer.deliveries += document["copies"] - document["undelivered"]
    answer.problems += sum(document["problem_counts"].values())
    answer.verdicts[document["verdict"]] += 1
    if (model := document.setdefault("model", None)) and model["verdict"] not in (FOLLOWS, UNDECIDED):
        answer.deviation = answer.deviation or model
    answer.documents.append(document)
    if len(answer.documents) > 2 * SHOWN:
        answer.documents.sort(key=_interest)
        del answer.documents[SHOWN:]


def _interest(document: dict[str, Any]) -> tuple[bool, int, str]:
    """Return a sort key that puts executions with violations first, then those with problems."""
    return not document["early_deliveries"], -len(document["problem_counts"]), document["execution"]


def identity(request: Request, logs: Sequence[Log]) -> dict[str, Any]:
    """Describe the logs and options of an audit, so that --out is only resumed with the same ones."""
    stats = [log.path.stat() for log in logs]
    options = {
        "fields": dict(request.reading.fields),
        "words": dict(request.reading.words.given),
        "order": request.order,
        "model": request.algorithm and digest_of(loaded(request.algorithm).model),
    }
    return {
        **{name: value for name, value in options.items() if value},
        "logs": [
            {
                "path": str(log.place.absolute()),
                "bytes": stat.st_size,
                "changed": stat.st_mtime_ns,
                "read_as": SHIVIZ if log.format == CLOCKS else log.format,
            }
            for log, stat in zip(logs, stats, strict=True)
        ],
        "parser": request.reading.parser and list(request.reading.parser),
        "together": request.reading.together,
        "diagrams": request.diagrams,
    }


def _audited_here(survey: Survey, wanted: Wanted, done: set[str], progress: Callable[[str], None]) -> Rows:
    table = read_all(survey.logs, survey.reading, progress)
    wanted = wanted._replace(doubted=survey.count(table.select(COLUMNS).to_batches()))
    if any(account.passed.count for account in survey.accounts):
        table = table.filter(pc.not_equal(table["kind"], PASSED))
    if survey.joined:
        places = pc.index_in(table["execution"], pa.array(list(survey.joined)))
        table = with_column(
            table, "execution", pc.coalesce(pc.take(list(survey.joined.values()), places), table["execution"])
        )
    rows: list[dict[str, Any]] = []
    events, count = 0, 0
    groups = list(by_execution(table))
    wanted = wanted._replace(long=table.num_rows > LONG)
    for count, (name, slice_of) in enumerate(groups, 1):
        if name in done:
            continue
        progress(f"execution {count:,} of {len(groups):,}, {table.num_rows:,} events in all")
        part = slice_of(table)
        rows.append(audit(name, part, wanted))
        events += part.num_rows
        if events >= BATCH_EVENTS or len(rows) >= BATCH:
            yield rows
            rows, events = [], 0
    yield rows


Slice = Callable[[pa.Table], pa.Table]


def by_execution(table: pa.Table) -> Iterator[tuple[str, Slice]]:
    """Yield each execution's name, in order of first occurrence, with a function that selects its rows."""
    encoded = table["execution"].combine_chunks().dictionary_encode()
    encoded = encoded.combine_chunks() if isinstance(encoded, pa.ChunkedArray) else encoded
    names = encoded.dictionary.to_pylist()
    if len(names) == 1:
        yield names[0], lambda whole: whole
        return
    codes = encoded.indices.to_numpy()
    order = np.argsort(codes, kind="stable")
    ends = np.cumsum(np.bincount(codes, minlength=len(names)))
    for number, name in enumerate(names):
        rows = order[ends[number - 1] if number else 0 : ends[number]]
        yield name, lambda whole, rows=rows: whole.take(rows)  # type: ignore[misc]
