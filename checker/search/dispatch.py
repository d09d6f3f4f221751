"""Model-checks a problem: chooses the engine, runs it, and validates its result.

There are two engines. The *state engine* enumerates global states. *Histories* computes the reachable local states of
each process (thread-modular reachability using causal pasts); it is often faster, but does not always apply. This
module also checks the preconditions of symmetry reduction, and confirms the counterexamples of external programs.
"""

from __future__ import annotations

import time
import warnings
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from math import log
from typing import TYPE_CHECKING, Any

from rich.text import Text

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import AUTO_SEARCH, STATE_SEARCH, Problem
from precede.checker.core.programs.failures import ProgramError
from precede.checker.core.programs.model import Program
from precede.checker.core.programs.nodes import Node
from precede.checker.core.properties import (
    LIVENESS,
    UserProperty,
    add_claim_statement,
    depends_on_delivery_order,
    is_global,
    property_name,
    require_local,
)
from precede.checker.core.report import counterexample_heading, result_lines, shortest_violation
from precede.checker.core.result import PropertyResult, Result
from precede.checker.core.scenario import Scenario
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.event_text import clarify_quiescence
from precede.checker.core.semantics.explanations import replay_and_explain
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.semantics.system import ImpossibleStep
from precede.checker.core.semantics.violations import LoopMonitor
from precede.checker.support.errors import ModelError, PropertyError, UsageError
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import StopReason, is_interrupt
from precede.models import Model
from .explicit.abstraction_levels import FULL
from .explicit.explore import explore
from .histories.applicability import explain_unsupported, needs_transmissions
from .histories.confirmation import MAX_SHORTENING_STATES
from .histories.explore import INEXACT_NOTE, UnconfirmedCallError, explore_histories
from .vacuity_checks import add_sending_report, downgrade_unfinished_scenario

if TYPE_CHECKING:
    from precede.checker.core.trace.data import Trace


MERGED_STATES_NOTE = (
    'states with the same "state" were counted as one: the verdict is right only if that is all the program keeps'
)
OWN_MESSAGES_NOTE = "the deliveries of a process's own messages were left out; --self network judges them too"
INCOMPLETE_STATE_ERROR = (
    'the program\'s "state" is incomplete: with --merge-states a run violates {}, but the program does not make that '
    "run. Put all that it remembers into the state, or omit --merge-states"
)


def confirm_program_result(result: Result, problem: Problem, program: Program) -> Result:
    """Replay a program's counterexamples and add notes. Raises ProgramError if it now replies differently.

    A run that is stuck only because `--timers` keeps a timer from firing is no violation: its verdict is incomplete.
    """
    ends: list[Node] = []
    properties = tuple(_confirm_counterexample(found, problem, program, ends) for found in result.properties)
    answers = program.answers
    if ends or result.verdict == "holds":
        answers.recheck_determinism(ends)
    notes = [
        f"the program answered {len(answers.steps):,} distinct sequences of inputs; "
        f"{answers.pool.repeated:,} answers were asked for again, and were the same"
    ]
    if program.merge_states:
        notes.append(MERGED_STATES_NOTE)
    if problem.bounds.self_addressed == "forbidden" and any(map(depends_on_delivery_order, problem.properties)):
        notes.append(OWN_MESSAGES_NOTE)
    if answers.sets_timers:
        times = "once" if program.timers == 1 else f"{program.timers} times"
        notes.append(f"a timer fired at most {times} until its process sent or delivered a new message (--timers)")
    if [found.verdict for found in properties] != [found.verdict for found in result.properties]:
        result = replace(result, complete=False, stopped=None)
    return replace(result, properties=properties, notes=(*result.notes, *notes))


