"""The parts of an exported test that do not depend on its language: the calls, the conclusion and the header."""

import json
import os
import re
import sys
import textwrap
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from enum import Enum, auto
from math import inf
from pathlib import Path
from typing import Any, Literal, NamedTuple

from precede.checker.core.external import NO_FAILURE
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.values import printable
from precede.checker.support.errors import UsageError
from precede.checker.support.subprocesses import CompletedProcess, run_process
from precede.checker.support.version import TOOL
from ..execution import Move, list_moves
from ..invariants import STABLE_RELOAD
from ..script_export import to_comment_text

_METHOD_NAME = re.compile(r"[A-Za-z_$][\w$]*", re.ASCII)
TEST_SECONDS = 60


class Detail(Enum):
    """How much a version of a test keeps. A shorter version is a guess, which `verification` confirms by running it."""

    PLAIN = auto()
    """As SHORT, with plain calls and an assertion in place of the harness."""
    SHORT = auto()
    """As FULL, without the definitions that the steps do not name."""
    FULL = auto()
    """Each step runs in a harness that gives its replica the clock and the random numbers that it had in the check."""
    RECORDED = auto()
    """As FULL, with calls of the recorder of `library_calls`. This version is only run, and never exported."""

    @property
    def is_complete(self) -> bool:
        """Whether the test has all of the class's file and of the harness."""
        return self in (Detail.FULL, Detail.RECORDED)


class BugTest(NamedTuple):
    """The `text` of a test in a `language`: "python" or "javascript". `libraries` are names with their versions.

    `has_library` says that the class loads any module that does not come with its language.
    """

    text: str
    language: str
    libraries: tuple[str, ...] = ()
    has_library: bool = False
    interpreter: str | None = None  # that of the checked program; None: `node`, or precede's own Python

    def run(self, folder: Path, *words: str, **variables: str) -> CompletedProcess[bytes]:
        """Run the test in `folder`, with further variables in its environment. Raises TimeoutExpired and OSError.

        The interpreter gets `words` as its arguments, and the test on its standard input.
        """
        default = "node" if self.language == "javascript" else sys.executable
        command = [self.interpreter or default, *(words or ["-"])]
        environment = {**os.environ, "PYTHONHASHSEED": "0", **variables}
        return run_process(command, TEST_SECONDS, self.text.encode(), cwd=folder, env=environment)


class View(NamedTuple):
    """A view that a test puts into a `variable`: at the end, or before the last step if it `is_earlier`.

    `recorded` is the view in the trace, as JSON.
    """

    variable: str
    replica: int
    recorded: str
    is_earlier: bool = False


class Conclusion(NamedTuple):
    """How a test recognises its bug, and the sentence `bug` with which it then says so.

    The `kind` is "failure" if a step must raise an exception, "difference" if the two `views` must differ, and
    "recorded" if all `views` must be those of the trace.
    """

    kind: Literal["failure", "difference", "recorded"]
    views: tuple[View, ...] = ()
    bug: str = ""

    def insert_views(self, steps: Sequence[str], last: Sequence[str], define: Callable[[View], str]) -> list[str]:
        """Return the statements `steps`, then those of the `last` step, with the definitions of the views."""
        earlier = [define(view) for view in self.views if view.is_earlier]
        return [*steps, *earlier, *last, *(define(view) for view in self.views if not view.is_earlier)]


class Call(NamedTuple):
    """A step. Its update goes into the variable `result`, if any; a receipt takes that in the variable `update`.

    If that update `is_shared` with other receipts, each needs a copy, since a replica may keep or change it.
    """

    move: Move
    result: str = ""
    update: str = ""
    is_shared: bool = False

    def write_picks(self) -> str:
        """Return the code for the argument `pick` of an operation, which is the same in both languages."""
        return f"picks({', '.join(map(str, self.move.choices))})" if any(self.move.choices) else "picks()"


def has_sync(trace: Trace) -> bool:
    """Return whether the replica has declared a sync protocol, in its answer to `init`. Raises UsageError."""
    return bool(next(iter(list_answers(trace, 1)), {}).get("sync"))


def write_probe(expressions: Sequence[str], is_javascript: bool) -> str:
    """Return a statement that prints these values for `read_probe`. It handles only the types of JSON, and sets."""
    listed = ", ".join(expressions)
    if is_javascript:
        convert = (
            "(_, one) => (one instanceof Set ? [...one].sort() : one instanceof Map ? Object.fromEntries(one) : one)"
        )
        return f'console.log("views:", JSON.stringify([{listed}], {convert}));'
    return f'import json; print("views:", json.dumps([{listed}], default=lambda one: sorted(set() | one)))'


