"""`precede run`: run a model in real processes, and audit their logs."""

from typing import Any

import click

from precede.checker.api.live_run import LiveRunOptions, run_live
from ..common.declared_options import declared_options
from ..common.options import json_option, model_argument, run_options
from ..common.result_output import run_and_report


@click.command("run")
@model_argument
@declared_options(LiveRunOptions)
@run_options
@json_option
def live_run(trace_target: str | None, json_target: str | None, **values: Any) -> int:
    """Run MODEL in real processes on loopback, with random delays between them, and audit their logs.

    The processes ask each other questions and answer them, through precede.runtime and TCP. The result has the rate,
    the latency, the bytes of a packet, and whether any message was delivered too early. It is about this one run.

    The exit code is 0 if all was delivered in causal order, 12 if not in that order or more than once, and 3 if the
    run was stopped or stalled.
    """
    return run_and_report(run_live, LiveRunOptions(**values), trace_target, json_target)
