"""The schema of the JSON report of `precede audit`, which checks logs for violations of FIFO and causal order.

A *crown* is a cycle of crossing messages, which shows that an execution is not synchronous.
"""

from __future__ import annotations

from .parts import Format

_EVENT = {
    "process": "the process",
    "file": "the log",
    "line": "the line, the row or the step",
    "text": "what the log says, or null",
}


def _event(name: str, what: str) -> dict[str, str]:
    return {name: what, **{f"{name}.{part}": text for part, text in _EVENT.items()}}


def _lines(name: str) -> dict[str, str]:
    return {f"{name}.count": "how many lines", f"{name}.first": "the numbers of the first five"}


def _chain(name: str, what: str) -> dict[str, str]:
    return {
        name: what,
        f"{name}[].message": "its id",
        **_event(f"{name}[].sent", "its send"),
        **_event(f"{name}[].delivered", "the delivery that passes it on, or null"),
    }


def _pair(name: str, what: str) -> dict[str, str]:
    return {
        name: what,
        f"{name}.late": "the message that should have come first",
        f"{name}.early": "the message that was delivered before it",
        f"{name}.process": "where",
        **_event(f"{name}.late_sent", "the send of the late one"),
        **_event(f"{name}.early_sent", "the send of the early one, which the first causally precedes"),
        **_event(f"{name}.early_delivered", "the delivery of the early one"),
        **_event(f"{name}.late_delivered", "the delivery of the late one; null where the log has none"),
        **_chain(
            f"{name}.chain", "the messages of a causal chain between the two sends; empty if one process made both"
        ),
        f"{name}.smallest": "whether no pair has a shorter chain (false: not all were looked at)",
    }


