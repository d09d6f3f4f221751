"""Tests of `precede audit --model`, which finds the first event of a log that the given algorithm would not allow.

A delivery is early if it overtakes a causally earlier message; `Reference` finds these from the definition. An exact
algorithm, such as "ks" or "rst", delays early deliveries and no others; "null" delays none. Exit code 12 means
violated, and 3 incomplete.
"""

import pytest

from tests.common.fixtures.audit_formats import ndjson, to_records
from tests.common.fixtures.audit_logs import TRIANGLE, run_audit, write_log
from tests.common.oracles.audit_reference import Reference, random_run

CONCURRENT_SENDS = "a sends m1 to c\nb sends m2 to c\n"
REORDERED_ARRIVALS = "a sends m1 to c\na sends m2 to c\nc recv m2\nc recv m1\nc delivers m1\n"


@pytest.mark.parametrize("model", ["ks", "rst"])
def test_an_exact_algorithm_refuses_the_first_early_delivery_and_nothing_else(capsys, tmp_path, model):
    for seed in range(12):
        reference = Reference(events := random_run(seed))
        first = min((reference.delivery[copy] + 1 for copy in reference.early()), default=None)
        log = write_log(tmp_path, ndjson(to_records(events)))
        found = run_audit(capsys, log, "--model", model)[1]["executions"][0]["model"]
        assert (found["verdict"], found["line"]) == ("delivered too early" if first else "follows", first)


@pytest.mark.parametrize(
    ("text", "model", "code", "verdict", "line"),
    [
        (CONCURRENT_SENDS + "c recv m2\nc recv m1\nc delivers m1\nc delivers m2", "ks", 12, "held without need", 5),
        (CONCURRENT_SENDS + "c recv m2\nc recv m1\nc delivers m2\nc delivers m1", "ks", 0, "follows", None),
        (REORDERED_ARRIVALS + "c delivers m2", "ks", 0, "follows", None),
        (REORDERED_ARRIVALS + "c delivers m2", "null", 12, "held without need", 5),
        (REORDERED_ARRIVALS, "ks", 12, "held without need", 5),
        (REORDERED_ARRIVALS + "c sends m3 to a\nc delivers m2", "ks", 12, "held without need", 6),
        (TRIANGLE, "null", 12, "follows", None),
        (CONCURRENT_SENDS + "c delivers m1", "bss", 3, "not judged", 1),
    ],
    ids=range(8),
)
def test_waits_are_compared_with_those_of_the_model(capsys, tmp_path, text, model, code, verdict, line):
    """Each case has a log, a model, and the expected exit code, conformance verdict and line of the deviation.

    A message is "held without need" if it has arrived and the model would deliver it, but the log delays it.
    """
    exit_code, found = run_audit(capsys, write_log(tmp_path, text), "--model", model)
    replay = found["executions"][0]["model"]
    assert (exit_code, replay["verdict"], replay["line"]) == (code, verdict, line)
