"""The commands that analyse the design of an algorithm: `ablate`, `assumptions`, `compare` and `minimal`."""

from typing import Any

import click

from precede.checker.api.ablation import AblateOptions, run_ablation
from precede.checker.api.assumption_table import AssumptionsOptions, run_assumptions
from precede.checker.api.comparison import CompareOptions, run_comparison, save_difference
from precede.checker.api.minimality_check import MinimalityOptions, run_minimality_check
from precede.checker.support.progress import LoggedProgress
from ..common import completion
from ..common.declared_options import declared_options
from ..common.options import console_for, json_option, model_argument, require_command_outputs
from ..common.result_output import report, run_and_report


@click.command()
@model_argument
@declared_options(AblateOptions, without=("scenario",))
@json_option
def ablate(json_target: str | None, **values: Any) -> int:
    """Remove each labelled step of MODEL in turn, and report what breaks without it.

    A removed wait never waits; other removed statements are skipped. Every run within a bound is explored, so a step
    that seems unnecessary may still be needed in longer runs. Exit code 3 means that some search did not finish.
    """  # fmt: skip
    return run_and_report(run_ablation, AblateOptions(**values), json_target=json_target, line=LoggedProgress)


@click.command()
@click.argument("models", nargs=-1, metavar="[MODEL]...", shell_complete=completion.models)
@declared_options(AssumptionsOptions)
@json_option
def assumptions(json_target: str | None, **values: Any) -> int:
    """Show which algorithms tolerate which channels, messages to oneself and faults.

    Without MODEL, all built-in models are shown. Their table is stored, so it appears at once. --check, --write and
    --sends compute it again, which takes minutes. Your own model (path/to/file.py:Class) is always computed. For a
    larger table, with 3 sends in every column, run `precede assumptions --sends 3`.

    For a replica (--program or --replica) it answers whether the library needs causal order, FIFO, or nothing.
    """
    return run_and_report(run_assumptions, AssumptionsOptions(**values), json_target=json_target, line=LoggedProgress)


@click.command()
@click.argument("a", shell_complete=completion.models)
@click.argument("b", shell_complete=completion.models)
@declared_options(CompareOptions)
@json_option
def compare(json_target: str | None, **values: Any) -> int:
    """Run A and B side by side in every schedule that both allow within a bound, and compare them copy by copy.

    It compares the deliveries that each allows, the facts that copies and states assert, and the sizes of the control
    information. By default the destinations and the channels are those that both are made for. Exit code 0 however they
    differ, 3 when the search was stopped. The trace has the states and the control information of both; it can be shown
    and drawn, not replayed.
    """  # fmt: skip
    options = CompareOptions(**values)
    require_command_outputs()
    with LoggedProgress() as progress:
        result = run_comparison(options, progress)
    exit_code = report(result, json_target=json_target)
    save_difference(result, options)
    out = console_for(json_target)
    for target, written in (
        (options.trace, f"trace written to {options.trace}: {result.explanation}"),
        (options.html, f"page written to {options.html}"),
    ):
        if target is not None and result.trace is None:
            out.print(f"\nno difference, so nothing was written to {target}")
        elif target is not None:
            out.print(f"\n{written}")
    return exit_code


@click.command()
@click.argument("model", default=MinimalityOptions.model, shell_complete=completion.models)
@declared_options(MinimalityOptions)
@json_option
def minimal(json_target: str | None, **values: Any) -> int:
    """Find the parts of MODEL's header that are not needed, and how far it is from the optimum.

    A part is "never needed" if the model is proved without it, for any number of processes. With --verbose, a
    needed part gets the shortest run that goes wrong without it. A model that declares its facts ("d must still get
    m"), as ks does, is compared with the smallest set of facts that Z3 finds instead. The exit code is 0 if nothing can
    go, 12 if the model carries too much or too little, and 3 if the search was incomplete.
    """
    return run_and_report(
        run_minimality_check, MinimalityOptions(**values), json_target=json_target, line=LoggedProgress
    )