_ONE = "executions[]"
AUDIT = Format(
    "precede-audit",
    1,
    {
        "verdict": "the worst of all executions: none, fifo, incomplete, causal, synchronous (in this order)",
        "exit_code": "the exit code of `precede audit`",
        "answer": "the first line of the report",
        "doubts": "why the logs were not wholly judged, each with what to do; empty if they were",
        "engine": '"one process", or Spark with its master',
        "verdicts": "how many executions have each verdict",
        "executions_total": "executions audited",
        "events_total": "their events",
        "problems_total": "the number of problems in all executions",
        "taken_from_out": "executions that --out had from an earlier run",
        "notes": "remarks on the logs",
        "logs": "what was read of each log",
        "logs[].file": "its path",
        "logs[].format": "the format that it was read as",
        "logs[].events": "its events",
        "logs[].fields": "for each meaning, such as kind, the names of the fields that were taken for it",
        "logs[].ignored_fields": "the other fields of its first records",
        "logs[].passed_over": "lines that do not look like events",
        **_lines("logs[].passed_over"),
        "logs[].without_kind": "events that lack the field for the kind, which other events have",
        **_lines("logs[].without_kind"),
        "logs[].unknown_words": "by word, the events with a message id whose word is unknown; 20 words at most",
        **_lines("logs[].unknown_words.*"),
        "logs[].other_words": "by word, the events that are no send, receipt or delivery; 20 words at most",
        **_lines("logs[].other_words.*"),
        "logs[].unusable_fields": "by optional field, the events that were judged without it",
        **_lines("logs[].unusable_fields.*"),
        "executions": "the executions by name; of more than 1,000, those with violations and problems first",
        f"{_ONE}.execution": "its name",
        f"{_ONE}.verdict": "synchronous, causal, fifo, none (no class), or incomplete: not wholly judged",
        f"{_ONE}.well_formed": "whether there are no problems",
        f"{_ONE}.messages_from": "ids, or vector clocks (inferred)",
        f"{_ONE}.processes": "processes, also those that are only destinations",
        f"{_ONE}.events": "events of the log",
        f"{_ONE}.messages": "messages whose send the log has",
        f"{_ONE}.copies": "their copies, one for each destination",
        f"{_ONE}.undelivered": "copies that the log does not deliver",
        f"{_ONE}.problem_counts": "problems by code (`precede audit --help`)",
        f"{_ONE}.problems": "the first 100 of each code",
        f"{_ONE}.problems[].file": "the log",
        f"{_ONE}.problems[].line": "the line, the row or the step",
        f"{_ONE}.problems[].code": "what kind of problem",
        f"{_ONE}.problems[].text": "what is wrong",
        f"{_ONE}.not_told": "how often the vector clocks left messages unclear, by cause",
        f"{_ONE}.early_deliveries": "deliveries that violate causal order",
        f"{_ONE}.early_before_undelivered": "early deliveries that overtook only messages which are never delivered "
        "there",
        f"{_ONE}.early_in_channel": "early deliveries that also violate FIFO",
        f"{_ONE}.crown": "messages that cross each other, so that the run is not synchronous; null if there are none",
        f"{_ONE}.crown.size": "its messages",
        f"{_ONE}.crown.smallest": "whether no crown has fewer messages",
        f"{_ONE}.crown.messages": "in their order: the send of each causally precedes a delivery of the next",
        f"{_ONE}.crown.messages[].message": "its id",
        **_event(f"{_ONE}.crown.messages[].sent", "its send"),
        **_chain(
            f"{_ONE}.crown.messages[].chain",
            "a causal chain from that send to the delivery; empty if both are at one process",
        ),
        **_event(f"{_ONE}.crown.messages[].next_delivered", "the delivery of the next message of the crown"),
        **_pair(f"{_ONE}.causal_pair", "the smallest violation of causal order, or null"),
        **_pair(f"{_ONE}.fifo_pair", "the smallest violation of FIFO, or null"),
        f"{_ONE}.violations": "the first 100 deliveries that violate causal order; --out has all",
        f"{_ONE}.violations[].early": "the message that was delivered too early",
        f"{_ONE}.violations[].process": "where",
        f"{_ONE}.violations[].early_file": "the log with this delivery",
        f"{_ONE}.violations[].early_line": "its line",
        f"{_ONE}.violations[].late": "the last message that it overtook there; null if that is never delivered",
        f"{_ONE}.violations[].late_line": "the line of its delivery, or null",
        f"{_ONE}.violations[].fifo": "whether FIFO is violated too",
        f"{_ONE}.violations[].held_events": "events of the process for which it should have been held; null: for ever",
        f"{_ONE}.violations[].held_time": "the same in the time of the log, or null",
        f"{_ONE}.delays": "what holding back would have cost",
        f"{_ONE}.delays.held": "deliveries that would have been held",
        f"{_ONE}.delays.held_for_ever": "deliveries that would wait for a message that the log never delivers",
        f"{_ONE}.delays.events_total": "events of their processes for which they would have been held, summed up",
        f"{_ONE}.delays.events_most": "the longest",
        f"{_ONE}.delays.time_total": "the same in the time of the log; null without times",
        f"{_ONE}.delays.time_most": "the longest",
        f"{_ONE}.control_information": "for each algorithm, the control information that it would have sent; null if "
        "the log is too large",
        f"{_ONE}.control_information.*.copies": "copies, without those to their own senders",
        f"{_ONE}.control_information.*.units_total": "the total size, in the unit of the algorithm's paper",
        f"{_ONE}.control_information.*.units_mean": "per copy",
        f"{_ONE}.control_information.*.units_most": "of one copy",
        f"{_ONE}.control_information.*.bytes_total": "bytes counted as by Jang et al.",
        f"{_ONE}.control_information.*.bytes_mean": "per copy",
        f"{_ONE}.control_information.*.bytes_most": "of one copy",
        f"{_ONE}.control_information.*.held": "deliveries that it would have held back",
        f"{_ONE}.model": "the replay through the model of --model; null without it",
        f"{_ONE}.model.name": "the model",
        f"{_ONE}.model.verdict": "follows, delivered too early, held without need, sent too early, or not judged",
        f"{_ONE}.model.explanation": "the same in a sentence",
        f"{_ONE}.model.file": "the log with the first event that the model does not allow, or null",
        f"{_ONE}.model.line": "the line of that event, or null",
        f"{_ONE}.notes": "remarks",
    },
)
