"""Claims and invariants of older causal-order algorithms, as predicates that the checker evaluates in every state.

Each predicate compares what the algorithm stores (`state`) or sends (`packet.control`) with the true causal `past`,
which the checker supplies. Example: if the past has two messages of process 1 and none of process 2, the vector clock V
must be (2, 0).

- C-B-4, differential vector clocks: a packet carries only the components of V that have changed, and the receiver
  rebuilds the sender's whole vector in `state.T`.
- C-BSS, Birman, Schiper and Stephenson: V has a vector clock per group. The variant `bss-changed` sends only those that
  have changed, and the receiver rebuilds the others in `state.known`.
- C-BJ, Birman and Joseph: a process keeps earlier messages in BUF, and sends them along.
- C-B-5 and C-PS, Psync: G, the view or *context graph*, has the known messages, each with its direct predecessors. A
  leaf is a message that no other follows.

C-B-4 and C-B-5 are published claims; the other invariants are our own.
"""

from collections import Counter

from precede.checker.core.causal_past import Past, Sent
from precede.models import Message, Packet
from precede.models.birman_joseph import BirmanJosephState
from precede.models.bss import Vector
from precede.models.bss_changed import BSSChanged, BSSChangedState
from precede.models.bss_groups import BSSGroupsState, Clocks, Group
from precede.models.differential_clocks import DifferentialClocksState, with_entries
from precede.models.psync import Graph, PsyncState, leaves
from .registry import claim, claims_about

differential_claim = claims_about("differential-clocks")
psync_claim = claims_about("psync", "psync-requests")


@differential_claim("C-B-4", "V counts the known messages, as a full vector clock would")
def vector_counts_known_messages(state: DifferentialClocksState, past: Past) -> bool:
    """Check the vector clock of a process state against its causal past."""
    return count_by_sender(past.sent, len(state.V)) == state.V


@differential_claim("C-B-4-msg", "the components that a copy omits are unchanged since its sender's previous message")
def omitted_components_are_unchanged(packet: Packet, past: Past) -> bool:
    """Check that a packet's differences, applied to the sender's previous vector, give the full vector."""
    n = len(packet.message.dests) + 1  # every message goes to all other processes
    previous = next((sent for sent in past.sent if sent.id == (packet.sender, packet.message.number - 1)), None)
    known = (0,) * n if previous is None else full_vector(previous, n)
    return with_entries(known, packet.control) == full_vector(Sent(packet.message, past), n)


@differential_claim("C-B-4-rebuilt", "the vector last rebuilt of each process is the full vector of its message")
def rebuilt_vectors_are_complete(state: DifferentialClocksState, past: Past) -> bool:
    """Check each rebuilt vector once its message, whose number the vector contains, is in the causal past."""
    by_id = {s.id: s for s in past.sent}
    for sender, T in enumerate(state.T, 1):
        sent = by_id.get((sender, T[sender - 1]))  # a vector's own component is the number of its message
        if sent is not None and full_vector(sent, len(T)) != T:
            return False
    return True


@psync_claim("C-B-5", "the view has at most as many leaves as the conversation has participants")
def leaves_are_bounded(state: PsyncState) -> bool:
    """Check the leaves of a state's context graph, which are attached to its next message."""
    return len(leaves(state.G)) <= state.participants


@psync_claim("C-B-5-msg", "a copy names at most one message of each participant")
def names_one_message_per_sender(packet: Packet) -> bool:
    """Check the same bound on a packet, which does not reveal the number of participants."""
    predecessors: frozenset[Message] = packet.control
    return len({m.sender for m in predecessors}) == len(predecessors)


@claim("C-BSS-1", "bss-groups", "bss-changed", statement="V_g[x] counts the known messages of x in g")
def group_clocks_count_known_messages(state: BSSGroupsState | BSSChangedState, past: Past) -> bool:
    """Check the invariant behind the delivery condition (step d1), for the groups whose vectors are stored."""
    stored = {group for group, _ in state.V}
    return nonzero_components(state.V) == {
        (group, sender): count for (group, sender), count in count_by_group(past.sent).items() if group in stored
    }


