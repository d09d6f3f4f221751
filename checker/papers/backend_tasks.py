"""Tasks that produce evidence with Z3 (`prove`, `bounded`, `minimal`), TLC (`tlc --all`) or simulation (`study`)."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.problem import Problem
from precede.checker.core.report import describe_bounds
from precede.checker.core.result import Counterexample
from precede.checker.support.errors import EnvironmentProblem, UsageError
from .search_tasks import problem_key
from .tasks import Outcome, TaskContext, TaskResult, fast_java_startup

if TYPE_CHECKING:
    from precede.checker.core.bounds import Bounds
    from precede.checker.core.model_calls import ModelCalls
    from precede.checker.core.trace import Trace
    from precede.checker.prover.bmc import BoundedResult
    from precede.checker.tlc.manifest import ManifestEntry
    from precede.proofs.framework.prover import Prover


def require_claims(ids: tuple[str, ...]) -> None:
    """Raise UsageError if an id is not a claim that `precede prove` knows."""
    from precede.proofs.catalog import by_id

    try:
        by_id(ids)
    except KeyError as unknown:
        raise UsageError(f"{unknown.args[0]} is not among the claims of `precede prove`") from None


def get_shared_prover(context: TaskContext) -> Prover:
    """Return the session's prover, which proves shared lemmas only once."""
    from precede.proofs.framework.conditions import TIMEOUT_SECONDS
    from precede.proofs.framework.prover import Prover

    # Z3's limit is in wall time, so allow enough that a busy machine does not change a verdict.
    prover: Prover = context.caches.setdefault(
        "prover", Prover(range(context.seeds), seconds=4 * TIMEOUT_SECONDS, on_condition=context.show_text)
    )
    return prover


@dataclass(frozen=True)
class ProveTask:
    """`precede prove`: proves or refutes claims for any number of processes and messages."""

    ids: tuple[str, ...]

    @property
    def key(self) -> object:
        """The identity of the task: the claim ids."""
        return "prove", self.ids

    @property
    def bound(self) -> None:
        """None, because a proof has no bound."""

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Prove or refute the claims. Lemmas that they share are proved once in a session."""
        from precede.proofs.catalog import NOT_MECHANISED, by_id

        started = time.perf_counter()
        prover, outcomes, assumed = get_shared_prover(context), {}, []
        for name, claim in zip(self.ids, by_id(self.ids), strict=True):
            proof = prover.prove(claim)
            outcomes[name] = Outcome(proof.verdict, explanation="; ".join(proof.unproved[:3]) or claim.repaired)
            assumed += [*claim.assumptions, *(f"on paper: {NOT_MECHANISED[name]}" for name in claim.on_paper)]
        seconds = time.perf_counter() - started
        return TaskResult("Z3", outcomes, self.bound, seconds, assumptions=tuple(dict.fromkeys(assumed)))


@dataclass(frozen=True)
class BmcTask:
    """`precede bounded`: bounded model checking with Z3, which finds a shortest violation within `steps` steps."""

    calls: ModelCalls
    bounds: Bounds
    steps: int
    sends: int | None
    time_limit: float | None

    @property
    def key(self) -> object:
        """The identity of the task: the model, its readings and the bounds."""
        return "bounded", problem_key(Problem(self.calls, self.bounds, ())), self.steps, self.sends

    @property
    def bound(self) -> str:
        """A description of the encoded runs."""
        return f"runs of at most {self.steps} steps of {describe_bounds(self.bounds)}"

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Search for violations of the named properties, at increasing depth."""
        from precede.checker.prover.bmc import check_bounded

        problem = Problem(self.calls, self.bounds, tuple(names))
        result = check_bounded(problem, self.steps, self.sends, self.time_limit, context.show_text)
        return TaskResult("Z3", self._outcomes(result), self.bound, result.seconds, stopped=result.stopped)

    def _outcomes(self, result: BoundedResult) -> dict[str, Outcome]:
        found = {}
        for one in result.findings:
            counterexample = result.witnesses.get(one.name)
            found[one.name] = Outcome(
                result.verdict_on(one),
                one.steps if one.is_violated else None,
                explanation=counterexample.explanation if counterexample else "",
                shortest=True,
                trace=partial(self._record_trace, one.name, counterexample) if counterexample else None,
            )
        return found

    def _record_trace(self, name: str, counterexample: Counterexample) -> Trace:
        from precede.checker.prover.bmc import record_schedule

        return record_schedule(self.calls, self.bounds, name, counterexample)


