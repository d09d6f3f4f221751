"""The entry point of `precede explore`: run one exploration on Spark, from the verification problem to its `Result`."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import numpy as np

from ...bounds import Bounds
from ...calls import ModelCalls
from ...coverage import settled
from ...engine.compiled import compilation_notes
from ...engine.covered import judged_in, refuses_sends
from ...engine.decoding import Decoder
from ...engine.explore import MINIMALITY_NEEDS_FACTS, judged_result, never_delivered
from ...engine.fair_cycles import find_lasso
from ...engine.limits import BrokenOff, Limits, Watch
from ...engine.property_bits import UserJudge, bits_of
from ...engine.space import StateSpace
from ...engine.visited import half_of, refill_rows
from ...errors import ModelError
from ...loading.digest import digest_of, named
from ...portable import peak_memory
from ...properties import AT_RISK, UserProperty, name_of, require_local
from ...question import Question
from ...result import PropertyResult, Result
from ...scenario import Scenario
from ...trace.values import encode
from ..places import Place
from ..session import IN_ONE_PROCESS, check_options, resolve_master, spark_session
from .findings import read_states
from .folder import Folder, read_question
from .jobs import SETTINGS, Jobs
from .levels import complete_levels
from .names import collision_probability, names_of_rows
from .rows import lay_out
from .search import FEW, SparkSearch

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

MOST_IN_CYCLES = 5_000_000
"""The most states in which to search for fair cycles; that search runs in the driver's memory."""

LOST = "{}: states of level {} were lost when it was written, so the search went on from the level before"

NOT_SEARCHED = f"fair cycles are searched among {MOST_IN_CYCLES:,} states at most"
"""Explains why Delivery stays undecided in a large state graph that may have cycles."""


def question_of(
    calls: ModelCalls,
    bounds: Bounds,
    properties: tuple[str | UserProperty, ...],
    scenario: Scenario | None,
    to_the_end: bool,
) -> dict[str, Any]:
    """Return the verification problem as it is stored in the exploration's folder."""
    return {
        "model": calls.loaded.name,
        "readings": calls.loaded.readings,
        "settings": {name: encode(value) for name, value in sorted(calls.loaded.settings.items())},
        "digest": digest_of(calls.loaded.model),
        "bounds": bounds.as_json(),
        "scenario": scenario.text if scenario else None,
        "properties": [name_of(p) for p in properties],
        "to_the_end": to_the_end,
    }


def with_stored_properties(problem: Question, out: Place) -> tuple[Question, tuple[str, ...]]:
    """Return the problem with the properties of the exploration to resume, and a note if defaults are missing.

    Before version 0.2.0, faults did not add Delivery and Integrity to the default properties.
    """
    if not (out / "exploration.json").is_file():
        return problem, ()
    begun = read_question(out).get("properties")
    names = [name_of(item) for item in problem.properties]
    if not isinstance(begun, list) or [name for name in names if name in begun or name not in AT_RISK] != begun:
        return problem, ()
    left = [name for name in names if name not in begun]
    kept = tuple(item for item, name in zip(problem.properties, names, strict=True) if name in begun)
    note = f"{' and '.join(left)}: not judged, since the exploration in this folder was begun with fewer properties"
    return replace(problem, properties=kept), (note,) if left else ()