@claim(
    "C-BSS-2",
    "bss-changed",
    statement="the vectors that a copy omits are unchanged since the earlier message that BSS-4 names",
)
def omitted_vectors_are_unchanged(model: BSSChanged, packet: Packet, past: Past) -> bool:
    """Check a packet against the last message to the same destination (reading BSS-4a), or the same group (BSS-4b)."""
    sent = Sent(packet.message, past)
    earlier_sends = [s for s in past.sent if s.message.sender == packet.sender]
    if model.since == "a":
        earlier_sends = [s for s in earlier_sends if packet.to in s.message.dests]
    else:
        earlier_sends = [s for s in earlier_sends if s.message.dests == packet.message.dests]
    before = full_group_counts(max(earlier_sends, key=lambda s: s.message.number)) if earlier_sends else {}
    # The old vectors of the omitted groups, together with those on the packet, must give the full timestamp.
    packet_groups = {group for group, _ in packet.control}
    left_out = {(group, sender): count for (group, sender), count in before.items() if group not in packet_groups}
    return left_out | nonzero_components(packet.control) == full_group_counts(sent)


@claim("C-BSS-2-rebuilt", "bss-changed", statement="the vectors last rebuilt of each process are those of its message")
def rebuilt_group_vectors_are_complete(state: BSSChangedState, past: Past) -> bool:
    """Check the rebuilt vectors once their message is known; its number is the sum of the sender's components."""
    by_id = {s.id: s for s in past.sent}
    for (sender, _), T in state.known:  # T has one vector for each group
        sent = by_id.get((sender, sum(vector[sender - 1] for _, vector in T)))
        if sent is not None and full_group_counts(sent) != nonzero_components(T):
            return False
    return True


@claim("C-BJ-1", "birman-joseph", statement="a process holds every message of its past, to pass it on (resilience)")
def buffer_holds_the_past(state: BirmanJosephState, past: Past) -> bool:
    """Check the buffer of the algorithm without a stability protocol, which never discards a message."""
    return {sent.id for sent in past.sent} <= {held.id for held in state.BUF}


@psync_claim("C-PS-1", "the leaves of the view are the latest messages of the past")
def leaves_are_latest(state: PsyncState, past: Past) -> bool:
    """Check that the context graph is the causal past."""
    covered = {earlier.id for sent in past.sent for earlier in sent.past.sent}
    return {(m.sender, m.number) for m in leaves(state.G)} == {sent.id for sent in past.sent} - covered


@psync_claim(
    "C-PS-2",
    "once messages of all other participants follow a message, it is delivered everywhere and may be discarded",
)
def garbage_collection_is_safe(state: PsyncState, past: Past) -> bool:
    """Check Psync's rule for garbage collection."""
    # A participant that has sent a successor of m must have delivered m first.
    delivered = past.delivered
    for m, _ in state.G:
        witnesses = {follower.sender for follower in descendants(state.G, m)} | {m.sender}
        if len(witnesses) == state.participants and any(((m.sender, m.number), d) not in delivered for d in m.dests):
            return False
    return True


def descendants(G: Graph, message: Message) -> frozenset[Message]:
    """Return the messages of the context graph `G` that depend on `message`, directly or transitively."""
    found = frozenset[Message]()
    while True:
        reached = found | {message}
        successors = {m for m, predecessors in G if predecessors & reached}
        if successors <= found:
            return found
        found |= successors


def count_by_sender(sent: frozenset[Sent], n: int) -> Vector:
    """Count the messages in `sent` for each of the `n` senders."""
    counts = Counter(s.message.sender for s in sent)
    return tuple(counts[k] for k in range(1, n + 1))


def full_vector(sent: Sent, n: int) -> Vector:
    """Return the vector clock that BSS attaches to a message: it counts the sender's known messages and this one."""
    return count_by_sender(sent.past.sent | {sent}, n)


def count_by_group(sent: frozenset[Sent]) -> dict[tuple[Group, int], int]:
    """Count the messages in `sent` by (group, sender), omitting zeros."""
    return Counter((s.message.dests | {s.message.sender}, s.message.sender) for s in sent)


def full_group_counts(sent: Sent) -> dict[tuple[Group, int], int]:
    """Return the counts that BSS attaches to a message: those of the sender's known messages and this one."""
    return count_by_group(sent.past.sent | {sent})


def nonzero_components(T: Clocks) -> dict[tuple[Group, int], int]:
    """Return the non-zero components of group vector clocks, by (group, process)."""
    return {(group, process): count for group, vector in T for process, count in enumerate(vector, 1) if count}
