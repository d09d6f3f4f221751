"""A model's digest and the codec's names outlive a new Python, a new precede and a formatter."""

import ast
import json
import shutil
import subprocess
import sys
from pathlib import Path

import msgpack
import pytest

import precede.checker
from precede.checker.runtime.algorithms import load_model
from precede.checker.runtime.model_code import ModelCode
from precede.models import ks
from precede.models.wrapped import WRAPPERS, wrapped
from tests.common.support.other_pythons import install_python

ROOT = Path(__file__).parents[2]
MODELS = ROOT / "tests" / "cases" / "runtime" / "portable_models.py"
RELEASED = json.loads((ROOT / "tests" / "released" / "0.7-39dc329b" / "model-code.json").read_text())
DIGESTS = {
    "WithDataclass": "597c84261df4",
    "WithFString": "2fb59dc3c7ac",
    "WithClasses": "9375626c90f4",
    "WithNewCharacter": "23edea0279c0",
    "WithLambdas": "7a4a4ed7d67d",
    "WithReorderedLambdas": "43a723895b3a",
}
"""Stores and frames carry these, so they must never change."""
DEFAULTS = {
    "WithLambdas": ["plain", "row 1", 15, 7],
    "WithReorderedLambdas": ["first", "second", "same", "same", "third", "seen", "seen2"],
}
"""What the tables in the first state of a model give for a missing key."""

REPORTER = """
import json, sys
import portable_models
from precede.checker.runtime.codec import Codec
from precede.checker.runtime.model_code import ModelCode

report = {"digests": {}, "states": {}, "defaults": {}}
names, states = json.load(sys.stdin)
for name in names:
    model = getattr(portable_models, name)()
    code = ModelCode(model)
    report["digests"][name] = code.digest()
    if name in states:
        codec = Codec(code)
        report["states"][name] = codec.pack(codec.flatten(model.start(1, 2))).hex()
        report["defaults"][name] = [table[0] for table in codec.decode(bytes.fromhex(states[name]))]
json.dump(report, sys.stdout)
"""


@pytest.fixture
def run_reporter(tmp_path):
    """Run REPORTER under any Python, which borrows precede and msgpack from this one."""
    (tmp_path / "msgpack").symlink_to(msgpack.__path__[0])
    (tmp_path / "precede").mkdir()
    for package in (precede.checker, precede.models):
        (tmp_path / package.__name__.replace(".", "/")).symlink_to(package.__path__[0])

    def run(states, python=sys.executable, source=None):
        (tmp_path / MODELS.name).write_text(source or MODELS.read_text(), "utf-8")
        request = json.dumps([list(DIGESTS), states]).encode()
        return json.loads(subprocess.check_output([python, "-BESc", REPORTER], input=request, cwd=tmp_path))

    return run


@pytest.mark.slow
def test_released_data_is_read_and_reformatting_changes_nothing(run_reporter):
    original = run_reporter(RELEASED["states"])
    assert original["digests"] == DIGESTS
    assert original["defaults"]["WithLambdas"] == DEFAULTS["WithLambdas"]
    source = MODELS.read_text()
    narrow = [sys.executable, "-m", "ruff", "format", "--isolated", "--line-length", "30", "-"]
    for reformatted in (
        subprocess.check_output(narrow, input=source, text=True),
        ast.unparse(ast.parse(source)),
        source.replace('"""Has nothing but a docstring."""', "pass").replace("(KS):", '(KS):  # mine\n    "Mine."'),
    ):
        report = run_reporter(original["states"], source=reformatted)
        assert (report["digests"], report["defaults"]) == (DIGESTS, DEFAULTS)


@pytest.mark.external
@pytest.mark.skipif(not shutil.which("micromamba"), reason="needs micromamba, which installs other Pythons")
@pytest.mark.parametrize("version", ["3.14"])
def test_another_python_has_the_same_digests_and_reads_the_same_states(version, run_reporter, tmp_path):
    python = install_python(version, tmp_path / "other")
    there = run_reporter(RELEASED["states"], python)
    assert there["digests"] == DIGESTS
    assert there["defaults"]["WithLambdas"] == DEFAULTS["WithLambdas"]
    here = run_reporter(there["states"])
    assert here["defaults"] == run_reporter(here["states"], python)["defaults"] == DEFAULTS


MINE = """
from dataclasses import dataclass
from precede.models.ks import KS as Base
LIMIT, START, UNUSED = 3, 5, 7
TABLE = {"a": 0}
pick, unused = lambda a, b: a, lambda a, b: -b
@dataclass(slots=True)
class Entry:
    count: int = START
class Mine(Base):
    def parts(self):
        return Entry, TABLE, pick, f"{LIMIT:>4}", None
"""


@pytest.mark.parametrize(
    ("old", "new", "matters"),
    [
        ("3,", "4,", True),
        ("5,", "6,", True),
        ('"a": 0', '"a": False', True),
        ("b: a", "b: b", True),
        (">4", "<4", True),
        ("None", "''", True),
        ("ks import KS", "rst import RST", True),
        ("7", "8", False),
        ("-b", "b", False),
    ],
)
def test_the_digest_changes_with_the_code_that_the_model_reaches(old, new, matters, tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    digests = set()
    for name, source in (("before.py", MINE), ("after.py", MINE.replace(old, new))):
        (tmp_path / name).write_text(source)
        model = load_model(f"{tmp_path / name}:Mine")
        digests.add(ModelCode(wrapped(model, next(iter(WRAPPERS))) if old == "3," else model).digest())
    assert len(digests) == 1 + matters


def subclass(base):
    return type("Mine", (base,), {"__module__": "mine"})()


def test_the_digest_does_not_depend_on_built_in_code(monkeypatch):
    before = ModelCode(subclass(ks.KS)).digest()
    monkeypatch.setattr(ks.KS, "title", "another title")
    monkeypatch.setattr(ks.KS, "send", lambda self, state, message: None)
    assert ModelCode(subclass(ks.KS)).digest() == before
