"""The reader of regular JSON lines gives what a parser gives, or nothing."""

import json
import random

import pyarrow as pa
import pytest
from pyarrow import json as arrow_json

from precede.checker.audit.readers import ndjson
from precede.checker.audit.readers.fields import STANDARD_LAYOUT
from precede.checker.audit.readers.json_templates import MAX_TEMPLATES, read_columns

FIELDS = [(["s"], pa.string()), (["n"], pa.int64()), (["o", "t"], pa.float64())]
SCHEMA = pa.schema({"s": pa.string(), "n": pa.int64(), "o": pa.struct({"t": pa.float64()})})
LINES = [
    '{"s": "a: é", "n": -10, "o": {"t": 0.25}, "x": "\\"s\\": 1\\\\"}',
    '{"n":0,"x":[1.5,"s",{"s":true}],"s":"","o":null}',
    '{"s" : null, "o": {"n": 7}, "t": 20}',
    "{}",
]


def read(lines):
    columns = read_columns("".join(f"{line}\n" for line in lines).encode(), FIELDS)
    return columns and [column.to_pylist() for column in columns]


def test_values_are_found_by_their_paths():
    assert read(LINES * 2) == [["a: é", "", None, None] * 2, [-10, 0, None, None] * 2, [0.25, None, None, None] * 2]


@pytest.mark.parametrize(
    "line",
    [
        *(f'{{"n": {value}}}' for value in ("01", "1.", "-", "1.5", "1e3", '"1"', "true", "[1]", 2**63, '1, "n": 2')),
        *('{"s": "\\n"}', '{"s": "\t"}', '{"s": "a\\', '{"s": 1}', '{"o": 1}', '{"n": 1}{"n": 1}', "", "null"),
    ],
)
def test_an_unusual_line_is_left_to_the_parser(line):
    assert read(['{"n": 1}', '{"s": "a"}', line]) is None


def test_irregular_lines_are_left_to_the_parser():
    lines = [json.dumps({f"x{number}": 1}) for number in range(MAX_TEMPLATES + 1)]
    assert read(lines[1:]) and read(lines) is None


@pytest.mark.fuzz
def test_a_damaged_line_is_read_as_arrow_reads_it_or_not_at_all():
    choose, accepted = random.Random(0), 0
    options = arrow_json.ParseOptions(explicit_schema=SCHEMA, unexpected_field_behavior="ignore")
    for _ in range(5000):
        line = original = choose.choice(LINES)
        for _ in range(choose.randint(1, 2)):
            at = choose.randint(0, len(line))
            line = line[:at] + choose.choice(["", *'"\\{}[]:,.-+019 \t\n\0eusnoté']) + line[at + choose.randint(0, 1) :]
        lines = choose.sample([original, line], 2)
        if found := read(lines):
            table = arrow_json.read_json(pa.BufferReader("\n".join(lines).encode()), parse_options=options)
            assert found == list(table.flatten().to_pydict().values()), line
            accepted += 1
    assert accepted > 500


def test_a_long_block_gives_the_same_events_without_a_parser(monkeypatch):
    records = [{"process": "a", "kind": "send", "message": "m", "time": 1.5}, {"process": "b", "kind": "deliver"}]
    block = "".join(f"{json.dumps(record)}\n" for record in records * 3)
    expected = ndjson.parse_block(block, 7, STANDARD_LAYOUT, 0, "run")
    monkeypatch.setattr(ndjson, "MIN_TEMPLATE_BYTES", 0)
    monkeypatch.delattr(ndjson, "arrow_json")
    assert ndjson.parse_block(block, 7, STANDARD_LAYOUT, 0, "run") == expected
