"""Marks most cases of a parametrised test as long, so that only a few run by default."""

from collections.abc import Callable, Container, Iterable
from typing import Any

import pytest


def sweep_except(
    cases: Iterable[Any], kept: Container[Any] | Callable[[Any], bool], mark: Any = pytest.mark.slow
) -> list[Any]:
    """Return the cases, with the mark on those not in `kept`. It is an error to keep all or none."""
    is_kept = kept if callable(kept) else kept.__contains__
    marked = [case if is_kept(case) else mark_slow(case, mark) for case in cases]
    assert 0 < sum(isinstance(case, type(pytest.param())) for case in marked) < len(marked)
    return marked


def mark_slow(case: Any, mark: Any = pytest.mark.slow) -> Any:
    """Return a test case, a value or a tuple of values, with the mark."""
    values = case if isinstance(case, tuple) else (case,)
    return pytest.param(*values, marks=mark)
