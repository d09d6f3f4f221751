"""Look up the text of a model's labelled statements (such as d1), in Python and in the pseudo-code of
models/README.md."""

from __future__ import annotations

import ast
import re
import sys
from functools import cache
from importlib.resources import files
from pathlib import Path

from precede.checker.analyses.step_removal import find_labelled_steps
from precede.models import Model
from precede.models.catalog import CATALOG

_STATEMENT = re.compile(r"^  ([A-Za-z]+\(?\d+[a-z]?\)?) +(.*(?:\n {5,}.*)*)", re.MULTILINE)


def statement_texts(model: Model) -> dict[int, str]:
    """Return the first line of each labelled statement by line number, or {} if there is no source."""
    file = getattr(sys.modules.get(type(model).__module__), "__file__", None)
    try:
        source = Path(file).read_text(encoding="utf-8-sig") if file else ""
    except OSError:
        return {}
    owners = {node.name for node in ast.parse(source).body if isinstance(node, ast.ClassDef)}
    steps = find_labelled_steps(source, file or "", owners)
    return {s.line: text for step in steps for s, text in zip(step.statements, step.texts, strict=True)}


def find_pseudo_code(model: str) -> tuple[str, dict[str, str]]:
    """Return (owner, pseudo-code by label) for a built-in model. A variant uses its base model's."""
    names = {cls: name for name, cls in CATALOG.items()}
    for cls in CATALOG.get(model, Model).__mro__:
        if names.get(cls) in _load_pseudo_code():
            return names[cls], _load_pseudo_code()[names[cls]]
    return model, {}


@cache
def _load_pseudo_code() -> dict[str, dict[str, str]]:
    text = files("precede.models").joinpath("README.md").read_text(encoding="utf-8")
    found = {}
    for section in text.partition("\n## Pseudo-code")[2].split("\n### ")[1:]:
        code = section.partition("```text")[2].partition("```")[0]
        statements = {label: re.sub(r"\n +", "\n", words) for label, words in _STATEMENT.findall(code)}
        for model in re.findall(r"`([\w-]+)`", section.partition(":")[0]):
            found[model] = statements
    return found
