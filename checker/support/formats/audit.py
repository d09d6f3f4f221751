"""The schema of the JSON report of `precede audit`, which checks logs for violations of FIFO and causal order.

Each entry maps the path of a field to its description; `[]` stands for every item of a list, and `*` for every key. A
*crown* is a cycle of crossing messages, which shows that an execution is not synchronous.
"""

from __future__ import annotations

from .common import Format

_EVENT_FIELDS = {
    "process": "the process",
    "file": "the log",
    "line": "the line, the row or the step",
    "text": "what the log says, or null",
}


def _event_fields(name: str, what: str) -> dict[str, str]:
    return {name: what, **{f"{name}.{part}": text for part, text in _EVENT_FIELDS.items()}}


def _line_count_fields(name: str) -> dict[str, str]:
    return {f"{name}.count": "how many lines", f"{name}.first": "the numbers of the first five"}


def _causal_chain_fields(name: str, what: str) -> dict[str, str]:
    return {
        name: what,
        f"{name}[].message": "its id",
        **_event_fields(f"{name}[].sent", "its send"),
        **_event_fields(f"{name}[].delivered", "the delivery that passes it on, or null"),
    }


def _violating_pair_fields(name: str, what: str) -> dict[str, str]:
    return {
        name: what,
        f"{name}.late": "the message that should have come first",
        f"{name}.early": "the message that was delivered before it",
        f"{name}.process": "where",
        **_event_fields(f"{name}.late_sent", "the send of the late one"),
        **_event_fields(f"{name}.early_sent", "the send of the early one, which the first causally precedes"),
        **_event_fields(f"{name}.early_delivered", "the delivery of the early one"),
        **_event_fields(f"{name}.late_delivered", "the delivery of the late one; null where the log has none"),
        **_causal_chain_fields(f"{name}.chain", "a causal chain between the two sends; empty if one process made both"),
        f"{name}.smallest": "whether no pair has a shorter chain (false: not all were looked at)",
    }


