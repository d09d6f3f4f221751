"""Tests of bounded model checking (BMC) with Z3.

The encodings must have exactly the runs of the Python models, and find the same violations as explicit-state search.

An encoding is the Z3 formula for an algorithm's runs up to a number of steps. A computation is a run up to the order of
independent steps. A reading, such as KS-6c, is one interpretation of an ambiguous step of a paper;
checker/papers/registry/ lists them.
"""

import pytest
import z3

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.prover.bmc import build_counterexample, execute_steps, load_encoding
from precede.checker.search.explicit.explore import explore
from precede.proofs.bounded import ALGORITHMS, PROPERTIES, search
from precede.proofs.bounded import Bounds as Runs
from precede.proofs.bounded.history import History
from precede.proofs.bounded.search import decode_run
from precede.proofs.bounded.unrolling import Unrolling
from tests.common.support.slow_cases import sweep_except


def build_case(model, readings=(), settings=(), processes=3, sends=3, dests="multicast", channel="unordered"):
    """Return the Python model's calls, the bounds, and the model's Z3 encoding."""
    bounds = Bounds(processes, sends, dests=dests, channel=channel)
    calls = ModelCalls(load_model(model, readings, settings), bounds)
    return calls, bounds, load_encoding(calls)


def run_bmc(calls, bounds, algorithm, steps, names=None):
    """Search up to `steps` steps, and return the finding for each property."""
    names = names or [name for name in PROPERTIES if name != "Minimality" or algorithm.has_facts]
    runs = Runs(bounds.processes, bounds.sends, bounds.dests, bounds.channel)
    return {finding.name: finding for finding in search(algorithm, runs, names, steps)}


def encoded_runs(calls, bounds, algorithm, steps):
    """Yield every run of `steps` steps that satisfies the encoding."""
    runs = Unrolling(algorithm, Runs(bounds.processes, bounds.sends, bounds.dests, bounds.channel))
    history = History(runs)
    for _ in range(steps):
        runs.extend(history.record_step)
    chosen = [bit for taken in runs.steps
              for group in (taken.at, taken.dests, taken.receives, taken.takes_signal, taken.depends_on)
              for bit in group.values()]  # fmt: skip
    while runs.solver.check() == z3.sat:
        model = runs.solver.model()
        yield decode_run(runs, model)
        runs.solver.add(z3.Or([bit != model.eval(bit, model_completion=True) for bit in chosen]))


def computation(run, schedule):
    """Return the events of each process: a run up to the order of independent steps."""
    known = {}
    for event, message in schedule:
        what = (message, event.dests) if isinstance(event, SendEvent) else (message, getattr(event, "place", 0))
        known.setdefault(event.process, []).append((type(event).__name__, what, event.alternative))
    return frozenset((p, tuple(events)) for p, events in known.items())


def model_runs(calls, bounds, steps):
    """Return the computations of all runs of the Python model with `steps` steps."""
    computations = set()

    def explore_from(schedule):
        run = Run(calls, bounds)
        taken = [run.apply(event) for event in schedule]
        if len(schedule) == steps:
            ids = [t.message and t.message[:2] for t in taken]
            computations.add(computation(run, list(zip(schedule, ids, strict=True))))
            return
        for event in run.enabled():
            explore_from((*schedule, event))

    explore_from(())
    return computations


@pytest.mark.parametrize(
    ("model", "readings", "settings", "bounds", "steps"),
    [
        pytest.param("rst", (), (), {"dests": "multicast"}, 3, marks=pytest.mark.slow),
        ("rst", (), (), {"dests": "unicast", "processes": 2, "sends": 4}, 5),
        pytest.param("ks", (), (), {"dests": "broadcast"}, 4, marks=pytest.mark.slow),
        pytest.param("ks", ("KS-6c",), (), {"dests": "multicast"}, 3, marks=pytest.mark.slow),
        pytest.param("jang", (), (), {"dests": "broadcast", "channel": "fifo"}, 4, marks=pytest.mark.slow),
        pytest.param("gk", (), (), {"dests": "unicast", "channel": "fifo"}, 3, marks=pytest.mark.slow),
        pytest.param("gk", ("GK-9b",), (), {"dests": "broadcast"}, 3, marks=pytest.mark.slow),
        pytest.param("sa", (), ("K=1",), {"dests": "broadcast", "channel": "fifo"}, 4, marks=pytest.mark.slow),
        pytest.param(
            "sa", ("SA-4d",), ("K=1",), {"dests": "unicast", "channel": "fifo-delivery"}, 4, marks=pytest.mark.slow
        ),
        pytest.param("sa", ("SA-4b",), ("K=1",), {"dests": "broadcast"}, 4, marks=pytest.mark.slow),
    ],
)
def test_the_encoding_has_each_computation_of_the_model_exactly_once(
    model, readings, settings, bounds, steps, monkeypatch
):
    calls, bounds, algorithm = build_case(model, readings, settings, **bounds)
    monkeypatch.setattr(type(algorithm), "is_symmetric", False)
    ours = []
    for steps_found in encoded_runs(calls, bounds, algorithm, steps):
        schedule, _ = execute_steps(calls, bounds, steps_found)
        again = Run(calls, bounds)
        ids = [taken.message and taken.message[:2] for taken in map(again.apply, schedule)]
        ours.append(computation(again, list(zip(schedule, ids, strict=True))))
    assert len(set(ours)) == len(ours)
    assert set(ours) == model_runs(calls, bounds, steps)


