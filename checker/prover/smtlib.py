"""Exports verification conditions as SMT-LIB 2 files (`precede prove --smt2`), so that another solver can check them.

A condition has hypotheses and a goal. Its file, such as `0001-name.smt2`, asserts the hypotheses and the negated goal,
so `unsat` confirms it. `write_queries` writes one file for each `Query`. Conditions come from two sources:

- The hand-written proofs of claims use Z3's own formulas: see `claim_queries`.
- The proofs about a Python model use precede's `Term` (trusted/smt/terms.py): readable_script.py renders these.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

import z3

from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.output_kinds import CONDITION
from precede.checker.support.outputs import Output, has_signature, require_folder, require_outputs, write_output
from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.prover import Prover
from .readable_script import format_comment

HEADER = "; A verification condition of precede: the hypotheses and the negated goal. It is valid if they are unsat.\n"
STATUS = {"proved": "unsat", "refuted": "sat", "open": "unknown"}
"""For each verdict on a condition, the answer that a solver is expected to give for its file."""
_QUOTED_OR_PRIMED = re.compile(r"\|[^|]*\||(?P<primed>[^\s()|']+'[^\s()|]*)")
"""A name between bars, or else a name with an apostrophe in it."""


class Query(NamedTuple):
    """A condition with Z3's `verdict` (proved, refuted or open). `render` returns its declarations and assertions."""

    name: str
    verdict: str
    render: Callable[[], str]


def prepare_folder(folder: str | Path) -> Path:
    """Create the folder if necessary, and check that it can be written. Raises UsageError or EnvironmentProblem."""
    if not isinstance(folder, str | Path) or not folder or "\0" in str(folder):
        raise UsageError(f"--smt2 {folder!r}: name a folder")
    require_folder(Path(folder), "--smt2", {"0001.smt2": CONDITION})  # the real names come with the proof
    return Path(folder)


def write_queries(queries: Iterable[Query], folder: Path) -> list[Path]:
    """Write one file for each condition in place of an earlier export, and return the paths.

    Other files of the folder stay. If writing fails or is interrupted, no partial set of conditions is left, which a
    solver would confirm as if it were the proof. Raises as `require_outputs` does.
    """
    texts = {}
    for number, query in enumerate(queries, 1):
        slug = "-".join(re.findall("[a-z0-9]+", query.name.lower()))[:60].rstrip("-")
        texts[folder / f"{number:04}-{slug}.smt2"] = (
            f"{HEADER}{format_comment(query.name)}\n(set-logic UFNIA)\n(set-info :status {STATUS[query.verdict]})\n"
            f"{query.render()}\n(check-sat)\n"
        )
    require_outputs(Output("--smt2", path, CONDITION) for path in texts)
    try:
        _remove_export(folder)
        for path, text in texts.items():
            write_output(path, text, CONDITION, "--smt2")
    except BaseException:
        _remove_export(folder)
        raise
    return list(texts)


def _remove_export(folder: Path) -> None:
    """Delete the files of an earlier export, which are recognised by their numbered names and by HEADER."""
    try:
        for path in folder.glob("[0-9][0-9][0-9][0-9]*-*.smt2"):
            if has_signature(path, CONDITION):
                path.unlink()
    except OSError as error:
        raise EnvironmentProblem(f"--smt2 {folder}: cannot replace the earlier files: {error.strerror}") from None


@explain_arguments
def export_claims(ids: Sequence[str] | str, folder: str | Path) -> list[Path]:
    """Decide claims of the papers (all, if `ids` is empty), write their conditions, and return the paths.

    Raises UsageError for an unknown claim, and EnvironmentProblem if the folder cannot be written.
    """
    from precede.proofs.catalog import by_id

    try:
        claims = by_id((ids,) if isinstance(ids, str) else tuple(ids))
    except KeyError as unknown:
        raise UsageError(f"{unknown.args[0].upper()} is not among the claims: `precede prove` lists them") from None
    path, prover = prepare_folder(folder), Prover()
    for claim in claims:
        prover.prove(claim)
    return write_queries(claim_queries(prover.decided), path)


def claim_queries(decided: Iterable[tuple[Condition, str]]) -> Iterator[Query]:
    """Yield the queries for conditions of the papers' theorems, given each with its verdict."""
    for condition, verdict in decided:
        yield Query(condition.name, verdict, partial(_render_formulas, condition))


def _render_formulas(condition: Condition) -> str:
    """Return the declarations and assertions of a condition that consists of Z3's own formulas."""
    solver = z3.Solver()
    solver.add(*condition.hypotheses, z3.Not(condition.goal))
    lines = solver.to_smt2().splitlines()
    text = "\n".join(line for line in lines if not line.startswith((";", "(set-info", "(check-sat")))
    # Z3 prints a name such as M' without the quotes that the standard requires. Write |M'|, unless it is quoted.
    return _QUOTED_OR_PRIMED.sub(lambda match: f"|{match['primed']}|" if match["primed"] else match[0], text)
