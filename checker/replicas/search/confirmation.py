"""Executes a violating run again in a new process, and explains it. Only what fails again is reported.

The searches reuse processes and cache replies, so a violation could come from state that leaked between runs.
"""

from collections.abc import Iterator
from dataclasses import replace

from precede.checker.core.external import NO_FAILURE, excerpt
from precede.checker.core.limits import LimitMonitor
from precede.checker.core.trace import Trace, Violation
from precede.checker.programs import ProgramError
from precede.checker.programs.control import explain_shared_draw
from precede.checker.programs.protocol import JUMP_NAMES
from ..execution import Execution, ImpossibleMove
from ..histories import History
from ..instances import Replicas
from ..invariants import CONVERGENCE, LOCAL_EFFECT, STABLE_RELOAD, ReplicaStep, describe_difference
from ..problem import ReplicaProblem
from ..protocol import RELOAD_LINE, operation_line_with
from .counterexamples import Counterexample, Counterexamples, Likeness, describe_features
from .findings import Finding
from .run_monitor import Failure

MAX_SHOWN_VIEW = 600
"""The most characters of a view in an explanation."""


def confirm_finding(problem: ReplicaProblem, name: str, finding: Finding) -> Trace | None:
    """Return the trace of a finding; None if it does not violate the property `name` again. Raises ProgramError."""
    with Replicas(problem.replicas.source, problem.bounds.processes) as replicas:
        if name == NO_FAILURE and (history := _predict_history(replicas, finding)):
            replicas.answer_failing(history)
        run = Execution(replicas, problem.bounds)
        try:
            for move in finding.moves:
                run.apply(move)
        except ImpossibleMove:
            return None
    violation = _explain(problem, name, finding, [run.histories[me] for me in finding.replicas or run.histories])
    if violation is None:
        return None
    if (shared := explain_shared_draw(replicas.remarks)) and len({move.replica for move in finding.moves}) > 1:
        raise ProgramError(f"{replicas.source.name}: a run violates {name}, but {shared}")
    explanation = violation.explanation
    for number, move in enumerate(finding.moves, 1):
        if move.jump:
            explanation += f"; before step {number} the clock of replica {move.replica} jumps {JUMP_NAMES[move.jump]}"
    last = run.steps[-1].process if run.steps else None
    violation = replace(violation, explanation=explanation, process=last if last in finding.replicas else None)
    return run.build_trace(violation, finding.replicas if name == CONVERGENCE else ())


def _predict_history(replicas: Replicas, finding: Finding) -> History | None:
    """Return the history of a random run in which one replica acts alone, so that no input depends on a reply."""
    moves = finding.moves
    is_local = all(move.kind == "reload" or (move.kind == "operation" and move.value is not None) for move in moves)
    if not is_local or len({move.replica for move in moves}) != 1:
        return None
    history = replicas.roots[moves[0].replica - 1]
    for move in moves:
        line = operation_line_with(str(move.what), move.value or "", move.choices)
        history = history.after(RELOAD_LINE if move.kind == "reload" else line, move.jump)
    return history


def _explain(problem: ReplicaProblem, name: str, finding: Finding, ends: list[History]) -> Violation | None:
    """Explain how the replicas with the histories `ends` violate a property; None if they do not."""
    last = ends[-1]
    if name == NO_FAILURE:
        error = last.reply.error
        return None if error is None else Violation(name, f"replica {last.me} fails: {error}", replica_error=error)
    if any(end.reply.error is not None for end in ends):
        return None
    if name == CONVERGENCE:
        premise = f"replicas {ends[0].me} and {last.me} have the same updates"
        premise = "nothing is in transit" if problem.interface.sync else premise
        difference = describe_difference([end.reply.view for end in ends], [f"at replica {end.me}" for end in ends])
        return Violation(name, f"{premise}, but {difference}") if difference else None
    if name == STABLE_RELOAD:
        difference = _describe_last_step(last)
        explanation = f"a reload changes the view of replica {last.me}: {difference}"
        return Violation(name, explanation) if difference else None
    if name == LOCAL_EFFECT:
        if last.reply.expected is None:
            return None
        difference = describe_difference((last.reply.view, last.reply.expected), ("after it", "on plain data"))
        explanation = f"{ReplicaStep.from_history(last).name} has a wrong effect at replica {last.me}: {difference}"
        return Violation(name, explanation, about_last_step=True)
    return _explain_invariant(problem, name, finding, ends)


