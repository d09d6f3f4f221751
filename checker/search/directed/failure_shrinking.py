"""Shrinks the run to an exception of a model or a property, with the reductions that shrink a violation."""

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from math import inf
from traceback import walk_tb

from precede.checker.core.bounds import Bounds
from precede.checker.core.properties import NO_FAILURE_PROPERTY, UserProperty
from precede.checker.core.semantics import ImpossibleStep, Run
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.support.answer_limit import CallStopped
from precede.checker.support.errors import ModelError, PrecedeError, PropertyError
from ..failures import FailingRun, Failure, replay_failure
from .call_cache import CachedCalls
from .intents import IntentResolver, Script, ViolatingRun
from .shrinking import NoViolation, Shrinker


def shrink_failure(
    error: Failure,
    properties: tuple[str | UserProperty, ...],
    should_stop: Callable[[], bool],
    fewest_processes: int = 2,
    max_steps: float = inf,
) -> Failure:
    """Return the same failure with a locally minimal run as its `report`, or else `error` itself.

    The run to a call that does not return stays as it is, since each candidate would have to wait for that call.
    """
    report = error.report
    if not isinstance(report, FailingRun) or report.start is None or report.start.calls.program:
        return error
    if isinstance(error.__cause__, CallStopped):
        return error
    loaded = report.start.calls.loaded
    shrinker = _FailureShrinker(
        loaded, NO_FAILURE_PROPERTY, should_stop, max_steps=max_steps, fewest_processes=fewest_processes,
        properties=properties, error=error,
    )  # fmt: skip
    try:
        run = shrinker.shrink(shrinker.replay(report.start.bounds, report.bare_trace.schedule))
    except NoViolation:  # the failure depends on chance
        return error
    return replay_failure(CachedCalls(loaded, run.bounds), run.bounds, None, properties, run.schedule, error)


@dataclass(kw_only=True)
class _FailureShrinker(Shrinker):
    """Keeps the candidates after which a property, or a next step, fails like `error`."""

    properties: tuple[str | UserProperty, ...]
    error: Failure

    def _replay_script(self, bounds: Bounds, script: Script, lasso: bool) -> ViolatingRun | None:
        try:
            resolver = IntentResolver(Run(self._calls_for(bounds), bounds))
        except PrecedeError:  # the model may refuse this number of processes
            return None
        try:
            self._execute(resolver, script)
        except (ModelError, PropertyError) as raised:
            if identify_failure(raised) == identify_failure(self.error):
                return resolver.executed_run()
        return None

    def _execute(self, resolver: IntentResolver, script: Script) -> None:
        """Follow the script, and then try each next step. Raises the first failure."""
        run, monitor = resolver.run, Monitor(self.properties if isinstance(self.error, PropertyError) else ())
        monitor.wrong_at_start(run)
        for intent in script:
            before = dict(run.locals)
            if step := resolver.try_execute(intent):
                monitor.wrong_after(run, before, step)
        for event in run.list_attempts():
            self._replayed_steps += 1
            with suppress(ImpossibleStep):
                run.branch().take(event)

    def _tighten(self, current: ViolatingRun) -> ViolatingRun:
        # The failing step is not in the run, and may be a send or a restart.
        tight = super()._tighten(current).bounds
        bounds = replace(current.bounds, sends=min(tight.sends + 1, current.bounds.sends))
        return current._replace(bounds=bounds)


def identify_failure(error: PrecedeError) -> object:
    """Return the type and the line of an exception; for a broken contract, the message without its numbers."""
    cause = error.__cause__
    if cause is None or cause.__traceback__ is None:
        return re.sub(r"\d+", "", str(error))
    *_, (frame, line) = walk_tb(cause.__traceback__)
    return type(cause), frame.f_code.co_filename, line
