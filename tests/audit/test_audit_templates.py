"""`audit --sequence` gives a verdict on a text only if every reading of its templates gives it."""

import random
from functools import partial
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from tests.common.fixtures.audit_logs import write_log
from tests.common.support.audit_comparison import assert_same, follow
from tests.common.support.platforms import split_command

CASES = Path(__file__).parents[1] / "cases" / "logs" / "templates"
VERDICTS = {
    "marked-duplicates.log": ({"sequence": "count"}, 3),
    "two-consumers.log": ({"sequence": "offset"}, 3),
    "version-arrow.log": ({"sequence": "version", "key": "cart"}, 3),
    "assigned.log": ({"sequence": "offset"}, 3),
    "assigned-and-finished.log": ({"sequence": "job", "deliver": "assigned", "other": "finished"}, 0),
    "key-with-spaces.log": ({"sequence": "seq", "key": "key"}, 3),
    "two-workers.log": ({"sequence": "seq"}, 3),
    "prefix.csv": ({"sequence": "id"}, 3),
    "two-counters.csv": ({"sequence": "seq"}, 3),
    "two-counters.log": ({"sequence": "seq"}, 3),
}


@pytest.mark.parametrize("name", VERDICTS)
def test_a_log_whose_words_once_gave_a_false_verdict(monkeypatch, name):
    options, code = VERDICTS[name]
    assert precede.audit(CASES / name, **options).exit_code == code
    assert follow(monkeypatch, CASES / name, **options).exit_code == code


@pytest.mark.parametrize(
    ("name", "options", "codes"),
    [
        ("marked-duplicates.log", "--sequence count", [12, 0, 0, 0]),
        ("two-consumers.log", "--sequence offset --deliver received", [12, 0, 0, 0]),
        ("assigned.log", "--sequence offset --allow-repeats", [12, 0, 0]),
        ("two-workers.log", "--sequence seq", [12, 0]),
    ],
)
def test_each_printed_command_gives_a_verdict(capsys, name, options, codes):
    assert run(["audit", str(CASES / name), *options.split()]) == 3
    lines = capsys.readouterr().out.splitlines()
    commands = [split_command(line.partition(": precede ")[2]) for line in lines if ": precede audit " in line]
    assert [run(command) for command in commands] == codes


def test_each_template_has_its_count_an_example_and_its_own_result(tmp_path):
    log = write_log(tmp_path, "Stored seq=1\nProbed seq=9\nStored seq=2\nProbed seq=8\nStored seq=3\n")
    lines = [str(line).strip() for line in precede.audit(log, sequence="seq").lines() if "precede" not in str(line)]
    assert lines[2:7] == [
        "2 templates in lines 1 to 5",
        "1. 2 lines, such as: Probed seq=9",
        "alone: 8 after 9 (lines 2 and 4)",
        "2. 3 lines, such as: Stored seq=1",
        "alone: rises",
    ]


@pytest.mark.parametrize("sign", [" -> ", "->", " => ", " \u2192 ", " to "])
def test_two_numbers_are_no_position_until_the_users_parser_takes_one(tmp_path, sign):
    log = write_log(tmp_path, "".join(f"Applied version: {a}{sign}{b}\n" for a, b in ((3, 4), (4, 5), (5, 3))))
    found = precede.audit(log, sequence="version").as_json()
    assert found["exit_code"] == 3 and "has two numbers" in found["answer"]
    assert found["logs"][0]["first_record"]["parser"] is None
    again = precede.audit(log, sequence="version", parser=r"(?<version>\d+)$").as_json()
    assert [(one["value"], one["other_value"]) for one in again["findings"]] == [("3", "5")]


@pytest.mark.parametrize(("values", "code"), [("a-2 b-1 a-1", 12), ("v2 1", 12), ("B/1 A/2", 12), ("b-2 a-1 b-3", 3)])
def test_a_prefix_names_a_stream_unless_it_is_a_notation(tmp_path, values, code):
    log = write_log(tmp_path, "seq,x\n" + "".join(f"{value},x\n" for value in values.split()))
    assert precede.audit(log, sequence="seq").exit_code == code


