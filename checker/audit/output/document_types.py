"""The Python types of the audit document on one execution. `support.formats.audit` describes each of its fields."""

from typing import Any, TypedDict

Json = dict[str, Any]
"""A part of a document that is only printed or passed on."""


class Location(TypedDict):
    """A line of a log."""

    file: str
    line: int


class Problem(Location):
    """A defect of the log, with one of the `PROBLEM_CODES`."""

    code: str
    text: str


class ExecutionDocument(TypedDict):
    """An entry of `executions` in the JSON of an audit."""

    execution: str
    verdict: str
    messages_from: str
    notes: list[str]
    # Its size.
    processes: int
    events: int
    messages: int
    copies: int
    undelivered: int
    # What was compared, and what could not be.
    ordered_pairs: int
    why_no_pairs: str | None
    not_compared: dict[str, int]
    compares_clocks: bool
    uncertain_spans: int
    reversed_by_time: int
    not_told: dict[str, int]
    well_formed: bool
    problem_counts: dict[str, int]
    problems: list[Problem]
    # The findings.
    early_deliveries: int
    early_before_undelivered: int
    early_in_channel: int
    races: int
    violations: list[Json]
    groups: list[Json]
    keys: dict[str, list[str]] | None
    within_key: dict[str, int] | None
    model: Json | None
    # Examples and costs.
    crown: Json | None
    causal_pair: Json | None
    fifo_pair: Json | None
    delays: Json
    control_information: dict[str, Json | None]
