"""The commands behind the buttons Check and Prove, and the page's verdict on their output."""

import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

from precede.checker.core.property_records import INTEGRITY, SEND_PROGRESS
from precede.checker.output.course.exercises import Exercise
from precede.checker.support.errors import HOLDS, INCOMPLETE, STUCK, UNFAIR_CYCLE, VIOLATED
from precede.checker.support.progress import join_with_and
from precede.checker.support.verdicts import Verdict
from precede.models import Model
from .terminal import Output, Terminal, replace_attribute

SMALLEST_SENDS = 2
"""With fewer sends, no two messages can be out of order."""
DEEPENING_SECONDS = 10
CHOOSES_SEARCH = re.compile(
    r"(^|\s)(--(sends|scenario|sizes|silence)([\s=]|$)|--search[\s=]+(random|directed)|--engine[\s=]+z3)"
)
"""An option that says how far or how to search."""
MAY_NEED_NEWER_PYTHON = re.compile(r"SyntaxError|NameError: name '(frozendict|sentinel)'")
VIOLATION_CODES = (VIOLATED, STUCK, UNFAIR_CYCLE)


@dataclass(frozen=True)
class Answer:
    """What the page shows: a verdict with its colour (`kind`), perhaps one sentence, and the commands behind it."""

    kind: Literal["good", "bad", "open", ""]
    verdict: str
    outputs: Sequence[Output]
    sentence: str = ""


def press(button: Literal["check", "prove"], terminal: Terminal, typed: list[str], exercise: Exercise | None) -> Answer:
    """Run the commands of a button. `typed` has the words of the field for the model and its options.

    A whole command, such as `precede list`, is taken as it is. Options of the user's own replace those of `exercise`.
    """
    if typed[:1] == ["precede"]:
        return _describe_output(terminal.run(typed[1:]))
    if not typed or typed[0].startswith("-"):
        typed = [next(iter(terminal.files)), *typed]
    if exercise is not None and len(typed) == 1 and typed[0].partition(":")[0] == exercise.file:
        run_exercise = _check_exercise if button == "check" else _prove_exercise
        return run_exercise(terminal, exercise, typed[0])
    if button == "prove":
        return _describe_output(terminal.run(["prove", *typed, "--open"]))
    answer = _describe_output(_check_in_time(terminal, typed))
    if exercise is not None and answer.kind == "good":
        return replace(answer, sentence=f"To solve the exercise, leave only {exercise.file} in the field above.")
    return answer


def _check_in_time(terminal: Terminal, typed: list[str]) -> Output:
    """Complete the smallest bound, and then deepen for a while: the usual four sends can take minutes in a browser."""
    options = " ".join(typed)
    if CHOOSES_SEARCH.search(options):
        return terminal.run(["check", *typed, "--open"])
    if "--time-limit" in options:
        return terminal.run(["check", *typed, "--sends", "auto", "--open"])
    smallest = terminal.run(["check", *typed, "--sends", str(SMALLEST_SENDS), "--open"])
    if smallest.code not in (HOLDS, INCOMPLETE):
        return smallest
    deepest = terminal.run(["check", *typed, "--sends", "auto", "--time-limit", str(DEEPENING_SECONDS), "--open"])
    reached = deepest.result.get("bounds", {}).get("sends", 0)
    is_too_slow = deepest.code in (HOLDS, INCOMPLETE) and reached <= SMALLEST_SENDS
    return smallest if is_too_slow else deepest


def _check_exercise(terminal: Terminal, exercise: Exercise, model: str) -> Answer:
    """Run the exercise's checks until one fails or warns, and then the samples beyond their bounds."""
    answer = _check_bounds(terminal, exercise, model)
    return answer if answer.kind != "good" else _find_size_limit(terminal, exercise, model) or answer


def _find_size_limit(terminal: Terminal, exercise: Exercise, model: str) -> Answer | None:
    """Return the answer for a model that fails in larger runs, or excludes them. Only an exercise forbids that."""
    options = [*exercise.proof, "--property", INTEGRITY.name, "--property", SEND_PROGRESS.name]
    output = terminal.run(["check", model, *options, "--sends", str(SMALLEST_SENDS), "--open"])
    if output.code != HOLDS:
        return _describe_output(output)
    beyond = output.result["beyond"]
    if beyond["declared"] or beyond["refused_processes"]:
        return Answer("open", "Not solved", [output], "An answer must work for any number of processes and messages.")
    return None


