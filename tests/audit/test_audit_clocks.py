"""Tests of inferring messages from the vector clocks in a log, and of reporting inconsistent clocks.

The oracle computes the clocks of a random run whose messages are known.
"""

import json

import pyarrow as pa
import pytest

from precede.checker.audit.order.execution_analysis import analyse_execution
from precede.checker.audit.tables import DELIVER, SEND, events_from_columns
from tests.common.oracles.audit_reference import Reference, random_run
from tests.common.support.sampling import choose_seeds


def events_table(events):
    """Build the audit's event table from (host, clock) pairs, one for each line of the log."""
    columns = {
        "execution": pa.array(["x"] * len(events)),
        "process": pa.array([host for host, _ in events]),
        "kind": pa.array([0] * len(events), pa.int8()),
        "clock": pa.array([clock if isinstance(clock, str) else json.dumps(clock) for _, clock in events]),
        "file": pa.array([0] * len(events), pa.int32()),
        "line": pa.array(range(1, len(events) + 1), pa.int64()),
    }
    return events_from_columns(columns, len(events))


def analyse_log(events):
    return analyse_execution("x", events_table(events))


def inferred_messages(found):
    """Return each inferred message as a pair: ("a:1", "c") was sent in event 1 of host a and received by c."""
    e, p = found.execution, found.paired
    return sorted(
        (e.message_name(int(e.message[i])), e.process_name(int(e.process[i])))
        for i in range(e.events)
        if p.role[i] == DELIVER
    )


def compute_clocks(events):
    """Return a run's vector clocks, and (send event, receiver) for each receipt that advances the sender's entry."""
    clocks, send_clocks, found, advancing_receipts = {}, {}, [], []
    for p, kind, m, _ in events:
        clock = clocks.setdefault(p, {})
        clock[p] = clock.get(p, 0) + 1
        if kind == "deliver":
            sender, at = send_clocks[m]
            if at[sender] > clock.get(sender, 0):
                advancing_receipts.append((f"h{sender}:{at[sender]}", f"h{p}"))
            for q, k in at.items():
                clock[q] = max(k, clock.get(q, 0))
        if kind == "send":
            send_clocks[m] = (p, dict(clock))
        found.append((f"h{p}", {f"h{q}": k for q, k in clock.items()}))
    return found, sorted(advancing_receipts)


@pytest.mark.slow
def test_exactly_the_receipts_that_advance_a_clock_are_inferred():
    overtaken, seeds = 0, choose_seeds(300)
    for seed in seeds:
        events = random_run(seed, processes=2 + seed % 4, messages=8)
        log, advancing_receipts = compute_clocks(events)
        found = analyse_log(log)
        assert inferred_messages(found) == advancing_receipts, seed
        assert not found.problem_counts and found.by_clocks
        overtaken += len(Reference(events).early())
        assert found.verdict in ("synchronous", "causal")
    assert overtaken > len(seeds) / 3  # and clocks alone show none of them


def test_simultaneous_receipts_are_distinguished_from_a_relayed_message():
    log = [("a", {"a": 1}), ("b", {"b": 1}), ("c", {"c": 1, "a": 1, "b": 1})]
    assert inferred_messages(analyse_log(log)) == [("a:1", "c"), ("b:1", "c")]
    assert analyse_log(log).ambiguities["several messages received in one event"] == 1
    relayed = [("a", {"a": 1}), ("b", {"b": 1, "a": 1}), ("c", {"c": 1, "a": 1, "b": 1})]
    assert inferred_messages(analyse_log(relayed)) == [("a:1", "b"), ("b:1", "c")]


def test_one_event_received_by_several_is_one_multicast():
    found = analyse_log([("a", {"a": 1}), ("b", {"a": 1, "b": 1}), ("c", {"a": 1, "c": 1})])
    assert [int(k) for k in found.execution.kind].count(SEND) == 1
    assert found.ambiguities["one event sent to several"] == 1 and found.verdict == "synchronous"


def test_missing_events_are_reported_and_not_guessed():
    first = analyse_log([("a", {"a": 5, "b": 3}), ("b", {"b": 4})])
    assert inferred_messages(first) == [] and first.ambiguities["first events missing"] == 2
    assert first.ambiguities["known before the log begins"] == 1
    absent = analyse_log([("a", {"a": 1}), ("a", {"a": 2, "z": 9})])
    assert (
        inferred_messages(absent) == []
        and absent.ambiguities["received from processes that have no events in the log"] == 1
    )
    missing = analyse_log([("b", {"b": 1}), ("b", {"b": 3}), ("a", {"a": 1}), ("a", {"a": 2, "b": 2})])
    assert missing.ambiguities["received from events that the log lacks"] == 1
    no_tick = analyse_log([("a", {"a": 1}), ("b", {"b": 0}), ("b", {"a": 1, "b": 0})])
    assert inferred_messages(no_tick) == [("a:1", "b")] and no_tick.ambiguities["clocks that do not tick"] == 1


def test_events_out_of_order_in_the_log_are_sorted_by_their_own_component():
    found = analyse_log([("a", {"a": 2, "b": 1}), ("b", {"b": 1}), ("a", {"a": 1})])
    assert inferred_messages(found) == [("b:1", "a")] and found.ambiguities["out of order in the log"] == 1


FAULTY_CLOCKS = {
    "gap": ([("a", {"a": 1}), ("a", {"a": 4})], 2),
    "no-own-component": ([("a", {"a": 1}), ("a", {"b": 1})], 2),
    "clock-decreases": ([("b", {"b": 1}), ("b", {"b": 2}), ("a", {"a": 1, "b": 2}), ("a", {"a": 2, "b": 1})], 4),
    "ahead-of-owner": ([("b", {"b": 1}), ("a", {"a": 1, "b": 7})], 2),
    "clocks-disagree": ([("b", {"b": 1, "c": 1}), ("c", {"c": 1}), ("a", {"a": 1, "b": 1})], 3),
    "bad-clock": ([("a", {"a": 1}), ("a", "{torn")], 2),
}
"""For each problem code, a log with that problem and the line at which it must be reported."""


@pytest.mark.parametrize("code", FAULTY_CLOCKS)
def test_each_fault_of_clocks_is_found_with_its_line_and_no_other(code):
    log, line = FAULTY_CLOCKS[code]
    clean = [(f"x{host}", {f"x{q}": k for q, k in clock.items()}) for host, clock in compute_clocks(random_run(1))[0]]
    found = analyse_log(clean + log)
    assert dict(found.problem_counts) == {code: 1}
    assert [(p.code, p.line) for p in found.problems] == [(code, len(clean) + line)]


@pytest.mark.parametrize(
    "clock", ['{"a": 1e999}', '{"a": -1}', '{"a": 1.5}', '{"a": true}', "[1]", "null", '{"a": "1"}', "[" * 5000,
              '{"a": ' + "9" * 6000 + "}", json.dumps({f"h{i}": 1 for i in range(5000)}),
              '{"a":' + " " * 2_000_000 + "1}"]
)  # fmt: skip
def test_hostile_clocks_are_problems(clock):
    found = analyse_log([("a", {"a": 1}), ("a", clock)])
    assert dict(found.problem_counts) == {"bad-clock": 1}
    assert len(found.problems[0].text) < 200


def test_mutually_dependent_clocks_are_reported():
    found = analyse_log([("a", {"a": 1}), ("a", {"a": 2, "b": 2}), ("b", {"b": 1}), ("b", {"b": 2, "a": 2})])
    assert found.problem_counts["clocks-disagree"] + found.problem_counts["cycle"] >= 1
