"""Tests that the plain checker of the benchmarks does the work with which precede is compared."""

import sys
from importlib import import_module

import pytest

from precede import check
from precede.checker.benchmarks.plain_checker import PlainChecker, Violated
from precede.checker.benchmarks.suite import USER_FILES


@pytest.fixture
def load(tmp_path, monkeypatch):
    """Return a function that imports the benchmarks' models, with one piece of their text replaced."""

    def import_models(old="", new=""):
        text = USER_FILES["ordinary.py"].read_text()
        assert old in text
        (tmp_path / "ordinary.py").write_text(text.replace(old, new))
        return import_module("ordinary")

    monkeypatch.syspath_prepend(tmp_path)
    yield import_models
    del sys.modules["ordinary"]


@pytest.mark.parametrize(("name", "calls"), [("Vector", 495), ("DotGraph", 636)])
def test_a_right_model_holds_after_the_same_calls_as_in_precede(name, calls, load):
    """`calls` counts the distinct calls of the state engine, with the three of `start`."""
    checker = PlainChecker(getattr(load(), name)(), sends=3)
    checker.check()
    assert checker.call.cache_info().misses + 3 == calls


@pytest.mark.parametrize(
    ("old", "new", "violated"),
    [
        ("need <= have for", "need <= have + 1 for", "CausalOrder"),
        ("out.append(packet.message)", "out += [packet.message] * 2", "Integrity"),
        ("while ready := ", "if ready := ", "NoNeedlessDelay"),
        (
            's["held"].append(packet)',
            'if packet.sender == 2: return None\n        s["held"].append(packet)',
            "Delivery",
        ),
    ],
)
def test_a_mistake_is_found_as_precede_finds_it(old, new, violated, load, tmp_path):
    with pytest.raises(Violated, match=f"^{violated}$"):
        PlainChecker(load(old, new).Vector(), sends=2).check()
    assert check(f"{tmp_path / 'ordinary.py'}:Vector", sends=2, property=violated).verdict == "violated"
