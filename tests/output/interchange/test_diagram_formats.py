"""Tests of export to ShiViz, Mermaid and DOT: the whole run is present, and strings from the trace are escaped.

`refutation_trace(id)` loads a stored counterexample from proofs/refutations. `SAMPLE_RUNS` has a model and bounds for
each kind of run, such as one with multicasts or with control messages. `EVIL` is a string that would break each format
unless it is escaped.
"""

import json
import re
import shutil
import subprocess
from collections import defaultdict
from itertools import pairwise
from xml.etree import ElementTree

import pytest

from precede.checker.cli import run
from precede.checker.core.trace import write_trace
from precede.checker.core.trace.lifetimes import packet_lifetimes
from precede.checker.output.interchange import export
from precede.checker.output.interchange.dot import to_dot
from precede.checker.output.interchange.mermaid import escape, to_mermaid
from precede.checker.output.interchange.shiviz import EXPRESSION, host_name, to_shiviz
from tests.common.fixtures.exported_runs import SAMPLE_RUNS, refutation_trace, sample_trace
from tests.common.fixtures.schedules import hostile_trace

EVIL = 'x"];\nend\n}# %%; <script>alert(1)</script> {"process1": 9}\n---- MODULE y ----'


def parse_shiviz(log):
    """Host and clock of each event, as ShiViz finds them."""
    first, delimiter, log = log.split("\n", 2)  # as its file chooser does
    assert (first, delimiter) == (EXPRESSION, "")
    expression = re.compile(first.replace("(?<", "(?P<"))
    found = [(m["host"], json.loads(m["clock"])) for m in expression.finditer(log)]
    assert len(found) * 2 == len(log.splitlines())
    return found


def happens_before(a, b):
    return a != b and all(count <= b.get(name, 0) for name, count in a.items())


@pytest.mark.parametrize("kind", SAMPLE_RUNS)
def test_the_clocks_of_a_shiviz_log_are_happened_before(kind):
    trace = sample_trace(kind, seed=3)
    events = parse_shiviz(to_shiviz(trace))
    by_host = defaultdict(list)
    for name, clock in events:
        by_host[name].append(clock)
        assert clock[name] == len(by_host[name])  # a process counts its own events
    for clocks in by_host.values():
        assert all(happens_before(a, b) for a, b in pairwise(clocks))
    event_number = {}
    for i, step in enumerate(trace.steps):
        if step.kind not in ("duplicate", "lose"):
            for state in step.states:
                event_number[i, state.process] = sum(p == state.process and j <= i for j, p in event_number) + 1
    for lifetime in packet_lifetimes(trace):
        packet = lifetime.packet
        if lifetime.ended is not None and not lifetime.is_lost and lifetime.copied_from is None:
            sent = by_host[host_name(packet.sender)][event_number[lifetime.sent, packet.sender] - 1]
            received = by_host[host_name(packet.to)][event_number[lifetime.ended, packet.to] - 1]
            assert happens_before(sent, received)


def test_a_known_run_gets_the_expected_shiviz_clocks():
    events = parse_shiviz(to_shiviz(refutation_trace("C-B-1-RST-1b")))
    assert [(name, clock) for name, clock in events] == [
        ("process3", {"process3": 1}),
        ("process1", {"process1": 1, "process3": 1}),
        ("process1", {"process1": 2, "process3": 1}),
        ("process2", {"process1": 2, "process2": 1, "process3": 1}),
    ]


@pytest.mark.parametrize("kind", SAMPLE_RUNS)
def test_mermaid_has_an_arrow_for_every_receipt(kind):
    trace = sample_trace(kind)
    lines = to_mermaid(trace).splitlines()
    arrows = [line for line in lines if re.match(r"\s+p\d+-{1,2}\)p\d+: ", line)]
    assert lines[0] == "sequenceDiagram"
    assert len(arrows) == sum(step.kind == "receive" for step in trace.steps)


def test_mermaid_text_is_letters_digits_and_codes_only(tmp_path):
    assert escape("a;b#c<d>") == "a#59;b#35;c#60;d#62;"
    for line in to_mermaid(hostile_trace(tmp_path, EVIL, {"set": [EVIL]})).splitlines()[4:]:
        text = line.partition(": ")[2]
        assert re.fullmatch(r"(?:[\w .,()+/='-]|#\d+;)*", text)


@pytest.mark.parametrize("kind", SAMPLE_RUNS)
def test_dot_has_a_node_for_every_event_and_an_edge_for_every_packet(kind):
    trace = sample_trace(kind)
    text = to_dot(trace)
    nodes = re.findall(r"^    (s\d+p\d+) \[", text, re.MULTILINE)
    events = [(i, s.process) for i, step in enumerate(trace.steps, 1) for s in step.states]
    assert sorted(nodes) == sorted(f"s{i}p{p}" for i, p in events)
    sent = sum(len(step.packets) for step in trace.steps if step.kind != "duplicate")
    assert len(re.findall(r"^  s\d+p\d+ -> \w+ \[color=\"", text, re.MULTILINE)) == sent


@pytest.mark.skipif(shutil.which("dot") is None, reason="no Graphviz here")
def test_graphviz_renders_a_trace_with_hostile_strings(tmp_path):
    text = to_dot(hostile_trace(tmp_path, EVIL, {"set": [EVIL]}))
    drawn = subprocess.run(["dot", "-Tsvg"], input=text, capture_output=True, text=True, timeout=60)
    assert drawn.returncode == 0 and not drawn.stderr and "<script" not in drawn.stdout


def test_the_svg_is_that_of_trace_draw(tmp_path):
    trace, file, drawing = refutation_trace("KS-6c"), tmp_path / "run.json", tmp_path / "run.svg"
    write_trace(trace, file)
    assert run(["trace", "draw", str(file), "-o", str(drawing)]) == 0
    (text,) = export(trace, "svg").values()
    assert text == drawing.read_text("utf-8")
    words = " ".join(ElementTree.fromstring(text).itertext()).split()
    assert {trace.names.message(step.id) for step in trace.steps} <= set(words)
