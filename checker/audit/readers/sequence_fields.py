"""Recognise, by their names, the fields that matter to an audit with --sequence.

What a position counts within depends on its sort. A Kafka offset counts within a partition. A *log position*, such as a
database's log sequence number (LSN), counts within that log. A *version* counts for each key.

Most tests look at the last part of a name, in lower case and without punctuation. A name in parentheses is a
pseudo-field that the readers add. Several functions return a list with one name or none, as a field layout stores it.
"""

import re
from collections.abc import Collection, Iterable, Mapping
from typing import Any

UNNAMED_CONSUMER = "the consumer"
"""The process of records in which no field names one."""
LEVEL_NAMES = ("level", "levelname", "severity")
_LOG_POSITION = re.compile(r".*(?:offset|lsn|scn)|pos|position|tpo")
_COUNTER = re.compile(r".*(?:version|revision|sequence|sequenceno|sequencenumber|seqno|seqnum|eventnumber)|seq")
_STREAM_SEQUENCE = re.compile(r".*(?:streamseq(?:uence)?|seq(?:uence)?stream|natssequence)|sseq")
_TIE_BREAKER = re.compile(r"i|inc|increment|ord|ordinal|counter|logical|.*(?:index|idx|nanos|nsec|serialno)")
"""Matches the names of fields that may order the records with one position."""
_CONSUMER_TIME = re.compile(r"(?:(applied|processed|handled)|(consumed))(?:at|on|time|timestamp|ts)(?:ms|utc)?")
"""Leaves out `received_at` and `delivered_at`, which often tell of goods, and `processing_time`, a duration."""
_SUBPOSITIONS = {"sequencenumber": "subsequencenumber", "t": "i", "seconds": "nanos"}
"""For the names of some positions, the field beside them that certainly orders the records with one position."""
_SOURCE_TIMES = (
    ("timestamp", {"nextlsn"}),
    ("timestamp", {"action", "lsn", "columns"}),
    ("time", {"subject", "seq", "data"}),
    ("time", {"subject", "seq", "stream"}),
)
"""The time of the commit in wal2json's two formats, and that of storing in NATS, with the fields that stand beside."""
_CHANGE_EVENT_PART = re.compile(r"(.*?)(?:wallTime|clusterTime|fullDocument|updateDescription)")
"""Matches the fields of a change event of MongoDB in which every time is the server's or the writer's."""
_DEBEZIUM_CONSTANTS = ("source.version", "source.sequence", "schema.version")
"""The release of the connector, a pair of positions in a string, and the version of the schema."""


def _last_word(name: str) -> str:
    return re.sub(r"[\W_]", "", name[-200:].rpartition(".")[2].rpartition(",")[2].lower())


def split_compound(name: str) -> list[str]:
    """Return the fields of a position such as "term,index", the most significant first."""
    return [part.strip() for part in name.split(",") if part.strip()] or [name]


def to_group_name(name: str) -> str:
    """Return the name of the --parser group for a field, such as `str_seq` for "str seq"."""
    return name if name.isidentifier() else re.sub(r"\W|^(?=\d)", "_", name)


def is_stream_sequence(name: str) -> bool:
    """Return whether a field is named as the clients of NATS name the number of a message in its stream."""
    return bool(_STREAM_SEQUENCE.fullmatch(re.sub(r"[\W_]", "", name[-200:].lower())))


def is_subject(name: str) -> bool:
    """Return whether a field holds subjects, of which one stream of NATS has many."""
    return _last_word(name) == "subject"


def is_beside_subject(name: str, names: Collection[str]) -> bool:
    """Return whether a field is a plain `seq` or `sequence` in an object that has a subject."""
    beside = (other for other in names if other.rpartition(".")[0] == name.rpartition(".")[0])
    return _last_word(name) in ("seq", "sequence") and any(map(is_subject, beside))


def drop_subjects(name: str, channels: list[str], names: Collection[str]) -> list[str]:
    """Return the candidates for the channel, without subjects if the positions in the field `name` are a stream's."""
    others = [channel for channel in channels if not is_subject(channel)]
    return others if is_stream_sequence(name) or (others and is_beside_subject(name, names)) else channels


def is_offset(name: str) -> bool:
    """Return whether a field holds offsets, which count the records of one partition."""
    return _last_word(name).endswith("offset") or _last_word(name) == "tpo"  # .NET's TopicPartitionOffset


def counts_within_partition(name: str, has_key: bool) -> bool:
    """Return whether the positions in a field can be compared only within one partition.

    A key that moves to another partition keeps its versions, and such a move is a common cause of reordering.
    """
    return is_offset(name) or not has_key


def is_log_position(name: str) -> bool:
    """Return whether a field counts within a partition or a database's log, and not for each key as a version does."""
    return bool(_LOG_POSITION.fullmatch(_last_word(name)))


def is_set_by_broker(name: str, names: Iterable[str]) -> bool:
    """Return whether a position counts through all senders: that of a log, a NATS stream, or a message group of SQS."""
    has_group = _last_word(name) == "sequencenumber" and "messagegroupid" in map(_last_word, names)
    return has_group or is_log_position(name) or is_stream_sequence(name)


