"""A pytest plugin and functions that give long random tests a budget and a seed.

PRECEDE_TEST_EFFORT multiplies every budget (default 1), and PRECEDE_TEST_SEED is added to every seed (default 0).

`@pytest.mark.sample(N)` is for a test whose cases are generated, such as all mutants, or all models under all bounds.
It keeps N of the test's long cases, besides those whose ids are in `always=(...)`. A case that is named on the command
line, as in `pytest 'PATH::TEST[CASE]'`, runs whether or not it was drawn.
"""

import math
import os
import random
import sys
from collections import Counter
from collections.abc import Mapping, Set

import pytest

try:
    EFFORT = float(os.environ.get("PRECEDE_TEST_EFFORT") or 1)
    SEED = int(os.environ.get("PRECEDE_TEST_SEED") or 0)
    if not 0 < EFFORT < math.inf:
        raise ValueError
except ValueError:
    print("PRECEDE_TEST_EFFORT takes a positive number, and PRECEDE_TEST_SEED an integer", file=sys.stderr)
    sys.exit(2)

UNDRAWN = pytest.StashKey[int]()
"""The number of cases that the samples have left out."""


def scale_budget(count: int) -> int:
    """Return the number of examples or runs for a random test whose budget is `count` at the default effort."""
    return max(1, math.ceil(count * EFFORT))


def choose_seeds(count: int) -> range:
    """Return the seeds for a random test that takes `count` at the default effort. No two values of SEED share any."""
    first = SEED * 1_000_000
    return range(first, first + scale_budget(count))


def draw_cases(values: Mapping[str, Set[object]], count: int, seed: int) -> set[str]:
    """Return the ids of `count` cases, given their parameter values. Each next case has the most unseen values."""
    remaining = sorted(values)
    random.Random(seed).shuffle(remaining)
    if count >= len(remaining):
        return set(remaining)
    drawn, seen = set(), set()
    for _ in range(count):
        case = max(remaining, key=lambda case: len(values[case] - seen))
        remaining.remove(case)
        drawn.add(case)
        seen |= values[case]
    return drawn


def fill_budget(durations: Mapping[str, float], budget_seconds: float) -> list[str]:
    """Return tests for a mutant of .ci/mutation.py that fit this time, the quickest first, from many test functions.

    The k-th quickest case of a function counts as k times as long as it is, because each further case of the same
    function is less likely to find something new. Every test counts a little more than was recorded, for pytest's work.
    """
    ranks, priorities = Counter[str](), {}
    costs = {test: seconds + 0.05 for test, seconds in durations.items()}
    for test in sorted(costs, key=lambda test: (costs[test], test)):
        ranks[function := test.partition("[")[0]] += 1
        priorities[test] = ranks[function] * costs[test]
    chosen, total = [], 0.0
    for test in sorted(priorities, key=priorities.__getitem__):
        if total + costs[test] <= budget_seconds:
            chosen.append(test)
            total += costs[test]
    return chosen


def select_samples(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Remove the long cases that their test's sample has not drawn."""
    tests: dict[str, list[pytest.Function]] = {}
    for item in items:
        if item.get_closest_marker("sample") and item.get_closest_marker("sweep"):
            tests.setdefault(item.nodeid.partition("[")[0], []).append(item)
    named = {argument.partition("::")[2] for argument in config.args}
    undrawn = set()
    for cases in tests.values():
        mark = cases[0].get_closest_marker("sample")
        optional = [c for c in cases if c.callspec.id not in mark.kwargs.get("always", ()) and c.name not in named]
        values = {c.nodeid: {(name, repr(value)) for name, value in c.callspec.params.items()} for c in optional}
        undrawn |= values.keys() - draw_cases(values, scale_budget(mark.args[0]), SEED)
    config.stash[UNDRAWN] = len(undrawn)
    config.hook.pytest_deselected(items=[item for item in items if item.nodeid in undrawn])
    items[:] = [item for item in items if item.nodeid not in undrawn]


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """Say in a listing of tests how many cases were not drawn."""
    if config.option.collectonly and (count := config.stash.get(UNDRAWN, 0)):
        terminalreporter.write_line(f"{count} generated cases not drawn with seed {SEED} and effort {EFFORT:g}")
