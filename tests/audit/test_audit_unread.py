"""Nothing that could be a record is passed over, and the first advice reads most."""

import gzip
import json
import random

import pyarrow as pa
import pytest
from pyarrow import parquet

import precede
from precede.checker.audit.follow import stream
from precede.checker.cli import run
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.audit_comparison import assert_same, follow
from tests.common.support.platforms import split_command

OFFSET = {"sequence": "offset"}
STORED = OFFSET | {"deliver": "stored"}
SENDS = "node=a op=send id=m1|node=a op=send id=m2|node=a op=send id=m3|node=b op=deliver id=m1|node=b op=deliver id=m3"


def save(folder, files):
    """Write files, with "|" between the lines of each. Return the folder, or its only file."""
    for name, lines in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        text = (lines.replace("|", "\n") + "\n").encode()
        write_log(folder, gzip.compress(text) if name.endswith(".gz") else text, name)
    return folder if len(files) > 1 else folder / name


def follow_advice(result):
    """Return the exit code of each printed command."""
    lines = [str(line) for line in result.lines()]
    return [run(split_command(line.partition(": precede ")[2])) for line in lines if ": precede audit " in line]


def to_json(*rows):
    return "|".join(map(json.dumps, rows))


@pytest.mark.parametrize(
    ("files", "options"),
    [
        ({"xaa": "partition,offset,key|0,1,a|0,2,a|0,3,a", "xab": "0,5,a|0,4,a|0,6,a"}, OFFSET),
        (
            {"billing.log": "Processed offset=1|Processed offset=2", "mail.log": "Processed pos=2|Processed pos=1"},
            OFFSET,
        ),
        ({"a.ndjson": to_json({"offset": 1}, {"offset": 2}), "b.ndjson": to_json({"pos": 2}, {"pos": 1})}, OFFSET),
        ({"app.log": SENDS, "legacy.log": "c -> d x1|c -> d x2|d <- c x2|d <- c x1"}, {}),
        *(({"app.log": SENDS, name: "m2 taken|m1 taken"}, {}) for name in ("notes.log", "notes.txt", "license.log")),
    ],
)
def test_an_unread_file_is_shown_and_needs_the_command_without_it(tmp_path, files, options):
    result = precede.audit(save(tmp_path, files), **options)
    *_, (name, lines) = files.items()
    assert (result.exit_code, follow_advice(result)) == (3, [0])
    assert f"{name} begins with `{lines.partition('|')[0]}`" in result.json["readings"][0]["condition"]


TUPLES = OFFSET | {"parser": r"handled \('\w+', \d+, (?<offset>\d+)\)"}
SUSPECTS = [
    ("Stored offset=1|Stored offset=3|Restored offset=2|Stored offset=4", STORED, [12, 0]),
    ("Stored offset=1|Stored offset=2|Restored offset=1|Stored offset=4", STORED, [12, 0]),
    ("Stored offset=1|Stored offset=2|Restored offset=1|Restored offset=2|Stored offset=3", STORED, [12, 0]),
    ("Got offset=1|Got offset=3|ERROR stale offset=2|Got offset=4", OFFSET, [0]),
    ("Got offset=1|Got offset=2|Got pos=5|Got pos=4", OFFSET, [12, 0]),
    ("Got offset=1|Got offset=3|Replayed at last pos=2", OFFSET, [12, 0]),
    ("Processed offset=1|Processed offset=3|Processed record #2 from the retry queue", OFFSET, [12, 0]),
    (to_json(*({"offset": n} for n in (1, 2, 3)), {"kafka_offset": 5}, {"kafka_offset": 4}), OFFSET, [12, 0]),
    ("offset,key,pos|1,a,|3,a,|,a,2", OFFSET, [12, 0]),
    (
        to_json({"offset": 1, "key": "a"}, {"offset": 3, "key": "a"}, {"offset": 2, "k": "a"}),
        OFFSET | {"key": "key"},
        [0],
    ),
    (f"{SENDS}|b: caught up on m2", {}, [0]),
    ("Stored offset=1|Stored offset=3|Recovered after timeout offset=2", STORED, [12, 0]),
    ("Got key=a offset=1|Got key=a offset=3|Replayed k=a offset=2", OFFSET | {"key": "key"}, [0]),
    ("Got key=a offset=1|Got key=a offset=3|Replayed offset=2", OFFSET | {"key": "key"}, [0]),
    ("Got offset=1|Got offset=2|Got pos=5 status ok|Got pos=4 status ok", OFFSET, [12, 0]),
    (
        to_json(
            *({"service": "shop", "op": "send", "id": n} for n in (1, 2, 3)),
            *({"service": "mail", "op": "consume", "id": n} for n in (1, 3)),
            {"service": "mail", "text": "late", "ref": 2},
        ),
        {},
        [0],
    ),
    *(
        pytest.param(lines, options, [12, 0], marks=pytest.mark.slow)
        for lines, options in (
            ("handled ('t', 0, 1)|handled ('t', 0, 3)|handled late ('t', 0, 2)", TUPLES),
            ("handled ('t', 0, 1)|handled ('t', 0, 3)|replayed ('t', 0, 1)", TUPLES),
            ("Got offset=1|Got offset=3|Replayed offset=2", {"sequence": "n", "parser": r"Got offset=(?<n>\d+)"}),
        )
    ),
]


