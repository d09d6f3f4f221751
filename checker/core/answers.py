"""The answers to `--possible`, for models and for TLA+ specifications, and the verdict that they lead to.

A question of `--possible` asks whether a function or a formula is true in some run. A search for a violation of its
negation answers it, and the counterexample of that search is an *example run*.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Literal

from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict, combine_verdicts, worst_exit_code
from .job_result import Judgement


@dataclass(frozen=True)
class Answer(Judgement):
    """What a search of the `runs`, as in "runs of 3 processes ...", says about the question `name`.

    An example run has so many `steps`, and is the `trace` if it could be recorded. Without one, `stopped` says why the
    search has not covered all runs, if it has not. `runs` is None if it has not begun.
    """

    name: str
    runs: str | None
    steps: int | None = None
    is_shortest: bool = False
    trace: Any = None
    stopped: str | None = None
    is_doubted: bool = False
    """Whether the search has found a run, which `stopped` calls into doubt."""

    @property
    def word(self) -> Literal["possible", "never", "incomplete"]:
        """The answer in one word."""
        if self.steps is not None:
            return "possible"
        return "incomplete" if self.stopped else "never"

    @property
    def verdict(self) -> Verdict:
        """The verdict that this answer alone would give. "Never" counts as a violation."""
        return {"possible": Verdict.HOLDS, "never": Verdict.VIOLATED, "incomplete": Verdict.INCOMPLETE}[self.word]

    @property
    def sentence(self) -> str:
        """The answer with its bound."""
        if self.steps is not None:
            run = "a shortest such run" if self.is_shortest else "the run that was found"
            return f"possible: {self.name}; {run} has {counted(self.steps, 'step')}; in {self.runs}"
        if self.runs is None:
            return f"incomplete: {self.stopped}; no run was searched for {self.name}"
        if self.is_doubted:
            return f"incomplete: {self.name} may be true in {self.runs}: {self.stopped}"
        if self.stopped:
            return f"incomplete: {self.stopped}; {self.name} was not true so far in {self.runs}"
        return f"never within this bound: {self.name} is true in none of the {self.runs}"


def decide_verdict(verdict: str, answers: Sequence[Answer]) -> Verdict:
    """Return the verdict of a check with these answers, given that on its properties."""
    return combine_verdicts([verdict, *(answer.verdict for answer in answers)])


def decide_exit_code(exit_code: int, answers: Sequence[Answer]) -> int:
    """Return the exit code of a check with these answers, given that for its properties."""
    return worst_exit_code([exit_code, *(answer.exit_code for answer in answers)])


def find_example(answers: Sequence[Answer]) -> Any:
    """Return the first example run as a trace; None if there is none."""
    return next((answer.trace for answer in answers if answer.trace is not None), None)


def add_answers(document: dict[str, Any], answers: Sequence[Answer]) -> dict[str, Any]:
    """Return the JSON of a check with the field `possible`, and with the verdict that includes the answers."""
    possible = {
        answer.name: {"answer": answer.word, "trace_length": answer.steps, "shortest": answer.is_shortest}
        for answer in answers
    }
    verdict = (
        document["verdict"] if document["verdict"] == Verdict.ERROR else decide_verdict(document["verdict"], answers)
    )
    changed = {"verdict": verdict, "exit_code": decide_exit_code(document["exit_code"], answers), "possible": possible}
    if stopped := next((answer.stopped for answer in answers if answer.word == "incomplete"), None):
        changed["stopped"] = document["stopped"] or stopped
        changed |= {"complete": False} if "complete" in document else {}
    return document | changed
