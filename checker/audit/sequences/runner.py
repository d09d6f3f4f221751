"""Run `precede audit --sequence FIELD` on whole logs: read them, and run the check as often as the verdict needs.

The meanings of the fields are guessed from the first lines of each log. So the check is run again wherever another
interpretation could change the answer, and where *late fields*, which only later lines have, could.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from precede.checker.spark.remote_files import LogPath, RemoteFolder
from precede.checker.support.verdicts import Verdict
from ..on_spark.cluster import Cluster
from ..readers.detection import PARQUET, SAMPLE_LINES, SHIVIZ, SPANS, TRACE
from ..readers.fields import is_partition
from ..readers.late_fields import LateFields
from ..readers.process_names import name_by_whole_path
from ..readers.read_stats import STATS_COLUMNS, LogSurvey
from ..readers.rotation import differ_in_words, name_series
from ..readers.row_order import arrange_logs, choose_row_order, has_foreign_times
from ..readers.sources import (
    Log,
    ReadOptions,
    count_logs,
    detect_logs,
    iterate_entries,
    read_all,
    read_spans,
    skip_if_unreadable,
)
from ..readings import ask_for_row_order, ask_names_or_dates, ask_one_or_several, require_agreement
from ..tables import format_option, shorten
from .check import check_records
from .field_summary import describe_fields
from .grouping import list_grouping_fields
from .mixed_logs import list_field_reasons, share_stream_fields
from .outcome import SequenceOutcome
from .records import HOUR, list_delivering_processes, note_guesses, select_records
from .rivals import compare_rivals
from .rules import GAP, REGRESSION, SequenceCounts, SequenceRules


def audit_sequences(
    paths: Sequence[LogPath | RemoteFolder],
    reading: ReadOptions,
    rules: SequenceRules,
    progress: Callable[[str], None],
    cluster: Cluster | None = None,
    on_logs: Callable[[Sequence[Log]], None] = lambda logs: None,
) -> SequenceOutcome:
    """Audit the logs, in this process or on Spark. Raises EnvironmentProblem if a file is unreadable, or UsageError.

    `on_logs` gets the logs before they are read.
    """
    logs = arrange_logs(detect_logs(paths, reading), reading, rules.order)
    on_logs(logs)
    if rules.order == "lines" and _lack_an_order(logs):
        rules = rules._replace(order=None)

    def audit(reading: ReadOptions) -> SequenceOutcome:
        # By `default`, each file is a run of its own. But a consumer's log may go on in another file.
        runs = logs if reading.separate and len(logs) > 1 else [replace(log, default="") for log in logs]
        run = partial(_audit_with_late_fields, runs, reading, rules, progress)
        return cluster.run(runs, reading, run) if cluster else run(None)

    outcome = audit(reading)
    # Sorting a table by its times also mixes it with the other logs, whose folders may stand for a lost column.
    tables = {log.table for log in logs if log.table}
    is_stated = reading.together or reading.separate or (rules.order and tables <= set(map(str, paths)))
    is_mixed = outcome.rules.order == "time" and tables and count_logs(logs) > 1 and not _is_one_series(outcome)
    if outcome.violating_kinds and is_mixed and not is_stated:
        apart = audit(replace(reading, separate=True, notes=[], doubts=[])).verdict
        question = ask_one_or_several(f"the answer is `violated` together, but `{apart}` apart")
        if choice := require_agreement([Verdict.VIOLATED, apart], question):
            return replace(outcome, choice=choice, is_contested=True)
    if outcome.is_violated_if_joined:
        apart_outcome = audit(replace(reading, separate=True, notes=list(reading.notes), doubts=list(reading.doubts)))
        if apart_outcome.verdict == Verdict.VIOLATED:
            return apart_outcome
    return outcome


def _lack_an_order(logs: Sequence[Log]) -> bool:
    """Return whether --order lines cannot order these logs: a folder does not say in which order its files are."""
    untimed = [log for log in logs if log.inside and not (log.table or log.form.layout.sampled_fields("time"))]
    return any(log.is_unordered for log in logs) or differ_in_words(untimed)


def _is_one_series(outcome: SequenceOutcome) -> bool:
    """Return whether the logs' paths differ only in dates and in values of folders, and no position starts again."""
    series = {re.sub("=[^/]*/?", "=", name_series(log)) for log in outcome.sources}
    return len(series) == 1 and not (outcome.counts.copies or outcome.counts.ties)


