"""The command `precede`: the group of all subcommands, and the one place where errors become text.

`main` is the console script, and `run` executes one command line in this process. Every error ends as one line on
standard error and an exit code, never as a traceback. The subcommands are in `commands/`; they only parse and print,
and leave the work to `api`.
"""

import gc
import os
import re
import sys
import warnings
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from importlib import import_module
from io import TextIOWrapper

import click
from click.exceptions import NoArgsIsHelpError

from precede.checker.core.job_scope import job_scope
from precede.checker.core.loading.model_frames import limit_model_calls
from precede.checker.support.dependencies import explain_missing_package
from precede.checker.support.earlier_files import EarlierFiles
from precede.checker.support.errors import (
    USAGE,
    ConfigurationError,
    EnvironmentProblem,
    ModelError,
    PrecedeError,
    SpecificationError,
    Stop,
    UnknownReading,
)
from precede.checker.support.garbage_collection import JOB_THRESHOLDS
from precede.checker.support.hooks import before_first_file, java_installers, notice_handlers
from precede.checker.support.outputs import new_folders
from precede.checker.support.progress import wrap_for_terminal
from precede.checker.support.signals import raise_on_termination
from precede.checker.support.version import VERSION
from .common.install_offers import offer_java
from .help.pages import GroupedCommands, improve_help
from .supervisor import after_crash, fork_supervised, report_exit_code

INTERRUPTED = 130
BROKEN_PIPE = 141
BUG = 70
REFUSALS = (USAGE, SpecificationError.exit_code, ConfigurationError.exit_code, EnvironmentProblem.exit_code)
"""The exit codes of a command that cannot be carried out as it is given."""

OPTION_SYNONYMS = {
    "--sends": ("m", "message", "msg", "broadcast", "multicast"),
    "--processes": ("n", "node", "peer", "site"),
    "--time-limit": ("timeout",),
    "--lose": ("drop",),
}
PROPERTY_GUESSES = {"--liveness": "Delivery", "--safety": "CausalOrder", "--optimality": "Minimality"}

EXIT_CODES = """\b
Exit codes:
  0        holds: the whole bound was explored and nothing is violated
  11       violated: a stuck state (Delivery)
  12       violated: any other property
  13       violated: a fair cycle without delivery
  3        incomplete: stopped without a violation, or nothing to check
  2        the command was used in a wrong way
  75, 76   a model or program (75) or a property (76) broke its contract,
           raised or ended
  150, 151 a model, property or specification cannot be loaded (150);
           impossible bounds (151)
  153      the environment: no Java, a full disk, a foreign file
"""


COMMANDS = {
    "list": "list_models:list_models", "check": "check:check", "node": "programs:node", "tlc": "tlc:tlc",
    "trace": "trace:trace", "step": "learning:step", "teach": "learning:teach", "demo": "learning:demo",
    "bench": "bench:bench", "ablate": "analyses:ablate", "assumptions": "analyses:assumptions",
    "compare": "analyses:compare", "prove": "prove:prove", "minimal": "analyses:minimal", "claims": "claims:claims",
    "run": "live_run:live_run", "audit": "audit:audit", "study": "study:study", "explore": "explore:explore",
    "query": "explore:query", "schema": "schema:schema", "warm-cache": "warm_cache:warm_cache",
}  # fmt: skip
"""The module in `commands` and the function of each command, in the order of the help."""


@cache
def _load_command(name: str) -> click.Command:
    module, _, function = COMMANDS[name].partition(":")
    command: click.Command = getattr(import_module(f".commands.{module}", __name__), function)
    improve_help(command, name)
    return command


class _LazyCommands(GroupedCommands):
    """A group that imports each command on its first use, so that none waits for the others."""

    # Click assigns an empty dict to `commands` in `__init__`; the setter ignores it.
    commands = property(  # type: ignore[assignment]
        lambda self: {name: _load_command(name) for name in COMMANDS}, lambda self, empty: None
    )

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        return _load_command(cmd_name) if cmd_name in COMMANDS else super().get_command(ctx, cmd_name)


@click.group(
    cls=_LazyCommands,
    epilog=EXIT_CODES,
    context_settings={"max_content_width": 100},
)
@click.version_option(VERSION, prog_name="precede")
def cli() -> None:
    """A model checker and prover for causal message ordering.

    Write an algorithm as a small Python class. Then check all its runs within a bound, prove it for any number of
    processes, run it over TCP, and audit the logs.
    """


improve_help(cli, "")


def run(arguments: Sequence[str] | None = None) -> int:
    """Run one command and return its exit code; an error becomes one line on standard error."""
    earlier = EarlierFiles()
    new_folders.clear()
    after_crash[:] = [lambda: _settle_earlier_files(earlier, ModelError.exit_code)]
    code = _run_command(arguments, earlier)
    _settle_earlier_files(earlier, code)
    return code


def _settle_earlier_files(earlier: EarlierFiles, code: int) -> None:
    """Leave all as it was after a refusal, and no earlier result after a job. Name the earlier outputs that remain."""
    if code in REFUSALS:
        for folder in reversed(new_folders):
            with suppress(OSError):  # the job has written into it
                folder.rmdir()
    else:
        earlier.delete_result()
    if code != USAGE and (notice := earlier.describe_kept()) and sys.stderr is not None:
        with suppress(OSError):
            print(notice, file=sys.stderr)


