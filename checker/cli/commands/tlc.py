"""`precede tlc`: run TLC, the model checker of TLA+. One name stands for five Click commands.

`tlc` checks any specification, or compares TLC's result for a model with precede's own. `tlc_drop_in` (--drop-in)
has TLC's own output and exit code. `tlc_which` (--which) says which TLC is used, and `tlc_install` (--install)
downloads a current one. `tlc_all` (--all) repeats the runs in the manifest, tla/manifest.toml, which lists what TLC
must find for the bundled specifications. They take different options, so `TlcCommand` chooses one before parsing.
"""

import os
import sys
from collections import deque
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, redirect_stdout, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from precede.checker.api.tlc_check import (
    SpecOptions,
    TlcOptions,
    run_cross_check,
    run_drop_in,
    run_spec_check,
    select_options,
    translate_command_line,
)
from precede.checker.core.job_result import JobResult
from precede.checker.support.errors import EnvironmentProblem, MissingDownload, UsageError
from precede.checker.support.options import Section
from precede.checker.support.outputs import STDOUT
from precede.checker.support.progress import ProgressLine
from ..common.declared_options import declared_option, declared_options, option_in
from ..common.install_offers import offer_tlc, offer_tlc_once
from ..common.options import (
    console_for,
    json_option,
    model_argument,
    require_command_outputs,
    run_options,
    time_limit_option,
    write_json,
)
from ..common.result_output import report, run_and_report
from ..help.pages import improve_help

if TYPE_CHECKING:
    from precede.checker.tlc.specs.spec_result import SpecResult

STDOUT_DESCRIPTOR, STDERR_DESCRIPTOR = 1, 2

jar_option = declared_option(TlcOptions, "jar")


class TlcCommand(click.Command):
    """The command `tlc`, which hands its arguments to one of the others if they ask for it."""

    def collect_usage_pieces(self, ctx: click.Context) -> list[str]:
        """Name both kinds of argument in the usage line."""
        return ["[OPTIONS]", "FILE.tla|MODEL"]

    def make_context(
        self, info_name: str | None, args: list[str], parent: click.Context | None = None, **extra: Any
    ) -> click.Context:
        """Parse the arguments for the command that they select."""
        commands = {"--drop-in": tlc_drop_in, "--which": tlc_which, "--install": tlc_install, "--all": tlc_all}
        for flag, command in commands.items():
            if flag in args:
                rest = [argument for argument in args if argument != flag]
                return command.make_context(info_name, rest, parent, **extra)
        return super().make_context(info_name, args, parent, **extra)

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Accept the command line of TLC itself too."""
        counts = _count_values(self, ctx)
        return super().parse_args(ctx, args if ctx.resilient_parsing else translate_command_line(args, counts))


class DropInCommand(click.Command):
    """The command `tlc --drop-in`, which takes its own options out of the arguments, and leaves the rest untouched."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Raises UsageError for an option with which precede would change the search."""
        counts, words, own, others = _count_values(self, ctx), deque(args), list[str](), list[str]()
        del counts["-h"]  # TLC has it too
        refused = {flag for flag in _count_values(tlc, ctx) if flag.startswith("--") and flag not in counts}
        while words:
            word = words.popleft()
            flag, has_value, _ = word.partition("=")
            if flag in refused and not ctx.resilient_parsing:
                raise UsageError(f"{flag} cannot be used with --drop-in, where TLC's own options say what is checked")
            if flag not in counts:
                others.append(word)
            else:
                own += [word, words.popleft()] if counts[flag] and words and not has_value else [word]
        return super().parse_args(ctx, [*own, "--", *others] if others else own)


def _count_values(command: click.Command, ctx: click.Context) -> dict[str, int]:
    """Return the number of words that follow each option of a command."""
    options = (parameter for parameter in command.get_params(ctx) if isinstance(parameter, click.Option))
    counts = {}
    for option in options:
        for flag in (*option.opts, *option.secondary_opts):
            counts[flag] = 0 if option.is_flag else option.nargs
    return counts


