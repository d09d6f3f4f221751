"""Tests of exporting a trace as a TLA+ module, which TLC must follow to its end, and of importing TLC's
counterexamples.

Names such as KS-6c identify stored counterexamples in proofs/refutations. An image is a state written as the values of
the TLA+ variables. "Kept" is the name that these tests give to the exported module.
"""

import json
import subprocess

import pytest

from precede.checker.cli import run
from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import ReceiveEvent, SendEvent
from precede.checker.core.tla_specs import SPEC_MODULES
from precede.checker.core.trace import read_trace, record_trace, write_trace
from precede.checker.core.trace.replay import load_trace_model
from precede.checker.output.interchange.from_tlc import read_output
from precede.checker.output.interchange.tla import to_tla
from precede.checker.support.errors import UsageError
from precede.checker.support.java import find_jar, find_java
from precede.checker.tlc.common.values import Function, format_value
from precede.checker.tlc.cross_check.configuration import write_specification
from precede.checker.tlc.cross_check.runner import build_tlc_command
from precede.checker.tlc.cross_check.trace_encoding import FLAT_OPERATORS
from tests.common.fixtures.exported_runs import refutation_trace, sample_trace, tla_states
from tests.common.fixtures.schedules import calls_of, hostile_trace
from tests.common.support.java import needs_java


def format_as_tlc(images, violated="CausalOrder"):
    """A counterexample as TLC prints it without -tool."""
    lines = [f"Error: Invariant {violated} is violated.", "Error: The behavior up to this point is:"]
    for number, image in enumerate(images, 1):
        lines.append(f"State {number}: <{'Initial predicate' if number == 1 else 'Next line 9 of module M'}>")
        lines += [f"/\\ {name} = {format_value(value)}" for name, value in image.items()]
        lines.append("")
    return "\n".join([*lines, "12 states generated, 10 distinct states found, 2 states left on queue."])


@pytest.mark.parametrize("name", ["C-B-1-RST-1b", "KS-6c"])
def test_a_printed_tlc_counterexample_is_imported_as_the_same_trace(name, tmp_path, capsys):
    trace = refutation_trace(name)
    calls = ModelCalls(load_trace_model(trace), trace.bounds)
    file = tmp_path / "tlc.txt"
    file.write_text(format_as_tlc(tla_states(calls, trace.bounds, trace.schedule)))
    assert read_output(file)[0].violated == "CausalOrder"
    readings = [part for id, letter in trace.readings.items() for part in ("--reading", f"{id}{letter}")]
    out = tmp_path / "out.json"
    sizes = ["--processes", str(trace.bounds.processes), "--sends", str(trace.bounds.sends)]
    assert run(["trace", "import", str(file), "-o", str(out), "--model", trace.model, *readings, *sizes]) == 0
    found = read_trace(out)
    assert found.source == "TLC" and found.violation.property == "CausalOrder"
    assert found.schedule == trace.schedule
    assert run(["trace", "replay", str(out)]) == 0


@pytest.mark.parametrize("ends", ["\n", "\r\n"])
def test_truncated_tlc_output_is_refused_and_complete_output_is_read(ends, tmp_path, capsys):
    trace = refutation_trace("KS-6c")
    calls = ModelCalls(load_trace_model(trace), trace.bounds)
    output = format_as_tlc(tla_states(calls, trace.bounds, trace.schedule)).replace("\n", ends)
    file, options = tmp_path / "tlc.txt", ("--model", "ks", "--reading", "KS-6c", "--sends", str(trace.bounds.sends))
    for length in (*range(100, len(output) - 100, 400), len(output)):
        file.write_bytes(output[:length].encode())
        code = run(["trace", "import", str(file), "-o", str(tmp_path / "x.json"), *options])
        assert code == 0 if length == len(output) else code in (150, 153)
        assert capsys.readouterr().err.count("\n") == (code != 0)


def to_tlc_json(value):
    """A value in the JSON of TLC, where a set is a list too."""
    if isinstance(value, Function):
        return {str(argument): to_tlc_json(part) for argument, part in value.pairs}
    if isinstance(value, tuple | frozenset):
        return [to_tlc_json(part) for part in value]
    return value


@pytest.mark.parametrize("name", ["C-B-1-RST-1b", "KS-2a"])
def test_a_counterexample_that_tlc_dumped_becomes_the_same_run(name, tmp_path, capsys):
    trace = refutation_trace(name)
    images = tla_states(ModelCalls(load_trace_model(trace), trace.bounds), trace.bounds, trace.schedule)
    states = [[n, {v: to_tlc_json(part) for v, part in image.items()}] for n, image in enumerate(images, 1)]
    file, out = tmp_path / "dump.json", tmp_path / "x.json"
    file.write_text(json.dumps({"counterexample": {"action": [], "state": states}}))
    readings = [part for id, letter in trace.readings.items() for part in ("--reading", f"{id}{letter}")]
    options = ["--model", trace.model, *readings, "--sends", str(trace.bounds.sends)]
    assert run(["trace", "import", str(file), "-o", str(out), *options]) == 0
    assert read_trace(out).schedule == trace.schedule
    states[1][1]["past"] = []
    file.write_text(json.dumps({"counterexample": {"action": [], "state": states}}))
    assert run(["trace", "import", str(file), "-o", str(out), *options]) == 150
    assert "step 1 of TLC's counterexample is no step" in capsys.readouterr().err


