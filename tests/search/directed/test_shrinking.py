"""Tests of counterexample shrinking: the smaller run still violates the property and is locally or provably minimal.

A size is a tuple (processes, sends, steps, destinations). 2.1 is the first message of process 2. Ids such as C-J-B1
name the stored counterexamples in proofs/refutations. A replay reports "there" if the violation is reproduced.
"""

from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import select_properties
from precede.checker.core.result import Counterexample, FaultEvent, InternalEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.trace import Trace, read_trace, record_trace, write_trace
from precede.checker.core.trace.file import serialize_trace
from precede.checker.core.trace.replay import load_trace_model, replay
from precede.checker.prover.refutations import replays_violation
from precede.checker.search.directed.intents import ViolatingRun, build_script, replay_script
from precede.checker.search.directed.minimization import ShrinkResult, record_found_run, shrink_trace
from precede.checker.search.directed.reductions import remove_messages, remove_process
from precede.checker.search.directed.search import GuidedSearch
from precede.checker.search.directed.shrinking import Shrinker
from tests.common.fixtures import toy_models as toys
from tests.common.fixtures.toy_models import send, trace_of
from tests.common.support.samples import take_runs

REFUTATION_FILES = sorted((Path(__file__).parents[3] / "proofs" / "refutations").glob("*.json"))


def run_shrinker(trace: Trace, explore_seconds: float | None = None, model: str | None = None) -> ShrinkResult:
    loaded = load_trace_model(trace, model)
    assert trace.violation is not None
    (item,) = select_properties([trace.violation.property], loaded.model, trace.model)
    return shrink_trace(loaded, trace, item, explore_seconds=explore_seconds)


@cache
def find_violation(model: str, reading: str, property: str, processes: int, sends: int, seed: int = 0) -> Trace:
    """The first violating run of a directed search, not made smaller."""
    loaded = load_model(model, [reading])
    bounds = Bounds(processes, sends, dests=loaded.model.load, channel=loaded.model.channel)
    found = take_runs(GuidedSearch(loaded, bounds, (property,), seed), 5000).found[property]
    run = follow_schedule(loaded, bounds, found.schedule, property)
    return record_found_run(loaded, run, property, "test")


def follow_schedule(loaded, bounds, schedule, property):
    """Convert a schedule to the shrinker's script and replay it, asserting that this gives the same events."""
    calls = ModelCalls(loaded, bounds)
    run = replay_script(Run(calls, bounds), build_script(Run(calls, bounds), schedule), property)
    assert run is not None and run.schedule == schedule[: len(run.schedule)], "intents mean the events they are made of"
    assert run.schedule == schedule or property == "Delivery", "a search may notice late that nothing moves any more"
    return run


@pytest.mark.slow
@pytest.mark.parametrize("file", REFUTATION_FILES, ids=lambda file: file.stem)
def test_shrinking_keeps_the_violation_never_grows_and_is_idempotent(file: Path) -> None:
    trace = read_trace(file)
    small = run_shrinker(trace)
    assert replays_violation(small.trace)
    assert all(after <= before for before, after in zip(small.before, small.after, strict=True))
    assert serialize_trace(run_shrinker(small.trace).trace) == serialize_trace(small.trace), (
        "nothing more goes the second time"
    )


@pytest.mark.parametrize(
    ("name", "after"),
    [
        ("C-J-B1", (2, 2, 2, 2)),
        ("C-GK-L1", (2, 1, 2, 1)),
        ("C-B-1-BSS-5c", (2, 2, 3, 2)),
        ("KS-23senda", (3, 2, 4, 3)),
        ("SA-3a", (4, 6, 9, 12)),
    ],
)
def test_unneeded_processes_and_destinations_are_removed(name: str, after: tuple[int, ...]) -> None:
    (file,) = [file for file in REFUTATION_FILES if file.stem == name]
    assert run_shrinker(read_trace(file)).after == after


@pytest.mark.slow("1-ks-KS-2a-Minimality-after4", "2-ks-KS-2a-Minimality-after4")
@pytest.mark.parametrize(
    ("model", "reading", "property", "after"),
    [
        ("rst", "RST-1b", "CausalOrder", {(3, 2, 4, 3)}),
        ("ses", "SES-1b", "CausalOrder", {(3, 2, 4, 3)}),
        ("bss", "BSS-5b", "CausalOrder", {(3, 2, 4, 4)}),
        ("ks", "KS-32b", "Delivery", {(2, 1, 1, 1)}),
        ("ks", "KS-2a", "Minimality", {(3, 4, 6, 4)}),
        ("ks", "KS-6c", "CausalOrder", {(3, 2, 3, 3), (3, 2, 4, 4)}),
    ],
)
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_a_long_run_of_five_processes_becomes_a_short_one(
    model: str, reading: str, property: str, after: set[tuple[int, ...]], seed: int
) -> None:
    small = run_shrinker(find_violation(model, reading, property, 5, 6, seed))
    assert small.after in after and small.verdict == "locally minimal"
    assert replay(small.trace).violation == "there"