@click.command(cls=TlcCommand)
@model_argument
@declared_options(SpecOptions, "config", "constant", "invariant", "library", "messages", "sender", "receiver")
@declared_options(SpecOptions, "possible", "verbose")
@declared_option(SpecOptions, "deadlock")
@declared_option(SpecOptions, "tlc_options", hidden=True)  # `parse_args` writes it
@declared_options(TlcOptions, without=("scenario",))
@declared_option(TlcOptions, "scenario", hidden=True)  # accepted only to say why TLC cannot follow one
@click.option("--drop-in", is_flag=True, expose_value=False, help="Keep the output, exit code and files of TLC itself, "
              "and add precede's answer on standard error: see `precede tlc --drop-in --help`.")  # fmt: skip
@click.option("--which", is_flag=True, expose_value=False, help="Only print the path and the version of TLC.")
@click.option("--install", is_flag=True, expose_value=False,
              help="Only download a current TLC and the CommunityModules, which are used from then on.")  # fmt: skip
@click.option("--all", is_flag=True, expose_value=False, help="No MODEL, but all runs of tla/manifest.toml, or those "
              "named: see `precede tlc --all --help`.")  # fmt: skip
@run_options
@json_option
def tlc(model: str, trace_target: str | None, json_target: str | None, **values: Any) -> int:
    """Let TLC check any TLA+ specification, or that of a model.

    For FILE.tla, print the verdict, the counts and the counterexample. The exit code is 0 if all holds, 3 if the search
    is incomplete, 11 for a deadlock, 12 for a violation of safety, and 13 for one of liveness. The options of TLC and
    Java work too, as in `precede tlc -config MC.cfg -workers auto -Xmx4g MC`. TLC's -deadlock is --no-deadlock.

    For MODEL, explore it as well, and compare verdict, counts and states: by default for 3 sends, and then in random
    walks with 8. For a model of your own, path/to/file.py:Class, the specification is generated from its code.

    The exit code is that of `precede check`; 1 when the two disagree. Random walks (--simulate) are compared with
    nothing; a violation that one finds is executed by the Python model.
    """
    options = select_options(model, {"trace": trace_target, **values})
    if isinstance(options, SpecOptions):

        def check(options: SpecOptions, progress: ProgressLine) -> JobResult:
            result = run_spec_check(options, progress, print_line=console_for(json_target).print)
            return replace(result, trace_file=trace_target)

        has_asked = os.path.isfile(options.file) and offer_tlc_once(options.jar)
        try:
            return run_and_report(check, options, trace_target, json_target)
        except MissingDownload as error:
            if has_asked or not offer_tlc(str(error)):
                raise
        return run_and_report(check, options, trace_target, json_target)
    return run_and_report(run_cross_check, options, trace_target, json_target)


@click.command(name="tlc", cls=DropInCommand)
@click.argument("words", nargs=-1, metavar="ARGUMENTS")
@declared_options(SpecOptions, "jar", "messages", "sender", "receiver", "verbose")
@run_options
@option_in(Section.OUTPUT, "--json", "json_target", metavar="FILE", help="Write precede's result as JSON.")
def tlc_drop_in(
    words: tuple[str, ...], jar: Path | None, messages: str | None, sender: str | None, receiver: str | None,
    verbose: bool, trace_target: str | None, json_target: str | None,
) -> int:  # fmt: skip
    """Run `java tlc2.TLC ARGUMENTS`, with its standard output, its exit code and its files. Then print precede's
    verdict, reason and warnings on standard error. After "violated", the exit code is never 0.

    ARGUMENTS may also be all that follows `java`, as in `-Xmx4g -cp tla2tools.jar tlc2.TLC -workers 4 MC`.
    """
    from precede.checker.tlc.traces.tla_trace import MessageHints

    if STDOUT in (json_target, trace_target):
        raise UsageError("with --drop-in, standard output is TLC's: give --json and --trace the name of a file")
    with suppress(EnvironmentProblem):  # a file that cannot be written must not keep TLC from running
        require_command_outputs()

    def report_on_stderr(result: SpecResult | None) -> None:
        with _divert_stdout():
            if result is not None:
                report(replace(result, trace_file=trace_target), trace_target, json_target)
            elif targets := " or ".join(filter(None, [json_target, trace_target])):
                console_for(None).print(f"precede: TLC ended before its search, so nothing was written to {targets}")

    code = run_drop_in(words, jar, MessageHints(messages, sender, receiver), verbose, report_on_stderr)
    try:
        if sys.stderr is not None:
            sys.stderr.flush()
    except OSError:  # if Python's last flush failed too, it would change the exit code
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stderr.fileno())
    return code