def test_states_of_another_model_are_refused(tmp_path, capsys):
    trace = refutation_trace("KS-6c")
    file = tmp_path / "tlc.txt"
    calls = ModelCalls(load_trace_model(trace), trace.bounds)
    file.write_text(format_as_tlc(tla_states(calls, trace.bounds, trace.schedule)))
    assert run(["trace", "import", str(file), "-o", str(tmp_path / "x.json"), "--model", "rst"]) == 150
    assert capsys.readouterr().err.count("\n") == 1


def test_a_name_that_tla_does_not_allow_is_refused():
    with pytest.raises(UsageError, match="not a valid TLA"):
        to_tla(refutation_trace("KS-6c"), "my-run")


@pytest.mark.external
@needs_java
@pytest.mark.parametrize("name", [pytest.param("KS-6c", marks=pytest.mark.external), "PRS-5"])
def test_tlc_follows_the_module_to_its_end(name, tmp_path):
    trace = refutation_trace(name)
    write_trace(trace, tmp_path / "kept.json")
    assert run(["trace", "export", str(tmp_path / "kept.json"), "--to", "tla", "-o", str(tmp_path / "Kept.tla")]) == 0
    command = build_tlc_command(find_java(), find_jar(), tmp_path, "Kept", 1, None, False)
    found = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120)
    assert found.returncode == 12, found.stdout[-2000:]
    assert f"{len(trace.steps) + 1} distinct states found" in found.stdout


def long_run(sends: int, kind: str = "ks"):
    """Return a trace in which P1 multicasts `sends` messages to P2 and P3, and P2 delivers the first half."""
    calls = calls_of(kind, Bounds(3, sends))
    schedule = [SendEvent(1, frozenset({2, 3}))] * sends + [ReceiveEvent(2, (1, n + 1)) for n in range(sends // 2)]
    return record_trace(calls, calls.bounds, tuple(schedule))


@pytest.mark.parametrize("model", [pytest.param("ks", marks=pytest.mark.external), "ks-complement"])
def test_the_module_size_is_linear_in_the_number_of_steps(model):
    short, long = (len(to_tla(long_run(sends, model), "Kept")[0]) for sends in (24, 48))
    assert long < 2.5 * short < 250_000


@needs_java
@pytest.mark.parametrize(
    ("name", "invariant"),
    [("C-B-1-RST-1b", "CausalOrder"), pytest.param("KS-2a", "RedundantInState", marks=pytest.mark.external)],
)
def test_tlc_sees_the_violation_in_the_module(name, invariant, tmp_path):
    trace = refutation_trace(name)
    module, configuration = to_tla(trace, "Kept")
    write_specification(tmp_path, trace.model, "")
    (tmp_path / "Kept.tla").write_text(module)
    (tmp_path / "Kept.cfg").write_text(configuration)
    command = build_tlc_command(find_java(), find_jar(), tmp_path, "Kept", 1, None, False)
    found = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120)
    assert f"Invariant {invariant} is violated" in found.stdout


@needs_java
@pytest.mark.external
def test_the_operators_on_flat_pasts_fit_into_every_specification(tmp_path):
    """TLA+'s parser SANY must accept `FLAT_OPERATORS`, the exported definitions of causal pasts, in a module that
    extends any of the specifications."""
    write_specification(tmp_path, "ks", "")
    modules = [f"Kept{module}" for module in SPEC_MODULES.values()]
    for module in modules:
        operators = FLAT_OPERATORS.format("Trace")
        text = f"---- MODULE {module} ----\nEXTENDS {module[4:]}\nTraceSends == {{}}\n{operators}\n====\n"
        (tmp_path / f"{module}.tla").write_text(text)
    command = [find_java(), "-cp", str(find_jar()), "tla2sany.SANY", *(f"{module}.tla" for module in modules)]
    found = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120)
    assert found.returncode == 0 and "rrors" not in found.stdout, found.stdout
    assert found.stdout.count("Semantic processing of module Kept") == len(modules)


@needs_java
@pytest.mark.parametrize("kind", [pytest.param("faults", marks=pytest.mark.external), "hostile"])
def test_a_run_without_a_specification_is_a_module_that_tla_parses(kind, tmp_path):
    evil = '---- MODULE x ----\n"\\ EXTENDS {'
    trace = (
        sample_trace("faults")
        if kind == "faults"
        else hostile_trace(tmp_path, evil, {evil: [evil, {"set": [evil, 1]}]})
    )
    module, configuration = to_tla(trace, "Kept")
    assert configuration is None
    (tmp_path / "Kept.tla").write_text(module)
    command = [find_java(), "-cp", str(find_jar()), "tla2sany.SANY", "Kept.tla"]
    found = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=60)
    assert found.returncode == 0 and "Semantic processing of module Kept" in found.stdout, found.stdout