def _confirm_counterexample(
    found: PropertyResult, problem: Problem, program: Program, ends: list[Node]
) -> PropertyResult:
    """Replay the counterexample of one property without merging states, and add its final states to `ends`."""
    counterexample = found.witness
    if counterexample is None:
        return found
    run, loop = Run(problem.calls, problem.bounds, problem.scenario), LoopMonitor(found.name)
    item = next(item for item in problem.properties if property_name(item) == found.name)
    monitor = Monitor((item,))
    violated = monitor.wrong_at_start(run)
    for number, event in enumerate(counterexample.schedule):
        if number == counterexample.loop:
            loop.observe(run, None)
        before = dict(run.locals)
        try:
            taken = run.take(event)
        except ImpossibleStep:
            raise ProgramError(INCOMPLETE_STATE_ERROR.format(found.name)) from None
        violated = monitor.wrong_after(run, before, taken)
        if counterexample.loop is not None and number >= counterexample.loop:
            loop.observe(run, taken)
    ends += [state for state in run.states.values() if isinstance(state, Node)]
    if violated:
        explained_run = replay_and_explain(
            Run(problem.calls, problem.bounds, problem.scenario), item, counterexample.schedule
        )
        return replace(found, witness=explained_run)
    if monitor.is_stuck(run) or (counterexample.loop is not None and loop.is_fair_violation(run)):
        return found
    if found.name in LIVENESS and (stopped := run.stopped_timers()):
        note = (
            f"after {len(counterexample.schedule)} steps a message is undelivered and only the timer of process "
            f"{stopped[0]} could help, which --timers {program.timers} does not let fire again; allow more"
        )
        return PropertyResult(found.name, "incomplete", note=note)
    if program.merge_states:
        raise ProgramError(INCOMPLETE_STATE_ERROR.format(found.name))
    return found


SYMMETRY_OPTION = "--symmetry"
MAX_SYMMETRY_PROCESSES = 5
"""The maximum number of processes for which all permutations are tried."""


def require_symmetric_problem(
    calls: ModelCalls, bounds: Bounds, properties: tuple[str | UserProperty, ...], scenario: Scenario | None = None
) -> None:
    """Raise UsageError if the problem distinguishes processes, or if causal pasts do not identify states.

    The search itself tests whether the model treats processes alike. A model whose TLA+ specification declares that it
    uses process numbers is refused here.
    """
    model, model_class = calls.model, type(calls.model)
    require_local(properties, SYMMETRY_OPTION)
    if scenario is not None:
        raise UsageError(f"{SYMMETRY_OPTION} and --scenario exclude each other: a scenario tells processes apart")
    if bounds.processes > MAX_SYMMETRY_PROCESSES:
        raise UsageError(
            f"{SYMMETRY_OPTION}: {bounds.processes} processes have too many renamings; at most {MAX_SYMMETRY_PROCESSES}"
        )
    if bounds.dests == "groups":
        raise UsageError(f"{SYMMETRY_OPTION}: groups tell processes apart")
    if any(bounds.faults):
        raise UsageError(f"{SYMMETRY_OPTION} does not apply with faults: causal pasts then do not identify states")
    if (
        model.semantic
        or not model.direct
        or model_class.internal is not Model.internal
        or model_class.joint is not Model.joint
    ):
        raise UsageError(
            f"{SYMMETRY_OPTION} does not apply to {calls.loaded.name}: it supports only direct models with causal "
            "order, whose states are identified by their causal pasts"
        )
    for item in properties:
        if isinstance(item, UserProperty):
            raise UsageError(f"{SYMMETRY_OPTION}: {item.name} is a property in Python, which may tell processes apart")
    for name in model.parameters():
        value = getattr(model, name)
        if not isinstance(value, int) and value:
            raise UsageError(f"{SYMMETRY_OPTION}: {name} tells processes apart")
    _require_symmetric_specification(calls, bounds)


def _require_symmetric_specification(calls: ModelCalls, bounds: Bounds) -> None:
    from precede.checker.core.tla_specs import SPEC_MODULES, require_symmetry

    loaded = calls.loaded
    if loaded.name in SPEC_MODULES:
        require_symmetry(loaded.name, loaded.readings, bounds, loaded.settings)