@pytest.mark.parametrize(("lines", "options", "codes"), SUSPECTS)
def test_a_line_that_could_be_a_record_is_shown_and_read_before_it_is_excluded(
    tmp_path, monkeypatch, lines, options, codes
):
    log = save(tmp_path, {"app.log": lines})
    for result in precede.audit(log, **options), follow(monkeypatch, log, **options):
        assert result.exit_code == 3 and "could be a record, but was not read: `" in result.json["answer"]
        assert follow_advice(result)[: len(codes)] == codes


def make_late(record, late, count=400):
    """Return lines with the positions from 1 on, in which the fifth from the end comes last, and as `late`."""
    return [*(record % n for n in range(1, count) if n != count - 5), late % (count - 5)]


@pytest.mark.slow
@pytest.mark.parametrize(
    "lines",
    [
        make_late('{"msg": "got", "offset": %d}', '{"msg": "late record %d applied"}', 8),
        make_late('{"msg": "got", "offset": %d}', '{"msg": "late record %d was applied"}'),
        make_late("Got partition=0 offset=%d", "Recovered from the buffer, position %d"),
        ["Got partition=1 offset=3", *make_late("Got partition=0 offset=%d", "Took #%d", 8)],
        [*(f"Stored offset={7 * n}" for n in range(300)), "Stored delayed record #2000 at last"],
        *(
            [f"{labels}Offset:10\tk\tv", f"{labels}Offset:30\tk\tv", f"{labels}Pos:20\tk\tv"]
            for labels in ("", "Partition:0\t", "CreateTime:1772618400000\tPartition:0\t")
        ),
    ],
    ids=["prose", "late prose", "late text", "two partitions", "sparse", "console", "partition", "time"],
)
def test_a_late_record_without_the_name_of_its_position_is_noticed_anywhere(tmp_path, monkeypatch, lines):
    log = save(tmp_path, {"app.log": "|".join(lines)})
    *earlier, last = log.read_bytes().splitlines(keepends=True)
    monkeypatch.setattr(stream, "stream_stdin", lambda: iter([b"".join(earlier), last]))
    assert [precede.audit(log, **OFFSET).exit_code, precede.audit(follow=True, **OFFSET).exit_code] == [3, 3]


JAVA_CLIENT = (
    "[Consumer clientId=c-1, groupId=g] Setting offset for partition orders-0 to the committed offset "
    "FetchPosition{offset=1, offsetEpoch=Optional.empty}"
)
BANNER = "Starting billing 2.4.1 with 2 workers|Listening port=2|Kafka version: 3.6.1"
JAVA = "java.io.IOException: reset by peer 2|\tat shop.Consumer.handleMessage(Consumer.java:2)"
PYTHON = 'Traceback (most recent call last):|  File "app.py", line 2, in consume|    handle(record, 2)|OSError: 2'


