"""`precede explore`: explore a model on Spark, and store the state space as Parquet tables."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from precede.checker.api.exploration import ExploreOptions, run_exploration
from .options import Size, apply_options, json_option, problem_options, run_options, time_limit_option
from .result_output import run_and_report

spark_options = apply_options(
    click.option("--master", metavar="URL",
                 help="Where Spark runs: local[N], local-cluster[N,CORES,MIB], spark://HOST:PORT, ...  "
                      "[default: as spark-submit says, or local[*]]"),
    click.option("--memory", type=Size(), default="2G", show_default=True, metavar="SIZE",
                 help="Memory of each executor."),
)  # fmt: skip


@click.command()
@problem_options
@click.option("--scenario", type=click.Path(path_type=Path), metavar="FILE", help="Explore only this scenario's runs.")
@click.option("--out", required=True, metavar="DIR", help="The folder for the tables: a path or an hdfs: URI. An "
              "unfinished exploration in it is resumed.")  # fmt: skip
@spark_options
@click.option("--to-the-end", is_flag=True, help="Explore all states, even after every property is decided.")
@click.option("--max-states", type=int, metavar="N", help="Stop after the level with the N-th state.")
@time_limit_option
@run_options
@json_option
def explore(trace_target: str | None, json_target: str | None, **values: Any) -> int:
    """Explore every run of MODEL within a bound on Spark, into Parquet tables for `precede query`.

    Verdicts, counts and lengths of counterexamples are those of `precede check`. Each level of the search is written
    completely or not at all, so after Ctrl-C, a limit or a crash the same command resumes the search.
    """  # fmt: skip
    return run_and_report(run_exploration, ExploreOptions(**values), trace_target, json_target)