CALLED_IN_NO_RUN = (
    "the model failed on a step that may not occur in any real run, so global states were searched instead"
)
NOT_SYMMETRIC = "symmetry could not be verified for every call, so all states were searched"
INITIAL_SEARCH_STATES = 200_000
"""For a program or a scenario: the number of global states to search before choosing an engine."""
SMALL_PROBLEM_STATES = 500_000
"""A problem with fewer estimated global states takes a few seconds, and stays with the state engine."""
SHORT_SEARCH_STATES = 50_000
"""For a larger problem: the number of global states to search for short counterexamples before choosing an engine."""
TRIAL_STATES = 5_000
"""The engines are compared at the smallest number of sends that yields this many global states."""
SHORTENING_STATES = 5_000_000
"""After that choice: the number of global states to search for a shorter counterexample than histories found."""
MANY_RUNS_WARNING = (
    "faults, acknowledgements and relays multiply a program's runs, so this may take long and need much memory; fewer "
    "--sends or --merge-states make it faster"
)


def model_check(problem: Problem, on_progress: Callable[[Progress], None] | None = None) -> Result:
    """Check the properties of a problem with the requested engine, or with the most suitable one.

    histories/README.md, "When this engine is used", explains how `auto` chooses. Raises UsageError if the requested
    engine does not apply, and ModelError if the model breaks its contract.
    """
    program = problem.calls.program
    if program is None:
        try:
            return downgrade_unfinished_scenario(problem, _choose_engine_and_search(problem, on_progress), on_progress)
        except UsageError as error:
            if problem.search.assume_symmetry and str(error).startswith("--symmetry"):
                raise UsageError(f"--assume-{str(error).removeprefix('--')}") from None
            raise
    with program:
        result = downgrade_unfinished_scenario(problem, _search_short_runs_first(problem, on_progress), on_progress)
        return confirm_program_result(result, problem, program)


def _search_short_runs_first(problem: Problem, on_progress: Callable[[Progress], None] | None) -> Result:
    """Search a program. A bug in a short run is reported at once, without waiting for the other properties."""
    limits = problem.limits or Limits()
    if problem.search != AUTO_SEARCH or limits.states is not None:
        return _choose_engine_and_search(problem, on_progress)
    first = _choose_engine_and_search(
        replace(problem, limits=replace(limits, states=INITIAL_SEARCH_STATES)), on_progress
    )
    if first.complete or (first.distinct_states or 0) < INITIAL_SEARCH_STATES:
        return first
    if first.verdict == "violated":
        return replace(first, stopped="a violation was found; --engine states goes on to decide the other properties")
    program = problem.calls.program
    if program and not program.merge_states and (any(problem.bounds.faults) or program.answers.sends_extra_packets):
        warnings.warn(MANY_RUNS_WARNING, stacklevel=1)
    limits = replace(limits, spent=first.seconds)
    result = _choose_engine_and_search(replace(problem, limits=limits), on_progress)
    return replace(result, seconds=first.seconds + result.seconds)


def _choose_engine_and_search(problem: Problem, on_progress: Callable[[Progress], None] | None) -> Result:
    search = problem.search
    if search.engine == "histories" and search.order != "bfs":
        raise UsageError(
            "--engine histories has no --search, since it does not follow single runs; use --engine states"
        )
    if search.engine == "histories" and search.keep != "rows":
        raise UsageError(f"--engine histories keeps no global states, and so no {search.keep}; use --engine states")
    if search.symmetry:
        require_symmetric_problem(problem.calls, problem.bounds, problem.properties, problem.scenario)
    engines = _EngineRunner(problem.limits or Limits(), on_progress)
    if search.engine == "histories":
        return engines.run_histories(problem, MAX_SHORTENING_STATES)
    if search.engine == "states" or not _allows_histories(problem):
        return engines.run_states(problem)
    if _is_simple_problem(problem):
        return engines.with_totals(_run_histories_then_states(problem, engines, MAX_SHORTENING_STATES))
    if search.symmetry or problem.calls.program:
        return engines.run_states(problem)
    return engines.with_totals(_run_states_then_faster_engine(problem, engines))


