"""The array code for ordering groups, of causal order and of --sequence, agrees with loops over its definitions."""

import itertools
import random
from collections import Counter, defaultdict

import numpy as np
import pyarrow as pa
import pytest

from precede.checker.audit.handlers.ordered_pairs import OrderingGroups, build_flow, combine
from precede.checker.audit.sequences import check
from precede.checker.audit.sequences.rules import RECORDS, SequenceCounts, SequenceFinding, SequenceRules, UnusableValue
from precede.checker.audit.tables import DELIVER, OTHER, RECEIVE, SEND
from precede.checker.support.errors import UsageError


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


def draw_records(choose):
    """Return random `RECORDS` rows, in which only some columns vary, and random rules."""
    rules = SequenceRules(
        choose.choice(["offset", "version"]),
        key=choose.choice([None, "k"]),
        order=choose.choice([None, None, "lines", "time"]),
        gaps=choose.random() < 0.6,
        allow_repeats=choose.random() < 0.5,
        guesses_consumers=choose.random() < 0.5,
        watches_times=choose.random() < 0.7,
    )
    values = {
        "consumer": ["c", "d"],
        "replica": ["1", "2"],
        "stream": ["t", None, "u"],
        "key": ["z", "x", None, "y"] if rules.key else [None],
        "identity": ["i", None],
        "file": [0, 1],
    }
    values = {name: some if choose.random() < 0.5 else some[:1] for name, some in values.items()}
    values["value"] = [*map(str, choose.sample(range(-2, 12), choose.randint(2, 6))), "?"]
    rows = [{name: choose.choice(some) for name, some in values.items()} for _ in range(choose.randint(1, 14))]
    for line, row in enumerate(rows, 1):
        time = choose.choice([line // 2] * 6 + [line // 2 - 1.5, None])
        row |= {"replica": row["consumer"] + row["replica"], "line": line, "time": time}
    choose.shuffle(rows)
    return rows, rules


def split(rows, columns):
    """Return the lists of the rows that agree in `columns`."""
    groups = defaultdict(list)
    for row in rows:
        groups[tuple(row[name] for name in columns)].append(row)
    return list(groups.values())


def position(row):
    return int(row["value"])


def find_disorder(counts, records, rules):
    """Return (kind, record, other record) for the first finding of each record, and set the flags of `counts`."""
    files, replicas, streams, consumers = (len(split(records, [n])) for n in ("file", "replica", "stream", "consumer"))
    found = {}
    for columns, finds_repeats, guess in rules.list_comparisons(
        files > 1, replicas > consumers, streams > 1, consumers > 1
    ):
        for group in split(records, columns):
            times = [row["time"] for row in group if row["time"] is not None]
            counts.has_contrary_times |= rules.watches_times and times != sorted(times)
            for i, row in enumerate(group):
                same = [one for one in group[:i] if (one["value"], one["identity"]) == (row["value"], row["identity"])]
                higher = [one for one in group[:i] if position(one) > position(row)]
                counts.has_late_repeats |= bool(same and higher)
                if same and finds_repeats and not (guess and rules.allow_repeats):
                    kind, other = "repeat", same[0]
                elif higher and not same:
                    kind, other = "regression", max(higher, key=position)
                else:
                    continue
                if guess and row["line"] not in found:
                    counts.undecided_by.add(guess)
                found.setdefault(row["line"], ("undecided" if guess else kind, row, other))
    return list(found.values())


def count_by_definition(rows, rules, limit):
    """Return the `SequenceCounts` that `sequences.rules` defines, with `limit` examples and keys of each kind."""
    rows = sorted(rows, key=lambda row: (row["file"], row["line"]))
    if rules.order == "time":
        rows.sort(key=lambda row: np.inf if row["time"] is None else row["time"])
    usable = [row for row in rows if row["value"] != "?"]
    records = [row for row in usable if row["key"] or not rules.key]
    lanes, positions, messages = (
        len(split(records, ("consumer", "stream", "key", *more))) for more in ((), ["value"], ["value", "identity"])
    )
    counts = SequenceCounts(records=len(records), lanes=lanes, pairs=positions - lanes, ties=messages - positions)
    counts.left_out = Counter(unusable=len(rows) - len(usable), keyless=len(usable) - len(records))
    unusable = (UnusableValue("?", row["file"], row["line"]) for row in rows if row["value"] == "?")
    counts.first_unusable = min(unusable, default=None)
    found = find_disorder(counts, records, rules)
    if rules.gaps and records:
        is_offset = rules.field == "offset"
        for group in split(usable if is_offset else records, rules.gap_columns):
            for before, after in itertools.pairwise(sorted((one[0] for one in split(group, ["value"])), key=position)):
                if missing := len(range(position(before) + 1, position(after))):
                    counts.missing += missing
                    found.append(("gap", after | {"key": None} if is_offset else after, before))
    for kind in ("regression", "repeat", "undecided", "gap"):
        if own := sorted((one[1:] for one in found if one[0] == kind), key=lambda p: (p[0]["file"], p[0]["line"])):
            counts.findings[kind] = len(own)
            counts.keys[kind] = sorted({row["key"] for row, _ in own} - {None})[:limit]
            for row, other in own[:limit]:
                fields = {name: row[name] for name in ("consumer", "stream", "key", "value", "file", "line")}
                fields |= {f"other_{name}": other[name] for name in ("value", "file", "line")}
                counts.examples.append(SequenceFinding(kind, **fields))
    return counts


@pytest.mark.parametrize("first_seed", [0, 100])
def test_every_count_and_example_of_a_sequence_check_is_as_defined(monkeypatch, first_seed):
    for seed in range(first_seed, first_seed + 100):
        (rows, rules), limit = draw_records(random.Random(seed)), 100 if seed % 3 else 1
        monkeypatch.setattr(check, "MAX_EXAMPLES", limit)
        monkeypatch.setattr(check, "MAX_KEYS", limit)
        found = check.check_records(pa.Table.from_pylist(rows, RECORDS), rules)
        assert found == count_by_definition(rows, rules, limit), seed


def test_positions_of_several_parts_are_checked_but_have_no_gaps():
    rows = [{"value": value, "file": 0, "line": line} for line, value in enumerate(["7-2", "7-1"], 1)]
    table = pa.Table.from_pylist(rows, RECORDS)
    assert check.check_records(table, SequenceRules("id")).findings == {"regression": 1}
    with pytest.raises(UsageError, match="--gaps needs whole numbers, and `id` has other values"):
        check.check_records(table, SequenceRules("id", gaps=True))
