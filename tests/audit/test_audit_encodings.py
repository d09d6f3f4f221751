"""A log is UTF-8, or what its byte-order mark or --encoding says. Bytes that do not decode never give a verdict."""

import csv
import gzip
import io
import json
import random

import pytest

import precede
from precede.checker.support.decoding import decode_text, escape_kept_bytes
from precede.checker.support.errors import EnvironmentProblem, UsageError
from tests.common.fixtures.audit_logs import TRIANGLE, write_log
from tests.common.fixtures.messaging_spans import CLUSTER_A, format_spans, handle, send
from tests.common.support.audit_comparison import assert_same, follow
from tests.common.support.sampling import choose_seeds

BY_KEY = {"sequence": "version", "key": "key"}
COLOGNE = "consumer,key,version\nZoë,Köln,1\nZoë,Köln,3\nZoë,Köln,2\nZoë,Genf,1\nZoë,Genf,2\n"
CZECH = "key,version\nŤa,5\nŤa,6\nŹa,1\nŹa,2\n"
TOKYO = "key,version\n東京,1\n東京,3\n東京,2\n"
KEYS = {
    "utf-8": ["Köln", "東京", "Москва", "القاهرة", "ord-1"],
    "utf-8-sig": ["Zoë", "서울", "Αθήνα"],
    "utf-16": ["Köln", "東京", "Москва"],
    "cp1252": ["Köln", "Genève", "Århus", "ord-1"],
    "cp1250": ["Ťa", "Źa", "Łódź"],
    "cp1251": ["Москва", "Київ", "ord-1"],
    "shift_jis": ["東京", "表", "ソ", "ポ"],  # the second byte of the last three is a backslash or a bar
    "gbk": ["北京", "上海", "ord-1"],
}
DAMAGE = {"utf-16": b"\0\xdc", "cp1252": b"\x81", "cp1250": b"\x81", "cp1251": b"\x98"}
"""What does not decode in each encoding, if that is not the byte 255."""
MARK = "~"


def format_csv(records):
    text = io.StringIO()
    csv.writer(text).writerows([("key", "version"), *records])
    return text.getvalue()


def format_each(line):
    return lambda records: "".join(line.format(key, version) + "\n" for key, version in records)


LAYOUTS = [
    format_csv,
    format_each('{{"key": "{}", "version": {}}}'),
    format_each("key={} version={}"),
    format_each("INFO Applied version={1} key={0}"),
]


def encode(text, encoding):
    """Return the bytes of a text, with damage in place of `MARK`."""
    plain = {"utf-16": "utf-16-le", "utf-8-sig": "utf-8"}.get(encoding, encoding)
    mark = "\ufeff".encode(plain) if plain != encoding else b""
    return mark + DAMAGE.get(encoding, b"\xff").join(part.encode(plain) for part in text.split(MARK))


@pytest.mark.fuzz
@pytest.mark.every_change
@pytest.mark.parametrize("encoding", KEYS)
def test_a_faulty_log_never_holds_and_equals_its_twin_with_the_encoding(tmp_path, encoding):
    def audit(data, **options):
        return precede.audit(write_log(tmp_path, data, "x.log"), **BY_KEY, **options)

    for seed in choose_seeds(4):
        rng, layout = random.Random(seed), LAYOUTS[seed % len(LAYOUTS)]
        keys = rng.sample(KEYS[encoding], 3)
        versions = {key: [1, 3, 2, 4] if key == keys[0] else [1, 2, 3, 4] for key in keys}
        records = [(key, versions[key].pop(0)) for key in rng.sample(keys * 4, 12)]
        twin = audit(layout(records).encode())
        assert (twin.exit_code, twin.keys["regression"]) == (12, keys[:1]), seed
        assert audit(encode(layout(records), encoding), encoding=encoding).json == twin.json, seed
        assert audit(encode(layout(records), encoding)).exit_code in (3, 12), seed

        row, cut = records.index((keys[0], rng.choice([2, 3]))), rng.randrange(len(keys[0]))
        records[row] = keys[0][:cut] + MARK + keys[0][cut + 1 :], records[row][1]
        for options in ({}, {"encoding": encoding}):
            damaged = audit(encode(layout(records), encoding), **options)
            assert damaged.exit_code == 3 and "--encoding" in damaged.json["answer"], seed


