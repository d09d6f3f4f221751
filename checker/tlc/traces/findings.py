"""The lines that say why a run is a violation, as a trace stores them. `specs.explanation` computes them."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from precede.checker.core.trace.fields import JsonFields

MAX_FINDINGS = 400
MAX_REASON = 12
"""The lines to which the formula in the short form of an explanation is shortened."""
MAX_DEPTH = 100
MAX_TEXT, MAX_PRINTED, MAX_NAME = 1000, 300, 120
"""The characters of a text in a file, of one on the terminal, and of the names and arguments within a sentence."""
CONDITIONS = "the conditions in "
"""Begins the last part of a reason, which only --verbose shows. Its values are those before some step."""
LEFT_OUT = "left out: "
"""Begins a line that counts what a short explanation omits."""


class Finding(NamedTuple):
    """An `expression` of the specification and its `outcome` in the last state, such as "is false for p = 1".

    A finding of a greater `depth` explains the one before it. A formula has its `location` as file:line, and may have a
    `role`, such as "conjunct 2 of 3". A part of a variable has the `step` that last changed it, or 0 if none did.
    """

    depth: int = 0
    location: str = ""
    role: str = ""
    expression: str = ""
    outcome: str = ""
    step: int | None = None

    @property
    def text(self) -> str:
        """The finding without its location and step."""
        subject = f"{self.role}, `{self.expression}`," if self.role else f"`{self.expression}`"
        return f"{subject} {self.outcome}" if self.expression else self.outcome

    @property
    def is_heading(self) -> bool:
        """Whether the finding only introduces those below it."""
        return not self.expression and self.outcome.endswith(":")

    @property
    def since(self) -> str:
        """The step in words; "" if there is none."""
        if self.step is None:
            return ""
        return f"since step {self.step}" if self.step else "from the start"


def limit_findings(findings: Sequence[Finding]) -> tuple[Finding, ...]:
    """Return as much of an explanation as a trace file may hold."""
    kept = [one for one in findings if one.depth <= MAX_DEPTH][: MAX_FINDINGS - 1]
    if len(kept) < len(findings):
        kept.append(Finding(outcome=f"and {len(findings) - len(kept):,} more lines"))
    return tuple(one._replace(expression=shorten(one.expression), outcome=shorten(one.outcome)) for one in kept)


def split_place(location: str) -> tuple[str, int]:
    """Return the file and the line of a location such as "M.tla:8 (label pay)"; the line is 0 if it has none."""
    found = re.match(r"(.*?):(\d{1,9})\b", location)
    return (found[1], int(found[2])) if found else (location, 0)


def list_set_in(findings: Sequence[Finding], step: int) -> list[str]:
    """Return the expressions of an explanation that got their last values in a step."""
    return list(dict.fromkeys(one.expression for one in findings if one.step == step))


def parse_findings(top: JsonFields, name: str, steps: int) -> tuple[Finding, ...]:
    """Return the findings of a field in the file of a trace with so many steps. Raises TraceFormatError."""
    return tuple(
        Finding(
            one.integer("depth", 0, MAX_DEPTH),
            one.string("location"),
            one.string("role"),
            one.string("expression"),
            one.string("outcome"),
            one.optional_integer("step", 0, steps),
        )
        for one in (top.objects(name, MAX_FINDINGS) if name in top.names() else ())
    )


def shorten(text: str, limit: int = MAX_TEXT) -> str:
    """Return at most `limit` characters. A long value ends after one of its items, if that keeps half."""
    if len(text) <= limit:
        return text
    end = text.rfind(", ", limit // 2, limit - 3) + 1 or limit - 4
    return f"{text[:end]} ..."
