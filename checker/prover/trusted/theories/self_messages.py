"""The theory of runs in which a message may address its own sender, and that copy travels like any other.

The other theories need one counter for what a process knows and what it has delivered: a message to ME is delivered if
it is in the past of ME. That is false of ME's own messages. So here the counters `known` and KNOWN describe the causal
past of a process's *deliveries*, which only a delivery changes, and SENT counts its sends:

    k.t is delivered at ME    t <= known(k), and k.t goes to ME    as in the other theories, also if k is ME
    the causal past of ME     SENT messages of ME, and known(k) of each other k

All formulas about deliveries thus stay as they are, and this module replaces those about sends. It has no axioms for
the other counters of `SymbolicPast`, and no conjunct may read them. tests/prover/test_self_messages.py evaluates the
axioms in real runs.
"""

from precede.checker.core.problem import Problem
from ..smt import terms as smt
from ..smt.terms import DEST, INT, ONE, PROCESS, ZERO, Symbol, Term, and_, eq, forall, implies, ite, le, lt, plus
from ..symexec.encoding.shapes import has_groups
from ..symexec.translation.model_interface import CONTROL, ME, NUMBER, SENDER, STATE
from .base import axioms as base
from .base.axioms import CLOCK, COPY_PAST, COUNT_TO, LATEST, STATE_PAST, d, k, q, t, u, within
from .base.conditions import DirectConditions
from .network.axioms import ARRIVED, KNOWN, TRANSMITTED, delivered
from .network.conditions import NetworkConditions
from .network.transitions import Transition
from .theory import SYSTEM, Condition, Conjunct, Theory

SENT, ALL_SENT = Symbol("own sends", (), INT), Symbol("sends", (PROCESS,), INT)
"""How many messages ME has sent, and the same for each process."""
WHOLE_PAST = STATE_PAST._replace(known=lambda k: ite(eq(k, ME), SENT(), STATE_PAST.known(k)))
"""The causal past of ME, with all its own messages."""
_PAST_SYMBOLS = {*base.past_symbols(STATE), *base.past_symbols(CONTROL)}
UNDESCRIBED = frozenset({*_PAST_SYMBOLS, base.LATEST_IN, base.COUNT_IN} - {base.STATE_KNOWN, base.COPY_KNOWN})
"""The functions of the base theory that have no meaning here."""
_, _number, _ = DEST.axes
BROADCAST_DEFINITIONS = {DEST: le(ONE, _number), LATEST: _number, COUNT_TO: _number}


def step_axioms(step: str, load: str) -> list[Term]:
    """Return the axioms for a step of ME, in place of those of `base.step_axioms`."""
    # The base axioms of `start` only define ranks and counters. Of NOT_TO_SENDER, the numbering from 1 remains true.
    axioms = [axiom for axiom in base.step_axioms("start", load) if axiom is not base.NOT_TO_SENDER]
    axioms.append(forall([k, t, d], implies(DEST(k, t, d), le(ONE, t))))
    if step == "start":
        return axioms
    # A delivery can tell ME only of those of its own messages that it has sent.
    axioms += [*_past_axioms(STATE_PAST), le(STATE_PAST.known(ME), SENT())]
    if step not in ("send", "receive"):
        return axioms
    # The message that is sent or received is its sender's next, and has the sender's past at that time.
    sender, past = (ME, WHOLE_PAST) if step == "send" else (SENDER, COPY_PAST)
    axioms += base.next_message_axioms(sender, past)
    if step == "send":
        # No load lets the application send to nobody.
        return [*axioms, smt.exists([d], DEST(ME, NUMBER, d))]
    return [
        *axioms,
        *_past_axioms(COPY_PAST),
        # The copy is not yet delivered, and its past has no message of ME that is still to be sent.
        and_(DEST(SENDER, NUMBER, ME), lt(STATE_PAST.known(SENDER), NUMBER), le(COPY_PAST.known(ME), SENT())),
        # ME still knows its own message, and the past of it.
        implies(eq(SENDER, ME), and_(le(NUMBER, SENT()), forall([k], le(COPY_PAST.known(k), WHOLE_PAST.known(k))))),
    ]


def _past_axioms(past: base.SymbolicPast) -> list[Term]:
    """Return that no count is negative, and that a past contains the past of each of its messages."""
    is_closed = forall([q, u, k], implies(past.has(q, u), le(CLOCK(q, u, k), past.known(k))))
    return [forall([k], le(ZERO, past.known(k))), is_closed]