def _audit_with_late_fields(
    logs: Sequence[Log],
    reading: ReadOptions,
    rules: SequenceRules,
    progress: Callable[[str], None],
    cluster: Cluster | None,
) -> SequenceOutcome:
    outcome = check_logs(logs, reading, rules, progress, cluster)
    # A late field could show that a message which comes again (`copies`) is a retry, or another message.
    if REGRESSION in outcome.violating_kinds or not outcome.counts.copies:
        return outcome
    progress("searching for fields that the first records lack")
    long_logs = {log.number for log, read in zip(logs, outcome.logs, strict=True) if read["events"] > SAMPLE_LINES}
    if outcome.counts.records > SAMPLE_LINES:
        long_logs |= {log.number for log in logs if log.shares_layout}
    extended, unsearched = _add_late_fields(logs, reading)
    if any(new.form.layout.fields != old.form.layout.fields for new, old in zip(extended, logs, strict=True)):
        outcome = check_logs(extended, reading, rules, progress, cluster)
    return replace(outcome, may_miss_fields=bool(long_logs & unsearched))


def _add_late_fields(logs: Sequence[Log], reading: ReadOptions) -> tuple[list[Log], set[int]]:
    """Return the logs with the fields of all their records, and the numbers of those not searched to the end."""
    extended, unsearched = list(logs), set()
    for log in logs:
        if log.format in (SPANS, SHIVIZ, TRACE) or log.path in reading.left_out:  # the first three name their fields
            continue
        late = LateFields(reading.fields)
        if log.format != PARQUET:
            with skip_if_unreadable(log.path, log.inside, reading):
                entries = iterate_entries(log, is_wanted=partial(late.may_have_news, log.form.layout))
                layout = late.extend(log.form.layout, entries)
                extended[log.number] = replace(log, form=replace(log.form, layout=layout))
        if late.is_full or log.format == PARQUET:
            unsearched.add(log.number)
    return extended, unsearched


def check_logs(
    logs: Sequence[Log],
    reading: ReadOptions,
    rules: SequenceRules,
    progress: Callable[[str], None],
    cluster: Cluster | None,
) -> SequenceOutcome:
    """Read the logs with the fields that they have now, and check them here or on Spark."""
    order, has_row_order, merges = choose_row_order(logs, reading, rules.order)
    if cluster:
        cluster.require_order(logs, rules.order)
        has_row_order &= cluster.has_row_order(logs, order)
    is_guess = order == "time" and not rules.order
    rules = rules._replace(order=order, has_row_order=has_row_order, merges=merges, watches_lines=is_guess)
    rules = rules._replace(has_separate_runs=reading.separate)
    survey = LogSurvey(share_stream_fields(logs, rules), reading)
    if not rules.order and all(log.format == SPANS for log in survey.logs):
        rules = rules._replace(order="time")  # spans have absolute times, and are written when they end
    rules = note_guesses(rules, [log.form for log in survey.logs], reading)
    is_rotated = all(log.current_file and log.current_file == logs[0].current_file for log in logs)
    is_timed = rules.watches_times and all(log.form.layout.sampled_fields("time") for log in logs)
    rules = rules._replace(is_one_log=is_rotated and is_timed and not any(log.is_unordered for log in logs))
    if rules.order == "time" and count_logs(logs) > 1:  # each may have a clock of its own
        rules = rules._replace(writers=tuple(log.table or name_by_whole_path(log.path, ()) for log in logs))
    if cluster:
        from ..on_spark.job import open_sequence_check

        engine = f"Spark on {cluster.address}"
        with open_sequence_check(survey, cluster, progress) as check_on_spark:
            outcome = compare_rivals(_check_files(survey, rules, check_on_spark), check_on_spark)
        return replace(outcome, engine=engine, uses_spark=True)
    survey.logs = read_spans(list(survey.logs), reading)
    events = read_all(survey.logs, reading, progress)
    survey.count(events.select(STATS_COLUMNS).to_batches())
    progress(f"checking {events.num_rows:,} events")

    def check(rules: SequenceRules) -> SequenceCounts:
        records, left_out = select_records(events, rules, list_delivering_processes(events))
        counts = check_records(records, rules)
        counts.left_out.update(left_out)
        return counts

    return compare_rivals(_check_files(survey, rules, check), check)


