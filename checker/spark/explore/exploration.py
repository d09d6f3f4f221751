"""The entry point of `precede explore`: run one exploration on Spark, from the verification problem to its `Result`.

`explore_on_spark` opens the folder, restores the levels that it already has, runs `SparkSearch` (read `search` for the
algorithm), and turns the violations found into verdicts with counterexamples.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack
from functools import partial
from typing import TYPE_CHECKING, Any

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Aborted, LimitMonitor, Limits
from precede.checker.core.loading.digest import model_digest, model_result_fields
from precede.checker.core.loading.user_files import UserFiles
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty, property_name, require_local
from precede.checker.core.property_records import DELIVERY, MINIMALITY, list_sought
from precede.checker.core.result import NO_FACTS_RESULT, PropertyResult, Result
from precede.checker.core.scenario import Scenario
from precede.checker.core.trace.values import encode
from precede.checker.search.explicit.checks.property_monitors import PropertyMonitor, assign_bits
from precede.checker.search.explicit.decoding import Decoder
from precede.checker.search.explicit.event_counts import may_have_refused_send, weigh_evidence
from precede.checker.search.explicit.explore import build_lasso_result, build_property_result
from precede.checker.search.explicit.searches.fair_cycles import find_lasso
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.states.visited import half_of, rehash_states
from precede.checker.search.explicit.steps.step_errors import retry_with_forwarding
from precede.checker.support.errors import CallDoesNotReturn, EnvironmentProblem
from precede.checker.support.native.kernels import compilation_notes
from precede.checker.support.portable import peak_memory
from precede.checker.support.verdicts import Verdict
from ..masters import SINGLE_JVM_MASTER, check_options, resolve_master
from ..session import spark_session
from ..storage import StoragePath
from .fingerprints import collision_probability, fingerprint_states
from .folder import LevelRecord, read_level_records
from .jobs import SPARK_SETTINGS, Jobs
from .journal import DAMAGED_MESSAGE, check_batch, check_reached, read_journal
from .level_checks import check_unchanged
from .level_tasks import MAX_DRIVER_STATES, Cluster
from .paths import StoredState
from .resuming import Resumption
from .search import SparkSearch
from .state_vectors import batch_to_vectors
from .tables import list_parquet_files, read_state_batches

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

MAX_CYCLE_SEARCH_STATES = 5_000_000
"""The most states in which to search for fair cycles; that search runs in the driver's memory."""

COLLISION_NOTE = "states are told apart by 128-bit names (hashes); the probability of a collision is below {:.1g}"
MEMORY_NOTE = "peak memory is that of the driver's Python process"
SPARK_NOTE = "Spark was started for this search"
NO_SPARK_NOTE = "Spark was not started: one process did all the work"
RESUMED_NOTE = "resumed at level {}; the seconds are those since then"
CYCLES_SKIPPED_NOTE = f"fair cycles are searched among {MAX_CYCLE_SEARCH_STATES:,} states at most"


