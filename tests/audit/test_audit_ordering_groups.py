"""The array code for ordering groups of causal order agrees with loops over its definitions."""

import itertools
import random
from collections import defaultdict

import numpy as np
import pytest

from precede.checker.audit.handlers.ordered_pairs import OrderingGroups, build_flow, combine
from precede.checker.audit.tables import DELIVER, OTHER, RECEIVE, SEND


def draw_flow(choose):
    """Return the flow of a random run, and for each message the set of those in its causal past."""
    known, pasts, sends, rows = defaultdict(set), [], [], []
    processes = choose.randint(1, 4)
    for event in range(choose.randint(1, 40)):
        p, role = choose.randrange(processes), choose.choice([SEND, SEND, DELIVER, DELIVER, OTHER, RECEIVE])
        if role == SEND or not pasts:
            role, m = SEND, len(pasts)
            pasts.append(set(known[p]))
            sends.append(event)
        else:
            m = choose.randrange(len(pasts))
        if role in (SEND, DELIVER):
            known[p] |= pasts[m] | {m}
        rows.append((p, m, role, sum(row[0] == p for row in rows)))
    process, message, role, position = np.array(rows).T
    flow = build_flow(np.arange(len(rows)), process, message, role, np.array(sends), position)
    assert flow.event.tolist() == [e for e, row in enumerate(rows) if row[2] in (SEND, DELIVER)]
    assert flow.number.tolist() == [rows[e][3] + 1 for e in sends]
    return flow, pasts


def check_latest_predecessors(seed, has_owners):
    choose = random.Random(seed)
    flow, pasts = draw_flow(choose)
    size = choose.randrange(16)
    limits = len(pasts), choose.randint(1, 4), choose.choice([2, 9]), 3
    message, group, value, owner = (np.array(choose.choices(range(n), k=size), np.int64) for n in limits)
    expected, pairs = [], 0
    for i in range(size):
        earlier = [j for j in range(size) if group[j] == group[i] and message[j] in pasts[message[i]]]
        pairs += len(earlier)
        allowed = [j for j in earlier if not has_owners or owner[j] != owner[i]]
        expected.append(min(allowed, key=lambda j: (-value[j], flow.sender[message[j]], message[j]), default=-1))
    groups = OrderingGroups(flow, message, group)
    latest, count = groups.find_latest(value, owner if has_owners else None)
    assert (latest.tolist(), count, groups.count_pairs()) == (expected, pairs, pairs), seed
    assert sorted(groups.entries) == [i for i in range(size) if (group == group[i]).sum() > 1], seed


@pytest.mark.parametrize("has_owners", [False, True])
def test_the_latest_predecessor_has_the_greatest_value_and_of_equal_ones_the_first_sender_and_send(has_owners):
    for seed in range(200):
        check_latest_predecessors(seed, has_owners)


def test_lone_entries_have_no_predecessor_and_those_of_the_same_owner_are_passed_over():
    for seed in (16, 20):
        check_latest_predecessors(seed, has_owners=False)
    for seed in (3, 13, 23, 27, 58, 65, 70, 83):  # runs with ties, and with changes of the best owner
        check_latest_predecessors(seed, has_owners=True)


def test_hundreds_of_sends_are_ordered_however_large_their_positions_senders_and_owners():
    sends = np.arange(270)
    flow = build_flow(sends, 300 + sends % 2, sends, np.full(270, SEND), sends, position=sends**3)
    groups = OrderingGroups(flow, sends, np.zeros_like(sends))
    latest, pairs = groups.find_latest(sends, owner=1000 + sends // 6)
    # The two senders take turns, and each has three sends in a row with one owner.
    assert latest.tolist() == [-1] * 6 + [m // 6 * 6 - 2 + m % 2 for m in range(6, 270)]
    assert pairs == 2 * (135 * 134 // 2)


def test_the_sends_of_a_batch_have_no_order_among_them():
    events, zeros = np.arange(3), np.zeros(3, np.int64)
    flow = build_flow(events, zeros, events, np.full(3, SEND), events, position=np.array([0, 0, 2]))
    latest, pairs = OrderingGroups(flow, events, zeros).find_latest(events)
    assert (latest.tolist(), pairs) == ([-1, -1, 1], 2)


def test_combine_numbers_the_distinct_pairs_in_their_order():
    for firsts, seconds in itertools.product(range(5), repeat=2):
        pairs = list(itertools.product(range(-1, firsts), range(-1, seconds)))
        assert combine(*np.array(pairs[::-1]).T).tolist() == list(range(len(pairs)))[::-1]
