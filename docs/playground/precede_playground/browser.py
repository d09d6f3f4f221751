"""Answers the requests of the page. Importing this sets Pyodide's Python up like the installed command."""

import json
import shlex
import sys
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from precede.checker.core.loading.model_frames import calls_model
from precede.checker.imports.scope import run_module_code
from precede.checker.output.course.exercises import read_exercises
from precede.checker.support import answer_limit
from precede.checker.support.errors import USAGE
from precede.checker.support.hooks import notice_handlers
from precede.checker.support.signals import Callback, every_cpu_seconds
from .buttons import Answer, press
from .terminal import Output, Terminal, remove_diagram, replace_attribute

EXERCISES = {exercise.name: exercise for exercise in read_exercises()}


def answer_request(request_json: str, post: Callable[[str, str], object]) -> str:
    """Press a button, and return the `Answer` as JSON. The page of a counterexample replaces the diagram in its text.

    The request has the editor's `files` and the field's `line`. It may have the `button`, the name of an `exercise`,
    and the `columns` of the report. Meanwhile `post(kind, text)` gets each line of "progress", and each "finding".
    """
    global terminal
    request = json.loads(request_json)
    if request["files"] != terminal.files:
        terminal.close()
        terminal = Terminal(request["files"])
    terminal.columns = request.get("columns")
    terminal.show_progress, terminal.keep_finding = partial(post, "progress"), partial(post, "finding")
    try:
        typed = shlex.split(request["line"])
    except ValueError as error:
        answer = Answer("bad", "Error", [Output("", USAGE, f"precede: the command cannot be read: {error}\n")])
    else:
        answer = press(request.get("button", "check"), terminal, typed, EXERCISES.get(request.get("exercise")))
    reports = [{"command": each.command, "text": remove_diagram(each)} for each in answer.outputs]
    last = answer.outputs[-1]
    verdict = {"kind": answer.kind, "verdict": answer.verdict, "sentence": answer.sentence}
    return json.dumps(verdict | {"reports": reports, "code": last.code, "page": last.page})


def connect_timer(timer: object) -> None:
    """Let each answer limit set the `milliseconds` between the signals of the timer in python.js.

    After one endless call, the next ones get a short limit. At the usual pace, each would still take over a second.
    """

    @contextmanager
    def poll(interval: float, callback: Callback) -> Iterator[None]:
        with replace_attribute(timer, "milliseconds", interval * 1000), every_cpu_seconds(interval, callback):
            yield

    vars(answer_limit).update(every_cpu_seconds=poll)


terminal = Terminal({})
calls_model(run_module_code)  # the page has no Ctrl-C, so the answer limit covers the top level of a file too
sys.path.remove("")  # as for the installed command, a file such as random.py hides no module
sys.dont_write_bytecode = True
notice_handlers.append(lambda notice: print(notice, file=sys.stderr))
notice_handlers.append(lambda notice: terminal.show_progress(notice))  # the report appears only at the end
warnings.showwarning = lambda message, *_, **__: print(f"precede: {message}", file=sys.stderr)
