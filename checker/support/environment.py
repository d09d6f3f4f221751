"""Keeps the values of environment variables out of explanations, traces and pages, which users pass on.

Any of them may be a secret, so `$NAME` stands in its place. This is applied to the values that the user's code handles,
before they are cut or wrapped, and never to precede's own words.
"""

import json
import os
import re
import shlex
from base64 import b64decode
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import lru_cache

MIN_LENGTH = 6
"""A shorter value, such as `1` or `true`, stays as it is."""
MIN_INNER_LENGTH = 8
"""A shorter value is hidden only as a whole word."""
_NAME = r"[A-Za-z_]\w*"
_PATH_ENDS = re.compile(r"""[\s"'(),:=]""")
_JSON_STRING = re.compile(r'"(?:[^"\\]|\\.)*"')
_PROTOCOL_WORDS = {"receive", "message", "packets", "delivered", "processes", "operation", "reload", "update"}

_earlier = {value: name for name, value in sorted(os.environ.items(), reverse=True)}
"""Names by value: the variables at the start, which a model may remove, and those that a program's command sets."""


def hide_environment(text: str) -> str:
    """Return a text with `$NAME` in place of each value of a variable, except short values and existing paths."""
    if len(text) < MIN_LENGTH:
        return text
    # Reading `os.environ` itself decodes every entry, which takes ten times as long.
    names, pattern = _build_pattern(frozenset(getattr(os.environ, "_data", os.environ).items()), len(_earlier))
    return pattern.sub(lambda found: found[0] if _is_in_path(found) else f"${names[found[0]]}", text) if names else text


def _is_in_path(found: re.Match[str]) -> bool:
    """Return whether a value, such as the user's name, is only a part of the path of an existing file."""
    before, after = (
        found.string[max(0, found.start() - 500) : found.start()],
        found.string[found.end() : found.end() + 500],
    )
    path = _PATH_ENDS.split(before)[-1] + found[0] + _PATH_ENDS.split(after)[0]
    return os.path.exists(path)


def hide_in_json(line: str) -> str:
    """Apply `hide_environment` to the strings in a line of a program's protocol."""

    def hide(found: re.Match[str]) -> str:
        return found[0] if found[0][1:-1] in _PROTOCOL_WORDS else hide_environment(found[0])

    return _JSON_STRING.sub(hide, line)


@lru_cache(maxsize=1)
def _build_pattern(*version: object) -> tuple[Mapping[str, str], re.Pattern[str]]:
    """Return the name for each spelling of a value, and the pattern that finds these. `version` keys the cache."""
    variables = _earlier | {value: name for name, value in sorted(os.environ.items(), reverse=True)}
    names = {text: name for value, name in variables.items() for text in _list_spellings(value) if _is_hidden(text)}
    names |= {value: name for value, name in variables.items() if _is_hidden(value)}
    longest_first = sorted(names, key=len, reverse=True)
    words = (re.escape(text) if len(text) >= MIN_INNER_LENGTH else _match_word(text) for text in longest_first)
    return names, re.compile("|".join(words))


def _match_word(text: str) -> str:
    return rf"(?<![^\W_]){re.escape(text)}(?![^\W_])"


def _is_hidden(value: str) -> bool:
    return len(value) >= MIN_LENGTH and not os.path.exists(value)


def _list_spellings(value: str) -> Iterator[str]:
    """Yield a value as Python and JSON print it, also after the usual ways to get a key or a password out of it."""
    if not _is_hidden(value):
        return
    for text in (value.strip(), *re.findall(r"://[^/:@]*:([^/]+)@", value)):
        yield from (text, " ".join(text.split()), repr(text)[1:-1], repr(os.fsencode(text))[2:-1])
        yield from (json.dumps(text, ensure_ascii=is_ascii)[1:-1] for is_ascii in (True, False))
    for decode in (bytes.fromhex, lambda text: b64decode(text.replace("-", "+").replace("_", "/") + "==")):
        with suppress(ValueError):
            if re.fullmatch(r"[A-Za-z0-9+/_-]{16,}={0,2}", value):
                yield repr(decode(value))[2:-1]


class Command(str):
    """The command of a program as it is shown, with `$NAME` in place of values. `words` are those that start it.

    It may be given in that form too: a word without spaces then gets the values from the environment. Raises
    ValueError for wrong quotes, and KeyError for `NAME=$NAME` without that variable.
    """

    words: list[str]

    @classmethod
    def parse(cls, text: str) -> Command:
        """Split a command as a shell would, and take note of the variables that it sets."""
        given = split_command(text)
        words = list(map(_expand, given))
        for position, word in enumerate(words):
            follows_env = os.path.basename(words[0]) == "env" and all("=" in each for each in words[1:position])
            settings = re.findall(rf"(?s)^({_NAME if follows_env else '[A-Z_][A-Z0-9_]*'})=(.+)", word)
            if not follows_env and " " in word:  # a script for a shell
                settings = re.findall(r"""(?<!\S)([A-Z_][A-Z0-9_]*)=["']?([^\s"'$;]+)""", word)
            _earlier.update((value, name) for name, value in settings)
        shown = list(map(_hide_word, words))
        command = cls(text if shown == given else " ".join(map(_quote, shown)))
        command.words = words
        return command


def split_command(text: str) -> list[str]:
    """Return the words of a command. Raises ValueError."""
    return shlex.split(text.replace("\\", "/") if os.sep == "\\" else text)


def _hide_word(word: str) -> str:
    name, _, value = word.partition("=")
    is_setting = re.fullmatch(_NAME, name) and _earlier.get(value) == name and _is_hidden(value)
    return f"{name}=${name}" if is_setting else hide_environment(word)


def _expand(word: str) -> str:
    if found := re.fullmatch(rf"({_NAME})=\$\1", word):
        return f"{found[1]}={os.environ[found[1]]}"
    if any(map(str.isspace, word)):  # a script, which reads its variables itself
        return word
    return re.sub(rf"\$({_NAME})", lambda found: os.environ.get(found[1], found[0]), word)


def _quote(word: str) -> str:
    return word if re.fullmatch(r"[\w@%+=:,./$-]+", word) else shlex.quote(word)
