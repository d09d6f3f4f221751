"""The labelled statements (such as d1) of a model, for the viewer: their text, and which of them each call executed.

The text comes from the Python source and from models/pseudocode.md. The model's coverage marks, an array of bytes, say
whether each statement ran, changed its variable, or waited.
"""

import ast
import re
from collections.abc import Callable, Mapping
from functools import cache
from importlib.resources import files
from importlib.util import decode_source
from pathlib import Path
from typing import Any, NamedTuple

from precede.checker.analyses.step_removal import find_labelled_steps
from precede.checker.core.identity import freeze_snapshot
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.protocols import is_crash_notice
from precede.checker.core.result import InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import StepTaken
from precede.checker.core.semantics.local_steps import LocalState
from precede.checker.imports.records import find_home
from precede.models import Model, Packet, Signal, State
from precede.models.catalog import CATALOG

_STATEMENT = re.compile(r"^  ([A-Za-z]+\(?\d+[a-z]?\)?) +(.*(?:\n {5,}.*)*)", re.MULTILINE)
"""A step in the pseudo-code: its label, and its text with any continuation lines."""


def statement_texts(model: Model) -> dict[int, str]:
    """Return the first line of each labelled statement by line number, or {} if there is no source."""
    file = getattr(find_home(type(model)), "__file__", None)
    try:
        source = decode_source(Path(file).read_bytes()) if file else ""
    except OSError:
        return {}
    owners = {node.name for node in ast.parse(source).body if isinstance(node, ast.ClassDef)}
    steps = find_labelled_steps(source, file or "", owners)
    return {statement.line: text for step in steps for statement, text in zip(step.statements, step.texts, strict=True)}


def find_pseudo_code(model: str) -> tuple[str, dict[str, str]]:
    """Return (owner, pseudo-code by label) for a built-in model. A variant uses its base model's."""
    names = {cls: name for name, cls in CATALOG.items()}
    for cls in CATALOG.get(model, Model).__mro__:
        if names.get(cls) in _load_pseudo_code():
            return names[cls], _load_pseudo_code()[names[cls]]
    return model, {}


@cache
def _load_pseudo_code() -> dict[str, dict[str, str]]:
    """Return the text of each step, by model and label. A section's heading names its models in backquotes."""
    text = files("precede.models").joinpath("pseudocode.md").read_text(encoding="utf-8")
    found = {}
    for section in text.split("\n## ")[1:]:
        heading, _, _ = section.partition(":")
        _, _, after_fence = section.partition("```text")
        code, _, _ = after_fence.partition("```")
        statements = {label: re.sub(r"\n +", "\n", words) for label, words in _STATEMENT.findall(code)}
        for model in re.findall(r"`([\w-]+)`", heading):
            found[model] = statements
    return found


Call = tuple[object, ...]
"""A cache key: the model's method and the canonical forms of its arguments."""


class ExecutedLabel(NamedTuple):
    """What the statements with one label did in a call."""

    label: str
    changed: bool | None = None  # whether one changed its variable; None if none assigns
    waited: bool = False  # whether one ended the call with the paper's wait
    lines: tuple[int, ...] = ()  # of those that ran


class TracedCalls(ModelCalls):
    """Model calls that report the statements executed; a call that was never made reports none.

    Results are memoised, which is safe because models are pure.
    """

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._results: dict[Call, Any] = {}
        self._marks_by_call: dict[Call, bytes] = {}
        self._labels_by_marks: dict[bytes, tuple[ExecutedLabel, ...]] = {}

    def ran_in_step(self, step: StepTaken, before: Mapping[int, LocalState]) -> tuple[ExecutedLabel, ...]:
        """Return the statements that a step executed. For a send, add those of any receipt in the same step."""
        event = step.event
        if isinstance(event, SendEvent):
            local = before[event.process]
            # The model numbers its messages from 1 again after a restart; `earlier` counts those before it.
            number = local.sent + 1 - local.earlier
            message = self.build_message(event.process, number, event.dests, local.earlier)
            statements = self._executed("send", local.state, message)
            for transit in step.transmitted:
                if transit.number in step.met:
                    statements += self.ran_in_receive(before[transit.packet.to].state, transit.packet)
            return statements
        if isinstance(event, ReceiveEvent) and step.taken is not None:
            return self.ran_in_receive(before[event.process].state, step.taken.packet)
        if isinstance(event, InternalEvent):
            state = before[event.process].state
            return self._executed("internal", state) + self._executed("optional", state)
        return ()

    def ran_in_receive(self, state: State, packet: Packet | Signal) -> tuple[ExecutedLabel, ...]:
        """Return the statements that ran when this packet was offered in this state."""
        if is_crash_notice(packet):
            return self._executed("peer_crashed", state, packet.sender)
        return self._executed("receive" if isinstance(packet, Packet) else "signal", state, packet)

    def _call(self, method: str, validate: Callable[..., Any], *arguments: Any) -> Any:
        if self.program:  # an external program has its own cache
            return super()._call(method, validate, *arguments)
        key = method, *map(freeze_snapshot, arguments)
        if key not in self._results:
            self._results[key] = super()._call(method, validate, *arguments)
            self._marks_by_call[key] = bytes(self._marks)
        return self._results[key]

    def _executed(self, method: str, *arguments: Any) -> tuple[ExecutedLabel, ...]:
        """Return the statements that a call ran, grouped by label, in the paper's order."""
        marks = self._marks_by_call.get((method, *map(freeze_snapshot, arguments)), b"")
        if marks not in self._labels_by_marks:
            self._labels_by_marks[marks] = self._decode_marks(marks)
        return self._labels_by_marks[marks]

    def _decode_marks(self, marks: bytes) -> tuple[ExecutedLabel, ...]:
        by_label: dict[str, ExecutedLabel] = {}
        statements = self.loaded.labels.statements if self.loaded.labels is not None else ()
        for statement in sorted(statements, key=lambda statement: statement.line):
            # A statement's `fired`, `changed` and `waited` are the positions of its coverage marks.
            if marks and marks[statement.fired]:
                old = by_label.get(statement.label, ExecutedLabel(statement.label))
                changed = old.changed if statement.changed is None else bool(marks[statement.changed] or old.changed)
                waited = old.waited or (statement.waited is not None and bool(marks[statement.waited]))
                by_label[statement.label] = ExecutedLabel(
                    statement.label, changed, waited, (*old.lines, statement.line)
                )
        return tuple(sorted(by_label.values(), key=lambda ran: _paper_order(ran.label, list(by_label))))


def _paper_order(label: str, labels: list[str]) -> tuple[int, int, int]:
    """Return a label's sort key: procedure in source order, then step number, then part in source order."""
    procedure, number = _split_label(label)
    procedures = [name for name, _ in map(_split_label, labels)]
    return procedures.index(procedure), number, labels.index(label)


def _split_label(label: str) -> tuple[str, int]:
    """Return the leading letters and number of a label: ("RCV", 4) for "RCV(4) loop 1"."""
    match = re.match(r"(?P<procedure>[A-Za-z]+)\(?(?P<number>\d+)", label)
    return (match["procedure"], int(match["number"])) if match else (label, 0)
