"""Reach the position and the key of --sequence where an export has them inside lists.

There are two sorts of lists, which may lie within each other:

- A *batch list* is a list of objects, such as the messages of one poll, or the changes of one transaction. Each item
  becomes a log record, on the line of the object around it.
- A *value row* spells out named values, as `[{"name": "id", "value": 7}]`, or as two lists, `"columnnames": ["id"]` and
  `"columnvalues": [7]`. The wanted value becomes a field.

Lists are opened only for a field that no sampled record has outside them, so the `items` of an order stay a part of it.
After that choice each line is converted on its own, and so alike in one process, on Spark and with --follow.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import chain
from typing import Any

from ..tables import format_option, shorten
from .failure_fields import is_error_field, is_level_field
from .field_sample import FieldSample
from .fields import (
    CONSUMER_NAMES,
    FIELD_NAMES,
    PARTITION_NAMES,
    SHARD_NAMES,
    TOPIC_NAMES,
    FieldLayout,
    Record,
    normalise_inner_name,
    normalise_name,
    to_string,
)
from .line_formats import unwrap_record
from .records import Entry, Skipped, flatten_record
from .sequence_fields import find_consumer_times, is_counter, split_compound
from .sequence_sample import SequenceSample
from .vocabulary import Vocabulary

SAMPLE_ITEMS = 2000
MAX_NESTING = 3
"""The most batches within each other, as in topics, their partitions, and their messages."""
_STREAM_NAMES = {"table", "partition", *PARTITION_NAMES, *SHARD_NAMES, *TOPIC_NAMES, *FIELD_NAMES["channel"]}
_GROUPING_MEANINGS = ("process", "service", "instance", "namespace", "group", "execution", "sender")
_GROUPING_NAMES = {*_STREAM_NAMES, *CONSUMER_NAMES, *(n for one in _GROUPING_MEANINGS for n in FIELD_NAMES[one])}
_HANDLING_NAMES = {name for meaning in ("time", "kind", "status") for name in FIELD_NAMES[meaning]}
_ROW_TWINS = {"identity": "columns", "oldkeys.keyvalues": "columnvalues"}
"""For PostgreSQL's wal2json: from the list with the key of a deleted row, to the list that has it for other rows."""


def infer_layout(records: Sequence[Record], overrides: Mapping[str, str], words: Vocabulary) -> FieldLayout:
    """Infer a layout from a log's first records. `overrides` maps meanings to the user's field names ("": no field)."""
    return (SequenceSample if "sequence" in overrides else FieldSample)(records, overrides, words).layout()


