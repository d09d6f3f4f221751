"""An execution in tiny partitions has the findings of one process and of the oracles, and no task grows with it."""

import random
from pathlib import Path

import pytest

import precede
from precede.checker.audit.distributed import partitioning, vector_clocks
from tests.common.fixtures.audit_logs import write_log
from tests.common.fixtures.random_logs import random_lines, random_requests, random_spans, with_wrong_clocks
from tests.common.oracles.audit_reference import Reference, random_run
from tests.common.oracles.keyed_reference import check_keys, random_keyed_run, to_ndjson, to_otlp
from tests.common.support.partitioned_audits import assert_same_in_partitions
from tests.common.support.sampling import choose_seeds

KEY = "messaging.kafka.message.key"


def write_events(folder, events):
    names = ("process", "kind", "message", "destinations", "time", "key")
    records = [{n: value for n, value in zip(names, event, strict=False) if value is not None} for event in events]
    return write_log(folder, to_ndjson(records))


def require_division(audited):
    """A log that is audited whole agrees trivially. Only a causal cycle may cause that here."""
    assert all("before their own sends" in reason for reason in audited.refusals), audited.refusals


def audit_divided(log, size, **options):
    result, _, refusals = assert_same_in_partitions(log, size, **options)
    assert not refusals
    return result.details.documents[0]


@pytest.mark.fuzz
@pytest.mark.every_change
def test_plain_runs_agree_with_the_oracle(tmp_path):
    for seed in choose_seeds(24):
        events = random_run(seed, messages=3 + seed % 9, self_addressed=seed % 2, lost=seed % 3 / 20)
        oracle = Reference(events)
        log = write_events(tmp_path, sorted(events, key=lambda event: event[0]) if seed % 4 < 2 else events)
        found = audit_divided(log, 3 + seed % 5)
        assert {(row["early"], int(row["process"])) for row in found["violations"]} == oracle.early(), seed
        assert found["early_in_channel"] == len(oracle.early_in_channel()), seed
        assert found["ordered_pairs"] == oracle.ordered_pairs(), seed
        if pair := found["causal_pair"]:
            assert pair["late"] in oracle.late(pair["early"], int(pair["process"])), seed
            assert len(pair["chain"]) == oracle.hops(oracle.send[pair["late"]], oracle.send[pair["early"]]), seed
        elif found["verdict"] != "incomplete":
            assert (found["verdict"] == "synchronous") == oracle.is_synchronous(), seed


@pytest.mark.fuzz
@pytest.mark.parametrize("write", [to_ndjson, to_otlp])
def test_keys_agree_with_the_oracle(tmp_path, write):
    for seed in choose_seeds(12):
        records = random_keyed_run(seed, 15)
        rules = {"attempt": ("successful", "first", "last")[seed % 3], "skew": (0, 0, 4.5, 12.5)[seed % 4]}
        keys, pairs, unordered = check_keys(records, **rules)
        found = audit_divided(write_log(tmp_path, write(records)), 7, key="key", **rules)
        assert all(set(found["keys"][kind]) == keys[kind] for kind in ("early", "race")), seed
        assert (found["ordered_pairs"], found["not_compared"].get("unordered", 0)) == (pairs, unordered), seed


@pytest.mark.fuzz
def test_lines_with_all_oddities(tmp_path):
    seeds, refused = choose_seeds(30), 0
    for seed in seeds:
        records, options = random_lines(seed)
        has_row_order = options["order"] != "time" or seed % 3 > 0
        log = write_log(tmp_path, to_ndjson(records), f"{seed}.ndjson")
        refused += len(assert_same_in_partitions(log, (20, 35, 60)[seed % 3], has_row_order, **options).refusals)
    assert refused <= len(seeds) / 3  # those with a causal cycle


@pytest.mark.fuzz
@pytest.mark.parametrize(("generate", "key"), [(random_spans, KEY), (random_requests, "key")])
def test_spans_with_batches_polls_and_concurrent_requests(tmp_path, generate, key):
    for seed in choose_seeds(12):
        log = write_log(tmp_path, "".join(generate(seed)), f"{seed}.json")
        require_division(assert_same_in_partitions(log, (35, 20, 12)[seed % 3], key=key if seed % 4 else None))


