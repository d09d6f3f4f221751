"""Strings that know which of their pieces quote source, or name a step or a line, so that a page can link these."""

from typing import Literal, NamedTuple, Self

from .explanation_data import Execution
from .values import printable


class LineTarget(NamedTuple):
    """A line of the source, and the execution of it that is meant."""

    file: str
    line: int
    execution: Execution | None = None


class Piece(NamedTuple):
    """A part of a phrase. The `target` of a "step" is its number."""

    kind: Literal["text", "code", "line", "step"]
    text: str
    target: int | LineTarget | None = None


class Phrase(str):
    """The concatenation of some strings, phrases and pieces. Any operation of `str`, or an f-string, loses the pieces.

    Control characters are replaced, since the text may come from any file.
    """

    pieces: tuple[Piece, ...]

    def __new__(cls, *parts: str | Piece) -> Self:
        """Join the parts."""
        pieces = [piece._replace(text=printable(piece.text)) for part in parts for piece in _list_pieces(part)]
        texts = (f"`{piece.text}`" if piece.kind == "code" else piece.text for piece in pieces)
        phrase = super().__new__(cls, "".join(texts))
        phrase.pieces = tuple(piece for piece in pieces if piece.text)
        return phrase


def _list_pieces(part: str | Piece) -> tuple[Piece, ...]:
    if isinstance(part, Phrase):
        return part.pieces
    return (Piece("text", part) if isinstance(part, str) else part,)


def name_step(step: int) -> Phrase:
    """Return "step 3"."""
    return Phrase(Piece("step", f"step {step}", step))


def name_line(file: str, line: int, execution: Execution | None = None) -> Phrase:
    """Return "model.py:14"."""
    return Phrase(Piece("line", f"{file}:{line}", LineTarget(file, line, execution)))


def quote_code(text: str) -> Phrase:
    """Return source text between backquotes."""
    return Phrase(Piece("code", text))
