"""A verdict needs every plausible reading of processes, ordering groups and clocks to agree.

Each test lists the exit code of an audit, and then that of each command which it prints.
"""

import json
import shlex

import pytest

import precede
from precede.checker.cli import run
from precede.checker.support.errors import UsageError

KEY, SEQ, OFFSET = "--key key", "--sequence seq", "--sequence offset"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("precede.checker.audit.follow.stream.stream_file", lambda path: iter([path.read_bytes()]))
    return tmp_path


def write(text, name="log.csv"):
    with open(name, "w", encoding="utf-8") as file:
        file.write(text.replace("|", "\n") + "\n")
    return name


def report(command):
    run(["audit", *shlex.split(command), "--json", "report.json"])
    with open("report.json", encoding="utf-8") as file:
        return json.load(file)


def codes(command):
    first = report(command)
    return [first["exit_code"], *(run(shlex.split(one["command"])[1:]) for one in first["readings"])]


def events(text, process="pod", times=True):
    """Return a table of events such as "shop +x" (a send) and "mail x", all with one key and a second apart."""
    rows = [f"time,{process},op,id".split(",")]
    for time, (name, id) in enumerate(map(str.split, text.split(", ")), 1):
        rows.append([str(time), name, "send" if "+" in id else "consume", id.lstrip("+")])
    return "|".join(",".join(row[not times :]) for row in rows)


def with_key(table):
    header, *rows = table.split("|")
    return "|".join([f"{header},key", *(f"{row},k" for row in rows)])


OLD, NEW = "mail-5c6d7f8b9-x2k4q", "mail-5c6d7f8b9-p7w9z"
SENDS = "shop +x, shop +y, shop +z"
RESTART = f"{SENDS}, {OLD} x, {OLD} z, {NEW} y"
SHARED_WORK = f"{SENDS}, blue x, blue z, green y"
LEDGER = (
    "time,service,event,id,key|{},shop,send,m1,k|{},shop,send,m2,k|{},ledger-1,consume,m1,k|{},ledger-2,consume,m2,k"
)
LATE_SWAP = "|".join(f"{n},{'ab'[n % 2]}" for n in [*range(1, 1501), 1502, 1501])
CONSOLE = "|".join(f"Partition:0\tOffset:{{}}\t{key}\tv" for key in "abab")
TWO_PODS = "time,pod,partition,offset|1,mail-1,0,1|2,mail-1,0,2|3,mail-2,0,2|4,mail-2,0,3"
WORKERS = "time,pod,key,version|1.00,mail-1,k,{}|{},mail-2,k,{}"
LOGS = {
    "a restarted pod": (events(RESTART), "", [3, 0, 12]),
    "without times": (events(RESTART, times=False), "", [3, 0, 12]),
    "a healthy restart": (events(f"{SENDS}, {OLD} x, {OLD} y, {NEW} z"), "", [0]),
    "a rolling update": (events(f"{SENDS}, {OLD} x, {NEW} z, {OLD} y"), "", [3, 0, 12]),
    "a restarted sender": (events("shop-1 +w, shop-1 +x, shop-2 +y, mail w, mail y, mail x"), "", [3, 0, 12]),
    "a restart beside a replica": (
        events("s +v, s +w, s +x, s +y, s +z, s +u, s +t, mail-3 v, mail-1 w, mail-1 y, mail-2 x, mail-2 u, mail-3 t"),
        "",
        [3, 0, 12],
    ),
    "a new instance": (
        "service,pod,op,id|shop,s,send,x|shop,s,send,y|shop,s,send,z|mail,a,consume,x|mail,a,consume,z|mail,b,consume,y",
        "",
        [3, 0, 12],
    ),
    "replicas side by side": (events(f"shop +w, {SENDS}, mail-2 x, mail-1 w, mail-2 z, mail-1 y"), "", [0]),
    "subscribers": (events("shop +x, shop +y, mail-1 x, mail-1 y, mail-2 x, mail-2 y"), "", [0]),
    "consumers that may share keys": (with_key(events(SHARED_WORK, "service")), KEY, [3, 0, 12]),
    "that share them in order": (with_key(events(f"{SENDS}, blue x, blue y, green z", "service")), KEY, [0]),
    "two services without a key": (events(SHARED_WORK, "service"), "", [0]),
    "a pipeline": (with_key(events("a +x, a +y, b x, b +z, b y, b +w, c z, c w", times=False)), KEY, [0]),
    "a clock that is behind": (LEDGER.format(1, 1.001, 1.1, 1.07), KEY, [3, 12]),
    "a clock that is ahead": (LEDGER.format(1, 1.001, 1.1, 1.101), KEY, [3, 0]),
    "far enough apart": (LEDGER.format(1, 1.001, 1.1, 1.21), KEY, [0]),
    "far enough in reverse": (LEDGER.format(1, 1.001, 1.21, 1.1), KEY, [12]),
    "one counter": ("seq,source|1,web|2,app|4,web|3,app", SEQ, [3, 12, 0]),
    "its late fault": (f"seq,source|{LATE_SWAP}", SEQ, [3, 12, 0]),
    "across partitions": ("topic,shard,seq|t,0,1|t,1,3|t,0,2|t,1,4", SEQ, [3, 12, 12, 0]),
    "a counter for each source": ("seq,source|1,web|1,app|2,web|3,web|2,app", SEQ, [0]),
    "counters far apart": ("topic,seq|a,1|b,500|a,2|b,501", SEQ, [0]),
    "an unknown field": ("symbol,seq|AAA,501|BBB,40|AAA,502|BBB,41", SEQ, [3, 0, 12]),
    "swapped offsets": ("key,offset|a,1|b,3|a,2|b,4", OFFSET, [12]),
    "two topics on a console": (CONSOLE.format(50, 7, 51, 8), OFFSET, [3, 0, 12]),
    "with the same keys": (CONSOLE.format(50, 51, 7, 8), OFFSET, [3, 12]),
    "one topic on a console": (CONSOLE.format(50, 52, 51, 53), OFFSET, [12]),
    "a rebalance": (TWO_PODS, OFFSET, [3, 12, 0]),
    "replicas that each get all": ("seq,service|1,web-1|2,web-1|1,web-2|2,web-2", SEQ, [3, 12, 0]),
    "whose repeats are allowed": (TWO_PODS, f"{OFFSET} --allow-repeats", [0]),
    "guessed consumers": ("node,seq|a,1|b,3|a,2|b,4", SEQ, [3, 12, 0]),
    "versions across topics": ("topic,key,seq|a,k,1|a,k,3|b,k,2", f"{SEQ} {KEY}", [3, 12, 0]),
    "close versions": (WORKERS.format(1, 1.05, 2), f"--sequence version {KEY}", [3, 0]),
    "close versions in reverse": (WORKERS.format(2, 1.05, 1), f"--sequence version {KEY}", [3, 12]),
    "distant versions": (WORKERS.format(2, 1.5, 1), f"--sequence version {KEY}", [12]),
}


