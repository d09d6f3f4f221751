"""Replays an excerpt, and judges a repair on it. An excerpt lacks most steps, so both play its plan."""

from collections.abc import Callable, Container
from dataclasses import replace

from precede.checker.core.bounds import Bounds
from precede.checker.core.external import NO_FAILURE, ExternalProgram
from precede.checker.core.loading import LoadedModel
from precede.checker.core.loading.model_frames import limit_model_calls
from precede.checker.core.loading.prints import hold_back_prints
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.plan import Phase, Plan
from precede.checker.core.trace.regression import NotRepaired, name_tested_property, select_tested
from precede.checker.core.trace.replay import RegressionResult, ReplayResult, describe_status, load_trace_model
from precede.checker.core.trace.step_differences import describe_state_difference
from precede.checker.core.trace.values import Value, is_same_value, printable
from precede.checker.imports.scope import enter_scope
from precede.checker.support.errors import ModelError, UsageError
from precede.checker.support.verdicts import Verdict
from .calls import EVERY_CALL, PlainCalls
from .excerpt import encode_states
from .fast_run import FastRun, can_judge_fast, can_run_fast
from .plan_run import Properties, Violated
from .player import Player
from .subject import Outcome, play_plan
from .work import WorkMeter


def replay_excerpt(trace: Trace, model: str | ExternalProgram | None) -> ReplayResult:
    """Play the plan of an excerpt, and compare the states after its steps. Raises as `core.trace.replay` does."""
    assert trace.plan is not None and trace.violation is not None
    loaded, name, steps = load_trace_model(trace, model), trace.violation.property, trace.count_steps()
    tested = name_tested_property(trace, model)
    calls = ModelCalls(loaded, trace.bounds)
    properties = [item for item in select_tested(calls, tested) if item == tested or not isinstance(item, str)]
    states: dict[int, Value] = {}

    def note_states(run: FastRun) -> None:
        if run.steps == steps:
            states.update((one.process, one.state) for one in encode_states(run, run.states))

    outcome = _play(loaded, trace.bounds, trace.plan, properties, note_states)
    failure, run = outcome.failure, outcome.player.run
    is_there = isinstance(failure, ModelError if name == NO_FAILURE else Violated)
    if failure and not (is_there or isinstance(failure, Violated)):
        raise failure
    status = "there" if is_there else "not judged" if tested is None or outcome.is_cut_off else "gone"
    difference = _compare_states(trace, states) if run.steps >= steps else f"the run ends after {run.steps:,} steps"
    same = f"the same: the plan gives the recorded states after its {steps:,} steps"
    text = (f"different: {difference}" if difference else same) + describe_status(name, status)
    if isinstance(failure, ModelError):
        text += f" in step {run.steps + 1:,}: {printable(str(failure))}"
    return ReplayResult(not difference, steps, steps if difference else None, difference, status, text)


def _compare_states(trace: Trace, states: dict[int, Value]) -> str | None:
    recorded = {one.process: one.state for step in trace.steps for one in step.states}
    for process, old in sorted(recorded.items()):
        if not is_same_value(new := states.get(process), old):
            difference = describe_state_difference(old, new, trace.first_index)
            return f"the state of process {process} after {trace.count_steps():,} steps: {difference}"
    return None


def judge_repair_on_excerpt(trace: Trace, model: str | ExternalProgram | None) -> RegressionResult:
    """Replay an excerpt, and test the model on it as the exported test does. Raises as `replay_excerpt` does."""
    assert trace.plan is not None
    result, tested = replay_excerpt(trace, model), name_tested_property(trace, model)
    if tested is None or result.violation == "there":
        return RegressionResult.from_replay(result)
    try:
        assert_plan_holds(load_trace_model(trace, model), trace.bounds, trace.plan, tested)
    except NotRepaired as failure:
        return RegressionResult.from_failure(result, failure, tested)
    return RegressionResult.extend(replace(result, violation="gone"), Verdict.HOLDS, "")


def assert_plan_holds(model: LoadedModel, bounds: Bounds, plan: Plan, property: str | None) -> None:
    """Like `assert_holds`, for the run of a plan. Raises AssertionError for a violation.

    A repair may refuse sends while links are withheld. It then takes them at the end.
    """
    sends = tuple(dict.fromkeys(send for phase in plan.phases for send in phase.sends))
    plan = plan._replace(phases=(*plan.phases, Phase(sends, times=bounds.sends)))
    outcome = _play(model, bounds, plan, select_tested(ModelCalls(model, bounds), property), lambda run: None)
    failure, run = outcome.failure, outcome.player.run
    if isinstance(failure, Violated):
        assert failure.finding is not None
        raise NotRepaired(f"{failure.name} is violated: {failure.finding.explanation}", failure.name)
    if failure:
        raise failure
    if outcome.is_cut_off:
        raise NotRepaired("this run cannot test the model, since it does not come to rest")
    if run.sends < bounds.sends and not run.down:
        raise NotRepaired(f"this run cannot test the model, since it takes {run.sends:,} of {bounds.sends:,} sends")


def _play(
    loaded: LoadedModel, bounds: Bounds, plan: Plan, properties: Properties, on_step: Callable[[FastRun], None]
) -> Outcome:
    """Play a plan until each call that refuses has had a copy of its state, as it has in a real run."""
    calls = PlainCalls(loaded, bounds)
    if not can_run_fast(calls) or not all(can_judge_fast(item, calls.model) for item in properties):
        raise UsageError("this model or property needs the causal past of each step, but the trace is an excerpt")

    def play(copied: Container[int]) -> Outcome:
        run = FastRun(calls.begin_run(plan.processes, WorkMeter(), copied), properties)
        run.on_step = lambda *_: on_step(run)
        with hold_back_prints("any"), enter_scope(loaded.scope), limit_model_calls():
            return play_plan(Player(run), plan)

    outcome = play(())
    if calls.is_immutable or not (refusals := outcome.player.run.calls.refusals):
        return outcome
    outcome = play(refusals)
    return outcome if outcome.player.run.calls.refusals <= refusals else play(EVERY_CALL)