def explore_on_spark(
    calls: ModelCalls,
    bounds: Bounds,
    properties: tuple[str | UserProperty, ...],
    out: Place,
    *,
    master: str | None = None,
    memory: int = 2 * 2**30,
    limits: Limits | None = None,
    scenario: Scenario | None = None,
    to_the_end: bool = False,
    few: int = FEW,
    start: Callable[[], AbstractContextManager[SparkSession]] | None = None,
    on_progress: Callable[[str], None] | None = None,
    on_waiting: Callable[[str], None] | None = None,
) -> Result:
    """Explore every run of the model within the bounds, level by level into the folder `out`, and check the properties.

    Resumes from the levels already in `out`. Stops when every property is decided, unless `to_the_end`. `memory` is in
    bytes per executor. The driver alone surveys levels of at most `few` states. `start` supplies another Spark session.
    `on_waiting` is called repeatedly while no worker takes the job. Raises the errors of `engine.explore`, UsageError
    if the folder holds another problem, and EnvironmentProblem if Spark or the folder fails.
    """
    check_options(master, memory)
    require_local(properties, "`precede explore`")
    judged = tuple(p for p in properties if p != "Minimality" or calls.has_facts())
    bits = bits_of(judged)
    folder = Folder(out)
    try:
        marks = folder.open(question_of(calls, bounds, properties, scenario, to_the_end))
        with ExitStack() as opened, Watch(limits or Limits(), None) as watch:
            try:
                space = StateSpace(calls, bounds, scenario, judge_facts="Minimality" in judged)
                decoder = Decoder(space)
                wanted = [] if to_the_end else list(bits.values())
                written = len(marks)
                marks = complete_levels(folder, marks, space.graded)
                lost = (LOST.format(out, len(marks)),) if len(marks) < written else ()
                run = SparkSearch(space, decoder, UserJudge(decoder, judged), watch, wanted, folder, bits, few)
                run.tell = on_progress
                run.writes_small_levels = start is None and bool(IN_ONE_PROCESS.fullmatch(resolve_master(master)))
                begin = start or (lambda: spark_session("explore", master, memory, SETTINGS))
                jobs = Jobs(lambda: opened.enter_context(begin()), watch, run.tick, on_waiting)
                run.judge_initial_state()
                run.restore(marks)
                run.run_on(jobs)
            except BrokenOff:
                raise ModelError(f"{calls.loaded.name}: a call does not return") from None
            lasso = None
            remark = ""
            watch.finished = True
            if run.complete and "Delivery" in bits and bits["Delivery"] not in run.hits and not space.graded:
                if run.states <= MOST_IN_CYCLES:
                    lasso = lasso_of(run)
                else:
                    remark = NOT_SEARCHED
            run.find_paths()
            results = [
                judged_result(run, name, bits[name])
                if name in bits
                else PropertyResult(name, "not applicable", note=MINIMALITY_NEEDS_FACTS)
                for name in map(name_of, properties)
            ]
    finally:
        folder.close()
    if lasso is not None:
        results = [never_delivered(run, *lasso) if p.name == "Delivery" else p for p in results]
    if remark:
        results = [
            PropertyResult("Delivery", "incomplete", note=remark) if p.name == "Delivery" else p for p in results
        ]
    judged_there = judged_in(space, space.locals.reached[: int(space.locals.size[0])] != 0)
    stopped = None if run.complete else watch.reason or "every requested property is decided"
    return Result(
        engine="spark",
        search="bfs",
        **named(calls.loaded),
        bounds=bounds,
        complete=run.complete,
        stopped=stopped,
        properties=settled(results, properties, judged_there, calls.model),
        distinct_states=run.states,
        transitions=run.transitions,
        depth=run.depth,
        local_states=int(np.count_nonzero(space.locals.reached[: space.locals.size[0]])),
        packets=int(np.count_nonzero(space.packets.reached[: space.packets.size[0]])),
        seconds=watch.seconds,
        peak_memory_bytes=peak_memory(),
        labels=calls.labels(),
        shortest=True,
        scenario=scenario.name if scenario else None,
        notes=(*compilation_notes(), *lost, *run_notes(run)),
        judged=judged_there,
        exhaustive=run.complete,
        refuses_sends=refuses_sends(space),
    )


def run_notes(run: SparkSearch) -> tuple[str, ...]:
    """Return the caveats that accompany the result: hash collisions, memory measurement and resumption."""
    chance = collision_probability(run.states)
    notes: tuple[str, ...] = (
        f"states are told apart by 128-bit names (hashes); the probability of a collision is below {chance:.1g}",
        "peak memory is that of the driver's Python process",
    )
    if run.resumed_from is not None:
        notes += (f"resumed at level {run.resumed_from}; the seconds are those since then",)
    return notes


def lasso_of(run: SparkSearch) -> tuple[list[int], list[int]] | None:
    """Return the actions that lead to a fair cycle without delivery, and those of the cycle; None if there is none."""
    space, head = run.space, run.space.system.head
    halves = [run.new_rows(run.states), run.new_rows(run.states)]
    levels: list[list[int]] = [[], []]
    for level in range(len(run.sizes)):
        for batch in read_states(run.folder, level):
            for row in lay_out(batch, space, len(run.initial)):
                half = int(half_of(row, head))
                number = int(halves[half].size[0])
                halves[half].row[number] = row
                halves[half].size[0] += 1
                levels[half].append(level)
    for rows in halves:
        refill_rows(rows.table, rows, head)
    found = find_lasso(run, halves, split=True)
    if found is None:
        return None
    half, number = found.start & 1, found.start >> 1
    row = halves[half].row[number]
    high, low = names_of_rows(row[None], space, run.names.locals, run.names.packets)[0].view(np.int64).tolist()
    goal = (high, low), levels[half][number]
    run.find_paths([goal])
    return run.paths[goal], found.actions
