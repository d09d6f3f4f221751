"""The result of `precede prove MODEL`, as the command line and the Python API receive it.

A `ProofFindings` (findings.py) holds the findings of a proof attempt and documents each field. `Outcome` adds the two
forms that the result of every precede command has: text for the terminal, and a JSON document.
"""

from collections.abc import Iterator
from typing import Any

from rich.text import Text

from precede.checker.core.job_result import JobResult
from precede.checker.support.formats import SIZED_THEOREM, THEOREM
from ..trusted.symexec.errors import Unsupported
from .findings import ProofFindings
from .long_runs import long_runs_to_json
from .report import format_report, list_restrictions
from .rule.result import RuleResult


class Outcome(ProofFindings, JobResult):
    """The result of a proof attempt; `formats.THEOREM` describes each field of its JSON form."""

    verbose = False
    """Whether the text has the whole invariant, what the proof trusts, and the long runs."""
    rule: RuleResult | None = None
    """What is known about the delivery rule of a model with a buffer that is not proved."""
    accepts_rule = False
    """Whether a proved rule with which the model agrees counts as success (--rule)."""

    @property
    def is_accepted(self) -> bool:
        """With `accepts_rule`: whether the rule covers all that is not proved."""
        is_covered = self.accepts_rule and self.rule and self.rule.covers(self)
        return bool(is_covered and not self.stopped and not self.has_undeclared_size)

    def count_proved(self) -> tuple[int, int]:
        """Return how many properties are proved of the model, and of its delivery rule."""
        rule = self.rule.proof if self.rule else None
        return len(self.proved), 0 if rule is None else len(rule.proved)

    def lines(self) -> Iterator[str | Text]:
        """Yield the report for the terminal."""
        yield from filter(None, [self.hint])
        yield from format_report(self, self.verbose, self.rule)

    def as_json(self) -> dict[str, Any]:
        """Return the versioned JSON object of `precede prove MODEL --json`."""
        loaded = self.question.calls.loaded  # the model, with its parameters and its readings of ambiguous steps
        obstacles = [self.outside, *self.outside.others] if self.outside else []
        # A reader of THEOREM takes whatever is proved in it for any number of processes.
        is_sized = self.question.size and any(self.count_proved())
        return (SIZED_THEOREM if is_sized else THEOREM).document(
            model=loaded.name,
            readings=loaded.readings,
            settings={name: _setting_json(value) for name, value in loaded.settings.items()},
            bounds=self.question.bounds.as_json(),
            size=self.question.size,
            verdict=self.verdict,
            exit_code=self.exit_code,
            stopped=self.stopped,
            warnings=self.warnings,
            restrictions=list_restrictions(self if self.rule is None or self.rule.proof is None else self.rule.proof),
            sending=self.sending and self.sending._asdict(),
            properties=self._properties_json(),
            # A conjunct's holder is its subject: a process, a packet or the whole system.
            invariant=[{"about": conjunct.holder, "text": conjunct.text} for conjunct in self.invariant],
            formulas=self.formulas and self.formulas.as_json(),
            failure=self.failure and self.failure.as_json(),
            remedy=self.remedy and self.remedy.as_json(),
            rule=self.rule and self.rule.as_json(),
            lost=[  # the candidates for the invariant that some step does not preserve
                {"text": conjunct.text, "step": failed.step, **_location_json(failed.place)}
                for conjunct, failed in self.lost.items()
            ],
            # The first piece of code that cannot be translated, and then all of them.
            outside=self.outside and _obstacle_json(self.outside),
            obstacles=[_obstacle_json(one) | {"curable": one.is_curable} for one in obstacles],
            trace_length=self.trace_length,
            explanation=self.explanation,
            hypotheses=self.hypotheses,
            long_runs=self.long_runs and long_runs_to_json(self.long_runs),
            uncompared_branches=[_location_json(location) for location in self.uncompared],
            on_paper=self.on_paper,  # the steps of the proof that Z3 does not check
            global_states=self.global_states,
            seeds=self.seeds,
            conditions=self.conditions,
            hard=self.hard,  # how many conditions made Z3 hit a resource limit with some seed
            calls=self.calls,
            values=self.values,
            explored=self.explored,
            seconds=round(self.seconds, 3),
        )

    def _properties_json(self) -> dict[str, dict[str, Any]]:
        """Return the result for each property, by its name."""
        return {
            name: {
                "verdict": verdict,
                "reason": self.why_unproved(name),
                "evaluated": self.evaluated[name],
                "skipped": 0,
            }
            for name, verdict in self.verdicts.items()
        }


def _setting_json(value: Any) -> int | list[list[int]]:
    """Convert the value of a parameter, which is a number or a list of sets of processes."""
    if isinstance(value, int):
        return value
    return [sorted(processes) for processes in value]


def _obstacle_json(error: Unsupported) -> dict[str, Any]:
    """Describe code that the prover cannot translate: what it is, what to write instead, and where it stands."""
    return {"what": error.what, "instead": error.instead, **_location_json(error.place)}


def _location_json(location: tuple[str, int] | None) -> dict[str, Any]:
    return dict(zip(("file", "line"), location or (None, None), strict=True))
