"""The comparison with Python under lowered constants catches mistranslations that have no branch."""

import inspect
from importlib import import_module

import pytest

from precede import prove
from precede.checker.prover.invariants.comparison.lowering import lower_constants
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.models.attribute_uses import nested_code
from tests.cases.prove import large_constants, thresholds
from tests.common.support import planted_faults
from tests.common.support.model_proofs import sample_short_runs

FAULTS = {
    "mod": ("operations.operators", "if op in (ast.BitAnd, ast.BitOr) and a.sort", "op is ast.Mod", "a"),
    "div": ("operations.operators", "if op in (ast.BitAnd, ast.BitOr) and a.sort", "op is ast.FloorDiv", "smt.ZERO"),
    "mask": ("operations.operators", "if op in (ast.BitAnd, ast.BitOr) and a.sort", "op is ast.BitAnd", "a"),
    "min": ("operations.sorting", 'if op == "min" and len(args) == 2', 'op == "min" and len(args) == 2', "args[0]"),
    "abs": ("library.library_calls", 'return smt.arithmetic("max", number,', "True", "number"),
    "chain": ("syntax.expressions", "return smt.and_(*map(partial(compare_operands", "further",
              "compare_operands(evaluator, type(ops[0]), *sides[:2])"),
    "slice": ("operations.sequences", "if start is stop is None and", "sym.is_a(value, list)", "sym.plain_copy(value)"),
    "maxlen": ("operations.collection_methods", "if isinstance(maxlen, PlainInt):", "maxlen is not None",
               "make_deque(evaluator, iterable)"),
    "discard": ("operations.collection_methods", 'if name.endswith("_update"):', 'name == "discard"', "value"),
    "copy": ("operations.copying", "_require_copyable(evaluator.translation, value)\n", "True",
             "deep_copy(evaluator, value)"),
    "len": ("operations.sizes", "by_numbers = builtin_compare(",
            'op is ast.Lt and a.op == "const" and b in evaluator.collection_by_size and a.data > 1', "smt.FALSE"),
}  # fmt: skip
"""A module of the translation, the line before which the fault goes, its condition, and what it returns."""
MODELS = [name for name, model in vars(large_constants).items() if hasattr(model, "fault")]


def plant(monkeypatch, fault):
    name, line, condition, result = FAULTS[fault]
    module = import_module(f"precede.checker.prover.trusted.symexec.{name}")
    before, found, after = inspect.getsource(module).partition(f"\n    {line}")
    function = getattr(module, before.rpartition("\ndef ")[2].partition("(")[0])
    codes = nested_code(compile(f"{before}\n    if {condition}: return {result}{found}{after}", name, "exec"))
    monkeypatch.setattr(function, "__code__", next(code for code in codes if code.co_qualname == function.__name__))


@pytest.mark.slow
@pytest.mark.parametrize("name", MODELS)
def test_a_fault_that_short_runs_miss_shows_with_lowered_constants(name, monkeypatch):
    model = getattr(large_constants, name)
    plant(monkeypatch, model.fault)
    strategy, _ = sample_short_runs(model)
    with pytest.raises(Unsupported, match=r"for each constant above 6, .* differ from Python") as raised:
        strategy.compare_lowered()
    assert raised.value.place[0] == large_constants.__file__


@pytest.mark.slow
@pytest.mark.parametrize(
    "model", [large_constants.Forgets, large_constants.Wraps, thresholds.Backlog, thresholds.Flood]
)
def test_a_right_translation_agrees_with_lowered_constants(model):
    assert sample_short_runs(model)[0].compare_lowered().calls > 100


@pytest.mark.slow
def test_the_proof_is_withdrawn(monkeypatch):
    plant(monkeypatch, "slice")
    result = prove(large_constants.First256, sends=2, seeds=1)
    assert (result.exit_code, result.invariant) == (150, []) and "with 2 for each constant" in result.outside["what"]


class Power(thresholds.Vectors):
    def is_late(self, seen, packet):
        return seen[packet.sender - 1] > 6**6


@pytest.mark.slow
def test_a_threshold_that_is_computed_from_small_constants_is_lowered():
    fault, _ = next(planted_faults.try_drawn_faults(2, ["Vectors"]))
    with planted_faults.planted(fault):
        strategy, _ = sample_short_runs(Power)
        with pytest.raises(Unsupported, match="differ from Python"):
            strategy.compare_lowered()


class Square(thresholds.Vectors):
    def is_late(self, seen, packet):
        return len(seen) > 2 and seen[packet.sender - 1] > len(seen) * 6 * 6


@pytest.mark.slow
def test_only_the_search_for_calls_reaches_a_threshold_without_a_large_constant():
    fault, _ = next(planted_faults.try_drawn_faults(2, ["Vectors"]))
    with planted_faults.planted(fault):
        strategy, samples = sample_short_runs(Square)
        strategy.compare_lowered()
    with pytest.raises(Unsupported, match="differ from Python"):
        strategy.compare_branches(samples)


@pytest.mark.slow
def test_a_branch_for_a_large_collection_is_compared_with_lowered_constants():
    strategy, samples = sample_short_runs(thresholds.Crowd)
    searched = strategy.compare_branches(samples)
    assert searched.uncompared and not (searched + strategy.compare_lowered()).uncompared


WINDOW = 500


def test_constants_are_lowered_wherever_they_stand_and_are_restored():
    captured = 700

    class Limited(thresholds.Vectors):
        def start(self, me, processes, default=900):
            return [self.limit, WINDOW, captured, default, 1_000, -0xFF, 6, "é", 1 << 5, (5 * 6) * 6, 2 * 3]

    model = Limited()
    before = model.start(1, 2)
    with pytest.raises(KeyboardInterrupt), lower_constants(model, 2):
        assert model.start(1, 2) == [2, 2, 2, 2, 2, -2, 6, "é", 2, 2, 6]
        raise KeyboardInterrupt
    assert model.start(1, 2) == before