def is_counter(name: str) -> bool:
    """Return whether a field gives each message a number of its own, as an offset or a version does, unlike a time."""
    return is_offset(name) or is_stream_sequence(name) or bool(_COUNTER.fullmatch(_last_word(name)))


def find_finer_position(name: str, examples: Mapping[str, Any]) -> str | None:
    """Return another field that may order the records with one position, given one value of each field."""
    outer = name.rpartition(".")[0]
    numbers = {other: value for other, value in examples.items() if other != name and str(value)[:200].isdigit()}
    beside = (other for other in numbers if other.rpartition(".")[0] == outer)
    return next((other for other in beside if _TIE_BREAKER.fullmatch(_last_word(other))), guess_sequence_field(numbers))


def guess_sequence_field(examples: Mapping[str, Any]) -> str | None:
    """Return the field that most likely holds positions, given one value of each field; None if none does."""
    numbered = [
        name
        for name, value in examples.items()
        if not (isinstance(value, dict | list) or name.endswith(_DEBEZIUM_CONSTANTS)) and re.search(r"\d", str(value))
    ]
    cluster_times = (name for name in examples if _last_word(name) == "clustertime")
    if cluster_time := next(cluster_times, None):
        return cluster_time  # MongoDB's, which is an object
    # Offsets come last: if a Kafka record holds a database's change, the position of that change tells more.
    positions = sorted(filter(is_log_position, numbered), key=is_offset)
    return next(iter(positions or [name for name in numbered if is_counter(name)]), None)


def add_key_twin(name: str) -> list[str]:
    """Return a key field of Debezium with its twin: a deleted row is in `before`, and has nothing in `after`."""
    twin = re.sub(r"(^|\.)after\.", r"\1before.", name, count=1)
    return [name] if twin == name else [name, twin]


def list_record_marks(name: str) -> tuple[str, ...]:
    """Return the texts by which a line that cannot be parsed still looks like a record with the field `name`.

    `offset=5` is none of them, since Kafka's clients log that about themselves.
    """
    inner = _fold_spelling(split_compound(name)[-1].rpartition(".")[2])
    return f'"{inner}":', f"'{inner}':", "consumerrecord(topic", "\toffset:"


def has_record_mark(line: str, marks: Collection[str]) -> bool:
    """Return whether a line has one of the `marks`, in any case, and with any spaces or escaped quotes."""
    folded = _fold_spelling(line) if marks else ""
    return any(mark in folded for mark in marks)


def _fold_spelling(text: str) -> str:
    return re.sub(r"[ _\\-]", "", text.lower())


def is_consumer_group(name: str) -> bool:
    """Return whether a field for the group surely names a consumer group. A plain `group` may be part of the data."""
    return bool(re.search("consumer|groupid", re.sub(r"[\W_]", "", name[:200].lower())))


def find_consumer_times(names: Iterable[str]) -> list[str]:
    """Return the fields that tell when the consumer took a record; `processed_at` and the like before `consumed_at`."""
    steps: dict[str, int] = {}
    for name in names:
        if match := _CONSUMER_TIME.fullmatch(_last_word(name)):
            steps[name] = match.lastindex or 0  # the number of the group that matched
    return sorted(steps, key=steps.__getitem__)


def is_record_timestamp(name: str, names: Collection[str]) -> bool:
    """Return whether a time field is Kafka's timestamp, which the producer or the broker has set and not the consumer.

    Other fields beside it show that: the type of the timestamp, or all the other fields of a Kafka record, whose
    topic and partition kafkajs keeps outside its `message`. Beside a log level, the timestamp is the logger's.
    The same goes for the `_SOURCE_TIMES` of other exports.
    """
    outer, word = name.rpartition(".")[0], _last_word(name)
    beside = {_last_word(other) for other in names if other.rpartition(".")[0] == outer and other[:1] != "("}
    if name.startswith("("):  # the time before a line
        return False
    if (part := _CHANGE_EVENT_PART.match(name)) and f"{part[1]}operationType" in names:
        return True
    if word in ("ts", "timestamp") and f"{word}type" in beside:
        return True
    others = {"offset", "key", "value"} if outer else {"topic", "partition", "offset", "value"}
    shapes = [("timestamp", others), *_SOURCE_TIMES]
    return any(word == time and fields <= beside for time, fields in shapes) and beside.isdisjoint(LEVEL_NAMES)


def find_subposition(name: str, names: Iterable[str]) -> list[str]:
    """Return the field that orders the records of one position, in a list.

    Those are the rows of one statement in MySQL's log, the records that a producer has aggregated for Kinesis, or
    those of one second in a timestamp of MongoDB or Protocol Buffers.
    """
    outer, word = name.rpartition(".")[0], _last_word(name)
    wanted = "row" if name.endswith("source.pos") else _SUBPOSITIONS.get(word)
    if word == "t" and not outer:  # a logger's time
        return []
    return [other for other in names if other.rpartition(".")[0] == outer and _last_word(other) == wanted][:1]


def find_epoch(name: str, names: Iterable[str]) -> list[str]:
    """Return, in a list, the field at whose changes a position starts again: for MySQL's `source.pos`, the file."""
    file = f"{name.removesuffix('pos')}file"
    return [file] if name.endswith("source.pos") and file in names else []
