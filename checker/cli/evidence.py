"""Parses the evidence of the papers' registry into tasks that `precede claims` can execute.

Evidence is a command line of precede, such as `check rst --reading RST-1b`, with the outcomes to expect. The parser of
the real command reads it, which is why this module is part of the command line.
"""

from collections.abc import Callable
from dataclasses import fields, replace
from pathlib import Path

import click

from precede.checker.api.check_options import CheckOptions
from precede.checker.api.comparison import CompareOptions
from precede.checker.api.minimality_check import MinimalityOptions
from precede.checker.api.proof import ProveOptions
from precede.checker.core.model_calls.full_checks import checks_every_call
from precede.checker.papers.comparison_tasks import BehaviourTask, CompareTask, require_comparable
from precede.checker.papers.engine_tasks import check_task
from precede.checker.papers.java_tasks import StudyTask, TlcTask
from precede.checker.papers.proof_tasks import MinimalityTask, ModelProofTask, ProveTask, require_claims
from precede.checker.papers.rows import Evidence, RegistryRow
from precede.checker.papers.tasks import Task
from precede.checker.support.errors import ConfigurationError, PrecedeError
from precede.models.references import split_file_reference
from .commands.analyses import compare, minimal
from .commands.check import parse_check
from .commands.prove import prove
from .commands.study import study
from .common.options import parse_values

PACKAGE = Path(__file__).parents[2]
"""The folder above `checker`. Relative paths in the registry start here."""

_cached_tasks: dict[tuple[object, ...], Task] = {}


def build_task(row: RegistryRow, evidence: Evidence) -> Task:
    """Return the task for a piece of evidence; equal command lines share one task.

    Raises ConfigurationError, naming the row, if the command line is invalid.
    """
    # A bare `prove` names its claims only in `expect`, and `behaviour` has a second command line, `against`.
    claims = tuple(evidence.expect) if evidence.engine == "prove" else ()
    key = evidence.run, evidence.against, claims, checks_every_call()
    try:
        if key not in _cached_tasks:
            _cached_tasks[key] = BUILDERS[evidence.run.split()[0]](evidence)
        return _cached_tasks[key]
    except (click.ClickException, PrecedeError) as error:
        text = error.format_message() if isinstance(error, click.ClickException) else str(error)
        raise ConfigurationError(f"{row.id}, `{evidence.run}`: {text}") from None


def _parse_check(words: list[str]) -> CheckOptions:
    """Parse a command line of `check`, whose relative paths start at `PACKAGE`."""
    options = parse_check(words)
    path, model = split_file_reference(str(options.model)) or ("", "")
    if path.endswith(".py") and Path(path).resolve() != (PACKAGE / path).resolve():
        options = replace(options, model=f"{PACKAGE / path}:{model}")
    return options if options.scenario is None else replace(options, scenario=PACKAGE / options.scenario)


def _build_check(evidence: Evidence) -> Task:
    return check_task(_parse_check(evidence.arguments))


def _build_behaviour(evidence: Evidence) -> Task:
    """Build the task that asks whether a reading changes the model's behaviour.

    The arguments are those of `check`. The problem is compared with that of `evidence.against`, which has other
    arguments of `check`, or else with the same problem under the default readings.
    """
    options = _parse_check(evidence.arguments)
    other = replace(options, readings=()) if evidence.against is None else _parse_check(evidence.against.split())
    problems = options.build_problem(), other.build_problem()
    require_comparable(*problems)
    return BehaviourTask(*problems)


def _build_compare(evidence: Evidence) -> Task:
    return CompareTask(*CompareOptions(**parse_values(compare, evidence.arguments)).build_problem())


def _build_prove(evidence: Evidence) -> Task:
    """With arguments, prove a model. Without any, check the written proofs of the claims in `expect`."""
    if evidence.arguments:
        values = parse_values(prove, evidence.arguments)
        options = {field.name: values[field.name] for field in fields(ProveOptions) if field.name in values}
        return ModelProofTask(ProveOptions(values["ids"][0], **options))
    require_claims(tuple(evidence.expect))
    return ProveTask(tuple(evidence.expect))


def _build_minimal(evidence: Evidence) -> Task:
    options = MinimalityOptions(**parse_values(minimal, evidence.arguments))
    problem = options.build_problem()
    return MinimalityTask(problem.calls, problem.bounds, options.more, options.sample, options.seed)


def _build_tlc(evidence: Evidence) -> Task:
    """Build the task for one of the recorded runs of TLC, the model checker of TLA+."""
    words = [word for word in evidence.arguments if word != "--all"]
    if len(words) != 1:
        raise click.UsageError("write `tlc --all RUN` with one run of tla/manifest.toml")
    task = TlcTask(words[0])
    task.manifest_entry()  # raises if there is no such run
    return task


def _build_study(evidence: Evidence) -> Task:
    """Build the task that repeats a paper's simulation. It gets the fraction of the paper's size, and the seeds."""
    name, *words = evidence.arguments
    command = study.commands.get(name)
    if command is None:
        raise click.UsageError(f"no study is called {name}")
    # The parser requires --out, whose value is not used here.
    values = parse_values(command, [*words, "--out", "DIR"] if "--out" not in words else words)
    default_scale, default_seeds = (1.0, 5) if values["full"] else (0.02, 3)
    return StudyTask(name, values["scale"] or default_scale, values["seeds"] or default_seeds)


BUILDERS: dict[str, Callable[[Evidence], Task]] = {
    "check": _build_check,
    "behaviour": _build_behaviour,
    "compare": _build_compare,
    "prove": _build_prove,
    "minimal": _build_minimal,
    "tlc": _build_tlc,
    "study": _build_study,
}
"""For the first word of a line of evidence, the function that builds its task."""
