"""Tests of the control information and delays that each algorithm would have caused on the traffic of a log. The
compiled algorithms must agree with the Python models.

A delivery is early if it overtakes a causally earlier message; `Reference` finds these from the definition. "held"
counts the deliveries that an algorithm would delay.
"""

import pytest

import precede
from precede.checker.audit.order.execution_analysis import analyse_execution
from precede.checker.audit.replay import costs
from precede.checker.audit.replay.costs import compute_costs_compiled
from tests.common.oracles.audit_reference import Reference, random_run, to_event_table


@pytest.mark.parametrize("lost", [pytest.param(0, marks=pytest.mark.slow), 0.2])
def test_the_compiled_algorithms_carry_what_the_models_carry(lost):
    for seed in range(12):
        analysis = analyse_execution(
            "x",
            to_event_table(random_run(seed, processes=3 + seed % 5, messages=60, self_addressed=seed % 2, lost=lost)),
        )
        found = compute_costs_compiled(analysis.execution, analysis.paired, analysis.order, costs.ALGORITHMS)
        assert found == costs.compute_costs(analysis) == costs.compute_costs(analysis, compiled=True), seed


def test_without_losses_every_algorithm_delays_the_early_deliveries():
    for seed in range(60):
        events = random_run(seed, lost=0)
        early = len(Reference(events).early())
        found = costs.compute_costs(analyse_execution("x", to_event_table(events)))
        assert all(cost["held"] >= (early > 0) for cost in found.values())
        if early <= 1:
            assert {cost["held"] for cost in found.values()} == {early}, seed


def test_rst_carries_its_matrix_on_every_copy():
    analysis = analyse_execution("x", to_event_table(random_run(1, processes=5, messages=40, lost=0)))
    cost = costs.compute_costs(analysis)["rst"]
    assert cost["bytes_mean"] == cost["bytes_most"] == 4 * len(analysis.execution.processes) ** 2


def test_the_python_models_give_way_when_many_packets_are_held(tmp_path, monkeypatch):
    lines = [f"a sends m{i} to b\n" for i in range(12)] + [f"b delivers m{11 - i} from a\n" for i in range(12)]
    (log := tmp_path / "log").write_text("".join(lines))
    by_models = precede.audit(log).as_json()["executions"][0]["control_information"]
    monkeypatch.setattr("precede.checker.audit.replay.costs.MAX_MODEL_RETRIES", 20)
    monkeypatch.setattr("precede.checker.audit.replay.costs._deliver_ready", limit_held(costs._deliver_ready, 7))
    assert precede.audit(log).as_json()["executions"][0]["control_information"] == by_models


def limit_held(deliver, most):
    def limited(model, state, arrived):
        assert len(arrived) <= most
        return deliver(model, state, arrived)

    return limited
