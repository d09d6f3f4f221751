"""Tests that property functions with the same `__name__` get distinct names and separate verdicts.

The sample properties bound the entries of `state.V`, the vector clock of the model "bss".
"""

from functools import partial

import pytest

from precede import check
from precede.checker.support.errors import SpecificationError


def below(limit):
    def bounded(state):
        return all(t < limit for t in state.V)

    return bounded


def between(lowest, state, limit=None):
    return all(t >= lowest and (limit is None or t < limit) for t in state.V)


def verdicts(result):
    return {name: found["verdict"] for name, found in result.json["properties"].items()}


@pytest.mark.parametrize("engine", ["states", "histories"])
def test_each_function_gets_its_own_verdict(engine):
    violated_property = below(1)
    functions = [
        violated_property,
        below(9),
        violated_property,
        partial(between, 0, limit=9),
        partial(between, 0, limit=1),
    ]
    result = check("bss", sends=2, engine=engine, property=functions)
    assert verdicts(result) == {
        "bounded": "violated",
        "bounded#2": "holds",
        "between": "holds",
        "between#2": "violated",
    }


def test_directed_search_keeps_functions_apart():
    result = check("bss", sends=2, search="directed", runs=5, property=[below(1), below(9)])
    assert verdicts(result) == {"bounded": "violated", "bounded#2": "incomplete"}


@pytest.mark.parametrize("name", ["CausalOrder", "Delivery", "Minimality", "TotalOrder", "C-KS-L1"])
def test_a_function_never_takes_the_name_of_a_built_in_property(name):
    own = below(1)
    own.__name__ = name
    result = check("bss", sends=2, property=[own, "Delivery"])
    assert verdicts(result) == {f"{name}#2": "violated", "Delivery": "holds"} and result.exit_code == 12


def test_two_files_may_use_the_same_names(tmp_path):
    for folder in ("False", "True"):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "own.py").write_text(f"def good(state):\n    return {folder}\n")
    result = check("bss", sends=1, property=[f"{tmp_path}/{folder}/own.py:good" for folder in ("False", "True")])
    assert list(verdicts(result).values()) == ["violated", "holds"]


def test_a_partial_keeps_the_arguments_that_it_binds():
    assert check("bss", sends=1, property=partial(lambda state, process: process == 7, process=7)).holds


@pytest.mark.parametrize("given", [partial(between, nonsense=1), partial(len), 7, []])
def test_an_invalid_property_object_is_refused(given):
    with pytest.raises(SpecificationError):
        check("bss", property=[given])
