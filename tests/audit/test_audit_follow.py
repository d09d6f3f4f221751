"""Tests of `precede audit --follow`, the online monitor: it reports each violation at once and uses bounded memory.

The oracle is `Reference`, a direct implementation of the definitions. In the log `TRIANGLE`, process c delivers m3
before the causally earlier m1. Exit code 12 means violated, and 3 incomplete.
"""

import subprocess
import sys

import pytest

from precede.checker.audit.follow.monitor import Event, Monitor
from precede.checker.audit.follow.stream import follow, stream_file
from precede.checker.audit.readers.sources import ReadOptions
from precede.checker.audit.tables import DELIVER, KIND_NAMES, SEND
from precede.checker.support.verdicts import EXIT_CODES
from tests.common.fixtures.audit_formats import LINE_WRITERS
from tests.common.fixtures.audit_logs import TRIANGLE, write_log
from tests.common.oracles.audit_reference import Reference, random_run
from tests.common.support.platforms import needs_posix
from tests.common.support.sampling import choose_seeds


def follow_text(text, size=100, window=100):
    """Feed `text` to the monitor in chunks of `size` bytes. Return the exit code and the printed lines."""
    data, output = text if isinstance(text, bytes) else text.encode(), []
    chunks = (data[i : i + size] for i in range(0, len(data), size))
    return EXIT_CODES[follow(chunks, "log", ReadOptions(), window, output.append)], output


@pytest.mark.slow
@pytest.mark.parametrize("has_destinations", [True, False])
def test_the_monitor_agrees_with_the_reference_for_any_interleaving(has_destinations):
    for seed in choose_seeds(150):
        events = random_run(seed, lost=0.1 * has_destinations, self_addressed=seed % 3 == 0)
        lines = [
            Event(line, f"p{p}", KIND_NAMES.index(kind), m, [f"p{q}" for q in d or () if has_destinations])
            for line, (p, kind, m, d) in enumerate(events, 1)
            if m
        ]
        monitor, early = Monitor(100), Reference(events).early()
        findings = [f for e in sorted(lines, key=lambda e: e.process * (seed % 2)) for f in monitor.observe(e)]
        found = {(events[f.line - 1][2], events[f.line - 1][0]) for f in findings if f.is_violation}
        assert len(found) == len(findings) and not monitor.waiting
        assert found == early if has_destinations else found <= early and bool(found) == bool(early)


@pytest.mark.slow
@pytest.mark.parametrize("name", LINE_WRITERS)
def test_every_format_of_lines_can_be_followed(name):
    runs = [random_run(seed, 3, 4, lost=0) for seed in range(20)]
    for code, events in {12 * bool(Reference(events).early()): events for events in runs}.items():
        found, output = follow_text(LINE_WRITERS[name](events))
        assert found == code and not any("not checked" in line for line in output), output


def test_a_violation_is_reported_before_the_input_ends():
    command = [sys.executable, "-m", "precede", "audit", "--follow"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as child:
        child.stdin.write("".join(TRIANGLE.splitlines(keepends=True)[:5]))
        child.stdin.flush()
        assert child.stdout.readline().startswith("stdin:5: violation: m3 was delivered at c before m1")
        assert child.communicate()[0] == "violated: 1 of 2 deliveries came too early\n"
    assert child.returncode == 12


@needs_posix
def test_a_file_is_followed_through_its_rotation(tmp_path):
    chunks = filter(None, stream_file(log := write_log(tmp_path, "one\n")))
    assert next(chunks) == b"one\n"
    log.rename(tmp_path / "old")
    write_log(tmp_path, "two\n")
    assert next(chunks) == b"two\n"


def test_memory_is_bounded_and_dropped_messages_make_the_result_incomplete():
    monitor = Monitor(10)
    for n in range(1, 500):
        list(monitor.observe(Event(n, "a", SEND, f"m{n}", [f"nobody{n}"])))
        list(monitor.observe(Event(n, "b", DELIVER, f"unsent{n}")))
    assert len(monitor.recent) == len(monitor.by_id) == len(monitor.undelivered) == monitor.waiting == 10
    code, output = follow_text(TRIANGLE, window=1)
    assert code == 3 and "m1 has not reached c within --window" in output[0]


def test_receipts_count_as_deliveries_only_in_a_log_without_deliveries():
    arrivals = "a sends m1 to b\na sends m2 to b\nb recv m2\nb recv m1\n"
    assert follow_text(arrivals)[0] == 12
    answer = "holds: no violation in 2 deliveries; 1 ordered pair compared"
    assert follow_text(arrivals + "b delivers m1\nb delivers m2\n") == (0, [answer])
    assert follow_text("nothing\n")[0] == 3


def test_a_redelivery_is_harmless_only_before_its_successors():
    start = "a sends m1\na sends m2\nb delivers m1\n"
    assert follow_text(start + "b delivers m1\nb delivers m2\n")[0] == 0
    assert follow_text(start + "b delivers m2\nb delivers m1\n")[0] == 3