@pytest.mark.fuzz
def test_spans_with_wrong_clocks(tmp_path):
    for seed in choose_seeds(9):
        log = write_log(tmp_path, to_otlp(with_wrong_clocks(random_keyed_run(seed, 30), random.Random(seed))))
        require_division(assert_same_in_partitions(log, 15, key="key", skew=(0, 12.5, 400)[seed % 3]))


@pytest.mark.slow
@pytest.mark.parametrize("folder", ["data/telemetry", "data/logs", "cases/logs"])
def test_the_recorded_logs_of_other_tests(folder):
    result, _, refusals = assert_same_in_partitions(Path(__file__).parents[1] / folder, None)
    assert len(refusals) < result.details.executions / 10


def list_orders(count):
    """One key. The bank's clock is far behind, and the first order reaches the mail service after all invoices."""
    for n in range(count):
        yield "shop", "send", f"order{n}", None, 10 * n, "hot"
        yield "shop", "send", f"pay{n}", None, 10 * n + 1, f"account{n}"
        yield "bank", "deliver", f"pay{n}", None, 10 * n - 500
        yield "bank", "send", f"invoice{n}", None, 10 * n - 499, "hot"
        yield from [("mail", "deliver", f"order{n}", None, 10 * n + 4)] * (n > 0)
        yield "mail", "deliver", f"invoice{n}", None, 10 * n + 5
    yield "mail", "deliver", "order0", None, 10 * count


@pytest.mark.slow
@pytest.mark.parametrize(("key", "is_by_process"), [("key", False), (None, True)])
def test_no_task_grows_with_a_hot_key_skew_and_a_late_delivery(tmp_path, key, is_by_process):
    largest = []
    for count in (2000, 8000):
        events = sorted(list_orders(count), key=lambda event: event[0] * is_by_process)
        result, rows, refusals = assert_same_in_partitions(write_events(tmp_path, events), 3000, key=key)
        assert not refusals and result.details.documents[0]["early_deliveries"] == 2 * count - 1
        largest.append(rows)
    assert largest[1].pop("driver") < 6000  # samples, and the first violations of each partition
    assert {task for task, rows in largest[1].items() if rows > max(3000, 1.4 * largest[0][task])} == set()


def list_relay(hops):
    """Process 0 sends `first` to the sink, and a chain of messages overtakes it. Each process's lines come together."""
    yield from [
        ("sink", "deliver", f"m{hops}"),
        ("sink", "deliver", "first"),
        ("0", "send", "first"),
        ("0", "send", "m0"),
    ]
    for n in range(1, hops + 1):
        yield from [(str(n), "deliver", f"m{n - 1}"), (str(n), "send", f"m{n}")]


def test_a_chain_through_every_partition_is_found(tmp_path):
    found = audit_divided(write_events(tmp_path, list_relay(5)), 2)
    assert [link["message"] for link in found["causal_pair"]["chain"]] == ["m0", "m1", "m2", "m3", "m4"]


def test_clocks_that_have_not_settled_give_no_verdict(tmp_path, monkeypatch):
    monkeypatch.setattr(vector_clocks, "MAX_ROUNDS", 3)
    [reason] = assert_same_in_partitions(write_events(tmp_path, list_relay(5)), 2).refusals
    assert reason == "a shortest causal chain changes its partition more than 3 times"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        ("a send x; b send y; a deliver y; b deliver x", "causal"),
        ("a send x; b deliver x; b send y; a deliver y", "synchronous"),
        ("a send x; b send y; a deliver y; a deliver x", "causal"),
        ("a send x; b send y; a deliver x; a deliver y", "synchronous"),
    ],
)
def test_a_crown_that_no_slice_has(tmp_path, text, verdict):
    assert audit_divided(write_events(tmp_path, map(str.split, text.split(";"))), 1)["verdict"] == verdict


