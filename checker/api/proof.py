"""Proving a model for any number of messages, for `precede prove MODEL` and `precede.prove`.

This module has only the options and the result; the work is in `prover/`.
"""

import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.bounds import DESTS, Channel, Dests, SelfAddressed
from precede.checker.core.claims import refuse_paper
from precede.checker.core.job_scope import job_scope
from precede.checker.core.problem import DEFAULT_PROCESSES, Problem
from precede.checker.core.problem_options import ProblemOptions, Property, add_implied_properties, build_problem
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import UsageError
from precede.checker.support.options import Integer, Section, build_options, option, option_like, validate
from precede.checker.support.portable import use_workers
from precede.checker.support.progress import ProgressLine, text_callback
from precede.checker.support.verdicts import Verdict
from precede.models import Model
from .check_options import CheckOptions
from .job_outputs import guard_outputs
from .jobs import LimitOptions, translate_os_errors
from .results import Checked, save_trace

if TYPE_CHECKING:
    from precede.checker.prover.invariants.outcome import Outcome

MAX_SEEDS = MAX_EFFORT = 100
DEFAULT_SENDS = 3


@dataclass(frozen=True)
class ProveOptions:
    """The options of `precede prove MODEL`. Raises UsageError for a value out of range.

    `processes`, `sends` and a positive `crashes` bound only the runs that are explored before and after the proof.
    """

    model: str | type[Model] | Model
    dests: Dests | None = option_like(
        ProblemOptions, "dests", rule=tuple(dests for dests in DESTS if dests != "groups")
    )
    channel: Channel | None = option_like(ProblemOptions, "channel")
    self_addressed: SelfAddressed | None = option_like(ProblemOptions, "self_addressed")
    readings: tuple[str, ...] = option_like(ProblemOptions, "readings")
    settings: tuple[str, ...] = option_like(ProblemOptions, "settings")
    crashes: int = option_like(
        ProblemOptions,
        "crashes",
        help="Prove for any number of crashes. N, 1 if left out, bounds only the runs that are explored first.",
        metavar="[N]",
    )
    partial_sends: bool | None = option_like(ProblemOptions, "partial_sends")
    properties: tuple[Property, ...] = option_like(
        ProblemOptions,
        "properties",
        help="A property to prove, or path.py:name for your own; may be repeated. CausalOrder is added if the model "
        "claims it.  [default: what the model claims, and Integrity and SendProgress unless it waives them]",
    )
    hints: tuple[Property, ...] = option(
        (),
        "A property of states or packets that the invariant may use; may be repeated.",
        metavar="PATH.py:NAME",
        section=Section.MODEL,
        keyword="hint",
    )
    processes: int | None = option_like(
        ProblemOptions,
        "processes",
        help="Processes of the runs that are explored before and after the proof. A model that is made for a limited "
        f"number gets a theorem for N.  [default: {DEFAULT_PROCESSES}, or the number that the model is made for]",
    )
    sends: int | None = option_like(
        ProblemOptions,
        "sends",
        help=f"Sends in these runs, at most.  [default: {DEFAULT_SENDS}; fewer if relays, crashes or a size make "
        "that slow; without a proof, also the bound of `precede check`]",
    )
    seeds: int = option(
        3, "Run Z3 with N seeds. For a claim, each must prove every verification condition.", Integer(1, MAX_SEEDS), "N"
    )
    effort: int = option(1, "Multiply the resource limits by N before the result is open.", Integer(1, MAX_EFFORT), "N")
    time_limit: float | None = option_like(LimitOptions, "time_limit")
    workers: int | None = option_like(CheckOptions, "workers", help="Use at most N processors.  [default: all]")
    smt2: str | Path | None = option(
        None, "Write each verification condition into this folder, as an SMT-LIB file.", metavar="DIR"
    )
    formulas: bool = option(
        False,
        "Also print the invariant as formulas. For a model: in its own names, reduced to what the proof needs, as text "
        "and as LaTeX. For claims: with the goals, as Z3 gets them.",
    )
    verbose: bool = option(
        False,
        "For a model: also print the whole invariant, what the proof trusts, and how it was tested.",
        section=Section.OUTPUT,
    )
    rule: bool = option(
        False,
        "Exit with 0 also if only the delivery rule of a model with a buffer is proved, and the buffer agrees with it.",
    )

    def __post_init__(self) -> None:
        validate(self)
        refuse_paper(self.properties, "the prover takes no lemmas about steps")


