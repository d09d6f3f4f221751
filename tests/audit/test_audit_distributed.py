"""Executors read every format, and one execution that is spread over many tasks gives the result of one process."""

import gzip
import json
import random
import shutil
from pathlib import Path

import pandas as pd
import pyarrow as pa
import pyarrow.compute as pc
import pytest
from pyarrow import parquet

import precede
from precede.checker.analyses.audit_workloads import KEY_ATTRIBUTE, write_spans
from precede.checker.audit.handlers.ordered_runs import ORDERED_RUN
from precede.checker.audit.on_spark import job, key_windows, numbering, reading, span_groups, splits
from precede.checker.audit.on_spark.frames import Caches
from precede.checker.audit.tables import DELIVER, EVENTS, OTHER, RECEIVE, SEND
from precede.checker.support.errors import EnvironmentProblem, UsageError
from tests.common.fixtures.random_logs import random_spans, with_wrong_clocks
from tests.common.oracles.keyed_reference import check_keys, random_keyed_run, to_ndjson, to_otlp
from tests.common.oracles.ordered_run_reference import list_ordered_runs
from tests.common.support.audit_comparison import assert_same
from tests.common.support.sampling import choose_seeds

pytestmark = pytest.mark.external
TESTS = Path(__file__).parents[1]
KEY = "messaging.kafka.message.key"


@pytest.fixture(autouse=True)
def small_tasks(monkeypatch):
    monkeypatch.setattr(splits, "SPLIT_BYTES", 150_000)
    monkeypatch.setattr(span_groups, "TASK_SPANS", 300)


@pytest.fixture(autouse=True)
def numbered(monkeypatch):
    """Treat every execution as a large one. The list gets the columns that each audit replaces by numbers."""
    chosen = []

    def choose(*given):
        found = numbering.choose_numbering(*given)
        chosen.append(set(found.columns))
        return found

    monkeypatch.setattr(numbering, "MIN_EVENTS", 0)
    monkeypatch.setattr(job, "choose_numbering", choose)
    return chosen


def test_random_spans_of_many_executions(spark, tmp_path):
    for seed in range(1, 25):
        if seed % 5:  # those name their topics
            (tmp_path / f"{seed:02}.json").write_text("".join(random_spans(seed)))
    shutil.copy(tmp_path / "01.json", tmp_path / "again.json")  # repeated ids make each file an execution
    report = assert_same(tmp_path, spark, key=KEY)
    assert len(report["executions"]) == 21 and sum(one["early_deliveries"] for one in report["executions"]) > 20


@pytest.mark.sample(2)
@pytest.mark.parametrize(("seed", "options"), [(5, {"key": KEY}), (6, {}), (3, {"sequence": "messaging.kafka.offset"})])
def test_random_spans_of_one_execution_in_several_files(spark, tmp_path, seed, options):
    lines = list(dict.fromkeys(random_spans(seed, 400)))
    (tmp_path / "a.json").write_text("".join([*lines[:500], '{"resourceSpans": [\n', "\n", *lines[500:600]]))
    (tmp_path / "b.json.gz").write_bytes(gzip.compress("".join(lines[600:]).encode()))
    (tmp_path / "metrics.json").write_text('{"resourceMetrics": []}\n')
    assert assert_same(tmp_path, spark, **options)["exit_code"] == 12


def test_the_recorded_logs_of_other_tests(spark):
    report = assert_same([TESTS / "data" / "telemetry", TESTS / "data" / "logs", TESTS / "cases" / "logs"], spark)
    assert {log["format"] for log in report["logs"]} >= {"OpenTelemetry", "NDJSON", "JSON", "CSV", "clocks"}


def test_causality_through_another_key_is_kept(spark, tmp_path, numbered):
    planted = write_spans(tmp_path / "spans.json", 1_000_000)
    [execution] = assert_same(tmp_path / "spans.json", spark, key=KEY_ATTRIBUTE)["executions"]
    assert set(execution["keys"]["early"]) == planted and len(planted) == 100
    assert [link["message"].split()[0] for link in execution["causal_pair"]["chain"]] == ["payments"]
    assert numbered == [set(numbering.COLUMNS)]