AUDIT = Format(
    "precede-audit",
    1,
    {
        "verdict": "the worst of all executions: none, fifo, race, incomplete, causal, synchronous (in this order)",
        "exit_code": "the exit code of `precede audit`",
        "answer": "the first line of the report",
        "doubts": "why the logs were not completely checked, each with what to do; empty if they were",
        "engine": '"one process", or Spark with its master',
        "verdicts": "how many executions have each verdict",
        "executions_total": "executions audited",
        "events_total": "their events",
        "problems_total": "the number of problems in all executions",
        "ordered_pairs_total": "the ordered pairs that were compared in all executions",
        "evaluated": "the instances that could have violated causal order: the same as `ordered_pairs_total`",
        "key": "the field of --key, or null",
        "attempt": "which attempt of a message counts: first, last or successful",
        "skew": "the tolerance between the clocks of two processes, in seconds",
        "key_command": "without --key: the command for the field that seems to hold keys; or null",
        "taken_from_out": "executions that --out had from an earlier run",
        "notes": "remarks on the logs",
        "logs": "what was read of each log",
        "logs[].file": "its path",
        "logs[].format": "the format that it was read as",
        "logs[].events": "its events",
        "logs[].fields": "for each meaning, such as kind, the names of the fields that were taken for it",
        "logs[].ignored_fields": "the other fields of its first records",
        "logs[].passed_over": "lines that do not look like events",
        **_line_count_fields("logs[].passed_over"),
        "logs[].without_kind": "events that lack the field for the kind, which other events have",
        **_line_count_fields("logs[].without_kind"),
        "logs[].unknown_words": "by word, the events with a message id whose word is unknown; 20 words at most",
        **_line_count_fields("logs[].unknown_words.*"),
        "logs[].other_words": "by word, the events that are no send, receipt or delivery; 20 words at most",
        **_line_count_fields("logs[].other_words.*"),
        "logs[].unusable_fields": "by optional field, the events that were checked without it",
        **_line_count_fields("logs[].unusable_fields.*"),
        "executions": "the executions by name; of more than 1,000, those with violations and problems first",
        "executions[].execution": "its name",
        "executions[].verdict": "synchronous, causal, fifo, none (no class), race (with --key), or incomplete",
        "executions[].well_formed": "whether there are no problems",
        "executions[].messages_from": "ids, or vector clocks (inferred)",
        "executions[].processes": "processes, also those that are only destinations",
        "executions[].events": "events of the log",
        "executions[].messages": "messages whose send the log has",
        "executions[].copies": "their copies, one for each destination",
        "executions[].undelivered": "copies that the log does not deliver",
        "executions[].problem_counts": "problems by code (`precede audit --help`)",
        "executions[].problems": "the first 100 of each code",
        "executions[].problems[].file": "the log",
        "executions[].problems[].line": "the line, the row or the step",
        "executions[].problems[].code": "what kind of problem",
        "executions[].problems[].text": "what is wrong",
        "executions[].not_told": "how often the vector clocks left messages unclear, by cause",
        "executions[].early_deliveries": "deliveries that violate causal order",
        "executions[].early_before_undelivered": "early deliveries that overtook only messages never delivered there",
        "executions[].early_in_channel": "early deliveries that also violate FIFO",
        "executions[].crown": "messages that cross each other, so that the run is not synchronous; null if none",
        "executions[].crown.size": "its messages",
        "executions[].crown.smallest": "whether no crown has fewer messages",
        "executions[].crown.messages": "in their order: the send of each causally precedes a delivery of the next",
        "executions[].crown.messages[].message": "its id",
        **_event_fields("executions[].crown.messages[].sent", "its send"),
        **_causal_chain_fields(
            "executions[].crown.messages[].chain",
            "a causal chain from that send to the delivery; empty if both are at one process",
        ),
        **_event_fields("executions[].crown.messages[].next_delivered", "the delivery of the crown's next message"),
        **_violating_pair_fields("executions[].causal_pair", "the smallest violation of causal order, or null"),
        **_violating_pair_fields("executions[].fifo_pair", "the smallest violation of FIFO, or null"),
        "executions[].violations": "the first 100 deliveries that violate causal order; --out has all",
        "executions[].violations[].early": "the message that was delivered too early",
        "executions[].violations[].process": "where",
        "executions[].violations[].early_file": "the log with this delivery",
        "executions[].violations[].early_line": "its line",
        "executions[].violations[].late": "the last message that it overtook there; null if that is never delivered",
        "executions[].violations[].late_line": "the line of its delivery, or null",
        "executions[].violations[].fifo": "whether FIFO is violated too",
        "executions[].violations[].held_events": "events of the process that it should have waited; null: for ever",
        "executions[].violations[].held_time": "the same in the time of the log, or null",
        "executions[].delays": "what holding back would have cost",
        "executions[].delays.held": "deliveries that would have been held",
        "executions[].delays.held_for_ever": "deliveries that would wait for a message that the log never delivers",
        "executions[].delays.events_total": "events of their processes for which they would have been held, summed up",
        "executions[].delays.events_most": "the longest",
        "executions[].delays.time_total": "the same in the time of the log; null without times",
        "executions[].delays.time_most": "the longest",
        "executions[].control_information": "what each algorithm would have sent; null if the log is too large",
        "executions[].control_information.*.copies": "copies, without those to their own senders",
        "executions[].control_information.*.units_total": "the total size, in the unit of the algorithm's paper",
        "executions[].control_information.*.units_mean": "per copy",
        "executions[].control_information.*.units_most": "of one copy",
        "executions[].control_information.*.bytes_total": "bytes counted as by Jang et al.",
        "executions[].control_information.*.bytes_mean": "per copy",
        "executions[].control_information.*.bytes_most": "of one copy",
        "executions[].control_information.*.held": "deliveries that it would have held back",
        "executions[].model": "the replay through the model of --model; null without it",
        "executions[].model.name": "the model",
        "executions[].model.verdict": "follows, delivered too early, held without need, sent too early, or not judged",
        "executions[].model.explanation": "the same in a sentence",
        "executions[].model.file": "the log with the first event that the model does not allow, or null",
        "executions[].model.line": "the line of that event, or null",
        "executions[].model.evaluated": "the deliveries that were put to the model; null if stored before version 0.6",
        "executions[].notes": "remarks",
        "executions[].ordered_pairs": "pairs of deliveries that had to be in order, and were compared",
        "executions[].why_no_pairs": "why an execution with deliveries and without a violation has no ordered pair: "
        "distinct-keys, keyless, unordered-keys, processes, replicas, failed, concurrent, batches (all these make it "
        "incomplete), unhandled, unmatched, undelivered, local, different-consumers, many-senders, "
        "clocked-exchange, unrelated; or null",
        "executions[].not_compared": "counts by cause: replicas, processes, batches (these three count pairs), "
        "overlaps, failed, unmatched, unhandled, keyless, unconsumed",
        "executions[].compares_clocks": "whether different replicas were compared by their clocks",
        "executions[].races": "with --key: handlers that start while another of their key runs",
        "executions[].groups": "the findings by consumer and topic; of each kind, the 100 largest groups",
        "executions[].groups[].kind": "early, race or undecided",
        "executions[].groups[].consumer": "the consumer group, or else the service or process",
        "executions[].groups[].topic": "the topic, or null",
        "executions[].groups[].count": "its deliveries with such a finding",
        "executions[].groups[].example": "the first of them",
        "executions[].groups[].example.message": "its message",
        "executions[].groups[].example.process": "where",
        "executions[].groups[].example.file": "the log",
        "executions[].groups[].example.line": "the line, the row or the span",
        "executions[].groups[].example.key": "its key, or null",
        "executions[].groups[].example.trace": "its trace id, or null",
        "executions[].groups[].example.other": "the message that it overtook or overlaps, or null",
        "executions[].groups[].example.other_process": "where that is delivered; null if nowhere",
        "executions[].groups[].example.other_line": "the line of that delivery, or null",
        "executions[].keys": "with --key: the keys with findings, at most 100,000 of each kind; else null",
        "executions[].keys.early": "those with a delivery that is too early",
        "executions[].keys.race": "those with handlers that overlap",
        "executions[].keys.undecided": "those whose order the log does not decide",
        "executions[].within_key": "without --key: counts for the field that seems to hold keys; or null",
        "executions[].within_key.early": "the early deliveries that overtook a message with the same key",
        "executions[].within_key.findings": "the deliveries that --key would report as early or racing",
        "executions[].within_key.undecided": "those that it would leave undecided",
    },
)