def run_proof(options: ProveOptions, progress: ProgressLine | None = None, *, may_fix_size: bool = True) -> Outcome:
    """Try to prove a model, and show `progress` if given. Raises a PrecedeError for a mistake.

    Without `may_fix_size`, a model that is made for one number of processes gets no theorem for that number. The folder
    `smt2` is made before the attempt; `save_conditions` fills it.
    """
    processes = DEFAULT_PROCESSES if options.processes is None else options.processes
    sends = DEFAULT_SENDS if options.sends is None else options.sends
    problem = build_problem(
        options.model, processes, sends, dests=options.dests, channel=options.channel,
        settings=options.settings, readings=options.readings, properties=options.properties, crashes=options.crashes,
        partial_sends=options.partial_sends, self_addressed=options.self_addressed,
    )  # fmt: skip
    from precede.checker.prover.invariants.explanation.driver import explain_outcome
    from precede.checker.prover.invariants.fixed_size import prove_strongest
    from precede.checker.prover.invariants.theorem import load_hints, prove_model
    from precede.checker.prover.smtlib import prepare_folder
    from precede.checker.prover.solver_lock import exclusive_solver
    from precede.checker.prover.trusted.theories.user_properties import find_unprovable
    from precede.checker.search.self_hint import hinting_at_self_messages, suggest_self_messages

    if options.formulas and problem.bounds.self_addressed != "forbidden":
        raise UsageError("--formulas has no notation for a proof with messages to oneself; --smt2 writes its formulas")
    hints = load_hints(problem, options.hints)
    problem = problem if options.properties else add_implied_properties(problem)
    if options.smt2 is not None:
        prepare_folder(options.smt2)
    if progress and (refusal := find_unprovable([*problem.properties, *hints])):
        progress.log(f"{refusal}. Meanwhile, precede looks for a violation; Ctrl-C skips this")
    flags, started = _list_model_flags(options), time.monotonic()

    def attempt(problem: Problem) -> Outcome:
        seconds = options.time_limit and options.time_limit - (time.monotonic() - started)
        outcome = prove_model(
            problem, hints, seeds=options.seeds, effort=options.effort, seconds=seconds,
            on_text=text_callback(progress), may_lower_sends=options.sends is None, keep_induction=True,
            tests_refused=True, has_default_bound=options.sends is None and processes == DEFAULT_PROCESSES,
            takes_samples=True,
        )  # fmt: skip
        explain_outcome(outcome, hints, flags, formulas=options.formulas)
        if not problem.calls.model.direct and outcome.verdict != Verdict.PROVED:
            from precede.checker.prover.invariants.rule.driver import prove_rule

            prove_rule(outcome, hints, options.effort, seconds, text_callback(progress), flags)
        return outcome

    with use_workers(options.workers), exclusive_solver(), hinting_at_self_messages(problem):
        if may_fix_size:
            keeps_processes, keeps_sends = options.processes is not None, options.sends is not None
            outcome = prove_strongest(problem, attempt, keeps_processes=keeps_processes, keeps_sends=keeps_sends)
        else:
            outcome = attempt(problem)
    outcome.seconds = time.monotonic() - started
    outcome.verbose, outcome.accepts_rule = options.verbose, options.rule
    if outcome.trace and outcome.trace.violation and not outcome.trace.plan:
        outcome.hint = suggest_self_messages(outcome.question, outcome.trace.violation.property, outcome.trace.schedule)
    return outcome


def _list_model_flags(options: ProveOptions) -> list[str]:
    """Return the flags that give `precede check` the same model, channels and faults."""
    values: list[tuple[str, object]]
    values = [("--dests", options.dests), ("--channel", options.channel), ("--crash", options.crashes)]
    values += [("--self", options.self_addressed)]
    values += [("--reading", reading) for reading in options.readings]
    values += [("--set", setting) for setting in options.settings]
    flags = [word for flag, value in values if value for word in (flag, str(value))]
    if options.partial_sends is not None:
        flags.append("--partial-sends" if options.partial_sends else "--no-partial-sends")
    return flags


