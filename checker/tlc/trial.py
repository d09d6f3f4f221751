"""Tries a TLC on a few small specifications with known answers, before precede relies on it.

TLC's makers publish each new build, and some change the language, the output or the exported syntax tree.
"""

from collections.abc import Callable
from functools import partial
from pathlib import Path

from precede.checker.core.problem_options import build_problem
from precede.checker.support.errors import EnvironmentProblem, PrecedeError
from precede.checker.support.files import temporary_folder
from precede.checker.support.java import Jar, find_java
from precede.checker.support.progress import counted
from precede.checker.support.stop_reason import raise_if_interrupted
from .cross_check.runner import run_tlc
from .cross_check.specification import Specification, generate_modules
from .specs.spec_runner import run_specification
from .specs.spec_setup import SpecRun

SECONDS = 120
"""The limit for each trial, which takes a few."""
COUNTER = r"""---- MODULE Counter ----
EXTENDS Naturals
VARIABLE n
Next == n' = (n + 1) % 3
Spec == n = 0 /\ [][Next]_n /\ WF_n(Next)
Small == n < 2
Returns == []<>(n = 0)
Rests == <>[](n = 0)
====
"""


def require_known_answers(jar: Jar, show: Callable[[str], None]) -> None:
    """Raise EnvironmentProblem unless a TLC passes all trials. `show` gets the progress."""
    find_java(jar.path)  # a lack of Java is no fault of the jar
    trials = (
        ("precede's module RST", partial(_check_model, "rst", is_generated=False), "holds in 484 states"),
        ("a generated module", partial(_check_model, "bss", is_generated=True), "holds in 124 states"),
        ("a false invariant", partial(_check_counter, "INVARIANT Small"), "violated in 2 steps, with a reason"),
        ("a true temporal property", partial(_check_counter, "PROPERTY Returns"), "holds in 3 states"),
        ("a false temporal property", partial(_check_counter, "PROPERTY Rests"), "violated in 3 steps, with a reason"),
    )
    for subject, check, known in trials:
        show(f"trying the new TLC on {subject}")
        try:
            answer = check(jar)
        except PrecedeError as error:
            raise EnvironmentProblem(f"the published {jar.version}, fails on {subject}: {error}") from None
        if answer != known:
            raise EnvironmentProblem(f'the published {jar.version}, says "{answer}" of {subject}, and not "{known}"')


def _check_model(model: str, jar: Jar, is_generated: bool) -> str:
    problem = build_problem(model, processes=3, sends=2)
    readings = problem.calls.loaded.readings
    with Specification(problem, generate_modules(problem) if is_generated else None).active():
        result = run_tlc(
            model, readings, problem.bounds, problem.properties, time_limit=SECONDS, is_short=True, jar=jar.path
        )
    return _summarize(result.verdict, result.stopped, result.distinct_states)


def _check_counter(formula: str, jar: Jar) -> str:
    with temporary_folder() as folder:
        (file := Path(folder, "Counter.tla")).write_text(COUNTER, encoding="utf-8")
        file.with_suffix(".cfg").write_text(f"SPECIFICATION Spec {formula}", encoding="utf-8")
        result = run_specification(SpecRun(spec=file, jar=jar, time_limit=SECONDS))
    if result.trace is None:
        return _summarize(result.verdict, result.stopped, result.distinct_states)
    steps = counted(len(result.trace.actions), "step")
    return f"{result.verdict} in {steps}, {'with' if result.trace.reason else 'without'} a reason"


def _summarize(verdict: str, stopped: str | None, states: int | None) -> str:
    raise_if_interrupted(stopped)
    return f"{verdict}: {stopped}" if stopped else f"{verdict} in {counted(states or 0, 'state')}"
