"""Tests of checking an external program that hangs, exits, prints invalid output or is nondeterministic. Each failure
gives a one-line error and a file of inputs that reproduces it."""

import json
import shlex
import subprocess
from contextlib import suppress

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from example_nodes import PRINT, node, on_receive
from precede import check
from precede.checker.cli import run
from precede.checker.programs import ProgramError, answers
from precede.checker.programs.protocol import ANSWER_FIELDS, PACKET_FIELDS, Breach, parse_reply


def failure(command, **options):
    with pytest.raises(ProgramError) as caught:
        check(program=command, **{"sends": 2, **options})
    assert "\n" not in str(caught.value) and caught.value.exit_code == 75
    return caught.value


def piped(command, error):
    return subprocess.run(shlex.split(command), input=error.inputs.read_bytes(), capture_output=True)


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
def test_a_breach_is_named_with_its_inputs(statement, said):
    error = failure(node(on_receive(statement)))
    assert said in str(error)
    assert [json.loads(line)["type"] for line in error.inputs.read_text().splitlines()] == ["init", "receive"]


def test_the_file_crashes_the_program_without_precede():
    command = node(on_receive("assert len(waiting) < 2, 'full'"))
    error = failure(command, sends=3)
    assert "ended (exit code 1)" in str(error) and "AssertionError: full" in str(error)
    assert piped(command, error).returncode == 1


@pytest.mark.parametrize("change", [on_receive("time.sleep(600)"), (PRINT, "")], ids=["sleeps", "says nothing"])
def test_a_silent_program_is_ended(change):
    assert "gave no answer in 0.3 s after: init as" in str(failure(node(change), answer_limit=0.3))


def test_a_log_after_an_answer_is_blamed_on_the_right_input():
    command = node((PRINT, f"{PRINT}\n    if event['type'] == 'send': print('sent', flush=True)"))
    assert b"sent" in piped(command, failure(command)).stdout.splitlines()


def test_packets_that_cause_each_other_for_ever_end_the_search(monkeypatch):
    monkeypatch.setattr(answers, "MOST_IDLE", 6)
    command = node(on_receive("answer['packets'] = [{'to': event['from'], 'body': event['body']}]"))
    assert "still transmits" in str(failure(command, processes=2, sends=1))


def test_the_time_limit_ends_the_wait_for_a_program():
    assert check(program=node(on_receive("time.sleep(600)")), answer_limit=600, time_limit=0.3).exit_code == 3


def test_dice_are_found_and_the_file_shows_both_answers():
    command = node(on_receive("answer['state'] = os.urandom(8).hex()"))
    error = failure(command)
    lines = piped(command, error).stdout.splitlines()
    assert "answered differently to the same inputs" in str(error) and lines[0] == lines[2] and lines[1] != lines[3]


def test_a_clock_is_found_by_asking_again_later(monkeypatch):
    monkeypatch.setattr(answers, "LATER", 1.05)
    assert "answered differently" in str(failure(node(on_receive("answer['state'] = int(time.time())")), sends=1))


def test_a_buffer_that_init_does_not_empty_is_found():
    leak = ('event["processes"], []', 'event["processes"], globals().get("waiting", [])')
    assert "init must reset everything" in str(failure(node(leak)))


def test_an_incomplete_state_matters_only_when_states_are_merged():
    command = node((', "waiting": waiting', ""))
    assert check(program=command, sends=2).holds
    assert "Put all that it remembers into the state" in str(failure(command, merge_states=True))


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
def test_a_wrong_command_gets_one_line(words, code, said, capsys):
    assert run(["check", *words]) == code
    (line,) = capsys.readouterr().err.splitlines()
    assert said in line


KEYS = st.sampled_from([*ANSWER_FIELDS, *PACKET_FIELDS])
ATOMS = st.sampled_from([None, True, 2, 1e400, "1.1", "\ud800", ""])
VALUES = st.recursive(ATOMS, lambda part: st.lists(part, max_size=2) | st.dictionaries(KEYS, part, max_size=3))


@settings(derandomize=True, max_examples=100, deadline=None, database=None)
@given(st.binary(max_size=20) | VALUES.map(lambda value: json.dumps(value).encode()))
def test_any_line_is_an_answer_or_a_breach(line):
    with suppress(Breach):
        assert parse_reply(line).line == line
