"""The base class of all explicit-state searches, with everything that does not depend on their order.

- It keeps the first violation of each property, and turns the path to it into a run (`trace_to`, `successors`).
- Kernels expand states from cached local steps. If a step is missing, it calls the Python model (`compute_missing`),
  and the state is expanded again. Kernels cannot allocate, so it sizes their `ThreadBuffers` and the state vectors.
- It checks the properties of whole global states (`check_global`). For liveness, it tells whether a run may end in a
  state: `refused_sends`, `progress_steps` and `held_by_scenario`.
"""

__lazy_modules__ = ["precede.checker.search.failures"]

from collections.abc import Callable
from typing import NamedTuple, Self

import numpy as np

from precede.checker.core.limits import LimitMonitor
from precede.checker.core.properties import get_kind
from precede.checker.core.property_records import SEND_PROGRESS
from precede.checker.core.property_records.record import Kind
from precede.checker.core.result import Schedule
from precede.checker.search.failures import replay_failure
from precede.checker.support.errors import ModelError
from ..checks.local_checks import FAILED, FAILURE, PROPERTY_BITS
from ..checks.property_monitors import Properties, PropertyMonitor, assign_bits
from ..decoding import Decoder
from ..path_decoding import PathDecoder
from ..state_space import StateSpace
from ..states.actions import MAX_ALTERNATIVES, PLACES_PER_PACKET, RECEIPT
from ..states.enabled_actions import RENDEZVOUS
from ..states.missing_steps import clear_missing_steps
from ..states.rendezvous import TOO_MANY_ALTERNATIVES
from ..states.state_vectors import NO_ACTION, FirstViolations, Scratch, Successors, ThreadBuffers
from ..states.successors import expand_states
from ..states.visited import new_index, rehash_states
from ..storage.allocation import reserve
from ..storage.step_tables import MissingSteps
from ..storage.tables import CRASHED_ID, Array, StateStore
from .obligations import NO_DUTY, list_obligations, mark_pending_receipts

BLOCK_SIZE = 8192
"""The number of states expanded before the search checks its limits and computes missing local steps."""
BLOCK_SUCCESSORS, GROWN_BLOCK_SUCCESSORS = 200_000, 1_000_000
"""The most successors that the states of a block could have, which bounds the size of the buffers: at the start, and
after the model has shown more alternatives."""
WIDENING_MARGIN = 8
"""State vectors are lengthened by this many entries more than needed, since each widening copies all states."""
MAX_IN_TRANSIT = 500
"""The most packets that one state may have in transit."""


class Lasso(NamedTuple):
    """The number of a state, and the actions of a fair cycle through it."""

    start: int
    actions: list[int]


class ProgressSteps(NamedTuple):
    """Transitions that fairness forces. Each array has one entry for each."""

    source: Array  # the index of its state among those that were expanded
    action: Array
    after: Array  # the state vector to which it leads
    duty: Array  # the obligation of fairness that it fulfils, such as the receipt of one packet


CycleFinder = Callable[["Search", list[StateStore], bool], Lasso | None]
"""A function like `fair_cycles.find_lasso`."""


class ViolationSite(NamedTuple):
    """The first violation of a property bit: by `action` from a state at `depth`, or in it if that is NO_ACTION."""

    depth: int
    state: int  # its number in the search
    action: int

    @property
    def steps(self) -> int:
        """The length of the run to the violation."""
        return self.depth + 1 if self.action != NO_ACTION else self.depth


