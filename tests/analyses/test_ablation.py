"""Tests of `precede ablate`, which removes one labelled step of a model at a time and checks what then fails.

The first tests cover the rewriting of source code; the others, the results for built-in and user models. A label is a
comment such as `# s1` that names a step of the paper; pseudocode.md lists the steps of the built-in models rst, ks
and jang. A wait is a condition that delays a delivery. `needed_for` says what breaks without the step: it is empty if
nothing breaks, and None if that is unknown.
"""

import json
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from precede.checker.analyses.ablation import Ablation, AblationResult, default_properties
from precede.checker.analyses.ablation_report import AblationReport, describe_purpose
from precede.checker.analyses.joint_ablation import add_joint_purposes
from precede.checker.analyses.step_removal import find_labelled_steps, remove_step
from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.loading import load_model
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.replay import replay
from precede.checker.support import formats


def load_without_step(source: str, label: str = "s1") -> tuple[Any, tuple[str, ...]]:
    """Return the function `f` of `source` without the step `label`, and notes on statements that had to stay."""
    step = next(s for s in find_labelled_steps(source, "module.py", set()) if s.label == label)
    found = remove_step(source, "module.py", step)
    names: dict[str, Any] = {}
    exec(found.code, names)
    return names["f"], found.obstacles


@pytest.mark.parametrize(
    ("body", "answer"),
    [
        ("x = x + 1  # s1\n    return x", 5),
        ("x += 1  # s1\n    return x", 5),
        ("y = 7\n    x, y = y, x  # s1\n    return x, y", (5, 7)),
        ("x, y = x + 1, x  # s1\n    return x, y", (5, 5)),
        ("y = [1]\n    y[0] = x  # s1\n    return y", [1]),
        ("y = [1]\n    y.append(x)  # s1\n    return y", [1]),
        ("if x > 3:  # s1\n        return None\n    return x", 5),
        ("if x > 3: return ()  # s1\n    return x", 5),
        ("if (y := x) > 3:\n        return None  # s1\n    return y", 5),
        ("if x > 3:\n        x = 0\n        return None  # s1\n    return x", 0),
        ("if x < 3:  # s1\n        x = 0\n    return x", 0),
        ("if x < 3:  # s1\n        return True\n    return x", 5),
        ("for y in range(x):  # s1\n        x = x + y\n    return x", 5),
        ("if x:\n        x = x + 1  # s1\n    else:\n        x = x + 2  # s1\n    return x", 5),
    ],
)
def test_a_removed_statement_has_no_effect(body: str, answer: Any) -> None:
    """`body` is the body of a function f(x), and `answer` is the value of f(5) without the statements labelled s1."""
    f, obstacles = load_without_step(f"def f(x):\n    {body}\n")
    assert (f(5), obstacles) == (answer, ())


WAIT_VARIANTS = {
    "early return": "if late: return None  # s1\n    return step",
    "no alternatives": "if late:  # s1\n        return ()\n    return step",
    "else": "if late:  # s1\n        return None\n    else:\n        x = 0\n    return step",
    "else, positively": "if not late:  # s1\n        x = 0\n        return step\n    else:\n        return None",
    "positively": "if not late:  # s1\n        return step\n    return None",
    "positively, without a word on waiting": "if not late:  # s1\n        return step",
    "an elif": "if x < 0:\n        return step\n    elif late:  # s1\n        return None\n    return step",
    "nested": "if x:\n        if late:  # s1\n            return None\n    return step",
    "nested, the outer test": "if late:  # s1\n        if x:\n            return None\n    return step",
    "a reason first": "if late:  # s1\n        x = 'late'\n        return None\n    return step",
    "in a loop": "for late in (False, late):\n        if late:  # s1\n            return None\n    return step",
    "a conditional expression": "return None if late else step  # s1",
    "a conditional expression, positively": "return step if not late else None  # s1",
    "two conditions in one expression": "return None if late else None if x > 3 else step  # s1",
    "an answer with a name": "answer = None if late else step  # s1\n    return answer",
    "an answer that is set": "if late:  # s1\n        x = None\n    else:\n        x = step\n    return x",
    "a match": "match x:\n        case 5:\n            if late:  # s1\n                return None\n    return step",
    "a test that binds a name": "if (x := late):  # s1\n        return None\n    return step if x else None",
}


@pytest.mark.parametrize("way", WAIT_VARIANTS)
def test_a_removed_wait_never_blocks_however_it_is_written(way: str) -> None:
    f, obstacles = load_without_step(f"def f(x, late=True, step='step'):\n    {WAIT_VARIANTS[way]}\n")
    assert (f(5), obstacles) == ("step", ())


