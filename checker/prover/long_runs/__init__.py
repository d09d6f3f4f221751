"""Tests a proved theorem in long concrete runs, which share no code with symbolic execution, the theories or Z3."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import groupby
from typing import Any, NamedTuple

from precede.checker.core.loading.user_code import redirect_stdout_to_stderr
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.result import Counterexample, Schedule
from precede.checker.core.stuck_calls import poll_stuck_calls
from precede.checker.core.trace import Trace, record_trace
from precede.checker.support.errors import ConfigurationError, ModelError, PropertyError
from precede.checker.support.progress import counted
from .model_code import LineCoverage, ModelCode
from .monitor import MAX_PAST, Violation, reads_past
from .simulator import Simulator
from .workloads import Workload, plan_workloads

MAX_TRACE, MAX_SEMANTIC_TRACE = 300, 20
"""The maximum length of a recorded counterexample. A trace stores explicit causal pasts, which are expensive."""
CALL_GRACE_SECONDS = 10.0
"""Processor time that one call may take beyond the limit of its whole run, so that a slow step is still checked."""
STUCK_CALL = "a call did not return"


class RunSize(NamedTuple):
    """The size that one run reached. `backlog` is the most packets on one channel; `stopped`, why it ended early."""

    workload: str
    processes: int
    messages: int
    steps: int
    backlog: int
    stopped: str | None

    def __str__(self) -> str:
        return f"{self.processes} processes, {counted(self.messages, 'message')}, {counted(self.steps, 'step')}"


@dataclass
class LongRuns:
    """The result of `run_long`. A `violation` is at the end of the last run, whose events are in `schedule`. `sampled`
    names the properties checked at only some steps, `never_ran` has the uncovered lines by file, and `constants_beyond`
    the model's integer constants that no run's message count exceeded."""

    runs: list[RunSize] = field(default_factory=list)
    constants_beyond: list[int] = field(default_factory=list)
    sampled: list[str] = field(default_factory=list)
    never_ran: dict[str, list[int]] = field(default_factory=dict)
    violation: Violation | None = None
    schedule: Schedule = ()

    @property
    def has_stuck_call(self) -> bool:
        """Whether some run ended in a call of the user's code that did not return."""
        return any(run.stopped == STUCK_CALL for run in self.runs)

    def lines(self) -> Iterator[str]:
        """Yield the bounds of the runs, and what they left untested."""
        for run in self.runs:
            cut = f"; cut short: {run.stopped}" if run.stopped else ""
            yield f"{run.workload}: {run}, up to {run.backlog:,} on one channel{cut}"
        if self.sampled:
            yield f"checked at a sample of the steps, up to message {MAX_PAST:,}: {', '.join(self.sampled)}"
        if self.constants_beyond:
            yield f"constants that no run reached: {', '.join(map(str, self.constants_beyond))}"
        missing = "; ".join(f"{file}: {_format_ranges(lines)}" for file, lines in self.never_ran.items())
        yield f"lines that never ran: {missing or 'none'}"

    def as_json(self) -> dict[str, Any]:
        """Return the field `long_runs` of a theorem."""
        return {
            "runs": [run._asdict() for run in self.runs],
            "constants_beyond": self.constants_beyond,
            "sampled": self.sampled,
            "never_ran": [{"file": file, "lines": lines} for file, lines in self.never_ran.items()],
        }

    def record_trace(self, calls: ModelCalls) -> Trace | None:
        """Return the counterexample as a trace, or None if there is none or it exceeds the limits of traces."""
        if self.violation and len(self.schedule) <= (MAX_SEMANTIC_TRACE if calls.model.semantic else MAX_TRACE):
            run, name = self.runs[-1], property_name(self.violation.item)
            with suppress(ConfigurationError):
                bounds = replace(calls.bounds, processes=run.processes, sends=run.messages, sends_per_process=None)
                witness, larger = Counterexample(self.schedule, str(self.violation)), ModelCalls(calls.loaded, bounds)
                source = "precede prove"
                return record_trace(larger, bounds, self.schedule, property=name, witness=witness, source=source)
        return None


def run_long(
    calls: ModelCalls, properties: Sequence[str | UserProperty], effort: float = 1,
    on_progress: Callable[[str], None] = lambda text: None,
) -> LongRuns:  # fmt: skip
    """Check provable properties in long runs, under the load and the channel of `calls`, up to the first violation.

    `effort` multiplies the processor time that a run may take. `on_progress` may raise to stop the work. Raises
    ModelError or PropertyError if the user's code raises.
    """
    code = ModelCode([calls.model])
    functions = [item.function for item in properties if not isinstance(item, str)]
    constants, coverage = ModelCode([calls.model, *functions]).constants, LineCoverage(code.functions)
    result = LongRuns(sampled=[property_name(item) for item in properties if reads_past(item)])
    for workload in plan_workloads(constants):
        with redirect_stdout_to_stderr(), coverage.record():
            _execute(workload._replace(seconds=workload.seconds * effort), calls, properties, on_progress, result)
        if result.violation:
            break
    result.constants_beyond = sorted(c for c in constants if all(c >= run.messages for run in result.runs))
    result.never_ran = coverage.missed_lines()
    return result


class _OverBudget(Exception):
    """A run has used up its processor time. The message is the reason that the result gives."""


def _execute(
    workload: Workload, calls: ModelCalls, properties: Sequence[str | UserProperty], on_progress: Callable[[str], None],
    result: LongRuns,
) -> None:  # fmt: skip
    """Execute one run, and add it to the result."""
    started, stopped = time.thread_time(), None

    def size() -> RunSize:
        messages = len(run.monitor.messages)
        return RunSize(workload.name, workload.processes, messages, len(run.schedule), run.backlog, stopped)

    def poll() -> None:
        on_progress(f"long run, {workload.name}: {size()}")
        if time.thread_time() - started > 3 * workload.seconds:
            raise _OverBudget("time budget")

    def poll_call(seconds: float) -> None:
        if seconds > 3 * workload.seconds + CALL_GRACE_SECONDS:
            raise _OverBudget(STUCK_CALL)

    run = Simulator(calls, workload.processes, properties, poll)
    try:
        with poll_stuck_calls(poll_call):
            run.start()
            for sender, dests in workload.sends(run):
                if not run.send(sender, dests):
                    stopped = "the model refused sends"
                if time.thread_time() - started > workload.seconds:
                    stopped = "time budget"
                    break
            if not run.drain():
                stopped = "messages stayed undelivered"
            run.check_pasts()
    except _OverBudget as reason:
        stopped = str(reason)
    except Violation as violation:
        result.violation, result.schedule = violation, tuple(run.schedule)
    except (ModelError, PropertyError) as error:
        raise type(error)(f"{error}, in a long run of {size()}") from error
    result.runs.append(size())


def _format_ranges(numbers: Sequence[int]) -> str:
    ranges = ([n for _, n in part] for _, part in groupby(enumerate(numbers), lambda pair: pair[1] - pair[0]))
    return ", ".join(f"{part[0]}-{part[-1]}" if len(part) > 1 else str(part[0]) for part in ranges)