class Search:
    """One search of a state space. `wanted` has a bit mask for each property; the search stops if all are violated.

    `decoder` turns numbers into Python values, `monitor` evaluates properties in Python, and `watch` enforces the
    limits. `violations` maps each violated bit to its first occurrence. Subclasses choose the order of the search.

    An exception of the model or of a property is stored with its step. The search raises it when it takes that step.
    """

    returns = False  # whether a search that does not keep the full graph could not rule out a cycle in it

    def __init__(
        self, space: StateSpace, decoder: Decoder, monitor: PropertyMonitor, watch: LimitMonitor, wanted: list[int]
    ) -> None:
        self.space = space
        self.decoder = decoder
        self.monitor = monitor
        self.watch = watch
        self.wanted = wanted
        space.model.defers_failures = True  # store an exception with its step, which perhaps no run takes
        self.initial = space.initial_state()  # the vector of the initial state; all vectors have its length
        self.violations: dict[int, ViolationSite] = {}
        self.states = 1  # this and the next two: the counts so far
        self.transitions = 0
        self.depth = 0
        self.complete = False  # whether every reachable state was expanded
        self._buffers = self._new_buffers()
        # How many states are expanded at once.
        self.block = max(1, min(BLOCK_SIZE, BLOCK_SUCCESSORS // self.max_successors))

    @classmethod
    def over(cls, space: StateSpace, watch: LimitMonitor, properties: Properties = (), *wanted: int) -> Self:
        """Return a search of `space` that checks `properties`, and stops once all `wanted` bit masks are violated."""
        decoder = Decoder(space)
        return cls(space, decoder, PropertyMonitor(decoder, properties), watch, list(wanted))

    def check_initial_state(self) -> None:
        """Record the violations in the initial state. Call this before `run`."""
        if self.monitor.active:
            self.monitor.check_new_objects()
        # The kernels note a violation at the step that leads to it, and no step leads to these local states.
        initial_locals = self.initial[: self.space.processes]
        flags = int(np.bitwise_or.reduce(self.space.locals.flags[initial_locals]))
        for bit in split_bits(flags):
            self.record_violation(bit, ViolationSite(depth=0, state=0, action=NO_ACTION))

    def record_violation(self, bit: int, site: ViolationSite) -> None:
        """Keep the first violation of a bit. For FAILURE, raise the ModelError or PropertyError, with the run to it."""
        self.violations[bit] = site
        bits_by_name = assign_bits(tuple(self.monitor.by_name.values()))
        self.watch.violated += tuple(name for name, bits in bits_by_name.items() if bits & bit)
        if bit == FAILURE:
            space, properties = self.space, tuple(self.monitor.by_name.values())
            schedule = self.trace_to(site)[0] if site.steps else ()
            raise replay_failure(space.calls, space.bounds, space.scenario, properties, schedule, space.model.failure)

    def run(self) -> None:
        """Search until all states are explored, a limit is reached or every property is violated."""
        raise NotImplementedError

    def find_path(self, hit: ViolationSite) -> list[int]:
        """Return the actions that lead to the state of a violation."""
        raise NotImplementedError

    def trace_to(self, hit: ViolationSite) -> tuple[Schedule, Array, Array]:
        """Return the run to a violation, and the state vectors before and after its last event."""
        actions = self.find_path(hit)
        if hit.action != NO_ACTION:  # a step violates the property, and not the state itself
            actions = [*actions, hit.action]
        return self.replay_actions(actions)

    @property
    def orbits(self) -> int | None:
        """The number of states stored under symmetry reduction; None without it."""
        return None

    @property
    def omission(self) -> float | None:
        """An upper bound on the probability that a fingerprint collision hid a state; None without fingerprints."""
        return None

    def multiplicities(self, table: str) -> Array:
        """Return how often each entry of the table `locals` or `packets` counts: 1 if it was reached, else 0."""
        objects = getattr(self.space, table)
        reached: Array = objects.reached[: objects.size[0]]
        return reached

    def search_lasso(self, find: CycleFinder) -> tuple[list[int], list[int]] | None:
        """Return the actions of the prefix and of the cycle that `find` finds; None if there is no cycle."""
        return None

    @property
    def is_decided(self) -> bool:
        """Whether there are requested properties and each has been violated."""
        return bool(self.wanted) and all(any(bit & bits for bit in self.violations) for bits in self.wanted)

    @property
    def max_successors(self) -> int:
        """An upper bound on the number of successors of a state."""
        space = self.space
        # Each place gives at most one successor for each of the model's alternatives. The places of packets come last,
        # from `places.packet` on; those below `places.joint` are the sends and the internal steps.
        places = space.system.places.packet + PLACES_PER_PACKET * space.max_packets
        if space.graded:  # only sends, internal steps and receipts
            places = space.system.places.joint + space.max_packets
        alternatives = space.model.max_alternatives
        if space.system.channel == RENDEZVOUS:
            # A send is combined with one alternative of each of its receipts.
            combinations: int = min(MAX_ALTERNATIVES, alternatives ** (1 + space.model.max_transmitted))
            return places * alternatives + int(space.choices.size) * (combinations - alternatives) + 1
        # A crash may cut off any subset of the packets that its process has just transmitted.
        cuts = space.processes * (2**space.model.max_transmitted - 1) if space.system.partial_sends else 0
        return places * alternatives + cuts + 1

    def block_size(self, stored: int) -> int:
        """Return how many states to expand at once: fewer near the limit on states, to limit the overshoot."""
        system = self.space.system
        if system.channel == RENDEZVOUS or system.partial_sends:  # alternatives multiply as the search goes on
            self.block = max(1, min(self.block, GROWN_BLOCK_SUCCESSORS // self.max_successors))
        if self.watch.limits.states is None:
            return self.block
        return max(1, min(self.block, (self.watch.limits.states - stored) // self.max_successors))

    def _new_buffers(self) -> ThreadBuffers:
        successors, packets = self.max_successors, self.space.max_packets
        missing = self.space.new_missing(1, successors)
        return new_thread_buffers(missing, successors=successors, length=len(self.initial), packets=packets)

    def reset_buffers(self, states: int = 1) -> ThreadBuffers:
        """Return the search's buffers, emptied, with room for the successors and missing steps of so many states."""
        buffers, missing, space = self._buffers, self._buffers.missing, self.space
        clear_missing_steps(missing)
        buffers.successors.size[0] = 0
        # The keys are single bits, so their sum is their union. A kernel records no bit that is set already.
        buffers.found.mask[0] = sum(self.violations)
        reserve(buffers.successors, states * self.max_successors)
        entries_per_state = (
            (missing.pairs, space.max_missing_pairs(self.max_successors)),
            (missing.locals, space.processes),
            (missing.others, space.processes),
            (missing.joints, 1),
            (missing.rows, 1),
        )
        for array, per_state in entries_per_state:  # in place, since the tuple `missing` cannot get new arrays
            if len(array) < states * per_state:
                array.resize((states * per_state, *array.shape[1:]), refcheck=False)
        return buffers

    def compute_missing(self, missing: MissingSteps) -> bool:
        """Compute the missing local steps; return False if interrupted."""
        if missing.length[0]:  # a successor needs a longer state vector, or the kernel reports an error
            self.widen(int(missing.length[0]))
        if not self.space.compute_missing(missing, self.watch.is_interrupted):
            return False
        if self.monitor.active:
            self.monitor.check_new_steps(missing)
        return True

    def widen(self, length: int) -> None:
        """Lengthen all state vectors to hold more packets in transit. Raises ModelError beyond `MAX_IN_TRANSIT`."""
        name = self.space.calls.loaded.name
        if length == TOO_MANY_ALTERNATIVES:  # a kernel cannot raise, so it puts this error code in `missing.length`
            raise ModelError(f"{name}: more than {MAX_ALTERNATIVES} alternatives in one rendezvous")
        if length - self.space.system.head > MAX_IN_TRANSIT:
            hint = "does a step transmit without end? Bound what it repeats"
            raise ModelError(f"{name}: more than {MAX_IN_TRANSIT} packets in transit: {hint}")
        length = max(length + WIDENING_MARGIN, len(self.initial))
        self.space.max_packets = length - self.space.system.head
        self.initial = pad_states(self.initial, length)
        self._buffers.successors.size[0] = 0
        self._buffers = self._new_buffers()

    def new_store(self, capacity: int) -> StateStore:
        """Return an empty store for `capacity` states."""
        parents, actions = np.zeros(capacity, np.int32), np.zeros(capacity, np.int32)
        rows = np.zeros((capacity, len(self.initial)), np.int32)
        return StateStore(rows, parents, actions, new_index(capacity), np.zeros(1, np.int64))

    def new_initial_store(self) -> StateStore:
        """Return a store that holds the initial state."""
        store = self.new_store(64)
        store.row[0] = self.initial
        store.parent[0] = store.action[0] = -1  # which ends the walk back along a path
        store.size[0] = 1
        rehash_states(store.table, store, self.space.system.head)
        return store

    def replay_actions(self, actions: list[int]) -> tuple[Schedule, Array, Array]:
        """Return the events of a sequence of actions, and the state vectors before and after the last one."""
        paths = PathDecoder(self.decoder, self.successor)
        _, before = paths.decode_path(self.initial, actions[:-1])
        schedule, after = paths.decode_path(self.initial, actions)
        return schedule, before, after

    def successor(self, row: Array, action: int) -> Array:
        """Return the state vector to which an action leads."""
        return next(new for other, new in self.successors(row) if other == action)

    def successors(self, row: Array) -> list[tuple[int, Array]]:
        """Return the enabled actions of a state, each with the state vector to which it leads."""
        found = self._expand_on_demand(row[None]).successors
        size = int(found.size[0])
        # The vectors are copied, since the next expansion overwrites the buffers.
        return list(zip(found.action[:size].tolist(), found.row[:size].copy(), strict=True))

    def _expand_on_demand(self, rows: Array) -> ThreadBuffers:
        """Expand these states outside the search's own order; return the buffers with their successors."""
        # The kernel takes state 2 i from the first array, so a successor's parent is `rows[parent >> 1]`.
        numbers = 2 * np.arange(len(rows), dtype=np.int32)
        while True:  # until no step is missing; each pass may have lengthened the state vectors
            rows = pad_states(rows, len(self.initial))
            buffers = self.reset_buffers(len(rows))
            # Record even the properties that are violated already: the reduced search reads them to rebuild a run.
            buffers.found.mask[0] = 0
            expand_states(self.space.kernel_tables, buffers, rows, rows, numbers)
            if not buffers.missing.row_count[0]:
                return buffers
            if buffers.missing.length[0]:
                self.widen(int(buffers.missing.length[0]))
            # Unlike `self.compute_missing`, this does not stop at an interrupt: the callers need all successors.
            self.space.compute_missing(buffers.missing, lambda: False)
            # For global properties, depth-first search has states expanded here before it expands them itself. Their
            # steps are then never missing again, so this is the only chance to check them.
            if self.monitor.active and self.monitor.global_monitor.items:
                self.monitor.check_new_steps(buffers.missing)

    def check_global(self, rows: Array, site_at: Callable[[int], ViolationSite]) -> None:
        """Check the global properties on reachable states; `site_at` builds the violation for an index in `rows`."""
        monitor = self.monitor.global_monitor
        for bit, item in monitor.items.items():
            if bit in self.violations or not len(rows):
                continue
            kind = get_kind(item)
            if item == SEND_PROGRESS.name:  # no sender is blocked for ever
                wrong = np.flatnonzero(self.refused_sends(rows).any(axis=1))
            else:
                indices = np.arange(len(rows))
                if kind is Kind.AT_QUIESCENCE:
                    indices = monitor.select_final(rows, self._select_quiescent(rows, indices, ignores_idle=True))
                flags = monitor.evaluate(bit, rows[indices])
                wrong, failing = indices[flags == bit], indices[flags == FAILED]
                if len(failing):
                    self.record_violation(FAILURE, site_at(int(failing[0])))
            # A liveness property may be false for a while. It is violated if a fair run ends in such a state.
            if kind is Kind.LIVENESS and len(wrong):
                monitor.pending.add(bit)  # or cycles through such states, which is searched for later
                wrong = self._select_quiescent(rows, wrong)
            if len(wrong):
                self.record_violation(bit, site_at(int(wrong[0])))

    def _select_quiescent(self, rows: Array, indices: Array, ignores_idle: bool = False) -> Array:
        """Return those of the `indices` in `rows` at which fairness forces no step, or none that changes anything."""
        # Most states have a packet to receive, which shows without computing their successors.
        is_pending = np.zeros(len(indices), bool)
        mark_pending_receipts(self.space.kernel_tables, rows[indices], is_pending)
        indices = indices[~is_pending]
        # A `source` is a position in `indices`, which is what `delete` takes; it ignores repeated ones.
        steps = self.progress_steps(rows[indices])
        moving = steps.source
        if ignores_idle:
            before = pad_states(rows[indices[moving]], steps.after.shape[1])
            moving = moving[(self._visible_states(before) != self._visible_states(steps.after)).any(axis=1)]
        quiescent = np.delete(indices, moving)
        if self.space.scenario is None:
            return quiescent
        # If the scenario holds back a packet, the script is stuck, and not the model.
        selected: Array = quiescent[[not self.held_by_scenario(row) for row in rows[quiescent]]]
        return selected

    def _visible_states(self, rows: Array) -> Array:
        """Return the model's states, the causal pasts and the network, without what only the checker keeps."""
        space, locals_ = self.space, rows[:, : self.space.processes]
        return np.hstack([space.locals.model[locals_], space.locals.past[locals_], rows[:, space.system.head :]])

    def refused_sends(self, rows: Array) -> Array:
        """Return a mask of the sends that the bound allows but the model refuses.

        `mask[i, p * system.width + c]` is about state `rows[i]`, sender p, and its choice c of destinations.
        """
        space, system = self.space, self.space.system
        locals_ = rows[:, : system.processes]
        processes = np.arange(system.processes)
        sent = space.count_sends(rows)
        # First mark every send that the bound and the scenario allow.
        may_send = (sent < system.most_sends_each) & (space.locals.model[locals_] != CRASHED_ID)
        may_send &= sent.sum(axis=1, keepdims=True) < system.most_sends
        choices = space.choices >= 0  # the choices that each process has
        if len(space.script.on):  # a scenario gives each message one `choice`, and the deliveries that it comes `after`
            # The minimum only keeps the index in range, for a process that may not send anyway.
            next_message = processes, np.minimum(sent, system.most_sends_each - 1)
            awaited = space.script.after[next_message] & ~space.delivery_masks(rows)
            may_send &= ~awaited.any(axis=2)
            choices = space.script.choice[next_message][:, :, None] == np.arange(system.width)
        refused: Array = (may_send[:, :, None] & choices).reshape(len(rows), -1)
        # Then clear those that have a successor. Sends have the lowest places, numbered like the columns of `refused`.
        senders = np.flatnonzero(refused.any(axis=1))
        found = self._expand_on_demand(rows[senders]).successors
        place = found.action[: found.size[0]] // MAX_ALTERNATIVES
        sends = np.flatnonzero(place < refused.shape[1])
        refused[senders[found.parent[sends] >> 1], place[sends]] = False
        return refused

    def progress_steps(self, rows: Array) -> ProgressSteps:
        """Return all transitions of these states that fairness forces."""
        found = self._expand_on_demand(rows).successors
        size = int(found.size[0])
        sources = found.parent[:size] >> 1  # see `_expand_on_demand`
        actions = found.action[:size]
        duties = np.zeros(size, np.int32)
        list_obligations(self.space.kernel_tables, np.ascontiguousarray(rows), sources, actions, duties)
        is_forced = duties != NO_DUTY
        return ProgressSteps(sources[is_forced], actions[is_forced], found.row[:size][is_forced], duties[is_forced])

    def held_by_scenario(self, row: Array) -> list[int]:
        """Return the packets of a state that only the scenario holds back, as `arrive at 3: m3, m1` holds back m1."""
        if not self.space.script.arrived.any():
            return []
        system = self.space.system
        buffers = self._expand_on_demand(row[None])
        places = buffers.successors.action[: buffers.successors.size[0]] // MAX_ALTERNATIVES
        # A packet is held if its channel and the model would allow its receipt, and yet there is no such transition.
        held = []
        for index, packet in enumerate(self.decoder.packet_numbers(row)):
            receipt = system.places.packet + PLACES_PER_PACKET * index + RECEIPT
            if buffers.scratch.allowed[index] and receipt not in places:
                held.append(packet)
        return held

    def collect_violations(self, found: FirstViolations, depth_of: Callable[[int], int]) -> None:
        """Copy the violations that a kernel has recorded, for the properties that have none yet."""
        for bit in split_bits(int(found.mask[0]) & ~sum(self.violations)):
            position = bit.bit_length() - 1
            state = int(found.row[position])  # a state's number, not its vector
            self.record_violation(bit, ViolationSite(depth_of(state), state, int(found.action[position])))


def new_thread_buffers(missing: MissingSteps, *, successors: int, length: int, packets: int) -> ThreadBuffers:
    """Return buffers for so many successors: state vectors of this `length`, with room for so many packets."""
    return ThreadBuffers(
        missing=missing,
        found=FirstViolations(
            mask=np.zeros(1, np.int64), row=np.zeros(PROPERTY_BITS, np.int64), action=np.zeros(PROPERTY_BITS, np.int64)
        ),
        scratch=Scratch(status=np.zeros(packets, np.int64), allowed=np.zeros(packets, np.bool_)),
        successors=Successors(
            row=np.zeros((successors, length), np.int32),
            hash=np.zeros(successors, np.uint64),
            parent=np.zeros(successors, np.int32),
            action=np.zeros(successors, np.int32),
            size=np.zeros(1, np.int64),
        ),
    )


def pad_states(rows: Array, length: int) -> Array:
    """Return the state vectors padded with zeros to `length`."""
    missing = length - rows.shape[-1]
    if missing <= 0:
        return rows
    other_axes = [(0, 0)] * (rows.ndim - 1)  # `rows` is one vector or a table of them
    return np.pad(rows, [*other_axes, (0, missing)])


def split_bits(flags: int) -> list[int]:
    """Split a mask into its single bits."""
    return [1 << position for position in range(PROPERTY_BITS) if flags >> position & 1]