@pytest.mark.parametrize(
    ("data", "line"),
    [
        (COLOGNE.encode().replace("Köln,2".encode(), b"K\xc3\xffln,2"), 4),
        (b'{"key": "ord-1", "version": 1}\n{"key": "ord-1", "version": 3}\n{"key": "or\xe4-1", "version": 2}\n', 3),
        (b"Applied version 1 for key a\nApplied version 3 for key a\nApplied version \xe4 for key a\n", 3),
        (b"Applied key=a version=11\nApplied key=a version=13\nApplied key=a version=14\xe42\n", 3),
        (b"key,version\na,2\na,1\n\xe4,1\n", 4),
    ],
    ids=["CSV", "JSON", "position", "end of a position", "beside a violation"],
)
def test_a_damaged_byte_in_a_used_field_is_named_with_its_line(tmp_path, monkeypatch, data, line):
    log = write_log(tmp_path, data, "x.log")
    for result in precede.audit(log, **BY_KEY), follow(monkeypatch, log, **BY_KEY):
        assert result.json["answer"].startswith(f"incomplete: x.log, line {line}: a field has bytes that do not decode")
        assert result.exit_code == 3 and "--encoding" in result.json["answer"]


@pytest.mark.parametrize(
    ("text", "encoding", "code"), [(COLOGNE, "cp1252", 12), (CZECH, "Windows-1250", 0), (TOKYO, "shift_jis", 12)]
)
def test_another_encoding_gives_a_verdict_only_once_it_is_named(tmp_path, monkeypatch, text, encoding, code):
    log = write_log(tmp_path, text.encode(encoding), "x.csv")
    assert precede.audit(log, **BY_KEY).exit_code == follow(monkeypatch, log, **BY_KEY).exit_code == 3
    named = BY_KEY | {"encoding": encoding}
    assert precede.audit(log, **named).exit_code == follow(monkeypatch, log, **named).exit_code == code
    assert precede.audit(write_log(tmp_path, gzip.compress(log.read_bytes()), "x.gz"), **named).exit_code == code


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-32"])
def test_a_byte_order_mark_overrules_the_option(tmp_path, encoding):
    log = write_log(tmp_path, COLOGNE.encode(encoding), "x.csv")
    assert precede.audit(log, **BY_KEY, encoding="cp1251").keys["regression"] == ["Köln"]


def test_utf_16_that_was_named_by_mistake_is_the_cause(tmp_path, monkeypatch):
    log, options = write_log(tmp_path, "key,version\na,1\na,2\n", "x.csv"), BY_KEY | {"encoding": "utf-16-le"}
    with pytest.raises(EnvironmentProblem, match="UTF-8 was read as UTF-16"):
        precede.audit(log, **options)
    with pytest.raises(UsageError, match="UTF-8 was read as UTF-16"):
        follow(monkeypatch, log, **options)


def test_utf_16_without_a_mark_must_be_named(tmp_path):
    log = write_log(tmp_path, COLOGNE.encode("utf-16-le"), "x.csv")
    with pytest.raises(EnvironmentProblem, match="--encoding utf-16-le"):
        precede.audit(log, **BY_KEY)
    assert precede.audit(log, **BY_KEY, encoding="utf-16-le").keys["regression"] == ["Köln"]


def test_a_header_that_does_not_decode_asks_for_the_encoding(tmp_path):
    log = write_log(tmp_path, "Schlüssel;version\na;2\na;1\n".encode("cp1252"), "x.csv")
    with pytest.raises(UsageError, match="--encoding cp1252"):
        precede.audit(log, sequence="version", key="Schlüssel")
    assert precede.audit(log, sequence="version", key="Schlüssel", encoding="cp1252").exit_code == 12


@pytest.mark.parametrize("name", ["klingon", "hex", "idna", ""])
def test_an_unknown_encoding_is_a_mistake(tmp_path, name):
    with pytest.raises(UsageError, match="--encoding"):
        precede.audit(write_log(tmp_path, TRIANGLE), encoding=name)


