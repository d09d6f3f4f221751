"""The closure for a model whose only difference from a direct one is that it holds early packets in a buffer.

Such a model transmits one packet to each destination of a message, and nothing else. A process has then received a
packet exactly if it holds or has delivered the message. So no history of transmissions is needed, and symmetry
reduction applies as for a direct model. But a process must learn of a packet's sends when it receives the packet,
since its state depends on them from then on; its dependencies still grow only by deliveries
(`StepRules.learns_on_receipt`).

Nothing is assumed about the loop over the buffer: the model is called with every order of arrival. Nor does a model
declare that it is of this kind. Each step is inspected, and the first other one ends this closure.
"""

# mypy: disable-error-code="no-any-return"

from functools import cached_property

from precede.checker.core.limits import LimitMonitor
from precede.checker.support.native.arrays import Int32s, Int64s
from precede.checker.support.native.kernels import inlined, kernel
from ..explicit.checks.local_checks import INTEGRITY, NEEDLESS_DELAY
from ..explicit.checks.property_monitors import PropertyMonitor
from ..explicit.state_space import InternalAnswers, KernelRunner, StateSpace
from ..explicit.steps.abstraction_levels import FULL
from ..explicit.steps.causal_pasts import is_addressed
from ..explicit.storage.tables import Array, SpaceTables
from .closure import Closure, has_single_copies
from .past_sizes import count_deliveries
from .symmetry import SymmetryBasis

RECEIPTS_NOTE = "the counted pasts also hold the sends that a process knows of from packets in its buffer"


class MoreThanBuffers(Exception):
    """A `BufferClosure` was given up, and the caller prefers global states to a `TransmissionClosure`."""


class BufferClosure(Closure):
    """A closure with full pasts for a model that is not direct. If it `may_miss_runs`, it was given up."""

    def __init__(
        self,
        space: StateSpace,
        monitor: PropertyMonitor,
        watch: LimitMonitor,
        basis: SymmetryBasis | None,
        *,
        must_decide_delivery: bool,
    ) -> None:
        space.rules = space.rules._replace(learns_on_receipt=True)
        super().__init__(space, monitor, watch, FULL, basis)
        self._must_decide_delivery = must_decide_delivery
        self._only_buffers = True

    @property
    def may_miss_runs(self) -> bool:
        """Also true if the model does more than buffer, or if a needless delay leaves Delivery open."""
        leaves_delivery_open = self._must_decide_delivery and self.has_unjustified_wait
        return not self._only_buffers or leaves_delivery_open or super().may_miss_runs

    @cached_property
    def is_exact(self) -> bool:
        """Whether every local state and packet of the closure is known to occur in a real run.

        Here a past may have several states, whose buffers differ. It suffices that they all send the same packets.
        """
        return self._only_buffers and has_single_copies(self.space)

    @property
    def has_exact_costs(self) -> bool:
        """Always False: a violation's cost counts sends and deliveries, but its run may have receipts that buffer."""
        return False

    @property
    def notes(self) -> tuple[str, ...]:
        """How the counts differ from those of the state engine, and the notes of any closure."""
        return (RECEIPTS_NOTE, *super().notes)

    def _must_stop(self) -> bool:
        return self.may_miss_runs or super()._must_stop()  # then further rounds would be wasted

    def _build_sends(
        self, senders: Array, skipped: Array, others: Array, internal: InternalAnswers, run_kernel: KernelRunner
    ) -> None:
        super()._build_sends(senders, skipped, others, internal, run_kernel)
        self._note_steps(are_plain=are_plain_sends(self.space.kernel_tables, senders))

    def _inspect_receipts(self, pairs: Array, results: Array) -> None:
        self._note_steps(are_plain=are_plain_receipts(self.space.kernel_tables, pairs, results))

    def _note_steps(self, *, are_plain: bool) -> None:
        """Record whether the model still only buffers (`are_plain`), and whether it had a needless delay."""
        self._only_buffers &= bool(are_plain)
        # Here a message also waits in the buffer, and not only in transit. NEEDLESS_DELAY covers both.
        self.has_unjustified_wait = bool(self.get_violated_bits(NEEDLESS_DELAY))


@inlined
def count_arrived(space: SpaceTables, local: int) -> int:
    """Count the messages that a local state holds or has delivered."""
    count, cell = count_deliveries(space.pasts, space.locals.past[local]), space.locals.held[local]
    while cell > 0:
        count += 1
        cell = space.held.rest[cell]
    return count


@kernel
def are_plain_receipts(space: SpaceTables, pairs: Int32s, results: Int64s) -> bool:
    """Return whether these receipts transmit nothing, and deliver only messages that have arrived, each once."""
    steps = space.steps
    for place in range(len(pairs)):
        step = results[place]
        while step >= 0:
            arrivals = count_arrived(space, steps.next[step]) - count_arrived(space, pairs[place, 0])
            if steps.length[step] > 0 or arrivals != 1 or steps.flags[step] & INTEGRITY != 0:
                return False
            step = steps.alternative[step]
    return True


@inlined
def is_plain_send(space: SpaceTables, local: int, step: int) -> bool:
    """Return whether a send transmits one packet with its message to each destination, and nothing else.

    A sender that receives its own copy within the send transmits none to itself. No other message may arrive.
    """
    steps, packets, sends = space.steps, space.packets, space.sends
    after = steps.next[step]
    sender = space.pasts.owner[space.locals.past[after]]
    event = space.pasts.newest[space.locals.past[after], sender]
    arrivals = count_arrived(space, after) - count_arrived(space, local)
    if steps.flags[step] & INTEGRITY != 0 or arrivals > (1 if space.rules.takes_own else 0):
        return False
    for process in range(space.system.processes):
        copies = arrivals if process == sender else 0
        for item in range(steps.first[step], steps.first[step] + steps.length[step]):
            packet = space.local_packets.items[item]
            if packets.event[packet] != event:
                return False
            if packets.to[packet] == process:
                copies += 1
        if copies != (1 if is_addressed(space.rules, sends, event, process) else 0):
            return False
    return True


@kernel
def are_plain_sends(space: SpaceTables, senders: Int32s) -> bool:
    """Return whether `is_plain_send` is true of all sends of these local states."""
    for local in senders:
        for choice in range(space.system.width):
            step = space.send_steps.items[space.locals.sends[local] + choice]
            while step >= 0:
                if not is_plain_send(space, local, step):
                    return False
                step = space.steps.alternative[step]
    return True
