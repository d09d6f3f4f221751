"""Count how much of each log the readers understood, and find the files that belong to one run.

If half of the lines of a log were skipped, "no violation" would mean little, so the verdict is then "incomplete".

The same counts show which files have only one process. Normally each file is an execution of its own, but a.log and
b.log of the processes a and b are joined into one.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.errors import UsageError
from ..execution import list_distinct
from ..tables import BROKEN, IGNORED, OTHER, SEND, UNCLEAR, UNUSABLE_BITS, format_option, list_some, shorten
from .detection import PARQUET, SPANS, escape_name
from .encodings import DAMAGE, UNDECODED
from .fields import LINE, FieldLayout, to_string, unknown_field_error
from .nested_lists import list_known_fields
from .sequence_fields import guess_sequence_field
from .shiviz import GROUP_FIELDS
from .sources import Log, ReadOptions

STATS_COLUMNS = ["file", "line", "kind", "word", "unusable", "process", "execution", "key", "has_zone", "text"]
MAX_LISTED_LINES = 5
MAX_WORDS = 20
NULL = "null"
"""The word by which --other excludes the rows of a Parquet file or DataFrame whose position is null."""
ONE_PROCESS_HINT = "all events are of one process; name the field that tells processes apart with --field process=NAME"


@dataclass
class LineTally:
    """The number of log lines in one category, and the first few line numbers."""

    count: int = 0
    first: list[int] = field(default_factory=list)

    def add(self, lines: Any) -> None:
        """Add an array of line numbers to the tally."""
        self.count += len(lines)
        self.first = sorted([*self.first, *np.sort(lines)[:MAX_LISTED_LINES].tolist()])[:MAX_LISTED_LINES]

    def __str__(self) -> str:
        more = f" and {self.count - len(self.first):,} more" if self.count > len(self.first) else ""
        noun = "lines" if self.count > 1 else "line"
        return f"{noun} {', '.join(map(str, self.first))}{more}"


class Suspect(NamedTuple):
    """The lines that could be records and that --other excludes by one `word`, with the `text` of the first."""

    word: str
    lines: LineTally
    text: str


@dataclass
class ReadStats:
    """Counts for one log.

    `broken` lines look like events but cannot be parsed, and `skipped` lines do not look like events. `unknown` holds
    the unrecognised verbs of events with a message id; `other` holds the remaining verbs that mean neither send,
    receipt nor delivery. `unusable` has, for each optional field, the lines in which its value could not be used.
    """

    log: Log
    events: int = 0
    messages: int = 0  # the number of sends, receipts and deliveries
    sends: int = 0
    broken: int = 0
    damage: dict[str, LineTally] = field(default_factory=dict)  # the broken lines with each reason of `DAMAGE`
    keys: int = 0  # the number of events with a key
    zoned_times: int = 0  # this and the next count the times that are numbers or have a zone, and the others
    local_times: int = 0
    without_kind: LineTally = field(default_factory=LineTally)  # events whose line has no verb
    skipped: LineTally = field(default_factory=LineTally)
    unknown: dict[str, LineTally] = field(default_factory=dict)
    other: dict[str, LineTally] = field(default_factory=dict)
    unusable: dict[str, LineTally] = field(default_factory=dict)
    suspects: dict[str, LineTally] = field(default_factory=dict)  # by their words; see `record_shape`
    quotes: dict[str, str] = field(default_factory=dict)  # the first of these lines for each word
    processes: set[str] = field(default_factory=set)
    """At most two process names from each batch: enough to tell whether the log has only one process."""
    executions: set[str] = field(default_factory=set)
    """Execution names, collected only while the log has a single process."""

    def add(self, rows: pa.Table | pa.RecordBatch) -> None:
        """Count a batch of `EVENTS` rows from this log."""
        kinds, lines = np.asarray(rows["kind"]), np.asarray(rows["line"])
        self.events += int((kinds >= OTHER).sum())
        self.sends += int((kinds == SEND).sum())
        self.keys += len(kinds) - rows["key"].null_count
        zoned = pc.sum(rows["has_zone"], min_count=0).as_py()
        self.zoned_times += zoned
        self.local_times += len(kinds) - rows["has_zone"].null_count - zoned
        self.broken += int((kinds == BROKEN).sum())
        for reason in DAMAGE.values() if (kinds == BROKEN).any() else ():
            if (has_reason := np.asarray(pc.fill_null(pc.equal(rows["text"], reason), False))).any():
                self.damage.setdefault(reason, LineTally()).add(np.unique(lines[has_reason]))
        is_other = (kinds == OTHER) | (kinds == UNCLEAR)
        # The kinds from OTHER on are events; those below are broken or skipped lines.
        self.messages += int(((kinds > OTHER) & ~is_other).sum())
        if self.log.form.layout.sampled_fields("kind") and not self.log.form.layout.sampled_fields("clock"):
            self.without_kind.add(lines[is_other & np.asarray(pc.is_null(rows["word"]))])
        has_word = np.asarray(pc.is_valid(rows["word"]))
        self.skipped.add(lines[(kinds == IGNORED) & ~has_word])
        if (is_suspect := (kinds == IGNORED) & has_word).any():
            self._add_suspects(rows.filter(is_suspect).sort_by("line"))
        if self.log.format == PARQUET and self.log.form.layout.has_sequence:  # all its rows have one shape
            self.suspects.setdefault(NULL, LineTally()).add(lines[(kinds == OTHER) & ~has_word])
        if is_other.any():
            self._add_words(self.unknown, rows["word"].filter(kinds == UNCLEAR), lines[kinds == UNCLEAR])
            self._add_words(self.other, rows["word"].filter(kinds == OTHER), lines[kinds == OTHER])
        unusable = np.asarray(pc.fill_null(rows["unusable"], 0))
        unusable = np.where(kinds >= OTHER, unusable, unusable & UNUSABLE_BITS["status"])  # any line may be an error
        for name, bit in UNUSABLE_BITS.items():
            if (unusable & bit).any():
                self.unusable.setdefault(name, LineTally()).add(lines[unusable & bit > 0])
        if len(self.processes) < 2:
            self.processes.update(list_distinct(rows["process"]).drop_null()[:2].to_pylist())
            self.executions.update(list_distinct(rows["execution"]).to_pylist())

    def _add_suspects(self, rows: pa.Table | pa.RecordBatch) -> None:
        for word in pc.unique(rows["word"]).to_pylist():
            if word in self.suspects or len(self.suspects) < MAX_WORDS:
                own = rows.filter(pc.equal(rows["word"], word))
                self.suspects.setdefault(word, LineTally()).add(np.asarray(own["line"]))
                self.quotes.setdefault(word, own["text"][0].as_py())

    def list_suspects(self) -> list[Suspect]:
        """Return the lines that could be records. With --follow, later lines may have shown that some are steps."""
        layout = self.log.form.layout
        harmless = {*(layout.shape.steps if layout.shape else ()), *layout.words.custom.keys() & {NULL}}
        null_row = f"{'|'.join(layout.words.sought[:1])}={NULL}"
        suspects = [
            Suspect(word, one, self.quotes.get(word, null_row)) for word, one in self.suspects.items() if one.count
        ]
        return sorted((one for one in suspects if one.word not in harmless), key=lambda one: one.lines.first)

    def _add_words(self, tallies: dict[str, LineTally], words: pa.Array, lines: Any) -> None:
        """Tally the `lines` of each verb that the vocabulary does not know."""
        for word in pc.unique(words).drop_null()[:MAX_WORDS].to_pylist():
            is_known = word.lower() == "other" or self.log.form.layout.words.kind(word)
            if not is_known and (word in tallies or len(tallies) < MAX_WORDS):
                has_word = np.asarray(pc.fill_null(pc.equal(words, word), False))
                tallies.setdefault(word, LineTally()).add(lines[has_word])

    @property
    def is_mostly_unread(self) -> bool:
        """Whether at least half of the lines were skipped or have no event kind, and may be events."""
        form = self.log.form
        if form.layout.has_other_output:
            return False
        understood = form.lines_per_event * (self.events + self.broken - self.without_kind.count)
        return self.skipped.count + self.without_kind.count >= max(1, understood)

    @property
    def has_undecoded_fields(self) -> bool:
        """Whether a field that the audit uses has bytes that do not decode. Then not even a violation is certain."""
        return UNDECODED in self.damage

    def list_incomplete_reasons(self) -> Iterator[str]:
        """Yield each reason why this log cannot support a verdict of "holds", with advice on how to fix it."""
        layout, name = self.log.form.layout, self.log.path.name
        for reason in filter(self.damage.__contains__, DAMAGE.values()):
            yield f"{name}, {self.damage[reason]}: {reason}"
        if self.log.format == SPANS or self.has_undecoded_fields:
            return
        if layout.examples and layout.missing and not self.messages:
            yield f"{name}: {_advise_on_missing_fields(layout)}"
        elif self.is_mostly_unread:
            advice = "describe their events with --parser, or remove them if they are none"
            yield f"{name}: half of the lines or more were passed over; {advice}"
        elif not self.events + self.broken:
            yield f"{name}: no event was read from this file; leave it out if it is no log"
        if self.unknown:
            advice = "say what they mean with --send, --receive, --deliver or --other"
            yield f"{name}: unknown words for what happens to a message: {format_word_lines(self.unknown)}; {advice}"
        for word, lines, text in self.list_suspects():
            remedy = f", or else give {format_option('--other', word)}" if word else ", or else remove them"
            advice = f"if such lines are records, mend them or read them with --deliver or --parser{remedy}"
            yield f"{name}: line {lines.first[0]:,} could be a record, but was not read: `{text}`; {advice}"
        yield from (f"{name}: {reason}" for reason in layout.incomplete_reasons)

    def as_json(self, file: str) -> dict[str, Any]:
        """Return this log's entry in the `logs` list of the precede-audit JSON format."""
        layout = self.log.form.layout
        first = self.log.form.first_record
        sampled = {meaning: layout.sampled_fields(meaning) for meaning in layout.fields}
        fields = {meaning: names for meaning, names in sampled.items() if names}
        if self.log.form.parser and "key" in fields:  # a group such as `topic` is read under another name
            named = {GROUP_FIELDS.get(name): name for name in layout.words.sought}
            fields["key"] = [named.get(name, name) for name in fields["key"]]
        return {
            "file": file,
            "format": self.log.format,
            "events": self.events,
            "fields": fields,
            "first_record": first._asdict() if first else None,
            "ignored_fields": list(layout.ignored),
            "lacks_resources": layout.lacks_resources,
            "passed_over": vars(self.skipped),
            "without_kind": vars(self.without_kind),
            "unknown_words": {word: vars(lines) for word, lines in self.unknown.items()},
            "other_words": {word: vars(lines) for word, lines in self.other.items()},
            "unusable_fields": {name: vars(lines) for name, lines in self.unusable.items()},
        }


