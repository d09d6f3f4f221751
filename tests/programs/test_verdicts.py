"""Tests of checking external programs: the correct example nodes hold, and each planted bug is found with a shortest
counterexample.

`node(...)` writes an example program (by default, causal broadcast with vector clocks) with the given (old, new) text
replacements, and returns its command. The engine "states" searches global states; "histories" searches the local
histories of single processes. Exit code 3 means that the check is incomplete.
"""

import shutil
import subprocess
from pathlib import Path

import pytest

from precede import check
from precede.checker.programs import pool
from precede.checker.programs.search import driver
from precede.checker.support.errors import PropertyError
from tests.common.fixtures.example_nodes import BUGS, PYTHON, copy_example, node


def counterexample_lengths(result):
    return {name: found.trace_length for name, found in result.properties.items() if found.verdict == "violated"}


@pytest.mark.parametrize("engine", ["states", "histories"])
def test_both_engines_make_the_same_number_of_calls_to_a_correct_node(engine, monkeypatch):
    monkeypatch.setattr(pool, "REQUESTS_PER_CHILD", 50)
    result = check(program=node(), sends=3, engine=engine)
    assert result.holds and "answered 705 distinct sequences" in result.notes[-1]


@pytest.mark.slow
def test_the_correct_node_holds_for_five_broadcasts():
    assert check(program=node(), sends=5, merge_states=True).holds


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bug", "shortest"),
    [
        ("drained once", {"Delivery": 6}),
        ("own message not counted", {"Delivery": 3}),
        ("clock overwritten", {"CausalOrder": 5, "Delivery": 9}),
        ("early packet dropped", {"Delivery": 6}),
        ("other senders ignored", {"CausalOrder": 4}),
    ],
)
def test_every_search_finds_equally_short_counterexamples_for_buggy_nodes(bug, shortest, monkeypatch):
    command = node(BUGS[bug])
    assert counterexample_lengths(check(program=command, sends=3)) == shortest
    assert counterexample_lengths(check(program=command, sends=3, merge_states=True)) == shortest
    monkeypatch.setattr(driver, "INITIAL_SEARCH_STATES", 1)
    assert counterexample_lengths(by_histories := check(program=command, sends=3)) == shortest
    assert by_histories.result.engine == "histories"


def test_a_short_counterexample_ends_a_large_search(monkeypatch):
    monkeypatch.setattr(driver, "INITIAL_SEARCH_STATES", 2000)
    result = check(program=node(BUGS["other senders ignored"]), sends=9)
    assert (
        counterexample_lengths(result) == {"CausalOrder": 4} and result.properties["Delivery"].verdict == "incomplete"
    )


@pytest.mark.parametrize(
    ("options", "shortest"),
    [
        ({"channel": "fifo"}, {}),
        ({"channel": "rendezvous"}, {}),
        ({"self": "at-send"}, {}),
        ({"duplicate": 1}, {}),
        ({"lose": 1}, {"Delivery": 3}),
        ({"dests": "multicast"}, {"Delivery": 4}),
        ({"crash": 1, "restart": 1, "property": "CausalOrder"}, {"CausalOrder": 5}),
        ({"self": "network", "property": "TotalOrder"}, {"TotalOrder": 4}),
    ],
    ids=str,
)
def test_vector_clocks_get_the_expected_verdict_under_other_assumptions(options, shortest):
    result = check(program=node(), sends=2, **options)
    assert counterexample_lengths(result) == shortest and result.holds == (not shortest)


def test_a_second_delivery_is_reported_as_an_integrity_violation():
    result = check(program=node(("t == clock[k] + 1", "t <= clock[k] + 1")), sends=1, duplicate=1)
    assert counterexample_lengths(result) == {"Integrity": 4} and ".1 a second time" in result


@pytest.mark.slow
def test_a_run_whose_timer_is_only_stopped_by_the_bound_has_not_ended():
    def acknowledged(final_states):
        return not any(state["unacknowledged"] for state in final_states)

    options = {"program": node(example="resending.py"), "processes": 2, "sends": 1}
    result = check(**options, lose=2, property=acknowledged)
    assert result.holds and "acknowledged was not checked in the runs that do not end within --timers" in result
    assert len(check(**options, property=lambda final_states: not any(final_states[0]["clock"])).trace.steps) == 3


