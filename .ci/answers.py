"""Computes the answers that compare_answers.py compares, with the precede that this process imports.

Standard input has a JSON object that gives each command the file for its answer. This script must run with the sources
of earlier commits too, so it uses few internal names. If one is gone, it ends with a
traceback: only precede's own errors count as answers.
"""

import dataclasses
import hashlib
import inspect
import io
import json
import os
import pkgutil
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Any

import click

from precede.checker.cli import cli, run
from precede.checker.core.problem_options import build_problem
from precede.checker.support.errors import PrecedeError

WORKING_FIELDS = {"state", "control", "packets", "delivered", "sharing", "translation", "next_loop"}
"""The fields of a translated model that are not printed: the translator's own values, which recur as formulas."""
MAX_FORMULA_LENGTH = 200
"""Formulas share their parts, so their text may be huge. A longer one is cut, and ends with a digest."""


class FormulaPrinter:
    """Prints formulas in a normal form: generated names are numbered in the order of their first occurrence."""

    def __init__(self) -> None:
        self.numbers: dict[str, int] = {}
        self.texts: dict[Any, str] = {}

    def format_all(self, value: Any) -> Iterator[str]:
        """Yield the formulas and function symbols inside a value, whatever its classes and their fields are called."""
        from precede.checker.prover.trusted.smt.terms import Symbol, Term

        if isinstance(value, Term):
            if value not in self.texts:
                parts = [*self.format_all(value.data), *self.format_all(value.args)]
                is_leaf = isinstance(value.data, str | int)
                text = (
                    f"{self._renumber(str(value.data))}:{value.sort}" if is_leaf else f"{value.op}({', '.join(parts)})"
                )
                if len(text) > MAX_FORMULA_LENGTH:
                    text = f"{text[:MAX_FORMULA_LENGTH]}...{hashlib.sha256(text.encode()).hexdigest()[:12]}"
                self.texts[value] = text
            yield self.texts[value]
        elif isinstance(value, Symbol):
            yield self._renumber(value.name)
        elif isinstance(value, tuple | list):
            for part in value:
                yield from self.format_all(part)
        elif dataclasses.is_dataclass(value) and not isinstance(value, type):
            for field in dataclasses.fields(value):
                if field.name not in WORKING_FIELDS:
                    yield from self.format_all(getattr(value, field.name))

    def _renumber(self, name: str) -> str:
        return re.sub(r"^v\d+$|#\d+", lambda found: f"#{self.numbers.setdefault(found[0], len(self.numbers))}", name)


def translate_to_formulas(model: str) -> dict[str, Any]:
    """Return the formulas, obligations included, and the hypotheses with which a proof of the model would begin."""
    from precede.checker.prover.invariants.strategies import choose_strategies
    from precede.checker.prover.trusted.symexec.context import ignoring_bookkeeping
    from precede.checker.prover.trusted.symexec.obstacles import add_other_obstacles

    problem = build_problem(model, 3, 3)
    with ignoring_bookkeeping():
        strategy = next(choose_strategies(problem, (), lambda text: None), None)
    if strategy is None:
        return {"refusal": "no strategy fits"}
    if isinstance(strategy, PrecedeError):
        raise add_other_obstacles(strategy, problem.calls.model)
    formulas = "\n".join(FormulaPrinter().format_all(strategy.encoding))
    assert formulas, f"no formulas were found in the translation of {model}"
    return {"formulas": formulas, "hypotheses": sorted(strategy.encoding.translation.hypotheses)}


def analyse_symmetry(model: str) -> dict[str, Any]:
    """Return why the model's source does not show that it treats all processes alike; None if it does."""
    from precede.checker.search.scalarsets.analysis import explain_not_established

    return {"obstacle": explain_not_established(build_problem(model, 3, 3).calls.model)}


