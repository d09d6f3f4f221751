"""Writes a diagram as PDF or PNG, with Matplotlib."""

import io
from collections.abc import Iterator
from typing import Literal

from matplotlib import font_manager, patheffects, style
from matplotlib.figure import Figure
from matplotlib.patches import PathPatch
from matplotlib.path import Path
from matplotlib.text import Text
from matplotlib.transforms import Affine2D, Transform

from .shapes import Caption, Outline, Picture

PIXELS_PER_INCH = 96
POINTS_PER_PIXEL = 72 / PIXELS_PER_INCH
PNG_SCALE = 3
"""Image pixels for each pixel of the layout: 288 dpi, which is enough for print."""
MAX_PNG_SIDE = 30_000
MAX_PNG_PIXELS = 60_000_000
FONT = "DejaVu Sans"
"""It comes with Matplotlib, so the picture is the same on every machine."""
FONT_SCALE = 0.88
"""That font is wider than the fonts that the layout assumes."""
ALIGNMENTS: dict[str, Literal["left", "center", "right"]] = {"start": "left", "middle": "center", "end": "right"}
SETTINGS = {"pdf.fonttype": 42, "lines.scale_dashes": False}
"""Publishers refuse the default fonts of type 3."""
METADATA = {"pdf": {"Creator": "precede", "CreationDate": None}, "png": {"Software": "precede"}}


def plot_picture(picture: Picture, format: str) -> bytes:
    """Return the content of a file in the format "pdf" or "png". The same picture always gives the same bytes."""
    width, height = picture.width, picture.height
    scale = min(PNG_SCALE, MAX_PNG_SIDE / max(width, height), (MAX_PNG_PIXELS / (width * height)) ** 0.5)
    content = io.BytesIO()
    with style.context(["default", SETTINGS]):
        figure = Figure(figsize=(width / PIXELS_PER_INCH, height / PIXELS_PER_INCH))
        transform = Affine2D().scale(1 / width, -1 / height).translate(0, 1) + figure.transFigure
        for layer, artist in enumerate(_artists(picture, transform)):
            artist.set_zorder(layer)
            figure.add_artist(artist)
        figure.savefig(content, format=format, dpi=PIXELS_PER_INCH * scale, metadata=METADATA[format])
    return content.getvalue()


def _artists(picture: Picture, transform: Transform) -> Iterator[PathPatch | Text]:
    for shape in picture.shapes:
        if isinstance(shape, Outline):
            yield _patch(shape, transform)
            continue
        if shape.halo:  # an effect turns text into curves, so the text itself follows without one
            halo = _text(shape._replace(colour="#ffffff"), transform)
            halo.set_path_effects([patheffects.Stroke(linewidth=shape.halo * POINTS_PER_PIXEL, foreground="white")])
            yield halo
        yield _text(shape, transform)


def _patch(outline: Outline, transform: Transform) -> PathPatch:
    points, codes = [outline.start], [Path.MOVETO]
    for segment in outline.segments:
        points += segment
        codes += [Path.LINETO if len(segment) == 1 else Path.CURVE4] * len(segment)
    if outline.is_closed:
        points.append(outline.start)
        codes.append(Path.CLOSEPOLY)
    dashes = tuple(length * POINTS_PER_PIXEL for length in outline.dashes)
    return PathPatch(
        Path(points, codes),
        transform=transform,
        facecolor=outline.fill or "none",
        edgecolor=outline.stroke or "none",
        linewidth=outline.width * POINTS_PER_PIXEL,
        linestyle=(0, dashes) if dashes else "solid",
        capstyle="round" if outline.has_round_caps else "butt",
    )


def _text(caption: Caption, transform: Transform) -> Text:
    return Text(
        *caption.position,
        _replace_missing_glyphs(caption.text),
        transform=transform,
        color=caption.colour,
        fontfamily=FONT,
        fontsize=caption.size * POINTS_PER_PIXEL * FONT_SCALE,
        fontweight="bold" if caption.is_bold else "normal",
        horizontalalignment=ALIGNMENTS[caption.anchor],
        verticalalignment="baseline",
        parse_math=False,
    )


def _replace_missing_glyphs(text: str) -> str:
    """Print a character that the font lacks as its code, [U+4E2D]. Empty boxes would make labels look alike."""
    font = font_manager.get_font(font_manager.findfont(FONT))
    return "".join(
        character if font.get_char_index(ord(character)) else f"[U+{ord(character):04X}]" for character in text
    )