def _check_files(
    survey: LogSurvey, rules: SequenceRules, run_check: Callable[[SequenceRules], SequenceCounts]
) -> SequenceOutcome:
    """Check the logs, and leave the choice to the user where the answer depends on how the files belong together."""
    outcome = _check_all_readings(survey, rules, run_check)
    counts, logs = outcome.counts, outcome.sources
    if counts.falling_times and not _agrees_with_lines(outcome):
        return replace(outcome, choice=ask_for_row_order(logs), is_contested=True)
    merging = rules._replace(order="time", merges=True, watches_times=False)
    if outcome.verdict != Verdict.INCOMPLETE and _may_contradict_dates(logs, rules, survey.options):
        by_dates = _check_all_readings(survey, merging, run_check).verdict
        if choice := require_agreement({outcome.verdict, by_dates} - {Verdict.INCOMPLETE}, ask_names_or_dates(logs)):
            return replace(outcome, choice=choice, is_contested=True)
    by_time = outcome.by_time or counts
    rests_on_files = "files" in counts.undecided_by or any(one.file != one.other_file for one in by_time.examples)
    if rules.order or rules.is_one_log or outcome.verdict != Verdict.INCOMPLETE or not rests_on_files:
        return outcome
    is_timed = rules.watches_times and all(log.form.layout.sampled_fields("time") for log in logs)
    joining: dict[str, Any]
    if not is_timed or rules.lacks_dates or any(log.is_unordered for log in logs):
        joining = {"order": "lines", "logs": tuple(str(log.place) for log in logs)}
    elif counts.has_contrary_times:
        joining = {"order": "merge"}
        if all(log.shares_layout for log in logs) and not by_time.findings.total():  # perhaps the parts of one table
            merged = _check_all_readings(survey, merging, run_check)
            if merged.verdict == Verdict.HOLDS:
                return merged
    elif survey.options.together or _is_one_series(outcome):
        return _check_all_readings(survey, rules._replace(is_one_log=True), run_check)
    else:
        joining = {}
    outcome = replace(outcome, choice=ask_one_or_several("positions go back between them", **joining))
    if counts.findings[REGRESSION] and joining.get("order") == "merge":  # one within a file, so apart it may stay
        joined = _check_all_readings(survey, merging._replace(is_one_log=True), run_check)
        return replace(outcome, is_violated_if_joined=joined.verdict == Verdict.VIOLATED)
    return outcome


def _may_contradict_dates(logs: Sequence[Log], rules: SequenceRules, reading: ReadOptions) -> bool:
    """Return whether --order lines takes files with the consumer's dates as a folder or a shell has sorted them."""
    if rules.order != "lines" or rules.lacks_dates or reading.separate or all(log.is_placed for log in logs):
        return False
    has_dates = all(log.form.layout.sampled_fields("time") and not has_foreign_times(log, reading) for log in logs)
    return has_dates and count_logs(logs) > 1


def _agrees_with_lines(outcome: SequenceOutcome) -> bool:
    """Return whether the verdict by the times is also that by the lines within each file."""
    counts, kinds = outcome.counts, outcome.violating_kinds
    if kinds == [REGRESSION]:
        return counts.falling_positions > counts.copies  # else the lower positions may all be repeats
    return bool(kinds) or not counts.falling_positions  # repeats and gaps are the same in any order


