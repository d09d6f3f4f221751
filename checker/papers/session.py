"""Decides rows of the registry: executes their evidence, each distinct task only once, and derives the verdicts.

This is the scheduler of `precede claims`. Many rows ask about different properties of the same search, so that search
runs once, for all their properties.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from typing import NamedTuple

from precede.checker.support.errors import PrecedeError
from precede.checker.support.stop_reason import is_interrupt, raise_if_interrupted
from .result_cache import ResultCache, recompute_trace
from .rows import Evidence, RegistryRow
from .rules import Observation, derive_aspect_verdicts, derive_verdict, is_relevant, make_observation
from .tasks import Outcome, Task, TaskContext, TaskParser, TaskResult
from .workers import Job, WorkerPool, worker_count

NO_OUTCOME = Outcome("incomplete", explanation="the engine does not say")


@dataclass(frozen=True)
class EvidenceResult:
    """An executed piece of evidence, with the result of its task and the outcomes that it names."""

    evidence: Evidence
    result: TaskResult
    outcomes: dict[str, Outcome]

    def observations(self) -> list[Observation]:
        """Return the outcomes in the form that the module `rules` takes."""
        return [make_observation(self.evidence, name, outcome.verdict) for name, outcome in self.outcomes.items()]

    def differences(self) -> Iterator[tuple[str, str, str]]:
        """Yield (name, expected, found) for each outcome that differs from the registry."""
        for name, expected in self.evidence.expect.items():
            if not self.outcomes[name].matches(expected):
                yield name, expected.text, self.outcomes[name].text


class RefutingOutcome(NamedTuple):
    """A violation that refutes a row: the `executed` evidence, the `name` of the violated property, and its outcome."""

    executed: EvidenceResult
    name: str
    outcome: Outcome


@dataclass(frozen=True)
class DecidedRow:
    """A row with the results of the evidence that was `carried` out. A quick session carries out only a part."""

    row: RegistryRow
    carried: tuple[EvidenceResult, ...]

    @property
    def deciding(self) -> tuple[EvidenceResult, ...]:
        """The evidence that decides the row, without that for repairs and other readings."""
        return tuple(executed for executed in self.carried if executed.evidence.decides)

    @property
    def answers(self) -> list[Observation]:
        """The observations that the verdict rests on."""
        return [observation for executed in self.deciding for observation in executed.observations()]

    @property
    def verdict(self) -> str:
        """The verdict derived from the evidence that was run."""
        return derive_verdict(self.row, self.answers)

    @property
    def whole(self) -> bool:
        """Whether all deciding evidence was run."""
        return len(self.deciding) == len(self.row.deciding)

    @property
    def aspects(self) -> dict[str, str | None]:
        """The verdict on each aspect, such as causal order or delivery."""
        return derive_aspect_verdicts(self.answers)

    @property
    def engines(self) -> tuple[str, ...]:
        """The engines of the deciding evidence."""
        return tuple(dict.fromkeys(executed.result.engine for executed in self.deciding))

    @property
    def bounds(self) -> tuple[str, ...]:
        """The bounds on which the verdict rests: those of the refuting evidence, or else of all deciding evidence."""
        refutation = self.refuting
        carried = self.deciding if refutation is None else (refutation.executed,)
        return tuple(dict.fromkeys(executed.result.bound for executed in carried if executed.result.bound is not None))

    @property
    def assumptions(self) -> tuple[str, ...]:
        """The assumptions from the registry and from the proofs."""
        of_proofs = [assumption for executed in self.deciding for assumption in executed.result.assumptions]
        return tuple(dict.fromkeys([*self.row.assumptions, *of_proofs]))

    @property
    def refuting(self) -> RefutingOutcome | None:
        """The first violation that has a trace; None if there is none."""
        for executed in self.deciding:
            for observation in executed.observations():
                outcome = executed.outcomes[observation.name]
                if is_relevant(self.row, observation) and outcome.verdict == "violated" and outcome.trace is not None:
                    return RefutingOutcome(executed, observation.name, outcome)
        return None

    @property
    def seconds(self) -> float:
        """The engines' running time. A shared run counts in every row that uses it."""
        return sum(executed.result.seconds for executed in self.carried)

    def differences(self) -> list[tuple[str, str, str]]:
        """Return (field, expected, found) for each result that differs from the registry."""
        found = [
            (f"`{executed.evidence.run}`, {name}", expected, text)
            for executed in self.carried
            for name, expected, text in executed.differences()
        ]
        if self.whole and self.verdict != self.row.verdict:
            found.append(("verdict", self.row.verdict, self.verdict))
        return found


class SharedTask(NamedTuple):
    """A task that several rows share. `evidence` is the first command that needs it, `about` the model of that row, and
    `names` the ordered set of all properties to decide."""

    evidence: Evidence
    about: str
    task: Task
    names: dict[str, None]

    @property
    def group(self) -> str | None:
        """The worker group. Proofs about one algorithm share verification conditions, which a process caches."""
        return self.about if self.evidence.engine == "prove" else None


