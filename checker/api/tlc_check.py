"""Cross-checks with TLC: `TlcOptions`, the dispatcher `run_cross_check`, and `precede.tlc` on top of both."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.bounds import Channel, Dests, SelfAddressed
from precede.checker.support.errors import UsageError
from precede.checker.support.progress import ProgressLine
from precede.checker.support.stop_reason import raise_if_interrupted
from .jobs import library_call
from .problem_options import PROBLEM_RULES, AnyModel, ProblemOptions, Property
from .results import save_trace
from .validation import SEED, Duration, Integer, Rule, build_options, validate

if TYPE_CHECKING:
    from precede.checker.analyses.cross_check import CrossCheck

DEFAULT_DEPTH = 100
MAX_DEPTH = 60_000
"""TLC takes no longer runs than 65,535 states."""
SUPPLIED_SENDS = 3
"""The default bound for a generated or user-written specification, whose states are compared one by one."""
RULES: dict[str, Rule] = {
    **PROBLEM_RULES,
    **dict.fromkeys(("workers", "simulate", "memory_limit"), Integer(1)),
    "depth": Integer(1, MAX_DEPTH),
    "seed": SEED,
    "time_limit": Duration(),
}


@dataclass(frozen=True, kw_only=True)
class TlcOptions(ProblemOptions):
    """The options of `precede tlc MODEL`. Raises UsageError for a value out of range, or for options that conflict."""

    generate: bool = False
    spec: str | Path | None = None
    write_spec: str | Path | None = None
    workers: int = 1
    states: bool = False
    temporal: bool = False
    symmetry: bool = False
    coverage: bool = False
    simulate: int | None = None
    depth: int | None = None
    seed: int | None = None
    time_limit: float | None = None
    memory_limit: int | None = None
    trace: str | Path | None = None

    def __post_init__(self) -> None:
        validate(self, RULES)
        for name in ("depth", "seed"):
            if self.simulate is None and getattr(self, name) is not None:
                raise UsageError(f"--{name} {getattr(self, name)}: it is about --simulate, the random walks")
        for name in ("temporal", "symmetry", "states"):
            if self.simulate is not None and getattr(self, name):
                raise UsageError(f"--{name} and --simulate exclude each other: random walks are finite samples")
        if self.spec is not None and (self.generate or self.write_spec is not None):
            raise UsageError("--spec names a module of your own, and --generate and --write-spec make one: choose one")
        if self.write_spec is not None and self.trace is not None:
            raise UsageError("--write-spec runs nothing, so there is no result for --trace")


def run_cross_check(options: TlcOptions, progress: ProgressLine | None = None) -> CrossCheck:
    """Compare with TLC, let it take random walks, or write its input. Raises a PrecedeError for a mistake."""
    from precede.checker.analyses import cross_check
    from precede.checker.tlc import Simulation, list_temporal_formulas, require_expressible, require_symmetry
    from precede.checker.tlc.configuration import require_specification
    from precede.checker.tlc.custom_specs import read_modules

    is_supplied = any((options.generate, options.spec, options.write_spec)) or not cross_check.is_bundled(options.model)
    needs_states = is_supplied and options.simulate is None and options.scenario is None
    problem = options.build_problem(sends=SUPPLIED_SENDS if needs_states and options.sends is None else options.sends)
    modules = None
    if is_supplied:
        modules = read_modules(Path(options.spec)) if options.spec else cross_check.generate_modules(problem)
    specification, loaded = cross_check.Specification(problem, modules), problem.calls.loaded
    with specification.active():
        require_specification(loaded.name, (), problem.scenario)
        require_expressible(loaded.name, loaded.readings, problem.bounds, loaded.settings)
        require_specification(loaded.name, problem.properties)
        if options.write_spec is not None:
            written = cross_check.write_specification(problem, Path(options.write_spec))
            return cross_check.CrossCheck(specification, [*written])
        formulas = list_temporal_formulas(loaded.name) if options.temporal else ()
        if options.symmetry:
            require_symmetry(loaded.name, loaded.readings, problem.bounds, loaded.settings, formulas)
        depth = options.depth or DEFAULT_DEPTH
        walks = Simulation(options.simulate, depth, options.seed or 0) if options.simulate else None
        run = cross_check.TlcRun(
            problem, specification, options.workers, formulas, options.symmetry, options.coverage, walks,
            options.time_limit, options.memory_limit, progress,
        )  # fmt: skip
        if walks is not None:
            return cross_check.simulate_with_tlc(run)
        compares_states = options.states or needs_states
        return cross_check.cross_check_with_tlc(run, compares_states, reports_replay=options.trace is not None)


def tlc(
    model: AnyModel,
    *,
    processes: int | None = None,
    sends: int | None = None,
    sends_per_process: int | None = None,
    dests: Dests | None = None,
    groups: str | None = None,
    channel: Channel | None = None,
    self: SelfAddressed = "forbidden",
    set: Mapping[str, Any] | Iterable[str] | str = (),
    reading: Iterable[str] | str = (),
    property: Iterable[Property] | Property = (),
    generate: bool = False,
    spec: str | Path | None = None,
    write_spec: str | Path | None = None,
    workers: int = TlcOptions.workers,
    states: bool = False,
    temporal: bool = False,
    symmetry: bool = False,
    coverage: bool = False,
    simulate: int | None = None,
    depth: int | None = None,
    seed: int | None = None,
    time_limit: float | None = None,
    memory_limit: int | None = None,
    trace: str | Path | None = None,
) -> CrossCheck:
    """Explore a model, let TLC check its TLA+ specification, and compare verdicts and counts. Needs Java.

    `model` is a built-in name, "path/to/file.py:Class", a class or an instance; unless it is a name with a module in
    tla/, the specification is generated from its code. The options are those of `precede tlc`, without faults, which no
    specification has. `time_limit` is in seconds, `memory_limit` in bytes, and `trace` names a file for TLC's
    counterexample. A mistake raises a `PrecedeError`. Calls from several threads take turns.
    """
    options = build_options(TlcOptions, locals())
    with library_call():
        result = run_cross_check(options)
        raise_if_interrupted(result.states_left_out)
        if trace is not None:
            save_trace(result.trace, trace)
    return result
