"""Puts the answers to `--possible` and the report on the properties in order: what fails comes first."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from rich.text import Text

from precede.checker.core.answers import Answer, decide_exit_code
from precede.checker.core.trace.values import printable
from precede.checker.support.errors import HOLDS, INCOMPLETE
from precede.checker.support.verdicts import EXIT_CODE_PRECEDENCE
from .report import fit_lines

STYLES = {"possible": "bold green", "never": "bold red", "incomplete": "bold yellow"}


def arrange_answers(
    answers: Sequence[Answer], report: Iterable[object], exit_code: int, draw: Callable[[Any], list[Text]]
) -> Iterator[object]:
    """Yield the answers, and the `report` on the properties, which alone would give `exit_code`.

    `draw` returns the lines of an example run. None is shown beside a counterexample.
    """
    ranked = sorted(answers, key=lambda answer: EXIT_CODE_PRECEDENCE.index(answer.exit_code))
    is_decisive = exit_code == decide_exit_code(exit_code, answers)
    has_violation = exit_code not in (HOLDS, INCOMPLETE)
    is_report_first = has_violation or (is_decisive and exit_code == INCOMPLETE)
    if is_report_first:
        yield from report
    for number, answer in enumerate(ranked):
        if number or is_report_first:
            yield Text()
        yield from fit_lines([Text(printable(answer.sentence), style=STYLES[answer.word])])
        if answer.trace is not None and not has_violation:
            yield from draw(answer.trace)
    if is_report_first:
        return
    yield Text()
    if is_decisive:
        yield from report
    else:  # indented and without colour, so that neither a reader nor a script takes its "holds" for the verdict
        yield from fit_lines(["the properties:", *(f"  {line}" for line in report)])
