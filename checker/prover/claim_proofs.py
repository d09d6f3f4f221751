"""Runs `precede prove CLAIM...`: checks the hand-written proofs of statements from the papers, and reports on them.

The proofs are Z3 formulas in `precede.proofs`; no Python model is translated. A caller creates `ClaimProofs` with the
ids, calls `run`, and then reads `lines` or `as_json`.

A claim is proved, refuted or open. A refuted claim may have a *repair*, a corrected statement that is proved in its
place. An argument *on paper* is a part of a proof that Z3 does not check.
"""

import inspect
import math
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from rich.text import Text

from precede.checker.core.job_result import JobResult
from precede.checker.core.problem import Problem
from precede.checker.core.trace import write_trace
from precede.checker.render.report import format_table
from precede.checker.support.errors import UsageError
from precede.checker.support.formats import PROOFS
from precede.checker.support.shell import format_command
from precede.checker.support.verdicts import Verdict, require_evidence
from precede.proofs import catalog
from precede.proofs.catalog import NOT_MECHANISED, by_id
from precede.proofs.framework.pasts import Pasts
from precede.proofs.framework.prover import Proof, Prover
from precede.proofs.framework.solver import DeadlineExceeded
from precede.proofs.framework.steps import ALL_STEPS
from precede.proofs.framework.symbols import arbitrary
from precede.proofs.framework.theorem import Theorem
from .refutations import build_refutation_trace, find_stored_trace
from .smtlib import claim_queries, write_queries

ParseProblem = Callable[[Sequence[str]], Problem]
"""Returns the problem for arguments of `precede check`, with which a refutation names its counterexample."""
PAPER_MODELS = {"C-KS-": "ks", "C-J-": "jang", "C-GK-": "gk", "C-SA-": "sa", "C-B-1-rst": "rst"}
"""The Python model of each paper's algorithm, by the start of the ids of its claims."""


class ClaimProofs(JobResult):
    """The proofs of the claims with these `ids`, or of all claims. Raises UsageError for an unknown id.

    With `formulas`, the text also shows the goals and the invariants as Z3 gets them.
    """

    trace = None

    def __init__(self, ids: Sequence[str], seeds: int, formulas: bool = False) -> None:
        try:
            self._claims = by_id(tuple(ids))
        except KeyError as unknown:
            raise UsageError(
                f"{unknown.args[0].upper()} is not among the claims: `precede prove` lists them. "
                "A model is a name from `precede list`, or path/to/file.py:Class"
            ) from None
        self._seeds, self._formulas = seeds, formulas
        self._in_detail = bool(ids) or formulas  # whether the text outlines each proof, below the table of verdicts
        self._proofs: list[Proof] = []  # those decided so far
        self._counterexamples: dict[str, Path] = {}  # by the id of a refuted claim, the file of its trace
        self._stopped = ""  # why the work ended early

    @property
    def trace_names(self) -> list[str]:
        """The names of the files that `run` may write into its folder."""
        return [f"{claim.id}.json" for claim in self._claims]

    def run(
        self, seconds: float | None, on_text: Callable[[str], None], folder: Path | None, parse: ParseProblem,
        time_limit: float | None = None,
    ) -> None:  # fmt: skip
        """Decide the claims until Ctrl-C, or for `time_limit` seconds.

        `seconds` limits each verification condition and seed. Without these two limits, the clock decides nothing.
        The counterexample to a refuted claim is written into `folder`; without one, the packaged trace is named.
        """
        self._prover = Prover(range(self._seeds), math.inf if seconds is None else seconds, on_text)
        if time_limit is not None:
            self._prover.deadline = time.monotonic() + time_limit
        try:
            for claim in self._claims:
                self._proofs.append(self._prover.prove(claim))
                if self._proofs[-1].verdict == Verdict.REFUTED:
                    file = _write_counterexample(claim, folder, parse) if folder else find_stored_trace(claim.id)
                    if file is not None:
                        self._counterexamples[claim.id] = file
        except KeyboardInterrupt:
            self._stopped = "interrupted"
        except DeadlineExceeded:
            self._stopped = "stopped by the time limit"

    def save_conditions(self, folder: Path) -> int:
        """Write the verification conditions as SMT-LIB files and return their number; none if the work was stopped."""
        return len(write_queries(() if self._stopped else claim_queries(self._prover.decided), folder))

    @property
    def verdict(self) -> str:
        """`refuted` if a claim is false, else `open` if one is open or the work was stopped, else `proved`."""
        verdicts = {proof.verdict for proof in self._proofs}
        if Verdict.REFUTED in verdicts:
            return Verdict.REFUTED
        return Verdict.OPEN if self._stopped or Verdict.OPEN in verdicts else Verdict.PROVED

    def lines(self) -> Iterator[str | Text]:
        """Yield the table of verdicts, the outline of each named proof, and the notes."""
        rows = [
            [p.theorem.id, p.theorem.source, p.verdict, str(p.conditions), f"{p.seconds:.1f} s"] for p in self._proofs
        ]
        yield from format_table([["claim", "source", "verdict", "conditions", "time"], *rows], right=(3, 4))
        commands = dict.fromkeys(f"`{_find_model_command(claim) or 'precede prove MODEL'}`" for claim in self._claims)
        yield "about: a separate encoding of the paper in Z3, which does not read the Python models"
        yield f"to prove the Python code: {', '.join(commands)}"
        yield ""
        for proof in self._proofs if self._in_detail else ():
            yield "\n".join(describe_claim(proof.theorem, self._formulas)) + "\n"
        yield from self._notes()
        if self._stopped:
            yield f"incomplete: {self._stopped}; {len(self._proofs)} of {len(self._claims)} claims were decided"

    def _notes(self) -> Iterator[str]:
        """Yield each refuted claim with its repair and counterexample, the open conditions, and the assumptions."""
        assumed: dict[str, list[str]] = {}
        for proof in self._proofs:
            claim = proof.theorem
            if proof.verdict == Verdict.REFUTED:
                yield f"{claim.id} is false: {claim.statement}"
                if claim.repaired:
                    yield f"  proved instead: {claim.repaired}"
                if claim.id in self._counterexamples:
                    yield f"  the run: {format_command('precede', 'trace', 'show', self._counterexamples[claim.id])}"
            # A claim without any condition is open, since nothing was checked. `require_evidence` words that reason.
            evidence = require_evidence(
                Verdict.PROVED, proof.evaluated, reason="it has no verification conditions", remedy="state some"
            )
            if evidence.note:
                yield f"{claim.id} is open: {evidence.note}"
            for name in proof.unproved[:3]:
                yield f"{claim.id} is open: {name}"
            for text in (*claim.assumptions, *(f"on paper: {NOT_MECHANISED[name]}" for name in claim.on_paper)):
                assumed.setdefault(text, []).append(claim.id)
        for text, ids in assumed.items():
            yield f"assumed for {', '.join(ids)}: {text}"

    def as_json(self) -> dict[str, Any]:
        """Return the versioned document of `precede prove --json`."""
        files = {id: str(file) for id, file in self._counterexamples.items()}
        claims = [
            {
                "id": proof.theorem.id,
                "source": proof.theorem.source,
                "statement": proof.theorem.statement,
                "formula": proof.theorem.formula or None,
                "verdict": proof.verdict,
                "model_command": _find_model_command(proof.theorem),
                "repaired": proof.theorem.repaired or None,
                "assumptions": list(proof.theorem.assumptions),
                "on_paper": list(proof.theorem.on_paper),
                "conditions": proof.conditions,
                "evaluated": proof.evaluated,
                "unproved": list(proof.unproved),
                "witness": files.get(proof.theorem.id),
                "seconds": round(proof.seconds, 3),
            }
            for proof in self._proofs
        ]
        return PROOFS.document(seeds=self._seeds, claims=claims)


