"""The options that a check gives to a built-in model, so that the runs within the bound execute its steps.

For example, the algorithm SA sends an extra message once a threshold K is reached. With its own default for K, three
processes never get there, and "holds" would say nothing about that step. So a check adds `--set K=3`, and says so.

The classes keep their own defaults, on which programs, stored traces and the runtime's stores rely. A result or a trace
records these options as if the user had given them.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from precede.models.introspection import read_signature

if TYPE_CHECKING:
    from precede.models import Model


class CheckDefault(NamedTuple):
    """The option `flag` (--set or --reading) with its `value`, and the `reason` for it as a clause.

    `original` is the value that restores the default of the class.
    """

    flag: str
    value: str
    original: str
    reason: str

    @property
    def option(self) -> str:
        """The option as on the command line, such as "--set K=3"."""
        return f"{self.flag} {self.value}"

    @property
    def note(self) -> str:
        """A sentence for the result, with the reason and the way back."""
        return f"{self.option} is the default here, since {self.reason}; {self.flag} {self.original} checks that one"


READINGS = {
    "ks-lookahead": CheckDefault(
        "--reading", "KS-3a", "KS-3e", "the reading that precede runs and simulates has no lookahead"
    ),
}
"""By the name of a model: the reading without which the model lacks the step that it is named after."""

SETTING_PROCESSES = 3
"""The number of processes for which the values in `SETTINGS` were chosen. It is the default of a check."""
SETTINGS = {
    "C. Sanchez, A. Alvarez, short paper, DISC 2000, Section 3": CheckDefault(
        "--set", "K=3", "K=0", "3 processes send no extra message with the paper's smallest threshold, n + 1"
    ),
    "our construction, suggested by C. Sanchez, A. Alvarez, DISC 2000, Section 5": CheckDefault(
        "--set", "K=2", "K=0", "4 unicasts never change the phase with the threshold n + 1"
    ),
}
"""By the `source` of a built-in class, for its subclasses and copies too: a parameter with which all its steps run."""

STEP_OPTIONS = {
    "synchronous": {"a1": "--reading KS-27b"},
    "chains-two": {"d5": "--reading KS-23b"},
    "centralised": {"s1": "--reading KS-29b", "c2": "--reading KS-29seqc"},
    "mattern-fuenfrocken": {"r1": "--reading MF-2d", "r2": "--reading MF-2d"},
    "isolated-buffers": {"i1": "--reading IB-2b", "i10": "--reading IB-2b"},
    "psync-requests": {"a3": "--set repeats=1"},
    "hybrid-buffering": {"c1": "--lose 1"},
}
"""By model, the steps that its default check does not execute, each with an option under which it runs. A step is named
by its label: the comment, such as `# a1`, on its statement in the model. These steps belong to another reading, or are
retransmissions, with which the default bound has too many states."""


def find_default_reading(model: object, chosen: Sequence[str]) -> CheckDefault | None:
    """Return the reading to add for a built-in model that is given by name.

    Return None if it has none, or if the readings that the user has `chosen` include a variant of the same step.
    """
    default = READINGS.get(model) if isinstance(model, str) else None
    chosen_ids = {reading[:-1].upper() for reading in chosen}  # "KS-3a" is the variant "a" of the reading "KS-3"
    return None if default is None or default.value[:-1] in chosen_ids else default


def find_default_setting(model: Model, chosen: Sequence[str], processes: int) -> CheckDefault | None:
    """Return the setting to add for a model.

    Return None if it has none, if its parameter is among the names `chosen` by the user, or if a subclass has changed
    that parameter.
    """
    cls = type(model)
    sources = (str(vars(base).get("source")) for base in cls.__mro__)
    default = next((SETTINGS[source] for source in sources if source in SETTINGS), None)
    if default is None or processes != SETTING_PROCESSES:
        return None
    name, _, original = default.original.partition("=")
    is_unset = name in read_signature(cls).parameters and name in cls.parameters() and name not in chosen
    return default if is_unset and str(getattr(model, name)) == original else None