@retry_with_forwarding
def explore_on_spark(
    calls: ModelCalls,
    bounds: Bounds,
    properties: tuple[str | UserProperty, ...],
    out: StoragePath,
    *,
    master: str | None = None,
    memory: int = 2 * 2**30,
    limits: Limits | None = None,
    scenario: Scenario | None = None,
    to_the_end: bool = False,
    max_driver_states: int = MAX_DRIVER_STATES,
    start: Callable[[], AbstractContextManager[SparkSession]] | None = None,
    on_progress: Callable[[str], None] | None = None,
    on_waiting: Callable[[str], None] | None = None,
    user_files: UserFiles | None = None,
) -> Result:
    """Explore every run of the model within the bounds, level by level into the folder `out`, and check the properties.

    Resumes from the levels already in `out`. Stops when every property is decided, unless `to_the_end`. `memory` is in
    bytes per executor. The driver alone expands levels of at most `max_driver_states`. `start` supplies another Spark
    session. `on_waiting` is called repeatedly while no worker takes the job. Raises the errors of `explicit.explore`,
    UsageError if the folder holds another problem, and EnvironmentProblem if Spark or the folder fails.

    `user_files` is the active record of the user's code. Without it, the caller vouches for the levels in `out`.
    """
    check_options(master, memory)
    require_local(properties, "`precede explore`")
    checked = tuple(p for p in properties if p != MINIMALITY.name or calls.has_facts())
    bits = assign_bits(checked)
    is_local = start is None and bool(SINGLE_JVM_MASTER.fullmatch(resolve_master(master)))
    open_session = start or (lambda: spark_session("explore", master, memory, SPARK_SETTINGS))
    describe = partial(describe_problem, calls, bounds, properties, scenario, to_the_end)
    wanted = [] if to_the_end else [bits[name] for name in list_sought(bits)]
    resumption = Resumption(calls, describe, user_files or UserFiles(), wanted)
    with (
        resumption.open(out) as folder,
        ExitStack() as spark_cleanup,
        LimitMonitor(limits or Limits(), None) as watch,
    ):
        try:
            space = StateSpace(calls, bounds, scenario, judge_facts=MINIMALITY.name in checked)
            stored = read_level_records(folder.path)
            check_unchanged(folder, stored)
            jobs = Jobs(lambda: spark_cleanup.enter_context(open_session()), watch, on_waiting)
            cluster = Cluster(jobs, max_driver_states, writes_small_levels=is_local)
            monitor = PropertyMonitor(Decoder(space), checked)
            search = SparkSearch(monitor, watch, folder, cluster, bits=bits, to_the_end=to_the_end)
            search.on_progress, jobs.on_tick = on_progress, search.report_progress
            search.check_initial_state()
            if _restore_levels(search, stored):
                search.run()
        except Aborted:
            raise CallDoesNotReturn(f"{calls.loaded.name}: a call does not return") from None
        watch.finished = True
        search.raise_failure()
        results = _decide_properties(search, properties, bits)
        resumption.has_result = search.complete or search.is_decided
    notes = [*resumption.notes, COLLISION_NOTE.format(collision_probability(search.states)), MEMORY_NOTE]
    notes.append(SPARK_NOTE if jobs.is_started else NO_SPARK_NOTE)
    if len(stored) > 1:
        notes.append(RESUMED_NOTE.format(len(stored) - 1))
    return _build_result(search, properties, results, notes)


def _restore_levels(search: SparkSearch, records: list[LevelRecord]) -> bool:
    """Bring a new search to where these levels end, by repeating the calls in their journals; False if interrupted.

    Raises EnvironmentProblem if the levels are damaged.
    """
    space, folder = search.space, search.folder
    for record in records[1:]:  # level 0 has only the initial state
        where = str(folder.level_path("asked", record.level - 1))  # the journal's table, for error messages
        for batch in read_journal(folder, record.level - 1, space.processes):
            check_batch(batch, space, where)
            if batch.has_steps and not search.compute_steps(batch):
                return False
            check_reached(batch, space, where)
            search.mark_reached(batch)
        if search.fingerprints.digest() != record.digest:  # some object has not got its old number
            raise EnvironmentProblem(f"{folder.path}: {DAMAGED_MESSAGE}")
        search.add_level(record)
        search.local_tables.mark_all_written()
    search.restored_states = search.states
    return True


def describe_problem(
    calls: ModelCalls,
    bounds: Bounds,
    properties: tuple[str | UserProperty, ...],
    scenario: Scenario | None,
    to_the_end: bool,
) -> dict[str, Any]:
    """Return the verification problem as it is stored in the exploration's folder.

    `readings` are the chosen interpretations of ambiguous steps in the model's paper, and `digest` is a hash of its
    source. `forwards` says that processes pass on the messages of others. A `scenario` restricts the runs to a script.
    """
    return {
        "model": calls.loaded.name,
        "readings": calls.loaded.readings,
        "settings": {name: encode(value) for name, value in sorted(calls.loaded.settings.items())},
        "digest": model_digest(calls.loaded.model),
        "bounds": bounds.as_json(),
        "scenario": scenario.text if scenario else None,
        "properties": [property_name(p) for p in properties],
        **({"forwards": True} if calls.forwards else {}),
        "to_the_end": to_the_end,
    }


