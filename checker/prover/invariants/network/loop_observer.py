"""Splits a Python step that contains a loop into the smaller steps of the formulas.

If `receive` delivers three buffered messages in a `while` loop, Python takes one step, but the formulas take one for
the receipt and one for each iteration. The invariant must hold between those too, so the samples need these
intermediate states. `IteratingObserver` finds them: it searches for a sequence of moves whose packets, deliveries and
final state add up to the Python step. If there is none, the translation is wrong.

Throughout, p is the process that is called, `arg` the packet offered to it or the message that it sends, and `target`
the step that Python returned.

Terms:

- A `Handler` is a method of the model as formulas. Each of its *moves* is a guarded command: a guard, new values
  (`cells`), transmissions and deliveries.
- A move with a `next_loop` is followed by an iteration of that loop.
- A *copy* is a message on its way to one destination.
- A `StepEffect` is (new state, packets as pairs (packet, count), delivered messages).
- The base class `Observer` executes a `run` of the Python model, and keeps a `history`: tables of what has been sent
  and has arrived so far. `protocol` is the translated model. `interpret_call` gives the tables of one call, on which
  `evaluate_steps` computes the steps of the formulas.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, cast

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Event, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import StepTaken
from precede.models import Message, Packet, Step
from ...trusted.smt.terms import DEST
from ...trusted.symexec.encoding.concrete import to_immutable
from ...trusted.symexec.translation.handlers import Handler
from ..base.sampling import Samples
from .comparison import diagnose_mismatch, to_step_effect
from .observer import Observer
from .step_evaluation import StepEffect, evaluate_steps

MAX_ITERATIONS = 200
"""The number of loop iterations that are tried to reproduce one step of the Python model."""


class IteratingObserver(Observer):
    """An observer that splits each step with a loop into *parts*, and records the states between them."""

    def _split_into_iterations(
        self, handler: Handler, p: int, arg: Any, target: StepEffect, samples: Samples, seen: set[Any]
    ) -> Iterator[list[StepEffect]]:
        """Yield the ways in which a call of the handler and the iterations after it produce the `target` step."""
        # Depth-first search: take one step of the formulas, and let further iterations produce the `rest` of the
        # target. `seen` has the pairs (state, rest) that were tried, and `samples` counts the values computed.
        sample = self.interpret_call(p, arg, target)
        for move in handler.moves:
            for part in evaluate_steps(self.protocol, replace(handler, moves=[move]), sample, samples):
                state, rest = part.state, _subtract(target, part)
                if rest is None:
                    continue
                if not move.next_loop and rest == (state, frozenset(), ()):  # the call ends, and nothing is left to do
                    yield [part]
                elif move.next_loop and (state, rest) not in seen and len(seen) < MAX_ITERATIONS:
                    seen.add((state, rest))
                    successor = self.fork()
                    successor.run.locals[p] = successor.run.locals[p]._replace(state=state)
                    # In a send, later iterations need the destinations (DEST) of the new message.
                    successor.history = self.history | {DEST: sample.tables[DEST]}
                    for later_steps in successor._split_into_iterations(move.next_loop, p, None, rest, samples, seen):
                        yield [part, *later_steps]

    def agrees(self, handler: Handler, p: int, arg: Any, target: set[StepEffect], samples: Samples) -> bool:
        """Return whether the formulas of a call allow Python's steps, and allow none if Python gave none."""
        if not target or not any(move.next_loop for move in handler.moves):
            return super().agrees(handler, p, arg, target, samples)
        return all(any(self._split_into_iterations(handler, p, arg, one, samples, set())) for one in target)

    def take(self, event: Event) -> StepTaken:
        """Take a step. Raises Unsupported if the formulas or the network theory do not describe it."""
        if not self.protocol.loops:
            return super().take(event)
        assert isinstance(event, SendEvent | ReceiveEvent | InternalEvent)
        # The step is taken in two copies of the run: whole in `atomic`, to learn its result, and then in parts.
        self.intermediate_states = ()
        p = event.process
        atomic = self.fork()
        stepwise = self.fork()
        outcome = atomic.run.take(event)
        handler = self.find_handler(event, outcome.taken)
        if not any(move.next_loop for move in handler.moves):
            return super().take(event)
        steps = self._find_parts(handler, p, outcome, atomic.run.states[p])
        # Replay each part as a step of a stub model: the first as the event itself, the others as internal steps.
        for i, step in enumerate(steps):
            if 0 < i < len(steps) - 1:
                self.intermediate_states += (stepwise.tabulate_state(),)
            alternatives = (step,) * (event.alternative + 1)  # the event selects its step by this index
            stepwise.run.calls = cast(ModelCalls, _StubCalls(self.run.calls, alternatives))
            stepwise.continues_call = i > 0
            Observer.take(stepwise, InternalEvent(p, 0) if i else event)
        # Keep the history of the parts, but continue the real run with the whole step.
        self.history = stepwise.history
        return self.run.take(event)

    def _find_parts(self, handler: Handler, p: int, outcome: StepTaken, final_state: Any) -> list[Step]:
        """Return steps of the formulas that add up to Python's step at p. Raises Unsupported if there are none."""
        packets = [to_immutable(transit.packet) for transit in outcome.transmitted]
        arg = outcome.taken or outcome.message  # the received packet, or else the sent message
        target = to_step_effect(to_immutable(final_state, self.protocol.state), packets, outcome.delivered)
        parts = next(self._split_into_iterations(handler, p, arg, target, Samples(), set()), [])
        # The packets of a part have no order, so they get Python's. Across the parts, the copies to each receiver must
        # then be in Python's order too.
        steps = [
            Step(part.state, tuple(sorted(part.packet_counts.elements(), key=packets.index)), part.delivered)
            for part in parts
        ]
        reproduced = [packet for step in steps for packet in step.packets]
        if not steps or _copies_by_receiver(reproduced) != _copies_by_receiver(packets):
            raise diagnose_mismatch(self, handler, p, arg, {target})
        return steps


def _subtract(whole: StepEffect, part: StepEffect) -> StepEffect | None:
    """Return what is left to do of `whole` after its first `part`; None if `whole` cannot begin with that part."""
    done = len(part.delivered)
    if whole.delivered[:done] != part.delivered or not part.packet_counts <= whole.packet_counts:
        return None
    packets_left = whole.packet_counts - part.packet_counts
    return StepEffect(whole.state, frozenset(packets_left.items()), whole.delivered[done:])


def _copies_by_receiver(packets: list[Any]) -> list[Packet]:
    return sorted((packet for packet in packets if isinstance(packet, Packet)), key=lambda one: one.to)


class _StubCalls:
    """A stand-in for the calls of a model that returns the same `steps` from every method, and imposes no order."""

    channel_rule = "unordered"

    def __init__(self, calls: ModelCalls, steps: tuple[Step, ...]) -> None:
        self._calls = calls
        self.build_message = lambda *fields: Message(*fields[:3])
        self.send = self.receive = self.signal = self.internal = lambda *_: steps

    def __getattr__(self, name: str) -> Any:
        return getattr(self._calls, name)
