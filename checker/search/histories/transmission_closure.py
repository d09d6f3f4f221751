"""Computes the closure of models with buffers, protocol packets or faults (see README.md).

`Closure` tells from causal pasts whether a packet can meet a local state. That fails here: an acknowledgement is in no
causal past, so a past does not show whether it was sent or received. This closure therefore tracks transmissions. A
knowledge node is offered the parcels that it knows of, and those sent from *linked* frontiers, which can coexist with
its own.

For example, Q acknowledges two messages of P with equal packets. These are one packet of the model, but two parcels, so
a node of P can tell that it has received one and still awaits the other.
"""

from copy import copy
from typing import Any

import numpy as np

from precede.checker.core.limits import LimitMonitor
from precede.checker.support.stop_reason import Stopped, StopReason
from ..explicit.checks.property_monitors import PropertyMonitor
from ..explicit.state_space import StateSpace
from ..explicit.states.missing_steps import list_missing_steps
from ..explicit.steps.local_steps import WAITS_NEEDLESSLY
from ..explicit.storage.allocation import reserve, reserve_hashed
from ..explicit.storage.tables import Array
from .base import BaseClosure
from .channel_order import offer_in_order
from .tables import SendScript, Span, iter_pair_batches, new_pair_buffer
from .transmission_faults import count_unknown_parcels, drop_excess_faults, take_crashes, take_receipts
from .transmission_pairing import index_nodes, index_parcels, index_transmissions, pair_nodes, pair_parcels
from .transmission_steps import (
    intern_knowledge,
    intern_node,
    newest_known,
    record_needless_delays,
    take_internals,
    take_sends,
)
from .transmission_tables import new_transmission_tables
from .violations import new_violation_log, record_initial

BATCH_SIZE = 1 << 14
"""The number of (node, parcel) pairs in one batch."""

DUPLICATES_NOTE = (
    "a duplicate was allowed to arrive at any time after its original: every run is covered, but counts may include "
    "what no run has"
)

ENDLESS_REASON = Stopped(
    "a process may transmit the same packets again and again, so its history grows without end",
    StopReason.UNBOUNDED_HISTORY,
)


