"""The exit code is the verdict in every job, and a result is true exactly if that code is 0."""

import runpy
import shutil
from contextlib import nullcontext
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from tests.common.support.java import CAN_RUN_TLC, NO_JAVA

CASES = Path(__file__).parents[1] / "cases" / "verdict"
WRONG = "slips.py:Thrifty"
EARLY_LOG = """process,event,message
a,send,m1
a,send,m2
b,deliver,m2
b,deliver,m1
"""


@pytest.fixture(autouse=True)
def cases(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(CASES, tmp_path / "cases"))


def replay_as_fixed(model):
    precede.check(WRONG, sends=2, trace="run.json")
    return precede.replay("run.json", model=model, expect_fixed=True)


def audit_wrong_log():
    Path("early.csv").write_text(EARLY_LOG)
    return precede.audit("early.csv")


JUDGING_JOBS = {
    "check": lambda: precede.check(WRONG, sends=2),
    "check --search directed": lambda: precede.check(WRONG, search="directed"),
    "check --search random": lambda: precede.check(WRONG, search="random"),
    "check --engine z3": lambda: precede.check("rst", reading="RST-1b", engine="z3", steps=4),
    "check --replica": lambda: precede.check(replica="replicas.py:Register", sends=2),
    "explore": lambda: precede.explore(WRONG, sends=2, out="states"),
    "prove": lambda: precede.prove(WRONG),
    "prove CLAIM": lambda: precede.prove_claims("C-GK-L1", seeds=1),
    "claims": lambda: precede.claims("KS-2a", quick=True),
    "minimal": lambda: precede.minimal(WRONG),
    "ablate": lambda: precede.ablate("labelled.py", sends=2),
    "assumptions": lambda: precede.assumptions(WRONG, sends=2),
    "assumptions --replica": lambda: precede.assumptions(replica="replicas.py:Register", sends=2),
    "study simulate": lambda: precede.simulate(WRONG),
    "study compare": lambda: precede.study_compare([WRONG], processes=3, seeds=1, measured=20),
    "trace replay --expect-fixed": lambda: replay_as_fixed(WRONG),
    "run": lambda: precede.run("null"),
    "audit": audit_wrong_log,
    "tlc": lambda: precede.tlc(WRONG, sends=2),
}


@pytest.mark.slow
@pytest.mark.parametrize("job", JUDGING_JOBS)
def test_no_job_passes_a_wrong_model_or_log(job):
    if job == "tlc" and not CAN_RUN_TLC:
        pytest.skip(NO_JAVA)
    result = JUDGING_JOBS[job]()
    assert result.verdict in ("violated", "refuted")
    assert result.exit_code == 12 and not result


@pytest.mark.slow
def test_a_measurement_is_true_if_it_is_complete_and_meets_no_violation():
    assert precede.simulate("clocks.py", measured=5)
    assert precede.check("clocks.py", sends=2, sizes=True)
    assert precede.simulate("slips.py:Never", measured=5).exit_code == 11
    assert run(["study", "simulate", "slips.py:Never", "--measured", "5"]) == 11


def test_models_that_never_deliver_are_not_compared():
    result = precede.compare("slips.py:Never", "slips.py:Never", sends=2)
    assert (result.verdict, result.exit_code, bool(result)) == ("incomplete", 3, False)


@pytest.mark.slow
def test_the_ablation_of_a_wrong_model_shows_its_counterexample_and_no_table(capsys):
    assert run(["ablate", "labelled.py", "--sends", "2"]) == 12
    text = capsys.readouterr().out
    assert text.startswith("violated: CausalOrder") and "needed for" not in text


@pytest.mark.slow
@pytest.mark.parametrize(("repair", "code"), [("clocks.py", 0), ("slips.py:Never", 11)])
def test_a_repair_must_deliver_what_it_holds_back(repair, code):
    result = replay_as_fixed(repair)
    assert result.exit_code == code and bool(result) == (code == 0)
    assert ("Delivery is violated" in str(result)) == (code == 11)


REPAIRS = """\
from precede.models import Model, Packet, Step

class Stuck(Model):
    direct, load = False, "unicast"
    def start(self, me, processes):
        return []
    def send(self, state, message):
        return Step(state, [Packet(message.sender, d, message, None) for d in message.dests])
    def receive(self, state, packet):
        return Step(state + [packet.message])

class Once(Stuck):
    def internal(self, state):
        return Step(state[1:], delivered=[state[0]]) if state else None

class Twice(Stuck):
    def internal(self, state):
        return Step(state, delivered=[state[0]]) if state else None

class Silent(Stuck):
    def send(self, state, message):
        return None
"""


@pytest.mark.parametrize(("repair", "code"), [("Stuck", 12), ("Once", 0), ("Twice", 12), ("Silent", 3)])
def test_a_replay_and_an_exported_test_judge_a_repair_alike(repair, code):
    Path("repairs.py").write_text(REPAIRS)
    precede.check("repairs.py:Stuck", processes=2, sends=1, trace="run.json")
    model = ["--model", f"repairs.py:{repair}"]
    assert run(["trace", "replay", "run.json", *model, "--expect-fixed"]) == code
    assert run(["trace", "export", "run.json", *model, "-o", "exported.py"]) == 0
    with pytest.raises(AssertionError) if code else nullcontext():
        runpy.run_path("exported.py")["test_run"]()


BLOCKED = """\
from precede.models import Model, Packet, Step

class Blocked(Model):
    load = "broadcast"
    def start(self, me, processes):
        return 0
    def send(self, state, message):
        if message.sender == message.number == 1:
            return Step(state, [Packet(1, d, message, None) for d in message.dests])
    def receive(self, state, packet):
        state += 1  # R1
        return Step(state, delivered=[packet.message])
"""


@pytest.mark.slow
@pytest.mark.parametrize("command", ["ablate", "assumptions"])
def test_an_analysis_of_a_model_whose_senders_block_is_no_success(command, tmp_path, capsys):
    (tmp_path / "blocked.py").write_text(BLOCKED)
    assert run([command, str(tmp_path / "blocked.py"), "--sends", "2"]) == 12
    assert "violated: SendProgress" in capsys.readouterr().out