CASES = [
    ("rst", (), (), {"dests": "unicast"}, 6),
    ("rst", ("RST-1b",), (), {}, 6),
    ("rst", ("RST-1c",), (), {"channel": "fifo"}, 6),
    ("rst", ("RST-2b",), (), {}, 6),
    ("rst", ("RST-5b",), (), {"dests": "broadcast"}, 6),
    ("rst", ("RST-6b",), (), {"dests": "unicast"}, 6),
    ("rst", ("GK-19a",), (), {"channel": "fifo-delivery"}, 6),
    ("ks", (), (), {}, 7),
    ("ks", ("KS-2a",), (), {}, 6),
    ("ks", ("KS-10b",), (), {"channel": "fifo"}, 6),
    ("ks", ("KS-6c",), (), {}, 6),
    ("ks", ("KS-32b",), (), {}, 3),
    ("jang", (), (), {"channel": "fifo"}, 6),
    ("jang", ("J-1b",), (), {}, 5),
    ("jang", ("J-2c",), (), {}, 5),
    ("jang", ("J-7b",), (), {}, 5),
    ("jang", ("J-8b",), (), {}, 5),
    ("jang", ("J-9c",), (), {}, 5),
    ("gk", (), (), {"dests": "unicast"}, 5),
    ("gk", (), (), {"dests": "unicast", "channel": "fifo"}, 6),
    ("gk", ("GK-1b",), (), {"dests": "broadcast"}, 6),
    ("gk", ("GK-8c",), (), {"dests": "unicast"}, 5),
    ("sa", ("SA-6b",), ("K=1",), {"dests": "unicast"}, 6),
    ("sa", (), ("K=1",), {"channel": "fifo"}, 6),
    ("sa", ("SA-6c",), ("K=1",), {"dests": "unicast"}, 6),
]
"""Rows of (model, readings, parameter settings, bounds, number of steps)."""
QUICK_CASES = [CASES[0], ("ks", ("KS-32b",), (), {}, 3)]


@pytest.mark.sample(8)
@pytest.mark.parametrize(("model", "readings", "settings", "bounds", "steps"), sweep_except(CASES, QUICK_CASES))
def test_bmc_and_explicit_search_find_equally_short_counterexamples(model, readings, settings, bounds, steps):
    calls, bounds, algorithm = build_case(model, readings, settings, **bounds)
    findings = run_bmc(calls, bounds, algorithm, steps)
    explicit_lengths = {p.name: p.trace_length for p in explore(calls, bounds, tuple(findings)).properties}
    within = {name: length if length and length <= steps else None for name, length in explicit_lengths.items()}
    assert {name: one.steps if one.is_violated else None for name, one in findings.items()} == within
    for one in findings.values():
        if one.is_violated:
            assert len(build_counterexample(calls, bounds, one).schedule) == one.steps


@pytest.mark.slow
def test_uncounted_extra_messages_of_sa_violate_causal_order():
    calls, bounds, algorithm = build_case("sa", ("SA-6b",), ("K=1",), sends=4, dests="unicast")
    witness = build_counterexample(calls, bounds, run_bmc(calls, bounds, algorithm, 7, ["CausalOrder"])["CausalOrder"])
    assert any(isinstance(event, ReceiveEvent) for event in witness.schedule)
    assert "is not delivered there" in witness.explanation


@pytest.mark.parametrize(
    ("model", "broken", "name"),
    [
        ("ks", {"purged": lambda self, messages, L: type(L)(L.has, dict.fromkeys(L.D, False))}, "Minimality"),
        ("rst", {"is_ready": lambda self, *_: True}, "CausalOrder"),
        ("rst", {"is_ready": lambda self, *_: False}, "Delivery"),
        ("jang", {"insert_received": lambda self, CI_m, event: CI_m}, "CausalOrder"),
        ("gk", {"is_ready": lambda self, *_: True}, "CausalOrder"),
    ],
)
def test_replay_detects_a_wrong_encoding(model, broken, name, monkeypatch):
    """Break one method of the encoding. Z3 then finds a violation that the Python model cannot reproduce."""
    calls, bounds, algorithm = build_case(model, channel="fifo" if model == "gk" else "unordered")
    for method, body in broken.items():
        monkeypatch.setattr(type(algorithm), method, body)
    finding = run_bmc(calls, bounds, algorithm, 6, [name])[name]
    assert finding.is_violated
    with pytest.raises(AssertionError, match="Z3"):
        build_counterexample(calls, bounds, finding)


def test_every_encoded_reading_exists_in_the_model():
    for name, algorithm in ALGORITHMS.items():
        readings = type(load_model(name).model).readings()
        for id, letters in algorithm.encoded.items():
            assert set(letters) <= set(readings[id][1].variants), (name, id)


def test_a_timeout_reports_only_the_depth_reached():
    _, _, algorithm = build_case("jang")
    begun = [0]
    (finding,) = search(
        algorithm, Runs(3), ["CausalOrder"], 30, time_limit=0.5, on_depth=lambda depth, _: begun.append(depth)
    )
    assert not finding.is_violated and finding.stopped == "the time limit"
    assert finding.steps in begun[-2:] and finding.steps < 30
