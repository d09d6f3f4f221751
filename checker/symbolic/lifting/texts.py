"""Symbolic strings, such as a mode that is "idle" or "busy". Each is one of a few known constants, its *words*."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum

from . import terms as t
from .terms import Term


class Member(str):
    """A member of an Enum, represented as a word. It equals that member, and no string."""

    member: Enum

    def __new__(cls, member: Enum) -> Member:
        """Create the word for a member."""
        word = super().__new__(cls, member.name)
        word.member = member
        return word

    def __eq__(self, other: object) -> bool:
        return self.member is (other.member if isinstance(other, Member) else other)

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(self.member)

    def __repr__(self) -> str:
        return f"{type(self.member).__name__}.{self.member.name}"


@dataclass(frozen=True)
class Text:
    """A symbolic string: the first of the `words` whose test holds. The last word needs no test."""

    words: tuple[str, ...]
    tests: tuple[Term, ...]


class Words(tuple[str, ...]):
    """The `kind` in the shape of a SymString: its possible words. The parts of that shape are the tests."""

    __slots__ = ()

    def chosen(self, tests: Sequence[object]) -> str:
        """Return the word for these values of the tests."""
        return next(word for word, test in zip(self, (*tests, True), strict=True) if test)


def words_of(*texts: str | Text | Words) -> tuple[str, ...]:
    """Return the words that any of the strings may be."""
    each = ((text,) if isinstance(text, str) else text.words if isinstance(text, Text) else text for text in texts)
    return tuple(sorted({word for words in each for word in words}))


def is_word(text: str | Text, word: str) -> Term:
    """Return the formula `string == word`."""
    if isinstance(text, str) or word not in text.words:
        return t.constant(text == word)
    i = text.words.index(word)
    return t.and_(*map(t.not_, text.tests[:i]), *text.tests[i : i + 1])


def same_text(a: str | Text, b: str | Text) -> Term:
    """Return the formula `a == b`."""
    return t.or_(*(t.and_(is_word(a, word), is_word(b, word)) for word in words_of(a)))


def text_if(test: Term, a: str | Text, b: str | Text) -> Text:
    """Return the symbolic string `a if test else b`."""
    words = words_of(a, b)
    return Text(words, tuple(t.ite(test, is_word(a, word), is_word(b, word)) for word in words[:-1]))
