"""Tests of space-time diagrams in SVG: every step is drawn, labels do not overlap, and input strings are escaped.

A wait bar marks the time during which the receiver's delivery condition refuses a packet. In the schedule `TRIANGLE`,
P1 sends to P3 and then to P2, which delivers that message and sends to P3.
"""

import xml.etree.ElementTree as ElementTree
from dataclasses import replace
from itertools import combinations

import pytest

from precede.checker.core.bounds import Bounds
from precede.checker.core.result import Counterexample, ReceiveEvent, SendEvent
from precede.checker.core.trace import record_trace
from precede.checker.render.elements import find_arrows
from precede.checker.render.labels import place_labels
from precede.checker.render.layout import compute_layout
from precede.checker.render.renderer import draw_diagram
from precede.checker.render.style import OFFENDER, OVERTAKEN, role_of
from precede.checker.support.errors import UsageError
from tests.common.fixtures.schedules import (
    TRIANGLE,
    calls_of,
    hostile_trace,
    random_trace,
    start_scenario,
    triangle_trace,
    write_user_model,
)

SVG = "{http://www.w3.org/2000/svg}"


def render_svg(trace) -> ElementTree.Element:
    return ElementTree.fromstring(draw_diagram(trace))


def tooltips(root: ElementTree.Element, kind: str) -> list[str]:
    return [g.find(f"{SVG}title").text for g in root.iter(f"{SVG}g") if g.get("class") == kind]


def texts(root: ElementTree.Element) -> list[str]:
    return ["".join(t.itertext()) for t in root.iter(f"{SVG}text")]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_every_step_and_every_packet_has_its_mark_and_its_tooltip(seed):
    trace = random_trace("ks", Bounds(5, 12), 30, seed)
    root = render_svg(trace)
    assert len(tooltips(root, "event")) == len(trace.steps)
    assert len(tooltips(root, "message")) == sum(len(step.packets) for step in trace.steps)
    assert any(t.startswith("step 1: send ") for t in tooltips(root, "event"))


@pytest.mark.slow
@pytest.mark.parametrize("model", ["rst", "ks", "jang"])
@pytest.mark.parametrize("seed", range(5))
def test_at_five_processes_and_thirty_events_no_two_names_overlap(model, seed):
    trace = random_trace(model, Bounds(5, 12), 30, seed)
    assert len(trace.steps) == 30
    layout = compute_layout(trace)
    labels = place_labels(trace, layout)
    boxes = [label.box for label in (*labels.marks, *labels.in_transit.values())]
    for a, b in combinations(boxes, 2):
        assert a[2] <= b[0] or b[2] <= a[0] or a[3] <= b[1] or b[3] <= a[1]
    assert all(box[0] >= 0 and box[2] <= layout.width and box[1] >= 0 for box in boxes)


@pytest.mark.parametrize("seed", range(5))
def test_bars_of_waits_never_overlap_and_stay_between_their_process_and_the_next(seed):
    trace = random_trace("rst", Bounds(5, 12), 30, seed)
    layout = compute_layout(trace)
    bars = [(bar.process, *layout.bar_edges(bar)) for bar in layout.bars]
    assert bars
    for (p, left, right, y), (q, other_left, other_right, other_y) in combinations(bars, 2):
        assert p != q or y != other_y or right <= other_left or other_right <= left
    for p, left, right, y in bars:
        assert left < right and layout.y(p) < y
        assert y + 17 < (layout.y(p + 1) if p < 5 else layout.bottom)


def test_a_packet_waits_from_where_its_condition_first_failed_until_its_delivery():
    bounds = Bounds(3, 4)
    meanwhile = SendEvent(3, frozenset({1}))
    trace = record_trace(
        calls_of("rst", bounds), bounds, (*TRIANGLE, meanwhile, ReceiveEvent(3, (1, 1)), ReceiveEvent(3, (2, 1)))
    )
    waiting = [f for f in find_arrows(trace) if f.waits]
    assert [(f.message, f.waits_after, f.received) for f in waiting] == [((2, 1), 3, 6)]
    assert "has to wait after step 4" in tooltips(render_svg(trace), "wait")[0]


def test_a_label_moves_out_of_the_way_of_an_arrow(tmp_path):
    """P1's message stays in transit to P2, so its arrow passes over P2's last sends. The labels of those sends move
    below P2's line."""
    bounds = Bounds(2, 9)
    schedule = (SendEvent(1, frozenset({2})), *[SendEvent(2, frozenset({1}))] * 8)
    trace = record_trace(calls_of(write_user_model(tmp_path), bounds), bounds, schedule)
    layout = compute_layout(trace)
    labels = place_labels(trace, layout)
    assert labels.marks[1].y < layout.y(2), "nothing is in the way of 2.1"
    assert labels.marks[8].y > layout.y(2), "1.1 is in the way of 2.8"


def test_the_violated_pair_differs_in_colour_and_in_line_style(tmp_path):
    trace = triangle_trace(tmp_path)
    picture = draw_diagram(trace)
    for role in (OFFENDER, OVERTAKEN):
        assert f'stroke="{role.colour}"' in picture
    assert OFFENDER.dashes != OVERTAKEN.dashes and f'stroke-dasharray="{OVERTAKEN.dashes}"' in picture
    assert tooltips(render_svg(trace), "violation") == ["here CausalOrder is violated", "violated"]
    words = texts(render_svg(trace))
    assert "2.1: delivered too early" in words and "1.1: should have been delivered before" in words


