"""Operations on strings that Python lacks."""

from collections.abc import Sequence


def find_common_prefix(texts: Sequence[str]) -> str:
    """Return the longest start that one or more strings share. Python 3.15 deprecates `os.path.commonprefix`."""
    first, last = min(texts), max(texts)
    return next((first[:index] for index, letter in enumerate(first) if letter != last[index]), first)
