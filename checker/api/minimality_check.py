"""Does an algorithm keep more information than causal order needs? For `precede minimal` and `precede.minimal`.

There are two analyses. For any model, `headers/` finds the parts of its header that are not needed. A model
may also declare its facts, of the form "process d must still get message m". Then `prover/minimality.py` compares
those of each state and packet with the facts that Z3 finds necessary.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from precede.checker.core.bounds import Dests, SelfAddressed
from precede.checker.core.problem import DEFAULT_PROCESSES, Problem
from precede.checker.core.problem_options import ProblemOptions, build_problem
from precede.checker.core.property_records import CAUSAL_ORDER
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.options import SEED, Integer, build_options, option, option_like, refuse_options, validate
from precede.checker.support.progress import STARTING, ProgressLine, text_callback
from precede.checker.support.stop_reason import raise_if_interrupted
from precede.models import Model
from .jobs import LimitOptions, library_call

if TYPE_CHECKING:
    from precede.checker.headers.result import HeaderResult
    from precede.checker.prover.minimality_result import MinimalityResult

SUPPORTED_DESTS = ("unicast", "multicast", "broadcast")
DEFAULT_SENDS = 3


@dataclass(frozen=True, kw_only=True)
class MinimalityOptions:
    """The options of `precede minimal`. Raises UsageError for a value out of range."""

    model: str | type[Model] | Model = "ks"
    processes: int = option_like(
        ProblemOptions, "processes", DEFAULT_PROCESSES, rule=Integer(2, 5), help="Number of processes, 2 to 5."
    )
    sends: int | None = option_like(
        ProblemOptions,
        "sends",
        rule=Integer(1, 10),
        help="The most sends in the runs that are searched exhaustively, 1 to 10.  "
        f"[default: {DEFAULT_SENDS}, and also the bound of `precede check`]",
    )
    dests: Dests | None = option_like(ProblemOptions, "dests", rule=SUPPORTED_DESTS)
    self_addressed: SelfAddressed | None = option_like(ProblemOptions, "self_addressed")
    settings: tuple[str, ...] = option_like(ProblemOptions, "settings")
    readings: tuple[str, ...] = option_like(ProblemOptions, "readings")
    parts: bool = option(False, "Examine the parts of the header even if the model declares its facts, as ks does.")
    more: int = option(
        1, "For declared facts: the most further sends when Z3 continues a run, 1 to 3.", Integer(1, 3), "N"
    )
    sample: int | None = option(None, "For declared facts: only N random causal pasts.", Integer(1), "N")
    seed: int = option(0, "Seed of --sample.", SEED, "N")
    time_limit: float | None = option_like(LimitOptions, "time_limit")
    verbose: bool = option(
        False, "Also print the run that needs each part, all tests, and the distance from the optimum."
    )

    def __post_init__(self) -> None:
        validate(self)
        if self.sample is None:
            refuse_options(self, ["seed"], "needs --sample")

    @property
    def has_default_bound(self) -> bool:
        """Whether the user has left the numbers of sends and processes to precede."""
        return self.sends is None and self.processes == DEFAULT_PROCESSES

    def build_problem(self, channel: str | None = "unordered") -> Problem:
        """Load the model and return the problem; a `channel` of None is the model's own. Raises a PrecedeError."""
        return build_problem(
            self.model, self.processes, self.sends or DEFAULT_SENDS, dests=self.dests, channel=channel,
            settings=self.settings, readings=self.readings, properties=(CAUSAL_ORDER.name,),
            self_addressed=self.self_addressed,
        )  # fmt: skip


def run_minimality_check(
    options: MinimalityOptions, progress: ProgressLine | None = None
) -> MinimalityResult | HeaderResult:
    """Check that a model stores only the dependencies that causal order needs. Raises a PrecedeError for a mistake."""
    problem = options.build_problem(channel=None)
    text_callback(progress)(STARTING)
    model = problem.calls.model
    has_plain_runs = model.direct and not model.semantic and problem.bounds.self_addressed == "forbidden"
    uses_facts = not options.parts and problem.calls.has_facts() and has_plain_runs
    result = _compare_facts(options, problem, progress) if uses_facts else _examine_parts(options, problem, progress)
    result.verbose = options.verbose
    return result


def _examine_parts(options: MinimalityOptions, problem: Problem, progress: ProgressLine | None) -> HeaderResult:
    """Find the parts of the header that can go. The result's `fault` is a run that is wrong even with all of them."""
    from precede.checker.headers.analysis import HeaderAnalysis
    from precede.checker.search.self_hint import hinting_at_self_messages, suggest_self_messages

    refuse_options(options, ["more", "sample"], "is for the declared facts of a model such as ks, not for parts")
    with hinting_at_self_messages(problem):
        result = HeaderAnalysis(
            problem, options.time_limit, text_callback(progress), may_lower_sends=problem.bounds.sends <= DEFAULT_SENDS,
            has_default_bound=options.has_default_bound,
        ).run()  # fmt: skip
    if result.fault:
        result.hint = suggest_self_messages(problem, result.fault.property, result.fault.schedule)
    return result


def _compare_facts(
    options: MinimalityOptions, problem: Problem, progress: ProgressLine | None
) -> MinimalityResult | HeaderResult:
    """Compare the declared facts with the necessary ones, on unordered channels.

    The default bound is smaller than that of `precede check`. So a model that passes is checked there too, and if it
    is wrong, the result is that violation.
    """
    from precede.checker.headers.analysis import HeaderAnalysis
    from precede.checker.prover.minimality import check_minimality

    unordered, show = options.build_problem(channel="unordered"), text_callback(progress)
    result = check_minimality(
        unordered.calls, unordered.bounds, more=options.more, sample=options.sample, seed=options.seed,
        time_limit=options.time_limit, on_progress=progress or (lambda counts: None), on_text=show,
    )  # fmt: skip
    if not options.has_default_bound or not result.holds:
        return result
    seconds_left = None if options.time_limit is None else options.time_limit - result.seconds
    plain_check = HeaderAnalysis(problem, seconds_left, show).check_original()
    result.stopped = plain_check.stopped
    return plain_check if plain_check.fault else result


@explain_arguments
def minimal(
    model: str | type[Model] | Model = MinimalityOptions.model,
    *,
    processes: int = MinimalityOptions.processes,
    sends: int | None = None,
    dests: Dests | None = None,
    self: SelfAddressed | None = None,
    set: Mapping[str, Any] | Iterable[str] | str = (),
    reading: Iterable[str] | str = (),
    parts: bool = False,
    more: int = MinimalityOptions.more,
    sample: int | None = None,
    seed: int = MinimalityOptions.seed,
    time_limit: float | None = None,
    verbose: bool = False,
) -> MinimalityResult | HeaderResult:
    """Find the parts of a model's header that are not needed, and how far it is from the optimum.

    The result is a `HeaderResult`. A direct model that declares its facts, such as `ks`, is compared fact by fact with
    the optimum instead, unless `parts` is true, and gives a `MinimalityResult`. Unless a bound is given, a model
    that a plain `check` refutes gives a result that is `violated`.

    The options are those of `precede minimal`, with `time_limit` in seconds. A mistake raises a `PrecedeError`.
    """
    options = build_options(MinimalityOptions, locals())
    from precede.checker.prover.solver_lock import exclusive_solver

    with library_call(), exclusive_solver():
        result = run_minimality_check(options)
    raise_if_interrupted(result.stopped)
    return result
