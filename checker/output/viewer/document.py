"""Build the JSON document that holds everything the viewer shows about one run. app/run.js reads it.

To keep the page small, each JSON value (pool entry) is stored once, in a `Pool`, which becomes the field "values".
Other fields refer to entries by index. Steps and packets are numbered from 1, as in a trace. The main fields are:

    called, title, about   the run's name, its algorithm, and the lines of its heading
    processes, names       the number of processes, and the names of processes and messages
    initial                each process's initial state
    atStart, steps         a `StateFields` for the initial state, and a `StepFields` for each step
    properties             the name and meaning of each property, in the order of "truths"
    violation, loop        what is violated, and where to mark it; the steps before a cycle
    diagnosis              the terminal's explanation of the violation or the example (see `reason`), or null
    folds                  [first step, last step, text] for each stretch of like steps
    packetItems            the facts in each packet, by its number; the fields call a fact an item
    removals               the entries that each step removes, by its number (see `removals`)
    notation               "ks" or "jang" if entries are known to name messages, or null
    pseudoCode             the paper's text for each label
    pane                   the model's source and the lines that ran (see `model_source`), or null
    graph                  the states near the run (see `neighbourhood`), if it could be replayed
    notExecuted            why it could not, or null
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, NamedTuple, TypedDict

from precede.checker.core.causal_past import format_message_id
from precede.checker.core.departures import is_literal
from precede.checker.core.explanation.like_steps import fold_steps
from precede.checker.core.explanation.reason_text import Explanation, add_listing, explain_messages
from precede.checker.core.properties import default_properties
from precede.checker.core.property_records import CAUSAL_ORDER, MINIMALITY, find_culprit
from precede.checker.core.property_records.record import Culprit
from precede.checker.core.result import ReceiveEvent
from precede.checker.core.semantics.event_text import format_message_or_signal
from precede.checker.core.semantics.violations import DELIVERY_STEP_PROPERTIES
from precede.checker.core.trace.data import BEYOND_SOURCE, Example, Trace
from precede.checker.core.trace.lifetimes import find_drops
from precede.checker.core.trace.plan import describe_plan
from precede.checker.core.trace.signals import usual_kind
from precede.checker.core.trace.text import display_title, heading_lines
from precede.checker.render.marks import describe_violation_mark
from precede.checker.render.run_report import drop_long_arguments
from precede.checker.render.style import violation_position
from .descriptions import apply_names, describe_property, find_notation, non_default_readings
from .entries import Pool, add_recorded_pending, encode_violation
from .html_builder import embed_json
from .model_source import build_model_pane, is_costly_to_list, list_calls
from .neighbourhood import build_neighbourhood
from .reason import encode_reason
from .removals import explain_removals
from .replay import ModelSource, Replay, ReplayFailure, replay_trace
from .required_facts import ExplainedFact, causal_order_by_step
from .statements import find_pseudo_code
from .work_limit import MAX_WORK

Document = dict[str, Any]
MAX_BRANCH_STATES = 40_000
MAX_DATA_BYTES = 790_000
"""The data size that keeps a page, with its script and style, below one megabyte."""


class StateFields(TypedDict):
    """What the viewer shows about a global state."""

    truths: list[bool | None]
    """The value of each property; None if it is unknown."""
    others: list[int]
    """The labels of the enabled steps."""
    items: dict[int, list[int]]
    """The facts in the state of each process that has changed."""


class StepFields(StateFields):
    """A step, and the state after it."""

    move: int
    """The pool entry of the step."""
    pending: int
    """The pool entry of the refused packets and the buffered messages."""
    taken: int | None
    """The number of the packet that the step receives, duplicates or loses."""


class _Marker(NamedTuple):
    """The step, from 1, and the process at which the viewer marks the violation."""

    step: int
    process: int


def build_document(
    trace: Trace,
    called: str = "",
    model: ModelSource = None,
    ahead: int | None = None,
    size: int = MAX_DATA_BYTES,
    with_source: bool = True,
) -> Document:
    """Return the document for a trace. `called` is its display name; `model` is needed unless it is built in.

    Up to `ahead` nearby states are added for the viewer to branch into, while the document stays within about `size`
    bytes; for None, as many as a fraction of a second allows. If no model can replay the trace, the document holds only
    the recorded data. `with_source`: it has the model's source and the lines that ran, if those are known.
    """
    pool = Pool()
    is_too_large = with_source and is_costly_to_list(trace)
    with_source = with_source and not is_too_large
    if with_source:
        trace = add_listing(trace)
    replayed = replay_trace(trace, model, pool)
    if isinstance(replayed, ReplayFailure):
        pool = Pool()
        trace = trace.without_waits_of_failure()
        return (
            _common_fields(trace, called, pool, with_source)
            | _recorded_fields(trace, pool)
            | {"notExecuted": replayed.reason}
        )
    trace = _locate_violation(trace, replayed)
    if with_source and trace.violation is None and trace.listing is None:  # only a counterexample stores one
        trace = replace(trace, listing=list_calls(trace, replayed))
    document = _common_fields(trace, called, pool, with_source) | _replayed_fields(trace, replayed, pool)
    document["isTooLargeForPane"] = is_too_large
    if trace.ends_in_program_failure:  # a failed program takes no more packets, but that is no wait of its algorithm
        *earlier, last = document["steps"]
        last["pending"] = _pending_before_failure(earlier, last, pool)
    if trace.violation is not None:
        document["violation"]["reasons"] = [apply_names(trace, why) for why in _minimality_reasons(trace, replayed)]
    if ahead != 0 and (trace.program is None or model is not None):  # a recorded program cannot take other steps
        work = MAX_WORK * size / MAX_DATA_BYTES if ahead is None else math.inf  # the runs of one page share both
        room = size - len(embed_json(document))
        document["graph"] = build_neighbourhood(trace, replayed, ahead or MAX_BRANCH_STATES, room, work)
    return document


def _common_fields(trace: Trace, called: str, pool: Pool, with_source: bool) -> Document:
    """Return the fields that do not depend on replaying the trace."""
    violation = None
    explanations = explain_messages(trace) if trace.violation or trace.reasons else []
    pane = build_model_pane(trace, trace.listing, explanations) if with_source and trace.listing else None
    if trace.violation is not None:
        ring = _violation_marker(trace, explanations)  # the event around which the viewer draws a ring
        violation = encode_violation(trace.property_label, trace.violation) | {
            "ring": ring and list(ring),
            "ringed": _find_ringed_delivery(trace, ring),
            "step": ring.step if ring and not find_drops(trace) else trace.violated_after,
            "reasons": [],  # for Minimality; they need a replay
            "drops": {f"{format_message_id(message)} {at}": step for (message, at), step in find_drops(trace).items()},
            "failure": _encode_failure(trace),
        }
        violation["explanation"] = drop_long_arguments(trace, str(violation["explanation"]))
    states = [*trace.initial, *(new.state for step in trace.steps for new in step.states)]
    chosen_readings = [[r.id, r.question, r.answer, is_literal(r.id)] for r in non_default_readings(trace)]
    message_names = {format_message_id(message): own for message, own in trace.names.messages.items()}
    return {
        "called": called or display_title(trace) or trace.model,
        "title": display_title(trace),
        "signalKind": usual_kind(trace),  # the name for packets without a message, such as "ack"
        "about": heading_lines(replace(trace, violation=None)),
        "isOfProgram": trace.program is not None and not trace.is_of_replicas,
        **({"compared": trace.compared} if trace.is_of_replicas else {}),
        **({"isBeyondBound": True} if trace.source == BEYOND_SOURCE else {}),
        **({"plan": list(describe_plan(trace.plan))} if trace.plan else {}),
        **({"example": _encode_example(trace, trace.example)} if trace.example else {}),
        "notation": find_notation(trace),
        "isBuiltIn": trace.is_of_built_in,
        "isOfLog": trace.is_of_log,
        "firstIndex": trace.first_index,  # the number from which the elements of a vector are counted
        "chosen": chosen_readings,  # the non-default interpretations of ambiguous steps of the algorithm's paper
        "processes": trace.bounds.processes,
        "names": {"processes": trace.names.processes, "messages": message_names},
        "isFifo": trace.bounds.channel.startswith("fifo"),
        "isCausal": _seems_causal(trace),
        "loop": trace.loop,
        "violation": violation,
        "diagnosis": encode_reason(trace, explanations, pane["marks"] if pane else []),
        "folds": fold_steps(trace, explanations) if trace.violation or trace.example else [],
        "hasStates": any(state is not None for state in states),
        "initial": [pool.intern(state) for state in trace.initial],
        "values": pool.values,
        "pane": pane,
    }


def _encode_example(trace: Trace, example: Example) -> dict[str, Any]:
    """Return the question that the run answers, and the sentence on its end."""
    return {"question": example.question, "explanation": drop_long_arguments(trace, example.explanation)}


def _seems_causal(trace: Trace) -> bool:
    """Return whether causal order may be given as the context of a wait, for want of the model's claims.

    A heuristic: where processes exchange signals, a message more likely waits for one of those.
    """
    if trace.violation is not None and trace.violation.property == CAUSAL_ORDER.name:
        return True
    return all(packet.message is not None for step in trace.steps for packet in step.packets)


def _pending_before_failure(earlier: Sequence[StepFields], last: StepFields, pool: Pool) -> int:
    """Return the pending entry for a `last` step in which a program fails, without the waits that begin in it."""
    # A pending entry is [waits, buffered messages], and the entry of a wait begins with its packet.
    old_waits, held = pool.values[earlier[-1]["pending"]] if earlier else ([], [])
    new_waits, _ = pool.values[last["pending"]]
    packets = {pool.values[wait][0] for wait in old_waits}
    return pool.intern([[wait for wait in new_waits if pool.values[wait][0] in packets], held])


def _encode_property(name: str, trace: Trace) -> dict[str, Any]:
    """Return what the viewer knows of a property. `staysViolated`: once a step has violated it, it remains false."""
    return {
        "name": name,
        "meaning": describe_property(name, trace.model),
        "blamesOneCopy": find_culprit(name).is_one_copy,
        "blamesWait": find_culprit(name) is Culprit.WAIT,
        "staysViolated": name in DELIVERY_STEP_PROPERTIES,
    }


def _encode_failure(trace: Trace) -> dict[str, Any] | None:
    """Describe the step in which the model or the program fails. `isNext`: it follows the last recorded step."""
    if not (trace.failing_next_step or trace.ends_in_program_failure):
        return None
    message, process = trace.failing_place
    step = trace.failing_step
    sender = step.event.sender if step and isinstance(step.event, ReceiveEvent) else None
    where = {"message": message and format_message_id(message), "process": process, "sender": sender}
    is_receipt = step is not None and (isinstance(step.event, ReceiveEvent) or step.message is not None)
    kind = {"isNext": step is not None, "isReceipt": is_receipt}
    return where | kind | {"text": describe_violation_mark(trace), "label": step and step.label}


def _recorded_fields(trace: Trace, pool: Pool) -> Document:
    """Return the steps from the trace alone. Only causal order can be evaluated without a model."""
    violated = [trace.property_label] if trace.violation else []
    unknown = [None] * (len(trace.steps) + 1)
    truths = causal_order_by_step(trace) if violated == [CAUSAL_ORDER.name] else unknown
    packets = {packet.number: pool.add_packet(packet) for step in trace.steps for packet in step.packets}
    states = [StateFields(truths=[truth], others=[], items={}) for truth in truths]
    pending = add_recorded_pending(pool, trace, range(1, len(states))).values()
    steps: list[StepFields] = []
    for step, waits, state in zip(trace.steps, pending, states[1:], strict=True):
        taken = None if step.taken is None else packets[step.taken]
        move = pool.add_move(step, taken, cut=[packets[number] for number in step.cut])
        steps.append({"move": move, "pending": waits, "taken": step.taken, **state})
    properties = [_encode_property(name, trace) for name in violated]
    return {"atStart": states[0], "steps": steps, "properties": properties, "packetItems": {}, "pseudoCode": {}}


def _replayed_fields(trace: Trace, replayed: Replay, pool: Pool) -> Document:
    """Return the steps with the details that replaying the model adds."""

    def store_facts(facts: tuple[ExplainedFact, ...]) -> list[int]:
        return [pool.intern([format_message_id(f.message), f.at, f.status, trace.names.reworded(f.why)]) for f in facts]

    states = []
    for truths, enabled in zip(replayed.truths, replayed.enabled, strict=True):
        others = [pool.intern(apply_names(trace, label)) for label in enabled]
        states.append(StateFields(truths=list(truths.values()), others=others, items={}))
    for (number, process), facts in replayed.state_facts.items():
        states[number]["items"][process] = store_facts(facts)
    model = replayed.recorder.calls.loaded.name.partition("@")[0]
    owner, statements = find_pseudo_code(model)  # a variant shows the pseudo-code of the algorithm that it varies
    steps: list[StepFields] = [
        {"move": move, "pending": pending, "taken": step.taken, **state}
        for step, move, pending, state in zip(trace.steps, replayed.moves, replayed.pending, states[1:], strict=True)
    ]
    removals = explain_removals(trace, replayed)
    for removal in (removal for found in removals.values() for removal in found):
        removal["lines"] = list(map(pool.intern, removal["lines"]))
    return {
        "removals": {number: list(map(pool.intern, found)) for number, found in removals.items()},
        "notExecuted": None,
        "isCausal": CAUSAL_ORDER.name in (*default_properties(replayed.recorder.calls.model), trace.property_label),
        "atStart": states[0],
        "steps": steps,
        "properties": [_encode_property(name, trace) for name in replayed.properties],
        "packetItems": {number: store_facts(facts) for number, facts in replayed.packet_facts.items()},
        "pseudoCode": statements,
        "variantOf": None if owner == model else owner,
    }


def _locate_violation(trace: Trace, replayed: Replay) -> Trace:
    """Add the violation's process and messages to the trace. TLC and Z3 report only the property."""
    if replayed.counterexample is None or trace.violation is None:
        return trace
    located, old = replayed.counterexample, trace.violation
    text = f"{old.explanation}: {located.explanation}" if old.explanation else located.explanation
    violation = replace(old, explanation=text, process=located.process, message=located.message, before=located.before)
    return replace(trace, violation=violation)


