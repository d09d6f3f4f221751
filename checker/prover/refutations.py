"""Builds a counterexample to a false statement of a paper, as a trace that the user can replay.

`precede.proofs` refutes such a claim by a formula that Z3 satisfies. `build_refutation_trace` turns that into a run of
the Python model. If Z3's solution is itself a run, it executes that run. Otherwise it takes the shortest counterexample
that `precede check` finds with the arguments that the refutation names. Either way, it replays the trace and confirms
that the claim is false at its end.
"""

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.properties import UserProperty, select_properties
from precede.checker.core.result import Counterexample, Event, InternalEvent, ReceiveEvent, Schedule, SendEvent
from precede.checker.core.scenario import parse_scenario
from precede.checker.core.semantics import Run, StepTaken
from precede.checker.core.semantics.explanations import explain_violation
from precede.checker.core.semantics.local_steps import LocalState
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.replay import load_trace_model, replay
from precede.models import Packet

if TYPE_CHECKING:
    from precede.proofs.framework.refuting_runs import Step
    from precede.proofs.framework.theorem import Theorem

Z3_TRACE_SOURCE = "precede prove"
"""The `source` of a trace that is built from Z3's solution."""


def find_stored_trace(id: str) -> Path | None:
    """Return the trace file that ships with the proofs for this claim, or None."""
    import precede.proofs

    file = Path(precede.proofs.__file__).parent / "refutations" / f"{id}.json"
    return file if file.is_file() else None


def build_refutation_trace(claim: Theorem, problem: Problem) -> Trace:
    """Return the run that refutes a claim. `problem` has the model, bounds and property that the refutation names.

    Raises AssertionError if the run does not violate the claim on the Python model.
    """
    from precede.proofs.framework.refuting_runs import extract_run

    assert claim.refutation is not None
    steps = extract_run(claim.refutation)  # None if Z3's solution is no run, but a single state, for example
    trace = _search_counterexample(problem) if steps is None else _execute_z3_run(problem, steps)
    if not replays_violation(trace):
        raise AssertionError(f"{claim.id}: the run does not violate {trace.violation} of the model")
    return trace


def _search_counterexample(problem: Problem) -> Trace:
    """Return the shortest counterexample that the model checker finds."""
    from precede.checker.search.dispatch import check_problem

    trace = check_problem(replace(problem, search=STATE_SEARCH)).trace
    if trace is None:
        raise AssertionError(f"{problem.calls.loaded.name}: no counterexample")
    return trace


def _execute_z3_run(problem: Problem, steps: tuple[Step, ...]) -> Trace:
    """Execute the run from Z3's solution on the Python model, and record it."""
    run = Run(problem.calls, problem.bounds)
    schedule = to_schedule(problem, steps)
    for event in schedule:
        run.apply(event)
    claim = problem.properties[0]  # a built-in property is given by its name
    if isinstance(claim, UserProperty):
        name = claim.name
        witness = Counterexample(schedule, f"{name} does not hold at the end of the run that Z3 finds")
    else:
        name, witness = claim, explain_violation(run, claim, schedule)
    return record_trace(problem.calls, problem.bounds, schedule, property=name, witness=witness, source=Z3_TRACE_SOURCE)


def to_schedule(problem: Problem, steps: tuple[Step, ...]) -> Schedule:
    """Convert Z3's steps to events.

    The last field of an event chooses among the steps that the model's method returns. Under semantic order there is
    one for each earlier event, so the choice is `depends_on`. Otherwise that is 0, the first step.
    """
    ids: dict[str, tuple[int, int]] = {}  # for Z3's name of each message, its (sender, number)
    schedule: list[Event] = []
    receipt_chooses = problem.calls.loaded.readings.get("GK-9") == "b"
    for step in steps:
        if step.kind == "send":
            number = 1 + sum(sender == step.process for sender, _ in ids.values())
            ids[step.message] = step.process, number
            schedule.append(SendEvent(step.process, step.dests, step.depends_on))
        elif step.kind == "delivery":
            schedule.append(ReceiveEvent(step.process, ids[step.message], step.depends_on if receipt_chooses else 0))
        else:
            schedule.append(InternalEvent(step.process, step.depends_on))
    return tuple(schedule)


def replays_violation(trace: Trace) -> bool:
    """Return whether a replay reproduces the trace, and ends in the violation that the trace names."""
    replayed = replay(trace)
    if not replayed.same or trace.violation is None:
        return False
    # "there": the replay found the violation again. "not judged": it did not evaluate the claim, so that is done here.
    return replayed.violation == "there" or (replayed.violation == "not judged" and not claim_holds(trace))


def claim_holds(trace: Trace) -> bool:
    """Execute a trace again, and return whether the claim that it names as violated holds at its end."""
    assert trace.violation is not None
    calls = ModelCalls(load_trace_model(trace), trace.bounds)
    (claim,) = select_properties([trace.violation.property], calls.model, trace.model)
    assert isinstance(claim, UserProperty)
    scenario = None
    if trace.scenario is not None:  # a script that restricts what the processes do
        name, text = trace.scenario
        scenario = parse_scenario(text, name)
    run = Run(calls, trace.bounds, scenario)
    before, last = dict(run.locals), None
    for step in trace.steps:
        before, last = dict(run.locals), run.apply(step.event)
    return holds_at_end(claim, run, before, last)


def holds_at_end(claim: UserProperty, run: Run, before: dict[int, LocalState], last: StepTaken | None) -> bool:
    """Return whether a claim holds at the end of a run: of all states, of all copies in transit, or of the last step.

    `last` is that step, or None if the run has none. `before` has each process as it was before that step.
    """

    def evaluate(**values: object) -> bool:
        """Call the claim's function with those of the values for which it has a parameter."""
        return claim.judge(**{name: value for name, value in values.items() if name in claim.needs})

    model = run.calls.model
    if claim.kind == "state":
        locals_ = run.locals.items()
        return all(evaluate(model=model, process=p, state=local.state, past=local.past) for p, local in locals_)
    if claim.kind == "packet":
        # `sent` has the causal past of a copy's send; it is None for a control message.
        copies = [(transit.packet, transit.sent) for transit in run.in_transit.values() if transit.sent is not None]
        return all(evaluate(model=model, packet=x, past=sent.past) for x, sent in copies if isinstance(x, Packet))
    if last is None:
        return True
    ((p, after),) = last.states  # the one process that took the step, with its new state
    event = last.taken.packet if last.taken else last.message  # what it has received, or else what it has sent
    return evaluate(model=model, process=p, before=before[p].state, event=event, after=after, past=run.locals[p].past)
