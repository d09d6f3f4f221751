"""Tests that a check reports when "holds" would be vacuous: a scenario (a script of sends) that no run finishes, a
sender blocked for ever, or a bound on sends that no run reaches.

Also tests two liveness properties. SendProgress says that no sender is blocked for ever. Agreement says that a message
delivered at one destination is eventually delivered at all. A replay reports "there" if the violation is reproduced.
"""

import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest

from precede import check
from precede.checker.core.trace.replay import replay
from precede.checker.search import vacuity_checks
from precede.models import Model, Packet, Signal, Step, parameter

CASES = Path(__file__).parents[1] / "cases"
STEPS, NO_ACKS = CASES / "check/steps.py", f"{CASES}/prove/no_acks.py:M"
SEARCHES = [{"engine": "states"}, {"search": "dfs"}, {"fingerprints": True}]
ENGINES = [{}, {"engine": "histories"}, *SEARCHES]
"""Options of `precede.check` that select each way of searching; the tests call them `how`."""


@dataclass(frozen=True)
class StopAndWait(Model):
    """Sends when the previous message is acknowledged. Process `silent` acknowledges nothing."""

    silent: int = parameter(0, "the process that never acknowledges")
    polls: int = parameter(0, "whether a waiting sender polls")
    direct, load = False, "unicast"
    claims = ("CausalOrder", "Delivery")

    def start(self, me, processes):
        return 0

    def send(self, state, m):
        return None if state else Step(1, tuple(Packet(m.sender, d, m, None) for d in m.dests))

    def receive(self, state, p):
        return Step(state, () if p.to == self.silent else (Signal(p.to, p.sender, "ack"),), (p.message,))

    def signal(self, state, signal):
        return Step(0)

    def internal(self, state):
        return Step(3 - state, name="poll") if state and self.polls else None


class Deaf(StopAndWait):
    """Receives nothing."""

    def receive(self, state, p):
        return None


@pytest.mark.parametrize("how", ENGINES, ids=str)
def test_stop_and_wait_without_acknowledgements_violates_send_progress(how):
    result = check(NO_ACKS, **how)
    assert result.startswith("violated: SendProgress") and result.exit_code == 12 and result.warnings == []
    assert result.trace.violation.explanation.endswith("its first message")
    assert [result.sending[field] for field in ("allowed", "reached", "blocked")] == [4, 3, True]


def test_without_send_progress_a_warning_says_how_many_sends_a_run_has():
    result = check(NO_ACKS, property="CausalOrder")
    assert result.holds and result.splitlines()[2] == "warning: no run reaches 4 sends: the most in any run is 3"


@pytest.mark.parametrize("how", [{}, {"symmetry": True}, {"search": "random", "walks": 20}], ids=str)
def test_a_direct_model_that_stops_sending_is_reported(how):
    assert check(f"{STEPS}:Mute", processes=2, sends=3, **how).properties["SendProgress"].verdict == "violated"


@pytest.mark.parametrize("polls", [0, 1])
def test_a_sender_that_only_waits_for_an_acknowledgement_is_not_blocked(polls):
    result = check(StopAndWait(polls=polls), sends=2, property="SendProgress")
    assert result.holds and result.warnings == [] and result.sending["reached"] == 2


def test_sends_that_the_bound_forbids_cause_no_warning():
    result = check(NO_ACKS, sends_per_process=1, property="SendProgress")
    assert result.holds and result.warnings == [] and result.sending["allowed"] == 3


@pytest.mark.every_change
@pytest.mark.parametrize("how", SEARCHES, ids=str)
@pytest.mark.parametrize("cause", [{"set": "silent=3"}, {"lose": 1}, {"crash": 1}], ids=str)
def test_send_progress_is_violated_when_an_acknowledgement_never_comes(cause, how):
    result = check(f"{__file__}:StopAndWait", sends=2, property="SendProgress", **cause, **how)
    assert result.exit_code == 12 and (len(result.trace.steps) == 2 or how == {"search": "dfs"})
    assert replay(result.trace, f"{__file__}:StopAndWait").violation == "there"


@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_a_sender_that_polls_for_ever_is_blocked(search):
    model, asked = f"{__file__}:StopAndWait", {"set": {"silent": 3, "polls": 1}, "sends": 2, "search": search}
    trace = check(model, property="SendProgress", **asked).trace
    assert len(trace.steps) - trace.loop == 2 and replay(trace, model).violation == "there"
    assert check(model, **asked).sending["blocked"] is True


