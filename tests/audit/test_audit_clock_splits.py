"""A text log with vector clocks gives the same events in splits as when it is read whole."""

import json
import random

import pyarrow as pa
import pytest

from precede.checker.audit.distributed.datasets import restore_columns
from precede.checker.audit.on_spark import clock_splits, reading, splits
from precede.checker.audit.on_spark.frames import Caches
from precede.checker.audit.readers.sources import ReadOptions, detect_logs, read_log
from precede.checker.audit.tables import EVENTS
from tests.common.fixtures.clock_logs import simulate

pytestmark = pytest.mark.slow
FORMS = ("{host} {clock}\n{text}", "{text}\n{host} {clock}", "INFO {host} {clock} {text}")
NOISE = ("", "17", "a sends {", 'saw {"a": 1}', 'b {"b": 1}', "=== again ===", "=== Execution #Mon Jan 1 ===")
PARSER = reading.EventParser(ReadOptions())


def write_log(path, seed, form, noise):
    """Write three runs, in each of which every host starts anew."""
    rng, lines = random.Random(seed), []
    for _ in range(3):
        events = [(host, {}, "starts", "") for host in "abc"] + simulate(rng, "abc", 12)
        for host, clock, verb, _ in events:
            shifted = {name: value + 1 for name, value in ({host: 0} | clock).items()}
            lines += form.format(host=host, clock=json.dumps(shifted), text=verb).split("\n")
    header = "(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\n" if form == FORMS[0] and seed % 2 else ""
    path.write_text(header + "\n".join(rng.choice(NOISE) if rng.random() < noise else line for line in lines))
    return detect_logs([path], ReadOptions())[0]


def compare_with_whole(log):
    """Return the number of splits."""
    parts = splits.number_lines(text := splits.split_text(log), map(splits.count_lines, text))
    parts = clock_splits.add_surroundings(parts, list(map(clock_splits.outline_split, parts)))
    found = pa.concat_tables(table for split in parts for table in reading.read_split(split, PARSER))
    assert found.sort_by("line").equals(read_log(log, ReadOptions()).sort_by("line"))
    return len(parts)


def test_splits_have_the_texts_and_runs_of_the_whole_log(tmp_path, monkeypatch):
    monkeypatch.setattr(clock_splits, "MARGIN_BYTES", 300)
    is_cut = []
    for seed in range(60):
        monkeypatch.setattr(splits, "SPLIT_BYTES", (20, 90, 200, 400, 700)[seed % 5])
        is_cut.append(compare_with_whole(write_log(tmp_path / "log", seed, FORMS[seed % 3], 0.1 * (seed >= 15))) > 1)
    assert all(is_cut[:15]) and sum(is_cut) == 38  # in the others, noise has hidden the start of a run


def test_containers_that_interleave_two_lines_are_read_whole(tmp_path, monkeypatch):
    monkeypatch.setattr(splits, "SPLIT_BYTES", 200)
    assert compare_with_whole(write_log(tmp_path / "log", 0, "{host}-1 | {host} {clock}\n{host}-1 | {text}", 0)) == 1


@pytest.mark.external
def test_spark_reads_such_a_log_in_several_tasks(spark, tmp_path, monkeypatch):
    monkeypatch.setattr(splits, "SPLIT_BYTES", 400)
    log = write_log(tmp_path / "log", 0, FORMS[0], 0)
    with Caches() as caches:
        parsed = reading.parse_blocks(reading.Context(spark, caches, ReadOptions(), print), [log], PARSER)
        assert len(parsed.collect()) > 2
        found = restore_columns(parsed.collect_table("rows"), EVENTS).select(EVENTS.names)
    assert found.to_pylist() == read_log(log, ReadOptions()).to_pylist()
