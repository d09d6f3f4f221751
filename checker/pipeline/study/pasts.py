"""The causal pasts of a simulated run, against which its waits and deliveries are judged."""

from __future__ import annotations

from .workload import Schedule


class PastTracker:
    """Tracks the messages that precede each event, to check waits and deliveries. Sets are integers, bit m for message
    m.

    `truth` is the order to track: causal, semantic, or none to check nothing.
    """

    def __init__(self, schedule: Schedule, truth: str) -> None:
        self.schedule, self.truth = schedule, truth
        self.known = [0] * schedule.processes
        self.before: dict[int, int] = {}
        self.outstanding = [0] * schedule.processes

    def record_send(self, p: int, m: int) -> None:
        """Record that process p sends message m."""
        if self.truth != "none":
            self.before[m] = self.known[p - 1] if self.truth == "causal" or self.schedule.dependent[m] else 0
            self.known[p - 1] = self.before[m] | 1 << m
            for d in self.schedule.dest[self.schedule.first[m] : self.schedule.first[m + 1]]:
                self.outstanding[d] |= 1 << m

    def record_delivery(self, p: int, c: int) -> None:
        """Record that process p delivers copy c."""
        if self.truth != "none":
            m = int(self.schedule.message[c])
            self.outstanding[p - 1] &= ~(1 << m)
            self.known[p - 1] = self.before[m] | 1 << m | (self.known[p - 1] if self.truth == "causal" else 0)

    def is_deliverable(self, p: int, m: int) -> bool:
        """Return whether p has delivered every message to it that must precede m."""
        return not self.before[m] & self.outstanding[p - 1]
