"""Build workloads: small sample jobs that together call every Numba kernel, so that the builder can precompile them."""

from __future__ import annotations

import io
import json
from collections.abc import Callable, Iterator
from contextlib import chdir, redirect_stderr, redirect_stdout
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from typing import Any

COMMANDS = (
    "check ks --sends 2",
    "check ks --sends 2 --symmetry",
    "check null --sends 2",
    "check ses --sends 2 --engine states",
    "check ks-lookahead --sends 2 --channel fifo",
    "check null --sends 3 --property CausalOrder",
    "check birman-joseph --sends 1 --engine histories",
    "check mattern-fuenfrocken --sends 1 --engine histories",
    "check gk --sends 2 --engine histories",
    "check rst --sends 2 --engine histories --channel fifo --duplicate 1 --crash 1 --restart 1",
    "check ks-dynamic --sends 1",
    "check ks --sends 2 --engine states --duplicate 1 --lose 1 --crash 1 --restart 1",
    "check ks --sends 2 --engine states --channel fifo",
    "check ks --sends 2 --engine states --search dfs",
    "check ks --sends 2 --engine states --search random --walks 10",
    "check ks --sends 2 --engine states --fingerprints",
    "check ks --sends 2 --engine states --symmetry",
    "check null --sends 2 --engine states --symmetry",
    "check ks --scenario script",
    "audit log",
    *(f"study simulate {name} --processes 3 --measured 10 --engine kernel" for name in ("rst", "prs", "ses")),
    *(f"study simulate {name} --processes 3 --measured 10 --engine kernel" for name in ("ks", "jang")),
    "study simulate sa --processes 3 --measured 10 --set K=1 --engine kernel",
    "study simulate sa --processes 3 --measured 10 --set K=1 --engine model",
    "study simulate gk --processes 3 --measured 10 --channel fifo --dependence 0.5 --engine kernel",
)

SCRIPT = """
processes 3
m1: 1 -> 3
m2: 1 -> 2
m3: 2 -> 3 after m2
arrive at 3: m3, m1
"""

LOG = (
    (
        "overtaken by a chain",
        "a send m1 c",
        "a send m2 b",
        "b deliver m2",
        "b send m3 c",
        "c deliver m3",
        "c deliver m1",
    ),
    ("overtaken on a channel", "a send m1 b", "a send m2 b", "b deliver m2", "b deliver m1"),
    ("a crown of three", "a send m1 b", "b send m2 c", "c send m3 a", "b deliver m1", "c deliver m2", "a deliver m3"),
    ("deliveries before sends", "b deliver m1", "a send m1 b"),
)
"""The executions of the log to audit: each has a name, then events as "process kind message destination"."""

ANSWERS = (0, 3, 11, 12, 13)
"""The exit codes of a command that ran to a result (see `errors`)."""


def occasions() -> Iterator[Callable[[], None]]:
    """Yield the sample jobs, which must run in the scratch folder that `run_workloads` prepares."""
    yield from (partial(command, line) for line in COMMANDS)
    yield compared_in_part
    yield explored_by_workers
    yield folded
    yield partial(command, "check null --sends 4 --engine states")  # only large levels make early calls


def run_all(after: Callable[[int], None]) -> None:
    """Run every workload in a temporary folder, and call `after` with the index of each when it finishes."""
    with TemporaryDirectory() as folder, chdir(folder):
        Path("script").write_text(SCRIPT)
        Path("log").write_text("".join(lines_of_log()))
        for number, occasion in enumerate(occasions()):
            occasion()
            after(number)


def lines_of_log() -> Iterator[str]:
    """Yield `SAMPLE_LOG` as JSON lines."""
    for name, *events in LOG:
        for process, kind, message, *to in map(str.split, events):
            event = {"execution": name, "process": process, "kind": kind, "message": message}
            yield json.dumps(event | ({"destinations": to} if to else {})) + "\n"


def command(line: str) -> None:
    """Run a precede command with its output captured. Raises RuntimeError if it ends without a result."""
    from .. import cli

    said = io.StringIO()
    with redirect_stdout(said), redirect_stderr(said):
        code = cli.run(line.split())
    if code not in ANSWERS:
        raise RuntimeError(f"precede {line} ended with exit code {code}:\n{said.getvalue()}")


def compared_in_part() -> None:
    """Call the kernels that a large search with symmetry needs when it switches to sampling."""
    from ..bounds import Bounds
    from ..calls import ModelCalls
    from ..engine.decoding import Decoder
    from ..engine.limits import Limits, Watch
    from ..engine.past_detail import FULL
    from ..engine.property_bits import UserJudge
    from ..engine.space import StateSpace
    from ..histories.closure import Closure
    from ..loading import load_model

    bounds = Bounds(processes=2, sends=1)
    space = StateSpace(ModelCalls(load_model("ks"), bounds), bounds, None, judge_facts=False)
    with Watch(Limits(), None) as watch:
        closure = Closure(space, UserJudge(Decoder(space), ()), watch, FULL, by_symmetry=True)
        closure.run()
        closure._compare_some()


def explored_by_workers() -> None:
    """Run a small `precede explore` through the workers' tasks, without starting Spark."""
    from ..bounds import Bounds
    from ..calls import ModelCalls
    from ..engine.decoding import Decoder
    from ..engine.limits import Limits, Watch
    from ..engine.property_bits import UserJudge
    from ..engine.space import StateSpace
    from ..loading import load_model
    from ..pipeline.explore.folder import Folder
    from ..pipeline.explore.search import SparkSearch

    bounds = Bounds(processes=2, sends=1, crashes=1, restarts=1)
    space = StateSpace(ModelCalls(load_model("ks"), bounds), bounds, None, judge_facts=False)
    decoder, folder = Decoder(space), Folder(Path("explored"))
    try:
        marks = folder.open({})
        with Watch(Limits(), None) as watch:
            run = SparkSearch(space, decoder, UserJudge(decoder, ()), watch, [], folder, {})
            run.restore(marks)
            jobs: Any = SimpleNamespace(
                broadcast=lambda value: SimpleNamespace(value=value),
                cores=lambda: 1,
                shuffle=lambda shares, expansion: list(expansion.gather(0, expansion.scatter(*shares))),
            )
            run.run_on(jobs)
    finally:
        folder.close()


def folded() -> None:
    """Call the hash kernel with which the tests compute digests."""
    from ..pipeline.study.drawing import fold

    fold(1, 2, 3)