@dataclass
class Session:
    """Runs the evidence of `rows` and derives their verdicts; with `quick`, only the evidence that is marked as quick.

    `tools` is the context that all tasks share. `kept` is a cache that supplies earlier results and stores new ones. A
    task also checks the properties that the rows in `also` need, so that a later session can reuse it. `side_by_side`
    runs the tasks in parallel processes.
    """

    rows: Sequence[RegistryRow]
    tools: TaskContext = field(default_factory=TaskContext)
    quick: bool = False
    kept: ResultCache | None = None
    also: Sequence[RegistryRow] = ()
    side_by_side: bool = False
    task_of: TaskParser = field(kw_only=True)
    """Parses the command line of a piece of evidence into a task."""
    runs: int = 0
    """The number of distinct tasks that the rows need."""
    taken_over: int = 0
    """The number of tasks whose results came from the cache `kept`."""
    _results: dict[object, TaskResult] = field(default_factory=dict)  # of the finished tasks, by their keys

    def decide(self) -> Iterator[DecidedRow]:
        """Yield each row as soon as it is decided.

        Raises KeyboardInterrupt at Ctrl-C, and ConfigurationError, before any run, if a command line is invalid.
        """
        plan = [(row, self._plan_tasks(row)) for row in self.rows]
        shared_tasks = self._merge_tasks(plan)
        self._load_cached(shared_tasks)
        # Go through the rows in their order, waiting for each task the first time that it is needed.
        with self._executor(shared_tasks) as execute:
            for number, (row, tasks) in enumerate(plan, 1):
                executed = []
                for evidence, task in tasks:
                    self.tools.current_task = f"{number} of {len(plan)}: {row.id}, {evidence.engine}"
                    result = self._result_of(shared_tasks[task.key], execute)
                    outcomes = {name: result.outcomes.get(name, NO_OUTCOME) for name in evidence.expect}
                    executed.append(EvidenceResult(evidence, result, outcomes))
                yield DecidedRow(row, tuple(executed))

    def _plan_tasks(self, row: RegistryRow) -> list[tuple[Evidence, Task]]:
        """Return the evidence of a row that this session runs, each with its task."""
        selected = (evidence for evidence in row.evidence if evidence.quick or not self.quick)
        return [(evidence, self.task_of(row, evidence)) for evidence in selected]

    def _merge_tasks(self, plan: list[tuple[RegistryRow, list[tuple[Evidence, Task]]]]) -> dict[object, SharedTask]:
        """Return the distinct tasks by their keys, each with all properties that it must check."""
        merged: dict[object, SharedTask] = {}
        for row, tasks in plan:
            for evidence, task in tasks:
                shared = merged.setdefault(task.key, SharedTask(evidence, row.about, task, names={}))
                shared.names.update(dict.fromkeys(evidence.expect))
        for row in self.also:
            for evidence, task in self._plan_tasks(row):
                if task.key in merged:
                    merged[task.key].names.update(dict.fromkeys(evidence.expect))
        return merged

    def _load_cached(self, tasks: dict[object, SharedTask]) -> None:
        """Load the cached results of these tasks."""
        self.runs = len(tasks)
        for key, shared in tasks.items():
            result = self.kept.get(shared.task, tuple(shared.names), self.tools) if self.kept else None
            if result is not None:
                self._results[key] = result
                self.taken_over += 1

    @contextmanager
    def _executor(self, tasks: dict[object, SharedTask]) -> Iterator[Callable[[SharedTask], TaskResult]]:
        """Provide a function that returns the result of a task, computed here or by worker processes."""
        pending = {key: shared for key, shared in tasks.items() if key not in self._results}
        count = worker_count(len(pending)) if self.side_by_side else 1
        if count == 1:
            yield self._execute_and_store
            return
        jobs, silent = [], replace(self.tools, on_text=lambda text: None)  # the pool reports for its workers
        for shared in pending.values():
            trace_of = partial(recompute_trace, shared.task, context=self.tools)
            jobs.append(Job(shared.evidence.run, partial(self._execute, shared, silent), trace_of, shared.group))
        numbers = {key: number for number, key in enumerate(pending)}
        by_number = list(pending.values())

        def store(number: int, result: TaskResult) -> None:
            self._store(by_number[number], result)

        with WorkerPool(jobs, count, self.tools.show_text, store) as workers:
            yield lambda shared: workers.wait_for(numbers[shared.task.key])

    def _result_of(self, shared: SharedTask, execute: Callable[[SharedTask], TaskResult]) -> TaskResult:
        if shared.task.key not in self._results:
            result = execute(shared)
            raise_if_interrupted(result.stopped)
            self._results[shared.task.key] = result
        return self._results[shared.task.key]

    def _store(self, shared: SharedTask, result: TaskResult) -> None:
        """Cache the result of a task, unless it was interrupted, or ended early with something undecided."""
        undecided = any(outcome.verdict in ("failed", "incomplete", "open") for outcome in result.outcomes.values())
        is_cut_short = is_interrupt(result.stopped) or (result.stopped is not None and undecided)
        if self.kept and not is_cut_short:
            self.kept.put(shared.task, tuple(shared.names), self.tools, result)

    def _execute_and_store(self, shared: SharedTask) -> TaskResult:
        self.tools.show_text(shared.evidence.run)
        result = self._execute(shared, self.tools)
        self._store(shared, result)
        return result

    def _execute(self, shared: SharedTask, tools: TaskContext) -> TaskResult:
        names = tuple(shared.names)
        try:
            return shared.task.run(names, tools)
        except PrecedeError as error:  # a failing task must not abort the others
            failed = {name: Outcome("failed", explanation=str(error)) for name in names}
            return TaskResult(shared.evidence.engine, failed, shared.task.bound, 0.0, stopped=str(error))
