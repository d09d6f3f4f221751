"""Tests the prover's theory for orders weaker than causal order: its axioms and step updates must hold in random runs.

In that theory a copy (a message on its way to one destination) waits only for a part of its causal past, the "awaited"
messages. A barrier is an event whose whole past later messages await; the tests vary which events are barriers. An
interpretation gives each function of the theory a finite table, on which formulas are evaluated. A view is the set of
functions that describe one causal past.

The parameter `order` says how a run delivers: in "any" order, "in turn" (FIFO), or in FIFO order and after all
"awaited" messages.
"""

from itertools import product
from random import Random

import pytest

from precede.checker.core.problem_options import build_problem
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.prover.invariants.weak_order.event_graph import EventGraph
from precede.checker.prover.invariants.weak_order.interpretations import InterpretationBuilder
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.evaluation import Interpretation
from precede.checker.prover.trusted.smt.terms import DEST
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.symexec.translation.model_interface import DEPENDS_ON, ME, NUMBER, SENDER
from precede.checker.prover.trusted.theories.base import axioms as clock_axioms
from precede.checker.prover.trusted.theories.weak_order import axioms as weak
from precede.checker.prover.trusted.theories.weak_order.conditions import WAIT_RULES
from precede.models import Model, Packet, Step
from tests.common.support.sampling import choose_seeds

k, t = clock_axioms.k, clock_axioms.t
ODD = smt.eq(smt.arithmetic("mod", DEPENDS_ON, smt.constant(2)), smt.ONE)
"""The test "the event depends on an odd-numbered event", an arbitrary way to make some events barriers."""
IMMUTABLE_SYMBOLS = (
    DEST,
    clock_axioms.CLOCK,
    weak.DEPENDS,
    weak.HIGHEST,
    weak.HIGHEST_TO,
    weak.SEEN_BEFORE,
    weak.DELIVERED_BEFORE,
)
STATE_SYMBOLS, COPY_SYMBOLS = (
    weak.view_symbols("state"),
    [*weak.view_symbols("control"), weak.COPY_DEPENDS_ON.data, weak.IS_BARRIER.data],
)
"""The functions that describe a process's past, and those that describe a copy."""


class ArbitraryDependencies(Model):
    """Every event may depend on any earlier one, and no copy waits."""

    semantic = True

    def start(self, me, processes):
        return 0

    def send(self, state, message):
        packets = tuple(Packet(message.sender, d, message, None) for d in message.dests)
        return [Step(state + 1, packets, (), p) for p in range(state + 1)]

    def receive(self, state, packet):
        return [Step(state + 1, (), (packet.message,), p) for p in range(state + 1)]

    def internal(self, state):
        return [Step(state + 1, (), (), p, f"after {p}") for p in range(state + 1)]


def random_run(run, builder, order, rng):
    """Yield each step of a random run, and each copy in transit, as (step, process, state before, copy, state after).

    The state after is None for a copy that stays in transit.
    """

    def may_deliver(transit):
        p, sent = transit.packet.to, transit.sent
        awaited = builder.tables_before(builder.graph.node_of_send(sent)).awaited[0]
        missing = sent.past.to(p) - run.pasts[p].delivered_at(p)
        return order == "any" or not any(
            q == sent.id[0] or (order == "awaited" and n <= awaited[q,]) for q, n in missing
        )

    while sends := run.enabled_sends():
        transits = {x.copy: x for x in run.in_transit.values()}
        receives = [e for e in run.enabled_receives() if may_deliver(transits[e.message, e.process])]
        event = rng.choice(rng.choices([sends, receives or sends, run.enabled_internals()], [3, 4, 1])[0])
        p, before = event.process, run.locals[event.process]
        taken = run.take(event)
        step = {SendEvent: "send", ReceiveEvent: "receive"}.get(type(event), "internal")
        yield step, p, before, taken.taken or next(iter(taken.transmitted), None), run.locals[p]
        for x in run.in_transit.values():
            if x.packet.to == p or x in taken.transmitted:
                yield "receive", x.packet.to, run.locals[x.packet.to], x, None


def immutable_tables(run, builder, last_event):
    """Return the functions of messages and events at the end of the run, as if each process went on sending."""
    tables = {symbol: {} for symbol in (*IMMUTABLE_SYMBOLS, clock_axioms.LATEST, clock_axioms.COUNT_TO)}
    for p, local in run.locals.items():
        last = builder.interpret_state(p, local.state, local.past)
        for symbol in IMMUTABLE_SYMBOLS:
            tables[symbol] |= last.tables[symbol]
        for n in range(local.sent + 1, last_event + 1):
            tables[DEST] |= {(p, n, d): True for d in run.bounds.destination_sets(p)[0]}
            tables[clock_axioms.CLOCK][p, n, p] = n - 1
    for q, n, d in product(run.processes, range(last_event + 1), run.processes):
        numbers_to_d = [u for u in range(n + 1) if tables[DEST].get((q, u, d))]
        tables[clock_axioms.LATEST][q, n, d], tables[clock_axioms.COUNT_TO][q, n, d] = (
            max(numbers_to_d, default=0),
            len(numbers_to_d),
        )
    return tables


