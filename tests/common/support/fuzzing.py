"""Runs a check on the examples of a Hypothesis strategy, with a fixed seed, and shrinks a failure."""

from hypothesis import HealthCheck, Phase, given, seed, settings

from tests.common.support.sampling import SEED, scale_budget


def check_examples(strategy, check, examples, random_seed=0):
    """Call `check` with this many examples. The examples are large and slow, so Hypothesis's health checks are off."""

    @seed(random_seed + SEED)
    @settings(
        max_examples=scale_budget(examples), deadline=None, database=None, suppress_health_check=list(HealthCheck),
        phases=[Phase.generate, Phase.shrink], report_multiple_bugs=False,
    )  # fmt: skip
    @given(strategy)
    def run(example):
        check(example)

    run()