@pytest.mark.parametrize("follow", ["", "--follow"])
@pytest.mark.parametrize("name", [pytest.param(one, marks=[pytest.mark.slow] * ("late" in one)) for one in LOGS])
def test_readings_that_disagree_get_a_command_each(name, follow):
    text, options, expected = LOGS[name]
    assert codes(f"{write(text)} {options} {follow}") == expected


@pytest.mark.external
@pytest.mark.parametrize("name", ["a new instance", "one counter", "close versions in reverse"])
def test_spark_tries_the_same_readings(spark, name):
    text, options, _ = LOGS[name]
    words = options.replace("--", "").split()
    keywords = dict(zip(words[::2], words[1::2], strict=True))
    local, remote = (precede.audit(write(text), spark=one, **keywords).as_json() for one in (None, spark))
    assert (remote["exit_code"], remote["answer"], remote["readings"]) == (3, local["answer"], local["readings"])


@pytest.mark.external
def test_spark_notices_times_with_and_without_a_zone(spark):
    write("time,seq|2026-03-04T11:00:00,3|2026-03-04T10:00:01Z,1|2026-03-04T10:00:02Z,2")
    assert (
        "some times have a zone" in precede.audit("log.csv", sequence="seq", order="time", spark=spark).json["answer"]
    )


def write_files(text, times=True):
    """Write the `events` of each process to a file of its name, without that field."""
    header, *rows = (row.split(",") for row in events(text).split("|"))
    for name in {row[1] for row in rows}:
        own = [header, *(row for row in rows if row[1] == name)]
        write("|".join(",".join([*row[:1] * times, *row[2:]]) for row in own), f"{name}.csv")
    return " ".join(sorted({f"{row[1]}.csv" for row in rows}))


