"""Tests that the transitions and axioms of the prover's network theory describe every step of random real runs.

The network theory describes global states: all processes and the packets in transit, including signals (control
messages). An interpretation gives each symbol a finite table of values, taken here from a real run.
"""

from itertools import product

import pytest

from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.base.interpretations import build_interpretation
from precede.checker.prover.invariants.comparison.calls import Tally
from precede.checker.prover.invariants.comparison.protocol_agreement import ProtocolComparison
from precede.checker.prover.invariants.comparison.step_evaluation import bind_solutions
from precede.checker.prover.invariants.network.observer import Observer
from precede.checker.prover.invariants.network.sampling import build_call, observe_traffic, random_events
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.terms import DEST
from precede.checker.prover.trusted.symexec.encoding.concrete import to_immutable
from precede.checker.prover.trusted.symexec.encoding.tabulation import tabulate
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.symexec.translation.batches import translate_batch_method
from precede.checker.prover.trusted.symexec.translation.handlers import SymbolicProtocol
from precede.checker.prover.trusted.symexec.translation.model_interface import NUMBER, SENDER
from precede.checker.prover.trusted.symexec.translation.protocol import translate_protocol
from precede.checker.prover.trusted.theories.base.axioms import CLOCK, COUNT_TO
from precede.checker.prover.trusted.theories.network import axioms
from precede.checker.prover.trusted.theories.network.conditions import NetworkConditions
from precede.checker.prover.trusted.theories.network.redundant_fields import VARYING
from precede.checker.prover.trusted.theories.network.send_conditions import update_counts
from precede.models import Signal
from tests.common.fixtures import provable_loops, provable_protocols


class DuplicateSignals(provable_protocols.Numbers):
    """Sends a useless acknowledgement twice at each receive, so that equal signals are in transit together."""

    def receive(self, state, packet):
        step, idle = super().receive(state, packet), Signal(packet.to, packet.sender, ("ack", 0))
        return step._replace(packets=(*step.packets, idle, idle))


def transition_matches(conditions, transition, interpretation, tables_after):
    """Return whether `transition` is enabled in `interpretation` and yields the function values `tables_after`."""
    hypotheses = [
        *axioms.call_hypotheses(conditions.protocol, transition.handler),
        *conditions.builder.step_hypotheses(transition),
        *(x for _, x in transition.copy_constraints if not conditions.traffic.second_copies),
    ]
    changes = {symbol: conditions.globalise(term) for symbol, term in conditions.steps[transition].items()}
    changed = [s for s in {*changes, *tables_after} if s not in conditions.redundant_fields and ".entry" not in s.name]
    changed = [s for s in changed if s not in (axioms.OLDER, axioms.AHEAD) or conditions.is_fifo]
    # The counts of signals are updated for each formula that reads them, and only under a proviso.
    provisos = {}
    for count in map(axioms.count_symbol, range(len(conditions.protocol.signals))):
        update, proviso = update_counts(conditions.protocol, transition, count.at_axes())
        changes[count], provisos[count] = conditions.globalise(update[count]), conditions.globalise(proviso)
    for choice in transition.handler.choices:
        next(bind_solutions(interpretation, choice.names, choice.formula))
    return any(
        all(
            interpretation.evaluate(changes.get(s, s(*s.axes)), dict(zip(s.axes, at, strict=True)))
            == tables_after.get(s, {}).get(at, 0)
            for s in dict.fromkeys([*changed, *provisos])
            if interpretation.evaluate(provisos.get(s, smt.TRUE))
            for at in product(*(interpretation.domains[sort] for sort in s.takes))
        )
        for _ in bind_solutions(
            interpretation, (*transition.move.bound, axioms.SEVERAL_REMAIN), conditions.globalise(smt.and_(*hypotheses))
        )
    )


