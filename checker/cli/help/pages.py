"""The layout of the help pages: `--help` shows everything, and `-h` a summary that fits one screen.

Click's own pages have no examples, list all options in one block, and sort the commands by name. `improve_help`
replaces the formatting methods of an existing command, so that its pages begin with examples and list options under
headings. `GroupedCommands` lists the commands of `precede` by purpose. The page of `-h` fits 30 lines of 80 columns.
"""

import inspect
import re
from collections.abc import Collection, Iterable
from functools import partial

import click

from precede.checker.support.options import Section
from ..common.declared_options import SectionOption
from .guesses import GuessingGroup

ARGUMENTS = "precede.arguments"
"""The key under which `Context.meta` keeps the whole command line, for hints that repeat it with --open."""

MAINTENANCE = "For maintainers"
COMMAND_GROUPS = {
    "Check": {
        "demo": "See what precede does, on correct algorithms and a broken one.",
        "list": "List the built-in algorithms, or describe one.",
        "check": "Try every run up to a bound, and show one that fails.",
        "node": "Print starter code for checking a program or a CRDT library.",
        "trace": "Show, draw, replay, shrink or export a recorded run.",
        "step": "Choose the steps of a run yourself, in the browser.",
        "teach": "Write a short course on causal order, for the browser.",
        "compare": "Show where two algorithms differ on the same schedules.",
        "ablate": "Remove each step of an algorithm in turn, and see what breaks.",
        "assumptions": "Find out which channels and faults an algorithm tolerates.",
        "tlc": "Run TLC on any TLA+ specification, or on a model.",
        "explore": "Like check, but store all states as tables, also with Spark.",
        "query": "Run SQL queries on the tables of explore.",
    },
    "Prove": {
        "prove": "Prove an algorithm or a theorem for any number of processes.",
        "minimal": "Find out whether an algorithm carries more than it must.",
        "claims": "Show which statements of the four papers are true, and why.",
    },
    "Run": {
        "run": "Run an algorithm in real processes, and audit their logs.",
        "study": "Simulate what algorithms cost with many processes.",
    },
    "Audit": {
        "audit": "Find violations of causal order in the logs of a real system.",
    },
    MAINTENANCE: {
        "bench": "Time precede on typical jobs, and beside TLC and SPIN.",
        "warm-cache": "Compile all kernels now, for a CI image or Spark workers.",
        "schema": "Print the JSON Schema of a result or a trace.",
    },
}
"""For each heading of the main page, its commands with one sentence each."""

MAX_UNGROUPED = 15
"""A command with more options than this lists them under the headings of `Section`."""

COMMON_OPTIONS = {
    "check": "--processes --sends --dests --channel --lose --crash --property --program --time-limit --trace --open "
    "--json",
    "tlc": "--config --constant --invariant --property --processes --sends --time-limit --trace --open --json",
    "step": "--set --processes --sends --dests --channel --duplicate --lose --crash --program --open",
    "explore": "--property --processes --sends --dests --channel --master --time-limit --out --trace --json",
    "ablate": "--property --set --processes --sends --dests --channel --time-limit --trace-dir --json",
    "assumptions": "--sends --check --program --replica --operations --json",
    "compare": "--processes --sends --dests --channel --reading-a --reading-b --time-limit --trace --html --json",
    "prove": "--property --set --hint --dests --channel --crash --time-limit --trace --open --json",
    "minimal": "--processes --sends --dests --set --parts --time-limit --verbose --json",
    "run": "--processes --questions --delay --set --time-limit --out --open --json",
    "audit": "--key --sequence --follow --send --deliver --field --html --json",
    "bench": "--case --against --baseline --processes --sends --rounds --time-limit --json",
    "trace export": "--to --output --model",
    "trace html": "--output --open --model --program --beside --max-states",
    "trace import": "--output --model --messages --processes --sends",
    "study simulate": "--processes --load --delay --interval --runs --seed --set --program --json",
    "study compare": "--processes --delay --seeds --load --header --out --json",
}
"""The flags that `-h` shows, for each command that has too many for one screen. The other commands show all."""

SPECIALIZED_COMMANDS = ("compare", "ablate", "assumptions", "explore", "query", "minimal")
"""The commands that `precede -h` leaves to `precede --help`, besides those for maintainers."""

SENTENCE_BREAK = re.compile(r"(?<=[^.]\.) (?=[A-Z])")
MAX_DEFAULT_LENGTH = 30
"""`-h` leaves out a default that takes more characters than this to explain."""


def improve_help(command: click.Command, name: str) -> None:
    """Give the command `precede NAME`, and its subcommands, examples, headings for options, and the option `-h`."""
    short_help = click.Option(
        ["-h"],
        is_flag=True,
        is_eager=True,
        expose_value=False,
        callback=partial(_show_summary, name),
        help="Show a summary that fits one screen, and exit.",
    )
    command.get_params = partial(_list_parameters, command, short_help)  # type: ignore[method-assign]
    command.format_help_text = partial(_write_examples_and_text, command, name)  # type: ignore[method-assign]
    if len(command.params) > MAX_UNGROUPED:
        command.format_options = partial(_write_all_options, command)  # type: ignore[method-assign]
    if name and isinstance(command, click.Group):
        for word, subcommand in command.commands.items():
            improve_help(subcommand, f"{name} {word}")