def mixes_zones(all_stats: Sequence[ReadStats]) -> bool:
    """Return whether some times have no zone, while others are absolute. They may then differ by hours."""
    has_absolute_times = any(stats.zoned_times or stats.log.format == SPANS for stats in all_stats)
    return has_absolute_times and any(stats.local_times for stats in all_stats)


def suggest_sequence(all_stats: Sequence[ReadStats]) -> str | None:
    """Return the advice to use --sequence, if the logs have no send, but a field that looks like a position."""
    if any(stats.sends or LINE in stats.log.form.layout.examples for stats in all_stats):  # its text may have sends
        return None
    name = next(filter(None, (guess_sequence_field(stats.log.form.layout.examples) for stats in all_stats)), None)
    if name is None:
        return None
    option = format_option("--sequence", name)
    return f"the log has no sends; to check that `{shorten(name)}` rises at each consumer, give {option}"


def _advise_on_missing_fields(layout: FieldLayout) -> str:
    """Say which options would name the missing fields, or which data the log lacks if no field is left for them."""
    if layout.has_sequence:
        return "its first records lack the field of --sequence; leave this file out if it is no consumer's log"
    data = {"process": "who logs it", "kind": "whether it sends or delivers", "message": "the id of its message"}
    needs = " and ".join(data[meaning] for meaning in layout.missing)
    unused = [name for name in layout.ignored if not isinstance(layout.examples[name], dict | list)]
    if "resourceSpans" in layout.examples:
        return "spans are wrapped in the records of another log; extract them first, for Docker with `jq -j .log`"
    texts = {name: value for name, value in layout.examples.items() if isinstance(value, str) and " " in value}
    if "kind" in layout.missing:
        with_verb = (name for name, text in texts.items() if layout.words.find_verb(text))
        if prose := next(with_verb, None):
            where = "the lines" if prose == LINE else f"`{shorten(prose)}`"
            example = shorten(texts[prose])
            groups = "(?<host>...), (?<kind>...) and (?<message>...)"
            advice = f"give --parser with {groups}; add groups for any channel, partition, time and key"
            return f"events seem to be in the text of {where} (`{example}`); {advice}"
    lists = (name for name, value in layout.examples.items() if isinstance(value, list))
    lists_with_verb = (name for name in lists if layout.words.find_verb(to_string(layout.examples[name])))
    if pages := next(lists_with_verb, None):
        advice = "save each JSON document as a file, and audit them with --together NAME and without --follow"
        return f"events seem to be in the list `{shorten(pages)}`; {advice}"
    if len(unused) < len(layout.missing):
        names = [shorten(name) for name in layout.examples if not name.startswith("(")]
        return f"data is missing: each event must say {needs}; the log has only {', '.join(names[:12])}"
    options = " ".join(f"--field {meaning}=NAME" for meaning in layout.missing)
    examples = ", ".join(f"{shorten(n)}={shorten(to_string(layout.examples[n]))[:20]}" for n in unused[:12])
    words = ", with --send WORD --deliver WORD" if "kind" in layout.missing else ""
    advice = f"give {options}{words} if one of these fields does, else the log lacks that"
    return f"each event must say {needs}: {advice}: {examples}"


