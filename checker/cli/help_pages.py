"""Grouped help pages: the commands of `precede --help`, and the options of `precede check --help`."""

from __future__ import annotations

import click

ARGUMENTS = "precede.arguments"
"""The key of the whole command line in `Context.meta`."""

COMMAND_GROUPS = {
    "Check and look": {
        "demo": "See what precede does, on correct algorithms and a broken one.",
        "list": "List the built-in algorithms, or describe one.",
        "check": "Try every run up to a bound, and show the shortest that goes wrong.",
        "node": "Print a program to start from, for `check --program`.",
        "trace": "Show, draw, replay, shrink or export a recorded run.",
        "step": "Choose the steps of a run yourself, in the browser.",
        "teach": "Write a ten-minute course on causal order, for the browser.",
    },
    "Prove": {
        "prove": "Prove an algorithm or a theorem for any number of processes.",
        "minimal": "Find out whether an algorithm stores only the dependencies that it needs.",
        "tlc": "Check the same problem with TLC, and compare the two results.",
    },
    "Compare and measure": {
        "ablate": "Remove each step of an algorithm in turn, and see what breaks.",
        "assumptions": "Find out which channels and faults an algorithm tolerates.",
        "compare": "Run two algorithms on the same schedules, and show where they differ.",
        "bench": "Time the engines of precede, and TLC.",
    },
    "Run at scale": {
        "audit": "Find violations of causal order in the logs of a real system.",
        "study": "Simulate what algorithms cost with many processes.",
        "explore": "Explore a model on Spark, and store its states as tables.",
        "query": "Run SQL queries on those tables.",
    },
    "The papers": {
        "claims": "Decide the papers' claims, and the readings of their ambiguous steps.",
    },
}

OPTION_GROUPS = {
    "Model and properties": "--set --reading --property --program --merge-states --timers",
    "Bounds": "--processes --sends --sends-per-process --dests --groups --channel --self --scenario",
    "Faults": "--duplicate --lose --crash --restart --partial-sends",
    "Replicas": "--replica --operations --writers --reload",
    "Search": "--engine --steps --search --runs --walks --seed --fingerprints --symmetry --assume-symmetry",
    "Measurements": "--sizes --silence",
    "Limits": "--max-states --time-limit --memory-limit --answer-limit",
    "Output": "--verbose --trace --open --ascii --json --help",
}


class GroupedOptions(click.Command):
    """A command whose help lists the options in the sections of `OPTION_GROUPS`."""

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write one section for each group."""
        records = {flag: each.get_help_record(ctx) for each in self.get_params(ctx) for flag in each.opts}
        for title, flags in OPTION_GROUPS.items():
            with formatter.section(title):
                formatter.write_dl([record for flag in flags.split() if (record := records[flag])], col_max=24)


class GroupedCommands(click.Group):
    """A group whose help lists the commands as `COMMAND_GROUPS` does."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Remember the command line, and parse it."""
        ctx.meta[ARGUMENTS] = list(args)
        return super().parse_args(ctx, args)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write one section for each group."""
        width = max(len(name) for commands in COMMAND_GROUPS.values() for name in commands)
        for title, commands in COMMAND_GROUPS.items():
            with formatter.section(title):
                formatter.write_dl([(name.ljust(width), sentence) for name, sentence in commands.items()])
