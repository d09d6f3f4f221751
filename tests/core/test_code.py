"""Tests what `core.code` says about a model's source, its classes, and the code that it leads to."""

import ast
from pathlib import Path
from types import ModuleType

import pytest

from precede.checker.core.code.classes import is_generated, list_fields
from precede.checker.core.code.reach import NamedCode
from precede.checker.core.code.source import ChangedSource, EditableSources, MissingSource, find_definition
from precede.checker.core.loading.named_files import run_file
from precede.checker.core.loading.transfer import dump_with_code, load_with_code


def load(folder: Path, text: str) -> ModuleType:
    (file := folder / "subject.py").write_text(text)
    return run_file(file).module


def test_only_an_editable_tree_has_the_statements_that_measure_coverage(tmp_path: Path) -> None:
    step = load(tmp_path, "def step(x):\n    return x  # s1\n").step
    assert ast.unparse(find_definition(step)) == "def step(x):\n    return x"
    assert ast.unparse(EditableSources().find(step).node) == "def step(x):\n    __marks__[0] = 1\n    return x"


def test_an_edited_function_has_no_source(tmp_path: Path) -> None:
    module = load(tmp_path, "def kept(): return 1\ndef edited(): return 1\n")
    sources = EditableSources()
    (tmp_path / "subject.py").write_text("def kept(): return 1\ndef edited(): return 20\n")
    for find in (find_definition, sources.find):
        assert find(module.kept)
        with pytest.raises(ChangedSource):
            find(module.edited)


def test_one_of_two_lambdas_on_a_line_has_no_source(tmp_path: Path) -> None:
    with pytest.raises(MissingSource):
        find_definition(load(tmp_path, "a, b = lambda: 1, lambda: 2\n").a)


HIERARCHY = """
LIMIT, UNUSED = 500, 600
class Root:
    def send(self): return 1
    def receive(self): return 2
class Middle(Root):
    def send(self): return LIMIT
    def receive(self): return UNUSED
class Leaf(Middle):
    def send(self): return super().send() + self.helper
    def receive(self): return None
    @property
    def helper(self): return 7
    def unused(self): return UNUSED
"""


def test_named_code_has_an_overridden_method_only_if_super_leads_to_it(tmp_path: Path) -> None:
    found = NamedCode([load(tmp_path, HIERARCHY).Leaf()])
    names = {function.__qualname__ for function in found.functions}
    assert names == {"Leaf.send", "Leaf.receive", "Leaf.helper", "Middle.send"}
    assert {value for value in found.values if type(value) is int} == {7, 500}


def test_named_code_stops_at_pytest_which_rewrites_the_assertions_of_a_test_file() -> None:
    def step(number):
        assert number < 1000

    assert "@pytest_ar" in step.__code__.co_names
    found = NamedCode([step])
    assert found.functions == [step]
    assert {value for value in found.values if type(value) is int} == {1000}


STATE = """
from dataclasses import InitVar, dataclass, field
@dataclass
class State:
    me: int
    n: InitVar[int]
    seen: set = field(default_factory=set)
    def __post_init__(self, n): self.fill(n)
    def fill(self, n): self.clock = [0] * n
def __create_fn__():
    def __eq__(self, other): return True
    return __eq__
State.__eq__ = __create_fn__()
"""


def test_a_generated_method_is_recognised_by_its_code_also_in_a_worker(tmp_path: Path) -> None:
    state = load(tmp_path, STATE).State
    for cls in (state, load_with_code(dump_with_code(state, state(1, 3), [state]))):
        assert [is_generated(cls, name) for name in ("__init__", "__repr__", "__eq__")] == [True, True, False]


def test_the_fields_of_a_class_include_those_that_its_constructor_assigns(tmp_path: Path) -> None:
    assert list_fields(load(tmp_path, STATE).State, find_definition) == ("me", "seen", "clock")
