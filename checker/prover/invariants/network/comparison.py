"""Tests the translation of a model with buffers, relays or signals, on the calls of a random run.

For each call, step_evaluation.py computes the steps that the formulas allow. They must be exactly the steps that the
Python method returns: the same new state, packets and deliveries. On a mismatch the model is reported as unsupported,
so that nothing is proved about the wrong formulas.

Throughout, p is the process that is called, `arg` the packet offered to it or the message that it sends, and `target`
the steps that Python returned.

Terms:

- A *signal* is a control message, such as an acknowledgement.
- A `Handler` is a method of the model as formulas. Each of its *moves* is a guarded command: a guard, new values
  (`cells`), transmissions and deliveries.
- *Side conditions* (`obligations`) are what the translation into formulas assumes, such as "this index is in range".
- A `Transit` is a packet in a channel. Its `sent` is its message with the causal past, or None for a control message.
- An `Observer` executes a `run` of the Python model. It has the translated model (`protocol`), and can turn one call
  into tables on which the formulas are evaluated (`interpret_call`).
- In a `StepTaken`, `taken` is the packet that the step has received, and `message` the one that it has sent or
  received.
- `samples` counts the calls and the values that were compared.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import partial
from typing import Any

from precede.checker.core.result import SendEvent
from precede.checker.core.semantics import StepTaken
from precede.models import Message, Packet, Signal, Step
from ...trusted.symexec.encoding.concrete import to_immutable
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.translation.handlers import Handler
from ..base import sampling as base
from ..base.sampling import Samples, mismatch_error
from .observer import Observer, require_assumption
from .step_evaluation import StepEffect, allows_packet_order, bind_queue_heads


def compare_calls(before: Observer, taken: StepTaken, p: int, samples: Samples) -> None:
    """Compare formulas and Python on the call that gave this step, and on the calls at p that return no step."""
    run, state = before.run, before.run.states[p]
    # `send` is called with the step's own message, or else with an arbitrary one, to see whether it is refused.
    dests = taken.event.dests if isinstance(taken.event, SendEvent) else run.bounds.destination_sets(p)[-1]
    message = Message(p, run.locals[p].sent + 1, dests)
    # Each call is (method, argument, Python's steps). For a packet the method is None, and is looked up below.
    calls: list[Any] = [("send", message, run.calls.send(state, message))]
    calls.append(("internal", None, run.calls.internal(p, state)))
    for transit in run.in_transit.values():
        if transit.packet.to == p and (steps := base.offer_packet(run, transit)) is not None:
            calls.append((None, transit, steps))
    for name, arg, steps in calls:
        if not steps or arg == (taken.taken or taken.message):
            handler = before.protocol.handler(name) if name else before.find_handler(None, arg)
            compare_steps(before, handler, p, arg, steps, samples)


def diagnose_mismatch(observer: Observer, handler: Handler, p: int, arg: Any, target: set[StepEffect]) -> Unsupported:
    """Return the error for formulas that disagree with Python. Raises Unsupported if a side condition is false."""
    bind_queue_heads(handler, sample := observer.interpret_call(p, arg, tuple(target)))
    for formula, text, location in handler.obligations:
        require_assumption(sample.holds_universally(formula), text, location)
    return mismatch_error(handler.name, observer.run.states[p]).at(handler.location)


def to_step_effect(state: Any, packets: Sequence[Packet | Signal], delivered: Sequence[Message]) -> StepEffect:
    """Return a step of the Python model in the form in which the formulas give theirs."""
    return StepEffect(state, frozenset(Counter(map(to_immutable, packets)).items()), tuple(delivered))


def compare_steps(
    observer: Observer, handler: Handler, p: int, arg: Any, steps: Sequence[Step], samples: Samples
) -> None:
    """Check that the formulas give the same steps as Python, ignoring the order of signals."""
    target = {
        to_step_effect(to_immutable(step.state, observer.protocol.state), step.packets, step.delivered)
        for step in steps
    }
    interpret = partial(observer.interpret_call, p, arg, tuple(target))
    in_order = all(allows_packet_order(handler, interpret, step.packets) for step in steps)
    if not in_order or not observer.agrees(handler, p, arg, target, samples):
        raise diagnose_mismatch(observer, handler, p, arg, target)
    samples.calls += 1
    samples.values += 1
