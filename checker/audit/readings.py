"""The readings of a set of files: the ways in which their rows may belong together, each with its command.

Where precede has to guess among them, it gives a verdict only if they agree. Otherwise the user gets a `Choice`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from precede.checker.core.trace.values import printable
from .readers.sources import Log

ONE_LOG = "all"
"""The name that a printed command gives to --together."""
Restate = Callable[..., str]
"""Returns the user's command with the options that its keywords change."""


class Choice(NamedTuple):
    """The `reason` why the user must choose, and the `options` for each condition, such as "they are one log"."""

    reason: str
    options: dict[str, dict[str, Any]]

    def list_readings(self, restate: Restate) -> list[dict[str, str]]:
        """Return the JSON field `readings`."""
        return [{"condition": when, "command": restate(**changes)} for when, changes in self.options.items()]


def format_readings(readings: Sequence[dict[str, str]]) -> list[str]:
    """Return a line of the report for each entry of the JSON field `readings`."""
    return [printable(f"if {reading['condition']}: {reading['command']}") for reading in readings]


def ask_one_or_several(finding: str, **joining: Any) -> Choice:
    """Return the choice between one log and separate runs. `joining` has the further options of the former."""
    is_named = joining.get("order") == "lines"
    one = "they are one log, and you name its files from the oldest to the newest" if is_named else "they are one log"
    order = f" --order {joining['order']}" if "order" in joining else ""
    return Choice(
        f"the files may be one log or separate runs, and {finding}; give --together NAME{order}, or --separate",
        {one: {"together": ONE_LOG, **joining}, "they are separate runs": {"separate": True, "together": None}},
    )


def ask_for_order(logs: Sequence[Log]) -> Choice:
    """Return the choice for files whose rows name one run, but have no times."""
    named = {"order": "lines", "logs": tuple(str(log.place) for log in logs)}
    return Choice(
        "a process has events in several files, and no times order them; if the files follow each other, name them "
        "from the oldest to the newest, with --order lines",
        {"you name the files from the oldest to the newest": named},
    )


def ask_lines_or_times(logs: Sequence[Log]) -> Choice:
    """Return the choice for a table in which the rows of a part contradict their times."""
    lines = "lines" if all(log.inside for log in logs) else "merge"  # "lines" would take named files as they come
    return Choice(
        "the rows of a part file contradict their times, and the two orders give different answers; give --order time "
        f"or --order {lines}",
        {
            "the times say when each row was logged": {"order": "time"},
            "each file's rows are in order": {"order": lines},
        },
    )
