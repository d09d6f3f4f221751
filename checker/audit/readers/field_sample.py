"""Infer the meaning of each field of a log from the field names and from their values in the first records.

Example: the record `{"svc": "shop", "op": "publish", "msgId": 7}` gives process = svc, kind = op and message = msgId. A
name only makes a field a candidate. Where several fit, the values decide: the kind must hold known verbs, and the
message id should occur in both sends and receipts. --field overrides the choice.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ..tables import DELIVER, RECEIVE, SEND, format_option, shorten
from .clock_parser import parse_clock
from .fields import (
    ALWAYS_READ,
    CONTAINER,
    ENVELOPE,
    FIELD_NAMES,
    MACHINE_NAMES,
    MAX_FIELDS,
    PROGRAM_NAMES,
    TIMESTAMP,
    FieldLayout,
    Record,
    guess_key_field,
    normalise_inner_name,
    normalise_name,
    parse_process_list,
    to_string,
)
from .sequence_fields import split_compound
from .vocabulary import MAX_SCANNED_LENGTH, Vocabulary

_SURROGATE = re.compile(r"[\ud800-\udfff]")


class FieldSample:
    """The first records of a log, stored as each field's values by row."""

    def __init__(self, records: Sequence[Record], overrides: Mapping[str, str], words: Vocabulary) -> None:
        self.words, self.overrides = words, overrides
        self.values: dict[str, dict[int, Any]] = {}  # [field][index of the record], without empty values
        for row, record in enumerate(records):
            for name, value in record.items():
                is_usable = name in self.values or (len(self.values) < MAX_FIELDS and not _SURROGATE.search(name))
                if is_usable and value not in (None, ""):
                    self.values.setdefault(name, {})[row] = value
        # The fields of each meaning. The user's come first, and `_assign` never replaces a meaning that is here.
        self.fields = {meaning: [self._resolve_name(name)] if name else [] for meaning, name in overrides.items()}
        if "," in (position := overrides.get("sequence", "")) and position not in self.values:  # such as "term,index"
            *self.fields["leading"], last = map(self._resolve_name, split_compound(position))
            has_all = all(name in self.values for name in self.fields["leading"])
            self.fields["sequence"] = [last if has_all else position]
        if words.aliases:  # a name that this log has comes first
            names = [*self.fields["sequence"], *map(self._resolve_name, words.aliases)]
            self.fields["sequence"] = sorted(names, key=lambda name: name not in self.values)
        self.key = self.fields.pop("key", None)  # the key may have another meaning too, such as the partition
        if self.key and self.key[0] not in self.values:
            parts = list(map(self._resolve_name, split_compound(self.key[0])))
            self.key = parts if all(name in self.values for name in parts) else self.key
        self.kinds: dict[int, int | None] = {}  # by row, for those with a kind field; None for an unknown verb

    def _resolve_name(self, name: str) -> str:
        """Return the field that the user means. Case and punctuation may differ, and an unambiguous "outer." lack."""
        if name in self.values:
            return name
        normal = normalise_name(name)
        respelled = [other for other in self.values if normalise_name(other) == normal]
        if respelled:
            return respelled[-1]
        inner = [other for other in self.values if normalise_inner_name(other) == normal]
        if len(inner) == 1:
            return inner[0]
        longer = [other for other in self.values if other.endswith(f".{name}")]
        return longer[0] if len(longer) == 1 else name

    def layout(self) -> FieldLayout:
        """Assign fields to all meanings, and return the layout with the ignored fields and the warnings."""
        self._assign_all()
        ignored = self._unassigned_fields()
        reasons = self._list_incomplete_reasons()
        if self.fields["kind"] and self.fields["message"] and "clock" not in self.overrides:
            ignored += self.fields.pop("clock")  # message ids are more informative than clocks
        for meaning in ALWAYS_READ:
            if meaning not in self.values and meaning not in self.overrides:
                self.fields[meaning].append(meaning)
        examples = self._choose_examples()
        used = self._assigned_fields()
        ignored = [name for name in ignored if name not in (CONTAINER, TIMESTAMP, ENVELOPE)]
        # An object does not count as ignored if one of its inner fields is used.
        ignored = [name for name in ignored if not _has_inner_field(name, used)]
        layout = FieldLayout(self.fields, self.words, examples, ignored, reasons, is_wrapped=ENVELOPE in self.values)
        return replace(layout, has_other_output=self._has_other_output())

    def _assign_all(self) -> None:
        """Give each field at most one meaning. Names such as `event` or `msg` have several, so the order matters."""
        self._assign("clock", [name for name in self._candidates("clock") if self._holds_clocks(name)])
        self._choose_kind()
        self._choose_process()
        self._choose_message()
        self._assign("destinations", [name for name in self._candidates("destinations") if not self._is_topic(name)])
        topics = filter(self._is_topic, self._candidates("destinations"))
        self._assign("channel", [*self._candidates("channel"), *topics])
        for meaning in ("sender", "partition", "time", "execution", "text"):
            self._assign(meaning, self._candidates(meaning))
        self._choose_replicas()
        if not self.fields["clock"]:  # logs with clocks have no handlers
            for meaning in ("group", "status", "end", "trace"):
                self._assign(meaning, self._candidates(meaning))
        is_start = any("start" in name.lower() for name in self.fields["time"])  # else it may be the end
        self._assign("duration", self._candidates("duration") if is_start else [])
        guessed = guess_key_field([*self._unassigned_fields(), *self.fields["partition"]])
        self.fields["key"] = guessed if self.key is None else self.key[:1]
        if self.key and self.key[1:]:
            self.fields["subkey"] = self.key[1:]

    def _has_other_output(self) -> bool:
        """Return whether the records without a kind look like unrelated output of the program.

        One that mentions a message id or a verb is a suspect: it may be an event that was not understood. Some must be
        above suspicion, and there must be fewer suspects than events.
        """
        ids = {id for row, id in self._column("message").items() if self.kinds.get(row)}
        if not ids:
            return False
        is_suspect: dict[int, bool] = {}  # for each record without a kind
        for values in self.values.values():
            for row in (row for row in values if row not in self.kinds and not is_suspect.get(row)):
                text = to_string(values[row])[:MAX_SCANNED_LENGTH]
                parts = {text, *text.split(), *re.findall(r"[\w-]+", text)}
                is_suspect[row] = not ids.isdisjoint(parts) or bool(self.words.find_verb(text))
        events = [row for row, kind in self.kinds.items() if kind]
        return sum(is_suspect.values()) < min(len(is_suspect), len(events))

    def _choose_examples(self) -> Record:
        """Return the first value of each field; an empty list only if it has no other."""
        examples: Record = {}
        for name, column in self.values.items():
            filled = (value for value in column.values() if value != [])
            examples[name] = next(filled, [])
        return examples

    def _assigned_fields(self) -> set[str]:
        return {name for names in self.fields.values() for name in names}

    def _unassigned_fields(self) -> list[str]:
        used = self._assigned_fields()
        return [name for name in self.values if name not in used and name.rpartition(".")[0] not in used]

    def _candidates(self, meaning: str) -> list[str]:
        """Return the unassigned fields whose names suggest this meaning, likeliest first."""
        # The exact name is best, a prefix of the line worst; then outer names beat inner ones, and usual beat rare.
        spellings, ranks = FIELD_NAMES[meaning], {}
        for name in self._unassigned_fields():
            if meaning not in ("clock", "text") and all(isinstance(v, dict) for v in self.values[name].values()):
                continue
            for depth, spelling in enumerate((normalise_name(name), normalise_inner_name(name))):
                if spelling in spellings and name not in ranks:
                    ranks[name] = (name != meaning, name in (CONTAINER, TIMESTAMP), depth, spellings.index(spelling))
        return sorted(ranks, key=ranks.__getitem__)

    def _assign(self, meaning: str, names: Sequence[str]) -> None:
        """Assign the first field, and any that occur only in other records (services name them differently)."""
        chosen: list[str] = []
        for name in names:
            if all(self.values[name].keys().isdisjoint(self.values[other]) for other in chosen):
                chosen.append(name)
        self.fields.setdefault(meaning, chosen)

    def _column(self, meaning: str) -> dict[int, str]:
        """Return, by row, the value of the first field with this meaning that the row has."""
        names = reversed(self.fields[meaning])
        return {row: to_string(value).strip() for name in names for row, value in self.values.get(name, {}).items()}

    def _distinct_values(self, name: str, *kinds: int) -> set[str]:
        """Return the values of a field; with `kinds`, only those in events of these kinds."""
        return {to_string(v) for row, v in self.values[name].items() if not kinds or self.kinds.get(row) in kinds}

    def _holds_clocks(self, name: str) -> bool:
        """Return whether one of the first values of a field is a vector clock. `ts`, for one, may be a time."""
        texts = map(to_string, list(self.values[name].values())[:20])
        return any(text[:1] in "{[(<m" and not isinstance(parse_clock(text), str) for text in texts)  # m: Go's map[

    def _choose_kind(self) -> None:
        """Choose the field that says send, receive or deliver: by its name, or else by the verbs among its values."""
        named = self._candidates("kind")
        kinds_in: dict[str, list[int]] = {}  # for each field, the kinds of those values that are known verbs
        for field in dict.fromkeys([*named, *self._unassigned_fields()]):
            strings = (value for value in self.values[field].values() if isinstance(value, str))
            kinds_in[field] = [kind for kind in map(self.words.kind, strings) if kind]
        fitting = [name for name, kinds in kinds_in.items() if kinds and name in named]
        if not self.fields["clock"] and not fitting:
            fitting = [name for name, kinds in kinds_in.items() if 2 * len(kinds) > len(self.values[name])]
        # The best field has the most different kinds, and then the most known verbs.
        fitting.sort(key=lambda name: (name != "kind", -len(set(kinds_in[name])), -len(kinds_in[name])))
        self._assign("kind", fitting or [name for name in named if name != "event" or not self.fields["clock"]])
        self.kinds = {row: self.words.kind(word) for row, word in self._column("kind").items()}

    def _choose_process(self) -> None:
        """Among `service`, `host`, `pid` etc., prefer a field whose values are destinations, then one that varies."""
        addressed = {name for to in self._candidates("destinations") for name in self._processes_in(to)}

        def rank(name: str) -> tuple[bool, ...]:
            values = self._distinct_values(name)
            return name != "process", addressed.isdisjoint(values), len(values) < 2

        self._assign("process", sorted(self._candidates("process"), key=rank))

    def _choose_replicas(self) -> None:
        """Choose the fields that tell apart the replicas which the process field merges, and the service's field."""

        def is_named(name: str, spellings: Sequence[str]) -> bool:
            return normalise_name(name) in spellings or normalise_inner_name(name) in spellings

        if self.fields["clock"] and not (self.fields["kind"] and self.fields["message"]):
            return
        is_service = any(is_named(name, FIELD_NAMES["service"]) for name in self.fields["process"])
        is_program = any(is_named(name, PROGRAM_NAMES) for name in self.fields["process"])
        if (is_service or is_program) and "process" not in self.overrides:
            candidates = [name for name in self._candidates("instance") if is_service or is_named(name, MACHINE_NAMES)]
            self.fields.setdefault("instance", self._keep_splitting_fields(candidates) or candidates[:1])
            self._assign("namespace", self._candidates("namespace"))
        self._assign("service", self._candidates("service"))

    def _keep_splitting_fields(self, candidates: list[str]) -> list[str]:
        """Return the fields that each split some process further than the process field and the earlier ones do."""
        identity: dict[int, object] = dict(self._column("process"))  # by row
        chosen = []
        for name in candidates:
            finer = {row: (coarse, to_string(self.values[name].get(row))) for row, coarse in identity.items()}
            rows = identity.keys() & self.values[name].keys()
            if len({finer[row] for row in rows}) > len({identity[row] for row in rows}):
                identity = dict(finer)
                chosen.append(name)
        return chosen

    def _processes_in(self, name: str, *kinds: int) -> set[str]:
        """Return the names that a field lists; with `kinds`, only those in events of these kinds."""
        values = (v for row, v in self.values[name].items() if not kinds or self.kinds.get(row) in kinds)
        return {process for value in values for process in parse_process_list(value) or ()}

    def _choose_message(self) -> None:
        """Among fields such as `id`, `msg` and `seq`, prefer the one whose values occur in both sends and receipts."""

        def count_matches(name: str) -> int:
            return len(self._distinct_values(name, SEND) & self._distinct_values(name, RECEIVE, DELIVER))

        def is_prose(name: str) -> bool:
            return any(" " in text.strip() for text in self._distinct_values(name, SEND, RECEIVE, DELIVER))

        def rank(name: str) -> tuple[bool | int, ...]:
            received = self._distinct_values(name, RECEIVE, DELIVER)
            # The first three spellings, such as "messageid", can mean nothing else.
            is_id = normalise_name(name) in FIELD_NAMES["message"][:3] or (name == "message" and not is_prose(name))
            is_mostly_unmatched = 2 * count_matches(name) < len(received)
            return is_mostly_unmatched, not is_id, is_prose(name), -len(self._distinct_values(name, SEND))

        names = sorted(self._candidates("message"), key=rank)
        if any(self.kinds.values()):
            names = [name for name in names if self._distinct_values(name, SEND, RECEIVE, DELIVER)]
        if self.fields["clock"]:
            names = [name for name in names if self.kinds and (count_matches(name) or not is_prose(name))]
        self._assign("message", names)

    def _is_topic(self, name: str) -> bool:
        """Return whether a destination field is really a topic: receipts have it too, and it names no process."""
        named = self._processes_in(name, RECEIVE, DELIVER)
        may_be_topic = name != "destinations" and bool(named and self.fields["process"])
        return may_be_topic and named.isdisjoint(self._column("process").values())

    def _list_incomplete_reasons(self) -> list[str]:
        """Return warnings about ignored or absent fields that may change the verdict."""
        reasons = [
            f"the first records have no field `{shorten(name)}` ({format_option('--field', f'{meaning}={name}')})"
            for meaning, name in self.overrides.items()
            if name and meaning != "key" and self.fields[meaning][0] not in self.values
        ]
        if self.fields["destinations"] or "destinations" in self.overrides:
            return reasons
        process = self._column("process")
        processes = set(process.values())
        for name in self._unassigned_fields():
            sends = {row: v for row, v in self.values[name].items() if self.kinds.get(row) == SEND}
            named = self._processes_in(name, SEND)
            names_others = all(parse_process_list(v) != [process.get(row)] for row, v in sends.items())
            if named and named <= processes and names_others:
                option = format_option("--field", f"destinations={name}")
                reasons.append(
                    f"the field `{shorten(name)}` was ignored, but at sends it names other processes: give "
                    f"{option}, or --field destinations= if these are no destinations"
                )
        return reasons


def _has_inner_field(name: str, names: Iterable[str]) -> bool:
    return any(other.startswith(f"{name}.") for other in names)
