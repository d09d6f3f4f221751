"""Tests of trace validation: TLC checks that the specification allows a given run, or names the first wrong step.

That step's number is the result's `refused`. 3.1 is the first message of process 3. Ids such as RST-1b select faulty
readings: interpretations of a paper's ambiguous steps.
"""

from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.tla_specs import SPEC_MODULES
from precede.checker.search.explicit.explore import explore
from precede.checker.tlc.cross_check.trace_validation import validate_trace
from precede.models.ks import KS
from tests.common.fixtures.schedules import random_schedule
from tests.common.support.sampling import SEED
from tests.common.support.tla_runs import calls_of, needs_java

pytestmark = needs_java
THREE_SENDS = Bounds(processes=3, sends=3)
TRIANGLE = (
    SendEvent(1, frozenset({2, 3})),
    ReceiveEvent(3, (1, 1)),
    SendEvent(3, frozenset({2})),
    ReceiveEvent(2, (1, 1)),
    ReceiveEvent(2, (3, 1)),
)


@dataclass(frozen=True)
class ForgetsToPurge(KS):
    """KS with a bug: a send does not remove its destinations from the older log entries."""

    def send(self, state, message):
        step = KS.send(self, state, message)
        before = dict(state.LOG)
        log = frozenset((mt, D | before.get(mt, D)) for mt, D in step.state.LOG)
        return step._replace(state=step.state._replace(LOG=log))


@pytest.mark.external
def test_a_run_of_the_model_is_one_of_the_specification():
    found = validate_trace(calls_of("ks", "", THREE_SENDS), THREE_SENDS, TRIANGLE)
    assert (found.refused, found.exit_code, found.steps) == (None, 0, 5)
    assert found.explanation == "the specification allows the run: all 5 steps"


@pytest.mark.sample(5, always=("centralised",))
@pytest.mark.external
@pytest.mark.parametrize("model", SPEC_MODULES)
def test_a_random_run_of_a_model_is_one_of_its_specification(model):
    """Models that accept every packet on arrival get FIFO channels: a specification cannot tell equal packets apart.

    The case `centralised` also covers a specification that has a variable named `taken`.
    """
    loaded = load_model(model)
    channel = loaded.model.channel if loaded.model.direct or loaded.model.channel == "rendezvous" else "fifo"
    bounds = Bounds(3, 4, dests=loaded.model.load, channel=channel)
    calls = ModelCalls(loaded, bounds)
    schedule = random_schedule(Run(calls, bounds), 14, seed=3 + SEED)
    found = validate_trace(calls, bounds, schedule)
    assert (found.exit_code, found.steps) == (0, len(schedule)), found.explanation


@pytest.mark.external
def test_a_run_of_many_sends_of_one_process_is_followed_to_its_end():
    """Each message nests all earlier ones in its causal past. Written out without sharing, the last would hold 2^24."""
    bounds = Bounds(3, 25)
    sends = [SendEvent(1, frozenset({2, 3}))] * 24
    run_ = (*sends, ReceiveEvent(2, (1, 1)), SendEvent(2, frozenset({3})), ReceiveEvent(3, (1, 1)))
    found = validate_trace(calls_of("rst", "", bounds), bounds, run_, time_limit=100)
    assert found.explanation == "the specification allows the run: all 27 steps"


@pytest.mark.external
def test_a_wrong_edit_of_the_model_is_noticed_at_the_step_that_shows_it():
    calls = ModelCalls(replace(load_model("ks"), model=ForgetsToPurge()), THREE_SENDS)
    found = validate_trace(calls, THREE_SENDS, TRIANGLE)
    assert (found.refused, found.exit_code) == (3, 1)
    assert found.explanation.startswith("the specification does not allow step 3 (send 3.1 to 2): LOG[3] has ")


@pytest.mark.external
def test_a_shortest_counterexample_is_one_of_the_specification(tmp_path, capsys):
    calls = calls_of("rst", "RST-2b", THREE_SENDS)
    (broken,) = explore(calls, THREE_SENDS, ("CausalOrder",)).properties
    assert validate_trace(calls, THREE_SENDS, broken.witness.schedule).refused is None


@pytest.mark.slow
def test_the_command_validates_a_trace_and_refuses_one_of_another_model(tmp_path, capsys):
    trace = str(tmp_path / "x.json")
    assert run(["check", "rst", "--sends", "2", "--reading", "RST-1b", "--trace", trace]) == 12
    capsys.readouterr()
    assert run(["trace", "validate", trace]) == 0
    assert capsys.readouterr().out == "the specification allows the run: all 4 steps\n"
    text = (tmp_path / "x.json").read_text()
    (tmp_path / "y.json").write_text(text.replace('"RST-1": "b"', '"RST-1": "a"'))
    assert run(["trace", "validate", str(tmp_path / "y.json")]) == 2
    assert "is not a run of the current model" in capsys.readouterr().err


def test_validating_an_empty_run_is_incomplete():
    found = validate_trace(calls_of("ks", "", THREE_SENDS), THREE_SENDS, ())
    assert (found.exit_code, found.refused) == (3, None)
    assert found.explanation.startswith("incomplete: the run has no steps")


def test_a_model_without_a_specification_is_refused(tmp_path, capsys):
    trace = str(tmp_path / "x.json")
    assert run(["check", "mostefaoui-raynal", "--sends", "2", "--channel", "unordered", "--trace", trace]) == 12
    capsys.readouterr()
    assert run(["trace", "validate", trace]) == 2
    assert "mostefaoui-raynal has no TLA+ specification" in capsys.readouterr().err


@pytest.mark.external
def test_tlc_gets_the_parameters_of_a_released_trace(capsys):
    """The run needs K=3: with the specification's default, TLC would not allow its extra messages."""
    assert run(["trace", "validate", str(Path(__file__).parents[1] / "released/0.7-39dc329b/sa-trace.json")]) == 0
    assert capsys.readouterr().out.startswith("the specification allows the run")
