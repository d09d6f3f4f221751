"""An audit with --sequence names its grouping, and gives a command for each one if their answers differ.

Each test follows the command that it is given.
"""

import json

import pyarrow as pa
import pytest
from pyarrow import parquet

from precede import audit
from precede.checker.audit.sequences.samples import MAX_ENTRIES
from precede.checker.cli import run as run_cli
from precede.checker.support.shell import format_command
from tests.common.support.platforms import split_command


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.fixture
def run(capsys):
    """Run a command, and return its exit code and its lines."""

    def run(command):
        return run_cli(split_command(command)[1:]), capsys.readouterr().out.splitlines()

    return run


def write(name, header, rows):
    """Write a log in the format that the ending of its name says."""
    records = [dict(zip(header.split(), row, strict=True)) for row in rows]
    pairs = [" ".join(f"{field}={value}" for field, value in record.items()) for record in records]
    if name.endswith(".parquet"):
        return parquet.write_table(pa.Table.from_pylist(records), name)
    lines = {
        "ndjson": map(json.dumps, records),
        "json": [json.dumps(records, indent=1)],
        "csv": [",".join(map(str, row)) for row in (header.split(), *rows)],
        "logfmt": pairs,
        "log": [f"INFO received {line}" for line in pairs],
    }
    with open(name, "w") as file:
        file.writelines(f"{line}\n" for line in lines[name.rpartition(".")[2]])
    return None


def read_command(line):
    return line[line.index("precede audit") :]


def interleave(count):
    return [row for step in range(count) for row in (("AAA", 5001 + step), ("BBB", 40 + step))]


ONE_COUNTER = [(1, "web"), (2, "app"), (4, "web"), (3, "app"), (5, "web"), (6, "app")]
ENDINGS = ["ndjson", "json", "csv", "logfmt", "parquet"]


class TestOneMoreKey:
    @pytest.mark.parametrize("ending", ENDINGS)
    @pytest.mark.parametrize("name", ["symbol", "host"])
    def test_two_healthy_streams(self, run, name, ending):
        write(f"a.{ending}", f"{name} seq", interleave(3))
        code, lines = run(f"precede audit a.{ending} --sequence seq")
        assert code == 3 and f"whether the positions count for each `{name}`" in lines[0]
        command = f"precede audit a.{ending} --sequence seq --key {name}"
        assert lines[1] == f"if `seq` counts for each `{name}`: {command}"
        assert run(read_command(lines[2]))[1][0].endswith("3 regressions in 6 records, compared in the whole log")
        code, lines = run(command)
        assert code == 0 and lines[0].startswith(f"holds: `seq` rises for each `{name}`, in the 6 records")

    def test_a_key_settles_whether_a_guessed_consumer_counts_by_itself(self, run):
        write("a.csv", "node seq", interleave(3))
        code, lines = run("precede audit a.csv --sequence seq")
        assert code == 3 and [run(read_command(line))[0] for line in lines if "precede audit" in line] == [0, 12, 0]

    def test_a_counter_that_begins_again_may_count_for_each_boot(self, run):
        write("a.ndjson", "device boot seq", [("d1", "b1", n) for n in (1, 2, 3)] + [("d1", "b2", n) for n in (1, 2)])
        code, lines = run("precede audit a.ndjson --sequence seq --key device")
        [line] = (line for line in lines if line.startswith("if `seq` counts for each `device` and `boot`:"))
        assert code == 3 and line.endswith(format_command("--key", "device,boot")) and run(read_command(line))[0] == 0

    def test_a_field_that_explains_the_repeats_and_shows_a_swap(self, run):
        write("a.csv", "p offset", [(0, 1), (0, 2), (0, 3), (1, 1), (1, 3), (1, 2)])
        code, lines = run("precede audit a.csv --sequence offset")
        assert code == 3 and lines[1].startswith("for each `p`, the consumer got offset 2 after 3 (line 6)")
        assert lines[1].endswith("--key p") and run(read_command(lines[1]))[0] == 12

    def test_the_streams_stay_apart_under_the_new_key(self, run):
        write("a.csv", "partition symbol seq", [(part, *row) for part in (0, 1) for row in interleave(2)])
        code, lines = run("precede audit a.csv --sequence seq")
        assert code == 3 and lines[1].endswith(format_command("--key", "partition,symbol"))
        assert run(read_command(lines[1]))[0] == 0

    def test_offsets_without_a_gap_need_a_partition(self, run):
        write("a.csv", "lane offset", interleave(3))
        _, lines = run("precede audit a.csv --sequence offset --gaps")
        assert lines[1].endswith("--field partition=lane") and run(read_command(lines[1]))[0] == 0

    def test_the_field_with_the_fewest_values_is_named(self):
        write("a.csv", "batch symbol seq", [(f"{row[0]}{n // 4}", *row) for n, row in enumerate(interleave(4))])
        assert audit("a.csv", sequence="seq").as_json()["readings"][0]["command"].endswith("--key symbol")

    @pytest.mark.parametrize(
        ("header", "rows"),
        [
            ("symbol seq", [*interleave(3), ("AAA", 5000)]),  # a fault remains
            ("order_id seq", [("a", 2), ("b", 5), ("a", 1), ("b", 6)]),  # also under a usual name for a key
            ("note seq", [("a", 1), ("b", 3), ("c", 2), ("d", 4)]),  # no value recurs
            ("attempt seq", [(1, 1), (1, 2), (2, 1), (2, 2)]),
        ],
    )
    def test_no_key_is_suggested_that_does_not_help(self, run, header, rows):
        write("a.csv", header, rows)
        code, lines = run("precede audit a.csv --sequence seq")
        assert code == 12 and not any("--key" in line for line in lines)


