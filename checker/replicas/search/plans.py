"""Plans of random runs, and their features. `swarm` draws them, and `plan_trace` reads one from a trace.

A plan, such as "1 inserts a, 2 deletes, 2 receives the update of the insertion", is fixed before any replica has
answered, so that a program can play it all at once. A step that turns out to be impossible is left out, as is the
receipt of an update that was not sent. So any part of a plan is a plan too.
"""

from collections.abc import Iterable
from itertools import count
from string import ascii_letters
from typing import NamedTuple

from precede.checker.core.trace.data import Trace, TracePacket
from precede.checker.support.errors import UsageError
from ..execution import list_moves
from ..problem import ReplicaProblem
from ..protocol import name_value

# The features that are no operations. Each has a space in it, which no name of an operation has.
RELOAD, JUMP, REORDERING = "a reload", "a jump of a clock", "updates out of causal order"
DUPLICATE, LOSS, VALUES = "a duplicate", "a loss", "an unusual value"
SUFFIXES = ("x", "xyz", "é", "\N{GRINNING FACE}", "x" * 300)
"""What makes a value unusual, the simplest first. Values stay distinct, since each begins with its own name."""
CHOICES_PER_OPERATION = 12
"""A *choice* is a random number by which an operation picks, say, a position in a list."""
MAX_CHOICE = 60
"""A choice is taken modulo the number of alternatives. Most small numbers divide this one."""
END_OF_CHOICES = -1
"""Follows the choices that `call_shrinking` has written out. An operation that makes many calls stops there."""


class Step(NamedTuple):
    """One step of a plan.

    `kind` is "operation", "reload", "receive", "duplicate", "lose", or "drain": deliver the packets of a sync protocol
    until none is left. `label` identifies an operation. In other steps it names the operation whose update is meant, or
    in a sync protocol selects among the packets that the channels offer to the replica.
    """

    kind: str
    replica: int  # from 1
    label: int = 0
    name: str = ""  # this and the next two: of an operation
    value: str = ""
    choices: tuple[int, ...] = ()
    jump: int = 0  # milliseconds by which the replica's clock jumps before the step

    def with_plain_value(self) -> Step:
        """Return this step without an unusual value."""
        return self._replace(value=plain_value(self.label)) if self.name else self


class Plan(NamedTuple):
    """The steps of a run of `processes` replicas."""

    processes: int
    steps: tuple[Step, ...]

    def with_step(self, index: int, step: Step) -> Plan:
        """Return this plan with one step replaced."""
        return Plan(self.processes, (*self.steps[:index], step, *self.steps[index + 1 :]))

    def without(self, operations: Iterable[Step]) -> Plan:
        """Return this plan without these operations. The receipts of their updates stay in it."""
        labels = {step.label for step in operations}
        kept = (step for step in self.steps if step.kind != "operation" or step.label not in labels)
        return Plan(self.processes, tuple(kept))

    def list_operations(self) -> list[Step]:
        """Return the steps that are operations."""
        return [step for step in self.steps if step.kind == "operation"]


def plain_value(label: int) -> str:
    """Return the usual value of the operation with this label: one letter, as long as there are letters left."""
    return ascii_letters[label] if label < len(ascii_letters) else name_value(label)


class Network:
    """Says which updates a `channel` may deliver next. It assumes that every operation sends one."""

    def __init__(self, processes: int, channel: str) -> None:
        self._channel = channel
        # For each replica: the updates that it has sent, received or lost.
        self._taken = dict.fromkeys(range(1, processes + 1), 0)
        self._own = dict(self._taken)  # for each replica: the updates that it has sent
        self._after: dict[int, int] = {}
        """For each label: the updates that must be taken first. All these sets are bit masks of labels."""
        self.waiting: dict[int, list[int]] = {me: [] for me in self._taken}
        """For each replica: the labels of the updates in transit to it, the oldest first."""

    def send(self, sender: int, label: int) -> None:
        """Broadcast the update of an operation."""
        self._after[label] = {"causal": self._taken[sender], "fifo": self._own[sender]}.get(self._channel, 0)
        self._taken[sender] |= 1 << label
        self._own[sender] |= 1 << label
        for me, labels in self.waiting.items():
            if me != sender:
                labels.append(label)

    def offers(self, me: int, label: int) -> bool:
        """Return whether a replica may take this update now, for the first time or again."""
        is_own = self._own[me] >> label & 1
        return label in self._after and not is_own and not self._after[label] & ~self._taken[me]

    def take(self, me: int, label: int) -> None:
        """Note that a replica has received or lost an update."""
        if not self._taken[me] >> label & 1:
            self._taken[me] |= 1 << label
            self.waiting[me].remove(label)


def restrict_to_channel(plan: Plan, channel: str) -> Plan:
    """Return a plan of broadcast updates without the steps that the channel forbids."""
    network, steps = Network(plan.processes, channel), []
    lost: set[tuple[int, int]] = set()
    for step in plan.steps:
        if step.kind == "operation":
            network.send(step.replica, step.label)
        elif step.kind != "reload":
            if not network.offers(step.replica, step.label) or (step.replica, step.label) in lost:
                continue
            if step.kind == "lose":
                if step.label not in network.waiting[step.replica]:
                    continue
                lost.add((step.replica, step.label))
            network.take(step.replica, step.label)
        steps.append(step)
    return Plan(plan.processes, tuple(steps))


