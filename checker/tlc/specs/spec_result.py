"""The result of TLC on a user's specification: the verdict, the counts and the counterexample."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from rich.text import Text

from precede.checker.core.job_result import JobResult
from precede.checker.core.trace.values import printable
from precede.checker.render.report import STYLES, fit_lines
from precede.checker.support.errors import STUCK, UNFAIR_CYCLE, VIOLATED, ModelError
from precede.checker.support.formats import TLC_SPEC
from precede.checker.support.progress import counted, join_with_and
from precede.checker.support.verdicts import Verdict
from ..common.coverage import ActionCount, format_action_counts
from ..common.output import Reported
from ..common.process import UNLIMITED_WALKS, Simulation
from ..traces.findings import MAX_NAME, Finding, shorten
from ..traces.tla_trace import Failure, TlaTrace
from ..traces.trace_text import counterexample_lines, postcondition_lines

MAX_PRINTED_LINES = 100
MAX_LISTED_VIOLATIONS = 20
MAY_END = "if runs are meant to end, give --no-deadlock, or write CHECK_DEADLOCK FALSE"


class Remarks(NamedTuple):
    """What the specification has printed, and the notes. It is also the `report` of an error before the search."""

    printed: Sequence[str]
    printed_lines: int
    warnings: Sequence[str]
    exit_code: int = 0
    trace: None = None

    def lines(self) -> list[Text]:
        """Return both parts, each after an empty line."""
        lines, shown = [], self.printed[:MAX_PRINTED_LINES]
        if shown:
            lines += [Text(), Text("printed by the specification"), *fit_lines(f"  {printable(s)}" for s in shown)]
        if self.printed_lines > len(shown):
            lines.append(Text(f"  and {self.printed_lines - len(shown):,} more lines; -userFile FILE writes them all"))
        notes = fit_lines(f"note: {printable(warning)}" for warning in self.warnings if warning != MAY_END)
        return [*lines, Text(), *notes] if notes else lines


def format_verdict(verdict: Verdict, summary: str) -> list[Text]:
    """Return the first lines of a result."""
    line = Text.assemble((verdict, STYLES.get(verdict, "bold red")), f": {printable(summary)}")
    return [line] if verdict is Verdict.ERROR else fit_lines([line])


@dataclass(frozen=True, repr=False, eq=False, kw_only=True)
class SpecResult(JobResult):
    """What TLC found in a specification. It is true if it `holds`; as a string it is the output of the command.

    `generated_states` and `depth` are TLC's own numbers, which count the initial states. A count that TLC did not
    report is None, and a stopped run has the last reported ones. `printed` holds the first lines from Print and PrintT.

    The fields up to `simulation` say what was checked; `jar` and `version` identify the TLC. `failure` is the violation
    or the evaluation error, `trace` its counterexample, and `stopped` the reason for an incomplete result.
    """

    spec: Path
    config: Path | None
    jar: Path
    version: str
    workers: int
    invariants: tuple[str, ...]
    properties: tuple[str, ...]
    constraints: tuple[str, ...]
    checks_deadlock: bool
    has_behaviours: bool
    """False for a module that has only assumptions."""
    simulation: Simulation | None
    failure: Failure | None
    stopped: str | None
    trace: TlaTrace | None
    distinct_states: int | None
    generated_states: int | None
    initial_states: int | None
    depth: int | None
    queue: int | None
    """The number of states that were found and not yet explored."""
    coverage: tuple[ActionCount, ...] | None
    printed: tuple[str, ...]
    printed_lines: int
    warnings: tuple[str, ...]
    seconds: float
    error_code: int = ModelError.exit_code
    """The exit code if the failure is an evaluation error."""
    evaluated: Mapping[str, int] = field(default_factory=dict)
    """For each formula, the states or steps on which it could have failed; counted only after a complete search."""
    scopes: Mapping[str, str] = field(default_factory=dict)
    """A remark for each property with a state predicate, on where that was checked."""
    view: str | None = None
    symmetry: str | None = None
    """The name after SYMMETRY in the configuration, as `view` is that after VIEW."""
    caveats: tuple[str, ...] = ()
    """The clauses that qualify the verdict, such as an assumption about the VIEW."""
    violations: tuple[Reported, ...] = ()
    """The first 1,000 of the `violation_count` violations that TLC has reported; several with -continue."""
    violation_count: int = 0
    holds_in_part: bool = False
    """Whether the verdict is "incomplete" only because some formulas have the count 0 in `evaluated`."""
    is_overruled: bool = False
    """Whether TLC has reported a violation that cannot be trusted."""
    verbose: bool = False
    """Whether the text has the whole explanation, and not only its reason."""
    tlc_code: int | None = None
    """With --drop-in, the exit code in TLC's numbering, which replaces that of the verdict."""
    announced: str | None = None
    """The summary of the violation, if the command has printed it already. The text then leaves it out."""
    trace_file: str | None = None
    """The file to which the command writes the trace."""
    false_parts: tuple[Finding, ...] = ()
    """Why a postcondition is false, if there is no `trace`."""

    @property
    def verdict(self) -> Verdict:
        """`holds`, `violated`, `incomplete`, or `error` if TLC could not evaluate an expression."""
        if self.failure is not None:
            return Verdict.ERROR if self.failure.kind == "error" else Verdict.VIOLATED
        return Verdict.INCOMPLETE if self.stopped else Verdict.HOLDS

    @property
    def holds(self) -> bool:
        """Whether TLC explored all states and found no violation."""
        return self.verdict is Verdict.HOLDS

    @property
    def transitions(self) -> int | None:
        """The generated states without the initial ones."""
        return None if self.generated_states is None else max(0, self.generated_states - (self.initial_states or 1))

    @property
    def failure_codes(self) -> list[int]:
        """11 for a deadlock, 12 for a violation of safety, 13 for one of liveness, and 75 or 76 for an error."""
        codes = {"deadlock": STUCK, "liveness": UNFAIR_CYCLE, "error": self.error_code}
        return [codes.get(self.failure.kind, VIOLATED)] if self.failure else []

    @property
    def exit_code(self) -> int:
        """The code of the verdict; with --drop-in, TLC's own."""
        return super().exit_code if self.tlc_code is None else self.tlc_code

    def lines(self) -> list[Text]:
        """Return the verdict and the counts, then the counterexample, coverage, printed values and warnings."""
        summary = "; ".join([self._summary(), *self.caveats, *(one for one in self.warnings if one == MAY_END)])
        lines = [] if summary == self.announced else format_verdict(self.verdict, summary)
        lines += fit_lines([printable(self._describe_search())])
        if self.trace is not None:
            lines += counterexample_lines(self.trace, self.verbose, self.trace_file)
        elif self.false_parts:
            lines += postcondition_lines(self.false_parts, self.verbose)
        if self.violation_count > 1 or (self.violations and self.verdict is Verdict.ERROR):
            lines += [Text(), *fit_lines(map(printable, self._list_violations()))]
        if self.coverage is not None:
            lines += [Text(), *format_action_counts(self.coverage, self.spec.name, self.holds)]
        return [*lines, *Remarks(self.printed, self.printed_lines, self.warnings).lines()]

    def _list_violations(self) -> list[str]:
        """Return a line for each violation. Of many, the first of each formula is always among them."""
        lines, titles = [], set()
        for number, one in enumerate(self.violations, 1):
            title = Failure(one.kind, one.name).title
            if number <= MAX_LISTED_VIOLATIONS or title not in titles:
                state = shorten(one.state, MAX_NAME)
                where = f" after {counted(one.steps, 'step')}, with {state}" if state else ""
                lines.append(f"  {number}. {title}{where}")
            titles.add(title)
        if rest := self.violation_count - len(lines):
            lines.append(f"  and {rest:,} more; --json has the first {len(self.violations):,}")
        return [f"TLC reported {counted(self.violation_count, 'violation')}", *lines]

    def _summary(self) -> str:
        if self.failure is not None:
            kind, name, location = self.failure
            if kind == "error":
                return f"{location}: {name}"
            details = [] if self.trace else [location, name if kind == "assertion" else ""]
            return ", ".join(filter(None, [self.failure.title, *details]))
        names = [name for name, count in self.evaluated.items() if count]
        checked = [f"{name} ({self.scopes[name]})" if name in self.scopes else name for name in names]
        within = f", within the constraint {join_with_and(self.constraints)}" if self.constraints else ""
        if self.holds_in_part:
            return f"{self.stopped}. What was checked holds: {join_with_and(checked)}{within}"
        if self.stopped:
            is_final = self._is_explored or self.is_overruled
            return self.stopped if is_final else f"{self.stopped}; no violation was found so far"
        if not self.has_behaviours:
            return "the assumptions; the configuration names no behaviour to explore"
        return join_with_and(checked) + within

    @property
    def _is_explored(self) -> bool:
        """Whether the search reached its end."""
        return self.queue == 0 and self.simulation is None

    def _describe_search(self) -> str:
        figures = []
        if self.simulation is not None:
            walks, depth, seed = self.simulation
            number = "random walks" if walks == UNLIMITED_WALKS else f"up to {counted(walks, 'random walk')}"
            figures.append(f"{number} of depth {depth:,}, seed {seed}")
        elif self.distinct_states is not None and self.has_behaviours:
            states = counted(self.distinct_states, "distinct state")
            figures.append(f"at least {states}" if self.stopped and not self._is_explored else states)
        if self.generated_states is not None and self.has_behaviours:
            figures.append(f"{self.generated_states:,} generated")
        if self.depth and self.has_behaviours:
            figures.append(f"depth {self.depth:,}")
        files = f"{self.spec.name} with {self.config.name}" if self.config else self.spec.name
        return f"{self.version}, on {files}: {', '.join([*figures, f'{self.seconds:.1f} s'])}"

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`."""
        why: Sequence[Finding]
        reason: Sequence[Finding]
        if self.trace:
            why, reason = self.trace.why, self.trace.reason
        else:  # a false postcondition can be explained without a run
            why = reason = self.false_parts
        coverage = None if self.coverage is None else [count._asdict() for count in self.coverage]
        return TLC_SPEC.document(
            spec=str(self.spec),
            config=self.config and str(self.config),
            jar=str(self.jar),
            tlc=self.version,
            workers=self.workers,
            invariants=list(self.invariants),
            properties=list(self.properties),
            constraints=list(self.constraints),
            view=self.view,
            symmetry=self.symmetry,
            caveats=list(self.caveats),
            restrictions=list(self.caveats),
            checks_deadlock=self.checks_deadlock,
            simulation=self.simulation and self.simulation._asdict(),
            verdict=self.verdict,
            exit_code=self.exit_code,
            complete=self.holds,
            stopped=self.stopped,
            evaluated=dict(self.evaluated),
            violation=self.failure and self.failure._asdict(),
            violations=[asdict(violation) for violation in self.violations],
            violation_count=self.violation_count,
            why=[finding._asdict() for finding in why],
            reason=[finding._asdict() for finding in reason],
            trace_length=self.trace and len(self.trace.actions),
            loop=self.trace and self.trace.loop,
            distinct_states=self.distinct_states,
            generated_states=self.generated_states,
            transitions=self.transitions,
            depth=self.depth,
            queue=self.queue,
            coverage=coverage,
            printed=list(self.printed),
            warnings=list(self.warnings),
            seconds=round(self.seconds, 3),
        )