@pytest.mark.parametrize(
    ("lines", "options"),
    [
        (f"{BANNER}|Got offset=1|{JAVA}|Got offset=3|{BANNER}|{PYTHON}|Got offset=4", OFFSET),
        (
            "Got offset=1|Retrying in 2 seconds|Heartbeat uptime=30|Got offset=3|Got 2 records|Reconnect attempt=1",
            OFFSET,
        ),
        ("Got offset=1|ERROR Could not save offset=2|ERROR Boom at offset=3|Got offset=3", OFFSET),
        ("Received offset=1|Received offset=2|Stored offset=1|Stored offset=2|Committed offset=3", STORED),
        (to_json({"msg": "up", "workers": 2}, *({"msg": "got", "offset": n} for n in (1, 3)), {"msg": "bye"}), OFFSET),
        (to_json(*({"offset": n, "key": key} for n, key in ((1, "a"), (3, "a"), (2, None)))), OFFSET | {"key": "key"}),
        (f"{BANNER}|{SENDS}|{JAVA}|{PYTHON}", {}),
        ("|".join([JAVA_CLIENT, *(f"Processed topic=orders partition=0 offset={n}" for n in (1, 2, 3))]), OFFSET),
        (to_json(*({"pid": 7, "msg": "got", "offset": n} for n in (1, 2)), {"pid": 7, "msg": "ok", "ms": 2}), OFFSET),
        ("|".join([*(f"Got offset={n}" for n in range(0, 20, 2)), "The queue has depth 7 now"]), OFFSET),
    ],
)
def test_banners_and_stack_traces_are_harmless(tmp_path, monkeypatch, lines, options):
    log = save(tmp_path, {"app.log": lines})
    assert [one.exit_code for one in (precede.audit(log, **options), follow(monkeypatch, log, **options))] == [0, 0]


def save_rows_with_a_null(folder):
    parquet.write_table(pa.table({"offset": [1, 3, None], "pos": [None, None, 2]}), folder / "rows.parquet")
    return folder / "rows.parquet"


def test_a_row_of_a_table_has_the_shape_of_a_record(tmp_path):
    result = precede.audit(save_rows_with_a_null(tmp_path), **OFFSET)
    assert (result.exit_code, follow_advice(result)) == (3, [0])


def test_a_table_may_have_only_the_position(tmp_path):
    assert precede.audit(save(tmp_path, {"a.csv": "Offset|1|3|2"}), **OFFSET).exit_code == 12


# Layouts from public reports

TICDC = "offset={t} commitTs={n} append id={n}, value='v{n}'", "offset={t} commitTs={n} dropped as old row"
TIFLOW = (
    '[INFO] ["row stored"] [commitTs={n}] [partition=0]',
    '[WARN] ["row is older, skip it"] [commitTs={n}] [partition=0]',
)
BRIDGE = (
    "Received MQTT message on 'hall/set' with data '{{\"scene\":{}}}'",
    "MQTT publish: topic 'hall', payload '{{\"scene\":{}}}'",
)


@pytest.mark.parametrize(
    ("lines", "field", "excluded"),
    [
        *(
            ([forms[t == 2].format(t=80 + t, n=100 + n) for t, n in enumerate((0, 2, 1, 3))], "commitTs", 2)
            for forms in (TICDC, TIFLOW)
        ),
        ([*map(BRIDGE[0].format, (1, 2, 3, 4)), *map(BRIDGE[1].format, (1, 3, 2, 4))], "scene", 4),
    ],
)
def test_the_first_command_shows_the_fault_and_a_later_one_what_it_excludes(tmp_path, lines, field, excluded):
    result = precede.audit(save(tmp_path, {"app.log": "|".join(lines)}), sequence=field)
    codes = follow_advice(result)
    assert (result.exit_code, codes[0]) == (3, 12) and 0 in codes
    assert f"and none such as `{lines[excluded]}`: precede audit" in str(result)


def test_no_command_puts_the_files_of_two_pods_in_the_order_of_their_names(tmp_path):
    lines = [f"2026-03-04T10:00:0{second}Z Got offset={n}" for second, n in enumerate((1, 2, 4, 3, 5, 6))]
    save(tmp_path, {"mail-x2k4p.log": "|".join(lines[:3]), "mail-q8w7z.log": "|".join(lines[3:])})
    result = precede.audit(sorted(tmp_path.iterdir()), **OFFSET)
    assert result.json["alternative"] is None and follow_advice(result) == [12, 0]


