"""Writes a diagram as a TikZ picture. It needs only `\\usepackage{tikz}`, and uses the document's sans-serif font.

Labels are untrusted. Each character is either known to be harmless or replaced, so that no label is read as TeX.
"""

import unicodedata

from .shapes import Caption, Outline, Picture, Point

LINE_WIDTH = 344
"""In points: a line of the class `article` has 345. The narrowest diagram then has labels of about 6 pt."""
MAX_POINTS = 16_000
"""TeX has no longer dimension."""
FONT_SCALE = 0.96
"""Bold Computer Modern Sans is slightly wider than the fonts that the layout assumes."""
ANCHORS = {"start": "base west", "middle": "base", "end": "base east"}

HARMLESS = " .()/+=*@"
REPLACEMENTS = {
    **{character: f"\\{character}" for character in "#$%&_"},
    **{character: f"{{\\string{character}}}" for character in ":;!?"},  # active characters in French
    **{character: f"{{{character}}}" for character in "-,'[]"},  # they could form ligatures
    **{character: f"{{\\ttfamily\\char{ord(character)}}}" for character in '"`~^'},
    **{"\\": r"$\backslash$", "{": r"$\{$", "}": r"$\}$", "<": "$<$", ">": "$>$", "|": "$|$"},
    **{"…": r"\dots{}", "→": r"$\to$", "×": r"$\times$", "–": "{--}", "—": "{---}", "ß": r"\ss{}", "ø": r"\o{}"},
}
ACCENTS = dict(zip("\u0300\u0301\u0302\u0303\u0304\u0307\u0308\u030a\u030c\u0327", "`'^~=.\"rvc", strict=True))
GREEK = "αβγδεζηθικμνξπρστυφχψωΓΔΘΞΠΣΦΨΩ"


def to_tikz(picture: Picture) -> str:
    """Return a `tikzpicture` environment, in ASCII."""
    unit = min(LINE_WIDTH / picture.width, MAX_POINTS / picture.height)
    used = ((shape.colour,) if isinstance(shape, Caption) else (shape.fill, shape.stroke) for shape in picture.shapes)
    colours = sorted({colour for some in used for colour in some if colour})
    definitions = [f"\\definecolor{{{_colour(colour)}}}{{HTML}}{{{colour[1:].upper()}}}%" for colour in colours]
    commands = [_node(shape, unit) if isinstance(shape, Caption) else _path(shape, unit) for shape in picture.shapes]
    lines = [
        "% A space-time diagram by precede. Load \\usepackage{tikz}, and \\input this file.",
        "\\noindent\\begin{tikzpicture}[x=1pt, y=-1pt, every node/.style={inner sep=0pt}]%",
        *definitions,
        f"\\useasboundingbox (0,0) rectangle {_point((picture.width, picture.height), unit)};",
        *commands,
        "\\end{tikzpicture}%",
    ]
    return "\n".join(filter(None, lines)) + "\n"


def escape_tex(text: str) -> str:
    """Return TeX that prints a text. A character that the standard fonts lack is printed as its code, [U+4E2D]."""
    return "".join(map(_escape_character, unicodedata.normalize("NFC", text)))


def _escape_character(character: str) -> str:
    if character in HARMLESS or (character.isascii() and character.isalnum()):
        return character
    if character in REPLACEMENTS:
        return REPLACEMENTS[character]
    if character in GREEK or character in "λΛ":
        name = unicodedata.name(character).rpartition(" ")[2].replace("LAMDA", "LAMBDA")
        return f"$\\{name.lower() if character.islower() else name.capitalize()}$"
    letter, *marks = list(unicodedata.normalize("NFD", character))
    if letter.isascii() and letter.isalpha() and len(marks) == 1 and marks[0] in ACCENTS:
        return f"\\{ACCENTS[marks[0]]}{{{letter}}}"
    return f"{{[U+{ord(character):04X}]}}"


def _colour(colour: str) -> str:
    return f"precede{colour[1:]}"


def _length(pixels: float, unit: float) -> str:
    return f"{round(pixels * unit, 2):g}"


def _point(point: Point, unit: float) -> str:
    return f"({_length(point[0], unit)},{_length(point[1], unit)})"


def _path(outline: Outline, unit: float) -> str:
    options = [f"fill={_colour(outline.fill)}"] if outline.fill else []
    if outline.stroke:
        options += [f"draw={_colour(outline.stroke)}", f"line width={_length(outline.width, unit)}pt"]
    if outline.dashes:
        on, off = (_length(length, unit) for length in outline.dashes)
        options.append(f"dash pattern=on {on}pt off {off}pt")
    if outline.has_round_caps:
        options.append("line cap=round")
    parts = [_point(outline.start, unit)]
    for segment in outline.segments:
        *controls, end = (_point(point, unit) for point in segment)
        parts.append(f".. controls {' and '.join(controls)} .. {end}" if controls else f"-- {end}")
    return f"\\path[{', '.join(options)}] {' '.join(parts)}{' -- cycle' if outline.is_closed else ''};"


def _node(caption: Caption, unit: float) -> str:
    """Scale a font of 10 pt, since Computer Modern has only some sizes. A white ground stands for the halo."""
    font = "\\fontsize{10}{12}\\normalfont\\sffamily" + ("\\bfseries" if caption.is_bold else "")
    options = [
        f"anchor={ANCHORS[caption.anchor]}",
        f"text={_colour(caption.colour)}",
        f"scale={caption.size * unit * FONT_SCALE / 10:.3f}",
        f"font={font}",
        *(["fill=white", "inner sep=0.6pt"] if caption.halo else []),
    ]
    text = escape_tex(caption.text)
    return text and f"\\node[{', '.join(options)}] at {_point(caption.position, unit)} {{{text}}};"
