"""`precede prove`: the claims of the papers, proved or refuted for any number of processes and messages."""

from __future__ import annotations

import inspect
from collections.abc import Container, Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from ..errors import HOLDS, INCOMPLETE, EnvironmentProblem, UsageError
from ..files import probe
from ..formats import PROOFS
from .options import STDOUT, Question, Seconds, ask, json_option, probe_targets, write_json
from .prove_model import answer_about_model, model_proof_options, names_a_model

if TYPE_CHECKING:
    from precede.proofs.claims import Claim
    from precede.proofs.proving import Proof


@click.command()
@click.argument("ids", nargs=-1, metavar="[MODEL | CLAIM...]")
@model_proof_options
@click.option(
    "--seeds",
    type=click.IntRange(1, 100),
    default=3,
    show_default=True,
    metavar="N",
    help="Ask Z3 with so many seeds. For a claim, each has to prove every condition.",
)
@click.option(
    "--condition-limit",
    type=Seconds(),
    default=30.0,
    show_default=True,
    metavar="SECONDS",
    help="For claims: the most time for one condition and seed; what takes longer is open.",
)
@click.option(
    "--traces",
    "folder",
    type=click.Path(path_type=Path),
    metavar="FOLDER",
    help="For claims: write each refuting run into this folder, as the trace ID.json.",
)
@click.option("--formulas", is_flag=True, help="For claims: also print the goals and the invariants as Z3 gets them.")
@click.option("--smt2", metavar="DIR", help="Write each verification condition into this folder, as an SMT-LIB file.")
@json_option
def prove(
    ids: tuple[str, ...], seeds: int, condition_limit: float, folder: Path | None, formulas: bool,
    smt2: str | None, json_target: str | None, **about_model: Any,
) -> int:  # fmt: skip
    """Prove an algorithm, or claims of the papers, for any number of processes and messages.

    MODEL is a built-in name or path/to/file.py:Class; precede finds the invariant by itself. The answer is proved (exit
    code 0), violated (11, 12 or 13), open (3), or outside the subset of Python that is understood (150).

    CLAIM is an id such as C-KS-T4, whose proof was written by hand. All claims are decided when nothing is named. The
    exit code is 0 when none is open, and 3 when one is or Ctrl-C ended the work.
    """
    if any(map(names_a_model, ids)):
        if len(ids) > 1:
            raise UsageError(f"{' '.join(ids)}: name one model, or any number of claims")
        _refuse(("condition_limit", "folder", "formulas"), "claims of the papers, such as C-KS-T4")
        return answer_about_model(ids[0], seeds, json_target, smt2=smt2, **about_model)
    _refuse(about_model, "a model, such as rst or my_algorithm.py:Mine")
    probe_targets(json_target)
    if folder is not None and not folder.is_dir():
        raise EnvironmentProblem(f"--traces {folder}: there is no such folder")
    if folder is not None:
        probe(folder / "trace.json", "--traces")
    from precede.proofs.catalog import by_id
    from precede.proofs.proving import Prover

    from ..progress import ProgressLine
    from ..report import aligned, console
    from ..symbolic.claim_text import walk
    from ..symbolic.smtlib import claim_queries, prepare_folder, write_queries

    try:
        claims = by_id(ids)
    except KeyError as unknown:
        raise UsageError(
            f"{unknown.args[0].upper()} is not among the claims: `precede prove` lists them. "
            "A model is a name from `precede list`, or path/to/file.py:Class"
        ) from None
    export = None if smt2 is None else prepare_folder(smt2)
    out = console()
    out.quiet = json_target == STDOUT
    proofs: list[Proof] = []
    witnesses: dict[str, Path] = {}
    interrupted = False
    try:
        with ProgressLine() as progress:
            prover = Prover(range(seeds), condition_limit, progress.text)
            for claim in claims:
                proofs.append(prover.prove(claim))
                if proofs[-1].verdict == "refuted" and (file := witness(claim, folder)) is not None:
                    witnesses[claim.id] = file
    except KeyboardInterrupt:
        interrupted = True
    finally:  # what was decided is not lost
        for row in aligned(table(proofs), right=(3, 4)):
            out.print(row)
        out.print()
        for proof in proofs if ids or formulas else ():
            out.print("\n".join(walk(proof.claim, formulas)), end="\n\n")
        for line in notes(proofs, witnesses):
            out.print(line, markup=False)
        if interrupted:
            out.print(f"incomplete: interrupted; {len(proofs)} of {len(claims)} claims were decided")
        write_json(json_target, as_json(proofs, seeds, witnesses))
    if export is not None:
        files = write_queries(() if interrupted else claim_queries(prover.decided), export)
        out.print(f"verification conditions written to {export}: {len(files)}")
    return INCOMPLETE if interrupted or any(proof.verdict == "open" for proof in proofs) else HOLDS