@pytest.mark.parametrize(
    ("times", "positions", "code"),
    [("23:59:50 00:00:01", (1, 2), 3), ("23:59:50 00:00:01", (2, 1), 3), ("10:00:02 10:00:01", (1, 2), 12)],
)
def test_times_that_may_pass_midnight_order_nothing(tmp_path, times, positions, code):
    log = write_log(tmp_path, "".join(map("{} INFO Got seq={}\n".format, times.split(), positions)))
    found = precede.audit(log, sequence="seq", order="time").as_json()
    assert (found["exit_code"], found["not_compared"]) == (code, {})


def test_a_duration_called_time_does_not_order_the_lines(tmp_path):
    log = write_log(tmp_path, "".join(f"64 bytes from a: seq={n} ttl=64 time={9 - n}.5 ms\n" for n in range(3)))
    assert precede.audit(log, sequence="seq").exit_code == 0


@pytest.mark.parametrize(
    ("values", "gaps", "shared", "apart"),
    [
        ("INV-1 CRN-2 INV-5 CRN-3 CRN-4 INV-6", False, 12, 0),
        ("INV-1 CRN-2 INV-3 CRN-4 INV-5", True, 0, 12),
        ("a7 a8 b0 b1 a9 b2", False, 12, 0),
    ],
)
def test_several_prefixes_have_no_verdict_until_a_parser_says_how_they_count(
    tmp_path, monkeypatch, values, gaps, shared, apart
):
    log = write_log(tmp_path, "id,x\n" + "".join(f"{value},x\n" for value in values.split()))
    found = precede.audit(log, sequence="id", gaps=gaps).as_json()
    assert (found["exit_code"], found["not_compared"]) == (3, {}) and "(?<channel>...)" in found["answer"]
    assert follow(monkeypatch, log, sequence="id", gaps=gaps).exit_code == 3
    for parser, code in (r"(?<id>\d+),", shared), (r"(?<channel>[A-Za-z]+)-?(?<id>\d+),", apart):
        assert precede.audit(log, sequence="id", gaps=gaps, parser=parser).exit_code == code


def write_table(folder, rows):
    return write_log(folder, "id,key\n" + "".join(f"{row}\n" for row in rows.split()))


PREFIXES = [
    ("a-1,x b-1,y a-2,x b-2,y", {"key": "key"}, 0),
    ("a-1,x b-1,y a-2,x b-2,y", {"key": "key", "gaps": True}, 0),
    ("a-1,x b-1,y a-3,x b-2,y", {"key": "key", "gaps": True}, 12),
    ("a-1,x b-1,y a-2,x b-2,y b-1,x", {"key": "key"}, 3),
    ("1,x 2,x b-1,x", {}, 3),
    ("a-1,x b-2,x a-3,x", {}, 0),
    ("a-1,x a-2,x b-3,x b-4,x", {"gaps": True}, 0),
    ("a-1,x a-2,x b-5,x b-6,x", {"gaps": True}, 3),
    ("a-1,x b-2,x a-4,x", {"gaps": True}, 12),
]


@pytest.mark.parametrize(("rows", "options", "code"), PREFIXES)
def test_prefixes_matter_only_where_one_stream_has_several_that_disagree(tmp_path, monkeypatch, rows, options, code):
    found = precede.audit(write_table(tmp_path, rows), sequence="id", **options).as_json()
    followed = follow(monkeypatch, write_table(tmp_path, rows), sequence="id", **options).as_json()
    assert (found["exit_code"], "several prefixes" in found["answer"]) == (code, code == 3)
    assert followed["answer"] == found["answer"]


def write_workers(folder, lines):
    return write_log(folder, "".join(f"[worker-{worker}] Got seq={n}\n" for worker, n in lines.split()))


WORKERS = [("11 22 13 24", 3), ("11 12 25 26", 3), ("11 22 14 25", 12), ("11 12 23 24", 0), ("11 12 23 34", 3)]
"""Each line's worker and position, and the exit code with --gaps."""


