"""Builds SVG elements as strings.

All text and attributes are escaped here, and nowhere else. Untrusted input only ever appears as text.
"""

import re
from collections import defaultdict
from collections.abc import Iterable
from xml.sax.saxutils import escape, quoteattr

from precede.checker.core.trace.values import printable
from precede.checker.support.text import find_common_prefix

FONT = "Inter, Helvetica, Arial, 'Liberation Sans', 'DejaVu Sans', sans-serif"
MAX_NAME_LENGTH = 17
MAX_LAST_WORD = 13
HALO_CLASS = "halo"
Attributes = dict[str, str | float]


def element(tag: str, *children: str, **attributes: str | float) -> str:
    """Build an element from finished `children`. An underscore in an attribute name stands for a hyphen."""
    pairs = "".join(f" {key.rstrip('_').replace('_', '-')}={_quote(value)}" for key, value in attributes.items())
    return f"<{tag}{pairs}>{''.join(children)}</{tag}>" if children else f"<{tag}{pairs}/>"


def group(title: str, *children: str, **attributes: str | float) -> str:
    """Group elements under a tooltip, which screen readers also use."""
    return element("g", element("title", escape_text(title)), *children, **attributes)


def text(x: float, y: float, content: str, halo: float = 0, **attributes: str | float) -> str:
    """Build a line of text with its baseline at `y`. `halo` is the width of a white outline, which keeps it legible.

    The outline is an element of its own: CairoSVG and others ignore `paint-order`, and would paint it over the text.
    """
    front = element("text", escape_text(content), x=x, y=y, **attributes)
    if not halo:
        return front
    outline: Attributes = {"fill": "#ffffff", "stroke": "#ffffff", "stroke_width": halo, "stroke_linejoin": "round"}
    back = attributes | outline | {"class_": HALO_CLASS, "aria_hidden": "true"}
    return element("text", escape_text(content), x=x, y=y, **back) + front


def line(x1: float, y1: float, x2: float, y2: float, **attributes: str | float) -> str:
    """Build a straight line."""
    return element("line", x1=x1, y1=y1, x2=x2, y2=y2, **attributes)


def format_points(*corners: tuple[float, float]) -> str:
    """Format the corners of a polygon."""
    return " ".join(f"{round(x, 1):g},{round(y, 1):g}" for x, y in corners)


def escape_text(content: str) -> str:
    """Escape text content, keeping line breaks and replacing other control characters."""
    return "\n".join(escape(printable(part)) for part in content.split("\n"))


def shorten_name(name: str) -> str:
    """Shorten a name to fit beside a step mark. Both its ends are kept, since ids often differ only at the end.

    The last word of a name in camel case stays whole if it fits: "Appen…Response(1)".
    """
    if len(name) <= MAX_NAME_LENGTH:
        return name
    word = re.search(r"[A-Z][a-z]+[^A-Z]*$", name)
    tail = word[0] if word and len(word[0]) <= MAX_LAST_WORD else name[-(MAX_NAME_LENGTH // 2) :]
    return f"{name[: MAX_NAME_LENGTH - 1 - len(tail)]}…{tail}"


def shorten_names(names: Iterable[str]) -> dict[str, str]:
    """Return a short form of each name, by name. Names that would look alike keep the part in which they differ."""
    alike = defaultdict(list)
    for name in dict.fromkeys(names):
        alike[shorten_name(name)].append(name)
    short_names: dict[str, str] = {}
    for short, group in alike.items():
        # Keep both ends, and the part from just before the first difference. If that is not enough, keep the whole.
        start = max(len(find_common_prefix(group)) - 2, 4)
        forms = [short] if len(group) == 1 else [f"{n[:4]}…{n[start : start + 8]}…{n[-4:]}" for n in group]
        are_distinct = len(set(forms)) == len(group)
        short_names |= dict(zip(group, forms if are_distinct else group, strict=True))
    return short_names


def text_width(content: str, size: float) -> float:
    """Estimate the width in pixels of a short string of digits, slightly more than in any of the fonts."""
    return 0.62 * size * len(content)


def average_char_width(size: float) -> float:
    """Estimate the width in pixels of one character of running text."""
    return 0.53 * size


def _quote(value: str | float) -> str:
    return quoteattr(value) if isinstance(value, str) else f'"{round(value, 1):g}"'
