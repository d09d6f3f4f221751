"""Why a search ended early: a `StopReason` for programs, attached to the sentence that people and JSON get.

A result has a field `stopped`, such as "the time limit of 60 s was reached", or None if the search finished. Its value
is a `Stopped`: an ordinary string for printing, from which `reason_of` gets the cause without parsing the words.
"""

from enum import Enum


class StopReason(Enum):
    """The cause of an early end. Code branches on this, never on the sentence."""

    INTERRUPT = "interrupt"
    """Ctrl-C or a request to terminate."""
    TIME_LIMIT = "time limit"
    STATE_LIMIT = "state limit"
    MEMORY = "memory"
    """The memory limit was reached, or memory is exhausted."""
    UNBOUNDED_HISTORY = "unbounded history"
    """The engine that enumerates the histories of single processes cannot finish: one may transmit for ever."""
    OTHER = "other"
    """Any other cause, such as the last random walk, or a verdict on every property."""


class Stopped(str):
    """The value of a result's `stopped`: a sentence that also carries its `reason`."""

    reason: StopReason
    is_aborted = False
    """Whether the search did not stop by itself, so that something was broken off."""

    def __new__(cls, sentence: str, reason: StopReason = StopReason.OTHER) -> Stopped:
        """Attach `reason` to `sentence`."""
        stopped = super().__new__(cls, sentence)
        stopped.reason = reason
        return stopped

    def __add__(self, detail: str) -> Stopped:
        """Extend the sentence, and keep the reason."""
        return Stopped(f"{self}{detail}", self.reason)


INTERRUPTED = Stopped("interrupted", StopReason.INTERRUPT)
OUT_OF_MEMORY = Stopped("memory is exhausted", StopReason.MEMORY)


def time_is_up(seconds: float) -> Stopped:
    """Return the value of `stopped` after a time limit of `seconds`."""
    return Stopped(f"the time limit of {seconds:g} s was reached", StopReason.TIME_LIMIT)


def reason_of(stopped: str | None) -> StopReason | None:
    """Return the reason in a value of `stopped`; None if the search did not end early."""
    if not stopped:
        return None
    return stopped.reason if isinstance(stopped, Stopped) else StopReason.OTHER


def is_interrupt(stopped: str | None) -> bool:
    """Return whether Ctrl-C or a request to terminate ended the search."""
    return reason_of(stopped) is StopReason.INTERRUPT


def raise_if_interrupted(stopped: str | None) -> None:
    """Raise KeyboardInterrupt after an interrupted search, so that the task around it ends too."""
    if is_interrupt(stopped):
        raise KeyboardInterrupt
