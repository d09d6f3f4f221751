"""The delivery rule of a model with a hold-back buffer, as a direct model.

The *rule* is what the model's own `receive` does when nothing else is waiting: it delivers the packet's message and
changes the state, or the packet waits. `RuleModel` gives each call the empty buffer of a new process, and takes the
buffer out of the result. Its methods are translated path by path (see the package `paths`), and `waiting` has the
obligations that a packet really waits.

A proof of the rule is none of the model, whose buffer may lose or overlook a packet.

Since the buffer starts empty, `while`, recursion and any position in a list or deque may be used on it. A `while` may
have 5 iterations, and a function may be 4 calls deep in itself. A loop over a queue for each sender must do nothing for
an empty queue.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from precede.models import Message, Model, Packet, Step


def let_wait(buffer: Any, state: Any, packets: Any) -> None:
    """Mark a receipt that delivers nothing. The translation turns what it leaves behind into proof obligations."""


@dataclass(frozen=True)
class RuleModel(Model):
    """The rule of `inner`. Its state is that of `inner`, with the number of processes in place of the buffer."""

    inner: Model
    read_buffer: Callable[[Any], Any]
    with_buffer: Callable[[Any, Any], Any]
    """Returns a state with another value in place of its buffer. It may change the state."""
    must_keep: bool = True
    """Whether the proof must show that a waiting packet is in the buffer. Without that, it shows no liveness."""

    def is_own_file(self, file: str) -> bool:
        """Return whether a file has code of this wrapper, which the user cannot change."""
        return file in (__file__, self.read_buffer.__code__.co_filename)

    def start(self, me: int, processes: int) -> Any:
        """Return the initial state, without its buffer."""
        return self.with_buffer(self.inner.start(me, processes), processes)

    def send(self, state: Any, message: Message) -> Step | None:
        """Send as `inner` does while no packet waits."""
        processes = self.read_buffer(state)
        step: Any = self.inner.send(self._add_empty_buffer(state, message.sender, processes), message)
        if step is None:
            return None
        return Step(self.with_buffer(step.state, processes), step.packets, step.delivered)

    def receive(self, state: Any, packet: Packet) -> Step | None:
        """Receive as `inner` does while no other packet waits; None if it delivers nothing."""
        processes = self.read_buffer(state)
        step: Any = self.inner.receive(self._add_empty_buffer(state, packet.to, processes), packet)
        if step is None:
            return None
        if not step.delivered:
            let_wait(self.read_buffer(step.state), self.with_buffer(step.state, processes), step.packets)
            return None
        return Step(self.with_buffer(step.state, processes), step.packets, step.delivered)

    def _add_empty_buffer(self, state: Any, me: int, processes: int) -> Any:
        return self.with_buffer(state, self.read_buffer(self.inner.start(me, processes)))
