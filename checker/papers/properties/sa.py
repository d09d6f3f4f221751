"""The claims of Sanchez and Alvarez (SA, DISC 2000), as predicates. Most say that no step loses a constraint.

A cell M[a][b] = x of a process's matrix is a constraint: b must first deliver x messages of a. DELIV counts those
deliveries. When M has more than K non-zero entries, the process sends a column away in an extra (control) message;
the others are user messages.

A send to b moves column b onto the message, and leaves only the constraint that b deliver that message. Nothing is
lost, since b does so only once the carried column is satisfied. So a matrix *demands* of b its column b and the columns
on the messages that it counts. It *implies* another matrix if it demands at least as much of every process.

Example: process 1 has M[2][3] = 1 and sends to process 3. Afterwards it has only M[1][3] = 1, but the message that this
counts carries M[2][3] = 1, so the new matrix implies the old. In the code, `satisfied(u, v)` says that the vector u is
at most v, and process p has the index p - 1.

The `event` of the delivery of an extra message is a Signal. The `control` of a packet is the matrix or column that it
carries.
"""

from typing import Any

from precede.checker.core.causal_past import Past
from precede.models import Message, Packet, Signal
from precede.models.rst import RSTState
from precede.models.sa import SA, SAState
from precede.models.sa_matrix import Matrix, Vector, column, entries, nonzero, satisfied, without_column
from .registry import claim, iter_steps, sa_claim

Event = Message | Packet | Signal
Transmitted = tuple[Packet | Signal, ...]


@sa_claim("C-SA-P1", "M1 >= M2 entrywise implies: the constraints of M1 imply those of M2")
def larger_implies_smaller(before: SAState, after: SAState) -> bool:
    """Proposition 1, for the matrices before and after a step, in both directions: the fewest deliveries that satisfy
    M1 also satisfy M2."""
    for M1, M2 in ((before.M, after.M), (after.M, before.M)):
        is_larger = all(satisfied(row2, row1) for row1, row2 in zip(M1, M2, strict=True))
        if is_larger and not all(satisfied(column(M2, p), column(M1, p)) for p in process_range(M1)):
            return False
    return True


@sa_claim("C-SA-L2", "for every event of a process, the constraints after it imply those before it")
def after_implies_before(model: SA, process: int, before: SAState, event: Event, after: SAState) -> bool:
    """Lemma 2, for sends and deliveries of user messages (with their extra messages) and deliveries of extra ones."""
    return step_implies(before.M, model, process, before, event, after)


@sa_claim("C-SA-L3", "the constraints after the delivery of m imply those carried by m")
def delivered_implies_carried(model: SA, process: int, before: SAState, event: Event, after: SAState) -> bool:
    """Lemma 3, for deliveries. At the other destinations of a multicast, m itself implies the column it carries."""
    if not isinstance(event, Packet):
        return True
    i, carried = event.sender, event.control
    # If the receiver now counts m for destination d, then d's column on m is implied, and needs no further check.
    # That count may already have left on an extra message of this step.
    transmitted = transmitted_by(model, before, event, after) or ()
    for d in event.message.dests - {process}:
        if demanded_deliveries(model, before, after.M, transmitted, d)[i - 1] > carried[i - 1][d - 1]:
            carried = without_column(carried, d)
    return step_implies(carried, model, process, before, event, after)


@sa_claim("C-SA-L3-sent", "the constraints carried by m imply those before Send(m)")
def carried_implies_sent(model: SA, before: SAState, event: Event, after: SAState) -> bool:
    """Lemma 3, for sends: each packet demands at least as much as the sender's matrix did before the send."""
    if not isinstance(event, Message):
        return True
    transmitted = transmitted_by(model, before, event, after) or ()
    return all(
        satisfied(column(before.M, p), demanded_deliveries(model, before, packet.control, transmitted, p))
        for packet in transmitted
        if isinstance(packet, Packet)
        for p in process_range(before.M)
    )


@sa_claim("C-SA-L3-extra", "the constraints that an extra message carries hold after its delivery")
def delivered_implies_extra(model: SA, process: int, event: Event, after: SAState) -> bool:
    """Lemma 3 for extra messages (SA-15)."""
    if not isinstance(event, Signal):
        return True
    if model.carried == "a":  # the extra message carries one column, not the whole matrix
        return satisfied(event.control, after.DELIV)
    # It carries the whole matrix: the receiver's column must be satisfied, and the others must be in its matrix.
    return satisfied(column(event.control, process), after.DELIV) and all(
        satisfied(column(event.control, p), column(after.M, p)) for p in process_range(after.M) if p != process
    )


@sa_claim("C-SA-P5", "if DELIV_j[i] < x, the x-th message i -> j has not been delivered at j")
def delivered_are_counted(model: SA, process: int, event: Event, after: SAState) -> bool:
    """Proposition 5, for user and extra messages (SA-16a). The sender's count in the carried column gives x."""
    if isinstance(event, Message) or (isinstance(event, Signal) and not counts_extras(model)):
        return True
    i = event.sender
    carried_counts: Vector = carried_column(event)
    # The carried count is that of the sender's earlier messages, so this message is the next one.
    return after.DELIV[i - 1] >= carried_counts[i - 1] + 1


@sa_claim("C-SA-P5-user", "if DELIV_j[i] < x, the x-th user message i -> j has not been delivered at j")
def delivered_user_messages_are_counted(process: int, state: SAState, past: Past) -> bool:
    """Proposition 5, for user messages only (SA-16b)."""
    delivered_ids = past.delivered_at(process)
    return all(
        position <= delivered
        for sender, delivered in enumerate(state.DELIV, 1)
        for position, id in enumerate(user_messages(past, sender, process), 1)
        if id in delivered_ids
    )


