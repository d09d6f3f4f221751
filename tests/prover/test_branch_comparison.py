"""The comparison of a model's formulas with CPython on every branch, and the false proofs that it was made for."""

import inspect
import json
import sys
from itertools import islice
from pathlib import Path

import pytest

import precede
from precede.checker.cli import run
from precede.checker.prover.invariants.base.strategy import Strategy
from precede.checker.prover.invariants.comparison.branches import BranchTracer
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.models import Step
from tests.cases.prove import thresholds
from tests.common.support import planted_faults
from tests.common.support.model_proofs import sample_short_runs

CASES = Path(__file__).parent.parent / "cases" / "prove"
SOURCE = """class Model:
    is_on = False
    def method(self, x, xs):
        both = x > 5 and x < 9
        chosen = 1 if x == 100 else 2
        large = [y for y in xs if y > 50]
        assert x >= 0
        if self.is_on:
            return None
        try:
            {0: 0, 7: 1}[x]
        except KeyError:
            pass
        again = True
        while again:
            again = False
        return len(xs)
"""


def compare_branches(model):
    strategy, samples = sample_short_runs(model)
    return strategy.compare_branches(samples) + strategy.compare_lowered()


def lines_of(function) -> range:
    lines, first = inspect.getsourcelines(function)
    return range(first, first + len(lines))


def prove(capsys, model, *options):
    code = run(["prove", f"{CASES}/{model}", "--sends=2", "--seeds=1", *options])
    return code, capsys.readouterr().out


def test_short_circuits_conditional_expressions_comprehensions_and_handlers_are_branches():
    namespace, tracer_before = {}, sys.gettrace()
    exec(compile(SOURCE, "model.py", "exec"), namespace)
    model, taken, missing = namespace["Model"](), {}, []
    tracer = BranchTracer({"model.py"}, model)
    for arguments in ((0, [1]), (7, [60]), (100, [80])):
        with tracer.trace(lambda: None, {"len": lambda _: "shadowed"}) as branches:
            assert model.method(*arguments) == "shadowed"
        taken |= branches
        missing.append([(branch.line, branch.outcome) for branch in tracer.find_missing(taken, taken)])
    assert missing == [[(4, True), (5, True), (6, True), (12, True)], [(5, True), (12, True)], []]
    assert "len" not in namespace and sys.gettrace() is tracer_before


@pytest.mark.slow
@pytest.mark.sample(3, always=["Computed"])
@pytest.mark.parametrize("name", planted_faults.MODELS)
def test_a_right_model_agrees_on_both_sides_of_its_threshold(name):
    assert compare_branches(getattr(thresholds, name)).uncompared == []


@pytest.mark.slow
def test_the_comparison_is_repeatable():
    assert compare_branches(thresholds.Vectors) == compare_branches(thresholds.Vectors)


@pytest.mark.slow
def test_faults_planted_in_the_interpreter_behind_a_threshold_are_caught():
    tried = dict(
        islice(planted_faults.try_drawn_faults(1, ("Computed", "Crowd", "History", "Acknowledged", "Fifo")), 5)
    )
    assert [caught.lowered for caught in tried.values()] == [True] * 5, tried
    assert all(caught.by_search for fault, caught in tried.items() if fault.model in ("Computed", "Acknowledged"))


@pytest.mark.slow
def test_an_error_is_a_difference_unless_an_obligation_covers_it():
    class Indexing(thresholds.Vectors):
        def late_receive(self, seen, packet):
            return super().late_receive(seen, packet) if seen[packet.sender] >= 0 else None

    strategy, samples = sample_short_runs(Indexing)
    strategy.compare_branches(samples)
    strategy.encoding.receive.obligations.clear()
    with pytest.raises(Unsupported, match="receive raises IndexError") as raised:
        strategy.compare_branches(samples)
    assert raised.value.place == (__file__, lines_of(Indexing.late_receive)[-1])


@pytest.mark.slow
def test_a_difference_withdraws_the_proof_and_names_the_line(capsys, monkeypatch):
    """The formulas are those of a right model, and Python delivers everything once a counter is large."""

    compare = Strategy.compare_branches

    def compare_with_other_code(strategy, samples):
        monkeypatch.setattr(type(strategy.loaded.model), "skips", lambda self, seen, packet: True)
        return compare(strategy, samples)

    monkeypatch.setattr(Strategy, "compare_branches", compare_with_other_code)
    code, output = prove(capsys, "late.py:Base", "--json=-")
    found = json.loads(output)
    assert (code, found["invariant"], found["outside"]["line"]) == (150, [], 26)
    assert {one["verdict"] for one in found["properties"].values()} == {"open"}


@pytest.mark.slow
def test_a_branch_that_no_call_takes_is_named_and_the_proof_stands(capsys, tmp_path):
    code, output = prove(capsys, "late.py:Base", f"--json={tmp_path / 'result.json'}")
    (verdict,) = (line for line in output.splitlines() if line.startswith("proved for"))
    assert code == 0 and verdict.endswith("late.py, line 26")  # `skips` is never true
    found = json.loads((tmp_path / "result.json").read_text())
    assert found["uncompared_branches"] == [{"file": str(CASES / "late.py"), "line": 26}]


class RangeInAnnotation(thresholds.Vectors):
    def receive(self, seen, packet):
        def is_ready(indices: range | list):
            return all(packet.control[k] <= seen[k] for k in indices)

        if is_ready(range(len(seen))):
            seen[packet.sender - 1] += 1
            return Step(seen, delivered=[packet.message])
        return None


@pytest.mark.slow
def test_range_is_still_a_type_while_the_model_is_traced():
    assert compare_branches(RangeInAnnotation).uncompared == []


@pytest.mark.slow
def test_a_vector_indexed_by_two_ranges_is_proved(capsys):
    code, output = prove(capsys, "refused.py:TwoRanges", "--json=-")
    assert (code, json.loads(output)["uncompared_branches"]) == (0, [])


@pytest.mark.slow
@pytest.mark.parametrize(
    "model", ["reset.py:GiveUp", "reset.py:Saturates", "late.py:ResetAlias", "late.py:DottedState"]
)
def test_a_restored_field_and_a_dotted_key_are_translated_exactly(model):
    assert compare_branches(f"{CASES}/{model}").calls > 100


@pytest.mark.slow
@pytest.mark.sample(1, always=["late.py:CounterCaught"])
@pytest.mark.parametrize(
    "model", ["reset.py:GiveUp", "late.py:ResetAlias", "late.py:DottedState", "late.py:CounterCaught"]
)
def test_a_model_that_goes_wrong_late_is_not_proved(capsys, model):
    code, output = prove(capsys, model, "--json=-")
    found = json.loads(output)
    assert code != 0 and found["properties"]["CausalOrder"]["verdict"] != "proved"
    assert "fault of precede" not in output


@pytest.mark.slow
def test_the_formulas_of_bss_are_compared_with_python_in_so_many_calls():
    theorem = precede.prove("bss")
    assert (theorem.calls, theorem.values) == (1735, 7037)
