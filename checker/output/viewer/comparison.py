"""Show two runs side by side in the viewer: one schedule under two algorithms, and where they first differ.

The parameter `ahead` is the number of nearby states to precompute for a viewer document, and `size` its limit in bytes.
A joint trace, written by `precede compare`, runs two algorithms in lockstep.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Schedule
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.system import ImpossibleStep
from precede.checker.core.trace import record_trace
from precede.checker.core.trace.data import Trace, TraceState, TraceStep, Waiting
from precede.checker.core.trace.replay import load_trace_model
from precede.checker.core.trace.value_changes import diff_values
from precede.checker.core.trace.values import is_same_value
from precede.checker.support.errors import PrecedeError
from .descriptions import find_built_in, non_default_readings
from .document import MAX_DATA_BYTES, Document, build_document
from .html_builder import embed_json
from .replay import ModelSource

if TYPE_CHECKING:
    from precede.checker.tlc.traces.tla_trace import TlaTrace


class Difference(NamedTuple):
    """A step, counted from 1, and a sentence that describes how two runs differ there."""

    step: int
    sentence: str


class Side(NamedTuple):
    """One of two compared runs: its display name, trace and model. `stop` says why it ends early."""

    name: str
    trace: Trace
    model: ModelSource = None
    stop: str = ""


def build_view(
    trace: Trace | TlaTrace, model: ModelSource = None, ahead: int | None = None, size: int = MAX_DATA_BYTES
) -> Document:
    """Return the document of a trace, with a second run beside it if there is an obvious one.

    A trace of `precede compare` shows both algorithms. A run with a non-default reading or a removed step offers the
    same schedule under the unchanged algorithm.
    """
    if not isinstance(trace, Trace):
        from .tla_document import build_tla_document  # a third of a second, which a model's page saves

        return build_tla_document(trace)
    if sides := _split_joint_trace(trace):
        longer, shorter = sides
        last = Difference(len(trace.steps), "Here precede compare found that their control information differs.")
        return side_by_side(longer, shorter, ahead, size, known=None if shorter.stop or not trace.steps else last)
    is_ablated = trace.is_ablated
    is_built_in = model is None and find_built_in(trace.model) is not None
    if is_built_in and (is_ablated or non_default_readings(trace)):
        with suppress(PrecedeError):  # the usual algorithm may not allow these bounds
            usual = load_trace_model(trace if is_ablated else replace(trace, readings={}))
            name = "the whole algorithm" if is_ablated else "the default reading"
            changed = Side("the changed algorithm" if is_ablated else "this reading", trace)
            document = side_by_side(changed, rerun(trace, usual, name), ahead, size)
            document["beside"]["shown"] = False
            return document
    return build_document(trace, model=model, ahead=ahead, size=size)


def build_comparison(joint: Trace, models: tuple[LoadedModel, LoadedModel], explanation: str) -> Document:
    """Return the document of a `precede compare` run under both models. `explanation` is for its last step."""
    if any(step.alternative for step in joint.steps):
        return build_view(joint)  # the number of a joint alternative does not say which one each model took
    a, b = (rerun(joint, model) for model in models)
    known = None if a.stop or b.stop else Difference(len(joint.steps), f"{explanation}.")
    title = f"{a.name} and {b.name}, side by side"
    return side_by_side(a, b, known=known) | {"title": title, "called": title}


def display_name(trace: Trace) -> str:
    """Return the model's name with its non-default readings and integer parameters, as in "rst RST-1b"."""
    settings = [f"{name}={value}" for name, value in trace.settings.items() if isinstance(value, int)]
    return " ".join([trace.model, *(one.id for one in non_default_readings(trace)), *settings])


def rerun(trace: Trace, model: LoadedModel, name: str = "") -> Side:
    """Run the trace's schedule under `model` as far as possible. Raises PrecedeError if the model fails."""
    calls = ModelCalls(model, trace.bounds)
    run, stop = Run(calls, trace.bounds), ""
    schedule: Schedule = ()
    try:
        for event in trace.schedule:
            run.take(event)
            schedule += (event,)
    except ImpossibleStep as error:
        stop = trace.names.reworded(error.reason)
    again = replace(record_trace(calls, trace.bounds, schedule, source=trace.source), names=trace.names)
    return Side(name or display_name(again), again, model, stop)


def side_by_side(
    a: Side, b: Side, ahead: int | None = None, size: int = MAX_DATA_BYTES, known: Difference | None = None,
    with_source: bool = True,
) -> Document:  # fmt: skip
    """Return the longer run's document, with the other under `beside`. `known` is a difference to report too."""
    if a.name == b.name:
        a, b = a._replace(name=f"{a.name} (A)"), b._replace(name=f"{b.name} (B)")
    if len(a.trace.steps) < len(b.trace.steps):
        a, b = b, a
    beside = {
        "names": [a.name, b.name],
        "run": build_document(b.trace, model=b.model, ahead=0, with_source=False),
        "comparable": has_comparable_states(a, b),
        "differences": find_first_differences(a, b, known),
        "shown": True,
    }
    room = size - len(embed_json(beside))
    return build_document(a.trace, model=a.model, ahead=ahead, size=room, with_source=with_source) | {"beside": beside}


