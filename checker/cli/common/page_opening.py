"""Shows a counterexample in the browser, as an HTML page on which the user can step through the run.

With --open, `open_run` writes that page and opens it. Without it, `page_command` gives the command line that would do
so, which is printed under a violation. `listing_command` gives the one that lists a step in the terminal.
"""

import tempfile
from collections.abc import Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import TYPE_CHECKING

import click

from precede.checker.core.loading.model_frames import limit_model_calls
from precede.checker.core.result import FaultEvent
from precede.checker.support.errors import HOLDS, ConfigurationError, ModelError
from precede.checker.support.files import write_text
from precede.checker.support.shell import can_continue_lines, format_command
from ..help.pages import ARGUMENTS
from .options import OPEN

if TYPE_CHECKING:
    from precede.checker.core.job_result import JobResult
    from precede.checker.core.trace import Trace
    from precede.checker.tlc.traces.tla_trace import TlaTrace

TRACE, TRACE_FILE = "--trace", "run.json"
COMMAND_WIDTH = 78
"""A longer command is continued on the next line, after a backslash."""


def open_run(trace: Trace | TlaTrace) -> str:
    """Write the page of a run that the current command found, open it, and return a line that says where it is."""
    from precede.checker.output.viewer import render_page
    from precede.checker.output.viewer.comparison import build_view

    # The data of the page: the run, and some nearby states into which the user can branch. "called" is its title.
    with _limit_calls_as_given():
        document = build_view(trace, model=_own_model())
    return open_page(write_temporary_page(render_page([document], document["called"])))


def open_example(result: JobResult) -> str:
    """Open an example run if the result is a model's check that holds. Return a line that says so, or why not."""
    from precede.checker.output.viewer import render_page
    from precede.checker.output.viewer.example_run import build_example_document
    from precede.checker.search.outcome import CheckOutcome

    if not isinstance(result, CheckOutcome) or result.exit_code != HOLDS or result.problem.calls.program:
        return "no counterexample, so no page"
    if getattr(result, "failed_sample", None):
        return "the error has no run, so no page"
    problem = result.problem
    try:
        with _limit_calls_as_given():
            document = build_example_document(problem.calls.loaded, result.result.bounds, problem.scenario)
    except (ModelError, ConfigurationError) as error:  # the verdict stands
        return f"no example run could be recorded: {error}"
    return f"an example run: {open_page(write_temporary_page(render_page([document], document['called'])))}"


def _limit_calls_as_given() -> AbstractContextManager[None]:
    """Give the calls that a page makes the command's --answer-limit."""
    return limit_model_calls(click.get_current_context().params.get("answer_limit"))


def write_temporary_page(page: str) -> Path:
    """Write a page into a new folder that only the user can read. It is not deleted, since the browser outlives us."""
    file = Path(tempfile.mkdtemp(prefix="precede-"), "run.html")
    write_text(file, page)
    return file


def open_page(file: Path) -> str:
    """Open a file in the browser, and return a line that says where it is."""
    import webbrowser

    address = file.resolve().as_uri()
    return f"opened {address}" if webbrowser.open(address) else f"no browser was found; open {address}"


def page_command(trace_file: str | None) -> list[str]:
    """Return the lines that give the command for the page of a run; none if there is no such command.

    With a trace file, that command opens the file. Otherwise it repeats the current command with --open.
    """
    context = click.get_current_context(silent=True)
    if context is None:
        return []
    if trace_file is not None:
        words = ["trace", "html", _as_argument(trace_file)]
        if program := context.params.get("program"):
            words += "--program", program
        elif model := _own_model():
            words += "--model", model
    elif ARGUMENTS in context.meta and any(OPEN in parameter.opts for parameter in context.command.params):
        words = context.meta[ARGUMENTS]  # the current command line
    else:
        return []
    return ["to step through this run in the browser:", *_wrap_command([*words, OPEN])]


def listing_command(trace: Trace, trace_file: str | None) -> list[str]:
    """Return the lines that give the command which lists the deciding step of a model's run; none if there is none.

    Without a trace file, a first command repeats the current one to write it.
    """
    context = click.get_current_context(silent=True)
    step = _find_deciding_step(trace)
    if context is None or step is None or trace.is_excerpt:
        return []
    lines = [f"to list step {step} line by line:" if step else "to list `start` line by line:"]
    if trace_file is None:
        if ARGUMENTS not in context.meta or not any(TRACE in parameter.opts for parameter in context.command.params):
            return []
        trace_file = TRACE_FILE
        lines += _wrap_command([*(word for word in context.meta[ARGUMENTS] if word != OPEN), TRACE, trace_file])
    words = ["trace", "show", _as_argument(trace_file), "--step", str(step)]
    if trace.listing is None and (model := _own_model()):
        words += "--model", model
    return lines + _wrap_command(words)


def _find_deciding_step(trace: Trace) -> int | None:
    """Return the step that fails, or that of the deciding test, or else the last one in which the model was called."""
    if trace.violation is None or trace.program or trace.is_of_log or trace.is_of_replicas or trace.is_ablated:
        return None
    if trace.failing_next_step:
        return len(trace.steps) + 1
    if trace.reasons:
        from precede.checker.core.explanation.reason_text import explain_messages

        tested = (one.tested for one in explain_messages(trace)[:1] if one.tested is not None)
        return next(tested, trace.reasons[0].step)  # the first explanation may be about a later step that drops it
    numbered = enumerate(trace.steps[: trace.violated_after], 1)
    return max((number for number, step in numbered if not isinstance(step.event, FaultEvent)), default=0)


def _as_argument(file: str) -> str:
    return f"./{file}" if file.startswith("-") else file


def _wrap_command(words: Sequence[str]) -> list[str]:
    lines = ["  precede"]
    for word in map(format_command, _hide_variables(words)):
        if len(lines[-1]) + len(word) >= COMMAND_WIDTH and can_continue_lines():
            lines[-1:] = [f"{lines[-1]} \\", "   "]
        lines[-1] += f" {word}"
    return lines


def _hide_variables(words: Sequence[str]) -> list[str]:
    """Return the words with the command of --program as a trace has it."""
    if not (program := click.get_current_context().params.get("program")):
        return list(words)
    from precede.checker.programs.model import parse_command

    return [word.replace(program, parse_command(program)) for word in words]


def _own_model() -> str | None:
    """Return the user's own model, as the current command names it; None for a built-in one."""
    values = click.get_current_context().params
    names = [values.get("model"), *values.get("ids", ())]  # `precede prove` calls its arguments "ids"
    return next((name for name in names if isinstance(name, str) and ".py" in name), None)
