"""Parse records as Kafka's and Pulsar's own tools and clients print them, one on each line.

Each form gives the fields of a Kafka record, as far as the line has them: `topic`, `partition`, `offset`, `timestamp`
with its `timestampType`, `key` and `value`. The fields of a key or value in JSON are added as "value.inner".
"""

import re

from .fields import Record
from .line_formats import parse_key_values, unwrap_record
from .records import Skipped
from .vocabulary import Vocabulary, says_failure

_TIMESTAMP_TYPE = r"(?P<timestampType>CreateTime|LogAppendTime)"
_CONSOLE_LABELS = re.compile(
    rf"(?:{_TIMESTAMP_TYPE}:(?P<timestamp>\d++)\t|NO_TIMESTAMP\t)?"
    r"(?:Partition:(?P<partition>\d++)\t)?(?:Offset:(?P<offset>\d++)(?:\t|$))?(?>(?:Delivery|Epoch):\w++\t)*+"
)
"""Matches what `kafka-console-consumer` prints before the headers, the key and the value."""
_OTHER_LABEL = re.compile(r"([A-Za-z]\w{0,30}):\d++\t")
_HEADERS = re.compile(r'NO_HEADERS|[^{":]++:.*')
_JAVA_RECORD = re.compile(
    r"ConsumerRecord\(topic = (?P<topic>[^,]++), partition = (?P<partition>\d++), (?:leaderEpoch = \w++, )?"
    rf"offset = (?P<offset>\d++), (?:{_TIMESTAMP_TYPE} = (?P<timestamp>\d++), )?"
    r"(?>.*?, key = )(?>(?P<key>.*?), value = )(?P<value>.*?)(?:\)[^)]*+)?$"
)
_PYTHON_RECORD = re.compile(
    r"ConsumerRecord\(topic='(?P<topic>[^']++)', partition=(?P<partition>\d++), (?:leader_epoch=[\w-]++, )?"
    r"offset=(?P<offset>\d++), timestamp=(?P<timestamp>[\w-]++), timestamp_type=(?P<timestampType>\w++), "
    r"key=(?>(?:b?')?(?P<key>.*?)'?, value=)(?:b?')?(?P<value>.*?)'?, (?:headers|checksum)="
)
_PULSAR_MESSAGE = re.compile(r"(?:\w++:\[[^\]]*+\], )*?key:\[(?P<key>[^\]]*+)\], (?>.*?\bcontent:)(?P<value>.*)")
NULLS = (None, "null", "None")


def parse_console_line(line: str, words: Vocabulary) -> Record | Skipped | None:
    """Parse a line of `kafka-console-consumer` or `pulsar-client consume`, or one with a printed `ConsumerRecord`."""
    if line.count("ConsumerRecord(topic") > 1:
        return Skipped("several records on one line")
    labels = _CONSOLE_LABELS.match(line)
    assert labels is not None  # it matches the empty string
    other = _OTHER_LABEL.match(line, labels.end())
    if other and not labels["offset"] and "offset" in words.sought[:1]:
        return Skipped(f"`{other[1]}` stands in place of `Offset`")
    record = _parse_cells(line, labels, words) or _parse_printed_record(line, words)
    if record is None:
        return None
    return unwrap_record({name: value for name, value in record.items() if value not in NULLS}, words)


def _parse_cells(line: str, labels: re.Match[str], words: Vocabulary) -> Record | None:
    """Parse the cells of `kafka-console-consumer`, between which it prints tabs."""
    cells = line[labels.end() :].split("\t")
    if cells[0] == "NO_HEADERS" or (len(cells) > 2 and _HEADERS.fullmatch(cells[0])):
        del cells[0]
    # Without labels, only a key before JSON is told from other text. Except for --sequence, that may be a vector clock.
    is_keyed_json = len(cells) == 2 and (cells[1].startswith('{"') or cells[1] == "null") and words.ignores_payloads
    if not (labels.end() or is_keyed_json):
        return None
    key, *value = cells if len(cells) > 1 else (None, *cells)
    return labels.groupdict() | {"key": key, "value": "\t".join(filter(None, value))}


def _parse_printed_record(line: str, words: Vocabulary) -> Record | None:
    """Parse a message of `pulsar-client`, or a record of the Java or Python client with the logger's text before it."""
    if message := _PULSAR_MESSAGE.match(line):
        return message.groupdict()
    before, marker, rest = line.partition("ConsumerRecord(")
    match = _JAVA_RECORD.match(marker + rest) or _PYTHON_RECORD.match(marker + rest)
    if match is None:
        return None
    status = {"status": "error"} if any(map(says_failure, before.split())) else {}
    return status | (parse_key_values(before, words, least=1) or {}) | match.groupdict()
