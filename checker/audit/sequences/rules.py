"""What an audit with --sequence checks, and the counts that any engine returns for it.

Within an ordering group, in the order (file, line), or (time, file, line) with --order time, a record is

- a *repeat* if an earlier record has the same position and is the same message (see `readers.message_fields`);
- else a *regression* if an earlier record has a higher position.

A record that is no repeat, although its group has had its position, is also a *tie*: the positions do not say in which
order the two messages belong.

Example: of the positions 0, 2, 1, 2, 5, the third is a regression and the fourth a repeat. A *gap* is a run of whole
numbers that lies between the lowest and the highest position of a group and never occurs in it, here 3 to 4.

A log does not always say which records share a group, so there are several `Comparison`s, from the narrowest groups to
the widest. A record has the finding of the first comparison that finds something in it.

That includes lines of text (see `readers.text_templates`). A finding is certain only between lines of one template with
equal values, and "holds" needs all lines of a step to rise together. Likewise, a finding is certain only within one
prefix, and "holds" needs all prefixes of a source to rise together. `extents` has the same rule for gaps.

Nor does a log say whether its lines or its times give the order. Without --order, it is checked by its lines, and again
by its times if they contradict the lines. A regression is a violation only if both checks find one.

`query` (for whole logs, also on Spark) and `monitor` (for --follow) compute each record's `Relation` to the earlier
ones. What that means is defined here alone, by `SequenceRules.classify` and `SequenceCounts.add_relation`.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from enum import IntEnum
from typing import TYPE_CHECKING, Literal, NamedTuple

import pyarrow as pa

from ..readers.sequence_fields import is_log_position, is_offset
from ..readers.text_templates import Templates
from ..tables import DISPOSITION_END
from .extents import Extent

if TYPE_CHECKING:
    from pyspark.sql import Column

    from ..execution import Array

REGRESSION, REPEAT, GAP, UNDECIDED = KINDS = ("regression", "repeat", "gap", "undecided")
MAX_EXAMPLES = 100
MAX_KEYS = 100_000
Numbering = Literal["usual", "stream", "unclear"]
"""What positions count: as their field's name suggests; a stream's messages of all subjects and keys; or either."""

RECORDS = pa.schema(
    [
        ("consumer", pa.string()),  # the consumer group, else the service without the number of a replica
        ("replica", pa.string()),  # the consumer group, else the process with its instance
        ("clock", pa.string()),  # who took its time: the process with its instance, and see `SequenceRules.writers`
        ("stage", pa.string()),  # for a line of text: its template, a tab, and what may name a stream; else null
        ("step", pa.string()),  # for a line of text: the step of the handling, as far as known verbs tell; else null
        ("source", pa.string()),  # topic, partition and sender, as far as positions count within them; or null
        ("stream", pa.string()),  # the same with the prefix of the position, such as the `a` of `a-7`
        ("key", pa.string()),  # null without --key
        ("value", pa.string()),  # the position as the log spells it
        ("identity", pa.string()),  # equal for the records of one message
        ("disposition", pa.string()),  # its statuses that are no known success; or null
        ("time", pa.float64()),
        ("file", pa.int32()),
        ("line", pa.int64()),
    ]
)
"""The table that the check reads, with one row for each record. `file` is the index of its log."""


class Relation(IntEnum):
    """How a record stands to the earlier records of its ordering group. Late: one of them has a higher position."""

    FIRST = 0
    HIGHEST = 1
    LATE = 2  # with a new position
    TIE = 3  # a new message with a known position
    LATE_TIE = 4
    SAME = 5  # a known message
    LATE_SAME = 6


def relate[Number: (int, "Array", "Column")](
    is_late: Number, has_known_position: Number, is_known_message: Number
) -> Number:
    """Return the value of the `Relation` of a record that is not the first, from three answers that are 0 or 1.

    They may be numbers, arrays, or columns of Spark.
    """
    value: Number = is_late + has_known_position * 2 + is_known_message * 2 + Relation.HIGHEST.value
    return value


class Comparison(NamedTuple):
    """One way to form ordering groups: by these columns of `RECORDS`, in which null equals null."""

    columns: tuple[str, ...]
    finds_repeats: bool = False  # otherwise it finds only regressions
    guess: str | None = None
    """If its groups are a guess: what they join (such as files or streams). Its findings are then `UNDECIDED`."""
    finds_late_repeats: bool = False  # whether it finds at least those repeats that come after a higher position


class SequenceRules(NamedTuple):
    """The options of the check: the fields of --sequence and --key, --order, --gaps and --allow-repeats."""

    field: str
    key: str | None = None
    order: str | None = None
    gaps: bool = False
    allow_repeats: bool = False
    names_channel: bool = False  # whether the user has said with --field channel= what the positions count within
    guesses_consumers: bool = False
    """Whether consumers are told apart by a field such as `service`, which may as well be part of the data."""
    guessed_causes: tuple[str, ...] = ()
    """The reasons for leaving a record out that are only guessed, such as "failed" from a field called `status`."""
    ignored_causes: tuple[str, ...] = ()  # the reasons that are switched off: such records are checked like any other
    watches_times: bool = False
    """Whether no --order is given, and the records have times that may tell when the consumer took them."""
    lacks_dates: bool = False  # whether the times are only times of day
    compares_details: bool = False
    """Whether messages also differ by their details: the fields that may be the consumer's own, such as `amount`."""
    has_row_order: bool = True
    """Whether the lines order the records with equal times. The rows of a Spark DataFrame do not."""
    numbering: Numbering = "usual"
    has_statements: bool = False
    """Whether the records are lines of text. Lines that differ in any word or value then count as replicas."""
    templates: tuple[Templates, ...] = ()  # those of each text
    is_one_log: bool = False  # whether all files are parts of one log, and their times show in which order
    has_bare_partitions: bool = False  # whether a stream is only the name of a partition, without a topic or a sender
    has_separate_runs: bool = False  # with --separate; the name of each consumer then begins with that of its log
    merges: bool = False  # with the order "time": whether each file keeps the order of its lines
    watches_lines: bool = False  # whether the order "time" is only a guess, as for a table without --order
    skew: float = 0.0  # by how many seconds two clocks may differ
    writers: tuple[str, ...] = ()  # for each file, a name that it shares with the files that have the same clock
    replicas: str | None = None
    """With --process: "each" if each replica gets all messages, or "service" if those of a service share the work."""
    guesses_fields: bool = False  # whether names suggest the meanings of fields; spans and --parser state them
    names_consumers: bool = False  # whether the user has named a field that tells consumers apart
    dropped: frozenset[str] = frozenset()  # of "channel", "partition" and "sender": those that divide no groups
    is_newest_first: bool = False  # whether the lines run against the times; see `adapt_to_export`
    max_listed: int = MAX_EXAMPLES  # the most findings of each kind in `SequenceCounts.listed`

    @property
    def compares_clocks(self) -> bool:
        """Whether the verdict rests on the times of clocks that may differ."""
        return bool(self.skew) and (self.watches_times or self.order == "time")

    def list_comparisons(
        self, has_files: bool, has_replicas: bool, has_streams: bool, has_consumers: bool, has_prefixes: bool = False
    ) -> list[Comparison]:
        """Return the comparisons, given whether there are several files, replicas of one consumer, streams, consumers.

        The narrowest comes first. A needless True for any but the first costs time, but changes no result.
        """
        # Without --order, it is only a guess that one file continues another.
        files_guess = "files" if has_files and not (self.order or self.is_one_log) else None
        comparisons = [Comparison(("replica", "stream", "key"), finds_repeats=True, guess=files_guess)]
        if files_guess:
            comparisons.insert(0, Comparison(("replica", "stream", "key", "file"), finds_repeats=True))
        if has_replicas and self.has_statements:
            finest = ("consumer", "stage", "stream", "key")
            if files_guess:
                comparisons.insert(1, Comparison((*finest, "file"), finds_late_repeats=True))
            comparisons.append(Comparison(finest, guess=files_guess, finds_late_repeats=True))
            comparisons.append(Comparison(("consumer", "step", "stream", "key"), True, guess="statements"))
        if has_replicas:  # replicas may all subscribe to the same messages, so a repeat between them is no finding
            guess = "statements" if self.has_statements else files_guess
            comparisons.append(Comparison(("consumer", "stream", "key"), guess=guess))
        if has_prefixes:
            comparisons += [one._replace(columns=drop_prefix(one.columns), guess="prefixes") for one in comparisons]
        is_version = self.key and not (is_log_position(self.field) or self.names_channel or self.numbering == "stream")
        if has_streams and (is_version or self.numbering == "unclear"):
            comparisons.append(Comparison(("consumer", "key"), guess="streams"))  # a version may count across topics
        if has_consumers and self.guesses_consumers:
            columns = ("source" if has_prefixes else "stream", "key", *(["file"] if self.has_separate_runs else []))
            comparisons.append(Comparison(columns, guess="consumers"))
        return comparisons

    def classify(self, comparison: Comparison, relation: Relation) -> str | None:
        """Return the kind of finding that a relation is in the groups of a comparison; None if it is in order."""
        if relation in (Relation.LATE, Relation.LATE_TIE):
            return UNDECIDED if comparison.guess else REGRESSION
        finds_repeats = comparison.finds_repeats or (comparison.finds_late_repeats and relation == Relation.LATE_SAME)
        if relation not in (Relation.SAME, Relation.LATE_SAME) or not finds_repeats:
            return None
        if comparison.guess:
            return None if self.allow_repeats else UNDECIDED
        return REPEAT

    def without_filters(self) -> SequenceRules:
        """Return the rules for a second check, in which no record is left out on a guess.

        Unless repeats are allowed, details count too, so that a late record that was left out shows as a regression.
        """
        return self._replace(ignored_causes=self.guessed_causes, compares_details=not self.allow_repeats)

    def with_details(self) -> SequenceRules:
        """Return the rules for a second check, in which records that differ in a detail are different messages."""
        return self._replace(compares_details=True, gaps=False)

    def by_time(self) -> SequenceRules:
        """Return the rules that seek regressions in the order of the times. Gaps are the same in any order."""
        return self._replace(order="time", gaps=False, watches_times=False)

    def adapt_to_export(self, measure_fall: Callable[[Sequence[str]], int]) -> SequenceRules:
        """Return the rules for records that may have the newest first. Their lines then do not order equal times.

        `measure_fall` groups the records of each file by some columns. It returns by how many the groups whose first
        line has a later time than their last outnumber those in which it has an earlier one.
        """
        if self.order != "time" or self.merges or not self.has_row_order:
            return self
        is_newest_first = (measure_fall(self.group_columns) or measure_fall(())) > 0
        return self._replace(is_newest_first=is_newest_first, has_row_order=not is_newest_first)

    @property
    def group_columns(self) -> tuple[str, ...]:
        """The columns of the main ordering groups, over which `SequenceCounts` has its totals."""
        return ("consumer", "stream", "key")

    @property
    def gap_columns(self) -> tuple[str, ...]:
        """The groups in which gaps are sought. Offsets count through all keys, and through records without a key."""
        return ("consumer", "stream") if is_offset(self.field) or self.numbering == "stream" else self.group_columns

    @property
    def extent_columns(self) -> tuple[str, ...]:
        """The narrowest groups that a reading may have in place of those of `gap_columns`."""
        return (*self.gap_columns, "source", *(["stage"] if self.has_statements else []))