def _split_joint_trace(trace: Trace) -> tuple[Side, Side] | None:
    """Return the two runs in a trace of `precede compare`, the longer first, or None for any other trace.

    If only one algorithm takes the last step, the trace lacks its state after that step.
    """
    if trace.sides is None or trace.violation is not None:
        return None
    first, second = trace.sides
    try:
        a, b = _extract_side(trace, "a", f"{first} (A)"), _extract_side(trace, "b", f"{second} (B)")
    except KeyError, TypeError, IndexError:
        return None
    if a.stop and b.stop:
        return None
    return (b, a) if a.stop else (a, b)


def _extract_side(trace: Trace, side: str, name: str) -> Side:
    """Return one algorithm's run from a joint trace, whose states and packets hold a value for each side, "a" and "b".

    If only one algorithm can take a step, the state after it is just {"taken_by": that side}.
    """
    steps: list[TraceStep] = []
    stop = ""
    for step in trace.steps:
        acting = step.states[0]
        if "taken_by" not in acting.state:
            packets = tuple(replace(p, control=p.control[side], units=None, bytes=None) for p in step.packets)
            states = tuple(replace(new, state=new.state[side]) for new in step.states)
            steps.append(replace(step, packets=packets, states=states))
        elif acting.state["taken_by"] == side:
            waiting = tuple(w for w in step.waiting if w.at != acting.process)
            steps.append(replace(step, states=(TraceState(acting.process, None),), waiting=waiting))
        else:
            if step.taken is not None:
                steps[-1] = replace(
                    steps[-1], waiting=(*steps[-1].waiting, Waiting(step.taken, step.id, acting.process))
                )
            stop = "its delivery condition does not hold"
            break
    initial = tuple(state[side] for state in trace.initial)
    own = replace(trace, title=f"{trace.model}, side by side", initial=initial, steps=tuple(steps))
    return Side(name, own, stop=stop)


def find_first_differences(a: Side, b: Side, known: Difference | None) -> list[Difference]:
    """Return the first difference of each kind, and `known`, in the order of their steps. `a` is the longer run."""
    in_values = next(_value_differences(a, b), None) if has_comparable_states(a, b) else None
    firsts = [in_values, next(_behaviour_differences(a, b), None), known]
    if b.stop:
        number = len(b.trace.steps) + 1
        label = a.trace.label(a.trace.steps[number - 1])
        firsts.append(Difference(number, f'Under {b.name}, the step "{label}" is not possible: {b.stop}.'))
    if not any(firsts):
        firsts.append(next(_size_differences(a, b), None))
    return sorted(filter(None, firsts), key=lambda difference: difference.step)


def has_comparable_states(a: Side, b: Side) -> bool:
    """Return whether the process states of both runs have the same fields."""
    states = a.trace.initial[0], b.trace.initial[0]
    shape_a, shape_b = (list(state) if isinstance(state, dict) else state for state in states)
    return bool(shape_a == shape_b)


def _paired_steps(a: Side, b: Side) -> Iterator[tuple[int, tuple[TraceStep, TraceStep]]]:
    return enumerate(zip(a.trace.steps, b.trace.steps, strict=False), 1)


def _value_differences(a: Side, b: Side) -> Iterator[Difference]:
    """Yield the steps at which the runs differ in a process state or in a packet's control information."""
    names = a.trace.names
    if not is_same_value(list(a.trace.initial), list(b.trace.initial)):
        yield Difference(0, "The initial states differ.")
    for number, (step_a, step_b) in _paired_steps(a, b):
        for p, q in zip(step_a.packets, step_b.packets, strict=False):
            if (p.message, p.to) == (q.message, q.to) and not is_same_value(p.control, q.control):
                copy = f"{names.message(p.message)} for {names.process(p.to)}"
                yield Difference(number, f"They attach different information to {copy}.")
        for new_a, new_b in zip(step_a.states, step_b.states, strict=False):
            if parts := [part for part, _ in diff_values(new_a.state, new_b.state, a.trace.first_index)]:
                yield Difference(
                    number, f"The two states of {names.process(new_a.process)} differ in {', '.join(parts)}."
                )


def _behaviour_differences(a: Side, b: Side) -> Iterator[Difference]:
    """Yield the steps at which a message waits, is taken or is delivered in only one of the runs."""

    def facts(step: TraceStep) -> set[tuple[Any, str, int]]:
        return {
            *((waiting.message, "has to wait before it is received", waiting.at) for waiting in step.waiting),
            *((message, "has been taken and not delivered", at) for message, at in step.held),
            *((message, "is delivered", at) for message, at in step.delivered),
        }

    names = a.trace.names
    for number, (step_a, step_b) in _paired_steps(a, b):
        for one, other, only in ((a, b, facts(step_a) - facts(step_b)), (b, a, facts(step_b) - facts(step_a))):
            for message, verb, at in sorted(only, key=str):
                fact = f"{names.message(message)} {verb} at {names.process(at)}"
                yield Difference(number, f"{fact} under {one.name}, but not under {other.name}.")


def _size_differences(a: Side, b: Side) -> Iterator[Difference]:
    for number, steps in _paired_steps(a, b):
        bytes_a, bytes_b = (sum(packet.bytes or 0 for packet in step.packets) for step in steps)
        if bytes_a != bytes_b and all(packet.bytes is not None for step in steps for packet in step.packets):
            sizes = f"{bytes_a} bytes under {a.name}, and {bytes_b} under {b.name}"
            yield Difference(
                number, f"The packets of this step carry {sizes}. Deliveries and waits are the same in the whole run."
            )