class TransmissionClosure(BaseClosure):
    """Computes the closure in rounds: index the new objects, let new nodes act, and try new pairs."""

    def __init__(self, space: StateSpace, monitor: PropertyMonitor, watch: LimitMonitor) -> None:
        super().__init__(space, monitor, watch)
        self.buffer = new_pair_buffer(BATCH_SIZE)  # for one batch of pairs
        self.starts: list[int] = space.initial_state()[: space.processes].tolist()  # the initial local states
        if monitor.active:
            monitor.check_new_objects()
        self._restart(space.bounds.sends - 1)

    def _restart(self, max_sends: int) -> None:
        """Start again from the initial states, linking only frontiers that know at most `max_sends` sends together.

        Links serve to find packets that a node does not know of. If only sends transmit, such a packet is one more
        send, so `max_sends` can be one less than the bound, which saves work.
        """
        self.max_sends = max_sends
        self.violations = new_violation_log()
        self.net = new_transmission_tables(self.space.system)
        self.pairs = self.rounds = 0
        self._indexed = {"events": 1, "nodes": 0, "parcels": 1}  # where the next round's new entries begin
        for process, state in enumerate(self.starts):
            # Entry `process` is the next free one: with its owner set, it is the empty knowledge of that process.
            self.net.knowledge.owner[process] = process
            intern_node(self.net.nodes, state, intern_knowledge(self.net.knowledge), 0, 0)  # 0, 0: no step led here
        record_initial(self.violations, self.space.locals, self.space.processes)

    def run(self) -> None:
        """Run rounds until nothing new appears or a limit is reached."""
        while not self._must_stop():
            # `has_others`: not only sends transmit, so frontiers that know all sends together can exchange packets.
            if self.net.has_others[0] and self.max_sends < self.space.bounds.sends:
                self._restart(self.space.bounds.sends)
            events, nodes, parcels = (self._take_pending(name) for name in ("events", "nodes", "parcels"))
            if nodes.is_empty:  # a step with new parcels also leads to a new node, which knows of its transmission
                self.complete = True
                return
            self._index_range(index_transmissions, *events)
            self._index_range(index_nodes, *nodes)
            index_parcels(self.net, *parcels)
            self.rounds += 1
            if not (self._take_own_steps(*nodes) and self._process_pairs(nodes, parcels)):
                return

    def link_all_frontiers(self) -> TransmissionClosure:
        """Return this closure with links also between frontiers that know all sends together. Calls no model."""
        if self.max_sends == self.space.bounds.sends:
            return self
        linked = copy(self)  # it shares `space`, with all local steps; `_restart` gives it tables of its own
        linked.complete = False
        linked._restart(self.space.bounds.sends)
        linked.run()
        return linked

    def _must_stop(self) -> bool:
        if self.net.endless[0]:
            self.watch.reason = ENDLESS_REASON
            return True
        sizes = int(self.net.nodes.size[0]), self.pairs, int(self.net.parcels.size[0]) - 1
        return self.watch.must_stop(*sizes, self.rounds, "histories")

    def _take_pending(self, name: str) -> Span:
        """Return the entries of the table `name` that were added since the last call."""
        begin, end = self._indexed[name], int(getattr(self.net, name).size[0])
        self._indexed[name] = end
        return Span(begin, end)

    def _index_range(self, index_kernel: Any, begin: int, end: int) -> None:
        """Let a kernel index the entries `begin` to `end - 1`. It stops when it lacks room, and is then given more."""
        while begin < end:
            net = self.net
            extra = end - begin
            reserve(net.cells, max(len(net.cells.item) // 2, 4 * (len(net.frontiers.owner) + extra)))
            net = self.net = net._replace(frontiers=reserve_hashed(net.frontiers, extra))
            max_frontiers = int(net.frontiers.size[0]) + extra
            begin = index_kernel(net, begin, end, max_frontiers, self.max_sends)

    def _take_own_steps(self, begin: int, end: int) -> bool:
        """Take the sends, internal steps and crashes of the nodes `begin` to `end - 1`; False if interrupted."""
        space, nodes = self.space, self.net.nodes
        new_nodes = np.arange(begin, end, dtype=np.int32)
        states = nodes.state[begin:end]
        # No node sees all sends of a run. Those that it knows of are never more, so this test loses no run.
        known_sends = self.net.frontiers.total[nodes.frontier[begin:end]]
        senders = new_nodes[(known_sends < space.bounds.sends) & (space.locals.sent[states] < space.per_process)]
        # `others` are the nodes whose internal steps and crashes are taken.
        others = new_nodes if space.system.has_internal or space.system.crashes else new_nodes[:0]
        no_pairs = np.zeros((0, 2), np.int32)
        if not self._compute_local_steps(no_pairs, np.unique(nodes.state[senders]), np.unique(nodes.state[others])):
            return False
        width = space.choices.shape[1]
        for batch in _split_batches(senders, BATCH_SIZE // width):
            self._reserve(len(batch) * width)
            take_sends(self.net, space.kernel_tables, self.violations, batch)
        kernels = (take_internals, take_crashes) if space.system.crashes else (take_internals,)
        for take in kernels:
            for batch in _split_batches(others, BATCH_SIZE):
                self._reserve(len(batch))
                take(self.net, space.kernel_tables, self.violations, batch)
        return True

    def _process_pairs(self, nodes: Span, parcels: Span) -> bool:
        """Compute the receipts of all compatible pairs with a new member; return False if stopped."""
        sends = self.space.bounds.sends

        # These read `self.net` at each call, since `_receive` replaces it between two batches.
        def new_nodes(begin: int) -> int:
            return int(pair_nodes(self.net, self.buffer, begin, nodes.end, sends))

        def new_parcels(begin: int) -> int:
            return int(pair_parcels(self.net, self.buffer, begin, parcels.end, nodes.begin, sends))

        # New nodes meet all parcels, and new parcels only the older nodes, so that no pair is listed twice.
        of_new_nodes = iter_pair_batches(self, new_nodes, *nodes)
        of_new_parcels = iter_pair_batches(self, new_parcels, *parcels)
        return all(map(self._receive, of_new_nodes)) and all(map(self._receive, of_new_parcels))

    def _receive(self, pairs: Array) -> bool:
        """Compute the receipts of these (node, parcel) pairs; return False if stopped."""
        space, net = self.space, self.net
        if net.most_faults:
            pairs = pairs[: drop_excess_faults(net, pairs)]
        if space.system.queued:  # channels keep their order, so a parcel may have to wait behind others
            is_offered = offer_in_order(pairs, self._count_unknown_ahead, self._compute_receipts)
            if is_offered is None:
                return False
            if space.system.checks_queued:
                self._record_needless_delays(pairs[~is_offered])
            pairs = pairs[is_offered]
        elif not self._compute_receipts(pairs):
            return False
        if self._must_stop():
            return False
        self.pairs += len(pairs)
        self._reserve(len(pairs))
        take_receipts(self.net, space.kernel_tables, self.violations, pairs)
        return True

    def _to_local_pairs(self, pairs: Array) -> Array:
        """Return the (local state, packet) pair of each (node, parcel) pair."""
        return np.stack([self.net.nodes.state[pairs[:, 0]], self.net.parcels.packet[pairs[:, 1]]], axis=1)

    def _compute_receipts(self, pairs: Array) -> bool:
        none = np.zeros(0, np.int32)
        return self._compute_local_steps(self._to_local_pairs(pairs), none, none)

    def _count_unknown_ahead(self, pairs: Array) -> Array:
        """Count for each pair the parcels ahead in its channel whose receipt is not computed yet, or give BLOCKED."""
        counts = np.zeros(len(pairs), np.int64)
        count_unknown_parcels(self.net, pairs, self.space.known_steps, counts)
        return counts

    def _record_needless_delays(self, blocked: Array) -> None:
        """Check NoNeedlessDelay on (node, parcel) pairs whose parcel its queue holds back."""
        answers = self.space.speculative.find_needless_delays(self._to_local_pairs(blocked))
        record_needless_delays(self.net, self.violations, blocked[answers == WAITS_NEEDLESSLY])

    def _reserve(self, steps: int) -> None:
        """Reserve capacity for the results of `steps` steps with all their alternatives."""
        model, net = self.space.model, self.net
        steps *= model.max_alternatives
        # On an ordered channel a receipt may lose parcels ahead of it. Each loss makes a new knowledge and a new list.
        lost = self.space.system.losses if self.space.system.queued else 0
        longest = self.rounds + lost + 2  # a process receives at most one parcel in each round
        received = steps * (1 + lost) * longest
        reserve(net.parcels, steps * model.max_transmitted)
        self.net = net._replace(
            knowledge=reserve_hashed(net.knowledge, (2 + lost) * steps + 1),
            events=reserve_hashed(net.events, steps),
            nodes=reserve_hashed(net.nodes, steps),
            received=reserve_hashed(net.received, received),
        )

    def _compute_local_steps(self, pairs: Array, senders: Array, others: Array) -> bool:
        """Compute and check the local steps of these pairs and local states; return False if interrupted."""
        space = self.space
        no_joints = np.zeros((0, space.processes), np.int32)
        missing = list_missing_steps(pairs=pairs, senders=senders, others=others, joints=no_joints)
        if not space.compute_missing(missing, self.watch.is_interrupted):
            return False
        if self.monitor.active:
            self.monitor.check_new_steps(missing)
        return True

    @property
    def retained(self) -> Array:
        """A mask of the local states that the closure reached."""
        reached: Array = self.space.locals.reached[: int(self.space.locals.size[0])] != 0
        return reached

    @property
    def is_exact(self) -> bool:
        """Whether all of the closure is in some run: always, except with duplicates on ordered channels."""
        return not (self.space.system.queued and self.space.system.duplicates)

    @property
    def notes(self) -> tuple[str, ...]:
        """The numbers of nodes and parcels, and a note if the closure is not exact."""
        nodes, parcels = int(self.net.nodes.size[0]), int(self.net.parcels.size[0]) - 1
        sizes = f"counted separately for each history of transmissions: {nodes:,} local states, {parcels:,} packets"
        return (sizes,) if self.is_exact else (sizes, DUPLICATES_NOTE)

    def extract_script(self, local: int, packet: int, after: int) -> SendScript:
        """Return the sends that lead to a violating step. Here `local` is a node, and `packet` a parcel."""
        space, net = self.space, self.net
        knowledge = int(net.nodes.knowledge[local])
        parcel = max(0, packet)  # a negative one is no receipt, and parcel 0 is none
        script = []
        for process in range(space.processes):
            # The state just after the newest known transmission of the process knows its sends up to there.
            event = int(newest_known(net, knowledge, parcel, process))
            past = space.locals.past[space.steps.next[net.events.step[event]]]
            script.append(self._list_destinations(int(space.pasts.newest[past, process])) if event else ())
        return tuple(script)


def _split_batches(items: Array, size: int) -> list[Array]:
    return [items[begin : begin + max(1, size)] for begin in range(0, len(items), max(1, size))]
