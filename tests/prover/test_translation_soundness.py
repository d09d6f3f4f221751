"""Soundness tests of the symbolic executor: tricky Python programs must be translated exactly or refused.

CPython is the oracle. No test here relies on runs of a protocol. The snippets are function bodies whose variables (V,
D, i, t ...) and helper classes come from `python_programs.py`. An obligation is a formula that a proof must show to
exclude an exception.
"""

import runpy
import textwrap
from functools import lru_cache
from pathlib import Path
from random import Random

import pytest

from precede.checker.core.loading import load_model
from precede.checker.core.problem_options import build_problem
from precede.checker.prover.trusted.smt import terms as smt
from precede.checker.prover.trusted.smt.solver import is_valid
from precede.checker.prover.trusted.symexec.errors import Unsupported
from precede.checker.prover.trusted.symexec.interpreter import Interpreter
from precede.checker.prover.trusted.symexec.loops.buffer_loops import translate_with_loops
from precede.checker.prover.trusted.symexec.translation.algorithm import translate_direct
from precede.checker.prover.trusted.symexec.translation.model_interface import CONTROL, NUMBER
from precede.checker.prover.trusted.theories.user_properties import translate_property
from precede.models import Message
from tests.common.fixtures.python_programs import LOOPS, MODEL, PRELUDE, function_source
from tests.common.oracles.cpython_comparison import compare_function, compare_model, load

CASES = Path(__file__).parent.parent / "cases" / "prove"
WRONG_MODELS = {
    "replace_namedtuple": "dataclasses.replace is applied to a Local",
    "reversed_set": "reversed is applied to a frozenset",
    "clock_dataclasses": "object.__setattr__ is used",
    "descriptor_field": "the field V of Local is a descriptor",
    "generator_in_tuple": "an iterator is kept in a collection",
    "pairs_after_loop": "the state after the loop depends on its list of results",
    "reversed_batch": "another order",
    "stale_filter": "depends on several",
    "mode_after_loop": "changed again after the loop",
}
"""Buggy models in tests/cases/prove, each with the reason for which it must be refused."""


@pytest.mark.every_change
@pytest.mark.parametrize("name", WRONG_MODELS)
def test_a_wrong_model_is_refused_at_its_line(name):
    model = load_model(f"{CASES / name}.py:M").model
    with pytest.raises(Unsupported, match=rf"{name}.py, line \d+: .*{WRONG_MODELS[name]}"):
        translate_direct(model) if model.direct else translate_with_loops(model, model.load)


def test_the_formulas_of_a_cached_method_reset_the_stamp_at_message_256():
    cells = translate_direct(load_model(f"{CASES}/cached_method.py:M").model).send.cells
    (stamp,) = (cell.value for cell in cells if cell.symbol.name == CONTROL)
    assert [is_valid(smt.implies(smt.eq(NUMBER, smt.constant(x)), smt.eq(stamp, smt.ZERO))) for x in (255, 256)] == [
        False,
        True,
    ]


@pytest.mark.parametrize("loader", [lambda x: runpy.run_path(x)["M"](), lambda x: load_model(f"{x}:M").model])
@pytest.mark.parametrize("edit", ["V[k - 1] + 1,", "(V[k - 1] + 1) % 2560,", "(("])
def test_a_source_that_changed_after_loading_is_refused(tmp_path, loader, edit):
    path, correct = tmp_path / "mine.py", (CASES / "correct_clocks.py").read_text()
    path.write_text(correct.replace("V[k - 1] + 1,", "(V[k - 1] + 1) % 256,"))
    translate_direct(model := loader(str(path)))
    path.write_text(correct.replace("V[k - 1] + 1,", edit))
    with pytest.raises(Unsupported, match="differs from the loaded code"):
        translate_direct(model)


def test_a_function_whose_assertions_pytest_rewrites_is_accepted():
    def positive(x):
        assert x > 0

    (run := Interpreter()).call(positive, [NUMBER], {})
    assert [one.formula for one in run.obligations] == [smt.lt(smt.ZERO, NUMBER)]