@pytest.mark.parametrize(("lines", "code"), WORKERS)
def test_a_verdict_on_gaps_holds_however_the_workers_are_grouped(tmp_path, monkeypatch, lines, code):
    log = write_workers(tmp_path, lines)
    for found in precede.audit(log, sequence="seq", gaps=True), follow(monkeypatch, log, sequence="seq", gaps=True):
        assert (found.exit_code, bool(found.as_json()["templates"])) == (code, code == 3)


@pytest.mark.parametrize(
    ("lines", "code"),
    [
        ("Got 1|Got 2|Backlog ends at 9", 3),
        ("Got 1|Got 2|Backlog ends at 5|Backlog ends at 9", 3),
        ("Got 1|Got 3|Backlog ends at 9", 12),
        ("Got 1|Skipped 2|Got 3", 3),
        ("Got 1|Got 2|Skipped 3", 0),
        ("Got 1|Processing 1|Processing 2|Got 3|Processing 3", 3),
        ("Got 1|Nearly done 1|Got 2|Nearly done 2|Got 4", 3),
    ],
)
def test_a_verdict_on_gaps_holds_whichever_templates_count(tmp_path, monkeypatch, lines, code):
    log = write_log(tmp_path, "".join(f"{line[:-1]}seq={line[-1]}\n" for line in lines.split("|")))
    assert precede.audit(log, sequence="seq", gaps=True).exit_code == code
    assert follow(monkeypatch, log, sequence="seq", gaps=True).exit_code == code


def test_too_many_extents_leave_the_gaps_open(tmp_path, monkeypatch):
    for module in ("query", "monitor", "outcome"):
        monkeypatch.setattr(f"precede.checker.audit.sequences.{module}.MAX_EXTENTS", 2)
    log = write_workers(tmp_path, "11 12 23 34")
    assert precede.audit(log, sequence="seq", gaps=True).exit_code == 3
    assert follow(monkeypatch, log, sequence="seq", gaps=True).exit_code == 3


def test_json_and_follow_have_the_templates(tmp_path, monkeypatch):
    log = write_log(tmp_path, "Stored seq=1\nProbed seq=2\nStored seq=3\nProbed seq=4\nProbed seq=5\n")
    whole = precede.audit(log, sequence="seq", gaps=True).as_json()["templates"]
    assert [(one["number"], one["lines"], one["example"], one["alone"]) for one in whole["items"]] == [
        (1, 3, "Probed seq=2", "a gap between 2 and 4"),
        (2, 2, "Stored seq=1", "a gap between 1 and 3"),
    ]
    commands = (whole["items"][0]["command"], whole["as_one_stream"], whole["as_separate_streams"])
    assert [run(split_command(command)[1:]) for command in commands] == [12, 0, 12]
    followed = follow(monkeypatch, log, sequence="seq", gaps=True).as_json()
    assert str(followed["templates"]).replace(" --follow", "") == str(whole) != str(followed["templates"])
    assert "  2. 2 lines, such as: Stored seq=1" in followed["lines"] and followed["answer"].startswith("incomplete")
    assert run(split_command(followed["templates"]["as_one_stream"])[1:]) == 0
    assert precede.audit(log, sequence="seq").as_json()["templates"] is None


def test_rotated_files_that_pass_midnight_need_the_order_of_the_lines():
    found = precede.audit(CASES / "indexed", sequence="seq", order="time")
    assert found.exit_code == 3 and "may pass midnight" in str(found)
    files = [CASES / "indexed" / name for name in ("app.log.1", "app.log")]
    assert precede.audit(files, sequence="seq", order="lines").exit_code == 0


@pytest.mark.external
def test_spark_agrees(spark):
    for name in ("two-workers.log", "prefix.csv"):
        options, code = VERDICTS[name]
        assert assert_same(CASES / name, spark, **options)["exit_code"] == code
    assert assert_same(CASES / "indexed", spark, sequence="seq", order="time")["exit_code"] == 3


@pytest.mark.external
def test_spark_agrees_on_prefixes_and_gaps(tmp_path, spark):
    for rows, options, code in (PREFIXES[index] for index in (1, 3, 7, 8)):
        assert assert_same(write_table(tmp_path, rows), spark, sequence="id", **options)["exit_code"] == code
    for lines, code in WORKERS[0], WORKERS[2]:
        assert assert_same(write_workers(tmp_path, lines), spark, sequence="seq", gaps=True)["exit_code"] == code


