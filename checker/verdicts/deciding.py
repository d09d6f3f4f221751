"""Decides rows of the registry: executes their evidence, each distinct task only once, and derives the verdicts.

A *row* is a claim of a paper or a reading of it; its *evidence* is a list of commands with expected outcomes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from ..errors import PrecedeError
from ..stop_reason import raise_if_interrupted
from .deriving import Answer, answer_of, aspects_of, decides, verdict_of
from .keeping import Kept, trace_of
from .outcomes import Outcome, Ran
from .rows import Evidence, Row
from .tools import Task, TaskOf, Tools
from .workers import Job, Workers, processes_for

if TYPE_CHECKING:
    from ..trace import Trace

NOT_ASKED = Outcome("incomplete", explanation="the engine does not say")


@dataclass(frozen=True)
class Carried:
    """An executed piece of evidence, with the result of its task and the outcomes that it names."""

    evidence: Evidence
    ran: Ran
    outcomes: dict[str, Outcome]

    def answers(self) -> list[Answer]:
        """Return the outcomes in the form that the module `rules` takes."""
        return [answer_of(self.evidence, name, outcome.verdict) for name, outcome in self.outcomes.items()]

    def differences(self) -> Iterator[tuple[str, str, str]]:
        """Yield (name, expected, found) for each outcome that differs from the registry."""
        for name, expected in self.evidence.expect.items():
            if not self.outcomes[name].meets(expected):
                yield name, expected.text, self.outcomes[name].text


@dataclass(frozen=True)
class Decided:
    """A row with the results of its evidence (`carried`). A quick session executes only part of the evidence."""

    row: Row
    carried: tuple[Carried, ...]

    @property
    def deciding(self) -> tuple[Carried, ...]:
        """The evidence that decides the row, without that for repairs and other readings."""
        return tuple(c for c in self.carried if c.evidence.decides)

    @property
    def answers(self) -> list[Answer]:
        """The observations that the verdict rests on."""
        return [answer for c in self.deciding for answer in c.answers()]

    @property
    def verdict(self) -> str:
        """The verdict derived from the evidence that was run."""
        return verdict_of(self.row, self.answers)

    @property
    def whole(self) -> bool:
        """Whether all deciding evidence was run."""
        return len(self.deciding) == len(self.row.deciding)

    @property
    def aspects(self) -> dict[str, str | None]:
        """The verdict on each aspect, such as causal order or delivery."""
        return aspects_of(self.answers)

    @property
    def engines(self) -> tuple[str, ...]:
        """The engines of the deciding evidence."""
        return tuple(dict.fromkeys(c.ran.engine for c in self.deciding))

    @property
    def bounds(self) -> tuple[str, ...]:
        """The bounds on which the verdict rests: those of the refuting evidence, or else of all deciding evidence."""
        shown = self.refuting
        carried = self.deciding if shown is None else (shown[0],)
        return tuple(dict.fromkeys(c.ran.bound for c in carried if c.ran.bound is not None))

    @property
    def assumptions(self) -> tuple[str, ...]:
        """The assumptions from the registry and from the proofs."""
        return tuple(dict.fromkeys((*self.row.assumptions, *(a for c in self.deciding for a in c.ran.assumptions))))

    @property
    def refuting(self) -> tuple[Carried, str, Outcome] | None:
        """The first violation that has a trace, as (evidence result, property name, outcome); None if there is none."""
        for c in self.deciding:
            for answer in c.answers():
                outcome = c.outcomes[answer.name]
                if decides(self.row, answer) and outcome.verdict == "violated" and outcome.trace is not None:
                    return c, answer.name, outcome
        return None

    @property
    def seconds(self) -> float:
        """The engines' running time. A shared run counts in every row that uses it."""
        return sum(c.ran.seconds for c in self.carried)

    def differences(self) -> list[tuple[str, str, str]]:
        """Return (field, expected, found) for each result that differs from the registry."""
        found = [
            (f"`{c.evidence.run}`, {name}", expected, text)
            for c in self.carried
            for name, expected, text in c.differences()
        ]
        if self.whole and self.verdict != self.row.verdict:
            found.append(("verdict", self.row.verdict, self.verdict))
        return found


