"""A table gets one verdict, whether it is a file, a folder of part files, or a DataFrame."""

import bz2
import gzip
import json
import lzma
import random
import shlex
import shutil
import uuid
from decimal import Decimal
from pathlib import Path

import pyarrow as pa
import pytest
from pyarrow import csv, parquet

import precede
from precede.checker.audit.readers import part_files
from precede.checker.support.errors import EnvironmentProblem, PrecedeError, UsageError
from tests.common.support.partitioned_audits import assert_same_in_partitions

CASES = Path(__file__).parents[1] / "cases" / "tables"
BY_TIME = {"sequence": "offset", "order": "time"}


def build_rows(offsets, start=0):
    return pa.table({"time": range(1770000000 + start, 1770000000 + start + len(offsets)), "offset": offsets})


FIRST, SECOND, FAULTY = build_rows([1, 2, 3]), build_rows([4, 5, 6], 3), build_rows([4, 6, 5], 3)
TWO_PARTS = {"part-00000.parquet": FIRST, "part-00001.parquet": SECOND}


def to_lines(table):
    return "".join(json.dumps(row) + "\n" for row in table.to_pylist()).encode()


def write(folder, files):
    for name, content in files.items():
        (path := folder / name).parent.mkdir(parents=True, exist_ok=True)
        if isinstance(content, pa.Table) and path.suffix != ".json":
            (csv.write_csv if path.suffix == ".csv" else parquet.write_table)(content, path)
        elif isinstance(content, str):
            path.write_text(content)
        else:
            path.write_bytes(content if isinstance(content, bytes) else to_lines(content))
    return folder


def answer(logs, **options):
    return precede.audit(logs, **options).as_json()["answer"]


@pytest.mark.parametrize(
    ("pattern", "options", "start"),
    [
        ("shop", {}, "violated: invoice i1 was delivered at mail before order o1"),
        ("shop/*", {}, "violated: invoice i1 was delivered at mail before order o1"),
        ("parts", {}, "violated: invoice i1 was delivered at mail before order o1"),
        ("healthy", BY_TIME, "holds: `offset` rises for each `partition`"),
        ("healthy", {"sequence": "offset", "key": "partition"}, "holds: `offset` rises for each `partition`"),
        ("days", {"sequence": "version", "key": "key"}, "violated: the consumer got version 2 after 3"),
        ("no-errors.csv", {"sequence": "offset"}, "holds"),
    ],
)
def test_small_tables(pattern, options, start):
    assert answer(sorted(CASES.glob(pattern)), **options).startswith(start)


@pytest.mark.parametrize("name", ["_temporary/0/part-00001.parquet", "part-00001.parquet._COPYING_", ".part-1.parquet"])
def test_temporary_files_are_left_out_with_a_note(tmp_path, name):
    report = precede.audit(write(tmp_path, TWO_PARTS | {name: SECOND}), **BY_TIME).as_json()
    assert report["exit_code"] == 0 and report["notes"][0].endswith(f"as in Spark: {name.split('/')[0]}")


def test_a_hidden_folder_beside_a_log_is_read_only_if_it_is_named(tmp_path):
    write(tmp_path, {"app.csv": FIRST, ".ipynb_checkpoints/app-checkpoint.csv": FAULTY})
    assert precede.audit(tmp_path, sequence="offset").exit_code == 0
    assert precede.audit(tmp_path / ".ipynb_checkpoints", sequence="offset").exit_code == 12


def test_the_values_of_folders_are_unescaped_strings(tmp_path):
    rows = {"007": FIRST, "7": FIRST, "a%2Fb": FAULTY, "__HIVE_DEFAULT_PARTITION__": FAULTY}
    write(tmp_path, {f"_k={value}/part-00000.json": table for value, table in rows.items()})
    assert "for key a/b; 1 regression in 9 records" in answer(tmp_path, sequence="offset", key="_k")


def test_the_folders_of_text_give_fields_too(tmp_path):
    write(tmp_path, {f"partition={n}/part-00000.txt": "Processed offset 1\nProcessed offset 2\n" for n in (0, 1)})
    assert answer(tmp_path, sequence="offset").startswith("holds: `offset` rises for each `partition`")


@pytest.mark.parametrize("order", [None, "lines"])
def test_parts_without_a_time_get_no_verdict(tmp_path, order):
    write(tmp_path, {name: rows.rename_columns(["tick", "offset"]) for name, rows in TWO_PARTS.items()})
    with pytest.raises(UsageError, match="the 2 part files of this table have no order"):
        precede.audit(tmp_path, sequence="offset", order=order)
    assert precede.audit(tmp_path, field={"time": "tick"}, **BY_TIME).exit_code == 0
    assert precede.audit(sorted(tmp_path.iterdir()), sequence="offset", order="lines").exit_code == 0


