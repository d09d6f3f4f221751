"""Tests of order per key, replicas, attempts, races and skew. The oracle is the brute-force `check_keys`."""

import json
import re

import pandas as pd
import pytest

import precede
from precede.checker.audit.follow.stream import follow
from precede.checker.audit.handlers.handler_order import OrderRules
from precede.checker.audit.readers.sources import ReadOptions
from precede.checker.support.errors import UsageError
from precede.checker.support.verdicts import EXIT_CODES
from tests.common.fixtures.audit_logs import write_log
from tests.common.oracles.keyed_reference import check_keys, random_keyed_run, to_ndjson, to_otlp
from tests.common.support.sampling import choose_seeds

OUTCOMES = {0, 3, 12}


def choose_rules(seed):
    return {"attempt": ("successful", "first", "last")[seed % 3], "skew": (0, 0, 4.5, 12.5)[seed % 4]}


def expected_exit_code(keys, pairs):
    return 12 if keys["early"] or keys["race"] else 3 if keys["undecided"] or not pairs else 0


def assert_agrees(document, records, rules, label):
    keys, pairs, unordered = check_keys(records, **rules)
    assert document["not_compared"].get("unordered", 0) == unordered, label
    found = {kind: set(names) for kind, names in document["keys"].items()}
    decided = keys["early"] | keys["race"]
    assert (found["early"], found["race"], document["ordered_pairs"]) == (keys["early"], keys["race"], pairs), label
    assert found["undecided"] - decided == keys["undecided"] - decided, label
    return expected_exit_code(keys, pairs)


@pytest.mark.parametrize("write", [to_ndjson, to_otlp])
@pytest.mark.parametrize("seeds", [range(24), pytest.param(choose_seeds(200), marks=pytest.mark.slow)], ids=len)
def test_keys_attempts_races_and_skew_agree_with_the_oracle(tmp_path, write, seeds):
    codes = set()
    for seed in seeds:
        records, rules = random_keyed_run(seed), choose_rules(seed)
        result = precede.audit(write_log(tmp_path, write(records)), key="key", **rules)
        assert result.exit_code == assert_agrees(result.as_json()["executions"][0], records, rules, seed), seed
        codes.add(result.exit_code)
    assert codes == OUTCOMES


def follow_keys(text, window=1000, size=2000, **rules):
    data, lines = text.encode(), []
    chunks = (data[i : i + size] for i in range(0, len(data), size))
    options = ReadOptions(fields={"key": "key"})
    return EXIT_CODES[follow(chunks, "log", options, window, lines.append, OrderRules("key", **rules))], lines


def collect_violated_keys(lines):
    """Return the keys of the printed violations that no later line withdraws."""
    keys_by_place = {}
    for line in lines:
        place, _, text = line.partition(": ")
        if text.startswith("withdrawn"):
            keys_by_place[place].pop()
        elif named := re.match(r"violation: .*\(key (\w)", text):
            keys_by_place.setdefault(place, []).append(named[1])
    return {key for keys in keys_by_place.values() for key in keys}


@pytest.mark.parametrize("write", [to_ndjson, to_otlp])
@pytest.mark.parametrize("seeds", [range(8), pytest.param(choose_seeds(100), marks=pytest.mark.slow)], ids=len)
def test_following_names_the_keys_of_the_oracle(write, seeds):
    for seed in seeds:
        records, rules = random_keyed_run(seed), choose_rules(seed)
        keys, pairs, _ = check_keys(records, **rules)
        code, lines = follow_keys(write(records), **rules)
        named = collect_violated_keys(lines)
        assert (code, named) == (expected_exit_code(keys, pairs), keys["early"] | keys["race"]), (seed, lines)


def events(text, **common):
    """Parse "process verb id [name=value ...]; ..." into NDJSON; every message has the key k."""
    records = []
    for line in text.split(";"):
        process, verb, id, *pairs = line.split()
        names = dict(zip(("service", "pod"), process.split("/"), strict=False))
        values = {name: json.loads(v) if v[0].isdigit() else v for name, v in (pair.split("=") for pair in pairs)}
        records.append({**names, "event": verb, "id": id, "key": "k", **common, **values})
    return to_ndjson(records)


SENDS = "s send a time=1; s send b time=2; "
BROADCAST = "".join(f"{who} {m} key={m} time=0;" for m in "xyz" for who in ("s send", "c/1 consume", "c/2 consume"))
BROADCAST = BROADCAST.replace(";", " topic=all;")
VERSIONS = "s send 1; s send 2; s send 1 key=j; s send 2 key=j; c consume 1 key=j; c consume 2 key=j; "


