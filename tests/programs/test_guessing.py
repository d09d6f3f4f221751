"""A large search of a program runs on a guess of which states are alike. A wrong guess never changes the verdict."""

import re
import shlex
import sys

import pytest

from precede import check
from precede.checker.programs import ProgramError
from precede.checker.programs.search import driver, guess_testing, guesser
from tests.common.fixtures.example_nodes import PRINT, copy_example

BOUNDS = {"processes": 2, "sends": 2}
COUNT_ACKS = (
    '    if event["type"] == "init":\n',
    '    acks = 0 if event["type"] == "init" else acks + ("got" in event.get("body", ()))\n'
    '    if event["type"] == "init":\n',
)
"""A counter that is not in the "state". Only the longest runs bring it to 5."""
NO_STATE = ', "state": state}', "}"


@pytest.fixture(autouse=True)
def short_first_search(monkeypatch):
    monkeypatch.setattr(driver, "INITIAL_SEARCH_STATES", 20)


def resending(*changes):
    copy_example("resending.py", *changes)
    return f"{shlex.quote(sys.executable)} resending.py"


def at_fifth_ack(statement):
    return COUNT_ACKS, (PRINT, f"    if acks == 5: {statement}\n{PRINT}")


def count_sequences(result):
    return int(re.search(r"([\d,]+) (distinct )?sequences", " ".join(result.notes))[1].replace(",", ""))


@pytest.mark.parametrize(
    ("changes", "options"),
    [
        ((), {}),
        pytest.param((NO_STATE,), {}, marks=pytest.mark.slow),
        pytest.param((), {"duplicate": 1, "sends": 1, "processes": 3}, marks=pytest.mark.slow),
        pytest.param((), {"lose": 1}, marks=pytest.mark.slow),
        pytest.param((), {"crash": 1}, marks=pytest.mark.slow),
        pytest.param((), {"channel": "fifo"}, marks=pytest.mark.slow),
        pytest.param(at_fifth_ack("import random; random.random()"), {}, marks=pytest.mark.slow),
    ],
)
def test_the_program_is_tested_on_the_input_sequences_of_the_full_search(changes, options):
    command = resending(*changes)
    reduced, full = (check(program=command, engine=each, **BOUNDS | options).result for each in ("auto", "states"))
    assert reduced.verdict == full.verdict == "holds" and reduced.reduced and not full.reduced
    assert reduced.distinct_states < full.distinct_states
    assert set(reduced.notes[2:]) == set(full.notes[1:])
    if "channel" not in options:  # the full search also offers packets that are not first in their channel
        assert count_sequences(reduced) == count_sequences(full)


@pytest.mark.parametrize("more", [(), pytest.param((NO_STATE,), marks=pytest.mark.slow)])
def test_a_bug_behind_equal_states_is_found_with_a_shortest_run(more):
    command = resending(*at_fifth_ack('answer["delivered"] = ["%d.1" % (me + 1)]'), *more)
    options = BOUNDS | {"self": "network", "property": ["Integrity"]}
    reduced, full = (check(program=command, engine=each, **options).result for each in ("auto", "states"))
    assert reduced.reduced and reduced.shortest and reduced.verdict == "violated"
    assert reduced.properties[0].trace_length == full.properties[0].trace_length


@pytest.mark.slow
@pytest.mark.parametrize("statement", ["1 / 0", 'answer = {"error": "too many"}'])
def test_a_failure_behind_equal_states_is_reported_with_its_run(statement):
    with pytest.raises(ProgramError) as raised:
        check(program=resending(*at_fifth_ack(statement)), **BOUNDS)
    assert raised.value.report.result.reduced and raised.value.report.result.properties[0].trace_length == 14


@pytest.mark.slow
def test_a_clock_that_is_read_behind_equal_states_ends_the_guessing():
    with pytest.warns(UserWarning, match="multiply a program's runs"):
        result = check(program=resending(*at_fifth_ack("import time; time.time()")), **BOUNDS).result
    assert result.verdict == "holds" and "reads the clock" in " ".join(result.notes)


