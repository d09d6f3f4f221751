"""The check of --sequence for whole logs, as one query that runs both in one process and on Spark.

`rules` explains the terms, and `rows` the operations. The query has three steps for each way to form ordering groups:

1. A running maximum finds the *suspect records*: those that are not above the highest earlier position of their
   group. They are usually few.
2. For each suspect, it looks up the first record with its position, with its message, and with that highest position.
   These give its `Relation`, and the `other` record that shows its finding.
3. The rules say which relations are findings.

Example: in 0, 2, 1, 2, the suspects are the last two. The 1 is the first record of its message, so it is a regression.
The second 2 is not, so it is a repeat.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import reduce
from operator import or_
from typing import Any, NamedTuple

from precede.checker.support.errors import UsageError
from ..readers.times import EPOCH_UNITS, MIN_EPOCH_SECONDS
from ..tables import shorten
from .extents import MAX_EXTENTS, Extent
from .rows import Rows, Values
from .rules import (
    GAP,
    MAX_EXAMPLES,
    MAX_KEYS,
    REGRESSION,
    REPEAT,
    UNDECIDED,
    Comparison,
    Relation,
    SequenceCounts,
    SequenceFinding,
    SequenceRules,
    drop_prefix,
    relate,
)

SMALL_SHARE = 0.25
"""Up to this share of all groups, it pays to set the groups with suspects apart to compare their subgroups."""


class RecordSummary(NamedTuple):
    """What the records of a log have several of, and what their positions are like."""

    has_files: bool
    has_replicas: bool  # whether some consumer has several
    has_streams: bool
    has_consumers: bool
    shares_replicas: bool  # whether some replica belongs to several consumers
    has_numbers: bool  # whether every position is a whole number
    has_prefixes: bool = False  # whether some position has one
    has_clocks: bool = False

    def simplify(self, group: tuple[str, ...]) -> tuple[str, ...]:
        """Return columns that form the same groups, with "consumer" in place of "replica" if possible."""
        if self.has_replicas or self.shares_replicas:
            return group
        return tuple("consumer" if name == "replica" else name for name in group)

    def is_within_main_groups(self, group: Sequence[str]) -> bool:
        """Return whether each group by these columns has only one consumer and stream."""
        return "stream" in group and ("consumer" in group or ("replica" in group and not self.shares_replicas))


def gaps_error(rules: SequenceRules) -> UsageError:
    """Return the error for --gaps with positions that have several parts."""
    return UsageError(f"--gaps needs whole numbers, and `{shorten(rules.field)}` has other values; leave out --gaps")


def run_query(
    counts: SequenceCounts, usable: Rows, compared: Rows, summary: RecordSummary, rules: SequenceRules
) -> None:
    """Complete `counts`, which has the number of `compared` records. Raises UsageError if gaps cannot be sought.

    `usable` are all records with a position. With --key, only those with a key are compared.
    """
    if not counts.records:
        return
    if rules.gaps and not summary.has_numbers:
        raise gaps_error(rules)
    _classify(counts, list(_compare(counts, compared, summary, rules)), rules)
    if rules.compares_clocks and summary.has_clocks:
        _compare_clocks(counts, compared, rules)
    if rules.watches_lines:
        rows = compared.scan([*rules.group_columns, "file"], {"highest": "position", "latest": "time"}, by=["line"])
        falls = (rows["time"] < rows["latest"], rows["position"] < rows["highest"])
        counts.falling_times, counts.falling_positions = rows.sum(*(~rows["is_first"] & fall for fall in falls))
    counts.is_newest_first = rules.is_newest_first
    if rules.is_newest_first and counts.has_equal_times:
        counts.has_equal_times = not _lists_ties_in_reverse(compared, rules)
    if rules.merges:  # only the equal times of different files have no order
        rows = compared.scan([*rules.group_columns, "time"], {"last_file": "file"})
        counts.has_equal_times = any(rows.sum(~rows["is_first"] & (rows["file"] != rows["last_file"])))
    if rules.gaps:
        records, widest = compared if "key" in rules.gap_columns else usable, drop_prefix(rules.gap_columns)
        _find_gaps(counts, records, widest if summary.has_prefixes else rules.gap_columns, rules.max_listed)
        if rules.has_statements or summary.has_prefixes:
            for one in records.list_ranges(rules.extent_columns, widest, MAX_EXTENTS):
                lowest, highest = int(one["lowest"]), int(one["highest"])
                counts.extents.append(Extent.of(one, lowest, highest, has_gap=highest - lowest >= one["size"]))


def _lists_ties_in_reverse(records: Rows, rules: SequenceRules) -> bool:
    """Return whether the records of a group with one time are in one file, whose lines have the highest first."""
    maxima = {"highest": "position", "least_line": "negated_line", "last_file": "file"}
    rows = records.assign(negated_line=-records["line"]).scan([*rules.group_columns, "time"], maxima)
    is_misplaced = (rows["negated_line"] < rows["least_line"]) | (rows["file"] != rows["last_file"])
    return not any(rows.sum(~rows["is_first"] & (rows["position"] > rows["highest"]) & is_misplaced))


def _compare_clocks(counts: SequenceCounts, records: Rows, rules: SequenceRules) -> None:
    """Find out whether the skew could change the order of two records.

    Then more records closely follow another one of their group than one of their group and their own clock.
    """

    def count_close(group: Sequence[str]) -> int:
        rows = records.scan(group, {"latest": "time"}, by=["time"])
        skew = rules.skew
        for unit in sorted(EPOCH_UNITS):
            skew = rows.choose(rows["time"] > MIN_EPOCH_SECONDS * unit, rules.skew * unit, skew)
        return rows.sum(~rows["is_first"] & (rows["time"] - rows["latest"] < skew))[0]

    own_clock = [*rules.group_columns, "clock"]
    counts.has_close_times = count_close(rules.group_columns) > count_close(own_clock)
    if counts.has_close_times and counts.findings[REGRESSION]:
        rows = records.scan(own_clock, {"highest": "position"})
        counts.is_late_by_one_clock = any(rows.sum(~rows["is_first"] & (rows["position"] < rows["highest"])))


def _compare(
    counts: SequenceCounts, records: Rows, summary: RecordSummary, rules: SequenceRules
) -> Iterator[tuple[Comparison, Rows]]:
    """Add the totals of the main groups to `counts`. Yield each comparison that has suspects, with their relations."""
    comparisons = rules.list_comparisons(
        summary.has_files, summary.has_replicas, summary.has_streams, summary.has_consumers, summary.has_prefixes
    )
    groups = [summary.simplify(comparison.columns) for comparison in comparisons]
    main_group = rules.group_columns
    subgroups = set(filter(summary.is_within_main_groups, groups)) - {main_group}
    main = _find_suspects(counts, records, main_group, rules)
    counts.add_relation(Relation.FIRST, main.groups)
    counts.add_relation(Relation.HIGHEST, counts.records - main.groups - main.size)
    # A subgroup can have suspects only within a main group that has some. `near_suspects` includes all of those.
    is_worth_narrowing = subgroups and 0 < main.size <= SMALL_SHARE * main.groups
    near_suspects = records.narrow(main.rows, main_group) if is_worth_narrowing else records
    main_relations = _relate(counts, main.rows, near_suspects, main_group, rules) if main.size else None
    for comparison, group in zip(comparisons, groups, strict=True):
        if group == main_group:
            relations = main_relations
        elif group in subgroups:
            relations = _find_relations(counts, near_suspects, group, rules) if main.size else None
        else:
            relations = _find_relations(counts, records, group, rules)
        if relations is not None:
            yield comparison, relations


def _find_relations(counts: SequenceCounts, records: Rows, group: Sequence[str], rules: SequenceRules) -> Rows | None:
    """Return the suspects among `records` with their relations, or None if there is no suspect."""
    suspects = _find_suspects(counts, records, group, rules)
    return _relate(counts, suspects.rows, records, group, rules) if suspects.size else None


class _Suspects(NamedTuple):
    rows: Rows  # each with the `highest` position before it
    size: int
    groups: int  # all ordering groups, with or without suspects


def _find_suspects(counts: SequenceCounts, records: Rows, group: Sequence[str], rules: SequenceRules) -> _Suspects:
    """Find the suspects. In the same pass, count the groups, and note in `counts` how far times order the records."""
    seeks_equal_times = not rules.has_row_order and group == rules.group_columns
    times = {"latest": "time"} if rules.watches_times or seeks_equal_times else {}
    rows = records.scan(group, {"highest": "position", **times})
    is_suspect = ~rows["is_first"] & (rows["position"] <= rows["highest"])
    marks = {"is_first": rows["is_first"], "is_suspect": is_suspect}
    marks |= _mark_times(rows, is_suspect, lower=rules.watches_times, equal=seeks_equal_times)
    marked = rows.assign(**marks).where(reduce(or_, marks.values())).cache()
    totals = dict(zip(marks, marked.sum(*(marked[name] for name in marks)), strict=True))
    suspects = _Suspects(marked.where(marked["is_suspect"]), totals["is_suspect"], totals["is_first"])
    counts.has_contrary_times |= bool(totals.get("has_lower_time"))
    if seeks_equal_times and not counts.has_equal_times:
        counts.has_equal_times = bool(totals["has_equal_time"]) or _share_a_time(suspects, group)
    return suspects


def _mark_times(rows: Rows, is_suspect: Values, *, lower: bool, equal: bool) -> dict[str, Values]:
    """Return the requested marks for the rows whose time is `lower` than the latest before them, or `equal` to it."""
    follows = ~rows["is_first"]
    marks: dict[str, Values] = {}
    if lower:
        marks["has_lower_time"] = follows & (rows["time"] < rows["latest"])
    if equal:
        marks["has_equal_time"] = follows & (rows["time"] == rows["latest"]) & ~is_suspect
    return marks


def _share_a_time(suspects: _Suspects, group: Sequence[str]) -> bool:
    """Return whether two suspects of a group have one time and different positions."""
    if not suspects.size:
        return False
    # Equal times are sorted by position. So if the higher of two such positions is a suspect, the lower is one too.
    rows = suspects.rows.scan([*group, "time"], {"highest": "position"})
    return any(rows.sum(~rows["is_first"] & (rows["position"] > rows["highest"])))


def _relate(counts: SequenceCounts, suspects: Rows, records: Rows, group: Sequence[str], rules: SequenceRules) -> Rows:
    """Return the suspects, each with its `relation`, and the `other` record that would show its finding."""
    records = records.narrow(suspects, group, ["position", "highest"])
    rows = (
        suspects.restore(records)
        .look_up("first_of_position", records, group, "position")
        .look_up("first_of_message", records, [*group, "identity"], "position")
        .look_up("first_of_highest", records, group, "highest")
    )
    is_late = rows["position"] < rows["highest"]
    has_known_position = rows["first_of_position"] != rows["record"]
    is_known_message = rows["first_of_message"] != rows["record"]
    rows = rows.assign(
        relation=relate(*(rows.choose(answer, 1, 0) for answer in (is_late, has_known_position, is_known_message))),
        other=rows.choose(is_known_message, rows["first_of_message"], rows["first_of_highest"]),
        may_be_retry=rows.has_other_disposition("first_of_message"),
    ).cache()
    retries, *totals = rows.sum(rows["may_be_retry"], *(rows["relation"] == relation.value for relation in Relation))
    counts.possible_retries = max(counts.possible_retries, retries)
    counts.has_late_repeats |= bool(totals[Relation.LATE_SAME])
    if group == rules.group_columns:
        for relation in Relation:
            counts.add_relation(relation, totals[relation])
    return rows


def _classify(counts: SequenceCounts, related: Sequence[tuple[Comparison, Rows]], rules: SequenceRules) -> None:
    """Count for each record the finding of the first comparison that has one."""
    if not related:
        return
    # A *comparison case* is a number for a comparison and a relation. Earlier comparisons have lower numbers.
    parts = []  # for each comparison, its rows with a finding
    kinds = {}  # the kind of finding of each case
    guesses: dict[int, str | None] = {}
    for index, (comparison, rows) in enumerate(related):
        start = index * len(Relation)
        kind_of_case = {}
        for relation in Relation:
            if found := rules.classify(comparison, relation):
                kind_of_case[start + relation] = found
        kinds.update(kind_of_case)
        guesses.update(dict.fromkeys(kind_of_case, comparison.guess))
        numbered = rows.assign(case=rows["relation"] + start)
        parts.append(numbered.where(_is_among(numbered["case"], kind_of_case)))
    # `merge` keeps each record's least case, which is that of the first comparison with a finding.
    findings = parts[0].merge(parts[1:], "case").cache() if parts[1:] else parts[0]
    totals = dict(zip(kinds, findings.sum(*(findings["case"] == case for case in kinds)), strict=True))
    counts.undecided_by.update(guess for case, guess in guesses.items() if guess and totals[case])
    for kind in (REGRESSION, REPEAT, UNDECIDED):
        cases = [case for case in kinds if kinds[case] == kind and totals[case]]
        if cases:
            counts.findings[kind] = sum(totals[case] for case in cases)
            own = findings.where(_is_among(findings["case"], cases))
            _add_examples(counts, kind, own, rules.max_listed, has_keys=bool(rules.key))


def _is_among(column: Values, values: Iterable[int]) -> Values:
    return reduce(or_, (column == value for value in values))


def _find_gaps(counts: SequenceCounts, records: Rows, group: Sequence[str], limit: int) -> None:
    """Count the gaps. In the order of the positions, the running maximum is the position before."""
    rows = records.scan(group, {"previous": "position", "previous_number": "number"}, by=["position"])
    missing = rows["number"] - rows["previous_number"] - 1
    gaps = rows.assign(missing=missing).where(~rows["is_first"] & (missing > 0)).cache()
    size, counts.missing = gaps.sum(gaps["missing"] > 0, gaps["missing"])
    if size:
        counts.findings[GAP] = size
        records = records.narrow(gaps, group, ["position", "previous"])
        gaps = gaps.restore(records).look_up("other", records, group, "previous")
        _add_examples(counts, GAP, gaps, limit, has_keys="key" in group)  # else the key of a missing record is unknown


def _add_examples(counts: SequenceCounts, kind: str, findings: Rows, limit: int, has_keys: bool) -> None:
    counts.keys[kind] = findings.list_keys(MAX_KEYS) if has_keys else []
    pairs = findings.list_pairs("other", limit)
    listed = [build_finding(kind, record if has_keys else record | {"key": None}, other) for record, other in pairs]
    counts.listed += listed
    counts.examples += listed[:MAX_EXAMPLES]


def build_finding(kind: str, record: dict[str, Any], other: dict[str, Any]) -> SequenceFinding:
    """Return the finding of a `RECORDS` row, which the row `other` shows."""
    own = {name: record[name] for name in ("consumer", "stream", "key", "value", "file", "line")}
    own["stream"] = record.get("source", own["stream"]) if kind == GAP else own["stream"]  # no prefix fills a gap
    own["template"] = (record.get("stage") or "").partition("\t")[0]
    return SequenceFinding(kind, **own, other_value=other["value"], other_file=other["file"], other_line=other["line"])
