"""`precede explore`: explore a model on Spark, and keep the state space as data."""

from __future__ import annotations

import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from ..pipeline.places import Place, place_of
from .answer_output import report
from .options import (
    Question,
    Size,
    apply_options,
    ask,
    json_option,
    probe_targets,
    question_options,
    time_limit_option,
    trace_option,
)

MASTER = "local[*]"

spark_options = apply_options(
    click.option("--master", default=MASTER, show_default=True, metavar="URL",
                 help="Where Spark runs: local[N], local-cluster[N,CORES,MIB], spark://HOST:PORT, ..."),
    click.option("--memory", type=Size(), default="2G", show_default=True, metavar="SIZE",
                 help="Memory of each executor."),
)  # fmt: skip


def as_begun(question: Question, out: Place) -> tuple[Question, tuple[str, ...]]:
    """The question with the properties of the exploration to resume, and a note if some defaults are missing.

    Before version 0.2.0, faults did not add Delivery and Integrity to the default properties.
    """
    if not (out / "exploration.json").is_file():
        return question, ()
    from ..pipeline.explore.folder import read_question
    from ..properties import AT_RISK

    begun = read_question(out).get("properties")
    names = [item if isinstance(item, str) else item.name for item in question.properties]
    if not isinstance(begun, list) or [name for name in names if name in begun or name not in AT_RISK] != begun:
        return question, ()
    left = [name for name in names if name not in begun]
    kept = tuple(item for item, name in zip(question.properties, names, strict=True) if name in begun)
    note = f"{' and '.join(left)}: not judged, since the exploration in this folder was begun with fewer properties"
    return replace(question, properties=kept), (note,) if left else ()


@click.command()
@question_options
@click.option(
    "--scenario", type=click.Path(path_type=Path), metavar="FILE", help="Explore only the runs of a scenario file."
)
@click.option(
    "--out",
    "folder",
    required=True,
    metavar="DIR",
    help="The folder for the tables: a path or an hdfs: URI. An unfinished exploration in it is resumed.",
)
@spark_options
@click.option("--to-the-end", is_flag=True, help="Explore all states, even after every property is decided.")
@click.option("--max-states", type=click.IntRange(min=1), metavar="N", help="Stop after the level with the N-th state.")
@time_limit_option
@trace_option
@json_option
def explore(
    scenario: Path | None,
    folder: str,
    master: str,
    memory: int,
    to_the_end: bool,
    max_states: int | None,
    time_limit: float | None,
    trace_target: str | None,
    json_target: str | None,
    **asked: Any,
) -> int:
    """Explore every run of MODEL within a bound on Spark, into Parquet tables for `precede query`.

    Verdicts, counts and lengths of counterexamples are those of `precede check`. Each level of the search is written
    completely or not at all, so after Ctrl-C, a limit or a crash the same command resumes the search.
    """  # fmt: skip
    probe_targets(json_target, trace_target)
    question = ask(scenario=scenario, **asked)
    from ..answer import Answer
    from ..engine import Limits
    from ..pipeline.explore.outcome import explore_on_spark
    from ..pipeline.session import uri_of
    from ..progress import ProgressLine
    from ..vacuity import add_sending, require_finished_scenario

    out = place_of(folder, "--out")
    uri_of(out)
    notes: tuple[str, ...] = ()
    if not asked["properties"]:
        question, notes = as_begun(question, out)
    told: list[str] = []

    with ProgressLine() as progress:

        def wait(text: str) -> None:
            progress.text(text)
            if not told and not sys.stderr.isatty():
                click.echo(f"precede: {text}", err=True)
            told.append(text)

        progress.text("exploring")
        result = explore_on_spark(
            question.calls,
            question.bounds,
            question.properties,
            out.absolute(),
            master=master,
            memory=memory,
            limits=Limits(max_states, time_limit),
            scenario=question.scenario,
            to_the_end=to_the_end,
            on_progress=progress.text,
            on_waiting=wait,
        )
        question = replace(question, limits=Limits(seconds=time_limit))
        result = add_sending(question, require_finished_scenario(question, result, progress), progress)
    result = replace(result, notes=(*result.notes, *question.notes, *notes))
    report(Answer(question, result), trace_target, json_target)
    return result.exit_code