def infer_nested_layout(records: Sequence[Record], overrides: Mapping[str, str], words: Vocabulary) -> FieldLayout:
    """Like `infer_layout`, but look into lists for the fields of --sequence and --key if the records lack them."""
    layout = infer_layout(records, overrides, words)
    missing: list[str] = []
    if layout.has_sequence:
        named = [meaning for meaning in ("sequence", "key") if overrides.get(meaning)]
        missing = [meaning for meaning in named if not layout.sampled_fields(meaning)]
    if missing:
        opener = _ListOpener(overrides, words)
        items = [item for record in records for item in opener.open(record) if isinstance(item, dict)]
        last_items = items[SAMPLE_ITEMS:][-SAMPLE_ITEMS // 4 :]  # the first slice keeps an item from being taken twice
        nested = infer_layout([*items[:SAMPLE_ITEMS], *last_items], overrides, words)
        if any(map(nested.sampled_fields, missing)):
            return replace(nested, sought_in_lists=dict(overrides))
    wanted = overrides.get("sequence", "")
    # If `seq` was found only as `outer.seq`, the user may just as well mean a field of the items of a list.
    in_objects = [one for one in layout.sampled_fields("sequence") if one.count(".") > wanted.count(".")]
    if in_objects:
        in_lists = (name for record in records for name in _list_in_batches(record, wanted))
        if rival := next(in_lists, None):
            options = " or ".join(format_option("--sequence", name) for name in (in_objects[0], rival))
            reason = f"both an object and the items of a list have `{shorten(wanted)}`; give {options}"
            return replace(layout, incomplete_reasons=[*layout.incomplete_reasons, reason])
    return layout


def open_lists(entries: Iterable[Entry], layout: FieldLayout) -> Iterator[Entry]:
    """Yield the entries, with each batch replaced by its items if the layout says so."""
    if not layout.sought_in_lists:
        yield from entries
        return
    opener = _ListOpener(layout.sought_in_lists, layout.words)
    for line, record in entries:
        for item in opener.open(record) if isinstance(record, dict) else [record]:
            yield line, item


def list_known_fields(layout: FieldLayout) -> Iterator[str]:
    """Yield the names that a message about an unknown field may suggest: for --sequence, also those inside lists."""
    yield from layout.examples
    if layout.has_sequence:
        record = dict(layout.examples)
        items = [flatten_record(batch[0]) for _, batch in _list_batches(record) if isinstance(batch[0], dict)]
        yield from (name for one in (record, *items) for _, row in _list_rows(one) for name in row)
        yield from (name for item in items for name in item)


class _ListOpener:
    """Converts records. `overrides` has the field that the user named for each meaning."""

    def __init__(self, overrides: Mapping[str, str], words: Vocabulary) -> None:
        *leading, self.position = split_compound(overrides["sequence"])
        self.key, self.words = overrides.get("key"), words
        parts = split_compound(self.key) if self.key and "," in self.key else []
        others = (name for meaning, name in overrides.items() if name and meaning != "sequence")
        self.named = (*leading, self.position, *others, *parts)
        self.grouping = [*parts, *filter(None, map(overrides.get, ("key", "channel", "partition")))]

    def open(self, record: Record) -> list[Record | Skipped]:
        """Return the records that one stands for: its items, itself, or none if it is an empty batch."""
        return [] if self._is_empty_batch(record) else self._open_batches(record, ())

    def _is_empty_batch(self, record: Record) -> bool:
        """Return whether this is a poll without messages, or a transaction or its marker without changes."""
        lists = [value for value in record.values() if isinstance(value, list)]
        if any(lists) or (self.key and _has_field(record, self.key)):
            return False
        if _has_field(record, self.position):  # the value of a counter still shows that there is no gap
            return bool(self.key) and not is_counter(self.position)
        return bool(lists) or all(isinstance(value, dict | None) or "." in name for name, value in record.items())

    def _open_batches(self, record: Record, path: tuple[str, ...]) -> list[Record | Skipped]:
        """Open the batches that supply the position, or else the key. `path` names those around the record."""
        record = record | self._find_named_values(record, path)
        wanted = next((name for name in (self.position, self.key) if name and not _has_field(record, name)), None)
        if wanted is None or len(path) == MAX_NESTING:
            return [record]
        batches = dict(_list_batches(record))
        # The objects around a batch are left out too: their other fields are there as "outer.inner".
        outer = {name: value for name, value in record.items() if not _holds_batch(name, batches)}
        context = {name: value for name, value in outer.items() if _describes_items(name, self.named)}
        opened: list[Record | Skipped] = []
        for name, batch in batches.items():
            inherited = context if wanted == self.position else outer
            items = [one for item in batch for one in self._open_item(item, inherited, (*path, name))]
            if _any_has_field(items, wanted):
                opened += items
        has_own_positions = wanted == self.position or _any_has_field(chain(*batches.values()), self.position)
        return (opened if has_own_positions else self._keep_one_for_each_key(opened)) or [record]

    def _open_item(self, item: Any, inherited: Record, path: tuple[str, ...]) -> list[Record | Skipped]:
        own = read_item(item, self.words)
        if isinstance(own, Skipped):
            return [own]
        if any(map(_is_time, own)):  # the time of the whole batch must not take its place
            inherited = {name: value for name, value in inherited.items() if name in self.named or not _is_time(name)}
        return self._open_batches(inherited | own, path)

    def _find_named_values(self, record: Record, path: tuple[str, ...]) -> Record:
        """Return the user's fields that lie in a row, or whose names begin with those of the batches around."""
        values = {}
        for name in (name for name in self.named if not _has_field(record, name)):
            rest = name.replace("[]", "")
            for batch in path:
                rest = rest.removeprefix(f"{batch}.")
            if rest in record:
                values[name] = record[rest]
                continue
            # The new values of a row come before its old key, in whichever order the export has them.
            for outer, row in sorted(_list_rows(record), key=lambda one: one[0] in _ROW_TWINS):
                inner = rest.removeprefix(f"{outer}.").removeprefix(f"{_ROW_TWINS.get(outer, outer)}.")
                if inner in row:
                    values[name] = row[inner]
                    break
        return values

    def _keep_one_for_each_key(self, items: list[Record | Skipped]) -> list[Record | Skipped]:
        """Items that share a position are one message. If it changes a row twice, the second change is no repeat."""
        firsts: dict[object, Record | Skipped] = {}
        for item in items:
            if isinstance(item, Skipped):
                firsts[item] = item
                continue
            names = [name for wanted in self.grouping for name in _find_fields(item, wanted)]
            names += sorted(name for name in item if normalise_inner_name(name) in _STREAM_NAMES and "." not in name)
            firsts.setdefault(tuple(to_string(item[name]) for name in names), item)
        return list(firsts.values())


def read_item(item: Any, words: Vocabulary) -> Record | Skipped:
    """Return the record of an item in a JSON array."""
    if isinstance(item, Skipped):
        return item
    return unwrap_record(flatten_record(item), words) if isinstance(item, dict) else Skipped("not a JSON object")


def _list_batches(record: Record) -> Iterator[tuple[str, list[Any]]]:
    for name, items in record.items():
        is_schema = name.endswith("schema.fields")  # of one record of Kafka Connect
        if isinstance(items, list) and dict in map(type, items) and not is_schema:
            yield name, items


def _holds_batch(name: str, batches: Iterable[str]) -> bool:
    """Return whether a field is one of these batches, or an object around one."""
    return any(_is_within(batch, name) for batch in batches)


def _list_in_batches(record: Record, wanted: str, depth: int = MAX_NESTING) -> Iterator[str]:
    """Yield the full names of the fields that `wanted` may stand for in the first item of each batch."""
    for name, (first, *_) in _list_batches(record) if depth else ():
        item = flatten_record(first) if isinstance(first, dict) else {}
        for inner in chain(_find_fields(item, wanted), _list_in_batches(item, wanted, depth - 1)):
            yield f"{name}.{inner}"


def _list_rows(record: Record) -> Iterator[tuple[str, Record]]:
    """Yield the name of each list that is a row, with its values by name."""
    for name, items in record.items():
        if not (items and isinstance(items, list)):
            continue
        names = record.get(name.replace("values", "names").replace("Values", "Names"))
        if names is not items and isinstance(names, list) and len(names) == len(items):
            yield name, dict(zip(map(to_string, names), items, strict=True))
        for label, value in (("name", "value"), ("key", "value"), ("Name", "Value"), ("Key", "Value")):
            if all(isinstance(item, dict) and label in item for item in items):
                yield name, {to_string(item[label]): item[value] for item in items if value in item}


def _find_fields(record: Record, wanted: str) -> list[str]:
    if wanted in record:
        return [wanted]
    return [name for name in record if _is_called(name, wanted)]


def _has_field(record: Record, wanted: str) -> bool:
    is_compound = "," in wanted and all(_has_field(record, part.strip()) for part in wanted.split(","))
    return is_compound or any(record[name] is not None for name in _find_fields(record, wanted))


def _any_has_field(items: Iterable[Any], wanted: str) -> bool:
    return any(isinstance(item, dict) and _has_field(item, wanted) for item in items)


def _is_within(name: str, outer: str) -> bool:
    """Return whether a field is `outer`, or a part of it."""
    return f"{name}.".startswith(f"{outer}.")


@lru_cache(4096)
def _is_time(name: str) -> bool:
    return not name.startswith("(") and normalise_name(name) in FIELD_NAMES["time"]


@lru_cache(4096)
def _is_called(name: str, wanted: str) -> bool:
    """The user's name may differ in case and punctuation, and may omit "outer."."""
    return name.endswith(f".{wanted}") or normalise_name(wanted) in (normalise_name(name), normalise_inner_name(name))


@lru_cache(4096)
def _describes_items(name: str, named: tuple[str, ...]) -> bool:
    """Return whether a field beside a batch says who took its items, from where, when, or with which outcome.

    Others, such as the token for the next page, would make two deliveries of one message look different.
    """
    is_pseudo_field, is_users = name.startswith("("), any(_is_called(name, one) for one in named)
    if is_pseudo_field or is_users or normalise_inner_name(name) in _GROUPING_NAMES:
        return True
    is_outcome = is_level_field(name) or is_error_field(name)
    return is_outcome or normalise_name(name) in _HANDLING_NAMES or bool(find_consumer_times([name]))
