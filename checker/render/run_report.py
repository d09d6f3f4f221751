"""Prints a run for people: one sentence, the space-time diagram, why it went wrong, and the steps with their changes.

The result is a list of lines for the terminal. `precede check` prints `counterexample_lines` below a verdict, and
`precede trace show` prints `trace_lines`.
"""

import json
from collections.abc import Sequence
from contextlib import suppress
from itertools import dropwhile

from rich.text import Text

from precede.checker.core.explanation.failure_text import failure_place_lines
from precede.checker.core.explanation.like_steps import MAX_UNFOLDED_RUN, fold_steps
from precede.checker.core.explanation.reason_text import Explanation, explain_messages, explanation_lines
from precede.checker.core.external import excerpt
from precede.checker.core.properties import add_claim_statement
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.failure import Failure, format_frames
from precede.checker.core.trace.plan import describe_plan
from precede.checker.core.trace.text import heading_lines, run_lines
from precede.checker.core.trace.values import printable
from precede.checker.support.progress import counted
from .report import fit_lines
from .text import MAX_ROWS, draw_text
from .trace_chart import chart_of

MAX_VIEW_LENGTH = 600
MAX_ARGUMENTS_LENGTH = 120
MAX_LINES_BEFORE_CAUSES = 14
"""With the verdict and the sentence above it, a taller diagram would fill a terminal of 24 lines."""
MAX_STEPS = 40
"""Of a longer counterexample, only the last steps are listed."""


def counterexample_lines(trace: Trace, verbose: bool = False) -> list[Text]:
    """Return what follows the verdict. `verbose` lists all steps and the initial states, and abridges no run.

    Otherwise the steps are listed only if no explanation shows the values that matter.
    """
    if trace.failing_next_step and not trace.steps and not verbose:  # there is nothing to draw
        failure = trace.failure  # without frames, the error's own line follows at once
        raised = [Text(), *failure_lines(failure)] if failure and failure.frames else []
        return [*raised, *_sentence_lines(trace)]
    explanations = _explain(trace)
    if explanations and not trace.steps and not verbose:  # a send is refused at once, and there is nothing to draw
        return [*_cause_lines(trace, explanations, verbose), *_sentence_lines(trace)]
    lines = [*_violation_lines(trace), *_draw_with_causes(trace, explanations, verbose, MAX_ROWS)]
    shows_values = any(explanation.conditions or explanation.chain or explanation.step for explanation in explanations)
    if (shows_values or trace.is_excerpt) and not verbose:
        return lines
    lists_all = verbose or len(trace.steps) <= MAX_ROWS
    skipped = 0 if lists_all else max(trace.violated_after - MAX_STEPS, 0)  # the run may go on after its violation
    lines.append(Text())
    if skipped:
        lines += fit_lines([f"{skipped:,} steps are not listed; `precede trace show` lists all", ""])
    return lines + fit_lines(run_lines(trace, differences=True, initial=verbose, skipped=skipped))


def trace_lines(
    trace: Trace, verbose: bool = False, differences: bool = False, process: int | None = None
) -> list[Text]:
    """Return the text of `precede trace show`. Raises UsageError for a `process` that the trace does not have.

    `verbose` adds all readings and the initial states, and shows whole states unless `differences` is set.
    """
    steps = run_lines(trace, differences or not verbose, process, initial=verbose)
    lines: list[Text] = []
    if trace.violation:
        lines += [Text(f"violated: {printable(trace.property_label)}", style="bold red"), *_violation_lines(trace)]
    elif trace.example:
        lines += [Text(f"possible: {printable(trace.example.question)}", "bold green"), *_sentence_lines(trace)]
    if process is None:
        lines += _draw_with_causes(trace, _explain(trace), verbose, 2 * MAX_ROWS)
    else:
        lines += _cause_lines(trace, [], verbose)
    lines += fit_lines(["", *steps, "", *heading_lines(trace, default_readings=verbose, violation=False)])
    return list(dropwhile(lambda line: not line, lines))


