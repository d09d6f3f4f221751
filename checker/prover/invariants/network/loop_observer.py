"""Splits a Python step that contains a loop into the smaller steps of the formulas.

If `receive` delivers three buffered messages in a `while` loop, Python takes one step, but the formulas take one for
the receipt and one for each iteration. The invariant must hold between those too, so the samples need these
intermediate states.
"""

from typing import Any, cast

from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Event, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import StepTaken
from precede.models import Message, Packet, Step
from ...trusted.symexec.encoding.concrete import to_immutable
from ..comparison.calls import Tally
from ..comparison.protocol_agreement import ProtocolComparison
from .observer import Observer
from .sampling import build_call, diagnose_mismatch


class IteratingObserver(Observer):
    """An observer that splits each step with a loop into parts, and records the states between them."""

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
        first, *iterations = self._find_parts(p, outcome, atomic.run.states[p])
        # Replay each part as a step of a stub model: the first as the event itself, the others as internal steps.
        self._replay_part(stepwise, event, first, continues_call=False)
        for number, step in enumerate(iterations, 1):
            if number < len(iterations):
                self.intermediate_states += (stepwise.tabulate_state(),)
            self._replay_part(stepwise, InternalEvent(p, 0), step, continues_call=True)
        # Keep the history of the parts, but continue the real run with the whole step.
        self.history = stepwise.history
        return self.run.take(event)

    def _replay_part(
        self, observer: Observer, event: SendEvent | ReceiveEvent | InternalEvent, step: Step, continues_call: bool
    ) -> None:
        alternatives = (step,) * (event.alternative + 1)  # the event selects its step by this index
        observer.run.calls = cast(ModelCalls, _StubCalls(self.run.calls, alternatives))
        observer.continues_call = continues_call
        Observer.take(observer, event)

    def _find_parts(self, p: int, outcome: StepTaken, final_state: Any) -> list[Step]:
        """Return steps of the formulas that add up to Python's step at p. Raises Unsupported if there are none."""
        packets = [to_immutable(transit.packet) for transit in outcome.transmitted]
        whole = Step(final_state, tuple(packets), outcome.delivered)
        call = build_call(self, p, outcome.taken or outcome.message)
        comparison = ProtocolComparison(self.protocol, call, [whole], Tally())
        parts = comparison.split_into_iterations(comparison.targets[0])
        # The packets of a part have no order, so they get Python's. Across the parts, the copies to each receiver must
        # then be in Python's order too.
        steps = [
            Step(part.state, tuple(sorted(part.packet_counts.elements(), key=packets.index)), part.delivered)
            for part in parts
        ]
        reproduced = [packet for step in steps for packet in step.packets]
        if not steps or _copies_by_receiver(reproduced) != _copies_by_receiver(packets):
            raise diagnose_mismatch(comparison)
        return steps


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
