"""`precede minimal`: check that a model stores only the dependency information that causal order needs."""

from __future__ import annotations

from typing import Any

import click

from precede.checker.core.problem import DEFAULT_PROCESSES, Problem, build_problem
from precede.checker.support.progress import STARTING, ProgressLine
from . import completion
from .options import json_option, probe_targets, time_limit_option
from .result_output import report

DEFAULT_SENDS = 3
MAX_PROCESSES = 5


@click.command()
@click.argument("model", default="ks", shell_complete=completion.models)
@click.option("--processes", type=click.IntRange(2, MAX_PROCESSES), default=DEFAULT_PROCESSES, show_default=True,
              metavar="N", help="Number of processes.")  # fmt: skip
@click.option("--sends", type=click.IntRange(1, 10), default=DEFAULT_SENDS, show_default=True, metavar="T",
              help="The most sends in the runs whose states and copies are examined.")  # fmt: skip
@click.option("--more", type=click.IntRange(1, 3), default=1, show_default=True, metavar="N",
              help="The most further sends when Z3 continues a run.")  # fmt: skip
@click.option("--dests", type=click.Choice(["unicast", "multicast", "broadcast"]),
              help="Whom a message may address.  [default: the widest that the model supports]")  # fmt: skip
@click.option("--sample", type=click.IntRange(min=1), metavar="N",
              help="Examine only N causal pasts, drawn at random.")  # fmt: skip
@click.option("--seed", type=click.IntRange(0, 2**63 - 1), default=0, show_default=True, metavar="N",
              help="Seed of --sample.")  # fmt: skip
@click.option("--set", "settings", multiple=True, metavar="NAME=VALUE",
              help="A parameter of the model; may be repeated.")  # fmt: skip
@click.option("--reading", "readings", multiple=True, shell_complete=completion.readings, metavar="ID",
              help="A reading of an ambiguous step, such as KS-2b; may be repeated.")  # fmt: skip
@time_limit_option
@json_option
def minimal(
    more: int, sample: int | None, seed: int, time_limit: float | None, json_target: str | None, **bounds: Any
) -> int:
    """Check whether MODEL keeps exactly the facts that causal order needs, in every state and copy.

    A fact says that a process must still get a message. Z3 finds the smallest set of facts with which no continuation
    of the run violates causal order. It knows neither the model nor the paper's definition of required facts. The exit
    code is 0 if the model has exactly these sets, 12 if it has more or fewer facts, and 3 if the search was incomplete.
    """
    probe_targets(json_target)
    from precede.checker.prover.minimality import check_minimality

    problem = build_minimal_problem(**bounds)
    with ProgressLine() as progress:
        progress.update(STARTING)
        result = check_minimality(problem.calls, problem.bounds, more=more, sample=sample, seed=seed,
                                  time_limit=time_limit, on_progress=progress, on_text=progress.update)  # fmt: skip
    return report(result, None, json_target)


def build_minimal_problem(**values: Any) -> Problem:
    """Return the problem for the model and bounds of `precede minimal`, which assumes unordered channels."""
    return build_problem(**values, channel="unordered", properties=("CausalOrder",))
