"""The verdicts with which the replay of a log through a model can end."""

from typing import NamedTuple

FOLLOWS, UNDECIDED = "follows", "not judged"
"""The two verdicts that are no deviation."""
SENT_EARLY, DELIVERED_EARLY = "sent too early", "delivered too early"
HELD, DIFFERENT_STEP = "held without need", "different step"

MAX_PROCESSES = 62


class Finding(NamedTuple):
    """The JSON fields of a replay. `evaluated` counts the deliveries that were put to the model."""

    verdict: str
    explanation: str
    file: str | None = None
    line: int | None = None
    evaluated: int = 0

    @property
    def is_deviation(self) -> bool:
        """Whether the log is shown not to follow the model."""
        return self.verdict not in (FOLLOWS, UNDECIDED)


class ReplayStop(Exception):
    """Ends a replay with a finding about a line."""

    def __init__(self, verdict: str, explanation: str, file: str, line: int) -> None:
        self.finding = Finding(verdict, explanation, file, line)
