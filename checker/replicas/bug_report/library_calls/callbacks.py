"""Gives each recorded callback one body, in place of the list of its runs.

A callback that runs once, within the call that was given it, keeps the statements of that run: it is a transaction. Any
other is a *listener*. If later statements use what a listener has got, it collects that in a list:

    updates = []
    doc.observe(lambda event: updates.append(event.update))
    ...
    other.apply_update(updates[0])

A listener of a wrapper in JavaScript that uses only its parameters and the library is copied as it is.
"""

import re
import textwrap
from dataclasses import dataclass
from typing import NamedTuple

from .recording import Recording, Statement, UnsupportedRun, make_placeholder

_KEYWORDS = {"const", "let", "if", "else", "for", "in", "of", "return", "true", "false", "null", "undefined", "Object"}


@dataclass
class _Collector:
    """The list `items` that a listener fills from the phase `start` on. It has `count` items after the phase `end`."""

    items: Statement
    start: int
    end: int
    count: int = 0


class _Line(NamedTuple):
    """A statement in the body of a listener. Its `code` has a placeholder for each parameter."""

    kind: str
    code: str


class _Escape(NamedTuple):
    """A `statement` in the run of a listener with the index `run`, whose result is used outside the listener."""

    run: int
    statement: Statement


def resolve_callbacks(recording: Recording) -> None:
    """Replace the statements "invocation" and "event" of a recording. Raises UnsupportedRun."""
    collectors: dict[tuple[str, str], _Collector] = {}
    for function in [one for one in recording.statements if one.kind == "function" and not one.code]:
        runs = recording.list_children(function)
        if [run.kind for run in runs] == ["invocation"]:
            for one in recording.list_children(runs[0]):
                one.parent = function.id
        else:
            _Listener(recording, function, runs).resolve(collectors)
        recording.remove(runs)


def copy_closed_callbacks(recording: Recording) -> None:
    """Give each listener that needs nothing of its wrapper its own source."""
    for function in [one for one in recording.statements if one.kind == "function" and _is_closed(one.text)]:
        if [run.kind for run in recording.list_children(function)] == ["invocation"]:
            continue
        inner: dict[int, Statement] = {}
        for one in recording.statements:
            if one.parent == function.id or one.parent in inner:
                inner[one.id] = one
        if not any(id in inner for one in recording.statements if one.id not in inner for id in one.operands):
            head, newline, body = function.text.partition("\n")
            function.code = head + newline + textwrap.dedent(body)
            recording.remove(list(inner.values()))


def _is_closed(text: str) -> bool:
    """Return whether an arrow function has no free variable, except the capital letter that names the library."""
    code = re.sub(r'"[^"]*"|//.*|(?<!\.)\.\w+|\w+:', "", text)  # without strings, comments, members and keys
    if not (head := re.match(r"\(([\w, ]+)\) =>", code)):
        return False
    declared = {*head[1].split(", "), *re.findall(r"\b(?:const|let) (\w+)", code)}
    return {*re.findall(r"\b(?![A-Z]\b)[A-Za-z_]\w*", code)} <= declared | _KEYWORDS