def invent_word(rng):
    return "".join(rng.choice("bdgkmvz") + rng.choice("aeiou") for _ in range(3))


def choose_wording(rng):
    verb = rng.choice(["Processed", "Received", f"{invent_word(rng).title()}ed"])
    field = "{{}} " + invent_word(rng) + "={word}"
    return verb, rng.choice(["{word} {{}}", "[{word}] {{}}", "[node-{n}] {{}}", field, "{{}} #{n}"])


def generate_log(rng):
    """Return a log with invented words, and whether some stream takes a message late or twice."""
    invent, (verb, form) = partial(invent_word, rng), choose_wording(rng)
    stage, failure, remark = (rng.choice([None, None, f"{invent()} {invent()}"]) for _ in range(3))
    is_violated, queues = rng.random() < 0.5, []
    for number in range(rng.choice([1, 1, 2, 3])):
        start, wrap = rng.choice([1, 1, 50]), form.format(word=invent(), n=number).format
        positions = list(range(start, start + rng.randint(3, 9)))
        taken = [[wrap(f"{verb} seq={n}")] for n in positions]
        for lines, n in zip(taken, positions, strict=True):
            if failure and rng.random() < 0.3:  # the attempt fails, and is made again at once
                lines += [rng.choice([failure, wrap(f"{failure} seq={n}")]), lines[0]]
            if stage:
                lines.insert(rng.choice([0, len(lines)]), wrap(f"{stage} seq={n}"))
            if remark and rng.random() < 0.4:
                lines.append(f"{remark} {rng.choice(['', 'processed'])} seq={rng.choice(positions)}")
        if is_violated and not number:
            at, words = rng.randrange(1, len(taken)), rng.choice([verb, f"{verb} ({invent()})", invent()])
            if rng.random() < 0.5:
                taken[at - 1 : at + 1] = taken[at], taken[at - 1]
            else:
                taken.insert(at, [wrap(f"{words} seq={rng.choice(positions[:at])}")])
        queues.append([line for lines in taken for line in lines])
    turns = [queue for queue in queues for _ in queue]
    rng.shuffle(turns)
    return "".join(f"INFO {queue.pop(0)}\n" for queue in turns), is_violated


def generate_gaps(rng):
    """Return a log in order with invented words, and whether some stream lacks a position.

    A stream may have two workers. The streams follow each other, or take turns and so fill each other's gaps.
    """
    (verb, form), remark = choose_wording(rng), f"{invent_word(rng)} {rng.choice(['', 'processed'])}"
    names = (form.format(word=invent_word(rng), n=n).format for n in range(4))
    streams = [[next(names) for _ in range(rng.choice([1, 1, 2]))] for _ in range(rng.choice([1, 1, 2]))]
    lines, taken, stream, noise = [], [[] for _ in streams], 0, rng.choice([0, 0, 0.3, 0.8])
    for n in range(1, rng.randint(5, 14)):
        if rng.random() < 0.25:
            stream = rng.randrange(len(streams))
        if n < 3 or rng.random() < 0.9:
            lines.append(rng.choice(streams[stream])(f"{verb} seq={n}"))
            taken[stream].append(n)
        if rng.random() < noise:
            lines.append(f"{remark} seq={n}")
    return "".join(f"INFO {line}\n" for line in lines), any(own and own[-1] - own[0] >= len(own) for own in taken)


@pytest.mark.slow
@pytest.mark.parametrize("generate", [generate_log, generate_gaps])
def test_no_log_with_invented_words_gets_a_false_verdict(tmp_path, generate):
    codes = []
    for seed in (*range(250), 1038):
        text, is_violated = generate(random.Random(seed))
        codes.append(precede.audit(write_log(tmp_path, text), sequence="seq", gaps=generate is generate_gaps).exit_code)
        assert codes[-1] in (3, 12 if is_violated else 0), f"seed {seed}:\n{text}"
    assert min(codes.count(0), codes.count(12)) >= 10
