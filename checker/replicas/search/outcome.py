"""Runs the exhaustive search that suits a replica, confirms its findings, and turns them into a result."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from rich.text import Text

from precede.checker.core.bounds import ReplicaBounds
from precede.checker.core.external import NO_FAILURE
from precede.checker.core.job_result import ResultReport
from precede.checker.core.limits import Aborted, LimitMonitor, Limits
from precede.checker.core.result import RestrictionKind, Result
from precede.checker.core.trace import Trace
from precede.checker.programs import ProgramError
from precede.checker.programs.control import INCOMPLETE
from precede.checker.programs.failures import NONDETERMINISM_ADVICE, RESET_ADVICE
from precede.checker.render.check_report import result_lines
from precede.checker.render.run_report import counterexample_lines
from precede.checker.support.errors import ModelError
from precede.checker.support.portable import peak_memory
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import OUT_OF_MEMORY, Stopped
from precede.checker.support.verdicts import Verdict
from ..problem import ReplicaProblem
from .confirmation import confirm_finding
from .findings import Findings
from .sync import SyncSearch
from .updates import UpdateSearch
from .verdicts import judge_properties, list_notes, list_omissions


@dataclass(frozen=True)
class ReplicaResult(Result):
    """The result of checking replicas. `local_states` counts the histories that the program has answered."""

    @property
    def failure_codes(self) -> list[int]:
        """After a crash, the code of a program that fails."""
        has_crashed = any(p.name == NO_FAILURE and p.verdict == Verdict.VIOLATED for p in self.properties)
        return [ModelError.exit_code] if has_crashed else super().failure_codes

    def summarize(self) -> dict[str, Any]:
        """Return the JSON field `completed`, with the other bounds that grow."""
        assert isinstance(self.bounds, ReplicaBounds)
        return super().summarize() | {"processes": self.bounds.processes, "jumps": self.bounds.jumps}


@dataclass(frozen=True)
class ReplicaOutcome(ResultReport):
    """A result, with the `trace` of its first violation: usually a failure, or else the shortest counterexample.

    `other_traces` are the further violations that a random search has found. `variants` are those that probably repeat
    the cause of another, with labels such as "1.2" for the second run that shows violation 1.
    """

    result: ReplicaResult
    trace: Trace | None = None
    verbose: bool = False
    other_traces: tuple[Trace, ...] = ()
    variants: tuple[tuple[str, Trace], ...] = ()

    def lines(self) -> list[Text]:
        """Return the verdict, the counterexample if there is one, and what was covered."""
        run = counterexample_lines(self.trace, self.verbose) if self.trace else []
        shown = self.trace.violation.property if self.trace and self.trace.violation else None
        return result_lines(self.result, self.result.program or "", self.verbose, run=run, shown=shown)


@dataclass(frozen=True)
class Exploration:
    """What one exhaustive search has seen. `stopped` is None unless a limit, or an endless protocol, ended it."""

    problem: ReplicaProblem
    findings: Findings
    stopped: Stopped | None
    states: int  # the states that it has visited
    answered: int  # the distinct histories that the program has answered
    receipts: int  # those of them that end in the receipt of a packet
    seconds: float

    @property
    def size(self) -> tuple[int, int, int]:
        """The numbers of replicas, operations and jumps of clocks."""
        bounds = self.problem.bounds
        return bounds.processes, bounds.sends, bounds.jumps

    def covers(self, bounds: ReplicaBounds) -> bool:
        """Return whether this search had as many replicas and operations as the bounds."""
        return (self.problem.bounds.processes, self.problem.bounds.sends) == (bounds.processes, bounds.sends)


def check_replicas(problem: ReplicaProblem, on_progress: Callable[[Progress], None]) -> ReplicaOutcome:
    """Explore every run within exactly these bounds. Raises ProgramError or PropertyError."""
    return build_outcome(explore(problem, Limits(), on_progress))


def explore(problem: ReplicaProblem, limits: Limits, on_progress: Callable[[Progress], None] | None) -> Exploration:
    """Run the search that suits the replica. Raises ProgramError or PropertyError."""
    findings, replicas = Findings(problem.properties), problem.replicas
    with LimitMonitor(limits, on_progress) as monitor:
        search = (SyncSearch if problem.interface.sync else UpdateSearch)(problem, findings, monitor)
        try:
            search.run()
        except Aborted as aborted:
            monitor.record(aborted)
        except MemoryError:
            monitor.reason = OUT_OF_MEMORY
        monitor.finished = True
    counts = search.states, replicas.answered, replicas.receipts
    return Exploration(problem, findings, monitor.reason, *counts, monitor.seconds)


def build_outcome(exploration: Exploration) -> ReplicaOutcome:
    """Confirm the findings of a search, and return its verdicts. Raises ProgramError or PropertyError."""
    problem, findings, replicas = exploration.problem, exploration.findings, exploration.problem.replicas
    replicas.close()
    # `findings.best` has a run for each violated property. The search ended at runs of `findings.limit` steps, as after
    # a crash, so a longer counterexample may not be the shortest, and is left out.
    names = sorted(findings.best, key=lambda name: (name != NO_FAILURE, findings.length(name)))
    runs: dict[str, Trace] = {}
    for name in (name for name in names if findings.length(name) <= findings.limit):
        if (trace := confirm_finding(problem, name, findings.best[name])) is None:
            advice = f'{NONDETERMINISM_ADVICE}; {RESET_ADVICE}; and a "state" must be complete'
            raise ProgramError(f"a run that violated {name} does not do so in a new process: {advice}")
        runs[name] = trace
    stopped = exploration.stopped or _explain_early_end(problem, findings, runs)
    if stopped is None and not runs:
        replicas.recheck_isolation()
    # Remarks on what could not be controlled in the program may forbid a "holds"; see `programs.control`.
    doubts = sorted(remark.removeprefix(INCOMPLETE) for remark in replicas.remarks if remark.startswith(INCOMPLETE))
    if stopped is None and doubts:
        stopped = Stopped(doubts[0].partition(";")[0])
    result = ReplicaResult(
        engine="replicas", search="bfs", model=replicas.source.model, readings={}, bounds=problem.bounds,
        complete=stopped is None, stopped=stopped, properties=judge_properties(problem, runs, findings, stopped),
        distinct_states=exploration.states if problem.interface.sync else None, transitions=None, depth=None,
        local_states=exploration.answered, packets=None, pairs=exploration.receipts, seconds=exploration.seconds,
        peak_memory_bytes=peak_memory(), shortest=exploration.stopped is None, program=replicas.source.name,
        notes=tuple(list_notes(problem, findings, stopped is None)),
    )  # fmt: skip
    if replicas.refusals:
        result = result.with_restrictions(RestrictionKind.SCOPE, ["apart from declared refusals"])
    result = result.with_restrictions(RestrictionKind.COVERAGE, list_omissions(replicas))
    return ReplicaOutcome(result, next(iter(runs.values()), None))


def _explain_early_end(problem: ReplicaProblem, findings: Findings, runs: Mapping[str, Trace]) -> Stopped | None:
    """Return why the search has left out the runs that are longer than its counterexamples `runs`, if it has."""
    if findings.limit != max(map(findings.length, runs), default=None):
        return None
    if NO_FAILURE in runs:
        return Stopped("a replica has failed")
    return Stopped("every property is violated" if runs.keys() >= set(problem.properties) else "a violation was found")