class _Listener:
    """A callback `function` with its `runs`, which must all do the same."""

    def __init__(self, recording: Recording, function: Statement, runs: list[Statement]) -> None:
        self._recording, self._function, self._runs = recording, function, runs
        self._bodies = [recording.list_children(run) for run in runs]
        self._parameters = [one for body in self._bodies[:1] for one in body if one.kind == "parameter"]
        self._subscription = next((one for one in recording.statements if function.id in one.operands), function)

    def resolve(self, collectors: dict[tuple[str, str], _Collector]) -> None:
        """Give the function its body. `collectors` has those so far, by their subscription and collected code."""
        recording, function = self._recording, self._function
        # Each run may have `actions`, which become the body, and results that later code uses, which are `collected`.
        inner = {one.id: one for body in self._bodies for one in body}
        used = {id for one in recording.statements if one.id not in inner for id in one.operands}
        escapes = [_Escape(run, one) for run, body in enumerate(self._bodies) for one in body if one.id in used]
        collected = {self._generalize(one.reference, run) for run, one in escapes}
        actions = {self._list_actions(run, used) for run in range(len(self._bodies))}
        if len(collected) > 1 or len(actions) > 1:
            raise UnsupportedRun("a callback does different things each time")
        recording.remove(one for one in inner.values() if one.id not in used)
        lines = list(next(iter(actions), ()))
        if not lines and self._subscription.kind == "call":
            self._keep_subscribed()
        if collected:
            code = collected.pop()
            key = self._subscription.code.replace(function.reference, ""), code
            if lines or key not in collectors or not self._continues(collectors[key]):
                collectors[key] = self._create_collector()
                lines.append(_Line("call", recording.write_append(collectors[key].items, code)))
            self._collect(collectors[key], escapes)
        self._define(lines)

    def _list_actions(self, run: int, used: set[int]) -> tuple[_Line, ...]:
        """Return what a run does, apart from computing the results that are `used` outside the listener."""
        actions = (one for one in self._bodies[run] if self._is_action(one, used))
        return tuple(_Line(one.kind, self._generalize(one.code, run)) for one in actions)

    def _create_collector(self) -> _Collector:
        recording, phase = self._recording, self._function.phase
        items = recording.create("list", "[]", phase, name="updates")
        recording.statements.insert(sum(one.kind == "list" for one in recording.statements), items)
        return _Collector(items, start=phase, end=phase)

    def _collect(self, collector: _Collector, escapes: list[_Escape]) -> None:
        for run, statement in escapes:
            self._read_from(collector, run, statement)
        collector.count, collector.end = collector.count + len(self._runs), self._function.phase

    def _is_action(self, statement: Statement, used: set[int]) -> bool:
        """Return whether a statement of a run is there for its effect, and not for its result."""
        if statement.kind == "return":  # a number is what `push` happens to return
            return not statement.code.removeprefix("return ").isdigit() and not used.intersection(statement.operands)
        is_unused = not any(statement.id in one.operands for one in self._recording.statements)
        return statement.kind == "set" or (statement.kind == "call" and is_unused and statement.type != "bytes")

    def _generalize(self, code: str, number: int) -> str:
        """Return code of the run `number` as one expression, with a placeholder for each parameter."""
        body = self._bodies[number]
        code = self._recording.expand(code, {one.id for one in body if one.kind != "parameter"})
        for position, parameter in enumerate(one for one in body if one.kind == "parameter"):
            code = code.replace(parameter.reference, make_placeholder(position))
        return code

    def _define(self, lines: list[_Line]) -> None:
        """Insert the body of the function: the parameters of its first run, and these statements."""
        recording, function = self._recording, self._function
        names = ["update" if one.type == "bytes" else "event" for one in self._parameters]
        body = [recording.create("parameter", "", function.phase, function.id, name) for name in names]
        for kind, code in lines:
            for position in range(len(names)):
                code = code.replace(make_placeholder(position), body[position].reference)
            body.append(recording.create(kind, code, function.phase, function.id))
        position = recording.statements.index(function) + 1
        recording.statements[position:position] = body

    def _keep_subscribed(self) -> None:
        """Remove the calls that unsubscribe a listener without actions: it then merely collects needless items."""
        subscription = self._subscription
        ids = {self._function.id, subscription.id}
        users = [one for one in self._recording.statements if ids.intersection(one.operands) and one != subscription]
        # Without a run, only the later removal shows that this is a subscription, and not a call that the bug skips.
        is_listening = {run.kind for run in self._runs} == {"event"} if self._runs else bool(users)
        if is_listening and all(one.phase == subscription.phase for one in users):
            subscription.kind = "subscribe"
            self._recording.remove(users)

    def _list_steps(self, start: int, end: int) -> list[str]:
        """Return the kinds of the steps that the listening replica takes after the call phase `start`, up to `end`."""
        phases = self._recording.phases
        own = (one for one in phases[start + 1 : end + 1] if one.replica == phases[end].replica)
        return [one.kind for one in own if one.kind != "view"]

    def _continues(self, collector: _Collector) -> bool:
        """Return whether an equal listener of the replica's previous step can serve for this one too."""
        steps = self._list_steps(collector.end, self._function.phase)
        return self._subscription.kind == "subscribe" and steps == ["operation"]

    def _read_from(self, collector: _Collector, number: int, statement: Statement) -> None:
        """Turn a statement of the run `number` into one that takes its result from the list."""
        items, statement.parent, statement.name = collector.items.reference, 0, "update"
        if set(self._list_steps(collector.start, statement.phase)) <= {"operation"}:
            statement.kind, statement.code = "item", f"{items}[{collector.count + number}]"
            return
        # A repair may change how many events a receipt causes. So count from the end, right after the causing call.
        statements = self._recording.statements
        later = (one.id for one in statements[statements.index(statement) + 1 :] if one.parent == 0)
        end = next(later, len(self._recording.by_id))
        index = -sum(run.id < end for run in self._runs[number:])
        statement.kind = "get"
        statement.code = f"{items}.at({index})" if self._recording.is_javascript else f"{items}[{index}]"
