"""`precede check`: explore a model and judge its properties."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from ..question import DEFAULT_RUNS, DEFAULT_STEPS, ENGINES, ORDERS, Search
from .answer_output import report
from .check_modes import mode_of
from .modes import hand_over, typed
from .options import (
    apply_options,
    ask,
    json_option,
    limit_options,
    probe_targets,
    question_options,
    trace_option,
)
from .programs import takes_program
from .silence import silence_option

check_options = apply_options(
    question_options,
    click.option("--scenario", type=click.Path(path_type=Path), metavar="FILE",
                 help="Explore only the runs of a scenario file."),
    click.option("--engine", type=click.Choice([*ENGINES, "z3"]), default="auto", show_default=True,
                 help="Explore the histories of single processes, or global states; or let Z3 search all runs of "
                      "--steps steps (rst, ks, jang, gk and sa only)."),
    click.option("--steps", type=int, metavar="K",
                 help=f"With --engine z3: the most steps of a run.  [default: {DEFAULT_STEPS}]"),
    click.option("--fingerprints", is_flag=True,
                 help="Save memory: keep only a 64-bit hash of each global state, and the states on disk."),
    click.option("--symmetry", is_flag=True,
                 help="Explore only one of the states that differ just by a renaming of processes."),
    click.option("--assume-symmetry", is_flag=True,
                 help="As --symmetry, but faster: test only on a sample of the calls that the model treats all "
                      "processes alike. The verdict says so."),
    click.option("--search", type=click.Choice([*ORDERS, "directed"]), default="bfs", show_default=True,
                 help="bfs finds shortest counterexamples. random and directed try only some runs, so they never say "
                      "`holds`; directed prefers runs with late packets, and suits 4 or more processes."),
    click.option("--runs", type=int, metavar="N",
                 help=f"With --search directed: the most runs to try.  [default: {DEFAULT_RUNS}]"),
    click.option("--seed", type=click.IntRange(0, 2**63 - 1), default=0, show_default=True, metavar="N",
                 help="Seed of --search random and directed."),
    click.option("--walks", type=click.IntRange(min=1), default=10_000, show_default=True, metavar="N",
                 help="The number of runs that --search random tries."),
    limit_options,
    click.option("--sizes", "measure_sizes", is_flag=True,
                 help="Measure the control information of every packet instead of judging properties."),
    silence_option,
    click.option("-v", "--verbose", is_flag=True,
                 help="Also show all counts, the memory used, and how often each labelled step ran."),
    trace_option,
    json_option,
)  # fmt: skip


@takes_program("merge_states", "timers")
@click.command()
@check_options
def check(
    scenario: Path | None,
    engine: str,
    steps: int | None,
    runs: int | None,
    measure_sizes: bool,
    later: int | None,
    verbose: bool,
    fingerprints: bool,
    symmetry: bool,
    assume_symmetry: bool,
    search: str,
    seed: int,
    walks: int,
    max_states: int | None,
    time_limit: float | None,
    memory_limit: int | None,
    trace_target: str | None,
    json_target: str | None,
    **asked: Any,
) -> int:
    """Explore every run of MODEL within a bound and judge its properties.

    MODEL is a built-in name (`precede list`) or path/to/file.py:Class; --program checks a real program instead. The
    exit code is the verdict.
    """
    mode = mode_of(click.get_current_context().params, typed())
    if mode is not None:
        return hand_over(mode.command, mode.flag, mode.consumed)
    probe_targets(json_target, trace_target)
    question = ask(scenario=scenario, **asked)
    from ..answer import answer
    from ..engine import Limits
    from ..estimate import Forecast
    from ..progress import STARTING, Progress, ProgressLine

    how = Search(engine, search, "fingerprints" if fingerprints else "rows", symmetry, seed, walks, assume_symmetry)
    question = replace(question, search=how, limits=Limits(max_states, time_limit, memory_limit))
    with ProgressLine() as line:
        line.text(STARTING)
        forecast = Forecast(question, line.say)

        def on_progress(progress: Progress) -> None:
            line(progress)
            forecast(progress)

        found = answer(question, on_progress)
    report(found, trace_target, json_target, verbose)
    return found.result.exit_code