def test_the_windows_give_the_ordered_runs_of_the_oracle(spark):
    rng = random.Random(0)

    def sometimes(value):
        return value if rng.random() < 0.1 else None

    rows = []
    for number in range(3000):
        message, time = number // 3 - rng.choice([0] * 9 + [20]), number + rng.choice([0.0, 0.0, 0.0, -30.0])
        kind = rng.choice([DELIVER] * 8 + [RECEIVE, OTHER, SEND]) if number % 3 else SEND
        row = {"execution": "run", "process": rng.choice(["mail-1", "mail-2", "billing"]), "kind": kind, "time": time}
        row |= {"message": f"m{message}", "key": rng.choice([None, f"k{message % 7}"]), "end": sometimes(time + 21)}
        rows.append(row | {"earliest_time": sometimes(time - 21), "latest_end": sometimes(time + 42)})
    table = pa.Table.from_pylist(rows, EVENTS)
    events = spark.createDataFrame(table.append_column("serial", pa.array(range(len(rows)))))
    with Caches() as caches:
        ordered_runs = (
            key_windows.mark_ordered_runs(events, caches).toArrow().sort_by("serial")[ORDERED_RUN].to_pylist()
        )
    expected = list_ordered_runs(table.to_pylist(), lambda row: (row["process"][:4], row["kind"]))
    assert [one is None for one in ordered_runs] == [one is None for one in expected]
    assert len(set(zip(ordered_runs, expected, strict=True))) == len(set(ordered_runs)) == len(set(expected)) > 14
    assert 300 < len(rows) - ordered_runs.count(None) < 1500


def test_random_runs_have_the_keys_of_the_oracle(spark, tmp_path):
    runs = [random_keyed_run(seed) for seed in range(40)]
    records = [record | {"run": f"{seed:02}"} for seed, run in enumerate(runs) for record in run]
    (lines := tmp_path / "log.ndjson").write_text(to_ndjson(records))
    (spans := tmp_path / "spans.json").write_text(to_otlp(runs[7]))
    documents = assert_same([lines, spans], spark, key="key", skew=4.5)["executions"]
    for document, run in zip(documents, [*runs, runs[7]], strict=True):
        keys, pairs, _ = check_keys(run, skew=4.5)
        found = set(document["keys"]["early"]), set(document["keys"]["race"]), document["ordered_pairs"]
        assert found == (keys["early"], keys["race"], pairs), document["execution"]
    assert {bool(document["keys"]["early"]) for document in documents} == {False, True}


@pytest.mark.parametrize(("name", "key"), [("reversed.csv", "message_id"), ("key-differs.csv", "customer")])
def test_a_log_without_an_ordered_pair_does_not_hold(spark, name, key):
    assert assert_same(TESTS / "cases" / "logs" / name, spark, key=key)["exit_code"] == 3


def test_csv_files_with_the_same_ids_are_not_mixed(spark, tmp_path):
    for name, order in (("a.csv", "12"), ("b.csv", "21")):
        deliveries = "".join(f"q,deliver,m{number}\n" for number in order)
        (tmp_path / name).write_text(f"process,kind,message\np,send,m1\np,send,m2\n{deliveries}")
    assert assert_same(tmp_path, spark)["exit_code"] == 12


def test_random_runs_with_wrong_clocks(spark, tmp_path):
    runs = {
        f"{seed:03}": with_wrong_clocks(random_keyed_run(seed, 6), random.Random(seed)) for seed in choose_seeds(100)
    }
    (tmp_path / "log.ndjson").write_text(to_ndjson(one | {"run": run} for run in runs for one in runs[run]))
    report = assert_same(tmp_path / "log.ndjson", spark, key="key", order="lines")
    assert {one["verdict"] for one in report["executions"]} >= {"causal", "none", "race", "incomplete"}