def _explain_invariant(problem: ReplicaProblem, name: str, finding: Finding, ends: list[History]) -> Violation | None:
    """Like `_explain`, for a user's invariant: of all views, of a view and its operations, of a view, or of a step."""
    last, views = ends[-1], tuple(end.reply.view for end in ends)
    invariant = next(one for one in problem.invariants if one.name == name)
    shown = excerpt(", ".join(views), MAX_SHOWN_VIEW)
    if invariant.is_global:
        return None if invariant.holds_for(views) else Violation(name, f"{name} is false for the views {shown}")
    on_view = f"{name} is false for the view of replica {last.me}, {shown}"
    if invariant.sees_operations:
        operations = ", ".join(f"{step.name} of replica {step.replica}" for step in finding.operations) or "none"
        holds = invariant.holds_with(last.reply.view, finding.operations)
        explanation = f"{on_view}, and its operations: {excerpt(operations, MAX_SHOWN_VIEW)}"
        return None if holds else Violation(name, explanation)
    if invariant.holds_after(last):
        return None
    # A function with one parameter is about the view alone; any other is about the step that led to it.
    if len(invariant.roles) == 1 or last.parent is None:
        return Violation(name, on_view)
    difference = _describe_last_step(last) or f"the view stays {shown}"
    explanation = f"{name} is false for the last step of replica {last.me}: {difference}"
    return Violation(name, explanation, about_last_step=True)


def _describe_last_step(history: History) -> str:
    """Say what the last input has changed in the view; "" if nothing."""
    before = history.parent or history
    return describe_difference((before.reply.view, history.reply.view), ("before it", "after it"))


class Confirmer:
    """Confirms failures. `found` has the counterexamples that the search has kept."""

    def __init__(self, problem: ReplicaProblem, found: Counterexamples) -> None:
        self._problem, self._found = problem, found
        self.unconfirmed: list[Failure] = []  # a new process did not fail
        self.nondeterministic: dict[Likeness, Failure] = {}  # it answered differently; one for each `identify`

    def confirm(self, failure: Failure, monitor: LimitMonitor) -> Counterexample | ProgramError | None:
        """Return the counterexample; the error if the replies vary; None if the failure does not recur."""
        monitor.finished = True  # so that the time limit does not break off the confirmation
        outcome: Counterexample | ProgramError | None
        try:
            outcome = confirm_failure(self._problem, failure)
        except ProgramError as error:
            if not error.is_nondeterministic:
                raise
            outcome = error
            self.nondeterministic.setdefault(self._found.identify(failure), failure)
        if outcome is None:
            self.unconfirmed.append(failure)
        monitor.finished = False
        return outcome

    def describe_nondeterministic(self) -> Iterator[str]:
        """Yield a note for each kind of violation that has no report, since the replies of its run vary."""
        for key, failure in self.nondeterministic.items():
            if not self._found.list_alike(key):
                name = f"{failure.name} ({excerpt(failure.error, 80)})" if failure.error else failure.name
                yield (
                    f"a violation of {name}{describe_features(failure.features)}, "
                    "could not be confirmed, and has no trace: the replica answered differently to the same inputs"
                )


def confirm_failure(problem: ReplicaProblem, failure: Failure) -> Counterexample | None:
    """Repeat a failure in a new process, within the smallest bounds; None if it does not recur. Raises ProgramError."""
    bounds, kinds = problem.bounds, [move.kind for move in failure.finding.moves]
    operations = [move for move in failure.finding.moves if move.kind == "operation"]
    used = {move.what for move in operations}
    writers = max((move.replica for move in operations), default=1)
    names = tuple(name for name in problem.interface.operations if name in (used or bounds.operations))
    jumps = len([move for move in failure.finding.moves if move.jump])
    bounds = replace(
        bounds, processes=failure.plan.processes, sends=max(len(operations), 1), sends_per_process=None,
        writers=writers, operations=names, jumps=jumps,
        reloads=kinds.count("reload"), duplicates=kinds.count("duplicate"), losses=kinds.count("lose"),
    )  # fmt: skip
    trace = confirm_finding(replace(problem, bounds=bounds), failure.name, failure.finding)
    return None if trace is None else Counterexample(failure.name, trace, failure.features, failure)