def _minimality_reasons(trace: Trace, replayed: Replay) -> Iterator[str]:
    """Yield a sentence for each redundant or missing fact at the trace's Minimality violation."""
    last = trace.violated_after
    if trace.violation is None or trace.violation.property != MINIMALITY.name or not last:
        return
    step = trace.steps[last - 1]
    places = [(f"in the state of process {p}", replayed.state_facts.get((last, p), ())) for p in step.processes]
    for packet in step.packets:
        where = f"on the copy of {format_message_or_signal(packet.message)} to {packet.to}"
        places.append((where, replayed.packet_facts.get(packet.number, ())))
    for where, facts in places:
        for fact in facts:
            if fact.status in ("redundant", "missing"):
                about = f"That {format_message_id(fact.message)} must still reach {fact.at} is {fact.status} {where}"
                yield f"{about}: {fact.why}."


def _find_ringed_delivery(trace: Trace, ring: _Marker | None) -> int | None:
    """Return the index of the wrong delivery among those of the marked step and process, if there is one."""
    if ring is None or (wrong := trace.wrong_delivery) is None:
        return None
    delivered = [message for message, at in trace.steps[ring.step - 1].delivered if at == ring.process]
    indices = [index for index, message in enumerate(delivered) if message == wrong[0]]
    return max(indices, default=None)  # a repeated delivery is wrong the last time


def _violation_marker(trace: Trace, explanations: Sequence[Explanation]) -> _Marker | None:
    """Return the place to highlight: the drop or the early delivery, else the diagram's own mark."""
    violation = trace.violation
    if explanations and (dropped := find_drops(trace).get((explanations[0].message, explanations[0].process))):
        return _Marker(dropped, explanations[0].process)
    if violation is not None and violation.property == CAUSAL_ORDER.name and violation.message and violation.process:
        for i, step in enumerate(trace.steps, 1):
            if (violation.message, violation.process) in step.delivered:
                return _Marker(i, violation.process)
    found = violation_position(trace)
    if found is None:
        return None
    index, process = found
    return _Marker(index + 1, process)
