"""Ask Z3 how a run can go on to violate causal order when one process or message, the holder, lacks some facts.

The run so far is a `Cut`, and a *continuation* is a sequence of further sends and receipts. This module encodes the
steps of `minimal_cut.Observer` as Boolean formulas. Example: P1 has sent a to P2 and P3, and lacks the fact (a, P2). Z3
finds "P1 sends b to P2; P2 receives b", which overtakes a.

On request Z3 also finds an indistinguishable twin: the same run with fewer destinations for some messages (here, a goes
to P3 alone). The holder's facts are exactly those required in the twin, all that act have the same facts in both runs,
and in the twin the last delivery is correct. An algorithm that sees only facts must then be wrong in one of the two
runs: it delivers too early in the first, or waits for nothing in the twin.

The algorithm in these runs keeps only facts. A copy (a message to one destination d) carries its sender's facts, and
waits for each m with a fact (m, d). A fact is required where m is known, but neither its delivery at d nor a later
send to d; all but the holder start with just those. The holder is the process `cut.at`, or the copy `cut.copy`.

The encoding is bounded model checking. Each step has one Boolean per possible `Move`: a process receives the message
`taken` or, if that is None, sends to `dests`. The state after it consists of `Bit`s over these, each a Python bool or a
Z3 formula. The holder's facts are variables too, so one solver answers the question for every set of facts.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import chain, combinations, product
from typing import NamedTuple

import z3

from ..bounded.booleans import Bit, and_not, both, conj, disj, either, iff, implies, ite, neg
from ..framework.solver import has_model
from .minimal_cut import Copy, Cut, Fact, Facts, MessageId, Move

FactBits = dict[Fact, Bit]


class Continuation(NamedTuple):
    """The steps of a continuation, and the indistinguishable twin run if one was requested."""

    moves: tuple[Move, ...]
    twin: Cut | None


@dataclass
class SymbolicState:
    """The state after some steps, as Boolean formulas."""

    known: dict[tuple[int, MessageId], Bit]  # [p, m]: process p knows of message m
    facts: dict[tuple[int, Fact], Bit]  # [p, f]: process p holds the fact f
    delivered: dict[Fact, Bit]  # [m, d]: d has delivered m
    is_sent: dict[MessageId, Bit]  # [m]: the future message m is sent
    dests: dict[Fact, Bit]  # [m, d]: m goes to d
    carried_known: dict[tuple[MessageId, MessageId], Bit]  # [x, m]: m is in the past of the send of x
    carried: dict[tuple[Copy, Fact], Bit]  # [c, f]: the copy c (a message to one destination) carries the fact f


class Continuations:
    """All continuations of a cut with at most `sends` more messages. Each copy is received at most once."""

    def __init__(self, cut: Cut, sends: int, deadline: float | None = None) -> None:
        self.cut = cut
        self.deadline = deadline  # a `time.monotonic()` value
        self.solver = z3.Solver()
        # No process has the number 0, so these ids clash with none of the cut.
        self.future: list[MessageId] = [(0, number) for number in range(1, sends + 1)]
        """Placeholders for the future messages, in the order of their sends."""
        self.messages: list[MessageId] = [*sorted(cut.sent), *self.future]  # each as (sender, number)
        self.all_facts: list[Fact] = [(m, d) for m in self.messages for d in self._possible_dests(m)]
        # Whether the holder has each fact that it could have.
        self.holder_has: dict[Fact, Bit] = {fact: z3.Bool(f"F{fact}") for fact in cut.candidate_facts}
        # The longest continuation makes all sends, and receives every old copy and every copy of a new message.
        self.steps = sends + len(cut.in_transit) + sends * (cut.processes - 1)
        self.step_moves: list[dict[Move, Bit]] = []  # per step: which move it makes
        self.violated: list[Bit] = []  # per step: whether it violates causal order
        self.wants_twin = z3.Bool("twin")  # whether an indistinguishable twin is requested
        self.twin_dests = {(m, d): z3.Bool(f"to{m}{d}") for m in cut.sent for d in cut.sent[m].dests}
        """For each (message, destination): whether the indistinguishable twin run addresses it."""
        self._moves = [*self._possible_sends(), *self._possible_receipts()]
        self._unroll()

    def find_violation(self, facts: Facts, *, twin: bool = False, shortest: bool = True) -> Continuation | None:
        """Return a continuation that violates causal order if the holder has `facts`, with its twin if requested, or
        None. Raises Undecided if Z3 returns `unknown`."""
        assumed = [bit if fact in facts else z3.Not(bit) for fact, bit in self.holder_has.items()]
        assumed.append(self.wants_twin if twin else z3.Not(self.wants_twin))
        if not shortest:
            return self._solve([*assumed, disj(self.violated)], self.steps, twin)
        for length in range(1, self.steps + 1):
            if (found := self._solve([*assumed, self.violated[length - 1]], length, twin)) is not None:
                return found
        return None

    def _solve(self, assumed: list[Bit], max_steps: int, twin: bool) -> Continuation | None:
        """Return a violating continuation of at most `max_steps` steps under the `assumed` formulas, or None."""
        formulas = [bit for bit in assumed if bit is not True]
        if any(bit is False for bit in formulas) or not has_model(self.solver, self.deadline, formulas):
            return None
        model = self.solver.model()
        return Continuation(tuple(self._read_moves(model, max_steps)), self._read_twin(model) if twin else None)

    def _read_twin(self, model: z3.ModelRef) -> Cut:
        """Return the indistinguishable twin run from a model: the destinations that each message keeps."""
        sends = []
        for m, sending in self.cut.sends:
            dests = frozenset(d for d in sending.dests if _is_true(model, self.twin_dests[m, d]))
            sends.append((m, replace(sending, dests=dests)))
        return replace(self.cut, sends=frozenset(sends))

    def _read_moves(self, model: z3.ModelRef, max_steps: int) -> Iterator[Move]:
        """Yield the steps up to the first violation, naming new messages as `Observer` does."""
        names: dict[MessageId, MessageId] = {}
        count = {p: sum(sender == p for sender, _ in self.cut.sent) for p in self.cut.process_ids}
        for step in range(max_steps):
            move = next(move for move, bit in self.step_moves[step].items() if _is_true(model, bit))
            if move.taken is None:
                count[move.process] += 1
                names[self.future[len(names)]] = move.process, count[move.process]
                yield move
            else:
                yield Move(move.process, taken=names.get(move.taken, move.taken))
            if _is_true(model, self.violated[step]):
                return

    def _possible_dests(self, m: MessageId) -> list[int]:
        """Return the destinations of a message of the cut, or all processes for a future message."""
        return sorted(self.cut.sent[m].dests) if m in self.cut.sent else list(self.cut.process_ids)

    def _possible_sends(self) -> Iterator[Move]:
        for p in self.cut.process_ids:
            others = [d for d in self.cut.process_ids if d != p]
            sets = chain.from_iterable(combinations(others, size) for size in range(1, len(others) + 1))
            yield from (Move(p, frozenset(dests)) for dests in sets)

    def _possible_receipts(self) -> Iterator[Move]:
        yield from (Move(d, taken=m) for m, d in self.cut.in_transit)
        yield from (Move(d, taken=m) for m in self.future for d in self.cut.process_ids)

    def _state_at_cut(self) -> SymbolicState:
        """Return the state before the first step. All is known there except the holder's facts, which are variables."""
        cut = self.cut
        required = {p: cut.required_at(p) for p in cut.process_ids}
        facts: dict[tuple[int, Fact], Bit] = {(p, f): f in required[p] for p in cut.process_ids for f in self.all_facts}
        on_copy = {copy: cut.required_on(copy) for copy in cut.in_transit}
        carried = {(copy, f): f in on_copy[copy] for copy in cut.in_transit for f in self.all_facts}
        for fact, bit in self.holder_has.items():
            if cut.copy is None:
                facts[cut.at, fact] = bit
            else:
                carried[cut.copy, fact] = bit
        known = {(p, m): m in cut.known_at(p) for p in cut.process_ids for m in self.messages}
        delivered = {f: f in cut.delivered for f in self.all_facts}
        carried_known = {(x, m): x in cut.sent and m in cut.sent[x].known for x in self.messages for m in self.messages}
        dests = {(m, d): m in cut.sent for m, d in self.all_facts}
        return SymbolicState(known, facts, delivered, dict.fromkeys(self.future, False), dests, carried_known, carried)

    def _unroll(self) -> None:
        """Add the formulas of all steps. Each makes at most one move, and none follows an idle step or a violation."""
        now = self._state_at_cut()
        has_violated: Bit = False
        self.solver.add(*self._twin_constraints())
        for step in range(self.steps):
            makes_move = {move: z3.Bool(f"{step}:{number}") for number, move in enumerate(self._moves)}
            bits = list(makes_move.values())
            self.solver.add(z3.AtMost(*bits, 1))
            moves_at_all = disj(bits)
            if step:
                has_moved = disj(self.step_moves[-1].values())
                self.solver.add(implies(moves_at_all, has_moved), implies(has_violated, neg(moves_at_all)))
                self.solver.add(*self._reduction_constraints(self.step_moves[-1], makes_move))
            self.step_moves.append(makes_move)
            now, violates = self._encode_step(now, makes_move)
            self.violated.append(violates)
            has_violated = either(has_violated, violates)

    def _reduction_constraints(self, before: dict[Move, Bit], after: dict[Move, Bit]) -> Iterator[Bit]:
        """Yield partial-order constraints: no receipt precedes a step of another process listed before it."""
        for place, move in enumerate(self._moves):
            if move.taken is not None:
                # A receipt commutes with the next step of another process, so one of the two orders is enough.
                exchanged = [after[earlier] for earlier in self._moves[:place] if earlier.process != move.process]
                yield implies(before[move], neg(disj(exchanged)))

    def _encode_step(self, now: SymbolicState, makes_move: dict[Move, Bit]) -> tuple[SymbolicState, Bit]:
        """Return the next state, and whether the step is a delivery that violates causal order."""
        # Start from a copy of the state. The effect of each move is written into it, guarded by the move's bit.
        then = SymbolicState(*(dict(part) for part in vars(now).values()))
        sends = {move: is_made for move, is_made in makes_move.items() if move.taken is None}
        self._encode_send(now, then, sends)
        violations: list[Bit] = []
        for move, is_made in makes_move.items():
            if move.taken is not None:
                violations.append(self._encode_receipt(now, then, move, move.taken, is_made))
        return then, disj(violations)

    def _encode_send(self, now: SymbolicState, then: SymbolicState, sends: dict[Move, Bit]) -> None:
        """Write the effect of the step's send, if any, into the next state `then`."""
        processes, any_send = self.cut.process_ids, disj(sends.values())
        # A send needs a free placeholder, and a sender that cannot tell the run from its indistinguishable twin.
        self.solver.add(implies(any_send, neg(conj(now.is_sent.values()))))
        self.solver.add(*(implies(is_made, self._same_state_in_twin(move.process)) for move, is_made in sends.items()))
        sends_at = {p: disj(is_made for move, is_made in sends.items() if move.process == p) for p in processes}
        sends_to = {
            (p, d): disj(is_made for move, is_made in sends.items() if move.process == p and d in move.dests)
            for p, d in product(processes, processes)
        }
        # The new message waits for the older ones to its destinations, so the sender drops their facts.
        for p, (m, d) in product(processes, self.all_facts):
            then.facts[p, (m, d)] = and_not(then.facts[p, (m, d)], sends_to[p, d])
        # The first unused placeholder x becomes the message, with the past of its sender p.
        for place, x in enumerate(self.future):
            is_next = and_not(now.is_sent[self.future[place - 1]] if place else True, now.is_sent[x])
            then.is_sent[x] = either(now.is_sent[x], both(any_send, is_next))
            for p in processes:
                sent = both(sends_at[p], is_next)
                then.known[p, x] = either(then.known[p, x], sent)
                for m in self.messages:
                    then.carried_known[x, m] = either(then.carried_known[x, m], both(sent, now.known[p, m]))
                goes_to = {d: sends_to[p, d] for d in processes}
                for d in processes:
                    self._encode_copy(now, then, p, (x, d), both(goes_to[d], is_next), goes_to)

    def _encode_copy(
        self, now: SymbolicState, then: SymbolicState, p: int, copy: Copy, is_made: Bit, goes_to: dict[int, Bit]
    ) -> None:
        """Write into `then` that p transmits this copy if `is_made`. `goes_to` has all destinations of its message."""
        _, receiver = copy
        then.dests[copy] = either(then.dests[copy], is_made)
        then.facts[p, copy] = either(then.facts[p, copy], is_made)
        for fact in self.all_facts:  # the copy carries p's facts, except those about the message's other destinations
            _, about = fact
            on_copy = and_not(now.facts[p, fact], False if about == receiver else goes_to[about])
            then.carried[copy, fact] = either(then.carried.get((copy, fact), False), both(is_made, on_copy))

    def _encode_receipt(self, now: SymbolicState, then: SymbolicState, move: Move, x: MessageId, is_made: Bit) -> Bit:
        """Write into `then` the effect of receiving x if `is_made`. Return whether that violates causal order."""
        receiver = move.process
        copy = x, receiver
        on_copy = {f: now.carried.get((copy, f), False) for f in self.all_facts}
        # The messages that may go to the receiver. (`twin_dests` has a key for each copy of the cut.)
        to_here = [m for m in self.messages if (m, receiver) in self.twin_dests or m in self.future]
        ready = conj(implies(on_copy[m, receiver], now.delivered[m, receiver]) for m in to_here)
        in_transit = and_not(now.dests[copy], now.delivered[copy])
        self.solver.add(implies(is_made, both(in_transit, ready)), implies(is_made, self._same_state_in_twin(receiver)))
        if x in self.cut.sent:
            self.solver.add(implies(is_made, self._same_copy_in_twin(copy)))
        # The delivery violates causal order if another message in the past of x is still on its way here.
        known = {m: True if m == x else now.carried_known[x, m] for m in self.messages}
        others = [m for m in to_here if m != x]
        violates = disj([conj([known[m], now.dests[m, receiver], neg(now.delivered[m, receiver])]) for m in others])
        violates = both(is_made, violates)
        for m in others:
            if m in self.cut.sent:  # in the indistinguishable twin, the same delivery must be in causal order
                needed = conj([known[m], self.twin_dests[m, receiver], neg(now.delivered[m, receiver])])
                self.solver.add(implies(both(self.wants_twin, violates), neg(needed)))
        # The effect: x is delivered, and the receiver merges the copy's past and facts (theirs) with its own (ours).
        then.delivered[copy] = either(now.delivered[copy], is_made)
        for m in self.messages:
            then.known[receiver, m] = either(then.known[receiver, m], both(is_made, known[m]))
        for f in self.all_facts:
            m, about = f
            # The copy brings its facts and those about x itself, but none about the receiver.
            brought = now.dests[f] if m == x else on_copy[f]
            theirs = False if about == receiver else brought
            ours = now.facts[receiver, f]
            # a side that knows the message but lacks the fact has learnt that the fact is obsolete
            survives = both(either(ours, neg(now.known[receiver, m])), either(theirs, neg(known[m])))
            then.facts[receiver, f] = ite(is_made, both(survives, either(ours, theirs)), then.facts[receiver, f])
        return violates

    def _twin_constraints(self) -> Iterator[Bit]:
        """Yield the constraints that the twin has all deliveries and requires exactly the holder's facts."""
        cut = self.cut
        yield from (self.twin_dests[fact] for fact in cut.delivered)
        if cut.copy is None:
            required = self._required_in_twin(cut.known_at(cut.at), cut.delivered_known_at(cut.at))
        else:
            required = self._required_on_twin_copy(cut.copy)
        for fact, bit in self.holder_has.items():
            yield implies(self.wants_twin, iff(required.get(fact, False), bit))

    def _required_in_twin(self, known: frozenset[MessageId], delivered: frozenset[Fact]) -> FactBits:
        """Return the facts that this past requires in the indistinguishable twin."""
        in_twin = {}
        for m in known:
            for d in self.cut.sent[m].dests:
                # The later messages n to d, any of which makes the fact (m, d) unnecessary.
                later = [
                    self.twin_dests[n, d] for n in known if (n, d) in self.twin_dests and m in self.cut.sent[n].known
                ]
                in_twin[m, d] = and_not(self.twin_dests[m, d], either((m, d) in delivered, disj(later)))
        return in_twin

    def _required_on_twin_copy(self, copy: Copy) -> FactBits:
        """Return `Cut.required_on(copy)` for the indistinguishable twin, as a formula per fact."""
        message, receiver = copy
        sending = self.cut.sent[message]
        required = self._required_in_twin(sending.known, sending.delivered)
        return {(m, d): bit for (m, d), bit in required.items() if d not in sending.dests - {receiver}}

    def _same_state_in_twin(self, p: int) -> Bit:
        """Return the formula: process p has the same facts in the indistinguishable twin, unless it is the holder."""
        if self.cut.copy is None and p == self.cut.at:
            return True
        in_twin = self._required_in_twin(self.cut.known_at(p), self.cut.delivered_known_at(p))
        required = self.cut.required_at(p)
        return implies(self.wants_twin, conj([iff(bit, f in required) for f, bit in in_twin.items()]))

    def _same_copy_in_twin(self, copy: Copy) -> Bit:
        """Return the formula: the twin copy has the same destinations and, unless it is the holder, facts."""
        message, _ = copy
        sending, required = self.cut.sent[message], self.cut.required_on(copy)
        in_twin = {} if copy == self.cut.copy else self._required_on_twin_copy(copy)
        equal = [iff(bit, f in required) for f, bit in in_twin.items()]
        return implies(self.wants_twin, conj([*equal, *(self.twin_dests[message, d] for d in sending.dests)]))


def _is_true(model: z3.ModelRef, bit: Bit) -> bool:
    return bit if isinstance(bit, bool) else z3.is_true(model.eval(bit, model_completion=True))
