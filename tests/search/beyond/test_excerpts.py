"""A run that is too long for a whole trace is stored, replayed, exported and drawn as an excerpt."""

import runpy
import shutil
from pathlib import Path

import pytest

from precede import read_trace, replay
from precede.checker import cli
from precede.checker.core.trace.plan import describe_plan

TESTS = Path(__file__).parents[2]
REPAIRS = """
from limits import Buffered, Step
class Twice(Buffered):
    def receive(self, state, packet):
        return Step(state, delivered=2 * super().receive(state, packet).delivered)
class Silent(Buffered):
    def send(self, state, message):
        return None if message.number > 900 else super().send(state, message)
"""


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch, own_imports):
    shutil.copy(TESTS / "cases/search/limits.py", tmp_path)
    shutil.copy(TESTS / "released/excerpt-trace.json", tmp_path / "run.json")
    (tmp_path / "repairs.py").write_text(REPAIRS)
    monkeypatch.chdir(tmp_path)


def test_a_stored_excerpt_has_its_plan_and_replays():
    trace = read_trace("run.json")
    assert (len(trace.steps), trace.count_steps(), trace.count_sends()) == (13, 2012, 1006)
    assert next(describe_plan(trace.plan)) == "1,006 times: 2 sends to 1; the first packet from 2 to 1 is withheld"
    assert replay(trace, model="limits.py:Thousand").verdict == "agree"
    assert replay(trace, model="limits.py:Buffered").verdict == "disagree"


@pytest.mark.parametrize(
    ("model", "code"),
    [("limits.py:Thousand", 12), ("limits.py:Buffered", 0), ("repairs.py:Twice", 12), ("repairs.py:Silent", 3)],
)
def test_a_repair_is_judged_on_the_plan(model, code):
    assert cli.run(["trace", "replay", "run.json", "--model", model, "--expect-fixed"]) == code


def test_the_exported_test_fails_until_the_model_is_repaired():
    for name in ("Thousand", "Buffered"):
        assert cli.run(["trace", "export", "run.json", "--to=python", f"--model=limits.py:{name}", f"-o{name}.py"]) == 0
    runpy.run_path("Buffered.py", run_name="__main__")
    with pytest.raises(AssertionError, match="Delivery is violated"):
        runpy.run_path("Thousand.py", run_name="__main__")


@pytest.mark.parametrize("format", ["itf", "shiviz", "mermaid", "dot", "svg", "tla"])
def test_an_export_has_the_last_message(format):
    assert cli.run(["trace", "export", "run.json", "--to", format, "-o", f"Run.{format}"]) == 0
    assert "1006" in Path(f"Run.{format}").read_text("utf-8")


def test_the_page_shows_the_plan():
    assert cli.run(["trace", "html", "run.json", "-o", "run.html"]) == 0
    assert "1,006 times: 2 sends to 1" in Path("run.html").read_text("utf-8")


def test_a_job_that_needs_every_step_says_so(capsys):
    assert cli.run(["trace", "shrink", "run.json", "--model=limits.py:Thousand", "-o", "small.json"]) == 2
    assert "an excerpt of a run of 2,012 steps" in capsys.readouterr().err