def _run_command(arguments: Sequence[str] | None, earlier: EarlierFiles) -> int:
    """Run a command and return its exit code. Turn each kind of exception into a message and an exit code."""
    try:
        with limit_model_calls(), job_scope():
            code = cli.main(arguments, prog_name="precede", standalone_mode=False, obj=earlier)
        _flush_stdout()
        return code if isinstance(code, int) else 0
    # The order matters: each class comes before its base class, whose message says less.
    except NoArgsIsHelpError as error:
        click.echo(error.format_message(), err=True)
        return USAGE
    except click.UsageError as error:
        hint = f"(`{error.ctx.command_path} --help` lists the options)" if error.ctx else ""
        return _fail(f"{_suggest_synonym(error).format_message()} {hint}", USAGE)
    except click.ClickException as error:
        return _fail(error.format_message(), USAGE)
    except UnknownReading as error:
        return _fail(_suggest_claims_command(error) or str(error), error.exit_code)
    except PrecedeError as error:
        return _fail(str(error), error.exit_code)
    except KeyboardInterrupt, click.Abort, Stop:
        return _fail("interrupted", INTERRUPTED)
    except BrokenPipeError, SystemExit:  # click itself turns a broken pipe into a SystemExit
        _silence_stdout()
        return BROKEN_PIPE
    except OSError as error:
        where = f"{error.filename}: " if error.filename else ""
        return _fail(f"{where}{error.strerror or error}", EnvironmentProblem.exit_code)
    except MemoryError:
        return _fail("out of memory; choose smaller bounds or a --memory-limit", EnvironmentProblem.exit_code)
    except Exception as error:
        if missing := explain_missing_package(error):
            return _fail(missing, EnvironmentProblem.exit_code)
        if os.environ.get("PRECEDE_DEBUG"):
            raise
        what = f"{type(error).__name__}: {error}"
        return _fail(f"a bug in precede, not in your input: {what} (PRECEDE_DEBUG=1 shows the traceback)", BUG)
    except BaseException as error:  # precede itself never raises these
        what = f"{type(error).__name__} was raised while a value of the model was hashed, compared or printed"
        return _fail(f"{what}; raise an Exception, or better none", ModelError.exit_code)


def main() -> None:
    """Run the console command `precede`. SIGTERM ends it as Ctrl-C does, so that no child process outlives it."""
    raise_on_termination()
    before_first_file.append(fork_supervised)  # a user's code runs in a child process, where it may crash
    notice_handlers.append(_print_notice)
    java_installers.append(offer_java)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, TextIOWrapper):
            # A model's values may have characters that the terminal's encoding lacks.
            stream.reconfigure(errors="backslashreplace")
    gc.set_threshold(*JOB_THRESHOLDS)  # for good, so that the job need not collect at its end
    warnings.showwarning = lambda message, *_, **__: _print_notice(f"precede: {message}")
    code = run()
    report_exit_code(code)
    gc.freeze()  # the last collection of the interpreter would go through all that was found
    sys.exit(code)


def _print_notice(notice: str) -> None:
    if sys.stderr is not None:
        print(wrap_for_terminal(notice, sys.stderr), file=sys.stderr, flush=True)


def _fail(message: str, code: int) -> int:
    """Print the message as one line without control characters, and return `code`."""
    if os.environ.get("PRECEDE_DEBUG"):
        import traceback

        traceback.print_exc()
    line = " ".join(message.split())
    printable = "".join(c if c.isprintable() else c.encode("unicode_escape").decode() for c in line)
    try:
        click.echo(wrap_for_terminal(f"precede: {printable}", sys.stderr), err=True)
        _flush_stdout()
    except OSError:
        _silence_stdout()
    return code


def _suggest_synonym(error: click.UsageError) -> click.UsageError:
    """Return the error for an unknown option with a hint at its synonym, such as --sends for --messages.

    Click's own hint goes only by spelling. Any other error is returned unchanged.
    """
    if isinstance(error, click.NoSuchOption) and error.ctx:
        flags = [flag for parameter in error.ctx.command.params for flag in parameter.opts]
        if error.option_name in PROPERTY_GUESSES and "--property" in flags:
            return click.UsageError(f"{error.message} Did you mean '--property {PROPERTY_GUESSES[error.option_name]}'?")
        if error.ctx.command.name == "prove" and error.option_name in ("--lose", "--duplicate"):
            return click.UsageError(f"{error.message} No proof covers this fault; `precede check` takes the option.")
        word = error.option_name.rpartition("-")[2].removesuffix("s")  # so --max-messages counts too
        for flag in flags:
            if word in OPTION_SYNONYMS.get(flag, ()):
                return click.UsageError(f"{error.message} Did you mean {flag!r}?")
    return error


def _suggest_claims_command(error: UnknownReading) -> str | None:
    """Return a hint if `precede claims` knows the value of --reading, although no model does; else None.

    The id KS-1 matches KS-1a, but not KS-10a.
    """
    from precede.checker.papers.loader import load_registry

    if any(re.fullmatch(rf"{re.escape(error.id)}(?!\d).*", row.id) for row in load_registry()):
        return f"--reading: {error.id} is not a reading of a model: `precede claims {error.id}` decides it"
    return None


def _flush_stdout() -> None:
    if sys.stdout is not None:  # None: it was closed before we started
        sys.stdout.flush()


def _silence_stdout() -> None:
    """Redirect standard output to the null device, so that the interpreter's last flush cannot fail."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