def drop_prefix(columns: tuple[str, ...]) -> tuple[str, ...]:
    """Return the columns that form the same groups, except that these join all prefixes."""
    return tuple("source" if name == "stream" else name for name in columns)


class SequenceFinding(NamedTuple):
    """A record with a finding, and the `other` record that shows it.

    That is the first record of the group with the same position for a repeat, with the highest position so far for a
    regression, and with the position before the gap for a gap. A gap belongs to the first record of the next position.
    """

    kind: str  # one of `KINDS`; the other fields are columns of `RECORDS`
    consumer: str
    stream: str | None
    key: str | None
    value: str
    file: int
    line: int
    other_value: str
    other_file: int
    other_line: int
    template: str = ""  # that of a line of text


class UnusableValue(NamedTuple):
    """A value that is no position, and where it is."""

    value: str
    file: int
    line: int


@dataclass
class SequenceCounts:
    """The result of the check."""

    records: int = 0
    """The records that were compared: with --key, those that have one."""
    lanes: int = 0
    """The number of ordering groups. The name is that of the JSON field."""
    pairs: int = 0
    """The pairs of successive positions: one fewer than its distinct positions, summed over all ordering groups."""
    findings: Counter[str] = field(default_factory=Counter)
    """The number of findings of each of `KINDS`. Repeats are counted with --allow-repeats too, unless undecided."""
    missing: int = 0
    """The positions in all gaps."""
    examples: list[SequenceFinding] = field(default_factory=list)
    """The first `MAX_EXAMPLES` findings of each kind, by file and line."""
    listed: list[SequenceFinding] = field(default_factory=list)
    """The same, up to `SequenceRules.max_listed`. Only `query` fills it."""
    keys: dict[str, list[str]] = field(default_factory=dict)
    """For each kind, the first `MAX_KEYS` keys with such a finding, in alphabetical order."""
    undecided_by: set[str] = field(default_factory=set)
    """The `Comparison.guess` of each undecided finding."""
    has_contrary_times: bool = False
    """With `SequenceRules.watches_times`: whether the times fall somewhere within a group of some comparison."""
    falling_times: int = 0
    falling_positions: int = 0
    """With `SequenceRules.watches_lines`: the records whose time, and those whose position, is lower than in an earlier
    line of their file and ordering group."""
    has_close_times: bool = False
    """With `SequenceRules.compares_clocks`: whether two records of a group are within the skew by different clocks."""
    is_late_by_one_clock: bool = False  # then: whether a record is late among those with its own clock
    left_out: Counter[str] = field(default_factory=Counter)
    """The number of events that are no records, by the causes of `records.LEFT_OUT`."""
    ties: int = 0
    """The sum over all ordering groups of their number of distinct messages minus that of distinct positions."""
    has_equal_times: bool = False
    """Without `SequenceRules.has_row_order`: whether two positions of an ordering group have the same time."""
    is_newest_first: bool = False  # see `SequenceRules`
    may_pass_midnight: bool = False
    """With --order time: whether times without a date are twelve hours apart, so that either may be the earlier."""
    has_late_repeats: bool = False
    """Whether a message comes again after a higher position, in a group of some comparison: as in 1, 2, 1, but not in
    1, 1, 2. Only such a repeat is out of order if its first attempt has failed."""
    possible_retries: int = 0
    """The records whose message first came with another `disposition`, which may be an unknown word for failure. This
    is the greatest number in any comparison."""
    first_unusable: UnusableValue | None = None
    extents: list[Extent] = field(default_factory=list)
    """With --gaps: those of the groups whose lines or prefixes differ, in any order; at most `MAX_EXTENTS`."""

    @property
    def copies(self) -> int:
        """The number of records whose message their group has had before: repeats, and the same at another replica."""
        return self.records - self.lanes - self.pairs - self.ties

    def add_relation(self, relation: Relation, records: int = 1) -> None:
        """Add records to the totals, given their relation within the main ordering groups."""
        if relation == Relation.FIRST:
            self.lanes += records
        elif relation in (Relation.HIGHEST, Relation.LATE):
            self.pairs += records
        elif relation in (Relation.TIE, Relation.LATE_TIE):
            self.ties += records

    def count_disorder(self, allow_repeats: bool) -> int:
        """Return the number of records that are, or may be, out of order."""
        return sum(self.findings[kind] for kind in (REGRESSION, UNDECIDED, *(() if allow_repeats else (REPEAT,))))


def may_be_retry(first: str | None, again: str | None) -> bool:
    """Return whether a message's first `disposition` has a status that the one of its repeat lacks."""
    return not set((first or "").split(DISPOSITION_END)) <= set((again or "").split(DISPOSITION_END))
