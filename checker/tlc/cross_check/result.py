"""The result of TLC on the TLA+ specification of a model, in precede's verdicts, counts and exit codes."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.property_records import violation_exit_code
from precede.checker.support.verdicts import Verdict, verdict_exit_code
from ..common.coverage import ActionCount
from ..common.process import Simulation
from ..common.values import Value
from .configuration import STEP_ORDER, formula_to_property

LIVENESS_FORMULA = "EveryMessageIsDelivered"


class Findings(NamedTuple):
    """What an examination of a user's own TLA+ module adds to TLC's result.

    `incomplete` says why a search that ended has still not seen all runs, for example because the module draws random
    values; None if it has. `caveats` has a clause for each known defect of TLC that the module may meet.
    """

    incomplete: str | None = None
    caveats: tuple[str, ...] = ()


@dataclass(frozen=True)
class TlcResult:
    """The outcome of one run of TLC.

    The fields up to `workers`, and `temporal`, `symmetry` and `simulation`, say what was run. `readings` has the letter
    of the chosen interpretation for each ambiguous step of the model. `invariants` and `temporal` name TLA+ formulas.
    With `symmetry`, states that differ by a permutation of processes count once, and the processes in `trace` are
    `values.Process`.

    `stopped` says why the run does not cover the whole bound, or is None. `violated` is the first formula that failed,
    which ends TLC's search. `trace` is its counterexample, one dict of variables for each state. If that is a lasso (it
    ends in a cycle), `loop` is the number of steps before the cycle.

    `transitions` and `depth` count steps: TLC's generated states minus the initial one, and TLC's depth minus one.
    `queue` counts the states left to explore. Counts that TLC did not report are None; an unfinished run has the last
    reported ones. `seconds` is wall-clock time from the start to the exit of Java.
    """

    model: str
    readings: dict[str, str]
    bounds: Bounds
    invariants: tuple[str, ...]
    workers: int
    version: str | None
    verdict: str
    stopped: str | None
    violated: str | None
    distinct_states: int | None
    transitions: int | None
    depth: int | None
    queue: int | None
    seconds: float
    trace: tuple[dict[str, Value], ...] = field(default=(), repr=False)
    loop: int | None = None
    temporal: tuple[str, ...] = ()
    symmetry: bool = False
    simulation: Simulation | None = None
    coverage: tuple[ActionCount, ...] | None = None
    judges_nothing: bool = False
    """Whether the verdict is incomplete because the runs, although fully explored, exercised no property."""
    is_coarser: bool = False
    """Whether states that differ in Python, by the order of a dict or by an alias, may be one state for TLC."""
    caveats: tuple[str, ...] = ()
    """A clause for each known defect of this TLC that a user's module may meet."""
    steps: tuple[str, ...] = ()
    """The action properties that stand for the user's properties of steps."""
    functions: Mapping[str, str] = field(default_factory=dict)
    """For each formula that stands for a Python function, the name of that property."""
    build: str = "TLC"
    """Its name for people, with the day of the build. `version` is its banner, in which that may be a placeholder."""

    @property
    def complete(self) -> bool:
        """Whether the whole bound was explored."""
        return self.verdict == Verdict.HOLDS or self.judges_nothing

    @property
    def violated_property(self) -> str | None:
        """The property that the violated invariant or formula checks; TypeOK maps to itself."""
        return self.violated and (self.functions.get(self.violated) or formula_to_property(self.violated))

    @property
    def trace_length(self) -> int | None:
        """The number of steps of the counterexample, including the one that closes a lasso; None without one."""
        if not self.trace:
            return None
        return len(self.trace) - 1 if self.loop is None else len(self.trace)

    @property
    def is_shortest(self) -> bool:
        """Whether TLC guarantees a shortest counterexample. It does not with several workers, with random walks, or for
        liveness, which it checks on all states found so far rather than level by level."""
        return self.workers == 1 and self.simulation is None and self.violated != LIVENESS_FORMULA

    @property
    def exit_code(self) -> int:
        """The exit code (docs/reference/cli.md)."""
        violation = violation_exit_code(self.violated_property, is_lasso=self.loop is not None)
        return verdict_exit_code(self.verdict, [violation])

    def as_json(self) -> dict[str, Any]:
        """Return the object under "tlc" in the JSON of `precede tlc`."""
        return {
            "engine": "tlc",
            "version": self.version,
            "workers": self.workers,
            "complete": self.complete,
            "stopped": self.stopped,
            "caveats": list(self.caveats),
            "model": self.model,
            "readings": self.readings,
            "bounds": self.bounds.as_json(),
            "channel": self.bounds.channel,
            "verdict": self.verdict,
            "exit_code": self.exit_code,
            "invariants": list(self.invariants),
            "temporal": list(self.temporal),
            "symmetry": self.symmetry,
            "simulation": self.simulation and self.simulation._asdict(),
            "violated_invariant": self.violated if self.violated in self.invariants else None,
            "violated_formula": self.violated if self.violated in (*self.temporal, *self.steps, STEP_ORDER) else None,
            "violated_property": self.violated_property,
            "trace_length": self.trace_length,
            "loop": self.loop,
            "distinct_states": self.distinct_states,
            "transitions": self.transitions,
            "depth": self.depth,
            "queue": self.queue,
            "coverage": None if self.coverage is None else [count._asdict() for count in self.coverage],
            "seconds": round(self.seconds, 3),
        }
