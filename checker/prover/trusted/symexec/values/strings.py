"""Symbolic strings. A model uses strings and members of Enums as labels, so each has only a few possible values.

So the prover needs no SMT theory of strings. The possible values of a string are its *words*. A `SymString` lists them
with the Boolean terms that choose among them:

    mode = "busy" if count > 0 else "idle"      SymString(words=("busy", "idle"), tests=(count > 0,))
    mode == "idle"                              the formula `not count > 0`

A constant string stays a plain `str`, and a constant member of an Enum is an `EnumWord`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum

from ...smt import terms as smt
from ...smt.terms import Term
from ..errors import Unsupported


class EnumWord(str):
    """An Enum member disguised as a string, so that a SymString can take it as a value. It equals only that member."""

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
    """The possible words of a string that a model stores. This is the type of that field in the SMT encoding.

    Such a field is encoded by one Boolean for each word but the last: the `tests` of a SymString.
    """

    __slots__ = ()

    def select(self, tests: Sequence[object]) -> str:
        """Return the word for these values of the tests."""
        return next(word for word, test in zip(self, (*tests, True), strict=True) if test)


def possible_words(*strings: str | SymString | Words) -> tuple[str, ...]:
    """Return the constant strings that any of these symbolic strings may equal, sorted."""
    return tuple(sorted({word for string in strings for word in _words_of(string)}))


def _words_of(string: str | SymString | Words) -> tuple[str, ...]:
    if isinstance(string, SymString):
        return string.words
    return (string,) if isinstance(string, str) else string


def is_word(string: str | SymString, word: str) -> Term:
    """Return the formula `string == word`."""
    if isinstance(string, str) or word not in string.words:
        return smt.constant(string == word)
    # All earlier tests fail, and this word's own test holds, if it has one.
    i = string.words.index(word)
    return smt.and_(*map(smt.not_, string.tests[:i]), *string.tests[i : i + 1])


def strings_equal(a: str | SymString, b: str | SymString) -> Term:
    """Return the formula `a == b`."""
    # A member of an IntEnum or a StrEnum may equal a value of another class, which `EnumWord` would deny.
    members = [getattr(word, "member", word) for word in possible_words(a, b)]
    mixed = next((x for x in members if isinstance(x, Enum) and isinstance(x, int | str)), None)
    if mixed is not None and any(type(x) is not type(mixed) for x in members):
        raise mixed_enum_error(mixed)
    return smt.or_(*(smt.and_(is_word(a, word), is_word(b, word)) for word in possible_words(a)))


def mixed_enum_error(member: Enum) -> Unsupported:
    """Return the error for comparing a member of an IntEnum or a StrEnum with a plain number or string."""
    return Unsupported(f"a member of {type(member).__name__} is used as a number or a string")


def merge_strings(test: Term, a: str | SymString, b: str | SymString) -> SymString:
    """Return the symbolic string `a if test else b`."""
    words = possible_words(a, b)
    return SymString(words, tuple(smt.ite(test, is_word(a, word), is_word(b, word)) for word in words[:-1]))
