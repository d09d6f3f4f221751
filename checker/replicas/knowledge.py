"""Which updates a replica has, as far as that follows from its inputs.

A library may hold an update back until those that it depends on have come. So the searches compare two replicas only if
their updates are causally complete.

precede cannot read a packet, so it knows one only by two sets: the updates that it surely carries, and those that it
may carry or depend on. Sets of updates and of packets are bit masks, with one bit for each operation of the run.
"""

from collections.abc import Iterable
from typing import NamedTuple

from .protocol import Interface


class Content(NamedTuple):
    """A packet surely `carries` some updates, and contains or depends on at most those in `past`."""

    carries: int = 0
    past: int = 0


class Effect(NamedTuple):
    """What precede sees of an operation: whether it `sends` a packet and `changes_view`.

    Its replica `has_refused` an earlier input, or `had_unsent`: an unsent update just before the operation.
    """

    sends: bool
    changes_view: bool
    has_refused: bool
    had_unsent: bool


class Knowledge(NamedTuple):
    """What a replica has seen. Every number is a bit mask."""

    has: int = 0
    """The updates that it surely has."""
    past: int = 0
    """The updates that it may have, or on which those may depend."""
    settled: int = 0
    """The value of `has` when that was last causally complete."""
    own: int = 0
    """The updates that it has made itself."""
    own_past: int = 0
    """Its `past` just after the last of them."""
    taken: int = 0
    """The packets that it has sent, received or lost."""
    reported: int = 0
    """Its `past` when it last sent a difference."""
    has_waited: bool = False
    """Whether its updates have ever been causally incomplete."""

    @property
    def is_complete(self) -> bool:
        """Whether none of its updates can be waiting for another."""
        return self.has == self.past

    def follows_one_writer(self, everyone: Iterable[Knowledge]) -> bool:
        """Return whether all its updates are those of one replica, and have come in order.

        Only then is a replica compared although it has an unsent update. A library makes such an update to tidy up, as
        Yjs deletes redundant marks. A concurrent or late update may depend on the part that is gone, so replicas may
        differ until all have tidied alike. But a mere reader must show what its writer has shown.
        """
        return not self.has_waited and any(not self.has & ~writer.own for writer in everyone)

    def learn(self, carries: int, past: int, bit: int) -> Knowledge:
        """Return the knowledge after the packet with this `bit`."""
        has, past = self.has | carries, self.past | past
        settled, has_waited = (has, self.has_waited) if has == past else (self.settled, True)
        return Knowledge(has, past, settled, self.own, self.own_past, self.taken | bit, self.reported, has_waited)

    def operate(self, interface: Interface, name: str, bit: int, effect: Effect) -> tuple[Knowledge, Content]:
        """Return the knowledge after the own operation `name` with this `bit`, and the content of its packet.

        Three kinds of operation only pass on earlier updates: a *snapshot operation* has all that the replica has, a
        *batch operation* all its own, and a *difference* those since its last difference. Any other makes a new update
        if it sends a packet or changes the view. An unsent update counts as a new one of the operation that sends it.
        """
        known, is_new = self, effect.sends and effect.had_unsent
        settled = 0 if effect.has_refused else self.settled  # after a refusal, the replica may lack any update
        if name in interface.snapshots:
            content = Content(settled, self.past)
        elif name in interface.batches:
            content = Content(self.own, self.own_past)
        elif name in interface.differences:
            content = Content(settled & ~self.reported, self.past)
            known = self._replace(reported=self.past)
        else:
            content, is_new = Content(), effect.sends or effect.changes_view
        if is_new:
            content = Content(content.carries | bit, self.past | bit)
            known = known._replace(own=self.own | bit, own_past=content.past)
        return known.learn(content.carries, content.past, bit if effect.sends else 0), content