@pytest.mark.parametrize(
    ("model", "reading", "property", "seed", "local", "after"),
    [
        ("rst", "RST-1b", "CausalOrder", 1, (3, 2, 4, 3), (3, 2, 4, 3)),
        ("ks", "KS-6c", "CausalOrder", 7, (3, 2, 4, 4), (3, 2, 3, 3)),
        pytest.param("ks", "KS-2a", "Minimality", 5, (3, 4, 8, 4), (3, 3, 5, 5), marks=pytest.mark.slow),
    ],
)
def test_exploration_proves_minimality_or_improves_on_local_shrinking(
    model: str, reading: str, property: str, seed: int, local: tuple[int, ...], after: tuple[int, ...]
) -> None:
    trace = find_violation(model, reading, property, 5, 6, seed)
    assert run_shrinker(trace).after == local
    small = run_shrinker(trace, explore_seconds=60)
    assert (small.verdict, small.after) == ("proved smallest", after)
    assert all(answer.holds for answer in small.results.values())


USER_PROPERTY = """
def fine(process, past):
    return len(past.sent) < 3 and not (process == 2 and any(s.message.sender == 2 for s in past.sent))
"""


def user_property_trace(folder: Path) -> Trace:
    """Process 1 sends three messages, which is one way to violate the user's property."""
    (folder / "own.py").write_text(USER_PROPERTY)
    loaded, bounds = load_model("rst"), Bounds(2, 4)
    witness = Counterexample((send(1, 2),) * 3, "too many")
    calls = ModelCalls(loaded, bounds)
    return record_trace(calls, bounds, witness.schedule, property=f"{folder / 'own.py'}:fine", witness=witness)


def test_a_smaller_run_of_another_kind_is_found_by_exploration(tmp_path: Path) -> None:
    trace = user_property_trace(tmp_path)
    assert run_shrinker(trace).after == (2, 3, 3, 3)
    small = run_shrinker(trace, explore_seconds=60)
    assert (small.verdict, small.after) == ("proved smallest", (2, 1, 1, 1))
    assert [step.label for step in small.trace.steps] == ["send 2.1 to 1"]


def test_a_smallest_run_of_fewer_processes_may_be_longer_and_says_so(tmp_path: Path) -> None:
    """Process 3 violates the property with a send; without it, a message has to be delivered."""
    own = tmp_path / "own.py"
    own.write_text("def fine(process, past):\n    return not past.delivered and not (process == 3 and past.sent)\n")
    calls, events = ModelCalls(load_model("rst"), Bounds(3, 1)), (send(3, 1),)
    trace = record_trace(calls, calls.bounds, events, property=f"{own}:fine", witness=Counterexample(events, "sent"))
    small = run_shrinker(trace, explore_seconds=60)
    assert (small.verdict, small.before, small.after) == ("proved smallest", (3, 1, 1, 1), (2, 1, 2, 1))
    report = "\n".join(small.lines())
    assert "gone: 1 process (" in report and "it has 1 step more than the run that was given" in report
    assert report.endswith("the fewest processes count first, then the fewest sends, then the fewest steps")


def receive(process: int, message: MessageId | None, sender: int | None = None, place: int = 0) -> ReceiveEvent:
    return ReceiveEvent(process, message, 0, sender if sender is not None else (message or (0,))[0], place)


def shrink_toy_trace(trace: Trace) -> ShrinkResult:
    return run_shrinker(trace, model=trace.model)


def test_a_run_that_goes_on_for_ever_keeps_its_loop() -> None:
    """An infinite counterexample with a circulating token loses its needless process and send, but keeps its cycle."""
    turn = [(InternalEvent(p), receive(p % 3 + 1, None, p, 2 if p == 1 else 0)) for p in (1, 2, 3, 1)]
    events = [send(1, 2), send(1, 2, 3), *[event for pair in turn for event in pair]]
    witness = Counterexample(tuple(events), "", 2, (1, 1), None, 4)
    small = shrink_toy_trace(trace_of(toys.Deaf(), *events, property="Delivery", witness=witness))
    assert small.after[:2] == (2, 1)
    assert replay(small.trace, small.trace.model).violation == "there"
    assert small.trace.loop is not None and len(small.trace.steps) - small.trace.loop == 4


def test_a_double_delivery_shrinks_to_one_message_and_one_fault() -> None:
    events = (
        send(2, 3), send(1, 2, 3), FaultEvent("duplicate", 2, 1, 0), FaultEvent("lose", 3, 2, 0),
        receive(2, (1, 1)), receive(2, (1, 1)),
    )  # fmt: skip
    witness = Counterexample(events, "")
    trace = trace_of(toys.Anywhere(), *events, property="Integrity", witness=witness, duplicates=2, losses=1)
    small = shrink_toy_trace(trace)
    assert small.after == (2, 1, 4, 1)
    assert (small.trace.bounds.duplicates, small.trace.bounds.losses) == (1, 0)