@pytest.mark.parametrize(("model", "options"), [
    (DuplicateSignals, {}), (provable_protocols.Permits, {"channel": "fifo"}), ("synchronous", {}),
    *(pytest.param(model, {}, marks=pytest.mark.slow)
      for model in ("cykas", "centralised", "mattern-fuenfrocken", provable_protocols.Inbox)),
    pytest.param(provable_protocols.Outbox, {"channel": "fifo"}, marks=pytest.mark.slow),
    pytest.param(provable_loops.Window, {}, marks=pytest.mark.slow),
    *(pytest.param(model, {"sends": 3}, marks=pytest.mark.slow) for model in ("flooding", "eager-relay", "no-waiting")),
])  # fmt: skip
@pytest.mark.every_change(
    "DuplicateSignals-options0", "Inbox-options6", "centralised-options4", "eager-relay-options10"
)
def test_each_step_of_a_run_is_a_transition(model, options):
    """Each real step matches a symbolic transition, and each symbolic transition is matched by some real step."""
    problem = build_problem(model, **{"sends": 5} | options)
    translate = translate_with_loops if model is provable_loops.Window else translate_protocol
    traffic = observe_traffic(problem.calls.loaded, problem.bounds)
    translator = [translate_batch_method] if traffic.batches else []
    protocol = translate(problem.calls.model, problem.bounds.dests, *translator, traffic=traffic)
    conditions = NetworkConditions(protocol, problem.bounds)
    matched_transitions = set()
    for seed in range(3):
        observer = Observer(problem.calls.loaded, conditions.protocol, problem.bounds)
        for event in random_events(observer, seed):
            before, taken, tables_after = observer.fork(), observer.take(event), observer.tabulate_state()
            call = build_call(before, event.process, taken.taken or taken.message)
            state = to_immutable(call.state, conditions.protocol.state)
            comparison = ProtocolComparison(
                conditions.protocol, call, (), Tally(), numbers=range(problem.bounds.sends + 1)
            )
            interpretation = comparison.interpret(before.find_handler(event, taken.taken), state)
            immutable_tables = {
                s: x
                for s, x in tables_after.items()
                if s in (DEST, CLOCK, COUNT_TO, axioms.TRANSMITTER) or s.name.startswith("all control")
            }
            interpretation.tables |= before.tabulate_state() | immutable_tables
            if (
                traffic.second_copies and taken.taken
            ):  # the control information of THIS_COPY is that of the packet at hand
                this = (*taken.taken.message, event.process)
                tabulate(protocol.control, taken.taken.packet.control, "all control", interpretation.tables,
                         tuple(zip(this, axioms.COPY_SORTS, strict=True)))  # fmt: skip
                tabulate(protocol.control, taken.taken.packet.control, f"{VARYING}.control", interpretation.tables)
            for message in taken.delivered:
                interpretation.variables |= {SENDER: message.sender, NUMBER: message.number}
            handler, delivers = before.find_handler(event, taken.taken), bool(taken.delivered)
            candidates = [
                transition
                for transition in conditions.steps
                if transition.handler is handler and transition.delivers == delivers
            ]
            matching = {
                transition
                for transition in candidates
                if transition_matches(conditions, transition, interpretation, tables_after)
            }
            assert matching and all(map(interpretation.evaluate, conditions.basic_invariants.values())), (seed, event)
            matched_transitions |= matching
    assert matched_transitions == {transition for transition in conditions.steps if transition.handler.name != "start"}


def test_the_axioms_about_what_a_sender_knows_hold_in_random_runs():
    problem = build_problem("birman-joseph", processes=4, sends=8)
    observer, receipts = Observer(problem.calls.loaded, SymbolicProtocol(), problem.bounds), 0
    for event in random_events(observer, seed=1):
        past = observer.run.pasts[event.process]
        if transit := observer.run.take(event).taken:
            holders = (event.process, None, past), (transit.packet, transit.sent.past)
            assert all(map(build_interpretation(observer.protocol, 4, *holders).evaluate, axioms.SEEN_AXIOMS))
            receipts += 1
    assert receipts >= 8
