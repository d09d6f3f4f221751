"""The entry point of the explicit-state engine, which checks properties.

`explore` works in three stages:

1. A `Search` visits the global states of a `StateSpace`, and keeps the first violation of each property bit.
2. A liveness property can also be violated by a lasso. `_search_cycles` looks for one among the stored states.
3. Each property gets its verdict, with a counterexample that is decoded and explained.

Minimality has four bits: a fact is missing or redundant, in a state or in a packet.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Aborted, LimitMonitor, Limits, record_early_stop
from precede.checker.core.loading.digest import model_result_fields
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import ORDERS, Problem, SearchOptions
from precede.checker.core.properties import GLOBAL_PROPERTIES, UserProperty, get_kind, property_name
from precede.checker.core.property_records import (
    AGREEMENT,
    DELIVERY,
    FIFO_ORDER,
    MINIMALITY,
    NO_NEEDLESS_DELAY,
    SEND_PROGRESS,
    list_sought,
)
from precede.checker.core.property_records.record import Kind
from precede.checker.core.result import NO_FACTS_RESULT, Counterexample, PropertyResult, Result, Schedule
from precede.checker.core.scenario import Scenario
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import explain_lasso, replay_and_explain
from precede.checker.core.semantics.violations import DELIVERY_STEP_PROPERTIES
from precede.checker.support.errors import CallDoesNotReturn, UsageError
from precede.checker.support.native.kernels import compilation_notes
from precede.checker.support.portable import peak_memory
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import OUT_OF_MEMORY, StopReason, reason_of
from precede.checker.support.verdicts import Verdict
from .checks.local_checks import DEADLOCK
from .checks.property_monitors import MINIMALITY_PARTS, Properties, assign_bits
from .event_counts import may_have_refused_send, weigh_evidence
from .explanations import explain_undelivered, explain_violation
from .reduction.reduced_cycles import is_acyclic
from .searches.breadth_first import BreadthFirstSearch
from .searches.depth_first import DepthFirstSearch
from .searches.fair_cycles import find_endless_run, find_lasso
from .searches.livelocks import find_livelock
from .searches.search import CycleFinder, Search
from .state_space import StateSpace
from .steps.step_errors import retry_with_forwarding

SEARCHES: dict[str, type[Search]] = {"bfs": BreadthFirstSearch, "dfs": DepthFirstSearch}
"""The class for each exhaustive value of the argument `search` of `explore`."""
CYCLES_NOT_SEARCHED = "there may be cycles, and they are not looked for where only fingerprints are kept"
OMISSION_NOTE = "states were told apart by 64-bit fingerprints: one was left out with a probability of at most {:.1e}"
ARRIVAL_UNKNOWN = (
    "messages from batches, or from a recovered state, were not checked: precede cannot tell when they have arrived, "
    "since control information may also just name a message"
)


@retry_with_forwarding
def explore(
    calls: ModelCalls,
    bounds: Bounds,
    properties: Properties,
    *,
    search: str = "bfs",
    keep: str = "rows",
    limits: Limits | None = None,
    scenario: Scenario | None = None,
    on_progress: Callable[[Progress], None] | None = None,
    seed: int = 0,
    walks: int = 10_000,
) -> Result:
    """Explore every run of the model within the bounds, or of the `scenario` (a script of sends), and check properties.

    `search` is bfs (gives shortest counterexamples), dfs or random (`walks` walks, chosen by `seed`). `keep` says what
    bfs stores:

    - "rows": whole state vectors;
    - "fingerprints": only their 64-bit hashes;
    - "orbits": one hash for all states that differ only by a permutation of processes (`require_symmetric_problem` says
      when that is allowed);
    - "reduced": the state vectors of a partial-order reduction (see `allows_reduction`);
    - "probe": as "rows", but the limit on states applies only once the search meets a step that this reduction could
      save. The caller uses that to choose between the two.

    Raises UsageError for options that do not apply, and ModelError or PropertyError if the model or a user's property
    fails. After a limit, Ctrl-C or lack of memory the result is incomplete and contains everything found so far.
    """
    if (search, keep) == ("random", "rows"):
        from ..directed.sampling import search_randomly

        options = SearchOptions("states", search, seed=seed, walks=walks)
        return search_randomly(Problem(calls, bounds, properties, scenario, options, limits), on_progress)
    search_class = _select_search(search, keep)
    has_facts = calls.has_facts()
    checked = tuple(p for p in properties if p != MINIMALITY.name or has_facts)
    bits = assign_bits(checked)
    with LimitMonitor(limits or Limits(), on_progress, "reduced" if keep == "reduced" else "states") as watch:
        try:
            space = StateSpace(calls, bounds, scenario, judge_facts=MINIMALITY.name in checked)
            run = search_class.over(space, watch, checked, *(bits[name] for name in list_sought(bits)))
        except Aborted:  # so far, only `start` has been called
            raise CallDoesNotReturn(f"{calls.loaded.name}: start does not return") from None
        if bounds.channel != "rendezvous":  # there, a state with a violation may still wait for calls of the model
            watch.find_schedule = partial(_find_schedule, run, bits)
        with record_early_stop(watch):
            run.check_initial_state()
            run.run()
        # All states were visited, even if the search for cycles is stopped and resets `complete`.
        exhaustive = run.complete
        cycles = _search_cycles(run, bits)
        restrictions = _name_endless_runs(run)
        watch.finished = True
        stopped = None if run.complete else watch.reason or "every requested property is decided"
        if stopped and reason_of(stopped) is StopReason.MEMORY:
            stopped += space.caller.describe_growth()
        results = [_decide_property(run, property_name(item), bits, cycles) for item in properties]
        # A property that no reached local state has put to the test is "incomplete" rather than "holds".
        is_reached = space.locals.reached[: int(space.locals.size[0])] != 0
        verdicts, event_counts = weigh_evidence(results, properties, run.monitor, is_reached)
        verdicts = tuple(replace(found, restriction=restrictions.get(found.name)) for found in verdicts)
        omission_notes = () if run.omission is None else (OMISSION_NOTE.format(run.omission),)
        return Result(
            engine="states",
            search=search,
            **model_result_fields(calls.loaded),
            bounds=bounds,
            complete=run.complete and not cycles.undecided,
            stopped=CYCLES_NOT_SEARCHED if cycles.undecided else stopped,
            properties=verdicts,
            distinct_states=run.states,
            transitions=run.transitions,
            depth=run.depth,
            local_states=int(np.sum(run.multiplicities("locals"), dtype=np.int64)),
            packets=int(np.sum(run.multiplicities("packets"), dtype=np.int64)),
            seconds=watch.seconds,
            peak_memory_bytes=peak_memory(),
            labels=calls.labels(),
            scenario=scenario.name if scenario else None,
            orbits=run.orbits,
            symmetry="assumed" if keep == "orbits" else None,
            omission_probability=run.omission,
            shortest=search == "bfs" and keep != "reduced",
            reduced=keep == "reduced",
            notes=(*compilation_notes(), *omission_notes),
            judged=event_counts,
            exhaustive=exhaustive,
            refuses_sends=may_have_refused_send(space),
        )


def _find_schedule(search: Search, bits: dict[str, int], name: str) -> Schedule:
    """Return the shortest run to a violation of a property that the search has met so far."""
    sites = (site for bit, site in search.violations.items() if bit & bits[name])
    return search.trace_to(min(sites, key=lambda site: site.steps))[0]


def _select_search(search: str, keep: str) -> type[Search]:
    """Return the class for a search order and a way to store states. Raises UsageError."""
    if search not in ORDERS:
        raise UsageError(f"--search {search}: choose one of {', '.join(ORDERS)}")
    if keep == "rows":
        return SEARCHES[search]
    if search != "bfs":
        raise UsageError(f"--search {search}: only bfs can keep {keep} instead of states")
    from .reduction.reduced_search import ProbingSearch, ReducedSearch
    from .searches.hash_compaction import HashCompactionSearch
    from .symmetry.process_symmetry import SymmetrySearch

    variants: dict[str, type[Search]] = {
        "fingerprints": HashCompactionSearch,
        "orbits": SymmetrySearch,
        "reduced": ReducedSearch,
        "probe": ProbingSearch,
    }
    return variants[keep]


class CycleFindings(NamedTuple):
    """What the search for fair cycles says of the liveness properties, by their names."""

    lassos: dict[str, tuple[list[int], list[int]]]  # the actions of the prefix and of the cycle that violate it
    undecided: list[str]  # a cycle may violate it, but the search has not kept the states to look for one


def _search_cycles(search: Search, bits: dict[str, int]) -> CycleFindings:
    """Look for fair cycles among the states of a complete search. If a limit stops that, the search is incomplete."""
    finders = _select_cycle_finders(search, bits) if search.complete else {}
    findings = CycleFindings({}, list(finders) if search.returns else [])
    search.watch.engine = ""  # the counts no longer grow, so they say nothing about the time left
    # In a `graded` space all runs to a state are equally long, so there is no cycle.
    keeps_graph = isinstance(search, BreadthFirstSearch | DepthFirstSearch) and not search.space.graded
    try:
        if finders and keeps_graph and is_acyclic(search.space):  # much cheaper than a search of the graph
            return findings
        for name, find in finders.items():
            if lasso := search.search_lasso(find):
                findings.lassos[name] = lasso
    except Aborted, MemoryError:
        search.complete = False
        search.watch.reason = (search.watch.reason or OUT_OF_MEMORY) + ", in the search for fair cycles"
    return findings


def _name_endless_runs(search: Search) -> dict[str, str]:
    """Return, by name, a restriction for each property of quiescent states that says nothing of some fair run."""
    monitor = search.monitor.global_monitor
    unviolated = (item for bit, item in monitor.items.items() if bit not in search.violations)
    names = [property_name(item) for item in unviolated if get_kind(item) is Kind.AT_QUIESCENCE]
    runs = _describe_endless_runs(search) if names and search.complete else None
    return {name: f"{name} was not checked in {runs}" for name in names if runs}


def _describe_endless_runs(search: Search) -> str | None:
    """Describe the fair runs that never end; None if there are none."""
    unknown = "runs that never end, if there are any"
    if search.monitor.global_monitor.has_stopped_timers:
        return "the runs that do not end within --timers"
    if search.space.graded or is_acyclic(search.space):
        return None
    if search.omission is not None:  # it has kept only fingerprints
        return unknown if search.returns else None
    try:
        return "the runs that never end" if search.search_lasso(find_endless_run) else None
    except Aborted, MemoryError:
        return unknown


def _decide_property(search: Search, name: str, bits: dict[str, int], cycles: CycleFindings) -> PropertyResult:
    """Return the verdict on a property, from the violations of the search and the fair `cycles`.

    `bits` has the bit mask of each checked property. Minimality is missing there if the model states no facts.
    """
    if name not in bits:
        return NO_FACTS_RESULT
    if name in cycles.undecided:
        return PropertyResult(name, Verdict.INCOMPLETE)
    if name in cycles.lassos:
        return build_lasso_result(search, name, *cycles.lassos[name])
    return build_property_result(search, name, bits[name])


def build_property_result(search: Search, name: str, bits: int) -> PropertyResult:
    """Return the verdict on one property, with its shortest counterexample and, for Minimality, its parts."""
    violated_bits = [bit for bit in sorted(search.violations) if bit & bits]
    violated_bits.sort(key=lambda bit: search.violations[bit].steps)  # stable: of equally short runs, the lowest bit
    counts = _count_minimality_violations(search) if name == MINIMALITY.name else {}
    # NoNeedlessDelay forbids holding back a deliverable message, and so must know when each has arrived.
    if not violated_bits and name == NO_NEEDLESS_DELAY.name and search.complete and search.space.calls.delivers_stored:
        return PropertyResult(name, Verdict.INCOMPLETE, note=ARRIVAL_UNKNOWN, empty=True)
    if not violated_bits:
        return PropertyResult(name, Verdict.HOLDS if search.complete else Verdict.INCOMPLETE, counts=counts)
    counterexamples = {bit: build_counterexample(search, bit, name) for bit in violated_bits}
    notes = {
        part: f"{part}: {counterexamples[bit].explanation} ({search.violations[bit].steps} steps)"
        for part, bit in MINIMALITY_PARTS.items()
        if bit in counterexamples
    }
    shortest, note = counterexamples[violated_bits[0]], "; ".join(notes.values())
    return PropertyResult(name, Verdict.VIOLATED, shortest, counts, note, violated_parts=tuple(notes))


def _select_cycle_finders(search: Search, bits: dict[str, int]) -> dict[str, CycleFinder]:
    """Return the cycle-finding function of each liveness property that a cycle may still violate."""
    finders: dict[str, CycleFinder] = {
        DELIVERY.name: find_lasso,
        AGREEMENT.name: partial(find_lasso, bit=bits.get(AGREEMENT.name)),
        SEND_PROGRESS.name: find_livelock,
    }
    # DEADLOCK is the bit of Delivery. A bit is `pending` if some state violates its property should a run stay there.
    undecided = {DEADLOCK, *search.monitor.global_monitor.pending} - search.violations.keys()
    return {name: find for name, find in finders.items() if bits.get(name) in undecided}


def build_lasso_result(search: Search, name: str, prefix: list[int], cycle: list[int]) -> PropertyResult:
    """Return the violation of a liveness property by a run that takes the actions `prefix`, then `cycle` for ever."""
    space = search.space
    schedule, _, last = search.replay_actions(prefix + cycle)
    if name == DELIVERY.name or (name == AGREEMENT.name and space.calls.program):  # `programs.search` replays these
        heading = f"the last {len(cycle)} steps can go on for ever, fairly, and these are never delivered"
        counterexample = replace(explain_undelivered(search.decoder, schedule, last, heading), loop=len(prefix))
    else:
        with space.calls.marks_apart():  # a replay must not count as coverage of the model's statements
            counterexample = explain_lasso(Run(space.calls, space.bounds, space.scenario), name, schedule, len(prefix))
    return PropertyResult(name, Verdict.VIOLATED, counterexample)


def build_counterexample(search: Search, bit: int, name: str) -> Counterexample:
    """Return the run to the first violation of a property bit, with its explanation."""
    schedule, _, after = search.trace_to(search.violations[bit])
    item = search.monitor.by_name[name]
    calls = search.space.calls
    # Some explanations need a replay in plain Python, such as those that show the arguments of a user's property.
    shows_arguments = isinstance(item, UserProperty) and item.words is not None
    needs_replay = shows_arguments or item in (*DELIVERY_STEP_PROPERTIES, FIFO_ORDER.name, *GLOBAL_PROPERTIES)
    if needs_replay and not calls.program:  # `programs.search` replays its own
        with calls.marks_apart():
            # Only SendProgress asks which sends were allowed and not taken, and a scenario decides that.
            scenario = search.space.scenario if item == SEND_PROGRESS.name else None
            return replay_and_explain(Run(calls, search.space.bounds, scenario), item, schedule)
    return explain_violation(search.decoder, bit, name, schedule, after)


def _count_minimality_violations(search: Search) -> dict[str, int | None]:
    """Count the reached local states and packets that lack required information or hold redundant information."""
    counts: dict[str, int | None] = {}
    for part, bit in MINIMALITY_PARTS.items():
        table = "locals" if part.endswith("states") else "packets"
        # How often each entry counts: 0 if it was not reached, else 1, or under symmetry the number of its renamings.
        multiplicities = search.multiplicities(table)
        flags = getattr(search.space, table).flags[: len(multiplicities)]  # beyond that, the table has spare room
        wrong = multiplicities[(flags & bit) != 0]
        counts[part] = int(np.sum(wrong, dtype=np.int64)) if search.complete else None
    return counts
