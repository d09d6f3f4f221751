"""Tests of the compiler of kernels against Python. test_bounds_checks.py compares its arithmetic with Numba's."""

import subprocess
import sys
from fractions import Fraction
from itertools import product
from pathlib import Path

import numpy as np
import pytest

from precede.checker.support.native import kernels
from precede.checker.support.native.disk_cache import KernelCache


@pytest.fixture(autouse=True)
def no_cache(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(kernels, "CACHE", KernelCache([]))


def loops(values, a, b):
    total, index = values[0], -1
    for index in range(a, b, 2 if a < b else -3):
        if index % 5 == 0:
            continue
        while True:
            total += index // 2
            if total % 3 != 0 or index // 2 % 3 == 0:
                break
        if total > 40:
            return total, index
    for value in values:
        a, b = b, a + value
    for value in (a, b, 7):
        total = 2 * total + value
    return total, index


def views(values, a, b):
    total = len(values[a:b]) + 10 * len(values[:b]) + 100 * len(values[a:])
    for value in values[a:b]:
        total = 3 * total + value
    values[a:b] = values[a % 7 - 7]
    values[-1] -= b
    return total, values.shape[0]


def copies(values, a, b):
    start, length = a % 4, b % 5
    values[2 : 2 + length] = values[start : start + length]
    return values[2]


def conditions(values, a, b):
    chosen = (a and b) or values[0]
    is_between = -3 < a <= b != 4
    fraction = 0
    for _ in range(a):
        fraction += 0.25
    return chosen, is_between, not a or b > 2, min(a, b, 3), max(a, b), abs(a), fraction * 2


@pytest.mark.parametrize("function", [loops, views, copies, conditions])
def test_a_kernel_computes_what_python_does(function) -> None:
    compiled = kernels.kernel(function)
    for a, b in product(range(-9, 20), repeat=2):
        ours, theirs = np.arange(3, 10, dtype=np.int32), np.arange(3, 10)
        assert (compiled(ours, a, b), list(ours)) == (function(theirs, a, b), list(theirs)), (a, b)


def test_integers_wrap_around_and_are_unsigned_only_if_both_operands_are() -> None:
    def edges(big, zero, small):
        small[0] = 300
        return big + big, big + zero, big >> 63, (zero - 1) >> 63, 5 // zero, 5 % zero, ~small[0], np.int32(big - 1)

    found = kernels.kernel(edges)(np.uint64(2**63), 0, np.zeros(1, np.uint8))
    assert found == (0, -(2**63), 1, -1, 0, 0, 255 - 44, -1)


def test_a_tuple_of_tables_takes_a_variable_index() -> None:
    def pick(tables, index):
        return tables[index][1][-1, 0] + tables[index][0]

    tables = tuple((10 * number, np.full((2, 3), number)) for number in range(3))
    assert [kernels.kernel(pick)(tables, index) for index in (2, -2)] == [22, 11]


def test_a_variable_that_may_lack_a_value_is_refused() -> None:
    def from_earlier_iteration(count):
        for index in range(count):
            if index > 0:
                return last  # noqa: F821
            last = index  # noqa: F841
        return 0

    with pytest.raises(TypeError, match=r"from_earlier_iteration, line \d+: kernels do not support reading `last`"):
        kernels.kernel(from_earlier_iteration)(2)


def test_signed_and_unsigned_integers_are_compared_exactly() -> None:
    def compare(a, b):
        return a == b, a != b, a < b, a <= b, b < a, b <= a

    compiled = kernels.kernel(compare)
    for a, b in product([0, 2**53, 2**53 + 1, 2**63, 2**64 - 1], [-(2**63), -1, 0, 2**53, 2**53 + 1, 2**63 - 1]):
        assert compiled(np.uint64(a), b) == compare(a, b), (a, b)


def joined(a):
    result = 0
    if a:
        result = a
    return result


def at_least_one(a):
    return max(a, 1)


def as_integer(a):
    return int(a)


@pytest.mark.parametrize(
    ("function", "argument"),
    [(joined, np.uint64(1)), (at_least_one, np.uint64(1)), (as_integer, np.uint8(1)), (joined, Fraction(1, 2))],
)
def test_a_conversion_that_would_lose_digits_or_the_sign_is_refused(function, argument) -> None:
    with pytest.raises(TypeError, match="kernels do not support"):
        kernels.kernel(function)(argument)


def test_ranges_and_slices_do_not_wrap_around() -> None:
    def count(values, stop, step, end):
        steps = 0
        for _ in range(0, stop, step):
            steps += 1
            if steps > 9:
                break
        return steps, len(values[:end])

    compiled = kernels.kernel(count)
    for sign in (1, -1):
        assert compiled(np.zeros(3), sign * (2**63 - 1), sign * (2**62 + 5), np.uint64(2**64 - 1)) == (2, 3)


def test_constant_indices_and_slices_count_from_the_end_in_every_module(monkeypatch: pytest.MonkeyPatch) -> None:
    def from_end(values, end):
        return values[-1], len(values[:end])

    monkeypatch.setitem(globals(), "NEGATIVE_INDICES", False)
    assert kernels.kernel(from_end)(np.arange(10)[3:6], -1) == (5, 2)


@pytest.mark.parametrize(
    "statement", ["values[:] = values[:n]", pytest.param("for _ in range(0, 3, n): break", marks=pytest.mark.slow)]
)
def test_a_kernel_aborts_where_python_raises(statement: str, tmp_path: Path) -> None:
    lines = ["import numpy as np", f"from {kernels.__name__} import kernel", "@kernel", "def run(values, n):"]
    lines += [f"  {statement}", "for n in (3, 0): run(np.zeros(3), n); print(n, flush=True)"]
    (tmp_path / "program.py").write_text("\n".join(lines))
    ended = subprocess.run([sys.executable, "program.py"], cwd=tmp_path, capture_output=True, text=True)
    assert ended.stdout == "3\n" and ended.returncode not in (0, 1)
