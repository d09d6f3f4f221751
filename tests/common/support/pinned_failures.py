"""Tells the failures that .ci/mutation.py does not count: whoever made the mistake would just update the test."""

import re

PINNED = (
    r"Regex pattern did not match",
    r"\.(starts|ends)with\b",
    r"""assert \(?('[^']*|"[^"]*)( |\.\.\.)""",  # the first operand is a string of several words, or a long one
    r"\w \w+' (not )?in ['\"]",
    r"(?s)assert \(?\d+ == \d+.*[cC]ondition",
)


def is_pinned(message: str) -> bool:
    """Return whether pytest's message of a failure is about wording, or about a number of conditions."""
    return any(re.search(pattern, message) for pattern in PINNED)