def test_a_function_that_a_notebook_compiles_apart_from_its_imports_is_accepted():
    definition = "\ndef code(x): return operator.add(x, 1)"
    code = load("import operator" + definition, definition, operator=__import__("operator")).code
    assert Interpreter().call(code, [smt.ZERO], {}) is smt.ONE


REFUSED = {
    "L = [[]]\nL.setdefault(0, []).clear()": "attribute setdefault of a list",
    "return {[i]}": "is hashed",
    "return {}.get([i])": "is hashed",
    "return [i] in frozenset()": "is hashed",
    "return cached(list(V))": "is hashed",
    "return cached((i, t)), cached(Pair(i, t))": "may confuse",
    "return {Pair(i, t)} & {(i, t)}": "another type",
    "return {1: 0, True: 1}": "another type",
    "return {**Q[:1]}": r"\*\* is applied",
    "return max(i, j, default=0)": "several and a default",
    "return sum(D, True)": "a sum starts with",
    "return sorted(D, reverse=None)": "None is used as a number",
    "return reversed(x for x in V)": "reversed is applied to an iterator",
    "return bool(value=i)": "keyword argument value",
    "return zip(*M, fill=0)": "keyword argument fill",
    "return V.count(1, start=2)": "gets keywords",
    "return isinstance(i, [int])": "is tested",
    "return isinstance(V, tuple[int])": "is tested",
    "return tuple[Undefined](V)": "cannot be evaluated",
    "print(i, sep=1)": "is no string",
    "return len(V)\nimport len": "len may have no value",
    "return list(x async for x in V)": "asynchronous",
    "x, k = 0, 0\nwhile k < n:\n x += V[k]\n k += 1.0\nreturn x": "type float",
    "A = frozenset()\nfor k in D: A |= {k: 0}.keys()\nreturn A": "changes the type of A",
    "return Step(0, name=None).name is None": "compared with None",
    "x = 0\ng = (x + 1 for _ in V) if t else None\nfor y in g: x += y\nreturn x": "its iterator still reads",
    "out, ok = [], True\nfor k, t in Q:\n if any(a > b for a in out for b in out): ok = False\n out.append(t)\n"
    "return ok": "depends on the order",
    "if t:\n x = 1\n g = (x for _ in V)\nelse: g = None\nx = 2\nreturn g is None or sum(g)": "after a variable changed",
    "if False: f = lambda a=(Pair := t): a\nreturn Pair(i, t)": "Pair may have no value",
    "if t > 255: V.__name__": "attribute __name__",
}
"""Snippets that must be refused, each with a pattern of the error message."""
RAISING = [
    "return sorted(Record(k) for k in D)",
    "return sorted([i, None if t > 0 else j])",
    "return sorted((k, Record(t)) for k, t in S)",
    "return min([i], key=lambda k: V[k])",
    "match Pair(i, t) if t > 0 else None:\n case Pair(_, k=1): pass",
    "match Pair(i, t) if t > 0 else None:\n case Pair(None, _, _): pass",
]
"""Snippets that raise for some inputs only."""
EXACT = [
    "return tuple(reversed(Q))",
    "return list(reversed({i: t})), tuple[int, ...](V), sorted(S, reverse=False)",
    "return dict({(i, j): t} if n else None)",
    "return sorted((k, Record(k)) for k in D)",
    "A = V[int((V := W) is None):]\nreturn tuple(A)",
    "def g():\n if False: [x for x in (yield)]\n return (t,)\nreturn tuple(g())",
]
"""Snippets whose formulas must give Python's result."""
CACHING = "@dataclass(frozen=True{})\nclass C(Model):\n x: int\n @cache\n def g(self): return self.x\n"


@pytest.mark.parametrize("body", REFUSED)
def test_an_operation_outside_its_precondition_is_refused(body):
    with pytest.raises(Unsupported, match=REFUSED[body]):
        compare_function(function_source(body), Random(0))


