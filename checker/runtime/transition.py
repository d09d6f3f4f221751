"""The protocol by which the remaining members of a group end an epoch.

The application asks for the same change at each *survivor*, a member that goes on with its state. From then on a
survivor accepts no new message, takes no packet of those who leave, and tells all others its `Progress`:

1. It *drains*, in rounds. It enters the next round when all survivors have reached its own, and it has all packets that
   they had made by then. If no model has transmitted anything during a round, all that can be delivered is delivered.
2. It *freezes*: its model takes no more steps. It sends each destination the messages that may not have reached it.
3. When all survivors are frozen, and it has all their packets, it *hands over* the messages of those who leave.
4. It is ready for the next epoch when the survivors have acknowledged these. So once all are ready, nobody needs more
   of this epoch.
5. It begins the next epoch when all survivors are ready, or when one of them has begun it.

So at each member, all deliveries of one epoch precede those of the next, which keeps causal order across the change.

A request can be revised, for example if another member dies meanwhile. But once a member is ready, another may have
begun the epoch. From then on it may only ask for fewer survivors, and only those can lead it into the next epoch. So
two members that begin different epochs of one number never both count each other as survivors.
"""

from typing import Any

from .epoch import Activity, Epoch
from .errors import ChangeConflict
from .frames import Progress, read_change, read_progress
from .link import MAX_BACKOFF
from .roster import Change, join_numbers

REPEAT_SECONDS = 0.2
PATIENT_ROUNDS, PATIENT_ROUNDS_PER_MEMBER = 64, 8
"""A model with a token or heartbeats never rests. It is frozen after so many rounds without a delivery, which let a
token circle several times. If that is too early, a message is reported as undeliverable; none is lost or early."""


