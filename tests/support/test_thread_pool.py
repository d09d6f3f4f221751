"""Tests of the order of phases in the pool of threads, and of what happens after an error."""

import threading
from contextlib import closing
from functools import partial

import pytest

from precede.checker.support.thread_pool import ThreadPool


@pytest.mark.parametrize("count", [1, 2, 8])
def test_a_phase_begins_when_the_one_before_has_ended(count: int) -> None:
    done: list[int] = []
    everyone, before = threading.Barrier(count, timeout=60), threading.active_count()

    def record(phase: int) -> None:
        everyone.wait()
        done.append(phase)

    with closing(ThreadPool(count)) as pool:
        pool.run([[], *([partial(record, phase)] * count for phase in range(3)), []], 100)
    assert done == sorted([0, 1, 2] * count) and threading.active_count() == before


def test_an_error_on_another_thread_cancels_the_later_phases() -> None:
    done: list[str] = []
    has_started = threading.Event()

    def fail() -> None:
        has_started.set()
        raise MemoryError

    with closing(ThreadPool(3)) as pool, pytest.raises(MemoryError):
        pool.run([[fail], [partial(done.append, "later")]], 3, partial(has_started.wait, 60))
    assert not done


def test_the_calling_thread_does_everything_if_no_other_can_start(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_: threading.Thread) -> None:
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(threading.Thread, "start", refuse)
    done: list[int] = []
    ThreadPool(4).run([[partial(done.append, number) for number in range(5)]], 4)
    assert done == [0, 1, 2, 3, 4]
