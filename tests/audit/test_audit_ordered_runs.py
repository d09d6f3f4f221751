"""Keys that Spark finds in order are not compared again, and that changes no result, whatever the clocks say."""

import random

import pyarrow as pa
import pytest

import precede
from precede.checker.analyses.audit_workloads import KEY_ATTRIBUTE, write_spans
from precede.checker.audit import execution_audit
from precede.checker.audit.handlers import handler_order
from precede.checker.audit.handlers.ordered_runs import ORDERED_RUN
from precede.checker.audit.order.execution_analysis import analyse_execution
from precede.checker.audit.tables import DELIVER, EVENTS, SEND
from tests.common.fixtures.audit_logs import write_log
from tests.common.fixtures.random_logs import random_spans, with_wrong_clocks
from tests.common.oracles.keyed_reference import random_keyed_run, to_ndjson, to_otlp
from tests.common.oracles.ordered_run_reference import list_ordered_runs
from tests.common.support.audit_comparison import list_differences
from tests.common.support.sampling import choose_seeds

GUESSES = [lambda row: row["service"], lambda row: (row["process"], row["instance"]), lambda row: None]
"""Who the consumer of a delivery is. The result must not depend on the guess."""


def audit_with_ordered_runs(log, guess, **options):
    """Assert that ordered runs change no result. Return it, and how many deliveries the first comparison got."""
    compared, compare = [], handler_order.Handlers._compare_handlers

    def analyse(name, table, *others):
        ordered_runs = pa.array(list_ordered_runs(table.to_pylist(), guess), pa.int64())
        return analyse_execution(name, table.append_column(ORDERED_RUN, ordered_runs), *others)

    def count(handlers, events, lane):
        compared.append(len(events))
        return compare(handlers, events, lane)

    expected = precede.audit(log, **options).as_json()
    with pytest.MonkeyPatch.context() as patches:
        patches.setattr(execution_audit, "analyse_execution", analyse)
        patches.setattr(handler_order.Handlers, "_compare_handlers", count)
        assert list(list_differences(precede.audit(log, **options).as_json(), expected)) == []
    return expected, compared[0]


def test_a_clock_that_runs_behind_hides_no_overtaking(tmp_path):
    """By the times of the sends, mail handles the invoice and the order in the right order."""
    records = [
        {"process": "shop", "event": "send", "id": "order", "key": "17", "time": 100},
        {"process": "shop", "event": "send", "id": "payment", "key": "account", "time": 101},
        {"process": "billing", "event": "deliver", "id": "payment", "time": 50},
        {"process": "billing", "event": "send", "id": "invoice", "key": "17", "time": 51},
        {"process": "mail", "event": "deliver", "id": "invoice", "time": 200},
        {"process": "mail", "event": "deliver", "id": "order", "time": 201},
    ]
    report, _ = audit_with_ordered_runs(write_log(tmp_path, to_ndjson(records)), GUESSES[0], key="key", order="lines")
    assert report["executions"][0]["keys"]["early"] == ["17"]


def send(id, time, key="17", process="shop", **fields):
    return {"process": process, "event": "send", "id": id, "key": key, "time": time, **fields}


def deliver(id, time, process="mail-1", **fields):
    return {"process": process, "event": "deliver", "id": id, "time": time, **fields}


SENDS = [send("a", 1), send("b", 2)]
MISLEADING_ORDERED_RUNS = {
    "the consumer's clock jumps back": ([*SENDS, deliver("b", 8), deliver("a", 7)], 0, 12),
    "replicas are closer than the skew": ([*SENDS, deliver("a", 7), deliver("b", 8, "mail-2")], 5, 3),
    "lines stand for the times": (
        [*SENDS, deliver("b", 8, "mail-2"), deliver("a", 7), send("c", 9, "18"), deliver("c", None)],
        0,
        12,
    ),
    "an id reads like another with its topic": (
        [
            *(one | {"topic": "orders"} for one in SENDS),
            send("orders a", 3, topic="archive"),
            deliver("b", 7, topic="orders"),
            deliver("orders a", 8),
        ],
        0,
        12,
    ),
}