class Run(NamedTuple):
    """A task that rows share: the first evidence that needs it, its model, and all property names to decide."""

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
    """Decides the rows; with `quick`, from quick evidence only.

    `kept` is a cache that supplies earlier results and stores new ones. A task also checks the properties that the rows
    in `also` need, so that a later session can reuse it. `side_by_side` runs the tasks in parallel processes.
    """

    rows: Sequence[Row]
    tools: Tools = field(default_factory=Tools)
    quick: bool = False
    kept: Kept | None = None
    also: Sequence[Row] = ()
    side_by_side: bool = False
    task_of: TaskOf = field(kw_only=True)
    """Parses the command line of a piece of evidence into a task."""
    runs: int = 0
    """The number of distinct tasks that the rows need."""
    taken_over: int = 0
    """The number of tasks whose results came from the cache `kept`."""
    _ran: dict[object, Ran] = field(default_factory=dict)

    def decide(self) -> Iterator[Decided]:
        """Yield each row as soon as it is decided.

        Raises KeyboardInterrupt at Ctrl-C, and ConfigurationError, before any run, if a command line is invalid.
        """
        plan = [(row, [(e, self.task_of(row, e)) for e in self._chosen(row.evidence)]) for row in self.rows]
        runs: dict[object, Run] = {}
        for row, tasks in plan:
            for evidence, task in tasks:
                runs.setdefault(task.key, Run(evidence, row.about, task, {})).names.update(
                    dict.fromkeys(evidence.expect)
                )
        for row in self.also:
            for evidence in self._chosen(row.evidence):
                known = runs.get(self.task_of(row, evidence).key)
                if known is not None:
                    known.names.update(dict.fromkeys(evidence.expect))
        self._take_over(runs)
        with self._workers(runs) as find:
            for number, (row, tasks) in enumerate(plan, 1):
                carried = []
                for evidence, task in tasks:
                    self.tools.doing = f"{number} of {len(plan)}: {row.id}, {evidence.engine}"
                    ran = self._found(runs[task.key], find)
                    outcomes = {name: ran.outcomes.get(name, NOT_ASKED) for name in evidence.expect}
                    carried.append(Carried(evidence, ran, outcomes))
                yield Decided(row, tuple(carried))

    def _chosen(self, evidence: Iterable[Evidence]) -> list[Evidence]:
        return [one for one in evidence if one.quick or not self.quick]

    def _take_over(self, runs: dict[object, Run]) -> None:
        """Load the cached results of these tasks."""
        self.runs = len(runs)
        for key, run in runs.items():
            ran = self.kept.ran(run.task, tuple(run.names), self.tools) if self.kept else None
            if ran is not None:
                self._ran[key] = ran
                self.taken_over += 1

    @contextmanager
    def _workers(self, runs: dict[object, Run]) -> Iterator[Callable[[Run], Ran]]:
        """Provide a function that returns the result of a task, computed here or by worker processes."""
        left = {key: run for key, run in runs.items() if key not in self._ran}
        count = processes_for(len(left)) if self.side_by_side else 1
        if count == 1:
            yield self._done_here
            return
        jobs = [Job(run.evidence.run, partial(self._carry_out, run), partial(self._trace_of, run), run.group)
                for run in left.values()]  # fmt: skip
        numbers = {key: number for number, key in enumerate(left)}
        in_order = list(left.values())
        with Workers(jobs, count, self.tools.text, lambda job, ran: self._keep(in_order[job], ran)) as workers:
            yield lambda run: workers.ran(numbers[run.task.key])

    def _trace_of(self, run: Run, name: str) -> Trace:
        return trace_of(run.task, name, self.tools)

    def _found(self, run: Run, find: Callable[[Run], Ran]) -> Ran:
        if run.task.key in self._ran:
            return self._ran[run.task.key]
        ran = find(run)
        raise_if_interrupted(ran.stopped)
        self._ran[run.task.key] = ran
        return ran

    def _keep(self, run: Run, ran: Ran) -> None:
        """Cache the result of a task, unless it ended early with something undecided."""
        undecided = any(outcome.verdict in ("failed", "incomplete") for outcome in ran.outcomes.values())
        if self.kept and not (ran.stopped is not None and undecided):
            self.kept.put(run.task, tuple(run.names), self.tools, ran)

    def _done_here(self, run: Run) -> Ran:
        ran = self._carry_out(run)
        self._keep(run, ran)
        return ran

    def _carry_out(self, run: Run) -> Ran:
        names = tuple(run.names)
        try:
            return run.task.run(names, self.tools)
        except PrecedeError as error:  # a failing task must not abort the others
            failed = {name: Outcome("failed", explanation=str(error)) for name in names}
            return Ran(run.evidence.engine, failed, run.task.bound, 0.0, stopped=str(error))
