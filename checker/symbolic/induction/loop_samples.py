"""Runs of a model with loops: each step of Python must be a move of the formulas, followed by turns of its loop."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from types import SimpleNamespace
from typing import Any, cast

from precede.models import Packet, Step

from ...calls import ModelCalls
from ...result import Event, InternalEvent, ReceiveEvent, SendEvent
from ...run import StepTaken
from ..lifting.algorithm import DEST
from ..lifting.protocol import Handler
from .formula_steps import StepEffect, evaluate_steps
from .network_samples import Observer, diagnose_mismatch
from .samples import Samples

MAX_ITERATIONS = 200
"""The number of loop iterations that are tried to reproduce one step of the Python model."""


class IteratingObserver(Observer):
    """An observer that splits each Python step into a move and loop iterations, and records the states `between`."""

    def _decompose(
        self, handler: Handler, p: int, about: Any, wanted: StepEffect, samples: Samples, seen: set[Any]
    ) -> Iterator[list[StepEffect]]:
        """Yield the ways in which a call of the handler and the iterations after it produce the `wanted` step."""
        final, packets, messages = wanted
        interpretation = self.interpret_call(p, about, wanted)
        for move in handler.moves:
            for part in evaluate_steps(self.protocol, replace(handler, moves=[move]), interpretation, samples):
                (state, some, first), left = part, Counter(dict(packets))
                left.subtract(dict(some))
                rest = final, frozenset((+left).items()), messages[len(first) :]
                if -left or messages[: len(first)] != first:
                    continue
                if not move.next_loop and rest == (state, frozenset(), ()):
                    yield [part]
                elif move.next_loop and (state, rest) not in seen and len(seen) < MAX_ITERATIONS:
                    seen.add((state, rest))
                    later = self.fork()
                    later.run.locals[p] = later.run.locals[p]._replace(state=state)
                    later.history = self.history | {DEST: interpretation.tables[DEST]}
                    yield from (
                        [part, *more] for more in later._decompose(move.next_loop, p, None, rest, samples, seen)
                    )

    def agrees(self, handler: Handler, p: int, about: Any, wanted: set[StepEffect], samples: Samples) -> bool:
        """Return whether the formulas of a call allow Python's steps, and allow none if Python gave none."""
        if not wanted or not any(move.next_loop for move in handler.moves):
            return super().agrees(handler, p, about, wanted, samples)
        return all(any(self._decompose(handler, p, about, one, samples, set())) for one in wanted)

    def take(self, event: Event) -> StepTaken:
        """Take a step. Raises Unsupported if the formulas or the network theory do not describe it."""
        if not self.protocol.loops:
            return super().take(event)
        assert isinstance(event, SendEvent | ReceiveEvent | InternalEvent)
        self.between, p, whole, slow = (), event.process, self.fork(), self.fork()
        handler = self.find_handler(event, (taken := whole.run.take(event)).taken)
        if not any(move.next_loop for move in handler.moves):
            return super().take(event)
        packets, about = [one.packet for one in taken.transmitted], taken.taken or taken.message
        wanted = whole.run.states[p], frozenset(Counter(packets).items()), taken.delivered
        parts = next(self._decompose(handler, p, about, wanted, Samples(), set()), [])
        steps = [Step(x, tuple(sorted(Counter(dict(some)).elements(), key=packets.index)), m) for x, some, m in parts]
        if not steps or _copies_by_receiver([one for step in steps for one in step.packets]) != _copies_by_receiver(
            packets
        ):
            raise diagnose_mismatch(self, handler, p, about, {wanted})
        for i, step in enumerate(steps):
            self.between += (slow.tabulate_state(),) if 0 < i < len(steps) - 1 else ()
            slow.run.calls = _stub_model((step,) * (event.alternative + 1))
            Observer.take(slow, InternalEvent(p, 0) if i else event)
        self.history = slow.history
        return self.run.take(event)


def _copies_by_receiver(packets: list[Any]) -> list[Packet]:
    return sorted((one for one in packets if isinstance(one, Packet)), key=lambda one: one.to)


def _stub_model(steps: tuple[Step, ...]) -> ModelCalls:
    """Return a stand-in for a model that returns these steps from every call."""
    methods = dict.fromkeys(("send", "receive", "signal", "internal"), lambda *_: steps)
    return cast(ModelCalls, SimpleNamespace(channel_rule="unordered", **methods))
