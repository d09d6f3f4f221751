"""`precede prove`: prove a model, or the claims of the papers, for any number of processes and messages."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from precede.checker.api.proof import MAX_SEEDS, ProveOptions, run_proof, save_conditions
from precede.checker.core.bounds import CHANNELS, DESTS
from precede.checker.support.errors import UsageError
from precede.checker.support.progress import ProgressLine
from .check import parse_check
from .modes import reject_options
from .options import (
    Seconds,
    apply_options,
    console_for,
    json_option,
    probe_folder,
    probe_targets,
    run_options,
    time_limit_option,
)
from .result_output import report

prove_options = apply_options(
    click.argument("ids", nargs=-1, metavar="[MODEL | CLAIM...]"),
    click.option("--dests", type=click.Choice([dests for dests in DESTS if dests != "groups"]),
                 help="Whom a message may address.  [default: the widest load of the model]"),
    click.option("--channel", type=click.Choice(CHANNELS),
                 help="What the channels promise.  [default: the weakest that the model is made for]"),
    click.option("--reading", "readings", multiple=True, metavar="ID",
                 help="A reading, such as RST-2c; may be repeated."),
    click.option("--set", "settings", multiple=True, metavar="NAME=VALUE", help="A parameter of the model."),
    click.option("--property", "properties", multiple=True, metavar="NAME",
                 help="A property to prove besides CausalOrder, or path.py:name for your own; may be repeated.  "
                 "[default: what the model claims]"),
    click.option("--hint", "hints", multiple=True, metavar="PATH.py:NAME",
                 help="A property of states or packets that the invariant may use; may be repeated."),
    click.option("--processes", default=ProveOptions.processes, show_default=True, metavar="N",
                 help="Processes of the runs that are explored before and after the proof."),
    click.option("--sends", default=ProveOptions.sends, show_default=True, metavar="T",
                 help="Sends in these runs, at most."),
    click.option("--effort", default=ProveOptions.effort, show_default=True, metavar="N",
                 help="Multiply the resource limits by N before the result is open."),
    time_limit_option,
    run_options,
    click.option("--seeds", type=click.IntRange(1, MAX_SEEDS), default=ProveOptions.seeds, show_default=True,
                 metavar="N", help="Run Z3 with N seeds. For a claim, each must prove every verification condition."),
    click.option("--condition-limit", type=Seconds(), default=30.0, show_default=True, metavar="SECONDS",
                 help="For claims: the time limit for each verification condition and seed; then it is open."),
    click.option("--traces", "folder", type=click.Path(path_type=Path), metavar="FOLDER",
                 help="For claims: write each counterexample into this folder, as the trace ID.json."),
    click.option("--formulas", is_flag=True,
                 help="For claims: also print the goals and the invariants as Z3 gets them."),
    click.option("--smt2", metavar="DIR",
                 help="Write each verification condition into this folder, as an SMT-LIB file."),
    json_option,
)  # fmt: skip


@click.command()
@prove_options
def prove(
    ids: tuple[str, ...], seeds: int, condition_limit: float, folder: Path | None, formulas: bool,
    smt2: str | None, json_target: str | None, trace_target: str | None, **model_values: Any,
) -> int:  # fmt: skip
    """Prove an algorithm, or claims of the papers, for any number of processes and messages.

    MODEL is a built-in name or path/to/file.py:Class; precede finds the invariant by itself. The result is proved (exit
    code 0), violated (11, 12 or 13), open (3), or unsupported Python code (150).

    CLAIM is an id such as C-KS-T4, whose proof was written by hand. All claims are decided when nothing is named. The
    exit code is 0 when none is open, and 3 when one is or Ctrl-C ended the work.
    """
    if not any(map(_is_model_name, ids)):
        reject_options("a model, such as rst or my_algorithm.py:Mine", "trace_target", *model_values)
        return _prove_claims(ids, seeds, condition_limit, folder, formulas, smt2, json_target)
    if len(ids) > 1:
        raise UsageError(f"{' '.join(ids)}: name one model, or any number of claims")
    reject_options("claims of the papers, such as C-KS-T4", "condition_limit", "folder", "formulas")
    options = ProveOptions(ids[0], seeds=seeds, smt2=smt2, **model_values)
    probe_targets(json_target, trace_target)
    with ProgressLine() as progress:
        outcome = run_proof(options, progress)
    try:
        return report(outcome, trace_target, json_target)
    finally:
        if smt2 is not None:
            _print_conditions(smt2, save_conditions(outcome, smt2), json_target)


def _is_model_name(name: str) -> bool:
    from precede.models.catalog import CATALOG

    return ":" in name or name.endswith(".py") or name.partition("@")[0] in CATALOG


def _prove_claims(
    ids: tuple[str, ...], seeds: int, condition_limit: float, folder: Path | None, formulas: bool, smt2: str | None,
    json_target: str | None,
) -> int:  # fmt: skip
    probe_targets(json_target)
    probe_folder(folder, "--traces", "trace.json")
    from precede.checker.prover.claim_proofs import ClaimProofs
    from precede.checker.prover.smtlib import prepare_folder

    proofs = ClaimProofs(ids, seeds, formulas)
    export = None if smt2 is None else prepare_folder(smt2)
    try:
        with ProgressLine() as progress:
            proofs.run(condition_limit, progress.update, folder, lambda words: parse_check(words).build_problem())
    finally:  # an error does not lose the claims that are decided
        report(proofs, None, json_target)
    if export is not None:
        _print_conditions(export, proofs.save_conditions(export), json_target)
    return proofs.exit_code


def _print_conditions(folder: str | Path, count: int, json_target: str | None) -> None:
    console_for(json_target).print(f"\nverification conditions written to {Path(folder)}: {count}")
