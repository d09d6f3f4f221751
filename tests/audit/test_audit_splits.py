"""Tests that an audit reads the same events with and without Spark, for any file name and any split of a file into
parts.

`GOOD` is a log in causal order; `BAD` and the Parquet file `PANDAS` each have a violation. Exit code 12 means violated,
and 3 incomplete.
"""

import shutil
import sys
from pathlib import Path

import pyarrow as pa
import pytest
from pyarrow import parquet

from precede.checker.audit import runner
from precede.checker.audit.on_spark import reading, splits
from precede.checker.audit.output.report import build_json_report
from precede.checker.audit.readers.sources import ReadOptions, detect_logs, read_log
from precede.checker.benchmarks.audit_workloads import write_spans
from precede.checker.cli import run
from tests.common.support.audit_comparison import assert_same

CASES = Path(__file__).parents[1] / "cases" / "spark"
GOOD, BAD, PANDAS = CASES / "good.ndjson", CASES / "_bad.ndjson", CASES / "pandas.parquet"
AWKWARD_FILE_NAMES = (
    "_{}",
    ".{}",
    "._{}",
    "app-10:00:00.{}",
    "[a] {{b,c}}*?\\.{}",
    "a%20b#+é.{}",
    "{}.gz",
    "{}._COPYING_",
    "_k=v/{}",
    " a\nb .{}",
    "file:{}",
    "caf\udce9.{}" if sys.platform == "linux" else "cafe.{}",
)


def audit(*paths, **options):
    return build_json_report(runner.run_audit(runner.AuditRequest(paths, ReadOptions(), **options), lambda text: None))


@pytest.mark.external
def test_spark_gives_the_local_result_for_any_file_name_and_nanosecond_times(spark, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("_k=v").mkdir()
    copies = [
        Path(shutil.copy(log, name.format(f"x{log.suffix}"))) for log in (BAD, PANDAS) for name in AWKWARD_FILE_NAMES
    ]
    local_report = audit(GOOD, BAD, PANDAS, *copies)
    assert (local_report["exit_code"], local_report["verdicts"]["fifo"]) == (12, 2 + len(copies))
    spark_report = audit(GOOD, BAD, PANDAS, *copies, master="local[2]", out=Path("out:10 [a]"), diagrams=0)
    assert spark_report | {"engine": "one process"} == local_report != spark_report


@pytest.mark.parametrize("name", ["_bad.ndjson", ".bad.ndjson", "._bad.ndjson", "_bad"])
def test_a_folder_includes_hidden_logs_but_no_metadata(tmp_path, name):
    shutil.copy(GOOD, tmp_path)
    (tmp_path / ".good.ndjson.crc").write_bytes(b"crc\0")
    (tmp_path / "._good.ndjson").write_bytes(b"\0\5\x16\7\0")
    (tmp_path / "_committed_1").write_text('{"added": 1}\n')
    assert audit(tmp_path)["exit_code"] == 0
    shutil.copy(BAD, tmp_path / name)
    assert audit(tmp_path)["exit_code"] == 12


def test_a_link_to_unread_logs_makes_the_result_incomplete(tmp_path):
    logs, other = tmp_path / "logs", tmp_path / "other"
    for folder, log in ((logs / "run", GOOD), (other, BAD)):
        folder.mkdir(parents=True)
        shutil.copy(log, folder)
    (logs / "latest").symlink_to("run")
    assert audit(logs)["exit_code"] == 0
    for name, target, says in (("pod", other, "a link to another folder"), ("gone.ndjson", "gone", "no such log")):
        (logs / name).symlink_to(target)
        answer = audit(logs)
        assert answer["exit_code"] == 3 and says in answer["answer"]
        assert audit(logs, other)["exit_code"] == 12
        (logs / name).unlink()


@pytest.mark.skipif(sys.platform != "linux", reason="other systems refuse such names")
@pytest.mark.parametrize("log", [BAD, PANDAS], ids=["ndjson", "parquet"])
def test_a_file_name_need_not_be_utf_8(tmp_path, log):
    copy = Path(shutil.copy(log, tmp_path / f"caf\udce9{log.suffix}"))
    assert audit(GOOD, copy, out=tmp_path / "out")["exit_code"] == 12


def test_a_file_without_events_makes_the_result_incomplete(tmp_path):
    parquet.write_table(parquet.read_table(PANDAS).slice(0, 0), tmp_path / "none.parquet")
    assert audit(GOOD, tmp_path / "none.parquet")["answer"].startswith("incomplete: none.parquet: no event was read")


def test_a_log_with_long_lines_is_split(tmp_path, monkeypatch):
    monkeypatch.setattr(splits, "SPLIT_BYTES", 400_000)
    write_spans(tmp_path / "spans.json", 1_000_000)  # six exports of about 170 KB
    [log] = detect_logs([tmp_path], ReadOptions())
    assert len(splits.split_text(log)) == 2


@pytest.mark.parametrize("size", [1, 75, 76, 77, 200, 10**6])
def test_the_splits_of_a_log_have_its_events_and_line_numbers(tmp_path, monkeypatch, size):
    monkeypatch.setattr(splits, "SPLIT_BYTES", size)
    ends = [b"\n", b"\r\n\n", b"\r", b"\nbroken \xe9\n", b""]
    lines = [line + end for line, end in zip(BAD.read_bytes().splitlines(), ends, strict=True)]
    (tmp_path / "a.ndjson").write_bytes(b"\xef\xbb\xbf" + b"".join(lines))
    parquet.write_table(parquet.read_table(PANDAS), tmp_path / "b.parquet", row_group_size=2)
    logs = detect_logs([tmp_path, GOOD], ReadOptions())
    parts = []
    for log in logs:
        if log.format == "Parquet":
            parts += splits.split_table(log)
        else:
            parts += splits.number_lines(text := splits.split_text(log), map(splits.count_lines, text))
    parser = reading.EventParser(ReadOptions())
    found = pa.concat_tables(table for split in parts for table in reading.read_split(split, parser))
    expected = pa.concat_tables(read_log(log, ReadOptions()) for log in logs)
    order = [("file", "ascending"), ("line", "ascending")]
    assert found.sort_by(order).to_pylist() == expected.sort_by(order).to_pylist()


def test_a_file_that_was_not_read_is_named_under_the_verdict(tmp_path, capsys):
    shutil.copy(GOOD, tmp_path)
    (tmp_path / "node2.png").write_bytes(bytes(range(256)))
    assert run(["audit", str(tmp_path)]) == 0
    verdict, below = capsys.readouterr().out.splitlines()[:2]
    assert verdict.startswith("holds") and below.startswith("not read: ") and "node2" in below


@pytest.mark.external
def test_spark_orders_the_files_of_a_rotated_log(spark):
    [execution] = assert_same(Path(__file__).parents[1] / "cases/logs/rotated", spark, together="all")["executions"]
    assert [(one["early"], one["late"]) for one in execution["violations"]] == [("m4", "m3")]
