"""A counterexample of any TLA+ specification, and its file. Unlike a `Trace`, it has no Python model behind it.

A `TlaTrace` is a list of states, each with the TLA+ value of every variable, and the action of each step between them.
It is built from the output of TLC (`trace_from_output`), or from the states of another tool (`build_trace`). Its file
is JSON, with the values in TLA+ notation.
"""

import json
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain, islice, repeat, takewhile
from pathlib import Path
from typing import Any, NamedTuple

from precede.checker.core.trace import Trace
from precede.checker.core.trace.fields import JsonFields, TraceFormatError
from precede.checker.core.trace.file import MAX_FILE_BYTES, read_document
from precede.checker.core.trace.parser import parse_trace
from precede.checker.support import output_kinds
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.formats import TLA_TRACE
from precede.checker.support.hooks import html_renderers
from precede.checker.support.outputs import write_output
from precede.checker.support.progress import counted, format_bytes
from ..common.coverage import applied_operator, source_span
from ..common.output import TlcOutput
from ..common.values import TlaParseError, Value, format_value, is_same, parse_value, parse_variable
from .findings import CONDITIONS, MAX_REASON, Finding, parse_findings

MAX_STEPS = 65_536
"""TLC itself takes no longer runs."""
MAX_CELLS = 10_000_000
"""The most values in a trace: its states times its variables."""
MAX_TEXT = 2000
MAX_SOURCE_LINES = 20_000
KINDS = ("invariant", "deadlock", "assertion", "step", "liveness", "postcondition", "assumption", "error")
SPAN = re.compile(
    r"line (?P<line>\d{1,9}), col (?P<column>\d{1,9}) to line (\d{1,9}), col (\d{1,9}) of module (?P<module>\w+)"
)
STACK_ENTRY = re.compile(r"Line (\d{1,9}), column (\d{1,9}) to line \d+, column \d+ in (\w+)")

State = Mapping[str, Value]
Locate = Callable[[str, int], str]
"""Returns the place in the user's files for a module and a line."""


class Action(NamedTuple):
    """The name of a step's action, with its arguments if TLC gave them, and its place as file:line. Both may be ""."""

    name: str = ""
    location: str = ""


class Member(NamedTuple):
    """A `value` in the set, bag or sequence that the indices and fields `keys` select in a `variable`."""

    variable: str
    keys: tuple[Value, ...]
    value: Value


class StepDetails(NamedTuple):
    """What is known of a step beyond its states.

    `actions` has an entry for each action that can have taken it: the definitions that lead to it, the outermost first.
    `arguments` are the parameters and their values. `needed` are the messages without which the step is impossible,
    or None if that is unknown. `cleared` are those that it takes out of a sequence as its only member, without needing
    them.
    """

    actions: tuple[tuple[str, ...], ...] = ()
    arguments: tuple[tuple[str, Value], ...] = ()
    needed: tuple[Member, ...] | None = None
    cleared: tuple[Member, ...] = ()

    @property
    def names_action(self) -> bool:
        """Whether they say which action took the step. If not, only TLC's label does."""
        return bool(self.actions or self.arguments)

    def as_json(self) -> dict[str, Any]:
        """Return the fields of a step in the trace file."""
        return {
            "actions": [" ".join(names) for names in self.actions],
            "arguments": format_value(self.arguments),
            "needed": None if self.needed is None else format_value(self.needed),
            **({"cleared": format_value(self.cleared)} if self.cleared else {}),
        }


class Failure(NamedTuple):
    """What TLC found. `kind` is one of `KINDS`; "step" is an action property or the initial predicate of a property.

    `name` is the violated formula, or the message of an assertion or error. `name` and `location` may be "".
    """

    kind: str
    name: str = ""
    location: str = ""

    @property
    def title(self) -> str:
        """A few words for the verdict: "invariant TypeOK", "deadlock"."""
        if self.kind in ("deadlock", "assertion", "assumption", "error"):
            return self.kind
        noun = {"step": "property", "liveness": "temporal property"}.get(self.kind, self.kind)
        if self.kind == "liveness" and " and " in re.sub('".*?"', "", self.name):  # TLC lists all that its run violates
            noun = "temporal properties"
        return f"{noun} {self.name}" if self.name else f"{'an' if noun == 'invariant' else 'a'} {noun}"


