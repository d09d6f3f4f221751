"""`precede check`, and the hidden commands that are other names for its modes."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any, get_args

import click

from precede.checker.api.model_check import CheckOptions, Engine, SearchOrder, run_check
from precede.checker.core.problem import (
    AUTO_SECONDS,
    DEFAULT_RUNS,
    DEFAULT_SENDS,
    DEFAULT_STARVATION_SENDS,
    DEFAULT_STEPS,
)
from .options import apply_options, json_option, limit_options, parse_values, problem_options, run_options
from .programs import program_options, reload_option, replica_options
from .result_output import run_and_report


class Sends(click.ParamType[int | str]):
    """A number of sends, or auto."""

    name = "sends"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int | str:
        """Return the integer, or "auto"."""
        try:
            return "auto" if value == "auto" else int(value)
        except ValueError:
            self.fail(f"{value!r} is not a valid integer, nor auto", param, ctx)


check_options = apply_options(
    problem_options,
    replica_options,
    reload_option,
    click.option("--scenario", type=click.Path(path_type=Path), metavar="FILE",
                 help="Explore only the runs of a scenario file."),
    click.option("--engine", type=click.Choice(get_args(Engine)), default=CheckOptions.engine, show_default=True,
                 help="Explore the histories of single processes, or global states; or let Z3 search all runs of "
                      "--steps steps (rst, ks, jang, gk and sa only)."),
    click.option("--steps", type=int, metavar="K",
                 help=f"With --engine z3: the most steps of a run.  [default: {DEFAULT_STEPS}]"),
    click.option("--fingerprints", is_flag=True,
                 help="Save memory: hold only a 64-bit fingerprint of each global state, and the states on disk."),
    click.option("--symmetry", is_flag=True,
                 help="Symmetry reduction: explore only one of the states that differ by a renaming of processes."),
    click.option("--assume-symmetry", is_flag=True,
                 help="As --symmetry, but faster: test only on a sample of the calls that the model treats all "
                      "processes alike. The verdict says so."),
    click.option("--search", type=click.Choice(get_args(SearchOrder)), default=CheckOptions.search, show_default=True,
                 help="bfs finds shortest counterexamples. random and directed try only some runs, so they never say "
                      "`holds`; directed prefers runs with late packets, and suits 4 or more processes."),
    click.option("--runs", type=int, metavar="N",
                 help=f"With --search directed: the most runs to try.  [default: {DEFAULT_RUNS}]"),
    click.option("--seed", default=CheckOptions.seed, show_default=True, metavar="N",
                 help="Seed of --search random and directed."),
    click.option("--walks", default=CheckOptions.walks, show_default=True, metavar="N",
                 help="The number of runs that --search random tries."),
    click.option("--workers", type=int, metavar="N",
                 help="Use at most N processors; with --program, run at most N instances of it. The result is the "
                      "same for every N.  [default: all]"),
    limit_options,
    click.option("--sizes", is_flag=True,
                 help="Instead of checking properties, measure the control information of every distinct packet: in "
                      "the paper's own units, and in bytes (4 for a counter, 2 for a process)."),
    click.option("--silence", type=int, metavar="K",
                 help="Instead of checking properties, measure sender starvation: how long a process can be kept from "
                      "sending while the others send up to K more messages. --sends then bounds the run before that, "
                      f"by default to {DEFAULT_STARVATION_SENDS}."),
    click.option("-v", "--verbose", is_flag=True,
                 help="Also show initial states, default readings, all counts, how often each labelled step ran, and "
                      "notes on the engine."),
    run_options,
    json_option,
)  # fmt: skip


@program_options("merge_states", "timers", "atomic")
@click.command()
@check_options
def check(trace_target: str | None, json_target: str | None, **values: Any) -> int:
    """Explore every run of MODEL within a bound and check its properties.

    MODEL is a built-in name (`precede list`) or path/to/file.py:Class; --program checks a real program instead. The
    exit code is the verdict.
    """
    return run_and_report(run_check, CheckOptions(**values), trace_target, json_target)


for option in check.params:
    if isinstance(option, click.Option) and option.name == "sends":
        option.type = Sends()
        option.help = (
            f"Sends in the whole run, at most; auto goes as far as the limits allow, by default for {AUTO_SECONDS} s.  "
            f"[default: {DEFAULT_SENDS}; for TotalOrder 2; see also `precede list MODEL`]"
        )


def _make_alias(name: str, flag: str, **defaults: Any) -> click.Command:
    summary = f"Run `precede check {flag}`."
    return click.Command(name, {"default_map": defaults}, check.callback, check.params, summary, hidden=True)


ALIASES = {
    "bounded": _make_alias("bounded", "--engine z3", engine="z3"),
    "seek": _make_alias("seek", "--search directed", search="directed"),
    "sizes": _make_alias("sizes", "--sizes", sizes=True),
}
"""The hidden commands: `check` with another default."""


def parse_check(arguments: Sequence[str], name: str = "check") -> CheckOptions:
    """Parse the arguments of `check`, or of the alias `name`. Raises ClickException or UsageError."""
    return CheckOptions(**parse_values(ALIASES.get(name, check), arguments))
