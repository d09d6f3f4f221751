"""Tests that the style in which a model is written changes no answer, unless precede says what it could not see.

A version of a model is rewritten in one style and scope by `model_styles`, and compared with the original. A seeded
sample of the versions is among the quick tests. `PRECEDE_TEST_EFFORT=100 pytest -m ""` with this file runs them all.
"""

import re
from functools import cache
from itertools import product
from pathlib import Path

import pytest

import precede
from precede.checker.core.problem_options import build_problem
from precede.checker.support.errors import SpecificationError
from precede.checker.tlc.cross_check.specification import generate_modules
from tests.common.support.model_styles import SCOPES, STYLES, write_original, write_version
from tests.common.support.sampling import SEED, draw_cases
from tests.common.support.slow_cases import sweep_except
from tests.common.support.tla_runs import needs_java

CASES = Path(__file__).parent / "cases"
MODELS = {
    # Direct models, whose packets wait in the network.
    "prove/correct_clocks": "holds",
    "models/barrier_bug": "violated",
    "models/short_range": "violated",
    "natural/cbcast_dict": "violated",
    "natural/dataclass_clock": "violated",
    # Models with buffers of their own.
    "tla/buffer_loop": "holds",
    "check/late_max": "violated",
    "check/wrong_row": "violated",
    "models/no_merge": "violated",
    "models/no_wait_bug": "violated",
    "models/outbox_bug": "violated",
}
"""Each model with its verdict within `BOUNDS`."""
BOUNDS = {"processes": 3, "sends": 3}
VERSIONS = list(product(MODELS, STYLES, SCOPES))
NOTE = re.compile(r"may have read|is not recorded")
"""The words with which a report says that it has not seen all of the model's code."""


def draw_quick_versions(count):
    """Return all versions as test cases, of which `count` are quick. These have as many styles and models as can be."""
    versions = {"-".join(version): set(version) for version in VERSIONS}
    drawn = draw_cases(versions, count, SEED)
    return sweep_except(VERSIONS, lambda version: "-".join(version) in drawn)


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """A function that returns a model in its own style."""
    return cache(lambda model: write_original(CASES / f"{model}.py", tmp_path_factory.mktemp("original")))


@pytest.fixture
def version(model, style, scope, tmp_path):
    return write_version(CASES / f"{model}.py", tmp_path, style, scope)


@cache
def check(file):
    return precede.check(str(file), **BOUNDS)


def list_writers(result, version):
    """Return each part of a state that the report names, with who read it, and the step and line that last wrote it."""
    return {
        (reason.message, reason.process, line.role, part, line.step, line.process, find_origin(line, version))
        for reason in result.trace.reasons
        for line in reason.chain
        for part in line.parts
    }


def find_origin(line, version):
    """Return the number of a quoted line in the original model, or its text if the style has added it."""
    return version.origins.get((line.file, line.line), line.text)


def list_empty_operators(file):
    """Translate a model into TLA+, and return the operators that are defined as the empty set."""
    [module] = generate_modules(build_problem(str(file), **BOUNDS)).values()
    return re.findall(r"^(\w+)(?:\(.*\))? ==\s+\{\}$", module, re.MULTILINE)


@pytest.mark.sample(30)
@pytest.mark.parametrize(("model", "style", "scope"), draw_quick_versions(4))
def test_check_gives_the_same_verdict_and_writers_or_a_note(model, version, original):
    expected, result = check(original(model).file), check(version.file)
    assert result.verdict == expected.verdict == MODELS[model]
    assert result.json["properties"] == expected.json["properties"]
    if expected.holds:
        return
    writers = list_writers(expected, original(model))
    assert writers and not result.trace.explanation_error
    if NOTE.findall(result) in ([], NOTE.findall(expected)):  # a note that the original has too excuses nothing
        assert list_writers(result, version) == writers


@pytest.mark.sample(30)
@pytest.mark.parametrize(("model", "style", "scope"), draw_quick_versions(9))
def test_the_translation_into_tla_refuses_or_keeps_the_steps(version):
    try:
        assert list_empty_operators(version.file) == []
    except SpecificationError as refusal:
        assert re.search(r"unsupported: .*\.py, line \d+", str(refusal))


@needs_java
@pytest.mark.external
@pytest.mark.sample(4)
@pytest.mark.parametrize(("model", "style", "scope"), VERSIONS)
def test_tlc_gives_the_same_verdict_or_refuses(model, version):
    try:
        result = precede.tlc(str(version.file), **BOUNDS)
    except SpecificationError as refusal:
        assert re.search(r"unsupported: .*\.py, line \d+", str(refusal))
    else:
        assert result.verdict == MODELS[model]


@pytest.mark.slow
@pytest.mark.sample(9)
@pytest.mark.parametrize(("model", "style", "scope"), VERSIONS)
def test_prove_gives_the_same_verdict_or_refuses(model, version):
    verdict = {"holds": "proved", "violated": "violated"}[MODELS[model]]
    assert precede.prove(str(version.file)).verdict in (verdict, "outside the subset")