def read_probe(output: bytes) -> list[Any] | None:
    """Return the values that a test has printed before its last statement; None if it has not come so far."""
    with suppress(ValueError, TypeError, RecursionError):
        (line,) = re.findall(rb"^views: (.*)", output, re.MULTILINE)
        return list(json.loads(line))
    return None


def list_answers(trace: Trace, me: int | None = None, last_step: float = inf) -> list[dict[str, Any]]:
    """Return the answers of the replica `me`, or else of all, from `init` up to `last_step`. Raises UsageError."""
    exchanges = trace.program.exchanges if trace.program else ()
    try:
        return [{**json.loads(one.answer)} for one in exchanges if me in (None, one.process) and one.step <= last_step]
    except ValueError, TypeError, RecursionError:
        raise UsageError("the trace lacks the answers of the replicas: use the original trace") from None


def read_last_answer(trace: Trace, me: int, last_step: float = inf) -> dict[str, Any]:
    """Return the last of `list_answers`; {} if there is none. Raises UsageError."""
    return next(reversed(list_answers(trace, me, last_step)), {})


def list_calls(trace: Trace) -> list[Call]:
    """Return the steps that the test makes. Only a sync protocol has faults among them. Raises UsageError."""
    calls = list(_read_calls(trace))
    receipts = Counter(call.update for call in calls if call.update)
    return [call._replace(is_shared=receipts[call.update] > 1) for call in calls]


def _read_calls(trace: Trace) -> Iterator[Call]:
    is_sync = has_sync(trace)
    # An update needs a variable only if some step takes one of its packets.
    taken = {step.taken for step in trace.steps}
    variables: dict[int | None, str] = {}  # by the number of the packet
    for number, (step, move) in enumerate(list_moves(trace), 1):
        if move.kind == "operation" and not _METHOD_NAME.fullmatch(str(move.what)):
            raise UsageError(f"step {number} of the trace names no method: {printable(str(move.what))[:60]!r}")
        if is_sync:
            yield Call(move)
        elif move.kind in ("duplicate", "lose"):
            variables |= {packet.number: variables.get(step.taken, "") for packet in step.packets}
        else:
            result = f"update{number}" if any(packet.number in taken for packet in step.packets) else ""
            variables |= {packet.number: result for packet in step.packets}
            yield Call(move, result, variables.get(step.taken, ""))


def plan_conclusion(trace: Trace) -> Conclusion:
    """Return how the test of this trace recognises its bug. Raises UsageError."""

    def read_view(me: int, is_earlier: bool = False) -> View:
        answer = read_last_answer(trace, me, max(len(trace.steps) - 1, 0) if is_earlier else inf)
        recorded = json.dumps(answer.get("view"), sort_keys=True)
        return View("before" if is_earlier else f"view{me}", me, recorded, is_earlier)

    violation = trace.violation
    if len(trace.compared) == 2:
        one, other = trace.compared
        bug = f"the views of replicas {one} and {other} differ"
        return Conclusion("difference", (read_view(one), read_view(other)), bug)
    if violation is None or violation.property == NO_FAILURE:
        return Conclusion("failure")
    last = trace.steps[-1].processes[0] if trace.steps else 1
    before = read_view(last, is_earlier=True)
    if violation.property == STABLE_RELOAD:
        return Conclusion("difference", (before, read_view(last)), f"a reload has changed the view of replica {last}")
    views = [read_view(me) for me in range(1, trace.bounds.processes + 1) if violation.process in (me, None)]
    if trace.is_about_last_step:
        views.insert(0, before)
    return Conclusion("recorded", tuple(views), f"these views violate {violation.property}")


def list_used_replicas(trace: Trace) -> list[int]:
    """Return the replicas that take a step, or whose view the test reads; at least one. Raises UsageError."""
    acting = {call.move.replica for call in list_calls(trace)}
    return sorted(acting | {view.replica for view in plan_conclusion(trace).views}) or [1]


def write_header(trace: Trace, libraries: Sequence[str], marker: str, command: str) -> str:
    """Return the comment at the top of a test. `marker` starts a line of comment."""
    violation = trace.violation
    summary = f"{trace.property_label} is violated: {violation.explanation}" if violation else "A run of replicas."
    found = f"Found by {TOOL}" + (f" in {', '.join(libraries)}" if libraries else "")
    usage = f"`{command} FILE` exits with 1 while the bug remains, else with 0."
    if violation and plan_conclusion(trace).kind == "recorded":
        usage = (
            f"`{command} FILE` exits with 1 while the views are those that violated {violation.property}. "
            "With other views it exits with 0, even if they violate it too."
        )
    paragraphs = map(to_comment_text, (summary, f"{found}. {usage}"))
    lines = (line for text in paragraphs for line in textwrap.wrap(text, 116, break_on_hyphens=False))
    return "".join(f"{marker} {line}\n" for line in lines)
