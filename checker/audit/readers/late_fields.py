"""Notice the fields that first appear after the sampled lines of a log, for --sequence.

A field such as `error_code` may first occur in line 50,000, and then show that a repeated offset is the retry of a
failed attempt. So `LateFields` reads on, collects the log records with something new, infers a field layout from these,
and adds to the old one the fields that tell of failures or tell messages apart.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace

import pyarrow as pa
import pyarrow.compute as pc

from .failure_fields import has_outcome_name, read_outcome
from .fields import MAX_FIELDS, FieldLayout, Record, to_string
from .nested_lists import infer_layout
from .records import Entry

CONTEXT_RECORDS = 200
"""How many ordinary records are kept, since the meaning of a field depends on the others."""
_FAILURE_MEANINGS = ("status", "possible_status")
_LATE_MEANINGS = {name: name for name in (*_FAILURE_MEANINGS, "disposition", "content", "details")}
_LATE_MEANINGS["message"] = "details"
"""The meaning that a late field gets for each inferred one. An id that earlier records lack settles nothing."""


class LateFields:
    """Watches the records of one log for new fields, and for the first failure in a field such as `msg`."""

    def __init__(self, overrides: Mapping[str, str]) -> None:
        self.overrides = overrides  # the field that the user named for each meaning
        self.context: list[Record] = []  # some records with nothing new
        self.noticed: set[str] = set()  # the new fields
        self.failed: set[str] = set()  # the fields that have shown their first failure

    @property
    def is_full(self) -> bool:
        """Whether there were so many new fields that further ones are ignored."""
        return len(self.noticed) + len(self.failed) >= MAX_FIELDS

    def may_have_news(self, layout: FieldLayout, fields: pa.Table) -> bool:
        """Return whether `extend` may notice something in some records, given a table of all their fields."""
        filled = {name for name in fields.column_names if fields[name].null_count < fields.num_rows}
        if filled - layout.examples.keys() - self.noticed:
            return True
        watched = (name for name in _list_watched(layout, filled) if name not in self.failed)
        return any(
            pa.types.is_nested(fields[name].type)
            or pa.types.is_timestamp(fields[name].type)  # Arrow has changed these strings
            or any(_fails({name: value}, name) for value in pc.unique(fields[name]).to_pylist())
            for name in watched
        )

    def extend(self, layout: FieldLayout, entries: Iterable[Entry]) -> FieldLayout:
        """Return the layout with the late fields of these entries. No field loses its meaning."""
        watched = _list_watched(layout, layout.examples)
        unusual: list[Record] = []
        for _, record in entries:
            if not isinstance(record, dict) or self.is_full:
                continue
            names = {name for name in record.keys() - layout.examples.keys() if record[name] not in (None, "")}
            names -= self.noticed
            failing = {name for name in (*watched, *filter(has_outcome_name, names)) if _fails(record, name)}
            watched += [name for name in names if has_outcome_name(name)]
            if names or failing - self.failed:
                self.noticed |= names
                self.failed |= failing
                unusual.append(record)
            elif len(self.context) < CONTEXT_RECORDS:
                self.context.append(record)
        if not unusual:
            return layout
        return _merge_layouts(layout, infer_layout([*self.context, *unusual], self.overrides, layout.words))


def _list_watched(layout: FieldLayout, names: Iterable[str]) -> list[str]:
    """Return the fields that are named like an outcome, but have shown no failure in the first records."""
    read = {name for meaning in _FAILURE_MEANINGS for name in layout.sampled_fields(meaning)}
    return [name for name in names if name not in read and has_outcome_name(name)]


def _fails(record: Record, name: str) -> bool:
    return record.get(name) is not None and bool(read_outcome(name, to_string(record[name]).strip()))


def _merge_layouts(layout: FieldLayout, inferred: FieldLayout) -> FieldLayout:
    """Return `layout` with the late fields of the `inferred` one. `examples` has a value of each known field."""
    fields = {meaning: list(names) for meaning, names in layout.fields.items()}
    failure_fields = {name for meaning in _FAILURE_MEANINGS for name in layout.fields.get(meaning, ())}
    for meaning, target in _LATE_MEANINGS.items():
        settled = failure_fields if meaning in _FAILURE_MEANINGS else layout.examples
        for name in inferred.sampled_fields(meaning):
            if name not in settled:
                # A known field whose first values showed no outcome is not certain to hold one.
                is_uncertain = meaning == "status" and name in layout.examples
                fields.setdefault("possible_status" if is_uncertain else target, []).append(name)
    used = {name for names in fields.values() for name in names}
    ignored = [name for name in layout.ignored if name not in used]
    return replace(layout, fields=fields, examples={**inferred.examples, **layout.examples}, ignored=ignored)