def test_a_rendezvous_that_no_receiver_accepts_blocks_the_sender():
    result = check(Deaf, channel="rendezvous", sends=1)
    assert (result.sending["blocked"], result.sending["reached"]) == (True, 0)
    assert check(Deaf, channel="rendezvous", property="SendProgress").properties["SendProgress"].trace_length == 0


def test_a_shrunk_counterexample_still_allows_the_refused_send():
    trace = check(NO_ACKS, property="SendProgress", search="directed", runs=50).trace
    assert (len(trace.steps), trace.bounds.sends, replay(trace, NO_ACKS).violation) == (2, 2, "there")


def test_a_search_for_blocked_senders_that_is_cut_short_says_so(monkeypatch):
    monkeypatch.setattr(vacuity_checks, "MAX_STATES", 5)
    assert check(StopAndWait, sends=3, engine="histories").properties["SendProgress"].verdict == "holds"
    result = check(StopAndWait, sends=3, fingerprints=True)  # its states need not fit into memory
    assert result.properties["SendProgress"].verdict == "incomplete" and result.exit_code == 3
    assert result.splitlines()[1].startswith("incomplete: the limit of 5 states")


@pytest.mark.parametrize("how", ENGINES, ids=str)
def test_a_scenario_with_a_refused_send_is_incomplete(how):
    result = check(f"{STEPS}:Mute", scenario=CASES / "check/triangle.txt", property=["CausalOrder", "Delivery"], **how)
    assert result.exit_code == 3 and {p.verdict for p in result.properties.values()} == {"incomplete"}
    assert result.splitlines()[1].startswith("incomplete: no run finishes the scenario: m2 is never sent")
    assert (result.sending["blocked"], result.sending["reached"]) == (True, 1)


def test_a_scenario_with_an_impossible_order_of_arrival_is_incomplete(tmp_path):
    result = check("mattern-fuenfrocken", scenario=CASES / "check/triangle_arrive.txt", property="Delivery")
    assert result.verdict == "incomplete" and "m3 is never sent" in result
    overtaking = tmp_path / "overtaking.txt"
    overtaking.write_text("processes 2\na: 1 -> 2\nb: 1 -> 2\narrive at 2: b, a\n")
    assert "a is never delivered at 2" in check("mattern-fuenfrocken", scenario=overtaking, property="Delivery")
    for polls in (0, 1):  # the script holds the packet back, so the algorithm is not to blame
        result = check(StopAndWait(polls=polls), scenario=overtaking, property=["Delivery", "SendProgress"])
        assert result.verdict == "incomplete" and result.sending["blocked"] is False


def test_a_scenario_holds_if_only_some_runs_finish_it():
    assert check("rst", scenario=CASES / "check/triangle_arrive.txt", lose=1, property="CausalOrder").holds


@pytest.mark.every_change
@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_agreement_is_violated_on_a_fair_cycle(search):
    model = f"{STEPS}:Retries"
    result = check(model, sends=1, property="Agreement", search=search)
    assert (result.exit_code, result.trace.loop, len(result.trace.steps)) == (12, 3, 4)
    assert "process 3 never delivers 1.1, which process 2 has delivered" in result
    assert replay(result.trace, model).violation == "there"


def test_a_cycle_on_which_nobody_delivers_keeps_agreement():
    result = check(f"{STEPS}:Retries", sends=1, dests="unicast", property=["Agreement", "Delivery"])
    assert [p.verdict for p in result.properties.values()] == ["holds", "violated"]


def test_fingerprints_leave_agreement_open_where_there_are_cycles():
    assert check(f"{STEPS}:Retries", sends=1, property="Agreement", fingerprints=True).verdict == "incomplete"


def test_the_verdict_says_when_causal_order_was_not_checked():
    verdict = check("null", sends=2, property="Delivery").splitlines()[1]
    assert verdict.endswith("; CausalOrder and Integrity were not checked")
    assert "not checked" not in check("rst", sends=2)


@pytest.mark.external
def test_explore_gives_the_same_verdict_also_when_it_resumes(tmp_path):
    pytest.importorskip("pyspark")
    model, scenario = f"{STEPS}:Mute", CASES / "check/triangle.txt"
    command = [sys.executable, "-m", "precede", "explore", model, "--scenario", scenario, "--out", tmp_path / "out"]
    for _ in range(2):
        done = subprocess.run([*command, "--master", "local[1]"], capture_output=True, text=True, check=False)
        assert done.returncode == 12
        assert done.stdout.splitlines()[0] == check(model, scenario=scenario).splitlines()[0]