def test_resending_survives_a_loss_and_a_stopped_timer_is_no_violation():
    options = {"program": node(example="resending.py"), "processes": 2, "sends": 1}
    assert check(**options, lose=1, duplicate=1).holds
    stopped = check(**options, lose=2)
    assert stopped.exit_code == 3 and "--timers 1 does not let fire again" in stopped
    assert check(**options, lose=2, timers=2).holds
    assert check(**options, lose=2, search="directed", runs=200).exit_code == 3


def test_a_timer_that_does_nothing_gives_a_lasso():
    command = node(("packets = unacknowledged", "pass"), example="resending.py")
    assert check(program=command, sends=1, lose=1, merge_states=True).exit_code == 13


PIGGYBACK = """
import json, sys
for event in map(json.loads, sys.stdin):
    if event["type"] == "init":
        me, known, answer = event["me"], [], {}
    elif event["type"] == "send":
        known.append([event["message"], event["to"]])
        answer = {"packets": [{"to": to, "body": known} for to in event["to"]]}
    else:
        known += (new := [each for each in event["body"] if each not in known])
        answer = {"delivered": [name for name, to in new if me in to]}
    print(json.dumps(answer), flush=True)
"""


def test_a_packet_may_bring_the_messages_of_its_causal_past():
    Path("all.py").write_text(PIGGYBACK)
    assert check(program=f"{PYTHON} all.py", sends=2, dests="multicast").holds


def test_properties_get_states_and_bodies_as_json():
    def nobody_is_ahead_of_the_sender(states):
        return all(state["clock"][k] <= states[k]["clock"][k] for state in states for k in range(3))

    def small(packet):
        return sum(packet.control["clock"]) < 2

    assert counterexample_lengths(check(program=node(), sends=2, property=[nobody_is_ahead_of_the_sender, small])) == {
        "small": 2
    }
    with pytest.raises(PropertyError, match='answered without "state"'):
        check(program=node(('answer["state"] =', "_ =")), property=nobody_is_ahead_of_the_sender)


MAELSTROM = """
import json, sys
for got in map(json.loads, sys.stdin):
    body = got["body"]
    def send(dest, **body): print(json.dumps({"src": got["dest"], "dest": dest, "body": body}), flush=True)
    if body["type"] == "init":
        others, seen = [n for n in body["node_ids"] if n not in got["dest"]], []
    if body["type"] == "broadcast" and body["message"] not in seen:
        seen.append(body["message"])
        for other in others:
            if other != got["src"]: send(other, type="broadcast", message=body["message"])
    if "msg_id" in body:
        send(got["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], messages=seen)
"""


@pytest.mark.slow
def test_a_flooding_maelstrom_node_is_causal_on_fifo_channels_only():
    Path("flood.py").write_text(MAELSTROM)
    command = f"{node(example='maelstrom.py')} {PYTHON} flood.py".replace(" -S", "")  # -S would shut out the control
    assert counterexample_lengths(check(program=command, sends=2, property="CausalOrder")) == {"CausalOrder": 3}
    assert check(program=command, sends=2, channel="fifo", property=["CausalOrder", "Delivery", "Integrity"]).holds


@pytest.mark.parametrize(
    ("example", "build", "command", "bug"),
    [
        ("node.js", "node --check", "node node.js", ("t <= clock[k]", "true")),
        pytest.param(
            "Node.java", "javac", "java Node", ("body.clock[k] <= clock[k]", "true"), marks=pytest.mark.external
        ),
        pytest.param("node.go", "go build", "./node", ("t > clock[k]", "t < 0"), marks=pytest.mark.external),
    ],
    ids=["javascript", "java", "go"],
)
def test_examples_in_other_languages_hold_and_their_planted_bugs_are_found(example, build, command, bug):
    if not shutil.which(build.split()[0]):
        pytest.skip(f"{build.split()[0]} is not installed")
    for changes, shortest in (((), {}), ((bug,), {"CausalOrder": 4})):
        copy_example(example, *changes)
        subprocess.run([*build.split(), example], check=True)
        result = check(program=command, sends=3, answer_limit=60)
        assert counterexample_lengths(result) == shortest and result.holds == (not shortest)