def _check_bounds(terminal: Terminal, exercise: Exercise, model: str) -> Answer:
    terminal.write_files(exercise.property_files)
    passed = []
    for options in exercise.checks:
        output = terminal.run(["check", model, *options, "--no-strict", "--open"])
        if output.code != HOLDS:
            return _describe_output(output)
        if output.result["sending"]["blocked"]:
            return Answer("open", "Not solved", [output], "The properties hold, but a sender can be blocked for ever.")
        if warnings := output.result["warnings"]:
            summary = warnings[0].partition(": ")[0]
            return Answer("open", "Not solved", [output], f"The properties hold, but with a warning: {summary}.")
        passed.append(output)
    properties = join_with_and(exercise.properties)
    return Answer("good", "Solved", passed, f"{properties} hold in all runs within these bounds.")


def _prove_exercise(terminal: Terminal, exercise: Exercise, model: str) -> Answer:
    # `prove` adds CausalOrder if the model claims it, and a model without `claims` of its own does.
    with replace_attribute(Model, "claims", tuple(exercise.properties)):
        proof = _describe_output(terminal.run(["prove", model, *exercise.proof, "--open"]))
    if proof.kind == "good" and (size := proof.outputs[0].result["size"]):
        return Answer("open", "Not solved", proof.outputs, f"The exercise is for any number of processes, not {size}.")
    if proof.kind != "good":
        return proof
    if exercise.property_files and (checked := _check_bounds(terminal, exercise, model)).kind != "good":
        return checked  # the proof says nothing of these properties
    return _find_size_limit(terminal, exercise, model) or proof


def _describe_output(output: Output) -> Answer:
    is_proof = output.result.get("format") in ("precede-theorem", "precede-sized-theorem")
    if is_proof and output.code == HOLDS:
        size = output.result["size"]
        return Answer("good", f"Proved for {size} processes" if size else "Proved", [output])
    sentence = describe_unproved(output.result) if is_proof else ""
    if output.code in VIOLATION_CODES:
        return Answer("bad", "Violated", [output], sentence)
    if is_proof:
        return Answer("open", "Not proved", [output], sentence)
    if output.code == INCOMPLETE:
        return Answer("open", "No verdict", [output])
    if output.code != HOLDS:
        return Answer("bad", "Error", [output], _name_python(output.text))
    if output.result.get("verdict") != Verdict.HOLDS:
        return Answer("", "Done", [output])
    if output.result.get("warnings"):
        return Answer("open", "Holds, with a warning", [output])
    return Answer("good", "Holds within the bound", [output])


def _name_python(error: str) -> str:
    """Return the sentence for an error that the newer Python of a terminal may not have."""
    if sys.version_info >= (3, 15) or not MAY_NEED_NEWER_PYTHON.search(" ".join(error.split())):
        return ""
    return (
        f"The playground runs Python 3.{sys.version_info[1]}. It lacks what is new in 3.15, such as `lazy import`, "
        "`frozendict` and unpacking in comprehensions."
    )


def describe_unproved(theorem: dict[str, Any]) -> str:
    """Say in one sentence what a proof attempt has and has not shown. `theorem` is the JSON of `precede prove`."""

    def list_names(verdict: Verdict) -> list[str]:
        return [name for name, result in theorem["properties"].items() if result["verdict"] == verdict]

    scope = f"exactly {size}" if (size := theorem.get("size")) else "any number of"
    if violated := list_names(Verdict.VIOLATED):
        return f"A run violates {join_with_and(violated)}, so no proof of this model exists."
    if (rule := theorem.get("rule")) and rule["proved"]:
        buffer = "departs from it in a run" if rule["difference"] else "is not proved"
        properties = join_with_and(rule["proved"]) + (f" for {scope} processes" if size else "")
        return f"The delivery rule is proved to keep {properties}, but the code for the buffer {buffer}."
    if size and not list_names(Verdict.OPEN):
        return f"All is proved for {scope} processes, but the class does not declare that number."
    if theorem["outside"]:
        line = theorem["outside"]["line"]
        reason = f"the prover cannot translate {f'line {line}' if line else 'this model'}"
    else:
        reason = "the attempt was stopped" if theorem["stopped"] else "the prover found no invariant that suffices"
    proved = list_names(Verdict.PROVED)
    shown = f"{_join_with_verb(proved)} proved for {scope} processes; " if proved else ""
    undecided = list_names(Verdict.OPEN) or ["the model"]
    return f"{shown}{_join_with_verb(undecided)} neither proved nor refuted, because {reason}."


def _join_with_verb(names: Sequence[str]) -> str:
    return f"{join_with_and(names)} {'is' if len(names) == 1 else 'are'}"