@pytest.mark.slow
def test_wide_clocks_get_smaller_partitions_and_long_lists_are_merged_in_steps(tmp_path, monkeypatch):
    monkeypatch.setattr(vector_clocks, "MAX_CELLS", 600)
    monkeypatch.setattr(partitioning, "MAX_TASK_ROWS", 190)
    result, largest, refusals = assert_same_in_partitions(write_events(tmp_path, list_orders(100)), 600, key="key")
    assert not refusals and largest["_gather"] < 150 and largest["_shorten_lists"]
    assert [row["early"] for row in result.details.documents[0]["violations"][:3]] == ["invoice0", "order1", "invoice1"]


def test_an_overtaken_message_that_failed_at_another_replica_is_drawn(tmp_path):
    trace = precede.audit(write_log(tmp_path, "".join(random_spans(6))), key=KEY).trace
    assert trace.violation.property == "CausalOrder"


def test_a_list_of_destinations_that_names_everyone_is_ignored_as_a_whole(tmp_path):
    sends = [
        ("shop", "send", id, to, time, "k") for time, (id, to) in enumerate([("a", ["all", "audit"]), ("b", None)])
    ]
    log = write_events(tmp_path, [*sends, ("worker-1", "deliver", "b", None, 3), ("worker-2", "deliver", "a", None, 4)])
    found = audit_divided(log, 2, key="key")
    assert (found["early_deliveries"], found["processes"]) == (1, 3)


def test_a_failure_in_another_partition_hides_a_pair(tmp_path):
    rows = [
        ("a", "send", "x", "ok"),
        ("b", "deliver", "x", "ok"),
        ("a", "send", "y", "ok"),
        ("b", "deliver", "y", "error"),
    ]
    log = write_log(
        tmp_path, to_ndjson(dict(zip(("process", "kind", "id", "status"), row, strict=True)) for row in rows)
    )
    found = audit_divided(log, 2)
    assert (found["verdict"], found["why_no_pairs"]) == ("incomplete", "failed")


@pytest.mark.slow
def test_many_subscribers_get_smaller_partitions(tmp_path, monkeypatch):
    monkeypatch.setattr(partitioning, "MAX_TASK_ROWS", 1200)
    events = [(f"node{p}", "deliver" if p else "send", f"m{n}") for p in range(5) for n in range(300)]
    _, largest, refusals = assert_same_in_partitions(write_events(tmp_path, events), 500)
    assert not refusals and largest["_check"] < 1200


@pytest.mark.slow
@pytest.mark.parametrize("size", [1, 2, 9])
@pytest.mark.parametrize(("second_start", "verdict"), [(13, "none"), (12, "none"), (11, "incomplete")])
def test_threads_are_computed_only_if_requests_may_overlap(tmp_path, size, second_start, verdict):
    spans = [
        ("web", "a1", "Server", 10, 12, ""), ("web", "b1", "Producer", 11, 12, "a1"),
        ("web", "a2", "Server", second_start, 16, ""), ("web", "b2", "Producer", 14, 15, "a2"),
        ("mail", "c2", "Consumer", 20, 21, "b2"), ("mail", "c1", "Consumer", 22, 23, "b1"),
    ]  # fmt: skip
    names = ("ServiceName", "SpanId", "SpanKind", "StartTime", "EndTime", "ParentSpanId")
    rows = (dict(zip(names, span, strict=True)) | {"TraceId": span[1][1]} for span in spans)
    result, largest, _ = assert_same_in_partitions(write_log(tmp_path, to_ndjson(rows)), size)
    assert (result.details.documents[0]["verdict"], "_run_slice" in largest) == (verdict, second_start < 13)


@pytest.mark.parametrize("key", [None, "key"])
def test_a_complete_log_of_unrelated_messages_holds_as_in_one_process(tmp_path, key):
    events = [("a", "send", "x"), ("b", "send", "y"), ("c", "deliver", "x"), ("c", "deliver", "y")]
    log = write_events(tmp_path, [(*event, None, None, "k") for event in events])
    assert assert_same_in_partitions(log, 2, key=key).result.verdict == "holds"