@pytest.mark.parametrize("body", RAISING)
def test_an_error_that_depends_on_the_input_is_an_obligation(body):
    outcomes = compare_function(function_source(body), Random(0))
    assert outcomes["equal"] and outcomes["error predicted"]


@pytest.mark.parametrize("body", EXACT)
def test_an_operation_within_its_precondition_is_exact(body):
    assert compare_function(function_source(body), Random(0)) == {"equal": 12}


@pytest.mark.parametrize(("definition", "expression", "message"), [
    ("class C(Pair):\n @classmethod\n def _make(cls, x): return 0", "C(1, 2)._replace(t=0)", "defines _make"),
    ("class C(Pair):\n __iter__ = None", "tuple(C(1, 2))", "defines __iter__"),
    ("class C(Pair):\n __len__ = Pair._asdict", "len(C(1, 2))", "defines __len__"),
    ("Pair.k = Pair.t", "Pair(1, 2).k", "hides its field k"),
    ("class Meta(type): pass\nclass C(Pair, metaclass=Meta): pass", "C(1, 2)", "has a metaclass"),
    ("class C(Pair):\n def __str__(self): return self.missing", "f'{C(1, 2)}'", "attribute missing"),
    ("@dataclass(frozen=True, init=False)\nclass C(Record): pass", "C(1)", "no plain dataclass"),
    ("class C(dict): pass", "C.fromkeys(())", "is a classmethod_descriptor"),
    ("from enum import Enum\nclass C(Enum):\n A = 1\n __hash__ = None", "{C.A}", "attribute A"),
    ("@cache\ndef g(): yield 1", "sum(g()) + sum(g())", "an iterator is cached"),
    ("@dataclass(frozen=True)\nclass C(Record):\n x: int = 0\n __eq__ = Record.__eq__", "C(1)", "defines __eq__"),
    ("class C(Pair): _replace = Step._replace", "C(1, 2)", "defines _replace"),
    ("class C(Pair): limit = 0\nc = C(1, 2)\nc.limit = 256", "c.limit", "has the attribute limit"),
    ("Record.__dataclass_fields__['t'].default_factory = list", "Record(1)", "default of t in Record was replaced"),
    ("def g(): return max(1, 2)\ng = type(g)(g.__code__, {'__builtins__': {'max': min}})", "g()", "built-ins of its"),
    ("N = 1\n@cache\ndef g(x): return N\ng(256)\nN = True", "g(0)", "a result that its code does not return"),
    ("@cache\ndef g(): return [0]\ng().append(1)", "len(g())", "a result that its code does not return"),
    ("cached(True, 0)", "cached(1, 0)", "may confuse"),
    (CACHING.format("") + "a, b = C(1), C(True)", "a.g(), b.g()", "may confuse"),
    (CACHING.format(", eq=False") + "a = C(1)", "a.g()", "may ignore an attribute"),
    (CACHING.format("") + "C.__eq__, a = lambda *_: True, C(1)", "a.g()", "may ignore an attribute"),
])  # fmt: skip
def test_a_class_or_function_outside_the_whitelist_is_refused(definition, expression, message):
    """After the code `definition` has run, translating `expression` must fail with an error that matches `message`."""
    code = load(f"{PRELUDE}{definition}\ndef code(): return {expression}\n").code
    with pytest.raises(Unsupported, match=message):
        Interpreter().call(code, [], {})


def test_a_dataclass_with_slots_order_and_its_own_string_is_accepted():
    source = function_source("f'{C(x=i)} {Record(i)} {Pair(i, t)}'\nreturn sorted(C(x=k) for k in D)")
    record = "@dataclass(frozen=True, slots=True, order=True, kw_only=True)\nclass C:\n x: int\n"
    source = source.replace("def code", record + " def __str__(self): return f'{self.x}'\ndef code")
    assert compare_function(source, Random(0)) == {"equal": 12}


