"""The search of a plain `precede check MODEL`, for jobs whose own default bound is smaller.

Proofs, `minimal` and the comparison with TLC do much more work for each state, so they take fewer sends. Unless the
user has set their bound, they make this search too, so that none is silent about a bug that `check` shows.
"""

from dataclasses import replace

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits, ProcessorBudget
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import (
    AUTO_SEARCH,
    AUTO_SECONDS,
    DEFAULT_PROCESSES,
    DEFAULT_SENDS,
    LARGER_DEFAULT_PROCESSES,
    SMALLER_DEFAULT_SENDS,
    Problem,
)
from precede.checker.core.property_records import find_own_bounds
from .dispatch import check_problem
from .outcome import CheckOutcome
from .series import OnProgress

MAX_SECONDS = AUTO_SECONDS
"""With relays or signals, the default bound can take hours. A limit on states would rule out the faster engine."""


def find_default_bounds(problem: Problem) -> Bounds:
    """Return the problem's bounds without faults, and with the processes and sends that `check` takes by default."""
    name, bounds = problem.calls.loaded.name, problem.bounds
    processes, sends = LARGER_DEFAULT_PROCESSES.get(name, DEFAULT_PROCESSES), SMALLER_DEFAULT_SENDS.get(name)
    if own := find_own_bounds(problem.properties):
        processes = own.processes if bounds.self_addressed == "forbidden" else processes
        sends = sends or own.sends
    return replace(bounds.without_faults(), processes=processes, sends=sends or DEFAULT_SENDS)


def check_briefly(problem: Problem, bounds: Bounds, limits: Limits, on_progress: OnProgress) -> CheckOutcome:
    """Check the problem within other bounds, for at most `MAX_SECONDS` of processor time.

    `limits` may end it sooner. Raises the errors of `model_check`.
    """
    calls, limits = ModelCalls(problem.calls.loaded, bounds), replace(limits, budget=ProcessorBudget(MAX_SECONDS))
    return check_problem(replace(problem, calls=calls, bounds=bounds, search=AUTO_SEARCH, limits=limits), on_progress)