class _EngineRunner:
    """Runs several searches, one after another, within the time and state limits of one problem."""

    def __init__(self, limits: Limits, on_progress: Callable[[Progress], None] | None) -> None:
        self.limits = limits
        self.on_progress = on_progress
        self.seconds = 0.0
        self.interrupted: str | None = None

    def run_states(self, problem: Problem, max_states: int | None = None) -> Result:
        """Run the state engine, on about `max_states` global states at most if that is given."""
        search, keep = problem.search, "orbits" if problem.search.symmetry else problem.search.keep
        result = explore(
            problem.calls, problem.bounds, problem.properties, search=search.order, keep=keep, seed=search.seed,
            walks=search.walks, limits=self._remaining_limits(max_states), scenario=problem.scenario,
            on_progress=self.on_progress,
        )  # fmt: skip
        self._account_for(result)
        if not search.symmetry or search.assume_symmetry:
            return result
        if not result.complete and all(p.verdict != "holds" for p in result.properties):
            return result  # its counterexamples are real runs
        if self._verify_symmetry(problem):
            return self.with_totals(replace(result, symmetry="verified"))
        problem.calls.forget_marks()
        full = self.run_states(replace(problem, search=replace(search, symmetry=False)), max_states)
        return self.with_totals(replace(full, notes=(*full.notes, NOT_SYMMETRIC)))

    def _verify_symmetry(self, problem: Problem) -> bool:
        """Return whether causal pasts identify states, and every model call within the bound commutes with renaming.

        The histories engine makes all these calls, and its state space is far smaller than the global one.
        """
        with suppress(UsageError, ModelError), problem.calls.marks_apart():
            closure = explore_histories(
                problem.calls, problem.bounds, tuple(p for p in problem.properties if p == "Minimality"),
                limits=replace(self._remaining_limits(None), states=None), on_progress=self.on_progress, weight=FULL,
                by_symmetry=True, shorter_within=0,
            )  # fmt: skip
            return self._account_for(closure).symmetry == "verified" and INEXACT_NOTE not in closure.notes
        return False

    def run_histories(self, problem: Problem, shorter_within: int, max_states: int | None = None) -> Result:
        """Run the histories engine, on about `max_states` local states at most if that is given."""
        started = time.monotonic()
        try:
            result = explore_histories(
                problem.calls, problem.bounds, problem.properties, limits=self._remaining_limits(max_states),
                on_progress=self.on_progress, by_symmetry=problem.search.symmetry, shorter_within=shorter_within,
                scenario=problem.scenario, assume_symmetry=problem.search.assume_symmetry,
            )  # fmt: skip
        except UnconfirmedCallError:
            self.seconds += time.monotonic() - started
            raise
        return self._account_for(result)

    def with_totals(self, result: Result) -> Result:
        """Return the result with the total time of all searches, and with the interrupt that stopped any of them."""
        return replace(result, seconds=self.seconds, stopped=result.stopped and (self.interrupted or result.stopped))

    def _account_for(self, result: Result) -> Result:
        self.seconds += result.seconds
        if is_interrupt(result.stopped):
            self.interrupted = result.stopped
        return result

    def _remaining_limits(self, max_states: int | None) -> Limits:
        if self.interrupted:  # after Ctrl-C no time is left
            return replace(self.limits, seconds=0.0)
        return replace(self.limits, states=max_states or self.limits.states, spent=self.limits.spent + self.seconds)


