"""Boolean encoding of all runs of a bounded length: who acts in each step, and what is sent and received.

Each model of the formulas is a run. Partial-order reduction keeps one ordering of independent steps, the least by
process number. Symmetry reduction omits some renamings of processes if the algorithm is symmetric. Neither reduction
hides a violation or lengthens the shortest counterexample.

Example: in the run "P1 sends to P2; P2 receives it", step 1 has at[1], sends and dests[2] true, and step 2 has at[2]
and receives[1]. The solver chooses only these variables. States and packet contents are formulas over them, which the
`Algorithm` computes step by step. A message or signal is named by its origin (see `bounded`).
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

import z3

from .algorithm import Algorithm, Emitted, Event
from .booleans import (
    Bit,
    Bits,
    and_not,
    at_most_one,
    both,
    conj,
    count_true,
    disj,
    either,
    exactly_one,
    iff,
    implies,
    ite_bits,
    neg,
    select_case,
)


@dataclass(frozen=True)
class Bounds:
    """The number of processes, the maximum number of sends (None: one per step), the addressing mode (unicast,
    multicast or broadcast), and the channel type (unordered, fifo or fifo-delivery)."""

    processes: int = 3
    sends: int | None = None
    dests: str = "multicast"
    channel: str = "unordered"


@dataclass
class Copy:
    """A packet (a copy or a signal) from step `origin` to process `to`. `exists` says whether the step transmits it."""

    origin: int
    to: int
    is_signal: bool
    exists: Bit
    contents: Bits  # its control information
    received: Bit = False  # some step so far has received it

    @property
    def in_transit(self) -> Bit:
        """Whether the packet is transmitted and not yet received."""
        return and_not(self.exists, self.received)


@dataclass
class SymbolicStep:
    """The variables of one step."""

    at: dict[int, Bit]  # [p]: process p takes it
    sends: Bit  # it sends a message
    dests: dict[int, Bit]  # [d]: that message goes to d
    receives: dict[int, Bit]  # [origin]: it receives the copy that step `origin` transmitted
    takes_signal: dict[int, Bit]  # [origin]: it receives the signal that step `origin` transmitted
    depends_on: dict[int, Bit] = field(default_factory=dict)  # [origin]: it semantically depends on that step

    def shares_process(self, other: SymbolicStep) -> Bit:
        """Return whether the same process takes both steps."""
        return disj(both(bit, other.at[p]) for p, bit in self.at.items())

    def receives_from(self, origin: int) -> Bit:
        """Return whether this step receives a packet that step `origin` transmitted."""
        return either(self.receives.get(origin, False), self.takes_signal.get(origin, False))


class Unrolling:
    """A solver that holds the formulas for all runs of `len(steps)` steps. `extend` adds a step.

    A `Bit` is a Python bool if its value is known, and a Z3 formula otherwise; `Bits` maps keys to them.
    """

    def __init__(self, algorithm: Algorithm, bounds: Bounds) -> None:
        self.algorithm = algorithm
        self.bounds = bounds
        self.solver = z3.SolverFor("QF_FD")  # Z3's SAT solver, for finite domains
        self.solver.set("random_seed", 0)
        # The runs so far.
        self.steps: list[SymbolicStep] = []
        self._new_step: SymbolicStep | None = None  # the step that `extend` is adding
        self.copies: list[Copy] = []  # every packet that any step may have transmitted
        self.states: dict[int, Bits] = {p: algorithm.start(self) for p in self.processes}  # after the last step
        # Caches of the methods.
        self._abbreviations: dict[int, Bit] = {}  # by Z3's id of the formula
        self._keep_alive: list[Bit] = []
        self._ready: dict[tuple[int, int, int, bool], Bit] = {}  # by (depth, origin, receiver, is_signal)
        self._same_sender: dict[tuple[int, int], Bit] = {}  # by the pair of steps

    @property
    def processes(self) -> range:
        """The process numbers, 1 to n."""
        return range(1, self.bounds.processes + 1)

    @property
    def origins(self) -> range:
        """The numbers of all steps, except one that is still being added."""
        return range(1, len(self.steps) + 1)

    def step(self, origin: int) -> SymbolicStep:
        """Return the step with this number, counted from 1."""
        return self.steps[origin - 1]

    def to(self, origin: int, d: int) -> Bit:
        """Return whether the step sends a message to d."""
        return self.step(origin).dests[d]

    def acts(self, origin: int, p: int) -> Bit:
        """Return whether process p takes the step."""
        return self._step_or_new(origin).at[p]

    def same_sender(self, origin: int, other: int) -> Bit:
        """Return whether both steps are sends of the same process."""
        pair = (min(origin, other), max(origin, other))
        if pair not in self._same_sender:
            a, b = map(self._step_or_new, pair)
            self._same_sender[pair] = self.abbreviate("same", conj([a.sends, b.sends, a.shares_process(b)]))
        return self._same_sender[pair]

    def _step_or_new(self, origin: int) -> SymbolicStep:
        if self._new_step is not None and origin == len(self.steps) + 1:
            return self._new_step
        return self.step(origin)

    def require(self, conditions: Iterable[Bit]) -> None:
        """Add constraints that every run must satisfy."""
        for condition in conditions:
            if condition is not True:
                self.solver.add(condition)

    def abbreviate(self, prefix: str, formula: Bit) -> Bit:
        """Return a variable defined as the formula, so that formulas built on it stay small."""
        if isinstance(formula, bool) or z3.is_const(formula):
            return formula
        key = formula.get_id()
        if key not in self._abbreviations:
            self._abbreviations[key] = z3.FreshBool(prefix)
            # Z3 may reuse the id of a formula that has been freed, which would corrupt the cache.
            self._keep_alive.append(formula)
            self.solver.add(iff(self._abbreviations[key], formula))
        return self._abbreviations[key]

    def abbreviate_all(self, prefix: str, bits: Bits) -> dict[Any, Bit]:
        """Abbreviate each value, dropping those known to be false."""
        return {key: self.abbreviate(prefix, bit) for key, bit in bits.items() if bit is not False}

    def is_ready(self, copy: Copy) -> Bit:
        """Return whether the copy's delivery condition holds now, ignoring the channel order."""
        key = (len(self.steps), copy.origin, copy.to, copy.is_signal)
        if key not in self._ready:
            state = self.states[copy.to]
            if copy.is_signal:
                ready = self.algorithm.signal_is_ready(self, state, copy.to, copy.contents)
            else:
                ready = self.algorithm.is_ready(self, state, copy.to, copy.contents, self.step(copy.origin).at)
            self._ready[key] = self.abbreviate("ready", ready)
        return self._ready[key]

    def channel_allows(self, copy: Copy) -> Bit:
        """Return whether the channel lets the copy be received, given the older packets in it."""
        if self.bounds.channel == "unordered":
            return True
        conditions = []
        for older in self.copies:
            if older.to == copy.to and self._transmission_order(older) < self._transmission_order(copy):
                on_channel = both(older.in_transit, self.step(older.origin).shares_process(self.step(copy.origin)))
                # Under fifo only an older packet that is ready goes first; under fifo-delivery every older one does.
                blocks = both(on_channel, self.is_ready(older)) if self.bounds.channel == "fifo" else on_channel
                conditions.append(neg(blocks))
        return conj(conditions)

    def _transmission_order(self, copy: Copy) -> tuple[int, bool]:
        """Return the key that sorts packets as they enter a channel: by step, then copies against signals."""
        return copy.origin, copy.is_signal != self.algorithm.signals_first

    def receivable(self, copy: Copy) -> Bit:
        """Return whether the copy can be received now."""
        return conj([copy.in_transit, self.is_ready(copy), self.channel_allows(copy)])

    def extend(self, on_step: Callable[[SymbolicStep], None] = lambda step: None) -> None:
        """Add a step. `on_step` is called with it before its effect is applied."""
        number = len(self.steps) + 1
        step = self._fresh_step(number)
        self._new_step = step
        self.require(self._well_formedness_constraints(step))
        self.require(self._dependency_constraints(step))
        self.require(self._receive_constraints(step))
        self.require(self._reduction_constraints(step))
        on_step(step)
        self._apply_step(number, step)

    def _fresh_step(self, number: int) -> SymbolicStep:
        """Return new variables for the step with this number."""

        def fresh(prefix: str, indices: Iterable[int]) -> dict[int, Bit]:
            return {i: z3.Bool(f"{prefix}[{number},{i}]") for i in indices}

        earlier = range(1, number)
        return SymbolicStep(
            at=fresh("at", self.processes),
            sends=z3.Bool(f"send[{number}]"),
            dests=fresh("to", self.processes),
            receives=fresh("receive", earlier),
            takes_signal=fresh("signal", earlier if self.algorithm.has_signals else ()),
            depends_on=fresh("depends", earlier if self.algorithm.semantic else ()),
        )

    def _well_formedness_constraints(self, step: SymbolicStep) -> Iterable[Bit]:
        """Yield the constraints: one process, one kind of event, and destinations within the bounds."""
        yield from exactly_one(step.at.values())
        yield from exactly_one([step.sends, *step.receives.values(), *step.takes_signal.values()])
        for d, bit in step.dests.items():
            yield implies(bit, and_not(step.sends, step.at[d]))
            if self.bounds.dests == "broadcast":
                yield implies(and_not(step.sends, step.at[d]), bit)
        yield implies(step.sends, disj(step.dests.values()))
        if self.bounds.dests == "unicast":
            yield from at_most_one(step.dests.values())
        if self.bounds.sends is not None:
            # The count is unary, so the bits from this index on say "more sends than the bound".
            sends = count_true([*(s.sends for s in self.steps), step.sends])
            yield conj(neg(bit) for bit in sends[self.bounds.sends :])

    def _dependency_constraints(self, step: SymbolicStep) -> Iterable[Bit]:
        """Yield the constraints of semantic order: a step depends on at most one earlier step, of its own process.

        A send chooses it freely; for a receipt the algorithm may prescribe it.
        """
        yield from at_most_one(step.depends_on.values())
        for origin, bit in step.depends_on.items():
            same_process = step.shares_process(self.step(origin))
            yield implies(bit, same_process)
            is_last = neg(disj(both(s.at[p], step.at[p]) for s in self.steps[origin:] for p in self.processes))
            rule = self.algorithm.delivery_dependency(self, len(self.steps) + 1, origin, both(same_process, is_last))
            if rule is not None:
                yield either(step.sends, iff(bit, rule))

    def _receive_constraints(self, step: SymbolicStep) -> Iterable[Bit]:
        """Yield the constraints that a received packet is in transit, ready, and not blocked by its channel."""
        for origins, is_signal in ((step.receives, False), (step.takes_signal, True)):
            for origin, bit in origins.items():
                for copy in self.copies:
                    if (copy.origin, copy.is_signal) == (origin, is_signal):
                        yield implies(both(bit, step.at[copy.to]), self.receivable(copy))

    def _reduction_constraints(self, step: SymbolicStep) -> Iterable[Bit]:
        """Yield the constraints of the reductions: a step never follows a step of a higher-numbered process that it
        could be moved ahead of, and process 1 acts first if the algorithm is symmetric."""
        number = len(self.steps) + 1
        if number == 1:
            if self.algorithm.is_symmetric:
                yield step.at[1]
                for d in list(self.processes)[2:]:  # the first message goes to processes 2 to k, for some k
                    yield implies(step.dests[d], step.dests[d - 1])
            return
        # Going backwards: the step cannot move ahead of `origin` if it depends on that step or on one in between.
        cannot_move_ahead: Bit = False
        for origin in reversed(self.origins):
            earlier = self.step(origin)
            cannot_move_ahead = self.abbreviate("after", either(cannot_move_ahead, self.depends(step, origin)))
            for p in self.processes:
                for q in range(1, p):
                    yield implies(both(earlier.at[p], step.at[q]), cannot_move_ahead)

    def depends(self, step: SymbolicStep, origin: int) -> Bit:
        """Return whether a step depends on an earlier one: it has the same process, or receives from it."""
        return either(self.step(origin).shares_process(step), step.receives_from(origin))

    def _apply_step(self, number: int, step: SymbolicStep) -> None:
        """Encode the states and packets after the step."""
        # The solver chooses the process and the kind of event. So encode every kind on the state of whichever process
        # acts, and then select the outcome by cases.
        before = select_case((step.at[p], self.states[p]) for p in self.processes)
        before = self.abbreviate_all("before", before)
        event = Event(number, step.at, step.at, step.dests, message={number: True}, depends_on=step.depends_on)
        sent = self.algorithm.send(self, event, before)
        event = self._receive_event(step, step.receives)
        received = self.algorithm.receive(self, event, before, self._received_contents(step, is_signal=False))
        outcomes = [(step.sends, sent.state), (disj(step.receives.values()), received.state)]
        emitted = [(step.sends, sent.emitted), (disj(step.receives.values()), received.emitted)]
        if self.algorithm.has_signals:
            event = self._receive_event(step, step.takes_signal)
            signalled = self.algorithm.receive_signal(
                self, event, before, self._received_contents(step, is_signal=True)
            )
            outcomes.append((disj(step.takes_signal.values()), signalled.state))
        after = self.abbreviate_all("after", select_case(outcomes))
        for copy in self.copies:
            origins = step.takes_signal if copy.is_signal else step.receives
            copy.received = self.abbreviate(
                "received", either(copy.received, both(origins[copy.origin], step.at[copy.to]))
            )
        self.states = {
            p: self.abbreviate_all("state", ite_bits(step.at[p], after, self.states[p])) for p in self.processes
        }
        # Every step gets a packet for every process; `exists` says whether it is really transmitted.
        self.steps.append(step)
        for d in self.processes:
            contents = self.abbreviate_all("copy", sent.copies[d])
            self.copies.append(Copy(number, d, is_signal=False, exists=step.dests[d], contents=contents))
        if self.algorithm.has_signals:
            self._add_signals(number, emitted)

    def _add_signals(self, number: int, emitted: Iterable[tuple[Bit, Emitted]]) -> None:
        """Add one signal per destination. `emitted` pairs the condition of each kind of event with its signals."""
        for d in self.processes:
            cases = [(condition, *signals[d]) for condition, signals in emitted if d in signals]
            exists = self.abbreviate("emitted", disj(both(condition, bit) for condition, bit, _ in cases))
            contents = self.abbreviate_all("signal", select_case((condition, bits) for condition, _, bits in cases))
            self.copies.append(Copy(number, d, is_signal=True, exists=exists, contents=contents))

    def _receive_event(self, step: SymbolicStep, origins: Mapping[int, Bit]) -> Event:
        """Return the receipt as the algorithm sees it. `origins[q]` says that the packet comes from step q."""
        number = len(self.steps) + 1
        sender = {p: disj(both(bit, self.step(q).at[p]) for q, bit in origins.items()) for p in self.processes}
        dests = {d: disj(both(bit, self.to(q, d)) for q, bit in origins.items()) for d in self.processes}
        sender = {p: self.abbreviate("sender", bit) for p, bit in sender.items()}
        dests = {d: self.abbreviate("dests", bit) for d, bit in dests.items()}
        return Event(number, step.at, sender, dests, origins)

    def _received_contents(self, step: SymbolicStep, is_signal: bool) -> Bits:
        """Return the contents of the packet that the step receives."""
        origins = step.takes_signal if is_signal else step.receives
        packets = [copy for copy in self.copies if copy.is_signal == is_signal]
        contents = select_case((both(origins[copy.origin], step.at[copy.to]), copy.contents) for copy in packets)
        return self.abbreviate_all("taken", contents)
