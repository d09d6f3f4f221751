"""Load the course's lessons from lessons.toml, and run each lesson's schedule on its model to get a trace."""

from __future__ import annotations

import tomllib
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Counterexample, Event, ReceiveEvent, Schedule, SendEvent
from precede.checker.core.scenario import parse_scenario
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.semantics.explanations import explain_violation
from precede.checker.core.semantics.violations import is_violated_in_state
from precede.checker.core.trace import Trace, record_trace
from ..viewer.descriptions import apply_names

PEOPLE = ("Ann", "Bob", "Carol")
SOURCE = "precede teach"


@dataclass(frozen=True)
class Lesson:
    """One lesson. The comment at the top of lessons.toml explains the fields."""

    title: str
    algorithm: str
    intro: str
    run: list[str]
    ask_after: int
    question: str
    answers: list[list[str]]
    right: int
    moral: str
    violates: str | None = None


@dataclass(frozen=True)
class Algorithm:
    """Plain-language descriptions of an algorithm's steps by label, and the bounds for disabling one."""

    bounds: dict[str, Any] = field(default_factory=dict)
    switches: dict[str, str] = field(default_factory=dict)
    steps: dict[str, str] = field(default_factory=dict)


def read_course() -> tuple[list[Lesson], dict[str, Algorithm]]:
    """Return the lessons in order, and their algorithms by name."""
    course = tomllib.loads(Path(__file__).with_name("lessons.toml").read_text(encoding="utf-8"))
    lessons = [Lesson(**lesson) for lesson in course["lesson"]]
    return lessons, {one.algorithm: Algorithm(**course["algorithm"].get(one.algorithm, {})) for one in lessons}


def load_lesson_model(algorithm: str) -> LoadedModel:
    """Load a built-in model, or the course's own model "numbered"."""
    if algorithm != "numbered":
        return load_model(algorithm)
    return replace(load_model(f"{Path(__file__).with_name('numbered.py')}:Numbered"), name=algorithm)


def lesson_trace(lesson: Lesson, model: LoadedModel) -> Trace:
    """Return a lesson's trace. It follows a scenario, so its branches reorder the same messages."""
    lines = [line.split() for line in lesson.run]
    scenario = parse_scenario(_scenario_source(lines), "of this lesson")
    messages = {message.name: message for message in scenario.messages}
    schedule: list[Event] = [
        SendEvent(_process_number(who), messages[name].dests)
        if verb == "sends"
        else ReceiveEvent(_process_number(who), messages[name].id)
        for who, verb, name, *_ in lines
    ]
    bounds = Bounds(scenario.processes, len(messages))
    calls = ModelCalls(model, bounds)
    witness = _find_violation(Run(calls, bounds), tuple(schedule), lesson.violates) if lesson.violates else None
    trace = record_trace(
        calls, bounds, tuple(schedule), property=lesson.violates, witness=witness, scenario=scenario, source=SOURCE
    )
    return name_people(trace, trace.names)


def name_people(trace: Trace, names: DisplayNames) -> Trace:
    """Return the trace with these message names, and its processes named Ann, Bob and Carol."""
    trace = replace(trace, names=replace(names, processes=PEOPLE[: trace.bounds.processes]))
    if trace.violation is None:
        return trace
    return replace(
        trace, violation=replace(trace.violation, explanation=apply_names(trace, trace.violation.explanation))
    )


def _process_number(person: str) -> int:
    return PEOPLE.index(person) + 1


def _scenario_source(lines: list[list[str]]) -> str:
    """Return a scenario in which each process sends the lesson's messages after the same deliveries."""
    script = [f"processes {max(_process_number(word) for line in lines for word in line if word in PEOPLE)}"]
    for i, (who, verb, name, *rest) in enumerate(lines):
        if verb == "sends":
            dests = ", ".join(str(_process_number(person)) for person in rest[1:])
            seen = ", ".join(line[2] for line in lines[:i] if line[:2] == [who, "delivers"])
            script.append(f"{name}: {_process_number(who)} -> {dests}{f' after {seen}' if seen else ''}")
    return "\n".join(script)


def _find_violation(run: Run, schedule: Schedule, property: str) -> Counterexample:
    for number, event in enumerate(schedule, 1):
        taken = run.take(event)
        if property in taken.wrong or is_violated_in_state(run, property):
            return explain_violation(run, property, schedule[:number], taken)
    raise AssertionError(f"the run of the lesson does not violate {property}")
