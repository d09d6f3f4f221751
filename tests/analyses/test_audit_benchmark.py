"""The logs of the audit's benchmarks have exactly their planted violations, and the command measures them."""

import pytest

import precede
from precede.checker.analyses import audit_benchmark
from precede.checker.analyses.audit_workloads import KEY_ATTRIBUTE, write_offsets, write_spans
from precede.checker.cli import run
from tests.common.support.json_validation import find_schema_errors


def test_the_spans_have_only_the_planted_violations(tmp_path):
    planted = write_spans(tmp_path / "spans", 750_000)
    [execution] = precede.audit(tmp_path / "spans", key=KEY_ATTRIBUTE).as_json()["executions"]
    assert (set(execution["keys"]["early"]), execution["early_deliveries"]) == (planted, 100)
    assert (execution["events"], execution["races"], execution["problem_counts"]) == (6 * 150, 0, {})


@pytest.mark.parametrize(("keys", "count"), [(300, 100), (1, 1)])
def test_the_offsets_have_only_the_planted_regressions(tmp_path, keys, count):
    planted = write_offsets(tmp_path / "offsets", 3000, keys)
    report = precede.audit(tmp_path / "offsets", key="key", sequence="offset").as_json()
    assert {finding["key"] for finding in report["findings"]} == planted
    assert (report["regressions"], report["repeats"], len(planted)) == (count, 0, count)


@pytest.mark.parametrize("options", ["--size 5M", "--audit spans --size much", "--audit spans --sends 2"])
def test_options_that_do_not_fit_are_refused(options):
    assert run(["bench", *options.split()]) == 2


@pytest.mark.external
def test_the_command_compares_with_the_window_query(capsys):
    assert run(["bench", "--audit", "sequence", "--size", "20K", "--master", "local[2]"]) == 0
    assert capsys.readouterr().out.count("found exactly") == 2


def test_the_result_has_the_declared_format_and_is_refused_if_a_violation_was_missed(monkeypatch):
    timing = audit_benchmark.AuditTiming("precede", 500, seconds=1.0, is_exact=True)
    monkeypatch.setattr(audit_benchmark, "measure_audits", lambda case, sizes, *_: [timing] * len(sizes))
    document = precede.bench(audit="spans", size=[500, "1K"]).json
    assert len(document["timings"]) == 2 and find_schema_errors(document) == []
    timing.is_exact = False
    with pytest.raises(precede.PrecedeError, match="differ from the planted"):
        precede.bench(audit="spans")


@pytest.mark.slow
@pytest.mark.parametrize("case", ["local-events", "local-sequence"])
def test_one_process_and_duckdb_find_the_planted_violations(case):
    timings = precede.bench(audit=case, size=["200K"]).json["timings"]
    assert [(one["tool"], one["is_exact"]) for one in timings] == [("window query", True), ("precede", True)]
