"""`precede prove CLAIM...` and `precede.prove_claims`: Z3 checks the written proofs of the papers' theorems."""

from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import PrecedeError
from precede.checker.support.hooks import problem_parsers
from precede.checker.support.options import (
    Duration,
    FilePath,
    Section,
    build_options,
    option,
    option_like,
    several,
    validate,
)
from precede.checker.support.output_kinds import TRACE
from precede.checker.support.portable import use_workers
from precede.checker.support.progress import ProgressLine, text_callback
from .job_outputs import guard_outputs
from .jobs import library_call, probe_folder
from .proof import ProveOptions

if TYPE_CHECKING:
    from precede.checker.prover.claim_proofs import ClaimProofs


@dataclass(frozen=True, kw_only=True)
class ClaimProofOptions:
    """The options of `precede prove CLAIM...`. Raises UsageError for a value out of range."""

    ids: tuple[str, ...] = ()
    """The claims to decide; empty for all."""
    seeds: int = option_like(ProveOptions, "seeds")
    time_limit: float | None = option_like(ProveOptions, "time_limit")
    smt2: str | Path | None = option_like(ProveOptions, "smt2")
    workers: int | None = option_like(ProveOptions, "workers")
    condition_limit: float | None = option(
        None,
        "For claims: leave a verification condition open after this time with one seed.",
        Duration(),
        "SECONDS",
        section=Section.LIMITS,
    )
    traces: str | Path | None = option(
        None,
        "For claims: write each counterexample into this folder, as the trace ID.json.",
        FilePath(),
        "FOLDER",
        section=Section.OUTPUT,
    )
    formulas: bool = option(False, "For claims: also print the goals and the invariants as Z3 gets them.")

    def __post_init__(self) -> None:
        validate(self)


def run_claim_proofs(options: ClaimProofOptions, progress: ProgressLine | None = None) -> ClaimProofs:
    """Decide the claims. Raises a PrecedeError for a mistake; its `report` has the claims that were decided before."""
    from precede.checker.prover.claim_proofs import ClaimProofs
    from precede.checker.prover.smtlib import prepare_folder
    from precede.checker.prover.solver_lock import exclusive_solver

    proofs = ClaimProofs(options.ids, options.seeds, options.formulas)
    probe_folder(options.traces, "--traces", dict.fromkeys(proofs.trace_names, TRACE))
    if options.smt2 is not None:
        prepare_folder(options.smt2)
    folder = None if options.traces is None else Path(options.traces)
    # A false claim describes its counterexample by arguments of `precede check`, which only the command line can parse.
    parse_problem = problem_parsers[-1]
    try:
        with use_workers(options.workers), exclusive_solver():  # Z3 serves one thread at a time
            proofs.run(options.condition_limit, text_callback(progress), folder, parse_problem, options.time_limit)
    except PrecedeError as error:
        error.report = proofs
        raise
    return proofs


def save_claim_conditions(proofs: ClaimProofs, folder: str | Path) -> int:
    """Write each verification condition into `folder` as an SMT-LIB file, and return their number."""
    from precede.checker.prover.solver_lock import exclusive_solver

    with exclusive_solver():
        return proofs.save_conditions(Path(folder))


@explain_arguments
def prove_claims(
    ids: Iterable[str] | str = (),
    *,
    seeds: int = ProveOptions.seeds,
    time_limit: float | None = None,
    smt2: str | Path | None = None,
    condition_limit: float | None = None,
    traces: str | Path | None = None,
    formulas: bool = False,
    workers: int | None = None,
) -> ClaimProofs:
    """Let Z3 check the proofs of the papers' claims that come with precede, such as "C-KS-T4"; by default all.

    The options are those of `precede prove CLAIM...`, with the limits in seconds. The verdict is `refuted` if a claim
    is false, else `open` if one is open or the work was stopped, else `proved`. A mistake raises a `PrecedeError`.
    """
    options = build_options(ClaimProofOptions, locals() | {"ids": several(ids)})
    with guard_outputs(locals()), library_call():
        proofs = run_claim_proofs(options)
        if smt2 is not None:
            save_claim_conditions(proofs, smt2)
    return proofs
