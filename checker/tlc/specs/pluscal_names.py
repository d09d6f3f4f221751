"""Refuses or repairs a translation of PlusCal in which a name silently gets another meaning than in the algorithm.

The translator expands an inner macro first, and then replaces the parameters of the outer one in all of the text, also
where a `with` binds that name (tlaplus/tlaplus#1224). And it renames local variables that share a name, but not in a
procedure that merely uses one of them (tlaplus/tlaplus#178). Until November 2026, it also renamed a shared label
everywhere but in `call P(); goto L` (tlaplus/tlaplus#1524).
"""

import re
from collections.abc import Iterator
from itertools import groupby
from typing import NamedTuple

from precede.checker.support.errors import SpecificationError
from ..common.config_file import blank, blank_comments
from .flow_graph import iter_reachable
from .pluscal_map import ALGORITHM, TRANSLATION
from .workspace import STRING, Module

HEAD = re.compile(r"\bend\s+\w+|\b(?P<kind>algorithm|macro|procedure|process|define)\b[\s({]*(?P<name>\w+)")
"""The start of a unit, or else words such as `end macro`, which start none."""
BRACKETS = {"(": 1, "[": 1, "{": 1, "<<": 1, ")": -1, "]": -1, "}": -1, ">>": -1}
TOKEN = re.compile(r"<<|>>|\|->|:=|\\?\w+|\S")
QUANTIFIERS = ("\\A", "\\E", "CHOOSE")
RENAMED_LABEL = re.compile(r"^\\\* Label (?P<old>\w+) .*changed to (?P<new>\w+)", re.MULTILINE)
DEFINITION_START = re.compile(r"^(?=\w+(?:\(self\))? ==)", re.MULTILINE)
ACTION = re.compile(r'(?P<label>\w+)(?:\(self\))? == /\\ pc\b(?s:.*?)= "(?P=label)"')
RETURN_LABEL = re.compile(r'(?P<field>\bpc +\|-> +)"(?P<label>\w+)"')


class Unit(NamedTuple):
    """A macro, a procedure, a process, or a global part of the algorithm, with its tokens after its name."""

    kind: str
    name: str
    line: int
    tokens: tuple[str, ...]

    @property
    def declared(self) -> set[str]:
        """The names of its parameters and variables."""
        tokens = self.tokens
        has_parameters = self.kind in ("macro", "procedure")
        names = set(_iter_listed(tokens[1:])) if has_parameters else set()
        for index, token in enumerate(tokens):
            if token in ("variable", "variables"):
                names.update(_iter_listed(tokens[index + 1 :]))
        return names

    @property
    def bound(self) -> set[str]:
        """The names that its `with` statements bind."""
        rests = (self.tokens[index + 1 :] for index, token in enumerate(self.tokens) if token == "with")
        lists = (rest[1:] if rest[:1] == ("(",) else rest for rest in rests)
        return {name for tokens in lists for name in _iter_listed(tokens, needs_value=True)}

    @property
    def used(self) -> set[str]:
        """Its words, except the fields of records."""
        triples = zip(["", *self.tokens], self.tokens, [*self.tokens[1:], ""], strict=False)
        return {token for before, token, after in triples if before != "." and after != "|->"}


def _iter_listed(tokens: tuple[str, ...], needs_value: bool = False) -> Iterator[str]:
    r"""Yield the names of a list such as `a = 1, b \in S; c`, with which these tokens begin."""
    depth, is_first, is_quantified = 0, True, False
    for token, following in zip(tokens, [*tokens[1:], ""], strict=False):
        depth += BRACKETS.get(token, 0)
        has_value = following in ("=", "\\in")
        if is_first and not (token.isidentifier() and (has_value or not needs_value)):
            return
        if depth < 0 or token in ("begin", "do"):
            return
        if is_first:
            yield token
        if depth == 0 and (token in QUANTIFIERS or token == ":"):
            is_quantified = token != ":"
        is_first = depth == 0 and not is_quantified and token in (",", ";")


def require_clear_names(module: Module) -> None:
    """Raise SpecificationError if the module has an algorithm with a captured or an ambiguous name."""
    units = _read_units(module.text)
    macros = {unit.name: unit for unit in units if unit.kind == "macro"}

    def list_expanded(unit: Unit) -> list[Unit]:
        """Return a unit and the macros that it calls, directly or not."""
        return list(iter_reachable([unit], lambda one: [macros[name] for name in sorted(one.used & macros.keys())]))

    for macro in macros.values():
        for inner in list_expanded(macro):
            if captured := sorted(macro.declared & inner.bound):
                raise SpecificationError(
                    f"{module.path}:{macro.line}: PlusCal: the parameter {captured[0]} of the macro {macro.name} would "
                    f"replace the {captured[0]} that `with` binds in {inner.name}: rename one of them"
                )
    shared = {name for unit in units if unit.kind == "algorithm" for name in unit.declared}
    owners = [unit for unit in units if unit.kind in ("process", "procedure")]
    for unit in owners:
        free = {name for part in list_expanded(unit) for name in part.used - part.declared - part.bound}
        for name in sorted(free - shared - unit.declared):
            others = [owner.name for owner in owners if name in owner.declared]
            if len(others) > 1:
                raise SpecificationError(
                    f"{module.path}:{unit.line}: PlusCal: {name} in the {unit.kind} {unit.name} is ambiguous, since "
                    f"both {others[0]} and {others[1]} have a variable {name}: rename one of them"
                )


def repair_return_labels(text: str) -> str:
    """Return a translated module in which each call returns to the new name of a label that the translator has renamed.

    The actions of one process or procedure follow each other, and a call returns to one of them.
    """
    translation = TRANSLATION.search(text)
    old_names = {found["new"]: found["old"] for found in RENAMED_LABEL.finditer(text)}
    if translation is None or not old_names:
        return text

    def repair_unit(definitions: list[str]) -> str:
        labels = [action["label"] for action in map(ACTION.match, definitions) if action]
        new = {old_names[label]: label for label in labels if label in old_names and old_names[label] not in labels}
        unit = "".join(definitions)
        return RETURN_LABEL.sub(lambda found: f'{found["field"]}"{new.get(found["label"], found["label"])}"', unit)

    units = groupby(DEFINITION_START.split(translation[1]), lambda definition: bool(ACTION.match(definition)))
    repaired = "".join(repair_unit(list(definitions)) for _, definitions in units)
    return text[: translation.start(1)] + repaired + text[translation.end(1) :]


def _read_units(text: str) -> list[Unit]:
    start = ALGORITHM.search(text)
    if start is None:
        return []
    code = STRING.sub(lambda string: blank(string[0]), blank_comments(text[start.start() :]))
    code = blank(text[: start.start()]) + re.split(r"\*\)|\bend\s+algorithm\b", code)[0]
    heads = [head for head in HEAD.finditer(code) if head["kind"]]
    ends = [*(head.start() for head in heads[1:]), len(code)]
    units = []
    for head, end in zip(heads, ends, strict=True):
        line = code.count("\n", 0, head.start()) + 1
        units.append(Unit(head["kind"], head["name"], line, tuple(TOKEN.findall(code, head.end(), end))))
    return units