@contextmanager
def _divert_stdout() -> Iterator[None]:
    """Send to standard error what this process prints, and what its children do, such as a browser."""
    with ExitStack() as restore:
        with suppress(OSError):  # one of the two is closed
            original = os.dup(STDOUT_DESCRIPTOR)
            restore.callback(os.close, original)
            restore.callback(os.dup2, original, STDOUT_DESCRIPTOR)
            os.dup2(STDERR_DESCRIPTOR, STDOUT_DESCRIPTOR)
        restore.enter_context(redirect_stdout(sys.stderr))
        yield


@click.command(name="tlc")
@jar_option
def tlc_which(jar: Path | None) -> None:
    """Print the path of the tla2tools.jar that precede uses, and on a second line its version."""
    from precede.checker.support.java import HOW_TO_UPDATE, select_jar

    found = select_jar(jar)
    if not found.has_tlc:
        raise EnvironmentProblem(f"{found.origin} names {found.path}, which is no jar with TLC in it")
    advice = f"\nit is old: {HOW_TO_UPDATE}" if found.built and not found.is_current else ""
    click.echo(f"{found.path}\n{found.version}, from {found.origin}{advice}")


@click.command(name="tlc")
def tlc_install() -> None:
    """Download a current TLC and the CommunityModules from their makers' releases on GitHub into precede's cache,
    verify their published digests, and try them on small specifications. They are used from then on. GITHUB_TOKEN, if
    set, is sent to GitHub's API."""
    from precede.checker.api.tlc_install import install_tlc
    from precede.checker.support.java import JAR_VARIABLE
    from precede.checker.support.tlc_download import list_digests

    with ProgressLine() as progress:
        jar = install_tlc(progress)
    click.echo(f"installed {jar.version}, and the CommunityModules in {jar.path.parent}")
    click.echo("\n  ".join(["SHA-256:", *list_digests(jar)]))
    click.echo(f"to pin this build, keep a copy of that folder, and name its {jar.path.name} in {JAR_VARIABLE}")
    if os.environ.get(JAR_VARIABLE):
        click.echo(f"note: they are used only once you unset {JAR_VARIABLE}, which names another TLC")
    click.echo("note: with --drop-in it may report statistics, unless ~/.tlaplus/esc.txt begins with NO_STATISTICS")


@click.command(name="tlc")
@click.argument("wanted", nargs=-1, metavar="[RUN|MODEL|SIZE]...")
@jar_option
@time_limit_option
@json_option
def tlc_all(wanted: tuple[str, ...], jar: Path | None, time_limit: float | None, json_target: str | None) -> int:
    """Let TLC do the runs of tla/manifest.toml, and compare verdict, states, transitions, depth and the length of
    counterexamples with the manifest and with precede.

    Arguments select runs by name, by model, or by size: small, large, fails, generated. The time limit applies to each
    single run. Each run is shown as soon as it is decided; Ctrl-C ends at once. The exit code is 0 when all is as
    expected, 1 when something is not, 3 when a run is incomplete or missing.
    """
    require_command_outputs()
    from precede.checker.api.tlc_manifest import ManifestReport

    result, out = ManifestReport(wanted, time_limit, jar), console_for(json_target)
    interrupted = ""

    def print_at_once(line: object) -> None:
        out.print(line)
        out.file.flush()  # into a pipe or a file as well

    print_at_once(result.format_row(None))  # the headings
    try:
        for number, run in enumerate(result.runs, 1):
            with ProgressLine() as progress:
                progress.update(f"{number} of {len(result.runs)}: {run.name}")
                result.execute(run)
            print_at_once(result.format_row(result.outcomes[-1]))
    except KeyboardInterrupt:
        interrupted = f"; interrupted in {run.name}"
    finally:  # report the finished runs in any case
        out.print(f"\n{result.summarize()}{interrupted}")
        write_json(json_target, result.as_json())
    return result.exit_code


improve_help(tlc_all, "tlc --all")
improve_help(tlc_drop_in, "tlc --drop-in")
improve_help(tlc_install, "tlc --install")
improve_help(tlc_which, "tlc --which")