@dataclass(frozen=True)
class MinimalityTask:
    """`precede minimal`: finds the smallest sets of facts that ensure causal order. Its one outcome is "minimal"."""

    calls: ModelCalls
    bounds: Bounds
    more: int
    sample: int | None
    seed: int

    @property
    def key(self) -> object:
        """The identity of the task: the model, its readings, the bounds and the sample."""
        return "minimal", problem_key(Problem(self.calls, self.bounds, ())), self.more, self.sample, self.seed

    @property
    def bound(self) -> str:
        """A description of the runs whose states and copies are examined."""
        sample = f"{self.sample:,} pasts, drawn at random, of " if self.sample else ""
        return sample + describe_bounds(self.bounds)

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Compute the smallest sets, and compare them with the facts that the model keeps."""
        from precede.checker.prover.minimality import check_minimality

        started = time.perf_counter()
        options: dict[str, Any] = {"more": self.more, "sample": self.sample, "seed": self.seed, "time_limit": None}
        found = check_minimality(
            self.calls, self.bounds, **options, on_progress=context.show_progress, on_text=context.show_text
        )
        document = found.as_json()
        verdict = document["verdict"] if document["complete"] or document["verdict"] == "violated" else "incomplete"
        text = "; ".join(document[k]["explanation"] for k in ("missing", "redundant") if document[k]["explanation"])
        outcome = Outcome(verdict, explanation=text)
        return TaskResult("Z3", {"minimal": outcome}, self.bound, time.perf_counter() - started, stopped=found.stopped)


@dataclass(frozen=True)
class TlcTask:
    """`precede tlc --all RUN`: runs TLC on one configuration of tla/manifest.toml."""

    name: str

    @property
    def key(self) -> object:
        """The identity of the task: the name of the configuration."""
        return "tlc", self.name

    @property
    def bound(self) -> str:
        """A description of the configuration's bounds."""
        return describe_bounds(self.manifest_entry().bounds)

    def manifest_entry(self) -> ManifestEntry:
        """Return the configuration from the manifest. Raises UsageError if none has this name."""
        from precede.checker.tlc.manifest import read_manifest

        run = next((run for run in read_manifest() if run.name.lower() == self.name.lower()), None)
        if run is None:
            raise UsageError(f"tlc --all {self.name}: no such run in tla/manifest.toml")
        return run

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Run TLC. All outcomes are incomplete without Java, or if TLC, precede and the manifest disagree."""
        from precede.checker.tlc.manifest_runs import run_entry

        run, started = self.manifest_entry(), time.perf_counter()
        try:
            with fast_java_startup():
                found = run_entry(run, on_progress=context.show_progress)
        except EnvironmentProblem as problem:
            return TaskResult(
                "TLC", {name: Outcome("incomplete") for name in names}, self.bound, 0.0, stopped=str(problem)
            )
        tlc, outcomes = found.tlc, {}
        for name in (*run.properties, *run.temporal):
            decided = tlc.verdict != "violated" or tlc.violated_property == name
            verdict = tlc.verdict if decided and not found.differences else "incomplete"
            steps = tlc.trace_length if verdict == "violated" else None
            outcomes[name] = Outcome(verdict, steps, explanation="; ".join(found.differences), shortest=True)
        stopped = "; ".join(found.differences) or tlc.stopped
        return TaskResult("TLC", outcomes, self.bound, time.perf_counter() - started, stopped=stopped)


@dataclass(frozen=True)
class StudyTask:
    """`precede study NAME`: simulates a paper's base experiment on Spark, and evaluates the paper's claims on it."""

    name: str
    scale: float
    seeds: int

    @property
    def key(self) -> object:
        """The identity of the task: the study and its size."""
        return "study", self.name, self.scale, self.seeds

    @property
    def bound(self) -> str:
        """A description of the size of the simulation."""
        return f"simulation at {self.scale:g} of the paper's size, {self.seeds} seeds"

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Simulate in a temporary folder, and evaluate the claims."""
        from precede.checker.simulation.claims import evaluate_claims
        from precede.checker.simulation.job import run_points
        from precede.checker.simulation.studies import StudySettings
        from precede.checker.simulation.study_folder import load_rows, open_study

        started = time.perf_counter()
        with tempfile.TemporaryDirectory() as folder, fast_java_startup():
            out = Path(folder) / "study"
            points = [p for p in open_study(out, StudySettings(self.name, self.scale, self.seeds)) if p.group == "base"]
            run_points(
                points, out, "local[*]", 2**31, lambda done, all, _: context.show_text(f"{done} of {all} points")
            )
            _, rows, _ = load_rows(out)
            missing = len(points) - len(rows)
            found = {j.claim: j for j in evaluate_claims(rows)}
        words = {"holds": "holds", "fails": "violated"}
        outcomes = {id: Outcome(words.get(j.verdict, "incomplete"), explanation=j.figures) for id, j in found.items()}
        stopped = f"{missing} points are missing" if missing else None
        return TaskResult("simulation", outcomes, self.bound, time.perf_counter() - started, stopped=stopped)