def save_conditions(outcome: Outcome, folder: str | Path) -> int:
    """Write each verification condition into `folder` as an SMT-LIB file, and return their number."""
    from precede.checker.prover.smtlib import write_queries
    from precede.checker.prover.solver_lock import exclusive_solver

    with exclusive_solver():
        return len(write_queries(outcome.queries, Path(folder)))


class Theorem(Checked):
    """The result of `prove`. It is true exactly if its `exit_code` is 0; as a string it is the command's output.

    `verdict` is `proved`, `violated`, `open` or `outside the subset`. Its other attributes are as in `Checked`.
    """

    result: Outcome
    size: int | None
    """The only number of processes that the result is about; None for any number."""
    invariant: list[dict[str, str]]
    """The conjuncts of the inductive invariant, each with its `text` and what it is `about`."""
    formulas: dict[str, Any] | None
    """With `formulas=True`, the reduced invariant: its `conjuncts`, their `definitions`, and all of it as `latex`."""
    failure: dict[str, Any] | None
    """If an induction fails: its `step`, `file` and `line`, and the description of a small `state` that breaks it."""
    remedy: dict[str, Any] | None
    """If the verdict is `open`: the `kind` and `text` of what to do next, with a `command` or the `code` of hints."""
    rule: dict[str, Any] | None
    """If a hold-back buffer prevents a proof: the properties `proved` of the delivery rule alone, and whether the model
    `agrees` with that rule in the runs that were tried. This is no proof of the model."""
    hypotheses: list[str]
    """What the theorem assumes about a run, besides its load and its channels."""
    conditions: int
    """The number of verification conditions that Z3 proved."""

    @property
    def proved(self) -> bool:
        """Whether every property is proved for any number of messages, and for `size` processes or any number."""
        return self.verdict == Verdict.PROVED

    holds = proved


@explain_arguments
def prove(
    model: str | type[Model] | Model,
    *,
    dests: Dests | None = None,
    channel: Channel | None = None,
    self: SelfAddressed | None = None,
    reading: Iterable[str] | str = (),
    set: Mapping[str, Any] | Iterable[str] | str = (),
    property: Iterable[Property] | Property = (),
    hint: Iterable[Property] | Property = (),
    processes: int | None = None,
    sends: int | None = None,
    seeds: int = ProveOptions.seeds,
    effort: int = ProveOptions.effort,
    time_limit: float | None = None,
    trace: str | Path | None = None,
    smt2: str | Path | None = None,
    crash: int = 0,
    partial_sends: bool | None = None,
    formulas: bool = False,
    verbose: bool = False,
    rule: bool = False,
    workers: int | None = None,
) -> Theorem:
    """Prove a model for any number of processes and messages, or say why not.

    A model that is made for one number of processes is proved for that number, which the result has as `size`.
    Unless its class or `processes` states that number, the verdict stays `open`.
    `model` is a built-in name, "path/to/file.py:Class", a class or an instance. The options are those of `precede
    prove`, with the same names; `property` and `hint` may be functions, `time_limit` is in seconds, and `trace` names a
    file for a counterexample. `smt2` names a folder for the verification conditions, one SMT-LIB file each.
    With `crash=1` (or True), the theorem covers any number of crashes; `partial_sends` lets them cut a send short.
    `formulas` reduces the invariant to what the proof needs, and adds it to the result as text and as LaTeX.
    With `rule`, `exit_code` is 0 also if the delivery rule is proved and the buffer agrees with it.
    A mistake raises a `PrecedeError`.
    """
    if isinstance(model, str) and model.upper().startswith("C-") and ":" not in model:
        raise UsageError(f"{model} is a claim of a paper, and no model: call prove_claims({model!r})")
    crash = int(crash) if isinstance(crash, bool) else crash
    options = build_options(ProveOptions, locals())
    # Not `library_call`: after Ctrl-C, the result is returned with the verdict `open`.
    with guard_outputs(locals()), translate_os_errors(), job_scope():
        outcome = run_proof(options)
        save_trace(outcome.trace, trace)
        if smt2 is not None:
            save_conditions(outcome, smt2)
    return Theorem.from_report(outcome)
