"""The part of the report on an open result: where the induction fails, in which state, and what to do next."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Literal

from ...trusted.symexec.errors import CHECK_COVERS
from ...trusted.theories.theory import Condition
from .source_lines import SourceLine


@dataclass(frozen=True)
class Failure:
    """An unproved condition, the statement that it concerns, and the description of a state in which it is false."""

    condition: Condition
    statement: SourceLine | None
    state: list[str]  # empty if no small state was found

    def lines(self) -> Iterator[str]:
        """Yield the part of the report."""
        yield f"\nthe induction fails at {self.condition.where}"
        yield f"  to show{' after the step' if self.condition.preserves else ''}: {self.condition.text}"
        if self.statement:
            yield f"  {self.statement.where}: {self.statement.code}"
        if self.state:
            yield "  it fails in this state, which the candidates for the invariant allow; it need not be reachable"
            yield from (f"    {line}" for line in self.state)
        else:
            yield "  no small state was found in which it fails"

    def as_json(self) -> dict[str, Any]:
        """Return the field `failure` of a theorem."""
        file, line = (self.statement.file, self.statement.line) if self.statement else self.condition.place
        condition = self.condition
        return {"step": condition.step, "file": file, "line": line, "text": condition.text, "state": self.state}


@dataclass(frozen=True)
class Remedy:
    """The next thing to try; `formats.THEOREM` describes the fields."""

    kind: Literal["search", "invariant", "rewrite", "effort"]
    text: str
    command: str | None = None
    code: str | None = None
    hints: tuple[str, ...] = ()
    variable: str | None = None
    statement: SourceLine | None = None
    is_limit: bool = False
    """Whether the text only says what the prover does not cover, and promises no way to a proof."""
    direct_model: str | None = None
    """If the proof fails at a hold-back buffer, how to do without it. The report leads with this."""

    def lines(self) -> Iterator[str]:
        """Yield the part of the report. Code is not indented, so that it can be pasted."""
        yield f"\n{'not covered' if self.is_limit else 'next'}: {self.text}"
        if self.statement:
            yield f"  {self.statement.where}: {self.statement.code}"
        if self.is_limit and self.kind == "rewrite" and not self.direct_model:
            yield f"  no proof covers this kind of algorithm as it is written; {CHECK_COVERS}"
        if self.command:
            yield f"  {self.command}"
        if self.code:
            yield from ("", *self.code.splitlines())

    def as_json(self) -> dict[str, Any]:
        """Return the field `remedy` of a theorem."""
        file, line = (self.statement.file, self.statement.line) if self.statement else (None, None)
        fields = {name: getattr(self, name) for name in ("kind", "text", "command", "code", "variable", "direct_model")}
        return fields | {"hints": list(self.hints), "file": file, "line": line}
