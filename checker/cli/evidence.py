"""Turns a command line in the registry into a task, using the parser of that command."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from ..api.model_check import CheckOptions
from ..engine import Limits
from ..errors import ConfigurationError, PrecedeError
from ..verdicts.check_tasks import check_task
from ..verdicts.comparing import Behaviour, Compare, require_two
from ..verdicts.rows import Evidence, Row
from ..verdicts.solving import Prove, SmallestSets, Study, Tlc, require_claims
from ..verdicts.tools import Task
from .check import ALIASES, parse_check
from .minimal import build_minimal_problem, minimal

if TYPE_CHECKING:
    from ..question import Question

PACKAGE = Path(__file__).parent.parent.parent
"""The folder above `checker`. Relative paths in the registry start here."""

_KNOWN: dict[tuple[object, ...], Task] = {}


def task_of(row: Row, evidence: Evidence) -> Task:
    """The task for a piece of evidence; equal command lines share one task.

    Raises ConfigurationError, naming the row, if the command line is invalid.
    """
    words = evidence.run, evidence.against, tuple(evidence.expect) if evidence.engine == "prove" else ()
    try:
        if words not in _KNOWN:
            _KNOWN[words] = TASKS[evidence.engine](evidence)
        return _KNOWN[words]
    except (click.ClickException, PrecedeError) as error:
        text = error.format_message() if isinstance(error, click.ClickException) else str(error)
        raise ConfigurationError(f"{row.id}, `{evidence.run}`: {text}") from None


def _options(command: click.Command, words: list[str]) -> dict[str, Any]:
    return dict(command.make_context(command.name, list(words)).params)


def _question(given: dict[str, Any]) -> Question:
    from ..question import ask

    return ask(**{name: given[name] for name in inspect.signature(ask).parameters if name in given})


def _limits(given: dict[str, Any]) -> Limits:
    return Limits(given["max_states"], given["time_limit"], given["memory_limit"])


def _parse_check(words: list[str], name: str = "check") -> CheckOptions:
    """Parse a command line of `check` or its alias `name`, whose relative paths start at `PACKAGE`."""
    options = parse_check(words, name)
    path, _, model = str(options.model).rpartition(":")
    if path.endswith(".py") and not Path(path).exists():
        options = replace(options, model=f"{PACKAGE / path}:{model}")
    return options if options.scenario is None else replace(options, scenario=PACKAGE / options.scenario)


def _check(evidence: Evidence) -> Task:
    return check_task(_parse_check(evidence.arguments, evidence.engine))


def _behaviour(evidence: Evidence) -> Task:
    options = _parse_check(evidence.arguments)
    other = replace(options, readings=()) if evidence.against is None else _parse_check(evidence.against.split())
    problems = options.build_problem(), other.build_problem()
    require_two(*problems)
    return Behaviour(*problems)


def _compare(evidence: Evidence) -> Task:
    from ..analyses.comparison import common_channel, common_load
    from ..loading import load_model
    from .compare import compare

    given = _options(compare, evidence.arguments)
    a = load_model(given["a"], given["readings_a"], given["settings_a"])
    b = load_model(given["b"], given["readings_b"], given["settings_b"])
    asked = {**given, "model": given["a"], "readings": given["readings_a"], "settings": given["settings_a"]}
    asked["dests"] = given["dests"] or (None if given["groups"] else common_load(a, b))
    asked["channel"] = given["channel"] or common_channel(a, b)
    asked |= {"duplicates": 0, "losses": 0, "crashes": 0, "restarts": 0, "properties": ()}
    return Compare(_question(asked), (a, b), _limits(given))


def _prove(evidence: Evidence) -> Task:
    require_claims(tuple(evidence.expect))
    return Prove(tuple(evidence.expect))


def _minimal(evidence: Evidence) -> Task:
    values = _options(minimal, evidence.arguments)
    problem = build_minimal_problem(
        **{k: values[k] for k in ("model", "processes", "sends", "dests", "settings", "readings")}
    )
    return SmallestSets(problem.calls, problem.bounds, values["more"], values["sample"], values["seed"])


def _tlc(evidence: Evidence) -> Task:
    words = [word for word in evidence.arguments if word != "--all"]
    if len(words) != 1:
        raise click.UsageError("write `tlc --all RUN` with one run of tla/manifest.toml")
    task = Tlc(words[0])
    task.listed()
    return task


def _study(evidence: Evidence) -> Task:
    from .study import study

    name, *words = evidence.arguments
    command = study.commands.get(name)
    if command is None:
        raise click.UsageError(f"no study is called {name}")
    given = _options(command, [*words, "--out", "DIR"] if "--out" not in words else words)
    full = given["full"]
    return Study(name, given["scale"] or (1.0 if full else 0.02), given["seeds"] or (5 if full else 3))


TASKS: dict[str, Callable[[Evidence], Task]] = {
    **dict.fromkeys(("check", "silence", *ALIASES), _check),
    "behaviour": _behaviour,
    "compare": _compare,
    "prove": _prove,
    "minimal": _minimal,
    "tlc": _tlc,
    "study": _study,
}
