"""The JSON formats of `precede audit`: of sends and deliveries, of --sequence, and of --follow."""

from typing import Any, Literal

from .common import RESTRICTION_FIELDS, Fields, Format, nest_fields
from .json_schema import Added

AuditVerdict = Literal["synchronous", "causal", "fifo", "none", "race", "incomplete"]
Outcome = Literal["holds", "violated", "incomplete"]

_EVENT_FIELDS: Fields = {
    "process": (str, "the process"),
    "file": (str, "the log"),
    "line": (int, "the line, the row or the step"),
    "text": (str | None, "what the log says, or null"),
}


def _event_fields(name: str, what: str, field_type: Any = dict) -> Fields:
    return {name: (field_type, what), **nest_fields(name, _EVENT_FIELDS)}


def _line_count_fields(name: str) -> Fields:
    return {f"{name}.count": (int, "how many lines"), f"{name}.first": (list[int], "the numbers of the first five")}


def _causal_chain_fields(name: str, what: str) -> Fields:
    return {
        name: (list, what),
        f"{name}[].message": (str, "its id"),
        **_event_fields(f"{name}[].sent", "its send"),
        **_event_fields(f"{name}[].delivered", "the delivery that passes it on, or null", dict | None),
    }


def _violating_pair_fields(name: str, what: str) -> Fields:
    return {
        name: (dict | None, what),
        f"{name}.late": (str, "the message that should have come first"),
        f"{name}.early": (str, "the message that was delivered before it"),
        f"{name}.process": (str, "where"),
        **_event_fields(f"{name}.late_sent", "the send of the late one"),
        **_event_fields(f"{name}.early_sent", "the send of the early one, which the first causally precedes"),
        **_event_fields(f"{name}.early_delivered", "the delivery of the early one"),
        **_event_fields(
            f"{name}.late_delivered", "the delivery of the late one; null where the log has none", dict | None
        ),
        **_causal_chain_fields(f"{name}.chain", "a causal chain between the two sends; empty if one process made both"),
        f"{name}.smallest": (bool, "whether no pair has a shorter chain (false: not all were looked at)"),
    }


_LOG_FIELDS: Fields = {
    "logs[].file": (str, "its path"),
    "logs[].format": (str, "the format that it was read as"),
    "logs[].events": (int, "its events"),
    "logs[].fields": (
        dict[str, list[str]],
        "for each meaning, such as kind, the names of the fields that were taken for it",
    ),
    "logs[].first_record": (Added[dict | None], "for text with --sequence: how one record was understood; or null"),
    "logs[].first_record.line": (int, "its line"),
    "logs[].first_record.values": (dict[str, str], "its values for sequence, key, channel, partition and time"),
    "logs[].first_record.parser": (str | None, "an expression for --parser that matches such lines; or null"),
    "logs[].lacks_resources": (Added[bool], "true for spans without ResourceAttributes, which name no replica"),
    "logs[].ignored_fields": (list[str], "the other fields of its first records"),
    "logs[].passed_over": (dict, "lines that do not look like events"),
    **_line_count_fields("logs[].passed_over"),
    "logs[].without_kind": (dict, "events that lack the field for the kind, which other events have"),
    **_line_count_fields("logs[].without_kind"),
    "logs[].unknown_words": (dict, "by word, the events with a message id whose word is unknown; 20 words at most"),
    **_line_count_fields("logs[].unknown_words.*"),
    "logs[].other_words": (dict, "by word, the events that are no send, receipt or delivery; 20 words at most"),
    **_line_count_fields("logs[].other_words.*"),
    "logs[].unusable_fields": (dict, "by optional field, the events that were checked without it"),
    **_line_count_fields("logs[].unusable_fields.*"),
}

_READING_FIELDS = {
    "readings": (Added[list[Any]], "if the answer depends on how the logs are read: each way; else empty"),
    "readings[].condition": (str, "when it is the right one"),
    "readings[].command": (str, "the command that audits the logs in that way"),
}