@pytest.mark.parametrize(
    ("data", "options"),
    [
        (b"key,version,comment\na,1,gr\xfcn\na,2,\n", BY_KEY),
        (b'{"key": "a", "version": 1, "payload": "\xff"}\n{"key": "a", "version": 2, "payload": "\xfe"}\n', BY_KEY),
        (b'{"key": "\xff", "offset": 1}\n{"key": "\xfe", "offset": 2}\n', {"sequence": "offset"}),
        (b"Applied key=a version=1\n    at M\xfcller.run(M.java:4)\nApplied key=a version=2\n", BY_KEY),
        (b"process,kind,id,text\na,send,1,\xe4\na,send,2,\nb,deliver,1,\nb,deliver,2,\n", {}),
    ],
    ids=["comment", "payload", "unused key", "stack trace", "text of an event"],
)
def test_bytes_elsewhere_do_no_harm(tmp_path, data, options):
    assert precede.audit(write_log(tmp_path, data, "x.log"), **options).exit_code == 0


@pytest.mark.parametrize(("old", "new"), [(b'"m3"', b'"m\xe4"'), (b'["b"]', b'["\xe4"]'), (b"7.5", b'"7\xe4"')])
def test_sends_and_deliveries_get_no_verdict_either(tmp_path, monkeypatch, old, new):
    log = write_log(tmp_path, TRIANGLE.encode().replace(old, new, 1))
    for result in precede.audit(log), follow(monkeypatch, log):
        assert result.exit_code == 3 and "--encoding" in result.json["answer"]


def test_spans_get_none_if_a_used_attribute_does_not_decode(tmp_path, monkeypatch):
    own = CLUSTER_A | {"kafka.message.key": "Köln"}
    text = format_spans(send(1, 0, own), send(2, 100, own), handle(3, 200, 2, own), handle(4, 300, 1, own))
    log, key = write_log(tmp_path, text.encode("cp1252")), {"key": "kafka.message.key"}
    for result in precede.audit(log, **key), follow(monkeypatch, log, **key):
        assert result.exit_code == 3 and "--encoding" in result.json["answer"]
    assert precede.audit(log, **key, encoding="cp1252").keys["early"] == ["Köln"]


@pytest.mark.slow
@pytest.mark.parametrize("key", [b"\xe4rd-1", b"or\xe4-1", b"ord-\xe4"])
def test_an_expression_does_not_pass_over_a_damaged_key(tmp_path, monkeypatch, key):
    log = write_log(tmp_path, b"Applied v1 to ord-1\nApplied v3 to ord-1\nApplied v2 to " + key + b"\n", "x.log")
    options = BY_KEY | {"parser": r"v(?<version>\d+) to (?<key>[\w-]+)"}
    for result in precede.audit(log, **options), follow(monkeypatch, log, **options):
        assert result.exit_code == 3 and "line 3: a field has bytes" in result.json["answer"]


def test_kept_bytes_stay_apart_and_can_be_stored():
    texts = [decode_text(data) for data in (b"a\xe4", b"a\xe5", b"\xff\xfea\0\0\xdc")]
    assert [escape_kept_bytes(text.encode().decode()) for text in texts] == [r"a\xe4", r"a\xe5", r"a\x00\xdc"]


@pytest.mark.external
def test_spark_decodes_as_one_process_does(spark, tmp_path):
    # These keys are valid UTF-8 too, which Spark would read as other letters.
    rows = [{"key": key, "version": version} for key, version in (("Ã©", 2), ("eÌ€", 1), ("Ã©", 1))]
    text = "".join(json.dumps(row, ensure_ascii=False) + "\n" for row in rows)
    named = assert_same(write_log(tmp_path, text.encode("cp1252")), spark, **BY_KEY, encoding="cp1252")
    assert named["keys"]["regression"] == ["Ã©"]
    assert "--encoding" in assert_same(write_log(tmp_path, TOKYO.encode("shift_jis")), spark, **BY_KEY)["answer"]
