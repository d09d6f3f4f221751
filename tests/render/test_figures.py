"""Tests of the diagram as PDF, PNG and TikZ, and of the SVG in a converter."""

import io
import shutil
import subprocess
from dataclasses import replace
from itertools import combinations
from xml.etree import ElementTree

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st
from PIL import Image

from precede import read_trace
from precede.checker.cli import run
from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace.data import FailingStep, Violation
from precede.checker.papers.counterexample_files import FOLDER
from precede.checker.render.figures import draw_figure
from precede.checker.render.labels import fit_layout, place_labels
from precede.checker.render.layout import wrap_caption
from precede.checker.render.renderer import draw_diagram
from precede.checker.render.shapes import Caption, Outline, read_picture
from precede.checker.render.svg import shorten_names
from precede.checker.render.tikz import escape_tex

FILE = FOLDER / "RST-1b.json"
TRACE = read_trace(FILE)
SVG = "{http://www.w3.org/2000/svg}"
HOSTILE = ("}\\input{x}%", "$a_b^^5c&#~", 'é λ 中 <|>"`--', "];\\end{x}")


def named(trace, *labels, processes=()):
    messages = [step.id for step in trace.steps if step.is_send]
    return replace(trace, names=DisplayNames(processes, dict(zip(messages, labels, strict=False))))


def captions(trace, heading=True):
    return [shape for shape in read_picture(draw_diagram(trace, heading)).shapes if isinstance(shape, Caption)]


@pytest.mark.parametrize("command", ["draw", "export"])
@pytest.mark.parametrize(
    ("name", "start"), [("x.pdf", b"%PDF"), ("x.PNG", b"\x89PNG"), ("x.tex", b"% A space"), ("x.svg", b"<svg")]
)
def test_the_ending_selects_the_format(tmp_path, command, name, start):
    assert run(["trace", command, str(FILE), "-o", str(tmp_path / name)]) == 0
    assert (tmp_path / name).read_bytes().startswith(start)


@pytest.mark.parametrize(
    ("name", "format"), [("x.mmd", "mermaid"), ("x.dot", "dot"), ("x.itf.json", "itf"), ("x.log", "shiviz")]
)
def test_export_by_ending_gives_what_the_option_gives(tmp_path, capsys, name, format):
    assert run(["trace", "export", str(FILE), "-o", str(tmp_path / name)]) == 0
    assert run(["trace", "export", str(FILE), "--to", format, "-o", "-"]) == 0
    assert (tmp_path / name).read_text() == capsys.readouterr().out


def test_without_a_heading_only_the_heading_is_missing(tmp_path):
    assert run(["trace", "draw", str(FILE), "--no-heading", "-o", str(tmp_path / "x.tikz")]) == 0
    assert "violates" not in (tmp_path / "x.tikz").read_text() and "process 3" in (tmp_path / "x.tikz").read_text()
    whole, bare = ([caption.text for caption in captions(TRACE, heading)] for heading in (True, False))
    assert [whole[1], *whole[1 - len(bare) :]] == bare and any(text.startswith("violates") for text in whole)


@pytest.mark.parametrize("heading", [True, False])
def test_a_picture_names_exactly_the_readings_that_are_not_the_default(heading):
    trace = read_trace(FOLDER / "GK-3a.json")
    for letter, marks in (("a", ["not the default reading: GK-3a"]), ("b", [])):
        shown = captions(replace(trace, readings=trace.readings | {"GK-3": letter}), heading)
        assert [caption.text for caption in shown if "reading" in caption.text] == marks


def test_the_shapes_have_every_text_and_every_line_of_the_svg():
    svg = draw_diagram(TRACE)
    root = ElementTree.fromstring(svg)
    texts = [text.text for text in root.iter(f"{SVG}text") if text.get("class") != "halo"]
    assert [caption.text for caption in captions(TRACE)] == texts
    dashed = [shape for shape in read_picture(svg).shapes if isinstance(shape, Outline) and shape.dashes]
    assert len(dashed) == svg.count("stroke-dasharray")


@pytest.mark.slow
@pytest.mark.parametrize("format", ["pdf", "png"])
def test_labels_are_not_read_as_mathematics_and_the_bytes_are_repeatable(format):
    trace = named(TRACE, "$\\frac{$", "中")
    assert draw_figure(trace, format) == draw_figure(trace, format)


