"""Adds to a finished proof attempt the formulas, if they are asked for, and a diagnosis, if it is open.

Most proofs need neither, so the modules that do the work are imported on demand.
"""

import time
from collections.abc import Sequence
from dataclasses import replace

from precede.checker.core.properties import UserProperty
from precede.checker.support.stop_reason import INTERRUPTED
from precede.checker.support.verdicts import Verdict
from precede.proofs.framework.solver import defer_signals
from ..induction import Induction
from ..outcome import Outcome
from ..theorem import TIMED_OUT, load_hints, prove_model
from .diagnosis import Remedy
from .hold_back import explain_open_proof


def explain_outcome(outcome: Outcome, hints: Sequence[UserProperty], flags: Sequence[str], *, formulas: bool) -> None:
    """Fill in `formulas`, `failure` and `remedy` of an outcome that has kept its induction, and release that.

    `hints` are those of the attempt, and `flags` the options with which `precede check` gets the same model. The
    attempt's time limit still applies; at it, or at Ctrl-C, the outcome keeps its verdict and what is explained so far.
    """
    induction, outcome.induction = outcome.induction, None
    started = time.monotonic()
    try:
        if formulas and induction and outcome.proved and not outcome.violated:
            _add_formulas(outcome, induction)
        # The analysis of a failure cannot describe the counters of a proof with self-addressed messages.
        can_explain = outcome.question.bounds.self_addressed == "forbidden"
        if outcome.verdict == Verdict.OPEN and outcome.reasons and not outcome.stopped:
            if induction and induction.failed and can_explain:
                _diagnose(outcome, induction, hints, flags)
            elif outcome.rewrite:
                outcome.remedy = Remedy("rewrite", outcome.rewrite, is_limit=True)
            else:
                from .remedies import suggest_larger_bound

                outcome.remedy = suggest_larger_bound(outcome, flags, "no hint changes the reason in the table")
    except TimeoutError:
        outcome.stopped = TIMED_OUT
    except KeyboardInterrupt:
        outcome.stopped = INTERRUPTED
    outcome.seconds += time.monotonic() - started


def _add_formulas(outcome: Outcome, induction: Induction) -> None:
    from .listing import list_invariant
    from .reduction import reduce_invariant

    size, removed = len(outcome.invariant), None
    try:
        with defer_signals():
            if not outcome.stopped and reduce_invariant(outcome, induction):
                removed = size - len(outcome.invariant)
    finally:
        outcome.formulas = list_invariant(outcome.invariant, induction, removed)


def _diagnose(outcome: Outcome, induction: Induction, hints: Sequence[UserProperty], flags: Sequence[str]) -> None:
    from .failure_analysis import FailureAnalysis
    from .remedies import choose_remedy

    solver = induction.search.solver

    def prove_with(more_hints: Sequence[str]) -> Outcome:
        trial = prove_model(
            outcome.question,
            [*hints, *load_hints(outcome.question, more_hints)],
            seeds=outcome.seeds,
            effort=solver.effort,
            seconds=solver.deadline and solver.deadline - time.monotonic(),
            on_text=lambda text: solver.on_progress(f"trying hints: {text}"),
        )
        if trial.stopped == INTERRUPTED:
            raise KeyboardInterrupt
        solver.on_progress("choosing a remedy")  # which raises TimeoutError if the trial has used up the time
        return trial

    with defer_signals():
        analysis = FailureAnalysis(outcome, induction)
        outcome.failure = analysis.describe_failure()
    outcome.remedy = choose_remedy(analysis, flags, prove_with)
    if outcome.remedy.kind != "invariant" and not analysis.threshold:  # else the cause is known, and is another
        advice = explain_open_proof(outcome.failure, outcome.rewrite, outcome.question)
        outcome.remedy = replace(outcome.remedy, direct_model=advice)