def format_word_lines(words: dict[str, LineTally]) -> str:
    """Format words with their line numbers, such as "`ack` (lines 3, 7)"."""
    return ", ".join(f"`{shorten(word)}` ({lines})" for word, lines in words.items())


def collect_read_stats(logs: Sequence[Log], batches: Iterable[pa.RecordBatch]) -> list[ReadStats]:
    """Return the statistics of each log. `batches` hold the `STATS_COLUMNS` of all `EVENTS` rows, in any order."""
    all_stats = [ReadStats(log) for log in logs]
    for batch in batches:
        files = np.asarray(batch["file"])
        starts = np.flatnonzero(np.diff(files, prepend=-1)).tolist()
        if (np.diff(files[starts]) < 0).any():  # the files alternate
            batch, files = batch.sort_by("file"), np.sort(files)
            starts = np.flatnonzero(np.diff(files, prepend=-1)).tolist()
        for start, end in pairwise([*starts, len(files)]):
            all_stats[files[start]].add(batch.slice(start, end - start))
    return all_stats


def join_per_process_logs(all_stats: Sequence[ReadStats]) -> dict[str, str]:
    """Map execution names to a shared name where several files each hold one process and their paths differ only in
    that process's name. For example, gov/a-Log.txt and gov/b-Log.txt become gov/*-Log.txt."""
    groups: dict[str, list[ReadStats]] = {}
    for stats in all_stats:
        if len(stats.processes) == 1 and not stats.log.is_unordered:
            for pattern in _path_patterns(_name_whole_log(stats.log), next(iter(stats.processes))):
                groups.setdefault(pattern, []).append(stats)
    names: dict[str, str] = {}
    for pattern, group in sorted(groups.items(), key=lambda item: -len(item[1])):
        # The largest groups come first and keep their files. Each log of a group must have a different process.
        logs = {_name_whole_log(stats.log) for stats in group}
        if 1 < len(logs) == len({process for stats in group for process in stats.processes}):
            for stats in group:
                default = stats.log.default
                # Rename only the executions that are named after their file: "FILE" or "FILE: PART".
                for name in (name for name in stats.executions if f"{name}: ".startswith(f"{default}: ")):
                    names.setdefault(name, pattern + name.removeprefix(default))
    return names