# Containers

POD = "shop_mail-5c6d7f8b9-x2k4q_0f3c2a9e-1111-4222-8333-444455556666/mail"
ROTATED = f"{POD}/0.log.20260304-100003"


def cri(start, *texts):
    """Return a container's lines from the second `start` on. A text that ends in "..." is only a part."""
    tagged = (f"P {text[:-3]}" if text.endswith("...") else f"F {text}" for text in texts)
    return "|".join(f"2026-03-04T10:00:{start + n:02}.000000000Z stdout {text}" for n, text in enumerate(tagged))


CUT = {ROTATED: cri(1, "Got offset=1", "Got offset=3", "Got off..."), f"{POD}/0.log": cri(5, "set=2", "Got offset=4")}
UNCUT = cri(1, "Got offset=1", "Got offset=2")


@pytest.mark.parametrize(
    ("files", "code", "records"),
    [
        (CUT, 12, 4),
        ({f"{ROTATED}.gz": cri(1, "Got offset=1233", "Got offset=12..."), f"{POD}/0.log": cri(5, "34")}, 0, 2),
        ({ROTATED: cri(1, '{"offset": 1}', '{"offset": 3, "a": "b...'), f"{POD}/0.log": cri(5, 'c"}')}, 0, 2),
        ({ROTATED: UNCUT, f"{ROTATED}.gz": UNCUT, f"{POD}/0.log": cri(5, "Got offset=3")}, 0, 3),
        ({ROTATED: cri(3, "Got offset=1"), f"{ROTATED}.gz": UNCUT, f"{POD}/0.log": cri(5, "Got offset=3")}, 12, 4),
    ],
)
def test_rotation_neither_cuts_nor_doubles_a_record(tmp_path, files, code, records):
    report = precede.audit(save(tmp_path, files), **OFFSET).json
    assert (report["exit_code"], report["records"]) == (code, records)
    assert all(log["file"].startswith(str(tmp_path)) for log in report["logs"])


def test_a_line_without_its_last_part_is_named(tmp_path, monkeypatch):
    log = save(tmp_path, {"0.log": cri(1, "Got offset=11", "Got offset=13", "Got offset=1...")})
    for result in precede.audit(log, **OFFSET), follow(monkeypatch, log, **OFFSET):
        assert "line 3 could be a record, but was not read: `(cut by the container" in result.json["answer"]
        assert (result.exit_code, follow_advice(result)) == (3, [0])


@pytest.mark.parametrize(("late", "code"), [((3, 2), 12), ((2, 3), 0)])
@pytest.mark.parametrize(
    "names",
    [
        ("shop_shop-7d9f_1f3c2a9e/shop/0.log", f"{ROTATED}.gz", f"{POD}/0.log", f"{POD}/1.log"),
        ("shop-7d9f_shop_shop-" + "a" * 64 + ".log", *(f"mail-5c6d_shop_mail-{id * 64}.log" for id in "dbc")),
        ("{0}/{0}-json.log".format("a" * 64), *("{0}/{0}-json.log{1}".format("b" * 64, n) for n in (".2", ".1", ""))),
    ],
    ids=["pods", "containers", "docker"],
)
def test_a_container_stays_one_process_through_restarts_and_rotation(tmp_path, names, late, code):
    texts = [cri(1, *(f"op=send id=m{n}" for n in (1, 2, 3)))]
    texts += [cri(10 + at, f"op=consume id=m{n}") for at, n in enumerate((1, *late))]
    files = dict(zip(names, texts, strict=True)) | {f"{'b' * 64}/hostname": "bbb"}
    assert precede.audit(save(tmp_path, files)).exit_code == code


@pytest.mark.external
def test_spark_passes_over_no_more(spark, tmp_path):
    for number in 0, 7, 9, 10:
        lines, options, _ = SUSPECTS[number]
        assert assert_same(save(tmp_path, {f"{number}.log": lines}), spark, **options)["exit_code"] == 3
    assert assert_same(save_rows_with_a_null(tmp_path), spark, **OFFSET)["exit_code"] == 3
    assert assert_same(save(tmp_path / "cut", CUT), spark, **OFFSET)["exit_code"] == 12


