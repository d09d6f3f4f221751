"""Tests that the prover reports an exception only of a call that some run makes.

The models assert what their channel promises: that a packet is not offered before an older one that could be received.
"""

from pathlib import Path

import pytest

from precede import prove
from precede.checker.cli import run
from precede.checker.core.problem_options import build_problem
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.replay import replay
from precede.checker.prover.invariants.strategies import choose_strategies
from precede.checker.support.errors import ModelError
from tests.common.support.samples import sample_model

FILE = Path(__file__).parent.parent / "cases" / "prove" / "fifo_order.py"
IN_ORDER = f"{FILE}:InOrder"


def sample(model, **options):
    """Take the random runs of the last strategy for a model."""
    *_, strategy = choose_strategies(build_problem(model, **options), (), lambda text: None, lambda: False)
    return strategy.sample_runs()


@pytest.mark.slow
@pytest.mark.parametrize(("name", "properties"), [("InOrder", ()), ("NotDirect", ()), ("NeverWaits", ["Delivery"])])
def test_sampled_runs_ignore_a_packet_that_the_channel_holds_back(name, properties):
    samples = sample(f"{FILE}:{name}", properties=properties)
    assert samples.calls > 100 and not samples.violations


@pytest.mark.parametrize("channel", ["fifo", "unordered"])
def test_sampled_runs_report_a_call_that_the_channel_allows(channel):
    with pytest.raises(ModelError, match="the channel is FIFO"):
        sample(IN_ORDER, channel=channel)


@pytest.mark.parametrize("name", ["InOrder", pytest.param("NeverWaits", marks=pytest.mark.slow)])
def test_long_runs_offer_only_what_the_channel_allows(name):
    found = sample_model(f"{FILE}:{name}", effort=0.2)
    assert not found.has_failed and max(taken.backlog for taken in found.taken) > 10


@pytest.mark.slow
def test_a_model_that_asserts_fifo_order_is_proved():
    """The induction assumes the order of the channel for an assertion, too."""
    assert prove(IN_ORDER, sends=2, seeds=1).verdict == "proved"


@pytest.mark.slow
def test_an_error_in_a_sampled_run_comes_with_the_run():
    with pytest.raises(ModelError) as raised:
        sample(IN_ORDER, channel="unordered")
    assert (
        replay(raised.value.trace, IN_ORDER).same
        and "the model fails in step" in raised.value.trace.violation.explanation
    )


def test_a_real_error_is_shown_with_its_run(capsys, tmp_path):
    """This model numbers its messages for all receivers together. With three processes, one of them sees a gap."""
    model, file = f"{FILE.parent.parent}/check/fifo_assert.py:InOrder", tmp_path / "trace.json"
    assert run(["prove", model, "--trace", str(file)]) == 75
    assert "the model fails in step 3" in capsys.readouterr().out
    sends = [step.event for step in read_trace(file).steps]
    assert sends[0].process == sends[1].process and sends[0].dests != sends[1].dests
