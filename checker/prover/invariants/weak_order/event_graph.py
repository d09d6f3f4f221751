"""Records the events of runs with their dependencies, for a model with semantic order.

Each `EventNode` is one event of one process: a send, a delivery or an internal event. It points to the previous event
of its process, to the event on which it depends, and for a delivery to the send. Equal histories share their nodes.

The nodes also determine the model's state, which `EventGraph` recomputes by replaying the calls. So a guessed test such
as "this send is a barrier" can be evaluated at any past event, long after the run (`holds`). interpretations.py builds
its tables from this graph.

The events of a process are numbered from 1, and depending on 0 means depending on nothing.
"""

from functools import cache
from typing import Any

from precede.checker.core.causal_past import Past, Sent
from precede.checker.core.model_calls import ModelCalls
from precede.models import Message, Packet
from ...trusted.smt.evaluation import Interpretation, Tables
from ...trusted.smt.terms import Term
from ...trusted.symexec.encoding.tabulation import tabulate
from ...trusted.symexec.translation.algorithm import SymbolicAlgorithm
from ...trusted.symexec.translation.model_interface import DEPENDS_ON, ME, STATE
from ..base.interpretations import collect_integers


class EventNode:
    """A process at its start or after one of its events, under semantic order.

    `before` is its previous node, `sent` what it sends or delivers, `send_node` the node of the send if it is a
    delivery, and `depends_on` the number of the earlier event of the process on which it depends.
    """

    def __init__(
        self,
        process: int,
        before: EventNode | None = None,
        sent: Sent | None = None,
        depends_on: int = 0,
        send_node: EventNode | None = None,
    ) -> None:
        self.process, self.before, self.sent = process, before, sent
        self.depends_on, self.send_node = depends_on, send_node
        self.timeline: tuple[EventNode, ...] = (*(before.timeline if before else ()), self)
        """The nodes of this process up to this one, indexed by event number. The first is its start."""
        # An event depends directly on the event that it names, and a delivery also on its send.
        sources = [node for node in (before and before.timeline[depends_on], send_node) if node]
        own = [sent.message] if sent else []
        self.dependencies: frozenset[Message] = frozenset(own).union(*(node.dependencies for node in sources))
        """The messages that this event sends or depends on."""
        predecessors = [node for node in (before, send_node) if node]
        self.known: frozenset[EventNode] = frozenset([self]).union(*(node.known for node in predecessors))
        """The nodes in the causal past of this one, including itself."""

    @property
    def previous(self) -> EventNode:
        """`before`, of a node that is not the start."""
        assert self.before is not None
        return self.before


class EventGraph:
    """The interned event nodes of one model with a fixed number of processes, and the model's step at each."""

    def __init__(self, calls: ModelCalls, algorithm: SymbolicAlgorithm, processes: int) -> None:
        self.calls = calls
        self.algorithm = algorithm
        self.processes = processes
        # `step(node)` and `holds(test, node)` are cached, so that each event is replayed only once.
        self.step, self.holds = cache(self._step), cache(self._holds)
        self._interpretation = cache(self._interpret_pre_state)
        self._nodes: dict[Any, EventNode] = {}  # by the arguments of `_intern`
        self._sends: dict[int, tuple[Sent, EventNode]] = {}  # by identity: a Sent with events is slow to hash

    def node_at(self, process: int, past: Past) -> EventNode:
        """Return the node of a process with this past."""
        node = self._intern(process)
        for kind, sent, depends_on in past.events:
            send_node = self.node_of_send(sent) if sent and kind != "send" else None
            node = self._intern(process, node, sent, depends_on, send_node)
        return node

    def node_of_send(self, sent: Sent) -> EventNode:
        """Return the node just after a send."""
        if id(sent) not in self._sends:
            sender = sent.message.sender
            node = self._intern(sender, self.node_at(sender, sent.past), sent, sent.depends_on or 0)
            self._sends[id(sent)] = (sent, node)
        _, node = self._sends[id(sent)]
        return node

    def _intern(
        self,
        process: int,
        before: EventNode | None = None,
        sent: Sent | None = None,
        depends_on: int = 0,
        send_node: EventNode | None = None,
    ) -> EventNode:
        """Return the one node with these parts, and create it if there is none yet."""
        if (key := (process, before, sent and sent.message, depends_on, send_node)) not in self._nodes:
            self._nodes[key] = EventNode(process, before, sent, depends_on, send_node)
        return self._nodes[key]

    def state(self, node: EventNode) -> Any:
        """Return the model's state at a node. `depends_on` identifies the alternative that each event took."""
        return self.step(node).state if node.before else self.calls.start(node.process)

    def _step(self, node: EventNode) -> Any:
        """Call the model again in the state before the event, and return the Step that the event took."""
        state, p = self.state(node.previous), node.process
        if node.send_node:  # a delivery: its packet is among those of the replayed send
            packet = next(packet for packet in self.step(node.send_node).packets if packet.to == p)
            steps = self.calls.receive(state, packet)
        else:
            steps = self.calls.send(state, node.sent.message) if node.sent else self.calls.internal(p, state)
        return next(step for step in steps if step.depends_on == node.depends_on)

    def _interpret_pre_state(self, node: EventNode) -> Interpretation:
        """Return the state before the event as tables, on which a formula can be evaluated."""
        tables = Tables()
        tabulate(self.algorithm.state, self.state(node.previous), STATE, tables)
        # Quantifiers over integers range over the numbers of the events, and over all numbers that the state stores.
        numbers = sorted({*range(len(node.timeline)), *collect_integers(tables)})
        return Interpretation(self.processes, numbers, tables, {ME: node.process, DEPENDS_ON: node.depends_on})

    def _holds(self, test: Term, node: EventNode) -> bool:
        """Evaluate a formula in the state before the event."""
        return bool(test.data if test.op == "const" else self._interpretation(node).evaluate(test))

    def find_sends(self, packet: Packet, past: Past) -> list[Sent]:
        """Return the sends that may have transmitted the packet, given the sender's past just before.

        A packet does not say on which event its send depended. So there is one for each choice that gives this packet.
        """
        if not self.algorithm.semantic:
            return [Sent(packet.message, past)]
        steps = self.calls.send(self.state(self.node_at(packet.sender, past)), packet.message)
        return [Sent(packet.message, past, step.depends_on) for step in steps if packet in step.packets]