def _name_whole_log(log: Log) -> str:
    """Return a path that all parts of a rotated log, or of a table, share."""
    if log.table:
        return log.table
    place = Path(log.current_file) if log.current_file and isinstance(log.place, Path) else log.place
    return escape_name(place.as_posix() if isinstance(place, Path) else log.current_file or str(place))


def _path_patterns(text: str, process: str) -> set[str]:
    """Return the path with `*` in place of the process's name or number (node2.log may be the log of P2)."""
    number = process[len(process.rstrip("0123456789")) :]
    matches = (m for name in (process, number) if name for m in re.finditer(re.escape(name), text, re.IGNORECASE))
    patterns = {f"{text[: match.start()]}*{text[match.end() :]}" for match in matches}
    return patterns | ({re.sub("[0-9a-f]{64}", "*", text)} - {text})  # Docker names a log by its container's id


def list_single_process_reasons(all_stats: Sequence[ReadStats], joined: dict[str, str]) -> Iterator[str]:
    """Yield a reason for incomplete if files that hold one process each were checked as separate executions."""
    lone_logs = []
    for stats in all_stats:
        log, separate = stats.log, stats.executions - joined.keys()
        is_single = len(stats.processes) == 1 and log.format != SPANS and not log.is_unordered
        if is_single and any(name.startswith(log.default) for name in separate):
            lone_logs.append(log)
    if lone_logs and len({stats.log.default for stats in all_stats}) > 1:
        names = list_some([log.path.name for log in lone_logs], 3)
        yield f"single-process files were checked separately ({names}); if they are one run, give --together NAME"