@seed(1)
@settings(max_examples=60, deadline=None)
@given(st.text(st.sampled_from("\\{}%$^#&_~ a\né中") | st.characters(), max_size=12))
def test_escaped_text_is_ascii_with_balanced_groups_and_no_comment(text):
    escaped = escape_tex(text).replace("\\{", "").replace("\\}", "").replace("\\%", "").replace("\\$", "")
    assert escaped.isascii() and escaped.isprintable() and "%" not in escaped and "^^" not in escaped
    assert escaped.count("{") == escaped.count("}") and escaped.count("$") % 2 == 0


def test_long_names_stay_distinct():
    raft = ["AppendEntriesRequest(1)", "AppendEntriesResponse(1)", "RequestVoteResponse(1)"]
    assert list(shorten_names(raft).values()) == ["Append…Request(1)", "Appen…Response(1)", "Reque…Response(1)"]
    ids = [f"order-2024-{middle}-payment-service" for middle in ("17", "18", "17-17-17-17-1", "17-17-17-17-2")]
    assert len(set(shorten_names(ids).values())) == 4 and max(map(len, shorten_names(ids[:2]).values())) == 18


def test_long_names_neither_overlap_nor_make_the_figure_very_wide():
    trace = named(TRACE, "AppendEntriesRequest(1)", "AppendEntriesResponse(1)")
    layout = fit_layout(trace)
    boxes = [label.box for label in place_labels(trace, layout).marks]
    assert layout.width < 900
    assert not any(a[0] < b[2] and b[0] < a[2] and a[1] < b[3] and b[1] < a[3] for a, b in combinations(boxes, 2))


def test_a_failing_step_is_marked_after_the_last_one():
    sentence = "the model fails in step 2: receive 1.1 at 3"
    violation = Violation("NoFailure", sentence, failing_step=FailingStep("receive 1.1 at 3", (1, 1), 3))
    trace = replace(TRACE, steps=TRACE.steps[:1], violation=violation)
    layout, texts = fit_layout(trace), [caption.text for caption in captions(trace, heading=False)]
    assert "2 fails" in texts and sentence in texts and not any("violated" in text for text in texts)
    rings = ElementTree.fromstring(draw_diagram(trace)).find(f".//{SVG}g[@class='violation']/{SVG}circle")
    assert float(rings.get("cx")) > layout.end and float(rings.get("cy")) == layout.y(3)


@pytest.mark.external
def test_cairosvg_keeps_the_labels():
    try:
        import cairosvg
    except OSError:
        pytest.skip("no Cairo: apt-get install libcairo2 brings it")
    image = Image.open(io.BytesIO(cairosvg.svg2png(draw_diagram(TRACE).encode(), scale=3))).convert("L")
    labels = [caption for caption in captions(TRACE) if caption.halo]
    for label in labels:
        x, y = label.position
        pixels = image.crop((3 * x, 3 * (y - 9), 3 * (x + 18), 3 * y)).histogram()
        assert sum(pixels[:150]) > 100, label
    assert len(labels) >= 4


@pytest.mark.external
@pytest.mark.skipif(not shutil.which("pdflatex"), reason="no TeX: apt-get install texlive-pictures brings it")
def test_tex_compiles_a_figure_whose_labels_look_like_commands(tmp_path):
    trace = named(TRACE, *HOSTILE[:2], processes=(*HOSTILE[2:], "".join(map(chr, range(33, 48)))))
    (tmp_path / "figure.tex").write_bytes(draw_figure(trace, "tikz"))
    document = r"\documentclass{article}\usepackage{tikz}\begin{document}\input{figure}\end{document}"
    (tmp_path / "paper.tex").write_text(document)
    command = ["pdflatex", "-no-shell-escape", "-halt-on-error", "-interaction=nonstopmode", "paper.tex"]
    compiled = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, errors="replace")
    assert compiled.returncode == 0, compiled.stdout
    assert "Missing character" not in (tmp_path / "paper.log").read_text(errors="replace")


def test_a_long_name_of_a_step_is_broken_between_its_words():
    assert wrap_caption("AcknowledgeCommand", 90) == ["Acknowledge", "Command"]
    assert wrap_caption("SendAck", 90) == ["SendAck"]
