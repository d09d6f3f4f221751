"""Turns the run that TLC prints for a violation into a `TlaTrace`, with its explanation and the details of its steps.

Both need further runs of TLC (`explanation`, `step_probes`). A part that cannot be computed is left out, and a note
says so. Only `PropertyTrue` changes the verdict.
"""

import os
from collections.abc import Callable, Sequence
from concurrent.futures import Executor, Future
from dataclasses import replace

from precede.checker.support.errors import UsageError
from precede.checker.support.java import HOW_TO_UPDATE
from precede.checker.support.stop_reason import INTERRUPTED
from ..common.process import TlcProcess
from ..traces.messages import require_usable_hints
from ..traces.tla_trace import NO_HINTS, Failure, State, TlaTrace, trace_from_output
from .aliased_states import list_true_states, restore_alias
from .explanation.passes import INCOMPLETE, NoExplanation, NothingFalse, PropertyTrue
from .explanation.runner import explain_violation
from .spec_recheck import repeat_for_assertion
from .spec_tools import Search, Tools
from .step_probes import Parse, probe_steps
from .trace_sources import add_sources


class CounterexampleBuilder:
    """Builds the counterexamples of one `search`. `warn` gets each note that is to stand below the result."""

    def __init__(
        self, tools: Tools, search: Search, background: Executor, parse: Parse, warn: Callable[[str], None]
    ) -> None:
        self.tools = tools
        self.run = tools.run
        self.search = search
        self.workspace = search.workspace
        self.background = background
        self.parse = parse
        self.warn = warn
        self.rejects_true_runs = True
        """Whether to raise PropertyTrue for a run that satisfies its property, or only to add a note."""

    def build(self, process: TlcProcess, failure: Failure, workers: int) -> TlaTrace | None:
        """Return the counterexample with the action and the messages of each step; None if TLC printed no whole one."""
        output = process.output
        if failure.kind == "assertion" and not output.trace and output.initial_states and not process.stopped:
            output = repeat_for_assertion(self.tools, self.search, output) or output
        is_whole = output.is_trace_whole or output.has_totals or output.violation_count > 1
        is_cut_off = output.unreadable or (process.stopped and not is_whole)
        if is_cut_off:
            self.warn(f"the counterexample is missing: {output.unreadable or process.stopped}"[:300])
        if is_cut_off or not output.trace:
            return None
        # With one worker, the run to a violated invariant is as long as the search is deep, unless TLC has cut it.
        is_exhaustive = not self.run.simulation and workers == 1
        is_old_invariant = (
            self.run.jar.is_old and failure.kind == "invariant" and "-continue" not in self.run.passed.given
        )
        lacks_end = is_exhaustive and is_old_invariant and len(output.trace) < (output.depth or 0)
        if lacks_end:
            self.warn(
                f"TLC printed only {len(output.trace)} of the {output.depth} states of its counterexample, so the "
                "invariant fails later than shown; an old TLC does that if a variable changes its type"
            )
        trace = trace_from_output(output, self.workspace.root, failure, self.locate_briefly)
        aliased = trace.states
        trace = replace(trace, states=list_true_states(trace, output.trace))
        return self.complete(replace(trace, hints=self.run.hints, lacks_end=lacks_end), failure, aliased)

    def complete(self, trace: TlaTrace, failure: Failure, aliased: Sequence[State]) -> TlaTrace:
        """Return a run with its explanation and the details of its steps. It then shows the `aliased` states."""
        # Both start TLC, and neither needs the other's answer.
        arguments = (self.tools, self.search, self.parse, trace, self.locate_briefly)
        probing = self.background.submit(probe_steps, *arguments)
        explained = self._explain(trace, failure)
        steps = self._await_probes(probing)
        probed = replace(
            explained,
            actions=steps.actions,
            details=steps.details,
            action_variables=steps.action_variables,
            hints=steps.hints,
        )
        hinted = restore_alias(add_sources(probed, self.workspace), aliased)
        try:
            require_usable_hints(hinted)
        except UsageError as error:  # the result of a long run must not get lost
            self.warn(str(error))
            return replace(hinted, hints=NO_HINTS)
        return hinted

    def _await_probes(self, probing: Future[TlaTrace]) -> TlaTrace:
        try:
            return probing.result()
        except KeyboardInterrupt:
            self.tools.stopped = INTERRUPTED  # this ends their run of TLC, so the second wait is short
            return probing.result()

    def _explain(self, trace: TlaTrace, failure: Failure) -> TlaTrace:
        """Return the trace with why it is a violation. If that cannot be computed, add a note."""
        kinds = ("invariant", "deadlock", "liveness", "assertion", "postcondition")
        if trace.lacks_end or (failure.kind not in kinds and not (failure.kind == "step" and trace.actions)):
            return trace
        try:
            return explain_violation(self.tools, self.search, self.parse, trace, self.locate_briefly)
        except NoExplanation as reason:
            self.tools.omissions.pop(INCOMPLETE, None)
            if isinstance(reason, PropertyTrue) and self.rejects_true_runs:
                raise
            is_doubtful = isinstance(reason, NothingFalse)
            remedy = f". This old TLC may be wrong; {HOW_TO_UPDATE}" if is_doubtful and self.run.jar.is_old else ""
            self.warn(f"there is no explanation of {_name_subject(trace, failure)}: {reason}{remedy}")
            return replace(trace, lacks_end=is_doubtful and failure.kind == "invariant")

    def locate_briefly(self, module: str, line: int) -> str:
        """Return a line as file:line without the folder; "" if it is generated text."""
        place = self.workspace.locate(module, line)
        is_generated = "(in the translation" in place or place.startswith("--")  # or it was given with an option
        return "" if is_generated else os.path.basename(place)


def _name_subject(trace: TlaTrace, failure: Failure) -> str:
    """Return the words that follow "there is no explanation of"."""
    if trace.deepest_states:
        return "why this run ends"
    if failure.kind == "deadlock":
        return "the deadlock"
    noun = failure.kind if failure.kind in ("invariant", "assertion") else "property"
    return f"why the {noun} is false"
