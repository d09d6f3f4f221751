"""Tests the properties of a theorem, proved or open, in the samples of `search.beyond`.

They share no code with symbolic execution, the theories or Z3, and so guard against a bug of the prover. For a property
that stays open, they often find the counterexample.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from precede.checker.core.bounds import MAX_FAULTS
from precede.checker.core.limits import Limits
from precede.checker.core.problem import Problem
from precede.checker.search.beyond.result import Samples
from precede.checker.search.beyond.sampling import Sampling
from precede.checker.support.errors import ModelError
from precede.checker.support.progress import counted
from precede.checker.support.signals import stop_listener
from precede.checker.support.stop_reason import raise_if_interrupted
from ..trusted.requirements import list_goals


class LongRuns:
    """The samplings of one proof attempt. `seconds_left` gives the time until its limit, or raises TimeoutError."""

    def __init__(self, effort: int, seconds_left: Callable[[], float | None]) -> None:
        self._effort, self._seconds_left = effort, seconds_left
        self._samplings: list[tuple[Problem, Sampling]] = []
        self.violating: list[Samples] = []
        """Those that have found a violation, each of another property."""

    @property
    def violated(self) -> list[str]:
        """The names of these properties."""
        return [samples.violated for samples in self.violating if samples.violated]

    def start(self, problem: Problem) -> Sampling:
        """Return a sampling that covers the problem's properties. A new one begins on a second processor."""
        for earlier, sampling in self._samplings:
            is_same = earlier.calls.model is problem.calls.model
            if is_same and set(list_goals(problem)) <= set(list_goals(earlier)) and not sampling.samples.has_failed:
                return sampling
        if problem.bounds.crashes:  # a theorem is about any number of them
            problem = replace(problem, bounds=replace(problem.bounds, crashes=MAX_FAULTS))
        self._samplings.append((problem, sampling := Sampling(problem, effort=self._effort)))
        stop_listener()  # an earlier query to Z3 has started it
        sampling.start_worker()
        return sampling

    def take(self, problem: Problem, on_text: Callable[[str], None], only_small: bool = False) -> Samples:
        """Return the samples of a problem, or `only_small` ones.

        Raises the errors of the model and the properties, also ModelError if it does not run with more processes.
        """
        samples = self.start(problem).take(Limits(seconds=self._seconds_left()), on_text, only_small)
        if samples.error:
            size = f", in a run with {trace.describe_size()}" if (trace := samples.failing_trace) else ""
            samples.error.args = (f"{samples.error}{size}",)
            raise samples.error
        if samples.violation:
            self.violating.append(samples)
        elif samples.stopped:
            raise_if_interrupted(samples.stopped)
            raise TimeoutError
        elif samples.refused_processes:
            raise ModelError(*samples.restrictions)
        return samples

    def close(self) -> None:
        """End the workers."""
        for _, sampling in self._samplings:
            sampling.close()


def format_long_runs(samples: Samples) -> Iterator[str]:
    """Yield the sizes of the runs, and what they have left untested."""
    yield samples.describe_coverage().removeprefix("also ")
    missing = "; ".join(f"{file}: {_format_ranges(lines)}" for file, lines in samples.list_unreached_lines().items())
    yield f"lines that never ran: {missing or 'none'}"


def _format_ranges(numbers: Sequence[int]) -> str:
    """Format ascending numbers such as 3, 4, 5, 9 as "3-5, 9"."""
    firsts = [number for number in numbers if number - 1 not in numbers]
    lasts = [number for number in numbers if number + 1 not in numbers]
    ranges = zip(firsts, lasts, strict=True)
    return ", ".join(str(first) if first == last else f"{first}-{last}" for first, last in ranges)


def long_runs_to_json(samples: Samples) -> dict[str, Any]:
    """Return the field `long_runs` of a theorem."""
    subject = samples.subject
    runs = [
        {
            "workload": f"plans around {counted(sample.size.mark, 'send')}" if sample.size.mark else "short plans",
            "processes": sample.size.processes, "messages": sample.sends, "steps": sample.steps,
            "backlog": sample.backlog, "stopped": sample.stopped, "crashes": sample.crashes,
            "violated": samples.violated if sample is samples.taken[-1] else None,
        }
        for sample in samples.taken
    ]  # fmt: skip
    return {
        "runs": runs,
        "constants_beyond": samples.list_unreached(),
        "sampled": subject.list_slow_properties(),
        "evaluated": dict(samples.evaluated),
        "never_ran": [{"file": file, "lines": lines} for file, lines in samples.list_unreached_lines().items()],
    }
