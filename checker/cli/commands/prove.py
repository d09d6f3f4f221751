"""`precede prove`: prove a model, or the claims of the papers, for any number of processes and messages.

These are two jobs, and the arguments tell them apart. For a model, `run_proof` looks for an invariant. For claims, such
as the theorem C-KS-T4, `run_claim_proofs` lets Z3 check proofs that come with precede. Each job refuses the options of
the other.
"""

from pathlib import Path
from typing import Any

import click

from precede.checker.api.claim_proofs import ClaimProofOptions, run_claim_proofs, save_claim_conditions
from precede.checker.api.proof import ProveOptions, run_proof, save_conditions
from precede.checker.support.errors import UsageError
from precede.checker.support.portable import reuse_freed_memory
from precede.checker.support.progress import LoggedProgress
from precede.models.catalog import CATALOG
from ..common.declared_options import declared_option, declared_options
from ..common.options import console_for, json_option, reject_options, run_options
from ..common.result_output import report, run_job


@click.command()
@click.argument("ids", nargs=-1, metavar="[MODEL | CLAIM...]")
@declared_options(ProveOptions, without=("crashes", "partial_sends"))
@declared_option(ProveOptions, "crashes", is_flag=False, flag_value=1, show_default=False)  # N may be left out
@declared_option(ProveOptions, "partial_sends")
@run_options
@declared_options(ClaimProofOptions, "condition_limit", "traces")
@json_option
def prove(
    ids: tuple[str, ...], seeds: int, condition_limit: float | None, traces: Path | None, formulas: bool,
    smt2: str | None, json_target: str | None, trace_target: str | None, **model_values: Any,
) -> int:  # fmt: skip
    """Prove an algorithm, or claims of the papers, for any number of processes and messages.

    MODEL is a built-in name or path/to/file.py:Class; precede finds the invariant by itself. The result is proved (exit
    code 0), violated (11, 12 or 13), open (3), or unsupported Python code (150). With --rule, a proved delivery rule
    with which the buffer agrees gives 0 too.

    CLAIM is an id such as C-KS-T4, whose proof comes with precede. All claims are decided when nothing is named. The
    exit code is 12 if one is refuted, and else 3 if one is open, or if Ctrl-C or --time-limit ended the work.
    """
    if not any(map(_is_model_name, ids)):
        limits = {name: model_values.pop(name) for name in ("time_limit", "workers")}  # claims take these too
        reject_options("a model, such as rst or my_algorithm.py:Mine", "trace_target", "open", *model_values)
        claims = ClaimProofOptions(
            ids=ids, seeds=seeds, smt2=smt2, condition_limit=condition_limit, traces=traces, formulas=formulas,
            **limits,
        )  # fmt: skip
        return _prove_claims(claims, json_target)
    if len(ids) > 1:
        raise UsageError(f"{' '.join(ids)}: name one model, or any number of claims")
    reject_options("claims of the papers, such as C-KS-T4", "condition_limit", "traces")
    options = ProveOptions(ids[0], seeds=seeds, smt2=smt2, formulas=formulas, **model_values)
    reuse_freed_memory()
    outcome = run_job(run_proof, options, trace_target, json_target, LoggedProgress)
    try:
        return report(outcome, trace_target, json_target)
    finally:
        if smt2 is not None:
            _print_conditions(smt2, save_conditions(outcome, smt2), json_target)


def _is_model_name(name: str) -> bool:
    """Tell a model from the id of a claim: it is FILE:CLASS, a file, or a built-in NAME or NAME@WRAPPER."""
    return ":" in name or name.endswith(".py") or name.partition("@")[0] in CATALOG


def _prove_claims(options: ClaimProofOptions, json_target: str | None) -> int:
    proofs = run_job(run_claim_proofs, options, json_target=json_target, line=LoggedProgress)
    exit_code = report(proofs, json_target=json_target)
    if options.smt2 is not None:
        _print_conditions(options.smt2, save_claim_conditions(proofs, options.smt2), json_target)
    return exit_code


def _print_conditions(folder: str | Path, count: int, json_target: str | None) -> None:
    console_for(json_target).print(f"\nverification conditions written to {Path(folder)}: {count}")
