"""`precede minimal`: check that a model stores only the dependency information that causal order needs.

That information is in the states of the processes, and in the *copies*: the messages on their way to one destination.
The flags are the fields of `MinimalityOptions`, and `run_minimality_check` does the work.
"""

from __future__ import annotations

from typing import Any

import click

from precede.checker.api.minimality_check import MinimalityOptions, run_minimality_check
from ..common import completion
from ..common.declared_options import declared_options
from ..common.options import json_option
from ..common.result_output import run_and_report


@click.command()
@click.argument("model", default=MinimalityOptions.model, shell_complete=completion.models)
@declared_options(MinimalityOptions)
@json_option
def minimal(json_target: str | None, **values: Any) -> int:
    """Check whether MODEL keeps exactly the facts that causal order needs, in every state and copy.

    A fact says that a process must still get a message. Z3 finds the smallest set of facts with which no continuation
    of the run violates causal order. It knows neither the model nor the paper's definition of required facts. The exit
    code is 0 if the model has exactly these sets, 12 if it has more or fewer facts, and 3 if the search was incomplete.
    """
    return run_and_report(run_minimality_check, MinimalityOptions(**values), None, json_target)
