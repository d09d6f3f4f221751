"""Ordinary folders of logs get the verdict of the single file, and a verdict says what it assumed or left out."""

import gzip
import json
import shlex

import pytest

import precede
from precede.checker.audit import file_readings
from precede.checker.cli import run
from precede.checker.support.errors import UsageError

GC_LOG = "[0.004s][info][gc] Using G1\n"


def shop(is_faulty=False, run="", day=10):
    """Return the events of three days. In a faulty log, the board gets the second bill a day before its order."""
    rows = []
    for n in range(3):
        steps = ["web send order", "till deliver order", "till send bill", "board deliver order", "board deliver bill"]
        for second, (service, op, topic) in enumerate(map(str.split, steps)):
            is_late = is_faulty and n == 1 and second == 3
            time = f"2026-03-{day + n + is_late}T{'07' if is_late else '08'}:00:0{second}"
            rows.append({"time": time, "service": service, "op": op, "topic": topic, "id": f"{topic}-{run}{n}"})
    return sorted(rows, key=lambda row: row["time"])


def write(folder, rows, pattern, without=()):
    """Spread rows over files. Beside their fields, `pattern` may use `day`, `restart` and `rotation`."""
    for row in rows:
        is_last = row["time"] >= "2026-03-12"
        restart = int(is_last and row["service"] == "board")
        name = pattern.format(day=row["time"][:10], restart=restart, rotation="" if is_last else ".1", **row)
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        with open(folder / name, "a") as file:
            print(json.dumps({key: value for key, value in row.items() if key not in without}), file=file)
    return folder


def follow(result):
    """Return the exit code of each printed command by its condition. None of them may ask again."""
    codes = {}
    for reading in result.json["readings"]:
        assert reading["command"] in str(result)
        codes[reading["condition"]] = run(shlex.split(reading["command"])[1:])
    return codes


@pytest.mark.slow
@pytest.mark.parametrize(
    "pattern",
    [
        "{service}/{day}.log",
        "{day}/{service}.log",
        "{service}/{topic}.log",
        "{service}/{op}.log",
        "{service}-{op}.log",
    ],
)
def test_paths_that_name_processes_in_several_ways_need_at_most_one_round(tmp_path, pattern, capsys):
    assert precede.audit(write(tmp_path / "ok", shop(), pattern, ["service"])).holds
    result = precede.audit(write(tmp_path / "bad", shop(True), pattern, ["service"]))
    codes = follow(result)
    assert result.exit_code == 3 and codes["each file is a process"] == 0 and set(codes.values()) == {0, 12}
    assert "precede audit" not in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pattern", "without"),
    [
        ("ns_{service}-7d9f_0a1b/{service}/0.log", []),
        ("ns_{service}-7d9f_0a1b/{service}/0.log", ["service"]),
        ("{op}.log", []),
        ("{service}/app.log{rotation}", ["service"]),
    ],
)
def test_files_whose_receipts_would_lack_their_sends_are_one_run(tmp_path, pattern, without):
    assert precede.audit(write(tmp_path / "ok", shop(), pattern, without)).exit_code == 0
    assert precede.audit(write(tmp_path / "bad", shop(True), pattern, without)).exit_code == 12


def test_a_compressed_file_is_joined_with_plain_ones(tmp_path):
    board = write(tmp_path, shop(True), "{service}.log") / "board.log"
    board.with_suffix(".log.gz").write_bytes(gzip.compress(board.read_bytes()))
    board.unlink()
    assert precede.audit(tmp_path).exit_code == 12


def test_such_files_are_not_merged_against_their_times(tmp_path):
    rows = shop()
    rows[3], rows[4] = rows[4], rows[3]
    assert list(follow(precede.audit(write(tmp_path, rows, "{op}.log"))).values()) == [0, 12]


def test_separate_runs_are_not_offered_if_receipts_would_lack_their_sends(tmp_path):
    result = precede.audit(write(tmp_path, shop(), "{op}.log", ["time"]))
    assert result.exit_code == 3 and "--separate" not in str(result)