def test_a_wrong_fact_marks_every_copy_of_the_message_that_it_is_about():
    """A fact is an item of control information about an earlier message. For a violation of Minimality, the diagram
    highlights that earlier message."""
    bounds = Bounds(3, 3)
    witness = Counterexample(TRIANGLE, "the copy of 2.1 to 3 carries a wrong fact", 2, (1, 1))
    trace = record_trace(calls_of("ks", bounds), bounds, TRIANGLE, property="Minimality", witness=witness)
    assert [f.message for f in find_arrows(trace) if role_of(trace, f.message, f.to) is OFFENDER] == [(1, 1)]
    early = replace(trace, violation=replace(trace.violation, property="CausalOrder"))
    assert not [f for f in find_arrows(early) if role_of(early, f.message, f.to) is OFFENDER]


def test_a_bar_is_plain_from_the_step_that_ends_its_wait():
    """Process 3 delivers 1.1 in step 3, which frees 1.2 there. At process 2 it waits to the end."""
    sends = (SendEvent(1, frozenset({2, 3})),) * 2
    trace = record_trace(calls_of("ks", Bounds(3, 2)), Bounds(3, 2), (*sends, ReceiveEvent(3, (1, 1))))
    root = render_svg(trace)
    (_,), (_, plain) = (group.findall(f"{SVG}rect") for group in root.iter(f"{SVG}g") if group.get("class") == "wait")
    assert float(plain.get("x")) == pytest.approx(compute_layout(trace).x(2), abs=0.1)
    assert plain.get("fill") == "#ffffff" and "no longer has to wait" in texts(root)


def test_an_undeliverable_message_keeps_its_wait_bar_to_the_end():
    bounds = Bounds(3, 3)
    witness = Counterexample(TRIANGLE, "nothing can be received", 3, (2, 1))
    trace = record_trace(calls_of("rst", bounds), bounds, TRIANGLE, property="Delivery", witness=witness)
    layout = compute_layout(trace)
    (bar,) = layout.bars
    assert layout.bar_edges(bar)[1] == layout.end and not bar.is_held
    assert "2.1: is not delivered" in texts(render_svg(trace))
    assert f"url(#wait-{OFFENDER.id})" in draw_diagram(trace)


def test_the_heading_names_model_system_and_property(tmp_path):
    words = " ".join(texts(render_svg(random_trace("ks", Bounds(3, 3), 5))))
    for part in ("Kshemkalyani-Singhal", "3 processes, at most 3 sends", "5 steps"):
        assert part in words
    assert "violates CausalOrder: process 3 delivers" in " ".join(texts(render_svg(triangle_trace(tmp_path))))


def test_markup_and_control_characters_in_a_trace_are_escaped(tmp_path):
    evil = "</text><script>alert(1)</script>\x00\x1b\"'&]]>\ud800"
    state = {evil: [evil, {"set": [evil]}]}
    trace = hostile_trace(tmp_path, evil, state)
    picture = draw_diagram(trace)
    picture.encode("utf-8")
    root = ElementTree.fromstring(picture)
    kinds = {element.tag.removeprefix(SVG) for element in root.iter()}
    assert "script" not in kinds
    assert kinds <= {"svg", "title", "defs", "pattern", "rect", "g", "text", "line", "circle", "polygon", "path"}
    assert all(not name.startswith("on") for element in root.iter() for name in element.attrib)


def test_a_very_long_explanation_is_truncated(tmp_path):
    trace = triangle_trace(tmp_path)
    long = replace(trace, violation=replace(trace.violation, explanation="very " * 10_000))
    assert float(render_svg(long).get("height")) < float(render_svg(trace).get("height")) + 200


def test_the_empty_run_and_self_addressed_messages_can_be_drawn(tmp_path):
    bounds = Bounds(3, 3)
    assert render_svg(record_trace(calls_of("rst", bounds), bounds, ())) is not None
    looped = random_trace("rst", Bounds(3, 5, self_addressed="network"), 15, readings=("RST-3b",))
    assert list(render_svg(looped).iter(f"{SVG}path"))
    at_once = random_trace("rst", Bounds(2, 3, self_addressed="at-send"), 9, readings=("RST-3b",))
    assert render_svg(at_once) is not None


def test_sixteen_processes_fit():
    trace = random_trace("rst", Bounds(16, 3, dests="broadcast"), 40)
    layout = compute_layout(trace)
    assert len(layout.rows) == 16 and layout.rows == tuple(sorted(layout.rows))
    assert render_svg(trace) is not None


def test_a_run_too_long_to_read_is_refused(tmp_path):
    trace = triangle_trace(tmp_path)
    with pytest.raises(UsageError, match="would not be legible"):
        draw_diagram(replace(trace, steps=trace.steps * 100))


def test_a_scenario_can_be_drawn():
    scenario, bounds, run = start_scenario("ks-fp2", "ks")
    schedule = []
    while events := run.enabled():
        run.apply(events[0])
        schedule.append(events[0])
    trace = record_trace(run.calls, bounds, tuple(schedule), scenario=scenario)
    assert "scenario ks-fp2" in texts(render_svg(trace))


def test_a_users_own_title_is_shown_as_it_is(tmp_path):
    bounds = Bounds(2, 1)
    trace = record_trace(calls_of(write_user_model(tmp_path), bounds), bounds, ())
    assert any(t.startswith("<b>no order</b> & no condition") for t in texts(render_svg(trace)))
