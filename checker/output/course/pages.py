"""Render the course as HTML files: an index, and for each lesson one page with its run and those of its switches.

A lesson's lines, such as "Ann sends invite to Bob", become a scenario, and then a trace. In its "break it yourself"
part the reader disables a *step switch*, a labelled step of the algorithm, and sees the shortest counterexample.
"""

import tomllib
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, field, replace
from html import escape
from pathlib import Path
from typing import Any, NamedTuple

from precede.checker.analyses.ablation import Ablation
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, MINIMALITY
from precede.checker.core.result import ReceiveEvent, Schedule, SendEvent
from precede.checker.core.scenario import Scenario, parse_scenario
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.semantics.explanations import find_first_violation
from precede.checker.core.trace import Trace, record_trace
from precede.checker.support.shell import format_command
from ..viewer import build_document, render_page
from ..viewer.comparison import Side, rerun, side_by_side
from ..viewer.descriptions import apply_names
from ..viewer.document import MAX_BRANCH_STATES, Document
from ..viewer.html_builder import render_index_page
from .exercises import Exercise, read_exercises

TITLE = "Causal order in eleven runs"
PEOPLE = ("Ann", "Bob", "Carol")
SOURCE = "precede teach"


def render_course(playground: str | None = None) -> Iterator[tuple[str, str]]:
    """Yield the name and contents of each file, the index last. The exercises link to the address `playground`."""
    lessons, algorithms = read_course()
    exercises = read_exercises()
    for exercise in exercises:
        yield exercise.file, exercise.source
        yield from exercise.property_files.items()
    files = [f"lesson-{number}.html" for number in range(1, len(lessons) + 1)]
    contents = [(file, lesson.title) for file, lesson in zip(files, lessons, strict=True)]
    broken_runs: dict[str, list[Document]] = {}  # by algorithm: a run without each step that the reader can switch off
    for number, (lesson, file) in enumerate(zip(lessons, files, strict=True), 1):
        algorithm = algorithms[lesson.algorithm]
        model = load_lesson_model(lesson.algorithm, algorithm.settings)
        if lesson.algorithm not in broken_runs:
            broken_runs[lesson.algorithm] = list(ablation_documents(algorithm, model))
        # A lesson shows pseudo-code in place of the source.
        lesson_run = build_document(
            lesson_trace(lesson, model), model=model, ahead=MAX_BRANCH_STATES, with_source=False
        )
        lesson_run["lesson"] = asdict(lesson) | {"number": number, "contents": contents, "course": TITLE}
        lesson_run["lesson"]["exercises"] = [
            _describe_exercise(exercise, playground) for exercise in exercises if exercise.lesson == number
        ]
        # All documents of the page get these fields, also the intact run that is shown beside a broken one.
        shared = {"called": f"{number}. {lesson.title}", "pseudoCode": algorithm.steps | algorithm.switches}
        for document in broken_runs[lesson.algorithm]:
            document["beside"]["run"] |= shared
        documents = [document | shared for document in (lesson_run, *broken_runs[lesson.algorithm])]
        yield file, render_page(documents, lesson.title, "lesson.js")
    yield (
        "index.html",
        _render_index(lessons, files, [_describe_exercise(exercise, playground) for exercise in exercises]),
    )


def _describe_exercise(exercise: Exercise, playground: str | None) -> dict[str, Any]:
    """Return what a page shows of an exercise. Its `address` is in the playground, or else its lesson's end."""
    in_lesson = f"lesson-{exercise.lesson}.html#step=end&answer=skipped"
    return {
        "title": exercise.title,
        "task": exercise.task,
        "hint": exercise.hint,
        "file": exercise.file,
        "properties": list(exercise.property_files),
        "commands": [format_command("precede", "check", exercise.file, *each, "--open") for each in exercise.checks],
        "isInPlayground": bool(playground),
        "address": f"{playground}#example={exercise.name}" if playground else in_lesson,
    }