def _list_parameters(command: click.Command, short_help: click.Option, ctx: click.Context) -> list[click.Parameter]:
    return [*type(command).get_params(command, ctx), short_help]


def _show_summary(name: str, ctx: click.Context, parameter: click.Parameter, is_given: bool) -> None:
    """Print the page of `-h` and exit. Click calls this for every command line, so it must look at `is_given`."""
    if not is_given or ctx.resilient_parsing:
        return
    command, formatter = ctx.command, ctx.make_formatter()
    command.format_usage(ctx, formatter)
    _write_examples(name, formatter)
    formatter.write_paragraph()
    first, *others = inspect.cleandoc(command.help or "").split("\n\n")
    tables = [paragraph for paragraph in others if paragraph.startswith("\b")]  # Click's mark for "do not wrap"
    with formatter.indentation():
        formatter.write_text("\n\n".join([first, *tables[:1]]))
    if isinstance(command, GroupedCommands):
        _write_commands([title for title in COMMAND_GROUPS if title != MAINTENANCE], formatter, SPECIALIZED_COMMANDS)
    elif isinstance(command, click.Group):
        shown = sorted(command.commands)
        with formatter.section("Commands"):
            formatter.write_dl([(word, _summarize_command(command.commands[word])) for word in shown])
    else:
        options = [each for each in command.params if isinstance(each, click.Option)]
        if name in COMMON_OPTIONS:
            options = [option for option in options if option.opts[-1] in COMMON_OPTIONS[name].split()]
        _write_options(options, ctx, formatter, is_summary=True)
    everything = "commands" if isinstance(command, click.Group) else "options"
    words = " ".join(["precede", *name.split(), "--help"])
    click.echo(f"{formatter.getvalue()}\n`{words}` has the full description and all {everything}.")
    ctx.exit()


def _write_examples(name: str, formatter: click.HelpFormatter) -> None:
    from .examples import EXAMPLES

    if examples := EXAMPLES.get(name):
        width = max(map(len, examples))
        lines = [f"  precede {line:<{width}}  # {comment}" for line, comment in examples.items()]
        if max(map(len, lines)) > formatter.width + 2:
            lines = [f"  # {comment}\n  precede {line}" for line, comment in examples.items()]
        formatter.write("\n".join(["", "Examples:", *lines, ""]))


def _write_examples_and_text(
    command: click.Command, name: str, ctx: click.Context, formatter: click.HelpFormatter
) -> None:
    _write_examples(name, formatter)
    type(command).format_help_text(command, ctx, formatter)


def _write_all_options(command: click.Command, ctx: click.Context, formatter: click.HelpFormatter) -> None:
    _write_options([each for each in command.get_params(ctx) if isinstance(each, click.Option)], ctx, formatter)


def _write_options(
    options: Iterable[click.Option],
    ctx: click.Context,
    formatter: click.HelpFormatter,
    is_summary: bool = False,
) -> None:
    """Write the options under their headings. A summary has shorter texts, and only "Options" and "Output".

    An option without a heading, and every option of a small command, goes under "Options"; -h and --help go last.
    """
    is_grouped = len(ctx.command.params) > MAX_UNGROUPED
    sections: dict[Section, list[tuple[str, str]]] = {section: [] for section in Section}
    for option in options:
        # Click's row is the pair (flags, help text), or None for a hidden option.
        if row := option.get_help_record(ctx):
            fallback = Section.OUTPUT if option.opts in (["-h"], ["--help"]) else Section.OWN
            section = option.section if is_grouped and isinstance(option, SectionOption) else fallback
            if is_summary and section != Section.OUTPUT:
                section = Section.OWN
            flags, text = row
            sections[section].append((flags, _summarize_option(text) if is_summary else text))
    for title, rows in sections.items():
        if rows:
            with formatter.section(title):
                formatter.write_dl(rows, col_max=24)


def _write_commands(titles: Iterable[str], formatter: click.HelpFormatter, without: Collection[str] = ()) -> None:
    width = max(len(name) for commands in COMMAND_GROUPS.values() for name in commands)
    for title in titles:
        with formatter.section(title):
            commands = COMMAND_GROUPS[title].items()
            formatter.write_dl([(name.ljust(width), sentence) for name, sentence in commands if name not in without])


class GroupedCommands(GuessingGroup):
    """A group whose help lists the commands as `COMMAND_GROUPS` does."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Remember the command line, and parse it."""
        ctx.meta[ARGUMENTS] = list(args)
        return super().parse_args(ctx, args)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write one section for each group."""
        _write_commands(COMMAND_GROUPS, formatter)


def _summarize_command(command: click.Command) -> str:
    """Return what a group's page says of one of its commands: the first sentence, without what follows a colon."""
    before_colon, _, _ = command.get_short_help_str(limit=200).partition(": ")
    return before_colon.removesuffix(".") + "."


def _summarize_option(text: str) -> str:
    """Return the first sentence of an option's help, and its default if that is short."""
    description, _, default = text.partition("  [")  # Click appends "  [default: ...]"
    sentence = SENTENCE_BREAK.split(description)[0].replace("; may be repeated", "")
    return f"{sentence}  [{default}" if 0 < len(default) <= MAX_DEFAULT_LENGTH else sentence
