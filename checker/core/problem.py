"""A verification problem: a model, bounds, properties and search options, built from command-line options."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from precede.checker.support.errors import UsageError
from .bounds import Bounds
from .loading.model_options import parse_process_sets

if TYPE_CHECKING:
    from precede.models import Model
    from .limits import Limits
    from .model_calls import ModelCalls
    from .properties import UserProperty
    from .scenario import Scenario

DEFAULT_STARVATION_SENDS = 2
"""The default of --sends when --silence measures sender starvation: the fewest sends that can block a sender."""
DEFAULT_PROCESSES = 3
DEFAULT_SENDS = 4
TOTAL_ORDER_PROCESSES, TOTAL_ORDER_SENDS = 4, 2
"""The default bound for TotalOrder. Unless senders address themselves, two senders share two receivers only among 4."""
SMALLER_DEFAULT_SENDS = {"birman-joseph-stable": 2, "mostefaoui-raynal": 3}
"""The default of `check` for the built-in models that would not finish `DEFAULT_SENDS` in a minute on two cores."""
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
    bounds: Bounds
    properties: tuple[str | UserProperty, ...]
    scenario: Scenario | None = None
    search: SearchOptions = AUTO_SEARCH
    limits: Limits | None = None

    @property
    def notes(self) -> tuple[str, ...]:
        """Remarks on the options, to show with the result."""
        calls, bounds = self.calls, self.bounds
        matters = {"optional": True, "recover": bounds.restarts, "peer_crashed": bounds.crashes}
        notes = [
            f"precede does not call the method {name}: {why}" for name, why in calls.helpers.items() if matters[name]
        ]
        if bounds.channel == "fifo-arrival" and calls.model.direct:
            notes.append("the model has no arrival step of its own, so fifo-arrival is the same as unordered")
        if calls.delivers_atomically:
            notes.append("some steps deliver a set of messages atomically; the order within a set was not checked")
        if calls.delivers_stored and self.scenario is not None and self.scenario.arrivals:
            notes.append("the scenario's order of arrival does not cover messages inside control information")
        return tuple(notes)


def build_problem(
    model: str | type[Model] | Model,
    processes: int | None = None,
    sends: int | None = None,
    sends_per_process: int | None = None,
    dests: str | None = None,
    groups: str | None = None,
    channel: str | None = None,
    self_addressed: str = "forbidden",
    duplicates: int = 0,
    losses: int = 0,
    crashes: int = 0,
    restarts: int = 0,
    settings: Sequence[str] = (),
    readings: Sequence[str] = (),
    properties: Sequence[str | Callable[..., bool]] = (),
    scenario: Path | None = None,
    partial_sends: bool = False,
) -> Problem:
    """Build the problem that the options of `precede check` describe; omitted options get their defaults.

    A model may also be a class or an instance, and a property a function. A scenario fixes the processes and messages.
    Raises UsageError, ConfigurationError, SpecificationError or EnvironmentProblem.
    """
    from .external import MAELSTROM_PROPERTIES, MAELSTROM_SENDS, ExternalProgram
    from .loading import load_model
    from .model_calls import ModelCalls
    from .properties import select_properties

    if partial_sends and not crashes:
        raise UsageError("--partial-sends lets a crash cut a multicast short: add --crash 1")
    loaded = load_model(model, readings, settings)
    script = None
    if scenario is not None:
        from .scenario import load_scenario, scripted_bounds

        fixed = {"--processes": processes, "--sends": sends, "--sends-per-process": sends_per_process, "--dests": dests}
        for option, value in fixed.items():
            if value is not None:
                raise UsageError(
                    f"{option} and --scenario exclude each other: the scenario says who sends what to whom"
                )
        script = load_scenario(scenario)
    faulty = any((duplicates, losses, crashes, restarts))
    selected = select_properties(properties, loaded.model, loaded.name, faulty=faulty)
    if "TotalOrder" in selected and script is None:
        sends = TOTAL_ORDER_SENDS if sends is None else sends
        processes = TOTAL_ORDER_PROCESSES if processes is None and self_addressed == "forbidden" else processes
    bounds = Bounds(
        processes=DEFAULT_PROCESSES if processes is None else processes,
        sends=DEFAULT_SENDS if sends is None else sends,
        sends_per_process=sends_per_process,
        dests=dests or ("groups" if groups else loaded.model.load),
        channel=channel or loaded.model.channel,
        self_addressed=self_addressed,
        groups=parse_process_sets(groups, f"--groups {groups}") if groups else (),
        duplicates=duplicates,
        losses=losses,
        crashes=crashes,
        restarts=restarts,
        partial_sends=bool(partial_sends),
    )
    if bounds.groups and "groups" in loaded.model.parameters() and "groups" not in loaded.settings:
        return build_problem(
            model, processes, sends, sends_per_process, dests, groups, channel, self_addressed, duplicates, losses,
            crashes, restarts, (*settings, f"groups={groups}"), readings, properties, scenario, partial_sends,
        )  # fmt: skip
    if isinstance(loaded.model, ExternalProgram) and loaded.model.is_maelstrom(bounds.processes):
        selected = selected if properties else MAELSTROM_PROPERTIES
        own_copy = "network" if self_addressed == "forbidden" and script is None else self_addressed  # it is in `read`
        bounds = replace(bounds, sends=MAELSTROM_SENDS if sends is None else sends, self_addressed=own_copy)
    if script is not None:
        bounds = scripted_bounds(script, bounds)
    problem = Problem(ModelCalls(loaded, bounds), bounds, selected, script)
    if set(problem.properties) == {"Minimality"} and not problem.calls.has_facts():
        raise UsageError(
            "--property Minimality: the model does not say what its control information asserts (state_facts, "
            "packet_facts), so there is nothing to check"
        )
    return problem