class Transition:
    """The end of `epoch` at member `me`. `own` is its progress, or None while it has asked for no change."""

    def __init__(self, me: int, epoch: Epoch) -> None:
        self._me, self._epoch = me, epoch
        self.own: Progress | None = None
        self._promised: list[Change] = []
        """The changes for which this member has been ready, each with fewer survivors than the one before."""
        self.heard: dict[int, Progress] = {}
        """The latest progress of each peer. It is not stored, since the peers repeat it."""
        self.untold: set[int] = set()
        """The peers that are to get this member's progress."""
        self._begun: Change | None = None
        """The change with which a survivor has begun the next epoch."""
        self._activity: Activity | None = None
        """What the model had done when the present round began; None after a restart."""
        self._has_handed_over = False  # for the present request; a restart repeats that
        self._has_ticked = False  # in this round; a model with steps left gets a tick in each
        self._deadline: float | None = None  # when to repeat the progress; `_backoff` multiplies the interval
        self._backoff = 1

    def request(self, change: Change) -> None:
        """Ask for a change, or revise the request. Raises ChangeConflict if it is too late for that."""
        if self.own and self.own.change == change:
            return
        if self._promised and change != (promised := self._promised[-1]):
            has_fewer_survivors = self._find_survivors(change) < self._find_survivors(promised)
            if not has_fewer_survivors:
                raise ChangeConflict(
                    f"epoch {change.epoch} may have begun with {promised}: finish that change, or leave out or replace "
                    "a further member that has died"
                )
        own = self.own or Progress(change)
        self._begun, self._activity, self._has_handed_over = None, self._epoch.read_activity(), False
        self._publish(
            own._replace(change=change, last_active_round=own.round, last_useful_round=own.round, is_ready=False)
        )

    def excludes(self, peer: int) -> bool:
        """Return whether this member has asked to go on without `peer`."""
        return self.own is not None and not self.own.change.keeps(peer)

    def hear(self, peer: int, progress: Progress) -> None:
        """Take the progress of a peer."""
        before = self.heard.get(peer)
        if before and progress.serial <= before.serial:
            return
        self.heard[peer] = progress
        if before and before.change != progress.change:  # under its earlier request, it may have ignored our packets
            self._epoch.find_link(peer).resend()

    def reconnect(self, peer: int) -> None:
        """Tell a peer this member's progress again, and take its next report whatever the serial number: it may have
        been restored from a backup."""
        if self.own:
            self.untold.add(peer)
        if peer in self.heard:
            self.heard[peer] = self.heard[peer]._replace(serial=0)

    def follow(self, change: Change) -> bool:
        """Note that a survivor has begun the next epoch. Return False if this member has never been ready for that."""
        if change in self._promised:
            self._begun = change
        return change in self._promised

    def advance(self) -> Change | None:
        """Take all steps of the protocol that are possible. Return the change once the next epoch can begin."""
        while self.own and not self._begun and not self.list_awaited():
            if self.own.is_ready:
                return self.own.change
            if self._has_handed_over:
                self._promised.append(self.own.change)
                self._publish(self.own._replace(is_ready=True))
            elif self.own.is_frozen:
                self._epoch.hand_over(self.own.change)
                self._has_handed_over = True
            elif self._is_drained(self.own):
                self._epoch.freeze()
                self._publish(self.own._replace(is_frozen=True))
            elif self._has_ticked or not self._epoch.scheduler.may_step:
                self._enter_next_round(self.own)
            else:
                break
        return self._begun

    def list_awaited(self) -> list[int]:
        """Return the survivors for which the next step waits."""
        if not (own := self.own):
            return []
        return [peer for peer in sorted(self._find_survivors(own.change)) if not self._has_caught_up(peer, own)]

    def _has_caught_up(self, peer: int, own: Progress) -> bool:
        theirs, link = self.heard.get(peer), self._epoch.find_link(peer)
        if theirs is None or theirs.change != own.change or link.received < theirs.packets:
            return False
        if own.is_ready:
            return theirs.is_ready
        if own.is_frozen:
            return theirs.is_frozen and not link.unacknowledged
        return theirs.is_frozen or theirs.round >= own.round

    def _is_drained(self, own: Progress) -> bool:
        draining = [own, *(self.heard[p] for p in self._find_survivors(own.change) if not self.heard[p].is_frozen)]
        patience = PATIENT_ROUNDS + PATIENT_ROUNDS_PER_MEMBER * len(self._epoch.roster.members)
        is_quiescent = all(each.last_active_round < own.round for each in draining)
        return is_quiescent or all(each.last_useful_round + patience < own.round for each in draining)

    def _enter_next_round(self, own: Progress) -> None:
        before, now = self._activity, self._epoch.read_activity()
        own = own._replace(round=own.round + 1)
        if before is None or now.packets != before.packets or self._epoch.scheduler.may_step:
            own = own._replace(last_active_round=own.round)
        if before is None or now._replace(packets=before.packets) != before:  # more than its packets has changed
            own = own._replace(last_useful_round=own.round)
        self._activity, self._has_ticked = now, False
        self._publish(own)

    def _find_survivors(self, change: Change) -> set[int]:
        """Return the survivors other than this member."""
        return {peer for peer in self._epoch.peers if change.keeps(peer)}

    def _publish(self, own: Progress) -> None:
        self.own = own._replace(serial=own.serial + 1)
        self.untold, self._deadline, self._backoff = set(self._epoch.peers), None, 1

    def tick(self, now: float) -> None:
        """Repeat this member's progress, ever less often, since frames may be lost and peers restarted."""
        if self.own is None:
            return
        self._has_ticked = True
        if self._deadline is not None and now >= self._deadline:
            self.untold.update(self._epoch.peers)
            self._deadline, self._backoff = None, min(2 * self._backoff, MAX_BACKOFF)
        if self._deadline is None:
            self._deadline = now + REPEAT_SECONDS * self._backoff

    def explain_conflict(self) -> str | None:
        """Return which survivor asks for another change than this member, if any."""
        for peer, theirs in sorted(self.heard.items()):
            if self.own and theirs.change != self.own.change and not self.excludes(peer):
                return (
                    f"for epoch {self.own.change.epoch}, process {self._me} asks for {self.own.change}, but process "
                    f"{peer} for {theirs.change}: call change_members again, with the same arguments at both"
                )
        return None

    def explain(self) -> str | None:
        """Return what the change waits for; None if nobody has asked for one."""
        if self.own:
            awaited = join_numbers(self.list_awaited() or [self._me])
            return self.explain_conflict() or (
                f"the change to epoch {self.own.change.epoch} waits for process {awaited}; each remaining member must "
                "be reachable, and call change_members"
            )
        for peer, theirs in sorted(self.heard.items()):
            remedy = "call change_members here too" if theirs.change.keeps(self._me) else "this node is to leave"
            return f"process {peer} asks to begin epoch {theirs.change.epoch} with {theirs.change}: {remedy}"
        return None

    def read_record(self) -> tuple[Progress, list[Change]] | None:
        """Return what `restore` needs."""
        return None if self.own is None else (self.own, self._promised)

    def restore(self, own: Any, promised: Any) -> None:
        """Go on from the decoded result of `read_record`. Raises FrameError."""
        self.own, self._promised = read_progress(own), list(map(read_change, promised))
        self.untold = set(self._epoch.peers)
        if self.own.is_frozen:
            self._epoch.freeze()
