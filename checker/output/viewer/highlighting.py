"""Find the keywords, comments and literals of a Python or TLA+ file, which the source pane shows in colour."""

from collections.abc import Sequence
from itertools import groupby
from typing import Any, ClassVar

from pygments.lexer import RegexLexer, include, words
from pygments.lexers.python import PythonLexer
from pygments.token import Comment, Keyword, Name, Number, Operator, String, Text

COLOURS = (
    (Comment, "comment"),
    (String.Doc, "comment"),
    (String, "string"),
    (Number, "numeral"),
    (Keyword, "keyword"),
    (Operator.Word, "keyword"),
    (Name.Function, "definition"),
    (Name.Class, "definition"),
    (Name.Builtin, "builtin"),
)
"""The CSS class of each type of token. The first match counts."""

TLA_KEYWORDS = """
    ASSUME BOOLEAN CASE CHOOSE CONSTANT CONSTANTS DOMAIN ELSE ENABLED EXCEPT EXTENDS FALSE IF IN INSTANCE LAMBDA LET
    LOCAL MODULE OTHER RECURSIVE SUBSET THEN THEOREM TRUE UNCHANGED UNION VARIABLE VARIABLES WITH
"""


PLUSCAL_KEYWORDS = """
    algorithm assert await begin call define do either else elsif end fair goto if macro or print procedure process
    return skip then variable variables when while with
"""


class TlaLexer(RegexLexer):  # type: ignore[misc]  # Pygments has no types
    """Pygments has no lexer for TLA+."""

    tokens: ClassVar[dict[str, list[Any]]] = {
        "root": [
            (r"\\\*.*", Comment),
            (r"\(\*", Comment, "comment"),
            (r'"(\\.|[^"\\\n])*"', String),
            (words(TLA_KEYWORDS.split(), suffix=r"\b"), Keyword),
            (r"/\\|\\/|\\[A-Za-z]+", Operator.Word),
            (r"^\w+(?=(\([\w, ]*\))? *==)", Name.Function),
            (r"\d+\b", Number),
            (r"\w+|[\s\S]", Text),
        ],
        "comment": [
            (r"\(\*", Comment, "#push"),
            (r"\*\)", Comment, "#pop"),
            (r"--\s?(fair\s+)?algorithm\b", Keyword, ("#pop", "algorithm")),
            (r"[^(*-]+|[(*-]", Comment),
        ],
        # A PlusCal algorithm stands in a comment, and ends with it.
        "algorithm": [
            (r"\*+\)", Comment, "#pop"),
            (words(PLUSCAL_KEYWORDS.split(), suffix=r"\b"), Keyword),
            include("root"),
        ],
    }


def highlight_lines(name: str, lines: Sequence[str]) -> list[list[str]]:
    """Return each line of the file `name` in pieces: a CSS class (or ""), its text, the next class, and so on."""
    lexer = TlaLexer() if name.endswith(".tla") else PythonLexer()
    tokens = lexer.get_tokens_unprocessed("\n".join(lines) + "\n")
    rows: list[list[str]] = [[]]
    for colour, group in groupby(tokens, lambda token: _find_colour(token[1])):
        for index, piece in enumerate("".join(text for _, _, text in group).split("\n")):
            if index:
                rows.append([])
            if piece:
                rows[-1] += colour, piece
    return rows[: len(lines)]


def _find_colour(token_type: Any) -> str:
    return next((colour for kind, colour in COLOURS if token_type in kind), "")
