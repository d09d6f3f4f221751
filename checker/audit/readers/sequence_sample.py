"""Infer the meanings of fields for --sequence: whose record it is, where its position counts, and how it ended."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import replace
from itertools import filterfalse
from typing import Any

import pyarrow as pa

from . import message_fields, sequence_fields
from .failure_fields import (
    LEVEL,
    RARE_FIELDS,
    Outcome,
    has_disposition_name,
    has_outcome_name,
    holds_levels,
    holds_outcomes,
    is_error_field,
    is_level_field,
    is_success_field,
    may_report_failures,
    mentions_failure,
    read_outcome,
)
from .field_sample import FieldSample
from .fields import (
    CONSUMER_NAMES,
    ENVELOPE,
    FIELD_NAMES,
    PARTITION_NAMES,
    PAYLOAD,
    SECONDS_PER_DAY,
    SERVICE_NAMES,
    SHARD_NAMES,
    STATEMENT,
    STATEMENT_KIND,
    TIMESTAMP,
    TOPIC_NAMES,
    FieldLayout,
    guess_key_field,
    is_partition,
    normalise_inner_name,
    normalise_name,
    to_string,
)
from .sequence_fields import LEVEL_NAMES, UNNAMED_CONSUMER
from .times import parse_times
from .vocabulary import says_failure


class SequenceSample(FieldSample):
    """The first records of a log for --sequence. They need neither a kind, nor a process, nor a message id."""

    def layout(self) -> FieldLayout:
        """Assign fields to the meanings that tell whose record it is, and what its position counts within."""
        position = self.fields["sequence"][0]
        self.fields["clock"] = []
        others = () if self.fields.get("leading") else self.values  # the user's parts are all that there are
        self.fields["epoch"] = sequence_fields.find_epoch(position, others)
        self.fields["subposition"] = sequence_fields.find_subposition(position, others)
        if STATEMENT in self.values:  # the records come from lines of text
            self.fields.setdefault("kind", [STATEMENT_KIND])
            self.fields.setdefault("text", [STATEMENT])
        else:
            self._choose_kind_if_telling(self.values.get(position, {}))
        self._choose_consumer_and_stream(position)
        self._choose_failure_fields()
        if self.key:
            self.fields["key"] = sequence_fields.add_key_twin(self.key[0])
        if self.key and self.key[1:]:
            self.fields["subkey"] = [twin for name in self.key[1:] for twin in sequence_fields.add_key_twin(name)]
        self._choose_identity(position)
        if not self.key:
            free = [*self.fields["content"], *self.fields["details"], *self._unassigned_fields()]
            free = list(filterfalse(is_partition, free)) if self.overrides.get("partition") == "" else free
            self.fields["key"] = list(filterfalse(self._is_counter, guess_key_field(free)))
        examples = self._choose_examples()
        ignored = [one for one in self._unassigned_fields() if one[:1] != "(" and not isinstance(examples[one], dict)]
        self._choose_dispositions()
        is_wrapped = ENVELOPE in self.values
        layout = FieldLayout(self.fields, self.words, examples, ignored, process=UNNAMED_CONSUMER)
        return replace(layout, is_wrapped=is_wrapped, divider=self._find_divider(), differing=self._list_differing())

    def _list_differing(self) -> list[str]:
        meanings = ["sequence", "channel", "partition", "sender", "group", *(["key", "subkey"] if self.key else [])]
        columns = [self.values.get(name, {}) for meaning in meanings for name in self.fields.get(meaning, ())]
        groups = defaultdict(list)
        for row in columns[0]:
            groups[tuple(to_string(column.get(row)) for column in columns)].append(row)
        repeated = [rows for rows in groups.values() if rows[1:]]

        def differs(column: Mapping[int, Any]) -> bool:
            return any(len({to_string(column.get(row)) for row in rows}) > 1 for rows in repeated)

        return [name for name in self.fields["details"] if differs(self.values.get(name, {}))]

    def _find_divider(self) -> tuple[str, str] | None:
        meanings = ("process", "partition", "channel", "sender", "group", "service", "execution", "namespace")
        inferred = ((one, name) for one in meanings if one not in self.overrides for name in self.fields[one])
        sizes = {pair: len(self._distinct_values(pair[1])) for pair in inferred if pair[1] in self.values}
        return max((pair for pair in sizes if sizes[pair] > 1), key=sizes.__getitem__, default=None)

    def _is_counter(self, name: str) -> bool:
        column, positions = self.values.get(name, {}), self.values.get(self.fields["sequence"][0], {})
        pairs = [(to_string(positions[row]), to_string(column[row])) for row in column if row in positions]
        return message_fields.counts_records(pairs)

    def _choose_consumer_and_stream(self, position: str) -> None:
        """Choose the fields that say who took a record, from which stream, and when."""
        consumers = [name for name in self._unassigned_fields() if normalise_name(name) in CONSUMER_NAMES]
        consumers = [name for name in consumers if not self._is_only_in_other_output(name, "process")]
        # Hosts and pods become replicas of one consumer below. An `actor` or `site` is more likely part of the data.
        services = [name for name in self._candidates("process") if normalise_inner_name(name) in SERVICE_NAMES]
        self._assign("process", [*filterfalse(self._is_counter, consumers), *services])
        channels = sequence_fields.drop_subjects(position, self._candidates("channel"), self.values)
        self._assign("channel", channels or self._list_tables() or self._list_named(TOPIC_NAMES, "channel"))
        has_partitions = sequence_fields.counts_within_partition(position, bool(self.key))
        partitions = self._candidates("partition") or self._list_named(PARTITION_NAMES + SHARD_NAMES, "partition")
        self._assign("partition", partitions if has_partitions else [])
        counts_all_senders = sequence_fields.is_set_by_broker(position, self.values)
        self._assign("sender", [] if counts_all_senders else self._candidates("sender"))
        self._assign("time", self._list_times(self.values.get(position, {})))
        for meaning in ("execution", "group", "instance", "namespace", "service"):
            self._assign(meaning, self._candidates(meaning))

    def _list_free_fields(self) -> list[str]:
        """Return the fields without a meaning that may be the consumer's: neither the key nor in the payload."""
        return [name for name in self._unassigned_fields() if name not in (self.key or ()) and not PAYLOAD.search(name)]

    def _candidates(self, meaning: str) -> list[str]:
        """Leave out the key and the payload: a column `status` or `host` of a changed row is not about its consumer.

        Nor is a part of the position, such as the `t` in MongoDB's timestamp, the time at which the consumer took it.
        """
        position, keys = self.fields["sequence"][0], () if meaning == "partition" else self.key or ()
        names = (name for name in super()._candidates(meaning) if name not in keys)
        names = (name for name in names if not self._is_only_in_other_output(name, meaning))
        return [name for name in names if not (name.startswith(f"{position}.") or PAYLOAD.search(name))]

    def _is_only_in_other_output(self, name: str, meaning: str) -> bool:
        """Return whether only lines without a position have this field, as "Consumer started" has the `groupId`.

        Such a line may still report a failure, or show that the records are of several groups or partitions.
        """
        if meaning == "status" or (meaning in ("group", "partition") and len(self._distinct_values(name)) > 1):
            return False
        records = self.values.get(self.fields["sequence"][0], {})
        return bool(records) and records.keys().isdisjoint(self.values[name])

    def _choose_failure_fields(self) -> None:
        """Choose all fields that can mark a failed attempt. A status with other words too marks a possible one."""
        if "status" in self.overrides:
            return
        free = self._list_free_fields()
        # Certain signs: an error field, a log level, or a status whose values are all outcomes.
        errors = [name for name in free if is_error_field(name)]
        errors = [name for name in errors if name.rpartition(".")[0] not in errors]  # an object counts as a whole
        levels = [name for name in free if is_level_field(name) and holds_levels(name, self._distinct_values(name))]
        named = dict.fromkeys([*self._candidates("status"), *filter(is_success_field, free)])
        statuses = [name for name in named if not is_error_field(name)]
        outcomes = [name for name in statuses if holds_outcomes(self._distinct_values(name))]
        rare = [name for name in RARE_FIELDS if name not in self.values and name not in (self.key or ())]
        self.fields["status"] = list(dict.fromkeys([*outcomes, *errors, *levels, *rare]))
        # Possible signs: any other status, and fields such as `msg` in which some value tells of a failure.
        others = [name for name in free if may_report_failures(name, self._distinct_values(name))]
        possible = dict.fromkeys([*statuses, *others])
        self.fields["possible_status"] = [name for name in possible if name not in self.fields["status"]]

    def _choose_dispositions(self) -> None:
        """Choose all fields that are left, unless it is known that they differ between harmless duplicates."""
        names = [name for name in self._unassigned_fields() if self._may_tell_outcome(name)]
        if names and "status" not in self.overrides:
            self.fields["disposition"] = names

    def _may_tell_outcome(self, name: str) -> bool:
        is_object = any(isinstance(value, dict) for value in self.values[name].values())  # its inner fields count
        if is_object or PAYLOAD.search(name) or message_fields.is_in_payload(name) or self._is_row_id(name):
            return False
        if has_outcome_name(name) or mentions_failure(name):  # `attempt_result` and `will_retry` are no mere counters
            return True
        if name.lower() == "delivered" and any(map(str.isalpha, self._distinct_values(name))):
            return True  # unlike the number of that name in NATS, which counts the attempts
        if (STATEMENT in self.values or self.overrides.get("message") == "") and not has_disposition_name(name):
            # The data may differ between the records of a message: the user has said so, or a logger's text has them.
            return not message_fields.is_consumers_own(name) and any(map(mentions_failure, self._distinct_values(name)))
        return not message_fields.is_consumers_own(name)

    def _choose_identity(self, position: str) -> None:
        """Choose the id, the content and the details of a message (see `message_fields`)."""
        free = [name for name in self._unassigned_fields() if not name.startswith(f"{position}.")]
        # An id differs from position to position. The `EventId` of .NET's loggers, for one, does not.
        count = len(self._distinct_values(position)) if position in self.values else 0
        varying = [name for name in free if "id" in name.lower() and 2 * len(self._distinct_values(name)) > count]
        ids = self.fields.setdefault("message", message_fields.find_message_id(varying))
        self.fields["content"], self.fields["details"] = [], []
        templates = {to_string(text).partition("\t")[0] for text in self.values.get(STATEMENT, {}).values()}
        if len(templates) > 1 and "message" not in self.overrides:
            self.fields["message"] = []  # each statement logs other fields of the same message
            return
        rows = self.values.get(position, {}).keys() - self._list_failed_rows()
        if "message" in self.overrides or (ids and rows <= self.values[ids[0]].keys()):  # an id settles it
            return
        free += self.fields.get("possible_status", [])
        content, details = message_fields.sort_content(self.values, [name for name in free if name not in ids])
        payload = content
        # An offset names one record. Only what is likely the message's own can call that in question.
        if sequence_fields.is_offset(position):
            likely = [name for name in filter(message_fields.is_likely_content, details) if not self._is_row_id(name)]
            content, details = [], [*ids, *content, *likely]
            self.fields["message"] = []
        else:
            own_ids = [name for name in details if message_fields.is_plain_message_id(name, self.values)]
            content, details = [*content, *own_ids], [name for name in details if name not in own_ids]
        if STATEMENT in self.values:  # a logger prints whatever helps, such as counters and times
            details = [name for name in details if name in (*ids, *payload) or message_fields.is_likely_content(name)]
        self.fields["content"], self.fields["details"] = content, details

    def _is_row_id(self, name: str) -> bool:
        return name.lower() == "id" and message_fields.counts_rows(self.values[name])

    def _list_failed_rows(self) -> set[int]:
        columns = {name: self.values.get(name, {}) for name in self.fields["status"]}
        cells = ((name, row, to_string(value)) for name, column in columns.items() for row, value in column.items())
        return {row for name, row, value in cells if read_outcome(name, value.strip()) == Outcome.FAILURE}

    def _list_times(self, records: Mapping[int, Any]) -> list[str]:
        """Return the fields that most likely tell when the consumer took the records in these rows.

        A field such as `timestamp` may be the producer's, while the time before a line is the consumer's own.
        """
        usual = self._candidates("time")
        named = sequence_fields.find_consumer_times(self._list_free_fields())
        own = [name for name in named if 2 * self._count_times(name, records) > len(records)]
        has_prefixes = TIMESTAMP in usual and records.keys() <= self.values[TIMESTAMP].keys()
        has_level = any(normalise_name(name) in LEVEL_NAMES for name in self.values.keys() - {LEVEL})
        if has_prefixes or (usual and has_level):
            own = [name for name in own if "." not in name]  # `order.processed_at` is less certain than a logger's time
        # A handler may log when it ends, so its start is better than the time before its line.
        has_starts = any(normalise_inner_name(name).startswith("start") for name in usual)
        return own[:1] or ([TIMESTAMP] if has_prefixes and not has_starts else usual)

    def _count_times(self, name: str, rows: Iterable[int]) -> int:
        """Return how many of these rows have a time in a field. `processed_on` may be a host or a mere date."""
        values = (to_string(self.values[name][row]).strip() for row in rows if row in self.values[name])
        times = parse_times(pa.chunked_array([[value for value in values if value.isprintable()]], pa.string()))
        return len([time for time in times.drop_null().to_pylist() if time % SECONDS_PER_DAY])

    def _list_named(self, spellings: tuple[str, ...], meaning: str) -> list[str]:
        """Return the fields with other names for a partition or a topic, as in Kinesis, Event Hubs and Spring."""
        names = (name for name in self._unassigned_fields() if normalise_inner_name(name) in spellings)
        return [name for name in names if not (PAYLOAD.search(name) or self._is_only_in_other_output(name, meaning))]

    def _list_tables(self) -> list[str]:
        """Return the field for the table of a change event, which stands for the topic."""
        return [name for name in self.values if name == "table" or name.endswith(("source.table", "source.collection"))]

    def _choose_kind_if_telling(self, positions: Mapping[int, Any]) -> None:
        """Choose a kind field only if most records have a verb in it. Else it is the type of a business event."""
        self._choose_kind()
        words = self._column("kind")
        verbs = [row for row in positions if self.words.is_about_transport(words.get(row, ""))]
        rows = [row for row in positions if not says_failure(words.get(row, ""))]  # a failure may be of either
        is_named = all(
            normalise_inner_name(name) in FIELD_NAMES["kind"] and not PAYLOAD.search(name)
            for name in self.fields["kind"]
        )
        if "kind" not in self.overrides and not (is_named and 2 * len(verbs) > len(rows)):
            self.fields["kind"] = []