def _find_model_command(claim: Theorem) -> str | None:
    """Return the command that proves the Python model of the claim's paper, if it is one of `PAPER_MODELS`."""
    return next((f"precede prove {model}" for start, model in PAPER_MODELS.items() if claim.id.startswith(start)), None)


def _write_counterexample(claim: Theorem, folder: Path, parse: ParseProblem) -> Path | None:
    """Write the run that refutes a claim as a trace and return its path; None if the refutation names no run."""
    if claim.refutation is None or not claim.refutation.check:
        return None
    file = folder / f"{claim.id}.json"
    write_trace(build_refutation_trace(claim, parse(claim.refutation.check)), file)
    return file


def describe_claim(claim: Theorem, with_formulas: bool = False) -> Iterator[str]:
    """Yield lines with a claim's statement, conditions and invariant, and the function that defines each."""
    modules_and_claims = ((file, theorem) for file in catalog.MODULES for theorem in file.THEOREMS)
    module = next(file for file, theorem in modules_and_claims if theorem is claim)
    yield f"{claim.id} states: {claim.statement}"
    if claim.formula:
        yield f"  the formula says: {claim.formula}"
    yield f"  stated in {_format_path(module.__file__ or '')}"

    def format_section(title: str, function: Any, formulas: Sequence[tuple[str, Any]]) -> Iterator[str]:
        if formulas:
            yield f"  {title} ({_format_location(function)})"
        for name, formula in formulas:
            yield f"    {name}"
            if with_formulas:
                yield from (f"      {line}" for line in formula.sexpr().splitlines())

    if claim.refutation:
        to_refute = [(condition.name, condition.goal) for condition in claim.refutation.conditions()]
        yield from format_section("conditions to refute", claim.refutation.conditions, to_refute)
    to_prove = [(condition.name, condition.goal) for condition in claim.conditions(ALL_STEPS)]
    yield from format_section("conditions to prove", claim.conditions, to_prove)
    # The facts about causal pasts that the invariants share are only counted, unless the formulas are asked for.
    hidden = {} if with_formulas else dict(arbitrary(Pasts).facts())
    for system in claim.rests_on:
        facts = system.invariant(system.state)
        shown: list[tuple[str, Any]] = [(name, formula) for name, formula in facts if name not in hidden]
        if omitted := len(facts) - len(shown):
            shown.append((f"and {omitted} facts about all causal pasts ({_format_location(Pasts.facts)})", None))
        yield from format_section(f"the invariant {system.name}", system.invariant, shown)


def _format_location(function: Any) -> str:
    code = inspect.unwrap(getattr(function, "func", function)).__code__
    name = "" if code.co_name == "<lambda>" else f", function {code.co_name}"
    return f"{_format_path(code.co_filename)}, line {code.co_firstlineno}{name}"


def _format_path(file: str) -> str:
    return f"proofs/{Path(file).relative_to(Path(catalog.__file__).parent).as_posix()}"