AUDIT = Format(
    "precede-audit",
    1,
    {
        "verdict": (
            AuditVerdict,
            "the worst class of all executions: none (neither causally ordered nor FIFO, so a violation), fifo, "
            "race, incomplete, causal, synchronous (in this order)",
        ),
        "outcome": (Added[Outcome], "holds, violated or incomplete, as the exit code says; it includes --model"),
        "exit_code": (int, "the exit code of `precede audit`"),
        "answer": (Added[str], "the first line of the report"),
        **_READING_FIELDS,
        "doubts": (
            Added[list[str]],
            "why the logs were not completely checked, each with what to do; empty if they were",
        ),
        "engine": (str, '"one process", or Spark with its master'),
        "verdicts": (dict[str, int], "how many executions have each verdict; none: neither causal nor FIFO"),
        "executions_total": (int, "executions audited"),
        "events_total": (int, "their events"),
        "problems_total": (int, "the number of problems in all executions"),
        "ordered_pairs_total": (Added[int], "the ordered pairs that were compared in all executions"),
        "evaluated": (
            Added[int],
            "the instances that could have violated causal order: the same as `ordered_pairs_total`",
        ),
        "key": (Added[str | None], "the field of --key, or null"),
        "attempt": (Added[str], "which attempt of a message counts: first, last or successful"),
        "skew": (Added[float], "the tolerance between the clocks of two processes, in seconds"),
        "key_command": (Added[str | None], "without --key: the command for the field that seems to hold keys; or null"),
        "taken_from_out": (int, "executions that --out had from an earlier run"),
        "notes": (list[str], "remarks on the logs"),
        "logs": (Added[list], "what was read of each log"),
        **_LOG_FIELDS,
        "executions": (list, "the executions by name; of more than 1,000, those with violations and problems first"),
        "executions[].execution": (str, "its name"),
        "executions[].verdict": (
            AuditVerdict,
            "the strongest class of the execution: synchronous or causal; or a violation: fifo (only that), none "
            "(neither causally ordered nor FIFO), race (with --key); or incomplete",
        ),
        "executions[].outcome": (
            Added[Outcome],
            "holds, violated or incomplete; with any `doubts`, no execution holds",
        ),
        "executions[].well_formed": (bool, "whether there are no problems"),
        "executions[].messages_from": (str, "ids, or vector clocks (inferred)"),
        "executions[].processes": (int, "processes, also those that are only destinations"),
        "executions[].events": (int, "events of the log"),
        "executions[].messages": (int, "messages whose send the log has"),
        "executions[].copies": (int, "their copies, one for each destination"),
        "executions[].undelivered": (int, "copies that the log does not deliver"),
        "executions[].problem_counts": (dict[str, int], "problems by code (`precede audit --help`)"),
        "executions[].problems": (list, "the first 100 of each code"),
        "executions[].problems[].file": (str, "the log"),
        "executions[].problems[].line": (int, "the line, the row or the step"),
        "executions[].problems[].code": (str, "what kind of problem"),
        "executions[].problems[].text": (str, "what is wrong"),
        "executions[].not_told": (dict[str, int], "how often the vector clocks left messages unclear, by cause"),
        "executions[].early_deliveries": (int, "deliveries that violate causal order"),
        "executions[].early_before_undelivered": (
            int,
            "early deliveries that overtook only messages never delivered there",
        ),
        "executions[].early_in_channel": (int, "early deliveries that also violate FIFO"),
        "executions[].crown": (
            dict | None,
            "messages that cross each other, so that the run is not synchronous; null if none",
        ),
        "executions[].crown.size": (int, "its messages"),
        "executions[].crown.smallest": (bool, "whether no crown has fewer messages"),
        "executions[].crown.messages": (
            list,
            "in their order: the send of each causally precedes a delivery of the next",
        ),
        "executions[].crown.messages[].message": (str, "its id"),
        **_event_fields("executions[].crown.messages[].sent", "its send"),
        **_causal_chain_fields(
            "executions[].crown.messages[].chain",
            "a causal chain from that send to the delivery; empty if both are at one process",
        ),
        **_event_fields("executions[].crown.messages[].next_delivered", "the delivery of the crown's next message"),
        **_violating_pair_fields("executions[].causal_pair", "the smallest violation of causal order, or null"),
        **_violating_pair_fields("executions[].fifo_pair", "the smallest violation of FIFO, or null"),
        "executions[].violations": (list, "the first 100 deliveries that violate causal order; --out has all"),
        "executions[].violations[].early": (str, "the message that was delivered too early"),
        "executions[].violations[].process": (str, "where"),
        "executions[].violations[].early_file": (str, "the log with this delivery"),
        "executions[].violations[].early_line": (int, "its line"),
        "executions[].violations[].late": (
            str | None,
            "the last message that it overtook there; null if that is never delivered",
        ),
        "executions[].violations[].late_line": (int | None, "the line of its delivery, or null"),
        "executions[].violations[].late_file": (Added[str | None], "the log with its delivery, or null"),
        "executions[].violations[].kind": (Added[Literal["early"]], "as in the table of --out, which also has races"),
        "executions[].violations[].key": (Added[str | None], "the key of the early message, or null"),
        "executions[].violations[].fifo": (bool, "whether FIFO is violated too"),
        "executions[].violations[].held_events": (
            int | None,
            "events of the process that it should have waited; null: for ever",
        ),
        "executions[].violations[].held_time": (float | None, "the same in the time of the log, or null"),
        "executions[].delays": (dict, "what holding back would have cost"),
        "executions[].delays.held": (int, "deliveries that would have been held"),
        "executions[].delays.held_for_ever": (
            int,
            "deliveries that would wait for a message that the log never delivers",
        ),
        "executions[].delays.events_total": (
            int,
            "events of their processes for which they would have been held, summed up",
        ),
        "executions[].delays.events_most": (int, "the longest"),
        "executions[].delays.time_total": (float | None, "the same in the time of the log; null without times"),
        "executions[].delays.time_most": (float | None, "the longest"),
        "executions[].control_information": (
            dict | None,
            "what each algorithm would have sent; null if the log is too large",
        ),
        "executions[].control_information.*.copies": (int, "copies, without those to their own senders"),
        "executions[].control_information.*.units_total": (int, "the total size, in the unit of the algorithm's paper"),
        "executions[].control_information.*.units_mean": (float | None, "per copy"),
        "executions[].control_information.*.units_most": (int, "of one copy"),
        "executions[].control_information.*.bytes_total": (int, "bytes counted as by Jang et al."),
        "executions[].control_information.*.bytes_mean": (float | None, "per copy"),
        "executions[].control_information.*.bytes_most": (int, "of one copy"),
        "executions[].control_information.*.held": (int, "deliveries that it would have held back"),
        "executions[].model": (Added[dict | None], "the replay through the model of --model; null without it"),
        "executions[].model.name": (str, "the model"),
        "executions[].model.verdict": (
            Literal[
                "follows", "delivered too early", "held without need", "sent too early", "different step", "not judged"
            ],
            "follows, delivered too early, held without need, sent too early, different step, or not judged",
        ),
        "executions[].model.explanation": (str, "the same in a sentence"),
        "executions[].model.file": (str | None, "the log with the first event that the model does not allow, or null"),
        "executions[].model.line": (int | None, "the line of that event, or null"),
        "executions[].model.evaluated": (
            Added[int | None],
            "the deliveries that were put to the model; null if stored before version 0.6",
        ),
        "executions[].notes": (list[str], "remarks"),
        "executions[].ordered_pairs": (Added[int], "pairs of deliveries that had to be in order, and were compared"),
        "executions[].why_no_pairs": (
            Added[str | None],
            "why an execution with deliveries and without a violation has no ordered pair: "
            "distinct-keys, keyless, unordered-keys, processes, replicas, failed, concurrent, batches (all "
            "these make it "
            "incomplete), unhandled, unmatched, undelivered, local, different-consumers, many-senders, "
            "clocked-exchange, unrelated; or null",
        ),
        "executions[].not_compared": (
            Added[dict[str, int]],
            "counts by cause: replicas, processes, batches, concurrent, unordered (these count pairs; the last, those "
            "of one key whose sends have no causal order), "
            "overlaps, failed, unmatched, unhandled, keyless, unconsumed",
        ),
        "executions[].reversed_by_time": (
            Added[int],
            "with --key: deliveries ahead of a message of their key that was sent much earlier, without a causal order",
        ),
        "executions[].compares_clocks": (Added[bool], "whether different replicas were compared by their clocks"),
        "executions[].uncertain_spans": (
            Added[int],
            "deliveries whose span does not show when the handler ran, or whether it failed; each reading was checked",
        ),
        "executions[].races": (Added[int], "with --key: handlers that start while another of their key runs"),
        "executions[].groups": (
            Added[list],
            "the findings by consumer and topic; of each kind, the 100 largest groups",
        ),
        "executions[].groups[].kind": (Literal["early", "race", "undecided"], "early, race or undecided"),
        "executions[].groups[].consumer": (str, "the consumer group, or else the service or process"),
        "executions[].groups[].topic": (str | None, "the topic, or null"),
        "executions[].groups[].count": (int, "its deliveries with such a finding"),
        "executions[].groups[].example": (dict, "the first of them"),
        "executions[].groups[].example.message": (str, "its message"),
        "executions[].groups[].example.process": (str, "where"),
        "executions[].groups[].example.file": (str, "the log"),
        "executions[].groups[].example.line": (int, "the line, the row or the span"),
        "executions[].groups[].example.key": (str | None, "its key, or null"),
        "executions[].groups[].example.trace": (str | None, "its trace id, or null"),
        "executions[].groups[].example.other": (str | None, "the message that it overtook or overlaps, or null"),
        "executions[].groups[].example.other_process": (str | None, "where that is delivered; null if nowhere"),
        "executions[].groups[].example.other_line": (int | None, "the line of that delivery, or null"),
        "executions[].keys": (
            Added[dict | None],
            "with --key: the keys with findings, at most 100,000 of each kind; else null",
        ),
        "executions[].keys.early": (list[str], "those with a delivery that is too early"),
        "executions[].keys.race": (list[str], "those with handlers that overlap"),
        "executions[].keys.undecided": (list[str], "those whose order the log does not decide"),
        "executions[].within_key": (
            Added[dict | None],
            "without --key: counts for the field that seems to hold keys; or null",
        ),
        "executions[].within_key.early": (int, "the early deliveries that overtook a message with the same key"),
        "executions[].within_key.findings": (int, "the deliveries that --key would report as early or racing"),
        "executions[].within_key.undecided": (int, "those that it would leave undecided"),
        "executions[].within_key.unordered": (Added[int], "the pairs of one key whose sends have no causal order"),
        "executions[].within_key.reversed": (Added[int], "the deliveries that --key would count in `reversed_by_time`"),
        **RESTRICTION_FIELDS,
    },
)

