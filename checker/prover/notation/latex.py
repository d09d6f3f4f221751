"""Converts the formulas of text.py to LaTeX, token by token, so that the two forms agree. It needs only `amsmath`."""

import re

from precede.checker.render.tikz import escape_tex
from .text import OR

LINE_WIDTH = 64
"""About so many characters of a formula fit beside its number in the class `article`."""
_TOKEN = re.compile(r"""'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|\.?\w+|.""")
"""A quoted string, a name with the dot before it if there is one, or any single character."""
_COMMANDS = {
    "∀": r"\forall ", "∃": r"\exists ", "¬": r"\lnot ", "∧": r"\land", OR: r"\lor", "⇒": r"\Rightarrow",
    "⇔": r"\Leftrightarrow", "≤": r"\le", "≠": r"\ne", "∈": r"\in", "∉": r"\notin", "·": r"\cdot", "∑": r"\Sigma\,",
    "{": r"\{", "}": r"\}", "|": r"\mid", ":": r"\colon", "max": r"\max", "min": r"\min", "mod": r"\bmod",
    "div": r"\mathbin{\mathrm{div}}", "dom": r"\operatorname{dom}", "if": r"\text{if }", "then": r"\text{ then }",
    "else": r"\text{ else }",
}  # fmt: skip
_BREAK_COSTS = {"⇒": 0, "⇔": 0, "∧": 1, OR: 1, "then": 1, "else": 1, "=": 4, "≤": 4, "<": 4}
"""The operators before which a line may break. The loosest are preferred."""


def to_latex(formula: str) -> str:
    """Return a formula for LaTeX's math mode."""
    return "".join(map(_convert_token, _TOKEN.findall(formula)))


def _convert_token(token: str) -> str:
    if token in _COMMANDS:
        return _COMMANDS[token]
    if token[0] in "'\"":
        return rf"\texttt{{{escape_tex(token)}}}"
    _, dot, name = token.rpartition(".")
    if not name.isidentifier() or re.fullmatch("[A-Za-z]", name):
        return token
    if name.isascii():
        return dot + r"\mathit{" + name.replace("_", r"\_") + "}"
    return rf"{dot}\textit{{{escape_tex(name)}}}"


def break_lines(formula: str) -> list[str]:
    """Split a formula into lines of at most LINE_WIDTH characters where it can, at its outermost operators."""
    if len(formula) <= LINE_WIDTH:
        return [formula]
    costs, depth = {}, 0  # by the position of an operator; `depth` counts the open brackets
    for match in _TOKEN.finditer(formula):
        token, position = match[0], match.start()
        depth += (token in "([{") - (token in ")]}")
        if token in _BREAK_COSTS and position > 0:
            distance_from_middle = abs(2 * position - len(formula))  # decides between equal costs
            costs[position] = (2 * depth + _BREAK_COSTS[token], distance_from_middle)
    if not costs:
        return [formula]
    position = min(costs, key=costs.__getitem__)
    return [*break_lines(formula[:position].rstrip()), *break_lines(formula[position:])]