BILLING = "shop +a, shop +b, take a, take b, give +i, "


@pytest.mark.parametrize(("times", "expected"), [(True, [3, 0, 12, 12]), (False, [3, 0, 12])])
def test_a_file_that_only_sends_beside_one_that_only_consumes(times, expected):
    assert codes(write_files(BILLING + "mail i, mail a, mail b", times)) == expected
    assert codes(write_files(BILLING + "mail a, mail b, mail i", times)) == [0]


def test_a_process_is_named_by_its_files_or_by_its_names():
    assert codes(write_files(BILLING + "mail i, mail a, mail b") + " --process billing=take.csv,give.csv") == [12]
    assert codes(f"{write(events(RESTART))} --process 'mail=mail-*'") == [12]
    with pytest.raises(UsageError, match="mial-\\* matches none of the processes, such as mail-5c6d"):
        precede.audit("log.csv", process="mail=mial-*")


def test_too_many_readings_are_not_tried():
    text = ", ".join([*(f"{name}x +{name}" for name in "abcdefg"), *(f"{name}y {name}" for name in "abcdefg")])
    assert codes(write_files(f"ax +z, ay z, {text}")) == [3, 0]


@pytest.mark.slow
@pytest.mark.parametrize(("last", "expected"), [(2, [3, 0, 12]), (0, [12])])
def test_a_further_key_is_tried_on_the_whole_log(last, expected):
    rows = [*(f"AAA,{5000 + n}" for n in range(1200)), "BBB,1", f"BBB,{last}"]
    assert codes(f"{write('|'.join(['symbol,seq', *rows]))} {SEQ}") == expected


@pytest.mark.parametrize(
    ("times", "cause"),
    [
        (["3/14/2026 10:00"] * 4, "the times are not precise enough"),
        (
            [f"2026-03-04T{time}" for time in ("10:00:00Z", "10:00:01Z", "11:00:02", "10:00:03Z")],
            "some times have a zone",
        ),
        ([f"4. März 2026 10:00:0{n}" for n in range(4)], "cannot be read (lines 2, 3, 4, 5), such as `4. März"),
    ],
)
@pytest.mark.parametrize("skew", ["", "--skew 0"])
def test_times_that_order_nothing_are_named(times, cause, skew):
    printed = report(f"{write(LEDGER.format(*times))} {KEY} {skew}")
    assert (printed["exit_code"], printed["readings"]) == (3, []) and cause in printed["answer"]
    assert codes(f"log.csv {KEY} --field time= --order lines") == [0]


def test_times_with_and_without_a_zone_do_not_sort_records(folder):
    write("time,seq|2026-03-04T11:00:00,3|2026-03-04T10:00:01Z,1|2026-03-04T10:00:02Z,2")
    assert "some times have a zone" in report(f"log.csv {SEQ} --order time")["answer"]
    write("time,seq|2026-03-04T11:00:00+01:00,1|2026-03-04T10:00:01Z,2")
    assert codes(f"log.csv {SEQ} --order time") == [0]


def test_zones_do_not_matter_where_no_times_are_compared():
    write("time,node,op,id|10:00:00Z,a,send,x|10:00:01Z,a,send,y|11:00:02,b,consume,x|11:00:03,b,consume,y")
    assert codes("log.csv") == [0]


def test_no_violation_can_show_in_vector_clocks_alone():
    write('a {"a":1}|first|a {"a":2}|second|b {"a":2,"b":1}|second taken|b {"a":2,"b":2}|first taken', "a.log")
    printed = report("a.log")
    assert printed["exit_code"] == 3 and "no violation can show in vector clocks alone" in printed["answer"]


def test_following_compares_the_keys_and_the_times_too():
    assert codes(
        write(with_key(events(f"shop +w, {SENDS}, mail-2 x, mail-1 w, mail-2 z, mail-1 y"))) + " --follow"
    ) == [3]
    write("time,node,op,id|1,a,send,x|2,a,send,y|4,b,consume,x|3,b,consume,y")
    assert codes("log.csv --follow") == [3, 12, 0]


def test_a_restart_is_noticed_although_it_has_left_the_window():
    later = ", ".join(f"shop +m{n}, {NEW} m{n}" for n in range(30))
    assert codes(f"{write(events(f'{RESTART}, {later}'))} --follow --window 8") == [3, 0, 12]