class MessageHints(NamedTuple):
    """Where the messages are: the `variable` ("none": nowhere), and their `sender` and `receiver`. None: guess."""

    variable: str | None = None
    sender: str | None = None
    receiver: str | None = None


NO_HINTS = MessageHints()


@dataclass(frozen=True, repr=False)
class TlaTrace:
    """A run of a TLA+ specification: `states`, the initial one first, and the action of each step between them.

    If `loop` is given, the steps after that many repeat for ever, and the last state equals `states[loop]`. If no step
    follows the first `loop`, the run stutters in its last state. `source` names the tool that found the run.
    `details` has an entry for some steps, which count from 1. `why` says why the run is a violation, and
    `reason` says so in a few lines. `sources` has the lines of the files that the run cites, by their names, and
    `executed` the places, as file:line, that ran in some steps. `processes` are those of a PlusCal algorithm.
    `action_variables` has, for the names of some actions, the variables that their definitions read or change.
    `conditions` has those that some steps passed, with their values, and `assignments` their conjuncts that gave
    values to variables. `lacks_end` says that the violation is not in the last state, as TLC may print too few.
    If `deepest_states` is not 0, the run is no counterexample, but a longest one of the search, which found so many
    states at that depth.
    """

    module: str
    source: str
    states: tuple[State, ...]
    actions: tuple[Action, ...]
    failure: Failure | None = None
    loop: int | None = None
    hints: MessageHints = NO_HINTS
    details: Mapping[int, StepDetails] = field(default_factory=dict)
    why: tuple[Finding, ...] = ()
    action_variables: Mapping[str, list[str]] = field(default_factory=dict)
    reason: tuple[Finding, ...] = ()
    sources: Mapping[str, list[str]] = field(default_factory=dict)
    executed: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    processes: tuple[str, ...] = ()
    conditions: Mapping[int, tuple[Finding, ...]] = field(default_factory=dict)
    lacks_end: bool = False
    assignments: Mapping[int, tuple[Finding, ...]] = field(default_factory=dict)
    deepest_states: int = 0
    example: str = ""
    """The state predicate of `--possible` that is true in the last state. Such a run has no `failure`."""

    @property
    def brief(self) -> Sequence[Finding]:
        """The `reason` without the conditions of its steps; for an older file, which has none, the start of `why`."""
        lines = self.reason or self.why[:MAX_REASON]
        return tuple(takewhile(lambda one: not one.outcome.startswith(CONDITIONS), lines))

    @property
    def has_longer_explanation(self) -> bool:
        """Whether `why` says something that `brief` does not."""
        return not {one.text for one in self.why} <= {one.text for one in self.brief}

    @property
    def origin(self) -> str:
        """The length of the run, its module and its source, without the placeholder that some TLCs have for a date."""
        source = re.sub(r"TLC2 Version (\S+) of Day Month 20\?\?", r"TLC \1", self.source)
        return f"{counted(len(self.actions), 'step')} of {self.module}, found by {source}"

    @property
    def stutters(self) -> bool:
        """Whether the run stays in its last state for ever."""
        return self.loop == len(self.actions)

    @property
    def fails_in_last_step(self) -> bool:
        """Whether the last step is the one to mark. A failing assertion or evaluation may belong to the next."""
        if self.failure is None or self.loop is not None or self.lacks_end or self.deepest_states:
            return False
        return self.failure.kind not in ("assertion", "error")

    @property
    def explanation(self) -> str:
        """One sentence that says what goes wrong; "" if nothing is recorded."""
        steps = len(self.actions)
        when = f"after step {steps}" if steps else "in the initial state"
        kind, name, location = self.failure or ("", "", "")
        place = f" at {location}" if location else ""
        if self.example:
            return f"{self.example} is true {when}"
        if self.deepest_states:
            return f"the longest runs that TLC found have {counted(steps, 'step')}"
        if self.lacks_end:
            return f"{name or 'the invariant'} is false in a state that seems to be missing from TLC's run"
        if self.loop is not None:
            repeat = f"steps {self.loop + 1} to {steps} repeat" if self.loop + 1 < steps else f"step {steps} repeats"
            return f"the run stops {when} and stutters for ever" if self.stutters else f"{repeat} for ever"
        last_step = f"step {steps}" if steps else "the initial state"
        is_informative = bool(name) and not name.startswith('"Failure of assertion at line')  # as PlusCal writes it
        return {
            "invariant": f"{name or 'the invariant'} is false {when}",
            "deadlock": f"no action is enabled {when}",
            "assertion": f"the assertion{place} fails {when}" + (f": {name}" * is_informative),
            "step": f"{name or 'the property'} does not allow {last_step}",
            "error": f"TLC cannot evaluate the specification {when}",
        }.get(kind, "")

    def list_arguments(self, step: int) -> tuple[tuple[str, Value], ...]:
        """Return the parameters and values of a step's action. A label of TLC has only values, whose names are ""."""
        if step in self.details and self.details[step].names_action:
            return self.details[step].arguments
        values = self.list_argument_values(step)
        return (("", values[0]),) if len(values) == 1 else ()  # of several, any may be the actor

    def list_argument_values(self, step: int) -> tuple[Value, ...]:
        """Return the values of all arguments of a step's action, even if only its label has them."""
        if step in self.details and self.details[step].names_action:
            return tuple(value for _, value in self.details[step].arguments)
        text = self.actions[step - 1].name.partition("(")[2].removesuffix(")")
        try:
            return tuple(parse_value(f"<<{text}>>"))
        except TlaParseError:
            return ()

    def with_hints(self, hints: MessageHints) -> TlaTrace:
        """Return the trace with the given hints in place of its own."""
        return replace(self, hints=MessageHints(*(new or old for new, old in zip(hints, self.hints, strict=True))))

    def as_json(self) -> dict[str, Any]:
        """Return the document of the trace file. A step holds only the variables that it changed."""
        steps: list[dict[str, Any]] = [
            {
                "action": action.name,
                "location": action.location,
                "changed": {name: format_value(after[name]) for name in changed_variables(before, after)},
            }
            for action, before, after in zip(self.actions, self.states, self.states[1:], strict=False)
        ]
        for number, details in self.details.items():
            steps[number - 1]["details"] = details.as_json()
        for number, places in self.executed.items():
            steps[number - 1]["executed"] = list(places)
        for name, by_step in (("conditions", self.conditions), ("assignments", self.assignments)):
            for number, findings in by_step.items():
                steps[number - 1][name] = [finding._asdict() for finding in findings]
        optional: dict[str, Any] = {
            "why": [finding._asdict() for finding in self.why],
            "reason": [finding._asdict() for finding in self.reason],
            "sources": dict(self.sources),
            "processes": list(self.processes),
            "action_variables": dict(self.action_variables),
            "lacks_end": self.lacks_end,
            "deepest_states": self.deepest_states,
            "example": self.example,
        }
        document = TLA_TRACE.document(
            module=self.module,
            source=self.source,
            violation=self.failure and self.failure._asdict(),
            loop=self.loop,
            messages=self.hints._asdict(),
            initial={name: format_value(value) for name, value in self.states[0].items()},
            steps=steps,
        )
        return document | {name: value for name, value in optional.items() if value}

    def write(self, path: str | Path) -> None:
        """Write the trace file. Raises EnvironmentProblem, also for a file that would be too large to read again."""
        text = json.dumps(self.as_json(), indent=1) + "\n"
        if len(text) > MAX_FILE_BYTES:
            raise EnvironmentProblem(f"{path}: the trace is larger than {format_bytes(MAX_FILE_BYTES)}, the limit")
        write_output(path, text, output_kinds.TRACE)

    def __repr__(self) -> str:
        return f"<TlaTrace of {self.module}, {len(self.actions)} steps: {self.explanation}>"

    def _repr_html_(self) -> str:
        return html_renderers[-1](self)