@pytest.mark.parametrize(
    "body",
    [
        "if late:  # s1\n        return Step((x,))\n    return Step(x, delivered=(x,))",
        "if not late:  # s1\n        x = x\n        return Step(x, (), (x,))\n    return Step((x,))",
    ],
)
def test_removing_a_buffering_condition_delivers_at_once(body: str) -> None:
    f, _ = load_without_step(f"from precede.models import Step\ndef f(x, late=True):\n    {body}\n")
    assert f(5).delivered == (5,)


def test_a_function_whose_only_yield_is_taken_out_still_gives_an_iterable() -> None:
    f, _ = load_without_step("def f(x):\n    yield x  # s1\n")
    assert list(f(5)) == []


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ("y = x  # s1\n    return y", "y = x: y has no value before it"),
        ("return x  # s1", "return x: the function would have nothing to return"),
        ("while x > 5:  # s1\n        x -= 1\n    return x", "while x > 5:: a while statement is more than one step"),
    ],
)
def test_a_statement_that_cannot_be_taken_out_stays(body: str, reason: str) -> None:
    f, obstacles = load_without_step(f"def f(x):\n    {body}\n")
    assert (f(5), obstacles) == (5, (reason,))


def test_names_of_comprehensions_and_inner_functions_are_no_earlier_values() -> None:
    source = (
        "def f(x):\n    z = [y for y in range(x)]\n    def g():\n        y = 1\n    y = len(z)  # s1\n    return y\n"
    )
    assert load_without_step(source)[1] == ("y = len(z): y has no value before it",)


def test_the_other_statements_and_the_line_numbers_stay() -> None:
    f, _ = load_without_step("def f(x):\n    x = x + 1  # s1\n    x = x * 2  # s2\n    return 1 / x\n")
    assert f(5) == 0.1
    with pytest.raises(ZeroDivisionError) as caught:
        f(0)
    assert caught.traceback[-1].lineno + 1 == 4


@cache
def run_ablation(
    name: str, sends: int = 3, readings: tuple[str, ...] = (), limits: Limits | None = None
) -> dict[str, AblationResult]:
    """Ablate a model with 3 processes and return the result for each step label."""
    bounds = Bounds(processes=3, sends=sends, dests=load_model(name).model.load, channel=load_model(name).model.channel)
    calls = ModelCalls(load_model(name, readings), bounds)
    ablation = Ablation(calls, bounds, default_properties(calls), limits or Limits())
    return {one.step.label: one for one in ablation.ablate_each(ablation.run_baseline())}


def counterexample_lengths(one: AblationResult) -> dict[str, int | None]:
    return {p.name: p.trace_length for p in one.properties if p.verdict == "violated"}


def test_every_removable_step_of_rst_is_needed() -> None:
    found = run_ablation("rst")
    assert {label: one.needed_for for label, one in found.items()} == {
        "s1": ("running",),
        "s2": ("safety",),
        "d1": ("safety",),
        "d2": None,
        "d3": ("liveness",),
        "d4": ("safety",),
        "d5": ("safety",),
    }
    assert counterexample_lengths(found["d1"]) == {"CausalOrder": 3}
    assert counterexample_lengths(found["d3"]) == {"Delivery": 3, "NoNeedlessDelay": 3}
    assert counterexample_lengths(found["d5"]) == {"CausalOrder": 4}
    assert found["s1"].note == (
        "RST.send transmits no packet to destination 2: give one packet per destination; a model that transmits later, "
        "or through others, must set direct = False"
    )
    assert "delivered has no value before it" in found["d2"].note


def test_ks_needs_its_delivery_condition_but_no_single_purge() -> None:
    """The purge steps remove only log entries that carry no information, so no property needs them."""
    found = run_ablation("ks", sends=2)
    assert counterexample_lengths(found["RCV(1)"]) == {"CausalOrder": 3}
    assert counterexample_lengths(found["SND(2) modify"]) == {"Minimality": 2}
    assert counterexample_lengths(found["RCV(2)"]) == {"Delivery": 3, "NoNeedlessDelay": 3}
    assert {"SND(2) purge", "SND(5)", "RCV(5)"} <= {label for label, one in found.items() if one.needed_for == ()}


