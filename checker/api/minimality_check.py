"""The job of `precede minimal`: `MinimalityOptions` and the dispatcher `run_minimality_check`."""

from __future__ import annotations

from dataclasses import dataclass

from precede.checker.core.bounds import Dests
from precede.checker.core.problem import DEFAULT_PROCESSES, Problem, build_problem
from precede.checker.support.progress import STARTING, ProgressLine, text_callback
from precede.models import Model
from .results import Report
from .validation import SEED, Duration, Integer, Rule, validate

SUPPORTED_DESTS = ("unicast", "multicast", "broadcast")
RULES: dict[str, Rule] = {
    "processes": Integer(2, 5), "sends": Integer(1, 10), "more": Integer(1, 3), "sample": Integer(1), "seed": SEED,
    "dests": SUPPORTED_DESTS, "time_limit": Duration(),
}  # fmt: skip


@dataclass(frozen=True, kw_only=True)
class MinimalityOptions:
    """The options of `precede minimal`. Raises UsageError for a value out of range."""

    model: str | type[Model] | Model = "ks"
    processes: int = DEFAULT_PROCESSES
    sends: int = 3
    dests: Dests | None = None
    settings: tuple[str, ...] = ()
    readings: tuple[str, ...] = ()
    more: int = 1
    sample: int | None = None
    seed: int = 0
    time_limit: float | None = None

    def __post_init__(self) -> None:
        validate(self, RULES)

    def build_problem(self) -> Problem:
        """Load the model and return the problem, with unordered channels. Raises a PrecedeError for a mistake."""
        return build_problem(
            self.model, self.processes, self.sends, dests=self.dests, channel="unordered", settings=self.settings,
            readings=self.readings, properties=("CausalOrder",),
        )  # fmt: skip


def run_minimality_check(options: MinimalityOptions, progress: ProgressLine | None = None) -> Report:
    """Check that a model stores only the dependencies that causal order needs. Raises a PrecedeError for a mistake."""
    from precede.checker.prover.minimality import check_minimality

    problem, show = options.build_problem(), text_callback(progress)
    show(STARTING)
    return check_minimality(
        problem.calls, problem.bounds, more=options.more, sample=options.sample, seed=options.seed,
        time_limit=options.time_limit, on_progress=progress or (lambda counts: None), on_text=show,
    )  # fmt: skip
