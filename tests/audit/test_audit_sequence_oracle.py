"""Each engine of --sequence agrees with a naive oracle, which compares every record with all earlier ones."""

import itertools
import random
from collections import Counter, defaultdict
from dataclasses import replace

import numpy as np
import pyarrow as pa
import pytest

from precede.checker.audit.on_spark import running_maxima, sequence_windows
from precede.checker.audit.on_spark.frames import Caches
from precede.checker.audit.sequences import check, query
from precede.checker.audit.sequences.monitor import SequenceMonitor
from precede.checker.audit.sequences.rules import RECORDS, SequenceCounts, SequenceFinding, SequenceRules, UnusableValue
from precede.checker.support.errors import UsageError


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
        row |= {"replica": row["consumer"] + row["replica"], "source": row["stream"], "line": line, "time": time}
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
    for columns, finds_repeats, guess, _ in rules.list_comparisons(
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


def has_newest_first(rows, rules):
    """Return whether the times fall in most groups of a file, or if that is a draw, in most files."""
    for columns in (rules.group_columns, ()):
        groups = split([row for row in rows if row["time"] is not None], ["file", *columns])
        if fall := sum(np.sign(group[0]["time"] - group[-1]["time"]) for group in groups):
            return fall > 0
    return False


def count_by_definition(rows, rules, limit):
    """Return the `SequenceCounts` that `sequences.rules` defines, with `limit` examples and keys of each kind."""
    rows = sorted(rows, key=lambda row: (row["file"], row["line"]))
    is_newest_first = rules.order == "time" and has_newest_first(rows, rules)
    if is_newest_first:  # equal times are taken in the most favourable order
        rows.sort(key=lambda row: 0 if row["value"] == "?" else position(row))
    if rules.order == "time":
        rows.sort(key=lambda row: np.inf if row["time"] is None else row["time"])
    usable = [row for row in rows if row["value"] != "?"]
    records = [row for row in usable if row["key"] or not rules.key]
    lanes, positions, messages = (
        len(split(records, ("consumer", "stream", "key", *more))) for more in ((), ["value"], ["value", "identity"])
    )
    counts = SequenceCounts(records=len(records), lanes=lanes, pairs=positions - lanes, ties=messages - positions)
    counts.is_newest_first = is_newest_first and bool(records)
    counts.has_equal_times = is_newest_first and any(
        position(low) < position(high) and (low["file"] != high["file"] or low["line"] < high["line"])
        for group in split([row for row in records if row["time"] is not None], [*rules.group_columns, "time"])
        for low, high in itertools.permutations(group, 2)
    )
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
            for index, (row, other) in enumerate(own[: rules.max_listed]):
                fields = {name: row[name] for name in ("consumer", "stream", "key", "value", "file", "line")}
                fields |= {f"other_{name}": other[name] for name in ("value", "file", "line")}
                counts.listed.append(SequenceFinding(kind, **fields))
                if index < limit:
                    counts.examples.append(counts.listed[-1])
    return counts


@pytest.mark.parametrize("first_seed", range(0, 200, 50))
def test_every_count_and_example_of_a_sequence_check_is_as_defined(monkeypatch, first_seed):
    for seed in range(first_seed, first_seed + 50):
        (rows, rules), limit = draw_records(random.Random(seed)), 100 if seed % 3 else 1
        monkeypatch.setattr(query, "MAX_EXAMPLES", limit)
        monkeypatch.setattr(query, "MAX_KEYS", limit)
        found = check.check_records(pa.Table.from_pylist(rows, RECORDS), rules)
        assert found == count_by_definition(rows, rules, limit), seed


def test_the_monitor_of_a_growing_log_has_the_counts_of_the_oracle():
    for seed in range(200):
        rows, rules = draw_records(random.Random(seed))
        rows = sorted((row | {"file": 0} for row in rows), key=lambda row: row["line"])
        rules = rules._replace(order=None)
        monitor, expected = SequenceMonitor(rules, 100, lambda finding: None), count_by_definition(rows, rules, 100)
        for row in rows:
            monitor.observe(row)
        if expected.records:
            monitor.finish()
        monitor.counts.examples.sort(key=expected.examples.index)
        assert monitor.counts == replace(expected, keys={}, listed=[]), seed


def check_on_spark(spark, rows, rules):
    frame = spark.createDataFrame(pa.Table.from_pylist(rows, RECORDS))
    frame = frame.selectExpr("*", "bigint(value) AS position", "bigint(value) AS number")
    files, replicas, streams, consumers = (len(split(rows, [n])) for n in ("file", "replica", "stream", "consumer"))
    summary = query.RecordSummary(files > 1, replicas > consumers, streams > 1, consumers > 1, False, True)
    settings = spark.conf.getAll
    with Caches() as caches:
        counts = sequence_windows.check_records(
            sequence_windows.Records(frame, len(rows), Counter(), summary), rules, caches
        )
    assert spark.conf.getAll == settings
    return counts


@pytest.fixture
def tiny_slices(monkeypatch):
    """Have Spark cut each group into slices of two records."""
    monkeypatch.setattr(sequence_windows, "RECORDS_PER_SORT", 150)
    monkeypatch.setattr(running_maxima, "SLICES_PER_TASK", 75)
    monkeypatch.setattr(running_maxima, "MIN_CUTS", 1)


@pytest.mark.external
@pytest.mark.sample(1)
@pytest.mark.parametrize("seed", range(4))
def test_spark_has_the_counts_of_the_oracle(spark, tiny_slices, seed):
    """Many random logs are joined into one, since Spark's time hardly depends on the size."""
    rules = SequenceRules("version", "key", gaps=True, allow_repeats=bool(seed % 2), watches_times=True)
    choose, rows = random.Random(seed), []
    for log in range(60):
        own = [row for row in draw_records(choose)[0] if row["value"] != "?"]
        rows += [row | {"key": f"{log} {row['key']}", "line": 100 * log + row["line"]} for row in own]
    expected = count_by_definition(rows, rules, 100)
    assert len(expected.findings) == 4 and expected.ties
    assert (
        check_on_spark(spark, rows, rules)
        == check.check_records(pa.Table.from_pylist(rows, RECORDS), rules)
        == expected
    )


def build_record(line, value, time, key=None, identity=""):
    own = {"line": line, "value": str(value), "time": time, "key": key, "identity": identity}
    return {"consumer": "c", "replica": "c", "stream": None, "file": 0, **own}


@pytest.mark.external
def test_spark_has_the_counts_of_the_oracle_with_a_frequent_key_and_too_many_findings_to_broadcast(
    spark, tiny_slices, monkeypatch
):
    monkeypatch.setattr(sequence_windows, "MAX_BROADCAST_ROWS", 0)
    monkeypatch.setattr(query, "MAX_EXAMPLES", 5)
    monkeypatch.setattr(query, "MAX_KEYS", 5)
    choose, rules, rows = random.Random(0), SequenceRules("offset", "key", order="time"), []
    for line in range(440):
        value = choose.choice([line, line - 1, choose.randint(0, line)])
        key = f"k{choose.randrange(12)}" if line % 4 == 0 else "frequent"
        rows.append(build_record(line, value, line + choose.randint(0, 3), key, choose.choice("ab")))
    expected = count_by_definition(rows, rules, 5)
    assert expected.findings["regression"] == 111 and expected.has_late_repeats
    assert (
        check_on_spark(spark, rows, rules)
        == check.check_records(pa.Table.from_pylist(rows, RECORDS), rules)
        == expected
    )


def test_equal_times_are_noticed_exactly_if_their_positions_differ():
    rules = SequenceRules("offset", order="time", has_row_order=False)
    for pairs in itertools.combinations_with_replacement(itertools.product(range(2), range(3)), 3):
        rows = [build_record(line, value, time) for line, (time, value) in enumerate(pairs)]
        counts = check.check_records(pa.Table.from_pylist(rows, RECORDS), rules)
        assert counts.has_equal_times == (len(set(pairs)) > len(dict(pairs))), pairs


def test_positions_of_several_parts_are_checked_but_have_no_gaps():
    rows = [{"value": value, "file": 0, "line": line} for line, value in enumerate(["7-2", "7-1"], 1)]
    table = pa.Table.from_pylist(rows, RECORDS)
    assert check.check_records(table, SequenceRules("id")).findings == {"regression": 1}
    with pytest.raises(UsageError, match="--gaps needs whole numbers, and `id` has other values"):
        check.check_records(table, SequenceRules("id", gaps=True))