@pytest.mark.slow
def test_the_purges_of_ks_are_jointly_needed_for_packet_size() -> None:
    """Each of the three purge steps can replace the others. Without all three, packets are about 50% larger."""
    bounds = Bounds(processes=3, sends=3, dests="unicast")
    ablation = Ablation(ModelCalls(load_model("ks"), bounds), bounds, ("CausalOrder",), Limits(), measures_sizes=True)
    purges = ("SND(5)", "SND(2) purge", "RCV(5)")
    ablation.steps = tuple(step for step in ablation.steps if step.label in purges)
    single_removals = list(ablation.ablate_each(ablation.run_baseline()))
    assert [one.needed_for for one in single_removals] == [()] * 3
    assert ablation.size is not None and ablation.size.text == "0.7 units, 20.3 bytes"
    for one in add_joint_purposes(ablation, single_removals):
        assert one.needed_for == ("size",)
        assert {one.step.label, *one.together_with} == set(purges)
        assert one.note.endswith("packets then have 0.7 units, 30.0 bytes")


def test_of_two_guards_that_do_the_same_each_is_needed_once_the_other_is_gone(tmp_path: Path) -> None:
    source = USER_MODEL.replace("x > 2: return None  # s2", "x > 1: return None  # s2")
    last = "        return Step((me, x), tuple"
    (tmp_path / "twice.py").write_text(source.replace(last, f"        if x > 1: return None  # s3\n{last}"))
    bounds = Bounds(processes=3, sends=3, dests="unicast")
    ablation = Ablation(
        ModelCalls(load_model(f"{tmp_path / 'twice.py'}:Mine"), bounds), bounds, ("CausalOrder",), Limits()
    )
    single_removals = list(ablation.ablate_each(ablation.run_baseline()))
    assert [one.needed_for for one in single_removals] == [("safety",), (), ()]
    joint_removals = add_joint_purposes(ablation, single_removals)
    assert [(one.needed_for, one.together_with) for one in joint_removals[1:]] == [
        (("safety",), ("s3",)),
        (("safety",), ("s2",)),
    ]


def test_a_step_that_every_delivery_needs_gets_a_complete_result(tmp_path: Path) -> None:
    ready = "        ready = False\n        ready = True  # r1\n        if not ready: return None\n"
    source = USER_MODEL.replace("        return Step(state, (), (", f"{ready}        return Step(state, (), (").replace(
        "  # s", "  # "
    )
    (tmp_path / "ready.py").write_text(source)
    bounds = Bounds(processes=2, sends=1, dests="unicast")
    calls = ModelCalls(load_model(f"{tmp_path / 'ready.py'}:Mine"), bounds)
    for properties, needed in ((("CausalOrder", "Delivery"), "liveness"), (("CausalOrder",), "running")):
        ablation = Ablation(calls, bounds, properties, Limits())
        (found,) = ablation.ablate_each(ablation.run_baseline())
        assert (found.needed_for, found.complete) == ((needed,), True)
    assert "no message was ever delivered" in found.note


def test_removing_several_steps_can_be_incomplete_under_a_limit() -> None:
    bounds = Bounds(processes=3, sends=1)
    ablation = Ablation(ModelCalls(load_model("ks"), bounds), bounds, ("CausalOrder",), Limits())
    single_removals = list(ablation.ablate_each(ablation.run_baseline()))
    ablation.limits = Limits(states=5)
    joint_removals = add_joint_purposes(ablation, single_removals)
    incomplete_results = [one for one in joint_removals if not one.complete]
    assert incomplete_results and all(
        one.needed_for == () and describe_purpose(one) == "nothing alone" for one in incomplete_results
    )


@pytest.mark.slow
def test_jang_does_not_need_step_r8_but_needs_r5_to_r7() -> None:
    found = run_ablation("jang")
    assert found["R8"].needed_for == () and found["R8"].complete
    assert found["R7"].needed_for == ("safety", "minimality")
    assert counterexample_lengths(found["R6 CI"]) == {"Minimality": 4}
    assert counterexample_lengths(found["R5 first test"]) == {"Minimality": 5}


def test_a_step_that_a_reading_switches_off_is_never_executed() -> None:
    """The reading (interpretation of the paper) J-4b skips step R8."""
    found = run_ablation("jang", 1, ("J-4b",))["R8"]
    assert found.needed_for == () and found.note.startswith("never executed")


def test_a_stopped_search_leaves_the_purpose_of_a_step_unknown() -> None:
    found = run_ablation("rst", 3, (), Limits(states=50))
    assert found["d5"].needed_for is None and not found["d5"].complete
    assert found["d5"].note == "incomplete: the limit of 50 states was reached"