def build_overtaking(first="create", second="cancel", keys=("a", "a"), topic="orders"):
    """Return the records of two messages that are delivered in reverse order."""
    messages = [{"id": id, "key": key, "topic": topic} for id, key in zip((first, second), keys, strict=True)]
    sends = [{"process": "shop", "event": "send", "text": f"sends {one['id']}"} | one for one in messages]
    return sends + [{"process": "mail", "event": "deliver", "text": "handles it"} | one for one in messages[::-1]]


SPELLINGS = {
    "long names": (build_overtaking("c" * 70, "d" * 70, topic="t" * 70), set(), 12),
    "names like stand-ins": (build_overtaking("~1~", "~0~", ("~2~", "~2~"), "x~3"), set(), 12),
    "keys that differ in case": (build_overtaking(keys=("ΟΔΟΣ İ", "οδοσ i")), {"key"}, 3),
    "counters": (build_overtaking("1", "2"), {"message"}, 12),
    "an id in a line without a kind": (
        [*build_overtaking()[:2], *build_overtaking()[:1:-1], {"process": "mail", "text": "deliver\u00a0create"}],
        {"message", "name", "text"},
        3,
    ),
}


@pytest.mark.parametrize(("records", "kept", "exit_code"), SPELLINGS.values(), ids=SPELLINGS)
def test_strings_whose_spelling_matters_are_not_numbered(spark, tmp_path, numbered, records, kept, exit_code):
    (tmp_path / "log.ndjson").write_text(to_ndjson(records))
    assert assert_same(tmp_path / "log.ndjson", spark, key="key")["exit_code"] == exit_code
    assert numbered == [set(numbering.COLUMNS) - kept]


def test_numbers_change_no_stored_diagram_or_table(spark, tmp_path):
    (log := tmp_path / "spans.json").write_text("".join(random_spans(6)))
    precede.audit(log, key=KEY, out=tmp_path / "local")
    precede.audit(log, key=KEY, out=tmp_path / "spark", spark=spark)
    [local], [distributed] = (
        [
            row
            for part in sorted((tmp_path / name).rglob("part*.parquet"))
            for row in parquet.read_table(part).to_pylist()
        ]
        for name in ("local", "spark")
    )
    assert distributed == local and len(local["diagrams"]) > 1 and local["shiviz"]


def test_keys_in_upper_and_lower_case_have_one_number(spark):
    letters = pa.array([chr(code) for code in range(0x20000) if code not in numbering.SURROGATES])
    pairs = pa.table({"upper": letters, "lower": pc.utf8_lower(letters)}).filter(pc.field("upper") != pc.field("lower"))
    upper, lower = (
        numbering.Numbering(("key",)).apply(spark.createDataFrame(pa.table({"key": column}))).toArrow()["key"]
        for column in pairs.combine_chunks().columns
    )
    assert upper.to_pylist() == lower.to_pylist() and len(upper.unique()) == len(pairs["lower"].unique()) > 1000


def test_a_line_for_shiviz_is_not_cut_inside_a_stand_in(spark, tmp_path):
    hosts = [f"cache-{number:03}" for number in range(26)]
    records = [{"process": "db", "event": "send", "id": "a", "to": hosts, "text": "invalidate"}]
    records += [{"process": host, "event": "deliver", "id": "a"} for host in hosts]
    (log := tmp_path / "log.ndjson").write_text(to_ndjson(records))
    precede.audit(log, out=tmp_path / "out", spark=spark)
    [export] = (tmp_path / "out" / "shiviz").iterdir()
    assert "cache-025: inva\n" in export.read_text()


def write_formats(folder):
    """Write 8 random runs in each of several formats, with other names for their executions."""
    folder.mkdir(exist_ok=True)
    for name in ("a.ndjson", "b.csv", "c.csv", "d.log", "e.parquet", "f.ndjson.gz", "g.csv"):
        runs = [record | {"run": f"{name} {seed}"} for seed in range(8) for record in random_keyed_run(seed, 20)]
        frame = pd.DataFrame(runs)
        if name == "c.csv":  # rows of two lines
            frame["text"] = "first\nsecond"
        if name.endswith(".csv"):
            frame.to_csv(folder / name, index=False, encoding="utf-16" if name == "g.csv" else "utf-8-sig")
        elif name == "d.log":
            pairs = (" ".join(f'{field}="{value}"' for field, value in record.items()) for record in runs)
            (folder / name).write_text("starting up\r\n" + "\r\n".join(pairs), newline="")
        elif name == "e.parquet":
            parquet.write_table(pa.Table.from_pandas(frame), folder / name, row_group_size=50)
        else:
            data = to_ndjson(runs).encode() + b'\n{"event": "send", \xe9\n'
            (folder / name).write_bytes(gzip.compress(data) if name.endswith(".gz") else data)
    (folder / "cut.csv.gz").write_bytes(gzip.compress((folder / "b.csv").read_bytes())[:-9])


