"""Checks a program faster, by guessing which of its states behave alike and then testing that guess.

`Guesser` tries one `GuessedProgram` after another, in three stages:

1. It model-checks the guessed program, which has far fewer states.
2. A counterexample counts only if the program itself repeats it.
3. "Holds" counts only if the program answers as guessed on every sequence of inputs that a process can get. If one is
   answered differently, its states are never merged again (`answers.exact`), and the next guess is tried.

A program that reads the clock cannot be guessed. checker/programs/README.md has the argument.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial

from precede.checker.core.external import ProgramError
from precede.checker.core.limits import Aborted, LimitMonitor, Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import STATE_SEARCH, Problem
from precede.checker.core.properties import NO_FAILURE_PROPERTY, property_name
from precede.checker.core.property_records import DELIVERY
from precede.checker.core.result import Detail, PropertyResult, Result
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.semantics.system import ImpossibleStep
from precede.checker.search.explicit.explore import explore
from precede.checker.search.explicit.reduction.reduced_search import NOTHING_REDUCED
from precede.checker.search.reduction import REDUCED_SEARCH, may_reduce
from precede.checker.search.series import UNREPEATABLE_STOPS, OnProgress
from precede.checker.support.clock import search_time
from precede.checker.support.errors import ModelError
from precede.checker.support.stop_reason import INTERRUPTED, OUT_OF_MEMORY
from precede.checker.support.verdicts import Verdict
from .. import control
from ..guessing import FORGETFUL_GUESSES, GUESSES, ForgetfulProgram, GuessedProgram
from ..model import Program
from .guess_testing import GuessTest
from .input_sequences import EndlessInputs

MAX_GUESSED_STATES = 10_000_000
"""A guess is given up after this many global states: a wrong one may have infinitely many."""
UNTESTED_GUESS = (
    "the states that seem alike have no violation, and were alike on a sample, but to be sure precede would have to "
    'run the program on {:,} sequences of inputs. Let it report its "state" and give --merge-states, or lower --sends'
)
TESTED_GUESS = "states that seemed alike were searched as one, and were alike on all {:,} sequences of inputs"
VIOLATION_FOUND = "a violation was found; --engine states goes on to decide the other properties"


def may_guess(problem: Problem) -> bool:
    """Return whether the problem has a program whose inputs can come in many orders, and a guess can be tested."""
    program, bounds = problem.calls.model, problem.bounds
    if not isinstance(program, Program) or bounds.restarts or not may_reduce(problem):
        return False
    if program.merge_states and program.answers.sets_timers:  # an idle timer then makes the sequences endless
        return False
    if control.CLOCK in program.answers.remarks or program.is_maelstrom(bounds.processes):
        return False
    has_repetitions = program.sends_extra_packets or bounds.duplicates > 0
    return has_repetitions and all(isinstance(item, str) or item is NO_FAILURE_PROPERTY for item in problem.properties)


class Guesser:
    """Tries one guess after another on a problem for which `may_guess` is true, within the problem's limits."""

    def __init__(self, problem: Problem, on_progress: OnProgress) -> None:
        assert isinstance(problem.calls.model, Program)
        self._problem, self._on_progress = problem, on_progress
        self._program: Program = problem.calls.model
        self._started = search_time()
        self._why_unreadable: str | None = None  # why the program's state cannot be read, once that was tried

    @property
    def seconds(self) -> float:
        """The time used so far."""
        return search_time() - self._started

    def search(self) -> Result | None:
        """Return the result of the first guess that stands; None if none does. Raises ProgramError.

        Its counterexamples need not be shortest. If the program fails on inputs that may be in no run, the error has
        `is_guessed` set.
        """
        for model in self._list_guesses():
            try:
                with suppress(EndlessInputs, ModelError):
                    if result := self._try_guess(model):
                        return replace(result, reduced=True, seconds=self.seconds)
            except ProgramError as error:
                if error.is_step_failure:  # the program crashed; the caller finds out if a run has this step
                    error.is_guessed = True
                    raise
                # No run need have these inputs, so drop the file that reproduces the error. Give up guessing, unless
                # the program only used a message that no packet had brought it.
                error.discard_inputs()
                if not error.is_unknown_message:
                    break
            if control.CLOCK in self._program.answers.remarks:
                break
        return None

    def _list_guesses(self) -> Iterator[GuessedProgram]:
        """Yield the guesses that are worth a search, the boldest first.

        The *forgetful* ones come first, if they fit the replies so far. After each `yield` the caller has tested the
        guess, and `answers.exact` has grown if the program has contradicted it.
        """
        program = self._program
        forgetful = partial(ForgetfulProgram, program.command, timers=program.timers, original=program)
        refuted = None
        for guess in FORGETFUL_GUESSES:
            if (model := forgetful(guess=guess)).fits_known_replies():
                differences = len(program.answers.exact)
                yield model
                refuted = guess if len(program.answers.exact) > differences else None
        if refuted:  # the states that contradicted it may have a bug, so search again with them kept apart
            yield forgetful(guess=refuted)
        if program.merge_states:  # the other guesses merge no more than the user has allowed
            return
        reports_state = program.start(1, self._problem.bounds.processes).reply.state is not None
        for guess in GUESSES:
            if reports_state or guess != "state":
                yield GuessedProgram(program.command, timers=program.timers, original=program, guess=guess)

    def _limits(self) -> Limits:
        limits = self._problem.limits or Limits()
        return replace(limits, states=MAX_GUESSED_STATES, spent=limits.spent + self.seconds)

    def _try_guess(self, model: GuessedProgram) -> Result | None:
        """Search the guessed program, and return the result if it is valid for the real one."""
        problem = self._problem
        calls = ModelCalls(replace(problem.calls.loaded, model=model), problem.bounds)
        # Try partial-order reduction first, and the plain search if there is nothing to reduce.
        for search in (REDUCED_SEARCH, STATE_SEARCH):
            result = explore(
                calls, problem.bounds, problem.properties, keep=search.keep, limits=self._limits(),
                on_progress=self._on_progress,
            )  # fmt: skip
            if result.stopped != NOTHING_REDUCED:
                break
        # Keep what the search has learnt: that the program passes on messages which it finds inside packets.
        problem.calls.forwards |= calls.forwards
        # A violation that the program itself repeats is valid, whether or not the guess is right. UNREPEATABLE_STOPS
        # are the limits on time and memory, and Ctrl-C: after these, no other guess is tried.
        real = [p for p in result.properties if self._is_real_violation(p)]
        if real:
            stopped = result.stopped if result.stop_reason in UNREPEATABLE_STOPS else VIOLATION_FOUND
            return _leave_open(result, stopped, real)
        if result.stop_reason in UNREPEATABLE_STOPS:
            return _leave_open(result, result.stopped, [])
        if not result.complete or result.verdict == Verdict.VIOLATED or control.CLOCK in model.answers.remarks:
            return None
        return self._test_guess(model, calls, result)

    def _test_guess(self, model: GuessedProgram, calls: ModelCalls, result: Result) -> Result | None:
        """Return the `result` of a guess without a violation, qualified by its test; None if the guess is wrong."""
        with LimitMonitor(self._limits(), self._on_progress) as watch:
            passed = None
            try:
                test = GuessTest(self._problem, model, calls, watch, self._why_unreadable)
                try:
                    passed = test.run()
                finally:
                    self._why_unreadable = test.opaque
            except MemoryError:
                watch.reason = OUT_OF_MEMORY
            except Aborted:
                watch.reason = watch.reason or INTERRUPTED
            watch.finished = True
        if watch.reason is not None:
            stopped = watch.reason + ", while the program was tested on all orders of its inputs"
            return _leave_open(result, stopped, []) if stopped.reason in UNREPEATABLE_STOPS else None
        if passed is None:
            return None
        if passed.is_sampled:
            result = replace(result, notes=(*result.notes, *passed.notes))
            return _leave_open(result, UNTESTED_GUESS.format(passed.sequences), [])
        note = TESTED_GUESS.format(passed.sequences)
        if self._program.merge_states:
            note += ', of which those with the same "state" were continued only once'
        return replace(result, notes=(*result.notes, Detail(note), *passed.notes), read_states=passed.read_states)

    def _is_real_violation(self, found: PropertyResult) -> bool:
        """Return whether the program itself makes the run of a counterexample, or gets stuck at the bound on timers."""
        if found.witness is None:
            return False
        run = Run(self._problem.calls, self._problem.bounds)
        monitor = Monitor(tuple(item for item in self._problem.properties if property_name(item) == found.name))
        violated = monitor.wrong_at_start(run)
        try:
            for event in found.witness.schedule:
                before = dict(run.locals)
                violated = monitor.wrong_after(run, before, run.take(event))
        except ImpossibleStep:
            return False
        waits_for_timer = found.name == DELIVERY.name and run.undelivered() and run.stopped_timers()
        return bool(violated or monitor.is_stuck(run) or waits_for_timer)


def _leave_open(result: Result, stopped: str | None, violations: list[PropertyResult]) -> Result:
    """Return the result of a guess that was not tested: all properties but the real `violations` are incomplete."""
    properties = tuple(p if p in violations else PropertyResult(p.name, Verdict.INCOMPLETE) for p in result.properties)
    return replace(result, properties=properties, complete=False, exhaustive=False, stopped=stopped, shortest=False)