def test_irrelevant_signals_are_removed_and_later_packets_reindexed() -> None:
    """P3 delivers P2's second message before P1's first. P2's first message and its acknowledgement are irrelevant."""
    events = (
        send(2, 1), receive(1, (2, 1)), receive(2, None, 1), send(1, 2, 3), receive(2, (1, 1)), send(2, 3),
        receive(3, (2, 2)),
    )  # fmt: skip
    trace = trace_of(toys.Ack(), *events, property="CausalOrder", witness=Counterexample(events, ""))
    small = shrink_toy_trace(trace)
    assert [step.label for step in small.trace.steps] == [
        "send 1.1 to 2,3", "receive 1.1 at 2", "send 2.1 to 3", "receive 2.1 at 3",
    ]  # fmt: skip


def test_semantic_dependencies_survive_the_removal_of_earlier_events() -> None:
    """In the model `gk` an event names its dependency by number, which changes when an earlier event is removed."""
    (file,) = [file for file in REFUTATION_FILES if file.stem == "C-GK-T1-unordered"]
    trace = read_trace(file)
    bounds = replace(trace.bounds, sends=8)
    extra = (send(1, 2), ReceiveEvent(2, (1, 1)))
    run = [*extra, *(renumber_event(event) for event in trace.schedule)]
    witness = Counterexample(tuple(run), "")
    longer = record_trace(
        ModelCalls(load_trace_model(trace), bounds), bounds, tuple(run), property="CausalOrder", witness=witness
    )
    assert run_shrinker(longer).after == run_shrinker(trace).after


def renumber_event(event):
    """Return the event as it is numbered after an extra initial message from P1 to P2."""
    if isinstance(event, ReceiveEvent) and event.message is not None and event.message[0] == 1:
        event = event._replace(message=(1, event.message[1] + 1))
    later = event.alternative + (event.process in (1, 2) if event.alternative else 0)
    return event._replace(alternative=later)


def test_a_run_without_the_violation_is_refused(tmp_path, capsys) -> None:
    trace = find_violation("rst", "RST-1b", "CausalOrder", 5, 6)
    file = tmp_path / "x.json"
    write_trace(replace(trace, violation=replace(trace.violation, property="Integrity")), file)
    assert run(["trace", "shrink", str(file), "-o", str(tmp_path / "y.json")]) == 151
    assert capsys.readouterr().err == "precede: Integrity is not violated in this run\n"
    write_trace(replace(trace, violation=None), file)
    assert run(["trace", "shrink", str(file), "-o", str(tmp_path / "y.json")]) == 2
    assert not (tmp_path / "y.json").exists()
    named = ["--property", "CausalOrder", "--local"]
    assert run(["trace", "shrink", str(file), "-o", str(tmp_path / "y.json"), *named]) == 0


def test_a_property_that_only_the_file_names_is_not_loaded(tmp_path, capsys) -> None:
    trace, file, out = user_property_trace(tmp_path), str(tmp_path / "x.json"), str(tmp_path / "y.json")
    write_trace(trace, file)
    assert run(["trace", "shrink", file, "-o", out, "--local"]) == 2
    assert "give --property path/to/file.py:function" in capsys.readouterr().err
    assert run(["trace", "shrink", file, "-o", out, "--local", "--property", f"{tmp_path / 'own.py'}:fine"]) == 0
    assert "left: 2 processes, 3 sends, 3 steps, 3 destinations; gone: nothing" in capsys.readouterr().out


def test_a_time_limit_returns_the_smallest_run_so_far(tmp_path, capsys) -> None:
    file, out = str(tmp_path / "x.json"), tmp_path / "y.json"
    write_trace(find_violation("rst", "RST-1b", "CausalOrder", 5, 6), file)
    assert run(["trace", "shrink", file, "-o", str(out), "--time-limit", "0.000001"]) == 3
    assert "stopped early: the time limit" in capsys.readouterr().out
    assert replay(read_trace(out)).violation == "there"


def test_removing_any_one_of_similar_messages_is_replayed_only_once(monkeypatch) -> None:
    loaded, bounds = load_model("bss"), Bounds(2, 3, dests="broadcast")
    schedule = (*[SendEvent(1, frozenset({2}))] * 3, *(ReceiveEvent(2, (1, number)) for number in (1, 2, 3)))
    script = build_script(Run(ModelCalls(loaded, bounds), bounds), schedule)
    shrinker, replayed = Shrinker(loaded, "Delivery", reductions=(remove_messages,)), []
    monkeypatch.setattr(shrinker, "_replay_script", lambda bounds, script, lasso: replayed.append(len(script)))
    shrinker.shrink(ViolatingRun(schedule, script, bounds))
    assert replayed == [2, 4, 6]  # without two messages, without one, and with the processes renumbered


@pytest.mark.parametrize(("size", "tried"), [(None, 3), (3, 0)])
def test_no_work_is_spent_on_fewer_processes_than_a_models_size(size, tried) -> None:
    loaded, bounds = replace(load_model("bss"), size=size), Bounds(3, 1, dests="broadcast")
    schedule = (SendEvent(1, frozenset({2, 3})),)
    script = build_script(Run(ModelCalls(loaded, bounds), bounds), schedule)
    shrinker = Shrinker(loaded, "CausalOrder", reductions=(remove_process,))
    shrinker.shrink(ViolatingRun(schedule, script, bounds))
    assert shrinker.tried == tried
