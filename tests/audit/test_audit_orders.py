"""Tests of the audit's classification of small random runs as synchronous, causal, FIFO or none of these.

The oracle is `Reference`, a direct implementation of the definitions. An event is (process, kind, message,
destinations). A delivery is early if it overtakes a causally earlier message, the late one; the smallest such pair has
the shortest causal chain. A crown is a cycle of messages that shows that a run is not synchronous.
"""

import random

import pytest

from precede.checker.audit.order.execution_analysis import analyse_execution
from tests.common.oracles.audit_reference import Reference, random_run, to_event_table

SEEDS = range(400)


def analyse_events(events, lines=None):
    return analyse_execution("x", to_event_table(events, lines))


def named_copies(found, numbers):
    """Convert indices of copies (a message to one destination) to (message name, destination) pairs."""
    e, p = found.execution, found.paired
    return [(e.message_name(int(p.message_of[c])), int(e.process_name(int(p.to[c])))) for c in numbers]


def random_events(seed):
    return random_run(seed, processes=2 + seed % 4, messages=3 + seed % 6, self_addressed=seed % 5 == 0)


@pytest.mark.slow("1", "2", "3")
@pytest.mark.parametrize("part", range(4))
def test_early_deliveries_classes_and_smallest_pairs_match_the_reference(part):
    seen = set()
    for seed in SEEDS[100 * part : 100 * part + 100]:
        events = random_events(seed)
        reference, found = Reference(events), analyse_events(events)
        early, in_channel = reference.early(), reference.early_in_channel()
        assert sorted(named_copies(found, found.early)) == sorted(early), seed
        assert sorted(named_copies(found, found.early_fifo)) == sorted(in_channel), seed
        assert not found.problem_counts
        assert (found.crown is None) == reference.is_synchronous(), seed
        expected = "none" if in_channel else "fifo" if early else "causal" if found.crown else "synchronous"
        assert found.verdict == expected
        seen.add(found.verdict)
        if early:
            pair = found.causal_pair
            (message, p), late = named_copies(found, [pair.early])[0], found.execution.message_name(pair.late)
            assert late in reference.late(message, p)
            assert len(pair.chain) == reference.hops(reference.send[late], reference.send[message])
            assert pair.exact and len(pair.chain) == reference.fewest_hops(), seed
        if in_channel:
            pair = found.fifo_pair
            (message, p), late = named_copies(found, [pair.early])[0], found.execution.message_name(pair.late)
            assert late in reference.late(message, p)
            assert reference.events[reference.send[late]][0] == reference.events[reference.send[message]][0]
    assert seen == {"none", "fifo", "causal", "synchronous"}


@pytest.mark.slow
def test_reported_crowns_are_valid_and_smallest():
    sizes = []
    for seed in SEEDS:
        events = random_run(seed, processes=3 + seed % 3, messages=6, lost=0)
        reference, found = Reference(events), analyse_events(events)
        if found.crown is None:
            continue
        names = [found.execution.message_name(m) for m in found.crown.messages]
        for one, other in zip(names, names[1:] + names[:1], strict=True):
            assert reference.reaches_delivery(one, other), seed
        assert found.crown.exact and len(names) == reference.shortest_crown(), seed
        sizes.append(len(names))
    assert sizes.count(2) > 100


def test_a_crown_of_three_is_found_where_no_crown_of_two_exists():
    sends = [(p, "send", f"m{p}", [(p + 1) % 3]) for p in range(3)]
    events = [*sends, *(((p + 1) % 3, "deliver", f"m{p}", None) for p in range(3))]
    found = analyse_events(events)
    assert found.verdict == "causal"
    assert len(found.crown.messages) == 3 and found.crown.exact


@pytest.mark.slow
def test_sorting_the_log_by_process_changes_nothing():
    for seed in SEEDS:
        events = random_events(seed)
        by_process = sorted(range(len(events)), key=lambda i: (-events[i][0], i))
        one, other = analyse_events(events), analyse_events([events[i] for i in by_process])
        assert not other.problem_counts
        assert one.verdict == other.verdict
        assert sorted(named_copies(one, one.early)) == sorted(named_copies(other, other.early))


@pytest.mark.slow
def test_missing_destinations_are_inferred_from_deliveries():
    for seed in SEEDS[:100]:
        events = random_run(seed, lost=0)
        without_destinations = [(p, kind, m, None) for p, kind, m, _ in events]
        one, other = analyse_events(events), analyse_events(without_destinations)
        assert sorted(named_copies(one, one.early)) == sorted(named_copies(other, other.early))
        assert one.verdict == other.verdict


