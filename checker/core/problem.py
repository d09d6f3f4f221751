"""A verification problem: a model, bounds, properties and search options.

`problem_options` builds a `Problem` from a user's options, and `search.dispatch` checks it. The defaults of those
options are here too, in a module that loads quickly, since the command line shows them in its help.
"""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

from precede.checker.support.errors import UsageError
from .bounds import Bounds

if TYPE_CHECKING:
    from .limits import Limits
    from .model_calls import ModelCalls
    from .properties import UserProperty
    from .scenario import Scenario

DEFAULT_STARVATION_SENDS = 2
"""The default of --sends with --silence, which measures sender starvation: the fewest sends that can block a sender."""
DEFAULT_PROCESSES = 3
DEFAULT_SENDS = 4
SMALLER_DEFAULT_SENDS = {
    "birman-joseph-stable": 2, "mostefaoui-raynal": 3, "flooding": 3, "no-waiting": 3, "eager-relay": 3,
    "majority-echo": 3, "chains-two": 3,
}  # fmt: skip
"""The default of `check` for the built-in models that would not finish `DEFAULT_SENDS` in a minute on two cores."""
LARGER_DEFAULT_PROCESSES = {"chains-two": 4}
"""The number of processes that goes with such a default, where the model's violation of causal order needs more."""
AUTO_SECONDS = 60
"""The time limit of `--sends auto` if no limit is given."""
DEFAULT_RUNS = 10_000
"""The default number of runs of a directed (guided random) search."""
DEFAULT_STEPS, MAX_STEPS, MAX_Z3_PROCESSES = 8, 40, 6
"""For bounded model checking with Z3: the default and maximum length of a run, and the most processes."""
ENGINES = ("auto", "histories", "states")
ORDERS = ("bfs", "dfs", "random")


@dataclass(frozen=True)
class SearchOptions:
    """The engine and the search order. Raises UsageError if either is unknown.

    The engine "states" enumerates global states; "histories" enumerates only the states of single processes with their
    causal pasts; "auto" picks the faster. `keep` says whether "states" stores whole state vectors ("rows") or their
    hashes ("fingerprints"). `seed` and `walks` apply to the order "random".
    """

    engine: str = "auto"
    order: str = "bfs"
    keep: str = "rows"
    symmetry: bool = False
    seed: int = 0
    walks: int = 10_000
    assume_symmetry: bool = False
    """Implies `symmetry`, but tests the model's symmetry on only a sample of its calls."""
    ends_early: bool = True
    """Whether random runs end soon after a violation, and leave the other properties open."""
    auto_symmetry: Literal["never", "long", "always"] = field(default="long", compare=False)
    """In which searches histories use symmetry if the model's source establishes it. That changes neither the choice
    of the engine nor the counts, so it is ignored when options are compared."""

    def __post_init__(self) -> None:
        if self.assume_symmetry:
            object.__setattr__(self, "symmetry", True)
        for option, value, known in (("engine", self.engine, ENGINES), ("search", self.order, ORDERS)):
            if value not in known:
                raise UsageError(f"{option} {value!r} is not one of {', '.join(known)}")


AUTO_SEARCH = SearchOptions()
STATE_SEARCH = SearchOptions("states")
"""Breadth-first search of all global states, for callers that count them or must see each of them."""


@dataclass(frozen=True)
class Problem:
    """A verification problem: the model, the bounds, the properties to check, how to search, and when to stop."""

    calls: ModelCalls
    """The model, behind the wrapper that checks each of its calls."""
    bounds: Bounds
    properties: tuple[str | UserProperty, ...]
    """Names of built-in properties, and properties that are Python functions."""
    scenario: Scenario | None = None
    """A script of sends and arrivals; only the runs that follow it are explored."""
    search: SearchOptions = AUTO_SEARCH
    limits: Limits | None = None
    checks_senders: bool = False
    """Whether SendProgress counts too. It is not among the `properties`, which would rule out the faster engines, but
    gets a search of its own if the model refuses a send."""

    @property
    def size(self) -> int | None:
        """The number of processes of a theorem about this problem; None for any number."""
        return self.calls.loaded.size

    @property
    def notes(self) -> tuple[str, ...]:
        """Remarks on the options, to show with the result."""
        calls, bounds = self.calls, self.bounds
        notes = [default.note for default in calls.loaded.check_defaults]
        if bounds.channel == "fifo-arrival" and calls.model.direct:
            notes.append("the model has no arrival step of its own, so fifo-arrival is the same as unordered")
        if calls.delivers_atomically:
            notes.append("some steps deliver a set of messages atomically; the order within a set was not checked")
        if calls.delivers_stored and self.scenario is not None and self.scenario.arrivals:
            notes.append("the scenario's order of arrival does not cover messages inside control information")
        return tuple(notes)


def count_allowed_sends(problem: Problem) -> int:
    """Return the most sends that the bounds, or the scenario, permit in one run."""
    bounds = problem.bounds
    senders = len(frozenset().union(*bounds.groups)) or bounds.processes
    return bounds.sends if problem.scenario else min(bounds.sends, senders * bounds.per_process)