def deliver_rest(plan: Plan) -> Plan:
    """Return a plan of broadcast updates, followed by the receipt of all that is still in transit, the oldest first."""
    taken = {(step.replica, step.label) for step in plan.steps if step.kind != "reload"}
    labels = [step.label for step in plan.list_operations()]
    replicas = range(1, plan.processes + 1)
    rest = (Step("receive", me, label) for me in replicas for label in labels if (me, label) not in taken)
    return Plan(plan.processes, (*plan.steps, *rest))


def list_features(plan: Plan, is_sync: bool) -> frozenset[str]:
    """Return the features that a plan uses."""
    kinds, operations = {step.kind for step in plan.steps}, plan.list_operations()
    receipts = [(step.replica, step.label) for step in plan.steps if step.kind == "receive"]
    used = {
        RELOAD: "reload" in kinds,
        LOSS: "lose" in kinds,
        DUPLICATE: "duplicate" in kinds if is_sync else len(set(receipts)) < len(receipts),
        JUMP: any(step.jump for step in plan.steps),
        VALUES: any(len(step.value) != 1 for step in operations),
        REORDERING: not is_sync and restrict_to_channel(plan, "causal") != plan,
    }
    return frozenset([*(step.name for step in operations), *(feature for feature in used if used[feature])])


def remove_feature(plan: Plan, feature: str) -> Plan:
    """Return a plan without one of its features. Receipts of updates that are no longer sent stay in it."""
    if feature == REORDERING:
        return restrict_to_channel(plan, "causal")
    steps: Iterable[Step]
    if feature == JUMP:
        steps = (step._replace(jump=0) for step in plan.steps)
    elif feature == VALUES:
        steps = (step.with_plain_value() for step in plan.steps)
    elif feature == DUPLICATE and all(step.kind != "duplicate" for step in plan.steps):
        keys = [(step.kind, step.replica, step.label) for step in plan.steps]
        steps = (step for i, step in enumerate(plan.steps) if step.kind != "receive" or keys[i] not in keys[:i])
    else:
        kind = {RELOAD: "reload", LOSS: "lose", DUPLICATE: "duplicate"}.get(feature)
        steps = (step for step in plan.steps if step.name != feature and step.kind != kind)
    return Plan(plan.processes, tuple(steps))


def find_missing_operation(problem: ReplicaProblem, trace: Trace) -> str | None:
    """Return an operation of the trace that the replica does not have, or "reload"; None if it has all."""
    for _, move in list_moves(trace):
        if move.kind == "operation" and move.what not in problem.interface.operations:
            return str(move.what)
        if move.kind == "reload" and not problem.interface.reload:
            return "reload"
    return None


def plan_trace(problem: ReplicaProblem, trace: Trace) -> Plan:
    """Return the plan with the steps of a trace. Raises UsageError if the trace is damaged."""
    moves = list(list_moves(trace))
    # Shrinking derives a value from the label. So a value keeps the label of its letter, and none can occur twice.
    letters = {move.value[0] for _, move in moves if move.value}
    unused = {letter: label for label, letter in enumerate(ascii_letters) if letter in letters}
    reserved = set(unused.values())
    spare = (label for label in count() if label not in reserved)
    in_transit: dict[int, tuple[TracePacket, int]] = {}  # by its number: a packet, and the label of its operation
    steps = []
    for recorded, move in moves:
        label = 0
        if move.kind == "operation":
            value = move.value or ""
            label = unused.pop(value[0]) if value[:1] in unused else next(spare)
            steps.append(Step(move.kind, move.replica, label, str(move.what), value, move.choices, move.jump))
        elif move.kind == "reload":
            steps.append(Step(move.kind, move.replica, jump=move.jump))
        elif recorded.taken is None or recorded.taken not in in_transit:
            raise UsageError("the trace takes a packet that was not sent: use the original trace")
        else:
            packet, label = in_transit[recorded.taken]
            if problem.interface.sync:
                waiting = [one for one, _ in in_transit.values() if one.to == packet.to]
                place = _find_place(packet, waiting, problem.bounds.channel)
                steps.append(Step(move.kind, move.replica, place, jump=move.jump))
            elif move.kind != "duplicate":  # a plan just receives such an update again
                steps.append(Step(move.kind, move.replica, label, jump=move.jump))
            if move.kind != "duplicate":
                del in_transit[recorded.taken]
        in_transit |= {packet.number: (packet, label) for packet in recorded.packets}
    return Plan(trace.bounds.processes, tuple(steps))


def _find_place(packet: TracePacket, waiting: list[TracePacket], channel: str) -> int:
    """Return the index of a packet among those that the channels offer to a replica of a sync protocol."""
    if channel == "fifo":
        return list(dict.fromkeys(one.sender for one in waiting)).index(packet.sender)
    return waiting.index(packet)