def test_overtaking_a_lost_message_is_counted_separately():
    events = [(0, "send", "a", [1]), (0, "send", "b", [1]), (1, "deliver", "b", None)]
    found = analyse_events(events)
    assert found.verdict == "none" and found.overtook_undelivered == 1
    late = analyse_events([*events, (1, "deliver", "a", None)])
    assert late.verdict == "none" and late.overtook_undelivered == 0


def test_a_receive_counts_as_the_delivery_unless_deliveries_are_logged():
    sends = [(0, "send", "a", [1]), (0, "send", "b", [1])]
    arrivals = [(1, "receive", "b", None), (1, "receive", "a", None)]
    assert analyse_events(sends + arrivals).verdict == "none"
    deliveries = [(1, "deliver", "a", None), (1, "deliver", "b", None)]
    held = analyse_events(sends + arrivals + deliveries)
    assert held.verdict == "synchronous" and not held.problem_counts


def test_a_message_that_arrives_twice_and_is_delivered_once_is_no_problem():
    arrival = (1, "receive", "a", None)
    found = analyse_events([(0, "send", "a", [1]), arrival, arrival, (1, "deliver", "a", None)])
    assert not found.problem_counts and found.notes[0].startswith("repeated arrivals")


MALFORMED_RUNS = {
    "sent-twice": [(0, "send", "a", [1]), (1, "deliver", "a", None), (2, "send", "a", [1])],
    "never-sent": [(0, "send", "a", [1]), (1, "deliver", "b", None)],
    "delivered-twice": [
        (0, "send", "a", [1]), (0, "send", "b", [1]), (1, "deliver", "a", None), (1, "deliver", "b", None),
        (1, "deliver", "a", None),
    ],
    "not-addressed": [(0, "send", "a", [1]), (2, "deliver", "a", None)],
    "cycle": [(0, "deliver", "b", None), (0, "send", "a", [1]), (1, "deliver", "a", None), (1, "send", "b", [0])],
}  # fmt: skip


@pytest.mark.parametrize("code", MALFORMED_RUNS)
def test_each_problem_is_found_with_its_line_and_no_other(code):
    clean = [(p + 10, kind, m and f"x{m}", d and [q + 10 for q in d]) for p, kind, m, d in random_run(3, lost=0)]
    expected_line = {
        "sent-twice": 3,
        "never-sent": 2,
        "delivered-twice": 4,
        "not-addressed": 2,
        "cycle": 1,
    }
    for before in (0, len(clean)):
        found = analyse_events([*clean[:before], *MALFORMED_RUNS[code], *clean[before:]])
        assert dict(found.problem_counts) == {code: 1}
        assert [(p.code, p.line) for p in found.problems] == [(code, before + expected_line[code])]


def test_events_outside_a_cycle_are_still_checked():
    rest = [(5, "send", "p", [6]), (5, "send", "q", [6]), (6, "deliver", "q", None), (6, "deliver", "p", None)]
    found = analyse_events([*MALFORMED_RUNS["cycle"], *rest])
    assert found.verdict == "none" and named_copies(found, found.early) == [("q", 6)]
    assert "4 events on or behind" in found.problems[0].text


@pytest.mark.slow
def test_random_disorder_never_raises_and_is_always_reported():
    choose = random.Random(5)
    for _ in range(300):
        kinds = [choose.choice(["send", "deliver", "receive", "other"]) for _ in range(choose.randint(1, 30))]
        events = [
            (choose.randrange(3), kind, None if kind == "other" else f"m{choose.randrange(5)}",
             choose.choice([None, [], [0], [1, 2], [0, 0, 1]]) if kind == "send" else None)
            for kind in kinds
        ]  # fmt: skip
        found = analyse_events(events)
        ids = [m for _, kind, m, _ in events if kind == "send"]
        senders = {(m, p) for p, kind, m, _ in events if kind == "send"}  # further lines of a sender may be one send
        senders -= {(m, p) for p, kind, m, _ in events if kind == "deliver"}  # a handler may publish a retry
        assert len(senders) <= len(set(ids)) + found.problem_counts["sent-twice"] <= len(ids)
        assert found.verdict in ("none", "fifo", "causal", "synchronous")