def test_times_without_a_date_order_no_parts(tmp_path):
    days = {f"day={n}/part-00000.csv": f"time,offset\n09:00:00,{n}1\n17:00:00,{n}2\n" for n in (1, 2)}
    with pytest.raises(UsageError, match="have no order, and their times have no date"):
        precede.audit(write(tmp_path, days), sequence="offset")
    assert precede.audit([tmp_path / name for name in days], sequence="offset", order="lines").exit_code == 0


@pytest.mark.parametrize(
    ("name", "first", "exit_code"),
    [("data_{}.parquet", 0, 12), ("part-{}.csv", 0, 12), ("part-{}.csv", 1, 3), ("seed={}/events.csv", 0, 3)],
)
def test_the_parts_of_duckdb_and_arrow_are_told_from_separate_runs(tmp_path, name, first, exit_code):
    parts = enumerate(sorted(CASES.glob("parts/*.csv")), first)
    write(tmp_path, {name.format(number): csv.read_csv(part) for number, part in parts})
    assert precede.audit(tmp_path).exit_code == exit_code


def test_files_whose_rows_name_their_runs_need_no_joining(tmp_path):
    rows = csv.read_csv(CASES / "parts/part-00000.csv")
    write(tmp_path, {f"{run}.csv": rows.append_column("execution", [[run] * len(rows)]) for run in "ab"})
    assert answer(tmp_path).endswith("4 ordered pairs compared")


def test_equal_times_in_two_parts_decide_nothing(tmp_path):
    write(tmp_path, {"part-00000.csv": build_rows([1, 3]), "part-00001.csv": build_rows([2, 4], 1)})
    assert answer(tmp_path, **BY_TIME).startswith("incomplete: records with different positions have the same time")


