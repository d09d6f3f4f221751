"""Tests of the tasks that gather evidence for the papers' claims with TLC, bounded model checking and minimality
checks: when a task gives a verdict, and when two tasks may share one run."""

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.papers.engine_tasks import BmcTask
from precede.checker.papers.java_tasks import TlcTask
from precede.checker.papers.proof_tasks import MinimalityTask
from precede.checker.papers.tasks import TaskContext
from precede.checker.tlc.cross_check import manifest_runs
from precede.checker.tlc.cross_check.manifest_runs import EntryResult
from precede.checker.tlc.cross_check.result import TlcResult


def test_a_run_of_tlc_that_differs_decides_nothing(monkeypatch):
    """The manifest, tla/manifest.toml, lists TLC runs with their expected counts. A run with other counts is
    incomplete."""
    run = TlcTask("RST").manifest_entry()
    found = TlcResult(
        model="rst", readings={}, bounds=run.bounds, invariants=(), workers=1, version="2.15", verdict="holds",
        stopped=None, violated=None, distinct_states=483, transitions=801, depth=6, queue=0, seconds=1.0,
    )  # fmt: skip
    for differences, verdict in (((), "holds"), (("states: the manifest 484, TLC 483",), "incomplete")):
        outcome = EntryResult(run, found, differences)
        monkeypatch.setattr(manifest_runs, "run_entry", lambda *_, outcome=outcome, **__: outcome)
        result = TlcTask("RST").run(("CausalOrder",), TaskContext())
        assert (result.outcomes["CausalOrder"].verdict, result.stopped) == (
            verdict,
            differences[0] if differences else None,
        )


@pytest.mark.parametrize(("kind", "options"), [(BmcTask, (4, None, None)), (MinimalityTask, (1, None, 0))])
def test_runs_are_shared_only_between_models_with_the_same_settings(kind, options):
    """Tasks with equal keys share a run, so the key must depend on the model's parameters: here K, the threshold of the
    model "sa". `kind` is the class of the task, and `options` are its arguments after the model and the bounds."""

    def key(setting):
        bounds = Bounds(3, 2, dests="unicast")
        return kind(ModelCalls(load_model("sa", settings=[setting]), bounds), bounds, *options).key

    assert len({key("K=4"), key("K=4"), key("K=5")}) == 2
