"""However a log is cut into files, its verdict is that of the single file, or a printed command gives it."""

import json
import random
import shlex
import shutil
from datetime import datetime, timedelta
from itertools import count

import pandas as pd
import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

import precede
from precede.checker.audit.on_spark import splits
from precede.checker.audit.readers import encodings
from precede.checker.cli import run
from precede.checker.support.errors import EnvironmentProblem, UsageError

OFFSET = {"sequence": "offset"}
START = datetime(2026, 5, 30)


def stamp(rows, hours=4):
    return [{"time": (START + timedelta(hours=hours * n)).isoformat()} | row for n, row in enumerate(rows)]


def clinic(fault=None, patients=4):
    """Return sends and deliveries. The pharmacy gets the prescription of the patient `fault` before the admission."""
    rows = []
    for n in range(patients):
        steps = ["desk send admission", "ward deliver admission", "ward send prescription"]
        steps += ["pharmacy deliver admission", "pharmacy deliver prescription"][:: -1 if n == fault else 1]
        for service, op, topic in map(str.split, steps):
            rows.append({"service": service, "op": op, "topic": topic, "id": f"{topic[0]}{n}"})
    return stamp(rows)


def meter(fault=None, records=18):
    """Return a consumer's log of two topics. The record `fault` changes places with the next one of its topic."""
    rows = [{"service": "meter", "topic": f"t{n % 2}", "offset": 500 * (n % 2) + n // 2} for n in range(records)]
    if fault is not None:
        rows[fault], rows[fault + 2] = rows[fault + 2], rows[fault]
    return stamp(rows)


def save(folder, files, without=()):
    for name, rows in files.items():
        (path := folder / name).parent.mkdir(parents=True, exist_ok=True)
        frame = pd.DataFrame(rows).drop(columns=list(without))
        if path.suffix in (".csv", ".parquet"):
            (frame.to_csv if path.suffix == ".csv" else frame.to_parquet)(path, index=False)
        else:
            frame.to_json(path, orient="records", lines=True)
    return folder


def cut(rows, pattern):
    """Return the rows by the name of their file, which may use their fields and `day`."""
    files = {}
    for row in rows:
        files.setdefault(pattern.format(day=row["time"][:10], **row), []).append(row)
    return files


def drop_service(files):
    return {name: pd.DataFrame(rows).drop(columns="service").to_dict("records") for name, rows in files.items()}


def list_files(folder):
    return sorted(path for path in folder.rglob("*") if path.is_file())


def codes(logs, **options):
    """Return the exit code of an audit, followed by that of each command that it prints."""
    result = precede.audit(logs, **options)
    commands = [reading["command"] for reading in result.as_json()["readings"]]
    assert all(command in str(result) for command in commands)
    return [result.exit_code, *(run(shlex.split(command)[1:]) for command in commands)]


NAMES = ["{word}.log", "{word}/{word}.csv", "app.log.{n}", "part-0000{n}.parquet", "{word}/part-0.parquet"]
NAMES += ["zone={word}/rows.json", "seed={n}/app.log", "{n}/{word}.jsonl", "app-2026-01-0{n}.log", "{word}"]
PROCESS_NAMES = ["{word}/{service}/app.log", "{service}/{word}/app.log", "{word}/{service}.log", "{service}.{word}.log"]
PROCESS_NAMES += ["{service}-{word}.log", "{service}{n}.csv"]
POD_NAMES = ["shop_{word}/{service}/0.log", "shop_{service}-5f7d9/{service}/{n}.log"]
UNTELLING_NAMES = ["{word}.log", "{word}/{word}-json.log"]
FLAGS = [[], [], ["--together", "all"], ["--order", "lines"], ["--order", "lines", "--together", "all"]]


def cut_at_random(rng, rows, by):
    cuts, pieces = rng.sample(range(1, len(rows)), rng.choice([1, 2])), {}
    for n, row in enumerate(rows):
        traits = row | {"period": sum(n >= one for one in cuts)}
        pieces.setdefault(tuple(traits[name] for name in by), []).append(row)
    return list(pieces.values())


def is_true(condition, words, files):
    """Return whether the condition of a printed command is true of `files`, which maps paths to parts of one log."""
    services = [rows[0]["service"] for rows in files.values()]
    rows = [row for word in words for row in files.get(word, ())]

    def is_true_part(part):
        if "each file ends before" in part:
            return rows == sorted(rows, key=lambda row: row["time"])
        if part in ("each file is a process", "each is a process"):
            return len(set(services)) == len(services)
        if part.startswith("`") and part.endswith("are one process"):  # a user would write --process
            return False
        return any(phrase in part for phrase in ["one log", "the times say", *(f"`{one}`" for one in services)])

    return all(map(is_true_part, condition.split(", and ")))


def follow_true_reading(words, files, report, rounds=1):
    """Return the report of a user who follows the printed command whose condition is true. It must ask no more."""
    if run([*words, "--json", str(report)]) == 2:
        return {"exit_code": 2}
    printed = json.loads(report.read_text())
    assert rounds or not printed["readings"], words
    for reading in printed["readings"]:
        command = shlex.split(reading["command"])[1:]
        if is_true(reading["condition"], command, files):
            return follow_true_reading(command, files, report, rounds - 1)
    if "lines and times disagree" in printed["answer"]:
        return follow_true_reading([*words, "--order", "time"], files, report)
    return printed


def wrap_in_cri(path):
    lines = path.read_text().splitlines()
    path.write_text("".join(f"{json.loads(line)['time']}Z stdout F {line}\n" for line in lines))


@pytest.mark.slow
@pytest.mark.every_change
def test_a_log_that_is_cut_at_random_never_gets_the_opposite_verdict(tmp_path):
    folders = (tmp_path / f"case{n}" for n in count())

    @seed(0)
    @settings(max_examples=150, deadline=None, database=None)
    @given(st.integers(0, 10**6), st.sets(st.sampled_from(["period", "service", "topic"]), min_size=1, max_size=2))
    def check(number, by):
        rng, folder = random.Random(number), next(folders)
        is_faulty = rng.random() < 0.5
        make, places, options = rng.choice([(clinic, 4, {}), (clinic, 4, {}), (meter, 16, OFFSET)])
        rows = make(rng.randrange(places) if is_faulty else None)
        expected = precede.audit(save(folder / "whole", {"one.csv": rows}), **options).exit_code
        assert expected == 12 * is_faulty

        pieces, patterns, without = cut_at_random(rng, rows, sorted(by)), NAMES, []
        if rng.random() < 0.3:  # without times, the numbers in names count as the order of files that share a topic
            patterns, without = [one for one in NAMES if "{n}" not in one or by == {"topic"}], ["time"]
        if make is clinic and "service" in by and rng.random() < 0.6:
            patterns, without = PROCESS_NAMES, [*without, "service"]
        if make is clinic and "service" in by and "time" not in without and rng.random() < 0.5:
            patterns = rng.choice([POD_NAMES, UNTELLING_NAMES])
        pattern, files = rng.choice(patterns), {}
        for n, piece in zip(rng.sample(range(1, 10), len(pieces)), pieces, strict=True):
            name = pattern.format(n=n, word="".join(rng.choices("bcdfgxyz", k=8)), service=piece[0]["service"])
            files[str(folder / "cut" / name)] = piece
        save(folder, files, without)
        for path in list_files(folder / "cut") if patterns is POD_NAMES else ():
            wrap_in_cri(path)

        logs, flags = rng.choice([[str(folder / "cut")], sorted(files)]), rng.choice(FLAGS)
        if "time" in without and "lines" in flags and by != {"topic"}:
            logs = [str(folder / "cut")]  # to name such files would be to state their order
        words = ["audit", *logs, *flags, *(["--sequence", "offset"] if options else [])]
        report = follow_true_reading(words, files, folder / "report.json")
        found, services = report["exit_code"], [rows[0]["service"] for rows in files.values()]
        if patterns is UNTELLING_NAMES and "service" in without and len(set(services)) < len(services):
            assert found in (3, expected), words  # only the user knows which of these files are one process
            stated = [f"--process={service}={path}" for service, path in zip(services, files, strict=True)]
            found = follow_true_reading([*words, *stated], files, folder / "report.json")["exit_code"]
        is_unordered_table = "time" in without and "part-" in pattern  # its parts are refused without an order
        assert found == expected or (found == 3 and "time" in without) or (found == 2 and is_unordered_table), words

    check()


# One log or several


@pytest.mark.parametrize("pattern", ["{topic}.csv", "{topic}/part-0.parquet", "seed={topic}/events.csv"])
@pytest.mark.parametrize(("fault", "expected"), [(None, [0]), (2, [3, 12, 0])])
def test_a_file_for_each_topic(tmp_path, pattern, fault, expected):
    assert codes(save(tmp_path, cut(clinic(fault), pattern))) == expected


def test_ids_that_count_for_each_topic_make_no_separate_runs(tmp_path):
    rows = [row | {"id": row["id"][1:]} for row in clinic(2)]
    assert codes(save(tmp_path, cut(rows, "{topic}.csv"))) == [3, 12, 0]


def test_a_message_of_one_file_is_overtaken_in_the_next(tmp_path):
    rows = [row | {"to": "ward, pharmacy" if row["topic"] == "admission" else "pharmacy"} for row in clinic()]
    del rows[9]  # the pharmacy never gets the last prescription of the first file
    assert codes(save(tmp_path, {"b.csv": rows[:9], "a.csv": rows[9:]})) == [3, 12, 0]


def test_a_second_run_does_not_hide_the_fault_of_the_first(tmp_path):
    assert codes(save(tmp_path, cut(clinic(), "a/{topic}.csv") | cut(clinic(2), "b/{topic}.csv"))) == [3, 12, 0]


@pytest.mark.parametrize("pattern", ["{}.csv", "seed={}/events.csv", "rate={}/events.parquet", "service={}/a.csv"])
@pytest.mark.parametrize(("fault", "expected"), [(None, 0), (2, 12)])
def test_runs_that_repeat_their_ids_keep_their_verdict(tmp_path, pattern, fault, expected):
    report = precede.audit(save(tmp_path, {pattern.format(1): clinic(), pattern.format(2): clinic(fault)})).as_json()
    assert (report["exit_code"], report["executions_total"]) == (expected, 2)


@pytest.mark.parametrize("fault", [None, 2])
def test_without_fine_times_nothing_interleaves_the_topics(tmp_path, fault):
    coarse = [row | {"time": row["time"][:7] + "-01"} for row in clinic(fault)]
    assert codes(save(tmp_path, cut(coarse, "{topic}.csv"))) == [3, 3, 0]
    undated = [row | {"time": "2026-05-01"} for row in clinic(fault)]
    assert codes(save(tmp_path, cut(undated, "{topic}.csv")), together="all") == [3]


@pytest.mark.parametrize("order", [None, "lines"])
@pytest.mark.parametrize("names", [("admission.csv", "prescription.csv"), ("topic0.csv", "topic1.csv")])
def test_untimed_files_of_topics_do_not_follow_each_other(tmp_path, names, order):
    save(tmp_path, dict(zip(names, cut(clinic(2), "{topic}").values(), strict=True)), without=["time"])
    assert [one["condition"] for one in precede.audit(tmp_path, order=order).json["readings"]] == [
        "they are separate runs"
    ]
    assert codes(list_files(tmp_path), order=order, together="all") == [3]


@pytest.mark.parametrize("order", [None, "lines"])
def test_the_alphabet_does_not_order_the_files_of_a_folder(tmp_path, order):
    save(tmp_path, {"old.csv": clinic()[:14], "new.csv": clinic()[14:]}, without=["time"])
    assert codes(tmp_path, order=order, together="all") == [3, 12]
    assert codes([tmp_path / "old.csv", tmp_path / "new.csv"], order="lines", together="all") == [0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "options", "expected"),
    [
        (cut(clinic(2), "{topic}.csv"), {"together": "all"}, [3, 12, 3]),
        (cut(clinic(), "{topic}.csv"), {"together": "all"}, [0]),
        ({"old.csv": clinic()[:14], "new.csv": clinic()[14:]}, {"together": "all"}, [3, 0, 12]),
        (cut(stamp([{"offset": (n + 6) % 12, "f": "ba"[n // 6]} for n in range(12)]), "{f}.csv"), OFFSET, [3, 12, 0]),
    ],
)
def test_dates_that_contradict_the_names_count_with_order_lines(tmp_path, files, options, expected):
    save(tmp_path, files)
    assert codes(tmp_path, order="lines", **options) == expected
    assert codes(list_files(tmp_path), order="lines", **options) == expected


@pytest.mark.parametrize("without", [[], ["time"]])
@pytest.mark.parametrize("names", [("app.log.1", "app.log"), ("app-2026-05-30.log", "app-2026-05-31.log")])
def test_a_message_under_way_joins_rotated_files(tmp_path, names, without):
    for fault, expected in (None, []), (1, [(names[0], 9)]):
        save(tmp_path, {names[0]: clinic(fault)[:9], names[1]: clinic(fault)[9:]}, without)
        [execution] = precede.audit(tmp_path).as_json()["executions"]
        places = [(one["example"]["file"], one["example"]["line"]) for one in execution["groups"]]
        assert execution["well_formed"] and places == [(str(tmp_path / name), line) for name, line in expected]


@pytest.mark.parametrize("pattern", ["app-{day}.log", "{day}/app.log", "day={day}/app.log"])
def test_a_step_back_from_one_day_to_the_next(tmp_path, pattern):
    assert codes(save(tmp_path, cut(meter(4), pattern)), **OFFSET) == [12]


def test_runs_of_two_days_that_start_again_are_not_violated(tmp_path):
    again = stamp([{"offset": n % 6} for n in range(12)])
    assert codes(save(tmp_path, cut(again, "app-{day}.log")), **OFFSET) == [3, 12, 0]


@pytest.mark.parametrize("order", [None, "time"])
def test_folders_that_stand_for_a_lost_column(tmp_path, order):
    save(tmp_path, cut(meter(), "{topic}/part-0.parquet"), without=["topic"])
    assert codes(tmp_path, order=order, **OFFSET) == [3, 12, 0]


@pytest.mark.parametrize("order", [None, "time"])
@pytest.mark.parametrize("pattern", ["zone={op}/rows.csv", "dt={day}/zone={op}/rows.csv"])
def test_messages_between_its_folders_make_a_table(tmp_path, pattern, order):
    for fault, expected in (None, 0), (2, 12):
        assert codes(save(tmp_path, cut(clinic(fault), pattern)), order=order) == [expected]


def test_such_a_table_is_not_sorted_against_its_lines(tmp_path):
    assert codes(save(tmp_path, cut(swap(clinic(), 3, 4), "zone={op}/rows.csv"))) == [3, 0, 12]


def test_a_date_may_take_several_folders(tmp_path):
    rows = [row | {"writer": n % 3} for n, row in enumerate(meter(2, records=12))]
    save(tmp_path, cut(rows, "year=2026/month=5/day={day[8]}{day[9]}/w{writer}.csv"), without=["writer"])
    assert codes(tmp_path, **OFFSET) == [12]


@pytest.mark.parametrize(("fault", "expected"), [(None, 0), (2, 12)])
def test_a_shared_folder_makes_no_single_process_or_run(tmp_path, fault, expected):
    save(tmp_path / "one", cut(clinic(fault), "host=web/{service}.log"), without=["service"])
    save(tmp_path / "two", {"rate=1/run=1/app.log": clinic(), "rate=2/run=1/app.log": clinic(fault)})
    assert codes(tmp_path / "one") == codes(tmp_path / "two") == [expected]


def test_the_alphabet_does_not_order_the_files_of_a_named_run(tmp_path):
    rows = [row | {"run": "r1"} for row in clinic(2)]
    assert precede.audit(save(tmp_path / "topics", cut(rows, "{topic}.csv"), without=["time"])).exit_code == 3
    assert codes(save(tmp_path / "halves", {"early.csv": rows[:9], "late.csv": rows[9:]}, ["time"])) == [3, 12]


def test_files_that_overlap_in_time_are_not_advised_to_follow_each_other(tmp_path):
    save(tmp_path, {f"{name}.csv": meter()[n::3] for n, name in enumerate("abc")})
    assert precede.audit(tmp_path, **OFFSET).as_json()["alternative"] is None
    assert codes(tmp_path, **OFFSET) == [3, 0, 0]


@pytest.mark.parametrize(("fault", "expected"), [(None, 0), (2, 12)])
def test_files_of_one_name_may_be_one_process(tmp_path, fault, expected):
    folders = save(tmp_path / "folders", cut(clinic(fault), "{topic}/{service}.log"), without=["service"])
    assert codes(folders, together="all", order="merge") == ([3, 0, 12] if fault else [0])
    renamed = save(tmp_path / "renamed", cut(clinic(fault), "{service}.{topic}.log"), without=["service"])
    assert codes(renamed)[0] == (3 if fault else 0)
    assert codes(renamed, together="all", order="merge") == ([3, 0, 12] if fault else [0])
    assert codes(save(tmp_path / "own", cut(clinic(fault), "{service}/app.log"), without=["service"])) == [expected]


@pytest.mark.slow
@pytest.mark.parametrize("pattern", ["{service}.log", "{service}/app.log"])
def test_a_folder_for_each_day_does_not_split_a_process(tmp_path, pattern):
    files = cut(clinic(1)[:9], f"monday/{pattern}") | cut(clinic(1)[9:], f"tuesday/{pattern}")
    assert codes(save(tmp_path, files, without=["service"]), together="all")[:3] == [3, 0, 12]


@pytest.mark.slow
def test_a_path_names_the_process_that_a_parser_lacks(tmp_path):
    sends, (first, second) = stamp([{"op": "send", "id": id} for id in "xy"]), stamp([{"op": "deliver"}] * 2)
    files = {"shop.log": sends, "a/mail/app.log": [first | {"id": "y"}], "b/mail/app.log": [second | {"id": "x"}]}
    options = {"together": "all", "parser": r'time":"(?<time>[^"]+)","op":"(?<kind>\w+)","id":"(?<message>\w+)'}
    assert precede.audit(save(tmp_path, files), field="process=(path 2)", **options).exit_code == 12


def save_events(folder, files):
    """Save files of events such as "+x" (a send) and "x" (a delivery), with rising times and no process."""
    times = iter(stamp([{}] * 20, hours=0.01))

    def describe(event):
        return next(times) | {"op": "send" if "+" in event else "deliver", "id": event[-1]}

    return save(folder, {name: [*map(describe, events.split())] for name, events in files.items()})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pattern", "expected"),
    [
        *(
            (pattern, [3, 12, 0])
            for pattern in ("node.{}.log", "10.0.0.{}.log", "node.{}", "n{0}/app.2026-01-0{0}.log")
        ),
        ("n{}/var/log/app.log", [12]),
    ],
)
def test_files_with_similar_paths_may_be_two_processes(tmp_path, pattern, expected):
    first, second = pattern.format(1), pattern.format(2)
    healthy = save_events(tmp_path / "healthy", {"shop.log": "+x +y", "bill.log": "x y", first: "y", second: "x"})
    assert codes(healthy, together="all", order="merge")[:3] == [3, 0, 12]
    faulty = save_events(tmp_path / "faulty", {"shop.log": "+x +y", first: "x y", second: "y x"})
    assert codes(faulty, together="all", attempt="first") == expected


@pytest.mark.slow
def test_files_that_are_joined_without_a_flag_may_be_two_processes_too(tmp_path):
    files = {"shop.log": "+x +y", "web.log": "x y", "node.1.log": "y", "node.2.log": "x"}
    assert codes(save_events(tmp_path, files)) == [3, 0, 12]


@pytest.mark.slow
@pytest.mark.parametrize("names", [("node.1.2026-01-01.log", "node.1.2026-01-02.log"), ("node.1.log.1", "node.1.log")])
def test_the_rotated_files_of_such_a_process_stay_together(tmp_path, names):
    files = {"shop.log": "+x +y", "node.2.log": "x y", names[0]: "y", names[1]: "x"}
    assert codes(save_events(tmp_path, files), together="all", attempt="first") == [3, 12, 0]


@pytest.mark.parametrize(
    "names", [("mail-a.log", "mail-b.log"), ("mail2.log", "mail10.log"), ("mail_old.log", "mail.log")]
)
def test_files_that_begin_with_one_word_may_be_one_process(tmp_path, names):
    healthy = save_events(tmp_path / "healthy", {"shop.log": "+x +y", "bill.log": "x y", names[0]: "x", names[1]: "y"})
    faulty = save_events(tmp_path / "faulty", {"shop.log": "+x +y", "bill.log": "x y", names[0]: "y", names[1]: "x"})
    assert codes(healthy) == [0]
    assert codes(faulty) == [3, 0, 12]


@pytest.mark.parametrize(("fault", "expected"), [(None, [0]), (2, [3, 0, 12])])
def test_such_files_may_be_the_topics_of_one_process(tmp_path, fault, expected):
    save(tmp_path, cut(clinic(fault), "{service}-{topic}.log"), without=["service"])
    assert codes(tmp_path, together="all", order="merge") == expected


def test_workers_that_log_at_the_same_time_are_two_processes(tmp_path):
    events = ["shop +w", "shop +x", "shop +y", "shop +z", "worker-2 x", "worker-1 w", "worker-2 z", "worker-1 y"]
    rows = [
        {"file": file, "op": "send" if "+" in id else "deliver", "id": id[-1]} for file, id in map(str.split, events)
    ]
    files = cut(stamp(rows), "{file}.log")
    assert codes(save(tmp_path / "timed", files, without=["file"])) == [0]
    assert codes(save(tmp_path / "untimed", files, without=["file", "time"]))[:2] == [3, 0]


@pytest.mark.parametrize("without", [[], ["time"]])
def test_nodes_that_all_get_the_same_messages_are_not_one_process(tmp_path, without):
    rows = [{"file": "shop", "op": "send", "id": id} for id in "xy"]
    rows += [{"file": f"node-{n}", "op": "deliver", "id": id} for n in (1, 2) for id in "xy"]
    assert codes(save(tmp_path, cut(stamp(rows), "{file}.log"), without=["file", *without])) == [0]


def save_timed_events(folder, files):
    """Save files of events such as "+x@1", a send in the second 1, without a process. An event may lack its time."""

    def describe(event):
        id, _, second = event.lstrip("+").partition("@")
        return {"op": "send" if "+" in event else "deliver", "id": id} | ({"time": int(second)} if second else {})

    return save(folder, {name: [*map(describe, events.split())] for name, events in files.items()})


@pytest.mark.parametrize(
    "files",
    [
        {"shop.log": "+x +y r +z", "mail_old.log": "y +r", "mail.log": "x z"},
        {"shop.log": "+x +y", "mail-1.log": "y", "mail-2.log": "x", "node-1.log": "x y", "node-2.log": "x y"},
        {"shop.log": "+w +x +y", "mail-1.log": "w y", "mail-2.log": "w x"},
        {"shop.log": "+x@0 +y@1 +z@3", "mail-1.log": "y@2", "mail-2.log": "x@2 z@5"},
        {"shop.log": "+x@0 +y@1 +z@3", "mail_old.log": "y@2", "mail.log": "x@2 z@5"},
        {"shop.log": "+w +x +y", "mail_old.log": "w y", "mail.log": "w x"},
    ],
    ids=["a reply", "beside replicas", "a redelivery", "in one second", "a tie", "a hidden redelivery"],
)
def test_a_fault_between_similar_files_does_not_hold(tmp_path, files):
    _, shared = precede.audit(save_timed_events(tmp_path, files)).json["readings"]
    assert shared["condition"].split(", and ")[0] == "the files of `mail` are one process"


def test_a_stated_word_leaves_other_similar_files_apart(tmp_path):
    files = {"shop.log": "+w@0 +x@1 +y@2 +z@3", "mail-1.log": "w@1 x@4", "mail-2.log": "y@5 z@8"}
    save_timed_events(tmp_path, files | {"worker-1.log": "y@4 z@5", "worker-2.log": "w@7 x@8"})
    assert codes(tmp_path) == [3, 0, 12]
    assert codes(tmp_path, field="process=(word mail)", together="all") == [3, 0, 12]  # one worker may follow the other


def test_a_stated_word_is_checked_and_so_is_the_guess_for_the_other_files(tmp_path):
    files = {"shop.log": "+w@0 +x@1 +y@2 +z@3", "mail-1.log": "w@1 x@4", "mail-2.log": "y@5 z@8"}
    save_timed_events(tmp_path, files | {"node.1.log": "y@4 z@5", "node.2.log": "w@7 x@8"})
    assert codes(tmp_path, field="process=(word mail)", together="all")[0] == 3
    with pytest.raises(UsageError, match="the word mial; their first words are mail, node, shop"):
        precede.audit(tmp_path, field="process=(word mial)")


def test_an_index_after_another_suffix_than_log_may_name_a_process(tmp_path):
    files = {"shop.log": "+w@0 +x@1 +y@2 +z@3", "worker.out.1": "w@5 y@7", "worker.out.2": "x@4 z@6"}
    assert codes(save_timed_events(tmp_path, files), field="process=(path)") == [0]


def test_mere_numbers_do_not_order_untimed_files(tmp_path):
    files = dict(zip(("export0.csv", "export1.csv"), cut(clinic(2), "{topic}").values(), strict=True))
    result = precede.audit(save(tmp_path, files, without=["time", "topic"]), together="all")
    assert result.exit_code == 3 and "each file ends before" in result.json["readings"][0]["condition"]
    pages = save(tmp_path / "pages", {"page9.csv": clinic()[:14], "page10.csv": clinic()[14:]}, without=["time"])
    assert codes(pages, together="all") == [3, 0]


def test_a_followed_log_takes_no_process_from_its_path(tmp_path, capsys):
    log = save_events(tmp_path, {"app.log": "+x x"}) / "app.log"
    assert run(["audit", str(log), "--follow", "--field", "process=(path)"]) == 2
    assert "--follow reads one log" in capsys.readouterr().err


@pytest.mark.slow
def test_a_stated_folder_may_be_one_that_all_files_share(tmp_path):
    files = {"mail/a.log": "+x +y y", "mail/b.log": "x"}
    assert codes(save_events(tmp_path, files), together="all", field="process=(path 2)") == [12]


@pytest.mark.parametrize("fields", [{"host": "a"}, {"from": "a", "to": "b"}])
def test_a_stated_path_is_refused_if_fields_name_all_processes(tmp_path, fields):
    rows = [{"op": op, "id": "x"} | fields for op in ("send", "deliver")]
    with pytest.raises(UsageError, match="without a field for their process"):
        precede.audit(save(tmp_path, {"app.log": rows}), field="process=(path 2)")


def test_the_alphabet_makes_no_regression_in_a_folder(tmp_path):
    save(tmp_path, {"old.csv": meter()[:9], "new.csv": meter()[9:]}, without=["time"])
    assert codes(tmp_path, order="lines", **OFFSET) == [3, 12, 0]


def test_page_10_follows_page_9_unless_the_user_names_it_first(tmp_path):
    save(tmp_path, {f"page{n + 1}.csv": meter(records=20)[2 * n : 2 * n + 2] for n in range(10)}, without=["time"])
    assert codes(tmp_path, order="lines", **OFFSET) == codes(list_files(tmp_path), order="lines", **OFFSET) == [0]
    assert codes([tmp_path / "page10.csv", tmp_path / "page9.csv"], order="lines", **OFFSET) == [12]


# Lines or times

DAYS = "day={day}/part-00000.parquet"


def swap(rows, first, second):
    rows[first], rows[second] = rows[second], rows[first]
    return rows


@pytest.mark.parametrize(
    ("rows", "options", "expected"),
    [
        (swap(meter(), 0, 2), OFFSET, [3, 0, 12]),  # the times are the events' own
        (swap(meter(0), 0, 2), OFFSET, [3, 12, 0]),  # the clock went back
        (swap(meter(), 0, 1), OFFSET, [0]),
        (swap(clinic(), 3, 4), {}, [3, 0, 12]),
        (swap(clinic(0), 3, 4), {}, [3, 12, 0]),
        (swap(clinic(2), 3, 4), {}, [12]),
        (clinic()[::-1], {}, [0]),
    ],
)
def test_rows_that_contradict_their_times(tmp_path, rows, options, expected):
    save(tmp_path, cut(rows, DAYS))
    assert codes(tmp_path, **options) == codes(list_files(tmp_path)[::-1], **options) == expected


def test_kafkas_timestamp_does_not_sort_a_fault_away(tmp_path):
    rows = [row | {"timestamp": row["time"], "timestampType": 0} for row in swap(meter(), 0, 2)]
    save(tmp_path, cut(rows, DAYS), without=["time"])
    assert "confirm with --field time=timestamp" in precede.audit(tmp_path, order="time", **OFFSET).json["answer"]
    assert codes(tmp_path, order="time", field="time=timestamp", **OFFSET) == [0]


# Patterns of a shell, and files that are not read


@pytest.mark.parametrize("pattern", ["*", "*/*.parquet"])
@pytest.mark.parametrize(("rows", "options", "expected"), [(clinic(2), {}, 12), (meter(), OFFSET, 0)])
def test_a_pattern_reads_a_table_as_its_folder(tmp_path, pattern, rows, options, expected):
    files = cut(rows, "topic={topic}/part-00000.parquet") | {"_temporary/part-00001.parquet": rows}
    (save(tmp_path, files, without=["topic"]) / "_SUCCESS").touch()
    assert codes(sorted(tmp_path.glob(pattern)), **options) == [expected]


def test_a_delta_table_whose_folders_lack_their_fields_is_refused(tmp_path):
    files = cut(clinic(2), "{topic}/part-00000-{topic}.parquet")
    save(tmp_path, files | {"_delta_log/0.json": [{"add": {"path": name}} for name in files]})
    with pytest.raises(EnvironmentProblem, match="audit it as a DataFrame"):
        precede.audit(tmp_path)


def test_the_checkpoint_inside_a_sink_is_no_part_of_it(tmp_path):
    files = cut(meter(), "part-00000-{day}.json")
    checkpoint = {f"state/{name}": [{"id": 1}] for name in ("metadata", "offsets/0", "commits/0")}
    save(tmp_path, files | checkpoint | {"_spark_metadata/0": [{"path": name} for name in files]})
    assert codes(tmp_path, **OFFSET) == codes(sorted(tmp_path.iterdir()), **OFFSET) == [0]


@pytest.mark.parametrize("format", ["zip", "tar", "gztar"])
def test_an_archive_must_be_unpacked(tmp_path, format):
    save(tmp_path, {"logs/new.log": clinic(), "old/old.log": clinic(2)})
    archive = shutil.make_archive(tmp_path / "logs/old", format, tmp_path / "old")
    report = precede.audit(tmp_path / "logs").as_json()
    assert report["exit_code"] == 3 and "unpack it" in report["answer"]
    with pytest.raises(EnvironmentProblem, match="unpack it"):
        precede.audit(archive)


def test_logs_in_a_folder_that_only_spark_would_hide(tmp_path):
    save(tmp_path, {"_old/app.log": clinic(0)[:10], "app.log": clinic(0)[10:]})
    assert codes(tmp_path) + codes([tmp_path, tmp_path / "_old"]) == [3, 12]


# Day or month first


def respell(rows, notation):
    return [row | {"time": datetime.fromisoformat(row["time"]).strftime(notation)} for row in rows]


@pytest.mark.parametrize("notation", ["%m/%d/%Y %H:%M:%S", "%d/%m/%Y %H:%M:%S", "%m-%d-%y %H:%M:%S"])
@pytest.mark.parametrize("write", [json.dumps, "{time} INFO handled topic={topic} offset={offset}".format_map])
def test_all_files_have_one_order_of_day_and_month(tmp_path, notation, write):
    lines = [write(row) + "\n" for row in respell(meter(), notation)]
    for start, name in (0, "app.log.2"), (6, "app.log.1"), (12, "app.log"):
        (tmp_path / name).write_text("".join(lines[start : start + 6]))
    assert codes(tmp_path, **OFFSET) == [0]


def test_a_clock_of_twelve_hours_does_not_reverse_the_files(tmp_path):
    rows = respell(meter(), "%m/%d/%Y %I:%M:%S")  # each day runs from 12:00 to 08:00
    save(tmp_path, {"app.log.1": rows[:6], "app.log": rows[6:]})
    assert codes(tmp_path, **OFFSET) + codes(tmp_path, order="lines", **OFFSET) == [3, 12, 0, 0]


def test_all_blocks_of_a_file_have_one_order_of_day_and_month(tmp_path, monkeypatch):
    monkeypatch.setattr(encodings, "BLOCK_SIZE", 200)
    save(tmp_path, {"app.log": respell(meter(), "%m/%d/%Y %H:%M:%S")})
    assert codes(tmp_path, order="time", **OFFSET) == [0]


def test_rising_dates_count_for_more_than_a_short_span(tmp_path):
    rows = [row | {"time": f"{'6/2' if n == 4 else '5/3'}/2026 09:00:0{n}"} for n, row in enumerate(clinic(0, 1))]
    assert codes(save(tmp_path, {"app.csv": rows})) == codes(tmp_path, order="time") == [12]


def test_dates_that_fit_both_orders_do_not_sort_the_files(tmp_path):
    old, new = respell(meter()[:6], "05/03/2026 %H:%M"), respell(meter()[6:12], "06/02/2026 %H:%M")
    assert codes(save(tmp_path, {"app.log.1": old, "app.log": new}), order="lines", **OFFSET) == [0]
    with pytest.raises(UsageError, match="the day or the month first"):
        precede.audit(tmp_path, order="time", **OFFSET)


def test_dropped_dates_do_not_hide_a_fault(tmp_path):
    old, new = respell(swap(meter(0), 0, 2)[:6], "03/10/2026 %H:%M"), respell(meter()[6:12], "04/02/2026 %H:%M")
    assert codes(save(tmp_path, {"app.log.1": old, "app.log": new}), **OFFSET) == [3]


def test_dates_that_fit_both_orders_still_contradict_the_lines(tmp_path):
    rows = respell(meter(0)[:6], "03/10/2026 %H:%M") + respell(meter()[6:12], "04/02/2026 %H:%M")
    assert codes(save(tmp_path, {"export.csv": sorted(rows, key=lambda row: row["offset"])}), **OFFSET) == [3]


@pytest.mark.external
@pytest.mark.parametrize(
    ("files", "options", "expected"),
    [
        (cut(clinic(2), "{topic}.csv"), {}, 3),
        (cut(clinic(2), "{topic}.csv"), {"together": "all", "order": "lines"}, 3),
        (cut(clinic(2), "zone={op}/rows.csv"), {}, 12),
        ({"app.log.1": clinic(1)[:9], "app.log": clinic(1)[9:]}, {}, 12),
        (cut(swap(clinic(), 3, 4), "day={day}/part-00000.json"), {}, 3),
        (cut(swap(meter(), 0, 2), DAYS), OFFSET, 3),
        (cut(swap(meter(), 0, 2), DAYS), OFFSET | {"order": "lines"}, 12),
        ({"a.csv": meter(), "b.csv": meter()}, OFFSET | {"separate": True}, 0),
        (cut(clinic(), "{op}.csv") | {"config.json": [{"nodes": "three"}]}, {}, 3),
        (drop_service(cut(clinic(2), "{service}/{topic}.log")), {}, 3),
    ],
)
def test_spark_compares_the_same_readings(spark, tmp_path, monkeypatch, files, options, expected):
    monkeypatch.setattr(splits, "SPLIT_BYTES", 350)  # the two swapped lines are in different blocks
    local, remote = (precede.audit(save(tmp_path, files), spark=one, **options).as_json() for one in (None, spark))
    assert (remote["exit_code"], remote["answer"], remote["readings"]) == (expected, local["answer"], local["readings"])