def test_untimed_runs_with_their_own_ids_hold_in_any_order(tmp_path):
    for name in "ab":
        write(tmp_path / name, shop(run=name), "{service}.log", ["time"])
    result = precede.audit(tmp_path)
    assert (result.exit_code, result.json["executions_total"]) == (0, 2)


@pytest.mark.slow
@pytest.mark.parametrize("is_stored", [False, True])
def test_the_only_naming_that_fits_gives_the_verdict(tmp_path, is_stored):
    for name in "ab":  # as six processes, they would send each id twice
        write(tmp_path / "logs" / name, shop(), "{service}.log", ["service"])
    report = precede.audit(tmp_path / "logs", out=tmp_path / "out" if is_stored else None).json
    assert (report["exit_code"], [one["processes"] for one in report["executions"]]) == (0, [3, 3])
    assert "only one reading fits: names such as `board` are the processes" in report["notes"]


def test_two_senders_are_not_joined_because_they_use_the_same_ids(tmp_path):
    rows = [row for row in shop() if row["topic"] == "order" and row["service"] != "till"]
    rows += [row | {"service": "kiosk"} for row in rows if row["op"] == "send"]
    assert precede.audit(write(tmp_path, rows, "{service}/{op}.log", ["service"])).exit_code == 3


def test_too_many_readings_are_not_tried(tmp_path, monkeypatch):
    monkeypatch.setattr(file_readings, "MAX_READINGS", 1)
    report = precede.audit(write(tmp_path, shop(), "{day}/{service}.log", ["service"])).json
    assert (report["exit_code"], len(report["readings"])) == (3, 2)


@pytest.mark.parametrize("files", ["producer.log,consumer.log", "*er.log"])
def test_the_user_can_say_which_files_are_one_process(tmp_path, files):
    names = {("till", "send"): "producer", ("till", "deliver"): "consumer"}
    rows = [row | {"service": names.get((row["service"], row["op"]), row["service"])} for row in shop(True)]
    assert precede.audit(write(tmp_path, rows, "{service}.log", ["service"])).exit_code == 3
    assert "till had seen" in precede.audit(tmp_path, process={"till": files}).json["answer"]


def test_stated_files_overrule_a_field_that_the_user_disowns(tmp_path):
    write(tmp_path, shop(True), "{service}.log")
    assert "desk had seen" in precede.audit(tmp_path, process="desk=till.log", field="process=").json["answer"]


@pytest.mark.parametrize(
    ("options", "without", "message"),
    [
        ({"process": "web.log"}, ["service"], "write NAME=FILE,FILE"),
        ({"process": "a=wbe.log"}, ["service"], "wbe.log matches none of the files"),
        ({"process": ["a=web.log", "b=w*"]}, ["service"], "to both a and b"),
        ({"process": "a=web.log"}, [], "to join files, give --field process= too"),
        ({"process": "a=web.log", "sequence": "id"}, [], "either `each` or `service`"),
    ],
)
def test_a_mistaken_process_is_refused(tmp_path, options, without, message):
    with pytest.raises(UsageError, match=message):
        precede.audit(write(tmp_path, shop(), "{service}.log", without), **options)


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("gc.log", GC_LOG.encode()),
        ("redis.log", b"1:M 14 Mar 2026 * Warning: the bill of materials is out of date\n"),
        ("config.json", b'{\n  "nodes": 3\n}\n'),
        ("hosts.txt", b"1 localhost 11001\n2 localhost 11002\n"),
        ("more/mail.log", b"<<ORDER_1>> !!\n"),
        ("mail.json", b'{"about": "bill-2"}\n'),
        ("core", b"\0\1\2"),
        ("web.log.1", b"<<order-0815>> !!\n"),
    ],
)
def test_an_unread_file_gets_the_command_without_it(tmp_path, name, content):
    (write(tmp_path, shop(), "{service}.log") / name).parent.mkdir(exist_ok=True)
    (tmp_path / name).write_bytes(content)
    result = precede.audit(tmp_path)
    [(condition, code)] = follow(result).items()
    assert (result.exit_code, code) == (3, 0) and condition.startswith(f"{name.rpartition('/')[2]} is no log")


