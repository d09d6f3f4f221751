"""Finds what a user may have meant by a name that is no model's."""

import os
import re
from difflib import get_close_matches

from precede.models.catalog import CATALOG


def suggest_model(spec: str) -> str | None:
    """Return a file that has this name with ".py", or a built-in model with a similar name or title; else None."""
    for name in (spec, spec.lower()):
        if os.path.isfile(f"{name}.py"):
            return f"{name}.py"
    name = spec.lower()
    matches = get_close_matches(name, CATALOG, 1, 0.8) or _match_titles(name)
    return next(iter(matches or get_close_matches(name, CATALOG, 1, 0.5)), None)


def _match_titles(name: str) -> list[str]:
    """Return the models whose title, which names the authors, has about each word of `name`."""
    words, matches = _split_words(name), []
    for model, cls in CATALOG.items():
        title = _split_words(cls.title)
        if words and all(get_close_matches(word, title, 1, 0.85) for word in words):
            matches.append(model)
    return matches


def _split_words(text: str) -> list[str]:
    return re.findall(r"[a-z]{3,}", text.lower())
