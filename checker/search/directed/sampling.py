"""Reports sampled runs as the `Result` of a check: for `--search random`, and for a long check that samples.

Unlike `driver`, this keeps the problem's processes, so that a counterexample is a run within the bounds of the result.
"""

from collections.abc import Mapping
from dataclasses import replace

from precede.checker.core.limits import LimitMonitor, Limits, record_early_stop
from precede.checker.core.loading.digest import model_result_fields
from precede.checker.core.problem import Problem, count_allowed_sends
from precede.checker.core.properties import property_name
from precede.checker.core.property_records import MINIMALITY, SEND_PROGRESS
from precede.checker.core.result import NO_FACTS_RESULT, EventCounts, PropertyResult, Result, SendEvent, SendingReport
from precede.checker.core.semantics import Run, StepTaken
from precede.checker.core.semantics.monitor import Locals
from precede.checker.support.portable import peak_memory
from precede.checker.support.verdicts import Verdict
from ..explicit.checks.property_monitors import MINIMALITY_PARTS
from ..series import OnProgress
from .search import ENDED_EARLY, GuidedSearch

RUNS_PER_REPORT = 16
"""To report progress and read the memory in use costs a tenth of a short run of a model."""


class _DistinctCounts:
    """Counts the distinct parts of runs that a `Result` reports. Each is known by its hash, which saves memory."""

    def __init__(self) -> None:
        self.initial: set[int] = set()
        self.locals: set[int] = set()  # those to which a step has led
        self.packets: set[int] = set()
        self.sends: set[int] = set()
        self.deliveries: set[int] = set()

    def add_step(self, run: Run, before: Locals, step: StepTaken) -> None:
        """Count a step that the run has just taken from the local states `before`."""
        if not self.initial:
            self.initial = {hash((process, local.key)) for process, local in before.items()}
        self.locals.update(hash((process, run.locals[process].key)) for process, _ in step.states)
        self.packets.update(hash(transit.key) for transit in step.transmitted)
        if isinstance(step.event, SendEvent):
            self.sends.add(hash((step.message, before[step.event.process].past)))
        for message, process in step.deliveries:
            sends = (sent for sent in run.locals[process].past.sent if sent.message == message)
            self.deliveries.add(hash((next(sends), process)))


def search_randomly(problem: Problem, on_progress: OnProgress = None) -> Result:
    """Take the problem's number of independent random runs. If its options allow it, end soon after a violation.

    Raises ModelError or PropertyError if the model or a user's property fails in one.
    """
    calls, options, counts = problem.calls, problem.search, _DistinctCounts()
    checked = tuple(item for item in problem.properties if item != MINIMALITY.name or calls.has_facts())
    search = GuidedSearch(calls.loaded, problem.bounds, checked, options.seed, problem.scenario, counts.add_step)
    stats = search.statistics

    def report_progress() -> None:
        if calls.program or stats.runs % RUNS_PER_REPORT == 1:
            watch.must_stop(0, stats.steps, 0, stats.depth)

    with LimitMonitor(problem.limits or Limits(), on_progress) as watch:
        search.run(options.walks, watch, report_progress, options.ends_early, problem.bounds.processes)
        violations = {name: report_property(search, name, watch) for name in stats.found}
    stopped = watch.reason or stats.stopped or "every requested property is decided"
    if not (watch.reason or search.is_decided) and stats.runs == options.walks:
        stopped = f"all {stats.runs:,} random walks are taken: evidence, not proof"
    result = _build_result(problem, search, violations, counts)
    return replace(result, stopped=stopped, seconds=watch.seconds, refuses_sends=stats.refuses_sends)


def report_property(search: GuidedSearch, name: str, watch: LimitMonitor) -> PropertyResult:
    """Return the verdict on a property that a search has found violated, after as much shrinking as `watch` allows."""
    with record_early_stop(watch):
        search.shrink(name, watch)
    return replace(_leave_open(search, name), verdict=Verdict.VIOLATED, witness=search.explain(name))


def report_violations(problem: Problem, search: GuidedSearch, violations: Mapping[str, PropertyResult]) -> Result:
    """Return the result of a check that directed runs have ended with these `violations`. The rest is left open.

    Quick runs keep no causal pasts, so the counts of process states and events are those of the counterexamples.
    """
    counts = _DistinctCounts()
    for witness in filter(None, (verdict.witness for verdict in violations.values())):
        run = Run(search.calls, problem.bounds, problem.scenario)
        for event in witness.schedule:
            before, step = dict(run.locals), run.take(event)
            counts.add_step(run, before, step)
    allowed = count_allowed_sends(problem)
    reached = allowed if search.statistics.most_sends >= allowed else None
    sending = SendingReport(allowed, reached, SEND_PROGRESS.name in violations or None, stopped=ENDED_EARLY)
    result = _build_result(problem, search, violations, counts)
    return replace(result, search="directed", sending=sending)


def _build_result(
    problem: Problem, search: GuidedSearch, violations: Mapping[str, PropertyResult], counts: _DistinctCounts
) -> Result:
    stats = search.statistics
    verdicts = {name: _leave_open(search, name) for name in map(property_name, problem.properties)}
    verdicts |= {name: replace(violations[name], name=name) for name in verdicts if name in violations}
    return Result(
        engine="states",
        search="random",
        **model_result_fields(problem.calls.loaded),
        bounds=problem.bounds,
        complete=False,
        stopped=ENDED_EARLY,
        properties=tuple(verdicts.values()),
        distinct_states=None,
        transitions=stats.steps,
        depth=stats.depth,
        local_states=len(counts.initial | counts.locals) or problem.bounds.processes,
        packets=len(counts.packets),
        judged=EventCounts(len(counts.sends), len(counts.deliveries), len(counts.locals - counts.initial)),
        seconds=0.0,
        peak_memory_bytes=peak_memory(),
        labels=search.calls.labels(),
        scenario=problem.scenario.name if problem.scenario else None,
    )


def _leave_open(search: GuidedSearch, name: str) -> PropertyResult:
    if name == MINIMALITY.name and not search.calls.has_facts():
        return NO_FACTS_RESULT
    stats = search.statistics
    counts: dict[str, int | None] = dict.fromkeys(MINIMALITY_PARTS if name == MINIMALITY.name else ())
    return PropertyResult(name, Verdict.INCOMPLETE, counts=counts, evaluated=stats.evaluated[name])
