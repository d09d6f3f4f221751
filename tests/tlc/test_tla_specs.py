"""Tests that `precede tlc` accepts exactly the readings and bounds that a TLA+ specification declares. With any other,
TLC would silently check a different problem.

In TLA+, it is a constant `J_1` whose allowed letters an ASSUME lists.
"""

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import CHANNELS, DESTS, SELF_ADDRESSING_MODES, Bounds
from precede.checker.core.loading import load_model
from precede.checker.core.tla_specs import (
    SPEC_MODULES,
    WORKLOAD_MODULE,
    collect_allowed_values,
    parse_allowed_values,
    read_module,
    require_expressible,
)
from precede.checker.support.errors import UsageError
from precede.checker.tlc.cross_check.configuration import format_configuration
from precede.checker.tlc.cross_check.runner import run_tlc
from precede.models.catalog import CATALOG

BOUNDS = Bounds(processes=3, sends=2)
MODELS_WITH_SPEC = tuple(model for model, module in SPEC_MODULES.items() if read_module(module))
"""The models that have a TLA+ specification."""


def letters_in_tla(model: str, reading_id: str) -> tuple[str, ...] | None:
    return collect_allowed_values(SPEC_MODULES[model]).get(reading_id.replace("-", "_"))


def test_some_specifications_are_there():
    assert {"rst", "ks", "jang"} <= set(MODELS_WITH_SPEC)


@pytest.mark.parametrize("model", MODELS_WITH_SPEC)
def test_a_specification_declares_readings_of_its_model_and_their_letters(model):
    readings = CATALOG[model].readings()
    for name, letters in collect_allowed_values(SPEC_MODULES[model]).items():
        if name.replace("_", "-") in readings:
            field, reading = readings[name.replace("_", "-")]
            assert set(letters) <= set(reading.variants) and field.default in letters, name


@pytest.mark.parametrize(
    ("model", "reading_id", "letters"), [("rst", "RST-1", "abc"), ("ks", "KS-2", "ab"), ("jang", "J-7", "abcd")]
)
def test_variant_letters_are_read_from_the_assume_clause_in_order(model, reading_id, letters):
    assert letters_in_tla(model, reading_id) == tuple(letters)


def test_the_workload_declares_loads_channels_and_own_copies():
    assert parse_allowed_values(WORKLOAD_MODULE) == {"Load": DESTS, "Channel": CHANNELS, "Self": SELF_ADDRESSING_MODES}


def test_a_variant_is_accepted_if_it_is_declared_or_the_default():
    for model in MODELS_WITH_SPEC:
        readings = CATALOG[model].readings()
        defaults = {id: field.default for id, (field, _) in readings.items()}
        for reading_id, (_, reading) in readings.items():
            letters = letters_in_tla(model, reading_id) or defaults[reading_id]
            for letter in reading.variants:
                refusal = refusal_message(model, defaults | {reading_id: letter})
                expected = (
                    "" if letter in letters else f"--reading {reading_id}{letter}: {SPEC_MODULES[model]}.tla has "
                )
                assert refusal.startswith(expected) and bool(refusal) == bool(expected), (model, reading_id, letter)
                assert not refusal or "precede check" in refusal


def refusal_message(model: str, readings: dict[str, str]) -> str:
    """Return the error message for running TLC with these readings, or an empty string if they are accepted."""
    try:
        require_expressible(model, readings, BOUNDS)
    except UsageError as error:
        return str(error)
    return ""


def test_the_refusal_says_what_tlc_would_have_checked_and_what_it_can(monkeypatch):
    with pytest.raises(UsageError, match=r"--reading J-1c: Jang\.tla has J-1a and J-1b only; use `precede check`"):
        require_expressible("jang", load_model("jang", ["J-1c"]).readings, BOUNDS)
    monkeypatch.setattr("precede.checker.core.tla_specs.collect_allowed_values", lambda module: {})
    with pytest.raises(UsageError, match=r"RST-6b: RST\.tla has no constant for RST-6 and TLC would check RST-6a; use"):
        require_expressible("rst", load_model("rst", ["RST-6b"]).readings, BOUNDS)


