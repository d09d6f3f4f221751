"""Every failure that a user can meet, with its exit code (checker/README.md). Turned into text once, in `cli`."""

from __future__ import annotations

HOLDS = 0
USAGE = 2
INCOMPLETE = 3
STUCK = 11
VIOLATED = 12
UNFAIR_CYCLE = 13
DISAGREE = 1


class PrecedeError(Exception):
    """Base of all typed errors: `str(error)` is one line that says what is wrong and what to do."""

    exit_code = 1


class Stop(BaseException):
    """A request to end: Ctrl-C, a signal or a time limit. It may arrive in the middle of a user's code, and is never
    reported as a fault of that code."""


class Interrupted(Stop, KeyboardInterrupt):
    """Ctrl-C or a signal, at the command line."""


class UsageError(PrecedeError):
    """The command was given something that does not exist or does not fit together."""

    exit_code = USAGE


class UnknownReading(UsageError):
    """A reading that no model has, by its id such as KS-1; it may still be a question that the papers leave open."""

    def __init__(self, text: str, id: str) -> None:
        super().__init__(text)
        self.id = id


class ModelError(PrecedeError):
    """A model broke its contract or raised while it was evaluated."""

    exit_code = 75


class ImpureModel(ModelError):
    """A model's answers depend on more than its arguments: on hidden state, chance, or the order of a set."""


class PropertyError(PrecedeError):
    """A property raised, or returned something that is not a truth value, while it was evaluated."""

    exit_code = 76


class SpecificationError(PrecedeError):
    """A model, property or specification could not be loaded: a syntax error, a missing class, a parse error of TLC."""

    exit_code = 150


class ConfigurationError(PrecedeError):
    """Bounds, scenarios or configurations that describe nothing that could run."""

    exit_code = 151


class EnvironmentProblem(PrecedeError):
    """The surroundings: no Java, no jar, a full disk, a foreign or corrupt file."""

    exit_code = 153
