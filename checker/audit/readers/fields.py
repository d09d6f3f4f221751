"""The meanings that the fields of a log can have, their usual names, and the field layout that maps one to the other.

Beside those of `FIELD_NAMES`, an audit with --sequence has these meanings:

- `sequence` is the position, `epoch` what it counts within, and `subposition` what orders the log records that share
  one;
- `leading` has the more significant parts of a position that the user composed of several fields;
- `status` marks a failed attempt, and `possible_status` one that may have failed;
- `disposition` is any other field, since it may say what became of a message;
- `content` is surely a part of the message, while `details` may be the message's or the consumer's own.
"""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import date, time
from decimal import Decimal
from difflib import get_close_matches
from functools import lru_cache
from typing import Any, NamedTuple, Protocol
from uuid import UUID

import numpy as np

from precede.checker.support.decoding import has_kept_bytes
from precede.checker.support.errors import UsageError
from ..tables import shorten
from .encodings import NAME_ENCODING
from .vocabulary import Vocabulary

CONTAINER, TIMESTAMP = "(container)", "(time stamp)"
"""The pseudo-fields in which readers store the container name and the timestamp that prefix a line."""
LINE = "(line)"
"""The pseudo-field for a whole line: among the examples of a layout, and in a record that was found in text."""
STATEMENT, STATEMENT_KIND, TEMPLATE = "(statement)", "(kind)", "(template)"
"""The pseudo-fields of `text_lines`. The first has four parts, with tabs between them: the line's template, its values
that may name a stream, its step, and its data. The last is for --field, and has the first two of these. The second is
the kind of the line."""
_SPELLINGS = {
    "kind": "kind type event op action eventtype eventkind eventname operation verb direction",
    "process": "process proc processid processname node nodeid nodename service servicename svc actor replica host "
    "hostname pid rank app instance pod site who container logstreamname logstream containername podname "
    "systemdunit syslogidentifier",
    "message": "messageid msgid mid message msg id seq seqno seqnum sequence sequencenumber offset number num eventid "
    "taskid jobid uuid",
    "destinations": "destinations destination dests dest dst to recipients recipient receivers receiver targets target",
    "sender": "sender senderid from src origin source producer publisher",
    "channel": "channel chan topic queue subject stream",
    "partition": "partition",
    "clock": "clock vc vclock vectorclock vector vectortime vt timestamp ts",
    "time": "time timestamp ts t datetime timems when at date start starttime startedat",
    "execution": "execution run",
    "text": "text msg message description event",
    "service": "service servicename svc app application deployment",
    "instance": "instance instanceid serviceinstanceid pod podname replica replicaid host hostname container "
    "containerid containername logstreamname logstream node worker workerid consumername pid",
    "namespace": "namespace servicenamespace namespacename",
    "group": "consumergroup group groupid consumergroupname subscription",
    "status": "status outcome result success ok error",
    "end": "end endtime endedat finished finishedat",
    "duration": "duration durationms durations durationus durationns elapsed elapsedms",
    "trace": "traceid trace",
    "key": "",
}
"""`kind` is the verb of an event, `channel` a topic or queue, `clock` a vector clock, `execution` the name of a run,
`instance` a replica of a service, and `group` a consumer group. `key` and `subkey` are what --key names."""
KEY_NAMES = re.compile(
    r"(?P<key>(?:.*(?:kafka|message|msg|partition|ordering|record|shard|entity|aggregate))?keys?|.*messagegroup(?:id)?)"
    r"|(?P<entity>.*(?:order|aggregate|entity|account|messaging(?:message)?conversation)id|order)|(?P<partition>.*partition(?:id)?|shard)"
)
"""The normalised names of fields that --key may be meant for; the groups are in order of likelihood."""
FIELD_NAMES = {meaning: names.split() for meaning, names in _SPELLINGS.items()}
"""The usual field names for each meaning, likeliest first, in lower case and without punctuation."""
ALWAYS_READ = ("process", "kind", "message", "destinations", "execution", "time", "text")
"""Fields that are read under these names even if the first records lack them."""
PROGRAM_NAMES = ("process", "proc", "processname", "processid", "pid")
"""Process fields whose values may recur on several machines, which `MACHINE_NAMES` then tell apart."""
MACHINE_NAMES = ("instance", "instanceid", "pod", "podname", "host", "hostname")
CONSUMER_NAMES = ("consumer", "consumerid", "consumername", "subscriber")
PARTITION_NAMES = (
    *("partitionid", "partitionno", "partitionnumber", "topicpartition", "kafkapartition", "kafkapartitionid"),
    *("receivedpartition", "receivedpartitionid", "kafkareceivedpartition", "kafkareceivedpartitionid"),
)
TOPIC_NAMES = ("topicname", "kafkatopic", "kafkatopicname", "receivedtopic", "kafkareceivedtopic")
"""For --sequence: the names that stand in for `partition` and `topic`, in records and in text alike."""
SHARD_NAMES = ("shard", "shardid", "queueid")
"""What other systems have in place of partitions. A report says when it has taken one of these for the partition."""
SERVICE_NAMES = (*FIELD_NAMES["service"], "process", "processname", "node", "nodeid", "nodename", "container")
PAYLOAD = re.compile(r"(?:^|\.)(?:payload|value|after|before|source|schema|headers)\.")
"""Matches the fields inside a Kafka record or a change event, which its producer wrote."""
ENVELOPE = "(envelope)"
"""The pseudo-field that marks a record which was unwrapped from a string field."""
MAX_FIELDS = 500
_CONTROL_BYTE = re.compile(rb"[\0-\x08\x0b\x0c\x0e-\x1f]")
SECONDS_PER_DAY = 86_400

