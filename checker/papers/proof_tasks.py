"""The tasks of `precede claims` that prove something with Z3.

Z3 is slow to load, so each task imports its prover only when it runs.
"""

import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from precede.checker.api.proof import ProveOptions, run_proof
from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.render.report import describe_bounds
from precede.checker.support.errors import UsageError
from precede.checker.support.verdicts import Verdict
from .tasks import Outcome, Task, TaskContext, TaskResult

if TYPE_CHECKING:
    from precede.proofs.framework.prover import Prover


@dataclass(frozen=True)
class ProveTask(Task):
    """`precede prove`: proves or refutes claims for any number of processes and messages."""

    ids: tuple[str, ...]
    bound = None  # a proof has no bound

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Prove or refute the claims. Lemmas that they share are proved once in a session."""
        from precede.proofs.catalog import NOT_MECHANISED, by_id

        started = time.perf_counter()
        prover, outcomes, assumed = get_shared_prover(context), {}, []
        for name, claim in zip(self.ids, by_id(self.ids), strict=True):
            proof = prover.prove(claim)
            outcomes[name] = Outcome(proof.verdict, explanation="; ".join(proof.unproved[:3]) or claim.repaired)
            assumed += [*claim.assumptions, *(f"on paper: {NOT_MECHANISED[step]}" for step in claim.on_paper)]
        seconds = time.perf_counter() - started
        return TaskResult("Z3", outcomes, self.bound, seconds, assumptions=tuple(dict.fromkeys(assumed)))


def require_claims(ids: tuple[str, ...]) -> None:
    """Raise UsageError if an id is not a claim that `precede prove` knows."""
    from precede.proofs.catalog import by_id

    try:
        by_id(ids)
    except KeyError as unknown:
        raise UsageError(f"{unknown.args[0]} is not among the claims of `precede prove`") from None


def get_shared_prover(context: TaskContext) -> Prover:
    """Return the session's prover, which proves shared lemmas only once."""
    from precede.proofs.framework.prover import Prover

    new = Prover(range(context.seeds), on_condition=context.show_text)
    prover: Prover = context.caches.setdefault("prover", new)
    return prover


@dataclass(frozen=True)
class ModelProofTask(Task):
    """`precede prove MODEL`: infers an invariant, and proves a model's properties for any number of processes."""

    options: ProveOptions
    bound = None  # a proof has no bound

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Attempt the proof."""
        started = time.perf_counter()
        proof = run_proof(self.options, may_fix_size=False)
        outcomes = {name: Outcome(found["verdict"]) for name, found in proof.as_json()["properties"].items()}
        return TaskResult("Z3", outcomes, self.bound, time.perf_counter() - started, stopped=proof.stopped)


@dataclass(frozen=True)
class MinimalityTask(Task):
    """`precede minimal`: finds the smallest sets of facts "message m must still reach d" that ensure causal order. Its
    one outcome is "minimal".

    Z3 continues each run by at most `more` sends. `sample`, if given, is the number of causal pasts drawn at random.
    """

    calls: ModelCalls
    bounds: Bounds
    more: int
    sample: int | None
    seed: int

    @property
    def bound(self) -> str:
        sample = f"{self.sample:,} pasts, drawn at random, of " if self.sample else ""
        return sample + describe_bounds(self.bounds)

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Compute the smallest sets, and compare them with the facts that the model keeps."""
        from precede.checker.prover.minimality import check_minimality

        started = time.perf_counter()
        found = check_minimality(
            self.calls, self.bounds, more=self.more, sample=self.sample, seed=self.seed, time_limit=None,
            on_progress=context.show_progress, on_text=context.show_text,
        )  # fmt: skip
        document = found.as_json()
        is_decided = document["complete"] or document["verdict"] == Verdict.VIOLATED
        verdict = document["verdict"] if is_decided else Verdict.INCOMPLETE
        text = "; ".join(document[k]["explanation"] for k in ("missing", "redundant") if document[k]["explanation"])
        outcome = Outcome(verdict, explanation=text)
        return TaskResult("Z3", {"minimal": outcome}, self.bound, time.perf_counter() - started, stopped=found.stopped)