def changed_variables(before: State, after: State) -> list[str]:
    """Return the variables of `after` that differ in `before`."""
    return [name for name, new in after.items() if not is_same(before.get(name), new)]


def build_trace(
    module: str,
    source: str,
    states: Sequence[State],
    actions: Sequence[Action],
    failure: Failure | None = None,
    back_to: int | None = None,
    stutters: bool = False,
) -> TlaTrace:
    """Return the trace through `states`, closing a lasso with a step to the state with index `back_to`.

    A variable that a state omits keeps its value, as with TLC's -difftrace. Raises EnvironmentProblem past the limits.
    """
    variables = {name for state in states for name in state}
    if len(states) > MAX_STEPS or len(states) * len(variables) > MAX_CELLS:
        raise EnvironmentProblem(f"a trace has at most {MAX_STEPS:,} states, and {MAX_CELLS:,} values of variables")
    whole: list[State] = [dict(sorted(states[0].items()))]
    for state in states[1:]:
        whole.append({**whole[-1], **state})
    if back_to is not None:
        whole.append(whole[back_to])
    padded = islice(chain(actions, repeat(Action())), len(whole) - 1)  # some formats name no actions
    clipped = tuple(Action(name[:MAX_TEXT], location[:MAX_TEXT]) for name, location in padded)
    failure = failure and Failure(*(text[:MAX_TEXT] for text in failure))
    loop = len(whole) - 1 if stutters and back_to is None else back_to
    return TlaTrace(module[:MAX_TEXT], source[:MAX_TEXT], tuple(whole), clipped, failure, loop)


