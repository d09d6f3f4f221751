"""Reads and edits a TLC configuration file. Edits keep the line numbers, so that TLC's errors fit the user's file.

A configuration (a .cfg file) is a series of keywords, each followed by its entries, as in `CONSTANT N = 3 INVARIANT
Safe`. An edit overwrites the old entry with spaces, and appends the new one.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import accumulate, pairwise
from typing import NamedTuple

PLURALS = {f"{word}S": word for word in ("CONSTANT", "CONSTRAINT", "ACTION_CONSTRAINT", "INVARIANT", "POSTCONDITION")}
PLURALS["PROPERTIES"] = "PROPERTY"
WITHOUT_PLURAL = "INIT NEXT VIEW SYMMETRY SPECIFICATION CHECK_DEADLOCK ALIAS _PERIODIC _RL_REWARD _POSSIBLE"
KEYWORDS = PLURALS | {word: word for word in (*PLURALS.values(), *WITHOUT_PLURAL.split())}
"""Each keyword and its singular."""
TOKEN = re.compile(r'"(?:[^"\\\n]|\\.)*"|\w+|<-|\S')
COMMENT_OR_STRING = re.compile(r'"(?:[^"\\\n]|\\.)*"|\\\*.*|\(\*')
COMMENT_BRACKET = re.compile(r"\(\*|\*\)")
READABLE = re.compile(r'(?:[\w \t\r\n{}\[\](),=<>!@\\+*/^|&%#$~:.-]+|"(?:[^"\\\n]|\\[ntrf\\"])*")*', re.ASCII)
"""The characters and strings that TLC's lexer takes in a configuration."""
PLAIN_VALUE = re.compile(r'(?:[\w\s{},]|"[^"\\\n]*")+', re.ASCII)
"""The values that a configuration can hold: numbers from 0, strings, model values, and sets of them.

In a string with an escape sequence, an old TLC keeps the backslash, and a current one refuses it."""
NOT_AN_EXPRESSION = re.compile(r"^\[\s*\w+\s*\]|\)\s*=|(?<!<)<-|\\$")
"""Matches if a value has a scope (`A = [Module] a`), or runs into a setting such as `F(1) = 2` or `\\o <- G`."""


def blank(text: str) -> str:
    """Replace every character but the line breaks by a space."""
    return "\n".join(" " * len(line) for line in text.split("\n"))


def blank_spans(text: str, spans: Iterable[tuple[int, int]]) -> str:
    """Blank the text from each start to its end. The spans are in order and do not overlap."""
    parts, position = [], 0
    for start, end in spans:
        parts += [text[position:start], blank(text[start:end])]
        position = end
    return "".join([*parts, text[position:]])


def blank_comments(text: str) -> str:
    """Blank the comments of a module or a configuration, nested ones included."""
    return blank_spans(text, _find_comments(text))


def _find_comments(text: str) -> Iterator[tuple[int, int]]:
    position = 0
    while found := COMMENT_OR_STRING.search(text, position):
        position = found.end()
        if found[0] == "(*":
            depth = 1
            while depth and (bracket := COMMENT_BRACKET.search(text, position)):
                depth, position = depth + (1 if bracket[0] == "(*" else -1), bracket.end()
            position = len(text) if depth else position
        if not found[0].startswith('"'):
            yield found.start(), position


class Section(NamedTuple):
    """A keyword, in the singular, and the tokens up to the next one. It spans the offsets from `start` to `end`."""

    keyword: str
    start: int
    end: int
    tokens: list[re.Match[str]]

    @property
    def words(self) -> list[str]:
        """The texts of the tokens."""
        return [token[0] for token in self.tokens]


class Setting(NamedTuple):
    """An entry `name = value`, which spans the offsets from `start` to `end`."""

    name: str
    value: str
    start: int
    end: int


