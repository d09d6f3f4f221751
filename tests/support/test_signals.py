"""Tests of the stacks of interrupt callbacks and deadlines."""

import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from precede.checker.support import signals
from precede.checker.support.signals import (
    deadline,
    defer_interrupts,
    deliver_interrupts,
    forward_signals,
    is_alarm_set,
    on_interrupt,
    suspend_deadlines,
)

needs_alarm = pytest.mark.skipif(not hasattr(signal, "setitimer"), reason="this system has no timers")


def ring(frame):
    raise TimeoutError


def test_an_interrupt_goes_to_the_innermost_callback_and_then_to_the_caller():
    heard = []
    with pytest.raises(KeyboardInterrupt), forward_signals(), on_interrupt(lambda frame: heard.append("outer")):
        with on_interrupt(lambda frame: heard.append("inner")):
            signal.raise_signal(signal.SIGINT)
        signal.raise_signal(signal.SIGINT)
    assert heard == ["inner", "outer"] and signal.getsignal(signal.SIGINT) is signal.default_int_handler


def test_a_deferred_interrupt_waits_but_a_second_one_does_not():
    heard = []
    with on_interrupt(heard.append), defer_interrupts():
        signal.raise_signal(signal.SIGINT)
        assert len(heard) == 0
        deliver_interrupts()
        assert len(heard) == 1
        signal.raise_signal(signal.SIGTERM)
        signal.raise_signal(signal.SIGTERM)
        assert len(heard) == 3
        signal.raise_signal(signal.SIGINT)
    assert len(heard) == 4


@needs_alarm
def test_a_deadline_waits_for_an_inner_one_and_then_rings(monkeypatch):
    monkeypatch.setattr(signals, "RESUME_SECONDS", 0.2)
    steps = []
    with pytest.raises(TimeoutError), deadline(ring) as outer:
        with suspend_deadlines():
            outer.set(0)
            with deadline(lambda frame: steps.append("inner")) as inner:
                inner.set(0.01)
                while not steps:
                    time.sleep(0.01)
            steps.append("suspended")
        time.sleep(60)
    assert steps == ["inner", "suspended"]
    assert not is_alarm_set() and signal.getsignal(signal.SIGALRM) == signal.SIG_DFL


@needs_alarm
def test_the_alarm_of_other_code_is_left_alone():
    signal.setitimer(signal.ITIMER_REAL, 10_000)
    try:
        with deadline(ring) as mine:
            mine.set(0)
        assert signal.getitimer(signal.ITIMER_REAL)[0] > 9000
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)


@needs_alarm
def test_another_thread_does_not_touch_the_deadlines_of_the_main_thread():
    def work():
        with on_interrupt(ring), deadline(ring) as mine:
            mine.set(0)

    with deadline(ring) as outer, ThreadPoolExecutor() as pool:
        outer.set(10_000)
        pool.submit(work).result()
        assert signal.getitimer(signal.ITIMER_REAL)[0] > 9000
