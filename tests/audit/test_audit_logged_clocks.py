"""Vector clocks on arrays: the parser, the rules against an oracle, and partitions against one process."""

import json
import random
import tracemalloc

import numpy as np
import pyarrow as pa
import pytest

from precede.checker.audit.distributed import clock_placement, partitioning
from precede.checker.audit.distributed.datasets import Block, CannotPartition, drop_empty_columns, restore_columns
from precede.checker.audit.distributed.logged_clocks import read_logged_clocks
from precede.checker.audit.execution import execution_from_table
from precede.checker.audit.matching.clock_checks import ORDER_IN_EVENT, Inference
from precede.checker.audit.matching.clock_inference import add_ids_from_texts, read_clocks
from precede.checker.audit.on_spark.datasets import BLOCKS, SparkDataset
from precede.checker.audit.on_spark.frames import Caches, create_frame
from precede.checker.audit.readers import clock_columns
from precede.checker.audit.readers.clock_columns import MALFORMED, MAP, parse_clocks
from precede.checker.audit.readers.clock_parser import parse_clock
from precede.checker.audit.readers.nested_clocks import spell_clocks
from precede.checker.audit.readers.vocabulary import Vocabulary
from precede.checker.audit.tables import DELIVER, EVENTS
from tests.common.fixtures.clock_logs import SPELLINGS, generate_clock_log, simulate, tabulate
from tests.common.oracles.logged_clocks import Event, check_clocks
from tests.common.support.memory_datasets import MemoryDataset

pytestmark = pytest.mark.slow
WORDS = Vocabulary()
USUAL = [*(spell({"a": 10, "b.c": 0, "d": 7}) for spell in SPELLINGS), "[1, 20, 3]", "[10 2]", '{"é":1}']


def unpack_clocks(texts):
    (start, end, name, value), names, forms = parse_clocks(pa.chunked_array([texts[:3], texts[3:]], pa.string()))
    for entries, form in zip(map(range, start, end), forms, strict=True):
        yield None if form == MALFORMED else [(names[name[e]], value[e]) if form == MAP else value[e] for e in entries]


def test_a_column_is_parsed_like_each_of_its_clocks():
    rng, texts = random.Random(0), [str([0] * 4096), str([0] * 4097)]
    pieces = [*"{}[]()\"'\\:=>-,; \t01ad.é", "", "", "9" * 14, "x" * 199, "map"]
    for text in rng.choices(USUAL, k=40_000):
        for at in rng.choices(range(len(text)), k=rng.randint(1, 3)):
            text = text[:at] + rng.choice(pieces) + text[at + rng.randint(0, 2) :]
        texts.append(text)
    for text, found in zip(texts, unpack_clocks(texts), strict=True):
        clock = parse_clock(text)
        assert found == (list(clock.items()) if type(clock) is dict else clock if type(clock) is list else None), text


def test_usual_clocks_are_not_parsed_one_by_one(monkeypatch):
    monkeypatch.setattr(clock_columns, "parse_clock", None)
    assert all(unpack_clocks(USUAL))


def test_nested_columns_are_spelled_as_json():
    maps, arrays = [{"a": 9}, {"a": 1, 'é"': -2}, None, {}, {'é"': 0}], [[9, 9], [1, 0], None, [2, 2**60]]
    kinds = [(maps, None), (maps, pa.map_(pa.string(), pa.int32())), (arrays, None), (arrays, pa.list_(pa.int64(), 2))]
    for clocks, kind in kinds:
        expected = [None if clock is None else json.dumps(clock, ensure_ascii=False) for clock in clocks]
        assert spell_clocks(pa.chunked_array([pa.array(clocks, kind)[1:]])).to_pylist() == expected[1:]
    for other in ([[1, None]], [[1.5]], [{"a": "1"}], ["[1]"]):
        assert spell_clocks(pa.chunked_array([other])).to_pylist() == other


def infer_execution(table):
    inference = Inference()
    execution = read_clocks(table, WORDS, inference, has_ids=False)
    return execution, inference.list_problems(has_ids=False)[0]


def test_problems_and_deliveries_are_those_of_the_oracle():
    codes = set()
    for seed in range(200):
        table = generate_clock_log(seed)
        table = table.filter([type(parse_clock(text or "")) is dict for text in table["clock"].to_pylist()])
        rows = [(row["process"], row["line"], parse_clock(row["clock"])) for row in table.to_pylist()]
        expected = check_clocks(Event(host, clock[host], line, clock) for host, line, clock in rows if host in clock)
        execution, problems = infer_execution(table)
        deliveries = [(line, message) for line, _, kind, message, *_ in list_events(execution) if kind == DELIVER]
        found = [(problem.line, problem.code) for problem in problems if problem.code in ORDER_IN_EVENT]
        assert (sorted(found), sorted(deliveries)) == expected, seed
        codes |= {code for _, code in found}
    assert codes == set(ORDER_IN_EVENT)