def _check_all_readings(
    survey: LogSurvey, rules: SequenceRules, run_check: Callable[[SequenceRules], SequenceCounts]
) -> SequenceOutcome:
    """Run the check under the rules, and again under each other interpretation that could change the verdict.

    - In the order of the times, if these contradict the lines.
    - With the records that were left out as failures, sends or receipts on a guess, unless a violation stands anyway.
    - With the fields that may be the consumer's own as part of the message, if some message seems to come again.
    """

    def check(rules: SequenceRules) -> SequenceCounts:
        counts = run_check(rules)
        keys = [key for key in counts.left_out if key.startswith(HOUR)]
        hours = [int(key.removeprefix(HOUR)) for key in keys if counts.left_out.pop(key)]
        counts.may_pass_midnight = bool(hours) and max(hours) - min(hours) >= 12
        return counts

    counts = check(rules)
    outcome = build_outcome(survey, rules, counts)
    if counts.has_contrary_times:
        outcome.by_time = check(rules.by_time())
    if any(counts.left_out[cause] for cause in rules.guessed_causes) and set(outcome.violating_kinds) <= {GAP}:
        seeks_gaps = rules.gaps and (rules.has_statements or bool(counts.findings[GAP]))
        outcome.unfiltered = check(rules.without_filters()._replace(gaps=seeks_gaps))
    if counts.copies and outcome.fields.details:
        outcome.detailed = check(rules.with_details())
    if outcome.verdict == Verdict.VIOLATED and _fits_times_better(outcome):
        timed = _check_all_readings(survey, rules.by_time()._replace(gaps=rules.gaps), run_check)
        if timed.verdict == Verdict.VIOLATED:
            return replace(timed, by_lines=counts)
    return outcome


def _fits_times_better(outcome: SequenceOutcome) -> bool:
    """Return whether the times explain the regressions of the lines. If both are violated, theirs are the findings."""
    by_time, regressions = outcome.by_time, outcome.counts.findings[REGRESSION]
    if by_time is None or by_time.left_out["untimed"] or not regressions:
        return False
    return by_time.is_newest_first or by_time.findings[REGRESSION] < regressions


def build_outcome(survey: LogSurvey, rules: SequenceRules, counts: SequenceCounts) -> SequenceOutcome:
    """Join the counts of an engine with what `survey` has counted in the logs."""
    reading = survey.options
    files = [reading.name(log.path) for log in survey.logs]
    read = [stats for stats in survey.stats if stats.log.path not in reading.left_out]
    reasons = [reason for stats in read for reason in stats.list_incomplete_reasons()]
    reasons += list_field_reasons(read, rules)
    reasons += reading.doubts
    if (rules.merges or not rules.has_row_order) and has_foreign_times(survey.logs[0], reading):
        name = survey.logs[0].form.layout.sampled_fields("time")[0]
        reasons.append(
            f"`{shorten(name)}` is the producer's or the broker's, so sorting by it hides the consumer's order; name "
            f"the consumer's time with --field time=NAME, or confirm with {format_option('--field', f'time={name}')}"
        )
    logs = [stats.as_json(files[stats.log.number]) for stats in survey.stats]
    layouts = [stats.log.form.layout for stats in read]
    time_fields = (name for log in survey.logs for name in log.form.layout.sampled_fields("time"))
    return SequenceOutcome(
        rules,
        counts,
        files,
        unread_reasons=reasons,
        logs=logs,
        notes=reading.notes,
        survey=survey,
        sources=[stats.log for stats in read],
        grouping=list_grouping_fields(layouts, has_key=bool(rules.key)),
        named_meanings=reading.fields.keys(),
        fields=describe_fields(read, reading),
        key_field=find_likely_key(survey.logs, rules),
        time_field=next(time_fields, None),
        is_contested=bool(survey.list_decoding_reasons()),
    )


def find_likely_key(logs: Sequence[Log], rules: SequenceRules) -> str | None:
    """Without --key: return the field that is named like a key, if any. Partitions are compared apart anyway."""
    names = (name for log in logs for name in log.form.layout.fields.get("key", ()) if not is_partition(name))
    return None if rules.key else next(names, None)
