"""Reads the SVG of a diagram as a flat list of shapes, from which the other formats are drawn.

So all formats have one layout, and a new mark appears in each. Only the elements that `svg` builds are understood.
Coordinates are pixels, with y downwards, and colours are "#rrggbb".
"""

import re
from collections.abc import Iterator
from typing import NamedTuple
from xml.etree import ElementTree

from .svg import HALO_CLASS

Point = tuple[float, float]
Segment = tuple[Point, ...]
"""The end point of a straight line, or the two control points and the end point of a cubic curve."""

CIRCLE_CONTROL = 0.5523
"""The distance of the control points with which a cubic curve is closest to a quarter of the unit circle."""


class Outline(NamedTuple):
    """A line or a closed figure. `fill` and `stroke` are colours or None; `dashes` are lengths, on and off in turn."""

    start: Point
    segments: tuple[Segment, ...]
    is_closed: bool
    fill: str | None
    stroke: str | None
    width: float = 1
    dashes: tuple[float, ...] = ()
    has_round_caps: bool = False


class Caption(NamedTuple):
    """A line of text. `anchor` is "start", "middle" or "end", and `halo` the width of its white outline, or 0."""

    text: str
    position: Point
    size: float
    colour: str
    is_bold: bool
    anchor: str
    halo: float


class Picture(NamedTuple):
    """The shapes of a diagram, from the background to the foreground."""

    width: float
    height: float
    shapes: tuple[Outline | Caption, ...]


def read_picture(svg: str) -> Picture:
    """Convert a document of `draw_diagram`."""
    root = ElementTree.fromstring(svg)
    patterns = {f"url(#{pattern.get('id')})": pattern for pattern in root.iterfind(".//{*}pattern")}
    return Picture(_number(root, "width"), _number(root, "height"), tuple(_read_group(root, (0, 0), patterns)))


def _number(element: ElementTree.Element, name: str, default: float = 0) -> float:
    return float(element.get(name, default))


def _numbers(text: str) -> list[float]:
    return [float(number) for number in re.findall(r"-?[\d.]+(?:e[-+]?\d+)?", text)]


def _points(text: str) -> list[Point]:
    numbers = _numbers(text)
    return list(zip(numbers[::2], numbers[1::2], strict=True))


def _read_group(
    group: ElementTree.Element, offset: Point, patterns: dict[str, ElementTree.Element]
) -> Iterator[Outline | Caption]:
    shift_x, shift_y = _numbers(group.get("transform", "0 0"))
    offset = offset[0] + shift_x, offset[1] + shift_y
    halo = 0.0  # the white outline of a text is an element of its own, just before it
    for element in group:
        *_namespace, tag = element.tag.split("}")
        if tag == "g":
            yield from _read_group(element, offset, patterns)
        elif element.get("class") == HALO_CLASS:
            halo = _number(element, "stroke-width")
        elif tag == "text":
            yield _read_caption(element, offset, halo)
            halo = 0
        elif tag not in ("title", "defs"):
            outline = _read_outline(tag, element, offset)
            yield from _hatch(outline, patterns[outline.fill]) if outline.fill in patterns else [outline]


def _read_caption(element: ElementTree.Element, offset: Point, halo: float) -> Caption:
    return Caption(
        text=element.text or "",
        position=(offset[0] + _number(element, "x"), offset[1] + _number(element, "y")),
        size=_number(element, "font-size"),
        colour=element.get("fill", "#000000"),
        is_bold=_number(element, "font-weight") >= 600,
        anchor=element.get("text-anchor", "start"),
        halo=halo,
    )


def _read_outline(tag: str, element: ElementTree.Element, offset: Point) -> Outline:
    (start,), *segments = (
        tuple((x + offset[0], y + offset[1]) for x, y in segment) for segment in _read_geometry(tag, element)
    )
    fill = element.get("fill", "none")
    return Outline(
        start=start,
        segments=tuple(segments),
        is_closed=tag not in ("line", "path"),
        fill=None if fill == "none" else fill,
        stroke=element.get("stroke"),
        width=_number(element, "stroke-width", 1),
        dashes=tuple(_numbers(element.get("stroke-dasharray", ""))),
        has_round_caps=element.get("stroke-linecap") == "round",
    )


def _read_geometry(tag: str, element: ElementTree.Element) -> list[Segment]:
    """Return the starting point of an element, as a segment, and then its segments."""
    if tag == "circle":
        return _circle(_number(element, "cx"), _number(element, "cy"), _number(element, "r"))
    if tag == "path":  # one quadratic curve, with the control point (x, y); convert it to a cubic one
        (x1, y1), (x, y), (x2, y2) = _points(element.get("d", ""))
        return [((x1, y1),), (((x1 + 2 * x) / 3, (y1 + 2 * y) / 3), ((x2 + 2 * x) / 3, (y2 + 2 * y) / 3), (x2, y2))]
    if tag == "line":
        corners = [(_number(element, f"x{end}"), _number(element, f"y{end}")) for end in (1, 2)]
    elif tag == "rect":
        left, top = _number(element, "x"), _number(element, "y")
        right, bottom = left + _number(element, "width"), top + _number(element, "height")
        corners = [(left, top), (right, top), (right, bottom), (left, bottom)]
    else:
        corners = _points(element.attrib["points"])
    return [(corner,) for corner in corners]


def _circle(x: float, y: float, radius: float) -> list[Segment]:
    quarter: Segment = ((1, CIRCLE_CONTROL), (CIRCLE_CONTROL, 1), (0, 1))
    segments: list[Segment] = [((1, 0),)]
    for _ in range(4):
        segments.append(quarter)
        quarter = tuple((-dy, dx) for dx, dy in quarter)
    return [tuple((x + radius * dx, y + radius * dy) for dx, dy in segment) for segment in segments]


def _hatch(bar: Outline, pattern: ElementTree.Element) -> Iterator[Outline]:
    """Draw a rectangle with the stripes of a pattern as lines, which every format has."""
    left, top = bar.start
    _top_right, ((right, bottom),), _bottom_left = bar.segments
    _background, stripe = pattern
    spacing, width = _number(pattern, "width"), _number(stripe, "width")
    colour = _blend_with_white(stripe.attrib["fill"], _number(stripe, "fill-opacity"))
    yield bar._replace(fill="#ffffff", stroke=None)
    if pattern.get("patternTransform") == "rotate(90)":
        heights = (top + spacing * i for i in range(1, int((bottom - top) / spacing) + 1))
        stripes = [((left, y), (right, y)) for y in heights]
    else:
        step, slant = spacing * 2**0.5, bottom - top - 1
        starts = (left + 0.5 + step * i for i in range(int((right - left - 1 - slant) / step) + 1))
        stripes = [((x, bottom - 0.5), (x + slant, top + 0.5)) for x in starts if x + slant < right]
    yield from (
        Outline(start, ((end,),), is_closed=False, fill=None, stroke=colour, width=width) for start, end in stripes
    )
    yield bar._replace(fill=None)


def _blend_with_white(colour: str, opacity: float) -> str:
    return "#" + bytes(round(255 - opacity * (255 - part)) for part in bytes.fromhex(colour[1:])).hex()