@pytest.mark.parametrize(
    ("text", "options", "code", "said"),
    [
        (SENDS + "c/1 consume b time=3; c/2 consume a time=4", {}, 12, "at c/1 before a at c/2"),
        (SENDS + "c/1 consume b time=3; c/2 consume a time=4", {"skew": 1}, 3, "too close"),
        (SENDS + "c/1 consume a time=3; c/2 consume b time=4", {}, 0, "1 ordered pair compared, assuming"),
        (SENDS + "c/1 consume b time=0; c/2 consume a time=4", {}, 3, "before they are sent"),
        (SENDS + "c/1 consume b time=0; c/2 consume a time=4", {"skew": 2}, 12, "before a"),
        (SENDS + "c/1 consume b; c/2 consume a", {}, 3, "no times"),
        (SENDS + "c/1 consume b; c/2 consume a", {"order": "lines"}, 12, "before a"),
        (SENDS + "job-1 consume b time=3; job-2 consume a time=4", {}, 12, "before a at job-2"),
        (SENDS + "c consume b time=3 group=g; c consume a time=4 group=h", {}, 3, "no consumer gets two"),
        (SENDS + "c consume b time=3 group=g; d consume a time=4 group=g", {}, 12, "before a at d"),
        (SENDS + "c/1 consume a; c/1 consume b; c/2 consume b; c/2 consume a", {}, 12, "at c/2 before a,"),
        (SENDS + "c consume a; c consume b; c consume a; c consume b", {}, 0, "1 ordered pair"),
        (SENDS + "c consume a; c consume b; c consume a", {}, 3, "--attempt first"),
        (SENDS + "c consume a; c consume b; c consume a", {"attempt": "first"}, 0, "holds"),
        (SENDS + "c consume a; c consume b; c consume a", {"attempt": "last"}, 12, "before a"),
        (SENDS + "c consume a status=failed; c consume b", {}, 3, "--attempt last"),
        (SENDS + "c consume a; c send a; c consume b; c consume a", {}, 12, "before a"),
        (SENDS + "s send a; c consume a; c consume b", {}, 0, "holds"),
        (SENDS + "c consume a; c handler_failed a; c consume b; c consume a", {}, 12, "before a"),
        (SENDS + "c consume a; c nack a; c consume a; c consume b", {}, 0, "holds"),
        (SENDS + "c consume a time=3 t_ms=1500; c consume b time=4", {"field": "duration=t_ms"}, 12, "race"),
        (SENDS + "c consume a time=3 t_ms=500; c consume b time=4", {"field": "duration=t_ms"}, 0, "holds"),
        (SENDS + "c/1 consume b pid=1; c/1 consume a pid=2; c/2 consume a pid=1 status=503", {}, 3, "no times"),
        (SENDS + "c consume b", {}, 3, "an earlier one never is"),
        (SENDS + "c consume a time=3 end=9; c consume b time=4 end=5", {}, 12, "race"),
        ("s send a; s send x key=j; t consume x key=j; t send b; c consume b; c consume a", {}, 12, "before a"),
        ("s send a; t send b; c consume b; c consume a", {}, 0, "0 ordered pairs"),
        (SENDS + "c consume b time=4; c consume a time=3", {}, 3, "--order time"),
        (SENDS + "c/1 consume b time=4; c/2 consume a time=3", {"order": "lines"}, 0, "1 ordered pair"),
        (SENDS + "c/1 consume a time=4; c/2 consume b time=3", {"order": "lines"}, 12, "before a"),
        (SENDS + "c consume b group=g; c consume a", {}, 12, "before a"),
        (SENDS + "c consume b status=error; c consume a status=error", {}, 3, "no delivery could be compared"),
        (BROADCAST + SENDS + "c/1 consume b time=3; c/2 consume a time=4", {}, 12, "before a at c/2"),
        (VERSIONS + "c consume 1; c consume 2", {}, 0, "2 ordered pairs"),
        (VERSIONS + "c consume 2; c consume 1", {}, 12, "before k#1"),
    ],
)
def test_small_logs_with_one_key(tmp_path, text, options, code, said):
    result = precede.audit(write_log(tmp_path, events(text)), key="key", **options)
    assert (result.exit_code, said in result.as_json()["answer"]) == (code, True), result.as_json()["answer"]


REVERSED = [("s", "send", "a", "k"), ("s", "send", "x", "j"), ("s", "send", "b", "k")]
REVERSED += [("c", "deliver", "x", "j"), ("c", "deliver", "b", "k"), ("c", "deliver", "a", "k")]
FRAME = pd.DataFrame(REVERSED, columns=["service", "event", "id", "cart"])
PARSER = r"(?<host>.):(?<kind>\w+):(?<id>.):(?<cart>.)"
CLOCKS = [{"s": n} for n in (1, 2, 3)] + [{"s": s, "c": c} for s, c in ((2, 1), (3, 2), (3, 3))]
LINES = FRAME.to_json(orient="records", lines=True).splitlines()