_TEMPLATE_FIELDS = {
    "templates": (Added[dict | None], "those of one text, if the audit is incomplete and they may settle it; or null"),
    "templates.file": (str, "the log"),
    "templates.first_line": (int, "the first of the sampled lines that have a position"),
    "templates.last_line": (int, "the last of them"),
    "templates.count": (int, "the number of templates in these lines"),
    "templates.items": (list, "the 8 most frequent ones at most, those with a fault first"),
    "templates.items[].number": (int, "its number in the report, from 1"),
    "templates.items[].lines": (int, "how many of the sampled lines have it"),
    "templates.items[].example": (str, "the first of these"),
    "templates.items[].alone": (str, "the result for these lines alone, in words"),
    "templates.items[].command": (str | None, "the command for which only such lines count; or null"),
    "templates.items[].excluded": (Added[str | None], "a line that this command excludes; or null"),
    "templates.as_one_stream": (str, "the command that takes all lines for records of one stream"),
    "templates.have_same_fields": (Added[bool], "false if only some records have a topic, a partition or a group"),
    "templates.as_separate_streams": (str | None, "the command that sets lines apart if they differ; or null"),
}

_GROUPING_FIELDS = {
    "grouping": (
        Added[list[str] | None],
        "the fields for each of whose values the positions must rise; empty for the whole log; null without --sequence",
    ),
    "alternative": (Added[dict | None], "another grouping or order that may help, beside the `readings`; or null"),
    "alternative.grouping": (list[str], "its fields, as in `grouping`"),
    "alternative.verdict": (Outcome, "its verdict on the sample"),
    "alternative.sampled_records": (int | None, "on how many of the first records it was tried; null for all"),
    "alternative.command": (str, "the command that audits the logs in that way"),
    "alternative.text": (str, "its line in the report"),
}

