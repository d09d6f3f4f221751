"""Tests of checking an external program that hangs, exits, prints invalid output or is nondeterministic. Each failure
gives a one-line error and a file of inputs that reproduces it.

`node(...)` writes the example vector-clock program with the given (old, new) text replacements, and returns its
command. `on_receive(statement)` is a replacement that runs the statement on each received packet.
"""

import json
import subprocess
from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from precede import check
from precede.checker.cli import run
from precede.checker.programs import ProgramError, reply_cache
from precede.checker.programs.protocol import PACKET_FIELDS, REPLY_FIELDS, ProtocolViolation, parse_reply
from tests.common.fixtures.example_nodes import PRINT, node, on_receive
from tests.common.support.platforms import split_command


def expect_program_error(command, **options):
    """Check the program, assert that this raises a one-line `ProgramError`, and return the error."""
    with pytest.raises(ProgramError) as caught:
        check(program=command, **{"sends": 2, **options})
    assert "\n" not in str(caught.value) and caught.value.exit_code == 75
    return caught.value


def rerun_with_inputs(command, error):
    """Run the program without precede, on the inputs that were saved with the error."""
    return subprocess.run(split_command(command), input=error.inputs.read_bytes(), capture_output=True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "said"),
    [
        ("print('oops')", "printed 'oops', which is not JSON; logs belong on standard error"),
        ("print(7)", "which is no JSON object"),
        ("print('{}\\n{}', flush=True)", "printed a second line for one input"),
        ("print('x' * 10**7, end='')", "more than 99,000 bytes in one line"),
        ("os.write(1, b'\\xff\\x1b[2J\\n')", "printed '\ufffd [2J', which is not JSON"),
        ("sys.exit()", "ended (exit code 0) after: init as process"),
        ("os.kill(os.getpid(), 9)", "ended (signal SIGKILL)"),
        ("answer = {'deliverd': []}", 'did you mean "delivered"?'),
        ("answer = {'delivered': [2.1]}", "2.1 names no message"),
        ("answer = {'delivered': ['9.9']}", "delivered 9.9 without having sent or received it"),
        ("answer = {'delivered': ['2.7']}", "delivered 2.7 without having sent or received it"),
        ("answer = {'packets': [{'to': 0, 'body': 1}]}", "the processes are 1 to 3"),
        ("answer = {'state': float('nan')}", "NaN"),
    ],
)
def test_a_protocol_error_is_reported_with_its_inputs(statement, said):
    error = expect_program_error(node(on_receive(statement)))
    assert said in str(error)
    assert [json.loads(line)["type"] for line in error.inputs.read_text().splitlines()] == ["init", "receive"]


def test_the_saved_inputs_reproduce_the_crash_without_precede():
    command = node(on_receive("assert len(waiting) < 2, 'full'"))
    error = expect_program_error(command, sends=3)
    assert "ended (exit code 1)" in str(error) and "AssertionError: full" in str(error)
    assert rerun_with_inputs(command, error).returncode == 1


@pytest.mark.parametrize("change", [on_receive("time.sleep(600)"), (PRINT, "")], ids=["sleeps", "says nothing"])
def test_a_silent_program_is_ended(change):
    assert "gave no answer in 0.3 s after: init as" in str(expect_program_error(node(change), answer_limit=0.3))


def test_a_log_after_an_answer_is_blamed_on_the_right_input():
    command = node((PRINT, f"{PRINT}\n    if event['type'] == 'send': print('sent', flush=True)"))
    assert b"sent" in rerun_with_inputs(command, expect_program_error(command)).stdout.splitlines()


def test_packets_that_cause_each_other_for_ever_end_the_search(monkeypatch):
    monkeypatch.setattr(reply_cache, "MAX_IDLE_INPUTS", 6)
    command = node(on_receive("answer['packets'] = [{'to': event['from'], 'body': event['body']}]"))
    assert "still transmits" in str(expect_program_error(command, processes=2, sends=1))


def test_the_time_limit_ends_the_wait_for_a_program():
    assert check(program=node(on_receive("time.sleep(600)")), answer_limit=600, time_limit=0.3).exit_code == 3


def test_randomness_is_detected_and_the_saved_inputs_reproduce_it():
    command = node(on_receive("answer['state'] = os.urandom(8).hex()"))
    error = expect_program_error(command)
    lines = rerun_with_inputs(command, error).stdout.splitlines()
    assert "answered differently to the same inputs" in str(error) and lines[0] == lines[2] and lines[1] != lines[3]


def test_dependence_on_time_is_detected_by_repeating_a_call(monkeypatch):
    monkeypatch.setattr(reply_cache, "RECHECK_DELAY_SECONDS", 1.05)
    assert "answered differently" in str(
        expect_program_error(node(on_receive("answer['state'] = int(time.time())")), sends=1)
    )


def test_a_buffer_that_init_does_not_empty_is_found():
    leak = ('event["processes"], []', 'event["processes"], globals().get("waiting", [])')
    assert "init must reset everything" in str(expect_program_error(node(leak)))


def test_an_incomplete_state_matters_only_when_states_are_merged():
    command = node((', "waiting": waiting', ""))
    assert check(program=command, sends=2).holds
    assert "Put all that it remembers into the state" in str(expect_program_error(command, merge_states=True))


def test_logs_empty_lines_line_ends_and_the_order_of_keys_do_not_matter():
    sloppy = """
    print("log" * 3000, file=sys.stderr)
    print(json.dumps(answer, sort_keys=__import__("os").urandom(1)[0] % 2), end="\\r\\n\\r\\n", flush=True)"""
    assert check(program=node((PRINT, sloppy)), sends=2).holds


@pytest.mark.parametrize(
    ("words", "code", "said"),
    [
        (["--program", "./missing"], 150, "cannot start './missing'"),
        (["--program", ""], 2, "give the command"),
        (["--program", "'open"], 2, "no closing quotation"),
        (["--program", "node", "node.js"], 2, "needs quotes"),
        (["ks", "--timers", "0"], 2, "--timers is about a program"),
        (["--program", "./missing", "--engine", "z3"], 2, "cannot be used with"),
        ([], 2, "Missing argument 'MODEL'"),
    ],
)
def test_an_invalid_command_gives_a_one_line_error(words, code, said, capsys):
    assert run(["check", *words]) == code
    (line,) = capsys.readouterr().err.splitlines()
    assert said in line


KEYS = st.sampled_from([*REPLY_FIELDS, *PACKET_FIELDS])
ATOMS = st.sampled_from([None, True, 2, 1e400, "1.1", "\ud800", ""])
VALUES = st.recursive(ATOMS, lambda part: st.lists(part, max_size=2) | st.dictionaries(KEYS, part, max_size=3))


@settings(derandomize=True, max_examples=100, deadline=None, database=None)
@given(st.binary(max_size=20) | VALUES.map(lambda value: json.dumps(value).encode()))
def test_any_line_parses_or_raises_a_protocol_error(line):
    with suppress(ProtocolViolation):
        assert parse_reply(line).line == line