def _refuse(names: Container[str], subject: str) -> None:
    """Raise UsageError if one of these options was given."""
    context = click.get_current_context()
    for option in context.command.params:
        source = context.get_parameter_source(option.name or "")
        if option.name in names and source is click.core.ParameterSource.COMMANDLINE:
            raise UsageError(f"{option.opts[0]} is for {subject}")


def witness(claim: Claim, folder: Path | None) -> Path | None:
    """The trace of a claim that is refuted: written into the folder, or without one that which comes with the proofs;
    None if there is none."""
    from ..symbolic.refutations import committed, trace_of
    from ..trace import write_trace

    if folder is None:
        return committed(claim.id)
    if claim.refutation is None or not claim.refutation.check:
        return None
    file = folder / f"{claim.id}.json"
    write_trace(trace_of(claim, asked(claim.refutation.check)), file)
    return file


def asked(arguments: tuple[str, ...]) -> Question:
    """The question that arguments of `precede check` ask."""
    from .check import check

    given = check.make_context("check", list(arguments)).params
    return ask(**{name: given[name] for name in inspect.signature(ask).parameters})


def table(proofs: list[Proof]) -> list[list[str]]:
    """A row for each claim, headed."""
    rows = [["claim", "source", "verdict", "conditions", "time"]]
    for proof in proofs:
        count = str(proof.conditions)
        rows.append([proof.claim.id, proof.claim.source, proof.verdict, count, f"{proof.seconds:.1f} s"])
    return rows


def notes(proofs: list[Proof], witnesses: Mapping[str, Path]) -> Iterator[str]:
    """What is false as printed with what is true instead and the run that refutes it, what is open, and what was
    assumed of which claims."""
    from precede.proofs.catalog import ON_PAPER

    for proof in proofs:
        if proof.verdict == "refuted":
            yield f"{proof.claim.id} is false: {proof.claim.statement}"
            if proof.claim.repaired:
                yield f"  proved instead: {proof.claim.repaired}"
            if proof.claim.id in witnesses:
                yield f"  the run: precede trace show {witnesses[proof.claim.id]}"
        for name in proof.unproved[:3]:
            yield f"{proof.claim.id} is open: {name}"
    assumed: dict[str, list[str]] = {}
    for proof in proofs:
        for text in (*proof.claim.assumptions, *(f"on paper: {ON_PAPER[name]}" for name in proof.claim.on_paper)):
            assumed.setdefault(text, []).append(proof.claim.id)
    for text, ids in assumed.items():
        yield f"assumed for {', '.join(ids)}: {text}"


def as_json(proofs: list[Proof], seeds: int, witnesses: Mapping[str, Path]) -> dict[str, Any]:
    """The versioned JSON object of `precede prove --json`."""
    return PROOFS.document(
        seeds=seeds,
        claims=[
            {
                "id": proof.claim.id,
                "source": proof.claim.source,
                "statement": proof.claim.statement,
                "formula": proof.claim.formula or None,
                "verdict": proof.verdict,
                "repaired": proof.claim.repaired or None,
                "assumptions": list(proof.claim.assumptions),
                "on_paper": list(proof.claim.on_paper),
                "conditions": proof.conditions,
                "unproved": list(proof.unproved),
                "witness": str(witnesses[proof.claim.id]) if proof.claim.id in witnesses else None,
                "seconds": round(proof.seconds, 3),
            }
            for proof in proofs
        ],
    )