class TestOneFieldLess:
    @pytest.mark.parametrize(
        ("file", "position", "name"),
        [
            ("a.csv", "seq", "source"),
            ("a.ndjson", "global_position", "stream"),
            ("a.csv", "lsn", "table"),
            ("a.log", "seq", "channel"),
            ("a.json", "seq", "topic"),
            ("a.parquet", "seq", "shard"),
        ],
    )
    def test_one_counter_that_runs_backwards(self, run, file, position, name):
        write(file, f"{position} {name}", ONE_COUNTER)
        code, lines = run(f"precede audit {file} --sequence {position}")
        assert code == 3 and lines[1].startswith(f"if `{position}` counts in the whole log:")
        assert run(read_command(lines[2]))[1][0].startswith(f"holds: `{position}` rises for each `{name}`,")
        code, lines = run(read_command(lines[1]))
        assert code == 12 and lines[0].endswith("1 regression in 6 records, compared in the whole log")

    def test_gaps_that_the_other_senders_fill(self, run):
        write("a.csv", "seq sender", [(number, ["bob", "ann"][number % 2]) for number in range(1, 6)])
        code, lines = run("precede audit a.csv --sequence seq --gaps")
        assert code == 3 and lines[1].startswith("if `seq` counts in the whole log:")
        assert [run(read_command(line))[0] for line in lines[1:3]] == [0, 12]

    @pytest.mark.parametrize(
        ("header", "rows", "options"),
        [
            ("seq source", sorted(ONE_COUNTER), {"sequence": "seq"}),
            ("seq source", ONE_COUNTER, {"sequence": "seq", "field": "sender=source"}),
            ("offset partition", ONE_COUNTER, {"sequence": "offset"}),
        ],
    )
    def test_no_question_if_the_answer_is_the_same_or_nothing_was_guessed(self, header, rows, options):
        write("a.csv", header, rows)
        report = audit("a.csv", **options).as_json()
        assert (report["verdict"], report["grouping"], report["alternative"]) == ("holds", header.split()[1:], None)