def on_impossible_ack(statement):
    """Return edits that run `statement` on more acknowledgements than packets. Only a wrong guess leads there."""
    count = '    sent = 0 if event["type"] == "init" else sent + len(packets)\n'
    return COUNT_ACKS, (PRINT, f"{count}    if acks > sent: {statement}\n{PRINT}")


@pytest.mark.parametrize("statement", ['answer["delivered"] = ["2.9"]', pytest.param("1 / 0", marks=pytest.mark.slow)])
def test_what_a_program_does_on_inputs_that_no_run_has_is_no_error(statement):
    result = check(program=resending(*on_impossible_ack(statement)), **BOUNDS).result
    assert result.verdict == "holds" and result.reduced


@pytest.mark.parametrize("changes", [(), on_impossible_ack("1 / 0")])
def test_a_guess_whose_test_is_stopped_does_not_hold(monkeypatch, changes):
    def interrupt(chunks, start, must_stop):
        raise guesser.Aborted

    monkeypatch.setattr(guess_testing, "find_difference", interrupt)
    result = check(program=resending(*changes), **BOUNDS).result
    assert {p.verdict for p in result.properties} == {"incomplete"} and "orders of its inputs" in result.stopped
    assert ("ZeroDivisionError" in " ".join(result.notes)) == bool(changes)


ECHO = {"processes": 2, "sends": 1, "self": "network", "property": ["Agreement", "Delivery", "Integrity"]}
LATE_BUG = (
    "    answer = {",
    '    acks = [] if event["type"] == "init" else acks + [event.get("from")] * ("ack" in event.get("body", ()))\n'
    '    if acks == [me, 3 - me] and "ack" in event.get("body", ()) and not delivered: delivered = sorted(done)\n'
    "    answer = {",
)
"""A second delivery, on the last of the acknowledgements if they come in one particular order."""


def echoing(words, *changes):
    copy_example("majority_echo.py", *changes)
    return f"{shlex.quote(sys.executable)} majority_echo.py {words}"


def list_verdicts(result):
    return [(p.name, p.verdict) for p in result.properties]


def test_late_echoes_are_forgotten_but_tested_in_every_order():
    command = echoing("loop acks")
    reduced, full = (check(program=command, engine=each, **ECHO).result for each in ("auto", "states"))
    assert reduced.verdict == full.verdict == "holds" and count_sequences(reduced) == count_sequences(full)
    assert (reduced.distinct_states, full.distinct_states) == (11, 529)


@pytest.mark.parametrize("merges", [pytest.param(False, marks=pytest.mark.slow), True])
def test_a_bug_in_one_order_of_late_acknowledgements_is_found(merges):
    report = 'answer["state"] = [', 'answer["state"] = [acks, '
    options = ECHO | {"program": echoing("loop acks state", LATE_BUG, report), "merge_states": merges}
    reduced, full = (check(engine=each, **options).result for each in ("auto", "states"))
    assert list_verdicts(reduced)[-1] == ("Integrity", "violated")
    assert reduced.properties[-1].trace_length == full.properties[-1].trace_length


@pytest.mark.slow
def test_with_merged_states_the_guess_is_tested_state_by_state():
    result = check(program=echoing("loop acks state"), merge_states=True, **ECHO).result
    assert result.verdict == "holds" and "continued only once" in " ".join(result.notes)


def test_a_sample_of_the_sequences_does_not_make_a_guess_hold(monkeypatch):
    monkeypatch.setattr(guess_testing, "TOO_MANY_SEQUENCES", 10)
    monkeypatch.setattr(guess_testing, "SAMPLED_SEQUENCES", 100)
    result = check(program=echoing("loop acks"), **ECHO).result
    assert {p.verdict for p in result.properties} == {"incomplete"} and "--merge-states" in result.stopped


def test_agreement_says_that_it_has_left_out_the_senders_own_deliveries():
    options = {"processes": 2, "sends": 1, "crash": 1, "partial_sends": False}
    result = check(program=echoing("hasty"), property="Agreement", **options).result
    assert result.verdict == "holds" and "own messages were left out" in " ".join(result.notes)