def generate_tla(model: str) -> dict[str, Any]:
    """Return the text of the module that `precede tlc` generates, without starting Java."""
    from precede.checker.tlc.cross_check.specification import generate_modules

    return {"text": "\n".join(generate_modules(build_problem(model, 3, 2)).values())}


def list_flags(command: click.Command) -> dict[str, Any]:
    """Return the flags of a command, and its subcommands with theirs."""
    options = [each for each in command.params if isinstance(each, click.Option)]
    flags = {flag: {} for option in options for flag in (*option.opts, *option.secondary_opts)}
    return flags | {name: list_flags(below) for name, below in getattr(command, "commands", {}).items()}


def list_members(value: Any) -> dict[str, Any]:
    """Return the parameters of a function, the public members of a class, or those of each name in `__all__`."""
    if inspect.ismodule(value):
        return {name: list_members(getattr(value, name)) for name in getattr(value, "__all__", ())}
    if inspect.isclass(value):
        names = [*dir(value), *getattr(value, "__dataclass_fields__", ())]
        return {name: {} for name in names if not name.startswith("_")}
    return {name: {} for name in inspect.signature(value).parameters} if inspect.isfunction(value) else {}


def describe_command(name: str) -> dict[str, Any]:
    """Return the names that a command offers; nothing if there is no such command."""
    return {"names": list_flags(cli.commands[name])} if name in cli.commands else {}


def describe_import(path: str) -> dict[str, Any]:
    """Return the names that a dotted path offers, and all that a module defines; nothing if the import fails."""
    try:
        value = pkgutil.resolve_name(path)
    except ImportError, AttributeError:
        return {}
    members = vars(value).items() if inspect.ismodule(value) else ()
    defined = {name: {} for name, member in members if getattr(member, "__module__", None) == path}
    return {"names": list_members(value), "defined": defined}


ANALYSES: dict[str, Callable[[str], dict[str, Any]]] = {
    "flags": describe_command,
    "import": describe_import,
    "formulas": translate_to_formulas,
    "symmetry": analyse_symmetry,
    "tla": generate_tla,
}


def run_quietly(arguments: list[str]) -> tuple[int, str]:
    """Run a command of precede, and return its exit code and all that it prints."""
    with redirect_stdout(io.StringIO()) as output, redirect_stderr(output):
        exit_code = run(arguments)
    if exit_code and "interrupted" in output.getvalue():  # precede has caught Ctrl-C; this must not be cached
        raise KeyboardInterrupt
    return exit_code, output.getvalue()


def run_program(file: Path) -> dict[str, Any]:
    """Run a Python program in a new process and a copy of its folder, and return its exit code and standard output."""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(file.parent, folder, dirs_exist_ok=True)
        done = subprocess.run([sys.executable, file.name], cwd=folder, stdout=subprocess.PIPE, text=True)
    return {"exit code": done.returncode, "standard output": done.stdout}


def compute_answer(command: str) -> dict[str, Any]:
    """Return the result of a program or of one of the `ANALYSES`, or the exit code and JSON of a command of precede."""
    name, *arguments = shlex.split(command)
    if name == "python":
        return run_program(Path(*arguments))
    if name in ANALYSES:
        try:
            with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
                return ANALYSES[name](*arguments)
        except PrecedeError as error:
            return {"refusal": str(error)}
    document = Path("answer.json")
    document.unlink(missing_ok=True)
    exit_code, _ = run_quietly([name, *arguments, "--json", str(document)])
    return {"exit code": exit_code, "json": json.loads(document.read_text()) if document.exists() else None}


def main() -> None:
    """Write each answer as soon as it is known, so that an interrupted run still fills the cache."""
    for command, file in json.load(sys.stdin).items():
        unfinished = Path(f"{file}.{os.getpid()}")
        text = json.dumps(compute_answer(command))
        unfinished.write_text(text.replace(str(Path("tests").resolve()), "tests").replace(str(Path.cwd()), "."))
        unfinished.replace(file)


if __name__ == "__main__":
    main()
