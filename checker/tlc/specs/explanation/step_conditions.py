"""Says which conditions a step has passed, with their values and the assignments from which these came.

The assignment that breaks an invariant is often right, and the mistake is in a condition that let it run.
"""

import re
from collections.abc import Iterable, Iterator

from ...traces.findings import CONDITIONS, Finding
from ...traces.tla_trace import TlaTrace
from ..syntax_tree import EXISTS, Level
from .actions import StepCondition
from .brief import abridge
from .marks import Marks, indent
from .origins import Origins, read_steps
from .passes import Printed
from .reader import read_findings

LABEL_TEST = re.compile(r'pc(\[.*\])? = "\w+"')
MAX_PAGE_LINES = 30


class StepConditions:
    """The conditions of the steps of a `trace`, from the print marks that the next-state action `printed` in them."""

    def __init__(self, marks: Marks, trace: TlaTrace, printed: Printed, origins: Origins) -> None:
        self._marks, self._trace, self._origins = marks, trace, origins
        self._reports = {number: step.conditions for number, step in read_steps(trace, printed).items()}

    def list_all(self) -> dict[int, list[Finding]]:
        """Return the lines for each step that has conditions."""
        steps = {step: abridge(self._read(step), MAX_PAGE_LINES, "condition") for step in self._reports}
        return {step: lines for step, lines in sorted(steps.items()) if lines}

    def describe(self, steps: Iterable[int]) -> Iterator[tuple[Finding, list[Finding]]]:
        """Yield a heading for each of these steps that has conditions, and those with their origins."""
        led_to: dict[int, int] = {}
        for step in filter(self._reports.__contains__, steps):
            led_to.setdefault(self._find_testing_step(step), step)
        for step, named in led_to.items():
            heading = CONDITIONS + self._origins.name_step(step)
            heading += f", which led to step {named}:" if step < named else ":"
            if lines := list(self._iter_with_origins(step)):
                yield Finding(outcome=heading), lines

    def _find_testing_step(self, named: int) -> int:
        """Return the step itself; but if it tests no variable other than `pc`, the last one of its process that did."""
        step = named
        while step in self._reports and not any(map(self._reads_data, self._reports[step])):
            step = self._find_earlier_step(step) or 0
        return step if step in self._reports else named

    def _find_earlier_step(self, step: int) -> int | None:
        """Return the step that set the label which a step tests."""
        tests = (self._read_condition(step, one) for one in self._reports[step] if self._is_label_test(one))
        steps = (line.step for lines in tests for line in lines if line.expression.startswith("pc"))
        return next(filter(None, steps), None)

    def _reads_data(self, condition: StepCondition) -> bool:
        node = condition.node
        parts = node.sets if node.level is Level.ACTION and node.builtin == EXISTS else [node]
        return not self._is_label_test(condition) and any(part.level > Level.CONSTANT for part in parts)

    def _is_label_test(self, condition: StepCondition) -> bool:
        return bool(LABEL_TEST.fullmatch(self._marks.companions.abridge(condition.node)))

    def _read(self, step: int) -> list[Finding]:
        """Return the lines of a step, without the test of its label that PlusCal's translator has added."""
        written = (
            one for one in self._reports[step] if not (self._is_label_test(one) and self._marks.is_translated(one.node))
        )
        return [line for condition in written for line in self._read_condition(step, condition)]

    def _read_condition(self, step: int, condition: StepCondition) -> list[Finding]:
        report, states = self._reports[step][condition], self._trace.states[: step + 1]
        return list(map(_to_past, read_findings(report, self._marks.reports.sites, states, Level.ACTION)))

    def _iter_with_origins(self, step: int) -> Iterator[Finding]:
        """Yield the lines of a step, and below each value the assignments to it that no line has cited yet."""
        cited: set[Finding] = set()
        for line in self._read(step):
            origins = self._origins.cite_last_assignments(line, step)
            # With its step, a value would be listed as one that the last state has.
            yield line._replace(step=None) if line.step else line
            yield from indent([one for one in origins if one not in cited], line.depth + 1)
            cited.update(origins)


def _to_past(line: Finding) -> Finding:
    verb, space, rest = line.outcome.partition(" ")
    past = {"is": "was", "contains": "contained", "does": "did"}.get(verb, verb)
    return line._replace(outcome=past + space + rest)