@pytest.mark.parametrize(
    ("records", "skew", "exit_code"), MISLEADING_ORDERED_RUNS.values(), ids=MISLEADING_ORDERED_RUNS
)
def test_a_single_ordered_run_is_compared_where_it_proves_nothing(tmp_path, records, skew, exit_code):
    log = write_log(tmp_path, to_ndjson(records))
    report, compared = audit_with_ordered_runs(log, GUESSES[2], key="key", order="lines", skew=skew)
    assert report["exit_code"] == exit_code and compared >= 2


def test_the_pairs_within_a_batch_are_not_counted_as_compared():
    """Handlers that start too closely for an imprecise clock form a batch, although their times differ."""
    rows = [{"process": "shop", "kind": SEND, "message": id, "key": "17"} for id in "ab"]
    rows += [{"process": "mail", "kind": DELIVER, "message": id, "batch": 0} for id in "ab"]
    rows = [row | {"file": 0, "line": line, "time": line} for line, row in enumerate(rows, 1)]
    table = pa.Table.from_pylist(rows, EVENTS).append_column(ORDERED_RUN, pa.array([None, None, 2, 2]))
    check = analyse_execution("run", table, rules=handler_order.OrderRules("key")).check
    assert (check.pairs, check.not_compared["batches"]) == (0, 1)


def test_the_example_of_a_race_stays_if_only_an_ordered_run_has_replicas(tmp_path):
    records = [send(id, time, key) for time, (id, key) in enumerate(zip("abcdef", "ppqqrr", strict=True))]
    records += [deliver(id, time, end=time + 3) for id, time in {"c": 10, "d": 11, "a": 20, "b": 21, "e": 30}.items()]
    records.append(deliver("f", 40, "mail-2", end=43))
    report, compared = audit_with_ordered_runs(write_log(tmp_path, to_ndjson(records)), GUESSES[2], key="key")
    assert (report["executions"][0]["groups"][0]["example"]["key"], compared) == ("q", 4)


@pytest.mark.slow
def test_only_the_keys_with_a_planted_violation_are_compared(tmp_path):
    planted = write_spans(tmp_path / "spans.json", 1_000_000)
    report, compared = audit_with_ordered_runs(tmp_path / "spans.json", GUESSES[0], key=KEY_ATTRIBUTE)
    assert (set(report["executions"][0]["keys"]["early"]), compared) == (planted, 2 * len(planted))


@pytest.mark.fuzz
@pytest.mark.parametrize("write", [to_ndjson, to_otlp])
def test_random_runs_with_wrong_clocks(tmp_path, write):
    codes, spared, seeds = set(), 0, choose_seeds(120)
    for seed in seeds:
        rng = random.Random(seed)
        records = with_wrong_clocks(random_keyed_run(seed, rng.choice([3, 5, 10])), rng)
        rules = {"attempt": rng.choice(["successful", "first", "last"]), "skew": rng.choice([0, 0, 12.5])}
        order = {"order": rng.choice(["lines", "time", None])} if write is to_ndjson else {}
        log = write_log(tmp_path, write(records))
        report, compared = audit_with_ordered_runs(log, rng.choice(GUESSES), key="key", **rules, **order)
        codes.add(report["exit_code"])
        spared += compared == 0 < report["executions"][0]["ordered_pairs"]
    assert codes == {0, 3, 12} and spared >= len(seeds) / 20


@pytest.mark.fuzz
def test_random_spans_with_batches_and_polls(tmp_path):
    spared = 0
    for seed in range(90):
        log = write_log(tmp_path, "".join(random_spans(seed, 8 + seed % 20)))
        report, compared = audit_with_ordered_runs(log, GUESSES[seed % 3], key="messaging.kafka.message.key")
        spared += compared == 0 < report["executions"][0]["ordered_pairs"]
    assert spared == 2  # logs with ordered pairs, none of which needed a comparison
