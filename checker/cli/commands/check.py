"""`precede check`: explore the runs of a model or program within a bound."""

from collections.abc import Sequence
from typing import Any

import click

from precede.checker.api.check_options import PROGRAM_FIELDS, CheckOptions
from precede.checker.api.model_check import run_check
from ..common.declared_options import declared_options
from ..common.options import json_option, model_argument, parse_values, run_options
from ..common.program_options import program_options
from ..common.result_output import run_and_report


class _CheckCommand(click.Command):
    """A command whose `--known` takes several files, as a shell gives them for a pattern. Click has no such option."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Repeat the flag before each further file, and parse the result."""
        words: list[str] = []
        for word in args:
            follows_known_file = len(words) >= 2 and words[-2] == "--known"
            if follows_known_file and not word.startswith("-"):
                words.append("--known")  # so the next word follows a known file too
            words.append(word)
        return super().parse_args(ctx, words)


@program_options("merge_states", "black_box", "timers", "atomic")
@click.command(cls=_CheckCommand)
@model_argument
@declared_options(CheckOptions, without=PROGRAM_FIELDS)
@run_options
@json_option
def check(trace_target: str | None, json_target: str | None, **values: Any) -> int:
    """Explore every run of MODEL within a bound and check its properties.

    MODEL is a built-in name (`precede list`) or path/to/file.py:Class; --program checks a real program instead. The
    exit code is the verdict.
    """
    return run_and_report(run_check, CheckOptions(**values), trace_target, json_target)


def parse_check(arguments: Sequence[str]) -> CheckOptions:
    """Parse the arguments of `check`. Raises ClickException or UsageError."""
    return CheckOptions(**parse_values(check, arguments))
