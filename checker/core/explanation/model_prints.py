"""Finds what a user's model prints in the steps of a counterexample, by taking them again."""

from contextlib import suppress

from rich.text import Text

from precede.checker.support.environment import hide_environment
from precede.checker.support.errors import PrecedeError
from ..bounds import Bounds
from ..loading.prints import collect_prints
from ..model_calls import ModelCalls
from ..report_limit import ReportTimeIsUp, optional_report_part
from ..result import Schedule
from ..scenario import Scenario
from ..semantics import ImpossibleStep, Run
from ..trace.values import printable

MAX_LINES = 40


def format_prints(
    calls: ModelCalls, bounds: Bounds, schedule: Schedule, scenario: Scenario | None = None
) -> list[Text]:
    """Return the last lines that the model prints in `schedule`, each with its step. The last step may raise."""
    if calls.loaded.built_in or calls.program:
        return []
    printed: dict[int, list[str]] = {}
    ending = []
    try:
        with optional_report_part(), calls.marks_apart(), suppress(PrecedeError, ImpossibleStep):
            run = Run(calls, bounds, scenario)
            for number, event in enumerate(schedule, 1):
                with collect_prints(printed.setdefault(number, [])):
                    run.take(event)
    except ReportTimeIsUp:
        ending = [Text("What the model prints in later steps is not shown, because of the time limit.")]
    numbered = ((number, hide_environment(line)) for number, texts in printed.items() for line in texts)
    lines = [Text(f"  step {number}: {printable(line)}") for number, line in numbered]
    heading = "The model prints:" if len(lines) <= MAX_LINES else f"The last {MAX_LINES} lines that the model prints:"
    return [Text(), Text(heading), *lines[-MAX_LINES:], *ending] if lines else ending
