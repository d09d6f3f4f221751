"""The packets that have arrived and that the model makes wait, and the order in which they are offered to it again.

A model only says that a packet must wait, not for what, so any step may make any packet ready. Offering all of them
after every step would take quadratic time. So the oldest packet of each sender is offered after every step, which is
all that causal order needs. The others are offered as often as a budget allows, which steps and ticks fill.
"""

from collections import deque
from collections.abc import Iterator

from .journal import Journal
from .link import weigh
from .packets import Arrival

OFFERS_PER_EVENT = 4
OFFERS_PER_TICK = 200
SPARE_OFFERS = 256
"""What the budget may hold beyond one offer for each packet, so that a short backlog never waits for a tick."""


class Queue:
    """The waiting packets of one sender, oldest first: those `refused` in the current state, then the `untried`.

    `weight` is their total size, in the unit of the limits (`weigh`).
    """

    def __init__(self) -> None:
        self.refused: deque[Arrival] = deque()
        self.untried: deque[Arrival] = deque()
        self.weight = 0


class Backlog:
    """The waiting packets of all senders, `size` in all. A `journal` records them for a restart.

    With `may_overtake`, a packet may pass older ones of its sender that the model refuses. That is the kind of channel
    that the checker calls `fifo`, and also a run of `unordered`. Without it, this is `fifo-delivery`.
    """

    def __init__(self, processes: int, may_overtake: bool, journal: Journal | None) -> None:
        self.queues = {sender: Queue() for sender in range(1, processes + 1)}
        self.size = 0
        self._may_overtake, self._journal = may_overtake, journal
        self._refused = 0
        """The number of packets that the model has refused since its last step."""
        self._budget = SPARE_OFFERS
        """How many packets other than the oldest of each sender may still be offered."""

    def __iter__(self) -> Iterator[Arrival]:
        for queue in self.queues.values():
            yield from queue.refused
            yield from queue.untried

    @property
    def has_untried(self) -> bool:
        """Whether a packet may be ready that the budget has not yet allowed to offer."""
        return self._may_overtake and self._refused < self.size

    def add(self, arrival: Arrival, is_refused: bool = False) -> None:
        """Add a packet. `is_refused`: it is the only one of its sender, and the model has just refused it."""
        sender = arrival.packet.sender
        queue = self.queues[sender]
        queue.untried.append(arrival)
        queue.weight += weigh(arrival.data)
        self.size += 1
        self.earn(OFFERS_PER_EVENT)
        if is_refused:
            self.mark_refused(queue)
        if self._journal:
            self._journal.add(f"held:{sender}:{arrival.number}", arrival.data)

    def choose(self) -> Queue | None:
        """Return the queue whose first untried packet is to be offered now, if any."""
        for queue in self.queues.values():
            if queue.untried and not queue.refused:
                return queue
        # A search through the rest starts only if it can be finished, since the next step would undo its work.
        if self.has_untried and self._budget >= self.size - self._refused:
            self._budget -= 1
            return next(queue for queue in self.queues.values() if queue.untried)
        return None

    def mark_refused(self, queue: Queue) -> None:
        """Note that the model has refused the first untried packet of a queue."""
        queue.refused.append(queue.untried.popleft())
        self._refused += 1

    def remove(self, queue: Queue) -> None:
        """Remove the first untried packet of a queue, which the model has taken."""
        arrival = queue.untried.popleft()
        queue.weight -= weigh(arrival.data)
        self.size -= 1
        if not self.size:
            self._budget = SPARE_OFFERS
        if self._journal:
            self._journal.remove(f"held:{arrival.packet.sender}:{arrival.number}")

    def forget_refusals(self) -> None:
        """Note that the model has taken a step."""
        self.earn(OFFERS_PER_EVENT)
        if self._refused:
            self._refused = 0
            for queue in self.queues.values():
                queue.untried.extendleft(reversed(queue.refused))
                queue.refused.clear()

    def earn(self, offers: int) -> None:
        """Add to the budget."""
        self._budget = min(self._budget + offers, self.size + SPARE_OFFERS)
