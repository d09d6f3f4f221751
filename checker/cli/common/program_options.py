"""The decorators that let a command take --program in place of a model.

They stand above `@click.command()`, since they change a finished command: they add options, and wrap its callback.
"""

from collections.abc import Callable
from typing import Any

import click

from precede.checker.api.check_options import CheckOptions
from precede.checker.support.errors import UsageError
from .declared_options import declared_options


def program_options(*more: str) -> Callable[[click.Command], click.Command]:
    """Add --program, --answer-limit and `more` of `PROGRAM_FIELDS`: the command then takes a program or a model."""

    def decorate(command: click.Command) -> click.Command:
        callback = command.callback
        parameter = next(each for each in command.params if each.name == "model")
        is_required = parameter.required
        parameter.required = False  # --program may stand in for it, which Click cannot express

        def require_one_subject(model: str | None, program: str | None, **values: Any) -> Any:
            if program is not None and model is not None:
                raise UsageError(
                    f"--program and the model {model!r} exclude each other; a command of several words needs quotes: "
                    '--program "node node.js"'
                )
            if is_required and program is None and model is None and values.get("replica") is None:
                raise click.UsageError("Missing argument 'MODEL', or --program COMMAND.")
            assert callback is not None
            return callback(model=model, program=program, **values)

        declared_options(CheckOptions, "program", *more, "answer_limit")(command)
        command.callback = require_one_subject
        return command

    return decorate


def takes_program(*more: str) -> Callable[[click.Command], click.Command]:
    """Add the options of `program_options` to a command, and pass it the running `Program` as its `model`."""

    def decorate(command: click.Command) -> click.Command:
        callback = command.callback

        def run_with_program(model: str | None, **values: Any) -> Any:
            from precede.checker.api.trace_replay import open_subject

            assert callback is not None
            program = {name: values.pop(name) for name in ("program", *more, "answer_limit")}
            with open_subject(model, **program) as subject:
                return callback(model=subject, **values)

        command.callback = run_with_program
        return program_options(*more)(command)

    return decorate