@pytest.mark.slow
@pytest.mark.parametrize("is_faulty", [False, True])
def test_shuffled_rows_with_coarse_times_are_violated_only_by_their_times(tmp_path, is_faulty):
    events = [{"time": n // 4, "process": "a", "kind": "send", "id": n} for n in range(16)]
    events += [event | {"time": event["time"] + 9, "process": "b", "kind": "deliver"} for event in events]
    events[16]["time"] += 2 * is_faulty
    random.Random(0).shuffle(events)
    write(tmp_path, {f"part-0000{n}.json": pa.Table.from_pylist(events[n::2]) for n in (0, 1)})
    assert precede.audit(tmp_path, order="time").exit_code == (12 if is_faulty else 3)
    assert not assert_same_in_partitions(tmp_path, 10, has_row_order=False).refusals


@pytest.mark.parametrize("small_bytes", [0, part_files.SMALL_PART_BYTES])
@pytest.mark.parametrize(("format", "line"), [("csv", 4), ("json", 3), ("parquet", 3)])
def test_a_finding_names_its_own_part_and_line(tmp_path, monkeypatch, format, line, small_bytes):
    monkeypatch.setattr(part_files, "SMALL_PART_BYTES", small_bytes)
    write(tmp_path, {f"part-0000{n}.{format}": rows for n, rows in enumerate([FIRST[:0], FIRST, FAULTY])})
    report = precede.audit(tmp_path, **BY_TIME).as_json()
    assert [(Path(one["file"]).stem, one["line"]) for one in report["findings"]] == [("part-00002", line)]
    assert [log["events"] for log in report["logs"]] == [3, 3]


ADDED = "".join(json.dumps({"add": {"path": name}}) + "\n" for name in TWO_PARTS)
COMMITTED = "v1" + "".join("\n" + json.dumps({"path": f"file:///t/{name}", "action": "add"}) for name in TWO_PARTS)


@pytest.mark.parametrize("log", [{"_delta_log/000.json": ADDED}, {"_spark_metadata/0": COMMITTED}])
def test_a_table_that_was_only_appended_to_is_audited_if_it_has_just_those_files(tmp_path, log):
    assert precede.audit(write(tmp_path, TWO_PARTS | log), sequence="offset").exit_code == 0
    with pytest.raises(EnvironmentProblem, match="may have dead files"):
        precede.audit(write(tmp_path, {"part-00001-uncommitted.parquet": SECOND}), **BY_TIME)


@pytest.mark.parametrize(
    ("format", "data", "log"),
    [
        ("delta", "day=1", {"_delta_log/000.json": ADDED, "_delta_log/001.json": '{"remove":{"size":1}}'}),
        ("iceberg", "data", {"metadata/v1.metadata.json": "{}"}),
        ("hudi", "day=1", {".hoodie/hoodie.properties": "hoodie.table.name=t"}),
    ],
)
def test_a_table_that_may_have_dead_files_gets_no_verdict(tmp_path, format, data, log):
    table = write(tmp_path / "t", {f"{data}/{name}": rows for name, rows in TWO_PARTS.items()} | log)
    for named in (tmp_path, table, table / data, table / next(iter(log)), sorted(table.glob("*/*.parquet"))):
        with pytest.raises(EnvironmentProblem) as refusal:
            precede.audit(named, **BY_TIME)
        assert f"precede.audit(spark.read.load('file://{table}', format={format!r})" in str(refusal.value)
        assert f":{format}-spark" in str(refusal.value) and "order=" not in str(refusal.value)


@pytest.mark.parametrize(("suffix", "module"), [("gz", gzip), ("bz2", bz2), ("xz", lzma), ("zst", pa.Codec("zstd"))])
def test_a_compressed_log_is_read_or_makes_the_audit_incomplete(tmp_path, suffix, module):
    name, packed = f"app.log-20260201.{suffix}", bytes(module.compress(to_lines(FAULTY)))
    write(tmp_path, {"app.log": to_lines(build_rows([7, 8], 9)), name: packed})
    assert precede.audit(tmp_path, **BY_TIME).exit_code == 12
    for damaged in (packed[:-20], packed[:20] + bytes(30) + packed[50:]):
        found = answer(write(tmp_path, {name: damaged}), **BY_TIME)
        assert found.startswith("incomplete") and "damaged or truncated" in found


@pytest.mark.parametrize(
    ("name", "content", "cause"),
    [
        ("part-00001.json.snappy", b"\0\0\0\x09\0\0\0\x0b", "a compression that Python cannot read"),
        ("part-00001.csv", "1770000000,4\n1770000001,6\n", "CSV without a header"),
        ("node2", bytes(range(256)), "node2"),
        ("app.log-20260201", b"\0\1\2\3" * 9, "app.log-20260201"),
    ],
    ids=["snappy", "headerless", "any name", "binary"],
)
def test_an_unread_log_makes_the_audit_incomplete(tmp_path, name, content, cause):
    found = answer(write(tmp_path, {"part-00000.json": FIRST, name: content}), **BY_TIME)
    assert found.startswith("incomplete") and cause in found


@pytest.mark.parametrize(
    "keys",
    [
        [(9).to_bytes(8), (10).to_bytes(8)],
        [(200).to_bytes(8), (201).to_bytes(8)],
        pa.array([uuid.UUID(int=2**127 + n).bytes for n in (0, 1)], pa.uuid()),
    ],
)
def test_binary_keys_and_decimal_positions(keys):
    rows = build_rows(pa.array(map(Decimal, [0, 0, 10**19, 10**19]), pa.decimal128(38, 18)))
    rows = rows.append_column("key", pa.array(keys).take([0, 1, 0, 1]))
    assert answer(rows, key="key", **BY_TIME).startswith("holds: `offset` rises for each `key`, in the 4 records")


@pytest.mark.parametrize("kind", [pa.string(), pa.binary()])
def test_json_in_a_column_has_fields_as_in_a_line(kind):
    log, options = CASES / "wrapped.ndjson", {"sequence": "value.version", "key": "key"}
    rows = list(map(json.loads, log.read_text().splitlines()))
    found = answer(pa.Table.from_pylist(rows, pa.schema({"key": kind, "value": kind})), **options)
    assert found == answer(log, **options) and found.startswith("violated")


@pytest.mark.parametrize(
    ("name", "options"),
    [("bracket.log", {"sequence": "message"}), ("struct-small.log", {"sequence": "source.lsn", "key": "after.id"})],
)
def test_the_proposed_parser_works(name, options):
    with pytest.raises(PrecedeError, match="such as --parser") as refusal:
        precede.audit(CASES / name, **options)
    [parser] = shlex.split(str(refusal.value).partition("such as --parser")[2])
    assert precede.audit(CASES / name, parser=parser, **options).exit_code == 12


def test_the_proposed_sequence_works():
    with pytest.raises(EnvironmentProblem, match="give --sequence message;"):
        precede.audit(CASES / "queue.log")
    assert precede.audit(CASES / "queue.log", sequence="message").exit_code == 12


def draw_log(seed, is_faulty):
    """Return the sends and deliveries of three keys, in Spark's usual types. A fault swaps two deliveries of a key."""
    rng = random.Random(seed)
    keys = [rng.choice([9, 10, 200]) for _ in range(30)]
    taken = sorted(range(30), key=lambda n: n + 4 * (keys[n] == 9))  # only a key has an order
    if is_faulty:
        first, second = rng.sample([index for index, n in enumerate(taken) if keys[n] == 10], 2)
        taken[first], taken[second] = taken[second], taken[first]
    numbers = [*range(30), *taken]
    columns = {
        "time": pa.array(range(1770000000, 1770000060), pa.timestamp("s", "UTC")).cast(pa.timestamp("us", "UTC")),
        "service": ["shop"] * 30 + ["mail"] * 30,
        "op": ["send"] * 30 + ["deliver"] * 30,
        "key": [keys[n].to_bytes(8) for n in numbers],
        "customer": [str(uuid.UUID(int=keys[n])) for n in numbers],
        "offset": pa.array(map(Decimal, numbers), pa.decimal128(38, 18)),
        "value": [json.dumps({"version": n, "note": 'a, "b"'}) for n in numbers],
        "error": pa.nulls(60, pa.string()),
    }
    return pa.table(columns)


@pytest.mark.external
@pytest.mark.parametrize(("seed", "exit_code"), [(1, 0), (2, 12)])
def test_a_file_the_folders_that_spark_writes_and_a_dataframe_agree(spark, tmp_path, seed, exit_code):
    rows = draw_log(seed, is_faulty=bool(exit_code))
    frame = spark.createDataFrame(rows).repartition(3)
    write(tmp_path, {"one.parquet": rows})
    for format in ("parquet", "json", "csv"):
        for name, columns in (("plain", []), ("partitioned", ["op", "customer"])):
            frame.write.save((tmp_path / f"{name}-{format}").as_uri(), format, partitionBy=columns, header=True)
    audits = [{"key": "key"}, {"sequence": "offset", "key": "key"}, {"sequence": "value.version", "key": "customer"}]
    for options in audits:
        for log in tmp_path.iterdir():
            assert precede.audit(log, **options).exit_code in (exit_code, 3)  # Spark has shuffled the rows
            assert precede.audit(log, order="time", **options).exit_code == exit_code, log
    for options in (audits[0], audits[seed]):  # each takes Spark some seconds
        assert precede.audit(frame, order="time", **options).exit_code == exit_code


@pytest.mark.external
@pytest.mark.parametrize(("name", "options"), [("shop", {}), ("healthy", BY_TIME)])
def test_spark_gets_the_fields_of_folders(spark, name, options):
    assert answer(CASES / name, spark=spark, **options) == answer(CASES / name, **options)


@pytest.mark.external
def test_a_table_without_rows_says_so(spark, tmp_path):
    frame = spark.createDataFrame([], "time long, offset long")
    write(tmp_path, {"one.parquet": FIRST[:0]})
    for format in ("parquet", "json", "csv"):
        frame.write.save((tmp_path / format).as_uri(), format, header=True)
    for log, options in [(frame, {"order": "time"}), *((log, BY_TIME) for log in (frame, *tmp_path.iterdir()))]:
        with pytest.raises(PrecedeError, match="has no rows"):
            precede.audit(log, **options)


@pytest.mark.external
def test_a_long_dataframe_may_have_times_that_python_lacks(spark):
    columns = ["id as offset", "timestamp_seconds(1770000000 + id) as time", "timestamp'0001-01-01 00:00:00Z' as seen"]
    assert precede.audit(spark.range(2100).selectExpr(*columns), **BY_TIME).exit_code == 0


@pytest.mark.external
def test_the_printed_line_audits_the_live_files_of_a_sink(spark, tmp_path):
    source, sink = write(tmp_path / "source", TWO_PARTS), tmp_path / "sink"
    stream = spark.readStream.schema("time long, offset long").parquet(source.as_uri()).writeStream
    stream.trigger(availableNow=True).start(sink.as_uri(), checkpointLocation=f"{sink.as_uri()}2").awaitTermination()
    assert precede.audit(sink, **BY_TIME).exit_code == 0
    shutil.copy(source / "part-00000.parquet", sink)
    with pytest.raises(EnvironmentProblem) as refusal:
        precede.audit(sink, **BY_TIME)
    line = str(refusal.value).partition("as a DataFrame: ")[2]
    with pytest.raises(UsageError, match='have no order; give order="time"'):
        eval(line, {"precede": precede, "spark": spark})
    assert eval(f"{line[:-1]}, order='time')", {"precede": precede, "spark": spark}).exit_code == 0


@pytest.mark.parametrize(("first", "second"), [("utf-8", "utf-16-le"), ("utf-8", "utf-16"), ("utf-16", "utf-8")])
@pytest.mark.parametrize(
    ("header", "line"),
    [("", "Processed offset={}"), ("", '{{"offset": {}, "key": "a"}}'), ("offset,key", "{},customer-123456")],
)
def test_a_record_that_was_appended_in_another_encoding_is_named(tmp_path, first, second, header, line):
    head = "".join(f"{text}\r\n" for text in (header, line.format(1), line.format(3)) if text)
    content = head.encode(first) + f"{line.format(2)}\r\n".encode(second)
    result = precede.audit(write(tmp_path, {"app.log": content}), sequence="offset")
    assert result.exit_code == 3 and "both UTF-8 and UTF-16" in str(result)
