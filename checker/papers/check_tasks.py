"""The registry task for options of `precede check`."""

from __future__ import annotations

from precede.checker.api.model_check import CheckOptions, Mode
from precede.checker.search.explicit import Limits
from precede.checker.support.errors import UsageError
from .backend_tasks import BmcTask
from .comparison_tasks import SizesTask
from .search_tasks import CheckTask, DirectedSearchTask, StarvationTask
from .tasks import Task


def check_task(options: CheckOptions) -> Task:
    """Return the task for the mode of the options. Unlike `run_check`, a task checks the properties that rows name."""
    problem = options.build_problem()
    if options.silence is not None:
        if options.sends is None:
            raise UsageError("with --silence, give --sends too")
        return StarvationTask(problem, options.silence)
    match options.mode:
        case Mode.SIZES:
            return SizesTask(problem, problem.limits or Limits())
        case Mode.Z3:
            return BmcTask(problem.calls, problem.bounds, options.max_steps, options.sends, options.time_limit)
        case Mode.DIRECTED:
            return DirectedSearchTask(problem, options.max_runs, options.seed, options.time_limit)
    return CheckTask(problem)
