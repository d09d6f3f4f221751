"""Build the JSON document that holds everything the viewer shows about one run. app/run.js reads it.

States, packets and step records (see `records`) are stored once in `values` and referenced by index. Steps and packets
are numbered from 1, as in a trace.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from ..diagram.style import ringed
from ..event_text import name, name_or_signal
from ..trace.data import Trace
from ..trace.text import heading
from .building import embedded
from .executing import Execution, GivenModel, NotExecuted, execute
from .histories import Item, ordered_so_far
from .neighbourhood import neighbourhood
from .records import Pool, violation_record
from .statements import pseudo_code
from .telling import chosen_readings, meaning_of, with_names

Document = dict[str, Any]
AHEAD = 40_000
SIZE = 830_000
"""The data size that keeps a page, with its script and style, below one megabyte."""


def document_of(
    trace: Trace, called: str = "", model: GivenModel = None, ahead: int = AHEAD, size: int = SIZE
) -> Document:
    """Return the document for a trace. `called` is its display name; `model` is needed unless it is built in.

    Up to `ahead` nearby states are added for the viewer to branch into, while the document stays within about `size`
    bytes. If no model can replay the trace, the document holds only the recorded data.
    """
    pool = Pool()
    told = execute(trace, model, pool)
    if isinstance(told, NotExecuted):
        pool = Pool()
        return _described(trace, called, pool) | _recorded(trace, pool) | {"notExecuted": told.reason}
    trace = _pinpointed(trace, told)
    document = _described(trace, called, pool) | _executed(trace, told, pool)
    if trace.violation is not None:
        document["violation"]["reasons"] = [with_names(trace, reason) for reason in _wrong_items(trace, told)]
    if ahead and (trace.program is None or model is not None):  # a recorded program cannot take other steps
        document["graph"] = neighbourhood(trace, told, ahead, size - len(embedded(document)))
    return document


def _described(trace: Trace, called: str, pool: Pool) -> Document:
    """Return the fields that do not depend on replaying the trace."""
    violation = None
    if trace.violation is not None:
        ring = _ring(trace)
        where = {"ring": ring, "step": ring[0] if ring else trace.violated_after, "reasons": []}
        violation = violation_record(trace.violation.property, trace.violation) | where
    states = [*trace.initial, *(new.state for step in trace.steps for new in step.states)]
    return {
        "called": called or trace.title or trace.model,
        "title": trace.title,
        "about": heading(replace(trace, violation=None)),
        "isOfProgram": trace.program is not None,
        "isOfLog": trace.is_of_log,
        "chosen": [[one.id, one.question, one.answer] for one in chosen_readings(trace)],
        "processes": trace.bounds.processes,
        "names": {
            "processes": trace.names.processes,
            "messages": {name(message): own for message, own in trace.names.messages.items()},
        },
        "isFifo": trace.bounds.channel.startswith("fifo"),
        "loop": trace.loop,
        "violation": violation,
        "hasStates": any(state is not None for state in states),
        "initial": [pool.index(state) for state in trace.initial],
        "values": pool.all,
    }


def _recorded(trace: Trace, pool: Pool) -> Document:
    """Return the steps from the trace alone. Only causal order can be evaluated without a model."""
    violated = [trace.violation.property] if trace.violation else []
    ordered = ordered_so_far(trace) if violated == ["CausalOrder"] else []
    packets = {packet.number: pool.packet(packet) for step in trace.steps for packet in step.packets}
    states = [
        {"truths": [ordered[i] if ordered else None], "others": [], "items": {}} for i in range(len(trace.steps) + 1)
    ]
    steps = [
        {
            "move": pool.move(step, packets.get(step.taken or 0)),
            "pending": pool.pending([pool.wait(packets[waiting.packet]) for waiting in step.waiting], step.held),
            "taken": step.taken,
            **state,
        }
        for step, state in zip(trace.steps, states[1:], strict=True)
    ]
    properties = [{"name": p, "meaning": meaning_of(p, trace.model)} for p in violated]
    return {"atStart": states[0], "steps": steps, "properties": properties, "packetItems": {}, "pseudoCode": {}}


def _executed(trace: Trace, told: Execution, pool: Pool) -> Document:
    """Return the steps with the details that replaying the model adds."""

    def indices(items: tuple[Item, ...]) -> list[int]:
        return [pool.index([name(i.message), i.at, i.status, trace.names.reworded(i.why)]) for i in items]

    states: list[Document] = [
        {"truths": list(truths.values()), "others": [pool.index(with_names(trace, o)) for o in others], "items": {}}
        for truths, others in zip(told.truths, told.others, strict=True)
    ]
    for (number, process), items in told.state_items.items():
        states[number]["items"][process] = indices(items)
    model = told.recorder.calls.loaded.name.partition("@")[0]
    whose, statements = pseudo_code(model)
    return {
        "notExecuted": None,
        "atStart": states[0],
        "steps": [
            {"move": move, "pending": pending, "taken": step.taken, **state}
            for step, move, pending, state in zip(trace.steps, told.moves, told.pending, states[1:], strict=True)
        ],
        "properties": [{"name": p, "meaning": meaning_of(p, trace.model)} for p in told.properties],
        "packetItems": {number: indices(items) for number, items in told.packet_items.items()},
        "pseudoCode": statements,
        "variantOf": None if whose == model else whose,
    }


def _pinpointed(trace: Trace, told: Execution) -> Trace:
    """Add the violation's process and messages to the trace. TLC and Z3 report only the property."""
    if told.witness is None or trace.violation is None:
        return trace
    found, old = told.witness, trace.violation
    said = f"{old.explanation}: {found.explanation}" if old.explanation else found.explanation
    violation = replace(old, explanation=said, process=found.process, message=found.message, before=found.before)
    return replace(trace, violation=violation)


def _wrong_items(trace: Trace, told: Execution) -> Iterator[str]:
    """Yield a sentence for each redundant or missing fact at the trace's Minimality violation."""
    last = trace.violated_after
    if trace.violation is None or trace.violation.property != "Minimality" or not last:
        return
    places = [
        (f"in the state of process {p}", told.state_items.get((last, p), ())) for p in trace.steps[last - 1].processes
    ]
    places += [
        (f"on the copy of {name_or_signal(p.message)} to {p.to}", told.packet_items.get(p.number, ()))
        for p in trace.steps[last - 1].packets
    ]
    for where, items in places:
        for item in items:
            if item.status in ("redundant", "missing"):
                about = f"That {name(item.message)} must still reach {item.at} is {item.status} {where}"
                yield f"{about}: {item.why}."


def _ring(trace: Trace) -> list[int] | None:
    """Return the [step, process] to highlight: the premature delivery for CausalOrder, and otherwise the point that the
    diagram marks."""
    violation = trace.violation
    if violation is not None and violation.property == "CausalOrder" and violation.message and violation.process:
        for i, step in enumerate(trace.steps, 1):
            if (violation.message, violation.process) in step.delivered:
                return [i, violation.process]
    found = ringed(trace)
    return None if found is None else [found[0] + 1, found[1]]
