"""A fast run must take the steps of the reference semantics, and give its verdict. They share only the player."""

from pathlib import Path

import pytest

from precede.checker.core.problem_options import add_implied_properties, build_problem
from precede.checker.core.semantics.violations import is_waiting_needlessly
from precede.checker.core.trace.plan import Plan
from precede.checker.search.beyond.plan_run import Violated
from precede.checker.search.beyond.random_plans import Trial
from precede.checker.search.beyond.sampling import sample_beyond
from precede.checker.search.beyond.sizes import Size
from precede.checker.search.beyond.subject import Subject, play_plan
from precede.checker.search.beyond.work import WorkMeter
from tests.common.support.sampling import choose_seeds, scale_budget

PROBLEMS = {
    "right": ("rst", {"channel": "fifo"}, False),
    "no order": ("null", {"properties": ["CausalOrder"]}, True),
    "no FIFO order": ("null", {"properties": ["FifoOrder"]}, True),
    "no total order": ("bss", {"properties": ["TotalOrder"]}, True),
    "losses": ("rst", {"losses": 1}, True),
    "duplicates": ("null", {"duplicates": 1, "properties": ["Integrity"]}, True),
    "crashes": ("bss", {"crashes": 1, "partial_sends": True, "properties": ["Agreement", "Delivery"]}, True),
    "signals": ("cykas", {}, False),
}


def play(subject, plan, is_fast):
    with subject.calling():
        outcome = play_plan(subject.begin_run(plan.processes, is_fast, WorkMeter()), plan)
    run = outcome.player.run
    assert not outcome.is_cut_off and isinstance(outcome.failure, Violated | None)
    return outcome.failure is not None, run.steps, run.sends, run.deliveries, run.packet_count


@pytest.mark.parametrize("case", PROBLEMS)
def test_both_runs_agree_on_random_plans(case):
    model, options, is_wrong = PROBLEMS[case]
    problem = build_problem(model, **options)
    subject = Subject(problem if "properties" in options else add_implied_properties(problem))
    failures = 0
    for count, seed in enumerate(choose_seeds(2000), 1):
        trial = Trial(subject, size := Size(3 + seed % 2, 0, True, 0), seed, seed)
        opening = trial.draw_opening()
        plan = Plan(size.processes, (*opening, *trial.draw_ending(opening, 1)))
        fast = play(subject, plan, is_fast=True)
        assert fast == play(subject, plan, is_fast=False), plan
        failures += fast[0]
        # Few plans violate TotalOrder or Agreement, so a wrong model gets more of them until one does.
        if count >= scale_budget(25) and (failures or not is_wrong):
            break
    assert bool(failures) == is_wrong


def test_a_fast_run_misses_only_the_needless_delays_of_packets_that_it_does_not_offer():
    subject, failures = Subject(build_problem("sa", properties=["NoNeedlessDelay"])), 0
    for seed in choose_seeds(25):
        trial = Trial(subject, Size(4, 0, True, 0), seed, seed)
        opening = trial.draw_opening()
        plan = Plan(4, (*opening, *trial.draw_ending(opening, 1)))
        is_fast_wrong = play(subject, plan, is_fast=True)[0]
        with subject.calling():
            reference = play_plan(subject.begin_run(plan.processes, False, WorkMeter()), plan)
            if reference.failure and not is_fast_wrong:
                run = reference.player.run._run
                assert any(is_waiting_needlessly(run, transit) for transit in run.waiting_packets()), plan
        assert reference.failure or not is_fast_wrong, plan
        failures += is_fast_wrong
    assert failures


@pytest.mark.slow
@pytest.mark.samples
def test_the_samples_find_a_needless_delay_of_a_packet_that_is_still_in_transit():
    model = Path(__file__).parents[2] / "cases/search/pausing.py"
    samples = sample_beyond(build_problem(f"{model}:Pausing", properties=["NoNeedlessDelay"]))
    assert samples.violated == "NoNeedlessDelay"
