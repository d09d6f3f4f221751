"""The readings of a log: the ways to take its files, processes, ordering groups and clocks, each with its command.

`require_agreement` is the one rule for all of them: "holds" and "violated" need every plausible reading to agree.
Otherwise the audit is incomplete, and the user gets a `Choice`. Which readings are plausible is decided in
`arrangement` and `file_readings` (files), `process_readings`, and `sequences.grouping` and `sequences.advice`. Clocks
are tried for each pair of events, at both ends of the skew.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from precede.checker.core.trace.values import printable
from precede.checker.support.verdicts import Verdict
from .problem_codes import PROBLEM_CODES
from .readers.sources import Log
from .tables import shorten

ONE_LOG = "all"
"""The name that a printed command gives to --together."""
SUCCESSIVE = "each file ends before the next one in this command begins"
"""The condition of a command with --order lines that names the files."""
SEPARATE_RUNS: dict[str, dict[str, Any]] = {"they are separate runs": {"separate": True, "together": None}}
EACH_PROCESS, EACH_SERVICE = ("each",), ("service",)
"""The values of --process which say that no two processes are one, and that the replicas of each service are."""
ONE_CLOCK: dict[str, dict[str, Any]] = {"all processes share one clock": {"skew": 0}}
PROCESS_QUESTION = (
    "no field names the process, and the answer depends on which files are one; choose a command below, or give "
    "--process NAME=FILE,FILE"
)
UNORDERED_TOPICS = "a process has a file for each topic, and no dates order its events across them; log their times"
Restate = Callable[..., str]
"""Returns the user's command with the options that its keywords change."""


class Choice(NamedTuple):
    """The `reason` why the user must choose, and the `options` for each condition, such as "they are one log"."""

    reason: str
    options: dict[str, dict[str, Any]]

    def list_readings(self, restate: Restate) -> list[dict[str, str]]:
        """Return the JSON field `readings`."""
        return [{"condition": when, "command": restate(**changes)} for when, changes in self.options.items()]


MIXED_ZONES = Choice(PROBLEM_CODES["mixed-zones"], {})


def require_agreement(verdicts: Iterable[Verdict | None], choice: Choice) -> Choice | None:
    """Return the `choice`, unless all readings have the same verdict. None stands for one that cannot be tried."""
    distinct = set(verdicts)
    return choice if None in distinct or len(distinct) > 1 else None


def format_readings(readings: Sequence[dict[str, str]], headline: str = "") -> list[str]:
    """Return a line of the report for each entry of the JSON field `readings` that the `headline` does not have."""
    lines = (printable(f"if {reading['condition']}: {reading['command']}") for reading in readings)
    return [line for line in lines if line not in headline]


def ask_one_or_several(finding: str, **joining: Any) -> Choice:
    """Return the choice between one log and separate runs. `joining` has the further options of the former."""
    is_named = joining.get("order") == "lines"
    one = f"they are one log, and {SUCCESSIVE}" if is_named else "they are one log"
    order = f" --order {joining['order']}" if "order" in joining else ""
    return Choice(
        f"the files may be one log or separate runs, and {finding}; give --together NAME{order}, or --separate",
        {one: {"together": ONE_LOG, **joining}, **SEPARATE_RUNS},
    )


def ask_how_to_join(**joining: Any) -> Choice:
    """Return the command for files that can only be one log. `joining` has its further options."""
    either = ask_one_or_several("", **joining).options
    order = f" --order {joining['order']}" if "order" in joining else ""
    return Choice(
        f"messages go from one file to another, but the order of the files is not known; give --together NAME{order}",
        {condition: options for condition, options in either.items() if condition not in SEPARATE_RUNS},
    )


def _name_in_order(logs: Sequence[Log]) -> dict[str, Any]:
    return {"order": "lines", "logs": tuple(str(log.place) for log in logs)}


def ask_for_order(logs: Sequence[Log]) -> Choice:
    """Return the choice for files of one run that only the alphabet orders."""
    return Choice(
        "a process has events in several files, and no times order them; if the files follow each other, name them "
        "from the oldest to the newest, with --order lines",
        {SUCCESSIVE: _name_in_order(logs)},
    )


def ask_names_or_dates(logs: Sequence[Log]) -> Choice:
    """Return the choice for files whose times do not confirm that they follow each other as their names do."""
    options = {"the times say how the files interleave": {"order": "merge"}}
    if not any(log.form.parser for log in logs):  # which excludes --field
        options[f"the times are wrong, and {SUCCESSIVE}"] = {**_name_in_order(logs), "field": "time="}
    return Choice(
        "the answer is not the same if the names order the files as if their times do; give --order merge if the "
        "times are right",
        options,
    )


def ask_lines_or_times(doubt: str, time_field: str | None = None, lines: str = "lines", **by_time: Any) -> Choice:
    """Return the choice for a log whose lines and times give different answers, as `doubt` describes.

    `lines` is the value of --order that keeps the order of the lines. `by_time` has further options for the times.
    """
    times = f"`{shorten(time_field)}` has" if time_field else "the times have"
    return Choice(
        f"{doubt}; give --order {lines} if the lines have the true order, or --order time if {times} it",
        {f"{times} the true order": {"order": "time", **by_time}, "the lines have it": {"order": lines}},
    )


def ask_for_row_order(logs: Sequence[Log]) -> Choice:
    """Return that choice for files that their times interleave, if the rows of one contradict these."""
    are_parts = all(log.shares_layout or log.table for log in logs)
    # "lines" would take other files one after the other.
    lines = "lines" if are_parts and all(log.inside for log in logs) else "merge"
    doubt = f"the rows of a {'part file' if are_parts else 'file'} contradict their times"
    return ask_lines_or_times(f"{doubt}, and the two orders give different answers", lines=lines)