def locate_error(output: TlcOutput, locate: Locate, is_own: Callable[[str], bool] = bool) -> str:
    """Return the place of the innermost expression of TLC's call stack, preferring the user's modules; or ""."""
    calls = STACK_ENTRY.findall(output.call_stack)
    if not calls:
        return ""
    own_calls = [(line, column, module) for line, column, module in calls if is_own(module)]
    line, _, module = (own_calls or calls)[-1]
    return locate(module, int(line))


def trace_from_output(
    output: TlcOutput, module: str, failure: Failure | None = None, locate: Locate = "{}.tla:{}".format
) -> TlaTrace:
    """Return TLC's counterexample, which must have a state. `failure` replaces what the output says went wrong."""
    if failure is None and output.kind is not None:
        failure = Failure(output.kind, output.violated or "", locate_error(output, locate))
    elif failure is None and output.errors:
        failure = Failure("error", output.errors[0], locate_error(output, locate))
    known = {label: _parse_action(label, output.read_source, locate) for label in set(output.actions)}
    actions = [known[label] for label in output.actions[1:]]
    back_to = None if output.back_to is None else output.back_to - 1
    return build_trace(module, output.version or "TLC", output.trace, actions, failure, back_to, output.stutters)


def _parse_action(label: str, read_source: Callable[[str], str], locate: Locate) -> Action:
    r"""Parse a label such as <Send(1) line 5, col 3 to line 7, col 9 of module M>.

    TLC calls a disjunct such as `\E m \in net : Read(m)` after the enclosing Next; the source gives the name Read.
    """
    span = SPAN.search(label)
    if span is None:
        return Action(label.removeprefix("<").removesuffix(">"))
    name = label[: span.start()].removeprefix("<").strip()
    body = source_span(read_source(span["module"]).split("\n"), *map(int, span.groups()[:4]))
    inner = applied_operator(body) if "\\E" in body else None
    return Action(inner or name, locate(span["module"], int(span["line"])))


def read_any_trace(path: str | Path) -> Trace | TlaTrace:
    """Read the trace of a model or of a TLA+ specification. Raises EnvironmentProblem for anything else."""
    document = read_document(path)
    try:
        is_tla = isinstance(document, dict) and document.get("format") == TLA_TRACE.name
        return _parse_document(JsonFields(document, "")) if is_tla else parse_trace(document)
    except (TraceFormatError, TlaParseError) as error:
        raise EnvironmentProblem(f"{path}: {error}") from None


@explain_arguments
def read_tla_trace(path: str | Path) -> TlaTrace:
    """Read a trace of a TLA+ specification. Raises UsageError for that of a model, and else EnvironmentProblem."""
    trace = read_any_trace(path)
    if not isinstance(trace, TlaTrace):
        raise UsageError(f"{path} is the trace of a model: read it with read_trace")
    return trace


