"""Tests against misleading theorems: `prove` looks for blocked senders, and keeps properties of the same name apart.

A model that stops sending satisfies causal order trivially, so it gets no theorem. A hint is a candidate
invariant from the user. Two lambdas share a name, and proving one must not count as proving the other.
"""

from functools import partial
from pathlib import Path

import pytest

from precede import prove
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.invariants.outcome import Outcome
from precede.checker.prover.invariants.searches import Searches
from precede.checker.prover.invariants.trial import StrategyTrial
from precede.models import Model, Packet, Step
from tests.common.support.mutant_verdicts import KILLED, PROVED, Proof
from tests.common.support.samples import sample_model

NO_ACKS = f"{Path(__file__).parents[1]}/cases/prove/no_acks.py:M"
SAME_NAME = (
    lambda state: all(t < 256 for t in state.V),
    lambda state: all(t >= 0 for t in state.V),
)


def at_least(lowest, state, offset=0):
    return all(t + offset >= lowest for t in state.V)


class Window(Model):
    """Its window of 256 messages never reopens."""

    def start(self, me, processes):
        return 0

    def send(self, used, m):
        return Step(used + 1, tuple(Packet(m.sender, d, m, None) for d in m.dests)) if used < 256 else None

    def receive(self, used, p):
        return Step(used, (), (p.message,))


@pytest.mark.slow
@pytest.mark.parametrize("sends", [1, 3])
def test_stop_and_wait_without_acknowledgements_is_not_proved(sends):
    theorem = prove(NO_ACKS, sends=sends, seeds=1)
    assert theorem.exit_code == 12 and theorem.sending["blocked"]
    assert theorem.trace.violation.explanation.endswith("after its first message")


@pytest.mark.slow
def test_a_long_run_finds_a_window_that_never_reopens():
    trace = sample_model(Window, properties=["SendProgress"]).violation
    assert trace.violation.explanation.endswith("after its first 256 messages")


@pytest.mark.slow
def test_a_false_lambda_is_not_proved_by_a_true_one():
    found = prove("bss", property=SAME_NAME, sends=2, seeds=1).result
    assert found.verdicts == {"CausalOrder": "proved", "<lambda>": "violated", "<lambda>#2": "proved"}
    assert not found.falsely_proved


@pytest.mark.slow
def test_a_false_lambda_is_not_proved_by_a_hint():
    found = prove("bss", property=SAME_NAME[0], hint=SAME_NAME[1], sends=2, seeds=1).result
    assert found.verdicts == {"CausalOrder": "proved", "<lambda>": "violated"} and not found.falsely_proved


@pytest.mark.slow
def test_the_false_lambda_has_a_false_condition_beside_the_true_one():
    proof, problem = Proof("bss"), build_problem("bss", properties=SAME_NAME)
    false, true = (proof.strategy.translate_property(item) for item in problem.properties)
    assert proof.verdict_on("bss", conjuncts=[true]) == PROVED
    assert proof.verdict_on("bss", conjuncts=[true, false]) == KILLED


def test_a_false_hint_is_checked_under_its_own_name():
    theorem = prove("bss", property=partial(at_least, 0), hint=partial(at_least, 1))
    assert [name for name, p in theorem.properties.items() if p.verdict == "violated"] == ["at_least#2"]


@pytest.mark.slow
def test_a_partial_is_proved_with_its_arguments():
    assert prove("bss", property=partial(at_least, 2, offset=2), sends=2, seeds=1).proved


def test_a_proved_property_without_an_instance_stays_open():
    outcome = Outcome(build_problem("bss"), seeds=1, proved=["CausalOrder", "Delivery"])
    outcome.evaluated_within_bound["Delivery"] = 1
    StrategyTrial(Searches(outcome, 1, None, print), ())._withdraw_if_vacuous()
    assert outcome.proved == ["Delivery"] and outcome.reasons["CausalOrder"].startswith("nothing was checked")