@dataclass
class LogSurvey:
    """The read statistics of all logs, and the shared names of executions that span several files."""

    logs: Sequence[Log]
    options: ReadOptions
    stats: list[ReadStats] = field(default_factory=list)
    joined: dict[str, str] = field(default_factory=dict)
    """Maps the execution name of each one-process file to the name that it shares with the other files."""

    def count(self, batches: Iterable[pa.RecordBatch]) -> frozenset[int]:
        """Count all `EVENTS` rows, and return the indices of the logs that were only partly understood.

        Raises UsageError if no event has the field of --key.
        """
        return self.adopt(collect_read_stats(self.logs, batches))

    def adopt(self, all_stats: list[ReadStats]) -> frozenset[int]:
        """Like `count`, for statistics that were collected elsewhere."""
        self.stats = all_stats
        processes_by_table: dict[str, set[str]] = {}
        for stats in all_stats:
            if stats.log.table:  # its parts are one log, so they share one set
                processes_by_table.setdefault(stats.log.table, set()).update(stats.processes)
                stats.processes = processes_by_table[stats.log.table]
        if (key := self.options.fields.get("key")) and not any(one.keys or one.damage for one in self.stats):
            if any(log.form.layout.sampled_fields("key") for log in self.logs):
                raise UsageError(f"--key {shorten(key)}: no send or delivery has this field")
            known = (name for log in self.logs for name in list_known_fields(log.form.layout))
            raise unknown_field_error("key", key, known)
        self.joined = {} if self.options.together else join_per_process_logs(self.stats)
        return frozenset(stats.log.number for stats in self.stats if any(stats.list_incomplete_reasons()))

    def list_decoding_reasons(self) -> list[str]:
        """Return a reason for each log whose fields do not decode. No other reason or finding counts beside these."""
        return [next(stats.list_incomplete_reasons()) for stats in self.stats if stats.has_undecoded_fields]

    def list_unread_files(self) -> list[LogPath]:
        """Return the files that keep the audit incomplete because no message was read from them."""
        unread = list(self.options.unreadable)
        for stats in self.stats:
            log = stats.log
            if not (stats.messages or stats.damage or log.table or log.path in self.options.left_out):
                is_alone = not (self.options.together or log.form.layout.has_sequence or log.default in self.joined)
                if any(stats.list_incomplete_reasons()) or (is_alone and log.form.layout.missing):
                    unread.append(log.path)
        return unread

    def list_incomplete_reasons(self) -> list[str]:
        """Return every reason why these logs cannot support a verdict of "holds", each with advice."""
        read = [stats for stats in self.stats if stats.log.path not in self.options.left_out]
        own = [reason for stats in read for reason in stats.list_incomplete_reasons()]
        return [*own, *list_single_process_reasons(self.stats, self.joined), *self.options.doubts]
