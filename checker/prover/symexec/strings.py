"""Symbolic strings, such as a mode that is "idle" or "busy". Each is one of a few known constants, its *words*."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum

from ..smt import terms as t
from ..smt.terms import Term


class EnumWord(str):
    """A member of an Enum, represented as a word. It equals that member, and no string."""

    member: Enum

    def __new__(cls, member: Enum) -> EnumWord:
        """Create the word for a member."""
        word = super().__new__(cls, member.name)
        word.member = member
        return word

    def __eq__(self, other: object) -> bool:
        return self.member is (other.member if isinstance(other, EnumWord) else other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(self.member)

    def __repr__(self) -> str:
        return f"{type(self.member).__name__}.{self.member.name}"


@dataclass(frozen=True)
class SymString:
    """A symbolic string: the first of the `words` whose test holds. The last word needs no test."""

    words: tuple[str, ...]
    tests: tuple[Term, ...]


class Words(tuple[str, ...]):
    """The `kind` in the shape of a SymString: its possible words. The parts of that shape are the tests."""

    __slots__ = ()

    def select(self, tests: Sequence[object]) -> str:
        """Return the word for these values of the tests."""
        return next(word for word, test in zip(self, (*tests, True), strict=True) if test)


def possible_words(*strings: str | SymString | Words) -> tuple[str, ...]:
    """Return the words that any of the strings may be."""
    each = (
        (text,) if isinstance(text, str) else text.words if isinstance(text, SymString) else text for text in strings
    )
    return tuple(sorted({word for words in each for word in words}))


def is_word(string: str | SymString, word: str) -> Term:
    """Return the formula `string == word`."""
    if isinstance(string, str) or word not in string.words:
        return t.constant(string == word)
    i = string.words.index(word)
    return t.and_(*map(t.not_, string.tests[:i]), *string.tests[i : i + 1])


def strings_equal(a: str | SymString, b: str | SymString) -> Term:
    """Return the formula `a == b`."""
    return t.or_(*(t.and_(is_word(a, word), is_word(b, word)) for word in possible_words(a)))


def merge_strings(test: Term, a: str | SymString, b: str | SymString) -> SymString:
    """Return the symbolic string `a if test else b`."""
    words = possible_words(a, b)
    return SymString(words, tuple(t.ite(test, is_word(a, word), is_word(b, word)) for word in words[:-1]))