def test_sparse_clocks_of_many_processes_need_little_memory():
    table = tabulate([(f"p{n}", json.dumps({f"p{n}": 1, f"p{n - n % 2}": 1}), "") for n in range(10_000)])
    infer_execution(table[:4])
    tracemalloc.start()
    execution, problems = infer_execution(table)
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert (len(execution.messages), problems) == (5000, []) and peak < 20e6  # a matrix would take 800 MB


def list_events(execution):
    if execution is None:
        return []
    processes, messages = np.array(execution.processes), np.array([*execution.messages.to_pylist(), None])
    destinations = map(list, np.split(processes[execution.dest], execution.dest_start[1:-1]))
    columns = execution.line, processes[execution.process], execution.kind, messages[execution.message], execution.time
    return list(zip(*columns, destinations, map(execution.event_text, range(execution.events)), strict=True))


def read_in_partitions(cluster, table, size, has_ids):
    table = table.append_column("rank", pa.array(range(table.num_rows)))
    blocks = [Block("rows", n // size, drop_empty_columns(table[n : n + size])) for n in range(0, len(table), size)]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(partitioning, "PARTITION_EVENTS", size)
        patch.setattr(partitioning, "SAMPLES_PER_PARTITION", max(2, size // 10))
        return read_logged_clocks(cluster.create(blocks), len(blocks), has_ids, WORDS)


def compare_with_one_process(cluster, table, size, has_ids):
    found = read_in_partitions(cluster, table, size, has_ids)
    clocked, inference = table.filter(table["clock"].is_valid()), Inference(100)
    execution = read_clocks(clocked, WORDS, inference, has_ids)
    if named := execution and add_ids_from_texts(clocked, WORDS, execution.source[execution.kind == DELIVER]):
        execution, has_ids = execution_from_table("", named), True
    assert (found.problems, found.problem_counts) == inference.list_problems(has_ids)
    assert (found.by_clocks, bool(found.notes)) == (not has_ids, bool(named))
    assert found.ambiguities == ({} if has_ids else inference.ambiguities)
    assert (found.events is None) == (execution is None)
    if execution:
        rows = restore_columns(found.events.collect_table("rows"), EVENTS).sort_by("rank")
        assert list_events(execution_from_table("", rows)) == list_events(execution)
        assert found.event_count == len(set(execution.line)) and len(rows["rank"].unique()) == len(rows)
    return found


def test_partitions_give_the_results_of_one_process():
    seen = set()
    for seed in range(120):
        found = compare_with_one_process(MemoryDataset(), generate_clock_log(seed), (4, 9, 20)[seed % 3], seed % 4 == 0)
        seen |= {*found.problem_counts, *found.ambiguities, *found.notes}
    assert len(seen) == 8 + 12 + 1  # every code, every ambiguity, and the note


def test_partitions_list_the_same_first_problems():
    table = pa.concat_tables(generate_clock_log(seed, 200) for seed in range(20))
    table = tabulate(zip(*table.select(["process", "clock", "text"]).to_pydict().values(), strict=True))
    found = compare_with_one_process(MemoryDataset(), table, 1000, False)
    assert sum(count > 100 for count in found.problem_counts.values()) >= 3


@pytest.mark.parametrize("has_ids", [False, True])
def test_a_log_may_have_no_usable_clock(has_ids):
    table = tabulate([("a", None, ""), ("a", "x", ""), ("a", '{"b": 1}', "")])
    found = compare_with_one_process(MemoryDataset(), table, 1, has_ids)
    assert found.problem_counts == {"bad-clock": 1, "no-own-component": 1}


@pytest.mark.parametrize("order", ["time", "process", "random", "stuck"])
def test_no_task_grows_with_the_log(order):
    rng, cluster = random.Random(1), MemoryDataset()
    events = [(host, json.dumps(clock | {"z": 1}), verb) for host, clock, verb, _ in simulate(rng, "abcd", 12_000)]
    events = {
        "time": events,
        "process": sorted(events, key=lambda event: event[0]),
        "random": rng.sample(events, len(events)),
        "stuck": events[:1] * len(events),
    }[order]
    read_in_partitions(cluster, tabulate([("z", '{"z": 1}', "send"), *events]), 400, False)
    assert max(cluster.largest.values()) < 4 * 400, cluster.largest


@pytest.mark.parametrize(("limit", "text"), [("MAX_HOSTS", "than 2 processes"), ("MAX_ARRAY_WIDTH", "than 2 entries")])
def test_the_limits_are_stated(monkeypatch, limit, text):
    monkeypatch.setattr(clock_placement, limit, 2)
    with pytest.raises(CannotPartition, match=text):
        read_in_partitions(MemoryDataset(), tabulate([(host, "[1, 1, 1]", "") for host in "abc"]), 3, True)


@pytest.mark.external
def test_spark_gives_the_results_of_one_process(spark):
    rng = random.Random(2)
    events = [(host, json.dumps(clock), verb) for host, clock, verb, _ in simulate(rng, "abc", 60)]
    with Caches() as caches:
        cluster = SparkDataset(create_frame(spark, BLOCKS.empty_table()), caches)
        assert compare_with_one_process(cluster, tabulate(rng.sample(events, 55)), 30, False).problem_counts["gap"]
