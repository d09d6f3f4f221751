"""Arrow reads NDJSON whose vector clocks are objects, with the result of the parser of single lines."""

import json
import random

import pytest

from precede.checker.audit.readers import ndjson
from precede.checker.audit.readers.json_templates import ANY_OBJECT, read_columns
from precede.checker.audit.readers.sources import ReadOptions, detect_logs

FIRST = '{"host":"a","clock":{"a":1},"text":"starts"}\n'
PLAIN = ['"clock":{"a":2,"b:80":10,"é":0}', '"clock": {"a": 2, "b": 1}', '"clock":{}', '"text":"\\u003c no clock"']
OTHERS = [
    '"clock":{"a, b":2}',
    '"clock":{"a}":2}',
    '"clock":{":80":2}',
    '"clock":{"\\u00e9":2}',
    '"clock":{"a":2e0}',
    '"clock":{"a":{"b":2}}',
    '"clock" : {"a":2}',
    '"clock":null',
    '"clock":"{a=2}"',
    '"peer":{"clock":{"b":7}}',
    '"peer":{"clock":{"b":7}},"c\\u006Cock":{"a":2}',
    '"log":"{\\"host\\":\\"b\\",\\"clock\\":{\\"b\\":1}}"',
    '"log": "op=send id=1"',
    '"log":"op\\u003dsend id\\u003d1"',
]


@pytest.mark.parametrize("fields", PLAIN + OTHERS)
def test_both_parsers_give_the_same_events(tmp_path, monkeypatch, fields):
    (tmp_path / "log.ndjson").write_text(FIRST)
    [log] = detect_logs([tmp_path], ReadOptions())
    block, layout = f'{FIRST}\n{{"host":"a",{fields}}}\n{FIRST}', log.form.layout
    assert (ndjson._parse_with_arrow(block.encode(), 1, layout) is not None) == (fields in PLAIN)
    events = ndjson.parse_block(block, 1, layout, 0, "run")
    monkeypatch.setattr(ndjson, "_parse_with_arrow", lambda *given: None)
    assert events.to_pylist() == ndjson.parse_block(block, 1, layout, 0, "run").to_pylist()


@pytest.mark.fuzz
def test_templates_read_a_clock_as_python_does_or_not_at_all():
    rng, accepted = random.Random(0), 0
    for _ in range(5000):
        letters = list(f'{{"host":"a",{rng.choice(PLAIN * 5 + OTHERS)},"text":"starts"}}')
        for at in rng.sample(range(len(letters)), rng.randrange(3)):
            letters[at] = rng.choice(["", letters[at]]) + rng.choice(["", *'{}":, 0-.\\\n'])
        text = rng.choice([FIRST, ""]) + "".join(letters) + "\n"
        if columns := read_columns(text.encode(), [(["clock"], ANY_OBJECT)]):
            accepted += 1
            clocks = [json.loads(clock or "null") for clock in columns[0].to_pylist()]
            assert clocks == [json.loads(line).get("clock") for line in text.splitlines()], text
    assert accepted > 1000
