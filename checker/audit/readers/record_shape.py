"""Tell whether a line that was not read could be a record, by its likeness to the first records of its log.

Such a suspect makes the audit incomplete until --other names a word of it. A line is suspect if it has a position or
a message id. A number under another name counts as one in each of these cases:

- The records around the line have skipped that position.
- The line has both the skeleton and the wording of a record.
- It has one of these two, and none of the first records has that number, although they or later ones might.

A line like one before the first record is a banner, to which only the second case applies.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import islice
from math import inf
from typing import NamedTuple

from precede.checker.core.trace.values import printable
from ..tables import OTHER, SEND
from .container_lines import CUT_SHORT
from .failure_fields import holds_levels
from .fields import LINE, FieldLayout, Record, normalise_inner_name, normalise_name, to_string
from .records import STACK_TRACE, Entry, Skipped
from .vocabulary import CONFIRMATIONS, MAX_SCANNED_LENGTH, MAX_WORD_LENGTH, PLAIN_WORDS, TEXT_VERBS, Vocabulary

MAX_RECORDS = 200
"""The number of records from which a shape is learned. --follow keeps no more."""
MAX_DISTANCE = 100
"""How far below the sampled positions a number may still be one. Earlier records may be in another file."""
MAX_QUOTED_LENGTH = 160
_TOKEN = re.compile(
    r"""(?P<name>[^\W\d][\w.-]*+)(?=\\?["']?=|\\?["']:)|(?P<word>[^\W\d]\w*+(?>[-.]\w++)*+)"""
    r"|(?P<number>-?\d\w*+(?>[-.:/+]\w++)*+)(?P<unit> ?%| (?!(?:is|was|has|as)\b)[a-z]*[a-z]s\b)?|="
)
"""Matches the name of a field, a word, a number with any unit or plural noun, or an equals sign."""
_FAILURE = re.compile(
    r"(?i)(?<!after )\b(?:failed|nack\w*|could ?n.?t|cannot|unable|timed out|(?-i:[Ee]rror) \w+ing)\b"
)


class _Outline(NamedTuple):
    """A line or a record, taken apart. All words and names are in lower case."""

    skeleton: str  # "w" for each run of words, "0" for each number, and the equals signs
    words: list[str]  # without names and log levels
    names: list[str]  # those of fields, and the words that stand directly before a number
    values: list[tuple[str, str]]  # what may be a position or an id, after its name or ""
    is_text: bool = True  # the skeleton of other records has only the types of their fields

    @property
    def form(self) -> tuple[str, ...]:
        """What the lines of one statement of a logger share."""
        return self.skeleton, *self.words, *self.names

    def list_selectors(self) -> list[str]:
        """Return the words by which --other can exclude the line, the most telling first."""
        prose = [word for word in self.words if word.isalpha() and len(word) > 2]
        prose.sort(key=lambda word: (word not in TEXT_VERBS, not word.endswith(("ed", "ing")), word in PLAIN_WORDS))
        pairs = [f"{name}={value.lower()}" for name, value in self.values if name in ("partition", "topic")]
        return [word for word in (*prose, *self.names, *self.words, *pairs) if len(word) <= MAX_WORD_LENGTH]


def _outline_text(text: str) -> _Outline:
    skeleton: list[str] = []
    words: list[str] = []
    names, values, name = [], [], ""
    for token in _TOKEN.finditer(text, 0, MAX_SCANNED_LENGTH):
        if token["name"]:
            name = token[0].lower()
            names.append(name)
        elif token["word"]:
            values.append((name, token[0]))
            name = "" if holds_levels("level", [token[0]]) else token[0].lower()
            words += filter(None, [name])
        elif token["number"]:
            if name and words[-1:] == [name]:
                names.append(words.pop())
            if not token["unit"] or skeleton[-1:] == ["="]:
                values.append((name, token["number"]))
            name = ""
        skeleton.append("0" if token["number"] else "w" if token.lastgroup else "=")
    return _Outline(re.sub("w+", "w", "".join(skeleton)), words, names, values)


def _outline(record: Record | Skipped) -> _Outline:
    if isinstance(record, Skipped):
        return _outline_text(record.text)
    if LINE in record:
        return _outline_text(record[LINE])
    fields = {name.lower(): to_string(value) for name, value in record.items() if not isinstance(value, dict | None)}
    parts = {name: _outline_text(value) for name, value in fields.items() if value and not name.startswith("(")}
    return _Outline(
        skeleton="".join(sorted("0" if part.skeleton == "0" else "w" for part in parts.values())),
        words=[word for part in parts.values() for word in (*part.words, *part.names)],
        names=list(parts),
        values=[(inner or name, value) for name, part in parts.items() for inner, value in part.values],
        is_text=False,
    )


def _mask(value: str) -> str:
    """Return what ids of one sort share: "order-0" for `order-17`, and "#" for a UUID or a hash."""
    return re.sub(r"\d+", "0", re.sub(r"\b(?!\d+\b(?!-))[0-9a-f]{8}[0-9a-f-]*", "#", value.lower()))


def _find_value(record: Record, names: Iterable[str]) -> str:
    return next((to_string(record[name]) for name in names if record.get(name) not in (None, "")), "")


@dataclass
class RecordShape:
    """What the first records of a log look like. Without --sequence, a message id stands for the position."""

    words: Vocabulary
    key: str | None  # the field of --key, with --sequence
    keys: set[str]  # its values
    labels: set[str]  # the normalised names of the position
    positions: set[str]
    taken: set[str]  # those of the records that are no sends; none if each key has its own
    masks: set[str]  # those of the positions
    span: range  # from the lowest whole number among them to the highest
    skeletons: set[str]
    wordings: set[frozenset[str]]  # the frequent words of each record; without --sequence, its process
    names: set[str]
    selectors: set[str]  # the words for which --other would exclude a record
    banners: set[tuple[str, ...]]  # the forms of the lines before the first record
    is_wrapped: bool  # whether a collector has put each line into an envelope
    steps: frozenset[str] = frozenset()
    """The words of the suspects that accompany records: most, as "Received" does "Processed", or some, as errors."""

    def examine(self, entry: Record | Skipped, missing: frozenset[str] = frozenset()) -> tuple[str, str] | None:
        """Return the word that excludes a suspect ("" if none does), and its text. None for a harmless line.

        `missing` has the positions that the records around the entry have skipped.
        """
        outline = _outline(entry)
        if isinstance(entry, Skipped):
            text, found = entry.text, entry.position or self._find_position(outline)
            is_suspect = text == CUT_SHORT or bool(found) or self._has_likeness(outline, missing)
        else:
            text = entry.get(LINE) or to_string({name: one for name, one in entry.items() if name[:1] != "("})
            position = _find_value(entry, (name for name in entry if normalise_inner_name(name) in self.labels))
            if position and self.key:
                is_suspect = self._has_lost_key(entry, position, outline)
            else:
                has_position = self.is_wrapped and self._find_position(outline)  # as in a line without an envelope
                is_suspect = bool(has_position) or self._has_likeness(outline, missing)
        if not is_suspect or STACK_TRACE.match(text) or self._is_explained(outline, text):
            return None
        word = next((word for word in outline.list_selectors() if word not in self.selectors), "")
        return None if word in self.steps else (word, printable(" ".join(text.split())[:MAX_QUOTED_LENGTH]))

    def _find_position(self, outline: _Outline) -> str:
        """Return the position that a line has under its usual name."""
        named = (value for name, value in outline.values if normalise_name(name) in self.labels)
        return next((value for value in named if _mask(value) in self.masks), "")

    def _has_lost_key(self, record: Record, position: str, outline: _Outline) -> bool:
        """Return whether a record lacks its key, although that seems neither null nor beside the point."""
        if normalise_inner_name(self.key or "") in map(normalise_inner_name, [*record, *outline.names]):
            return False
        if self._has_wording(outline):
            return not self.names.issuperset(outline.names)
        is_missing = position.isdecimal() and int(position[:40]) in self.span and position not in self.taken
        has_known_key = any(one in self.keys for _, one in outline.values)
        return has_known_key or (is_missing and outline.form not in self.banners)

    def _has_wording(self, outline: _Outline) -> bool:
        own = {*outline.words, *outline.names}
        lacks_prose = not (outline.words and self.words.sought)  # which is all that a record without words shows
        return any(wording <= own for wording in self.wordings if wording or lacks_prose)

    def _has_likeness(self, outline: _Outline, missing: frozenset[str]) -> bool:
        """Return whether a line has a value that may be a position or an id, although it lacks their name."""
        values = [(name, one) for name, one in outline.values if _mask(one) in self.masks]
        has_skeleton, has_wording = outline.skeleton in self.skeletons, self._has_wording(outline)
        if self.words.sought:
            values = [(name, one) for name, one in values if name not in self.names]
            if values and has_skeleton and has_wording:
                return True
        elif any(re.search("[#0]", mask := _mask(one)) and mask.strip("0.") for _, one in values):
            return True  # unlike a number or a word, such an id is nothing else
        if outline.form in self.banners:
            return False
        if self.words.sought and any(normalise_name(name).endswith(tuple(self.labels)) for name, _ in values):
            return True
        own = {one for _, one in values}
        lowest = max(1, self.span.start - MAX_DISTANCE)
        end = inf if has_wording and self.words.sought else self.span.stop
        near = {one for one in own if one in self.positions or (one.isdecimal() and lowest <= int(one[:40]) < end)}
        # Small counts equal some position by chance, but seldom in a text with a record's skeleton of several numbers.
        has_numbers = sum(one.isdecimal() for _, one in outline.values) > 1
        if not (self.words.sought and outline.is_text and has_skeleton and has_numbers):
            near -= self.taken
        return bool(own & missing) or (bool(near) and (has_skeleton or has_wording))

    def _is_explained(self, outline: _Outline, text: str) -> bool:
        """Return whether the user has excluded a line, or it reports a send, a confirmation or a failed attempt."""
        if any(self.words.custom.get(word) in (OTHER, SEND) for word in outline.list_selectors()):
            return True
        verbs = (word for word in (*outline.words, *outline.names) if word in TEXT_VERBS or word in CONFIRMATIONS)
        signs = [verb for verb in islice(verbs, 1) if TEXT_VERBS.get(verb, SEND) == SEND]
        signs += _FAILURE.findall(text, 0, MAX_SCANNED_LENGTH)
        return bool(self.words.sought) and any(sign.lower() not in self.selectors for sign in signs)

    def find_alias(self, text: str) -> str | None:
        """Return the other name under which a line has what may be its position."""
        names = (name for name, value in _outline_text(text).values if _mask(value) in self.masks)
        return next((name for name in names if name and name not in self.names), None)

    def find_steps(self, entries: Sequence[tuple[str, Record | Skipped]]) -> frozenset[str]:
        """Return `steps`, given each entry after its position. A line that lags behind its record may be a repeat."""
        last = {position: index for index, (position, _) in enumerate(entries)}
        accompanied: dict[str, set[str]] = defaultdict(set)
        errors, lagging, latest = set(), set(), ""
        for index, (position, entry) in enumerate(entries):
            latest = position or latest
            if not position and (suspect := self.examine(entry)):
                (word, text), found = suspect, entry.position if isinstance(entry, Skipped) else None
                own = found or self._find_position(_outline(entry))
                accompanied[word] |= {own} & self.positions
                if own in self.positions and "ERR" in text:
                    errors.add(word)
                if own != latest and last.get(own, index) < index:
                    lagging.add(word)
        frequent = {word for word, own in accompanied.items() if len(own) > max(1, len(self.positions) // 2)}
        return frozenset((frequent | errors) - lagging)


def learn_shape(entries: Iterable[Entry], layout: FieldLayout, key: str | None) -> RecordShape | None:
    """Return the shape of the records of a log that begins with these entries; None if it has no positions or ids."""
    fields = layout.fields.get("sequence") or layout.fields.get("message", ())
    key = key if layout.has_sequence else None
    head: list[tuple[str, Record | Skipped]] = []
    records: list[tuple[str, Record, _Outline]] = []
    banners = set()
    for _, entry in entries:
        record = entry if isinstance(entry, dict) else {}
        position = _find_value(record, fields) if not key or _find_value(record, layout.fields["key"]) else ""
        head.append((position, entry))
        if position:
            records.append((position, record, _outline(entry)))
        elif not records:
            banners.add(_outline(entry).form)
        if len(records) == MAX_RECORDS:
            break
    if not records:
        return None
    positions = {position for position, _, _ in records}
    outlines = [outline for _, _, outline in records]
    labels = set.intersection(*({name for name, one in own.values if one == at} for at, _, own in records))
    labels = {*map(normalise_inner_name, (*labels, *layout.words.sought[:1], *layout.words.aliases))} - {""}
    numbers = [int(position[:40]) for position in positions if position.isdecimal()] or [0]
    counts = Counter(word for outline in outlines for word in set(outline.words))
    frequent = {word for word, count in counts.items() if count >= max(len(records) / 4, min(2, len(records)))}
    wordings = {frozenset(frequent.intersection(outline.words)) for outline in outlines}
    if not layout.has_sequence:
        processes = (_find_value(one, layout.fields.get("process", ())) for _, one, _ in records)
        wordings = {frozenset(process.lower().split()) for process in processes}
    taken = {at for at, one, _ in records if layout.words.kind(_find_value(one, layout.fields["kind"])) != SEND}
    if key and len(positions) < len(records):  # each key counts by itself
        taken = set()
    keys = {_find_value(one, layout.fields["key"]) for _, one, _ in records if key}
    shape = RecordShape(
        layout.words,
        key,
        keys,
        labels,
        positions,
        taken=taken,
        masks={_mask(position) for position in positions},
        span=range(min(numbers), max(numbers) + 1),
        skeletons={outline.skeleton for outline in outlines},
        wordings=wordings,
        names={name for outline in outlines for name in outline.names},
        selectors={word for outline in outlines for word in outline.list_selectors()},
        banners=banners,
        is_wrapped=layout.is_wrapped,
    )
    shape.steps = shape.find_steps(head) if layout.has_sequence else frozenset()
    return shape
