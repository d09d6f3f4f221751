"""The exit codes of all commands, and the errors that a user can meet (docs/reference/cli.md).

The constants are the exit codes of results: 0 if the properties hold, 3 if the search was incomplete, and 11 to 13 for
violations. Each class of error has an exit code too. Code raises an error with one line for the user, and only `cli`
prints it.
"""

import os
from collections.abc import Callable

from precede.models.errors import PrecedeError as PrecedeError
from .hooks import error_renderers

HOLDS = 0
USAGE = 2
INCOMPLETE = 3
STUCK = 11
"""A message is undelivered, and nothing more can happen."""
VIOLATED = 12
UNFAIR_CYCLE = 13
"""A run repeats a loop for ever without delivering a message. Despite the name, the loop is a fair one."""
DISAGREE = 1
"""Two results that were compared differ."""


class Stop(BaseException):
    """A request to stop: Ctrl-C, a signal or a time limit. It may be raised in the middle of user code, and is never
    reported as an error of that code."""


class Interrupted(Stop, KeyboardInterrupt):
    """Ctrl-C or a termination signal, received by the command line."""


class _ShortTraceback:
    """Lets IPython and Jupyter show an error without precede's own frames, unless PRECEDE_DEBUG is set."""

    @property
    def _render_traceback_(self) -> Callable[[], list[str]]:
        if os.environ.get("PRECEDE_DEBUG") or not error_renderers:
            raise AttributeError("_render_traceback_")
        return lambda: error_renderers[-1](self)


class UsageError(_ShortTraceback, PrecedeError):
    """An argument names something that does not exist, or arguments conflict."""

    exit_code = USAGE


class SymmetryRefused(UsageError):
    """Symmetry reduction would be unsound for this problem.

    The argument is the message without its first word, such as "does not apply: ...". That word is `option`, which a
    caller may set to the option that the user gave.
    """

    option = "--symmetry"

    def __str__(self) -> str:
        return f"{self.option} {super().__str__()}"


class UnknownReading(UsageError):
    """No model implements the reading (interpretation of a paper's ambiguous step) `id`, such as KS-1."""

    def __init__(self, text: str, id: str) -> None:
        super().__init__(text)
        self.id = id


class ModelError(_ShortTraceback, PrecedeError):
    """A model broke its contract or raised while it was evaluated."""

    exit_code = 75


class ImpureModel(ModelError):
    """A model's results depend on more than its arguments: on hidden state, chance, or the order of a set."""


class ModelTooLarge(ModelError):
    """A model's result exceeds a limit of precede. Beyond the bound, that is no fault of the model."""


class CallDoesNotReturn(ModelError):
    """Ctrl-C or the time limit broke off a call of a model that cannot be left out. No engine should repeat it."""


class PropertyError(_ShortTraceback, PrecedeError):
    """A property raised, or returned something other than a Boolean, while it was evaluated."""

    exit_code = 76


class SpecificationError(_ShortTraceback, PrecedeError):
    """A model, property or specification could not be loaded: a syntax error, a missing class, a parse error of TLC."""

    exit_code = 150


class MissingDownload(SpecificationError):
    """A specification needs a module that `precede tlc --install` downloads."""


class ConfigurationError(_ShortTraceback, PrecedeError):
    """The bounds, the scenario or the configuration allow no run."""

    exit_code = 151


class EnvironmentProblem(_ShortTraceback, PrecedeError):
    """A failure of the environment: no Java, no jar, a full disk, a corrupt file or one of another format."""

    exit_code = 153
