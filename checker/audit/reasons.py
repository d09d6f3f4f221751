"""Say why an audit of sends and deliveries is incomplete.

One defect of a log causes others: without the senders' log, no message has a send and no pair is compared. So only the
likeliest root cause is named.
"""

from collections.abc import Mapping

from precede.checker.support.verdicts import Verdict
from .execution_audit import AuditOutcome
from .output.document_types import ExecutionDocument
from .output.documents import FROM_CLOCKS
from .output.report import format_key_reason, format_location
from .problem_codes import PROBLEM_CODES
from .readers.detection import SPANS
from .readers.fields import to_string
from .readers.read_stats import ONE_PROCESS_HINT, LogSurvey, ReadStats, suggest_sequence
from .readers.times import DATE_ORDERS, parse_texts
from .replay.findings import UNDECIDED
from .tables import shorten

CAUSES_FIRST = ("one-process", *PROBLEM_CODES, "no-message", "only-clocks", "model")
"""The codes of all reasons, each before its usual consequences."""
NO_MESSAGE_HINT = "no message has both a send and a delivery, so nothing was checked"
NO_DELIVERY_HINT = (
    "no message has both a send and a delivery: the log has only sends; the consumers' logs are missing (add them, "
    "with --together NAME), or they use another word (--deliver WORD)"
)
ONLY_CLOCKS_HINT = (
    "no violation can show in vector clocks alone, since the receiver's clock learns nothing from an overtaken "
    "message; log the id of each message at its send and its delivery"
)
NO_MESSAGING_SPAN_HINT = (
    "the spans show no message with both a producer and a consumer span, so there is no order to check"
)


def explain_execution(document: ExecutionDocument) -> dict[str, str]:
    """Return the reasons why an execution was not checked completely, by their codes."""
    reasons: dict[str, str] = {}
    for problem in document["problems"]:
        code = problem["code"]
        example = f"{problem['text']}; " if code == "reversed-by-time" else ""
        reasons.setdefault(code, f"{format_location(problem)}: {example}{PROBLEM_CODES[code]}")
    if "too-large" in reasons and not document["copies"]:  # its messages were not even counted
        return reasons
    if document["copies"] == document["undelivered"]:
        hint = NO_DELIVERY_HINT if document["messages"] else NO_MESSAGE_HINT
        reasons["no-message"] = f"{shorten(document['execution'])}: {hint}"
    elif document["processes"] < 2:
        reasons["one-process"] = f"{shorten(document['execution'])}: {ONE_PROCESS_HINT}"
    if document["messages_from"] == FROM_CLOCKS:
        reasons["only-clocks"] = f"{shorten(document['execution'])}: {ONLY_CLOCKS_HINT}"
    if (model := document["model"]) and model["verdict"] == UNDECIDED:
        reasons["model"] = f"--model {model['name']}: {model['explanation']}"
    return reasons


def choose_reasons(result: AuditOutcome, survey: LogSurvey, by_code: Mapping[str, str]) -> list[str]:
    """Return the reasons to report, given those of the executions.

    Lines that were not understood come first, then the first of `CAUSES_FIRST`, and last the lack of an ordered pair.
    """
    if "no-message" in by_code and all(log.format == SPANS for log in survey.logs):
        has_sends = any(stats.sends for stats in survey.stats)
        advice = "; if they are only the producers', name the consumers' files too" if has_sends else ""
        by_code = {**by_code, "no-message": NO_MESSAGING_SPAN_HINT + advice}
    unreadable = [stats for stats in survey.stats if "time" in stats.unusable]
    if "no-times" in by_code and unreadable:
        by_code = {**by_code, "no-times": _explain_unreadable_times(unreadable[0])}
    causes = [by_code[code] for code in CAUSES_FIRST if code in by_code]
    reasons = survey.list_incomplete_reasons() or causes[:1]
    has_no_messages = "no-message" in by_code or not result.executions
    if has_no_messages and (suggestion := suggest_sequence(survey.stats)):
        reasons = [suggestion, *reasons]
    if not (reasons or result.executions):
        return [NO_MESSAGE_HINT]
    if result.verdict == Verdict.VIOLATED:
        return reasons
    if result.key_field and (key_reason := format_key_reason(result)):
        return [key_reason, *reasons]
    coverage = result.evidence.check()
    return reasons or ([] if coverage.verdict == Verdict.HOLDS else [coverage.note])


def _explain_unreadable_times(stats: ReadStats) -> str:
    layout = stats.log.form.layout
    texts = [to_string(layout.examples[name]) for name in layout.sampled_fields("time")]
    unread = [text for text in texts if all(parse_texts([text], order) == [None] for order in DATE_ORDERS)]
    example = f", such as `{shorten(unread[0])}`" if unread else ""
    return (
        f"{stats.log.path.name}: replicas are compared by times that cannot be read ({stats.unusable['time']})"
        f"{example}; write them as 2026-03-04T10:00:00Z, or give --order lines if one file has all events in order"
    )