def test_random_runs_in_every_line_format(spark, tmp_path, monkeypatch):
    monkeypatch.setattr(splits, "SPLIT_BYTES", 20_000)
    write_formats(tmp_path)
    assert len(assert_same(tmp_path, spark, key="key")["executions"]) >= 7 * 8


def test_sparks_own_readers_give_the_same_lines_and_rows(spark, tmp_path, monkeypatch):
    """They serve logs at URLs. Here they get local files, whose names have characters that a URL escapes."""
    folder = tmp_path / "a b+%20é"
    write_formats(folder)
    shutil.copy(folder / "e.parquet", folder / "e copy.parquet")
    (folder / "spans.json").write_text("".join(random_spans(1)))
    (folder / "c.csv").unlink()
    left, split_logs = [], reading._split_logs
    monkeypatch.setattr(reading, "is_at_url", lambda log: True)
    monkeypatch.setattr(reading, "_split_logs", lambda *given: left.extend(given[1]) or split_logs(*given))
    assert_same(folder, spark)
    assert [log.path.name for log in left] == ["g.csv"], "Spark does not read UTF-16"


def test_a_dataframe_is_not_collected(spark, monkeypatch):
    runs = [record | {"run": f"{seed:02}"} for seed in range(6) for record in random_keyed_run(seed, 200)]
    frame = pd.DataFrame(runs)
    distributed, sizes = spark.createDataFrame(pa.Table.from_pandas(frame)), []
    to_arrow = type(distributed).toArrow
    monkeypatch.setattr(type(distributed), "toArrow", lambda one: sizes.append(len(found := to_arrow(one))) or found)
    assert_same(frame, None, distributed, key="key", order="lines")
    assert max(sizes) == 2001 < len(runs), "only the sample from which the fields are inferred"


def test_a_dataframe_of_spans(spark):
    rows = []
    for line in random_spans(1):
        [export] = json.loads(line)["resourceSpans"]
        [span] = export["scopeSpans"][0]["spans"]
        maps = [
            [(one["key"], one["value"]["stringValue"]) for one in part["attributes"]]
            for part in (span, export["resource"])
        ]
        start, end = span["startTimeUnixNano"] + 17 * 10**17, span["endTimeUnixNano"] + 17 * 10**17
        rows.append(
            (span["traceId"], span["spanId"], span["parentSpanId"], span["kind"], start, end - start, *map(dict, maps))
        )
    schema = "TraceId string, SpanId string, ParentSpanId string, SpanKind int, Timestamp long, Duration long"
    frame = spark.createDataFrame(
        rows, f"{schema}, SpanAttributes map<string,string>, ResourceAttributes map<string,string>"
    )
    local = frame.toArrow().to_pandas(types_mapper=pd.ArrowDtype)
    assert assert_same(local, None, frame, key=KEY)["executions"][0]["messages"] > 30


def test_mistakes_give_the_messages_of_one_process(spark, tmp_path):
    (tmp_path / "empty.json").write_text('{"resourceSpans": []}\n')
    (tmp_path / "spans.json").write_text("".join(random_spans(1)))
    for name, options, kind in (("empty.json", {}, EnvironmentProblem), ("spans.json", {"key": "nothing"}, UsageError)):
        messages = set()
        for session in (None, spark):
            with pytest.raises(kind) as caught:
                precede.audit(tmp_path / name, spark=session, **options)
            messages.add(str(caught.value))
        assert len(messages) == 1