def _render_index(lessons: list[Lesson], files: list[str], exercises: list[dict[str, Any]]) -> str:
    links = "".join(f'<li><a href="{escape(item["address"])}">{escape(item["title"])}</a></li>' for item in exercises)
    cards = "".join(
        f'<article><a href="{file}"><b>{number}. {escape(lesson.title)}</b></a><p>{escape(lesson.intro)}</p></article>'
        for number, (lesson, file) in enumerate(zip(lessons, files, strict=True), 1)
    )
    body = [
        f'<main class="course"><h1>{TITLE}</h1>',
        "<p>In a group chat, an answer can arrive before its question. These eleven short runs show why that happens, "
        "and how algorithms prevent it. You need no prior knowledge, and about fifteen minutes.</p>",
        "<p>In each run you predict what happens, and then watch it. Afterwards you can switch off a step of the "
        "algorithm and see what goes wrong.</p>",
        f'<p><a class="primary" href="{files[0]}">Start</a></p><div class="cards">{cards}</div>',
        f"<h2>Exercises</h2><p>Each is a short Python model with a mistake, for you to mend.</p><ol>{links}</ol>",
        "<h2>After the course</h2><p>precede made these pages by running the algorithms. <code>precede step ks</code> "
        "lets you take any step by hand, and <code>precede check ks</code> tries every run up to a bound.</p></main>",
    ]
    return render_index_page(TITLE, body)


@dataclass(frozen=True)
class Lesson:
    """One lesson: a schedule of `algorithm`, with a quiz question.

    `run` has one line per step, such as "Ann sends invite to Bob". The `question` appears after `ask_after` steps. Each
    of the `answers` is [text, feedback], and `right` is the index of the correct one. `intro` opens the lesson and
    `moral` concludes it. `violates` names the property that the run violates, if any.
    """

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
    """Plain-language descriptions of an algorithm's steps, by label: the `switches`, which the reader can disable, and
    the other `steps`. `settings` are as for --set.

    `failures` has for each switch the most severe property that fails without it within the `bounds`, and then the
    lines of a shortest run to that. The course replays these runs, and a test repeats the searches.
    """

    bounds: dict[str, Any] = field(default_factory=dict)
    switches: dict[str, str] = field(default_factory=dict)
    steps: dict[str, str] = field(default_factory=dict)
    failures: dict[str, list[str]] = field(default_factory=dict)
    settings: list[str] = field(default_factory=list)


class _Line(NamedTuple):
    """A line of a lesson's run: "Ann sends invite to Bob Carol", "Bob delivers invite", or for a signal "Bob receives
    extra from Ann". Under semantic order, a send may end in "about invite", the message on which it depends."""

    process: int
    verb: str
    message: str
    others: list[int]
    about: str


def read_course() -> tuple[list[Lesson], dict[str, Algorithm]]:
    """Return the lessons in order, and their algorithms by name."""
    course = tomllib.loads(Path(__file__).with_name("lessons.toml").read_text(encoding="utf-8"))
    lessons = [Lesson(**lesson) for lesson in course["lesson"]]
    return lessons, {each.algorithm: Algorithm(**course["algorithm"].get(each.algorithm, {})) for each in lessons}


def load_lesson_model(algorithm: str, settings: Sequence[str] = ()) -> LoadedModel:
    """Load a built-in model, or the course's own model "numbered"."""
    if algorithm != "numbered":
        return load_model(algorithm, settings=settings)
    return replace(load_model(f"{Path(__file__).with_name('numbered.py')}:Numbered"), name=algorithm)


def lesson_trace(lesson: Lesson, model: LoadedModel) -> Trace:
    """Return a lesson's trace. It follows a scenario, so its branches reorder the same messages."""
    scenario, schedule = _parse_run(lesson.run)
    bounds, violated = Bounds(scenario.processes, len(scenario.messages), channel=model.model.channel), lesson.violates
    calls = ModelCalls(model, bounds)
    witness = find_first_violation(Run(calls, bounds), schedule, violated) if violated else None
    assert witness or not violated, f"the run of the lesson does not violate {violated}"
    trace = record_trace(calls, bounds, schedule, property=violated, witness=witness, scenario=scenario, source=SOURCE)
    return name_people(trace, trace.names)