def _allows_histories(problem: Problem) -> bool:
    """Return whether histories apply, and no option or property requires global states."""
    search, limits = problem.search, problem.limits or Limits()
    if search.order != "bfs" or search.keep != "rows" or limits.states is not None:
        return False
    reason = explain_unsupported(problem.calls, problem.bounds, problem.scenario)
    return reason is None and not any(map(is_global, problem.properties))


def _is_simple_problem(problem: Problem) -> bool:
    """Return whether the model is direct and causal, on unordered channels, without faults or scenario."""
    calls = problem.calls
    is_direct = calls.model.direct or (calls.program is not None and not calls.program.answers.sends_extra_packets)
    is_free = calls.channel_rule == "unordered" and not any(problem.bounds.faults) and problem.scenario is None
    return is_direct and is_free and not calls.model.semantic


def _run_states_then_faster_engine(problem: Problem, engines: _EngineRunner) -> Result:
    """Search the first global states. If many more remain, give the undecided properties to the faster engine."""
    if problem.scenario is None and _is_small_problem(problem, engines):
        return engines.run_states(problem)
    max_states = INITIAL_SEARCH_STATES if problem.scenario else SHORT_SEARCH_STATES
    first = engines.run_states(problem, max_states)
    if first.stop_reason is not StopReason.STATE_LIMIT:
        return first
    # Minimality is checked again, since its result also counts all states and packets that violate it
    found = {p.name for p in first.properties if p.verdict == "violated" and p.name != "Minimality"}
    rest = replace(problem, properties=tuple(p for p in problem.properties if property_name(p) not in found))
    if not needs_transmissions(rest.calls, rest.bounds) or _is_histories_faster(rest, engines):
        return _merge_violations(first, _run_histories_then_states(rest, engines, SHORTENING_STATES))
    problem.calls.forget_marks()
    return _merge_violations(first, engines.run_states(problem))


def _with_sends(problem: Problem, sends: int) -> Problem:
    bounds = replace(problem.bounds, sends=sends)
    return replace(problem, calls=ModelCalls(problem.calls.loaded, bounds), bounds=bounds)


def _is_small_problem(problem: Problem, engines: _EngineRunner) -> bool:
    """Return whether the state count, extrapolated from one and two sends, is below `SMALL_PROBLEM_STATES`."""
    if problem.bounds.sends <= 2:
        return True
    counting = replace(problem, properties=())
    try:
        one, two = (
            engines.run_states(_with_sends(counting, sends), SHORT_SEARCH_STATES).distinct_states or 1
            for sends in (1, 2)
        )
    except ModelError:  # the state engine reports it, unless it finds its counterexamples first
        return True
    return log(two) + log(two / one) * (problem.bounds.sends - 2) < log(SMALL_PROBLEM_STATES)


def _is_histories_faster(problem: Problem, engines: _EngineRunner) -> bool:
    """Return whether, with fewer sends, histories prove all that holds with less effort than the state engine.

    Histories count a process state again for each way in which acknowledgements led to it, so either engine may win.
    """
    with suppress(ModelError, PropertyError):
        for sends in range(2, problem.bounds.sends) if problem.scenario is None else ():
            small = _with_sends(problem, sends)
            states = engines.run_states(small, SMALL_PROBLEM_STATES)
            if (states.distinct_states or 0) >= TRIAL_STATES or sends + 1 == problem.bounds.sends:
                histories = engines.run_histories(small, shorter_within=0, max_states=states.distinct_states)
                verdicts = zip(histories.properties, states.properties, strict=True)
                decides = all(
                    by_histories.verdict != "incomplete" or by_states.verdict == "violated"
                    for by_histories, by_states in verdicts
                )
                return histories.stopped is None and decides and histories.effort < (states.distinct_states or 0)
    return False