@sa_claim("C-SA-ACC", "if m must wait for the first x messages from k to i, the x-th of them was sent before m")
def named_messages_are_sent(model: SA, packet: Packet, past: Past) -> bool:
    """A step of Theorem 6. Checked only while no extra message can have been sent, since causal pasts omit them."""
    carried: Matrix = packet.control
    return extras_possible(model, past, len(carried)) or all(
        x <= len(user_messages(past, k, i)) for k, row in enumerate(carried, 1) for i, x in enumerate(row, 1)
    )


@sa_claim("C-SA-COL", "the own column is always zero")
def own_column_is_zero(process: int, state: SAState) -> bool:
    """Section 3: a process stores no constraints on its own deliveries."""
    return not any(column(state.M, process))


@claim("C-SA-COL-rst", "rst", statement="in RST the own column equals DELIV")
def own_column_is_delivered(process: int, state: RSTState) -> bool:
    """Section 3, about the algorithm of Raynal, Schiper and Toueg."""
    return column(state.SENT, process) == tuple(x if isinstance(x, int) else len(x) for x in state.DELIV)


@sa_claim("C-SA-PIG", "n + 1 non-zero entries force a column with at least two")
def some_column_has_two_entries(state: SAState) -> bool:
    """Section 3: by the pigeonhole principle, a matrix with more than n non-zero entries has two in one column."""
    M = state.M
    return entries(M) <= len(M) or any(nonzero(column(M, j)) >= 2 for j in process_range(M))


@sa_claim("C-SA-SZ", "a user message carries at most K non-zero entries")
def copies_are_small(model: SA, packet: Packet) -> bool:
    """Check the claim of the paper's abstract that a packet has size O(K)."""
    return model.control_units(packet) <= model.threshold(packet.sender, len(packet.control))


@sa_claim("C-SA-SZ-state", "after each step M has at most K non-zero entries")
def matrices_are_small(model: SA, process: int, state: SAState) -> bool:
    """Section 3: a process's matrix never has more non-zero entries than its threshold K."""
    return entries(state.M) <= model.threshold(process, len(state.M))


@sa_claim("C-SA-SZ-extra", "an extra message carries at most n counts")
def extras_are_small(model: SA, before: SAState, event: Event, after: SAState) -> bool:
    """Section 3: an extra message carries only one column of the matrix."""
    extras = (t for t in transmitted_by(model, before, event, after) or () if isinstance(t, Signal))
    return all(model.signal_units(extra) <= len(before.M) for extra in extras)


def step_implies(M: Matrix, model: SA, process: int, before: SAState, event: Event, after: SAState) -> bool:
    """Return whether the constraints after a step, with the deliveries made so far, imply those of `M`."""
    transmitted = transmitted_by(model, before, event, after)
    if transmitted is None:
        return True
    for p in process_range(M):
        # A process drops the constraints on itself once its deliveries satisfy them, so these count too.
        known = [after.DELIV] if p == process else []
        if not satisfied(column(M, p), demanded_deliveries(model, before, after.M, transmitted, p, *known)):
            return False
    return True


def transmitted_by(model: SA, before: SAState, event: Any, after: SAState) -> Transmitted | None:
    """Return the packets of the step from `before` to `after`; None if that is not a single step of the model, as when
    the sender's own copy is delivered within the send."""
    steps: Any = None
    if isinstance(event, Message):
        steps = model.send(before, event)
    elif isinstance(event, Packet):
        steps = model.receive(before, event)
    elif isinstance(event, Signal):
        steps = model.signal(before, event)
    return next((tuple(step.packets) for step in iter_steps(steps) if step.state == after), None)


def demanded_deliveries(
    model: SA, before: SAState, M: Matrix, transmitted: Transmitted, p: int, *known: Vector
) -> Vector:
    """Return the deliveries that `M` demands of `p`: the maximum of its column, the columns on the messages to `p`
    since `before` that `M` counts, and the vectors `known`."""
    i = before.i
    sent_to_p = [t for t in transmitted if t.to == p and (isinstance(t, Packet) or counts_extras(model))]
    # M's count of this process's messages to p has grown by this much, so it covers the first that many new ones.
    newly_counted = max(0, M[i - 1][p - 1] - before.M[i - 1][p - 1])
    columns = [column(M, p), *map(carried_column, sent_to_p[:newly_counted]), *known]
    return tuple(max(counts) for counts in zip(*columns, strict=True))


def carried_column(transmitted: Packet | Signal) -> Vector:
    """Return the column that a message carries for its own destination."""
    control = transmitted.control
    is_column = isinstance(control[0], int)  # an extra message carries a column, the others a whole matrix
    return control if is_column else column(control, transmitted.to)


def counts_extras(model: SA) -> bool:
    """Return whether the model's reading counts extra messages in M."""
    return getattr(model, "extras_counted", "a") in ("a", "c")  # a subclass of `SAAlgorithm` has no readings


def extras_possible(model: SA, past: Past, n: int) -> bool:
    """Return whether the messages of `past` use enough channels to make some process send an extra message."""
    # Each channel in use is at most one non-zero entry. Under SA-2b, K entries are already too many.
    channels = {(s.message.sender, d) for s in past.sent for d in s.message.dests}
    min_K = min(model.threshold(p, n) for p in range(1, n + 1))
    return len(channels) > min_K or (len(channels) == min_K and getattr(model, "exceeded", "a") == "b")


def user_messages(past: Past, i: int, j: int) -> list[tuple[int, int]]:
    """Return the ids of the messages from `i` to `j` in `past`, in the order of their sends."""
    return sorted(s.id for s in past.sent if s.message.sender == i and j in s.message.dests)


def process_range(M: Matrix) -> range:
    """Return the process numbers 1 to n of an n x n matrix."""
    return range(1, len(M) + 1)
