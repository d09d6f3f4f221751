"""The reason for a message that waited at its sender is the line that released it, and no unread header."""

from pathlib import Path

import pytest

from precede import check, read_trace
from precede.checker.core.trace import write_trace
from tests.common.support.report_claims import find_false_claims, report_lines

CASES = Path(__file__).parents[2] / "cases" / "recorded"
ACKS = (CASES / "acks.py").read_text()
TAKE = 'message = state["outbox"].pop()'
BUILD = '[Packet(state["me"], d, message, None) for d in sorted(message.dests)]'


def check_source(folder, source, **options):
    (folder / "m.py").write_text(source)
    write_trace(check(str(folder / "m.py"), **{"processes": 2, "sends": 3} | options).trace, folder / "t.json")
    return read_trace(folder / "t.json")


@pytest.mark.slow
def test_the_reason_is_the_test_and_the_line_at_the_sender(tmp_path):
    trace = check_source(tmp_path, ACKS)
    lines = report_lines(trace)
    assert lines[1].endswith("signal released it here:")
    assert lines[2] == '  m.py:13: `state["outbox"] and state["unacked"] == 0` is true'
    assert lines[5] == f"  m.py:14: `{TAKE}` takes it"
    assert not any("header" in line or "m.py:16" in line for line in lines)
    assert find_false_claims(f"{tmp_path}/m.py:Acks", trace) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("changes", "line"),
    [
        ({TAKE: 'message = state["outbox"][-1]\n            del state["outbox"][-1]'}, 'message = state["outbox"][-1]'),
        ({TAKE: '*state["outbox"], message = state["outbox"]'}, '*state["outbox"], message = state["outbox"]'),
        (
            {TAKE: "message = take(state)", "class Acks": "def take(s):\n    return s['outbox'].pop()\nclass Acks"},
            "return s['outbox'].pop()",
        ),
        (
            {
                TAKE: 'batch = state["outbox"].pop()',
                "len(message.dests)": "len(batch)",
                f"packets += {BUILD}": "packets += batch",
                ".append(message)": f".append({BUILD})",
            },
            'batch = state["outbox"].pop()',
        ),
    ],
    ids=["index", "unpacking", "helper", "stored packets"],
)
def test_the_line_that_took_the_message_is_found_in_any_style(tmp_path, changes, line):
    source = ACKS
    for old, new in changes.items():
        source = source.replace(old, new)
    assert check_source(tmp_path, source).reasons[1].conditions[-1].test == line


@pytest.mark.slow
def test_a_message_that_should_have_waited_has_the_test_that_it_passed(tmp_path):
    lines = report_lines(check_source(tmp_path, ACKS.replace("== 0:", "<= 1:"), sends=2))
    assert lines[1].endswith("send released it here:")
    assert "    `state[\"unacked\"] <= 1` is true: state['unacked'] = 1" in lines


@pytest.mark.slow
def test_a_header_that_the_receiver_ignores_is_not_explained(tmp_path):
    source = (CASES / "hold.py").read_text().replace('self.ready(state["clock"], stamp)', "message.number > 0")
    assert not any("header" in line for line in report_lines(check_source(tmp_path, source, sends=2)))


@pytest.mark.slow
def test_an_empty_header_that_a_loop_has_read_is_explained(tmp_path):
    source = (CASES / "hold.py").read_text().replace('tuple(state["clock"])', "()")
    source = source.replace("return all(a <= b for a, b in zip(stamp, clock))", "return not any(stamp)")
    assert any("gives the header ()" in line for line in report_lines(check_source(tmp_path, source, sends=2)))


@pytest.mark.slow
def test_the_flag_of_a_buffer_loop_has_the_value_that_ended_the_loop():
    """The comparison that left the flag false stands for it."""
    lines = report_lines(check(str(CASES / "hold.py"), processes=2, sends=2).trace)
    assert lines[2] == "  hold.py:16: `a <= b` is false: a = stamp[1] = 1, b = clock[1] = 0"
    assert not any("`progress` is true" in line for line in lines)


@pytest.mark.slow
def test_a_relay_that_gets_a_message_in_a_signal_and_then_from_itself_is_explained():
    lines = report_lines(check(str(CASES / "hub.py"), processes=2, sends=2, engine="states").trace)
    assert lines[1].startswith("Why process 1 transmits 2.2") and lines[1].endswith("signal released it here:")


@pytest.mark.slow
def test_a_broker_that_is_itself_the_destination_has_its_release(tmp_path):
    (tmp_path / "s.txt").write_text("processes 2\nm1: 2 -> 1\nm2: 2 -> 1\n")
    trace = check(str(CASES / "newest_first.py"), scenario=tmp_path / "s.txt").trace
    assert '  newest_first.py:15: `m = max(state["q"])` takes it' in report_lines(trace)