# Random disguises of a fault

RENAMED = {"offset": ["pos", "kafka_offset", "n"], "key": ["k"], "partition": ["part"], "id": ["ref"], "op": ["what"]}
RENAMED |= {"service": ["owner"]}
WORDINGS = ["Replayed", "Late", "Took from the queue", "WARN older row, skipping", "ERROR stale"]


def generate_records(rng, is_faulty):
    """Return a consumer's records, the index of the late one, and the options."""
    start, count = rng.choice([1, 10, 5000]), rng.randint(4, 9)
    extra = rng.choice([{}, {"partition": 0}, {"partition": 0, "key": "k1"}, {"service": "mail-1"}])
    rows = [{"msg": "Processed", **extra, "offset": start + n} for n in range(count)]
    late = rng.randrange(2, count)
    if is_faulty:
        rows.insert(late, rows.pop(rng.randrange(1, late)))
    options = OFFSET | ({"key": "key"} if "key" in extra else {})
    return rows, late, options | rng.choice([{}, {"deliver": "processed"}])


def generate_events(rng, is_faulty):
    """Like `generate_records`, for sends and deliveries."""
    ids = [rng.choice(["m{}", "order-{}"]).format(n) if is_faulty else f"m{n}" for n in range(1, rng.randint(5, 8))]
    deliveries, late = [{"service": "mail-1", "op": "consume", "id": id} for id in ids], rng.randrange(2, len(ids))
    if is_faulty:
        deliveries.insert(late, deliveries.pop(rng.randrange(1, late)))
    return [*({"service": "shop", "op": "send", "id": id} for id in ids), *deliveries], len(ids) + late, {}


def disguise(rng, rows, late):
    """Rename a field or the consumer from some line on, and reword the late record."""
    name = rng.choice([None, *(name for name in rows[late] if name in RENAMED)])
    new, is_process = (
        rng.choice(RENAMED.get(name, [None])),
        name == "service" and rng.random() < 0.7,
    )
    process = rng.choice(["mail-2", "mail-x7k2p", "mailer"])
    if rng.random() < 0.7:
        rows[late] |= {"op": rng.choice(["replayed", "late"])} if "op" in rows[late] else {"msg": rng.choice(WORDINGS)}
    for row in rows[rng.randrange(max(1, late - 3), late + 1) :] if name else ():
        if not is_process:
            row[new] = row.pop(name)
        elif row["service"] != "shop":
            row["service"] = process


def save_in_pieces(rng, folder, rows):
    """Write the rows with rising times, in one notation, as a rotated log of one to three files."""
    is_json, lines = rng.random() < 0.5, []
    for second, row in enumerate(rows):
        time = f"2026-03-04T10:00:{second:02}Z"
        words = (value if name == "msg" else f"{name}={value}" for name, value in row.items())
        lines.append(json.dumps({"time": time, "level": "info"} | row) if is_json else " ".join([time, *words]))
    cuts = [0, *sorted(rng.sample(range(2, len(rows) - 1), rng.randint(0, 1 + (len(rows) > 4)))), len(rows)]
    names = ["app.log.2", "app.log.1", "app.log"][1 - len(cuts) :]
    files = {name: "|".join(lines[start:end]) for name, start, end in zip(names, cuts, cuts[1:], strict=False)}
    return save(folder, files), files


@pytest.mark.slow
@pytest.mark.parametrize("generate", [generate_records, generate_events])
def test_no_disguise_of_a_late_record_makes_a_faulty_log_hold(tmp_path, generate):
    for seed in range(150):
        rng, is_faulty = random.Random(seed), seed % 10 > 0
        rows, late, options = generate(rng, is_faulty)
        if is_faulty:
            disguise(rng, rows, late)
        logs, files = save_in_pieces(rng, tmp_path / str(seed), rows)
        try:
            code = precede.audit(logs, **options).exit_code
        except precede.PrecedeError:
            code = 2
        assert (code != 0) == is_faulty, f"seed {seed}, {options}: {json.dumps(files, indent=1)}"
