"""`precede prove`: prove a model, or the claims of the papers, for any number of processes and messages."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from precede.checker.api.proof import ProveOptions, run_proof, save_conditions
from precede.checker.support.errors import PrecedeError, UsageError
from precede.checker.support.options import Section
from precede.checker.support.progress import ProgressLine
from .check import parse_check
from .declared_options import Seconds, apply_options, declared_option, declared_options, option_in
from .modes import reject_options
from .options import (
    console_for,
    json_option,
    probe_folder,
    probe_targets,
    run_options,
)
from .result_output import report

prove_options = apply_options(
    click.argument("ids", nargs=-1, metavar="[MODEL | CLAIM...]"),
    declared_options(ProveOptions, without=("crashes", "partial_sends")),
    declared_option(ProveOptions, "crashes", is_flag=False, flag_value=1, show_default=False),
    declared_option(ProveOptions, "partial_sends"),
    run_options,
    option_in(Section.LIMITS, "--condition-limit", type=Seconds(), metavar="SECONDS",
              help="For claims: leave a verification condition open after this time with one seed."),
    option_in(Section.OUTPUT, "--traces", "folder", type=click.Path(path_type=Path), metavar="FOLDER",
              help="For claims: write each counterexample into this folder, as the trace ID.json."),
    click.option("--formulas", is_flag=True,
                 help="For claims: also print the goals and the invariants as Z3 gets them."),
    json_option,
)  # fmt: skip


@click.command()
@prove_options
def prove(
    ids: tuple[str, ...], seeds: int, condition_limit: float | None, folder: Path | None, formulas: bool,
    smt2: str | None, json_target: str | None, trace_target: str | None, **model_values: Any,
) -> int:  # fmt: skip
    """Prove an algorithm, or claims of the papers, for any number of processes and messages.

    MODEL is a built-in name or path/to/file.py:Class; precede finds the invariant by itself. The result is proved (exit
    code 0), violated (11, 12 or 13), open (3), or unsupported Python code (150).

    CLAIM is an id such as C-KS-T4, whose proof comes with precede. All claims are decided when nothing is named. The
    exit code is 0 when none is open, and 3 when one is, or when Ctrl-C or --time-limit ended the work.
    """
    if not any(map(_is_model_name, ids)):
        time_limit = model_values.pop("time_limit")
        reject_options("a model, such as rst or my_algorithm.py:Mine", "trace_target", "open", *model_values)
        return _prove_claims(ids, seeds, condition_limit, time_limit, folder, formulas, smt2, json_target)
    if len(ids) > 1:
        raise UsageError(f"{' '.join(ids)}: name one model, or any number of claims")
    reject_options("claims of the papers, such as C-KS-T4", "condition_limit", "folder", "formulas")
    options = ProveOptions(ids[0], seeds=seeds, smt2=smt2, **model_values)
    probe_targets(json_target, trace_target)
    try:
        with ProgressLine() as progress:
            outcome = run_proof(options, progress)
    except PrecedeError as error:
        if error.report is not None:  # the run to an exception of the model or of a property
            report(error.report, trace_target, json_target)
        raise
    try:
        exit_code = report(outcome, trace_target, json_target)
        if trace_target is None and outcome.trace and outcome.long_runs and outcome.long_runs.violation:
            console_for(json_target).print("\n--trace FILE writes the counterexample, which is too long to show")
        return exit_code
    finally:
        if smt2 is not None:
            _print_conditions(smt2, save_conditions(outcome, smt2), json_target)


def _is_model_name(name: str) -> bool:
    from precede.models.catalog import CATALOG

    return ":" in name or name.endswith(".py") or name.partition("@")[0] in CATALOG


def _prove_claims(
    ids: tuple[str, ...], seeds: int, condition_limit: float | None, time_limit: float | None, folder: Path | None,
    formulas: bool, smt2: str | None, json_target: str | None,
) -> int:  # fmt: skip
    probe_targets(json_target)
    probe_folder(folder, "--traces", "trace.json")
    from precede.checker.prover.claim_proofs import ClaimProofs
    from precede.checker.prover.smtlib import prepare_folder

    proofs = ClaimProofs(ids, seeds, formulas)
    export = None if smt2 is None else prepare_folder(smt2)
    try:
        with ProgressLine() as progress:
            proofs.run(
                condition_limit, progress.update, folder, lambda words: parse_check(words).build_problem(), time_limit
            )
    finally:  # an error does not lose the claims that are decided
        report(proofs, None, json_target)
    if export is not None:
        _print_conditions(export, proofs.save_conditions(export), json_target)
    return proofs.exit_code


def _print_conditions(folder: str | Path, count: int, json_target: str | None) -> None:
    console_for(json_target).print(f"\nverification conditions written to {Path(folder)}: {count}")