class ConfigFile:
    """The text of a configuration. A malformed one is left as it is, for TLC to report."""

    def __init__(self, text: str) -> None:
        self.text = text

    def sections(self, keyword: str) -> list[Section]:
        """Return the sections of a keyword in the singular."""
        tokens = list(TOKEN.finditer(blank_comments(self.text)))
        words = [token[0] for token in tokens]
        starts = [index for index, word in enumerate(words) if word in KEYWORDS]
        spans = [(first, end) for first, end in pairwise([*starts, len(tokens)]) if KEYWORDS[words[first]] == keyword]
        return [Section(keyword, tokens[n].start(), tokens[end - 1].end(), tokens[n + 1 : end]) for n, end in spans]

    def names(self, keyword: str) -> tuple[str, ...]:
        """Return the words that follow a keyword."""
        return tuple(word for section in self.sections(keyword) for word in section.words)

    @property
    def constraints(self) -> tuple[str, ...]:
        """The names of the state constraints and the action constraints."""
        return self.names("CONSTRAINT") + self.names("ACTION_CONSTRAINT")

    @property
    def has_behaviours(self) -> bool:
        """Whether it names a specification to explore. Otherwise TLC checks only the assumptions."""
        return bool(self.sections("SPECIFICATION") or self.sections("INIT"))

    def list_overrides(self) -> dict[str, str]:
        """Return B for each A of the settings `A <- B` and `A <- [Module] B`."""
        return {name: replacement for name, _, replacement in self.list_scoped_overrides()}

    def list_scoped_overrides(self) -> list[tuple[str, str, str]]:
        """Return (A, Module, B) for each setting `A <- [Module] B`; the module is empty for `A <- B`."""
        return re.findall(r"(\w+) <- (?:\[ (\w+) \] )?(\w+)", " ".join(self.names("CONSTANT")))

    def list_values(self) -> dict[str, str]:
        """Return the text of the value for each A of the settings `A = value`."""
        words = list(self.names("CONSTANT"))
        return {
            name: " ".join(words[index + 2 : _find_end(words, index + 2) + 1])
            for index, name in enumerate(words[:-2])
            if words[index + 1] == "="
        }

    def list_expressions(self) -> list[Setting]:
        """Return the settings `A = value` whose value is no `PLAIN_VALUE`, such as -1 or 1..3."""
        code, found = blank_comments(self.text), []
        for section in self.sections("CONSTANT"):
            tokens, words = section.tokens, section.words
            # A value ends where, outside all brackets, the next setting begins.
            depths = accumulate((word in "([{") - (word in ")]}") for word in words)
            starts = [
                index - 1
                for index, depth in enumerate(depths)
                if not depth and index and words[index] in ("=", "<-") and re.fullmatch(r"\w+", words[index - 1])
            ]
            for first, after in pairwise([*starts, len(words)]):
                if words[first + 1] == "=" and first + 2 < after:
                    value = code[tokens[first + 2].start() : tokens[after - 1].end()]
                    if not PLAIN_VALUE.fullmatch(value) and not NOT_AN_EXPRESSION.search(value):
                        found.append(Setting(words[first], value, tokens[first].start(), tokens[after - 1].end()))
        return found

    def find_unreadable(self) -> tuple[int, str] | None:
        """Return the line and the cause of the first lexical error, which TLC silently takes for the file's end."""
        text = self.text + "\n "  # only a comment that is never closed covers the last character
        code = blank_comments(text)
        readable = READABLE.match(code)
        if readable and (end := readable.end()) < len(code):
            cause = "a malformed string" if code[end] == '"' else f"the character {code[end]!a}"
            return self.line_of(end), cause
        starts = [start for start, end in _find_comments(text) if end == len(text)]
        return (self.line_of(starts[0]), "a comment that is never closed") if starts else None

    def line_of(self, offset: int) -> int:
        """Return the number of the line, from 1, that contains an offset."""
        return self.text.count("\n", 0, offset) + 1

    def find_line(self, word: str) -> int | None:
        """Return the number of the first line that has this word outside comments, or None."""
        found = re.search(rf"\b{re.escape(word)}\b", blank_comments(self.text))
        return self.line_of(found.start()) if found else None

    def replace(self, keyword: str, names: Iterable[str] = ()) -> None:
        """Remove the sections of a keyword, and add one with these names, if there are any."""
        self.text = blank_spans(self.text, [(section.start, section.end) for section in self.sections(keyword)])
        self.text += "".join(f"\n{keyword} {name}\n" for name in names)

    def assign(self, name: str, right_side: str) -> None:
        """Set a constant, in place of what the file says about it. `right_side` begins with = or <-."""
        spans = []
        for section in self.sections("CONSTANT"):
            words = section.words
            for index, word in enumerate(words[:-2]):
                if word == name and words[index + 1] in ("=", "<-"):
                    spans.append((section.tokens[index].start(), section.tokens[_find_end(words, index + 2)].end()))
        self.text = blank_spans(self.text, spans) + f"\nCONSTANT {name} {right_side}\n"


def _find_end(words: list[str], first: int) -> int:
    """Return the index of the last token of the value, or `[Module] Name`, that begins at `first`."""
    depth = 0
    for index in range(first, len(words)):
        if words[index] in ("{", "["):
            depth += 1
        elif words[index] in ("}", "]"):
            depth -= 1
        if depth <= 0 and words[index] not in ("]", "-"):  # a name follows [Module], and a number its sign
            return index
    return len(words) - 1