def write_offsets(path, offsets, seconds=0):
    lines = (f"2026-03-14 09:{n:02}:{seconds:02} INFO Processed offset={one}\n" for n, one in enumerate(offsets))
    path.write_text("".join(lines))


def test_so_does_a_file_without_the_sequence(tmp_path):
    write_offsets(tmp_path / "app.log", range(5))
    (tmp_path / "gc.log").write_text(GC_LOG)
    result = precede.audit(tmp_path, sequence="offset")
    assert (result.exit_code, [*follow(result).values()]) == (3, [0])


def test_a_fault_of_one_among_several_consumers_is_one_in_either_reading(tmp_path):
    write_offsets(tmp_path / "billing.log", [1, 2, 3, 4])
    write_offsets(tmp_path / "search.log", [1, 3, 2, 4], seconds=1)
    answer = precede.audit(tmp_path, sequence="offset").json["answer"]
    assert answer.startswith("violated: the consumer of search.log got offset 2 after 3")


def test_order_lines_is_not_advised_for_a_folder_that_it_cannot_order(tmp_path):
    for name in "client.txt", "server.txt":
        (tmp_path / name).write_text("".join(f"callNum: {n}\n" for n in range(3, 9)))
    result = precede.audit(tmp_path, sequence="callNum")
    assert result.json["alternative"] is None and list(follow(result).values()) == [12, 0]


ALL_PARTITIONS = r"(?<host>\w+) Processed partition=(?<partition>\d+) offset=(?<offset>\d+)"
ONE_PARTITION = r"Processed partition=0 offset=(?<offset>\d+)"
SELECTIONS = [{"deliver": "processed"}, pytest.param({"parser": ALL_PARTITIONS}, marks=pytest.mark.slow)]


def write_partitions(folder, *others):
    lines = [f"Processed partition={partition} offset={n}" for n in (10, 11, 12, 14) for partition in (0, 1)]
    (folder / "app.log").write_text("".join(f"till {line}\n" for line in [*lines[:5], *others, *lines[5:]]))
    return folder / "app.log"


@pytest.mark.parametrize("selection", SELECTIONS)
def test_one_command_excludes_all_lines_that_only_mention_a_position(tmp_path, selection):
    log = write_partitions(
        tmp_path,
        "Seeking to offset 10 for partition 0",
        "Consumer lag partition=0 offset=14",
        "High watermark partition=0 offset=99",
        "Skipping tombstone partition=0 offset=13",
        "GET /orders?limit=50&offset=0 200",
        "ERROR Giving up partition=0 offset=13",
        "Published partition=0 offset=13",
    )
    result = precede.audit(log, sequence="offset", **selection)
    assert (result.exit_code, len(result.json["doubts"])) == (3, 6)
    assert follow(result)["lines such as `till Seeking to offset 10 for partition 0` are no records"] == 0


@pytest.mark.slow
def test_the_partitions_that_a_parser_leaves_out_can_be_excluded(tmp_path):
    result = precede.audit(
        write_partitions(tmp_path, "Processed partition=2 offset=7"), sequence="offset", parser=ONE_PARTITION
    )
    assert (result.exit_code, [*follow(result).values()]) == (3, [0])


@pytest.mark.slow
def test_the_restart_number_of_a_container_is_not_offered_as_its_process(tmp_path):
    pods = write(tmp_path / "pods", shop(True), "ns_{service}-7d9f_0a1b/{service}/{restart}.log", ["service"])
    assert precede.audit(pods).exit_code == 12
    rows = [row | {"node": ["web", "till", "board"].index(row["service"])} for row in shop(True)]
    nodes = write(tmp_path / "nodes", rows, "{day}/{node}.log", ["service", "node"])
    assert set(follow(precede.audit(nodes)).values()) == {0, 12}
