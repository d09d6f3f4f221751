"""Each kind of proof obligation has a witness: a false statement that would be proved without it.

A row gives a model, a property and an invariant, so nothing is searched. Its test shows three things:

1. The proof checker rejects the proof.
2. It accepts the proof once the conditions of this one kind are waived. So no other kind hides the loss of this one.
3. The reference explorer refutes the statement. So a waived condition is false, even if Z3 has only given up on it.
"""

import sys
from dataclasses import replace
from functools import cache, partial
from itertools import count
from types import SimpleNamespace

import pytest

from precede.checker.core.problem_options import build_problem
from precede.checker.prover.trusted.condition_solver import RESOURCE_LIMITS, ConditionSolver
from precede.checker.prover.trusted.proof_checker import InvalidProof, ProofChecker
from precede.checker.prover.trusted.requirements import Requirements
from precede.checker.prover.trusted.smt.solver import SolverResult, check_implication
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.symexec.translation.batches import translate_batch_method
from precede.checker.prover.trusted.symexec.translation.handlers import Traffic
from precede.checker.prover.trusted.symexec.translation.prompt_protocol import translate_prompt
from precede.checker.prover.trusted.symexec.translation.protocol import translate_protocol
from precede.checker.prover.trusted.theories.base.conditions import DirectConditions
from precede.checker.prover.trusted.theories.ghost_counters.conditions import GhostConditions
from precede.checker.prover.trusted.theories.network.conditions import DeltaConditions, NetworkConditions
from precede.checker.prover.trusted.theories.order_free import OrderFreeConditions
from precede.checker.prover.trusted.theories.self_messages import SelfNetworkConditions
from precede.checker.prover.trusted.theories.weak_order.conditions import FifoBy, Plan, WaitRule, WeakConditions
from tests.common.fixtures import witness_invariants as given
from tests.common.fixtures import witness_models as models
from tests.common.fixtures.witness_invariants import BUFFERED, COUNTED, NO_PAST, ONE_MESSAGE, UNBUFFERED, Claim
from tests.common.oracles.reference_explorer import ReferenceExplorer
from tests.common.oracles.reference_verdicts import Verdicts, all_delivered
from tests.common.support.obligation_kinds import find_kind, list_kinds, record_kinds

pytestmark = pytest.mark.every_change

ORDER, FIFO, DELIVERY, NO_DELAY, INTEGRITY = "CausalOrder", "FifoOrder", "Delivery", "NoNeedlessDelay", "Integrity"
PROGRESS = "SendProgress"
QUEUE = {"channel": "fifo-delivery"}
CUT = {"crashes": 1, "partial_sends": True}
BY_GUARD = Plan(FifoBy.GUARD)
WITH_LOOPS = {"translate": translate_with_loops}
SECOND_COPIES = {"translate": partial(translate_protocol, traffic=Traffic(second_copies=True))}
BATCHES = {"translate": partial(translate_protocol, translate=translate_batch_method, traffic=Traffic(True, True))}


class Witness:
    """A model with a false `statement`: a built-in property, or a Claim. The `options` are those of `build_problem`.

    `truth` is the answer of the reference explorer, if that is not "violated".
    """

    def __init__(self, theory, model, statement, invariant=(), truth="violated", plan=None, translate=None, **options):
        self.theory, self.model, self.statement, self.invariant = theory, model, statement, list(invariant)
        self.truth, self.plan, self.translate, self.options = truth, plan or Plan(), translate, options
        self.name = "claim" if isinstance(statement, Claim) else statement

    def build_problem(self):
        """Return the problem, with bounds that suffice to refute the statement."""
        is_direct = self.theory in (DirectConditions, WeakConditions)
        model = type(self.model.__name__, (self.model,), {"direct": is_direct})
        return build_problem(model, processes=3, sends=2, **self.options)

    def build_theory(self, problem):
        model, bounds = problem.calls.model, problem.bounds
        encoding = translate_direct(model) if model.direct else self.translate(model, bounds.dests)
        more = {WeakConditions: (self.plan, [self.name]), OrderFreeConditions: ([self.name],)}
        return self.theory(encoding, bounds, *more.get(self.theory, ()))


base, weak = partial(Witness, DirectConditions), partial(Witness, WeakConditions)
ghost = partial(Witness, GhostConditions, translate=translate_prompt)
network = partial(Witness, NetworkConditions, translate=translate_protocol)
with_self = partial(Witness, SelfNetworkConditions, translate=translate_protocol, self_addressed="network")
order_free = partial(Witness, OrderFreeConditions, translate=translate_protocol)
RAISERS = (models.RaisesInStart, models.RaisesInSend, models.RaisesInReceive)
SETTERS = (models.SetsInStart, models.SetsInSend, models.SetsInReceive)
CLOCKED = given.CLOCKS + given.ALL_TRANSMITTED + given.NONE_HELD
IDLERS = (models.NeverSends, models.NeverDelivers)

