"""`--out` has a table of the violations, with their keys, files and lines, whatever the check and the engine."""

import json
import random
from pathlib import Path

import pytest
from pyarrow import parquet

import precede
from precede.checker.audit import tables
from precede.checker.audit.output import store
from precede.checker.support.errors import UsageError
from tests.common.fixtures.audit_logs import TRIANGLE, write_log
from tests.common.support.partitioned_audits import assert_same_in_partitions

BY_KEY = {"sequence": "version", "key": "key"}
FAULTS = "key,version\na,1\na,3\na,2\nb,1\nb,1\nb,4\n"
SHOP = "start,service,event,id,order_id\n1,shop,send,m1,o1\n2,shop,send,m2,o1\n3,shop,send,m3,o2\n4,shop,send,m4,o2\n"
LEDGERS = {
    "ledger-1.csv": "start,end,service,event,id,order_id\n12,13,ledger-1,consume,m1,o1\n20,29,ledger-1,consume,m3,o2\n",
    "ledger-2.csv": "start,end,service,event,id,order_id\n10,11,ledger-2,consume,m2,o1\n21,22,ledger-2,consume,m4,o2\n",
}


@pytest.fixture(autouse=True)
def in_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def read_violations(folder="out", *columns):
    rows = parquet.read_table(Path(folder, "violations.parquet")).to_pylist()
    return [tuple(row[name] for name in columns) for row in rows] if columns else rows


def write_shop():
    return [write_log(Path(), text, name) for name, text in {"shop.csv": SHOP, **LEDGERS}.items()]


def test_a_sequence_has_a_row_for_each_violation():
    result = precede.audit(write_log(Path(), FAULTS, "x.csv"), **BY_KEY, gaps=True, out="out")
    assert read_violations("out", "kind", "key", "value", "file", "line", "other_file", "other_line") == [
        ("regression", "a", "2", "x.csv", 4, "x.csv", 3),
        ("repeat", "b", "1", "x.csv", 6, "x.csv", 5),
        ("gap", "b", "4", "x.csv", 7, "x.csv", 5),
    ]
    assert json.loads(Path("out/summary.json").read_text()) == result.json


def test_what_is_no_violation_has_no_row():
    log = write_log(Path(), "key,version\nb,1\nb,1\nb,2\n", "x.csv")
    assert precede.audit(log, **BY_KEY, allow_repeats=True, out="out").holds
    assert parquet.read_table("out/violations.parquet").equals(tables.SEQUENCE_VIOLATIONS.empty_table())


def test_the_table_has_more_than_the_report_and_says_where_it_ends(monkeypatch):
    log = write_log(Path(), "key,version\n" + "".join(f"k{n},1\nk{n},3\nk{n},2\n" for n in range(120)), "x.csv")
    assert len(precede.audit(log, **BY_KEY, out="out").json["findings"]) == 100 and len(read_violations()) == 120
    for module in (tables, store):
        monkeypatch.setattr(module, "MAX_VIOLATIONS", 110)
    notes = precede.audit(log, **BY_KEY, out="out").json["notes"]
    assert (len(read_violations()), notes) == (
        110,
        ["violations.parquet has only the first 110 violations of each kind"],
    )


def test_a_folder_is_refused_for_another_audit_but_not_after_a_mistake():
    log = write_log(Path(), FAULTS, "x.csv")
    with pytest.raises(UsageError, match="no such field"):
        precede.audit(log, sequence="version", key="kee", out="out")
    precede.audit(log, **BY_KEY, out="out")
    for logs, options in ((log, BY_KEY | {"gaps": True}), (write_log(Path(), TRIANGLE), {})):
        with pytest.raises(UsageError, match="holds an audit of other logs or settings"):
            precede.audit(logs, **options, out="out")
    with pytest.raises(UsageError, match="not empty, and not an audit"):
        precede.audit(log, **BY_KEY, out=".")
    assert len(read_violations()) == 2


def test_early_deliveries_and_races_have_their_key_and_both_files():
    precede.audit(write_shop(), key="order_id", out="out")
    assert read_violations("out", "kind", "key", "early_file", "early_line", "late_file", "late_line") == [
        ("early", "o1", "ledger-2.csv", 2, "ledger-1.csv", 2),
        ("race", "o2", "ledger-2.csv", 3, "ledger-1.csv", 3),
    ]


@pytest.mark.slow
@pytest.mark.parametrize(("key", "kinds"), [("order_id", {"early", "race"}), (None, {"early"})])
def test_partitions_give_the_table_of_one_process(key, kinds):
    rng = random.Random(1)
    sends = [f"{n},,shop,send,m{n},o{n % 5}" for n in range(30)]
    starts = enumerate(rng.sample(range(100, 400, 10), 30))
    handlers = [f"{at},{at + 45},ledger-{n % 2},consume,m{n},o{n % 5}" for n, at in starts]
    log = write_log(Path(), "\n".join(["start,end,service,event,id,order_id", *sends, *handlers]), "x.csv")
    precede.audit(log, key=key, out="whole")
    assert not assert_same_in_partitions(log, 14, key=key, out="divided").refusals
    assert read_violations("divided") == read_violations("whole")
    assert {row["kind"] for row in read_violations("whole")} == kinds


@pytest.mark.external
def test_spark_gives_the_tables_of_one_process(spark):
    many = write_log(Path(), FAULTS + "".join(f"k{n},1\nk{n},3\nk{n},2\n" for n in range(120)), "x.csv")
    for logs, options, rows in ((many, BY_KEY | {"gaps": True}, 123), (write_shop(), {"key": "order_id"}, 2)):
        precede.audit(logs, **options, out=f"local-{rows}")
        precede.audit(logs, **options, out=f"spark-{rows}", spark=spark)
        assert read_violations(f"spark-{rows}") == read_violations(f"local-{rows}")
        assert len(read_violations(f"local-{rows}")) == rows
