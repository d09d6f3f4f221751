"""Recognise the fields which say that an attempt to handle a message failed, to tell a retry from a duplicate.

There are three sorts: a status (`outcome=failure`, `success=false`), an error that is absent or empty after a success
(`err`, `error.message`), and a log level. The names and numbers are those of the Elastic Common Schema, OpenTelemetry,
Serilog, pino, syslog and Python's `logging`.
"""

import re
from collections.abc import Iterable
from enum import IntEnum
from functools import lru_cache

from .vocabulary import WORD_PARTS, says_failure

LEVEL = "(level)"
"""The pseudo-field for a warning or error level that a logger has put before a line."""
RARE_FIELDS = (
    "error",
    "err",
    "exception",
    "exc_info",
    "stack_trace",
    "error_message",
    "errorMessage",
    "@x",  # Serilog's exception
    "@l",  # and its level
    LEVEL,
)
"""Fields that only failures have, so they are read even if the first records lack them."""
FAILURE_WORDS = ("error", "err", "failed", "failure", "fail", "exception", "retry", "timeout", "nack", "rejected")
SUCCESS_WORDS = ("ok", "success", "succeeded", "done", "processed", "handled", "ack", "true", "false")
ALARM = re.compile(
    r"\b(?:WRN|ERR|FTL|CRIT|[WEF]\d{4}(?= \d\d:)"  # the last is glog's level, with the month and the day
    r"|[A-Za-z]{0,60}(?:Error|Exception)|(?i:warn(?:ing)?|errors?|severe|fatal|critical|panic|traceback"
    r"|exception|timed? ?out|dead.?letter\w*|(?:fail|nack|retr[iy]|abandon|defer|requeu|reject|abort)[a-z]*))\b"
    r"""(?!"?[=:] ?(?i:0|false|null|none|<?nil|"")(?![\w.]))""",
    re.ASCII,
)
"""Matches a level or a word by which a line of text may report a failure, unless it has a value as in `errors=0`."""
_ERROR_NAME = re.compile(
    r"(?:has|is)?(?:errors?|err|exception|exc|failure|failed)(?:message|msg|text|type|class|code|kind|reason|info)?"
    r"|stacktrace|traceback|thrown|throwable"
)
_LEVEL_NAME = re.compile(r"(?:log)?(?:level|lvl|severity)(?:name|text|no|number)?")
_SUCCESS_NAMES = ("ok", "success", "successful", "succeeded", "issuccess", "processed", "handled", "acked")
_OUTCOME_NAME = re.compile(r".*(?:status|outcome|result)(?:code)?|lasterror|msg|message")
_DISPOSITION_NAME = re.compile(
    r".*(?:status|outcome|result|state|disposition|settlement|resolution|decision|verdict|(?<!trans)action)(?:code)?|ack"
    r"|code|rc|http"
)
_KNOWN_SUCCESS = (
    r"ok|(?:message[ _.]?)?(?:success(?:ful)?|succeeded|done|processed|handled|consumed|applied|finished"
    r"|completed?|commit(?:ted)?|ack(?:ed)?|acknowledged?)"
)
_GIVING_UP = re.compile(r"dlq|dead.?letter.*|.*time.?d?.?out|requeue.*|abort.*|unknown|4\d\d")
_NO_ERROR = ("false", "0", "0.0", "none", "null", "nil", "<nil>", "no", "-", "n/a", "nan", "undefined", "ok", "[]")
_EMPTY_OBJECT = re.compile(r'\{(?>\s*+"[^"]*+": ?(?:null|""|false|0),?)*+\}')
_ERROR_LEVELS = ("error", "err", "severe", "fatal", "ftl", "critical", "crit", "alert", "emerg", "emergency", "panic")
_WARNING_LEVELS = ("warn", "warning", "wrn")
_OTHER_LEVELS = (
    "trace",
    "debug",
    "verbose",
    "fine",
    "finer",
    "finest",
    "info",
    "information",
    "notice",
    "default",
    "vrb",
    "dbg",
    "inf",
)


class Outcome(IntEnum):
    """What a value says about an attempt. Of several values, the greatest counts."""

    SUCCESS = 0
    UNCLEAR = 1
    FAILURE = 2


def split_name(name: str) -> list[str]:
    """Return the parts of a nested name in lower case and without punctuation: ["http", "statuscode"]."""
    return [re.sub(r"[\W_]", "", part) for part in name[:200].lower().split(".")]


def is_error_field(name: str) -> bool:
    """Return whether a field holds an error or a part of one, as `err` and `error.message` do."""
    return name == "@x" or any(map(_ERROR_NAME.fullmatch, split_name(name)))


def is_level_field(name: str) -> bool:
    """Return whether a field has a usual name for a log level."""
    return name == "@l" or bool(_LEVEL_NAME.fullmatch(split_name(name)[-1]))