def definitions_match(interpretation, definitions, real_tables):
    """Return whether the definition of each symbol evaluates to its table in `real_tables`, at all arguments."""
    return all(
        interpretation.evaluate(definitions[symbol], dict(zip(symbol.axes, at, strict=True))) == table.get(at, 0)
        for symbol, table in real_tables.items()
        for at in product(*(interpretation.domains[sort] for sort in symbol.takes))
    )


def check_run(seed, order):
    """Check one random run. Return, for its copies, the set of answers to "was an awaited message missing?"."""
    rng, load, processes = Random(seed), ("multicast", "unicast", "broadcast")[seed % 3], (3, 4, 3, 2)[seed % 4]
    problem = build_problem(ArbitraryDependencies, processes, 6 + seed % 7, dests=load)
    barriers = weak.Barriers(rng.choice((ODD, smt.not_(ODD))), ODD, seed % 5 > 1, seed % 5 > 2)
    run, builder = (
        Run(problem.calls, problem.bounds),
        InterpretationBuilder(
            EventGraph(problem.calls, translate_direct(ArbitraryDependencies()), processes), barriers
        ),
    )
    situations = list(random_run(run, builder, order, rng))
    last_event = max(run.states.values())
    fixed_tables, previous_waits, answers = immutable_tables(run, builder, last_event), {}, set()
    axioms = {step: weak.weak_axioms(step, load) for step in ("start", "send", "receive", "internal")}
    interpretation = Interpretation(processes, range(-1, last_event + 1), fixed_tables, {})
    assert all(map(interpretation.evaluate, axioms["start"]))
    assert order == "any" or definitions_match(
        interpretation, weak.FIFO_DEFINITIONS, {weak.DELIVERED_BEFORE: fixed_tables[weak.DELIVERED_BEFORE]}
    )

    def view(p, local):
        tables = builder.interpret_state(p, local.state, local.past).tables
        return {symbol: tables[symbol] for symbol in STATE_SYMBOLS}

    for step, p, before, transit, after in situations:
        copy, variables = {}, {ME: p, DEPENDS_ON: after.past.events[-1].depends_on if after else 0}
        if transit:
            copy = {
                s: table
                for s, table in builder.interpret_copy(transit.packet, transit.sent).tables.items()
                if s in COPY_SYMBOLS
            }
            variables |= zip((SENDER, NUMBER), transit.sent.id, strict=True)
        interpretation = Interpretation(
            processes, range(-1, last_event + 1), fixed_tables | view(p, before) | copy, variables
        )
        assert [
            i for i, x in enumerate(axioms[step]) if x not in axioms["start"] and not interpretation.evaluate(x)
        ] == []
        assert before.state or definitions_match(interpretation, weak.views_after("start", barriers), view(p, before))
        if after:
            assert all(map(interpretation.evaluate, weak.dependency_axioms(step)))
            assert definitions_match(
                interpretation, weak.views_after(step, barriers), view(p, after) | (copy if step == "send" else {})
            )
        if step == "send":  # what a process's messages wait for may only grow
            waits = [interpretation.evaluate(wait(k), {k: q}) for wait in WAIT_RULES.values() for q in run.processes]
            assert all(a <= b for a, b in zip(previous_waits.get(p, waits), waits, strict=True))
            previous_waits[p] = waits
        if step == "receive":
            answers.add(
                check_copy(interpretation, transit.sent, transit.sent.past.to(p) - before.past.delivered_at(p), order)
            )
    return answers


def check_copy(interpretation, sent, missing, order):
    """Check the formulas about one copy against its real past. Return whether an awaited message is undelivered."""

    def messages(term):
        """Return the messages (sender k, number t) that satisfy the formula."""
        return {
            (q, n)
            for q in interpretation.domains[smt.PROCESS]
            for n in interpretation.domains[smt.INT]
            if interpretation.evaluate(term, {k: q, t: n})
        }

    assert messages(weak.DEPENDS(SENDER, weak.COPY_DEPENDS_ON, k, t)) == sent.must_precede()
    assert messages(smt.and_(weak.COPY_VIEW.past.has_message_to(k, t, ME), weak.missing(k, t))) == missing
    awaited_missing = missing & messages(weak.COPY_VIEW.awaited.has_message_to(k, t, ME))
    if order != "any":
        assert definitions_match(
            interpretation,
            weak.FIFO_DEFINITIONS,
            {view.delivered: interpretation.tables[view.delivered] for view in weak.VIEWS.values()},
        )
        assert interpretation.evaluate(weak.IN_FIFO_ORDER) == all(q != sent.id[0] for q, _ in missing)
        assert interpretation.evaluate(weak.has_delivered_up_to(weak.COPY_VIEW.awaited.known)) == all(
            q == sent.id[0] for q, _ in awaited_missing
        )
    assert order != "awaited" or bool(awaited_missing) == bool(messages(weak.last_missing(k, t)))
    return bool(awaited_missing)


@pytest.mark.parametrize("order", ["any", "in turn", "awaited"])
@pytest.mark.parametrize(
    "seeds", [range(1), pytest.param(choose_seeds(12), marks=pytest.mark.fuzz)], ids=["one", "many"]
)
def test_the_axioms_and_the_steps_are_true_of_random_runs(order, seeds):
    answers = set().union(*(check_run(seed, order) for seed in seeds))
    assert answers == {True, False} or (len(seeds) == 1 and answers)
