"""Finds the options that a command ignores: it runs the command with and without each, and compares the outcomes.

An outcome consists of the exit code, the text, the files written, and the arguments of some *observed* functions. These
show the effects that no output shows, such as the number of workers.
"""

import re
import shlex
import shutil
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import dataclass, field
from io import StringIO
from pathlib import Path
from pkgutil import resolve_name
from typing import Any, NamedTuple

import click
import pytest

from precede.checker.cli import BUG, cli, run
from precede.checker.support.errors import USAGE, ConfigurationError, EnvironmentProblem

VERDICT_CODES = (0, 3, 11, 12, 13)
VOLATILE = re.compile(
    r"[\d,.]+ ?(s|ms|[KMG]iB)\b|\"\w*(seconds|memory)\w*\": [\d.e-]+|kernel_seconds .*|precede-[\w-]{8,}|0x[0-9a-f]+"
    r"|\w+\.parquet|^precede: compiling.*\n|^run \d+ of.*\n",
    re.MULTILINE,
)
"""What differs between two runs of the same command: times, memory, temporary names, addresses and progress."""
TEXT_SUFFIXES = (".json", ".html", ".svg", ".dot", ".py", ".txt", ".cfg", ".tla", ".md")
"""The files whose contents are compared; of others, only the names."""


@dataclass(frozen=True)
class Mode:
    """One way to use a command: a command line, to which each option is added in turn.

    `values` replace the usual values of options. `unseen` says for an option why its effect cannot show in this
    outcome. `stops_at` names functions, as "module:name", that would take long: their arguments become part of the
    outcome, and the command ends there. With `only`, just these options are tried. `volatile` matches measurements.
    """

    line: str
    values: Mapping[str, str] = field(default_factory=dict)
    unseen: Mapping[str, str] = field(default_factory=dict)
    stops_at: tuple[str, ...] = ()
    only: tuple[str, ...] = ()
    volatile: str = "$^"

    @property
    def command(self) -> click.Command:
        """The command that the line runs."""
        command: Any = cli
        for word in self.line.split():
            if isinstance(command, click.Group):
                command = command.commands[word]
        return command.make_context("", self.line.split()[1:], resilient_parsing=True).command


class Outcome(NamedTuple):
    """All that can be observed of one run of a command."""

    exit_code: int
    output: str
    errors: str
    files: dict[str, str]
    calls: frozenset[str]


def list_commands(group: click.Group = cli) -> Iterator[click.Command]:
    """Yield every command and subcommand."""
    for command in group.commands.values():
        yield from list_commands(command) if isinstance(command, click.Group) else [command]


def list_options(command: click.Command) -> dict[str, click.Option]:
    """Return the options of a command by their long flags."""
    return {option.opts[-1]: option for option in command.params if isinstance(option, click.Option)}


def propose_arguments(option: click.Option, value: str | None) -> list[list[str]]:
    """Return the ways to give an option. Without a `value`, its type provides some, so a new option is tried too."""
    flag = option.opts[-1]
    if option.is_flag:
        return [[word] for word in (flag, *option.secondary_opts)]
    if value is None and isinstance(option.type, click.Choice):
        return [[flag, str(choice)] for choice in option.type.choices if choice != option.default]
    return [[flag, value or ("2" if option.default == 1 else "1")]]


@dataclass
class Trial:
    """Runs the command line of a mode in the folder `inputs`, and removes what each run has written.

    `observed` maps the name of a function to one that picks what to record from its arguments.
    """

    mode: Mode
    inputs: Path
    observed: Mapping[str, Callable[..., object]]

    def run(self, *more: str) -> Outcome:
        """Return the outcome of the line with `more` arguments."""
        output, errors, calls = StringIO(), StringIO(), set()
        before = set(self.inputs.iterdir())
        with pytest.MonkeyPatch.context() as patches, redirect_stdout(output), redirect_stderr(errors):
            patches.chdir(self.inputs)
            patches.setattr(tempfile, "tempdir", str(self.inputs.parent))
            patches.setattr("webbrowser.open", lambda address: calls.add("browser"))
            # A followed file would never end.
            patches.setattr("precede.checker.audit.follow.stream.stream_file", lambda path: [path.read_bytes()])
            self._observe(patches, calls)
            exit_code = run([*shlex.split(self.mode.line), *more])
        files = {}
        for written in set(self.inputs.iterdir()) - before:
            for path in [written, *written.rglob("*")]:
                if not {"__pycache__", "runs"} & set(path.parts):  # caches
                    name = self._clean(path.relative_to(self.inputs).as_posix())
                    is_text = path.suffix in TEXT_SUFFIXES and path.is_file()
                    files[name] = self._clean(path.read_text("utf-8")) if is_text else ""
            shutil.rmtree(written) if written.is_dir() else written.unlink()
        text = map(self._clean, (output.getvalue(), errors.getvalue()))
        return Outcome(exit_code, *text, files, frozenset(map(self._clean, calls)))

    def _observe(self, patches: pytest.MonkeyPatch, calls: set[str]) -> None:
        def replace(name: str, pick: Callable[..., object], stops: bool) -> None:
            original = resolve_name(name)

            def record(*arguments: Any, **keywords: Any) -> Any:
                calls.add(f"{name} {pick(*arguments, **keywords)!r}")
                if stops:
                    calls.add(str(sorted(path.name for path in self.inputs.iterdir())))  # a refusal removes new ones
                    raise EnvironmentProblem("stopped by the test")
                return original(*arguments, **keywords)

            patches.setattr(name.replace(":", "."), record)

        for name in self.mode.stops_at:
            replace(name, lambda *arguments, **keywords: (arguments, keywords), stops=True)
        for name, pick in self.observed.items():
            replace(name, pick, stops=False)

    def _clean(self, text: str) -> str:
        return " ".join(re.sub(self.mode.volatile, "", VOLATILE.sub("", text)).split())

    def find_faults(self, values: Mapping[str, str]) -> dict[str, str]:
        """Return what is wrong, for each option that neither changes the outcome nor is refused by its name."""
        mode, faults = self.mode, {}
        self.run()  # the first run may compile kernels, and says so
        usual = self.run()
        assert usual.exit_code in VERDICT_CODES or "stopped by the test" in usual.errors, usual.errors
        for flag, option in list_options(mode.command).items():
            selects_mode = option.is_flag and flag in mode.line.split()
            if selects_mode or flag in mode.unseen or (mode.only and flag not in mode.only):
                continue
            attempts = propose_arguments(option, {**values, **mode.values}.get(flag))
            found = []
            for words in attempts:
                found.append(_describe_fault(words, self.run(*words), usual))
                if found[-1] is None:
                    break
            else:
                faults[flag] = str(found[0])
        again = self.run()
        assert again == usual, f"the outcome varies by itself, so a difference would prove nothing:\n{usual}\n{again}"
        return faults


def _describe_fault(words: list[str], outcome: Outcome, usual: Outcome) -> str | None:
    if outcome == usual:
        return "it is ignored"
    is_refusal = outcome.exit_code in (USAGE, ConfigurationError.exit_code)
    names = re.findall(r"[a-z]{3,}", " ".join(words).lower())
    if outcome.exit_code == BUG or (is_refusal and not any(name in outcome.errors.lower() for name in names)):
        return f"the error does not name it: {outcome.errors}"
    return None