@pytest.mark.parametrize(
    ("bounds", "says"),
    [
        (Bounds(duplicates=1), "--duplicate 1: the TLA+ specifications have no faults"),
        (Bounds(losses=2), "--lose 2: "),
        (Bounds(crashes=1), "--crash 1: "),
        (Bounds(restarts=1), "--restart 1: "),
    ],
    ids=lambda case: case.split(":")[0] if isinstance(case, str) else "",
)
def test_a_system_that_the_specifications_do_not_have_is_refused(bounds, says):
    with pytest.raises(UsageError) as caught:
        require_expressible("ks", {}, bounds)
    assert str(caught.value).startswith(says)


def test_every_declared_workload_channel_and_self_option_is_accepted():
    groups = (frozenset({1, 2}),)
    for dests, channel, own in zip(DESTS, CHANNELS[:4], (*SELF_ADDRESSING_MODES, "network"), strict=True):
        bounds = Bounds(dests=dests, groups=groups if dests == "groups" else (), channel=channel, self_addressed=own)
        require_expressible("ks", {}, bounds)
        assert f'Channel = "{channel}"' in format_configuration("ks", {}, bounds, ("TypeOK",))


def test_a_parameter_of_the_model_is_refused():
    with pytest.raises(UsageError, match=r"--set K: KS\.tla has no such constant"):
        require_expressible("ks", {}, BOUNDS, {"K": 5})


@pytest.mark.parametrize("model", MODELS_WITH_SPEC)
def test_the_configuration_has_the_readings_of_the_specification_and_no_others(model):
    readings = load_model(model).readings
    lines = format_configuration(model, readings, BOUNDS, ("TypeOK",)).splitlines()
    ids = {reading_id.replace("-", "_"): reading_id for reading_id in readings}
    given = {name.strip(): value for name, equals, value in (line.partition(" = ") for line in lines) if equals}
    expected = {name: f'"{readings[id]}"' for name, id in ids.items() if letters_in_tla(model, id) is not None}
    assert {name: value for name, value in given.items() if name in ids} == expected


def test_a_run_is_refused_before_java_is_looked_for(without_java):
    with pytest.raises(UsageError, match="--reading J-1c"):
        run_tlc("jang", load_model("jang", ["J-1c"]).readings, BOUNDS, ())
    with pytest.raises(UsageError, match="--lose 1"):
        run_tlc("rst", load_model("rst").readings, Bounds(losses=1), ())


@pytest.mark.parametrize(
    ("says", "arguments"),
    [
        ("--reading J-1c: Jang.tla has J-1a and J-1b only", ("jang", "--reading", "J-1c")),
        ("--duplicate 1", ("jang", "--duplicate", "1")),
        ("--set K=5: ks has no parameters", ("ks", "--set", "K=5")),
        ("--symmetry and --temporal exclude each other", ("ks", "--symmetry", "--temporal")),
        ("--symmetry does not apply: groups tell processes apart", ("ks", "--symmetry", "--groups", "1,2;2,3")),
        ("--states and --simulate exclude each other", ("ks", "--states", "--simulate", "5")),
        ("--temporal and --simulate exclude each other", ("ks", "--temporal", "--simulate", "5")),
        ("--symmetry and --simulate exclude each other", ("ks", "--symmetry", "--simulate", "5")),
        ("--depth 5: it is about --simulate", ("ks", "--depth", "5")),
        ("--seed 0: it is about --simulate", ("ks", "--seed", "0")),
    ],
)
def test_the_command_refuses_in_one_line(capsys, says, arguments):
    assert run(["tlc", *arguments, "--sends", "1"]) == 2
    out, err = capsys.readouterr()
    assert out == "" and err.startswith(f"precede: {says}") and err.count("\n") == 1
