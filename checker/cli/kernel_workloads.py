"""Small sample jobs that together call every kernel. `precede warm-cache` runs them to fill the cache.

A kernel is compiled for the types of its arguments, so the way to compile it ahead of time is to call it. Most are
reached by the tiny commands in `COMMANDS`. The functions `exercise_...` reach those that only large jobs need, by
calling the internals of an engine. No result is used, so only the types of the inputs matter.
"""

import io
import json
from collections.abc import Callable, Iterator
from contextlib import chdir, redirect_stderr, redirect_stdout
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np
import pyarrow as pa

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem_options import build_problem
from precede.checker.core.property_records import CAUSAL_ORDER
from precede.checker.support.files import temporary_folder
from precede.checker.support.native.kernels import avoid_compiling
from .commands.audit import audit
from .commands.check import check
from .commands.study import study

COMMANDS = (
    "check ks --sends 2",
    "check ks --sends 2 --symmetry",
    "check bss --sends 6",  # long enough for symmetry by default
    "check null --sends 2 --property Delivery --property NoNeedlessDelay",
    "check ses --sends 2 --engine states",
    "check ks-lookahead --reading KS-3e --sends 2 --channel fifo",
    "check null --sends 3 --property CausalOrder",
    "check birman-joseph --sends 1 --engine histories",
    "check mattern-fuenfrocken --sends 1 --engine histories",
    "check gk --sends 2 --engine histories",
    "check rst --sends 2 --engine histories --channel fifo --duplicate 1 --crash 1 --restart 1",
    "check ks-dynamic --sends 1",
    "check ks --sends 2 --engine states --duplicate 1 --lose 1 --crash 1 --restart 1",
    "check ks --sends 2 --engine states --channel fifo",
    "check ks --sends 2 --engine states --search dfs",
    "check ks --sends 2 --engine states --fingerprints",
    "check ks --sends 2 --engine states --symmetry",
    "check null --sends 2 --engine states --symmetry --property Delivery --property NoNeedlessDelay",
    "check ks --scenario script",
    "audit log",
    "audit spans",
    "audit log --sequence message",
    *(f"study simulate {name} --processes 3 --measured 10 --engine kernel" for name in ("rst", "prs", "ses")),
    *(f"study simulate {name} --processes 3 --measured 10 --engine kernel" for name in ("ks", "jang")),
    "study simulate sa --processes 3 --measured 10 --set K=1 --engine kernel",
    "study simulate sa --processes 3 --measured 10 --set K=1 --engine model",
    "study simulate gk --processes 3 --measured 10 --channel fifo --dependence 0.5 --engine kernel",
)

SAMPLE_SCENARIO = """
processes 3
m1: 1 -> 3
m2: 1 -> 2
m3: 2 -> 3 after m2
arrive at 3: m3, m1
"""
"""A script of sends and arrivals, for `check --scenario`."""

SAMPLE_LOG = {
    "overtaken by a chain": "a send m1 c, a send m2 b, b deliver m2, b send m3 c, c deliver m3, c deliver m1",
    "overtaken on a channel": "a send m1 b, a send m2 b, b deliver m2, b deliver m1",
    "a crown of three": "a send m1 b, b send m2 c, c send m3 a, b deliver m1, c deliver m2, a deliver m3",
    "deliveries before sends": "b deliver m1, a send m1 b",
}
"""The runs in the log that is audited, by name. "a send m1 c" means that process a sends the message m1 to c.

Each has another defect, such as a crown (a cycle of crossing messages), to reach the kernel that examines it.
"""

NORMAL_EXIT_CODES = (0, 3, 11, 12, 13)
"""The exit codes of a command that ran to a result (see `errors`)."""


def list_workloads() -> Iterator[Callable[[], None]]:
    """Yield the sample jobs, which must run in the scratch folder that `run_workloads` prepares."""
    yield from (partial(run_command, line) for line in COMMANDS)
    yield exercise_reduction
    yield exercise_buffers
    yield exercise_spark_tasks
    yield exercise_partitions
    yield exercise_digest_hash
    yield exercise_page_touching
    yield exercise_logged_clocks
    yield partial(run_command, "check null --sends 4 --engine states --property Delivery")  # a wide search


def run_workloads(after: Callable[[], object]) -> None:
    """Run every workload in a temporary folder, and call `after` each time that one has finished."""
    with temporary_folder() as folder, chdir(folder), avoid_compiling(is_small=False):
        write_sample_inputs(Path(folder))
        for workload in list_workloads():
            workload()
            after()


def write_sample_inputs(folder: Path) -> None:
    """Write the files that `COMMANDS` read into `folder`."""
    from precede.checker.benchmarks.audit_workloads import write_spans

    (folder / "script").write_text(SAMPLE_SCENARIO)
    (folder / "log").write_text("".join(format_sample_log()))
    write_spans(folder / "spans", 1)


def format_sample_log() -> Iterator[str]:
    """Yield `SAMPLE_LOG` as JSON lines."""
    for name, events in SAMPLE_LOG.items():
        for process, kind, message, *to in map(str.split, events.split(",")):
            event = {"execution": name, "process": process, "kind": kind, "message": message}
            yield json.dumps(event | ({"destinations": to} if to else {})) + "\n"