def _explain(trace: Trace) -> list[Explanation]:
    """An excerpt has no tests of the model to tell its stuck messages apart, so one stands for all."""
    return explain_messages(trace)[: 1 if trace.is_excerpt else None]


def _draw_with_causes(trace: Trace, explanations: Sequence[Explanation], verbose: bool, max_rows: int) -> list[Text]:
    """Return the diagram and the causes, each after an empty line. Those of a long run precede a tall diagram."""
    folds = [] if verbose else fold_steps(trace, explanations)
    diagram = [Text(), *draw_text(chart_of(trace), max_rows=None if verbose else max_rows, folds=folds)]
    causes = _cause_lines(trace, explanations, verbose)
    is_tall = len(trace.steps) > MAX_UNFOLDED_RUN and len(diagram) > MAX_LINES_BEFORE_CAUSES
    return [*causes, *diagram] if is_tall else [*diagram, *causes]


def _violation_lines(trace: Trace) -> list[Text]:
    """Return what precedes the diagram: the exception, if there is one, and the sentence about the violation."""
    raised = [Text(), *_exception_lines(trace.failure)] if trace.failure else []
    return [*raised, *_sentence_lines(trace), *_plan_lines(trace)]


def _plan_lines(trace: Trace) -> list[Text]:
    if trace.plan is None:
        return []
    heading = f"The run has {counted(trace.count_steps(), 'step')}:"
    return fit_lines(["", heading, *(f"  {line}" for line in describe_plan(trace.plan))])


def drop_long_arguments(trace: Trace, text: str) -> str:
    """Shorten the sentence on a user's property, if the trace's reasons have the values that matter."""
    sentence, _, arguments = text.partition("; it saw ")
    return sentence if len(arguments) > MAX_ARGUMENTS_LENGTH and trace.reasons else text


def _sentence_lines(trace: Trace) -> list[Text]:
    if trace.example:
        sentence = drop_long_arguments(trace, trace.example.explanation)
        return [Text(), *fit_lines([Text(printable(sentence), style="bold")], hang=0)]
    if trace.violation is None or not trace.violation.explanation:
        return []
    text = add_claim_statement(trace.violation.property, trace.violation.explanation)
    text = drop_long_arguments(trace, text)
    return [Text(), *fit_lines([Text(printable(text), style="bold")], hang=0), *_compared_views(trace)]


def _cause_lines(trace: Trace, explanations: Sequence[Explanation], verbose: bool) -> list[Text]:
    """Return the frames of an exception, and the explanations, each after an empty line."""
    frames = failure_place_lines(trace)
    lines = [Text(line) for line in ("", *frames)] if frames else []
    return lines + fit_lines(explanation_lines(trace, explanations, verbose))


def failure_lines(failure: Failure) -> list[Text]:
    """Return the exception of a model or a property, and its frames."""
    return [*_exception_lines(failure), *map(Text, format_frames(failure.frames))]


def _exception_lines(failure: Failure) -> list[Text]:
    return fit_lines([Text(printable(failure.exception), style="bold red")], hang=0)


def _compared_views(trace: Trace) -> list[Text]:
    """Return the last views of the replicas that disagree: the values that they show, as the program wrote them."""
    # The last answer of each replica overwrites its earlier ones.
    answers = {exchange.process: exchange.answer for exchange in trace.program.exchanges} if trace.program else {}
    lines = []
    for replica in trace.compared:
        with suppress(LookupError, ValueError, TypeError, RecursionError):  # a stored answer may be any text
            view = json.dumps(json.loads(answers[replica])["view"], sort_keys=True, ensure_ascii=False)
            lines.append(f"  {trace.names.process(replica)}: {excerpt(view, MAX_VIEW_LENGTH)}")
    return fit_lines(lines)
