"""An export may have its newest record first, also if the log has a fault, and also among equal times."""

import pytest

import precede
from tests.common.fixtures.audit_logs import follow_reading, write_log
from tests.common.support.audit_comparison import assert_same, follow

BY_KEY = {"sequence": "version", "key": "key"}
ONLY_B_IS_FAULTY = "b1 b3 b2 a1 a2 a3"


def export(folder, records, per_second=1, column="time"):
    """Write records such as "a1" with the newest first. So many in a row have one time."""
    rows = [f"2026-11-17T09:30:{n // per_second:02}Z,{one[0]},{one[1:]}" for n, one in enumerate(records.split())]
    return write_log(folder, "\n".join([f"{column},key,version", *reversed(rows)]), "search.csv")


def test_only_the_fault_is_reported(tmp_path):
    result = precede.audit(export(tmp_path, ONLY_B_IS_FAULTY), **BY_KEY)
    assert [(one["key"], one["line"], one["other_line"]) for one in result.json["findings"]] == [("b", 5, 6)]
    assert result.exit_code == 12
    assert result.restrictions == ["that is in the order of `time`, and the lines have 3 regressions (--order lines)"]
    assert precede.audit(tmp_path / "search.csv", **BY_KEY, order="lines").json["regressions"] == 3


def test_following_says_what_the_times_would_give(tmp_path, monkeypatch):
    result = follow(monkeypatch, export(tmp_path, ONLY_B_IS_FAULTY), **BY_KEY)
    assert result.restrictions == ["that is in the order of the lines, and `time` has 1 regression (--order time)"]


def test_a_repeat_is_not_buried_under_regressions(tmp_path):
    report = precede.audit(export(tmp_path, "a1 a2 a2 a3 a4"), **BY_KEY).json
    assert (report["exit_code"], report["regressions"], report["repeats"]) == (12, 0, 1)


@pytest.mark.parametrize(("records", "code"), [("a1 a2 a3 b1 b2 b3", 0), (ONLY_B_IS_FAULTY, 12)])
def test_a_time_with_an_unknown_name_raises_the_question(tmp_path, records, code):
    result = precede.audit(export(tmp_path, records, column="seen"), **BY_KEY)
    assert follow_reading(result, "`seen` has the true order") == code


@pytest.mark.parametrize("per_second", [1, 2, 3])
def test_equal_times_do_not_make_a_healthy_export_faulty(tmp_path, per_second):
    result = precede.audit(export(tmp_path, "a1 a2 a3 b1 b2 b3", per_second), **BY_KEY)
    assert follow_reading(result, "`time` has the true order") == 0


def test_equal_times_do_not_hide_a_fault(tmp_path):
    result = precede.audit(export(tmp_path, "a2 a1 a3 b1", per_second=2), **BY_KEY, order="time")
    assert result.exit_code == 3 and "the log has the newest first, but not among these" in result.json["answer"]


@pytest.mark.external
def test_spark_reads_an_export_in_the_same_order(spark, tmp_path):
    log = export(tmp_path, "b1 b3 a1 b2 a2 a3", per_second=2)
    assert assert_same(log, spark, **BY_KEY)["keys"]["regression"] == ["b"]
    log = export(tmp_path, "a1 a2 a3 b1 b2 b3", per_second=2)
    assert assert_same(log, spark, **BY_KEY, order="time")["exit_code"] == 0
