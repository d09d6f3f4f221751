"""Removes from the `repr` of a model's parameter what differs between processes.

It works on the text, since the stores of earlier releases have only that, and since an object prints its own fields.
"""

import re
from collections.abc import Iterator

_TOKEN = re.compile(r"""'(?>[^'\\]|\\.)*+'|"(?>[^"\\]|\\.)*+"|, |.""", re.DOTALL)
_CLOSING = {"{": "}", "(": ")", "[": "]", "<": ">"}
_NUMBERS = re.compile(r"(?:[-+\d.e(){}, ]|True|False|frozenset)*")
_PRIVATE_MODULE = re.compile(r"\bprecede_(?:user_\d+(?:_model)?|runtime_[0-9a-f]{8})\.")
"""The name under which this release or an earlier one has loaded a model's file."""


def normalise_repr(text: str) -> str:
    """Sort the items of sets and dicts, and drop the names of private modules.

    A set of numbers stays as it is: its order does not depend on the hash seed, and stores and peers have that order.
    """
    return _read_items(iter(_TOKEN.findall(_PRIVATE_MODULE.sub("", text))), None)


def are_equal(first: str, second: str) -> bool:
    """Return whether two texts show the same values, whatever the order of their sets and dicts."""
    try:
        return first == second or normalise_repr(first) == normalise_repr(second)
    except RecursionError:  # a stored text may have any number of brackets
        return False


def _read_items(tokens: Iterator[str], closing: str | None) -> str:
    """Return the text up to and including the bracket `closing`."""
    items, is_set = [""], closing == "}"
    for token in tokens:
        if token == closing:
            if closing == "}" and not (is_set and all(map(_NUMBERS.fullmatch, items))):
                items.sort()
            return ", ".join(items) + token
        if token == ", ":
            items.append("")
        elif token in _CLOSING:
            items[-1] += token + _read_items(tokens, _CLOSING[token])
        else:
            items[-1] += token
            is_set &= token != ":"
    return ", ".join(items)