def test_only_the_labels_of_the_own_file_are_taken_out(capsys: pytest.CaptureFixture[str]) -> None:
    assert list(run_ablation("ks-hardware", 1)) == ["RCV(1)", "SND(2)"]
    assert run(["ablate", "ks-hardware", "--sends", "1"]) == 0
    assert (
        "only the labels in ks_hardware.py are taken out; those that the model inherits from KS"
        in capsys.readouterr().out
    )


def test_a_model_without_labels_of_its_own_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["ablate", "oracle"]) == 2
    assert "oracle labels no statement of its own" in capsys.readouterr().err


USER_MODEL = """
from dataclasses import dataclass
from precede.models import Model, Packet, Step

@dataclass(frozen=True)
class Mine(Model):
    claims = ("Delivery",)
    waives = ("SendProgress",)
    def start(self, me, processes):
        return (me, 0)
    def send(self, state, message):
        me, x = state
        x = x + 1  # s1
        if x > 2: return None  # s2
        return Step((me, x), tuple(Packet(me, d, message, None) for d in sorted(message.dests)))
    def receive(self, state, packet):
        return Step(state, (), (packet.message,))
"""


def test_a_property_that_the_model_does_not_claim_is_left_out(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "mine.py").write_text(USER_MODEL)
    code = run(["ablate", f"{tmp_path / 'mine.py'}:Mine", "--sends", "3", "--dests", "unicast", "--json", "-"])
    document = json.loads(capsys.readouterr().out)
    assert code == 0 and [one["label"] for one in document["labels"]] == ["s1", "s2"]
    assert all(set(one["properties"]) == {"Integrity", "Delivery"} for one in document["labels"])
    assert "CausalOrder" not in document["whole"]
    assert document["labels"][1]["statements"] == ["if x > 2: return None"]
    assert document["labels"][1]["distinct_states"] > document["distinct_states"]


def test_the_command_writes_json_and_a_trace_for_each_violation(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["ablate", "rst", "--sends", "2", "--trace-dir", str(tmp_path), "--json", "-"]) == 0
    document = json.loads(capsys.readouterr().out)
    assert (document["format"], document["version"]) == (formats.ABLATION.name, formats.ABLATION.version)
    labels = {one["label"]: one for one in document["labels"]}
    written = {f for one in labels.values() for p in one["properties"].values() if (f := p["trace"])}
    assert written == {str(file) for file in tmp_path.iterdir()} and len(written) == 6
    assert labels["d1"]["needed_for"] == ["safety"] and labels["d2"]["needed_for"] is None
    trace = read_trace(labels["d1"]["properties"]["CausalOrder"]["trace"])
    assert trace.source == "precede ablate, without d1" and trace.title.endswith(", without d1")
    assert trace.removed_step == "d1"
    assert len(trace.steps) == labels["d1"]["properties"]["CausalOrder"]["trace_length"] == 3
    assert not replay(trace).same, "the whole model waits where the one without d1 does not"


def test_the_exit_code_says_whether_everything_was_decided(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["ablate", "rst", "--sends", "2", "--max-states", "20"]) == 3
    assert "not known" in capsys.readouterr().out


def test_the_json_has_the_declared_fields() -> None:
    bounds = Bounds(processes=3, sends=1)
    calls = ModelCalls(load_model("rst"), bounds)
    report = AblationReport(Problem(calls, bounds, ("Delivery",)), True, Limits(), None, lambda text: None)
    document = report.as_json()
    label_fields = {name.split(".")[1] for name in formats.ABLATION.fields if name.startswith("labels[].")}
    assert set(document) - {"format", "version"} == {n for n in formats.ABLATION.fields if n.isidentifier()}
    assert set(document["labels"][0]) == label_fields
    assert report.exit_code == 0


def test_two_steps_that_keep_a_property_together_are_both_needed(tmp_path: Path) -> None:
    """A process that sends once cannot overtake itself. Without its counter or its guard, CausalOrder is violated."""
    (tmp_path / "once.py").write_text(USER_MODEL.replace("x > 2", "x > 1"))
    bounds = Bounds(processes=3, sends=3, dests="unicast")
    calls = ModelCalls(load_model(f"{tmp_path / 'once.py'}:Mine"), bounds)
    ablation = Ablation(calls, bounds, ("CausalOrder",), Limits())
    found = list(ablation.ablate_each(ablation.run_baseline()))
    assert [(one.needed_for, counterexample_lengths(one)) for one in found] == [(("safety",), {"CausalOrder": 3})] * 2
