"""`precede minimal`: check that a model stores only the dependency information that causal order needs."""

from __future__ import annotations

from typing import Any

import click

from precede.checker.api.minimality_check import SUPPORTED_DESTS, MinimalityOptions, run_minimality_check
from . import completion
from .options import json_option, time_limit_option, variant_options
from .result_output import run_and_report


@click.command()
@click.argument("model", default=MinimalityOptions.model, shell_complete=completion.models)
@click.option("--processes", default=MinimalityOptions.processes, show_default=True, metavar="N",
              help="Number of processes, 2 to 5.")  # fmt: skip
@click.option("--sends", default=MinimalityOptions.sends, show_default=True, metavar="T",
              help="The most sends in the runs whose states and copies are examined, 1 to 10.")  # fmt: skip
@click.option("--more", default=MinimalityOptions.more, show_default=True, metavar="N",
              help="The most further sends when Z3 continues a run, 1 to 3.")  # fmt: skip
@click.option("--dests", type=click.Choice(SUPPORTED_DESTS),
              help="Whom a message may address.  [default: the widest that the model supports]")  # fmt: skip
@click.option("--sample", type=int, metavar="N", help="Examine only N causal pasts, drawn at random.")
@click.option("--seed", default=MinimalityOptions.seed, show_default=True, metavar="N", help="Seed of --sample.")
@variant_options
@time_limit_option
@json_option
def minimal(json_target: str | None, **values: Any) -> int:
    """Check whether MODEL keeps exactly the facts that causal order needs, in every state and copy.

    A fact says that a process must still get a message. Z3 finds the smallest set of facts with which no continuation
    of the run violates causal order. It knows neither the model nor the paper's definition of required facts. The exit
    code is 0 if the model has exactly these sets, 12 if it has more or fewer facts, and 3 if the search was incomplete.
    """
    return run_and_report(run_minimality_check, MinimalityOptions(**values), None, json_target)