def _parse_document(top: JsonFields) -> TlaTrace:
    if (version := top.integer("version", 1, 2**31)) > TLA_TRACE.version:
        raise TraceFormatError(f"trace version {version} is newer than this precede reads; install a newer one")
    steps = top.objects("steps", MAX_STEPS - 1)
    states = [_parse_state(fields) for fields in (top.object("initial"), *(step.object("changed") for step in steps))]
    actions = [Action(step.string("action"), step.string("location")) for step in steps]
    failure = None
    if violation := top.optional_object("violation"):
        failure = Failure(*map(violation.string, Failure._fields))
        if failure.kind not in KINDS:
            raise TraceFormatError(f"violation.kind: must be one of {', '.join(KINDS)}")
    messages = top.object("messages")
    hints = MessageHints(*(messages.string(name) if messages.value(name) else None for name in MessageHints._fields))
    trace = build_trace(top.string("module"), top.string("source"), states, actions, failure)
    loop = top.optional_integer("loop", 0, len(steps))
    if loop is not None and changed_variables(trace.states[loop], trace.states[-1]):
        raise TraceFormatError("loop: the last state must be the one in which the loop begins")
    details = {n: _parse_details(one.object("details")) for n, one in enumerate(steps, 1) if "details" in one.names()}
    if "action_variables" in top.names():
        used = top.object("action_variables")
        trace = replace(trace, action_variables={name: used.strings(name, MAX_CELLS) for name in used.names()})
    if "sources" in top.names():
        files = top.object("sources")
        trace = replace(trace, sources={name: files.strings(name, MAX_SOURCE_LINES) for name in files.names()})
    if "processes" in top.names():
        trace = replace(trace, processes=tuple(top.strings("processes", MAX_CELLS)))
    known = ((number, one) for number, one in enumerate(steps, 1) if "executed" in one.names())
    executed = {number: tuple(one.strings("executed", MAX_CELLS)) for number, one in known}
    conditions, assignments = (_parse_step_findings(steps, name) for name in ("conditions", "assignments"))
    trace = replace(trace, conditions=conditions, assignments=assignments)
    if "deepest_states" in top.names():
        trace = replace(trace, deepest_states=top.integer("deepest_states", 1, 2**31))
    if "example" in top.names():
        trace = replace(trace, example=top.string("example"))
    if "lacks_end" in top.names():
        trace = replace(trace, lacks_end=top.boolean("lacks_end"))
    why, reason = (parse_findings(top, name, len(steps)) for name in ("why", "reason"))
    return replace(trace, loop=loop, hints=hints, details=details, why=why, reason=reason, executed=executed)


def _parse_step_findings(steps: Sequence[JsonFields], name: str) -> dict[int, tuple[Finding, ...]]:
    by_step = {number: parse_findings(step, name, len(steps)) for number, step in enumerate(steps, 1)}
    return {number: findings for number, findings in by_step.items() if findings}


def _parse_details(fields: JsonFields) -> StepDetails:
    actions, arguments = fields.value("actions"), parse_value(fields.string("arguments"))
    is_known = fields.value("needed") is not None
    needed = parse_value(fields.string("needed")) if is_known else ()
    cleared = parse_value(fields.string("cleared")) if "cleared" in fields.names() else ()
    has_members = all(_has_rows(rows, (str, tuple, object)) for rows in (needed, cleared))
    has_actions = isinstance(actions, list) and all(isinstance(names, str) for names in actions)
    if not has_actions or not _has_rows(arguments, (str, object)) or not has_members:
        raise TraceFormatError(f"{fields.where}: must have a list of actions, and tuples of arguments and messages")
    members = tuple(Member(*row) for row in needed) if is_known else None
    paths = tuple(tuple(names.split()) for names in actions)
    return StepDetails(paths, arguments, members, tuple(Member(*row) for row in cleared))


def _has_rows(value: Value, types: tuple[type, ...]) -> bool:
    """Return whether a value is a sequence of tuples whose parts have these types."""
    return isinstance(value, tuple) and all(
        isinstance(row, tuple) and len(row) == len(types) and all(map(isinstance, row, types)) for row in value
    )


def _parse_state(fields: JsonFields) -> State:
    texts = {name: fields.value(name) for name in fields.names()}
    if not all(isinstance(text, str) for text in texts.values()):
        raise TraceFormatError(f"{fields.where}: each value must be a string in TLA+ notation")
    return {name: parse_variable(text) for name, text in texts.items()}
