"""A container's long line is read like the line that the application wrote."""

import json

import pytest

import precede
from precede.checker.audit.follow.stream import decode_lines
from precede.checker.audit.on_spark import splits
from precede.checker.audit.readers import encodings
from precede.checker.audit.readers.container_lines import CUT_SHORT
from precede.checker.support.errors import EnvironmentProblem

TIME = "2026-03-14T09:00:00.123456789Z"
LINES = {
    "json": lambda n, body: json.dumps({"body": body, "msg": "processed", "offset": n}, ensure_ascii=False),
    "text": lambda n, body: f"Processed value={body} offset={n}",
}


def cut(line):
    """Cut after 16 KiB. The lines of these tests have only characters of one size."""
    size = 2**14 // len(max(line).encode())
    return [line[start : start + size + 64] for start in range(0, len(line), size + 64)]


def cri(line, stream="stdout"):
    *parts, last = cut(line)
    return [*(f"{TIME} {stream} P {part}" for part in parts), f"{TIME} {stream} F {last}"]


def docker(line, stream="stdout"):
    return [json.dumps({"log": part, "stream": stream, "time": TIME}, ensure_ascii=False) for part in cut(line + "\n")]


def write(path, wrap, form, offsets, letter="a"):
    """Write a log in which the record 13 has three parts, with a line of stderr between them."""
    lines = []
    for n in offsets:
        first, *others = wrap(LINES[form](n, letter * (40_000 // len(letter.encode()) if n == 13 else 2)))
        lines += [first, *(wrap("a warning", "stderr") if others else ()), *others]
    path.write_text("\n".join(lines) + "\n", encoding="utf-8")
    return path


@pytest.mark.slow
@pytest.mark.parametrize("form", LINES)
@pytest.mark.parametrize(("wrap", "letter"), [(cri, "a"), (docker, "a"), (docker, "語")])
def test_a_long_record_counts(tmp_path, monkeypatch, wrap, letter, form):
    monkeypatch.setattr(encodings, "BLOCK_SIZE", 20_000)
    options = {"sequence": "offset", "deliver": "processed"}  # the verb and the offset are in different parts
    healthy = precede.audit(write(tmp_path / "ok", wrap, form, range(10, 18), letter), **options).json
    assert (healthy["exit_code"], healthy["records"]) == (0, 8)
    faulty = precede.audit(write(tmp_path / "bad", wrap, form, [10, 11, 12, 14, 13, 15], letter), **options)
    assert [(one["value"], one["line"]) for one in faulty.json["findings"]] == [("13", 8)]


@pytest.mark.slow
def test_a_parser_sees_the_whole_line(tmp_path):
    log = write(tmp_path / "log", cri, "text", [12, 14, 13])
    assert precede.audit(log, sequence="n", parser=r"Processed value=\w+ offset=(?<n>\d+)").exit_code == 12


def test_a_followed_line_waits_for_its_last_part():
    line = "x" * 40_000
    chunks = [f"{part}\n".encode() for part in [*cri(line), *cri(line)[:2]]]
    *finished, rest = decode_lines(chunks, "log", "utf-8")
    assert finished == [[], [], [(3, f"{TIME} stdout F {line}")], [], []]
    assert rest == [(5, CUT_SHORT)]


@pytest.mark.parametrize("lines", [[json.dumps({"body": "a" * 2**21})], cri("a" * 2**21)], ids=["plain", "parts"])
def test_the_refusal_of_too_long_a_line_names_the_limit(tmp_path, monkeypatch, lines):
    monkeypatch.setattr(encodings, "MAX_LINE_LENGTH", 2**20)
    monkeypatch.setattr(encodings, "BLOCK_SIZE", 2**20)
    (tmp_path / "log").write_text("\n".join(lines) + "\n")
    with pytest.raises(EnvironmentProblem, match="the limit of 1 MiB for a line"):
        precede.audit(tmp_path / "log", format="NDJSON")


@pytest.mark.external
@pytest.mark.parametrize(("wrap", "is_url"), [(cri, False), (docker, False), (cri, True)])
def test_spark_cuts_no_line(spark, tmp_path, monkeypatch, wrap, is_url):
    from precede.checker.audit.on_spark import reading

    monkeypatch.setattr(splits, "SPLIT_BYTES", 5_000)
    monkeypatch.setattr(reading, "is_at_url", lambda log: is_url)
    log = write(tmp_path / "log", wrap, "json", [10, 11, 12, 14, 13, 15])
    findings = precede.audit(log, sequence="offset", spark=spark).json["findings"]
    assert [(one["value"], one["line"]) for one in findings] == [("13", 8)]
