"""The verdict on each property after a search of replicas, and the notes on what that verdict covers.

A property that no run has put to the test is "incomplete".
"""

from collections.abc import Iterator, Mapping

from precede.checker.core.external import NO_FAILURE
from precede.checker.core.result import Counterexample, PropertyResult
from precede.checker.core.trace import Trace
from precede.checker.core.vacuity import Evidence, apply_evidence
from precede.checker.programs.control import CLOCK, CONTROLLED, NOTE, WARNING
from precede.checker.support.progress import join_with_and
from precede.checker.support.verdicts import Verdict
from ..instances import Replicas
from ..invariants import LOCAL_EFFECT, STABLE_RELOAD
from ..problem import ReplicaProblem
from .findings import Findings

MAX_SHOWN_REFUSALS = 3


def judge_properties(
    problem: ReplicaProblem, runs: Mapping[str, Trace], findings: Findings, stopped: str | None
) -> tuple[PropertyResult, ...]:
    """Return the verdict on each property. `runs` has the counterexamples, by the name of their property."""
    results = []
    for name in (*problem.properties, NO_FAILURE):
        result = PropertyResult(name, Verdict.HOLDS if stopped is None else Verdict.INCOMPLETE)
        if name in runs and (violation := runs[name].violation):
            witness = Counterexample(runs[name].schedule, violation.explanation, violation.process)
            result = PropertyResult(name, Verdict.VIOLATED, witness)
        results.append(apply_evidence(result, _find_evidence(problem, name, findings)))
    return tuple(results)


def _find_evidence(problem: ReplicaProblem, name: str, findings: Findings) -> Evidence:
    """Count the instances of a property: answered histories, comparisons of views, or distinct calls of an invariant.

    None of them counts if the operations have left nothing to check.
    """
    if not findings.operations:
        return Evidence(0, "no operation was ever possible", "offer one that the initial state allows")
    if name == NO_FAILURE:
        return Evidence(max(problem.replicas.answered, findings.steps))
    if not findings.has_changed_view:
        return Evidence(0, "no operation ever changed a view", "let the view show what the operations change")
    if problem.replicas.printed:  # equal texts do not show that the objects are equal
        reason = f"objects of {min(problem.replicas.printed)} were compared only by their repr"
        return Evidence(0, reason, "let view() return their contents")
    if name == STABLE_RELOAD:
        return Evidence(findings.reloads, "no reload was ever possible", "let reload return without a refusal")
    if name == LOCAL_EFFECT:
        return Evidence(findings.effects, "no operation with a stated effect was possible", "choose other --operations")
    invariant = next((one for one in problem.invariants if one.name == name), None)
    if (invariant is None or invariant.sees_operations) and (blind_spot := findings.describe_blind_spot()):
        reason = f"declared refusals prevented every comparison of views after {blind_spot}"
        return Evidence(0, reason, 'declare less in "refusals", or choose other --operations or fewer --sends')
    if invariant is not None:
        return Evidence(invariant.evaluated, "no run has a step or a view for it", "allow more operations with --sends")
    if findings.silent_operations:
        operations = join_with_and(sorted(findings.silent_operations))
        reason = f"{operations} changed a view but sent nothing, so no views were compared after it"
        return Evidence(0, reason, 'return the update, or list the operation that sends it in "snapshots" or "batches"')
    reason = "no two replicas ever had the same updates, so no views were compared"
    return Evidence(findings.comparisons, reason, "let every update reach another replica")


def list_omissions(replicas: Replicas) -> Iterator[str]:
    """Yield a clause of the verdict for each thing that an exhaustive search has not tried or compared."""
    if replicas.has_picked:
        yield "only one choice of each `pick` was tried (--search random tries others)"


def list_notes(problem: ReplicaProblem, findings: Findings, is_complete: bool) -> Iterator[str]:
    """Yield what a reader of the verdict should know about the search and the program."""
    bounds, replicas = problem.bounds, problem.replicas
    unused = [name for name in bounds.operations if name not in findings.operations]
    if is_complete and unused:
        yield f"never possible within this bound: {join_with_and(unused)}"
    if is_complete and problem.convergence and not (problem.interface.local_effects or problem.invariants):
        yield 'only agreement was checked, not that an operation does what it should: state that in "local_effects"'
    if problem.interface.sync and replicas.roots[0].reply.state is not None:
        yield 'this assumes that the "state" of a replica holds all that decides its behaviour'
    if bounds.losses and not problem.interface.sync:
        yield "a lost update is not sent again, so a replica that lacks it is compared only with others that lack it"
    if CONTROLLED not in replicas.remarks:
        yield "the replica's clock and random numbers were not controlled, as they are in Python and Node"
    if CLOCK in replicas.remarks:
        jumps = ", apart from jumps" if bounds.jumps else " and never jumped"
        yield f"the replica reads the clock, which advanced by 10 ms with each of its inputs{jumps}"
    yield from note_refusals(replicas)
    yield from sorted(remark.partition(" ")[2] for remark in replicas.remarks if remark.startswith((NOTE, WARNING)))
    for symptom in dict.fromkeys(replicas.spurious):
        yield f"the program failed once ({symptom}), but not on the same inputs in a new process"


def note_refusals(replicas: Replicas) -> Iterator[str]:
    """Yield a note on the declared refusals, if there were any."""
    if replicas.refusals:
        refusals = "; ".join(sorted(replicas.refusals)[:MAX_SHOWN_REFUSALS])
        yield (
            "a refused operation counted as not possible, and a replica that had refused an update or a reload was not "
            f"compared any more; the refusals: {refusals}"
        )
