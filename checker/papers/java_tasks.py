"""The tasks of `precede claims` that need Java: TLC, and a simulation on Spark."""

import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from precede.checker.render.report import describe_bounds
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.files import temporary_folder
from precede.checker.support.verdicts import Verdict
from .tasks import Outcome, Task, TaskContext, TaskResult, fast_java_startup

if TYPE_CHECKING:
    from precede.checker.tlc.cross_check.manifest import ManifestEntry

SPARK_MEMORY = 2 * 2**30


@dataclass(frozen=True)
class TlcTask(Task):
    """`precede tlc --all RUN`: runs TLC on one configuration of tla/manifest.toml."""

    name: str

    @property
    def bound(self) -> str:
        return describe_bounds(self.manifest_entry().bounds)

    def manifest_entry(self) -> ManifestEntry:
        """Return the configuration from the manifest. Raises UsageError if none has this name."""
        from precede.checker.tlc.cross_check.manifest import read_manifest

        run = next((run for run in read_manifest() if run.name.lower() == self.name.lower()), None)
        if run is None:
            raise UsageError(f"tlc --all {self.name}: no such run in tla/manifest.toml")
        return run

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Run TLC. All outcomes are incomplete without Java, or if TLC, precede and the manifest disagree."""
        from precede.checker.tlc.cross_check.manifest_runs import run_entry

        run, started = self.manifest_entry(), time.perf_counter()
        try:
            with fast_java_startup():
                found = run_entry(run, on_progress=context.show_progress)
        except EnvironmentProblem as error:
            return TaskResult(
                "TLC", dict.fromkeys(names, Outcome(Verdict.INCOMPLETE)), self.bound, 0.0, stopped=str(error)
            )
        tlc, outcomes = found.tlc, {}
        for name in (*run.properties, *run.temporal):
            # TLC ends at the first violation, which leaves the other properties undecided.
            decided = tlc.verdict != Verdict.VIOLATED or tlc.violated_property == name
            verdict = tlc.verdict if decided and not found.differences else Verdict.INCOMPLETE
            steps = tlc.trace_length if verdict == Verdict.VIOLATED else None
            outcomes[name] = Outcome(verdict, steps, explanation="; ".join(found.differences), shortest=True)
        stopped = "; ".join(found.differences) or tlc.stopped
        return TaskResult("TLC", outcomes, self.bound, time.perf_counter() - started, stopped=stopped)


@dataclass(frozen=True)
class StudyTask(Task):
    """`precede study NAME`: simulates a paper's base experiment on Spark, and evaluates the paper's claims on it."""

    name: str
    scale: float  # the size of the simulation, as a fraction of the paper's
    seeds: int  # the number of random seeds for each point, that is, each setting of the parameters

    @property
    def bound(self) -> str:
        return f"simulation at {self.scale:g} of the paper's size, {self.seeds} seeds"

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Simulate in a temporary folder, and evaluate the claims."""
        from precede.checker.simulation.study.claims import evaluate_claims
        from precede.checker.simulation.study.job import run_points
        from precede.checker.simulation.study.studies import StudySettings
        from precede.checker.simulation.study.study_folder import load_rows, open_study

        def show_points(done: int, total: int, seconds: float) -> None:
            context.show_text(f"{done} of {total} points")

        started = time.perf_counter()
        with temporary_folder() as folder, fast_java_startup():
            out = Path(folder) / "study"
            points = [p for p in open_study(out, StudySettings(self.name, self.scale, self.seeds)) if p.group == "base"]
            run_points(points, out, "local[*]", SPARK_MEMORY, show_points)
            _, rows, _ = load_rows(out)
            missing = len(points) - len(rows)
            found = list(evaluate_claims(rows))
        verdicts = {"holds": Verdict.HOLDS, "fails": Verdict.VIOLATED, "open": "open"}
        outcomes = {r.claim: Outcome(verdicts.get(r.verdict, Verdict.INCOMPLETE), explanation=r.figures) for r in found}
        stopped = f"{missing} points are missing" if missing else None
        return TaskResult("simulation", outcomes, self.bound, time.perf_counter() - started, stopped=stopped)