class TestSamples:
    @pytest.mark.slow
    @pytest.mark.parametrize("ending", ["ndjson", "json", "parquet"])
    def test_a_long_log_gets_the_same_commands(self, ending):
        write(f"a.{ending}", "symbol seq", interleave(MAX_ENTRIES))
        report = audit(f"a.{ending}", sequence="seq").as_json()
        assert report["readings"][0]["command"] == f"precede audit a.{ending} --sequence seq --key symbol"

    @pytest.mark.slow
    def test_a_field_that_explains_a_few_swaps_is_mentioned_with_its_sample(self):
        write("a.csv", "symbol seq", [("ab"[n % 2], n) for n in (1, 3, 2, *range(4, 2 * MAX_ENTRIES))])
        report, command = audit("a.csv", sequence="seq").as_json(), "precede audit a.csv --sequence seq --key symbol"
        assert report["exit_code"] == 12 and report["alternative"] == {
            "grouping": ["symbol"],
            "verdict": "holds",
            "sampled_records": 999,
            "command": command,
            "text": f"in the first 999 records, `seq` rises for each `symbol`; if that grouping is right: {command}",
        }

    @pytest.mark.parametrize(
        ("file", "header", "rows"),
        [
            ("a.csv", "symbol seq", interleave(3)),
            pytest.param("a.ndjson", "symbol seq", interleave(MAX_ENTRIES), marks=pytest.mark.slow),
            ("a.log", "seq channel", ONE_COUNTER),
        ],
    )
    def test_following_gives_the_same_advice(self, file, header, rows, monkeypatch):
        write(file, header, rows)
        whole = audit(file, sequence="seq").as_json()
        with open(file) as log:
            monkeypatch.setattr("sys.stdin", log)
            followed = audit("-", sequence="seq", follow=True).as_json()
        assert (followed["answer"], followed["grouping"]) == (whole["answer"], whole["grouping"])
        for one, other in zip(followed["readings"], whole["readings"], strict=True):
            assert one["command"].replace(" --follow", "").replace("audit -", f"audit {file}") == other["command"]
        assert followed["lines"][-2].endswith(followed["readings"][-1]["command"])

    def test_a_table_in_memory_gets_arguments_in_place_of_a_command(self):
        table = pa.table(list(zip(*interleave(3), strict=True)), names=["symbol", "seq"])
        assert audit(table, sequence="seq").as_json()["readings"][0]["command"] == "audit(..., key='symbol')"
        assert audit(table, sequence="seq", key="symbol")


class TestOneVerdict:
    def test_an_array_with_the_newest_first_is_sorted_by_its_times(self, run):
        payloads = [{"device": "m4", "count": 50 + n, "sentAt": f"2025-04-02T08:{n}1:09Z"} for n in (2, 1, 0)]
        write("a.json", "type payload", [("up", payload) for payload in payloads])
        code, lines = run("precede audit a.json --sequence payload.count --key payload.device")
        assert code == 3 and lines[1].endswith("--field time=payload.sentAt --order time")
        assert [run(read_command(line))[0] for line in lines[1:3]] == [0, 12]

    def test_without_times_the_records_must_be_saved_in_the_other_order(self, run):
        write("a.json", "seq", [(3,), (2,), (1,)])
        assert run("precede audit a.json --sequence seq")[1][1].endswith("save the records in the opposite order")
        write("a.json", "seq", [(1,), (2,), (3,)])
        assert run("precede audit a.json --sequence seq")[0] == 0

    @pytest.mark.parametrize("partitions", [[11], [11, 12]])
    def test_a_log_of_nothing_but_commits_asks_no_question(self, run, folder, partitions):
        def describe(event, offset):
            return [f"INFO {event}: TopicPartition{{topic=t,partition={p},offset={offset}}}\n" for p in partitions]

        events = [("Offsets committed", offset) for offset in (120, 141, 177, 203, 219)]
        events += [("Partitions assigned", -1001), ("Offsets committed", 260), ("Offsets committed", 219)]
        (folder / "a.log").write_text("".join(line for event in events for line in describe(*event)))
        for choice in ("", "--field text=", "--field 'group=(template)'"):
            assert run(f"precede audit a.log --sequence offset {choice}")[0] == 12

    def test_a_violation_in_text_is_not_followed_by_incomplete(self, run, folder):
        lines = [f"receive {client} key={key} value='x{key}'\n" for client in ("Alpha", "Beta") for key in (3, 4, 1, 5)]
        (folder / "a.log").write_text("".join(lines))
        code, lines = run("precede audit a.log --sequence key")
        assert code == 12 and not any("incomplete" in line or "depends on" in line for line in lines)

    def test_a_violation_still_names_the_records_that_were_not_compared(self, run):
        write("a.csv", "seq note", [(2, "a"), (1, "b"), ("?", "c")])
        code, lines = run("precede audit a.csv --sequence seq")
        assert code == 12 and lines[1].startswith("not fully checked: records whose field holds no position: 1")

    @pytest.mark.parametrize("rule", ["| --- | --- | --- |", "|:--|:-:|--:|", "|---|---|---"])
    def test_the_rule_of_a_markdown_table_is_no_record(self, folder, rule):
        rows = ["| begin | x | 11 |", "| commit | x | 18 |", "| begin | y | 12 |", "| commit | y | 19 |"]
        (folder / "a.md").write_text("\n".join(["| Record | Transaction | LSN |", rule, *rows, ""]))
        report = audit("a.md", sequence="LSN", key="Transaction").as_json()
        assert (report["verdict"], report["records"], report["not_compared"]) == ("holds", 4, {})