def _decide_properties(
    search: SparkSearch, properties: tuple[str | UserProperty, ...], bits: dict[str, int]
) -> list[PropertyResult]:
    """Return the result for each property, with its counterexample, once the search has ended."""
    # Without a deadlock, Delivery can fail only in a fair cycle. A graded state space has no cycles.
    is_delivery_open = search.complete and DELIVERY.name in bits and bits[DELIVERY.name] not in search.violations
    delivery = _check_fair_cycles(search) if is_delivery_open and not search.space.graded else None
    search.find_paths()
    results = []
    for name in map(property_name, properties):
        if name == DELIVERY.name and delivery is not None:
            results.append(delivery)
        elif name in bits:
            results.append(build_property_result(search, name, bits[name]))
        else:
            results.append(NO_FACTS_RESULT)
    return results


def _check_fair_cycles(search: SparkSearch) -> PropertyResult | None:
    """Return the result for Delivery if a fair cycle violates it or there are too many states to look; else None."""
    if search.states > MAX_CYCLE_SEARCH_STATES:
        return PropertyResult(DELIVERY.name, Verdict.INCOMPLETE, note=CYCLES_SKIPPED_NOTE)
    lasso = find_undelivered_lasso(search)
    return None if lasso is None else build_lasso_result(search, DELIVERY.name, *lasso)


def _build_result(
    search: SparkSearch, properties: tuple[str | UserProperty, ...], results: list[PropertyResult], notes: list[str]
) -> Result:
    space, watch, calls = search.space, search.watch, search.space.calls
    is_reached = space.locals.reached[: int(space.locals.size[0])] != 0
    verdicts, coverage = weigh_evidence(results, properties, search.monitor, is_reached)
    stopped = None if search.complete else watch.reason or "every requested property is decided"
    return Result(
        engine="spark",
        search="bfs",
        **model_result_fields(calls.loaded),
        bounds=space.bounds,
        complete=search.complete,
        stopped=stopped,
        properties=verdicts,
        distinct_states=search.states,
        transitions=search.transitions,
        depth=search.depth,
        local_states=int(np.count_nonzero(is_reached)),
        packets=int(np.count_nonzero(space.packets.reached[: space.packets.size[0]])),
        seconds=watch.seconds,
        peak_memory_bytes=peak_memory(),
        labels=calls.labels(),
        shortest=True,
        scenario=space.scenario.name if space.scenario else None,
        notes=(*compilation_notes(), *notes),
        judged=coverage,
        exhaustive=search.complete,
        refuses_sends=may_have_refused_send(space),
    )


def find_undelivered_lasso(search: SparkSearch) -> tuple[list[int], list[int]] | None:
    """Return the actions that lead to a fair cycle without delivery, and those of the cycle; None if there is none."""
    space, head = search.space, search.space.system.head
    # `find_lasso` expects the states as the in-memory engine stores them: in two halves, chosen by a hash.
    halves = [search.new_store(search.states), search.new_store(search.states)]
    levels: list[list[int]] = [[], []]  # for each half, the level of each of its states
    for level in range(len(search.sizes)):
        for batch in read_state_batches(list_parquet_files(search.folder.level_path("states", level))):
            for row in batch_to_vectors(batch, space, len(search.initial)):
                half = int(half_of(row, head))
                number = int(halves[half].size[0])
                halves[half].row[number] = row
                halves[half].size[0] += 1
                levels[half].append(level)
    for store in halves:
        rehash_states(store.table, store, head)
    lasso = find_lasso(search, halves, split=True)
    if lasso is None:
        return None
    # Look up the state at which the cycle starts by its fingerprint, and find a path from the initial state to it.
    number, half = divmod(lasso.start, 2)
    row = halves[half].row[number]
    hashes = fingerprint_states(row[None], space, search.fingerprints.locals, search.fingerprints.packets)
    high, low = hashes[0].view(np.int64).tolist()
    goal = StoredState((high, low), levels[half][number])
    search.find_paths([goal])
    return search.paths[goal], lasso.actions