@pytest.mark.parametrize(
    ("text", "options"),
    [
        (FRAME.to_csv(index=False), {}),
        ("".join("{} {} {} cart={}\n".format(*row) for row in REVERSED), {}),
        ("".join("{}:{}:{}:{}\n".format(*r) for r in REVERSED), {"parser": PARSER}),
        (to_ndjson({"log": "node={} op={} id={} cart={}\n".format(*row), "stream": "stdout"} for row in REVERSED), {}),
        (pd.DataFrame({"timestamp": range(6), "message": LINES}).to_csv(index=False), {}),
        (json.dumps({"data": {"result": [{"stream": {}, "values": [[9 - i, LINES[~i]] for i in range(6)]}]}}), {}),
        (json.dumps({"results": [[{"field": "@message", "value": f"INFO {line}"}] for line in LINES]}), {}),
        ("".join(f"{p} {c} {verb} {m} cart={k}\n" for c, (p, verb, m, k) in zip(CLOCKS, REVERSED, strict=True)), {}),
        (None, {}),
    ],
    ids=["CSV", "sentences", "parser", "logfmt in Docker", "JSON in CSV", "Loki", "Insights", "clocks", "frame"],
)  # fmt: skip
def test_the_key_is_found_in_every_format(tmp_path, text, options):
    result = precede.audit(FRAME if text is None else write_log(tmp_path, text), key="cart", **options)
    (one,) = result.as_json()["executions"]
    assert (result.keys["early"], one["early_deliveries"], one["well_formed"]) == (["k"], 1, True)


def test_fields_that_only_the_last_lines_have_are_read(tmp_path):
    sends = [f"s send m{n} time={n}" for n in range(2100)]
    log = write_log(tmp_path, events(";".join([*sends, "c consume m0 time=3000 end=3009", "c consume m1 time=3001"])))
    assert precede.audit(log, key="key").keys["race"] == ["k"]


def test_the_key_may_be_inside_a_column_of_a_frame():
    frame = FRAME.assign(cart=[{"number": key} for key in FRAME["cart"]])
    assert precede.audit(frame, key="cart.number").keys["early"] == ["k"]


def test_without_a_key_the_answer_counts_the_early_deliveries_within_one(tmp_path):
    log = write_log(tmp_path, FRAME.rename(columns={"cart": "order_id"}).to_csv(index=False), "a b.csv")
    found = precede.audit(log).as_json()
    assert found["answer"].endswith("1 of 2 early deliveries within one `order_id`")
    assert found["key_command"].replace('"', "'") == f"precede audit '{log}' --key order_id"


@pytest.mark.parametrize("write", [to_ndjson, to_otlp])
@pytest.mark.parametrize("options", [{"key": "kye"}, {"field": "process=box"}])
def test_an_unknown_field_is_an_error(tmp_path, write, options):
    with pytest.raises(UsageError, match="no such field"):
        precede.audit(write_log(tmp_path, write(random_keyed_run(1))), **options)


def test_following_counts_each_delivery_once_while_the_window_moves():
    steps = ("s send {0}a", "s send {0}b", "c consume {0}a", "c consume {0}b")
    lines = ["; ".join(f"{step.format(n)} key=k{n}" for step in steps) for n in range(60)]
    assert follow_keys(events(";".join(lines)), 10, 500) == (0, ["holds: no violation in 120 deliveries"])
    lines[30] = "s send x; s send y; c consume y; c consume x"
    code, printed = follow_keys(events(";".join(lines)), 10, 500)
    assert (code, len(printed), printed[0]) == (12, 2, "log:123: violation: c delivers y before x (key k)")
    assert follow_keys(events(";".join(["s send z", *lines[:30], "c consume z"])), 10, 500)[0] == 3


def test_following_withdraws_a_violation_that_later_lines_overturn(monkeypatch):
    monkeypatch.setattr("precede.checker.audit.follow.window.IDLE_FACTOR", 0)
    log = events(SENDS + "c consume a; c consume b; c consume a; c consume b")
    code, printed = follow_keys(log, size=20, attempt="last")
    assert (code, [line.split(": ")[1] for line in printed[:-1]]) == (0, ["violation", "withdrawn"])


def test_following_keeps_a_violation_whose_sends_leave_the_window(monkeypatch):
    monkeypatch.setattr("precede.checker.audit.follow.window.IDLE_FACTOR", 0)
    others = [f"s send {n}x key=j; c consume {n}x key=j" for n in range(10)]
    log = events(";".join(["s send a; s send b", *others[:4], "c consume b; c consume a", *others[4:]]))
    assert follow_keys(log, 3, 20)[0] == 12


def test_following_without_a_key_does_not_pass_over_a_failure():
    lines = events("s send a; s send b; c consume a; c failed a; c consume b").encode().splitlines(True)
    assert follow(lines, "log", ReadOptions(), 100, lambda line: None) == "incomplete"