WITNESSES = {
    "base/conditions": {
        "WAITS_LONG_ENOUGH": [
            base(models.Unordered, ORDER, **QUEUE),
            base(models.IsOvertaken, ORDER, given.PASTS_OF_FIRST, channel="fifo"),
            base(models.AcceptsGap, FIFO, given.COUNTS_PAST),
        ],
        "WAITS_NO_LONGER": [
            base(models.Refuses, DELIVERY, NO_PAST),
            base(models.Refuses, NO_DELAY, NO_PAST),
            base(models.Refuses, "Agreement", NO_PAST),
            base(models.Refuses, DELIVERY, NO_PAST, crashes=1),
        ],
        "formula, text": [
            *(base(model, ORDER, NO_PAST, "raises") for model in RAISERS),
            base(models.RaisesIfEarly, ORDER, given.COUNTS_PAST, "raises"),
        ],
        "SEND_IS_ACCEPTED": [base(models.Once, PROGRESS, NO_PAST)],
        "goal, conjunct.text": [base(models.SetsOnCopy, given.COPY_HAS_ZERO, NO_PAST)],
        "at_step(step": [base(model, given.VALUE_IS_ZERO, NO_PAST) for model in SETTERS],
        "no send": [base(models.NeverSends, ORDER, NO_PAST, "vacuous")],
        "no delivery": [base(models.NeverDelivers, ORDER, NO_PAST, "vacuous")],
    },
    "weak_order/conditions": {
        "WAITS_NO_LONGER": [
            weak(models.Refuses, DELIVERY),
            weak(models.Refuses, NO_DELAY, plan=Plan(FifoBy.CHANNEL), **QUEUE),
            weak(models.RefusesIndependent, DELIVERY),
        ],
        "smt.not_(receive.guard)": [weak(models.IgnoresDependency, ORDER, given.SENDS_ARE_EVENTS)],
        "dependencies_are_met": [weak(models.RefusesIndependent, NO_DELAY)],
        "too_early, blocked": [
            weak(models.Unordered, given.FOLLOWS_SENDERS, plan=Plan(FifoBy.CHANNEL, WaitRule.SEEN_BY_SENDER), **QUEUE)
        ],
        "for no others": [weak(models.RefusesFirst, FIFO, plan=Plan(FifoBy.CHANNEL, WaitRule.NOTHING), channel="fifo")],
        "smt.not_(IN_FIFO_ORDER)": [
            weak(models.AcceptsGap, FIFO, plan=BY_GUARD),
            weak(models.Unordered, FIFO, plan=Plan(FifoBy.CHANNEL, WaitRule.NOTHING)),
        ],
        "formula, text": [
            *(weak(model, DELIVERY, truth="raises") for model in RAISERS),
            weak(models.RaisesIfEarly, FIFO, given.COUNTS_DELIVERIES, "raises", BY_GUARD),
        ],
        "SEND_IS_ACCEPTED": [weak(models.Once, PROGRESS)],
        "depends_on is 0": [weak(models.DependsOnFuture, DELIVERY, truth="depends on no event")],
        "conjunct.text": [
            *(weak(model, given.VALUE_IS_ZERO) for model in SETTERS),
            weak(models.SetsOnCopy, given.COPY_HAS_ZERO),
        ],
        "no send": [weak(models.NeverSends, DELIVERY, truth="vacuous")],
        "no delivery": [weak(models.NeverDelivers, FIFO, truth="vacuous", plan=BY_GUARD)],
    },
    "order_free": {
        "formula, text": [order_free(model, given.VALUE_IS_ZERO, truth="raises") for model in RAISERS],
        "reads the past": [order_free(models.Once, given.KNOWS_NOTHING)],
        "[move.guard], goal": [order_free(model, given.VALUE_IS_ZERO) for model in SETTERS],
        "copy.branch.test": [order_free(models.SetsOnCopy, given.COPY_HAS_ZERO)],
        "no step": [order_free(model, given.VALUE_IS_ZERO, truth="vacuous") for model in IDLERS],
    },
    "ghost_counters/conditions": {
        "WAITS_LONG_ENOUGH": [ghost(models.AcceptsGap, ORDER)],
        "WAITS_NO_LONGER": [ghost(models.Refuses, NO_DELAY, NO_PAST)],
        "formula, text": [ghost(model, ORDER, NO_PAST, "raises") for model in RAISERS],
        "DELIVERS_OWN_PACKET": [
            ghost(models.Drops, DELIVERY, NO_PAST),
            ghost(models.DeliversInSend, INTEGRITY, NO_PAST),
        ],
        "ONE_COPY_EACH": [
            ghost(models.SkipsDestination, DELIVERY, NO_PAST),
            ghost(models.TransmitsTwice, INTEGRITY, NO_PAST),
        ],
        "ONE_SIGNAL": [ghost(models.RepeatsSignal, given.TWO_PACKETS_EACH, given.SILENT_BEFORE_SEND)],
        "smt.FALSE, text": [ghost(models.AwaitsLaterSignal, DELIVERY, given.COPY_IS_THIRD, **QUEUE)],
        "the oldest packet": [ghost(models.RefusesWithToken, DELIVERY, NO_PAST)],
        "EARLIER_TAKEN": [ghost(models.Refuses, DELIVERY, NO_PAST)],
        "SEND_IS_ACCEPTED": [ghost(models.Once, PROGRESS, NO_PAST)],
        "is never lost": [ghost(models.LosesToken, PROGRESS, given.CLOCKS)],
        "token never waits": [ghost(models.RefusesToken, PROGRESS, given.CLOCKS)],
        "the next process": [ghost(models.WithholdsToken, PROGRESS, given.CLOCKS)],
        "may send": [ghost(models.WastesToken, PROGRESS, given.CLOCKS)],
        "conserved": [
            ghost(models.CopiesToken, given.ONE_TOKEN, NO_PAST),
            ghost(models.SetsInSend, given.ALL_ARE_ZERO, NO_PAST),
        ],
        "effect.after": [ghost(model, given.VALUE_IS_ZERO, NO_PAST) for model in SETTERS],
        "packet.branch.test": [
            ghost(models.SetsOnCopy, given.COPY_HAS_ZERO, NO_PAST),
            ghost(models.SetsOnSignal, given.SIGNAL_HAS_ZERO, NO_PAST),
        ],
        "OTHER_PROCESS_STEP": [ghost(models.Once, given.KNOWS_OF_FIRST_SEND, NO_PAST)],
        "never happens": [ghost(model, ORDER, NO_PAST, "vacuous") for model in IDLERS],
    },
    "network/conditions": {
        "receive.enabled": [network(models.Refuses, NO_DELAY, UNBUFFERED)],
        "held, takes": [network(models.Hoards, NO_DELAY, BUFFERED)],
        "_preserves_global": [
            *(network(model, given.ALL_ARE_ZERO, ONE_MESSAGE) for model in SETTERS),
            with_self(models.SkipsDestination, DELIVERY, given.ONE_MESSAGE_WITH_SELF + given.NONE_HELD),
        ],
        "_preserves_state": [
            *(network(model, given.VALUE_IS_ZERO, ONE_MESSAGE) for model in SETTERS),
            network(models.Once, given.KNOWS_NOTHING, ONE_MESSAGE),
        ],
        "_holds_of_new_copies": [network(models.SetsOnCopy, given.COPY_HAS_ZERO, ONE_MESSAGE)],
        "no send": [network(models.NeverSends, ORDER, ONE_MESSAGE, "vacuous")],
        "no delivery": [network(models.NeverDelivers, ORDER, ONE_MESSAGE, "vacuous")],
    },
    "network/safety_conditions": {
        "WAITS_LONG_ENOUGH": [
            network(models.AcceptsGap, ORDER, COUNTED + given.ALL_TRANSMITTED + given.NONE_HELD),
            network(
                models.IsOvertaken, ORDER, given.ONE_SENDER + given.ALL_TRANSMITTED + given.NONE_HELD, channel="fifo"
            ),
            network(models.Unordered, ORDER, **QUEUE),
        ],
        "formula, text": [network(model, ORDER, ONE_MESSAGE, "raises") for model in RAISERS],
        "are_new": [network(models.TransmitsTwice, INTEGRITY, ONE_MESSAGE)],
        "delivery.test": [
            network(models.KeepsDelivered, INTEGRITY, ONE_MESSAGE),
            network(models.DeliversInSend, INTEGRITY, ONE_MESSAGE),
            network(models.TransmitsTwice, INTEGRITY, ONE_MESSAGE, **SECOND_COPIES),
        ],
        "IS_MISSING": [network(models.TransmitsTwice, INTEGRITY, ONE_MESSAGE, **BATCHES)],
        "IS_CARRIED": [network(models.BatchLacksOwnMessage, INTEGRITY, COUNTED, **BATCHES)],
        "ONLY_ONCE": [network(models.BatchRepeats, INTEGRITY, COUNTED, **BATCHES)],
        "IS_COMPLETE": [network(models.AcceptsGap, ORDER, COUNTED, **BATCHES)],
        "IN_ORDER": [network(models.BatchIsReversed, ORDER, COUNTED, **BATCHES)],
    },
    "network/delivery_conditions": {
        "a signal never waits": [
            network(models.RefusesSignal, DELIVERY, UNBUFFERED, **QUEUE),
            network(models.RefusesReminder, DELIVERY, given.REMINDED),
        ],
        "a packet never waits": [network(models.RelayRefuses, DELIVERY, given.RELAYING)],
        "is received": [network(models.Refuses, DELIVERY, UNBUFFERED)],
        "at_receiver": [
            network(models.Hoards, DELIVERY, BUFFERED),
            network(models.RemindsForEver, DELIVERY, given.REMINDED),
        ],
        "at_sender": [network(models.SkipsDestination, DELIVERY, ONE_MESSAGE + given.NONE_HELD)],
        "each internal step": [network(models.Spins, DELIVERY, BUFFERED)],
    },
    "network/send_conditions": {
        "SEND_IS_ACCEPTED": [
            network(models.Once, PROGRESS, UNBUFFERED, crashes=1),
            network(models.EchoesRelease, PROGRESS, CLOCKED + given.RELEASED),
        ],
        "rendezvous": [network(models.RefusesRendezvous, PROGRESS, CLOCKED, channel="rendezvous")],
        "a signal never waits": [network(models.RefusesRelease, PROGRESS, CLOCKED + given.RELEASED)],
        "SEND_AT_REST": [network(models.Once, PROGRESS, UNBUFFERED)],
    },
    "network/crash_conditions": {
        "a packet never waits": [
            network(
                models.RefusesSecondCopy,
                DELIVERY,
                COUNTED + given.ALL_TRANSMITTED + given.NONE_HELD,
                **SECOND_COPIES,
                **QUEUE,
            )
        ],
        "a signal never waits": [network(models.RefusesSignal, DELIVERY, UNBUFFERED, crashes=1, **QUEUE)],
        "is received": [network(models.Refuses, DELIVERY, UNBUFFERED, crashes=1)],
        "stays up": [network(models.Once, name, UNBUFFERED, **CUT) for name in (DELIVERY, "Agreement")],
        "can_step": [network(models.Hoards, DELIVERY, BUFFERED, crashes=1)],
        "moves_message": [network(models.Spins, DELIVERY, BUFFERED, crashes=1)],
    },
    "network/loop_conditions": {
        "only_this": [network(models.DeliversWithoutLoop, NO_DELAY, COUNTED + given.BUFFER_IS_HELD, **WITH_LOOPS)],
        "HELD]": [
            network(models.LeavesLoopEarly, DELIVERY, BUFFERED, **WITH_LOOPS),
            network(models.LeavesLoopEarly, DELIVERY, BUFFERED, crashes=1, **WITH_LOOPS),
        ],
        "*is_first_copy": [network(models.SkipsLoop, NO_DELAY, BUFFERED, **WITH_LOOPS)],
        "LOOP_TERMINATES": [network(models.LoopsForEver, DELIVERY, BUFFERED, "hangs", **WITH_LOOPS)],
        "LOOP_BLOCKED": [network(models.SkipsLoopOfSender, NO_DELAY, BUFFERED, **WITH_LOOPS)],
        "TIMER_STOPS": [network(models.Spins, DELIVERY, BUFFERED, **WITH_LOOPS)],
    },
}
"""For each module of the theories and each kind in it, its witnesses. A fragment of the call names the kind."""
ROWS = [
    pytest.param(module, fragment, witness, id=f"{module}-{witness.model.__name__}-{witness.name}")
    for module, kinds in WITNESSES.items()
    for fragment, witnesses in kinds.items()
    for witness in witnesses
]


