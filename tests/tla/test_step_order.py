"""TLC checks the order of the messages that one step delivers, in generated modules and in those of tla/."""

import json
from pathlib import Path

import pytest

from precede.checker.cli import run
from precede.checker.core.problem_options import build_problem
from precede.checker.core.tla_specs import SPEC_MODULES, read_module
from precede.checker.tlc.cross_check.custom_specs import use_specification
from precede.checker.tlc.cross_check.runner import run_tlc
from tests.common.support.tla_runs import needs_java

pytestmark = [needs_java, pytest.mark.external]
ORDERS = Path(__file__).parents[1] / "cases" / "tla" / "release_orders.py"
REVERSALS = {
    "serialised-broadcast": ({"self_addressed": "network"}, r"<<c.msg>> \o @", "Append(@, c.msg)"),
    "serialised-multicast": ({"self_addressed": "network"}, r"<<c.msg>> \o @", "Append(@, c.msg)"),
    "hierarchical": ({"readings": ["KS-30d"], "settings": ["clusters=1;2"]}, r"<<p.msg>> \o @", "Append(@, p.msg)"),
    "hybrid-buffering": (
        {},
        r"<<first>> \o Chain(buffer \ {first}, s, Number(first.msg))",
        r"Append(Chain(buffer \ {first}, s, Number(first.msg)), first)",
    ),
}
"""By model: options under which a step delivers several messages, and the edit of its module that reverses them."""


def cross_check(capsys, *arguments):
    """Return the exit code, which is 1 if TLC and precede disagree, and the formula that TLC finds violated."""
    code = run(["tlc", *arguments, "--sends=2", "--workers=1", "--json=-"])
    out, err = capsys.readouterr()
    assert out, err
    return code, json.loads(out)["tlc"]["violated_formula"]


@pytest.mark.sample(1)
@pytest.mark.parametrize("name", ["Reversed", "ByDict", "Later"])
def test_both_find_a_wrong_order_in_the_same_step(name, capsys):
    assert cross_check(capsys, f"{ORDERS}:{name}", "--processes=2") == (12, "OrderWithinSteps")


def test_a_set_of_messages_needs_no_order(capsys):
    assert cross_check(capsys, f"{ORDERS}:AsSet") == (0, None)


@pytest.mark.sample(1)
@pytest.mark.parametrize("model", REVERSALS)
def test_a_written_module_fails_once_it_reverses_its_deliveries(model):
    options, old, new = REVERSALS[model]
    problem = build_problem(model, **{"processes": 2, "sends": 2, "channel": "unordered"} | options)
    loaded, module = problem.calls.loaded, SPEC_MODULES[model]
    for text, violated in ((read_module(module), None), (read_module(module).replace(old, new), "OrderWithinSteps")):
        with use_specification(loaded, {module: text}):
            result = run_tlc(model, loaded.readings, problem.bounds, ["CausalOrder"], settings=loaded.settings)
        assert result.violated == violated