def run_command(line: str) -> None:
    """Run a precede command with its output captured. Raises RuntimeError if it ends without a result."""
    name, *arguments = line.split()
    command = {"audit": audit, "check": check, "study": study}[name]
    if command is check:  # samples call no kernel
        arguments.append("--no-strict")
    output = io.StringIO()
    with redirect_stdout(output), redirect_stderr(output):
        code = command.main(arguments, prog_name=f"precede {name}", standalone_mode=False) or 0
    if code not in NORMAL_EXIT_CODES:
        raise RuntimeError(f"precede {line} ended with exit code {code}:\n{output.getvalue()}")


def exercise_reduction() -> None:
    """Call the kernels of partial-order reduction, which `check` uses only for large problems."""
    from precede.checker.programs.search.input_sequences import list_exits
    from precede.checker.search.explicit.explore import explore

    with_losses = build_problem("hybrid-buffering", sends=2, losses=1)
    with_crashes = build_problem("majority-echo", sends=1, crashes=1, partial_sends=True)
    for problem in (with_losses, with_crashes):
        explore(problem.calls, problem.bounds, problem.properties, keep="reduced")
    numbers = np.zeros(0, np.int64)
    list_exits(numbers, numbers, numbers, np.zeros(0, np.uint8), numbers, numbers)  # used only with --program


def exercise_buffers() -> None:
    """Call the kernels of a long search of a model that only buffers, as majority echo does with two processes."""
    from precede.checker.search.histories.explore import explore_histories

    problem = build_problem("majority-echo", processes=2, sends=2)
    explore_histories(problem.calls, problem.bounds, (CAUSAL_ORDER.name,), is_symmetric=True)


def exercise_partitions() -> None:
    """Call the kernels of an audit in partitions, which otherwise only Spark's workers call."""
    from precede.checker.audit.distributed.partitioning import hash_strings
    from precede.checker.audit.distributed.prefix_search import VALUES, Prefixes
    from precede.checker.audit.handlers.ordered_pairs import spread_maxima

    hash_strings(pa.array(["m1"]))
    entry = dict.fromkeys(("chain", "category", "count", "preference"), 1) | dict.fromkeys(VALUES, 0.0)
    Prefixes(pa.Table.from_pylist([entry]))
    events = np.zeros(0, np.int32)
    for values in (events, np.zeros(0)):
        spread_maxima(events, events, events, values, values, values)


def exercise_spark_tasks() -> None:
    """Run a small `precede explore` in this process, to call the kernels that Spark's workers would call."""
    from precede.checker.search.explicit.checks.property_monitors import PropertyMonitor
    from precede.checker.search.explicit.decoding import Decoder
    from precede.checker.search.explicit.state_space import StateSpace
    from precede.checker.spark.explore.folder import ExplorationFolder
    from precede.checker.spark.explore.level_tasks import Cluster
    from precede.checker.spark.explore.search import SparkSearch

    bounds = Bounds(processes=2, sends=1, crashes=1, restarts=1)
    space = StateSpace(ModelCalls(load_model("ks"), bounds), bounds, None, judge_facts=False)
    monitor, folder = PropertyMonitor(Decoder(space), ()), ExplorationFolder(Path("explored"))
    # Stands in for Spark. In a shuffle, `scatter` sends new states to partitions, and `gather` stores them.
    jobs: Any = SimpleNamespace(
        broadcast=lambda value: SimpleNamespace(value=value),
        cores=lambda: 1,
        shuffle=lambda shares, expansion: list(expansion.gather(0, expansion.scatter(*shares))),
    )
    try:
        folder.open({})
        with LimitMonitor(Limits(), None) as watch:
            SparkSearch(monitor, watch, folder, Cluster(jobs), bits={}, to_the_end=True).run()
    finally:
        folder.close()


def exercise_digest_hash() -> None:
    """Call the hash kernel with which a simulation of a Python model computes checksums of its packets."""
    from precede.checker.simulation.random_streams import hash_triple

    hash_triple(1, 2, 3)


def exercise_page_touching() -> None:
    """Call the kernel that makes the system provide a table's memory early, in searches with three or more workers."""
    from precede.checker.search.explicit.storage.allocation import touch_pages

    touch_pages(np.zeros(1, np.uint8))


def exercise_logged_clocks() -> None:
    """Call the kernels that check the vector clocks of a log, in one process and in partitions."""
    from precede.checker.audit.distributed.logged_clocks import mark_requests
    from precede.checker.audit.matching.clock_events import ClockIndex
    from precede.checker.audit.order.execution_analysis import analyse_execution
    from precede.checker.audit.readers.clock_columns import Entries
    from precede.checker.audit.tables import EVENTS, OTHER

    event = {"process": "a", "kind": OTHER, "clock": '{"a": 1}', "file": 0, "line": 1}
    analyse_execution("sample", pa.Table.from_pylist([event], EVENTS))
    wide, narrow = np.zeros(0, np.int64), np.zeros(0, np.int32)
    mark_requests(Entries(wide, wide, narrow, wide), wide, ClockIndex(wide, wide, wide), wide, narrow)