BASIC_INVARIANTS = {
    # This fails for a model that skips a destination. The others are those of network/axioms.py, with ALL_SENT as the
    # count of sends. Z3 proves all five of each model.
    "a packet is transmitted in the send of its message": forall(
        [k, t, d], eq(TRANSMITTED(k, t, d), and_(le(t, ALL_SENT(k)), DEST(k, t, d)))),
    "a process knows only messages that are sent": forall(
        [q, k], and_(le(ZERO, KNOWN(q, k)), le(KNOWN(q, k), ALL_SENT(k)))),
    "a sender still knows the past of its message": forall([k, t, q], implies(within(t, ALL_SENT(k)), and_(
        le(ZERO, CLOCK(k, t, q)), ite(eq(q, k), eq(CLOCK(k, t, q), plus(t, -1)), le(CLOCK(k, t, q), KNOWN(k, q)))))),
    "a packet that has arrived was transmitted": forall([k, t, d], implies(ARRIVED(k, t, d), TRANSMITTED(k, t, d))),
    "a delivered message has arrived": forall([k, t, d], implies(delivered(k, t, d), ARRIVED(k, t, d))),
}  # fmt: skip
"""In place of `network.basic_invariants`. By the first, Delivery needs no argument that a copy leaves its sender."""


class _SelfTheory(Theory):
    """What the theories of a direct model and of one with buffers share."""

    self_addressed = "network"
    sender_past = WHOLE_PAST
    broadcast_definitions = BROADCAST_DEFINITIONS

    def define_past_after(self, step: str) -> dict[Symbol, Term]:
        """Define the counters of ME after the step. A send changes only SENT."""
        if step == "send":
            return {SENT: NUMBER}
        return super().define_past_after(step) | ({SENT: ZERO} if step == "start" else {})

    def relevant_axioms(self, condition: Condition, symbols: frozenset[Symbol]) -> list[Term]:
        """Return those axioms of the step that mention only the functions that occur."""
        return super().relevant_axioms(condition, (symbols | {SENT}) - UNDESCRIBED)

    def list_axioms(self, step: str) -> list[Term]:
        """Return all axioms of a step."""
        return step_axioms(step, self.load)

    def covers(self, problem: Problem) -> bool:
        """Return whether the problem has no crashes and no rendezvous."""
        return super().covers(problem) and not problem.bounds.crashes and self.channel != "rendezvous"

    def is_well_formed(self, conjunct: Conjunct) -> bool:
        """Return whether the conjunct reads only its own subject, and only functions that have a meaning."""
        return super().is_well_formed(conjunct) and UNDESCRIBED.isdisjoint(conjunct.formula.symbols)

    def _may_read(self, holder: str, symbol: Symbol) -> bool:
        return (holder, symbol) in ((STATE, SENT), (SYSTEM, ALL_SENT)) or super()._may_read(holder, symbol)


class SelfDirectConditions(_SelfTheory, DirectConditions):
    """The conditions of a direct model with self-addressed messages."""

    def covers(self, problem: Problem) -> bool:
        """Return whether this theory applies. It cannot describe a model that uses sets of processes as keys."""
        return super().covers(problem) and not has_groups(self.algorithm.state, self.algorithm.control)


class SelfNetworkConditions(_SelfTheory, NetworkConditions):
    """The conditions of a model with self-addressed messages whose receivers have buffers."""

    has_second_process = smt.TRUE  # a single process can send to itself

    @property
    def is_plain(self) -> bool:
        """Whether all packets are copies that `send` transmits, one to each destination."""
        return self.is_prompt and not self.protocol.signals and not self.traffic.second_copies

    def covers(self, problem: Problem) -> bool:
        """Return whether this theory applies."""
        return super().covers(problem) and self.is_plain

    def _list_basic_invariants(self) -> dict[str, Term]:
        return BASIC_INVARIANTS

    def _define_post_state(self, step: Transition) -> dict[Symbol, Term]:
        updates, (process,) = super()._define_post_state(step), ALL_SENT.axes
        if step.handler.name == "send":
            del updates[KNOWN]
            updates[ALL_SENT] = ite(eq(process, ME), NUMBER, ALL_SENT(process))
        return updates | ({ALL_SENT: ZERO} if step.handler.name == "start" else {})

    def _globalise(self, term: Term) -> Term:
        return super()._globalise(smt.expand(term, {SENT: ALL_SENT(ME)}))