def test_a_loop_may_give_a_variable_a_wider_shape():
    loop = LOOPS[0].format("buffer -= {p}; out.append(p.message); extra = 'c'").replace("\n", "\n" + " " * 8)
    before = "'a' if packet.to > 2 else 'b'"
    source = MODEL.format(first="'a'", before=before, loop=loop, after="", stored="extra", delivered="out")
    assert compare_model(PRELUDE + source, Random(0)) == {"equal": 3}


@pytest.mark.parametrize("options", [{"maxsize": None}, {"typed": True}, {"maxsize": 9}])
def test_a_cache_is_accepted_until_a_global_of_its_function_changes(options):
    source = (CASES / "correct_clocks.py").read_text().replace("V[k - 1] + 1,", "V[k - 1] + step(0),")
    module = load(source + "ONE = 1\n@memo\ndef step(x, y=0): return ONE + y\n", memo=lru_cache(**options))
    module.step(0), module.step((1, 2)), module.step(1, 2), module.step(1, y=2), module.step(y=1, x=2)
    translate_direct(module.M())
    module.tick.__globals__["ONE"] = 2
    with pytest.raises(Unsupported, match=r"line \d+: the cache of step holds a result"):
        translate_direct(module.M())


def test_a_patched_message_class_is_refused(monkeypatch):
    model = load_model(f"{CASES}/correct_clocks.py:M").model
    monkeypatch.setattr(Message, "__bool__", lambda self: self.number < 256, raising=False)
    with pytest.raises(Unsupported, match=r"line \d+: Message defines __bool__"):
        translate_direct(model)


def model_with_list(start, loop, stored):
    """Return a model whose buffer is a sorted tuple in the state, and a list in the loop."""
    loop = textwrap.indent(f"buffer = [*state.buffer, packet]; {start}\n{loop}\nbuffer = {stored}", " " * 8).strip()
    source = MODEL.format(first=0, before=0, loop=loop, after="", stored=0, delivered="out")
    return load(PRELUDE + source.replace("frozenset(), 0", "(), 0").replace("state.buffer | {packet}", "()")).M()


def test_an_entry_that_enters_a_loop_twice_is_an_obligation_even_if_it_is_stored_once():
    loop = LOOPS[0].format("buffer.remove(p); out.append(p.message)")
    model = model_with_list("buffer += [packet] if packet.control > 2**32 else []", loop, "tuple(sorted(set(buffer)))")
    obligations = translate_with_loops(model, "multicast").handler("receive").obligations
    assert "no two entries of a stored tuple have the same numbers" in [one.text for one in obligations]


def test_a_loop_that_keeps_changed_entries_is_refused():
    loop = """more = True
while more:
 more = False
 rest = []
 for p in buffer:
  if (p := p._replace(control=min(p.control, 255))) and due(p, clock):
   out.append(p.message); more = True; clock = tuple(x + 1 for x in clock)
  else: rest.append(p)
 buffer = rest"""
    with pytest.raises(Unsupported, match="changes both in this loop and around it"):
        translate_with_loops(model_with_list("", loop, "tuple(sorted(buffer))"), "multicast")


@pytest.mark.parametrize(("answer", "message"), [
    ("max(state.V) < 2**32 or 'too large'", "may return a value of varying type"),
    ("isinstance(past, tuple)", "the type of a Past is tested"),
    ("past.to(1, x=1) is None", "gets keywords"),
    ("any(a != b and a.past == b.past for a in past.sent for b in past.sent)", "the past of a message is compared"),
    ("len({before for _, before, _, _ in past.sent}) > 1", "the past of a message is hashed"),
])  # fmt: skip
def test_a_property_whose_formula_would_differ_from_its_check_is_refused(answer, message):
    """`answer` is the expression that a user's property returns, and `message` is a part of the expected error."""
    problem = build_problem("bss", properties=[load(f"def wanted(state, past): return {answer}").wanted])
    with pytest.raises(Unsupported, match=rf"line 1: .*{message}"):
        translate_property(problem.properties[-1], problem.calls.model, translate_direct(problem.calls.model))
