"""Tries to prove the delivery rule of a model that is refused or open, and then compares the model with it."""

import re
import time
from collections.abc import Callable, Sequence
from contextlib import closing, nullcontext
from dataclasses import replace

from precede.checker.core.limits import poll_stuck_calls
from precede.checker.core.loading.user_code import format_exception
from precede.checker.core.model_hooks import find_hooks
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty
from precede.checker.core.property_records import CAUSAL_ORDER, FIFO_ORDER, INTEGRITY, MINIMALITY, SEND_PROGRESS
from precede.checker.support.errors import ModelError, PrecedeError
from precede.checker.support.stop_reason import INTERRUPTED
from precede.checker.support.verdicts import Verdict
from precede.proofs.framework.solver import defer_signals
from ...trusted.requirements import PROVABLE, list_goals
from ...trusted.symexec.context import ignoring_bookkeeping
from ...trusted.symexec.errors import Location, Unsupported
from ...trusted.symexec.obstacles import blame_stored_input, suggest_loop_remedy
from ...trusted.symexec.translation import rule_model
from ...trusted.symexec.translation.algorithm import translate_direct
from ...trusted.symexec.translation.model_interface import STATE, overrides
from ...trusted.symexec.translation.waiting import IS_KEPT, LEAVES_UNCHANGED
from ..explanation.driver import explain_outcome
from ..explanation.hold_back import advise_direct_model, suggest_outbox
from ..outcome import Outcome
from ..searches import Searches
from ..theorem import TIMED_OUT, prove_model
from .buffer_search import Field, name_field, observe_runs
from .conformance import PairedModel, RuleComparison
from .result import NOT_SEPARATED, RuleResult
from .wrapping import build_rule, with_model, wrap_model

SAFETY = (CAUSAL_ORDER.name, FIFO_ORDER.name, INTEGRITY.name)
"""The properties that no lost packet can violate."""


def prove_rule(
    outcome: Outcome, hints: Sequence[UserProperty], effort: int, seconds: float | None, on_text: Callable[[str], None],
    flags: Sequence[str] = (),
) -> None:  # fmt: skip
    """Fill in `outcome.rule`, if the model is neither proved nor refuted, and only buffers what a direct one refuses.

    `seconds` is the time limit of the whole attempt. At it, or at Ctrl-C, the outcome keeps what is known so far.
    `flags` are as in `explain_outcome`.
    """
    if outcome.verdict not in (Verdict.OPEN, Verdict.UNSUPPORTED) or outcome.stopped or not _may_have_rule(outcome):
        return
    started = time.monotonic()
    deadline = None if seconds is None else started + seconds - outcome.seconds
    searches = Searches(outcome, effort, deadline, lambda text: on_text(f"the delivery rule: {text}"))
    try:
        time_limit = nullcontext() if seconds is None else poll_stuck_calls(lambda _: searches.seconds_left())
        with time_limit, closing(searches.long_runs):
            _prove_and_compare(searches, hints, flags)
    except (TimeoutError, KeyboardInterrupt) as stop:
        outcome.stopped = TIMED_OUT if isinstance(stop, TimeoutError) else INTERRUPTED
        _note_failure(outcome.rule, outcome.stopped)
    except Exception as error:  # the verdict on the model is given, and no failure of a wrapper may hide it
        _note_failure(outcome.rule, _describe_error(error))
    outcome.seconds += time.monotonic() - started


def _may_have_rule(outcome: Outcome) -> bool:
    model = outcome.question.calls.model
    has_other_steps = any(overrides(model, name) for name in ("internal", "signal", "joint")) or find_hooks(model)
    return not (model.direct or model.semantic or has_other_steps) and bool(_list_properties(outcome.question))


def _list_properties(problem: Problem) -> tuple[str, ...]:
    """Return the properties that are only about sends and deliveries. The others may read the buffer."""
    return tuple(name for name in list_goals(problem) if name in PROVABLE and name != MINIMALITY.name)


def _describe_error(error: Exception) -> str:
    """Describe an error; an obstacle as the refusal of a model does, with its line and its remedy."""
    if not isinstance(error, Unsupported):
        return str(error) if isinstance(error, PrecedeError) else format_exception(error)
    error.others = []
    if error.place and error.place[0] == rule_model.__file__:  # a line of the wrapper, which the user cannot change
        return error.what
    blame_stored_input(error)
    suggest_loop_remedy(error)
    return str(error).removeprefix("unsupported: ")


def _note_failure(result: RuleResult | None, reason: str) -> None:
    if result and result.proof is not None:
        result.uncompared = reason
    elif result:
        result.reason = reason