@cache
def follows(hypotheses, goal, limit, seed):
    """Many rows share conditions, so each is decided once."""
    return check_implication(hypotheses, goal, resource_limit=limit, seed=seed).follows


class WaivingSolver(ConditionSolver):
    """Gives Z3 the whole invariant and few attempts, and lets each condition of the `waived` kind pass."""

    def __init__(self, theory, waived):
        super().__init__(theory, print)
        self.waived = waived

    def solve(self, condition, conjuncts, seed, limit):
        is_vacuity_check = any(condition in group for group in self.theory.vacuity_checks)
        if condition.text.kind == self.waived:
            return SolverResult(not is_vacuity_check)
        hypotheses, goal, invariant = self.theory.build_query(condition, conjuncts)
        limits = [RESOURCE_LIMITS[0] // 5] if is_vacuity_check else RESOURCE_LIMITS[:2]
        answers = (follows((*hypotheses, *invariant), goal, limit, seed) for seed, limit in enumerate(limits))
        return SolverResult(next((answer for answer in answers if answer is not None), False))


def find_objection(witness, problem, theory, waived=None):
    """Return why the proof checker rejects the proof, or None if it accepts it."""
    claimed = witness.statement.conjuncts if isinstance(witness.statement, Claim) else []
    requirements = Requirements({witness.name: claimed} if claimed else {}, [], isinstance(theory, WeakConditions))
    problem = replace(problem, properties=(witness.name,))
    checker = ProofChecker(problem, requirements, WaivingSolver(theory, waived), seeds=1)
    invariant = witness.invariant + claimed
    uses_all = SimpleNamespace(get=lambda condition, default: invariant)
    for name in checker.names:
        if failed := checker.check(name, invariant, uses_all):
            return f"{failed.where}: {failed.text}"
    try:
        assert witness.name in checker.conclude()
    except InvalidProof as error:
        return str(error)
    return None


def limit_lines(frame, event, argument):
    """A trace function that raises TimeoutError once a single call of a model has run 1,000 lines."""
    lines = count()

    def count_line(*_):
        if next(lines) > 1000:
            raise TimeoutError
        return count_line

    return count_line if frame.f_code.co_filename == models.__file__ else None


def ask_reference(witness, problem):
    """Return what the reference explorer finds of the statement."""
    model, tracer = problem.calls.model, sys.gettrace()
    try:
        sys.settrace(limit_lines if witness.truth == "hangs" else tracer)
        explorer = ReferenceExplorer(
            model, problem.bounds, forwards=isinstance(model, models.Batches), checks_fifo=True
        )
        found = explorer.explore(5000)
    except TimeoutError:
        return "hangs"
    except IndexError:
        return "depends on no event"
    except AssertionError as error:
        assert "planted" in str(error)
        return "raises"
    finally:
        sys.settrace(tracer)
    if witness.truth == "vacuous" and not any(map(all_delivered, found.states)):
        return "vacuous"
    if isinstance(witness.statement, Claim):
        return "holds" if all(map(witness.statement.holds, found.states)) else "violated"
    return Verdicts(explorer, found).expect(witness.statement).verdict


@pytest.mark.slow
@pytest.mark.parametrize(("module", "fragment", "witness"), ROWS)
def test_only_this_kind_of_obligation_prevents_a_false_proof(module, fragment, witness, monkeypatch):
    record_kinds(monkeypatch)
    problem = witness.build_problem()
    theory = witness.build_theory(problem)
    if not find_objection(witness, problem, theory):
        pytest.fail("a false statement is proved")
    if objection := find_objection(witness, problem, theory, waived=find_kind(module, fragment)):
        pytest.fail(f"another kind fails too: {objection}")
    assert ask_reference(witness, problem) == witness.truth


def test_every_kind_of_obligation_has_a_witness():
    assert {find_kind(*row.values[:2]) for row in ROWS} == set(list_kinds())


UNCOVERED = {
    "partial sends of a direct model": base(models.Once, DELIVERY, **CUT),
    "crashes with ghost counters": ghost(models.Once, DELIVERY, **CUT),
    "FIFO order without a plan for it": weak(models.Unordered, FIFO),
    "semantic order in the base theory": base(models.IgnoresDependency, ORDER),
    "a rendezvous of a direct model": base(models.Once, ORDER, channel="rendezvous"),
    "a rendezvous with a weak order": weak(models.Once, DELIVERY, channel="rendezvous"),
    "a rendezvous with ghost counters": ghost(models.Once, ORDER, channel="rendezvous"),
    "relays with ghost counters": ghost(models.RelayRefuses, ORDER, translate=translate_protocol),
    "buffers without an order": order_free(models.Buffers, given.VALUE_IS_ZERO),
    "differences on unordered channels": Witness(DeltaConditions, models.Once, ORDER, translate=translate_protocol),
    "own copies in the usual theory": network(models.Once, ORDER, self_addressed="network"),
    "own copies and crashes": with_self(models.Once, ORDER, crashes=1),
    "own copies and signals": with_self(models.SetsOnSignal, ORDER),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", UNCOVERED)
def test_a_theory_proves_nothing_of_runs_that_its_axioms_do_not_describe(case):
    witness = UNCOVERED[case]
    theory = witness.build_theory(problem := witness.build_problem())
    assert not theory.covers(problem) or theory.goals_of(witness.name, problem.bounds) is None