def _parse_run(run: list[str]) -> tuple[Scenario, Schedule]:
    """Return the scenario that sends the messages of these lines, and the schedule that takes their steps."""
    lines = list(map(_parse_line, run))
    scenario = parse_scenario(_scenario_source(lines), "of this lesson")
    messages = {message.name: message for message in scenario.messages}
    schedule: Schedule = ()
    for line in lines:
        if line.verb == "sends":  # alternative k depends on event k of its process
            events = ["", *(other.message for other in lines if other.process == line.process)]
            schedule += (SendEvent(line.process, messages[line.message].dests, events.index(line.about)),)
        elif line.verb == "delivers":
            schedule += (ReceiveEvent(line.process, messages[line.message].id),)
        else:
            schedule += (ReceiveEvent(line.process, None, sender=line.others[0]),)
    return scenario, schedule


def name_people(trace: Trace, names: DisplayNames) -> Trace:
    """Return the trace with these message names, and its processes named Ann, Bob and Carol."""
    trace = replace(trace, names=replace(names, processes=PEOPLE[: trace.bounds.processes]))
    if trace.violation is None:
        return trace
    explanation = apply_names(trace, trace.violation.explanation)
    return replace(trace, violation=replace(trace.violation, explanation=explanation))


def _parse_line(text: str) -> _Line:
    action, _, about = text.partition(" about ")
    who, verb, message, *rest = action.split()
    return _Line(PEOPLE.index(who) + 1, verb, message, [PEOPLE.index(person) + 1 for person in rest[1:]], about)


def _scenario_source(lines: list[_Line]) -> str:
    """Return a scenario in which each process sends the lesson's messages after the same deliveries."""
    processes = max(process for line in lines for process in (line.process, *line.others))
    script = [f"processes {processes}"]
    delivered: dict[int, list[str]] = {line.process: [] for line in lines}
    for process, verb, message, dests, _ in lines:
        if verb == "sends":
            condition = f" after {', '.join(delivered[process])}" if delivered[process] else ""
            script.append(f"{message}: {process} -> {', '.join(map(str, dests))}{condition}")
        elif verb == "delivers":
            delivered[process].append(message)
    return "\n".join(script)


FAILURES = {
    CAUSAL_ORDER.name: "a message is delivered too early",
    DELIVERY.name: "a message is never delivered",
    MINIMALITY.name: "the notes are not exactly those that are needed",
}
"""A description of each possible failure, the most severe first."""


def ablation_documents(algorithm: Algorithm, model: LoadedModel) -> Iterator[Document]:
    """Yield a viewer document per switch: the shortest run to the most severe failure without that step."""
    if not algorithm.switches:
        return
    bounds = Bounds(**algorithm.bounds)
    ablation = Ablation(ModelCalls(model, bounds), bounds, (), Limits())
    steps = {step.label: step for step in ablation.steps}
    for label, words in algorithm.switches.items():
        worst, *run = algorithm.failures[label]
        calls, (scenario, schedule) = ablation.load_without(steps[label]), _parse_run(run)
        shortest = find_first_violation(Run(calls, bounds), schedule, worst)
        assert shortest, f"without {label}, the run does not violate {worst}"
        trace = record_trace(calls, bounds, schedule, property=worst, witness=shortest, source=SOURCE)
        trace = name_people(trace, DisplayNames(messages={message.id: message.name for message in scenario.messages}))
        broken = Side("the broken algorithm", trace, calls.loaded)
        document = side_by_side(broken, rerun(trace, model, "the whole algorithm"), ahead=0, with_source=False)
        document["beside"]["shown"] = False  # until the reader asks for it
        within = f"{bounds.processes} processes and at most {bounds.sends} messages"
        within += " that go to everybody" if bounds.dests == "broadcast" else ""
        yield document | {"switch": {"label": label, "words": words, "harm": FAILURES[worst], "within": within}}