def _prove_and_compare(searches: Searches, hints: Sequence[UserProperty], flags: Sequence[str]) -> None:
    outcome, problem = searches.outcome, searches.outcome.question
    seen, model = observe_runs(problem), problem.calls.loaded.model
    if not seen.can_be_direct or not (buffer := seen.find_buffer()):
        return
    outcome.rule = result = RuleResult(name_field(model, buffer))
    rule = build_rule(model, buffer, problem.calls.start(1))
    try:
        with ignoring_bookkeeping() as bookkeeping, defer_signals():
            # A refusal comes sooner here than after the model checking of a proof.
            algorithm = translate_direct(rule, problem.size)
    except Unsupported as error:
        suggest_outbox(error, model, seen)
        raise
    # On a FIFO channel, the buffer gets each sender's packets in order. The comparison shows whether it keeps that.
    is_fifo = problem.bounds.channel.startswith("fifo")
    bounds = replace(problem.bounds, channel="fifo-delivery") if is_fifo else problem.bounds
    # A statistic may count what the rule never sees, such as the packets that have waited.
    statistics = {path for path in seen.initial if _name_in_formulas(path) in bookkeeping.untracked}
    skipped = seen.unsteady | statistics | {buffer}
    comparison = RuleComparison(problem, wrap_model(PairedModel, model, rule, is_fifo, frozenset(skipped)), searches)
    names = _list_properties(problem)
    try:
        proof = _prove(searches, with_model(problem, rule, bounds), names, hints)
    except ModelError:
        result.reason = _explain_failing_rule(result.buffer)
        return
    result.reason = _explain_unproved(proof, result.buffer)
    if proof.violated and outcome.outside:  # a direct model needs the rest of that field
        outcome.outside.instead = outcome.outside.instead.replace(result.buffer, f"the packets in {result.buffer}")
    # Each property has needed the obligation that a packet is kept. If that may have failed, prove those that do not.
    drops = [one.location for one in algorithm.receive.obligations if one.text == IS_KEPT]
    safety = tuple(name for name in names if name in SAFETY)
    if drops and safety and not (proof.proved or proof.violated or proof.stopped):
        lossy = build_rule(model, buffer, problem.calls.start(1), must_keep=False)
        proof = _prove(searches, with_model(problem, lossy, bounds), safety, hints)
        result.reason = _explain_unproved(proof, result.buffer) or _explain_drop(names, drops, str(result.reason))
    if proof.verdict == Verdict.OPEN and not proof.proved:
        _adopt_diagnosis(outcome, proof, hints, flags)
    proof.induction = None  # it is large
    if proof.stopped in (TIMED_OUT, INTERRUPTED):
        outcome.stopped = proof.stopped
    if not proof.proved or proof.violated or proof.stopped:
        return
    result.proof, result.direct_model = proof, advise_direct_model(problem, buffer, seen)
    result.skipped = sorted(name_field(model, path) for path in skipped - {buffer})
    comparison.finish(result)


def _prove(searches: Searches, problem: Problem, names: tuple[str, ...], hints: Sequence[UserProperty]) -> Outcome:
    others = tuple(name for name in names if name != SEND_PROGRESS.name)  # it would rule out the faster engines
    return prove_model(
        replace(problem, properties=others or names, checks_senders=others != names), hints,
        seeds=searches.outcome.seeds, effort=searches.effort, seconds=searches.seconds_left(),
        on_text=searches.on_text, tests_open=False, keep_induction=True,
    )  # fmt: skip


def _adopt_diagnosis(outcome: Outcome, proof: Outcome, hints: Sequence[UserProperty], flags: Sequence[str]) -> None:
    """Give the model the diagnosis of its rule's open `proof`. That has no buffer, so the buffer is not to blame."""
    if outcome.remedy and not outcome.remedy.direct_model:  # the model's own diagnosis has found another cause
        return
    if any(text in reason for text in (IS_KEPT, LEAVES_UNCHANGED) for reason in proof.reasons.values()):
        return  # the proof has failed at the waiting of a packet, and not at the rule
    proof.larger_checks = outcome.larger_checks
    explain_outcome(proof, hints, flags, formulas=False)
    if proof.failure and (remedy := proof.remedy):
        if remedy.kind == "invariant":  # it has not been tried on the whole model
            remedy = replace(remedy, text=f"for the delivery rule alone, {remedy.text}")
        outcome.failure, outcome.remedy, outcome.lost = proof.failure, remedy, proof.lost


def _explain_drop(names: Sequence[str], drops: Sequence[Location], failure: str) -> str | None:
    """Say why the properties beyond safety are open. Of the lines in `drops`, prefer the one that `failure` names."""
    unproved = [name for name in names if name not in SAFETY]
    if not unproved:
        return None
    places = list(dict.fromkeys(f"{file}, line {line}" for file, line in drops))
    named = [place for place in places if re.search(rf"{re.escape(place)}\b", failure)]
    return f"no proof of {', '.join(unproved)}: could not prove at {' or '.join(named or places)} that {IS_KEPT}"


def _explain_failing_rule(buffer: str) -> str:
    """Explain a rule that fails in a run. No run of the model has failed, so the fault may be the wrapper's."""
    return f"{NOT_SEPARATED}: the code does not work with {buffer} reset, which may hold more than the waiting packets"


def _name_in_formulas(path: Field) -> str:
    return ".".join([STATE, *(selector.strip(".[]'\"") for selector in path)])


def _explain_unproved(proof: Outcome, buffer: str) -> str | None:
    if proof.violated:
        return _explain_failing_rule(buffer)
    if proof.outside and proof.outside.place and LEAVES_UNCHANGED in proof.outside.what:  # a run has shown that
        (file, line), changed = proof.outside.place, proof.outside.what.partition(LEAVES_UNCHANGED)[2].strip()
        return f"{NOT_SEPARATED}: {file}, line {line}: a packet that waits changes {changed}, and not only {buffer}"
    if proof.outside or proof.stopped:
        return _describe_error(proof.outside) if proof.outside else proof.stopped
    unproved = (name for name in proof.names if name not in proof.proved)
    return next((f"{name} is open: {proof.why_unproved(name)}" for name in unproved), None)