def is_success_field(name: str) -> bool:
    """Return whether a field is true after a success."""
    return split_name(name)[-1] in _SUCCESS_NAMES


@lru_cache(4096)
def has_outcome_name(name: str) -> bool:
    """Return whether a field is named like `status_code`, `last_error` or a logger's text."""
    return bool(_OUTCOME_NAME.fullmatch(split_name(name)[-1]))


def says_success(name: str, value: str) -> bool:
    """Return whether a value states a success. An empty error or the level `info` only reports no failure."""
    if has_known_outcomes(name) or read_outcome(name, value) != Outcome.SUCCESS:
        return False
    return value.lower() in SUCCESS_WORDS or bool(re.fullmatch(r"2\d\d", value)) or is_success_field(name)


def has_disposition_name(name: str) -> bool:
    """Return whether a field is named as if it said what became of a message, as `state` or `committed` do."""
    last = split_name(name)[-1]
    return bool(_DISPOSITION_NAME.fullmatch(last) or re.fullmatch(_KNOWN_SUCCESS, last))


def build_success_pattern(name: str) -> str:
    """Return an expression, for Arrow and for Java, for the values of a field that are certain to be no failure.

    No list of words for failure is complete, so any other value may be one. That includes a missing value, and 0, which
    is a success as an exit code but a failure as a Boolean.
    """
    last = split_name(name)[-1]
    if is_success_field(name) or re.fullmatch(_KNOWN_SUCCESS, last):
        return rf"(?i)^(?:{_KNOWN_SUCCESS}|true|1|yes|y|t)$"
    return rf"(?i)^(?:{_KNOWN_SUCCESS}|true|2\d\d)$" if has_outcome_name(name) else rf"(?i)^(?:{_KNOWN_SUCCESS})$"


def has_known_outcomes(name: str) -> bool:
    """Return whether `read_outcome` knows all values of a field, as it does for an error or a level."""
    return is_error_field(name) or is_level_field(name)


def mentions_failure(value: str) -> bool:
    """Return whether a value has a word of `ALARM`, also as a part of a name such as "MessageAbandoned"."""
    return bool(ALARM.search(" ".join(WORD_PARTS.findall(value[:200]))))


def may_report_failures(name: str, values: Iterable[str]) -> bool:
    """Return whether a field such as `status_code`, `last_error` or a logger's text seems to tell of a failure."""
    return has_outcome_name(name) and any(read_outcome(name, value) for value in values)


def holds_levels(name: str, values: Iterable[str]) -> bool:
    """Return whether all values are log levels. A `severity` of "high" or a `level` of 37 is part of the data."""
    return all(_read_level(name, value.strip().lower()) is not None for value in values)


def holds_outcomes(values: Iterable[str]) -> bool:
    """Return whether values say only how handlers ended. Beside values such as "paid", "failed" is the order's."""
    words = {value.strip().lower() for value in values}
    return all(word in (*FAILURE_WORDS, *SUCCESS_WORDS, "unknown") or word.isdigit() for word in words)


def read_outcome(name: str, value: str) -> Outcome:
    """Return what the value of a status, error or level field says."""
    word = value.lower()
    if is_level_field(name) and (outcome := _read_level(name, word)) is not None:
        return outcome
    if is_error_field(name) or split_name(name)[-1] == "lasterror":
        return Outcome.SUCCESS if word in _NO_ERROR or _EMPTY_OBJECT.fullmatch(word) else Outcome.FAILURE
    negations = ("false", "f", "0", "no", "n") if is_success_field(name) else ("false",)  # `status=0` is a success
    if word in (*FAILURE_WORDS, *negations) or re.fullmatch(r"5\d\d", word):  # as in HTTP
        return Outcome.FAILURE
    may_have_failed = says_failure(value) or _GIVING_UP.fullmatch(word[:200])  # "retrying", but also "ok_after_retry"
    return Outcome.UNCLEAR if may_have_failed else Outcome.SUCCESS


def _read_level(name: str, word: str) -> Outcome | None:
    """Return what a log level says; None if the word is none. A warning may report a failure, or a slow success."""
    if not re.fullmatch(r"[0-9]{1,2}", word):
        levels = zip(Outcome, (_OTHER_LEVELS, _WARNING_LEVELS, _ERROR_LEVELS), strict=True)
        return next((outcome for outcome, words in levels if word in words), None)
    number, last = int(word), split_name(name)[-1]
    if last == "severitynumber":  # OpenTelemetry
        warning, error = 13, 17
    elif last == "levelno":  # Python
        warning, error = 30, 40
    elif number in range(10, 61, 10):  # pino and bunyan
        warning, error = 40, 50
    elif number < 8:  # syslog counts downwards, but other scales count upwards
        return Outcome.UNCLEAR if number < 5 else Outcome.SUCCESS
    else:
        return None
    if number >= error:
        return Outcome.FAILURE
    return Outcome.UNCLEAR if number >= warning else Outcome.SUCCESS