Record = dict[str, Any]


class FolderFields(NamedTuple):
    """The fields that folders `name=value` give to a part file, or to several that are joined at `first_lines`."""

    values: Sequence[Mapping[str, str | None]] = ({},)
    first_lines: Sequence[int] = (0,)

    def find_parts(self, lines: Any) -> Any:
        """Return the index in `values` for each of an array of line numbers."""
        return np.searchsorted(self.first_lines, lines, side="right") - 1


class Shape(Protocol):
    """Tells which unread lines could be records; see `record_shape.RecordShape`."""

    key: str | None
    steps: frozenset[str]

    def examine(self, entry: Any, missing: frozenset[str]) -> tuple[str, str] | None:
        """Return the word that excludes an entry which could be a record, and its text."""

    def find_alias(self, text: str) -> str | None:
        """Return the other name under which a line has what may be its position."""


@dataclass(frozen=True)
class FieldLayout:
    """The mapping from a log's fields to their meanings.

    `fields` lists the field names for each meaning; the first that has a value counts. `examples` has one value of each
    sampled field. `process` is the default for events in which no field names a process.
    """

    fields: Mapping[str, Sequence[str]]
    words: Vocabulary = field(default_factory=Vocabulary)  # the verbs for send, receive and deliver
    examples: Mapping[str, Any] = field(default_factory=dict)
    ignored: Sequence[str] = ()  # the sampled fields that got no meaning
    incomplete_reasons: Sequence[str] = ()  # warnings about fields that may change the verdict
    process: str | None = None
    is_wrapped: bool = False  # whether the events are inside a string field, as in Docker's logs
    has_other_output: bool = False
    """Whether the sampled records without a kind are unrelated output, with neither a verb nor a message id."""
    sought_in_lists: Mapping[str, str] = field(default_factory=dict)
    """If the records must be taken from lists (see `nested_lists`): the field that the user named for each meaning."""
    divider: tuple[str, str] | None = None
    """For --sequence: the inferred field that divides the records into the most groups, after its meaning."""
    differing: Sequence[str] = ()
    """For --sequence: the details in which sampled records with one position and ordering group differ."""
    folders: FolderFields = field(default_factory=FolderFields)
    lacks_resources: bool = False  # of spans; see `SpanFacts`
    date_order: str | None = None  # whether the day or the month comes first; see `date_order`
    guesses_dates: bool = False  # whether that is a guess, on which --order time must not rest
    shape: Shape | None = field(default=None, compare=False, repr=False)  # that of the first records

    @property
    def names(self) -> list[str]:
        """The names of all fields to read."""
        return list(dict.fromkeys(name for names in self.fields.values() for name in names))

    def sampled_fields(self, meaning: str) -> list[str]:
        """Return the fields with this meaning that occur in the first records."""
        return [name for name in self.fields.get(meaning, ()) if name in self.examples]

    @property
    def has_sequence(self) -> bool:
        """Whether the log is read for --sequence. A record's position then stands for its message id."""
        return "sequence" in self.fields

    @property
    def has_both_ends(self) -> bool:
        """Whether records name a sender and destinations, from which the process of an event follows."""
        return bool(self.sampled_fields("sender") and self.sampled_fields("destinations"))

    @property
    def missing(self) -> list[str]:
        """The meanings that are needed to find messages but that no field provides."""
        if self.has_sequence:
            return [] if self.sampled_fields("sequence") else ["sequence"]
        has_process = self.process or self.has_both_ends
        needed = ([] if has_process else ["process"]) + ([] if self.sampled_fields("clock") else ["kind", "message"])
        return [meaning for meaning in needed if not self.sampled_fields(meaning)]


