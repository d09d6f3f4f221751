"""Tests that the transitions and axioms of the prover's network theory describe every step of random real runs.

The network theory describes global states: all processes and the packets in transit, including signals (control
messages). An interpretation gives each symbol a finite table of values, taken here from a real run.
"""

from itertools import product

import pytest

import provable_loops
import provable_protocols
from precede.checker.core.problem import build_problem
from precede.checker.prover.invariants.base.axioms import CLOCK, COUNT_TO
from precede.checker.prover.invariants.network import axioms
from precede.checker.prover.invariants.network.conditions import NetworkConditions
from precede.checker.prover.invariants.network.sampling import Observer, bind_solutions, random_events
from precede.checker.prover.smt import terms as smt
from precede.checker.prover.symexec.algorithm import DEST, NUMBER, SENDER
from precede.checker.prover.symexec.buffer_loops import translate_with_loops
from precede.checker.prover.symexec.protocol import translate_protocol
from precede.models import Signal


class Chatty(provable_protocols.Numbers):
    """Equal signals are in transit together."""

    def receive(self, state, packet):
        step, idle = super().receive(state, packet), Signal(packet.to, packet.sender, ("ack", 0))
        return step._replace(packets=(*step.packets, idle, idle))


def describes(conditions, step, sample, after):
    """Return whether the transition `step` is enabled in the interpretation `sample` and yields the tables `after`."""
    given = [
        *axioms.call_hypotheses(conditions.protocol, step.handler),
        *conditions.step_hypotheses(step),
        *(x for _, x in step.copy_constraints),
    ]
    changes = {symbol: conditions.globalise(term) for symbol, term in conditions.steps[step].items()}
    changed = [s for s in {*changes, *after} if s not in conditions.redundant_fields and ".entry" not in s.name]
    changed = [s for s in changed if s != axioms.OLDER or conditions.is_fifo]
    for choice in step.handler.choices:
        next(bind_solutions(sample, choice.names, choice.formula))
    return any(
        all(
            sample.evaluate(changes.get(s, s(*s.axes)), dict(zip(s.axes, at, strict=True)))
            == after.get(s, {}).get(at, 0)
            for s in changed
            for at in product(*(sample.domains[sort] for sort in s.takes))
        )
        for _ in bind_solutions(
            sample, (*step.move.bound, axioms.SEVERAL_REMAIN), conditions.globalise(smt.and_(*given))
        )
    )


@pytest.mark.parametrize(("model", "options"), [
    (Chatty, {}), (provable_protocols.Permits, {"channel": "fifo"}), ("synchronous", {}),
    *(pytest.param(model, {}, marks=pytest.mark.sweep)
      for model in ("cykas", "centralised", "mattern-fuenfrocken", provable_protocols.Inbox)),
    pytest.param(provable_protocols.Outbox, {"channel": "fifo"}, marks=pytest.mark.sweep),
    pytest.param(provable_loops.Window, {}, marks=pytest.mark.sweep),
])  # fmt: skip
def test_each_step_of_a_run_is_a_transition(model, options):
    """Each real step matches a symbolic transition, and each symbolic transition is matched by some real step."""
    problem = build_problem(model, sends=5, **options)
    translate = translate_with_loops if model is provable_loops.Window else translate_protocol
    conditions = NetworkConditions(translate(problem.calls.model, problem.bounds.dests), problem.bounds)
    used = set()
    for seed in range(3):
        observer = Observer(problem.calls.loaded, conditions.protocol, problem.bounds)
        for event in random_events(observer, seed):
            before, taken, after = observer.fork(), observer.take(event), observer.tabulate_state()
            sample = before.interpret_call(event.process, taken.taken or taken.message)
            immutable_tables = {
                s: x
                for s, x in after.items()
                if s in (DEST, CLOCK, COUNT_TO, axioms.TRANSMITTER) or s.name.startswith("all control")
            }
            sample.tables |= before.tabulate_state() | immutable_tables
            for message in taken.delivered:
                sample.variables |= {SENDER: message.sender, NUMBER: message.number}
            handler, delivers = before.find_handler(event, taken.taken), bool(taken.delivered)
            steps = [step for step in conditions.steps if step.handler is handler and step.delivers == delivers]
            matching_steps = {step for step in steps if describes(conditions, step, sample, after)}
            assert matching_steps and all(map(sample.evaluate, conditions.basic_invariants.values())), (seed, event)
            used |= matching_steps
    assert used == {step for step in conditions.steps if step.handler.name != "start"}