SEQUENCE_AUDIT = Format(
    "precede-sequence-audit",
    1,
    {
        "verdict": (Outcome, "holds, violated or incomplete"),
        "outcome": (Added[Outcome], "the same, under the name that it has in precede-audit"),
        "exit_code": (int, "the exit code of `precede audit --sequence`"),
        "answer": (str, "the first line of the report"),
        **_READING_FIELDS,
        "doubts": (list[str], "why the logs were not completely checked, each with what to do; empty if they were"),
        "engine": (str, '"one process", or Spark with its master'),
        "sequence": (str, "the field of --sequence, which holds the position of each record"),
        "key": (str | None, "the field of --key, or null"),
        "records": (int, "the records that were compared"),
        "lanes": (int, "their combinations of a consumer, a stream and a key"),
        "evaluated": (int, "the pairs of consecutive positions in all lanes"),
        "regressions": (int, "new messages with a position that is lower than an earlier one of their lane"),
        "repeats": (int, "records with a position and a message that their lane has had"),
        "ties": (Added[int], "new messages with a position that their lane has had; their order is not compared"),
        "gaps": (int | None, "runs of positions that a lane skips and never has; null without --gaps"),
        "missing": (int | None, "the positions in these gaps; null without --gaps"),
        "undecided": (int, "records that are out of order only if several files or topics continue each other"),
        "findings": (list, "the first 100 of each kind, by file and line"),
        "findings[].kind": (Literal["regression", "repeat", "gap", "undecided"], "what was found"),
        "findings[].consumer": (str, "the consumer group, or else the service or process"),
        "findings[].stream": (str | None, "the topic, partition and sender within which positions count; or null"),
        "findings[].key": (str | None, "the key, or null"),
        "findings[].value": (str, "the position of the record, as the log spells it"),
        "findings[].file": (str, "the log"),
        "findings[].line": (int, "the line, the row or the span"),
        "findings[].other_value": (str, "the higher or equal position before it, or the last one before the gap"),
        "findings[].other_file": (str, "the log with that position"),
        "findings[].other_line": (int, "its line"),
        **_TEMPLATE_FIELDS,
        **_GROUPING_FIELDS,
        "keys": (dict[str, list[str]], "for each kind of finding, at most 100,000 keys in alphabetical order"),
        "not_compared": (
            dict[str, int],
            "counts by cause: broken, sends, receipts, failed, failure_lines, unnumbered, unusable, no_partition, "
            "no_topic, no_group, untimed, keyless",
        ),
        "notes": (list[str], "remarks on the logs"),
        "logs": (list, "what was read of each log"),
        **_LOG_FIELDS,
        **RESTRICTION_FIELDS,
    },
)

FOLLOWED_AUDIT = Format(
    "precede-followed-audit",
    1,
    {
        "verdict": (Outcome, "holds, violated or incomplete"),
        "outcome": (Outcome, "the same, under the name that it has in precede-audit"),
        "exit_code": (int, "the exit code of `precede audit --follow`"),
        "answer": (str, "the last line of the report: the verdict with its counts and reasons"),
        "lines": (list[str], "the last 1,000 lines of the report at most: the findings, and then the answer"),
        **_READING_FIELDS,
        **_TEMPLATE_FIELDS,
        **_GROUPING_FIELDS,
        **RESTRICTION_FIELDS,
    },
)