STANDARD_LAYOUT = FieldLayout({meaning: (meaning,) for meaning in (*FIELD_NAMES, "name") if meaning != "key"})
"""The layout in which each field is named after its meaning."""


def normalise_name(name: str) -> str:
    """Strip case, punctuation and unit from a field name: "Message-ID" gives "messageid", "Time (s)" gives "time"."""
    return re.sub(r"[\W_]", "", name[:200].lower().split(" (")[0])


@lru_cache(4096)
def normalise_inner_name(name: str) -> str:
    """Return the normalised last part of "outer.inner"."""
    return normalise_name(name.rpartition(".")[2])


def guess_key_field(names: Iterable[str]) -> list[str]:
    """Return the field that most likely holds the key of a message, in a list; an empty list if none does."""
    ranks: dict[str, int] = {}
    for name in names:
        if match := KEY_NAMES.fullmatch(normalise_name(name)):
            ranks[name] = match.lastindex or 0  # the number of the group that matched
    return sorted(ranks, key=ranks.__getitem__)[:1]


def is_partition(name: str) -> bool:
    """Return whether a key field numbers partitions, so that its values mean something only within a topic."""
    match = KEY_NAMES.fullmatch(normalise_name(name))
    return bool(match and match["partition"])


def unknown_field_error(meaning: str, name: str, known: Iterable[str]) -> UsageError:
    """Return the error for --key or --field with a field that is not among the `known` ones of the log."""
    known = list(dict.fromkeys(known))
    names = [shorten(other) for other in known if not other.startswith("(")][:MAX_FIELDS]
    outer, _, inner = name.lower().rpartition(".")
    nested = [other for other in names if other.lower().startswith(outer) and other.lower().endswith(f".{inner}")]
    similar = nested or [other for other in names if name.lower() in other.lower()]
    similar = similar or get_close_matches(name[:200], names, 3)
    hint = f"did you mean {' or '.join(similar[:3])}?" if similar else f"it has {', '.join(names[:20]) or 'none'}"
    if any(map(has_kept_bytes, known)):
        hint = f"the names of its fields have bytes that do not decode; {NAME_ENCODING}"
    elif meaning == "sequence" and not similar:
        hint += "; for a number in other text, give --parser an expression with a group of that name"
    option = f"--{meaning} " if meaning in ("key", "sequence") else f"--field {meaning}="
    return UsageError(f"{option}{shorten(name)}: the log has no such field; {hint}")


def to_string(value: Any) -> str:
    """Convert a field value to a string; 17.0 becomes "17"."""
    if isinstance(value, str):
        return value
    if type(value) is int or (isinstance(value, float) and value.is_integer()):
        return str(int(value))
    if isinstance(value, bytes):
        return _spell_bytes(value)
    if isinstance(value, Decimal):
        return str(int(value) if value.is_finite() and value == int(value) else value)
    if isinstance(value, UUID | date | time):
        return str(value)
    return json.dumps(value, default=str, ensure_ascii=False)


def _spell_bytes(value: bytes) -> str:
    """Return text as it is, and other bytes in hexadecimal. As text, trimming would merge the keys 9 and 10."""
    if not (value.isspace() or _CONTROL_BYTE.search(value)):
        with suppress(UnicodeDecodeError):
            return value.decode()
    return f"0x{value.hex()}"


def parse_process_list(value: Any) -> list[str] | None:
    """Return the process names in a list, or in a string such as "b, c" or "['b', 'c']"; None for other values."""
    if isinstance(value, str):
        names = (part.strip(" \t\xa0[](){}'\"") for part in re.split(r"[,;|]", value))
        return [name for name in names if name]
    values = value if isinstance(value, list) else [value]
    if all(type(one) in (str, int, float) for one in values):  # `isinstance` would take a Boolean for a number
        return [to_string(one).strip() for one in values]
    return None