def _run_histories_then_states(problem: Problem, engines: _EngineRunner, shorter_within: int) -> Result:
    """Run the histories engine, then the state engine on the properties that remain undecided."""
    calls = problem.calls
    try:
        result = engines.run_histories(problem, shorter_within)
    except UnconfirmedCallError:
        calls.forget_marks()
        states = engines.run_states(problem)
        return replace(states, notes=(*states.notes, CALLED_IN_NO_RUN))
    undecided = [p.name for p in result.properties if p.verdict == "incomplete" and not p.empty]
    if result.stop_reason not in (None, StopReason.UNBOUNDED_HISTORY) or not undecided:
        return result
    calls.forget_marks()  # the histories engine may have counted calls that no run makes
    if result.stop_reason is StopReason.UNBOUNDED_HISTORY:
        return engines.run_states(problem)
    left = tuple(item for item in problem.properties if property_name(item) in undecided)
    return _merge_results(result, engines.run_states(replace(problem, properties=left, search=STATE_SEARCH)))


def _merge_violations(first: Result, later: Result) -> Result:
    """Return `later`, adding the violations from `first` that the later search did not look for or reach."""
    by_name = {p.name: p for p in later.properties}
    for item in first.properties:
        if item.verdict == "violated" and (item.name not in by_name or by_name[item.name].verdict != "violated"):
            by_name[item.name] = item
    return replace(later, properties=tuple(by_name[p.name] for p in first.properties))


def _merge_results(histories: Result, states: Result) -> Result:
    """Merge the results of both engines. The state engine's verdict wins where it has one."""
    by_name = {p.name: p for p in states.properties}
    properties = tuple(by_name.get(p.name, p) for p in histories.properties)
    return replace(
        histories,
        properties=properties,
        complete=all(p.verdict != "incomplete" or p.empty for p in properties),
        stopped=states.stopped if any(p.verdict == "incomplete" for p in properties) else None,
        judged=states.judged,
        distinct_states=states.distinct_states,
        transitions=states.transitions,
        depth=states.depth,
        peak_memory_bytes=states.peak_memory_bytes,
        labels=states.labels,
        notes=(*histories.notes, f"{', '.join(by_name)}: judged on global states (engine states)"),
    )


@dataclass(frozen=True)
class CheckOutcome:
    """A problem with its result and counterexample, as `precede check` prints it and `precede.check` returns it."""

    problem: Problem
    result: Result
    verbose: bool = True
    """Whether the text includes the tables of counts and labels."""

    @property
    def exit_code(self) -> int:
        """The exit code of the result."""
        return self.result.exit_code

    def as_json(self) -> dict[str, Any]:
        """Return the document of `--json`."""
        return self.result.as_json()

    @cached_property
    def trace(self) -> Trace | None:
        """The shortest counterexample as a recorded trace; None if there is none."""
        violation = shortest_violation(self.result)
        if violation is None or violation.witness is None:
            return None
        from precede.checker.core.trace.recorder import record_trace

        calls, bounds, scenario, run = self.problem.calls, self.problem.bounds, self.problem.scenario, violation.witness
        return record_trace(calls, bounds, run.schedule, property=violation.name, witness=run, scenario=scenario)

    def lines(self) -> Iterator[str | Text]:
        """Yield the verdict with what was covered, then the shortest counterexample step by step."""
        yield from result_lines(self.result, self.problem.calls.model.title, self.verbose)
        worst, trace = shortest_violation(self.result), self.trace
        if worst is not None and worst.witness is not None and trace is not None:
            from precede.checker.core.trace.text import format_run

            explanation = add_claim_statement(
                worst.name, clarify_quiescence(trace.names.reworded(worst.witness.explanation))
            )
            yield f"\nthe {counterexample_heading(self.result)}, to {worst.name}: {explanation}\n"
            yield format_run(trace, differences=True)


def check_problem(problem: Problem, on_progress: Callable[[Progress], None] | None = None) -> CheckOutcome:
    """Run `model_check`, then look for blocked senders. Raises the errors of `model_check`."""
    result = add_sending_report(problem, model_check(problem, on_progress), on_progress)
    return CheckOutcome(problem, replace(result, notes=(*result.notes, *problem.notes)))
