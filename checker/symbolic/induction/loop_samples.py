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
from .formula_steps import Result, steps_of
from .network_samples import Observed, disagreement
from .samples import Samples

MOST_TURNS = 200
"""The number of loop iterations that are tried to reproduce one step of the Python model."""


class ObservedInTurns(Observed):
    """An observer that splits each Python step into a move and loop iterations, and records the states `between`."""

    def _parts(
        self, handler: Handler, p: int, about: Any, wanted: Result, samples: Samples, seen: set[Any]
    ) -> Iterator[list[Result]]:
        """Yield the ways in which a call of the handler and the iterations after it produce the `wanted` step."""
        final, packets, messages = wanted
        world = self.world(p, about, wanted)
        for move in handler.moves:
            for part in steps_of(self.protocol, replace(handler, moves=[move]), world, samples):
                (state, some, first), left = part, Counter(dict(packets))
                left.subtract(dict(some))
                rest = final, frozenset((+left).items()), messages[len(first) :]
                if -left or messages[: len(first)] != first:
                    continue
                if not move.then and rest == (state, frozenset(), ()):
                    yield [part]
                elif move.then and (state, rest) not in seen and len(seen) < MOST_TURNS:
                    seen.add((state, rest))
                    later = self.copied()
                    later.run.locals[p] = later.run.locals[p]._replace(state=state)
                    later.history = self.history | {DEST: world.tables[DEST]}
                    yield from ([part, *more] for more in later._parts(move.then, p, None, rest, samples, seen))

    def agrees(self, handler: Handler, p: int, about: Any, wanted: set[Result], samples: Samples) -> bool:
        """Return whether the formulas of a call allow Python's steps, and allow none if Python gave none."""
        if not wanted or not any(move.then for move in handler.moves):
            return super().agrees(handler, p, about, wanted, samples)
        return all(any(self._parts(handler, p, about, one, samples, set())) for one in wanted)

    def take(self, event: Event) -> StepTaken:
        """Take a step. Raises Unsupported if the formulas or the network theory do not describe it."""
        if not self.protocol.loops:
            return super().take(event)
        assert isinstance(event, SendEvent | ReceiveEvent | InternalEvent)
        self.between, p, whole, slow = (), event.process, self.copied(), self.copied()
        handler = self.handler(event, (taken := whole.run.take(event)).taken)
        if not any(move.then for move in handler.moves):
            return super().take(event)
        packets, about = [one.packet for one in taken.transmitted], taken.taken or taken.message
        wanted = whole.run.states[p], frozenset(Counter(packets).items()), taken.delivered
        parts = next(self._parts(handler, p, about, wanted, Samples(), set()), [])
        steps = [Step(x, tuple(sorted(Counter(dict(some)).elements(), key=packets.index)), m) for x, some, m in parts]
        if not steps or _copies([one for step in steps for one in step.packets]) != _copies(packets):
            raise disagreement(self, handler, p, about, {wanted})
        for i, step in enumerate(steps):
            self.between += (slow.tables(),) if 0 < i < len(steps) - 1 else ()
            slow.run.calls = _answering((step,) * (event.alternative + 1))
            Observed.take(slow, InternalEvent(p, 0) if i else event)
        self.history = slow.history
        return self.run.take(event)


def _copies(packets: list[Any]) -> list[Packet]:
    return sorted((one for one in packets if isinstance(one, Packet)), key=lambda one: one.to)


def _answering(steps: tuple[Step, ...]) -> ModelCalls:
    """Return a stand-in for a model that returns these steps from every call."""
    methods = dict.fromkeys(("send", "receive", "signal", "internal"), lambda *_: steps)
    return cast(ModelCalls, SimpleNamespace(channel_rule="unordered", **methods))
